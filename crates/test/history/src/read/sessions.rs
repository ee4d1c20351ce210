//! Histories that are sessions of transactions without times: dbcop's JSON, and Plume's text.
//!
//! In both, registers hold version 0 at first, unless somebody writes that.

use rustc_hash::{FxHashMap, FxHashSet};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::json;
use super::maps::shortened;
use super::places::Places;
use crate::event::{BadHistory, Event, Kind, Recording};
use crate::value::Value;

struct Transaction {
    /// For each step: true for a write, the key, and the value.
    steps: Vec<(bool, Value, Value)>,
    is_committed: bool,
    line: u32,
}

fn bad(line: u32, what: String) -> BadHistory {
    BadHistory { line, column: None, what }
}

/// The sessions of dbcop: a list of lists of transactions, alone or in the field `data`.
fn sessions_of_dbcop(text: &str) -> Option<Vec<Vec<&RawValue>>> {
    let mut reader = serde_json::Deserializer::from_str(text);
    let sessions = match json::Object::deserialize(&mut reader) {
        Ok(json::Object(fields)) => fields.into_iter().find(|(name, _)| name == "data")?.1.get(),
        Err(_) => text,
    };
    serde_json::from_str(sessions).ok()
}

/// True if a text begins like dbcop's JSON.
pub(super) fn is_dbcop(text: &str) -> bool {
    let head = &text.as_bytes()[..text.len().min(2048)];
    let has = |word: &str| memchr::memmem::find(head, word.as_bytes()).is_some();
    has("\"events\"") && has("\"variable\"") && sessions_of_dbcop(text).is_some()
}

pub(super) fn dbcop(text: &str) -> Result<Recording, BadHistory> {
    let what = "dbcop's history is a list of sessions, each a list of transactions";
    let sessions = sessions_of_dbcop(text).ok_or_else(|| bad(1, what.into()))?;
    let mut places = Places::new(text, 1);
    let mut transaction = |raw: &RawValue| {
        let line = places.of(raw.get().as_ptr() as usize - text.as_ptr() as usize).0;
        let value = json::value(raw, 0).map_err(|what| bad(line, what))?;
        let step = |event: &Value| {
            // Older versions of dbcop have a flag `write`, and call the version `value`.
            let inner = event.field("Write").or(event.field("Read")).unwrap_or(event);
            let is_write =
                event.field("Write").is_some() || event.field("write") == Some(&Value::Bool(true));
            Some((
                is_write,
                inner.field("variable")?.clone(),
                inner.field("version").or(inner.field("value"))?.clone(),
            ))
        };
        let succeeded = |value: &Value| {
            value.field("committed").or(value.field("success")) != Some(&Value::Bool(false))
        };
        let events = value.field("events").and_then(Value::as_list);
        let steps =
            events.and_then(|all| all.iter().filter(|event| succeeded(event)).map(step).collect());
        let what = || {
            format!(
                "a transaction has events with a variable and a version, and this is {}",
                shortened(raw.get())
            )
        };
        Ok(Transaction {
            steps: steps.ok_or_else(|| bad(line, what()))?,
            is_committed: succeeded(&value),
            line,
        })
    };
    let mut all = Vec::new();
    for (number, session) in (0..).zip(sessions) {
        all.push((number, session.into_iter().map(&mut transaction).collect::<Result<_, _>>()?));
    }
    Ok(recording(all))
}

/// A line of Plume, `r(key,value,session,transaction)`: true for a write, and the four numbers.
fn line_of_plume(line: &str) -> Option<(bool, [i64; 4])> {
    let (kind, rest) = line.trim().strip_suffix(')')?.split_once('(')?;
    let numbers: Option<Vec<i64>> =
        rest.split(',').map(|number| number.trim().parse().ok()).collect();
    matches!(kind, "r" | "w").then_some((kind == "w", numbers?.try_into().ok()?))
}

/// True if a text begins with a line of Plume.
pub(super) fn is_plume(text: &str) -> bool {
    text.trim_start().lines().next().and_then(line_of_plume).is_some()
}

pub(super) fn plume(text: &str) -> Result<Recording, BadHistory> {
    const ABORTED: i64 = -1;
    let mut sessions: Vec<(i64, Vec<Transaction>)> = Vec::new();
    let (mut numbers, mut places) = (FxHashMap::default(), FxHashMap::default());
    for (line, text) in (1..).zip(text.lines()).filter(|(_, text)| !text.trim().is_empty()) {
        let what = || {
            format!(
                "a line is r(key,value,session,transaction) or w(...), and not {}",
                shortened(text)
            )
        };
        let (is_write, [key, value, session, transaction]) =
            line_of_plume(text).ok_or_else(|| bad(line, what()))?;
        let number = *numbers.entry(session).or_insert_with(|| {
            sessions.push((session, Vec::new()));
            sessions.len() - 1
        });
        let all = &mut sessions[number].1;
        let place = *places.entry((session, transaction)).or_insert_with(|| {
            all.push(Transaction { steps: Vec::new(), is_committed: transaction != ABORTED, line });
            all.len() - 1
        });
        all[place].steps.push((is_write, Value::Int(key), Value::Int(value)));
    }
    Ok(recording(sessions))
}

/// Makes events of sessions. They advance at the same pace, which is the best guess at their times.
fn recording(sessions: Vec<(i64, Vec<Transaction>)>) -> Recording {
    let zero = Value::Int(0);
    let steps = sessions.iter().flat_map(|(_, all)| all).flat_map(|one| &one.steps);
    let zeroed: FxHashSet<Value> =
        steps.filter(|step| step.0 && step.2 == zero).map(|step| step.1.clone()).collect();
    let mut all = Vec::new();
    for (session, transactions) in sessions {
        let count = transactions.len() as u64;
        all.extend((0_u64..).zip(transactions).map(|(at, one)| ((at << 32) / count, session, one)));
    }
    all.sort_by_key(|(pace, ..)| *pace);
    let mut recording = Recording { is_untimed: true, ..Recording::default() };
    for (_, session, Transaction { steps, is_committed, line }) in all {
        for kind in [Kind::Invoke, if is_committed { Kind::Ok } else { Kind::Fail }] {
            let step = |(is_write, key, value): &(bool, Value, Value)| {
                let is_known =
                    *is_write || kind == Kind::Ok && (*value != zero || zeroed.contains(key));
                let name = Value::Keyword(if *is_write { "w" } else { "r" }.into());
                Value::List(vec![
                    name,
                    key.clone(),
                    if is_known { value.clone() } else { Value::Nil },
                ])
            };
            let (process, value) =
                (Value::Int(session), Value::List(steps.iter().map(step).collect()));
            recording.events.push(Event {
                process,
                kind,
                name: None,
                key: None,
                value,
                error: None,
                line,
            });
        }
    }
    recording
}
