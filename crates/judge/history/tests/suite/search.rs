//! Tests the linearizability search on a custom non-deterministic specification: a bag that may
//! return any item.

use quorate_history::{
    Limits, LinearizationOutcome, RealTimeInterval, SequentialSpecification, search,
};

/// A bag of up to 32 items. `Ok` inserts an item, and `Err` removes any item and reports only
/// whether it is even, so a step can have several outcomes.
struct ParityBag(Vec<Result<u32, bool>>);

impl SequentialSpecification for ParityBag {
    fn initial_state(&self) -> u32 {
        0
    }

    fn step(&mut self, state: u32, operation: u32, next: &mut Vec<u32>) {
        match self.0[operation as usize] {
            Ok(item) => next.push(state | 1 << item),
            Err(even) => {
                let fits = |item: &u32| state & 1 << item != 0 && item.is_multiple_of(2) == even;
                next.extend((0..32).filter(fits).map(|item| state & !(1 << item)));
            }
        }
    }

    fn is_read_only(&self, _: u32) -> bool {
        false
    }

    fn class(&self, operation: u32) -> u64 {
        match self.0[operation as usize] {
            Ok(item) => u64::from(item),
            Err(even) => 100 + u64::from(even),
        }
    }

    fn matters_until(&self, _: u32) -> u32 {
        u32::MAX
    }
}

/// Returns `count` intervals that do not overlap.
fn serial_intervals(count: u32) -> Vec<RealTimeInterval> {
    (0..count).map(|at| RealTimeInterval { invoked: 2 * at, returned: Some(2 * at + 1) }).collect()
}

fn run(operations: &[Result<u32, bool>], spans: &[RealTimeInterval]) -> LinearizationOutcome {
    search(&mut ParityBag(operations.to_vec()), spans, Limits::NONE, &mut 0)
}

#[test]
fn non_deterministic_specifications_are_searched() {
    let all = [Ok(2), Ok(4), Ok(3), Err(true), Err(false), Err(true)];
    assert_eq!(
        run(&all, &serial_intervals(6)),
        LinearizationOutcome::Linearizable((0..6).collect())
    );
    let more = [&all[..], &[Err(true)]].concat();
    let LinearizationOutcome::NotLinearizable(failure) = run(&more, &serial_intervals(7)) else {
        panic!("there is no second even item")
    };
    assert_eq!(failure.position, 13);
    // An indeterminate insertion can supply the missing item.
    let with_put = [&[Ok(6)], &more[..]].concat();
    let mut spans = serial_intervals(8);
    spans[0].returned = None;
    assert!(matches!(run(&with_put, &spans), LinearizationOutcome::Linearizable(_)));
}
