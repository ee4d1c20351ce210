//! Renders a run as a table of the messages received and the state of every process, round by
//! round.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::{EventKind, UnsentCause};

use crate::canvas::{StyledLine, TextStyle, paragraph};
use crate::describe;
use crate::text_fit;
use crate::trace_index::{TraceIndex, TracedMessage};

mod timed;

/// The maximum number of lines in a table cell. Longer cells end with an ellipsis.
const CELL_LINES_MAX: usize = 6;
/// The maximum number of processes that the table of a run shows per round.
const PROCESSES_MAX: u16 = 64;
/// The number of output lines after which further rounds are omitted.
const LINES_MAX: usize = 2000;

/// The character offsets at which the columns of a round-by-round table start, and at which its
/// rows end.
struct RoundTableColumns {
    received: usize,
    state: usize,
    end: usize,
}

impl RoundTableColumns {
    fn new(scene: &TraceIndex<'_>, width: usize) -> Self {
        let shown = scene.trace.header.n.min(PROCESSES_MAX);
        let names = (0..shown).map(|process| name(scene, process).chars().count()).max();
        let received = names.unwrap_or(0).min(width / 4) + 2;
        Self { received, state: received + (width - received) / 2, end: width }
    }
}

fn name(scene: &TraceIndex<'_>, process: u16) -> String {
    let mut name = scene.name(process);
    for word in [scene.role(process), scene.fault(process)] {
        if !word.is_empty() {
            name.push(' ');
            name.push_str(word);
        }
    }
    name
}

/// Renders a run as the lines of a terminal table of received messages and states, without heading
/// and verdict.
pub(crate) fn lines(scene: &TraceIndex<'_>, width: usize) -> Vec<StyledLine> {
    if scene.time.is_some() {
        return timed::lines(scene, width);
    }
    let columns = RoundTableColumns::new(scene, width);
    let mut lines = inputs(scene, width);
    for (at, &round) in scene.rounds.iter().enumerate() {
        if lines.len() > LINES_MAX {
            let left = scene.rounds.len() - at;
            let what = format!("{} left out.", describe::counted(left as u64, "further round"));
            lines.push(StyledLine::from_text(&what, TextStyle::Strong));
            break;
        }
        lines.extend(one_round(scene, round, &columns));
        lines.push(StyledLine::default());
    }
    lines
}

fn inputs(scene: &TraceIndex<'_>, width: usize) -> Vec<StyledLine> {
    let given: Vec<String> = scene
        .inputs()
        .map(|(_, event, value)| format!("{} {value}", scene.name(event.process)))
        .collect();
    if given.is_empty() {
        return Vec::new();
    }
    let mut lines = paragraph(&format!("given: {}", given.join(", ")), 0, width, TextStyle::Plain);
    lines.push(StyledLine::default());
    lines
}

fn one_round(scene: &TraceIndex<'_>, round: u16, columns: &RoundTableColumns) -> Vec<StyledLine> {
    let n = scene.trace.header.n;
    let cells = RoundCells::collect(scene, round);
    let mut head = StyledLine::default();
    head.put(
        0,
        &text_fit::truncate(&format!("round {round}"), columns.received - 1),
        TextStyle::Strong,
    );
    head.put(columns.received, "receives", TextStyle::Strong);
    head.put(columns.state, "state at the end of the round", TextStyle::Strong);
    let rule: String = core::iter::repeat_n('─', columns.end).collect();
    let mut lines = alloc::vec![head, StyledLine::from_text(&rule, TextStyle::Faint)];
    for process in 0..n.min(PROCESSES_MAX) {
        lines.extend(one_process(scene, process, round, &cells, columns));
    }
    if n > PROCESSES_MAX {
        let what = format!("{} to {} are left out.", scene.name(PROCESSES_MAX), scene.name(n - 1));
        lines.push(StyledLine::from_text(&what, TextStyle::Faint));
    }
    lines
}

fn one_process(
    scene: &TraceIndex<'_>,
    process: u16,
    round: u16,
    cells: &RoundCells<'_>,
    columns: &RoundTableColumns,
) -> Vec<StyledLine> {
    let empty = Vec::new();
    let received = cells.received.get(&process).unwrap_or(&empty);
    let mut state = cells.notes.get(&process).cloned().unwrap_or_default();
    let down = scene.crashed.get(&process).is_some_and(|&when| when <= round);
    if down && state.is_empty() {
        state.push("has crashed".to_string());
    }
    let has_lie = received.iter().any(|(_, arrival)| arrival.is_lie);
    let received =
        if received.is_empty() { "-".to_string() } else { group_by_message(scene, received) };
    let left = cell(&received, columns.state - columns.received - 2);
    let right = cell(&state.join("; "), columns.end - columns.state);
    let ink = if has_lie { TextStyle::Lie } else { TextStyle::Plain };
    let mut lines = Vec::new();
    for at in 0..left.len().max(right.len()) {
        let mut line = StyledLine::default();
        if at == 0 {
            let name = text_fit::truncate(&name(scene, process), columns.received - 2);
            let faulty = !scene.fault(process).is_empty();
            line.put(0, &name, if faulty { TextStyle::Fault } else { TextStyle::Strong });
        }
        line.put(columns.received, left.get(at).map_or("", String::as_str), ink);
        line.put(columns.state, right.get(at).map_or("", String::as_str), TextStyle::Plain);
        lines.push(line);
    }
    lines
}

