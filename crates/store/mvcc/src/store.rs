//! The MVCC store and its basic operations: range, put and delete.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::auth::AuthStore;
use crate::change_log::ChangeLog;
use crate::error::Error;
use crate::index::{KeyIndex, KeyVersion, Tombstone};
use crate::lease_keys::Lease;
use crate::members::Members;
use crate::persistent_btree::PersistentBTree;
use crate::request::{
    Delete, DeleteResult, KeyRange, KeyValue, Put, PutResult, Quota, Range, RangeResult,
};
use crate::response_size::ResponseSize;
use crate::value::{Bytes, Value};
use crate::value_file::{ExtentAllocator, ValueFile};

pub use crate::change::Revision;
use crate::change::{KeyChange, REVISION_MAX};

/// The revision of a store in which nothing was written.
const INITIAL_REVISION: i64 = 1;
/// The number of keys deleted per batch, chosen to fit in the processor's cache.
pub(crate) const DELETE_BATCH: usize = 256;

/// A multi-version key-value store, with its leases, users and members. A clone takes constant time
/// and shares memory copy-on-write.
#[derive(Clone, Debug)]
pub struct Store {
    pub(crate) revision: i64,
    pub(crate) changes: ChangeLog,
    pub(crate) index: KeyIndex,
    pub(crate) leases: PersistentBTree<i64, Lease>,
    pub(crate) quota: Quota,
    /// The IDs of the members that have an active NOSPACE alarm.
    pub(crate) alarms: BTreeSet<u64>,
    pub(crate) members: Members,
    pub(crate) users: Arc<AuthStore>,
    /// True during [`Store::apply_without_values`].
    pub(crate) omits_values: bool,
}

impl Default for Store {
    fn default() -> Self {
        Self {
            revision: INITIAL_REVISION,
            changes: ChangeLog::default(),
            index: KeyIndex::default(),
            leases: PersistentBTree::default(),

            quota: Quota::default(),
            alarms: BTreeSet::new(),
            members: Members::default(),
            users: Arc::default(),
            omits_values: false,
        }
    }
}

/// Two stores are equal if they give the same response to every request. The comparison reads both
/// in full.
impl PartialEq for Store {
    fn eq(&self, other: &Self) -> bool {
        self.bytes() == other.bytes() && self.save() == other.save()
    }
}

impl Eq for Store {}

/// A write in progress, all of whose changes share one main revision.
pub(crate) struct WriteTxn<'a> {
    pub(crate) store: &'a mut Store,
    changed: i64,
    pub(crate) size: ResponseSize,
}

impl Store {
    /// Creates an empty store that moves old values to `file`, and may overwrite all of that. It
    /// keeps in memory all keys, about 110 bytes per change, and the newest `recent_bytes` of
    /// changes.
    pub fn with_file(file: Arc<dyn ValueFile>, recent_bytes: u64) -> Self {
        let file = ExtentAllocator::new(file).into();
        Self { changes: ChangeLog::new(Some(file), recent_bytes), ..Self::default() }
    }

    /// Returns an empty store that shares the file of values with this one.
    pub fn emptied(&self) -> Self {
        Self { changes: self.changes.emptied(), ..Self::default() }
    }

    /// Returns the current revision, which is 1 until a key is written.
    pub fn revision(&self) -> i64 {
        self.revision
    }

    /// Returns the revision of the last compaction, if there was one.
    pub fn compacted(&self) -> Option<i64> {
        Some(self.changes.compacted).filter(|revision| *revision >= 0)
    }

    /// Returns the member list, which is empty in a cluster with static membership.
    pub fn members(&self) -> &Members {
        &self.members
    }

    /// Returns the number of live keys.
    pub fn len(&self) -> usize {
        self.index.len() as usize
    }

    /// Returns whether the store has no live keys.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the users, roles and auth sessions.
    pub fn users(&self) -> &AuthStore {
        &self.users
    }

    /// Reads a range of keys.
    ///
    /// # Errors
    /// Fails if the key is empty, the revision is compacted or in the future, or the response would
    /// be too large.
    pub fn range(&self, range: &Range) -> Result<RangeResult, Error> {
        range.check()?;
        self.read(range, self.revision, &mut ResponseSize::default())
    }

    /// Writes a key.
    ///
    /// # Errors
    /// Fails if the request is invalid, its lease does not exist, or it has `ignore_value` or
    /// `ignore_lease` and the key does not exist.
    pub fn put(&mut self, put: &Put) -> Result<PutResult, Error> {
        put.check()?;
        self.check_lease(put)?;
        self.check_key_exists(put)?;
        let mut write_txn = self.write_txn();
        let done = write_txn.put(put)?;
        write_txn.commit();
        Ok(done)
    }

    /// Deletes a range of keys.
    ///
    /// # Errors
    /// Fails if the key is empty or the response would be too large.
    pub fn delete(&mut self, delete: &Delete) -> Result<DeleteResult, Error> {
        delete.check()?;
        let mut write_txn = self.write_txn();
        let done = write_txn.delete(delete)?;
        write_txn.commit();
        Ok(done)
    }

