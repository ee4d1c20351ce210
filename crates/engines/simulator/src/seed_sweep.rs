//! Sweeps: simulates one run per seed over a range of seeds, in parallel.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Instant;

use quorate_kernel::Violation;
use serde::{Deserialize, Serialize};

use crate::fork_join::run_in_parallel;
use crate::histogram::Histogram;
use crate::run::SimulationRunner;
use crate::run_outcome::RunOutcome;
use crate::simulation::EVENTS_MAX;

/// The number of consecutive seeds that a worker takes at a time.
const CHUNK: u64 = 256;

/// Aggregate statistics of many simulated runs, one per seed. Partial statistics can be merged in
/// any order.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SweepStats {
    /// The number of simulated runs that these statistics cover.
    pub runs: u64,
    /// For each violated requirement, the number of violating runs and the lowest such seed.
    pub violations: BTreeMap<String, (u64, u64)>,
    /// The number of runs in which some correct process produced no output.
    pub undone: u64,
    /// The number of incomplete runs, in which liveness was not checked.
    pub unsettled: u64,
    /// The distribution of the round by which every correct process had an output.
    pub rounds: Histogram,
    /// The distribution, over the runs, of the number of messages between different processes.
    pub messages: Histogram,
    /// The distribution of the time of the last output of a correct process, in ticks.
    pub ticks: Histogram,
    /// The total number of simulated events.
    pub events: u64,
    /// The total number of lost messages.
    pub lost: u64,
    /// The total number of process crashes in all runs.
    pub crashes: u64,
    /// The total number of process restarts in all runs.
    pub restarts: u64,
    /// The number of times, in all runs, that a Byzantine process changed, withheld or added a
    /// message.
    pub lies: u64,
    /// The number of times that a process reported a violated model assumption.
    pub broken: u64,
    /// The bit set of the protocol's pseudocode rules that fired in some run: bit k stands for rule
    /// k.
    pub cited: u64,
}

impl SweepStats {
    fn add_run(&mut self, outcome: &RunOutcome) {
        self.runs += 1;
        match (outcome.rounds, outcome.done_at) {
            (Some(rounds), Some(at)) => {
                self.rounds.add(rounds.into());
                self.ticks.add(at);
            }
            _ => self.undone += 1,
        }
        self.unsettled += u64::from(!outcome.end.complete);
        self.messages.add(outcome.messages);
        self.events += outcome.events;
        self.lost += outcome.lost;
        self.crashes += u64::from(outcome.crashes);
        self.restarts += u64::from(outcome.restarts);
        self.lies += u64::from(outcome.lies);
        self.broken += u64::from(outcome.broken_assumptions);
        self.cited |= outcome.cited;
    }

    /// Adds the statistics of the simulated runs in `other` to these.
    pub fn merge(&mut self, other: &Self) {
        self.runs += other.runs;
        for (name, (count, first)) in &other.violations {
            let mine = self.violations.entry(name.clone()).or_insert((0, *first));
            *mine = (mine.0 + count, mine.1.min(*first));
        }
        self.undone += other.undone;
        self.unsettled += other.unsettled;
        self.rounds.merge(&other.rounds);
        self.messages.merge(&other.messages);
        self.ticks.merge(&other.ticks);
        self.events += other.events;
        self.lost += other.lost;
        self.crashes += other.crashes;
        self.restarts += other.restarts;
        self.lies += other.lies;
        self.broken += other.broken;
        self.cited |= other.cited;
    }
}

/// A violation found by simulating a range of seeds: the seed, the requirement and the explanation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SweepViolation {
    /// The seed that reproduces the run.
    pub seed: u64,
    /// The index of the violated requirement.
    pub requirement: usize,
    /// The processes that show the violation, and its explanation.
    pub violation: Violation,
}

/// The configuration of a sweep: the seeds to run, the requirements, the threads and the limits.
pub struct SeedSweep<'a> {
    /// The protocol instance that simulates the runs.
    pub runner: &'a dyn SimulationRunner,
    /// The names of the checked requirements, in the order of their indices in a run's violations.
    pub requirements: &'a [&'static str],
    /// The requirements that the protocol does not claim. Their violations are counted but do not
    /// stop the sweep.
    pub unpromised: &'a [&'static str],
    /// The half-open range of seeds to simulate, one run each, as (first, last + 1).
    pub seeds: (u64, u64),
    /// The number of threads that simulate runs in parallel.
    pub threads: usize,
    /// True to go on after the first violation, and count them all.
    pub keep_going: bool,
    /// Whether to simulate each run twice and check that the two are identical.
    pub check_determinism: bool,
    /// The number of events that every run may use before it is truncated. A longer run may use
    /// what the others in its chunk of 256 seeds left over. Liveness is not checked in a truncated
    /// run.
    pub events_max: u64,
    /// The wall-clock time at which the sweep stops.
    pub until: Option<Instant>,
    /// The count of finished runs and the stop flag, which another thread can read and set.
    pub progress: &'a SweepProgress,
}

/// The count of finished runs and the stop flag, shared between a sweep over many seeds and the
/// code that reports its progress.
#[derive(Debug, Default)]
pub struct SweepProgress {
    /// The number of finished runs.
    pub runs: AtomicU64,
    /// Set this to stop the sweep before its next chunk of seeds.
    pub stop: AtomicBool,
    /// A callback invoked after each chunk, for platforms on which no other thread can poll the
    /// progress.
    pub watcher: OnceLock<fn(&Self)>,
}

