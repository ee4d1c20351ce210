//! Local clients' writes, from proposal to reply.

use std::collections::VecDeque;

use quorate_etcd_api::{ProposalOutcome, Unavailable};
use quorate_problems::LogRequest;
use tokio::sync::oneshot::Sender;

use super::KvStateMachine;
use super::pending_requests::{BarrierWaiter, HeldReply, PendingWrite, ProposalWaiter};
use crate::replication::{LogCommand, LogProtocol};

/// The total size of unapplied local commands above which new ones are rejected.
const PENDING_BYTES_MAX: usize = 64 << 20;
/// The approximate memory overhead of a pending command, in bytes.
const WRITE_OVERHEAD_BYTES: usize = 128;

impl<L: LogProtocol> KvStateMachine<L> {
    /// Submits a command. A follower forwards it to the leader and stores nothing. It is proposed
    /// locally if no other leader is known, or if the protocol lacks ReadIndex and so needs local
    /// proposals to detect a failed leader.
    pub(super) fn write(
        &mut self,
        command: &[u8],
        waiting: ProposalWaiter,
    ) -> Option<LogRequest<LogCommand>> {
        let token = self.token;
        self.token = token.wrapping_add(1);
        let item = LogCommand::with_origin(self.me, token, command);
        let bytes = item.0.len() + WRITE_OVERHEAD_BYTES;
        self.waiting_bytes += bytes;
        let forwarded = self
            .leader
            .filter(|leader| L::HAS_READ_INDEX && *leader != self.me)
            .map(|_| self.leader_term);
        self.writes.push_back(PendingWrite { token, bytes, forwarded, waiting });
        if forwarded.is_none() {
            return Some(LogRequest::Write(item));
        }
        self.forwarding.push(&item);
        None
    }

    /// Submits a command for which no client waits.
    pub(super) fn write_unawaited(&mut self, command: &[u8]) -> Option<LogRequest<LogCommand>> {
        self.write(command, ProposalWaiter::Outcome(tokio::sync::oneshot::channel().0))
    }

    /// Returns true if so many local commands wait that new ones are rejected.
    pub(super) fn is_overloaded(&self) -> bool {
        self.waiting_bytes > PENDING_BYTES_MAX
    }

    pub(super) fn propose(
        &mut self,
        command: &[u8],
        to: Sender<Result<ProposalOutcome, Unavailable>>,
    ) -> Option<LogRequest<LogCommand>> {
        let refusal = match () {
            () if self.shared.status().corrupt => Unavailable::Corrupt,
            () if self.needs_gateway() => Unavailable::NotGateway,
            () if self.is_overloaded() => Unavailable::TooManyRequests,
            () => return self.write(command, ProposalWaiter::Outcome(to)),
        };
        let _ = to.send(Err(refusal));
        None
    }

    /// Replies to the client of the applied local command with sequence number `token`. Earlier
    /// commands that are still pending were lost or reordered, so their outcome is unknown.
    pub(super) fn answer(&mut self, token: u64, mut outcome: Option<ProposalOutcome>) {
        let first = self.writes.front().map_or(token, |write| write.token);
        // A token of an earlier incarnation falls outside the range of pending tokens.
        let offset = token.wrapping_sub(first);
        if offset >= self.token.wrapping_sub(first) {
            return;
        }
        while self.writes.front().is_some_and(|one| one.token.wrapping_sub(first) <= offset) {
            let Some(write) = self.writes.pop_front() else { return };
            let known = if write.token == token { outcome.take() } else { None };
            // An applied later command also satisfies an earlier read barrier, but renews no lease.
            let is_renewal = L::IS_BYZANTINE
                && matches!(write.waiting, ProposalWaiter::Barrier(BarrierWaiter::Lease(_)));
            let passed = write.token == token || !is_renewal;
            self.resolve(write, known, passed);
        }
    }

    fn resolve(&mut self, write: PendingWrite, outcome: Option<ProposalOutcome>, passed: bool) {
        self.waiting_bytes -= write.bytes;
        let unknown = Unavailable::TimedOut;
        match write.waiting {
            ProposalWaiter::Outcome(to) => {
                self.held.push(HeldReply::Outcome(to, outcome.ok_or(unknown)))
            }
            ProposalWaiter::Barrier(reader) => {
                self.complete_barrier(reader, passed.then_some(()).ok_or(unknown))
            }
        }
    }

    /// Fails the pending writes that `which` selects with an unknown outcome: they may be lost, or
    /// covered by a snapshot.
    pub(super) fn abandon_writes(&mut self, which: impl Fn(&PendingWrite) -> bool) {
        let (gone, kept) = std::mem::take(&mut self.writes).into_iter().partition(which);
        self.writes = kept;
        let gone: VecDeque<PendingWrite> = gone;
        gone.into_iter().for_each(|write| self.resolve(write, None, false));
    }
}
