//! Proves that consensus terminates, for any number of ballots (decision 0078).
//!
//! The theorem has a condition. The network *settles*, and then each process that has not decided
//! gets a *turn*, in which only its timers fire, and only when no message is in flight. If
//! leaders rotate, there is another theorem, with an eventually strong detector (decision 0080).
//!
//! Terms:
//!
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - An *obstacle* is a reason why there is neither a proof nor a real run.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use quorate_checker::network::{
    MessagePassingRun, NetworkSearchResult, RunEvent, RunStep, Termination, TerminationObstacle,
    TerminationOptions, find_stalls, prove_rotation, prove_termination,
};
use quorate_kernel::{Faults, Problem, Process, Timing};
use quorate_problems::Consensus;
use quorate_simulator::{EVENTS_MAX, EnabledEvent, NEVER, RunPlan};
use quorate_trace::EventKind;
use quorate_trace::validator::{CounterexampleKind, validate};

use crate::ballot_refusals::describe_termination_obstacle;
use crate::engine::NetworkRunner;
use crate::engine::search_options::Search;
use crate::error::Result;
use crate::evidence::{Counterexample, Evidence, Finding, Source};
use crate::note::Note;
use crate::progress::searching;
use crate::scope::Limit;
use crate::work::Work;

/// The name of the requirement that every correct process decides.
pub(crate) const TERMINATION: &str = "termination";

/// The largest group. Each set of processes that may stay up is searched by itself.
const PROCESSES_MAX: u16 = 7;

/// The work of the search for a real run before the proof, and after a proof that has failed.
const FIRST_RUNS_WORK: Work = Work::seconds(0.2);
const RUNS_WORK: Work = Work::seconds(3.0);

/// The number of seeds with which a run must stall.
const SEEDS: u64 = 3;
/// A cycle is looked for among so many timeouts after the network has settled.
const CYCLE_TIMEOUTS_MAX: usize = 100;

const TOO_MANY_STATES: &str = "a process has too many states. If a variable such as a delay grows \
    without end, bound it. Otherwise raise --budget";

