//! A protocol that is configured for synchronous rounds, and its single runs.
//!
//! In a round every process sends its messages, and all of them arrive together. An *adversary*
//! chooses the faults of each round: it follows the script of a question, repeats a run that a
//! search has found, or draws at random. All end in [`RoundsRunner::record`], which fails if the
//! adversary leaves the model.
//!
//! A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//! honest one. A process is *hit* if one of its bits has flipped.
//!
//! Terms:
//!
//! - An *experiment* is a user's question, resolved for one protocol, group and model.
//! - A *script* is the list of events that a question gives, such as a crash or a request.
//! - A *flip* is a fault that changes one bit of a message or of a state.

use std::collections::BTreeMap;

use quorate_catalogue::ConfiguredRounds;
use quorate_checker::{RoundsQuestion, ScriptedRun, SearchBudget};
use quorate_kernel::any::{AnyData, AnyProblem, AnyRounds, AnyRoundsConfig, Instrumentation};
use quorate_kernel::{
    Faults, Observations as _, Process, ProcessSet, Requirement, Rounds as _, RunEnd, Value,
};
use quorate_simulator::semantics::{
    FaultModel, FinishedSynchronousRun, RoundAdversary, RoundSetup, RoundTraceRecorder,
    before_decision, check_requirements, outputs_to_try, tested_requirements,
};
use quorate_trace::text::grouped;

use crate::engine::scripted_adversary::ScriptedAdversary;
use crate::error::{Error, Result, refuse};
use crate::experiment::{Experiment, Required, Selection};
use crate::question::Question;
use crate::run::{Monitored, ProcessSummary, Run, Witness, fault_of};
use crate::script::Moment;
use crate::task::Task;
use crate::verdict::{Note, Survival};

/// The most correct processes, and the most faulty ones, whose decision is varied to learn which
/// requirements a run has exercised.
const EXAMINED_MAX: usize = 2;
/// The most messages of one run.
const MESSAGES_MAX: u64 = 100_000_000_000;
/// The most messages of a run whose events are recorded.
const RECORDED_MESSAGES_MAX: u64 = 400_000;

/// Runs and searches the protocol of an experiment in synchronous rounds.
pub struct RoundsRunner<'e> {
    /// The experiment that is run or searched.
    pub experiment: &'e Experiment,
    /// The protocol with its configuration.
    pub protocol: Box<dyn ConfiguredRounds>,
    /// The faults that a run may have.
    pub model: FaultModel,
    /// The number of rounds of a run.
    pub last_round: u16,
    /// The requirements, in the order by which the engines number them.
    pub required: Vec<Required>,
    /// The monitors of the requirements in `required`.
    pub monitors: Vec<Requirement<AnyProblem>>,
    /// The configuration, with what the engines add to it.
    config: AnyRoundsConfig,
    /// Whether the lies are known. They are not if there are traitors, and the protocol does not
    /// say what they can send.
    pub(super) declares_lies: bool,
}

/// Converts inputs to the type-erased form that the engines take.
pub fn erase_inputs(inputs: &[Option<Value>]) -> Vec<Option<AnyData>> {
    inputs.iter().map(|input| input.map(AnyData::new)).collect()
}

impl<'e> RoundsRunner<'e> {
    /// Configures the protocol.
    ///
    /// # Errors
    /// If it has no rounds, or refuses the experiment.
    pub fn new(experiment: &'e Experiment) -> Result<Self> {
        let (protocol, Selection { monitors, required, .. }) = experiment.configure_for_rounds()?;
        let Question { subject, script, .. } = &experiment.question;

        let model = experiment.fault_model();
        if model.is_lossy() && (experiment.has_omissions() || model.flips_max > 0) {
            refuse!("links" => "lossy links in rounds go with crashes and traitors, and not with \
                omissions or flipped bits: leave those out (`omit-receive` loses one message)");
        }
        if model.faults == Faults::Crash && !script.faulty(model.is_lossy()).is_empty() {
            refuse!("faulty" => "in rounds a process is faulty once it crashes, so it cannot be \
                marked faulty in advance: take `crash`");
        }

        let usual_rounds =
            experiment.set_up(|| Ok(AnyRounds::rounds(experiment.group, protocol.config())))?;
        let last_round = subject.last_round().unwrap_or(usual_rounds);
        for event in script.iter() {
            if let Some(round) = event.moment()
                && round > Moment::Round(last_round)
            {
                refuse!(event.kind() => "nothing can fail in round {round}: this run has \
                    {last_round} (more with `rounds`)");
            }
        }

        let config = protocol.config().with(experiment.instrumentation());
        let mut runner = Self {
            experiment,
            protocol,
            model,
            last_round,
            required,
            monitors,
            config,
            declares_lies: true,
        };
        if let Some(lies) = runner.generic_lies() {
            runner.declares_lies = false;
            // Messages of honest processes carry their signatures, which a traitor cannot forge.
            let lies = (!experiment.descriptor.signed).then_some(lies);
            runner.config =
                runner.config.with(Instrumentation { lies, ..experiment.instrumentation() });
        }
        Ok(runner)
    }

