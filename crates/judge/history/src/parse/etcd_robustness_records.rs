//! Parses the operation records of etcd's robustness tests: `client-N/operations.json`.
//!
//! A record is an operation with its call and return times, on a clock common to all files of a
//! run. It yields two events named `etcd`. The value of the invocation is the request, and that of
//! the completion is the response, both as maps with keyword keys:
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
//! An operation whose response has an error completes with [`EventType::Info`] and that error: it
//! may have taken effect, then or later.

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use crate::event::{EventType, HistoryError, HistoryEvent, ParsedEvents};
use crate::parse::edn_events::truncation_note;
use crate::parse::event_order::{HistoryRecordSink, UnorderedEvents};
use crate::parse::line_counter::LineCounter;
use crate::parse::record_fields::ParsedHistoryRecord;
use crate::parse::timestamps::Timestamp;
use crate::value::Value;

/// The minimum length in bytes of a value that etcd's tests record as a hash.
const HASHED_LENGTH: usize = 20;
/// A JSON field that occurs only in the watch records of etcd's robustness tests, and so identifies
/// them.
const WATCH_FIELD: &str = "\"Responses\"";

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct EtcdOperationRecord<'t> {
    #[serde(alias = "ClientID")]
    client_id: i64,
    #[serde(borrow)]
    input: RecordedRequest<'t>,
    call: i64,
    #[serde(borrow)]
    output: RecordedResponse<'t>,
    r#return: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RecordedRequest<'t> {
    r#type: &'t str,
    range: Option<RecordedRangeRequest>,
    txn: Option<RecordedTxnRequest>,
    lease_grant: Option<RecordedLeaseRequest>,
    lease_revoke: Option<RecordedLeaseRequest>,
    compact: Option<RecordedCompactRequest>,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct RecordedRangeRequest {
    start: String,
    end: String,
    limit: i64,
    keys_only: bool,
    revision: i64,
}

