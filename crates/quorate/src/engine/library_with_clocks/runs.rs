//! Simulates the runs of one search, and counts their work.
//!
//! A run lasts until the time that its plan gives, however many events that takes. The adapter
//! answers each step only once, so to make a run longer, a search just simulates it again.

use std::collections::BTreeMap;

use quorate_adapter::{Config, Facts, Session, Tenure};
use quorate_fuzzer::{Clients as _, RECOVERY_DURATIONS, STEP_TICKS};
use quorate_kernel::{Links, Process, Timing};
use quorate_simulator::semantics::{FaultEvent, SystemModel};
use quorate_simulator::{MessageId, RunPlan, RunSetup, TypeErasedInstance};
use quorate_trace::{Event, EventKind};

use crate::engine::network::NetworkRunner;
use crate::statistics::Statistics;

/// The events after which a run is cut off before its time. A longer one would not fit into a
/// trace. Such a run outlasts no hold and shows no recovery, so it supports no clean verdict.
pub(super) const EVENTS_MAX: u64 = 150_000;

/// The longest wait for anything, in ticks. It is two days, which keeps all times far from the
/// simulator's limit.
pub(super) const WAIT_MAX: u64 = 2 * 86_400_000_000;

/// How many events that the adapter has answered before cost as much as one new step.
const KNOWN_EVENTS_PER_STEP: u64 = 8;

/// How many idle steps count as one other. They take as long, so this gives a library with a ticker
/// more time, in which it still gets enough runs.
const IDLE_STEPS_PER_STEP: u64 = 8;

/// Why a search ends before its work is done.
pub(super) enum End {
    /// The run violates the safety requirement with this index.
    Unsafe(Box<RunPlan>, usize),
    /// The run violates the liveness requirement with this index.
    Stuck(Box<RunPlan>, usize),
    /// The adapter has failed, or has not answered before the budget was spent.
    Abandoned,
    /// The time or the memory is spent.
    Stopped,
}

/// What a run has shown that violates no safety requirement.
pub(super) struct Ran {
    pub(super) facts: Facts,
    /// The index of the first liveness requirement that is not met at its end.
    pub(super) pending: Option<usize>,
    /// Whether liveness is due at all, which it is not without a majority.
    pub(super) can_progress: bool,
    /// Whether it had too many events. Its plan then ends where the run has.
    pub(super) is_cut_off: bool,
}

/// A message between two nodes.
#[derive(Clone, Copy)]
pub(super) struct Message {
    pub(super) id: MessageId,
    pub(super) sent_at: u64,
    pub(super) received_at: Option<u64>,
}

/// The runs of one search.
pub(super) struct Runs<'r> {
    pub(super) runner: &'r NetworkRunner<'r>,
    pub(super) instance: TypeErasedInstance<'r>,
    pub(super) statistics: Statistics,
    /// The new steps so far, those of them that were idle, and the simulated events.
    new_steps: u64,
    idle_steps: u64,
    events: u64,
    /// The work after which no further run begins.
    pub(super) work_max: u64,
    is_stopped: &'r dyn Fn() -> bool,
}

impl<'r> Runs<'r> {
    pub(super) fn new(
        runner: &'r NetworkRunner<'r>,
        work_max: u64,
        is_stopped: &'r dyn Fn() -> bool,
    ) -> Self {
        Self {
            runner,
            instance: runner.instance.as_dyn(),
            statistics: Statistics::default(),
            new_steps: 0,
            idle_steps: 0,
            events: 0,
            work_max,
            is_stopped,
        }
    }

