//! A fingerprint that is equal for states which differ only in the numbers of their calls.
//!
//! On links that duplicate, a caller can never use a number again, because a copy of an old reply
//! may still arrive. So a loop of calls has infinitely many states. But a number only ties a reply
//! to its call. What matters is whether the caller still holds it, and for which of its calls.
//!
//! So each number is replaced by a *label*: its position among the numbers that its caller holds,
//! or `FORGOTTEN`. Two states with the same shapes and labels are bisimilar, by the rules of
//! `Protocol::makes_calls`:
//!
//! - A caller compares a number only with those that it holds, and labels keep those comparisons.
//! - A forgotten number stays forgotten, and other processes only copy it. So all forgotten numbers
//!   act alike, and the reply to such a call is ignored for ever.
//!
//! As with symmetry, only the visited set has these fingerprints. The frontier has real states, so
//! a counterexample has real numbers.

use quorate_kernel::Process;

use super::EncodedGlobalState;
use crate::network::model::fingerprint::{Fingerprint, StateComponent, component_hash, mix64};
use crate::network::model::transition::{CallShape, InternedKind, LOSABLE};
use crate::network::model::worker_tables::WorkerTransitionCache;

/// The label of a number that its caller no longer holds.
const FORGOTTEN: u64 = u64::MAX;

/// One worker's copy of the shapes, by the ids of their local states and messages.
#[derive(Default)]
pub(crate) struct CallCanonicaliser {
    local_states: Vec<Option<CallShape>>,
    messages: Vec<Option<CallShape>>,
    /// A scratch buffer for the hashes of the messages of one state.
    hashes: Vec<Fingerprint>,
}

impl CallCanonicaliser {
    /// Returns the fingerprint of a state whose messages form a set.
    pub(crate) fn fingerprint(
        &mut self,
        state: EncodedGlobalState<'_>,
        tables: &mut WorkerTransitionCache<'_>,
    ) -> Fingerprint {
        for &local_state in state.local_states() {
            fetch(&mut self.local_states, InternedKind::LocalState, local_state, tables);
        }
        for &message in state.messages() {
            fetch(&mut self.messages, InternedKind::Event, message & !LOSABLE, tables);
        }

        let label = |call: &(Process, u64)| {
            let (caller, _) = call;
            let held = &shape(&self.local_states, state.local_states()[caller.index()]).calls;
            held.iter().position(|known| known == call).map_or(FORGOTTEN, |index| index as u64)
        };
        let hash = |component: StateComponent, value: &CallShape| {
            let labels = value.calls.iter().map(label);
            labels.fold(component_hash(component, value.shape.into()), with_label)
        };

        let mut sum = state.header_fingerprint();
        for &local_state in state.local_states() {
            let local_state = shape(&self.local_states, local_state);
            sum = sum.wrapping_add(hash(StateComponent::LocalShape, local_state));
        }

        self.hashes.clear();
        for &message in state.messages() {
            debug_assert!(message & LOSABLE != 0, "links that duplicate are lossy");
            let link = tables.event(message);
            let message = shape(&self.messages, message & !LOSABLE);

            // A message from another process to the caller is a reply.
            let is_ignored_reply = match &*message.calls {
                [call @ (caller, _)] => {
                    caller.0 == link.to && link.from != link.to && label(call) == FORGOTTEN
                }
                _ => false,
            };
            if !is_ignored_reply {
                self.hashes.push(hash(StateComponent::MessageShape, message));
            }
        }

        // A request can be delivered any number of times, so several equal ones act like one.
        self.hashes.sort_unstable();
        self.hashes.dedup();
        self.hashes.iter().fold(sum, |sum, hash| sum.wrapping_add(*hash))
    }
}

/// Makes sure that a list has the shape of the value with this id.
fn fetch(
    known: &mut Vec<Option<CallShape>>,
    kind: InternedKind,
    id: u32,
    tables: &WorkerTransitionCache<'_>,
) {
    let index = id as usize;
    if known.len() <= index {
        known.resize(index + 1, None);
    }
    if known[index].is_none() {
        known[index] = Some(tables.system().call_shape(kind, id));
    }
}

fn shape(known: &[Option<CallShape>], id: u32) -> &CallShape {
    known[id as usize].as_ref().expect("the shapes of a state are fetched first")
}

/// Mixes a label into both lanes of a hash.
fn with_label(hash: Fingerprint, label: u64) -> Fingerprint {
    let salt = component_hash(StateComponent::CallLabel, label);
    let low = mix64(hash as u64 ^ salt as u64);
    let high = mix64((hash >> 64) as u64 ^ (salt >> 64) as u64);
    u128::from(high) << 64 | u128::from(low)
}
