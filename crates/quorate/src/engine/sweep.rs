//! Many random runs on a network, one for each seed. They can refute a requirement, and prove none.
//!
//! A *sweep* makes the runs that the user asks for, and may be divided into *shards* of seeds. A
//! *sample* is a sweep within a check, with as many short runs as fit into its work. A *probe* is a
//! few runs that look for an easy counterexample before a check searches.
//!
//! A *plan* determines one run, and is drawn from its seed. A requirement is *promised* if the
//! protocol claims it in this model, and *vacuous* if the runs examined could not have violated it.
//!
//! Terms:
//!
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - *Coverage* records which code and which events the runs have exercised.
//! - A *script* is the list of events that a question gives, such as a crash or a request.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use quorate_checker::StopReason;
use quorate_kernel::Links;
use quorate_simulator::{
    CheckedRun, EVENTS_MAX, RunPlan, SeedSweep, SimulationRunner, SweepProgress, SweepStats,
};

use crate::engine::NetworkRunner;
use crate::engine::shards::{
    SweepShardResults, Swept, Vacuity, merge_shards, resume_results, save_results,
};
use crate::engine::short_runs::{ShortRuns, price_of_run};
use crate::error::{Error, Result, refuse};
use crate::evidence::{Counterexample, Evidence, Finding, OpenReason, Source, Stop};
use crate::experiment::Required;
use crate::note::Note;
use crate::progress::simulating;
use crate::question::{Question, SWEEP_RUNS, Sweep};
use crate::run::Run;
use crate::script::{Event, NEVER};
use crate::statistics::{Statistics, SweepStatistics};
use crate::task::Task;
use crate::work::Work;

/// The most runs that are examined to learn which requirements a run can violate.
const TESTED_RUNS: usize = 10;
/// The most runs of a probe.
const PROBE_RUNS: u64 = 100;
/// The most runs of a sample.
const SAMPLE_RUNS: u64 = 20_000;
/// The number of runs from which a sample learns how many fit into its work.
const PILOTS: u64 = 8;
/// The mean events after which the runs of a sample are cut off: ten times those of a usual run.
const SAMPLE_RUN_EVENTS: u64 = 5_000;
/// The events after which any run of an interpreter's probe or sample is cut off.
const INTERPRETED_RUN_EVENTS: u64 = 500;
/// The number of seeds that are run before the results are first saved.
const FIRST_BLOCK: u64 = 4_096;

/// A requirement that some runs of a sweep have violated.
struct Failure {
    /// The index of the requirement.
    index: usize,
    /// The first seed whose run violates it.
    seed: u64,
    /// The number of runs that violate it.
    violating: u64,
}

