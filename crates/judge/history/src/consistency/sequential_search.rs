//! Depth-first search with memoisation for a legal total order that respects program order
//! (sequential consistency).

use crate::search::{IndeterminateOperationClass, Limits, StopReason, VisitedConfigurations};

/// A total order of operations that a backtracking search builds one step at a time.
pub(crate) trait TotalOrderBuilder {
    /// The choice of a next operation, with the data needed to undo it.
    type Step: Copy;

    /// Returns whether every required operation has been ordered.
    fn is_done(&self) -> bool;

    /// Appends the possible next steps; the last is tried first. Returns true if a single step is
    /// forced, because taking it rules out no solution.
    fn candidate_steps(&mut self, steps: &mut Vec<Self::Step>) -> bool;

    /// Appends the operation of `step` to the order.
    fn apply(&mut self, step: Self::Step);

    /// Returns the history index of the operation that `step` is about to append. Called once for
    /// each step of a complete order.
    fn operation(&mut self, step: Self::Step) -> usize;

    /// Removes the operation of `step` from the end of the order.
    fn undo(&mut self, step: Self::Step);

    /// Appends the memoisation key: everything that the remaining search depends on, except how
    /// many indeterminate operations of each equivalence class have been used.
    fn write_cache_key(&self, write_cache_key: &mut Vec<u32>);

    /// Returns the equivalence classes of indeterminate operations, which need not take effect.
    fn classes(&self) -> &[IndeterminateOperationClass] {
        &[]
    }

    /// Returns the memory that the partly built order uses, in bytes, which counts against the
    /// search's limit.
    fn bytes(&self) -> usize;
}

/// The outcome of checking a subset of operations for sequential or causal consistency.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum SubsetConsistencyVerdict {
    /// The checked operations satisfy the consistency model. Holds the legal orders that show this.
    Holds(ConsistencyProof),
    /// The checked operations have no legal order, so they violate the consistency model.
    Violated,
    /// The consistency check reached a time, memory or search limit without a verdict.
    Stopped(StopReason),
}

/// The legal orders that prove consistency, as lists of history indices.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum ConsistencyProof {
    /// Proof by one legal total order of the operations of all processes, as history indices.
    Sequence(Vec<usize>),
    /// Proof of causal memory: a legal order of operations for each reading process, which is
    /// identified by one of its reads, and the reads-from relation.
    Views(Vec<(usize, Vec<usize>)>, rustc_hash::FxHashMap<usize, usize>),
}

/// The number of search configurations explored between two checks of the time and memory limits.
const LIMIT_CHECK_INTERVAL: u64 = 64;

/// Searches for a legal order. Adds the number of configurations explored to `explored`; the limit
/// on configurations applies to this call alone.
pub(crate) fn search_order<W: TotalOrderBuilder>(
    builder: &mut W,
    limits: Limits,
    explored: &mut u64,
) -> SubsetConsistencyVerdict {
    let mut visited = VisitedConfigurations::default();
    let (mut steps, mut key): (Vec<W::Step>, Vec<u32>) = (Vec::new(), Vec::new());
    // The stack of steps taken, each with the offset in `steps` at which its alternatives start.
    let mut taken: Vec<(W::Step, usize)> = Vec::new();
    let mut base = 0;
    let mut count = 0;
    while !builder.is_done() {
        count += 1;
        *explored += 1;
        if count % LIMIT_CHECK_INTERVAL == 1 {
            let stack = steps.capacity() * size_of::<W::Step>()
                + taken.capacity() * size_of::<(W::Step, usize)>();
            if let Some(stop_reason) =
                limits.exceeded(count, stack + visited.bytes() + builder.bytes())
            {
                return SubsetConsistencyVerdict::Stopped(stop_reason);
            }
        }
        let is_forced = builder.candidate_steps(&mut steps);
        if !is_forced && steps.len() > base {
            key.clear();
            builder.write_cache_key(&mut key);
            if !visited.insert(&key, builder.classes(), 0) {
                steps.truncate(base);
            }
        }
        loop {
            if steps.len() > base
                && let Some(step) = steps.pop()
            {
                taken.push((step, base));
                base = steps.len();
                builder.apply(step);
                break;
            }
            let Some((step, before)) = taken.pop() else {
                return SubsetConsistencyVerdict::Violated;
            };
            builder.undo(step);
            base = before;
        }
    }
    taken.iter().rev().for_each(|(step, _)| builder.undo(*step));
    let again = |(step, _)| {
        let operation = builder.operation(step);
        builder.apply(step);
        operation
    };
    SubsetConsistencyVerdict::Holds(ConsistencyProof::Sequence(
        taken.into_iter().map(again).collect(),
    ))
}
