//! Executions in synchronous rounds.

use std::collections::BTreeMap;

use quorate_catalogue::run;
use quorate_kernel::any::{AnyMessage, AnyRounds};
use quorate_kernel::{Bits, Class, Faults, Message, Outgoing, Process, ProcessSet, Rounds};
use quorate_semantics::{Adversary, Fault, Model, Protection, Rounded, judge};

use super::execution::{Datum, Execution, Hit, Kind, Outcome};
use crate::engine::rounds::{RoundsRunner, given};
use crate::input::experiment::Experiment;
use crate::input::written::Written;
use quorate_cli::failure::Failure;

/// The round and the place of a datum.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Place {
    State { process: Process },
    Message { from: Process, to: Process },
}

/// A protocol in rounds, and the data of a run in which nothing fails.
pub(crate) struct RoundsExecution<'e> {
    stage: RoundsRunner<'e>,
    places: Vec<(u16, Place)>,
    data: Vec<Datum>,
    seconds: f64,
    /// True if the decision of a process that was hit does not count.
    spares_hit: bool,
}

impl<'e> RoundsExecution<'e> {
    /// An execution whose rounds take so long.
    pub(crate) fn new(
        experiment: &'e Experiment,
        round_seconds: f64,
        spares_hit: bool,
    ) -> Result<Self, Failure> {
        let stage = RoundsRunner::new(experiment)?;
        let mut measured = Measured::default();
        let inputs = given(&stage.inputs());
        let model = Model::of(experiment.group, Faults::None);
        run(stage.arena(), &model, &inputs, ProcessSet::new(), &mut measured, None)
            .map_err(Failure::internal)?;
        let datum = |(_, place, width): &(u16, Place, u32)| {
            let (kind, process) = match place {
                Place::State { process } => (Kind::State, *process),
                Place::Message { from, .. } => (Kind::Message, *from),
            };
            Datum { kind, process, width: *width, seconds: round_seconds }
        };
        let data = measured.widths.iter().map(datum).collect();
        let places = measured.widths.iter().map(|(round, place, _)| (*round, *place)).collect();
        let seconds = f64::from(stage.last) * round_seconds;
        Ok(Self { stage, places, data, seconds, spares_hit })
    }

    /// The experiment in which just these hits happen.
    pub(crate) fn experiment(&self, protection: Protection, hits: &[Hit]) -> Experiment {
        let mut written = Vec::new();
        for hit in hits {
            match hit {
                Hit::Flips { datum, bits } => {
                    let (round, place) = self.places[*datum];
                    let (process, to) = match place {
                        Place::State { process } => (process, None),
                        Place::Message { from, to } => (from, Some(to)),
                    };
                    let flip = |bit: &u32| Written::Flip { process, to, bit: Some(*bit) };
                    written.extend(bits.iter().map(|bit| (round, flip(bit))));
                }
                Hit::LatchUp { process, moment } => {
                    let crash = Written::Crash { process: *process, reached: Vec::new() };
                    written.push((*moment as u16 + 1, crash));
                }
            }
        }
        let crashes = hits.iter().filter(|hit| matches!(hit, Hit::LatchUp { .. })).count() as u16;
        let mut experiment = self.stage.experiment.clone();
        if crashes > 0 {
            experiment.group.f = experiment.group.f.max(crashes);
            (experiment.faults, experiment.faults_given) = (Faults::Crash, true);
        }
        let inputs = experiment.run_inputs();
        experiment.inputs.get_or_insert(inputs);
        Experiment { flips: written.len() as u16, written, protection, ..experiment }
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
        self.stage.experiment.group.n
    }

    fn moments(&self) -> usize {
        usize::from(self.stage.last)
    }

