//! Histories of etcd are judged by its revisions, transactions and leases.

use std::collections::{BTreeMap, BTreeSet};

use quorate_history::{History, Limits, Object, Operation, Value, Verdict, judge, recording};

use crate::random::Draw;
use crate::{has_order, witness};

/// A record of `operations.json`.
fn record(client: u32, from: u32, until: u32, input: &str, output: &str) -> String {
    format!(
        r#"{{"ClientId":{client},"Input":{{{input}}},"Call":{from},
        "Output":{{{output}}},"Return":{until}}}"#
    )
}

/// Client 1 puts a value, and is told a revision.
fn put(from: u32, key: &str, value: &str, revision: u32) -> String {
    let input = format!(
        r#""Type":"txn","Txn":{{"OperationsOnSuccess":[{{"Type":"put-operation","Put":
        {{"Key":"{key}","Value":{{"Value":"{value}"}}}}}}]}}"#
    );
    let output = format!(r#""Txn":{{"Results":[{{}}]}},"Revision":{revision}"#);
    record(1, from, from + 5, &input, &output)
}

/// Client 2 reads `a`, and sees a value of some mod revision and version.
fn read(from: u32, value: &str, seen: [u32; 2], revision: u32) -> String {
    let [changed, version] = seen;
    let output = format!(
        r#""Range":{{"KVs":[{{"Key":"a","Value":{{"Value":"{value}"}},"ModRevision":{changed},
        "Version":{version}}}],"Count":1}},"Revision":{revision}"#
    );
    record(2, from, from + 5, r#""Type":"range","Range":{"Start":"a"}"#, &output)
}

/// Client 3 replaces `a` if its mod revision is 2, and else reads it.
fn replace(from: u32, output: &str) -> String {
    let input = r#""Type":"txn","Txn":{"Conditions":[{"Key":"a","ExpectedRevision":2}],
        "OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"a","Value":{"Value":"new"}}}],
        "OperationsOnFailure":[{"Type":"range-operation","Range":{"Start":"a"}}]}"#;
    record(3, from, from + 5, input, output)
}

/// The places of a witness, or none if the history holds.
fn broken(records: &[String]) -> Option<Vec<usize>> {
    let events = recording(&records.concat(), None).unwrap_or_else(|bad| panic!("{bad}"));
    let history = History::new(events, None).unwrap_or_else(|bad| panic!("{bad}"));
    assert_eq!(history.object, Object::Etcd);
    witness(&history).map(|witness| witness.operations)
}

#[test]
fn a_read_sees_the_latest_put_and_its_revision() {
    let two = [put(10, "a", "1", 2), put(20, "a", "2", 3)];
    assert_eq!(broken(&[&two[..], &[read(30, "2", [3, 2], 3)]].concat()), None);
    let stale = [&two[..], &[read(30, "1", [2, 1], 2)]].concat();
    assert_eq!(broken(&stale), Some(vec![1, 2]), "a stale read");
    let wrong_version = [&two[..], &[read(30, "2", [3, 1], 3)]].concat();
    assert!(broken(&wrong_version).is_some());
    let meanwhile = [&two[..], &[read(22, "1", [2, 1], 2)]].concat();
    assert_eq!(broken(&meanwhile), None, "the second put was still under way");
}

#[test]
fn a_write_that_was_answered_is_not_lost() {
    let none = record(
        2,
        30,
        35,
        r#""Type":"range","Range":{"Start":"a"}"#,
        r#""Range":{"KVs":[],"Count":0},"Revision":2"#,
    );
    let lost = broken(&[put(10, "a", "1", 2), none.clone()]);
    assert_eq!(lost, Some(vec![1]), "only the put can have made revision 2");
    assert_eq!(broken(&[put(10, "b", "1", 2), none]), None);
}

#[test]
fn revisions_do_not_go_back() {
    let records = [put(10, "a", "1", 2), put(20, "b", "1", 3), put(30, "b", "2", 3)];
    assert_eq!(broken(&records), Some(vec![1, 2]));
}

#[test]
fn a_transaction_takes_the_branch_that_its_condition_says() {
    let replaced = r#""Txn":{"Results":[{}]},"Revision":3"#;
    let refused = r#""Txn":{"Failure":true,"Results":[{"KVs":[{"Key":"a","Value":{"Value":"1"},
        "ModRevision":2,"Version":1}],"Count":1}]},"Revision":2"#;
    let first = put(10, "a", "1", 2);
    assert_eq!(broken(&[first.clone(), replace(20, replaced)]), None);
    assert_eq!(broken(&[first, replace(20, refused)]), Some(vec![1]), "it saw what it asked for");
}

