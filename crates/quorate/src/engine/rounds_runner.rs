//! Runs a protocol in synchronous rounds and converts its runs into traces and reports.

mod random_runs;

use std::time::Duration;

use quorate_catalogue::{ConfiguredRounds, run};
use quorate_checker::{RoundsCounterexample, RoundsQuestion, SearchBudget};
use quorate_kernel::any::{AnyData, AnyProblem, AnyRounds, AnyRoundsConfig, Instrumentation};
use quorate_kernel::{
    Faults, Links, Observations, Problem, Process, ProcessSet, Requirement, Rounds, Value,
    Violation, substitute_names,
};
use quorate_protocols::SystemAssumptions;
use quorate_simulator::semantics::{
    BitFlipProtection, CheckedRequirement, FaultModel, FinishedSynchronousRun, RoundAdversary,
    RoundFault, RoundSetup, RoundTraceRecorder, header_rules,
};
use quorate_trace::{
    DistinguishedProcess, EventKind, FaultyProcess, Footer, Header, RequirementVerdict, SCHEMA,
    Trace, VERSION,
};

use super::requirement_selection::{SelectedRequirements, rank, select_requirements};
use crate::input::experiment::ExperimentConfig;
use crate::report::{
    EventTime, ProcessOutcomeSummary, RequirementResult, Verdict, VerificationReport,
};
use quorate_cli::command_error::CommandError;
use quorate_cli::text::plural;

/// The largest number of processes for which an exhaustive search is tried.
pub(crate) const SEARCHED_MAX: u16 = 64;
/// The time limit of a search or run if `--budget` is not given.
pub(crate) const CHECK_BUDGET: Duration = Duration::from_secs(600);

/// A configured round-based protocol, with its fault model and requirements.
pub(crate) struct RoundsRunner<'e> {
    pub(crate) experiment: &'e ExperimentConfig,
    pub(crate) protocol: Box<dyn ConfiguredRounds>,
    pub(crate) model: FaultModel,
    pub(crate) last_round: u16,
    pub(crate) requirements: Vec<Requirement<AnyProblem>>,
    /// The names of the selected requirements that the protocol does not claim in this model.
    pub(crate) unpromised: Vec<&'static str>,
    /// The names of the requirements that the protocol claims only in other models and that are not
    /// checked. See [`SelectedRequirements::left_out`].
    pub(crate) left_out: Vec<&'static str>,
    /// The type-erased configuration of the protocol, with a panic guard and sampled Byzantine
    /// messages where it needs them.
    config: AnyRoundsConfig,
    /// False if the model has Byzantine processes and the protocol does not declare the messages
    /// that they may send.
    pub(crate) declares_lies: bool,
}

impl<'e> RoundsRunner<'e> {
    pub(crate) fn new(experiment: &'e ExperimentConfig) -> Result<Self, CommandError> {
        let name = experiment.descriptor.name;
        let configure = (experiment.code.in_rounds.as_ref()).ok_or_else(|| {
            CommandError::internal(format!("{name} is not a round-based protocol"))
        })?;
        let protocol = experiment.set_up(|| configure(&experiment.setup()))?;
        let config = protocol.config();
        let group = experiment.group;
        let mut model = FaultModel::of(group, experiment.faults);
        model.flips_max = experiment.flips;
        model.losses_max = experiment.losses;
        model.protection = experiment.protection;
        if experiment.flips > 0
            && experiment.traitors.is_empty()
            && !specifies_process_faults(experiment)
        {
            // Bit flips are a separate fault kind: no process fails unless that is specified too.
            (model.faults, model.faulty_max) = (Faults::None, 0);
        }
        let own = experiment.set_up(|| Ok(AnyRounds::rounds(group, config)))?;
        let last_round = experiment.rounds.unwrap_or(own);
        let late = experiment.scripted_faults.iter().find(|(round, _)| *round > last_round);
        if let Some((round, _)) = late {
            return Err(CommandError::usage(format!(
                "nothing can fail in round {round}: this run has {last_round} (more with --rounds)"
            )));
        }
        let links = if model.is_lossy() { Links::Lossy } else { Links::Strong };
        let terms =
            SystemAssumptions { links, ..SystemAssumptions::synchronous(group, experiment.faults) };
        let check_deadline = experiment.rounds.is_none();
        let demanded = select_requirements(
            experiment,
            AnyRounds::requirements(config),
            terms,
            check_deadline,
        )?;
        let SelectedRequirements { requirements, unpromised, left_out } = demanded;
        let config = config.with(experiment.additions());
        let mut new = Self {
            experiment,
            protocol,
            model,
            last_round,
            requirements,
            unpromised,
            left_out,
            config,
            declares_lies: true,
        };
        if let Some(lies) = new.generic_lies() {
            new.declares_lies = false;
            // Messages of honest processes carry their signatures, which a traitor cannot forge.
            let lies = (!experiment.descriptor.signed).then_some(lies);
            new.config = new.config.with(Instrumentation { lies, ..experiment.additions() });
        }
        Ok(new)
    }

