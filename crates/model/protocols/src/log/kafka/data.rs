//! The configuration, stable state, messages and timers of Kafka's replication protocol.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Debug;

use quorate_kernel::{
    Data, Domain, Notation, Process, ProcessSet, Reflect, Renamed, Stable, Term, Value,
};

use crate::log::entry::{CommandEntry, format_values};

/// The immutable configuration of Kafka's replication protocol.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that commands may carry.
    pub domain: Domain,
    /// The interval between heartbeats, in ticks.
    pub heartbeat_interval_ticks: u64,
}

/// A leader epoch, as the controller announces it: its number, its leader and the in-sync replicas.
#[derive(Clone, Default, Data)]
#[data(notation)]
pub struct LeaderEpoch {
    /// The number of this leader epoch, from 1.
    pub number: u32,
    /// The leader in this epoch.
    pub leader: Process,
    /// The in-sync replicas (the ISR): those that must have an entry before it is committed.
    pub in_sync: ProcessSet,
}

impl Notation for LeaderEpoch {
    fn notation(&self) -> Term {
        Term::phrase("{} under {} with {}", &[&self.number, &self.leader, &self.in_sync])
    }
}

/// The state that a Kafka process keeps in stable storage, which survives a crash.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The latest leader epoch that this process knows, with its leader and in-sync replicas.
    pub epoch: LeaderEpoch,
    /// This replica's log of commands. It is empty at the controller.
    pub log: Vec<CommandEntry>,
    /// The high watermark: the highest index that this replica knows to be committed.
    pub watermark: u64,
    /// The commands submitted to this process, in order.
    pub own_commands: Vec<Value>,
}

/// A disk record that updates a Kafka process's state in stable storage.
#[derive(Clone, Data)]
pub enum Record {
    /// Disk record that stores a new leader epoch, with its leader and in-sync replicas.
    Epoch(LeaderEpoch),
    /// Disk record that replaces all log entries after the given index with the given ones.
    Log(u64, Vec<CommandEntry>),
    /// Disk record that stores the high watermark: the highest log index known to be committed.
    Watermark(u64),
    /// Disk record that stores a command submitted to this process.
    OwnCommand(Value),
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Epoch(epoch) => self.epoch = epoch.clone(),
            Record::Log(after, entries) => {
                self.log.truncate(usize::try_from(*after).unwrap_or(usize::MAX));
                self.log.extend_from_slice(entries);
            }
            Record::Watermark(index) => self.watermark = *index,
            Record::OwnCommand(value) => self.own_commands.push(*value),
        }
    }
}

/// A message of Kafka's replication protocol. Where a variant starts with a `u32`, that is the
/// sender's current epoch.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// The controller's announcement of a new epoch, with its leader and in-sync replicas.
    LeaderAndIsr(LeaderEpoch),
    /// A replica's heartbeat to the controller, with the replica's current epoch.
    Alive(u32),
    /// A follower's request for entries, with its epoch, its last log index and its high watermark.
    Fetch(u32, u64, u64),
    /// The leader's reply to a fetch: its epoch, the preceding index, the entries after that index,
    /// and the high watermark.
    Records(u32, u64, Vec<CommandEntry>, u64),
    /// Asks the leader where the epoch in the second field ended (KIP-101). The third field is the
    /// length of the sender's log.
    EpochEndRequest(u32, u32, u64),
    /// The leader's reply to `EpochEndRequest`. Its fields are the current epoch; the latest epoch
    /// up to the requested one that has an entry in the leader's log; the index of that epoch's
    /// last entry; and the last entry's epoch and the log length from the request. The middle two
    /// are 0 if there is no such entry.
    EpochEndReply(u32, u32, u64, (u32, u64)),
    /// Message that forwards a client command to the leader, with the sender's sequence number for
    /// it.
    Produce(u16, Value),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::LeaderAndIsr(LeaderEpoch { number, leader, .. }) => {
                format!("epoch {number}: {leader} leads")
            }
            Self::Alive(epoch) => format!("alive {epoch}"),
            Self::Fetch(_, after, _) => format!("fetch after {after}"),
            Self::Records(_, after, entries, watermark) => {
                format!(
                    "records after {after}: {} (watermark {watermark})",
                    format_values(entries, name)
                )
            }
            Self::EpochEndRequest(_, epoch_number, _) => format!("end of epoch {epoch_number}?"),
            Self::EpochEndReply(_, epoch_number, index, _) => {
                format!("epoch {epoch_number} ended at {index}")
            }
            Self::Produce(_, value) => format!("command {}", name(*value)),
        }
    }
}

/// A timer of Kafka's replication protocol.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum Timer {
    /// Fires at the controller when the leader's heartbeats have stopped.
    LeaderTimeout,
    /// Fires when a replica is to send a heartbeat and repeat unanswered requests.
    Heartbeat,
}

impl Renamed for Timer {}
