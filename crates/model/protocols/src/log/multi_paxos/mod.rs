//! Paxos for a log of commands.
//!
//! Problem: replicated log. Source: Lamport 1998; Lamport 2001, 3; Howard, Malkhi, Spiegelman 2016
//! for quorums of two sizes; Chandra, Griesemer, Redstone 2007 for snapshots and catching up.
//! Resilience: safe with any number of crashes and restarts, lost and repeated messages, as long
//! as disks remember; applies all once a majority, n > 2f, is up and one leader is left alone.
//!
//! Each slot of the log is a Paxos of its own. A leader does phase 1 once for all open slots, and
//! then needs one exchange with a majority for each command. A new leader asks a majority first,
//! which shares a process with every earlier one. So it learns every value that may have been
//! chosen, and proposes it again in its slot.
//!
//! What differs: a slot holds a batch, commands of one process that follow each other, and one
//! message as many slots as there is something for; acceptors answer up to which slot they have
//! everything in the ballot, so that one answer serves for all before it. A command of a process
//! takes effect only after the one before it: what comes too early or again does nothing, on all
//! sides alike. A leader falls silent once all have said that they applied everything, and says
//! so before; while somebody does not, it asks more and more rarely.
//!
//! | message | from | to | when |
//! | - | - | - | - |
//! | Prepare, Promise | candidate, acceptor | acceptors, candidate | phase 1, for all open slots |
//! | Accept, Accepted | leader, acceptor | acceptors, leader | phase 2, for the next slots |
//! | Nack | acceptor | proposer | a larger ballot was promised |
//! | Heartbeat, Applied | leader, follower | followers, leader | nothing else is to be said |
//! | Forward | client | leader | a command |
//! | Ask, Learn, InstallSnapshot | follower, leader | leader, follower | commands are missing |

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::{
    Context, Data, Description, Domain, Group, Process, Protocol, Renamed, Request, Round, Setup,
    Value, mutants, rules,
};
use quorate_problems::{Call, Payload, ReplicatedLog};

use crate::ballot::Ballot;
use crate::log::batch::{self, BATCH, Queue};
pub use crate::log::batch::{Batch, Done, Entry};
pub use crate::log::pace::Pace;

mod client;
mod election;
mod learning;
mod listed;
mod replication;
mod slots;
pub(crate) mod stable;

pub use election::Election;
pub use replication::LeaderState;
pub use slots::Slots;
pub use stable::{PersistentState, Record, Snapshot};

rules! {
    PREPARE = "1a": "choose a ballot larger than all seen, store it, and send Prepare to all, for \
        every slot that is not known to be chosen";
    PROMISE = "1b": "store the promise to reject smaller ballots, and report what was accepted in \
        each of these slots";
    REFUSE = "nack": "a ballot is smaller than the promised one: reject it, and return the \
        promised one";
    ADOPT = "2": "with promises from q1 processes, become leader: in each slot propose what was \
        accepted in the largest ballot";
    FILL = "gap": "no process reported anything for a slot before the last one: the leader \
        proposes a no-op";
    ACCEPT = "2a": "the leader proposes the waiting commands for the next slots, in one message";
    ACCEPTED = "2b": "accept and store, unless a larger ballot was promised; answer with the last \
        slot before the first gap";
    CHOSEN = "learn": "the leader learns that a command is chosen once q2 processes have accepted \
        it";
    HEARD = "commit": "what was accepted in the leader's ballot is chosen, up to the slot that the \
        leader names";
    APPLY = "apply": "apply chosen commands slot by slot; skip a command that was applied before, \
        or whose predecessor was not applied";
    SNAPSHOT = "snapshot": "after enough slots, store a snapshot and delete the log that it covers";
    ASK = "ask": "chosen commands are missing here: ask the leader for them";
    TEACH = "teach": "the leader sends the missing commands, or a snapshot if they were deleted";
    INSTALL = "install": "install a snapshot that is ahead of the own state";
    FORWARD = "forward": "forward client commands to the leader";
    RETRY = "retry": "commands are not applied after a while: send them again";
    BEAT = "beat": "the leader sends heartbeats, which say up to where all is chosen";
    REPEAT = "repeat": "the leader sends again what has not been answered for a while";
    HAVE = "have": "everything that the leader calls chosen is applied here: tell it";
    REST = "rest": "all followers have applied everything: the leader says so and stops its \
        heartbeats; a follower that hears this expects none";
    SUSPECT = "suspect": "no message from a leader for a random time: choose a larger ballot";
}

