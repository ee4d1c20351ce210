//! What is committed, and applied.

use quorate_kernel::Process;
use quorate_problems::{Applied, Payload};

use super::data::members::{ActiveConfig, Members};
use super::{
    AGAIN, ANY_TERM, APPLIED, APPLY, COMMIT, COMPACT, Cx, Done, HALF, LeaderState, ONE_HALF, Raft,
    Record, Role, STRANGER, Sessions, Snapshot, UNKEPT,
};
use crate::log::batch::LOG_WEIGHT_MAX;
use crate::log::batch::hand_out;

/// The size of a quorum for a number of voters, and whether one half of the members is enough while
/// they change.
struct Measure<'a> {
    size: &'a dyn Fn(usize) -> usize,
    one_half: bool,
}

impl<C: Payload> LeaderState<C> {
    /// The largest index above `commit` up to which a quorum has stored the log. The leader counts
    /// with its whole log, up to `last`, if it has a vote.
    fn stored(
        &self,
        members: &Members,
        measure: &Measure<'_>,
        (me, commit, last): (Process, u64, u64),
    ) -> u64 {
        let at = |p: Process| if p == me { last } else { self.progress[p.index()].match_index };
        members.reached(measure.size, measure.one_half, commit, at).min(last)
    }

    /// True if an index is committed by the definition: a quorum has stored it.
    fn is_stored(&self, members: &Members, measure: &Measure<'_>, me: Process, at: u64) -> bool {
        let has = |p: Process| p == me || self.progress[p.index()].match_index >= at;
        members.is_quorum(measure.size, measure.one_half, has)
    }
}

impl<C: Payload> Raft<C> {
    /// The leader, as far as is known.
    pub fn leader(&self) -> Option<Process> {
        self.leader
    }

    /// Through which index everything is committed, and applied.
    pub fn commit(&self) -> u64 {
        self.commit
    }

    /// Commits what a quorum has stored, if its last entry is of the leader's own term (5.4.2).
    pub(super) fn advance_commit(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &self.role else { return };
        let fewer = usize::from(cx.is_flawed(HALF));
        let size = |voters: usize| cx.config.keepers(voters).saturating_sub(fewer);
        let (members, stable) = (&self.active.members, cx.stable());
        // A quick way out: no follower has stored anything that is not committed.
        let alone = || lead.progress.iter().all(|progress| progress.match_index <= self.commit);
        if !members.is_joint() && size(members.voters()) > 1 && alone() {
            return;
        }
        let measure = Measure { size: &size, one_half: cx.is_flawed(ONE_HALF) };
        let through = lead.stored(members, &measure, (cx.me, self.commit, stable.last().index));
        if through <= self.commit {
            return;
        }
        // An entry of an earlier term may still be overwritten, even if a quorum has stored it:
        // figure 8 of the paper, `quorate run raft-figure-8 --mutant any-term`.
        let own = stable.mark(through).is_some_and(|mark| mark.term == self.term);
        if !own && !cx.is_flawed(ANY_TERM) {
            return;
        }
        debug_assert!(lead.is_stored(members, &measure, cx.me, through));
        debug_assert!(
            through == stable.last().index
                || !lead.is_stored(members, &measure, cx.me, through + 1)
        );
        cx.cite(COMMIT);
        let had = self.session(cx).is_some();
        while self.commit < through && self.apply_next(cx) {}
        self.tell_commit(cx);
        if had && self.has_pending(cx) && self.session(cx).is_none() {
            self.ask_session(cx);
        }
        let commit = self.commit;
        let Role::Leader(lead) = &mut self.role else { return };
        lead.flights.retain(|last| *last > commit);
        self.flush(cx);
        self.confirm(cx);
        self.announce(cx);
        self.work(cx);
    }

