//! The key-value store as the state machine of a replicated log.

pub(crate) mod apply_queue;
pub(crate) mod byzantine;
mod corruption_check;
pub(crate) mod crash;
pub(crate) mod expiry_votes;
pub(crate) mod fault_model;
mod invariants;
mod leases;
pub(crate) mod log_protocol;
mod member;
pub(crate) mod membership;
mod permissions;
mod recovery;
pub(crate) mod snapshot;
mod snapshotting;
pub(crate) mod state_transfer;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use quorate_etcd_api::{LeaseTtl, ProposalOutcome, Unavailable};
use quorate_kernel::{Process, RecordOf};
use quorate_mvcc::{Expirable, Quota};
use quorate_problems::{LogOutput, LogRequest};
use quorate_runtime::{Application, BacklogStatus, Recovery, SnapshotStream};
use tokio::sync::oneshot::Sender;

use self::apply_queue::{APPLY_BUDGET, ApplyQueue};
pub use self::crash::InitialMembers;
use self::fault_model::FaultModel;
use self::leases::{LeaseQuery, Requester};
use self::log_protocol::{LogPositions, LogProtocol, TICK};
use self::member::Member;
use self::member::pending_requests::{BarrierWaiter, ProposalWaiter};
use self::snapshot::{CHUNK_BYTES, PartialSnapshot};
use self::snapshotting::Snapshots;
use crate::commit_hint::CommitHint;
use crate::evidence::Evidence;
use crate::log_command::LogCommand;
use crate::shared_state::MemberSharedState;
use crate::signing_keys::SigningKeys;

/// The tags of the messages outside the log: two of the corruption check, one for each fault model,
/// and one for member lists.
const CLAIM: u8 = 1;
const ANSWER: u8 = 2;
const CRASH: u8 = 3;
const BYZANTINE: u8 = 4;
pub(crate) const ADDRESSES: u8 = 5;

/// A request from the client API or a timer task to the key-value state machine.
#[derive(Debug)]
pub enum KvRequest {
    /// Replicates a command, and replies with its outcome. No leader takes the command once the
    /// node's clock has reached the deadline, which is in ticks.
    Propose(Vec<u8>, u64, Sender<Result<ProposalOutcome, Unavailable>>),
    /// A linearizable read barrier: replies once everything committed before the request is
    /// applied.
    Barrier(Sender<Result<(), Unavailable>>),
    /// Queries a lease's remaining time, after renewing it if the flag is true.
    Lease(Expirable, bool, Sender<Option<LeaseTtl>>),
    /// Drives lease expiry and other periodic work. It comes four times a second.
    Tick,
    /// If this member leads, asks the given process, or else the next voter, to take over. The
    /// reply does not wait for the transfer.
    TransferLeadership(Option<Process>, Sender<Result<(), Unavailable>>),
    /// Compares a hash of part of the store with the other members, to detect corruption.
    Compare,
    /// Submits an entry as it is. Only a [`Traitor`](crate::Traitor) does that.
    Submit(LogCommand),
}

/// What a state machine is told when it is created.
#[derive(Clone, Debug)]
pub struct KvSetup {
    /// This process.
    pub me: Process,
    /// The number of member slots.
    pub n: u16,
    /// Local commands get tokens from this one on, which no other incarnation may use.
    pub token: u64,
    /// The quota that this process proposes for the store.
    pub quota: Quota,
    /// The initial members, if membership can change.
    pub initial_members: Option<InitialMembers>,
    /// The keys of this process. Simplex needs them.
    pub keys: Option<Arc<SigningKeys>>,
    /// The evidence against traitors that earlier runs have found.
    pub evidence: Vec<Evidence>,
    /// The work between two commits ([`quorate_mvcc::Store::work`]), at least 1.
    pub apply_budget: u64,
    /// The time that a tick of the node counts for leases, in whole microseconds.
    pub tick: Duration,
    /// The same number as for [`LogProtocol::with_age`].
    pub age: u64,
}

impl KvSetup {
    /// Returns the setup of a group on Raft with fixed members.
    pub fn new(me: Process, n: u16, token: u64) -> Self {
        let (quota, initial_members, keys, evidence, age) = Default::default();
        let (apply_budget, tick) = (APPLY_BUDGET, TICK);
        Self { me, n, token, quota, initial_members, keys, evidence, apply_budget, tick, age }
    }
}

/// The key-value store of one member, driven by the log protocol `L`.
#[derive(Debug)]
pub struct KvStateMachine<L: LogProtocol> {
    member: Member,
    faults: L::FaultModel,
    queue: ApplyQueue,
    snapshots: Snapshots,
    /// The term of the protocol's last output.
    term: u64,
    tick: Duration,
    /// True until the member's first commit to disk.
    is_booting: bool,
    commit_hint: Option<CommitHint>,
    /// The log's positions, the applied index and the revision at the last commit to disk.
    checked: Option<(LogPositions, u64, i64)>,
}

