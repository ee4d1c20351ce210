//! `check`: every run within the bounds.

use std::time::{Duration, Instant};

use quorate_catalogue::{run, search};
use quorate_checker::{Answer, Budget, Shown, Stop};
use quorate_kernel::any::AnyRounds;
use quorate_kernel::{Faults, Process, ProcessSet, Rounds, Value};
use quorate_semantics::{Manner, Script};
use quorate_validator::{Ending, validate};

use super::liars::undeclared_note;
use crate::engine::demands::{NEVER_PROMISED, left_out_note, rank};
use crate::engine::rounds::{
    CHECK_BUDGET, RoundsRunner, SEARCHED_MAX, Told, deviations, exposed, given, values,
};
use crate::engine::scripted::Scripted;
use crate::engine::{progress, reproduce};
use crate::input::experiment::Experiment;
use crate::input::written::Behaviour;
use crate::report::coverage::coverage_of;
use crate::report::stopped::why;
use crate::report::{Judgment, Report, Verdict, WorkDone, over};
use quorate_cli::failure::Failure;
use quorate_cli::text::grouped;

/// How long a search goes on after the first violation, to judge the other requirements.
const AFTER_VIOLATION: Duration = Duration::from_secs(20);
/// The number of runs that are drawn at random where a search has too much to do.
const DRAWN: u64 = 2_000;

/// The number of steps of a search up to which a user's declaration of symmetry is not relied on.
const WHOLE_STEPS: u64 = 2_000_000;

/// The random runs after a proof have so many messages at least, and one for so many transitions of
/// the search. That takes about 20 ms, or a twentieth of its time.
const MESSAGES_MIN: u64 = 20_000;
const TRANSITIONS_PER_MESSAGE: u64 = 100;

/// The number of these runs at most.
const RUNS_MAX: u64 = 20_000;

/// Searches every run.
pub(crate) struct Check<'e> {
    pub(crate) experiment: &'e Experiment,
    pub(crate) symmetry: bool,
    pub(crate) threads: usize,
    pub(crate) memory_bytes: u64,
    /// When to stop, if a budget was said.
    pub(crate) until: Option<Instant>,
    /// True if no bounds were said: then a group that is too large for a search is sampled.
    pub(crate) is_open: bool,
}

impl Check<'_> {
    /// Searches.
    pub(crate) fn search(self) -> Result<Report, Failure> {
        let experiment = self.experiment;
        let stage = RoundsRunner::new(experiment)?;
        refuse_fixed(experiment)?;
        let started = Instant::now();
        let budget = Budget {
            deadline: Some(self.until.unwrap_or(started + CHECK_BUDGET)),
            steps_max: None,
            after_violation: Some(AFTER_VIOLATION),
            endless: None,
            memory_bytes: self.memory_bytes,
        };
        let group = experiment.group;
        if self.is_open && experiment.card.heavy.contains(&(group.n, group.f)) {
            let mut report = stage.report("check", Verdict::NoViolation);
            report.reproduce = reproduce::command("check", experiment);
            report.requirements =
                stage.requirements.iter().map(|one| stage.judgment(one)).collect();
            stage.draw(&mut report, self.until)?;
            return Ok(report);
        }
        let question = stage.question(budget, self.symmetry);
        let shown = progress::Shown::new("searching");
        let guard = progress::MemoryGuard::new(&shown.progress, self.memory_bytes);
        let mut pairs = group.processes().flat_map(|p| group.others(p).map(move |q| (p, q)));
        let is_declared = pairs.any(|(p, q)| AnyRounds::alike(p, q, group, question.arena.config));
        let mut is_assumed = experiment.is_own && self.symmetry && is_declared;
        let whole = is_assumed.then(|| {
            let budget = Budget { steps_max: Some(WHOLE_STEPS), ..budget };
            search(&stage.question(budget, false), self.threads, &shown.progress)
        });
        let whole = whole.filter(|whole| whole.stopped.is_none() || !whole.findings.is_empty());
        is_assumed &= whole.is_none();
        let answer = whole.unwrap_or_else(|| search(&question, self.threads, &shown.progress));
        drop(guard);
        drop(shown);
        let seconds = started.elapsed().as_secs_f64();
        let lines = stage.judgments(&answer);
        let mut report = stage.report("check", over(&lines));
        report.reproduce = reproduce::command("check", experiment);
        report.requirements = lines;
        report.coverage = coverage_of(&experiment.card.rules, answer.cited);
        if let Some(stop) = answer.stopped {
            report.notes.push(stopped(stop, &answer));
        }
        let work = answer.work;
        report.work = Some(WorkDone {
            work,
            seconds,
            complete: answer.stopped.is_none(),
            cut: false,
            by_state: false,
        });
        report.premises.extend(is_assumed.then(|| "symmetry assumed".into()));
        stage.conclude(&answer, &mut report, (is_assumed, self.until))?;
        Ok(report)
    }
}

