//! Raft reduced to the rules that its safety needs, small enough for exhaustive model checking.
//!
//! Problem: replicated log. Source: Ongaro, Ousterhout 2014, figure 2 (rules are named after its
//! sections); Ongaro 2014, the thesis (sections with a T). Resilience: safe with any number of
//! crashes and restarts, and with lost and duplicated messages, provided that stable storage
//! survives; live once a majority (n > 2f) is up and one leader is uncontended.
//!
//! A majority elects the leader of a term, and each process votes only for a log that is at least
//! as up to date as its own. A leader commits an entry of its own term once a majority has stored
//! it. The two majorities intersect, so all later leaders have the entry.
//!
//! What differs: a run starts with p0 as the leader of term 1. A leader has no nextIndex: it sends
//! each entry once, and a heartbeat carries all entries that the follower has not acknowledged. A
//! new leader resends its last entry instead of an empty message. It appends a no-op, at the next
//! heartbeat, only if something waits for an entry of its term. A vote repeats the last term and
//! index of its request. There is no PreVote and there are no snapshots.
//!
//! With fixed members and without reads, the handlers are anonymous, and are proved for all sizes.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{
    Ballot, Bound, Claim, Data, DefaultSearch, Description, Epoch, Faults, Figure, Group, Links,
    Parameter, Process, ProcessSet, ProofBounds, Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{LogOutput, LogRequest, Membership, MembershipChange, ReplicatedLog};
use quorate_threshold::Threshold;
use quorate_threshold::voting::{
    Entries, Entry, First, Index, Indices, Name, NoVoters, Payload, ShownTerm, Slice, Votes,
    Voting, VotingContext, VotingHandlers,
};

use self::members::{is_latest_member, is_member};
use crate::log::raft::{ScriptedMembershipChange, changes};
use crate::log::{Repeated, SAFETY_REQUIREMENTS, safety_claims};

mod data;
mod leader;
mod members;

pub use data::{Config, Durable, LogId, Message, Record, Timer};

rules! {
    TERM = "5.1": "If a message has a later term, then store that term, clear votedFor, and become \
        a follower. If it has an earlier term, then ignore it (figure 2 rejects it, and returns \
        currentTerm).";
    CAMPAIGN = "5.2 stand": "If your election timer runs out, then begin a new term, vote for \
        yourself, store both, reset the timer, and ask for votes.";
    VOTE = "5.2 vote": "If votedFor is empty or this candidate, and its log is at least as up to \
        date as yours (5.4.1), then store votedFor, reset your election timer, and vote.";
    BECOME_LEADER = "5.2 lead": "If a majority has voted for you, then become leader, with \
        matchIndex 0 for each follower.";
    APPEND = "5.3 append": "If the leader gets a command, then it adds the command to its log, and \
        sends it to the others.";
    STORE = "5.3 store": "If the leader sends entries, then reset your election timer. If the \
        entry before them matches, then store and acknowledge them. Delete only from the first \
        entry that differs.";
    REJECT_APPEND = "5.3 refuse": "If the entry before the new ones does not match, then store \
        nothing, and return the highest index at which the logs may match.";
    RESEND_FROM_HINT = "5.3 back": "If a follower rejects entries, then the leader sends it all \
        entries after the index that it returned. Figure 2 lowers nextIndex for this.";
    COMMIT = "5.4.2 commit": "If matchIndex shows that a majority has stored an entry of the \
        leader's own term, then commit that entry and all before it.";
    FOLLOWER_COMMIT = "5.3 heard": "If the leader has committed more than you, then commit as \
        much, but only up to the last entry of its message.";
    HEARTBEAT = "5.2 beat": "In each heartbeat, the leader sends the entries after matchIndex. If \
        something waits for an entry of its own term, then it appends a no-op (8).";
    FORWARD = "8 forward": "If you hear the leader and a command of yours is not in the log, then \
        forward the command.";
    READ = "T6.4 read": "If a read arrives at the leader, then the leader asks all whether it \
        still leads.";
    ANSWER = "T6.4 answer": "If a majority has confirmed the leader, and all entries of earlier \
        terms are committed, then answer the read.";
    CHANGE = "T4.1 change": "If the last change of members and an entry of the leader's own term \
        are committed, then the leader may append the next change.";
    LATEST_CONFIG = "6 members": "The latest configuration in the log applies, committed or not. \
        If it removes you, then you may campaign until it is committed (T4.2.2). After that, with \
        quorums=each, compare only your committed entries when you vote.";
}

