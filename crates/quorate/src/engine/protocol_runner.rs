//! A type-erased message-passing protocol, with the operations that the commands need: simulate
//! and search.

use std::sync::Arc;

use quorate_catalogue::{ConfiguredProtocol, ProposalSource, ProposalWorkload, requests};
use quorate_checker::network::{self, NetworkSearchResult};
use quorate_kernel::any::{
    AnyMessage, AnyProblem, AnyProtocol, Instrumentation, NO_SUCH_PROCESS, is_no_panic,
};
use quorate_kernel::{
    Bits, Claim, Cost, Faults, Group, Message, Observations, Problem, Process, Protocol,
    Requirement, RequirementClass, Rule, Setup, TailProbability, Timing, Value, humanise,
};
use quorate_protocols::{SystemAssumptions, claim_applies};
use quorate_simulator::semantics::{ByzantineStrategy, LieChoice, SystemModel};
use quorate_simulator::{
    ByzantineTwin, CheckedRun, DataSizesInBits, EnabledEvent, FaultPlanGenerator, MessageId,
    ProtocolInstance, RunBounds, RunPlan, ScheduledEvent, ScheduledRequest, ScriptedFaults,
    SimulatedRun, SimulationRunner, TraceRecorder, TypeErasedInstance,
};
use quorate_trace::Event;

use super::requirement_selection::{SelectedRequirements, select_requirements};
use crate::input::experiment::ExperimentConfig;
use crate::input::message_script::message_id_text;
use crate::input::option_parsers::ticks_text;
use crate::input::scripted_fault::TraitorBehaviour;
use crate::input::timed_options::{TimedNetworkModel, value_of};
use quorate_cli::command_error::CommandError;

/// The maximum number of processes in a message-passing simulation.
const PROCESSES_MAX: u16 = 2_000;

/// The minimum number of events before a run is abandoned, if the protocol declares no recovery
/// time.
const EVENTS_MIN: u64 = 5_000;

/// The name, description and class (such as safety or liveness) of a requirement, independent of
/// its problem's type.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RequirementInfo {
    pub(crate) name: &'static str,
    pub(crate) text: &'static str,
    pub(crate) class: RequirementClass,
    /// True if the protocol claims to satisfy the requirement in the selected fault and timing
    /// model.
    pub(crate) promised: bool,
}

/// A pending delivery or timeout, with the command-line option that makes it the next event.
pub(crate) struct PendingEvent {
    /// The time at which the event occurs if it is not rescheduled, in ticks.
    pub(crate) due: u64,
    pub(crate) text: String,
    pub(crate) option: &'static str,
    pub(crate) value: String,
}

/// A simulated run with its verdicts, decisions and recorded events.
pub(crate) struct RecordedRun {
    pub(crate) checked: CheckedRun,
    /// Each process's first output, formatted for display, and its time in ticks.
    pub(crate) decisions: Vec<Option<(String, u64)>>,
    pub(crate) events: Option<Vec<Event>>,
}

/// A configured message-passing protocol, with its requirements, workload and fault sampler.
pub(crate) struct ProtocolRunner<'e> {
    experiment: &'e ExperimentConfig,
    protocol: Arc<dyn ConfiguredProtocol>,
    instance: ProtocolInstance<AnyProtocol, ProposalWorkload>,
    /// The names of the checked requirements that the protocol does not claim to satisfy in the
    /// selected model.
    unpromised: Vec<&'static str>,
    /// The names of the requirements that the protocol claims only in other models and that are not
    /// checked. See [`SelectedRequirements::left_out`].
    pub(crate) left_out: Vec<&'static str>,
    /// False if the model has Byzantine processes and the protocol does not declare the messages
    /// that they may send.
    pub(crate) declares_lies: bool,
}

