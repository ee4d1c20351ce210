//! Seats and events with other rounds.

use quorate_kernel::{Protocol, Renamed, Renaming};

use super::{Body, Event, Interner, Kept};
use crate::network::model::transition::{Root, Thing};
impl<P: Protocol> Interner<'_, P> {
    /// True if nobody fails in what begins with a root.
    pub(crate) fn is_plain(&self, root: &Root) -> bool {
        let beginning = &self.inquiry.beginnings[root.beginning];
        beginning.traitors.is_empty() && beginning.doomed.is_empty()
    }

    /// The number of a seat or an event in which something was done to the rounds.
    pub(crate) fn with_rounds(&mut self, thing: Thing, number: u32, by: &Renaming) -> u32 {
        if thing == Thing::Event {
            let mut event = self.events[number as usize].clone();
            match &mut event {
                Event::Message { message, .. } => message.rename(by),
                Event::Timer { timer, .. } => timer.rename(by),
                Event::Cut { event, .. } | Event::Garbled { event } => {
                    *event = self.with_rounds(Thing::Event, *event, by);
                }
                _ => return number,
            }
            return self.event(event);
        }
        let mut seat = self.seats[number as usize].clone();
        let kept = |kept: &mut Kept<P>| {
            kept.stable.rename(by);
            kept.disk.rename(by);
        };
        match &mut seat.body {
            Body::Up(up) => {
                up.state.rename(by);
                up.timers.rename(by);
                kept(&mut up.kept);
            }
            Body::Down(down) => kept(down),
            Body::Gone | Body::Traitor | Body::Spy(_) => return number,
        }
        self.seat(seat)
    }
}
