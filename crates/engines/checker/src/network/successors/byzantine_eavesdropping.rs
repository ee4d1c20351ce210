//! Steps of traitors in protocols with signatures: receiving messages immediately, and sending lies
//! built from them.

use super::SuccessorGenerator;
use super::sink::SuccessorSink;
use crate::network::global_state_encoding::{EncodedGlobalState, members};
use crate::network::model::step::StepKind;
use crate::network::model::transition::LOSABLE;
impl SuccessorGenerator<'_> {
    /// Emits the delivery of the first message that a traitor has yet to receive. Returns false if
    /// there is none.
    pub(crate) fn overhear(
        &mut self,
        state: EncodedGlobalState<'_>,
        sink: &mut impl SuccessorSink,
    ) -> bool {
        let eavesdroppers = self.base.masks.eavesdroppers;
        for (index, event) in state.messages().iter().enumerate() {
            let to = self.tables.event(*event).to;
            if eavesdroppers >> to & 1 == 0 {
                continue;
            }
            let event = event & !LOSABLE;
            if self.base.links.duplicates
                && self.has_heard(state.local_states()[usize::from(to)], event)
            {
                continue;
            }
            if !self.base.links.duplicates {
                self.consumed.push(index as u32);
            }
            self.apply_event(state, to, StepKind::Deliver, event, sink);
            self.consumed.clear();
            return true;
        }
        false
    }

    fn has_heard(&mut self, local_state: u32, event: u32) -> bool {
        let (from, to) = self.tables.transition_range(local_state, event);
        let transitions = &self.tables.transitions[from as usize..to as usize];
        transitions.iter().all(|known| known.is_no_op)
    }

    /// Returns the messages that traitors can send to a process, given what they have received.
    pub(crate) fn signed_lies(&mut self, state: EncodedGlobalState<'_>, at: usize) -> Box<[u32]> {
        let eavesdroppers = members(self.base.masks.eavesdroppers)
            .map(|eavesdropper| state.local_states()[eavesdropper]);
        let key: Vec<u32> =
            std::iter::once(state.local_states()[at]).chain(eavesdroppers).collect();
        self.tables.signed_lies(key)
    }
}
