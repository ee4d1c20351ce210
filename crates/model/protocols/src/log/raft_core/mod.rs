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
//! heartbeat, only if something waits for an entry of its term. There is no PreVote and there are
//! no snapshots.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use crate::log::raft::{ScriptedMembershipChange, changes};
use crate::log::{SAFETY_REQUIREMENTS, safety_claims};
use alloc::string::String;
use quorate_kernel::{
    Ballot, Bound, Claim, Context, Data, DefaultSearch, Description, Domain, Epoch, Faults, Figure,
    FirstBallot, Group, Lemma, Links, Parameter, Process, ProcessSet, ProofBounds, Protocol,
    Request, Setup, Snapshot, Timing, Value, mutants, rules,
};
use quorate_problems::{LogOutput, LogRequest, Membership, MembershipChange, ReplicatedLog};

mod data;
mod leader;

pub use data::{Config, Durable, EntryPayload, LogEntry, LogId, Message, Record, Timer};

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
    Candidate(ProcessSet),
    /// The server is the leader of the current term.
    Leader(LeaderState),
}

/// The volatile state of a leader in minimal Raft.
#[derive(Clone, Default, Data)]
pub struct LeaderState {
    /// For each follower, the highest index at which its log is known to match the leader's.
    pub match_index: BTreeMap<Process, u64>,
    /// The unanswered reads, each with the processes that have confirmed the leadership since it
    /// arrived.
    pub reads: BTreeMap<u16, ProcessSet>,
    /// The requested membership change that is not yet in the log.
    pub pending_change: Option<MembershipChange>,
}

/// The state of one process of minimal Raft, which has only the rules that safety needs.
#[derive(Clone, Data)]
pub struct MinimalRaft {
    role: Role,
    /// The current term, copied from stable storage for diagrams.
    term: Epoch,
    /// The commit index. The last applied index, `applied`, lags behind it only under an injected
    /// bug.
    commit: u64,
    applied: u64,
    /// The number of reads requested at this process.
    reads: u16,
}

type Cx<'a> = Context<'a, MinimalRaft>;

/// Returns the configurations that each need a majority, with their log indices, oldest first.
fn active_configs<'c>(process: &MinimalRaft, cx: &'c Cx<'_>) -> Vec<(u64, &'c ProcessSet)> {
    let known = if cx.has_mutation(WHEN_APPLIED) { process.applied } else { u64::MAX };
    let mut all = vec![(0, &cx.config.members)];
    for (entry, index) in cx.stable().log.iter().zip(1..=known) {
        if let EntryPayload::Members(members) = &entry.item {
            all.push((index, members));
        }
    }
    let committed = all.iter().rposition(|(index, _)| *index <= process.commit).unwrap_or(0);
    let first = if cx.config.majority_of_each { committed } else { all.len() - 1 };
    all.split_off(first)
}

/// Returns true if this process is a member of the latest configuration up to log index `through`.
fn is_member(through: u64, cx: &Cx<'_>) -> bool {
    let members = cx.stable().members(through).map_or(&cx.config.members, |(_, members)| members);
    members.contains(cx.me)
}

/// Returns true if `voters` contains a majority of every active configuration.
fn is_quorum(process: &MinimalRaft, voters: &ProcessSet, cx: &Cx<'_>) -> bool {
    let majority = |members: &ProcessSet| {
        2 * members.iter().filter(|p| voters.contains(*p)).count() > members.len()
    };
    let active_configs = active_configs(process, cx);
    if cx.has_mutation(UNION) {
        return majority(&active_configs.iter().flat_map(|(_, members)| members.iter()).collect());
    }
    active_configs.iter().all(|(_, members)| majority(members))
}

/// Returns true if `voters` is a quorum, or would be one with one more process.
fn is_nearly_quorum(process: &MinimalRaft, voters: &ProcessSet, cx: &Cx<'_>) -> bool {
    let with = |other: Process| voters.iter().chain([other]).collect();
    cx.group.processes().any(|other| is_quorum(process, &with(other), cx))
}

/// Returns true if every member that could win the next election has all entries that some process
/// knows to be committed. This is leader completeness (5.4.3), stated between two terms.
fn has_leader_completeness(all: &[Snapshot<MinimalRaft>], members: &ProcessSet) -> bool {
    let disks = || members.iter().map(|member| &all[member.index()].1);
    let could_win = |own: &&Durable| {
        2 * disks().filter(|voter| voter.last() <= own.last()).count() > members.len()
    };
    disks().filter(could_win).all(|candidate| {
        all.iter().all(|(state, disk)| {
            let committed = disk.log.get(..state.commit as usize);
            committed.is_some_and(|entries| candidate.log.starts_with(entries))
        })
    })
}

