//! Multi-Paxos: Paxos for a log of commands, with a stable leader.
//!
//! Problem: replicated log. Source: Lamport 1998; Lamport 2001, 3; Howard, Malkhi, Spiegelman 2016
//! for flexible quorums; Chandra, Griesemer, Redstone 2007 for snapshots and catch-up. Resilience:
//! safe with any number of crashes and restarts, and with lost and duplicated messages, provided
//! that stable storage survives; live once a majority (n > 2f) is up and one leader is uncontended.
//!
//! Each slot of the log is an instance of Paxos. A leader runs phase 1 once for all open slots, and
//! then needs one round trip to a majority for each command. A new leader first queries a majority,
//! which intersects every earlier one. So it learns every value that may have been chosen, and
//! proposes it again in its slot.
//!
//! What differs: a slot holds a batch of consecutive commands of one client, and one message may
//! cover many slots. Acknowledgements are cumulative: an acceptor reports the slot up to which it
//! has accepted everything in the ballot. A client's command takes effect only after its
//! predecessor; a duplicate or premature command is a no-op on all replicas. When all followers
//! have applied the whole log, the leader announces that it is quiescing and stops its heartbeats.
//! Until then, its idle heartbeats back off exponentially.
//!
//! | message | from | to | when |
//! | - | - | - | - |
//! | Prepare, Promise | candidate, acceptor | acceptors, candidate | phase 1, for all open slots |
//! | Accept, Accepted | leader, acceptor | acceptors, leader | phase 2, for the next slots |
//! | Nack | acceptor | proposer | a larger ballot was promised |
//! | Heartbeat, Applied | leader, follower | followers, leader | there is nothing to propose |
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
use quorate_problems::{LogRequest, Payload, ReplicatedLog};

use crate::ballot::Ballot;
use crate::log::batch::{self, MAX_BATCH_WEIGHT, ProposalQueue};
pub use crate::log::batch::{AppliedCommands, CommandBatch, SlotContent};
pub use crate::log::heartbeat_backoff::HeartbeatMode;

mod client;
mod description;
mod election;
mod learning;
mod replication;
mod slots;
pub(crate) mod stable;

pub use election::CandidateState;
pub use replication::LeaderState;
pub use slots::SlotMap;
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
    FILL_GAP = "gap": "no process reported anything for a slot before the last one: the leader \
        proposes a no-op";
    ACCEPT = "2a": "the leader proposes the waiting commands for the next slots, in one message";
    ACCEPTED = "2b": "accept and store, unless a larger ballot was promised; answer with the last \
        slot before the first gap";
    CHOSEN = "learn": "the leader learns that a command is chosen once q2 processes have accepted \
        it";
    FOLLOWER_COMMIT = "commit": "what was accepted in the leader's ballot is chosen, up to the \
        slot that the leader names";
    APPLY = "apply": "apply chosen commands slot by slot; skip a command that was applied before, \
        or whose predecessor was not applied";
    SNAPSHOT = "snapshot": "after enough slots, store a snapshot and delete the log that it covers";
    CATCH_UP = "ask": "chosen commands are missing here: ask the leader for them";
    SEND_CHOSEN = "teach": "the leader sends the missing commands, or a snapshot if they were \
        deleted";
    INSTALL = "install": "install a snapshot that is ahead of the local state";
    FORWARD = "forward": "forward client commands to the leader";
    RETRY = "retry": "commands are not applied after a while: send them again";
    HEARTBEAT = "beat": "the leader sends heartbeats, which carry the slot up to which the log is \
        chosen";
    RETRANSMIT = "repeat": "the leader retransmits proposals that have not been acknowledged for a \
        while";
    REPORT_APPLIED = "have": "all slots that the leader reports as chosen are applied here: tell \
        the leader";
    QUIESCE = "rest": "all followers have applied everything: the leader says so and stops its \
        heartbeats; a follower that hears this expects none";
    SUSPECT = "suspect": "no message from a leader for a random time: choose a larger ballot";
}

