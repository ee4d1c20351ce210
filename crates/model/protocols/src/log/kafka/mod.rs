//! Kafka's replication protocol: a command is committed once all in-sync replicas (the ISR) have
//! it.
//!
//! Problem: replicated log. Source: KIP-101 and KIP-279, which repair the protocol of releases up
//! to 0.10. Resilience: safe with any number of crashes and restarts, and with lost and duplicated
//! messages.
//!
//! A controller appoints each leader and starts a new epoch for it. It chooses only among the
//! in-sync replicas, each of which has every committed entry. So a leader needs no votes and no log
//! but its own.
//!
//! What differs: p0 is the controller and never a replica; in Kafka, the controller keeps its state
//! in a separate consensus system. A follower never leaves the ISR, and a replaced leader never
//! rejoins it. A fetch waits at the leader until there is something to return.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Data, DefaultSearch, Description, Domain, Faults, Group, Links, Process,
    ProcessSet, ProofBounds, Protocol, Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{LogOutput, LogPosition, LogRequest, Membership, ReplicatedLog};

use super::entry::{CommandEntry, applied_outputs, position_at};
use crate::log::{SAFETY_REQUIREMENTS, delayed_writes, safety_claims};
use alloc::string::String;

mod data;

pub use data::{Config, Durable, LeaderEpoch, Message, Record, Timer};

rules! {
    APPEND = "1": "If the leader gets a command, then it adds the command to its log.";
    FETCH = "2": "A follower fetches the entries that follow its log, which tells the leader where \
        that log ends.";
    COMMIT = "3": "If all in-sync replicas have a command, then the leader raises the high \
        watermark, up to which all entries are committed.";
    FOLLOWER_COMMIT = "4": "If a follower learns a new high watermark, then it adopts the \
        watermark, up to the end of its log.";
    TRUNCATE = "5": "If a replica restarts or gets a new leader, then it asks where the epoch of \
        its last entry ended, and truncates its log there.";
    ELECT = "6": "If the leader has timed out, then the controller appoints another in-sync \
        replica, and starts a new epoch.";
}

mutants! {
    TO_WATERMARK = "cuts-to-watermark" breaks TRUNCATE: "truncates its log to its own high \
        watermark without asking the leader", "Kafka up to 0.10; KIP-101";
}

/// The process that acts as Kafka's controller, which appoints the leaders.
const CONTROLLER: Process = Process(0);

/// The state of one Kafka process: the controller, or a replica that is also a client.
#[derive(Clone, Data)]
pub struct Kafka {
    /// The number of the current epoch, copied from stable storage for diagrams.
    epoch: u32,
    /// The index of the last applied entry.
    applied: u64,
    /// True once the log has been truncated to agree with the leader's. A follower fetches only
    /// after that.
    truncated: bool,
    /// At the leader, the last fetch request of each follower.
    fetches: BTreeMap<Process, FetchRequest>,
}

/// A follower's fetch request, as the leader stores it.
#[derive(Clone, Copy, Data)]
pub struct FetchRequest {
    /// The index of the last entry in the follower's log.
    after: u64,
    /// The high watermark that the follower knows.
    watermark: u64,
    /// True until the leader has answered this fetch request.
    unanswered: bool,
}

type Cx<'a> = Context<'a, Kafka>;

impl Kafka {
    fn is_leader(&self, cx: &Cx<'_>) -> bool {
        cx.me != CONTROLLER && cx.stable().epoch.leader == cx.me
    }

    /// Replaces all log entries after index `after` with `entries`.
    fn truncate_and_append(&self, after: u64, entries: &[CommandEntry], cx: &mut Cx<'_>) {
        let position = position_at(after, &cx.stable().log);
        cx.persist(Record::Log(after, entries.to_vec()));
        cx.output(LogOutput::Stored {
            after: position,
            entries: entries.iter().map(CommandEntry::summary).collect(),
        });
    }

