//! Renders a timed run as a table with one row per step.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_trace::EventKind;

use super::{LINES_MAX, cell, inputs};
use crate::atomic_steps::{AtomicStep, steps, time_markers};
use crate::canvas::{StyledLine, TextStyle};
use crate::describe;
use crate::text_fit;
use crate::time_columns::TimeColumns;
use crate::time_format::TimeFormat;
use crate::trace_index::TraceIndex;

/// The character offsets at which the columns of a timed run's table start, and at which its rows
/// end.
struct StepTableColumns {
    process: usize,
    cause: usize,
    action: usize,
    end: usize,
    /// The columns of times, if the run has clocks.
    times: Option<TimeColumns>,
}

/// Renders a timed run as the lines of a terminal table with one row per step, without heading and
/// verdict.
pub(super) fn lines(scene: &TraceIndex<'_>, width: usize) -> Vec<StyledLine> {
    let clock =
        TimeFormat::from_header(&scene.trace.header).for_run_length(scene.last_event_time());
    let times = TimeColumns::of(scene);
    let process = match times {
        Some(times) => (times.width() + 2).min(width / 2),
        None => clock.axis_label(scene.end_time()).chars().count().max(4) + 2,
    };
    let names = (0..=scene.trace.header.n).map(|process| scene.name(process).chars().count());
    let cause = process + names.max().unwrap_or(0).min(width / 4) + 2;
    let columns = StepTableColumns {
        process,
        cause,
        action: cause + (width - cause) * 2 / 5,
        end: width,
        times,
    };
    let mut lines = inputs(scene, width);
    lines.push(head(&columns));
    let rule: String = core::iter::repeat_n('─', width).collect();
    lines.push(StyledLine::from_text(&rule, TextStyle::Faint));
    let mut all = steps(scene);
    let has_state = |what: &EventKind| matches!(what, EventKind::State { .. });
    let records_state =
        |step: &AtomicStep<'_>| step.events.iter().any(|(_, event)| has_state(&event.kind));
    all.retain(|step| !step.is_silent(scene) || records_state(step));
    let mut last = None;
    for (at, step) in all.iter().enumerate() {
        if lines.len() > LINES_MAX {
            let left = describe::counted((all.len() - at) as u64, "further step");
            let from = clock.duration(step.time);
            lines.push(StyledLine::from_text(
                &format!("From {from} on, {left} left out."),
                TextStyle::Strong,
            ));
            break;
        }
        for marker in time_markers(scene, last, step.time) {
            let mut line = StyledLine::default();
            put_time(&mut line, clock, marker.at, &columns);
            line.put(process, &text_fit::truncate(&marker.text, width - process), TextStyle::Good);
            lines.push(line);
        }
        lines.extend(row(scene, step, last, clock, &columns));
        last = Some(step.time);
    }
    lines.push(StyledLine::default());
    lines
}

fn head(columns: &StepTableColumns) -> StyledLine {
    let mut line = StyledLine::default();
    match columns.times {
        Some(times) => line.put(0, &times.titles(), TextStyle::Strong),
        None => line.put(columns.process.saturating_sub(4), "ms", TextStyle::Strong),
    }
    line.put(columns.cause, "event", TextStyle::Strong);
    line.put(columns.action, "actions", TextStyle::Strong);
    line
}

fn put_time(line: &mut StyledLine, clock: TimeFormat, time: u64, columns: &StepTableColumns) {
    if let Some(times) = columns.times {
        return line.put(0, &times.cells(time, None), TextStyle::Faint);
    }
    let time = clock.axis_label(time);
    line.put((columns.process - 2).saturating_sub(time.chars().count()), &time, TextStyle::Faint);
}

fn row(
    scene: &TraceIndex<'_>,
    step: &AtomicStep<'_>,
    last: Option<u64>,
    clock: TimeFormat,
    columns: &StepTableColumns,
) -> Vec<StyledLine> {
    let cause = step.describe_trigger(scene);
    let ink = trigger_style(scene, step);
    let mut actions: Vec<(TextStyle, String)> = step.describe_actions(scene);
    actions.extend(step.describe_losses(scene));
    for (at, event) in step.outputs() {
        let ink = if scene.witnesses.contains(&at) { TextStyle::Bad } else { TextStyle::Decision };
        actions.push((ink, describe::predicate(scene, event)));
    }
    let state = step.events.iter().filter_map(|(_, event)| match &event.kind {
        EventKind::State { fields, computed, .. } => {
            Some((TextStyle::Faint, describe::state(computed, fields)))
        }
        _ => None,
    });
    actions.extend(state);
    let left = cell(&cause, columns.action - columns.cause - 2);
    let right = actions.iter().flat_map(|(ink, text)| {
        cell(text, columns.end - columns.action).into_iter().map(|line| (*ink, line))
    });
    let right: Vec<(TextStyle, String)> = right.collect();
    let links = matches!(
        step.trigger().map(|(_, event)| &event.kind),
        Some(EventKind::Cut { .. } | EventKind::Heal { .. })
    );
    let mut lines = Vec::new();
    for at in 0..left.len().max(right.len()) {
        let mut line = StyledLine::default();
        if let (0, Some(times)) = (at, columns.times) {
            line.put(0, &times.cells(step.time, step.reading(scene)), TextStyle::Faint);
        } else if at == 0 && last != Some(step.time) {
            put_time(&mut line, clock, step.time, columns);
        }
        if at == 0 && !links {
            line.put(
                columns.process,
                &text_fit::truncate(&step.name(scene), columns.cause - columns.process),
                TextStyle::Strong,
            );
        }
        line.put(columns.cause, left.get(at).map_or("", String::as_str), ink);
        if let Some((ink, text)) = right.get(at) {
            line.put(columns.action, text, *ink);
        }
        lines.push(line);
    }
    lines
}

/// Returns the text style for the event that triggers a step.
fn trigger_style(scene: &TraceIndex<'_>, step: &AtomicStep<'_>) -> TextStyle {
    let Some((_, event)) = step.trigger() else { return TextStyle::Plain };
    match &event.kind {
        EventKind::Receive { .. } | EventKind::Duplicate { .. } => {
            if scene.arriving(event).is_some_and(|one| one.is_lie()) {
                TextStyle::Lie
            } else {
                TextStyle::Plain
            }
        }
        EventKind::Boot | EventKind::Restart { .. } | EventKind::Heal { .. } => TextStyle::Good,
        EventKind::Timer { .. } | EventKind::Request { .. } | EventKind::Input { .. } => {
            TextStyle::Plain
        }
        EventKind::Resume => TextStyle::Plain,
        _ => TextStyle::Fault,
    }
}
