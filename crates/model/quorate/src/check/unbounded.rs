//! `check` on a network where no bounds are said.
//!
//! What a protocol does on a network has no end, so two things answer. A search makes every run
//! within bounds that the catalogue has for the protocol. Then seeded runs are made beyond these
//! bounds, in the whole model and in neighbouring groups. What is asked is fixed: time decides only
//! between an answer and `inconclusive`.

use std::time::{Duration, Instant};

use quorate_checker::network::{Scope, TIMERS};
use quorate_kernel::{Group, Process, Search, Timing};

use super::given::{Given, line_of};
use super::{liars, sizes};
use crate::engine::demands::{left_out_note, rank};
use crate::engine::network::NetworkRunner;
use crate::input::args::CheckArgs;
use crate::input::experiment::{Beside, Experiment};
use crate::input::question::{Bounds, Question};
use crate::report::{Judgment, Report, Verdict, over};
use crate::sweep::{Orders, unsettled_note};
use quorate_cli::failure::Failure;
use quorate_cli::text::grouped;

/// The largest group that is searched within the bounds of the catalogue: larger ones are sampled.
const SEARCHED_MAX: u16 = 6;
/// The number of seeded runs that are made beyond the bounds of the search.
const RUNS: u64 = 20_000;
/// The number of events that each of them has on average at most: ten times what a run takes that
/// ends. Runs that are cut off are counted in the verdict.
const EVENTS: u64 = 5_000;
/// How many in each neighbouring group.
const NEIGHBOUR_RUNS: u64 = 5_000;

/// The numbers of random runs, and of their events together, that are made before a search.
const FIRST_RUNS: u64 = 100;
const FIRST_EVENTS: u64 = 20_000;

/// The number of states at which a search stops that is made only for a shorter or a deeper run.
const SHORTER_STATES: u64 = 200_000;

/// Reads an experiment.
pub(crate) type Read<'a> = &'a dyn Fn(&Question) -> Result<Experiment, Failure>;

/// Answers a question on a network.
///
/// Outside the protocol's bound, what it promises in some model is judged first. The rest of the
/// problem is searched only if that holds, and briefly: it often needs far more states.
pub(crate) fn check(
    args: &CheckArgs,
    asked: &Experiment,
    read: Read<'_>,
    given: &Given<'_>,
) -> Result<Report, Failure> {
    let mut report = answer(args, asked, read, given)?;
    if !asked.is_outside_bound() || !asked.require.is_empty() {
        return Ok(report);
    }
    let whole = Experiment { beside: Beside::Problem, ..asked.clone() };
    let stage = NetworkRunner::new(&whole)?;
    let is_judged = |name: &str| report.requirements.iter().any(|line| line.name == name);
    let rest: Vec<&str> =
        stage.demands.iter().map(|one| one.name).filter(|name| !is_judged(name)).collect();
    let is_plain =
        !args.kept.is_asked() && args.kept.hosts.is_none() && args.kept.export_runs.is_none();
    let is_clean = matches!(report.verdict, Verdict::Proved | Verdict::NoViolation);
    if rest.is_empty() || !is_clean || !is_plain {
        report.notes.extend(left_out_note(&rest));
        return Ok(report);
    }
    let read = |words: &Question| Ok(Experiment { beside: Beside::Problem, ..read(words)? });
    let given = Given { states_max: Some(SHORTER_STATES), ..*given };
    let all = answer(args, &whole, &read, &given)?;
    if all.verdict != Verdict::Inconclusive {
        return Ok(all);
    }
    report.notes.extend(left_out_note(&rest));
    Ok(report)
}

