//! Renders the verdict below a terminal diagram or table.

use alloc::format;
use alloc::vec::Vec;

use quorate_trace::RequirementVerdict;

use crate::canvas::{StyledLine, TextStyle, paragraph};
use crate::describe;
use crate::text_fit;
use crate::trace_index::{TraceIndex, is_violated};

/// Lists the verdict on every requirement, with the witnesses of each violation.
pub(crate) fn verdict(scene: &TraceIndex<'_>, width: usize) -> Vec<StyledLine> {
    let closing = &scene.trace.footer;
    let mut lines = Vec::new();
    let room = closing.requirements.iter().map(|one| one.name.chars().count()).max().unwrap_or(0);
    let room = room.min(24);
    for result in &closing.requirements {
        let bad = is_violated(result);
        let (verdict_text, ink) = if bad {
            ("VIOLATED", TextStyle::Bad)
        } else {
            (result.verdict.word(), TextStyle::Good)
        };
        let column = room + 2 + 10;
        for (at, part) in text_fit::wrap(&result.text, width - column).iter().enumerate() {
            let mut line = StyledLine::default();
            if at == 0 {
                line.put(0, &text_fit::truncate(&result.name, room), TextStyle::Strong);
                line.put(room + 2, verdict_text, ink);
            }
            line.put(column, part, if bad { TextStyle::Plain } else { TextStyle::Faint });
            lines.push(line);
        }
        if bad {
            lines.extend(witnesses(scene, result, column, width));
        }
    }
    lines.push(StyledLine::from_text(&describe::cost(scene.trace), TextStyle::Faint));
    for remark in [
        describe::clocks(scene),
        describe::damage_note(scene),
        scene.trace.header.reproduce.clone(),
    ] {
        if !remark.is_empty() {
            lines.extend(paragraph(&remark, 0, width, TextStyle::Faint));
        }
    }
    lines
}

/// Describes the events that witness a violation, with their indices.
fn witnesses(
    scene: &TraceIndex<'_>,
    result: &RequirementVerdict,
    column: usize,
    width: usize,
) -> Vec<StyledLine> {
    let mut shown = Vec::new();
    if !result.because.is_empty() {
        shown.push(result.because.clone());
    }
    for &i in &result.events {
        match scene.by_index(i) {
            Some(event) => shown.push(format!("{} (event {i})", describe::event(scene, 0, event))),
            None => shown.push(format!("event {i}, which is missing from the trace")),
        }
    }
    if result.events.is_empty() && !result.witnesses.is_empty() {
        shown.push(format!(
            "witnesses: {}",
            describe::names(scene, result.witnesses.iter().copied())
        ));
    }
    shown.iter().flat_map(|one| paragraph(one, column, width, TextStyle::Bad)).collect()
}
