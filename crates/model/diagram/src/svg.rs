//! The space-time diagram as a picture: processes are horizontal lifelines, time runs to the right.

use alloc::format;
use alloc::string::String;

use quorate_trace::Trace;

use crate::fit::longest;
use crate::pen::{Pen, escape, width};
use crate::scene::Scene;
use crate::words;

mod lanes;
mod layout;
mod paint;
mod panel;
mod shapes;
mod timed;

use layout::Layout;
use timed::Plan;

pub(crate) const STYLE: &str = include_str!("page/svg.css");
/// The tips of arrows and the hatch of lies.
const DEFINITIONS: &str = include_str!("page/marks.svg");
/// What a picture of a run in time has beside these.
const TIMED_DEFINITIONS: &str = include_str!("page/timed-marks.svg");
pub(crate) const TIMED_STYLE: &str = include_str!("page/timed.css");

/// The room for a picture. What does not fit is left out, and the picture says so.
#[derive(Clone, Copy, Debug)]
struct Room {
    width: i32,
    messages: usize,
    rounds: usize,
}

/// A picture that is seen as a whole.
const SHEET: Room = Room { width: 6000, messages: 1500, rounds: 40 };
/// A picture in a page, which scrolls.
const SCROLL: Room = Room { width: 2_000_000, messages: 30_000, rounds: 2000 };

/// The lower edge of the heading.
const HEADING: i32 = layout::TOP - 40;

/// Draw a run as one standalone SVG picture with its verdict below. It brings its own light ground,
/// so that it reads the same on a dark page. A run too large is drawn in part, and the picture says
/// what is left out.
pub fn svg(trace: &Trace) -> String {
    let scene = Scene::new(trace);
    let (mut pen, width, end) = diagram(&scene, SHEET);
    let end = panel::verdict(&mut pen, &scene, width, end + 18) + 20;
    let timed = if scene.time.is_some() { TIMED_STYLE } else { "" };
    pen.finish(&label(&scene), &format!("{STYLE}{timed}"), [width, end])
}

/// The picture without verdict and style, for the page that has both in its own form.
pub(crate) fn inline(scene: &Scene<'_>) -> String {
    let (pen, width, end) = diagram(scene, SCROLL);
    // The page has the heading in its own form; wide pictures shrink to what can still be read.
    let (most, least) = (width * 5 / 4, width * 7 / 10);
    let attributes = format!(" id=\"picture\" style=\"max-width:{most}px;min-width:{least}px\"");
    pen.root(&label(scene), &attributes, [HEADING, width, end + 8])
}

/// Paints all but the verdict. Returns the pen, the width and the lower edge.
fn diagram(scene: &Scene<'_>, room: Room) -> (Pen, i32, i32) {
    let mut pen = Pen::default();
    pen.raw(&format!("<desc>{}</desc>", escape(&description(scene))));
    pen.raw(DEFINITIONS.trim());
    pen.text("heading", 24, 40, &words::heading(&scene.trace.header));
    pen.text("panel quiet cost-line", 24, 62, &words::cost(scene.trace));
    let (width, end) = if scene.time.is_some() {
        pen.raw(TIMED_DEFINITIONS.trim());
        let plan = Plan::new(scene, room);
        (plan.width, timed::diagram(&mut pen, scene, &plan))
    } else {
        let layout = Layout::new(scene, room);
        (layout.width, paint::diagram(&mut pen, scene, &layout))
    };
    (pen, width, end)
}

fn label(scene: &Scene<'_>) -> String {
    format!("Space-time diagram of {}", words::heading(&scene.trace.header))
}

/// Completes a figure with a heading and lines of explanation above it, and makes it wide enough
/// for them. `look` is added to the style sheet of runs.
pub(crate) fn figure(
    mut pen: Pen,
    heading: &str,
    because: &[String],
    look: &str,
    [across, height]: [i32; 2],
) -> String {
    pen.raw(DEFINITIONS.trim());
    pen.text("heading", 24, 34, heading);
    for (row, line) in (0..).zip(because) {
        pen.text("quiet sans", 24, 58 + 18 * row, line);
    }
    let text = (width(heading.chars().count()) * 3 / 2).max(width(longest(because)));
    let label = format!("{heading}. {}", because.join(" "));
    pen.finish(&label, &format!("{STYLE}{look}"), [across.max(text + 48), height])
}

/// What the picture shows, for whoever cannot see it.
fn description(scene: &Scene<'_>) -> String {
    let mut words = format!("{}. ", words::cost(scene.trace));
    for judged in &scene.trace.closing.requirements {
        words.push_str(&format!("{} {}. ", judged.name, judged.verdict));
        words.push_str(&judged.because);
        words.push(' ');
    }
    words.push_str(match scene.time {
        Some(_) => {
            "Each process is a horizontal line, with time from left to right; a message runs from \
             its sender when it is sent to its receiver when it arrives."
        }
        None => {
            "Each process is a horizontal line; messages run from their sender at the start of a \
             round to their receiver at its end."
        }
    });
    words
}
