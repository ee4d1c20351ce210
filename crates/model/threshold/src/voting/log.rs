//! A log of entries with terms, as Raft has it.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use quorate_kernel::engine::epoch_of;
use quorate_kernel::{Data, Epoch, Notation, Process, ProcessSet, Term, Value};
use quorate_problems::{EntrySummary, LogOutput, Membership};

use super::dialogue::{self, Followed};
use super::index::Index;
use super::machine::{Answer, Handle, LogQuestion, Question};
use super::opaque::{Content, Opaque};
use super::patterns::{ballot_of, number_of};
use super::symbols::Meaning;

/// The entries of a process. It is a field of the [stable storage](super::WithLog), and a handler
/// changes it through its context.
pub type Log = Opaque<Vec<Entry>>;

/// Some entries at the end of a log, with the term and the index of the entry before them.
pub type Entries = Opaque<Slice>;

/// A change of a log. A record is made [`From`] it, and carries it to [`Log::apply`].
pub type Edit = Opaque<(u64, Vec<Entry>)>;

/// The content of a log entry.
#[derive(Clone, Data)]
pub enum Payload {
    /// An entry that has no effect when it is applied.
    Noop,
    /// A command: its client, the client's sequence number (from 1), and its value.
    Command(Process, u16, Value),
    /// A new configuration, which is the set of voting members.
    Members(ProcessSet),
}

/// An entry of a log, with the term of the leader that made it.
#[derive(Clone, Data)]
#[data(notation)]
pub struct Entry {
    /// The term of the leader that created the entry.
    pub term: Epoch,
    /// The content of the entry.
    pub item: Payload,
}

/// The real data of [`Entries`].
#[derive(Clone, Default, Data)]
pub struct Slice {
    /// The term of the entry before the slice, or the default if there is none.
    pub previous_term: Epoch,
    /// The index of that entry, or 0.
    pub previous_index: u64,
    /// The entries.
    pub entries: Vec<Entry>,
}

impl Notation for Entry {
    fn notation(&self) -> Term {
        match &self.item {
            Payload::Noop => Term::shown(&self.term),
            Payload::Command(_, _, value) => Term::phrase("{}:{}", &[&self.term, value]),
            Payload::Members(members) => {
                Term::phrase("{}:members {}", &[&self.term, &Term::words(names_of(members))])
            }
        }
    }
}

fn names_of(members: &ProcessSet) -> String {
    Vec::from_iter(members.iter().map(|member| format!("{member}"))).join(" ")
}

impl Entry {
    /// Returns the content as the label of a message has it, with these names for the values.
    pub fn show(&self, name: &dyn Fn(Value) -> String) -> String {
        match &self.item {
            Payload::Noop => "no-op".into(),
            Payload::Command(_, _, value) => name(*value),
            Payload::Members(members) => format!("members {}", names_of(members)),
        }
    }

    /// Returns what the monitors compare of the entries of different logs.
    pub(super) fn summary(&self) -> EntrySummary {
        let summary = EntrySummary::of(self.term);
        match &self.item {
            Payload::Noop => summary,
            Payload::Command(client, number, _) => {
                EntrySummary { client: *client, first: u64::from(*number), count: 1, ..summary }
            }
            Payload::Members(_) => EntrySummary { members: true, ..summary },
        }
    }

    /// Returns the output that reports this entry as applied in `slot`.
    pub(super) fn to_output(&self, slot: u64) -> LogOutput {
        match &self.item {
            Payload::Noop => LogOutput::Noop { slot },
            Payload::Command(client, number, value) => LogOutput::Command {
                slot,
                client: *client,
                number: u64::from(*number),
                payload: *value,
            },
            Payload::Members(members) => {
                let voters = members.iter().collect();
                let members = Arc::new(Membership { voters, ..Membership::default() });
                LogOutput::Members { slot, members }
            }
        }
    }
}

impl Content for Vec<Entry> {
    const NOUN: &'static str = "a log";

    fn meaning(&self) -> Option<Meaning> {
        self.is_empty().then(|| Meaning::Handle(dialogue::handle(LogQuestion::Empty)))
    }
}

impl Content for Slice {
    const NOUN: &'static str = "some entries of a log";

    fn meaning(&self) -> Option<Meaning> {
        None
    }
}

impl Content for (u64, Vec<Entry>) {
    const NOUN: &'static str = "the edit of a log";

    fn meaning(&self) -> Option<Meaning> {
        None
    }
}

impl<T: Content> Opaque<T> {
    pub(super) fn known_handle(&self) -> Option<Handle> {
        match self.meaning() {
            Meaning::Handle(handle) | Meaning::Counted(handle) => Some(handle),
            _ => None,
        }
    }

    /// Returns the handle of an index, a log or some entries. A step without the latter two has
    /// been refused.
    pub(super) fn handle(&self) -> Handle {
        dialogue::require(Followed::Chains, T::NOUN);
        let any = || dialogue::number(dialogue::ask(Question::Log(LogQuestion::AnyIndex)), 0) as u8;
        self.known_handle().unwrap_or_else(any)
    }
}

impl Entries {
    /// Returns the index of the entry before these.
    pub fn previous_index(&self) -> Index {
        if dialogue::is_in_proof() {
            return Index::of(Meaning::Unknown);
        }
        self.real.previous_index.into()
    }