mutants! {
    HALF = "half-quorum" breaks CHOSEN: "calls a value chosen with one process fewer than q2", "";
    FORGETS = "ignores-report" breaks ADOPT: "proposes its own commands in slots for which \
        others were reported", "";
    GAP = "closes-gaps" breaks FILL: "puts the next command into a gap in place of a no-op", "";
    DISKLESS = "reports-nothing" breaks PROMISE: "promises but reports nothing that it accepted, \
        as after the loss of its disk", "Michael et al. 2017, on recovery without a disk";
    UNREFUSED = "heeds-smaller" breaks ACCEPTED: "accepts a ballot although a larger one was \
        promised", "";
    ANY_BALLOT = "any-ballot" breaks HEARD: "calls a value chosen that it accepted in any \
        earlier ballot", "";
    TWICE = "applies-again" breaks APPLY: "applies a command each time that it is chosen", "";
    LOWEST = "lowest-ballot" breaks ADOPT: "proposes what was accepted in the smallest ballot \
        that was reported", "";
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The payloads that commands may carry.
    pub domain: Domain,
    /// The process that takes the first ballot at once.
    pub leader: Process,
    /// How many must promise.
    pub q1: u16,
    /// How many must accept.
    pub q2: u16,
    /// After how many slots to take a snapshot.
    pub snapshot: u64,
    /// The number of messages with proposals may be under way; more commands wait for the next.
    pub window: u16,
    /// The number of commands to wait for before the next such message.
    pub batch: u32,
    /// How long at most.
    pub linger_ticks: u64,
    /// The number of times that each process proposes its input, in runs of the catalogue.
    pub each: u32,
    /// How often a leader says so.
    pub beat_ticks: u64,
    /// How long at least to wait for a leader.
    pub patience_ticks: u64,
}

/// What was accepted in a slot, and in which ballot.
pub type Vote<C = Value> = (Ballot, Entry<C>);

/// A message between two processes.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message<C: Payload = Value> {
    /// Phase 1a: from this slot on.
    Prepare(Ballot, u64),
    /// Phase 1b: the state if it is ahead of that slot, and what was accepted after it.
    Promise(Ballot, Option<Snapshot>, Vec<(u64, Vote<C>)>),
    /// Phase 2a.
    Accept(Proposal<C>),
    /// Phase 2b: in this ballot nothing is missing up to this slot.
    Accepted(Ballot, u64),
    /// The ballot is rejected: that, and the larger one that was promised.
    Nack(Ballot, Ballot),
    /// A heartbeat of the leader.
    Heartbeat {
        /// The leader's ballot.
        ballot: Ballot,
        /// The first slot that it proposed for.
        start: u64,
        /// Through which slot everything is chosen.
        commit: u64,
        /// The time to the next one.
        pace: Pace,
    },
    /// Everything up to this slot is applied, in this ballot.
    Applied(Ballot, u64),
    /// Commands of the sender, from this number on.
    Forward(u32, Arc<[C]>),
    /// Asks for what is chosen from this slot on.
    Ask(u64),
    /// The answer: chosen commands.
    Learn {
        /// The leader's ballot.
        ballot: Ballot,
        /// The first of these slots.
        first: u64,
        /// What is chosen.
        entries: Arc<[Entry<C>]>,
        /// Through which slot everything is chosen.
        commit: u64,
    },
    /// A snapshot in place of deleted commands.
    InstallSnapshot(Snapshot),
}

