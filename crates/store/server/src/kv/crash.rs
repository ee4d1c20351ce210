//! What the state machine does if members only crash: each is believed, and the leader times the
//! leases and changes the members.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use quorate_etcd_api::{LeaseTtl, Unavailable};
use quorate_kernel::engine::decode;
use quorate_kernel::{Data, Process, Protocol, encoded};
use quorate_mvcc::{Command, Error, Expirable, MemberChange};
use quorate_problems::{LogOutput, LogRequest};
use quorate_protocols::log::raft::{Message, Raft};
use tokio::sync::oneshot::Sender;

use super::expiry_votes::{LeaseCommand, LeaseId};
use super::fault_model::FaultModel;
use super::leases::{LeaseAnswer, LeaseQuery, Requester};
use super::member::Member;
use super::member::pending_requests::{BarrierWaiter, ProposalWaiter};
use super::membership::bit;
use super::{CLAIM, CRASH, KvSetup};
use crate::log_command::LogCommand;

/// The maximum number of reads waiting for a read index.
const READS_MAX: usize = 1 << 15;

/// The initial members of a group whose membership can change.
#[derive(Clone, Debug)]
pub struct InitialMembers {
    /// The members with which the cluster starts, indexed by member number.
    pub members: Vec<quorate_mvcc::Member>,
    /// The number of members that the group can ever have.
    pub slots: u16,
    /// This member's name and client URLs, which it publishes in the replicated member list.
    pub own: (String, Vec<String>),
}

/// A message outside the log.
#[derive(Clone, Data)]
enum PeerMessage {
    /// The receiver is to lead.
    Lead,
    /// The receiver is no member any more.
    Removed,
    /// A follower's queries, each with its number and whether it renews the lease.
    Queries(Vec<(u64, LeaseId, bool)>),
    Answers(Vec<LeaseAnswer>),
}

fn send(member: &mut Member, to: Process, message: &PeerMessage) {
    member.outbox.push_back((to, [&[CRASH], &encoded(message)[..]].concat().into()));
}

/// The state that only a group on Raft needs.
#[derive(Debug, Default)]
pub struct CrashFaults {
    /// The barriers that wait for a read index, each with the number of its read.
    reads: VecDeque<(u64, BarrierWaiter)>,
    last_read: u64,
    /// True while the request of the last read is unsent, so that new barriers can share it.
    is_read_unsent: bool,
    /// The last term in which this member was elected, and the term of its lease timers.
    elected_term: u64,
    timers_term: u64,
    /// The number of the last lease query. It starts at random in each incarnation, so a late
    /// answer to an earlier one matches no query.
    last_query: u64,
    unsent_queries: Vec<(u64, LeaseId, bool)>,
    forwarded_queries: BTreeMap<u64, Sender<Option<LeaseTtl>>>,
    initial_members: Option<InitialMembers>,
}

impl CrashFaults {
    /// Returns the member list change to propose, if any: the leader creates the list, and a member
    /// publishes its name and client URLs if they are out of date.
    fn member_list_update(&self, member: &Member) -> Option<MemberChange> {
        let InitialMembers { members, slots, own: (name, clients) } =
            self.initial_members.as_ref()?;
        let store = member.shared.store();
        if store.members().is_empty() {
            return member
                .leads()
                .then(|| MemberChange::Bootstrap { members: members.clone(), slots: *slots });
        }
        let own = store.members().get(member.me.0)?;
        ((&own.name, &own.clients) != (name, clients))
            .then(|| MemberChange::Publish(member.me.0, name.clone(), clients.clone()))
    }
}

impl FaultModel<Raft<LogCommand>> for CrashFaults {
    const TRUSTS_SNAPSHOTS: bool = true;

    fn new(KvSetup { token, age, initial_members, .. }: KvSetup, _: &mut Member) -> Self {
        Self { last_read: age, last_query: token, initial_members, ..Self::default() }
    }

    fn term(raft: &Raft<LogCommand>) -> u64 {
        raft.round().into()
    }

