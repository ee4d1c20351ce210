//! Pending requests to the state machine, and the replies held for them.

use quorate_etcd_api::{ProposalOutcome, Unavailable};
use tokio::sync::oneshot::Sender;

use super::leases::LeaseQuery;

/// A local client's command that is not yet applied.
#[derive(Debug)]
pub(crate) struct PendingWrite {
    pub(crate) token: u64,
    pub(crate) bytes: usize,
    /// The term in which the command was forwarded to the leader; `None` if this member proposed it
    /// itself.
    pub(crate) forwarded: Option<u64>,
    pub(crate) waiting: ProposalWaiter,
}

/// The party that waits for a proposed entry: for a command's outcome, or for a read barrier.
#[derive(Debug)]
pub(crate) enum ProposalWaiter {
    Outcome(Sender<Result<ProposalOutcome, Unavailable>>),
    Barrier(BarrierWaiter),
}

/// The party that waits for a linearizable read barrier.
#[derive(Debug)]
pub(crate) enum BarrierWaiter {
    /// A local client that waits for the read barrier, with its reply channel.
    Client(Sender<Result<(), Unavailable>>),
    /// A lease query that waits for a read barrier, which confirms leadership before the query is
    /// answered.
    Lease(LeaseQuery),
}

impl BarrierWaiter {
    /// Returns whether the client has gone away.
    pub(crate) fn is_closed(&self) -> bool {
        matches!(self, Self::Client(to) if to.is_closed())
    }

    /// Fails a waiting client's read barrier with `why`. A waiting lease query is dropped instead,
    /// and its sender retries.
    pub(crate) fn refuse(self, why: Unavailable) {
        if let Self::Client(to) = self {
            let _ = to.send(Err(why));
        }
    }
}

/// A reply that is held until the steps that it depends on are durable.
#[derive(Debug)]
pub(crate) enum HeldReply {
    Outcome(Sender<Result<ProposalOutcome, Unavailable>>, Result<ProposalOutcome, Unavailable>),
    Barrier(Sender<Result<(), Unavailable>>, Result<(), Unavailable>),
}

impl HeldReply {
    /// Sends the reply, ignoring a client that has gone away.
    pub(crate) fn send(self) {
        match self {
            Self::Outcome(to, outcome) => drop(to.send(outcome)),
            Self::Barrier(to, done) => drop(to.send(done)),
        }
    }
}
