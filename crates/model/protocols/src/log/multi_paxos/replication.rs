//! Phase 2 of Multi-Paxos: proposals, acknowledgements, retransmission, heartbeats and quiescence.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Process, ProcessSet, Value};
use quorate_problems::Payload;

use super::{
    ACCEPT, ACCEPTED, AcceptRequest, AppliedCommands, CHOSEN, Cx, HALF_QUORUM, HEARTBEAT,
    HEEDS_SMALLER, HeartbeatMode, Message, MultiPaxos, PersistentState, ProposalQueue, QUIESCE,
    REPORT_APPLIED, RETRANSMIT, Record, Role, SlotContent, Timer, send_to_others,
};
use crate::ballot::Ballot;
use crate::log::heartbeat_backoff::{IDLE_HEARTBEATS_BEFORE_BACKOFF, backoff_intervals};

/// The volatile state of a Multi-Paxos leader.
#[derive(Clone, Data)]
#[data(except(Debug))]
pub struct LeaderState<C: Payload = Value> {
    /// The first slot that the leader proposed in its ballot.
    start: u64,
    /// The next free log slot, which the leader's next proposal takes.
    next_slot: u64,
    /// The client commands that wait at the leader to be proposed in a log slot.
    pub(super) queue: ProposalQueue<C>,
    /// True while the linger timer runs, after which a partial batch is proposed.
    lingering: bool,
    /// For each follower, by process index, the slot up to which it has acknowledged every
    /// proposal. The leader's own element stays 0.
    matched: Vec<u64>,
    /// The last slot of each phase 2a message whose entries are not all chosen yet.
    in_flight: Vec<u64>,
    /// The last proposed slot at the time of the previous heartbeat.
    last_at_heartbeat: u64,
    /// The followers that have reported applying the whole log.
    caught_up: ProcessSet,
    /// The number of consecutive idle heartbeats, which determines their backoff.
    idle_heartbeats: u32,
    /// True while the leader sends no heartbeats.
    quiesced: bool,
}

impl<C: Payload> Debug for LeaderState<C> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "next slot {}, accepted to {:?}", self.next_slot, self.matched)
    }
}

impl<C: Payload> LeaderState<C> {
    pub(super) fn new(
        size: usize,
        start: u64,
        done: &AppliedCommands,
        entries: &[SlotContent<C>],
    ) -> Self {
        Self {
            start,
            next_slot: start,
            queue: ProposalQueue::after(done, entries.iter().flatten()),
            lingering: false,
            matched: vec![0; size],
            in_flight: Vec::new(),
            last_at_heartbeat: 0,
            caught_up: ProcessSet::new(),
            idle_heartbeats: 0,
            quiesced: true,
        }
    }

    fn last(&self) -> u64 {
        self.next_slot - 1
    }

    /// Returns the highest slot that `q2` processes have accepted, if it is above `commit`.
    /// Otherwise the result is at most `commit`.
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

    /// Returns true if every proposal is chosen and no command is waiting.
    fn is_idle(&self, commit: u64, me: Process, stable: &PersistentState<C>) -> bool {
        self.last() <= commit && self.queue.waiting(me, stable.last_sequence_number) == 0
    }
}

impl<C: Payload> MultiPaxos<C> {
    /// Proposes the waiting commands if they fill a batch. Otherwise starts the linger timer, if
    /// any command waits and the timer is not yet running.
    pub(super) fn flush_or_linger(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let waiting = lead.queue.waiting(cx.me, cx.stable().last_sequence_number);
        if waiting >= cx.config.batch as usize {
            return self.flush(cx);
        }
        if waiting > 0 && !lead.lingering {
            lead.lingering = true;
            cx.set_timer(Timer::Linger, cx.config.linger_ticks);
        }
    }

    /// Proposes waiting commands until none is left or the in-flight window is full.
    pub(super) fn flush(&mut self, cx: &mut Cx<'_, C>) {
        loop {
            let Role::Leader(lead) = &mut self.role else { return };
            if core::mem::take(&mut lead.lingering) {
                cx.cancel_timer(Timer::Linger);
            }
            if lead.in_flight.len() >= usize::from(cx.config.window) {
                return;
            }
            let stable = cx.stable();
            let entries = lead.queue.take(
                (cx.me, Some(0)),
                &stable.own_commands,
                stable.last_sequence_number,
            );
            if entries.len() == 0 {
                return;
            }
            let entries = entries.map(Some).collect();
            self.propose_entries(entries, cx);
        }
    }