mutants! {
    FORGETS_VOTE = "forgets-vote" breaks VOTE: "forgets its vote when it restarts",
        "raft.tla, a counterexample that was offered in 2016";
    COUNTS_TWICE = "counts-twice" breaks BECOME_LEADER: "counts a vote as often as it arrives",
        "Coyote, the sample with a known bug";
    ANY_TERM = "any-term" breaks COMMIT: "commits entries of earlier terms by counting copies",
        "Ongaro, Ousterhout 2014, figure 8; CCF, in Howard and others 2025";
    READS_BEFORE_TERM = "reads-before-term" breaks ANSWER: "answers reads before the entries of \
        earlier terms are committed", "etcd 7331";
    READS_AT_ONCE = "reads-at-once" breaks READ: "answers a read without asking whether it still \
        leads", "Ongaro 2014, 6.4";
    CHANGE_BEFORE_TERM = "change-before-term" breaks CHANGE: "changes the members before an entry \
        of its own term is committed", "Ongaro 2014, 4.1; corrected by Ongaro 2015";
    WHEN_APPLIED = "members-when-applied" breaks LATEST_CONFIG, CHANGE: "uses the last \
        configuration that it has applied, and starts the next change once it has applied the last \
        one", "etcd 11284";
    EXCLUDED_NEVER_CAMPAIGNS = "rests-outside" breaks LATEST_CONFIG: "does not campaign once its \
        own log excludes it, committed or not", "Hoch 2014, raft-dev";
    RETIRES = "retires-early" breaks LATEST_CONFIG: "answers nobody once its own log leaves it \
        out, committed or not", "CCF, in Howard and others 2025";
    REFUSES_WHEN_REMOVED = "refuses-when-removed" breaks VOTE: "still refuses to vote for a \
        shorter log after it has been removed",
        "CCF issue 2456";
    UNION = "union" breaks LATEST_CONFIG: "needs one majority of all members of the configurations \
        that count, and not one of each", "CCF, in Howard and others 2025";
    REFUSAL_CONFIRMS = "refusal-confirms" breaks REJECT_APPEND, RESEND_FROM_HINT: "names the end \
        of its log when it refuses, and the leader takes that for confirmed",
        "CCF, in Howard and others 2025";
    ALWAYS_TRUNCATES = "cuts" breaks STORE: "deletes all that follows the entries of a message",
        "CCF, in Howard and others 2025";
    ANSWERS_END = "answers-end" breaks STORE: "confirms its whole log, and not what the message \
        reaches", "CCF, in Howard and others 2025";
    BY_POSITION = "commits-by-position" breaks FOLLOWER_COMMIT: "commits its own entries up to the \
        leader's commit index before it compares the logs", "MongoDB; Schultz 2019";
    ANY_LOG = "votes-for-any-log" breaks VOTE: "votes without comparing the candidate's log with \
        its own", "";
    LONGEST_LOG = "compares-lengths" breaks VOTE: "compares the lengths of the two logs, and not \
        their last terms", "";
    VOTES_TWICE = "votes-twice" breaks VOTE: "votes for every candidate of a term whose log is up \
        to date", "";
    OWN_VOTE_UNSTORED = "own-vote-not-stored" breaks CAMPAIGN: "counts its own vote without \
        storing it, and so can vote for another candidate too", "";
    ONE_VOTE_FEWER = "one-vote-fewer" breaks BECOME_LEADER: "becomes leader with one vote fewer \
        than a quorum", "";
    ONE_COPY_FEWER = "half-quorum" breaks COMMIT: "commits what one process fewer than a quorum \
        has stored", "";
    OVERWRITES = "overwrites-own-entry" breaks APPEND: "puts a new entry in the place of its last \
        one, if that is not committed yet", "";
    UNCHECKED = "unchecked" breaks REJECT_APPEND, STORE: "stores entries without checking that it \
        has the entry before them", "";
    ACCEPTS_STALE = "heeds-earlier" breaks TERM: "takes entries from the leader of an earlier \
        term", "";
    STAYS_LEADER = "stays-leader" breaks TERM: "stores the later term of a message, and goes on \
        leading in it", "";
}

