//! Who leads: questions, votes, and the log that a leader begins with.

use alloc::sync::Arc;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Process, ProcessSet, Value};
use quorate_problems::{Applied, Payload};

use super::data::members::Members;
use super::{
    ADOPT, ASK, COUNTS_NO, Cx, EMPTY, IGNORES, KEEPS_TERM, LEAD, LOG, LeaderState, Message,
    MissingLog, NAMED, OFFER, ONE_HALF, OUTSIDE, Pace, Raft, Record, Role, SHORTEST, STALE, STAND,
    STICK, TIMEOUT, TWICE, Timer, UNSTORED, UNSTUCK, VOTE, VoteRequest, WOULD,
};

/// An election that waits for votes, or for words on whether there would be any.
#[derive(Clone, Data)]
#[data(except(Debug))]
pub struct Election<C: Payload = Value> {
    /// True if it is only asked who would vote.
    pre: bool,
    /// True if the leader asked for this election.
    called: bool,
    /// The processes that were asked.
    asked: ProcessSet,
    /// The processes that voted for this one.
    votes: ProcessSet,
    /// The most up to date log that came with a vote, if it is ahead of the own one.
    best: Option<Arc<MissingLog<C>>>,
}

impl<C: Payload> Debug for Election<C> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = if self.pre { "would vote" } else { "votes" };
        write!(out, "{what} {:?}", self.votes)
    }
}

impl<C: Payload> Election<C> {
    /// True if a vote of this process is waited for.
    pub(super) fn counts(&self, voter: Process) -> bool {
        !self.pre && !self.votes.contains(voter)
    }
}

impl<C: Payload> Raft<C> {
    /// A leader was heard: expects its next word within so many times the usual time.
    pub(super) fn expect_heartbeat(&mut self, beats: u32, cx: &mut Cx<'_, C>) {
        (self.contact, self.beats) = (cx.config.check_quorum, beats);
        let least = u64::from(cx.config.patience) * u64::from(beats);
        // What is random comes on top when that time is over, if it makes a difference that it is.
        let random = if self.contact { 0 } else { Self::draw(cx) };
        cx.set_timer(Timer::Election, cx.config.beat_ticks * (least + random));
    }

    /// Nobody is heard: stands for election after the least time and a random one on top, so that
    /// two candidates part in the end.
    pub(super) fn reset_election_timer(&mut self, cx: &mut Cx<'_, C>) {
        if !self.may_campaign(cx) && self.is_removed(cx) {
            return self.stop_campaigning(cx);
        }
        (self.contact, self.beats) = (false, 1);
        let beats = u64::from(cx.config.patience) + Self::draw(cx);
        cx.set_timer(Timer::Election, cx.config.beat_ticks * beats);
    }

    /// A random number of beats.
    fn draw(cx: &mut Cx<'_, C>) -> u64 {
        cx.choose(cx.config.spread).into()
    }

    pub(super) fn on_election_due(&mut self, cx: &mut Cx<'_, C>) {
        if matches!(self.role, Role::Leader(_)) || self.beats == 0 {
            return;
        }
        if self.sticks {
            return cx.set_timer(Timer::Election, cx.config.beat_ticks);
        }
        if core::mem::take(&mut self.contact) {
            let random = Self::draw(cx);
            return cx.set_timer(Timer::Election, cx.config.beat_ticks * random);
        }
        if !self.may_campaign(cx) {
            return self.find_leader(cx);
        }
        cx.cite(TIMEOUT);
        self.campaign(cx);
    }

    /// True if a leader was heard a short while ago; one that speaks hears itself.
    fn hears_leader(&self, cx: &Cx<'_, C>) -> bool {
        let leads = matches!(&self.role, Role::Leader(lead) if !lead.is_silent());
        cx.config.check_quorum && (self.contact || self.sticks || leads) && !cx.is_flawed(UNSTUCK)
    }

    /// Sticks to the leader that is heard, or may have been before a crash, for the least time of
    /// an election. Whatever it says later does not shorten that: its lease rests on it.
    pub(super) fn stick(&mut self, cx: &mut Cx<'_, C>) {
        if cx.config.lease && cx.config.check_quorum && !cx.is_flawed(UNSTUCK) {
            self.sticks = true;
            cx.set_timer(Timer::Stick, u64::from(cx.config.patience) * cx.config.beat_ticks);
        }
    }

    pub(super) fn campaign(&mut self, cx: &mut Cx<'_, C>) {
        if cx.config.pre_vote {
            cx.cite(ASK);
            self.request_votes((true, false), &ProcessSet::new(), cx);
        } else {
            self.start_election(false, &ProcessSet::new(), cx);
        }
    }

