//! A protocol set up for an experiment, its runs told as traces, and what is said of them.

mod random;

use std::time::Duration;

use quorate_catalogue::{ConfiguredRounds, run};
use quorate_checker::{Budget, Finding, Question};
use quorate_kernel::any::{Additions, AnyDatum, AnyProblem, AnyRounds, AnyRoundsConfig};
use quorate_kernel::{
    Breach, Faults, Ledger, Links, Problem, Process, ProcessSet, Requirement, Rounds, Value, named,
};
use quorate_protocols::Terms;
use quorate_semantics::{
    Adversary, Arena, Fault, Finished, Judgement, Model, Protection, Recorder, header_rules,
};
use quorate_trace::{Closing, Faulty, Header, Judged, SCHEMA, Special, Trace, VERSION, What};

use super::demands::{Demanded, demanded, rank};
use crate::input::experiment::Experiment;
use crate::report::{Judgment, ProcessLine, Report, Verdict, When};
use quorate_cli::failure::Failure;
use quorate_cli::text::plural;

/// The largest group for which the exhaustive search is tried.
pub(crate) const SEARCHED_MAX: u16 = 64;
/// How long a search, or a run, takes at most if no budget is given.
pub(crate) const CHECK_BUDGET: Duration = Duration::from_secs(600);

/// A protocol with everything that a run or a search of it needs.
pub(crate) struct RoundsRunner<'e> {
    pub(crate) experiment: &'e Experiment,
    pub(crate) protocol: Box<dyn ConfiguredRounds>,
    pub(crate) model: Model,
    pub(crate) last: u16,
    pub(crate) requirements: Vec<Requirement<AnyProblem>>,
    /// The names of those that are not promised in this model.
    pub(crate) unpromised: Vec<&'static str>,
    /// See [`Demanded::left_out`].
    pub(crate) left_out: Vec<&'static str>,
    /// The configuration of the protocol, with a guard and generic lies where it needs them.
    config: AnyRoundsConfig,
    /// False if there are traitors, and the protocol declares no lies for them.
    pub(crate) declares_lies: bool,
}

impl<'e> RoundsRunner<'e> {
    pub(crate) fn new(experiment: &'e Experiment) -> Result<Self, Failure> {
        let name = experiment.card.name;
        let configure = (experiment.code.in_rounds.as_ref())
            .ok_or_else(|| Failure::internal(format!("{name} is no protocol of rounds")))?;
        let protocol = experiment.set_up(|| configure(&experiment.setup()))?;
        let config = protocol.config();
        let group = experiment.group;
        let mut model = Model::of(group, experiment.faults);
        model.flips_max = experiment.flips;
        model.losses_max = experiment.losses;
        model.protection = experiment.protection;
        if experiment.flips > 0 && experiment.traitors.is_empty() && !names_faulty(experiment) {
            // A flipped bit is a fault of its own: nobody else fails unless that is asked for.
            (model.faults, model.faulty_max) = (Faults::None, 0);
        }
        let own = experiment.set_up(|| Ok(AnyRounds::rounds(group, config)))?;
        let last = experiment.rounds.unwrap_or(own);
        let late = experiment.written.iter().find(|(round, _)| *round > last);
        if let Some((round, _)) = late {
            return Err(Failure::usage(format!(
                "nothing can fail in round {round}: this run has {last} (more with --rounds)"
            )));
        }
        let links = if model.is_lossy() { Links::Lossy } else { Links::Strong };
        let terms = Terms { links, ..Terms::in_rounds(group, experiment.faults) };
        let dated = experiment.rounds.is_none();
        let demanded = demanded(experiment, AnyRounds::requirements(config), terms, dated)?;
        let Demanded { requirements, unpromised, left_out } = demanded;
        let config = config.with(experiment.additions());
        let mut new = Self {
            experiment,
            protocol,
            model,
            last,
            requirements,
            unpromised,
            left_out,
            config,
            declares_lies: true,
        };
        if let Some(lies) = new.generic_lies() {
            new.declares_lies = false;
            // What honest processes send has their signatures, which a traitor cannot forge.
            let lies = (!experiment.card.signed).then_some(lies);
            new.config = new.config.with(Additions { lies, ..experiment.additions() });
        }
        Ok(new)
    }

