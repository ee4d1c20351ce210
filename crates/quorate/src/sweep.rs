//! The `sweep` command: deterministic simulation of many timed runs, one per seed, with
//! minimisation of a failing run.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use quorate_kernel::Group;
use quorate_simulator::{EVENTS_MAX, RunPlan, SeedSweep, SweepProgress, SweepViolation};

use crate::engine::network_runner::{NetworkRunner, too_long_note};
use crate::engine::progress_display::SweepProgressDisplay;
use crate::engine::requirement_selection::{left_out_note, rank};
use crate::engine::rounds_runner::threads;
use crate::engine::{protocol_runner, reproduce_command};
use crate::input::experiment::ExperimentConfig;
use crate::report::coverage::coverage_of;
use crate::report::sweep_summary::SweepSummary;
use crate::report::{RequirementResult, Verdict, VerificationReport};
use quorate_cli::command_error::CommandError;

mod shards;

use shards::{SweepShardResults, merge_shards, resume_results, save_results};

/// The default number of seeded random runs that the `sweep` command makes.
pub(crate) const DEFAULT_RUNS: u64 = 10_000;

/// The maximum number of random runs made when looking for the same violation with fewer processes.
const SMALLER_RUNS: u64 = 5_000;
/// The limit on the total number of events when looking for the same violation with fewer
/// processes.
const SMALLER_EVENTS: u64 = 2_000_000;

/// The maximum number of runs examined to find out which requirements are tested non-vacuously.
const TESTED_RUNS: u64 = 10;

/// The options that control a sweep (a batch of seeded random runs): the number of runs, threads,
/// sharding and minimisation.
#[derive(Clone, Debug)]
pub(crate) struct SweepOptions {
    pub(crate) runs: Option<u64>,
    pub(crate) threads: usize,
    pub(crate) keep_going: bool,
    pub(crate) check_determinism: bool,
    /// The share of the seeds to run: the number of this shard, from 1, and the number of shards.
    pub(crate) shard: (u64, u64),
    /// The file in which the statistics of the random runs are saved, and from which an interrupted
    /// sweep resumes.
    pub(crate) results: Option<PathBuf>,
    /// The result files of a sweep's shards to merge, instead of simulating.
    pub(crate) merge: Vec<PathBuf>,
    pub(crate) minimise: bool,
    /// True if the report shows the failing run, false if only the verdict is wanted. Recording a
    /// long run takes far longer than simulating it.
    pub(crate) shows_run: bool,
    /// The budget of events per simulated run, on average. A run is cut off when it has used this
    /// many and also what is left of the budget of its chunk of seeds.
    pub(crate) events_max: u64,
}

impl Default for SweepOptions {
    fn default() -> Self {
        Self {
            runs: None,
            threads: threads(None),
            keep_going: false,
            check_determinism: false,
            shard: (1, 1),
            results: None,
            merge: Vec::new(),
            minimise: true,
            shows_run: true,
            events_max: EVENTS_MAX,
        }
    }
}

/// Simulates many seeded random runs of the configured protocol and returns the report.
pub(crate) fn sweep(
    experiment: &ExperimentConfig,
    options: &SweepOptions,
) -> Result<VerificationReport, CommandError> {
    let runner = NetworkRunner::new(experiment)?;
    runner.reject_rounds_option()?;
    runner.sweep(options)
}

/// Returns a note on the runs that were truncated before liveness could be checked, if any.
pub(crate) fn truncated_runs_note(runs: u64) -> Option<String> {
    (runs > 0).then(|| {
        let runs = if runs == 1 { "1 run was".into() } else { format!("{runs} runs were") };
        format!("{runs} cut off before the end. Liveness was not judged in them.")
    })
}

/// The accumulated statistics of a sweep (a batch of seeded random runs), and its first failing
/// run.
struct AccumulatedSweepResults {
    results: SweepShardResults,
    failure: Option<SweepViolation>,
    /// Notes for the report of a sweep, such as on seeds that no shard has run.
    notes: Vec<String>,
    /// True if runs are missing, so that a sweep without a violation is inconclusive: the time ran
    /// out before an explicit number of runs was made, or merged shards lack some seeds.
    is_incomplete: bool,
}