    /// Stands for election; asks its members, and these too.
    pub(super) fn start_election(&mut self, called: bool, others: &ProcessSet, cx: &mut Cx<'_, C>) {
        cx.cite(STAND);
        self.leader = None;
        self.term = self.term.saturating_add(1);
        cx.persist(Record::Term(self.term, Some(cx.me)));
        self.request_votes((false, called), others, cx);
    }

    fn request_votes(
        &mut self,
        (pre, called): (bool, bool),
        others: &ProcessSet,
        cx: &mut Cx<'_, C>,
    ) {
        let (asked, votes) = (ProcessSet::new(), [cx.me].into_iter().collect());
        self.role = Role::Candidate(Election { pre, called, asked, votes, best: None });
        self.ask(self.active.members.all().chain(others.iter()).collect(), cx);
        self.reset_election_timer(cx);
        self.count_votes(cx);
    }

    /// As a candidate, asks those whom it has not asked yet; whether there were any.
    fn ask(&mut self, whom: ProcessSet, cx: &mut Cx<'_, C>) -> bool {
        let Role::Candidate(election) = &mut self.role else { return false };
        let (pre, called, me) = (election.pre, election.called, cx.me);
        let term = if pre { self.term.saturating_add(1) } else { self.term };
        let request =
            VoteRequest { term, pre, called, last: cx.stable().last(), commit: self.commit };
        let mut any = false;
        for other in whom.iter().filter(|other| *other != me) {
            if election.asked.insert(other) {
                any = true;
                cx.send(other, Message::RequestVote(request));
            }
        }
        any
    }

    /// Who asks for a vote, and is up to date, may be a member of whom a candidate's own log does
    /// not know yet.
    fn request_vote_back(&mut self, from: Process, request: VoteRequest, cx: &mut Cx<'_, C>) {
        let ahead = cx.config.pull && request.last > cx.stable().last();
        if ahead && self.ask([from].into_iter().collect(), cx) {
            cx.cite(NAMED);
        }
    }

    /// The question whether one would vote. Nothing changes by it, but that who asks misses a
    /// leader: one that is silent speaks again, and who expects nothing waits for it.
    pub(super) fn on_request_pre_vote(
        &mut self,
        from: Process,
        request: VoteRequest,
        cx: &mut Cx<'_, C>,
    ) {
        if self.is_catching_up(cx) || self.refuses_removed(from, request.last, cx) {
            return;
        }
        self.on_leader_missing(cx);
        let granted =
            request.term > self.term && !self.hears_leader(cx) && self.may_vote_by_log(request, cx);
        let term = if granted { request.term } else { self.term };
        if granted {
            cx.cite(WOULD);
        }
        let missing = if granted { self.missing(request, cx) } else { None };
        cx.send(from, Message::Vote { term, pre: true, granted, missing });
        self.request_vote_back(from, request, cx);
    }

    /// Somebody misses a leader: one that is silent speaks again, and who expects nothing waits.
    pub(super) fn on_leader_missing(&mut self, cx: &mut Cx<'_, C>) {
        if matches!(&self.role, Role::Leader(lead) if lead.is_silent()) {
            self.wake(cx);
            self.send_heartbeats(Pace::Idle(1), cx);
        } else if self.beats == 0 {
            self.reset_election_timer(cx);
        }
    }

    /// True if the log is that of a new member, which has not caught up: no vote rests on it.
    fn is_catching_up(&self, cx: &Cx<'_, C>) -> bool {
        !cx.stable().is_whole() && !cx.is_flawed(EMPTY)
    }

    pub(super) fn on_request_vote(
        &mut self,
        from: Process,
        request: VoteRequest,
        cx: &mut Cx<'_, C>,
    ) {
        if self.is_catching_up(cx) || self.refuses_removed(from, request.last, cx) {
            return;
        }
        if request.term < self.term {
            cx.cite(STALE);
            return self.refuse_vote(from, request, cx);
        }
        let later = request.term > self.term;
        if !request.called && (self.sticks || (later && self.hears_leader(cx))) {
            return cx.cite(STICK);
        }
        let voted_for = if later { None } else { cx.stable().voted_for };
        let free = voted_for.is_none_or(|voted_for| voted_for == from) || cx.is_flawed(TWICE);
        let suits = self.may_vote_by_log(request, cx);
        let granted = free && suits;
        let stored = Some(from).filter(|_| granted && !cx.is_flawed(UNSTORED));
        if later || (stored.is_some() && voted_for.is_none()) {
            self.enter_term(request.term, stored, cx);
        }
        if !granted {
            if !suits {
                cx.cite(LOG);
            }
            return self.refuse_vote(from, request, cx);
        }
        cx.cite(VOTE);
        if matches!(self.role, Role::Candidate(_)) {
            self.role = Role::Follower;
        }
        self.reset_election_timer(cx);
        let missing = self.missing(request, cx);
        cx.send(from, Message::Vote { term: request.term, pre: false, granted, missing });
    }

