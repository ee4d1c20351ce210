//! Raft membership changes (paper, 6; thesis, 4): requesting a change, the leader's steps, and
//! rejoining with an empty log.

use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::Process;
use quorate_problems::{ChangeRefusal, LogOutput, MembershipChange, Payload, TargetRole};

use super::data::members::{ActiveClusterConfig, ClusterConfig};
use super::data::pending::{PendingMembershipChange, RefusedMembershipChange};
use super::variants::{CHANGE_BEFORE_TERM, EXCLUDED_NEVER_CAMPAIGNS, STALE_CONFIG, UNREVERTED};
use super::{
    AppliedCommands, CATCH_UP, CONFIG_WHEN_APPLIED, COUNTS_FIRST, Cx, FIND_LEADER,
    FollowerProgress, HEEDS_REMOVED, HeartbeatMode, JOINT, LATEST_CONFIG, LeaderState, LogEntry,
    LogId, Message, NEW_CONFIG, NEW_CONFIG_EARLY, NO_CATCH_UP, NON_VOTER_CAMPAIGNS, REJECT_REMOVED,
    REJOIN, REQUEST_CHANGE, Raft, Record, RequestId, Role, SINGLE_CHANGE, STEP_DOWN, Snapshot,
    Timer, UNDOES_MORE,
};

/// The number of minimum election timeouts for which a leader waits for new voters to catch up.
const CATCH_UP_TIMEOUTS: u32 = 10;

impl<C: Payload> LeaderState<C> {
    /// Makes the leader replicate to exactly the members and the `newcomers`. A process that it did
    /// not replicate to before gets a new membership number.
    fn update_tracked(&mut self, members: &ClusterConfig, newcomers: &[Process], next: u64) {
        for (at, progress) in self.progress.iter_mut().enumerate() {
            let p = Process(at as u16);
            let tracked = members.contains(p) || newcomers.contains(&p);
            if tracked && !progress.tracked {
                self.last_membership += 1;
                *progress = FollowerProgress::new_member(self.last_membership, next);
            }
            progress.tracked = tracked;
        }
    }

    /// Returns true if the new voters have caught up (thesis, 4.2.1): one round, which replicates
    /// the log as it was at the round's start, took less than the minimum election timeout.
    ///
    /// The first round does not count. A process that resets its log during that round may lack
    /// entries committed since, and would then refuse to vote.
    fn has_caught_up(
        &mut self,
        newcomers: &[Process],
        (last, election_timeout): (u64, u32),
        any_round: bool,
    ) -> bool {
        let Some(pending) = &mut self.pending else { return false };
        let reached =
            |target| newcomers.iter().all(|p| self.progress[p.index()].match_index >= target);
        while reached(pending.target) {
            if pending.round_counts && pending.round_intervals < election_timeout {
                return true;
            }
            (pending.round_counts, pending.target, pending.round_intervals) =
                (pending.target > 0 || any_round, last, 0);
        }
        false
    }
}

impl<C: Payload> Raft<C> {
    /// Submits a membership change as a client.
    pub(super) fn propose_change(&mut self, change: MembershipChange, cx: &mut Cx<'_, C>) {
        self.begin_request(cx);
        self.ensure_incarnation(cx);
        self.changes.open.push(change);
        if self.changes.open.len() == 1 {
            self.send_pending_change(cx);
        }
    }

    /// Submits a random membership change: of one process, or of up to two under joint consensus.
    pub(super) fn propose_any_change(&mut self, cx: &mut Cx<'_, C>) {
        let count = 1 + cx.choose(if cx.config.joint { 2 } else { 1 });
        let mut targets = Vec::new();
        for _ in 0..count {
            let process = Process(cx.choose(cx.group.n.into()) as u16);
            let learns = cx.choose(4) == 3;
            let target = match self.active_config.members.is_voter(process) {
                _ if learns => TargetRole::Learner,
                true => TargetRole::Out,
                false => TargetRole::Voter,
            };
            targets.push((process, target));
        }
        self.propose_change(MembershipChange::of(targets), cx);
    }

