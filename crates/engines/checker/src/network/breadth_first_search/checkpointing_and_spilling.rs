//! Writes and resumes checkpoints of a breadth-first search, and spills its frontier to disk when
//! memory is low.

use std::io;
use std::sync::PoisonError;
use std::sync::atomic::Ordering;

use super::checkpoint::{Checkpoint, CheckpointFile, write};
use super::frontier::{FrontierChunk, ParentPointerLog};
use super::frontier_spill::{QueuedFrontierChunk, SpillLayer};
use super::{BreadthFirstSearch, ChunkExpansionResult};
use crate::inputs_and_results::StopReason;
use crate::network::question::findings::{CheckpointWriteResult, ExplorationStats};
use crate::network::successors::SuccessorGenerator;

/// The unexpanded chunks of a BFS layer, and the results of its finished chunks.
pub(crate) type PartlyExpandedBfsLayer<'l> =
    (&'l [Option<QueuedFrontierChunk>], &'l [(usize, ChunkExpansionResult, ParentPointerLog)]);

impl BreadthFirstSearch<'_> {
    /// Restores the search from a checkpoint.
    pub(crate) fn resume(&mut self, checkpoint: Checkpoint) {
        let here = |chunk: FrontierChunk| QueuedFrontierChunk::InMemory(chunk);
        (self.visited, self.generation) = (checkpoint.visited.into(), checkpoint.generation);
        (self.logs, self.initial_states, self.checked) =
            (checkpoint.logs, checkpoint.initial_states, checkpoint.checked);
        self.layer = checkpoint.layer.into_iter().map(|chunk| chunk.map(here)).collect();
        let done = checkpoint.done.into_iter().map(|done| {
            let result = ChunkExpansionResult {
                chunks: done.chunks.into_iter().map(here).collect(),
                transitions: done.transitions,
                terminal_count: done.ends,
                fired_rules: done.fired_rules,
                cut_off: done.cut_off,
                ..ChunkExpansionResult::default()
            };
            (done.at, result, done.log)
        });
        self.done = done.collect();
        self.found.explored = checkpoint.explored;
        (self.found.fired_rules, self.found.cut_off) = (checkpoint.fired_rules, checkpoint.cut_off);
        self.spill_files.add_written(checkpoint.explored.spilled);
        let found = self.done.iter().flat_map(|(_, result, _)| &result.chunks);
        *self.frontier_bytes.get_mut() =
            self.layer.iter().flatten().chain(found).map(QueuedFrontierChunk::bytes).sum();
        self.progress.states.store(self.visited.len(), Ordering::Relaxed);
    }

    /// Writes a checkpoint if one was requested, no violation was found, and no reduction was
    /// rejected.
    pub(crate) fn checkpoint_if_enabled(
        &mut self,
        state: PartlyExpandedBfsLayer<'_>,
        workers: &mut [SuccessorGenerator<'_>],
    ) {
        let no_violation =
            self.violations.is_empty() && state.1.iter().all(|(_, done, _)| done.is_clean());
        let must_restart = self.must_restart.load(Ordering::Relaxed);
        if let Some(checkpoint_file) =
            self.checkpoint_file.filter(|_| no_violation && !must_restart)
        {
            let written = match self.hosts {
                None => self.write_checkpoint(checkpoint_file, state, workers),
                Some(_) => self.write_joint_checkpoint(checkpoint_file, state, workers),
            };
            if self.hosts.is_some_and(|hosts| hosts.is_lost()) {
                return;
            }
            let failed = |error: io::Error| CheckpointWriteResult::Failed(error.kind());
            self.found.checkpoint_status =
                Some(written.map_or_else(failed, |()| CheckpointWriteResult::Written));
        }
    }

    /// Writes the state of the search, at a chunk boundary, to a checkpoint file.
    pub(super) fn write_checkpoint(
        &self,
        checkpoint_file: &CheckpointFile,
        (layer, done): PartlyExpandedBfsLayer<'_>,
        workers: &mut [SuccessorGenerator<'_>],
    ) -> io::Result<()> {
        let mut checked = self.checked.clone();
        checked.extend(workers.iter().flat_map(|worker| worker.tables.checked_statuses()));
        let tables = self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        write(checkpoint_file, |file| {
            file.word(self.generation)?;
            file.call_log(tables.call_log())?;
            file.visited(&self.visited)?;
            file.roots(&self.initial_states)?;
            file.word(self.logs.len() as u64)?;
            self.logs.iter().try_for_each(|log| file.log(log))?;
            file.word(layer.len() as u64)?;
            for waiting in layer {
                file.word(waiting.is_some().into())?;
                if let Some(waiting) = waiting {
                    file.chunk(self.spill_files.copy(waiting, SpillLayer::Current)?)?;
                }
            }
            file.word(done.len() as u64)?;
            for (at, result, log) in done {
                file.words(&[*at as u64, result.transitions, result.terminal_count])?;
                file.counts(result.fired_rules, result.cut_off)?;
                file.word(result.chunks.len() as u64)?;
                for waiting in &result.chunks {
                    file.chunk(self.spill_files.copy(waiting, SpillLayer::Next)?)?;
                }
                file.log(log)?;
            }
            let ExplorationStats {
                states,
                transitions,
                terminal_states: ends,
                depth,
                frontier_max,
                ..
            } = self.found.explored;
            let spilled = self.spill_files.written();
            file.words(&[states, transitions, ends, depth.into(), frontier_max, spilled])?;
            file.counts(self.found.fired_rules, self.found.cut_off)?;
            file.checked(&checked)
        })
    }

    /// Returns the reason to stop the search before expanding the next frontier chunk, if any. A
    /// search with checkpointing polls its limits only here; other searches check only the state
    /// limit here.
    pub(crate) fn stop_between_chunks(
        &self,
        expander: &SuccessorGenerator<'_>,
    ) -> Option<StopReason> {
        let is_too_deep = self.scope.depth_max.is_some_and(|max| self.found.explored.depth > max);
        if is_too_deep || self.states_max.is_some_and(|max| self.work() >= max) {
            return Some(StopReason::Time);
        }
        self.checkpoint_file?;
        self.stop_reason(self.bytes() + expander.bytes())
    }

    /// Spills the current BFS layer to disk if memory is low.
    pub(crate) fn spill_layer(&mut self, tables_bytes: u64) -> io::Result<()> {
        if !self.is_memory_low(tables_bytes) {
            return Ok(());
        }
        let mut done = Ok(());
        let spill = &self.spill_files;
        let put = |waiting: QueuedFrontierChunk| match waiting {
            QueuedFrontierChunk::InMemory(chunk) if done.is_ok() => {
                let (waiting, put) = spill.put(chunk, SpillLayer::Current);
                done = put;
                waiting
            }
            waiting => waiting,
        };
        let mut put = put;
        let layer = std::mem::take(&mut self.layer).into_iter();
        self.layer = layer.map(|waiting| waiting.map(&mut put)).collect();
        let found = self.done.iter().flat_map(|(_, result, _)| &result.chunks);
        *self.frontier_bytes.get_mut() =
            self.layer.iter().flatten().chain(found).map(QueuedFrontierChunk::bytes).sum();
        done
    }

    /// Returns true if the frontier should be spilled to disk. The frontier counts three times, to
    /// allow for the heap fragmentation that its short-lived chunks cause.
    pub(super) fn is_memory_low(&self, tables_bytes: u64) -> bool {
        let waiting = self.frontier_bytes.load(Ordering::Relaxed);
        self.bytes() + 2 * waiting + tables_bytes > self.memory_bytes / 2
    }

    /// Stores new frontier chunks for the next BFS layer, in memory or on disk.
    pub(crate) fn store_chunks(
        &self,
        chunks: Vec<FrontierChunk>,
        tables_bytes: u64,
    ) -> (Vec<QueuedFrontierChunk>, Option<StopReason>) {
        let mut failed = None;
        let store = |chunk: FrontierChunk| {
            let short = failed.is_none() && self.is_memory_low(tables_bytes + chunk.bytes());
            let (waiting, put) = match short {
                true => self.spill_files.put(chunk, SpillLayer::Next),
                false => (QueuedFrontierChunk::InMemory(chunk), Ok(())),
            };
            failed = failed.or(put.err().map(|error| StopReason::Disk(error.kind())));
            self.frontier_bytes.fetch_add(waiting.bytes(), Ordering::Relaxed);
            waiting
        };
        (chunks.into_iter().map(store).collect(), failed)
    }
}

impl ChunkExpansionResult {
    /// Returns true if expanding the frontier chunk revealed no new violation.
    pub(crate) fn is_clean(&self) -> bool {
        self.new_violations.is_empty() && self.terminal_violations.is_empty()
    }
}
