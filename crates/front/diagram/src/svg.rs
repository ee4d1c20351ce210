//! Renders the space-time diagram as SVG, with horizontal lifelines and time from left to right.

use alloc::format;
use alloc::string::String;

use quorate_trace::Trace;

use crate::describe;
use crate::svg_writer::{SvgWriter, escape, width};
use crate::text_fit::longest;
use crate::trace_index::TraceIndex;

mod footer;
mod lanes;
mod round_layout;
mod rounds;
mod shapes;
mod timed;

use round_layout::RoundLayout;
use timed::TimedLayout;

pub(crate) const STYLE: &str = include_str!("page/svg.css");
/// SVG definitions of the arrowheads and of the hatching that marks lies.
const DEFINITIONS: &str = include_str!("page/marks.svg");
/// Additional SVG definitions for timed runs.
const TIMED_DEFINITIONS: &str = include_str!("page/timed-marks.svg");
pub(crate) const TIMED_STYLE: &str = include_str!("page/timed.css");
pub(crate) const CLOCKS_STYLE: &str = include_str!("page/clocks.css");

/// The size limits of a diagram. Whatever exceeds them is omitted, with a note.
#[derive(Clone, Copy, Debug)]
struct DiagramSizeLimits {
    width: i32,
    messages: usize,
    rounds: usize,
}

/// The size limits of a diagram that is a standalone SVG image, viewed as a whole.
const STANDALONE_LIMITS: DiagramSizeLimits =
    DiagramSizeLimits { width: 6000, messages: 1500, rounds: 40 };
/// The size limits of a diagram that is embedded in a scrollable HTML page.
const PAGE_LIMITS: DiagramSizeLimits =
    DiagramSizeLimits { width: 2_000_000, messages: 30_000, rounds: 2000 };

const HEADING_BOTTOM: i32 = round_layout::TOP - 40;

/// Draws a run as a standalone SVG image with the verdict below. The image has its own light
/// background, so it is legible on a dark page. A run that is too large is drawn in part, with a
/// note.
pub fn svg(trace: &Trace) -> String {
    let scene = TraceIndex::new(trace);
    let (mut pen, width, end) = diagram(&scene, STANDALONE_LIMITS);
    let end = footer::verdict(&mut pen, &scene, width, end + 18) + 20;
    let timed = if scene.time.is_some() { TIMED_STYLE } else { "" };
    let clocks = if scene.clocks().is_some() { CLOCKS_STYLE } else { "" };
    pen.finish(&label(&scene), &format!("{STYLE}{timed}{clocks}"), [width, end])
}

/// Draws the diagram without verdict and style sheet, for embedding in the HTML page.
pub(crate) fn inline(scene: &TraceIndex<'_>) -> String {
    let (pen, width, end) = diagram(scene, PAGE_LIMITS);
    // The page has its own heading. Wide diagrams shrink only as far as they remain legible.
    let (most, least) = (width * 5 / 4, width * 7 / 10);
    let attributes = format!(" id=\"picture\" style=\"max-width:{most}px;min-width:{least}px\"");
    pen.root(&label(scene), &attributes, [HEADING_BOTTOM, width, end + 8])
}

/// Draws the space-time diagram of a run, without the verdict. Returns the SVG writer, the width
/// and the y coordinate of the lower edge.
fn diagram(scene: &TraceIndex<'_>, limits: DiagramSizeLimits) -> (SvgWriter, i32, i32) {
    let mut pen = SvgWriter::default();
    pen.raw(&format!("<desc>{}</desc>", escape(&description(scene))));
    pen.raw(DEFINITIONS.trim());
    pen.text("heading", 24, 40, &describe::heading(&scene.trace.header));
    pen.text("panel quiet cost-line", 24, 62, &describe::cost_and_clocks(scene));
    let (width, end) = if scene.time.is_some() {
        pen.raw(TIMED_DEFINITIONS.trim());
        let plan = TimedLayout::new(scene, limits);
        (plan.width, timed::diagram(&mut pen, scene, &plan))
    } else {
        let layout = RoundLayout::new(scene, limits);
        (layout.width, rounds::diagram(&mut pen, scene, &layout))
    };
    (pen, width, end)
}

fn label(scene: &TraceIndex<'_>) -> String {
    format!("Space-time diagram of {}", describe::heading(&scene.trace.header))
}

/// Completes a figure with a heading and lines of explanation above it, and widens it to fit them.
/// `extra_style` is appended to the common style sheet.
pub(crate) fn figure(
    mut pen: SvgWriter,
    heading: &str,
    explanation: &[String],
    extra_style: &str,
    [across, height]: [i32; 2],
) -> String {
    pen.raw(DEFINITIONS.trim());
    pen.text("heading", 24, 34, heading);
    for (row, line) in (0..).zip(explanation) {
        pen.text("quiet sans", 24, 58 + 18 * row, line);
    }
    let text = (width(heading.chars().count()) * 3 / 2).max(width(longest(explanation)));
    let label = format!("{heading}. {}", explanation.join(" "));
    pen.finish(&label, &format!("{STYLE}{extra_style}"), [across.max(text + 48), height])
}

/// Returns the text alternative of the diagram, for screen readers.
fn description(scene: &TraceIndex<'_>) -> String {
    let mut text = format!("{}. ", describe::cost(scene.trace));
    for result in &scene.trace.footer.requirements {
        text.push_str(&format!("{} {}. ", result.name, result.verdict));
        text.push_str(&result.because);
        text.push(' ');
    }
    text.push_str(match scene.time {
        Some(_) => {
            "Each process is a horizontal line, with time from left to right; a message runs from \
             its sender when it is sent to its receiver when it arrives."
        }
        None => {
            "Each process is a horizontal line; messages run from their sender at the start of a \
             round to their receiver at its end."
        }
    });
    text
}
