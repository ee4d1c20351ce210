//! Evaluates the comparisons that guard a transaction.

use crate::index::KeyVersion;
use crate::request::{Compare, CompareOp};
use crate::store::Store;

impl CompareOp {
    fn holds<T: Ord + ?Sized>(self, stored: &T, operand: &T) -> bool {
        match self {
            Self::Equal => stored == operand,
            Self::Greater => stored > operand,
            Self::Less => stored < operand,
            Self::NotEqual => stored != operand,
        }
    }
}

impl Store {
    /// Returns whether the comparison holds for every key in its range. If the range has no keys,
    /// numeric fields count as 0 and a value comparison is false.
    pub(crate) fn holds(&self, compare: &Compare) -> bool {
        let mut stored = self.index.range(compare.key_range(), self.revision).peekable();
        if stored.peek().is_none() {
            return self.holds_for_version(compare, None);
        }
        stored.all(|(_, version)| self.holds_for_version(compare, Some(version)))
    }

    fn holds_for_version(&self, compare: &Compare, stored: Option<KeyVersion>) -> bool {
        let (relation, operand, number): (_, _, fn(KeyVersion) -> i64) = match compare {
            Compare::Version(_, relation, operand) => (relation, operand, |one| one.number),
            Compare::Created(_, relation, operand) => (relation, operand, |one| one.created),
            Compare::Modified(_, relation, operand) => (relation, operand, |one| one.at.main),
            Compare::Lease(_, relation, operand) => (relation, operand, |one| one.lease),
            Compare::Value(_, relation, operand) => {
                return stored.is_some_and(|one| relation.holds(&*self.value(one), &operand[..]));
            }
        };
        relation.holds(&stored.map_or(0, number), operand)
    }
}