    pub(crate) fn arena(&self) -> Arena<'_, AnyRounds> {
        Arena {
            group: self.experiment.group,
            config: &self.config,
            last: self.last,
            flaw: self.experiment.flaw(),
        }
    }

    /// The inputs of a run.
    pub(crate) fn inputs(&self) -> Vec<Option<Value>> {
        self.experiment.run_inputs()
    }

    /// The inputs of a search: as given, or every value that each process may propose.
    pub(crate) fn all_inputs(&self) -> Vec<Vec<Option<Value>>> {
        let experiment = self.experiment;
        if let Some(given) = &experiment.inputs {
            return given.iter().map(|input| vec![*input]).collect();
        }
        let every: Vec<Option<Value>> = experiment.domain.values().map(Some).collect();
        let proposes = |p: Process| !experiment.card.one_input || p == experiment.special;
        let all = experiment.group.processes();
        all.map(|p| if proposes(p) { every.clone() } else { vec![None] }).collect()
    }

    pub(crate) fn question(&self, budget: Budget, symmetry: bool) -> Question<'_, AnyRounds> {
        let traitors: ProcessSet = self.experiment.traitors.iter().map(|(p, _)| *p).collect();
        Question {
            arena: self.arena(),
            model: self.model.clone(),
            inputs: self.all_inputs().iter().map(|options| given(options)).collect(),
            faulty: (!traitors.is_empty()).then_some(traitors),
            requirements: self.requirements.clone(),
            symmetry,
            budget,
        }
    }

    pub(crate) fn recorder(&self) -> Recorder {
        Recorder::new(
            self.experiment.group.n,
            self.experiment.names.clone(),
            &self.experiment.card.rules,
        )
    }

    /// One run with its record, told as a trace.
    pub(crate) fn told(
        &self,
        inputs: &[Option<Value>],
        faulty: ProcessSet,
        adversary: &mut dyn Adversary<AnyRounds>,
        reproduce: &str,
    ) -> Result<Told, Failure> {
        let recorder = recordable(self.experiment, self.last).then(|| self.recorder());
        let recorded = recorder.is_some();
        let finished = run(self.arena(), &self.model, &given(inputs), faulty, adversary, recorder)
            .map_err(Failure::usage)?;
        let judged = finished.judge(&self.requirements);
        let trace = recorded.then(|| self.trace(&finished, &judged, reproduce));
        Ok(Told { finished, judged, trace })
    }

    pub(crate) fn trace(
        &self,
        finished: &Finished<AnyRounds>,
        judged: &[Judgement<AnyProblem>],
        reproduce: &str,
    ) -> Trace {
        let experiment = self.experiment;
        let special = experiment.card.special;
        let special =
            special.map(|part| Special { process: experiment.special.0, part: part.into() });
        let header = Header {
            schema: SCHEMA.into(),
            version: VERSION,
            protocol: experiment.card.name.into(),
            problem: experiment.card.problem.into(),
            n: experiment.group.n,
            f: experiment.group.f,
            model: quorate_trace::Model {
                timing: "synchronous".into(),
                faults: self.model.word(),
                signed: experiment.card.signed,
                protection: protection_word(self.model.protection),
            },
            seed: experiment.seed,
            build: env!("CARGO_PKG_VERSION").into(),
            rounds: self.last,
            values: experiment.names.0.clone(),
            settings: experiment.settings.iter().cloned().collect(),
            mutant: experiment.mutant.as_ref().map(|piece| piece.id.clone()),
            special,
            rules: header_rules(&self.experiment.card.rules),
            faulty: self.faulty_list(finished),
            reproduce: reproduce.into(),
            time: None,
        };
        let violated = judged.iter().any(|judgement| judgement.breach.is_some());
        let closing = Closing {
            verdict: if violated { "violated" } else { "holds" }.into(),
            requirements: judged.iter().map(|one| self.told_judgement(one, finished)).collect(),
            rounds: finished.cost.rounds,
            messages: finished.cost.messages,
            bits: finished.cost.bits,
            done_at: None,
        };
        Trace { header, events: finished.events.clone(), closing }
    }

    pub(crate) fn told_judgement(
        &self,
        judgement: &Judgement<AnyProblem>,
        finished: &Finished<AnyRounds>,
    ) -> Judged {
        let breach = judgement.breach.as_ref();
        let witnesses: Vec<u16> =
            breach.map(|b| b.witnesses.iter().map(|p| p.0).collect()).unwrap_or_default();
        let shows = |p: &u16| {
            let of = |e: &&quorate_trace::Event| e.process == *p;
            let decision =
                |e: &&quorate_trace::Event| matches!(e.what, quorate_trace::What::Decide { .. });
            let input =
                |e: &&quorate_trace::Event| matches!(e.what, quorate_trace::What::Input { .. });
            let events = || finished.events.iter().filter(of);
            events().find(decision).or_else(|| events().find(input)).map(|event| event.i)
        };
        Judged {
            name: judgement.requirement.name.into(),
            text: judgement.requirement.text.into(),
            verdict: if breach.is_some() { "violated" } else { "holds" }.into(),
            events: witnesses.iter().filter_map(shows).collect(),
            witnesses,
            because: breach.map(|b| self.said(b)).unwrap_or_default(),
        }
    }

    /// What a breach shows, values by name.
    pub(crate) fn said(&self, breach: &Breach) -> String {
        named(&breach.text, &|value| self.experiment.names.of(value))
    }

    pub(crate) fn faulty_list(&self, finished: &Finished<AnyRounds>) -> Vec<Faulty> {
        let kind = match self.model.faults {
            Faults::Byzantine => "traitor",
            Faults::Crash => "crash",
            _ => "omission",
        };
        let failed = finished.end.faulty.iter().map(|p| (p, kind));
        let hit = finished.hit.iter().filter(|p| finished.end.correct(*p)).map(|p| (p, "flip"));
        failed.chain(hit).map(|(p, kind)| Faulty { process: p.0, kind: kind.into() }).collect()
    }

    pub(crate) fn processes(&self, inputs: &[Option<Value>], told: &Told) -> Vec<ProcessLine> {
        let faulty = self.faulty_list(&told.finished);
        let name = |value: Value| self.experiment.names.of(value);
        let decided = |p: Process| told.finished.ledger.decision(p);
        let line = |p: Process| {
            let kind = faulty.iter().find(|faulty| faulty.process == p.0);
            let decision = decided(p);
            ProcessLine {
                process: p.0,
                faulty: kind.is_some_and(|faulty| faulty.kind != "flip"),
                fault: kind.map(|faulty| faulty.kind.clone()),
                input: inputs[p.index()].map(name),
                at: decision.as_ref().map(|(_, round)| When::Round(*round)),
                output: decision.map(|(output, _)| AnyProblem::show(&output, &name)),
                more: 0,
                leads: None,
            }
        };
        self.experiment.group.processes().map(line).collect()
    }

    pub(crate) fn report(&self, command: &'static str, verdict: Verdict) -> Report {
        Report {
            rounds: self.last,
            faults: Model { losses_max: 0, ..self.model }.word(),
            scope: self.scope(command),
            ..Report::new(self.experiment, command, verdict)
        }
    }

    /// The bounds on flipped bits, and what protects against them.
    fn scope(&self, command: &str) -> String {
        let Model { flips_max, protection, .. } = self.model;
        let counted = (command == "check" && flips_max > 0)
            .then(|| format!("at most {}", plural(flips_max.into(), "flipped bit")));
        let losses = self.experiment.question.search.max_losses.filter(|_| command == "check");
        let lost = losses.map(|most| format!("at most {}", plural(most.into(), "lost message")));
        let code = (!protection.is_none()).then(|| format!("protected by {}", protection.word()));
        counted.into_iter().chain(lost).chain(code).collect::<Vec<_>>().join(", ")
    }

    pub(crate) fn judgment(&self, requirement: &Requirement<AnyProblem>) -> Judgment {
        Judgment {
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

/// The protection, as the header of a trace has it.
pub(crate) fn protection_word(protection: Protection) -> String {
    if protection.is_none() { String::new() } else { protection.word() }
}

/// What processes are given, without its type.
pub(crate) fn given(inputs: &[Option<Value>]) -> Vec<Option<AnyDatum>> {
    inputs.iter().map(|input| input.map(AnyDatum::new)).collect()
}

/// What processes were given in a run that was found.
pub(crate) fn values(inputs: &[Option<AnyDatum>]) -> Vec<Option<Value>> {
    inputs.iter().map(|input| input.as_ref().map(|input| *input.get())).collect()
}

/// A run that was made, and told.
pub(crate) struct Told {
    pub(crate) finished: Finished<AnyRounds>,
    pub(crate) judged: Vec<Judgement<AnyProblem>>,
    pub(crate) trace: Option<Trace>,
}

fn names_faulty(experiment: &Experiment) -> bool {
    let flip = |written: &crate::input::written::Written| {
        matches!(written, crate::input::written::Written::Flip { .. })
    };
    let named = !experiment.named.is_empty() || experiment.faults_given;
    named || experiment.written.iter().any(|(_, written)| !flip(written))
}

/// True if the record of a run is worth keeping: at most so many messages.
pub(crate) fn recordable(experiment: &Experiment, last: u16) -> bool {
    let n = u64::from(experiment.group.n);
    n * n * u64::from(last) <= 400_000
}

impl RoundsRunner<'_> {
    /// The violation to show: by rank, then fewest faults and lost messages, then the first.
    pub(crate) fn best<'f>(
        &self,
        findings: &'f [Finding<AnyRounds>],
    ) -> Option<&'f Finding<AnyRounds>> {
        findings.iter().min_by_key(|finding| {
            let name = self.requirements[finding.requirement].name;
            let rank = rank(self.experiment, name, !self.unpromised.contains(&name));
            (rank, finding.faults, finding.lost, finding.requirement)
        })
    }
}

