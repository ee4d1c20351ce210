//! Draws a run of a library with one numbered row for each event.
//!
//! Its messages are long, and its maintainer needs all of them. So time runs down, the lifelines
//! are close together, and no message is abridged. A step that changes its node's disk is followed
//! by a row with what it wrote. If the run has clocks, each row also has the true time and the
//! clock of its node, and pauses and holds are bars on the lifelines.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind, Fault, Outcome, Trace};

use crate::bars::BarKind;
use crate::svg::figure;
use crate::svg_writer::{Rect, SvgWriter, width};
use crate::text_fit::{longest, one_line, wrap};
use crate::time_columns::TimeColumns;
use crate::time_format::TimeFormat;
use crate::trace_index::TraceIndex;

/// The columns from one lifeline to the next, and the fewest for a text.
const GAP: usize = 4;
const TEXT_MIN: usize = 40;

/// The events for each node that are shown after the faults have ended, unless all are asked for.
const LAST_EVENTS: usize = 4;

/// The characters up to which a disk is shown whole, and the words that a longer one keeps before
/// and after what has changed.
const DISK_WHOLE_MAX: usize = 48;
const DISK_CONTEXT: usize = 2;

/// In a picture: the pixels between lifelines, rows and lines, and the characters of a line.
const LANE: i32 = 56;
const ROW: i32 = 24;
const LINE: i32 = 16;
const CHARACTERS: usize = 96;

const STYLE: &str = ".number{fill:#52606d;text-anchor:end}.name{text-anchor:middle}\
    .fact{fill:#0b5cad}.event{font-weight:600}";
const CLOCKS_STYLE: &str = ".times{fill:#52606d;white-space:pre}.held{fill:#8fd0b4}\
    .paused{fill:#d9a441}";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Message,
    Timer,
    Call,
    Crash,
    Restart,
    Pause,
    Fact,
    /// A fact that shows the violation.
    Witness,
    /// A sentence about the run.
    Remark,
}

impl Kind {
    fn is_numbered(self) -> bool {
        !matches!(self, Self::Crash | Self::Pause | Self::Fact | Self::Witness | Self::Remark)
    }
}

struct Row {
    kind: Kind,
    /// The number of its event from 1, or of the one before a crash or a fact.
    number: usize,
    from: u16,
    to: u16,
    text: String,
    /// The position of its event in the trace. A remark has none.
    position: Option<usize>,
}

impl Row {
    fn label(&self) -> String {
        if self.kind.is_numbered() { self.number.to_string() } else { String::new() }
    }

    /// Returns the true time and the clock. A fact has those of the row above.
    fn times(&self, scene: &TraceIndex<'_>, columns: TimeColumns) -> String {
        match self.position.filter(|_| !matches!(self.kind, Kind::Fact | Kind::Witness)) {
            Some(at) => columns.cells(scene.when(at), scene.reading(&scene.trace.events[at])),
            None => " ".repeat(columns.width()),
        }
    }

    /// Returns the nodes that are paused or hold a key after this row.
    fn bars(&self, scene: &TraceIndex<'_>) -> Vec<(u16, BarKind)> {
        let bars = self.position.into_iter().flat_map(|position| scene.bars.after(position));
        bars.map(|bar| (bar.process, bar.kind)).collect()
    }
}

/// Explains the bars of a run, given what a hold and a pause look like.
fn legend(scene: &TraceIndex<'_>, [held, paused]: [&str; 2]) -> Option<String> {
    let hold = scene.bars.flag().map(|hold| format!("{held} {}", one_line(hold)));
    let pause = scene.bars.has_pause().then(|| format!("{paused} is paused"));
    let entries = Vec::from_iter(hold.into_iter().chain(pause));
    (!entries.is_empty()).then(|| entries.join("; "))
}

fn remark(number: usize, text: String) -> Row {
    Row { kind: Kind::Remark, number, from: 0, to: 0, text, position: None }
}

/// Returns the GST of a run that violates liveness, if anything comes before it.
fn end_of_faults(trace: &Trace) -> Option<u64> {
    let is_stuck = trace.footer.requirements.iter().any(|one| {
        one.verdict == Outcome::Violated && one.class.is_some_and(|class| class.is_liveness())
    });
    trace.header.time.as_ref().map(|time| time.gst).filter(|gst| is_stuck && *gst > 0)
}

/// Returns the text of a string that a trace has as a literal.
fn unquoted(literal: &str) -> String {
    let Some(inner) = literal.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) else {
        return literal.into();
    };
    Vec::from_iter(inner.split("\\\\").map(|part| part.replace("\\\"", "\""))).join("\\")
}

