//! Decides whether a counterexample answers the question that was asked.
//!
//! It does if the simulator's run violates the requirement, lies in the asked scope or in a
//! variation that the question allows, and passes the validator of traces, which shares no code
//! with the engines. The plan gives no engine a wider scope than that, so a failure here is a bug
//! in Quorate, unless a script or the times of requests explain it.
//!
//! Terms:
//!
//! - A *scope* is a set of runs. The question has the *asked* one, and a search reports the one
//!   that it has *covered*. A *gap* is a respect in which that lacks asked runs.
//! - A *variation* is the question with another group, model or parameter for which the protocol
//!   also claims to be correct. Its counterexample counts, and its proof does not. `has_variations`
//!   is true for a check that names no particular system, and so tries them.
//! - *GST* is the time from which a partially synchronous network is timely.
//! - A *script* is the list of events that a question gives, such as a crash or a request.
//! - A *guided* search makes runs that the fuzzer steers. It can find a counterexample, and proves
//!   nothing.
//! - A *mutant* is a protocol with a planted bug.

use quorate_kernel::Timing;
use quorate_simulator::ScheduledRequest;
use quorate_trace::validator::{CounterexampleKind, validate};

use crate::engine::NetworkRunner;
use crate::error::{Error, Result, refuse};
use crate::evidence::{Counterexample, Source};
use crate::experiment::{Experiment, Required};
use crate::scope::Dimension;

/// By how many ticks a request may miss its time. Simultaneous steps get distinct times.
const TOLERANCE_TICKS: u64 = 500;

/// Returns true for a counterexample that needs the network never to settle, although the question
/// is about partial synchrony.
///
/// The plan searches asynchronous runs first, because they need fewer states. A finite prefix of
/// one counts, since GST may come after it. A whole run does not. The exception is a whole run that
/// no breadth-first search has found: it counts unless the question follows exact durations and has
/// no variations.
pub(crate) fn needs_asynchrony(asked: &Experiment, found: &Counterexample) -> bool {
    let is_whole_asynchronous_run = found.ending != CounterexampleKind::Prefix
        && found.run.experiment.timing() == Timing::Asynchronous;
    if asked.timing() != Timing::Partial || !is_whole_asynchronous_run {
        return false;
    }

    // A guided search has such a run only in a variation, for which the protocol makes a claim.
    let is_searched = matches!(found.source, Source::Shortest(_) | Source::Cycle(_));
    is_searched || asked.scope.has_exact_durations() && !asked.has_variations
}

/// Returns true if a counterexample has more of some fault than the question allows.
pub(crate) fn exceeds_limits(asked: &Experiment, found: &Counterexample) -> bool {
    asked.scope.exceeded_limit(&found.run.facts(found.ending)).is_some()
}

/// Returns true if a counterexample is a run of the question, or of one of its variations.
pub(crate) fn is_in_scope(asked: &Experiment, found: &Counterexample) -> bool {
    broken_key(asked, found).is_none() && !exceeds_limits(asked, found)
}

/// Checks that a run violates the requirement, and keeps to all that the question says.
pub(super) fn admit(asked: &Experiment, required: &Required, found: &Counterexample) -> Result<()> {
    let name = required.name;
    if !found.run.violates(name) {
        return Err(Error::Defect(format!(
            "a run that was found does not violate {name} when it is replayed"
        )));
    }

    if let Some(key) = broken_key(asked, found) {
        return Err(Error::Defect(format!(
            "a run that violates {name} does not keep to \"{key}\""
        )));
    }
    if !keeps_request_times(asked, found) {
        refuse!("request" => "a search lets each request come at any time, and has found a run \
            that violates {name} with other times than those given: make the run with \
            `method = run` or `method = sweep`, or give `inputs` in place of `request`");
    }
    validate_trace(asked, name, found)
}

/// Returns a key of the question that the run does not keep to. A departure is allowed in a
/// dimension that the question leaves open to variations (`may_vary`).
fn broken_key(asked: &Experiment, found: &Counterexample) -> Option<&'static str> {
    let made_in = &found.run.experiment;
    if made_in.descriptor.name != asked.descriptor.name {
        return Some("protocol");
    }
    if made_in.mutation() != asked.mutation() {
        return Some("mutant");
    }

    let departures = asked.scope.departures(&found.run.facts(found.ending));
    departures.iter().find(|dimension| !asked.may_vary(dimension)).map(Dimension::key)
}

/// Checks each event of the run against the model in which it was made.
fn validate_trace(asked: &Experiment, name: &str, found: &Counterexample) -> Result<()> {
    // Real processes keep to no bound on delays. A note of their run counts the late messages.
    if matches!(found.source, Source::Observed) {
        return Ok(());
    }
    // A run that is too long to record has no trace.
    let Some(trace) = &found.run.trace else { return Ok(()) };

    // A script says itself which of its messages never arrive, so its run need not be fair.
    let mut events = asked.question.script.iter();
    let is_scripted = events.any(|event| event.moment().is_some() || event.message().is_some());
    let ending = if is_scripted && !asked.task.is_check() {
        CounterexampleKind::Prefix
    } else {
        found.ending
    };

    match validate(trace, ending) {
        Ok(()) => Ok(()),
        Err(why) if is_scripted => {
            refuse!("the scripted run is outside the model ({why}): change the events or the model")
        }
        Err(why) => {
            Err(Error::Defect(format!("a run that violates {name} is outside the model ({why})")))
        }
    }
}

/// Returns true if the requests of a run come when the question says.
///
/// A search lets a request come at any time, which is sound for a proof, but may give a
/// counterexample that the user's times rule out. The simulator keeps to the times by itself.
fn keeps_request_times(asked: &Experiment, found: &Counterexample) -> bool {
    let is_searched =
        matches!(found.source, Source::Shortest(_) | Source::Saturated(_) | Source::Cycle(_));
    if !is_searched || !asked.has_requests() {
        return true;
    }
    let (Some(plan), Ok(runner)) = (&found.run.plan, NetworkRunner::new(asked)) else {
        return true;
    };

    let given = runner.instance.requests(&plan.inputs, &plan.twins);
    let made_at = |request: &ScheduledRequest| {
        plan.requests.iter().find(|made| made.number == request.number).map(|made| made.at)
    };
    let events = found.run.trace.iter().flat_map(|trace| &trace.events);
    let end = events.filter_map(|event| event.at).max();

    for request in &given {
        let is_kept = match (asked.timing(), made_at(request)) {
            (Timing::Synchronous, Some(time)) => time.abs_diff(request.at) <= TOLERANCE_TICKS,
            // A request may be missing only if the run has ended before it was due.
            (Timing::Synchronous, None) => end <= Some(request.at + TOLERANCE_TICKS),
            // Only synchrony relates those times to delays and timers, so otherwise their order
            // counts: no request that is due later may overtake this one.
            (_, time) => !given.iter().any(|later| {
                let overtakes = |later_time| time.is_none_or(|time| later_time < time);
                later.at > request.at && made_at(later).is_some_and(overtakes)
            }),
        };
        if !is_kept {
            return false;
        }
    }
    true
}
