//! `sweep`: many runs in time, one for each seed, and the simplest of those that fail.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use quorate_kernel::Group;
use quorate_simulator::{EVENTS_MAX, Failure as Failing, Plan, Progress, Sweep};

use crate::engine::demands::{left_out_note, rank};
use crate::engine::network::{NetworkRunner, too_long};
use crate::engine::progress::Watched;
use crate::engine::rounds::threads;
use crate::engine::{place, reproduce};
use crate::input::experiment::Experiment;
use crate::report::coverage::coverage_of;
use crate::report::summary::Summary;
use crate::report::{Judgment, Report, Verdict};
use quorate_cli::failure::Failure;

mod parts;

use parts::{Kept, keep, merged, resumed};

/// The number of runs that a sweep makes if nothing is said.
pub(crate) const RUNS: u64 = 10_000;

/// The number of runs of fewer processes are made in search of one that fails too, and of how many
/// events.
const SMALLER_RUNS: u64 = 5_000;
const SMALLER_EVENTS: u64 = 2_000_000;

/// The number of runs that are looked at to see which requirements runs test.
const TESTED_RUNS: u64 = 10;

/// What a sweep takes beside its experiment.
#[derive(Clone, Debug)]
pub(crate) struct Orders {
    pub(crate) runs: Option<u64>,
    pub(crate) threads: usize,
    pub(crate) keep_going: bool,
    pub(crate) audited: bool,
    /// Which part of how many.
    pub(crate) shard: (u64, u64),
    /// Where what was counted is kept, to go on from there.
    pub(crate) results: Option<PathBuf>,
    /// Results of other parts, to be put together instead of running anything.
    pub(crate) merge: Vec<PathBuf>,
    pub(crate) minimise: bool,
    /// False if only the verdict is wanted. Recording a long run takes far longer than making it.
    pub(crate) shows_run: bool,
    /// The number of events that a run has at most.
    pub(crate) events_max: u64,
}

impl Default for Orders {
    fn default() -> Self {
        Self {
            runs: None,
            threads: threads(None),
            keep_going: false,
            audited: false,
            shard: (1, 1),
            results: None,
            merge: Vec::new(),
            minimise: true,
            shows_run: true,
            events_max: EVENTS_MAX,
        }
    }
}

/// Makes the runs of a sweep.
pub(crate) fn sweep(experiment: &Experiment, orders: &Orders) -> Result<Report, Failure> {
    let stage = NetworkRunner::new(experiment)?;
    stage.refuse_rounds()?;
    stage.sweep(orders)
}

/// The note on runs that were cut off, if there were any.
pub(crate) fn unsettled_note(runs: u64) -> Option<String> {
    (runs > 0).then(|| {
        let runs = if runs == 1 { "1 run was".into() } else { format!("{runs} runs were") };
        format!("{runs} cut off before the end. Liveness was not judged in them.")
    })
}

/// What a sweep has come to so far.
struct Sofar {
    kept: Kept,
    failure: Option<Failing>,
    /// Remarks, as on runs that are missing.
    notes: Vec<String>,
    /// True if runs are missing that were asked for.
    is_cut: bool,
}

