//! Kafka's replication: a command is committed once all replicas that are in sync have it.
//!
//! Problem: replicated log. Source: KIP-101 and KIP-279, which repair what was released up to 0.10.
//! Resilience: safe with any number of crashes and restarts, lost and repeated messages.
//!
//! A controller names the leader, and counts a new epoch for each. It chooses only among replicas
//! that are in sync, and each of these has everything that is committed. So a leader needs no votes
//! and nobody's log but its own.
//!
//! What differs: p0 is the controller, and never a replica. In Kafka it keeps its state in another
//! system that agrees. Whoever was in sync, and was not the leader, stays in sync; a leader that is
//! replaced does not come back into it. A fetch waits at the leader until there is an answer.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Data, Description, Domain, Faults, Group, Links, Process, ProcessSet,
    Protocol, Request, Search, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{Applied, Call, LogPosition, Membership, ReplicatedLog};

use super::entry::{Entry, applied, place};
use crate::log::{SAFE, later_writes, safe};
use alloc::string::String;

mod data;

pub use data::{Config, Durable, Epoch, Message, Record, Timer};

rules! {
    APPEND = "1": "the leader adds a command to its log";
    FETCH = "2": "a follower fetches what comes after its log; so the leader knows how far that \
        reaches";
    COMMIT = "3": "all replicas in sync have a command: the leader raises the high watermark, \
        through which all is committed";
    HEARD = "4": "a follower takes over the high watermark, as far as its log reaches";
    CUT = "5": "a replica that restarts or gets a new leader asks where the epoch of its last \
        entry ended, and cuts its log there";
    NAME = "6": "the leader was not heard for a while: the controller names another replica that \
        is in sync, and counts a new epoch";
}

mutants! {
    TO_WATERMARK = "cuts-to-watermark" breaks CUT: "cuts its log to its own high watermark, and \
        asks nobody", "Kafka up to 0.10; KIP-101";
}

/// The controller.
const CONTROLLER: Process = Process(0);

/// The controller, or a replica with its client.
#[derive(Clone, Data)]
pub struct Kafka {
    /// The number of the epoch, for pictures.
    epoch: u32,
    /// Through which index all is applied.
    applied: u64,
    /// True once the log is cut: a follower fetches only then.
    cut: bool,
    /// As the leader, the last fetch of each follower.
    fetches: BTreeMap<Process, Fetch>,
}

/// What a follower asked for.
#[derive(Clone, Copy, Data)]
pub struct Fetch {
    /// Its log reaches to this index.
    after: u64,
    /// The high watermark that it knows.
    watermark: u64,
    /// True if it has no answer.
    waits: bool,
}

type Cx<'a> = Context<'a, Kafka>;

impl Kafka {
    fn leads(&self, cx: &Cx<'_>) -> bool {
        cx.me != CONTROLLER && cx.stable().epoch.leader == cx.me
    }

    /// Puts entries into the log after an index, in the place of all that stands there.
    fn put(&self, after: u64, entries: &[Entry], cx: &mut Cx<'_>) {
        let place = place(after, &cx.stable().log);
        cx.persist(Record::Log(after, entries.to_vec()));
        cx.output(Applied::Stored {
            after: place,
            lines: entries.iter().map(Entry::line).collect(),
        });
    }

    /// Raises the high watermark, and applies all through it.
    fn commit(&mut self, index: u64, cx: &mut Cx<'_>) {
        if index > cx.stable().watermark {
            cx.persist(Record::Watermark(index));
        }
        if index <= self.applied {
            return;
        }
        let through = place(index, &cx.stable().log);
        cx.output(Applied::Committed { term: self.epoch, through });
        let from = core::mem::replace(&mut self.applied, index);
        cx.output_all(|stable| applied(&stable.log, from, index));
    }

    /// Begins to lead or to follow in the epoch that is stored.
    fn begin(&mut self, cx: &mut Cx<'_>) {
        let Epoch { number, leader, .. } = cx.stable().epoch;
        self.epoch = number;
        self.fetches = BTreeMap::new();
        self.cut = false;
        cx.set_timer(Timer::Beat, cx.config.beat_ticks);
        if leader == cx.me {
            cx.output(Applied::Leads { term: number });
            for (number, value) in missing(cx) {
                self.append(cx.me, (number, value), cx);
            }
            return self.advance(cx);
        }
        if cx.is_flawed(TO_WATERMARK) {
            let (watermark, last) = (cx.stable().watermark, last(cx));
            if watermark < last {
                self.put(watermark, &[], cx);
            }
        }
        self.cut_or_fetch(cx);
    }

