//! The network of an experiment: its model, and its script in the simulator's terms.
//!
//! The *model* says what may happen in a run: the timing, the links and the faults. The *script*
//! lists events that do happen, such as a crash at 150 ms. An event that the model does not allow
//! is refused, so that a verdict is about the model that it names.
//!
//! The *group* is the n processes of which f may fail. A *role* is a further kind of process, such
//! as a client, with a count and an f of its own. *GST* is the time from which a partially
//! synchronous network is timely.
//!
//! Terms:
//! - The *descriptor* is what a protocol declares about itself, such as the faults, timing and
//!   links that it is made for.
//! - A *traitor* is a Byzantine process. *Twins* are two correct copies of a process that together
//!   play one traitor.
//! - A *silent traitor* is a process that is scripted to crash in a model with traitors, and so
//!   counts as one of them.
//! - Faults, timings and links are ordered from the mildest to the worst, so `a > b` means that `a`
//!   is worse.

use quorate_kernel::{Clocks, Faults, Links, Process, Setup, Timing, Value};
use quorate_simulator::semantics::{FaultEvent, RoleFaults, Roles, SystemModel};
use quorate_simulator::{ByzantineTwin, MessageOutcome, Probability, ScriptedFaults};

use crate::error::{Result, refuse};
use crate::experiment::Experiment;
use crate::question::{Max, Model, Question};
use crate::script::{Event, Message, Moment, NEVER, after_any_end};

/// The largest number of processes on a network.
const PROCESSES_MAX: u16 = 2_000;

/// The model of a network, and the events that are given.
#[derive(Clone, Debug)]
pub struct Network {
    /// The model of what may fail, which every engine takes whole.
    pub model: SystemModel,
    /// The events that every run has, besides its random ones.
    pub(crate) scripted: ScriptedFaults,
    /// The requests that are given, each with its time.
    pub(crate) requests: Vec<(u64, Process, Value)>,
    /// The traitors that are made of honest copies of a process.
    pub(crate) twins: Vec<ByzantineTwin>,
}

impl Network {
    /// Resolves the model, and checks and translates each event of the script.
    pub(super) fn new(experiment: &Experiment) -> Result<Self> {
        if experiment.group.n > PROCESSES_MAX {
            refuse!("n" => "a network of {} processes is too large: take at most \
                {PROCESSES_MAX}", experiment.group.n);
        }

        let mut network = Self {
            model: model(experiment),
            scripted: ScriptedFaults::default(),
            requests: Vec::new(),
            twins: Vec::new(),
        };
        for event in experiment.question.script.iter() {
            network.check(event, experiment)?;
            network.scripted.fault_events.extend(event.faults(0));
            network.add(event, experiment)?;
        }

        let faulty = &mut network.scripted.faulty;
        faulty.extend(experiment.silent_traitors().iter());
        faulty.sort();
        faulty.dedup();
        Ok(network)
    }

    /// Returns true if the network is called synchronous, and the script breaks its bounds on time.
    /// `counts_timers` says whether a scripted timeout is such a breach.
    pub(crate) fn breaks_synchrony(&self, counts_timers: bool) -> bool {
        let model = &self.model;
        // With clocks, the validator checks a run against the bounds on drift and pauses.
        if model.timing != Timing::Synchronous || model.clocks.is_some() {
            return false;
        }

        let ScriptedFaults { message_outcomes, fault_events, timers, slow, delay_ticks, .. } =
            &self.scripted;
        let is_late = |outcome: &MessageOutcome| match *outcome {
            MessageOutcome::Arrives(delay @ ..NEVER)
            | MessageOutcome::Duplicated(delay @ ..NEVER, _) => delay > model.delay_ticks,
            _ => false,
        };
        // A partition delays the messages that its links may not lose.
        let delays = |fault: &FaultEvent| {
            fault.is_clock_fault()
                || matches!(fault, FaultEvent::Cut { .. }) && model.links != Links::Lossy
        };
        message_outcomes.values().any(is_late)
            || fault_events.iter().any(|(_, fault)| delays(fault))
            || (counts_timers && !timers.is_empty())
            || *slow > Some(Probability::NEVER)
            || delay_ticks.is_some_and(|(_, max)| max > model.delay_ticks)
    }

