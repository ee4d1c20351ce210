//! A position in a log.

use alloc::format;

use super::dialogue::{self, Followed};
use super::machine::{LogQuestion, Question};
use super::marked_slot::{Place, Span};
use super::opaque::{Content, Opaque};
use super::symbols::Meaning;

/// A position in a log, or a slot. The first entry has the index 1, and the default is 0.
///
/// A handler can copy and compare indices. With a [`Log`](super::Log), a proof knows nothing of one
/// that the handler has computed, and a comparison with one that an earlier step has kept gets both
/// answers.
pub type Index = Opaque<u64>;

/// The largest constant in a proof of one slot. No real run could fill the slots up to any.
const CONSTANT_MAX: u64 = 1 << 16;

fn check_constant(constant: u64) {
    if constant > CONSTANT_MAX && dialogue::with(|dialogue| dialogue.followed == Followed::Slot) {
        dialogue::refuse(format!("a handler has a constant index above {CONSTANT_MAX}"));
    }
}

impl Content for u64 {
    const NOUN: &'static str = "an index";

    fn meaning(&self) -> Option<Meaning> {
        if *self != 0 {
            check_constant(*self);
            return Some(Meaning::Unknown);
        }
        if dialogue::with(|dialogue| dialogue.followed == Followed::Slot) {
            return Some(Meaning::Span(Span::BELOW));
        }
        let empty = dialogue::handle(LogQuestion::Empty);
        Some(Meaning::Handle(dialogue::handle(LogQuestion::Length(empty))))
    }

    fn extreme(both: [&Index; 2], pick: fn(Place, Place) -> Place) -> Option<Index> {
        if dialogue::follows(Followed::Slot) {
            let [left, right] = both.map(|index| index.span());
            let span = Span(pick(left.0, right.0), pick(left.1, right.1));
            return Some(Index::of(Meaning::Span(span)));
        }

        // An unknown index stands for any, and so for the other one too.
        let is_unknown =
            |index: &Index| index.symbol.is_some_and(|symbol| symbol.meaning == Meaning::Unknown);
        both.into_iter().any(is_unknown).then(|| Index::of(Meaning::Unknown))
    }

    fn is_below(low: &Index, high: &Index) -> bool {
        if dialogue::follows(Followed::Slot) {
            return low.span().is_below(high.span());
        }

        // The prover can then run the step once for all classes of that index.
        if low.unread().is_some() || high.unread().is_some() {
            return dialogue::either();
        }

        let (Some(low), Some(high)) = (low.known_handle(), high.known_handle()) else {
            return dialogue::either();
        };

        let question = |low, high| Question::Log(LogQuestion::IsBelow(low, high));
        let is_above = dialogue::truth(dialogue::known_fact(&question(high, low)));
        low != high && !is_above && dialogue::truth(dialogue::fact(question(low, high)))
    }
}

impl Index {
    /// Returns the index before this one, or 0 if this is 0. A proof knows nothing of it.
    pub fn previous(self) -> Self {
        if dialogue::is_in_proof() {
            check_constant(self.real);
            return Self::of(Meaning::Unknown);
        }
        self.real.saturating_sub(1).into()
    }

    /// Returns the index after this one.
    pub fn next(self) -> Self {
        if !dialogue::follows(Followed::Slot) {
            return self.plus(1);
        }

        // The result is used as a slot, and all its uses must agree on whether it is k.
        let Span(lowest, highest) = self.span();
        let lowest = if lowest == Place::Below { Place::Below } else { Place::Above };
        let highest = if highest == Place::Below { Place::At } else { Place::Above };
        Self::at(Span(lowest, highest).choose())
    }

    /// Returns the index that is so many slots later. A proof knows nothing of it.
    pub fn plus(self, slots: u64) -> Self {
        if dialogue::is_in_proof() {
            check_constant(slots.max(self.real));
            return Self::of(Meaning::Unknown);
        }
        self.real.saturating_add(slots).into()
    }

    pub(super) fn at(place: Place) -> Self {
        Self::of(Meaning::Span(Span(place, place)))
    }

    /// Returns where the index may lie, if a proof follows the marked slot.
    pub(super) fn span(self) -> Span {
        if let Meaning::Span(span) = self.meaning() { span } else { Span::ANY }
    }
}