/// Answers within the bounds that are said, or as the top of this file describes.
fn answer(
    args: &CheckArgs,
    asked: &Experiment,
    read: Read<'_>,
    given: &Given<'_>,
) -> Result<Report, Failure> {
    let stage = NetworkRunner::new(asked)?;
    if args.kept.is_asked() && !is_counted(&args.bounds) {
        // The command that goes on later has to ask the same, and names the bounds.
        let usual = Scope::under(&stage.timed.conditions, false);
        let (max_crashes, max_restarts) = (Some(usual.crashes), Some(usual.restarts));
        let bounds =
            Bounds { max_timeouts: Some(TIMERS), max_crashes, max_restarts, ..args.bounds.clone() };
        return stage.explore(&Given { bounds: &bounds, ..*given });
    }
    if !is_open(args, asked) {
        let usual = Bounds { max_lies: args.bounds.max_lies, ..bounds(args, asked) };
        // Timed rounds come to an end of themselves.
        let said = is_counted(&args.bounds) || asked.card.in_rounds;
        let bounds = if said { &args.bounds } else { &usual };
        return stage.explore(&Given { bounds, ..*given });
    }
    if !asked.require.is_empty() && promises_progress(&stage) {
        return check_progress(args, asked, &stage, given);
    }
    if asked.card.search.ends {
        stage.refuse(given)?;
    }
    let until = asked.budget.map(|budget| given.started + budget);
    // Where a random run breaks something at once, a search is made only for a shorter run.
    let broken = stage.first_violation(until);
    let is_broken = broken.is_some();
    let mut searched = None;
    if asked.card.search.ends && asked.group.n <= SEARCHED_MAX {
        let states_max = is_broken.then_some(SHORTER_STATES).or(given.states_max);
        let found = search(args, asked, read, &Given { is_narrow: true, states_max, ..*given })?;
        // What the protocol promises is shown before what it does not.
        let shown = found.report.decisive().map(|line| rank(asked, line.name, line.promised));
        if shown.is_some_and(|shown| broken.is_none_or(|broken| shown <= broken.max(1))) {
            return Ok(stage.with_all_lines(found.report));
        }
        searched = Some(found).filter(|found| !is_broken || found.report.is_complete());
    }
    let stopped = searched.as_ref().is_some_and(|one| !one.report.is_complete());
    let whole = searched.as_ref().is_some_and(|one| one.is_whole);
    let mut samples = Vec::new();
    if !stopped {
        let groups = match sizes::are_open(&args.question, &asked.card) {
            true => sizes::neighbours(&asked.card, asked.group),
            false => Vec::new(),
        };
        let own = (!whole || is_broken).then_some((asked.group, RUNS));
        let others = groups.into_iter().map(|group| (group, NEIGHBOUR_RUNS));
        for (group, runs) in own.into_iter().chain(others) {
            let words = sizes::of_size(&args.question, group);
            let words = if group == asked.group { &args.question } else { &words };
            let sample = sample(read(words)?, runs, given.threads, until)?;
            if sample.verdict == Verdict::Violated {
                return Ok(sample);
            }
            samples.push((group, sample));
        }
    }
    let line = line_of(asked, &args.bounds);
    Ok(Report { reproduce: line, ..stage.joined(searched, samples) })
}

/// Searches within the bounds that the protocol names for that.
///
/// What holds under asynchrony holds under partial synchrony, and needs fewer states. A violation
/// of liveness does not carry over, so then the search is made again with GST.
fn search(
    args: &CheckArgs,
    asked: &Experiment,
    read: Read<'_>,
    given: &Given<'_>,
) -> Result<Searched, Failure> {
    let words = narrowed(&args.question, asked);
    let found = search_in(&words, args, asked, read, given)?;
    let is_stuck = |line: &Judgment| line.verdict == Verdict::Violated && line.class.is_liveness();
    if words.timing == args.question.timing || !found.report.requirements.iter().any(is_stuck) {
        return Ok(found);
    }
    let words = Question { timing: args.question.timing, ..words };
    // The timeouts before GST are bounded, even if no run is cut off.
    Ok(Searched { is_whole: false, ..search_in(&words, args, asked, read, given)? })
}

