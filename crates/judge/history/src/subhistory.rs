//! The interface between the linearizability checker and the subhistory of one key.

use crate::limits::Limits;
use crate::search::{RealTimeInterval, SequentialSpecification};

/// The outcome of a linearizability check by a polynomial algorithm, without a search.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum FastLinearizabilityResult {
    /// No fast path applies, because values repeat or the history has unsupported operations.
    NotApplicable,
    /// The operations are linearizable in this order.
    Holds(Vec<u32>),
    /// This small, not necessarily minimal, set of operations is not linearizable.
    Violated(Vec<u32>),
    /// These operations are not linearizable, and the history is too long to shrink them by
    /// searching.
    ViolatedUnshrinkable(Vec<u32>),
}

/// The operations on one key, prepared for a linearizability search. They are numbered from 0 in
/// invocation order.
pub(crate) trait KeySubhistory {
    /// Returns the number of operations in this key's subhistory.
    fn count(&self) -> u32;

    /// Returns the index of `operation` in the whole history.
    fn history_index(&self, operation: u32) -> usize;

    /// Returns the interval from the invocation of `operation` to its completion.
    fn interval(&self, operation: u32) -> RealTimeInterval;

    /// Returns the operation whose completion has the event index `position`.
    fn completed_at(&self, position: u32) -> Option<u32> {
        (0..self.count()).find(|at| self.interval(*at).returned == Some(position))
    }

    /// Checks this key's operations for linearizability without a search, if their values allow it,
    /// for example by being unique.
    fn fast_path(&self, limits: Limits) -> FastLinearizabilityResult {
        let _ = limits;
        FastLinearizabilityResult::NotApplicable
    }

    /// Builds the search problem for the operations `kept`. The others may take effect at any time,
    /// or never.
    fn search_problem(&self, kept: &[u32]) -> LinearizationProblem<'_>;

    /// Builds the input of a linearizability search over all of this key's operations.
    fn full_problem(&self) -> LinearizationProblem<'_> {
        self.search_problem(&(0..self.count()).collect::<Vec<u32>>())
    }

    /// Returns the subhistory between two event indices, with an unknown initial state, and the
    /// number of operations already in flight at `from`. Those operations are numbered first.
    /// Returns `None` if the object type does not support this.
    fn window(&self, from: u32, until: u32) -> Option<(Box<dyn KeySubhistory + '_>, u32)> {
        let _ = (from, until);
        None
    }

    /// Returns whether two operations read or write a common value, which makes them likely to
    /// belong to the same violation.
    fn share_value(&self, one: u32, other: u32) -> bool;
}

/// Returns the operations `kept` with their intervals, followed by all others as indeterminate
/// operations that may take effect at any time.
pub(crate) fn with_omitted(
    intervals: &[RealTimeInterval],
    kept: &[u32],
) -> Vec<(u32, RealTimeInterval)> {
    let mut omitted = vec![true; intervals.len()];
    kept.iter().for_each(|at| omitted[*at as usize] = false);
    let omitted = (0..intervals.len() as u32).filter(|at| omitted[*at as usize]);
    let free = RealTimeInterval { invoked: 0, returned: None };
    let inside = kept.iter().map(|at| (*at, intervals[*at as usize]));
    inside.chain(omitted.map(|at| (at, free))).collect()
}

/// The input of a linearizability search: a sequential specification and the intervals of its
/// operations. If only a subset is checked, the other operations may be listed after it, as
/// indeterminate operations.
pub(crate) struct LinearizationProblem<'p> {
    pub(crate) object: Box<dyn SequentialSpecification + 'p>,
    pub(crate) intervals: Vec<RealTimeInterval>,
}

/// Merges linearizations of independent objects into one (Herlihy and Wing, TOPLAS 1990, theorem
/// 1). An operation's linearization point is the latest invocation up to it in its own order.
pub(crate) fn merge_linearizations<T: Copy>(
    orders: &[Vec<T>],
    invoked: impl Fn(T) -> u32,
) -> Vec<T> {
    let mut points = Vec::new();
    for order in orders {
        let mut point = 0;
        for operation in order {
            point = point.max(invoked(*operation));
            points.push((point, *operation));
        }
    }
    points.sort_by_key(|(point, _)| *point);
    points.into_iter().map(|(_, operation)| operation).collect()
}
