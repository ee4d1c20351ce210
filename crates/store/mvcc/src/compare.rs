//! What a transaction compares.

use crate::index::Version;
use crate::request::{Compare, Relation};
use crate::store::Store;

impl Relation {
    fn holds<T: Ord + ?Sized>(self, there: &T, said: &T) -> bool {
        match self {
            Self::Equal => there == said,
            Self::Greater => there > said,
            Self::Less => there < said,
            Self::NotEqual => there != said,
        }
    }
}

impl Store {
    /// True if what is said holds of every key that is wanted. Where there is none, numbers are 0,
    /// and nothing holds of a value.
    pub(crate) fn holds(&self, compare: &Compare) -> bool {
        let mut there = self.index.range(compare.wanted(), self.revision).peekable();
        if there.peek().is_none() {
            return self.holds_of(compare, None);
        }
        there.all(|(_, version)| self.holds_of(compare, Some(version)))
    }

    fn holds_of(&self, compare: &Compare, there: Option<Version>) -> bool {
        let (relation, said, number): (_, _, fn(Version) -> i64) = match compare {
            Compare::Version(_, relation, said) => (relation, said, |one| one.number),
            Compare::Created(_, relation, said) => (relation, said, |one| one.created),
            Compare::Modified(_, relation, said) => (relation, said, |one| one.at.main),
            Compare::Lease(_, relation, said) => (relation, said, |one| one.lease),
            Compare::Value(_, relation, said) => {
                return there.is_some_and(|one| relation.holds(&*self.value(one), &said[..]));
            }
        };
        relation.holds(&there.map_or(0, number), said)
    }
}
