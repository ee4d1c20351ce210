//! Zab, ZooKeeper's atomic broadcast: a new leader first adopts the latest history.
//!
//! Problem: replicated log. Source: Junqueira, Reed, Serafini 2011 (rules are named after its
//! steps). Resilience: safe with any number of crashes and restarts, and with lost and duplicated
//! messages; live if a majority (n > 2f) is up.
//!
//! A prospective leader proposes a new epoch. A majority promises to take part in no earlier epoch,
//! and sends its logs. The log of the latest epoch contains everything that was ever committed. It
//! becomes the initial history of the new epoch, which a majority adopts before anything is added.
//!
//! What differs: in the paper an election comes first, and its winner asks which epochs were
//! promised. Here any process that times out proposes the next epoch itself. Lost messages are
//! repaired by resending the whole log, and a late follower promises and adopts the history in one
//! step.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use quorate_kernel::{
    Ballot, Bound, Claim, Context, Data, DefaultSearch, Description, Domain, Epoch, Faults,
    FirstBallot, Group, Links, Process, ProofBounds, Protocol, Request, Setup, Timing, Value,
    mutants, rules,
};
use quorate_problems::{LogOutput, LogPosition, LogRequest, ReplicatedLog};

use super::Config;
use super::entry::{applied_outputs, position_at, unlogged_commands};
use crate::log::{SAFETY_REQUIREMENTS, delayed_writes, safety_claims};
use crate::quorum::majority;
use alloc::string::String;

mod data;

pub use data::{CommandEntry, Durable, Message, Record, Timer};

rules! {
    NEW_EPOCH = "l.1.1": "If the leader was not heard for a while, then suggest the next epoch.";
    PROMISE = "f.1.2": "If a later epoch is suggested, then promise to take part in no earlier \
        epoch, and send your log with its epoch.";
    CHOOSE = "l.1.2": "If a majority has promised, then begin the new epoch with the longest log \
        of the latest epoch.";
    NEW_LEADER = "l.2.1": "If a follower lacks the log with which the epoch begins, then the \
        leader sends it that log.";
    ADOPT_HISTORY = "f.2.1": "If the log of the new epoch arrives, then take over the log and the \
        epoch's number in one step, and acknowledge them.";
    PROPOSE = "l.3.1": "If the leader gets a command, then it adds the command to its log, and \
        sends it to all.";
    STORE = "f.3.2": "If a follower has all earlier commands of the epoch, then it stores the next \
        command and acknowledges it.";
    COMMIT = "l.3.2": "If a majority has a command, then that command and all before it are \
        committed.";
    FOLLOWER_COMMIT = "f.3.3": "If the leader has committed a command, then a follower commits it \
        too.";
    REQUEST = "request": "If a follower gets a client's command, then it sends the command to the \
        leader.";
}

mutants! {
    EPOCH_FIRST = "epoch-first" breaks ADOPT_HISTORY: "stores the number of the epoch and then its \
        log, in two steps", "ZooKeeper, issue 4643; found by Ouyang et al. 2022";
    ACKS_FIRST = "confirms-first" breaks ADOPT_HISTORY: "confirms the log of the new epoch before \
        it is stored", "ZooKeeper, issue 4646; found by Ouyang et al. 2022";
}

/// The role of a Zab process: follower, prospective leader or leader.
#[derive(Clone, Data)]
pub enum Role {
    /// The process follows a leader, or waits for one.
    Follower,
    /// A prospective leader. Holds the log received from each other process that has promised, with
    /// that log's epoch.
    Candidate(BTreeMap<Process, (Epoch, Vec<CommandEntry>)>),
    /// The leader. Holds the highest index that each follower has acknowledged.
    Leader(BTreeMap<Process, u64>),
}

/// The state of a Zab process, which also acts as a client.
#[derive(Clone, Data)]
pub struct Zab {
    role: Role,
    /// The latest epoch that the process has promised.
    epoch: Epoch,
    /// The index up to which the log is committed and applied.
    commit: u64,
}

type Cx<'a> = Context<'a, Zab>;

fn log_end(cx: &Cx<'_>) -> u64 {
    cx.stable().log.len() as u64
}

