//! The timers of leases, the answers to their renewals, and the votes for their end.

use std::collections::BTreeMap;

use quorate_etcd_api::LeaseTtl;
use quorate_kernel::Process;
use quorate_mvcc::{Command, CommandResult, Expirable, Lessor, SESSION_TTL, Store};
use tokio::sync::oneshot::Sender;

use super::expiry_votes::ExpiryVotes;

/// A request to renew a lease, or to tell its remaining time.
#[derive(Debug)]
pub struct LeaseQuery {
    pub(super) id: Expirable,
    pub(super) renew: bool,
    pub(super) from: Requester,
}

/// Who waits for the answer to a query.
#[derive(Debug)]
pub(super) enum Requester {
    Client(Sender<Option<LeaseTtl>>),
    /// A follower, which knows the query by this number.
    Follower(Process, u64),
}

/// The number of a follower's query. If the lease lives, also its granted seconds and remaining
/// milliseconds.
pub(super) type LeaseAnswer = (u64, Option<(i64, u64)>);

/// What one process knows of the time of leases.
#[derive(Debug, Default)]
pub(super) struct Leases {
    /// The timers, if this process keeps them.
    pub(super) timers: Option<Lessor>,
    pub(super) votes: ExpiryVotes,
    /// The unsent answers to each follower.
    pub(super) answers: BTreeMap<Process, Vec<LeaseAnswer>>,
}

impl Leases {
    /// Gives a lease `ttl` seconds from the command in `slot` on, even if its timer has expired.
    pub(super) fn start(&mut self, id: Expirable, ttl: i64, slot: u64) {
        self.votes.renew(id, slot);
        self.timers.iter_mut().for_each(|timers| timers.start(id, ttl));
    }

    fn remove(&mut self, id: Expirable) {
        self.votes.remove(id);
        self.timers.iter_mut().for_each(|timers| timers.remove(id));
    }

    /// Restarts the timer of a lease unless it has expired. Returns whether it did.
    pub(super) fn renew(&mut self, id: Expirable, store: &Store) -> bool {
        self.timers
            .as_mut()
            .zip(store.granted_ttl(id))
            .is_some_and(|(timers, ttl)| timers.renew(id, ttl))
    }

    /// Answers a query after its barrier. A renewal that comes too late is dropped while the lease
    /// exists, because the vote for its end may yet be void.
    pub(super) fn answer(&mut self, LeaseQuery { id, renew, from }: LeaseQuery, store: &Store) {
        let granted = store.granted_ttl(id);
        if renew && granted.is_some() && !self.renew(id, store) {
            return;
        }
        let Some(remaining) = self.timers.as_ref().map(|timers| timers.remaining(id)) else {
            return;
        };
        match from {
            Requester::Client(to) => {
                _ = to.send(granted.map(|granted| LeaseTtl { granted, remaining }))
            }
            Requester::Follower(to, number) => {
                let time = granted.map(|granted| (granted, remaining.as_millis() as u64));
                self.answers.entry(to).or_default().push((number, time));
            }
        }
    }

    /// Follows a command that has succeeded in `slot`.
    pub(super) fn applied(&mut self, slot: u64, command: &Command, result: &CommandResult) {
        match (command.inner(), result) {
            (Command::Grant { id, ttl }, _) => self.start(Expirable::Lease(*id), *ttl, slot),
            (_, CommandResult::Login(number)) => {
                self.start(Expirable::Session(*number), SESSION_TTL, slot)
            }
            (Command::Revoke(id), _) => self.remove(Expirable::Lease(*id)),
            (Command::Expire(ids), _) => ids.iter().for_each(|id| self.remove(*id)),
            _ => {}
        }
    }
}
