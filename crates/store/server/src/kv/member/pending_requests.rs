//! The requests of local clients, from their arrival to their replies.

use std::cmp::Reverse;
use std::collections::VecDeque;

use quorate_etcd_api::{ProposalOutcome, Unavailable};
use quorate_problems::LogRequest;
use tokio::sync::oneshot::Sender;

use super::Member;
use crate::kv::leases::LeaseQuery;
use crate::log_command::LogCommand;

/// The total size of unapplied local commands above which new ones are rejected.
const PENDING_BYTES_MAX: usize = 64 << 20;

/// The approximate memory overhead of a pending command, in bytes.
const WRITE_OVERHEAD_BYTES: usize = 128;

/// The local commands that are not yet applied, and the replies that wait for a sync.
#[derive(Debug, Default)]
pub(crate) struct PendingRequests {
    /// The token of the next command, by which the applied entry is matched to its client.
    token: u64,
    /// The commands that the protocol has been given, in the order of their tokens.
    submitted: VecDeque<PendingWrite>,
    /// The later commands, which wait until a leader is known.
    unsubmitted: VecDeque<PendingWrite>,
    bytes: usize,
    held: Vec<HeldReply>,
}

impl PendingRequests {
    pub(crate) fn new(token: u64) -> Self {
        Self { token, ..Self::default() }
    }

    /// Returns true if a command that the member has submitted by itself is not yet applied.
    pub(crate) fn has_unawaited(&self) -> bool {
        let mut all = self.submitted.iter().chain(&self.unsubmitted);
        all.any(|write| matches!(write.waiter, ProposalWaiter::Nobody))
    }

    /// Asserts that the size of the pending commands is counted exactly.
    pub(crate) fn assert_invariants(&self) {
        let count = self.submitted.len() + self.unsubmitted.len();
        assert!(self.bytes >= count * WRITE_OVERHEAD_BYTES, "each pending command is counted");
        assert!(count > 0 || self.bytes == 0, "only pending commands are counted");
    }

    /// Sends the held replies. A client may have gone away.
    pub(crate) fn release(&mut self) {
        for reply in self.held.drain(..) {
            match reply {
                HeldReply::Outcome(to, outcome) => drop(to.send(outcome)),
                HeldReply::Barrier(to, done) => drop(to.send(done)),
            }
        }
    }
}

/// A local command that is not yet applied.
#[derive(Debug)]
pub(crate) struct PendingWrite {
    token: u64,
    pub(crate) entry: LogCommand,
    waiter: ProposalWaiter,
}

impl PendingWrite {
    fn bytes(&self) -> usize {
        self.entry.0.len() + WRITE_OVERHEAD_BYTES
    }

    /// Returns true if the command's client has gone, or its deadline has passed at time `now`.
    fn is_given_up(&self, now: u64) -> bool {
        match &self.waiter {
            ProposalWaiter::Nobody => false,
            ProposalWaiter::Outcome(to) => to.is_closed() || self.entry.has_expired(now),
            ProposalWaiter::Barrier(waiter) => waiter.is_closed(),
        }
    }
}

/// The party that waits for a proposed entry.
#[derive(Debug)]
pub(crate) enum ProposalWaiter {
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
    pub(crate) fn is_closed(&self) -> bool {
        matches!(self, Self::Client(to) if to.is_closed())
    }

    /// Fails a client's barrier. A lease query is dropped instead, and its sender retries.
    pub(crate) fn refuse(self, why: Unavailable) {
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
    /// Submits a command that has no deadline.
    pub(crate) fn write(&mut self, command: &[u8], waiter: ProposalWaiter) {
        self.write_until(None, command, waiter);
    }

    /// Submits a command to the protocol as soon as a leader is known. The protocol forwards and
    /// repeats it until it is applied, its client has gone, or the `deadline` in ticks has passed.
    pub(crate) fn write_until(
        &mut self,
        deadline: Option<u64>,
        command: &[u8],
        waiter: ProposalWaiter,
    ) {
        let token = self.requests.token;
        let entry = match deadline {
            Some(deadline) => LogCommand::with_deadline(self.me, token, deadline, command),
            None => LogCommand::with_origin(self.me, token, command),
        };
        let write = PendingWrite { token, entry, waiter };
        self.requests.token = token.wrapping_add(1);
        self.requests.bytes += write.bytes();
        self.requests.unsubmitted.push_back(write);
        self.submit_writes();
    }

    /// Returns the reason to submit no command for a client, if there is one.
    pub(crate) fn refusal(&self) -> Option<Unavailable> {
        match self.shared.status().corrupt {
            true => Some(Unavailable::Corrupt),
            false => {
                (self.requests.bytes > PENDING_BYTES_MAX).then_some(Unavailable::TooManyRequests)
            }
        }
    }

    /// Gives the protocol the commands that have waited for a leader, unless their clients have
    /// gone.
    pub(crate) fn submit_writes(&mut self) {
        if self.leadership.leader.is_none() {
            return;
        }
        while let Some(write) = self.requests.unsubmitted.pop_front() {
            if write.is_given_up(self.now) {
                self.resolve(write, None, false);
                continue;
            }
            self.inputs.push_back(LogRequest::Write(write.entry.clone()));
            self.requests.submitted.push_back(write);
        }
    }

    /// Withdraws and fails the pending commands for which `is_given_up` holds.
    pub(crate) fn abandon_writes(&mut self, is_given_up: impl Fn(&PendingWrite) -> bool) {
        for write in std::mem::take(&mut self.requests.submitted) {
            if is_given_up(&write) {
                self.inputs.push_back(LogRequest::Abandon(write.entry.clone()));
                self.resolve(write, None, false);
            } else {
                self.requests.submitted.push_back(write);
            }
        }
    }

    /// Withdraws and fails the pending commands whose clients have timed out or gone.
    pub(crate) fn expire_writes(&mut self) {
        let now = self.now;
        self.abandon_writes(|write| write.is_given_up(now));
        for write in std::mem::take(&mut self.requests.unsubmitted) {
            match write.is_given_up(now) {
                true => self.resolve(write, None, false),
                false => self.requests.unsubmitted.push_back(write),
            }
        }
    }

    /// Replies to the client of the applied local command with `token`. Earlier commands that are
    /// still pending are covered by a snapshot, or will never be applied.
    pub(crate) fn answer(&mut self, token: u64, mut outcome: Option<ProposalOutcome>) {
        // Tokens wrap around, so they are compared by their distance from the next one. That of an
        // earlier incarnation is not found.
        let age = |token: u64| Reverse(self.requests.token.wrapping_sub(token));
        let found = self.requests.submitted.binary_search_by_key(&age(token), |one| age(one.token));
        let Ok(earlier) = found else { return };
        for at in 0..=earlier {
            let Some(write) = self.requests.submitted.pop_front() else { return };
            self.resolve(write, outcome.take_if(|_| at == earlier), at == earlier);
        }
    }

    fn resolve(&mut self, write: PendingWrite, outcome: Option<ProposalOutcome>, is_applied: bool) {
        self.requests.bytes -= write.bytes();
        let unknown = match self.leadership.leader {
            Some(_) => Unavailable::TimedOut,
            None => Unavailable::LeaderFailed,
        };
        match write.waiter {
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

    pub(crate) fn complete_barrier(&mut self, waiter: BarrierWaiter) {
        match waiter {
            BarrierWaiter::Client(to) => self.requests.held.push(HeldReply::Barrier(to, Ok(()))),
            BarrierWaiter::Lease(query) => self.leases.answer(query, &self.shared.store()),
        }
    }
}
