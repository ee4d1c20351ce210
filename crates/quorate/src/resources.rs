//! The time and the memory that one question has used.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use crate::question::Budget;

/// Measures the time and the memory from the moment at which a question is asked.
///
/// Memory is measured as the growth of the process, so what a notebook or a test held before the
/// question does not count against its limit.
#[derive(Debug)]
pub struct Resources {
    pub(crate) started: Instant,
    /// The resident bytes of the process when the question was asked.
    bytes_before: u64,
    /// The most resident bytes that were seen since. A search looks a hundred times a second.
    bytes_peak: AtomicU64,
}

fn resident_bytes() -> u64 {
    memory_stats::memory_stats().map_or(0, |stats| stats.physical_mem as u64)
}

impl Resources {
    /// Begins to measure the time and the memory.
    pub fn start() -> Self {
        Self { started: Instant::now(), bytes_before: resident_bytes(), bytes_peak: 0.into() }
    }

    /// Returns true if the process has grown by more memory than the budget allows.
    pub fn is_memory_full(&self, budget: &Budget) -> bool {
        let now = resident_bytes();
        self.bytes_peak.fetch_max(now, Relaxed);
        now.saturating_sub(self.bytes_before) > budget.memory_bytes()
    }

    /// Returns true if work that has taken `time` has no time or no memory left.
    pub fn is_spent(&self, budget: &Budget, time: Duration) -> bool {
        budget.budget.is_some_and(|limit| time >= limit) || self.is_memory_full(budget)
    }

    /// Returns the most memory that the process has had since the question was asked, in bytes.
    pub(crate) fn peak_bytes(&self) -> u64 {
        resident_bytes().max(self.bytes_peak.load(Relaxed))
    }
}
