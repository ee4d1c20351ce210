//! Minimises a failing run: fewest faults, fewest scripted messages, roundest times.
//!
//! This is greedy delta debugging (Zeller, Hildebrandt 2002) to a fixed point, removing whole
//! groups first and then single items, most distracting first. A change is kept if the run still
//! violates the same requirement.

use std::time::Instant;

use crate::semantics::{ByzantineStrategy, FaultEvent, MidStepCrash};
use quorate_kernel::{ProcessSet, RequirementClass};

use crate::plan::link_model::{MessageOutcome, RandomLinkModel};
use crate::plan::{MessageId, RunPlan};
use crate::run::{CheckedRun, SimulationRunner};
use crate::simulation::EVENTS_MAX;

/// The limit on the events of a run that the minimiser tries, as (factor, extra events) relative to
/// the original failing run. A longer run is no easier to read and wastes the budget.
const LENGTH_ALLOWANCE: (u64, u64) = (4, 10_000);

/// Shrinks the faults, requests and scripted messages of a failing simulated run while preserving
/// the violation of one requirement.
pub struct CounterexampleMinimiser<'a> {
    runner: &'a dyn SimulationRunner,
    /// Returns whether a simplified run that the minimiser tries is still within the system model.
    admits: &'a dyn Fn(&RunPlan) -> bool,
    /// The index of the requirement that must remain violated.
    requirement: usize,
    class: RequirementClass,
    /// The total number of simulated events after which the minimiser stops simplifying. The run in
    /// progress and the final search for an early end may exceed it. A time budget would make the
    /// result machine-dependent.
    events_max: u64,
    /// The time at which it stops in any case, because the user's budget is spent.
    until: Option<Instant>,
    /// The maximum number of permanently faulty processes: the model's `faulty_max`, or the
    /// original run's number if that is larger.
    failing_max: usize,
    /// The maximum number of events in one run that the minimiser tries.
    longest: u64,
    /// The number of runs that the minimiser has simulated so far.
    pub tried: u64,
    /// The total number of events in the runs that the minimiser has simulated so far.
    pub events: u64,
}

impl<'a> CounterexampleMinimiser<'a> {
    /// Creates a minimiser for runs that violate the requirement with this index and class. It
    /// stops simplifying once it has simulated `events_max` events in total.
    pub fn new(
        runner: &'a dyn SimulationRunner,
        (requirement, class): (usize, RequirementClass),
        events_max: u64,
    ) -> Self {
        let (longest, failing_max) = (EVENTS_MAX, usize::MAX);
        let (tried, events) = (0, 0);
        let admits = &|_: &RunPlan| true;
        let until = None;
        Self {
            runner,
            admits,
            requirement,
            class,
            events_max,
            until,
            failing_max,
            longest,
            tried,
            events,
        }
    }

    /// Restricts the minimiser to simplified runs that `admits` accepts as within the system model.
    #[must_use]
    pub fn within(self, admits: &'a dyn Fn(&RunPlan) -> bool) -> Self {
        Self { admits, ..self }
    }

    /// Lets the minimiser return what it has at this time.
    #[must_use]
    pub fn until(self, until: Option<Instant>) -> Self {
        Self { until, ..self }
    }

    /// Simulates `plan`, and returns true if the run still violates the requirement being preserved
    /// and is within the system model.
    fn still_violates(&mut self, plan: &RunPlan) -> bool {
        let checked = self.runner.run(plan, self.longest);
        self.count(&checked);
        checked.violates(self.requirement) && (self.admits)(plan)
    }

    fn count(&mut self, checked: &CheckedRun) {
        self.tried += 1;
        self.events += checked.outcome.events + 1;
    }

    fn budget_spent(&self) -> bool {
        self.events >= self.events_max || self.until.is_some_and(|until| Instant::now() >= until)
    }

