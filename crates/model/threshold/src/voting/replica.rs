//! What the three forms of a replicated log have in common.

use alloc::vec::Vec;

use quorate_kernel::Stable;
use quorate_problems::{EntrySummary, LogOutput, LogPosition};

use super::commands::Submission;
use super::dialogue::Followed;
use super::index::Index;
use super::log::Log;
use super::marked_slot::Held;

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
