//! The leader's side of Raft log replication: AppendEntries, replies, heartbeats, CheckQuorum and
//! quiescence.

use alloc::sync::Arc;
use alloc::vec::{Drain, Vec};

use quorate_kernel::{Data, Notation, Process, ProcessSet, Term, Value};
use quorate_problems::Payload;

use super::data::members::ClusterConfig;
use super::data::pending::{PendingMembershipChange, RefusedMembershipChange};
use super::reads::PendingRead;
use super::transfer::LeadershipTransfer;
use super::volatile_commands::VolatileCommands;
use super::{
    ANY_SESSION, APPEND, AppendEntries, AppliedCommands, CHECK_QUORUM, CommandBatch, Cx, GOES_BACK,
    HEARTBEAT, HeartbeatMode, LOWER_NEXT_INDEX, LogEntry, LogId, MATCH, Message, NO_CHECK_QUORUM,
    OLD_LEASE, QUIESCE, RETRANSMIT, Raft, ReplyTag, Role, SEND_SNAPSHOT, Timer,
};
use crate::log::batch::ProposalQueue;
use crate::log::heartbeat_backoff::{
    IDLE_HEARTBEATS_BEFORE_BACKOFF, IDLE_HEARTBEATS_MAX, backoff_intervals,
};

/// The number of full messages that a follower may have been sent without acknowledging them.
const UNACKNOWLEDGED_MAX: usize = 4;

/// The leader's record of one follower's replication progress.
#[derive(Clone, Default, Data)]
pub struct FollowerProgress {
    /// matchIndex: the highest index at which the follower's log is known to match the leader's.
    pub(super) match_index: u64,
    /// nextIndex: the index of the next entry to send.
    pub(super) next_index: u64,
    /// True while the leader sends one message at a time, to find where the logs match.
    pub(super) probing: bool,
    /// The follower's membership number (assigned anew each time that it joins), and the latest
    /// heartbeat round that it has answered.
    pub(super) reply_to: ReplyTag,
    /// True if the leader replicates to this process, because it is a member or is being added.
    pub(super) tracked: bool,
}

impl FollowerProgress {
    /// Returns the progress of a newly added follower, whose log is unknown.
    pub(super) fn new_member(membership: u64, next: u64) -> Self {
        let reply_to = ReplyTag { membership, round: 0 };
        Self { match_index: 0, next_index: next, probing: true, reply_to, tracked: true }
    }

    /// Returns true if the leader replicates to this follower and a reply carries the follower's
    /// current membership number, so that it does not predate a removal.
    fn accepts_reply(&self, reply_to: ReplyTag) -> bool {
        self.tracked && reply_to.membership == self.reply_to.membership
    }
}

/// The volatile state of a Raft leader.
#[derive(Clone, Data)]
#[data(notation)]
pub struct LeaderState<C: Payload = Value> {
    /// The index of the first entry of the leader's term.
    pub(super) first_index: u64,
    /// The client commands that wait at the leader to be appended to the log.
    pub(super) queue: ProposalQueue<C>,
    /// True while the linger timer runs, after which a partial batch is appended.
    lingering: bool,
    pub(super) progress: Vec<FollowerProgress>,
    /// The last index of each appended batch that is not yet committed.
    pub(super) in_flight: Vec<u64>,
    /// The last log index at the time of the previous heartbeat.
    last_at_heartbeat: u64,
    /// The followers that have replied since the previous heartbeat.
    recently_active: ProcessSet,
    /// The number of consecutive heartbeat intervals without replies from a quorum.
    missed_quorum_checks: u32,
    /// The followers that have reported applying the whole log.
    caught_up: ProcessSet,
    /// The number of consecutive idle heartbeats, which determines their backoff.
    idle_heartbeats: u32,
    /// True while the leader sends no heartbeats.
    quiesced: bool,
    /// The latest heartbeat round for confirming leadership, on which reads and the lease rely.
    pub(super) round: u64,
    /// The reads that wait for a quorum to answer their heartbeat round.
    pub(super) reads: Vec<PendingRead>,
    /// The leadership transfer in progress, if any.
    pub(super) transfer: Option<LeadershipTransfer>,
    /// True if the leader must not serve reads from its lease, because voters may already elect
    /// another leader.
    pub(super) lease_revoked: bool,
    /// The last membership number that the leader assigned in this term. Each newly added follower
    /// gets the next one, so that its older replies can be ignored.
    pub(super) last_membership: u64,
    /// The requested membership change that is not yet in the log.
    pub(super) pending: Option<PendingMembershipChange>,
    /// The last refused membership change of each client.
    pub(super) refused: Vec<RefusedMembershipChange>,
}