    /// Returns the simplest variant of `plan`, the description of a failing run, that was found to
    /// still violate the requirement.
    pub fn minimise(&mut self, plan: &RunPlan) -> RunPlan {
        let mut best = plan.clone();
        let first = self.runner.run_to_violation(plan, self.requirement);
        self.count(&first);
        let events = first.outcome.events;
        self.failing_max = plan.failing().len().max(plan.model.faulty_max.into());
        self.longest = events.saturating_mul(LENGTH_ALLOWANCE.0).saturating_add(LENGTH_ALLOWANCE.1);
        if first.outcome.truncated {
            // Otherwise every candidate would go on to the limit.
            self.end_early(&mut best, first.outcome.end.end_time);
        }
        loop {
            let size = complexity(&best);
            self.silence_traitors(&mut best);
            self.drop_from(&mut best, |plan| &mut plan.fault_events);
            self.drop_from(&mut best, |plan| &mut plan.traitors);
            self.drop_from(&mut best, |plan| &mut plan.omitting);
            // Liveness obligations arise from requests, so a liveness counterexample keeps them.
            if !self.class.is_progress() {
                self.drop_from(&mut best, |plan| &mut plan.requests);
            }
            self.simplify_crashes(&mut best);
            self.fix_delays(&mut best);
            self.drop_outcomes(&mut best);
            self.default_choices(&mut best);
            self.round_times(&mut best);
            if self.budget_spent() || complexity(&best) >= size {
                self.end_early(&mut best, u64::MAX);
                return best;
            }
        }
    }

    /// Replaces `best` with the simplified run `candidate` if that still violates the requirement
    /// and the budget is not spent, and returns whether it did. A run with too many permanent
    /// failures, as after dropping a restart, is outside the fault model and is rejected. So is one
    /// in which a partition no longer heals, as after moving its end before its start.
    fn try_candidate(&mut self, best: &mut RunPlan, candidate: RunPlan) -> bool {
        let (failing, roles) = (candidate.failing(), &candidate.model.roles);
        let keeps_roles = roles.tolerate(&failing) || !roles.tolerate(&best.failing());
        let heals = candidate.lasting_cuts().count() <= best.lasting_cuts().count();
        let allowed = failing.len() <= self.failing_max && keeps_roles && heals;
        let better = allowed && !self.budget_spent() && self.still_violates(&candidate);
        if better {
            *best = candidate;
        }
        better
    }

    /// Removes as many items as possible from one list of a failing run's description, such as its
    /// faults or requests. Removing the healing of a link also removes its cut, so that no
    /// partition becomes permanent.
    fn drop_from<T>(&mut self, best: &mut RunPlan, list: fn(&mut RunPlan) -> &mut Vec<T>) {
        let mut width = list(best).len();
        while width > 0 {
            let mut at = 0;
            while at < list(best).len() && !self.budget_spent() {
                let mut candidate = best.clone();
                let items = list(&mut candidate);
                items.drain(at..(at + width).min(items.len()));
                if open_cuts(&best.fault_events).is_empty() {
                    for index in open_cuts(&candidate.fault_events).into_iter().rev() {
                        candidate.fault_events.remove(index);
                    }
                }
                if !self.try_candidate(best, candidate) {
                    at += width;
                }
            }
            width /= 2;
        }
    }

    /// Bisects for the earliest end time of a failing run that still shows the violation, which
    /// occurs by time `latest`. Liveness is skipped, since an early end alone would violate it.
    fn end_early(&mut self, best: &mut RunPlan, latest: u64) {
        if self.class.is_progress() {
            return;
        }
        let (mut too_early, mut end) = (0, best.end_time.min(latest));
        while too_early + 1 < end {
            let middle = too_early + (end - too_early) / 2;
            let candidate = RunPlan { end_time: middle, ..best.clone() };
            match self.still_violates(&candidate) {
                true => end = middle,
                false => too_early = middle,
            }
        }
        let mut candidate = RunPlan { end_time: end, ..best.clone() };
        candidate.fault_events.retain(|(at, _)| *at <= end);
        candidate.requests.retain(|request| request.at <= end);
        if self.still_violates(&candidate) {
            *best = candidate;
        }
    }

