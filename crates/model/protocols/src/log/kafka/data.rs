//! Entries, records and messages.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Domain, Process, ProcessSet, Renamed, Stable, Value};

use crate::log::entry::{Entry, values};

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that commands may carry.
    pub domain: Domain,
    /// Time between two signs of life, in ticks.
    pub beat_ticks: u64,
}

/// What the controller says: the epoch, its leader, and the replicas that are in sync.
#[derive(Clone, Default, Data)]
#[data(except(Debug))]
pub struct Epoch {
    /// Its number, from 1.
    pub number: u32,
    /// Its leader.
    pub leader: Process,
    /// The replicas that are in sync.
    pub in_sync: ProcessSet,
}

impl Debug for Epoch {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} under {:?} with {:?}", self.number, self.leader, self.in_sync)
    }
}

/// What survives a crash.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The epoch.
    pub epoch: Epoch,
    /// The log; the controller has none.
    pub log: Vec<Entry>,
    /// Through which index all is committed, as far as the replica knows.
    pub watermark: u64,
    /// The commands of this process, in order.
    pub own: Vec<Value>,
}

/// A change of what survives a crash.
#[derive(Clone, Data)]
pub enum Record {
    /// An epoch begins.
    Epoch(Epoch),
    /// Entries after an index, in the place of all that stood there.
    Log(u64, Vec<Entry>),
    /// The high watermark.
    Watermark(u64),
    /// A command of this process.
    Own(Value),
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
            Record::Own(value) => self.own.push(*value),
        }
    }
}

/// What is sent; the first number is the epoch.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// The controller begins an epoch.
    Named(Epoch),
    /// The sender is there, and knows this epoch.
    Alive(u32),
    /// What comes after this index, or is the high watermark above this one?
    Fetch(u32, u64, u64),
    /// What comes after an index, and the high watermark.
    Records(u32, u64, Vec<Entry>, u64),
    /// At which index did this epoch end? The last number is the length of the sender's log.
    AskEnd(u32, u32, u64),
    /// That epoch, or the last one before it that has an entry, and the index of its last entry;
    /// and the length that came with the question.
    End(u32, u32, u64, u64),
    /// A command for the leader, with its number among those of the sender.
    Produce(u16, Value),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::Named(Epoch { number, leader, .. }) => format!("epoch {number}: {leader} leads"),
            Self::Alive(epoch) => format!("alive {epoch}"),
            Self::Fetch(_, after, _) => format!("fetch after {after}"),
            Self::Records(_, after, entries, watermark) => {
                format!("after {after}: {}; committed to {watermark}", values(entries, name))
            }
            Self::AskEnd(_, of, _) => format!("end of epoch {of}?"),
            Self::End(_, of, index, _) => format!("epoch {of} ended at {index}"),
            Self::Produce(_, value) => format!("command {}", name(*value)),
        }
    }
}

/// What a timer is for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// The controller has not heard the leader.
    Patience,
    /// Say that one leads, or ask again.
    Beat,
}

impl Renamed for Timer {}
