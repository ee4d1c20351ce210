//! Tests of the judge for histories.

mod brute;
mod drawing;
mod etcd;
mod formats;
mod levels;
mod limits;
mod mistakes;
mod objects;
mod questions;
mod random;
mod recorded;
mod revisions;
mod search;
mod spellings;
mod transactions;
mod witnesses;
mod workloads;

use quorate_history::{BadHistory, History, Judgement, Limits, Object, Verdict, Witness};
use quorate_history::{Operation, judge, recording};

fn read(text: &str, object: Option<Object>) -> Result<History, BadHistory> {
    History::new(recording(text, None)?, object)
}

/// Reads a history, which must be good.
fn history(text: &str) -> History {
    read(text, None).unwrap_or_else(|bad| panic!("{bad}"))
}

/// Judges without limits.
fn judged(text: &str, object: Option<Object>) -> Judgement {
    judge(&read(text, object).unwrap_or_else(|bad| panic!("{bad}")), Limits::NONE)
}

fn holds(text: &str) -> bool {
    judged(text, None).verdict == Verdict::Holds
}

fn witness(history: &History) -> Option<Witness> {
    match judge(history, Limits::NONE).verdict {
        Verdict::Violated(witness) => Some(witness),
        Verdict::Holds => None,
        Verdict::Inconclusive(spent) => panic!("no limit was set, and {spent:?} was spent"),
    }
}

/// The states that an operation can lead to from a state, with the answer that it gave.
type Next<'n, S> = &'n dyn Fn(&S, &Operation) -> Vec<S>;

/// Tries out the definition of linearizability: true if some order explains every answer.
fn has_order<S>(all: &[Operation], start: &S, next: Next<'_, S>) -> bool {
    completes(all, start, next, &mut vec![false; all.len()])
}

fn completes<S>(all: &[Operation], state: &S, next: Next<'_, S>, done: &mut [bool]) -> bool {
    let owed = |at: usize, done: &[bool]| !done[at] && all[at].returned.is_some();
    if !(0..all.len()).any(|at| owed(at, done)) {
        return true;
    }
    for (at, one) in all.iter().enumerate() {
        let waits = |other| owed(other, done) && all[other].returned < Some(one.invoked);
        if done[at] || (0..all.len()).any(waits) {
            continue;
        }
        done[at] = true;
        if next(state, one).iter().any(|after| completes(all, after, next, done)) {
            return true;
        }
        done[at] = false;
    }
    false
}
