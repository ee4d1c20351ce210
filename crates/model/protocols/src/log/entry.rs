//! Entries of a log that are commands of clients.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Data, Process, Value};
use quorate_problems::{Applied, Line, LogPosition};

/// A command in a log.
#[derive(Clone, Data)]
#[data(except(Debug))]
pub struct Entry {
    /// The term, view or epoch whose leader made it.
    pub term: u32,
    /// Whose command it is.
    pub client: Process,
    /// Its number among those of that process, from 1.
    pub number: u16,
    /// Its value.
    pub value: Value,
}

/// The term and the value: `1:7`.
impl Debug for Entry {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}:{:?}", self.term, self.value)
    }
}

impl Entry {
    /// It, as far as it tells logs apart.
    pub(super) fn line(&self) -> Line {
        let first = u32::from(self.number);
        Line { term: self.term, client: self.client, first, count: 1, ..Line::default() }
    }

    /// The output that applies it in a slot.
    pub(super) fn applied(&self, slot: u64) -> Applied {
        let Self { client, number, value: payload, .. } = *self;
        Applied::Command { slot, client, number: number.into(), payload }
    }
}

/// An index with the term of the entry that stands there.
pub(super) fn place(index: u64, log: &[Entry]) -> LogPosition {
    let at = index.checked_sub(1).and_then(|at| usize::try_from(at).ok());
    LogPosition { index, term: at.and_then(|at| log.get(at)).map_or(0, |entry| entry.term) }
}

/// The outputs that apply all entries after one index through another.
pub(super) fn applied(log: &[Entry], from: u64, to: u64) -> Vec<Applied> {
    let new = (1..=to).zip(log).skip(usize::try_from(from).unwrap_or(usize::MAX));
    new.map(|(slot, entry)| entry.applied(slot)).collect()
}

/// The commands of a process that are not in a log, with their numbers.
pub(super) fn missing(own: &[Value], client: Process, log: &[Entry]) -> Vec<(u16, Value)> {
    let has = |number| log.iter().any(|entry| (entry.client, entry.number) == (client, number));
    (1..).zip(own.iter().copied()).filter(|(number, _)| !has(*number)).collect()
}

/// Values of entries, for the label of a message.
pub(super) fn values(entries: &[Entry], name: &dyn Fn(Value) -> String) -> String {
    let all: Vec<_> = entries.iter().map(|entry| name(entry.value)).collect();
    if all.is_empty() { "nothing".into() } else { all.join(", ") }
}
