//! `run` in synchronous rounds: executes one run with the scripted faults, or with worst-case
//! traitors.

use std::time::{Duration, Instant};

use quorate_catalogue::search;
use quorate_checker::SearchBudget;
use quorate_kernel::{Process, RunEnd, Value};
use quorate_simulator::semantics::{ByzantineStrategy, check_requirements};

use crate::engine::rounds_runner::{
    CHECK_BUDGET, RoundsRunner, SEARCHED_MAX, TracedRoundsRun, describe_faults, erase_inputs,
    exposure_notes, recordable, threads,
};
use crate::engine::scripted_adversary::{RecordedLie, ScriptedAdversary};
use crate::engine::worst_case_traitors::{self, ByzantineBehaviourKind};
use crate::engine::{progress_display, reproduce_command};
use crate::input::experiment::ExperimentConfig;
use crate::input::scripted_fault::TraitorBehaviour;
use crate::report::coverage::coverage_of;
use crate::report::{Verdict, VerificationReport};
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::text::grouped;

/// The step limit of the search for Byzantine messages that violate a requirement: a few seconds of
/// work. It is counted in steps so that the run shown does not depend on the machine's speed.
const WORST_STEPS: u64 = 4_000_000;
/// The maximum number of messages in one run in synchronous rounds. A larger run is refused.
const MESSAGES_MAX: u64 = 100_000_000_000;

/// Executes one round-based run and returns its report.
pub(crate) fn run(experiment: &ExperimentConfig) -> Result<VerificationReport, CommandError> {
    RoundsRunner::new(experiment)?.run(None)
}

/// Re-executes a run in synchronous rounds with the Byzantine messages recorded in its trace.
pub(crate) fn replay(
    experiment: &ExperimentConfig,
    recorded_lies: Vec<RecordedLie>,
) -> Result<VerificationReport, CommandError> {
    RoundsRunner::new(experiment)?.run(Some(recorded_lies))
}

impl RoundsRunner<'_> {
    fn run(
        self,
        recorded_lies: Option<Vec<RecordedLie>>,
    ) -> Result<VerificationReport, CommandError> {
        let (runner, experiment, started) = (&self, self.experiment, Instant::now());
        let inputs = runner.inputs();
        runner.reject_oversized_run(&inputs)?;
        let (mut scripted, notes) = runner.choose_adversary(&inputs)?;
        let faulty = scripted.faulty();
        scripted.recorded_lies = recorded_lies;
        scripted.until(Instant::now() + experiment.budget.unwrap_or(CHECK_BUDGET));
        let reproduce = reproduce_command::command("run", experiment);
        let outcome = runner.run_traced(&inputs, faulty, &mut scripted, &reproduce);
        let code = |failure| CommandError { code: exit::INCONCLUSIVE, ..failure };
        let outcome = outcome.map_err(|f| if scripted.has_timed_out() { code(f) } else { f })?;
        let violated = outcome.checked.iter().any(|judgement| judgement.violation.is_some());
        let mut report =
            runner.report("run", if violated { Verdict::Violated } else { Verdict::Holds });
        for judgement in &outcome.checked {
            let mut line = runner.judgment(&judgement.requirement);
            if let Some(violation) = &judgement.violation {
                line.verdict = Verdict::Violated;
                line.witnesses = violation.witnesses.iter().map(|p| p.0).collect();
                line.because = runner.violation_text(violation);
            }
            report.requirements.push(line);
        }
        report.notes = notes;
        if !outcome.finished.hit.is_empty() {
            report.notes.extend(runner.flip_survival_notes(&outcome));
        }
        if experiment.flips > 0 && outcome.finished.hit.is_empty() {
            report.notes.push(
                "No bit flipped: the process had crashed, or had no bit to flip in that round."
                    .into(),
            );
        }
        let is_fault_free = outcome.finished.end.faulty.is_empty()
            && outcome.finished.hit.is_empty()
            && experiment.rounds.is_none();
        if is_fault_free {
            report.expected_cost = runner.protocol.cost(experiment.group, &inputs);
        }
        report.cost = Some(outcome.finished.cost);
        report.processes = runner.processes(&inputs, &outcome);
        report.coverage = coverage_of(&experiment.descriptor.rules, outcome.finished.cited);
        report.notes.extend(exposure_notes(outcome.trace.as_ref()));
        report.trace = outcome.trace;
        report.reproduce = reproduce;
        report.seconds = started.elapsed().as_secs_f64();
        Ok(report)
    }
}

