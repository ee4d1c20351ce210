//! Draws operations as a timeline for the terminal, with one lane per process and one interval per
//! operation.

use std::fmt::Write;

use crate::abbreviate::abbreviate;
use crate::history::Operation;

/// The maximum length of an operation's label in the timeline, in characters. Longer labels are
/// abbreviated in the middle.
const LABEL_MAX: usize = 40;

/// Draws operations as intervals, which overlap if the operations were concurrent. Lengths are not
/// to scale. An indeterminate operation extends to the right edge and ends in a question mark.
#[must_use]
pub fn draw_timeline(operations: &[&Operation]) -> String {
    let mut events: Vec<(u32, usize, bool)> = Vec::new();
    for (at, operation) in operations.iter().enumerate() {
        events.push((operation.invoked, at, false));
        events.extend(operation.returned.map(|returned| (returned, at, true)));
    }
    events.sort_unstable();
    let labels: Vec<String> = operations.iter().map(|one| label(one)).collect();
    let width = |at: usize| labels[at].chars().count() + 4;
    let mut starts = vec![0; operations.len()];
    let mut ends = vec![None; operations.len()];
    let mut column = 0;
    let mut after_completion = false;
    for (_, at, is_completion) in events {
        if is_completion {
            column = (column + 1).max(starts[at] + width(at) - 1);
            ends[at] = Some(column);
        } else {
            // An invocation that follows a completion is drawn to the right of it.
            column += if after_completion { 2 } else { 1 };
            starts[at] = column;
        }
        after_completion = is_completion;
    }
    let open = (0..operations.len()).filter(|at| ends[*at].is_none());
    let last = open.map(|at| starts[at] + width(at)).max().unwrap_or(0).max(column + 2);
    let mut lanes: Vec<(String, Vec<usize>)> = Vec::new();
    for (at, operation) in operations.iter().enumerate() {
        let name = abbreviate(&operation.process.to_string(), LABEL_MAX).into_owned();
        // A process that continues after an indeterminate operation gets an additional lane.
        let closed = |lane: &[usize]| lane.iter().all(|at| ends[*at].is_some());
        match lanes.iter_mut().find(|(known, lane)| *known == name && closed(lane)) {
            Some((_, lane)) => lane.push(at),
            None => lanes.push((name, vec![at])),
        }
    }
    let margin = lanes.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    let mut out = String::new();
    for (name, lane) in lanes {
        let mut line = String::new();
        for at in lane {
            let gap = usize::saturating_sub(starts[at], line.chars().count());
            line.extend(std::iter::repeat_n(' ', gap));
            let end = ends[at].unwrap_or(last);
            let fill = end - starts[at] + 1 - width(at).min(end - starts[at] + 1);
            let close = if ends[at].is_some() { '┤' } else { '?' };
            line.push_str("├ ");
            line.push_str(&labels[at]);
            line.push(' ');
            line.extend(std::iter::repeat_n('─', fill));
            line.push(close);
        }
        let _ = writeln!(out, "  process {name:<margin$} {line}");
    }
    out
}

fn label(operation: &Operation) -> String {
    abbreviate(&operation.call.to_string(), LABEL_MAX).into_owned()
}