    pub(super) fn config(&self) -> &'r Config {
        self.runner.instance.config.get()
    }

    pub(super) fn session(&self) -> &'r Session {
        &self.config().session
    }

    pub(super) fn model(&self) -> &'r SystemModel {
        &self.runner.instance.plan_generator.model
    }

    pub(super) fn nodes(&self) -> Vec<Process> {
        self.instance.group.processes().collect()
    }

    /// Returns true if the question scripts a fault of some kind. A search then adds none of it.
    pub(super) fn scripts(&self, is_of_kind: fn(&FaultEvent) -> bool) -> bool {
        let scripted = &self.instance.plan_generator.scripted.fault_events;
        scripted.iter().any(|(_, fault)| is_of_kind(fault))
    }

    /// Returns true if a search may cut a node off from the others.
    pub(super) fn may_cut(&self) -> bool {
        let model = self.model();
        let is_cut = |fault: &FaultEvent| matches!(fault, FaultEvent::Cut { .. });
        (model.timing != Timing::Synchronous || model.links == Links::Lossy)
            && !self.scripts(is_cut)
    }

    /// Returns how long it is worth waiting for the library, in ticks, if that is its longest
    /// duration.
    pub(super) fn patience(&self, longest: u64) -> u64 {
        self.config().patience_ticks().max(RECOVERY_DURATIONS * longest).min(WAIT_MAX)
    }

    /// Returns the work so far, in new steps. A node that only ticks is also cheap to simulate.
    pub(super) fn work(&self) -> u64 {
        let busy_steps = self.new_steps - self.idle_steps;
        let steps = busy_steps + self.idle_steps / IDLE_STEPS_PER_STEP;
        let repeated_events = self.events.saturating_sub(self.new_steps);
        self.statistics.runs + steps + repeated_events / KNOWN_EVENTS_PER_STEP
    }

    pub(super) fn is_spent(&self) -> bool {
        self.work() >= self.work_max
    }

    /// Simulates a plan until the time `end`. Its faults last beyond that, so no liveness is due.
    pub(super) fn run_until(&mut self, plan: &mut RunPlan, end: u64) -> Result<Ran, End> {
        plan.end_time = end;
        keep_faults_going(plan);
        self.run(plan)
    }

    /// Simulates a plan as it is.
    pub(super) fn run(&mut self, plan: &mut RunPlan) -> Result<Ran, End> {
        let instance = &self.instance;
        let requests = instance.request_inputs(&plan.inputs, &plan.twins);
        let inputs = Vec::from_iter(requests.into_iter().map(|(_, _, input)| input));
        let setup = RunSetup {
            group: instance.group,
            config: &instance.config,
            inputs: &inputs,
            recovery_ticks: instance.plan_generator.recovery_ticks,
            deadline_ticks: instance.deadline_ticks,
            events_max: EVENTS_MAX,
            mutation: instance.mutation,
            requirements: &instance.requirements,
            until: self.runner.experiment.deadline(),
            bounds: None,
        };
        let simulated = quorate_simulator::run(setup, plan, None);
        let checked = instance.check(&simulated);

        let session = self.session();
        self.new_steps += session.take_new_steps();
        self.idle_steps = self.new_steps.min(self.idle_steps + session.take_idle_steps());
        self.events += checked.outcome.events;
        if session.check().is_err() || session.is_overdue() {
            return Err(End::Abandoned);
        }
        if checked.outcome.truncated {
            plan.end_time = checked.outcome.end.end_time;
        }

        let required = &self.runner.required;
        let is_liveness = |index: &usize| required[*index].class.is_liveness();
        let violated = || checked.violations.iter().map(|(index, _)| *index);
        let unsafe_indices = violated().filter(|index| !is_liveness(index));
        if let Some(index) = unsafe_indices.min_by_key(|index| required[*index].rank()) {
            self.statistics.runs += 1;
            return Err(End::Unsafe(Box::new(plan.clone()), index));
        }
        if (self.is_stopped)() {
            return Err(End::Stopped);
        }

        // Only a panic replaces the observations, and that violates safety.
        let facts: &Facts = simulated.observations.get();
        let undecided = checked.undecided.iter().map(|(index, _)| *index);
        Ok(Ran {
            facts: facts.clone(),
            pending: violated().chain(undecided).find(is_liveness),
            can_progress: facts.can_progress(&checked.outcome.end),
            is_cut_off: checked.outcome.truncated,
        })
    }

    /// Counts a run that has got all its faults and its whole time.
    pub(super) fn count(&mut self, plan: &RunPlan, ran: &Ran) {
        let tenures = ran.facts.tenures();
        let has_outlasted = tenures.iter().any(|tenure| self.is_outlasted(tenure, tenures, plan));

        self.statistics.runs += 1;
        self.statistics.outlasting_runs += u64::from(has_outlasted);
    }

    /// Returns true if a run has lasted for as long as a lease behind one of its tenures can.
    fn is_outlasted(&self, tenure: &Tenure, tenures: &[Tenure], plan: &RunPlan) -> bool {
        let Some(to) = tenure.to else {
            // Only a hold that survives the longest wait is taken for a lock without a lease.
            return tenure.expiry.is_none() && plan.end_time >= tenure.from + WAIT_MAX;
        };

        // A crash ends the hold, but not what the other nodes have promised. They may give the key
        // back to its holder at once, so only another holder shows that their promise is over.
        let is_successor = |next: &Tenure| next.from >= to && next.holder != tenure.holder;
        if tenure.has_crashed && !tenures.iter().any(is_successor) {
            return false;
        }

        match tenure.expiry {
            Some(expiry) => expiry <= plan.end_time,
            // A crash does not show for how long the holder would have gone on. But a holder that
            // cannot be cut off may renew its key until it crashes.
            None if tenure.has_crashed => !self.may_cut(),
            // A key that a call has given back has not shown what happens when its lease ends.
            None => {
                let mut calls = plan.requests.iter().filter(|call| call.process == tenure.holder);
                !calls.any(|call| call.at > tenure.from && call.at <= to)
            }
        }
    }

    /// Returns the events of a run. The adapter is not asked again for a run that has been made.
    pub(super) fn events_of(&self, plan: &RunPlan) -> Vec<Event> {
        self.instance.recorded(plan, self.runner.recorder()).events.unwrap_or_default()
    }
}

/// Puts the end of the faults of a plan after its own end.
pub(super) fn keep_faults_going(plan: &mut RunPlan) {
    plan.gst = (plan.end_time + STEP_TICKS).max(plan.last_fault_end());
}

/// Returns the messages between two nodes in the order in which they are sent.
pub(super) fn messages(events: &[Event]) -> Vec<Message> {
    let mut counts = BTreeMap::<(u16, u16), u32>::new();
    let mut by_event = BTreeMap::<u32, Message>::new();
    for event in events {
        match event.kind {
            EventKind::Send { to, .. } if to != event.process => {
                let count = counts.entry((event.process, to)).or_default();
                let id =
                    MessageId { from: Process(event.process), to: Process(to), number: *count };
                let sent_at = event.at.unwrap_or(0);
                by_event.insert(event.i, Message { id, sent_at, received_at: None });
                *count += 1;
            }
            EventKind::Receive { sent, .. } => {
                by_event.entry(sent).and_modify(|message| message.received_at = event.at);
            }
            _ => {}
        }
    }
    by_event.into_values().collect()
}
