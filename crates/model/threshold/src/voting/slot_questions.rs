//! Finds the classes of [`marked_slot`](super::marked_slot) for the data of a step.

use quorate_kernel::Ballot;

use super::dialogue::{self, Followed};
use super::machine::Question;
use super::marked_slot::{Held, Place, Span};
use super::opaque::{Content, Opaque};
use super::patterns::number_of;
use super::symbols::Meaning;
use crate::formula::Threshold;

impl Place {
    /// Returns the place of a ballot. To keep only that saves a proof the orders of the ballot.
    pub(super) fn of(ballot: Ballot) -> Self {
        match dialogue::number(dialogue::fact(Question::Place(number_of(ballot))), 0) {
            0 => Self::Below,
            1 => Self::At,
            _ => Self::Above,
        }
    }
}

/// Returns the meaning of some real entries by slot, which must be none.
pub(super) fn meaning_if_empty(is_empty: bool, noun: &str) -> Option<Meaning> {
    dialogue::require(Followed::Slot, noun);
    is_empty.then_some(Meaning::Slot(Held::Nothing))
}

/// Returns an index that so many processes have reached, if those with k are in a register.
pub(super) fn index_of_quorum(register: u8, threshold: &Threshold) -> Opaque<u64> {
    if !dialogue::truth(dialogue::ask(Question::HasCopies(register, threshold.clone()))) {
        return Opaque::of(Meaning::Span(Span::BELOW));
    }
    dialogue::with(|dialogue| dialogue.has_found_copies = true);
    Opaque::of(Meaning::Span(Span::FROM_MARKED))
}

impl<T: Content> Opaque<T> {
    /// Returns what the datum has in the slot k. An unknown entry gets each class.
    pub(super) fn in_marked_slot(&self) -> Held {
        dialogue::require(Followed::Slot, T::NOUN);
        match self.meaning() {
            Meaning::Slot(held) | Meaning::History(held, _) | Meaning::Vote(_, held) => held,
            _ => Held::any_entry(),
        }
    }
}
