//! The requests of local clients, from their arrival to their replies.

use std::collections::VecDeque;

use quorate_etcd_api::{ProposalOutcome, Unavailable};
use quorate_problems::LogRequest;
use tokio::sync::oneshot::Sender;

use super::leases::LeaseQuery;
use super::member::Member;
use crate::replication::LogCommand;

/// The total size of unapplied local commands above which new ones are rejected.
const PENDING_BYTES_MAX: usize = 64 << 20;

/// The approximate memory overhead of a pending command, in bytes.
const WRITE_OVERHEAD_BYTES: usize = 128;

/// The local commands that are not yet applied, and the replies that wait for a sync.
#[derive(Debug, Default)]
pub(super) struct PendingRequests {
    /// The token of the next command, by which the applied entry is matched to its client.
    token: u64,
    /// The size and the waiter of each command, with consecutive tokens before `token`.
    writes: VecDeque<(usize, ProposalWaiter)>,
    bytes: usize,
    held: Vec<HeldReply>,
}

impl PendingRequests {
    pub(super) fn new(token: u64) -> Self {
        Self { token, ..Self::default() }
    }

    /// Returns true if a command that the member has submitted by itself is not yet applied.
    pub(super) fn has_unawaited(&self) -> bool {
        self.writes.iter().any(|(_, waiter)| matches!(waiter, ProposalWaiter::Nobody))
    }

    /// Sends the held replies. A client may have gone away.
    pub(super) fn release(&mut self) {
        for reply in self.held.drain(..) {
            match reply {
                HeldReply::Outcome(to, outcome) => drop(to.send(outcome)),
                HeldReply::Barrier(to, done) => drop(to.send(done)),
            }
        }
    }
}

/// The party that waits for a proposed entry.
#[derive(Debug)]
pub(super) enum ProposalWaiter {
    Nobody,
    Outcome(Sender<Result<ProposalOutcome, Unavailable>>),
    Barrier(BarrierWaiter),
}

/// The party that waits for a linearizable read barrier.
#[derive(Debug)]
pub enum BarrierWaiter {
    Client(Sender<Result<(), Unavailable>>),
    Lease(LeaseQuery),
}

impl BarrierWaiter {
    /// Returns whether the client has gone away.
    pub(super) fn is_closed(&self) -> bool {
        matches!(self, Self::Client(to) if to.is_closed())
    }

    /// Fails a client's barrier. A lease query is dropped instead, and its sender retries.
    pub(super) fn refuse(self, why: Unavailable) {
        if let Self::Client(to) = self {
            let _ = to.send(Err(why));
        }
    }
}

/// A reply that is held until the steps that it depends on are durable.
#[derive(Debug)]
enum HeldReply {
    Outcome(Sender<Result<ProposalOutcome, Unavailable>>, Result<ProposalOutcome, Unavailable>),
    Barrier(Sender<Result<(), Unavailable>>, Result<(), Unavailable>),
}

impl Member {
    /// Submits a command to the protocol, which forwards and repeats it until it is applied.
    pub(super) fn write(&mut self, command: &[u8], waiter: ProposalWaiter) {
        let requests = &mut self.requests;
        let entry = LogCommand::with_origin(self.me, requests.token, command);
        let bytes = entry.0.len() + WRITE_OVERHEAD_BYTES;
        (requests.token, requests.bytes) = (requests.token.wrapping_add(1), requests.bytes + bytes);
        requests.writes.push_back((bytes, waiter));
        self.inputs.push_back(LogRequest::Write(entry));
    }

    /// Returns the reason to submit no command for a client, if there is one.
    pub(super) fn refusal(&self) -> Option<Unavailable> {
        match self.shared.status().corrupt {
            true => Some(Unavailable::Corrupt),
            false => {
                (self.requests.bytes > PENDING_BYTES_MAX).then_some(Unavailable::TooManyRequests)
            }
        }
    }

    /// Replies to the client of the applied local command with `token`. Earlier commands that are
    /// still pending were lost, so their outcome is unknown.
    pub(super) fn answer(&mut self, token: u64, outcome: Option<ProposalOutcome>) {
        // A token of an earlier incarnation falls outside the range of pending tokens.
        let later = self.requests.token.wrapping_sub(token).wrapping_sub(1);
        if later < self.requests.writes.len() as u64 {
            self.abandon_writes(later as usize + 1);
            self.resolve_oldest(outcome, true);
        }
    }

    /// Fails all pending commands but the last `kept`. They may be lost, or covered by a snapshot.
    pub(super) fn abandon_writes(&mut self, kept: usize) {
        (kept..self.requests.writes.len()).for_each(|_| self.resolve_oldest(None, false));
    }

    fn resolve_oldest(&mut self, outcome: Option<ProposalOutcome>, is_applied: bool) {
        let Some((bytes, waiter)) = self.requests.writes.pop_front() else { return };
        self.requests.bytes -= bytes;
        let unknown = Unavailable::TimedOut;
        match waiter {
            ProposalWaiter::Nobody => {}
            ProposalWaiter::Outcome(to) => {
                self.requests.held.push(HeldReply::Outcome(to, outcome.ok_or(unknown)))
            }
            ProposalWaiter::Barrier(waiter) if is_applied => self.complete_barrier(waiter),
            ProposalWaiter::Barrier(BarrierWaiter::Client(to)) => {
                self.requests.held.push(HeldReply::Barrier(to, Err(unknown)))
            }
            // The sender of a lease query retries.
            ProposalWaiter::Barrier(BarrierWaiter::Lease(_)) => {}
        }
    }

    pub(super) fn complete_barrier(&mut self, waiter: BarrierWaiter) {
        match waiter {
            BarrierWaiter::Client(to) => self.requests.held.push(HeldReply::Barrier(to, Ok(()))),
            BarrierWaiter::Lease(query) => self.leases.answer(query, &self.shared.store()),
        }
    }
}