/// Returns the text of a `new` disk. If that is long, it lacks the words at both ends that it has
/// in common with the `old` one.
fn disk_change(old: &str, new: &str) -> String {
    if new.chars().count() <= DISK_WHOLE_MAX {
        return new.into();
    }

    let (old, new) = (Vec::from_iter(old.split(' ')), Vec::from_iter(new.split(' ')));
    let prefix = old.iter().zip(&new).take_while(|(old, new)| old == new).count();
    let from_the_end = old[prefix..].iter().rev().zip(new[prefix..].iter().rev());
    let suffix = from_the_end.take_while(|(old, new)| old == new).count();

    let start = prefix.saturating_sub(DISK_CONTEXT);
    let end = new.len() - suffix.saturating_sub(DISK_CONTEXT);
    let before = if start > 0 { "… " } else { "" };
    let after = if end < new.len() { " …" } else { "" };
    format!("{before}{}{after}", new[start..end].join(" "))
}

/// Returns the rows of a run. Unless it `is_whole`, they end soon after its faults do.
fn rows(trace: &Trace, is_whole: bool) -> Vec<Row> {
    let (mut gst, mut last) = (end_of_faults(trace), usize::MAX);
    let witnesses = Vec::from_iter(trace.footer.requirements.iter().flat_map(|one| &one.events));
    // For each message, the number of the event in which it was sent.
    let (mut rows, mut number, mut causes) = (Vec::<Row>::new(), 0, BTreeMap::new());
    let mut is_unnamed_call = false;
    // The last disk of each node, and of each twin.
    let mut disks = BTreeMap::new();
    for traitor in trace.header.faulty.iter().filter(|one| one.kind == Fault::Traitor) {
        rows.push(remark(0, format!("p{0} is a traitor, and p{0}' is its twin", traitor.process)));
    }
    let timing = trace.header.time.as_ref().filter(|time| time.clocks.is_some());
    let format = TimeFormat::from_header(&trace.header);
    for (position, Event { i, at, process, copy, kind, .. }) in trace.events.iter().enumerate() {
        if gst.take_if(|gst| *at >= Some(*gst)).is_some() {
            rows.push(remark(number, "from here on, no message is lost or late".into()));
            last = if is_whole { last } else { number + LAST_EVENTS * usize::from(trace.header.n) };
        }
        let (kind, from, mut text) = match (kind, rows.last_mut()) {
            (EventKind::Send { message, .. }, _) => {
                causes.insert(i, (number, message, *copy, *at));
                continue;
            }
            (EventKind::Receive { from, sent } | EventKind::Duplicate { from, sent }, _)
                if from != process =>
            {
                let Some(&(cause, message, copy, sent_at)) = causes.get(sent) else { continue };
                let again =
                    if matches!(kind, EventKind::Duplicate { .. }) { "again: " } else { "" };
                let took = at.unwrap_or(0).saturating_sub(sent_at.unwrap_or(0));
                let late = match cause {
                    _ if timing.is_some_and(|time| took > time.delay_ticks) => {
                        format!(" (sent {} earlier)", format.duration(took))
                    }
                    0 => " (sent at the boot)".into(),
                    _ if cause + usize::from(trace.header.n) <= number => {
                        format!(" (sent in {cause})")
                    }
                    _ => String::new(),
                };
                let twin = if copy > 0 { format!(" (from p{from}')") } else { String::new() };
                (Kind::Message, from, format!("{again}{message}{late}{twin}"))
            }
            (EventKind::Timer { timer, spontaneous }, _) => (
                Kind::Timer,
                process,
                format!("{} {timer}", if *spontaneous { "task" } else { "timer" }),
            ),
            (EventKind::Request { request, .. }, _) => (Kind::Call, process, request.clone()),
            (EventKind::Restart { .. }, _) => {
                (Kind::Restart, process, "restarts from its disk".into())
            }
            (EventKind::Boot, _) => (Kind::Restart, process, "boots".into()),
            (EventKind::Step { ticks: ticks @ ..0 }, _) if timing.is_some() => {
                let jump = format.duration(ticks.unsigned_abs());
                (Kind::Remark, process, format!("the clock of p{process} is set back by {jump}"))
            }
            (EventKind::Crash { .. }, _) => (Kind::Crash, process, "crashes".into()),
            (EventKind::Pause { ticks }, _) if timing.is_some() => {
                (Kind::Pause, process, format!("p{process} pauses for {}", format.duration(*ticks)))
            }
            // The first output of a call says which it is.
            (EventKind::Output { value }, Some(call))
                if is_unnamed_call && !witnesses.contains(&i) =>
            {
                (call.text, is_unnamed_call) =
                    (format!("call {}{}", one_line(value), at_twin(*process, *copy)), false);
                continue;
            }
            (EventKind::Output { value }, _) if witnesses.contains(&i) => {
                (Kind::Witness, process, format!("✗ p{process}: {value}"))
            }
            (EventKind::Output { value }, _) => {
                (Kind::Fact, process, format!("· p{process}: {value}"))
            }
            (EventKind::State { fields, .. }, _) => {
                let Some((_, new)) = fields.iter().find(|(name, _)| name == "disk") else {
                    continue;
                };
                // The first disk of a node is no change.
                let new = unquoted(new);
                let old = disks.insert((process, copy), new.clone());
                let Some(old) = old.filter(|old| *old != new) else { continue };
                let written = if is_whole { new } else { disk_change(&old, &new) };
                // A restart may find what was written in the step that the crash has cut off.
                let step = rows.iter().rfind(|row| row.kind.is_numbered());
                let is_found = step.is_some_and(|step| step.kind == Kind::Restart);
                let verb = if is_found { "has stored" } else { "stores" };
                (Kind::Fact, process, format!("· p{process} {verb} {written}"))
            }
            _ => continue,
        };
        number += usize::from(kind.is_numbered());
        text += &at_twin(*process, *copy);
        is_unnamed_call = kind == Kind::Call;
        let (text, position) = (one_line(&text), Some(position));
        rows.push(Row { kind, number, from: *from, to: *process, text, position });
    }
    // What the nodes say at their first boot is the same in every run.
    rows.retain(|row| is_whole || row.number > 0 || row.kind != Kind::Fact);
    if number > last {
        rows.retain(|row| row.number <= last);
        let more = number - last;
        rows.push(remark(last, format!("and so on, for {more} more events; -v shows all")));
    }
    rows
}

