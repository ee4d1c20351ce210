//! Verifies that an order of non-transactional operations proves linearizability or sequential
//! consistency, in linear time, and confirms small violations by brute force.

use rustc_hash::{FxHashMap, FxHashSet};

use super::sequential_specs::SequentialSpecState;
use crate::history::{History, Operation, OperationCall, REFUSED_CAS};
use crate::object_type::{InitialValue, ObjectType};
use crate::value::Value;

/// Verifies that `order` contains only operations of `indices`, none twice, and every completed one
/// except reads without a result. The order must also respect real-time precedence, or only program
/// order if `by_process`.
pub(crate) fn verify_precedence(
    all: &[Operation],
    indices: &[usize],
    order: &[usize],
    by_process: bool,
) -> Result<(), String> {
    let mut is_placed = vec![false; indices.len()];
    let mut latest: FxHashMap<Option<&Value>, u32> = FxHashMap::default();
    for at in order {
        let one = &all[*at];
        let is_new =
            indices.binary_search(at).is_ok_and(|at| !std::mem::replace(&mut is_placed[at], true));
        let latest = latest.entry(by_process.then_some(&one.process)).or_default();
        *latest = one.invoked.max(*latest);
        if !is_new || one.returned.is_some_and(|returned| returned < *latest) {
            return Err(format!("the operation of line {} comes twice, or too late", one.line));
        }
    }
    let is_required = |one: &Operation| {
        one.returned.is_some() && (one.call.output.is_some() || !one.call.is_read())
    };
    match indices
        .iter()
        .zip(is_placed)
        .find(|(at, is_placed)| !is_placed && is_required(&all[**at]))
    {
        Some((at, _)) => Err(format!("the operation of line {} is missing", all[*at].line)),
        None => Ok(()),
    }
}

/// Replays an order against the sequential specification.
fn replay(history: &History, initial: &InitialValue, order: &[usize]) -> Result<(), String> {
    let first = SequentialSpecState::initial(history.object, initial)
        .ok_or("the verifier has no specification of the object")?;
    let mut states: FxHashMap<Option<&Value>, SequentialSpecState<'_>> = FxHashMap::default();
    for one in order.iter().map(|at| &history.operations[*at]) {
        if !states
            .entry(one.key.as_ref())
            .or_insert_with(|| first.clone())
            .apply(history.object, one)
        {
            return Err(format!("the operation of line {} has an illegal result", one.line));
        }
    }
    Ok(())
}

/// Verifies that `order` is a linearization of the operations `indices`, which must be sorted.
pub(crate) fn verify_linearization(
    history: &History,
    initial: &InitialValue,
    indices: &[usize],
    order: &[usize],
) -> Result<(), String> {
    verify_precedence(&history.operations, indices, order, false)?;
    replay(history, initial, order)
}

/// Verifies that `order` is legal and respects program order, which proves sequential consistency.
pub(crate) fn verify_sequential_order(
    history: &History,
    initial: &InitialValue,
    indices: &[usize],
    order: &[usize],
) -> Result<(), String> {
    verify_precedence(&history.operations, indices, order, true)?;
    replay(history, initial, order)
}

/// The maximum number of steps of the brute-force search that confirms that a set of operations has
/// no legal order.
const MAX_STEPS: usize = 50_000;

