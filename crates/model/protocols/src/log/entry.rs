//! Single-command log entries, shared by the simpler log protocols.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Data, Notation, Process, Reflect, Term, Value};
use quorate_problems::{EntrySummary, LogOutput, LogPosition, ReportedTerm};

/// A log entry that holds one client command. `T` is the type of the terms.
#[derive(Clone, Data)]
#[data(notation)]
pub struct CommandEntry<T = u32> {
    /// The term, view or epoch of the leader that created the entry.
    pub term: T,
    /// The process that submitted the command.
    pub client: Process,
    /// The client's sequence number for the command, from 1.
    pub number: u16,
    /// The value that the command writes.
    pub value: Value,
}

/// Prints a log entry as its term and its value, as in `1:7`.
impl<T: Reflect> Notation for CommandEntry<T> {
    fn notation(&self) -> Term {
        Term::phrase("{}:{}", &[&self.term, &self.value])
    }
}

impl<T: Copy + Into<ReportedTerm>> CommandEntry<T> {
    /// Returns the summary of this log entry (term, client and sequence number) by which the safety
    /// monitors compare different logs.
    pub(super) fn summary(&self) -> EntrySummary {
        let first = u64::from(self.number);
        EntrySummary { client: self.client, first, count: 1, ..EntrySummary::of(self.term) }
    }

    /// Returns the output that reports this entry as applied in `slot`.
    pub(super) fn to_output(&self, slot: u64) -> LogOutput {
        let Self { client, number, value: payload, .. } = *self;
        LogOutput::Command { slot, client, number: number.into(), payload }
    }
}

/// Returns `index` with the term of the entry there, or with term 0 if there is none.
pub(super) fn position_at<T>(index: u64, log: &[CommandEntry<T>]) -> LogPosition
where
    T: Copy + Default + Into<ReportedTerm>,
{
    let at = index.checked_sub(1).and_then(|at| usize::try_from(at).ok());
    LogPosition::new(
        index,
        at.and_then(|at| log.get(at)).map_or_else(T::default, |entry| entry.term),
    )
}

/// Returns the outputs that apply the entries after index `from`, up to and including `to`.
pub(super) fn applied_outputs<T: Copy + Into<ReportedTerm>>(
    log: &[CommandEntry<T>],
    from: u64,
    to: u64,
) -> Vec<LogOutput> {
    let new = (1..=to).zip(log).skip(usize::try_from(from).unwrap_or(usize::MAX));
    new.map(|(slot, entry)| entry.to_output(slot)).collect()
}

/// Returns the client's commands that are not in `log`, with their sequence numbers.
pub(super) fn unlogged_commands<T>(
    own: &[Value],
    client: Process,
    log: &[CommandEntry<T>],
) -> Vec<(u16, Value)> {
    let has = |number| log.iter().any(|entry| (entry.client, entry.number) == (client, number));
    (1..).zip(own.iter().copied()).filter(|(number, _)| !has(*number)).collect()
}

/// Formats the values of `entries` for a message label.
pub(super) fn format_values<T>(
    entries: &[CommandEntry<T>],
    name: &dyn Fn(Value) -> String,
) -> String {
    let all: Vec<_> = entries.iter().map(|entry| name(entry.value)).collect();
    if all.is_empty() { "nothing".into() } else { all.join(", ") }
}
