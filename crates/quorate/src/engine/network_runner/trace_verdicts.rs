//! Converts the verdict on a requirement into its form in a trace footer.

use std::collections::BTreeSet;

use quorate_trace::{Event, EventKind, RequirementVerdict};

use crate::report::RequirementResult;

/// Returns true if `event` is a decision or an output of process `who`.
pub(super) fn is_output(event: &Event, who: u16) -> bool {
    event.process == who
        && matches!(event.kind, EventKind::Decide { .. } | EventKind::Output { .. })
}

/// Splits a text into its set of alphanumeric words.
fn words_of(text: &str) -> BTreeSet<&str> {
    text.split(|character: char| !character.is_alphanumeric())
        .filter(|word| !word.is_empty())
        .collect()
}

/// Converts the verdict on a requirement for the trace footer, and picks one event as evidence for
/// each process involved in a violation: its output that shares most words with the explanation
/// (the last on a tie), or else its first request.
pub(super) fn trace_verdict(line: &RequirementResult, events: &[Event]) -> RequirementVerdict {
    let reason = words_of(&line.because);
    let shared = |event: &&Event| match &event.kind {
        EventKind::Output { value } => words_of(value).intersection(&reason).count(),
        _ => 0,
    };
    let evidence = |p: &u16| {
        let request = |e: &&Event| e.process == *p && matches!(e.kind, EventKind::Request { .. });
        let output = events.iter().filter(|event| is_output(event, *p)).max_by_key(shared);
        output.or_else(|| events.iter().find(request)).map(|event| event.i)
    };
    RequirementVerdict {
        name: line.name.into(),
        text: line.text.into(),
        verdict: line.verdict.word().into(),
        events: line.witnesses.iter().filter_map(evidence).collect(),
        witnesses: line.witnesses.clone(),
        because: line.because.clone(),
    }
}
