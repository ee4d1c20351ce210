//! Turns the result of a search on a network into evidence. The breadth-first search, the saturated
//! search and the search by ballots all end here.
//!
//! The checker is not trusted alone: the simulator repeats each of its counterexamples, and random
//! runs cross-check each search without one.
//!
//! Terms:
//!
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - A *scope* is a set of runs. The question has the *asked* one, and a search reports the one
//!   that it has *covered*. A *gap* is a respect in which that lacks asked runs.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - An *alarm* is a violation among the abstract states of a saturated search, which no real run
//!   may have. A *widened* search forgets volatile state, and so has fewer states and more alarms.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A question is *bounded* (`is_bounded`) if it gives a bound, or asks for something that only a
//!   search within bounds can do. Otherwise it is about every run.
//! - A bound *cuts off* a run if it keeps the search from a step that is possible.
//! - A requirement is *vacuous*, or not *tested*, if no run had anything that could have violated
//!   it.
//! - *GST* is the time from which a partially synchronous network is timely.
//! - *Progress* is liveness or the absence of deadlock. Any other requirement is *safety*, which a
//!   finite prefix of a run can violate.
//! - `no-panic` is the requirement that no handler of the protocol fails.
//! - A run's *plan* (`RunPlan`) determines it for the simulator: its seed, requests, faults and
//!   delays.
//! - *Coverage* records which code and which events the runs have exercised.
//! - A search is *split* if it explores the multicasts of each sender alone, which is sound only if
//!   the senders are *independent*, as the protocol declares.
//! - `trusts_declarations` is true for a built-in protocol, whose declarations (such as its
//!   symmetry and its lies) are tested. Those of a user's protocol may be wrong.

use std::sync::Arc;
use std::time::Instant;

use quorate_checker::StopReason;
use quorate_checker::network::{
    self as checker, NetworkSearchOptions, NetworkSearchResult, SearchFindings,
};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{RequirementClass, Timing};
use quorate_simulator::RunPlan;
use quorate_trace::validator::CounterexampleKind;

use crate::engine::NetworkRunner;
use crate::engine::search_options::{Search, cost_factor};
use crate::error::{Error, Result};
use crate::evidence::{
    Counterexample, Evidence, Explored, Finding, NetworkSearch, OpenReason, Source, Stop,
};
use crate::note::Note;
use crate::progress::searching;
use crate::question::Adversary;
use crate::run::Run;
use crate::scope::Limit;
use crate::statistics::SearchStatistics;
use crate::task::Task;
use crate::work::Work;

/// Returns true if a set of requirements, in which bit k stands for requirement k, has `index`.
fn contains(set: u64, index: usize) -> bool {
    set >> index & 1 == 1
}

