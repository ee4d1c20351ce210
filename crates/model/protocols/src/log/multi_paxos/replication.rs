//! The leader's work, and the acceptors': proposals, answers, signs of life.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Process, ProcessSet, Value};
use quorate_problems::Payload;

use super::{
    ACCEPT, ACCEPTED, BEAT, CHOSEN, Cx, Done, Entry, HALF, HAVE, Message, MultiPaxos, Pace,
    PersistentState, Proposal, Queue, REPEAT, REST, Record, Role, Timer, UNREFUSED, tell_others,
};
use crate::ballot::Ballot;
use crate::log::pace::{SOON, beats};

/// What a leader keeps.
#[derive(Clone, Data)]
#[data(except(Debug))]
pub struct LeaderState<C: Payload = Value> {
    /// The first slot that it proposed for.
    start: u64,
    /// The next slot.
    next: u64,
    /// Commands that wait for a slot.
    pub(super) queue: Queue<C>,
    /// True if what waits is proposed soon, even if it is less than a batch.
    gathers: bool,
    /// Up to which slot nothing is missing at each process.
    matched: Vec<u64>,
    /// The last slot of every message that is under way.
    flights: Vec<u64>,
    /// The last slot when one said last that one leads.
    mark: u64,
    /// The processes that have everything.
    rested: ProcessSet,
    /// How often the others were asked whether they have.
    asked: u32,
    /// True if one has fallen silent.
    silent: bool,
}

impl<C: Payload> Debug for LeaderState<C> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "next slot {}, accepted to {:?}", self.next, self.matched)
    }
}

impl<C: Payload> LeaderState<C> {
    pub(super) fn new(size: usize, start: u64, done: &Done, entries: &[Entry<C>]) -> Self {
        Self {
            start,
            next: start,
            queue: Queue::after(done, entries.iter().flatten()),
            gathers: false,
            matched: vec![0; size],
            flights: Vec::new(),
            mark: 0,
            rested: ProcessSet::new(),
            asked: 0,
            silent: true,
        }
    }

    fn last(&self) -> u64 {
        self.next - 1
    }

    /// The last slot that so many have accepted, if it comes after `commit`.
    fn accepted_by(&self, q2: u16, commit: u64) -> u64 {
        // The leader itself has accepted everything.
        let others = usize::from(q2).saturating_sub(1);
        if others == 0 {
            return self.last();
        }
        let ahead = || self.matched.iter().copied().filter(|matched| *matched > commit);
        let (count, least) = ahead().fold((0, u64::MAX), |(n, least), one| (n + 1, least.min(one)));
        match others.cmp(&count) {
            Ordering::Greater => 0,
            Ordering::Equal => least,
            Ordering::Less => {
                let mut matched: Vec<u64> = ahead().collect();
                matched.sort_unstable_by(|a, b| b.cmp(a));
                matched[others - 1]
            }
        }
    }

    /// True if everything is chosen.
    fn is_idle(&self, commit: u64, me: Process, stable: &PersistentState<C>) -> bool {
        self.last() <= commit && self.queue.waiting(me, stable.number) == 0
    }
}

impl<C: Payload> MultiPaxos<C> {
    /// Proposes what waits if it makes a batch; if not, waits for more.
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

    /// Proposes what waits, unless enough is under way.
    pub(super) fn flush(&mut self, cx: &mut Cx<'_, C>) {
        loop {
            let Role::Leader(lead) = &mut self.role else { return };
            if core::mem::take(&mut lead.gathers) {
                cx.cancel_timer(Timer::Gather);
            }
            if lead.flights.len() >= usize::from(cx.config.window) {
                return;
            }
            let stable = cx.stable();
            let entries = lead.queue.take((cx.me, Some(0)), &stable.own, stable.number);
            if entries.len() == 0 {
                return;
            }
            let entries = entries.map(Some).collect();
            self.assign(entries, cx);
        }
    }