    fn barrier(&mut self, member: &mut Member, waiter: BarrierWaiter) {
        if self.reads.len() >= READS_MAX {
            self.reads.retain(|(_, waiter)| !waiter.is_closed());
            if self.reads.len() >= READS_MAX {
                return waiter.refuse(Unavailable::TooManyRequests);
            }
        }
        if !std::mem::replace(&mut self.is_read_unsent, true) {
            self.last_read += 1;
            member.inputs.push_back(LogRequest::Read);
        }
        self.reads.push_back((self.last_read, waiter));
    }

    fn query_lease(&mut self, member: &mut Member, query: LeaseQuery) {
        if member.leads() {
            self.barrier(member, BarrierWaiter::Lease(query));
        } else if let (Some(_), Requester::Client(to)) = (member.leadership.leader, query.from) {
            self.last_query = self.last_query.wrapping_add(1);
            self.forwarded_queries.insert(self.last_query, to);
            self.unsent_queries.push((self.last_query, query.id.parts(), query.renew));
        }
    }

    fn transfer_leadership(&self, member: &mut Member, to: Option<Process>) {
        let to = to.or_else(|| member.membership.next_voter());
        if let Some(to) = to.filter(|to| *to != member.me && member.leads()) {
            send(member, to, &PeerMessage::Lead);
        }
    }

    fn on_output(&mut self, output: &LogOutput<LogCommand>) {
        match output {
            LogOutput::Leads { term } => self.elected_term = (*term).into(),
            LogOutput::Answer { .. } => self.is_read_unsent = false,
            _ => {}
        }
    }

    fn on_apply(&mut self, member: &mut Member, output: &LogOutput<LogCommand>, term: u64) {
        if term != self.timers_term {
            member.leases.timers = None;
        }
        match *output {
            // Each term begins with such an entry. It voids the votes of all earlier timers.
            LogOutput::Noop { slot } => {
                member.leases.votes.term_start = slot;
                if term == self.elected_term {
                    self.timers_term = term;
                    member.restart_timers();
                }
            }
            // A barrier also completes through another leader, but then the timers are gone.
            LogOutput::Answer { number, .. } => {
                let count = self.reads.partition_point(|(read, _)| *read <= number);
                self.reads.drain(..count).for_each(|(_, waiter)| member.complete_barrier(waiter));
            }
            LogOutput::Changed { .. } => member.membership.change_pending = false,
            _ => {}
        }
    }

    /// Panics if the entry cannot be decoded, because skipping it would make this member diverge.
    fn admit(
        &self,
        member: &mut Member,
        origin: Process,
        entry: &LogCommand,
    ) -> Option<Result<Command, Error>> {
        if entry.0.is_empty() {
            return None;
        }
        let bytes = entry.parts().map_or(&entry.0[..], |(.., command)| command);
        if let Some(LeaseCommand::Expire { slot, ids }) = LeaseCommand::read(bytes) {
            return Some(Ok(member.count_vote(origin, slot, &ids, 0)));
        }
        let Ok(command) = Command::decode_within(&entry.0, entry.0.len() - bytes.len()) else {
            panic!(
                "command {} of the log cannot be decoded. If another member runs a newer program, \
                 run that here too",
                member.applied + 1
            )
        };
        Some(Ok(command))
    }

    fn tick(&mut self, member: &mut Member, now: Duration) {
        self.forwarded_queries.retain(|_, to| !to.is_closed());
        // A renewal that waits behind a long command keeps its lease alive. All other timers run.
        for (_, waiter) in &self.reads {
            if let BarrierWaiter::Lease(LeaseQuery { id, renew: true, .. }) = waiter {
                member.leases.renew(*id, &member.shared.store());
            }
        }
        let is_ready = member.leadership.leader.is_some() && !member.requests.has_unawaited();
        member.vote_on_leases(now);
        let quota = member.quota_update().filter(|_| member.leads());
        match quota.or_else(|| self.member_list_update(member).map(Command::Members)) {
            Some(command) if is_ready => member.write(&command.encode(), ProposalWaiter::Nobody),
            // With the timers of its term, a leader has applied all that earlier ones committed.
            _ if member.leases.timers.is_some() => {
                let change = member.membership.next_change(member.shared.store().members());
                member.membership.change_pending |= change.is_some();
                member.inputs.extend(change.map(LogRequest::Change));
            }
            _ => {}
        }
    }