impl MinimalRaft {
    /// Draws the role, the log, and the variables that figure 2 calls votedFor and matchIndex.
    fn draw(&self, cx: &Cx<'_>) {
        cx.draw("role", || match self.role {
            Role::Follower => Figure::Role("follower"),
            Role::Candidate(_) => Figure::Role("candidate"),
            Role::Leader(_) => Figure::Leader("leader"),
        });
        let entry = |it: &LogEntry| format!("term {}: {}", it.term, it.show(&Value::marked));
        cx.draw("log", || Figure::Log {
            entries: cx.stable().log.iter().map(entry).collect(),
            committed: self.commit as usize,
        });
        cx.draw("(votedFor)", || {
            Figure::Text(cx.stable().vote.map_or("nobody".into(), |voted| format!("{voted}")))
        });
        cx.draw("(matchIndex)", || {
            let Role::Leader(leader) = &self.role else { return Figure::None };
            let of = |other| format!("{other}: {}", leader.match_index.get(&other).unwrap_or(&0));
            Figure::Text(Vec::from_iter(cx.group.others(cx.me).map(of)).join(", "))
        });
    }

    /// Sets the election timer to a random timeout.
    fn reset_election_timer(&self, cx: &mut Cx<'_>) {
        let intervals = 3..=2 + 2 * u64::from(cx.group.n);
        cx.set_timer_between(Timer::Election, intervals, cx.config.heartbeat_interval_ticks);
    }

