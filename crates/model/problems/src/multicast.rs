//! The specification of multicast: reliable, FIFO, causal and totally ordered delivery (Hadzilacos,
//! Toueg 1993).

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::monotone::{History, LocalEvent, Witnesses, each_output};
use quorate_kernel::{
    Group, Monitor, Observation, Observations, Problem, Process, Reflect, Renamed, Renaming,
    Requirement, RequirementClass, RunEnd, Value, Violation, marked_text,
};

use crate::one_shot_problems::violation;

/// The multicast problem: processes multicast payloads to the group and deliver them.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Multicast;

impl Multicast {
    /// The requirements that hold of a run if they hold of each sender's multicasts alone: all but
    /// causal and total order.
    pub const PER_SENDER: &'static [&'static str] = &[
        "validity",
        "no-duplication",
        "integrity",
        "agreement",
        "uniform-agreement",
        "totality",
        "consistency",
        "fifo",
    ];
}

/// A delivered message: its sender, sequence number and payload.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub struct Delivery {
    /// The process that multicast the delivered message.
    pub sender: Process,
    /// The sequence number among the sender's multicasts, from 1.
    pub number: u16,
    /// The application payload of the multicast message.
    pub payload: Value,
}

impl Renamed for Delivery {
    fn rename(&mut self, by: &Renaming) {
        self.sender.rename(by);
        self.payload.rename(by);
    }
}

impl Delivery {
    fn id(&self) -> (Process, u16) {
        (self.sender, self.number)
    }

    fn show(&self, payload: &str) -> String {
        format!("{}#{} = {payload}", self.sender, self.number)
    }

    fn text(&self) -> String {
        self.show(&marked_text(&self.payload))
    }
}

/// A multicast or a delivery at one process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum MulticastEvent {
    /// The process multicast this payload, with its next sequence number.
    Sent(Value),
    /// The process delivered this message.
    Delivered(Delivery),
}

impl Renamed for MulticastEvent {
    fn rename(&mut self, by: &Renaming) {
        match self {
            Self::Sent(payload) => payload.rename(by),
            Self::Delivered(delivery) => delivery.rename(by),
        }
    }
}

/// The observations of a multicast run: each process's timestamped multicasts and deliveries, in
/// local order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct MulticastHistories {
    /// For each process, its multicasts and deliveries in local order, each with its time.
    pub by_process: Vec<Vec<(u64, MulticastEvent)>>,
}

impl Renamed for MulticastHistories {
    fn rename(&mut self, by: &Renaming) {
        by.by_process(&mut self.by_process);
    }
}

impl Observations<Multicast> for MulticastHistories {
    fn open(group: Group) -> Self {
        Self { by_process: vec![Vec::new(); group.size()] }
    }

    fn observe(&mut self, who: Process, at: u64, observation: Observation<'_, Multicast>) {
        let event = match observation {
            Observation::Input(payload) => MulticastEvent::Sent(*payload),
            Observation::Output(delivery) => MulticastEvent::Delivered(*delivery),
        };
        self.by_process[who.index()].push((at, event));
    }

    fn decision(&self, who: Process) -> Option<(Delivery, u64)> {
        self.by_process.get(who.index())?.iter().find_map(|(at, event)| match event {
            MulticastEvent::Sent(_) => None,
            MulticastEvent::Delivered(delivery) => Some((*delivery, *at)),
        })
    }
}

impl MulticastHistories {
    /// Returns the messages that a process multicast, in order.
    fn sent(&self, who: Process) -> impl Iterator<Item = Delivery> + '_ {
        let payloads = self.by_process[who.index()].iter().filter_map(|(_, event)| match event {
            MulticastEvent::Sent(payload) => Some(*payload),
            MulticastEvent::Delivered(_) => None,
        });
        (1..=u16::MAX).zip(payloads).map(move |(number, payload)| Delivery {
            sender: who,
            number,
            payload,
        })
    }

    /// Returns the messages that a process delivered, in order.
    fn delivered(&self, who: Process) -> impl Iterator<Item = Delivery> + '_ {
        self.by_process[who.index()].iter().filter_map(|(_, event)| match event {
            MulticastEvent::Sent(_) => None,
            MulticastEvent::Delivered(delivery) => Some(*delivery),
        })
    }
}

impl Problem for Multicast {
    const NAME: &'static str = "multicast";
    const STANDARD: bool = true;
    const WATCHES_CRASHES: bool = false;
    type Input = Value;
    type Output = Delivery;
    type Observations = MulticastHistories;

