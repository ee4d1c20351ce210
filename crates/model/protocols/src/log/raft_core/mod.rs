//! Raft without anything that its safety does not need: small enough to search every run.
//!
//! Problem: replicated log. Source: Ongaro, Ousterhout 2014, figure 2 (rules named by sections);
//! Ongaro 2014, the thesis (sections with a T). Resilience: safe with any number of crashes and
//! restarts, lost and repeated messages, as long as disks remember; applies all once a majority,
//! n > 2f, is up and one leader is left alone.
//!
//! A majority elects a leader for a term, and votes only for a log that is at least as up to date
//! as its own. A leader commits an entry of its own term once a majority has stored it. The two
//! majorities share a process, so later leaders have the entry.
//!
//! What differs: a run begins with a leader, p0, in term 1. A leader has no nextIndex: it sends
//! each entry once, and a heartbeat has all that a follower has not confirmed. A new leader sends
//! its last entry again in place of an empty message. It adds an empty entry only if something
//! waits for an entry of its term, with the next heartbeat. There are no pre-votes and no
//! snapshots.

use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

use crate::log::raft::{Step, changes};
use crate::log::{SAFE, safe};
use alloc::string::String;
use quorate_kernel::{
    Bound, Claim, Context, Data, Description, Domain, Faults, Group, Links, Parameter, Process,
    ProcessSet, Protocol, Request, Search, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{Applied, Call, Change, ReplicatedLog};

mod data;
mod leader;

pub use data::{Config, Durable, Entry, Item, Message, Place, Record, Timer};

rules! {
    TERM = "5.1": "a message has a later term: store that term, and become a follower; one of an \
        earlier term is ignored";
    STAND = "5.2 stand": "no leader was heard for a while: begin a new term, vote for oneself, \
        store both, and ask the others for their votes";
    VOTE = "5.2 vote": "vote once in a term, for a log that is at least as up to date as the own \
        one (5.4.1), or as what is committed of that after the own removal; store the vote before \
        answering";
    LEAD = "5.2 lead": "votes of a quorum: lead";
    APPEND = "5.3 append": "the leader adds a command to its log, and sends it to the others";
    STORE = "5.3 store": "the entry before the new ones is the leader's too: delete entries only \
        from the first that differs, store the new ones, and say how far they reach";
    REFUSE = "5.3 refuse": "the entry before the new ones is another: store nothing, and say up to \
        which index the logs may be the same";
    BACK = "5.3 back": "a follower has refused: send it what follows the index that it named";
    COMMIT = "5.4.2 commit": "a quorum has stored an entry of the leader's own term: it is \
        committed, with all before it";
    HEARD = "5.3 heard": "a follower commits what the leader has committed, up to the last entry \
        of the message";
    BEAT = "5.2 beat": "the leader repeats what was not confirmed; if something waits for an entry \
        of its own term, it adds an empty one (8)";
    FORWARD = "8 forward": "whoever hears the leader sends it a command that is not in the log";
    READ = "T6.4 read": "a read arrives at the leader: ask all whether it still leads";
    ANSWER = "T6.4 answer": "a quorum has answered, and all entries of earlier terms are \
        committed: answer the read";
    CHANGE = "T4.1 change": "the members change by an entry of the log, one at a time; the leader \
        begins once the last change and an entry of its own term are committed";
    ACTIVE = "6 members": "the last members in the log count, committed or not; a process that \
        is none of them may stand until that is committed (T4.2.2)";
}

mutants! {
    FORGETS = "forgets-vote" breaks VOTE: "has forgotten in a restart for whom it voted",
        "raft.tla, a counterexample that was offered in 2016";
    TWICE = "counts-twice" breaks LEAD: "counts a vote as often as it arrives",
        "Coyote, the sample with a known error";
    ANY_TERM = "any-term" breaks COMMIT: "commits entries of earlier terms by counting copies",
        "Ongaro, Ousterhout 2014, figure 8; CCF, in Howard and others 2025";
    TOO_SOON = "reads-before-term" breaks ANSWER: "answers reads before the entries of earlier \
        terms are committed", "etcd 7331";
    AT_ONCE = "reads-at-once" breaks READ: "answers a read without asking whether it still leads",
        "Ongaro 2014, 6.4";
    BEFORE_TERM = "change-before-term" breaks CHANGE: "changes the members before an entry of its \
        own term is committed", "Ongaro 2014, 4.1; corrected by Ongaro 2015";
    WHEN_APPLIED = "members-when-applied" breaks ACTIVE, CHANGE: "goes by the last members that it \
        has applied, and changes them again once it has applied the last change", "etcd 11284";
    RESTS_OUT = "rests-outside" breaks ACTIVE: "does not stand once its own log leaves it out, \
        committed or not", "Hoch 2014, raft-dev";
    RETIRES = "retires-early" breaks ACTIVE: "answers nobody once its own log leaves it out, \
        committed or not", "CCF, in Howard and others 2025";
    KEEPS_OUT = "refuses-when-removed" breaks VOTE: "refuses its vote after its own removal too if \
        it has more entries, although nobody needs these and others need the vote",
        "CCF issue 2456";
    UNION = "union" breaks ACTIVE: "needs one majority of all members of the configurations that \
        count, and not one of each", "CCF, in Howard and others 2025";
    TAKES_END = "refusal-confirms" breaks REFUSE, BACK: "names the end of its log when it refuses, \
        and the leader takes that for confirmed", "CCF, in Howard and others 2025";
    CUTS = "cuts" breaks STORE: "deletes all that follows the entries of a message",
        "CCF, in Howard and others 2025";
    ANSWERS_END = "answers-end" breaks STORE: "confirms its whole log, and not what the message \
        reaches", "CCF, in Howard and others 2025";
    BY_POSITION = "commits-by-position" breaks HEARD: "commits its own entries up to the leader's \
        commit index before it compares the logs", "MongoDB; Schultz 2019";
}

/// What a process does in its term.
#[derive(Clone, Data)]
pub enum Role {
    /// It follows, or waits for a leader.
    Follower,
    /// It asks for votes.
    Candidate(ProcessSet),
    /// It leads.
    Leader(Leadership),
}

/// What a leader knows of the others.
#[derive(Clone, Default, Data)]
pub struct Leadership {
    /// Through which index each other process has the leader's log.
    pub confirmed: BTreeMap<Process, u64>,
    /// The reads that are not answered, with the processes that have confirmed the leader since.
    pub reads: BTreeMap<u16, ProcessSet>,
    /// The change of the members that waits.
    pub wish: Option<Change>,
}

/// One process.
#[derive(Clone, Data)]
pub struct RaftCore {
    role: Role,
    /// The term, for pictures.
    term: u32,
    /// Through which index all is committed, and applied.
    commit: u64,
    applied: u64,
    /// The number of reads that it was asked for.
    reads: u16,
}

type Cx<'a> = Context<'a, RaftCore>;

/// The configurations that count, with their indices; the last one is the latest.
fn active<'c>(process: &RaftCore, cx: &'c Cx<'_>) -> Vec<(u64, &'c ProcessSet)> {
    let known = if cx.is_flawed(WHEN_APPLIED) { process.applied } else { u64::MAX };
    let mut all = vec![(0, &cx.config.members)];
    for (entry, index) in cx.stable().log.iter().zip(1..=known) {
        if let Item::Members(members) = &entry.item {
            all.push((index, members));
        }
    }
    let committed = all.iter().rposition(|(index, _)| *index <= process.commit).unwrap_or(0);
    let first = if cx.config.each { committed } else { all.len() - 1 };
    all.split_off(first)
}