fn at_twin(process: u16, copy: u16) -> String {
    if copy > 0 { format!(" (at p{process}')") } else { String::new() }
}

/// Draws at most `events_max` events of a library's run for a terminal of `columns`. Unless it
/// `is_whole`, the run of a group that is stuck ends soon after its faults do.
pub fn listing(trace: &Trace, columns: usize, events_max: usize, is_whole: bool) -> String {
    let (n, rows) = (usize::from(trace.header.n), rows(trace, is_whole));
    let names: String = (0..n).map(|id| format!("{:GAP$}", format!("p{id}"))).collect();
    let scene = TraceIndex::new(trace);
    let times = TimeColumns::of(&scene);
    let titles = times.map(|times| times.titles() + "  ").unwrap_or_default();
    let mut out = format!("      {titles}{}\n", names.trim_end());
    let room = columns.saturating_sub(8 + titles.len() + GAP * n).max(TEXT_MIN);
    for row in rows.iter().take_while(|row| row.number <= events_max) {
        let symbol = match row.kind {
            Kind::Message | Kind::Restart => '●',
            Kind::Timer => '◆',
            Kind::Call => '○',
            Kind::Crash => '†',
            Kind::Pause | Kind::Fact | Kind::Witness | Kind::Remark => '│',
        };
        let first = match row.kind {
            Kind::Remark => "━".repeat(GAP * (n - 1) + 1) + &" ".repeat(GAP - 1),
            _ => lifelines(n, row.from.into(), row.to.into(), symbol),
        };
        let bars = row.bars(&scene);
        let (first, idle) = (with_bars(&first, &bars), with_bars(&lifelines(n, 0, 0, '│'), &bars));
        let cells = times.map(|times| row.times(&scene, times) + "  ").unwrap_or_default();
        let indent = " ".repeat(6 + cells.len());
        let text = wrap(&row.text, room).join(&format!("\n{indent}{idle}  "));
        out += &format!("{:>4}  {cells}{first}{text}\n", row.label());
    }
    out.extend(legend(&scene, ["█", "░"]).map(|legend| legend + "\n"));
    if let Some(Row { number, .. }) = rows.last().filter(|row| row.number > events_max) {
        out += &format!("These are the first {events_max} of {number} events; -v shows all.\n");
    }
    out
}

