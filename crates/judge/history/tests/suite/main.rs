//! Integration tests of the history checker.

mod brute_force;
mod formats;
mod invalid_histories;
mod objects;
mod operation_notations;
mod queries;
mod random_linearizability;
mod recorded;
mod resource_limits;
mod search;
mod sequential;
mod timeline_drawing;
mod transactions;
mod witnesses;
mod workloads;

use quorate_history::{
    ConsistencyCheckResult, History, HistoryError, Limits, ObjectType, Verdict, ViolationWitness,
};
use quorate_history::{Operation, check_linearizability, parse_events};

fn read(text: &str, object: Option<ObjectType>) -> Result<History, HistoryError> {
    History::new(parse_events(text, None)?, object)
}

/// Parses a history, and panics if it is invalid.
fn history(text: &str) -> History {
    read(text, None).unwrap_or_else(|error| panic!("{error}"))
}

/// Checks the history in `text` for linearizability, without limits.
fn check_text(text: &str, object: Option<ObjectType>) -> ConsistencyCheckResult {
    check_linearizability(
        &read(text, object).unwrap_or_else(|error| panic!("{error}")),
        Limits::NONE,
    )
}

fn is_linearizable(text: &str) -> bool {
    check_text(text, None).verdict == Verdict::Holds
}

fn witness(history: &History) -> Option<ViolationWitness> {
    match check_linearizability(history, Limits::NONE).verdict {
        Verdict::Violated(witness) => Some(witness),
        Verdict::Holds => None,
        Verdict::Inconclusive(reason) => panic!("no limit was set, and {reason:?} was spent"),
    }
}

/// A sequential specification: the states that an operation, with its recorded result, can lead to
/// from a state.
type SequentialSpecFn<'n, S> = &'n dyn Fn(&S, &Operation) -> Vec<S>;

/// Decides linearizability by trying every order of the operations.
fn has_linearization<S>(all: &[Operation], start: &S, next: SequentialSpecFn<'_, S>) -> bool {
    extends_to_linearization(all, start, next, &mut vec![false; all.len()])
}

fn extends_to_linearization<S>(
    all: &[Operation],
    state: &S,
    next: SequentialSpecFn<'_, S>,
    done: &mut [bool],
) -> bool {
    let is_pending = |at: usize, done: &[bool]| !done[at] && all[at].returned.is_some();
    if !(0..all.len()).any(|at| is_pending(at, done)) {
        return true;
    }
    for (at, one) in all.iter().enumerate() {
        let waits = |other| is_pending(other, done) && all[other].returned < Some(one.invoked);
        if done[at] || (0..all.len()).any(waits) {
            continue;
        }
        done[at] = true;
        if next(state, one).iter().any(|after| extends_to_linearization(all, after, next, done)) {
            return true;
        }
        done[at] = false;
    }
    false
}
