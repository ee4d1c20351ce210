//! Brute-force checkers for sequential consistency and causal memory, as test oracles for small
//! histories.

use std::collections::BTreeMap;

use quorate_history::{History, ObjectType, Operation, Value};

use crate::brute_force;

type ValuesByKey = BTreeMap<Option<Value>, Value>;

/// Returns whether the operations `kept` have a legal order that respects program order. The others
/// may take effect at any time. An indeterminate operation follows the earlier operations of its
/// process, or never takes effect.
pub(crate) fn is_sequentially_consistent(history: &History, kept: &[usize]) -> bool {
    let all = &history.operations;
    let omitted: Vec<&Operation> =
        (0..all.len()).filter(|at| !kept.contains(at)).map(|at| &all[at]).collect();
    let inside: Vec<&Operation> = kept.iter().map(|at| &all[*at]).collect();
    let search = SequentialConsistencyOracle { object: history.object, inside, omitted };
    search.orders(&ValuesByKey::new(), &mut vec![false; kept.len()])
}

struct SequentialConsistencyOracle<'h> {
    object: ObjectType,
    inside: Vec<&'h Operation>,
    omitted: Vec<&'h Operation>,
}

impl SequentialConsistencyOracle<'_> {
    fn orders(&self, states: &ValuesByKey, done: &mut [bool]) -> bool {
        let left: Vec<usize> = (0..done.len()).filter(|at| !done[*at]).collect();
        let is_pending = |at: &usize| self.inside[*at].returned.is_some();
        if !left.iter().any(is_pending) {
            return true;
        }
        left.iter().any(|at| {
            let one = self.inside[*at];
            let comes_first = |other: &usize| {
                other < at && is_pending(other) && self.inside[*other].process == one.process
            };
            if left.iter().any(comes_first) {
                return false;
            }
            let Some(next) = self.step(one, states) else { return false };
            done[*at] = true;
            let found = self.orders(&next, done);
            done[*at] = false;
            found
        })
    }

    fn step(&self, one: &Operation, states: &ValuesByKey) -> Option<ValuesByKey> {
        let same_key = |other: &&&Operation| other.key == one.key;
        let omitted: Vec<&Operation> = self.omitted.iter().filter(same_key).copied().collect();
        let state = states.get(&one.key).cloned().unwrap_or_else(|| initial_state(self.object));
        let next = step(self.object, one, &omitted, &state)?;
        let mut states = states.clone();
        states.insert(one.key.clone(), next);
        Some(states)
    }
}

fn initial_state(object: ObjectType) -> Value {
    match object {
        ObjectType::Queue | ObjectType::Stack | ObjectType::Set => Value::List(Vec::new()),
        ObjectType::Counter => Value::Int(0),
        _ => brute_force::initial_state(object),
    }
}

fn step(
    object: ObjectType,
    one: &Operation,
    omitted: &[&Operation],
    state: &Value,
) -> Option<Value> {
    let call = &one.call;
    let returned = |result: &Value| call.output.as_ref().is_none_or(|output| output == result);
    let Value::List(held) = state else {
        return match (object, &call.input, state) {
            (ObjectType::Counter, Value::Int(by), Value::Int(number)) => {
                Some(Value::Int(number + by))
            }
            (ObjectType::Counter, ..) => returned(state).then(|| state.clone()),
            _ => brute_force::step(object, one, omitted, state),
        };
    };
    let mut held = held.clone();
    match (object, &*call.name) {
        (ObjectType::Set, "add") if held.contains(&call.input) => {}
        (_, "enqueue" | "push" | "add") => held.push(call.input.clone()),
        (_, "dequeue" | "pop") => {
            let at = if object == ObjectType::Queue { 0 } else { held.len().saturating_sub(1) };
            let taken = if held.is_empty() { Value::Nil } else { held.remove(at) };
            return returned(&taken).then_some(Value::List(held));
        }
        (ObjectType::Set, _) => {
            let is_in = Value::Bool(held.contains(&call.input));
            return returned(&is_in).then(|| state.clone());
        }
        _ => return brute_force::step(object, one, omitted, state),
    }
    Some(Value::List(held))
}

