//! Compares the sequential and causal checkers with brute force on small random histories.

use quorate_history::{
    History, InitialValue, Limits, ObjectType, Operation, OperationCall, OperationConsistency,
    Value, Verdict, WitnessMinimality, check_consistency,
};

use crate::consistency::brute_force_oracles::{is_causal, is_sequentially_consistent, restrict_to};
use crate::random_linearizability::Xorshift;

const OBJECTS: [ObjectType; 9] = [
    ObjectType::Register,
    ObjectType::Cas,
    ObjectType::Kv,
    ObjectType::Log,
    ObjectType::Lock,
    ObjectType::Queue,
    ObjectType::Stack,
    ObjectType::Set,
    ObjectType::Counter,
];

fn number(rng: &mut Xorshift) -> Value {
    Value::Int(1 + rng.below(3) as i64)
}

fn completed_call(name: &'static str, input: Value, output: Value) -> OperationCall {
    OperationCall { output: Some(output), ..OperationCall::new(name, input) }
}

fn call(rng: &mut Xorshift, object: ObjectType) -> OperationCall {
    let value = number(rng);
    let is_first = rng.below(3) == 0;
    let seen = if is_first { Value::Nil } else { number(rng) };
    let strings = ["a", "b", "ab", "ba", ""];
    let mut text = |end| Value::Text(strings[rng.below(end) as usize].into());
    match (object, operation_kind(&value, &seen)) {
        (ObjectType::Kv, 0 | 1) => OperationCall::append(text(2)),
        (ObjectType::Kv, 2) => OperationCall::write(text(2)),
        (ObjectType::Kv, _) => OperationCall::read(Some(text(5))),
        (ObjectType::Log, 0..3) => OperationCall::append(value),
        (ObjectType::Log, _) => {
            let both = if is_first { vec![value] } else { vec![value, seen] };
            OperationCall::read(Some(Value::List(both)))
        }
        (ObjectType::Lock, 0..3) => OperationCall::new("acquire", Value::Nil),
        (ObjectType::Lock, _) => OperationCall::new("release", Value::Nil),
        (ObjectType::Queue, 0..3) => OperationCall::new("enqueue", value),
        (ObjectType::Queue, _) => completed_call("dequeue", Value::Nil, seen),
        (ObjectType::Stack, 0..3) => OperationCall::new("push", value),
        (ObjectType::Stack, _) => completed_call("pop", Value::Nil, seen),
        (ObjectType::Set, 0..2) => OperationCall::new("add", value),
        (ObjectType::Set, _) => completed_call("contains", value, Value::Bool(!is_first)),
        (ObjectType::Counter, 0..3) => OperationCall::new("add", value),
        (ObjectType::Counter, _) => {
            OperationCall::read(Some(if is_first { Value::Int(0) } else { value }))
        }
        (ObjectType::Cas, 0) => OperationCall::cas(seen, value),
        (_, 0..3) => OperationCall::write(value),
        _ => OperationCall::read(Some(seen)),
    }
}

/// Hashes two random values to a number from 0 to 5, which selects the kind of operation to
/// generate.
fn operation_kind(value: &Value, seen: &Value) -> i64 {
    let number = |value: &Value| value.as_int().unwrap_or(0);
    (number(value) * 4 + number(seen) * 7) % 6
}

/// Generates a history of up to seven operations by three processes on two keys. About one
/// operation in eight is indeterminate.
fn random_history(seed: u64, object: ObjectType) -> History {
    random_history_up_to(seed, object, 7)
}

fn random_history_up_to(seed: u64, object: ObjectType, max_operations: u64) -> History {
    let mut rng = Xorshift::from_seed(seed);
    let count = 2 + rng.below(max_operations - 1) as usize;
    let mut operations: Vec<Operation> = Vec::new();
    let mut open: [Option<usize>; 3] = [None; 3];
    let mut position = 0;
    while operations.len() < count || open.iter().any(Option::is_some) {
        let process = rng.below(3) as usize;
        if let Some(at) = open[process].take() {
            operations[at].returned = (rng.below(8) > 0).then_some(position);
            if operations[at].returned.is_none() {
                operations[at].call.output = None;
            }
        } else if operations.len() < count {
            open[process] = Some(operations.len());
            operations.push(Operation {
                process: Value::Int(process as i64),
                key: Some(Value::Int(rng.below(4) as i64 / 3)),
                call: call(&mut rng, object),
                invoked: position,
                returned: None,
                line: position + 1,
            });
        } else {
            continue;
        }
        position += 1;
    }
    History { object, operations, failed: Vec::new() }
}

