//! `check` of a message-passing protocol when the user specifies no bounds.
//!
//! The state space is usually infinite, so several methods are combined. The checker explores all
//! runs within the protocol's default bounds. Then the simulator makes seeded runs beyond those
//! bounds, and a portfolio of further searches follows. The amount of work is fixed: running out of
//! time can only shorten it, or turn the verdict into `inconclusive`.

use std::time::{Duration, Instant};

use quorate_checker::network::{DEFAULT_TIMEOUTS, SearchScope};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{DefaultSearch, Faults, Process, Timing};

use super::portfolio::{Portfolio, PortfolioCoverage};
use super::search_args::{ResolveQuestionFn, SearchArgs, reproduce_command};
use super::{byzantine_adversary, group_sizes};
use crate::engine::network_runner::NetworkRunner;
use crate::engine::requirement_selection::{left_out_note, rank};
use crate::input::args::CheckArgs;
use crate::input::experiment::{ExperimentConfig, UnclaimedRequirementPolicy};
use crate::input::question::{Question, SearchBounds};
use crate::report::{RequirementResult, Verdict, VerificationReport, overall_verdict};
use crate::sweep::{SweepOptions, truncated_runs_note};
use quorate_cli::command_error::CommandError;

/// The largest number of processes that is model-checked within the default bounds. Larger groups
/// are only simulated.
const SEARCHED_MAX: u16 = 6;
/// The number of seeded simulator runs that `check` makes beyond the bounds of its exhaustive
/// search.
const RUNS: u64 = 20_000;
/// The limit on the average number of events per seeded run: ten times that of a typical
/// terminating run. Truncated runs are counted in a note of the report.
const EVENTS: u64 = 5_000;
/// The number of random runs made to find a violation quickly before an exhaustive search.
const PROBE_RUNS: u64 = 100;
/// The limit on the total number of events in the random runs made before an exhaustive search.
const PROBE_EVENTS: u64 = 20_000;

/// The state limit of a search whose only purpose is a shorter counterexample or a deeper bound.
const SHORTER_STATES: u64 = 200_000;

/// The number of states at which an exhaustive search first gives way to the other searches. That
/// takes a few seconds. If they find nothing, it starts again without a limit if there is
/// a time budget, or if the question names a group of a built-in protocol.
const FIRST_STATES: u64 = 1_000_000;

/// The limit on the total number of events in the seeded runs. It limits the time for a protocol
/// whose periodic timer makes every run long.
const RUNS_EVENTS: u64 = 1_000_000;

/// Model-checks a message-passing protocol and returns the report.
///
/// Outside the protocol's resilience bound, the requirements that it claims in some model are
/// checked first. The problem's other requirements are searched only if those hold, and with a
/// state limit, because they often need far more states.
pub(crate) fn check(
    args: &CheckArgs,
    experiment: &ExperimentConfig,
    read: ResolveQuestionFn<'_>,
    search_args: &SearchArgs<'_>,
) -> Result<VerificationReport, CommandError> {
    let mut report = answer(args, experiment, read, search_args)?;
    if !experiment.is_outside_bound() || !experiment.require.is_empty() {
        return Ok(report);
    }
    let whole = ExperimentConfig {
        extra_requirements: UnclaimedRequirementPolicy::WholeProblem,
        ..experiment.clone()
    };
    let runner = NetworkRunner::new(&whole)?;
    let is_checked = |name: &str| report.requirements.iter().any(|line| line.name == name);
    let rest: Vec<&str> =
        runner.requirements.iter().map(|one| one.name).filter(|name| !is_checked(name)).collect();
    let is_plain = !args.files.is_requested() && args.files.hosts.is_none();
    let is_clean = matches!(report.verdict, Verdict::Proved | Verdict::NoViolation);
    if rest.is_empty() || !is_clean || !is_plain {
        report.notes.extend(left_out_note(&rest));
        return Ok(report);
    }
    let read = |question: &Question| {
        Ok(ExperimentConfig {
            extra_requirements: UnclaimedRequirementPolicy::WholeProblem,
            ..read(question)?
        })
    };
    let search_args = SearchArgs { states_max: Some(SHORTER_STATES), ..*search_args };
    let all = answer(args, &whole, &read, &search_args)?;
    if all.verdict != Verdict::Inconclusive {
        return Ok(all);
    }
    report.notes.extend(left_out_note(&rest));
    Ok(report)
}

