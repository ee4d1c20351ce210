//! A protocol that is configured for a network, with its workload and its random faults.
//!
//! A *plan* ([`RunPlan`]) determines one run: its seed, requests, faults and delays. Every engine
//! describes a counterexample by a plan, which [`NetworkRunner::record`] simulates and judges.
//!
//! A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//! honest one. A *library* is outside code that runs behind an adapter, and whose states are
//! opaque. *GST* is the time from which the network is timely. The declarations of a protocol, such
//! as its time to recover, are *trusted* if it is built in, and not if a user has written it.
//!
//! Terms:
//!
//! - An *experiment* is a user's question, resolved for one protocol, group and model.
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - A *script* is the list of events that a question gives, such as a crash or a request.
//! - *Twins* play a traitor by two correct copies of a process, which can tell only some of the
//!   possible lies.
//! - A protocol is `in_rounds` if it is written as synchronous rounds. On a network, timers
//!   simulate those rounds. An experiment without a `network` runs in the rounds themselves.
//! - A *flip* is a fault that changes one bit of a message or of a state.

use std::collections::BTreeMap;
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
use crate::run::{Monitored, ProcessSummary, Run, Witness, fault_of};
use crate::script::{Event, Moment, Strategy};
use crate::task::Task;
use crate::text::text;
use crate::work::Work;

/// The fewest events before a run is given up, if the protocol declares no time to recover.
const EVENTS_MIN: u64 = 5_000;
/// The events of one attempt to minimise a run: a second or two.
const MINIMISE_EVENTS: u64 = 2_000_000;

