//! Compares the checker's state and transition counts with those published for TLC, SPIN and
//! Stateright.

use quorate_checker::SearchProgress;
use quorate_checker::network::{NetworkQuestion, SearchFindings, explore};
use quorate_kernel::Protocol;
use quorate_seeds::size;

use crate::models::abd::Abd;
use crate::models::paxos_register::Paxos;
use crate::models::unreplicated_register::SingleCopy;
use crate::models::{
    atomic_commit, centralised_paxos, diffusion_broadcast, nonblocking_commit, paxos, paxos_commit,
    register, tla_specs, two_phase,
};

fn search<P: Protocol>(question: &NetworkQuestion<'_, P>, threads: usize) -> SearchFindings {
    explore(question, threads, &SearchProgress::default())
}

fn counts(found: &SearchFindings) -> (u64, u64, u32) {
    assert_eq!(found.stopped, None, "the search must end");
    assert!(found.counterexamples.is_empty(), "every requirement holds");
    (found.explored.states, found.explored.transitions, found.explored.depth)
}

/// Compares the state and transition counts of two-phase commit with those of
/// `transaction_commit/TwoPhase` in tlaplus/Examples, on which TLC, SPIN and Stateright agree.
#[test]
fn two_phase_commit_has_its_published_counts() {
    for (managers, published) in
        [(3, (288, 1_146, 11)), (5, (8_832, 58_146, 17)), (7, (296_448, 2_744_706, 23))]
            .into_iter()
            .take(size(2, 3))
    {
        for threads in [1, 2] {
            let found = search(&two_phase::question(managers), threads);
            assert_eq!(counts(&found), published, "{managers} managers");
        }
    }
}

/// Compares the state count of two-phase commit with that in `konnov/protocols-made-fun`, which
/// publishes only the number of states.
#[test]
fn two_phase_commit_of_two_has_its_published_states() {
    assert_eq!(counts(&search(&two_phase::question(2), 1)).0, 56);
}

/// The counts are from tlaplus/Examples, `acp/ACP_SB`. TLC generates the abort decision once per no
/// vote, as the witness of a quantifier, whereas this model has one step. The correction counts the
/// states with two or three no votes: each no voter may have crashed, aborted, both or neither, and
/// each other participant may have crashed.
#[test]
fn atomic_commitment_has_its_published_counts() {
    let found = search(&atomic_commit::question(3), 1);
    let by_two = 3 * 4u64.pow(2) * 2;
    let by_three = 4u64.pow(3);
    assert_eq!(counts(&found), (54_944, 218_352 - by_two - 2 * by_three, 21));
}

/// Compares the state count of broadcast by diffusion with that of `bcastFolklore` in
/// tlaplus/Examples, with N = 4 and T = F = 1. There a step receives a set of messages and acts,
/// which is several steps here, so only the number of states is the same.
#[test]
fn message_diffusion_has_its_published_states() {
    assert_eq!(counts(&search(&diffusion_broadcast::question(4, 1), 2)).0, 501_552);
}

/// The count is from tlaplus/Examples, `nbacc_ray97` with N = 2. Its steps are coarser, so only the
/// number of states is comparable.
#[test]
fn nonblocking_commitment_has_its_published_states() {
    assert_eq!(counts(&search(&nonblocking_commit::question(2), 1)).0, 3_016);
}

/// The counts (distinct states, generated states, depth) are from tlaplus/Examples:
/// see `PUBLISHED`. TLC also counts stuttering steps, and evaluates an action once per witness of
/// its guards. The three largest models have their own tests.
#[test]
fn shared_memory_models_have_their_published_counts() {
    assert_shared_memory_counts(0..size(10_000, 100_000));
}

#[test]
#[ignore = "slow: almost eight million transitions"]
fn folklore_broadcast_has_its_published_counts() {
    assert_shared_memory_counts(100_000..1_000_000);
}

#[test]
#[ignore = "slow: two million states"]
fn one_step_consensus_has_its_published_counts() {
    assert_shared_memory_counts(1_000_000..5_000_000);
}

/// Compares the counts of the models whose number of states is in `sizes`. The search has one
/// thread. Every step of these models is new, so a second would only wait for the table of steps.
fn assert_shared_memory_counts(sizes: std::ops::Range<u64>) {
    let is_chosen = |published: &&tla_specs::PublishedCounts| sizes.contains(&published.2.0);
    assert!(tla_specs::PUBLISHED.iter().any(|published| is_chosen(&published)));
    for (name, spec, published, transitions) in tla_specs::PUBLISHED.iter().filter(is_chosen) {
        let (states, generated) = tla_specs::count_like_tlc(*spec);
        let found = counts(&search(&tla_specs::question(spec), 1));
        assert_eq!((states, generated, found.2), *published, "{name}");
        assert_eq!((found.0, found.1), (states, *transitions), "{name}");
    }
}

#[test]
#[ignore = "slow: almost six million states"]
fn the_largest_model_is_that_of_tlc() {
    let (_, spec, (states, generated, _), _) = tla_specs::PUBLISHED.last().expect("there is one");
    assert_eq!(tla_specs::count_like_tlc(*spec), (*states, *generated));
}

