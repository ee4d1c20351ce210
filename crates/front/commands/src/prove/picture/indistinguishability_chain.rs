//! Draws an indistinguishability chain as a column of space-time diagrams, highlighting what
//! changes from each execution to the next.

use quorate_diagram::svg_writer::{Rect, SvgWriter};
use quorate_prover::{ChainLink, MessageOutcome, Question, ReplayedExecution};

use super::chain_text::{describe_faults, validity_reason};
use super::style::{arrow, input_circle, titled};

/// The maximum number of executions in an indistinguishability chain that is drawn in full.
const SHOWN_MAX: usize = 24;

const LEFT: i32 = 24;
const TOP: i32 = 70;
/// The x coordinate at which the processes' lifelines start in the SVG space-time diagrams.
const START: i32 = 74;
const ROUND_WIDTH: i32 = 96;
const LANE_HEIGHT: i32 = 30;

/// Draws an indistinguishability chain of executions as SVG under a title. A long chain is
/// abridged, with a note.
pub(crate) fn chain_svg(question: &Question, chain: &[ChainLink], title: &str) -> String {
    let (n, rounds) = (i32::from(question.n), i32::from(question.rounds));
    let end = START + rounds * ROUND_WIDTH;
    // Leave room for the "same in run" captions.
    let text = end + 160;
    let width = (text + 470).max(820);
    let row = (n * LANE_HEIGHT + 44).max(110);
    let mut pen = SvgWriter::default();
    pen.text(
        "quiet",
        LEFT,
        48,
        "blue: sees the same as in the next run, so it decides the same; orange: differs from \
         the run above",
    );
    let mut y = TOP;
    let mut above: Option<(usize, ReplayedExecution)> = None;
    let head = if chain.len() <= SHOWN_MAX { chain.len() } else { SHOWN_MAX - 3 };
    let tail = if chain.len() <= SHOWN_MAX { chain.len() } else { chain.len() - 3 };
    for (at, link) in chain.iter().enumerate() {
        if at >= head && at < tail {
            if at == head {
                let left_out = format!("... {} more executions ...", tail - head);
                pen.text("strong", LEFT, y + 20, &left_out);
                y += 40;
            }
            above = None;
            continue;
        }
        let Some(scene) = ReplayedExecution::new(question, &link.execution) else { continue };
        let before = at.checked_sub(1).and_then(|before| chain[before].same);
        let slot = DiagramSlot { at, y, end, before, after: link.same };
        diagram(&mut pen, &scene, above.as_ref().map(|(_, scene)| scene), &slot);
        let mut line = y + 16;
        pen.text("strong", text, line, &format!("run {at}"));
        for part in describe_faults(&scene) {
            line += 17;
            pen.text("", text, line, &part);
        }
        if let Some(value) = scene.forced().filter(|_| at == 0 || at + 1 == chain.len()) {
            line += 19;
            pen.text("strong", text, line, &validity_reason(question, value));
        }
        if let Some((other, scene_above)) = &above {
            for p in 0..question.n {
                if scene.input(p) != scene_above.input(p) && scene.input(p).is_some() {
                    line += 17;
                    let now = scene.input(p).unwrap_or(0);
                    let what = format!("unlike in run {other}: p{p} proposes {now}");
                    pen.text("newtext", text, line, &what);
                }
            }
        }
        y += row.max(line - y + 30);
        above = Some((at, scene));
    }
    titled(pen, width, y, title)
}

/// The position of one execution's diagram, and its links to the previous and next executions. A
/// link is the process that cannot tell the two executions apart.
struct DiagramSlot {
    at: usize,
    y: i32,
    end: i32,
    before: Option<u16>,
    after: Option<u16>,
}

fn diagram(
    pen: &mut SvgWriter,
    scene: &ReplayedExecution,
    above: Option<&ReplayedExecution>,
    slot: &DiagramSlot,
) {
    let y = |p: u16| slot.y + 16 + LANE_HEIGHT * i32::from(p);
    for p in 0..scene.n() {
        let sides = [(slot.before, slot.at.wrapping_sub(1)), (slot.after, slot.at + 1)];
        let sides = sides.into_iter().filter(|(side, _)| *side == Some(p));
        let runs: Vec<String> = sides.map(|(_, run)| run.to_string()).collect();
        if runs.is_empty() {
            continue;
        }
        let band = Rect { x: START - 32, y: y(p) - 12, width: slot.end - START + 44, height: 24 };
        pen.rect("same", band, 5);
        let same = format!("same in run {}", runs.join(", "));
        pen.text("sametext", slot.end + 18, y(p) + 4, &same);
    }
    for p in 0..scene.n() {
        lifeline(pen, scene, above, p, y(p), slot.end);
    }
    for round in 1..=scene.rounds() {
        let x = START + (i32::from(round) - 1) * ROUND_WIDTH;
        for from in 0..scene.n() {
            for to in (0..scene.n()).filter(|to| *to != from) {
                let now = scene.delivery(round, from, to);
                let changed = above.is_some_and(|above| {
                    let before = above.delivery(round, from, to);
                    let quiet = |one| matches!(one, MessageOutcome::NotSent | MessageOutcome::Lost);
                    before != now && !(quiet(before) && quiet(now))
                });
                let ends = [x + 12, y(from), x + ROUND_WIDTH - 16, y(to)];
                message(pen, now, changed, ends);
            }
        }
    }
}

fn lifeline(
    pen: &mut SvgWriter,
    scene: &ReplayedExecution,
    above: Option<&ReplayedExecution>,
    p: u16,
    y: i32,
    end: i32,
) {
    pen.text("", LEFT - 10, y + 4, &format!("p{p}"));
    let crash = scene.crash_round(p).map(|round| START + (i32::from(round) - 1) * ROUND_WIDTH + 34);
    let stop = crash.unwrap_or(end);
    pen.line("life", [START - 10, y, stop, y]);
    if let Some(x) = crash {
        pen.line("gone", [x, y, end, y]);
        pen.cross("cross", x, y, 6);
    }
    input_circle(pen, START - 18, y, scene.input(p));
    let changed = above.is_some_and(|above| above.input(p) != scene.input(p));
    if changed {
        pen.line("new", [START - 27, y + 12, START - 9, y + 12]);
    }
}

fn message(
    pen: &mut SvgWriter,
    delivery: MessageOutcome,
    changed: bool,
    [x1, y1, x2, y2]: [i32; 4],
) {
    let new = |class| if changed { "new" } else { class };
    match delivery {
        MessageOutcome::NotSent => {}
        MessageOutcome::Delivered => arrow(pen, new("says"), [x1, y1, x2, y2]),
        MessageOutcome::Lie(_) => arrow(pen, new("lie"), [x1, y1, x2, y2]),
        MessageOutcome::Lost => {
            // Draw a lost message as a partial arrow.
            let (x, y) = (x1 + (x2 - x1) * 2 / 5, y1 + (y2 - y1) * 2 / 5);
            pen.line(new("lost"), [x1, y1, x, y]);
            pen.cross(new("lie"), x, y, 3);
        }
    }
}
