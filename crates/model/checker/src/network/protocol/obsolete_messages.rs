//! A reduction that removes obsolete messages from the network, such as votes that arrive after a
//! quorum is complete.
//!
//! If a protocol declares a message obsolete
//! ([`Protocol::is_obsolete`](quorate_kernel::Protocol::is_obsolete)), states that differ only in
//! that message are equivalent. The declaration is verified: the receiver must ignore the message
//! in the state in which it was removed and in every later state that the search finds. Otherwise
//! the search restarts without this reduction.

use std::sync::atomic::Ordering;

use quorate_kernel::Protocol;
use rustc_hash::{FxHashMap, FxHashSet};

use super::{ProcessEvent, ProcessState, ProtocolInterner};
use crate::network::model::transition::LocalTransition;

/// The messages declared obsolete in each local state, and the progress of verifying that.
#[derive(Default)]
pub(crate) struct ObsoleteMessages {
    /// True if a message declared obsolete was found to have an effect, which disables the removal
    /// of obsolete messages.
    disabled: bool,
    cache: FxHashMap<(u32, u32), bool>,
    /// The (local state, message) pairs for which the message is verified to be ignored, including
    /// those with successor states.
    checked: FxHashSet<(u32, u32)>,
    /// For each local state id, the messages verified to be ignored in it, as event ids.
    by_state: FxHashMap<u32, Vec<u32>>,
    /// The known successors of each local state.
    successors: FxHashMap<u32, Vec<u32>>,
}

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns true if obsolete messages are removed. Bit flips disable this, because a corrupted
    /// process may need an old message again.
    pub(crate) fn drops_obsolete(&self) -> bool {
        let scope = &self.question.scope;
        let is_applicable = scope.flips == 0 && !scope.fifo;
        P::has_obsolete_messages(self.question.config)
            && scope.reduce_order
            && is_applicable
            && !self.obsolete.disabled
    }

    /// Returns true if the protocol declares a message obsolete in a local state, and starts
    /// verifying that.
    pub(crate) fn is_obsolete(&mut self, local_state: u32, event: u32) -> bool {
        if let Some(known) = self.obsolete.cache.get(&(local_state, event)) {
            return *known;
        }
        let declared = self.is_declared_obsolete(local_state, event);
        if declared {
            self.verify_obsolete(local_state, event);
        }
        self.obsolete.cache.insert((local_state, event), declared);
        declared
    }

    pub(super) fn is_declared_obsolete(&self, local_state: u32, event: u32) -> bool {
        match (&self.local_states[local_state as usize].state, &self.events[event as usize]) {
            (ProcessState::Up(up), ProcessEvent::Message { from, message, .. }) => {
                up.state.is_obsolete(*from, message)
            }
            _ => false,
        }
    }

    /// Verifies that a message is ignored in a local state and in all its known successors.
    fn verify_obsolete(&mut self, local_state: u32, event: u32) {
        let mut worklist = vec![(local_state, event)];
        while let Some((local_state, event)) = worklist.pop() {
            // A crashed process ignores everything; it is checked again after its restart.
            let (up, down) = match self.local_states[local_state as usize].state {
                ProcessState::Up(_) => (true, false),
                ProcessState::Down(_) => (false, true),
                _ => (false, false),
            };
            if !(up || down) || !self.obsolete.checked.insert((local_state, event)) {
                continue;
            }
            let ignored = |transition: &LocalTransition| {
                transition.is_no_op(local_state) && transition.fired_rules == 0
            };
            let declared = || self.is_declared_obsolete(local_state, event);
            if up
                && !(declared()
                    && self.distinct_transitions(local_state, event).iter().all(ignored))
            {
                self.obsolete.disabled = true;
                self.symmetry_tables.must_restart.store(true, Ordering::Relaxed);
                return;
            }
            self.obsolete.by_state.entry(local_state).or_default().push(event);
            let after = self.obsolete.successors.get(&local_state).into_iter().flatten();
            worklist.extend(after.map(|next| (*next, event)));
        }
    }

    /// Records the successors of a local state, and verifies that its obsolete messages stay
    /// obsolete in them.
    pub(crate) fn record_successors(&mut self, local_state: u32, transitions: &[LocalTransition]) {
        for transition in
            transitions.iter().filter(|transition| transition.local_state != local_state)
        {
            let after = self.obsolete.successors.entry(local_state).or_default();
            if after.contains(&transition.local_state) {
                continue;
            }
            after.push(transition.local_state);
            for event in self.obsolete.by_state.get(&local_state).cloned().unwrap_or_default() {
                self.verify_obsolete(transition.local_state, event);
            }
        }
    }
}
