//! `run`: one run, with the faults that were asked for or the worst that traitors can do.

use std::time::{Duration, Instant};

use quorate_catalogue::search;
use quorate_checker::Budget;
use quorate_kernel::{End, Process, Value};
use quorate_semantics::{Manner, judge};

use crate::engine::lies::{self, Lies};
use crate::engine::rounds::{
    CHECK_BUDGET, RoundsRunner, SEARCHED_MAX, Told, deviations, exposed, given, recordable, threads,
};
use crate::engine::scripted::{Reading, Scripted};
use crate::engine::{progress, reproduce};
use crate::input::experiment::Experiment;
use crate::input::written::Behaviour;
use crate::report::coverage::coverage_of;
use crate::report::{Report, Verdict};
use quorate_cli::failure::{Failure, exit};
use quorate_cli::text::grouped;

/// The number of steps that `run` makes in search of the worst that a traitor can do: a few seconds
/// of work. Which run is shown must not depend on how fast the machine is.
const WORST_STEPS: u64 = 4_000_000;
/// The most messages of one run.
const MESSAGES_MAX: u64 = 100_000_000_000;

/// Makes one run.
pub(crate) fn run(experiment: &Experiment) -> Result<Report, Failure> {
    RoundsRunner::new(experiment)?.run(None)
}

/// Makes a run again, with the words of its lies as readings of the vocabulary.
pub(crate) fn again(experiment: &Experiment, readings: Vec<Reading>) -> Result<Report, Failure> {
    RoundsRunner::new(experiment)?.run(Some(readings))
}

impl RoundsRunner<'_> {
    fn run(self, readings: Option<Vec<Reading>>) -> Result<Report, Failure> {
        let (stage, experiment, started) = (&self, self.experiment, Instant::now());
        let inputs = stage.inputs();
        stage.refuse_endless(&inputs)?;
        let (mut scripted, notes) = stage.single(&inputs)?;
        let faulty = scripted.faulty();
        scripted.readings = readings;
        scripted.until(Instant::now() + experiment.budget.unwrap_or(CHECK_BUDGET));
        let reproduce = reproduce::command("run", experiment);
        let told = stage.told(&inputs, faulty, &mut scripted, &reproduce);
        let code = |failure| Failure { code: exit::INCONCLUSIVE, ..failure };
        let told = told.map_err(|f| if scripted.is_late() { code(f) } else { f })?;
        let violated = told.judged.iter().any(|judgement| judgement.breach.is_some());
        let mut report =
            stage.report("run", if violated { Verdict::Violated } else { Verdict::Holds });
        for judgement in &told.judged {
            let mut line = stage.judgment(&judgement.requirement);
            if let Some(breach) = &judgement.breach {
                line.verdict = Verdict::Violated;
                line.witnesses = breach.witnesses.iter().map(|p| p.0).collect();
                line.because = stage.said(breach);
            }
            report.requirements.push(line);
        }
        report.notes = notes;
        if !told.finished.hit.is_empty() {
            report.notes.extend(stage.survival(&told));
        }
        if experiment.flips > 0 && told.finished.hit.is_empty() {
            report.notes.push(
                "No bit flipped: the process had crashed, or had no bit to flip in that round."
                    .into(),
            );
        }
        let undisturbed = told.finished.end.faulty.is_empty()
            && told.finished.hit.is_empty()
            && experiment.rounds.is_none();
        if undisturbed {
            report.expected_cost = stage.protocol.cost(experiment.group, &inputs);
        }
        report.cost = Some(told.finished.cost);
        report.processes = stage.processes(&inputs, &told);
        report.coverage = coverage_of(&experiment.card.rules, told.finished.cited);
        report.notes.extend(exposed(told.trace.as_ref()));
        report.trace = told.trace;
        report.reproduce = reproduce;
        report.seconds = started.elapsed().as_secs_f64();
        Ok(report)
    }
}

impl RoundsRunner<'_> {
    /// A run of so many messages would not end, or not fit.
    fn refuse_endless(&self, inputs: &[Option<Value>]) -> Result<(), Failure> {
        let (n, rounds) = (u64::from(self.experiment.group.n), u64::from(self.last));
        let known = self.protocol.cost(self.experiment.group, inputs);
        let messages = known.map_or(n * n * rounds, |cost| cost.messages);
        if messages.saturating_add(n * rounds) <= MESSAGES_MAX {
            return Ok(());
        }
        Err(Failure::usage(format!(
            "this run would send {} messages in {} rounds, and a run is made of at most {}: take \
             a smaller n or f",
            grouped(messages.into()),
            grouped(rounds.into()),
            grouped(MESSAGES_MAX.into()),
        )))
    }

    /// What a flipped bit left standing: for all, for all but whom it hit, or for nobody.
    pub(crate) fn survival(&self, told: &Told) -> Vec<String> {
        let spared = End {
            faulty: told.finished.end.faulty.iter().chain(told.finished.hit.iter()).collect(),
            ..told.finished.end.clone()
        };
        let others = judge(&self.requirements, &told.finished.ledger, &spared);
        let hit: Vec<String> = told.finished.hit.iter().map(|p| p.to_string()).collect();
        let hit = hit.join(", ");
        let mut kept = [Vec::new(), Vec::new(), Vec::new()];
        for (all, rest) in told.judged.iter().zip(&others) {
            let place = match (&all.breach, &rest.breach) {
                (None, _) => 0,
                (Some(_), None) => 1,
                (Some(_), Some(_)) => 2,
            };
            kept[place].push(all.requirement.name);
        }
        let texts = [
            format!("Survives the flipped bit, even at {hit}, which was hit"),
            format!("Survives only if {hit}, which was hit, counts as faulty"),
            "Does not survive the flipped bit".to_string(),
        ];
        let lines = texts.iter().zip(&kept).filter(|(_, names)| !names.is_empty());
        lines.map(|(text, names)| format!("{text}: {}.", names.join(", "))).collect()
    }
}