    fn requirements() -> &'static [Requirement<Self>] {
        REQUIREMENTS
    }

    fn show(output: &Delivery, name: &dyn Fn(Value) -> String) -> String {
        output.show(&name(output.payload))
    }
}

/// The multicast requirements. Agreement and uniform agreement are checked only on complete runs,
/// like liveness, but are classed as safety because their violation is a disagreement.
const REQUIREMENTS: &[Requirement<Multicast>] = &[
    Requirement {
        name: "validity",
        aliases: &[],
        text: "a correct process that multicasts a message delivers it",
        source: "Hadzilacos, Toueg 1993; Coulouris et al. 2012, 15.4.2",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(validity),
    },
    Requirement {
        name: "no-duplication",
        aliases: &[],
        text: "no process delivers a message twice, as identified by its sender and number",
        source: "Hadzilacos, Toueg 1993; Cachin, Guerraoui, Rodrigues 2011, 3.2",
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::One, deliveries, no_duplication),
    },
    Requirement {
        name: "integrity",
        aliases: &["no-creation"],
        text: "what is delivered as a process's message was multicast by it, unless it is \
            Byzantine",
        source: "Coulouris et al. 2012, 15.4.2; Cachin, Guerraoui, Rodrigues 2011, 3.2",
        class: RequirementClass::Validity,
        monitor: Monitor::Monotone(Witnesses::OneWithCountedInputs, each_output, integrity),
    },
    Requirement {
        name: "agreement",
        aliases: &["reliable-agreement"],
        text: "if a correct process delivers a message, all correct processes deliver it",
        source: "Hadzilacos, Toueg 1993; Coulouris et al. 2012, 15.4.2",
        class: RequirementClass::Safety,
        monitor: Monitor::Plain(|observations, end| {
            agreement(observations, end, |p| end.correct(p))
        }),
    },
    Requirement {
        name: "uniform-agreement",
        aliases: &[],
        text: "if any process delivers a message, even one that fails later, all correct ones do",
        source: "Hadzilacos, Toueg 1993; Cachin, Guerraoui, Rodrigues 2011, 3.4",
        class: RequirementClass::Safety,
        monitor: Monitor::Plain(|observations, end| {
            agreement(observations, end, |p| !end.byzantine.contains(p))
        }),
    },
    Requirement {
        name: "totality",
        aliases: &[],
        text: "if a correct process delivers some message of a sender under a number, all correct \
            processes deliver some message of that sender under that number",
        source: "Bracha 1987; Cachin, Guerraoui, Rodrigues 2011, 3.10",
        class: RequirementClass::Liveness,
        monitor: Monitor::Plain(totality),
    },
    Requirement {
        name: "consistency",
        aliases: &[],
        text: "no two correct processes deliver different messages of one sender and number",
        source: "Bracha 1987; Cachin, Guerraoui, Rodrigues 2011, 3.10",
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::Two, each_output, consistency),
    },
    Requirement {
        name: "fifo",
        aliases: &["fifo-order"],
        text: "a correct process delivers no message of a sender before all earlier ones of it",
        source: "Hadzilacos, Toueg 1993; Coulouris et al. 2012, 15.4.3",
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::One, deliveries, fifo_order),
    },
    Requirement {
        name: "causal",
        aliases: &["causal-order"],
        text: "a correct process delivers no message before all that its sender had multicast or \
            delivered when it multicast it",
        source: "Lamport 1978; Hadzilacos, Toueg 1993; Coulouris et al. 2012, 15.4.3",
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::Two, multicasts_and_deliveries, causal_order),
    },
    Requirement {
        name: "total-order",
        aliases: &[],
        text: "if a correct process delivers m before m', every correct process that delivers m' \
            has delivered m before",
        source: "Coulouris et al. 2012, 15.4.3; Hadzilacos, Toueg 1993 ask it of common messages \
            only",
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::Two, deliveries, |observations, end| {
            total_order(observations, end, |p| end.correct(p))
        }),
    },
    Requirement {
        name: "uniform-total-order",
        aliases: &[],
        text: "if any process delivers m before m', every process that delivers m' has delivered \
            m before, even if they fail later",
        source: "Hadzilacos, Toueg 1993; Défago, Schiper, Urbán 2004, 2.4",
        class: RequirementClass::Safety,
        monitor: Monitor::Monotone(Witnesses::Two, deliveries, |observations, end| {
            total_order(observations, end, |p| !end.byzantine.contains(p))
        }),
    },
];

type Event = LocalEvent<Multicast>;

/// After each delivery, all deliveries so far are a fact.
fn deliveries(all: &mut History<Multicast>, step: &[Event]) -> Vec<History<Multicast>> {
    prefixes(all, step.iter().filter(|event| matches!(event, Event::Output(_))))
}