    fn on_durable(&mut self, member: &mut Member, raft: &Raft<LogCommand>) {
        self.is_read_unsent = false;
        member.leadership.observe(Self::term(raft), raft.leader());
        if !member.leads() || Self::term(raft) != self.timers_term {
            member.leases.timers = None;
        }
        let queries = std::mem::take(&mut self.unsent_queries);
        if let Some(leader) = raft.leader().filter(|it| *it != member.me && !queries.is_empty()) {
            send(member, leader, &PeerMessage::Queries(queries));
        }
        for (to, answers) in std::mem::take(&mut member.leases.answers) {
            send(member, to, &PeerMessage::Answers(answers));
        }
    }

    /// An expired command becomes an empty one. Dropping it would leave a gap in the sender's
    /// numbers, which holds up the commands of its other clients.
    fn admits(&mut self, _: Process, message: &mut Message<LogCommand>, sender_time: u64) -> bool {
        let has_expired = |command: &LogCommand| command.has_expired(sender_time);
        if let Message::Submit { payloads, .. } = message
            && payloads.iter().any(has_expired)
        {
            let kept = |command| Some(command).filter(|command| !has_expired(command));
            *payloads = payloads.iter().cloned().map(|one| kept(one).unwrap_or_default()).collect();
        }
        true
    }

    fn on_message(&mut self, member: &mut Member, from: Process, payload: &[u8]) {
        // Until a member has also left the protocol's configuration, its vote may be needed.
        if payload.starts_with(&[CLAIM])
            && member.membership.members() & bit(from) == 0
            && member.shared.store().members().has_removed(from.0)
        {
            send(member, from, &PeerMessage::Removed);
        }
        match payload.strip_prefix(&[CRASH]).and_then(|it| decode(it, member.n, None).ok()) {
            Some(PeerMessage::Lead) => member.inputs.push_back(LogRequest::Lead),
            Some(PeerMessage::Removed) => member.shared.lock().removed = true,
            Some(PeerMessage::Queries(all)) => {
                for (number, id, renew) in all {
                    let (id, from) = (Expirable::from_parts(id), Requester::Follower(from, number));
                    self.query_lease(member, LeaseQuery { id, renew, from });
                }
            }
            Some(PeerMessage::Answers(all)) => {
                let ttl =
                    |(granted, ms)| LeaseTtl { granted, remaining: Duration::from_millis(ms) };
                for (number, time) in all {
                    self.forwarded_queries.remove(&number).map(|to| to.send(time.map(ttl)));
                }
            }
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A follower queries a lease, restarts, and queries another. The late answer to the first
    /// query must not reach the second client.
    #[test]
    fn an_answer_does_not_cross_a_restart() {
        let (before, now, leader) = (5 << 32, 9 << 32, Process(0));
        let setup = KvSetup::new(Process(1), 3, now);
        let member = &mut Member::new(&setup, Default::default());
        member.leadership.observe(1, Some(leader));
        let (mut faults, (to, mut answer)) =
            (CrashFaults::new(setup, member), tokio::sync::oneshot::channel());
        faults.query_lease(
            member,
            LeaseQuery { id: Expirable::Lease(2), renew: true, from: Requester::Client(to) },
        );
        let answers =
            PeerMessage::Answers(vec![(before + 1, Some((60, 0))), (now + 1, Some((5, 0)))]);
        faults.on_message(member, leader, &[&[CRASH], &encoded(&answers)[..]].concat());
        assert_eq!(answer.try_recv().map(|time| time.map(|time| time.granted)), Ok(Some(5)));
    }
}
