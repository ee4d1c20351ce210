//! A brute-force reference for the model checker: executes every run separately, without
//! reductions.

use quorate_catalogue::run;
use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Bits, Faults, Outgoing, Process, ProcessSet, Value};
use quorate_simulator::semantics::{
    FaultModel, FaultScript, RoundAdversary, RoundEngine, RoundFault, check_requirements,
};

use crate::rounds_fixture::{RoundsFixture, erased_inputs};

/// The number of runs that a brute-force enumeration executed, and how many violate each
/// requirement.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BruteForceCounts {
    /// The total number of runs enumerated.
    pub runs: u128,
    /// The number of runs that violate each requirement, in the order of the problem's
    /// requirements.
    pub violations: Vec<u128>,
}

/// Executes every run of a small model and counts the violations of each requirement.
///
/// Bit flips are supported only in models without process faults and with at most one flip per run.
///
/// # Errors
/// Fails if the round semantics rejects a fault that the model allows, which is a defect in one of
/// them.
pub fn enumerate(fixture: &RoundsFixture, model: &FaultModel) -> Result<BruteForceCounts, String> {
    let requirements = fixture.requirements();
    let mut count = BruteForceCounts { runs: 0, violations: vec![0; requirements.len()] };
    for faulty in faulty_sets(fixture, model) {
        for inputs in cartesian_product(&fixture.inputs()) {
            let mut walk =
                BruteForceEnumerator { fixture, model, inputs, faulty: &faulty, count: &mut count };
            walk.extend(&mut FaultScript::default(), 1)?;
        }
    }
    Ok(count)
}

fn faulty_sets(fixture: &RoundsFixture, model: &FaultModel) -> Vec<ProcessSet> {
    if matches!(model.faults, Faults::None | Faults::Crash) {
        return vec![ProcessSet::new()];
    }
    let chosen = |mask: u32| -> ProcessSet {
        fixture.group.processes().filter(|p| mask >> p.0 & 1 == 1).collect()
    };
    let masks = (0..1u32 << fixture.group.n).map(chosen);
    masks.filter(|set| set.len() <= usize::from(model.faulty_max)).collect()
}

fn cartesian_product<T: Clone>(lists: &[Vec<T>]) -> Vec<Vec<T>> {
    lists.iter().fold(vec![Vec::new()], |heads, list| {
        let longer = |head: &Vec<T>| {
            let tails = list.iter().map(|item| [head.clone(), vec![item.clone()]].concat());
            tails.collect::<Vec<_>>()
        };
        heads.iter().flat_map(longer).collect()
    })
}

struct BruteForceEnumerator<'w> {
    fixture: &'w RoundsFixture,
    model: &'w FaultModel,
    inputs: Vec<Option<Value>>,
    faulty: &'w ProcessSet,
    count: &'w mut BruteForceCounts,
}

type ErasedRoundFault = RoundFault<AnyMessage>;

