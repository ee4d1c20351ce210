//! Tests of the synchronous model checker: resource limits, minimal counterexamples, and
//! independence of the thread count.

mod boot_message_fifo_order;
mod byzantine_mmr;
mod checkpoints;
mod costly_orbits;
mod distributed_search;
mod echo_broadcast_fixture;
mod fair_cycles;
mod frontier_spilling;
mod graph_walker_fixture;
mod models;
mod obsolete_messages;
mod published_state_counts;
mod signed_adversary;
mod signed_value_fixture;
mod symmetry_reduction;
mod twins_adversary;

use std::time::{Duration, Instant};

use quorate_checker::search_erased;
use quorate_checker::{
    RoundsQuestion, RoundsSearchResult, SearchBudget, SearchProgress, StopReason,
};
use quorate_kernel::any::{AnyData, AnyRounds};
use quorate_kernel::{Domain, Faults, Group, Process, Rounds, Setup, Value};
use quorate_simulator::semantics::{FaultModel, RoundSetup};

/// The stop reason, the numbers of runs, states and transitions, and the counterexamples of a
/// search.
type SearchSummary = (Option<StopReason>, u128, u64, u64, Vec<(usize, u32, u32, u128, String)>);

fn summarise(answer: &RoundsSearchResult<AnyRounds>) -> SearchSummary {
    let findings = answer.findings.iter().map(|found| {
        let run = format!("{:?} {:?} {:?}", found.run.inputs, found.run.faulty, found.run.script);
        (found.requirement, found.faults, found.lost, found.runs, run)
    });
    let work = answer.work;
    (answer.stopped, work.runs, work.states, work.transitions, findings.collect())
}

/// Model checks a protocol of the catalogue, for `last` rounds if that is given.
fn search_with(
    name: &str,
    group: Group,
    last: Option<u16>,
    budget: SearchBudget,
    threads: usize,
) -> SearchSummary {
    let entry = quorate_built_in::catalogue().find(name).expect("it is in the catalogue");
    let configure = entry.code.in_rounds.as_ref().expect("it runs in rounds");
    let protocol = configure(&Setup::of(group, Domain::BINARY)).expect("a plain setup");
    let config = protocol.config();
    let mut arena = RoundSetup::<AnyRounds>::new(group, config);
    arena.last = last.unwrap_or(arena.last);
    let values = vec![Some(AnyData::new(Value(0))), Some(AnyData::new(Value(1)))];
    let inputs = |p: Process| {
        if entry.descriptor.one_input && p.0 > 0 { vec![None] } else { values.clone() }
    };
    let question = RoundsQuestion {
        arena,
        model: FaultModel::of(group, entry.descriptor.faults),
        inputs: group.processes().map(inputs).collect(),
        faulty: None,
        requirements: AnyRounds::requirements(config),
        symmetry: true,
        budget,
    };
    summarise(&search_erased(&question, threads, &SearchProgress::default()))
}

fn search_named(name: &str, n: u16, f: u16, budget: SearchBudget) -> SearchSummary {
    search_with(name, Group { n, f }, None, budget, 2)
}

#[test]
fn result_is_independent_of_thread_count() {
    for (name, n, f, last) in [
        ("om", 3, 1, None),
        ("phase-king", 4, 1, None),
        ("flood-set", 5, 3, Some(3)),
        ("early-deciding", 4, 2, None),
        ("sm", 4, 2, None),
    ] {
        let with =
            |threads| search_with(name, Group { n, f }, last, SearchBudget::default(), threads);
        assert_eq!(with(1), with(2), "{name}");
        assert_eq!(with(1), with(5), "{name}");
    }
}

#[test]
fn search_stops_at_its_deadline() {
    let budget = SearchBudget { deadline: Some(Instant::now()), ..SearchBudget::default() };
    let (stopped, ..) = search_named("phase-king-3f", 7, 2, budget);
    assert_eq!(stopped, Some(StopReason::Time));
    let soon = Instant::now() + Duration::from_millis(300);
    let budget = SearchBudget { deadline: Some(soon), ..SearchBudget::default() };
    let (stopped, ..) = search_named("vector-from-consensus", 4, 1, budget);
    assert_eq!(stopped, Some(StopReason::Time));
}

#[test]
fn search_stops_at_its_memory_limit() {
    let budget = SearchBudget { memory_bytes: 200_000, ..SearchBudget::default() };
    let (stopped, ..) = search_named("phase-king-3f", 7, 2, budget);
    assert_eq!(stopped, Some(StopReason::Memory));
}

#[test]
fn oversized_lie_space_stops_the_search() {
    let (stopped, .., findings) = search_named("om", 10, 3, SearchBudget::default());
    assert_eq!(stopped, Some(StopReason::EnumerationLimit));
    assert!(findings.is_empty());
}

#[test]
fn counterexample_has_the_fewest_faults() {
    let (stopped, .., findings) = search_named("om", 3, 1, SearchBudget::default());
    assert_eq!(stopped, None);
    let lies: Vec<u32> = findings.iter().map(|(_, faults, ..)| *faults).collect();
    assert_eq!(lies, [1], "one lie breaks three generals, and it breaks IC2 only");
    let budget = SearchBudget::default();
    let (.., findings) = search_with("flood-set", Group { n: 4, f: 2 }, Some(2), budget, 2);
    let agreement = findings.iter().find(|(at, ..)| *at == 0).expect("agreement breaks");
    assert_eq!((agreement.1, agreement.2), (2, 3), "two crashes that lose three messages");
}

#[test]
fn violation_found_before_the_deadline_is_reported() {
    let budget = SearchBudget { after_violation: Some(0), ..SearchBudget::default() };
    let (.., findings) = search_named("interactive-consistency", 4, 3, budget);
    // Two truthful relays outvote one lie, but not two.
    let fewest = findings.iter().map(|(_, faults, ..)| *faults).min();
    assert_eq!(fewest, Some(2));
}

/// A fault-free model has exactly one run for each input vector.
#[test]
fn without_faults_there_is_one_run_for_each_input() {
    let (stopped, runs, ..) = search_named("wait-for-all", 3, 0, SearchBudget::default());
    assert_eq!((stopped, runs), (None, 8));
    let none = Faults::None;
    assert_eq!(FaultModel::of(Group { n: 3, f: 1 }, none).faulty_max, 0);
}
