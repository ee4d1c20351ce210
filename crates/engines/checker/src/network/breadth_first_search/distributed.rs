//! Distributed breadth-first search (decision 0036).
//!
//! All hosts number the chunks of a layer identically, and each holds some of them. After each
//! layer they exchange results and move chunks until their loads are about equal. The functions
//! here are collective: all hosts call them at the same point of the search. `None` means that a
//! host was lost.

use std::io::{self, ErrorKind};
use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use super::checkpoint::{CheckpointFile, CheckpointReader, encode_message};
use super::checkpointing_and_spilling::PartlyExpandedBfsLayer;
use super::frontier::{ParentPointerLog, StateAddress};
use super::frontier_spill::{QueuedFrontierChunk, SpillLayer};
use super::{BreadthFirstSearch, ChunkExpansionResult};
use crate::inputs_and_results::StopReason;
use crate::network::model::transition::CheckedHistories;
use crate::network::successors::SuccessorGenerator;

/// The shortest time between two periodic checkpoints.
const CHECKPOINT_INTERVAL_MIN: Duration = Duration::from_secs(10);

/// The stop reasons that hosts exchange, in increasing order of severity.
const STOP_REASONS: [Option<StopReason>; 5] = [
    None,
    Some(StopReason::Time),
    Some(StopReason::Halt),
    Some(StopReason::Memory),
    Some(StopReason::Disk(ErrorKind::Other)),
];

/// The combined result of one BFS layer on all hosts.
#[derive(Default)]
pub(super) struct DistributedLayerSummary {
    pub(super) stop: Option<StopReason>,
    /// True if some host reports that it is time to write a checkpoint.
    pub(super) checkpoint_due: bool,
    /// The results of the frontier chunks that other hosts expanded, each with its index in the BFS
    /// layer.
    pub(super) others: Vec<(usize, ChunkExpansionResult)>,
    /// For each frontier chunk of the next BFS layer, the host that holds it and its number of
    /// states.
    pub(super) placements: Vec<(usize, u64)>,
}

