//! Tests single synchronous runs: their cost, their determinism, and robustness to Byzantine
//! messages and bit flips.

use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{
    Bits, Domain, Faults, Group, Observations, Process, ProcessSet, ProtocolDescriptor, Value,
};
use quorate_seeds::{seeds, size};
use quorate_simulator::semantics::{
    ByzantineStrategy, FaultModel, FaultScript, FinishedSynchronousRun, Names, RandomAdversary,
    RoundEngine, RoundFault, RoundTraceRecorder, StrategyAdversary, run,
};

use crate::round_claims::claimed_requirements;
use crate::rounds_fixture::{RoundsFixture, erased_inputs, test_groups};
use crate::settings;

/// The groups in which costs must also be right if they are outside a protocol's bound.
const OUTSIDE: [(u16, u16); 7] = [(2, 1), (3, 1), (4, 1), (4, 2), (5, 1), (5, 3), (6, 2)];

type Run = FinishedSynchronousRun<AnyRounds>;

fn failure_free(
    fixture: &RoundsFixture,
    inputs: &[Option<Value>],
    recorder: Option<RoundTraceRecorder>,
) -> Run {
    let (model, inputs) = (FaultModel::of(fixture.group, Faults::None), erased_inputs(inputs));
    let script = &mut FaultScript::default();
    run(fixture.round_setup(), &model, &inputs, ProcessSet::new(), script, recorder)
        .expect("nothing fails")
}

fn assert_holds(fixture: &RoundsFixture, run: &Run, names: &[&str], what: &str) {
    for checked in run.check(&fixture.requirements_named(names)) {
        assert_eq!(checked.violation, None, "{what}: {}", checked.requirement.name);
    }
}

/// Returns inputs in which neighbours differ.
fn alternating(fixture: &RoundsFixture, first: usize) -> Vec<Option<Value>> {
    (first..).zip(fixture.inputs()).map(|(at, options)| options[at % options.len()]).collect()
}

pub(crate) fn runs_without_failures_cost_what_the_formulas_say(descriptor: &ProtocolDescriptor) {
    for (n, f) in (1..=size(5, 7u16)).flat_map(|n| (0..n).map(move |f| (n, f))) {
        let group = Group { n, f };
        if !(descriptor.bound.admits)(group) && !OUTSIDE.contains(&(n, f)) {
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
                let done = failure_free(&fixture, &inputs, None);
                let what = format!("{} {group:?} {setting:?} {inputs:?}", descriptor.name);
                assert_eq!(u64::from(done.cost.rounds), cost.rounds, "{what}: rounds");
                assert_eq!(done.cost.messages, cost.messages, "{what}: messages");
                assert!((1..1 << descriptor.rules.len()).contains(&done.cited), "{what}: rules");
                if setting.is_empty() {
                    let claimed = Vec::from_iter(descriptor.claims.iter().map(|it| it.requirement));
                    assert_holds(&fixture, &done, &claimed, &what);
                }
            }
        }
    }
}

