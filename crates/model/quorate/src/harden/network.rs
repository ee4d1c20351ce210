//! Executions on a network.

use std::collections::BTreeMap;

use quorate_kernel::{Class, Process};
use quorate_semantics::{FaultEvent, Protection};
use quorate_simulator::{EVENTS_MAX, Letter, Plan};

use super::execution::{Datum, Execution, Hit, Kind, Outcome};
use crate::engine::network::NetworkRunner;
use crate::input::experiment::Experiment;
use crate::input::reading::ticks_text;
use quorate_cli::failure::Failure;

/// The most moments of a run at which its data are measured.
const MOMENTS_MAX: usize = 300;
/// The number of ticks in a second.
const TICKS: f64 = 1e6;

/// The place of a datum.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Place {
    /// A state, from the step at this time on.
    State(Process, u64),
    /// A message, after so many others that were sent on its link at the same time.
    Message(Letter, u32),
    /// A record, by its number on the disk.
    Record(Process, u32),
}

/// A protocol on a network, and the data of a run in which nothing fails.
pub(crate) struct NetworkExecution<'e> {
    stage: NetworkRunner<'e>,
    plan: Plan,
    /// Each datum, and the time at which a flip hits it.
    places: Vec<(Place, u64)>,
    data: Vec<Datum>,
    moments: Vec<u64>,
    over_at: u64,
}

impl<'e> NetworkExecution<'e> {
    pub(crate) fn new(experiment: &'e Experiment) -> Result<Self, Failure> {
        let stage = NetworkRunner::new(experiment)?;
        let plan = stage.plan()?;
        let done = stage.place.runner().run(&plan, EVENTS_MAX);
        let over_at = done.outcome.done_at.ok_or_else(|| {
            let name = experiment.card.name;
            Failure::usage(format!(
                "{name} does not end with a decision of each process, and harden needs one"
            ))
        })?;
        let mut execution = Self {
            stage,
            plan,
            places: Vec::new(),
            data: Vec::new(),
            moments: Vec::new(),
            over_at,
        };
        execution.measure()?;
        Ok(execution)
    }

    /// Finds the data of the run between any two of its events.
    fn measure(&mut self) -> Result<(), Failure> {
        let mut found: BTreeMap<Place, (u64, u64, u32)> = BTreeMap::new();
        let mut messages: BTreeMap<Letter, (u64, u64, u32)> = BTreeMap::new();
        let mut at = 0;
        while at < self.over_at {
            if self.moments.len() == MOMENTS_MAX {
                return Err(Failure::usage(format!(
                    "a run has more than {MOMENTS_MAX} moments: take fewer processes"
                )));
            }
            self.moments.push(at);
            let sizes = self.stage.place.sizes(&Plan { over_at: at, ..self.plan.clone() });
            let next = sizes.next.unwrap_or(self.over_at).clamp(at + 1, self.over_at);
            for (who, width) in (0..).map(Process).zip(&sizes.states) {
                found.insert(Place::State(who, at), (at, next, *width));
            }
            for (letter, [sent, due], width) in &sizes.messages {
                messages.entry(*letter).or_insert((*sent, *due, *width));
            }
            for (who, records) in (0..).map(Process).zip(&sizes.records) {
                for (number, width) in (0..).zip(records) {
                    let here = Place::Record(who, number);
                    found.entry(here).or_insert((at, self.over_at, *width));
                }
            }
            at = next;
        }
        for (letter, datum) in &messages {
            let earlier = messages.range(Letter { number: 0, ..*letter }..*letter);
            let skip = earlier.filter(|(_, other)| other.0 == datum.0).count() as u32;
            found.insert(Place::Message(*letter, skip), *datum);
        }
        for (place, (from, to, width)) in found.into_iter().filter(|(_, (.., width))| *width > 0) {
            let (kind, process, hit_at) = match place {
                Place::State(process, _) => (Kind::State, process, from + 1),
                // A flip hits the next message that is sent.
                Place::Message(letter, _) => (Kind::Message, letter.from, from.saturating_sub(1)),
                Place::Record(process, _) => (Kind::Record, process, from + 1),
            };
            let seconds = (to - from) as f64 / TICKS;
            self.places.push((place, hit_at));
            self.data.push(Datum { kind, process, width, seconds });
        }
        Ok(())
    }

