//! Tests that a protocol's lie space (the messages that it declares a Byzantine process may send)
//! covers every message that a receiver can distinguish.

use std::collections::BTreeSet;
use std::ops::Range;

use quorate_kernel::any::{AnyMessage, AnyOutput, AnyRounds};
use quorate_kernel::{
    Annotations, Bits, ByzantineView, Domain, Faults, Group, Inbox, Message, Outgoing, Process,
    ProtocolDescriptor, Rounds, Value, engine,
};
use quorate_seeds::seeds;
use quorate_simulator::semantics::{
    ByzantineStrategy, FaultModel, RoundAdversary, RoundEngine, StrategyAdversary,
};

use crate::rounds_fixture::{RoundsFixture, erased_inputs, test_groups};

/// Tries silence, if the protocol claims to cover that, and every flip of one bit in the honest
/// message and in the first 64 lies. Some lie must have the same effect on the receiver.
pub(crate) fn lies_cover_every_distinguishable_message(descriptor: &ProtocolDescriptor) {
    for group in test_groups(descriptor).into_iter().filter(|g| g.f > 0 && g.n > 2) {
        for domain in [Domain::BINARY, Domain { size: 3 }] {
            let Ok(fixture) = RoundsFixture::new(descriptor, group, domain, &[]) else { continue };
            check_runs(&fixture, seeds(group.n.into(), 12)).expect("a run with one traitor");
        }
    }
}

pub(crate) fn distinct_lies_have_distinct_labels(descriptor: &ProtocolDescriptor) {
    let fixture = RoundsFixture::binary(descriptor, Group { n: 4, f: 2 });
    let (group, config, last) = (fixture.group, fixture.protocol.config(), fixture.last_round);
    let traitors = [Process(0), Process(3)];
    let keys = traitors.map(engine::signing_key);
    for (round, me) in (1..=last).flat_map(|round| traitors.map(|me| (round, me))) {
        let traitor = ByzantineView { me, group, config, last, keys: &keys, received: &[] };
        let mut labels = BTreeSet::new();
        for lie in AnyRounds::lies(traitor, round, Process(1)).lies().take(2_000) {
            assert!(labels.insert(lie.label(&|value| value.to_string())), "round {round}: {lie:?}");
        }
    }
}

/// Checks each link of one traitor in each round of some random runs.
fn check_runs(fixture: &RoundsFixture, seeds: Range<u64>) -> Result<(), String> {
    for seed in seeds {
        let from = Process((seed % u64::from(fixture.group.n)) as u16);
        let inputs: Vec<Option<Value>> = fixture
            .inputs()
            .iter()
            .enumerate()
            .map(|(at, options)| {
                options[(seed as usize / 3 + at * (1 + seed as usize)) % options.len()]
            })
            .collect();
        let mut strategist = StrategyAdversary::<AnyMessage>::new(seed);
        strategist.strategies.push((from, ByzantineStrategy::Random));
        let model = FaultModel::of(fixture.group, Faults::Byzantine);
        let faulty = [from].into_iter().collect();
        let mut world = RoundEngine::start(
            fixture.round_setup(),
            model,
            &erased_inputs(&inputs),
            faulty,
            None,
        )?;
        while !world.is_over() {
            let outgoing = world.send_phase(&[])?;
            for to in fixture.group.others(from) {
                check_link(fixture, &world, &outgoing, (from, to));
            }
            let faults = RoundAdversary::<AnyRounds>::faults(&mut strategist, &world, &outgoing)?;
            world.receive_phase(&outgoing, &faults)?;
        }
    }
    Ok(())
}

/// The maximum number of declared Byzantine messages on one link for which coverage is examined.
/// Each of them has to be delivered.
const LIE_SPACE_MAX: u64 = 4096;

fn check_link(
    fixture: &RoundsFixture,
    world: &RoundEngine<'_, AnyRounds>,
    outgoing: &[Outgoing<AnyMessage>],
    (from, to): (Process, Process),
) {
    let reaction =
        |message: Option<&AnyMessage>| react(fixture, world, outgoing, (from, to), message);
    let honest = outgoing[from.index()].to(to);
    let known = world.with_lie_space(from, to, |lie_space| {
        let few = lie_space.size().is_some_and(|size| size <= LIE_SPACE_MAX);
        few.then(|| (lie_space.lies().collect(), lie_space.includes_silence()))
    });
    let Some((lies, includes_silence)): Option<(Vec<AnyMessage>, bool)> = known else { return };
    let mut known: Vec<(AnyRounds, Option<AnyOutput>)> =
        lies.iter().map(|lie| reaction(Some(lie))).collect();
    known.push(reaction(honest));
    let location =
        format!("{} round {} from {from} to {to}", fixture.descriptor.name, world.round());
    if includes_silence && !lies.is_empty() {
        assert!(known.contains(&reaction(None)), "{location}: no lie acts as silence");
    } else {
        known.push(reaction(None));
    }
    for lie in lies.iter().take(64).chain(honest) {
        for bit in 0..lie.bits(fixture.domain) {
            let mut flipped = lie.clone();
            flipped.flip(bit, fixture.domain);
            assert!(
                known.contains(&reaction(Some(&flipped))),
                "{location}: no lie acts as {flipped:?}"
            );
        }
    }
}

/// Returns the state and output of `to` if `from` sends it this message and all others are honest.
fn react(
    fixture: &RoundsFixture,
    world: &RoundEngine<'_, AnyRounds>,
    outgoing: &[Outgoing<AnyMessage>],
    (from, to): (Process, Process),
    message: Option<&AnyMessage>,
) -> (AnyRounds, Option<AnyOutput>) {
    let mut inbox: Vec<Option<AnyMessage>> =
        outgoing.iter().map(|out| out.to(to).cloned()).collect();
    inbox[from.index()] = message.cloned();
    let (key, annotations) = (engine::signing_key(to), Annotations::default());
    let view = engine::view(
        &key,
        fixture.group,
        fixture.protocol.config(),
        fixture.last_round,
        &annotations,
    );
    let mut state = world.states()[to.index()].clone();
    let output = state.receive(world.round(), &Inbox::new(&inbox, &[]), &view);
    (state, output)
}
