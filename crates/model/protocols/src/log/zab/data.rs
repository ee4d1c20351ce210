//! Records and messages.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Data, Renamed, Stable, Value};

use crate::log::entry::{Entry, values};

/// The state that survives a crash.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The latest epoch that it has promised to take part in.
    pub promised: u32,
    /// The epoch that its log is of: the last one whose history it took over.
    pub epoch: u32,
    /// The log, or history.
    pub log: Vec<Entry>,
    /// The commands of its client, in order.
    pub own: Vec<Value>,
}

/// A change of what survives a crash.
#[derive(Clone, Data)]
pub enum Record {
    /// A promise to take part in no earlier epoch.
    Promise(u32),
    /// The log is of this epoch, and after an index it has these entries.
    Log(u32, u64, Vec<Entry>),
    /// A command of its client.
    Own(Value),
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Promise(epoch) => self.promised = *epoch,
            Record::Log(epoch, after, entries) => {
                self.epoch = *epoch;
                self.log.truncate(usize::try_from(*after).unwrap_or(usize::MAX));
                self.log.extend_from_slice(entries);
            }
            Record::Own(value) => self.own.push(*value),
        }
    }
}

/// A message; the first number is an epoch, except in a request.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// The sender wants to lead this epoch.
    NewEpoch(u32),
    /// The sender takes part in no earlier one; its log, and the epoch that this is of.
    AckEpoch(u32, u32, Vec<Entry>),
    /// The log of the epoch, and through which index it is committed.
    NewLeader(u32, Vec<Entry>, u64),
    /// The leader has an entry at this index, and all through another is committed.
    Propose(u32, u64, Entry, u64),
    /// The sender has the leader's log through this index.
    Ack(u32, u64),
    /// All through this index is committed.
    Commit(u32, u64),
    /// A command for the leader, with its number among those of the sender.
    Request(u16, Value),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::NewEpoch(epoch) => format!("epoch {epoch}?"),
            Self::AckEpoch(epoch, of, log) => {
                format!("epoch {epoch}: {} of epoch {of}", values(log, name))
            }
            Self::NewLeader(epoch, log, _) => format!("log of {epoch}: {}", values(log, name)),
            Self::Propose(epoch, index, entry, commit) => {
                format!("propose {epoch}: {index} = {}; commit {commit}", name(entry.value))
            }
            Self::Ack(epoch, through) => format!("ack {epoch}: to {through}"),
            Self::Commit(epoch, commit) => format!("commit {epoch}: to {commit}"),
            Self::Request(_, value) => format!("request {}", name(*value)),
        }
    }
}

/// The purpose of a timer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// No leader was heard for a while.
    Patience,
    /// The leader says that it is there.
    Heartbeat,
}

impl Renamed for Timer {}
