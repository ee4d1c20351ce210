//! Plans: everything that determines a simulated run. With the same protocol code, a plan yields
//! the same run on any machine.

pub(crate) mod clock;
pub(crate) mod link_model;
mod serialise;
pub(crate) mod swarm_fault_generator;

use std::collections::BTreeMap;

use crate::semantics::{ByzantineStrategy, FaultEvent, LieChoice, SystemModel};
use quorate_kernel::{Faults, Process, ProcessSet, Timing, Value};

use self::clock::{Clock, ScheduledStep};
use self::link_model::{MessageOutcome, Probability, RandomLinkModel};

/// Identifies a message by its link and its position on that link.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct MessageId {
    /// The process that sends the message.
    pub from: Process,
    /// The process to which the message is addressed.
    pub to: Process,
    /// The index of the message among those from `from` to `to`, from 0.
    pub number: u32,
}

impl MessageId {
    pub(crate) fn random_key(self) -> u64 {
        u64::from(self.number) << 32 | u64::from(self.from.0) << 16 | u64::from(self.to.0)
    }
}

/// An omission-faulty process, with its send and receive omission rates.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OmissionFaultyProcess {
    /// The process that omits to send or to receive messages.
    pub process: Process,
    /// The probability that the omission-faulty process omits to send a message.
    pub sends: Probability,
    /// The probability that the omission-faulty process omits to receive a message.
    pub receives: Probability,
}

/// An extra copy of a process under the same identity (Bano et al., Twins, OPODIS 2021). Each copy
/// is honest, but together they act as one Byzantine process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ByzantineTwin {
    /// The process whose identity this extra copy (a Byzantine twin) shares.
    pub of: Process,
    /// The input value of this extra copy of a process, which may differ from the original's.
    pub input: Option<Value>,
}

/// The time and receiving process of one client request in a simulated run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ScheduledRequest {
    /// The index of this client request in the list that the workload generates from the processes'
    /// inputs.
    pub number: u32,
    /// The time of the request, in ticks.
    pub at: u64,
    /// The process that receives the request.
    pub process: Process,
}

/// Everything that determines a simulated run: seed, system model, requests, faults and scripted
/// choices.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunPlan {
    /// The seed of all random choices of the simulated run that are not explicitly scripted.
    pub seed: u64,
    /// The assumptions on timing, links and faults.
    pub model: SystemModel,
    /// The random delays and the loss and duplication rates of messages whose fate is not scripted
    /// individually.
    pub link_model: RandomLinkModel,
    /// The global stabilisation time (GST), in ticks. From then on links lose and duplicate no
    /// messages at random, and the delay bound holds unless timing is asynchronous.
    pub gst: u64,
    /// The simulated time, in ticks, at which the run ends at the latest, unless `events_min`
    /// extends it.
    pub end_time: u64,
    /// The minimum number of events to simulate before giving up on liveness, even past `end_time`.
    /// It serves protocols that declare no recovery time, and applies only if the run lasts until
    /// liveness is due.
    pub events_min: u64,
    /// The input value of each process.
    pub inputs: Vec<Option<Value>>,
    /// The client requests of the run, derived from the processes' inputs and sorted by time.
    pub requests: Vec<ScheduledRequest>,
    /// The crashes, restarts, link cuts and other fault events of the run, each with its time in
    /// ticks, sorted by time.
    pub fault_events: Vec<(u64, FaultEvent)>,
    /// The Byzantine processes, each with its strategy.
    pub traitors: Vec<(Process, ByzantineStrategy)>,
    /// The extra copies of Byzantine processes. The engine numbers the k-th as process n + k; other
    /// processes see the identity `ByzantineTwin::of`.
    pub twins: Vec<ByzantineTwin>,
    /// The processes that omit to send or to receive.
    pub omitting: Vec<OmissionFaultyProcess>,
    /// Further processes that count as faulty: those whose messages have scripted faults, and those
    /// declared faulty although they follow the protocol.
    pub faulty: Vec<Process>,
    /// The scripted fate of individual messages: delivered after a given delay, duplicated, lost or
    /// omitted.
    pub message_outcomes: BTreeMap<MessageId, MessageOutcome>,
    /// Further deliveries of [`MessageOutcome::Duplicated`] messages, each with its delay in ticks.
    pub extra_duplicates: Vec<(MessageId, u64)>,
    /// The scripted lies that traitors send instead of individual messages.
    pub lies: BTreeMap<MessageId, LieChoice>,
    /// Scripted random choices, keyed by process and index of the choice.
    pub choices: BTreeMap<(Process, u32), u32>,
    /// Scripted timer durations in ticks, keyed by process and index of the timer setting. They
    /// override the protocol's durations.
    pub timers: BTreeMap<(Process, u32), u64>,
    /// Scripted results of the common coin, keyed by toss.
    pub coins: BTreeMap<u64, bool>,
    /// Whether unscripted choices take the first option and unscripted coins land heads, instead of
    /// being random.
    pub default_choices: bool,
    /// The start of a lasso's cycle: if the run ends in the state that it had at this time, it is
    /// checked as an infinite run.
    pub cycle_start: Option<u64>,
    /// The clock of each process, if the model has clocks. One that is missing follows the scripted
    /// drift of its process.
    pub clocks: Vec<Clock>,
    /// If it is not empty, the run has exactly these steps, and ignores all other times of the
    /// plan.
    pub schedule: Vec<ScheduledStep>,
}