    /// Applies the next entry, which is committed; false if it is not here.
    pub(super) fn apply_next(&mut self, cx: &mut Cx<'_, C>) -> bool {
        let index = self.commit.saturating_add(1);
        let Some(entry) = cx.stable().entry(index) else { return false };
        let (term, members) = (entry.term, entry.members.clone());
        self.commit = index;
        cx.cite(APPLY);
        if cx.config.is_witness(cx.me) {
            // What the log says is for others to apply.
        } else if let Some(members) = members {
            self.apply_members(ActiveConfig { index, members }, cx);
        } else {
            self.apply_batch(index, cx);
        }
        if self.is_snapshot_due(index, cx) {
            self.compact(super::LogId { term, index }, cx);
        }
        true
    }

    /// True if a snapshot is to be taken of all through an index. A leader puts an early one off
    /// while a follower lacks entries: it would have to send that follower the whole state.
    fn is_snapshot_due(&self, index: u64, cx: &Cx<'_, C>) -> bool {
        let (last, trim) = (&cx.stable().snapshot, cx.config.trim);
        let is_needed = || {
            let Role::Leader(lead) = &self.role else { return false };
            let mut others = cx.group.others(cx.me).map(|other| &lead.progress[other.index()]);
            others.any(|other| {
                // One that has not answered for more than a window of entries may be down.
                let is_late = other.match_index.saturating_add(cx.config.window.into()) < index;
                other.linked && (other.probing || other.next <= index || is_late)
            })
        };
        let weight = cx.stable().weight_through(index);
        let commands = self.length.saturating_sub(last.length).max(weight as u64);
        index >= last.last.index.saturating_add(cx.config.snapshot)
            || weight >= LOG_WEIGHT_MAX
            || trim > 0 && commands >= trim && !is_needed()
    }

    fn apply_members(&mut self, active: ActiveConfig, cx: &mut Cx<'_, C>) {
        self.length += 1;
        cx.output(Applied::Members { slot: self.length, members: active.members.shown().into() });
        self.check_own_change(&active.members, cx);
        if cx.is_flawed(APPLIED) {
            self.active = active;
        }
    }

    fn apply_batch(&mut self, index: u64, cx: &mut Cx<'_, C>) {
        let pending = self.has_pending(cx);
        let admits = self.admits(index, cx);
        let strange = !admits && cx.is_flawed(STRANGER);
        let again = cx.is_flawed(AGAIN) || strange;
        // Whoever has no session of a client has nowhere to note what it executed for it.
        let mut nowhere = if strange { self.done.clone() } else { Done::default() };
        let done = if strange { &mut nowhere } else { &mut self.done };
        let slot = self.length.saturating_add(1);
        let client = if cx.config.sessions { cx.stable().client(index) } else { None };
        let before = client.map(|client| (client, done.of(client)));
        let (length, value) = (&mut self.length, &mut self.value);
        cx.output_all(|stable| {
            let batch = stable.entry(index).and_then(|entry| entry.batch.as_ref());
            let batch = batch.filter(|_| admits || strange);
            let before = batch.map(|batch| done.of(batch.client));
            let outputs = hand_out(batch, length, done, again);
            if let Some(batch) = batch.filter(|batch| Some(done.of(batch.client)) > before || again)
            {
                *value = batch.payloads.last().cloned();
            }
            outputs
        });
        if let Some((client, before)) = before.filter(|_| admits) {
            self.keep_reply(client, before, slot);
        }
        self.count_done(index, cx);
        self.settle(pending, cx);
    }

    /// Stores the state in place of the log that made it.
    fn compact(&mut self, last: super::LogId, cx: &mut Cx<'_, C>) {
        cx.cite(COMPACT);
        let known = self.active.index <= last.index && !cx.is_flawed(APPLIED);
        let active = if known { self.active.clone() } else { self.config_through(last.index, cx) };
        let state = Snapshot {
            last,
            length: self.length,
            done: self.done.clone(),
            value: self.value.clone(),
            sessions: match cx.is_flawed(UNKEPT) {
                true => Sessions::default(),
                false => self.sessions.clone(),
            },
            active: Some(active).filter(|active| active.index > 0),
        };
        cx.persist(Record::Snapshot(self.term, state.into(), self.applied(cx)));
    }
}
