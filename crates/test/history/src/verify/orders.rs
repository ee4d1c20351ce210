//! Checks orders of single operations in linear time, and tries every order of a few operations.

use rustc_hash::{FxHashMap, FxHashSet};

use super::objects::State;
use crate::history::{Call, History, Operation, REFUSED_CAS};
use crate::object::{Initial, Object};
use crate::value::Value;

/// Checks that an order has each answered one of some operations once, and nothing else twice, and
/// that none comes after one that began after its answer: of any process, or of its own.
pub(crate) fn times(
    all: &[Operation],
    some: &[usize],
    order: &[usize],
    by_process: bool,
) -> Result<(), String> {
    let mut is_placed = vec![false; some.len()];
    let mut latest: FxHashMap<Option<&Value>, u32> = FxHashMap::default();
    for at in order {
        let one = &all[*at];
        let is_new =
            some.binary_search(at).is_ok_and(|at| !std::mem::replace(&mut is_placed[at], true));
        let latest = latest.entry(by_process.then_some(&one.process)).or_default();
        *latest = one.invoked.max(*latest);
        if !is_new || one.returned.is_some_and(|returned| returned < *latest) {
            return Err(format!("the operation of line {} comes twice, or too late", one.line));
        }
    }
    let tells = |one: &Operation| {
        one.returned.is_some() && (one.call.output.is_some() || !one.call.is_read())
    };
    match some.iter().zip(is_placed).find(|(at, is_placed)| !is_placed && tells(&all[**at])) {
        Some((at, _)) => Err(format!("the operation of line {} is missing", all[*at].line)),
        None => Ok(()),
    }
}

/// Replays an order. An object without a specification here, which is etcd, is not replayed.
fn replay(history: &History, initial: &Initial, order: &[usize]) -> Result<(), String> {
    let Some(first) = State::first(history.object, initial) else { return Ok(()) };
    let mut states: FxHashMap<Option<&Value>, State<'_>> = FxHashMap::default();
    for one in order.iter().map(|at| &history.operations[*at]) {
        if !states
            .entry(one.key.as_ref())
            .or_insert_with(|| first.clone())
            .apply(history.object, one)
        {
            return Err(format!("the operation of line {} cannot have its answer", one.line));
        }
    }
    Ok(())
}

/// Checks a linearization of some operations, which are given by their places, in order.
pub(crate) fn linearization(
    history: &History,
    initial: &Initial,
    some: &[usize],
    order: &[usize],
) -> Result<(), String> {
    times(&history.operations, some, order, false)?;
    replay(history, initial, order)
}

/// Checks an order that shows sequential consistency.
pub(crate) fn sequence(
    history: &History,
    initial: &Initial,
    some: &[usize],
    order: &[usize],
) -> Result<(), String> {
    times(&history.operations, some, order, true)?;
    replay(history, initial, order)
}

/// Checks one process's view of causal memory. `sources` has the write that each read saw, and none
/// for the initial value. The view keeps the causal order, and explains the reads of the process.
pub(crate) fn causal_view(
    history: &History,
    initial: &Initial,
    some: &[usize],
    (process, order): (&Value, &[usize]),
    sources: &FxHashMap<usize, usize>,
) -> Result<(), String> {
    let all = &history.operations;
    times(all, some, order, true)?;
    let (mut placed, mut latest, mut own) =
        (FxHashSet::default(), FxHashMap::default(), Vec::new());
    for at in order {
        let (one, source) = (&all[*at], sources.get(at));
        let is_own = one.process == *process;
        if source.is_some_and(|source| !placed.contains(source))
            || one.call.is_read() && is_own && latest.get(&one.key) != source
        {
            return Err(format!("the read of line {} does not follow its write", one.line));
        }
        if !one.call.is_read() {
            placed.insert(*at);
            latest.insert(&one.key, *at);
        }
        own.extend((is_own || !one.call.is_read()).then_some(*at));
    }
    replay(history, initial, &own)
}