/// The same with the multicasts between them.
fn multicasts_and_deliveries(
    all: &mut History<Multicast>,
    step: &[Event],
) -> Vec<History<Multicast>> {
    prefixes(all, step.iter().filter(|event| matches!(event, Event::Input(_) | Event::Output(_))))
}

fn prefixes<'e>(
    all: &mut History<Multicast>,
    more: impl Iterator<Item = &'e Event>,
) -> Vec<History<Multicast>> {
    Vec::from_iter(more.map(|event| {
        all.push(event.clone());
        all.clone()
    }))
}

fn correct(end: &RunEnd) -> impl Iterator<Item = Process> + Clone + '_ {
    end.group.processes().filter(|&p| end.correct(p))
}

fn honest(end: &RunEnd) -> impl Iterator<Item = Process> + Clone + '_ {
    end.group.processes().filter(|&p| !end.byzantine.contains(p))
}

fn validity(observations: &MulticastHistories, end: &RunEnd) -> Result<(), Violation> {
    if !end.complete {
        return Ok(());
    }
    for p in correct(end) {
        let delivered: BTreeSet<Delivery> = observations.delivered(p).collect();
        if let Some(message) = observations.sent(p).find(|message| !delivered.contains(message)) {
            let text = format!("{p} multicast {} and has not delivered it", message.text());
            return violation(&[p], text);
        }
    }
    Ok(())
}

fn no_duplication(observations: &MulticastHistories, end: &RunEnd) -> Result<(), Violation> {
    for p in honest(end) {
        let mut ids = BTreeSet::new();
        if let Some(again) = observations.delivered(p).find(|message| !ids.insert(message.id())) {
            let (sender, number) = again.id();
            return violation(&[p], format!("{p} delivered {sender}#{number} twice"));
        }
    }
    Ok(())
}

fn integrity(observations: &MulticastHistories, end: &RunEnd) -> Result<(), Violation> {
    let sent: BTreeSet<Delivery> = honest(end).flat_map(|p| observations.sent(p)).collect();
    for p in honest(end) {
        let fabricated =
            |message: &Delivery| !sent.contains(message) && !end.byzantine.contains(message.sender);
        if let Some(message) = observations.delivered(p).find(fabricated) {
            let text = format!("{p} delivered {}, which nobody multicast", message.text());
            return violation(&[p], text);
        }
    }
    Ok(())
}

/// Checks that every message delivered by a process selected by `counts` is delivered by all
/// correct processes.
fn agreement(
    observations: &MulticastHistories,
    end: &RunEnd,
    counts: impl Fn(Process) -> bool,
) -> Result<(), Violation> {
    all_deliver_by_key(observations, end, counts, |message| *message)
}

fn totality(observations: &MulticastHistories, end: &RunEnd) -> Result<(), Violation> {
    all_deliver_by_key(observations, end, |p| end.correct(p), Delivery::id)
}

/// Checks that all correct processes deliver what those selected by `counts` deliver, comparing
/// messages by `key`.
fn all_deliver_by_key<T: Ord>(
    observations: &MulticastHistories,
    end: &RunEnd,
    counts: impl Fn(Process) -> bool,
    key: impl Fn(&Delivery) -> T,
) -> Result<(), Violation> {
    if !end.complete {
        return Ok(());
    }
    let mut known: BTreeMap<T, (Process, Delivery)> = BTreeMap::new();
    for p in end.group.processes().filter(|&p| counts(p)) {
        for message in observations.delivered(p) {
            known.entry(key(&message)).or_insert((p, message));
        }
    }
    for q in correct(end) {
        let has: BTreeSet<T> = observations.delivered(q).map(|message| key(&message)).collect();
        let missing = known.iter().find(|(taken, _)| !has.contains(taken));
        if let Some((_, (p, message))) = missing {
            let text = format!("{p} delivered {}, and {q} has not", message.text());
            return violation(&[*p, q], text);
        }
    }
    Ok(())
}

fn consistency(observations: &MulticastHistories, end: &RunEnd) -> Result<(), Violation> {
    let mut first: BTreeMap<(Process, u16), (Process, Delivery)> = BTreeMap::new();
    for q in correct(end) {
        for message in observations.delivered(q) {
            let (p, other) = *first.entry(message.id()).or_insert((q, message));
            if other != message {
                let (other, message) = (other.text(), message.text());
                return violation(&[p, q], format!("{p} delivered {other} and {q} {message}"));
            }
        }
    }
    Ok(())
}

