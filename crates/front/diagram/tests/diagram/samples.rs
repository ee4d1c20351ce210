//! The runs that are drawn: hand-written ones in `tests/traces`, and generated ones of any size.

use quorate_trace::{Event, EventKind, LossCause, Trace};

/// The saved runs in synchronous rounds.
const IN_ROUNDS: [&str; 8] = [
    "three-generals", // A lieutenant lies once.
    "four-generals",  // The commander equivocates, and is silent towards one.
    "flood-set",      // Two crashes, each of which reaches one process.
    "bit-flip",       // One flip in a state, and one in a message.
    "omissions",      // Omissions of both kinds, and an accusation.
    "phase-king-8",   // The group still has lifelines in a terminal.
    "seven-generals", // The hardest case for the placement of labels.
    "phase-king-20",  // The group is too wide for lifelines.
];

/// The saved runs in time.
const TIMED: [&str; 5] = [
    "paxos-duel",   // A partition, a crash within a step, and a restart.
    "late",         // A message takes longer than its round.
    "liar-in-time", // A sender equivocates, and sends what nobody has asked for.
    "upsets",       // Clock faults, pauses, bit flips, coins and duplicates.
    "lease-pause",  // The model has clocks. A pause within a step, and one that makes a timer late.
];

/// Returns the JSON lines of a saved run.
fn json_lines(name: &str) -> String {
    let path = format!("{}/tests/traces/{name}.jsonl", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).expect("the trace is there")
}

/// Reads a saved run.
pub(crate) fn saved(name: &str) -> Trace {
    let text = json_lines(name);
    let lines: Vec<&str> = text.lines().collect();
    let [header, events @ .., footer] = &lines[..] else { panic!("{name} is too short") };
    Trace {
        header: serde_json::from_str(header).expect("a header"),
        events: events.iter().map(|line| serde_json::from_str(line).expect("an event")).collect(),
        footer: serde_json::from_str(footer).expect("a footer"),
    }
}

pub(crate) fn in_rounds() -> impl Iterator<Item = (&'static str, Trace)> {
    IN_ROUNDS.into_iter().map(|name| (name, saved(name)))
}

pub(crate) fn timed() -> impl Iterator<Item = (&'static str, Trace)> {
    TIMED.into_iter().map(|name| (name, saved(name)))
}

pub(crate) fn all() -> impl Iterator<Item = (&'static str, Trace)> {
    in_rounds().chain(timed())
}

/// Returns a run of `n` correct processes without events, in the model of a saved run.
fn blank(name: &str, n: u16) -> Trace {
    let mut trace = saved(name);
    trace.header.n = n;
    trace.header.faulty.clear();
    trace.events.clear();
    trace.footer.requirements.clear();
    trace
}

/// Appends an event in the last round or at the end time of the run, and returns its index.
fn push(trace: &mut Trace, process: u16, kind: EventKind) -> u32 {
    let (i, round) = (trace.events.len() as u32, trace.header.rounds);
    let at = trace.header.time.as_ref().map(|time| time.end_time);
    trace.events.push(Event {
        clock: None,
        i,
        round,
        at,
        process,
        copy: 0,
        kind,
        rules: Vec::new(),
        drawing: Default::default(),
    });
    i
}

/// Sends a message to all others, and returns the sender, receiver and event of each copy.
fn broadcast(trace: &mut Trace, from: u16, message: &str) -> Vec<(u16, u16, u32)> {
    let send = |to| EventKind::Send {
        to,
        message: message.into(),
        honest: None,
        lie_index: None,
        flipped: None,
        count: 1,
        spontaneous: false,
    };
    let others = (0..trace.header.n).filter(|to| *to != from);
    others.map(|to| (from, to, push(trace, from, send(to)))).collect()
}

/// Returns a run in which all send to all in every round.
pub(crate) fn flooding(n: u16, rounds: u16) -> Trace {
    let mut trace = blank("omissions", n);
    for round in 1..=rounds {
        trace.header.rounds = round;
        let all: Vec<_> = (0..n).flat_map(|from| broadcast(&mut trace, from, "1")).collect();
        for (from, to, sent) in all {
            push(&mut trace, to, EventKind::Receive { from, sent });
        }
        let fields = vec![("known".into(), "1".into())];
        push(&mut trace, 0, EventKind::State { fields, computed: Vec::new() });
    }
    (trace.header.rounds, trace.footer.rounds) = (rounds, rounds);
    trace
}

/// Returns a run in which p0 sends a heartbeat to all others every 20 ms. Some are lost.
pub(crate) fn heartbeats(n: u16, beats: u64) -> Trace {
    let mut trace = blank("upsets", n);
    let advance = |trace: &mut Trace, to| trace.header.time.as_mut().expect("times").end_time = to;
    for beat in 0..beats {
        advance(&mut trace, beat * 20_000);
        push(&mut trace, 0, EventKind::Timer { timer: "beat".into(), spontaneous: false });
        let in_flight = broadcast(&mut trace, 0, "alive");
        advance(&mut trace, beat * 20_000 + 4_000);
        for (from, to, sent) in in_flight {
            let kind = match sent % 5 {
                0 => EventKind::Lost { from, sent, cause: LossCause::Link },
                _ => EventKind::Receive { from, sent },
            };
            push(&mut trace, to, kind);
        }
    }
    push(&mut trace, 0, EventKind::Output { value: "the end".into() });
    trace
}

#[test]
fn traces_are_written_as_they_were_read() -> serde_json::Result<()> {
    for (name, trace) in all() {
        let mut lines = vec![serde_json::to_string(&trace.header)?];
        for event in &trace.events {
            lines.push(serde_json::to_string(event)?);
        }
        lines.push(serde_json::to_string(&trace.footer)?);
        assert!(json_lines(name).lines().eq(&lines), "{name}");
    }
    Ok(())
}
