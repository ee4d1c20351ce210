//! The global state of a message-passing system in the reference checker.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_kernel::{InputOf, ObservationsOf, Process, ProcessSet, Protocol, RecordOf};

/// The state, disk, timers and pending requests of one process, or of one of the two copies that
/// model a Byzantine process (Twins).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct ProcessNode<P: Protocol> {
    pub(super) identity: Process,
    pub(super) is_traitor: bool,
    pub(super) is_down: bool,
    /// The process's volatile state; `None` before the first boot, while the process is down, or if
    /// it is Byzantine and sends arbitrary messages instead of running the protocol.
    pub(super) state: Option<P>,
    pub(super) stable: P::Stable,
    /// The records on the process's disk, tracked only if a crash can lose some of them.
    pub(super) log: Vec<RecordOf<P>>,
    pub(super) timers: BTreeSet<P::Timer>,
    /// The client requests that this process has yet to receive, the next one first.
    pub(super) requests: Vec<InputOf<P>>,
    /// True while the node has yet to get a first request that must precede its other steps. For a
    /// correct node, that request also precedes all events except other such requests.
    pub(super) has_initial_request: bool,
    /// After GST: the number of other nodes' timeouts since this node last set a timer or had a
    /// timeout. It is 0 if the node has no timer or relative timer speeds are unbounded.
    pub(super) overtakes: u8,
}

impl<P: Protocol> ProcessNode<P> {
    pub(super) fn is_correct(&self) -> bool {
        !self.is_traitor && !self.is_down
    }
}

/// A message in flight between two nodes, which are given by their index.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct InFlightMessage<M> {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) message: M,
    pub(super) may_be_lost: bool,
}

/// The numbers of timeouts, Byzantine messages, crashes and restarts so far in a run, which the
/// search bounds. Timeouts count only before GST, and only if they are bounded.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct BoundedEventCounts {
    pub(super) timeouts: u8,
    pub(super) lies: u8,
    pub(super) crashes: u8,
    pub(super) restarts: u8,
}

/// The state of the whole system between two steps.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct GlobalState<P: Protocol> {
    pub(super) nodes: Vec<Rc<ProcessNode<P>>>,
    /// The messages in flight, sorted by link. On a FIFO link they are in the order of sending.
    pub(super) in_flight: Vec<InFlightMessage<P::Message>>,
    pub(super) observations: Rc<ObservationsOf<P>>,
    /// The latest logical timestamp in the run's recorded history of inputs and outputs.
    pub(super) clock: u64,
    /// The outcomes of the common coin so far, by toss.
    pub(super) coins: BTreeMap<u64, bool>,
    pub(super) used: BoundedEventCounts,
    pub(super) after_gst: bool,
}

/// A pending event that a fair run cannot postpone forever.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum FairnessObligation<P: Protocol> {
    Delivery { from: usize, to: usize, message: P::Message },
    Request(usize),
    Timer(usize, P::Timer),
}

impl<P: Protocol> GlobalState<P> {
    pub(super) fn node_mut(&mut self, at: usize) -> &mut ProcessNode<P> {
        Rc::make_mut(&mut self.nodes[at])
    }

    /// Returns the traitors and the processes that are down.
    pub(super) fn faulty(&self) -> ProcessSet {
        self.nodes.iter().filter(|node| !node.is_correct()).map(|node| node.identity).collect()
    }

    /// The number of processes that are down.
    pub(super) fn down(&self) -> usize {
        self.nodes.iter().filter(|node| node.is_down).count()
    }

    /// Returns the fairness obligations: messages that must arrive, and the requests and timers of
    /// correct processes.
    pub(super) fn obligations(&self) -> impl Iterator<Item = FairnessObligation<P>> + '_ {
        let due = self.in_flight.iter().filter(|packet| !packet.may_be_lost).cloned();
        let correct = self.nodes.iter().enumerate().filter(|(_, node)| node.is_correct());
        let local = correct.flat_map(|(at, node)| {
            let request = node.requests.first().map(|_| FairnessObligation::Request(at));
            let timers =
                node.timers.iter().map(move |timer| FairnessObligation::Timer(at, timer.clone()));
            request.into_iter().chain(timers)
        });
        due.map(|InFlightMessage { from, to, message, .. }| FairnessObligation::Delivery {
            from,
            to,
            message,
        })
        .chain(local)
    }
}