/// Returns the inputs of a single run. If timed requests are scripted, there are no default inputs.
pub(crate) fn inputs(experiment: &ExperimentConfig) -> Vec<Option<Value>> {
    let has_requests = experiment.timed.as_ref().is_some_and(|timed| !timed.requests.is_empty());
    match experiment.inputs.is_none() && has_requests {
        true => vec![None; experiment.group.size()],
        false => experiment.run_inputs(),
    }
}

impl<'e> ProtocolRunner<'e> {
    /// Configures the message-passing protocol that `experiment` names and selects the requirements
    /// to check.
    pub(crate) fn new(experiment: &'e ExperimentConfig) -> Result<Self, CommandError> {
        let timed = experiment.timed.as_ref().ok_or_else(|| {
            CommandError::internal("a message-passing run needs a timed experiment")
        })?;
        reject_large_group(experiment.group)?;
        let protocol = experiment.set_up(|| configured(experiment))?;
        let protocol: Arc<dyn ConfiguredProtocol> = protocol.into();
        let group = experiment.group;
        let deadline_ticks = protocol.deadline_ticks(group);
        let conditions = &timed.conditions;
        // Scripted clock faults void the claims that rely on synchrony.
        let clocks =
            timed.scripted.fault_events.iter().any(|(_, fault_event)| fault_event.is_clock_fault());
        let timing =
            if clocks { conditions.timing.max(Timing::Partial) } else { conditions.timing };
        let terms = SystemAssumptions {
            group,
            faults: experiment.faults,
            timing,
            links: conditions.links,
            restarts: conditions.restarts,
        };
        let has_deadline = deadline_ticks.is_some();
        let known = AnyProtocol::requirements(protocol.config());
        let SelectedRequirements { requirements, unpromised, left_out } =
            select_requirements(experiment, known, terms, has_deadline)?;
        let workload = workload(experiment, timed, Arc::clone(&protocol))?;
        let mut instance = ProtocolInstance {
            group,
            config: protocol.config().with(experiment.additions()),
            requirements,
            deadline_ticks,
            plan_generator: fault_sampler(experiment, timed, &*protocol),
            workload,
            mutation: experiment.mutation(),
        };
        let has_traitors = conditions.faults == Faults::Byzantine && conditions.faulty_max > 0;
        let lies = match has_traitors {
            true => generic_lies(experiment, timed, &protocol, &instance)?,
            false => None,
        };
        let declares_lies = lies.is_none();
        // Messages of honest processes carry their signatures, which a traitor cannot forge.
        if !experiment.descriptor.signed {
            instance.config =
                instance.config.with(Instrumentation { lies, ..experiment.additions() });
        }
        Ok(Self { experiment, protocol, instance, unpromised, left_out, declares_lies })
    }

