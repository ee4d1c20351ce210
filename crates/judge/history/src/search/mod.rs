//! Searches for a linearization, first depth-first (Wing and Gong) and then by just-in-time
//! linearization (Lowe).
//!
//! An indeterminate operation need never take effect. Among those with the same effect, the
//! earliest invoked is always used first, so they form an equivalence class with a usage count. A
//! class is dropped once no remaining operation can observe it. A configuration is pruned if a
//! visited one differs only in having used fewer indeterminate operations.

mod depth_first;
mod indeterminate_classes;
mod just_in_time_linearization;
mod linearization_path_tree;
mod specification;
mod visited_configurations;

use depth_first::search_depth_first;
use just_in_time_linearization::search_just_in_time;
pub use specification::{
    LinearizationFailurePoint, LinearizationOutcome, RealTimeInterval, SequentialSpecification,
};
pub(crate) use specification::{UNOBSERVED_STATE, UNOBSERVED_TEXT};

use crate::limits::{Limits, StopReason};

/// Searches for a linearization of the operations `0..intervals.len()`. Adds the number of
/// configurations explored to `configurations`.
pub fn search(
    object: &mut dyn SequentialSpecification,
    intervals: &[RealTimeInterval],
    limits: Limits,
    configurations: &mut u64,
) -> LinearizationOutcome {
    // Try a bounded depth-first search first: it usually finds an existing linearization at once.
    let least = limits.depth_first_budget.saturating_mul(intervals.len() as u64);
    let most = least.saturating_mul(concurrency_factor(intervals)).min(limits.configurations);
    let probe = Limits { configurations: least.max(most), ..limits };
    let mut outcome = search_depth_first(object, intervals, probe, configurations);
    if let LinearizationOutcome::Stopped(StopReason::Configurations | StopReason::Memory) = outcome
    {
        outcome = search_just_in_time(object, intervals, limits, configurations)
            .unwrap_or_else(|| search_depth_first(object, intervals, limits, configurations));
    }
    outcome
}

/// Returns the factor, from 1 to 256, by which the depth-first search may run longer. The cost
/// of the other search is exponential in the concurrency, so the factor doubles with every two
/// operations beyond eight that are in flight on average.
fn concurrency_factor(intervals: &[RealTimeInterval]) -> u64 {
    let completed = || intervals.iter().filter_map(|one| Some((one.invoked, one.returned?)));
    let busy: u64 = completed().map(|(from, to)| u64::from(to.abs_diff(from))).sum();
    let span = completed().reduce(|all, one| (all.0.min(one.0), all.1.max(one.1)));
    let in_flight = busy / span.map_or(1, |(from, to)| u64::from(to.abs_diff(from)) + 1);
    1 << (in_flight.saturating_sub(8) / 2).min(8)
}