/// Prints the leader state that the paper defines: nextIndex and matchIndex.
impl<C: Payload> Notation for LeaderState<C> {
    fn notation(&self) -> Term {
        let next: Vec<u64> = self.progress.iter().map(|one| one.next_index).collect();
        let matched: Vec<u64> = self.progress.iter().map(|one| one.match_index).collect();
        Term::phrase("nextIndex {}, matchIndex {}", &[&next, &matched])
    }
}

impl<C: Payload> LeaderState<C> {
    pub(super) fn new<'a>(
        size: usize,
        members: &ClusterConfig,
        first: u64,
        done: &AppliedCommands,
        log: impl Iterator<Item = &'a CommandBatch<C>>,
    ) -> Self {
        let progress = |at| {
            let tracked = members.contains(Process(at as u16));
            FollowerProgress { next_index: first, tracked, ..FollowerProgress::default() }
        };
        Self {
            first_index: first,
            queue: ProposalQueue::after(done, log),
            lingering: false,
            progress: (0..size).map(progress).collect(),
            in_flight: Vec::new(),
            last_at_heartbeat: 0,
            recently_active: ProcessSet::new(),
            missed_quorum_checks: 0,
            caught_up: ProcessSet::new(),
            idle_heartbeats: 0,
            quiesced: true,
            round: 0,
            reads: Vec::new(),
            transfer: None,
            lease_revoked: false,
            last_membership: 0,
            pending: None,
            refused: Vec::new(),
        }
    }

    /// Returns the progress of a process that the configuration names. After a bit flip it may name
    /// one that does not exist, which has then stored and answered nothing.
    pub(super) fn progress_of(&self, process: Process) -> FollowerProgress {
        self.progress.get(process.index()).cloned().unwrap_or_default()
    }

    /// Returns the number of commands that wait to be appended, the leader's `own` included.
    fn waiting(&self, own: &VolatileCommands<C>, cx: &Cx<'_, C>) -> usize {
        let own = own.count_after(self.queue.last_queued.last_applied(cx.me));
        self.queue.waiting(cx.me, Raft::last_stored_own(cx)).saturating_add(own)
    }

    /// Removes and returns as many waiting commands as fit in one message.
    fn take(&mut self, own: &VolatileCommands<C>, cx: &Cx<'_, C>) -> Drain<'_, CommandBatch<C>> {
        let count = own.count_after(self.queue.last_queued.last_applied(cx.me));
        if let Some((after, batch)) = own.batch(cx.me, count) {
            self.queue.enqueue_after(after, batch);
        }
        self.queue.take(cx.me, &cx.stable().own_commands, Raft::last_stored_own(cx))
    }

    /// Returns true if the heartbeats are not backed off.
    pub(super) fn has_normal_interval(&self) -> bool {
        backoff_intervals(self.idle_heartbeats) == 1
    }

    /// Returns true if so much is in flight to a follower that it gets no more entries.
    fn is_congested(&self, follower: Process, cx: &Cx<'_, C>) -> bool {
        let FollowerProgress { match_index, next_index, .. } = self.progress[follower.index()];
        let first = if match_index > 0 { match_index.saturating_add(1) } else { self.first_index };
        let unsent = cx.stable().entries_from(next_index).len();
        let in_flight = cx.stable().entries_from(first).iter().rev().skip(unsent);
        in_flight.map(LogEntry::weight).sum::<usize>()
            >= UNACKNOWLEDGED_MAX * cx.config.max_commands_per_message
    }

    /// If `lease` is set, invalidates the leader's read lease after heartbeats were stopped or
    /// backed off. It skips two heartbeat rounds, because replies to the previous round also count
    /// as recent.
    fn expire_lease(&mut self, lease: bool) {
        self.round += if lease { 2 } else { 0 };
    }

    /// Returns true if the leader has stopped its heartbeats.
    pub(super) fn is_quiesced(&self) -> bool {
        self.quiesced
    }
}

