//! Raft leader election: PreVote, RequestVote, and the adoption of the voters' most up-to-date log.

use alloc::sync::Arc;

use quorate_kernel::{Data, Notation, Process, ProcessSet, Term, Value};
use quorate_problems::{LogOutput, Payload};

use super::data::members::ClusterConfig;
use super::{
    ADOPT, ANY_LOG, ASK_NEW_MEMBERS, BECOME_LEADER, CAMPAIGN, COUNTS_NO, Cx, GRANT_PRE_VOTE,
    HeartbeatMode, IGNORE_VOTE_REQUEST, IGNORES_OFFER, KEEPS_TERM, LOG_UP_TO_DATE, LOWEST_OFFER,
    LeaderState, Message, NEW_MAJORITY_ONLY, NO_VOTE_LEASE, NON_VOTER_CAMPAIGNS, OFFER_LOG,
    PRE_VOTE, Raft, Record, Role, STALE, TIMEOUT, Timer, UNSTORED_VOTE, VOTE, VOTES_EMPTY,
    VOTES_TWICE, VoteRequest, VoterLogSuffix,
};

/// The longest election timeout, which leaves room to add the jitter and the present time.
const TIMEOUT_TICKS_MAX: u64 = 1 << 60;

/// The state of a candidate that is collecting votes or pre-votes.
#[derive(Clone, Data)]
#[data(notation)]
pub struct CandidateState<C: Payload = Value> {
    /// True while the candidate collects pre-votes (PreVote) instead of real votes.
    pre: bool,
    /// True if the leader triggered this election with TimeoutNow.
    transfer: bool,
    /// The processes that have been sent a vote request.
    asked: ProcessSet,
    /// The processes that have granted their vote.
    votes: ProcessSet,
    /// The most up-to-date log received with a vote, if any is ahead of the candidate's.
    best: Option<Arc<VoterLogSuffix<C>>>,
}

impl<C: Payload> Notation for CandidateState<C> {
    fn notation(&self) -> Term {
        Term::phrase(if self.pre { "would vote {}" } else { "votes {}" }, &[&self.votes])
    }
}

impl<C: Payload> CandidateState<C> {
    /// Returns true if this is a real election in which `voter` has not yet voted for the
    /// candidate.
    pub(super) fn awaits_vote_of(&self, voter: Process) -> bool {
        !self.pre && !self.votes.contains(voter)
    }
}

impl<C: Payload> Raft<C> {
    /// Restarts the election timer after a message from the leader, with the timeout stretched by
    /// `multiplier`.
    pub(super) fn expect_heartbeat(&mut self, multiplier: u32, cx: &mut Cx<'_, C>) {
        (self.leader_recently_heard, self.timeout_multiplier) =
            (cx.config.check_quorum, multiplier);
        // The multiplier comes from a message, so a lie or a flipped bit can make it huge.
        let least = (u64::from(cx.config.election_timeout) * u64::from(multiplier))
            .min(TIMEOUT_TICKS_MAX / cx.config.heartbeat_interval_ticks.max(1));
        // With CheckQuorum, the jitter is added only when the minimum timeout expires, since that
        // expiry also allows voting again.
        if self.leader_recently_heard {
            return cx.set_timer(Timer::Election, cx.config.heartbeat_interval_ticks * least);
        }
        Self::set_timer_with_jitter(least, cx);
    }

    /// Restarts the election timer while no leader is known. The timeout is randomised, so that
    /// split votes eventually end. A removed server that may not campaign cancels the timer
    /// instead.
    pub(super) fn reset_election_timer(&mut self, cx: &mut Cx<'_, C>) {
        if !self.may_campaign(cx) && self.is_removed(cx) {
            return self.stop_campaigning(cx);
        }
        (self.leader_recently_heard, self.timeout_multiplier) = (false, 1);
        Self::set_timer_with_jitter(cx.config.election_timeout.into(), cx);
    }

    /// Sets the election timer to `least` heartbeat intervals, and a random number more.
    fn set_timer_with_jitter(least: u64, cx: &mut Cx<'_, C>) {
        let intervals = least..=least + u64::from(cx.config.election_jitter) - 1;
        cx.set_timer_between(Timer::Election, intervals, cx.config.heartbeat_interval_ticks);
    }