    /// Refuses an event that the model does not allow.
    fn check(&self, event: &Event, experiment: &Experiment) -> Result<()> {
        let script = &experiment.question.script;
        let is_lossy = self.model.links == Links::Lossy;
        // A process that detects a flipped bit stops too.
        let stops_same_process = |scripted: &Event| {
            matches!(scripted, Event::Crash { .. } | Event::Flip { .. })
                && scripted.processes()[0] == event.processes()[0]
        };

        let flaw = match event {
            // A protocol in rounds keeps its rounds on a network, so its crash may name one.
            Event::Crash { .. } if experiment.descriptor.in_rounds => return Ok(()),
            _ if matches!(event.moment(), Some(Moment::Round(_))) => {
                "names a round, but this is a timed run: write a time as p3@150ms, and a message \
                 as 'p0>p1#2'"
            }
            Event::Restart { .. } if !self.model.restarts => {
                "restarts a process, and in this model none does"
            }
            Event::Restart { process, .. } if !self.model.roles.may_restart(Process(*process)) => {
                "restarts a process, and in its role none does"
            }
            Event::Crash { process, .. } | Event::Faulty { process }
                if *process >= experiment.group.n
                    && !self.model.roles.may_crash(Process(*process)) =>
            {
                "crashes a process, and its role never fails: give that role an f"
            }
            Event::Restart { .. } if !script.iter().any(stops_same_process) => {
                "restarts a process that is up: add the crash that comes before"
            }
            _ if duplicates(event) && !(is_lossy && self.model.duplicates) => {
                "duplicates a message, and these links duplicate none"
            }
            Event::Input { .. } if experiment.question.model.requests_first => {
                "gives a request its time, but all requests are assumed to come first"
            }
            Event::Deliver { message, delays }
                if message.from == message.to
                    && delays.is_empty()
                    && !self.model.queues_self_messages
                    && experiment.given_links().is_none() =>
            {
                "is about a message of a process to itself, which cannot fail"
            }
            Event::Gst(gst)
                if self.model.timing == Timing::Partial
                    && script.iter().any(|fault| disturbs_until(fault) > *gst) =>
            {
                "comes before a partition, a pause or a jump of a clock is over: take a later time"
            }
            Event::ClockStep { .. } | Event::Timeout { .. } if self.model.clocks.is_some() => {
                "sets a clock or a timer, and in this model clocks only drift"
            }
            Event::Loss(1..) if !is_lossy => "loses messages, and only lossy links do",
            _ => return Ok(()),
        };
        refuse!(event.kind() => "{}: \"{event}\" {flaw}", event.kind())
    }

    /// Takes what an event says besides its [`faults`](Event::faults).
    fn add(&mut self, event: &Event, experiment: &Experiment) -> Result<()> {
        let scripted = &mut self.scripted;
        let id = event.message().and_then(Message::id);
        let mut set_outcome = |outcome| {
            if let Some(id) = id {
                scripted.message_outcomes.insert(id, outcome);
            }
        };

        match *event {
            Event::Faulty { process } => scripted.faulty.push(Process(process)),
            Event::Twin { process, ref input } => {
                let input =
                    input.as_ref().map(|text| experiment.value("twin", text)).transpose()?;
                self.twins.push(ByzantineTwin { of: Process(process), input });
                scripted.faulty.push(Process(process));
            }
            Event::Lie { message, .. } => scripted.faulty.push(Process(message.from)),
            Event::Omit { message } => {
                set_outcome(MessageOutcome::Omitted);
                scripted.faulty.push(Process(message.from));
            }
            Event::OmitReceive { message, delay } => {
                set_outcome(MessageOutcome::Missed(delay.unwrap_or(Setup::DELAY_TICKS / 2)));
                scripted.faulty.push(Process(message.to));
            }
            Event::Deliver { ref delays, .. } => set_outcome(match delays[..] {
                [] => MessageOutcome::Lost,
                [delay] => MessageOutcome::Arrives(delay),
                [first, again, ..] => MessageOutcome::Duplicated(first, again),
            }),
            Event::Request { process, at, ref value } => {
                self.requests.push((at, Process(process), experiment.value("request", value)?))
            }
            Event::Choices { process, first, ref results } => {
                let keys = (first..).map(|number| (Process(process), number));
                scripted.choices.extend(keys.zip(results.iter().copied()));
            }
            Event::FirstChoices(is_first) => scripted.default_choices = is_first,
            Event::Timeout { process, number, ticks } => {
                scripted.timers.insert((Process(process), number), after_any_end(ticks));
            }
            Event::Delay { min, max } => {
                scripted.delay_ticks = Some((min, max));
                // The longest delay is also the model's bound, unless the script gives a bound.
                let mut events = experiment.question.script.iter();
                if !events.any(|event| matches!(event, Event::DelayBound(_))) {
                    self.model.delay_ticks = max;
                }
            }
            Event::DelayBound(ticks) => self.model.delay_ticks = ticks,
            Event::Slow { permille, .. } => scripted.slow = Some(Probability::permille(permille)),
            Event::Loss(permille) => scripted.loss = Some(Probability::permille(permille)),
            Event::Duplicate(permille) => {
                scripted.duplication = Some(Probability::permille(permille))
            }
            Event::Gst(at) => scripted.gst = Some(at),
            Event::Until(at) => scripted.end_time = Some(at),
            _ => {}
        }
        Ok(())
    }
}

