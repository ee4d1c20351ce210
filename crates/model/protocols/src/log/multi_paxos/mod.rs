//! Multi-Paxos reduced to the rules that its safety needs, with disks that can be corrupted.
//!
//! Problem: replicated log. Source: Lamport 2001, 3; Chandra, Griesemer, Redstone 2007, 5.1 for
//! corrupted disks. Resilience: safe with any number of crashes and restarts, and with lost and
//! duplicated messages; live once a majority (n > 2f) is up and one leader is uncontended.
//!
//! Each slot of the log is an instance of Paxos, and a leader runs phase 1 once for all slots. A
//! process whose disk was corrupted has lost its promises and votes. It must no longer count
//! towards a quorum, so it becomes a learner.
//!
//! What differs: a run starts with p0 as the leader of the first ballot. Each command has its own
//! slot and message. To vote again after a corruption, a process would have to join as a new
//! member, which is not modelled.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_kernel::{
    Ballot, Bound, Claim, Context, Data, DefaultSearch, Description, Domain, Faults, FirstBallot,
    Group, Links, Parameter, Process, ProcessSet, ProofBounds, Protocol, Request, Setup, Timing,
    Value, mutants, rules,
};
use quorate_problems::{LogOutput, LogRequest, ReplicatedLog};

use crate::log::delayed_writes;
use crate::quorum::majority;
use alloc::string::String;

mod data;

pub use data::{Command, Config, Durable, Message, Record, SlotContent, Timer, Vote};

rules! {
    PREPARE = "1a": "If no leader was heard for a while, then choose a ballot above all that you \
        have seen, store it, and ask all to promise it.";
    PROMISE = "1b": "If no larger ballot was promised, then store a promise to reject smaller \
        ballots, and report what you accepted in each slot, and in which ballot.";
    ADOPT = "2": "If a majority has promised, then lead. For each slot, propose the entry that was \
        accepted in the largest ballot, or a no-op if there is none.";
    ACCEPT = "2a": "If the leader gets a command, then it proposes the command for the next slot.";
    ACCEPTED = "2b": "If no larger ballot was promised, then raise your promise to this ballot, \
        accept the entry, and store it with the ballot.";
    CHOSEN = "learn": "If a majority has accepted the entry of a slot in one ballot, then that \
        entry is chosen.";
    FOLLOWER_COMMIT = "commit": "If the leader names a slot as chosen, then the entries that you \
        accepted in its ballot are chosen up to that slot.";
    HEARTBEAT = "beat": "The leader sends heartbeats, and retransmits the proposals that are not \
        chosen yet.";
    CATCH_UP = "ask": "If you lack entries that are chosen, then ask the leader for them.";
    SEND_CHOSEN = "teach": "If a process asks for chosen entries, then send them.";
    FORWARD = "forward": "If a command of yours is not chosen yet, then send it to the leader.";
    LEARNER_ONLY = "damage": "If your disk was damaged, then never promise or accept again, and \
        only learn.";
}

mutants! {
    HALF_QUORUM = "half-quorum" breaks CHOSEN: "calls a value chosen with one process fewer than a \
        majority", "";
    IGNORES_REPORT = "ignores-report" breaks ADOPT: "proposes its own commands in slots for which \
        others were reported", "";
    LOWEST_BALLOT = "lowest-ballot" breaks ADOPT: "proposes what was accepted in the smallest \
        ballot that was reported", "";
    REPORTS_NOTHING = "reports-nothing" breaks PROMISE: "promises but reports nothing that it \
        accepted, as after the loss of its disk", "Michael et al. 2017, on recovery without a disk";
    HEEDS_SMALLER = "heeds-smaller" breaks ACCEPTED: "accepts a ballot although a larger one was \
        promised", "";
    ANY_BALLOT = "any-ballot" breaks FOLLOWER_COMMIT: "calls a value chosen that it accepted in \
        any earlier ballot", "";
    APPLIES_AGAIN = "applies-again" breaks ACCEPT, CHOSEN: "proposes and applies a command each \
        time that it is sent", "";
    VOTES_AGAIN = "votes-again" breaks LEARNER_ONLY: "takes part again once it has seen that a \
        slot is chosen which was proposed after its return",
        "Chandra, Griesemer, Redstone 2007, 5.1; found by Michael et al. 2017";
    VOTES_AT_ONCE = "votes-at-once" breaks LEARNER_ONLY: "takes part as if nothing had been lost",
        "";
}