/// Returns whether the operations `kept` have no legal order, even if `others` may take effect at
/// any time or never. Returns `None` if trying all orders takes too long, or if the verifier has no
/// specification of the object type. Orders must respect real time.
pub(crate) fn has_no_legal_order(
    history: &History,
    initial: &InitialValue,
    (kept, others): (&[usize], &[usize]),
) -> Option<bool> {
    let (object, all) = (history.object, &history.operations);
    let kept: Vec<&Operation> = kept.iter().map(|at| &all[*at]).collect();
    let key = |one: &Operation| kept.iter().position(|first| first.key == one.key);
    // Removing an initial element matters although no operation mentions it.
    let is_filled = initial.known().and_then(Value::as_list).is_some();
    let mut optional: FxHashMap<_, (Operation, usize)> = FxHashMap::default();
    for one in others.iter().map(|at| &all[*at]).filter(|one| {
        key(one).is_some() && (may_matter(object, one, &kept) || is_filled && !one.call.is_read())
    }) {
        let has_owner = matches!(object, ObjectType::OwnedLock | ObjectType::ReentrantLock);
        optional
            .entry((has_owner.then_some(&one.process), &one.key, &one.call))
            .or_insert_with(|| (relaxed(object, one), 0))
            .1 += 1;
    }
    let optional: Vec<(Operation, usize)> = optional.into_values().collect();
    let operations: Vec<&Operation> =
        kept.iter().copied().chain(optional.iter().map(|(one, _)| one)).collect();
    let remaining: Vec<usize> =
        kept.iter().map(|_| 1).chain(optional.iter().map(|(_, count)| *count)).collect();
    let keys: Vec<usize> = operations.iter().map(|one| key(one).unwrap_or(0)).collect();
    // A configuration holds the state of each key and the remaining uses of each operation.
    let mut next = vec![(
        vec![
            SequentialSpecState::initial(object, initial)?;
            keys.iter().max().map_or(0, |last| last + 1)
        ],
        remaining,
    )];
    let (mut seen, mut steps) = (FxHashSet::default(), 0);
    while let Some((states, remaining)) = next.pop() {
        let pending = kept
            .iter()
            .zip(&remaining)
            .filter(|(one, remaining)| **remaining > 0 && one.returned.is_some());
        let pending: Vec<&Operation> = pending.map(|(one, _)| *one).collect();
        if pending.is_empty() {
            return Some(false);
        }
        let is_blocked =
            |one: &Operation| pending.iter().any(|other| other.returned < Some(one.invoked));
        for (at, one) in
            operations.iter().enumerate().filter(|(at, one)| remaining[*at] > 0 && !is_blocked(one))
        {
            steps += operations.len().div_ceil(16);
            let (mut states, mut remaining) = (states.clone(), remaining.clone());
            remaining[at] -= 1;
            if steps > MAX_STEPS {
                return None;
            } else if states[keys[at]].apply(object, one)
                && seen.insert((states.clone(), remaining.clone()))
            {
                next.push((states, remaining));
            }
        }
    }
    Some(true)
}

/// Returns a copy of an operation that may take effect at any time or never. A compare-and-set
/// becomes an unconditional write, except on a versioned register.
fn relaxed(object: ObjectType, one: &Operation) -> Operation {
    let new = one.call.written().filter(|_| object != ObjectType::Versioned);
    let call = new.map_or_else(|| one.call.clone(), |new| OperationCall::write(new.clone()));
    Operation { call, invoked: 0, returned: None, ..one.clone() }
}

/// Returns whether the operation `one` could affect the results of the operations `kept`. It cannot
/// if it is read-only, or only writes a value that none of them mentions.
fn may_matter(object: ObjectType, one: &Operation, kept: &[&Operation]) -> bool {
    fn has(whole: &Value, part: &Value) -> bool {
        match (whole, part) {
            (Value::Text(whole), Value::Text(part)) => whole.contains(part),
            (Value::List(all) | Value::Set(all), _) => whole == part || all.contains(part),
            _ => whole == part,
        }
    }
    let value = match (&*one.call.name, object) {
        ("read" | "contains" | REFUSED_CAS, _) => return false,
        (_, ObjectType::Versioned | ObjectType::Counter | ObjectType::FetchAndAdd) => return true,
        ("write" | "cas", _) => one.call.written(),
        ("append" | "enqueue" | "push" | "add" | "remove", _) => Some(&one.call.input),
        ("dequeue" | "pop", _) => one.call.output.as_ref(),
        _ => None,
    };
    let is_empty = |value: &Value| *value == Value::Nil || value.as_name() == Some("");
    let mentions = |other: &&Operation, value| {
        other.call.name == REFUSED_CAS
            || other.call.output.iter().chain([&other.call.input]).any(|whole| has(whole, value))
    };
    value.is_none_or(|value| is_empty(value) || kept.iter().any(|other| mentions(other, value)))
}
