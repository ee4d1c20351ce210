//! Advancing Raft's commit index, applying committed entries, and compacting the log.

use quorate_kernel::Process;
use quorate_problems::{LogOutput, Payload};

use super::data::members::{ActiveClusterConfig, ClusterConfig};
use super::{
    ANY_TERM, APPLIES_AGAIN, APPLY, COMMIT, COMPACT, CONFIG_WHEN_APPLIED, Cx, HALF_QUORUM,
    LeaderState, NEW_MAJORITY_ONLY, Raft, Record, Role, Snapshot, Timer,
};
use crate::log::batch::LOG_WEIGHT_MAX;
use crate::log::batch::apply_batch;

/// How quorums are counted: the quorum size for a number of voters, and whether the new half of a
/// joint configuration suffices (only in a mutant).
struct QuorumRule<'a> {
    size: &'a dyn Fn(usize) -> usize,
    new_half_only: bool,
}

impl<C: Payload> LeaderState<C> {
    /// Returns the highest index up to which a quorum has stored the log, if it is above `commit`;
    /// otherwise at most `commit`. The leader counts with its whole log, up to `last`, if it is a
    /// voter.
    fn quorum_match_index(
        &self,
        members: &ClusterConfig,
        rule: &QuorumRule<'_>,
        (me, commit, last): (Process, u64, u64),
    ) -> u64 {
        let at = |p: Process| if p == me { last } else { self.progress_of(p).match_index };
        members.quorum_index(rule.size, rule.new_half_only, commit, at).min(last)
    }

    /// Returns true if a quorum has stored the log up to index `at`. Debug assertions use it to
    /// check `quorum_match_index`.
    fn is_on_quorum(
        &self,
        members: &ClusterConfig,
        rule: &QuorumRule<'_>,
        me: Process,
        at: u64,
    ) -> bool {
        let has = |p: Process| p == me || self.progress_of(p).match_index >= at;
        members.is_quorum(rule.size, rule.new_half_only, has)
    }
}

impl<C: Payload> Raft<C> {
    /// Returns the leader of the current term, if known.
    pub fn leader(&self) -> Option<Process> {
        self.leader
    }

    /// Returns the commit index, which is also the last applied index.
    pub fn commit(&self) -> u64 {
        self.commit
    }

    /// Returns true if this server is the leader of the current term.
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the number of applied commands. An entry that executes no command counts as one.
    pub fn applied_slots(&self) -> u64 {
        self.applied_count
    }

    /// Commits what a quorum has stored, if its last entry is of the leader's own term (5.4.2).
    pub(super) fn advance_commit(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(leader_state) = &self.role else { return };
        let fewer = usize::from(cx.has_mutation(HALF_QUORUM));
        let size = |voters: usize| cx.config.commit_quorum(voters).saturating_sub(fewer);
        let (members, stable) = (&self.active_config.members, cx.stable());
        // Fast path: no follower has stored anything beyond the commit index.
        let alone =
            || leader_state.progress.iter().all(|progress| progress.match_index <= self.commit);
        if !members.is_joint() && size(members.voter_count()) > 1 && alone() {
            return;
        }
        let rule = QuorumRule { size: &size, new_half_only: cx.has_mutation(NEW_MAJORITY_ONLY) };
        let through = leader_state.quorum_match_index(
            members,
            &rule,
            (cx.me, self.commit, stable.last().index),
        );
        if through <= self.commit {
            return;
        }
        // An entry of an earlier term may still be overwritten, even if a quorum has stored it:
        // figure 8 of the paper, `quorate run raft-figure-8 --mutant any-term`.
        let own = stable.log_id(through).is_some_and(|log_id| log_id.term == self.term);
        if !own && !cx.has_mutation(ANY_TERM) {
            return;
        }
        debug_assert!(leader_state.is_on_quorum(members, &rule, cx.me, through));
        debug_assert!(
            through == stable.last().index
                || !leader_state.is_on_quorum(members, &rule, cx.me, through + 1)
        );
        cx.cite(COMMIT);
        while self.commit < through && self.apply_next(cx) {}
        self.output_commit(cx);
        let commit = self.commit;
        let Role::Leader(leader_state) = &mut self.role else { return };
        leader_state.in_flight.retain(|last| *last > commit);
        self.flush(cx);
        self.confirm_reads(cx);
        self.announce_commit(cx);
        self.advance_membership(cx);
    }

