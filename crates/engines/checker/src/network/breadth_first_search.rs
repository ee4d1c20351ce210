//! Parallel breadth-first search of all states within the bounds, one BFS layer at a time.

pub(crate) mod checkpoint;
pub(crate) mod checkpoint_validation;
mod checkpointing_and_spilling;
mod chunk_expansion;
mod distributed;
mod frontier;
mod frontier_spill;
mod path_reconstruction;
mod successor_batch;

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use quorate_kernel::Protocol;
use quorate_simulator::run_in_parallel;

use self::checkpoint::{Checkpoint, CheckpointFile};
use self::frontier::{FrontierChunk, ParentPointerLog, StateAddress, chunk_size, path_from_root};
use self::frontier_spill::{QueuedFrontierChunk, SpillFiles, spill_directory};
use self::path_reconstruction::retrace;
use super::global_state_encoding::EncodedGlobalState;
use super::model::fingerprint::collision_probability;
use super::model::search_cluster::DistributedSearchEndpoint;
use super::model::step::PathFromInitialState;
use super::model::transition::CheckedHistories;
use super::model::transition::InitialState;
use super::model::transition_system::TransitionSystem;
use super::model::visited_set::VisitedSet;
use super::model::worker_tables::WorkerTransitionCache;
use super::protocol::final_report::complete_findings;
use super::protocol::logged_interner::LoggedInterner;
use super::question::bounds_hit::BoundsHit;
use super::question::findings::{CheckpointWriteResult, SearchFindings};
use super::question::scope::{NetworkQuestion, SearchScope};
use super::question::symmetry::SymmetryClasses;
use super::successors::SuccessorGenerator;
use crate::inputs_and_results::{SearchProgress, StopReason};

/// The longest time that a search goes on after its first violation. Its work is counted in states,
/// and against traitors one state can take a hundred times as long as usual.
const AFTER_VIOLATION_MAX: Duration = Duration::from_secs(15);

/// Runs one breadth-first search with the current candidate symmetries. The findings are valid only
/// if no reduction was rejected during the search.
pub(crate) fn search<'q, P: Protocol>(
    question: &'q NetworkQuestion<'q, P>,
    tables: LoggedInterner<'q, P>,
    threads: usize,
    progress: &SearchProgress,
    (checkpoint_file, checkpoint): (Option<&CheckpointFile>, Option<Checkpoint>),
) -> (SearchFindings, LoggedInterner<'q, P>) {
    let (symmetry, must_restart) = tables.symmetry();
    let (roots, hosts) = (tables.initial_states.clone(), tables.hosts);
    let shared = Mutex::new(tables);
    let mut search = BreadthFirstSearch {
        scope: &question.scope,
        n: question.slot_count(),
        symmetry: &symmetry,
        must_restart: &must_restart,
        shared: &shared,
        visited: Arc::new(VisitedSet::new(question.wide_fingerprints)),
        hosts,
        generation: 0,
        next_checkpoint: Instant::now(),
        unviolated: (1u64 << question.requirements.len()) - 1,
        implicit: question.implicit_requirements(),
        logs: Vec::new(),
        log_bytes: 0,
        chunk_size: 0,
        layer: Vec::new(),
        done: Vec::new(),
        frontier_bytes: AtomicU64::new(0),
        violations: Vec::new(),
        found: SearchFindings::default(),
        spill_files: SpillFiles::new(spill_directory()),
        disk_error: None,
        progress,
        deadline: question.budget.deadline,
        memory_bytes: question.budget.memory_bytes,
        states_max: question.budget.steps_max,
        checkpoint_file,
        initial_states: Vec::new(),
        checked: CheckedHistories::default(),
    };
    match checkpoint {
        None => search.begin(&roots),
        Some(checkpoint) => search.resume(checkpoint),
    }
    search.join();
    let mut workers: Vec<SuccessorGenerator<'_>> =
        (0..threads.max(1)).map(|_| search.worker()).collect();
    search.found.stopped = search.run(&mut workers, question.budget.after_violation);
    let mut checked = std::mem::take(&mut search.checked);
    checked.extend(workers.iter().flat_map(|worker| worker.tables.checked_statuses()));
    drop(workers);
    let rest = std::mem::take(&mut search.layer);
    search.logs.extend(rest.into_iter().map(log_of));
    search.violations.sort_unstable();
    let path_of = |violation: &FoundViolation| {
        Some((violation.requirement, violation.complete, search.path_to(violation)?))
    };
    let paths: Vec<_> = search.violations.iter().filter_map(path_of).collect();
    let mut found = search.finish(&mut checked);
    let mut tables = shared.into_inner().unwrap_or_else(PoisonError::into_inner);
    complete_findings(&mut tables.interner, &mut found, paths, &checked);
    (found, tables)
}