/// Model-checks within the user's explicit bounds if there are any, and otherwise combines a search
/// within the default bounds with random runs.
fn answer(
    args: &CheckArgs,
    experiment: &ExperimentConfig,
    read: ResolveQuestionFn<'_>,
    search_args: &SearchArgs<'_>,
) -> Result<VerificationReport, CommandError> {
    let runner = NetworkRunner::new(experiment)?;
    if args.files.is_requested() && !has_count_bounds(&args.bounds) {
        // The resume command must repeat the same question, so make the bounds explicit.
        let defaults = SearchScope::for_model(&runner.timed.conditions, false);
        let (max_crashes, max_restarts) = (Some(defaults.crashes), Some(defaults.restarts));
        let bounds = SearchBounds {
            max_timeouts: Some(DEFAULT_TIMEOUTS),
            max_crashes,
            max_restarts,
            ..args.bounds.clone()
        };
        return runner.explore(&SearchArgs { bounds: &bounds, ..*search_args });
    }
    if !has_no_explicit_bounds(args, experiment) {
        let defaults = SearchBounds { max_lies: args.bounds.max_lies, ..bounds(args, experiment) };
        // Synchronous rounds simulated with timers terminate by themselves.
        let is_specified = has_count_bounds(&args.bounds) || experiment.descriptor.in_rounds;
        let bounds = if is_specified { &args.bounds } else { &defaults };
        return runner.explore(&SearchArgs { bounds, ..*search_args });
    }
    if !experiment.require.is_empty() && requires_liveness(&runner) {
        let states_max = search_args.states_max.or(Some(FIRST_STATES));
        let first = SearchArgs { states_max, ..*search_args };
        let mut report = check_liveness(args, experiment, &runner, &first)?;
        if !matches!(report.verdict, Verdict::Violated | Verdict::Proved) {
            let (question, threads) = (&args.question, search_args.threads);
            let until = experiment.budget.map(|budget| search_args.started + budget);
            let (is_proved, untested) = (false, Vec::new());
            let portfolio =
                Portfolio { question, experiment, read, is_proved, untested, threads, until };
            let covered = match portfolio.run()? {
                Ok(covered) => covered,
                Err(violated) => return Ok(*violated),
            };
            let is_limited = !report.is_complete() || until.is_some() && !covered.is_stopped;
            let may_repeat = is_limited && search_args.states_max.is_none();
            if report.verdict == Verdict::Inconclusive && may_repeat {
                report = check_liveness(args, experiment, &runner, search_args)?;
            }
            report.notes.extend(covered.notes(0));
        }
        // That search checks safety without any timeout, so safety needs the search below too.
        let has_safety = runner
            .requirements
            .iter()
            .any(|one| !one.class.is_liveness() && !is_no_panic(one.name));
        if report.verdict == Verdict::Violated || !has_safety {
            return Ok(report);
        }
    }
    search_and_sample(args, &runner, read, search_args)
}

