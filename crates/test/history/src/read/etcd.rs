//! The operation records of etcd's robustness tests: `client-N/operations.json`.
//!
//! A record is an operation with the time of its call and of its return. The clock is common to
//! all files of a run. It gives two events with the name `etcd`. The value of the invocation is the
//! request, and that of the answer the response, as maps whose keys are keywords:
//!
//! ```text
//! {:type :range, :start "a", :end "b", :limit 2, :keys-only true, :revision 5}
//! {:type :txn, :conditions [{:key "a", :mod-revision 3}, {:key "b", :version 2}],
//!  :success [{:type :put, :key "a", :value "1", :lease 7}, {:type :delete, :key "b"}],
//!  :failure [{:type :range, :start "a"}]}
//! {:type :lease-grant, :lease 7}   {:type :lease-revoke, :lease 7}
//! {:type :compact, :revision 5}    {:type :defragment}
//! ```
//!
//! A put or a delete by itself is a `:txn` without conditions, so `:conditions` and `:failure` are
//! empty lists. Without `:end` a range is about one key; without `:limit` it has none; without
//! `:revision` it asks for the present. The condition `:mod-revision 0` holds if there is no such
//! key.
//!
//! ```text
//! {:revision 6, :range {:kvs [{:key "a", :value "1", :mod-revision 3, :version 1}], :count 1}}
//! {:revision 6, :txn {:succeeded true, :results [{}, {:deleted 1}]}}
//! {:revision 6}                    a lease was granted or revoked
//! {}                               a compaction or a defragmentation: no revision is known
//! {:client-error "mvcc: required revision has been compacted"}
//! {:persisted true, :revision 6}   no response was seen, and the request took effect
//! ```
//!
//! A result has `:kvs` and `:count` if its operation is a range, `:deleted` if it is a delete that
//! found the key, and else nothing. `:count` counts all keys of the range, also those beyond the
//! limit. `:version` is missing in records from before 2025. A `:persisted` response has a
//! `:revision` only if a watch told it. `:member` is the member that answered, in hexadecimal, if
//! that is known. Values of 20 bytes and more are recorded as hashes: `{:hash 2166136261}` (FNV-1a,
//! 32 bits) takes the place of the string in requests and responses alike.
//!
//! An operation whose response has an error ends with [`Kind::Info`] and the error: it may have
//! taken effect, then or later.

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use crate::event::{BadHistory, Event, Kind, Recording};
use crate::read::fields::Said;
use crate::read::maps::cut_off;
use crate::read::order::{Sink, Unordered};
use crate::read::places::Places;
use crate::read::time::Moment;
use crate::value::Value;

/// The first length that is recorded as a hash.
const HASHED_LENGTH: usize = 20;
/// A field that only the records of watches have.
const WATCHED: &str = "\"Responses\"";

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Record<'t> {
    #[serde(alias = "ClientID")]
    client_id: i64,
    #[serde(borrow)]
    input: Request<'t>,
    call: i64,
    #[serde(borrow)]
    output: Response<'t>,
    r#return: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Request<'t> {
    r#type: &'t str,
    range: Option<Range>,
    txn: Option<Txn>,
    lease_grant: Option<Lease>,
    lease_revoke: Option<Lease>,
    compact: Option<Compact>,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct Range {
    start: String,
    end: String,
    limit: i64,
    keys_only: bool,
    revision: i64,
}

