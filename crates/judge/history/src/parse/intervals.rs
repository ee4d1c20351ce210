//! Orders the invocations and completions of records by their times.

use std::collections::BTreeMap;

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::Sink;
use crate::event::{EventType, HistoryError, HistoryEvent, ReadError};
use crate::value::Value;

/// A time in units of 10⁻¹⁸ of the file's own unit. A float would make close times equal.
pub(super) type Time = i128;

const DECIMALS: i32 = 18;

/// Reads a number, or a date of RFC 3339, from the field `name`.
pub(super) fn time(value: &Value, name: &str) -> Result<Time, String> {
    let time = match value {
        Value::Int(number) => Some(Time::from(*number) * Time::pow(10, DECIMALS as u32)),
        Value::Symbol(number) => decimal(number),
        Value::Text(date) => OffsetDateTime::parse(date, &Rfc3339)
            .ok()
            .map(|it| it.unix_timestamp_nanos() * 1_000_000_000),
        _ => None,
    };
    time.ok_or_else(|| {
        format!(
            "the {name} {value} is neither a number nor a date such as \"2025-06-23T13:09:52.4Z\""
        )
    })
}

fn decimal(text: &str) -> Option<Time> {
    let (digits, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    let digits: Time = format!("{whole}{fraction}").parse().ok()?;
    let shift = DECIMALS + i32::from(exponent.parse::<i16>().ok()?) - fraction.len() as i32;
    let scale = Time::checked_pow(10, shift.unsigned_abs())?;
    if shift < 0 { Some(digits / scale) } else { digits.checked_mul(scale) }
}

/// A whole operation. One whose outcome is unknown frees its client as soon as it starts.
pub(super) struct Interval {
    pub(super) start: Time,
    pub(super) end: Time,
    pub(super) argument: Value,
    pub(super) completion: HistoryEvent,
}

#[derive(Clone, Copy)]
pub(super) struct Rules {
    /// Whether the order of the events must claim no precedence that the times do not have.
    pub(super) needs_real_time: bool,
    /// Whether one client may have several operations at once.
    pub(super) may_overlap: bool,
}

/// Passes on the events of all records. Returns true if it had to split a session.
///
/// At equal times invocations come first, since the operations may have been concurrent. But a
/// client's completion comes before its next invocation. If two clients have such a pair at one
/// instant, no order of events says just that, and their sessions are split there.
pub(super) fn emit(
    mut all: Vec<Interval>,
    rules: Rules,
    sink: Sink<'_>,
) -> Result<bool, ReadError> {
    for (number, one) in
        all.iter_mut().enumerate().filter(|(_, it)| it.completion.process == Value::Nil)
    {
        one.completion.process = Value::Symbol(format!("?{number}"));
    }
    all.sort_by(|a, b| {
        (&a.completion.process, a.start, a.end).cmp(&(&b.completion.process, b.start, b.end))
    });
    let pairs = || {
        (1..all.len()).filter(|at| all[at - 1].completion.process == all[*at].completion.process)
    };
    // For each instant with such a pair: its first client, and whether there is another.
    let mut instants = BTreeMap::new();
    for one in pairs().filter(|at| all[at - 1].end == all[*at].start).map(|at| &all[at]) {
        let (first, is_shared) =
            instants.entry(one.start).or_insert((&one.completion.process, false));
        *is_shared |= **first != one.completion.process && rules.needs_real_time;
    }
    // The ranks order the start and the end of an operation among events of equal time.
    let (mut ranks, mut splits) = (vec![[0, usize::MAX]; all.len()], vec![0; all.len()]);
    for at in pairs() {
        let (before, one) = (&all[at - 1], &all[at]);
        splits[at] = splits[at - 1];
        if before.end > one.start && !rules.may_overlap {
            let message = format!(
                "client {} starts this operation before that of line {} has ended: give each \
                    thread a name, or leave out sessions with --map client=",
                one.completion.process, before.completion.line
            );
            return Err(HistoryError::new(one.completion.line, message).into());
        } else if before.end > one.start || before.end == one.start && instants[&one.start].1 {
            splits[at] += 1;
        } else if before.end == one.start {
            (ranks[at - 1][1], ranks[at][0]) = (2 * at - 1, 2 * at);
        }
    }
    let mut events = Vec::with_capacity(2 * all.len());
    for (at, one) in all.iter_mut().enumerate() {
        if splits[at] > 0 {
            one.completion.process =
                Value::Symbol(format!("{}/{}", one.completion.process, splits[at] + 1));
        }
        events.extend([(one.start, ranks[at][0], at, true), (one.end, ranks[at][1], at, false)]);
    }
    events.sort_unstable();
    for (.., at, is_start) in events {
        let Interval { argument, completion, .. } = &mut all[at];
        let (kind, value) = if is_start {
            (EventType::Invoke, argument)
        } else {
            (completion.kind, &mut completion.value)
        };
        let value = std::mem::replace(value, Value::Nil);
        sink(HistoryEvent { kind, value, ..completion.clone() })?;
    }
    Ok(splits.iter().any(|count| *count > 0))
}
