//! Shortens the script of a counterexample, so that a link to it is short too.

use quorate::Catalogue;
use quorate::script::Event;
use quorate::verdict::Status;

use crate::scene::Recorded;

/// A script with at most this many events is left as the search has found it.
const SHORT_EVENTS: usize = 40;

/// The delay of every message in the last attempt, in ticks. It is that of the chapters.
const DELAY_TICKS: u64 = 5_000;

/// Returns a run with a short script that violates the same requirements for the same reasons, or
/// else the run itself.
///
/// A counterexample to liveness has thousands of messages, and its script gives the delay of each.
/// Usually the bug needs none of those delays, but only the faults.
pub(super) fn shortened(catalogue: &Catalogue, found: Recorded) -> Recorded {
    let wanted = violations(&found);
    if found.question.script.events.len() <= SHORT_EVENTS || wanted.is_empty() {
        return found;
    }

    let mut faults = found.question.clone();
    faults.script.events.retain(|event| {
        !matches!(event, Event::Deliver { .. } | Event::Choices { .. } | Event::Timeout { .. })
    });
    let mut steady = faults.clone();
    steady.script.events.retain(|event| !matches!(event, Event::Delay { .. } | Event::Slow { .. }));
    steady.script.events.extend([
        Event::Delay { min: DELAY_TICKS, max: DELAY_TICKS },
        Event::Slow { permille: 0, factor: 1 },
    ]);

    for question in [steady, faults] {
        if let Ok(run) = Recorded::new(catalogue, &question)
            && violations(&run) == wanted
        {
            return run;
        }
    }
    found
}

/// Returns each requirement that a run violates, with its status and the protocol's excuse if any.
fn violations(run: &Recorded) -> Vec<(&'static str, Status, Option<String>)> {
    let is_violated = |status| matches!(status, Status::Violated | Status::OutsideAssumption);
    let violated = run.requirements.iter().filter(|judged| is_violated(judged.status));
    violated.map(|judged| (judged.name, judged.status, judged.reason.clone())).collect()
}