    pub(crate) fn write_txn(&mut self) -> WriteTxn<'_> {
        WriteTxn { store: self, changed: 0, size: ResponseSize::default() }
    }

    /// Fails if the revisions are used up.
    pub(crate) fn check_revision(&self) -> Result<(), Error> {
        if self.revision.unsigned_abs() < REVISION_MAX { Ok(()) } else { Err(Error::NoSpace) }
    }

    /// Returns the current version of `key`, including the changes of a write in progress.
    pub(crate) fn current_put(&self, key: &[u8]) -> Option<KeyVersion> {
        self.index.get(key, i64::MAX).map(|(_, version)| version)
    }

    pub(crate) fn value(&self, version: KeyVersion) -> Value {
        self.changes.read(version.at, |change| change.value.into())
    }

    /// Builds the key-value pair of a version. Its value is empty unless `with_value` is set.
    pub(crate) fn key_value(&self, key: &Bytes, version: KeyVersion, with_value: bool) -> KeyValue {
        let KeyVersion { at, number, created, lease, .. } = version;
        let value =
            if with_value && !self.omits_values { self.value(version) } else { Value::default() };
        KeyValue { key: key.clone(), created, modified: at.main, version: number, value, lease }
    }

    /// Records the change that `make` derives from the key's current put. Returns that put with the
    /// shared copy of the key, or `None` if the key did not exist.
    pub(crate) fn record<'c>(
        &mut self,
        key: &[u8],
        make: impl FnOnce(Option<KeyVersion>) -> KeyChange<'c>,
    ) -> Option<(Bytes, KeyVersion)> {
        let (change, key, before) = self.index.add(key, make);
        self.changes.extend([(change, before.map_or(0, |before| before.accounted_bytes(&key)))]);
        self.attach(&key, before.map_or(0, |before| before.lease), change.lease);
        Some(key).zip(before)
    }
}

impl WriteTxn<'_> {
    /// Returns the revision that reads see: the write's own, once it has changed a key.
    pub(crate) fn revision(&self) -> i64 {
        self.store.revision + i64::from(self.changed > 0)
    }

    pub(crate) fn commit(self) {
        self.store.revision = self.revision();
    }

    /// Allocates the main revision and sub-revision for the next key change of this write
    /// transaction.
    fn next_revision(&mut self) -> Revision {
        self.changed += 1;
        Revision { main: self.store.revision + 1, sub: self.changed - 1 }
    }

    /// Writes a key. Fails if `ignore_value` or `ignore_lease` is set and the key does not exist.
    pub(crate) fn put(&mut self, put: &Put) -> Result<PutResult, Error> {
        self.store.check_key_exists(put)?;
        let retained = put.ignore_value.then(|| self.store.current_put(&put.key)).flatten();
        let retained = retained.map(|version| self.store.value(version));
        let at = self.next_revision();
        let before = self.store.record(&put.key, |before| KeyChange {
            at,
            key: &put.key,
            version: before.map_or(1, |before| before.number + 1),
            created: before.map_or(at.main, |before| before.created),
            lease: before.filter(|_| put.ignore_lease).map_or(put.lease, |retained| retained.lease),
            value: retained.as_ref().unwrap_or(&put.value),
        });
        let previous = before.filter(|_| put.previous);
        let previous = previous.map(|(key, version)| self.store.key_value(&key, version, true));
        Ok(PutResult { revision: at.main, previous })
    }

    /// Deletes the given keys, which are in ascending order and paired with their current puts.
    pub(crate) fn remove(&mut self, puts: Vec<(Bytes, KeyVersion)>) {
        let tombstone = |(key, put)| Tombstone { at: self.next_revision(), key, put };
        let tombstones: Vec<_> = puts.into_iter().map(tombstone).collect();
        self.store.index.add_tombstones(&tombstones);
        self.store.changes.extend(tombstones.iter().map(|Tombstone { at, key, put }| {
            (KeyChange::tombstone(*at, key), put.accounted_bytes(key))
        }));
        tombstones.iter().for_each(|one| self.store.attach(&one.key, one.put.lease, 0));
    }

    /// Deletes a range of keys. Fails without changing anything if the response would be too large.
    pub(crate) fn delete(&mut self, delete: &Delete) -> Result<DeleteResult, Error> {
        let (store, mut previous) = (&*self.store, Vec::new());
        let live = || store.index.range(&delete.key_range, i64::MAX);
        if delete.previous {
            let all: Vec<_> = live().collect();
            self.size.add(&all, true)?;
            previous.extend(all.into_iter().map(|(key, put)| store.key_value(key, put, true)));
        }
        let (mut rest, before) = (Some(delete.key_range.clone()), self.changed);
        while let Some(key_range) = rest {
            let puts = self.store.index.range(&key_range, i64::MAX).take(DELETE_BATCH);
            let puts: Vec<_> = puts.map(|(key, put)| (key.clone(), put)).collect();
            let after = puts.get(DELETE_BATCH - 1).map(|(last, _)| [last, &[0][..]].concat());
            rest = after.map(|key| KeyRange { key, ..key_range });
            self.remove(puts);
        }
        Ok(DeleteResult { revision: self.revision(), deleted: self.changed - before, previous })
    }
}
