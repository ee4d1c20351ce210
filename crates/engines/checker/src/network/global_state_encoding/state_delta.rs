//! The difference between a global state and one of its successors.
//!
//! Most successors have been visited before. So a step yields only a delta and a fingerprint, and
//! the successor is encoded later if it is new.

use super::{EncodedGlobalState, HEADER_WORDS};
use crate::network::model::worker_tables::WorkerTransitionCache;

/// The flag of an edit that removes the message with the index in its other bits. No event id has
/// this bit.
pub(crate) const REMOVAL: u32 = 1 << 30;

/// The changes that one step makes to a global state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StateDelta {
    pub(crate) process: u16,
    pub(crate) local_state: u32,
    /// The new words between the local states and the messages.
    pub(crate) header: [u32; HEADER_WORDS],
    /// The start and end of the changes to the messages, in a separate list of edits. An edit is a
    /// [`REMOVAL`], or a message to add. FIFO links get their new messages in this order.
    pub(crate) edits: (u32, u32),
}

impl StateDelta {
    /// Appends the encoding of the successor of `state` to `out`.
    #[inline]
    pub(crate) fn write_successor(
        &self,
        state: EncodedGlobalState<'_>,
        edits: &[u32],
        fifo: bool,
        tables: &WorkerTransitionCache<'_>,
        out: &mut Vec<u32>,
    ) {
        let edits = &edits[self.edits.0 as usize..self.edits.1 as usize];
        let start = out.len();
        let head = start + state.n + HEADER_WORDS;
        out.extend_from_slice(state.words);
        out[start + usize::from(self.process)] = self.local_state;
        out[head - HEADER_WORDS..head].copy_from_slice(&self.header);
        let (old_end, mut first_gap) = (out.len(), out.len());
        for edit in edits {
            if edit & REMOVAL == 0 {
                out.push(*edit);
            } else {
                let at = head + (edit & !REMOVAL) as usize;
                (out[at], first_gap) = (REMOVAL, first_gap.min(at));
            }
        }
        let (added, mut end) = (out.len() - old_end, first_gap);
        for at in first_gap..out.len() {
            out[end] = out[at];
            end += usize::from(out[at] != REMOVAL);
        }
        out.truncate(end);
        for last in end - added..end {
            match fifo {
                true => sift_last(&mut out[head..=last], |one| tables.known_event(one).link()),
                false => sift_last(&mut out[head..=last], |one| one),
            }
        }
    }
}

/// Moves the last message to its place among the others, which are sorted by `key`. It stays behind
/// those with an equal key.
#[inline(always)]
fn sift_last(messages: &mut [u32], key: impl Fn(u32) -> u32) {
    let mut at = messages.len() - 1;
    let (message, own) = (messages[at], key(messages[at]));
    while at > 0 && key(messages[at - 1]) > own {
        messages[at] = messages[at - 1];
        at -= 1;
    }
    messages[at] = message;
}
