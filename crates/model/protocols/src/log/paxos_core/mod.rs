//! Multi-Paxos without anything that its safety does not need, and with disks that fail.
//!
//! Problem: replicated log. Source: Lamport 2001, 3; Chandra, Griesemer, Redstone 2007, 5.1 for
//! damaged disks. Resilience: safe with any number of crashes and restarts, lost and repeated
//! messages; applies all once a majority, n > 2f, is up and one leader is left alone.
//!
//! Each slot of the log is a Paxos of its own, and a leader does phase 1 once for all slots. A
//! process whose disk was damaged has forgotten what it promised and accepted. Nobody may count on
//! it any more: it only learns what is chosen.
//!
//! What differs: a run begins with a leader, p0, in the first ballot. Each command has a slot and a
//! message of its own. To vote again after a damage, a process would have to join as a new member,
//! which is left out here.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Data, Description, Domain, Faults, Group, Links, Parameter, Process,
    ProcessSet, Protocol, Request, Round, Search, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{Applied, Call, ReplicatedLog};

use crate::ballot::{Ballot, majority};
use crate::log::later_writes;
use alloc::string::String;

mod data;

pub use data::{Command, Config, Durable, Entry, Message, Record, Timer, Vote};

rules! {
    PREPARE = "1a": "no leader was heard for a while: choose a ballot larger than all seen, store \
        it, and ask all to promise it";
    PROMISE = "1b": "promise to reject smaller ballots, store that, and report what was accepted \
        in each slot";
    ADOPT = "2": "a majority has promised: lead; propose for each slot what was accepted in the \
        largest ballot, and a no-op where nothing was";
    ACCEPT = "2a": "the leader proposes a command for the next slot";
    ACCEPTED = "2b": "accept an entry, and store it, unless a larger ballot was promised";
    CHOSEN = "learn": "a majority has accepted the entry of a slot: it is chosen";
    HEARD = "commit": "what was accepted in the leader's ballot is chosen, up to the slot that the \
        leader names";
    BEAT = "beat": "the leader says that it is there, and repeats what is not chosen";
    ASK = "ask": "what is chosen is missing here: ask for it";
    TEACH = "teach": "send what is chosen to whoever asks";
    FORWARD = "forward": "send the leader a command that is not chosen";
    LEARNS = "damage": "the disk was damaged: promise and accept nothing any more, and only learn";
}

mutants! {
    VOTES_AGAIN = "votes-again" breaks LEARNS: "takes part again once it has seen that a slot is \
        chosen which was proposed after its return",
        "Chandra, Griesemer, Redstone 2007, 5.1; found by Michael et al. 2017";
    AT_ONCE = "votes-at-once" breaks LEARNS: "takes part as if nothing had been lost", "";
}

/// What a process does.
#[derive(Clone, Data)]
pub enum Role {
    /// It follows, or waits for a leader.
    Follower,
    /// It waits for promises: who has promised, and what was accepted in the largest ballot.
    Candidate(ProcessSet, BTreeMap<u64, Vote>),
    /// It leads: the next slot, and who has accepted what is not known to be chosen.
    Leader(u64, BTreeMap<u64, ProcessSet>),
}

/// Proposer, acceptor and learner in one.
#[derive(Clone, Data)]
pub struct PaxosCore {
    role: Role,
    /// The ballot that it leads or stands in, or that of the leader it heard last.
    ballot: Ballot,
    /// What is known to be chosen, from slot 1 on.
    chosen: Vec<Entry>,
    /// The first slot that was proposed after the last return; it is asked for where a disk was
    /// damaged.
    since: Option<u64>,
}

type Cx<'a> = Context<'a, PaxosCore>;

impl PaxosCore {
    /// Waits for a leader, for a random time.
    fn wait(&self, cx: &mut Cx<'_>) {
        let beats = 3 + u64::from(cx.choose(2 * u32::from(cx.group.n)));
        cx.set_timer(Timer::Election, beats * cx.config.beat_ticks);
    }

    fn through(&self) -> u64 {
        self.chosen.len() as u64
    }

    fn follow(&mut self, ballot: Ballot, cx: &mut Cx<'_>) {
        if matches!(self.role, Role::Leader(..)) {
            cx.cancel_timer(Timer::Heartbeat);
        }
        self.role = Role::Follower;
        self.ballot = ballot;
        self.wait(cx);
    }