    /// Gives entries the next slots, accepts them, and asks all to.
    pub(super) fn assign(&mut self, entries: Arc<[Entry<C>]>, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        if entries.is_empty() {
            return;
        }
        cx.cite(ACCEPT);
        let first = lead.next;
        lead.next = lead.next.saturating_add(entries.len() as u64);
        lead.flights.push(lead.last());
        let (ballot, start, commit) = (self.ballot, lead.start, self.commit);
        cx.persist(Record::Accepted(ballot, first, entries.clone()));
        let proposal = Proposal { ballot, start, first, entries, commit };
        tell_others(cx, || Message::Accept(proposal.clone()));
        self.wake(cx);
        self.tally(cx);
    }

    pub(super) fn on_accept(&mut self, from: Process, proposal: &Proposal<C>, cx: &mut Cx<'_, C>) {
        let ballot = proposal.ballot;
        if ballot < cx.stable().promised && !cx.is_flawed(UNREFUSED) {
            return self.refuse(from, ballot, cx);
        }
        if !self.follow(from, ballot, proposal.start, cx) {
            return;
        }
        cx.cite(ACCEPTED);
        cx.persist(Record::Accepted(ballot, proposal.first, proposal.entries.clone()));
        self.accepted_to = self.accepted_to.max(self.commit);
        let log = &cx.stable().log;
        while log.get(self.accepted_to.saturating_add(1)).is_some_and(|(held, _)| *held == ballot) {
            self.accepted_to += 1;
        }
        cx.send(from, Message::Accepted(ballot, self.accepted_to));
        self.hear(from, ballot, proposal.commit, cx);
    }

    /// Takes the sender for the leader; false if it cannot be.
    fn follow(&mut self, from: Process, ballot: Ballot, start: u64, cx: &mut Cx<'_, C>) -> bool {
        if ballot.proposer != from || ballot < self.following {
            return false;
        }
        if self.role != Role::Follower {
            self.role = Role::Follower;
            cx.cancel_timer(Timer::Heartbeat);
        }
        self.expect_heartbeat(1, cx);
        if ballot > self.following {
            self.following = ballot;
            self.accepted_to = start.saturating_sub(1);
            self.asked = 0;
            self.forward_all(cx);
        }
        true
    }

    pub(super) fn on_accepted(
        &mut self,
        from: Process,
        ballot: Ballot,
        through: u64,
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Leader(lead) = &mut self.role else { return };
        if ballot != self.ballot {
            return;
        }
        let matched = &mut lead.matched[from.index()];
        *matched = (*matched).max(through.min(lead.next - 1));
        if *matched > self.commit {
            self.tally(cx);
        }
    }

    /// Finds the last slot that q2 processes have accepted.
    fn tally(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &self.role else { return };
        let fewer = u16::from(cx.is_flawed(HALF));
        let chosen = lead.accepted_by(cx.config.q2 - fewer, self.commit);
        if chosen <= self.commit {
            return;
        }
        cx.cite(CHOSEN);
        while self.commit < chosen && self.apply_next(None, cx) {}
        let commit = self.commit;
        let Role::Leader(lead) = &mut self.role else { return };
        lead.flights.retain(|last| *last > commit);
        self.flush(cx);
        if self.is_idle(cx) {
            self.send_heartbeats(Pace::Busy, cx);
        }
    }

    /// As the leader, whether everything is chosen.
    fn is_idle(&self, cx: &Cx<'_, C>) -> bool {
        matches!(&self.role, Role::Leader(lead) if lead.is_idle(self.commit, cx.me, cx.stable()))
    }

    /// Ends the leader's silence, or its long pauses.
    pub(super) fn wake(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        if lead.silent || lead.asked > SOON {
            cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
        }
        lead.silent = false;
        lead.rested = ProcessSet::new();
        lead.asked = 0;
    }