/// True if the process is a member by the last configuration in its log through an index.
fn is_member(through: u64, cx: &Cx<'_>) -> bool {
    let members = cx.stable().members(through).map_or(&cx.config.members, |(_, members)| members);
    members.contains(cx.me)
}

/// True if these processes are a quorum.
fn is_quorum(process: &RaftCore, those: &ProcessSet, cx: &Cx<'_>) -> bool {
    let majority = |members: &ProcessSet| {
        2 * members.iter().filter(|p| those.contains(*p)).count() > members.len()
    };
    let active = active(process, cx);
    if cx.is_flawed(UNION) {
        return majority(&active.iter().flat_map(|(_, members)| members.iter()).collect());
    }
    active.iter().all(|(_, members)| majority(members))
}

impl RaftCore {
    /// Waits for a leader, for a random time.
    fn wait(&self, cx: &mut Cx<'_>) {
        let beats = 3 + u64::from(cx.choose(2 * u32::from(cx.group.n)));
        cx.set_timer(Timer::Election, beats * cx.config.beat_ticks);
    }

    /// Enters the term of a message; false if that is an earlier one.
    fn heeds(&mut self, term: u32, cx: &mut Cx<'_>) -> bool {
        if term > self.term {
            cx.cite(TERM);
            cx.persist(Record::Term(term, None));
            self.term = term;
            self.follow(cx);
        }
        term == self.term
    }

