//! Sums up the part of a run in which a library (outside code behind an adapter) is stuck.
//!
//! A run that violates liveness may have thousands of events after GST, the time at which its
//! faults end. What each node keeps doing tells more, as in "p0 has the timeout election, sends
//! Vote to p1 and p2". The summary is only a note, and no verdict depends on it.

use std::collections::{BTreeMap, BTreeSet};

use quorate_kernel::Process;
use quorate_trace::{Event, EventKind};

use crate::note::Note;
use crate::phrase::each;

/// How often something must happen in the last half of a run to count as repeating.
const REPEATS_MIN: usize = 3;

/// The most kinds of events that a note names as repeating.
const REPEATING_MAX: usize = 8;

/// Something that a node does. A note lists activities in the order of these variants.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Activity<'t> {
    Call,
    Timeout(&'t str),
    Action(&'t str),
    Send(&'t str),
}

/// Returns the note that says what goes on in the last half of the time after `gst`.
pub(super) fn what_repeats(events: &[Event], gst: u64) -> Note {
    let end = events.iter().filter_map(|event| event.at).max().unwrap_or(gst);

    // For each node and activity: how often it occurs, and who receives its messages.
    let mut activities = BTreeMap::<_, (usize, BTreeSet<u16>)>::new();
    for event in events.iter().filter(|event| event.at > Some(gst.midpoint(end))) {
        let (activity, to) = match &event.kind {
            EventKind::Request { .. } => (Activity::Call, None),
            EventKind::Timer { timer, spontaneous: false } => {
                (Activity::Timeout(kind(timer)), None)
            }
            EventKind::Timer { timer, .. } => (Activity::Action(kind(timer)), None),
            EventKind::Send { to, message, .. } => (Activity::Send(kind(message)), Some(*to)),
            _ => continue,
        };
        let (count, receivers) = activities.entry((event.process, activity)).or_default();
        *count += 1;
        receivers.extend(to);
    }

    let mut nodes = BTreeMap::<u16, Vec<String>>::new();
    for ((who, activity), (count, receivers)) in activities {
        if count >= REPEATS_MIN {
            nodes.entry(who).or_default().push(describe(&activity, &receivers));
        }
    }
    let repeats = nodes.into_iter().map(|(who, mut phrases)| {
        phrases.truncate(REPEATING_MAX);
        format!("{} {}", Process(who), phrases.join(", "))
    });

    let is_timeout = |event: &&Event| {
        event.at > Some(gst) && matches!(event.kind, EventKind::Timer { spontaneous: false, .. })
    };
    Note::Stuck {
        timeouts: events.iter().filter(is_timeout).count() as u64,
        repeats: repeats.collect(),
    }
}

/// Returns the name of a message or a timer without its data, such as `Vote` for `Vote(3)`.
fn kind(text: &str) -> &str {
    text.split([' ', '(', '{', '/']).next().unwrap_or_default()
}

/// Returns an activity as the phrase that follows the name of its node.
fn describe(activity: &Activity<'_>, receivers: &BTreeSet<u16>) -> String {
    match activity {
        Activity::Call => "gets calls".into(),
        Activity::Timeout(timer) => format!("has the timeout {timer}"),
        Activity::Action(action) => format!("does {action}"),
        Activity::Send(message) => {
            let receivers = each(receivers, " and ", |to| Process(*to).to_string());
            format!("sends {message} to {receivers}")
        }
    }
}
