//! The leader's work: what it sends, and what comes back.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Process, ProcessSet, Value};
use quorate_problems::Payload;

use super::data::members::Members;
use super::data::pending::{PendingChange, RefusedChange};
use super::reads::Waiting;
use super::transfer::Transfer;
use super::{
    ANY_SESSION, APPEND, AppendEntries, BACK, BEAT, Batch, Cx, Done, Entry, GOES_BACK, LogId,
    MATCH, Message, OLD_LEASE, Pace, QUORUM, REPEAT, REST, Raft, ReplyTo, Role, SEND, Timer,
    UNHEARD,
};
use crate::log::batch::Queue;
use crate::log::pace::{SOON, beats};

/// What a leader knows of a follower.
#[derive(Clone, Default, Data)]
pub struct Progress {
    /// Through which index its log is the leader's.
    pub(super) match_index: u64,
    /// The index of what is sent next.
    pub(super) next: u64,
    /// True if one message at a time is sent, until it is known where the logs agree.
    pub(super) probing: bool,
    /// What its answers are bound to: its membership, and the last round that it answered.
    pub(super) reply_to: ReplyTo,
    /// True if anything is sent to it: it is a member, or is to be one.
    pub(super) linked: bool,
}

impl Progress {
    /// One of which nothing is known yet, in a membership with this number.
    pub(super) fn anew(session: u64, next: u64) -> Self {
        let reply_to = ReplyTo { session, round: 0 };
        Self { match_index: 0, next, probing: true, reply_to, linked: true }
    }

    /// True if an answer is one of its membership.
    fn takes(&self, reply_to: ReplyTo) -> bool {
        self.linked && reply_to.session == self.reply_to.session
    }
}

/// What a leader keeps.
#[derive(Clone, Data)]
#[data(except(Debug))]
pub struct LeaderState<C: Payload = Value> {
    /// The index of its first entry.
    pub(super) first: u64,
    /// Commands that wait to be appended.
    pub(super) queue: Queue<C>,
    /// True if what waits is appended soon, even if it is less than a batch.
    gathers: bool,
    pub(super) progress: Vec<Progress>,
    /// The last index of every message that is under way.
    pub(super) flights: Vec<u64>,
    /// The last index when one said last that one leads.
    mark: u64,
    /// The processes that have answered since then.
    heard: ProcessSet,
    /// How often in a row that was no quorum.
    missed: u32,
    /// The processes that have applied everything.
    rested: ProcessSet,
    /// How often the others were asked whether they have.
    asked: u32,
    /// True if one has fallen silent.
    silent: bool,
    /// The last round of questions whether one still leads.
    pub(super) round: u64,
    /// Reads that wait for a round.
    pub(super) reads: Vec<Waiting>,
    /// To whom leadership is to be handed over.
    pub(super) transfer: Option<Transfer>,
    /// True if voters may no longer stick to this leader.
    pub(super) no_lease: bool,
    /// The number of memberships that have begun in this term.
    pub(super) sessions: u64,
    /// The change of the members that is asked for.
    pub(super) pending: Option<PendingChange>,
    /// Those that were refused, the last of each process.
    pub(super) refused: Vec<RefusedChange>,
}

/// The state that the paper gives a leader.
impl<C: Payload> Debug for LeaderState<C> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let next: Vec<u64> = self.progress.iter().map(|one| one.next).collect();
        let matched: Vec<u64> = self.progress.iter().map(|one| one.match_index).collect();
        write!(out, "nextIndex {next:?}, matchIndex {matched:?}")
    }
}

impl<C: Payload> LeaderState<C> {
    pub(super) fn new<'a>(
        size: usize,
        members: &Members,
        first: u64,
        done: &Done,
        log: impl Iterator<Item = &'a Batch<C>>,
    ) -> Self {
        let progress = |at| {
            let linked = members.has(Process(at as u16));
            Progress { next: first, linked, ..Progress::default() }
        };
        Self {
            first,
            queue: Queue::after(done, log),
            gathers: false,
            progress: (0..size).map(progress).collect(),
            flights: Vec::new(),
            mark: 0,
            heard: ProcessSet::new(),
            missed: 0,
            rested: ProcessSet::new(),
            asked: 0,
            silent: true,
            round: 0,
            reads: Vec::new(),
            transfer: None,
            no_lease: false,
            sessions: 0,
            pending: None,
            refused: Vec::new(),
        }
    }

    /// True if it speaks at every beat.
    pub(super) fn is_quick(&self) -> bool {
        beats(self.asked) == 1
    }

    /// After a silence or long pauses: what was answered before says nothing of now, if voters'
    /// words are used. That takes two rounds, since one before the last is recent.
    fn start_membership(&mut self, lease: bool) {
        self.round += if lease { 2 } else { 0 };
    }

    /// True if it expects nothing of anybody.
    pub(super) fn is_silent(&self) -> bool {
        self.silent
    }
}