/// Searches the model that `words` describe. A user's protocol that names no bounds gets more
/// timeouts, one by one, while the search stays small.
fn search_in(
    words: &Question,
    args: &CheckArgs,
    asked: &Experiment,
    read: Read<'_>,
    given: &Given<'_>,
) -> Result<Searched, Failure> {
    let mut experiment = read(words)?;
    if asked.card.search.links.is_none() {
        experiment.beside = asked.beside;
    }
    // A search of one vector of inputs proves nothing. Late requests are left to the random runs.
    experiment.is_asked_at_start |= asked.inputs.is_none() && experiment.inputs.is_some();
    let stage = NetworkRunner::new(&experiment)?;
    let mut bounds = Bounds { requests_first: experiment.is_asked_at_start, ..bounds(args, asked) };
    let mut report = stage.explore(&Given { bounds: &bounds, ..*given })?;
    while asked.is_own && asked.card.search == Search::WHOLE && bounds.max_timeouts < Some(TIMERS) {
        let is_small = report.work.is_some_and(|done| done.work.states < SHORTER_STATES / 10);
        if !is_small || !report.is_complete() || report.is_exhaustive() {
            break;
        }
        bounds.max_timeouts = bounds.max_timeouts.map(|timers| timers + 1);
        let states_max = Some(SHORTER_STATES);
        let deeper = stage.explore(&Given { bounds: &bounds, states_max, ..*given })?;
        if !deeper.is_complete() && deeper.verdict != Verdict::Violated {
            break;
        }
        report = deeper;
    }
    let is_same = *words == args.question || *words == in_asynchrony(&args.question, asked);
    let is_decided = report.requirements.iter().all(|line| line.verdict != Verdict::Inconclusive);
    let is_whole = is_same
        && !stage.timed.conditions.restarts
        && stage.place.declares_lies
        && report.is_exhaustive()
        && is_decided;
    Ok(Searched { report, is_whole })
}

/// True if the protocol promises something that must come in the end.
fn promises_progress(stage: &NetworkRunner<'_>) -> bool {
    stage.demands.iter().any(|demand| demand.class.is_liveness())
}

/// Searches for runs in which what must come in the end, and was asked for by name, never comes.
///
/// Runs without end count, and before the group is stable no timer goes off.
fn check_progress(
    args: &CheckArgs,
    asked: &Experiment,
    stage: &NetworkRunner<'_>,
    given: &Given<'_>,
) -> Result<Report, Failure> {
    let bounds = Bounds { max_timeouts: Some(0), ..bounds(args, asked) };
    let mut report = stage.explore(&Given { bounds: &bounds, ..*given })?;
    let conditions = &stage.timed.conditions;
    if conditions.restarts || conditions.timing == Timing::Partial {
        // Nobody named these bounds, and there are runs beyond them.
        report.unprove();
    }
    Ok(report)
}

/// What a search within the bounds of the catalogue came to.
struct Searched {
    report: Report,
    /// True if it made every run of the model that was asked about.
    is_whole: bool,
}

/// True if nothing is said of how much may happen.
fn is_open(args: &CheckArgs, asked: &Experiment) -> bool {
    let bounds = &args.bounds;
    let said = is_counted(bounds)
        || bounds.pace.is_some()
        || bounds.max_lies.is_some()
        || bounds.undecided.is_some()
        || bounds.odds.is_some()
        || bounds.max_losses.is_some()
        || liars::are_twins(bounds)
        || args.kept.is_asked()
        || args.kept.hosts.is_some()
        || args.kept.export_runs.is_some()
        || asked.is_once
        || asked.flips > 0
        || asked.rounds.is_some()
        || asked.card.in_rounds
        || asked.timed.as_ref().is_some_and(|timed| !timed.asked.is_empty());
    !said
}

/// True if it is said how many timers go off, or how many processes crash or come back.
fn is_counted(bounds: &Bounds) -> bool {
    [bounds.max_timeouts, bounds.max_crashes, bounds.max_restarts].iter().any(Option::is_some)
}

/// The bounds of a search where none are said.
fn bounds(args: &CheckArgs, asked: &Experiment) -> Bounds {
    let search = &asked.card.search;
    let restarts = asked.timed.as_ref().is_some_and(|timed| timed.conditions.restarts);
    let crashes = asked.group.f.clamp(1, 100) as u8;
    Bounds {
        max_timeouts: Some(search.timers),
        max_lies: search.lies,
        max_crashes: restarts.then_some(crashes),
        ..args.bounds.clone()
    }
}