#[derive(Deserialize)]
struct Lease {
    #[serde(rename = "LeaseID", default)]
    id: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Compact {
    revision: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Txn {
    conditions: Option<Vec<Condition>>,
    operations_on_success: Option<Vec<Part>>,
    operations_on_failure: Option<Vec<Part>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Condition {
    key: String,
    #[serde(default)]
    expected_revision: i64,
    #[serde(default)]
    expected_version: i64,
}

/// An operation of a transaction. Until June 2023 it had the fields of all types itself.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Part {
    r#type: String,
    range: Option<Range>,
    put: Option<Put>,
    delete: Option<Delete>,
    #[serde(default)]
    key: String,
    #[serde(default)]
    value: Content,
    #[serde(rename = "LeaseID", default)]
    lease: i64,
    #[serde(default)]
    with_prefix: bool,
    #[serde(default)]
    limit: i64,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct Put {
    key: String,
    value: Content,
    #[serde(rename = "LeaseID")]
    lease: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Delete {
    key: String,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct Content {
    value: String,
    hash: u32,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct Response<'t> {
    txn: Option<TxnResult>,
    range: Option<Found>,
    client_error: String,
    revision: i64,
    #[serde(rename = "member-id", borrow)]
    member: Option<&'t RawValue>,
    persisted: bool,
    persisted_revision: i64,
    /// The name of `persisted` until June 2024, when the revision was that of the response.
    #[serde(alias = "ResultUnknown")]
    partial_response: bool,
    error: String,
    /// The name of `error` until June 2023, when its text was lost.
    err: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct TxnResult {
    #[serde(default)]
    failure: bool,
    results: Option<Vec<Found>>,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct Found {
    #[serde(rename = "KVs")]
    kvs: Option<Vec<KeyValue>>,
    count: i64,
    deleted: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct KeyValue {
    key: String,
    #[serde(default)]
    value: Content,
    #[serde(default)]
    mod_revision: i64,
    #[serde(default)]
    version: i64,
}

/// Reads the operations of one run, each file with its name. Lines are those of the event's file.
///
/// # Errors
///
/// If a file has anything else than operations of etcd's robustness tests. The sentence names it.
pub fn etcd_operations(texts: &[(&str, &str)]) -> Result<Recording, BadHistory> {
    let mut found = Unordered::default();
    let mut notes = Vec::new();
    for (name, text) in texts {
        let named =
            |what: &str| if name.is_empty() { what.into() } else { format!("{name}: {what}") };
        let cut = operations(text, &mut found)
            .map_err(|bad| BadHistory { what: named(&bad.what), ..bad })?;
        notes.extend(cut.map(|line| named(&cut_off(line))));
    }
    let mut recording = found.ordered()?;
    recording.notes.extend(notes);
    Ok(recording)
}

/// Reads one file, and gives the line of an operation that its text ends in.
fn operations(text: &str, found: &mut Unordered) -> Result<Option<u32>, BadHistory> {
    let text = text.trim_start_matches('\u{feff}');
    let mut places = Places::new(text, 1);
    let mut records = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>();
    let mut count = 0_u32;
    let mut start = 0;
    while let Some(read) = records.next() {
        let blank = text[start..].len() - text[start..].trim_start().len();
        let line = places.of(start + blank).0;
        start = records.byte_offset();
        let bad = |what| BadHistory { line, column: None, what };
        let said = match read {
            Ok(raw) => record(raw, line).map_err(bad)?,
            Err(error) if error.is_eof() && count > 0 => return Ok(Some(line)),
            Err(error) => return Err(bad(format!("this is no operation of etcd: {error}"))),
        };
        found.add(said)?;
        count += 1;
    }
    if count == 0 {
        let what = "there is no operation of etcd in it".into();
        return Err(BadHistory { line: 1, column: None, what });
    }
    Ok(None)
}

/// Says whether a record is of this kind.
pub(super) fn is_record(raw: &RawValue) -> bool {
    let is_watch = raw.get().contains("\"Request\"") && raw.get().contains(WATCHED);
    is_watch || serde_json::from_str::<Record<'_>>(raw.get()).is_ok()
}

fn record(raw: &RawValue, line: u32) -> Result<Said, String> {
    let record: Record<'_> = serde_json::from_str(raw.get()).map_err(|error| {
        if raw.get().contains(WATCHED) {
            return "this is a watch: the operations are in the file operations.json".into();
        }
        let what = error.to_string();
        let what = what.rsplit_once(" at line ").map_or(&*what, |(what, _)| what);
        format!("this is no operation of etcd: {what}")
    })?;
    let Record { input, output, .. } = record;
    let asked = Event {
        process: Value::Int(record.client_id),
        kind: Kind::Invoke,
        name: Some("etcd".into()),
        key: None,
        value: request(input)?,
        error: None,
        line,
    };
    let mut answered = asked.clone();
    answered.kind = Kind::Ok;
    if !output.error.is_empty() || output.err.is_some() {
        let error = if output.error.is_empty() { "unknown".into() } else { output.error };
        answered.kind = Kind::Info;
        answered.value = Value::Nil;
        answered.error = Some(Value::Text(error));
    } else {
        answered.value = response(output);
    }
    // The end of what failed was recorded as 0, as -1, as the greatest number, or as it was.
    let ended = record.r#return > record.call && record.r#return != i64::MAX;
    let persisted = has(&answered.value, "persisted");
    let returned = match answered.kind {
        _ if ended => Some(Moment::from(record.r#return)),
        Kind::Info => None,
        _ if persisted => Some(Moment::MAX),
        _ => return Err("the operation returned before it was called".into()),
    };
    Ok(Said::Operation { asked, called: Moment::from(record.call), answered, returned })
}

fn has(value: &Value, name: &str) -> bool {
    let Value::Map(pairs) = value else { return false };
    pairs.iter().any(|(key, _)| key.as_name() == Some(name))
}

/// A map without the pairs that have no value.
fn map<const N: usize>(pairs: [(&str, Option<Value>); N]) -> Value {
    let pairs = pairs.into_iter();
    let mut pairs: Vec<(Value, Value)> = pairs
        .filter_map(|(key, value)| Some((Value::Keyword(crate::event::named(key)), value?)))
        .collect();
    pairs.sort_unstable();
    Value::Map(pairs)
}

fn word(word: &str) -> Option<Value> {
    Some(Value::Keyword(crate::event::named(word)))
}

fn text(text: String) -> Option<Value> {
    Some(Value::Text(text))
}

/// A number that counts only if it is above 0.
fn above_zero(number: i64) -> Option<Value> {
    (number > 0).then_some(Value::Int(number))
}

fn request(request: Request<'_>) -> Result<Value, String> {
    let lease = |kind, lease: Lease| map([("type", word(kind)), ("lease", above_zero(lease.id))]);
    Ok(match request {
        Request { r#type: "range", range: Some(asked), .. } => range(asked),
        Request { r#type: "txn", txn: Some(txn), .. } => map([
            ("type", word("txn")),
            ("conditions", list(txn.conditions, condition)),
            ("success", Some(parts(txn.operations_on_success)?)),
            ("failure", Some(parts(txn.operations_on_failure)?)),
        ]),
        Request { r#type: "leaseGrant", lease_grant: Some(asked), .. } => {
            lease("lease-grant", asked)
        }
        Request { r#type: "leaseRevoke", lease_revoke: Some(asked), .. } => {
            lease("lease-revoke", asked)
        }
        Request { r#type: "compact", compact: Some(asked), .. } => {
            let revision = Some(Value::Int(asked.revision));
            map([("type", word("compact")), ("revision", revision)])
        }
        Request { r#type: "defragment", .. } => map([("type", word("defragment"))]),
        other => return Err(format!("{} is no request to etcd that is known here", other.r#type)),
    })
}

fn list<T>(parts: Option<Vec<T>>, each: impl Fn(T) -> Value) -> Option<Value> {
    Some(Value::List(parts.unwrap_or_default().into_iter().map(each).collect()))
}

fn range(range: Range) -> Value {
    map([
        ("type", word("range")),
        ("start", text(range.start)),
        ("end", text(range.end).filter(|end| end.as_name() != Some(""))),
        ("limit", above_zero(range.limit)),
        ("keys-only", range.keys_only.then_some(Value::Bool(true))),
        ("revision", above_zero(range.revision)),
    ])
}

fn condition(condition: Condition) -> Value {
    let version = above_zero(condition.expected_version);
    let revision = version.is_none().then_some(Value::Int(condition.expected_revision));
    map([("key", text(condition.key)), ("version", version), ("mod-revision", revision)])
}

fn parts(parts: Option<Vec<Part>>) -> Result<Value, String> {
    parts.unwrap_or_default().into_iter().map(part).collect::<Result<_, _>>().map(Value::List)
}

fn part(part: Part) -> Result<Value, String> {
    let Part { key, value, lease, limit, .. } = part;
    Ok(match &*part.r#type {
        "range-operation" | "range" => range(part.range.unwrap_or_else(|| {
            let end = if part.with_prefix { after_prefix(&key) } else { String::new() };
            Range { start: key, end, limit, ..Range::default() }
        })),
        "put-operation" | "put" => {
            let put = part.put.unwrap_or(Put { key, value, lease });
            map([
                ("type", word("put")),
                ("key", text(put.key)),
                ("value", Some(content(put.value))),
                ("lease", above_zero(put.lease)),
            ])
        }
        "delete-operation" | "delete" => {
            let key = part.delete.map_or(key, |delete| delete.key);
            map([("type", word("delete")), ("key", text(key))])
        }
        other => return Err(format!("{other} is no operation of etcd that is known here")),
    })
}

/// The first key after all that begin with a prefix.
fn after_prefix(prefix: &str) -> String {
    let mut end: Vec<char> = prefix.chars().collect();
    let next = end.pop().and_then(|last| char::from_u32(last as u32 + 1));
    end.push(next.unwrap_or('\0'));
    end.into_iter().collect()
}

/// A value as it is in responses: a put in a transaction is recorded with its full value, and what
/// is read of it with a hash.
fn content(content: Content) -> Value {
    let hash = match content {
        Content { hash: 0, value } if value.len() < HASHED_LENGTH => return Value::Text(value),
        Content { hash: 0, value } => hash(&value),
        Content { hash, .. } => hash,
    };
    map([("hash", Some(Value::Int(i64::from(hash))))])
}

/// The hash FNV-1a of 32 bits.
fn hash(text: &str) -> u32 {
    const BASIS: u32 = 2_166_136_261;
    const PRIME: u32 = 16_777_619;
    text.bytes().fold(BASIS, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(PRIME))
}

fn response(response: Response<'_>) -> Value {
    let persisted = response.persisted || response.partial_response;
    let revision = above_zero(response.persisted_revision).or(above_zero(response.revision));
    if persisted {
        return map([("persisted", Some(Value::Bool(true))), ("revision", revision)]);
    } else if !response.client_error.is_empty() {
        return map([("client-error", text(response.client_error))]);
    }
    let txn = response.txn.map(|txn| {
        let results = list(txn.results, result);
        map([("succeeded", Some(Value::Bool(!txn.failure))), ("results", results)])
    });
    map([
        ("revision", revision),
        ("member", response.member.and_then(member)),
        (
            "range",
            response.range.map(|mut found| {
                found.kvs.get_or_insert_default();
                result(found)
            }),
        ),
        ("txn", txn),
    ])
}

/// A member is a string of hexadecimal digits, and was a number until February 2026.
fn member(raw: &RawValue) -> Option<Value> {
    match raw.get().parse::<u64>() {
        Ok(number) => text(format!("{number:x}")),
        Err(_) => text(raw.get().trim_matches('"').into()).filter(|_| raw.get() != "null"),
    }
}

fn result(found: Found) -> Value {
    let is_range = found.kvs.is_some();
    map([
        ("kvs", found.kvs.and_then(|kvs| list(Some(kvs), key_value))),
        ("count", is_range.then_some(Value::Int(found.count))),
        ("deleted", above_zero(found.deleted)),
    ])
}

fn key_value(found: KeyValue) -> Value {
    map([
        ("key", text(found.key)),
        ("value", Some(content(found.value))),
        ("mod-revision", above_zero(found.mod_revision)),
        ("version", above_zero(found.version)),
    ])
}
