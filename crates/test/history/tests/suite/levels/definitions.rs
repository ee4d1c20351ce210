//! The definitions of sequential consistency and of causal memory, tried out on small histories.

use std::collections::BTreeMap;

use quorate_history::{History, Object, Operation, Value};

use crate::brute;

type States = BTreeMap<Option<Value>, Value>;

/// True if one order of `kept` that agrees with the order of each process explains all answers. The
/// others may have happened at any time. An operation without an answer comes after what its
/// process did before, or never.
pub(crate) fn sequential(history: &History, kept: &[usize]) -> bool {
    let all = &history.operations;
    let outside: Vec<&Operation> =
        (0..all.len()).filter(|at| !kept.contains(at)).map(|at| &all[at]).collect();
    let inside: Vec<&Operation> = kept.iter().map(|at| &all[*at]).collect();
    let search = Search { object: history.object, inside, outside };
    search.orders(&States::new(), &mut vec![false; kept.len()])
}

struct Search<'h> {
    object: Object,
    inside: Vec<&'h Operation>,
    outside: Vec<&'h Operation>,
}

impl Search<'_> {
    fn orders(&self, states: &States, done: &mut [bool]) -> bool {
        let left: Vec<usize> = (0..done.len()).filter(|at| !done[*at]).collect();
        let is_owed = |at: &usize| self.inside[*at].returned.is_some();
        if !left.iter().any(is_owed) {
            return true;
        }
        left.iter().any(|at| {
            let one = self.inside[*at];
            let comes_first = |other: &usize| {
                other < at && is_owed(other) && self.inside[*other].process == one.process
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

    fn step(&self, one: &Operation, states: &States) -> Option<States> {
        let same_key = |other: &&&Operation| other.key == one.key;
        let outside: Vec<&Operation> = self.outside.iter().filter(same_key).copied().collect();
        let state = states.get(&one.key).cloned().unwrap_or_else(|| first(self.object));
        let next = step(self.object, one, &outside, &state)?;
        let mut states = states.clone();
        states.insert(one.key.clone(), next);
        Some(states)
    }
}

fn first(object: Object) -> Value {
    match object {
        Object::Queue | Object::Stack | Object::Set => Value::List(Vec::new()),
        Object::Counter => Value::Int(0),
        _ => brute::first(object),
    }
}

fn step(object: Object, one: &Operation, outside: &[&Operation], state: &Value) -> Option<Value> {
    let call = &one.call;
    let gave = |answer: &Value| call.output.as_ref().is_none_or(|output| output == answer);
    let Value::List(held) = state else {
        return match (object, &call.input, state) {
            (Object::Counter, Value::Int(by), Value::Int(number)) => Some(Value::Int(number + by)),
            (Object::Counter, ..) => gave(state).then(|| state.clone()),
            _ => brute::step(object, one, outside, state),
        };
    };
    let mut held = held.clone();
    match (object, &*call.name) {
        (Object::Set, "add") if held.contains(&call.input) => {}
        (_, "enqueue" | "push" | "add") => held.push(call.input.clone()),
        (_, "dequeue" | "pop") => {
            let at = if object == Object::Queue { 0 } else { held.len().saturating_sub(1) };
            let taken = if held.is_empty() { Value::Nil } else { held.remove(at) };
            return gave(&taken).then_some(Value::List(held));
        }
        (Object::Set, _) => {
            let is_in = Value::Bool(held.contains(&call.input));
            return gave(&is_in).then(|| state.clone());
        }
        _ => return brute::step(object, one, outside, state),
    }
    Some(Value::List(held))
}

/// True if a history of reads and writes is causal: if there is a write for each read, so that with
/// the order of the processes there is no circle, and for each process an order of its operations
/// and all writes that agrees with both.
pub(crate) fn causal(history: &History) -> bool {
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
    writes_into(history, &reads, &order)
}

/// The history of some operations, where the others may have happened at any time: each read of
/// what one of them wrote has a write of its own.
pub(crate) fn alone(history: &History, kept: &[usize]) -> History {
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

/// Tries every write that each read can have seen.
fn writes_into(history: &History, reads: &[usize], order: &[Vec<bool>]) -> bool {
    let all = &history.operations;
    let Some((read, rest)) = reads.split_first() else { return explains(history, order) };
    let (key, value) = (&all[*read].key, all[*read].call.output.as_ref());
    let writes = |at: &usize| all[*at].key == *key && all[*at].call.written() == value;
    if value == Some(&Value::Nil) && writes_into(history, rest, order) {
        return true;
    }
    (0..all.len()).filter(writes).any(|write| {
        let mut order = order.to_vec();
        order[write][*read] = true;
        writes_into(history, rest, &order)
    })
}

fn explains(history: &History, order: &[Vec<bool>]) -> bool {
    let all = &history.operations;
    let mut order = order.to_vec();
    for middle in 0..all.len() {
        for from in 0..all.len() {
            for to in 0..all.len() {
                order[from][to] |= order[from][middle] && order[middle][to];
            }
        }
    }
    let is_circle = (0..all.len()).any(|at| order[at][at]);
    !is_circle
        && all.iter().all(|of| {
            let is_in = |at: &usize| {
                let one = &all[*at];
                !one.call.is_read() || one.process == of.process && one.returned.is_some()
            };
            let mut left: Vec<usize> = (0..all.len()).filter(is_in).collect();
            serial(history, &order, &mut left, &States::new())
        })
}

fn serial(history: &History, order: &[Vec<bool>], left: &mut Vec<usize>, states: &States) -> bool {
    let first = Value::Nil;
    (0..left.len()).any(|place| {
        let at = left[place];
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
        left.remove(place);
        let found = serial(history, order, left, &next);
        left.insert(place, at);
        found
    }) || left.is_empty()
}
