//! A protocol that is configured for a network, with its workload and its random faults.

use std::sync::Arc;

use quorate_catalogue::{ConfiguredProtocol, ProposalSource, ProposalWorkload};
use quorate_kernel::any::{AnyMessage, AnyProtocol, Instrumentation};
use quorate_kernel::{
    Faults, Observations as _, Process, Protocol as _, Setup, Timing, Value, Violation,
};
use quorate_simulator::semantics::{FaultEvent, SynchronousRunCost, SystemModel};
use quorate_simulator::{
    CheckedRun, CounterexampleMinimiser, EnabledEvent, FaultPlanGenerator, MessageOutcome, NEVER,
    ProtocolInstance, RunOutcome, RunPlan, ScheduledEvent, ScriptedFaults, SimulatedRun,
    SimulationRunner, TraceRecorder,
};
use quorate_trace::text::TICKS_PER_MS;
use quorate_trace::validator::{CounterexampleKind, validate};
use quorate_trace::{Header, TimingAssumptions};

use crate::engine::stuck::what_repeats;
use crate::error::{Result, refuse};
use crate::evidence::{Counterexample, Evidence, Finding, OpenReason, Source};
use crate::experiment::{Experiment, Network, Required, Selection};
use crate::note::Note;
use crate::question::Method;
use crate::run::{ProcessSummary, Run, Status, Witness, fault_of};
use crate::script::{Event, Moment, Strategy};
use crate::text::text;

/// The fewest events before a run is given up, if the protocol declares no time to recover.
const EVENTS_MIN: u64 = 5_000;
/// The events of one attempt to minimise a run: a second or two.
const MINIMISE_EVENTS: u64 = 2_000_000;

/// The same for a library, to whose adapter most of them are new.
const LIBRARY_EVENTS: u64 = 50_000;

/// Simulates and searches the protocol of an experiment on its network.
pub struct NetworkRunner<'e> {
    /// The experiment that is simulated or searched.
    pub experiment: &'e Experiment,
    /// The protocol with its configuration.
    pub protocol: Arc<dyn ConfiguredProtocol>,
    /// The protocol with its requirements, its workload and its generator of faults.
    pub instance: ProtocolInstance<AnyProtocol, ProposalWorkload>,
    /// The requirements, in the order by which the engines number them.
    pub required: Vec<Required>,
    pub(super) network: &'e Network,
    /// Whether the lies are known. They are not if there are traitors, and the protocol does not
    /// say what they can send.
    pub(super) declares_lies: bool,
}

impl<'e> NetworkRunner<'e> {
    /// Configures the protocol.
    ///
    /// # Errors
    /// If the experiment is in synchronous rounds, or the protocol refuses it.
    pub fn new(experiment: &'e Experiment) -> Result<Self> {
        let Some(network) = &experiment.network else {
            refuse!(
                "in synchronous rounds all messages of a round arrive together: choose a network \
                    with `timing`"
            );
        };
        let (protocol, Selection { monitors, required, .. }) =
            experiment.configure_for_network()?;
        let mut instance = instantiate(experiment, network, &protocol);
        instance.requirements = monitors;
        let has_traitors = experiment.faults == Faults::Byzantine && experiment.group.f > 0;
        // The traitors of a library are always twins.
        let has_liars = has_traitors && !experiment.capabilities.has_opaque_states();
        let lies = has_liars.then(|| sampled_lies(experiment, network, &protocol)).flatten();
        let declares_lies = lies.is_none();
        // Messages of honest processes carry their signatures, which a traitor cannot forge.
        if !experiment.descriptor.signed {
            instance.config =
                instance.config.with(Instrumentation { lies, ..experiment.instrumentation() });
        }
        let new = Self { experiment, protocol, instance, required, network, declares_lies };
        new.check_requests().map(|()| new)
    }

    /// Refuses the requests that the protocol's problem does not have.
    fn check_requests(&self) -> Result<()> {
        let (experiment, mut inputs) = (self.experiment, self.experiment.run_inputs());
        for &(_, who, value) in &self.network.requests {
            let why = if experiment.descriptor.in_rounds {
                text!("begins with all its inputs: give them with `inputs`")
            } else if !experiment.proposes(who) {
                text!("takes an input only at {}", experiment.distinguished)
            } else if inputs[who.index()].replace(value).is_some() && self.decides_once() {
                text!("decides once, and {who} has two proposals: give one, and - in `inputs`")
            } else {
                continue;
            };
            refuse!("request" => "{} {why:text}", experiment.descriptor.name);
        }
        Ok(())
    }

