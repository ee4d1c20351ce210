//! The configuration, stable state, messages and timers of Zab.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Data, Epoch, Notation, Reflect, Renamed, Stable, Term, Value};
use quorate_threshold::Threshold;
use quorate_threshold::voting::{Change, Command, History, Index, Outbox, Transaction, WithLog};

use crate::log::StoredFlag;

/// The immutable configuration of Zab.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The size of a quorum.
    pub majority: Threshold,
    /// The number of times that each process submits its input value as a write command.
    pub writes_per_process: u64,
    /// Time between two heartbeats, in ticks.
    pub heartbeat_interval_ticks: u64,
}

/// The state that a Zab process keeps in stable storage, which survives a crash.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The latest epoch that the process has promised (acceptedEpoch).
    pub promised: Epoch,
    /// The last epoch whose history the process has adopted (currentEpoch).
    pub epoch: Epoch,
    /// The process's log of commands, which Zab calls its history.
    pub log: History,
    /// The commands submitted to this process, in order.
    pub own_commands: Outbox,
    /// True once the process has promised an epoch after the first.
    pub has_promised: StoredFlag,
}

/// A disk record that updates a Zab process's state in stable storage.
#[derive(Clone, Data)]
#[data(notation)]
pub enum Record {
    /// Disk record that stores the promise to take part in no epoch before the given one.
    Promise(Epoch),
    /// Disk record that sets the log's epoch, and replaces all entries after an index with others.
    Log(Epoch, Change),
    /// Disk record that stores a command submitted to this process.
    OwnCommand(Value),
}

impl Notation for Record {
    fn notation(&self) -> Term {
        let node = |name, parts: &[&dyn Reflect]| {
            Term::node(name, parts.iter().map(|part| ("", Term::shown(*part))).collect())
        };
        match self {
            Self::Promise(epoch) => node("Promise", &[epoch]),
            Self::Log(epoch, change) => node("Log", &[epoch, &change.real().0, &change.real().1]),
            Self::OwnCommand(value) => node("OwnCommand", &[value]),
        }
    }
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        self.has_promised.note_record();
        match record {
            Record::Promise(epoch) => {
                self.promised = *epoch;
                self.has_promised.set();
            }
            Record::Log(epoch, change) => {
                self.epoch = *epoch;
                self.log.apply(change);
            }
            Record::OwnCommand(value) => self.own_commands.push(*value),
        }
    }

    fn log_length(&self) -> usize {
        self.log.real().len()
    }
}

impl WithLog for Durable {
    type Log = History;

    fn log(&self) -> &History {
        &self.log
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
    AckEpoch(Epoch, Epoch, History),
    /// Message that synchronises a follower with the leader: the epoch, the leader's whole log, and
    /// its commit index.
    NewLeader(Epoch, History, Index),
    /// Proposes an entry: the epoch, the entry's index, the entry, and the commit index.
    Propose(Epoch, Index, Transaction, Index),
    /// Acknowledges that the sender has the leader's log up to this index.
    Ack(Epoch, Index),
    /// Message that tells a follower the leader's epoch and commit index. It also serves as the
    /// heartbeat.
    Commit(Epoch, Index),
    /// Message that forwards a client command to the leader.
    Request(Command),
}

fn format_values(log: &History, name: &dyn Fn(Value) -> String) -> String {
    let all = Vec::from_iter(log.real().iter().map(|entry| name(entry.value)));
    if all.is_empty() { "nothing".into() } else { all.join(", ") }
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
                let value = name(entry.real().value);
                format!("propose {epoch}: entry {index} = {value}; commit {commit}")
            }
            Self::Ack(epoch, through) => format!("ack {epoch}: up to entry {through}"),
            Self::Commit(epoch, commit) => format!("commit {epoch}: up to entry {commit}"),
            Self::Request(command) => format!("request {}", name(command.real().value)),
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
