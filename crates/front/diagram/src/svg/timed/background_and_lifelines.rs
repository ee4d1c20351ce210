//! Draws the background of a timed diagram (axis, rounds, partitions), the lifelines and the steps.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind};

use super::super::shapes;
use super::layout::{PlacedStep, StepLabel, TimedLayout};
use super::partitions::PartitionInterval;
use crate::atomic_steps::phase_changes;
use crate::describe;
use crate::svg_writer::{Rect, SvgWriter, width};
use crate::text_fit;
use crate::time_format::TimeFormat;
use crate::trace_index::TraceIndex;

/// Draws the background: partitions, round boundaries, GST and the time axis.
pub(super) fn background(pen: &mut SvgWriter, scene: &TraceIndex<'_>, plan: &TimedLayout<'_>) {
    let (top, height) = (plan.lanes.top - 4, plan.lanes.bottom() - plan.lanes.top + 8);
    let start = plan.lanes.gutter;
    pen.rect("band", Rect { x: start, y: top, width: plan.end - start, height }, 0);
    draw_partitions(pen, plan);
    let mut free = 0;
    for (round, at) in plan.rounds(scene).into_iter().filter(|&(_, at)| plan.is_drawn(at)) {
        let x = plan.x(at);
        pen.line("round-line", [x, top, x, top + height]);
        let caption = format!("round {round}");
        if x >= free {
            pen.text("round", x + 4, plan.lanes.top - 12, &caption);
            free = x + width(caption.len()) + 12;
        }
    }
    for (at, text) in phase_changes(scene).into_iter().filter(|&(at, _)| plan.is_drawn(at)) {
        let x = plan.x(at);
        pen.line("calm", [x, top - 8, x, top + height]);
        let room = width(text.len());
        let (class, x) =
            if x + room > plan.end { ("calm-text before", x - 6) } else { ("calm-text", x + 6) };
        let y = if free > 0 { plan.lanes.top - 30 } else { plan.lanes.top - 12 };
        pen.text(class, x, y, &text);
    }
    for &(from, to) in &plan.scale.breaks {
        axis_break(pen, scene, plan, from, to);
    }
    axis(pen, scene, plan);
}

/// Shades the intervals during which links are cut, each with its caption.
fn draw_partitions(pen: &mut SvgWriter, plan: &TimedLayout<'_>) {
    let mut free = [0; 2];
    let drawn = |cut: &&PartitionInterval| {
        cut.from <= plan.until && cut.until.is_none_or(|until| until > plan.since)
    };
    for cut in plan.cuts.iter().filter(drawn) {
        let x = plan.x(cut.from);
        let end = cut.until.map_or(plan.end, |until| plan.x(until.min(plan.until)));
        let caption = text_fit::truncate(&cut.caption, 60);
        let row = if x >= free[0] { 0 } else { 1 };
        let y = plan.lanes.top - 12 - 18 * (plan.rows - 1 - row);
        let area = Rect {
            x,
            y: plan.lanes.top - 4,
            width: end - x,
            height: plan.lanes.bottom() - plan.lanes.top + 8,
        };
        shapes::open(pen, cut.at, &cut.caption);
        pen.rect("cut", area, 0);
        if x >= free[row as usize] {
            pen.text("cut-text", x + 2, y, &caption);
            free[row as usize] = x + width(caption.chars().count()) + 16;
        }
        pen.close_group();
    }
}

/// Draws a break in the time axis, labelled with the time that it skips.
fn axis_break(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    plan: &TimedLayout<'_>,
    from: u64,
    to: u64,
) {
    let (left, right) = (plan.x(from), plan.x(to));
    let middle = left + (right - left) / 2;
    let y = plan.lanes.bottom() + 14;
    for x in [middle - 3, middle + 3] {
        pen.line("axis", [x - 3, y + 6, x + 3, y - 6]);
    }
    let quiet =
        format!("{} pass", TimeFormat::from_header(&scene.trace.header).duration(to - from));
    pen.text("pass", middle, y + 22, &quiet);
}

fn axis(pen: &mut SvgWriter, scene: &TraceIndex<'_>, plan: &TimedLayout<'_>) {
    let y = plan.lanes.bottom() + 14;
    let start = plan.x(0);
    let mut x = start;
    for &(from, to) in &plan.scale.breaks {
        let middle = plan.x(from) + (plan.x(to) - plan.x(from)) / 2;
        pen.line("axis", [x, y, middle - 4, y]);
        x = middle + 4;
    }
    pen.line("axis", [x, y, plan.end, y]);
    let clock = TimeFormat::from_header(&scene.trace.header);
    let quiet: Vec<(i32, i32)> = plan
        .scale
        .breaks
        .iter()
        .map(|&(from, to)| {
            let middle = plan.x(from) + (plan.x(to) - plan.x(from)) / 2;
            (middle, width(clock.duration(to - from).chars().count() + 5) / 2)
        })
        .collect();
    for (at, x) in plan.scale.ticks(plan.unit_ticks, plan.delay_px) {
        pen.line("axis", [x, y - 4, x, y + 4]);
        let name = clock.duration(at);
        let half = width(name.chars().count()) / 2 + 6;
        if at > plan.until || quiet.iter().any(|(middle, wide)| (middle - x).abs() < half + wide) {
            continue;
        }
        pen.line("axis-far", [x, plan.lanes.top - 4, x, plan.lanes.bottom() + 4]);
        pen.text("axis-text", x, y + 22, &name);
    }
}