impl RoundsRunner<'_> {
    fn single(&self, inputs: &[Option<Value>]) -> Result<(Scripted, Vec<String>), Failure> {
        let traitors = self.experiment.traitors.iter();
        let worst = traitors.filter(|(_, behaviour)| *behaviour == Behaviour::Worst);
        let worst: Vec<Process> = worst.map(|(p, _)| *p).collect();
        if worst.is_empty() {
            return Ok((Scripted::new(self.experiment), Vec::new()));
        }
        let (scripted, note) = self.worst(inputs, &worst)?;
        Ok((scripted, vec![note]))
    }

    /// Finds the worst that traitors can do: the fewest lies that break a requirement, or else a
    /// plain lie.
    fn worst(
        &self,
        inputs: &[Option<Value>],
        worst: &[Process],
    ) -> Result<(Scripted, String), Failure> {
        let names: Vec<String> = worst.iter().map(|p| p.to_string()).collect();
        let who = names.join(" and ");
        let alone = worst.len() == self.experiment.traitors.len()
            && self.experiment.written.is_empty()
            && self.model.flips_max == 0
            && self.experiment.group.n <= SEARCHED_MAX;
        if !alone {
            let why = format!(
                "The worst lie is searched for only if no other fault is given and n is at most \
                 {SEARCHED_MAX}."
            );
            return self.lie_plainly(inputs, worst, &who, why);
        }
        let said = self.experiment.budget;
        let budget = Budget {
            deadline: said.map(|given| Instant::now() + given),
            steps_max: said.is_none().then_some(WORST_STEPS),
            after_violation: Some(Duration::ZERO),
            ..Budget::default()
        };
        let mut question = self.question(budget, true);
        question.inputs = given(inputs).into_iter().map(|input| vec![input]).collect();
        if self.unpromised.len() < self.requirements.len() {
            question.requirements.retain(|one| !self.unpromised.contains(&one.name));
        }
        let shown = progress::Shown::new("searching for the worst lie");
        // Steps are counted on each thread: with one alone the count stops at the same place.
        let workers = if said.is_some() { threads(None) } else { 1 };
        let answer = search(&question, workers, &shown.progress);
        drop(shown);
        let Some(finding) = self.best(&answer.findings) else {
            let runs = grouped(answer.work.runs);
            let why = match answer.stopped {
                None => format!("No lie of {who} breaks a requirement (all {runs} were tried)."),
                Some(_) => {
                    format!("No lie of {who} that breaks a requirement was found in time.")
                }
            };
            return self.lie_plainly(inputs, worst, &who, why);
        };
        let mut scripted = Scripted::new(self.experiment);
        scripted.script = finding.run.script.clone();
        scripted.traitors = worst.iter().copied().collect();
        let note =
            format!("The worst that {who} can do was searched for: {}.", deviations(finding));
        Ok((scripted, note))
    }

    /// Lets traitors lie where no lie does harm: as plainly as in any of the runs tried.
    fn lie_plainly(
        &self,
        inputs: &[Option<Value>],
        worst: &[Process],
        who: &str,
        why: String,
    ) -> Result<(Scripted, String), Failure> {
        let mut best: Option<(Lies, Manner, Experiment)> = None;
        for (manner, seed) in lies::manners(self.experiment.seed) {
            let mut lying = Experiment { seed, ..self.experiment.clone() };
            for (p, behaviour) in &mut lying.traitors {
                if worst.contains(p) {
                    *behaviour = Behaviour::Manner(manner);
                }
            }
            let mut scripted = Scripted::new(&lying);
            let told = match recordable(self.experiment, self.last) {
                true => self.told(inputs, scripted.faulty(), &mut scripted, "")?.trace,
                false => None,
            };
            let found = told.map_or(Lies::Divided, |trace| lies::plainest(&trace.events, worst));
            if best.as_ref().is_none_or(|(known, ..)| found > *known) {
                best = Some((found, manner, lying));
            }
            if found == Lies::Divided {
                break;
            }
        }
        let Some((found, manner, lying)) = best else {
            return Err(Failure::internal("there is no manner in which a traitor can lie"));
        };
        let note = format!("{why} {}", lies::manner_text(manner, who, found));
        Ok((Scripted::new(&lying), note))
    }
}
