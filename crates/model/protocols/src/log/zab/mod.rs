//! Zab, ZooKeeper's atomic broadcast: a new leader first takes over the latest history.
//!
//! Problem: replicated log. Source: Junqueira, Reed, Serafini 2011 (rules named by its steps).
//! Resilience: safe with any number of crashes and restarts, lost and repeated messages; applies
//! all if a majority, n > 2f, is up.
//!
//! A process that wants to lead suggests a new epoch. A majority promises to take part in no
//! earlier one, and sends the logs; the log of the latest epoch has all that was ever committed. It
//! becomes the history of the new epoch, which a majority takes over before anything is added.
//!
//! What differs: in the paper an election comes first, and its winner asks which epochs were
//! promised. Here whoever misses the leader suggests the next epoch itself. What is lost is brought
//! again with the whole log, and a follower that comes late promises and takes over in one step.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Context, Data, Description, Domain, Faults, Group, Links, Process, Protocol,
    Request, Search, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{Applied, Call, LogPosition, ReplicatedLog};

use super::Config;
use super::entry::{Entry, applied, missing, place};
use crate::ballot::majority;
use crate::log::{SAFE, later_writes, safe};
use alloc::string::String;

mod data;

pub use data::{Durable, Message, Record, Timer};

rules! {
    SUGGEST = "l.1.1": "the leader was not heard for a while: suggest the next epoch";
    PROMISE = "f.1.2": "promise to take part in no epoch before the suggested one, and send the \
        log with the epoch that it is of";
    CHOOSE = "l.1.2": "a majority has promised: the epoch begins with the log of the latest epoch, \
        the longest of these";
    BRING = "l.2.1": "bring the log of the epoch to all who do not have it";
    TAKE = "f.2.1": "take over the log and the number of its epoch in one step, and confirm it";
    PROPOSE = "l.3.1": "the leader adds a command to its log, and sends it to all";
    STORE = "f.3.2": "a follower that has all earlier commands of the epoch stores the next one, \
        and confirms it";
    COMMIT = "l.3.2": "a majority has a command: it is committed, with all before it";
    HEARD = "f.3.3": "a follower commits what the leader has committed";
    REQUEST = "request": "a follower sends its client's commands to the leader";
}

mutants! {
    NUMBER_FIRST = "epoch-first" breaks TAKE: "stores the number of the epoch and then its log, in \
        two steps", "ZooKeeper, issue 4643; found by Ouyang et al. 2022";
    ANSWERS_FIRST = "confirms-first" breaks TAKE: "confirms the log of the new epoch before it is \
        stored", "ZooKeeper, issue 4646; found by Ouyang et al. 2022";
}

/// The role of a process.
#[derive(Clone, Data)]
pub enum Role {
    /// It follows, or waits for a leader.
    Follower,
    /// It wants to lead: the logs that it was sent, with their epochs.
    Candidate(BTreeMap<Process, (u32, Vec<Entry>)>),
    /// It leads: through which index each other process has its log.
    Leader(BTreeMap<Process, u64>),
}

/// One process, with its client.
#[derive(Clone, Data)]
pub struct Zab {
    role: Role,
    /// The epoch that it has promised.
    epoch: u32,
    /// Through which index all is committed, and applied.
    commit: u64,
}

type Cx<'a> = Context<'a, Zab>;

fn last(cx: &Cx<'_>) -> u64 {
    cx.stable().log.len() as u64
}

impl Zab {
    /// Waits for a leader, for a random time.
    fn wait(cx: &mut Cx<'_>) {
        let beats = 3 + u64::from(cx.choose(2 * u32::from(cx.group.n)));
        cx.set_timer(Timer::Patience, beats * cx.config.beat_ticks);
    }

    /// Takes part in an epoch, and in no earlier one.
    fn promise(&mut self, epoch: u32, cx: &mut Cx<'_>) {
        if matches!(self.role, Role::Leader(_)) {
            cx.cancel_timer(Timer::Heartbeat);
        }
        self.role = Role::Follower;
        Self::wait(cx);
        if epoch > self.epoch {
            self.epoch = epoch;
            cx.persist(Record::Promise(epoch));
        }
    }

