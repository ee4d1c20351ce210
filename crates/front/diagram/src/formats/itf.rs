//! Exports a run as a sequence of states in the Informal Trace Format (ITF) of Apalache and Quint.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind, Outcome, Trace};

use crate::describe;
use crate::trace_index::TraceIndex;

const FORMAT_URL: &str = "https://apalache-mc.org/docs/adr/015adr-trace.html";

/// Converts a run to the Informal Trace Format, with one state after every event. The variables
/// are:
///
/// - `round`: the round of the event;
/// - `event`: a record of the event, with the same fields for every kind;
/// - `state`: for each process, the most recent values of its state fields;
/// - `decided`: for each process, its decision so far;
/// - `faulty`: for each faulty process, its kind of fault.
///
/// A timed run has `time` (in ticks) in place of `round`, and `down`, the set of crashed processes.
/// If its model has clocks, `clock` is what the clock of the event's process shows, in ticks.
///
/// A run with a cycle has `loop`, the index of the first state that repeats for ever.
///
/// Events that name a process outside the group are omitted, which the description notes.
pub fn itf(trace: &Trace) -> String {
    let scene = TraceIndex::new(trace);
    let faulty =
        trace.header.faulty.iter().map(|one| (one.process, string(one.kind.name()))).collect();
    let faulty = by_process(&faulty);
    let mut state: BTreeMap<u16, String> = BTreeMap::new();
    let mut decided: BTreeMap<u16, String> = BTreeMap::new();
    let mut down: BTreeSet<u16> = BTreeSet::new();
    let mut states = Vec::new();
    let mut first_of_loop = None;
    for (at, event) in trace.events.iter().enumerate().filter(|(_, event)| scene.is_valid(event)) {
        match &event.kind {
            EventKind::State { fields, .. } => {
                let fields = fields.iter().map(|(name, is)| (name.as_str(), is.as_str()));
                state.insert(event.process, by_name(&fields.collect()));
            }
            EventKind::Decide { value } => {
                decided.insert(event.process, string(value));
            }
            EventKind::Crash { .. } => {
                down.insert(event.process);
            }
            EventKind::Restart { .. } => {
                down.remove(&event.process);
            }
            _ => {}
        }
        if scene.cycle_start().is_some_and(|start| start <= scene.when(at)) {
            first_of_loop.get_or_insert(states.len());
        }
        let (clock, down) = match scene.time {
            Some(_) => {
                let down: Vec<String> = down.iter().map(|one| format!("\"p{one}\"")).collect();
                let down = format!("\"down\":{{\"#set\":[{}]}},", down.join(","));
                let mut times = format!("\"time\":{}", bigint(scene.when(at)));
                if scene.clocks().is_some() {
                    times += &format!(",\"clock\":{}", bigint(event.clock.unwrap_or(0)));
                }
                (times, down)
            }
            None => (format!("\"round\":{}", bigint(event.round)), String::new()),
        };
        states.push(format!(
            "{{\"#meta\":{{\"index\":{}}},{clock},\"event\":{},\"state\":{},\"decided\":{},{down}\
             \"faulty\":{faulty}}}",
            states.len(),
            event_record(&scene, at, event),
            by_process(&state),
            by_process(&decided),
        ));
    }

    // If nothing happens in the cycle, the last state repeats for ever.
    let last = states.len().checked_sub(1).filter(|_| scene.cycle_start().is_some());
    let repeats = match first_of_loop.or(last) {
        Some(index) => format!(",\n\"loop\":{index}"),
        None => String::new(),
    };
    format!(
        "{{\"#meta\":{},\n\"params\":[],\n\
         \"vars\":[{}],\n\"states\":[\n{}\n]{repeats}}}\n",
        meta(&scene),
        vars(&scene),
        states.join(",\n")
    )
}

fn vars(scene: &TraceIndex<'_>) -> &'static str {
    match scene.time {
        Some(_) if scene.clocks().is_some() => {
            "\"time\",\"clock\",\"event\",\"state\",\"decided\",\"down\",\"faulty\""
        }
        Some(_) => "\"time\",\"event\",\"state\",\"decided\",\"down\",\"faulty\"",
        None => "\"round\",\"event\",\"state\",\"decided\",\"faulty\"",
    }
}

/// Returns the `#meta` object: a description of the run, the command that reproduces it, and its
/// status.
fn meta(scene: &TraceIndex<'_>) -> String {
    let trace = scene.trace;
    let mut description = describe::heading(&trace.header);
    describe::append_remark(&mut description, &describe::damage_note(scene));
    let entries = [
        ("format", "ITF"),
        ("format-description", FORMAT_URL),
        ("source", &trace.header.reproduce),
        ("status", status(trace.footer.verdict)),
        ("description", &description),
    ];
    object(entries.map(|(key, is)| (key, string(is))))
}

/// Maps a verdict to the status value that Quint's tools expect.
fn status(verdict: Outcome) -> &'static str {
    match verdict {
        Outcome::Violated => "violation",
        Outcome::Inconclusive => "unknown",
        _ => "ok",
    }
}

