//! Updates the interned observations (a run's recorded inputs, outputs and faults) and evaluates
//! the requirement monitors on them (see docs/reference/fault-model.md).

use quorate_kernel::any::is_no_panic;
use quorate_kernel::engine::Step;
use quorate_kernel::{
    Observation, Observations, ObservationsOf, Process, ProcessSet, Protocol, RequirementClass,
    RunEnd,
};

use super::{LocalState, ObservableEvent, ProcessEvent, ProcessState, ProtocolInterner};
use crate::network::global_state_encoding::bit;
use crate::network::model::transition::{LivenessStatus, LocalTransition, RunStatus};
use crate::network::question::run::STEP_TICKS;

/// A large time offset for testing whether a run's history records timestamps: it does not if
/// recording an event this much later gives the same history.
const MUCH_LATER: u64 = 1 << 40;

fn observe<P: Protocol>(
    observations: &mut ObservationsOf<P>,
    who: Process,
    at: u64,
    entry: &ObservableEvent<P>,
) {
    match entry {
        ObservableEvent::Input(input) => observations.observe(who, at, Observation::Input(input)),
        ObservableEvent::Output(output) => {
            observations.observe(who, at, Observation::Output(output))
        }
        ObservableEvent::Crashed => observations.crashed(who, at),
        ObservableEvent::Restarted => observations.restarted(who, at),
        ObservableEvent::Step(step) => observations.stepped(who, &**step),
    }
}

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Adds each transition's state change to its list of observable events, if state properties
    /// are checked. `cause` is the previous local state and the event, or `None` for a first boot.
    pub(super) fn add_state_changes(
        &mut self,
        cause: Option<(&LocalState<P>, &ProcessEvent<P>)>,
        mut all: Vec<LocalTransition>,
    ) -> Vec<LocalTransition> {
        for transition in all.iter_mut().filter(|_| P::observes_states(self.question.config)) {
            let Some(step) = self.state_change(cause, transition) else { continue };
            let mut entries = self.entries_of(transition.entry).to_vec();
            entries.push(ObservableEvent::Step(Box::new(step)));
            (transition.entry, transition.silent) = (self.intern_entries(entries), false);
        }
        all
    }

    /// Returns the change that a transition makes to the observed global state, if any.
    fn state_change(
        &self,
        cause: Option<(&LocalState<P>, &ProcessEvent<P>)>,
        transition: &LocalTransition,
    ) -> Option<Step<P>> {
        let (after, group) =
            (&self.local_states[transition.local_state as usize], self.question.group);
        let traitors = &self.question.initial_configs[usize::from(after.initial_config)].traitors;
        let is_honest = |who: Process| who.0 < group.n && !traitors.contains(who);
        let (state, durable) = match &after.state {
            ProcessState::Up(up) if is_honest(after.process) => {
                (Some(up.state.clone()), &up.durable)
            }
            ProcessState::Down(durable) => (None, durable),
            _ => return (cause.is_none() && after.process.0 < group.n).then(Step::hidden),
        };
        let event = cause.map(|(_, event)| match event {
            ProcessEvent::Interrupted { event, .. } => &self.events[*event as usize],
            event => event,
        });
        let received = match event {
            Some(ProcessEvent::Message { from, message, .. })
                if is_honest(*from) && !self.question.scope.duplicates =>
            {
                Some((*from, message.clone()))
            }
            _ => None,
        };
        let sent =
            transition.sends.iter().filter_map(|event| match &self.events[*event as usize] {
                ProcessEvent::Message { to, message, .. } if to.0 < group.n => {
                    Some((*to, message.clone()))
                }
                _ => None,
            });
        let (stable, rules) = (Some(durable.stable.clone()), transition.fired_rules);
        let seen = |step: Step<P>| step.projected(after.process, self.question.config);
        let step =
            seen(Step { received, sent: sent.collect(), state, stable, rules, facts: Vec::new() });
        let Some((LocalState { state: ProcessState::Up(up), .. }, _)) = cause else {
            return Some(step);
        };
        let (state, stable) = (Some(up.state.clone()), Some(up.durable.stable.clone()));
        (transition.entry != 0 || step != seen(Step { state, stable, ..Step::hidden() }))
            .then_some(step)
    }

    pub(crate) fn run_end(&self, status: RunStatus) -> RunEnd {
        let set = |mask: u64| -> ProcessSet {
            self.question.group.processes().filter(|p| mask & bit(p.0) != 0).collect()
        };
        RunEnd {
            group: self.question.group,
            faulty: set(status.down | status.traitors),
            byzantine: set(status.traitors),
            complete: status.complete,
            terminal: status.terminal,
            deadline: u64::MAX,
            gst: 0,
            end_time: 0,
            lost: Some(status.lost > 0),
        }
    }

    /// Returns true if all requirements are built-in ones, so that none depends on timestamps or on
    /// outputs lost in a crash.
    pub(crate) fn is_standard(&self) -> bool {
        self.question.requirements.iter().all(|one| one.is_standard())
    }

    /// Returns the logical time of the step after `clock`, or 0 if all requirements are built-in
    /// ones, which do not depend on time.
    fn next_time(&self, clock: u64) -> u64 {
        if self.is_standard() { 0 } else { clock + STEP_TICKS }
    }

    /// Appends a process's observable events (`entry`) to a run's interned history, and returns the
    /// new history's id. The logical clock advances only if the history records the timestamp, so
    /// it adds no states otherwise.
    pub(crate) fn record_entry(&mut self, observations: u32, process: u16, entry: u32) -> u32 {
        if entry == 0 {
            return observations;
        }
        let (before, clock) = &self.observation_table[observations as usize];
        let at = |time: u64| {
            let mut observations = before.clone();
            for entry in &self.entries[entry as usize] {
                observe(&mut observations, Process(process), time, entry);
            }
            observations
        };
        let now = self.next_time(*clock);
        let after = at(now);
        let clock = if now > 0 && after != at(now + MUCH_LATER) { now } else { *clock };
        self.observation_table.insert_full((after, clock)).0 as u32
    }

    /// Appends the outputs of a process's first boot to a run's interned history, and returns the
    /// new history's id. All processes boot at time 0.
    pub(crate) fn record_boot(&mut self, observations: u32, who: Process, entry: u32) -> u32 {
        let mut after = self.observation_table[observations as usize].0.clone();
        self.entries[entry as usize].iter().for_each(|entry| observe(&mut after, who, 0, entry));
        self.observation_table.insert_full((after, 0)).0 as u32
    }

    /// Returns true if any interned run history depends on the times of steps.
    pub(crate) fn uses_timestamps(&self) -> bool {
        self.observation_table.iter().any(|(_, clock)| *clock > 0)
    }

    /// Returns true if any interned run history ends in a panic. No other monitor sees beyond one.
    pub(crate) fn has_panicked(&self) -> bool {
        let end = self.run_end(RunStatus::default());
        let mut monitors = self.question.requirements.iter().filter(|one| is_no_panic(one.name));
        monitors.any(|one| {
            self.observation_table.iter().any(|(observed, _)| one.check(observed, &end).is_err())
        })
    }

    /// Runs the monitors and returns the violated requirements: bit k stands for requirement k.
    pub(crate) fn check_requirements(&mut self, observations: u32, status: RunStatus) -> u64 {
        let (observations, clock) = &self.observation_table[observations as usize];
        let violated = |complete: bool| {
            let end = RunEnd { end_time: *clock, ..self.run_end(RunStatus { complete, ..status }) };
            let requirements = self.question.requirements.iter().enumerate();
            let violated = requirements.filter(|(_, one)| one.check(observations, &end).is_err());
            violated.fold(0u64, |set, (at, _)| set | 1 << at)
        };
        let (now, if_complete) = (violated(false), violated(true));
        self.liveness_requirements |=
            (now ^ if_complete) & !self.of_class(|it| it == RequirementClass::Deadlock);
        if status.complete { if_complete } else { now }
    }

    /// Returns the requirements whose class satisfies `is`: bit k stands for requirement k.
    pub(crate) fn of_class(&self, is: fn(RequirementClass) -> bool) -> u64 {
        let requirements = self.question.requirements.iter().enumerate();
        requirements.filter(|(_, one)| is(one.class)).fold(0, |set, (at, _)| set | 1 << at)
    }

    /// Returns the processes whose obligation under one liveness requirement is pending, and those
    /// whose obligation is met, evaluated before a step and after each of its observable events.
    pub(crate) fn liveness_status(
        &self,
        requirement: usize,
        (observations, status): (u32, RunStatus),
        (process, entry): (u16, u32),
    ) -> LivenessStatus {
        let (mut observations, clock) = self.observation_table[observations as usize].clone();
        let (who, now) = (Process(process), self.next_time(clock));
        let end = RunEnd { end_time: now, ..self.run_end(status) };
        let mut waiting = LivenessStatus::default();
        let mut check = |observations: &ObservationsOf<P>, has_changed: bool| {
            let Err(violation) = self.question.requirements[requirement].check(observations, &end)
            else {
                return waiting.served = u64::MAX;
            };
            let witnesses = end.group.processes().filter(|p| violation.concerns(*p));
            let witnesses = witnesses.fold(0, |set, p| set | 1 << p.0);
            waiting.waiting |= witnesses;
            if self.question.requirements[requirement].class == RequirementClass::Response {
                waiting.served |= !witnesses;
            }
            waiting.served |= u64::from(has_changed && !violation.concerns(who)) << process;
        };
        check(&observations, false);
        for entry in &self.entries[entry as usize] {
            let before = observations.clone();
            observe(&mut observations, who, now, entry);
            check(&observations, observations != before);
        }
        waiting
    }
}