    /// Wants to lead the next epoch.
    fn suggest(&mut self, cx: &mut Cx<'_>) {
        cx.cite(SUGGEST);
        self.promise(self.epoch.saturating_add(1), cx);
        self.role = Role::Candidate(BTreeMap::new());
        cx.group.others(cx.me).for_each(|other| cx.send(other, Message::NewEpoch(self.epoch)));
        self.choose(cx);
    }

    fn on_new_epoch(&mut self, from: Process, epoch: u32, cx: &mut Cx<'_>) {
        if epoch <= self.epoch {
            return;
        }
        cx.cite(PROMISE);
        self.promise(epoch, cx);
        let Durable { epoch: of, log, .. } = cx.stable();
        let answer = Message::AckEpoch(epoch, *of, log.clone());
        cx.send(from, answer);
    }

    /// Leads once a majority has promised.
    fn choose(&mut self, cx: &mut Cx<'_>) {
        let Role::Candidate(logs) = &self.role else { return };
        if logs.len() + 1 < majority(cx.group) {
            return;
        }
        cx.cite(CHOOSE);
        let Durable { epoch, log, .. } = cx.stable();
        let rank = |(of, log): &(u32, &[Entry])| (*of, log.len());
        let all = logs.values().map(|(of, log)| (*of, log.as_slice()));
        let best = all.chain([(*epoch, log.as_slice())]).max_by_key(rank);
        let log = best.map(|(_, log)| log.to_vec()).unwrap_or_default();
        self.take(&log, cx);
        self.role = Role::Leader(BTreeMap::new());
        cx.output(Applied::Leads { term: self.epoch });
        cx.cancel_timer(Timer::Patience);
        cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
        cx.group.others(cx.me).for_each(|other| self.bring(other, cx));
        for (number, value) in missing(&cx.stable().own, cx.me, &cx.stable().log) {
            self.append(cx.me, number, value, cx);
        }
        self.advance(cx);
    }

    /// Takes over the log of the epoch, or what of it is new.
    fn take(&self, log: &[Entry], cx: &mut Cx<'_>) {
        let Durable { epoch, log: own, .. } = cx.stable();
        let begins = *epoch < self.epoch;
        let same = own.iter().zip(log).take_while(|(own, new)| own == new).count();
        if begins && cx.is_flawed(NUMBER_FIRST) {
            self.put(last(cx), &[], cx);
        }
        if begins || same < log.len() {
            self.put(same as u64, &log[same..], cx);
        }
    }

    /// Puts entries into the log after an index, in the place of all that stands there.
    fn put(&self, after: u64, entries: &[Entry], cx: &mut Cx<'_>) {
        let place = place(after, &cx.stable().log);
        cx.persist(Record::Log(self.epoch, after, entries.to_vec()));
        cx.output(Applied::Stored {
            after: place,
            lines: entries.iter().map(Entry::line).collect(),
        });
    }

    fn bring(&self, to: Process, cx: &mut Cx<'_>) {
        cx.cite(BRING);
        cx.send(to, Message::NewLeader(self.epoch, cx.stable().log.clone(), self.commit));
    }

    fn on_new_leader(
        &mut self,
        from: Process,
        epoch: u32,
        (log, commit): (&[Entry], u64),
        cx: &mut Cx<'_>,
    ) {
        cx.cite(TAKE);
        self.promise(epoch, cx);
        if cx.is_flawed(ANSWERS_FIRST) && cx.stable().epoch < epoch {
            self.put(last(cx), &[], cx);
            return cx.send(from, Message::Ack(epoch, log.len() as u64));
        }
        self.take(log, cx);
        cx.send(from, Message::Ack(epoch, last(cx)));
        self.commit_through(commit, cx);
    }