    /// Returns the index of the last of these entries, or of the one before them if there are none.
    pub fn last_index(&self) -> Index {
        if dialogue::is_in_proof() {
            return length_of(self.handle());
        }
        self.real.previous_index.saturating_add(self.real.entries.len() as u64).into()
    }
}

fn length_of(chain: Handle) -> Index {
    Index::of(Meaning::Handle(dialogue::handle(LogQuestion::Length(chain))))
}

fn last_term_of(chain: Handle) -> Epoch {
    match dialogue::fact(Question::Log(LogQuestion::LastTerm(chain))) {
        Some(Answer::Content(term)) => {
            term.ballots.first().map_or_else(Epoch::default, |term| epoch_of(ballot_of(*term)))
        }
        _ => Epoch::default(),
    }
}

/// What a log does with the entries of another.
pub(super) enum Fit {
    /// It lacks the entry before them.
    Gap,
    /// It has them all.
    Known,
    New(Edit),
}

impl Log {
    /// Returns the index of the last entry, which is the number of entries.
    pub fn last_index(&self) -> Index {
        if dialogue::is_in_proof() {
            return length_of(self.handle());
        }
        (self.real.len() as u64).into()
    }

    /// Returns the term of the last entry, or the default if there is none.
    pub fn last_term(&self) -> Epoch {
        if dialogue::is_in_proof() {
            return last_term_of(self.handle());
        }
        self.real.last().map_or_else(Epoch::default, |entry| entry.term)
    }

    /// Returns the term of the entry at an index, or `None` if the log is shorter. The index 0 has
    /// the default term.
    pub fn term_at(&self, index: Index) -> Option<Epoch> {
        if index > self.last_index() {
            return None;
        }
        if dialogue::is_in_proof() {
            return Some(last_term_of(self.prefix(index)));
        }

        let before = (index.real as usize).checked_sub(1);
        Some(before.map_or_else(Epoch::default, |before| self.real[before].term))
    }

    /// Returns the entries after an index. An index beyond the log counts as its last one.
    pub fn after(&self, index: Index) -> Entries {
        // A proof knows a slice only by the chain that ends with it.
        if dialogue::is_in_proof() {
            return Entries::of(Meaning::Handle(self.handle()));
        }

        let previous_index = index.real.min(self.real.len() as u64);
        let previous_term = self.term_at(previous_index.into()).expect("it is in the log");
        let entries = self.real[previous_index as usize..].to_vec();
        Slice { previous_term, previous_index, entries }.into()
    }

    /// Makes a change. [`Stable::apply`](quorate_kernel::Stable::apply) calls this with the edit of
    /// its record.
    pub fn apply(&mut self, edit: &Edit) {
        if dialogue::is_in_proof() {
            match edit.meaning() {
                Meaning::Edit(before, after) if before == self.handle() => {
                    *self = Self::of(Meaning::Handle(after));
                }
                _ => dialogue::refuse("an edit is applied to another log than its own".into()),
            }
            return;
        }

        let (after, entries) = &edit.real;
        self.real.truncate(usize::try_from(*after).unwrap_or(usize::MAX));
        self.real.extend_from_slice(entries);
    }

    /// Returns the handle of the entries up to an index.
    pub(super) fn prefix(&self, end: Index) -> Handle {
        dialogue::handle(LogQuestion::Prefix(self.handle(), end.handle()))
    }

    /// Returns the edit that appends an entry.
    pub(super) fn appending(&self, term: Epoch, item: Payload) -> Edit {
        if !dialogue::is_in_proof() {
            return (self.real.len() as u64, [Entry { term, item }].into()).into();
        }

        let before = self.handle();
        let after =
            dialogue::ask(Question::Log(LogQuestion::Append(before, number_of(term.into()))));
        if let Some(Answer::Truth(_)) = after {
            dialogue::fail("it appends with the default term, or with one below the last");
        }
        Edit::of(Meaning::Edit(before, dialogue::number(after, 0) as u8))
    }

    /// Compares the log with some entries by their terms, as the receiver of AppendEntries does.
    pub(super) fn fit(&self, entries: &Entries) -> Fit {
        // Nothing is known of the entry before the slice. If this log has it, the two chains agree
        // up to it, and from there on they first differ where their terms do.
        if dialogue::is_in_proof() {
            let (stored, received) = (self.handle(), entries.handle());
            if !dialogue::either() {
                return Fit::Gap;
            }
            if dialogue::truth(dialogue::fact(Question::Log(LogQuestion::IsPrefix(
                received, stored,
            )))) {
                return Fit::Known;
            }
            return Fit::New(Edit::of(Meaning::Edit(stored, received)));
        }

        let Slice { previous_term, previous_index, entries } = &entries.real;
        if self.term_at((*previous_index).into()) != Some(*previous_term) {
            return Fit::Gap;
        }

        let suffix = &self.real[*previous_index as usize..];
        let same =
            suffix.iter().zip(entries).take_while(|(stored, new)| stored.term == new.term).count();
        if same == entries.len() {
            return Fit::Known;
        }
        Fit::New((previous_index + same as u64, entries[same..].to_vec()).into())
    }
}
