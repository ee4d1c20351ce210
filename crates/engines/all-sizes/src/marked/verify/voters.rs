//! What a state knows of its sets of voters, and what a step does with them.

use quorate_threshold::voting::machine::Party;

use crate::marked::Few;

/// A set of results of comparing the size of a set with a threshold.
pub(super) type Orders = u8;

pub(super) const LESS: Orders = 1;
pub(super) const EQUAL: Orders = 2;
pub(super) const GREATER: Orders = 4;

/// What is known of the size of a set of voters. Only an `Empty` set is empty, but a table of
/// indices may also be `Unknown` and empty.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Size {
    Empty,
    One,
    /// The size compares with the threshold of this index in one of these ways.
    Compared(usize, Orders),
    Unknown,
}

impl Size {
    /// Returns how the size can compare with a threshold.
    pub(super) fn orders(self, threshold: usize, is_positive: bool) -> Orders {
        match self {
            Self::Empty if is_positive => LESS,
            Self::One if is_positive => LESS | EQUAL,
            Self::Compared(known, orders) if known == threshold => orders,
            _ => LESS | EQUAL | GREATER,
        }
    }

    /// Returns the size after a new member is added.
    pub(super) fn grown(self) -> Self {
        match self {
            Self::Empty => Self::One,
            Self::One | Self::Unknown => Self::Unknown,
            Self::Compared(threshold, before) => {
                let mut after = 0;
                if before & LESS != 0 {
                    after |= LESS | EQUAL;
                }
                if before & (EQUAL | GREATER) != 0 {
                    after |= GREATER;
                }
                Self::Compared(threshold, after)
            }
        }
    }
}

/// One use of a set of voters. An entry is given by its index among those of all dicts.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Use {
    /// The set was forgotten, and may have any members.
    Recalls,
    /// A process turns out to be in the set, or not.
    Finds { party: Party, is_member: bool },
    /// A process becomes a member, or gets a new entry.
    Adds { party: Party, entry: Option<usize> },
    /// The size is found to be less than a threshold.
    FallsShort { threshold: usize },
    /// The size is found to be at least a threshold.
    Reaches { threshold: usize },
    /// So many processes are found to have reached the length of L in a table of indices.
    Copies { threshold: usize },
    /// An entry is the highest in an order. The dict may be known to have reached a threshold.
    Picks { entry: usize, order: u32, reached: Option<usize> },
}

/// What a step does with sets of voters. The sets of the state before it are numbered from 0, and
/// the new ones follow.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct VoterLog {
    pub(super) set_count: usize,
    /// Each use with the number of its set, in the order in which they happen.
    pub(super) uses: Vec<(usize, Use)>,
    /// The number of each set of the state after the step.
    pub(super) kept: Few<usize>,
}

impl VoterLog {
    /// Returns true if the step uses no set, and leaves each in its place.
    pub(super) fn is_idle(&self) -> bool {
        self.uses.is_empty() && self.kept.iter().copied().eq(0..self.set_count)
    }

    /// Extends the tags of the sets before the step, so that each new set has the default tag.
    pub(super) fn tags_during<T: Clone + Default>(&self, before: &[T]) -> Few<T> {
        let mut tags = Few::from(before);
        tags.resize(self.set_count, T::default());
        tags
    }

    /// Returns the tags of the sets of the state after the step.
    pub(super) fn tags_after<T: Clone>(&self, during: &[T]) -> Few<T> {
        self.kept.iter().map(|set| during[*set].clone()).collect()
    }
}
