//! Describes runs, events and messages in English, for all output formats.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind, FaultKinds, Header, LossCause, Trace, UnsentCause};

use crate::trace_index::{DeliveryOutcome, TraceIndex, TracedMessage};

mod timed;

pub(crate) use timed::{links, loss_reason, partition_sides, predicate};

/// The placeholder for a received message whose send event is missing.
const UNKNOWN: &str = "a message missing from the trace";

/// Returns a one-line heading with the protocol, its parameters and the system model.
pub(crate) fn heading(header: &Header) -> String {
    // Traces of external programs have no fault model.
    let Some(kinds) = header.model.faults else {
        return format!("{}: n = {}", header.protocol, header.n);
    };
    let signed = if header.model.signed { ", signed" } else { "" };
    let faults = match (FaultKinds { losses: false, ..kinds }, kinds.losses) {
        (FaultKinds::NONE, false) => "no faults".to_string(),
        (FaultKinds::NONE, true) => "lossy links".to_string(),
        (others, false) => format!("{others} faults"),
        (others, true) => format!("{others} faults, lossy links"),
    };
    let (size, f) = (size(header), header.f);
    let settings: Vec<String> =
        header.settings.iter().map(|(key, value)| format!("{key} = {value}")).collect();
    let settings = match settings.is_empty() {
        true => String::new(),
        false => format!(" ({})", settings.join(", ")),
    };
    let timing = match &header.time {
        Some(time) => timed::model(header, time),
        None => header.model.timing.name().into(),
    };
    let mutant = match &header.mutant {
        Some(mutant) => format!(" with mutant {mutant}"),
        None => String::new(),
    };
    let name = format!("{}{mutant}", header.protocol);
    format!("{name}{settings}: {size}, f = {f}, {timing}, {faults}{signed}")
}

/// Says how many processes a run has: `n = 3`, or with roles `2 × writer, catalog`.
fn size(header: &Header) -> String {
    let total: u64 = header.roles.iter().map(|role| u64::from(role.count)).sum();
    if total != u64::from(header.n) || header.roles.is_empty() {
        return format!("n = {}", header.n);
    }

    let (mut first, mut roles) = (0, Vec::new());
    for role in header.roles.iter().filter(|role| role.count > 0) {
        let name = header.name(first);
        // The processes of a role have its name and a number, unless a user has named them.
        let stem = name.strip_suffix('0').filter(|stem| {
            (0..role.count).all(|index| header.name(first + index) == format!("{stem}{index}"))
        });
        roles.push(match stem {
            _ if role.count == 1 => name.clone(),
            Some("p") | None => format!("{} processes", role.count),
            Some(stem) => format!("{} × {stem}", role.count),
        });
        first += role.count;
    }
    roles.join(", ")
}

/// Returns the cost of a run in one line: messages, bits, and rounds or time.
pub(crate) fn cost(trace: &Trace) -> String {
    if trace.header.time.is_some() {
        return timed::cost(trace);
    }
    let closing = &trace.footer;
    format!(
        "{}, {}, {}",
        counted(closing.rounds.into(), "round"),
        counted(closing.messages, "message"),
        counted(closing.bits, "bit")
    )
}

/// Returns the cost of a run, followed by the bounds on its clocks if it has any.
pub(crate) fn cost_and_clocks(scene: &TraceIndex<'_>) -> String {
    let mut text = cost(scene.trace);
    append_remark(&mut text, &clocks(scene));
    text
}

/// Describes the bounds on drift, pauses and skew. Empty if the run has no clocks.
pub(crate) fn clocks(scene: &TraceIndex<'_>) -> String {
    scene.clocks().map(|clocks| format!("clocks: {clocks}")).unwrap_or_default()
}