impl<L: LogProtocol> KvStateMachine<L> {
    /// Creates a state machine for the empty store in `shared`.
    ///
    /// # Panics
    /// If `L` needs keys, and `setup` has none.
    pub fn new(setup: KvSetup, shared: Arc<MemberSharedState>) -> Self {
        let (queue, tick) = (ApplyQueue::new(setup.apply_budget), setup.tick);
        let mut member = Member::new(&setup, shared);
        let faults = FaultModel::new(setup, &mut member);
        Self {
            member,
            faults,
            queue,
            snapshots: Snapshots::default(),
            term: 0,
            tick,
            is_booting: true,
            commit_hint: None,
            checked: None,
        }
    }

    /// Applies what the hint shows to be committed in `stable`, and keeps the hint up to date from
    /// now on.
    pub(crate) fn use_commit_hint(
        &mut self,
        hint: CommitHint,
        config: &L::Config,
        stable: &mut L::Stable,
    ) {
        if let Some(committed) = hint.position() {
            L::learn_commit(stable, committed);
            self.replay(self.member.me, config, stable).expect("the log has the entry of the hint");
        }
        self.commit_hint = Some(hint);
    }

    /// Returns the state shared with the client API.
    pub fn shared(&self) -> &Arc<MemberSharedState> {
        &self.member.shared
    }

    /// Applies the next output of the protocol, which was produced in `term`.
    fn apply_output(&mut self, output: LogOutput<LogCommand>, term: u64) {
        if let LogOutput::Members { members, .. }
        | LogOutput::Installed { members: Some(members), .. } = &output
        {
            self.member.set_members(members);
        }
        if let LogOutput::Command { slot, .. }
        | LogOutput::Noop { slot }
        | LogOutput::Members { slot, .. } = output
        {
            // A start repeats what was applied while the log was read.
            if self.is_booting && slot <= self.member.applied {
                return;
            }
            assert_eq!(slot, self.member.applied + 1, "the log is applied in order, without a gap");
        }
        if let LogOutput::Answer { slot, .. } = output {
            assert_eq!(slot, self.member.applied, "a read sees all that was committed before it");
        }
        self.faults.on_apply(&mut self.member, &output, term);
        match output {
            LogOutput::Command { client, payload, .. } => self.apply_command(client, &payload),
            LogOutput::Noop { .. } | LogOutput::Members { .. } => self.advance_applied(),
            LogOutput::Installed { through, .. } => self.install_snapshot(through),
            // This output is repeated after a crash, when the state on disk is already correct.
            LogOutput::Reset { .. } if !self.is_booting => self.reset(),
            _ => {}
        }
    }

    fn advance_applied(&mut self) {
        self.member.applied += 1;
        self.snapshot_if_due();
    }
}

impl<L: LogProtocol> Application<L> for KvStateMachine<L> {
    type Request = KvRequest;

    fn request(&mut self, request: KvRequest, now: u64) {
        let Self { member, faults, queue, .. } = self;
        member.now = now;
        match request {
            KvRequest::Propose(command, deadline, to) => match member.refusal() {
                Some(why) => drop(to.send(Err(why))),
                None if !faults.takes_writes() => drop(to.send(Err(Unavailable::NotGateway))),
                None if queue.is_lagging => drop(to.send(Err(Unavailable::TooManyRequests))),
                None => member.write_until(Some(deadline), &command, ProposalWaiter::Outcome(to)),
            },
            KvRequest::Barrier(to) => faults.barrier(member, BarrierWaiter::Client(to)),
            KvRequest::Lease(id, renew, to) => {
                faults.query_lease(member, LeaseQuery { id, renew, from: Requester::Client(to) });
            }
            KvRequest::Tick => {
                let now = Duration::from_micros(now * self.tick.as_micros() as u64);
                member.shared.record_tick();
                member.expire_writes();
                queue.tick(now);
                faults.tick(member, now);
            }
            KvRequest::TransferLeadership(chosen, to) => {
                faults.transfer_leadership(member, chosen);
                member.complete_barrier(BarrierWaiter::Client(to));
            }
            KvRequest::Compare => member.broadcast_claim(),
            KvRequest::Submit(entry) => member.inputs.push_back(LogRequest::Write(entry)),
        }
    }

    fn poll_input(&mut self) -> Option<LogRequest<LogCommand>> {
        self.member.inputs.pop_front()
    }

