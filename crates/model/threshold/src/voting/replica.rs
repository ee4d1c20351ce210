//! What the three forms of a replicated log have in common.

use alloc::vec::Vec;

use quorate_kernel::Stable;
use quorate_problems::{EntrySummary, LogOutput, LogPosition};

use super::dialogue::Followed;
use super::index::Index;
use super::log::{Entry, Log, Payload};
use super::marked_slot::Held;
use super::submission::Submission;

/// The stable storage of a process that replicates a log.
pub trait WithLog: Stable {
    /// The form of the log: [`Log`], [`History`](super::History) or
    /// [`SlotVotes`](super::SlotVotes).
    type Log: Replica;

    /// Returns the log.
    fn log(&self) -> &Self::Log;
}

/// A form of log. Only this crate can name the trait.
pub trait Replica {
    const FOLLOWED: Followed;

    /// So many of election safety, log matching and leader completeness can be proved.
    const REQUIREMENT_COUNT: usize;

    /// Returns the log itself if a proof follows its chain.
    fn chain(&self) -> Option<&Log> {
        None
    }

    /// Returns what the monitors hear of the real entries after a restart.
    fn summaries(&self) -> Vec<EntrySummary> {
        Vec::new()
    }

    /// Returns true if a real entry up to an index has a command.
    fn has(&self, command: Submission, through: u64) -> bool;
}

/// A form of log that has no gaps, and whose entries are applied from it.
pub trait Sequence: Replica {
    /// Returns the index of the last entry.
    fn end(&self) -> Index;

    /// Returns what is in the marked slot, if a proof follows that.
    fn held(&self) -> Held {
        Held::Nothing
    }

    /// Returns the position of a real entry. Beyond the log, it is the position before the first.
    fn position(&self, index: Index) -> LogPosition;

    /// Returns the output that applies the real entry in a slot.
    fn output(&self, slot: u64) -> LogOutput;
}

impl Replica for Log {
    const FOLLOWED: Followed = Followed::Chains;
    const REQUIREMENT_COUNT: usize = 3;

    fn chain(&self) -> Option<&Log> {
        Some(self)
    }

    fn summaries(&self) -> Vec<EntrySummary> {
        self.real.iter().map(Entry::summary).collect()
    }

    fn has(&self, command: Submission, through: u64) -> bool {
        self.real.iter().zip(1..=through).any(|(entry, _)| match entry.item {
            Payload::Command(client, number, _) => {
                (client, number) == (command.client, command.number)
            }
            Payload::Noop | Payload::Members(_) => false,
        })
    }
}

impl Sequence for Log {
    fn end(&self) -> Index {
        self.last_index()
    }

    fn position(&self, index: Index) -> LogPosition {
        self.term_at(index).map(|term| LogPosition::new(index.real, term)).unwrap_or_default()
    }

    fn output(&self, slot: u64) -> LogOutput {
        self.real[slot as usize - 1].to_output(slot)
    }
}
