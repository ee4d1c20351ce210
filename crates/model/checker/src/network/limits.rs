//! The limits of a search of a graph.

use crate::question::{Progress, Stop};
/// The limits: time, memory, and a wish to stop.
pub(crate) struct Limits<'s> {
    pub(crate) deadline: Option<std::time::Instant>,
    pub(crate) memory_bytes: u64,
    pub(crate) progress: &'s Progress,
}

impl Limits<'_> {
    pub(crate) fn stop(&self, bytes: u64) -> Option<Stop> {
        let full = (bytes > self.memory_bytes).then_some(Stop::Memory);
        self.progress.stop(self.deadline).or(full)
    }
}