/// The same for a library, to whose adapter most of them are new.
const LIBRARY_EVENTS: u64 = 50_000;
/// The same with clocks, where each event is new whose time has changed.
const TIMED_LIBRARY_EVENTS: u64 = 6_000;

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
        // The traitors of a library are always twins: honest copies that share an identity.
        let has_liars = has_traitors && !experiment.capabilities.has_opaque_states();
        let lies = if has_liars { sampled_lies(experiment, network, &protocol) } else { None };
        let declares_lies = lies.is_none();
        // Messages of honest processes carry their signatures, which a traitor cannot forge.
        if !experiment.descriptor.signed {
            instance.config =
                instance.config.with(Instrumentation { lies, ..experiment.instrumentation() });
        }

        let runner = Self { experiment, protocol, instance, required, network, declares_lies };
        runner.check_requests()?;
        Ok(runner)
    }

    /// Refuses the requests that the protocol's problem does not have.
    fn check_requests(&self) -> Result<()> {
        let experiment = self.experiment;
        let mut inputs = experiment.run_inputs();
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
        if self.declares_lies && !AnyProtocol::observes_states(&self.instance.config) {
            (self.experiment.code.runner)(self.instance.as_dyn())
        } else {
            // Only the type-erased configuration has the sampled lies and the properties.
            self.instance.as_dyn().runner()
        }
    }

    /// Returns the work of one event of a random run.
    pub(super) fn event_work(&self) -> Work {
        // An interpreter knows most steps of a random run already, and need not repeat those.
        let mut factor = self.experiment.capabilities.handler_cost.div_ceil(2);
        // After each event, the predicates look at all processes.
        if AnyProtocol::observes_states(&self.instance.config) {
            factor *= u64::from(self.instance.group.n / 8).max(1);
        }
        Work::EVENT.times(factor)
    }

    /// Returns true if each process outputs a single decision.
    pub fn decides_once(&self) -> bool {
        let known = AnyProtocol::requirements(&self.instance.config);
        let has = |name| known.iter().any(|requirement| requirement.name == name);
        has("termination") && !has("log-agreement")
    }

    /// Returns an empty recorder of a run's events.
    pub fn recorder(&self) -> TraceRecorder {
        let names = self.experiment.names.clone();
        let rules = &self.experiment.descriptor.rules;
        TraceRecorder::new(self.instance.group.n, names, rules, self.decides_once())
    }

    /// Simulates a plan, and records its events.
    pub fn record(&self, plan: &RunPlan) -> Run {
        let simulate = |plan| self.instance.as_dyn().recorded(plan, self.recorder());
        let exercised = self.exercised_by(plan);
        let run = self.conclude(plan, simulate(plan), exercised);
        let is_violated =
            run.requirements.iter().any(|(_, status)| matches!(status, Monitored::Violated(_)));
        if self.experiment.task != Task::Run || !is_violated || !self.is_unfair(plan, &run) {
            return run;
        }

        // A script can starve any protocol, so an unfair run says nothing about liveness. It is
        // judged again as an unfinished run, which keeps its violations of safety.
        let finite = RunPlan { cycle_start: None, ..plan.clone() };
        let mut prefix = simulate(&finite);
        prefix.outcome.end.complete = false;
        self.conclude(plan, prefix, exercised)
    }

    /// Returns the set of the requirements that the run of a plan could have violated. It has all
    /// of them for a counterexample, which is not worth a second simulation, and for a library,
    /// whose adapter reports what it has exercised.
    fn exercised_by(&self, plan: &RunPlan) -> u64 {
        let all = (1 << self.required.len()) - 1;
        if self.experiment.task != Task::Run || self.experiment.capabilities.has_opaque_states() {
            return all;
        }
        self.simulator().tested(plan, all, self.instance.until)
    }

    /// Returns true if a single run holds back for ever what must happen. It is then only the
    /// prefix of a run of its model.
    pub(super) fn is_unfair(&self, plan: &RunPlan, run: &Run) -> bool {
        // Fairness is judged on the end of the run: its cycle, or the last half after GST.
        let since = plan.cycle_start.unwrap_or(plan.gst.midpoint(plan.end_time));
        if may_withhold_messages(plan)
            && let Some(trace) = &run.trace
            && validate(trace, CounterexampleKind::Fair(since)).is_err()
        {
            return true;
        }

        let has_cycle = plan.cycle_start.is_some();
        if !has_cycle && plan.timers.is_empty() {
            return false;
        }

        // An event is starved if a correct process has waited for it during all that time, and
        // either the cycle repeats without the event or the script says that it never comes.
        let is_correct = |who: Process| {
            run.processes.get(who.index()).is_some_and(|process| process.fault.is_none())
        };
        let is_starved = |pending: &ScheduledEvent<AnyProtocol>| {
            if pending.since > since {
                return false;
            }
            match &pending.event {
                EnabledEvent::Timer(who, ..) => {
                    is_correct(*who) && (has_cycle || pending.due >= NEVER)
                }
                EnabledEvent::Message(id, _) => {
                    is_correct(id.to) && has_cycle && pending.due < NEVER
                }
            }
        };
        self.instance.as_dyn().pending(plan).iter().any(is_starved)
    }

    /// Returns the evidence of a run of real processes, whose events are in `ran`.
    ///
    /// # Errors
    /// If more processes are scripted to fail than may.
    pub(crate) fn observed(&self, ran: SimulatedRun<AnyProtocol>) -> Result<Evidence> {
        let mut run = self.conclude(&self.plan()?, ran, u64::MAX);
        if let Some(trace) = &mut run.trace {
            trace.header.observed = true;
        }

        // Nobody sees the states of all real processes at one instant, so a property of states
        // stays open.
        let mut evidence = Evidence::of_run(run, &Source::Observed);
        for (required, finding) in &mut evidence.findings {
            if self.experiment.properties.iter().any(|property| property.name == required.name) {
                *finding = Finding::Open(OpenReason::NoGlobalState);
            }
        }
        Ok(evidence)
    }

    /// Judges the requirements on a finished simulation of `plan`, and returns the run with its
    /// trace. `exercised` is the set of those that the run could have violated.
    fn conclude(&self, plan: &RunPlan, ran: SimulatedRun<AnyProtocol>, exercised: u64) -> Run {
        let experiment = self.experiment;
        let checked = self.instance.check(&ran);
        let outcome = &checked.outcome;

        let is_stuck_library = self.is_stuck_library(&checked);
        let notes = match &ran.events {
            Some(events) if is_stuck_library => vec![what_repeats(events, plan.gst)],
            _ => self.notes(plan, &checked),
        };

        let summary = |who| self.process_summary(who, plan, &ran, outcome);
        let processes = Vec::from_iter(experiment.everyone().processes().map(summary));

        let mut requirements = Vec::new();
        for (index, required) in self.required.iter().enumerate() {
            let monitored = match self.monitored(&checked, index) {
                Monitored::Holds if exercised >> index & 1 == 0 => Monitored::Vacuous,
                monitored => monitored,
            };
            requirements.push((*required, monitored));
        }

        // The protocol's formula for its cost is about a whole run without faults.
        let is_usual = plan.faults() == 0
            && plan.faulty.is_empty()
            && outcome.lost == 0
            && outcome.end.complete
            && experiment.question.subject.rounds.is_none()
            && !experiment.has_requests();
        let formula =
            if is_usual { self.protocol.cost(experiment.group, &plan.inputs) } else { None };

        let RunOutcome { messages, bits, .. } = *outcome;
        let rounds = outcome.rounds.unwrap_or(0).min(u16::MAX.into()) as u16;
        let run = Run {
            experiment: experiment.clone(),
            inputs: plan.inputs.clone(),
            plan: Some(plan.clone()),
            requirements,
            processes,
            cost: SynchronousRunCost { rounds, messages, items: messages, bits },
            formula,
            fired_rules: outcome.cited,
            misorders_timers: outcome.misorders_timers,
            is_untimely: outcome.is_untimely,
            is_given_up: self.is_given_up(plan, &checked) && !is_stuck_library,
            notes,
            trace: None,
        };

        let last_round = match experiment.question.subject.last_round() {
            Some(round) if experiment.descriptor.in_rounds => round,
            _ => 0,
        };
        let time = Some(self.assumptions(plan, outcome));
        let header = Header { time, ..run.header(last_round) };
        run.with_trace(header, ran.events, outcome.done_at)
    }

    /// Returns what a run says about the requirement with this index.
    fn monitored(&self, checked: &CheckedRun, index: usize) -> Monitored {
        let witness_in = |violations: &[(usize, Violation)]| {
            let (_, violation) = violations.iter().find(|(violated, _)| *violated == index)?;
            Some(Witness::new(self.experiment, violation))
        };
        match (witness_in(&checked.violations), witness_in(&checked.undecided)) {
            (Some(witness), _) => Monitored::Violated(witness),
            (None, Some(witness)) => Monitored::Pending(witness),
            (None, None) => Monitored::Holds,
        }
    }

    /// Returns the input, the decision and the fault of a process in a run.
    fn process_summary(
        &self,
        who: Process,
        plan: &RunPlan,
        ran: &SimulatedRun<AnyProtocol>,
        outcome: &RunOutcome,
    ) -> ProcessSummary {
        // A process has its input only if the plan has a request for it.
        let has_request = plan.requests.iter().any(|request| request.process == who);
        let input =
            if has_request { plan.inputs.get(who.index()).copied().flatten() } else { None };
        let output = ran.observations.decision(who).map(|(output, at)| (output, Moment::Time(at)));

        // A flipped bit explains the fault of a process, unless the plan also names it as faulty.
        let is_named = plan.faulty.contains(&who)
            || plan.omitting.iter().any(|omission| omission.process == who);
        let omits = self.experiment.has_omissions() && (is_named || !outcome.hit.contains(who));
        let fault = fault_of(who, omits, &outcome.end, &outcome.hit);
        ProcessSummary::new(self.experiment, input, output, fault)
    }

    /// Returns the model and the plan for the header of a trace, from which the run can be
    /// validated and replayed.
    fn assumptions(&self, plan: &RunPlan, outcome: &RunOutcome) -> TimingAssumptions {
        let Experiment { question, names, .. } = self.experiment;
        let model = &plan.model;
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
            clocks: model.clocks,
            queues_self_messages: model.queues_self_messages,
            complete: outcome.end.complete,
            plan: plan.to_record(inputs.collect(), requests.map(Event::to_string).collect()),
        }
    }

    /// Returns true if the protocol is a library, and the run violates liveness.
    fn is_stuck_library(&self, CheckedRun { violations, .. }: &CheckedRun) -> bool {
        self.experiment.capabilities.has_opaque_states()
            && violations.iter().any(|(index, _)| self.required[*index].class.is_liveness())
    }

    /// Returns true if a run violates liveness only in that it was still busy when its time was up.
    /// The time to recover is a user's declaration, so such a run may only need longer.
    pub(super) fn is_given_up(&self, plan: &RunPlan, checked: &CheckedRun) -> bool {
        !self.experiment.capabilities.trusts_declarations()
            && !checked.outcome.quiescent
            && plan.cycle_start.is_none()
            && checked.violations.iter().any(|(index, _)| self.required[*index].class.is_liveness())
    }

    /// Returns the notes on what limits the meaning of a run, such as an early end.
    fn notes(&self, plan: &RunPlan, checked: &CheckedRun) -> Vec<Note> {
        let CheckedRun { outcome, violations, undecided } = checked;
        let mut notes = Vec::new();
        if outcome.broken_assumptions > 0 {
            notes.push(Note::LateMessages(outcome.broken_assumptions.into()));
        }
        if outcome.truncated {
            notes.push(Note::Truncated(outcome.events));
        }
        if self.is_given_up(plan, checked) {
            notes.push(Note::GivenUp(outcome.end.end_time));
        }
        if !outcome.end.complete && !undecided.is_empty() && violations.is_empty() {
            notes.push(Note::EndedEarly(outcome.end.end_time));
        }
        notes
    }

    /// Returns what the validator must check of a counterexample. Any prefix of a run can refute
    /// safety, but a run refutes liveness only if it is fair from its cycle, or from GST, on.
    pub(super) fn ending(&self, plan: &RunPlan, requirement: usize) -> CounterexampleKind {
        if self.required[requirement].class.is_liveness() {
            CounterexampleKind::Fair(plan.cycle_start.unwrap_or(plan.gst))
        } else {
            CounterexampleKind::Prefix
        }
    }

    /// Records a run of the simulator or the fuzzer that violates a requirement.
    pub(super) fn violation(
        &self,
        plan: &RunPlan,
        requirement: usize,
        source: Source,
    ) -> (Required, Finding) {
        let run = Arc::new(self.record(plan));
        let ending = self.ending(plan, requirement);
        (self.required[requirement], Finding::Violated(Counterexample { run, ending, source }))
    }

    /// Returns a simpler run that violates the same requirement.
    ///
    /// Validating every candidate takes several times as long, so that is done only if minimising
    /// without it leaves the model. A library's run is shortened by the fuzzer where that is
    /// possible. If no simpler run is valid, the `sampled` one is returned.
    pub(super) fn minimised(&self, sampled: &RunPlan, requirement: usize) -> RunPlan {
        let simulator = self.simulator();
        let Required { name, class, .. } = self.required[requirement];
        let capabilities = self.experiment.capabilities;

        // The fuzzer knows no bounds on delays and no clocks, so it would leave such a model.
        if capabilities.has_opaque_states()
            && self.experiment.clocks().is_none()
            && self.experiment.timing() == Timing::Asynchronous
            && self.experiment.question.script.events.is_empty()
            && let Some(plan) = self.fewest_steps(sampled, name)
        {
            return plan;
        }

        let keeps_given = |plan: &RunPlan| self.keeps_given(plan, sampled);
        let is_valid = |plan: &RunPlan| {
            let run = self.record(plan);
            let scripted = &self.network.scripted;
            let ending = if scripted.fault_events.is_empty() && scripted.message_outcomes.is_empty()
            {
                self.ending(plan, requirement)
            } else {
                CounterexampleKind::Prefix
            };
            keeps_given(plan)
                && run.violates(name)
                && run.trace.is_none_or(|trace| validate(&trace, ending).is_ok())
        };

        let events = match (capabilities.has_opaque_states(), self.experiment.clocks()) {
            (true, Some(_)) => TIMED_LIBRARY_EVENTS,
            (true, None) => LIBRARY_EVENTS,
            (false, _) => MINIMISE_EVENTS,
        };
        for admits in [&keeps_given as &dyn Fn(&RunPlan) -> bool, &is_valid] {
            let plan = CounterexampleMinimiser::new(&*simulator, (requirement, class), events)
                .within(admits)
                .until(self.experiment.overdue_at())
                .minimise(sampled);
            if is_valid(&plan) {
                return plan;
            }
        }
        sampled.clone()
    }

    /// Returns true if `plan`, a simpler form of `sampled`, still has the traitors and the events
    /// that the question gives. A user's protocol may rely on the order of its requests, so it can
    /// lose only the last requests of a process. A protocol in rounds can lose none, because a
    /// process without its input would run with the default value, which nobody has proposed.
    fn keeps_given(&self, plan: &RunPlan, sampled: &RunPlan) -> bool {
        let has_traitor = |&(who, strategy): &(Process, Strategy)| {
            plan.traitors.iter().any(|&(traitor, planned)| {
                traitor == who && (strategy == Strategy::Worst || planned == strategy.into())
            })
        };
        let is_trusted = self.experiment.capabilities.trusts_declarations();
        // Two pauses that touch would be one, which may be longer than the model allows.
        let joins_pauses = plan.model.clocks.is_some() && has_adjacent_pauses(plan);
        let lacks_input =
            self.experiment.descriptor.in_rounds && plan.requests.len() < sampled.requests.len();
        self.experiment.traitors.iter().all(has_traitor)
            && !joins_pauses
            && !lacks_input
            && self.instance.plan_generator.scripted.are_in(plan)
            && (is_trusted || has_request_prefixes(plan, sampled))
    }
}

