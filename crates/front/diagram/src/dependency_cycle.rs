//! Draws a cycle in the dependency graph of transactions as SVG.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::svg::figure;
use crate::svg_writer::{Rect, SvgWriter, width};
use crate::text_fit::{longest, truncate, wrap};

/// A transaction in a dependency cycle.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CycleTransaction {
    /// The transaction's name in the picture, such as `T1`.
    pub name: String,
    /// Where the transaction occurs in the history, such as `process 3, line 12`.
    pub origin: String,
    /// The operations of the transaction, one per line.
    pub steps: Vec<String>,
}

/// An arrow in the picture of a dependency cycle: the dependency that orders a transaction before
/// the next one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DependencyArrow {
    /// The short label on the dependency's arrow, such as `rw x: 5`.
    pub label: String,
    /// A sentence that explains the dependency.
    pub explanation: String,
}

/// The maximum numbers of transactions, and of operations per transaction, that are drawn.
const TRANSACTIONS_MAX: usize = 12;
const STEPS_MAX: usize = 10;
/// The maximum lengths, in characters, of an operation and of a line beside an arrow.
const STEP_MAX: usize = 72;
const LINE_MAX: usize = 52;

const LEFT: i32 = 24;
const LINE_HEIGHT: i32 = 17;
/// The minimum vertical gap between two boxes, in pixels.
const BOX_GAP_MIN: i32 = 58;

const CYCLE_STYLE: &str = ".party{fill:#eaf3fb;stroke:#0b5cad;stroke-width:1.5}\
    .step{fill:#083f78}.back{stroke:#b91c1c;stroke-width:2;fill:none}.tip-lie{fill:#b91c1c}\
    .label{font-weight:700}.label-back{font-weight:700;fill:#991b1b}";

/// The text and position of the box that shows a transaction.
struct TransactionBox {
    name: String,
    origin: String,
    steps: Vec<String>,
    area: Rect,
}

/// Draws a dependency cycle from top to bottom, below a heading and an explanation. `arrows[i]`
/// leads from `all[i]` to the next transaction, and the last arrow leads back to the first. A long
/// cycle is abridged, with a note in the picture.
pub fn cycle_svg(
    heading: &str,
    explanation: &str,
    all: &[CycleTransaction],
    arrows: &[DependencyArrow],
) -> String {
    let (all, arrows) = elide_middle(all, arrows);
    let above = if explanation.is_empty() { Vec::new() } else { wrap(explanation, 96) };
    let top = 52 + 18 * i32::try_from(above.len()).unwrap_or(0);
    let boxes = lay_out(&all, &arrows, top);
    let right = LEFT + boxes.iter().map(|one| one.area.width).max().unwrap_or(0);
    let notes: Vec<Vec<String>> =
        arrows.iter().map(|one| wrap(&one.explanation, LINE_MAX)).collect();
    let label = |at: usize| arrows[at].label.chars().count().max(longest(&notes[at]));
    let back = arrows.len().checked_sub(1).filter(|_| !boxes.is_empty());
    let beside = (0..back.unwrap_or(0)).map(|at| LEFT + 58 + width(label(at))).max();
    let lane = beside.unwrap_or(0).max(right) + 26;
    let across = lane + 14 + back.map_or(0, |at| width(label(at))) + LEFT;
    let bottom = boxes.last().map_or(top, |last| last.area.y + last.area.height);
    let mut pen = SvgWriter::default();
    for one in &boxes {
        draw(&mut pen, one);
    }
    for (at, two) in boxes.windows(2).enumerate().take(notes.len()) {
        let [from, to] = [two[0].area.y + two[0].area.height, two[1].area.y];
        pen.arrow("arrow", [LEFT + 30, from, LEFT + 30, to - 1], Some("tip"));
        let height = LINE_HEIGHT * i32::try_from(notes[at].len()).unwrap_or(0);
        let middle = i32::midpoint(from, to) - height / 2 + 4;
        draw_edge_label(
            &mut pen,
            ["label", "quiet"],
            [LEFT + 46, middle],
            &arrows[at].label,
            &notes[at],
        );
    }
    if let (Some(at), Some(first), Some(last)) = (back, boxes.first(), boxes.last()) {
        let from = [last.area.x + last.area.width, last.area.y + last.area.height / 2];
        let to = [first.area.x + first.area.width, first.area.y + first.area.height / 2];
        pen.raw(&format!(
            "<path class=\"back\" d=\"M{},{} H{lane} V{} H{}\" marker-end=\"url(#tip-lie)\"/>",
            from[0],
            from[1],
            to[1],
            to[0] + 1
        ));
        let middle = i32::midpoint(from[1], to[1]);
        let classes = ["label-back", "quiet"];
        draw_edge_label(&mut pen, classes, [lane + 14, middle], &arrows[at].label, &notes[at]);
    }
    figure(pen, heading, &above, CYCLE_STYLE, [across, bottom + LEFT])
}

