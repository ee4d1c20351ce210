//! The definition of linearizability, tried out: every order of the operations, on plain values.

use quorate_history::{Call, History, Object, Operation, Value};

/// True if some order of `kept` explains all answers. The others may have happened at any time:
/// where a value that one of them wrote would help, it is there.
pub(crate) fn linearizable(history: &History, kept: &[usize]) -> bool {
    let all = &history.operations;
    let outside: Vec<&Operation> =
        (0..all.len()).filter(|at| !kept.contains(at)).map(|at| &all[at]).collect();
    let inside: Vec<&Operation> = kept.iter().map(|at| &all[*at]).collect();
    keys(&inside).into_iter().all(|key| {
        let mine = |one: &&Operation| one.key == key;
        let inside: Vec<&Operation> = inside.iter().copied().filter(mine).collect();
        let outside: Vec<&Operation> = outside.iter().copied().filter(mine).collect();
        let start = first(history.object);
        orders(history.object, &inside, &outside, &start, &mut vec![false; inside.len()])
    })
}

pub(crate) fn keys(operations: &[&Operation]) -> Vec<Option<Value>> {
    let mut keys: Vec<Option<Value>> = operations.iter().map(|one| one.key.clone()).collect();
    keys.sort();
    keys.dedup();
    keys
}

fn text(letters: &str) -> Value {
    Value::Text(letters.into())
}

pub(crate) fn first(object: Object) -> Value {
    match object {
        Object::Register | Object::Cas => Value::Nil,
        Object::Lock => Value::Bool(false),
        Object::Kv => text(""),
        Object::Log => Value::List(Vec::new()),
        _ => panic!("{object:?} is not tried here"),
    }
}

fn orders(
    object: Object,
    inside: &[&Operation],
    outside: &[&Operation],
    state: &Value,
    done: &mut [bool],
) -> bool {
    let left = |done: &[bool]| (0..inside.len()).filter(|at| !done[*at]).collect::<Vec<_>>();
    let owed = |at: &&usize| inside[**at].returned.is_some();
    if left(done).iter().find(owed).is_none() {
        return true;
    }
    for at in left(done) {
        let waits = |other: &usize| {
            inside[*other].returned.is_some_and(|returned| returned < inside[at].invoked)
        };
        if left(done).iter().any(waits) {
            continue;
        }
        let Some(next) = step(object, inside[at], outside, state) else { continue };
        done[at] = true;
        if orders(object, inside, outside, &next, done) {
            return true;
        }
        done[at] = false;
    }
    false
}

/// True if a value may be there, since an operation outside wrote it.
fn free(outside: &[&Operation], value: &Value) -> bool {
    outside.iter().any(|one| match &*one.call.name {
        "acquire" => *value == Value::Bool(true),
        "release" => *value == Value::Bool(false),
        _ => one.call.written() == Some(value),
    })
}

pub(crate) fn step(
    object: Object,
    one: &Operation,
    outside: &[&Operation],
    state: &Value,
) -> Option<Value> {
    let found = |value: &Value| value == state || free(outside, value);
    let plain = |value: &Value| match (object, value) {
        (Object::Kv, Value::Nil) => text(""),
        (Object::Log, Value::Nil) => Value::List(Vec::new()),
        _ => value.clone(),
    };
    let call = &one.call;
    match (&*call.name, call.swapped()) {
        ("read", _) if one.returned.is_none() => Some(state.clone()),
        ("read", _) => {
            let value = without(&plain(call.output.as_ref()?), outside);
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
                without(&Value::List(list), outside)
            }
            (_, value) => panic!("{value} cannot be appended to {state}"),
        }),
    }
}

/// A list without what operations outside appended.
fn without(value: &Value, outside: &[&Operation]) -> Value {
    let Value::List(parts) = value else { return value.clone() };
    let struck =
        |part: &&Value| outside.iter().any(|one| one.call == Call::append((*part).clone()));
    Value::List(parts.iter().filter(|part| !struck(part)).cloned().collect())
}
