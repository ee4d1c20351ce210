//! All that decides a run: with the protocol's code, a plan gives the same run anywhere.

pub(crate) mod link_model;
pub(crate) mod swarm;
mod written;

use std::collections::BTreeMap;

use quorate_kernel::{Faults, Process, ProcessSet, Timing, Value};
use quorate_semantics::{Conditions, FaultEvent, Manner, Word};

use self::link_model::{Fate, LinkModel, Rate};

/// The n-th message from one process to another, counted from 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Letter {
    /// The sender.
    pub from: Process,
    /// The receiver.
    pub to: Process,
    /// The number of the message among those that it sent.
    pub number: u32,
}

impl Letter {
    pub(crate) fn occasion(self) -> u64 {
        u64::from(self.number) << 32 | u64::from(self.from.0) << 16 | u64::from(self.to.0)
    }
}

/// A process that omits to send, or to receive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Omitting {
    /// Who.
    pub process: Process,
    /// How often it loses what it sends.
    pub sends: Rate,
    /// How often it loses what it should receive.
    pub receives: Rate,
}

/// One more copy of a process (Bano et al., Twins, OPODIS 2021): a traitor that says only what the
/// honest machine says, in two places at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Twin {
    /// Whose name it bears.
    pub of: Process,
    /// The value that it is given.
    pub input: Option<Value>,
}

/// Something asked of a process at a time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Asked {
    /// Which of the requests it is that the protocol makes of the values given.
    pub number: u32,
    /// When.
    pub at: u64,
    /// Of whom.
    pub process: Process,
}

/// All that decides a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// The seed of whatever is not said below.
    pub seed: u64,
    /// What may be relied on, and what may fail.
    pub conditions: Conditions,
    /// How messages fare where nothing else is said.
    pub link_model: LinkModel,
    /// From when on nothing fails, and every bound holds.
    pub calm_from: u64,
    /// The latest end of the run, in ticks.
    pub over_at: u64,
    /// The number of events before which a run is not given up, although it is past `over_at`. It
    /// is for protocols that do not say how long they take, and counts only in a whole run.
    pub events_min: u64,
    /// The values that the processes are given.
    pub inputs: Vec<Option<Value>>,
    /// What is asked of whom because of these, in order of time.
    pub requests: Vec<Asked>,
    /// What goes wrong, in order of time.
    pub fault_events: Vec<(u64, FaultEvent)>,
    /// The traitors, and how they behave.
    pub traitors: Vec<(Process, Manner)>,
    /// Further copies of processes that are several copies of the honest machine, as traitors:
    /// the k-th is process n + k to the engine, and the one named here to everybody else.
    pub twins: Vec<Twin>,
    /// The processes that omit to send or to receive.
    pub omitting: Vec<Omitting>,
    /// Who counts as faulty for what is said of single messages, or although it keeps to the
    /// protocol.
    pub faulty: Vec<Process>,
    /// The fates of some messages.
    pub fates: BTreeMap<Letter, Fate>,
    /// Further arrivals of messages whose fate is [`Fate::Twice`], each after so many ticks.
    pub repeats: Vec<(Letter, u64)>,
    /// What traitors say instead of some messages.
    pub lies: BTreeMap<Letter, Word>,
    /// How some lots fall: the n-th of a process.
    pub choices: BTreeMap<(Process, u32), u32>,
    /// When some timers go off: the n-th that a process sets, after so many ticks, whatever it
    /// asked for.
    pub timers: BTreeMap<(Process, u32), u64>,
    /// How some tosses of the common coin fall.
    pub coins: BTreeMap<u64, bool>,
    /// True if lots that are not said fall on the first option, and tosses on heads, instead of
    /// being drawn.
    pub plain_lots: bool,
    /// From when on what happens until the end can happen again and again, for ever: a run that
    /// comes back by its end to where it was then is judged as one that never ends.
    pub circle: Option<u64>,
}

impl Plan {
    /// A plan in which nothing goes wrong.
    pub fn calm(seed: u64, conditions: Conditions, over_at: u64) -> Self {
        let link_model = LinkModel::steady(conditions.delay_ticks);
        Self {
            seed,
            conditions,
            link_model,
            calm_from: 0,
            over_at,
            events_min: 0,
            repeats: Vec::new(),
            inputs: Vec::new(),
            requests: Vec::new(),
            fault_events: Vec::new(),
            traitors: Vec::new(),
            twins: Vec::new(),
            omitting: Vec::new(),
            faulty: Vec::new(),
            fates: BTreeMap::new(),
            lies: BTreeMap::new(),
            choices: BTreeMap::new(),
            timers: BTreeMap::new(),
            coins: BTreeMap::new(),
            plain_lots: false,
            circle: None,
        }
    }