impl<C: Payload> Raft<C> {
    /// Appends the no-op entry that starts the term, followed by as many waiting commands as fit in
    /// one message.
    pub(super) fn start_term(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let own = leader.take(&self.commands, cx);
        let batches = core::iter::once(None).chain(own.map(Some));
        let entries = batches.map(|batch| LogEntry::with_batch(self.term, batch)).collect();
        self.append(entries, cx);
    }

    /// Appends the waiting commands if they fill a batch. Otherwise starts the linger timer, if any
    /// command waits and the timer is not yet running.
    pub(super) fn flush_or_linger(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let waiting = leader.waiting(&self.commands, cx);
        if waiting >= cx.config.batch as usize {
            return self.flush(cx);
        }
        if waiting > 0 && !leader.lingering {
            leader.lingering = true;
            cx.set_timer(Timer::Linger, cx.config.linger_ticks);
        }
    }

    /// Appends waiting commands until none is left or the in-flight window is full. Does nothing
    /// during a leadership transfer.
    pub(super) fn flush(&mut self, cx: &mut Cx<'_, C>) {
        loop {
            let Role::Leader(leader) = &mut self.role else { return };
            if core::mem::take(&mut leader.lingering) {
                cx.cancel_timer(Timer::Linger);
            }
            let full = leader.in_flight.len() >= usize::from(cx.config.window);
            let waiting = leader.waiting(&self.commands, cx);
            if full || waiting == 0 || leader.transfer.is_some() {
                return;
            }
            let batches = leader.take(&self.commands, cx);
            if batches.len() == 0 {
                return;
            }
            cx.cite(APPEND);
            let term = self.term;
            let entries = batches.map(|batch| LogEntry::with_batch(term, Some(batch))).collect();
            self.append(entries, cx);
        }
    }

    /// Appends entries to the log, and sends them to each follower that has been sent all earlier
    /// entries and is neither being probed nor congested.
    pub(super) fn append(&mut self, entries: Arc<[LogEntry<C>]>, cx: &mut Cx<'_, C>) {
        let (term, prev) = (self.term, cx.stable().last());
        let first = prev.index.saturating_add(1);
        let last = prev.index.saturating_add(entries.len() as u64);
        self.replace_entries(first, entries.clone(), cx);
        self.update_config(first, cx);
        let Role::Leader(leader) = &mut self.role else { return };
        leader.in_flight.push(last);
        let (commit, round) = (self.commit, leader.round);
        for other in cx.group.others(cx.me) {
            let FollowerProgress { tracked, probing, next_index, .. } =
                leader.progress[other.index()];
            if !tracked || probing || next_index != first || leader.is_congested(other, cx) {
                continue;
            }
            let progress = &mut leader.progress[other.index()];
            progress.next_index = last.saturating_add(1);
            let reply_to = ReplyTag { round, ..progress.reply_to };
            let (entries, mode) = (entries.clone(), HeartbeatMode::Busy);
            cx.send(
                other,
                Message::AppendEntries(AppendEntries {
                    term,
                    reply_to,
                    prev,
                    entries,
                    commit,
                    pace: mode,
                }),
            );
        }
        self.wake(cx);
        self.advance_commit(cx);
    }

