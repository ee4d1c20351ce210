//! Linearizable read barriers, lease queries and periodic work. A barrier needs no log entry if the
//! protocol has ReadIndex; otherwise it is an empty command.

use std::time::Duration;

use quorate_etcd_api::{LeaseTtl, Unavailable};
use quorate_mvcc::{Command, Member, MemberChange};
use quorate_problems::LogRequest;
use quorate_runtime::BacklogStatus;
use tokio::sync::oneshot::Sender;

use super::expiry_votes::LeaseCommand;
use super::pending_requests::{BarrierWaiter, HeldReply, ProposalWaiter};
use super::{InitialMembers, KvStateMachine};
use crate::replication::{LogCommand, LogProtocol};

/// The maximum number of reads waiting for a read index.
const READS_MAX: usize = 1 << 15;

impl<L: LogProtocol> KvStateMachine<L> {
    pub(super) fn barrier(&mut self, to: BarrierWaiter) -> Option<LogRequest<LogCommand>> {
        if !L::HAS_READ_INDEX {
            return self.write_barrier(&[], to);
        }
        if self.reads.len() >= READS_MAX {
            // Drop the readers that have gone away.
            self.reads.retain(|(_, to)| !to.is_closed());
            if self.reads.len() >= READS_MAX {
                to.refuse(Unavailable::TooManyRequests);
                return None;
            }
        }
        // A ReadIndex request is sent only after the next commit, so readers until then share it.
        let is_new_request = !self.read_pending;
        if is_new_request {
            (self.read_requests, self.read_pending) = (self.read_requests + 1, true);
        }
        self.reads.push_back((self.read_requests, to));
        is_new_request.then_some(LogRequest::Read)
    }

    /// Submits a command that changes no key, and completes the barrier once it is applied.
    fn write_barrier(
        &mut self,
        command: &[u8],
        to: BarrierWaiter,
    ) -> Option<LogRequest<LogCommand>> {
        match () {
            () if self.shared.status().corrupt => to.refuse(Unavailable::Corrupt),
            () if self.is_overloaded() => to.refuse(Unavailable::TooManyRequests),
            () => return self.write(command, ProposalWaiter::Barrier(to)),
        }
        None
    }

    /// Handles a local client's lease query, which only the leader can answer.
    pub(super) fn query_lease(
        &mut self,
        asked: (i64, bool),
        to: Sender<Option<LeaseTtl>>,
    ) -> Option<LogRequest<LogCommand>> {
        // Without a known leader the query is dropped, and the client retries.
        let leader = self.leader?;
        let query = self.leases.register_query(self.me, asked, to);
        if L::IS_BYZANTINE && query.renew {
            let renewal = LeaseCommand::Renew(query.lease).bytes();
            return self.write_barrier(&renewal, BarrierWaiter::Lease(query));
        }
        if leader == self.me {
            return self.barrier(BarrierWaiter::Lease(query));
        }
        self.leases.forward(&query);
        None
    }

    /// Completes a read barrier, successfully or not. For a lease query, success proves that this
    /// member led when the query arrived, so it may answer.
    pub(super) fn complete_barrier(
        &mut self,
        reader: BarrierWaiter,
        done: Result<(), Unavailable>,
    ) {
        match reader {
            BarrierWaiter::Client(to) => self.held.push(HeldReply::Barrier(to, done)),
            BarrierWaiter::Lease(query) if done.is_ok() => {
                let granted = self.shared.store().granted_ttl(query.lease);
                self.leases.answer(self.me, &query, granted);
            }
            // The sender of a lease query retries.
            BarrierWaiter::Lease(_) => {}
        }
    }

    /// Returns the member list change to propose, if any: the leader creates the list, and a member
    /// publishes its name and client URLs if they are out of date.
    fn member_list_update(&self) -> Option<MemberChange> {
        let (initial_members, leader) = (self.initial_members.as_ref()?, self.leader?);
        let InitialMembers { members, slots, own: (name, clients) } = initial_members;
        let store = self.shared.store();
        let list = store.members();
        if list.is_empty() {
            let found = MemberChange::Bootstrap { members: members.clone(), slots: *slots };
            return (leader == self.me).then_some(found);
        }
        let other = |member: &&Member| (&member.name, &member.clients) != (name, clients);
        list.get(self.me.0).filter(other)?;
        Some(MemberChange::Publish(self.me.0, name.clone(), clients.clone()))
    }

    /// Does the periodic work: lease takeover and expiry, replicating the leader's quota, and the
    /// next change of the member list or configuration.
    pub(super) fn tick(&mut self, now: Duration) -> Option<LogRequest<LogCommand>> {
        self.shared.record_tick();
        // Expire nothing now: renewals may be waiting behind an expensive command.
        if self.queue.backlog() == BacklogStatus::Blocked || self.queue.is_congested() {
            return None;
        }
        if L::IS_BYZANTINE {
            return self.byzantine_tick(now);
        }
        let leads = (self.leader == Some(self.me)).then_some(self.leader_term);
        let command = self.leases.tick(now, leads).or_else(|| {
            let (store, quota) = (self.shared.store(), self.quota);
            (leads.is_some() && store.quota().bytes != quota.bytes).then_some(Command::Quota(quota))
        });
        let command = command.or_else(|| self.member_list_update().map(Command::Members));
        let Some(command) = command else {
            let change =
                leads.and_then(|_| self.membership.next_change(self.shared.store().members()));
            self.membership.change_pending |= change.is_some();
            return change.map(LogRequest::Change);
        };
        self.write_unawaited(&command.encode())
    }
}
