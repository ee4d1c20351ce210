//! Describes in English the events of a timed run, one that is measured in clock ticks instead of
//! rounds.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::{
    CrashPoint, Event, EventKind, Header, Links, LossCause, Timing, TimingAssumptions, Trace,
};

use super::{UNKNOWN, content, counted, name, names, payload, send_sentence, state};
use crate::time_format::TimeFormat;
use crate::trace_index::TraceIndex;

/// The maximum number of cut links that are described individually.
const PAIRS_MAX: usize = 4096;

/// Describes the synchrony assumption and the kind of links of a run, for the heading of its
/// diagram.
pub(super) fn model(header: &Header, time: &TimingAssumptions) -> String {
    let timing = match header.model.timing {
        Timing::Partial => "partially synchronous",
        timing => timing.name(),
    };
    let order = if time.fifo { " in order" } else { "" };
    let once =
        if time.no_duplicates && time.links == Links::Lossy { " without duplicates" } else { "" };
    format!("{timing}, {} links{order}{once}", time.links.name())
}

/// Describes the cost of a timed run and its completion time.
pub(super) fn cost(trace: &Trace) -> String {
    let (closing, clock) = (&trace.footer, TimeFormat::from_header(&trace.header));
    let over = trace.header.time.as_ref().map_or(0, |time| time.end_time);
    let done = match closing.done_at {
        Some(at) => format!("done at {}", clock.duration(at)),
        None => format!("not done when the run ended at {}", clock.duration(over)),
    };
    let messages = counted(closing.messages, "message");
    // A run with roles is that of a design, whose messages stand for calls of unknown size.
    if !trace.header.roles.is_empty() {
        return format!("{messages}, {done}");
    }
    format!("{messages}, {}, {done}", counted(closing.bits, "bit"))
}

/// Describes an event of a timed run in one English sentence.
pub(super) fn event(scene: &TraceIndex<'_>, at: usize, event: &Event) -> String {
    let me = name(scene, event);
    match &event.kind {
        EventKind::Send { to, .. } | EventKind::Unsent { to, .. } => {
            let message = scene.message(at, event);
            message
                .map_or_else(String::new, |message| send_sentence(&me, &scene.name(*to), &message))
        }
        EventKind::Cut { .. } | EventKind::Heal { .. } => predicate(scene, event),
        EventKind::Timer { .. }
        | EventKind::Step { .. }
        | EventKind::Drift { .. }
        | EventKind::Flip { .. }
        | EventKind::FlipRecord { .. } => format!("{me}'s {}", predicate(scene, event)),
        EventKind::Output { value } => format!("{me}: {value}"),
        _ => format!("{me} {}", predicate(scene, event)),
    }
}

/// Describes an event without naming its process, as the predicate of a sentence.
pub(crate) fn predicate(scene: &TraceIndex<'_>, event: &Event) -> String {
    match &event.kind {
        EventKind::Input { value } => format!("is given {value}"),
        EventKind::Receive { from, .. } => {
            format!("receives {} from {}", received_payload(scene, event), scene.name(*from))
        }
        EventKind::Duplicate { from, .. } => {
            format!(
                "receives a duplicate of {} from {}",
                received_payload(scene, event),
                scene.name(*from)
            )
        }
        EventKind::Missed { from, .. } => {
            format!(
                "omits to receive {} from {}",
                received_payload(scene, event),
                scene.name(*from)
            )
        }
        EventKind::Lost { from, cause, .. } => {
            format!(
                "does not get {} from {}: {}",
                received_payload(scene, event),
                scene.name(*from),
                loss_reason(*cause, "it")
            )
        }
        EventKind::Request { request, .. } => format!("receives the request: {request}"),
        EventKind::Decide { value } => format!("decides {value}"),
        EventKind::Output { value } => value.clone(),
        EventKind::Expose { liar, evidence } => {
            format!("proves that {} lied: {evidence}", scene.name(*liar))
        }
        EventKind::State { fields, computed, .. } => {
            format!("has state {}", state(computed, fields))
        }
        EventKind::Store { records } => format!("stores {}", listed(records)),
        EventKind::Choose { options: 0..=2, chosen } => format!("draws {chosen} from {{0, 1}}"),
        EventKind::Choose { options, chosen } => {
            format!("draws {chosen} from 0 to {}", options - 1)
        }
        EventKind::Toss { toss, coin } => {
            format!("sees {} on toss {toss} of the common coin", u8::from(*coin))
        }
        EventKind::Broken { assumption } => format!("detects a violated assumption: {assumption}"),
        _ => fault_event(scene, event),
    }
}