    /// Sends a follower one message of entries from its next index on, or the snapshot if those
    /// entries are compacted.
    pub(super) fn send_entries(&mut self, to: Process, cx: &mut Cx<'_, C>) {
        self.send_at_most(to, cx.config.max_commands_per_message, cx);
    }

    fn send_at_most(&mut self, to: Process, commands: usize, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let progress = &mut leader.progress[to.index()];
        let (term, reply_to) = (self.term, ReplyTag { round: leader.round, ..progress.reply_to });
        let stable = cx.stable();
        let Some(prev) = stable
            .log_id(progress.next_index.saturating_sub(1))
            .filter(|prev| prev.index >= stable.snapshot.last.index)
        else {
            cx.cite(SEND_SNAPSHOT);
            let snapshot = stable.snapshot.clone();
            progress.next_index = snapshot.last.index.saturating_add(1);
            progress.probing = true;
            return cx.send(to, Message::InstallSnapshot { term, reply_to, snapshot });
        };
        let entries = stable.chunk(progress.next_index, commands);
        if !progress.probing {
            progress.next_index = progress.next_index.saturating_add(entries.len() as u64);
        }
        let (commit, mode) = (self.commit, HeartbeatMode::Busy);
        cx.send(
            to,
            Message::AppendEntries(AppendEntries {
                term,
                reply_to,
                prev,
                entries,
                commit,
                pace: mode,
            }),
        );
    }

    pub(super) fn on_append_accepted(
        &mut self,
        from: Process,
        reply_to: ReplyTag,
        (through, applied): (u64, u64),
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Leader(leader) = &mut self.role else { return };
        let last = cx.stable().last().index;
        let progress = &mut leader.progress[from.index()];
        if !progress.accepts_reply(reply_to) && !cx.has_mutation(ANY_SESSION) {
            return;
        }
        cx.cite(MATCH);
        leader.recently_active.insert(from);
        progress.reply_to.round = progress.reply_to.round.max(reply_to.round.min(leader.round));
        let late = progress.match_index < last && through >= last && self.commit == last;
        let (known, next) = if cx.has_mutation(GOES_BACK) {
            (0, 0)
        } else {
            (progress.match_index, progress.next_index)
        };
        progress.match_index = known.max(through.min(last));
        let found =
            progress.probing && progress.match_index.saturating_add(1) >= progress.next_index;
        if found {
            progress.probing = false;
        }
        progress.next_index = next.max(progress.match_index.saturating_add(1));
        let lacks = !progress.probing && progress.next_index <= last;
        let ahead = progress.match_index > self.commit;
        if applied == last && self.commit == last {
            leader.caught_up.insert(from);
        }
        if lacks && !leader.is_congested(from, cx) {
            self.send_entries(from, cx);
        }
        self.advance_membership(cx);
        if ahead {
            self.advance_commit(cx);
        } else if late && applied < last && self.is_idle(cx) {
            self.send_heartbeat(from, HeartbeatMode::Idle(1), cx);
        }
        self.confirm_reads(cx);
        self.send_timeout_now(cx);
        self.quiesce_if_idle(cx);
    }

    pub(super) fn on_append_rejected(
        &mut self,
        from: Process,
        reply_to: ReplyTag,
        at: u64,
        conflict: LogId,
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Leader(leader) = &mut self.role else { return };
        let progress = &mut leader.progress[from.index()];
        if !progress.accepts_reply(reply_to) {
            return;
        }
        leader.recently_active.insert(from);
        // Ignore stale rejections, since messages can be reordered.
        let is_current = !progress.probing || at.saturating_add(1) == progress.next_index;
        let known = if cx.has_mutation(GOES_BACK) { 0 } else { progress.match_index };
        if at <= known || at >= progress.next_index || !is_current {
            return;
        }
        cx.cite(LOWER_NEXT_INDEX);
        let stable = cx.stable();
        // The logs may match at the leader's last entry of the conflicting term, if it has one.
        let reaches = |index: &u64| stable.log_id(*index).is_some_and(|m| m.term <= conflict.term);
        // A Byzantine follower can name any index, so the search is limited to the log.
        let first = conflict.index.max(stable.snapshot.last.index);
        let through = at.min(stable.last().index);
        let last = (first..=through).rev().take_while(|_| conflict.term > 0).find(reaches);
        let own = last.filter(|at| stable.log_id(*at).is_some_and(|m| m.term == conflict.term));
        let next = own.map_or(conflict.index, |index| index.saturating_add(1));
        progress.next_index = next.min(at).max(known.saturating_add(1));
        progress.probing = true;
        self.send_entries(from, cx);
    }