/// Draws the lifeline of a process, faded while it is down and hatched while it is paused.
pub(super) fn lifeline(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    plan: &TimedLayout<'_>,
    process: u16,
) {
    let y = plan.lanes.y(process);
    let mut since = plan.lanes.gutter;
    let mut up = true;
    let mut pauses: Vec<(&PlacedStep<'_>, &Event)> = Vec::new();
    for placed in plan.steps.iter().filter(|one| one.step.process == process) {
        for (_, event) in &placed.step.events {
            match event.kind {
                EventKind::Crash { .. } | EventKind::Restart { .. } => {
                    let class = if up { "life" } else { "dead" };
                    pen.line(class, [since, y, placed.x, y]);
                    (since, up) = (placed.x, matches!(event.kind, EventKind::Restart { .. }));
                }
                EventKind::Boot => {
                    pen.line("dead", [since, y, placed.x, y]);
                    since = placed.x;
                }
                EventKind::Pause { .. } => pauses.push((placed, event)),
                _ => {}
            }
        }
    }
    pen.line(if up { "life" } else { "dead" }, [since, y, plan.end, y]);
    for (placed, event) in pauses {
        let EventKind::Pause { ticks } = event.kind else { continue };
        let end = placed.step.time.saturating_add(ticks).min(plan.until);
        let wide = (plan.x(end) - placed.x).max(6);
        let at = placed.step.events[0].0;
        shapes::open(pen, at, &describe::event(scene, at, event));
        pen.rect("still", Rect { x: placed.x, y: y - 6, width: wide, height: 12 }, 2);
        pen.close_group();
    }
}

/// Writes the true time of a step and the clock of its process below the bars of its lane.
pub(super) fn stamp(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    plan: &TimedLayout<'_>,
    placed: &PlacedStep<'_>,
) {
    let Some([time, clock]) = &placed.stamp else { return };
    let (x, process) = (placed.x, placed.step.process);
    let y = plan.lanes.y(process) + plan.bars_height(process);

    shapes::open(pen, placed.step.events[0].0, &step_tooltip(scene, placed));
    pen.line("stamp-line", [x, y, x, y + 26]);
    pen.text("stamp", x + 4, y + 12, time);
    pen.text("stamp-clock", x + 4, y + 25, clock);
    pen.close_group();
}

/// Draws the symbol of a step on its lifeline, with a tooltip that lists its events.
pub(super) fn step(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    plan: &TimedLayout<'_>,
    placed: &PlacedStep<'_>,
) {
    let (step, x, y) = (&placed.step, placed.x, plan.lanes.y(placed.step.process));
    if step.process >= plan.lanes.shown {
        return;
    }
    let has =
        |wanted: fn(&EventKind) -> bool| step.events.iter().any(|(_, event)| wanted(&event.kind));
    shapes::open_all(pen, step.events.iter().map(|(at, _)| *at), &step_tooltip(scene, placed));
    if has(|what| matches!(what, EventKind::Crash { .. })) {
        pen.cross("crash", x, y, 7);
    } else if has(|what| matches!(what, EventKind::Boot | EventKind::Restart { .. })) {
        pen.path("rise", &format!("M{x},{y} l-5,8 h10 z"));
    } else if has(|what| matches!(what, EventKind::Timer { .. })) {
        shapes::timer(pen, x, y);
    } else if has(|what| matches!(what, EventKind::Flip { .. } | EventKind::FlipRecord { .. })) {
        shapes::bolt(pen, x, y);
    } else if has(|what| matches!(what, EventKind::Step { .. } | EventKind::Drift { .. })) {
        pen.circle("tick", x, y, 6);
        pen.path("hand", &format!("M{x},{} v4 h3", y - 4));
    } else if has_action(placed) {
        pen.circle("node", x, y, 3);
    } else if has(|what| matches!(what, EventKind::State { .. })) {
        pen.circle("tick", x, y, 3);
    } else {
        pen.circle("unseen", x, y, 5);
    }
    if has(|what| matches!(what, EventKind::Store { .. })) {
        pen.rect("disk", Rect { x: x - 8, y: y + 4, width: 6, height: 6 }, 1);
    }
    pen.close_group();
}

/// Returns whether a step contains anything other than arrivals, states, pauses and link events.
fn has_action(placed: &PlacedStep<'_>) -> bool {
    let quiet = |what: &EventKind| {
        matches!(
            what,
            EventKind::Receive { .. }
                | EventKind::Duplicate { .. }
                | EventKind::Missed { .. }
                | EventKind::Lost { .. }
                | EventKind::State { .. }
                | EventKind::Cut { .. }
                | EventKind::Heal { .. }
                | EventKind::Pause { .. }
        )
    };
    placed.step.events.iter().any(|(_, event)| !quiet(&event.kind))
}

/// Returns the tooltip of a step: its time, its events and the protocol rules that fired.
fn step_tooltip(scene: &TraceIndex<'_>, placed: &PlacedStep<'_>) -> String {
    let step = &placed.step;
    let clock = TimeFormat::from_header(&scene.trace.header);
    let mut lines = alloc::vec![clock.moment(step.time, step.reading(scene))];
    lines.extend(step.events.iter().map(|&(at, event)| describe::event(scene, at, event)));
    let rules = step.events.iter().find(|(_, event)| !event.rules.is_empty());
    lines.extend(
        rules.into_iter().flat_map(|(_, event)| describe::rules(&scene.trace.header, &event.rules)),
    );
    lines.join("\n")
}

/// Draws a label of a step beside its lifeline.
pub(super) fn label(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    placed: &PlacedStep<'_>,
    label: &StepLabel,
) {
    shapes::open_all(pen, label.events.iter().copied(), &step_tooltip(scene, placed));
    match label.class {
        "end" => pen.text("crash-text", label.area.x + 4, label.area.y + 13, &label.lines[0]),
        class => pen.pill(class, label.area, &label.lines),
    }
    pen.close_group();
}
