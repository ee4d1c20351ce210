//! Tests that symmetry reduction finds the expected number of orbits and preserves verdicts.

use quorate_checker::SearchProgress;
use quorate_checker::network::{
    InitialConfig, NetworkQuestion, SearchFindings, SearchScope, SymmetryClasses, explore,
};
use quorate_kernel::{Domain, Group, Links, Process, ProcessSet, Protocol, Setup, Value};
use quorate_protocols::multicast::bracha;

use crate::models::abd::Abd;
use crate::models::paxos_register::Paxos;
use crate::models::unreplicated_register::SingleCopy;
use crate::models::{
    atomic_commit, centralised_paxos, diffusion_broadcast, nonblocking_commit, paxos, paxos_commit,
    register, two_phase,
};

fn search<P: Protocol>(
    question: &mut NetworkQuestion<'_, P>,
    symmetry: bool,
    threads: usize,
) -> SearchFindings {
    question.scope.symmetry = symmetry;
    explore(question, threads, &SearchProgress::default())
}

/// The orbit counts were derived independently, by sorting the per-manager parts of each state. For
/// five managers TLC also finds 314, with 2,048 transitions (`SYMMETRY Permutations(RM)`).
#[test]
fn two_phase_commit_has_as_many_orbits_as_tlc_finds() {
    for (managers, orbits) in
        [(3, (80, 318, 11)), (5, (314, 2_048, 17)), (7, (920, 8_410, 23)), (8, (1_461, 15_287, 26))]
    {
        for threads in [1, 2] {
            let found = search(&mut two_phase::question(managers), true, threads);
            let explored = found.explored;
            let counted = (explored.states, explored.transitions, explored.depth);
            assert_eq!(counted, orbits, "{managers} managers");
            let all = (1..=managers).map(Process).collect();
            let symmetry = SymmetryClasses { processes: vec![all], values: Vec::new() };
            assert_eq!(found.symmetry, symmetry, "only processes are interchangeable");
        }
    }
}

/// Formats the findings that symmetry reduction must preserve.
fn verdict(found: &SearchFindings) -> String {
    let violations: Vec<_> = found
        .counterexamples
        .iter()
        .map(|violations| (violations.requirement, violations.complete, violations.run.steps.len()))
        .collect();
    let SearchFindings {
        stopped,
        cut_off,
        fired_rules,
        unchecked_cycles,
        liveness_requirements: liveness,
        explored,
        ..
    } = found;
    let depth = explored.depth;
    format!(
        "{stopped:?} {cut_off:?} {fired_rules:b} {unchecked_cycles} {liveness:b} {depth} {violations:?}"
    )
}

/// Asserts that symmetry reduction preserves the verdict, and returns the numbers of states and of
/// orbits.
fn compare<P: Protocol>(mut question: NetworkQuestion<'_, P>) -> (u64, u64) {
    let plain = search(&mut question, false, 1);
    let orbits = search(&mut question, true, 1);
    assert_eq!(verdict(&plain), verdict(&orbits), "{question:?}");
    let both = search(&mut question, true, 2);
    assert_eq!(verdict(&plain), verdict(&both), "{question:?}, on two threads");
    assert_eq!(orbits.explored.states, both.explored.states, "{question:?}, on two threads");
    (plain.explored.states, orbits.explored.states)
}

#[test]
fn symmetry_reduction_preserves_all_verdicts() {
    let counts = [
        compare(two_phase::question(2)),
        compare(atomic_commit::question(3)),
        compare(nonblocking_commit::question(2)),
        compare(diffusion_broadcast::question(3, 1)),
        compare(centralised_paxos::question(&2)),
        compare(paxos_commit::question(1)),
        compare(paxos::question(&2)),
        compare(register::question::<SingleCopy>(&1, 3, false)),
        compare(register::question::<SingleCopy>(&2, 2, false)),
        compare(register::question::<Paxos>(&3, 2, false)),
        compare(register::question::<Abd>(&2, 2, false)),
        compare(register::question::<Abd>(&3, 1, true)),
    ];
    assert_eq!(
        counts,
        [
            (56, 34),
            (54_944, 10_100),
            (3_016, 1_536),
            (3_700, 675),
            (3_921, 2_001),
            (1_461, 1_461),
            (31_329, 5_489),
            (4_243, 712),
            (18, 18),
            (16_668, 16_668),
            (544, 544),
            (559, 559),
        ]
    );
}

/// Model checks Bracha's broadcast among four with sender p0, from one initial configuration per
/// traitor set. Returns the numbers of states and of orbits.
fn broadcast(traitors: &[&[u16]]) -> (u64, u64) {
    let mut setup = Setup::of(Group { n: 4, f: 1 }, Domain::BINARY);
    setup.settings.push(("about".into(), "0".into()));
    let config = bracha::BrachaBroadcast::configure(&setup).expect("the setup is valid");
    let begin = |set: &&[u16]| InitialConfig {
        traitors: set.iter().map(|p| Process(*p)).collect::<ProcessSet>(),
        crash_stop: ProcessSet::new(),
        origin: None,
        requests: vec![(1, vec![(0, Value(1))]), (0, Vec::new()), (0, Vec::new()), (0, Vec::new())],
    };
    let names = ["integrity", "no-duplication", "consistency", "totality"];
    let question: NetworkQuestion<'_, bracha::BrachaBroadcast> = NetworkQuestion {
        group: Group { n: 4, f: 1 },
        config: &config,
        scope: SearchScope { reduce_order: true, ..SearchScope::of(Links::Reliable) },
        initial_configs: traitors.iter().map(begin).collect(),
        requirements: crate::models::named(&names),
        budget: Default::default(),
        wide_fingerprints: false,
    };
    compare(question)
}

/// State counts add up over initial configurations. Orbit counts do too, with symmetric traitor
/// sets counted once. Values are interchangeable only if the sender is the traitor.
#[test]
fn symmetric_initial_configurations_share_orbits() {
    assert_eq!(broadcast(&[&[]]), (241, 66));
    assert_eq!(broadcast(&[&[0]]), (301, 38));
    assert_eq!(broadcast(&[&[1]]), (74, 42));
    // The three initial states stay distinct, because symmetry reduction starts only after the
    // sender's request.
    assert_eq!(broadcast(&[&[1], &[2], &[3]]), (3 * 74, 42 + 2));
    assert_eq!(broadcast(&[&[], &[3], &[1], &[2]]), (241 + 3 * 74, 66 + 42 + 2));
}
