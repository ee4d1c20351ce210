//! Expands one chunk of a BFS layer.

use std::sync::atomic::Ordering;

use super::frontier::{FrontierChunk, ParentPointerLog};
use super::frontier_spill::QueuedFrontierChunk;
use super::successor_batch::SuccessorBatch;
use super::{BreadthFirstSearch, ChunkExpansionResult};
use crate::inputs_and_results::StopReason;
use crate::network::successors::SuccessorGenerator;

/// The number of states that a worker expands between two checks of the time, memory and
/// cancellation limits.
const POLL_INTERVAL: usize = 256;

impl BreadthFirstSearch<'_> {
    /// Expands the states of one frontier chunk, reading it from disk if it was spilled. The chunk
    /// is freed immediately afterwards, so that two whole BFS layers are never in memory.
    pub(super) fn expand_queued(
        &self,
        expander: &mut SuccessorGenerator<'_>,
        mut queued: QueuedFrontierChunk,
        number: u32,
    ) -> (ChunkExpansionResult, ParentPointerLog, Option<StopReason>) {
        let held = queued.bytes();
        let expanded = match &mut queued {
            QueuedFrontierChunk::InMemory(chunk) => {
                chunk.unpack();
                Ok(self.expand(expander, chunk, number))
            }
            QueuedFrontierChunk::OnDisk(spilled) => {
                self.spill_files.get(spilled).map(|chunk| self.expand(expander, &chunk, number))
            }
        };
        let log = queued.into_log();
        self.frontier_bytes.fetch_sub(held, Ordering::Relaxed);
        match expanded {
            Err(error) => {
                (ChunkExpansionResult::default(), log, Some(StopReason::Disk(error.kind())))
            }
            Ok((mut result, chunks, stop)) => {
                let (stored, failed) = self.store_chunks(chunks, expander.bytes());
                result.chunks = stored;
                (result, log, stop.or(failed))
            }
        }
    }

    /// Expands the states of one chunk until all are done or a limit is reached.
    fn expand(
        &self,
        expander: &mut SuccessorGenerator<'_>,
        chunk: &FrontierChunk,
        number: u32,
    ) -> (ChunkExpansionResult, Vec<FrontierChunk>, Option<StopReason>) {
        let mut batch = SuccessorBatch::new(&self.visited, chunk, number, self.chunk_size);
        batch.hosts = self.hosts;
        let mut result = ChunkExpansionResult::default();
        let mut stop = None;
        for index in 0..chunk.len() {
            if index % POLL_INTERVAL == 0 {
                let done = if index == 0 { 0 } else { POLL_INTERVAL };
                stop = self.poll_limits(&batch, chunk, done, expander.bytes());
            } else if std::mem::take(&mut expander.tables.has_fetched) {
                // One new step of a large group may take as long as thousands of states.
                stop = self.poll_work_and_time();
            }
            if stop.is_some() {
                break;
            }

            let (words, fingerprint) = chunk.get(index);
            let expanded = batch.expand(expander, index as u32, (words, fingerprint));
            if self.must_restart.load(Ordering::Relaxed) {
                break;
            }
            result.transitions += u64::from(batch.successors);
            result.cut_off.add(expanded.cut_off);
            if batch.is_full() {
                batch.flush(chunk, expander, self.unviolated);
            }
            if expander.stopped.is_some() {
                stop = expander.stopped;
                break;
            }
            if let Some((observations, status)) = expanded.end {
                result.terminal_count += 1;
                let violated = expander.tables.violations(observations, status) & self.unviolated;
                if violated != 0 {
                    result.terminal_violations.push((violated, index as u32));
                }
            }
        }
        batch.flush(chunk, expander, self.unviolated);
        if stop.is_none() {
            self.report_progress(
                &batch,
                chunk.len() - (chunk.len() - 1) / POLL_INTERVAL * POLL_INTERVAL,
            );
        }
        let chunks;
        (chunks, result.new_violations, result.fired_rules) = batch.finish();
        (result, chunks, stop)
    }

    /// Updates the progress counters with the newly found states and the `done` newly expanded
    /// ones.
    fn report_progress(&self, batch: &SuccessorBatch<'_>, done: usize) {
        let new = batch.unreported();
        self.progress.add(&self.progress.states, new);
        self.progress.add(&self.progress.frontier, new.wrapping_sub(done as u64));
    }

    fn poll_limits(
        &self,
        batch: &SuccessorBatch<'_>,
        chunk: &FrontierChunk,
        done: usize,
        tables_bytes: u64,
    ) -> Option<StopReason> {
        self.report_progress(batch, done);
        if self.checkpoint_file.is_some() {
            return None;
        }
        let found = batch.bytes() + chunk.bytes();
        let bytes = self.bytes() + tables_bytes + 2 * found;
        self.poll_work_and_time().or_else(|| self.stop_reason(bytes))
    }

    fn poll_work_and_time(&self) -> Option<StopReason> {
        if self.checkpoint_file.is_some() || self.hosts.is_some() {
            return None;
        }

        // One chunk can take an interpreter many seconds. The layer that reaches the limit is
        // discarded as a whole, so it does not matter where in it a thread stops.
        if self.states_max.is_some_and(|max| self.work() >= max) {
            return Some(StopReason::Time);
        }
        self.progress.stop_reason(self.deadline)
    }
}
