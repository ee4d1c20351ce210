//! Checks MMR common-coin consensus against a Byzantine process that may send any message at any
//! time.

use quorate_checker::SearchProgress;
use quorate_checker::network::{
    ExplorationStats, InitialConfig, NetworkQuestion, SearchScope, explore,
};
use quorate_kernel::{Domain, Group, Links, Process, ProcessSet, Value};
use quorate_protocols::consensus::mmr;
use quorate_seeds::soak_seed;

use crate::models::named;

/// Model checks one round among four processes. The last is Byzantine, and the others propose
/// `values`.
fn one_round(values: [u16; 3], symmetry: bool, threads: usize) -> ExplorationStats {
    let config = mmr::Config { domain: Domain::BINARY, confirm: true, delay_ticks: 10 };
    let requests_for = |value: &u16| (1, vec![(0, Value(*value))]);
    let question: NetworkQuestion<'_, mmr::MmrConsensus> = NetworkQuestion {
        group: Group { n: 4, f: 1 },
        config: &config,
        scope: SearchScope {
            reduce_order: true,
            symmetry,
            rounds: Some(1),
            ..SearchScope::of(Links::Reliable)
        },
        initial_configs: vec![InitialConfig {
            traitors: ProcessSet::from_iter([Process(3)]),
            crash_stop: ProcessSet::new(),
            origin: None,
            requests: values.iter().chain(&[0]).map(requests_for).collect(),
        }],
        requirements: named(&["agreement", "integrity", "weak-integrity", "irrevocability"]),
        budget: Default::default(),
        wide_fingerprints: false,
    };
    let found = explore(&question, threads, &SearchProgress::default());
    assert!(found.stopped.is_none() && found.counterexamples.is_empty(), "{values:?}: {found:?}");
    found.explored
}

#[test]
fn one_round_of_four_is_safe_against_all_lies() {
    assert_eq!(one_round([0, 0, 0], true, 1).states, 101);
    assert_eq!(one_round([0, 0, 0], false, 1).states, 436);
    if soak_seed().is_some() {
        assert_eq!(one_round([0, 0, 1], false, 2).states, 20_972);
    }
}
