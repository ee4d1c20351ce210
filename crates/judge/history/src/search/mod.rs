//! Searches for a linearization, first depth-first (Wing and Gong) and then by just-in-time
//! linearization (Lowe).
//!
//! An indeterminate operation need never take effect. Among those with the same effect, the
//! earliest invoked is always used first, so they form an equivalence class with a usage count. A
//! class is dropped once no remaining operation can observe it. A configuration is pruned if a
//! visited one differs only in having used fewer indeterminate operations.

mod depth_first;
mod just_in_time_linearization;
mod linearization_path_tree;
mod specification;
mod visited_configurations;

use depth_first::search_depth_first;
use just_in_time_linearization::search_just_in_time;
pub(crate) use specification::UNOBSERVED_STATE;
pub use specification::{
    Limits, LinearizationFailurePoint, LinearizationOutcome, RealTimeInterval,
    SequentialSpecification, StopReason,
};

/// Searches for a linearization of the operations `0..intervals.len()`. Adds the number of
/// configurations explored to `configurations`.
pub fn search(
    object: &mut dyn SequentialSpecification,
    intervals: &[RealTimeInterval],
    limits: Limits,
    configurations: &mut u64,
) -> LinearizationOutcome {
    // Try a bounded depth-first search first: it usually finds an existing linearization at once.
    let probe = Limits {
        configurations: limits.depth_first_budget.saturating_mul(intervals.len() as u64),
        ..limits
    };
    let mut outcome = search_depth_first(object, intervals, probe, configurations);
    if outcome == LinearizationOutcome::Stopped(StopReason::Configurations) {
        outcome = search_just_in_time(object, intervals, limits, configurations)
            .unwrap_or_else(|| search_depth_first(object, intervals, limits, configurations));
    }
    outcome
}
