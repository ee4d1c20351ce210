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
//!
//! The handlers are anonymous, and the agreement of the logs is proved for all sizes.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Ballot, Bound, Claim, Data, DefaultSearch, Description, Epoch, Faults, Group, Links,
    ProofBounds, Request, Setup, Timing, Value, mutants, rules,
};
use quorate_problems::{LogRequest, ReplicatedLog};
use quorate_threshold::Threshold;
use quorate_threshold::voting::{
    Change, Command, First, History, Index, Indices, Name, NoVoters, Reports, ShownTerm,
    Transaction, Voting, VotingContext, VotingHandlers,
};

use crate::log::{SAFETY_REQUIREMENTS, delayed_writes, safety_claims};

mod data;

pub use data::{Config, Durable, Message, Record, Timer};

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
    Candidate(Reports<History>),
    /// The leader. Holds the highest index that each follower has acknowledged.
    Leader(Indices),
}

/// ZooKeeper's atomic broadcast.
pub type Zab = Voting<Node>;

/// The state of a Zab process, which also acts as a client.
#[derive(Clone, Data)]
pub struct Node {
    role: Role,
    /// The latest epoch that the process has promised, copied from stable storage for diagrams.
    epoch: ShownTerm,
    /// The index up to which the log is committed and applied.
    commit: Index,
}

type Cx<'a> = VotingContext<'a, Node>;

/// Returns the epoch in which the process takes part, which is the latest that it has promised.
fn current_epoch(cx: &Cx<'_>) -> Epoch {
    cx.stable().promised
}

/// Returns true if the process has adopted the history of its current epoch.
fn is_synchronised(cx: &Cx<'_>) -> bool {
    cx.stable().epoch >= current_epoch(cx)
}

/// Sets the election timer to a random timeout.
fn reset_election_timer(cx: &mut Cx<'_>) {
    cx.set_timer_with_backoff_from(Timer::Election, 3, cx.config.heartbeat_interval_ticks);
}

/// Changes the log, and records the current epoch as the log's epoch.
fn store(change: Change, cx: &mut Cx<'_>) {
    cx.persist(Record::Log(current_epoch(cx), change.clone()));
    cx.report_stored(&change);
}

/// Records the current epoch as the log's epoch, and leaves the entries. Only mutants do that.
fn store_epoch_alone(cx: &mut Cx<'_>) {
    store(cx.log().change_into(cx.log()), cx);
}

/// Adopts `log` as the history of the current epoch, writing only the part that differs.
fn adopt_history(log: &History, cx: &mut Cx<'_>) {
    let begins = !is_synchronised(cx);
    if begins && cx.has_mutation(EPOCH_FIRST) {
        store_epoch_alone(cx);
    }

    // The log of a leader only grows, so a late message of this epoch has a prefix of the log.
    // With either bug, the log may still be that of an earlier epoch.
    let has_bug = cx.has_mutation(EPOCH_FIRST) || cx.has_mutation(ACKS_FIRST);
    let is_stale = || has_bug && !cx.log().real().starts_with(log.real());
    if begins || cx.log().last_index() < log.last_index() || is_stale() {
        store(cx.log().change_into(log), cx);
    }
}

impl Node {
    /// Becomes a follower, and persists the promise for `epoch` if it is new.
    fn promise(&mut self, epoch: Epoch, cx: &mut Cx<'_>) {
        if matches!(self.role, Role::Leader(_)) {
            cx.cancel_timer(Timer::Heartbeat);
        }
        self.role = Role::Follower;
        reset_election_timer(cx);
        if epoch > current_epoch(cx) {
            self.epoch = epoch.into();
            cx.persist(Record::Promise(epoch));
        }
    }

    /// Returns true if this process is a follower that has the history of an epoch.
    fn follows(&self, epoch: Epoch, cx: &Cx<'_>) -> bool {
        matches!(self.role, Role::Follower) && epoch == current_epoch(cx) && is_synchronised(cx)
    }

    /// Becomes a prospective leader, and sends `NewEpoch` for the next epoch.
    fn propose_epoch(&mut self, cx: &mut Cx<'_>) {
        cx.cite(NEW_EPOCH);
        let epoch = cx.epoch_above(current_epoch(cx));
        self.promise(epoch, cx);
        self.role = Role::Candidate(Reports::default());
        cx.send_to_others(Message::NewEpoch(epoch));
        self.choose_history(cx);
    }