impl RoundsRunner<'_> {
    /// Rejects a run with too many messages to finish in reasonable time and memory.
    fn reject_oversized_run(&self, inputs: &[Option<Value>]) -> Result<(), CommandError> {
        let (n, rounds) = (u64::from(self.experiment.group.n), u64::from(self.last_round));
        let known = self.protocol.cost(self.experiment.group, inputs);
        let messages = known.map_or(n * n * rounds, |cost| cost.messages);
        if messages.saturating_add(n * rounds) <= MESSAGES_MAX {
            return Ok(());
        }
        Err(CommandError::usage(format!(
            "this run would send {} messages in {} rounds, and a run is made of at most {}: take \
             a smaller n or f",
            grouped(messages.into()),
            grouped(rounds.into()),
            grouped(MESSAGES_MAX.into()),
        )))
    }

    /// Returns notes that classify each requirement after a bit flip: it holds, holds only if the
    /// affected process counts as faulty, or is violated.
    pub(crate) fn flip_survival_notes(&self, outcome: &TracedRoundsRun) -> Vec<String> {
        let spared = RunEnd {
            faulty: outcome.finished.end.faulty.iter().chain(outcome.finished.hit.iter()).collect(),
            ..outcome.finished.end.clone()
        };
        let others =
            check_requirements(&self.requirements, &outcome.finished.observations, &spared);
        let hit: Vec<String> = outcome.finished.hit.iter().map(|p| p.to_string()).collect();
        let hit = hit.join(", ");
        let mut by_category = [Vec::new(), Vec::new(), Vec::new()];
        for (all, rest) in outcome.checked.iter().zip(&others) {
            let category = match (&all.violation, &rest.violation) {
                (None, _) => 0,
                (Some(_), None) => 1,
                (Some(_), Some(_)) => 2,
            };
            by_category[category].push(all.requirement.name);
        }
        let texts = [
            format!("Survives the flipped bit, even at {hit}, which was hit"),
            format!("Survives only if {hit}, which was hit, counts as faulty"),
            "Does not survive the flipped bit".to_string(),
        ];
        let lines = texts.iter().zip(&by_category).filter(|(_, names)| !names.is_empty());
        lines.map(|(text, names)| format!("{text}: {}.", names.join(", "))).collect()
    }
}

