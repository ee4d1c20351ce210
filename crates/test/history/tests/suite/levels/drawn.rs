//! Small histories drawn at random, judged as the definitions say.

use quorate_history::{
    Call, Consistency, History, Initial, Limits, Object, Operation, Shows, Value, Verdict, judge_at,
};

use crate::levels::definitions::{alone, causal, sequential};
use crate::random::Draw;

const OBJECTS: [Object; 9] = [
    Object::Register,
    Object::Cas,
    Object::Kv,
    Object::Log,
    Object::Lock,
    Object::Queue,
    Object::Stack,
    Object::Set,
    Object::Counter,
];

fn number(draw: &mut Draw) -> Value {
    Value::Int(1 + draw.below(3) as i64)
}

fn answered(name: &'static str, input: Value, output: Value) -> Call {
    Call { output: Some(output), ..Call::new(name, input) }
}

fn call(draw: &mut Draw, object: Object) -> Call {
    let value = number(draw);
    let is_first = draw.below(3) == 0;
    let seen = if is_first { Value::Nil } else { number(draw) };
    let letters = ["a", "b", "ab", "ba", ""];
    let mut text = |end| Value::Text(letters[draw.below(end) as usize].into());
    match (object, draw_kind(&value, &seen)) {
        (Object::Kv, 0 | 1) => Call::append(text(2)),
        (Object::Kv, 2) => Call::write(text(2)),
        (Object::Kv, _) => Call::read(Some(text(5))),
        (Object::Log, 0..3) => Call::append(value),
        (Object::Log, _) => {
            let both = if is_first { vec![value] } else { vec![value, seen] };
            Call::read(Some(Value::List(both)))
        }
        (Object::Lock, 0..3) => Call::new("acquire", Value::Nil),
        (Object::Lock, _) => Call::new("release", Value::Nil),
        (Object::Queue, 0..3) => Call::new("enqueue", value),
        (Object::Queue, _) => answered("dequeue", Value::Nil, seen),
        (Object::Stack, 0..3) => Call::new("push", value),
        (Object::Stack, _) => answered("pop", Value::Nil, seen),
        (Object::Set, 0..2) => Call::new("add", value),
        (Object::Set, _) => answered("contains", value, Value::Bool(!is_first)),
        (Object::Counter, 0..3) => Call::new("add", value),
        (Object::Counter, _) => Call::read(Some(if is_first { Value::Int(0) } else { value })),
        (Object::Cas, 0) => Call::cas(seen, value),
        (_, 0..3) => Call::write(value),
        _ => Call::read(Some(seen)),
    }
}

/// One of six kinds of operations, by the values.
fn draw_kind(value: &Value, seen: &Value) -> i64 {
    let number = |value: &Value| value.as_int().unwrap_or(0);
    (number(value) * 4 + number(seen) * 7) % 6
}

/// A history of up to seven operations of three processes on two keys; one in eight has no answer.
fn drawn(seed: u64, object: Object) -> History {
    drawn_of(seed, object, 7)
}

fn drawn_of(seed: u64, object: Object, longest: u64) -> History {
    let mut draw = Draw::spread(seed);
    let count = 2 + draw.below(longest - 1) as usize;
    let mut operations: Vec<Operation> = Vec::new();
    let mut open: [Option<usize>; 3] = [None; 3];
    let mut place = 0;
    while operations.len() < count || open.iter().any(Option::is_some) {
        let process = draw.below(3) as usize;
        if let Some(at) = open[process].take() {
            operations[at].returned = (draw.below(8) > 0).then_some(place);
            if operations[at].returned.is_none() {
                operations[at].call.output = None;
            }
        } else if operations.len() < count {
            open[process] = Some(operations.len());
            operations.push(Operation {
                process: Value::Int(process as i64),
                key: Some(Value::Int(draw.below(4) as i64 / 3)),
                call: call(&mut draw, object),
                invoked: place,
                returned: None,
                line: place + 1,
            });
        } else {
            continue;
        }
        place += 1;
    }
    History { object, operations, failed: Vec::new() }
}

