//! Reads the operations of the `kafka` workload, and refuses values of any other shape.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::OperationCall;
use crate::value::Value;

/// The name of a log. In JSON, a key is a number in a send but a string in the map of a poll.
pub(super) type Key = String;

pub(super) type Offsets = BTreeMap<Key, i64>;

/// An operation, with its result if that is known.
pub(crate) enum Request<'h> {
    Transaction(Vec<Step<'h>>),
    Assign(BTreeSet<Key>),
    Subscribe,
    Crash,
    Commit(Offsets),
    ListCommitted(Offsets),
    /// Jepsen's `debug-topic-partitions`, which has no effect.
    Debug,
}

/// A part of a transaction. A poll may name the offsets `from` which it reads.
pub(crate) enum Step<'h> {
    Send { key: Key, message: &'h Value, offset: Option<i64> },
    Poll { from: Offsets, records: Vec<Record<'h>> },
}

/// A message that a poll returned.
pub(crate) struct Record<'h> {
    pub(super) key: Key,
    pub(super) offset: i64,
    pub(super) message: &'h Value,
}

impl<'h> Request<'h> {
    /// Reads a call. The error says what form it must have.
    pub(crate) fn parse(call: &'h OperationCall) -> Result<Self, &'static str> {
        let (input, output) = (&call.input, call.output.as_ref());
        match &*call.name {
            "send" | "poll" | "final-poll" | "txn" => {
                steps(input, output).map(Self::Transaction).ok_or(
                    "list steps: [:send k m] returns [:send k [offset m]], and [:poll] returns \
                 [:poll {k [[offset m]]}]",
                )
            }
            "assign" => keys(input).map(Self::Assign).ok_or("list keys"),
            "subscribe" => keys(input).map(|_| Self::Subscribe).ok_or("list keys"),
            "crash" => Ok(Self::Crash),
            "commit-offsets" => offsets(input).map(Self::Commit).ok_or("map keys to offsets"),
            "list-committed-offsets" => offsets(output.unwrap_or(&Value::Nil))
                .map(Self::ListCommitted)
                .ok_or("return a map from keys to offsets"),
            "debug-topic-partitions" => Ok(Self::Debug),
            _ => Err("be an operation of kafka"),
        }
    }

    pub(super) fn steps(&self) -> &[Step<'h>] {
        if let Self::Transaction(steps) = self { steps } else { &[] }
    }
}

fn key(value: &Value) -> Option<Key> {
    value.as_name().map(String::from).or_else(|| Some(value.as_int()?.to_string()))
}

/// Returns the elements of a list. Clojure and Go write nil for an empty one.
fn list(value: &Value) -> Option<&[Value]> {
    if *value == Value::Nil { Some(&[]) } else { value.as_list() }
}

fn keys(value: &Value) -> Option<BTreeSet<Key>> {
    list(value)?.iter().map(key).collect()
}

fn offsets(value: &Value) -> Option<Offsets> {
    match value {
        Value::Nil => Some(Offsets::new()),
        Value::Map(all) => all.iter().map(|(name, at)| key(name).zip(at.as_int())).collect(),
        _ => None,
    }
}

fn steps<'h>(input: &'h Value, output: Option<&'h Value>) -> Option<Vec<Step<'h>>> {
    let invoked = input.as_list()?.iter();
    let Some(output) = output else { return invoked.map(invocation).collect() };
    let results = output.as_list().filter(|results| results.len() == invoked.len())?;
    invoked.zip(results).map(|(step, result)| complete(invocation(step)?, result)).collect()
}

/// Returns the name and the arguments of a step.
fn split(step: &Value) -> Option<(&str, &[Value])> {
    let (name, arguments) = step.as_list()?.split_first()?;
    Some((name.as_name()?, arguments))
}

fn invocation(step: &Value) -> Option<Step<'_>> {
    Some(match split(step)? {
        ("send", [name, message]) => Step::Send { key: key(name)?, message, offset: None },
        ("poll", []) => Step::Poll { from: Offsets::new(), records: Vec::new() },
        ("poll", [from]) => Step::Poll { from: offsets(from)?, records: Vec::new() },
        _ => return None,
    })
}

/// Adds its result to a step. The result of a send may lack the offset.
fn complete<'h>(mut step: Step<'h>, result: &'h Value) -> Option<Step<'h>> {
    match (&mut step, split(result)?) {
        (Step::Send { key: sent, message, offset }, ("send", [name, pair]))
            if key(name)? == *sent =>
        {
            *offset = match pair.as_list() {
                Some([at @ (Value::Int(_) | Value::Nil), same]) if same == *message => at.as_int(),
                _ if pair == *message => None,
                _ => return None,
            };
        }
        (Step::Poll { records, .. }, ("poll", [Value::Map(logs)])) => {
            for (name, log) in logs {
                let key = key(name)?;
                for pair in list(log)? {
                    let [Value::Int(offset), message] = pair.as_list()? else { return None };
                    records.push(Record { key: key.clone(), offset: *offset, message });
                }
            }
        }
        _ => return None,
    }
    Some(step)
}
