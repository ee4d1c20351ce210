//! Tests the algorithm for stacks with unique values on histories that are too long for a search.

use quorate_history::{
    History, Limits, ObjectType, Operation, OperationCall, Value, Verdict, check_linearizability,
};
use quorate_seeds::size;

/// Builds a stack history that inserts many values in ascending order and then removes
/// those in `out`.
fn long_history(out: impl Iterator<Item = i64>) -> History {
    let puts = (0..count()).map(|value| OperationCall::new("push", Value::Int(value)));
    let takes = out.map(|value| OperationCall {
        output: Some(Value::Int(value)),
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

/// Returns the number of values that are pushed.
fn count() -> i64 {
    size(3_000, 50_000)
}

#[test]
fn long_stacks_need_no_search() {
    let limits = Limits { configurations: 1000, ..Limits::NONE };
    let verdict_of = |history: &History| check_linearizability(history, limits).verdict;
    assert_eq!(verdict_of(&long_history((0..count()).rev())), Verdict::Holds);
    let witness_size = |history: &History| match verdict_of(history) {
        Verdict::Violated(witness) => witness.operations.len(),
        verdict => panic!("{verdict:?}"),
    };
    assert_eq!(witness_size(&long_history(0..count())), 4, "a wrong order");
    assert_eq!(witness_size(&long_history((0..count()).rev().chain([7]))), 2, "an element twice");
    assert_eq!(witness_size(&long_history(count()..=count())), 1, "an element that nobody added");
}