    /// Makes each Byzantine process silent if the run then still violates the requirement.
    fn silence_traitors(&mut self, best: &mut RunPlan) {
        for index in 0..best.traitors.len() {
            if best.traitors[index].1 != ByzantineStrategy::Silent {
                let mut candidate = best.clone();
                candidate.traitors[index].1 = ByzantineStrategy::Silent;
                self.try_candidate(best, candidate);
            }
        }
    }

    /// Moves each mid-step crash to between steps, or else to after the step's writes, if the run
    /// then still violates the requirement.
    fn simplify_crashes(&mut self, best: &mut RunPlan) {
        for index in 0..best.fault_events.len() {
            let (at, fault_event) = best.fault_events[index].clone();
            let FaultEvent::Crash { process, within, lost_records: forgotten } = fault_event else {
                continue;
            };
            let Some(cut) = within else { continue };
            let whole = MidStepCrash { stored: u32::MAX, ..cut.clone() };
            for within in [None, Some(whole)] {
                let mut candidate = best.clone();
                candidate.fault_events[index] =
                    (at, FaultEvent::Crash { process, within, lost_records: forgotten });
                if self.try_candidate(best, candidate) {
                    break;
                }
            }
        }
    }

    /// Replaces random delays with a constant one. If that loses the violation, scripts every
    /// message's outcome and drops as many as possible. The random link model stays if more than
    /// half are needed.
    fn fix_delays(&mut self, best: &mut RunPlan) {
        let delay = best.model.delay_ticks;
        let steady = RandomLinkModel {
            slow_factor: best.link_model.slow_factor,
            ..RandomLinkModel::constant((delay / 2).max(1))
        };
        if best.link_model == steady || self.budget_spent() {
            return;
        }
        let mut candidate = best.clone();
        candidate.link_model = steady.clone();
        if self.try_candidate(best, candidate) {
            return;
        }
        let mut scripted = best.clone();
        scripted.link_model = steady;
        scripted.message_outcomes = self.runner.message_outcomes(best);
        let all = scripted.message_outcomes.len();
        if self.still_violates(&scripted) {
            self.drop_outcomes(&mut scripted);
            if scripted.message_outcomes.len() <= all / 2 {
                *best = scripted;
            }
        }
    }

    fn drop_outcomes(&mut self, best: &mut RunPlan) {
        let mut width = best.message_outcomes.len();
        while width > 0 && !self.budget_spent() {
            let ids: Vec<MessageId> = best.message_outcomes.keys().copied().collect();
            for chunk in ids.chunks(width) {
                if self.budget_spent() {
                    return;
                }
                let mut candidate = best.clone();
                candidate.message_outcomes.retain(|id, _| chunk.binary_search(id).is_err());
                self.try_candidate(best, candidate);
            }
            width /= 2;
        }
        let ids: Vec<MessageId> = best.message_outcomes.keys().copied().collect();
        let delay = best.model.delay_ticks;
        for id in ids {
            // Cloning a plan costs as much as a run if every message has a scripted outcome.
            if self.budget_spent() {
                return;
            }
            // With clocks, a message takes more than no time.
            let least = u64::from(best.model.clocks.is_some());
            let shorter = |ticks| rounded(ticks, delay).max(least);
            let plain = match best.message_outcomes[&id] {
                MessageOutcome::Arrives(ticks) => MessageOutcome::Arrives(shorter(ticks)),
                MessageOutcome::Duplicated(ticks, again) => {
                    MessageOutcome::Duplicated(shorter(ticks), shorter(again))
                }
                other => other,
            };
            if plain != best.message_outcomes[&id] {
                let mut candidate = best.clone();
                candidate.message_outcomes.insert(id, plain);
                self.try_candidate(best, candidate);
            }
        }
    }

    /// Makes every random choice take its first option, if the run then still violates the
    /// requirement. Liveness is skipped, since it may hold only with probability 1 and constant
    /// coins could prevent progress for ever.
    fn default_choices(&mut self, best: &mut RunPlan) {
        if best.default_choices || self.class.is_progress() {
            return;
        }
        let mut candidate = best.clone();
        candidate.default_choices = true;
        self.try_candidate(best, candidate);
    }