    /// Asks where the log is to be cut, or for what comes after it.
    fn cut_or_fetch(&mut self, cx: &mut Cx<'_>) {
        let Durable { epoch, log, watermark, .. } = cx.stable();
        let (leader, watermark) = (epoch.leader, *watermark);
        match log.last().filter(|_| !self.cut && !cx.is_flawed(TO_WATERMARK)) {
            Some(entry) => {
                cx.send(leader, Message::AskEnd(self.epoch, entry.term, last(cx)));
            }
            None => {
                cx.cite(FETCH);
                self.cut = true;
                cx.send(leader, Message::Fetch(self.epoch, last(cx), watermark));
            }
        }
    }

    fn append(&mut self, client: Process, (number, value): (u16, Value), cx: &mut Cx<'_>) {
        // Only in order: a command that was overtaken comes again.
        if !self.leads(cx) || number != next(cx, client) {
            return;
        }
        cx.cite(APPEND);
        let entry = Entry { term: self.epoch, client, number, value };
        self.put(last(cx), &[entry], cx);
        self.advance(cx);
    }

    /// As the leader, commits what all replicas in sync have, and answers the fetches that wait.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        let end = |p: Process| match p == cx.me {
            true => last(cx),
            false => self.fetches.get(&p).map_or(0, |fetch| fetch.after),
        };
        let least = cx.stable().epoch.in_sync.iter().map(end).min().unwrap_or_default();
        if least > self.applied {
            cx.cite(COMMIT);
            self.commit(least, cx);
        }
        let (last, watermark) = (last(cx), cx.stable().watermark);
        for (follower, fetch) in &mut self.fetches {
            if fetch.waits && (fetch.after < last || fetch.watermark < watermark) {
                fetch.waits = false;
                let entries = cx.stable().log[fetch.after as usize..].to_vec();
                cx.send(*follower, Message::Records(self.epoch, fetch.after, entries, watermark));
            }
        }
    }

    fn on_records(&mut self, after: u64, (entries, watermark): (Vec<Entry>, u64), cx: &mut Cx<'_>) {
        if after != last(cx) || !self.cut {
            return;
        }
        if !entries.is_empty() {
            self.put(after, &entries, cx);
        }
        let known = watermark.min(last(cx));
        if known > self.applied {
            cx.cite(HEARD);
            self.commit(known, cx);
        }
        self.cut_or_fetch(cx);
    }

    /// Cuts the log where it parts from the leader's. Where the last entry is then of another
    /// epoch, it has to ask again.
    fn on_end(&mut self, of: u32, index: u64, cx: &mut Cx<'_>) {
        if self.cut {
            return;
        }
        cx.cite(CUT);
        let log = &cx.stable().log;
        let own = log.iter().take_while(|entry| entry.term <= of).count() as u64;
        let kept = own.min(index);
        self.cut = kept == 0 || log.get(kept as usize - 1).is_some_and(|entry| entry.term == of);
        if kept < last(cx) {
            self.put(kept, &[], cx);
        }
        self.cut_or_fetch(cx);
    }

    /// As the controller, replaces the leader.
    fn name(&mut self, cx: &mut Cx<'_>) {
        cx.set_timer(Timer::Patience, 4 * cx.config.beat_ticks);
        let Epoch { number, leader, in_sync } = &cx.stable().epoch;
        let others: ProcessSet = in_sync.iter().filter(|p| p != leader).collect();
        let Some(leader) = others.iter().next() else { return self.announce(cx) };
        cx.cite(NAME);
        let epoch = Epoch { number: number + 1, leader, in_sync: others };
        self.epoch = epoch.number;
        cx.persist(Record::Epoch(epoch));
        self.announce(cx);
    }

    fn announce(&self, cx: &mut Cx<'_>) {
        let epoch = cx.stable().epoch.clone();
        cx.group.others(cx.me).for_each(|p| cx.send(p, Message::Named(epoch.clone())));
    }
}

fn last(cx: &Cx<'_>) -> u64 {
    cx.stable().log.len() as u64
}

/// The number of the next command of a process: the log has all before it.
fn next(cx: &Cx<'_>, client: Process) -> u16 {
    1 + cx.stable().log.iter().filter(|entry| entry.client == client).count() as u16
}

