//! Compares the models of locks, containers, counters and versioned registers with brute force on
//! small random histories.

use quorate_history::transactions::{self, IsolationLevel, Transactions};
use quorate_history::{
    History, InitialValue, Limits, ObjectType, Operation, OperationCall, Value, Verdict,
    check_linearizability,
};

use crate::random_linearizability::Xorshift;
use crate::{has_linearization, witness};

const SEEDS: u64 = 3000;

const OBJECTS: [ObjectType; 11] = [
    ObjectType::OwnedLock,
    ObjectType::ReentrantLock,
    ObjectType::FencedLock,
    ObjectType::Semaphore,
    ObjectType::Queue,
    ObjectType::Bag,
    ObjectType::Stack,
    ObjectType::Set,
    ObjectType::Counter,
    ObjectType::Versioned,
    ObjectType::Registers,
];

fn list(parts: &[Value]) -> Value {
    Value::List(parts.to_vec())
}

fn int(number: u64) -> Value {
    Value::Int(number as i64)
}

/// The state of any object, as a list of values whose meaning depends on the object type.
type ObjectState = Vec<Value>;

/// Returns all states that an operation can lead to, directly from the definition of the object
/// type.
fn next(object: ObjectType, state: &ObjectState, one: &Operation) -> Vec<ObjectState> {
    let output = one.call.output.as_ref().filter(|_| one.returned.is_some());
    let returned = |value: &Value| output.is_none_or(|output| output == value);
    let only = |fits: bool, next: ObjectState| if fits { vec![next] } else { Vec::new() };
    let input = &one.call.input;
    match (object, &*one.call.name) {
        // The state lists the owner once for each time that it holds the lock.
        (ObjectType::OwnedLock | ObjectType::ReentrantLock, "acquire") => {
            let again = object == ObjectType::ReentrantLock && state.contains(&one.process);
            only(
                state.is_empty() || again,
                [&state[..], std::slice::from_ref(&one.process)].concat(),
            )
        }
        (ObjectType::OwnedLock | ObjectType::ReentrantLock, _) => {
            only(state.last() == Some(&one.process), state[..state.len().max(1) - 1].to_vec())
        }
        (ObjectType::FencedLock, name) => {
            let [held, token] = [0, 1].map(|at| state.get(at).cloned().unwrap_or(Value::Int(0)));
            let given = output.filter(|_| name == "acquire").cloned();
            let greater = given.as_ref().is_none_or(|given| *given > token);
            let is_held = int(u64::from(name == "acquire"));
            only(held != is_held && greater, vec![is_held, given.unwrap_or(token)])
        }
        // The state is the number of free permits, initially 1.
        (ObjectType::Semaphore, name) => {
            let left = state.first().and_then(Value::as_int).unwrap_or(1);
            let left = if name == "acquire" { left - 1 } else { left + 1 };
            only(left >= 0, vec![Value::Int(left)])
        }
        (ObjectType::Counter, name) => {
            let sum = state.first().and_then(Value::as_int).unwrap_or(0);
            match name {
                "add" => vec![vec![Value::Int(sum + input.as_int().unwrap_or(0))]],
                _ => only(returned(&Value::Int(sum)), state.clone()),
            }
        }
        (ObjectType::Versioned, _) => versioned(state, one, output),
        (ObjectType::Registers, _) => registers(state, one, output),
        (ObjectType::Set, _) => set(state, one, output),
        (_, "enqueue" | "push") => vec![[&state[..], std::slice::from_ref(input)].concat()],
        _ if state.is_empty() => only(returned(&Value::Nil), Vec::new()),
        _ => {
            let candidates = match object {
                ObjectType::Queue => 0..1,
                ObjectType::Stack => state.len() - 1..state.len(),
                _ => 0..state.len(),
            };
            let without = |at: usize| [&state[..at], &state[at + 1..]].concat();
            candidates.filter(|at| returned(&state[*at])).map(without).collect()
        }
    }
}

fn set(state: &ObjectState, one: &Operation, output: Option<&Value>) -> Vec<ObjectState> {
    let input = &one.call.input;
    let is_in = state.contains(input);
    let returned = |value: &Value| output.is_none_or(|output| output == value);
    let mut next = state.clone();
    next.retain(|value| value != input);
    let fits = match &*one.call.name {
        "add" => {
            next.push(input.clone());
            next.sort();
            true
        }
        "remove" => returned(&Value::Bool(is_in)) || returned(&Value::Nil),
        "contains" => {
            next.clone_from(state);
            returned(&Value::Bool(is_in))
        }
        _ => {
            next.clone_from(state);
            returned(&Value::List(state.clone()))
        }
    };
    if fits { vec![next] } else { Vec::new() }
}