    /// Returns the simulator instance that generates and executes seeded runs of this protocol.
    pub(crate) fn runner(&self) -> Box<dyn SimulationRunner + '_> {
        match self.declares_lies {
            true => (self.experiment.code.runner)(self.instance.as_dyn()),
            // Only the type-erased configuration carries the generic lies.
            false => self.instance.as_dyn().runner(),
        }
    }

    /// Returns the protocol with its model, workload and requirements.
    pub(crate) fn instance(&self) -> TypeErasedInstance<'_> {
        self.instance.as_dyn()
    }

    /// Returns the requirements that the protocol claims for exactly this group, model and
    /// settings, as a bit mask, or `None` if it claims none. Where it claims any, it must not
    /// panic.
    pub(crate) fn claimed(&self) -> Option<u64> {
        let (experiment, model) = (self.experiment, &self.instance.plan_generator.model);
        let SystemModel { faults, timing, links, restarts, .. } = *model;
        let terms = SystemAssumptions { group: experiment.group, faults, timing, links, restarts };
        let holds = |it: &&Claim| claim_applies(it, terms) && it.applies_with(&experiment.settings);
        let claims = experiment.descriptor.claims.iter().filter(holds);
        let mask = |counts: &dyn Fn(&str) -> bool| -> u64 {
            let all = self.instance.requirements.iter().enumerate();
            all.filter(|(_, one)| counts(one.name)).map(|(at, _)| 1 << at).sum()
        };
        let claimed = mask(&|name| claims.clone().any(|claim| claim.requirement == name));
        (claimed != 0).then(|| claimed | mask(&is_no_panic))
    }

    /// Simulates the run that `plan` describes as far as it stays within the bounds of a search.
    /// Returns the truncated plan and the run's verdicts.
    pub(crate) fn run_within(
        &self,
        plan: RunPlan,
        bounds: RunBounds,
        events_max: u64,
    ) -> Option<(RunPlan, CheckedRun)> {
        let (plan, ran) = self.instance.as_dyn().run_within(plan, bounds, events_max)?;
        Some((plan, self.instance.check(&ran)))
    }

    /// Returns the minimum number of events that a run executes before it may be abandoned at its
    /// end time. See [`RunPlan::events_min`].
    pub(crate) fn events_min(&self) -> u64 {
        self.instance.plan_generator.scripted.events_min
    }

    /// Returns the requirements (safety and liveness properties) that are checked in each run of
    /// the protocol.
    pub(crate) fn requirements(&self) -> Vec<RequirementInfo> {
        let info = |r: &Requirement<AnyProblem>| RequirementInfo {
            name: r.name,
            text: r.text,
            class: r.class,
            promised: !self.unpromised.contains(&r.name),
        };
        self.instance.requirements.iter().map(info).collect()
    }

    /// Returns the named rules of the protocol's pseudocode, which its steps cite in traces and
    /// coverage reports.
    pub(crate) fn rules(&self) -> &[Rule] {
        &self.experiment.descriptor.rules
    }

    /// Returns the problem's name, and whether each process outputs a single decision.
    pub(crate) fn problem(&self) -> (&'static str, bool) {
        let known = AnyProtocol::requirements(&self.instance.config);
        let has = |name: &str| known.iter().any(|one| one.name == name);
        (self.experiment.descriptor.problem, has("termination") && !has("log-agreement"))
    }

    /// Returns true if the protocol assumes signed messages, which Byzantine processes cannot
    /// forge.
    pub(crate) fn signed(&self) -> bool {
        self.experiment.descriptor.signed
    }

    /// Returns the time after the last fault, in ticks, by which all liveness obligations must be
    /// met.
    pub(crate) fn recovery_ticks(&self) -> u64 {
        self.instance.plan_generator.recovery_ticks
    }

    /// Returns the duration of a round in ticks, if the protocol is synchronous.
    pub(crate) fn round_ticks(&self) -> Option<u64> {
        self.protocol.round_ticks()
    }

    /// Returns the client requests that result from the processes' inputs and from those of the
    /// twins (honest copies that act as one Byzantine process), plus the scripted requests.
    pub(crate) fn requests(
        &self,
        inputs: &[Option<Value>],
        twins: &[ByzantineTwin],
    ) -> Vec<ScheduledRequest> {
        self.instance.requests(inputs, twins)
    }

    /// Simulates the run that `plan` describes and records its events.
    pub(crate) fn recorded(&self, plan: &RunPlan, recorder: TraceRecorder) -> RecordedRun {
        self.to_recorded(self.instance.as_dyn().recorded(plan, recorder))
    }

    /// Evaluates the requirements on a finished run and formats its decisions.
    pub(crate) fn to_recorded(&self, ran: SimulatedRun<AnyProtocol>) -> RecordedRun {
        let name = |value: Value| self.experiment.names.of(value);
        let first = |p: Process| {
            let decision = ran.observations.decision(p);
            decision.map(|(output, at)| (AnyProblem::show(&output, &name), at))
        };
        let decisions = self.experiment.group.processes().map(first).collect();
        RecordedRun { checked: self.instance.check(&ran), decisions, events: ran.events }
    }

    /// Resolves the text of a scripted Byzantine message into the choice that replaces the honest
    /// message `message_id`. Empty text means silence.
    pub(crate) fn resolve_lie(
        &self,
        plan: &RunPlan,
        message_id: MessageId,
        wanted: &str,
    ) -> Result<LieChoice, CommandError> {
        if wanted.is_empty() {
            return Ok(LieChoice::Silence);
        }
        let names = &self.experiment.names;
        let domain = AnyProtocol::domain(&self.instance.config);
        let offered = self
            .instance
            .as_dyn()
            .available_lies(plan, message_id)
            .ok_or_else(|| never_sent(message_id))?;
        let label = |message: &AnyMessage| message.label(&|value| names.of(value));
        let plain = |message: &AnyMessage| message.label(&|value| value.to_string());
        let mut lies = offered.lies.iter();
        let named = lies.clone().find(|(_, message)| label(message) == wanted);
        if let Some((lie_index, _)) =
            named.or_else(|| lies.find(|(_, message)| plain(message) == wanted))
        {
            return Ok(LieChoice::Index(lie_index.clone()));
        }
        let width = offered.honest.bits(domain);
        let flipped = (0..width).find(|bit| {
            let mut corrupted = offered.honest.clone();
            corrupted.flip(*bit, domain);
            label(&corrupted) == wanted || plain(&corrupted) == wanted
        });
        if let Some(bit) = flipped {
            return Ok(LieChoice::bit_flip(bit, width));
        }
        let some: Vec<String> =
            offered.lies.iter().take(8).map(|(_, message)| label(message)).collect();
        let (who, to, id_text) = (message_id.from, message_id.to, message_id_text(message_id));
        let truth = label(&offered.honest);
        Err(CommandError::usage(if some.is_empty() {
            format!(
                "{who} has no lie for {to} in place of {id_text} ({truth:?}): give an empty value \
                 for silence"
            )
        } else {
            let list = some.join("; ");
            format!(
                "{who} cannot say {wanted:?} to {to} in place of {id_text} ({truth:?}); it can say \
                 {list}"
            )
        }))
    }

    /// Returns the deliveries and timeouts that are pending at the end of the run that `plan`
    /// describes.
    pub(crate) fn pending(&self, plan: &RunPlan) -> Vec<PendingEvent> {
        let names = &self.experiment.names;
        let at = plan.end_time + 1;
        let describe = |ScheduledEvent { due, since, event: what }: ScheduledEvent<AnyProtocol>| {
            let after = ticks_text(at - since);
            let (text, option, value) = match what {
                EnabledEvent::Message(message_id, message) => (
                    format!(
                        "{} gets {} from {}",
                        message_id.to,
                        message.label(&|value| names.of(value)),
                        message_id.from
                    ),
                    "--message",
                    format!("{}={after}", message_id_text(message_id)),
                ),
                EnabledEvent::Timer(who, number, timer) => (
                    format!(
                        "timer {} of {who} fires",
                        humanise(&timer, &|v| names.of(v)).trim_start_matches("timer ")
                    ),
                    "--timeout",
                    format!("{who}#{number}={after}"),
                ),
            };
            PendingEvent { due, text, option, value }
        };
        self.instance.as_dyn().pending(plan).into_iter().map(describe).collect()
    }

    /// Returns the sizes of the simulated data, such as process states and messages, at the end of
    /// the run that `plan` describes.
    pub(crate) fn sizes(&self, plan: &RunPlan) -> DataSizesInBits {
        self.instance.as_dyn().sizes(plan)
    }

    /// Returns the expected cost of a fault-free run, if the protocol declares it.
    pub(crate) fn cost(&self, inputs: &[Option<Value>]) -> Option<Cost> {
        self.protocol.cost(self.instance.group, inputs)
    }

    /// Returns true if a requirement depends on whether messages were lost.
    pub(crate) fn counts_losses(&self) -> bool {
        self.experiment.descriptor.counts_losses
    }

    /// Returns the names of the requirements that may be checked for one sender's multicasts at a
    /// time.
    pub(crate) fn per_sender(&self) -> &'static [&'static str] {
        self.protocol.per_sender()
    }

    /// Returns true if a requirement depends on when a process crashed.
    pub(crate) fn watches_crashes(&self) -> bool {
        self.experiment.descriptor.watches_crashes
    }

    /// Model-checks the protocol, resuming from the checkpoint `saved` if given.
    pub(crate) fn explore(
        &self,
        options: &network::NetworkSearchOptions,
        saved: Option<network::Checkpoint>,
        progress: &quorate_checker::SearchProgress,
    ) -> NetworkSearchResult {
        network::search_instance(&self.instance.as_dyn(), options, saved, progress)
    }

    /// Computes the minimum and maximum probability that all processes have decided by each round.
    pub(crate) fn decision_probabilities(
        &self,
        options: &network::NetworkSearchOptions,
        last: u32,
        progress: &quorate_checker::SearchProgress,
    ) -> Result<network::DecisionProbabilities, &'static str> {
        network::decision_probabilities(&self.instance.as_dyn(), options, last, progress)
    }

    /// Constructs a run that stays bivalent for `steps` steps.
    pub(crate) fn bivalent_run(
        &self,
        options: &network::NetworkSearchOptions,
        steps: usize,
    ) -> Option<network::ReplayableBivalentRun> {
        network::find_bivalent_plan(&self.instance.as_dyn(), options, steps)
    }

    /// Returns the probability that some process is still undecided after `round` rounds, if the
    /// protocol declares it.
    pub(crate) fn tail(&self, inputs: &[Option<Value>], round: u32) -> Option<TailProbability> {
        self.protocol.tail(self.instance.group, inputs, round)
    }
}

