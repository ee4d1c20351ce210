//! A few events that led to something, in their order, with the messages between them.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::svg::{Area, Pen, STYLE, escape, width};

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

const MARKS: &str = ".dot{fill:#0b5cad}.dot-blamed{fill:#b91c1c}\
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
    let labels: Vec<Vec<String>> = all.iter().map(|one| lines(&one.says)).collect();
    let mut x = LEFT + GAP;
    let mut columns = Vec::new();
    for label in &labels {
        let longest = label.iter().map(|line| line.chars().count()).max().unwrap_or(0);
        let room = width(longest.max(12));
        columns.push(x + room / 2);
        x += room + GAP;
    }
    let bottom = TOP + LANE * i32::try_from(processes.len()).unwrap_or(1) - LANE / 2;
    let title = width(heading.chars().count()) * 3 / 2 + 48;
    let across = (x + 24).max(title).max(width(because.chars().count()) + 48);
    let mut pen = Pen::default();
    let label = escape(&format!("{heading}. {because}"));
    pen.raw(&format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" role=\"img\" aria-label=\"{label}\" \
         viewBox=\"0 0 {across} {0}\" width=\"{across}\" height=\"{0}\">",
        bottom + 44
    ));
    pen.raw(&format!("<style>{STYLE}{MARKS}</style>"));
    pen.rect("ground", Area { x: 0, y: 0, width: across, height: bottom + 44 }, 0);
    pen.text("heading", 24, 34, heading);
    pen.text("quiet sans", 24, 58, because);
    let lane = |name: &str| {
        let at = processes.iter().position(|process| *process == name).unwrap_or(0);
        TOP + LANE * i32::try_from(at).unwrap_or(0)
    };
    for name in &processes {
        pen.text("process", LEFT - 12, lane(name) + 5, name);
        pen.line("life", [LEFT, lane(name), x, lane(name)], "");
    }
    for ((one, label), x) in all.iter().zip(&labels).zip(columns) {
        moment(&mut pen, one, label, [x, bottom], lane);
    }
    pen.raw("</svg>");
    pen.out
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
    pen.open("event", "");
    pen.title(&format!("{}, {}: {}", one.when, one.process, one.says));
    let mut goes_up = false;
    if let Some(way) = &one.way {
        let (other, step) = match way {
            Way::To(other) => (lane(other), GAP),
            Way::From(other) => (lane(other), -GAP),
        };
        goes_up = other < y;
        let far = [x + step, other];
        // What arrives ends at the edge of the mark.
        let edge = if goes_up { y - 5 } else { y + 5 };
        let ends = match way {
            Way::To(_) => [[x, y], far],
            Way::From(_) => [far, [x, edge]],
        };
        pen.line(&of("way"), [ends[0][0], ends[0][1], ends[1][0], ends[1][1]], "");
        tip(pen, &of("dot"), ends);
    }
    pen.raw(&format!("<circle class=\"{}\" cx=\"{x}\" cy=\"{y}\" r=\"5\"/>", of("dot")));
    // The label is on the side where no message is.
    let rows = i32::try_from(label.len()).unwrap_or(1);
    let first = if goes_up { y + 22 } else { y - 12 - 14 * (rows - 1) };
    for (row, line) in (0..).zip(label) {
        pen.text(&of("what"), x, first + 14 * row, line);
    }
    pen.text("when", x, bottom + 24, &one.when);
    pen.close();
}

/// The tip of an arrow, half the size of a label away from where it ends.
fn tip(pen: &mut Pen, class: &str, [[x1, y1], [x2, y2]]: [[i32; 2]; 2]) {
    let down = if y2 > y1 { -1 } else { 1 };
    // The lines are steep: the tip leans as they do.
    let lean = (x2 - x1) * 12 / (y2 - y1).abs().max(1);
    let (base_x, base_y) = (x2 - lean, y2 + 12 * down);
    pen.raw(&format!(
        "<path class=\"{class}\" d=\"M{x2} {y2}L{} {base_y}L{} {base_y}Z\"/>",
        base_x - 5,
        base_x + 5
    ));
}

/// A label in lines.
fn lines(text: &str) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match all.last_mut() {
            Some(line) if line.chars().count() + word.chars().count() < LINE => {
                line.push(' ');
                line.push_str(word);
            }
            _ => all.push(word.into()),
        }
    }
    all
}