/// Generates a register history in which no value is written twice, and each read returns a written
/// value or nil.
fn unique_value_history(seed: u64) -> History {
    unique_value_history_up_to(seed, 7)
}

fn unique_value_history_up_to(seed: u64, max_operations: u64) -> History {
    let mut history = random_history_up_to(seed, ObjectType::Register, max_operations);
    let mut rng = Xorshift(seed | 1);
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
        let seen = rng.below(4 * of_key.len() as u64 + 1) as usize;
        let seen = of_key.get(seen / 4).map_or(Value::Nil, |value| (*value).clone());
        one.call.output = one.returned.map(|_| seen);
    }
    history
}

fn verdict(history: &History, consistency: OperationConsistency) -> Verdict {
    check_consistency(history, consistency, &InitialValue::Default, Limits::NONE).result.verdict
}

#[test]
fn sequential_verdicts_match_brute_force() {
    for object in OBJECTS {
        let mut counts = [0, 0];
        for seed in 1..=3000 {
            let history = random_history(seed, object);
            let all: Vec<usize> = (0..history.operations.len()).collect();
            let holds = is_sequentially_consistent(&history, &all);
            let found = verdict(&history, OperationConsistency::Sequential) == Verdict::Holds;
            assert_eq!(found, holds, "{object:?} {seed}: {history:#?}");
            let linearizable =
                verdict(&history, OperationConsistency::Linearizable) == Verdict::Holds;
            assert!(holds || !linearizable, "{object:?} {seed}: {history:#?}");
            counts[0] += u32::from(!holds);
            counts[1] += u32::from(holds && !linearizable);
        }
        assert!((100..2900).contains(&counts[0]), "{object:?}: {counts:?}");
        assert!(counts[1] >= 20, "{object:?}: {counts:?}");
    }
}

#[test]
fn sequential_verdicts_for_unique_values_match_brute_force() {
    let mut violated = 0;
    for seed in 1..=20_000 {
        let history = unique_value_history(seed);
        let all: Vec<usize> = (0..history.operations.len()).collect();
        let holds = is_sequentially_consistent(&history, &all);
        let found = verdict(&history, OperationConsistency::Sequential) == Verdict::Holds;
        assert_eq!(found, holds, "{seed}: {history:#?}");
        violated += u32::from(!holds);
    }
    assert!((2000..18_000).contains(&violated), "{violated} are violated");
}

#[test]
fn causal_verdicts_for_unique_values_match_brute_force() {
    let (mut violated, mut only_causal) = (0, 0);
    for seed in 1..=20_000 {
        let history = unique_value_history(seed);
        let holds = is_causal(&history);
        let found = verdict(&history, OperationConsistency::Causal) == Verdict::Holds;
        assert_eq!(found, holds, "{seed}: {history:#?}");
        violated += u32::from(!holds);
        let is_sequential = verdict(&history, OperationConsistency::Sequential) == Verdict::Holds;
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
        let history = random_history(seed, ObjectType::Register);
        let holds = is_causal(&history);
        match verdict(&history, OperationConsistency::Causal) {
            Verdict::Inconclusive(_) => continue,
            found => assert_eq!(found == Verdict::Holds, holds, "{seed}: {history:#?}"),
        }
        decided[usize::from(holds)] += 1;
    }
    assert!(decided[0] > 500 && decided[1] > 500, "{decided:?}");
}