/// Returns the compressed parent pointers of a frontier chunk; empty if the chunk is finished or on
/// another host.
fn log_of(chunk: Option<QueuedFrontierChunk>) -> ParentPointerLog {
    chunk.map(QueuedFrontierChunk::into_log).unwrap_or_default()
}

/// A violated requirement, and the position (frontier chunk and index) of the state that violates
/// it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct FoundViolation {
    requirement: usize,
    at: StateAddress,
    complete: bool,
}

/// The new states, violations and counts from expanding one frontier chunk.
#[derive(Default)]
pub(crate) struct ChunkExpansionResult {
    pub(crate) chunks: Vec<QueuedFrontierChunk>,
    /// The number of states in each newly generated frontier chunk, in place of `chunks`, if
    /// another host holds them.
    pub(crate) remote_sizes: Vec<u64>,
    /// The requirement violations in newly found states, as (requirement bits, frontier chunk
    /// index, state index).
    pub(crate) new_violations: Vec<(u64, u32, u32)>,
    /// The violations in terminal states of the expanded chunk, as (requirement bits, state index).
    pub(crate) terminal_violations: Vec<(u64, u32)>,
    pub(crate) transitions: u64,
    pub(crate) terminal_count: u64,
    pub(crate) fired_rules: u64,
    pub(crate) cut_off: BoundsHit,
}

pub(crate) struct BreadthFirstSearch<'s> {
    pub(crate) scope: &'s SearchScope,
    pub(crate) n: usize,
    pub(crate) symmetry: &'s SymmetryClasses,
    /// Set when a reduction proves unsound, so that the search must restart.
    pub(crate) must_restart: &'s AtomicBool,
    pub(crate) shared: &'s Mutex<dyn TransitionSystem + 's>,
    /// The visited set, or this host's partition of it.
    pub(crate) visited: Arc<VisitedSet>,
    hosts: Option<&'s DistributedSearchEndpoint>,
    /// The generation number of the last checkpoint of a distributed search.
    generation: u64,
    next_checkpoint: Instant,
    /// The bit set of requirements without a counterexample so far. It is cleared if, after a
    /// violation, only `implicit` ones remain.
    pub(crate) unviolated: u64,
    /// The bit set of requirements that are checked without being requested (no handler panics).
    /// After a violation, the search does not continue for these alone.
    implicit: u64,
    pub(crate) logs: Vec<ParentPointerLog>,
    /// The size in bytes of the stored parent pointers at the start of the current BFS layer.
    log_bytes: u64,
    /// The number of states in a full frontier chunk of the next BFS layer.
    chunk_size: usize,
    /// The frontier chunks of the next BFS layer to expand, numbered after all earlier chunks. An
    /// entry is `None` if the chunk was finished before the checkpoint or is on another host.
    pub(crate) layer: Vec<Option<QueuedFrontierChunk>>,
    /// The results of the current BFS layer's frontier chunks that were expanded before the
    /// checkpoint from which the search resumed.
    pub(crate) done: Vec<(usize, ChunkExpansionResult, ParentPointerLog)>,
    pub(crate) spill_files: SpillFiles,
    /// A disk error that occurred between two BFS layers, which stops the search before it expands
    /// the next.
    disk_error: Option<std::io::ErrorKind>,
    /// The approximate memory used by the current and the next frontier, in bytes.
    pub(crate) frontier_bytes: AtomicU64,
    pub(crate) violations: Vec<FoundViolation>,
    pub(crate) found: SearchFindings,
    pub(crate) progress: &'s SearchProgress,
    pub(crate) deadline: Option<Instant>,
    pub(crate) memory_bytes: u64,
    /// The number of states at which the search stops, checked between chunks.
    pub(crate) states_max: Option<u64>,
    /// The file to write a checkpoint to if the search is interrupted.
    pub(crate) checkpoint_file: Option<&'s CheckpointFile>,
    /// The initial states, which form the first BFS layer.
    pub(crate) initial_states: Vec<InitialState>,
    /// The histories that were checked before the checkpoint, for the test for vacuity.
    pub(crate) checked: CheckedHistories,
}

