//! The key-value store as the state machine of a replicated log.

pub(crate) mod apply_queue;
pub(crate) mod byzantine;
mod command_forwarding;
mod corruption_check;
pub(crate) mod expiry_votes;
mod leases;
pub(crate) mod membership;
mod peer_coordination;
mod pending_requests;
mod permissions;
mod reads;
pub(crate) mod snapshot;
pub(crate) mod state_transfer;
mod writes;

use std::collections::{BTreeMap, VecDeque};
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_etcd_api::{LeaseTtl, ProposalOutcome, Unavailable};
use quorate_kernel::engine::decode;
use quorate_kernel::{Process, RecordOf};
use quorate_mvcc::Quota;
use quorate_problems::{LogOutput, LogRequest};
use quorate_runtime::{Application, BacklogStatus, SnapshotStream};
use tokio::sync::oneshot::Sender;

use self::apply_queue::ApplyQueue;
use self::byzantine::ByzantineState;
use self::command_forwarding::{ForwardBuffer, ForwardDeduplicator};
use self::corruption_check::CorruptionCheck;
use self::expiry_votes::ExpiryVotes;
use self::leases::LeaseTracker;
use self::membership::MembershipTracker;
pub use self::peer_coordination::InitialMembers;
use self::pending_requests::{BarrierWaiter, HeldReply, PendingWrite};
use self::snapshot::{CHUNK_BYTES, LoadedSnapshot, PartialSnapshot, StoreSnapshot};
use crate::replication::{LogCommand, LogProtocol};
use crate::shared_state::MemberSharedState;
use crate::shared_state::leadership::LeadershipTracker;

/// The tags of the messages that members exchange outside the log.
const LEAD: u8 = 1;
const FORWARD: u8 = 2;
const ANSWER: u8 = 3;
const LEASE: u8 = 4;
const LEASE_TIME: u8 = 5;
const REMOVED: u8 = 6;
const CLAIM: u8 = 7;
const BYZANTINE: u8 = 8;

/// A request from the client API or a timer task to the key-value state machine.
#[derive(Debug)]
pub enum KvRequest {
    /// Replicates a command, and replies with its outcome.
    Propose(Vec<u8>, Sender<Result<ProposalOutcome, Unavailable>>),
    /// A linearizable read barrier: replies once everything committed before the request is
    /// applied.
    Barrier(Sender<Result<(), Unavailable>>),
    /// Queries a lease's remaining time, after renewing it if the flag is true.
    Lease(i64, bool, Sender<Option<LeaseTtl>>),
    /// Tells the state machine the time since this incarnation started, which drives lease expiry
    /// and other periodic work.
    Tick(Duration),
    /// If this member leads, asks the given process, or else the next voter, to take over. The
    /// reply does not wait for the transfer.
    TransferLeadership(Option<Process>, Sender<Result<(), Unavailable>>),
    /// Compares a hash of part of the store with the other members, to detect corruption.
    Compare,
    /// Submits an entry as it is. Only a [`Traitor`](crate::Traitor) does that.
    Submit(LogCommand),
}

/// The key-value store of one member, driven by the log protocol `L`.
#[derive(Debug)]
pub struct KvStateMachine<L> {
    me: Process,
    n: u16,
    shared: Arc<MemberSharedState>,
    /// The number of applied log slots: commands, no-op entries and configuration changes.
    applied: u64,
    /// The revision of the store.
    revision: i64,
    queue: ApplyQueue,
    comparison: CorruptionCheck,
    leadership: LeadershipTracker,
    /// The token for the next command that this member proposes: a sequence number that matches the
    /// applied entry to its client. Tokens are unique, even across incarnations.
    token: u64,
    /// Identifies this incarnation (run) of the member: the random token of its first proposed
    /// command.
    incarnation: u64,
    /// Local commands that are not yet applied, in proposal order.
    writes: VecDeque<PendingWrite>,
    waiting_bytes: usize,
    /// Commands to forward to the leader at the next commit.
    forwarding: ForwardBuffer,
    /// Deduplicates the commands forwarded to this member as the leader.
    forwarded: ForwardDeduplicator,
    /// Readers waiting for a ReadIndex, each with its request number. `read_requests` counts this
    /// incarnation's requests; `read_pending` is true while the latest is unsent, so new readers
    /// can share it.
    reads: VecDeque<(u64, BarrierWaiter)>,
    read_requests: u64,
    read_pending: bool,
    leases: LeaseTracker,
    /// The votes on leases, and the rest of what is needed only if members may lie.
    expiry_votes: ExpiryVotes,
    byzantine: Option<ByzantineState>,
    /// The storage quota in this member's configuration, which it proposes for the store when it
    /// leads.
    quota: Quota,
    membership: MembershipTracker,
    /// The initial members, if membership can change.
    initial_members: Option<InitialMembers>,
    /// True from startup until the member's first commit to disk.
    booting: bool,
    /// True if a peer has reported that this member was removed.
    removed: bool,
    held: Vec<HeldReply>,
    outbox: VecDeque<(Process, Bytes)>,
    /// The applied count at which to take the next snapshot, and that snapshot's log index.
    snapshot_due: Option<(u64, u64)>,
    /// The latest snapshot, until the runtime takes it. `received_snapshot` is true if the state
    /// has since been replaced from outside the log.
    snapshot: Option<StoreSnapshot>,
    received_snapshot: bool,
    /// Received snapshots that await installation, by applied count; at most as many as there are
    /// processes.
    staged_snapshots: BTreeMap<u64, LoadedSnapshot>,
    /// Partly received snapshots, by sender.
    incoming: BTreeMap<Process, PartialSnapshot>,
    term: u64,
    /// The leader as of the last commit, and its term.
    leader: Option<Process>,
    leader_term: u64,
    log: PhantomData<fn() -> L>,
}

