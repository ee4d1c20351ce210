//! Resource limits for building and searching an explicit state graph.

use std::cell::Cell;
use std::time::Instant;

use crate::inputs_and_results::{SearchBudget, SearchProgress, StopReason};

/// The limits on time, work and memory of a graph search, and its cancellation flag.
pub(crate) struct GraphSearchLimits<'s> {
    pub(crate) deadline: Option<Instant>,
    pub(crate) progress: &'s SearchProgress,
    memory_bytes: u64,
    transitions_left: Cell<u64>,
}

impl<'s> GraphSearchLimits<'s> {
    /// Creates the limits of a search that may follow at most so many transitions.
    pub(crate) fn new(
        &SearchBudget { deadline, memory_bytes, .. }: &SearchBudget,
        transitions: Option<u64>,
        progress: &'s SearchProgress,
    ) -> Self {
        let transitions_left = Cell::new(transitions.unwrap_or(u64::MAX));
        Self { deadline, progress, memory_bytes, transitions_left }
    }

    /// Returns the limits of a first attempt, which may follow at most so many transitions more.
    pub(crate) fn brief(&self, transitions: u64) -> Self {
        Self { transitions_left: Cell::new(self.transitions_left.get().min(transitions)), ..*self }
    }

    /// Counts work that takes as long as following so many transitions.
    pub(crate) fn spend(&self, transitions: u64) {
        self.transitions_left.set(self.transitions_left.get().saturating_sub(transitions));
    }

    pub(crate) fn is_work_spent(&self) -> bool {
        self.transitions_left.get() == 0
    }

    /// Returns why a search that holds so many bytes must stop, if it must.
    pub(crate) fn stop_reason(&self, bytes: u64) -> Option<StopReason> {
        let full = (bytes > self.memory_bytes).then_some(StopReason::Memory);
        let spent = self.is_work_spent().then_some(StopReason::Time);
        self.progress.stop_reason(self.deadline).or(full).or(spent)
    }
}
