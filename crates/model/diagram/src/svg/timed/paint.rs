//! The whole picture, from the ground up.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::Event;

use super::super::panel;
use super::super::shapes::layered;
use super::marks::{ground, label, lifeline, step};
use super::messages::{again, arrow, labels};
use super::plan::{Plan, along};
use crate::clock::Clock;
use crate::pen::{Area, Pen};
use crate::scene::Scene;
use crate::words;

/// Paint everything but the verdict. Says where the picture ends.
pub(in super::super) fn diagram(pen: &mut Pen, scene: &Scene<'_>, plan: &Plan<'_>) -> i32 {
    ground(pen, scene, plan);
    for process in 0..plan.lanes.shown {
        lifeline(pen, scene, plan, process);
    }
    plan.lanes.paint(pen, scene);
    let messages = layered(plan.steps.iter().flat_map(|placed| placed.sends.iter().flatten()));
    for message in &messages {
        arrow(pen, scene, plan, message);
    }
    let mut taken: Vec<Area> = Vec::new();
    for placed in &plan.steps {
        again(pen, scene, plan, placed);
        taken.extend(placed.labels.iter().map(|label| label.area));
        let (x, y) = (placed.x, plan.lanes.y(placed.step.process));
        taken.push(Area { x: x - 8, y: y - 8, width: 16, height: 16 });
    }
    taken.sort_by_key(|area| area.x);
    let liars = plan
        .steps
        .iter()
        .filter(|placed| placed.sends.iter().any(|group| along(&placed.sends, group)));
    for placed in liars {
        let (behind, mut near) = (placed.x - 400, Vec::new());
        near.extend(taken.iter().filter(|area| (behind..placed.x + 700).contains(&area.x)));
        let known = near.len();
        labels(pen, scene, plan, placed, &mut near);
        taken.extend_from_slice(&near[known..]);
    }
    for placed in &plan.steps {
        step(pen, scene, plan, placed);
        for one in &placed.labels {
            label(pen, scene, placed, one);
        }
    }
    let events = plan.steps.iter().flat_map(|placed| &placed.step.events);
    let events: Vec<&Event> = events.map(|(_, event)| *event).collect();
    let end = panel::legend(pen, scene, &messages, &events, plan.lanes.bottom() + 64);
    panel::left_out(pen, scene, plan.lanes.shown, left_out(scene, plan), end)
}

/// The part of the run that has no room, in words.
fn left_out(scene: &Scene<'_>, plan: &Plan<'_>) -> Option<String> {
    let (steps, messages) = Some(plan.left_out).filter(|(steps, _)| *steps > 0)?;
    let clock = Clock::of(&scene.trace.header);
    let part = match plan.since {
        0 => format!("after {}", clock.span(plan.until)),
        since => format!("before {}", clock.span(since)),
    };
    let steps = words::number(steps as u64, "step");
    let messages = words::number(messages as u64, "message");
    Some(format!("Left out {part}, as the picture would be too large: {steps}, {messages}."))
}