impl<L: LogProtocol> KvStateMachine<L> {
    /// Creates an empty store for process `me` of `n`. Local commands get tokens from `token` on,
    /// which no other incarnation may use.
    pub fn new(me: Process, n: u16, shared: Arc<MemberSharedState>, token: u64) -> Self {
        Self {
            me,
            n,
            shared,
            applied: 0,
            revision: 1,
            queue: ApplyQueue::default(),
            comparison: CorruptionCheck::new(me, n),
            leadership: LeadershipTracker::new(me),
            token,
            incarnation: token,
            writes: VecDeque::new(),
            waiting_bytes: 0,
            forwarding: ForwardBuffer::default(),
            forwarded: ForwardDeduplicator::default(),
            reads: VecDeque::new(),
            read_requests: 0,
            read_pending: false,
            leases: LeaseTracker::numbered_from(token),
            expiry_votes: ExpiryVotes::default(),
            byzantine: None,
            quota: Quota::default(),
            membership: MembershipTracker::new(me, n),
            initial_members: None,
            booting: true,
            removed: false,
            held: Vec::new(),
            outbox: VecDeque::new(),
            snapshot_due: None,
            snapshot: None,
            received_snapshot: false,
            staged_snapshots: BTreeMap::new(),
            incoming: BTreeMap::new(),
            term: 0,
            leader: None,
            leader_term: 0,
            log: PhantomData,
        }
    }

    /// Sets how much work may go into applying commands between two commits, in bytes-equivalent
    /// units ([`quorate_mvcc::Store::work`]). Tests use a small budget to force a backlog.
    #[must_use]
    pub fn with_apply_budget(mut self, work: u64) -> Self {
        self.queue.budget = work.max(1);
        self
    }

    /// Returns the state shared with the client API.
    pub fn shared(&self) -> &Arc<MemberSharedState> {
        &self.shared
    }

    /// Applies the next output of the replication protocol, such as a committed command or a read
    /// index, to the store. It was produced in `term`.
    fn apply_output(&mut self, output: LogOutput<LogCommand>, term: u64) {
        match output {
            LogOutput::Command { slot, client, payload, .. } => {
                self.apply_command(slot, client, payload);
            }
            LogOutput::Noop { slot } => {
                // A new leader's term begins: commands forwarded to earlier leaders may be lost.
                self.abandon_writes(|write| write.forwarded.is_some_and(|before| before < term));
                self.advance_applied(slot);
            }
            LogOutput::Members { slot, members } => {
                self.set_members(&members);
                // Slot 0 only announces the initial members.
                if slot > 0 {
                    self.advance_applied(slot);
                }
            }
            LogOutput::Installed { through, members, .. } => {
                self.install_snapshot(through);
                members.iter().for_each(|members| self.set_members(members));
            }
            LogOutput::Answer { number, .. } => {
                while self.reads.front().is_some_and(|(read_requests, _)| *read_requests <= number)
                {
                    let Some((_, reader)) = self.reads.pop_front() else { break };
                    self.complete_barrier(reader, Ok(()));
                }
            }
            LogOutput::Reset { .. } => self.reset(),
            LogOutput::Changed { .. } => self.membership.change_pending = false,
            _ => {}
        }
    }