/// A search tries every fault: what fixes one belongs to a run.
fn refuse_fixed(experiment: &Experiment) -> Result<(), Failure> {
    if experiment.group.n > SEARCHED_MAX {
        let n = experiment.group.n;
        return Err(Failure::usage(format!(
            "a search of every run takes at most {SEARCHED_MAX} processes, not {n}; `quorate run` takes {n}"
        )));
    }
    if !experiment.written.is_empty() || !experiment.named.is_empty() {
        return Err(Failure::usage(
            "check tries every crash, lie, loss and flip within the bounds: name single ones with \
             `quorate run` (for flips, say how many may happen: --max-flips 1)",
        ));
    }
    let manner = experiment.traitors.iter().find(|(_, b)| *b != Behaviour::Worst);
    match manner {
        Some((p, _)) => Err(Failure::usage(format!(
            "check tries everything that {p} can say: name it as --traitor {p}, without a manner"
        ))),
        None => Ok(()),
    }
}

fn stopped(stop: Stop, answer: &Answer<AnyRounds>) -> String {
    let why = why(stop);
    format!("The search stopped early: {why}. {} cases were done.", answer.work.cases)
}

impl RoundsRunner<'_> {
    fn judgments(&self, answer: &Answer<AnyRounds>) -> Vec<Judgment> {
        let covered = answer.stopped.is_none();
        let all = self.requirements.iter().enumerate().map(|(at, requirement)| {
            let mut line = self.judgment(requirement);
            match answer.findings.iter().find(|finding| finding.requirement == at) {
                None if covered && answer.tested >> at & 1 == 0 => {
                    line.verdict = Verdict::NotTested;
                    line.remark = Judgment::NOT_TESTED.into();
                }
                None if covered => {
                    line.verdict = Verdict::Proved;
                    line.remark = format!("in all {} runs", grouped(answer.work.runs));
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
                    line.remark = format!("{share}the simplest with {}", deviations(finding));
                }
            }
            line
        });
        all.collect()
    }

    /// Verifies the answer of a search, and shows a run. `is_assumed` is true if the search rests
    /// on a symmetry that nobody has checked.
    fn conclude(
        &self,
        answer: &Answer<AnyRounds>,
        report: &mut Report,
        (is_assumed, until): (bool, Option<Instant>),
    ) -> Result<(), Failure> {
        report.notes.extend(left_out_note(&self.left_out));
        if !self.declares_lies {
            report.unprove();
            report.notes.push(undeclared_note("Rounds::vocabulary", self.experiment.card.signed));
        }
        for finding in &answer.findings {
            self.verified(&finding.run, finding.requirement, &report.reproduce)?;
        }
        if let Some(finding) = self.best(&answer.findings) {
            return self.show(&finding.run, finding.requirement, report);
        }
        let is_shown = match answer.stopped {
            Some(_) => self.draw(report, until)?,
            None => self.confirm(answer, report, is_assumed)?,
        };
        if is_shown { Ok(()) } else { self.show_clean(answer, report) }
    }

    /// Makes random runs after a complete search without a violation; true if one has a violation
    /// and is shown. That is a defect, unless a declaration of the user's protocol explains it.
    fn confirm(
        &self,
        answer: &Answer<AnyRounds>,
        report: &mut Report,
        is_assumed: bool,
    ) -> Result<bool, Failure> {
        let (n, line) = (u64::from(self.experiment.group.n), report.reproduce.clone());
        let messages = MESSAGES_MIN.max(answer.work.transitions / TRANSITIONS_PER_MESSAGE);
        let runs = messages.div_ceil(n * n * u64::from(self.last).max(1)).min(RUNS_MAX);
        for seed in 0..runs {
            let found =
                self.random_violation(seed).map_err(|why| Failure::disagreement(why, &line))?;
            let Some((run, requirement)) = found else { continue };
            let why = match self.model.faults {
                _ if is_assumed => "processes that are declared alike are not",
                Faults::Byzantine if self.experiment.is_own => "silence is none of the lies",
                _ => {
                    let name = self.requirements[requirement].name;
                    let what =
                        format!("the search has no violation of {name}, and a random run has");
                    return Err(Failure::disagreement(what, &line));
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
                .push(format!("A random run has a violation that the search lacks: {why}."));
            return self.show(&run, requirement, report).map(|()| true);
        }
        Ok(false)
    }

    /// Replays a counterexample, and holds it against the fault model.
    fn verified(
        &self,
        run: &Shown<AnyRounds>,
        requirement: usize,
        line: &str,
    ) -> Result<Told, Failure> {
        let defect = |why: String| Failure::disagreement(why, line);
        let name = self.requirements[requirement].name;
        let this_run = reproduce::shown(self.experiment, run);
        let outside =
            |why| defect(format!("a run that violates {name} is outside the model ({why})"));
        let told = self.again(run, &this_run).map_err(|failure| outside(failure.text))?;
        if told.judged[requirement].breach.is_none() {
            return Err(defect(format!(
                "a run that was found does not violate {name} when it is replayed"
            )));
        }
        told.trace.iter().try_for_each(|trace| validate(trace, Ending::Prefix)).map_err(outside)?;
        Ok(told)
    }

    /// Shows a run that violates a requirement.
    fn show(
        &self,
        run: &Shown<AnyRounds>,
        requirement: usize,
        report: &mut Report,
    ) -> Result<(), Failure> {
        // A single run is judged by what the protocol never promises only if that is asked for.
        let (mut experiment, name) = (self.experiment.clone(), self.requirements[requirement].name);
        if experiment.require.is_empty() && rank(&experiment, name, false) == NEVER_PROMISED {
            experiment.require = vec![name.into()];
        }
        let this_run = reproduce::shown(&experiment, run);
        let told = self.verified(run, requirement, &report.reproduce)?;
        self.explain(&told, report);
        report.primary = Some(requirement);
        report.cost = Some(told.finished.cost);
        if !told.finished.hit.is_empty() {
            report.notes.extend(self.survival(&told));
        }
        report.processes = self.processes(&values(&run.inputs), &told);
        report.trace = told.trace;
        report.this_run = Some(this_run);
        Ok(())
    }

    /// Draws runs with traitors at random, where a search has too much to do, and shows the first
    /// that breaks a requirement; true if there is one. Runs that are drawn prove nothing.
    fn draw(&self, report: &mut Report, until: Option<Instant>) -> Result<bool, Failure> {
        if self.model.faults != Faults::Byzantine || self.model.faulty_max == 0 {
            return Ok(false);
        }
        let mut drawn = 0u64;
        while drawn < DRAWN && until.is_none_or(|until| Instant::now() < until) {
            drawn += 1;
            let experiment = drawn_experiment(self.experiment, drawn);
            let stage = RoundsRunner::new(&experiment)?;
            let inputs = stage.inputs();
            let mut scripted = Scripted::new(&experiment);
            let faulty = scripted.faulty();
            let done =
                run(stage.arena(), &self.model, &given(&inputs), faulty, &mut scripted, None)
                    .map_err(Failure::internal)?;
            let judged = done.judge(&self.requirements);
            let Some(broken) = judged.iter().position(|j| j.breach.is_some()) else { continue };
            let this_run = reproduce::command("run", &experiment);
            let mut scripted = Scripted::new(&experiment);
            let told = stage.told(&inputs, scripted.faulty(), &mut scripted, &this_run)?;
            self.explain(&told, report);
            for line in report.requirements.iter_mut().filter(|line| !line.because.is_empty()) {
                line.verdict = Verdict::Violated;
                line.remark = format!("in random run {drawn}, which is not the simplest");
            }
            report.verdict = Verdict::Violated;
            report.primary = Some(broken);
            report.cost = Some(told.finished.cost);
            self.present(&inputs, told, this_run, report)?;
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

    /// Says of every requirement that a run breaks how it does.
    fn explain(&self, told: &Told, report: &mut Report) {
        for (line, judgement) in report.requirements.iter_mut().zip(&told.judged) {
            if let Some(breach) = &judgement.breach {
                line.witnesses = breach.witnesses.iter().map(|p| p.0).collect();
                line.because = self.said(breach);
            }
        }
    }

    /// Makes a run of the search again.
    fn again(&self, shown: &Shown<AnyRounds>, reproduce: &str) -> Result<Told, Failure> {
        let mut script = shown.script.clone();
        self.told(&values(&shown.inputs), shown.faulty.clone(), &mut script, reproduce)
    }

    /// After a search that found nothing: the cost of the run in which nothing goes wrong, and a
    /// run worth looking at: the slowest, if the protocol promises to be early, or one in which
    /// the process with the special part lies.
    fn show_clean(&self, answer: &Answer<AnyRounds>, report: &mut Report) -> Result<(), Failure> {
        let inputs = self.inputs();
        let plain = reproduce::command("run", self.experiment);
        let told = self.told(&inputs, ProcessSet::new(), &mut Script::default(), &plain)?;
        report.cost = Some(told.finished.cost);
        let config = self.protocol.config();
        let early = |failures| AnyRounds::deadline(self.experiment.group, config, failures);
        let promises = early(0) < early(self.model.faulty_max);
        if promises {
            report.slowest =
                answer.slowest.iter().map(|s| (s.failures, s.round, early(s.failures))).collect();
        }
        let latest = answer.slowest.iter().rev().max_by_key(|slowest| slowest.round);
        if let Some(slowest) = latest.filter(|_| promises) {
            let this_run = reproduce::shown(self.experiment, &slowest.run);
            let told = self.again(&slowest.run, &this_run)?;
            report.showing = Some("The slowest of these runs:".into());
            return self.present(&values(&slowest.run.inputs), told, this_run, report);
        }
        if self.model.faults != Faults::Byzantine || self.model.faulty_max == 0 {
            return self.present(&inputs, told, plain, report);
        }
        let mut liar = self.experiment.clone();
        let who = self.experiment.special;
        liar.traitors = vec![(who, Behaviour::Manner(Manner::Equivocate))];
        let this_run = reproduce::command("run", &liar);
        let mut scripted = Scripted::new(&liar);
        let told = self.told(&inputs, scripted.faulty(), &mut scripted, &this_run)?;
        report.showing = Some(format!(
            "One of these runs, in which {who} tells different processes different \
                 things:"
        ));
        self.present(&inputs, told, this_run, report)
    }

    fn present(
        &self,
        inputs: &[Option<Value>],
        told: Told,
        this_run: String,
        report: &mut Report,
    ) -> Result<(), Failure> {
        report.processes = self.processes(inputs, &told);
        report.notes.extend(exposed(told.trace.as_ref()));
        report.trace = told.trace;
        report.this_run = Some(this_run);
        Ok(())
    }
}

/// An experiment with as many traitors as may be, drawn by a seed, each lying in some manner.
fn drawn_experiment(experiment: &Experiment, seed: u64) -> Experiment {
    let mut drawn = Experiment { seed, ..experiment.clone() };
    let n = u64::from(experiment.group.n);
    // Two odd multipliers spread seeds and places over the group; the lies have a generator.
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
                let manner = [Manner::Random, Manner::Equivocate][(seed % 2) as usize];
                drawn.traitors.push((p, Behaviour::Manner(manner)));
            }
        }
    } else {
        for (_, behaviour) in &mut drawn.traitors {
            *behaviour = Behaviour::Manner(Manner::Random);
        }
    }
    if drawn.inputs.is_none() {
        let size = u64::from(experiment.domain.size);
        let value = |p: Process| Value((spread(1000 + u64::from(p.0)) % size) as u16);
        let proposes = |p: Process| !experiment.card.one_input || p == experiment.special;
        let all = experiment.group.processes();
        drawn.inputs = Some(all.map(|p| proposes(p).then(|| value(p))).collect());
    }
    drawn
}