    pub(crate) fn arena(&self) -> RoundSetup<'_, AnyRounds> {
        RoundSetup {
            group: self.experiment.group,
            config: &self.config,
            last: self.last_round,
            mutation: self.experiment.mutation(),
        }
    }

    /// Returns each process's input for a single run, or `None` for a process without one.
    pub(crate) fn inputs(&self) -> Vec<Option<Value>> {
        self.experiment.run_inputs()
    }

    /// Returns, per process, the inputs that a search tries: the specified one, or every value.
    pub(crate) fn all_inputs(&self) -> Vec<Vec<Option<Value>>> {
        let experiment = self.experiment;
        if let Some(given) = &experiment.inputs {
            return given.iter().map(|input| vec![*input]).collect();
        }
        let every: Vec<Option<Value>> = experiment.domain.values().map(Some).collect();
        let proposes =
            |p: Process| !experiment.descriptor.one_input || p == experiment.distinguished;
        let all = experiment.group.processes();
        all.map(|p| if proposes(p) { every.clone() } else { vec![None] }).collect()
    }

    pub(crate) fn question(
        &self,
        budget: SearchBudget,
        symmetry: bool,
    ) -> RoundsQuestion<'_, AnyRounds> {
        let traitors: ProcessSet = self.experiment.traitors.iter().map(|(p, _)| *p).collect();
        RoundsQuestion {
            arena: self.arena(),
            model: self.model.clone(),
            inputs: self.all_inputs().iter().map(|options| erase_inputs(options)).collect(),
            faulty: (!traitors.is_empty()).then_some(traitors),
            requirements: self.requirements.clone(),
            symmetry,
            budget,
        }
    }

    pub(crate) fn recorder(&self) -> RoundTraceRecorder {
        RoundTraceRecorder::new(
            self.experiment.group.n,
            self.experiment.names.clone(),
            &self.experiment.descriptor.rules,
        )
    }

    /// Executes one run against `adversary`, evaluates the requirements and builds its trace.
    pub(crate) fn run_traced(
        &self,
        inputs: &[Option<Value>],
        faulty: ProcessSet,
        adversary: &mut dyn RoundAdversary<AnyRounds>,
        reproduce: &str,
    ) -> Result<TracedRoundsRun, CommandError> {
        let recorder = recordable(self.experiment, self.last_round).then(|| self.recorder());
        let recorded = recorder.is_some();
        let finished =
            run(self.arena(), &self.model, &erase_inputs(inputs), faulty, adversary, recorder)
                .map_err(CommandError::usage)?;
        let checked = finished.check(&self.requirements);
        let trace = recorded.then(|| self.trace(&finished, &checked, reproduce));
        Ok(TracedRoundsRun { finished, checked, trace })
    }

    pub(crate) fn trace(
        &self,
        finished: &FinishedSynchronousRun<AnyRounds>,
        checked: &[CheckedRequirement<AnyProblem>],
        reproduce: &str,
    ) -> Trace {
        let experiment = self.experiment;
        let special = experiment.descriptor.special;
        let special = special.map(|part| DistinguishedProcess {
            process: experiment.distinguished.0,
            part: part.into(),
        });
        let header = Header {
            schema: SCHEMA.into(),
            version: VERSION,
            protocol: experiment.descriptor.name.into(),
            problem: experiment.descriptor.problem.into(),
            n: experiment.group.n,
            f: experiment.group.f,
            model: quorate_trace::TraceModel {
                timing: "synchronous".into(),
                faults: self.model.name(),
                signed: experiment.descriptor.signed,
                protection: protection_name(self.model.protection),
            },
            seed: experiment.seed,
            build: env!("CARGO_PKG_VERSION").into(),
            rounds: self.last_round,
            values: experiment.names.0.clone(),
            settings: experiment.settings.iter().cloned().collect(),
            mutant: experiment.mutant.as_ref().map(|mutant| mutant.id.clone()),
            special,
            rules: header_rules(&self.experiment.descriptor.rules),
            faulty: self.faulty_list(finished),
            reproduce: reproduce.into(),
            time: None,
        };
        let violated = checked.iter().any(|judgement| judgement.violation.is_some());
        let footer = Footer {
            verdict: if violated { "violated" } else { "holds" }.into(),
            requirements: checked.iter().map(|one| self.trace_verdict(one, finished)).collect(),
            rounds: finished.cost.rounds,
            messages: finished.cost.messages,
            bits: finished.cost.bits,
            done_at: None,
        };
        Trace { header, events: finished.events.clone(), footer }
    }

    pub(crate) fn trace_verdict(
        &self,
        judgement: &CheckedRequirement<AnyProblem>,
        finished: &FinishedSynchronousRun<AnyRounds>,
    ) -> RequirementVerdict {
        let violation = judgement.violation.as_ref();
        let witnesses: Vec<u16> =
            violation.map(|b| b.witnesses.iter().map(|p| p.0).collect()).unwrap_or_default();
        let evidence = |p: &u16| {
            let of = |e: &&quorate_trace::Event| e.process == *p;
            let decision = |e: &&quorate_trace::Event| {
                matches!(e.kind, quorate_trace::EventKind::Decide { .. })
            };
            let input = |e: &&quorate_trace::Event| {
                matches!(e.kind, quorate_trace::EventKind::Input { .. })
            };
            let events = || finished.events.iter().filter(of);
            events().find(decision).or_else(|| events().find(input)).map(|event| event.i)
        };
        RequirementVerdict {
            name: judgement.requirement.name.into(),
            text: judgement.requirement.text.into(),
            verdict: if violation.is_some() { "violated" } else { "holds" }.into(),
            events: witnesses.iter().filter_map(evidence).collect(),
            witnesses,
            because: violation.map(|b| self.violation_text(b)).unwrap_or_default(),
        }
    }

    /// Formats a violation, substituting value names.
    pub(crate) fn violation_text(&self, violation: &Violation) -> String {
        substitute_names(&violation.text, &|value| self.experiment.names.of(value))
    }

    pub(crate) fn faulty_list(
        &self,
        finished: &FinishedSynchronousRun<AnyRounds>,
    ) -> Vec<FaultyProcess> {
        let kind = match self.model.faults {
            Faults::Byzantine => "traitor",
            Faults::Crash => "crash",
            _ => "omission",
        };
        let failed = finished.end.faulty.iter().map(|p| (p, kind));
        let hit = finished.hit.iter().filter(|p| finished.end.correct(*p)).map(|p| (p, "flip"));
        failed
            .chain(hit)
            .map(|(p, kind)| FaultyProcess { process: p.0, kind: kind.into() })
            .collect()
    }

    pub(crate) fn processes(
        &self,
        inputs: &[Option<Value>],
        outcome: &TracedRoundsRun,
    ) -> Vec<ProcessOutcomeSummary> {
        let faulty = self.faulty_list(&outcome.finished);
        let name = |value: Value| self.experiment.names.of(value);
        let decided = |p: Process| outcome.finished.observations.decision(p);
        let line = |p: Process| {
            let kind = faulty.iter().find(|faulty| faulty.process == p.0);
            let decision = decided(p);
            ProcessOutcomeSummary {
                process: p.0,
                faulty: kind.is_some_and(|faulty| faulty.kind != "flip"),
                fault: kind.map(|faulty| faulty.kind.clone()),
                input: inputs[p.index()].map(name),
                at: decision.as_ref().map(|(_, round)| EventTime::Round(*round)),
                output: decision.map(|(output, _)| AnyProblem::show(&output, &name)),
                further_outputs: 0,
                leads: None,
            }
        };
        self.experiment.group.processes().map(line).collect()
    }

    pub(crate) fn report(&self, command: &'static str, verdict: Verdict) -> VerificationReport {
        VerificationReport {
            rounds: self.last_round,
            faults: FaultModel { losses_max: 0, ..self.model }.name(),
            scope: self.scope(command),
            ..VerificationReport::new(self.experiment, command, verdict)
        }
    }

    /// Describes the bounds on bit flips and losses, and the protection against flips.
    fn scope(&self, command: &str) -> String {
        let FaultModel { flips_max, protection, .. } = self.model;
        let counted = (command == "check" && flips_max > 0)
            .then(|| format!("at most {}", plural(flips_max.into(), "flipped bit")));
        let losses = self.experiment.question.search.max_losses.filter(|_| command == "check");
        let lost = losses.map(|most| format!("at most {}", plural(most.into(), "lost message")));
        let code = (!protection.is_none()).then(|| format!("protected by {}", protection.name()));
        counted.into_iter().chain(lost).chain(code).collect::<Vec<_>>().join(", ")
    }

    pub(crate) fn judgment(&self, requirement: &Requirement<AnyProblem>) -> RequirementResult {
        RequirementResult {
            name: requirement.name,
            text: requirement.text,
            class: requirement.class,
            promised: !self.unpromised.contains(&requirement.name),
            verdict: Verdict::Holds,
            witnesses: Vec::new(),
            because: String::new(),
            remark: String::new(),
        }
    }
}