    /// Records that `slot`, the next of the log, is applied.
    fn advance_applied(&mut self, slot: u64) {
        assert_eq!(slot, self.applied + 1, "the log is applied in order, and without a gap");
        self.applied = slot;
        self.snapshot_if_due();
    }
}

impl<L: LogProtocol> Application<L> for KvStateMachine<L> {
    type Request = KvRequest;

    fn request(&mut self, request: KvRequest, _: &L::Stable) -> Option<LogRequest<LogCommand>> {
        match request {
            KvRequest::Propose(command, to) => self.propose(&command, to),
            KvRequest::Barrier(to) => self.barrier(BarrierWaiter::Client(to)),
            KvRequest::Lease(id, renew, to) => self.query_lease((id, renew), to),
            KvRequest::Tick(now) => self.tick(now),
            KvRequest::TransferLeadership(chosen, to) => {
                // The transferee starts an election at once.
                let next = chosen.or_else(|| self.membership.next_voter());
                if let Some(next) = next.filter(|next| *next != self.me)
                    && self.leader == Some(self.me)
                    && !L::IS_BYZANTINE
                {
                    self.outbox.push_back((next, Bytes::from_static(&[LEAD])));
                }
                self.held.push(HeldReply::Barrier(to, Ok(())));
                None
            }
            KvRequest::Compare => {
                self.broadcast_claim();
                None
            }
            KvRequest::Submit(entry) => Some(LogRequest::Write(entry)),
        }
    }

    fn apply(&mut self, output: LogOutput<LogCommand>, state: Option<&L>, _: &L::Stable) {
        self.term = if L::IS_BYZANTINE { 1 } else { state.map_or(0, |it| it.round().into()) };
        // Apply these at once: the snapshot for their compaction is taken in the same step.
        let is_urgent = matches!(output, LogOutput::Installed { .. } | LogOutput::Reset { .. });
        match output {
            // This output is repeated after a crash, when the state on disk is already correct.
            LogOutput::Reset { .. } if self.booting => return,
            LogOutput::Leads { .. } | LogOutput::Stored { .. } | LogOutput::Committed { .. } => {
                return;
            }
            LogOutput::Answer { .. } => self.read_pending = false,
            _ => {}
        }
        self.enqueue(output, self.term);
        if is_urgent {
            self.drain(true);
        }
    }

    fn work(&mut self) {
        self.work_on_backlog();
        self.byzantine.iter_mut().for_each(|state| state.transfer.work());
    }

    fn backlog(&self) -> BacklogStatus {
        let is_uploading = self.byzantine.as_ref().is_some_and(|state| state.transfer.has_work());
        if is_uploading { BacklogStatus::Ready } else { self.queue.backlog() }
    }

    fn flush(&mut self) {
        self.drain(true);
    }

    fn is_congested(&self) -> bool {
        self.queue.is_congested() || self.byzantine.as_ref().is_some_and(|it| it.is_behind)
    }

    fn is_sole_voter(&self) -> bool {
        self.membership.is_sole_voter()
    }

    fn on_durable(&mut self, state: &L, stable: &L::Stable) {
        self.booting = false;
        self.apply_synced();
        self.queue.reset_budget();
        self.held.drain(..).for_each(HeldReply::send);
        self.read_pending = false;
        let payload = self
            .leader
            .and_then(|_| self.forwarding.take(FORWARD, self.leader_term, self.incarnation));
        self.outbox.extend(self.leader.zip(payload));
        self.outbox.extend(self.leases.take_messages(self.leader));
        self.shared.publish_revision(self.revision);
        if L::IS_BYZANTINE {
            self.after_byzantine_commit(state);
        } else {
            (self.term, self.leader) = (state.round().into(), state.leader());
            self.leadership.observe(self.term, self.leader);
        }
        self.leader_term = self.term;
        let bytes = self.shared.store().bytes();
        let mut known = self.shared.lock();
        known.bytes = bytes;
        known.leadership = self.leadership.counts();
        (known.voters, known.learners) = (self.membership.voters, self.membership.learners);
        (known.alive, known.removed) = (self.membership.alive(), self.removed);
        known.term = self.term;
        known.leader = self.leader.map(|leader| leader.0);
        known.commit = state.commit();
        known.last = L::last_index(stable);
        if self.queue.is_empty() {
            known.applied = known.commit;
        }
        known.commands = self.applied;
        known.commits += 1;
    }

