//! Model-checks a protocol in synchronous rounds and turns the result into a report.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use quorate_catalogue::{run, search};
use quorate_checker::{RoundsSearchResult, ScriptedRun, SearchBudget, SearchProgress, StopReason};
use quorate_kernel::any::AnyRounds;
use quorate_kernel::{Faults, Process, ProcessSet, Rounds, Value};
use quorate_simulator::semantics::{ByzantineStrategy, FaultScript, RoundSetup};
use quorate_trace::validator::{CounterexampleKind, validate};

use super::byzantine_adversary::undeclared_note;
use crate::engine::requirement_selection::{NEVER_PROMISED, left_out_note, rank};
use crate::engine::rounds_runner::{
    CHECK_BUDGET, RoundsRunner, SEARCHED_MAX, TracedRoundsRun, describe_faults, erase_inputs,
    exposure_notes, input_values,
};
use crate::engine::scripted_adversary::ScriptedAdversary;
use crate::engine::{progress_display, reproduce_command};
use crate::input::experiment::ExperimentConfig;
use crate::input::scripted_fault::TraitorBehaviour;
use crate::report::coverage::coverage_of;
use crate::report::stop_reason::stop_reason_text;
use crate::report::{
    RequirementResult, SearchSummary, Verdict, VerificationReport, overall_verdict,
};
use quorate_cli::command_error::CommandError;
use quorate_cli::text::{grouped, plural};

/// How long a search continues after the first violation, to decide the other requirements.
const AFTER_VIOLATION: Duration = Duration::from_secs(20);
/// The number of random runs made when the state space is too large to search.
const FALLBACK_RUNS: u64 = 2_000;

/// Up to this many steps, a user's protocol is searched without trusting its declared symmetry.
const UNREDUCED_STEPS_MAX: u64 = 2_000_000;

/// The minimum total number of messages in the random runs that cross-check a violation-free search
/// in synchronous rounds: about 20 ms.
const MESSAGES_MIN: u64 = 20_000;
/// The random runs that cross-check a violation-free search send one message per this many
/// transitions of the search: about 5% of its time.
const TRANSITIONS_PER_MESSAGE: u64 = 100;

/// The maximum number of random runs that cross-check a violation-free search.
const RUNS_MAX: u64 = 20_000;

/// An exhaustive model-checking search of one configured protocol in synchronous rounds.
pub(crate) struct SynchronousRoundsCheck<'e> {
    pub(crate) experiment: &'e ExperimentConfig,
    pub(crate) symmetry: bool,
    pub(crate) threads: usize,
    pub(crate) memory_bytes: u64,
    /// The wall-clock time at which the search stops, if `--budget` was given.
    pub(crate) until: Option<Instant>,
    /// True if the user specified no group size, inputs or faults. A group too large to search is
    /// then sampled.
    pub(crate) has_default_bounds: bool,
}