/// Returns true if each process's requests in `plan` are a prefix of its requests in `whole`.
fn has_request_prefixes(plan: &RunPlan, whole: &RunPlan) -> bool {
    let numbers_at = |plan: &RunPlan, who: Process| -> Vec<u32> {
        let requests = plan.requests.iter().filter(|request| request.process == who);
        requests.map(|request| request.number).collect()
    };
    let mut processes = plan.requests.iter().map(|request| request.process);
    processes.all(|who| numbers_at(whole, who).starts_with(&numbers_at(plan, who)))
}

/// Returns true if a pause of some process begins before its previous one is over, or just then.
pub(super) fn has_adjacent_pauses(plan: &RunPlan) -> bool {
    let mut ends = BTreeMap::new();
    for (at, fault) in &plan.fault_events {
        if let FaultEvent::Pause { process, ticks } = *fault
            && ends.insert(process, at.saturating_add(ticks)).is_some_and(|end| *at <= end)
        {
            return true;
        }
    }
    false
}

/// Returns true if a plan has a cut that never heals, or a message that is delayed for ever.
fn may_withhold_messages(plan: &RunPlan) -> bool {
    let faults = || plan.fault_events.iter().map(|(_, fault)| fault);
    let cuts = faults().filter(|fault| matches!(fault, FaultEvent::Cut { .. })).count();
    let heals = faults().filter(|fault| matches!(fault, FaultEvent::Heal { .. })).count();
    let never_arrives =
        |outcome: &MessageOutcome| matches!(outcome, MessageOutcome::Arrives(NEVER..));
    cuts > heals || plan.message_outcomes.values().any(never_arrives)
}