impl<C: Payload> Raft<C> {
    /// Begins the term with an entry that does nothing, and what waits.
    pub(super) fn open_term(&mut self, cx: &mut Cx<'_, C>) {
        let session = self.session(cx);
        let Role::Leader(lead) = &mut self.role else { return };
        let stable = cx.stable();
        let own = lead.queue.take((cx.me, session), &stable.own, stable.number);
        let batches = core::iter::once(None).chain(own.map(Some));
        let entries = batches.map(|batch| Entry::of(self.term, batch)).collect();
        self.append(entries, cx);
        if session.is_none() && self.has_pending(cx) {
            self.ask_session(cx);
        }
    }

    /// Appends what waits if it makes a batch; if not, waits for more.
    pub(super) fn gather(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let waiting = lead.queue.waiting(cx.me, cx.stable().number);
        if waiting >= cx.config.batch as usize {
            return self.flush(cx);
        }
        if waiting > 0 && !lead.gathers {
            lead.gathers = true;
            cx.set_timer(Timer::Gather, cx.config.linger_ticks);
        }
    }

    /// Appends what waits, unless enough is under way.
    pub(super) fn flush(&mut self, cx: &mut Cx<'_, C>) {
        loop {
            let Role::Leader(lead) = &mut self.role else { return };
            if core::mem::take(&mut lead.gathers) {
                cx.cancel_timer(Timer::Gather);
            }
            let full = lead.flights.len() >= usize::from(cx.config.window);
            let waiting = lead.queue.waiting(cx.me, cx.stable().number);
            if full || waiting == 0 || lead.transfer.is_some() {
                return;
            }
            let session = self.session(cx);
            let Role::Leader(lead) = &mut self.role else { return };
            let stable = cx.stable();
            let batches = lead.queue.take((cx.me, session), &stable.own, stable.number);
            if batches.len() == 0 {
                return;
            }
            cx.cite(APPEND);
            let term = self.term;
            let entries = batches.map(|batch| Entry::of(term, Some(batch))).collect();
            self.append(entries, cx);
        }
    }

    /// Appends entries, and sends them to all that have what comes before, stored or under way.
    pub(super) fn append(&mut self, entries: Arc<[Entry<C>]>, cx: &mut Cx<'_, C>) {
        let (term, prev) = (self.term, cx.stable().last());
        let first = prev.index.saturating_add(1);
        let last = prev.index.saturating_add(entries.len() as u64);
        self.put(first, entries.clone(), cx);
        self.update_config(first, cx);
        let Role::Leader(lead) = &mut self.role else { return };
        lead.flights.push(last);
        let (commit, round) = (self.commit, lead.round);
        for other in cx.group.others(cx.me) {
            let progress = &mut lead.progress[other.index()];
            if !progress.linked || progress.probing || progress.next != first {
                continue;
            }
            progress.next = last.saturating_add(1);
            let reply_to = ReplyTo { round, ..progress.reply_to };
            let (entries, pace) = (Self::entries_for(other, &entries, cx), Pace::Busy);
            cx.send(
                other,
                Message::AppendEntries(AppendEntries {
                    term,
                    reply_to,
                    prev,
                    entries,
                    commit,
                    pace,
                }),
            );
        }
        self.wake(cx);
        self.advance_commit(cx);
    }

    /// Sends a follower what comes next, as much as goes into one message; the state if that is
    /// gone.
    pub(super) fn send_entries(&mut self, to: Process, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let progress = &mut lead.progress[to.index()];
        let (term, reply_to) = (self.term, ReplyTo { round: lead.round, ..progress.reply_to });
        let stable = cx.stable();
        let Some(prev) = stable
            .mark(progress.next.saturating_sub(1))
            .filter(|prev| prev.index >= stable.snapshot.last.index)
        else {
            cx.cite(SEND);
            let snapshot = Self::snapshot_for(to, cx);
            progress.next = snapshot.last.index.saturating_add(1);
            progress.probing = true;
            return cx.send(to, Message::InstallSnapshot { term, reply_to, snapshot });
        };
        let entries = Self::entries_for(to, &stable.chunk(progress.next, cx.config.chunk), cx);
        if !progress.probing {
            progress.next = progress.next.saturating_add(entries.len() as u64);
        }
        let (commit, pace) = (self.commit, Pace::Busy);
        cx.send(
            to,
            Message::AppendEntries(AppendEntries { term, reply_to, prev, entries, commit, pace }),
        );
    }