/// Returns the name of the protection against bit flips for a trace header; empty if there is none.
pub(crate) fn protection_name(protection: BitFlipProtection) -> String {
    if protection.is_none() { String::new() } else { protection.name() }
}

/// Converts input values to the type-erased form that the engine takes.
pub(crate) fn erase_inputs(inputs: &[Option<Value>]) -> Vec<Option<AnyData>> {
    inputs.iter().map(|input| input.map(AnyData::new)).collect()
}

/// Converts type-erased inputs back to values.
pub(crate) fn input_values(inputs: &[Option<AnyData>]) -> Vec<Option<Value>> {
    inputs.iter().map(|input| input.as_ref().map(|input| *input.get())).collect()
}

/// A finished round-based run with its verdicts and, if it was recorded, its trace.
pub(crate) struct TracedRoundsRun {
    pub(crate) finished: FinishedSynchronousRun<AnyRounds>,
    pub(crate) checked: Vec<CheckedRequirement<AnyProblem>>,
    pub(crate) trace: Option<Trace>,
}

fn specifies_process_faults(experiment: &ExperimentConfig) -> bool {
    let flip = |written: &crate::input::scripted_fault::ScriptedFault| {
        matches!(written, crate::input::scripted_fault::ScriptedFault::Flip { .. })
    };
    let named = !experiment.designated_faulty.is_empty() || experiment.faults_given;
    named || experiment.scripted_faults.iter().any(|(_, written)| !flip(written))
}