    fn change_request_id(&self) -> RequestId {
        RequestId {
            incarnation: self.reads.incarnation(),
            number: self.changes.completed.saturating_add(1),
        }
    }

    /// Sends the oldest outstanding membership change to the leader, if one is known.
    pub(super) fn send_pending_change(&mut self, cx: &mut Cx<'_, C>) {
        let Some(change) = self.changes.open.first().cloned() else { return };
        let Some(leader) = self.leader else { return };
        cx.cite(REQUEST_CHANGE);
        let (term, request_id) = (self.term, self.change_request_id());
        if leader == cx.me {
            self.on_change_members(leader, (term, request_id), change, cx);
        } else {
            cx.send(leader, Message::ChangeMembers(term, request_id, change));
        }
    }

    /// Handles a client's request for a membership change at the leader.
    ///
    /// A refusal is final. Once an entry of the current term is committed, an earlier leader's
    /// entry for this request either is in the log or never will be. The leader also remembers the
    /// requests that it refused in its term.
    pub(super) fn on_change_members(
        &mut self,
        from: Process,
        (term, request_id): (u32, RequestId),
        change: MembershipChange,
        cx: &mut Cx<'_, C>,
    ) {
        let last_made = self.active_config.members.last_change(from);
        let change_committed =
            self.commit >= self.active_config.index && !self.active_config.members.is_joint();
        let Role::Leader(leader_state) = &mut self.role else { return };
        if term != self.term || request_id < last_made {
            return;
        }
        if request_id == last_made {
            return if change_committed {
                self.send_change_result(from, request_id, None, cx)
            };
        }
        if let Some(refused) = leader_state.refused.iter().find(|one| one.client == from)
            && request_id <= refused.request_id
        {
            let (known, reason) = (refused.request_id, refused.reason);
            return if request_id == known {
                self.send_change_result(from, request_id, Some(reason), cx)
            };
        }
        let committed_in_term = self.commit >= leader_state.first_index;
        match &leader_state.pending {
            None if change_committed || !committed_in_term => {
                leader_state.pending = Some(PendingMembershipChange {
                    client: from,
                    request_id,
                    change,
                    ..PendingMembershipChange::default()
                });
                self.wake(cx);
                self.advance_membership(cx);
            }
            Some(pending) if pending.client == from && pending.request_id == request_id => {}
            _ if committed_in_term => self.refuse_change(from, request_id, ChangeRefusal::Busy, cx),
            _ => {}
        }
    }

    fn refuse_change(
        &mut self,
        client: Process,
        request_id: RequestId,
        reason: ChangeRefusal,
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        leader_state.refused.retain(|one| one.client != client);
        leader_state.refused.push(RefusedMembershipChange { client, request_id, reason });
        self.send_change_result(client, request_id, Some(reason), cx);
    }

    fn send_change_result(
        &mut self,
        client: Process,
        request_id: RequestId,
        refused: Option<ChangeRefusal>,
        cx: &mut Cx<'_, C>,
    ) {
        let term = self.term;
        if client == cx.me {
            self.on_change_result((term, request_id), refused, cx);
        } else {
            cx.send(client, Message::ChangeResult(term, request_id, refused));
        }
    }

    /// Returns true if the result of a membership change belongs to no outstanding request, or is a
    /// refusal from an earlier term.
    pub(super) fn is_stale_result(
        &self,
        (term, request_id): (u32, RequestId),
        refused: Option<ChangeRefusal>,
    ) -> bool {
        let open = self.changes.has_outstanding() && request_id == self.change_request_id();
        !open || (refused.is_some() && term < self.term)
    }

    /// Handles the leader's result for this process's oldest outstanding membership change. Only a
    /// refusal from the current term counts, because the request may since have gone to a later
    /// leader.
    pub(super) fn on_change_result(
        &mut self,
        (term, request_id): (u32, RequestId),
        refused: Option<ChangeRefusal>,
        cx: &mut Cx<'_, C>,
    ) {
        if self.is_stale_result((term, request_id), refused)
            || (refused.is_some() && term != self.term)
        {
            return;
        }
        self.changes.open.remove(0);
        self.changes.completed = request_id.number;
        let (incarnation, number) = (request_id.incarnation, request_id.number);
        cx.output(LogOutput::Changed { incarnation, number, refused });
        self.cancel_retry_if_done(true, cx);
        self.send_pending_change(cx);
    }

