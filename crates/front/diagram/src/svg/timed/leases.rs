//! Draws the bars of attributes below the lifelines of a run with clocks, and explains them.

use alloc::format;
use alloc::string::String;

use super::super::shapes;
use super::layout::{BARS_TOP, TRACK_HEIGHT, TimedLayout};
use crate::bars::{Bar, BarKind};
use crate::svg_writer::{Rect, SvgWriter, width};
use crate::text_fit;
use crate::time_format::TimeFormat;
use crate::trace_index::TraceIndex;

/// How many pixels a bar that has not ended reaches beyond the end of the run.
const OVERHANG: i32 = 112;
/// The width of a bar that takes no time.
const WIDTH_MIN: i32 = 3;
/// The fewest characters that are worth writing into a bar.
const CHARACTERS_MIN: usize = 4;
const LEGEND_ROW: i32 = 20;

/// Draws the bars of the attributes, and the line at which the run ends.
pub(super) fn bars(pen: &mut SvgWriter, scene: &TraceIndex<'_>, plan: &TimedLayout<'_>) {
    let last = plan.x(plan.until);
    if plan.until == scene.end_time() {
        pen.line("round-line", [last, plan.lanes.top - 22, last, plan.lanes.bottom() + 4]);
        pen.text("round", last + 6, plan.lanes.top - 12, "the run ends");
    }

    for bar in scene.bars.all.iter().filter(|bar| bar.process < plan.lanes.shown) {
        // A pause has no track, because it is drawn on the lifeline.
        let Some(track) = plan.track(bar) else { continue };
        let (since, until) = (scene.when(bar.start), bar.end.map(|(_, time)| time));
        if since > plan.until || until.is_some_and(|until| until < plan.since) {
            continue;
        }

        let x = plan.x(since);
        let right = until.map_or((last + OVERHANG).min(plan.end), |until| plan.x(until));
        let y = plan.lanes.y(bar.process) + BARS_TOP + track * TRACK_HEIGHT;
        let area = Rect { x, y, width: (right - x).max(WIDTH_MIN), height: TRACK_HEIGHT - 2 };
        shapes::open(pen, bar.start, &tooltip(scene, bar));
        pen.rect(class(bar.kind), area, 2);

        let room = usize::try_from((area.width - 6) / (width(1) - 1)).unwrap_or(0);
        let whole = if bar.kind == BarKind::Flag { bar.attribute.into() } else { bar.assignment() };
        if room >= CHARACTERS_MIN {
            pen.text("bar-text", x + 5, y + 11, &text_fit::truncate(&whole, room));
        }
        pen.close_group();
    }
}

fn class(kind: BarKind) -> &'static str {
    if kind == BarKind::Flag { "flag" } else { "deadline" }
}

fn tooltip(scene: &TraceIndex<'_>, bar: &Bar<'_>) -> String {
    let clock = TimeFormat::from_header(&scene.trace.header);
    let (name, since) = (scene.name(bar.process), clock.duration(scene.when(bar.start)));
    let until = bar.end.map_or("the end of the run".into(), |(_, time)| clock.duration(time));
    format!("{name}: {}\nfrom {since} to {until}", bar.assignment())
}

/// Explains the bars and the times below the rest of the legend, and returns the lower edge.
pub(super) fn legend(pen: &mut SvgWriter, scene: &TraceIndex<'_>, mut y: i32) -> i32 {
    for &(kind, attribute) in &scene.bars.attributes {
        y += LEGEND_ROW;
        let attribute = shapes::short_label(attribute);
        let meaning = match kind {
            BarKind::Flag => format!("“{attribute}” is true"),
            _ => format!("the clock of the process has not reached the instant in “{attribute}”"),
        };
        pen.rect(class(kind), Rect { x: 24, y: y - 14, width: 30, height: 12 }, 2);
        pen.text("legend", 62, y - 4, &meaning);
    }

    y += LEGEND_ROW;
    let times = "Below each step are the true time and the clock of its process. The axis is \
        stretched where steps are close.";
    pen.text("legend", 24, y - 4, times);
    y + 4
}
