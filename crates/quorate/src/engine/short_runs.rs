//! The price of an interpreter's random runs, and a simulator that cuts those runs off in time.
//!
//! An interpreter knows the first steps of a run from other runs. Later steps are new, so each is a
//! slow call, and their states may have grown, as a log does with each election. So the time of a
//! long run is about quadratic in its events.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use quorate_simulator::{
    CheckedRun, EVENTS_MAX, MessageId, MessageOutcome, RunPlan, SimulationRunner,
};

/// Each stretch of so many events costs more than the one before, by as much as the first costs.
const STRETCH: u64 = 25;

/// Returns the price of an interpreter's run, as a number of events at the start of a run.
pub(super) fn price_of_run(events: u64) -> u64 {
    events * (1 + events / STRETCH)
}

/// Returns about the most events of a run whose price is at most `price`.
pub(super) fn affordable_events(price: u64) -> u64 {
    price.saturating_mul(STRETCH).isqrt()
}

/// A simulator whose runs end after `events_max` events, however many its caller would allow.
pub(super) struct ShortRuns<'r> {
    runner: &'r dyn SimulationRunner,
    events_max: u64,
    cut_off: AtomicU64,
}

impl<'r> ShortRuns<'r> {
    pub(super) fn new(runner: &'r dyn SimulationRunner, events_max: u64) -> Self {
        Self { runner, events_max, cut_off: AtomicU64::new(0) }
    }

    /// Returns how many of the runs that `run` has made were cut off before their end.
    pub(super) fn cut_off(&self) -> u64 {
        self.cut_off.load(Ordering::Relaxed)
    }
}

impl SimulationRunner for ShortRuns<'_> {
    fn plan(&self, seed: u64) -> RunPlan {
        self.runner.plan(seed)
    }

    fn run(&self, plan: &RunPlan, events_max: u64) -> CheckedRun {
        let checked = self.runner.run(plan, events_max.min(self.events_max));
        self.cut_off.fetch_add(checked.outcome.truncated.into(), Ordering::Relaxed);
        checked
    }

    fn run_until(&self, plan: &RunPlan, events_max: u64, until: Option<Instant>) -> CheckedRun {
        self.runner.run_until(plan, events_max.min(self.events_max), until)
    }

    fn run_to_violation(&self, plan: &RunPlan, requirement: usize) -> CheckedRun {
        self.runner.run_to_violation(plan, requirement)
    }

    fn fingerprinted(&self, plan: &RunPlan) -> CheckedRun {
        self.runner.fingerprinted(plan)
    }

    fn tested(&self, plan: &RunPlan, candidates: u64, until: Option<Instant>) -> u64 {
        if self.events_max >= EVENTS_MAX {
            return self.runner.tested(plan, candidates, until);
        }

        // Only the part of a run that has been made can have exercised a requirement.
        let outcome = self.runner.run(plan, self.events_max).outcome;
        let mut plan = plan.clone();
        if outcome.truncated {
            plan.end_time = outcome.end.end_time;
            plan.events_min = 0;
        }
        self.runner.tested(&plan, candidates, until)
    }

    fn message_outcomes(&self, plan: &RunPlan) -> BTreeMap<MessageId, MessageOutcome> {
        self.runner.message_outcomes(plan)
    }
}