    fn outcome(&self, protection: Protection, hits: &[Hit]) -> Result<Outcome, Failure> {
        let group = self.stage.experiment.group;
        // Any number of processes may stop: it is the radiation that decides.
        let mut model = Model { faulty_max: group.n, ..Model::of(group, Faults::Crash) };
        (model.flips_max, model.protection) = (u16::MAX, protection);
        let mut upsets = Upsets { hits: BTreeMap::new(), latched: Vec::new() };
        for hit in hits {
            match hit {
                Hit::Flips { datum, bits } => {
                    _ = upsets.hits.insert(self.places[*datum], bits.clone());
                }
                Hit::LatchUp { process, moment } => {
                    upsets.latched.push((*moment as u16 + 1, *process));
                }
            }
        }
        let inputs = given(&self.stage.inputs());
        let arena = self.stage.arena();
        let done = run(arena, &model, &inputs, ProcessSet::new(), &mut upsets, None)
            .map_err(Failure::internal)?;
        let mut end = done.end;
        if self.spares_hit {
            end.faulty = end.faulty.iter().chain(done.hit.iter()).collect();
        }
        if group.processes().all(|p| !end.correct(p)) {
            return Ok(Outcome::Missing);
        }
        let judged = judge(&self.stage.requirements, &done.ledger, &end);
        let broken = judged.iter().filter(|one| one.breach.is_some());
        let outcome = broken.map(|one| match one.requirement.class {
            Class::Liveness | Class::Persistence => Outcome::Missing,
            Class::Safety | Class::Validity => Outcome::Wrong,
        });
        Ok(outcome.max().unwrap_or(Outcome::Right))
    }
}

/// Measures the data of a run, and lets nothing fail.
#[derive(Default)]
struct Measured {
    widths: Vec<(u16, Place, u32)>,
}

impl Adversary<AnyRounds> for Measured {
    fn before(&mut self, world: &Rounded<'_, AnyRounds>) -> Vec<(Process, u32)> {
        let (arena, round) = (world.arena(), world.round() + 1);
        let domain = AnyRounds::domain(arena.config);
        let states = arena.group.processes().zip(world.states());
        self.widths.extend(
            states.map(|(process, state)| (round, Place::State { process }, state.bits(domain))),
        );
        Vec::new()
    }

    fn faults(
        &mut self,
        world: &Rounded<'_, AnyRounds>,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<Vec<Fault<AnyMessage>>, String> {
        let (arena, round) = (world.arena(), world.round());
        let domain = AnyRounds::domain(arena.config);
        for from in arena.group.processes() {
            for to in arena.group.others(from) {
                let sent = outgoing[from.index()].to(to).filter(|sent| sent.messages(to) > 0);
                let width = sent.map(|sent| sent.bits(domain));
                self.widths.extend(width.map(|w| (round, Place::Message { from, to }, w)));
            }
        }
        Ok(Vec::new())
    }
}

/// Flips bits and stops processes. What is not there any more is not hit.
struct Upsets {
    hits: BTreeMap<(u16, Place), Vec<u32>>,
    latched: Vec<(u16, Process)>,
}

impl Adversary<AnyRounds> for Upsets {
    fn before(&mut self, world: &Rounded<'_, AnyRounds>) -> Vec<(Process, u32)> {
        let (arena, round) = (world.arena(), world.round() + 1);
        let (domain, code) = (AnyRounds::domain(arena.config), world.model().protection.states);
        let up = arena.group.processes().filter(|process| !world.crashed().contains(*process));
        let flips = up.flat_map(|process| {
            let length = code.length(world.states()[process.index()].bits(domain));
            let bits = self.hits.get(&(round, Place::State { process })).into_iter().flatten();
            bits.filter(move |bit| **bit < length).map(move |bit| (process, *bit))
        });
        flips.collect()
    }

    fn faults(
        &mut self,
        world: &Rounded<'_, AnyRounds>,
        outgoing: &[Outgoing<AnyMessage>],
    ) -> Result<Vec<Fault<AnyMessage>>, String> {
        let (arena, round) = (world.arena(), world.round());
        let (domain, code) = (AnyRounds::domain(arena.config), world.model().protection.messages);
        let mut stopping = ProcessSet::new();
        for (_, process) in self.latched.iter().filter(|(at, _)| *at == round) {
            if !world.crashed().contains(*process) {
                stopping.insert(*process);
            }
        }
        let mut faults: Vec<Fault<AnyMessage>> = Vec::new();
        for ((_, place), bits) in self.hits.iter().filter(|((at, _), _)| *at == round) {
            let Place::Message { from, to } = *place else { continue };
            let sent = outgoing[from.index()].to(to).filter(|_| !stopping.contains(from));
            let length = sent.map_or(0, |sent| code.length(sent.bits(domain)));
            let flipped = bits.iter().filter(|bit| **bit < length);
            faults.extend(flipped.map(|bit| Fault::FlipMessage { from, to, bit: *bit }));
        }
        let crash = |process| Fault::Crash { process, reached: ProcessSet::new() };
        faults.extend(stopping.iter().map(crash));
        Ok(faults)
    }
}