/// The own commands that are not in the log, with their numbers.
fn missing(cx: &Cx<'_>) -> Vec<(u16, Value)> {
    let all = (1..).zip(cx.stable().own.iter().copied());
    all.filter(|(number, _)| *number >= next(cx, cx.me)).collect()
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
            cx.persist(Record::Epoch(Epoch { number: 1, leader, in_sync }));
        }
        let epoch = cx.stable().epoch.number;
        let mut new = Self { epoch, applied: 0, cut: false, fetches: BTreeMap::new() };
        let voters = cx.group.others(CONTROLLER).collect();
        let members = Arc::new(Membership { voters, ..Membership::default() });
        cx.output(Applied::Members { slot: 0, members });
        if !cx.stable().log.is_empty() {
            let lines = cx.stable().log.iter().map(Entry::line).collect();
            cx.output(Applied::Stored { after: LogPosition::default(), lines });
        }
        match cx.me == CONTROLLER {
            true => cx.set_timer(Timer::Patience, 4 * cx.config.beat_ticks),
            false => {
                new.commit(cx.stable().watermark, cx);
                new.begin(cx);
            }
        }
        new
    }

    fn on_input(&mut self, input: Call, cx: &mut Cx<'_>) {
        let Call::Write(value) = input else { return };
        if cx.me == CONTROLLER {
            return;
        }
        cx.persist(Record::Own(value));
        let number = cx.stable().own.len() as u16;
        match self.leads(cx) {
            true => self.append(cx.me, (number, value), cx),
            false => cx.send(cx.stable().epoch.leader, Message::Produce(number, value)),
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Named(epoch) if epoch.number > self.epoch => {
                cx.persist(Record::Epoch(epoch));
                self.begin(cx);
            }
            Message::Alive(epoch) if cx.me == CONTROLLER => {
                let current = &cx.stable().epoch;
                if epoch < current.number {
                    cx.send(from, Message::Named(current.clone()));
                } else if from == current.leader {
                    cx.set_timer(Timer::Patience, 4 * cx.config.beat_ticks);
                }
            }
            Message::Fetch(epoch, after, watermark)
                if epoch == self.epoch && self.leads(cx) && after <= last(cx) =>
            {
                self.fetches.insert(from, Fetch { after, watermark, waits: true });
                self.advance(cx);
            }
            Message::Records(epoch, after, entries, watermark) if epoch == self.epoch => {
                self.on_records(after, (entries, watermark), cx);
            }
            Message::AskEnd(epoch, of, length) if epoch == self.epoch => {
                let log = &cx.stable().log;
                let index = log.iter().take_while(|entry| entry.term <= of).count() as u64;
                let of = place(index, log).term;
                cx.send(from, Message::End(epoch, of, index, length));
            }
            // An answer to an earlier question may cut off what has come since.
            Message::End(epoch, of, index, length) if epoch == self.epoch && length == last(cx) => {
                self.on_end(of, index, cx);
            }
            Message::Produce(number, value) => self.append(from, (number, value), cx),
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        if timer == Timer::Patience {
            return self.name(cx);
        }
        cx.set_timer(Timer::Beat, cx.config.beat_ticks);
        cx.send(CONTROLLER, Message::Alive(self.epoch));
        if !self.leads(cx) {
            self.cut_or_fetch(cx);
            if let Some((number, value)) = missing(cx).first() {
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
                replicas in sync and not for a majority, so one copy is enough to go on. Who is in \
                sync has to be agreed on, which is another protocol's task. A follower that \
                crashes holds up new commands: Kafka's leader has it taken out of those in sync, \
                which is left out here.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            default_search: Some(Search {
                rounds: Some(2),
                timers: 1,
                inputs: "-,1,-",
                ..Search::WHOLE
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
        setup.only(&[])?;
        if setup.group.n < 2 {
            return Err("p0 is the controller: there must be a replica beside it, so n >= 2".into());
        }
        Ok(Config { domain: setup.domain, beat_ticks: 2 * setup.delay_ticks + 1 })
    }

    fn requests(setup: &Setup, _: &Config, inputs: &[Option<Value>]) -> Vec<Request<Call>> {
        later_writes(1, setup, inputs)
    }

    fn calm_ticks(group: Group, config: &Config) -> u64 {
        (20 + 8 * u64::from(group.n)) * config.beat_ticks
    }
}

fn claims() -> Vec<Claim> {
    let applied = Claim::new("termination", Faults::None, Bound::NO_FAULT)
        .timed(Timing::Partial)
        .over(Links::Lossy);
    // A follower may cut off what it takes for committed, and fetch the same again.
    let safe = safe(SAFE).into_iter().filter(|claim| claim.requirement != "monotone-commit");
    safe.chain([applied]).collect()
}