impl NetworkRunner<'_> {
    pub(crate) fn sweep(&self, options: &SweepOptions) -> Result<VerificationReport, CommandError> {
        let line = reproduce_command::command("sweep", self.experiment);
        self.plan()?;
        if !self.timed.lies.is_empty() {
            return Err(CommandError::usage(
                "--lie changes a message of one run, but a sweep makes many: use `quorate run`, or \
                 name a Byzantine process with --traitor",
            ));
        }
        let state = if options.merge.is_empty() {
            self.run_all(options, &line)?
        } else {
            merge_shards(&options.merge, &line)?
        };
        let state =
            AccumulatedSweepResults { failure: self.first_failure(&state.results), ..state };
        let violated = state.results.tally.violations.values().any(|(count, _)| *count > 0);
        let verdict = match (violated, state.is_incomplete) {
            (true, _) => Verdict::Violated,
            (false, _) if state.results.tally.runs == 0 => Verdict::Inconclusive,
            (false, true) => Verdict::Inconclusive,
            (false, false) => Verdict::NoViolation,
        };
        let mut report = self.empty_report("sweep", verdict);
        let line = self.reaching_failure(line, state.failure.as_ref());
        report.reproduce = line.clone();
        self.summarise(&mut report, &state, options)?;
        if let Some(failing) = state.failure.as_ref().filter(|_| options.shows_run) {
            if options.minimise && self.show_smaller_group(&mut report, failing, options, &line)? {
                return Ok(report);
            }
            self.show_failure(&mut report, failing, options, &line)?;
        }
        Ok(report)
    }

    /// Looks for the same violation in a smaller group and shows it. Returns true if one is found.
    ///
    /// Only groups on the same side of the protocol's resilience bound count: a violation below the
    /// bound says nothing about a group above it.
    fn show_smaller_group(
        &self,
        report: &mut VerificationReport,
        failing: &SweepViolation,
        options: &SweepOptions,
        line: &str,
    ) -> Result<bool, CommandError> {
        let experiment = self.experiment;
        let named = experiment.inputs.is_some() || !self.timed.names_no_process();
        if named || !experiment.traitors.is_empty() || experiment.distinguished.0 != 0 {
            return Ok(false);
        }
        let admits = |group: Group| (experiment.descriptor.bound.admits)(group);
        let group = experiment.group;
        for n in (group.f + 1).max(2)..group.n {
            let fewer = Group { n, ..group };
            if admits(fewer) != admits(group) {
                continue;
            }
            let smaller = ExperimentConfig { group: fewer, ..experiment.clone() };
            let Ok(runner) = NetworkRunner::new(&smaller) else { continue };
            if let Some(seed) = runner.first_violating_seed(failing.requirement) {
                report
                    .notes
                    .push(format!("{n} processes are enough to break it: the run shown has {n}."));
                let failing = SweepViolation { seed, ..failing.clone() };
                runner.show_failure(report, &failing, options, line)?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the first seed whose run violates `requirement` only with its faults. A violation
    /// without faults would merely mean that the group is too small to work at all.
    fn first_violating_seed(&self, requirement: usize) -> Option<u64> {
        let runner = self.protocol.runner();
        let mut left = SMALLER_EVENTS;
        let mut violates = |plan: &RunPlan| {
            let checked = runner.run(plan, left);
            left = left.saturating_sub(checked.outcome.events + 1);
            checked.violates(requirement)
        };
        let breaks = |seed: &u64| {
            let plan = runner.plan(*seed);
            violates(&plan) && !violates(&plan.without_faults())
        };
        (1..=SMALLER_RUNS).find(breaks)
    }

    /// Re-executes the violating run in `results` whose requirement has the highest display
    /// priority and, among those, the lowest seed. A panic ranks equally with a requirement claimed
    /// in this model.
    fn first_failure(&self, results: &SweepShardResults) -> Option<SweepViolation> {
        let index_of = |name: &str| self.requirements.iter().position(|info| info.name == name);
        let violations = results.tally.violations.iter();
        let all = violations.filter_map(|(name, (_, seed))| Some((index_of(name)?, *seed)));
        let (requirement, seed) = all.min_by_key(|(index_of, seed)| {
            let info = self.requirements[*index_of];
            (rank(self.experiment, info.name, info.promised).max(1), *seed, *index_of)
        })?;
        let runner = self.protocol.runner();
        let checked = runner.run_to_violation(&runner.plan(seed), requirement);
        let (_, violation) =
            checked.violations.into_iter().find(|(index_of, _)| *index_of == requirement)?;
        Some(SweepViolation { seed, requirement, violation })
    }

    fn run_all(
        &self,
        options: &SweepOptions,
        line: &str,
    ) -> Result<AccumulatedSweepResults, CommandError> {
        let first = self.experiment.seed;
        let runs = options.runs.unwrap_or(DEFAULT_RUNS);
        let whole = (first, first.saturating_add(runs));
        let fresh = SweepShardResults::new(line, whole, options.shard);
        let mut results = match &options.results {
            Some(path) if path.exists() => resume_results(path, &fresh)?,
            _ => fresh,
        };
        let started = Instant::now();
        let before = results.seconds;
        let until = self.experiment.budget.map(|budget| started + budget);
        let names: Vec<&'static str> = self.requirements.iter().map(|info| info.name).collect();
        let unpromised = self.requirements.iter().filter(|info| !info.promised);
        let unpromised: Vec<&'static str> = unpromised.map(|info| info.name).collect();
        let progress = Arc::<SweepProgress>::default();
        let _display = SweepProgressDisplay::new(&progress, results.to - results.next);
        let (mut failure, mut ended, mut block) = (None, false, 4_096);
        while results.next < results.to {
            let sweep = SeedSweep {
                runner: &*self.protocol.runner(),
                requirements: &names,
                unpromised: &unpromised,
                seeds: (results.next, results.to.min(results.next + block)),
                threads: options.threads,
                keep_going: options.keep_going,
                check_determinism: options.check_determinism,
                events_max: options.events_max,
                until,
                progress: &progress,
            };
            let begun = Instant::now();
            let swept = sweep.run();
            if let Some(text) = swept.determinism_error {
                return Err(CommandError::internal(text));
            }
            results.tally.merge(&swept.stats);
            results.next = swept.next_seed;
            results.seconds = before + started.elapsed().as_secs_f64();
            failure = sweep.worse_failure(failure, swept.failure);
            ended = sweep.ends_with(failure.as_ref());
            if let Some(path) = &options.results {
                save_results(path, &results)?;
            }
            if ended || progress.stop.load(Ordering::Relaxed) {
                break;
            }
            if begun.elapsed() < Duration::from_secs(1) {
                block *= 2;
            }
            if until.is_some_and(|until| Instant::now() >= until) {
                break;
            }
        }
        let is_stopped = progress.stop.swap(true, Ordering::Relaxed);
        let out_of_time = !ended && results.next < results.to;
        let (done, all) = (results.next - results.from, results.to - results.from);
        let note = || format!("The time was up after {done} of {all} runs.");
        let notes = out_of_time.then(note).into_iter().collect();
        Ok(AccumulatedSweepResults {
            results,
            failure,
            notes,
            is_incomplete: out_of_time && (options.runs.is_some() || is_stopped),
        })
    }

    /// Fills the report with the sweep's statistics and the verdict on each requirement.
    fn summarise(
        &self,
        report: &mut VerificationReport,
        state: &AccumulatedSweepResults,
        options: &SweepOptions,
    ) -> Result<(), CommandError> {
        let results = &state.results;
        let rules = self.protocol.rules();
        let inputs = protocol_runner::inputs(self.experiment);
        let rounds = results.tally.rounds.max().min(10_000) as u32;
        let given = self.experiment.inputs.is_some();
        let tails: Vec<_> = (0..=rounds)
            .map_while(|round| self.protocol.tail(&inputs, round).map(|tail| (round, tail)))
            .collect();
        report.sweep_summary = Some(SweepSummary {
            tally: results.tally.clone(),
            seeds: (results.from, results.next),
            seconds: results.seconds,
            threads: options.threads,
            expected_exact: given && tails.iter().all(|(_, tail)| tail.exact),
            expected: tails.iter().map(|(round, tail)| (*round, tail.probability)).collect(),
            rule_ids: rules.iter().map(|rule| rule.id).collect(),
            first_failure: state.failure.as_ref().map(|failing| failing.seed),
        });
        report.coverage = coverage_of(rules, results.tally.cited);
        let tested = self.tested_requirements((results.from, results.next));
        for (at, mut line) in self.requirement_lines(&[], &[]).into_iter().enumerate() {
            (line.verdict, line.remark) = match tested >> at & 1 == 1 {
                true => (Verdict::NoViolation, String::new()),
                false => (Verdict::NotTested, RequirementResult::NOT_TESTED.into()),
            };
            if let Some((count, seed)) = results.tally.violations.get(line.name) {
                line.verdict = Verdict::Violated;
                line.remark =
                    format!("in {count} of {} runs, first with seed {seed}", results.tally.runs);
            }
            report.requirements.push(line);
        }
        report.notes.extend(truncated_runs_note(results.tally.unsettled));
        report.notes.extend(left_out_note(&self.protocol.left_out));
        report.notes.extend(state.notes.iter().cloned());
        Ok(())
    }

    /// Returns a bit mask of the requirements that the first few runs test non-vacuously.
    fn tested_requirements(&self, (from, to): (u64, u64)) -> u64 {
        let runner = self.protocol.runner();
        let all = (1u64 << self.requirements.len()) - 1;
        let mut found = 0;
        for seed in from..to.min(from.saturating_add(TESTED_RUNS)) {
            if found == all {
                break;
            }
            found |= runner.tested(&runner.plan(seed), all & !found);
        }
        found
    }

    /// Minimises the failing run, unless that is disabled, and adds it to the report.
    fn show_failure(
        &self,
        report: &mut VerificationReport,
        failing: &SweepViolation,
        options: &SweepOptions,
        line: &str,
    ) -> Result<(), CommandError> {
        let runner = self.protocol.runner();
        let sampled = runner.plan(failing.seed);
        let started = Instant::now();
        let (plan, tried) = match options.minimise {
            true => self.minimised(&sampled, failing.requirement),
            false => (sampled.clone(), 0),
        };
        let note = format!(
            "The failing run of seed {} was minimised in {} runs and {:.1} s: from {} faults \
             and {} requests to {} and {}.",
            failing.seed,
            tried,
            started.elapsed().as_secs_f64(),
            sampled.faults(),
            sampled.requests.len(),
            plan.faults(),
            plan.requests.len(),
        );
        report.notes.extend(options.minimise.then_some(note));
        report.this_run = Some(self.seed_command(failing.seed, options));
        self.show_plan(report, &plan, failing.requirement, line)
    }

    /// Adds `--runs` to a command whose default number of runs would end before the failing seed.
    fn reaching_failure(&self, line: String, failure: Option<&SweepViolation>) -> String {
        let runs = failure.map(|one| one.seed.wrapping_sub(self.experiment.seed).saturating_add(1));
        match runs.filter(|runs| *runs > DEFAULT_RUNS) {
            Some(runs) => format!("{line} --runs {runs}"),
            None => line,
        }
    }

    /// Validates a simulated run that violates `requirement` and adds it to the report.
    pub(crate) fn show_plan(
        &self,
        report: &mut VerificationReport,
        plan: &RunPlan,
        requirement: usize,
        line: &str,
    ) -> Result<(), CommandError> {
        self.verify_sampled(plan, requirement, line)?;
        let mut recorded = self.recorded(plan);
        let shown = self.judgments(&recorded.checked).swap_remove(requirement);
        let remark = report.requirements[requirement].remark.clone();
        report.primary = Some(requirement);
        report.requirements[requirement] = RequirementResult { remark, ..shown };
        report.caption = Some("The simplest run found that breaks it:".into());
        report.notes.extend(self.liveness_timeout_note(plan, &recorded.checked));
        let events = recorded.events.take();
        report.trace = events.map(|events| self.trace(plan, &recorded, events, line));
        if report.trace.is_none() {
            report.caption = None;
            report.notes.push(too_long_note());
        }
        Ok(())
    }

    /// Returns the command that repeats the run of `seed`, with the same minimisation.
    fn seed_command(&self, seed: u64, options: &SweepOptions) -> String {
        let alone = ExperimentConfig { seed, ..self.experiment.clone() };
        let option = if options.minimise { "" } else { " --no-minimise" };
        format!("{} --runs 1{option}", reproduce_command::command("sweep", &alone))
    }
}
