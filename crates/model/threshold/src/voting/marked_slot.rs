//! The classes of a proof that follows one slot k of a log, and one entry v (decision 0079).
//!
//! They are parts of the patterns, so the prover sees them as it sees any finite data.

use core::fmt::{self, Display};

use super::dialogue;

/// How an index compares with k, which is at least 1, or a ballot with the marked ballot c.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Place {
    Below,
    At,
    Above,
}

impl Place {
    /// Returns whether a ballot in this place is below one in another.
    pub(super) fn is_below(self, other: Self) -> bool {
        Span(self, self).is_below(Span(other, other))
    }

    /// Returns whether a ballot in this place is equal to one in another.
    pub(super) fn is_equal(self, other: Self) -> bool {
        self == other && (self == Self::At || dialogue::either())
    }

    pub(super) fn text_of_ballot(self) -> &'static str {
        match self {
            Self::Below => "below c",
            Self::At => "in c",
            Self::Above => "above c",
        }
    }
}

/// The places that an index may have, from the lowest to the highest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Span(pub(super) Place, pub(super) Place);

impl Span {
    pub(super) const BELOW: Self = Self(Place::Below, Place::Below);
    pub(super) const FROM_MARKED: Self = Self(Place::At, Place::Above);
    pub(super) const ANY: Self = Self(Place::Below, Place::Above);

    /// Returns each of the places in some execution of the step.
    pub(super) fn choose(self) -> Place {
        let all = [Place::Below, Place::At, Place::Above].into_iter();
        let mut lower = all.filter(|place| self.0 <= *place && *place < self.1);
        lower.find(|_| dialogue::either()).unwrap_or(self.1)
    }

    pub(super) fn may_reach_marked(self) -> bool {
        self.1 >= Place::At
    }

    /// Returns whether the index is at least k.
    pub(super) fn reaches_marked(self) -> bool {
        self.0 >= Place::At || self.may_reach_marked() && dialogue::either()
    }

    /// Returns whether the index is below another.
    pub(super) fn is_below(self, other: Self) -> bool {
        let is_possible = self.0 < other.1 || self.0 == other.1 && self.0 != Place::At;
        self.1 < other.0 || is_possible && dialogue::either()
    }
}

impl Display for Span {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match (self.0, self.1) {
            (_, Place::Below) => "below k",
            (Place::Above, _) => "above k",
            (Place::At, Place::At) => "k",
            (Place::At, Place::Above) => "from k on",
            (Place::Below, Place::At) => "up to k",
            (Place::Below, Place::Above) => "any",
        })
    }
}

/// What some data has in the slot k.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Held {
    Nothing,
    /// It has v, or another entry.
    Entry {
        is_marked: bool,
    },
    /// It has an entry that some process has applied in k. To apply it again is no new output.
    Applied,
}

impl Held {
    /// Returns each class of an entry in some execution of the step.
    pub(super) fn any_entry() -> Self {
        Self::Entry { is_marked: dialogue::either() }
    }

    /// Returns the length of a sequence without gaps that holds this.
    pub(super) fn length(self) -> Span {
        if self == Self::Nothing { Span::BELOW } else { Span::FROM_MARKED }
    }
}

impl Display for Held {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::Nothing => "nothing at k",
            Self::Entry { is_marked: true } => "v",
            Self::Entry { is_marked: false } => "not v",
            Self::Applied => "applied at k",
        })
    }
}