impl RunPlan {
    /// Creates the description of a run without faults, in which every message takes exactly the
    /// delay bound.
    pub fn fault_free(seed: u64, model: SystemModel, end_time: u64) -> Self {
        let link_model = RandomLinkModel::constant(model.delay_ticks);
        Self {
            seed,
            model,
            link_model,
            gst: 0,
            end_time,
            events_min: 0,
            extra_duplicates: Vec::new(),
            inputs: Vec::new(),
            requests: Vec::new(),
            fault_events: Vec::new(),
            traitors: Vec::new(),
            twins: Vec::new(),
            omitting: Vec::new(),
            faulty: Vec::new(),
            message_outcomes: BTreeMap::new(),
            lies: BTreeMap::new(),
            choices: BTreeMap::new(),
            timers: BTreeMap::new(),
            coins: BTreeMap::new(),
            default_choices: false,
            cycle_start: None,
            clocks: Vec::new(),
            schedule: Vec::new(),
        }
    }

    /// Returns the clock of a process, if the model has clocks.
    pub(crate) fn clock_of(&self, who: Process) -> Option<Clock> {
        self.model.clocks?;
        if let Some(clock) = self.clocks.get(who.index()) {
            return Some(clock.clone());
        }

        let mut changes = Vec::new();
        for (at, fault) in &self.fault_events {
            if let FaultEvent::Drift { process, ppm } = *fault
                && process == who
            {
                changes.push((*at, ppm));
            }
        }
        Some(Clock::with_rates(0, &changes))
    }

    /// Sorts the fault events and the requests by time.
    pub fn sort(&mut self) {
        self.fault_events.sort_by_key(|(at, _)| *at);
        self.requests.sort_by_key(|one| one.at);
    }

    /// Returns the time at which liveness obligations are due: `recovery_ticks` after GST, scaled
    /// by the slow factor if timing is asynchronous.
    pub(crate) fn liveness_due_at(&self, recovery_ticks: u64) -> u64 {
        let stretch = match self.model.timing {
            Timing::Asynchronous => u64::from(self.link_model.slow_factor.max(1)),
            _ => 1,
        };
        self.gst.saturating_add(recovery_ticks.saturating_mul(stretch))
    }

    /// Returns the first tick after the last fault event has ended, or 0 if there is none.
    pub fn last_fault_end(&self) -> u64 {
        let over = |(at, fault_event): &(u64, FaultEvent)| {
            at.saturating_add(fault_event.duration_ticks()) + 1
        };
        self.fault_events.iter().map(over).max().unwrap_or(0)
    }