    fn follow(&mut self, cx: &mut Cx<'_>) {
        if matches!(self.role, Role::Leader(_)) {
            cx.cancel_timer(Timer::Heartbeat);
            self.wait(cx);
        }
        self.role = Role::Follower;
    }

    /// Stands for election, if it is a member by the latest configuration or by the last one that
    /// it knows to be committed.
    fn stand(&mut self, cx: &mut Cx<'_>) {
        self.wait(cx);
        let was = !cx.is_flawed(RESTS_OUT) && is_member(self.commit, cx);
        if !was && !is_member(u64::MAX, cx) {
            return;
        }
        cx.cite(STAND);
        self.term = self.term.saturating_add(1);
        cx.persist(Record::Term(self.term, Some(cx.me)));
        self.role = Role::Candidate(ProcessSet::new());
        let last = cx.stable().last();
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::RequestVote(self.term, last));
        }
        self.on_vote(cx.me, cx);
    }

    fn on_request_vote(&mut self, from: Process, last: Place, cx: &mut Cx<'_>) {
        let Durable { vote, .. } = cx.stable();
        // Others need the vote of a removed process until they know that it is removed.
        let member = is_member(self.commit, cx) || is_member(u64::MAX, cx);
        let removed = cx.config.each && !member && !cx.is_flawed(KEEPS_OUT);
        let own = if removed { cx.stable().place(self.commit) } else { None };
        if vote.is_some_and(|voted| voted != from) || last < own.unwrap_or(cx.stable().last()) {
            return;
        }
        cx.cite(VOTE);
        if vote.is_none() {
            cx.persist(Record::Term(self.term, Some(from)));
        }
        self.wait(cx);
        cx.send(from, Message::Vote(self.term));
    }

    fn on_vote(&mut self, from: Process, cx: &mut Cx<'_>) {
        let Role::Candidate(votes) = &mut self.role else { return };
        let mut others = cx.group.processes().filter(|p| !votes.contains(*p));
        let counted =
            if cx.is_flawed(TWICE) && votes.contains(from) { others.next() } else { None };
        votes.insert(counted.unwrap_or(from));
        let votes = votes.clone();
        if is_quorum(self, &votes, cx) {
            cx.cite(LEAD);
            self.lead(cx);
        }
    }

    fn on_append(
        &mut self,
        from: Process,
        (before, entries, commit): (Place, Vec<Entry>, u64),
        cx: &mut Cx<'_>,
    ) {
        self.follow(cx);
        self.wait(cx);
        let last = cx.stable().last().index;
        if cx.is_flawed(BY_POSITION) {
            self.commit_through(commit.min(last), cx);
        }
        if cx.stable().place(before.index) != Some(before) {
            cx.cite(REFUSE);
            let through = last.min(before.index.saturating_sub(1));
            let through = if cx.is_flawed(TAKES_END) { last } else { through };
            return cx.send(from, Message::Rejected(self.term, through));
        }
        cx.cite(STORE);
        let through = before.index.saturating_add(entries.len() as u64);
        let own = cx.stable().log.iter().skip(usize::try_from(before.index).unwrap_or(usize::MAX));
        let same = own.zip(&entries).take_while(|(own, new)| own.term == new.term).count();
        if same < entries.len() || (cx.is_flawed(CUTS) && last > through) {
            self.put(before.index + same as u64, entries[same..].to_vec(), cx);
        }
        let end = cx.stable().last().index;
        let confirmed = if cx.is_flawed(ANSWERS_END) { end } else { through };
        cx.send(from, Message::Accepted(self.term, confirmed));
        if commit.min(through) > self.commit {
            cx.cite(HEARD);
            self.commit_through(commit.min(through), cx);
        }
        let missing = cx.stable().missing(cx.me, through);
        if let Some((number, value)) = missing.first().copied().filter(|_| cx.config.forward) {
            cx.cite(FORWARD);
            cx.send(from, Message::Forward(number, value));
        }
    }

    /// Puts entries into the log after an index, in the place of all that stands there.
    fn put(&self, after: u64, entries: Vec<Entry>, cx: &mut Cx<'_>) {
        let place = cx.stable().place(after).unwrap_or_default();
        let lines = entries.iter().map(Entry::line).collect();
        cx.persist(Record::Log(after, entries));
        cx.output(Applied::Stored { after: place.into(), lines });
    }

    /// Takes all through an index for committed, and applies it.
    fn commit_through(&mut self, index: u64, cx: &mut Cx<'_>) {
        if index <= self.commit {
            return;
        }
        self.commit = index;
        let through = cx.stable().place(index).unwrap_or_default().into();
        cx.output(Applied::Committed { term: self.term, through });
        if cx.is_flawed(WHEN_APPLIED) && !matches!(self.role, Role::Leader(_)) {
            return cx.set_timer(Timer::Apply, cx.config.beat_ticks);
        }
        self.apply(cx);
    }

    fn apply(&mut self, cx: &mut Cx<'_>) {
        let (from, to) = (self.applied, self.commit);
        self.applied = to;
        cx.output_all(|stable| {
            let all = (1..=to).zip(&stable.log).skip(usize::try_from(from).unwrap_or(usize::MAX));
            all.map(|(slot, entry)| entry.applied(slot)).collect::<Vec<_>>()
        });
    }
}