/// Formats a count with its noun in the singular or plural.
pub(crate) fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Lists processes by name, abbreviating three or more consecutive ones as a range.
pub(crate) fn names(scene: &TraceIndex<'_>, processes: impl IntoIterator<Item = u16>) -> String {
    let mut runs: Vec<(u16, u16)> = Vec::new();
    for process in processes {
        match runs.last_mut() {
            Some((_, last)) if last.checked_add(1) == Some(process) => *last = process,
            _ => runs.push((process, process)),
        }
    }
    let name = |(first, last): (u16, u16)| match last - first {
        0 => scene.name(first),
        1 => format!("{}, {}", scene.name(first), scene.name(last)),
        _ => format!("{}–{}", scene.name(first), scene.name(last)),
    };
    runs.into_iter().map(name).collect::<Vec<String>>().join(", ")
}

/// Returns the label of a message, or `(empty)` if it is empty.
pub(crate) fn payload(label: &str) -> &str {
    if label.is_empty() { "(empty)" } else { label }
}

/// Returns the label of the message that a correct process would have sent, or the word `nothing`
/// if the label is empty.
pub(crate) fn honest_payload(message: &str) -> &str {
    if message.is_empty() { "nothing" } else { message }
}

/// Describes a lie, omission or bit flip that affects a message. Empty if there is none.
pub(crate) fn anomaly(message: &TracedMessage<'_>) -> String {
    let label = payload(message.label);
    let mut remarks = match (message.honest_label, message.cause) {
        (Some(truth), _) => format!("says {label} (lie: should say {})", honest_payload(truth)),
        (None, None) if message.unsolicited => format!("says {label} (lie: unsolicited)"),
        (None, Some(UnsentCause::Silence)) => format!("says nothing (lie: should say {label})"),
        (None, Some(UnsentCause::Crash)) => format!("crashes before sending {label}"),
        (None, Some(UnsentCause::Omission)) => format!("omits to send {label}"),
        (None, None) => String::new(),
    };
    append_remark(&mut remarks, &transit_remarks(message));
    remarks
}

/// Describes a bit flip and, if the value changes, the change.
pub(crate) fn flipped(bit: &str, before: &str, after: &str) -> String {
    if before == after {
        format!("{bit} flips")
    } else {
        format!("{bit} flips: {before} → {after}")
    }
}

/// Describes any bits flipped in transit, and the weight of a message that counts as several. Empty
/// if neither applies.
pub(crate) fn transit_remarks(message: &TracedMessage<'_>) -> String {
    let mut remarks = String::new();
    if let Some(flip) = message.flipped {
        let (before, after) = (payload(&flip.before), payload(message.label));
        let bits = flip.also.iter().fold(flip.bit.to_string(), |all, bit| format!("{all}, {bit}"));
        let (bits, verb) = match flip.also.is_empty() {
            true => (format!("bit {bits}"), "flips"),
            false => (format!("bits {bits}"), "flip"),
        };
        let change =
            if before == after { String::new() } else { format!(": {before} → {after}") };
        append_remark(&mut remarks, &format!("{bits} {verb} on the way{change}"));
    }
    if message.count > 1 {
        append_remark(&mut remarks, &format!("counts as {}", counted(message.count, "message")));
    }
    remarks
}

/// Appends a non-empty remark, separated by a semicolon.
pub(crate) fn append_remark(remarks: &mut String, more: &str) {
    if !remarks.is_empty() && !more.is_empty() {
        remarks.push_str("; ");
    }
    remarks.push_str(more);
}

/// Describes why a sent message was not delivered. Empty if it was delivered or never sent.
pub(crate) fn outcome(scene: &TraceIndex<'_>, message: &TracedMessage<'_>) -> String {
    let to = scene.name(message.to);
    match message.delivery {
        DeliveryOutcome::Received(_) | DeliveryOutcome::Unsent => String::new(),
        DeliveryOutcome::Dropped(_, LossCause::Link) => "the link loses it".to_string(),
        DeliveryOutcome::Dropped(_, LossCause::Cut) => "the link is cut".to_string(),
        DeliveryOutcome::Dropped(_, LossCause::Down) => format!("{to} is down"),
        DeliveryOutcome::Dropped(_, LossCause::Damage) => {
            format!("{to} detects the error and drops it")
        }
        DeliveryOutcome::InFlight => "it is still on its way at the end".to_string(),
        DeliveryOutcome::Missed(_) => format!("{to} omits to receive it"),
        DeliveryOutcome::Down => format!("{to} has crashed"),
        DeliveryOutcome::Lost => format!("{to} does not receive it"),
    }
}