/// The role of a process in Multi-Paxos: follower, candidate or leader.
#[derive(Clone, Data)]
pub enum Role {
    /// The process follows a leader, or waits for one.
    Follower,
    /// The process is a candidate in Paxos phase 1. Holds the processes that have promised, and the
    /// highest-ballot vote reported for each slot.
    Candidate(ProcessSet, BTreeMap<u64, Vote>),
    /// The process is the leader. Holds the next free slot, and the acceptors of each slot that is
    /// not yet known to be chosen.
    Leader(u64, BTreeMap<u64, ProcessSet>),
}

/// A process of Multi-Paxos, which is proposer, acceptor and learner.
#[derive(Clone, Data)]
pub struct MultiPaxos {
    role: Role,
    /// The process's own ballot while it leads or campaigns; otherwise that of the leader or
    /// candidate that it last followed. After a start, it is the promised ballot.
    ballot: Ballot,
    /// The entries known to be chosen, from slot 1 on.
    chosen: Vec<SlotContent>,
    /// After a restart with a corrupted disk, the leader's next free slot, as its first reply to a
    /// catch-up request reported it; otherwise `None`. Only a mutant votes again once that slot is
    /// chosen.
    rejoin_slot: Option<u64>,
}

type Cx<'a> = Context<'a, MultiPaxos>;

impl MultiPaxos {
    /// Sets the election timer to a random timeout.
    fn reset_election_timer(&self, cx: &mut Cx<'_>) {
        let intervals = 3..=2 + 2 * u64::from(cx.group.n);
        cx.set_timer_between(Timer::Election, intervals, cx.config.heartbeat_interval_ticks);
    }

    fn commit_index(&self) -> u64 {
        self.chosen.len() as u64
    }

    /// Follows the leader of a ballot, and promises that ballot if it is new. So not even a restart
    /// takes the process back to an earlier one.
    fn follow(&mut self, ballot: Ballot, cx: &mut Cx<'_>) {
        if ballot > cx.stable().promised && !cx.stable().learner {
            cx.persist(Record::Promised(ballot));
        }
        if matches!(self.role, Role::Leader(..)) {
            cx.cancel_timer(Timer::Heartbeat);
        }
        self.role = Role::Follower;
        self.ballot = ballot;
        self.reset_election_timer(cx);
    }

