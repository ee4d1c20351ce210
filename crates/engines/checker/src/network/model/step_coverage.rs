//! Records the local steps that a search took, for coverage reports.

use rustc_hash::{FxHashMap, FxHashSet};

use super::transition::RunStatus;

/// Bit flags for whether a local step was taken before or after GST.
pub(crate) mod phase {
    pub(crate) const BEFORE_GST: u8 = 1;
    pub(crate) const AFTER_GST: u8 = 1 << 1;
}

/// A local step: its source state, event and target state.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Debug)]
pub(crate) struct LocalStep {
    pub(crate) local_state: u32,
    pub(crate) event: u32,
    pub(crate) next: u32,
    /// True if the step flips a bit in a record on the process's disk.
    pub(crate) disk: bool,
}

/// The local steps that a search took, and the pairs of recorded history and run status on which it
/// checked the requirements.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct StepCoverage {
    /// Each local step taken, with the bit set of protocol rules that it fired and flags for
    /// whether it was taken before GST and after it.
    pub(crate) steps: FxHashMap<LocalStep, (u64, u8)>,
    pub(crate) checked: FxHashSet<(u32, RunStatus)>,
}

impl StepCoverage {
    pub(crate) fn record(&mut self, step: LocalStep, fired_rules: u64, phases: u8) {
        let (rules, known) = self.steps.entry(step).or_default();
        *rules |= fired_rules;
        *known |= phases;
    }

    pub(crate) fn merge(&mut self, other: Self) {
        other
            .steps
            .into_iter()
            .for_each(|(step, (fired_rules, phases))| self.record(step, fired_rules, phases));
        self.checked.extend(other.checked);
    }

    /// Returns the steps in sorted order, so that reports do not depend on thread scheduling.
    pub(crate) fn sorted(&self) -> Vec<(LocalStep, u64, u8)> {
        let mut all: Vec<_> = self.steps.iter().map(|(step, (c, w))| (*step, *c, *w)).collect();
        all.sort_unstable_by_key(|(step, ..)| *step);
        all
    }
}
