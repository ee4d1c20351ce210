//! Renders the space-time diagram for a terminal.
//!
//! Processes are columns and time runs downwards. Messages that differ only in their receiver share
//! a row. Lies and faults are annotated to the right of their row.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind, Trace, UnsentCause};

use crate::TextOptions;
use crate::canvas::{StyledLine, TextStyle, paragraph, render};
use crate::describe;
use crate::table::{self};
use crate::text_fit;
use crate::time_columns::TimeColumns;
use crate::trace_index::{Multicast, TraceIndex, is_violated, multicasts};

mod abridged;
mod arrows;
mod bars;
mod excerpt;
mod snapshots;
mod symbols;
mod timed;
mod verdict;
mod wires;

pub use abridged::{counterexample, overview};

/// The number of terminal columns reserved for annotations to the right of the diagram.
const NOTE_COLUMNS: usize = 34;
/// The width reserved for annotations in a timed run, which also needs a time column.
const TIMED_NOTE_COLUMNS: usize = 30;
/// The minimum and maximum distance between two lifelines, in columns.
const LANE_COLUMNS: (usize, usize) = (7, 18);
/// The number of rows above which a terminal space-time diagram is abridged.
const ROWS_MAX: usize = 240;

/// Draws a run for a terminal: the space-time diagram, a legend of the symbols used, and the
/// verdict with its witnesses. A group too large for the width is shown as a [`table`] instead.
pub fn text(trace: &Trace, options: &TextOptions) -> String {
    framed(trace, options, |scene, width| match LifelineColumns::fit(scene, width) {
        Some(lanes) if scene.time.is_some() => TextDiagram::new(scene, lanes, width).draw_timed(),
        Some(lanes) => TextDiagram::new(scene, lanes, width).draw(),
        None => {
            let why = "Too many processes for lifelines at this width; here is the table instead.";
            let why = paragraph(why, 0, width, TextStyle::Faint);
            [why, alloc::vec![StyledLine::default()], table::lines(scene, width)].concat()
        }
    })
}