/// The same history in which no value is written twice. Reads see one of those that were written.
fn unique(seed: u64) -> History {
    unique_of(seed, 7)
}

fn unique_of(seed: u64, longest: u64) -> History {
    let mut history = drawn_of(seed, Object::Register, longest);
    let mut draw = Draw(seed | 1);
    let mut written: Vec<(Option<Value>, Value)> = Vec::new();
    for (number, one) in (10..).zip(&mut history.operations) {
        if one.call.name == "write" {
            one.call.input = Value::Int(number);
            written.push((one.key.clone(), one.call.input.clone()));
        }
    }
    for one in history.operations.iter_mut().filter(|one| one.call.is_read()) {
        let of_key = written.iter().filter(|(key, _)| *key == one.key).map(|(_, value)| value);
        let of_key: Vec<&Value> = of_key.collect();
        let seen = draw.below(4 * of_key.len() as u64 + 1) as usize;
        let seen = of_key.get(seen / 4).map_or(Value::Nil, |value| (*value).clone());
        one.call.output = one.returned.map(|_| seen);
    }
    history
}

fn verdict(history: &History, consistency: Consistency) -> Verdict {
    judge_at(history, consistency, &Initial::Usual, Limits::NONE).judgement.verdict
}

#[test]
fn sequential_verdicts_are_those_of_the_definition() {
    for object in OBJECTS {
        let mut counts = [0, 0];
        for seed in 1..=3000 {
            let history = drawn(seed, object);
            let all: Vec<usize> = (0..history.operations.len()).collect();
            let holds = sequential(&history, &all);
            let found = verdict(&history, Consistency::Sequential) == Verdict::Holds;
            assert_eq!(found, holds, "{object:?} {seed}: {history:#?}");
            let linearizable = verdict(&history, Consistency::Linearizable) == Verdict::Holds;
            assert!(holds || !linearizable, "{object:?} {seed}: {history:#?}");
            counts[0] += u32::from(!holds);
            counts[1] += u32::from(holds && !linearizable);
        }
        assert!((100..2900).contains(&counts[0]), "{object:?}: {counts:?}");
        assert!(counts[1] >= 20, "{object:?}: {counts:?}");
    }
}

#[test]
fn sequential_verdicts_for_unique_values_are_those_of_the_definition() {
    let mut violated = 0;
    for seed in 1..=20_000 {
        let history = unique(seed);
        let all: Vec<usize> = (0..history.operations.len()).collect();
        let holds = sequential(&history, &all);
        let found = verdict(&history, Consistency::Sequential) == Verdict::Holds;
        assert_eq!(found, holds, "{seed}: {history:#?}");
        violated += u32::from(!holds);
    }
    assert!((2000..18_000).contains(&violated), "{violated} are violated");
}

#[test]
fn causal_verdicts_for_unique_values_are_those_of_the_definition() {
    let (mut violated, mut only_causal) = (0, 0);
    for seed in 1..=20_000 {
        let history = unique(seed);
        let holds = causal(&history);
        let found = verdict(&history, Consistency::Causal) == Verdict::Holds;
        assert_eq!(found, holds, "{seed}: {history:#?}");
        violated += u32::from(!holds);
        let is_sequential = verdict(&history, Consistency::Sequential) == Verdict::Holds;
        only_causal += u32::from(holds && !is_sequential);
        assert!(holds || !is_sequential, "{seed}: {history:#?}");
    }
    assert!((2000..18_000).contains(&violated), "{violated} are violated");
    assert!(only_causal > 20, "{only_causal} are causal and not sequential");
}

#[test]
fn causal_verdicts_for_values_written_twice_are_never_wrong() {
    let mut decided = [0, 0];
    for seed in 1..=6000 {
        let history = drawn(seed, Object::Register);
        let holds = causal(&history);
        match verdict(&history, Consistency::Causal) {
            Verdict::Inconclusive(_) => continue,
            found => assert_eq!(found == Verdict::Holds, holds, "{seed}: {history:#?}"),
        }
        decided[usize::from(holds)] += 1;
    }
    assert!(decided[0] > 500 && decided[1] > 500, "{decided:?}");
}

