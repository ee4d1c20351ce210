//! Entries, records and messages.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Domain, Process, ProcessSet, Renamed, Stable, Value};
use quorate_problems::{Applied, Line, LogPosition, Membership};

use crate::log::raft::Step;

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that commands may carry.
    pub domain: Domain,
    /// The process that leads in term 1.
    pub leader: Process,
    /// The members in the beginning.
    pub members: ProcessSet,
    /// True if every configuration from the last committed one on needs a majority of its own, and
    /// not the last one alone.
    pub each: bool,
    /// True if commands are forwarded to the leader. If not, they wait until their process leads.
    pub forward: bool,
    /// The number of times that each process proposes its value.
    pub times: u64,
    /// True if each process is asked for a read.
    pub reads: bool,
    /// The changes of the members that are asked for.
    pub changes: Vec<Step>,
    /// Time between two heartbeats, in ticks.
    pub beat_ticks: u64,
}

/// What an entry of the log says.
#[derive(Clone, Data)]
pub enum Item {
    /// Nothing.
    Noop,
    /// A command: whose, its number among those of that process, from 1, and its value.
    Command(Process, u16, Value),
    /// The members from now on.
    Members(ProcessSet),
}

/// An entry of the log, with the term of the leader that made it.
#[derive(Clone, Data)]
#[data(except(Debug))]
pub struct Entry {
    /// The term.
    pub term: u32,
    /// What it says.
    pub item: Item,
}

impl Debug for Entry {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}", self.term)?;
        match &self.item {
            Item::Noop => Ok(()),
            Item::Command(_, _, value) => write!(out, ":{value:?}"),
            Item::Members(members) => write!(out, ":members {}", names(members)),
        }
    }
}

/// Processes, for people.
fn names(members: &ProcessSet) -> String {
    let names: Vec<String> = members.iter().map(|p| format!("{p}")).collect();
    names.join(" ")
}

impl Entry {
    /// It, as far as it tells logs apart.
    pub(super) fn line(&self) -> Line {
        let line = Line { term: self.term, ..Line::default() };
        match &self.item {
            Item::Noop => line,
            Item::Command(client, number, _) => {
                Line { client: *client, first: u32::from(*number), count: 1, ..line }
            }
            Item::Members(_) => Line { members: true, ..line },
        }
    }

    /// What applying it in a slot is.
    pub(super) fn applied(&self, slot: u64) -> Applied {
        match &self.item {
            Item::Noop => Applied::Noop { slot },
            Item::Command(client, number, value) => Applied::Command {
                slot,
                client: *client,
                number: u32::from(*number),
                payload: *value,
            },
            Item::Members(members) => {
                let voters = members.iter().collect();
                let members = Arc::new(Membership { voters, ..Membership::default() });
                Applied::Members { slot, members }
            }
        }
    }

    /// It, for people.
    fn show(&self, name: &dyn Fn(Value) -> String) -> String {
        match &self.item {
            Item::Noop => "no-op".into(),
            Item::Command(_, _, value) => name(*value),
            Item::Members(members) => format!("members {}", names(members)),
        }
    }
}

/// A place in the log: an index, from 1, and the term of its entry; 0 and 0 before the first.
#[derive(Clone, Copy, Default, Data)]
pub struct Place {
    /// The term comes first: the log with the greater last place is more up to date (5.4.1).
    pub term: u32,
    /// The index.
    pub index: u64,
}

impl From<Place> for LogPosition {
    fn from(place: Place) -> Self {
        Self { index: place.index, term: place.term }
    }
}

/// What survives a crash.
#[derive(Clone, Default, Data)]
pub struct Durable {
    /// The current term.
    pub term: u32,
    /// The candidate that got the vote of this term.
    pub vote: Option<Process>,
    /// The log.
    pub log: Vec<Entry>,
    /// The commands of this process, in order.
    pub own: Vec<Value>,
    /// True once the first leader has led.
    pub led: bool,
}

