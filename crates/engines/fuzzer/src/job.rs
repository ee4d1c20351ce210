//! A job: a fixed amount of work on one configured protocol, by one method.

use quorate_kernel::Requirement;
use quorate_kernel::any::{AnyOutput, AnyProblem, AnyProtocol};
use quorate_simulator::{RunPlan, SimulationRunner, TypeErasedInstance};

/// The work of one event in the simulator, in units of a memoised step.
pub(crate) const EVENT_WORK: u64 = 4;

/// The largest number of events in one run of the simulator. A longer run is judged as a prefix.
pub(crate) const RUN_EVENTS_MAX: u64 = 100_000;

/// The time, in ticks, of a request that is made only once all faults have ended.
pub const AFTER_FAULTS: u64 = quorate_simulator::NEVER;

/// The work that minimising a run usually may take.
pub const MINIMISE_WORK: u64 = 5_000_000;

/// A search of one configured protocol. The same job always has the same result, unless it is
/// stopped.
pub struct Job<'a> {
    /// The protocol with its model, workload and requirements.
    pub instance: &'a TypeErasedInstance<'a>,
    /// The simulator of that instance.
    pub runner: &'a dyn SimulationRunner,
    /// The requirements whose violation counts: bit k stands for requirement k of the instance.
    pub judged: u64,
    /// What liveness presupposes. A run that violates it does not count as one that has recovered.
    pub precondition: Option<&'a Requirement<AnyProblem>>,
    /// The clients of a library, which test its liveness once the faults have ended.
    pub clients: Option<&'a dyn Clients>,
    /// The seed of all random choices.
    pub seed: u64,
    /// The work after which the job ends, in steps whose result is known. Such a step takes about
    /// 150 ns, with its share of everything else.
    pub work: u64,
    /// The time that a handler takes, as a multiple of that of one in Rust.
    pub handler_cost: u64,
    /// Whether the actions are the tasks of a library, which are usually done at once.
    pub has_tasks: bool,
    /// Whether the durations of timers are exact, so that those of one node fire in order. Only
    /// long runs keep to that.
    pub keeps_durations: bool,
    /// The work that minimising a run may take.
    pub minimise_work: u64,
    /// Returns the work that handlers have done elsewhere since its last call. An adapter does
    /// much for a step that is new to it, and nothing for any other.
    pub external_work: &'a dyn Fn() -> u64,
    /// Returns true if the job should end early. It is called about once in a millisecond.
    pub is_stopped: &'a dyn Fn() -> bool,
    /// Returns true if it is too late even to minimise a run that was found, or to finish one.
    pub is_overdue: &'a dyn Fn() -> bool,
}

/// What the fuzzer must know about the requests of a library, to judge whether it recovers.
pub trait Clients {
    /// Returns the least time for which they wait for the group to recover, in ticks.
    fn patience_ticks(&self) -> u64;

    /// Returns true for an output on which no safety requirement depends. It is observed only in a
    /// run whose faults have ended, because each change of the observations steers the searches.
    fn is_only_for_liveness(&self, output: &AnyOutput) -> bool;

    /// Returns the requests that a node in this state gets after the faults. Each is given by the
    /// results that the first choice of its step may have: bit k stands for result k. The first
    /// request is always made, and the others only until the group has recovered.
    fn probes(&self, node: &AnyProtocol, are_all_up: bool) -> Vec<u64>;
}

/// How a job searches. All but the first seven and the last search by views.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Method {
    /// The simulator's random runs, with seeds from that of the job on.
    RandomRuns,
    /// Short random walks with few timeouts and restarts. They judge only safety.
    Walks,
    /// Such walks with the group split in two halves. Each half hears one copy of each traitor.
    SplitBrain,
    /// Runs of a few scenes, which go on from kept states. They judge only safety.
    Scenes,
    /// The same with one client and no restarts. They prefer runs in which much is stored and
    /// little is decided, and keep old messages waiting.
    NarrowScenes,
    /// Long runs from the boot, with partitions that last. They judge only safety.
    LongRuns,
    /// Such runs, after which all faults end. They judge the liveness of a library too.
    Recovery {
        /// Whether up to f nodes may stay down.
        may_crash: bool,
    },
    /// It goes on from kept states, under a random mix of the model's faults.
    MixedFaults,
    /// It goes on from kept states, under few faults: late or lost kinds of message, and either
    /// twins or partitions.
    FewFaults,
    /// With twins, it repeats one policy under each leader.
    RepeatedPolicies,
    /// With twins, it looks for a fair run that repeats for ever without progress.
    FairRuns,
    /// It looks for a scheduler that prevents progress whatever the common coin shows. That needs
    /// an asynchronous system without traitors, and a protocol that is invariant in its rounds.
    CoinGame,
}

/// The kind of method that found a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FoundBy {
    /// The simulator's random run with the plan's seed. It has not been minimised.
    RandomRun,
    /// A random walk. It has been minimised.
    Walk,
    /// The search by scenes. It has been minimised.
    Scenes,
    /// A long run. It has been minimised, up to the end of its faults.
    LongRun,
    /// The search by views. Unless the run is endless, it has been minimised.
    Views,
    /// A scheduler that sees the common coin. From the cycle on, it has such a run for every
    /// sequence of coins.
    CoinGame,
}

/// A run that violates a requirement. The caller should validate it before it is shown.
#[derive(Clone, Debug)]
pub struct Finding {
    /// The run.
    pub plan: RunPlan,
    /// The index of the violated requirement.
    pub requirement: usize,
    /// The method that found it.
    pub found_by: FoundBy,
}

/// What a job found and covered.
#[derive(Clone, Debug, Default)]
pub struct JobResult {
    /// The first violation, at which the job ended.
    pub finding: Option<Finding>,
    /// The work that the job has done, in the unit of [`Job::work`].
    pub work: u64,
    /// The number of random runs.
    pub runs: u64,
    /// The number of views that were run.
    pub views: u64,
    /// The number of scenes that were run.
    pub scenes: u64,
    /// The number of long runs.
    pub long_runs: u64,
    /// The number of those in which the group has recovered: with all nodes up, and with some down.
    pub recoveries: [u64; 2],
    /// The number of those that took too many steps to tell, or were stuck only with some seeds.
    pub unfinished_recoveries: u64,
    /// The number of those that were still stuck when they were cut off before their bound.
    pub cut_off_recoveries: u64,
    /// The rules that fired: bit k stands for rule k.
    pub cited: u64,
}

impl std::fmt::Debug for Job<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Job").field("seed", &self.seed).field("work", &self.work).finish()
    }
}
