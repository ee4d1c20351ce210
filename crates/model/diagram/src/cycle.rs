//! Transactions each of which comes before the next one, and the last before the first.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::fit::{cut, longest, wrap};
use crate::pen::{Area, Pen, width};
use crate::svg::figure;

/// A transaction of a cycle.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Transaction {
    /// Its name in the picture: `T1`.
    pub name: String,
    /// Whose it is, or where it stands: `process 3, line 12`.
    pub about: String,
    /// Its steps, one line each.
    pub steps: Vec<String>,
}

/// The reason why a transaction comes before the next one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Arrow {
    /// In short: `rw x: 5`.
    pub label: String,
    /// In words.
    pub because: String,
}

/// The most transactions, and steps of each, that are drawn.
const DRAWN_MAX: usize = 12;
const STEPS_MAX: usize = 10;
/// The most characters of a step, and of a line of text beside an arrow.
const STEP_MAX: usize = 72;
const LINE_MAX: usize = 52;

const LEFT: i32 = 24;
/// The height of a line of text.
const LINE: i32 = 17;
/// The least height between two boxes.
const BETWEEN: i32 = 58;

const LOOK: &str = ".party{fill:#eaf3fb;stroke:#0b5cad;stroke-width:1.5}\
    .step{fill:#083f78}.back{stroke:#b91c1c;stroke-width:2;fill:none}.tip-lie{fill:#b91c1c}\
    .label{font-weight:700}.label-back{font-weight:700;fill:#991b1b}";

/// A box, and where it is.
struct Placed {
    name: String,
    about: String,
    steps: Vec<String>,
    area: Area,
}

/// Draws a cycle from top to bottom and back, with what is to be said of it above. The arrow at
/// each place leads from the transaction there to the next one. A cycle too large is drawn in part,
/// and the picture says so.
pub fn cycle_svg(heading: &str, because: &str, all: &[Transaction], arrows: &[Arrow]) -> String {
    let (all, arrows) = shortened(all, arrows);
    let above = if because.is_empty() { Vec::new() } else { wrap(because, 96) };
    let top = 52 + 18 * i32::try_from(above.len()).unwrap_or(0);
    let boxes = placed(&all, &arrows, top);
    let right = LEFT + boxes.iter().map(|one| one.area.width).max().unwrap_or(0);
    let notes: Vec<Vec<String>> = arrows.iter().map(|one| wrap(&one.because, LINE_MAX)).collect();
    let label = |at: usize| arrows[at].label.chars().count().max(longest(&notes[at]));
    let back = arrows.len().checked_sub(1).filter(|_| !boxes.is_empty());
    let beside = (0..back.unwrap_or(0)).map(|at| LEFT + 58 + width(label(at))).max();
    let lane = beside.unwrap_or(0).max(right) + 26;
    let across = lane + 14 + back.map_or(0, |at| width(label(at))) + LEFT;
    let bottom = boxes.last().map_or(top, |last| last.area.y + last.area.height);
    let mut pen = Pen::default();
    for one in &boxes {
        draw(&mut pen, one);
    }
    for (at, two) in boxes.windows(2).enumerate().take(notes.len()) {
        let [from, to] = [two[0].area.y + two[0].area.height, two[1].area.y];
        pen.arrow("arrow", [LEFT + 30, from, LEFT + 30, to - 1], Some("tip"));
        let height = LINE * i32::try_from(notes[at].len()).unwrap_or(0);
        let middle = i32::midpoint(from, to) - height / 2 + 4;
        note(&mut pen, ["label", "quiet"], [LEFT + 46, middle], &arrows[at].label, &notes[at]);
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
        note(&mut pen, classes, [lane + 14, middle], &arrows[at].label, &notes[at]);
    }
    figure(pen, heading, &above, LOOK, [across, bottom + LEFT])
}

/// The beginning and the end of what is too long, with one box for all between.
fn shortened(all: &[Transaction], arrows: &[Arrow]) -> (Vec<Transaction>, Vec<Arrow>) {
    let arrows = &arrows[..arrows.len().min(all.len())];
    if all.len() <= DRAWN_MAX || arrows.len() < all.len() {
        let all = all.iter().take(DRAWN_MAX).cloned().collect();
        return (all, arrows.iter().take(DRAWN_MAX).cloned().collect());
    }
    let (head, last) = (DRAWN_MAX - 2, all.len() - 1);
    let name = format!("{} transactions more", last - head);
    let about = String::from("each before the next, and not drawn");
    let rest = Transaction { name, about, steps: Vec::new() };
    (
        all[..head].iter().cloned().chain([rest, all[last].clone()]).collect(),
        arrows[..head].iter().chain(&arrows[last - 1..]).cloned().collect(),
    )
}

fn placed(all: &[Transaction], arrows: &[Arrow], top: i32) -> Vec<Placed> {
    let mut y = top;
    let mut boxes: Vec<Placed> = Vec::new();
    for (at, one) in all.iter().enumerate() {
        let mut steps: Vec<String> =
            one.steps.iter().take(STEPS_MAX).map(|step| cut(step, STEP_MAX)).collect();
        if one.steps.len() > STEPS_MAX {
            steps.push(format!("and {} steps more", one.steps.len() - STEPS_MAX));
        }
        let (name, about) = (cut(&one.name, STEP_MAX), cut(&one.about, STEP_MAX));
        let title = width(name.chars().count()) * 5 / 4 + 14 + width(about.chars().count());
        let across = title.max(width(longest(&steps))).max(150) + 24;
        let height = 34 + LINE * i32::try_from(steps.len()).unwrap_or(0);
        boxes.push(Placed { name, about, steps, area: Area { x: LEFT, y, width: across, height } });
        let lines = arrows.get(at).map_or(0, |arrow| wrap(&arrow.because, LINE_MAX).len());
        y += height + BETWEEN.max(32 + LINE * i32::try_from(lines).unwrap_or(0));
    }
    boxes
}

fn draw(pen: &mut Pen, one: &Placed) {
    pen.rect("party", one.area, 6);
    let (x, y) = (one.area.x + 12, one.area.y);
    pen.text("name", x, y + 21, &one.name);
    pen.text("role", x + 14 + width(one.name.chars().count()) * 5 / 4, y + 21, &one.about);
    for (row, step) in (0..).zip(&one.steps) {
        pen.text("step", x, y + 41 + LINE * row, step);
    }
}

/// The text beside an arrow.
fn note(pen: &mut Pen, classes: [&str; 2], [x, y]: [i32; 2], label: &str, lines: &[String]) {
    pen.text(classes[0], x, y, label);
    for (row, line) in (1..).zip(lines) {
        pen.text(classes[1], x, y + LINE * row, line);
    }
}
