//! Ballots: who leads, and what it finds.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Process, ProcessSet, Value};
use quorate_problems::Payload;

use super::learning::REPROPOSED_WEIGHT_MAX;
use super::{
    ADOPT, Cx, DISKLESS, Entry, FILL, FORGETS, GAP, LOWEST, LeaderState, Message, MultiPaxos,
    PREPARE, PROMISE, REFUSE, Record, Role, Snapshot, Timer, Vote, tell_others,
};
use crate::ballot::Ballot;
use crate::log::batch::Batch;

/// A ballot that waits for promises.
#[derive(Clone, Data)]
#[data(except(Debug))]
pub struct Election<C: Payload = Value> {
    /// The processes that promised.
    promised: ProcessSet,
    /// What was accepted in the largest ballot reported, slot by slot.
    best: BTreeMap<u64, Vote<C>>,
}

impl<C: Payload> Debug for Election<C> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "promised by {:?}", self.promised)
    }
}

/// More slots than can be under way: a gap so wide is no gap but garbage.
const GAP_MAX: u64 = 1 << 20;

impl<C: Payload> MultiPaxos<C> {
    /// Patience, some times as much as usual, and a random number of beats on top: in one of them a
    /// candidate hears from all, so that two of them part in the end.
    pub(super) fn expect_heartbeat(&mut self, patience: u32, cx: &mut Cx<'_, C>) {
        self.patience = patience;
        let random = cx.config.beat_ticks * u64::from(cx.choose(2 * u32::from(cx.group.n)));
        let least = cx.config.patience_ticks * u64::from(patience);
        cx.set_timer(Timer::Election, least + random);
    }

    pub(super) fn campaign(&mut self, cx: &mut Cx<'_, C>) {
        cx.cite(PREPARE);
        let round = cx.stable().promised.round.max(self.seen) + 1;
        self.ballot = Ballot { round, proposer: cx.me };
        cx.persist(Record::Promised(self.ballot));
        let from = self.commit.saturating_add(1);
        let best = cx
            .stable()
            .log
            .range(from, u64::MAX)
            .map(|(slot, vote)| (slot, vote.clone()))
            .collect();
        self.role = Role::Candidate(Election { promised: [cx.me].into_iter().collect(), best });
        let ballot = self.ballot;
        tell_others(cx, || Message::Prepare(ballot, from));
        self.expect_heartbeat(1, cx);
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
            return self.refuse(from, ballot, cx);
        }
        if ballot > promised && self.is_far_ahead(first, cx) {
            self.seen = self.seen.max(ballot.round);
            return self.campaign(cx);
        }
        cx.cite(PROMISE);
        if ballot > promised {
            cx.persist(Record::Promised(ballot));
            self.follow_nobody(cx);
        }
        let stable = cx.stable();
        let state = Some(&stable.snapshot).filter(|state| state.through >= first).cloned();
        let first = if cx.is_flawed(DISKLESS) { u64::MAX } else { first };
        let votes =
            stable.log.range(first, u64::MAX).map(|(slot, vote)| (slot, vote.clone())).collect();
        cx.send(from, Message::Promise(ballot, state, votes));
    }

    /// True if a candidate that asks from slot `first` on misses many large commands that are
    /// chosen. They would not fit into a promise, so this process had better lead itself.
    fn is_far_ahead(&self, first: u64, cx: &Cx<'_, C>) -> bool {
        let missed = cx.stable().log.range(first, self.commit);
        let large = missed.filter_map(|(_, (_, entry))| entry.as_ref().filter(|it| it.is_heavy()));
        large.map(Batch::weight).sum::<usize>() > REPROPOSED_WEIGHT_MAX
    }

    pub(super) fn refuse(&mut self, from: Process, ballot: Ballot, cx: &mut Cx<'_, C>) {
        cx.cite(REFUSE);
        cx.send(from, Message::Nack(ballot, cx.stable().promised));
    }

    pub(super) fn on_nack(&mut self, ballot: Ballot, promised: Ballot, cx: &mut Cx<'_, C>) {
        self.seen = self.seen.max(promised.round);
        if ballot == self.ballot && promised > ballot && self.role != Role::Follower {
            self.follow_nobody(cx);
        }
    }

    /// Some larger ballot is under way: wait for what comes of it.
    fn follow_nobody(&mut self, cx: &mut Cx<'_, C>) {
        self.role = Role::Follower;
        cx.cancel_timer(Timer::Heartbeat);
        self.expect_heartbeat(1, cx);
    }

    pub(super) fn on_promise(
        &mut self,
        from: Process,
        ballot: Ballot,
        state: Option<Snapshot>,
        votes: Vec<(u64, Vote<C>)>,
        cx: &mut Cx<'_, C>,
    ) {
        let Role::Candidate(election_state) = &mut self.role else { return };
        if ballot != self.ballot || !election_state.promised.insert(from) {
            return;
        }
        for (slot, vote) in votes {
            let lowest = cx.is_flawed(LOWEST);
            if election_state.best.get(&slot).is_none_or(|best| (vote.0 > best.0) != lowest) {
                election_state.best.insert(slot, vote);
            }
        }
        if let Some(state) = state {
            self.install(state, cx);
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
        let mut entries: Vec<Entry<C>> = Vec::new();
        let reported = election_state.best.range(start..).filter(|_| !cx.is_flawed(FORGETS));
        for (slot, (_, entry)) in reported {
            let filled = entries.len() as u64;
            let missing = if cx.is_flawed(GAP) { 0 } else { *slot - start - filled };
            if missing > GAP_MAX {
                break;
            }
            if missing > 0 {
                cx.cite(FILL);
                entries.resize(entries.len() + missing as usize, None);
            }
            entries.push(entry.clone());
        }
        cx.cancel_timer(Timer::Election);
        self.role = Role::Leader(LeaderState::new(cx.group.size(), start, &self.done, &entries));
        self.following = self.ballot;
        self.assign(entries.into(), cx);
        self.wake(cx);
        self.flush(cx);
        self.beat_if_silent(cx);
    }
}
