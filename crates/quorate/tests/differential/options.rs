//! Checks the events of a run against the options as they were given. It shares no code with the
//! library, and does not trust the model in the trace's header.

use std::collections::{BTreeMap, BTreeSet};

use quorate::prelude::*;
use quorate::question::{Adversary, Bounds, Model};
use quorate::script;
use quorate::trace::{Event, EventKind as Kind, Trace};
use quorate_trace::{Fault, UnsentCause};

pub(crate) fn assert_kept(question: &Question, trace: &Trace) {
    let all = [subject(question, trace), model(question, trace), bounds(question, trace)].concat();
    for (key, is_kept) in all {
        assert!(is_kept, "the run does not keep to {key}");
    }
}

/// Keys, each with whether the run keeps to it.
type Kept = Vec<(&'static str, bool)>;

fn count(trace: &Trace, is_one: impl Fn(&Event) -> bool) -> usize {
    trace.events.iter().filter(|event| is_one(event)).count()
}

/// Counts the events whose kind matches a pattern.
macro_rules! count {
    ($trace:expr, $($pattern:tt)+) => { count($trace, |event| matches!(&event.kind,
        $($pattern)+)) };
}

fn is_traitor(trace: &Trace, id: u16) -> bool {
    trace.header.faulty.iter().any(|it| it.process == id && it.kind == Fault::Traitor)
}

/// Counts the messages that are lost although neither end ever fails.
fn losses(trace: &Trace) -> usize {
    let fails = |id| {
        trace.header.faulty.iter().any(|it| it.process == id)
            || count(trace, |it| it.process == id && matches!(it.kind, Kind::Crash { .. })) > 0
    };
    count(trace, |it| {
        matches!(it.kind, Kind::Lost { from, .. } | Kind::Missed { from,
            .. } if !fails(from) && !fails(it.process))
    })
}

fn subject(Question { subject, group, script, .. }: &Question, trace: &Trace) -> Kept {
    let header = &trace.header;
    let other_inputs =
        count(trace, |it| match (&it.kind, subject.inputs.get(usize::from(it.process))) {
            (Kind::Input { value } | Kind::Request { request: value, .. }, Some(given)) => {
                !value.contains(given) && !is_traitor(trace, it.process)
            }
            _ => false,
        });
    let named = script.iter().filter(|it| matches!(it, script::Event::Traitor { .. }));
    let named: Vec<u16> = named.flat_map(|it| it.processes()).collect();
    let lasting =
        header.faulty.iter().filter(|it| matches!(it.kind, Fault::Traitor | Fault::Omission));
    vec![
        ("n", group.n == Some(header.n) && count(trace, |it| it.process >= header.n) == 0),
        ("f", group.f == Some(header.f) && lasting.clone().count() <= header.f.into()),
        (
            "rounds",
            subject.last_round().is_none_or(|last| count(trace, |event| event.round > last) == 0),
        ),
        ("inputs", other_inputs == 0),
        ("traitor", named.is_empty() || lasting.clone().all(|it| named.contains(&it.process))),
    ]
}

fn model(question: &Question, trace: &Trace) -> Kept {
    let Model {
        faults,
        timing,
        links,
        fifo,
        // The validator of traces checks the clocks.
        clocks: _,
        // These three only allow more runs.
        reorder: _,
        optional_requests: _,
        queue_self_messages: _,
        no_duplicates,
        requests_first,
        crash_stop,
        lossy_disks,
        max_flips,
        protect,
    } = question.model;
    let (mut received, mut latest) = (BTreeSet::new(), BTreeMap::new());
    let (mut repeats, mut reorders, mut is_late) = (false, false, false);
    for event in trace.events.iter().filter(|it| !is_traitor(trace, it.process)) {
        if let Kind::Receive { from, sent } | Kind::Duplicate { from, sent } = event.kind {
            repeats |= !received.insert(sent);
            reorders |= latest
                .insert((from, trace.events[sent as usize].copy, event.process), sent)
                > Some(sent);
        }
        is_late |=
            matches!(event.kind, Kind::Request { .. }) && latest.keys().any(|it| it.0 != it.2);
    }
    let may = |kinds: &[Faults]| faults.is_none_or(|it| kinds.contains(&it));
    let (may_lose, restarts) =
        (links.is_none_or(|it| it == Links::Lossy), count!(trace, Kind::Restart { .. }));
    let lies =
        count!(trace, Kind::Send { honest: Some(_), .. } | Kind::Send { spontaneous: true, .. });
    let omissions = count!(trace, Kind::Unsent { cause: UnsentCause::Omission, .. });
    let flips = count!(
        trace,
        Kind::Flip { .. } | Kind::FlipRecord { .. } | Kind::Send { flipped: Some(_), .. }
    );
    let shown = &trace.header.model;
    // A finite asynchronous run is also one before GST.
    let is_prefix = trace.header.time.as_ref().is_some_and(|it| it.plan.cycle_start.is_none());
    vec![
        ("faults, by a crash", may(&[Faults::Crash]) || count!(trace, Kind::Crash { .. }) <= flips),
        ("faults, by a lie", may(&[Faults::Byzantine]) || lies == 0),
        (
            "faults, by an omission",
            may(&[Faults::Omission, Faults::GeneralOmission]) || omissions == 0,
        ),
        (
            "timing",
            timing.is_none_or(|it| it == shown.timing || it == Timing::Partial && is_prefix),
        ),
        ("links", may_lose || losses(trace) <= flips && !repeats),
        ("fifo", !(fifo && reorders)),
        ("no-duplicates", !repeats || !no_duplicates && question.bounds.max_losses.is_none()),
        // A request to a process that is down waits for its restart.
        (
            "requests-first",
            !(requests_first && is_late) || restarts + count!(trace, Kind::Pause { .. }) > 0,
        ),
        ("crash-stop", !crash_stop || restarts == 0),
        ("lossy-disks", lossy_disks || count!(trace, Kind::Crash { forgotten: 1.., .. }) == 0),
        ("max-flips", flips <= max_flips.and_then(Max::count).unwrap_or(0).into()),
        ("protect", protect.is_none_or(|it| it.is_none() || it.name() == shown.protection)),
    ]
}

fn bounds(question: &Question, trace: &Trace) -> Kept {
    // The comparison of verdicts covers the ratio, since a trace does not show which timers run.
    let Bounds {
        max_timeouts,
        max_crashes,
        max_restarts,
        max_lies,
        max_losses,
        max_entries: _,
        timer_ratio: _,
    } = question.bounds;
    let keeps = |max: Option<Max<u8>>, count: usize| {
        max.and_then(Max::count).is_none_or(|max| count <= max.into())
    };
    // A process that detects a flipped bit stops and restarts by itself.
    let flips = count!(trace, Kind::Flip { .. } | Kind::FlipRecord { .. });
    // Timeouts count before GST. Without one, a fair run may have any number.
    let counted_until = trace.header.time.as_ref().map(|time| match trace.header.model.timing {
        Timing::Partial => time.gst,
        _ if time.complete || time.plan.cycle_start.is_some() => 0,
        _ => u64::MAX,
    });
    let timeouts = count(trace, |it| {
        matches!(it.kind, Kind::Timer { .. })
            && it.at < counted_until
            && !is_traitor(trace, it.process)
    });
    let lies = count(trace, |it| {
        matches!(it.kind, Kind::Receive { from, .. } if is_traitor(trace, from))
            && !is_traitor(trace, it.process)
    });
    vec![
        ("max-timeouts", keeps(max_timeouts, timeouts)),
        (
            "max-crashes",
            keeps(max_crashes, count!(trace, Kind::Crash { .. }).saturating_sub(flips)),
        ),
        (
            "max-restarts",
            keeps(max_restarts, count!(trace, Kind::Restart { .. }).saturating_sub(flips)),
        ),
        ("max-lies", max_lies.and_then(Max::count).is_none_or(|max| lies <= max.into())),
        ("max-losses", keeps(max_losses, losses(trace))),
        (
            "adversary",
            question.search.adversary == Some(Adversary::Twins)
                || max_lies.is_none()
                || count(trace, |it| it.copy > 0) == 0,
        ),
    ]
}