    /// Raises the high watermark to `index`, and applies the entries up to it.
    fn commit(&mut self, index: u64, cx: &mut Cx<'_>) {
        if index > cx.stable().watermark {
            cx.persist(Record::Watermark(index));
        }
        if index <= self.applied {
            return;
        }
        let through = position_at(index, &cx.stable().log);
        cx.output(LogOutput::Committed { term: self.epoch, through });
        let from = core::mem::replace(&mut self.applied, index);
        cx.output_all(|stable| applied_outputs(&stable.log, from, index));
    }

    /// Starts to lead or follow in the epoch that is in stable storage.
    fn enter_epoch(&mut self, cx: &mut Cx<'_>) {
        let LeaderEpoch { number, leader, .. } = cx.stable().epoch;
        self.epoch = number;
        self.fetches = BTreeMap::new();
        self.truncated = false;
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        if leader == cx.me {
            cx.output(LogOutput::Leads { term: number });
            for (number, value) in unlogged_commands(cx) {
                self.append(cx.me, (number, value), cx);
            }
            return self.advance(cx);
        }
        if cx.has_mutation(TO_WATERMARK) {
            let (watermark, last) = (cx.stable().watermark, log_end(cx));
            if watermark < last {
                self.truncate_and_append(watermark, &[], cx);
            }
        }
        self.truncate_or_fetch(cx);
    }

    /// Asks the leader for the truncation point if the log is not yet truncated. Otherwise fetches
    /// new entries.
    fn truncate_or_fetch(&mut self, cx: &mut Cx<'_>) {
        let Durable { epoch, log, watermark, .. } = cx.stable();
        let (leader, watermark) = (epoch.leader, *watermark);
        match log.last().filter(|_| !self.truncated && !cx.has_mutation(TO_WATERMARK)) {
            Some(entry) => {
                cx.send(leader, Message::EpochEndRequest(self.epoch, entry.term, log_end(cx)));
            }
            None => {
                cx.cite(FETCH);
                self.truncated = true;
                cx.send(leader, Message::Fetch(self.epoch, log_end(cx), watermark));
            }
        }
    }

    fn append(&mut self, client: Process, (number, value): (u16, Value), cx: &mut Cx<'_>) {
        // Accept a client's commands only in order. One that arrives early is sent again later.
        if !self.is_leader(cx) || number != next_sequence_number(cx, client) {
            return;
        }
        cx.cite(APPEND);
        let entry = CommandEntry { term: self.epoch, client, number, value };
        self.truncate_and_append(log_end(cx), &[entry], cx);
        self.advance(cx);
    }

    /// At the leader, commits the entries that all in-sync replicas have, and answers waiting
    /// fetches.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        let end = |p: Process| match p == cx.me {
            true => log_end(cx),
            false => self.fetches.get(&p).map_or(0, |fetch| fetch.after),
        };
        let least = cx.stable().epoch.in_sync.iter().map(end).min().unwrap_or_default();
        if least > self.applied {
            cx.cite(COMMIT);
            self.commit(least, cx);
        }
        let (last, watermark) = (log_end(cx), cx.stable().watermark);
        for (follower, fetch) in &mut self.fetches {
            if fetch.unanswered && (fetch.after < last || fetch.watermark < watermark) {
                fetch.unanswered = false;
                let entries = cx.stable().log[fetch.after as usize..].to_vec();
                cx.send(*follower, Message::Records(self.epoch, fetch.after, entries, watermark));
            }
        }
    }

    fn on_records(
        &mut self,
        after: u64,
        (entries, watermark): (Vec<CommandEntry>, u64),
        cx: &mut Cx<'_>,
    ) {
        if after != log_end(cx) || !self.truncated {
            return;
        }
        if !entries.is_empty() {
            self.truncate_and_append(after, &entries, cx);
        }
        let known = watermark.min(log_end(cx));
        if known > self.applied {
            cx.cite(FOLLOWER_COMMIT);
            self.commit(known, cx);
        }
        self.truncate_or_fetch(cx);
    }

    /// Truncates the log where it diverges from the leader's, and starts to fetch. If the new last
    /// entry is not of the epoch that the reply names, the follower asks again instead.
    fn on_epoch_end(&mut self, entry_epoch: u32, index: u64, cx: &mut Cx<'_>) {
        if self.truncated {
            return;
        }
        cx.cite(TRUNCATE);
        let log = &cx.stable().log;
        let own = log.iter().take_while(|entry| entry.term <= entry_epoch).count() as u64;
        let kept = own.min(index);
        self.truncated =
            kept == 0 || log.get(kept as usize - 1).is_some_and(|entry| entry.term == entry_epoch);
        if kept < log_end(cx) {
            self.truncate_and_append(kept, &[], cx);
        }
        self.truncate_or_fetch(cx);
    }

    /// At the controller, replaces the leader with another in-sync replica. If there is none,
    /// announces the current epoch again.
    fn elect_leader(&mut self, cx: &mut Cx<'_>) {
        cx.set_timer(Timer::LeaderTimeout, 4 * cx.config.heartbeat_interval_ticks);
        let LeaderEpoch { number, leader, in_sync } = &cx.stable().epoch;
        let others: ProcessSet = in_sync.iter().filter(|p| p != leader).collect();
        let Some(leader) = others.iter().next() else { return self.announce(cx) };
        cx.cite(ELECT);
        let epoch = LeaderEpoch { number: number + 1, leader, in_sync: others };
        self.epoch = epoch.number;
        cx.persist(Record::Epoch(epoch));
        self.announce(cx);
    }

    fn announce(&self, cx: &mut Cx<'_>) {
        let epoch = cx.stable().epoch.clone();
        cx.group.others(cx.me).for_each(|p| cx.send(p, Message::LeaderAndIsr(epoch.clone())));
    }
}