    /// Adds a command to the log if it leads and the log does not have it.
    fn append(&mut self, client: Process, number: u16, value: Value, cx: &mut Cx<'_>) {
        let has = |entry: &Entry| (entry.client, entry.number) == (client, number);
        if !matches!(self.role, Role::Leader(_)) || cx.stable().log.iter().any(has) {
            return;
        }
        cx.cite(PROPOSE);
        let entry = Entry { term: self.epoch, client, number, value };
        self.put(last(cx), core::slice::from_ref(&entry), cx);
        let propose = Message::Propose(self.epoch, last(cx), entry, self.commit);
        cx.group.others(cx.me).for_each(|other| cx.send(other, propose.clone()));
        self.advance(cx);
    }

    fn on_propose(&mut self, from: Process, (index, entry): (u64, Entry), cx: &mut Cx<'_>) {
        // What was lost comes with the next heartbeat.
        if cx.stable().epoch < self.epoch || last(cx) + 1 < index {
            return;
        }
        cx.cite(STORE);
        if last(cx) < index {
            self.put(last(cx), &[entry], cx);
        }
        cx.send(from, Message::Ack(self.epoch, last(cx)));
    }

    fn on_ack(&mut self, from: Process, through: u64, cx: &mut Cx<'_>) {
        let Role::Leader(confirmed) = &mut self.role else { return };
        let known = confirmed.entry(from).or_default();
        *known = through.max(*known);
        self.advance(cx);
    }

    /// Commits what a majority has.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(confirmed) = &self.role else { return };
        let has = |index: &u64| {
            1 + confirmed.values().filter(|through| *through >= index).count() >= majority(cx.group)
        };
        if let Some(through) = (self.commit + 1..=last(cx)).rev().find(has) {
            cx.cite(COMMIT);
            self.commit_through(through, cx);
        }
    }

    /// Takes all through an index for committed, and applies it.
    fn commit_through(&mut self, index: u64, cx: &mut Cx<'_>) {
        let index = index.min(last(cx));
        if index <= self.commit {
            return;
        }
        let through = place(index, &cx.stable().log);
        cx.output(Applied::Committed { term: self.epoch, through });
        let from = core::mem::replace(&mut self.commit, index);
        cx.output_all(|stable| applied(&stable.log, from, index));
    }

    /// The heartbeat.
    fn beat(&self, cx: &mut Cx<'_>) {
        let Role::Leader(confirmed) = &self.role else { return };
        cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
        for other in cx.group.others(cx.me) {
            match confirmed.get(&other) {
                Some(through) if *through == last(cx) => {
                    cx.send(other, Message::Commit(self.epoch, self.commit));
                }
                _ => self.bring(other, cx),
            }
        }
    }

    /// A follower hears its leader.
    fn on_commit(&mut self, from: Process, commit: u64, cx: &mut Cx<'_>) {
        if cx.stable().epoch < self.epoch {
            return;
        }
        Self::wait(cx);
        if commit > self.commit && last(cx) > self.commit {
            cx.cite(HEARD);
            self.commit_through(commit, cx);
        }
        let Durable { own, log, .. } = cx.stable();
        if let Some((number, value)) = missing(own, cx.me, log).first().copied() {
            cx.cite(REQUEST);
            cx.send(from, Message::Request(number, value));
        }
    }
}

impl Protocol for Zab {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = Durable;

    const PAST: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    /// All take part in epoch 1, whose log is empty.
    fn blank(_: &Config) -> Durable {
        Durable { promised: 1, epoch: 1, ..Durable::default() }
    }

    fn round(&self) -> u32 {
        self.epoch
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let Durable { promised, log, own, .. } = cx.stable();
        let mut new = Self { role: Role::Follower, epoch: *promised, commit: 0 };
        let (is_empty, is_first) = (log.is_empty(), own.is_empty() && *promised == 1);
        if !is_empty {
            let lines = log.iter().map(Entry::line).collect();
            cx.output(Applied::Stored { after: LogPosition::default(), lines });
        } else if is_first && cx.me == cx.config.first {
            new.role = Role::Leader(BTreeMap::new());
            cx.output(Applied::Leads { term: 1 });
            cx.set_timer(Timer::Heartbeat, cx.config.beat_ticks);
            return new;
        }
        Self::wait(cx);
        new
    }