/// Encodes an event as an ITF record. ITF variables have one type, so unused fields are present and
/// empty.
fn event_record(scene: &TraceIndex<'_>, at: usize, event: &Event) -> String {
    let message_text = |sent: u32| match scene.by_index(sent).map(|event| &event.kind) {
        Some(EventKind::Send { message, .. }) => message.as_str(),
        _ => "",
    };
    let (kind, peer, payload) = match &event.kind {
        EventKind::Input { value } => ("input", None, value.as_str()),
        EventKind::Send { to, message, .. } => ("send", Some(to), message.as_str()),
        EventKind::Unsent { to, message, .. } => ("unsent", Some(to), message.as_str()),
        EventKind::Receive { from, sent } => ("receive", Some(from), message_text(*sent)),
        EventKind::Missed { from, sent } => ("missed", Some(from), message_text(*sent)),
        EventKind::Crash { .. } => ("crash", None, ""),
        EventKind::Flip { after, .. } => ("flip", None, after.as_str()),
        EventKind::Decide { value } => ("decide", None, value.as_str()),
        EventKind::Expose { liar, evidence } => ("expose", Some(liar), evidence.as_str()),
        EventKind::State { .. } => ("state", None, ""),
        EventKind::Lost { from, sent, .. } => ("lost", Some(from), message_text(*sent)),
        EventKind::Duplicate { from, sent } => ("again", Some(from), message_text(*sent)),
        EventKind::Output { value } => ("output", None, value.as_str()),
        EventKind::Request { request, .. } => ("request", None, request.as_str()),
        EventKind::Boot => ("boot", None, ""),
        EventKind::Restart { .. } => ("restart", None, ""),
        EventKind::Pause { .. } => ("pause", None, ""),
        EventKind::Resume => ("resume", None, ""),
        EventKind::Step { .. } => ("clock-step", None, ""),
        EventKind::Drift { .. } => ("clock-drift", None, ""),
        EventKind::Timer { timer, .. } => ("timer", None, timer.as_str()),
        EventKind::Store { .. } => ("store", None, ""),
        EventKind::Choose { .. } => ("choose", None, ""),
        EventKind::Toss { coin, .. } => ("toss", None, if *coin { "1" } else { "0" }),
        EventKind::Cut { .. } => ("cut", None, ""),
        EventKind::Heal { .. } => ("heal", None, ""),
        EventKind::Broken { assumption } => ("broken", None, assumption.as_str()),
        EventKind::FlipRecord { after, .. } => ("flip-record", None, after.as_str()),
    };
    let peer = peer.map_or_else(String::new, |peer| format!("p{peer}"));
    object([
        ("index", bigint(event.i)),
        ("kind", string(kind)),
        ("process", string(&format!("p{}", event.process))),
        ("peer", string(&peer)),
        ("says", string(payload)),
        ("text", string(&describe::event(scene, at, event))),
    ])
}

/// Encodes an ITF map from process names to values that are already JSON.
fn by_process(values: &BTreeMap<u16, String>) -> String {
    let entry = |(process, value): (&u16, &String)| format!("[\"p{process}\",{value}]");
    map(values.iter().map(entry).collect())
}

/// Encodes the fields of a state as an ITF map. A repeated name has its last value.
fn by_name(fields: &BTreeMap<&str, &str>) -> String {
    let entry = |(name, is): (&&str, &&str)| format!("[{},{}]", string(name), string(is));
    map(fields.iter().map(entry).collect())
}

fn map(entries: Vec<String>) -> String {
    format!("{{\"#map\":[{}]}}", entries.join(","))
}

fn object<const N: usize>(entries: [(&str, String); N]) -> String {
    let entries = entries.map(|(key, value)| format!("{}:{value}", string(key)));
    format!("{{{}}}", entries.join(","))
}

fn bigint(number: impl Into<i128>) -> String {
    let number = number.into();
    format!("{{\"#bigint\":\"{number}\"}}")
}

fn string(text: &str) -> String {
    serde_json::to_string(text).unwrap_or_else(|_| String::from("\"\""))
}
