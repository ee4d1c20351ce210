//! Many random runs on a network, one for each seed.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use quorate_kernel::Links;
use quorate_simulator::{CheckedRun, EVENTS_MAX, RunPlan, SeedSweep, SweepProgress};

use crate::engine::NetworkRunner;
use crate::engine::shards::{SweepShardResults, Swept, merge_shards, resume_results, save_results};
use crate::error::{Error, Result, refuse};
use crate::evidence::{Counterexample, Evidence, Finding, OpenReason, Source, Stop};
use crate::note::Note;
use crate::progress::simulating;
use crate::question::{Method, Question, SWEEP_RUNS, Sweep};
use crate::run::Run;
use crate::script::{Event, NEVER};
use crate::statistics::{Statistics, SweepStatistics};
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

impl NetworkRunner<'_> {
    /// Makes a few runs, and keeps the violation that matters most.
    pub(super) fn probe(&self, work: Work) -> Evidence {
        // Only the type-erased runner records coverage, which tells whether there are ballots.
        let (experiment, simulator) = (self.experiment, self.instance.as_dyn().runner());
        let mut left = work.count_of(Work::EVENT);
        let mut all = Vec::new();
        for run in 0..PROBE_RUNS {
            let mut plan = simulator.plan(experiment.seed().wrapping_add(run));
            let CheckedRun { outcome, mut violations, .. } =
                simulator.run_until(&plan, left, experiment.deadline());
            left = left.saturating_sub(outcome.events);
            if outcome.truncated && !violations.is_empty() {
                // A plan ends at a time, and so has all events of that moment. A proposal among
                // them can make a decision valid.
                plan.end_time = outcome.end.end_time;
                violations.retain(|(at, _)| simulator.run_to_violation(&plan, *at).violates(*at));
            }
            all.extend(violations.into_iter().map(|(index, _)| (index, plan.clone())));
            if left == 0 {
                break;
            }
        }
        let worst = all.into_iter().min_by_key(|(index, _)| self.required[*index].rank());
        let findings =
            worst.iter().map(|(index, plan)| self.violation(plan, *index, Source::Probe));
        let work = work.without(Work::EVENT.times(left));
        Evidence { findings: findings.collect(), work, ..Evidence::new(experiment) }
    }

    /// Makes as many runs as fit into the work.
    pub(super) fn sample(&self, work: Work) -> Result<Evidence> {
        self.check_sweepable()?;
        let simulator = self.simulator();
        let events = |seed| simulator.run(&simulator.plan(seed), SAMPLE_RUN_EVENTS).outcome.events;
        let mean = (0..PILOTS).map(events).sum::<u64>().div_ceil(PILOTS);
        let runs = self
            .experiment
            .share_of(SAMPLE_RUNS.min(work.count_of(Work::EVENT.times(mean.max(1)))));
        let swept = self.run_seeds(runs, SAMPLE_RUN_EVENTS)?;
        let mut evidence = self.evidence(swept);
        let sweep = evidence.statistics.sweep.take();
        if let Some(SweepStatistics { tally, .. }) =
            sweep.filter(|sweep| sweep.expected.len() > 1 && sweep.tally.violations.is_empty())
        {
            let shares = tally.rounds.counts().take(6).scan(0, |done, (round, count)| {
                *done += count;
                Some((round, 100.0 * *done as f64 / tally.runs as f64))
            });
            evidence.notes.push(Note::DecidedByRound(shares.collect()));
        }
        Ok(evidence)
    }

    pub(super) fn sweep(&self) -> Result<Evidence> {
        self.check_sweepable()?;
        let Question { sweep, files, .. } = &self.experiment.question;
        Ok(self.evidence(match &files.merge[..] {
            [] => self.run_seeds(sweep.runs.unwrap_or(SWEEP_RUNS), EVENTS_MAX)?,
            paths => merge_shards(paths, &self.identity())?,
        }))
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

    fn run_seeds(&self, runs: u64, events_max: u64) -> Result<Swept> {
        let (experiment, Question { method, sweep, files, budget, .. }) =
            (self.experiment, &self.experiment.question);
        let seeds = (experiment.seed(), experiment.seed().saturating_add(runs));
        let fresh = SweepShardResults::new(
            &self.identity(),
            seeds,
            sweep.shard.map_or((1, 1), |shard| (shard.number, shard.count)),
        );
        let mut results = match &files.results {
            Some(path) if path.exists() => resume_results(path, &fresh)?,
            _ => fresh,
        };
        let names: Vec<_> = self.required.iter().map(|required| required.name).collect();
        let unpromised: Vec<_> = self
            .required
            .iter()
            .filter(|required| !required.promised)
            .map(|required| required.name)
            .collect();
        let progress = &SweepProgress::default();
        let stopped = simulating(progress, results.to - results.next, || {
            let mut block = 4_096;
            while results.next < results.to {
                let batch = SeedSweep {
                    runner: &*self.simulator(),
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
                let (begun, swept) = (Instant::now(), batch.run());
                swept.determinism_error.map_or(Ok(()), |why| Err(Error::Defect(why)))?;
                results.tally.merge(&swept.stats);
                results.next = swept.next_seed;
                results.seconds += begun.elapsed().as_secs_f64();
                files.results.iter().try_for_each(|path| save_results(path, &results))?;
                if batch.ends_with(swept.failure.as_ref()) || results.next >= results.to {
                    break;
                } else if progress.stop.load(Relaxed) {
                    return Ok(Some(Stop::HALT));
                } else if experiment.is_time_up() {
                    return Ok(Some(Stop::TIME));
                }
                block <<= u32::from(begun.elapsed() < Duration::from_secs(1));
            }
            Ok(None)
        })?;
        let note = stopped.map(|_| Note::RunsMade {
            done: results.next - results.from,
            all: results.to - results.from,
        });
        // A sweep with a budget and without a number of runs makes as many as fit.
        let may_stop =
            *method == Method::Sweep && sweep.runs.is_none() && stopped == Some(Stop::TIME);
        Ok(Swept {
            results,
            stopped,
            notes: note.into_iter().collect(),
            is_incomplete: stopped.is_some() && !may_stop,
        })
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

    /// Returns a bit for each requirement that none of the first runs of these seeds can violate.
    fn untested(&self, seeds: Range<u64>) -> u64 {
        let simulator = self.simulator();
        seeds.take(TESTED_RUNS).fold((1 << self.required.len()) - 1, |left, seed| {
            if left == 0 { 0 } else { left & !simulator.tested(&simulator.plan(seed), left) }
        })
    }

    fn evidence(&self, Swept { results, stopped, mut notes, is_incomplete }: Swept) -> Evidence {
        let (experiment, simulator) = (self.experiment, self.simulator());
        let SweepShardResults { from, next, seconds, tally, .. } = results;
        let failures = self.required.iter().enumerate().filter_map(|(index, required)| {
            tally
                .violations
                .get(required.name)
                .map(|&(count, seed)| (required.rank(), seed, index, count))
        });
        let (failures, mut findings) = (BTreeSet::from_iter(failures), Vec::new());
        // One run may violate many requirements, and a long one takes seconds to record.
        let mut recorded: Vec<(RunPlan, Arc<Run>)> = Vec::new();
        for &(_, seed, index, violating) in &failures {
            let (plan, required) = (simulator.plan(seed), self.required[index]);
            let source = Source::Sweep { violating, all: tally.runs, seed };
            if findings.is_empty() && !experiment.question.sweep.no_minimise {
                let minimised = self.minimised(&plan, index);
                let size = |plan: &RunPlan| (plan.faults(), plan.requests.len());
                notes.push(Note::Minimised { seed, before: size(&plan), after: size(&minimised) });
                findings.push(self.violation(&minimised, index, source));
                continue;
            }
            let known = recorded
                .iter()
                .find(|(plan, run)| plan.seed == seed && run.violates(required.name))
                .cloned();
            let (plan, run) = known.unwrap_or_else(|| {
                let new = self.record_to_violation(plan, index);
                recorded.push(new.clone());
                new
            });
            let ending = self.ending(&plan, index);
            findings.push((required, Finding::Violated(Counterexample { run, ending, source })));
        }
        let untested = self.untested(from..next);
        for (index, required) in self.required.iter().enumerate() {
            findings.push((
                *required,
                match untested >> index & 1 {
                    _ if tally.violations.contains_key(required.name) => continue,
                    _ if is_incomplete || tally.runs == 0 => Finding::Open(OpenReason::Stopped),
                    // Runs that end before liveness is due say nothing about it.
                    _ if required.class.is_liveness()
                        && self.network.scripted.end_time.is_some()
                        && tally.unsettled > 0 =>
                    {
                        Finding::Open(OpenReason::Pending)
                    }
                    0 => Finding::Sampled,
                    _ => Finding::Vacuous,
                },
            ));
        }
        notes.extend((tally.unsettled > 0).then_some(Note::Unsettled(tally.unsettled)));
        let (inputs, rounds) = (experiment.run_inputs(), tally.rounds.max().min(10_000) as u32);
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
            first_failure: failures.first().map(|(_, seed, ..)| *seed),
        });
        Evidence { findings, stopped, statistics, notes, work, ..Evidence::new(experiment) }
    }
}