fn fifo_order(observations: &MulticastHistories, end: &RunEnd) -> Result<(), Violation> {
    for p in correct(end) {
        let mut ids = BTreeSet::new();
        for message in
            observations.delivered(p).filter(|message| !end.byzantine.contains(message.sender))
        {
            let (sender, number) = message.id();
            let before = number.saturating_sub(1);
            if before > 0 && !ids.contains(&(sender, before)) {
                let text = format!("{p} delivered {sender}#{number} before {sender}#{before}");
                return violation(&[p], text);
            }
            ids.insert((sender, number));
        }
    }
    Ok(())
}

/// Checks causal order. It suffices to check the sender's events before each multicast, since
/// transitive predecessors were checked when those were delivered.
fn causal_order(observations: &MulticastHistories, end: &RunEnd) -> Result<(), Violation> {
    let multicasts: Vec<usize> =
        end.group.processes().map(|p| observations.sent(p).count()).collect();
    for p in correct(end) {
        let mut has = BTreeSet::new();
        let mut cursors = vec![CausalCursor::default(); end.group.size()];
        for message in observations.delivered(p) {
            let sender = message.sender;
            // A message that its sender never multicast has no causal predecessors.
            let real =
                multicasts.get(sender.index()).is_some_and(|&n| usize::from(message.number) <= n);
            if real && !end.byzantine.contains(sender) {
                let history = &observations.by_process[sender.index()];
                let cursor = &mut cursors[sender.index()];
                if let Some(cause) = cursor.missing(sender, history, message.number, &has) {
                    let (cause, text) = (cause.text(), message.text());
                    let text = format!("{p} delivered {text} before {cause}, which precedes it");
                    return violation(&[sender, p], text);
                }
            }
            has.insert(message);
        }
    }
    Ok(())
}

/// Tracks, while causal order is checked, the prefix of a sender's multicasts and deliveries that a
/// receiver is known to have delivered.
#[derive(Clone, Copy, Default)]
struct CausalCursor {
    events: usize,
    sent: u16,
}

impl CausalCursor {
    /// Returns a message that the sender multicast or delivered before its multicast `number` and
    /// that is not in `has`. The cursor only advances, so each event is examined once.
    fn missing(
        &mut self,
        sender: Process,
        history: &[(u64, MulticastEvent)],
        number: u16,
        has: &BTreeSet<Delivery>,
    ) -> Option<Delivery> {
        for (_, event) in history.get(self.events..)? {
            let cause = match event {
                MulticastEvent::Delivered(delivery) => *delivery,
                MulticastEvent::Sent(_) if self.sent.saturating_add(1) >= number => return None,
                MulticastEvent::Sent(payload) => {
                    self.sent = self.sent.saturating_add(1);
                    Delivery { sender, number: self.sent, payload: *payload }
                }
            };
            if !has.contains(&cause) {
                return Some(cause);
            }
            self.events += 1;
        }
        None
    }
}

/// Checks that all processes selected by `counts` deliver in the same order, without gaps.
fn total_order(
    observations: &MulticastHistories,
    end: &RunEnd,
    counts: impl Fn(Process) -> bool,
) -> Result<(), Violation> {
    let orders: Vec<(Process, Vec<Delivery>)> = end
        .group
        .processes()
        .filter(|&p| counts(p))
        .map(|p| {
            // A duplicate delivery counts at its first position.
            let mut seen = BTreeSet::new();
            (p, observations.delivered(p).filter(|message| seen.insert(*message)).collect())
        })
        .collect();
    for (q, order) in &orders {
        let positions: BTreeMap<Delivery, usize> =
            order.iter().enumerate().rev().map(|(at, message)| (*message, at)).collect();
        for (p, other) in orders.iter().filter(|(p, _)| p != q) {
            if let Some((first, second)) = find_inversion(other, &positions) {
                let (first, second) = (first.text(), second.text());
                let text = format!("{p} delivered {first} before {second}, and {q} did not");
                return violation(&[*p, *q], text);
            }
        }
    }
    Ok(())
}

/// Finds two messages in `order` such that `positions` contains the second but does not have the
/// first before it.
fn find_inversion(
    order: &[Delivery],
    positions: &BTreeMap<Delivery, usize>,
) -> Option<(Delivery, Delivery)> {
    // The message with the highest position so far. A missing message counts as last.
    let mut last: Option<(usize, Delivery)> = None;
    for message in order {
        let position = positions.get(message).copied();
        if let (Some(position), Some((at, before))) = (position, last)
            && position < at
        {
            return Some((before, *message));
        }
        let at = position.unwrap_or(usize::MAX);
        if last.is_none_or(|(latest, _)| at > latest) {
            last = Some((at, *message));
        }
    }
    None
}