    fn refuse_vote(&mut self, from: Process, request: VoteRequest, cx: &mut Cx<'_, C>) {
        let term = self.term;
        cx.send(from, Message::Vote { term, pre: false, granted: false, missing: None });
        self.request_vote_back(from, request, cx);
    }

    /// What a candidate's log lacks. What it knows to be committed is in every log that is more
    /// up to date than its own.
    fn missing(&self, request: VoteRequest, cx: &Cx<'_, C>) -> Option<Arc<MissingLog<C>>> {
        let (stable, last) = (cx.stable(), cx.stable().last());
        if last <= request.last || cx.config.is_witness(cx.me) {
            return None;
        }
        cx.cite(OFFER);
        let active = self.config_through(last.index, cx);
        if request.pre {
            return Some(Arc::new(MissingLog { last, active, ..MissingLog::default() }));
        }
        let snapshot = Some(&stable.snapshot).filter(|state| state.last.index > request.commit);
        let through = snapshot.map_or(request.commit, |state| state.last.index);
        let first = through.saturating_add(1);
        let entries = stable.from(first).into();
        Some(Arc::new(MissingLog { last, active, snapshot: snapshot.cloned(), first, entries }))
    }

    pub(super) fn on_vote(
        &mut self,
        from: Process,
        (term, pre): (u32, bool),
        granted: bool,
        missing: Option<Arc<MissingLog<C>>>,
        cx: &mut Cx<'_, C>,
    ) {
        if !granted && term > self.term && !(pre && cx.is_flawed(KEEPS_TERM)) {
            return self.enter_term(term, None, cx);
        }
        let granted = granted || (cx.is_flawed(COUNTS_NO) && term == self.term);
        let Role::Candidate(election) = &mut self.role else { return };
        let asked = if pre { self.term.saturating_add(1) } else { self.term };
        if !granted || pre != election.pre || term != asked || !election.votes.insert(from) {
            return;
        }
        let lowest = cx.is_flawed(SHORTEST);
        if let Some(missing) = missing
            && election.best.as_ref().is_none_or(|best| (missing.last > best.last) != lowest)
        {
            let named = missing.active.members.clone();
            election.best = Some(missing);
            if self.ask(named.all().collect(), cx) {
                cx.cite(NAMED);
            }
        }
        self.count_votes(cx);
    }

    fn count_votes(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Candidate(election) = &self.role else { return };
        let members = self.members_by(election.best.as_deref(), cx);
        let has = |p| election.votes.contains(p);
        let one_half = cx.is_flawed(ONE_HALF);
        if !members.is_quorum(&|voters| cx.config.electors(voters), one_half, has) {
            return;
        }
        if !members.votes(cx.me) && cx.config.pull && !cx.is_flawed(OUTSIDE) {
            self.role = Role::Follower;
            return self.stop_campaigning(cx);
        }
        let Role::Candidate(election) = &mut self.role else { return };
        if election.pre {
            let asked = core::mem::take(&mut election.asked);
            return self.start_election(false, &asked, cx);
        }
        let best = election.best.take();
        self.adopt(best, cx);
        self.lead(cx);
    }

    /// Who the members are by the log that one would lead with. A quorum is one of these: it is as
    /// if who has that log had stood.
    fn members_by(&self, best: Option<&MissingLog<C>>, cx: &Cx<'_, C>) -> Arc<Members> {
        let missing = best.filter(|_| !cx.is_flawed(IGNORES));
        missing.map_or(&self.active, |missing| &missing.active).members.clone()
    }

    /// Makes the most up to date log of a quorum the own one.
    fn adopt(&mut self, best: Option<Arc<MissingLog<C>>>, cx: &mut Cx<'_, C>) {
        let Some(missing) = best.filter(|_| !cx.is_flawed(IGNORES)) else { return };
        cx.cite(ADOPT);
        if let Some(snapshot) = &missing.snapshot {
            self.install(snapshot, cx);
        }
        let last = cx.stable().last().index;
        if missing.first > self.commit && missing.first <= last.saturating_add(1) {
            self.put(missing.first, missing.entries.clone(), cx);
            self.update_config(missing.first, cx);
        }
    }

    fn lead(&mut self, cx: &mut Cx<'_, C>) {
        cx.cite(LEAD);
        cx.cancel_timer(Timer::Election);
        let stable = cx.stable();
        let first = stable.last().index.saturating_add(1);
        let open = stable.from(self.commit.saturating_add(1)).iter();
        let open = open.filter_map(|entry| entry.batch.as_ref());
        let (size, members) = (cx.group.size(), &self.active.members);
        self.role = Role::Leader(LeaderState::new(size, members, first, &self.done, open));
        self.leader = Some(cx.me);
        cx.output(Applied::Leads { term: self.term });
        self.open_term(cx);
        self.read_again(cx);
        self.repeat_change(cx);
    }
}
