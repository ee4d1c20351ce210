//! Exports a store's revision history change by change, and rebuilds a store from such an export.
//! Backups use both.

use std::ops::ControlFlow;

use crate::auth::AuthStore;
use crate::change::{KeyChange, REVISION_MAX, Revision};
use crate::lease::{Expirable, TTL_MAX};
use crate::request::KeyValue;
use crate::store::Store;
use crate::value::Bytes;

/// The largest auth revision accepted from an import. It leaves headroom for further increments, so
/// that the store can always be saved and loaded again.
const AUTH_REVISION_MAX: u64 = REVISION_MAX / 2;

/// A put or deletion in the store's retained history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RetainedChange {
    /// The revision and sub-revision at which the exported put or deletion happened.
    pub at: Revision,
    /// The key that the exported put or deletion changed.
    pub key: Bytes,
    /// The key-value pair after the change; `None` for a deletion.
    pub value: Option<KeyValue>,
}

impl Store {
    /// Visits the retained changes in revision order, until `visit` fails.
    ///
    /// # Errors
    /// Returns the error of `visit`.
    pub fn for_each_change<E>(
        &self,
        mut visit: impl FnMut(RetainedChange) -> Result<(), E>,
    ) -> Result<(), E> {
        let failed = self.without_garbage().changes.scan(Revision::first(0), |change| {
            let retained =
                RetainedChange { at: change.at, key: change.key.into(), value: change.key_value() };
            visit(retained).map_or_else(ControlFlow::Break, ControlFlow::Continue)
        });
        failed.map_or(Ok(()), Err)
    }

    /// Makes this the initial store of a new group: without members, quota, alarms and sessions.
    ///
    /// If `revision` is above the store's, the store goes on from there, or from [`REVISION_MAX`],
    /// and compacts all before it. A client that has seen a revision which the store lacks then
    /// gets a compaction error. Keys and their revisions are unchanged.
    pub fn begin_new_group(&mut self, revision: u64) {
        (self.members, self.quota, self.alarms) = Default::default();
        self.expire(&Vec::from_iter(self.users.sessions().map(Expirable::Session)));
        if revision > self.revision.unsigned_abs() {
            self.revision = revision.min(REVISION_MAX) as i64;
            self.changes.compact(self.revision);
        }
    }
}

/// Rebuilds a store from exported changes, leases and users.
#[derive(Clone, Default, Debug)]
pub struct StoreBuilder {
    store: Store,
    last: Option<Revision>,
}

impl StoreBuilder {
    /// Begins a store that shares the file of values with `like`. Building reads no value from it.
    pub fn new(like: &Store) -> Self {
        Self { store: like.emptied(), last: None }
    }

    /// Appends the next exported put or deletion to the store being rebuilt. Returns `None` if it
    /// is invalid or out of revision order.
    pub fn change(&mut self, retained: RetainedChange) -> Option<()> {
        let RetainedChange { at, key, value } = retained;
        let mut change = KeyChange::tombstone(at, &key);
        if let Some(stored) = &value {
            let KeyValue { created, version, lease, .. } = *stored;
            change = KeyChange { version, created, lease, value: &stored.value, ..change };
        }
        let is_consistent = |stored: &KeyValue| stored.key == key && stored.modified == at.main;
        let is_valid = at > self.last.unwrap_or(Revision::first(1))
            && at.main.unsigned_abs() <= REVISION_MAX
            && change.is_valid()
            && value.as_ref().is_none_or(|stored| is_consistent(stored) && !change.is_tombstone());
        is_valid.then(|| {
            self.last = Some(at);
            self.store.record(&key, |_| change);
        })
    }

    /// Adds a lease. Returns `None` if its ID is taken or 0, or its TTL is out of range.
    pub fn lease(&mut self, id: i64, ttl: i64) -> Option<()> {
        (0..=TTL_MAX).contains(&ttl).then(|| self.store.grant(id, ttl).ok())?
    }

    /// Sets all users and roles. Returns `None` if their auth revision is too large.
    pub fn users(&mut self, users: AuthStore) -> Option<()> {
        (users.auth_revision() <= AUTH_REVISION_MAX).then(|| self.store.users = users.into())
    }

    /// Finishes the store, given the revisions of its last finished compaction (`compacted`) and of
    /// a scheduled one (`compact`). Returns `None` if either is out of range.
    pub fn build(self, compacted: Option<i64>, compact: Option<i64>) -> Option<Store> {
        let mut store = self.store;
        let last = self.last.map_or(1, |last| last.main);
        let compactions = [compacted, compact].into_iter().flatten();
        if compactions.clone().any(|one| one < 0 || one.unsigned_abs() > REVISION_MAX) {
            return None;
        }
        store.revision = compactions.clone().fold(last, i64::max);
        store.attach_all();
        if let Some(revision) = compactions.max() {
            store.begin_compaction(revision).ok()?;
        }
        Some(store)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::Put;

    /// The store builder rejects a revision or auth revision that leaves no room for increments.
    /// Otherwise a corrupted backup could yield a store whose first snapshot cannot be loaded.
    #[test]
    fn builder_rejects_counters_without_headroom() {
        let build = |changes: u64, revision: u64| {
            let mut builder = StoreBuilder::default();
            builder.users(AuthStore::restored(
                false,
                changes,
                Default::default(),
                Default::default(),
            ))?;
            builder.build(Some(revision as i64), None)
        };
        assert_eq!(build(REVISION_MAX + 1, 1), None);
        assert_eq!(build(1, REVISION_MAX + 1), None);
        let mut store =
            build(AUTH_REVISION_MAX, REVISION_MAX - 1).expect("these are the largest counters");
        store.put(&Put { key: b"a".into(), ..Put::default() }).expect("there is room");
        let put = crate::Command::Put(Put { key: b"b".into(), ..Put::default() });
        assert_eq!(store.apply(&put), Err(crate::Error::NoSpace));
        assert_eq!(Store::load(&store.save()).as_ref(), Ok(&store));
    }
}