impl NetworkRunner<'_> {
    /// Makes a few runs, and keeps the violation that matters most.
    pub(super) fn probe(&self, work: Work) -> Evidence {
        let experiment = self.experiment;
        // Only the type-erased runner records coverage, which tells whether there are ballots.
        let simulator = self.instance.as_dyn().runner();
        let mut events_left = work.count_of(self.event_work());

        // The state of a class may grow with each event, and its handlers then get ever slower.
        let is_interpreted = experiment.capabilities.handler_cost > 1;
        let events_max = if is_interpreted { INTERPRETED_RUN_EVENTS } else { u64::MAX };

        let mut found = Vec::new();
        for run in 0..PROBE_RUNS {
            let mut plan = simulator.plan(experiment.seed().wrapping_add(run));
            let CheckedRun { outcome, mut violations, .. } =
                simulator.run_until(&plan, events_left.min(events_max), experiment.deadline());
            let is_endless = is_interpreted && outcome.truncated;
            let price = if is_endless { price_of_run(outcome.events) } else { outcome.events };
            events_left = events_left.saturating_sub(price);
            if outcome.truncated && !violations.is_empty() {
                // A plan ends at a time, and so has all events of that moment. A proposal among
                // them can make a decision valid, so each violation is checked again.
                plan.end_time = outcome.end.end_time;
                violations
                    .retain(|&(index, _)| simulator.run_to_violation(&plan, index).violates(index));
            }
            found.extend(violations.into_iter().map(|(index, _)| (index, plan.clone())));
            if events_left == 0 || (outcome.truncated && experiment.is_time_up()) {
                break;
            }
        }

        let mut findings = Vec::new();
        if let Some((index, plan)) =
            found.iter().min_by_key(|(index, _)| self.required[*index].rank())
        {
            findings.push(self.violation(plan, *index, Source::Probe));
        }
        let work = work.without(self.event_work().times(events_left));
        Evidence { findings, work, ..Evidence::new(experiment) }
    }

    /// Makes as many runs as fit into the work.
    pub(super) fn sample(&self, work: Work) -> Result<Evidence> {
        self.check_sweepable()?;
        let simulator = self.simulator();
        let is_interpreted = self.experiment.capabilities.handler_cost > 1;
        let events_max = if is_interpreted { INTERPRETED_RUN_EVENTS } else { EVENTS_MAX };
        let simulator = ShortRuns::new(&*simulator, events_max);

        // A few runs show what one costs. Long runs of an interpreter could use up all the work.
        let mut weighted_events = 0;
        let mut pilots = 0;
        while pilots < PILOTS && self.event_work().times(weighted_events) <= work.divided_by(4) {
            let (plan, deadline) = (simulator.plan(pilots), self.experiment.deadline());
            let events = simulator.run_until(&plan, SAMPLE_RUN_EVENTS, deadline).outcome.events;
            weighted_events += if is_interpreted { price_of_run(events) } else { events };
            pilots += 1;
        }
        let run_work = self.event_work().times(weighted_events.div_ceil(pilots).max(1));
        // Without any run, each requirement would count as unfinished.
        let runs = self.experiment.share_of(work.count_of(run_work).min(SAMPLE_RUNS)).max(1);

        let swept = self.run_seeds(&simulator, runs, SAMPLE_RUN_EVENTS)?;
        let mut evidence = self.evidence(&simulator, swept);
        if is_interpreted {
            evidence.work = run_work.times(pilots + evidence.statistics.runs);
        }

        // A check does not show the statistics of a sweep. If the protocol predicts in which round
        // it decides, a note gives the percentage of runs that have decided by each round.
        if let Some(SweepStatistics { tally, expected, .. }) = evidence.statistics.sweep.take()
            && expected.len() > 1
            && tally.violations.is_empty()
        {
            let mut shares = Vec::new();
            let mut decided = 0;
            for (round, count) in tally.rounds.counts().take(6) {
                decided += count;
                shares.push((round, 100.0 * decided as f64 / tally.runs as f64));
            }
            evidence.notes.push(Note::DecidedByRound(shares));
        }
        Ok(evidence)
    }

    /// Makes the runs that the question asks for, or merges the saved results of their shards.
    pub(super) fn sweep(&self) -> Result<Evidence> {
        self.check_sweepable()?;
        let Question { sweep, files, .. } = &self.experiment.question;
        let swept = if files.merge.is_empty() {
            self.run_seeds(&*self.simulator(), sweep.runs.unwrap_or(SWEEP_RUNS), EVENTS_MAX)?
        } else {
            merge_shards(&files.merge, &self.identity())?
        };
        Ok(self.evidence(&*self.simulator(), swept))
    }

    /// Refuses the events that only a single run can have.
    fn check_sweepable(&self) -> Result<()> {
        self.check_no_rounds()?;
        self.plan()?;

        let must_deliver = self.network.model.links != Links::Lossy;
        for event in self.experiment.question.script.iter() {
            let is_of_one_run = match event {
                Event::Deliver { delays, .. } => {
                    delays.len() > 2 || delays.contains(&NEVER) && must_deliver
                }
                Event::Partition { until: None, .. } => must_deliver,
                Event::Slow { factor, .. } => *factor != 10,
                Event::Input { .. } | Event::NoInput => true,
                _ => matches!(event.kind(), "lie" | "twin" | "coin" | "cycle" | "crash-loss"),
            };
            if is_of_one_run {
                refuse!(event.kind() => "`{} = {event}` is about one run, but a sweep makes many: \
                    use `method = run`", event.kind());
            }
        }
        Ok(())
    }

    /// Returns what the shards of a sweep have in common.
    fn identity(&self) -> String {
        Question { sweep: Sweep::default(), ..self.experiment.explicit() }.command()
    }

    /// Makes this shard's part of `runs` runs, each of at most `events_max` events. If the question
    /// names a file of results that exists, the runs in it are not made again.
    fn run_seeds(
        &self,
        runner: &dyn SimulationRunner,
        runs: u64,
        events_max: u64,
    ) -> Result<Swept> {
        let experiment = self.experiment;
        let Question { sweep, files, .. } = &experiment.question;
        let seeds = (experiment.seed(), experiment.seed().saturating_add(runs));
        let shard = sweep.shard.map_or((1, 1), |shard| (shard.number, shard.count));
        let fresh = SweepShardResults::new(&self.identity(), seeds, shard);
        let mut results = match &files.results {
            Some(path) if path.exists() => resume_results(path, &fresh)?,
            _ => fresh,
        };

        // The runs of a sweep use up its budget, so this test comes first, with up to half of that.
        let deadline = experiment.deadline().filter(|_| experiment.task == Task::Sweep);
        let vacuity = deadline.map(|deadline| {
            let half = deadline - deadline.saturating_duration_since(Instant::now()) / 2;
            self.vacuity(runner, results.from..results.to, Some(half))
        });

        let progress = &SweepProgress::default();
        let stopped = simulating(progress, results.to - results.next, || {
            self.run_blocks(runner, &mut results, events_max, progress)
        })?;

        let mut notes = Vec::new();
        if stopped.is_some() {
            let done = results.next - results.from;
            notes.push(Note::RunsMade { done, all: results.to - results.from });
        }
        // A sweep with a budget and without a number of runs makes as many as fit.
        let may_stop =
            experiment.task == Task::Sweep && sweep.runs.is_none() && stopped == Some(Stop::TIME);
        Ok(Swept {
            results,
            stopped,
            notes,
            is_incomplete: stopped.is_some() && !may_stop,
            vacuity,
        })
    }

    /// Runs the remaining seeds of `results` in blocks, and saves the results after each. Returns
    /// why it has stopped early, unless that was for a violation.
    fn run_blocks(
        &self,
        runner: &dyn SimulationRunner,
        results: &mut SweepShardResults,
        events_max: u64,
        progress: &SweepProgress,
    ) -> Result<Option<Stop>> {
        let experiment = self.experiment;
        let Question { sweep, files, budget, .. } = &experiment.question;
        let names = Vec::from_iter(self.required.iter().map(|required| required.name));
        let unpromised = self.required.iter().filter(|required| !required.promised);
        let unpromised = Vec::from_iter(unpromised.map(|required| required.name));

        let mut block = FIRST_BLOCK;
        while results.next < results.to {
            let batch = SeedSweep {
                runner,
                requirements: &names,
                unpromised: &unpromised,
                seeds: (results.next, results.to.min(results.next.saturating_add(block))),
                threads: budget.threads(),
                keep_going: sweep.keep_going,
                check_determinism: sweep.check_determinism,
                events_max,
                until: experiment.deadline(),
                progress,
            };
            let begun = Instant::now();
            let swept = batch.run();
            if let Some(why) = swept.determinism_error {
                return Err(Error::Defect(why));
            }

            results.tally.merge(&swept.stats);
            results.next = swept.next_seed;
            results.seconds += begun.elapsed().as_secs_f64();
            if let Some(path) = &files.results {
                save_results(path, results)?;
            }

            if batch.ends_with(swept.failure.as_ref()) || results.next >= results.to {
                break;
            }
            if progress.stop.load(Relaxed) {
                return Ok(Some(Stop::HALT));
            }
            if experiment.is_time_up() {
                return Ok(Some(Stop::TIME));
            }
            if experiment.is_memory_full() {
                return Ok(Some(Stop::Engine(StopReason::Memory)));
            }
            // Blocks grow until one takes a second, so that saving costs little.
            if begun.elapsed() < Duration::from_secs(1) {
                block <<= 1;
            }
        }
        Ok(None)
    }

    /// Records a run until soon after it has violated a requirement. Returns that plan with it.
    fn record_to_violation(&self, whole: RunPlan, requirement: usize) -> (RunPlan, Arc<Run>) {
        let outcome = self.simulator().run_to_violation(&whole, requirement).outcome;
        if outcome.truncated {
            // The other events of the last moment may take the violation back, as in a probe.
            let prefix = RunPlan { end_time: outcome.end.end_time, ..whole.clone() };
            let run = self.record(&prefix);
            if run.violates(self.required[requirement].name) {
                return (prefix, Arc::new(run));
            }
        }
        let run = self.record(&whole);
        (whole, Arc::new(run))
    }

    /// Finds the requirements that none of the first runs of these seeds can violate.
    fn vacuity(
        &self,
        simulator: &dyn SimulationRunner,
        seeds: Range<u64>,
        until: Option<Instant>,
    ) -> Vacuity {
        let is_late = || until.is_some_and(|until| Instant::now() >= until);
        let mut untested: u64 = (1 << self.required.len()) - 1;
        let mut next = seeds.start;
        for seed in seeds.take(TESTED_RUNS) {
            if untested == 0 || is_late() {
                break;
            }
            untested &= !simulator.tested(&simulator.plan(seed), untested, until);
            next = seed + 1;
        }
        Vacuity { untested, next, is_cut_short: untested != 0 && is_late() }
    }

    /// Turns the results of the runs into a finding for each requirement, and statistics.
    fn evidence(&self, simulator: &dyn SimulationRunner, swept: Swept) -> Evidence {
        let Swept { results, mut stopped, mut notes, is_incomplete, vacuity } = swept;
        let experiment = self.experiment;
        let SweepShardResults { from, next, seconds, tally, .. } = results;

        let failures = self.failures(&tally);
        let mut findings = self.counterexamples(&failures, tally.runs, &mut notes);

        // The deadline also ends the runs that are under way, and those judge no liveness.
        let are_runs_cut_short = tally.unsettled > 0 && experiment.is_time_up();
        stopped = stopped.or(are_runs_cut_short.then_some(Stop::TIME));

        // An earlier test counts only if it has ended, and the sweep has made its runs.
        let mut untested = 0;
        let mut is_test_cut_short = false;
        if !is_incomplete {
            let until = experiment.resources.overtime(50);
            let vacuity = vacuity.filter(|vacuity| !vacuity.is_cut_short && vacuity.next <= next);
            let vacuity = vacuity.unwrap_or_else(|| self.vacuity(simulator, from..next, until));
            untested = vacuity.untested;
            is_test_cut_short = vacuity.is_cut_short;
            stopped = stopped.or(is_test_cut_short.then_some(Stop::TIME));
        }
        for (index, required) in self.required.iter().enumerate() {
            if tally.violations.contains_key(required.name) {
                continue;
            }
            // Runs that end before liveness is due say nothing about it.
            let is_pending = required.class.is_liveness()
                && self.network.scripted.end_time.is_some()
                && tally.unsettled > 0;
            let is_unjudged = required.class.is_liveness() && tally.unsettled == tally.runs;
            let finding = if is_incomplete || tally.runs == 0 || (is_unjudged && are_runs_cut_short)
            {
                Finding::Open(OpenReason::Stopped)
            } else if is_pending {
                Finding::Open(OpenReason::Pending)
            } else if is_unjudged {
                Finding::Open(OpenReason::Truncated)
            } else if untested >> index & 1 == 1 {
                // The part of a run that was not examined may have exercised the requirement.
                if is_test_cut_short {
                    Finding::Open(OpenReason::Stopped)
                } else {
                    Finding::Vacuous
                }
            } else {
                Finding::Sampled
            };
            findings.push((*required, finding));
        }
        if tally.unsettled > 0 {
            notes.push(Note::Unsettled(tally.unsettled));
        }

        // The protocol's prediction for each round, to compare with the rounds of the runs.
        let inputs = experiment.run_inputs();
        let rounds = tally.rounds.max().min(10_000) as u32;
        let tails: Vec<_> = (0..=rounds)
            .map_while(|round| self.protocol.tail(experiment.group, &inputs, round))
            .collect();

        let mut statistics =
            Statistics { runs: tally.runs, fired_rules: tally.cited, ..Statistics::default() };
        let work = Work::EVENT.times(tally.events);
        statistics.sweep = Some(SweepStatistics {
            tally,
            seconds,
            seeds: from..next,
            expected: (0..).zip(tails.iter().map(|tail| tail.probability)).collect(),
            is_exact: experiment.inputs.is_some() && tails.iter().all(|tail| tail.exact),
            first_failure: failures.first().map(|failure| failure.seed),
        });
        Evidence { findings, stopped, statistics, notes, work, ..Evidence::new(experiment) }
    }

    /// Returns the violated requirements, ordered by how much they matter and then by their seeds.
    fn failures(&self, tally: &SweepStats) -> Vec<Failure> {
        let mut failures = Vec::new();
        for (index, required) in self.required.iter().enumerate() {
            if let Some(&(violating, seed)) = tally.violations.get(required.name) {
                failures.push(Failure { index, seed, violating });
            }
        }
        failures.sort_by_key(|failure| (self.required[failure.index].rank(), failure.seed));
        failures
    }

    /// Records a counterexample for each failure among `runs` runs. Only the first is minimised,
    /// because that takes seconds.
    fn counterexamples(
        &self,
        failures: &[Failure],
        runs: u64,
        notes: &mut Vec<Note>,
    ) -> Vec<(Required, Finding)> {
        let simulator = self.simulator();
        let mut findings = Vec::new();
        let mut recorded: Vec<(RunPlan, Arc<Run>)> = Vec::new();
        for &Failure { index, seed, violating } in failures {
            let plan = simulator.plan(seed);
            let required = self.required[index];
            let source = Source::Sweep { violating, all: runs, seed };
            if findings.is_empty() && !self.experiment.question.sweep.no_minimise {
                let minimised = self.minimised(&plan, index);
                let size = |plan: &RunPlan| (plan.faults(), plan.requests.len());
                notes.push(Note::Minimised { seed, before: size(&plan), after: size(&minimised) });
                findings.push(self.violation(&minimised, index, source));
                continue;
            }

            // One run may violate many requirements, and a long one takes seconds to record.
            let known = recorded
                .iter()
                .find(|(plan, run)| plan.seed == seed && run.violates(required.name));
            let (plan, run) = if let Some(known) = known {
                known.clone()
            } else {
                let recording = self.record_to_violation(plan, index);
                recorded.push(recording.clone());
                recording
            };
            let ending = self.ending(&plan, index);
            findings.push((required, Finding::Violated(Counterexample { run, ending, source })));
        }
        findings
    }
}