/// Returns messages for Byzantine processes to send, taken from sampled honest runs, if the
/// protocol declares none. Returns `None` if it declares some.
///
/// A trace identifies a lie by its index. The list must therefore not depend on anything that
/// differs between a question and the replay of one of its runs: inputs, traitors and scripted
/// events.
fn generic_lies(
    experiment: &ExperimentConfig,
    timed: &TimedNetworkModel,
    protocol: &Arc<dyn ConfiguredProtocol>,
    instance: &ProtocolInstance<AnyProtocol, ProposalWorkload>,
) -> Result<Option<Vec<AnyMessage>>, CommandError> {
    let experiment = ExperimentConfig {
        inputs: None,
        traitors: Vec::new(),
        flips: 0,
        requests_first: false,
        ..experiment.clone()
    };
    let timed = TimedNetworkModel {
        scripted: ScriptedFaults::default(),
        round_crashes: Vec::new(),
        ..timed.clone()
    };
    let sampled = ProtocolInstance {
        group: instance.group,
        config: instance.config.clone(),
        requirements: Vec::new(),
        deadline_ticks: instance.deadline_ticks,
        plan_generator: fault_sampler(&experiment, &timed, &**protocol),
        workload: workload(&experiment, &timed, Arc::clone(protocol))?,
        mutation: instance.mutation,
    };
    Ok(sampled.as_dyn().generic_lies())
}

