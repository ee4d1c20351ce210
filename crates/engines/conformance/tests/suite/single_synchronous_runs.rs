//! Tests single synchronous runs: their cost, their determinism, and robustness to Byzantine
//! messages and bit flips.

use quorate_conformance::{RoundsFixture, erased_inputs, test_groups};
use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Domain, Faults, Group, Process, ProcessSet, Value};
use quorate_protocols::ProtocolDescriptor;
use quorate_simulator::semantics::{
    ByzantineStrategy, FaultModel, FaultScript, FinishedSynchronousRun, RoundTraceRecorder,
    StrategyAdversary, ValueNames, run,
};

use crate::{for_each_round_protocol, settings};

fn costs(descriptor: &ProtocolDescriptor) {
    for (n, f) in (1..=7u16).flat_map(|n| (0..n).map(move |f| (n, f))) {
        let group = Group { n, f };
        if !(descriptor.bound.admits)(group) {
            continue;
        }
        for setting in settings(descriptor) {
            let fixture =
                RoundsFixture::new(descriptor, group, Domain::BINARY, &setting).expect("a setup");
            for pattern in 0..1u16 << n.min(4) {
                let proposes = |p: Process| !descriptor.one_input || p.0 == 0;
                let inputs: Vec<Option<Value>> = group
                    .processes()
                    .map(|p| proposes(p).then(|| Value(pattern >> (p.0 % 4) & 1)))
                    .collect();
                let Some(cost) = fixture.protocol.cost(group, &inputs) else { continue };
                let model = FaultModel::of(group, Faults::None);
                let nobody = ProcessSet::new();
                let mut script = FaultScript::default();
                let done = run(
                    fixture.round_setup(),
                    &model,
                    &erased_inputs(&inputs),
                    nobody,
                    &mut script,
                    None,
                );
                let done = done.expect("nothing fails");
                let what = format!("{} {group:?} {setting:?} {inputs:?}", descriptor.name);
                assert_eq!(u64::from(done.cost.rounds), cost.rounds, "{what}: rounds");
                assert_eq!(done.cost.messages, cost.messages, "{what}: messages");
            }
        }
    }
}

#[test]
fn runs_without_failures_cost_what_the_formulas_say() {
    for_each_round_protocol(costs);
}

fn random_run(
    fixture: &RoundsFixture,
    seed: u64,
) -> Result<FinishedSynchronousRun<AnyRounds>, String> {
    let group = fixture.group;
    let mut strategist = StrategyAdversary::<AnyMessage>::new(seed);
    let faults = if group.f > 0 { Faults::Byzantine } else { Faults::None };
    let strategy = ByzantineStrategy::ALL[(seed % 4) as usize];
    for p in 0..group.f {
        strategist.strategies.push((Process(group.n - 1 - p), strategy));
    }
    let mut model = FaultModel::of(group, faults);
    model.flips_max = 1;
    strategist.flips.push((Process(0), 1));
    let options = fixture.inputs();
    let inputs: Vec<Option<Value>> =
        options.iter().enumerate().map(|(at, o)| o[(seed as usize + at) % o.len()]).collect();
    let recorder =
        RoundTraceRecorder::new(group.n, ValueNames::default(), &fixture.descriptor.rules);
    let traitors = strategist.traitors();
    run(
        fixture.round_setup(),
        &model,
        &erased_inputs(&inputs),
        traitors,
        &mut strategist,
        Some(recorder),
    )
}

fn is_deterministic(descriptor: &ProtocolDescriptor) {
    for group in test_groups(descriptor) {
        let fixture =
            RoundsFixture::new(descriptor, group, Domain::BINARY, &[]).expect("a plain setup");
        for seed in 0..20 {
            let once = random_run(&fixture, seed).expect("the world grants it");
            let again = random_run(&fixture, seed).expect("the world grants it");
            assert_eq!(once.events, again.events, "{} at {group:?}, seed {seed}", descriptor.name);
            assert!(!once.events.is_empty() || group.n == 0);
        }
    }
}

#[test]
fn the_same_seed_makes_the_same_trace() {
    for_each_round_protocol(is_deterministic);
}

fn is_unaffected_by_recording(descriptor: &ProtocolDescriptor) {
    for group in test_groups(descriptor) {
        let fixture =
            RoundsFixture::new(descriptor, group, Domain::BINARY, &[]).expect("a plain setup");
        let inputs: Vec<Option<Value>> = fixture.inputs().iter().map(|o| o[o.len() - 1]).collect();
        let plain = |recorder| {
            let model = FaultModel::of(group, Faults::None);
            let nobody = ProcessSet::new();
            run(
                fixture.round_setup(),
                &model,
                &erased_inputs(&inputs),
                nobody,
                &mut FaultScript::default(),
                recorder,
            )
            .expect("nothing fails")
        };
        let with =
            plain(Some(RoundTraceRecorder::new(group.n, ValueNames::default(), &descriptor.rules)));
        let without = plain(None);
        assert_eq!(with.cost, without.cost, "{}: a record changes no cost", descriptor.name);
        assert_eq!(
            with.observations, without.observations,
            "{}: a record changes no decision",
            descriptor.name
        );
    }
}

#[test]
fn recording_a_trace_changes_no_outcome() {
    for_each_round_protocol(is_unaffected_by_recording);
}

/// Runs a protocol with unusual group sizes, round counts and traitors, none of which may panic.
fn tolerates_odd_sizes(descriptor: &ProtocolDescriptor) {
    for (n, f) in [(1, 0), (2, 1), (3, 2), (5, 4), (6, 1)] {
        for domain in [Domain::BINARY, Domain { size: 5 }] {
            let group = Group { n, f };
            let Ok(mut fixture) = RoundsFixture::new(descriptor, group, domain, &[]) else {
                continue;
            };
            for last in [1, 2, 3, 5, 9] {
                fixture.last_round = last;
                for seed in 0..4 {
                    // An error is acceptable: a flip is rejected if the state has no bits.
                    let _ = random_run(&fixture, seed);
                }
            }
        }
    }
}

#[test]
fn no_size_no_number_of_rounds_and_no_lie_makes_a_protocol_panic() {
    for_each_round_protocol(tolerates_odd_sizes);
}
