//! The state of a group on a network.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_kernel::{InputOf, LedgerOf, Process, ProcessSet, Protocol, RecordOf};

/// A process, or one of the two copies of a twin.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Node<P: Protocol> {
    pub(super) name: Process,
    pub(super) is_traitor: bool,
    pub(super) is_down: bool,
    /// The volatile state. A process that is down has none, and neither has a traitor that lies.
    pub(super) state: Option<P>,
    pub(super) stable: P::Stable,
    /// The stored records. Only a forgetful disk needs them.
    pub(super) log: Vec<RecordOf<P>>,
    pub(super) timers: BTreeSet<P::Timer>,
    /// The remaining requests, the next one first.
    pub(super) requests: Vec<InputOf<P>>,
    /// True while its first request is due before all other events.
    pub(super) begins: bool,
    /// After GST, the number of timeouts of others since it last set a timer or had a timeout.
    pub(super) overtaken: u8,
}

impl<P: Protocol> Node<P> {
    pub(super) fn is_correct(&self) -> bool {
        !self.is_traitor && !self.is_down
    }
}

/// A message in flight between two nodes, which are given by their index.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Packet<M> {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) message: M,
    pub(super) may_be_lost: bool,
}

/// How many events of each bounded kind have happened.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Used {
    pub(super) timeouts: u8,
    pub(super) lies: u8,
    pub(super) crashes: u8,
    pub(super) restarts: u8,
}

/// The state of the whole system between two steps.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct State<P: Protocol> {
    pub(super) nodes: Vec<Rc<Node<P>>>,
    /// The messages in flight, sorted by link. On a FIFO link they are in the order of sending.
    pub(super) flight: Vec<Packet<P::Message>>,
    pub(super) ledger: Rc<LedgerOf<P>>,
    /// The latest time that the ledger remembers.
    pub(super) clock: u64,
    /// The outcomes of the common coin so far, by toss.
    pub(super) coins: BTreeMap<u64, bool>,
    pub(super) used: Used,
    pub(super) after_gst: bool,
}

/// Something that a fair run does not put off for ever.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Obligation<P: Protocol> {
    Delivery { from: usize, to: usize, message: P::Message },
    Request(usize),
    Timer(usize, P::Timer),
}

impl<P: Protocol> State<P> {
    pub(super) fn node_mut(&mut self, at: usize) -> &mut Node<P> {
        Rc::make_mut(&mut self.nodes[at])
    }

    /// The traitors and the processes that are down.
    pub(super) fn faulty(&self) -> ProcessSet {
        self.nodes.iter().filter(|node| !node.is_correct()).map(|node| node.name).collect()
    }

    /// The number of processes that are down.
    pub(super) fn down(&self) -> usize {
        self.nodes.iter().filter(|node| node.is_down).count()
    }

    /// The messages that must arrive, and the requests and timers of correct processes.
    pub(super) fn obligations(&self) -> impl Iterator<Item = Obligation<P>> + '_ {
        let due = self.flight.iter().filter(|packet| !packet.may_be_lost).cloned();
        let correct = self.nodes.iter().enumerate().filter(|(_, node)| node.is_correct());
        let local = correct.flat_map(|(at, node)| {
            let request = node.requests.first().map(|_| Obligation::Request(at));
            let timers = node.timers.iter().map(move |timer| Obligation::Timer(at, timer.clone()));
            request.into_iter().chain(timers)
        });
        due.map(|Packet { from, to, message, .. }| Obligation::Delivery { from, to, message })
            .chain(local)
    }
}