/// Returns true if a run is small enough to record: n * n * `last_round`, which bounds its number
/// of messages, is at most 400,000.
pub(crate) fn recordable(experiment: &ExperimentConfig, last_round: u16) -> bool {
    let n = u64::from(experiment.group.n);
    n * n * u64::from(last_round) <= 400_000
}

impl RoundsRunner<'_> {
    /// Returns the counterexample to show: that of the requirement with the highest display
    /// priority, then with the fewest faults and lost messages, then the first.
    pub(crate) fn best_finding<'f>(
        &self,
        findings: &'f [RoundsCounterexample<AnyRounds>],
    ) -> Option<&'f RoundsCounterexample<AnyRounds>> {
        findings.iter().min_by_key(|finding| {
            let name = self.requirements[finding.requirement].name;
            let rank = rank(self.experiment, name, !self.unpromised.contains(&name));
            (rank, finding.faults, finding.lost, finding.requirement)
        })
    }
}

/// Counts the faults of a counterexample by kind, as in `1 crash, 2 lies`.
pub(crate) fn describe_faults(finding: &RoundsCounterexample<AnyRounds>) -> String {
    let mut counts: Vec<(&str, &str, usize)> = Vec::new();
    for (_, fault) in &finding.run.script.faults {
        let (one, many) = match fault {
            RoundFault::Crash { .. } => ("crash", "crashes"),
            RoundFault::SendOmission { .. } | RoundFault::ReceiveOmission { .. } => {
                ("lost message", "lost messages")
            }
            RoundFault::Lie { message: None, .. } => ("silence", "silences"),
            RoundFault::Lie { .. } => ("lie", "lies"),
            RoundFault::FlipMessage { .. } | RoundFault::FlipState { .. } => {
                ("flipped bit", "flipped bits")
            }
        };
        match counts.iter_mut().find(|(known, _, _)| *known == one) {
            Some((_, _, count)) => *count += 1,
            None => counts.push((one, many, 1)),
        }
    }
    let phrases: Vec<String> = counts
        .iter()
        .map(|(one, many, count)| format!("{count} {}", if *count == 1 { one } else { many }))
        .collect();
    if phrases.is_empty() { "no fault at all".into() } else { phrases.join(", ") }
}

/// Returns the number of worker threads: as requested, or one per core. It is always 1 on
/// WebAssembly.
pub(crate) fn threads(requested: Option<usize>) -> usize {
    if cfg!(target_family = "wasm") {
        // WebAssembly cannot spawn threads, so all work is done on the main thread.
        return 1;
    }
    requested.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from)).max(1)
}

/// Returns a note for each Byzantine process that was detected in the trace, naming its accusers
/// and their evidence.
pub(crate) fn exposure_notes(trace: Option<&Trace>) -> Vec<String> {
    let mut caught: Vec<(u16, String, Vec<String>)> = Vec::new();
    for event in trace.iter().flat_map(|trace| &trace.events) {
        let EventKind::Expose { liar: accused, evidence } = &event.kind else { continue };
        let by = format!("p{}", event.process);
        match caught.iter_mut().find(|(known, what, _)| known == accused && what == evidence) {
            Some((_, _, witnesses)) if witnesses.contains(&by) => {}
            Some((_, _, witnesses)) => witnesses.push(by),
            None => caught.push((*accused, evidence.clone(), vec![by])),
        }
    }
    let line = |(accused, evidence, by): &(u16, String, Vec<String>)| {
        format!("p{accused} is caught by {}: it {evidence}.", by.join(" and "))
    };
    caught.iter().map(line).collect()
}
