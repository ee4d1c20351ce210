//! Draws the client operations involved in a consistency violation as bars on a time axis.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::svg::figure;
use crate::svg_writer::{Rect, SvgWriter, width};

/// A client operation, from its invocation to its response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperationInterval {
    /// The client that invoked the operation.
    pub client: String,
    /// The text on the operation's bar: the operation and its result.
    pub label: String,
    /// The position of the invocation in the history, and its label on the time axis.
    pub invocation: (u64, String),
    /// The position and axis label of the response, or `None` if the operation never returned.
    pub response: Option<(u64, String)>,
    /// Whether this is the operation that violates the consistency model.
    pub is_violating: bool,
}

/// The origin of the first bar and the distance between lanes, in pixels.
const LEFT: i32 = 120;
const TOP: i32 = 84;
const LANE: i32 = 46;
/// The height in pixels of the bar that shows a client operation.
const BAR: i32 = 26;
/// The horizontal gaps before a bar that overlaps the previous one, and before one that follows it.
const OVERLAP_OFFSET: i32 = 26;
const SEQUENTIAL_GAP: i32 = 40;

const BAR_STYLE: &str = ".bar{fill:#eaf3fb;stroke:#0b5cad;stroke-width:1.5}\
    .bar-open{fill:#f5f7fa;stroke:#0b5cad;stroke-width:1.5;stroke-dasharray:5 4}\
    .bar-blamed{fill:#fdecea;stroke:#b91c1c;stroke-width:2.5}\
    .bar-text{fill:#083f78}.bar-blamed-text{fill:#991b1b;font-weight:700}\
    .guide{stroke:#b91c1c;stroke-width:1;stroke-dasharray:3 4}\
    .when{font-size:11px;fill:#52606d;text-anchor:middle}\
    .client{font-size:14px;font-weight:600;text-anchor:end}";

/// The lane and the horizontal extent of each operation's bar.
struct OperationBarLayout {
    lanes: Vec<(String, Vec<usize>)>,
    starts: Vec<i32>,
    /// The right edge of each bar. An operation without a response extends to the right margin.
    ends: Vec<i32>,
    right: i32,
}

impl OperationBarLayout {
    /// Lays out the bars so that they overlap exactly if the operations are concurrent. Lengths are
    /// not to scale.
    fn new(all: &[OperationInterval]) -> Self {
        let mut events: Vec<(u64, bool, usize)> = Vec::new();
        for (at, one) in all.iter().enumerate() {
            events.push((one.invocation.0, false, at));
            events.extend(one.response.iter().map(|(end, _)| (*end, true, at)));
        }
        events.sort_unstable();
        let label_width = |at: usize| width(all[at].label.chars().count()) + 20;
        let (mut starts, mut ends) = (alloc::vec![LEFT; all.len()], alloc::vec![None; all.len()]);
        let (mut x, mut answered) = (LEFT - OVERLAP_OFFSET, false);
        for (_, answer, at) in events {
            if answer {
                x = (x + OVERLAP_OFFSET).max(starts[at] + label_width(at));
                ends[at] = Some(x);
            } else {
                x += if answered { SEQUENTIAL_GAP } else { OVERLAP_OFFSET };
                starts[at] = x;
            }
            answered = answer;
        }
        let open = (0..all.len()).filter(|at| ends[*at].is_none());
        let right =
            open.map(|at| starts[at] + label_width(at)).max().unwrap_or(x).max(x + OVERLAP_OFFSET);
        let mut lanes: Vec<(String, Vec<usize>)> = Vec::new();
        for (at, one) in all.iter().enumerate() {
            // A client that continues after an operation without a response gets a new lane.
            let fits = |(name, lane): &(String, Vec<usize>)| {
                *name == one.client && lane.iter().all(|before| all[*before].response.is_some())
            };
            match lanes.iter_mut().find(|lane| fits(lane)) {
                Some((_, lane)) => lane.push(at),
                None => lanes.push((one.client.clone(), [at].into())),
            }
        }
        lanes.sort_by_key(|(name, lane)| (name.len(), name.clone(), lane.clone()));
        let ends = ends.into_iter().map(|end| end.unwrap_or(right)).collect();
        Self { lanes, starts, ends, right }
    }
}

/// Draws operations as bars, one lane per client, below a heading and an explanation.
pub fn intervals_svg(heading: &str, explanation: &str, all: &[OperationInterval]) -> String {
    let layout = OperationBarLayout::new(all);
    let bottom = TOP + LANE * i32::try_from(layout.lanes.len()).unwrap_or(1);
    let mut pen = SvgWriter::default();
    axis(&mut pen, &layout, all, bottom);
    for (row, (name, lane)) in (0..).zip(&layout.lanes) {
        let middle = TOP + LANE * row + LANE / 2;
        pen.text("client", LEFT - 34, middle + 5, name);
        pen.line("life", [LEFT - 22, middle, layout.right + 16, middle]);
        for at in lane {
            bar(&mut pen, &layout, &all[*at], *at, middle);
        }
    }
    figure(pen, heading, &[explanation.into()], BAR_STYLE, [layout.right + 76, bottom + 60])
}

fn bar(
    pen: &mut SvgWriter,
    layout: &OperationBarLayout,
    one: &OperationInterval,
    at: usize,
    middle: i32,
) {
    let (x, end) = (layout.starts[at], layout.ends[at]);
    let class = match (one.is_violating, one.response.is_some()) {
        (true, _) => "bar-blamed",
        (false, true) => "bar",
        (false, false) => "bar-open",
    };
    let open = if one.response.is_some() { "" } else { ", never answered" };
    pen.open_group("operation", "", &format!("{}: {}{open}", one.client, one.label));
    let area = Rect { x, y: middle - BAR / 2, width: end - x, height: BAR };
    pen.rect(class, area, 5);
    let text = if one.is_violating { "bar-blamed-text" } else { "bar-text" };
    pen.text(text, x + 9, middle + 4, &one.label);
    if one.response.is_none() {
        pen.text("quiet", layout.right + 20, middle + 4, "?");
    }
    pen.close_group();
}

/// Draws the time axis with its labels, and a vertical guide at the invocation of the violating
/// operation. Operations that end left of the guide precede the violating one in real time.
fn axis(pen: &mut SvgWriter, layout: &OperationBarLayout, all: &[OperationInterval], bottom: i32) {
    for (at, _) in all.iter().enumerate().filter(|(_, one)| one.is_violating) {
        let x = layout.starts[at];
        pen.line("guide", [x, TOP - 8, x, bottom + 8]);
    }
    let y = bottom + 8;
    pen.line("life", [LEFT - 22, y, layout.right + 16, y]);
    let mut marks: Vec<(i32, &str)> = Vec::new();
    for (at, one) in all.iter().enumerate() {
        marks.push((layout.starts[at], &one.invocation.1));
        marks.extend(one.response.iter().map(|(_, label)| (layout.ends[at], label.as_str())));
    }
    marks.sort_unstable();
    // A label that would overlap another moves down a row, or is omitted.
    let mut free = [i32::MIN; 2];
    for (x, label) in marks {
        pen.line("life", [x, y - 4, x, y + 4]);
        let half = width(label.chars().count()) / 2;
        if let Some(row) = free.iter().position(|end| x - half > *end) {
            free[row] = x + half + 4;
            pen.text("when", x, y + 20 + 15 * i32::try_from(row).unwrap_or(0), label);
        }
    }
    pen.text("legend", layout.right + 24, y + 4, "time");
}