/// Returns whether a history of reads and writes satisfies causal memory: some reads-from relation
/// is acyclic together with program order, and each process has a legal order of its operations and
/// all writes that respects both.
pub(crate) fn is_causal(history: &History) -> bool {
    let all = &history.operations;
    let count = all.len();
    let mut order = vec![vec![false; count]; count];
    for (at, one) in all.iter().enumerate() {
        for (before, other) in all[..at].iter().enumerate() {
            order[before][at] = other.process == one.process && other.returned.is_some();
        }
    }
    let is_read = |at: &usize| all[*at].call.is_read() && all[*at].returned.is_some();
    let reads: Vec<usize> = (0..count).filter(is_read).collect();
    try_reads_from(history, &reads, &order)
}

/// Restricts a history to the operations `kept`. Each read of an omitted write gets its own
/// indeterminate copy of that write.
pub(crate) fn restrict_to(history: &History, kept: &[usize]) -> History {
    let all = &history.operations;
    let mut operations = Vec::new();
    for at in kept {
        let one = &all[*at];
        let seen = one.call.output.as_ref().filter(|_| one.call.is_read());
        let writes =
            |other: &usize| all[*other].key == one.key && all[*other].call.written() == seen;
        let write = (0..all.len()).find(|other| seen.is_some() && writes(other));
        if let Some(write) = write.filter(|write| !kept.contains(write)) {
            let process = Value::List(vec![Value::Int(*at as i64)]);
            operations.push(Operation { process, returned: None, ..all[write].clone() });
        }
        operations.push(one.clone());
    }
    History { operations, ..history.clone() }
}

/// Returns whether some choice of the write that each of the remaining `reads` observed makes the
/// history satisfy causal memory.
fn try_reads_from(history: &History, reads: &[usize], order: &[Vec<bool>]) -> bool {
    let all = &history.operations;
    let Some((read, rest)) = reads.split_first() else { return has_causal_views(history, order) };
    let (key, value) = (&all[*read].key, all[*read].call.output.as_ref());
    let writes = |at: &usize| all[*at].key == *key && all[*at].call.written() == value;
    if value == Some(&Value::Nil) && try_reads_from(history, rest, order) {
        return true;
    }
    (0..all.len()).filter(writes).any(|write| {
        let mut order = order.to_vec();
        order[write][*read] = true;
        try_reads_from(history, rest, &order)
    })
}

fn has_causal_views(history: &History, order: &[Vec<bool>]) -> bool {
    let all = &history.operations;
    let mut order = order.to_vec();
    for middle in 0..all.len() {
        for from in 0..all.len() {
            for to in 0..all.len() {
                order[from][to] |= order[from][middle] && order[middle][to];
            }
        }
    }
    let has_cycle = (0..all.len()).any(|at| order[at][at]);
    !has_cycle
        && all.iter().all(|of| {
            let is_in = |at: &usize| {
                let one = &all[*at];
                !one.call.is_read() || one.process == of.process && one.returned.is_some()
            };
            let mut left: Vec<usize> = (0..all.len()).filter(is_in).collect();
            has_legal_view(history, &order, &mut left, &ValuesByKey::new())
        })
}

fn has_legal_view(
    history: &History,
    order: &[Vec<bool>],
    left: &mut Vec<usize>,
    states: &ValuesByKey,
) -> bool {
    let first = Value::Nil;
    (0..left.len()).any(|position| {
        let at = left[position];
        if left.iter().any(|other| order[*other][at]) {
            return false;
        }
        let one = &history.operations[at];
        let mut next = states.clone();
        match one.call.written() {
            Some(value) => _ = next.insert(one.key.clone(), value.clone()),
            None if one.call.output.as_ref() != Some(next.get(&one.key).unwrap_or(&first)) => {
                return false;
            }
            None => {}
        }
        left.remove(position);
        let found = has_legal_view(history, order, left, &next);
        left.insert(position, at);
        found
    }) || left.is_empty()
}