/// Renders the output of `draw`, between the heading and the verdict if the options ask for them.
fn framed(
    trace: &Trace,
    options: &TextOptions,
    draw: impl FnOnce(&TraceIndex<'_>, usize) -> Vec<StyledLine>,
) -> String {
    let scene = TraceIndex::new(trace);
    render(options, |width| {
        if !options.framed {
            return draw(&scene, width);
        }
        let mut lines = paragraph(&describe::heading(&trace.header), 0, width, TextStyle::Strong);
        lines.push(StyledLine::default());
        lines.extend(draw(&scene, width));
        lines.extend(verdict::verdict(&scene, width));
        lines
    })
}

/// The horizontal positions of the lifelines.
#[derive(Clone, Copy)]
struct LifelineColumns {
    n: u16,
    gap: usize,
    /// The width outside the first and the last lifeline together.
    margins: usize,
    /// The width in characters of the column of times to the left of the lifelines.
    left: usize,
}

impl LifelineColumns {
    fn fit(scene: &TraceIndex<'_>, width: usize) -> Option<Self> {
        let n = scene.trace.header.n;
        let (left, notes) = match scene.time {
            Some(_) => (timed::time_column_width(scene), TIMED_NOTE_COLUMNS),
            None => (0, NOTE_COLUMNS),
        };
        let room = width.saturating_sub(left + notes) / usize::from(n.max(1));
        if n == 0 || room < LANE_COLUMNS.0 {
            return None;
        }
        let labels = scene.trace.events.iter().map(|event| match &event.kind {
            EventKind::Send { message, .. } | EventKind::Unsent { message, .. } => {
                message.chars().count() + 6
            }
            EventKind::Decide { value } => value.chars().count() + if n > 3 { 4 } else { 11 },
            _ => 0,
        });
        let parts = (0..n).flat_map(|process| [scene.name(process), scene.role(process).into()]);
        let parts = parts.map(|part| part.chars().count() + 2);
        let wanted = labels.chain(parts).max().unwrap_or(0).max(10);
        let gap = wanted.min(room).clamp(LANE_COLUMNS.0, LANE_COLUMNS.1);
        Some(Self { n, gap, margins: gap, left })
    }

    fn column(self, process: u16) -> usize {
        self.left + usize::from(process) * self.gap + self.margins / 2
    }

    fn end(self) -> usize {
        self.left + usize::from(self.n - 1) * self.gap + self.margins
    }
}

/// A terminal space-time diagram under construction.
struct TextDiagram<'a, 'b> {
    scene: &'b TraceIndex<'a>,
    lanes: LifelineColumns,
    width: usize,
    /// The processes that have crashed so far.
    crashed: BTreeSet<u16>,
    /// The paused processes, each with the time at which it resumes.
    paused: BTreeMap<u16, u64>,
    /// The position of the last event that has been drawn, which decides on the bars.
    position: Option<usize>,
    /// The columns of times, if the run has clocks.
    time_columns: Option<TimeColumns>,
    /// The formatted time to print at the start of the diagram's next row; empty for none.
    time_label: String,
    /// The legend entries as (symbol, meaning), keyed by display order.
    legend_entries: BTreeMap<usize, (String, &'static str)>,
    /// Whether a violation is named beside the outputs that show it.
    marks_outputs: bool,
    /// The positions of the messages that will get a wire, and have not left yet.
    overtaken: BTreeSet<usize>,
    /// The column of each wire that is under way, by the position of its message.
    wires: BTreeMap<usize, usize>,
    lines: Vec<StyledLine>,
}

impl<'a, 'b> TextDiagram<'a, 'b> {
    fn new(scene: &'b TraceIndex<'a>, lanes: LifelineColumns, width: usize) -> Self {
        Self {
            scene,
            lanes,
            width,
            crashed: BTreeSet::new(),
            paused: BTreeMap::new(),
            position: None,
            time_columns: TimeColumns::of(scene),
            time_label: String::new(),
            legend_entries: BTreeMap::new(),
            marks_outputs: true,
            overtaken: BTreeSet::new(),
            wires: BTreeMap::new(),
            lines: Vec::new(),
        }
    }

    fn draw(mut self) -> Vec<StyledLine> {
        self.header_rows();
        self.lines.push(self.lifelines());
        let mut rows = 0;
        for (at, &round) in self.scene.rounds.iter().enumerate() {
            let multicasts = multicasts(self.scene.messages(round));
            rows += multicasts.len() + 1;
            if rows > ROWS_MAX && at > 0 {
                self.note_omitted_rounds(at);
                break;
            }
            self.lines.push(self.rule(&format!("round {round}")));
            self.round(round, multicasts);
            self.decision_rows(round);
        }
        self.lines.push(self.lifelines());
        self.lines.push(StyledLine::default());
        self.legend();
        self.lines
    }

    /// Appends the rows with each process's name, role, kind of fault and input.
    fn header_rows(&mut self) {
        let scene = self.scene;
        let mut inputs: BTreeMap<u16, &str> = BTreeMap::new();
        for (_, event) in scene.events(0) {
            if let EventKind::Input { value } = &event.kind {
                inputs.insert(event.process, value);
            }
        }
        let input = |process| inputs.get(&process).copied().unwrap_or("");
        self.name_row("", TextStyle::Strong, |process| scene.name(process));
        if let (Some(columns), Some(names)) = (self.time_columns, self.lines.last_mut()) {
            // A long name reaches into the columns of times, whose titles then get a row above it.
            if names.is_blank_before(columns.width() + 1) {
                names.put(0, &columns.titles(), TextStyle::Faint);
            } else {
                let titles = StyledLine::from_text(&columns.titles(), TextStyle::Faint);
                self.lines.insert(self.lines.len() - 1, titles);
            }
        }
        self.name_row("", TextStyle::Plain, |process| scene.role(process).to_string());
        self.name_row("", TextStyle::Fault, |process| scene.fault(process).to_string());
        self.name_row("input", TextStyle::Decision, |process| input(process).to_string());
    }

    fn name_row(&mut self, note: &str, ink: TextStyle, name: impl Fn(u16) -> String) {
        let header_rows: Vec<String> = (0..self.lanes.n).map(name).collect();
        if header_rows.iter().all(|name| name.is_empty()) {
            return;
        }
        // The only entry in a row may extend into the neighbouring lanes.
        let alone = header_rows.iter().filter(|name| !name.is_empty()).count() == 1;
        let room = if alone { self.lanes.gap * 2 - 2 } else { self.lanes.gap - 1 };
        let mut line = StyledLine::default();
        for (process, name) in (0..self.lanes.n).zip(&header_rows) {
            line.centre(self.lanes.column(process), &text_fit::truncate(name, room), ink);
        }
        line.put(self.lanes.end() + 2, note, TextStyle::Faint);
        self.lines.push(line);
    }

    fn lifelines(&self) -> StyledLine {
        let mut line = StyledLine::default();
        for process in 0..self.lanes.n {
            if !self.crashed.contains(&process) {
                let paused = self.paused.contains_key(&process);
                let mark = if paused { symbols::PAUSED_LIFELINE } else { symbols::LIFELINE };
                line.mark(self.lanes.column(process), mark, TextStyle::Faint);
            }
        }
        self.draw_bars(&mut line);
        self.draw_wires(&mut line);
        line
    }

    /// Returns a horizontal rule across all lifelines, with a caption.
    fn rule(&self, meaning: &str) -> StyledLine {
        let mut line = StyledLine::default();
        for column in self.lanes.left..self.lanes.end() {
            line.mark(column, symbols::RULE, TextStyle::Faint);
        }
        for process in 0..self.lanes.n {
            if !self.crashed.contains(&process) {
                line.mark(self.lanes.column(process), symbols::RULE_CROSSING, TextStyle::Faint);
            }
        }
        line.put(self.lanes.end() + 2, meaning, TextStyle::Strong);
        line
    }

    fn round(&mut self, round: u16, mut multicasts: Vec<Multicast<'a>>) {
        // A crashing process's unsent messages are drawn after those that it did send.
        for at in 1..multicasts.len() {
            let (earlier, later) = (&multicasts[at - 1][0], &multicasts[at][0]);
            if earlier.cause == Some(UnsentCause::Crash) && earlier.from == later.from {
                multicasts.swap(at - 1, at);
            }
        }
        for (_, event) in self.scene.events(round) {
            if let EventKind::Flip { bit, before, after } = &event.kind {
                let note = describe::flipped(&format!("bit {bit}"), before, after);
                self.legend_entries
                    .insert(5, (symbols::FLIP.to_string(), "a bit of the state flips"));
                self.mark_row(event.process, symbols::FLIP, TextStyle::Fault, &note);
            }
        }
        let crashing: Vec<u16> = self
            .scene
            .crashed
            .iter()
            .filter(|&(_, &when)| when == round)
            .map(|(&process, _)| process)
            .collect();
        for (at, group) in multicasts.iter().enumerate() {
            let from = group[0].from;
            let last = !multicasts[at + 1..].iter().any(|later| later[0].from == from);
            let crash = last && crashing.contains(&from);
            let shown = crash && group[0].cause == Some(UnsentCause::Crash);
            self.arrows(group, shown);
            if crash && !shown {
                self.crash(from);
            }
            if crash {
                self.crashed.insert(from);
            }
        }
        for process in crashing {
            if !self.crashed.contains(&process) {
                self.crash(process);
                self.crashed.insert(process);
            }
        }
    }

    fn crash(&mut self, process: u16) {
        self.legend_entries.insert(4, (symbols::CRASH.to_string(), "crashes"));
        let note = format!("{} crashes", self.scene.name(process));
        self.mark_row(process, symbols::CRASH, TextStyle::Fault, &note);
    }

    /// Appends a row with one symbol on one lifeline.
    fn mark_row(&mut self, process: u16, mark: char, ink: TextStyle, note: &str) {
        let mut line = self.lifelines();
        line.mark(self.lanes.column(process), mark, ink);
        self.push(line, note, ink);
    }

    /// Appends diagram rows for the decisions made at the end of a round, and for each event in
    /// which a process exposes another as a liar.
    fn decision_rows(&mut self, round: u16) {
        let events: Vec<(usize, &Event)> = self.scene.events(round).collect();
        let mut boxes = self.lifelines();
        let mut any = false;
        let mut hidden: BTreeMap<&str, Vec<u16>> = BTreeMap::new();
        for &(at, event) in &events {
            if let EventKind::Decide { value } = &event.kind {
                let ink = if self.scene.witnesses.contains(&at) {
                    TextStyle::Bad
                } else {
                    TextStyle::Decision
                };
                let label = self.decision(value);
                if !label.contains(value.as_str()) {
                    hidden.entry(value).or_default().push(event.process);
                }
                boxes.centre(self.lanes.column(event.process), &label, ink);
                any = true;
            }
        }
        if any {
            let shown = self.violations_witnessed(&events);
            let ink = if shown.is_empty() { TextStyle::Plain } else { TextStyle::Bad };
            let hidden = hidden.into_iter().map(|(value, who)| match who.len() {
                1 => format!("{} decides {value}", describe::names(self.scene, who)),
                _ => format!("{} decide {value}", describe::names(self.scene, who)),
            });
            let note: Vec<String> = hidden.chain(shown).collect();
            self.push(boxes, &note.join(", "), ink);
        }
        for (at, event) in events {
            if let EventKind::Expose { .. } = event.kind {
                self.legend_entries.insert(7, (symbols::EXPOSE.to_string(), "can prove a lie"));
                let note = describe::event(self.scene, at, event);
                self.mark_row(event.process, symbols::EXPOSE, TextStyle::Strong, &note);
            }
        }
    }

    /// Describes the violations that the decisions and outputs among `events` complete.
    ///
    /// A violation of agreement has two witnesses, and nothing is violated until the second.
    fn violations_witnessed(&self, events: &[(usize, &Event)]) -> Vec<String> {
        let mut texts = Vec::new();
        if !self.marks_outputs {
            return texts;
        }

        let trace = self.scene.trace;
        for result in trace.footer.requirements.iter().filter(|result| is_violated(result)) {
            let is_witness = |event: &&Event| {
                matches!(event.kind, EventKind::Decide { .. } | EventKind::Output { .. })
                    && result.events.contains(&event.i)
            };
            let last = trace.events.iter().rfind(is_witness).map(|event| event.i);
            let witnesses =
                Vec::from_iter(events.iter().map(|(_, event)| *event).filter(is_witness));
            if witnesses.iter().any(|event| Some(event.i) == last) {
                let who = Vec::from_iter(witnesses.iter().map(|event| event.process));
                texts.push(format!(
                    "{} violated at {}",
                    result.name,
                    describe::names(self.scene, who)
                ));
            }
        }
        texts
    }

    fn decision(&mut self, value: &str) -> String {
        let room = self.lanes.gap - 1;
        let long = format!("[decides {value}]");
        if long.chars().count() <= room {
            return long;
        }
        self.legend_entries.insert(6, ("[v]".to_string(), "decides v"));
        format!("[{}]", text_fit::truncate(value, room.saturating_sub(2)))
    }

    fn push(&mut self, mut line: StyledLine, note: &str, ink: TextStyle) {
        let column = self.lanes.end() + 2;
        line.put(0, &core::mem::take(&mut self.time_label), TextStyle::Faint);
        for part in text_fit::wrap(note, self.width.saturating_sub(column)) {
            line.put(column, &part, ink);
            self.lines.push(core::mem::replace(&mut line, self.lifelines()));
        }
    }

    fn note_omitted_rounds(&mut self, at: usize) {
        let rounds = &self.scene.rounds[at..];
        let messages: usize = rounds.iter().map(|&round| self.scene.messages(round).len()).sum();
        let (first, last) = (rounds[0], rounds[rounds.len() - 1]);
        let what = format!(
            "Rounds {first} to {last} are left out: {}.",
            describe::counted(messages as u64, "message")
        );
        self.lines.push(StyledLine::from_text(&what, TextStyle::Strong));
    }

    fn legend(&mut self) {
        let legend_entries = core::mem::take(&mut self.legend_entries);
        if legend_entries.is_empty() {
            return;
        }
        let mut line = String::new();
        for (mark, meaning) in legend_entries.values() {
            let entry = format!("{mark} {meaning}");
            if !line.is_empty() && line.chars().count() + 3 + entry.chars().count() > self.width {
                self.lines
                    .push(StyledLine::from_text(&core::mem::take(&mut line), TextStyle::Faint));
            }
            if !line.is_empty() {
                line.push_str("   ");
            }
            line.push_str(&entry);
        }
        self.lines.push(StyledLine::from_text(&line, TextStyle::Faint));
        self.lines.push(StyledLine::default());
    }
}

/// Draws a run as a table: for each round, what each process received and from whom, and its state
/// at the end of the round, followed by the verdict. A timed run has one row per step instead.
/// Cells are wrapped to fit the width.
pub fn table(trace: &Trace, options: &TextOptions) -> String {
    framed(trace, options, table::lines)
}
