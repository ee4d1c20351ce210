//! Reads sessions of transactions without times: dbcop's JSON and Plume's text.

use std::collections::BTreeMap;

use quorate_files::excerpt;
use rustc_hash::FxHashSet;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use super::{HistoryFormat, ReadOptions, Sink, json};
use crate::event::{EventType, HistoryError, HistoryEvent, ReadError};
use crate::limits::Limits;
use crate::object_type::InitialValue;
use crate::value::Value;

/// The transactions of each session, in their order.
type Sessions = BTreeMap<i64, Vec<Transaction>>;

/// dbcop's file, if it has more than the sessions.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(dead_code, reason = "the other fields only describe the test")]
struct File<'t> {
    params: Option<IgnoredAny>,
    info: Option<IgnoredAny>,
    start: Option<IgnoredAny>,
    end: Option<IgnoredAny>,
    #[serde(borrow)]
    data: Vec<Vec<&'t RawValue>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Transaction {
    events: Vec<Step>,
    committed: bool,
    #[serde(skip)]
    line: u32,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
enum Step {
    Write {
        variable: i64,
        version: i64,
    },
    Read {
        variable: i64,
        /// It may be null, but not absent.
        #[serde(deserialize_with = "Option::deserialize")]
        version: Option<i64>,
    },
}

fn dbcop(text: &str, limits: Limits) -> Result<Sessions, ReadError> {
    let invalid = |line: u32, error: serde_json::Error| {
        let message = format!("this is not dbcop's format: {}", json::message(&error));
        HistoryError::new(line + (error.line() as u32).saturating_sub(1), message)
    };
    let data = match text.trim_start().starts_with('[') {
        true => serde_json::from_str(text),
        false => serde_json::from_str(text).map(|file: File<'_>| file.data),
    };
    let (mut sessions, mut line, mut counted) = (Sessions::new(), 1, 0);
    let mut count = 0;
    for (session, all) in (0..).zip(data.map_err(|error| invalid(1, error))?) {
        for raw in all.into_iter().map(RawValue::get) {
            count += 1;
            if let Some(why) = limits.reached_at(count) {
                return Err(why.into());
            }
            let at = raw.as_ptr() as usize - text.as_ptr() as usize;
            (line, counted) = (line + text[counted..at].matches('\n').count() as u32, at);
            let one = serde_json::from_str(raw).map_err(|error| invalid(line, error))?;
            sessions.entry(session).or_default().push(Transaction { line, ..one });
        }
    }
    Ok(sessions)
}

/// Returns the step, the session and the transaction of a line.
fn line_of_plume(line: &str) -> Option<(Step, i64, i64)> {
    let (kind, rest) = line.trim().strip_suffix(')')?.split_once('(')?;
    let numbers: Option<Vec<i64>> = rest.split(',').map(|it| it.trim().parse().ok()).collect();
    let [variable, version, session, transaction @ (-1..)] = numbers?[..] else { return None };
    match kind {
        "w" => Some((Step::Write { variable, version }, session, transaction)),
        "r" => Some((Step::Read { variable, version: Some(version) }, session, transaction)),
        _ => None,
    }
}

fn plume(text: &str, limits: Limits) -> Result<Sessions, ReadError> {
    const ABORTED: i64 = -1;
    let (mut sessions, mut begun, mut open) =
        (Sessions::new(), FxHashSet::default(), BTreeMap::new());
    for (line, text) in (1..).zip(text.lines()).filter(|(_, text)| !text.trim().is_empty()) {
        if let Some(why) = limits.reached_at(line as usize) {
            return Err(why.into());
        }
        let message = || {
            format!("a line is r(key,value,session,transaction) or w(...), not {}", excerpt(text))
        };
        let (step, session, number) =
            line_of_plume(text).ok_or_else(|| HistoryError::new(line, message()))?;
        let (all, committed) = (sessions.entry(session).or_default(), number != ABORTED);
        if let Some(&(_, at)) = open.get(&session).filter(|(open, _)| *open == number) {
            let one: &mut Transaction = &mut all[at];
            one.events.push(step);
        } else if committed && !begun.insert((session, number)) {
            let message =
                format!("transaction {number} goes on after a later one of its session has begun");
            return Err(HistoryError::new(line, message).into());
        } else {
            open.extend(committed.then_some((session, (number, all.len()))));
            all.push(Transaction { events: vec![step], committed, line });
        }
    }
    Ok(sessions)
}

/// Passes on the events. Without `--initial`, 0 stands for the initial value of each key to which
/// nobody writes 0.
pub(super) fn read(
    text: &str,
    format: HistoryFormat,
    options: &ReadOptions,
    sink: Sink<'_>,
) -> Result<(), ReadError> {
    if !options.map.is_empty() {
        return Err(HistoryError::new(
            1,
            "this format has fixed names: leave out --map and --operations",
        )
        .into());
    }
    let sessions = if format == HistoryFormat::Plume {
        plume(text, options.limits)?
    } else {
        dbcop(text, options.limits)?
    };
    let (mut all, mut zeroed) = (Vec::new(), FxHashSet::default());
    for (session, transactions) in &sessions {
        for (at, one) in transactions.iter().enumerate() {
            all.push((((at as u64) << 32) / transactions.len() as u64, *session, one));
            zeroed.extend(one.events.iter().filter_map(|step| match step {
                Step::Write { variable, version: 0 } => Some(*variable),
                _ => None,
            }));
        }
    }
    // No verdict depends on this interleaving. It is only where the search for an order begins.
    all.sort_by_key(|(progress, ..)| *progress);
    let step = |step: &Step| {
        let (name, key, value) = match *step {
            Step::Write { variable, version } => ("w", variable, Some(version)),
            Step::Read { variable, version: Some(0) }
                if options.initial == InitialValue::Default && !zeroed.contains(&variable) =>
            {
                ("r", variable, None)
            }
            Step::Read { variable, version } => ("r", variable, version),
        };
        let value = value.map(Value::Int).or_else(|| options.initial.known().cloned());
        Value::List(vec![Value::Keyword(name.into()), Value::Int(key), value.unwrap_or(Value::Nil)])
    };
    for (_, session, Transaction { events, committed, line }) in all {
        for kind in [EventType::Invoke, if *committed { EventType::Ok } else { EventType::Fail }] {
            let (process, value) =
                (Value::Int(session), Value::List(events.iter().map(step).collect()));
            sink(HistoryEvent {
                process,
                kind,
                name: "txn".into(),
                key: None,
                value,
                line: *line,
            })?;
        }
    }
    Ok(())
}
