//! Commands, records and messages.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Domain, Process, Renamed, Stable, Value};

use crate::ballot::Ballot;

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that commands may carry.
    pub domain: Domain,
    /// The process that leads in the first ballot.
    pub leader: Process,
    /// True if whoever restarts finds its disk damaged, and has lost what it promised and accepted.
    pub damaged: bool,
    /// The number of times that each process proposes its value.
    pub times: u64,
    /// Time between two heartbeats, in ticks.
    pub beat_ticks: u64,
}

/// A command: whose, its number among those of that process, from 1, and its value.
#[derive(Clone, Default, Data)]
#[data(except(Debug))]
pub struct Command {
    /// Whose.
    pub client: Process,
    /// Which.
    pub number: u16,
    /// What it says.
    pub value: Value,
}

impl Debug for Command {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(out)
    }
}

/// What is proposed for a slot; nothing if it only fills a gap.
pub type Entry = Option<Command>;

/// What was accepted in a slot, and in which ballot.
pub type Vote = (Ballot, Entry);

/// What survives a crash.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The number of times that the process has booted.
    pub boots: u32,
    /// No smaller ballot is heeded.
    pub promised: Ballot,
    /// What was accepted, by slot from 1.
    pub votes: BTreeMap<u64, Vote>,
    /// True if promises and votes were lost, and the process only learns.
    pub learner: bool,
    /// The commands of this process, in order.
    pub own: Vec<Value>,
}

/// A change of what survives a crash.
#[derive(Clone, Data)]
pub enum Record {
    /// The process boots; true if its disk was damaged.
    Boot(bool),
    /// It promised to reject smaller ballots.
    Promised(Ballot),
    /// It accepted an entry for a slot.
    Accepted(Ballot, u64, Entry),
    /// It votes again.
    Votes,
    /// A command of this process.
    Own(Value),
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Boot(damaged) => {
                self.boots = self.boots.saturating_add(1);
                if *damaged {
                    self.promised = Ballot::default();
                    self.votes = BTreeMap::new();
                    self.learner = true;
                }
            }
            Record::Promised(ballot) => self.promised = *ballot,
            Record::Accepted(ballot, slot, entry) => {
                self.promised = *ballot;
                self.votes.insert(*slot, (*ballot, entry.clone()));
            }
            Record::Votes => self.learner = false,
            Record::Own(value) => self.own.push(*value),
        }
    }
}

/// What is sent.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// Phase 1a, for all slots after this one.
    Prepare(Ballot, u64),
    /// Phase 1b: what was accepted there.
    Promise(Ballot, Vec<(u64, Vote)>),
    /// Phase 2a: the entry for a slot.
    Accept(Ballot, u64, Entry),
    /// Phase 2b.
    Accepted(Ballot, u64),
    /// The leader is there, and through this slot all is chosen.
    Heartbeat(Ballot, u64),
    /// What is chosen after this slot? The first number is that of the sender's boots.
    Ask(u32, u64),
    /// The answer: the number of boots, the slot, what is chosen after it, and the next slot that
    /// the leader has proposed nothing for.
    Chosen(u32, u64, Vec<Entry>, u64),
    /// A command for the leader, with its number among those of the sender.
    Forward(u16, Value),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        let show = |entry: &Entry| match entry {
            None => String::from("no-op"),
            Some(command) => name(command.value),
        };
        match self {
            Self::Prepare(ballot, _) => format!("prepare {ballot}"),
            Self::Promise(ballot, votes) => {
                let votes =
                    votes.iter().map(|(slot, (_, entry))| format!("{slot} = {}", show(entry)));
                let votes: Vec<String> = votes.collect();
                let votes = if votes.is_empty() { "nothing".into() } else { votes.join(", ") };
                format!("promise {ballot}: {votes}")
            }
            Self::Accept(ballot, slot, entry) => {
                format!("accept {ballot}: {slot} = {}", show(entry))
            }
            Self::Accepted(ballot, slot) => format!("accepted {ballot}: {slot}"),
            Self::Heartbeat(ballot, chosen) => format!("heartbeat {ballot}, chosen to {chosen}"),
            Self::Ask(_, after) => format!("chosen after {after}?"),
            Self::Chosen(_, after, entries, _) => {
                let all: Vec<String> = entries.iter().map(show).collect();
                let all = if all.is_empty() { "nothing".into() } else { all.join(", ") };
                format!("chosen after {after}: {all}")
            }
            Self::Forward(_, value) => format!("command {}", name(*value)),
        }
    }
}

/// What a timer is for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// No leader was heard for a while.
    Election,
    /// The leader says that it is there.
    Heartbeat,
}

impl Renamed for Timer {}
