//! A lease and the set of keys attached to it.

use crate::persistent_btree::{HasSubtreeSummary, PersistentBTree};
use crate::value::Bytes;

/// A lease. Its attached keys are deleted when it expires or is revoked.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Lease {
    /// The time to live with which the lease was granted, in seconds.
    pub ttl: i64,
    /// The keys attached to this lease, which are deleted when it ends.
    pub keys: LeaseKeys,
}

impl HasSubtreeSummary for Lease {}

/// The set of keys attached to a lease.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LeaseKeys(pub(crate) PersistentBTree<Bytes, ()>);

impl LeaseKeys {
    /// Iterates over the keys attached to the lease, in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = &Bytes> {
        self.0.iter().map(|(key, ())| key)
    }

    /// Returns the number of keys attached to the lease.
    pub fn len(&self) -> usize {
        self.0.summary().count as usize
    }

    /// Returns whether no key is attached to the lease.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}