impl NetworkRunner<'_> {
    /// Turns the result of a search into evidence, and verifies it. `has_limit` says whether the
    /// plan has limited the search's work.
    pub(super) fn evidence_of_search(
        &self,
        search: Search,
        has_limit: bool,
        options: &NetworkSearchOptions,
        result: NetworkSearchResult,
        started: Instant,
    ) -> Result<Evidence> {
        let NetworkSearchResult { findings: found, plans } = result;
        let mut evidence = Evidence::new(self.experiment);
        evidence.work = self.work_of(options, &found);
        evidence.statistics.fired_rules = found.fired_rules;
        evidence.stopped = self.stop_of(search, has_limit, options, &found);

        // An unfinished optional search must not hide the bounds of a search that has proved
        // something. That it has used up its share of the work is expected, and not reported.
        if search.is_optional && evidence.stopped.is_some() && plans.is_empty() {
            evidence.stopped.take_if(|why| *why == Stop::States);
            return Ok(evidence);
        }

        for (index, required) in self.required.iter().enumerate() {
            let mut counterexamples = found.counterexamples.iter().zip(&plans);
            let finding = match counterexamples.find(|(run, _)| run.requirement == index) {
                Some((counterexample, plan)) => self.replay(counterexample, plan, &found),
                None => self.finding(index, options, &found),
            };
            evidence.findings.push((*required, finding));
        }

        evidence.explored = Explored::Network(self.bounds_of(options, &found, &evidence));
        evidence.statistics.search = Some(SearchStatistics {
            runs: None,
            states: found.explored.states,
            transitions: found.explored.transitions,
            depth: found.explored.depth,
            seconds: started.elapsed().as_secs_f64(),
            memory_bytes: self.experiment.resources.peak_bytes(),
            is_complete: found.stopped.is_none() && found.counterexamples.is_empty(),
            is_cut_off: found.cut_off.any(),
            assumptions: self.search_assumptions(options, &found),
            network: Some(found.clone()),
        });
        evidence.notes = self.search_notes(options, &found);

        // The coverage is taken now, because the random runs of the cross-check go beyond the
        // bounds before they are cut off.
        if let Some(recorder) = &self.experiment.recorder {
            evidence.covered = Some(recorder.covered(found.fired_rules));
        }
        // A search that was saved to go on later is not cross-checked yet.
        if plans.is_empty() && found.checkpoint_status.is_none() {
            self.cross_check(options, &found, &mut evidence)?;
        }

        if let Task::Probabilities(last_round) = self.experiment.task {
            let probabilities = searching(self.experiment, |progress| {
                let instance = self.instance.as_dyn();
                checker::decision_probabilities(&instance, options, last_round.into(), progress)
            });
            let refused = |why| Error::key("probabilities", why);
            evidence.statistics.probabilities = Some(probabilities.map_err(refused)?);
        }
        Ok(evidence)
    }

    /// Returns why the search is unfinished, if it is.
    fn stop_of(
        &self,
        search: Search,
        has_limit: bool,
        options: &NetworkSearchOptions,
        found: &SearchFindings,
    ) -> Option<Stop> {
        // A plain check gives the infinite runs little work on purpose, and samples them instead.
        // They count as unfinished only if the question names requirements or bounds.
        let names_requirements = !self.experiment.question.subject.require.is_empty();
        let wants_cycles = (names_requirements || self.experiment.is_bounded())
            && search.liveness != Some(Work::ZERO);
        let mut reason = found.stopped;
        if wants_cycles {
            reason = reason.or(found.liveness.and_then(|cycles| cycles.stopped));
        }

        // The checker reports its limits on work as time. If there is time left, it was the work.
        let is_out_of_work = has_limit && options.budget.deadline > Some(Instant::now());
        Some(match reason? {
            StopReason::Time if is_out_of_work => Stop::States,
            StopReason::TooManySilentSteps => Stop::States,
            reason => Stop::Engine(reason),
        })
    }

    /// Returns the work of a breadth-first search. A part that has reached its limit counts for
    /// that limit, because how far the threads get beyond it differs from run to run.
    fn work_of(&self, options: &NetworkSearchOptions, found: &SearchFindings) -> Work {
        let counted = |done: u64, stopped: Option<StopReason>, limit: Option<u64>| match limit {
            Some(limit) if stopped == Some(StopReason::Time) && !self.experiment.is_time_up() => {
                limit
            }
            _ => done,
        };
        let states = found.explored.states + found.further_work;
        let states = counted(states, found.stopped, options.budget.steps_max);
        let states = states + found.other_search_work;
        let transitions = found.liveness.map_or(0, |cycles| {
            counted(cycles.transitions, cycles.stopped, options.budget.liveness_transitions)
        });

        let work = Work::STATE.times(states) + Work::TRANSITION.times(transitions);
        work.times(cost_factor(options.scope.durations))
    }

    /// Returns the bounds of the search as a whole, whose `evidence` has its findings.
    fn bounds_of(
        &self,
        options: &NetworkSearchOptions,
        found: &SearchFindings,
        evidence: &Evidence,
    ) -> NetworkSearch {
        let is_limited_by_timeouts = |finding: &Finding| match finding.covered_scope() {
            Some(covered) => covered.limits.count(Limit::Timeouts).is_some(),
            None => found.cut_off.timers,
        };
        let counts_timeouts =
            evidence.findings.iter().any(|(_, finding)| is_limited_by_timeouts(finding));
        NetworkSearch {
            scope: Arc::new(self.covered_scope(options, found, counts_timeouts)),
            timeouts_max: options.scope.timeouts_max,
            has_gst: options.scope.has_gst,
        }
    }

    /// Says how far the requirement with this index holds, given that it has no counterexample.
    fn finding(
        &self,
        index: usize,
        options: &NetworkSearchOptions,
        found: &SearchFindings,
    ) -> Finding {
        // The search for fair cycles visits every state without a bound on timeouts. So if it is
        // complete, it decides liveness, and it would also have met any panic.
        let is_about_cycles =
            contains(found.liveness_requirements, index) || is_no_panic(self.required[index].name);
        let has_all_cycles =
            is_about_cycles && found.liveness.is_some_and(|cycles| cycles.is_complete());

        if let Some(reason) = self.open_reason(index, found, has_all_cycles) {
            return Finding::Open(reason);
        }
        if !has_all_cycles && !contains(found.tested, index) {
            return Finding::Vacuous;
        }

        // Under partial synchrony even that search bounds the timeouts before GST, and it does not
        // report whether a run has reached the bound.
        let counts_before_gst = options.scope.has_gst
            && options.scope.timeouts_max.is_some()
            && self.experiment.timing() == Timing::Partial;
        let counts_timeouts = counts_before_gst || found.cut_off.timers && !has_all_cycles;
        Finding::Holds(Arc::new(self.covered_scope(options, found, counts_timeouts)))
    }

    /// Returns why the lack of a counterexample says nothing about a requirement, if that is so.
    fn open_reason(
        &self,
        index: usize,
        found: &SearchFindings,
        has_all_cycles: bool,
    ) -> Option<OpenReason> {
        if found.stopped.is_some() {
            return Some(OpenReason::Stopped);
        }
        // The absence of panics is the last requirement. The search ends once all others are
        // violated, so it may miss a later panic.
        let are_others_violated = index > 0 && found.counterexamples.len() == index;
        if is_no_panic(self.required[index].name) && are_others_violated {
            return Some(OpenReason::Preempted);
        }

        if let Some(saturation) = found.saturation {
            if contains(saturation.alarms, index) {
                return Some(OpenReason::Unconfirmed);
            }
            if !contains(saturation.holding, index) {
                return Some(OpenReason::BeyondMethod);
            }
        }

        if found.cut_off.tosses {
            return Some(OpenReason::Tosses);
        }
        if found.blocks_timers {
            return Some(OpenReason::BlockedTimers);
        }
        if contains(found.inconclusive, index) {
            return Some(OpenReason::HiddenStarvation);
        }

        // Without the fair cycles, liveness is decided only if every run ends within the bounds.
        if contains(found.liveness_requirements, index) && !has_all_cycles {
            if found.cut_off.any() {
                return Some(OpenReason::BeyondBounds);
            }
            if found.unchecked_cycles {
                return Some(OpenReason::UncheckedCycles);
            }
        }
        None
    }

    /// Lets the simulator repeat a counterexample of the checker by its `plan`. The judge then
    /// checks that the repeated run violates the requirement.
    fn replay(
        &self,
        counterexample: &checker::Counterexample,
        plan: &RunPlan,
        found: &SearchFindings,
    ) -> Finding {
        let required = self.required[counterexample.requirement];
        let mut run = self.record(plan);
        if flips_one_copy(&counterexample.run) && !run.violates(required.name) {
            return Finding::Open(OpenReason::FlippedCopy);
        }

        // Only a search with exact durations gives its steps times.
        if let Some(last_time) = counterexample.run.times.last() {
            if run.is_untimely {
                return Finding::Open(OpenReason::Untimely);
            }
            // The script is shorter if the timers give the same violation without being told when.
            let unforced = RunPlan { timers: [].into(), end_time: last_time + 1, ..plan.clone() };
            let natural = self.record(&unforced);
            if !required.class.is_progress()
                && natural.violates(required.name)
                && natural.timeouts() <= run.timeouts()
            {
                run = natural;
            }
        }

        let (source, note) = origin_of(counterexample, found);
        run.notes = vec![note];
        run.is_given_up = false;
        self.add_notes_on_time(&mut run, counterexample);

        // A run that has ended must be fair as a whole. In a deadlock, the simulator itself sees
        // that nothing is left to do.
        let is_deadlock = required.class == RequirementClass::Deadlock;
        let ending = match plan.cycle_start {
            Some(start) => CounterexampleKind::Fair(start),
            None if counterexample.complete && !is_deadlock => CounterexampleKind::Fair(u64::MAX),
            None => CounterexampleKind::Prefix,
        };
        Finding::Violated(Counterexample { run: Arc::new(run), ending, source })
    }

    /// Explains why the times in a counterexample may differ from those that the user has written.
    fn add_notes_on_time(&self, run: &mut Run, counterexample: &checker::Counterexample) {
        if self.experiment.timing() == Timing::Synchronous {
            return;
        }

        if self.network.requests.iter().any(|(time, ..)| *time > 0) {
            run.notes.push(Note::RetimedRequests);
        }
        if self.experiment.scope.keeps_timer_order() && run.timeouts() > 0 {
            let has_times = !counterexample.run.times.is_empty();
            run.notes.push(if has_times { Note::EarlyTimers } else { Note::Untimely });
        }
    }

    /// Returns the remarks on how the search was done. No decision depends on them.
    fn search_notes(&self, options: &NetworkSearchOptions, found: &SearchFindings) -> Vec<Note> {
        let experiment = self.experiment;
        let is_clean = found.counterexamples.is_empty();
        let mut notes = Vec::new();

        if is_clean && found.stopped.is_none() && !found.absent_faults.is_empty() {
            notes.push(Note::AbsentFaults(found.absent_faults.clone()));
        }
        if !self.declares_lies && experiment.scope.adversary != Adversary::Twins {
            notes.push(Note::undeclared_lies(experiment));
        }
        if found.blocks_timers {
            notes.push(Note::BlockedTimers);
        }

        // A user's protocol that never reaches the given round has probably not declared its
        // rounds.
        let has_idle_bound = options.scope.rounds.is_some()
            && !found.cut_off.rounds
            && !experiment.scope.limits.names_endless_runs();
        if is_clean && has_idle_bound && !experiment.capabilities.trusts_declarations() {
            notes.push(Note::RoundsUnreached);
        }

        if options.scope.twin_copies > 0 {
            notes.push(Note::Twins);
        }
        if options.is_split() {
            notes.push(Note::PerSender);
        }

        // A predicate on states sees no times, although it makes the problem's monitors record
        // them.
        let is_property = |name| experiment.properties.iter().any(|known| known.name == name);
        let mut requirements = self.instance.requirements.iter();
        let has_own_monitor =
            requirements.any(|known| !known.is_standard() && !is_property(known.name));
        if found.uses_timestamps && has_own_monitor {
            notes.push(Note::Timestamps);
        }
        notes
    }
}