/// Returns the name of an event's process, with one prime per additional copy (twin) of a Byzantine
/// process.
pub(crate) fn name(scene: &TraceIndex<'_>, event: &Event) -> String {
    let primes = "'".repeat(event.copy.into());
    scene.name(event.process) + &primes
}

/// Describes an event in one sentence.
pub(crate) fn event(scene: &TraceIndex<'_>, at: usize, event: &Event) -> String {
    if scene.time.is_some() {
        return timed::event(scene, at, event);
    }
    let me = scene.name(event.process);
    match &event.kind {
        EventKind::Receive { from, sent } => {
            format!("{me} receives {} from {}", content(scene, *sent), scene.name(*from))
        }
        EventKind::Missed { from, sent } => {
            format!("{me} omits to receive {} from {}", content(scene, *sent), scene.name(*from))
        }
        EventKind::Crash { reached, .. } if reached.is_empty() => {
            format!("{me} crashes; its last messages reach nobody")
        }
        EventKind::Crash { reached, .. } => {
            format!(
                "{me} crashes; its last messages reach {}",
                names(scene, reached.iter().copied())
            )
        }
        EventKind::Flip { bit, before, after } => {
            flipped(&format!("bit {bit} of {me}"), before, after)
        }
        EventKind::State { fields, computed, .. } => {
            format!("{me} ends the round with {}", state(computed, fields))
        }
        _ => timed::event(scene, at, event),
    }
}

fn send_sentence(me: &str, to: &str, message: &TracedMessage<'_>) -> String {
    let label = payload(message.label);
    let odd = anomaly(message);
    match message.cause {
        Some(_) if !message.is_lie() => format!("{me} {odd} to {to}"),
        None if odd.is_empty() => format!("{me} sends {label} to {to}"),
        _ if message.is_lie() => format!("{me} to {to}: {odd}"),
        _ => format!("{me} sends {label} to {to} ({odd})"),
    }
}

/// Returns the label of the message sent by event `sent`, or a placeholder.
pub(crate) fn content(scene: &TraceIndex<'_>, sent: u32) -> String {
    match scene.by_index(sent).map(|event| &event.kind) {
        Some(EventKind::Send { message, .. }) => payload(message).to_string(),
        _ => UNKNOWN.to_string(),
    }
}

/// Formats the values that a step computed and the resulting state fields on one line.
pub(crate) fn state(computed: &[(String, String)], fields: &[(String, String)]) -> String {
    let all = computed.iter().chain(fields);
    let fields: Vec<String> = all.map(|(name, value)| format!("{name} = {value}")).collect();
    fields.join(", ")
}

/// Formats the protocol rules that fired, each with its text.
pub(crate) fn rules(header: &Header, ids: &[String]) -> Vec<String> {
    let text = |id: &String| header.rules.iter().find(|rule| rule.id == *id);
    let rule = |id: &String| match text(id) {
        Some(rule) => format!("rule {id}: {}", rule.text),
        None => format!("rule {id}"),
    };
    ids.iter().map(rule).collect()
}

/// Reports the invalid and out-of-order events of a damaged trace. Empty if there are none.
pub(crate) fn damage_note(scene: &TraceIndex<'_>) -> String {
    let mut remarks = match scene.invalid_events {
        0 => String::new(),
        1 => "1 event is not drawn: it names a process that is not in the group.".to_string(),
        more => {
            format!("{more} events are not drawn: they name processes that are not in the group.")
        }
    };
    if scene.out_of_order > 0 {
        let events = counted(scene.out_of_order as u64, "event");
        let gap = if remarks.is_empty() { "" } else { " " };
        remarks.push_str(&format!("{gap}Out of order in time: {events}."));
    }
    remarks
}