/// Searches within the protocol's default bounds, and then samples runs beyond them.
fn search_and_sample(
    args: &CheckArgs,
    runner: &NetworkRunner<'_>,
    read: ResolveQuestionFn<'_>,
    search_args: &SearchArgs<'_>,
) -> Result<VerificationReport, CommandError> {
    let experiment = runner.experiment;
    match (experiment.descriptor.search.enabled, experiment.group.n <= SEARCHED_MAX) {
        (true, true) => runner.validate_options(search_args)?,
        (true, false) => runner.reject_unsupported()?,
        (false, _) => {}
    }
    let until = experiment.budget.map(|budget| search_args.started + budget);
    // If a random run already finds a violation, search only for a shorter counterexample.
    let violated_rank = runner.first_violation(until);
    let is_violated = violated_rank.is_some();
    let mut searched = None;

    if experiment.descriptor.search.enabled && experiment.group.n <= SEARCHED_MAX {
        let states_max =
            is_violated.then_some(SHORTER_STATES).or(search_args.states_max).or(Some(FIRST_STATES));
        let bounded = SearchArgs { has_default_bounds: true, states_max, ..*search_args };
        let mut found = search(args, experiment, read, &bounded)?;
        // Prefer a violation of a claimed requirement to one of an unclaimed requirement.
        let decisive = found.report.decisive_violation();
        let shown = decisive.map(|line| rank(experiment, line.name, line.promised));
        if shown.is_some_and(|shown| {
            violated_rank.is_none_or(|violated_rank| shown <= violated_rank.max(1))
        }) {
            if !found.is_exhaustive {
                found.report.downgrade_proof();
            }
            return Ok(runner.with_all_lines(found.report));
        }
        searched = Some(found).filter(|found| !is_violated || found.report.is_complete());
    }
    let is_proved = !is_violated && searched.as_ref().is_some_and(|one| one.is_exhaustive);
    let threads = search_args.threads;
    let sampled =
        (!is_proved).then(|| sample(read(&args.question)?, threads, until)).transpose()?;
    if let Some(violated) = sampled.as_ref().filter(|it| it.verdict == Verdict::Violated) {
        return Ok(violated.clone());
    }
    let lines = sampled.iter().flat_map(|report| &report.requirements);
    let untested = lines.filter(|it| it.verdict == Verdict::NotTested).map(|it| it.name).collect();
    let question = &args.question;
    let portfolio = Portfolio { question, experiment, read, is_proved, untested, threads, until };
    let covered = match portfolio.run()? {
        Ok(covered) => covered,
        Err(violated) => return Ok(*violated),
    };
    let is_cut_short = searched.as_ref().is_some_and(|one| !one.report.is_complete());
    let is_open = group_sizes::are_unspecified(&args.question, &experiment.descriptor);
    let has_time = until.is_some() || !experiment.is_user_defined && !is_open;
    if is_cut_short && has_time && search_args.states_max.is_none() && !covered.is_stopped {
        let unlimited = SearchArgs { has_default_bounds: true, ..*search_args };
        let mut found = search(args, experiment, read, &unlimited)?;
        if found.report.verdict == Verdict::Violated {
            found.report.downgrade_proof();
            return Ok(runner.with_all_lines(found.report));
        }
        searched = Some(found);
    }
    let reproduce = match is_open {
        true => args.question.command("check"),
        false => reproduce_command(experiment, &args.bounds),
    };
    Ok(VerificationReport { reproduce, ..runner.merge_reports(searched, sampled, &covered) })
}

/// Searches within the protocol's default bounds.
///
/// What holds under asynchrony holds under partial synchrony, and needs fewer states. A violation
/// of liveness does not carry over, so then the search is made again with GST.
fn search(
    args: &CheckArgs,
    experiment: &ExperimentConfig,
    read: ResolveQuestionFn<'_>,
    search_args: &SearchArgs<'_>,
) -> Result<BoundedSearchResult, CommandError> {
    let question = with_default_bounds(&args.question, experiment);
    let found = search_in(&question, args, experiment, read, search_args)?;
    let is_stuck =
        |line: &RequirementResult| line.verdict == Verdict::Violated && line.class.is_liveness();
    if question.timing == args.question.timing || !found.report.requirements.iter().any(is_stuck) {
        return Ok(found);
    }
    let question = Question { timing: args.question.timing, ..question };
    // The timeouts before GST are bounded, even if no run is cut off.
    Ok(BoundedSearchResult {
        is_exhaustive: false,
        ..search_in(&question, args, experiment, read, search_args)?
    })
}

/// Searches the model that `question` describes. For a user's protocol without declared bounds, the
/// timeout bound is raised step by step while the state space stays small.
fn search_in(
    question: &Question,
    args: &CheckArgs,
    original: &ExperimentConfig,
    read: ResolveQuestionFn<'_>,
    search_args: &SearchArgs<'_>,
) -> Result<BoundedSearchResult, CommandError> {
    let mut experiment = read(question)?;
    if original.descriptor.search.links.is_none() {
        experiment.extra_requirements = original.extra_requirements;
    }
    // A search of one vector of inputs proves nothing. Late requests are left to the random runs.
    experiment.requests_first |= original.inputs.is_none() && experiment.inputs.is_some();
    let runner = NetworkRunner::new(&experiment)?;
    let mut bounds =
        SearchBounds { requests_first: experiment.requests_first, ..bounds(args, original) };
    let mut report = runner.explore(&SearchArgs { bounds: &bounds, ..*search_args })?;
    while original.is_user_defined
        && original.descriptor.search == DefaultSearch::WHOLE
        && bounds.max_timeouts < Some(DEFAULT_TIMEOUTS)
    {
        let is_small = report.work.is_some_and(|done| done.work.states < SHORTER_STATES / 10);
        if !is_small || !report.is_complete() || report.is_exhaustive() {
            break;
        }
        bounds.max_timeouts = bounds.max_timeouts.map(|timers| timers + 1);
        let states_max = Some(SHORTER_STATES);
        let deeper = runner.explore(&SearchArgs { bounds: &bounds, states_max, ..*search_args })?;
        if !deeper.is_complete() && deeper.verdict != Verdict::Violated {
            break;
        }
        report = deeper;
    }
    let is_same =
        *question == args.question || *question == with_asynchrony(&args.question, original);
    let is_decided = report.requirements.iter().all(|line| line.verdict != Verdict::Inconclusive);
    let is_exhaustive = is_same
        && !runner.timed.conditions.restarts
        && runner.protocol.declares_lies
        && report.is_exhaustive()
        && is_decided;
    Ok(BoundedSearchResult { report, is_exhaustive })
}

