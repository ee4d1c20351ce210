//! Draws the message arrows of a timed diagram, and the labels of equivocating messages.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{EventKind, LossCause};

use super::super::shapes::{self, MessageArrow, label_class, lines, point, tooltip};
use super::layout::{PlacedStep, TimedLayout, is_labelled_on_arrow};
use crate::svg_writer::{Rect, SvgWriter};
use crate::time_format::TimeFormat;
use crate::trace_index::{DeliveryOutcome, TraceIndex, TracedMessage};

/// Candidate positions of a label along its arrow, in per cent, in order of preference.
const LABEL_POSITIONS: [i32; 9] = [50, 42, 58, 34, 66, 26, 74, 18, 82];
/// The number of most recent labels checked for overlap. Earlier ones are too far to the left.
const RECENT_LABELS: usize = 300;

/// Returns the end points of a message's arrow, clipped to the diagram.
fn end_points(
    scene: &TraceIndex<'_>,
    plan: &TimedLayout<'_>,
    message: &TracedMessage<'_>,
    until: Option<u64>,
) -> [i32; 4] {
    let (start, from, to) =
        (scene.when(message.at), plan.lanes.y(message.from), plan.lanes.y(message.to));
    let x = plan.x(start);
    let Some(time) = until else { return [x, from, x + 60, from + (to - from) * 2 / 5] };
    if time <= start && matches!(message.delivery, DeliveryOutcome::Dropped(..)) {
        return [x, from, x + 60, from + (to - from) * 3 / 5];
    }
    let end = plan.x(time.min(plan.until));
    if time <= plan.until || time <= start {
        return [x, from, end, to];
    }
    // The message arrives after the last drawn time: clip the arrow proportionally.
    let part = i128::from(plan.until.saturating_sub(start)) * i128::from(to - from);
    let y = from + i32::try_from(part / i128::from(time - start)).unwrap_or(0);
    [x, from, plan.end.max(end), y]
}

/// Returns the time at which a message was received, missed or lost, or `None` if the trace has no
/// such event.
fn arrival_time(scene: &TraceIndex<'_>, message: &TracedMessage<'_>) -> Option<u64> {
    match message.delivery {
        DeliveryOutcome::Received(at)
        | DeliveryOutcome::Missed(at)
        | DeliveryOutcome::Dropped(at, _) => Some(scene.when(at)),
        _ => None,
    }
}

fn arrow_of(
    scene: &TraceIndex<'_>,
    plan: &TimedLayout<'_>,
    message: &TracedMessage<'_>,
) -> MessageArrow {
    let time = arrival_time(scene, message);
    let arrives = time.is_some_and(|time| time <= plan.until);
    let part = match message.delivery {
        DeliveryOutcome::Missed(_) if arrives => 88,
        DeliveryOutcome::Dropped(_, LossCause::Down) if arrives => 90,
        DeliveryOutcome::Dropped(..) if arrives => 70,
        _ => 100,
    };
    MessageArrow { full_path: end_points(scene, plan, message, time), drawn_percent: part, arrives }
}

/// Draws the arrow of a message, unless the message was never sent.
pub(super) fn arrow(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    plan: &TimedLayout<'_>,
    message: &TracedMessage<'_>,
) {
    if message.delivery != DeliveryOutcome::Unsent {
        let title = timed_tooltip(scene, message, arrival_time(scene, message));
        arrow_of(scene, plan, message).paint(pen, message, plan.lanes.shown, &title);
    }
}

/// Returns the tooltip of a message, with its send and arrival times.
fn timed_tooltip(
    scene: &TraceIndex<'_>,
    message: &TracedMessage<'_>,
    until: Option<u64>,
) -> String {
    let clock = TimeFormat::from_header(&scene.trace.header);
    let start = scene.when(message.at);
    let mut text = tooltip(scene, message);
    text.push_str(&format!("\nsent at {}", clock.duration(start)));
    if let (Some(time), DeliveryOutcome::Received(_)) = (until, message.delivery) {
        let took = clock.duration(time.saturating_sub(start));
        text.push_str(&format!(", arrives at {} after {took}", clock.duration(time)));
    }
    text
}

/// Draws the arrows of the duplicate deliveries in a step.
pub(super) fn duplicates(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    plan: &TimedLayout<'_>,
    placed: &PlacedStep<'_>,
) {
    for &(at, event) in &placed.step.events {
        let EventKind::Duplicate { .. } = event.kind else { continue };
        let is_shown = |one: &TracedMessage<'_>| one.from.max(one.to) < plan.lanes.shown;
        let Some(message) = scene.arriving(event).filter(is_shown) else { continue };
        let ends = end_points(scene, plan, &message, Some(scene.when(at)));
        let title = format!("{}\nduplicate", timed_tooltip(scene, &message, None));
        pen.open_group(
            "event message",
            &format!(" data-at=\"{}\" data-to=\"{at}\"", message.at),
            &title,
        );
        pen.line("hit", ends);
        pen.arrow("again", ends, Some("tip"));
        pen.close_group();
    }
}

/// Labels the arrows of the lies in a step that sends different messages to different processes.
pub(super) fn labels(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    plan: &TimedLayout<'_>,
    placed: &PlacedStep<'_>,
    occupied: &mut Vec<Rect>,
) {
    for group in placed.sends.iter().filter(|group| is_labelled_on_arrow(&placed.sends, group)) {
        for message in group {
            label(pen, scene, plan, message, occupied);
        }
    }
}

fn label(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    plan: &TimedLayout<'_>,
    message: &TracedMessage<'_>,
    occupied: &mut Vec<Rect>,
) {
    let lines = lines(message);
    let ends = arrow_of(scene, plan, message).ends();
    let points = LABEL_POSITIONS.map(|part| point(ends, part));
    let half = Rect::around(0, 0, &lines).width / 2;
    let mut places: Vec<(i32, i32)> = points.into();
    places.extend(points.map(|(x, y)| (x + half, y - 12)));
    places.extend(points.map(|(x, y)| (x - half, y + 12)));
    let near = &occupied[occupied.len().saturating_sub(RECENT_LABELS)..];
    let clash = |area: &Rect| {
        let covered: i32 = near.iter().map(|one| one.overlap(area)).sum();
        let aside = (area.x + area.width - plan.end).max(0) + (plan.lanes.gutter - area.x).max(0);
        let outside = aside + (plan.lanes.top - area.y).max(0);
        covered + outside * 20
    };
    let areas = places.into_iter().map(|(x, y)| Rect::around(x, y, &lines));
    let Some(area) = areas.min_by_key(clash) else { return };
    occupied.push(area);
    shapes::open(pen, message.at, &timed_tooltip(scene, message, arrival_time(scene, message)));
    pen.pill(label_class(message), area, &lines);
    pen.close_group();
}