/// Wraps the text of a cell and truncates it to the maximum number of lines.
fn cell(text: &str, width: usize) -> Vec<String> {
    let mut lines = text_fit::wrap(text, width);
    if lines.len() > CELL_LINES_MAX {
        lines.truncate(CELL_LINES_MAX);
        if let Some(last) = lines.last_mut() {
            *last = format!("{} …", text_fit::truncate(last, width.saturating_sub(2)));
        }
    }
    lines
}

/// The contents of a round's cells: for each process, its received messages and local events.
struct RoundCells<'a> {
    received: BTreeMap<u16, Vec<(u16, Arrival)>>,
    notes: BTreeMap<u16, Vec<String>>,
    scene: &'a TraceIndex<'a>,
}

impl<'a> RoundCells<'a> {
    fn collect(scene: &'a TraceIndex<'a>, round: u16) -> Self {
        let mut cells = Self { received: BTreeMap::new(), notes: BTreeMap::new(), scene };
        for (at, event) in scene.events(round) {
            match &event.kind {
                EventKind::Receive { from, sent } => cells.receive(event.process, *from, *sent, ""),
                EventKind::Missed { from, sent } => {
                    cells.receive(event.process, *from, *sent, "missed ");
                }
                EventKind::Unsent { to, .. } => {
                    if let Some(message) = scene.message(at, event) {
                        let what = Arrival::unsent(&message);
                        cells.received.entry(*to).or_default().push((event.process, what));
                    }
                }
                EventKind::State { fields, computed, .. } => {
                    cells.note(event.process, describe::state(computed, fields));
                }
                EventKind::Decide { .. } | EventKind::Flip { .. } => {
                    cells.note(event.process, describe::predicate(scene, event));
                }
                EventKind::Crash { .. } => cells.note(event.process, "crashes".to_string()),
                EventKind::Expose { liar, .. } => {
                    cells.note(event.process, format!("proves that {} lied", scene.name(*liar)));
                }
                _ => {}
            }
        }
        cells
    }

    fn note(&mut self, process: u16, what: String) {
        self.notes.entry(process).or_default().push(what);
    }

    fn receive(&mut self, process: u16, from: u16, sent: u32, prefix: &str) {
        let (mut remarks, mut is_lie) = (String::new(), false);
        if let Some(EventKind::Send { message, honest, flipped, .. }) =
            self.scene.by_index(sent).map(|event| &event.kind)
        {
            if let Some(truth) = honest {
                remarks += &format!(" (lie: should say {})", describe::honest_payload(truth));
                is_lie = true;
            }
            if let Some(flip) = flipped.as_ref().filter(|flip| flip.before != *message) {
                remarks += &format!(" (flipped, was {})", describe::payload(&flip.before));
            }
        }
        let message = format!("{prefix}{}", describe::content(self.scene, sent));
        self.received
            .entry(process)
            .or_default()
            .push((from, Arrival { message, remarks, is_lie }));
    }
}

/// What a process gets from one sender in one round.
#[derive(PartialEq)]
struct Arrival {
    message: String,
    /// What is said after the senders about a lie or a flipped bit.
    remarks: String,
    is_lie: bool,
}

impl Arrival {
    fn unsent(message: &TracedMessage<'_>) -> Self {
        let is_lie = message.is_lie();
        let (text, remarks) = match message.cause {
            Some(UnsentCause::Crash) => ("nothing (crash)", String::new()),
            Some(UnsentCause::Omission) => ("nothing (omission)", String::new()),
            _ => ("nothing", format!(" (lie: should say {})", describe::payload(message.label))),
        };
        Self { message: text.into(), remarks, is_lie }
    }
}

/// Lists received messages, merging the senders of equal ones: `1 from p0, p2; 0 from p3`.
fn group_by_message(scene: &TraceIndex<'_>, received: &[(u16, Arrival)]) -> String {
    let mut groups: Vec<(&Arrival, Vec<u16>)> = Vec::new();
    for (from, arrival) in received {
        match groups.iter_mut().find(|(known, _)| *known == arrival) {
            Some((_, senders)) => senders.push(*from),
            None => groups.push((arrival, alloc::vec![*from])),
        }
    }
    let each = groups.into_iter().map(|(Arrival { message, remarks, .. }, senders)| {
        format!("{message} from {}{remarks}", describe::names(scene, senders))
    });
    Vec::from_iter(each).join("; ")
}
