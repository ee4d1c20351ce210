//! Separates a local state or a message into its *shape* and the numbers of the calls in it.
//!
//! The shape is the value with an index in the place of each number. For example, a process that
//! waits for its third call and one that waits for its seventh have the same shape, if they are at
//! the same line with the same variables. `call_fingerprints.rs` says what this is for.

use quorate_kernel::{Protocol, Renamed, engine};

use super::{InternTable, LocalState, ProcessEvent, ProcessState, ProtocolInterner};
use crate::network::model::transition::{CallShape, InternedKind};

/// The shapes so far. They have tables of their own, because no handler may ever get one.
pub(super) struct Shapes<P: Protocol> {
    local_states: InternTable<LocalState<P>>,
    messages: InternTable<ProcessEvent<P>>,
}

impl<P: Protocol> Default for Shapes<P> {
    fn default() -> Self {
        Self { local_states: InternTable::default(), messages: InternTable::default() }
    }
}

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns the shape and the calls of a local state, or of the delivery of a message.
    pub(super) fn shape_of(&mut self, kind: InternedKind, id: u32) -> CallShape {
        if kind == InternedKind::LocalState {
            let mut local_state = self.local_states[id as usize].clone();
            // A call does not survive a crash, so only the volatile state has numbers.
            let calls = engine::index_calls(|by| {
                if let ProcessState::Up(up) = &mut local_state.state {
                    up.state.rename(by);
                }
            });
            let (shape, _) = self.shapes.local_states.insert_full(local_state);
            return CallShape { shape: shape as u32, calls: calls.into() };
        }

        assert_eq!(kind, InternedKind::Event, "a history keeps its numbers");
        let mut event = self.events[id as usize].clone();
        let calls = engine::index_calls(|by| {
            if let ProcessEvent::Message { message, .. } = &mut event {
                message.rename(by);
            }
        });
        let (shape, _) = self.shapes.messages.insert_full(event);
        CallShape { shape: shape as u32, calls: calls.into() }
    }
}
