//! The arrows, and the labels along them where a process does not tell all the same.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::What;

use super::super::shapes::{self, Flight, lines, pill, point, tooltip};
use super::plan::{Placed, Plan, along};
use crate::clock::Clock;
use crate::pen::{Area, Pen};
use crate::scene::{Fate, Loss, Message, Scene};

/// The positions of a label along its arrow, in hundredths, best first.
const PLACES: [i32; 9] = [50, 42, 58, 34, 66, 26, 74, 18, 82];
/// The labels that a new one may not cover; those before are too far to the left.
const NEAR: usize = 300;

/// Both ends of a message's whole way, as far as the picture goes.
fn way(scene: &Scene<'_>, plan: &Plan<'_>, message: &Message<'_>, until: Option<u64>) -> [i32; 4] {
    let (start, from, to) =
        (scene.when(message.at), plan.lanes.y(message.from), plan.lanes.y(message.to));
    let x = plan.x(start);
    let Some(time) = until else { return [x, from, x + 60, from + (to - from) * 2 / 5] };
    if time <= start && matches!(message.fate, Fate::Dropped(..)) {
        return [x, from, x + 60, from + (to - from) * 3 / 5];
    }
    let end = plan.x(time.min(plan.until));
    if time <= plan.until || time <= start {
        return [x, from, end, to];
    }
    // It arrives beyond the picture: as much of its way as there is time.
    let part = i128::from(plan.until.saturating_sub(start)) * i128::from(to - from);
    let y = from + i32::try_from(part / i128::from(time - start)).unwrap_or(0);
    [x, from, plan.end.max(end), y]
}

/// The time at which a message ended its way.
fn ended(scene: &Scene<'_>, message: &Message<'_>) -> Option<u64> {
    match message.fate {
        Fate::Received(at) | Fate::Missed(at) | Fate::Dropped(at, _) => Some(scene.when(at)),
        _ => None,
    }
}

fn flight(scene: &Scene<'_>, plan: &Plan<'_>, message: &Message<'_>) -> Flight {
    let time = ended(scene, message);
    let arrives = time.is_some_and(|time| time <= plan.until);
    let part = match message.fate {
        Fate::Missed(_) if arrives => 88,
        Fate::Dropped(_, Loss::Down) if arrives => 90,
        Fate::Dropped(..) if arrives => 70,
        _ => 100,
    };
    Flight { way: way(scene, plan, message, time), part, arrives }
}

/// The arrow of a message. What was never sent has none.
pub(super) fn arrow(pen: &mut Pen, scene: &Scene<'_>, plan: &Plan<'_>, message: &Message<'_>) {
    if message.fate != Fate::Unsent {
        let title = times(scene, message, ended(scene, message));
        flight(scene, plan, message).paint(pen, message, plan.lanes.shown, &title);
    }
}

/// What the pointer is told, with the times of sending and arriving.
fn times(scene: &Scene<'_>, message: &Message<'_>, until: Option<u64>) -> String {
    let clock = Clock::of(&scene.trace.header);
    let start = scene.when(message.at);
    let mut words = tooltip(scene, message);
    words.push_str(&format!("\nsent at {}", clock.span(start)));
    if let (Some(time), Fate::Received(_)) = (until, message.fate) {
        let took = clock.span(time.saturating_sub(start));
        words.push_str(&format!(", arrives at {} after {took}", clock.span(time)));
    }
    words
}

/// The arrows of messages that arrive once more.
pub(super) fn again(pen: &mut Pen, scene: &Scene<'_>, plan: &Plan<'_>, placed: &Placed<'_>) {
    for &(at, event) in &placed.step.events {
        let What::Again { .. } = event.what else { continue };
        let is_shown = |one: &Message<'_>| one.from.max(one.to) < plan.lanes.shown;
        let Some(message) = scene.arriving(event).filter(is_shown) else { continue };
        let ends = way(scene, plan, &message, Some(scene.when(at)));
        let title = format!("{}\nonce more", times(scene, &message, None));
        pen.open("event message", &format!(" data-at=\"{}\" data-to=\"{at}\"", message.at), &title);
        pen.line("hit", ends);
        pen.arrow("again", ends, Some("tip"));
        pen.close();
    }
}

/// The labels along the arrows of a step in which not all are told the same: the lies.
pub(super) fn labels(
    pen: &mut Pen,
    scene: &Scene<'_>,
    plan: &Plan<'_>,
    placed: &Placed<'_>,
    taken: &mut Vec<Area>,
) {
    for group in placed.sends.iter().filter(|group| along(&placed.sends, group)) {
        for message in group {
            label(pen, scene, plan, message, taken);
        }
    }
}

fn label(
    pen: &mut Pen,
    scene: &Scene<'_>,
    plan: &Plan<'_>,
    message: &Message<'_>,
    taken: &mut Vec<Area>,
) {
    let lines = lines(message);
    let ends = flight(scene, plan, message).ends();
    let points = PLACES.map(|part| point(ends, part));
    let half = Area::around(0, 0, &lines).width / 2;
    let mut places: Vec<(i32, i32)> = points.into();
    places.extend(points.map(|(x, y)| (x + half, y - 12)));
    places.extend(points.map(|(x, y)| (x - half, y + 12)));
    let near = &taken[taken.len().saturating_sub(NEAR)..];
    let clash = |area: &Area| {
        let covered: i32 = near.iter().map(|one| one.overlap(area)).sum();
        let aside = (area.x + area.width - plan.end).max(0) + (plan.lanes.gutter - area.x).max(0);
        let outside = aside + (plan.lanes.top - area.y).max(0);
        covered + outside * 20
    };
    let areas = places.into_iter().map(|(x, y)| Area::around(x, y, &lines));
    let Some(area) = areas.min_by_key(clash) else { return };
    taken.push(area);
    shapes::open(pen, message.at, &times(scene, message, ended(scene, message)));
    pen.pill(pill(message), area, &lines);
    pen.close();
}