    /// Starts phase 1 with a new ballot, unless this process is only a learner.
    fn campaign(&mut self, cx: &mut Cx<'_>) {
        self.reset_election_timer(cx);
        if cx.stable().learner {
            return;
        }
        cx.cite(PREPARE);
        self.ballot = cx.ballot_above(cx.stable().promised.max(self.ballot));
        cx.persist(Record::Promised(self.ballot));
        self.role = Role::Candidate(ProcessSet::new(), BTreeMap::new());
        let after = self.commit_index();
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
            self.follow(ballot, cx);
        }
        let votes =
            if cx.has_mutation(REPORTS_NOTHING) { Vec::new() } else { accepted_after(after, cx) };
        cx.send(from, Message::Promise(ballot, votes));
    }

    fn on_promise(&mut self, from: Process, votes: Vec<(u64, Vote)>, cx: &mut Cx<'_>) {
        let Role::Candidate(promised, best) = &mut self.role else { return };
        promised.insert(from);
        for (slot, vote) in votes {
            let known = best.entry(slot).or_insert_with(|| vote.clone());
            let is_better =
                if cx.has_mutation(LOWEST_BALLOT) { vote.0 < known.0 } else { vote.0 > known.0 };
            if is_better {
                *known = vote;
            }
        }
        if promised.len() < majority(cx.group) {
            return;
        }
        cx.cite(ADOPT);
        if cx.has_mutation(IGNORES_REPORT) {
            best.clear();
        }
        let best = core::mem::take(best);
        let first = self.commit_index() + 1;
        let next = best.last_key_value().map_or(first, |(slot, _)| (*slot + 1).max(first));
        self.role = Role::Leader(next, BTreeMap::new());
        cx.cancel_timer(Timer::Election);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        for slot in first..next {
            let entry = best.get(&slot).and_then(|(_, entry)| entry.clone());
            self.propose(slot, entry, cx);
        }
        for (number, value) in self.unchosen_commands(cx) {
            self.append(Command { client: cx.me, number, value }, cx);
        }
    }

    /// Accepts `entry` in `slot` locally, and sends phase 2a to the others.
    fn propose(&mut self, slot: u64, entry: SlotContent, cx: &mut Cx<'_>) {
        cx.persist(Record::Accepted(self.ballot, slot, entry.clone()));
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::Accept(self.ballot, slot, entry.clone()));
        }
        self.on_accepted(cx.me, slot, cx);
    }

    /// Proposes `command` in the next slot, if this process is the leader and has not already
    /// proposed it. The client's command before it must be chosen: the next leader could replace an
    /// open one with a no-op.
    fn append(&mut self, command: Command, cx: &mut Cx<'_>) {
        let Role::Leader(next, _) = &mut self.role else { return };
        let precedes =
            |it: &Command| it.client == command.client && it.number == command.number - 1;
        if command.number > 1 && !self.chosen.iter().flatten().any(precedes) {
            return;
        }
        let entry = Some(command);
        let open = cx.stable().votes.range(self.chosen.len() as u64 + 1..);
        let is_known =
            self.chosen.contains(&entry) || open.into_iter().any(|(_, (_, one))| *one == entry);
        if is_known && !cx.has_mutation(APPLIES_AGAIN) {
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
        entry: SlotContent,
        cx: &mut Cx<'_>,
    ) {
        let is_stale = ballot < cx.stable().promised;
        if cx.stable().learner || (is_stale && !cx.has_mutation(HEEDS_SMALLER)) {
            return;
        }
        cx.cite(ACCEPTED);
        if cx.stable().votes.get(&slot).is_none_or(|(vote_ballot, _)| *vote_ballot < ballot) {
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
        let quorum =
            if cx.has_mutation(HALF_QUORUM) { majority(cx.group) - 1 } else { majority(cx.group) };
        let is_chosen =
            |slot: &u64| accepted.get(slot).is_some_and(|processes| processes.len() >= quorum);
        let new: Vec<u64> = (self.chosen.len() as u64 + 1..).take_while(is_chosen).collect();
        accepted.retain(|slot, _| !new.contains(slot));
        for slot in &new {
            cx.cite(CHOSEN);
            let entry = cx.stable().votes.get(slot).and_then(|(_, entry)| entry.clone());
            self.learn(entry, cx);
        }
        if !new.is_empty() {
            self.send_heartbeats(cx);
        }
    }

    /// Records `entry` as chosen in the next slot and applies it. A duplicate command is a no-op.
    fn learn(&mut self, entry: SlotContent, cx: &mut Cx<'_>) {
        let slot = self.commit_index() + 1;
        let duplicate = entry.is_some() && self.chosen.contains(&entry);
        cx.output(match entry.as_ref().filter(|_| !duplicate || cx.has_mutation(APPLIES_AGAIN)) {
            None => LogOutput::Noop { slot },
            Some(Command { client, number, value }) => LogOutput::Command {
                slot,
                client: *client,
                number: u64::from(*number),
                payload: *value,
            },
        });
        self.chosen.push(entry);
    }

    /// Sends a heartbeat with the commit index to all other processes.
    fn send_heartbeats(&self, cx: &mut Cx<'_>) {
        for other in cx.group.others(cx.me) {
            cx.send(other, Message::Heartbeat(self.ballot, self.commit_index()));
        }
    }

    fn on_heartbeat(&mut self, from: Process, ballot: Ballot, chosen: u64, cx: &mut Cx<'_>) {
        if ballot < cx.stable().promised.max(self.ballot) {
            return;
        }
        self.follow(ballot, cx);
        while self.commit_index() < chosen {
            let next = cx.stable().votes.get(&(self.commit_index() + 1));
            let Some((accepted_in, entry)) = next else { break };
            if *accepted_in != ballot && !cx.has_mutation(ANY_BALLOT) {
                break;
            }
            cx.cite(FOLLOWER_COMMIT);
            self.learn(entry.clone(), cx);
        }
        let needs_rejoin_slot = cx.stable().learner && self.rejoin_slot.is_none();
        if self.commit_index() < chosen || needs_rejoin_slot {
            cx.cite(CATCH_UP);
            cx.send(from, Message::CatchUp(cx.stable().boots, self.commit_index()));
        }
        if let Some((number, value)) = self.unchosen_commands(cx).first() {
            cx.cite(FORWARD);
            cx.send(from, Message::Forward(*number, *value));
        }
    }

    fn on_catch_up(&self, from: Process, (boots, after): (u32, u64), cx: &mut Cx<'_>) {
        let Role::Leader(next, _) = &self.role else { return };
        let Some(entries) = self.chosen.get(after as usize..) else { return };
        cx.cite(SEND_CHOSEN);
        cx.send(from, Message::Chosen(self.ballot, boots, after, entries.to_vec(), *next));
    }

    fn on_chosen(
        &mut self,
        (boots, after): (u32, u64),
        (entries, next): (Vec<SlotContent>, u64),
        cx: &mut Cx<'_>,
    ) {
        let known = self.commit_index().saturating_sub(after) as usize;
        if after <= self.commit_index() {
            entries.into_iter().skip(known).for_each(|entry| self.learn(entry, cx));
        }
        if !cx.stable().learner || boots != cx.stable().boots {
            return;
        }
        cx.cite(LEARNER_ONLY);
        let rejoin_slot = *self.rejoin_slot.get_or_insert(next);
        if cx.has_mutation(VOTES_AGAIN) && self.commit_index() >= rejoin_slot {
            cx.persist(Record::ResumeVoting);
        }
    }

    /// Returns this process's commands that are not known to be chosen, with their sequence
    /// numbers.
    fn unchosen_commands(&self, cx: &Cx<'_>) -> Vec<(u16, Value)> {
        let all = (1..).zip(cx.stable().own_commands.iter().copied());
        let command = |number, value| Some(Command { client: cx.me, number, value });
        all.filter(|(number, value)| !self.chosen.contains(&command(*number, *value))).collect()
    }

    /// Sends heartbeats, retransmits all proposals that are not yet chosen, and proposes this
    /// process's next command if it had to wait.
    fn on_heartbeat_due(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(next, _) = &self.role else { return };
        cx.cite(HEARTBEAT);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        self.send_heartbeats(cx);
        for slot in self.commit_index() + 1..*next {
            let entry = cx.stable().votes.get(&slot).and_then(|(_, entry)| entry.clone());
            for other in cx.group.others(cx.me) {
                cx.send(other, Message::Accept(self.ballot, slot, entry.clone()));
            }
        }
        if let Some((number, value)) = self.unchosen_commands(cx).first().copied() {
            self.append(Command { client: cx.me, number, value }, cx);
        }
    }
}

/// Returns the acceptor's votes in all slots after `slot`.
fn accepted_after(slot: u64, cx: &Cx<'_>) -> Vec<(u64, Vote)> {
    let votes = cx.stable().votes.range(slot.saturating_add(1)..);
    votes.map(|(slot, vote)| (*slot, vote.clone())).collect()
}

/// How many slots a message may be ahead of all that its receiver has voted in or learned.
const GAP_MAX: u64 = 256;

impl Protocol for MultiPaxos {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = Durable;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    /// Returns the initial stable state, in which the first leader's ballot is already promised.
    fn initial_storage(config: &Config, first: FirstBallot) -> Durable {
        Durable { promised: first.of(config.leader), ..Durable::default() }
    }

    fn ballot(&self) -> Ballot {
        self.ballot
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let restarted = cx.stable().boots > 0;
        // Only a process whose disk is damaged needs to tell its incarnations apart.
        if !restarted || cx.config.damaged {
            cx.persist(Record::Boot(restarted));
        }
        if cx.stable().learner && cx.has_mutation(VOTES_AT_ONCE) {
            cx.persist(Record::ResumeVoting);
        }
        let ballot = cx.stable().promised;
        let mut new = Self { role: Role::Follower, ballot, chosen: Vec::new(), rejoin_slot: None };
        if !restarted && cx.me == cx.config.leader {
            new.role = Role::Leader(1, BTreeMap::new());
            cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        } else {
            new.reset_election_timer(cx);
        }
        new
    }

    fn on_input(&mut self, input: LogRequest, cx: &mut Cx<'_>) {
        let LogRequest::Write(value) = input else { return };
        cx.persist(Record::OwnCommand(value));
        let number = cx.stable().own_commands.len() as u16;
        self.append(Command { client: cx.me, number, value }, cx);
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        // A new leader fills every gap, so a slot far beyond all known ones would keep it busy for
        // ever. Such a message counts as lost.
        let last_voted = cx.stable().votes.last_key_value().map_or(0, |(slot, _)| *slot);
        let horizon = last_voted.max(self.commit_index()).saturating_add(GAP_MAX);
        match message {
            Message::Accept(_, slot, _) if slot > horizon => {}
            Message::Promise(_, votes) if votes.iter().any(|(slot, _)| *slot > horizon) => {}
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
            Message::CatchUp(boots, after) => self.on_catch_up(from, (boots, after), cx),
            Message::Chosen(ballot, ..) if ballot < self.ballot => {}
            Message::Chosen(ballot, boots, after, entries, next) => {
                self.follow(ballot, cx);
                self.on_chosen((boots, after), (entries, next), cx);
            }
            Message::Forward(number, value) => {
                self.append(Command { client: from, number, value }, cx);
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match timer {
            Timer::Election => self.campaign(cx),
            Timer::Heartbeat => self.on_heartbeat_due(cx),
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["multipaxos", "multi-paxos-core", "paxos-made-live"],
            title: "Paxos for each slot of a log, under a leader that runs phase 1 once",
            source: "Lamport 2001, 3; Chandra, Griesemer, Redstone 2007, 5.1",
            notes: "A run begins with p0 as the leader of the first ballot. With --set \
                disks=damaged a restart loses all promises and votes, and the process only learns \
                from then on. --set each=TIMES says how often each process proposes its value.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            proof: ProofBounds {
                rounds: 3,
                timeouts: Some(2),
                proposers: Some(1),
                ..ProofBounds::RECOVERING
            },
            default_search: Some(DefaultSearch::LEADER),
            bound: Bound::HALF,
            rounds: "2 delays a command",
            messages: "3(n-1) a command",
            special: Some("leader"),
            parameters: &[DISKS],
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[("each", &["2"]), ("disks", &["damaged"])],
            ..Description::new("multi-paxos")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[DISKS], &["each"])?;
        Ok(Config {
            domain: setup.domain,
            leader: setup.special,
            damaged: setup.choice(&DISKS)? == "damaged",
            writes_per_process: setup.number("each", 1, 0, 1 << 10)?,
            heartbeat_interval_ticks: 2 * setup.delay_ticks + 1,
        })
    }

    fn requests(
        setup: &Setup,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<LogRequest>> {
        delayed_writes(config.writes_per_process, setup, inputs)
    }

    /// Returns the time allowed for termination: sixteen elections, each of which is uncontended
    /// with probability above 1/2.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        16 * (4 + 2 * u64::from(group.n)) * config.heartbeat_interval_ticks
    }
}

const DISKS: Parameter = Parameter {
    key: "disks",
    values: &["kept", "damaged"],
    text: "damaged: a process that restarts has lost its promises and votes, and knows it",
};

/// The safety requirements, which hold under any number of crashes and restarts.
const SAFETY_REQUIREMENTS: &[&str] =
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
    SAFETY_REQUIREMENTS.iter().map(safe).chain([applied]).collect()
}