impl NetworkRunner<'_> {
    /// Returns what keeps termination from being proved in this scope, as a clause.
    pub(crate) fn termination_obstacle(&self) -> Option<&'static str> {
        let model = &self.network.model;
        if self.experiment.descriptor.problem != Consensus::NAME {
            Some("it covers only consensus on one value")
        } else if let Some(obstacle) = self.obstacle_of_model() {
            Some(obstacle)
        } else if !matches!(model.faults, Faults::None | Faults::Crash) || !self.can_saturate() {
            Some("it covers only crashes, restarts, and links that lose or duplicate")
        } else if !model.roles.others().is_empty() {
            Some("it does not cover roles")
        } else if self.experiment.everyone().n > PROCESSES_MAX {
            Some("it does not cover more than 7 processes")
        } else {
            None
        }
    }

    /// Tries the proof with at most so much work. Unless that gives a proof or a run, the evidence
    /// has only a note.
    pub(super) fn prove_termination(&self, work: Option<Work>) -> Result<Evidence> {
        // Most bugs show in a short run, and the proof of a wrong protocol may take long to fail.
        let first_runs = self.find_stall(FIRST_RUNS_WORK)?;
        if first_runs.is_violated() {
            return Ok(first_runs);
        }

        let experiment = self.experiment;
        let started = Instant::now();
        let options = self.ballot_options(work)?;
        let result = searching(experiment, |progress| {
            prove_termination(
                &self.instance.as_dyn(),
                &options,
                self.termination_options(),
                progress,
            )
        });
        let work = first_runs.work + work_of(&result);

        let ballots = experiment.descriptor.ballots;
        let why =
            match result.findings.ballots.as_ref().and_then(|found| found.termination.as_ref()) {
                Some(&Termination::Proved { ballots_max }) => {
                    let mut evidence =
                        self.evidence_of_search(Search::OPTIONAL, true, &options, result, started)?;
                    evidence.notes.push(Note::Turns { ballots, ballots_max });
                    return Ok(Evidence { work, ..evidence });
                }
                Some(Termination::Refused(obstacle)) => {
                    describe_termination_obstacle(&experiment.names, obstacle)
                }
                Some(Termination::ProvedByRotation) | None => TOO_MANY_STATES.into(),
            };

        let mut evidence = self.find_stall(RUNS_WORK)?.after(work);
        if !evidence.is_violated() {
            evidence.notes.push(Note::NoProofOfRequirement { ballots, name: TERMINATION, why });
        }
        Ok(evidence)
    }

    /// Tries the proof for a rotating leader. Without a proof, the evidence has a note if the
    /// protocol has such a leader, and is empty otherwise.
    pub(super) fn prove_rotation(&self, work: Option<Work>) -> Result<Evidence> {
        let experiment = self.experiment;
        let started = Instant::now();
        let options = self.ballot_options(work)?;
        let termination = self.termination_options();
        let result = searching(experiment, |progress| {
            prove_rotation(&self.instance.as_dyn(), &options, termination, progress)
        });
        let mut evidence = Evidence { work: work_of(&result), ..Evidence::new(experiment) };

        let ballots = experiment.descriptor.ballots;
        let found = result.findings.ballots.as_ref().and_then(|found| found.termination.as_ref());
        let why = match found {
            Some(Termination::ProvedByRotation) => {
                let mut proof =
                    self.evidence_of_search(Search::OPTIONAL, true, &options, result, started)?;
                let first_leader = experiment.names.process(termination.first_leader).to_string();

                // A random run need not meet the condition, so it cannot confirm the theorem.
                proof.notes.retain(|note| !matches!(note, Note::SimulatorAgrees(_)));
                proof.notes.push(Note::Rotation { first_leader });
                return Ok(Evidence { work: evidence.work, ..proof });
            }
            Some(Termination::Refused(TerminationObstacle::NoRotation)) => return Ok(evidence),
            Some(Termination::Refused(obstacle)) => {
                describe_termination_obstacle(&experiment.names, obstacle)
            }
            Some(Termination::Proved { .. }) | None => TOO_MANY_STATES.into(),
        };
        evidence.notes.push(Note::NoProofOfRequirement { ballots, name: TERMINATION, why });
        Ok(evidence)
    }

    fn termination_options(&self) -> TerminationOptions {
        let requirement = self.required.iter().position(|required| required.name == TERMINATION);
        TerminationOptions {
            requirement: requirement.expect("the plan asks only if termination is required"),
            has_gst: self.experiment.timing() == Timing::Partial,
            seed: self.experiment.seed(),
            first_leader: self.experiment.distinguished,
        }
    }

    /// Looks for a run that violates termination, and that the question allows.
    fn find_stall(&self, work: Work) -> Result<Evidence> {
        let options = self.ballot_options(Some(work))?;
        let termination = self.termination_options();
        let result = searching(self.experiment, |progress| {
            find_stalls(&self.instance.as_dyn(), &options, termination, progress)
        });

        let mut evidence = Evidence { work: work_of(&result), ..Evidence::new(self.experiment) };
        let mut stalls = result.findings.counterexamples.iter().zip(&result.plans);
        if let Some(confirmed) = stalls.find_map(|(stall, plan)| self.confirm(&stall.run, plan)) {
            let required = self.required[termination.requirement];
            evidence.findings.push((required, Finding::Violated(confirmed)));
        }
        Ok(evidence)
    }

    /// Lets the simulator repeat a run of the checker, which has ignored all durations.
    fn confirm(&self, stall: &MessagePassingRun, plan: &RunPlan) -> Option<Counterexample> {
        let scope = &self.experiment.scope;
        let settles_at = stall.steps.iter().position(|step| step.event == RunEvent::Gst);
        let prefix = &stall.steps[..settles_at.unwrap_or(0)];
        let timeouts = prefix.iter().filter(|step| matches!(step.event, RunEvent::Timer { .. }));
        if scope.limits.count(Limit::Timeouts).is_some_and(|most| timeouts.count() > most.into()) {
            return None;
        }

        if settles_at.is_none() || !scope.has_exact_durations() {
            let mut confirmed = self.counterexample_of(plan)?;
            if let Some(prefix) = stall.cycle_start {
                let (steps, shift) = (stall.steps.len() - prefix, stall.round_shift);
                Arc::make_mut(&mut confirmed.run).notes.push(Note::Cycle { prefix, steps, shift });
            }
            return Some(confirmed);
        }

        // A timely network keeps to the durations, so the simulator must make the rest by itself.
        // Its timers may have random durations, which get several chances to end the stall.
        let mut timely = self.timely_after(stall, prefix, plan);
        for seed in 0..SEEDS {
            timely.seed = seed;
            if !self.stalls(&timely) {
                return None;
            }
        }
        let steady = RunPlan { default_choices: true, ..timely.clone() };
        self.cycle_in(&steady, CYCLE_TIMEOUTS_MAX).or_else(|| self.counterexample_of(&timely))
    }

    /// Returns a plan that prescribes only the steps before the network settles.
    fn timely_after(
        &self,
        stall: &MessagePassingRun,
        prefix: &[RunStep],
        plan: &RunPlan,
    ) -> RunPlan {
        let boots = (0..).map(Process).zip(&stall.boots);
        let mut sent = BTreeMap::<(Process, Process), u32>::new();
        let mut chosen = BTreeMap::<Process, u32>::new();
        for (process, effects) in
            boots.chain(prefix.iter().map(|step| (step.process, &step.effects)))
        {
            *chosen.entry(process).or_default() += effects.choices.len() as u32;
            for to in &effects.sends {
                *sent.entry((process, *to)).or_default() += 1;
            }
        }

        let mut timely = RunPlan { cycle_start: None, default_choices: false, ..plan.clone() };
        timely.message_outcomes.retain(|id, _| sent.get(&(id.from, id.to)) > Some(&id.number));
        timely.choices.retain(|(process, number), _| chosen.get(process) > Some(number));
        timely.timers.retain(|&(process, timer_number), _| {
            let fires = RunEvent::Timer { timer_number };
            prefix.iter().any(|step| step.process == process && step.event == fires)
        });

        let generator = &self.instance.plan_generator;
        timely.link_model.delay_ticks = (plan.model.delay_ticks / 10, plan.model.delay_ticks / 10);
        timely.end_time = plan.gst.saturating_add(generator.recovery_ticks);
        timely.events_min = generator.scripted.events_min;
        timely
    }

    /// Returns the shortest beginning of a run that has a cycle from just before one timeout to
    /// just before another, if it finds one. For each end of a cycle it tries `starts_max` starts.
    pub(super) fn cycle_in(&self, plan: &RunPlan, starts_max: usize) -> Option<Counterexample> {
        let events = self.record(plan).trace?.events;
        let timeouts = events.iter().filter(|event| matches!(event.kind, EventKind::Timer { .. }));
        let mut times = Vec::from_iter(timeouts.filter_map(|event| event.at?.checked_sub(1)));
        times.retain(|time| *time > plan.gst);
        times.dedup();

        // A cycle must also leave each timer and each message with the same time to go.
        let mut moments = Vec::new();
        for &end_time in times.iter().take(CYCLE_TIMEOUTS_MAX) {
            let beginning = RunPlan { end_time, events_min: 0, ..plan.clone() };
            let mut waits = Vec::new();
            let mut oldest = end_time;
            for pending in self.instance.as_dyn().pending(&beginning) {
                if pending.due >= NEVER {
                    continue;
                }
                if matches!(pending.event, EnabledEvent::Message(..)) {
                    oldest = oldest.min(pending.since);
                }
                match pending.event {
                    EnabledEvent::Timer(who, ..) => waits.push((who, pending.due - end_time)),
                    EnabledEvent::Message(id, _) => waits.push((id.to, pending.due - end_time)),
                }
            }
            waits.sort_unstable();

            // A cycle that is shorter than a message's delay would starve that message.
            let is_start = |(start, earlier): &&(u64, Vec<_>)| *start < oldest && *earlier == waits;
            for (start, _) in moments.iter().rev().filter(is_start).take(starts_max) {
                let cycle = RunPlan { cycle_start: Some(*start), ..beginning.clone() };
                if self.stalls(&cycle) {
                    return self.counterexample_of(&cycle);
                }
            }
            moments.push((end_time, waits));
        }
        None
    }

    fn stalls(&self, plan: &RunPlan) -> bool {
        self.simulator().run(plan, EVENTS_MAX).violates(self.termination_options().requirement)
    }

    /// Returns the run of a plan, if that violates termination, is fair, and is in the scope.
    fn counterexample_of(&self, plan: &RunPlan) -> Option<Counterexample> {
        let scope = &self.experiment.scope;
        let mut run = self.record(plan);
        let since = plan.cycle_start.unwrap_or(if run.is_given_up { plan.gst } else { u64::MAX });
        let ending = CounterexampleKind::Fair(since);

        let breaks_durations = (run.is_untimely && scope.has_exact_durations())
            || (run.misorders_timers && scope.keeps_timer_order());
        let is_valid = run.violates(TERMINATION)
            && !breaks_durations
            && !self.is_unfair(plan, &run)
            && scope.departures(&run.facts(ending)).is_empty()
            && validate(run.trace.as_ref()?, ending).is_ok();
        if plan.cycle_start.is_some() {
            run.notes.clear();
        }
        is_valid.then(|| Counterexample { run: Arc::new(run), ending, source: Source::Turns })
    }
}

fn work_of(result: &NetworkSearchResult) -> Work {
    Work(result.findings.saturation.map_or(0, |stats| stats.work))
}