    fn on_message(&mut self, from: Process, payload: &[u8]) -> Vec<LogRequest<LogCommand>> {
        self.membership.heard_from(from);
        match payload.split_first() {
            Some((&CLAIM, claim)) => {
                if self.has_left(from) {
                    self.outbox.push_back((from, Bytes::from_static(&[REMOVED])));
                }
                let answer = CorruptionCheck::answer(claim, &self.shared.store(), self.applied);
                let payload = answer.map(|answer| [&[ANSWER], &answer[..]].concat());
                self.outbox.extend(payload.map(|payload| (from, payload.into())));
            }
            Some((&ANSWER, answer)) => self.on_claim_answer(from, answer),
            // The other messages are believed on the word of one member.
            _ if L::IS_BYZANTINE => self.on_peer_message(from, payload),
            Some((&REMOVED, [])) => self.removed = true,
            Some((&LEAD, [])) => return vec![LogRequest::Lead],
            Some((&LEASE, payload)) if self.leader == Some(self.me) => {
                let questions = self.leases.queries(from, payload);
                return questions
                    .filter_map(|one| self.barrier(BarrierWaiter::Lease(one)))
                    .collect();
            }
            Some((&LEASE_TIME, payload)) => self.leases.on_answers(payload),
            Some((&FORWARD, payload)) if self.leader == Some(self.me) => {
                let new = self.forwarded.accept(from, payload, self.leader_term);
                return new.into_iter().map(LogRequest::Write).collect();
            }
            _ => {}
        }
        Vec::new()
    }

    fn admits(&mut self, from: Process, message: &L::Message) -> bool {
        self.screen(from, message)
    }

    fn poll_released(&mut self) -> Option<(Process, L::Message)> {
        let (from, offer) = self.byzantine.as_mut()?.released.pop_front()?;
        Some((from, decode(&offer.0, self.n, None).ok()?))
    }

    fn poll_message(&mut self) -> Option<(Process, Bytes)> {
        self.outbox.pop_front()
    }

    fn chunk_bytes(&self) -> usize {
        CHUNK_BYTES
    }

    fn load_chunk(&mut self, from: Process, chunk: &[u8]) -> bool {
        let new = || PartialSnapshot::new(&self.shared.store(), L::IS_BYZANTINE);
        let is_trusted = from == self.me || !L::IS_BYZANTINE;
        is_trusted && self.incoming.entry(from).or_insert_with(new).push(chunk)
    }

    fn abandon_snapshot(&mut self, from: Process) {
        self.incoming.remove(&from);
    }

    fn restore(&mut self, bytes: &[u8], stable: &L::Stable) -> bool {
        let (_, dropped) = L::compacted(stable);
        if bytes.is_empty() && self.incoming.is_empty() {
            return dropped == 0;
        }
        let Some(loaded) = self.finish_snapshot(self.me, bytes) else { return false };
        self.await_snapshot(stable, (loaded.applied, loaded.index));
        self.replace_store(loaded);
        self.capture_snapshot();
        self.applied >= dropped
    }

    fn compacts_log(&self, record: &RecordOf<L>) -> bool {
        L::compacts_log(record)
    }

    fn on_compaction(&mut self, stable: &L::Stable) {
        let (index, slots) = L::compacted(stable);
        self.await_snapshot(stable, (slots, index));
        if self.applied == slots {
            self.capture_snapshot();
        }
    }

    fn take_snapshot(&mut self) -> Option<Box<dyn SnapshotStream>> {
        self.received_snapshot = false;
        Some(Box::new(self.snapshot.take()?))
    }

    fn replaces_log(&self) -> bool {
        self.received_snapshot
    }

    fn needs_snapshot(&self, message: &L::Message) -> bool {
        !L::IS_BYZANTINE && L::carried_snapshot(message).is_some()
    }

    fn may_send_snapshot(&self) -> bool {
        !self.comparison.findings().1
    }

    fn accept_snapshot(&mut self, from: Process, message: &L::Message, bytes: Bytes) -> bool {
        let Some(loaded) = self.finish_snapshot(from, &bytes) else { return false };
        if L::carried_snapshot(message) != Some((loaded.index, loaded.applied)) {
            return false;
        }
        self.staged_snapshots.insert(loaded.applied, loaded);
        if self.staged_snapshots.len() > usize::from(self.n) {
            self.staged_snapshots.pop_first();
        }
        true
    }
}
