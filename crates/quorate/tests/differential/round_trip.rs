//! Checks that a run can be written as a script, saved as a scenario, and replayed.

use quorate::prelude::*;
use quorate::trace::{Event, EventKind};
use quorate::{Catalogue, Method};

/// Returns the events of a verdict's run, without how each lie was named.
fn events(verdict: &Verdict) -> Vec<Event> {
    let mut events = verdict.trace().expect("the run is recorded").events.clone();
    for event in &mut events {
        if let EventKind::Send { lie_index, .. } = &mut event.kind {
            *lie_index = None;
        }
    }
    events
}

pub(crate) fn assert_repeatable(catalogue: &Catalogue, verdict: &Verdict) {
    let run = verdict.run.as_ref().expect("a run is shown");
    let question = run.question().expect("the run has a script");
    let saved =
        question.to_toml().parse::<Question>().expect("it is a scenario").method(Method::Run);
    assert_eq!(saved, question);
    let json = serde_json::to_value(&question).and_then(serde_json::from_value::<Question>);
    assert_eq!(json.expect("it is read back"), question);
    let replayed = quorate::replay(catalogue, verdict.trace().expect("the run is recorded"));
    let before = events(verdict);
    for (way, again) in [("scenario", quorate::ask(catalogue, &saved)), ("trace", replayed)] {
        let again = again.unwrap_or_else(|error| panic!("the {way} is refused: {error}\n{saved}"));
        let now = events(&again);
        for at in 0..before.len().max(now.len()) {
            assert_eq!(before.get(at), now.get(at), "the {way} has other events: {saved}");
        }
        if let Some(name) = verdict.violation().map(|it| it.required.name) {
            assert!(again.violated().contains(&name), "the {way} does not violate {name}: {saved}");
        }
    }
}
