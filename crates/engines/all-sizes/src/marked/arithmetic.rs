//! Decides the facts about thresholds, for all sizes of a theorem or for one.

use quorate_threshold::Group;
use quorate_threshold::theorem::{FaultKind, Sizes, Theorem};
use quorate_threshold::{Threshold, ThresholdFact};

use super::rules::ThresholdId;
use crate::certificate::Certificate;
use crate::search::Prover;

/// The solver's steps for one fact. It needs a few dozen for the usual thresholds.
const STEPS_MAX: u64 = 100_000;

/// Returns the certificate of a fact, if the solver proves it for all these sizes.
pub(super) fn prove(fact: &ThresholdFact, sizes: Sizes) -> Option<Certificate> {
    let theorem = Theorem {
        requirements: vec![ThresholdFact::REQUIREMENT.into()],
        sizes,
        faults: FaultKind::Crash,
        has_restarts: false,
        has_losses: false,
    };
    let automaton = fact.automaton();
    let proof = Prover::new(&automaton, theorem, &|steps| steps > STEPS_MAX).prove(false).ok()?;
    proof.unproved.is_empty().then_some(proof.certificate)
}

/// Returns true if a fact holds in one group.
pub(super) fn holds_in(fact: &ThresholdFact, group: Group) -> bool {
    let (n, f) = (usize::from(group.n), usize::from(group.f));
    match fact {
        ThresholdFact::IsPositive(threshold) => threshold.in_group(group) > 0,
        ThresholdFact::IsAvailable(threshold) => threshold.in_group(group) <= n - f,
        ThresholdFact::Intersect(one, other) => one.in_group(group) + other.in_group(group) > n,
    }
}

/// Which facts hold of the thresholds of some rules.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Facts {
    is_available: Vec<bool>,
    /// For each threshold, whether it intersects itself and each earlier one.
    intersects: Vec<Vec<bool>>,
}

impl Facts {
    pub(super) fn new(
        thresholds: &[Threshold],
        mut holds: impl FnMut(ThresholdFact) -> bool,
    ) -> Self {
        let mut facts = Self { is_available: Vec::new(), intersects: Vec::new() };
        for (index, threshold) in thresholds.iter().enumerate() {
            facts.is_available.push(holds(ThresholdFact::IsAvailable(threshold.clone())));

            let mut row = Vec::new();
            for earlier in &thresholds[..=index] {
                row.push(holds(ThresholdFact::Intersect(earlier.clone(), threshold.clone())));
            }
            facts.intersects.push(row);
        }
        facts
    }

    /// Returns true if the processes that stay up reach the threshold.
    pub(super) fn is_available(&self, threshold: ThresholdId) -> bool {
        self.is_available[threshold]
    }

    /// Returns true if any two sets that reach these thresholds share a process.
    pub(super) fn intersect(&self, one: ThresholdId, other: ThresholdId) -> bool {
        self.intersects[one.max(other)][one.min(other)]
    }
}
