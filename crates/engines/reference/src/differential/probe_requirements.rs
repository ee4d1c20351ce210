//! Probe requirements derived from the outcomes that the reference checker can reach.
//!
//! A problem's own requirements detect few of the runs that an engine could miss or invent. A
//! *needle* forbids one reachable outcome, so an engine that misses it gives a different verdict. A
//! *fence* forbids all unreachable outcomes, so an engine that invents one does too.

use quorate_kernel::{
    Group, Monitor, Process, ProcessSet, Renamed, Renaming, Requirement, RequirementClass, RunEnd,
    Value, Violation, engine,
};
use rustc_hash::FxHashSet;

use crate::generator::{GeneratedProblem, Random};
use crate::model::{ReachableOutcomes, RunOutcome};

const PREFIXES: &str = "fence-of-prefixes";

/// A function that removes from a run's recorded inputs and outputs the details on which two
/// checkers may differ, given the set of faulty processes.
pub(super) type ObservationProjection<P> = fn(&Observations<P>, &ProcessSet) -> Observations<P>;

type Observations<P> = <P as quorate_kernel::Problem>::Observations;

/// Builds requirements that reveal whether the model checker misses or invents runs, from the
/// outcomes that the reference checker can reach.
pub(super) struct ProbeRequirementBuilder<'a, P: GeneratedProblem> {
    pub(super) outcomes: &'a ReachableOutcomes<Observations<P>>,
    pub(super) projection: ObservationProjection<P>,
}

impl<P: GeneratedProblem> ProbeRequirementBuilder<'_, P> {
    /// Returns a requirement that forbids every prefix, or every complete run, whose outcome the
    /// reference cannot reach.
    pub(super) fn forbid_unreachable(&self, complete: bool) -> Requirement<P> {
        let known = self.outcomes.keys().filter(|outcome| outcome.complete == complete);
        let known: FxHashSet<_> = known.map(|outcome| self.project(outcome.clone())).collect();
        let name = if complete { "fence-of-complete-runs" } else { PREFIXES };
        self.probe(name, complete, move |outcome| !known.contains(outcome))
    }

    /// Returns a requirement that forbids one random reachable run outcome, and its images under
    /// the permutations of processes and values in `renamings`. Outcomes of long runs are
    /// preferred. `complete` selects complete runs instead of prefixes. Returns `None` if there is
    /// no such outcome.
    pub(super) fn forbid_one_outcome(
        &self,
        name: &'static str,
        complete: bool,
        renamings: &[Renaming],
        random: &mut Random,
    ) -> Option<Requirement<P>> {
        let all: Vec<_> =
            self.outcomes.iter().filter(|(one, _)| one.complete == complete).collect();
        let draws = if all.is_empty() { 0 } else { random.pick(&[1, 4]) };
        let (outcome, _) =
            (0..draws).map(|_| random.pick(&all)).max_by_key(|(_, length)| **length)?;
        let image = |renaming| {
            let mut image = outcome.clone();
            image.observations.rename(renaming);
            image.faulty.rename(renaming);
            self.project(image)
        };
        let images: FxHashSet<_> = renamings.iter().map(image).collect();
        Some(self.probe(name, complete, move |outcome| images.contains(outcome)))
    }

    fn project(&self, outcome: RunOutcome<Observations<P>>) -> RunOutcome<Observations<P>> {
        RunOutcome {
            observations: (self.projection)(&outcome.observations, &outcome.faulty),
            ..outcome
        }
    }

    /// Builds a requirement that is violated by the run outcomes for which `is_forbidden` is true.
    /// If `complete` is false, it applies to every run prefix, like any safety property.
    fn probe(
        &self,
        name: &'static str,
        complete: bool,
        is_forbidden: impl Fn(&RunOutcome<Observations<P>>) -> bool + Send + Sync + 'static,
    ) -> Requirement<P> {
        let projection = self.projection;
        let monitor = Monitor::shared(move |observations, end: &RunEnd| {
            let observations = || projection(observations, &end.faulty);
            let outcome = || RunOutcome {
                observations: observations(),
                faulty: end.faulty.clone(),
                complete,
            };
            match (end.complete || !complete) && is_forbidden(&outcome()) {
                // Only violations of the prefix fence are rare enough to be worth formatting.
                true if name == PREFIXES => {
                    Err(Violation { witnesses: Vec::new(), text: format!("{:?}", outcome()) })
                }
                true => Err(Violation { witnesses: Vec::new(), text: String::new() }),
                false => Ok(()),
            }
        });
        let class = if complete { RequirementClass::Liveness } else { RequirementClass::Safety };
        Requirement { name, aliases: &[], text: name, source: "", class, monitor }
    }
}

/// Marks a generated probe requirement as following the conventions of the built-in requirements,
/// which lets the model checker apply more reductions.
pub(super) fn mark_standard<P: GeneratedProblem>(probe: Requirement<P>) -> Requirement<P> {
    let Monitor::Shared(monitor) = probe.monitor else { return probe };
    Requirement { monitor: Monitor::Standard(monitor), ..probe }
}

/// Returns every combination of a permutation of processes with a permutation of `values` values.
pub(super) fn renamings(group: Group, values: u16) -> Vec<Renaming> {
    let mut all = Vec::new();
    for processes in permutations(group.n) {
        for values in permutations(values) {
            let processes = processes.iter().copied().map(Process).collect();
            all.push(engine::renaming(processes, values.into_iter().map(Value).collect()));
        }
    }
    all
}

fn permutations(size: u16) -> Vec<Vec<u16>> {
    let Some(last) = size.checked_sub(1) else { return vec![Vec::new()] };
    let insert = |rest: Vec<u16>| {
        (0..=rest.len()).map(move |at| [&rest[..at], &[last], &rest[at..]].concat())
    };
    permutations(last).into_iter().flat_map(insert).collect()
}
