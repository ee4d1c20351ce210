//! Draws the footer of an SVG diagram: the legend, notes on omitted parts, and the verdict.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::{Event, EventKind, Outcome, RequirementVerdict, UnsentCause};

use super::shapes;
use crate::describe;
use crate::svg_writer::{Rect, SvgWriter};
use crate::text_fit;
use crate::trace_index::{DeliveryOutcome, TraceIndex, TracedMessage, is_violated};

/// Draws a legend of the symbols that the diagram uses and returns its lower edge.
pub(super) fn legend(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    messages: &[&TracedMessage<'_>],
    events: &[&Event],
    y: i32,
) -> i32 {
    let some = |wanted: fn(&TracedMessage<'_>) -> bool| messages.iter().any(|one| wanted(one));
    let has = |wanted: fn(&EventKind) -> bool| events.iter().any(|event| wanted(&event.kind));
    let (timed, rounds) = (scene.time.is_some(), scene.time.is_none());
    let lost = some(|one| {
        matches!(
            one.delivery,
            DeliveryOutcome::Dropped(..) | DeliveryOutcome::Missed(_) | DeliveryOutcome::Lost
        )
    });
    let entries = [
        ("lie", "a lie", some(|one| one.is_lie() && one.cause.is_none())),
        (
            "silence",
            "a lie by silence",
            rounds && some(|one| one.cause == Some(UnsentCause::Silence)),
        ),
        ("unsent", "not sent", rounds && some(|one| one.cause.is_some() && !one.is_lie())),
        ("flip", "a bit flips on the way", some(|one| one.flipped.is_some())),
        ("again", "duplicate", has(|what| matches!(what, EventKind::Duplicate { .. }))),
        (
            "arrow flying",
            "still on the way at the end",
            some(|one| one.delivery == DeliveryOutcome::InFlight),
        ),
        ("cross", if timed { "lost on the way" } else { "not received" }, lost),
        ("timer", "a timer fires", has(|what| matches!(what, EventKind::Timer { .. }))),
        ("disk", "stores a record", has(|what| matches!(what, EventKind::Store { .. }))),
        ("still", "paused", has(|what| matches!(what, EventKind::Pause { .. }))),
        ("node", "a step (hover for details)", timed && !events.is_empty()),
        ("tick", "state (hover)", rounds && has(|what| matches!(what, EventKind::State { .. }))),
    ];
    let mut x = 24;
    for (class, meaning, _) in entries.into_iter().filter(|(.., is_used)| *is_used) {
        match class {
            "cross" => pen.cross(class, x + 6, y, 5),
            "timer" => shapes::timer(pen, x + 6, y),
            "disk" => pen.rect(class, Rect { x: x + 2, y: y - 3, width: 6, height: 6 }, 1),
            "still" => pen.rect(class, Rect { x, y: y - 6, width: 30, height: 12 }, 2),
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

/// Notes what the diagram omits: a `part` of the run, the processes after the first `shown`, and
/// invalid events. Returns the lower edge.
pub(super) fn omission_notes(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    shown: u16,
    part: Option<String>,
    mut y: i32,
) -> i32 {
    let n = scene.trace.header.n;
    let processes = (n > shown).then(|| {
        let (first, last) = (scene.name(shown), scene.name(n - 1));
        format!("{first} to {last} are left out, with their messages.")
    });
    let strays = Some(describe::damage_note(scene)).filter(|strays| !strays.is_empty());
    for line in [part, processes, strays].into_iter().flatten() {
        y += 18;
        pen.text("legend", 24, y, &line);
    }
    y
}

/// Draws the verdict on every requirement, with its witnesses, and returns the lower edge.
pub(super) fn verdict(pen: &mut SvgWriter, scene: &TraceIndex<'_>, width: i32, top: i32) -> i32 {
    let mut y = top;
    for result in &scene.trace.footer.requirements {
        y = requirement(pen, scene, result, width, y) + 10;
    }
    y - 10
}

fn requirement(
    pen: &mut SvgWriter,
    scene: &TraceIndex<'_>,
    result: &RequirementVerdict,
    width: i32,
    top: i32,
) -> i32 {
    let bad = is_violated(result);
    // The instants of a run with clocks are written with wide characters.
    let character = if scene.clocks().is_some() { 8 } else { 7 };
    let room = usize::try_from((width - 48 - 32) / character).unwrap_or(40);
    let mut body: Vec<(&str, String)> = Vec::new();
    body.extend(text_fit::wrap(&result.text, room).into_iter().map(|line| ("panel quiet", line)));
    if bad {
        let why = text_fit::wrap(&result.because, room).into_iter().filter(|line| !line.is_empty());
        body.extend(why.map(|line| ("panel panel-strong", line)));
        body.extend(
            witnesses(scene, result)
                .into_iter()
                .map(|line| ("panel", text_fit::truncate(&line, room))),
        );
    }
    let height = 38 + 20 * i32::try_from(body.len()).unwrap_or(0);
    let area = Rect { x: 24, y: top, width: width - 48, height };
    pen.rect(if bad { "box-violated" } else { "box" }, area, 8);
    let (name, verdict_text) = (text_fit::truncate(&result.name, 40), result.verdict);
    let open = verdict_text == Outcome::Inconclusive;
    let (mark, class) = match (bad, open) {
        (true, _) => ("✗", "verdict violated"),
        (false, true) => ("?", "verdict"),
        (false, false) => ("✓", "verdict holds"),
    };
    pen.text(class, 40, top + 22, &format!("{mark} {name} {verdict_text}"));
    for (at, (class, line)) in (0..).zip(&body) {
        pen.text(class, 40, top + 44 + at * 20, line);
    }
    top + height
}

/// Describes the events that witness a violation or, if there are none, names the processes.
fn witnesses(scene: &TraceIndex<'_>, result: &RequirementVerdict) -> Vec<String> {
    let mut lines = Vec::new();
    for &i in &result.events {
        lines.push(match scene.by_index(i) {
            Some(event) => format!("event {i}: {}", describe::event(scene, 0, event)),
            None => format!("event {i}, which is missing from the trace"),
        });
    }
    if lines.is_empty() && !result.witnesses.is_empty() {
        lines.push(format!(
            "witnesses: {}",
            describe::names(scene, result.witnesses.iter().copied())
        ));
    }
    lines
}