    /// Returns the setup that all runs of the experiment share.
    pub fn arena(&self) -> RoundSetup<'_, AnyRounds> {
        let group = self.experiment.group;
        let mutation = self.experiment.mutation();
        RoundSetup { group, config: &self.config, last: self.last_round, mutation }
    }

    /// Returns for each process the inputs that a search tries: the given one, or every value.
    pub fn all_inputs(&self) -> Vec<Vec<Option<Value>>> {
        let Experiment { inputs, group, domain, .. } = self.experiment;
        let options = |who: Process| match inputs {
            Some(given) => vec![given[who.index()]],
            None if self.experiment.proposes(who) => domain.values().map(Some).collect(),
            None => vec![None],
        };
        group.processes().map(options).collect()
    }

    /// Returns the question in the checker's terms.
    pub fn question(&self, budget: SearchBudget, symmetry: bool) -> RoundsQuestion<'_, AnyRounds> {
        let traitors: ProcessSet = self.experiment.traitors.iter().map(|(who, _)| *who).collect();
        RoundsQuestion {
            arena: self.arena(),
            model: self.model.clone(),
            inputs: self.all_inputs().iter().map(|options| erase_inputs(options)).collect(),
            faulty: (!traitors.is_empty()).then_some(traitors),
            requirements: self.monitors.clone(),
            symmetry,
            budget,
        }
    }

    /// Returns true if a run has few enough messages to keep its trace in memory.
    pub(super) fn is_recordable(&self) -> bool {
        u64::from(self.experiment.group.n).pow(2) * u64::from(self.last_round)
            <= RECORDED_MESSAGES_MAX
    }

    /// Makes the one run that the question scripts.
    pub(super) fn run(&self) -> Result<Run> {
        let group = self.experiment.group;
        let n = u64::from(group.n);
        let rounds = u64::from(self.last_round);
        let formula = self.protocol.cost(group, &self.experiment.run_inputs());
        let messages = formula.map_or(n * n * rounds, |cost| cost.messages);
        if messages.saturating_add(n * rounds) > MESSAGES_MAX {
            let [messages, rounds, max] =
                [messages, rounds, MESSAGES_MAX].map(|number| grouped(number.into()));
            refuse!(
                "this run would send {messages} messages in {rounds} rounds, and a run is made of \
                    at most {max}: take a smaller n or f"
            );
        }

        let mut run = self.run_with_worst_traitors()?;
        let has_flipped = run.notes.iter().any(|note| matches!(note, Note::Flip { .. }));
        if self.experiment.flips > 0 && !has_flipped {
            run.notes.push(Note::NoFlip);
        }
        Ok(run)
    }

    /// Returns the processes that are faulty from the start of the run that `given` scripts.
    fn faulty_in(&self, given: &Experiment) -> ProcessSet {
        let scripted = given.question.script.faulty(self.model.is_lossy());
        let traitors = given.traitors.iter().map(|traitor| traitor.0);
        scripted.iter().chain(traitors).chain(given.silent_traitors().iter()).collect()
    }

    /// Makes the run with the inputs, the traitors, the script and the seed of `given`.
    pub(super) fn follow(&self, given: &Experiment) -> Result<Run> {
        let faulty = self.faulty_in(given);
        let run = self.record(given.run_inputs(), faulty, &mut ScriptedAdversary::new(given));
        run.map_err(|why| {
            if given.is_time_up() {
                return Error::Unfinished(why);
            }
            // The engine does not say which event it has refused, so the last one is blamed.
            let key = given.question.script.iter().next_back().map(|event| event.kind());
            Error::Question { key, text: why.into() }
        })
    }

    /// Returns the labels of the possible lies, for the first lie of the script whose label is not
    /// among them.
    pub(super) fn offered_lies(&self) -> Result<Vec<String>> {
        let given = self.experiment;
        let mut adversary = ScriptedAdversary::new(given);
        let faulty = self.faulty_in(given);
        match self.record(given.run_inputs(), faulty, &mut adversary) {
            Ok(_) => Ok(Vec::new()),
            Err(why) => adversary.offered.take().ok_or_else(|| Error::question(why)),
        }
    }

    /// Repeats a run that an engine has found.
    pub(super) fn replay(&self, found: &ScriptedRun<AnyRounds>) -> Result<Run> {
        let inputs =
            found.inputs.iter().map(|input| input.as_ref().map(|data| *data.get())).collect();
        let run = self.record(inputs, found.faulty.clone(), &mut found.script.clone());
        run.map_err(|why| {
            Error::Defect(format!("a run that was found is outside the model ({why})"))
        })
    }

    /// Returns the set of the requirements that a run with these `inputs` could have violated. It
    /// has all of them unless the question is about this one run.
    fn exercised_by(
        &self,
        done: &FinishedSynchronousRun<AnyRounds>,
        inputs: &[Option<Value>],
    ) -> u64 {
        let all = (1 << self.monitors.len()) - 1;
        if self.experiment.task != Task::Run {
            return all;
        }
        self.exercised_among(all, done, &erase_inputs(inputs))
    }

    /// Returns those of a set of requirements that a run with these `inputs` could have violated.
    pub(super) fn exercised_among(
        &self,
        all: u64,
        done: &FinishedSynchronousRun<AnyRounds>,
        inputs: &[Option<AnyData>],
    ) -> u64 {
        let Experiment { group, domain, .. } = *self.experiment;
        let (observations, end) = (&done.observations, &done.end);
        let decisions = group.processes().filter_map(|who| observations.decision(who));
        let outputs = outputs_to_try(decisions.map(|(output, _)| output), (group, domain));
        let mut exercised = tested_requirements(&self.monitors, all, (observations, end), &outputs);

        // The correct processes are alike for this purpose, and a large group has thousands.
        let correct = group.processes().filter(|who| end.correct(*who));
        let faulty = group.processes().filter(|who| !end.correct(*who));
        for who in correct.take(EXAMINED_MAX).chain(faulty.take(EXAMINED_MAX)) {
            let blank = AnyRounds::observations(&self.config, group);
            let before = before_decision::<AnyProblem>(blank, (observations, end), inputs, who);
            exercised |=
                tested_requirements(&self.monitors, all & !exercised, (&before, end), &outputs);
        }
        exercised
    }

    /// Makes the run that an adversary chooses.
    ///
    /// # Errors
    /// If the adversary leaves the model.
    pub fn record(
        &self,
        inputs: Vec<Option<Value>>,
        faulty: ProcessSet,
        adversary: &mut dyn RoundAdversary<AnyRounds>,
    ) -> Result<Run, String> {
        let experiment @ Experiment { group, names, question, .. } = self.experiment;
        let recorder = self
            .is_recordable()
            .then(|| RoundTraceRecorder::new(group.n, names.clone(), &experiment.descriptor.rules));
        let done = quorate_catalogue::run(
            self.arena(),
            &self.model,
            &erase_inputs(&inputs),
            faulty.clone(),
            adversary,
            recorder,
        )?;

        let exercised = self.exercised_by(&done, &inputs);
        let statuses = done.check(&self.monitors).into_iter().zip(0..).map(|(checked, index)| {
            match checked.violation {
                Some(violation) => Monitored::Violated(Witness::new(experiment, &violation)),
                None if exercised >> index & 1 == 0 => Monitored::Vacuous,
                None => Monitored::Holds,
            }
        });
        let process = |who: Process| {
            let decision = done.observations.decision(who);
            let output = decision.map(|(value, round)| (value, Moment::Round(round as u16)));
            let omits = experiment.has_omissions() && faulty.contains(who);
            let fault = fault_of(who, omits, &done.end, &done.hit);
            ProcessSummary::new(experiment, inputs[who.index()], output, fault)
        };
        // The protocol's formula for its cost is about a whole run without faults.
        let is_usual =
            done.end.faulty.is_empty() && done.hit.is_empty() && question.subject.rounds.is_none();

        let run = Run {
            experiment: experiment.clone(),
            plan: None,
            misorders_timers: false,
            is_given_up: false,
            is_untimely: false,
            requirements: self.required.iter().copied().zip(statuses).collect(),
            processes: group.processes().map(process).collect(),
            cost: done.cost,
            formula: if is_usual { self.protocol.cost(*group, &inputs) } else { None },
            fired_rules: done.cited,
            notes: if done.hit.is_empty() { Vec::new() } else { self.flip_notes(&done) },
            trace: None,
            inputs,
        };
        let header = run.header(self.last_round);
        let events = if done.events.is_empty() { None } else { Some(done.events) };
        Ok(run.with_trace(header, events, None))
    }

    /// Says which requirements survive a flipped bit, and which only if its process counts as
    /// faulty.
    fn flip_notes(&self, done: &FinishedSynchronousRun<AnyRounds>) -> Vec<Note> {
        let spared = RunEnd {
            faulty: done.end.faulty.iter().chain(done.hit.iter()).collect(),
            ..done.end.clone()
        };
        let without_hit = check_requirements(&self.monitors, &done.observations, &spared);
        let hit = self.experiment.names.list(done.hit.iter());

        let mut names = BTreeMap::<_, Vec<_>>::new();
        for (strict, lenient) in done.check(&self.monitors).iter().zip(&without_hit) {
            let survival = match (&strict.violation, &lenient.violation) {
                (None, _) => Survival::Everywhere(hit.clone()),
                (Some(_), None) => Survival::Elsewhere(hit.clone()),
                (Some(_), Some(_)) => Survival::Nowhere,
            };
            names.entry(survival).or_default().push(strict.requirement.name);
        }
        names
            .into_iter()
            .map(|(survival, requirements)| Note::Flip { survival, requirements })
            .collect()
    }
}
