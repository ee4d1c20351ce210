//! The learner role of Multi-Paxos: applying chosen slots, taking snapshots, and catching up.

use alloc::sync::Arc;

use quorate_kernel::{Process, Round};
use quorate_problems::{LogOutput, Payload};

use super::{
    ANY_BALLOT, APPLIES_AGAIN, APPLY, CATCH_UP, Cx, FOLLOWER_COMMIT, INSTALL, Message, MultiPaxos,
    Record, Role, SEND_CHOSEN, SNAPSHOT, SlotContent, Snapshot, Timer,
};
use crate::ballot::Ballot;
use crate::log::batch::{CommandBatch, LOG_WEIGHT_MAX, MAX_BATCH_WEIGHT, apply_batch, weight};

/// The sentinel ballot that marks a stored vote as the commit index: its slot and all before it are
/// chosen. It is larger than every ballot in use, so a new leader that receives the vote adopts the
/// chosen value.
const COMMITTED: Ballot = Ballot { round: Round(u32::MAX), proposer: Process(0) };
/// The limit on the total size (weight) of already chosen large commands that a new leader may have
/// to propose again.
pub(super) const REPROPOSED_WEIGHT_MAX: usize = 4 * MAX_BATCH_WEIGHT;

impl<C: Payload> MultiPaxos<C> {
    /// Starts from the stored snapshot, and applies the slots that are recorded as chosen.
    pub(super) fn recover(&mut self, cx: &mut Cx<'_, C>) {
        if cx.stable().snapshot.through > 0 {
            let snapshot = cx.stable().snapshot.clone();
            self.restore_snapshot(snapshot, cx);
        }
        let recorded = cx.stable().log.range(0, u64::MAX).filter(|(_, vote)| vote.0 == COMMITTED);
        let commit = recorded.last().map_or(0, |(slot, _)| slot);
        while self.commit < commit && self.apply_next(None, cx) {}
    }

    /// Records the commit index once many large commands are applied since it was last recorded.
    /// Otherwise, after a restart, a leader would propose the whole log again in one message.
    fn record_commit(&self, cx: &mut Cx<'_, C>) {
        let log = &cx.stable().log;
        let mut unrecorded = 0;
        for (slot, (ballot, entry)) in log.range(0, u64::MAX) {
            if *ballot == COMMITTED {
                unrecorded = 0;
            } else if slot <= self.commit {
                unrecorded += weight(entry);
            }
        }
        if let Some((_, entry)) = log.get(self.commit)
            && unrecorded >= REPROPOSED_WEIGHT_MAX
        {
            cx.persist(Record::Learned(COMMITTED, self.commit, [entry.clone()].into()));
        }
    }

    fn restore_snapshot(&mut self, snapshot: Snapshot, cx: &mut Cx<'_, C>) {
        self.commit = snapshot.through;
        self.applied_count = snapshot.applied_count;
        self.applied_commands = snapshot.applied_commands;
        let applied = self.applied_commands.iter().collect();
        cx.output(LogOutput::Installed { through: self.applied_count, applied, members: None });
    }

    /// Applies the next slot, which must be chosen. Returns false if the slot is missing here, or
    /// if `chosen_in` names a ballot other than that of the local vote.
    pub(super) fn apply_next(&mut self, chosen_in: Option<Ballot>, cx: &mut Cx<'_, C>) -> bool {
        let slot = self.commit.saturating_add(1);
        let Some((vote_ballot, _)) = cx.stable().log.get(slot) else { return false };
        if chosen_in.is_some_and(|ballot| ballot != *vote_ballot) && !cx.has_mutation(ANY_BALLOT) {
            return false;
        }
        self.commit = slot;
        cx.cite(APPLY);
        let pending = self.has_pending(cx);
        self.output_slot(slot, cx);
        self.cancel_retry_if_done(pending, cx);
        let (log, through) = (&cx.stable().log, cx.stable().snapshot.through);
        let is_heavy =
            log.get(slot).is_some_and(|(_, entry)| entry.iter().any(CommandBatch::is_heavy));
        let weight = || log.range(through + 1, slot).map(|(_, (_, entry))| weight(entry)).sum();
        if slot >= through.saturating_add(cx.config.snapshot_interval)
            || is_heavy && LOG_WEIGHT_MAX <= weight()
        {
            cx.cite(SNAPSHOT);
            let snapshot = Snapshot {
                through: slot,
                applied_count: self.applied_count,
                applied_commands: self.applied_commands.clone(),
            };
            cx.persist(Record::Snapshot(snapshot, self.last_applied_own(cx)));
        } else if is_heavy {
            self.record_commit(cx);
        }
        true
    }

