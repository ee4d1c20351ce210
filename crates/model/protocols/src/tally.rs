//! Vote counting: the most frequent value and the strict majority.

use alloc::vec::Vec;

use quorate_kernel::{Domain, Value};

/// The largest domain whose values are counted in an array on the stack.
const STACK_COUNTERS: usize = 16;

/// Returns the most frequent value that lies in `domain` (the smallest on a tie) and its count, or
/// `None` if there is no such value.
pub(crate) fn most_frequent(
    values: impl Iterator<Item = Value>,
    domain: Domain,
) -> Option<(Value, u32)> {
    let valid = values.filter(|value| domain.contains(*value));
    if usize::from(domain.size) > STACK_COUNTERS {
        return most_frequent_sorted(valid.collect());
    }
    let mut counts = [0u32; STACK_COUNTERS];
    for value in valid {
        counts[usize::from(value.0)] += 1;
    }
    let mut best: Option<(Value, u32)> = None;
    for (value, &count) in domain.values().zip(&counts) {
        if count > best.map_or(0, |(_, most)| most) {
            best = Some((value, count));
        }
    }
    best
}

fn most_frequent_sorted(mut values: Vec<Value>) -> Option<(Value, u32)> {
    values.sort_unstable();
    let mut best: Option<(Value, u32)> = None;
    for run in values.chunk_by(|a, b| a == b) {
        let count = run.len() as u32;
        if count > best.map_or(0, |(_, most)| most) {
            best = Some((run[0], count));
        }
    }
    best
}

/// Returns the value that makes up more than half of `values`, if any.
///
/// This is the Boyer-Moore majority vote: cancelling pairs of different values leaves the only
/// candidate, which a second pass verifies.
pub(crate) fn majority(values: impl Iterator<Item = Value> + Clone) -> Option<Value> {
    let mut candidate = (Value::DEFAULT, 0u32);
    let mut all = 0u32;
    for value in values.clone() {
        all += 1;
        candidate = match candidate {
            (_, 0) => (value, 1),
            (held, lead) if held == value => (held, lead + 1),
            (held, lead) => (held, lead - 1),
        };
    }
    let held = values.filter(|value| *value == candidate.0).count() as u32;
    (2 * held > all).then_some(candidate.0)
}
