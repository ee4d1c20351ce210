//! A judgement as a trace has it.

use std::collections::BTreeSet;

use quorate_trace::{Event, Judged, What};

use crate::report::Judgment;

/// True if an event hands out a result of this process.
pub(super) fn is_output(event: &Event, who: u16) -> bool {
    event.process == who && matches!(event.what, What::Decide { .. } | What::Output { .. })
}

/// The words of a text.
fn words_of(text: &str) -> BTreeSet<&str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).collect()
}

/// A judgement as a trace tells it, with the events that show it: for each witness the output that
/// has most words in common with the reason, the last one if there are several.
pub(super) fn told(line: &Judgment, events: &[Event]) -> Judged {
    let reason = words_of(&line.because);
    let shared = |event: &&Event| match &event.what {
        What::Output { value } => words_of(value).intersection(&reason).count(),
        _ => 0,
    };
    let shows = |p: &u16| {
        let request = |e: &&Event| e.process == *p && matches!(e.what, What::Request { .. });
        let output = events.iter().filter(|event| is_output(event, *p)).max_by_key(shared);
        output.or_else(|| events.iter().find(request)).map(|event| event.i)
    };
    Judged {
        name: line.name.into(),
        text: line.text.into(),
        verdict: line.verdict.word().into(),
        events: line.witnesses.iter().filter_map(shows).collect(),
        witnesses: line.witnesses.clone(),
        because: line.because.clone(),
    }
}