/// Returns the states of a versioned register after the operation `one`, or none if its result is
/// illegal. The state is a version and a value, and each write increments the version.
fn versioned(state: &ObjectState, one: &Operation, output: Option<&Value>) -> Vec<ObjectState> {
    let now = if state.is_empty() { vec![int(0), Value::Nil] } else { state.clone() };
    let next = int(now[0].as_int().unwrap_or(0) as u64 + 1);
    let argument = &one.call.input.as_list().expect("a pair")[1];
    let (fits, after) = match (&*one.call.name, argument.as_list()) {
        ("read", _) => (output.is_none_or(|output| *output == list(&now)), now),
        ("cas", Some([old, new])) => (*old == now[1], vec![next.clone(), new.clone()]),
        _ => (true, vec![next.clone(), argument.clone()]),
    };
    let version = output.and_then(|output| Some(&output.as_list()?[0]));
    let is_right = one.call.name == "read" || version.is_none_or(|version| *version == next);
    if fits && is_right { vec![after] } else { Vec::new() }
}

/// Returns the values of two registers after the transaction `one`, or no state if one of its reads
/// is illegal.
fn registers(state: &ObjectState, one: &Operation, output: Option<&Value>) -> Vec<ObjectState> {
    let mut now = if state.is_empty() { vec![Value::Nil, Value::Nil] } else { state.clone() };
    for step in output.unwrap_or(&one.call.input).as_list().expect("steps") {
        let [name, key, value] = step.as_list().expect("a step") else { panic!("{step}") };
        let at = key.as_int().expect("a register") as usize;
        if name.as_name() == Some("w") {
            now[at] = value.clone();
        } else if output.is_some() && now[at] != *value {
            return Vec::new();
        }
    }
    vec![now]
}

fn call(rng: &mut Xorshift, object: ObjectType, fresh: u64) -> OperationCall {
    let (first, small) = (rng.below(2) == 0, rng.below(3));
    let call = |name, input, output| OperationCall {
        output: Some(output),
        ..OperationCall::new(name, input)
    };
    match object {
        ObjectType::OwnedLock
        | ObjectType::ReentrantLock
        | ObjectType::FencedLock
        | ObjectType::Semaphore => {
            let token =
                if object == ObjectType::FencedLock { int(1 + rng.below(4)) } else { Value::Nil };
            match first {
                true => call("acquire", Value::Nil, token),
                false => call("release", Value::Nil, Value::Nil),
            }
        }
        ObjectType::Queue | ObjectType::Bag | ObjectType::Stack => {
            let is_stack = object == ObjectType::Stack;
            // In half of the histories, `fresh` is unique.
            let found = if small == 0 { Value::Nil } else { int(rng.below(4)) };
            match first {
                true => call(if is_stack { "push" } else { "enqueue" }, int(fresh), Value::Nil),
                false => call(if is_stack { "pop" } else { "dequeue" }, Value::Nil, found),
            }
        }
        ObjectType::Set => match rng.below(5) {
            0 | 1 => call("add", int(fresh % 3), Value::Nil),
            2 => call("remove", int(small), Value::Bool(first)),
            3 => call("contains", int(small), Value::Bool(first)),
            _ => {
                let all = (0..3).filter(|_| rng.below(2) == 0).map(int);
                call("read", Value::Nil, Value::List(all.collect()))
            }
        },
        ObjectType::Counter if first => call("add", Value::Int(small as i64 - 1), Value::Nil),
        ObjectType::Counter => call("read", Value::Nil, Value::Int(rng.below(4) as i64 - 1)),
        ObjectType::Versioned => {
            let version = int(rng.below(3) + u64::from(!first));
            let pair =
                |value: &Value| [Value::Nil, version.clone()].map(|it| list(&[it, value.clone()]));
            let (name, value) = match small {
                0 => ("write", int(rng.below(2))),
                1 => ("cas", list(&[int(rng.below(2)), int(rng.below(2))])),
                _ => ("read", if version == int(0) { Value::Nil } else { int(rng.below(2)) }),
            };
            let [input, output] = pair(&value);
            let input = if name == "read" { list(&[Value::Nil, Value::Nil]) } else { input };
            call(name, input, output)
        }
        _ => {
            let (mut argument, mut results) = (Vec::new(), Vec::new());
            for _ in 0..1 + rng.below(2) {
                let (key, value) = (int(rng.below(2)), int(rng.below(2)));
                let is_read = rng.below(2) == 0;
                let name = Value::Keyword(if is_read { "r" } else { "w" }.into());
                let found = if is_read && rng.below(3) == 0 { Value::Nil } else { value.clone() };
                let input = if is_read { Value::Nil } else { value };
                argument.push(list(&[name.clone(), key.clone(), input]));
                results.push(list(&[name, key, found]));
            }
            call("txn", Value::List(argument), Value::List(results))
        }
    }
}

