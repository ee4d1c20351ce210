//! Tests a search that has found no violation, with random runs within its bounds.
//!
//! The simulator shares no search code with the checker. If one of its runs violates a requirement,
//! the search has missed a counterexample, and its result must not become a proof.
//!
//! Terms:
//!
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - A run's *plan* (`RunPlan`) determines it for the simulator: its seed, requests, faults and
//!   delays.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - *Twins* play a traitor by two correct copies of a process, which can tell only some of the
//!   possible lies.
//! - `trusts_declarations` is true for a built-in protocol, whose declarations (such as its
//!   symmetry and its lies) are tested. Those of a user's protocol may be wrong.
//! - A search is *split* if it explores the multicasts of each sender alone, which is sound only if
//!   the senders are *independent*, as the protocol declares.
//! - A bound *cuts off* a run if it keeps the search from a step that is possible.

use quorate_checker::network::{
    Durations, NetworkSearchOptions, ROUND_BEYOND_BOUNDS, SearchFindings,
};
use quorate_kernel::Faults;
use quorate_simulator::semantics::{ByzantineStrategy, FaultEvent};
use quorate_simulator::{CheckedRun, RunBounds, RunPlan};

use crate::engine::NetworkRunner;
use crate::error::{Error, Result};
use crate::evidence::{Evidence, Source};
use crate::note::Note;
use crate::work::Work;

/// The work of the random runs after a search that may have missed some runs: about 30 ms.
const USUAL_WORK: Work = Work::EVENT.times(40_000);

/// The least work of those runs.
const LEAST_WORK: Work = Work::EVENT.times(4_000);

/// The runs after a large search get this fraction of its work, counted by its transitions.
const SHARE: u64 = 100;

/// The most events of one random run.
const RUN_EVENTS: u64 = 2_000;

/// If the work does not allow so many runs of that length, the runs are shorter.
const LEAST_RUNS: u64 = 16;

/// The events that a run gets in any case.
const LEAST_RUN_EVENTS: u64 = 40;

/// The cost of starting a random run, in events.
const RUN_COST: u64 = 20;

/// A random run that violates a requirement.
struct Missed {
    plan: RunPlan,
    /// The index of the requirement.
    requirement: usize,
}