/// Returns the error for a scripted message that is never sent.
pub(crate) fn never_sent(message_id: MessageId) -> CommandError {
    let (from, to, id_text) = (message_id.from, message_id.to, message_id_text(message_id));
    CommandError::usage(format!(
        "there is no message {id_text} in this run: {from} sends fewer to {to}, counted from 0"
    ))
}

/// Configures the protocol, and checks that its requests go to processes of the group.
fn configured(experiment: &ExperimentConfig) -> Result<Box<dyn ConfiguredProtocol>, String> {
    let setup = experiment.setup();
    let protocol = (experiment.code.configure)(&setup)?;
    let generated = requests(&*protocol, &setup, &experiment.run_inputs());
    match generated.iter().find(|(_, who, _)| who.0 >= setup.group.n) {
        None => Ok(protocol),
        Some((_, who, _)) => Err(format!("a request is for {who}, {NO_SUCH_PROCESS}")),
    }
}

/// Builds the client workload of a simulated run: the processes' inputs and the scripted requests.
fn workload(
    experiment: &ExperimentConfig,
    timed: &TimedNetworkModel,
    protocol: Arc<dyn ConfiguredProtocol>,
) -> Result<ProposalWorkload, CommandError> {
    let (setup, group) = (experiment.setup(), experiment.group);
    // Requests that are generated regardless of the inputs must not be added again.
    let unconditional = requests(&*protocol, &setup, &vec![None; group.size()]);
    let mut scripted = Vec::new();
    for (at, process, value) in scripted_requests(experiment, timed)? {
        let alone: Vec<Option<Value>> =
            group.processes().map(|p| (p == process).then_some(value)).collect();
        let generated = requests(&*protocol, &setup, &alone);
        let generated = generated.into_iter().filter(|one| !unconditional.contains(one));
        scripted.extend(generated.map(|(after, who, input)| (at + after, who, input)));
    }
    let only = experiment.descriptor.one_input.then_some(experiment.distinguished);
    let inputs = match experiment.inputs {
        None if scripted.is_empty() => ProposalSource::Random { only },
        _ => ProposalSource::Fixed(inputs(experiment)),
    };
    Ok(ProposalWorkload { protocol, setup, inputs, scripted_requests: scripted })
}

