//! A lease, and the keys that live by it.

use crate::tree::{Summarised, Tree};
use crate::value::Bytes;

/// A lease: the keys that live by it are removed when it ends.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Lease {
    /// For how many seconds it was granted.
    pub ttl: i64,
    /// The keys.
    pub keys: Keys,
}

impl Summarised for Lease {}

/// A set of keys.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Keys(pub(crate) Tree<Bytes, ()>);

impl Keys {
    /// The keys, in order.
    pub fn iter(&self) -> impl Iterator<Item = &Bytes> {
        self.0.iter().map(|(key, ())| key)
    }

    /// The number of keys.
    pub fn len(&self) -> usize {
        self.0.summary().count as usize
    }

    /// True if there is none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}