/// The most operations that are applied while every order is tried.
const STEPS_MAX: usize = 50_000;

/// Tries every order of `kept`, among which the operations `others` may take effect
/// at any time, or never. True if none explains their answers; nothing if that takes too long.
/// The orders keep real time, or `by_process` only the order of each process.
pub(crate) fn is_refuted(
    history: &History,
    initial: &Initial,
    (kept, others): (&[usize], &[usize]),
    by_process: bool,
) -> Option<bool> {
    let (object, all) = (history.object, &history.operations);
    let kept: Vec<&Operation> = kept.iter().map(|at| &all[*at]).collect();
    let key = |one: &Operation| kept.iter().position(|first| first.key == one.key);
    let mut free: FxHashMap<_, (Operation, usize)> = FxHashMap::default();
    for one in others
        .iter()
        .map(|at| &all[*at])
        .filter(|one| key(one).is_some() && may_matter(object, one, &kept))
    {
        let has_owner = matches!(object, Object::OwnedLock | Object::ReentrantLock);
        free.entry((has_owner.then_some(&one.process), &one.key, &one.call))
            .or_insert_with(|| (relaxed(object, one), 0))
            .1 += 1;
    }
    let free: Vec<(Operation, usize)> = free.into_values().collect();
    let operations: Vec<&Operation> =
        kept.iter().copied().chain(free.iter().map(|(one, _)| one)).collect();
    let left: Vec<usize> =
        kept.iter().map(|_| 1).chain(free.iter().map(|(_, count)| *count)).collect();
    let keys: Vec<usize> = operations.iter().map(|one| key(one).unwrap_or(0)).collect();
    // Each configuration has the state of each key, and how often each operation can still happen.
    let mut next = vec![(
        vec![State::first(object, initial)?; keys.iter().max().map_or(0, |last| last + 1)],
        left,
    )];
    let (mut seen, mut steps) = (FxHashSet::default(), 0);
    while let Some((states, left)) = next.pop() {
        let owed =
            kept.iter().zip(&left).filter(|(one, left)| **left > 0 && one.returned.is_some());
        let owed: Vec<&Operation> = owed.map(|(one, _)| *one).collect();
        if owed.is_empty() {
            return Some(false);
        }
        let waits = |one: &Operation| {
            owed.iter().any(|other| {
                other.returned < Some(one.invoked) && (!by_process || other.process == one.process)
            })
        };
        for (at, one) in
            operations.iter().enumerate().filter(|(at, one)| left[*at] > 0 && !waits(one))
        {
            steps += operations.len().div_ceil(16);
            let (mut states, mut left) = (states.clone(), left.clone());
            left[at] -= 1;
            if steps > STEPS_MAX {
                return None;
            } else if states[keys[at]].apply(object, one)
                && seen.insert((states.clone(), left.clone()))
            {
                next.push((states, left));
            }
        }
    }
    Some(true)
}

/// An operation that may take effect at any time. A compare-and-set then needs no old value.
fn relaxed(object: Object, one: &Operation) -> Operation {
    let new = one.call.written().filter(|_| object != Object::Versioned);
    let call = new.map_or_else(|| one.call.clone(), |new| Call::write(new.clone()));
    Operation { call, invoked: 0, returned: None, ..one.clone() }
}

/// False if an operation changes nothing, or only brings a value that none of `kept` has.
fn may_matter(object: Object, one: &Operation, kept: &[&Operation]) -> bool {
    fn has(whole: &Value, part: &Value) -> bool {
        match (whole, part) {
            (Value::Text(whole), Value::Text(part)) => whole.contains(part),
            (Value::List(all) | Value::Set(all), _) => whole == part || all.contains(part),
            _ => whole == part,
        }
    }
    let value = match (&*one.call.name, object) {
        ("read" | "contains" | REFUSED_CAS, _) => return false,
        (_, Object::Versioned | Object::Counter | Object::FetchAndAdd) => return true,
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