    /// Returns the simulator, which draws and executes the plans of runs.
    pub fn simulator(&self) -> Box<dyn SimulationRunner + '_> {
        match self.declares_lies && !AnyProtocol::observes_states(&self.instance.config) {
            true => (self.experiment.code.runner)(self.instance.as_dyn()),
            // Only the type-erased configuration has the sampled lies and the properties.
            false => self.instance.as_dyn().runner(),
        }
    }

    /// Returns true if each process outputs a single decision.
    pub fn decides_once(&self) -> bool {
        let known = AnyProtocol::requirements(&self.instance.config);
        let has = |name| known.iter().any(|one| one.name == name);
        has("termination") && !has("log-agreement")
    }

    /// Returns an empty recorder of a run's events.
    pub fn recorder(&self) -> TraceRecorder {
        let (Experiment { names, .. }, rules) =
            (self.experiment, &self.experiment.descriptor.rules);
        TraceRecorder::new(self.instance.group.n, names.clone(), rules, self.decides_once())
    }

    /// Simulates a plan, and records its events.
    pub fn record(&self, plan: &RunPlan) -> Run {
        let simulate = |plan| self.instance.as_dyn().recorded(plan, self.recorder());
        let run = self.conclude(plan, simulate(plan));
        let is_violated =
            run.requirements.iter().any(|(_, status)| matches!(status, Status::Violated(_)));
        if self.experiment.question.method != Method::Run
            || !is_violated
            || !self.is_unfair(plan, &run)
        {
            return run;
        }
        let finite = RunPlan { cycle_start: None, ..plan.clone() };
        let mut prefix = simulate(&finite);
        prefix.outcome.end.complete = false;
        self.conclude(plan, prefix)
    }

    /// Returns true if a single run holds back for ever what must happen. It is then only the
    /// prefix of a run of its model.
    fn is_unfair(&self, plan: &RunPlan, run: &Run) -> bool {
        let count = |is_one: fn(&FaultEvent) -> bool| {
            plan.fault_events.iter().filter(|(_, fault)| is_one(fault)).count()
        };
        let holds_back = count(|fault| matches!(fault, FaultEvent::Cut { .. }))
            > count(|fault| matches!(fault, FaultEvent::Heal { .. }))
            || plan
                .message_outcomes
                .values()
                .any(|outcome| matches!(outcome, MessageOutcome::Arrives(NEVER..)));
        let since = plan.cycle_start.unwrap_or(plan.gst.midpoint(plan.end_time));
        let is_correct = |who: Process| {
            run.processes.get(who.index()).is_some_and(|process| process.fault.is_none())
        };
        let has_cycle = plan.cycle_start.is_some();
        let starves = |pending: &ScheduledEvent<AnyProtocol>| {
            pending.since <= since
                && match &pending.event {
                    EnabledEvent::Timer(who, ..) => {
                        is_correct(*who) && (has_cycle || pending.due >= NEVER)
                    }
                    EnabledEvent::Message(id, _) => {
                        is_correct(id.to) && has_cycle && pending.due < NEVER
                    }
                }
        };
        holds_back
            && run
                .trace
                .as_ref()
                .is_some_and(|trace| validate(trace, CounterexampleKind::Fair(since)).is_err())
            || (has_cycle || !plan.timers.is_empty())
                && self.instance.as_dyn().pending(plan).iter().any(starves)
    }

    /// Returns the evidence of a run of real processes, whose events are in `ran`.
    ///
    /// # Errors
    /// If more processes are scripted to fail than may.
    pub(crate) fn observed(&self, ran: SimulatedRun<AnyProtocol>) -> Result<Evidence> {
        let mut run = self.conclude(&self.plan()?, ran);
        run.trace.iter_mut().for_each(|trace| trace.header.observed = true);
        let mut evidence = Evidence::of_run(run, &Source::Observed);
        for (required, finding) in &mut evidence.findings {
            if self.experiment.properties.iter().any(|property| property.name == required.name) {
                *finding = Finding::Open(OpenReason::NoGlobalState);
            }
        }
        Ok(evidence)
    }

    fn conclude(&self, plan: &RunPlan, ran: SimulatedRun<AnyProtocol>) -> Run {
        let experiment = self.experiment;
        let checked = self.instance.check(&ran);
        let CheckedRun { outcome, violations, undecided } = &checked;
        let status = |index: usize| {
            let among = |all: &[(usize, Violation)]| {
                all.iter()
                    .find(|entry| entry.0 == index)
                    .map(|(_, violation)| Witness::new(experiment, violation))
            };
            among(violations)
                .map(Status::Violated)
                .or(among(undecided).map(Status::Pending))
                .unwrap_or(Status::Holds)
        };
        let process = |who: Process| {
            let is_named = plan.faulty.contains(&who)
                || plan.omitting.iter().any(|omission| omission.process == who);
            let omits = experiment.has_omissions() && (is_named || !outcome.hit.contains(who));
            let is_asked = plan.requests.iter().any(|request| request.process == who);
            let input = plan.inputs.get(who.index()).copied().flatten().filter(|_| is_asked);
            let output =
                ran.observations.decision(who).map(|(output, at)| (output, Moment::Time(at)));
            ProcessSummary::new(
                experiment,
                input,
                output,
                fault_of(who, omits, &outcome.end, &outcome.hit),
            )
        };
        let is_usual = plan.faults() == 0
            && plan.faulty.is_empty()
            && outcome.lost == 0
            && outcome.end.complete
            && experiment.question.subject.rounds.is_none()
            && !experiment.has_requests();
        let RunOutcome { messages, bits, .. } = *outcome;
        let mut notes = self.notes(plan, &checked);
        if let Some(events) = ran.events.as_ref().filter(|_| self.is_stuck_library(&checked)) {
            notes = vec![what_repeats(events, plan.gst)];
        }
        let rounds = outcome.rounds.unwrap_or(0).min(u16::MAX.into()) as u16;
        let run = Run {
            experiment: experiment.clone(),
            inputs: plan.inputs.clone(),
            plan: Some(plan.clone()),
            requirements: self
                .required
                .iter()
                .enumerate()
                .map(|(index, required)| (*required, status(index)))
                .collect(),
            processes: experiment.everyone().processes().map(process).collect(),
            cost: SynchronousRunCost { rounds, messages, items: messages, bits },
            formula: is_usual.then(|| self.protocol.cost(experiment.group, &plan.inputs)).flatten(),
            fired_rules: outcome.cited,
            misorders_timers: outcome.misorders_timers,
            is_untimely: outcome.is_untimely,
            is_given_up: self.is_given_up(plan, &checked) && !self.is_stuck_library(&checked),
            notes,
            trace: None,
        };
        let rounds =
            experiment.question.subject.last_round().filter(|_| experiment.descriptor.in_rounds);
        let header = Header {
            time: Some(self.assumptions(plan, outcome)),
            ..run.header(rounds.unwrap_or(0))
        };
        run.with_trace(header, ran.events, outcome.done_at)
    }

    fn assumptions(&self, plan: &RunPlan, outcome: &RunOutcome) -> TimingAssumptions {
        let (Experiment { question, names, .. }, model) = (self.experiment, &plan.model);
        let inputs = plan.inputs.iter().map(|input| input.map(|value| names.of(value)));
        let requests =
            question.script.iter().filter(|event| matches!(event, Event::Request { .. }));
        TimingAssumptions {
            ticks_per_ms: TICKS_PER_MS,
            delay_ticks: model.delay_ticks,
            gst: plan.gst,
            end_time: outcome.end.end_time,
            round_ticks: self.protocol.round_ticks(),
            links: model.links,
            fifo: model.fifo,
            no_duplicates: !model.duplicates,
            restarts: model.restarts,
            lossy_disks: model.lossy_disks,
            queues_self_messages: model.queues_self_messages,
            complete: outcome.end.complete,
            plan: plan.to_record(inputs.collect(), requests.map(Event::to_string).collect()),
        }
    }

    fn is_stuck_library(&self, CheckedRun { violations, .. }: &CheckedRun) -> bool {
        self.experiment.capabilities.has_opaque_states()
            && violations.iter().any(|(index, _)| self.required[*index].class.is_liveness())
    }

    /// Returns true if a run violates liveness only in that it was still busy when its time was up.
    /// The time to recover is a user's declaration, so such a run may only need longer.
    fn is_given_up(&self, plan: &RunPlan, checked: &CheckedRun) -> bool {
        !self.experiment.capabilities.trusts_declarations()
            && !checked.outcome.quiescent
            && plan.cycle_start.is_none()
            && checked.violations.iter().any(|(index, _)| self.required[*index].class.is_liveness())
    }

    fn notes(&self, plan: &RunPlan, checked: &CheckedRun) -> Vec<Note> {
        let CheckedRun { outcome, violations, undecided } = checked;
        let is_given_up = self.is_given_up(plan, checked);
        let is_early = !outcome.end.complete && !undecided.is_empty() && violations.is_empty();
        let notes = [
            (outcome.broken_assumptions > 0)
                .then_some(Note::LateMessages(outcome.broken_assumptions.into())),
            outcome.truncated.then_some(Note::Truncated(outcome.events)),
            is_given_up.then_some(Note::GivenUp(outcome.end.end_time)),
            is_early.then_some(Note::EndedEarly(outcome.end.end_time)),
        ];
        notes.into_iter().flatten().collect()
    }

    pub(super) fn ending(&self, plan: &RunPlan, requirement: usize) -> CounterexampleKind {
        match self.required[requirement].class.is_liveness() {
            true => CounterexampleKind::Fair(plan.cycle_start.unwrap_or(plan.gst)),
            false => CounterexampleKind::Prefix,
        }
    }

    /// Records a run of the simulator or the fuzzer that violates a requirement.
    pub(super) fn violation(
        &self,
        plan: &RunPlan,
        requirement: usize,
        source: Source,
    ) -> (Required, Finding) {
        let (run, ending) = (Arc::new(self.record(plan)), self.ending(plan, requirement));
        (self.required[requirement], Finding::Violated(Counterexample { run, ending, source }))
    }

    /// Returns a simpler run that violates the same requirement.
    ///
    /// Validating every candidate takes several times as long, so that is done only if minimising
    /// without it leaves the model.
    pub(super) fn minimised(&self, sampled: &RunPlan, requirement: usize) -> RunPlan {
        let (simulator, Required { name, class, .. }) =
            (self.simulator(), self.required[requirement]);
        let capabilities = self.experiment.capabilities;
        // The fuzzer knows no bounds on delays, so it would leave a synchronous model.
        if capabilities.has_opaque_states()
            && self.experiment.timing() == Timing::Asynchronous
            && self.experiment.question.script.events.is_empty()
            && let Some(plan) = self.fewest_steps(sampled, name)
        {
            return plan;
        }
        let keeps_given = |plan: &RunPlan| {
            let has = |&(who, how): &(Process, Strategy)| {
                plan.traitors.iter().any(|traitor| {
                    traitor.0 == who && (how == Strategy::Worst || traitor.1 == how.into())
                })
            };
            self.experiment.traitors.iter().all(has)
                && self.instance.plan_generator.scripted.are_in(plan)
                && (capabilities.trusts_declarations() || has_request_prefixes(plan, sampled))
        };
        let is_scripted = !self.network.scripted.fault_events.is_empty()
            || !self.network.scripted.message_outcomes.is_empty();
        let is_valid = |plan: &RunPlan| {
            let run = self.record(plan);
            let ending = if is_scripted {
                CounterexampleKind::Prefix
            } else {
                self.ending(plan, requirement)
            };
            keeps_given(plan)
                && run.violates(name)
                && run.trace.is_none_or(|trace| validate(&trace, ending).is_ok())
        };
        let events =
            if capabilities.has_opaque_states() { LIBRARY_EVENTS } else { MINIMISE_EVENTS };
        let attempts =
            [&keeps_given as &dyn Fn(&RunPlan) -> bool, &is_valid].into_iter().map(|admits| {
                CounterexampleMinimiser::new(&*simulator, (requirement, class), events)
                    .within(admits)
                    .minimise(sampled)
            });
        attempts.into_iter().find(|plan| is_valid(plan)).unwrap_or_else(|| sampled.clone())
    }
}