impl Experiment {
    /// Returns what the question and the protocol say about clocks, if the model has any.
    pub(crate) fn clocks(&self) -> Option<Clocks> {
        match (self.question.model.clocks, self.descriptor.clocks) {
            (Some(asked), Some(declared)) => Some(asked.or(declared)),
            (asked, declared) => asked.or(declared),
        }
    }
}

/// Returns the time until which an event keeps links or clocks from being timely.
fn disturbs_until(event: &Event) -> u64 {
    match *event {
        Event::Partition { until: Some(at), .. }
        | Event::Pause { until: at, .. }
        | Event::ClockStep { at, .. } => at.saturating_sub(1),
        _ => 0,
    }
}

/// Returns true if an event can make a message arrive more than once.
fn duplicates(event: &Event) -> bool {
    matches!(event, Event::Duplicate(1..))
        || matches!(event, Event::Deliver { delays, .. } if delays.len() > 1)
}

/// Returns the model that is given, or that the script needs, or the protocol's own.
fn model(experiment: &Experiment) -> SystemModel {
    let descriptor = &experiment.descriptor;
    let Question { model, bounds, script, .. } = &experiment.question;
    // The generator of runs gets the requests, and the experiment has resolved the rest.
    let Model {
        faults: _,
        timing,
        clocks: _,
        links: _,
        fifo,
        reorder,
        no_duplicates,
        requests_first: _,
        optional_requests: _,
        queue_self_messages,
        crash_stop: _,
        lossy_disks,
        max_flips: _,
        protect,
    } = *model;

    // An event with no delay loses its message, and one with several duplicates it.
    let needs_lossy = script.iter().any(|event| match event {
        Event::Deliver { delays, .. } => delays.len() != 1,
        event => matches!(event, Event::Loss(_) | Event::Duplicate(_)),
    });
    let given = experiment.given_links();
    let links = given.unwrap_or(if needs_lossy { Links::Lossy } else { descriptor.links });

    // A search can tell that a message is lost only if it has no copies.
    let is_lossy_anyway = model.links.unwrap_or(descriptor.links) == Links::Lossy;
    let asks_for_losses = match bounds.max_losses {
        // Any number is what lossy links allow, so it changes nothing about them.
        Some(Max::Any) => !is_lossy_anyway,
        bound => bound.is_some(),
    };
    let counts_losses = asks_for_losses || (descriptor.counts_losses && experiment.task.is_check());
    // If the protocol declares FIFO order as a part of its links, given links replace that too.
    let replaces_order = experiment.capabilities.links_include_order && model.links.is_some();

    let roles = roles(experiment);
    let timing = timing.unwrap_or(descriptor.timing);
    let usual = SystemModel::of(experiment.group, timing, links, experiment.faults);
    SystemModel {
        delay_ticks: descriptor.delay_ticks,
        clocks: experiment.clocks().map(Clocks::model),
        fifo: fifo || (descriptor.fifo && !replaces_order && !reorder),
        queues_self_messages: queue_self_messages || descriptor.queues_self_messages,
        duplicates: !no_duplicates
            && !counts_losses
            && (descriptor.duplicates || model.links.is_some()),
        restarts: experiment.restarts_beside(experiment.faults),
        lossy_disks: lossy_disks
            || script.iter().any(|event| matches!(event, Event::Crash { lost_records: 1.., .. })),
        flips_max: experiment.flips,
        faulty_max: usual.faulty_max + roles.others().iter().map(|role| role.f).sum::<u16>(),
        roles,
        protection: protect.unwrap_or_default(),
        ..usual
    }
}

/// Returns the faults of the group and of each role, in that order. A role fails only by crashes.
///
/// If the model has restarts, the parts restart that the protocol declares to. If it declares none,
/// the question has asked for them: then every part that can crash restarts, or else the group.
fn roles(experiment: &Experiment) -> Roles {
    let descriptor = &experiment.descriptor;
    if descriptor.roles.is_empty() {
        return Roles::default();
    }
    let Experiment { group, faults, .. } = *experiment;
    let has_restarts = experiment.restarts_beside(faults);
    let declares_none = !descriptor.has_restarts();

    // The processes of the roles are numbered after those of the group.
    let mut roles = Vec::new();
    let mut first = group.n;
    for role in descriptor.roles.iter() {
        let f = if faults == Faults::Crash { role.f } else { 0 };
        let may_restart = faults <= Faults::Crash && (role.restarts || (declares_none && f > 0));
        let processes = first..first + role.count;
        roles.push(RoleFaults { processes, f, restarts: has_restarts && may_restart });
        first += role.count;
    }

    let f = if faults == Faults::None { 0 } else { group.f };
    let may_crash = f > 0 || !roles.iter().any(RoleFaults::may_fail);
    let restarts = has_restarts && (descriptor.restarts || (declares_none && may_crash));
    roles.insert(0, RoleFaults { processes: 0..group.n, f, restarts });
    Roles(roles)
}