impl SynchronousRoundsCheck<'_> {
    /// Model-checks the protocol in synchronous rounds and builds the report.
    pub(crate) fn search(self) -> Result<VerificationReport, CommandError> {
        let experiment = self.experiment;
        let runner = RoundsRunner::new(experiment)?;
        reject_scripted_faults(experiment)?;
        let started = Instant::now();
        let budget = SearchBudget {
            deadline: Some(self.until.unwrap_or(started + CHECK_BUDGET)),
            steps_max: None,
            after_violation: Some(AFTER_VIOLATION),
            liveness_time: None,
            memory_bytes: self.memory_bytes,
        };
        let group = experiment.group;
        if self.has_default_bounds
            && experiment.descriptor.slow_groups.contains(&(group.n, group.f))
        {
            let mut report = runner.report("check", Verdict::NoViolation);
            report.reproduce = reproduce_command::command("check", experiment);
            report.requirements =
                runner.requirements.iter().map(|one| runner.judgment(one)).collect();
            runner.sample_byzantine_runs(&mut report, self.until)?;
            return Ok(report);
        }
        let display = progress_display::SearchProgressDisplay::new("searching");
        let guard =
            progress_display::MemoryLimitWatchdog::new(&display.progress, self.memory_bytes);
        let (answer, is_assumed) = self.search_with_symmetry(&runner, budget, &display.progress);
        drop(guard);
        drop(display);
        let seconds = started.elapsed().as_secs_f64();
        let lines = runner.judgments(&answer);
        let mut report = runner.report("check", overall_verdict(&lines));
        report.reproduce = reproduce_command::command("check", experiment);
        report.requirements = lines;
        report.coverage = coverage_of(&experiment.descriptor.rules, answer.fired_rules);
        if let Some(stop) = answer.stopped {
            report.notes.push(stopped_note(stop, &answer));
        }
        let work = answer.work;
        report.work = Some(SearchSummary {
            work,
            seconds,
            complete: answer.stopped.is_none(),
            is_truncated: false,
            by_state: false,
        });
        report.premises.extend(is_assumed.then(|| "symmetry assumed".into()));
        runner.conclude(&answer, &mut report, (is_assumed, self.until))?;
        Ok(report)
    }

    /// Searches with as much symmetry as can be trusted. Also returns true if the result rests on
    /// symmetry that a user's protocol declares and that was not checked.
    fn search_with_symmetry(
        &self,
        runner: &RoundsRunner<'_>,
        budget: SearchBudget,
        progress: &SearchProgress,
    ) -> (RoundsSearchResult<AnyRounds>, bool) {
        let question = runner.question(budget, self.symmetry);
        let RoundSetup { group, config, .. } = question.arena;
        let must_stop = || {
            progress.halt.load(Ordering::Relaxed)
                || progress.memory_full.load(Ordering::Relaxed)
                || budget.deadline.is_some_and(|deadline| Instant::now() >= deadline)
        };
        let check_symmetry = || AnyRounds::check_symmetry(config, &must_stop);
        if self.symmetry && check_symmetry().is_some() {
            loop {
                let answer = search(&question, self.threads, progress);
                if answer.stopped.is_some() || check_symmetry() == Some(true) {
                    return (answer, false);
                }
            }
        }
        let mut pairs = group.processes().flat_map(|p| group.others(p).map(move |q| (p, q)));
        let is_declared = pairs.any(|(p, q)| AnyRounds::are_symmetric(p, q, group, config));
        let is_assumed = self.experiment.is_user_defined && self.symmetry && is_declared;
        if is_assumed {
            let budget = SearchBudget { steps_max: Some(UNREDUCED_STEPS_MAX), ..budget };
            let whole = search(&runner.question(budget, false), self.threads, progress);
            if whole.stopped.is_none() || !whole.findings.is_empty() {
                return (whole, false);
            }
        }
        (search(&question, self.threads, progress), is_assumed)
    }
}

/// Rejects oversized groups, and options that script individual faults, since a search tries all
/// faults.
fn reject_scripted_faults(experiment: &ExperimentConfig) -> Result<(), CommandError> {
    if experiment.group.n > SEARCHED_MAX {
        let n = experiment.group.n;
        return Err(CommandError::usage(format!(
            "a search of every run takes at most {SEARCHED_MAX} processes, not {n}; `quorate run` takes {n}"
        )));
    }
    if !experiment.scripted_faults.is_empty() || !experiment.designated_faulty.is_empty() {
        return Err(CommandError::usage(
            "check tries every crash, lie, loss and flip within the bounds: name single ones with \
             `quorate run` (for flips, say how many may happen: --max-flips 1)",
        ));
    }
    let strategy = experiment.traitors.iter().find(|(_, b)| *b != TraitorBehaviour::Worst);
    match strategy {
        Some((p, _)) => Err(CommandError::usage(format!(
            "check tries every message that {p} can send: write --traitor {p}, without a strategy"
        ))),
        None => Ok(()),
    }
}

fn stopped_note(stop: StopReason, answer: &RoundsSearchResult<AnyRounds>) -> String {
    let why = stop_reason_text(stop);
    format!("The search stopped early: {why}. {} cases were done.", answer.work.cases)
}