    /// Returns the description of a run with the same inputs and requests as this one, but without
    /// faults.
    pub fn without_faults(&self) -> Self {
        let mut plan = Self::fault_free(self.seed, self.model.clone(), self.end_time);
        plan.events_min = self.events_min;
        plan.inputs.clone_from(&self.inputs);
        plan.requests.clone_from(&self.requests);
        plan
    }

    /// Returns the number of faults: fault events, traitors, twins, omitting processes, scripted
    /// lies, and scripted outcomes other than plain delivery.
    pub fn faults(&self) -> usize {
        let odd = |outcome: &&MessageOutcome| !matches!(outcome, MessageOutcome::Arrives(_));
        let lost = self.message_outcomes.values().filter(odd).count();
        let odd = self.traitors.len() + self.twins.len() + self.omitting.len();
        self.fault_events.len() + odd + lost + self.lies.len()
    }

    /// Returns the permanently faulty processes: omitting, Byzantine, declared faulty, or crashed
    /// without a restart.
    pub fn failing(&self) -> ProcessSet {
        let identity =
            self.faulty.iter().copied().chain(self.omitting.iter().map(|one| one.process));
        let mut failing: ProcessSet = identity.chain(self.byzantine().iter()).collect();
        for who in self.never_restarted().iter() {
            failing.insert(who);
        }
        failing
    }

    fn never_restarted(&self) -> ProcessSet {
        let mut down = ProcessSet::new();
        for (_, fault_event) in &self.fault_events {
            match fault_event {
                FaultEvent::Crash { process, .. } => _ = down.insert(*process),
                FaultEvent::Restart { process } => _ = down.remove(*process),
                _ => {}
            }
        }
        down
    }

    /// Returns the Byzantine processes: traitors, twinned processes and, in the Byzantine model,
    /// those declared faulty.
    pub(crate) fn byzantine(&self) -> ProcessSet {
        let lies = self.model.faults == Faults::Byzantine;
        let identity = self.faulty.iter().filter(|_| lies).copied();
        let twins = self.twins.iter().map(|twin| twin.of);
        self.traitors.iter().map(|(who, _)| *who).chain(identity).chain(twins).collect()
    }

    /// Returns the id under which other processes see the simulated node `who`. It differs from
    /// `who` only for twins, the extra copies of Byzantine processes, which are numbered from `n`.
    pub(crate) fn identity(&self, who: Process, n: u16) -> Process {
        let twin = who.0.checked_sub(n).and_then(|at| self.twins.get(usize::from(at)));
        twin.map_or(who, |twin| twin.of)
    }

    /// Returns true if process `name` has a twin: a second copy with the same identity, which makes
    /// it Byzantine.
    pub(crate) fn has_twins(&self, name: Process) -> bool {
        self.twins.iter().any(|twin| twin.of == name)
    }

    /// Returns the simulator's node numbers of process `name` and of its extra copies (Byzantine
    /// twins), in a group of `n`.
    pub(crate) fn copies(&self, name: Process, n: u16) -> impl Iterator<Item = Process> + use<> {
        let twins = (n..).zip(&self.twins).filter(|(_, twin)| twin.of == name);
        let more: Vec<Process> = twins.map(|(number, _)| Process(number)).collect();
        std::iter::once(name).chain(more)
    }

    /// Returns true if no individual message can be scripted, omitted, corrupted or replaced by a
    /// lie.
    pub(crate) fn has_no_message_faults(&self) -> bool {
        let flips = |(_, fault_event): &(u64, FaultEvent)| {
            matches!(fault_event, FaultEvent::FlipMessage { .. })
        };
        self.message_outcomes.is_empty()
            && self.omitting.is_empty()
            && self.traitors.is_empty()
            && self.faulty.is_empty()
            && self.twins.is_empty()
            && !self.fault_events.iter().any(flips)
    }

    /// Returns true if a disk loses or corrupts records, so that hosts must keep them individually.
    pub(crate) fn needs_records(&self) -> bool {
        self.fault_events.iter().any(|(_, fault_event)| match fault_event {
            FaultEvent::Crash { lost_records: forgotten, .. } => *forgotten > 0,
            FaultEvent::FlipRecord { .. } => true,
            _ => false,
        })
    }
}