    /// Adopts a message's term if it is newer. Returns false if the message's term is stale.
    fn check_term(&mut self, term: Epoch, cx: &mut Cx<'_>) -> bool {
        if term > self.term {
            cx.cite(TERM);
            cx.persist(Record::Term(term, None));
            self.term = term;
            if cx.has_mutation(STAYS_LEADER) && matches!(self.role, Role::Leader(_)) {
                cx.output(LogOutput::leads(term));
            } else {
                self.follow(cx);
            }
        }
        term == self.term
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
        if !was_member && !is_member(u64::MAX, cx) {
            return;
        }
        cx.cite(CAMPAIGN);
        self.term = cx.epoch_above(self.term);
        let vote = if cx.has_mutation(OWN_VOTE_UNSTORED) { None } else { Some(cx.me) };
        cx.persist(Record::Term(self.term, vote));
        self.role = Role::Candidate(ProcessSet::new());
        self.draw(cx);
        let last = cx.stable().last();
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::RequestVote(self.term, last));
        }
        self.on_vote(cx.me, cx);
    }

    fn on_request_vote(&mut self, from: Process, last: LogId, cx: &mut Cx<'_>) {
        let Durable { vote, .. } = cx.stable();
        // Others need the vote of a removed process until they know that it is removed.
        let member = is_member(self.commit, cx) || is_member(u64::MAX, cx);
        let removed =
            cx.config.majority_of_each && !member && !cx.has_mutation(REFUSES_WHEN_REMOVED);
        let own = if removed { cx.stable().log_id(self.commit) } else { None };
        let own = own.unwrap_or(cx.stable().last());
        let is_behind = match cx.has_mutation(LONGEST_LOG) {
            true => last.index < own.index,
            false => last < own && !cx.has_mutation(ANY_LOG),
        };
        let has_voted = vote.is_some_and(|voted| voted != from) && !cx.has_mutation(VOTES_TWICE);
        if has_voted || is_behind {
            return;
        }
        cx.cite(VOTE);
        if vote.is_none() {
            cx.persist(Record::Term(self.term, Some(from)));
            self.draw(cx);
        }
        self.reset_election_timer(cx);
        cx.send(from, Message::Vote(self.term));
    }

    fn on_vote(&mut self, from: Process, cx: &mut Cx<'_>) {
        let Role::Candidate(votes) = &mut self.role else { return };
        let mut others = cx.group.processes().filter(|p| !votes.contains(*p));
        let counted = if cx.has_mutation(COUNTS_TWICE) && votes.contains(from) {
            others.next()
        } else {
            None
        };
        votes.insert(counted.unwrap_or(from));
        let votes = votes.clone();
        cx.draw("tally", || self.tally(&votes, cx));
        let is_enough = if cx.has_mutation(ONE_VOTE_FEWER) { is_nearly_quorum } else { is_quorum };
        if is_enough(self, &votes, cx) {
            cx.cite(BECOME_LEADER);
            self.become_leader(cx);
        }
    }

    /// Returns the picture of a candidate's votes. It is empty while two configurations count.
    fn tally(&self, votes: &ProcessSet, cx: &Cx<'_>) -> Figure {
        let [(_, members)] = active_configs(self, cx)[..] else { return Figure::None };
        let voters = votes.iter().filter(|voter| members.contains(*voter));
        let needed = members.len() / 2 + usize::from(!cx.has_mutation(ONE_VOTE_FEWER));

        // This bug keeps a duplicate under the name of a process that has not voted, so the names
        // would be false.
        if cx.has_mutation(COUNTS_TWICE) {
            let votes = voters.map(|_| "vote".into()).collect();
            return Figure::Tally { caption: "votes, with duplicates".into(), votes, needed };
        }
        Figure::voters("votes".into(), voters, needed)
    }

    fn on_append(
        &mut self,
        from: Process,
        (before, entries, commit): (LogId, Vec<LogEntry>, u64),
        cx: &mut Cx<'_>,
    ) {
        self.follow(cx);
        self.reset_election_timer(cx);
        let last = cx.stable().last().index;
        if cx.has_mutation(BY_POSITION) {
            self.commit_through(commit.min(last), cx);
        }
        // The mutant takes its own entry at that index for the right one, or else its last entry.
        let before = match cx.has_mutation(UNCHECKED) {
            true => cx.stable().log_id(before.index).unwrap_or(cx.stable().last()),
            false => before,
        };
        if cx.stable().log_id(before.index) != Some(before) {
            cx.cite(REJECT_APPEND);
            let through = last.min(before.index.saturating_sub(1));
            let through = if cx.has_mutation(REFUSAL_CONFIRMS) { last } else { through };
            return cx.send(from, Message::Rejected(self.term, through));
        }
        cx.cite(STORE);
        let through = before.index.saturating_add(entries.len() as u64);
        let own = cx.stable().log.iter().skip(usize::try_from(before.index).unwrap_or(usize::MAX));
        let same = own.zip(&entries).take_while(|(own, new)| own.term == new.term).count();
        if same < entries.len() || (cx.has_mutation(ALWAYS_TRUNCATES) && last > through) {
            self.replace_entries(before.index + same as u64, entries[same..].to_vec(), cx);
        }
        let end = cx.stable().last().index;
        let acked = if cx.has_mutation(ANSWERS_END) { end } else { through };
        cx.send(from, Message::Accepted(self.term, acked));
        if commit.min(through) > self.commit {
            cx.cite(FOLLOWER_COMMIT);
            self.commit_through(commit.min(through), cx);
        }
        let missing = cx.stable().unlogged_commands(cx.me, through);
        if let Some((number, value)) = missing.first().copied().filter(|_| cx.config.forward) {
            cx.cite(FORWARD);
            cx.send(from, Message::Forward(number, value));
        }
    }

    /// Replaces all log entries after index `after` with `entries`.
    fn replace_entries(&self, after: u64, entries: Vec<LogEntry>, cx: &mut Cx<'_>) {
        let position = cx.stable().log_id(after).unwrap_or_default();
        let lines = entries.iter().map(LogEntry::summary).collect();
        if entries.iter().any(|it| matches!(it.item, EntryPayload::Members(_))) {
            cx.cite(LATEST_CONFIG);
        }
        cx.persist(Record::Log(after, entries));
        self.draw(cx);
        cx.output(LogOutput::Stored { after: position.into(), entries: lines });
    }

    /// Raises the commit index to `index`, and applies the entries up to it.
    fn commit_through(&mut self, index: u64, cx: &mut Cx<'_>) {
        if index <= self.commit {
            return;
        }
        self.commit = index;
        self.draw(cx);
        let through = cx.stable().log_id(index).unwrap_or_default().into();
        cx.output(LogOutput::committed(self.term, through));
        if cx.has_mutation(WHEN_APPLIED) && !matches!(self.role, Role::Leader(_)) {
            return cx.set_timer(Timer::Apply, cx.config.heartbeat_interval_ticks);
        }
        self.apply(cx);
    }

    fn apply(&mut self, cx: &mut Cx<'_>) {
        let (from, to) = (self.applied, self.commit);
        self.applied = to;
        cx.output_all(|stable| {
            let all = (1..=to).zip(&stable.log).skip(usize::try_from(from).unwrap_or(usize::MAX));
            all.map(|(slot, entry)| entry.to_output(slot)).collect::<Vec<_>>()
        });
    }
}