#[derive(Deserialize)]
struct RecordedLeaseRequest {
    #[serde(rename = "LeaseID", default)]
    id: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RecordedCompactRequest {
    revision: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RecordedTxnRequest {
    conditions: Option<Vec<RecordedTxnCondition>>,
    operations_on_success: Option<Vec<RecordedTxnOp>>,
    operations_on_failure: Option<Vec<RecordedTxnOp>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RecordedTxnCondition {
    key: String,
    #[serde(default)]
    expected_revision: i64,
    #[serde(default)]
    expected_version: i64,
}

/// An operation within a transaction. Records from before June 2023 have the fields of all
/// operation types inline.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RecordedTxnOp {
    r#type: String,
    range: Option<RecordedRangeRequest>,
    put: Option<RecordedPutOp>,
    delete: Option<RecordedDeleteOp>,
    #[serde(default)]
    key: String,
    #[serde(default)]
    value: ValueOrHash,
    #[serde(rename = "LeaseID", default)]
    lease: i64,
    #[serde(default)]
    with_prefix: bool,
    #[serde(default)]
    limit: i64,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct RecordedPutOp {
    key: String,
    value: ValueOrHash,
    #[serde(rename = "LeaseID")]
    lease: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RecordedDeleteOp {
    key: String,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct ValueOrHash {
    value: String,
    hash: u32,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct RecordedResponse<'t> {
    txn: Option<RecordedTxnResult>,
    range: Option<RecordedOpResult>,
    client_error: String,
    revision: i64,
    #[serde(rename = "member-id", borrow)]
    member: Option<&'t RawValue>,
    persisted: bool,
    persisted_revision: i64,
    /// True if the request took effect although no response was seen. This is the name of
    /// `persisted` in etcd's records until June 2024, when the revision was that of the response.
    #[serde(alias = "ResultUnknown")]
    partial_response: bool,
    error: String,
    /// Present if the request failed. This is the name of `error` in etcd's records until June
    /// 2023, which lost the error's text.
    err: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RecordedTxnResult {
    #[serde(default)]
    failure: bool,
    results: Option<Vec<RecordedOpResult>>,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct RecordedOpResult {
    #[serde(rename = "KVs")]
    kvs: Option<Vec<RecordedKeyValue>>,
    count: i64,
    deleted: i64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RecordedKeyValue {
    key: String,
    #[serde(default)]
    value: ValueOrHash,
    #[serde(default)]
    mod_revision: i64,
    #[serde(default)]
    version: i64,
}

/// Parses the operations of one test run from pairs of file name and contents. Line numbers refer
/// to each event's own file.
///
/// # Errors
///
/// Fails if a file contains anything but operations of etcd's robustness tests. The message names
/// the file.
pub fn etcd_operations(texts: &[(&str, &str)]) -> Result<ParsedEvents, HistoryError> {
    let mut found = UnorderedEvents::default();
    let mut notes = Vec::new();
    for (name, text) in texts {
        let named = |message: &str| {
            if name.is_empty() { message.into() } else { format!("{name}: {message}") }
        };
        let truncated = operations(text, &mut found)
            .map_err(|bad| HistoryError { message: named(&bad.message), ..bad })?;
        notes.extend(truncated.map(|line| named(&truncation_note(line))));
    }
    let mut recording = found.into_ordered()?;
    recording.notes.extend(notes);
    Ok(recording)
}

/// Parses one `operations.json` file of etcd's robustness tests. Returns the line of the last
/// operation if the input is truncated within it.
fn operations(text: &str, found: &mut UnorderedEvents) -> Result<Option<u32>, HistoryError> {
    let text = text.trim_start_matches('\u{feff}');
    let mut lines = LineCounter::new(text, 1);
    let mut records = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>();
    let mut count = 0_u32;
    let mut start = 0;
    while let Some(read) = records.next() {
        let blank = text[start..].len() - text[start..].trim_start().len();
        let line = lines.locate(start + blank).0;
        start = records.byte_offset();
        let bad = |message| HistoryError { line, column: None, message };
        let parsed = match read {
            Ok(raw) => record(raw, line).map_err(bad)?,
            Err(error) if error.is_eof() && count > 0 => return Ok(Some(line)),
            Err(error) => return Err(bad(format!("this is not an etcd operation: {error}"))),
        };
        found.add(parsed)?;
        count += 1;
    }
    if count == 0 {
        let message = "the file has no etcd operations".into();
        return Err(HistoryError { line: 1, column: None, message });
    }
    Ok(None)
}

/// Returns whether a JSON object is an operation or watch record of etcd's robustness tests.
pub(super) fn is_record(raw: &RawValue) -> bool {
    let is_watch = raw.get().contains("\"Request\"") && raw.get().contains(WATCH_FIELD);
    is_watch || serde_json::from_str::<EtcdOperationRecord<'_>>(raw.get()).is_ok()
}

fn record(raw: &RawValue, line: u32) -> Result<ParsedHistoryRecord, String> {
    let record: EtcdOperationRecord<'_> = serde_json::from_str(raw.get()).map_err(|error| {
        if raw.get().contains(WATCH_FIELD) {
            return "this is a watch: the operations are in the file operations.json".into();
        }
        let message = error.to_string();
        let message = message.rsplit_once(" at line ").map_or(&*message, |(message, _)| message);
        format!("this is not an etcd operation: {message}")
    })?;
    let EtcdOperationRecord { input, output, .. } = record;
    let invocation = HistoryEvent {
        process: Value::Int(record.client_id),
        kind: EventType::Invoke,
        name: Some("etcd".into()),
        key: None,
        value: request(input)?,
        error: None,
        line,
    };
    let mut completion = invocation.clone();
    completion.kind = EventType::Ok;
    if !output.error.is_empty() || output.err.is_some() {
        let error = if output.error.is_empty() { "unknown".into() } else { output.error };
        completion.kind = EventType::Info;
        completion.value = Value::Nil;
        completion.error = Some(Value::Text(error));
    } else {
        completion.value = response(output);
    }
    // The return time of a failed operation may be recorded as 0, -1, `i64::MAX` or the actual
    // time.
    let ended = record.r#return > record.call && record.r#return != i64::MAX;
    let persisted = has(&completion.value, "persisted");
    let returned = match completion.kind {
        _ if ended => Some(Timestamp::from(record.r#return)),
        EventType::Info => None,
        _ if persisted => Some(Timestamp::MAX),
        _ => return Err("the operation returned before it was called".into()),
    };
    Ok(ParsedHistoryRecord::Operation {
        invocation,
        called: Timestamp::from(record.call),
        completion,
        returned,
    })
}

fn has(value: &Value, name: &str) -> bool {
    let Value::Map(pairs) = value else { return false };
    pairs.iter().any(|(key, _)| key.as_name() == Some(name))
}

/// Builds a map with keyword keys, omitting the entries whose value is `None`.
fn map<const N: usize>(pairs: [(&str, Option<Value>); N]) -> Value {
    let pairs = pairs.into_iter();
    let mut pairs: Vec<(Value, Value)> = pairs
        .filter_map(|(key, value)| Some((Value::Keyword(crate::event::intern_name(key)), value?)))
        .collect();
    pairs.sort_unstable();
    Value::Map(pairs)
}

fn keyword(keyword: &str) -> Option<Value> {
    Some(Value::Keyword(crate::event::intern_name(keyword)))
}

fn text(text: String) -> Option<Value> {
    Some(Value::Text(text))
}

/// Returns `number` as a value if it is positive. etcd records an absent field as 0.
fn above_zero(number: i64) -> Option<Value> {
    (number > 0).then_some(Value::Int(number))
}

fn request(request: RecordedRequest<'_>) -> Result<Value, String> {
    let lease = |kind, lease: RecordedLeaseRequest| {
        map([("type", keyword(kind)), ("lease", above_zero(lease.id))])
    };
    Ok(match request {
        RecordedRequest { r#type: "range", range: Some(body), .. } => range(body),
        RecordedRequest { r#type: "txn", txn: Some(txn), .. } => map([
            ("type", keyword("txn")),
            ("conditions", list(txn.conditions, condition)),
            ("success", Some(txn_ops(txn.operations_on_success)?)),
            ("failure", Some(txn_ops(txn.operations_on_failure)?)),
        ]),
        RecordedRequest { r#type: "leaseGrant", lease_grant: Some(body), .. } => {
            lease("lease-grant", body)
        }
        RecordedRequest { r#type: "leaseRevoke", lease_revoke: Some(body), .. } => {
            lease("lease-revoke", body)
        }
        RecordedRequest { r#type: "compact", compact: Some(body), .. } => {
            let revision = Some(Value::Int(body.revision));
            map([("type", keyword("compact")), ("revision", revision)])
        }
        RecordedRequest { r#type: "defragment", .. } => map([("type", keyword("defragment"))]),
        other => return Err(format!("{} is not a known type of etcd request", other.r#type)),
    })
}

fn list<T>(txn_ops: Option<Vec<T>>, each: impl Fn(T) -> Value) -> Option<Value> {
    Some(Value::List(txn_ops.unwrap_or_default().into_iter().map(each).collect()))
}

fn range(range: RecordedRangeRequest) -> Value {
    map([
        ("type", keyword("range")),
        ("start", text(range.start)),
        ("end", text(range.end).filter(|end| end.as_name() != Some(""))),
        ("limit", above_zero(range.limit)),
        ("keys-only", range.keys_only.then_some(Value::Bool(true))),
        ("revision", above_zero(range.revision)),
    ])
}

fn condition(condition: RecordedTxnCondition) -> Value {
    let version = above_zero(condition.expected_version);
    let revision = version.is_none().then_some(Value::Int(condition.expected_revision));
    map([("key", text(condition.key)), ("version", version), ("mod-revision", revision)])
}

fn txn_ops(txn_ops: Option<Vec<RecordedTxnOp>>) -> Result<Value, String> {
    txn_ops.unwrap_or_default().into_iter().map(txn_op).collect::<Result<_, _>>().map(Value::List)
}

fn txn_op(txn_op: RecordedTxnOp) -> Result<Value, String> {
    let RecordedTxnOp { key, value, lease, limit, .. } = txn_op;
    Ok(match &*txn_op.r#type {
        "range-operation" | "range" => range(txn_op.range.unwrap_or_else(|| {
            let end = if txn_op.with_prefix { prefix_end(&key) } else { String::new() };
            RecordedRangeRequest { start: key, end, limit, ..RecordedRangeRequest::default() }
        })),
        "put-operation" | "put" => {
            let put = txn_op.put.unwrap_or(RecordedPutOp { key, value, lease });
            map([
                ("type", keyword("put")),
                ("key", text(put.key)),
                ("value", Some(content(put.value))),
                ("lease", above_zero(put.lease)),
            ])
        }
        "delete-operation" | "delete" => {
            let key = txn_op.delete.map_or(key, |delete| delete.key);
            map([("type", keyword("delete")), ("key", text(key))])
        }
        other => return Err(format!("{other} is not a known type of etcd operation")),
    })
}

/// Returns the first key that sorts after all keys with the given prefix.
fn prefix_end(prefix: &str) -> String {
    let mut end: Vec<char> = prefix.chars().collect();
    let next = end.pop().and_then(|last| char::from_u32(last as u32 + 1));
    end.push(next.unwrap_or('\0'));
    end.into_iter().collect()
}

/// Converts a value to the form used in responses. A put in a transaction records a long value in
/// full, but reads record its hash.
fn content(content: ValueOrHash) -> Value {
    let hash = match content {
        ValueOrHash { hash: 0, value } if value.len() < HASHED_LENGTH => return Value::Text(value),
        ValueOrHash { hash: 0, value } => hash(&value),
        ValueOrHash { hash, .. } => hash,
    };
    map([("hash", Some(Value::Int(i64::from(hash))))])
}

/// Returns the 32-bit FNV-1a hash of `text`.
fn hash(text: &str) -> u32 {
    const BASIS: u32 = 2_166_136_261;
    const PRIME: u32 = 16_777_619;
    text.bytes().fold(BASIS, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(PRIME))
}

fn response(response: RecordedResponse<'_>) -> Value {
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

/// Converts a member id to hexadecimal. Records from before February 2026 hold it as a number.
fn member(raw: &RawValue) -> Option<Value> {
    match raw.get().parse::<u64>() {
        Ok(number) => text(format!("{number:x}")),
        Err(_) => text(raw.get().trim_matches('"').into()).filter(|_| raw.get() != "null"),
    }
}

fn result(found: RecordedOpResult) -> Value {
    let is_range = found.kvs.is_some();
    map([
        ("kvs", found.kvs.and_then(|kvs| list(Some(kvs), key_value))),
        ("count", is_range.then_some(Value::Int(found.count))),
        ("deleted", above_zero(found.deleted)),
    ])
}

fn key_value(found: RecordedKeyValue) -> Value {
    map([
        ("key", text(found.key)),
        ("value", Some(content(found.value))),
        ("mod-revision", above_zero(found.mod_revision)),
        ("version", above_zero(found.version)),
    ])
}