/// A search of all of the largest model would take a quarter of an hour. So the checker gets its
/// runs without faults, and is compared with the count that the previous test compares with TLC.
#[test]
#[ignore = "slow: millions of transitions"]
fn the_largest_model_has_its_states_without_faults() {
    let spec = tla_specs::TlaSpec::AbaAsynByzWithoutFaults;
    let (states, _) = tla_specs::count_like_tlc(spec);
    assert_eq!(counts(&search(&tla_specs::question(&spec), 1)).0, states);
}

/// Compares the states, transitions and depth of a Paxos model with those of
/// `PaxosHowToWinATuringAward/MCPaxosTiny` in tlaplus/Examples.
#[test]
fn paxos_without_receiving_leaders_has_its_published_counts() {
    assert_eq!(counts(&search(&centralised_paxos::question(&2), 1)), (3_921, 23_563, 17));
}

/// Checks that the state counts of Paxos Commit with one resource manager stay as we recorded them.
#[test]
fn paxos_commit_of_one_resource_keeps_its_counts() {
    assert_eq!(counts(&search(&paxos_commit::question(1), 1)), (1_461, 9_936, 15));
}

/// The counts are from tlaplus/Examples, `transaction_commit/PaxosCommit`.
#[test]
#[ignore = "slow: over a million states"]
fn paxos_commit_of_two_resources_has_its_published_counts() {
    assert_eq!(counts(&search(&paxos_commit::question(2), 1)), (1_321_761, 16_959_159, 28));
}

/// The counts are those that SPIN finds for `benches/promela/paxos.pml`, a second implementation of
/// this model.
#[test]
fn paxos_has_the_counts_that_spin_finds() {
    for (proposers, counted) in [(1, (177, 689, 12)), (2, (31_329, 161_032, 23))] {
        let found = search(&paxos::question(&proposers), 1);
        assert_eq!(counts(&found), counted, "{proposers} proposers");
    }
}

/// Compares the state counts of an unreplicated register on an unordered network with those of
/// `examples/single-copy-register.rs` in Stateright 0.31.
#[test]
fn a_single_copy_has_its_published_counts() {
    for (clients, published) in [(2, (93, 121, 9)), (3, (4_243, 6_778, 13))] {
        let found = search(&register::question::<SingleCopy>(&1, clients, false), 1);
        assert_eq!(counts(&found), published, "{clients} clients");
    }
}

/// As in Stateright's `single-copy-register.rs`: with two servers, a client that wrote one copy can
/// read the other.
#[test]
fn two_copies_violate_linearizability_in_four_steps() {
    let found = search(&register::question::<SingleCopy>(&2, 2, false), 1);
    let steps: Vec<usize> =
        found.counterexamples.iter().map(|counterexample| counterexample.run.steps.len()).collect();
    assert_eq!(steps, [4], "write, acknowledgement, read, response");
}

/// Compares the state counts of a Paxos-based register on an unordered network with those of
/// `examples/paxos.rs` in Stateright 0.31.
#[test]
fn a_register_over_paxos_has_its_published_counts() {
    for (clients, published) in [(1, (265, 482, 14)), (2, (16_668, 32_971, 21))] {
        for threads in [1, 2] {
            let found = search(&register::question::<Paxos>(&3, clients, false), threads);
            assert_eq!(counts(&found), published, "{clients} clients");
        }
    }
}

/// Compares the state counts of the ABD register on an unordered network with those of
/// `examples/linearizable-register.rs` in Stateright 0.31. For two servers, only the number of
/// states is published.
#[test]
fn abd_has_its_published_counts() {
    let found = search(&register::question::<Abd>(&3, 1, false), 1);
    assert_eq!(counts(&found), (1_449, 3_728, 17));
    let found = search(&register::question::<Abd>(&2, 2, false), 1);
    assert_eq!(counts(&found).0, 544);
}

/// Asserts that a search with 64-bit fingerprints matches one with 128-bit fingerprints.
fn assert_widths_equivalent<P: Protocol>(mut question: NetworkQuestion<'_, P>) -> SearchFindings {
    let summary = |found: &SearchFindings| {
        let explored = found.explored;
        let runs: Vec<_> = found.counterexamples.iter().map(|one| format!("{one:?}")).collect();
        (
            explored.states,
            explored.transitions,
            explored.terminal_states,
            found.cut_off,
            found.fired_rules,
            runs,
        )
    };
    let found = search(&question, 1);
    question.wide_fingerprints = true;
    assert_eq!(summary(&found), summary(&search(&question, 1)));
    found
}

#[test]
fn both_fingerprint_widths_give_the_same_successors_in_the_same_order() {
    assert_widths_equivalent(paxos::question(&2));
    assert_widths_equivalent(register::question::<Paxos>(&3, 1, false));
    for timers in [None, Some(0), Some(2), Some(4)] {
        let mut question = two_phase::question(4);
        question.scope.timeouts_max = timers;
        assert_widths_equivalent(question);
    }
    // No value is proposed, so every decision violates validity. This exercises path
    // reconstruction.
    let mut question = two_phase::question(4);
    question.requirements =
        crate::models::named(&["agreement", "validity-proposed", "termination"]);
    assert!(!assert_widths_equivalent(question).counterexamples.is_empty());
}
