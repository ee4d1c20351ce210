//! Shifts the round numbers inside interned local states and events.

use std::sync::Arc;

use quorate_kernel::{Protocol, Renamed, Renaming};

use super::{DurableState, ProcessEvent, ProcessState, ProtocolInterner};
use crate::network::model::transition::{InitialState, InternedKind};
impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns true if an initial state has neither traitors nor crash-stop processes.
    pub(crate) fn is_fault_free(&self, root: &InitialState) -> bool {
        let initial_config = &self.question.initial_configs[root.initial_config];
        initial_config.traitors.is_empty() && initial_config.crash_stop.is_empty()
    }

    /// Maps the round numbers in an interned local state or event through `by`, and returns the id
    /// of the result.
    pub(crate) fn map_rounds(&mut self, kind: InternedKind, id: u32, by: &Renaming) -> u32 {
        if kind == InternedKind::Event {
            let mut event = self.events[id as usize].clone();
            match &mut event {
                ProcessEvent::Message { message, .. } => message.rename(by),
                ProcessEvent::Timer { timer, .. } => timer.rename(by),
                ProcessEvent::Interrupted { event, .. } | ProcessEvent::Corrupted { event } => {
                    *event = self.map_rounds(InternedKind::Event, *event, by);
                }
                _ => return id,
            }
            return self.intern_event(event);
        }
        let mut local_state = self.local_states[id as usize].clone();
        let rename_durable = |rename_durable: &mut DurableState<P>| {
            rename_durable.stable.rename(by);
            rename_durable.disk.rename(by);
        };
        match &mut local_state.state {
            ProcessState::Up(up) => {
                up.state.rename(by);
                Arc::make_mut(&mut up.timers).rename(by);
                rename_durable(&mut up.durable);
            }
            ProcessState::Down(down) => rename_durable(down),
            ProcessState::Halted | ProcessState::Traitor | ProcessState::Eavesdropper(_) => {
                return id;
            }
        }
        self.intern_state(local_state)
    }
}
