//! The network of an experiment: its model, and its script in the simulator's terms.

use quorate_kernel::{Faults, Links, Process, Setup, Timing, Value};
use quorate_simulator::semantics::{FaultEvent, RoleFaults, Roles, SystemModel};
use quorate_simulator::{ByzantineTwin, MessageOutcome, Probability, ScriptedFaults};

use crate::error::{Result, refuse};
use crate::experiment::Experiment;
use crate::question::{Method, Model, Question};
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
    pub(crate) twins: Vec<ByzantineTwin>,
}

impl Network {
    pub(super) fn new(experiment: &Experiment) -> Result<Self> {
        if experiment.group.n > PROCESSES_MAX {
            refuse!("n" => "a network of {} processes is too large: take at most \
                {PROCESSES_MAX}", experiment.group.n);
        }
        let (model, scripted) = (model(experiment), ScriptedFaults::default());
        let mut new = Self { model, scripted, requests: Vec::new(), twins: Vec::new() };
        for event in experiment.question.script.iter() {
            new.check(event, experiment)?;
            new.scripted.fault_events.extend(event.faults(0));
            new.add(event, experiment)?;
        }
        new.scripted.faulty.extend(experiment.silent_traitors().iter());
        new.scripted.faulty.sort();
        new.scripted.faulty.dedup();
        Ok(new)
    }

    /// Returns true if the network is called synchronous, and the script breaks its bounds on time.
    pub(crate) fn breaks_synchrony(&self, counts_timers: bool) -> bool {
        let (
            ScriptedFaults { message_outcomes, fault_events, timers, slow, delay_ticks, .. },
            model,
        ) = (&self.scripted, &self.model);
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
        model.timing == Timing::Synchronous
            && (message_outcomes.values().any(is_late)
                || fault_events.iter().any(|(_, fault)| delays(fault))
                || counts_timers && !timers.is_empty()
                || *slow > Some(Probability::NEVER)
                || delay_ticks.is_some_and(|(_, max)| max > model.delay_ticks))
    }

    /// Refuses an event that the model does not allow.
    fn check(&self, event: &Event, experiment: &Experiment) -> Result<()> {
        let is_lossy = self.model.links == Links::Lossy;
        // A process that detects a flipped bit stops too.
        let stops = |other: &Event| {
            matches!(other, Event::Crash { .. } | Event::Flip { .. })
                && other.processes()[0] == event.processes()[0]
        };
        let flaw = match event {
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
            Event::Restart { .. } if !experiment.question.script.iter().any(stops) => {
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
                    && experiment
                        .question
                        .script
                        .iter()
                        .any(|other| disturbs_until(other) > *gst) =>
            {
                "comes before a partition, a pause or a jump of a clock is over: take a later time"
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
        let mut set = |outcome| scripted.message_outcomes.extend(id.map(|id| (id, outcome)));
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
                set(MessageOutcome::Omitted);
                scripted.faulty.push(Process(message.from));
            }
            Event::OmitReceive { message, delay } => {
                set(MessageOutcome::Missed(delay.unwrap_or(Setup::DELAY_TICKS / 2)));
                scripted.faulty.push(Process(message.to));
            }
            Event::Deliver { ref delays, .. } => set(match delays[..] {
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
                if !experiment
                    .question
                    .script
                    .iter()
                    .any(|other| matches!(other, Event::DelayBound(_)))
                {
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

/// Returns the time until which an event keeps links or clocks from being timely.
fn disturbs_until(event: &Event) -> u64 {
    match *event {
        Event::Partition { until: Some(at), .. }
        | Event::Pause { until: at, .. }
        | Event::ClockStep { at, .. } => at.saturating_sub(1),
        _ => 0,
    }
}

fn duplicates(event: &Event) -> bool {
    matches!(event, Event::Duplicate(1..))
        || matches!(event, Event::Deliver { delays, .. } if delays.len() > 1)
}

/// Returns the model that is given, or that the script needs, or the protocol's own.
fn model(experiment: &Experiment) -> SystemModel {
    let (descriptor, Question { method, model, bounds, script, .. }) =
        (&experiment.descriptor, &experiment.question);
    // The generator of runs gets the requests, and the experiment has resolved the rest.
    let Model {
        faults: _,
        timing,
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
    let needs_lossy = script.iter().any(|event| match event {
        Event::Deliver { delays, .. } => delays.len() != 1,
        event => matches!(event, Event::Loss(_) | Event::Duplicate(_)),
    });
    let given = experiment.given_links();
    let links = given.unwrap_or(if needs_lossy { Links::Lossy } else { descriptor.links });
    // A search can tell that a message is lost only if it has no copies.
    let counts_losses =
        bounds.max_losses.is_some() || descriptor.counts_losses && *method == Method::Check;
    let replaces_order = experiment.capabilities.links_include_order && model.links.is_some();
    let (roles, usual) = (roles(experiment), timing.unwrap_or(descriptor.timing));
    let usual = SystemModel::of(experiment.group, usual, links, experiment.faults);
    SystemModel {
        fifo: fifo || descriptor.fifo && !replaces_order && !reorder,
        queues_self_messages: queue_self_messages || descriptor.queues_self_messages,
        duplicates: !no_duplicates && !counts_losses && (descriptor.duplicates || given.is_some()),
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

/// Returns the faults of the group and of each role. A role fails only by crashes.
///
/// Those restart that are made to. If none is, a question about restarts is about all that can
/// crash, or else about the group.
fn roles(experiment: &Experiment) -> Roles {
    let (descriptor, group, faults) = (&experiment.descriptor, experiment.group, experiment.faults);
    if descriptor.roles.is_empty() {
        return Roles::default();
    }
    let (has_restarts, is_asked) = (experiment.restarts_beside(faults), !descriptor.has_restarts());
    let mut next = group.n;
    let others = Vec::from_iter(descriptor.roles.iter().map(|role| {
        let f = if faults == Faults::Crash { role.f } else { 0 };
        next += role.count;
        let restarts = faults <= Faults::Crash && (role.restarts || is_asked && f > 0);
        RoleFaults { processes: next - role.count..next, f, restarts: has_restarts && restarts }
    }));
    let f = if faults == Faults::None { 0 } else { group.f };
    let may_crash = f > 0 || !others.iter().any(RoleFaults::may_fail);
    let restarts = has_restarts && (descriptor.restarts || is_asked && may_crash);
    Roles([RoleFaults { processes: 0..group.n, f, restarts }].into_iter().chain(others).collect())
}