/// Generates a history of three clients. After an indeterminate operation, a client continues as a
/// new process.
fn random_history(seed: u64, object: ObjectType, max_operations: u64) -> History {
    let mut rng = Xorshift::from_seed(seed);
    let count = 2 + rng.below(max_operations - 1) as usize;
    let (is_unique, mode) = (rng.below(2) == 0, rng.below(3));
    let mut operations: Vec<Operation> = Vec::new();
    let mut open: [Option<usize>; 3] = [None; 3];
    let mut processes = [0, 1, 2];
    let mut puts = 0;
    let mut position = 0;
    while operations.len() < count || open.iter().any(Option::is_some) {
        let slot = rng.below(3) as usize;
        if let Some(at) = open[slot].take() {
            if rng.below(6) > 0 {
                operations[at].returned = Some(position);
            } else {
                operations[at].call.output = None;
                processes[slot] += 3;
            }
        } else if operations.len() < count {
            open[slot] = Some(operations.len());
            let fresh = if is_unique { puts } else { rng.below(2) };
            // To cover both fast paths, some sets are grow-only and some are never read as a whole.
            let fits = |call: &OperationCall| match (object, mode) {
                (ObjectType::Set, 0) => matches!(&*call.name, "add" | "read"),
                (ObjectType::Set, 1) => call.name != "read",
                _ => true,
            };
            let mut call = || call(&mut rng, object, fresh);
            let call = std::iter::repeat_with(&mut call).find(fits).expect("it goes on");
            puts += u64::from(matches!(&*call.name, "enqueue" | "push" | "add"));
            let (process, key) = (Value::Int(processes[slot]), None);
            let (invoked, returned, line) = (position, None, position + 1);
            operations.push(Operation { process, key, call, invoked, returned, line });
        }
        position += 1;
    }
    History { object, operations, failed: Vec::new() }
}

fn is_strictly_serializable(history: &History) -> bool {
    let all = Transactions::of(history).expect("these are transactions");
    let initial = InitialValue::Value(Value::Nil);
    match transactions::check(&all, IsolationLevel::STRICT_SERIALIZABLE, &initial, Limits::NONE) {
        transactions::Verdict::Holds(_) => true,
        transactions::Verdict::Violated(_) => false,
        other => panic!("{other:?}"),
    }
}

#[test]
fn built_in_models_match_brute_force() {
    for object in OBJECTS {
        let mut violated = 0;
        for seed in 1..=SEEDS {
            let max_operations = if object == ObjectType::Versioned { 4 } else { 7 };
            let history = random_history(seed, object, max_operations);
            let all = &history.operations;
            let is_expected_to_hold =
                has_linearization(all, &Vec::new(), &|state, one| next(object, state, one));
            let holds = match object {
                ObjectType::Registers => is_strictly_serializable(&history),
                _ => witness(&history).is_none(),
            };
            assert_eq!(holds, is_expected_to_hold, "{object:?} {seed}: {all:#?}");
            violated += u32::from(!is_expected_to_hold);
        }
        let witness_size = SEEDS as u32 / 20;
        let some = witness_size..SEEDS as u32 - witness_size;
        assert!(some.contains(&violated), "{object:?}: {violated} of {SEEDS} are violated");
    }
}

/// Builds a stack history that inserts 50,000 values in ascending order and then removes
/// those in `out`.
fn long_history(out: impl Iterator<Item = u64>) -> History {
    let puts = (0..LONG_HISTORY_VALUES).map(|value| OperationCall::new("push", int(value)));
    let takes = out.map(|value| OperationCall {
        output: Some(int(value)),
        ..OperationCall::new("pop", Value::Nil)
    });
    let operation = |(at, call): (u32, OperationCall)| Operation {
        process: Value::Int(0),
        key: None,
        call,
        invoked: 2 * at,
        returned: Some(2 * at + 1),
        line: 1,
    };
    let operations = (0..).zip(puts.chain(takes)).map(operation).collect();
    History { object: ObjectType::Stack, operations, failed: Vec::new() }
}

const LONG_HISTORY_VALUES: u64 = 50_000;

#[test]
fn long_stacks_need_no_search() {
    let limits = Limits { configurations: 1000, ..Limits::NONE };
    let verdict_of = |history: &History| check_linearizability(history, limits).verdict;
    assert_eq!(verdict_of(&long_history((0..LONG_HISTORY_VALUES).rev())), Verdict::Holds);
    let witness_size = |history: &History| match verdict_of(history) {
        Verdict::Violated(witness) => witness.operations.len(),
        verdict => panic!("{verdict:?}"),
    };
    assert_eq!(witness_size(&long_history(0..LONG_HISTORY_VALUES)), 4, "a wrong order");
    assert_eq!(
        witness_size(&long_history((0..LONG_HISTORY_VALUES).rev().chain([7]))),
        2,
        "an element twice"
    );
    assert_eq!(
        witness_size(&long_history(LONG_HISTORY_VALUES..=LONG_HISTORY_VALUES)),
        1,
        "an element that nobody added"
    );
}