    pub(super) fn on_append_accepted(
        &mut self,
        from: Process,
        reply_to: ReplyTo,
        (through, applied): (u64, u64),
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Leader(lead) = &mut self.role else { return };
        let last = cx.stable().last().index;
        let progress = &mut lead.progress[from.index()];
        if !progress.takes(reply_to) && !cx.is_flawed(ANY_SESSION) {
            return;
        }
        cx.cite(MATCH);
        lead.heard.insert(from);
        progress.reply_to.round = progress.reply_to.round.max(reply_to.round.min(lead.round));
        let late = progress.match_index < last && through >= last && self.commit == last;
        let (known, next) =
            if cx.is_flawed(GOES_BACK) { (0, 0) } else { (progress.match_index, progress.next) };
        progress.match_index = known.max(through.min(last));
        let found = progress.probing && progress.match_index.saturating_add(1) >= progress.next;
        if found {
            progress.probing = false;
        }
        progress.next = next.max(progress.match_index.saturating_add(1));
        let lacks = !progress.probing && progress.next <= last;
        let ahead = progress.match_index > self.commit;
        if applied == last && self.commit == last {
            lead.rested.insert(from);
        }
        if lacks {
            self.send_entries(from, cx);
        }
        self.work(cx);
        if ahead {
            self.advance_commit(cx);
        } else if late && applied < last && self.is_idle(cx) {
            self.send_heartbeat(from, Pace::Idle(1), cx);
        }
        self.confirm(cx);
        self.send_timeout_now(cx);
        self.quiesce_if_idle(cx);
    }

    pub(super) fn on_append_rejected(
        &mut self,
        from: Process,
        reply_to: ReplyTo,
        at: u64,
        conflict: LogId,
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Leader(lead) = &mut self.role else { return };
        let progress = &mut lead.progress[from.index()];
        if !progress.takes(reply_to) {
            return;
        }
        lead.heard.insert(from);
        // What was refused before is not asked again: messages may have passed each other.
        let asked = !progress.probing || at.saturating_add(1) == progress.next;
        let known = if cx.is_flawed(GOES_BACK) { 0 } else { progress.match_index };
        if at <= known || at >= progress.next || !asked {
            return;
        }
        cx.cite(BACK);
        let stable = cx.stable();
        // The leader's own last entry of that term, if it has one, is where they may agree.
        let reaches = |index: &u64| stable.mark(*index).is_some_and(|m| m.term <= conflict.term);
        // A liar can name any index: only those in the log are looked at.
        let first = conflict.index.max(stable.snapshot.last.index);
        let through = at.min(stable.last().index);
        let last = (first..=through).rev().take_while(|_| conflict.term > 0).find(reaches);
        let own = last.filter(|at| stable.mark(*at).is_some_and(|m| m.term == conflict.term));
        let next = own.map_or(conflict.index, |index| index.saturating_add(1));
        progress.next = next.min(at).max(known.saturating_add(1));
        progress.probing = true;
        self.send_entries(from, cx);
    }

    /// As the leader, whether everything is committed, and nothing waits.
    fn is_idle(&self, cx: &Cx<'_, C>) -> bool {
        let Role::Leader(lead) = &self.role else { return false };
        let stable = cx.stable();
        let waits = lead.queue.waiting(cx.me, stable.number) > 0;
        let waits =
            waits || !lead.reads.is_empty() || lead.transfer.is_some() || lead.pending.is_some();
        let waits = waits || self.active.members.is_joint();
        self.commit == stable.last().index && !waits
    }

    /// Ends the leader's silence, or its long pauses.
    pub(super) fn wake(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        if lead.silent {
            lead.heard = ProcessSet::new();
            lead.missed = 0;
        }
        if lead.silent || lead.asked > SOON {
            cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
            lead.start_membership(cx.config.lease && !cx.is_flawed(OLD_LEASE));
        }
        lead.silent = false;
        lead.rested = ProcessSet::new();
        lead.asked = 0;
    }

    /// Says that one leads, and what is committed: to each after what it surely has.
    pub(super) fn send_heartbeats(&mut self, pace: Pace, cx: &mut Cx<'_, C>) {
        cx.cite(BEAT);
        for other in cx.group.others(cx.me) {
            self.send_heartbeat(other, pace, cx);
        }
    }

