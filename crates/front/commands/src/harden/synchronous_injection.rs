//! Injects radiation hits into an execution in synchronous rounds.

use std::collections::BTreeMap;

use quorate::internal::{RoundsRunner, erase_inputs};
use quorate::script::{Event, Moment, Target};
use quorate::{Experiment, Question};
use quorate_catalogue::run;
use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Bits, Faults, Message, Outgoing, Process, ProcessSet, Rounds};
use quorate_simulator::semantics::{
    BitFlipProtection, FaultModel, RoundAdversary, RoundEngine, RoundFault, check_requirements,
};

use super::radiation_exposure::{Datum, DatumKind, DecisionOutcome, Execution, Hit};
use crate::failure::Failure;

/// Identifies a state or a message within one round.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum DatumLocation {
    State { process: Process },
    Message { from: Process, to: Process },
}

/// The fault-free run of a round-based protocol, with the states and messages into which radiation
/// hits can be injected.
pub(crate) struct RoundsExecution<'e> {
    runner: RoundsRunner<'e>,
    locations: Vec<(u16, DatumLocation)>,
    data: Vec<Datum>,
    seconds: f64,
    /// True if a process hit by a bit flip counts as faulty, so that its decision is ignored.
    spares_hit: bool,
}

impl<'e> RoundsExecution<'e> {
    /// Measures the sizes of all states and messages in the fault-free run, with rounds of
    /// `round_seconds` each.
    pub(crate) fn new(
        experiment: &'e Experiment,
        round_seconds: f64,
        spares_hit: bool,
    ) -> Result<Self, Failure> {
        let runner = RoundsRunner::new(experiment)?;
        let mut measured = DataSizeRecorder::default();
        let inputs = erase_inputs(&runner.experiment.run_inputs());
        let model = FaultModel::of(experiment.group, Faults::None);
        run(runner.arena(), &model, &inputs, ProcessSet::new(), &mut measured, None)
            .map_err(Failure::internal)?;
        let datum = |(_, location, width): &(u16, DatumLocation, u32)| {
            let (kind, process) = match location {
                DatumLocation::State { process } => (DatumKind::State, *process),
                DatumLocation::Message { from, .. } => (DatumKind::Message, *from),
            };
            Datum { kind, process, width: *width, seconds: round_seconds }
        };
        let data = measured.widths.iter().map(datum).collect();
        let locations =
            measured.widths.iter().map(|(round, location, _)| (*round, *location)).collect();
        let seconds = f64::from(runner.last_round) * round_seconds;
        Ok(Self { runner, locations, data, seconds, spares_hit })
    }
}

impl Execution for RoundsExecution<'_> {
    fn data(&self) -> &[Datum] {
        &self.data
    }

    fn seconds(&self) -> f64 {
        self.seconds
    }

    fn processes(&self) -> u16 {
        self.runner.experiment.group.n
    }

    fn moments(&self) -> usize {
        usize::from(self.runner.last_round)
    }

    fn question(&self, hits: &[Hit]) -> Question {
        let (experiment, mut crashed) = (self.runner.experiment, ProcessSet::new());
        let mut question =
            experiment.explicit().inputs(experiment.input_names(&experiment.run_inputs()));
        for hit in hits {
            match *hit {
                Hit::Flips { datum, ref bits } => {
                    let (round, location) = self.locations[datum];
                    let (process, target) = match location {
                        DatumLocation::State { process } => (process.0, Target::State),
                        DatumLocation::Message { from, to } => {
                            (from.0, Target::Message { to: to.0, skip: 0 })
                        }
                    };
                    let flip = |bit| Event::Flip { process, at: Moment::Round(round), target, bit };
                    question.script.extend(bits.iter().map(|bit| flip(Some(*bit))));
                }
                Hit::LatchUp { process, moment } => {
                    let crash = Event::crash_in_round(process.0, moment as u16 + 1, Vec::new());
                    question.script.extend(crashed.insert(process).then_some(crash));
                }
            }
        }
        question.group.f = question.group.f.max(Some(crashed.len() as u16));
        question
    }

    fn outcome(
        &self,
        protection: BitFlipProtection,
        hits: &[Hit],
    ) -> Result<DecisionOutcome, Failure> {
        let group = self.runner.experiment.group;
        // Radiation is not limited by f, so any number of processes may stop.
        let mut model = FaultModel { faulty_max: group.n, ..FaultModel::of(group, Faults::Crash) };
        (model.flips_max, model.protection) = (u16::MAX, protection);
        let mut upsets = RadiationAdversary { hits: BTreeMap::new(), latched: Vec::new() };
        for hit in hits {
            match hit {
                Hit::Flips { datum, bits } => {
                    _ = upsets.hits.insert(self.locations[*datum], bits.clone());
                }
                Hit::LatchUp { process, moment } => {
                    upsets.latched.push((*moment as u16 + 1, *process));
                }
            }
        }
        let inputs = erase_inputs(&self.runner.experiment.run_inputs());
        let arena = self.runner.arena();
        let done = run(arena, &model, &inputs, ProcessSet::new(), &mut upsets, None)
            .map_err(Failure::internal)?;
        let mut end = done.end;
        if self.spares_hit {
            end.faulty = end.faulty.iter().chain(done.hit.iter()).collect();
        }
        if group.processes().all(|p| !end.correct(p)) {
            return Ok(DecisionOutcome::Missing);
        }
        let checked = check_requirements(&self.runner.monitors, &done.observations, &end);
        let violated = checked.iter().filter(|one| one.violation.is_some());
        Ok(DecisionOutcome::of(violated.map(|one| one.requirement.class)))
    }
}

