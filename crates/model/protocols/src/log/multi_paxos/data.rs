//! The configuration, stable state, messages and timers of Multi-Paxos.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Ballot, Data, Reflect, Renamed, Stable, Value};
use quorate_threshold::Threshold;
use quorate_threshold::voting::{
    Command, Index, Outbox, Proposal, Proposals, ProposalsData, ProposedCommand, ReportedVotes,
    SlotVotes, WithLog,
};

use crate::log::Repeated;

/// The immutable configuration of Multi-Paxos.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The size of a quorum.
    pub majority: Threshold,
    /// True if every restart corrupts the disk, so that the process loses its promises and votes.
    pub damaged: bool,
    /// The number of times that each process submits its input value as a write command.
    pub writes_per_process: u64,
    /// Time between two heartbeats, in ticks.
    pub heartbeat_interval_ticks: u64,
}

/// The state in stable storage, which survives a crash.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The number of times that the process has booted with an empty or damaged disk.
    pub boots: u32,
    /// The highest ballot promised. The acceptor rejects lower ballots.
    pub promised: Ballot,
    /// The acceptor's votes, by slot. Slots are numbered from 1.
    pub votes: SlotVotes,
    /// True if disk corruption lost this process's promises and votes, so that it acts only as a
    /// learner.
    pub learner: bool,
    /// The commands submitted to this process, in order.
    pub own_commands: Outbox,
}

/// A disk record that updates the state in stable storage of a Multi-Paxos process.
#[derive(Clone, Data)]
pub enum Record {
    /// Disk record that counts a boot of the process. The flag is true if the disk was corrupted,
    /// which erases all promises and votes.
    Boot(bool),
    /// Disk record that stores the acceptor's promise to reject lower ballots.
    Promised(Ballot),
    /// Disk record that stores the acceptor's vote in a ballot for an entry in a slot.
    Accepted(Ballot, Index, Proposal),
    /// Disk record that makes a learner a voting acceptor again. Only mutants (deliberately faulty
    /// variants) write it.
    ResumeVoting,
    /// Disk record that stores a command submitted to this process.
    OwnCommand(Value),
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Boot(damaged) => {
                self.boots = self.boots.saturating_add(1);
                if *damaged {
                    self.promised = Ballot::default();
                    self.votes = SlotVotes::default();
                    self.learner = true;
                }
            }
            Record::Promised(ballot) => self.promised = *ballot,
            Record::Accepted(ballot, slot, entry) => {
                self.promised = *ballot;
                self.votes.insert(*slot, *ballot, *entry);
            }
            Record::ResumeVoting => self.learner = false,
            Record::OwnCommand(value) => self.own_commands.push(*value),
        }
    }

    fn log_length(&self) -> usize {
        *self.votes.last_slot().real() as usize
    }
}

impl WithLog for Durable {
    type Log = SlotVotes;

    fn log(&self) -> &SlotVotes {
        &self.votes
    }
}

/// A message of Multi-Paxos.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// Phase 1a: requests promises for a ballot, for all log slots after the given one.
    Prepare(Ballot, Index),
    /// Phase 1b: the acceptor's votes in the requested slots. It repeats the slot of the request,
    /// so that a proof for all ballots can tell which slots it speaks of.
    Promise(Ballot, Repeated<Index>, ReportedVotes),
    /// Phase 2a: asks acceptors to accept, in a ballot, an entry for a log slot.
    Accept(Ballot, Index, Proposal),
    /// Phase 2b: the sender has accepted the slot's entry in this ballot.
    Accepted(Ballot, Index),
    /// The leader's heartbeat, with the slot up to which the log is chosen.
    Heartbeat(Ballot, Index),
    /// Requests the chosen entries after a slot. The fields are the sender's boot count and that
    /// slot.
    CatchUp(u32, Index),
    /// The reply to `CatchUp`: the leader's ballot, the boot count from the request, the chosen
    /// entries after its slot, and the leader's next free slot.
    Chosen(Ballot, u32, Proposals, Index),
    /// Message that forwards a client command to the leader.
    Forward(Command),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        let show = |entry: &Option<ProposedCommand>| match entry {
            None => String::from("no-op"),
            Some(command) => name(command.value),
        };
        match self {
            Self::Prepare(ballot, _) => format!("prepare {ballot}"),
            Self::Promise(ballot, _, votes) => {
                let votes = votes
                    .real()
                    .iter()
                    .map(|(slot, (_, entry))| format!("{slot} = {}", show(entry)));
                let votes: Vec<String> = votes.collect();
                let votes = if votes.is_empty() { "nothing".into() } else { votes.join(", ") };
                format!("promise {ballot}: {votes}")
            }
            Self::Accept(ballot, slot, entry) => {
                format!("accept {ballot}: slot {slot} = {}", show(entry.real()))
            }
            Self::Accepted(ballot, slot) => format!("accepted {ballot}: slot {slot}"),
            Self::Heartbeat(ballot, chosen) => format!("heartbeat {ballot}, commit {chosen}"),
            Self::CatchUp(_, after) => format!("catch-up after slot {after}"),
            Self::Chosen(_, _, chosen, _) => {
                let ProposalsData { after, entries } = chosen.real();
                let all: Vec<String> = entries.iter().map(show).collect();
                let all = if all.is_empty() { "nothing".into() } else { all.join(", ") };
                format!("chosen after {after}: {all}")
            }
            Self::Forward(command) => format!("command {}", name(command.real().value)),
        }
    }
}

/// A timer of Multi-Paxos.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum Timer {
    /// Fires when no leader has been heard for the election timeout.
    Election,
    /// Fires when the leader's next heartbeat is due.
    Heartbeat,
}

impl Renamed for Timer {}