/// The role of a server of minimal Raft in its term: follower, candidate or leader.
#[derive(Clone, Data)]
pub enum Role {
    /// The server follows a leader, or waits for one.
    Follower,
    /// The server is a candidate. Holds the processes that have voted for it.
    Candidate(Votes),
    /// The server is the leader of the current term.
    Leader(LeaderState),
}

/// The volatile state of a leader in minimal Raft.
#[derive(Clone, Default, Data)]
pub struct LeaderState {
    /// For each follower, the highest index at which its log is known to match the leader's.
    pub match_index: Indices,
    /// The unanswered reads, each with the processes that have confirmed the leadership since it
    /// arrived.
    pub reads: BTreeMap<u16, ProcessSet>,
    /// The requested membership change that is not yet in the log.
    pub pending_change: Option<MembershipChange>,
}

/// Minimal Raft, which has only the rules that safety needs.
pub type MinimalRaft = Voting<Node>;

/// The state of one process of minimal Raft.
#[derive(Clone, Data)]
pub struct Node {
    role: Role,
    /// The current term, copied from stable storage for diagrams.
    term: ShownTerm,
    /// The commit index. The last applied index, `applied`, lags behind it only under an injected
    /// bug.
    commit: Index,
    applied: Index,
    /// The number of reads requested at this process.
    reads: u16,
}

type Cx<'a> = VotingContext<'a, Node>;

/// Returns true if every member that could win the next election has all entries that some process
/// knows to be committed. This is leader completeness (5.4.3), stated between two terms.
fn has_leader_completeness(all: &[(&Node, &Durable)], members: &ProcessSet) -> bool {
    let disks = || members.iter().map(|member| all[member.index()].1);
    let could_win = |own: &&Durable| {
        2 * disks().filter(|voter| voter.last() <= own.last()).count() > members.len()
    };
    disks().filter(could_win).all(|candidate| {
        all.iter().all(|(state, disk)| {
            let committed = disk.log.real().get(..*state.commit.real() as usize);
            committed.is_some_and(|entries| candidate.log.real().starts_with(entries))
        })
    })
}

impl Node {
    /// Draws the role, the log, and the variables that figure 2 calls votedFor and matchIndex.
    fn draw(&self, cx: &Cx<'_>) {
        cx.draw("role", || match self.role {
            Role::Follower => Figure::Role("follower"),
            Role::Candidate(_) => Figure::Role("candidate"),
            Role::Leader(_) => Figure::Leader("leader"),
        });
        let entry = |entry: &Entry| format!("term {}: {}", entry.term, entry.show(&Value::marked));
        cx.draw("log", || Figure::Log {
            entries: cx.log().real().iter().map(entry).collect(),
            committed: *self.commit.real() as usize,
        });
        cx.draw("(votedFor)", || {
            Figure::Text(cx.stable().vote.map_or("nobody".into(), |voted| format!("{voted}")))
        });
        cx.draw("(matchIndex)", || {
            let Role::Leader(leader) = &self.role else { return Figure::None };
            let of = |other: Process| format!("{other}: {}", leader.match_index.get(other.into()));
            let others = cx.real_group().others(*cx.me().real());
            Figure::Text(Vec::from_iter(others.map(of)).join(", "))
        });
    }

    /// Sets the election timer to a random timeout.
    fn reset_election_timer(&self, cx: &mut Cx<'_>) {
        cx.set_timer_with_backoff_from(Timer::Election, 3, cx.config.heartbeat_interval_ticks);
    }

    /// Adopts a message's term if it is newer. Returns false if the message's term is stale.
    fn check_term(&mut self, term: Epoch, cx: &mut Cx<'_>) -> bool {
        if term > cx.stable().term {
            cx.cite(TERM);
            self.store_term(term, None, cx);
            if cx.has_mutation(STAYS_LEADER) && matches!(self.role, Role::Leader(_)) {
                cx.lead(term);
            } else {
                self.follow(cx);
            }
        }
        term == cx.stable().term
    }

