//! Sums up the part of a run in which a library is stuck.

use std::collections::{BTreeMap, BTreeSet};

use quorate_kernel::Process;
use quorate_trace::{Event, EventKind};

use crate::note::Note;
use crate::phrase::each;

/// How often something must happen in the last half of a run to count as repeating.
const REPEATS_MIN: usize = 3;

/// The most kinds of events that a note names as repeating.
const REPEATING_MAX: usize = 8;

/// Returns the note that says what goes on in the last half of the time after `gst`.
pub(super) fn what_repeats(events: &[Event], gst: u64) -> Note {
    let end = events.iter().filter_map(|event| event.at).max().unwrap_or(gst);
    let kind = |text: &str| text.split([' ', '(', '{', '/']).next().unwrap_or_default().to_owned();
    let mut kinds = BTreeMap::<_, (usize, BTreeSet<u16>)>::new();
    for event in events.iter().filter(|event| event.at > Some(gst.midpoint(end))) {
        let (what, to) = match &event.kind {
            EventKind::Request { .. } => ((0, "gets calls".into()), None),
            EventKind::Timer { timer, spontaneous: false } => {
                ((1, format!("has the timeout {}", kind(timer))), None)
            }
            EventKind::Timer { timer, .. } => ((2, format!("does {}", kind(timer))), None),
            EventKind::Send { to, message, .. } => {
                ((3, format!("sends {}", kind(message))), Some(*to))
            }
            _ => continue,
        };
        let (count, receivers) = kinds.entry((event.process, what)).or_default();
        *count += 1;
        receivers.extend(to);
    }
    let mut nodes = BTreeMap::<u16, Vec<String>>::new();
    for ((who, (_, what)), (_, to)) in kinds.into_iter().filter(|it| it.1.0 >= REPEATS_MIN) {
        let to = each(&to, " and ", |to| Process(*to).to_string());
        nodes.entry(who).or_default().push(if to.is_empty() {
            what
        } else {
            format!("{what} to {to}")
        });
    }
    let repeats = nodes.into_iter().map(|(who, mut all)| {
        all.truncate(REPEATING_MAX);
        format!("{} {}", Process(who), all.join(", "))
    });
    let is_timeout = |event: &&Event| {
        event.at > Some(gst) && matches!(event.kind, EventKind::Timer { spontaneous: false, .. })
    };
    Note::Stuck {
        timeouts: events.iter().filter(is_timeout).count() as u64,
        repeats: repeats.collect(),
    }
}