fn reject_large_group(group: Group) -> Result<(), CommandError> {
    if group.n <= PROCESSES_MAX {
        return Ok(());
    }
    Err(CommandError::usage(format!(
        "a network of {} processes is too large: take at most {PROCESSES_MAX}",
        group.n
    )))
}

/// Parses the values of the scripted requests. Returns (time, process, value) triples.
fn scripted_requests(
    experiment: &ExperimentConfig,
    timed: &TimedNetworkModel,
) -> Result<Vec<(u64, Process, Value)>, CommandError> {
    let names = &experiment.names;
    let read = |(at, process, text): &(u64, Process, String)| {
        let value = value_of(text, names).filter(|v| experiment.domain.contains(*v));
        let value = value.ok_or_else(|| {
            let known = names.0.join(", ");
            CommandError::usage(format!("{text:?} is not a value; the values are {known}"))
        })?;
        Ok((*at, *process, value))
    };
    timed.requests.iter().map(read).collect()
}

fn fault_sampler(
    experiment: &ExperimentConfig,
    timed: &TimedNetworkModel,
    protocol: &dyn ConfiguredProtocol,
) -> FaultPlanGenerator {
    let fixed = |behaviour: &TraitorBehaviour| match behaviour {
        TraitorBehaviour::Strategy(strategy) => *strategy,
        TraitorBehaviour::Worst => ByzantineStrategy::Random,
    };
    let traitors: Vec<(Process, ByzantineStrategy)> =
        experiment.traitors.iter().map(|(who, how)| (*who, fixed(how))).collect();
    let mut conditions = timed.conditions.clone();
    conditions.flips_max = experiment.flips;
    let recovery_ticks = protocol.recovery_ticks(experiment.group);
    let scripted = timed.script_with_round_crashes(protocol.round_ticks());
    let is_together = protocol.needs_simultaneous_start() || experiment.requests_first;
    let uses_default_recovery = experiment.is_user_defined
        && recovery_ticks == Setup::RECOVERY_TICKS
        && scripted.end_time.is_none();
    FaultPlanGenerator {
        group: experiment.group,
        model: conditions,
        traitors: (!traitors.is_empty()).then_some(traitors),
        late_requests: !is_together && timed.requests.is_empty(),
        recovery_ticks,
        scripted: ScriptedFaults {
            events_min: if uses_default_recovery { EVENTS_MIN } else { 0 },
            ..scripted
        },
    }
}
