//! Tests of the etcd model: revisions, transactions and leases.

use std::collections::{BTreeMap, BTreeSet};

use quorate_history::{
    History, Limits, ObjectType, Operation, Value, Verdict, check_linearizability, parse_events,
};

use crate::random_linearizability::Xorshift;
use crate::{has_linearization, witness};

/// Formats one operation as a JSON record in the `operations.json` format of etcd's robustness
/// tests.
fn record(client: u32, from: u32, until: u32, input: &str, output: &str) -> String {
    format!(
        r#"{{"ClientId":{client},"Input":{{{input}}},"Call":{from},
        "Output":{{{output}}},"Return":{until}}}"#
    )
}

/// Returns the JSON record of an etcd operation in which client 1 puts a value and receives
/// `revision`.
fn put(from: u32, key: &str, value: &str, revision: u32) -> String {
    let input = format!(
        r#""Type":"txn","Txn":{{"OperationsOnSuccess":[{{"Type":"put-operation","Put":
        {{"Key":"{key}","Value":{{"Value":"{value}"}}}}}}]}}"#
    );
    let output = format!(r#""Txn":{{"Results":[{{}}]}},"Revision":{revision}"#);
    record(1, from, from + 5, &input, &output)
}

/// Returns the JSON record of an etcd operation in which client 2 reads `value` from key `a`, with
/// the mod revision and version in `seen`.
fn read(from: u32, value: &str, seen: [u32; 2], revision: u32) -> String {
    let [changed, version] = seen;
    let output = format!(
        r#""Range":{{"KVs":[{{"Key":"a","Value":{{"Value":"{value}"}},"ModRevision":{changed},
        "Version":{version}}}],"Count":1}},"Revision":{revision}"#
    );
    record(2, from, from + 5, r#""Type":"range","Range":{"Start":"a"}"#, &output)
}

/// Returns a transaction in which client 3 replaces `a` if its mod revision is 2, and otherwise
/// reads it.
fn replace(from: u32, output: &str) -> String {
    let input = r#""Type":"txn","Txn":{"Conditions":[{"Key":"a","ExpectedRevision":2}],
        "OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"a","Value":{"Value":"new"}}}],
        "OperationsOnFailure":[{"Type":"range-operation","Range":{"Start":"a"}}]}"#;
    record(3, from, from + 5, input, output)
}

/// Checks the etcd operation records and returns the indices of the operations in the
/// counterexample, or `None` if the history is linearizable.
fn witness_indices(records: &[String]) -> Option<Vec<usize>> {
    let events = parse_events(&records.concat(), None).unwrap_or_else(|error| panic!("{error}"));
    let history = History::new(events, None).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(history.object, ObjectType::Etcd);
    witness(&history).map(|witness| witness.operations)
}

#[test]
fn a_read_sees_the_latest_put_and_its_revision() {
    let two = [put(10, "a", "1", 2), put(20, "a", "2", 3)];
    assert_eq!(witness_indices(&[&two[..], &[read(30, "2", [3, 2], 3)]].concat()), None);
    let stale = [&two[..], &[read(30, "1", [2, 1], 2)]].concat();
    assert_eq!(witness_indices(&stale), Some(vec![1, 2]), "a stale read");
    let wrong_version = [&two[..], &[read(30, "2", [3, 1], 3)]].concat();
    assert!(witness_indices(&wrong_version).is_some());
    let meanwhile = [&two[..], &[read(22, "1", [2, 1], 2)]].concat();
    assert_eq!(witness_indices(&meanwhile), None, "the second put was still under way");
}

#[test]
fn acknowledged_write_must_not_be_lost() {
    let none = record(
        2,
        30,
        35,
        r#""Type":"range","Range":{"Start":"a"}"#,
        r#""Range":{"KVs":[],"Count":0},"Revision":2"#,
    );
    let lost = witness_indices(&[put(10, "a", "1", 2), none.clone()]);
    assert_eq!(lost, Some(vec![1]), "only the put can have made revision 2");
    assert_eq!(witness_indices(&[put(10, "b", "1", 2), none]), None);
}

#[test]
fn revisions_must_increase() {
    let records = [put(10, "a", "1", 2), put(20, "b", "1", 3), put(30, "b", "2", 3)];
    assert_eq!(witness_indices(&records), Some(vec![1, 2]));
}

#[test]
fn txn_branch_must_match_its_condition() {
    let replaced = r#""Txn":{"Results":[{}]},"Revision":3"#;
    let refused = r#""Txn":{"Failure":true,"Results":[{"KVs":[{"Key":"a","Value":{"Value":"1"},
        "ModRevision":2,"Version":1}],"Count":1}]},"Revision":2"#;
    let first = put(10, "a", "1", 2);
    assert_eq!(witness_indices(&[first.clone(), replace(20, replaced)]), None);
    assert_eq!(
        witness_indices(&[first, replace(20, refused)]),
        Some(vec![1]),
        "it saw what it asked for"
    );
}

