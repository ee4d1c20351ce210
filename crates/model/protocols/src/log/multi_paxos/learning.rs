//! What is chosen: applied, kept as a state, and taught to those who miss it.

use alloc::sync::Arc;

use quorate_kernel::{Process, Round};
use quorate_problems::{Applied, Payload};

use super::{
    ANY_BALLOT, APPLY, ASK, Cx, Entry, HEARD, INSTALL, Message, MultiPaxos, Record, Role, SNAPSHOT,
    Snapshot, TEACH, TWICE, Timer,
};
use crate::ballot::Ballot;
use crate::log::batch::{BATCH, Batch, LOG_WEIGHT_MAX, hand_out, weight};

/// The ballot of a vote that records the commit index: this slot and all before it are chosen. It
/// is larger than every ballot in use, so a new leader that is told of it adopts the chosen value.
const COMMITTED: Ballot = Ballot { round: Round(u32::MAX), proposer: Process(0) };
/// The weight of chosen slots with large commands that a new leader may have to propose again.
pub(super) const REPROPOSED_WEIGHT_MAX: usize = 4 * BATCH;

impl<C: Payload> MultiPaxos<C> {
    /// Starts from the stored snapshot, and applies the slots that are recorded as chosen.
    pub(super) fn resume(&mut self, cx: &mut Cx<'_, C>) {
        if cx.stable().snapshot.through > 0 {
            let state = cx.stable().snapshot.clone();
            self.enter(state, cx);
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

    fn enter(&mut self, state: Snapshot, cx: &mut Cx<'_, C>) {
        self.commit = state.through;
        self.length = state.length;
        self.done = state.done;
        let applied = self.done.iter().collect();
        cx.output(Applied::Installed { through: self.length, applied, members: None });
    }

    /// Applies the next slot, which is chosen; false if it is not here, or was not accepted in
    /// the ballot that says so.
    pub(super) fn apply_next(&mut self, chosen_in: Option<Ballot>, cx: &mut Cx<'_, C>) -> bool {
        let slot = self.commit.saturating_add(1);
        let Some((held, _)) = cx.stable().log.get(slot) else { return false };
        if chosen_in.is_some_and(|ballot| ballot != *held) && !cx.is_flawed(ANY_BALLOT) {
            return false;
        }
        self.commit = slot;
        cx.cite(APPLY);
        let pending = self.has_pending(cx);
        self.hand_out(slot, cx);
        self.settle(pending, cx);
        let (log, through) = (&cx.stable().log, cx.stable().snapshot.through);
        let is_heavy = log.get(slot).is_some_and(|(_, entry)| entry.iter().any(Batch::is_heavy));
        let weight = || log.range(through + 1, slot).map(|(_, (_, entry))| weight(entry)).sum();
        if slot >= through.saturating_add(cx.config.snapshot)
            || is_heavy && LOG_WEIGHT_MAX <= weight()
        {
            cx.cite(SNAPSHOT);
            let state = Snapshot { through: slot, length: self.length, done: self.done.clone() };
            cx.persist(Record::Snapshot(state, self.applied(cx)));
        } else if is_heavy {
            self.record_commit(cx);
        }
        true
    }

    /// Hands out what a slot does: the commands that come next of their process, if any do.
    fn hand_out(&mut self, slot: u64, cx: &mut Cx<'_, C>) {
        let again = cx.is_flawed(TWICE);
        let (length, done) = (&mut self.length, &mut self.done);
        cx.output_all(|stable| {
            let batch = stable.log.get(slot).and_then(|(_, entry)| entry.as_ref());
            hand_out(batch, length, done, again)
        });
    }

    /// The leader of a ballot says that all through a slot is chosen.
    pub(super) fn hear(
        &mut self,
        leader: Process,
        ballot: Ballot,
        commit: u64,
        cx: &mut Cx<'_, C>,
    ) {
        while self.commit < commit && self.apply_next(Some(ballot), cx) {
            cx.cite(HEARD);
        }
        let next = self.commit.saturating_add(1);
        if self.commit < commit && self.asked != next {
            cx.cite(ASK);
            self.asked = next;
            cx.send(leader, Message::Ask(next));
        }
    }

    /// Stops waiting for own commands once all that were pending are applied.
    fn settle(&mut self, pending: bool, cx: &mut Cx<'_, C>) {
        if pending && !self.has_pending(cx) {
            cx.cancel_timer(Timer::Retry);
        }
    }

    pub(super) fn on_ask(&mut self, from: Process, first: u64, cx: &mut Cx<'_, C>) {
        if !matches!(self.role, Role::Leader(_)) || first == 0 || first > self.commit {
            return;
        }
        cx.cite(TEACH);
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
        (first, entries): (u64, Arc<[Entry<C>]>),
        commit: u64,
        cx: &mut Cx<'_, C>,
    ) {
        let last = first.saturating_add(entries.len() as u64).saturating_sub(1);
        if first == 0 || first > self.commit.saturating_add(1) || last <= self.commit {
            return;
        }
        cx.persist(Record::Learned(ballot, first, entries));
        while self.commit < last && self.apply_next(None, cx) {}
        self.hear(from, ballot, commit, cx);
    }

    pub(super) fn install(&mut self, state: Snapshot, cx: &mut Cx<'_, C>) {
        if state.through <= self.commit {
            return;
        }
        cx.cite(INSTALL);
        let (pending, own) = (self.has_pending(cx), state.done.of(cx.me));
        cx.persist(Record::Snapshot(state.clone(), own));
        self.enter(state, cx);
        self.settle(pending, cx);
    }
}
