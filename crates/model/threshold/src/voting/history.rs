//! A log that a new leader takes over whole, as Zab has it. A proof follows its marked slot.

use alloc::vec::Vec;

use quorate_kernel::{Data, Epoch, Notation, Process, Term, Value};
use quorate_problems::{EntrySummary, LogOutput, LogPosition, ReplicatedLog};

use super::commands::Command;
use super::context::{VotingContext, VotingHandlers};
use super::dialogue::{self, Followed};
use super::index::Index;
use super::marked_slot::{Held, Place};
use super::opaque::{Content, Opaque};
use super::replica::{Replica, Sequence, WithLog};
use super::submission::Submission;
use super::symbols::Meaning;

/// A sequence of transactions. It is a field of the [stable storage](WithLog), and may be sent.
pub type History = Opaque<Vec<TransactionData>>;

/// A command, with the epoch in which it was proposed.
pub type Transaction = Opaque<TransactionData>;

/// A change of one history, which a record carries to [`History::apply`]. It replaces all entries
/// after an index by others.
pub type Change = Opaque<(u64, Vec<TransactionData>)>;

/// The real data of a [`Transaction`].
#[derive(Clone, Copy, Default, Data)]
#[data(notation)]
pub struct TransactionData {
    /// The epoch of the leader that proposed it.
    pub term: Epoch,
    /// The process that submitted the command.
    pub client: Process,
    /// The client's sequence number for the command, from 1.
    pub number: u16,
    /// The value that the command writes.
    pub value: Value,
}

impl Notation for TransactionData {
    fn notation(&self) -> Term {
        Term::phrase("{}:{}", &[&self.term, &self.value])
    }
}

impl TransactionData {
    fn summary(&self) -> EntrySummary {
        let first = u64::from(self.number);
        EntrySummary { client: self.client, first, count: 1, ..EntrySummary::of(self.term) }
    }
}

impl Content for TransactionData {
    const NOUN: &'static str = "a transaction";

    fn meaning(&self) -> Option<Meaning> {
        None
    }
}

impl Content for Vec<TransactionData> {
    const NOUN: &'static str = "a history";

    fn meaning(&self) -> Option<Meaning> {
        dialogue::require(Followed::Slot, Self::NOUN);
        self.is_empty().then_some(Meaning::History(Held::Nothing, 0))
    }
}

impl Content for (u64, Vec<TransactionData>) {
    const NOUN: &'static str = "the change of a history";

    fn meaning(&self) -> Option<Meaning> {
        None
    }
}

impl Transaction {
    /// Returns the transaction that a leader makes of a command.
    pub fn new(term: Epoch, command: Command) -> Self {
        if dialogue::is_in_proof() {
            dialogue::require(Followed::Slot, TransactionData::NOUN);
            return Self::of(Meaning::Slot(Held::any_entry()));
        }
        let Submission { client, number, value } = command.real;
        TransactionData { term, client, number, value }.into()
    }
}

impl History {
    /// Returns the index of the last entry, which is the number of entries.
    pub fn last_index(&self) -> Index {
        if dialogue::is_in_proof() {
            return Index::of(Meaning::Span(self.in_marked_slot().length()));
        }
        (self.real.len() as u64).into()
    }

    /// Returns true if an entry has the client and the number of a command.
    pub fn contains(&self, command: Command) -> bool {
        if dialogue::is_in_proof() {
            return dialogue::either();
        }
        self.has(command.real, u64::MAX)
    }

    /// Returns the change that turns this history into another. It keeps their common prefix.
    pub fn change_into(&self, other: &Self) -> Change {
        if dialogue::is_in_proof() {
            return self.change_to(other.in_marked_slot());
        }

        let pairs = self.real.iter().zip(&other.real);
        let kept = pairs.take_while(|(stored, new)| stored == new).count();
        (kept as u64, other.real[kept..].to_vec()).into()
    }

    /// Returns the change that appends an entry, if `index` is the one after the last.
    pub fn appending(&self, index: Index, entry: Transaction) -> Option<Change> {
        if !dialogue::is_in_proof() {
            let last = self.real.len() as u64;
            return (index.real == last + 1).then(|| (last, [entry.real].into()).into());
        }

        let held = self.in_marked_slot();
        let after = match (held, index.span().choose()) {
            (Held::Nothing, Place::Below) => held,
            (Held::Nothing, Place::At) => entry.in_marked_slot(),
            (Held::Nothing, Place::Above) | (_, Place::Below | Place::At) => return None,
            (_, Place::Above) => held,
        };
        dialogue::either().then(|| self.change_to(after))
    }

    /// Makes a change that was made for this history. [`Stable::apply`](quorate_kernel::Stable)
    /// calls this with the change of its record.
    pub fn apply(&mut self, change: &Change) {
        if dialogue::is_in_proof() {
            match (change.meaning(), self.meaning()) {
                (Meaning::Change(made_for, held), Meaning::History(_, version))
                    if made_for == version =>
                {
                    let version = dialogue::with(dialogue::Dialogue::new_version);
                    *self = Self::of(Meaning::History(held, version));
                }
                _ => dialogue::refuse("a change is applied to another history than its own".into()),
            }
            return;
        }

        let (after, entries) = &change.real;
        self.real.truncate(usize::try_from(*after).unwrap_or(usize::MAX));
        self.real.extend_from_slice(entries);
    }

    fn change_to(&self, held: Held) -> Change {
        match self.meaning() {
            Meaning::History(_, version) => Change::of(Meaning::Change(version, held)),
            // The step has been refused.
            _ => Change::of(Meaning::Unknown),
        }
    }
}

impl Replica for History {
    const FOLLOWED: Followed = Followed::Slot;
    const REQUIREMENT_COUNT: usize = 1;

    fn summaries(&self) -> Vec<EntrySummary> {
        self.real.iter().map(TransactionData::summary).collect()
    }

    fn has(&self, command: Submission, through: u64) -> bool {
        let mut entries = self.real.iter().zip(1..=through);
        entries.any(|(entry, _)| (entry.client, entry.number) == (command.client, command.number))
    }
}

impl Sequence for History {
    fn end(&self) -> Index {
        self.last_index()
    }

    fn held(&self) -> Held {
        self.in_marked_slot()
    }

    fn position(&self, index: Index) -> LogPosition {
        let entry = (index.real as usize).checked_sub(1).and_then(|before| self.real.get(before));
        LogPosition::new(index.real, entry.map_or_else(Epoch::default, |entry| entry.term))
    }

    fn output(&self, slot: u64) -> LogOutput {
        let TransactionData { client, number, value, .. } = self.real[slot as usize - 1];
        LogOutput::Command { slot, client, number: number.into(), payload: value }
    }
}

impl<H> VotingContext<'_, H>
where
    H: VotingHandlers<Problem = ReplicatedLog, Stable: WithLog<Log = History>>,
{
    /// Reports a change that this process has just stored. The requirements on stored entries need
    /// that, and no theorem is about those.
    pub fn report_stored(&mut self, change: &Change) {
        if !dialogue::is_in_proof() {
            let (after, entries) = &change.real;
            let after = self.stable().log().position((*after).into());
            let entries = entries.iter().map(TransactionData::summary).collect();
            self.host.report(LogOutput::Stored { after, entries });
        }
    }
}