impl Protocol for RaftCore {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = Durable;

    const PAST: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    /// Everybody has voted for the first leader.
    fn blank(config: &Config) -> Durable {
        Durable { term: 1, vote: Some(config.leader), ..Durable::default() }
    }

    fn round(&self) -> u32 {
        self.term
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let term = cx.stable().term;
        let mut new = Self { role: Role::Follower, term, commit: 0, applied: 0, reads: 0 };
        if cx.me == cx.config.leader && !cx.stable().led {
            cx.persist(Record::Led);
            new.role = Role::Leader(Leadership::default());
            cx.output(Applied::Leads { term });
            cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
            return new;
        }
        if cx.is_flawed(FORGETS) {
            cx.persist(Record::Term(term, None));
        }
        if !cx.stable().log.is_empty() {
            let lines = cx.stable().log.iter().map(Entry::line).collect();
            cx.output(Applied::Stored { after: Place::default().into(), lines });
        }
        new.wait(cx);
        new
    }

    fn on_input(&mut self, input: Call, cx: &mut Cx<'_>) {
        match input {
            Call::Write(value) => {
                cx.persist(Record::Own(value));
                let number = cx.stable().own.len() as u16;
                self.append(Item::Command(cx.me, number, value), cx);
            }
            Call::Read => self.read(cx),
            Call::Change(change) => {
                if let Role::Leader(lead) = &mut self.role {
                    lead.wish = Some(change);
                    self.change(cx);
                }
            }
            Call::Lead | Call::Vary => {}
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        let term = match &message {
            Message::RequestVote(term, _)
            | Message::Vote(term)
            | Message::Append(term, ..)
            | Message::Accepted(term, _)
            | Message::Rejected(term, _)
            | Message::Confirm(term, _)
            | Message::Confirmed(term, _) => *term,
            Message::Forward(number, value) => {
                return self.append(Item::Command(from, *number, *value), cx);
            }
        };
        let retired = cx.is_flawed(RETIRES) && !is_member(u64::MAX, cx);
        if retired || !self.heeds(term, cx) {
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
            Message::Confirm(_, read) => cx.send(from, Message::Confirmed(term, read)),
            Message::Confirmed(_, read) => self.on_confirmed(from, read, cx),
            Message::Forward(..) => {}
        }
    }

    /// What is of an earlier term; and of this one what counts only for who leads in it or stands,
    /// which nobody does twice.
    fn is_past(&self, from: Process, message: &Message) -> bool {
        let lead = if let Role::Leader(lead) = &self.role { Some(lead) } else { None };
        let (term, counts) = match message {
            Message::RequestVote(term, _)
            | Message::Append(term, ..)
            | Message::Confirm(term, _) => (term, true),
            Message::Vote(term) => (term, matches!(self.role, Role::Candidate(_))),
            Message::Rejected(term, _) => (term, lead.is_some()),
            Message::Accepted(term, through) => {
                let known = |lead: &Leadership| lead.confirmed.get(&from).copied().unwrap_or(0);
                (term, lead.is_some_and(|lead| known(lead) < *through))
            }
            Message::Confirmed(term, read) => {
                (term, lead.is_some_and(|lead| lead.reads.contains_key(read)))
            }
            Message::Forward(..) => return false,
        };
        *term < self.term || (*term == self.term && !counts)
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match timer {
            Timer::Election => self.stand(cx),
            Timer::Heartbeat => self.beat(cx),
            Timer::Apply => self.apply(cx),
        }
    }

    fn describe() -> Description {
        Description {
            form_of: Some("raft"),
            aliases: &["raft-figure-2"],
            title: "the rules of Raft that its safety rests on, small enough to search every run",
            source: "Ongaro, Ousterhout 2014, figure 2; Ongaro 2014 (thesis), 4 and 6.4",
            notes: "A run begins with p0 as the leader of term 1. With --set members=N the first N \
                processes are the members; change= says which changes are asked for, as in raft, \
                and each=TIMES how often each process proposes its value. A process that does not \
                lead ignores reads and changes. The mutants are errors that were published: \
                `quorate errata` tells their stories.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            default_search: Some(Search::LEADER),
            bound: Bound::HALF,
            rounds: "2 delays a command",
            messages: "2(n-1) a command; 2(n-1) a heartbeat and an election",
            special: Some("leader"),
            parameters: &[READS, FORWARDING, QUORUMS],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("raft-core")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.only_or(&[READS, FORWARDING, QUORUMS], &["members", "change", "changes", "each"])?;
        let n = u64::from(setup.group.n);
        let members = setup.number("members", n, 1, n)? as u16;
        Ok(Config {
            domain: setup.domain,
            leader: setup.special,
            members: (0..members).map(Process).chain([setup.special]).collect(),
            each: setup.word(&QUORUMS)? == "each",
            forward: setup.word(&FORWARDING)? == "yes",
            times: setup.number("each", 1, 0, 1 << 10)?,
            reads: setup.word(&READS)? == "yes",
            changes: changes(setup, members, setup.delay_ticks)?,
            beat_ticks: 2 * setup.delay_ticks + 1,
        })
    }

    /// The first comes a delay after the start: a search may then put it anywhere.
    fn requests(setup: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Call>> {
        let asked = |call: &dyn Fn(Value) -> Call, delays: u64| {
            let all = Request::at_once(inputs.iter().map(|input| input.map(call)));
            let later = move |request| Request { at_ticks: delays * setup.delay_ticks, ..request };
            all.into_iter().map(later).collect::<Vec<_>>()
        };
        let mut all: Vec<_> =
            (1..=config.times).flat_map(|time| asked(&Call::Write, time)).collect();
        if config.reads {
            all.extend(asked(&|_| Call::Read, config.times + 1));
        }
        all.extend(config.changes.iter().map(Step::request));
        all
    }

    /// Each election is left alone with a chance of more than a half: of sixteen, one was.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        16 * (4 + 2 * u64::from(group.n)) * config.beat_ticks
    }
}

const READS: Parameter = Parameter {
    key: "reads",
    words: &["no", "yes"],
    text: "yes: every process that proposes is asked for a read too, and answers it if it leads",
};

const FORWARDING: Parameter = Parameter {
    key: "forward",
    words: &["yes", "no"],
    text: "no: a command waits until its own process leads, which leaves fewer states to search",
};

const QUORUMS: Parameter = Parameter {
    key: "quorums",
    words: &["last", "each"],
    text: "last: the last configuration in the log counts, and one member at a time comes or goes; \
        each: every configuration from the last committed one on needs a majority, and any number \
        may come and go",
};

fn claims() -> Vec<Claim> {
    let applied = Claim::new("termination", Faults::Crash, Bound::HALF)
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .with_restarts()
        .unless(&[("change", ""), ("forward", "no")])
        .breaks(&[(2, 1), (4, 2)]);
    safe(SAFE).into_iter().chain([applied]).collect()
}
