//! Draws the few log events that led to a violation as a space-time diagram.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::svg::figure;
use crate::svg_writer::{SvgWriter, width};
use crate::text_fit::{longest, wrap};

/// The process at the other end of a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MessagePeer {
    /// The event sends a message to the process with this name.
    To(String),
    /// The event receives a message from the process with this name.
    From(String),
}

/// An event of one process, read from a log, to be drawn in a space-time diagram.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogExcerptEvent {
    /// The process at which the event occurs.
    pub process: String,
    /// A description of the event, or the content of the message.
    pub text: String,
    /// The other process, if the event sends or receives a message.
    pub peer: Option<MessagePeer>,
    /// The location of the event in the log it was read from.
    pub location: String,
    /// Whether this is the event that violates a rule.
    pub is_blamed: bool,
}

/// The origin of the first lifeline and the distance between lifelines, in pixels.
const LEFT: i32 = 96;
const TOP: i32 = 138;
const LANE: i32 = 104;
/// The longest line of a label, in characters.
const LABEL_LINE_MAX: usize = 26;
/// The horizontal gap between the labels of two consecutive events, in pixels.
const GAP: i32 = 28;

const EXCERPT_STYLE: &str = ".dot,.tip{fill:#0b5cad}.dot-blamed,.tip-lie{fill:#b91c1c}\
    .way{stroke:#0b5cad;stroke-width:1.5}.way-blamed{stroke:#b91c1c;stroke-width:2}\
    .what{fill:#083f78;text-anchor:middle}\
    .what-blamed{fill:#991b1b;font-weight:700;text-anchor:middle}\
    .when{font-size:11px;fill:#52606d;text-anchor:middle}\
    .process{font-size:14px;font-weight:600;text-anchor:end}";

/// Draws log events below a heading and an explanation. Processes are horizontal lifelines, and
/// events are ordered from left to right. Distances are not to scale.
pub fn log_excerpt_svg(heading: &str, explanation: &str, all: &[LogExcerptEvent]) -> String {
    let mut processes: Vec<&str> = Vec::new();
    for one in all {
        let other = one.peer.iter().map(|peer| match peer {
            MessagePeer::To(other) | MessagePeer::From(other) => other.as_str(),
        });
        processes.extend([one.process.as_str()].into_iter().chain(other));
    }
    processes.sort_unstable_by_key(|name| (name.len(), *name));
    processes.dedup();
    let labels: Vec<Vec<String>> = all.iter().map(|one| wrap(&one.text, LABEL_LINE_MAX)).collect();
    let mut x = LEFT + GAP;
    let mut columns = Vec::new();
    for label in &labels {
        let room = width(longest(label).max(12));
        columns.push(x + room / 2);
        x += room + GAP;
    }
    let bottom = TOP + LANE * i32::try_from(processes.len()).unwrap_or(1) - LANE / 2;
    let mut pen = SvgWriter::default();
    let lane = |name: &str| {
        let at = processes.iter().position(|process| *process == name).unwrap_or(0);
        TOP + LANE * i32::try_from(at).unwrap_or(0)
    };
    for name in &processes {
        pen.text("process", LEFT - 12, lane(name) + 5, name);
        pen.line("life", [LEFT, lane(name), x, lane(name)]);
    }
    for ((one, label), x) in all.iter().zip(&labels).zip(columns) {
        draw_event(&mut pen, one, label, [x, bottom], lane);
    }
    figure(pen, heading, &[explanation.into()], EXCERPT_STYLE, [x + 24, bottom + 44])
}

fn draw_event(
    pen: &mut SvgWriter,
    one: &LogExcerptEvent,
    label: &[String],
    [x, bottom]: [i32; 2],
    lane: impl Fn(&str) -> i32,
) {
    let y = lane(&one.process);
    let of = |class: &str| format!("{class}{}", if one.is_blamed { "-blamed" } else { "" });
    pen.open_group("event", "", &format!("{}, {}: {}", one.location, one.process, one.text));
    let mut goes_up = false;
    if let Some(peer) = &one.peer {
        let (MessagePeer::To(other) | MessagePeer::From(other)) = peer;
        let other = lane(other);
        goes_up = other < y;
        let ends = match peer {
            MessagePeer::To(_) => [x, y, x + GAP, other],
            // An incoming arrow ends at the edge of the dot.
            MessagePeer::From(_) => [x - GAP, other, x, if goes_up { y - 5 } else { y + 5 }],
        };
        pen.arrow(&of("way"), ends, Some(if one.is_blamed { "tip-lie" } else { "tip" }));
    }
    pen.circle(&of("dot"), x, y, 5);
    // Put the label on the side opposite the arrow.
    let rows = i32::try_from(label.len()).unwrap_or(1);
    let first = if goes_up { y + 22 } else { y - 12 - 14 * (rows - 1) };
    for (row, line) in (0..).zip(label) {
        pen.text(&of("what"), x, first + 14 * row, line);
    }
    pen.text("when", x, bottom + 24, &one.location);
    pen.close_group();
}