    fn store_term(&mut self, term: Epoch, vote: Option<Name>, cx: &mut Cx<'_>) {
        cx.persist(Record::Term(term, vote));
        self.term = term.into();
    }

    fn follow(&mut self, cx: &mut Cx<'_>) {
        if matches!(self.role, Role::Leader(_)) {
            cx.cancel_timer(Timer::Heartbeat);
            self.reset_election_timer(cx);
        }
        self.role = Role::Follower;
        self.draw(cx);
        cx.draw("tally", || Figure::None);
    }

    /// Starts an election, if this process is a member of the latest configuration or of the last
    /// one that it knows to be committed.
    fn campaign(&mut self, cx: &mut Cx<'_>) {
        self.reset_election_timer(cx);
        let was_member = !cx.has_mutation(EXCLUDED_NEVER_CAMPAIGNS) && is_member(self.commit, cx);
        if !was_member && !is_latest_member(cx) {
            return;
        }

        cx.cite(CAMPAIGN);
        let term = cx.epoch_above(cx.stable().term);
        let vote = if cx.has_mutation(OWN_VOTE_UNSTORED) { None } else { Some(cx.me()) };
        self.store_term(term, vote, cx);
        self.role = Role::Candidate(Votes::default());
        self.draw(cx);
        cx.send_to_others(Message::RequestVote(term, cx.stable().last()));
        self.count_vote(cx.me(), cx);
    }

    fn on_request_vote(&mut self, last: LogId, cx: &mut Cx<'_>) {
        // A leader has voted for itself, unless it has one of these bugs. The test of its vote says
        // so too, but a proof cannot tell two names apart.
        let is_fickle =
            [VOTES_TWICE, OWN_VOTE_UNSTORED, STAYS_LEADER].map(|bug| cx.has_mutation(bug));
        if matches!(self.role, Role::Leader(_)) && !is_fickle.contains(&true) {
            return;
        }

        let vote = cx.stable().vote;
        if vote.is_some_and(|voted| voted != cx.sender()) && !cx.has_mutation(VOTES_TWICE) {
            return;
        }

        // Others need the vote of a removed process until they know that it is removed.
        let member = is_member(self.commit, cx) || is_latest_member(cx);
        let removed =
            cx.config.majority_of_each && !member && !cx.has_mutation(REFUSES_WHEN_REMOVED);
        let own = if removed { cx.stable().log_id(self.commit) } else { None };
        let own = own.unwrap_or(cx.stable().last());
        let is_behind = match cx.has_mutation(LONGEST_LOG) {
            true => last.index < own.index,
            false => last < own && !cx.has_mutation(ANY_LOG),
        };
        if is_behind {
            return;
        }

        cx.cite(VOTE);
        if vote.is_none() {
            cx.persist(Record::Term(cx.stable().term, Some(cx.sender())));
            self.draw(cx);
        }
        self.reset_election_timer(cx);
        cx.reply(Message::Vote(cx.stable().term, Repeated(last)));
    }

    fn on_vote(&mut self, last: LogId, cx: &mut Cx<'_>) {
        if matches!(self.role, Role::Candidate(_)) && last == cx.stable().last() {
            self.count_vote(cx.sender(), cx);
        }
    }

    fn count_vote(&mut self, mut voter: Name, cx: &mut Cx<'_>) {
        let Role::Candidate(votes) = &mut self.role else { return };
        if cx.has_mutation(COUNTS_TWICE) && votes.real().contains(*voter.real()) {
            let mut others = cx.real_group().processes().filter(|p| !votes.real().contains(*p));
            voter = others.next().map_or(voter, Name::from);
        }
        votes.add(voter);

        cx.draw("tally", || match &self.role {
            Role::Candidate(votes) => self.tally(votes, cx),
            Role::Follower | Role::Leader(_) => Figure::None,
        });
        if self.is_elected(cx) {
            cx.cite(BECOME_LEADER);
            self.become_leader(cx);
        }
    }

