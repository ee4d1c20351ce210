//! Parses histories that consist of sessions of transactions without timestamps: dbcop's JSON and
//! Plume's text format.
//!
//! In both, a read of version 0 denotes the initial value, unless some transaction writes 0 to that
//! key.

use rustc_hash::{FxHashMap, FxHashSet};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::edn_events::excerpt;
use super::json;
use super::line_counter::LineCounter;
use crate::event::{EventType, HistoryError, HistoryEvent, ParsedEvents};
use crate::value::Value;

struct SessionTransaction {
    /// For each read or write of the transaction: whether it is a write, its key and its value.
    steps: Vec<(bool, Value, Value)>,
    is_committed: bool,
    line: u32,
}

fn error_at(line: u32, message: String) -> HistoryError {
    HistoryError { line, column: None, message }
}

/// Parses dbcop's sessions: a list of lists of transactions, at the top level or in the field
/// `data`.
fn sessions_of_dbcop(text: &str) -> Option<Vec<Vec<&RawValue>>> {
    let mut reader = serde_json::Deserializer::from_str(text);
    let sessions = match json::RawJsonObject::deserialize(&mut reader) {
        Ok(json::RawJsonObject(fields)) => {
            fields.into_iter().find(|(name, _)| name == "data")?.1.get()
        }
        Err(_) => text,
    };
    serde_json::from_str(sessions).ok()
}

/// Returns whether `text` looks like dbcop's JSON.
pub(super) fn is_dbcop(text: &str) -> bool {
    let head = &text.as_bytes()[..text.len().min(2048)];
    let has = |word: &str| memchr::memmem::find(head, word.as_bytes()).is_some();
    has("\"events\"") && has("\"variable\"") && sessions_of_dbcop(text).is_some()
}

pub(super) fn dbcop(text: &str) -> Result<ParsedEvents, HistoryError> {
    let message = "dbcop's history is a list of sessions, each a list of transactions";
    let sessions = sessions_of_dbcop(text).ok_or_else(|| error_at(1, message.into()))?;
    let mut lines = LineCounter::new(text, 1);
    let mut transaction = |raw: &RawValue| {
        let line = lines.locate(raw.get().as_ptr() as usize - text.as_ptr() as usize).0;
        let value = json::value(raw, 0).map_err(|message| error_at(line, message))?;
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
        let message = || {
            format!(
                "a transaction must have events with a variable and a version, but this is {}",
                excerpt(raw.get())
            )
        };
        Ok(SessionTransaction {
            steps: steps.ok_or_else(|| error_at(line, message()))?,
            is_committed: succeeded(&value),
            line,
        })
    };
    let mut all = Vec::new();
    for (number, session) in (0..).zip(sessions) {
        all.push((number, session.into_iter().map(&mut transaction).collect::<Result<_, _>>()?));
    }
    Ok(sessions_to_events(all))
}

/// Parses a Plume line, `r(key,value,session,transaction)`, into whether it is a write and its four
/// numbers.
fn line_of_plume(line: &str) -> Option<(bool, [i64; 4])> {
    let (kind, rest) = line.trim().strip_suffix(')')?.split_once('(')?;
    let numbers: Option<Vec<i64>> =
        rest.split(',').map(|number| number.trim().parse().ok()).collect();
    matches!(kind, "r" | "w").then_some((kind == "w", numbers?.try_into().ok()?))
}

/// Returns whether the first non-blank line of `text` is in Plume's format.
pub(super) fn is_plume(text: &str) -> bool {
    text.trim_start().lines().next().and_then(line_of_plume).is_some()
}

pub(super) fn plume(text: &str) -> Result<ParsedEvents, HistoryError> {
    const ABORTED: i64 = -1;
    let mut sessions: Vec<(i64, Vec<SessionTransaction>)> = Vec::new();
    let (mut numbers, mut indices) = (FxHashMap::default(), FxHashMap::default());
    for (line, text) in (1..).zip(text.lines()).filter(|(_, text)| !text.trim().is_empty()) {
        let message = || {
            format!(
                "a line must be r(key,value,session,transaction) or w(...), not {}",
                excerpt(text)
            )
        };
        let (is_write, [key, value, session, transaction]) =
            line_of_plume(text).ok_or_else(|| error_at(line, message()))?;
        let number = *numbers.entry(session).or_insert_with(|| {
            sessions.push((session, Vec::new()));
            sessions.len() - 1
        });
        let all = &mut sessions[number].1;
        let index = *indices.entry((session, transaction)).or_insert_with(|| {
            all.push(SessionTransaction {
                steps: Vec::new(),
                is_committed: transaction != ABORTED,
                line,
            });
            all.len() - 1
        });
        all[index].steps.push((is_write, Value::Int(key), Value::Int(value)));
    }
    Ok(sessions_to_events(sessions))
}

/// Converts sessions to events. The sessions are interleaved in proportion to their lengths, as the
/// best guess at their timing.
fn sessions_to_events(sessions: Vec<(i64, Vec<SessionTransaction>)>) -> ParsedEvents {
    let zero = Value::Int(0);
    let steps = sessions.iter().flat_map(|(_, all)| all).flat_map(|one| &one.steps);
    let zeroed: FxHashSet<Value> =
        steps.filter(|step| step.0 && step.2 == zero).map(|step| step.1.clone()).collect();
    let mut all = Vec::new();
    for (session, transactions) in sessions {
        let count = transactions.len() as u64;
        all.extend((0_u64..).zip(transactions).map(|(at, one)| ((at << 32) / count, session, one)));
    }
    all.sort_by_key(|(progress, ..)| *progress);
    let mut log = ParsedEvents { is_untimed: true, ..ParsedEvents::default() };
    for (_, session, SessionTransaction { steps, is_committed, line }) in all {
        for kind in [EventType::Invoke, if is_committed { EventType::Ok } else { EventType::Fail }]
        {
            let step = |(is_write, key, value): &(bool, Value, Value)| {
                let is_known =
                    *is_write || kind == EventType::Ok && (*value != zero || zeroed.contains(key));
                let name = Value::Keyword(if *is_write { "w" } else { "r" }.into());
                Value::List(vec![
                    name,
                    key.clone(),
                    if is_known { value.clone() } else { Value::Nil },
                ])
            };
            let (process, value) =
                (Value::Int(session), Value::List(steps.iter().map(step).collect()));
            log.events.push(HistoryEvent {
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
    log
}