impl Protocol for MinimalRaft {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = Durable;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    /// Returns the initial stable state, in which the process has voted for the first leader in
    /// term 1.
    fn initial_storage(config: &Config, first: FirstBallot) -> Durable {
        Durable { term: first.epoch(), vote: Some(config.leader), ..Durable::default() }
    }

    fn ballot(&self) -> Ballot {
        self.term.into()
    }

    fn lemmas(config: &Config) -> Vec<Lemma<Self>> {
        let text = "a log that is as up to date as those of a majority has every committed entry";
        Vec::from_iter(config.changes.is_empty().then(|| {
            let members = config.members.clone();
            Lemma::new(text, move |all, _| has_leader_completeness(all, &members))
        }))
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let term = cx.stable().term;
        let mut new = Self { role: Role::Follower, term, commit: 0, applied: 0, reads: 0 };
        if cx.config.members.len() < cx.group.size() {
            let voters = cx.config.members.iter().collect();
            let members = Arc::new(Membership { voters, ..Membership::default() });
            cx.output(LogOutput::Members { slot: 0, members });
        }
        if cx.me == cx.config.leader && !cx.stable().led {
            cx.persist(Record::Led);
            new.role = Role::Leader(LeaderState::default());
            cx.output(LogOutput::leads(term));
            cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
            new.draw(cx);
            return new;
        }
        if cx.has_mutation(FORGETS_VOTE) {
            cx.persist(Record::Term(term, None));
        }
        if !cx.stable().log.is_empty() {
            let lines = cx.stable().log.iter().map(LogEntry::summary).collect();
            cx.output(LogOutput::Stored { after: LogId::default().into(), entries: lines });
        }
        new.reset_election_timer(cx);
        new.draw(cx);
        new
    }

    fn on_input(&mut self, input: LogRequest, cx: &mut Cx<'_>) {
        match input {
            LogRequest::Write(value) => {
                cx.persist(Record::OwnCommand(value));
                let number = cx.stable().own_commands.len() as u16;
                self.append(EntryPayload::Command(cx.me, number, value), cx);
            }
            LogRequest::Read => self.read(cx),
            LogRequest::Change(change) => self.request_change(|_| change, cx),
            LogRequest::Vary => self.request_change(leader::random_change, cx),
            LogRequest::Lead | LogRequest::Abandon(_) => {}
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        let term = match &message {
            Message::RequestVote(term, _)
            | Message::Vote(term)
            | Message::Append(term, ..)
            | Message::Accepted(term, _)
            | Message::Rejected(term, _)
            | Message::ConfirmLeader(term, _)
            | Message::LeaderConfirmed(term, _) => *term,
            Message::Forward(number, value) => {
                return self.append(EntryPayload::Command(from, *number, *value), cx);
            }
        };
        let retired = cx.has_mutation(RETIRES) && !is_member(u64::MAX, cx);
        let heeds_any_term =
            cx.has_mutation(ACCEPTS_STALE) && matches!(message, Message::Append(..));
        if retired || !(self.check_term(term, cx) || heeds_any_term) {
            return;
        }
        match message {
            Message::RequestVote(_, last) => self.on_request_vote(from, last, cx),
            Message::Vote(_) => self.on_vote(from, cx),
            Message::Append(_, before, entries, commit) => {
                self.on_append(from, (before, entries, commit), cx);
            }
            Message::Accepted(_, through) => self.on_accepted(from, through, cx),
            Message::Rejected(_, through) => self.on_rejected(from, through, cx),
            Message::ConfirmLeader(_, read) => cx.send(from, Message::LeaderConfirmed(term, read)),
            Message::LeaderConfirmed(_, read) => self.on_confirmed(from, read, cx),
            Message::Forward(..) => {}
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

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(
            &[READS, FORWARDING, QUORUMS],
            &["members", "change", "changes", "each"],
        )?;
        let n = u64::from(setup.group.n);
        let members = setup.number("members", n, 1, n)? as u16;
        Ok(Config {
            domain: setup.domain,
            leader: setup.special,
            members: (0..members).map(Process).chain([setup.special]).collect(),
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
