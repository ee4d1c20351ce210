//! What stands below the picture: the legend, what is left out, and the verdict.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{Event, Judged, What};

use super::shapes;
use crate::fit;
use crate::pen::{Area, Pen};
use crate::scene::{Fate, Message, Scene, is_violated};
use crate::words;

/// The marks that a picture uses, each drawn once with its meaning. Says where it ends.
pub(super) fn legend(
    pen: &mut Pen,
    scene: &Scene<'_>,
    messages: &[&Message<'_>],
    events: &[&Event],
    y: i32,
) -> i32 {
    let some = |wanted: fn(&Message<'_>) -> bool| messages.iter().any(|one| wanted(one));
    let has = |wanted: fn(&What) -> bool| events.iter().any(|event| wanted(&event.what));
    let (timed, rounds) = (scene.time.is_some(), scene.time.is_none());
    let lost = some(|one| matches!(one.fate, Fate::Dropped(..) | Fate::Missed(_) | Fate::Lost));
    let entries = [
        ("lie", "a lie", some(|one| one.is_lie() && one.cause.is_none())),
        ("silence", "a lie by silence", rounds && some(|one| one.cause == Some("silence"))),
        ("unsent", "not sent", rounds && some(|one| one.cause.is_some() && !one.is_lie())),
        ("flip", "a bit flips on the way", some(|one| one.flipped.is_some())),
        ("again", "arrives once more", has(|what| matches!(what, What::Again { .. }))),
        ("arrow flying", "still on the way at the end", some(|one| one.fate == Fate::Flying)),
        ("cross", if timed { "lost on the way" } else { "not received" }, lost),
        ("timer", "a timer goes off", has(|what| matches!(what, What::Timer { .. }))),
        ("disk", "stores a record", has(|what| matches!(what, What::Store { .. }))),
        ("still", "stands still", has(|what| matches!(what, What::Pause { .. }))),
        ("node", "a step: point at it", timed && !events.is_empty()),
        ("tick", "state: point at it", rounds && has(|what| matches!(what, What::State { .. }))),
    ];
    let mut x = 24;
    for (class, meaning, _) in entries.into_iter().filter(|(.., is_used)| *is_used) {
        match class {
            "cross" => pen.cross(class, x + 6, y, 5),
            "timer" => shapes::timer(pen, x + 6, y),
            "disk" => pen.rect(class, Area { x: x + 2, y: y - 3, width: 6, height: 6 }, 1),
            "still" => pen.rect(class, Area { x, y: y - 6, width: 30, height: 12 }, 2),
            "node" => pen.circle(class, x + 4, y, 3),
            "tick" => pen.circle(class, x + 6, y, 4),
            _ => pen.line(class, [x, y, x + 44, y]),
        }
        x += match class {
            "disk" | "node" => 14,
            "cross" | "timer" | "tick" => 18,
            "still" => 38,
            _ => 52,
        };
        pen.text("legend", x, y + 4, meaning);
        x += 7 * meaning.len() as i32 + 20;
    }
    y + 14
}

/// Says what the picture does not show: a `part` of the run, processes after the first `shown`,
/// and damaged events. Returns the lower edge.
pub(super) fn left_out(
    pen: &mut Pen,
    scene: &Scene<'_>,
    shown: u16,
    part: Option<String>,
    mut y: i32,
) -> i32 {
    let n = scene.trace.header.n;
    let processes =
        (n > shown).then(|| format!("p{shown} to p{} are left out, with their messages.", n - 1));
    let strays = Some(words::strays(scene)).filter(|strays| !strays.is_empty());
    for line in [part, processes, strays].into_iter().flatten() {
        y += 18;
        pen.text("legend", 24, y, &line);
    }
    y
}

/// The judgement on every requirement, with its witnesses. Says where it ends.
pub(super) fn verdict(pen: &mut Pen, scene: &Scene<'_>, width: i32, top: i32) -> i32 {
    let mut y = top;
    for judged in &scene.trace.closing.requirements {
        y = requirement(pen, scene, judged, width, y) + 10;
    }
    y - 10
}

fn requirement(pen: &mut Pen, scene: &Scene<'_>, judged: &Judged, width: i32, top: i32) -> i32 {
    let bad = is_violated(judged);
    let room = usize::try_from((width - 48 - 32) / 7).unwrap_or(40);
    let mut body: Vec<(&str, String)> = Vec::new();
    body.extend(fit::wrap(&judged.text, room).into_iter().map(|line| ("panel quiet", line)));
    if bad {
        let why = fit::wrap(&judged.because, room).into_iter().filter(|line| !line.is_empty());
        body.extend(why.map(|line| ("panel panel-strong", line)));
        body.extend(
            witnesses(scene, judged).into_iter().map(|line| ("panel", fit::cut(&line, room))),
        );
    }
    let height = 38 + 20 * i32::try_from(body.len()).unwrap_or(0);
    let area = Area { x: 24, y: top, width: width - 48, height };
    pen.rect(if bad { "box-violated" } else { "box" }, area, 8);
    let (name, word) = (fit::cut(&judged.name, 40), &judged.verdict);
    let open = word == "inconclusive";
    let (mark, class) = match (bad, open) {
        (true, _) => ("✗", "verdict violated"),
        (false, true) => ("?", "verdict"),
        (false, false) => ("✓", "verdict holds"),
    };
    pen.text(class, 40, top + 22, &format!("{mark} {name} {word}"));
    for (at, (class, line)) in (0..).zip(&body) {
        pen.text(class, 40, top + 44 + at * 20, line);
    }
    top + height
}

/// The events that show a violation, or at least the processes.
fn witnesses(scene: &Scene<'_>, judged: &Judged) -> Vec<String> {
    let mut lines = Vec::new();
    for &i in &judged.events {
        lines.push(match scene.by_index(i) {
            Some(event) => format!("event {i}: {}", words::event(scene, 0, event)),
            None => format!("event {i}, which the trace does not hold"),
        });
    }
    if lines.is_empty() && !judged.witnesses.is_empty() {
        lines.push(format!("witnesses: {}", words::names(judged.witnesses.iter().copied())));
    }
    lines
}
