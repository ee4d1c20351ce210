//! Locks, containers, counters and versions are judged as their definitions say, on small histories
//! drawn at random.

use quorate_history::transactions::{self, Level, Transactions};
use quorate_history::{
    Call, History, Initial, Limits, Object, Operation, Value, Verdict, judge, judge_from,
};

use crate::random::Draw;
use crate::{has_order, witness};

const SEEDS: u64 = 3000;

const OBJECTS: [Object; 11] = [
    Object::OwnedLock,
    Object::ReentrantLock,
    Object::FencedLock,
    Object::Semaphore,
    Object::Queue,
    Object::Bag,
    Object::Stack,
    Object::Set,
    Object::Counter,
    Object::Versioned,
    Object::Registers,
];

fn list(parts: &[Value]) -> Value {
    Value::List(parts.to_vec())
}

fn int(number: u64) -> Value {
    Value::Int(number as i64)
}

/// A state: some values, whatever they mean for an object.
type State = Vec<Value>;

/// All states that an operation can lead to, by the words of its definition.
fn next(object: Object, state: &State, one: &Operation) -> Vec<State> {
    let output = one.call.output.as_ref().filter(|_| one.returned.is_some());
    let says = |value: &Value| output.is_none_or(|output| output == value);
    let only = |fits: bool, next: State| if fits { vec![next] } else { Vec::new() };
    let input = &one.call.input;
    match (object, &*one.call.name) {
        // The holds of a lock, each by its owner, and behind them the last token.
        (Object::OwnedLock | Object::ReentrantLock, "acquire") => {
            let again = object == Object::ReentrantLock && state.contains(&one.process);
            only(
                state.is_empty() || again,
                [&state[..], std::slice::from_ref(&one.process)].concat(),
            )
        }
        (Object::OwnedLock | Object::ReentrantLock, _) => {
            only(state.last() == Some(&one.process), state[..state.len().max(1) - 1].to_vec())
        }
        (Object::FencedLock, name) => {
            let [held, token] = [0, 1].map(|at| state.get(at).cloned().unwrap_or(Value::Int(0)));
            let given = output.filter(|_| name == "acquire").cloned();
            let greater = given.as_ref().is_none_or(|given| *given > token);
            let is_held = int(u64::from(name == "acquire"));
            only(held != is_held && greater, vec![is_held, given.unwrap_or(token)])
        }
        // One permit, and those that were released in excess.
        (Object::Semaphore, name) => {
            let left = state.first().and_then(Value::as_int).unwrap_or(1);
            let left = if name == "acquire" { left - 1 } else { left + 1 };
            only(left >= 0, vec![Value::Int(left)])
        }
        (Object::Counter, name) => {
            let sum = state.first().and_then(Value::as_int).unwrap_or(0);
            match name {
                "add" => vec![vec![Value::Int(sum + input.as_int().unwrap_or(0))]],
                _ => only(says(&Value::Int(sum)), state.clone()),
            }
        }
        (Object::Versioned, _) => versioned(state, one, output),
        (Object::Registers, _) => registers(state, one, output),
        (Object::Set, _) => set(state, one, output),
        (_, "enqueue" | "push") => vec![[&state[..], std::slice::from_ref(input)].concat()],
        _ if state.is_empty() => only(says(&Value::Nil), Vec::new()),
        _ => {
            let places = match object {
                Object::Queue => 0..1,
                Object::Stack => state.len() - 1..state.len(),
                _ => 0..state.len(),
            };
            let without = |at: usize| [&state[..at], &state[at + 1..]].concat();
            places.filter(|at| says(&state[*at])).map(without).collect()
        }
    }
}

fn set(state: &State, one: &Operation, output: Option<&Value>) -> Vec<State> {
    let input = &one.call.input;
    let is_in = state.contains(input);
    let says = |value: &Value| output.is_none_or(|output| output == value);
    let mut next = state.clone();
    next.retain(|value| value != input);
    let fits = match &*one.call.name {
        "add" => {
            next.push(input.clone());
            next.sort();
            true
        }
        "remove" => says(&Value::Bool(is_in)) || says(&Value::Nil),
        "contains" => {
            next.clone_from(state);
            says(&Value::Bool(is_in))
        }
        _ => {
            next.clone_from(state);
            says(&Value::List(state.clone()))
        }
    };
    if fits { vec![next] } else { Vec::new() }
}

/// A version and a value. Each write adds one to the version.
fn versioned(state: &State, one: &Operation, output: Option<&Value>) -> Vec<State> {
    let now = if state.is_empty() { vec![int(0), Value::Nil] } else { state.clone() };
    let next = int(now[0].as_int().unwrap_or(0) as u64 + 1);
    let asked = &one.call.input.as_list().expect("a pair")[1];
    let (fits, after) = match (&*one.call.name, asked.as_list()) {
        ("read", _) => (output.is_none_or(|output| *output == list(&now)), now),
        ("cas", Some([old, new])) => (*old == now[1], vec![next.clone(), new.clone()]),
        _ => (true, vec![next.clone(), asked.clone()]),
    };
    let version = output.and_then(|output| Some(&output.as_list()?[0]));
    let is_right = one.call.name == "read" || version.is_none_or(|version| *version == next);
    if fits && is_right { vec![after] } else { Vec::new() }
}