impl RoundsRunner<'_> {
    fn choose_adversary(
        &self,
        inputs: &[Option<Value>],
    ) -> Result<(ScriptedAdversary, Vec<String>), CommandError> {
        let traitors = self.experiment.traitors.iter();
        let traitors_to_search =
            traitors.filter(|(_, behaviour)| *behaviour == TraitorBehaviour::Worst);
        let traitors_to_search: Vec<Process> = traitors_to_search.map(|(p, _)| *p).collect();
        if traitors_to_search.is_empty() {
            return Ok((ScriptedAdversary::new(self.experiment), Vec::new()));
        }
        let (scripted, note) = self.worst_case_adversary(inputs, &traitors_to_search)?;
        Ok((scripted, vec![note]))
    }

    /// Searches for the fewest lies that violate a requirement, and falls back to an illustrative
    /// lie.
    fn worst_case_adversary(
        &self,
        inputs: &[Option<Value>],
        traitors: &[Process],
    ) -> Result<(ScriptedAdversary, String), CommandError> {
        let names: Vec<String> = traitors.iter().map(|p| p.to_string()).collect();
        let who = names.join(" and ");
        let can_search = traitors.len() == self.experiment.traitors.len()
            && self.experiment.scripted_faults.is_empty()
            && self.model.flips_max == 0
            && self.experiment.group.n <= SEARCHED_MAX;
        if !can_search {
            let why = format!(
                "The worst lie is searched for only if no other fault is given and n is at most \
                 {SEARCHED_MAX}."
            );
            return self.adversary_with_clear_lie(inputs, traitors, &who, why);
        }
        let time_limit = self.experiment.budget;
        let budget = SearchBudget {
            deadline: time_limit.map(|given| Instant::now() + given),
            steps_max: time_limit.is_none().then_some(WORST_STEPS),
            after_violation: Some(Duration::ZERO),
            ..SearchBudget::default()
        };
        let mut question = self.question(budget, true);
        question.inputs = erase_inputs(inputs).into_iter().map(|input| vec![input]).collect();
        if self.unpromised.len() < self.requirements.len() {
            question.requirements.retain(|one| !self.unpromised.contains(&one.name));
        }
        let display = progress_display::SearchProgressDisplay::new("searching for the worst lie");
        // Steps are counted per thread, so only a single thread stops at a deterministic point.
        let workers = if time_limit.is_some() { threads(None) } else { 1 };
        let answer = search(&question, workers, &display.progress);
        drop(display);
        let Some(finding) = self.best_finding(&answer.findings) else {
            let runs = grouped(answer.work.runs);
            let why = match answer.stopped {
                None => format!("No lie of {who} breaks a requirement (all {runs} were tried)."),
                Some(_) => {
                    format!("No lie of {who} that breaks a requirement was found in time.")
                }
            };
            return self.adversary_with_clear_lie(inputs, traitors, &who, why);
        };
        let mut scripted = ScriptedAdversary::new(self.experiment);
        scripted.script = finding.run.script.clone();
        scripted.traitors = traitors.iter().copied().collect();
        let note =
            format!("The worst that {who} can do was searched for: {}.", describe_faults(finding));
        Ok((scripted, note))
    }

    /// Tries several Byzantine strategies and returns the adversary whose run shows a lie most
    /// clearly (ideally equivocation), and a note for the report.
    fn adversary_with_clear_lie(
        &self,
        inputs: &[Option<Value>],
        traitors: &[Process],
        who: &str,
        why: String,
    ) -> Result<(ScriptedAdversary, String), CommandError> {
        let mut best: Option<(ByzantineBehaviourKind, ByzantineStrategy, ExperimentConfig)> = None;
        for (strategy, seed) in worst_case_traitors::candidate_strategies(self.experiment.seed) {
            let mut lying = ExperimentConfig { seed, ..self.experiment.clone() };
            for (p, behaviour) in &mut lying.traitors {
                if traitors.contains(p) {
                    *behaviour = TraitorBehaviour::Strategy(strategy);
                }
            }
            let mut scripted = ScriptedAdversary::new(&lying);
            let outcome = match recordable(self.experiment, self.last_round) {
                true => self.run_traced(inputs, scripted.faulty(), &mut scripted, "")?.trace,
                false => None,
            };
            let found = outcome.map_or(ByzantineBehaviourKind::Equivocation, |trace| {
                worst_case_traitors::clearest_lie(&trace.events, traitors)
            });
            if best.as_ref().is_none_or(|(known, ..)| found > *known) {
                best = Some((found, strategy, lying));
            }
            if found == ByzantineBehaviourKind::Equivocation {
                break;
            }
        }
        let Some((found, strategy, lying)) = best else {
            return Err(CommandError::internal("there is no strategy for a traitor"));
        };
        let note = format!("{why} {}", worst_case_traitors::strategy_text(strategy, who, found));
        Ok((ScriptedAdversary::new(&lying), note))
    }
}
