//! Tells whether the timers of interned local states can still change anything.

use quorate_kernel::Protocol;
use quorate_kernel::idle::{Pending, is_idle};

use super::{ProcessState, ProtocolInterner};

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns true if the running timers of these local states, and the messages among them that
    /// follow, change no state. The other processes take no steps.
    pub(super) fn are_idle(&self, local_states: &[u32]) -> bool {
        let (question, mut pending) = (self.question, Vec::new());
        let mut states = vec![None; question.group.size()];
        for local in local_states.iter().map(|id| &self.local_states[*id as usize]) {
            let ProcessState::Up(up) = &local.state else { continue };
            states[local.process.index()] = Some((&up.state, &up.durable.stable));
            pending.extend(
                up.timers.iter().map(|timer| (local.process, Pending::Timer(timer.clone()))),
            );
        }
        is_idle((question.group, question.config, question.scope.mutation), &states, pending)
    }
}
