//! The parts shared by the multicast protocols: message ids, eager relaying, and the workload.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use quorate_kernel::{
    Bound, Context, Data, Domain, Group, Message, Notation, Process, Protocol, Request, RuleId,
    Setup, Term, Value,
};
use quorate_problems::Delivery;

/// A resilience bound that no n and f satisfy. A protocol's claim with this bound promises nothing,
/// and only records the sizes at which a requirement is violated.
pub(crate) const NEVER: Bound = Bound { text: "never", admits: &|_| false };

/// The id of a multicast: its sender and the sender's sequence number.
#[derive(Clone, Copy, Default, Data)]
#[data(notation)]
pub struct MulticastId {
    /// The process that originally multicast the message.
    pub sender: Process,
    /// The sender's sequence number for this multicast, from 1.
    pub number: u16,
}

impl Notation for MulticastId {
    fn notation(&self) -> Term {
        Term::phrase("{}#{}", &[&self.sender, &self.number])
    }
}

impl fmt::Display for MulticastId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, out)
    }
}

impl MulticastId {
    /// Returns true if this multicast id names a process of the group and a sequence number of at
    /// least 1. Any other id is corrupt.
    pub(crate) fn is_valid(self, group: Group) -> bool {
        self.sender.0 < group.n && self.number > 0
    }

    pub(crate) fn delivery(self, payload: Value) -> Delivery {
        Delivery { sender: self.sender, number: self.number, payload }
    }
}

/// A multicast payload with its id.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub struct MulticastMessage {
    /// The sender and sequence number of the multicast.
    pub id: MulticastId,
    /// The application value that the multicast carries.
    pub payload: Value,
}

impl Message for MulticastMessage {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        format!("{} = {}", self.id, name(self.payload))
    }
}

impl MulticastMessage {
    pub(crate) fn is_valid(&self, group: Group, domain: Domain) -> bool {
        self.id.is_valid(group) && domain.contains(self.payload)
    }

    pub(crate) fn delivery(&self) -> Delivery {
        self.id.delivery(self.payload)
    }
}

/// The core of eager reliable multicast, on which other protocols build: each process relays every
/// message that it receives for the first time.
#[derive(Clone, Default, Data)]
pub struct EagerRelay {
    sent: u16,
    received: BTreeSet<MulticastId>,
}

impl EagerRelay {
    /// Allocates the id of this process's next multicast. Returns `None` if the sequence numbers
    /// are exhausted.
    pub(crate) fn next_id(&mut self, me: Process) -> Option<MulticastId> {
        self.sent = self.sent.checked_add(1)?;
        Some(MulticastId { sender: me, number: self.sent })
    }

    /// Returns true if this is the first copy of the message, and then relays it to the others
    /// unless this process is its sender.
    pub(crate) fn relay_if_new<P: Protocol>(
        &mut self,
        id: MulticastId,
        message: &P::Message,
        relay: RuleId,
        cx: &mut Context<'_, P>,
    ) -> bool {
        if !self.received.insert(id) {
            return false;
        }
        if id.sender != cx.me {
            cx.cite(relay);
            send_others(message, cx);
        }
        true
    }

    /// Marks the message as received without relaying it. Returns true if this is its first copy.
    pub(crate) fn is_new(&mut self, id: MulticastId) -> bool {
        self.received.insert(id)
    }

    pub(crate) fn mark_received(&mut self, id: MulticastId) {
        self.received.insert(id);
    }
}

pub(crate) fn send_others<P: Protocol>(message: &P::Message, cx: &mut Context<'_, P>) {
    for other in cx.group.others(cx.me) {
        cx.send(other, message.clone());
    }
}

/// The immutable configuration of a multicast protocol.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The domain of payloads.
    pub domain: Domain,
    /// The number of times that each process multicasts its input value, if it has one.
    pub multicasts_per_process: u64,
    /// The upper bound on message delays in ticks, if the timing model has one. It also sets the
    /// spacing of the multicasts.
    pub delay_ticks: u64,
}

impl Config {
    /// The numeric `--set` keys that every multicast protocol accepts.
    pub(crate) const NUMERIC_KEYS: &'static [&'static str] = &["each"];

    pub(crate) fn from_setup(setup: &Setup) -> Result<Self, String> {
        let multicasts_per_process = setup.number("each", 1, 1, 100)?;
        Ok(Self { domain: setup.domain, multicasts_per_process, delay_ticks: setup.delay_ticks })
    }

    /// Returns the timed multicast requests of a run. Each process starts a third of a delay after
    /// the previous one, so that a multicast may follow or overlap the delivery of another.
    pub(crate) fn requests(&self, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        let senders = (0..).map(Process).zip(inputs).filter_map(|(p, input)| Some((p, (*input)?)));
        let mut requests: Vec<Request<Value>> = senders
            .flat_map(|(process, input)| {
                (0..self.multicasts_per_process).map(move |i| {
                    let at_ticks =
                        self.start_ticks(process.0).saturating_add(i * self.delay_ticks / 2);
                    Request { at_ticks, process, input }
                })
            })
            .collect();
        requests.sort_by_key(|request| request.at_ticks);
        requests
    }

    fn start_ticks(&self, position: u16) -> u64 {
        u64::from(position).saturating_mul(self.delay_ticks / 3)
    }

    /// Returns a time that lies at least `delays` message delays after the last request.
    pub(crate) fn deadline_after(&self, group: Group, delays: u64) -> u64 {
        let last = self
            .start_ticks(group.n)
            .saturating_add(self.multicasts_per_process * self.delay_ticks / 2);
        last.saturating_add(delays.saturating_mul(self.delay_ticks))
    }

    /// Returns the sender if the run has exactly one multicast.
    pub(crate) fn sole_sender(&self, inputs: &[Option<Value>]) -> Option<Process> {
        let mut senders = (0..).map(Process).zip(inputs).filter(|(_, input)| input.is_some());
        let (process, _) = senders.next()?;
        (self.multicasts_per_process == 1 && senders.next().is_none()).then_some(process)
    }
}