    fn on_new_epoch(&mut self, epoch: Epoch, cx: &mut Cx<'_>) {
        cx.cite(PROMISE);
        self.promise(epoch, cx);
        cx.reply(Message::AckEpoch(epoch, cx.stable().epoch, cx.log().clone()));
    }

    /// Once a majority has promised, adopts the most recent of their logs and becomes leader.
    fn choose_history(&mut self, cx: &mut Cx<'_>) {
        let Role::Candidate(logs) = &mut self.role else { return };
        let stored = Some((cx.stable().epoch, cx.log()));
        let Some(log) = cx.latest_of_quorum(logs, stored, &cx.config.majority) else { return };

        cx.cite(CHOOSE);
        adopt_history(&log, cx);
        self.role = Role::Leader(Indices::default());
        cx.lead(current_epoch(cx));
        cx.cancel_timer(Timer::Election);
        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        cx.send_to_each_other(self, &(), |node, (), _, cx| Some(node.new_leader(cx)));

        // Each command that is appended advances the commit index too.
        let missing = cx.stable().own_commands.missing_from(cx.log(), log.last_index(), cx.me());
        if missing.first().is_none() {
            self.advance_commit(cx);
        }
        cx.handle_each(missing, Message::Request);
    }

    fn new_leader(&self, cx: &Cx<'_>) -> Message {
        cx.cite(NEW_LEADER);
        Message::NewLeader(current_epoch(cx), cx.log().clone(), self.commit)
    }

    fn on_new_leader(&mut self, epoch: Epoch, log: &History, commit: Index, cx: &mut Cx<'_>) {
        cx.cite(ADOPT_HISTORY);
        self.promise(epoch, cx);
        if cx.has_mutation(ACKS_FIRST) && !is_synchronised(cx) {
            store_epoch_alone(cx);
            return cx.reply(Message::Ack(epoch, log.last_index()));
        }

        adopt_history(log, cx);
        cx.reply(Message::Ack(epoch, cx.log().last_index()));
        self.commit_through(commit, cx);
    }

    /// Appends and proposes a command, if this process is the leader and the command is not a
    /// duplicate.
    fn append(&mut self, command: Command, cx: &mut Cx<'_>) {
        if !matches!(self.role, Role::Leader(_)) || cx.log().contains(command) {
            return;
        }

        let (epoch, index) = (current_epoch(cx), cx.log().last_index().next());
        let entry = Transaction::new(epoch, command);
        let Some(change) = cx.log().appending(index, entry) else { return };
        cx.cite(PROPOSE);
        store(change, cx);
        cx.send_to_others(Message::Propose(epoch, index, entry, self.commit));
        self.advance_commit(cx);
    }

    fn on_propose(index: Index, entry: Transaction, cx: &mut Cx<'_>) {
        // Ignore a proposal after a gap. The next heartbeat resends the whole log.
        if cx.log().last_index().next() < index {
            return;
        }

        cx.cite(STORE);
        if let Some(change) = cx.log().appending(index, entry) {
            store(change, cx);
        }
        cx.reply(Message::Ack(current_epoch(cx), cx.log().last_index()));
    }

    fn on_ack(&mut self, through: Index, cx: &mut Cx<'_>) {
        let Role::Leader(confirmed) = &mut self.role else { return };
        confirmed.raise(cx.sender(), through);
        self.advance_commit(cx);
    }

    /// Commits all entries that a majority has.
    fn advance_commit(&mut self, cx: &mut Cx<'_>) {
        let Role::Leader(confirmed) = &mut self.role else { return };
        let through = cx.reached_by(confirmed, &cx.config.majority);
        if self.commit_through(through, cx) {
            cx.cite(COMMIT);
        }
    }

    /// Raises the commit index to `index`, at most to the end of the log, and applies the entries.
    /// Returns false if there are none.
    fn commit_through(&mut self, index: Index, cx: &mut Cx<'_>) -> bool {
        let index = index.min(cx.log().last_index());
        if index <= self.commit {
            return false;
        }

        cx.commit(current_epoch(cx), index);
        cx.apply(self.commit, index);
        self.commit = index;
        true
    }