impl BruteForceEnumerator<'_> {
    fn extend(&mut self, script: &mut FaultScript<AnyMessage>, round: u16) -> Result<(), String> {
        if round > self.fixture.last_round {
            return self.finish(script);
        }
        for faults in self.round_faults(script, round)? {
            let prefix_len = script.faults.len();
            script.faults.extend(faults.into_iter().map(|fault| (round, fault)));
            self.extend(script, round + 1)?;
            script.faults.truncate(prefix_len);
        }
        Ok(())
    }

    fn finish(&mut self, script: &FaultScript<AnyMessage>) -> Result<(), String> {
        let (fixture, faulty) = (self.fixture, self.faulty.clone());
        let mut script = script.clone();
        let done = run(
            fixture.round_setup(),
            self.model,
            &erased_inputs(&self.inputs),
            faulty,
            &mut script,
            None,
        )?;
        self.count.runs += 1;
        let all: Vec<_> = fixture.requirements();
        for (at, judgement) in
            check_requirements(&all, &done.observations, &done.end).iter().enumerate()
        {
            self.count.violations[at] += u128::from(judgement.violation.is_some());
        }
        Ok(())
    }

    /// Returns every combination of faults in `round`, given the scripted faults of earlier rounds.
    fn round_faults(
        &self,
        script: &FaultScript<AnyMessage>,
        round: u16,
    ) -> Result<Vec<Vec<ErasedRoundFault>>, String> {
        let flipped = script.faults.iter().filter(|(_, fault)| fault.hit().is_some()).count();
        let left = usize::from(self.model.flips_max) - flipped;
        let mut all = Vec::new();
        for fault_event in self.state_flips(script, round, left)? {
            let mut world = self.engine_before(script, round)?;
            let bits: Vec<(Process, u32)> = fault_event.iter().copied().collect();
            let outgoing = world.send_phase(&bits)?;
            let states: Vec<ErasedRoundFault> =
                bits.iter().map(|&(process, bit)| RoundFault::FlipState { process, bit }).collect();
            let base = match self.model.faults {
                Faults::None => vec![Vec::new()],
                Faults::Crash => self.crashes(&world),
                Faults::Byzantine => self.lies(&world, &outgoing),
                Faults::Omission | Faults::GeneralOmission => self.losses(&outgoing),
            };
            for faults in base {
                let plain = [states.clone(), faults].concat();
                if left > bits.len() {
                    let hit = self.message_flips(&outgoing);
                    all.extend(hit.into_iter().map(|flip| [plain.clone(), vec![flip]].concat()));
                }
                all.push(plain);
            }
        }
        Ok(all)
    }

    /// Returns the global state at the start of `round`, after the faults of `script`.
    fn engine_before(
        &self,
        script: &FaultScript<AnyMessage>,
        round: u16,
    ) -> Result<RoundEngine<'_, AnyRounds>, String> {
        let (fixture, model) = (self.fixture, self.model.clone());
        let mut world = RoundEngine::start(
            fixture.round_setup(),
            model,
            &erased_inputs(&self.inputs),
            self.faulty.clone(),
            None,
        )?;
        for before in 1..round {
            let mut now = script.clone();
            let bits = RoundAdversary::<AnyRounds>::state_flips(&mut now, &world);
            let outgoing = world.send_phase(&bits)?;
            let faults = RoundAdversary::<AnyRounds>::faults(&mut now, &world, &outgoing)?;
            debug_assert_eq!(world.round(), before);
            world.receive_phase(&outgoing, &faults)?;
        }
        Ok(world)
    }

    /// Returns the choices of a state bit flip: none, and each single bit if the budget allows one.
    fn state_flips(
        &self,
        script: &FaultScript<AnyMessage>,
        round: u16,
        left: usize,
    ) -> Result<Vec<Option<(Process, u32)>>, String> {
        let mut flips = vec![None];
        if left == 0 {
            return Ok(flips);
        }
        let world = self.engine_before(script, round)?;
        for (process, state) in self.fixture.group.processes().zip(world.states()) {
            flips.extend((0..state.bits(self.fixture.domain)).map(|bit| Some((process, bit))));
        }
        Ok(flips)
    }

    fn message_flips(&self, outgoing: &[Outgoing<AnyMessage>]) -> Vec<ErasedRoundFault> {
        let group = self.fixture.group;
        let mut flips = Vec::new();
        for from in group.processes() {
            for to in group.others(from) {
                let width =
                    outgoing[from.index()].to(to).map_or(0, |m| m.bits(self.fixture.domain));
                flips.extend((0..width).map(|bit| RoundFault::FlipMessage { from, to, bit }));
            }
        }
        flips
    }

    fn crashes(&self, world: &RoundEngine<'_, AnyRounds>) -> Vec<Vec<ErasedRoundFault>> {
        let group = self.fixture.group;
        let live: Vec<Process> =
            group.processes().filter(|p| !world.crashed().contains(*p)).collect();
        let left = usize::from(self.model.faulty_max) - world.crashed().len();
        let mut round_faults = Vec::new();
        for mask in 0..1u32 << live.len() {
            if mask.count_ones() as usize > left {
                continue;
            }
            let crashing = |at: &usize| mask >> at & 1 == 1;
            let victims: Vec<Process> =
                (0..live.len()).filter(crashing).map(|at| live[at]).collect();
            let staying: Vec<Process> =
                live.iter().copied().filter(|p| !victims.contains(p)).collect();
            let subsets: Vec<ProcessSet> = (0..1u32 << staying.len())
                .map(|m| {
                    (0..staying.len()).filter(|at| m >> at & 1 == 1).map(|at| staying[at]).collect()
                })
                .collect();
            let choices: Vec<Vec<ErasedRoundFault>> = victims
                .iter()
                .map(|p| {
                    let crash = |reached: &ProcessSet| RoundFault::Crash {
                        process: *p,
                        reached: reached.clone(),
                    };
                    subsets.iter().map(crash).collect()
                })
                .collect();
            round_faults.extend(cartesian_product(&choices));
        }
        round_faults
    }

    fn lies(
        &self,
        world: &RoundEngine<'_, AnyRounds>,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Vec<Vec<ErasedRoundFault>> {
        let mut choices: Vec<Vec<Vec<ErasedRoundFault>>> = Vec::new();
        for from in self.faulty.iter() {
            for to in self.fixture.group.processes().filter(|p| !self.faulty.contains(*p)) {
                let honest = outgoing[from.index()].to(to);
                let mut messages = world.with_lie_space(from, to, |messages| {
                    let mut message: Vec<Option<AnyMessage>> = messages.lies().map(Some).collect();
                    if !messages.includes_silence() || message.is_empty() {
                        message.push(None);
                    }
                    message
                });
                if honest.is_some() {
                    messages.push(honest.cloned());
                }
                messages.sort();
                messages.dedup();
                let lie = |message: Option<AnyMessage>| {
                    let honestly = message.as_ref() == honest;
                    let fault = RoundFault::Lie { from, to, message, lie_index: None };
                    if honestly { Vec::new() } else { vec![fault] }
                };
                choices.push(messages.into_iter().map(lie).collect());
            }
        }
        cartesian_product(&choices).into_iter().map(|lists| lists.concat()).collect()
    }

    fn losses(&self, outgoing: &[Outgoing<AnyMessage>]) -> Vec<Vec<ErasedRoundFault>> {
        let mut choices: Vec<Vec<Vec<ErasedRoundFault>>> = Vec::new();
        let group = self.fixture.group;
        for from in group.processes() {
            for to in group.others(from).filter(|to| outgoing[from.index()].to(*to).is_some()) {
                let fault = if self.faulty.contains(from) {
                    RoundFault::SendOmission { from, to }
                } else if self.model.faults == Faults::GeneralOmission && self.faulty.contains(to) {
                    RoundFault::ReceiveOmission { from, to }
                } else {
                    continue;
                };
                choices.push(vec![Vec::new(), vec![fault]]);
            }
        }
        cartesian_product(&choices).into_iter().map(|lists| lists.concat()).collect()
    }
}