/// What a leader asks all to accept.
#[derive(Clone, Data)]
pub struct Proposal<C: Payload = Value> {
    /// The leader's ballot.
    pub ballot: Ballot,
    /// The first slot that it proposed for.
    pub start: u64,
    /// The first slot of this message.
    pub first: u64,
    /// What it proposes, slot by slot.
    pub entries: Arc<[Entry<C>]>,
    /// Through which slot everything is chosen.
    pub commit: u64,
}

fn slots<C: Payload>(first: u64, entries: &[Entry<C>], name: &dyn Fn(Value) -> String) -> String {
    match entries {
        [None] => format!("{first} = no-op"),
        [Some(batch)] => format!("{first} = {}", batch::show(&batch.payloads, name)),
        _ => format!("{first}-{}", first.saturating_add(entries.len() as u64).saturating_sub(1)),
    }
}

impl<C: Payload> quorate_kernel::Message for Message<C> {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Prepare(ballot, from) => format!("prepare {ballot} from {from}"),
            Self::Promise(ballot, None, votes) => {
                format!("promise {ballot}, {} votes", votes.len())
            }
            Self::Promise(ballot, Some(state), votes) => {
                format!("promise {ballot}, snapshot to {}, {} votes", state.through, votes.len())
            }
            Self::Accept(proposal) => {
                let slots = slots(proposal.first, &proposal.entries, name);
                format!("accept {}: {slots}", proposal.ballot)
            }
            Self::Accepted(ballot, through) => format!("accepted {ballot} to {through}"),
            Self::Nack(ballot, promised) => format!("nack {ballot}, promised {promised}"),
            Self::Heartbeat { ballot, pace: Pace::Quiesce, .. } => format!("quiesce {ballot}"),
            Self::Heartbeat { ballot, commit, .. } => {
                format!("heartbeat {ballot}, chosen to {commit}")
            }
            Self::Applied(ballot, commit) => format!("applied {ballot} to {commit}"),
            Self::Forward(_, payloads) => {
                format!("command {}", batch::show(payloads, name))
            }
            Self::Ask(from) => format!("chosen from {from}?"),
            Self::Learn { first, entries, .. } => {
                format!("chosen {}", slots(*first, entries, name))
            }
            Self::InstallSnapshot(state) => format!("snapshot to {}", state.through),
        }
    }

    fn items(&self, _: Process) -> u64 {
        match self {
            Self::Accept(Proposal { entries, .. }) | Self::Learn { entries, .. } => {
                entries.iter().map(|entry| batch::weight(entry) as u64).sum()
            }
            Self::Promise(_, _, votes) => votes.len() as u64,
            Self::Forward(_, payloads) => payloads.len() as u64,
            _ => 1,
        }
    }
}

/// What a timer is for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// No leader was heard.
    Election,
    /// Say that one leads.
    Heartbeat,
    /// Own commands are not applied.
    Retry,
    /// Commands wait for more.
    Gather,
}

impl Renamed for Timer {}

/// What part the process plays.
#[derive(Clone, Data)]
pub enum Role<C: Payload = Value> {
    /// It follows.
    Follower,
    /// It waits for promises.
    Candidate(Election<C>),
    /// It leads.
    Leader(LeaderState<C>),
}

/// Proposer, acceptor, learner and client in one.
#[derive(Clone, Data)]
pub struct MultiPaxos<C: Payload = Value> {
    role: Role<C>,
    /// The own ballot under way, or the last one.
    ballot: Ballot,
    /// The largest round that another's ballot was seen in.
    seen: Round,
    /// The ballot of the leader that was heard last.
    following: Ballot,
    /// Up to which slot nothing is missing in that ballot.
    accepted_to: u64,
    /// Through which slot everything is chosen, and applied.
    commit: u64,
    /// The number of commands that are applied, with each slot that did nothing counted as one.
    length: u64,
    /// The commands that are applied.
    done: Done,
    /// From which slot on the leader was asked for what is chosen; 0 if it may be asked again.
    asked: u64,
    /// The number of times as long as usual to wait for a leader; 0 if nothing is expected of it.
    patience: u32,
}

type Cx<'a, C> = Context<'a, MultiPaxos<C>>;

