//! Draws a run of a library with one numbered row for each event.
//!
//! Its messages are long, and its maintainer needs all of them. So time runs down, the lifelines
//! are close together, and nothing is abridged.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind, Trace};

use crate::svg::figure;
use crate::svg_writer::{SvgWriter, width};
use crate::text_fit::{longest, one_line, wrap};

/// The columns from one lifeline to the next, and the fewest for a text.
const GAP: usize = 4;
const TEXT_MIN: usize = 40;

/// In a picture: the pixels between lifelines, rows and lines, and the characters of a line.
const LANE: i32 = 56;
const ROW: i32 = 24;
const LINE: i32 = 16;
const CHARACTERS: usize = 96;

const STYLE: &str = ".number{fill:#52606d;text-anchor:end}.name{text-anchor:middle}\
    .fact{fill:#0b5cad}.event{font-weight:600}";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Message,
    Timer,
    Call,
    Crash,
    Restart,
    Fact,
    /// A fact that shows the violation.
    Witness,
}

struct Row {
    kind: Kind,
    /// The number of its event from 1, or of the one before a crash or a fact.
    number: usize,
    from: u16,
    to: u16,
    text: String,
}

impl Row {
    fn label(&self) -> String {
        let is_numbered = !matches!(self.kind, Kind::Crash | Kind::Fact | Kind::Witness);
        if is_numbered { self.number.to_string() } else { String::new() }
    }
}

fn rows(trace: &Trace) -> Vec<Row> {
    let witnesses = Vec::from_iter(trace.footer.requirements.iter().flat_map(|one| &one.events));
    // For each message, the number of the event in which it was sent.
    let (mut rows, mut number, mut causes) = (Vec::<Row>::new(), 0, BTreeMap::new());
    let mut is_unnamed_call = false;
    for Event { i, process, kind, .. } in &trace.events {
        let (kind, from, text) = match (kind, rows.last_mut()) {
            (EventKind::Send { message, .. }, _) => {
                causes.insert(i, (number, message));
                continue;
            }
            (EventKind::Receive { from, sent } | EventKind::Duplicate { from, sent }, _)
                if from != process =>
            {
                let Some(&(cause, message)) = causes.get(sent) else { continue };
                let again =
                    if matches!(kind, EventKind::Duplicate { .. }) { "again: " } else { "" };
                let late = match cause {
                    0 => " (sent at the boot)".into(),
                    _ if cause + usize::from(trace.header.n) <= number => {
                        format!(" (sent in {cause})")
                    }
                    _ => String::new(),
                };
                (Kind::Message, from, format!("{again}{message}{late}"))
            }
            (EventKind::Timer { timer, .. }, _) => (Kind::Timer, process, format!("timer {timer}")),
            (EventKind::Request { request, .. }, _) => (Kind::Call, process, request.clone()),
            (EventKind::Restart { .. }, _) => {
                (Kind::Restart, process, "restarts from its disk".into())
            }
            (EventKind::Crash { .. }, _) => (Kind::Crash, process, "crashes".into()),
            // The first output of a call says which it is.
            (EventKind::Output { value }, Some(call))
                if is_unnamed_call && !witnesses.contains(&i) =>
            {
                (call.text, is_unnamed_call) = (format!("call {}", one_line(value)), false);
                continue;
            }
            (EventKind::Output { value }, _) if witnesses.contains(&i) => {
                (Kind::Witness, process, format!("✗ p{process}: {value}"))
            }
            (EventKind::Output { value }, _) => {
                (Kind::Fact, process, format!("· p{process}: {value}"))
            }
            _ => continue,
        };
        number += usize::from(!matches!(kind, Kind::Crash | Kind::Fact | Kind::Witness));
        is_unnamed_call = kind == Kind::Call;
        rows.push(Row { kind, number, from: *from, to: *process, text: one_line(&text) });
    }
    rows
}

/// Draws at most `events_max` events of a library's run for a terminal of `columns`.
pub fn listing(trace: &Trace, columns: usize, events_max: usize) -> String {
    let (n, rows) = (usize::from(trace.header.n), rows(trace));
    let names: String = (0..n).map(|id| format!("{:GAP$}", format!("p{id}"))).collect();
    let mut out = format!("      {}\n", names.trim_end());
    let (idle, room) = (lifelines(n, 0, 0, '│'), columns.saturating_sub(8 + GAP * n).max(TEXT_MIN));
    for row in rows.iter().take_while(|row| row.number <= events_max) {
        let symbol = match row.kind {
            Kind::Message | Kind::Restart => '●',
            Kind::Timer => '◆',
            Kind::Call => '○',
            Kind::Crash => '†',
            Kind::Fact | Kind::Witness => '│',
        };
        let first = lifelines(n, row.from.into(), row.to.into(), symbol);
        let text = wrap(&row.text, room).join(&format!("\n      {idle}  "));
        out += &format!("{:>4}  {first}{text}\n", row.label());
    }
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

/// Draws a library's run as a standalone SVG image.
pub fn listing_svg(trace: &Trace) -> String {
    let (Trace { header, footer, .. }, rows, mut pen) = (trace, rows(trace), SvgWriter::default());
    let violated = footer.requirements.iter().find(|one| !one.because.is_empty());
    let outcome = violated.map_or("one run".into(), |one| format!("{} is violated", one.name));
    let explanation = wrap(violated.map_or("", |one| &one.because), CHARACTERS);
    let texts = Vec::from_iter(rows.iter().map(|row| wrap(&row.text, CHARACTERS)));
    let height = |lines: &Vec<String>| ROW + LINE * (lines.len() as i32 - 1);
    let (x, mut y) = (|process: u16| 76 + LANE * i32::from(process), 96 + height(&explanation));
    let (left, bottom) = (x(header.n) - LANE / 2, y + texts.iter().map(height).sum::<i32>());
    for process in 0..header.n {
        pen.text("name", x(process), y - 22, &format!("p{process}"));
        pen.line("life", [x(process), y - 14, x(process), bottom - 10]);
    }
    for (row, lines) in rows.iter().zip(&texts) {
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
            Kind::Fact => pen.circle("fact", to, y, 3),
            Kind::Witness => pen.circle("violated", to, y, 5),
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
        STYLE,
        [right, bottom + 8],
    )
}
