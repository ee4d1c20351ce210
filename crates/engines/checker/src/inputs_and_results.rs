//! Inputs and results of the synchronous model checker, and the resource limits and progress
//! counters of all searches.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;

use quorate_kernel::{ProcessSet, Requirement, RoundInput, Rounds};
use quorate_simulator::semantics::{FaultModel, FaultScript, RoundFault, RoundSetup};

/// A model-checking question for synchronous rounds: the set of runs, and the requirements to
/// check.
pub struct RoundsQuestion<'a, R: Rounds> {
    /// The process group, the protocol configuration and the number of rounds.
    pub arena: RoundSetup<'a, R>,
    /// The faults that the adversary may inject in the searched runs.
    pub model: FaultModel,
    /// Every input that a process may be given, by process; a single `None` for no input.
    pub inputs: Vec<Vec<Option<RoundInput<R>>>>,
    /// The only faulty set to search; `None` for every set that the fault model allows.
    pub faulty: Option<ProcessSet>,
    /// The requirements to check.
    pub requirements: Vec<Requirement<R::Problem>>,
    /// Enables symmetry reduction: of the combinations of faulty set and inputs that differ by a
    /// permutation of processes, only one is searched.
    pub symmetry: bool,
    /// The resource limits, such as time and memory, at which the search stops early.
    pub budget: SearchBudget,
}

impl<R: Rounds> std::fmt::Debug for RoundsQuestion<'_, R> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Question")
            .field("arena", &self.arena.group)
            .field("model", &self.model)
            .finish()
    }
}

/// The resource limits at which a search stops early.
#[derive(Clone, Copy, Debug)]
pub struct SearchBudget {
    /// The wall-clock time at which the search stops.
    pub deadline: Option<Instant>,
    /// The limit on work, which is the same on any machine and with any number of threads. In
    /// synchronous rounds it counts the steps of one pass, and on a network the states found.
    pub steps_max: Option<u64>,
    /// The further work after the first violation, to decide the other requirements. It has the
    /// unit of `steps_max`.
    pub after_violation: Option<u64>,
    /// The most transitions that the search for fair cycles on a network may follow.
    pub liveness_transitions: Option<u64>,
    /// The approximate memory limit for visited states, in bytes.
    pub memory_bytes: u64,
}

impl Default for SearchBudget {
    fn default() -> Self {
        Self {
            deadline: None,
            steps_max: None,
            after_violation: None,
            liveness_transitions: None,
            memory_bytes: 4 << 30,
        }
    }
}

/// The reason why a search stopped before it was done.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StopReason {
    /// The search stopped because its deadline or its step limit was reached.
    Time,
    /// The search was cancelled through [`SearchProgress::halt`].
    Halt,
    /// The search stopped because its memory limit was reached.
    Memory,
    /// Frontier states could not be spilled to disk or read back (network search only).
    Disk(std::io::ErrorKind),
    /// A host of a distributed search has exited or is unreachable.
    HostLost,
    /// The search is incomplete because a Byzantine process has more possible messages, or a step
    /// more random outcomes, than can be enumerated.
    EnumerationLimit,
    /// There are more than 65,535 combinations of inputs and faulty sets (network search only).
    TooManyInitialConfigs,
    /// Too many sets of processes may crash in one round to be enumerated (rounds only).
    TooManyCrashSets,
    /// A message or state has too many bit-flip patterns to enumerate.
    TooManyFlipPatterns,
    /// A process reaches too many states without sending anything new (saturated search only).
    TooManySilentSteps,
}