impl<C: Payload> Protocol for MultiPaxos<C> {
    type Problem = ReplicatedLog<C>;
    type Config = Config;
    type Message = Message<C>;
    type Timer = Timer;
    type Stable = PersistentState<C>;

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn round(&self) -> u32 {
        self.ballot.round.max(self.following.round).0
    }

    fn start(cx: &mut Cx<'_, C>) -> Self {
        let mut new = Self {
            role: Role::Follower,
            ballot: Ballot::default(),
            seen: Round(0),
            following: Ballot::default(),
            accepted_to: 0,
            commit: 0,
            length: 0,
            done: Done::default(),
            asked: 0,
            patience: 1,
        };
        new.resume(cx);
        new.expect_heartbeat(1, cx);
        if new.has_pending(cx) {
            cx.set_timer(Timer::Retry, 2 * cx.config.patience_ticks);
        }
        let fresh = cx.stable().promised == Ballot::default();
        if fresh && cx.config.leader == cx.me {
            new.campaign(cx);
        }
        new
    }

    fn on_input(&mut self, input: Call<C>, cx: &mut Cx<'_, C>) {
        if let Call::Write(payload) = input
            && payload.is_in(cx.config.domain)
        {
            self.propose(payload, cx);
        }
    }

    fn on_message(&mut self, from: Process, message: Message<C>, cx: &mut Cx<'_, C>) {
        if from.0 >= cx.group.n || from == cx.me {
            return;
        }
        match message {
            Message::Prepare(ballot, first) => self.on_prepare(from, ballot, first, cx),
            Message::Promise(ballot, state, votes) => {
                self.on_promise(from, ballot, state, votes, cx)
            }
            Message::Accept(proposal) => self.on_accept(from, &proposal, cx),
            Message::Accepted(ballot, through) => self.on_accepted(from, ballot, through, cx),
            Message::Nack(ballot, promised) => self.on_nack(ballot, promised, cx),
            Message::Heartbeat { ballot, start, commit, pace } => {
                self.on_heartbeat(from, (ballot, start), commit, pace, cx);
            }
            Message::Applied(ballot, commit) => self.on_rested(from, ballot, commit, cx),
            Message::Forward(first, payloads) => self.on_forward(from, first, payloads, cx),
            Message::Ask(first) => self.on_ask(from, first, cx),
            Message::Learn { ballot, first, entries, commit } => {
                self.on_learn(from, ballot, (first, entries), commit, cx);
            }
            Message::InstallSnapshot(state) => self.install(state, cx),
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_, C>) {
        match timer {
            Timer::Election if matches!(self.role, Role::Leader(_)) || self.patience == 0 => {}
            Timer::Election => {
                cx.cite(SUSPECT);
                self.campaign(cx);
            }
            Timer::Heartbeat => self.on_heartbeat_due(cx),
            Timer::Retry => self.retry(cx),
            Timer::Gather => self.flush(cx),
        }
    }

    fn describe() -> Description {
        listed::describe()
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        listed::configure(setup)
    }

    /// One after the other, a delay apart.
    fn requests(setup: &Setup, config: &Config, inputs: &[Option<Value>]) -> Vec<Request<Call<C>>> {
        Request::cast(super::writes(config.each, setup, inputs))
    }

    /// Each try is left alone with a chance of more than a half: after thirty, somebody was. Where
    /// all is quiet the first comes eight times as late.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        38 * (config.patience_ticks + 2 * u64::from(group.n) * config.beat_ticks)
    }
}

/// Everybody but the process itself.
fn tell_others<C: Payload>(cx: &mut Cx<'_, C>, message: impl Fn() -> Message<C>) {
    for other in cx.group.others(cx.me) {
        cx.send(other, message());
    }
}

impl<C: Payload> MultiPaxos<C> {
    /// The leader, as far as is known: a ballot is its leader's.
    pub fn leader(&self) -> Option<Process> {
        match self.role {
            Role::Leader(_) => Some(self.ballot.proposer),
            _ => (self.following.round.0 > 0).then_some(self.following.proposer),
        }
    }

    /// Through which slot everything is chosen, and applied.
    pub fn commit(&self) -> u64 {
        self.commit
    }
}
