//! Compact summaries of log entries, sufficient to check the log matching property.

use alloc::vec::Vec;
use core::fmt::{self, Debug};
use core::ops::Deref;

use quorate_kernel::{DataType, Epoch, Form, Process, Reflect, Renamed, Renaming, Term, engine};

/// A term that a protocol reports to the monitors. It is made of a number or of an opaque
/// [`Epoch`].
///
/// The outputs that are made of it have the term as a number, for the monitors. A handler must not
/// compute with that number, because the proof for all ballots cannot notice such a use.
#[derive(Clone, Copy, Debug)]
pub struct ReportedTerm(pub(super) u32);

impl From<u32> for ReportedTerm {
    fn from(term: u32) -> Self {
        Self(term)
    }
}

impl From<Epoch> for ReportedTerm {
    fn from(term: Epoch) -> Self {
        Self(engine::epoch_number(term))
    }
}

/// The fields that identify a log entry, without its payloads.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Reflect)]
pub struct EntrySummary {
    /// The term of the leader that created the entry.
    pub term: u32,
    /// The process that proposed the commands in the log entry.
    pub client: Process,
    /// The sequence number of the entry's first command, from 1.
    pub first: u64,
    /// The number of commands in the entry, which may be 0.
    pub count: u32,
    /// Whether the log entry holds a cluster membership configuration.
    pub members: bool,
}

impl EntrySummary {
    /// Creates the summary of an entry of this term that has no commands.
    pub fn of(term: impl Into<ReportedTerm>) -> Self {
        Self { term: term.into().0, ..Self::default() }
    }
}

impl Renamed for EntrySummary {
    fn rename(&mut self, by: &Renaming) {
        self.term = by.epoch(self.term);
        self.client.rename(by);
    }
}

/// Summaries of consecutive log entries. A single one, the common case, is stored without
/// allocation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EntrySummaries(OneOrManySummaries);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum OneOrManySummaries {
    One(EntrySummary),
    /// Holds the summaries of no log entry or of several, on the heap.
    Many(Vec<EntrySummary>),
}

impl FromIterator<EntrySummary> for EntrySummaries {
    fn from_iter<I: IntoIterator<Item = EntrySummary>>(entries: I) -> Self {
        let mut entries = entries.into_iter().fuse();
        Self(match (entries.next(), entries.next()) {
            (Some(entry), None) => OneOrManySummaries::One(entry),
            (first, second) => {
                OneOrManySummaries::Many(first.into_iter().chain(second).chain(entries).collect())
            }
        })
    }
}

impl Deref for EntrySummaries {
    type Target = [EntrySummary];

    fn deref(&self) -> &[EntrySummary] {
        match &self.0 {
            OneOrManySummaries::One(entry) => core::slice::from_ref(entry),
            OneOrManySummaries::Many(entries) => entries,
        }
    }
}

impl Debug for EntrySummaries {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(out)
    }
}

impl Reflect for EntrySummaries {
    fn to_term(&self, form: Form) -> Term {
        self.to_vec().to_term(form)
    }

    fn data_type() -> DataType {
        DataType::List(EntrySummary::data_type)
    }
}

impl Renamed for EntrySummaries {
    fn rename(&mut self, by: &Renaming) {
        match &mut self.0 {
            OneOrManySummaries::One(entry) => entry.rename(by),
            OneOrManySummaries::Many(entries) => entries.rename(by),
        }
    }
}