/// Shortens a long cycle by replacing the transactions in its middle with one placeholder.
fn elide_middle(
    all: &[CycleTransaction],
    arrows: &[DependencyArrow],
) -> (Vec<CycleTransaction>, Vec<DependencyArrow>) {
    let arrows = &arrows[..arrows.len().min(all.len())];
    if all.len() <= TRANSACTIONS_MAX || arrows.len() < all.len() {
        let all = all.iter().take(TRANSACTIONS_MAX).cloned().collect();
        return (all, arrows.iter().take(TRANSACTIONS_MAX).cloned().collect());
    }
    let (head, last) = (TRANSACTIONS_MAX - 2, all.len() - 1);
    let name = format!("{} more transactions", last - head);
    let origin = String::from("each precedes the next; not drawn");
    let rest = CycleTransaction { name, origin, steps: Vec::new() };
    (
        all[..head].iter().cloned().chain([rest, all[last].clone()]).collect(),
        arrows[..head].iter().chain(&arrows[last - 1..]).cloned().collect(),
    )
}

fn lay_out(all: &[CycleTransaction], arrows: &[DependencyArrow], top: i32) -> Vec<TransactionBox> {
    let mut y = top;
    let mut boxes: Vec<TransactionBox> = Vec::new();
    for (at, one) in all.iter().enumerate() {
        let mut steps: Vec<String> =
            one.steps.iter().take(STEPS_MAX).map(|step| truncate(step, STEP_MAX)).collect();
        if one.steps.len() > STEPS_MAX {
            steps.push(format!("and {} more", one.steps.len() - STEPS_MAX));
        }
        let (name, origin) = (truncate(&one.name, STEP_MAX), truncate(&one.origin, STEP_MAX));
        let title = width(name.chars().count()) * 5 / 4 + 14 + width(origin.chars().count());
        let across = title.max(width(longest(&steps))).max(150) + 24;
        let height = 34 + LINE_HEIGHT * i32::try_from(steps.len()).unwrap_or(0);
        boxes.push(TransactionBox {
            name,
            origin,
            steps,
            area: Rect { x: LEFT, y, width: across, height },
        });
        let lines = arrows.get(at).map_or(0, |arrow| wrap(&arrow.explanation, LINE_MAX).len());
        y += height + BOX_GAP_MIN.max(32 + LINE_HEIGHT * i32::try_from(lines).unwrap_or(0));
    }
    boxes
}

fn draw(pen: &mut SvgWriter, one: &TransactionBox) {
    pen.rect("party", one.area, 6);
    let (x, y) = (one.area.x + 12, one.area.y);
    pen.text("name", x, y + 21, &one.name);
    pen.text("role", x + 14 + width(one.name.chars().count()) * 5 / 4, y + 21, &one.origin);
    for (row, step) in (0..).zip(&one.steps) {
        pen.text("step", x, y + 41 + LINE_HEIGHT * row, step);
    }
}

fn draw_edge_label(
    pen: &mut SvgWriter,
    classes: [&str; 2],
    [x, y]: [i32; 2],
    label: &str,
    lines: &[String],
) {
    pen.text(classes[0], x, y, label);
    for (row, line) in (1..).zip(lines) {
        pen.text(classes[1], x, y + LINE_HEIGHT * row, line);
    }
}