    /// The same to one, if it is a member or is to be one.
    pub(super) fn send_heartbeat(&mut self, to: Process, pace: Pace, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &self.role else { return };
        let progress = &lead.progress[to.index()];
        if !progress.linked {
            return;
        }
        let (term, reply_to) = (self.term, ReplyTo { round: lead.round, ..progress.reply_to });
        let prev = cx.stable().mark(progress.match_index).unwrap_or_default();
        let (entries, commit) = (Arc::default(), self.commit);
        cx.send(
            to,
            Message::AppendEntries(AppendEntries { term, reply_to, prev, entries, commit, pace }),
        );
    }

    /// All is committed: says so at once to those who have all, and to others when they do.
    pub(super) fn announce(&mut self, cx: &mut Cx<'_, C>) {
        if !self.is_idle(cx) {
            return;
        }
        cx.cite(BEAT);
        for other in cx.group.others(cx.me) {
            let Role::Leader(lead) = &self.role else { return };
            if lead.progress[other.index()].match_index == self.commit {
                self.send_heartbeat(other, Pace::Idle(1), cx);
            }
        }
        self.quiesce_if_idle(cx);
    }

    pub(super) fn on_heartbeat_due(&mut self, cx: &mut Cx<'_, C>) {
        if self.quiesce_if_idle(cx) || self.loses_quorum(cx) {
            return;
        }
        self.time_transfer_out(cx);
        self.count_catch_up_time(cx);
        let idle = self.is_idle(cx);
        let Role::Leader(lead) = &mut self.role else { return };
        // Where voters' words are used each beat is a round.
        lead.round += u64::from(cx.config.lease);
        if !idle && !lead.is_quick() {
            lead.start_membership(cx.config.lease && !cx.is_flawed(OLD_LEASE));
        }
        lead.asked = if idle { lead.asked.saturating_add(1) } else { 0 };
        let beats = beats(lead.asked);
        let last = cx.stable().last().index;
        let mark = core::mem::replace(&mut lead.mark, last);
        let first = lead.first;
        cx.cite(BEAT);
        for other in cx.group.others(cx.me) {
            let Role::Leader(lead) = &mut self.role else { return };
            let progress = &mut lead.progress[other.index()];
            if !progress.linked {
                continue;
            }
            if progress.match_index >= mark.min(last) && progress.match_index >= first {
                self.send_heartbeat(other, if idle { Pace::Idle(beats) } else { Pace::Busy }, cx);
                continue;
            }
            cx.cite(REPEAT);
            // With `trim`, entries that were sent may be gone, and a follower that is only slow
            // would get the whole state. So the leader goes on, and goes back if that is rejected.
            if !progress.probing && cx.config.trim == 0 {
                let known = progress.match_index > 0;
                progress.next = if known { progress.match_index.saturating_add(1) } else { first };
            }
            self.send_entries(other, cx);
        }
        cx.set_timer(Timer::Heartbeat, u64::from(beats) * cx.config.beat_ticks);
    }

    /// Follows if no quorum has answered for as long as an election takes at least.
    fn loses_quorum(&mut self, cx: &mut Cx<'_, C>) -> bool {
        let Role::Leader(lead) = &mut self.role else { return true };
        let heard = core::mem::take(&mut lead.heard);
        let members = &self.active.members;
        let hears = |p| p == cx.me || heard.contains(p);
        let checks = cx.config.check_quorum && !cx.is_flawed(UNHEARD);
        if !checks || members.is_quorum(&|n| cx.config.keepers(n), false, hears) {
            lead.missed = 0;
            return false;
        }
        lead.missed += 1;
        if lead.missed < cx.config.patience {
            return false;
        }
        cx.cite(QUORUM);
        self.step_down(cx);
        true
    }

    /// Falls silent once nobody misses anything; true if so.
    #[inline]
    fn quiesce_if_idle(&mut self, cx: &mut Cx<'_, C>) -> bool {
        let Role::Leader(lead) = &self.role else { return false };
        let rests = |p: Process| lead.rested.contains(p) || !lead.progress[p.index()].linked;
        let quiesce = !lead.silent && cx.group.others(cx.me).all(rests) && self.is_idle(cx);
        if quiesce {
            self.quiesce(cx);
        }
        quiesce
    }

    #[inline(never)]
    fn quiesce(&mut self, cx: &mut Cx<'_, C>) {
        cx.cite(REST);
        let Role::Leader(lead) = &mut self.role else { return };
        lead.silent = true;
        cx.cancel_timer(Timer::Heartbeat);
        self.send_heartbeats(Pace::Quiesce, cx);
    }
}
