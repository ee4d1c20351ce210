//! Checks that a checkpoint refers only to ids that exist in the restored interner.

use quorate_kernel::Protocol;

use super::checkpoint::Checkpoint;
use crate::network::global_state_encoding::{EncodedGlobalState, HEADER_WORDS};

use crate::network::model::transition::LOSABLE;
use crate::network::protocol::logged_interner::LoggedInterner;
impl<P: Protocol> LoggedInterner<'_, P> {
    /// Returns true if every id in the checkpoint's states and checked histories exists.
    pub(crate) fn has_all_ids(&self, checkpoint: &Checkpoint) -> bool {
        let interner = &self.interner;
        let (n, is_in) =
            (interner.question.slot_count(), |number: u32, count| (number as usize) < count);
        let local_state = |(at, local_state): (usize, &u32)| {
            let local_state = interner.local_states.get_index(*local_state as usize);
            local_state.is_some_and(|local_state| local_state.process.index() == at)
        };
        let state = |words: &[u32]| {
            let state = EncodedGlobalState { words, n };
            words.len() >= n + HEADER_WORDS
                && state.local_states().iter().enumerate().all(local_state)
                && is_in(state.observations(), interner.observation_table.len())
                && state.messages().iter().all(|one| is_in(one & !LOSABLE, interner.events.len()))
        };

        let mut chunks = checkpoint
            .layer
            .iter()
            .flatten()
            .chain(checkpoint.done.iter().flat_map(|done| &done.chunks));
        checkpoint.initial_states.iter().all(|root| self.initial_states.contains(root))
            && chunks.all(|chunk| (0..chunk.len()).all(|at| state(chunk.get(at).0)))
            && checkpoint
                .checked
                .iter()
                .all(|(one, _)| is_in(*one, interner.observation_table.len()))
    }
}