    /// Returns true if this server is the leader, its whole log is committed, and no request is
    /// waiting.
    fn is_idle(&self, cx: &Cx<'_, C>) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        let stable = cx.stable();
        let waits = leader.waiting(&self.commands, cx) > 0;
        let waits = waits
            || !leader.reads.is_empty()
            || leader.transfer.is_some()
            || leader.pending.is_some();
        let waits = waits || self.active_config.members.is_joint();
        self.commit == stable.last().index && !waits
    }

    /// Resumes heartbeats at the normal interval after quiescence or backoff.
    pub(super) fn wake(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.quiesced {
            leader.recently_active = ProcessSet::new();
            leader.missed_quorum_checks = 0;
        }
        if leader.quiesced || leader.idle_heartbeats > IDLE_HEARTBEATS_BEFORE_BACKOFF {
            cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
            leader.expire_lease(cx.config.lease && !cx.has_mutation(OLD_LEASE));
        }
        leader.quiesced = false;
        leader.caught_up = ProcessSet::new();
        leader.idle_heartbeats = 0;
    }

    /// Sends every follower a heartbeat with the commit index.
    pub(super) fn send_heartbeats(&mut self, mode: HeartbeatMode, cx: &mut Cx<'_, C>) {
        cx.cite(HEARTBEAT);
        for other in cx.group.others(cx.me) {
            self.send_heartbeat(other, mode, cx);
        }
    }

