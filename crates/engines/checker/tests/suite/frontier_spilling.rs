//! Tests that spilling the frontier to disk changes only the memory use of a search.

use quorate_checker::network::{NetworkQuestion, SearchFindings, explore};
use quorate_checker::{SearchProgress, StopReason};
use quorate_kernel::Protocol;
use quorate_seeds::size;

use crate::models::unreplicated_register::SingleCopy;
use crate::models::{paxos_commit, register, two_phase};

fn search<P: Protocol>(
    question: &mut NetworkQuestion<'_, P>,
    memory_bytes: u64,
    threads: usize,
) -> SearchFindings {
    question.budget.memory_bytes = memory_bytes;
    explore(question, threads, &SearchProgress::default())
}

fn summary(found: &SearchFindings) -> (u64, u64, u64, u32, u64, String) {
    let explored = found.explored;
    let counterexamples = format!("{:?}", found.counterexamples);
    let counts = (explored.states, explored.transitions, explored.terminal_states, explored.depth);
    (counts.0, counts.1, counts.2, counts.3, explored.frontier_max, counterexamples)
}

/// Returns approximately the smallest memory limit within which a search finishes, and its
/// findings.
fn search_with_least_memory<P: Protocol>(
    question: &mut NetworkQuestion<'_, P>,
    threads: usize,
) -> (u64, SearchFindings) {
    let mut memory_bytes = 1 << 17;
    loop {
        let found = search(question, memory_bytes, threads);
        match found.stopped {
            None => return (memory_bytes, found),
            stopped => assert_eq!(stopped, Some(StopReason::Memory)),
        }
        memory_bytes += memory_bytes / 4;
    }
}

#[test]
fn spilling_preserves_the_counts() {
    let plenty = search(&mut two_phase::question(7), 1 << 30, 1);
    assert_eq!(plenty.explored.spilled, 0);
    for threads in size(2, 1)..=2 {
        // Spilling starts at half of the memory limit. Each thread also holds the chunk that it
        // expands and the successors, about 2 MB, depending on thread scheduling.
        let memory_bytes = 2 * plenty.explored.bytes + threads as u64 * (2 << 20);
        let tight = search(&mut two_phase::question(7), memory_bytes, threads);
        assert_eq!(summary(&plenty), summary(&tight), "{:?}", tight.stopped);
        assert!(tight.explored.spilled > 1 << 16, "{:?}", tight.explored);
    }
}

#[test]
fn spilling_preserves_the_counterexample() {
    let mut question = register::question::<SingleCopy>(&2, 2, false);
    let plenty = search(&mut question, 1 << 30, 1);
    let (_, tight) = search_with_least_memory(&mut question, 1);
    assert_eq!(summary(&plenty), summary(&tight));
    assert!(tight.explored.spilled > 0, "{:?}", tight.explored);
    assert_eq!(tight.counterexamples.len(), 1);
}

#[test]
fn search_stops_if_spilling_is_not_enough() {
    let (memory_bytes, _) = search_with_least_memory(&mut paxos_commit::question(1), 1);
    let found = search(&mut paxos_commit::question(1), memory_bytes / 2, 1);
    assert_eq!(found.stopped, Some(StopReason::Memory));
}
