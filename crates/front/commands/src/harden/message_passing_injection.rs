//! Injects radiation hits into an execution in timed message passing.

use std::collections::BTreeMap;

use quorate::internal::NetworkRunner;
use quorate::script::Event;
use quorate::{Experiment, Question};
use quorate_kernel::Process;
use quorate_simulator::semantics::{BitFlipProtection, FaultEvent};
use quorate_simulator::{EVENTS_MAX, MessageId, RunPlan};

use super::radiation_exposure::{Datum, DatumKind, DecisionOutcome, Execution, Hit};
use crate::failure::Failure;

/// The maximum number of points in time at which the sizes of a run's states, messages and records
/// are measured.
const MOMENTS_MAX: usize = 300;
const TICKS_PER_SECOND: f64 = 1e6;

/// Identifies a state, message or stable record within a message-passing run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum DatumLocation {
    /// The state of a process after its step at this time.
    State(Process, u64),
    /// A message, and the number of earlier messages sent on its link at the same time.
    Message(MessageId, u32),
    /// A stable record of a process, by its index on disk.
    Record(Process, u32),
}

/// The fault-free run of a message-passing protocol, with the states, messages and records into
/// which radiation hits can be injected.
pub(crate) struct NetworkExecution<'e> {
    runner: NetworkRunner<'e>,
    plan: RunPlan,
    /// The location of each state, message or record in the run, and the time at which a bit flip
    /// is injected into it.
    locations: Vec<(DatumLocation, u64)>,
    data: Vec<Datum>,
    moments: Vec<u64>,
    over_at: u64,
}

impl<'e> NetworkExecution<'e> {
    pub(crate) fn new(experiment: &'e Experiment) -> Result<Self, Failure> {
        let runner = NetworkRunner::new(experiment)?;
        let plan = runner.plan()?;
        let done = runner.simulator().run(&plan, EVENTS_MAX);
        let over_at = done.outcome.done_at.ok_or_else(|| {
            let name = experiment.descriptor.name;
            Failure::usage(format!(
                "{name} does not end with a decision of each process, and harden needs one"
            ))
        })?;
        let mut execution = Self {
            runner,
            plan,
            locations: Vec::new(),
            data: Vec::new(),
            moments: Vec::new(),
            over_at,
        };
        execution.measure()?;
        Ok(execution)
    }

    /// Measures the size and lifetime of every state, message and record of the fault-free run.
    fn measure(&mut self) -> Result<(), Failure> {
        let mut found: BTreeMap<DatumLocation, (u64, u64, u32)> = BTreeMap::new();
        let mut messages: BTreeMap<MessageId, (u64, u64, u32)> = BTreeMap::new();
        let mut at = 0;
        while at < self.over_at {
            if self.moments.len() == MOMENTS_MAX {
                return Err(Failure::usage(format!(
                    "a run has more than {MOMENTS_MAX} moments: take fewer processes"
                )));
            }
            self.moments.push(at);
            let sizes =
                self.runner.instance.as_dyn().sizes(&RunPlan { end_time: at, ..self.plan.clone() });
            let next = sizes.next.unwrap_or(self.over_at).clamp(at + 1, self.over_at);
            for (who, width) in (0..).map(Process).zip(&sizes.states) {
                found.insert(DatumLocation::State(who, at), (at, next, *width));
            }
            for (message_id, [sent, due], width) in &sizes.messages {
                messages.entry(*message_id).or_insert((*sent, *due, *width));
            }
            for (who, records) in (0..).map(Process).zip(&sizes.records) {
                for (number, width) in (0..).zip(records) {
                    let here = DatumLocation::Record(who, number);
                    found.entry(here).or_insert((at, self.over_at, *width));
                }
            }
            at = next;
        }
        for (message_id, datum) in &messages {
            let earlier = messages.range(MessageId { number: 0, ..*message_id }..*message_id);
            let skip = earlier.filter(|(_, other)| other.0 == datum.0).count() as u32;
            found.insert(DatumLocation::Message(*message_id, skip), *datum);
        }
        for (location, (from, to, width)) in found.into_iter().filter(|(_, (.., width))| *width > 0)
        {
            let (kind, process, hit_at) = match location {
                DatumLocation::State(process, _) => (DatumKind::State, process, from + 1),
                // A message flip applies to the next message sent, so inject it just before the
                // send.
                DatumLocation::Message(message_id, _) => {
                    (DatumKind::Message, message_id.from, from.saturating_sub(1))
                }
                DatumLocation::Record(process, _) => (DatumKind::Record, process, from + 1),
            };
            let seconds = (to - from) as f64 / TICKS_PER_SECOND;
            self.locations.push((location, hit_at));
            self.data.push(Datum { kind, process, width, seconds });
        }
        Ok(())
    }