impl Zab {
    /// Sets the election timer to a random timeout.
    fn reset_election_timer(cx: &mut Cx<'_>) {
        let intervals = 3..=2 + 2 * u64::from(cx.group.n);
        cx.set_timer_between(Timer::Election, intervals, cx.config.heartbeat_interval_ticks);
    }

    /// Becomes a follower, and persists the promise for `epoch` if it is new.
    fn promise(&mut self, epoch: Epoch, cx: &mut Cx<'_>) {
        if matches!(self.role, Role::Leader(_)) {
            cx.cancel_timer(Timer::Heartbeat);
        }
        self.role = Role::Follower;
        Self::reset_election_timer(cx);
        if epoch > self.epoch {
            self.epoch = epoch;
            cx.persist(Record::Promise(epoch));
        }
    }

    /// Becomes a prospective leader, and sends `NewEpoch` for the next epoch.
    fn propose_epoch(&mut self, cx: &mut Cx<'_>) {
        cx.cite(NEW_EPOCH);
        let epoch = cx.epoch_above(self.epoch);
        self.promise(epoch, cx);
        self.role = Role::Candidate(BTreeMap::new());
        cx.group.others(cx.me).for_each(|other| cx.send(other, Message::NewEpoch(self.epoch)));
        self.choose_history(cx);
    }

    fn on_new_epoch(&mut self, from: Process, epoch: Epoch, cx: &mut Cx<'_>) {
        if epoch <= self.epoch {
            return;
        }
        cx.cite(PROMISE);
        self.promise(epoch, cx);
        let Durable { epoch: log_epoch, log, .. } = cx.stable();
        let answer = Message::AckEpoch(epoch, *log_epoch, log.clone());
        cx.send(from, answer);
    }

    /// Once a majority has promised, adopts the most recent of their logs and becomes leader.
    fn choose_history(&mut self, cx: &mut Cx<'_>) {
        let Role::Candidate(logs) = &self.role else { return };
        if logs.len() + 1 < majority(cx.group) {
            return;
        }
        cx.cite(CHOOSE);
        let Durable { epoch, log, .. } = cx.stable();
        let rank = |(log_epoch, log): &(Epoch, &[CommandEntry])| (*log_epoch, log.len());
        let all = logs.values().map(|(log_epoch, log)| (*log_epoch, log.as_slice()));
        let best = all.chain([(*epoch, log.as_slice())]).max_by_key(rank);
        let log = best.map(|(_, log)| log.to_vec()).unwrap_or_default();
        self.adopt_history(&log, cx);
        self.role = Role::Leader(BTreeMap::new());
        cx.output(LogOutput::leads(self.epoch));
        cx.cancel_timer(Timer::Election);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        cx.group.others(cx.me).for_each(|other| self.send_new_leader(other, cx));
        for (number, value) in unlogged_commands(&cx.stable().own_commands, cx.me, &cx.stable().log)
        {
            self.append(cx.me, number, value, cx);
        }
        self.advance_commit(cx);
    }

    /// Adopts `log` as the history of the current epoch, writing only the part that differs.
    fn adopt_history(&self, log: &[CommandEntry], cx: &mut Cx<'_>) {
        let Durable { epoch, log: own, .. } = cx.stable();
        let begins = *epoch < self.epoch;
        let same = own.iter().zip(log).take_while(|(own, new)| own == new).count();
        if begins && cx.has_mutation(EPOCH_FIRST) {
            self.replace_entries(log_end(cx), &[], cx);
        }
        if begins || same < log.len() {
            self.replace_entries(same as u64, &log[same..], cx);
        }
    }

    /// Replaces all log entries after index `after` with `entries`, and records the current epoch
    /// as the log's epoch.
    fn replace_entries(&self, after: u64, entries: &[CommandEntry], cx: &mut Cx<'_>) {
        let position = position_at(after, &cx.stable().log);
        cx.persist(Record::Log(self.epoch, after, entries.to_vec()));
        cx.output(LogOutput::Stored {
            after: position,
            entries: entries.iter().map(CommandEntry::summary).collect(),
        });
    }