/// What a run deviates by, in words.
pub(crate) fn deviations(finding: &Finding<AnyRounds>) -> String {
    let mut counts: Vec<(&str, &str, usize)> = Vec::new();
    for (_, fault) in &finding.run.script.faults {
        let (one, many) = match fault {
            Fault::Crash { .. } => ("crash", "crashes"),
            Fault::Omit { .. } | Fault::Miss { .. } => ("lost message", "lost messages"),
            Fault::Lie { said: None, .. } => ("silence", "silences"),
            Fault::Lie { .. } => ("lie", "lies"),
            Fault::FlipMessage { .. } | Fault::FlipState { .. } => ("flipped bit", "flipped bits"),
        };
        match counts.iter_mut().find(|(known, _, _)| *known == one) {
            Some((_, _, count)) => *count += 1,
            None => counts.push((one, many, 1)),
        }
    }
    let words: Vec<String> = counts
        .iter()
        .map(|(one, many, count)| format!("{count} {}", if *count == 1 { one } else { many }))
        .collect();
    if words.is_empty() { "no fault at all".into() } else { words.join(", ") }
}

/// The number of threads that work: those that were asked for, or one for each core.
pub(crate) fn threads(given: Option<usize>) -> usize {
    if cfg!(target_family = "wasm") {
        // No thread can be started there: all work is done on the first.
        return 1;
    }
    given.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from)).max(1)
}

/// Who is caught lying in a run, by whom, and by what evidence.
pub(crate) fn exposed(trace: Option<&Trace>) -> Vec<String> {
    let mut caught: Vec<(u16, String, Vec<String>)> = Vec::new();
    for event in trace.iter().flat_map(|trace| &trace.events) {
        let What::Expose { liar, evidence } = &event.what else { continue };
        let by = format!("p{}", event.process);
        match caught.iter_mut().find(|(known, what, _)| known == liar && what == evidence) {
            Some((_, _, witnesses)) if witnesses.contains(&by) => {}
            Some((_, _, witnesses)) => witnesses.push(by),
            None => caught.push((*liar, evidence.clone(), vec![by])),
        }
    }
    let line = |(liar, evidence, by): &(u16, String, Vec<String>)| {
        format!("p{liar} is caught by {}: it {evidence}.", by.join(" and "))
    };
    caught.iter().map(line).collect()
}