    fn round_times(&mut self, best: &mut RunPlan) {
        let delay = best.model.delay_ticks;
        for index in 0..best.fault_events.len() {
            let mut candidate = best.clone();
            candidate.fault_events[index].0 = rounded(candidate.fault_events[index].0, delay);
            if candidate.fault_events[index].0 != best.fault_events[index].0 {
                candidate.sort();
                self.try_candidate(best, candidate);
            }
        }
        for index in 0..best.requests.len() {
            for at in [0, rounded(best.requests[index].at, delay)] {
                if at < best.requests[index].at {
                    let mut candidate = best.clone();
                    candidate.requests[index].at = at;
                    candidate.sort();
                    self.try_candidate(best, candidate);
                    break;
                }
            }
        }
        let last = best.last_fault_end();
        if last < best.gst {
            let mut candidate = best.clone();
            let earlier = best.gst - last;
            candidate.gst = last;
            candidate.end_time -= earlier.min(candidate.end_time);
            self.try_candidate(best, candidate);
        }
    }
}

/// Rounds a time down to a multiple of half the delay bound.
fn rounded(ticks: u64, delay: u64) -> u64 {
    let half = (delay / 2).max(1);
    ticks / half * half
}

/// Returns the lexicographic measure that minimisation reduces: faults, requests, scripted messages
/// and fault times.
fn complexity(plan: &RunPlan) -> (usize, usize, usize, u64) {
    let times: u64 = plan.fault_events.iter().map(|(at, _)| *at).sum();
    (plan.faults(), plan.requests.len(), plan.message_outcomes.len(), times)
}

impl RunPlan {
    /// Returns the senders and the receivers of each set of links that is cut and never healed.
    pub fn lasting_cuts(&self) -> impl Iterator<Item = (&ProcessSet, &ProcessSet)> {
        open_cuts(&self.fault_events).into_iter().filter_map(|at| match &self.fault_events[at].1 {
            FaultEvent::Cut { from, to } => Some((from, to)),
            _ => None,
        })
    }
}

