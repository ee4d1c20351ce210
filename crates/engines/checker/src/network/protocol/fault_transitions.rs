//! Enumerates the fault transitions of one process: crashes within or between steps, restarts and
//! bit flips.

use quorate_kernel::{Bits, Links, OutputOf, Problem, Process, Protocol, RecordOf, Stable};
use quorate_simulator::semantics::{ErrorControlCode, HandlerEvent};

use super::handler_execution::{HandlerEffects, StepExecution};
use super::{
    DurableState, LocalState, ObservableEvent, ProcessEvent, ProcessState, ProtocolInterner,
    RunningProcessState,
};
use crate::bit_flips::{BitFlipEffect, CorruptedRead};
use crate::network::model::transition::{CrashPoint, LocalTransition, TransitionChoices};

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns the transitions in which a crash interrupts a step, one for each crash point.
    pub(crate) fn mid_step_crashes(
        &mut self,
        local_state: &LocalState<P>,
        up: &RunningProcessState<P>,
        event: &ProcessEvent<P>,
        execution: StepExecution<P>,
        details: TransitionChoices,
        permanent: bool,
    ) -> Vec<LocalTransition> {
        let sender = (local_state.process, local_state.initial_config);
        let mut all = Vec::new();
        let mut durable = up.durable.clone();
        let mut handlers_done = 0;
        // A crash before the first write differs from a crash before the step only in the
        // observations, or for a state property, since the message is no longer in flight.
        let is_observable = self.observes_messages()
            || !self.is_standard()
                && matches!(event, ProcessEvent::Request { .. } | ProcessEvent::Restart { .. });
        for (at, handler) in execution.handlers.iter().enumerate() {
            if handler.records.is_empty()
                && handler.sends.iter().all(|(to, _)| *to == local_state.process)
            {
                continue;
            }
            for stored in 0..=handler.records.len() {
                let written = stored == handler.records.len();
                for reached in self.reached_sets(local_state.process, handler, written) {
                    if at == 0 && stored == 0 && !written && !is_observable {
                        continue;
                    }
                    let cut = CrashPoint { handlers_done, stored: stored as u32, reached };
                    let sets = self.timers_set(local_state.process, &execution.handlers[..at]);
                    let choices = details.choices[..handler.choice_count].to_vec();
                    let details = TransitionChoices {
                        crash_point: Some(cut),
                        timers_set: sets,
                        choices,
                        ..details.clone()
                    };
                    let mut survived = durable.clone();
                    self.write(&mut survived, &handler.records[..stored]);
                    let mut sends = self.sends(sender, &execution.handlers[..at]).into_vec();
                    sends.extend(
                        self.sends(sender, std::slice::from_ref(handler)).iter().filter(|event| {
                            written && reached >> self.receiver_of(**event) & 1 == 1
                        }),
                    );
                    let mut entries =
                        self.entries(local_state, Some(event), &execution.handlers[..at]);
                    let outputs = surviving_outputs(handler, reached).filter(|_| written);
                    entries.extend(outputs.cloned().map(ObservableEvent::Output));
                    all.extend(self.crash_transitions(
                        local_state,
                        survived,
                        permanent,
                        entries,
                        sends,
                        (&execution, details),
                    ));
                }
            }
            handlers_done += 1;
            self.write(&mut durable, &handler.records);
        }
        all
    }

    fn observes_messages(&self) -> bool {
        P::properties(self.question.config).iter().any(|it| it.reads_messages())
    }

    fn receiver_of(&self, event: u32) -> u16 {
        match &self.events[event as usize] {
            ProcessEvent::Message { to, .. } => to.0,
            _ => 0,
        }
    }

    /// Returns the possible sets of processes reached by an interrupted handler's messages; only
    /// the empty set unless all its records were `written`. Every subset is enumerated if links
    /// deliver even when the sender crashes, for state properties, and if outputs survive with
    /// messages; otherwise the full set suffices.
    fn reached_sets(&self, me: Process, handler: &HandlerEffects<P>, written: bool) -> Vec<u64> {
        let all = handler.sends.iter().fold(0u64, |set, (to, _)| set | 1 << to.0) & !(1 << me.0);
        match self.question.scope.links {
            _ if !written => vec![0],
            _ if self.observes_messages() || !handler.outputs_before.is_empty() => subsets(all),
            Links::Strong => subsets(all),
            Links::Reliable | Links::Lossy => vec![all],
        }
    }

    fn write(&self, durable: &mut DurableState<P>, records: &[RecordOf<P>]) {
        for record in records {
            durable.stable.apply(record);
            if self.tracks_records {
                durable.disk.push(record.clone());
            }
        }
    }

    /// Returns the transitions of a crash with this durable state, one for each suffix of records
    /// that the disk may lose.
    fn crash_transitions(
        &mut self,
        local_state: &LocalState<P>,
        durable: DurableState<P>,
        permanent: bool,
        mut entries: Vec<ObservableEvent<P>>,
        sends: Vec<u32>,
        (execution, details): (&StepExecution<P>, TransitionChoices),
    ) -> Vec<LocalTransition> {
        entries.push(ObservableEvent::Crashed);
        let entry = self.intern_entries(entries);
        let (tosses, fired_rules) = (execution.tosses(), execution.fired_rules);
        let states = self.states_after_crash(durable, permanent);
        let transition = |(lost_records, body)| LocalTransition {
            local_state: self.intern_state(LocalState { state: body, ..local_state.clone() }),
            sends: sends.clone().into(),
            entry,
            tosses: tosses.clone(),
            fired_rules,
            crashed: true,
            silent: false,
            details: Box::new(TransitionChoices { lost_records, ..details.clone() }),
        };
        states.into_iter().map(transition).collect()
    }

    /// Returns the possible states of a crashed process, each with the number of records that its
    /// disk lost.
    fn states_after_crash(
        &self,
        durable: DurableState<P>,
        permanent: bool,
    ) -> Vec<(u32, ProcessState<P>)> {
        // A state property may inspect the storage of a process that never restarts.
        if permanent && !P::observes_states(self.question.config) {
            return vec![(0, ProcessState::Halted)];
        }
        let max = if self.question.scope.lossy_disks { durable.disk.len() } else { 0 };
        let forget = |lost_records: usize| {
            if lost_records == 0 {
                return (0, ProcessState::Down(durable.clone()));
            }
            let disk = durable.disk[..durable.disk.len() - lost_records].to_vec();
            (
                lost_records as u32,
                ProcessState::Down(DurableState {
                    stable: replay_records::<P>(self.question.config, &disk),
                    disk,
                    ..durable
                }),
            )
        };
        (0..=max).map(forget).collect()
    }

    pub(crate) fn crash_between_steps(
        &mut self,
        local_state: &LocalState<P>,
        up: &RunningProcessState<P>,
        permanent: bool,
    ) -> Vec<LocalTransition> {
        let entry = self.intern_entries(vec![ObservableEvent::Crashed]);
        let states = self.states_after_crash(up.durable.clone(), permanent);
        let transition = |(lost_records, body)| LocalTransition {
            local_state: self.intern_state(LocalState { state: body, ..local_state.clone() }),
            entry,
            crashed: true,
            details: Box::new(TransitionChoices { lost_records, ..TransitionChoices::default() }),
            ..LocalTransition::default()
        };
        states.into_iter().map(transition).collect()
    }

    pub(crate) fn restarted(
        &mut self,
        who: Process,
        local_state: &LocalState<P>,
        durable: &DurableState<P>,
    ) -> Vec<LocalTransition> {
        self.reboot(who, local_state, durable, vec![ObservableEvent::Restarted])
    }

    /// Returns the transitions of rebooting from stable storage; none if a record is detectably
    /// corrupted.
    fn reboot(
        &mut self,
        who: Process,
        local_state: &LocalState<P>,
        durable: &DurableState<P>,
        before: Vec<ObservableEvent<P>>,
    ) -> Vec<LocalTransition> {
        if durable.damaged {
            return Vec::new();
        }
        let mut durable = durable.clone();
        if self.tracks_records {
            durable.stable = replay_records::<P>(self.question.config, &durable.disk);
        }
        self.booted(who, local_state.initial_config, durable, before)
    }

    /// Returns the possible transitions of a process's boot. `before` holds the crash and restart
    /// events to record before it, and is empty for the first boot.
    pub(crate) fn booted(
        &mut self,
        who: Process,
        initial_config: u16,
        durable: DurableState<P>,
        before: Vec<ObservableEvent<P>>,
    ) -> Vec<LocalTransition> {
        let (mut all, first) = (Vec::new(), before.is_empty());
        let name = self.question.identity(initial_config, who).unwrap_or(who);
        let is_twin = self.question.is_twin(initial_config, who);
        for execution in self.executions(name, None, &durable, HandlerEvent::Boot) {
            let sends = self.sends((who, initial_config), &execution.handlers);
            let (details, tosses) = (execution.details(), execution.tosses());
            let outputs =
                execution.handlers.iter().flat_map(|handler| handler.outputs.iter().cloned());
            let entries = before.iter().cloned().chain(outputs.map(ObservableEvent::Output));
            let entry = self.intern_entries(entries.filter(|_| !is_twin).collect());
            let sets = self.timers_set(who, &execution.handlers);
            let body =
                ProcessState::Up(RunningProcessState { never_crashed: first, ..execution.after });
            let local_state =
                self.intern_state(LocalState { process: who, initial_config, state: body });
            let (fired_rules, details) = (
                execution.fired_rules,
                Box::new(TransitionChoices { timers_set: sets, ..details }),
            );
            all.push(LocalTransition {
                local_state,
                sends,
                entry,
                tosses,
                fired_rules,
                crashed: false,
                silent: false,
                details,
            });
        }
        all
    }

    /// Returns the transitions in which a crash interrupts a restart.
    pub(crate) fn mid_boot_crashes(
        &mut self,
        local_state: &LocalState<P>,
        durable: &DurableState<P>,
        event: u32,
        permanent: bool,
    ) -> Vec<LocalTransition> {
        if !matches!(self.events[event as usize], ProcessEvent::Restart { .. }) {
            return Vec::new();
        }
        let mut all = Vec::new();
        for execution in self.executions(local_state.process, None, durable, HandlerEvent::Boot) {
            // If the boot writes no records, a crash just after it is equivalent, unless links
            // deliver even when the sender crashes or a requirement is not a built-in one.
            let is_exact = !self.is_standard() || self.question.scope.links == Links::Strong;
            if !is_exact && execution.handlers.iter().all(|handler| handler.records.is_empty()) {
                continue;
            }
            let details = execution.details();
            let up = RunningProcessState { durable: durable.clone(), ..execution.after.clone() };
            let event = ProcessEvent::Restart { who: local_state.process };
            all.extend(self.mid_step_crashes(
                local_state,
                &up,
                &event,
                execution,
                details,
                permanent,
            ));
        }
        all
    }

    /// Returns the transitions in which bits flip in the volatile state or in a stored record.
    pub(crate) fn flipped(
        &mut self,
        local_state: &LocalState<P>,
        up: &RunningProcessState<P>,
    ) -> Vec<LocalTransition> {
        let protection = self.question.scope.protection;
        let mut all = Vec::new();
        for (bits, read) in self.flip_effects(&up.state, protection.states) {
            let details =
                TransitionChoices { bits: Some((None, bits)), ..TransitionChoices::default() };
            match read {
                CorruptedRead::Data(state) => all.push(self.corrupted_state(
                    local_state,
                    RunningProcessState { state, ..up.clone() },
                    details,
                )),
                CorruptedRead::Error if up.durable.damaged => {
                    let body = ProcessState::Down(up.durable.clone());
                    let local_state =
                        self.intern_state(LocalState { state: body, ..local_state.clone() });
                    let entry = self.intern_entries(vec![ObservableEvent::Crashed]);
                    let (crashed, details) = (true, Box::new(details));
                    all.push(LocalTransition {
                        local_state,
                        entry,
                        crashed,
                        details,
                        ..LocalTransition::default()
                    });
                }
                CorruptedRead::Error => {
                    let before = vec![ObservableEvent::Crashed, ObservableEvent::Restarted];
                    let booted = self.reboot(local_state.process, local_state, &up.durable, before);
                    let by = |one: LocalTransition| {
                        let details =
                            TransitionChoices { bits: details.bits.clone(), ..*one.details };
                        LocalTransition { details: Box::new(details), ..one }
                    };
                    all.extend(booted.into_iter().map(by));
                }
            }
        }
        for (at, record) in up.durable.disk.iter().enumerate() {
            for (bits, read) in self.flip_effects(record, protection.records) {
                let details = TransitionChoices {
                    bits: Some((Some(at as u32), bits)),
                    ..TransitionChoices::default()
                };
                let mut up = up.clone();
                match read {
                    CorruptedRead::Data(record) => up.durable.disk[at] = record,
                    CorruptedRead::Error => up.durable.damaged = true,
                }
                all.push(self.corrupted_state(local_state, up, details));
            }
        }
        all
    }

    fn corrupted_state(
        &mut self,
        local_state: &LocalState<P>,
        up: RunningProcessState<P>,
        details: TransitionChoices,
    ) -> LocalTransition {
        let number =
            self.intern_state(LocalState { state: ProcessState::Up(up), ..local_state.clone() });
        LocalTransition {
            local_state: number,
            details: Box::new(details),
            ..LocalTransition::default()
        }
    }

    /// Returns each effect of bit flips on a datum: the flipped bits and the result of reading it.
    /// Flips without effect are omitted.
    ///
    /// Unprotected data flip one bit per step, which reaches the same states. Simultaneous flips
    /// matter only for data protected by a code.
    pub(crate) fn flip_effects<T: Bits + Clone>(
        &mut self,
        datum: &T,
        code: ErrorControlCode,
    ) -> Vec<(Vec<u32>, CorruptedRead<T>)> {
        let domain = P::domain(self.question.config);
        let max =
            if code == ErrorControlCode::Plain { 1 } else { self.question.scope.flips.into() };
        // Here id 1 means unchanged data, and id 0 a detected error.
        let flip_effects = self.flips.effects_unbounded((datum, 1), code, domain, max).into_iter();
        let read = |(effect, changed): (BitFlipEffect, Option<T>)| match (effect.result, changed) {
            (_, Some(changed)) => Some((effect.bits, CorruptedRead::Data(changed))),
            (0, None) => Some((effect.bits, CorruptedRead::Error)),
            (_, None) => None,
        };
        flip_effects.filter_map(read).collect()
    }
}