    /// Asks for promises, if it may vote.
    fn stand(&mut self, cx: &mut Cx<'_>) {
        self.wait(cx);
        if cx.stable().learner {
            return;
        }
        cx.cite(PREPARE);
        let round = cx.stable().promised.max(self.ballot).round + 1;
        self.ballot = Ballot { round, proposer: cx.me };
        cx.persist(Record::Promised(self.ballot));
        self.role = Role::Candidate(ProcessSet::new(), BTreeMap::new());
        let after = self.through();
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::Prepare(self.ballot, after));
        }
        let votes = accepted_after(after, cx);
        self.on_promise(cx.me, votes, cx);
    }

    fn on_prepare(&mut self, from: Process, (ballot, after): (Ballot, u64), cx: &mut Cx<'_>) {
        if cx.stable().learner || ballot < cx.stable().promised {
            return;
        }
        cx.cite(PROMISE);
        if ballot > cx.stable().promised {
            cx.persist(Record::Promised(ballot));
            self.follow(ballot, cx);
        }
        let votes = accepted_after(after, cx);
        cx.send(from, Message::Promise(ballot, votes));
    }

    fn on_promise(&mut self, from: Process, votes: Vec<(u64, Vote)>, cx: &mut Cx<'_>) {
        let Role::Candidate(promised, best) = &mut self.role else { return };
        promised.insert(from);
        for (slot, vote) in votes {
            let known = best.entry(slot).or_default();
            if known.0 < vote.0 {
                *known = vote;
            }
        }
        if promised.len() < majority(cx.group) {
            return;
        }
        cx.cite(ADOPT);
        let best = core::mem::take(best);
        let first = self.through() + 1;
        let next = best.last_key_value().map_or(first, |(slot, _)| (*slot + 1).max(first));
        self.role = Role::Leader(next, BTreeMap::new());
        cx.cancel_timer(Timer::Election);
        cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
        for slot in first..next {
            let entry = best.get(&slot).and_then(|(_, entry)| entry.clone());
            self.propose(slot, entry, cx);
        }
        for (number, value) in self.missing(cx) {
            self.append(Command { client: cx.me, number, value }, cx);
        }
    }

    /// Asks all to accept an entry.
    fn propose(&mut self, slot: u64, entry: Entry, cx: &mut Cx<'_>) {
        cx.persist(Record::Accepted(self.ballot, slot, entry.clone()));
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::Accept(self.ballot, slot, entry.clone()));
        }
        self.on_accepted(cx.me, slot, cx);
    }

    /// Proposes a command for the next slot if it leads and has not proposed it.
    fn append(&mut self, command: Command, cx: &mut Cx<'_>) {
        let Role::Leader(next, _) = &mut self.role else { return };
        let entry = Some(command);
        let open = cx.stable().votes.range(self.chosen.len() as u64 + 1..);
        if self.chosen.contains(&entry) || open.into_iter().any(|(_, (_, one))| *one == entry) {
            return;
        }
        cx.cite(ACCEPT);
        let slot = *next;
        *next += 1;
        self.propose(slot, entry, cx);
    }

    fn on_accept(
        &mut self,
        from: Process,
        (ballot, slot): (Ballot, u64),
        entry: Entry,
        cx: &mut Cx<'_>,
    ) {
        if cx.stable().learner || ballot < cx.stable().promised {
            return;
        }
        cx.cite(ACCEPTED);
        if cx.stable().votes.get(&slot).is_none_or(|(held, _)| *held < ballot) {
            cx.persist(Record::Accepted(ballot, slot, entry));
        }
        self.follow(ballot, cx);
        cx.send(from, Message::Accepted(ballot, slot));
    }

    fn on_accepted(&mut self, from: Process, slot: u64, cx: &mut Cx<'_>) {
        let Role::Leader(_, accepted) = &mut self.role else { return };
        if slot <= self.chosen.len() as u64 {
            return;
        }
        accepted.entry(slot).or_default().insert(from);
        let is_chosen = |slot: &u64| {
            accepted.get(slot).is_some_and(|processes| processes.len() >= majority(cx.group))
        };
        let new: Vec<u64> = (self.chosen.len() as u64 + 1..).take_while(is_chosen).collect();
        accepted.retain(|slot, _| !new.contains(slot));
        for slot in &new {
            cx.cite(CHOSEN);
            let entry = cx.stable().votes.get(slot).and_then(|(_, entry)| entry.clone());
            self.learn(entry, cx);
        }
        if !new.is_empty() {
            self.tell(cx);
        }
    }

    /// Takes the entry of the next slot for chosen, and applies it. A command that was chosen
    /// before does nothing.
    fn learn(&mut self, entry: Entry, cx: &mut Cx<'_>) {
        let slot = self.through() + 1;
        let again = entry.is_some() && self.chosen.contains(&entry);
        cx.output(match entry.as_ref().filter(|_| !again) {
            None => Applied::Noop { slot },
            Some(Command { client, number, value }) => Applied::Command {
                slot,
                client: *client,
                number: u32::from(*number),
                payload: *value,
            },
        });
        self.chosen.push(entry);
    }

    /// Says that it leads, and what is chosen.
    fn tell(&self, cx: &mut Cx<'_>) {
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::Heartbeat(self.ballot, self.through()));
        }
    }

    fn on_heartbeat(&mut self, from: Process, ballot: Ballot, chosen: u64, cx: &mut Cx<'_>) {
        if ballot < cx.stable().promised.max(self.ballot) {
            return;
        }
        self.follow(ballot, cx);
        while self.through() < chosen {
            let next = cx.stable().votes.get(&(self.through() + 1));
            let Some((_, entry)) = next.filter(|(held, _)| *held == ballot) else { break };
            cx.cite(HEARD);
            self.learn(entry.clone(), cx);
        }
        let returns = cx.stable().learner && self.since.is_none();
        if self.through() < chosen || returns {
            cx.cite(ASK);
            cx.send(from, Message::Ask(cx.stable().boots, self.through()));
        }
        if let Some((number, value)) = self.missing(cx).first() {
            cx.cite(FORWARD);
            cx.send(from, Message::Forward(*number, *value));
        }
    }

    fn on_ask(&self, from: Process, (boots, after): (u32, u64), cx: &mut Cx<'_>) {
        let Role::Leader(next, _) = &self.role else { return };
        let Some(entries) = self.chosen.get(after as usize..) else { return };
        cx.cite(TEACH);
        cx.send(from, Message::Chosen(boots, after, entries.to_vec(), *next));
    }

    fn on_chosen(
        &mut self,
        (boots, after): (u32, u64),
        (entries, next): (Vec<Entry>, u64),
        cx: &mut Cx<'_>,
    ) {
        let known = self.through().saturating_sub(after) as usize;
        if after <= self.through() {
            entries.into_iter().skip(known).for_each(|entry| self.learn(entry, cx));
        }
        if !cx.stable().learner || boots != cx.stable().boots {
            return;
        }
        cx.cite(LEARNS);
        let since = *self.since.get_or_insert(next);
        if cx.is_flawed(VOTES_AGAIN) && self.through() >= since {
            cx.persist(Record::Votes);
        }
    }

    /// The own commands that are not known to be chosen, with their numbers.
    fn missing(&self, cx: &Cx<'_>) -> Vec<(u16, Value)> {
        let all = (1..).zip(cx.stable().own.iter().copied());
        let command = |number, value| Some(Command { client: cx.me, number, value });
        all.filter(|(number, value)| !self.chosen.contains(&command(*number, *value))).collect()
    }

    /// The heartbeat.
    fn beat(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(next, _) = &self.role else { return };
        cx.cite(BEAT);
        cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
        self.tell(cx);
        for slot in self.through() + 1..*next {
            let entry = cx.stable().votes.get(&slot).and_then(|(_, entry)| entry.clone());
            for other in cx.group.others(cx.me) {
                cx.send(other, Message::Accept(self.ballot, slot, entry.clone()));
            }
        }
    }
}

