//! Limits and counts the work of a prover.

use std::cell::Cell;

use crate::experiment::Experiment;
use crate::work::Work;

/// The work of the provers of one job.
pub(crate) struct Effort<'a> {
    experiment: &'a Experiment,
    /// The work of one unit in which the prover counts.
    unit: Work,
    /// The work that each prover may do. Without it, only the budget limits them.
    limit: Option<Work>,
    /// The units of the earlier provers, and those of the latest.
    units: Cell<(u64, u64)>,
}

impl<'a> Effort<'a> {
    pub(super) fn new(experiment: &'a Experiment, unit: Work, limit: Option<Work>) -> Self {
        Self { experiment, unit, limit, units: Cell::new((0, 0)) }
    }

    /// Returns true if a prover that has counted so many `units` must stop.
    pub(crate) fn must_stop(&self, units: u64) -> bool {
        // Each prover counts from 0.
        let (earlier, latest) = self.units.get();
        self.units.set((if units < latest { earlier + latest } else { earlier }, units));

        self.experiment.is_time_up() || self.limit.is_some_and(|most| self.unit.times(units) > most)
    }

    pub(super) fn work(&self) -> Work {
        let (earlier, latest) = self.units.get();
        self.unit.times(earlier + latest)
    }
}
