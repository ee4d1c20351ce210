//! The results of a network search: statistics, counterexamples and coverage.

use std::io::ErrorKind;

use super::ballots::BallotFindings;
use super::bounds_hit::BoundsHit;
use super::run::MessagePassingRun;
use super::symmetry::SymmetryClasses;
use crate::inputs_and_results::StopReason;

/// Statistics of a breadth-first state-space search.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ExplorationStats {
    /// The number of distinct states; with symmetry reduction, the number of orbits.
    pub states: u64,
    /// The number of transitions explored, including self-loops, plus the number of initial states.
    pub transitions: u64,
    /// The number of states in which a run may end, because no event is obligatory.
    pub terminal_states: u64,
    /// The number of BFS layers explored, including that of the initial states.
    pub depth: u32,
    /// The number of states in the largest BFS layer that the search began to expand.
    pub frontier_max: u64,
    /// The bytes used by the visited set and the parent pointers.
    pub bytes: u64,
    /// The bytes of frontier states spilled to disk for lack of memory.
    pub spilled: u64,
}

/// A violated requirement, with a shortest run that violates it.
#[derive(Clone, Debug)]
pub struct Counterexample {
    /// The index of the violated requirement in the list of requirements that were checked.
    pub requirement: usize,
    /// True if the violation appears only when the run has finished, with no obligatory event left.
    /// It is false for a lasso.
    pub complete: bool,
    /// The run that violates the requirement.
    pub run: MessagePassingRun,
}

/// The result of model checking a protocol on a network.
#[derive(Clone, Debug, Default)]
pub struct SearchFindings {
    /// The reason why the search stopped early; `None` if it visited every state within the bounds.
    pub stopped: Option<StopReason>,
    /// The statistics of the search: the numbers of states and transitions, the depth and the
    /// memory use.
    pub explored: ExplorationStats,
    /// The work besides that of finding the states, in the unit of one state. Most of it is that of
    /// running the protocol's handlers and predicates.
    pub further_work: u64,
    /// The work of a search that was made to shorten the counterexamples, or that has found them.
    pub other_search_work: u64,
    /// The search bounds (timeouts, rounds or coin tosses) that truncated at least one run.
    pub cut_off: BoundsHit,
    /// One counterexample for each violated requirement, in the order of the requirements.
    pub counterexamples: Vec<Counterexample>,
    /// The requirements that a shorter run than their counterexample may violate: bit k stands for
    /// requirement k.
    pub maybe_not_shortest: u64,
    /// The protocol rules that fired in some run: bit k stands for rule k.
    pub fired_rules: u64,
    /// Those of the faults `crash`, `restart` and `lie` that the bounds allow, and that no run has.
    pub absent_faults: Vec<&'static str>,
    /// The requirements that some run exercised: bit k for requirement k. The others hold
    /// vacuously.
    pub tested: u64,
    /// The result of writing a checkpoint, if the search was interrupted and one was requested.
    /// None is written after a violation has been found.
    pub checkpoint_status: Option<CheckpointWriteResult>,
    /// True if the given checkpoint is incompatible with this program or with the other hosts'
    /// checkpoints, so that nothing was searched.
    pub checkpoint_rejected: bool,
    /// True if there may be infinite runs that were not checked. A liveness property may then fail
    /// even though it holds in every finite run.
    pub unchecked_cycles: bool,
    /// True if some delivery or timeout has more than one transition, because of random choices or
    /// coin tosses.
    pub is_randomised: bool,
    /// The statistics of the search for fair cycles, if it ran.
    pub liveness: Option<LivenessStats>,
    /// The requirements that impose liveness obligations: bit k for requirement k.
    pub liveness_requirements: u64,
    /// The liveness requirements that could be neither proved nor refuted, because on some infinite
    /// run the monitor keeps reporting only other processes and so hides whether a process's
    /// obligation is met: bit k for requirement k.
    pub inconclusive: u64,
    /// True if messages can be exchanged forever after GST while a timer is pending. The model
    /// never fires that timer, so the search misses how such runs continue and proves nothing.
    pub blocks_timers: bool,
    /// True if the requirements depend on the timestamps of inputs and outputs, of which the search
    /// models only the order.
    pub uses_timestamps: bool,
    /// True if some Byzantine process was able to send a message during the search, or was modelled
    /// by twins or as a recorder of signed messages.
    pub has_lies: bool,
    /// The sets of interchangeable processes and values that symmetry reduction used.
    pub symmetry: SymmetryClasses,
    /// An upper bound on the probability that a fingerprint collision caused a state to be omitted.
    pub collision_probability: f64,
    /// What a saturated search adds to this.
    pub saturation: Option<SaturationStats>,
    /// What a search for any number of ballots adds to that, unless it was stopped.
    pub ballots: Option<BallotFindings>,
}

/// The results of a saturated search. In its sets, bit k stands for requirement k.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct SaturationStats {
    /// The requirements that hold in every run within the bounds. It has not decided the others,
    /// unless they have a counterexample.
    pub holding: u64,
    /// The requirements that some facts violate, on links that lose, repeat and reorder.
    pub alarms: u64,
    /// Whether the bound on retries has ended a run.
    pub limits_retries: bool,
    /// Whether a requirement is monotone only by the word of its author.
    pub trusts_declaration: bool,

    /// The work, in the unit of its limit: about sixty million in a second.
    pub work: u64,
}

/// The size and completeness of the search for fair cycles.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LivenessStats {
    /// The reason why the liveness search stopped early; `None` if no limit stopped it.
    pub stopped: Option<StopReason>,
    /// The search bounds (timeouts, rounds or coin tosses) that truncated at least one run of the
    /// liveness search.
    pub cut_off: BoundsHit,
    /// True if the search covered the full fault model; false if, for example, it covered only runs
    /// without failures or message loss.
    pub covers_model: bool,
    /// The number of distinct states in the liveness search, which uses normalised round numbers
    /// and no partial-order reduction.
    pub states: u64,
    /// The number of transitions in the state graph that was searched for fair cycles.
    pub transitions: u64,
}

impl LivenessStats {
    /// Returns true if every fair infinite run was checked.
    pub fn is_complete(&self) -> bool {
        self.stopped.is_none() && !self.cut_off.any() && self.covers_model
    }
}

impl SearchFindings {
    /// Returns the bit set of liveness requirements that have no counterexample yet.
    pub(crate) fn open_liveness(&self) -> u64 {
        let violated =
            self.counterexamples.iter().fold(0u64, |set, one| set | 1 << one.requirement);
        self.liveness_requirements & !violated
    }
}

/// The result of writing a checkpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CheckpointWriteResult {
    /// The search's checkpoint file was written successfully.
    Written,
    /// Writing the checkpoint failed with this I/O error.
    Failed(ErrorKind),
}