impl BreadthFirstSearch<'_> {
    fn all_gather(&self, bytes: Vec<u8>) -> Option<Vec<Vec<u8>>> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner).all_gather(bytes)
    }

    /// Starts serving this host's partition of the visited set, and waits until all hosts do.
    pub(super) fn join(&self) {
        if let Some(hosts) = self.hosts {
            hosts.serve(Some(Arc::clone(&self.visited)));
            self.all_gather(Vec::new());
        }
    }

    /// Sends the results of this host's part of a BFS layer to all hosts, and receives theirs.
    pub(super) fn exchange_results(
        &self,
        done: &[(usize, ChunkExpansionResult, ParentPointerLog)],
        stop: Option<StopReason>,
    ) -> DistributedLayerSummary {
        let Some(hosts) = self.hosts else {
            return DistributedLayerSummary { stop, ..DistributedLayerSummary::default() };
        };
        let reason =
            STOP_REASONS.iter().position(|known| *known == stop).unwrap_or(STOP_REASONS.len() - 1);
        let checkpoint_due = Instant::now() >= self.next_checkpoint;
        let report = encode_message(|out| {
            out.words(&[reason as u64, checkpoint_due.into(), done.len() as u64])?;
            done.iter().try_for_each(|(at, result, _)| {
                out.words(&[*at as u64, result.transitions, result.terminal_count])?;
                out.counts(result.fired_rules, result.cut_off)?;
                out.word(result.chunks.len() as u64)?;
                result.chunks.iter().try_for_each(|chunk| out.word(chunk.len() as u64))?;
                out.word(result.new_violations.len() as u64)?;
                for (violated, chunk, index) in &result.new_violations {
                    out.words(&[*violated, (*chunk).into(), (*index).into()])?;
                }
                out.word(result.terminal_violations.len() as u64)?;
                result
                    .terminal_violations
                    .iter()
                    .try_for_each(|(violated, at)| out.words(&[*violated, (*at).into()]))
            })
        });
        let shared = self.all_gather(report).and_then(|all| read_reports(&all, hosts.index));
        shared.unwrap_or(DistributedLayerSummary {
            stop: Some(StopReason::HostLost),
            ..DistributedLayerSummary::default()
        })
    }

    /// Moves frontier chunks from overloaded hosts to the least loaded one. All hosts compute the
    /// same moves.
    pub(super) fn rebalance(&mut self, placements: &[(usize, u64)]) -> Option<()> {
        let Some(hosts) = self.hosts else { return Some(()) };
        self.progress.states.store(self.found.explored.states, Ordering::Relaxed);
        let mut loads = vec![0; hosts.count];
        placements.iter().for_each(|(host, states)| loads[*host] += states);
        let mean = loads.iter().sum::<u64>() / hosts.count as u64;
        let mut awaited = 0;
        for (at, (from, states)) in placements.iter().copied().enumerate() {
            let to = (0..hosts.count).min_by_key(|host| loads[*host])?;
            if loads[from] < mean + states / 2 || loads[to] + states >= loads[from] {
                continue;
            }
            loads[from] -= states;
            loads[to] += states;
            awaited += usize::from(to == hosts.index);
            if let Some(chunk) = self.layer[at].take() {
                *self.frontier_bytes.get_mut() -= chunk.bytes();
                let chunk = self
                    .spill_files
                    .copy(&chunk, SpillLayer::Current)
                    .inspect_err(|_| hosts.mark_lost())
                    .ok()?;
                hosts.send(
                    to,
                    encode_message(|out| out.word(at as u64).and_then(|()| out.chunk(chunk))),
                );
            }
        }
        for _ in 0..awaited {
            let bytes = hosts.take_direct()?;
            let mut read = CheckpointReader::of(&bytes);
            let (at, chunk) = (read.word()? as usize, read.chunk()?.pack());
            // A chunk that cannot be spilled stays in memory.
            let waiting = match self.is_memory_low(chunk.bytes()) {
                true => self.spill_files.put(chunk, SpillLayer::Current).0,
                false => QueuedFrontierChunk::InMemory(chunk),
            };
            *self.frontier_bytes.get_mut() += waiting.bytes();
            *self.layer.get_mut(at)? = Some(waiting);
        }
        Some(())
    }

    /// Writes a checkpoint in two phases: no host replaces its previous one until all have written
    /// the new one.
    pub(super) fn write_joint_checkpoint(
        &mut self,
        checkpoint_file: &CheckpointFile,
        state: PartlyExpandedBfsLayer<'_>,
        workers: &mut [SuccessorGenerator<'_>],
    ) -> io::Result<()> {
        let (began, pending) = (Instant::now(), checkpoint_file.pending());
        // The time tells the checkpoints of different searches apart.
        let now = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_nanos() as u64);
        let times =
            self.all_gather(encode_message(|out| out.word(now))).unwrap_or_default().concat();
        self.generation =
            CheckpointReader::of(&times).word().ok_or(ErrorKind::Other)?.max(self.generation + 1);
        let written = self.write_checkpoint(&pending, state, workers);
        let all = self.all_gather(vec![written.is_ok().into()]);
        self.next_checkpoint = Instant::now() + CHECKPOINT_INTERVAL_MIN.max(10 * began.elapsed());
        written?;
        all.filter(|all| all.iter().all(|one| one == &[1])).ok_or(ErrorKind::Other)?;
        std::fs::rename(&pending.path, &checkpoint_file.path)
    }

    /// Reconstructs the path to a state in a distributed search, as
    /// [`path_from_root`](super::frontier::path_from_root) does locally. Each parent pointer is
    /// supplied by the host that holds it.
    pub(super) fn distributed_path(
        &self,
        mut at: StateAddress,
    ) -> Option<(StateAddress, Vec<u32>)> {
        let mut path = Vec::new();
        while at.chunk != 0 {
            let log = self.logs.get(at.chunk as usize).filter(|log| !log.parts().1.is_empty());
            let step = log.map(|log| {
                let (StateAddress { chunk, index }, successor) = log.parent(at.index);
                encode_message(|out| out.words(&[chunk, index, successor].map(u64::from)))
            });
            let reply = self.all_gather(step.unwrap_or_default())?.concat();
            let mut read = CheckpointReader::of(&reply);
            at = StateAddress { chunk: read.word()? as u32, index: read.word()? as u32 };
            path.insert(0, read.word()? as u32);
        }
        Some((at, path))
    }

    /// Combines the checked histories of all hosts into `checked`, and their memory use into the
    /// findings.
    pub(super) fn merge_final_stats(&mut self, checked: &mut CheckedHistories) -> Option<()> {
        let Some(hosts) = self.hosts else { return Some(()) };
        let bytes = self.found.explored.bytes;
        let all = self.all_gather(encode_message(|out| {
            out.word(bytes).and_then(|()| out.checked(checked))
        }))?;
        hosts.serve(None);
        self.found.explored.bytes = 0;
        self.found
            .checkpoint_status
            .take_if(|_| self.found.stopped.is_none() || !self.violations.is_empty());
        for mut read in all.iter().map(|bytes| CheckpointReader::of(bytes)) {
            self.found.explored.bytes += read.word()?;
            checked.extend(read.checked()?);
        }
        Some(())
    }
}

/// Decodes and combines the hosts' reports on one BFS layer, as gathered by
/// [`BreadthFirstSearch::exchange_results`].
fn read_reports(all: &[Vec<u8>], own: usize) -> Option<DistributedLayerSummary> {
    let (mut shared, mut reason, mut placements) =
        (DistributedLayerSummary::default(), 0, Vec::new());
    for (host, mut read) in all.iter().map(|bytes| CheckpointReader::of(bytes)).enumerate() {
        reason = read.word()?.max(reason);
        shared.checkpoint_due |= read.word()? == 1;
        for _ in 0..read.word()? {
            let (at, transitions, terminal_count) =
                (read.word()? as usize, read.word()?, read.word()?);
            let (fired_rules, cut_off) = read.counts()?;
            let remote_sizes = read.many(CheckpointReader::word)?;
            let new_violations =
                read.many(|it| Some((it.word()?, it.word()? as u32, it.word()? as u32)))?;
            let terminal_violations = read.many(|it| Some((it.word()?, it.word()? as u32)))?;
            placements.extend(remote_sizes.iter().map(|states| (at, (host, *states))));
            let chunks = Vec::new();
            let result = ChunkExpansionResult {
                chunks,
                remote_sizes,
                new_violations,
                terminal_violations,
                transitions,
                terminal_count,
                fired_rules,
                cut_off,
            };
            shared.others.extend((host != own).then_some((at, result)));
        }
    }
    placements.sort_by_key(|(at, _)| *at);
    shared.placements = placements.into_iter().map(|(_, placement)| placement).collect();
    shared.stop = *STOP_REASONS.get(reason as usize)?;
    Some(shared)
}
