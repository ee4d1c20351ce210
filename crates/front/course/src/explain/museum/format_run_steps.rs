//! Formats a run compactly, one line per step, for golden files that people can read.

use std::fmt::Write;

use quorate_trace::{Event, EventKind};

/// Formats a run, omitting what can be derived: states, deliveries in rounds and random choices.
pub(super) fn lines(events: &[Event]) -> String {
    let mut out = String::new();
    let mut at = 0;
    while at < events.len() {
        let first = &events[at];
        let same = |event: &&Event| {
            event.process == first.process && event.at == first.at && event.round == first.round
        };
        let inside = |event: &&Event| same(event) && !begins_step(event);
        let length = 1 + events[at + 1..].iter().take_while(inside).count();
        let step = &events[at..at + length];
        let phrases: Vec<String> = clauses(step, events);
        if !phrases.is_empty() {
            let when = match first.round {
                0 => String::new(),
                round => format!("round {round}: "),
            };
            let _ = writeln!(out, "{when}p{} {}", first.process, phrases.join("; "));
        }
        at += length;
    }
    out
}

/// Returns true if the event triggers a new step of a process.
fn begins_step(event: &Event) -> bool {
    let untimed = event.at.is_none();
    match event.kind {
        EventKind::Receive { .. } | EventKind::Duplicate { .. } | EventKind::Timer { .. } => {
            !untimed
        }
        EventKind::Request { .. } | EventKind::Restart { .. } | EventKind::Crash { .. } => !untimed,
        _ => false,
    }
}

/// Describes the events of one step. A message sent to several processes is listed once.
fn clauses(step: &[Event], all: &[Event]) -> Vec<String> {
    let mut phrases: Vec<String> = Vec::new();
    let mut sends: Vec<(String, Vec<String>)> = Vec::new();
    for event in step {
        if let EventKind::Send { to, message, honest: should, spontaneous: unasked, .. } =
            &event.kind
        {
            let what = match should {
                _ if *unasked => format!("says {message}, unasked,"),
                Some(truth) if truth.is_empty() => format!("lies {message}, for nothing,"),
                Some(truth) => format!("lies {message}, for {truth},"),
                None => format!("sends {message}"),
            };
            match sends.iter_mut().find(|(known, _)| *known == what) {
                Some((_, list)) => list.push(format!("p{to}")),
                None => sends.push((what, vec![format!("p{to}")])),
            }
        } else {
            phrases.extend(clause(event, all));
        }
    }
    let sends = sends.into_iter().map(|(what, to)| format!("{what} to {}", to.join(" ")));
    let outputs =
        phrases.iter().position(|text| text.starts_with("decides")).unwrap_or(phrases.len());
    phrases.splice(outputs..outputs, sends);
    phrases
}

fn clause(event: &Event, all: &[Event]) -> Option<String> {
    let message = |sent: u32| match all.get(sent as usize).map(|event| &event.kind) {
        Some(EventKind::Send { message, .. } | EventKind::Unsent { message, .. }) => {
            message.as_str()
        }
        _ => "something",
    };
    Some(match &event.kind {
        EventKind::Input { value } => format!("has input {value}"),
        EventKind::Request { request, .. } => format!("gets request {request}"),
        EventKind::Receive { from, sent } if event.at.is_some() => {
            format!("receives {} from p{from}", message(*sent))
        }
        EventKind::Duplicate { from, sent } => {
            format!("receives {} from p{from} again", message(*sent))
        }
        EventKind::Missed { from, sent } => format!("misses {} from p{from}", message(*sent)),
        EventKind::Unsent { to, message, cause } => format!("{cause}: {message} not to p{to}"),
        EventKind::Lost { from, sent, .. } => format!("loses {} from p{from}", message(*sent)),
        EventKind::Timer { timer, .. } => format!("timer {}", timer.trim_start_matches("timer ")),
        EventKind::Store { records } => format!("stores {}", records.join(", ")),
        EventKind::Crash { .. } => "crashes".into(),
        EventKind::Restart { .. } => "restarts".into(),
        EventKind::Toss { coin, .. } => format!("tosses {}", u8::from(*coin)),
        EventKind::Decide { value, .. } => format!("decides {value}"),
        EventKind::Output { value } => format!("outputs {value}"),
        EventKind::Expose { liar: accused, .. } => format!("exposes p{accused}"),
        _ => return None,
    })
}
