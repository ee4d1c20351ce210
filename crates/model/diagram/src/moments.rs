//! A few events that led to something, in their order, with the messages between them.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::fit::{longest, wrap};
use crate::pen::{Pen, width};
use crate::svg::figure;

/// The other end of a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Way {
    /// The process that receives it.
    To(String),
    /// The process that sent it.
    From(String),
}

/// An event at a process.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Moment {
    /// The process.
    pub process: String,
    /// The event, or the text of the message.
    pub says: String,
    /// The other end of the message, if it is about one.
    pub way: Option<Way>,
    /// The place of the event in what it was read from.
    pub when: String,
    /// True if it is the one that is wrong.
    pub is_blamed: bool,
}

/// The places of the first lifeline and the first event, and the distance between lifelines.
const LEFT: i32 = 96;
const TOP: i32 = 138;
const LANE: i32 = 104;
/// The longest line of a label, in characters.
const LINE: usize = 26;
/// The room between two labels.
const GAP: i32 = 28;

const MARKS: &str = ".dot,.tip{fill:#0b5cad}.dot-blamed,.tip-lie{fill:#b91c1c}\
    .way{stroke:#0b5cad;stroke-width:1.5}.way-blamed{stroke:#b91c1c;stroke-width:2}\
    .what{fill:#083f78;text-anchor:middle}\
    .what-blamed{fill:#991b1b;font-weight:700;text-anchor:middle}\
    .when{font-size:11px;fill:#52606d;text-anchor:middle}\
    .process{font-size:14px;font-weight:600;text-anchor:end}";

/// Draws events, with what is to be said of them above. Processes are horizontal lines, and the
/// order of events runs to the right; lengths mean nothing.
pub fn moments_svg(heading: &str, because: &str, all: &[Moment]) -> String {
    let mut processes: Vec<&str> = Vec::new();
    for one in all {
        let other = one.way.iter().map(|way| match way {
            Way::To(other) | Way::From(other) => other.as_str(),
        });
        processes.extend([one.process.as_str()].into_iter().chain(other));
    }
    processes.sort_unstable_by_key(|name| (name.len(), *name));
    processes.dedup();
    let labels: Vec<Vec<String>> = all.iter().map(|one| wrap(&one.says, LINE)).collect();
    let mut x = LEFT + GAP;
    let mut columns = Vec::new();
    for label in &labels {
        let room = width(longest(label).max(12));
        columns.push(x + room / 2);
        x += room + GAP;
    }
    let bottom = TOP + LANE * i32::try_from(processes.len()).unwrap_or(1) - LANE / 2;
    let mut pen = Pen::default();
    let lane = |name: &str| {
        let at = processes.iter().position(|process| *process == name).unwrap_or(0);
        TOP + LANE * i32::try_from(at).unwrap_or(0)
    };
    for name in &processes {
        pen.text("process", LEFT - 12, lane(name) + 5, name);
        pen.line("life", [LEFT, lane(name), x, lane(name)]);
    }
    for ((one, label), x) in all.iter().zip(&labels).zip(columns) {
        moment(&mut pen, one, label, [x, bottom], lane);
    }
    figure(pen, heading, &[because.into()], MARKS, [x + 24, bottom + 44])
}

fn moment(
    pen: &mut Pen,
    one: &Moment,
    label: &[String],
    [x, bottom]: [i32; 2],
    lane: impl Fn(&str) -> i32,
) {
    let y = lane(&one.process);
    let of = |class: &str| format!("{class}{}", if one.is_blamed { "-blamed" } else { "" });
    pen.open("event", "", &format!("{}, {}: {}", one.when, one.process, one.says));
    let mut goes_up = false;
    if let Some(way) = &one.way {
        let (Way::To(other) | Way::From(other)) = way;
        let other = lane(other);
        goes_up = other < y;
        let ends = match way {
            Way::To(_) => [x, y, x + GAP, other],
            // What arrives ends at the edge of the mark.
            Way::From(_) => [x - GAP, other, x, if goes_up { y - 5 } else { y + 5 }],
        };
        pen.arrow(&of("way"), ends, Some(if one.is_blamed { "tip-lie" } else { "tip" }));
    }
    pen.circle(&of("dot"), x, y, 5);
    // The label is on the side where no message is.
    let rows = i32::try_from(label.len()).unwrap_or(1);
    let first = if goes_up { y + 22 } else { y - 12 - 14 * (rows - 1) };
    for (row, line) in (0..).zip(label) {
        pen.text(&of("what"), x, first + 14 * row, line);
    }
    pen.text("when", x, bottom + 24, &one.when);
    pen.close();
}
