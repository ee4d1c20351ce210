//! Decides whether a verdict of the network checker is consistent with that of the reference
//! checker.

use quorate_checker::network::{Counterexample, NetworkSearchOptions, SearchFindings};
use quorate_kernel::Links;

use crate::model::{LivenessVerdict, Verdict};

/// The reference checker's verdicts on one requirement.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReferenceVerdicts {
    /// The reference checker's verdict within the test case's bounds on faults and timeouts.
    pub(super) bounded: Verdict,
    /// The reference checker's verdict for comparing infinite runs. Under asynchrony it has no
    /// bound on timeouts, like the search for such runs; under partial synchrony it equals
    /// `bounded`. `None` if there are too many states; infinite runs are not searched then.
    pub(super) unbounded: Option<Verdict>,
}

/// The verdict of the model checker under test on one requirement, derived from its search results
/// as the command-line program does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum CheckerVerdict {
    Proved,
    Inconclusive,
    /// A run prefix with this many events violates the requirement.
    Prefix(usize),
    /// A complete run with this many events violates the requirement.
    Complete(usize),
    /// An infinite run violates the requirement.
    Lasso,
}

impl CheckerVerdict {
    pub(super) fn of(found: &SearchFindings, requirement: usize) -> Self {
        let has = |set: u64| set >> requirement & 1 == 1;
        let has_seen_all = found.liveness.is_some_and(|forever| forever.is_complete());
        let is_open = has(found.liveness_requirements)
            && !has_seen_all
            && (found.cut_off.any() || found.unchecked_cycles);
        match found
            .counterexamples
            .iter()
            .find(|counterexample| counterexample.requirement == requirement)
        {
            Some(Counterexample { run, .. }) if run.cycle_start.is_some() => Self::Lasso,
            Some(Counterexample { run, complete: true, .. }) => Self::Complete(run.steps.len()),
            Some(Counterexample { run, .. }) => Self::Prefix(run.steps.len()),
            None if found.stopped.is_some() || has(found.inconclusive) || is_open => {
                Self::Inconclusive
            }
            None => Self::Proved,
        }
    }
}

/// The results of one search by the model checker under test, with the settings that determine
/// which verdicts agree with the reference checker.
pub(super) struct SearchUnderTest<'a> {
    pub(super) options: &'a NetworkSearchOptions,
    pub(super) found: &'a SearchFindings,
    /// True if the protocol declares obsolete messages, which the search may remove.
    pub(super) drops_messages: bool,
    /// True if all requirements follow the conventions of the built-in ones, which lets the search
    /// model permanent crashes without explicit crash steps.
    pub(super) is_standard: bool,
}

impl SearchUnderTest<'_> {
    /// Returns true if the checker's verdict on a requirement is consistent with the reference.
    pub(super) fn agrees(&self, requirement: usize, expected: ReferenceVerdicts) -> bool {
        let ReferenceVerdicts { bounded, unbounded } = expected;
        let infinite = unbounded.map(|verdict| verdict.infinite);
        let violated_when_complete = unbounded.is_some_and(|verdict| verdict.complete.is_some());
        match CheckerVerdict::of(self.found, requirement) {
            CheckerVerdict::Prefix(events) => {
                // After GST a timer waits for all messages, also for those that are ignored.
                let counts_all = !(self.drops_messages && self.options.scope.has_gst);
                self.is_shortest(requirement, events, bounded.prefix, counts_all)
            }
            // The search for infinite runs also finds complete runs beyond the bound on timeouts.
            CheckerVerdict::Complete(_) if bounded.shortest().is_none() => violated_when_complete,
            CheckerVerdict::Complete(events) => {
                self.is_shortest(requirement, events, bounded.complete, !self.drops_messages)
                    && (!self.is_exact() || bounded.prefix.is_none_or(|prefix| events <= prefix))
            }
            _ if bounded.shortest().is_some() || self.found.stopped.is_some() => false,
            CheckerVerdict::Lasso => infinite == Some(LivenessVerdict::Violated),
            CheckerVerdict::Inconclusive => {
                self.may_be_inconclusive()
                    || (infinite == Some(LivenessVerdict::Inconclusive) && !violated_when_complete)
            }
            // A requirement with no pending obligation within the bounds is proved only within
            // those bounds.
            CheckerVerdict::Proved if self.found.liveness_requirements >> requirement & 1 == 0 => {
                !bounded.is_violated()
            }
            CheckerVerdict::Proved => {
                infinite == Some(LivenessVerdict::Holds) && !violated_when_complete
            }
        }
    }

    /// Returns true if the model checker may answer "inconclusive" because it skips some infinite
    /// runs. Under asynchrony it skips them on lossy links, where losing every message is fair. It
    /// also stops at the first lassos that its depth-first pass finds, to answer quickly.
    pub(super) fn may_be_inconclusive(&self) -> bool {
        let scope = &self.options.scope;
        let has_loop = self
            .found
            .counterexamples
            .iter()
            .any(|counterexample| counterexample.run.cycle_start.is_some());
        let is_partial = self.found.liveness.is_some_and(|forever| !forever.covers_model);
        scope.fairness.is_none()
            || !scope.has_gst && (scope.links == Links::Lossy || has_loop && is_partial)
    }

    /// Returns true if the search must find a shortest counterexample, which is so without
    /// partial-order reduction.
    fn is_exact(&self) -> bool {
        !self.options.scope.reduce_order
    }

    /// Returns true if a counterexample with `events` events is consistent with the length of the
    /// reference's shortest.
    ///
    /// A crash-stop process crashes without an event. If `count_all` is false, the counterexample
    /// may omit deliveries that have no effect, so no lower bound is checked.
    fn is_shortest(
        &self,
        requirement: usize,
        events: usize,
        reference_length: Option<usize>,
        count_all: bool,
    ) -> bool {
        let Some(reference_length) = reference_length else { return false };
        let counterexample = self
            .found
            .counterexamples
            .iter()
            .find(|counterexample| counterexample.requirement == requirement);
        let last =
            counterexample.map_or(0, |counterexample| counterexample.run.final_deliveries.len());
        let crash_stop = self.options.faulty.iter().map(|(_, crash_stop)| crash_stop.len()).max();
        let crash_stop = crash_stop.filter(|_| self.is_standard).unwrap_or(0);
        (!count_all || events + last + crash_stop >= reference_length)
            && (!self.is_exact() || events <= reference_length)
    }
}
