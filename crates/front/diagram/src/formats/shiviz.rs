//! Exports a run as a ShiViz log, in which every event is followed by its vector clock.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind, Trace};

use crate::describe;
use crate::text_fit;
use crate::time_format;
use crate::trace_index::TraceIndex;

/// A vector clock: for each ShiViz host (a process or the network), the number of its events in the
/// causal past. Zero entries are absent.
type VectorClock = BTreeMap<ShivizHost, u64>;

/// A ShiViz host: a process, or a pseudo-host for the network in a timed run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ShivizHost {
    Process(u16),
    Links,
}

impl ShivizHost {
    /// Returns the host of an event. Partitions and message losses belong to the network, because
    /// no process observes them.
    fn of(scene: &TraceIndex<'_>, event: &Event) -> Self {
        match event.kind {
            EventKind::Cut { .. } | EventKind::Heal { .. } | EventKind::Lost { .. }
                if scene.time.is_some() =>
            {
                Self::Links
            }
            _ => Self::Process(event.process),
        }
    }

    fn name(self) -> String {
        match self {
            Self::Process(process) => format!("p{process}"),
            Self::Links => String::from("links"),
        }
    }
}

/// Converts a run to a log for ShiViz's default parser: a line that describes the event, then a
/// line with its process and vector clock.
///
/// Only delivered messages merge clocks. In a timed run, partitions and message losses belong to a
/// separate host, `links`. A restarted process keeps its clock. Events that name a process outside
/// the group are omitted.
pub fn shiviz(trace: &Trace) -> String {
    let scene = TraceIndex::new(trace);
    let mut clocks: BTreeMap<ShivizHost, VectorClock> = BTreeMap::new();
    let mut sent: BTreeMap<u32, VectorClock> = BTreeMap::new();
    // ShiViz reads two patterns from the first lines of a file, and has defaults for empty ones.
    let mut out = String::from("\n\n");
    for (at, event) in trace.events.iter().enumerate().filter(|(_, event)| scene.is_valid(event)) {
        let host = ShivizHost::of(&scene, event);
        let clock = clocks.entry(host).or_default();
        if let Some(known) = source(&scene, event).and_then(|i| sent.get(&i)) {
            for (&host, &count) in known {
                let mine = clock.entry(host).or_default();
                *mine = count.max(*mine);
            }
        }
        *clock.entry(host).or_default() += 1;
        if let EventKind::Send { .. } = event.kind {
            sent.entry(event.i).or_insert_with(|| clock.clone());
        }
        out.push_str(&text(&scene, at, event));
        out.push_str(&format!("\n{} {}\n", host.name(), clock_json(clock)));
    }
    out
}

/// Returns the index of the send event that matches this arrival, if the trace has one.
fn source(scene: &TraceIndex<'_>, event: &Event) -> Option<u32> {
    match event.kind {
        EventKind::Missed { .. } => None,
        _ => scene.send_position(event).map(|at| scene.trace.events[at].i),
    }
}

/// Describes an event on one line. The second word never starts with a brace, so ShiViz cannot
/// mistake the line for a vector clock.
fn text(scene: &TraceIndex<'_>, at: usize, event: &Event) -> String {
    let words = text_fit::one_line(&describe::event(scene, at, event));
    if scene.time.is_some() {
        let format = time_format::TimeFormat::from_header(&scene.trace.header);
        let time = format.moment(scene.when(at), scene.reading(event));
        return format!("{time}: {words}");
    }
    match event.round {
        0 => words,
        round => format!("round {round}: {words}"),
    }
}

fn clock_json(clock: &VectorClock) -> String {
    let counts = clock.iter().map(|(host, count)| format!("\"{}\":{count}", host.name()));
    format!("{{{}}}", counts.collect::<Vec<String>>().join(","))
}