    /// The time that a process stays down: a message would have arrived by then.
    fn reboot_ticks(&self) -> u64 {
        self.plan.conditions.delay_ticks
    }

    /// The events, and their times.
    fn events(&self, hits: &[Hit]) -> Vec<(u64, FaultEvent)> {
        let mut events = Vec::new();
        for hit in hits {
            match hit {
                Hit::Flips { datum, bits } => {
                    let (place, at) = self.places[*datum];
                    let flip = |bit: u32| match place {
                        Place::State(process, _) => FaultEvent::FlipState { process, bit },
                        Place::Message(Letter { from, to, .. }, skip) => {
                            FaultEvent::FlipMessage { from, to, skip, bit }
                        }
                        Place::Record(process, record) => {
                            FaultEvent::FlipRecord { process, record, bit }
                        }
                    };
                    events.extend(bits.iter().map(|bit| (at, flip(*bit))));
                    if let Place::State(process, _) = place {
                        // Nothing, unless it has found the error and stopped.
                        events.push((at + self.reboot_ticks(), FaultEvent::Restart { process }));
                    }
                }
                Hit::LatchUp { process, moment } => {
                    let (process, at) = (*process, self.moments[*moment] + 1);
                    let crash = FaultEvent::Crash { process, within: None, forgotten: 0 };
                    events.push((at, crash));
                    events.push((at + self.reboot_ticks(), FaultEvent::Restart { process }));
                }
            }
        }
        events
    }

    /// The options of `run` for these hits: `--flip`, `--crash` and `--restart`.
    pub(crate) fn options(&self, hits: &[Hit]) -> [Vec<String>; 3] {
        let (mut flips, mut crashes, mut restarts) = (Vec::new(), Vec::new(), Vec::new());
        for (at, event) in self.events(hits) {
            let at = ticks_text(at);
            match event {
                FaultEvent::FlipState { process, bit } => {
                    flips.push(format!("{process}@{at}#{bit}"));
                }
                FaultEvent::FlipMessage { from, to, skip, bit } => {
                    let skip = if skip > 0 { format!("+{skip}") } else { String::new() };
                    flips.push(format!("{from}@{at}:{to}{skip}#{bit}"));
                }
                FaultEvent::FlipRecord { process, record, bit } => {
                    flips.push(format!("{process}@{at}:disk{record}#{bit}"));
                }
                FaultEvent::Crash { process, .. } => crashes.push(format!("{process}@{at}")),
                FaultEvent::Restart { process } => restarts.push(format!("{process}@{at}")),
                _ => {}
            }
        }
        [flips, crashes, restarts]
    }
}

impl Execution for NetworkExecution<'_> {
    fn data(&self) -> &[Datum] {
        &self.data
    }

    fn seconds(&self) -> f64 {
        self.over_at as f64 / TICKS
    }

    fn processes(&self) -> u16 {
        self.stage.experiment.group.n
    }

    fn moments(&self) -> usize {
        self.moments.len()
    }

    fn outcome(&self, protection: Protection, hits: &[Hit]) -> Result<Outcome, Failure> {
        let mut plan = self.plan.clone();
        plan.conditions.flips_max = u16::MAX;
        plan.conditions.protection = protection;
        plan.conditions.restarts = true;
        plan.fault_events = self.events(hits);
        plan.sort();
        let calm_ticks = plan.over_at - plan.calm_from;
        plan.calm_from = plan.calm_from.max(plan.troubled_until());
        plan.over_at = plan.calm_from + calm_ticks;
        let judged = self.stage.place.runner().run(&plan, EVENTS_MAX);
        let group = self.stage.experiment.group;
        if group.processes().all(|p| !judged.outcome.end.correct(p)) {
            return Ok(Outcome::Missing);
        }
        let class = |place: &usize| self.stage.demands[*place].class;
        let broken = judged.breaches.iter().chain(&judged.open).map(|(place, _)| class(place));
        let outcome = broken.map(|class| match class {
            Class::Liveness | Class::Persistence => Outcome::Missing,
            Class::Safety | Class::Validity => Outcome::Wrong,
        });
        Ok(outcome.max().unwrap_or(Outcome::Right))
    }
}
