//! Tests of `Renamed`: permuting process ids and values in nested data.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use quorate_kernel::{Data, Process, ProcessSet, Renamed, Value, engine};

#[derive(Clone, Data)]
struct NestedTestState {
    leader: Process,
    heard: ProcessSet,
    votes: BTreeMap<Process, Option<Value>>,
    pairs: BTreeSet<(Process, u32)>,
    shared: Arc<[Value]>,
    notes: Vec<NestedTestEnum>,
}

#[derive(Clone, Data)]
enum NestedTestEnum {
    Nothing,
    Of(Process, Value),
    Because { of: Process },
}

#[test]
fn renaming_reaches_every_nested_field() {
    let state = |a: Process, b: Process, x: Value, y: Value| NestedTestState {
        leader: a,
        heard: [b].into_iter().collect(),
        votes: [(a, Some(x)), (b, None), (Process(5), Some(y))].into(),
        pairs: [(a, 1), (b, 0)].into(),
        shared: [x, y, Value(4), Value::BOTTOM].into(),
        notes: vec![
            NestedTestEnum::Nothing,
            NestedTestEnum::Of(a, y),
            NestedTestEnum::Because { of: b },
        ],
    };
    let (a, b) = (Process(1), Process(2));
    let names = [0, 2, 1].map(Process).to_vec();
    let by = engine::renaming(names, vec![Value(1), Value(0)]);
    let before = state(a, b, Value(0), Value(1));
    let mut after = before.clone();
    after.rename(&by);
    assert_eq!(after, state(b, a, Value(1), Value(0)));
    after.rename(&by);
    assert_eq!(after, before);
}

#[test]
fn a_list_indexed_by_process_is_permuted() {
    let by = engine::renaming([2, 0, 1].map(Process).to_vec(), Vec::new());
    let mut list = [0, 1, 2].map(Process).to_vec();
    by.by_process(&mut list);
    assert_eq!(list, [0, 1, 2].map(Process), "each entry is its own process, by its new name");
    let mut numbers = vec![10u32, 11, 12];
    by.by_process(&mut numbers);
    assert_eq!(numbers, [11, 12, 10]);
    let mut short = vec![10u32];
    by.by_process(&mut short);
    assert_eq!(short, [10], "a list that is not by process is left as it is");
}