#[test]
fn a_lost_answer_explains_what_was_seen_and_nothing_else() {
    let lost = |value| {
        let record = put(10, "a", value, 0);
        let end = record.find(r#""Output""#).expect("it has an output");
        format!(r#"{}"Output":{{"Error":"timeout"}},"Return":-1}}"#, &record[..end])
    };
    assert_eq!(broken(&[lost("1"), read(30, "1", [2, 1], 2)]), None);
    assert_eq!(broken(&[lost("1"), read(30, "2", [2, 1], 2)]), Some(vec![1]));
    assert_eq!(broken(&[lost("1"), put(30, "b", "1", 3)]), None, "revision 2 has a reason");
}

#[test]
fn many_requests_without_an_answer_are_no_burden() {
    let mut records = Vec::new();
    for number in 0..300 {
        let from = 100 + 20 * number;
        // Every second one took effect.
        let lost = put(from, "b", &format!("lost {number}"), 0);
        let end = lost.find(r#""Output""#).expect("it has an output");
        let lost = format!(r#"{}"Output":{{"Error":"timeout"}},"Return":-1}}"#, &lost[..end]);
        records.push(lost.replacen(":1,", &format!(":{},", 10 + number), 1));
        records.push(put(from + 10, "a", "1", 2 + number + number.div_ceil(2)));
    }
    let events = recording(&records.concat(), None).unwrap_or_else(|bad| panic!("{bad}"));
    let history = History::new(events, None).unwrap_or_else(|bad| panic!("{bad}"));
    let limits = Limits { configurations: 5000, ..Limits::NONE };
    assert_eq!(judge(&history, limits).verdict, Verdict::Holds);
}

/// The store as etcd describes it, with its past.
#[derive(Clone, Default)]
struct Plain {
    /// What each revision had of each key: value, mod revision, version, lease. The first is 1.
    past: Vec<BTreeMap<i64, [i64; 4]>>,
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

/// Keys are the letters from `a` on.
fn key(value: &Value, name: &str) -> i64 {
    let text = field(value, name);
    text.as_name().and_then(|key| key.bytes().next()).map_or(0, i64::from)
}

fn letter(key: i64) -> Value {
    Value::Text(char::from(key as u8).into())
}

impl Plain {
    fn new() -> Self {
        Self { past: vec![BTreeMap::new()], compacted: -1, leases: BTreeSet::new() }
    }

    fn range(keys: &BTreeMap<i64, [i64; 4]>, asked: &Value) -> Value {
        let start = key(asked, "start");
        let end = key(asked, "end").max(start + 1);
        let limit = int(asked, "limit");
        let found: Vec<_> = keys.range(start..end).collect();
        let shown = found.iter().take(if limit == 0 { 99 } else { limit as usize });
        let shown = shown.map(|(key, [value, revision, version, _])| {
            map(&[
                ("key", letter(**key)),
                ("value", Value::Int(*value)),
                ("mod-revision", Value::Int(*revision)),
                ("version", Value::Int(*version)),
            ])
        });
        map(&[("kvs", Value::List(shown.collect())), ("count", Value::Int(found.len() as i64))])
    }

    /// The response to a request; none if it is refused without a trace.
    fn ask(&mut self, request: &Value) -> Option<Value> {
        let revision = self.past.len() as i64;
        let mut keys = self.past[self.past.len() - 1].clone();
        let before = keys.clone();
        let mut response = Vec::new();
        match field(request, "type").as_name().unwrap_or_default() {
            "range" => {
                let asked = int(request, "revision");
                if asked > revision || asked != 0 && asked < self.compacted {
                    return None;
                }
                let at = if asked == 0 { revision } else { asked };
                response.push(("range", Self::range(&self.past[at as usize - 1], request)));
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
                let asked = int(request, "revision");
                let error = match asked {
                    _ if asked <= self.compacted => "required revision has been compacted",
                    _ if asked > revision => "required revision is a future revision",
                    _ => {
                        self.compacted = asked;
                        return Some(map(&[]));
                    }
                };
                return Some(map(&[("client-error", Value::Text(error.into()))]));
            }
        }
        if keys != before {
            self.past.push(keys);
        }
        response.push(("revision", Value::Int(self.past.len() as i64)));
        Some(map(&response))
    }

    fn steps(
        &self,
        request: &Value,
        keys: &mut BTreeMap<i64, [i64; 4]>,
    ) -> Option<(bool, Vec<Value>)> {
        let next = self.past.len() as i64 + 1;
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

fn drawn_range(draw: &mut Draw) -> Vec<(&'static str, Value)> {
    let mut range = vec![("type", keyword("range")), ("start", letter(97 + draw.below(2) as i64))];
    if draw.below(2) == 0 {
        range.push(("end", letter(99)));
    }
    range
}

fn drawn_step(draw: &mut Draw) -> Value {
    let key = ("key", letter(97 + draw.below(2) as i64));
    match draw.below(4) {
        0 => map(&drawn_range(draw)),
        1 => map(&[("type", keyword("delete")), key]),
        lease => {
            let mut put = vec![("type", keyword("put")), key];
            put.push(("value", Value::Int(draw.below(3) as i64)));
            if lease == 2 {
                put.push(("lease", Value::Int(1 + draw.below(2) as i64)));
            }
            map(&put)
        }
    }
}

fn drawn_request(draw: &mut Draw, old_reads: bool) -> Value {
    let revision = ("revision", Value::Int(draw.below(6) as i64));
    match draw.below(12) {
        0 => map(&[("type", keyword("compact")), revision]),
        1 | 2 => map(&[("type", keyword("lease-grant")), ("lease", Value::Int(1))]),
        3 => map(&[("type", keyword("lease-revoke")), ("lease", Value::Int(1))]),
        4..=6 => {
            let mut range = drawn_range(draw);
            range.push(("limit", Value::Int(draw.below(3) as i64)));
            if old_reads {
                range.push(revision);
            }
            map(&range)
        }
        more => {
            let key = ("key", letter(97 + draw.below(2) as i64));
            let expected = Value::Int(draw.below(4) as i64);
            let name = if draw.below(2) == 0 { "version" } else { "mod-revision" };
            let condition = map(&[key, (name, expected)]);
            let conditions = if more == 7 { vec![condition] } else { Vec::new() };
            map(&[
                ("type", keyword("txn")),
                ("conditions", Value::List(conditions)),
                ("success", Value::List(vec![drawn_step(draw)])),
                ("failure", Value::List(vec![drawn_step(draw)])),
            ])
        }
    }
}

/// A run of clients that ask the plain store, which answers each somewhere between its two events.
/// One answer in five is lost, and one in most histories is that of another moment.
fn drawn(seed: u64, longest: u64, old_reads: bool) -> History {
    let mut draw = Draw::spread(seed);
    let count = 2 + draw.below(longest) as usize;
    let (mut store, mut operations) = (Plain::new(), Vec::<Operation>::new());
    let mut open: Vec<usize> = Vec::new();
    let wrong = draw.below(count as u64) as usize;
    let mut older = store.clone();
    for place in 0.. {
        let all_asked = operations.len() == count;
        if !all_asked && open.len() < 3 && draw.below(2) == 0 {
            open.push(operations.len());
            let call = quorate_history::Call::new("etcd", drawn_request(&mut draw, old_reads));
            operations.push(Operation {
                process: Value::Int(operations.len() as i64),
                key: None,
                call,
                invoked: place,
                returned: None,
                line: place + 1,
            });
        } else if !open.is_empty() {
            let at = open[draw.below(open.len() as u64) as usize];
            let one = &mut operations[at];
            if one.call.output.is_none() {
                let mut other = if draw.below(2) == 0 { older.clone() } else { store.clone() };
                older = store.clone();
                let true_answer = store.ask(&one.call.input);
                for _ in 0..draw.below(3) {
                    other.ask(&drawn_request(&mut draw, false));
                }
                let answer = if at == wrong { other.ask(&one.call.input) } else { true_answer };
                let lost = draw.below(5) == 0;
                one.call.output = answer.filter(|_| !lost);
                if one.call.output.is_none() {
                    open.retain(|one| *one != at);
                }
            } else {
                one.returned = Some(place);
                open.retain(|one| *one != at);
            }
        } else if all_asked {
            break;
        }
    }
    History { object: Object::Etcd, operations, failed: Vec::new() }
}

/// True if some order of the operations gives every answer in a plain store.
fn explained(all: &[Operation]) -> bool {
    has_order(all, &Plain::new(), &|store, one| {
        let mut next = store.clone();
        let fits = next.ask(&one.call.input) == one.call.output || one.call.output.is_none();
        if fits { vec![next] } else { Vec::new() }
    })
}

#[test]
fn histories_of_etcd_are_judged_as_a_plain_store_behaves() {
    let mut violated = 0;
    for seed in 1..=4000 {
        let history = drawn(seed, 6, false);
        let all = &history.operations;
        let explained = explained(all);
        let holds = witness(&history).is_none();
        assert_eq!(holds, explained, "{seed}: {all:#?}");
        violated += u32::from(!explained);
    }
    assert!((300..3700).contains(&violated), "{violated} of 4000 are violated");
}

/// True if the response to a transaction says that it made a revision.
fn made_one(one: &Operation) -> bool {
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

/// Of the others, those that say that they made a revision did so at any time, and the rest may
/// have taken effect at any time, or never.
#[test]
fn witnesses_are_not_explained_whenever_the_others_took_effect() {
    for seed in 1..=4000 {
        let history = drawn(seed, 6, false);
        let Some(witness) = witness(&history) else { continue };
        let mut all = history.operations;
        for (at, one) in all.iter_mut().enumerate() {
            if !witness.operations.contains(&at) {
                (one.invoked, one.returned) = (0, made_one(one).then_some(u32::MAX));
            }
        }
        let explained = explained(&all);
        assert!(!explained, "{seed}: {:?} of {all:#?}", witness.operations);
    }
}

#[test]
fn no_history_of_a_plain_store_is_called_wrong() {
    for seed in 1..=4000 {
        let history = drawn(seed, 7, true);
        let all = &history.operations;
        if explained(all) {
            let verdict = judge(&history, Limits::NONE).verdict;
            assert_eq!(verdict, Verdict::Holds, "{seed}: {all:#?}");
        }
    }
}