#[test]
fn witnesses_are_not_sequential_and_all_but_one_of_their_operations_are() {
    for object in [Object::Register, Object::Cas, Object::Lock, Object::Log] {
        for seed in 1..=2000 {
            let history = if seed % 2 == 0 { unique(seed) } else { drawn(seed, object) };
            let Verdict::Violated(witness) = verdict(&history, Consistency::Sequential) else {
                continue;
            };
            let of = &witness.operations;
            assert_eq!(witness.shows, Shows::Least);
            let shown = || format!("{object:?} {seed}: {of:?} of {history:#?}");
            assert!(!sequential(&history, of), "{}", shown());
            for left_out in of {
                let rest: Vec<usize> = of.iter().copied().filter(|at| at != left_out).collect();
                assert!(sequential(&history, &rest), "{left_out} in {}", shown());
            }
        }
    }
}

#[test]
fn witnesses_are_not_causal_and_all_but_one_of_their_operations_are() {
    for seed in 1..=4000 {
        let history = unique(seed);
        let Verdict::Violated(witness) = verdict(&history, Consistency::Causal) else { continue };
        let of = &witness.operations;
        let shown = || format!("{seed}: {of:?} of {history:#?}");
        assert!(!causal(&alone(&history, of)), "{}", shown());
        for left_out in of {
            let rest: Vec<usize> = of.iter().copied().filter(|at| at != left_out).collect();
            assert!(causal(&alone(&history, &rest)), "{left_out} in {}", shown());
        }
    }
}

/// The same registers with versions that are not checked: that is another object, and no order is
/// concluded from what was read.
fn versioned(mut history: History) -> History {
    let version = |value: Value| Value::List(vec![Value::Nil, value]);
    for Operation { call, .. } in &mut history.operations {
        call.input = version(call.input.clone());
        call.output = call.output.take().map(version);
    }
    History { object: Object::Versioned, ..history }
}

#[test]
fn both_ways_to_search_a_sequential_order_agree() {
    let mut counts = [0, 0];
    for seed in 1..=6000 {
        let history = unique_of(seed, 14);
        let holds = verdict(&history, Consistency::Sequential) == Verdict::Holds;
        let other = verdict(&versioned(history.clone()), Consistency::Sequential);
        assert_eq!(holds, other == Verdict::Holds, "{seed}: {history:#?}");
        counts[usize::from(holds)] += 1;
    }
    assert!(counts[0] > 600 && counts[1] > 600, "{counts:?}");
}

/// Queues in which no element is put in twice.
fn queues(seed: u64) -> History {
    let mut history = drawn(seed, Object::Queue);
    let mut draw = Draw(seed | 1);
    let mut put: Vec<(Option<Value>, Value)> = Vec::new();
    for (number, one) in (10..).zip(&mut history.operations) {
        if one.call.name == "enqueue" {
            one.call.input = Value::Int(number);
            put.push((one.key.clone(), one.call.input.clone()));
        }
    }
    for one in history.operations.iter_mut().filter(|one| one.call.output.is_some()) {
        let of_key: Vec<usize> = (0..put.len()).filter(|at| put[*at].0 == one.key).collect();
        let taken = of_key.get(draw.below(of_key.len() as u64 + 1) as usize);
        one.call.output = Some(taken.map_or(Value::Nil, |at| put.remove(*at).1));
    }
    history
}

#[test]
fn sequential_verdicts_for_queues_of_unique_elements_are_those_of_the_definition() {
    let mut counts = [0, 0];
    for seed in 1..=20_000 {
        let history = queues(seed);
        let all: Vec<usize> = (0..history.operations.len()).collect();
        let holds = sequential(&history, &all);
        let found = verdict(&history, Consistency::Sequential) == Verdict::Holds;
        assert_eq!(found, holds, "{seed}: {history:#?}");
        counts[usize::from(holds)] += 1;
    }
    assert!(counts[0] > 2000 && counts[1] > 2000, "{counts:?}");
}