#[test]
fn sequential_consistency_witnesses_are_minimal() {
    for object in [ObjectType::Register, ObjectType::Cas, ObjectType::Lock, ObjectType::Log] {
        for seed in 1..=2000 {
            let history = if seed % 2 == 0 {
                unique_value_history(seed)
            } else {
                random_history(seed, object)
            };
            let Verdict::Violated(witness) = verdict(&history, OperationConsistency::Sequential)
            else {
                continue;
            };
            let indices = &witness.operations;
            assert_eq!(witness.minimality, WitnessMinimality::Minimal);
            let describe = || format!("{object:?} {seed}: {indices:?} of {history:#?}");
            assert!(!is_sequentially_consistent(&history, indices), "{}", describe());
            for left_out in indices {
                let rest: Vec<usize> =
                    indices.iter().copied().filter(|at| at != left_out).collect();
                assert!(
                    is_sequentially_consistent(&history, &rest),
                    "{left_out} in {}",
                    describe()
                );
            }
        }
    }
}

#[test]
fn causal_memory_witnesses_are_minimal() {
    for seed in 1..=4000 {
        let history = unique_value_history(seed);
        let Verdict::Violated(witness) = verdict(&history, OperationConsistency::Causal) else {
            continue;
        };
        let indices = &witness.operations;
        let describe = || format!("{seed}: {indices:?} of {history:#?}");
        assert!(!is_causal(&restrict_to(&history, indices)), "{}", describe());
        for left_out in indices {
            let rest: Vec<usize> = indices.iter().copied().filter(|at| at != left_out).collect();
            assert!(is_causal(&restrict_to(&history, &rest)), "{left_out} in {}", describe());
        }
    }
}

/// Converts a register history to versioned registers with nil versions. It has the same verdict,
/// but takes the generic search, which infers no order from reads.
fn versioned(mut history: History) -> History {
    let version = |value: Value| Value::List(vec![Value::Nil, value]);
    for Operation { call, .. } in &mut history.operations {
        call.input = version(call.input.clone());
        call.output = call.output.take().map(version);
    }
    History { object: ObjectType::Versioned, ..history }
}

#[test]
fn register_search_and_generic_search_agree() {
    let mut counts = [0, 0];
    for seed in 1..=6000 {
        let history = unique_value_history_up_to(seed, 14);
        let holds = verdict(&history, OperationConsistency::Sequential) == Verdict::Holds;
        let other = verdict(&versioned(history.clone()), OperationConsistency::Sequential);
        assert_eq!(holds, other == Verdict::Holds, "{seed}: {history:#?}");
        counts[usize::from(holds)] += 1;
    }
    assert!(counts[0] > 600 && counts[1] > 600, "{counts:?}");
}

/// Generates a queue history in which no element is enqueued twice.
fn unique_queue_history(seed: u64) -> History {
    let mut history = random_history(seed, ObjectType::Queue);
    let mut rng = Xorshift(seed | 1);
    let mut put: Vec<(Option<Value>, Value)> = Vec::new();
    for (number, one) in (10..).zip(&mut history.operations) {
        if one.call.name == "enqueue" {
            one.call.input = Value::Int(number);
            put.push((one.key.clone(), one.call.input.clone()));
        }
    }
    for one in history.operations.iter_mut().filter(|one| one.call.output.is_some()) {
        let of_key: Vec<usize> = (0..put.len()).filter(|at| put[*at].0 == one.key).collect();
        let taken = of_key.get(rng.below(of_key.len() as u64 + 1) as usize);
        one.call.output = Some(taken.map_or(Value::Nil, |at| put.remove(*at).1));
    }
    history
}

#[test]
fn sequential_verdicts_for_unique_queues_match_brute_force() {
    let mut counts = [0, 0];
    for seed in 1..=20_000 {
        let history = unique_queue_history(seed);
        let all: Vec<usize> = (0..history.operations.len()).collect();
        let holds = is_sequentially_consistent(&history, &all);
        let found = verdict(&history, OperationConsistency::Sequential) == Verdict::Holds;
        assert_eq!(found, holds, "{seed}: {history:#?}");
        counts[usize::from(holds)] += 1;
    }
    assert!(counts[0] > 2000 && counts[1] > 2000, "{counts:?}");
}