    /// Applies the next entry, which must be committed. Returns false if it is not in the log.
    pub(super) fn apply_next(&mut self, cx: &mut Cx<'_, C>) -> bool {
        let index = self.commit.saturating_add(1);
        let Some(entry) = cx.stable().entry(index) else { return false };
        let (term, members) = (entry.term, entry.members.clone());
        let stored = cx.stable().stored_commit;
        // While the commit index is above the stored one, the timer runs.
        if cx.config.stores_commit && self.commit == stored.max(cx.stable().snapshot.last.index) {
            cx.set_timer(Timer::StoreCommit, cx.config.heartbeat_interval_ticks);
        }
        self.commit = index;
        cx.cite(APPLY);
        if let Some(members) = members {
            self.apply_members(ActiveClusterConfig { index, members }, cx);
        } else {
            self.apply_batch(index, cx);
        }
        if self.is_snapshot_due(index, cx) {
            self.compact(super::LogId { term, index }, cx);
        }
        true
    }

    /// Returns true if a snapshot up to `index` is due. A leader postpones an early snapshot (one
    /// triggered by the command count `trim`) while a follower lacks entries, because it would have
    /// to send that follower the whole state.
    fn is_snapshot_due(&self, index: u64, cx: &Cx<'_, C>) -> bool {
        let (last, trim) = (&cx.stable().snapshot, cx.config.trim);
        let is_needed = || {
            let Role::Leader(leader_state) = &self.role else { return false };
            let mut others =
                cx.group.others(cx.me).map(|other| &leader_state.progress[other.index()]);
            others.any(|other| {
                // One that has not answered for more than a window of entries may be down.
                let is_late = other.match_index.saturating_add(cx.config.window.into()) < index;
                other.tracked && (other.probing || other.next_index <= index || is_late)
            })
        };
        let weight = cx.stable().weight_through(index);
        let commands = self.applied_count.saturating_sub(last.applied_count).max(weight as u64);
        index >= last.last.index.saturating_add(cx.config.snapshot_interval)
            || weight >= LOG_WEIGHT_MAX
            || trim > 0 && commands >= trim && !is_needed()
    }

    fn apply_members(&mut self, active: ActiveClusterConfig, cx: &mut Cx<'_, C>) {
        self.applied_count += 1;
        cx.output(LogOutput::Members {
            slot: self.applied_count,
            members: active.members.to_membership().into(),
        });
        self.check_own_change(&active.members, cx);
        if cx.has_mutation(CONFIG_WHEN_APPLIED) {
            self.active_config = active;
        }
    }

    fn apply_batch(&mut self, index: u64, cx: &mut Cx<'_, C>) {
        let (pending, own) = (self.has_pending(cx), self.last_applied_own(cx));
        let reapply = cx.has_mutation(APPLIES_AGAIN);
        let done = &mut self.applied_commands;
        // A leader leaves a gap only where the client has given up the commands.
        if !cx.config.stores_commands
            && let Some(batch) = cx.stable().entry(index).and_then(|entry| entry.batch.as_ref())
        {
            done.advance(batch.client, batch.first.saturating_sub(1));
        }
        let (length, value) = (&mut self.applied_count, &mut self.last_command);
        cx.output_all(|stable| {
            let batch = stable.entry(index).and_then(|entry| entry.batch.as_ref());
            let before = batch.map(|batch| done.last_applied(batch.client));
            let outputs = apply_batch(batch, length, done, reapply);
            if let Some(batch) =
                batch.filter(|batch| Some(done.last_applied(batch.client)) > before || reapply)
            {
                *value = batch.payloads.last().cloned();
            }
            outputs
        });
        self.commands.remove_through(self.last_applied_own(cx));
        if cx.config.batch > 1 && self.last_applied_own(cx) > own {
            self.forwarding.has_progressed = self.has_pending(cx);
        }
        self.cancel_retry_if_done(pending, cx);
    }

    /// Takes a snapshot up to `last`, and discards the log entries that it covers.
    fn compact(&mut self, last: super::LogId, cx: &mut Cx<'_, C>) {
        cx.cite(COMPACT);
        let known = self.active_config.index <= last.index && !cx.has_mutation(CONFIG_WHEN_APPLIED);
        let active =
            if known { self.active_config.clone() } else { self.config_at(last.index, cx) };
        let snapshot = Snapshot {
            last,
            applied_count: self.applied_count,
            applied_commands: self.applied_commands.clone(),
            last_command: self.last_command.clone(),
            active_config: Some(active).filter(|active| active.index > 0),
        };
        cx.persist(Record::Snapshot(self.term, snapshot.into(), self.last_applied_own(cx)));
        // A server may leave the snapshot unwritten, and take it again after a restart.
        self.store_commit(cx);
    }

    pub(super) fn store_commit(&self, cx: &mut Cx<'_, C>) {
        if cx.config.stores_commit && self.commit > cx.stable().stored_commit {
            cx.persist(Record::Commit(self.commit));
        }
    }
}