    fn send_new_leader(&self, to: Process, cx: &mut Cx<'_>) {
        cx.cite(NEW_LEADER);
        cx.send(to, Message::NewLeader(self.epoch, cx.stable().log.clone(), self.commit));
    }

    fn on_new_leader(
        &mut self,
        from: Process,
        epoch: Epoch,
        (log, commit): (&[CommandEntry], u64),
        cx: &mut Cx<'_>,
    ) {
        cx.cite(ADOPT_HISTORY);
        self.promise(epoch, cx);
        if cx.has_mutation(ACKS_FIRST) && cx.stable().epoch < epoch {
            self.replace_entries(log_end(cx), &[], cx);
            return cx.send(from, Message::Ack(epoch, log.len() as u64));
        }
        self.adopt_history(log, cx);
        cx.send(from, Message::Ack(epoch, log_end(cx)));
        self.commit_through(commit, cx);
    }

    /// Appends and proposes a command, if this process is the leader and the command is not a
    /// duplicate.
    fn append(&mut self, client: Process, number: u16, value: Value, cx: &mut Cx<'_>) {
        let has = |entry: &CommandEntry| (entry.client, entry.number) == (client, number);
        if !matches!(self.role, Role::Leader(_)) || cx.stable().log.iter().any(has) {
            return;
        }
        cx.cite(PROPOSE);
        let entry = CommandEntry { term: self.epoch, client, number, value };
        self.replace_entries(log_end(cx), core::slice::from_ref(&entry), cx);
        let propose = Message::Propose(self.epoch, log_end(cx), entry, self.commit);
        cx.group.others(cx.me).for_each(|other| cx.send(other, propose.clone()));
        self.advance_commit(cx);
    }

    fn on_propose(&mut self, from: Process, (index, entry): (u64, CommandEntry), cx: &mut Cx<'_>) {
        // Ignore a proposal after a gap. The next heartbeat resends the whole log.
        if cx.stable().epoch < self.epoch || log_end(cx) + 1 < index {
            return;
        }
        cx.cite(STORE);
        if log_end(cx) < index {
            self.replace_entries(log_end(cx), &[entry], cx);
        }
        cx.send(from, Message::Ack(self.epoch, log_end(cx)));
    }

    fn on_ack(&mut self, from: Process, through: u64, cx: &mut Cx<'_>) {
        let Role::Leader(confirmed) = &mut self.role else { return };
        let known = confirmed.entry(from).or_default();
        *known = through.max(*known);
        self.advance_commit(cx);
    }

    /// Commits all entries that a majority has.
    fn advance_commit(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(confirmed) = &self.role else { return };
        let has = |index: &u64| {
            1 + confirmed.values().filter(|through| *through >= index).count() >= majority(cx.group)
        };
        if let Some(through) = (self.commit + 1..=log_end(cx)).rev().find(has) {
            cx.cite(COMMIT);
            self.commit_through(through, cx);
        }
    }

    /// Raises the commit index to `index`, at most to the end of the log, and applies the entries.
    fn commit_through(&mut self, index: u64, cx: &mut Cx<'_>) {
        let index = index.min(log_end(cx));
        if index <= self.commit {
            return;
        }
        let through = position_at(index, &cx.stable().log);
        cx.output(LogOutput::committed(self.epoch, through));
        let from = core::mem::replace(&mut self.commit, index);
        cx.output_all(|stable| applied_outputs(&stable.log, from, index));
    }

    /// Sends the commit index to up-to-date followers, and the whole log to the others.
    fn on_heartbeat_due(&self, cx: &mut Cx<'_>) {
        let Role::Leader(confirmed) = &self.role else { return };
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        for other in cx.group.others(cx.me) {
            match confirmed.get(&other) {
                Some(through) if *through == log_end(cx) => {
                    cx.send(other, Message::Commit(self.epoch, self.commit));
                }
                _ => self.send_new_leader(other, cx),
            }
        }
    }