impl Durable {
    /// The place of an index; `None` if the log does not reach so far.
    pub(super) fn place(&self, index: u64) -> Option<Place> {
        let Some(before) = index.checked_sub(1) else { return Some(Place::default()) };
        let entry = self.log.get(usize::try_from(before).ok()?)?;
        Some(Place { term: entry.term, index })
    }

    /// The place of the last entry.
    pub(super) fn last(&self) -> Place {
        self.place(self.log.len() as u64).unwrap_or_default()
    }

    /// The own commands that are not in the log through an index, with their numbers.
    pub(super) fn missing(&self, me: Process, through: u64) -> Vec<(u16, Value)> {
        let all = (1..).zip(self.own.iter().copied());
        all.filter(|(number, _)| !self.has(me, *number, through)).collect()
    }

    /// True if a command is in the log through an index.
    pub(super) fn has(&self, client: Process, number: u16, through: u64) -> bool {
        self.log.iter().zip(1..=through).any(|(entry, _)| match entry.item {
            Item::Command(whose, which, _) => (whose, which) == (client, number),
            _ => false,
        })
    }

    /// The last members that the log names through an index, and the index of their entry.
    pub(super) fn members(&self, through: u64) -> Option<(u64, &ProcessSet)> {
        let all = (1..=through).zip(&self.log).filter_map(|(index, entry)| match &entry.item {
            Item::Members(members) => Some((index, members)),
            _ => None,
        });
        all.last()
    }
}

/// A change of what survives a crash.
#[derive(Clone, Data)]
pub enum Record {
    /// A term, and the vote in it.
    Term(u32, Option<Process>),
    /// Entries after an index, in the place of all that stood there.
    Log(u64, Vec<Entry>),
    /// A command of this process.
    Own(Value),
    /// The first leader has led.
    Led,
}

impl Stable for Durable {
    type Record = Record;

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Term(term, vote) => (self.term, self.vote) = (*term, *vote),
            Record::Log(after, entries) => {
                self.log.truncate(usize::try_from(*after).unwrap_or(usize::MAX));
                self.log.extend_from_slice(entries);
            }
            Record::Own(value) => self.own.push(*value),
            Record::Led => self.led = true,
        }
    }
}

/// What is sent; the first number is the sender's term.
#[derive(Clone, Data)]
#[data(except(Message))]
pub enum Message {
    /// A candidate asks for a vote, and says where its log ends.
    RequestVote(u32, Place),
    /// A vote.
    Vote(u32),
    /// The leader sends entries: the place before them, and through which index all is committed.
    Append(u32, Place, Vec<Entry>, u64),
    /// The log is the leader's through this index.
    Accepted(u32, u64),
    /// The log does not have that place; it may be the leader's through this index.
    Rejected(u32, u64),
    /// The leader asks whether it still leads, for a read with this number.
    Confirm(u32, u16),
    /// It does.
    Confirmed(u32, u16),
    /// A command for the leader, with its number among those of the sender.
    Forward(u16, Value),
}

impl quorate_kernel::Message for Message {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        match self {
            Self::RequestVote(term, last) => {
                format!("RequestVote {term}, log to {} of term {}", last.index, last.term)
            }
            Self::Vote(term) => format!("vote {term}"),
            Self::Append(term, before, entries, commit) => {
                let all: Vec<String> = entries.iter().map(|entry| entry.show(name)).collect();
                let first = before.index + 1;
                let all = match all.is_empty() {
                    true => "nothing".into(),
                    false => format!("{first} = {}", all.join(", ")),
                };
                format!("Append {term}: {all}; commit {commit}")
            }
            Self::Accepted(term, through) => format!("accepted {term}: to {through}"),
            Self::Rejected(term, through) => format!("rejected {term}: to {through}"),
            Self::Confirm(term, read) => format!("still leader {term}? read {read}"),
            Self::Confirmed(term, read) => format!("yes {term}, read {read}"),
            Self::Forward(_, value) => format!("command {}", name(*value)),
        }
    }
}

/// What a timer is for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// No leader was heard for a while.
    Election,
    /// The leader repeats what was not answered.
    Heartbeat,
    /// Entries that are committed are applied; only where that is late by mistake.
    Apply,
}

impl Renamed for Timer {}