    pub(super) fn on_election_timeout(&mut self, cx: &mut Cx<'_, C>) {
        if matches!(self.role, Role::Leader(_)) || self.timeout_multiplier == 0 {
            return;
        }
        if self.in_vote_lease {
            return cx.set_timer(Timer::Election, cx.config.heartbeat_interval_ticks);
        }
        if core::mem::take(&mut self.leader_recently_heard) {
            return Self::set_timer_with_jitter(0, cx);
        }
        if !self.may_campaign(cx) {
            return self.find_leader(cx);
        }
        cx.cite(TIMEOUT);
        self.campaign(cx);
    }

    /// Returns true if CheckQuorum is on and a leader was heard recently. A leader that is not
    /// quiescent counts as hearing itself.
    fn has_active_leader(&self, cx: &Cx<'_, C>) -> bool {
        let leads = matches!(&self.role, Role::Leader(leader) if !leader.is_quiesced());
        cx.config.check_quorum
            && (self.leader_recently_heard || self.in_vote_lease || leads)
            && !cx.has_mutation(NO_VOTE_LEASE)
    }

    /// If leases are enabled, blocks voting for the minimum election timeout, after hearing a
    /// leader or after a restart. No later message shortens this period, because the leader's read
    /// lease relies on it. Only the election of a leadership transfer bypasses it.
    pub(super) fn start_vote_lease(&mut self, cx: &mut Cx<'_, C>) {
        if cx.config.lease && cx.config.check_quorum && !cx.has_mutation(NO_VOTE_LEASE) {
            self.in_vote_lease = true;
            cx.set_timer(
                Timer::VoteLease,
                u64::from(cx.config.election_timeout) * cx.config.heartbeat_interval_ticks,
            );
        }
    }

    pub(super) fn campaign(&mut self, cx: &mut Cx<'_, C>) {
        if cx.config.pre_vote {
            cx.cite(PRE_VOTE);
            self.request_votes((true, false), &ProcessSet::new(), cx);
        } else {
            self.start_election(false, &ProcessSet::new(), cx);
        }
    }

    /// Increments the term, votes for itself, and requests votes from the members and from
    /// `others`.
    pub(super) fn start_election(
        &mut self,
        transfer: bool,
        others: &ProcessSet,
        cx: &mut Cx<'_, C>,
    ) {
        // A second election in the last term could give it two leaders.
        let Some(term) = self.term.checked_add(1) else { return };
        cx.cite(CAMPAIGN);
        (self.leader, self.term) = (None, term);
        cx.persist(Record::Term(self.term, Some(cx.me)));
        self.request_votes((false, transfer), others, cx);
    }

    fn request_votes(
        &mut self,
        (pre, transfer): (bool, bool),
        others: &ProcessSet,
        cx: &mut Cx<'_, C>,
    ) {
        let (asked, votes) = (ProcessSet::new(), [cx.me].into_iter().collect());
        self.role = Role::Candidate(CandidateState { pre, transfer, asked, votes, best: None });
        self.send_vote_requests(
            self.active_config.members.all().chain(others.iter()).collect(),
            cx,
        );
        self.reset_election_timer(cx);
        self.count_votes(cx);
    }

    /// Sends a vote request to each of `recipients` that has not had one. Returns true if it sent
    /// any.
    fn send_vote_requests(&mut self, recipients: ProcessSet, cx: &mut Cx<'_, C>) -> bool {
        let Role::Candidate(election) = &mut self.role else { return false };
        let (pre, transfer, me) = (election.pre, election.transfer, cx.me);
        let term = if pre { self.term.saturating_add(1) } else { self.term };
        let request =
            VoteRequest { term, pre, transfer, last: cx.stable().last(), commit: self.commit };
        let mut any = false;
        for other in recipients.iter().filter(|other| *other != me) {
            if election.asked.insert(other) {
                any = true;
                cx.send(other, Message::RequestVote(request));
            }
        }
        any
    }

    /// Asks a rival candidate with a more up-to-date log for its vote, since it may be a member
    /// that is missing from the local configuration.
    fn request_vote_back(&mut self, from: Process, request: VoteRequest, cx: &mut Cx<'_, C>) {
        let ahead = cx.config.pull_log && request.last > cx.stable().last();
        if ahead && self.send_vote_requests([from].into_iter().collect(), cx) {
            cx.cite(ASK_NEW_MEMBERS);
        }
    }