/// Returns true if a liveness requirement is among those being checked.
fn requires_liveness(runner: &NetworkRunner<'_>) -> bool {
    runner.requirements.iter().any(|requirement| requirement.class.is_liveness())
}

/// Searches for runs that violate a liveness requirement named with `--require`.
///
/// Infinite runs are included, and no timer fires before GST.
fn check_liveness(
    args: &CheckArgs,
    experiment: &ExperimentConfig,
    runner: &NetworkRunner<'_>,
    search_args: &SearchArgs<'_>,
) -> Result<VerificationReport, CommandError> {
    let bounds = SearchBounds { max_timeouts: Some(0), ..bounds(args, experiment) };
    let mut report = runner.explore(&SearchArgs { bounds: &bounds, ..*search_args })?;
    let conditions = &runner.timed.conditions;
    if conditions.restarts || conditions.timing == Timing::Partial {
        // These bounds are implicit and some runs exceed them, so the result is not a proof.
        report.downgrade_proof();
    }
    Ok(report)
}

/// The result of a search within the protocol's default bounds.
struct BoundedSearchResult {
    report: VerificationReport,
    /// True if the search covered every run of the requested model.
    is_exhaustive: bool,
}

/// Returns true if no command-line option bounds the search or selects a special kind of search.
fn has_no_explicit_bounds(args: &CheckArgs, experiment: &ExperimentConfig) -> bool {
    let bounds = &args.bounds;
    let is_specified = has_count_bounds(bounds)
        || bounds.timer_ratio.is_some()
        || bounds.max_lies.is_some()
        || bounds.undecided.is_some()
        || bounds.probabilities.is_some()
        || bounds.max_losses.is_some()
        || byzantine_adversary::are_twins(bounds)
        || args.files.is_requested()
        || args.files.hosts.is_some()
        || experiment.no_duplicates
        || experiment.flips > 0
        || experiment.rounds.is_some()
        || experiment.descriptor.in_rounds
        || experiment.timed.as_ref().is_some_and(|timed| !timed.requests.is_empty());
    !is_specified
}

/// Returns true if the number of timeouts, crashes or restarts is bounded explicitly.
fn has_count_bounds(bounds: &SearchBounds) -> bool {
    [bounds.max_timeouts, bounds.max_crashes, bounds.max_restarts].iter().any(Option::is_some)
}

/// Returns the protocol's default search bounds.
fn bounds(args: &CheckArgs, experiment: &ExperimentConfig) -> SearchBounds {
    let search = &experiment.descriptor.search;
    let restarts = experiment.timed.as_ref().is_some_and(|timed| timed.conditions.restarts);
    let restarts = restarts && experiment.faults != Faults::Byzantine;
    let crashes = experiment.group.f.clamp(1, 100) as u8;
    SearchBounds {
        max_timeouts: Some(search.timers),
        max_lies: search.lies.filter(|_| experiment.faults == Faults::Byzantine),
        max_crashes: restarts.then_some(crashes),
        ..args.bounds.clone()
    }
}

/// Returns a copy of the options in which partial synchrony is replaced by asynchrony, which
/// suffices for checking safety.
fn with_asynchrony(question: &Question, experiment: &ExperimentConfig) -> Question {
    let mut question = question.clone();
    if experiment.timed.as_ref().is_some_and(|timed| timed.conditions.timing == Timing::Partial) {
        question.timing = Some(Timing::Asynchronous);
    }
    question
}