/// The result of simulating a range of seeds: statistics and the first violation.
#[derive(Clone, Debug)]
pub struct SweepResult {
    /// The statistics of the runs. Without `keep_going` they end with the first seed that violates
    /// a claimed requirement.
    pub stats: SweepStats,
    /// The violation with the lowest seed, preferring violations of claimed requirements.
    pub failure: Option<SweepViolation>,
    /// The end of the covered range: all seeds below it were run, and none from it on is counted.
    pub next_seed: u64,
    /// The error message if two simulations of one seed differed, or a disk replay gave another
    /// state.
    pub determinism_error: Option<String>,
}

/// The results for one range of consecutive seeds.
struct SeedChunk {
    from: u64,
    to: u64,
    stats: SweepStats,
    failure: Option<SweepViolation>,
}

impl SeedSweep<'_> {
    /// Returns true if the protocol claims the violated requirement.
    fn is_promised(&self, failure: &SweepViolation) -> bool {
        let name = self.requirements.get(failure.requirement);
        name.is_none_or(|name| !self.unpromised.contains(name))
    }

    /// Chooses which of two violations to report: `first`, unless it is `None` or only `second`
    /// violates a requirement that the protocol claims.
    pub fn worse_failure(
        &self,
        first: Option<SweepViolation>,
        second: Option<SweepViolation>,
    ) -> Option<SweepViolation> {
        let counts =
            |one: &Option<SweepViolation>| one.as_ref().is_some_and(|one| self.is_promised(one));
        if counts(&second) && !counts(&first) { second } else { first.or(second) }
    }

    /// Returns true if `failure` stops the sweep over seeds: it violates a claimed requirement, and
    /// `keep_going` is off.
    pub fn ends_with(&self, failure: Option<&SweepViolation>) -> bool {
        !self.keep_going && failure.is_some_and(|failure| self.is_promised(failure))
    }

    /// Runs the sweep on `threads` threads and merges the results in seed order.
    pub fn run(&self) -> SweepResult {
        let (next, ceiling) = (AtomicU64::new(self.seeds.0), AtomicU64::new(u64::MAX));
        let chunks = Mutex::new(Vec::new());
        let determinism_error = Mutex::new(None);
        run_in_parallel(0..self.threads.max(1), |_| {
            self.work(&next, &ceiling, &chunks, &determinism_error)
        });
        let mut chunks: Vec<SeedChunk> =
            chunks.into_inner().unwrap_or_else(PoisonError::into_inner);
        chunks.sort_by_key(|chunk| chunk.from);
        let determinism_error =
            determinism_error.into_inner().unwrap_or_else(PoisonError::into_inner);
        let mut result = SweepResult {
            stats: SweepStats::default(),
            failure: None,
            next_seed: self.seeds.0,
            determinism_error,
        };
        for chunk in chunks {
            if chunk.from != result.next_seed {
                break;
            }
            result.stats.merge(&chunk.stats);
            result.next_seed = chunk.to;
            result.failure = self.worse_failure(result.failure, chunk.failure);
            if self.ends_with(result.failure.as_ref()) {
                break;
            }
        }
        result
    }

    fn work(
        &self,
        next: &AtomicU64,
        ceiling: &AtomicU64,
        chunks: &Mutex<Vec<SeedChunk>>,
        determinism_error: &Mutex<Option<String>>,
    ) {
        loop {
            let from = next.fetch_add(CHUNK, Ordering::Relaxed);
            let past = from >= self.seeds.1 || from > ceiling.load(Ordering::Relaxed);
            if past || self.progress.stop.load(Ordering::Relaxed) {
                return;
            }
            match self.chunk(from, self.seeds.1.min(from + CHUNK)) {
                Ok(chunk) => {
                    if let Some(failure) =
                        chunk.failure.as_ref().filter(|one| self.ends_with(Some(one)))
                    {
                        ceiling.fetch_min(failure.seed, Ordering::Relaxed);
                    }
                    self.progress.runs.fetch_add(chunk.to - from, Ordering::Relaxed);
                    if let Some(watcher) = self.progress.watcher.get() {
                        watcher(self.progress);
                    }
                    chunks.lock().unwrap_or_else(PoisonError::into_inner).push(chunk);
                }
                Err(text) => {
                    *determinism_error.lock().unwrap_or_else(PoisonError::into_inner) = Some(text);
                    return self.progress.stop.store(true, Ordering::Relaxed);
                }
            }
        }
    }

    fn chunk(&self, from: u64, to: u64) -> Result<SeedChunk, String> {
        let mut chunk = SeedChunk { from, to, stats: SweepStats::default(), failure: None };
        let chunk_budget = self.events_max.saturating_mul(CHUNK);
        for seed in from..to {
            let events_max = chunk_budget.saturating_sub(chunk.stats.events).min(EVENTS_MAX);
            if self.until.is_some_and(|until| Instant::now() >= until) {
                chunk.to = seed;
                break;
            }
            let plan = self.runner.plan(seed);
            let checked = match self.check_determinism {
                true => self.runner.check_determinism(&plan)?,
                false => self.runner.run_until(&plan, events_max.max(self.events_max), self.until),
            };
            chunk.stats.add_run(&checked.outcome);
            for (index, violation) in checked.violations {
                let name = self.requirements.get(index).copied().unwrap_or_default();
                chunk.stats.violations.entry(name.into()).or_insert((0, seed)).0 += 1;
                let failure = SweepViolation { seed, requirement: index, violation };
                chunk.failure = self.worse_failure(chunk.failure, Some(failure));
            }
            if self.ends_with(chunk.failure.as_ref()) {
                chunk.to = seed + 1;
                break;
            }
        }
        Ok(chunk)
    }
}
