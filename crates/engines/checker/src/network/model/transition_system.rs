//! The interface between the search engine and the interner of a protocol.

use std::sync::Arc;

use super::interner_calls::LoggedCall;
use super::learned_links::LearnedLinks;
use super::local_state_info::LocalStateInfo;
use super::partial_order_moves::ProcessMacroSteps;
use super::reductions::Reductions;
use super::transition::{
    CallShape, EventEndpoints, InitialState, InternedKind, LivenessStatus, RunStatus,
    SymmetryImages,
};
use super::transition_table::{CachedTransition, TransitionEffects};
use super::zone::Zones;

/// A protocol as a transition system over interned ids. Handlers are run on demand.
pub(crate) trait TransitionSystem: Send {
    /// Returns the status and enabled events of each interned local state whose id is at least
    /// `from`.
    fn local_states(&self, from: usize) -> &[Arc<LocalStateInfo>];
    /// Returns the sender and receiver of each interned event whose id is at least `from`.
    fn events(&self, from: usize) -> &[EventEndpoints];
    /// Returns the initial states, ordered by initial configuration.
    fn roots(&mut self) -> Vec<InitialState>;
    /// Returns the possible transitions of an event in a local state.
    fn transitions(&mut self, local_state: u32, event: u32) -> &[CachedTransition];
    /// Returns how often the protocol's code has run: once for each distinct local transition, and
    /// once for each distinct history if predicates on states are judged.
    fn evaluations(&self) -> u64 {
        0
    }
    /// Returns the work of the tests of symmetry so far, in states.
    fn symmetry_work(&self) -> u64 {
        0
    }
    /// Returns the size in bytes of all distinct run histories so far, as they are hashed.
    fn history_bytes(&self) -> u64 {
        0
    }
    /// Returns the interned effects of transitions with this id, if there are any.
    fn effects(&self, id: usize) -> Option<&TransitionEffects>;
    /// Returns true if messages that can no longer affect their receiver are removed from the
    /// network.
    fn drops_obsolete(&self) -> bool;
    /// Returns true if a message has no effect in this local state or any later one.
    fn is_obsolete(&mut self, local_state: u32, event: u32) -> bool;
    /// Returns a process's moves under partial-order reduction, if some worker has cached them
    /// under `key`.
    fn cached_moves(&self, key: &[u32]) -> Option<Arc<ProcessMacroSteps>> {
        let _ = key;
        None
    }
    /// Caches a process's moves under partial-order reduction, for the other workers.
    fn cache_moves(&mut self, key: &[u32], moves: &Arc<ProcessMacroSteps>) {
        let _ = (key, moves);
    }
    /// Returns the reductions that apply, unless a search needs all runs.
    fn reductions(&self) -> Reductions {
        Reductions::default()
    }
    /// Returns a local state or a message without the numbers of its calls, and those numbers.
    fn call_shape(&mut self, kind: InternedKind, id: u32) -> CallShape {
        let _ = kind;
        CallShape { shape: id, calls: Box::default() }
    }
    /// Returns what is known about the links, if this pass of the search uses persistent sets.
    fn learned_links(&self) -> Option<Arc<LearnedLinks>> {
        None
    }
    /// Returns true if no requirement can tell whether the steps of an event come before or after
    /// those of other processes.
    fn is_invisible(&mut self, local_state: u32, event: u32) -> bool {
        let _ = (local_state, event);
        false
    }
    /// Returns true if a delivery commutes with every sequence of these messages and of its
    /// receiver's own events.
    fn commutes(&mut self, local_state: u32, event: u32, messages: &[u32]) -> bool {
        let _ = (local_state, event, messages);
        false
    }
    /// Returns the event in which a crash interrupts the handling of `event`. The crash is
    /// `permanent` if no restart remains.
    fn interrupted(&mut self, event: u32, permanent: bool) -> u32;
    /// Returns the messages that Byzantine processes can send, given the signatures that they know,
    /// to the process in the first local state. The other local states are theirs, and hold the
    /// messages that they have received.
    fn signed_lies(&mut self, local_states: &[u32]) -> Box<[u32]>;
    /// Returns the event in which the message of `event` arrives with flipped bits.
    fn corrupted(&mut self, event: u32) -> u32;
    /// Appends a process's interned list of inputs, outputs and faults (`entry`) to a run's
    /// interned history (`observations`), and returns the new history's id.
    fn observe(&mut self, observations: u32, process: u16, entry: u32) -> u32;
    /// Returns the bit set of processes that have not decided.
    fn undecided(&self, observations: u32) -> u64;
    /// Returns the bit set of violated requirements.
    fn violations(&mut self, observations: u32, status: RunStatus) -> u64;
    /// Returns the processes whose obligation under one liveness requirement is pending, and those
    /// whose obligation is met, during a step whose observable events are `entry`.
    fn waiting(
        &self,
        requirement: usize,
        before: (u32, RunStatus),
        entry: (u16, u32),
    ) -> LivenessStatus;

    /// Returns the number of processes, excluding the extra copies (twins) that model Byzantine
    /// behaviour.
    fn group_size(&self) -> usize;

    /// Returns the bit set of requirements that are persistence properties.
    fn persistence_requirements(&self) -> u64;

    /// Returns true if some requirement is freedom from deadlock.
    fn judges_deadlock(&self) -> bool {
        false
    }

    /// Returns true if the timers of these local states, and the messages among them that follow,
    /// change no state.
    fn is_idle(&self, local_states: &[u32]) -> bool {
        let _ = local_states;
        false
    }

    /// Returns true if states that differ only by a shift of round numbers may be identified.
    fn is_round_invariant(&self) -> bool;

    /// Returns the images of interned states and events under the symmetry generators, skipping the
    /// first `from` of those computed so far.
    fn images(&mut self, from: usize) -> Vec<SymmetryImages>;
    /// Returns the lowest non-zero round number in a local state or event.
    fn lowest_round(&mut self, kind: InternedKind, id: u32) -> Option<u32>;
    /// Returns the id of a local state or event with every round lowered by `by`, which may be
    /// negative.
    fn lower_rounds(&mut self, kind: InternedKind, id: u32, by: i64) -> u32;
    /// Returns the zones of a timely network.
    fn zones(&mut self) -> &mut Zones;
    /// Returns the interner calls made so far, if they are logged.
    fn call_log(&self) -> &[LoggedCall] {
        &[]
    }
    /// Waits until every host has contributed its bytes, and returns all contributions in host
    /// order. All hosts have then allocated the same ids. Returns `None` if a host is lost.
    fn all_gather(&mut self, bytes: Vec<u8>) -> Option<Vec<Vec<u8>>> {
        Some(vec![bytes])
    }
    /// Returns the approximate size of the interner's tables in bytes.
    fn bytes(&self) -> u64;
}