/// Draws the lifelines of `n` processes with an arrow, and with a symbol at its end.
fn lifelines(n: usize, from: usize, to: usize, symbol: char) -> String {
    let (from, to) = (GAP * from, GAP * to);
    let character = |column: usize| {
        let is_crossed = from.min(to) < column && column < from.max(to);
        match (column.is_multiple_of(GAP), is_crossed) {
            _ if column == to => symbol,
            _ if column == from && from < to => '├',
            _ if column == from => '┤',
            (_, true) if column + 1 == to => '►',
            (_, true) if column == to + 1 => '◄',
            (true, true) => '┼',
            (true, false) => '│',
            (false, true) => '─',
            (false, false) => ' ',
        }
    };
    (0..GAP * n).map(character).collect()
}

/// Draws holds on the lifelines and pauses beside them, where they cover no symbol and no arrow.
fn with_bars(lifelines: &str, bars: &[(u16, BarKind)]) -> String {
    let mut characters = Vec::from_iter(lifelines.chars());
    for &(process, kind) in bars {
        let (offset, mark) = if kind == BarKind::Pause { (1, '░') } else { (0, '█') };
        if let Some(place @ ('│' | '┼' | ' ')) =
            characters.get_mut(GAP * usize::from(process) + offset)
        {
            *place = mark;
        }
    }
    String::from_iter(characters)
}

/// Draws a library's run as a standalone SVG image.
pub fn listing_svg(trace: &Trace) -> String {
    let (Trace { header, footer, .. }, rows, mut pen) =
        (trace, rows(trace, false), SvgWriter::default());
    let violated = footer.requirements.iter().find(|one| !one.because.is_empty());
    let outcome = violated.map_or("one run".into(), |one| format!("{} is violated", one.name));
    let scene = TraceIndex::new(trace);
    let times = TimeColumns::of(&scene);
    let mut explanation = wrap(violated.map_or("", |one| &one.because), CHARACTERS);
    explanation.extend(legend(&scene, ["green: the node", "yellow: the node"]));
    let texts = Vec::from_iter(rows.iter().map(|row| wrap(&row.text, CHARACTERS)));
    let height = |lines: &Vec<String>| ROW + LINE * (lines.len() as i32 - 1);
    let first = 76 + times.map_or(0, |times| width(times.width() + 2));
    let (x, mut y) = (|process: u16| first + LANE * i32::from(process), 96 + height(&explanation));
    let (left, bottom) = (x(header.n) - LANE / 2, y + texts.iter().map(height).sum::<i32>());
    if let Some(times) = times {
        pen.text("times", 58, y - 22, &times.titles());
    }
    for process in 0..header.n {
        pen.text("name", x(process), y - 22, &format!("p{process}"));
        pen.line("life", [x(process), y - 14, x(process), bottom - 10]);
    }
    for (row, lines) in rows.iter().zip(&texts) {
        for (process, kind) in row.bars(&scene) {
            let (class, offset, width) =
                if kind == BarKind::Pause { ("paused", 8, 6) } else { ("held", -6, 12) };
            let (y, height) = (y - ROW / 2, height(lines));
            pen.rect(class, Rect { x: x(process) + offset, y, width, height }, 0);
        }
        if let Some(times) = times {
            pen.text("times", 58, y + 4, &row.times(&scene, times));
        }

        let (from, to) = (x(row.from), x(row.to));
        let back = 9 * (from - to).signum();
        match row.kind {
            Kind::Message => {
                pen.line("arrow", [from, y, to + back, y]);
                pen.path("tip", &format!("M{to} {y}l{back} -4v8z"));
            }
            Kind::Timer => pen.path("node", &format!("M{to} {}l6 6l-6 6l-6 -6z", y - 6)),
            Kind::Call => pen.circle("given", to, y, 5),
            Kind::Restart => pen.circle("node", to, y, 5),
            Kind::Crash => pen.cross("crash", to, y, 5),
            Kind::Pause => {}
            Kind::Fact => pen.circle("fact", to, y, 3),
            Kind::Witness => pen.circle("violated", to, y, 5),
            Kind::Remark => pen.line("arrow", [x(0) - 12, y, x(header.n - 1) + 12, y]),
        }
        let class = match row.kind {
            Kind::Message => "message",
            Kind::Fact => "fact",
            Kind::Witness => "violated",
            _ => "event",
        };
        pen.text("number", 46, y + 4, &row.label());
        (0..).zip(lines).for_each(|(at, line)| pen.text(class, left, y + 4 + LINE * at, line));
        y += height(lines);
    }
    let right = left + width(texts.iter().map(|lines| longest(lines)).max().unwrap_or(0)) + 48;
    figure(
        pen,
        &format!("{}: {outcome}", header.protocol),
        &explanation,
        &[STYLE, if times.is_some() { CLOCKS_STYLE } else { "" }].concat(),
        [right, bottom + 8],
    )
}