mutants! {
    HALF_QUORUM = "half-quorum" breaks CHOSEN: "calls a value chosen with one process fewer than \
        q2", "";
    IGNORES_REPORT = "ignores-report" breaks ADOPT: "proposes its own commands in slots for which \
        others were reported", "";
    CLOSES_GAPS = "closes-gaps" breaks FILL_GAP: "puts the next command into a gap in place of a \
        no-op", "";
    DISKLESS = "reports-nothing" breaks PROMISE: "promises but reports nothing that it accepted, \
        as after the loss of its disk", "Michael et al. 2017, on recovery without a disk";
    HEEDS_SMALLER = "heeds-smaller" breaks ACCEPTED: "accepts a ballot although a larger one was \
        promised", "";
    ANY_BALLOT = "any-ballot" breaks FOLLOWER_COMMIT: "calls a value chosen that it accepted in \
        any earlier ballot", "";
    APPLIES_AGAIN = "applies-again" breaks APPLY: "applies a command each time that it is chosen",
        "";
    LOWEST_BALLOT = "lowest-ballot" breaks ADOPT: "proposes what was accepted in the smallest \
        ballot that was reported", "";
}

/// The immutable configuration of Multi-Paxos.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The payloads that commands may carry.
    pub domain: Domain,
    /// The process that starts the first ballot without waiting for a timeout.
    pub leader: Process,
    /// The size of a phase 1 quorum. For safety, `q1 + q2` must exceed n.
    pub q1: u16,
    /// The size of a phase 2 quorum.
    pub q2: u16,
    /// The number of slots between snapshots. A smaller number keeps the log shorter and takes more
    /// snapshots.
    pub snapshot_interval: u64,
    /// The maximum number of phase 2a messages in flight. Further commands wait in a queue.
    pub window: u16,
    /// The number of waiting commands at which the leader proposes them at once, without waiting
    /// for more.
    pub batch: u32,
    /// The longest time that the leader waits to fill a batch.
    pub linger_ticks: u64,
    /// The number of times that each process proposes its input in a simulated or checked run.
    pub writes_per_process: u32,
    /// The interval between heartbeats. It should exceed a round trip.
    pub heartbeat_interval_ticks: u64,
    /// The minimum election timeout, to which a random backoff is added. It should span several
    /// heartbeats.
    pub election_timeout_ticks: u64,
}

/// An acceptor's vote in one slot: a ballot and the entry accepted in it.
pub type Vote<C = Value> = (Ballot, SlotContent<C>);

/// A message of Multi-Paxos.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message<C: Payload = Value> {
    /// Phase 1a: requests promises for a ballot, for all log slots from the given one on.
    Prepare(Ballot, u64),
    /// Phase 1b: the acceptor's snapshot if it covers the first requested slot, and its votes by
    /// slot.
    Promise(Ballot, Option<Snapshot>, Vec<(u64, Vote<C>)>),
    /// Phase 2a: asks acceptors to accept entries for consecutive slots.
    Accept(AcceptRequest<C>),
    /// Phase 2b, cumulative: the acceptor has accepted every proposal of this ballot up to the
    /// given slot.
    Accepted(Ballot, u64),
    /// A rejection: the rejected ballot, and the higher ballot that the sender has promised.
    Nack(Ballot, Ballot),
    /// A heartbeat of the leader.
    Heartbeat {
        /// The leader's ballot.
        ballot: Ballot,
        /// The first slot that the leader proposed in this ballot.
        start: u64,
        /// The slot up to which the log is chosen.
        commit: u64,
        /// The leader's hint of when its next heartbeat will come, if at all.
        pace: HeartbeatMode,
    },
    /// A follower's report, in this ballot, that it has applied all slots up to the given one.
    Applied(Ballot, u64),
    /// Message that forwards client commands to the leader, with the sequence number of the first.
    Forward(u64, Arc<[C]>),
    /// Requests the chosen entries from the given slot on.
    CatchUp(u64),
    /// The reply to `CatchUp`: chosen entries for consecutive slots.
    Learn {
        /// The leader's ballot.
        ballot: Ballot,
        /// The log slot of the first chosen entry in this message.
        first: u64,
        /// The chosen log entries, one per slot, that the follower is missing.
        entries: Arc<[SlotContent<C>]>,
        /// The slot up to which the log is chosen.
        commit: u64,
    },
    /// Message that sends a lagging follower a snapshot in place of the log entries that the leader
    /// has deleted.
    InstallSnapshot(Snapshot),
}

