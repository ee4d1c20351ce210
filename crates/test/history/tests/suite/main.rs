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
use quorate_history::{judge, recording};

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
