//! Resource limits for building and searching an explicit state graph.

use crate::inputs_and_results::{SearchProgress, StopReason};
/// The deadline, memory limit and cancellation flag of a graph search.
pub(crate) struct GraphSearchLimits<'s> {
    pub(crate) deadline: Option<std::time::Instant>,
    pub(crate) memory_bytes: u64,
    pub(crate) progress: &'s SearchProgress,
}

impl GraphSearchLimits<'_> {
    pub(crate) fn stop_reason(&self, bytes: u64) -> Option<StopReason> {
        let full = (bytes > self.memory_bytes).then_some(StopReason::Memory);
        self.progress.stop_reason(self.deadline).or(full)
    }
}