/// The same without a bound on time, which a search of safety does not need.
fn in_asynchrony(words: &Question, asked: &Experiment) -> Question {
    let mut words = words.clone();
    if asked.timed.as_ref().is_some_and(|timed| timed.conditions.timing == Timing::Partial) {
        words.timing = Some(Timing::Asynchronous);
    }
    words
}

/// The same within the bounds that the catalogue has for the protocol, as far as nothing else is
/// said.
fn narrowed(words: &Question, asked: &Experiment) -> Question {
    let (search, group) = (&asked.card.search, asked.group);
    let mut narrow = in_asynchrony(words, asked);
    narrow.rounds = narrow.rounds.or(search.rounds);
    if !is_of_links(words) {
        narrow.links = search.links;
    }
    if asked.inputs.is_none() && !search.inputs.is_empty() {
        let given: Vec<&str> = search.inputs.split(',').collect();
        let last = given[given.len() - 1];
        let of = |p: Process| *given.get(p.index()).unwrap_or(&last);
        narrow.inputs = Some(group.processes().map(of).collect());
    }
    if search.last_lies && asked.traitors.is_empty() && group.f == 1 {
        narrow.traitor = vec![format!("p{}", group.n - 1)];
    }
    let is_said = |key: &str| asked.settings.iter().any(|(name, _)| name == key);
    let more = search.settings.iter().filter(|(key, _)| !is_said(key) && asked.inputs.is_none());
    narrow.set.extend(more.map(|(key, value)| (key.to_string(), value.to_string())));
    narrow
}

/// True if something is said of what becomes of messages.
fn is_of_links(words: &Question) -> bool {
    words.links.is_some() || words.loss.is_some() || words.repeat.is_some()
}

/// Seeded runs of an experiment, up to the first that breaks something.
fn sample(
    experiment: Experiment,
    runs: u64,
    threads: usize,
    until: Option<Instant>,
) -> Result<Report, Failure> {
    let left = until.map(|until| until.saturating_duration_since(Instant::now()));
    let budget = left.map(|left| left.max(Duration::from_millis(1)));
    let experiment = Experiment { budget, ..experiment };
    let orders = Orders { runs: Some(runs), threads, events_max: EVENTS, ..Orders::default() };
    let mut report = NetworkRunner::new(&experiment)?.sweep(&orders)?;
    report.command = "check";
    Ok(report)
}

impl Report {
    /// Takes "proved" back, where a search left something out that its first line names.
    pub(crate) fn unprove(&mut self) {
        let lines = self.requirements.iter_mut().map(|line| &mut line.verdict);
        for verdict in lines.chain([&mut self.verdict]) {
            if *verdict == Verdict::Proved {
                *verdict = Verdict::NoViolation;
            }
        }
    }
}