/// An adversary that injects no faults and records the size of every state and message.
#[derive(Default)]
struct DataSizeRecorder {
    widths: Vec<(u16, DatumLocation, u32)>,
}

impl RoundAdversary<AnyRounds> for DataSizeRecorder {
    fn state_flips(&mut self, world: &RoundEngine<'_, AnyRounds>) -> Vec<(Process, u32)> {
        let (arena, round) = (world.setup(), world.round() + 1);
        let domain = AnyRounds::domain(arena.config);
        let states = arena.group.processes().zip(world.states());
        self.widths.extend(
            states.map(|(process, state)| {
                (round, DatumLocation::State { process }, state.bits(domain))
            }),
        );
        Vec::new()
    }

    fn faults(
        &mut self,
        world: &RoundEngine<'_, AnyRounds>,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<Vec<RoundFault<AnyMessage>>, String> {
        let (arena, round) = (world.setup(), world.round());
        let domain = AnyRounds::domain(arena.config);
        for from in arena.group.processes() {
            for to in arena.group.others(from) {
                let sent = outgoing[from.index()].to(to).filter(|sent| sent.messages(to) > 0);
                let width = sent.map(|sent| sent.bits(domain));
                self.widths.extend(width.map(|w| (round, DatumLocation::Message { from, to }, w)));
            }
        }
        Ok(Vec::new())
    }
}

/// An adversary that injects given bit flips and latch-ups, skipping data that no longer exists.
struct RadiationAdversary {
    hits: BTreeMap<(u16, DatumLocation), Vec<u32>>,
    latched: Vec<(u16, Process)>,
}

impl RoundAdversary<AnyRounds> for RadiationAdversary {
    fn state_flips(&mut self, world: &RoundEngine<'_, AnyRounds>) -> Vec<(Process, u32)> {
        let (arena, round) = (world.setup(), world.round() + 1);
        let (domain, code) = (AnyRounds::domain(arena.config), world.model().protection.states);
        let up = arena.group.processes().filter(|process| !world.crashed().contains(*process));
        let flips = up.flat_map(|process| {
            let length = code.length(world.states()[process.index()].bits(domain));
            let bits =
                self.hits.get(&(round, DatumLocation::State { process })).into_iter().flatten();
            bits.filter(move |bit| **bit < length).map(move |bit| (process, *bit))
        });
        flips.collect()
    }

    fn faults(
        &mut self,
        world: &RoundEngine<'_, AnyRounds>,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<Vec<RoundFault<AnyMessage>>, String> {
        let (arena, round) = (world.setup(), world.round());
        let (domain, code) = (AnyRounds::domain(arena.config), world.model().protection.messages);
        let mut stopping = ProcessSet::new();
        for (_, process) in self.latched.iter().filter(|(at, _)| *at == round) {
            if !world.crashed().contains(*process) {
                stopping.insert(*process);
            }
        }
        let mut faults: Vec<RoundFault<AnyMessage>> = Vec::new();
        for ((_, location), bits) in self.hits.iter().filter(|((at, _), _)| *at == round) {
            let DatumLocation::Message { from, to } = *location else { continue };
            let sent = outgoing[from.index()].to(to).filter(|_| !stopping.contains(from));
            let length = sent.map_or(0, |sent| code.length(sent.bits(domain)));
            let flipped = bits.iter().filter(|bit| **bit < length);
            faults.extend(flipped.map(|bit| RoundFault::FlipMessage { from, to, bit: *bit }));
        }
        let crash = |process| RoundFault::Crash { process, reached: ProcessSet::new() };
        faults.extend(stopping.iter().map(crash));
        Ok(faults)
    }
}
