//! An explicit-state model checker for message-passing protocols. It explores every interleaving of
//! deliveries, timeouts, crashes, restarts, message loss and duplication, bit flips and Byzantine
//! lies within stated bounds.

mod breadth_first_search;
mod explore;
mod global_state_encoding;
mod graph_search_limits;
mod instance_search;
mod learning_passes;
mod liveness;
mod model;
#[cfg(test)]
mod orbit_count_tests;
mod probabilities;
mod protocol;
mod question;
mod replay_plan;
mod saturation;
mod successors;

pub use self::breadth_first_search::checkpoint::{
    Checkpoint, CheckpointError, CheckpointFile, read_checkpoint,
};
pub use self::explore::{explore, explore_distributed, explore_with_checkpoint};
pub use self::liveness::bivalence::BivalentRun;
pub use self::model::search_cluster::DistributedSearchEndpoint;
pub use self::probabilities::decision_probability::{DecisionProbabilities, compute_probabilities};
pub use self::probabilities::fractions::{ExactProbability, RoundDecisionProbability};
pub use self::question::bounds_hit::BoundsHit;
pub use self::question::fairness::Fairness;
pub use self::question::findings::CheckpointWriteResult;

pub use self::model::zone::{Bound, Dbm};
pub use self::question::ballots::{
    BallotCertificate, BallotFindings, CertifiedDivision, Derivation, Obstacle, Reason, Unserved,
};
pub use self::question::findings::LivenessStats;
pub use self::question::findings::{
    Counterexample, ExplorationStats, SaturationStats, SearchFindings,
};
pub use self::question::run::{MessagePassingRun, RunEvent, RunStep, STEP_TICKS, StepEffects};
pub use self::question::scope::{
    ANY, Durations, InitialConfig, LOSSES_MAX, NetworkQuestion, PROCESSES_MAX, PersistentSets,
    ROUND_BEYOND_BOUNDS, RequestQueue, SearchScope, TIMER_RATIO_GROUP_MAX, TIMER_RATIO_MAX,
};
pub use self::question::symmetry::SymmetryClasses;
pub use self::question::termination::{
    RoundFault, RoundFaultKind, Stall, StallKind, Termination, TerminationObstacle,
    TerminationOptions,
};
pub use self::saturation::layers::BallotOptions;
pub use self::saturation::layers::verify::{RealBallotSearch, Rejection, VerifiedBallots};
pub use instance_search::{
    DEFAULT_TIMEOUTS, NetworkSearchOptions, NetworkSearchResult, ReplayableBivalentRun, all_inputs,
    decision_probabilities, find_bivalent_plan, find_stalls, prove_rotation, prove_termination,
    saturate_ballots, saturate_instance, search_instance, verify_ballots,
};