#[test]
fn indeterminate_put_explains_only_its_own_value() {
    let lost = |value| {
        let record = put(10, "a", value, 0);
        let end = record.find(r#""Output""#).expect("it has an output");
        format!(r#"{}"Output":{{"Error":"timeout"}},"Return":-1}}"#, &record[..end])
    };
    assert_eq!(witness_indices(&[lost("1"), read(30, "1", [2, 1], 2)]), None);
    assert_eq!(witness_indices(&[lost("1"), read(30, "2", [2, 1], 2)]), Some(vec![1]));
    assert_eq!(
        witness_indices(&[lost("1"), put(30, "b", "1", 3)]),
        None,
        "revision 2 has a reason"
    );
}

#[test]
fn many_indeterminate_requests_need_few_configurations() {
    let mut records = Vec::new();
    for number in 0..300 {
        let from = 100 + 20 * number;
        // Every second indeterminate put took effect.
        let lost = put(from, "b", &format!("lost {number}"), 0);
        let end = lost.find(r#""Output""#).expect("it has an output");
        let lost = format!(r#"{}"Output":{{"Error":"timeout"}},"Return":-1}}"#, &lost[..end]);
        records.push(lost.replacen(":1,", &format!(":{},", 10 + number), 1));
        records.push(put(from + 10, "a", "1", 2 + number + number.div_ceil(2)));
    }
    let events = parse_events(&records.concat(), None).unwrap_or_else(|error| panic!("{error}"));
    let history = History::new(events, None).unwrap_or_else(|error| panic!("{error}"));
    let limits = Limits { configurations: 5000, ..Limits::NONE };
    assert_eq!(check_linearizability(&history, limits).verdict, Verdict::Holds);
}

/// A direct implementation of etcd's documented semantics, which keeps every revision.
#[derive(Clone, Default)]
struct ReferenceEtcd {
    /// The reference etcd store's content at each revision from 1 on: the value, mod revision,
    /// version and lease of each key.
    revisions: Vec<BTreeMap<i64, [i64; 4]>>,
    compacted: i64,
    leases: BTreeSet<i64>,
}

fn map(pairs: &[(&str, Value)]) -> Value {
    let mut pairs: Vec<(Value, Value)> =
        pairs.iter().map(|(key, value)| (keyword(key), value.clone())).collect();
    pairs.sort();
    Value::Map(pairs)
}

fn field(value: &Value, name: &str) -> Value {
    let Value::Map(pairs) = value else { return Value::Nil };
    let found = pairs.iter().find(|(key, _)| key.as_name() == Some(name));
    found.map_or(Value::Nil, |(_, value)| value.clone())
}

fn int(value: &Value, name: &str) -> i64 {
    field(value, name).as_int().unwrap_or(0)
}

/// Returns the single-letter etcd key in the field `name` of the map `value` as its byte value, or
/// 0 if it is absent.
fn key(value: &Value, name: &str) -> i64 {
    let text = field(value, name);
    text.as_name().and_then(|key| key.bytes().next()).map_or(0, i64::from)
}

fn letter(key: i64) -> Value {
    Value::Text(char::from(key as u8).into())
}

impl ReferenceEtcd {
    fn new() -> Self {
        Self { revisions: vec![BTreeMap::new()], compacted: -1, leases: BTreeSet::new() }
    }

    fn range(keys: &BTreeMap<i64, [i64; 4]>, request: &Value) -> Value {
        let start = key(request, "start");
        let end = key(request, "end").max(start + 1);
        let limit = int(request, "limit");
        let found: Vec<_> = keys.range(start..end).collect();
        let kvs = found.iter().take(if limit == 0 { 99 } else { limit as usize });
        let kvs = kvs.map(|(key, [value, revision, version, _])| {
            map(&[
                ("key", letter(**key)),
                ("value", Value::Int(*value)),
                ("mod-revision", Value::Int(*revision)),
                ("version", Value::Int(*version)),
            ])
        });
        map(&[("kvs", Value::List(kvs.collect())), ("count", Value::Int(found.len() as i64))])
    }

    /// Executes a request and returns its response, or `None` if it is rejected without effect.
    fn execute(&mut self, request: &Value) -> Option<Value> {
        let revision = self.revisions.len() as i64;
        let mut keys = self.revisions[self.revisions.len() - 1].clone();
        let before = keys.clone();
        let mut response = Vec::new();
        match field(request, "type").as_name().unwrap_or_default() {
            "range" => {
                let requested = int(request, "revision");
                if requested > revision || requested != 0 && requested < self.compacted {
                    return None;
                }
                let at = if requested == 0 { revision } else { requested };
                response.push(("range", Self::range(&self.revisions[at as usize - 1], request)));
            }
            "txn" => {
                let (succeeded, results) = self.steps(request, &mut keys)?;
                let results = Value::List(results);
                let txn = map(&[("succeeded", Value::Bool(succeeded)), ("results", results)]);
                response.push(("txn", txn));
            }
            "lease-grant" => _ = self.leases.insert(int(request, "lease")),
            "lease-revoke" => {
                self.leases.remove(&int(request, "lease"));
                keys.retain(|_, cell| cell[3] != int(request, "lease"));
            }
            _ => {
                let requested = int(request, "revision");
                let error = match requested {
                    _ if requested <= self.compacted => "required revision has been compacted",
                    _ if requested > revision => "required revision is a future revision",
                    _ => {
                        self.compacted = requested;
                        return Some(map(&[]));
                    }
                };
                return Some(map(&[("client-error", Value::Text(error.into()))]));
            }
        }
        if keys != before {
            self.revisions.push(keys);
        }
        response.push(("revision", Value::Int(self.revisions.len() as i64)));
        Some(map(&response))
    }

    fn steps(
        &self,
        request: &Value,
        keys: &mut BTreeMap<i64, [i64; 4]>,
    ) -> Option<(bool, Vec<Value>)> {
        let next = self.revisions.len() as i64 + 1;
        let holds = |one: &Value| {
            let cell = keys.get(&key(one, "key")).copied().unwrap_or_default();
            match int(one, "version") {
                0 => cell[1] == int(one, "mod-revision"),
                version => cell[2] == version,
            }
        };
        let succeeded = field(request, "conditions").as_list()?.iter().all(holds);
        let mut results = Vec::new();
        for step in field(request, if succeeded { "success" } else { "failure" }).as_list()? {
            let key = key(step, "key");
            results.push(match field(step, "type").as_name()? {
                "range" => Self::range(keys, step),
                "put" => {
                    let lease = int(step, "lease");
                    if lease != 0 && !self.leases.contains(&lease) {
                        return None;
                    }
                    let version = keys.get(&key).map_or(0, |cell| cell[2]) + 1;
                    keys.insert(key, [int(step, "value"), next, version, lease]);
                    map(&[])
                }
                _ if keys.remove(&key).is_some() => map(&[("deleted", Value::Int(1))]),
                _ => map(&[]),
            });
        }
        Some((succeeded, results))
    }
}

fn keyword(word: &str) -> Value {
    Value::Keyword(word.to_string().into())
}

fn random_range(rng: &mut Xorshift) -> Vec<(&'static str, Value)> {
    let mut range = vec![("type", keyword("range")), ("start", letter(97 + rng.below(2) as i64))];
    if rng.below(2) == 0 {
        range.push(("end", letter(99)));
    }
    range
}

fn random_txn_op(rng: &mut Xorshift) -> Value {
    let key = ("key", letter(97 + rng.below(2) as i64));
    match rng.below(4) {
        0 => map(&random_range(rng)),
        1 => map(&[("type", keyword("delete")), key]),
        lease => {
            let mut put = vec![("type", keyword("put")), key];
            put.push(("value", Value::Int(rng.below(3) as i64)));
            if lease == 2 {
                put.push(("lease", Value::Int(1 + rng.below(2) as i64)));
            }
            map(&put)
        }
    }
}

fn random_request(rng: &mut Xorshift, old_reads: bool) -> Value {
    let revision = ("revision", Value::Int(rng.below(6) as i64));
    match rng.below(12) {
        0 => map(&[("type", keyword("compact")), revision]),
        1 | 2 => map(&[("type", keyword("lease-grant")), ("lease", Value::Int(1))]),
        3 => map(&[("type", keyword("lease-revoke")), ("lease", Value::Int(1))]),
        4..=6 => {
            let mut range = random_range(rng);
            range.push(("limit", Value::Int(rng.below(3) as i64)));
            if old_reads {
                range.push(revision);
            }
            map(&range)
        }
        more => {
            let key = ("key", letter(97 + rng.below(2) as i64));
            let expected = Value::Int(rng.below(4) as i64);
            let name = if rng.below(2) == 0 { "version" } else { "mod-revision" };
            let condition = map(&[key, (name, expected)]);
            let conditions = if more == 7 { vec![condition] } else { Vec::new() };
            map(&[
                ("type", keyword("txn")),
                ("conditions", Value::List(conditions)),
                ("success", Value::List(vec![random_txn_op(rng)])),
                ("failure", Value::List(vec![random_txn_op(rng)])),
            ])
        }
    }
}

/// Generates a history of clients of the reference etcd store, which executes each request between
/// its invocation and completion. About one response in five is lost, and one response is computed
/// from a state that may be wrong.
fn random_history(seed: u64, max_operations: u64, old_reads: bool) -> History {
    let mut rng = Xorshift::from_seed(seed);
    let count = 2 + rng.below(max_operations) as usize;
    let (mut store, mut operations) = (ReferenceEtcd::new(), Vec::<Operation>::new());
    let mut open: Vec<usize> = Vec::new();
    let wrong = rng.below(count as u64) as usize;
    let mut older = store.clone();
    for position in 0.. {
        let all_invoked = operations.len() == count;
        if !all_invoked && open.len() < 3 && rng.below(2) == 0 {
            open.push(operations.len());
            let call =
                quorate_history::OperationCall::new("etcd", random_request(&mut rng, old_reads));
            operations.push(Operation {
                process: Value::Int(operations.len() as i64),
                key: None,
                call,
                invoked: position,
                returned: None,
                line: position + 1,
            });
        } else if !open.is_empty() {
            let at = open[rng.below(open.len() as u64) as usize];
            let one = &mut operations[at];
            if one.call.output.is_none() {
                let mut other = if rng.below(2) == 0 { older.clone() } else { store.clone() };
                older = store.clone();
                let true_response = store.execute(&one.call.input);
                for _ in 0..rng.below(3) {
                    other.execute(&random_request(&mut rng, false));
                }
                let response =
                    if at == wrong { other.execute(&one.call.input) } else { true_response };
                let lost = rng.below(5) == 0;
                one.call.output = response.filter(|_| !lost);
                if one.call.output.is_none() {
                    open.retain(|one| *one != at);
                }
            } else {
                one.returned = Some(position);
                open.retain(|one| *one != at);
            }
        } else if all_invoked {
            break;
        }
    }
    History { object: ObjectType::Etcd, operations, failed: Vec::new() }
}

/// Returns whether the operations are linearizable with respect to the reference store.
fn has_reference_linearization(all: &[Operation]) -> bool {
    has_linearization(all, &ReferenceEtcd::new(), &|store, one| {
        let mut next = store.clone();
        let fits = next.execute(&one.call.input) == one.call.output || one.call.output.is_none();
        if fits { vec![next] } else { Vec::new() }
    })
}

#[test]
fn etcd_verdicts_match_the_reference_store() {
    let mut violated = 0;
    for seed in 1..=4000 {
        let history = random_history(seed, 6, false);
        let all = &history.operations;
        let explained = has_reference_linearization(all);
        let holds = witness(&history).is_none();
        assert_eq!(holds, explained, "{seed}: {all:#?}");
        violated += u32::from(!explained);
    }
    assert!((300..3700).contains(&violated), "{violated} of 4000 are violated");
}

/// Returns whether the response to a transaction shows that it created a revision.
fn created_revision(one: &Operation) -> bool {
    let Some(output) = &one.call.output else { return false };
    let txn = field(output, "txn");
    let taken = if field(&txn, "succeeded") == Value::Bool(true) { "success" } else { "failure" };
    let any = |value: &Value, name: &str, is: &dyn Fn(&Value) -> bool| {
        field(value, name).as_list().is_some_and(|parts| parts.iter().any(is))
    };
    any(&txn, "results", &|result| int(result, "deleted") > 0)
        || txn != Value::Nil
            && any(&one.call.input, taken, &|step| field(step, "type") == keyword("put"))
}

/// Checks that the operations reported as a counterexample (the witness) are not linearizable even
/// if the timing of all others is relaxed. Outside the witness, an operation that reports creating
/// a revision takes effect at an arbitrary time, and any other at an arbitrary time or never.
#[test]
fn etcd_witnesses_are_violations_on_their_own() {
    for seed in 1..=4000 {
        let history = random_history(seed, 6, false);
        let Some(witness) = witness(&history) else { continue };
        let mut all = history.operations;
        for (at, one) in all.iter_mut().enumerate() {
            if !witness.operations.contains(&at) {
                (one.invoked, one.returned) = (0, created_revision(one).then_some(u32::MAX));
            }
        }
        let explained = has_reference_linearization(&all);
        assert!(!explained, "{seed}: {:?} of {all:#?}", witness.operations);
    }
}

#[test]
fn reads_of_old_revisions_cause_no_false_violations() {
    for seed in 1..=4000 {
        let history = random_history(seed, 7, true);
        let all = &history.operations;
        if has_reference_linearization(all) {
            let verdict = check_linearizability(&history, Limits::NONE).verdict;
            assert_eq!(verdict, Verdict::Holds, "{seed}: {all:#?}");
        }
    }
}