/// What was accepted after a slot.
fn accepted_after(slot: u64, cx: &Cx<'_>) -> Vec<(u64, Vote)> {
    let votes = cx.stable().votes.range(slot.saturating_add(1)..);
    votes.map(|(slot, vote)| (*slot, vote.clone())).collect()
}

impl Protocol for PaxosCore {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = Durable;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    /// Everybody has promised the first ballot.
    fn blank(config: &Config) -> Durable {
        let promised = Ballot { round: Round::FIRST, proposer: config.leader };
        Durable { promised, ..Durable::default() }
    }

    fn round(&self) -> u32 {
        self.ballot.round.0
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let again = cx.stable().boots > 0;
        cx.persist(Record::Boot(again && cx.config.damaged));
        if cx.stable().learner && cx.is_flawed(AT_ONCE) {
            cx.persist(Record::Votes);
        }
        let ballot = cx.stable().promised;
        let mut new = Self { role: Role::Follower, ballot, chosen: Vec::new(), since: None };
        if !again && cx.me == cx.config.leader {
            new.role = Role::Leader(1, BTreeMap::new());
            cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
        } else {
            new.wait(cx);
        }
        new
    }

    fn on_input(&mut self, input: Call, cx: &mut Cx<'_>) {
        let Call::Write(value) = input else { return };
        cx.persist(Record::Own(value));
        let number = cx.stable().own.len() as u16;
        self.append(Command { client: cx.me, number, value }, cx);
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Prepare(ballot, after) => self.on_prepare(from, (ballot, after), cx),
            Message::Promise(ballot, votes) if ballot == self.ballot => {
                self.on_promise(from, votes, cx);
            }
            Message::Accept(ballot, slot, entry) => {
                self.on_accept(from, (ballot, slot), entry, cx);
            }
            Message::Accepted(ballot, slot) if ballot == self.ballot => {
                self.on_accepted(from, slot, cx);
            }
            Message::Promise(..) | Message::Accepted(..) => {}
            Message::Heartbeat(ballot, chosen) => self.on_heartbeat(from, ballot, chosen, cx),
            Message::Ask(boots, after) => self.on_ask(from, (boots, after), cx),
            Message::Chosen(boots, after, entries, next) => {
                self.on_chosen((boots, after), (entries, next), cx);
            }
            Message::Forward(number, value) => {
                self.append(Command { client: from, number, value }, cx);
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match timer {
            Timer::Election => self.stand(cx),
            Timer::Heartbeat => self.beat(cx),
        }
    }

    fn describe() -> Description {
        Description {
            form_of: Some("multi-paxos"),
            aliases: &["paxos-made-live"],
            title: "the rules of Multi-Paxos that its safety rests on, with disks that may be \
                damaged",
            source: "Lamport 2001, 3; Chandra, Griesemer, Redstone 2007, 5.1",
            notes: "A run begins with p0 as the leader of the first ballot. With --set \
                disks=damaged a restart loses all promises and votes, and the process only learns \
                from then on. --set each=TIMES says how often each process proposes its value.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            default_search: Some(Search::LEADER),
            bound: Bound::HALF,
            rounds: "2 delays a command",
            messages: "3(n-1) a command",
            special: Some("leader"),
            parameters: &[DISKS],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("multi-paxos-core")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.only_or(&[DISKS], &["each"])?;
        Ok(Config {
            domain: setup.domain,
            leader: setup.special,
            damaged: setup.word(&DISKS)? == "damaged",
            times: setup.number("each", 1, 0, 1 << 10)?,
            beat_ticks: 2 * setup.delay_ticks + 1,
        })
    }

    fn requests(setup: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Call>> {
        later_writes(config.times, setup, inputs)
    }

    /// Each election is left alone with a chance of more than a half: of sixteen, one was.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        16 * (4 + 2 * u64::from(group.n)) * config.beat_ticks
    }
}

const DISKS: Parameter = Parameter {
    key: "disks",
    words: &["kept", "damaged"],
    text: "damaged: whoever restarts has lost what it promised and accepted, and knows it",
};

/// What it keeps in any case.
const SAFE: &[&str] =
    &["log-agreement", "exactly-once", "in-order", "durability", "linearizability", "integrity"];

fn claims() -> Vec<Claim> {
    let safe = |requirement: &&'static str| {
        Claim::new(requirement, Faults::Crash, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
            .with_restarts()
    };
    let applied = Claim::new("termination", Faults::Crash, Bound::HALF)
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .with_restarts()
        .unless(&[("disks", "damaged")])
        .breaks(&[(2, 1), (4, 2)]);
    SAFE.iter().map(safe).chain([applied]).collect()
}
