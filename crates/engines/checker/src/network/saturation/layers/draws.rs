//! The conditions on a step that *draws* a ballot (asks for a new one), or reads the number of one.
//!
//! The proof for all ballots explores one ballot at a time, the *current* one, and knows only the
//! order of the older ones. A step's *footprint* records what it has done with ballots.
//!
//! In a proof, a handler that asks for a ballot gets the current one, or a later one. In a run it
//! gets some ballot above the one that it has named, and that may be older than others which it
//! holds. So the result of such a step in the proof says nothing about its result in a run, unless
//! the conditions of this module hold. They are therefore checked for every event that is tried,
//! whatever becomes of its outcomes: a step may change nothing in the proof, and much in a run.

use quorate_kernel::Footprint;

use crate::network::model::step::Step;
use crate::network::question::ballots::Reason;

/// An event whose handlers have done more with ballots than to copy and compare them.
#[derive(Clone, Copy)]
pub(super) struct Draw {
    /// The event. Its branch means nothing.
    pub(super) step: Step,
    /// The union of the footprints of all its outcomes, also of those that are no transitions.
    pub(super) footprint: Footprint,
}

impl Draw {
    /// Returns the condition that the event breaks, if there is one. `is_in_ballot` tells whether
    /// the process has acted in the current ballot, or does so by this event.
    pub(super) fn broken_condition(&self, is_in_ballot: bool) -> Option<Reason> {
        let Footprint { uses_numbers, new_ballots, is_above_older, .. } = self.footprint;

        // The proof renumbers ballots, so such a handler would see other numbers in a run.
        if uses_numbers {
            return Some(Reason::UsesNumber);
        }

        // The order of two new ballots is not determined by the order of the known ones.
        if new_ballots > 1 {
            return Some(Reason::OpensTwoBallots);
        }

        // A process in the current ballot that asks for one above an older ballot may get one below
        // the current ballot. It would then act in a ballot that the proof has already left.
        //
        // A process outside the ballot holds only older ones, so the current ballot is one that it
        // may get. If a run gives it a ballot below one that it holds, the same event is also tried
        // in the last ballot that the process has entered, and is refused there.
        if is_in_ballot && is_above_older {
            return Some(Reason::OpensOldBallot);
        }
        None
    }
}