    /// Returns how long a stopped process stays down: one message delay bound.
    fn reboot_ticks(&self) -> u64 {
        self.plan.model.delay_ticks
    }

    /// Converts radiation hits (bit flips and latch-ups) into timed fault events for the simulator.
    fn fault_events(&self, hits: &[Hit]) -> Vec<(u64, FaultEvent)> {
        let mut fault_events = Vec::new();
        for hit in hits {
            match hit {
                Hit::Flips { datum, bits } => {
                    let (location, at) = self.locations[*datum];
                    let flip = |bit: u32| match location {
                        DatumLocation::State(process, _) => FaultEvent::FlipState { process, bit },
                        DatumLocation::Message(MessageId { from, to, .. }, skip) => {
                            FaultEvent::FlipMessage { from, to, skip, bit }
                        }
                        DatumLocation::Record(process, record) => {
                            FaultEvent::FlipRecord { process, record, bit }
                        }
                    };
                    fault_events.extend(bits.iter().map(|bit| (at, flip(*bit))));
                    if let DatumLocation::State(process, _) = location {
                        // The restart has no effect unless the process detected the error and
                        // stopped.
                        fault_events
                            .push((at + self.reboot_ticks(), FaultEvent::Restart { process }));
                    }
                }
                Hit::LatchUp { process, moment } => {
                    let (process, at) = (*process, self.moments[*moment] + 1);
                    let crash = FaultEvent::Crash { process, within: None, lost_records: 0 };
                    fault_events.push((at, crash));
                    fault_events.push((at + self.reboot_ticks(), FaultEvent::Restart { process }));
                }
            }
        }
        fault_events
    }
}

impl Execution for NetworkExecution<'_> {
    fn data(&self) -> &[Datum] {
        &self.data
    }

    fn seconds(&self) -> f64 {
        self.over_at as f64 / TICKS_PER_SECOND
    }

    fn processes(&self) -> u16 {
        self.runner.experiment.group.n
    }

    fn moments(&self) -> usize {
        self.moments.len()
    }

    fn question(&self, hits: &[Hit]) -> Question {
        let (mut question, faults) = (self.runner.experiment.explicit(), self.fault_events(hits));
        question.script.extend(faults.iter().map(|(at, fault)| Event::of_fault(*at, fault)));
        question
    }

    fn outcome(
        &self,
        protection: BitFlipProtection,
        hits: &[Hit],
    ) -> Result<DecisionOutcome, Failure> {
        let mut plan = self.plan.clone();
        plan.model.flips_max = u16::MAX;
        plan.model.protection = protection;
        plan.model.restarts = true;
        plan.fault_events = self.fault_events(hits);
        plan.sort();
        let recovery_ticks = plan.end_time - plan.gst;
        plan.gst = plan.gst.max(plan.last_fault_end());
        plan.end_time = plan.gst + recovery_ticks;
        let checked = self.runner.simulator().run(&plan, EVENTS_MAX);
        let group = self.runner.experiment.group;
        if group.processes().all(|p| !checked.outcome.end.correct(p)) {
            return Ok(DecisionOutcome::Missing);
        }

        // Only decisions count here, and not the votes that lead to them.
        let auxiliary = self.runner.experiment.descriptor.auxiliary_requirements;
        let unmet = checked.violations.iter().chain(&checked.undecided);
        let unmet = unmet.map(|(index, _)| &self.runner.required[*index]);
        let on_decisions = unmet.filter(|required| !auxiliary.contains(&required.name));
        Ok(DecisionOutcome::of(on_decisions.map(|required| required.class)))
    }
}