impl RoundsRunner<'_> {
    fn judgments(&self, answer: &RoundsSearchResult<AnyRounds>) -> Vec<RequirementResult> {
        let covered = answer.stopped.is_none();
        let all = self.requirements.iter().enumerate().map(|(at, requirement)| {
            let mut line = self.judgment(requirement);
            match answer.findings.iter().find(|finding| finding.requirement == at) {
                None if covered && answer.tested >> at & 1 == 0 => {
                    line.verdict = Verdict::NotTested;
                    line.remark = RequirementResult::NOT_TESTED.into();
                }
                None if covered => {
                    line.verdict = Verdict::Proved;
                    line.remark = format!("in all {}", plural(answer.work.runs, "run"));
                }
                None => line.verdict = Verdict::Inconclusive,
                Some(finding) => {
                    line.verdict = Verdict::Violated;
                    let share = if covered {
                        let (bad, all) = (grouped(finding.runs), grouped(answer.work.runs));
                        format!("in {bad} of {all} runs, ")
                    } else {
                        String::new()
                    };
                    line.remark = format!("{share}the simplest with {}", describe_faults(finding));
                }
            }
            line
        });
        all.collect()
    }

    /// Replays the counterexamples of a search, or makes random runs if it found none, and attaches
    /// a run to the report. `is_assumed` is true if the search relied on unverified symmetry.
    fn conclude(
        &self,
        answer: &RoundsSearchResult<AnyRounds>,
        report: &mut VerificationReport,
        (is_assumed, until): (bool, Option<Instant>),
    ) -> Result<(), CommandError> {
        report.notes.extend(left_out_note(&self.left_out));
        if !self.declares_lies {
            report.downgrade_proof();
            report.notes.push(undeclared_note("Rounds::lies", self.experiment.descriptor.signed));
        }
        for finding in &answer.findings {
            self.replay_counterexample(&finding.run, finding.requirement, &report.reproduce)?;
        }
        if let Some(finding) = self.best_finding(&answer.findings) {
            return self.attach_counterexample(&finding.run, finding.requirement, report);
        }
        let is_shown = match answer.stopped {
            Some(_) => self.sample_byzantine_runs(report, until)?,
            None => self.cross_check(answer, report, is_assumed)?,
        };
        if is_shown { Ok(()) } else { self.attach_example_run(answer, report) }
    }

    /// Cross-checks a complete, violation-free search with random runs. Returns true if one
    /// violates a requirement and is attached to the report. Such a run is an internal error,
    /// unless a wrong declaration in the user's protocol explains it.
    fn cross_check(
        &self,
        answer: &RoundsSearchResult<AnyRounds>,
        report: &mut VerificationReport,
        is_assumed: bool,
    ) -> Result<bool, CommandError> {
        let (n, line) = (u64::from(self.experiment.group.n), report.reproduce.clone());
        let messages = MESSAGES_MIN.max(answer.work.transitions / TRANSITIONS_PER_MESSAGE);
        let runs = messages.div_ceil(n * n * u64::from(self.last_round).max(1)).min(RUNS_MAX);
        for seed in 0..runs {
            let found = self
                .random_violation(seed)
                .map_err(|why| CommandError::disagreement(why, &line))?;
            let Some((run, requirement)) = found else { continue };
            let why = match self.model.faults {
                _ if is_assumed => "processes declared symmetric behave differently",
                Faults::Byzantine if self.experiment.is_user_defined => {
                    "the declared lies do not include silence"
                }
                _ => {
                    let name = self.requirements[requirement].name;
                    let what =
                        format!("the search has no violation of {name}, and a random run has");
                    return Err(CommandError::disagreement(what, &line));
                }
            };
            for line in &mut report.requirements {
                (line.verdict, line.remark) = (Verdict::Inconclusive, String::new());
            }
            let violated = &mut report.requirements[requirement];
            (violated.verdict, violated.remark) = (Verdict::Violated, "in a random run".into());
            report.verdict = Verdict::Violated;
            report
                .notes
                .push(format!("A random run has a violation that the search missed: {why}."));
            return self.attach_counterexample(&run, requirement, report).map(|()| true);
        }
        Ok(false)
    }

    /// Replays a counterexample and validates its trace against the fault model.
    fn replay_counterexample(
        &self,
        run: &ScriptedRun<AnyRounds>,
        requirement: usize,
        line: &str,
    ) -> Result<TracedRoundsRun, CommandError> {
        let defect = |why: String| CommandError::disagreement(why, line);
        let name = self.requirements[requirement].name;
        let this_run = reproduce_command::run_command(self.experiment, run);
        let outside =
            |why| defect(format!("a run that violates {name} is outside the model ({why})"));
        let outcome = self.replay(run, &this_run).map_err(|failure| outside(failure.text))?;
        if outcome.checked[requirement].violation.is_none() {
            return Err(defect(format!(
                "a run that was found does not violate {name} when it is replayed"
            )));
        }
        outcome
            .trace
            .iter()
            .try_for_each(|trace| validate(trace, CounterexampleKind::Prefix))
            .map_err(outside)?;
        Ok(outcome)
    }

    /// Adds a run that violates `requirement` to the report.
    fn attach_counterexample(
        &self,
        run: &ScriptedRun<AnyRounds>,
        requirement: usize,
        report: &mut VerificationReport,
    ) -> Result<(), CommandError> {
        // `quorate run` checks a requirement that the protocol never claims only if `--require`
        // names it.
        let (mut experiment, name) = (self.experiment.clone(), self.requirements[requirement].name);
        if experiment.require.is_empty() && rank(&experiment, name, false) == NEVER_PROMISED {
            experiment.require = vec![name.into()];
        }
        let this_run = reproduce_command::run_command(&experiment, run);
        let outcome = self.replay_counterexample(run, requirement, &report.reproduce)?;
        self.describe_violations(&outcome, report);
        report.primary = Some(requirement);
        report.cost = Some(outcome.finished.cost);
        if !outcome.finished.hit.is_empty() {
            report.notes.extend(self.flip_survival_notes(&outcome));
        }
        report.processes = self.processes(&input_values(&run.inputs), &outcome);
        report.trace = outcome.trace;
        report.this_run = Some(this_run);
        Ok(())
    }

    /// Simulates random Byzantine runs when the state space is too large to search, and attaches
    /// the first violating run. Returns true if there is one. Sampling proves nothing.
    fn sample_byzantine_runs(
        &self,
        report: &mut VerificationReport,
        until: Option<Instant>,
    ) -> Result<bool, CommandError> {
        if self.model.faults != Faults::Byzantine || self.model.faulty_max == 0 {
            return Ok(false);
        }
        let mut drawn = 0u64;
        while drawn < FALLBACK_RUNS && until.is_none_or(|until| Instant::now() < until) {
            drawn += 1;
            let experiment = random_byzantine_experiment(self.experiment, drawn);
            let runner = RoundsRunner::new(&experiment)?;
            let inputs = runner.inputs();
            let mut scripted = ScriptedAdversary::new(&experiment);
            let faulty = scripted.faulty();
            let done = run(
                runner.arena(),
                &self.model,
                &erase_inputs(&inputs),
                faulty,
                &mut scripted,
                None,
            )
            .map_err(CommandError::internal)?;
            let checked = done.check(&self.requirements);
            let Some(violated) = checked.iter().position(|j| j.violation.is_some()) else {
                continue;
            };
            let this_run = reproduce_command::command("run", &experiment);
            let mut scripted = ScriptedAdversary::new(&experiment);
            let outcome =
                runner.run_traced(&inputs, scripted.faulty(), &mut scripted, &this_run)?;
            self.describe_violations(&outcome, report);
            for line in report.requirements.iter_mut().filter(|line| !line.because.is_empty()) {
                line.verdict = Verdict::Violated;
                line.remark = format!("in random run {drawn}, which is not the simplest");
            }
            report.verdict = Verdict::Violated;
            report.primary = Some(violated);
            report.cost = Some(outcome.finished.cost);
            self.attach_run(&inputs, outcome, this_run, report)?;
            return Ok(true);
        }
        for line in
            report.requirements.iter_mut().filter(|_| report.verdict == Verdict::NoViolation)
        {
            line.verdict = Verdict::NoViolation;
            line.remark = "in random runs".into();
        }
        report.sampled = drawn;
        Ok(false)
    }

    /// Fills in the explanation and the processes involved for each requirement that the run
    /// violates.
    fn describe_violations(&self, outcome: &TracedRoundsRun, report: &mut VerificationReport) {
        for (line, judgement) in report.requirements.iter_mut().zip(&outcome.checked) {
            if let Some(violation) = &judgement.violation {
                line.witnesses = violation.witnesses.iter().map(|p| p.0).collect();
                line.because = self.violation_text(violation);
            }
        }
    }

    /// Re-executes a run found by the search, recording its trace.
    fn replay(
        &self,
        shown: &ScriptedRun<AnyRounds>,
        reproduce: &str,
    ) -> Result<TracedRoundsRun, CommandError> {
        let mut script = shown.script.clone();
        self.run_traced(&input_values(&shown.inputs), shown.faulty.clone(), &mut script, reproduce)
    }

    /// After a search without violations, reports the cost of the fault-free run and attaches an
    /// example. That is the slowest run if the protocol claims early stopping. Otherwise it is a
    /// run in which the distinguished process equivocates or, in a model without traitors, the
    /// fault-free run.
    fn attach_example_run(
        &self,
        answer: &RoundsSearchResult<AnyRounds>,
        report: &mut VerificationReport,
    ) -> Result<(), CommandError> {
        let inputs = self.inputs();
        let plain = reproduce_command::command("run", self.experiment);
        let outcome =
            self.run_traced(&inputs, ProcessSet::new(), &mut FaultScript::default(), &plain)?;
        report.cost = Some(outcome.finished.cost);
        let config = self.protocol.config();
        let early = |failures| AnyRounds::deadline(self.experiment.group, config, failures);
        let promises = early(0) < early(self.model.faulty_max);
        if promises {
            report.slowest =
                answer.slowest.iter().map(|s| (s.failures, s.round, early(s.failures))).collect();
        }
        let latest = answer.slowest.iter().rev().max_by_key(|slowest| slowest.round);
        if let Some(slowest) = latest.filter(|_| promises) {
            let this_run = reproduce_command::run_command(self.experiment, &slowest.run);
            let outcome = self.replay(&slowest.run, &this_run)?;
            report.caption = Some("The slowest of these runs:".into());
            return self.attach_run(&input_values(&slowest.run.inputs), outcome, this_run, report);
        }
        if self.model.faults != Faults::Byzantine || self.model.faulty_max == 0 {
            return self.attach_run(&inputs, outcome, plain, report);
        }
        let mut byzantine = self.experiment.clone();
        let who = self.experiment.distinguished;
        byzantine.traitors = vec![(who, TraitorBehaviour::Strategy(ByzantineStrategy::Equivocate))];
        let this_run = reproduce_command::command("run", &byzantine);
        let mut scripted = ScriptedAdversary::new(&byzantine);
        let outcome = self.run_traced(&inputs, scripted.faulty(), &mut scripted, &this_run)?;
        report.caption = Some(format!(
            "One of these runs, in which {who} tells different processes different \
                 things:"
        ));
        self.attach_run(&inputs, outcome, this_run, report)
    }

    fn attach_run(
        &self,
        inputs: &[Option<Value>],
        outcome: TracedRoundsRun,
        this_run: String,
        report: &mut VerificationReport,
    ) -> Result<(), CommandError> {
        report.processes = self.processes(inputs, &outcome);
        report.notes.extend(exposure_notes(outcome.trace.as_ref()));
        report.trace = outcome.trace;
        report.this_run = Some(this_run);
        Ok(())
    }
}

