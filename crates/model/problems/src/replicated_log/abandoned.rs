//! Tracks the commands that processes have given up, to check that none comes back later.

use alloc::collections::{BTreeMap, BTreeSet};

use quorate_kernel::{Process, Renamed, Renaming};

use super::EntrySummary;

/// The commands that their processes have given up, and the first that a later leader appended.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct AbandonedCommands {
    /// For each process, the first and last sequence number of each range that it has given up,
    /// with its term at that time.
    ranges: BTreeMap<Process, BTreeSet<(u64, u64, u32)>>,
    /// For each process, how many sequence numbers it has left unused.
    skipped: BTreeMap<Process, u64>,
    pub(super) late: Option<LateWrite>,
}

/// A command that was given up in one term, and is in a log entry of a later one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct LateWrite {
    pub(super) client: Process,
    pub(super) number: u64,
    pub(super) abandoned_term: u32,
    pub(super) entry_term: u32,
}

impl AbandonedCommands {
    /// Records that `client`, which has been given `writes` commands, gives up a range in a term.
    pub(super) fn insert(&mut self, client: Process, writes: u64, range: (u64, u64, u32)) {
        self.ranges.entry(client).or_default().insert(range);
        let skipped = self.skipped.entry(client).or_default();
        *skipped = range.1.saturating_sub(writes).max(*skipped);
    }

    /// Returns the sequence number of the command that `client` was given as its `position`-th.
    pub(super) fn number(&self, client: Process, position: u64) -> u64 {
        position.saturating_add(self.skipped.get(&client).copied().unwrap_or(0))
    }

    /// Returns the end of a range that `client` has given up and that contains `number`.
    pub(super) fn range_end(&self, client: Process, number: u64) -> Option<u64> {
        let mut ranges = self.ranges.get(&client)?.iter();
        ranges.find(|(first, last, _)| (*first..=*last).contains(&number)).map(|range| range.1)
    }

    /// Notes a late write if the log entry holds a command that was given up in an earlier term.
    pub(super) fn check(&mut self, entry: &EntrySummary) {
        let (client, end) = (entry.client, entry.first.saturating_add(entry.count.into()));
        for &(first, last, abandoned_term) in self.ranges.get(&client).into_iter().flatten() {
            let number = first.max(entry.first);
            if number <= last && number < end && abandoned_term < entry.term {
                let entry_term = entry.term;
                self.late.get_or_insert(LateWrite { client, number, abandoned_term, entry_term });
            }
        }
    }
}

impl Renamed for AbandonedCommands {
    fn rename(&mut self, by: &Renaming) {
        self.ranges.rename(by);
        self.skipped.rename(by);
        if let Some(late) = &mut self.late {
            late.client.rename(by);
            late.abandoned_term.rename(by);
            late.entry_term.rename(by);
        }
    }
}
