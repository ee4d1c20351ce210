//! The classes of logs and indices (decision 0079). Prover and verifier share these types and their
//! texts, and each has its own account of what the operations do to them.
//!
//! There are two marks beside the ballot c: a log L, whose last entry has the term c, and an index
//! k between 1 and the length of L.

use std::cmp::Ordering;
use std::fmt::{self, Display};

/// The class of an index, or of a length.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Length {
    /// It is below k.
    Short,
    /// It is at least k, and below the length of L.
    Covering,
    /// It is at least the length of L.
    Full,
}

impl Length {
    pub(super) const ALL: [Self; 3] = [Self::Short, Self::Covering, Self::Full];
}

/// The class of a *chain*, which is the sequence of entries that a log has at some time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Chain {
    pub(super) length: Length,
    /// The length of its common prefix with L, unless one of the two is a prefix of the other.
    pub(super) fork: Option<Length>,
    /// How the term of its last entry compares with c. The empty chain has none.
    pub(super) term: Option<Ordering>,
}

impl Chain {
    pub(super) const EMPTY: Self = Self { length: Length::Short, fork: None, term: None };

    /// The class of L itself, and of what extends it in c.
    pub(super) const MARKED: Self =
        Self { length: Length::Full, fork: None, term: Some(Ordering::Equal) };
}

/// The class of what a handle stands for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum LogClass {
    Index(Length),
    Chain(Chain),
}

impl Display for Length {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::Short => "below k",
            Self::Covering => "from k to below |L|",
            Self::Full => "from |L| on",
        })
    }
}

impl Display for LogClass {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Chain { length, fork, term } = match self {
            Self::Index(index) => return write!(out, "<{index}>"),
            Self::Chain(chain) => chain,
        };
        let term = match term {
            None => return out.write_str("<no entries>"),
            Some(Ordering::Less) => "below c",
            Some(Ordering::Equal) => "c",
            Some(Ordering::Greater) => "above c",
        };
        let course = match fork {
            None => "along L",
            Some(Length::Short) => "differs from L up to k",
            Some(_) => "differs from L after k",
        };
        write!(out, "<{course}, length {length}, last term {term}>")
    }
}