    /// Assigns the next slots to `entries`, accepts them locally, and sends phase 2a to the others.
    pub(super) fn propose_entries(&mut self, entries: Arc<[SlotContent<C>]>, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        if entries.is_empty() {
            return;
        }
        cx.cite(ACCEPT);
        let first = lead.next_slot;
        lead.next_slot = lead.next_slot.saturating_add(entries.len() as u64);
        lead.in_flight.push(lead.last());
        let (ballot, start, commit) = (self.ballot, lead.start, self.commit);
        cx.persist(Record::Accepted(ballot, first, entries.clone()));
        let proposal = AcceptRequest { ballot, start, first, entries, commit };
        send_to_others(cx, || Message::Accept(proposal.clone()));
        self.wake(cx);
        self.advance_commit(cx);
    }

    pub(super) fn on_accept(
        &mut self,
        from: Process,
        proposal: &AcceptRequest<C>,
        cx: &mut Cx<'_, C>,
    ) {
        let ballot = proposal.ballot;
        if ballot < cx.stable().promised && !cx.has_mutation(HEEDS_SMALLER) {
            return self.reject(from, ballot, cx);
        }
        if !self.follow(from, ballot, proposal.start, cx) {
            return;
        }
        cx.cite(ACCEPTED);
        cx.persist(Record::Accepted(ballot, proposal.first, proposal.entries.clone()));
        self.accepted_to = self.accepted_to.max(self.commit);
        let log = &cx.stable().log;
        while log
            .get(self.accepted_to.saturating_add(1))
            .is_some_and(|(vote_ballot, _)| *vote_ballot == ballot)
        {
            self.accepted_to += 1;
        }
        cx.send(from, Message::Accepted(ballot, self.accepted_to));
        self.on_leader_commit(from, ballot, proposal.commit, cx);
    }

