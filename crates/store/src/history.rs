//! The history of one key.

use std::collections::BTreeMap;

use crate::change::{Change, Revision};
use crate::request::KeyValue;
use crate::value::Bytes;

/// The value of a key now, and the revisions of its changes. It is always in memory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct History {
    /// `None` if the last change removed the key.
    pub(crate) now: Option<KeyValue>,
    /// From the first that is kept.
    pub(crate) changes: Vec<Revision>,
}

impl History {
    /// The history of a key, which is empty if the key is new, and the one copy of the key that
    /// everything shares.
    pub(crate) fn of(keys: &mut BTreeMap<Bytes, Self>, key: Bytes) -> (Bytes, &mut Self) {
        let entry = keys.entry(key);
        let new = || Self { now: None, changes: Vec::with_capacity(1) };
        (entry.key().clone(), entry.or_insert_with(new))
    }

    /// Adds a change after all others, and returns it.
    pub(crate) fn add(&mut self, at: Revision, key: Bytes, value: Option<KeyValue>) -> Change {
        self.now = value.map(|there| KeyValue { key: key.clone(), ..there });
        self.changes.push(at);
        Change { key, value: self.now.clone() }
    }

    /// The number of changes up to a revision.
    pub(crate) fn through(&self, revision: i64) -> usize {
        match self.changes.last() {
            Some(last) if last.main <= revision => self.changes.len(),
            _ => self.changes.partition_point(|change| change.main <= revision),
        }
    }

    /// The lease of the key now; 0 for none.
    pub(crate) fn lease(&self) -> i64 {
        self.now.as_ref().map_or(0, |now| now.lease)
    }
}