    /// Sends the commit index to up-to-date followers, and the whole log to the others.
    fn on_heartbeat_due(&self, cx: &mut Cx<'_>) {
        if !matches!(self.role, Role::Leader(_)) {
            return;
        }

        cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        cx.send_to_each_other(self, &(), |node, (), other, cx| {
            let Role::Leader(confirmed) = &node.role else { return None };
            if confirmed.has(other) && confirmed.get(other) == cx.log().last_index() {
                return Some(Message::Commit(current_epoch(cx), node.commit));
            }
            Some(node.new_leader(cx))
        });
    }

    /// Handles the leader's commit index at a follower, and forwards the first unlogged command.
    fn on_commit(&mut self, commit: Index, cx: &mut Cx<'_>) {
        reset_election_timer(cx);
        if self.commit_through(commit, cx) {
            cx.cite(FOLLOWER_COMMIT);
        }

        let last = cx.log().last_index();
        let missing = cx.stable().own_commands.missing_from(cx.log(), last, cx.me());
        cx.reply_for_first(&missing, |cx, command| {
            cx.cite(REQUEST);
            Message::Request(command)
        });
    }
}

impl VotingHandlers for Node {
    type Problem = ReplicatedLog;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Stable = Durable;
    type Tally = NoVoters;

    const HAS_OBSOLETE_MESSAGES: bool = true;

    /// Returns the initial stable state: epoch 1 with an empty log.
    fn first_storage(_: Name, first: First) -> Option<Durable> {
        let epoch = first.epoch();
        Some(Durable { promised: epoch, epoch, ..Durable::default() })
    }

    fn ballot(&self) -> Ballot {
        (*self.epoch.real()).into()
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        let epoch = current_epoch(cx);
        let mut new = Self { role: Role::Follower, epoch: epoch.into(), commit: Index::default() };
        if cx.stable().has_promised.has_no_record() && cx.is_special() {
            new.role = Role::Leader(Indices::default());
            cx.lead(epoch);
            cx.set_timer(Timer::Heartbeat, cx.config.heartbeat_interval_ticks);
        } else {
            reset_election_timer(cx);
        }
        new
    }

    fn on_input(&mut self, value: Value, cx: &mut Cx<'_>) {
        cx.persist(Record::OwnCommand(value));
        if let Some(command) = cx.stable().own_commands.last(cx.me()) {
            cx.handle_next(Message::Request(command));
        }
    }

    fn on_message(&mut self, message: Message, cx: &mut Cx<'_>) {
        let current = current_epoch(cx);
        match message {
            Message::NewEpoch(epoch) if epoch > current => self.on_new_epoch(epoch, cx),
            Message::AckEpoch(epoch, log_epoch, log) if epoch == current => {
                if let Role::Candidate(logs) = &mut self.role {
                    logs.add(cx.sender(), log_epoch, log);
                    self.choose_history(cx);
                }
            }
            Message::NewLeader(epoch, log, commit) if epoch >= current => {
                self.on_new_leader(epoch, &log, commit, cx);
            }
            Message::Propose(epoch, index, entry, commit) if self.follows(epoch, cx) => {
                Self::on_propose(index, entry, cx);
                self.on_commit(commit, cx);
            }
            Message::Ack(epoch, through) if epoch == current => self.on_ack(through, cx),
            Message::Commit(epoch, commit) if self.follows(epoch, cx) => self.on_commit(commit, cx),
            Message::Request(command) => self.append(command, cx),
            _ => {}
        }
    }

    /// Returns true for a message from an earlier epoch, or for one of the current epoch that the
    /// receiver no longer awaits.
    fn is_obsolete(&self, from: Name, message: &Message) -> bool {
        let (epoch, counts) = match message {
            Message::Request(..) => return false,
            Message::NewEpoch(epoch) => (epoch, false),
            Message::AckEpoch(epoch, ..) => (epoch, matches!(self.role, Role::Candidate(_))),
            Message::Ack(epoch, through) => match &self.role {
                Role::Leader(confirmed) => {
                    (epoch, !confirmed.has(from) || confirmed.get(from) < *through)
                }
                _ => (epoch, false),
            },
            Message::NewLeader(epoch, ..)
            | Message::Propose(epoch, ..)
            | Message::Commit(epoch, _) => (epoch, true),
        };
        epoch < self.epoch.real() || (epoch == self.epoch.real() && !counts)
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
        setup.check_known_with(&[], &["each"])?;
        Ok(Config {
            majority: Threshold::majority(),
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