/// Progress counters and stop flags of a running search, shared with other threads.
#[derive(Debug, Default)]
pub struct SearchProgress {
    /// The number of cases (faulty set and input vector) searched so far.
    pub cases_done: AtomicU64,
    /// The number of states found so far.
    pub states: AtomicU64,
    /// The number of transitions explored so far.
    pub transitions: AtomicU64,
    /// The current BFS depth (network search only).
    pub depth: AtomicU64,
    /// The number of states waiting to be expanded (network search only).
    pub frontier: AtomicU64,
    /// The approximate memory use in bytes of a synchronous search: its interned values, and the
    /// visited states of the cases (faulty set and input vector) now being searched.
    pub bytes: AtomicU64,
    /// Set this flag to cancel the search.
    pub halt: AtomicBool,
    /// Set this flag to stop the search for lack of memory. The search only estimates its memory
    /// use; the operating system knows the true figure.
    pub memory_full: AtomicBool,
    /// A callback run whenever the search polls its limits, for platforms where no other thread can
    /// monitor progress.
    pub on_poll: OnceLock<fn(&Self)>,
}

impl SearchProgress {
    pub(crate) fn add(&self, counter: &AtomicU64, amount: u64) {
        counter.fetch_add(amount, Ordering::Relaxed);
    }

    /// Returns the reason to stop, if a stop flag is set or the deadline has passed.
    pub fn stop_reason(&self, deadline: Option<Instant>) -> Option<StopReason> {
        if let Some(on_poll) = self.on_poll.get() {
            on_poll(self);
        }
        if self.halt.load(Ordering::Relaxed) {
            return Some(StopReason::Halt);
        }
        if self.memory_full.load(Ordering::Relaxed) {
            return Some(StopReason::Memory);
        }
        deadline.filter(|deadline| Instant::now() >= *deadline).map(|_| StopReason::Time)
    }
}

/// The number of search steps between two checks of the deadline, the memory limit and the stop
/// flags.
const POLL_INTERVAL: u32 = 1024;

/// Polls the deadline, the step and memory limits and the stop flags once every `POLL_INTERVAL`
/// calls.
#[derive(Clone, Debug)]
pub(crate) struct LimitChecker<'q> {
    progress: &'q SearchProgress,
    deadline: Option<Instant>,
    /// The value of the shared counter of transitions at which the search stops.
    steps_end: u64,
    memory_bytes: u64,
    calls_since_poll: u32,
}

impl<'q> LimitChecker<'q> {
    pub(crate) fn new(progress: &'q SearchProgress, budget: &SearchBudget) -> Self {
        let SearchBudget { deadline, steps_max, memory_bytes, .. } = *budget;
        let before = progress.transitions.load(Ordering::Relaxed);
        let steps_end = steps_max.map_or(u64::MAX, |steps| before.saturating_add(steps));
        Self { progress, deadline, steps_end, memory_bytes, calls_since_poll: 0 }
    }

    /// Checks the deadline, the step and memory limits and the stop flags immediately, and fails if
    /// the search must stop.
    pub(crate) fn check_now(&mut self) -> Result<(), StopReason> {
        self.poll()
    }

    /// Counts one step, polls the limits if that is due, and fails if the search must stop.
    pub(crate) fn check(&mut self) -> Result<(), StopReason> {
        self.calls_since_poll += 1;
        if self.calls_since_poll < POLL_INTERVAL {
            return Ok(());
        }
        self.poll()
    }

    fn poll(&mut self) -> Result<(), StopReason> {
        self.progress.add(&self.progress.transitions, u64::from(self.calls_since_poll));
        self.calls_since_poll = 0;
        if let Some(stop) = self.progress.stop_reason(self.deadline) {
            return Err(stop);
        }
        if self.progress.transitions.load(Ordering::Relaxed) >= self.steps_end {
            return Err(StopReason::Time);
        }
        if self.progress.bytes.load(Ordering::Relaxed) > self.memory_bytes {
            return Err(StopReason::Memory);
        }
        Ok(())
    }
}

