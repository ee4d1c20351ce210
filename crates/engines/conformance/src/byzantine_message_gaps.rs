//! Tests that a protocol's lie space (the messages that it declares a Byzantine process may send)
//! covers every message that a receiver can distinguish.

use quorate_kernel::any::{AnyMessage, AnyOutput, AnyRounds};
use quorate_kernel::{Annotations, Bits, Faults, Inbox, Outgoing, Process, Rounds, Value, engine};
use quorate_simulator::semantics::{
    ByzantineStrategy, FaultModel, RoundAdversary, RoundEngine, StrategyAdversary,
};

use crate::rounds_fixture::{RoundsFixture, erased_inputs};

/// A message whose effect on its receiver is not reproduced by any of the Byzantine messages that
/// the protocol declares.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UncoveredByzantineMessage {
    /// The protocol, round and link at which the uncovered Byzantine message was found.
    pub location: String,
    /// The message that the protocol's declared Byzantine messages do not cover, formatted for
    /// display.
    pub message: String,
}

/// Searches for messages whose effect none of the protocol's declared Byzantine messages
/// reproduces. It tries silence, if the protocol claims to cover that, and every single-bit
/// corruption of the honest message and of the first 64 declared ones.
///
/// The runs examined have one Byzantine process with the random strategy.
///
/// # Errors
/// Fails if a run cannot be executed.
pub fn gaps(fixture: &RoundsFixture, seeds: u64) -> Result<Vec<UncoveredByzantineMessage>, String> {
    let mut gaps = Vec::new();
    for seed in 0..seeds {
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
                check_link(fixture, &world, &outgoing, (from, to), &mut gaps);
            }
            let faults = RoundAdversary::<AnyRounds>::faults(&mut strategist, &world, &outgoing)?;
            world.receive_phase(&outgoing, &faults)?;
        }
    }
    Ok(gaps)
}

/// The maximum number of declared Byzantine messages on one link for which coverage is examined.
/// Each of them has to be delivered.
const LIE_SPACE_MAX: u64 = 4096;

fn check_link(
    fixture: &RoundsFixture,
    world: &RoundEngine<'_, AnyRounds>,
    outgoing: &[Outgoing<AnyMessage>],
    (from, to): (Process, Process),
    gaps: &mut Vec<UncoveredByzantineMessage>,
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
        if !known.contains(&reaction(None)) {
            gaps.push(UncoveredByzantineMessage {
                location: location.clone(),
                message: "silence".into(),
            });
        }
    } else {
        known.push(reaction(None));
    }
    for lie in lies.iter().take(64).chain(honest) {
        for bit in 0..lie.bits(fixture.domain) {
            let mut flipped = lie.clone();
            flipped.flip(bit, fixture.domain);
            if !known.contains(&reaction(Some(&flipped))) {
                gaps.push(UncoveredByzantineMessage {
                    location: location.clone(),
                    message: format!("{flipped:?}"),
                });
            }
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