    fn on_append(&mut self, mut entries: Entries, commit: Index, cx: &mut Cx<'_>) {
        self.follow(cx);
        self.reset_election_timer(cx);
        let last = cx.log().last_index();
        if cx.has_mutation(BY_POSITION) && commit.min(last) > self.commit {
            self.commit_through(commit.min(last), cx);
        }

        // The mutant takes its own entry at that index for the right one, or else its last entry.
        if cx.has_mutation(UNCHECKED) {
            let before = cx.stable().log_id(entries.previous_index()).unwrap_or(cx.stable().last());
            let Slice { previous_term, previous_index, .. } = entries.real_mut();
            (*previous_term, *previous_index) = (before.term, *before.index.real());
        }
        if !self.store(&entries, cx) {
            cx.cite(REJECT_APPEND);
            let through = last.min(entries.previous_index().previous());
            let through = if cx.has_mutation(REFUSAL_CONFIRMS) { last } else { through };
            return cx.reply(Message::Rejected(cx.stable().term, through));
        }

        let through = entries.last_index();
        let acked = if cx.has_mutation(ANSWERS_END) { cx.log().last_index() } else { through };
        cx.reply(Message::Accepted(cx.stable().term, acked));
        let committed = commit.min(through);
        if committed > self.commit {
            cx.cite(FOLLOWER_COMMIT);
            self.commit_through(committed, cx);
        }

        let missing = cx.stable().own_commands.missing_from(cx.log(), through, cx.me());
        if cx.config.forward {
            cx.reply_for_first(&missing, |cx, command| {
                cx.cite(FORWARD);
                Message::Forward(command)
            });
        }
    }

    /// Stores the entries of a leader. Returns false if the entry before them does not match.
    fn store(&self, entries: &Entries, cx: &mut Cx<'_>) -> bool {
        let before = cx.config.members.is_some().then(|| cx.log().real().clone());
        if !cx.splice(entries) {
            return false;
        }

        cx.cite(STORE);
        if cx.has_mutation(ALWAYS_TRUNCATES) && cx.log().last_index() > entries.last_index() {
            cx.replace_real_entries(*entries.last_index().real(), Vec::new());
        }
        self.draw(cx);

        if let Some(before) = before {
            let kept = before.iter().zip(cx.log().real()).take_while(|(old, new)| old == new);
            let mut new = cx.log().real()[kept.count()..].iter();
            if new.any(|entry| matches!(entry.item, Payload::Members(_))) {
                cx.cite(LATEST_CONFIG);
            }
        }
        true
    }

    /// Raises the commit index to `index`, and applies the entries up to it.
    fn commit_through(&mut self, index: Index, cx: &mut Cx<'_>) {
        self.commit = index;
        self.draw(cx);
        cx.commit(cx.stable().term, index);
        if cx.has_mutation(WHEN_APPLIED) && !matches!(self.role, Role::Leader(_)) {
            return cx.set_timer(Timer::Apply, cx.config.heartbeat_interval_ticks);
        }
        self.apply(cx);
    }

    fn apply(&mut self, cx: &mut Cx<'_>) {
        cx.apply(self.applied, self.commit);
        self.applied = self.commit;
    }
}

impl VotingHandlers for Node {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = Durable;
    type Tally = NoVoters;

    /// Returns the initial stable state, in which the process has voted for the first leader.
    fn first_storage(leader: Name, first: First) -> Option<Durable> {
        Some(Durable { term: first.epoch(), vote: Some(leader), ..Durable::default() })
    }

    fn ballot(&self) -> Ballot {
        (*self.term.real()).into()
    }

