//! Traitors of protocols with signatures: the messages that they hear, and those that they can send
//! then.

use super::Expander;
use super::offers::Sink;
use crate::network::model::step::Kind;
use crate::network::model::transition::WEAK;
use crate::network::state::{State, members};
impl Expander<'_> {
    /// Lets traitors hear what was sent to them, one message after the other; false if there is
    /// nothing that they have not heard.
    pub(crate) fn overhear(&mut self, state: State<'_>, sink: &mut impl Sink) -> bool {
        let spies = self.base.roll.spies;
        for (place, event) in state.messages().iter().enumerate() {
            let to = self.tables.event(*event).to;
            if spies >> to & 1 == 0 {
                continue;
            }
            let event = event & !WEAK;
            if self.base.wires.any_number && self.has_heard(state.seats()[usize::from(to)], event) {
                continue;
            }
            if !self.base.wires.any_number {
                self.gone.push(place);
            }
            self.happens(state, to, Kind::Deliver, event, sink);
            self.gone.clear();
            return true;
        }
        false
    }

    fn has_heard(&mut self, seat: u32, event: u32) -> bool {
        let (from, to) = self.tables.land(seat, event);
        let landings = &self.tables.known[from as usize..to as usize];
        landings.iter().all(|known| known.landing.is_still(seat))
    }

    /// The messages that traitors can send to a process after what they have heard.
    pub(crate) fn signed_words(&mut self, state: State<'_>, at: usize) -> Box<[u32]> {
        let spies = members(self.base.roll.spies).map(|spy| state.seats()[spy]);
        let key: Vec<u32> = std::iter::once(state.seats()[at]).chain(spies).collect();
        self.tables.signed_words(key)
    }
}