/// Returns the indices of the link cuts that are never healed.
fn open_cuts(fault_events: &[(u64, FaultEvent)]) -> Vec<usize> {
    let mut open: Vec<usize> = Vec::new();
    for (index, (_, fault_event)) in fault_events.iter().enumerate() {
        match fault_event {
            FaultEvent::Cut { .. } => open.push(index),
            FaultEvent::Heal { from, to } => {
                let same = |cut: &usize| match &fault_events[*cut].1 {
                    FaultEvent::Cut { from: cut_from, to: cut_to } => {
                        (cut_from, cut_to) == (from, to)
                    }
                    _ => false,
                };
                if let Some(healed) = open.iter().position(same) {
                    open.remove(healed);
                }
            }
            _ => {}
        }
    }
    open
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use crate::semantics::SystemModel;
    use quorate_kernel::{Faults, Group, Links, Process, Timing, Violation};

    use super::*;
    use crate::run_outcome::RunOutcome;

    /// A stub runner for three processes, whose only requirement is violated if both p0 and p1
    /// crash.
    struct TwoCrashesStubRunner {
        faulty_max: u16,
    }

    const GROUP: Group = Group { n: 3, f: 1 };
    const BOTH: [Process; 2] = [Process(0), Process(1)];

    impl SimulationRunner for TwoCrashesStubRunner {
        fn plan(&self, seed: u64) -> RunPlan {
            let crash =
                |at, process| (at, FaultEvent::Crash { process, within: None, lost_records: 0 });
            let back = |at, process| (at, FaultEvent::Restart { process });
            let [p0, p1] = BOTH;
            let timing = Timing::Partial;
            let mut model = SystemModel::of(GROUP, timing, Links::Reliable, Faults::Crash);
            (model.faulty_max, model.restarts) = (self.faulty_max, true);
            let mut plan = RunPlan::fault_free(seed, model, 1_000);
            plan.fault_events = vec![
                crash(10, p0),
                crash(20, Process(2)),
                back(30, p0),
                back(40, Process(2)),
                crash(50, p1),
                back(60, p1),
            ];
            plan
        }

        fn tested(&self, _: &RunPlan, candidates: u64, _: Option<Instant>) -> u64 {
            candidates
        }

        fn run(&self, plan: &RunPlan, _: u64) -> CheckedRun {
            let crashes = |who: &Process| {
                plan.fault_events.iter().any(|(_, event)| match event {
                    FaultEvent::Crash { process, .. } => process == who,
                    _ => false,
                })
            };
            let violation = || (0, Violation { witnesses: Vec::new(), text: "both crash".into() });
            let violations = BOTH.iter().all(crashes).then(violation).into_iter().collect();
            CheckedRun { outcome: RunOutcome::new(GROUP), violations, undecided: Vec::new() }
        }

        fn fingerprinted(&self, plan: &RunPlan) -> CheckedRun {
            self.run(plan, u64::MAX)
        }

        fn message_outcomes(&self, _: &RunPlan) -> BTreeMap<MessageId, MessageOutcome> {
            BTreeMap::new()
        }
    }

    /// A stub runner whose runs never end, have one event per tick, and violate safety at tick 100.
    struct EndlessStubRunner;

    impl SimulationRunner for EndlessStubRunner {
        fn plan(&self, seed: u64) -> RunPlan {
            RunPlan { end_time: u64::MAX / 2, ..TwoCrashesStubRunner { faulty_max: 2 }.plan(seed) }
        }

        fn tested(&self, _: &RunPlan, candidates: u64, _: Option<Instant>) -> u64 {
            candidates
        }

        fn run(&self, plan: &RunPlan, events_max: u64) -> CheckedRun {
            let (events, cut) = (plan.end_time.min(events_max), plan.end_time > events_max);
            let violation = || (0, Violation { witnesses: Vec::new(), text: "tick 100".into() });
            let violations = (events >= 100).then(violation).into_iter().collect();
            let mut outcome = RunOutcome::new(GROUP);
            (outcome.events, outcome.truncated, outcome.end.end_time) = (events, cut, events);
            CheckedRun { outcome, violations, undecided: Vec::new() }
        }

        fn fingerprinted(&self, plan: &RunPlan) -> CheckedRun {
            self.run(plan, u64::MAX)
        }

        fn message_outcomes(&self, _: &RunPlan) -> BTreeMap<MessageId, MessageOutcome> {
            BTreeMap::new()
        }
    }

    #[test]
    fn a_run_that_never_ends_is_cut_at_its_violation_first() {
        let mut minimiser = CounterexampleMinimiser::new(
            &EndlessStubRunner,
            (0, RequirementClass::Safety),
            2_000_000,
        );
        let plan = minimiser.minimise(&EndlessStubRunner.plan(0));
        assert_eq!((plan.end_time, plan.fault_events.len()), (100, 0));
        assert!(minimiser.events < 100_000, "{} events", minimiser.events);
    }

    #[test]
    fn minimising_never_exceeds_the_bound_on_permanent_failures() {
        for (faulty_max, restarts) in [(0, 2), (1, 1), (2, 0)] {
            let runner = TwoCrashesStubRunner { faulty_max };
            let mut minimiser =
                CounterexampleMinimiser::new(&runner, (0, RequirementClass::Liveness), u64::MAX);
            let plan = minimiser.minimise(&runner.plan(0));
            assert_eq!(plan.fault_events.len(), 2 + restarts, "{:?}", plan.fault_events);
            assert_eq!(plan.failing().len(), usize::from(faulty_max));
            assert_eq!(runner.run(&plan, u64::MAX).violations.len(), 1);
        }
    }

    #[test]
    fn a_plan_that_exceeds_the_fault_bound_may_keep_its_failures() {
        let runner = TwoCrashesStubRunner { faulty_max: 0 };
        let mut plan = runner.plan(0);
        plan.fault_events
            .retain(|(_, fault_event)| matches!(fault_event, FaultEvent::Crash { .. }));
        let mut minimiser =
            CounterexampleMinimiser::new(&runner, (0, RequirementClass::Liveness), u64::MAX);
        assert_eq!(minimiser.minimise(&plan).failing(), BOTH.into_iter().collect());
    }
}
