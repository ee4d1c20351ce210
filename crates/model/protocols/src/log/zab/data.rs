//! The stable state, messages and timers of Zab.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Data, Epoch, Reflect, Renamed, Stable, Value};

use crate::log::entry::format_values;

/// An entry of the history, with the epoch in which it was proposed.
pub type CommandEntry = crate::log::entry::CommandEntry<Epoch>;

/// The state that a Zab process keeps in stable storage, which survives a crash.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The latest epoch that the process has promised (acceptedEpoch).
    pub promised: Epoch,
    /// The last epoch whose history the process has adopted (currentEpoch).
    pub epoch: Epoch,
    /// The process's log of commands, which Zab calls its history.
    pub log: Vec<CommandEntry>,
    /// The commands submitted to this process, in order.
    pub own_commands: Vec<Value>,
    /// True once the process has promised an epoch after the first.
    pub has_promised: bool,
}

/// A disk record that updates a Zab process's state in stable storage.
#[derive(Clone, Data)]
pub enum Record {
    /// Disk record that stores the promise to take part in no epoch before the given one.
    Promise(Epoch),
    /// Disk record that sets the log's epoch, and replaces all entries after the index with the
    /// given ones.
    Log(Epoch, u64, Vec<CommandEntry>),
    /// Disk record that stores a command submitted to this process.
    OwnCommand(Value),
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Promise(epoch) => (self.promised, self.has_promised) = (*epoch, true),
            Record::Log(epoch, after, entries) => {
                self.epoch = *epoch;
                self.log.truncate(usize::try_from(*after).unwrap_or(usize::MAX));
                self.log.extend_from_slice(entries);
            }
            Record::OwnCommand(value) => self.own_commands.push(*value),
        }
    }

    fn log_length(&self) -> usize {
        self.log.len()
    }
}

/// A Zab message. The first field is an epoch, except in `Request`.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// A prospective leader's proposal of a new epoch.
    NewEpoch(Epoch),
    /// A follower's promise to a prospective leader: the new epoch, the epoch of the follower's
    /// log, and that log.
    AckEpoch(Epoch, Epoch, Vec<CommandEntry>),
    /// Message that synchronises a follower with the leader: the epoch, the leader's whole log, and
    /// its commit index.
    NewLeader(Epoch, Vec<CommandEntry>, u64),
    /// Proposes an entry: the epoch, the entry's index, the entry, and the commit index.
    Propose(Epoch, u64, CommandEntry, u64),
    /// Acknowledges that the sender has the leader's log up to this index.
    Ack(Epoch, u64),
    /// Message that tells a follower the leader's epoch and commit index. It also serves as the
    /// heartbeat.
    Commit(Epoch, u64),
    /// Message that forwards a client command to the leader, with the sender's sequence number for
    /// it.
    Request(u16, Value),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::NewEpoch(epoch) => format!("NewEpoch {epoch}"),
            Self::AckEpoch(epoch, log_epoch, log) => {
                format!("AckEpoch {epoch}: {} of epoch {log_epoch}", format_values(log, name))
            }
            Self::NewLeader(epoch, log, _) => {
                format!("NewLeader {epoch}: {}", format_values(log, name))
            }
            Self::Propose(epoch, index, entry, commit) => {
                format!("propose {epoch}: entry {index} = {}; commit {commit}", name(entry.value))
            }
            Self::Ack(epoch, through) => format!("ack {epoch}: up to entry {through}"),
            Self::Commit(epoch, commit) => format!("commit {epoch}: up to entry {commit}"),
            Self::Request(_, value) => format!("request {}", name(*value)),
        }
    }
}

/// A timer of Zab.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Reflect)]
pub enum Timer {
    /// Fires when no leader has been heard for the election timeout.
    Election,
    /// Fires when the leader's next heartbeat is due.
    Heartbeat,
}

impl Renamed for Timer {}