/// Describes a timeout, or a fault of a process or of links.
fn fault_event(scene: &TraceIndex<'_>, event: &Event) -> String {
    let clock = TimeFormat::from_header(&scene.trace.header);
    match &event.kind {
        EventKind::Crash { reached, within, forgotten } => {
            crash(scene, reached, within.as_ref(), *forgotten)
        }
        EventKind::Boot => "boots".into(),
        EventKind::Restart { records } => {
            format!("restarts with {}", counted(u64::from(*records), "record"))
        }
        EventKind::Pause { ticks } if scene.is_interrupted(event) => {
            format!("pauses for {} within its step", clock.duration(*ticks))
        }
        EventKind::Pause { ticks } if scene.clocks().is_some() => {
            format!("pauses for {}", clock.duration(*ticks))
        }
        EventKind::Resume => "goes on with its step".into(),
        EventKind::Pause { ticks } => format!("is paused for {}", clock.duration(*ticks)),
        EventKind::Timer { timer, spontaneous: true } => format!("takes the action {timer}"),
        // Layered protocols wrap a timer in `Timer` variants. A sole timer is named `()`.
        EventKind::Timer { timer, .. } => match timer.trim_start_matches("timer ") {
            "()" => "timer fires".into(),
            inner => format!("timer {inner} fires"),
        },
        EventKind::Step { ticks } => {
            let direction = if *ticks < 0 { "back" } else { "ahead" };
            format!("clock steps {} {direction}", clock.duration(ticks.unsigned_abs()))
        }
        EventKind::Drift { ppm } => {
            let direction = if *ppm < 0 { "slow" } else { "fast" };
            format!("clock runs {} ppm {direction}", ppm.unsigned_abs())
        }
        EventKind::Flip { bit, before, after } => {
            super::flipped(&format!("bit {bit}"), before, after)
        }
        EventKind::FlipRecord { record, bit, before, after } => {
            let text = format!("record {record} has bit {bit} flipped");
            if before == after { text } else { format!("{text}: {before} → {after}") }
        }
        EventKind::Cut { .. } => format!("links are cut {}", links(scene, &[event])),
        EventKind::Heal { .. } => format!("links are restored {}", links(scene, &[event])),
        _ => String::new(),
    }
}

fn crash(
    scene: &TraceIndex<'_>,
    reached: &[u16],
    within: Option<&CrashPoint>,
    forgotten: u32,
) -> String {
    let mut parts = Vec::new();
    if let Some(within) = within {
        if within.records > 0 {
            let all = counted(u64::from(within.records), "record");
            parts.push(format!("{} of {all} stored", within.stored));
        }
        if within.messages > 0 && reached.is_empty() {
            parts.push("none of its last messages is sent".to_string());
        }
    }
    if !reached.is_empty() {
        parts.push(format!(
            "its last messages are sent to {}",
            names(scene, reached.iter().copied())
        ));
    }
    if forgotten > 0 {
        let records = counted(u64::from(forgotten), "record");
        parts.push(format!("its disk loses {records} that it had acknowledged"));
    }
    let how = if within.is_some() { "crashes within a step" } else { "crashes" };
    if parts.is_empty() { how.to_string() } else { format!("{how}: {}", parts.join("; ")) }
}

/// Returns the label of the message that an event receives, misses or loses.
fn received_payload(scene: &TraceIndex<'_>, event: &Event) -> String {
    let sent = scene.send_position(event).map(|at| scene.trace.events[at].i);
    sent.map_or_else(|| UNKNOWN.to_string(), |sent| content(scene, sent))
}

/// Says why a message is lost, calling its receiver by the words `receiver`.
pub(crate) fn loss_reason(cause: LossCause, receiver: &str) -> String {
    match cause {
        LossCause::Link => "the link loses it".to_string(),
        LossCause::Cut => "the link is cut".to_string(),
        LossCause::Down => format!("{receiver} is down"),
        LossCause::Damage => format!("{receiver} detects flipped bits"),
    }
}

fn listed(texts: &[String]) -> String {
    let texts: Vec<&str> = texts.iter().map(|text| payload(text)).collect();
    texts.join(", ")
}

/// Describes the links that the events cut or heal, as a partition or as directed links.
pub(crate) fn links(scene: &TraceIndex<'_>, events: &[&Event]) -> String {
    let ends = events.iter().filter_map(|event| match &event.kind {
        EventKind::Cut { from, to } | EventKind::Heal { from, to } => Some((from, to)),
        _ => None,
    });
    let ends: Vec<(&Vec<u16>, &Vec<u16>)> = ends.collect();
    let pairs: usize = ends.iter().map(|(from, to)| from.len().saturating_mul(to.len())).sum();
    if pairs > PAIRS_MAX {
        return format!("in {pairs} pairs of processes");
    }
    let mut cut_links: BTreeMap<u16, BTreeSet<u16>> = BTreeMap::new();
    for (from, to) in ends {
        for &process in from {
            cut_links.entry(process).or_default().extend(to);
        }
    }
    partition_sides(scene, &cut_links)
}

/// Describes cut links as the sides of a partition if they form one, otherwise by sender and
/// receiver.
pub(crate) fn partition_sides(
    scene: &TraceIndex<'_>,
    cut_links: &BTreeMap<u16, BTreeSet<u16>>,
) -> String {
    let mut partition_sides: Vec<(BTreeSet<u16>, &BTreeSet<u16>)> = Vec::new();
    for (&process, to) in cut_links {
        match partition_sides.iter_mut().find(|(_, others)| *others == to) {
            Some((side, _)) => {
                side.insert(process);
            }
            None => partition_sides.push((BTreeSet::from([process]), to)),
        }
    }
    let name = |side: &BTreeSet<u16>| names(scene, side.iter().copied());
    let all: BTreeSet<u16> = partition_sides.iter().flat_map(|(side, _)| side).copied().collect();
    let apart = |(side, others): &(BTreeSet<u16>, &BTreeSet<u16>)| {
        side.is_disjoint(others) && side.len() + others.len() == all.len() && others.is_subset(&all)
    };
    if partition_sides.len() > 1 && partition_sides.iter().all(apart) {
        let partition_sides: Vec<String> =
            partition_sides.iter().map(|(side, _)| name(side)).collect();
        return format!("between {}", partition_sides.join(" | "));
    }
    let ways: Vec<String> = partition_sides
        .iter()
        .map(|(side, to)| format!("from {} to {}", name(side), name(to)))
        .collect();
    ways.join(", ")
}