/// The numbers of runs, states and transitions that a search of a synchronous protocol covered.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RoundsSearchStats {
    /// The number of runs of the unreduced model that were covered; saturates.
    pub runs: u128,
    /// The number of pairs of a faulty set and an input vector that were searched.
    pub cases: u64,
    /// The number of pairs of a faulty set and an input vector that were covered, including those
    /// merged by symmetry reduction.
    pub cases_covered: u128,
    /// The number of distinct global states, summed over all rounds, faulty sets and input vectors.
    pub states: u64,
    /// The number of transitions explored.
    pub transitions: u64,
    /// The number of rounds in each run.
    pub depth: u16,
}

impl RoundsSearchStats {
    pub(crate) fn add(&mut self, other: &Self) {
        self.runs = self.runs.saturating_add(other.runs);
        self.cases += other.cases;
        self.cases_covered = self.cases_covered.saturating_add(other.cases_covered);
        self.states += other.states;
        self.transitions += other.transitions;
        self.depth = self.depth.max(other.depth);
    }
}

/// A violated requirement, with a counterexample that has the fewest faults.
#[derive(Clone, Debug)]
pub struct RoundsCounterexample<R: Rounds> {
    /// The index of the requirement in [`RoundsQuestion::requirements`].
    pub requirement: usize,
    /// The number of faults in the violating run with the fewest: crashes, Byzantine messages,
    /// omissions, losses and bit flips together.
    pub faults: u32,
    /// The number of messages lost because their senders crashed in mid-round.
    pub lost: u32,
    /// The number of searched runs that violate the requirement; saturates.
    pub runs: u128,
    /// The violating run with the fewest faults.
    pub run: ScriptedRun<R>,
}

/// The run that decides latest among those with a given number of failures.
#[derive(Clone, Debug)]
pub struct LatestDecidingRun<R: Rounds> {
    /// The number of processes that are faulty in this run.
    pub failures: u16,
    /// The round in which the last correct process decides.
    pub round: u16,
    /// A run in which the last correct process decides in round `round`, with as few faults as
    /// possible.
    pub run: ScriptedRun<R>,
}

/// A synchronous run, specified by its inputs and its fault script.
#[derive(Clone, Debug)]
pub struct ScriptedRun<R: Rounds> {
    /// The input of each process.
    pub inputs: Vec<Option<RoundInput<R>>>,
    /// The processes that are faulty from the start.
    pub faulty: ProcessSet,
    /// The faults to inject in each round.
    pub script: FaultScript<<R as Rounds>::Message>,
}

/// The result of model checking a synchronous protocol.
#[derive(Clone, Debug)]
pub struct RoundsSearchResult<R: Rounds> {
    /// The reason why the search stopped early; `None` if it covered every run within the bounds.
    pub stopped: Option<StopReason>,
    /// The numbers of runs, states and transitions explored.
    pub work: RoundsSearchStats,
    /// One counterexample for each violated requirement, in the order of the requirements.
    pub findings: Vec<RoundsCounterexample<R>>,
    /// The slowest runs in which all correct processes decide, by number of failures.
    pub slowest: Vec<LatestDecidingRun<R>>,
    /// The protocol rules that fired in some run: bit k stands for rule k.
    pub fired_rules: u64,
    /// The requirements that some run could have violated: bit k for requirement k. The others hold
    /// vacuously.
    pub tested: u64,
}

/// The cost of a run, ordered by the number of faults and then by messages lost in crashes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) struct FaultCost {
    pub(crate) faults: u32,
    pub(crate) lost: u32,
}

impl FaultCost {
    pub(crate) const FREE: Self = Self { faults: 0, lost: 0 };
    pub(crate) const FAULT: Self = Self { faults: 1, lost: 0 };
    pub(crate) const LOST: Self = Self { faults: 0, lost: 1 };

    pub(crate) fn plus(self, other: Self) -> Self {
        Self { faults: self.faults + other.faults, lost: self.lost + other.lost }
    }
}

/// A scripted fault for the message type of protocol `R`.
pub(crate) type RoundFaultOf<R> = RoundFault<<R as Rounds>::Message>;
