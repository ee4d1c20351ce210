//! Draws the layers of a timed SVG diagram, from the background to the legend.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::Event;

use super::super::footer;
use super::super::shapes::in_paint_order;
use super::background_and_lifelines::{background, label, lifeline, stamp, step};
use super::layout::{TimedLayout, is_labelled_on_arrow};
use super::leases;
use super::message_arrows::{arrow, duplicates, labels};
use crate::describe;
use crate::svg_writer::{Rect, SvgWriter};
use crate::time_format::TimeFormat;
use crate::trace_index::TraceIndex;

/// Draws the space-time diagram of a timed run, without the verdict, and returns the y coordinate
/// of its lower edge.
pub(in super::super) fn diagram(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    plan: &TimedLayout<'_>,
) -> i32 {
    background(pen, scene, plan);
    for process in 0..plan.lanes.shown {
        lifeline(pen, scene, plan, process);
    }
    plan.lanes.paint(pen, scene);
    let messages =
        in_paint_order(plan.steps.iter().flat_map(|placed| placed.sends.iter().flatten()));
    for message in &messages {
        arrow(pen, scene, plan, message);
    }
    if scene.clocks().is_some() {
        leases::bars(pen, scene, plan);
    }
    let mut occupied: Vec<Rect> = Vec::new();
    for placed in &plan.steps {
        duplicates(pen, scene, plan, placed);
        occupied.extend(placed.labels.iter().map(|label| label.area));
        let (x, y) = (placed.x, plan.lanes.y(placed.step.process));
        occupied.push(Rect { x: x - 8, y: y - 8, width: 16, height: 16 });
    }
    occupied.sort_by_key(|area| area.x);
    let liars = plan.steps.iter().filter(|placed| {
        placed.sends.iter().any(|group| is_labelled_on_arrow(&placed.sends, group))
    });
    for placed in liars {
        let (behind, mut near) = (placed.x - 400, Vec::new());
        near.extend(occupied.iter().filter(|area| (behind..placed.x + 700).contains(&area.x)));
        let known = near.len();
        labels(pen, scene, plan, placed, &mut near);
        occupied.extend_from_slice(&near[known..]);
    }
    for placed in &plan.steps {
        stamp(pen, scene, plan, placed);
        step(pen, scene, plan, placed);
        for one in &placed.labels {
            label(pen, scene, placed, one);
        }
    }
    let events = plan.steps.iter().flat_map(|placed| &placed.step.events);
    let events: Vec<&Event> = events.map(|(_, event)| *event).collect();
    let mut end = footer::legend(pen, scene, &messages, &events, plan.lanes.bottom() + 64);
    if scene.clocks().is_some() {
        end = leases::legend(pen, scene, end);
    }
    footer::omission_notes(pen, scene, plan.lanes.shown, omission_note(scene, plan), end)
}

/// Describes the part of the run that was omitted because of the size limits.
fn omission_note(scene: &TraceIndex<'_>, plan: &TimedLayout<'_>) -> Option<String> {
    let (steps, messages) = Some(plan.omitted).filter(|(steps, _)| *steps > 0)?;
    let clock = TimeFormat::from_header(&scene.trace.header);
    let part = match plan.since {
        0 => format!("after {}", clock.duration(plan.until)),
        since => format!("before {}", clock.duration(since)),
    };
    let steps = describe::counted(steps as u64, "step");
    let messages = describe::counted(messages as u64, "message");
    Some(format!("Left out {part}, as the picture would be too large: {steps}, {messages}."))
}