    /// Puts what goes wrong, and what is asked, in order of time.
    pub fn sort(&mut self) {
        self.fault_events.sort_by_key(|(at, _)| *at);
        self.requests.sort_by_key(|one| one.at);
    }

    /// The time by which all that is owed has come, if that takes `calm_ticks` after the last
    /// fault. Without a bound on delays it takes as much longer as messages can.
    pub(crate) fn owed_by(&self, calm_ticks: u64) -> u64 {
        let stretch = match self.conditions.timing {
            Timing::Asynchronous => u64::from(self.link_model.slow_factor.max(1)),
            _ => 1,
        };
        self.calm_from.saturating_add(calm_ticks.saturating_mul(stretch))
    }

    /// The end of the last fault, in ticks; 0 if there is none.
    pub fn troubled_until(&self) -> u64 {
        let over = |(at, fault_event): &(u64, FaultEvent)| {
            at.saturating_add(fault_event.lasts_ticks()) + 1
        };
        self.fault_events.iter().map(over).max().unwrap_or(0)
    }

    /// The same requests in a run in which nothing goes wrong.
    pub fn without_faults(&self) -> Self {
        let mut plan = Self::calm(self.seed, self.conditions.clone(), self.over_at);
        plan.events_min = self.events_min;
        plan.inputs.clone_from(&self.inputs);
        plan.requests.clone_from(&self.requests);
        plan
    }

    /// The number of things that go wrong: upsets, traitors, omitting processes, and messages whose
    /// fate or content was fixed by hand.
    pub fn faults(&self) -> usize {
        let odd = |fate: &&Fate| !matches!(fate, Fate::Arrives(_));
        let lost = self.fates.values().filter(odd).count();
        let odd = self.traitors.len() + self.twins.len() + self.omitting.len();
        self.fault_events.len() + odd + lost + self.lies.len()
    }

    /// Who fails for good: whoever omits, lies, or is said to be faulty, and whoever crashes and is
    /// not brought back.
    pub(crate) fn failing(&self) -> ProcessSet {
        let named = self.faulty.iter().copied().chain(self.omitting.iter().map(|one| one.process));
        let mut failing: ProcessSet = named.chain(self.liars().iter()).collect();
        for who in self.down_for_good().iter() {
            failing.insert(who);
        }
        failing
    }

    fn down_for_good(&self) -> ProcessSet {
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

    /// Who may lie: whoever is said to, and whoever is faulty where the faulty lie.
    pub(crate) fn liars(&self) -> ProcessSet {
        let lies = self.conditions.faults == Faults::Byzantine;
        let named = self.faulty.iter().filter(|_| lies).copied();
        let twins = self.twins.iter().map(|twin| twin.of);
        self.traitors.iter().map(|(who, _)| *who).chain(named).chain(twins).collect()
    }

    /// Whose name the process of a number bears in a group of `n`.
    pub(crate) fn named(&self, who: Process, n: u16) -> Process {
        let twin = who.0.checked_sub(n).and_then(|at| self.twins.get(usize::from(at)));
        twin.map_or(who, |twin| twin.of)
    }

    /// True if there are several of a name.
    pub(crate) fn is_doubled(&self, name: Process) -> bool {
        self.twins.iter().any(|twin| twin.of == name)
    }

    /// The numbers of all who bear a name in a group of `n`.
    pub(crate) fn copies(&self, name: Process, n: u16) -> impl Iterator<Item = Process> + use<> {
        let twins = (n..).zip(&self.twins).filter(|(_, twin)| twin.of == name);
        let more: Vec<Process> = twins.map(|(number, _)| Process(number)).collect();
        std::iter::once(name).chain(more)
    }

    /// True if nothing is said of single messages.
    pub(crate) fn is_plain(&self) -> bool {
        let flips = |(_, fault_event): &(u64, FaultEvent)| {
            matches!(fault_event, FaultEvent::FlipMessage { .. })
        };
        self.fates.is_empty()
            && self.omitting.is_empty()
            && self.traitors.is_empty()
            && self.faulty.is_empty()
            && self.twins.is_empty()
            && !self.fault_events.iter().any(flips)
    }

    /// Records are needed one by one where a disk forgets or flips.
    pub(crate) fn needs_records(&self) -> bool {
        self.fault_events.iter().any(|(_, fault_event)| match fault_event {
            FaultEvent::Crash { forgotten, .. } => *forgotten > 0,
            FaultEvent::FlipRecord { .. } => true,
            _ => false,
        })
    }
}