impl NetworkRunner<'_> {
    /// The lowest [`rank`] of the requirements that the first random runs violate, if they do.
    fn first_violation(&self, until: Option<Instant>) -> Option<u8> {
        let (runner, mut events) = (self.place.runner(), FIRST_EVENTS);
        let violated = (0..FIRST_RUNS).flat_map(|run| {
            let plan = runner.plan(self.experiment.seed.wrapping_add(run));
            let judged = runner.run_until(&plan, events, until);
            events = events.saturating_sub(judged.outcome.events);
            judged.breaches.into_iter().map(|(place, _)| self.demands[place])
        });
        violated.map(|demand| rank(self.experiment, demand.name, demand.promised)).min()
    }

    /// A report with a line for every requirement, also for those that were not looked at.
    fn with_all_lines(&self, mut report: Report) -> Report {
        for mut line in self.lines(&[], &[]) {
            if !report.requirements.iter().any(|known| known.name == line.name) {
                line.verdict = Verdict::Inconclusive;
                line.remark = "not checked: the search ended with the violation".into();
                report.requirements.push(line);
            }
        }
        report
    }

    /// One report on a search and on the runs beyond it, none of which broke anything.
    fn joined(&self, searched: Option<Searched>, samples: Vec<(Group, Report)>) -> Report {
        let stopped = searched.as_ref().is_some_and(|one| !one.report.is_complete())
            || samples.iter().any(|(_, sample)| sample.verdict == Verdict::Inconclusive);
        let whole = searched.as_ref().is_some_and(|one| one.is_whole);
        let runs: u64 = samples.iter().map(|(_, sample)| sample.runs_made()).sum();
        let lines: Vec<Judgment> = self
            .lines(&[], &[])
            .into_iter()
            .map(|line| {
                let of = |report: &Report| {
                    report.requirements.iter().find(|known| known.name == line.name).cloned()
                };
                let found = searched.as_ref().and_then(|one| of(&one.report));
                let drawn: Vec<Judgment> = samples.iter().filter_map(|(_, one)| of(one)).collect();
                told(line, found, &drawn, (whole, stopped))
            })
            .collect();
        let mut report = match searched {
            Some(searched) => searched.report,
            None => self.blank("check", Verdict::NoViolation),
        };
        report.verdict = if stopped { Verdict::Inconclusive } else { over(&lines) };
        report.requirements = lines;
        report.timing = self.timed.conditions.timing;
        report.faults = self.faults();
        report.sampled = runs;
        let groups: Vec<Group> = samples.iter().map(|(group, _)| *group).collect();
        if runs > 0 {
            report.notes.push(format!(
                "{} random runs with every fault of the model found no violation either ({}).",
                grouped(runs.into()),
                sizes::text(&groups)
            ));
        }
        if samples.iter().any(|(_, sample)| sample.verdict == Verdict::Inconclusive) {
            report.notes.push("Not all random runs were made: raise --budget.".into());
        }
        let swept = samples.iter().filter_map(|(_, sample)| sample.swept.as_ref());
        report.notes.extend(unsettled_note(swept.map(|swept| swept.tally.unsettled).sum()));
        report.notes.extend(left_out_note(&self.place.left_out));
        let own = samples.iter().find(|(group, _)| *group == self.experiment.group);
        report.notes.extend(own.and_then(|(_, sample)| self.decided_by_round(sample)));
        report
    }

    /// The share of runs that were done by each round, for a protocol that only chance ends.
    fn decided_by_round(&self, sample: &Report) -> Option<String> {
        let inputs = crate::engine::place::inputs(self.experiment);
        self.place.tail(&inputs, 1)?;
        let tally = &sample.swept.as_ref()?.tally;
        let mut done = 0;
        let shares = tally.rounds.counts().map(|(round, count)| {
            done += count;
            format!("{round}: {:.1} %", 100.0 * done as f64 / tally.runs.max(1) as f64)
        });
        let shares: Vec<String> = shares.take(6).collect();
        Some(format!(
            "Only chance ends the protocol. Share of the random runs in which all had decided, \
             by round: {}.",
            shares.join(", ")
        ))
    }
}

/// The line of one requirement that nothing broke.
fn told(
    line: Judgment,
    found: Option<Judgment>,
    drawn: &[Judgment],
    (whole, stopped): (bool, bool),
) -> Judgment {
    let sampled = drawn.iter().any(|one| one.verdict == Verdict::NoViolation);
    let proved = found.as_ref().filter(|one| one.verdict == Verdict::Proved);
    let (verdict, remark) = match proved {
        Some(one) if whole => (Verdict::Proved, one.remark.clone()),
        Some(one) if sampled => {
            (Verdict::NoViolation, format!("{}, and in random runs", one.remark))
        }
        Some(one) => (Verdict::NoViolation, one.remark.clone()),
        None if sampled => (Verdict::NoViolation, "in random runs".into()),
        None if stopped => (Verdict::Inconclusive, String::new()),
        None => (Verdict::NotTested, Judgment::NOT_TESTED.into()),
    };
    Judgment { verdict, remark, because: String::new(), witnesses: Vec::new(), ..line }
}
