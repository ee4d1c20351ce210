//! Who waits for what the store is asked for.

use quorate_etcd_api::{Outcome, Unavailable};
use tokio::sync::oneshot::Sender;

use super::leases::Question;

/// A command of a client of this process that is not applied.
#[derive(Debug)]
pub(crate) struct Write {
    pub(crate) token: u64,
    pub(crate) bytes: usize,
    /// The term in which it was forwarded to the leader; `None` if this process proposes it itself,
    /// until it is in the log.
    pub(crate) forwarded: Option<u64>,
    pub(crate) waiting: Waiting,
}

/// Whoever waits for something.
#[derive(Debug)]
pub(crate) enum Waiting {
    Outcome(Sender<Result<Outcome, Unavailable>>),
    Barrier(Reader),
}

/// Whoever waits until everything is here that was done before.
#[derive(Debug)]
pub(crate) enum Reader {
    /// A client of this process.
    Client(Sender<Result<(), Unavailable>>),
    /// A question about a lease, which is answered then.
    Lease(Question),
}

impl Reader {
    /// True if nobody waits any more.
    pub(crate) fn is_closed(&self) -> bool {
        matches!(self, Self::Client(to) if to.is_closed())
    }

    /// It does not get there. Whoever has a question asks again.
    pub(crate) fn refuse(self, why: Unavailable) {
        if let Self::Client(to) = self {
            let _ = to.send(Err(why));
        }
    }
}

/// An answer that waits until what it rests on is on the disk.
#[derive(Debug)]
pub(crate) enum Held {
    Outcome(Sender<Result<Outcome, Unavailable>>, Result<Outcome, Unavailable>),
    Barrier(Sender<Result<(), Unavailable>>, Result<(), Unavailable>),
}

impl Held {
    /// It is said. Whoever does not wait any more does not mind.
    pub(crate) fn say(self) {
        match self {
            Self::Outcome(to, outcome) => drop(to.send(outcome)),
            Self::Barrier(to, done) => drop(to.send(done)),
        }
    }
}
