//! A brute-force linearizability checker that tries every order of the operations, as a test
//! oracle.

use quorate_history::{History, ObjectType, Operation, OperationCall, Value};

/// Returns whether the operations `kept` are linearizable. The others may take effect at any time,
/// so a value that they wrote is always readable.
pub(crate) fn is_linearizable(history: &History, kept: &[usize]) -> bool {
    let all = &history.operations;
    let omitted: Vec<&Operation> =
        (0..all.len()).filter(|at| !kept.contains(at)).map(|at| &all[at]).collect();
    let inside: Vec<&Operation> = kept.iter().map(|at| &all[*at]).collect();
    keys(&inside).into_iter().all(|key| {
        let mine = |one: &&Operation| one.key == key;
        let inside: Vec<&Operation> = inside.iter().copied().filter(mine).collect();
        let omitted: Vec<&Operation> = omitted.iter().copied().filter(mine).collect();
        let start = initial_state(history.object);
        has_linearization(history.object, &inside, &omitted, &start, &mut vec![false; inside.len()])
    })
}

pub(crate) fn keys(operations: &[&Operation]) -> Vec<Option<Value>> {
    let mut keys: Vec<Option<Value>> = operations.iter().map(|one| one.key.clone()).collect();
    keys.sort();
    keys.dedup();
    keys
}

fn text(content: &str) -> Value {
    Value::Text(content.into())
}

pub(crate) fn initial_state(object: ObjectType) -> Value {
    match object {
        ObjectType::Register | ObjectType::Cas => Value::Nil,
        ObjectType::Lock => Value::Bool(false),
        ObjectType::Kv => text(""),
        ObjectType::Log => Value::List(Vec::new()),
        _ => panic!("{object:?} is not tried here"),
    }
}

fn has_linearization(
    object: ObjectType,
    inside: &[&Operation],
    omitted: &[&Operation],
    state: &Value,
    done: &mut [bool],
) -> bool {
    let left = |done: &[bool]| (0..inside.len()).filter(|at| !done[*at]).collect::<Vec<_>>();
    let is_pending = |at: &&usize| inside[**at].returned.is_some();
    if left(done).iter().find(is_pending).is_none() {
        return true;
    }
    for at in left(done) {
        let waits = |other: &usize| {
            inside[*other].returned.is_some_and(|returned| returned < inside[at].invoked)
        };
        if left(done).iter().any(waits) {
            continue;
        }
        let Some(next) = step(object, inside[at], omitted, state) else { continue };
        done[at] = true;
        if has_linearization(object, inside, omitted, &next, done) {
            return true;
        }
        done[at] = false;
    }
    false
}

/// Returns whether one of the operations left out of the checked subhistory (`omitted`) wrote
/// `value`, which may then be read at any time.
fn is_written_by_omitted(omitted: &[&Operation], value: &Value) -> bool {
    omitted.iter().any(|one| match &*one.call.name {
        "acquire" => *value == Value::Bool(true),
        "release" => *value == Value::Bool(false),
        _ => one.call.written() == Some(value),
    })
}

pub(crate) fn step(
    object: ObjectType,
    one: &Operation,
    omitted: &[&Operation],
    state: &Value,
) -> Option<Value> {
    let found = |value: &Value| value == state || is_written_by_omitted(omitted, value);
    let plain = |value: &Value| match (object, value) {
        (ObjectType::Kv, Value::Nil) => text(""),
        (ObjectType::Log, Value::Nil) => Value::List(Vec::new()),
        _ => value.clone(),
    };
    let call = &one.call;
    match (&*call.name, call.cas_operands()) {
        ("read", _) if one.returned.is_none() => Some(state.clone()),
        ("read", _) => {
            let value = without_omitted_appends(&plain(call.output.as_ref()?), omitted);
            found(&value).then_some(value)
        }
        ("write", _) => Some(plain(&call.input)),
        (_, Some((old, new))) => found(&plain(old)).then(|| plain(new)),
        ("acquire", _) => found(&Value::Bool(false)).then_some(Value::Bool(true)),
        ("release", _) => found(&Value::Bool(true)).then_some(Value::Bool(false)),
        _ => Some(match (state, &call.input) {
            (Value::Text(before), Value::Text(more)) => text(&format!("{before}{more}")),
            (Value::List(before), value) => {
                let mut list = before.clone();
                list.push(value.clone());
                without_omitted_appends(&Value::List(list), omitted)
            }
            (_, value) => panic!("{value} cannot be appended to {state}"),
        }),
    }
}

/// Removes from a list the elements appended by the operations left out of the checked subhistory
/// (`omitted`).
fn without_omitted_appends(value: &Value, omitted: &[&Operation]) -> Value {
    let Value::List(parts) = value else { return value.clone() };
    let struck = |part: &&Value| {
        omitted.iter().any(|one| one.call == OperationCall::append((*part).clone()))
    };
    Value::List(parts.iter().filter(|part| !struck(part)).cloned().collect())
}