impl NetworkRunner<'_> {
    pub(crate) fn sweep(&self, orders: &Orders) -> Result<Report, Failure> {
        let line = reproduce::command("sweep", self.experiment);
        self.plan()?;
        if !self.timed.lies.is_empty() {
            return Err(Failure::usage(
                "--lie names a word of one run, and a sweep makes many: take `quorate run`, or \
                 name a liar with --traitor",
            ));
        }
        let sofar = if orders.merge.is_empty() {
            self.run_all(orders, &line)?
        } else {
            merged(&orders.merge, &line)?
        };
        let sofar = Sofar { failure: self.first_failure(&sofar.kept), ..sofar };
        let violated = sofar.kept.tally.violations.values().any(|(count, _)| *count > 0);
        let verdict = match (violated, sofar.is_cut) {
            (true, _) => Verdict::Violated,
            (false, _) if sofar.kept.tally.runs == 0 => Verdict::Inconclusive,
            (false, true) => Verdict::Inconclusive,
            (false, false) => Verdict::NoViolation,
        };
        let mut report = self.blank("sweep", verdict);
        report.reproduce = line.clone();
        self.conclude(&mut report, &sofar, orders)?;
        if let Some(failing) = sofar.failure.as_ref().filter(|_| orders.shows_run) {
            if orders.minimise && self.show_smaller(&mut report, failing, orders, &line)? {
                return Ok(report);
            }
            self.show(&mut report, failing, orders, &line)?;
        }
        Ok(report)
    }

    /// Shows a run of fewer processes that breaks the same, if one is found; true if so.
    ///
    /// Only groups on the same side of the protocol's bound count: what breaks below it says
    /// nothing of a group above.
    fn show_smaller(
        &self,
        report: &mut Report,
        failing: &Failing,
        orders: &Orders,
        line: &str,
    ) -> Result<bool, Failure> {
        let experiment = self.experiment;
        let named = experiment.inputs.is_some() || !self.timed.says_nothing_of_processes();
        if named || !experiment.traitors.is_empty() || experiment.special.0 != 0 {
            return Ok(false);
        }
        let admits = |group: Group| (experiment.card.bound.admits)(group);
        let group = experiment.group;
        for n in (group.f + 1).max(2)..group.n {
            let fewer = Group { n, ..group };
            if admits(fewer) != admits(group) {
                continue;
            }
            let smaller = Experiment { group: fewer, ..experiment.clone() };
            let Ok(stage) = NetworkRunner::new(&smaller) else { continue };
            if let Some(seed) = stage.first_that_breaks(failing.requirement) {
                report
                    .notes
                    .push(format!("{n} processes are enough to break it: the run shown has {n}."));
                let failing = Failing { seed, ..failing.clone() };
                stage.show(report, &failing, orders, line)?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The first seed whose run breaks a requirement because something fails: where nothing has to
    /// fail, the group is too small to do anything at all.
    fn first_that_breaks(&self, requirement: usize) -> Option<u64> {
        let runner = self.place.runner();
        let mut left = SMALLER_EVENTS;
        let mut breach = |plan: &Plan| {
            let judged = runner.run(plan, left);
            left = left.saturating_sub(judged.outcome.events + 1);
            judged.violates(requirement)
        };
        let breaks = |seed: &u64| {
            let plan = runner.plan(*seed);
            breach(&plan) && !breach(&plan.without_faults())
        };
        (1..=SMALLER_RUNS).find(breaks)
    }

    /// The first run of some results that broke something, made again.
    fn first_failure(&self, kept: &Kept) -> Option<Failing> {
        let place = |name: &str| self.demands.iter().position(|demand| demand.name == name);
        let violations = kept.tally.violations.iter();
        let all = violations.filter_map(|(name, (_, seed))| Some((place(name)?, *seed)));
        let (requirement, seed) = all.min_by_key(|(place, seed)| {
            let demand = self.demands[*place];
            (rank(self.experiment, demand.name, demand.promised).max(1), *seed, *place)
        })?;
        let runner = self.place.runner();
        let judged = runner.run_to_violation(&runner.plan(seed), requirement);
        let (_, breach) = judged.breaches.into_iter().find(|(place, _)| *place == requirement)?;
        Some(Failing { seed, requirement, breach })
    }

    fn run_all(&self, orders: &Orders, line: &str) -> Result<Sofar, Failure> {
        let first = self.experiment.seed;
        let runs = orders.runs.unwrap_or(RUNS);
        let whole = (first, first.saturating_add(runs));
        let fresh = Kept::new(line, whole, orders.shard);
        let mut kept = match &orders.results {
            Some(path) if path.exists() => resumed(path, &fresh)?,
            _ => fresh,
        };
        let started = Instant::now();
        let before = kept.seconds;
        let until = self.experiment.budget.map(|budget| started + budget);
        let names: Vec<&'static str> = self.demands.iter().map(|demand| demand.name).collect();
        let unpromised = self.demands.iter().filter(|demand| !demand.promised);
        let unpromised: Vec<&'static str> = unpromised.map(|demand| demand.name).collect();
        let progress = Arc::<Progress>::default();
        let _watched = Watched::new(&progress, kept.to - kept.next);
        let (mut failure, mut ended, mut block) = (None, false, 4_096);
        while kept.next < kept.to {
            let sweep = Sweep {
                runner: &*self.place.runner(),
                requirements: &names,
                unpromised: &unpromised,
                seeds: (kept.next, kept.to.min(kept.next + block)),
                threads: orders.threads,
                keep_going: orders.keep_going,
                audited: orders.audited,
                events_max: orders.events_max,
                until,
                progress: &progress,
            };
            let begun = Instant::now();
            let swept = sweep.make();
            if let Some(text) = swept.objection {
                return Err(Failure::internal(text));
            }
            kept.tally.merge(&swept.tally);
            kept.next = swept.done_to;
            kept.seconds = before + started.elapsed().as_secs_f64();
            failure = sweep.graver(failure, swept.failure);
            ended = sweep.ends_with(failure.as_ref());
            if let Some(path) = &orders.results {
                keep(path, &kept)?;
            }
            if ended {
                break;
            }
            if begun.elapsed() < Duration::from_secs(1) {
                block *= 2;
            }
            if until.is_some_and(|until| Instant::now() >= until) {
                break;
            }
        }
        progress.stop.store(true, Ordering::Relaxed);
        let out_of_time = !ended && kept.next < kept.to;
        let (done, all) = (kept.next - kept.from, kept.to - kept.from);
        let note = || format!("The time was up after {done} of {all} runs.");
        let notes = out_of_time.then(note).into_iter().collect();
        Ok(Sofar { kept, failure, notes, is_cut: out_of_time && orders.runs.is_some() })
    }

    /// What was counted, and what is said of every requirement.
    fn conclude(&self, report: &mut Report, sofar: &Sofar, orders: &Orders) -> Result<(), Failure> {
        let kept = &sofar.kept;
        let rules = self.place.rules();
        let inputs = place::inputs(self.experiment);
        let rounds = kept.tally.rounds.max().min(10_000) as u32;
        let given = self.experiment.inputs.is_some();
        let tails: Vec<_> = (0..=rounds)
            .map_while(|round| self.place.tail(&inputs, round).map(|tail| (round, tail)))
            .collect();
        report.swept = Some(Summary {
            tally: kept.tally.clone(),
            seeds: (kept.from, kept.next),
            seconds: kept.seconds,
            threads: orders.threads,
            expected_exact: given && tails.iter().all(|(_, tail)| tail.exact),
            expected: tails.iter().map(|(round, tail)| (*round, tail.probability)).collect(),
            rule_ids: rules.iter().map(|rule| rule.id).collect(),
            first_failure: sofar.failure.as_ref().map(|failing| failing.seed),
        });
        report.coverage = coverage_of(rules, kept.tally.cited);
        let tested = self.tested((kept.from, kept.next));
        for (at, mut line) in self.lines(&[], &[]).into_iter().enumerate() {
            (line.verdict, line.remark) = match tested >> at & 1 == 1 {
                true => (Verdict::NoViolation, String::new()),
                false => (Verdict::NotTested, Judgment::NOT_TESTED.into()),
            };
            if let Some((count, seed)) = kept.tally.violations.get(line.name) {
                line.verdict = Verdict::Violated;
                line.remark =
                    format!("in {count} of {} runs, first with seed {seed}", kept.tally.runs);
            }
            report.requirements.push(line);
        }
        report.notes.extend(unsettled_note(kept.tally.unsettled));
        report.notes.extend(left_out_note(&self.place.left_out));
        report.notes.extend(sofar.notes.iter().cloned());
        Ok(())
    }

    /// The requirements that some of the first of these runs tested: bit k for the k-th.
    fn tested(&self, (from, to): (u64, u64)) -> u64 {
        let runner = self.place.runner();
        let all = (1u64 << self.demands.len()) - 1;
        let mut found = 0;
        for seed in from..to.min(from.saturating_add(TESTED_RUNS)) {
            if found == all {
                break;
            }
            found |= runner.tested(&runner.plan(seed), all & !found);
        }
        found
    }

    /// The first failing run, made as simple as it gets.
    fn show(
        &self,
        report: &mut Report,
        failing: &Failing,
        orders: &Orders,
        line: &str,
    ) -> Result<(), Failure> {
        let runner = self.place.runner();
        let drawn = runner.plan(failing.seed);
        let started = Instant::now();
        let (plan, tried) = match orders.minimise {
            true => self.minimised(&drawn, failing.requirement),
            false => (drawn.clone(), 0),
        };
        report.notes.push(format!(
            "The failing run of seed {} was simplified in {} runs and {:.1} s: from {} faults \
             and {} requests to {} and {}.",
            failing.seed,
            tried,
            started.elapsed().as_secs_f64(),
            drawn.faults(),
            drawn.requests.len(),
            plan.faults(),
            plan.requests.len(),
        ));
        report.this_run = Some(self.line_of(failing.seed, orders));
        self.show_plan(report, &plan, failing.requirement, line)
    }

    /// Shows a run of the simulator that violates a requirement, if it is valid.
    pub(crate) fn show_plan(
        &self,
        report: &mut Report,
        plan: &Plan,
        requirement: usize,
        line: &str,
    ) -> Result<(), Failure> {
        self.verify_drawn(plan, requirement, line)?;
        let mut recorded = self.recorded(plan);
        let shown = self.judgments(&recorded.judged).swap_remove(requirement);
        let remark = report.requirements[requirement].remark.clone();
        report.primary = Some(requirement);
        report.requirements[requirement] = Judgment { remark, ..shown };
        report.showing = Some("The simplest run found that breaks it:".into());
        report.notes.extend(self.given_up(plan, &recorded.judged));
        let events = recorded.events.take();
        report.trace = events.map(|events| self.trace(plan, &recorded, events, line));
        if report.trace.is_none() {
            report.showing = None;
            report.notes.push(too_long());
        }
        Ok(())
    }

    /// The command that makes the run of one seed again, and makes it as simple.
    fn line_of(&self, seed: u64, orders: &Orders) -> String {
        let alone = Experiment { seed, ..self.experiment.clone() };
        let drawn = if orders.minimise { "" } else { " --as-drawn" };
        format!("{} --runs 1{drawn}", reproduce::command("sweep", &alone))
    }
}
