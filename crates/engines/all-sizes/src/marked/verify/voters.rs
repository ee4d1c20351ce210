//! What a state knows of its sets of voters, and what a step does with them.

/// A set of results of comparing the size of a set with a threshold.
pub(super) type Orders = u8;

pub(super) const LESS: Orders = 1;
pub(super) const EQUAL: Orders = 2;
pub(super) const GREATER: Orders = 4;

/// What is known of the size of a set of voters. Only an `Empty` set is empty.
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

/// One use of a set of voters.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Use {
    /// The sender turns out to have been in the set before the step, or not.
    Finds { is_member: bool },
    /// The sender becomes a new member.
    Adds,
    /// The size is found to be less than a threshold.
    FallsShort { threshold: usize },
    /// The size is found to be at least a threshold.
    Reaches { threshold: usize, is_decisive: bool },
}

/// What a step does with sets of voters. The sets of the state before it are numbered from 0, and
/// the new ones follow.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct VoterLog {
    pub(super) set_count: usize,
    /// Each use with the number of its set, in the order in which they happen.
    pub(super) uses: Vec<(usize, Use)>,
    /// The number of each set of the state after the step.
    pub(super) kept: Vec<usize>,
}

impl VoterLog {
    /// Returns true if the step is decisive.
    pub(super) fn is_decisive(&self) -> bool {
        self.uses.iter().any(|(_, used)| matches!(used, Use::Reaches { is_decisive: true, .. }))
    }

    /// Returns true if the step uses no set, and leaves each in its place.
    pub(super) fn is_idle(&self) -> bool {
        self.uses.is_empty() && self.kept.iter().copied().eq(0..self.set_count)
    }

    /// Extends the tags of the sets before the step, so that each new set has the default tag.
    pub(super) fn tags_during<T: Clone + Default>(&self, before: &[T]) -> Vec<T> {
        let mut tags = before.to_vec();
        tags.resize(self.set_count, T::default());
        tags
    }

    /// Returns the tags of the sets of the state after the step.
    pub(super) fn tags_after<T: Clone>(&self, during: &[T]) -> Vec<T> {
        self.kept.iter().map(|set| during[*set].clone()).collect()
    }
}