    fn on_input(&mut self, input: Call, cx: &mut Cx<'_>) {
        let Call::Write(value) = input else { return };
        cx.persist(Record::Own(value));
        let number = cx.stable().own.len() as u16;
        self.append(cx.me, number, value, cx);
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::NewEpoch(epoch) => self.on_new_epoch(from, epoch, cx),
            Message::AckEpoch(epoch, of, log) if epoch == self.epoch => {
                if let Role::Candidate(logs) = &mut self.role {
                    logs.insert(from, (of, log));
                    self.choose(cx);
                }
            }
            Message::NewLeader(epoch, log, commit) if epoch >= self.epoch => {
                self.on_new_leader(from, epoch, (&log, commit), cx);
            }
            Message::Propose(epoch, index, entry, commit) if epoch == self.epoch => {
                self.on_propose(from, (index, entry), cx);
                self.on_commit(from, commit, cx);
            }
            Message::Ack(epoch, through) if epoch == self.epoch => self.on_ack(from, through, cx),
            Message::Commit(epoch, commit) if epoch == self.epoch => {
                self.on_commit(from, commit, cx);
            }
            Message::Request(number, value) => self.append(from, number, value, cx),
            _ => {}
        }
    }

    /// Past are messages of an earlier epoch; and of this one those that count only for its leader.
    fn is_past(&self, from: Process, message: &Message) -> bool {
        let (epoch, counts) = match message {
            Message::Request(..) => return false,
            Message::NewEpoch(epoch) => (epoch, false),
            Message::AckEpoch(epoch, ..) => (epoch, matches!(self.role, Role::Candidate(_))),
            Message::Ack(epoch, through) => match &self.role {
                Role::Leader(confirmed) => {
                    (epoch, confirmed.get(&from).is_none_or(|known| known < through))
                }
                _ => (epoch, false),
            },
            Message::NewLeader(epoch, ..)
            | Message::Propose(epoch, ..)
            | Message::Commit(epoch, _) => (epoch, true),
        };
        *epoch < self.epoch || (*epoch == self.epoch && !counts)
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match timer {
            Timer::Patience => self.suggest(cx),
            Timer::Heartbeat => self.beat(cx),
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["zookeeper-atomic-broadcast", "zookeeper"],
            title: "a new leader first takes over the latest history, and brings it to a majority",
            source: "Junqueira, Reed, Serafini 2011",
            notes: "It is the broadcast of ZooKeeper. A process keeps two epochs: the one that it \
                has promised, and the one that its log is of. In Raft the last entry says how late \
                a log is; here it is the number of the epoch whose history was taken over, and so \
                a new leader can commit old entries at once. A run begins with p0 as the leader of \
                epoch 1. --set each=TIMES says how often each process proposes its value.",
            timing: Timing::Partial,
            links: Links::Lossy,
            restarts: true,
            faults: Faults::Crash,
            default_search: Some(Search::LEADER),
            bound: Bound::HALF,
            rounds: "2 delays a command",
            messages: "2(n-1) a command, n-1 a heartbeat, 4(n-1) a new epoch",
            special: Some("leader"),
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("zab")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        Config::new(setup)
    }

    fn requests(setup: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Call>> {
        later_writes(config.times, setup, inputs)
    }

    /// Each attempt to lead is left alone with a chance of more than a half: of sixteen, one was.
    /// Then each heartbeat brings a command of each process.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        (16 * (4 + 2 * u64::from(group.n)) + 2 * config.times) * config.beat_ticks
    }
}

fn claims() -> Vec<Claim> {
    let applied = Claim::new("termination", Faults::Crash, Bound::HALF)
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .with_restarts()
        .breaks(&[(2, 1), (4, 2)]);
    safe(SAFE).into_iter().chain([applied]).collect()
}