    /// Says that one leads, and what is chosen.
    fn send_heartbeats(&mut self, pace: Pace, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &self.role else { return };
        cx.cite(BEAT);
        let (ballot, start, commit) = (self.ballot, lead.start, self.commit);
        tell_others(cx, || Message::Heartbeat { ballot, start, commit, pace });
    }

    /// A new leader that had nothing to propose has not been heard yet.
    pub(super) fn beat_if_silent(&mut self, cx: &mut Cx<'_, C>) {
        if matches!(&self.role, Role::Leader(lead) if lead.next == lead.start) {
            self.send_heartbeats(Pace::Idle(1), cx);
        }
    }

    pub(super) fn on_heartbeat_due(&mut self, cx: &mut Cx<'_, C>) {
        if self.rest_if_all_have_all(cx) {
            return;
        }
        let idle = self.is_idle(cx);
        let Role::Leader(lead) = &mut self.role else { return };
        lead.asked = if idle { lead.asked.saturating_add(1) } else { 0 };
        let beats = beats(lead.asked);
        self.send_heartbeats(if idle { Pace::Idle(beats) } else { Pace::Busy }, cx);
        self.repeat(cx);
        cx.set_timer(Timer::Heartbeat, u64::from(beats) * cx.config.beat_ticks);
    }

    /// Falls silent once nobody misses anything; true if so.
    fn rest_if_all_have_all(&mut self, cx: &mut Cx<'_, C>) -> bool {
        let idle = self.is_idle(cx);
        let Role::Leader(lead) = &mut self.role else { return false };
        if !idle || lead.rested.len() + 1 < cx.group.size() {
            return false;
        }
        cx.cite(REST);
        lead.silent = true;
        cx.cancel_timer(Timer::Heartbeat);
        self.send_heartbeats(Pace::Quiesce, cx);
        true
    }

    /// Sends again what has been under way since the beat before the last.
    fn repeat(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let (ballot, start, commit, last) = (self.ballot, lead.start, self.commit, lead.next - 1);
        let mark = core::mem::replace(&mut lead.mark, last);
        let kept = start.max(cx.stable().snapshot.through.saturating_add(1));
        for other in cx.group.others(cx.me) {
            let matched = lead.matched[other.index()];
            let first = matched.saturating_add(1).max(kept);
            if matched >= mark || first > last {
                continue;
            }
            cx.cite(REPEAT);
            let entries = cx.stable().accepted(first, last);
            cx.send(other, Message::Accept(Proposal { ballot, start, first, entries, commit }));
        }
    }

    pub(super) fn on_heartbeat(
        &mut self,
        from: Process,
        (ballot, start): (Ballot, u64),
        commit: u64,
        pace: Pace,
        cx: &mut Cx<'_, C>,
    ) {
        if ballot < cx.stable().promised {
            return self.refuse(from, ballot, cx);
        }
        if !self.follow(from, ballot, start, cx) {
            return;
        }
        self.asked = 0;
        self.hear(from, ballot, commit, cx);
        if self.commit < commit || pace == Pace::Busy {
            return;
        }
        if let Pace::Idle(beats) = pace {
            cx.cite(HAVE);
            cx.send(from, Message::Applied(ballot, commit));
            if !self.has_pending(cx) {
                self.expect_heartbeat(beats, cx);
            }
            return;
        }
        // An old message says so of a time before what was accepted since, and which others may
        // lack though it is chosen here, and dropped from the log.
        let more = cx.stable().log.last().is_some_and(|last| last > commit);
        if !more && self.commit == commit && !self.has_pending(cx) {
            cx.cite(REST);
            self.patience = 0;
            cx.cancel_timer(Timer::Election);
        }
    }

    pub(super) fn on_rested(
        &mut self,
        from: Process,
        ballot: Ballot,
        commit: u64,
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Leader(lead) = &mut self.role else { return };
        // An old message may say so of a time before what was proposed since.
        if ballot == self.ballot && commit == lead.last() && lead.rested.insert(from) {
            self.rest_if_all_have_all(cx);
        }
    }
}
