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

use super::{ProcessEvent, ProcessState, ProtocolInterner};
use crate::network::model::id_map::IdMap;

/// The messages declared obsolete in each local state, and the progress of verifying that.
#[derive(Default)]
pub(crate) struct ObsoleteMessages {
    /// True if a message declared obsolete was found to have an effect, which disables the removal
    /// of obsolete messages.
    disabled: bool,
    by_state: Vec<LocalObsolescence>,
}

/// The progress of verifying the obsolete messages of one local state.
#[derive(Default)]
struct LocalObsolescence {
    /// The messages that are verified to be ignored in this state and its known successors.
    ignored: IdMap<()>,
    successors: Vec<u32>,
}

impl ObsoleteMessages {
    fn of(&mut self, local_state: u32) -> &mut LocalObsolescence {
        let index = local_state as usize;
        self.by_state.resize_with(self.by_state.len().max(index + 1), Default::default);
        &mut self.by_state[index]
    }
}

impl<P: Protocol> ProtocolInterner<'_, P> {
    /// Returns true if obsolete messages are removed. Bit flips disable this, because a corrupted
    /// process may need an old message again.
    pub(crate) fn drops_obsolete(&self) -> bool {
        let scope = &self.question.scope;
        let is_applicable = scope.flips == 0 && !scope.fifo && !self.has_durations();
        P::has_obsolete_messages(self.question.config)
            && scope.reduce_order
            && is_applicable
            && !self.obsolete.disabled
    }

    /// Returns true if the protocol declares a message obsolete in a local state, and starts
    /// verifying that.
    pub(crate) fn is_obsolete(&mut self, local_state: u32, event: u32) -> bool {
        let declared = self.is_declared_obsolete(local_state, event);
        if declared {
            self.verify_obsolete(vec![(local_state, event)]);
        }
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

    /// Verifies that each message is ignored in its local state and in all known successors.
    fn verify_obsolete(&mut self, mut worklist: Vec<(u32, u32)>) {
        while let Some((local_state, event)) = worklist.pop() {
            // A crashed process ignores everything; it is checked again after its restart.
            let (up, down) = match self.local_states[local_state as usize].state {
                ProcessState::Up(_) => (true, false),
                ProcessState::Down(_) => (false, true),
                _ => (false, false),
            };
            let ignored = &mut self.obsolete.of(local_state).ignored;
            if !(up || down) || ignored.get(event).is_some() {
                continue;
            }
            ignored.insert(event, ());
            if up
                && !(self.is_declared_obsolete(local_state, event)
                    && self.ignores(local_state, event))
            {
                self.obsolete.disabled = true;
                self.symmetry_tables.must_restart.store(true, Ordering::Relaxed);
                return;
            }
            let after = &self.obsolete.of(local_state).successors;
            worklist.extend(after.iter().map(|next| (*next, event)));
        }
    }

    /// Returns true if a message has no effect in a local state, and fires no rule.
    fn ignores(&mut self, local_state: u32, event: u32) -> bool {
        let range = self.transition_range(local_state, event);
        let mut transitions = self.table.get(range).iter();
        transitions.all(|one| one.is_no_op && self.table.effects_of(one).fired_rules == 0)
    }

    /// Records the successors of a local state by the transitions in `range`, and verifies that its
    /// obsolete messages stay obsolete in them.
    pub(crate) fn record_successors(&mut self, local_state: u32, range: (u32, u32)) {
        let (known, mut worklist) = (self.obsolete.of(local_state), Vec::new());
        for next in self.table.get(range).iter().map(|transition| transition.next) {
            if next != local_state && !known.successors.contains(&next) {
                known.successors.push(next);
                worklist.extend(known.ignored.iter().map(|(event, ())| (next, event)));
            }
        }
        self.verify_obsolete(worklist);
    }
}