/// Returns true if each process's requests in `plan` are a prefix of its requests in `whole`.
fn has_request_prefixes(plan: &RunPlan, whole: &RunPlan) -> bool {
    let of = |plan: &RunPlan, who: Process| -> Vec<u32> {
        plan.requests.iter().filter(|one| one.process == who).map(|one| one.number).collect()
    };
    plan.requests.iter().all(|one| of(whole, one.process).starts_with(&of(plan, one.process)))
}

/// Returns the protocol with its workload and its generator of faults, and without requirements.
fn instantiate(
    experiment: &Experiment,
    network: &Network,
    protocol: &Arc<dyn ConfiguredProtocol>,
) -> ProtocolInstance<AnyProtocol, ProposalWorkload> {
    let (Experiment { question, traitors, .. }, setup, group) =
        (experiment, experiment.setup(), experiment.everyone());
    let generate =
        |inputs: Vec<Option<Value>>| quorate_catalogue::requests(&**protocol, &setup, &inputs);
    // Requests that come whatever the inputs are must not be added again.
    let unconditional = generate(vec![None; group.size()]);
    let mut scripted_requests = Vec::new();
    for &(at, process, value) in &network.requests {
        let own =
            generate(group.processes().map(|who| (who == process).then_some(value)).collect());
        let own = own.into_iter().filter(|request| !unconditional.contains(request));
        scripted_requests.extend(own.map(|(after, who, input)| (at + after, who, input)));
    }
    let inputs = match experiment.inputs {
        None if experiment.has_optional_requests() => {
            ProposalSource::Optional(experiment.input_kinds())
        }
        None if scripted_requests.is_empty() => ProposalSource::Random(experiment.input_kinds()),
        _ => ProposalSource::Fixed(experiment.run_inputs()),
    };
    let (recovery_ticks, mut scripted) = (protocol.recovery_ticks(group), network.scripted.clone());
    if let Some(round_ticks) = protocol.round_ticks() {
        scripted.fault_events =
            question.script.iter().flat_map(|event| event.faults(round_ticks)).collect();
    }
    if !experiment.capabilities.trusts_declarations()
        && recovery_ticks == Setup::RECOVERY_TICKS
        && scripted.end_time.is_none()
    {
        scripted.events_min = EVENTS_MIN;
    }
    let starts_together = protocol.needs_simultaneous_start() || question.model.requests_first;
    let plan_generator = FaultPlanGenerator {
        group,
        model: network.model.clone(),
        traitors: (!traitors.is_empty())
            .then(|| traitors.iter().map(|&(who, how)| (who, how.into())).collect()),
        late_requests: !starts_together && network.requests.is_empty(),
        recovery_ticks,
        scripted,
    };
    ProtocolInstance {
        group,
        config: protocol.config().with(experiment.instrumentation()),
        requirements: Vec::new(),
        deadline_ticks: protocol.deadline_ticks(group),
        plan_generator,
        workload: ProposalWorkload {
            protocol: Arc::clone(protocol),
            setup,
            inputs,
            scripted_requests,
        },
        mutation: experiment.mutation(),
        until: None,
    }
}

/// Returns what honest processes send in some runs, if the protocol declares no lies.
///
/// A script names a lie by its index. So the list must not depend on what differs between a
/// question and one of its runs: inputs, traitors and events.
fn sampled_lies(
    experiment: &Experiment,
    network: &Network,
    protocol: &Arc<dyn ConfiguredProtocol>,
) -> Option<Vec<AnyMessage>> {
    let mut plain = experiment.clone();
    (plain.inputs, plain.recorder) = (None, None);
    plain.traitors.clear();
    plain.question.script.events.clear();
    plain.question.model.requests_first = false;
    let model = SystemModel { flips_max: 0, ..network.model.clone() };
    let network = Network { model, scripted: ScriptedFaults::default(), ..network.clone() };
    instantiate(&plain, &network, protocol).as_dyn().generic_lies()
}