    fn apply(&mut self, output: LogOutput<LogCommand>, state: Option<&L>, _: &L::Stable) {
        self.term = state.map_or(0, L::FaultModel::term);
        self.faults.on_output(&output);
        // Apply these at once: the snapshot for their compaction is taken in the same step.
        let is_urgent = matches!(output, LogOutput::Installed { .. } | LogOutput::Reset { .. });
        self.enqueue(output, self.term);
        if is_urgent {
            self.drain(true);
        }
    }

    fn work(&mut self) {
        self.work_on_backlog();
        self.faults.work();
    }

    fn backlog(&self) -> BacklogStatus {
        if self.faults.has_work() { BacklogStatus::Ready } else { self.queue.backlog() }
    }

    fn flush(&mut self) {
        self.drain(true);
    }

    fn is_congested(&self) -> bool {
        self.queue.is_congested() || self.faults.is_congested()
    }

    fn is_sole_voter(&self) -> bool {
        self.member.membership.is_sole_voter()
    }

    fn on_durable(&mut self, state: &L, stable: &L::Stable) {
        self.apply_synced();
        if self.is_booting {
            self.drain(true);
            self.is_booting = false;
        }
        self.queue.reset_budget();
        self.faults.on_durable(&mut self.member, state);
        self.assert_invariants(state, stable);
        self.member.submit_writes();
        if let Some(hint) = &mut self.commit_hint
            && let Some(committed) = state.unstored_commit(stable)
        {
            hint.write(committed);
        }
        let Member { shared, leadership, membership, .. } = &self.member;
        let (mut known, log) = (shared.lock(), state.positions(stable));
        (known.leadership, known.alive) = (leadership.counts(), membership.alive());
        (known.term, known.leader) = (L::FaultModel::term(state), leadership.leader.map(|it| it.0));
        (known.commit, known.last) = (log.commit, log.last);
        if self.queue.is_empty() {
            known.applied = known.commit;
        }
        known.commits += 1;
        drop(known);
        self.member.publish_store();
        self.member.requests.release();
    }

    fn on_message(&mut self, from: Process, payload: &[u8]) {
        self.member.on_message(from, payload);
        self.faults.on_message(&mut self.member, from, payload);
    }

    fn admits(&mut self, from: Process, message: &mut L::Message, sender_time: u64) -> bool {
        self.faults.admits(from, message, sender_time)
    }

    fn poll_released(&mut self) -> Option<(Process, L::Message)> {
        self.faults.poll_released()
    }

    fn poll_message(&mut self) -> Option<(Process, Bytes)> {
        self.member.outbox.pop_front()
    }

    fn chunk_bytes(&self) -> usize {
        CHUNK_BYTES
    }

    fn load_chunk(&mut self, from: Process, chunk: &[u8]) -> bool {
        let new = || PartialSnapshot::new(self.member.shared.store().snapshot_decoder());
        L::FaultModel::TRUSTS_SNAPSHOTS
            && self.snapshots.incoming.entry(from).or_insert_with(new).push(chunk).is_ok()
    }

    fn abandon_snapshot(&mut self, from: Process) {
        self.snapshots.incoming.remove(&from);
    }

    fn to_checkpoint(&self, stable: &L::Stable) -> L::Stable {
        let mut stable = stable.clone();
        L::trim(&mut stable);
        stable
    }

    fn compacts_log(&self, record: &RecordOf<L>) -> bool {
        L::compacts_log(record)
    }

    fn on_compaction(&mut self, stable: &L::Stable) {
        self.await_snapshot(stable);
    }

    fn take_snapshot(&mut self) -> Option<Box<dyn SnapshotStream>> {
        self.snapshots.is_received = false;
        Some(Box::new(self.snapshots.taken.take()?))
    }

    fn replaces_log(&self) -> bool {
        self.snapshots.is_received
    }

    fn needs_snapshot(&self, message: &L::Message) -> bool {
        L::carried_snapshot(message).is_some()
    }

    fn may_send_snapshot(&self) -> bool {
        !self.member.comparison.findings().1
    }

    fn accept_snapshot(&mut self, from: Process, message: &L::Message, last: Bytes) -> bool {
        let is_valid = self.load_chunk(from, &last);
        let partial = self.snapshots.incoming.remove(&from).filter(|_| is_valid);
        let Some(Ok(loaded)) = partial.map(PartialSnapshot::finish) else { return false };
        if L::carried_snapshot(message) != Some((loaded.index, loaded.applied)) {
            return false;
        }
        self.member.staged.insert(loaded.applied, loaded);
        if self.member.staged.len() > self.member.n.into() {
            self.member.staged.pop_first();
        }
        true
    }
}
