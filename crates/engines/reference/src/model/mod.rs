//! The reference checker: a naive, executable transcription of `docs/reference/fault-model.md`.
//!
//! It enumerates every schedule, fault and lie, and stores whole states in an exact set, without
//! any reduction. It uses the kernel to call handlers, and shares no code with the engines under
//! test.

mod check_parameters;
mod global_state;
mod liveness;
mod network_search;
mod process_step;
mod rounds_search;
mod verdict;

pub(crate) use check_parameters::product;
pub use check_parameters::{NetworkCheckParameters, ProcessFaultModel, RoundsCheckParameters};
pub use network_search::{NetworkStateSpace, network_runs};
pub use rounds_search::{SynchronousRunOutcomes, round_runs};
pub use verdict::{LivenessVerdict, ReachableOutcomes, RunOutcome, StateLimitExceeded, Verdict};