/// Returns a copy of the user's options in which those left unspecified take the protocol's default
/// search bounds.
fn with_default_bounds(question: &Question, experiment: &ExperimentConfig) -> Question {
    let (search, group) = (&experiment.descriptor.search, experiment.group);
    let mut narrow = with_asynchrony(question, experiment);
    narrow.rounds = narrow.rounds.or(search.rounds);
    if !specifies_links(question) {
        narrow.links = search.links;
    }
    if experiment.inputs.is_none() && !search.inputs.is_empty() {
        let search_args: Vec<&str> = search.inputs.split(',').collect();
        let last = search_args[search_args.len() - 1];
        let of = |p: Process| *search_args.get(p.index()).unwrap_or(&last);
        narrow.inputs = Some(group.processes().map(of).collect());
    }
    let has_one_traitor = experiment.faults == Faults::Byzantine && group.f == 1;
    if search.only_last_is_byzantine && experiment.traitors.is_empty() && has_one_traitor {
        narrow.traitor = vec![format!("p{}", group.n - 1)];
    }
    let is_specified = |key: &str| experiment.settings.iter().any(|(name, _)| name == key);
    let more =
        search.settings.iter().filter(|(key, _)| !is_specified(key) && experiment.inputs.is_none());
    narrow.set.extend(more.map(|(key, value)| (key.to_string(), value.to_string())));
    narrow
}

/// Returns true if the user's options specify the link model, a loss rate or a duplication rate.
fn specifies_links(question: &Question) -> bool {
    question.links.is_some() || question.loss.is_some() || question.duplicate.is_some()
}

/// Simulates up to [`RUNS`] seeded runs of the configured protocol, stopping at the first
/// violation.
fn sample(
    experiment: ExperimentConfig,
    threads: usize,
    until: Option<Instant>,
) -> Result<VerificationReport, CommandError> {
    let left = until.map(|until| until.saturating_duration_since(Instant::now()));
    let budget = left.map(|left| left.max(Duration::from_millis(1)));
    let experiment = ExperimentConfig { budget, ..experiment };
    let runner = NetworkRunner::new(&experiment)?;
    let runs = Some(runner.affordable_runs(RUNS));
    let options = SweepOptions { runs, threads, events_max: EVENTS, ..SweepOptions::default() };
    let mut report = runner.sweep(&options)?;
    report.command = "check";
    Ok(report)
}

impl VerificationReport {
    /// Downgrades `proved` to `no-violation`, for a search that did not cover the whole model.
    pub(crate) fn downgrade_proof(&mut self) {
        let lines = self.requirements.iter_mut().map(|line| &mut line.verdict);
        for verdict in lines.chain([&mut self.verdict]) {
            if *verdict == Verdict::Proved {
                *verdict = Verdict::NoViolation;
            }
        }
    }
}

