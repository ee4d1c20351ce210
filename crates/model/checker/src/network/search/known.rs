//! Checks that a saved search names only what exists.

use quorate_kernel::Protocol;

use super::checkpoint::Saved;
use crate::network::model::taken::LocalStep;
use crate::network::model::transition::WEAK;
use crate::network::protocol::logged::Logged;
use crate::network::state::{HEAD, State};
impl<P: Protocol> Logged<'_, P> {
    /// True if all that the states of a search name is there.
    pub(crate) fn knows(&self, saved: &Saved) -> bool {
        let roles = &self.roles;
        let (n, is_in) = (roles.inquiry.seats(), |number: u32, count| (number as usize) < count);
        let seat = |(at, seat): (usize, &u32)| {
            let seat = roles.seats.get_index(*seat as usize);
            seat.is_some_and(|seat| seat.process.index() == at)
        };
        let state = |words: &[u32]| {
            let state = State { words, n };
            words.len() >= n + HEAD
                && state.seats().iter().enumerate().all(seat)
                && is_in(state.ledger(), roles.ledgers.len())
                && state.messages().iter().all(|one| is_in(one & !WEAK, roles.events.len()))
        };
        let step = |step: &LocalStep| {
            let seats = is_in(step.seat.max(step.next), roles.seats.len());
            seats && is_in(step.event, roles.events.len())
        };
        let mut chunks =
            saved.layer.iter().flatten().chain(saved.done.iter().flat_map(|done| &done.chunks));
        saved.begun.iter().all(|root| self.begun.contains(root))
            && chunks.all(|chunk| (0..chunk.len()).all(|at| state(chunk.get(at).0)))
            && saved.taken.steps.keys().all(step)
            && saved.taken.judged.iter().all(|(one, _)| is_in(*one, roles.ledgers.len()))
    }
}