    /// Handles the leader's commit index at a follower, and forwards the first unlogged command.
    fn on_commit(&mut self, from: Process, commit: u64, cx: &mut Cx<'_>) {
        if cx.stable().epoch < self.epoch {
            return;
        }
        Self::reset_election_timer(cx);
        if commit > self.commit && log_end(cx) > self.commit {
            cx.cite(FOLLOWER_COMMIT);
            self.commit_through(commit, cx);
        }
        let Durable { own_commands: own, log, .. } = cx.stable();
        if let Some((number, value)) = unlogged_commands(own, cx.me, log).first().copied() {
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

    const HAS_OBSOLETE_MESSAGES: bool = true;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    /// Returns the initial stable state: epoch 1 with an empty log.
    fn initial_storage(_: &Config, first: FirstBallot) -> Durable {
        let epoch = first.epoch();
        Durable { promised: epoch, epoch, ..Durable::default() }
    }

    fn ballot(&self) -> Ballot {
        self.epoch.into()
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let Durable { promised, log, own_commands: own, has_promised, .. } = cx.stable();
        let mut new = Self { role: Role::Follower, epoch: *promised, commit: 0 };
        let (is_empty, is_first) = (log.is_empty(), own.is_empty() && !has_promised);
        if !is_empty {
            let lines = log.iter().map(CommandEntry::summary).collect();
            cx.output(LogOutput::Stored { after: LogPosition::default(), entries: lines });
        } else if is_first && cx.me == cx.config.first_leader {
            new.role = Role::Leader(BTreeMap::new());
            cx.output(LogOutput::leads(new.epoch));
            cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
            return new;
        }
        Self::reset_election_timer(cx);
        new
    }

    fn on_input(&mut self, input: LogRequest, cx: &mut Cx<'_>) {
        let LogRequest::Write(value) = input else { return };
        cx.persist(Record::OwnCommand(value));
        let number = cx.stable().own_commands.len() as u16;
        self.append(cx.me, number, value, cx);
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::NewEpoch(epoch) => self.on_new_epoch(from, epoch, cx),
            Message::AckEpoch(epoch, log_epoch, log) if epoch == self.epoch => {
                if let Role::Candidate(logs) = &mut self.role {
                    logs.insert(from, (log_epoch, log));
                    self.choose_history(cx);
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

    /// Returns true for a message from an earlier epoch, or for one of the current epoch that the
    /// receiver no longer awaits.
    fn is_obsolete(&self, from: Process, message: &Message) -> bool {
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
            Timer::Election => self.propose_epoch(cx),
            Timer::Heartbeat => self.on_heartbeat_due(cx),
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["zookeeper-atomic-broadcast", "zookeeper"],
            title: "a new leader adopts the latest history and replicates it to a majority",
            source: "Junqueira, Reed, Serafini 2011",
            notes: "This is ZooKeeper's broadcast protocol. A process stores two epochs: the one \
                that it has promised, and the one whose history it has adopted. Raft compares logs \
                by their last entry. Zab compares them by the adopted epoch, so a new leader can \
                commit old entries at once.\n\n\
                A run starts with p0 as the leader of epoch 1. --set each=TIMES sets how often \
                each process proposes its value.",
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
            messages: "2(n-1) a command, n-1 a heartbeat, 4(n-1) a new epoch",
            special: Some("leader"),
            ballots: "epochs",
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ranges: &[("each", &["2", "3"])],
            ..Description::new("zab")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        Config::new(setup)
    }

    fn requests(
        setup: &Setup,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<LogRequest>> {
        delayed_writes(config.writes_per_process, setup, inputs)
    }

    /// Returns the time allowed for termination: sixteen elections, each of which is uncontended
    /// with probability above 1/2, and then one heartbeat for each command of a process.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        (16 * (4 + 2 * u64::from(group.n)) + 2 * config.writes_per_process)
            * config.heartbeat_interval_ticks
    }
}

fn claims() -> Vec<Claim> {
    let applied = Claim::new("termination", Faults::Crash, Bound::HALF)
        .timed(Timing::Partial)
        .over(Links::Lossy)
        .with_restarts()
        .breaks(&[(2, 1), (4, 2)]);
    safety_claims(SAFETY_REQUIREMENTS).into_iter().chain([applied]).collect()
}