/// The values of the registers 0 and 1.
fn registers(state: &State, one: &Operation, output: Option<&Value>) -> Vec<State> {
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

fn call(draw: &mut Draw, object: Object, fresh: u64) -> Call {
    let (first, small) = (draw.below(2) == 0, draw.below(3));
    let call = |name, input, output| Call { output: Some(output), ..Call::new(name, input) };
    match object {
        Object::OwnedLock | Object::ReentrantLock | Object::FencedLock | Object::Semaphore => {
            let token =
                if object == Object::FencedLock { int(1 + draw.below(4)) } else { Value::Nil };
            match first {
                true => call("acquire", Value::Nil, token),
                false => call("release", Value::Nil, Value::Nil),
            }
        }
        Object::Queue | Object::Bag | Object::Stack => {
            let is_stack = object == Object::Stack;
            // Half of the histories have each value once.
            let found = if small == 0 { Value::Nil } else { int(draw.below(4)) };
            match first {
                true => call(if is_stack { "push" } else { "enqueue" }, int(fresh), Value::Nil),
                false => call(if is_stack { "pop" } else { "dequeue" }, Value::Nil, found),
            }
        }
        Object::Set => match draw.below(5) {
            0 | 1 => call("add", int(fresh % 3), Value::Nil),
            2 => call("remove", int(small), Value::Bool(first)),
            3 => call("contains", int(small), Value::Bool(first)),
            _ => {
                let all = (0..3).filter(|_| draw.below(2) == 0).map(int);
                call("read", Value::Nil, Value::List(all.collect()))
            }
        },
        Object::Counter if first => call("add", Value::Int(small as i64 - 1), Value::Nil),
        Object::Counter => call("read", Value::Nil, Value::Int(draw.below(4) as i64 - 1)),
        Object::Versioned => {
            let version = int(draw.below(3) + u64::from(!first));
            let pair =
                |value: &Value| [Value::Nil, version.clone()].map(|it| list(&[it, value.clone()]));
            let (name, value) = match small {
                0 => ("write", int(draw.below(2))),
                1 => ("cas", list(&[int(draw.below(2)), int(draw.below(2))])),
                _ => ("read", if version == int(0) { Value::Nil } else { int(draw.below(2)) }),
            };
            let [input, output] = pair(&value);
            let input = if name == "read" { list(&[Value::Nil, Value::Nil]) } else { input };
            call(name, input, output)
        }
        _ => {
            let (mut asked, mut told) = (Vec::new(), Vec::new());
            for _ in 0..1 + draw.below(2) {
                let (key, value) = (int(draw.below(2)), int(draw.below(2)));
                let is_read = draw.below(2) == 0;
                let name = Value::Keyword(if is_read { "r" } else { "w" }.into());
                let found = if is_read && draw.below(3) == 0 { Value::Nil } else { value.clone() };
                let input = if is_read { Value::Nil } else { value };
                asked.push(list(&[name.clone(), key.clone(), input]));
                told.push(list(&[name, key, found]));
            }
            call("txn", Value::List(asked), Value::List(told))
        }
    }
}

/// A history of three processes. A process whose request is not answered asks nothing more.
fn drawn(seed: u64, object: Object, longest: u64) -> History {
    let mut draw = Draw::spread(seed);
    let count = 2 + draw.below(longest - 1) as usize;
    let (is_unique, mode) = (draw.below(2) == 0, draw.below(3));
    let mut operations: Vec<Operation> = Vec::new();
    let mut open: [Option<usize>; 3] = [None; 3];
    let mut processes = [0, 1, 2];
    let mut puts = 0;
    let mut place = 0;
    while operations.len() < count || open.iter().any(Option::is_some) {
        let slot = draw.below(3) as usize;
        if let Some(at) = open[slot].take() {
            if draw.below(6) > 0 {
                operations[at].returned = Some(place);
            } else {
                operations[at].call.output = None;
                processes[slot] += 3;
            }
        } else if operations.len() < count {
            open[slot] = Some(operations.len());
            let fresh = if is_unique { puts } else { draw.below(2) };
            // Some sets only grow, and some are not read as a whole.
            let fits = |call: &Call| match (object, mode) {
                (Object::Set, 0) => matches!(&*call.name, "add" | "read"),
                (Object::Set, 1) => call.name != "read",
                _ => true,
            };
            let mut call = || call(&mut draw, object, fresh);
            let call = std::iter::repeat_with(&mut call).find(fits).expect("it goes on");
            puts += u64::from(matches!(&*call.name, "enqueue" | "push" | "add"));
            let (process, key) = (Value::Int(processes[slot]), None);
            let (invoked, returned, line) = (place, None, place + 1);
            operations.push(Operation { process, key, call, invoked, returned, line });
        }
        place += 1;
    }
    History { object, operations, failed: Vec::new() }
}

fn is_strictly_serializable(history: &History) -> bool {
    let all = Transactions::of(history).expect("these are transactions");
    let initial = Initial::Value(Value::Nil);
    match transactions::judge(&all, Level::STRICT_SERIALIZABLE, &initial, Limits::NONE) {
        transactions::Verdict::Holds(_) => true,
        transactions::Verdict::Violated(_) => false,
        other => panic!("{other:?}"),
    }
}

#[test]
fn locks_containers_and_counters_are_judged_by_their_definitions() {
    for object in OBJECTS {
        let mut violated = 0;
        for seed in 1..=SEEDS {
            let longest = if object == Object::Versioned { 4 } else { 7 };
            let history = drawn(seed, object, longest);
            let all = &history.operations;
            let explained = has_order(all, &Vec::new(), &|state, one| next(object, state, one));
            let holds = match object {
                Object::Registers => is_strictly_serializable(&history),
                _ => witness(&history).is_none(),
            };
            assert_eq!(holds, explained, "{object:?} {seed}: {all:#?}");
            violated += u32::from(!explained);
        }
        let few = SEEDS as u32 / 20;
        let some = few..SEEDS as u32 - few;
        assert!(some.contains(&violated), "{object:?}: {violated} of {SEEDS} are violated");
    }
}

#[test]
fn containers_are_judged_by_their_values_as_by_a_search() {
    for object in [Object::Queue, Object::Bag, Object::Stack, Object::Set] {
        for seed in 1..=SEEDS {
            let history = drawn(seed, object, 16);
            let holds = judge(&history, Limits::NONE).verdict == Verdict::Holds;
            // With an element at first, which is taken out at once, only the search is left.
            let (put, first) = (Value::Int(-1), Initial::Value(Value::List(vec![Value::Int(-1)])));
            let call = match object {
                Object::Set => Call { output: Some(Value::Bool(true)), ..Call::new("remove", put) },
                Object::Stack => Call { output: Some(put), ..Call::new("pop", Value::Nil) },
                _ => Call { output: Some(put), ..Call::new("dequeue", Value::Nil) },
            };
            let take = Operation {
                process: Value::Nil,
                key: None,
                call,
                invoked: 0,
                returned: Some(1),
                line: 0,
            };
            let later = |one: &Operation| Operation {
                invoked: one.invoked + 2,
                returned: one.returned.map(|at| at + 2),
                ..one.clone()
            };
            let operations =
                [take].into_iter().chain(history.operations.iter().map(later)).collect();
            let searched =
                judge_from(&History { operations, ..history.clone() }, &first, Limits::NONE);
            assert_eq!(searched.defect, None);
            let found = searched.verdict == Verdict::Holds;
            assert_eq!(holds, found, "{object:?} {seed}: {:#?}", history.operations);
        }
    }
}

/// 50,000 values that go in, and come out in this order.
fn long(object: Object, out: impl Iterator<Item = u64>) -> History {
    let [put, take] =
        if object == Object::Stack { ["push", "pop"] } else { ["enqueue", "dequeue"] };
    let puts = (0..MANY).map(|value| Call::new(put, int(value)));
    let takes = out.map(|value| Call { output: Some(int(value)), ..Call::new(take, Value::Nil) });
    let operation = |(at, call): (u32, Call)| Operation {
        process: Value::Int(0),
        key: None,
        call,
        invoked: 2 * at,
        returned: Some(2 * at + 1),
        line: 1,
    };
    let operations = (0..).zip(puts.chain(takes)).map(operation).collect();
    History { object, operations, failed: Vec::new() }
}

const MANY: u64 = 50_000;

#[test]
fn long_queues_and_stacks_are_judged_without_a_search() {
    let limits = Limits { configurations: 1000, ..Limits::NONE };
    let judged = |history: &History| judge(history, limits).verdict;
    assert_eq!(judged(&long(Object::Queue, 0..MANY)), Verdict::Holds);
    assert_eq!(judged(&long(Object::Stack, (0..MANY).rev())), Verdict::Holds);
    let few = |history: &History| match judged(history) {
        Verdict::Violated(witness) => witness.operations.len(),
        verdict => panic!("{verdict:?}"),
    };
    let lost = |value: &u64| *value != 7;
    assert_eq!(few(&long(Object::Queue, (0..MANY).filter(lost))), 3, "a lost element");
    assert_eq!(few(&long(Object::Queue, (0..MANY).rev())), 4, "a wrong order");
    assert_eq!(few(&long(Object::Stack, 0..MANY)), 4, "a wrong order");
    assert_eq!(few(&long(Object::Bag, (0..MANY).chain([7]))), 2, "an element twice");
    assert_eq!(few(&long(Object::Bag, MANY..=MANY)), 1, "an element that nobody added");
}