    /// Outputs the commands of `slot` that are next in their client's sequence, or a no-op.
    fn output_slot(&mut self, slot: u64, cx: &mut Cx<'_, C>) {
        let reapply = cx.has_mutation(APPLIES_AGAIN);
        let (length, done) = (&mut self.applied_count, &mut self.applied_commands);
        cx.output_all(|stable| {
            let batch = stable.log.get(slot).and_then(|(_, entry)| entry.as_ref());
            apply_batch(batch, length, done, reapply)
        });
    }

    /// Handles a leader's report that the log is chosen up to `commit`: applies the slots accepted
    /// in its ballot, and requests the rest.
    pub(super) fn on_leader_commit(
        &mut self,
        leader: Process,
        ballot: Ballot,
        commit: u64,
        cx: &mut Cx<'_, C>,
    ) {
        while self.commit < commit && self.apply_next(Some(ballot), cx) {
            cx.cite(FOLLOWER_COMMIT);
        }
        let next = self.commit.saturating_add(1);
        if self.commit < commit && self.catch_up_from != next {
            cx.cite(CATCH_UP);
            self.catch_up_from = next;
            cx.send(leader, Message::CatchUp(next));
        }
    }

    /// Cancels the client's retry timer if this process had unapplied commands (`pending`) and all
    /// are now applied.
    fn cancel_retry_if_done(&mut self, pending: bool, cx: &mut Cx<'_, C>) {
        if pending && !self.has_pending(cx) {
            cx.cancel_timer(Timer::Retry);
        }
    }

    pub(super) fn on_catch_up(&mut self, from: Process, first: u64, cx: &mut Cx<'_, C>) {
        if !matches!(self.role, Role::Leader(_)) || first == 0 || first > self.commit {
            return;
        }
        cx.cite(SEND_CHOSEN);
        let (ballot, commit) = (self.ballot, self.commit);
        let stable = cx.stable();
        if first <= stable.snapshot.through {
            return cx.send(from, Message::InstallSnapshot(stable.snapshot.clone()));
        }
        let entries = stable.accepted(first, commit);
        cx.send(from, Message::Learn { ballot, first, entries, commit });
    }

    pub(super) fn on_learn(
        &mut self,
        from: Process,
        ballot: Ballot,
        (first, entries): (u64, Arc<[SlotContent<C>]>),
        commit: u64,
        cx: &mut Cx<'_, C>,
    ) {
        let last = first.saturating_add(entries.len() as u64).saturating_sub(1);
        if first == 0 || first > self.commit.saturating_add(1) || last <= self.commit {
            return;
        }
        cx.persist(Record::Learned(ballot, first, entries));
        while self.commit < last && self.apply_next(None, cx) {}
        self.on_leader_commit(from, ballot, commit, cx);
    }

    pub(super) fn install_snapshot(&mut self, snapshot: Snapshot, cx: &mut Cx<'_, C>) {
        if snapshot.through <= self.commit {
            return;
        }
        cx.cite(INSTALL);
        let (pending, own) = (self.has_pending(cx), snapshot.applied_commands.last_applied(cx.me));
        cx.persist(Record::Snapshot(snapshot.clone(), own));
        self.restore_snapshot(snapshot, cx);
        self.cancel_retry_if_done(pending, cx);
    }
}
