//! Integration tests of the history checker.

mod formats;
mod long_stacks;
mod recorded;
mod resource_limits;
mod search;
mod sequential;
mod simulated_store;
mod timeline_drawing;
mod transactions;
mod witnesses;
mod workloads;

use quorate_history::{
    ConsistencyCheckResult, History, HistoryError, Limits, ObjectType, Verdict, ViolationWitness,
};
use quorate_history::{check_linearizability, parse_events};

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
