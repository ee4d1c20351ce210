//! Leader election in Multi-Paxos: phase 1, and the recovery of slots that may have been chosen.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Process, ProcessSet, Value};
use quorate_problems::Payload;

use super::learning::REPROPOSED_WEIGHT_MAX;
use super::{
    ADOPT, CLOSES_GAPS, Cx, DISKLESS, FILL_GAP, IGNORES_REPORT, LOWEST_BALLOT, LeaderState,
    Message, MultiPaxos, PREPARE, PROMISE, REFUSE, Record, Role, SlotContent, Snapshot, Timer,
    Vote, send_to_others,
};
use crate::ballot::Ballot;
use crate::log::batch::CommandBatch;

/// A candidate's state in phase 1, while it collects promises.
#[derive(Clone, Data)]
#[data(except(Debug))]
pub struct CandidateState<C: Payload = Value> {
    /// The acceptors that have promised this candidate's ballot.
    promised: ProcessSet,
    /// For each log slot, the highest-ballot vote that any acceptor reported in its promise.
    best: BTreeMap<u64, Vote<C>>,
}

impl<C: Payload> Debug for CandidateState<C> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "promised by {:?}", self.promised)
    }
}

/// The widest gap that a new leader fills with no-ops. It exceeds the slots that can be in flight,
/// so a wider gap means a corrupt report.
const GAP_MAX: u64 = 1 << 20;

impl<C: Payload> MultiPaxos<C> {
    /// Sets the election timer to `multiplier` election timeouts plus a random number of heartbeat
    /// intervals. One interval is enough for phase 1, so duelling candidates eventually separate.
    pub(super) fn reset_election_timer(&mut self, multiplier: u32, cx: &mut Cx<'_, C>) {
        self.timeout_multiplier = multiplier;
        let random =
            cx.config.heartbeat_interval_ticks * u64::from(cx.choose(2 * u32::from(cx.group.n)));
        let least = cx.config.election_timeout_ticks * u64::from(multiplier);
        cx.set_timer(Timer::Election, least + random);
    }

    pub(super) fn campaign(&mut self, cx: &mut Cx<'_, C>) {
        cx.cite(PREPARE);
        let round = cx.stable().promised.round.max(self.highest_round_seen) + 1;
        self.ballot = Ballot { round, proposer: cx.me };
        cx.persist(Record::Promised(self.ballot));
        let from = self.commit.saturating_add(1);
        let best = cx
            .stable()
            .log
            .range(from, u64::MAX)
            .map(|(slot, vote)| (slot, vote.clone()))
            .collect();
        self.role =
            Role::Candidate(CandidateState { promised: [cx.me].into_iter().collect(), best });
        let ballot = self.ballot;
        send_to_others(cx, || Message::Prepare(ballot, from));
        self.reset_election_timer(1, cx);
        self.lead_if_promised(cx);
    }

    pub(super) fn on_prepare(
        &mut self,
        from: Process,
        ballot: Ballot,
        first: u64,
        cx: &mut Cx<'_, C>,
    ) {
        let promised = cx.stable().promised;
        if ballot < promised {
            return self.reject(from, ballot, cx);
        }
        if ballot > promised && self.is_far_ahead(first, cx) {
            self.highest_round_seen = self.highest_round_seen.max(ballot.round);
            return self.campaign(cx);
        }
        cx.cite(PROMISE);
        if ballot > promised {
            cx.persist(Record::Promised(ballot));
            self.step_down(cx);
        }
        let stable = cx.stable();
        let snapshot = Some(&stable.snapshot).filter(|snapshot| snapshot.through >= first).cloned();
        let first = if cx.has_mutation(DISKLESS) { u64::MAX } else { first };
        let votes =
            stable.log.range(first, u64::MAX).map(|(slot, vote)| (slot, vote.clone())).collect();
        cx.send(from, Message::Promise(ballot, snapshot, votes));
    }

    /// Returns true if a candidate that asks from slot `first` on lacks many large chosen commands.
    /// They would not fit in a promise, so this process should become leader instead.
    fn is_far_ahead(&self, first: u64, cx: &Cx<'_, C>) -> bool {
        let missed = cx.stable().log.range(first, self.commit);
        let large = missed.filter_map(|(_, (_, entry))| entry.as_ref().filter(|it| it.is_heavy()));
        large.map(CommandBatch::weight).sum::<usize>() > REPROPOSED_WEIGHT_MAX
    }

    pub(super) fn reject(&mut self, from: Process, ballot: Ballot, cx: &mut Cx<'_, C>) {
        cx.cite(REFUSE);
        cx.send(from, Message::Nack(ballot, cx.stable().promised));
    }

    pub(super) fn on_nack(&mut self, ballot: Ballot, promised: Ballot, cx: &mut Cx<'_, C>) {
        self.highest_round_seen = self.highest_round_seen.max(promised.round);
        if ballot == self.ballot && promised > ballot && self.role != Role::Follower {
            self.step_down(cx);
        }
    }

    /// Becomes a follower and waits for the outcome of a higher ballot.
    fn step_down(&mut self, cx: &mut Cx<'_, C>) {
        self.role = Role::Follower;
        cx.cancel_timer(Timer::Heartbeat);
        self.reset_election_timer(1, cx);
    }

    pub(super) fn on_promise(
        &mut self,
        from: Process,
        ballot: Ballot,
        snapshot: Option<Snapshot>,
        votes: Vec<(u64, Vote<C>)>,
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Candidate(election_state) = &mut self.role else { return };
        if ballot != self.ballot || !election_state.promised.insert(from) {
            return;
        }
        for (slot, vote) in votes {
            let lowest = cx.has_mutation(LOWEST_BALLOT);
            if election_state.best.get(&slot).is_none_or(|best| (vote.0 > best.0) != lowest) {
                election_state.best.insert(slot, vote);
            }
        }
        if let Some(snapshot) = snapshot {
            self.install_snapshot(snapshot, cx);
        }
        self.lead_if_promised(cx);
    }

    fn lead_if_promised(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Candidate(election_state) = &self.role else { return };
        if election_state.promised.len() < usize::from(cx.config.q1) {
            return;
        }
        cx.cite(ADOPT);
        let start = self.commit.saturating_add(1);
        let mut entries: Vec<SlotContent<C>> = Vec::new();
        let reported =
            election_state.best.range(start..).filter(|_| !cx.has_mutation(IGNORES_REPORT));
        for (slot, (_, entry)) in reported {
            let filled = entries.len() as u64;
            let missing = if cx.has_mutation(CLOSES_GAPS) { 0 } else { *slot - start - filled };
            if missing > GAP_MAX {
                break;
            }
            if missing > 0 {
                cx.cite(FILL_GAP);
                entries.resize(entries.len() + missing as usize, None);
            }
            entries.push(entry.clone());
        }
        cx.cancel_timer(Timer::Election);
        self.role = Role::Leader(LeaderState::new(
            cx.group.size(),
            start,
            &self.applied_commands,
            &entries,
        ));
        self.leader_ballot = self.ballot;
        self.propose_entries(entries.into(), cx);
        self.wake(cx);
        self.flush(cx);
        self.announce_leadership(cx);
    }
}