/// A phase 2a request: a leader's entries for consecutive slots.
#[derive(Clone, Data)]
pub struct AcceptRequest<C: Payload = Value> {
    /// The leader's ballot.
    pub ballot: Ballot,
    /// The first slot that the leader proposed in this ballot.
    pub start: u64,
    /// The log slot of the first entry in this accept request.
    pub first: u64,
    /// The proposed entries, one per slot.
    pub entries: Arc<[SlotContent<C>]>,
    /// The slot up to which the log is chosen.
    pub commit: u64,
}

fn format_slots<C: Payload>(
    first: u64,
    entries: &[SlotContent<C>],
    name: &dyn Fn(Value) -> String,
) -> String {
    match entries {
        [None] => format!("slot {first} = no-op"),
        [Some(batch)] => format!("slot {first} = {}", batch::show(&batch.payloads, name)),
        _ => format!(
            "slots {first}-{}",
            first.saturating_add(entries.len() as u64).saturating_sub(1)
        ),
    }
}

impl<C: Payload> quorate_kernel::Message for Message<C> {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Prepare(ballot, from) => format!("prepare {ballot} from slot {from}"),
            Self::Promise(ballot, None, votes) => {
                format!("promise {ballot}, {} votes", votes.len())
            }
            Self::Promise(ballot, Some(snapshot), votes) => {
                format!("promise {ballot}, snapshot to {}, {} votes", snapshot.through, votes.len())
            }
            Self::Accept(proposal) => {
                let format_slots = format_slots(proposal.first, &proposal.entries, name);
                format!("accept {}: {format_slots}", proposal.ballot)
            }
            Self::Accepted(ballot, through) => format!("accepted {ballot} up to slot {through}"),
            Self::Nack(ballot, promised) => format!("reject {ballot} (promised {promised})"),
            Self::Heartbeat { ballot, pace: HeartbeatMode::Quiesce, .. } => {
                format!("quiesce {ballot}")
            }
            Self::Heartbeat { ballot, commit, .. } => {
                format!("heartbeat {ballot}, commit {commit}")
            }
            Self::Applied(ballot, commit) => format!("applied {ballot} up to slot {commit}"),
            Self::Forward(_, payloads) => {
                format!("command {}", batch::show(payloads, name))
            }
            Self::CatchUp(from) => format!("catch-up from slot {from}"),
            Self::Learn { first, entries, .. } => {
                format!("chosen {}", format_slots(*first, entries, name))
            }
            Self::InstallSnapshot(snapshot) => format!("snapshot to {}", snapshot.through),
        }
    }

    fn items(&self, _: Process) -> u64 {
        match self {
            Self::Accept(AcceptRequest { entries, .. }) | Self::Learn { entries, .. } => {
                entries.iter().map(|entry| batch::weight(entry) as u64).sum()
            }
            Self::Promise(_, _, votes) => votes.len() as u64,
            Self::Forward(_, payloads) => payloads.len() as u64,
            _ => 1,
        }
    }
}

/// A timer of Multi-Paxos.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Fires when no leader has been heard for the election timeout.
    Election,
    /// Fires when the leader's next heartbeat is due.
    Heartbeat,
    /// Timer that fires when this process should resend its unapplied commands to the leader.
    Retry,
    /// Fires when the leader has waited long enough to fill a batch.
    Linger,
}

impl Renamed for Timer {}

/// The role of a Multi-Paxos process.
#[derive(Clone, Data)]
pub enum Role<C: Payload = Value> {
    /// The process follows a leader, or waits for one.
    Follower,
    /// The process is a candidate: it runs Paxos phase 1 and waits for promises.
    Candidate(CandidateState<C>),
    /// The process is the leader: it has completed Paxos phase 1 and proposes entries.
    Leader(LeaderState<C>),
}