/// Returns the protocol with its workload and its generator of faults, and without requirements.
fn instantiate(
    experiment: &Experiment,
    network: &Network,
    protocol: &Arc<dyn ConfiguredProtocol>,
) -> ProtocolInstance<AnyProtocol, ProposalWorkload> {
    let Experiment { question, traitors, .. } = experiment;
    let setup = experiment.setup();
    let group = experiment.everyone();

    // A scripted request stands for the requests that the protocol makes of that input alone.
    let generate =
        |inputs: Vec<Option<Value>>| quorate_catalogue::requests(&**protocol, &setup, &inputs);
    // Requests that come whatever the inputs are must not be added again.
    let unconditional = generate(vec![None; group.size()]);
    let mut scripted_requests = Vec::new();
    for &(at, process, value) in &network.requests {
        let inputs = group.processes().map(|who| (who == process).then_some(value)).collect();
        for request in generate(inputs) {
            if !unconditional.contains(&request) {
                let (after, who, input) = request;
                scripted_requests.push((at + after, who, input));
            }
        }
    }
    let inputs = match experiment.inputs {
        None if experiment.has_optional_requests() => {
            ProposalSource::Optional(experiment.input_kinds())
        }
        None if scripted_requests.is_empty() => ProposalSource::Random(experiment.input_kinds()),
        _ => ProposalSource::Fixed(experiment.run_inputs()),
    };

    let recovery_ticks = protocol.recovery_ticks(group);
    let mut scripted = network.scripted.clone();
    // The time of a fault in a round is known only now that the protocol is configured.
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
    plain.inputs = None;
    plain.recorder = None;
    plain.traitors.clear();
    plain.question.script.events.clear();
    plain.question.model.requests_first = false;

    let model = SystemModel { flips_max: 0, ..network.model.clone() };
    let network = Network { model, scripted: ScriptedFaults::default(), ..network.clone() };
    instantiate(&plain, &network, protocol).as_dyn().generic_lies()
}