impl NetworkRunner<'_> {
    /// Makes a few random runs and returns the best display priority (the lowest [`rank`]) among
    /// the requirements that they violate, if any.
    fn first_violation(&self, until: Option<Instant>) -> Option<u8> {
        let (runner, mut events) = (self.protocol.runner(), PROBE_EVENTS);
        let violated = (0..PROBE_RUNS).flat_map(|run| {
            let plan = runner.plan(self.experiment.seed.wrapping_add(run));
            let checked = runner.run_until(&plan, events, until);
            events = events.saturating_sub(checked.outcome.events);
            checked.violations.into_iter().map(|(index, _)| self.requirements[index])
        });
        violated
            .map(|requirement| rank(self.experiment, requirement.name, requirement.promised))
            .min()
    }

    /// Limits `runs` so that they have about [`RUNS_EVENTS`] events, as a few pilot runs
    /// predict.
    fn affordable_runs(&self, runs: u64) -> u64 {
        const PILOTS: u64 = 8;
        let runner = self.protocol.runner();
        let events = |run| runner.run_until(&runner.plan(run), EVENTS, None).outcome.events;
        let mean = (0..PILOTS).map(events).sum::<u64>().div_ceil(PILOTS);
        runs.min(RUNS_EVENTS / mean.max(1))
    }

    /// Adds an inconclusive entry for each requirement that the report lacks.
    pub(super) fn with_all_lines(&self, mut report: VerificationReport) -> VerificationReport {
        for mut line in self.requirement_lines(&[], &[]) {
            if !report.requirements.iter().any(|known| known.name == line.name) {
                line.verdict = Verdict::Inconclusive;
                line.remark = "not checked: the search ended with the violation".into();
                report.requirements.push(line);
            }
        }
        report
    }

    /// Merges the reports of a bounded search and of the random runs beyond it, all without a
    /// violation.
    fn merge_reports(
        &self,
        searched: Option<BoundedSearchResult>,
        sampled: Option<VerificationReport>,
        covered: &PortfolioCoverage,
    ) -> VerificationReport {
        let is_cut_short = sampled.as_ref().is_some_and(|it| it.verdict == Verdict::Inconclusive);
        let stopped =
            is_cut_short || searched.as_ref().is_some_and(|one| !one.report.is_complete());
        let whole = searched.as_ref().is_some_and(|one| one.is_exhaustive);
        let runs = sampled.as_ref().map_or(0, VerificationReport::runs_made);
        let lines: Vec<RequirementResult> = self
            .requirement_lines(&[], &[])
            .into_iter()
            .map(|line| {
                let of = |report: &VerificationReport| {
                    report.requirements.iter().find(|known| known.name == line.name).cloned()
                };
                let found = searched.as_ref().and_then(|one| of(&one.report));
                let is_sampled = sampled
                    .as_ref()
                    .and_then(of)
                    .is_some_and(|it| it.verdict == Verdict::NoViolation)
                    || covered.has_tested(line.name);
                let line = merge_judgments(line, found, is_sampled, (whole, stopped));
                self.without_fair_coins(line)
            })
            .collect();
        let mut report = match searched {
            Some(searched) => searched.report,
            None => self.empty_report("check", Verdict::NoViolation),
        };
        report.verdict = if stopped { Verdict::Inconclusive } else { overall_verdict(&lines) };
        report.requirements = lines;
        report.timing = self.timed.conditions.timing;
        report.faults = self.faults();
        report.sampled = runs + covered.runs;
        let swept = sampled.as_ref().and_then(|sample| sample.sweep_summary.as_ref());
        let cited = covered.cited | swept.map_or(0, |swept| swept.tally.cited);
        report.coverage.add_rules(self.protocol.rules(), cited);
        report.notes.extend(covered.notes(runs));
        if is_cut_short {
            report.notes.push("Not all random runs were made: raise --budget.".into());
        }
        report.notes.extend(truncated_runs_note(swept.map_or(0, |swept| swept.tally.unsettled)));
        report.notes.extend(left_out_note(&self.protocol.left_out));
        report.notes.extend(sampled.and_then(|sample| self.decided_by_round(&sample)));
        report
    }

    /// Withdraws a verdict on liveness that rests on random runs, if the adversary is to choose the
    /// coins.
    fn without_fair_coins(&self, line: RequirementResult) -> RequirementResult {
        let is_sampled = line.class.is_liveness() && line.verdict == Verdict::NoViolation;
        if !is_sampled || !self.experiment.question.search.adversarial_coins {
            return line;
        }
        let remark = format!("random runs toss fair coins: take --require {}", line.name);
        RequirementResult { verdict: Verdict::Inconclusive, remark, ..line }
    }

    /// Returns a note with the share of runs decided by each round, for a randomised protocol.
    fn decided_by_round(&self, sample: &VerificationReport) -> Option<String> {
        let inputs = crate::engine::protocol_runner::inputs(self.experiment);
        self.protocol.tail(&inputs, 1)?;
        let tally = &sample.sweep_summary.as_ref()?.tally;
        let mut done = 0;
        let shares = tally.rounds.counts().map(|(round, count)| {
            done += count;
            format!("{round}: {:.1} %", 100.0 * done as f64 / tally.runs.max(1) as f64)
        });
        let shares: Vec<String> = shares.take(6).collect();
        Some(format!(
            "The protocol terminates only with probability 1. Share of the random runs in which \
             all had decided, by round: {}.",
            shares.join(", ")
        ))
    }
}

/// Combines the verdicts of the exhaustive search and of the random runs on one requirement that
/// neither violated.
fn merge_judgments(
    line: RequirementResult,
    found: Option<RequirementResult>,
    sampled: bool,
    (whole, stopped): (bool, bool),
) -> RequirementResult {
    let proved = found.as_ref().filter(|one| one.verdict == Verdict::Proved);
    let (verdict, remark) = match proved {
        Some(one) if whole => (Verdict::Proved, one.remark.clone()),
        Some(one) if sampled => {
            (Verdict::NoViolation, format!("{}, and in random runs", one.remark))
        }
        Some(one) => (Verdict::NoViolation, one.remark.clone()),
        None if sampled => (Verdict::NoViolation, "in random runs".into()),
        None if stopped => (Verdict::Inconclusive, String::new()),
        None => (Verdict::NotTested, RequirementResult::NOT_TESTED.into()),
    };
    RequirementResult { verdict, remark, because: String::new(), witnesses: Vec::new(), ..line }
}