/// A Multi-Paxos process, which is proposer, acceptor, learner and client.
#[derive(Clone, Data)]
pub struct MultiPaxos<C: Payload = Value> {
    role: Role<C>,
    /// The current or most recent ballot of this proposer.
    ballot: Ballot,
    /// The highest round seen in a rejection, or in a Prepare that this process answered with a
    /// campaign of its own.
    highest_round_seen: Round,
    /// The ballot of the most recent known leader.
    leader_ballot: Ballot,
    /// The slot up to which this acceptor has accepted every proposal of the current leader's
    /// ballot.
    accepted_to: u64,
    /// The slot up to which the log is chosen and applied.
    commit: u64,
    /// The number of applied commands. A slot that holds a no-op or only duplicates counts as one.
    applied_count: u64,
    /// The deduplication table of applied commands.
    applied_commands: AppliedCommands,
    /// The first slot of the outstanding catch-up request, or 0 if a new request may be sent.
    catch_up_from: u64,
    /// The factor by which the election timeout is stretched, or 0 while the leader is quiescent.
    timeout_multiplier: u32,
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
        self.ballot.round.max(self.leader_ballot.round).0
    }

    fn start(cx: &mut Cx<'_, C>) -> Self {
        let mut new = Self {
            role: Role::Follower,
            ballot: Ballot::default(),
            highest_round_seen: Round(0),
            leader_ballot: Ballot::default(),
            accepted_to: 0,
            commit: 0,
            applied_count: 0,
            applied_commands: AppliedCommands::default(),
            catch_up_from: 0,
            timeout_multiplier: 1,
        };
        new.recover(cx);
        new.reset_election_timer(1, cx);
        if new.has_pending(cx) {
            cx.set_timer(Timer::Retry, 2 * cx.config.election_timeout_ticks);
        }
        let fresh = cx.stable().promised == Ballot::default();
        if fresh && cx.config.leader == cx.me {
            new.campaign(cx);
        }
        new
    }

    fn on_input(&mut self, input: LogRequest<C>, cx: &mut Cx<'_, C>) {
        if let LogRequest::Write(payload) = input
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
            Message::Promise(ballot, snapshot, votes) => {
                self.on_promise(from, ballot, snapshot, votes, cx)
            }
            Message::Accept(proposal) => self.on_accept(from, &proposal, cx),
            Message::Accepted(ballot, through) => self.on_accepted(from, ballot, through, cx),
            Message::Nack(ballot, promised) => self.on_nack(ballot, promised, cx),
            Message::Heartbeat { ballot, start, commit, pace } => {
                self.on_heartbeat(from, (ballot, start), commit, pace, cx);
            }
            Message::Applied(ballot, commit) => self.on_applied(from, ballot, commit, cx),
            Message::Forward(first, payloads) => self.on_forward(from, first, payloads, cx),
            Message::CatchUp(first) => self.on_catch_up(from, first, cx),
            Message::Learn { ballot, first, entries, commit } => {
                self.on_learn(from, ballot, (first, entries), commit, cx);
            }
            Message::InstallSnapshot(snapshot) => self.install_snapshot(snapshot, cx),
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_, C>) {
        match timer {
            Timer::Election
                if matches!(self.role, Role::Leader(_)) || self.timeout_multiplier == 0 => {}
            Timer::Election => {
                cx.cite(SUSPECT);
                self.campaign(cx);
            }
            Timer::Heartbeat => self.on_heartbeat_due(cx),
            Timer::Retry => self.retry(cx),
            Timer::Linger => self.flush(cx),
        }
    }

    fn describe() -> Description {
        description::describe()
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        description::configure(setup)
    }

    /// Returns the client requests of a run: each process's writes, one message delay apart.
    fn requests(
        setup: &Setup,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<LogRequest<C>>> {
        Request::cast(super::write_requests(config.writes_per_process, setup, inputs))
    }

    /// Returns the time allowed for termination: thirty elections, each of which is uncontended
    /// with probability above 1/2. Eight more timeouts cover the first election, whose timeout may
    /// be stretched while the group is idle.
    fn recovery_ticks(group: Group, config: &Config) -> u64 {
        38 * (config.election_timeout_ticks
            + 2 * u64::from(group.n) * config.heartbeat_interval_ticks)
    }
}

fn send_to_others<C: Payload>(cx: &mut Cx<'_, C>, message: impl Fn() -> Message<C>) {
    for other in cx.group.others(cx.me) {
        cx.send(other, message());
    }
}

impl<C: Payload> MultiPaxos<C> {
    /// Returns the most recent known leader, which is the proposer of the leader's ballot.
    pub fn leader(&self) -> Option<Process> {
        match self.role {
            Role::Leader(_) => Some(self.ballot.proposer),
            _ => (self.leader_ballot.round.0 > 0).then_some(self.leader_ballot.proposer),
        }
    }

    /// Returns the slot up to which the log is chosen and applied.
    pub fn commit(&self) -> u64 {
        self.commit
    }
}
