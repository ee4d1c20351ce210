//! The search for a linearization, in two ways: in depth, and through time.
//!
//! An operation without an answer is never owed. Among those that do the same, the one that was
//! asked for first is always taken first, so they are one class with a count. A class is dropped
//! where nobody left could see what it does, and a configuration is not looked at if one was seen
//! that differs only in that it has used less.

mod depth;
mod frontier;
mod seen;
mod specification;
mod trails;

use depth::in_depth;
use frontier::follow;
pub(crate) use seen::Seen;
pub(crate) use specification::{Class, LOST, classes};
pub use specification::{Limits, Outcome, Span, Specification, Spent, Stuck};

/// Searches an order of the operations `0..spans.len()`. The count of configurations that were
/// looked at is added to `configurations`.
pub fn search(
    object: &mut dyn Specification,
    spans: &[Span],
    limits: Limits,
    configurations: &mut u64,
) -> Outcome {
    // In depth first: where there is an order, it is mostly found at once.
    let early =
        Limits { configurations: limits.early.saturating_mul(spans.len() as u64), ..limits };
    let mut outcome = in_depth(object, spans, early, configurations);
    if outcome == Outcome::Stopped(Spent::Configurations) {
        outcome = follow(object, spans, limits, configurations)
            .unwrap_or_else(|| in_depth(object, spans, limits, configurations));
    }
    outcome
}