    /// Follows the sender as leader and returns true. Returns false instead if the ballot is not
    /// the sender's, or is lower than that of the last known leader.
    fn follow(&mut self, from: Process, ballot: Ballot, start: u64, cx: &mut Cx<'_, C>) -> bool {
        if ballot.proposer != from || ballot < self.leader_ballot {
            return false;
        }
        if self.role != Role::Follower {
            self.role = Role::Follower;
            cx.cancel_timer(Timer::Heartbeat);
        }
        self.reset_election_timer(1, cx);
        if ballot > self.leader_ballot {
            self.leader_ballot = ballot;
            self.accepted_to = start.saturating_sub(1);
            self.catch_up_from = 0;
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
        *matched = (*matched).max(through.min(lead.next_slot - 1));
        if *matched > self.commit {
            self.advance_commit(cx);
        }
    }

    /// Applies all slots that q2 processes have accepted.
    fn advance_commit(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &self.role else { return };
        let fewer = u16::from(cx.has_mutation(HALF_QUORUM));
        let chosen = lead.accepted_by(cx.config.q2 - fewer, self.commit);
        if chosen <= self.commit {
            return;
        }
        cx.cite(CHOSEN);
        while self.commit < chosen && self.apply_next(None, cx) {}
        let commit = self.commit;
        let Role::Leader(lead) = &mut self.role else { return };
        lead.in_flight.retain(|last| *last > commit);
        self.flush(cx);
        if self.is_idle(cx) {
            self.send_heartbeats(HeartbeatMode::Busy, cx);
        }
    }

    /// Returns true if this process is the leader and has nothing to propose or commit.
    fn is_idle(&self, cx: &Cx<'_, C>) -> bool {
        matches!(&self.role, Role::Leader(lead) if lead.is_idle(self.commit, cx.me, cx.stable()))
    }

    /// Resumes heartbeats at the normal interval after quiescence or backoff.
    pub(super) fn wake(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        if lead.quiesced || lead.idle_heartbeats > IDLE_HEARTBEATS_BEFORE_BACKOFF {
            cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        }
        lead.quiesced = false;
        lead.caught_up = ProcessSet::new();
        lead.idle_heartbeats = 0;
    }

    /// Sends a heartbeat with the commit index to all followers.
    fn send_heartbeats(&mut self, pace: HeartbeatMode, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &self.role else { return };
        cx.cite(HEARTBEAT);
        let (ballot, start, commit) = (self.ballot, lead.start, self.commit);
        send_to_others(cx, || Message::Heartbeat { ballot, start, commit, pace });
    }

    /// Sends a heartbeat if the new leader had nothing to propose, so that the followers learn of
    /// it.
    pub(super) fn announce_leadership(&mut self, cx: &mut Cx<'_, C>) {
        if matches!(&self.role, Role::Leader(lead) if lead.next_slot == lead.start) {
            self.send_heartbeats(HeartbeatMode::Idle(1), cx);
        }
    }

    pub(super) fn on_heartbeat_due(&mut self, cx: &mut Cx<'_, C>) {
        if self.quiesce_if_idle(cx) {
            return;
        }
        let idle = self.is_idle(cx);
        let Role::Leader(lead) = &mut self.role else { return };
        lead.idle_heartbeats = if idle { lead.idle_heartbeats.saturating_add(1) } else { 0 };
        let intervals = backoff_intervals(lead.idle_heartbeats);
        self.send_heartbeats(
            if idle { HeartbeatMode::Idle(intervals) } else { HeartbeatMode::Busy },
            cx,
        );
        self.retransmit(cx);
        cx.set_timer(Timer::Heartbeat, u64::from(intervals) * cx.config.heartbeat_interval_ticks);
    }

    /// Stops the heartbeats if the leader is idle and all followers have applied the log. Returns
    /// true if it did.
    fn quiesce_if_idle(&mut self, cx: &mut Cx<'_, C>) -> bool {
        let idle = self.is_idle(cx);
        let Role::Leader(lead) = &mut self.role else { return false };
        if !idle || lead.caught_up.len() + 1 < cx.group.size() {
            return false;
        }
        cx.cite(QUIESCE);
        lead.quiesced = true;
        cx.cancel_timer(Timer::Heartbeat);
        self.send_heartbeats(HeartbeatMode::Quiesce, cx);
        true
    }

    /// Retransmits to each follower that has not acknowledged the proposals made before the
    /// previous heartbeat.
    fn retransmit(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Leader(lead) = &mut self.role else { return };
        let (ballot, start, commit, last) =
            (self.ballot, lead.start, self.commit, lead.next_slot - 1);
        let last_at_heartbeat = core::mem::replace(&mut lead.last_at_heartbeat, last);
        let first_retained = start.max(cx.stable().snapshot.through.saturating_add(1));
        for other in cx.group.others(cx.me) {
            let matched = lead.matched[other.index()];
            let first = matched.saturating_add(1).max(first_retained);
            if matched >= last_at_heartbeat || first > last {
                continue;
            }
            cx.cite(RETRANSMIT);
            let entries = cx.stable().accepted(first, last);
            cx.send(
                other,
                Message::Accept(AcceptRequest { ballot, start, first, entries, commit }),
            );
        }
    }

    pub(super) fn on_heartbeat(
        &mut self,
        from: Process,
        (ballot, start): (Ballot, u64),
        commit: u64,
        pace: HeartbeatMode,
        cx: &mut Cx<'_, C>,
    ) {
        if ballot < cx.stable().promised {
            return self.reject(from, ballot, cx);
        }
        if !self.follow(from, ballot, start, cx) {
            return;
        }
        self.catch_up_from = 0;
        self.on_leader_commit(from, ballot, commit, cx);
        if self.commit < commit || pace == HeartbeatMode::Busy {
            return;
        }
        if let HeartbeatMode::Idle(intervals) = pace {
            cx.cite(REPORT_APPLIED);
            cx.send(from, Message::Applied(ballot, commit));
            if !self.has_pending(cx) {
                self.reset_election_timer(intervals, cx);
            }
            return;
        }
        // A delayed quiesce message may predate later proposals. Others may still lack those, even
        // if they are chosen and compacted here.
        let more = cx.stable().log.last().is_some_and(|last| last > commit);
        if !more && self.commit == commit && !self.has_pending(cx) {
            cx.cite(QUIESCE);
            self.timeout_multiplier = 0;
            cx.cancel_timer(Timer::Election);
        }
    }

    pub(super) fn on_applied(
        &mut self,
        from: Process,
        ballot: Ballot,
        commit: u64,
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Leader(lead) = &mut self.role else { return };
        // Ignore a delayed report that predates later proposals.
        if ballot == self.ballot && commit == lead.last() && lead.caught_up.insert(from) {
            self.quiesce_if_idle(cx);
        }
    }
}