impl NetworkRunner<'_> {
    /// Follows a search without a violation by random runs. If one of them has a violation, it
    /// replaces all findings of the `evidence`.
    ///
    /// # Errors
    /// If nothing explains why the search has missed that run, which is a bug in Quorate.
    pub(super) fn cross_check(
        &self,
        options: &NetworkSearchOptions,
        found: &SearchFindings,
        evidence: &mut Evidence,
    ) -> Result<()> {
        let events = self.work_of_cross_check(options, found).count_of(self.event_work());
        // A saturated search speaks only of the requirements that it has shown to hold.
        let mut judged = found.saturation.map_or(u64::MAX, |stats| stats.holding);
        // It proves liveness only on a condition, such as turns, that a random run need not meet.
        for (index, required) in self.required.iter().enumerate() {
            if found.saturation.is_some() && required.class.is_liveness() {
                judged &= !(1 << index);
            }
        }
        let (runs, missed) = self.first_violation_within(options, judged, events);
        evidence.work += self.event_work().times(events);
        let Some(missed) = missed else {
            evidence.notes.push(Note::SimulatorAgrees(runs));
            return Ok(());
        };

        let Some(explanation) = self.why_missed(&missed, options, found) else {
            return Err(Error::Defect(format!(
                "the search has no violation of {}, and the simulator has one with seed {}",
                self.required[missed.requirement].name, missed.plan.seed
            )));
        };
        evidence.notes.push(Note::Missed(explanation));

        // The minimiser knows no bounds, so its run counts only if it still fails within them.
        let Missed { mut plan, requirement } = missed;
        let minimised = self.minimised(&plan, requirement);
        if let Some((simpler, run)) = self.run_within(minimised, options.bounds(), RUN_EVENTS)
            && run.violates(requirement)
        {
            plan = simpler;
        }
        evidence.findings = vec![self.violation(&plan, requirement, Source::Random)];
        Ok(())
    }

    /// Returns the work of the random runs after a search.
    fn work_of_cross_check(&self, options: &NetworkSearchOptions, found: &SearchFindings) -> Work {
        let of_search = Work::TRANSITION.times(found.explored.transitions);

        // In these cases a random run can have what the search lacks: see `why_missed`. Otherwise
        // the runs only guard against a bug in Quorate, and a small search has few places for one.
        let may_miss_runs = found.stopped.is_some()
            || found.cut_off.tosses
            || found.uses_timestamps
            || found.saturation.is_some()
            || self.experiment.faults == Faults::Byzantine
            || options.scope.durations != Durations::Ignored
            || options.is_split();
        let least = if may_miss_runs {
            USUAL_WORK
        } else {
            of_search.times(4).clamp(LEAST_WORK, USUAL_WORK)
        };
        least.max(of_search.divided_by(SHARE))
    }

    /// Returns a known way in which the simulator has more runs than this search, as a clause.
    fn why_missed(
        &self,
        missed: &Missed,
        options: &NetworkSearchOptions,
        found: &SearchFindings,
    ) -> Option<&'static str> {
        let experiment = self.experiment;
        let is_standard = self.instance.requirements[missed.requirement].is_standard();

        if found.stopped.is_some() || found.cut_off.tosses {
            Some("the search had not reached it")
        } else if experiment.faults == Faults::Byzantine && !missed.plan.traitors.is_empty() {
            Some("its traitor sends what is not among the protocol's lies")
        } else if found.uses_timestamps || options.scope.durations != Durations::Ignored {
            Some("it depends on durations")
        } else if found.cut_off.entries {
            Some("it has a longer log")
        } else if found.saturation.is_some_and(|stats| stats.limits_retries) {
            Some("it repeats a request more often")
        } else if found.saturation.is_some() && !is_standard {
            Some("the requirement is declared monotone, and is not")
        } else if !experiment.capabilities.trusts_declarations() && options.is_split() {
            Some("senders are not independent")
        } else {
            None
        }
    }

    /// Simulates random runs within the bounds of a search until `events` are used up. Returns the
    /// number of runs, and the first that violates a requirement whose bit is set in `judged`.
    fn first_violation_within(
        &self,
        options: &NetworkSearchOptions,
        judged: u64,
        mut events: u64,
    ) -> (u64, Option<Missed>) {
        let simulator = self.simulator();
        let bounds = options.bounds();
        let mut seed = self.experiment.seed();
        let mut runs = 0;
        let run_events = (events / LEAST_RUNS).clamp(LEAST_RUN_EVENTS, RUN_EVENTS);

        // One run is made even after the time is up, so that no proof goes unchecked.
        while events > 0 && (runs == 0 || !self.experiment.is_time_up()) {
            let mut plan = simulator.plan(seed);
            seed = seed.wrapping_add(1);
            if options.scope.twin_copies > 0 {
                silence_traitors(&mut plan);
            }

            events = events.saturating_sub(RUN_COST);
            let Some((plan, run)) = self.run_within(plan, bounds, run_events) else { continue };
            runs += 1;
            // A run that reaches a bound is executed twice.
            let executions = if run.outcome.quiescent { 1 } else { 2 };
            events = events.saturating_sub(executions * run.outcome.events);

            for (requirement, _) in &run.violations {
                if judged >> requirement & 1 == 1 {
                    return (runs, Some(Missed { plan, requirement: *requirement }));
                }
            }
        }
        (runs, None)
    }

    /// Simulates the run that `plan` describes as far as it stays within the bounds of a search.
    /// Returns the truncated plan and the run's verdicts.
    pub(crate) fn run_within(
        &self,
        plan: RunPlan,
        mut bounds: RunBounds,
        events_max: u64,
    ) -> Option<(RunPlan, CheckedRun)> {
        // No search has a state that is beyond the bounds of the protocol's own code.
        if self.experiment.own_bounds.is_some() {
            bounds.round.get_or_insert(ROUND_BEYOND_BOUNDS - 1);
        }
        self.instance.as_dyn().check_within(plan, bounds, events_max)
    }
}

/// Makes the traitors of a run silent, which is the only strategy of the simulator that twins can
/// reproduce.
fn silence_traitors(plan: &mut RunPlan) {
    for (_, strategy) in &mut plan.traitors {
        *strategy = ByzantineStrategy::Silent;
    }
    plan.fault_events.retain(|(_, event)| !matches!(event, FaultEvent::SpontaneousLie { .. }));
}