fn log_end(cx: &Cx<'_>) -> u64 {
    cx.stable().log.len() as u64
}

/// Returns the sequence number of the client's first command that is not in the log.
fn next_sequence_number(cx: &Cx<'_>, client: Process) -> u16 {
    1 + cx.stable().log.iter().filter(|entry| entry.client == client).count() as u16
}

/// Returns this process's commands that are not in the log, with their sequence numbers.
fn unlogged_commands(cx: &Cx<'_>) -> Vec<(u16, Value)> {
    let all = (1..).zip(cx.stable().own_commands.iter().copied());
    all.filter(|(number, _)| *number >= next_sequence_number(cx, cx.me)).collect()
}

impl Protocol for Kafka {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = Durable;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.epoch
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        if cx.stable().epoch.number == 0 {
            let in_sync: ProcessSet = cx.group.others(CONTROLLER).collect();
            let leader = in_sync.iter().next().unwrap_or(CONTROLLER);
            cx.persist(Record::Epoch(LeaderEpoch { number: 1, leader, in_sync }));
        }
        let epoch = cx.stable().epoch.number;
        let mut new = Self { epoch, applied: 0, truncated: false, fetches: BTreeMap::new() };
        let voters = cx.group.others(CONTROLLER).collect();
        let members = Arc::new(Membership { voters, ..Membership::default() });
        cx.output(LogOutput::Members { slot: 0, members });
        if !cx.stable().log.is_empty() {
            let lines = cx.stable().log.iter().map(CommandEntry::summary).collect();
            cx.output(LogOutput::Stored { after: LogPosition::default(), entries: lines });
        }
        match cx.me == CONTROLLER {
            true => cx.set_timer(Timer::LeaderTimeout, 4 * cx.config.heartbeat_interval_ticks),
            false => {
                new.commit(cx.stable().watermark, cx);
                new.enter_epoch(cx);
            }
        }
        new
    }

    fn on_input(&mut self, input: LogRequest, cx: &mut Cx<'_>) {
        let LogRequest::Write(value) = input else { return };
        if cx.me == CONTROLLER {
            return;
        }
        cx.persist(Record::OwnCommand(value));
        let number = cx.stable().own_commands.len() as u16;
        match self.is_leader(cx) {
            true => self.append(cx.me, (number, value), cx),
            false => cx.send(cx.stable().epoch.leader, Message::Produce(number, value)),
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::LeaderAndIsr(epoch) if epoch.number > self.epoch => {
                cx.persist(Record::Epoch(epoch));
                self.enter_epoch(cx);
            }
            Message::Alive(epoch) if cx.me == CONTROLLER => {
                let current = &cx.stable().epoch;
                if epoch < current.number {
                    cx.send(from, Message::LeaderAndIsr(current.clone()));
                } else if from == current.leader {
                    cx.set_timer(Timer::LeaderTimeout, 4 * cx.config.heartbeat_interval_ticks);
                }
            }
            Message::Fetch(epoch, after, watermark)
                if epoch == self.epoch && self.is_leader(cx) && after <= log_end(cx) =>
            {
                self.fetches.insert(from, FetchRequest { after, watermark, unanswered: true });
                self.advance(cx);
            }
            Message::Records(epoch, after, entries, watermark) if epoch == self.epoch => {
                self.on_records(after, (entries, watermark), cx);
            }
            Message::EpochEndRequest(epoch, asked, length) if epoch == self.epoch => {
                let log = &cx.stable().log;
                let index = log.iter().take_while(|entry| entry.term <= asked).count() as u64;
                let entry_epoch = position_at(index, log).term;
                cx.send(from, Message::EpochEndReply(epoch, entry_epoch, index, (asked, length)));
            }
            // Ignore a reply about another last entry: it could truncate entries that have arrived
            // since.
            Message::EpochEndReply(epoch, entry_epoch, index, (term, length))
                if epoch == self.epoch
                    && position_at(log_end(cx), &cx.stable().log)
                        == (LogPosition { index: length, term }) =>
            {
                self.on_epoch_end(entry_epoch, index, cx);
            }
            Message::Produce(number, value) => self.append(from, (number, value), cx),
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        if timer == Timer::LeaderTimeout {
            return self.elect_leader(cx);
        }
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        cx.send(CONTROLLER, Message::Alive(self.epoch));
        if !self.is_leader(cx) {
            self.truncate_or_fetch(cx);
            if let Some((number, value)) = unlogged_commands(cx).first() {
                let leader = cx.stable().epoch.leader;
                cx.send(leader, Message::Produce(*number, *value));
            }
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["in-sync-replicas"],
            title: "a controller names the leader among the replicas that are in sync",
            source: "Kafka, KIP-101 and KIP-279",
            notes: "p0 is the controller, and the others are replicas. A command waits for all \
                in-sync replicas instead of a majority, so one surviving copy is enough to \
                continue.\n\n\
                The set of in-sync replicas must be agreed on, which is the task of another \
                protocol. A crashed follower blocks new commands here. In Kafka, the leader would \
                have it removed from that set.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            proof: ProofBounds { rounds: 3, timeouts: None, ..ProofBounds::RECOVERING },
            default_search: Some(DefaultSearch {
                rounds: Some(2),
                timers: 1,
                inputs: "-,1,-",
                ..DefaultSearch::WHOLE
            }),
            bound: Bound::ANY,
            rounds: "3 delays a command",
            messages: "4(n-2) a command",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("kafka")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known(&[])?;
        if setup.group.n < 2 {
            return Err("p0 is the controller: there must be a replica beside it, so n >= 2".into());
        }
        Ok(Config { domain: setup.domain, heartbeat_interval_ticks: 2 * setup.delay_ticks + 1 })
    }

    fn requests(setup: &Setup, _: &Config, inputs: &[Option<Value>]) -> Vec<Request<LogRequest>> {
        delayed_writes(1, setup, inputs)
    }

    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        (20 + 8 * u64::from(group.n)) * config.heartbeat_interval_ticks
    }
}

fn claims() -> Vec<Claim> {
    let applied = Claim::new("termination", Faults::None, Bound::NO_FAULT)
        .timed(Timing::Partial)
        .over(Links::Lossy);
    // A follower may truncate entries that it considers committed, and fetch them again.
    let safe = safety_claims(SAFETY_REQUIREMENTS)
        .into_iter()
        .filter(|claim| claim.requirement != "monotone-commit");
    safe.chain([applied]).collect()
}
