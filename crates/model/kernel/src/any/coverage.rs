//! Reports to a [`Coverage`] what the handlers of a concrete protocol do.

use crate::{Coverage, CoveragePoint, Effects, Problem, Process, Protocol};

/// Runs a handler, and reports if it changes the state.
#[inline]
pub(super) fn watch_state<S: Clone + PartialEq, T>(
    coverage: Option<&dyn Coverage>,
    state: &mut S,
    handler: impl FnOnce(&mut S) -> T,
) -> T {
    let before = coverage.filter(|all| !all.has_state_change()).map(|all| (all, state.clone()));
    let done = handler(state);
    if let Some((coverage, before)) = before
        && crate::instant::as_data(|| before != *state)
    {
        coverage.record(CoveragePoint::StateChange);
    }
    done
}

/// Reports the records, messages and outputs of a handler of process `me`.
pub(super) fn record_effects<P: Protocol>(
    coverage: &dyn Coverage,
    me: Process,
    effects: &Effects<P>,
) {
    if !effects.records.is_empty() {
        coverage.record(CoveragePoint::StateChange);
    }
    if effects.sends.iter().any(|(to, _)| *to == me) {
        coverage.record(CoveragePoint::SelfMessage);
    }
    if effects.sends.iter().any(|(to, _)| *to != me) {
        coverage.record(CoveragePoint::Message);
    }
    effects.outputs.iter().for_each(|output| record_output::<P::Problem>(coverage, output));
}

pub(super) fn record_output<Q: Problem>(coverage: &dyn Coverage, output: &Q::Output) {
    coverage.record(CoveragePoint::Output);
    if Q::is_response(output) {
        coverage.record(CoveragePoint::Response);
    }
}