    /// Completes this process's outstanding change if the newly applied configuration includes it.
    pub(super) fn check_own_change(&mut self, members: &ClusterConfig, cx: &mut Cx<'_, C>) {
        if self.changes.has_outstanding()
            && !members.is_joint()
            && members.last_change(cx.me) == self.change_request_id()
        {
            self.on_change_result((self.term, self.change_request_id()), None, cx);
        }
    }

    /// Takes the leader's next step in a membership change. The latest configuration must be
    /// committed before another is appended.
    #[inline]
    pub(super) fn advance_membership(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader_state) = &self.role else { return };
        let members = &self.active_config.members;
        // Fast path: usually no change is in progress.
        if leader_state.pending.is_some() || members.is_joint() || !members.is_voter(cx.me) {
            self.advance_membership_slow(cx);
        }
    }

    #[inline(never)]
    fn advance_membership_slow(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader_state) = &self.role else { return };
        let joint = self.active_config.members.is_joint();
        let committed = self.active_config.index <= self.commit;
        if !(committed || joint && cx.has_mutation(NEW_CONFIG_EARLY)) {
            return;
        }
        if !joint && !self.active_config.members.is_voter(cx.me) {
            cx.cite(STEP_DOWN);
            return self.step_down(cx);
        }
        if leader_state.transfer.is_some() {
            return;
        }
        if joint {
            cx.cite(NEW_CONFIG);
            return self.append_members(self.active_config.members.after_change(), cx);
        }
        if self.commit >= leader_state.first_index || cx.has_mutation(CHANGE_BEFORE_TERM) {
            self.start_change(cx);
        }
    }

    /// At the leader, refuses the pending membership change if it is invalid or has timed out.
    /// Otherwise appends it once the new voters have caught up.
    fn start_change(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        let Some(pending) = &leader_state.pending else { return };
        let (client, request_id) = (pending.client, pending.request_id);
        let current = &self.active_config.members;
        let next = current.during_change(&pending.change);
        let unknown_process =
            pending.change.roles().iter().any(|(process, _)| process.0 >= cx.group.n);
        let reason = match () {
            () if unknown_process => Some(ChangeRefusal::Unknown),
            () if next == **current => Some(ChangeRefusal::Same),
            () if next.voter_count() < usize::from(cx.config.min_voters) => {
                Some(ChangeRefusal::Few)
            }
            () if next.changed_voters() > 1 && !cx.config.joint => Some(ChangeRefusal::Many),
            () if pending.total_intervals >= CATCH_UP_TIMEOUTS * cx.config.election_timeout => {
                Some(ChangeRefusal::Slow)
            }
            () => None,
        };
        let last = cx.stable().last().index;
        if let Some(reason) = reason {
            leader_state.pending = None;
            leader_state.update_tracked(current, &[], last.saturating_add(1));
            return self.refuse_change(client, request_id, reason, cx);
        }
        let newcomers: Vec<Process> = next.incoming().collect();
        let untracked: Vec<Process> = newcomers
            .iter()
            .copied()
            .filter(|p| !leader_state.progress[p.index()].tracked)
            .collect();
        leader_state.update_tracked(current, &newcomers, last.saturating_add(1));
        let any_round = cx.has_mutation(COUNTS_FIRST);
        let caught_up =
            leader_state.has_caught_up(&newcomers, (last, cx.config.election_timeout), any_round);
        if !caught_up && !cx.has_mutation(NO_CATCH_UP) {
            cx.cite(CATCH_UP);
            return untracked.into_iter().for_each(|p| self.send_entries(p, cx));
        }
        leader_state.pending = None;
        let next = next.with_change(client, request_id);
        if cx.config.joint && next.is_joint() {
            cx.cite(JOINT);
            self.append_members(next, cx);
        } else {
            cx.cite(SINGLE_CHANGE);
            self.append_members(next.after_change(), cx);
        }
    }

    fn append_members(&mut self, members: ClusterConfig, cx: &mut Cx<'_, C>) {
        let members = Some(Arc::new(members));
        self.append([LogEntry { term: self.term, batch: None, members }].into(), cx);
    }

    /// Adds one heartbeat interval to the time that the new voters of the pending membership change
    /// have taken to catch up, and checks the change's progress.
    pub(super) fn count_catch_up_time(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        if let Some(pending) = leader_state.pending.as_mut().filter(|pending| pending.target > 0) {
            pending.round_intervals = pending.round_intervals.saturating_add(1);
            pending.total_intervals = pending.total_intervals.saturating_add(1);
        }
        self.advance_membership(cx);
    }

    /// Switches to the latest configuration in the log, committed or not, after the entries from
    /// index `first` on were replaced.
    pub(super) fn update_config(&mut self, first: u64, cx: &mut Cx<'_, C>) {
        let stable = cx.stable();
        let has_config = stable.entries_from(first).iter().any(|entry| entry.members.is_some());
        let reverts = self.active_config.index >= first && !cx.has_mutation(UNREVERTED);
        if !(has_config || reverts) || cx.has_mutation(CONFIG_WHEN_APPLIED) {
            return;
        }
        cx.cite(LATEST_CONFIG);
        let undoes_more = !has_config && cx.has_mutation(UNDOES_MORE);
        let through = if undoes_more { self.commit } else { stable.last().index };
        self.active_config = self.config_at(through, cx);
        let next = stable.last().index.saturating_add(1);
        if let Role::Leader(leader_state) = &mut self.role {
            leader_state.update_tracked(&self.active_config.members, &[], next);
        }
    }

    /// Returns the configuration in effect at a log index.
    pub(super) fn config_at(&self, index: u64, cx: &Cx<'_, C>) -> ActiveClusterConfig {
        let first = || ActiveClusterConfig { index: 0, members: cx.config.members.clone() };
        cx.stable().config_at(index).unwrap_or_else(first)
    }

    /// Updates the configuration after a snapshot was installed, which may have replaced the whole
    /// log.
    pub(super) fn adopt_snapshot_config(&mut self, snapshot: &Snapshot<C>, cx: &mut Cx<'_, C>) {
        let snapshot_index = snapshot.active_config.as_ref().map_or(0, |active| active.index);
        if !(cx.has_mutation(STALE_CONFIG) && self.active_config.index > snapshot_index) {
            self.active_config = self.config_at(cx.stable().last().index, cx);
        }
        if let Some(active) = &snapshot.active_config {
            self.check_own_change(&active.members, cx);
        }
    }

    /// Returns true if this server may campaign: it is a voter, and is not still catching up after
    /// it joined with an empty log.
    ///
    /// If votes carry no log entries, a server that an uncommitted configuration excludes may
    /// campaign too, because no other can win if its log is the most up to date (thesis, 4.2.2).
    /// Its own vote does not count.
    pub(super) fn may_campaign(&self, cx: &Cx<'_, C>) -> bool {
        let log_complete = cx.stable().is_log_complete();
        let open =
            self.active_config.index > self.commit && !cx.has_mutation(EXCLUDED_NEVER_CAMPAIGNS);
        let may = self.active_config.members.is_voter(cx.me) || (open && !cx.config.pull_log);
        (may && log_complete) || cx.has_mutation(NON_VOTER_CAMPAIGNS)
    }

    /// Returns true if this server is not a member and is no longer needed.
    ///
    /// In a single-server change, a leader that removes itself may be the only one with that entry,
    /// so its vote or log may be needed until the entry is committed. Under joint consensus, the
    /// others have already stored the joint configuration and wait for the new one.
    pub(super) fn is_removed(&self, cx: &Cx<'_, C>) -> bool {
        let settled = cx.config.joint || self.active_config.index <= self.commit;
        settled && !self.active_config.members.contains(cx.me)
    }

    /// Asks the members for the leader. A server that may not campaign does this on an election
    /// timeout.
    pub(super) fn find_leader(&mut self, cx: &mut Cx<'_, C>) {
        let (me, last) = (cx.me, cx.stable().last());
        for other in self.active_config.members.all().filter(|other| *other != me) {
            cx.cite(FIND_LEADER);
            cx.send(other, Message::FindLeader(last));
        }
        self.reset_election_timer(cx);
    }

    pub(super) fn on_find_leader(&mut self, from: Process, last: LogId, cx: &mut Cx<'_, C>) {
        cx.cite(FIND_LEADER);
        self.on_leader_missing(cx);
        if !cx.config.joint
            && !self.active_config.members.contains(from)
            && self.refuses_removed(from, last, cx)
        {
            return;
        }
        if matches!(self.role, Role::Leader(_)) {
            self.send_heartbeat(from, HeartbeatMode::Idle(1), cx);
        }
    }

    /// Cancels the election timer, so that this server neither expects a leader nor campaigns.
    pub(super) fn stop_campaigning(&mut self, cx: &mut Cx<'_, C>) {
        (self.leader_recently_heard, self.timeout_multiplier) = (false, 0);
        cx.cancel_timer(Timer::Election);
    }

    /// Returns true, and sends a removal notice, if the sender is no voter in this server's latest
    /// configuration, that configuration is committed, and the sender's log is less up to date.
    /// Always returns false in a variant without such notices.
    pub(super) fn refuses_removed(&self, from: Process, last: LogId, cx: &mut Cx<'_, C>) -> bool {
        let committed = self.active_config.index <= self.commit;
        let out =
            committed && last < cx.stable().last() && !self.active_config.members.is_voter(from);
        if !(cx.config.refuses_removed && out) || cx.has_mutation(HEEDS_REMOVED) {
            return false;
        }
        cx.cite(REJECT_REMOVED);
        cx.send(from, Message::Removed(cx.stable().last()));
        true
    }

    /// Handles the notice that this server is no longer a voter. A candidate stops campaigning
    /// until it hears from a leader. With single-server changes, a follower that is not a member
    /// also stops its election timer, if the sender's log is more up to date than its own. Any
    /// other server ignores the notice.
    pub(super) fn on_removed(&mut self, last: LogId, cx: &mut Cx<'_, C>) {
        let seeks_leader =
            matches!(self.role, Role::Follower) && !self.active_config.members.contains(cx.me);
        let believes = !cx.config.joint && seeks_leader && last > cx.stable().last();
        if believes || matches!(self.role, Role::Candidate(_)) {
            cx.cite(REJECT_REMOVED);
            self.role = Role::Follower;
            self.stop_campaigning(cx);
        }
    }

    /// Checks the membership number in a leader's message, and returns false if it is stale. A new
    /// number makes this server reset its log, because the leader no longer counts what it stored
    /// in an earlier membership.
    #[inline]
    pub(super) fn accept_membership(
        &mut self,
        membership: u64,
        through: u64,
        cx: &mut Cx<'_, C>,
    ) -> bool {
        let known = cx.stable().membership;
        if membership > known {
            self.start_membership(membership, through, cx);
        }
        membership >= known
    }

    #[inline(never)]
    fn start_membership(&mut self, membership: u64, through: u64, cx: &mut Cx<'_, C>) {
        cx.cite(REJOIN);
        cx.persist(Record::Join(self.term, membership, through));
        cx.output(LogOutput::Reset { time: cx.stable().joins });
        (self.commit, self.applied_count, self.last_command) = (0, 0, None);
        self.applied_commands = AppliedCommands::default();
        self.active_config = self.config_at(0, cx);
        // The reset state no longer contains this process's applied commands, so they may need to
        // be retried.
        if self.has_open_requests(cx) {
            cx.set_timer(Timer::Retry, Self::retry_ticks(cx));
        }
    }
}