    fn lemma(config: &Config) -> Option<&'static str> {
        let text = "a log that is as up to date as those of a majority has every committed entry";
        config.changes.is_empty().then_some(text)
    }

    fn keeps_lemma(config: &Config, all: &[(&Self, &Durable)]) -> bool {
        let everybody = || (0..all.len() as u16).map(Process).collect();
        has_leader_completeness(all, &config.members.clone().unwrap_or_else(everybody))
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let (term, none) = (cx.stable().term, Index::default());
        let mut new =
            Self { role: Role::Follower, term: term.into(), commit: none, applied: none, reads: 0 };
        if let Some(members) = &cx.config.members
            && members.len() < cx.real_group().size()
        {
            let voters = members.iter().collect();
            let members = Arc::new(Membership { voters, ..Membership::default() });
            cx.output(LogOutput::Members { slot: 0, members });
        }

        if cx.stable().led.has_no_record() && cx.is_special() {
            cx.persist(Record::Led);
            new.role = Role::Leader(LeaderState::default());
            cx.lead(term);
            cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
            new.draw(cx);
            return new;
        }

        if cx.has_mutation(FORGETS_VOTE) {
            cx.persist(Record::Term(term, None));
        }
        new.reset_election_timer(cx);
        new.draw(cx);
        new
    }

    fn on_input(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.persist(Record::OwnCommand(value));
        if let Some(command) = cx.stable().own_commands.last(cx.me()) {
            cx.handle_next(Message::Forward(command));
        }
    }

    fn on_request(&mut self, request: LogRequest, cx: &mut Cx<'_>) {
        match request {
            LogRequest::Read => self.read(cx),
            LogRequest::Change(change) => self.request_change(|_| change, cx),
            LogRequest::Vary => self.request_change(members::random_change, cx),
            LogRequest::Write(_) | LogRequest::Lead | LogRequest::Abandon(_) => {}
        }
    }

    fn on_message(&mut self, message: Message, cx: &mut Cx<'_>) {
        let term = match &message {
            Message::RequestVote(term, _)
            | Message::Vote(term, _)
            | Message::Append(term, ..)
            | Message::Accepted(term, _)
            | Message::Rejected(term, _)
            | Message::ConfirmLeader(term, _)
            | Message::LeaderConfirmed(term, _) => *term,
            Message::Forward(command) => return self.append(Some(*command), cx),
        };
        let retired = cx.has_mutation(RETIRES) && !is_latest_member(cx);
        let heeds_any_term =
            cx.has_mutation(ACCEPTS_STALE) && matches!(message, Message::Append(..));
        if retired || !(self.check_term(term, cx) || heeds_any_term) {
            return;
        }

        match message {
            Message::RequestVote(_, last) => self.on_request_vote(last, cx),
            Message::Vote(_, Repeated(last)) => self.on_vote(last, cx),
            Message::Append(_, entries, commit) => self.on_append(entries, commit, cx),
            Message::Accepted(_, through) => self.on_accepted(through, cx),
            Message::Rejected(_, through) => self.on_rejected(through, cx),
            Message::ConfirmLeader(_, read) => cx.reply(Message::LeaderConfirmed(term, read)),
            Message::LeaderConfirmed(_, read) => self.on_confirmed(read, cx),
            Message::Forward(_) => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match timer {
            Timer::Election => self.campaign(cx),
            Timer::Heartbeat => self.on_heartbeat_due(cx),
            Timer::Apply => self.apply(cx),
        }
    }

    fn describe() -> Description {
        Description {
            variant_of: Some("raft"),
            aliases: &["raft-figure-2"],
            title: "the rules of Raft that its safety rests on, small enough to search every run",
            source: "Ongaro, Ousterhout 2014, figure 2; Ongaro 2014 (thesis), 4 and 6.4",
            notes: "A run starts with p0 as the leader of term 1. A process that does not lead \
                ignores reads and membership changes. Most mutants are published bugs: `quorate \
                errata` describes them.\n\n\
                In the words of figure 2, term is currentTerm, vote is votedFor, and commit is \
                commitIndex. The leader keeps matchIndex, but needs no nextIndex, because it sends \
                each new entry once, and then all entries after matchIndex in each heartbeat. \
                `quorate explain nextIndex` has the rules of the paper.\n\n\
                A process resets its election timer if it starts an election, grants a vote, or \
                gets entries or a heartbeat from the leader of its term. A later term alone, or a \
                refused vote, does not reset the timer. A leader has no election timer, and starts \
                one when it steps down.\n\n\
                --set members=N makes the first N processes the members. change= requests \
                membership changes, as in raft. each=TIMES sets how often each process proposes \
                its value.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            proof: ProofBounds {
                rounds: 4,
                timeouts: Some(3),
                proposers: Some(1),
                ..ProofBounds::RECOVERING
            },
            default_search: Some(DefaultSearch::LEADER),
            bound: Bound::HALF,
            rounds: "2 delays a command",
            messages: "2(n-1) a command; 2(n-1) a heartbeat and an election",
            special: Some("leader"),
            ballots: "terms",
            parameters: &[READS, FORWARDING, QUORUMS],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[
                ("each", &["0", "2"]),
                ("reads", &["yes"]),
                ("forward", &["no"]),
                ("quorums", &["each"]),
                ("members", &["2", "3"]),
                ("change", &["drawn"]),
                ("changes", &["1", "2"]),
            ],
            fields: &["term"],
            ..Description::new("raft-core")
        }
    }

    fn is_anonymous(setup: &Setup) -> bool {
        has_fixed_members(setup) && setup.choice(&READS) == Ok("no")
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(
            &[READS, FORWARDING, QUORUMS],
            &["members", "change", "changes", "each"],
        )?;
        let n = u64::from(setup.group.n);
        let members = setup.number("members", n, 1, n)? as u16;
        Ok(Config {
            members: (!has_fixed_members(setup))
                .then(|| (0..members).map(Process).chain([setup.special]).collect()),
            majority: Threshold::majority(),
            majority_of_each: setup.choice(&QUORUMS)? == "each",
            forward: setup.choice(&FORWARDING)? == "yes",
            writes_per_process: setup.number("each", 1, 0, 1 << 10)?,
            reads: setup.choice(&READS)? == "yes",
            changes: changes(setup, members, setup.delay_ticks)?,
            heartbeat_interval_ticks: 2 * setup.delay_ticks + 1,
        })
    }

    /// Returns the client requests of a run: writes, reads and membership changes. The first comes
    /// one message delay after the start, so that the model checker may interleave it anywhere.
    fn requests(
        setup: &Setup,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<LogRequest>> {
        let requests_for = |call: &dyn Fn(Value) -> LogRequest, delays: u64| {
            let all = Request::at_start(inputs.iter().map(|input| input.map(call)));
            let later = move |request| Request { at_ticks: delays * setup.delay_ticks, ..request };
            all.into_iter().map(later).collect::<Vec<_>>()
        };
        let mut all: Vec<_> = (1..=config.writes_per_process)
            .flat_map(|time| requests_for(&LogRequest::Write, time))
            .collect();
        if config.reads {
            all.extend(requests_for(&|_| LogRequest::Read, config.writes_per_process + 1));
        }
        all.extend(config.changes.iter().map(ScriptedMembershipChange::request));
        all
    }

    /// Returns the time allowed for termination: sixteen elections, each of which is uncontended
    /// with probability above 1/2.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        16 * (4 + 2 * u64::from(group.n)) * config.heartbeat_interval_ticks
    }
}