impl<'s> BreadthFirstSearch<'s> {
    fn expander(&self) -> SuccessorGenerator<'s> {
        let mut expander =
            SuccessorGenerator::new(WorkerTransitionCache::new(self.shared), self.scope, self.n);
        expander.mask = self.visited.mask();
        expander
    }

    /// Creates a worker's successor generator, with symmetry reduction and inclusion of zones.
    fn worker(&self) -> SuccessorGenerator<'s> {
        let mut worker = self.expander().with_symmetry(self.visited.mask(), self.symmetry);
        worker.passed = Some(Default::default());
        worker
    }

    /// Builds the first BFS layer from the initial states and checks the requirements on it.
    fn begin(&mut self, roots: &[InitialState]) {
        let mut expander = self.worker();
        let mut chunk = FrontierChunk::new(0, self.visited.bits() > 64);
        let seen = VisitedSet::new(self.visited.bits() > 64);
        for root in roots {
            let state = EncodedGlobalState { words: &root.words, n: self.n };
            let fingerprint =
                state.fingerprint(self.scope.fifo, &mut expander.tables) & expander.mask;
            self.found.explored.transitions += 1;
            let orbit = expander.orbit(state, fingerprint);
            if seen.insert(orbit) {
                if self.hosts.is_none_or(|hosts| hosts.owner(orbit) == hosts.index) {
                    self.visited.insert(orbit);
                }
                let index = chunk.len() as u32;
                let status = expander.status_of(state, false);
                let violated =
                    expander.tables.violations(state.observations(), status) & self.unviolated;
                self.record_violations(violated, StateAddress { chunk: 0, index }, false);
                chunk.push(&root.words, fingerprint, 0, index);
                self.initial_states.push(root.clone());
            }
        }
        self.found.explored.states = chunk.len() as u64;
        self.found.explored.depth = 1;
        self.progress.states.store(chunk.len() as u64, Ordering::Relaxed);
        *self.frontier_bytes.get_mut() = chunk.bytes();
        let is_local = chunk.len() > 0 && self.hosts.is_none_or(|hosts| hosts.index == 0);
        self.layer = vec![is_local.then_some(QueuedFrontierChunk::InMemory(chunk))];
    }

    fn record_violations(&mut self, violated: u64, at: StateAddress, complete: bool) {
        let new = violated & self.unviolated;
        for requirement in (0..64).filter(|k| new >> k & 1 == 1) {
            self.violations.push(FoundViolation { requirement, at, complete });
        }
        self.unviolated &= !new;
        if !self.violations.is_empty() && self.unviolated & !self.implicit == 0 {
            self.unviolated = 0;
        }
    }

    fn run(
        &mut self,
        workers: &mut [SuccessorGenerator<'s>],
        after_violation: Option<u64>,
    ) -> Option<StopReason> {
        let mut grace = false;
        loop {
            if !self.violations.is_empty() && !grace {
                grace = true;
                let end = after_violation.map(|more| self.work().saturating_add(more));
                self.states_max = self.states_max.into_iter().chain(end).min();
                let latest = after_violation.map(|_| Instant::now() + AFTER_VIOLATION_MAX);
                self.deadline = self.deadline.into_iter().chain(latest).min();
            }
            let frontier_len: u64 =
                self.layer.iter().flatten().map(|chunk| chunk.len() as u64).sum();
            if self.layer.is_empty() || self.unviolated == 0 {
                return None;
            }
            self.chunk_size = chunk_size(frontier_len, self.memory_bytes);
            self.log_bytes = self.logs.iter().map(ParentPointerLog::bytes).sum();
            let explored = &mut self.found.explored;
            explored.frontier_max = explored.frontier_max.max(frontier_len);
            self.progress.depth.store(explored.depth.into(), Ordering::Relaxed);
            self.progress.frontier.store(frontier_len, Ordering::Relaxed);
            // With checkpointing, the search must not stop in the middle of expanding a state.
            let watch = self.checkpoint_file.is_none().then_some((self.progress, self.deadline));
            workers.iter_mut().for_each(|worker| worker.watch = watch);
            // If every requirement is already violated, hitting a limit is irrelevant.
            let stop = self.expand_layer(workers).filter(|_| self.unviolated != 0);
            if stop.is_some() || self.must_restart.load(Ordering::Relaxed) {
                return stop;
            }
        }
    }

    /// Returns the work so far, in states: those found, and the cost of the protocol's code.
    fn work(&self) -> u64 {
        let system = self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        let work = self.progress.states.load(Ordering::Relaxed)
            + self.scope.step_cost * system.evaluations()
            + system.reductions().work_of(self.found.explored.transitions);

        // A search that continues repeats the tests of all its earlier parts, and must get further.
        if self.checkpoint_file.is_some() || self.hosts.is_some() {
            return work;
        }
        // The tests of symmetry have the same limit for themselves. So they stop the search of a
        // large group, and take nothing from that of a small one.
        work.max(system.symmetry_work())
    }

    /// Expands the current BFS layer in parallel and builds the next one.
    fn expand_layer(&mut self, workers: &mut [SuccessorGenerator<'s>]) -> Option<StopReason> {
        let disk_error =
            self.spill_layer(workers.first().map_or(0, SuccessorGenerator::bytes)).err();
        let disk_error = self.disk_error.take().or(disk_error.map(|error| error.kind()));
        let next = AtomicUsize::new(0);
        let done: Mutex<Vec<(usize, ChunkExpansionResult, ParentPointerLog)>> =
            Mutex::new(std::mem::take(&mut self.done));
        let layer: Vec<Mutex<Option<QueuedFrontierChunk>>> =
            std::mem::take(&mut self.layer).into_iter().map(Mutex::new).collect();
        let stop: Mutex<Option<StopReason>> = Mutex::new(disk_error.map(StopReason::Disk));
        let base = self.logs.len();
        let this = &*self;
        let work = |expander: &mut SuccessorGenerator<'s>| {
            loop {
                let at = next.fetch_add(1, Ordering::Relaxed);
                if let (Some(early), Ok(mut stop)) =
                    (this.stop_between_chunks(expander), stop.lock())
                {
                    stop.get_or_insert(early);
                }
                let halted = stop.lock().is_ok_and(|stop| stop.is_some());
                let Some(slot) = layer.get(at).filter(|_| !halted) else { break };
                let Some(waiting) = slot.lock().ok().and_then(|mut slot| slot.take()) else {
                    continue;
                };
                let (result, log, stopped) =
                    this.expand_queued(expander, waiting, (base + at) as u32);
                if let Ok(mut all) = done.lock() {
                    all.push((at, result, log));
                }
                if let (Some(stopped), Ok(mut slot)) = (stopped, stop.lock()) {
                    slot.get_or_insert(stopped);
                }
            }
        };
        let needed = workers.len().min(layer.len());
        run_in_parallel(&mut workers[..needed], work);
        let mut done = done.into_inner().unwrap_or_default();
        let mut stop = stop.into_inner().unwrap_or_default();
        // Which chunks were expanded before the limit was reached depends on the threads. So the
        // layer that reaches the limit counts for nothing, unless the search is to be continued.
        let is_shared = self.checkpoint_file.is_some() || self.hosts.is_some();
        if !is_shared && self.states_max.is_some_and(|max| self.work() >= max) {
            done.iter_mut().for_each(|(_, result, _)| *result = ChunkExpansionResult::default());
            stop = stop.or(Some(StopReason::Time));
        }
        let left = layer.into_iter().map(|slot| slot.into_inner().unwrap_or_default());
        self.close_layer(left.collect(), done, stop, workers)
    }

    /// Finishes a possibly incomplete BFS layer: exchanges results with other hosts, writes a
    /// checkpoint if needed, and builds the next layer.
    fn close_layer(
        &mut self,
        left: Vec<Option<QueuedFrontierChunk>>,
        done: Vec<(usize, ChunkExpansionResult, ParentPointerLog)>,
        stop: Option<StopReason>,
        workers: &mut [SuccessorGenerator<'s>],
    ) -> Option<StopReason> {
        let mut shared = self.exchange_results(&done, stop);
        let is_clean = shared.others.iter().all(|(_, result)| result.is_clean());
        match shared.stop {
            // Spilled states that could not be read back are missing, so no checkpoint is possible.
            Some(StopReason::Disk(kind)) => {
                self.found.checkpoint_status =
                    self.checkpoint_file.map(|_| CheckpointWriteResult::Failed(kind))
            }
            Some(StopReason::HostLost) => {}
            stop if is_clean && (stop.is_some() || shared.checkpoint_due) => {
                self.checkpoint_if_enabled((&left, &done), workers);
            }
            _ => {}
        }
        let base = self.logs.len();
        self.logs.extend(left.into_iter().map(log_of));
        for (at, result, log) in done {
            self.logs[base + at] = log;
            shared.others.push((at, result));
        }
        shared.others.sort_unstable_by_key(|(at, _)| *at);
        self.merge_results(base, shared.others);
        self.disk_error = self.spill_files.advance_layer().err().map(|error| error.kind());
        shared.stop.or_else(|| {
            self.rebalance(&shared.placements).is_none().then_some(StopReason::HostLost)
        })
    }

    /// Merges the results of a BFS layer's frontier chunks into the findings and the next layer, in
    /// chunk order.
    fn merge_results(&mut self, base: usize, done: Vec<(usize, ChunkExpansionResult)>) {
        let next = self.logs.len();
        for (at, result) in done {
            for (violated, index) in &result.terminal_violations {
                self.record_violations(
                    *violated,
                    StateAddress { chunk: (base + at) as u32, index: *index },
                    true,
                );
            }
            let first = (next + self.layer.len()) as u32;
            for (violated, chunk, index) in &result.new_violations {
                self.record_violations(
                    *violated,
                    StateAddress { chunk: first + chunk, index: *index },
                    false,
                );
            }
            let explored = &mut self.found.explored;
            explored.states += result.chunks.iter().map(|chunk| chunk.len() as u64).sum::<u64>();
            explored.transitions += result.transitions;
            explored.terminal_states += result.terminal_count;
            self.found.fired_rules |= result.fired_rules;
            self.found.cut_off.add(result.cut_off);
            self.found.explored.states += result.remote_sizes.iter().sum::<u64>();
            self.layer.extend(result.remote_sizes.iter().map(|_| None));
            self.layer.extend(result.chunks.into_iter().map(Some));
        }
        if !self.layer.is_empty() {
            self.found.explored.depth += 1;
        }
    }

    pub(crate) fn stop_reason(&self, bytes: u64) -> Option<StopReason> {
        let full = (bytes > self.memory_bytes).then_some(StopReason::Memory);
        let lost = self
            .hosts
            .is_some_and(DistributedSearchEndpoint::is_lost)
            .then_some(StopReason::HostLost);
        lost.or(self.progress.stop_reason(self.deadline)).or(full)
    }

    /// Returns the approximate memory use in bytes of the visited set, the parent pointers and the
    /// frontier, excluding the chunks being expanded.
    pub(crate) fn bytes(&self) -> u64 {
        self.visited.bytes() + self.log_bytes + self.frontier_bytes.load(Ordering::Relaxed)
    }

    /// Reconstructs the path from an initial state to the state of a violation.
    fn path_to(&self, violation: &FoundViolation) -> Option<PathFromInitialState> {
        let (root, successors) = match self.hosts {
            None => path_from_root(&self.logs, violation.at),
            Some(_) => self.distributed_path(violation.at)?,
        };
        let root = self.initial_states[root.index as usize].clone();
        Some(retrace(&mut self.expander(), &root, &successors))
    }

    fn finish(mut self, checked: &mut CheckedHistories) -> SearchFindings {
        let found = &mut self.found;
        found.explored.bytes =
            self.visited.bytes() + self.logs.iter().map(ParentPointerLog::bytes).sum::<u64>();
        found.explored.spilled = self.spill_files.written();
        found.collision_probability =
            collision_probability(found.explored.states, self.visited.bits());
        if self.merge_final_stats(checked).is_none() {
            self.found.stopped = Some(StopReason::HostLost);
        }
        self.found
    }
}