fn random_run(fixture: &RoundsFixture, seed: u64) -> Result<Run, String> {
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
    let inputs = alternating(fixture, seed as usize);
    let recorder = RoundTraceRecorder::new(group.n, Names::default(), &fixture.descriptor.rules);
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

pub(crate) fn the_same_seed_makes_the_same_trace(descriptor: &ProtocolDescriptor) {
    for group in test_groups(descriptor) {
        let fixture = RoundsFixture::binary(descriptor, group);
        for seed in seeds(4, 20) {
            let once = random_run(&fixture, seed).expect("the world grants it");
            let again = random_run(&fixture, seed).expect("the world grants it");
            assert_eq!(once.events, again.events, "{} at {group:?}, seed {seed}", descriptor.name);
            assert!(!once.events.is_empty() || group.n == 0);
        }
    }
}

pub(crate) fn recording_a_trace_changes_no_outcome(descriptor: &ProtocolDescriptor) {
    for group in test_groups(descriptor) {
        let fixture = RoundsFixture::binary(descriptor, group);
        let inputs: Vec<Option<Value>> = fixture.inputs().iter().map(|o| o[o.len() - 1]).collect();
        let plain = |recorder| failure_free(&fixture, &inputs, recorder);
        let with =
            plain(Some(RoundTraceRecorder::new(group.n, Names::default(), &descriptor.rules)));
        let without = plain(None);
        assert_eq!(with.cost, without.cost, "{}: a record changes no cost", descriptor.name);
        assert_eq!(
            with.observations, without.observations,
            "{}: a record changes no decision",
            descriptor.name
        );
    }
}

/// Runs a protocol with unusual group sizes, round counts and traitors, none of which may panic.
pub(crate) fn no_size_no_number_of_rounds_and_no_lie_makes_a_protocol_panic(
    descriptor: &ProtocolDescriptor,
) {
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

/// Covers the groups that are too large for a search, and the faults milder than those claimed.
pub(crate) fn claims_hold_in_random_runs(descriptor: &ProtocolDescriptor) {
    for (n, f) in [(2, 1), (3, 1), (3, 2), (4, 1), (4, 2), (5, 1)] {
        let fixture = RoundsFixture::binary(descriptor, Group { n, f });
        for faults in Faults::ALL {
            let names = claimed_requirements(descriptor, faults, fixture.group);
            let model = FaultModel::of(fixture.group, faults);
            for seed in seeds(20, 5_000).take_while(|_| !names.is_empty()) {
                let mut random = RandomAdversary::new(seed);
                let inputs = fixture.inputs().into_iter().map(|all| all[random.below(all.len())]);
                let inputs = erased_inputs(&Vec::from_iter(inputs));
                let faulty = random.faulty(n, &model);
                let done = run(fixture.round_setup(), &model, &inputs, faulty, &mut random, None);
                let what = format!("n = {n}, f = {f}, {faults:?}, seed {seed}");
                assert_holds(&fixture, &done.expect("the model allows it"), &names, &what);
            }
        }
    }
}

pub(crate) fn runs_of_any_length_end_with_decisions(descriptor: &ProtocolDescriptor) {
    for (n, f) in [(1, 0), (2, 1), (3, 1), (4, 1), (5, 2)] {
        let mut fixture = RoundsFixture::binary(descriptor, Group { n, f });
        for last in 1..=fixture.last_round + 3 {
            fixture.last_round = last;
            let done = failure_free(&fixture, &alternating(&fixture, 0), None);
            let has_decided = |p| done.observations.decision(p).is_some();
            assert!(fixture.group.processes().all(has_decided), "n = {n}, f = {f}, {last} rounds");
        }
    }
}

/// Flips a bit in every state and in every message, in each round.
pub(crate) fn no_flipped_bit_makes_a_protocol_panic(descriptor: &ProtocolDescriptor) {
    for (n, f) in [(1, 0), (2, 1), (4, 1), (5, 2)] {
        let fixture = RoundsFixture::binary(descriptor, Group { n, f });
        let (group, inputs) = (fixture.group, erased_inputs(&alternating(&fixture, 1)));
        let model = FaultModel { flips_max: u16::MAX, ..FaultModel::of(group, Faults::None) };
        for seed in seeds(10, 100) {
            let mut random = RandomAdversary::<AnyMessage>::new(seed);
            let mut bit_of = |bits: u32| (bits > 0).then(|| random.below(bits as usize) as u32);
            let (setup, nobody) = (fixture.round_setup(), ProcessSet::new());
            let mut engine =
                RoundEngine::start(setup, model.clone(), &inputs, nobody, None).unwrap();
            while !engine.is_over() {
                let states = group.processes().zip(engine.states());
                let flips =
                    states.filter_map(|(p, it)| Some((p, bit_of(it.bits(fixture.domain))?)));
                let sent = engine.send_phase(&Vec::from_iter(flips)).unwrap();
                let links = group.processes().flat_map(|p| group.others(p).map(move |q| (p, q)));
                let flips = links.filter_map(|(from, to)| {
                    let bit = bit_of(sent[from.index()].to(to)?.bits(fixture.domain))?;
                    Some(RoundFault::FlipMessage { from, to, bit })
                });
                engine.receive_phase(&sent, &Vec::from_iter(flips)).unwrap();
            }
        }
    }
}
