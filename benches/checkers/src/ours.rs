//! Runs the benchmark's models through Quorate's checker.

use quorate_checker::SearchProgress;
use quorate_checker::network::{SearchFindings, explore};

use crate::Counts;
use crate::models::paxos_register::Paxos;
use crate::models::{register, two_phase};

pub(crate) fn search(model: &str, size: u16) -> Option<Counts> {
    let found = match model {
        "two-phase" => explore(&two_phase::question(size), 1, &SearchProgress::default()),
        "paxos-register" => {
            explore(&register::question::<Paxos>(&3, size, false), 1, &SearchProgress::default())
        }
        _ => return None,
    };
    Some(counts(&found))
}

fn counts(found: &SearchFindings) -> Counts {
    assert!(found.stopped.is_none() && found.counterexamples.is_empty(), "every requirement holds");
    let explored = found.explored;
    (explored.states, explored.transitions, explored.depth.into())
}