/// Returns the outputs of a handler that a crash leaves, if all its records are stored and its
/// messages reach the processes in the bit set `reached`.
fn surviving_outputs<P: Protocol>(
    handler: &HandlerEffects<P>,
    reached: u64,
) -> impl Iterator<Item = &OutputOf<P>> {
    let last = handler
        .outputs_before
        .iter()
        .rfind(|(to, _)| reached.checked_shr(to.0.into()).unwrap_or(0) & 1 == 1);
    let (before, after) = handler.outputs.split_at(last.map_or(0, |(_, count)| *count));
    before.iter().chain(after.iter().filter(|output| P::Problem::precedes_messages(output)))
}

/// Rebuilds the stable state by applying the records on a disk.
fn replay_records<P: Protocol>(config: &P::Config, disk: &[RecordOf<P>]) -> P::Stable {
    let mut stable = P::initial_stable(config);
    for record in disk {
        stable.apply(record);
    }
    stable
}

/// Returns every subset of a bit set of processes.
fn subsets(all: u64) -> Vec<u64> {
    let mut subsets = vec![all];
    let mut now = all;
    while now > 0 {
        now = (now - 1) & all;
        subsets.push(now);
    }
    subsets
}

#[cfg(test)]
mod tests {
    use crate::network::protocol::fault_transitions::subsets;

    #[test]
    fn subsets_are_enumerated_once() {
        let mut all = subsets(0b1011);
        all.sort_unstable();
        assert_eq!(all, [0, 1, 2, 3, 8, 9, 10, 11]);
    }
}