/// Returns a copy of the run configuration with up to f Byzantine processes, their strategies and
/// the inputs derived from `seed`.
fn random_byzantine_experiment(experiment: &ExperimentConfig, seed: u64) -> ExperimentConfig {
    let mut drawn = ExperimentConfig { seed, ..experiment.clone() };
    let n = u64::from(experiment.group.n);
    // Multiplicative hashing spreads seeds and indices over the group. Lies use their own
    // generator.
    let spread = |k: u64| {
        let mixed =
            seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) ^ k.wrapping_mul(0xD1B5_4A32_D192_ED03);
        mixed.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 33
    };
    if drawn.traitors.is_empty() {
        for k in 0..n * 4 {
            let p = Process((spread(k) % n) as u16);
            let known = drawn.traitors.iter().any(|(q, _)| *q == p);
            if !known && drawn.traitors.len() < usize::from(experiment.group.f) {
                let strategy =
                    [ByzantineStrategy::Random, ByzantineStrategy::Equivocate][(seed % 2) as usize];
                drawn.traitors.push((p, TraitorBehaviour::Strategy(strategy)));
            }
        }
    } else {
        for (_, behaviour) in &mut drawn.traitors {
            *behaviour = TraitorBehaviour::Strategy(ByzantineStrategy::Random);
        }
    }
    if drawn.inputs.is_none() {
        let size = u64::from(experiment.domain.size);
        let value = |p: Process| Value((spread(1000 + u64::from(p.0)) % size) as u16);
        let proposes =
            |p: Process| !experiment.descriptor.one_input || p == experiment.distinguished;
        let all = experiment.group.processes();
        drawn.inputs = Some(all.map(|p| proposes(p).then(|| value(p))).collect());
    }
    drawn
}