/// Returns how a counterexample was found, and the note that says how short it is.
fn origin_of(counterexample: &checker::Counterexample, found: &SearchFindings) -> (Source, Note) {
    let steps = counterexample.run.steps.len();
    if let Some(prefix) = counterexample.run.cycle_start {
        let shift = counterexample.run.round_shift;
        (Source::Cycle(steps - prefix), Note::Cycle { prefix, steps: steps - prefix, shift })
    } else if found.saturation.is_some() {
        (Source::Saturated(steps), Note::Minimal(steps))
    } else if contains(found.maybe_not_shortest, counterexample.requirement) {
        (Source::Shortest(steps), Note::Unminimised(steps))
    } else {
        (Source::Shortest(steps), Note::Shortest(steps))
    }
}

/// Returns true if bits flip in a message that the run delivers more than once. The checker damages
/// one copy as it arrives, but the simulator damages a message as it is sent, with all its copies.
fn flips_one_copy(run: &checker::MessagePassingRun) -> bool {
    let steps = Vec::from_iter(run.steps.iter().chain(&run.final_deliveries));
    for step in &steps {
        let is_delivery = matches!(step.event, checker::RunEvent::Deliver { .. });
        if !is_delivery || step.bits.is_none() {
            continue;
        }

        let copies =
            steps.iter().filter(|copy| copy.process == step.process && copy.event == step.event);
        if copies.count() > 1 {
            return true;
        }
    }
    false
}