fn has_fixed_members(setup: &Setup) -> bool {
    setup.settings.iter().all(|(key, _)| !["members", "change", "changes"].contains(&key.as_str()))
}

const READS: Parameter = Parameter {
    key: "reads",
    values: &["no", "yes"],
    text: "yes: every process that proposes is asked for a read too, and answers it if it leads",
};

const FORWARDING: Parameter = Parameter {
    key: "forward",
    values: &["yes", "no"],
    text: "no: a command waits until its own process leads, which leaves fewer states to search",
};

const QUORUMS: Parameter = Parameter {
    key: "quorums",
    values: &["last", "each"],
    text: "last: only the latest configuration in the log counts, and a change adds or removes one \
        member; each: every configuration from the last committed one on needs a majority, and a \
        change may add or remove any number",
};

fn claims() -> Vec<Claim> {
    let applied = Claim::new("termination", Faults::Crash, Bound::HALF)
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .with_restarts()
        .unless(&[("change", ""), ("members", ""), ("forward", "no")])
        .breaks(&[(2, 1), (4, 2)]);
    // A change may leave so few members that one permanent crash takes their majority.
    let with_changes = Claim { within: Bound::NO_FAULT, breaks: &[], ..applied.clone() }
        .unless(&[("forward", "no")]);
    safety_claims(SAFETY_REQUIREMENTS).into_iter().chain([applied, with_changes]).collect()
}