    /// Sends a heartbeat to `to`, if the leader replicates to that process. The heartbeat's
    /// previous entry is the one at the follower's match index, or index 0 if that entry is
    /// compacted.
    pub(super) fn send_heartbeat(&mut self, to: Process, mode: HeartbeatMode, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader) = &self.role else { return };
        let progress = &leader.progress[to.index()];
        if !progress.tracked {
            return;
        }
        let (term, reply_to) = (self.term, ReplyTag { round: leader.round, ..progress.reply_to });
        let prev = cx.stable().log_id(progress.match_index).unwrap_or_default();
        let (entries, commit) = (Arc::default(), self.commit);
        cx.send(
            to,
            Message::AppendEntries(AppendEntries {
                term,
                reply_to,
                prev,
                entries,
                commit,
                pace: mode,
            }),
        );
    }

    /// If the leader is idle, sends the commit index at once to the followers that have the whole
    /// log. The others get it when they catch up.
    pub(super) fn announce_commit(&mut self, cx: &mut Cx<'_, C>) {
        if !self.is_idle(cx) {
            return;
        }
        cx.cite(HEARTBEAT);
        for other in cx.group.others(cx.me) {
            let Role::Leader(leader) = &self.role else { return };
            if leader.progress[other.index()].match_index == self.commit {
                self.send_heartbeat(other, HeartbeatMode::Idle(1), cx);
            }
        }
        self.quiesce_if_idle(cx);
    }

    pub(super) fn on_heartbeat_due(&mut self, cx: &mut Cx<'_, C>) {
        if self.quiesce_if_idle(cx) || self.step_down_without_quorum(cx) {
            return;
        }
        self.tick_transfer(cx);
        self.count_catch_up_time(cx);
        let idle = self.is_idle(cx);
        let Role::Leader(leader) = &mut self.role else { return };
        // With leases, every heartbeat starts a new round.
        leader.round += u64::from(cx.config.lease);
        if !idle && !leader.has_normal_interval() {
            leader.expire_lease(cx.config.lease && !cx.has_mutation(OLD_LEASE));
        }
        leader.idle_heartbeats = if idle {
            leader.idle_heartbeats.saturating_add(1).min(IDLE_HEARTBEATS_MAX)
        } else {
            0
        };
        let intervals = backoff_intervals(leader.idle_heartbeats);
        let last = cx.stable().last().index;
        let last_at_heartbeat = core::mem::replace(&mut leader.last_at_heartbeat, last);
        let first = leader.first_index;
        cx.cite(HEARTBEAT);
        for other in cx.group.others(cx.me) {
            let Role::Leader(leader) = &mut self.role else { return };
            let progress = &mut leader.progress[other.index()];
            if !progress.tracked {
                continue;
            }
            if progress.match_index >= last_at_heartbeat.min(last) && progress.match_index >= first
            {
                self.send_heartbeat(
                    other,
                    if idle { HeartbeatMode::Idle(intervals) } else { HeartbeatMode::Busy },
                    cx,
                );
                continue;
            }
            cx.cite(RETRANSMIT);
            // With `trim`, entries that were sent may be gone, and a follower that is only slow
            // would get the whole state. So the leader only asks whether all has arrived, and goes
            // back if that is rejected.
            if cx.config.trim > 0 {
                let oldest = cx.stable().snapshot.last.index.saturating_add(1);
                progress.probing |= progress.next_index < oldest;
                progress.next_index = progress.next_index.max(oldest);
                self.send_at_most(other, 0, cx);
                continue;
            }
            if !progress.probing {
                let known = progress.match_index > 0;
                progress.next_index =
                    if known { progress.match_index.saturating_add(1) } else { first };
            }
            self.send_entries(other, cx);
        }
        cx.set_timer(Timer::Heartbeat, u64::from(intervals) * cx.config.heartbeat_interval_ticks);
    }

    /// Implements CheckQuorum: steps down if no quorum has replied for the minimum election
    /// timeout. Returns true if this server is no longer the leader.
    fn step_down_without_quorum(&mut self, cx: &mut Cx<'_, C>) -> bool {
        let Role::Leader(leader) = &mut self.role else { return true };
        let recently_active = core::mem::take(&mut leader.recently_active);
        let members = &self.active_config.members;
        let hears = |p| p == cx.me || recently_active.contains(p);
        let checks = cx.config.check_quorum && !cx.has_mutation(NO_CHECK_QUORUM);
        if !checks || members.is_quorum(&|n| cx.config.commit_quorum(n), false, hears) {
            leader.missed_quorum_checks = 0;
            return false;
        }
        leader.missed_quorum_checks += 1;
        if leader.missed_quorum_checks < cx.config.election_timeout {
            return false;
        }
        cx.cite(CHECK_QUORUM);
        self.step_down(cx);
        true
    }

    /// Stops the heartbeats if the leader is idle and all followers have applied the log. Returns
    /// true if it did.
    #[inline]
    fn quiesce_if_idle(&mut self, cx: &mut Cx<'_, C>) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        let is_caught_up =
            |p: Process| leader.caught_up.contains(p) || !leader.progress[p.index()].tracked;
        let quiesce =
            !leader.quiesced && cx.group.others(cx.me).all(is_caught_up) && self.is_idle(cx);
        if quiesce {
            self.quiesce(cx);
        }
        quiesce
    }

    #[inline(never)]
    fn quiesce(&mut self, cx: &mut Cx<'_, C>) {
        cx.cite(QUIESCE);
        let Role::Leader(leader) = &mut self.role else { return };
        leader.quiesced = true;
        cx.cancel_timer(Timer::Heartbeat);
        self.send_heartbeats(HeartbeatMode::Quiesce, cx);
    }
}