    /// Answers a PreVote without changing term or vote. The request shows that the sender hears no
    /// leader, so it also ends quiescence.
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
        let granted = request.term > self.term
            && !self.has_active_leader(cx)
            && self.may_vote_by_log(request, cx);
        let term = if granted { request.term } else { self.term };
        if granted {
            cx.cite(GRANT_PRE_VOTE);
        }
        let missing = if granted { self.missing_log(request, cx) } else { None };
        cx.send(from, Message::Vote { term, pre: true, granted, missing });
        self.request_vote_back(from, request, cx);
    }

    /// Ends quiescence because some server hears no leader: a leader resumes its heartbeats, and a
    /// follower restarts its election timer.
    pub(super) fn on_leader_missing(&mut self, cx: &mut Cx<'_, C>) {
        if matches!(&self.role, Role::Leader(leader) if leader.is_quiesced()) {
            self.wake(cx);
            self.send_heartbeats(HeartbeatMode::Idle(1), cx);
        } else if self.timeout_multiplier == 0 {
            self.reset_election_timer(cx);
        }
    }

    /// Returns true if this server joined with an empty log and has not caught up, so that it must
    /// not vote.
    fn is_catching_up(&self, cx: &Cx<'_, C>) -> bool {
        !cx.stable().is_log_complete() && !cx.has_mutation(VOTES_EMPTY)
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
        if !request.transfer && (self.in_vote_lease || (later && self.has_active_leader(cx))) {
            return cx.cite(IGNORE_VOTE_REQUEST);
        }
        let voted_for = if later { None } else { cx.stable().voted_for };
        let can_vote =
            voted_for.is_none_or(|voted_for| voted_for == from) || cx.has_mutation(VOTES_TWICE);
        let log_ok = self.may_vote_by_log(request, cx);
        let granted = can_vote && log_ok;
        let stored = Some(from).filter(|_| granted && !cx.has_mutation(UNSTORED_VOTE));
        if later || (stored.is_some() && voted_for.is_none()) {
            self.enter_term(request.term, stored, cx);
        }
        if !granted {
            if !log_ok {
                cx.cite(LOG_UP_TO_DATE);
            }
            return self.refuse_vote(from, request, cx);
        }
        cx.cite(VOTE);
        if matches!(self.role, Role::Candidate(_)) {
            self.role = Role::Follower;
        }
        self.reset_election_timer(cx);
        let missing = self.missing_log(request, cx);
        cx.send(from, Message::Vote { term: request.term, pre: false, granted, missing });
    }

    /// Returns true if the candidate's log permits a vote. If the vote can carry missing entries, a
    /// log that is behind is acceptable. The vote is always refused if the local log has an entry
    /// of the requested term or a later one: that term already has a leader, which may have changed
    /// the configuration.
    fn may_vote_by_log(&self, request: VoteRequest, cx: &Cx<'_, C>) -> bool {
        if cx.has_mutation(ANY_LOG) {
            return true;
        }
        if cx.stable().last().term >= request.term {
            return false;
        }
        cx.config.pull_log || request.last >= cx.stable().last()
    }

    fn refuse_vote(&mut self, from: Process, request: VoteRequest, cx: &mut Cx<'_, C>) {
        let term = self.term;
        cx.send(from, Message::Vote { term, pre: false, granted: false, missing: None });
        self.request_vote_back(from, request, cx);
    }

    /// Returns the entries that the candidate may lack. Those up to its commit index are omitted,
    /// since every more up-to-date log has the same ones. The answer to a PreVote holds only the
    /// last entry id and the cluster configuration.
    ///
    /// Returns `None` if the candidate's log is at least as up to date.
    fn missing_log(&self, request: VoteRequest, cx: &Cx<'_, C>) -> Option<Arc<VoterLogSuffix<C>>> {
        let (stable, last) = (cx.stable(), cx.stable().last());
        if last <= request.last || cx.has_mutation(ANY_LOG) {
            return None;
        }
        cx.cite(OFFER_LOG);
        let active = self.config_at(last.index, cx);
        if request.pre {
            return Some(Arc::new(VoterLogSuffix {
                last,
                active_config: active,
                ..VoterLogSuffix::default()
            }));
        }
        let snapshot = Some(&stable.snapshot).filter(|taken| taken.last.index > request.commit);
        let through = snapshot.map_or(request.commit, |taken| taken.last.index);
        let first = through.saturating_add(1);
        let entries = stable.entries_from(first).into();
        Some(Arc::new(VoterLogSuffix {
            last,
            active_config: active,
            snapshot: snapshot.cloned(),
            first,
            entries,
        }))
    }

    pub(super) fn on_vote(
        &mut self,
        from: Process,
        (term, pre): (u32, bool),
        granted: bool,
        missing: Option<Arc<VoterLogSuffix<C>>>,
        cx: &mut Cx<'_, C>,
    ) {
        if !granted && term > self.term && !(pre && cx.has_mutation(KEEPS_TERM)) {
            return self.enter_term(term, None, cx);
        }
        let granted = granted || (cx.has_mutation(COUNTS_NO) && term == self.term);
        let Role::Candidate(election) = &mut self.role else { return };
        let asked = if pre { self.term.saturating_add(1) } else { self.term };
        if !granted || pre != election.pre || term != asked || !election.votes.insert(from) {
            return;
        }
        let lowest = cx.has_mutation(LOWEST_OFFER);
        if let Some(missing) = missing
            && election.best.as_ref().is_none_or(|best| (missing.last > best.last) != lowest)
        {
            let config = missing.active_config.members.clone();
            election.best = Some(missing);
            if self.send_vote_requests(config.all().collect(), cx) {
                cx.cite(ASK_NEW_MEMBERS);
            }
        }
        self.count_votes(cx);
    }

    fn count_votes(&mut self, cx: &mut Cx<'_, C>) {
        let Role::Candidate(election) = &self.role else { return };
        let members = self.effective_members(election.best.as_deref(), cx);
        let has = |p| election.votes.contains(p);
        let new_half_only = cx.has_mutation(NEW_MAJORITY_ONLY);
        if !members.is_quorum(&|voters| cx.config.election_quorum(voters), new_half_only, has) {
            return;
        }
        if !members.is_voter(cx.me) && cx.config.pull_log && !cx.has_mutation(NON_VOTER_CAMPAIGNS) {
            self.role = Role::Follower;
            return self.stop_campaigning(cx);
        }
        let Role::Candidate(election) = &mut self.role else { return };
        if election.pre {
            let asked = core::mem::take(&mut election.asked);
            return self.start_election(false, &asked, cx);
        }
        let best = election.best.take();
        self.adopt_log(best, cx);
        self.become_leader(cx);
    }

    /// Returns the configuration of the log that the candidate would lead with. Votes are counted
    /// in that configuration, as if the owner of that log were the candidate.
    fn effective_members(
        &self,
        best: Option<&VoterLogSuffix<C>>,
        cx: &Cx<'_, C>,
    ) -> Arc<ClusterConfig> {
        let missing = best.filter(|_| !cx.has_mutation(IGNORES_OFFER));
        missing.map_or(&self.active_config, |missing| &missing.active_config).members.clone()
    }

    /// Replaces the local log with the most up-to-date log of the voters, if one is ahead of it.
    fn adopt_log(&mut self, best: Option<Arc<VoterLogSuffix<C>>>, cx: &mut Cx<'_, C>) {
        let Some(missing) = best.filter(|_| !cx.has_mutation(IGNORES_OFFER)) else { return };
        cx.cite(ADOPT);
        if let Some(snapshot) = &missing.snapshot {
            self.install_snapshot(snapshot, cx);
        }
        let last = cx.stable().last().index;
        if missing.first > self.commit && missing.first <= last.saturating_add(1) {
            self.replace_entries(missing.first, missing.entries.clone(), cx);
            self.update_config(missing.first, cx);
        }
    }

    fn become_leader(&mut self, cx: &mut Cx<'_, C>) {
        cx.cite(BECOME_LEADER);
        cx.cancel_timer(Timer::Election);
        let stable = cx.stable();
        let first = stable.last().index.saturating_add(1);
        let open = stable.entries_from(self.commit.saturating_add(1)).iter();
        let open = open.filter_map(|entry| entry.batch.as_ref());
        let (size, members) = (cx.group.size(), &self.active_config.members);
        let mut leader =
            LeaderState::new(size, members, first, &self.applied_commands, open.clone());
        for batch in open.filter(|_| !cx.config.stores_commands) {
            leader.queue.last_queued.advance(batch.client, batch.last());
        }
        leader.round = cx.config.age;
        self.role = Role::Leader(leader);
        (self.leader, self.forwarding.waiting) = (Some(cx.me), 0);
        cx.output(LogOutput::Leads { term: self.term });
        self.start_term(cx);
        self.request_read_index(cx);
        self.send_pending_change(cx);
    }
}
