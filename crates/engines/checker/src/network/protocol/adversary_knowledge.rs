//! Enumerates the messages that Byzantine processes (traitors) can send to each receiver state.
//! With signatures, they are limited to what traitors can sign or have received.
//!
//! With signatures, a traitor's state is the set of messages sent to it. It receives them
//! immediately, and traitors pool their knowledge. This loses no behaviour, because earlier
//! knowledge removes no lie and is invisible to other processes. Lies are enumerated per pair of
//! receiver state and adversary knowledge.

use std::collections::BTreeSet;

use quorate_kernel::{Process, Protocol, engine};

use super::{LocalState, ProcessEvent, ProcessState, ProtocolInterner};
use crate::network::model::transition::{LocalTransition, TransitionChoices};

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns the initial state of a Byzantine process that sends arbitrary messages.
    pub(crate) fn initial_traitor_state(&self) -> ProcessState<P> {
        let is_signed = P::is_signed(self.question.config);
        if is_signed { ProcessState::Eavesdropper(BTreeSet::new()) } else { ProcessState::Traitor }
    }

    /// Returns the transition in which a traitor adds a delivered message to its knowledge.
    pub(crate) fn overhear(
        &mut self,
        local_state: &LocalState<P>,
        seen: &BTreeSet<P::Message>,
        event: &ProcessEvent<P>,
    ) -> Vec<LocalTransition> {
        let ProcessEvent::Message { message, .. } = event else { return Vec::new() };
        let mut seen = seen.clone();
        seen.insert(message.clone());
        let local_state = self.intern_state(LocalState {
            state: ProcessState::Eavesdropper(seen),
            ..local_state.clone()
        });
        vec![LocalTransition {
            local_state,
            silent: true,
            details: Box::new(TransitionChoices::default()),
            ..LocalTransition::default()
        }]
    }

    /// Returns the messages that Byzantine processes can send, given what they have received, to
    /// the process in the first local state. The other local states are theirs.
    pub(crate) fn lies_from_knowledge(&mut self, local_states: &[u32]) -> Box<[u32]> {
        let [receiver, eavesdroppers @ ..] = local_states else { return Box::default() };
        let receiver = self.local_states[*receiver as usize].clone();
        let ProcessState::Up(up) = &receiver.state else { return Box::default() };
        let mut seen = BTreeSet::new();
        let mut traitors: Vec<Process> = Vec::new();
        for eavesdropper in eavesdroppers {
            let eavesdropper = &self.local_states[*eavesdropper as usize];
            traitors.push(eavesdropper.process);
            if let ProcessState::Eavesdropper(heard) = &eavesdropper.state {
                seen.extend(heard.iter().cloned());
            }
        }
        let seen: Vec<P::Message> = seen.into_iter().collect();
        let mut all: Vec<u32> = Vec::new();
        for from in traitors {
            let to = receiver.process;
            for (message, _) in self.lies((from, to), &up.state, receiver.initial_config, &seen) {
                let lie = self.intern_event(ProcessEvent::Message { from, to, message });
                if !all.contains(&lie) {
                    all.push(lie);
                }
            }
        }
        all.into()
    }

    /// Returns the messages that traitors can send to a process in this state, as event ids.
    pub(crate) fn lies_to(&mut self, who: Process, state: &P, initial_config: u16) -> Box<[u32]> {
        let mut all = Vec::new();
        for from in self.question.initial_configs[usize::from(initial_config)].traitors.iter() {
            for (message, _) in self.lies((from, who), state, initial_config, &[]) {
                all.push(self.intern_event(ProcessEvent::Message { from, to: who, message }));
            }
        }
        all.into()
    }

    /// Returns the index of `message` in the enumeration of the messages that the Byzantine process
    /// `from` may send to the given receiver state.
    pub(crate) fn lie_index(
        &self,
        local_state: u32,
        from: Process,
        (message, seen): (&P::Message, &[P::Message]),
    ) -> Vec<u32> {
        let local_state = &self.local_states[local_state as usize];
        let ProcessState::Up(up) = &local_state.state else { return Vec::new() };
        let lies =
            self.lies((from, local_state.process), &up.state, local_state.initial_config, seen);
        let found = lies.into_iter().find(|(lie, _)| lie == message);
        found.map(|(_, lie_index)| lie_index).unwrap_or_default()
    }

    /// Returns the signing keys of all traitors in an initial configuration.
    pub(crate) fn signing_keys(&self, initial_config: u16) -> Vec<quorate_kernel::SigningKey> {
        let traitors = &self.question.initial_configs[usize::from(initial_config)].traitors;
        traitors.iter().map(engine::signing_key).collect()
    }
}
