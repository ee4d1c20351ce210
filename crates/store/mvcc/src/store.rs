//! The store: what was at every revision.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::answer::AnswerSize;
use crate::archive::Archive;
use crate::changes::Changes;
use crate::error::Error;
use crate::index::{Index, Tombstone, Version};
use crate::leased::Lease;
use crate::members::Members;
use crate::request::{Delete, Deleted, KeyValue, Put, PutDone, Quota, Range, Ranged, Wanted};
use crate::tree::Tree;
use crate::users::Users;
use crate::value::{Bytes, Value};

use crate::change::Change;
pub use crate::change::Revision;

/// The revision of a store in which nothing was written.
const FIRST: i64 = 1;
/// The number of keys that are removed together: few enough to stay in the processor's cache.
pub(crate) const REMOVED_AT_ONCE: usize = 256;

/// The state. A clone takes constant time, and shares all that neither side changes.
#[derive(Clone, Debug)]
pub struct Store {
    pub(crate) revision: i64,
    pub(crate) changes: Changes,
    pub(crate) index: Index,
    /// The tombstones at the revision of the last compaction, with their numbers within it, if the
    /// store was saved by a program that did not keep them among its changes.
    pub(crate) removed: Arc<[(i64, Bytes)]>,
    pub(crate) leases: Tree<i64, Lease>,
    /// The term in which the time of leases is counted.
    pub(crate) lessor: u64,
    pub(crate) quota: Quota,
    /// The members in whose names there is an alarm.
    pub(crate) alarms: BTreeSet<u64>,
    pub(crate) members: Members,
    pub(crate) users: Arc<Users>,
    /// The version of the group; 0 before anybody has said so.
    pub(crate) version: u16,
}

impl Default for Store {
    fn default() -> Self {
        Self {
            revision: FIRST,
            changes: Changes::default(),
            index: Index::default(),
            removed: Arc::default(),
            leases: Tree::default(),
            lessor: 0,
            quota: Quota::default(),
            alarms: BTreeSet::new(),
            members: Members::default(),
            users: Arc::default(),
            version: 0,
        }
    }
}

/// Two stores are equal if they answer the same to everything. That reads all of both.
impl PartialEq for Store {
    fn eq(&self, other: &Self) -> bool {
        self.bytes() == other.bytes() && self.save() == other.save()
    }
}

impl Eq for Store {}

/// A request that is being worked off: all that it changes has one revision.
pub(crate) struct Step<'a> {
    pub(crate) store: &'a mut Store,
    changed: i64,
    pub(crate) size: AnswerSize,
}

impl Store {
    /// An empty store that keeps its values in an archive. In memory stay each key, about 110 bytes
    /// for each change, and the newest changes, which have `recent_bytes`.
    pub fn with_archive(archive: Arc<dyn Archive>, recent_bytes: u64) -> Self {
        Self { changes: Changes::new(Some(archive), recent_bytes), ..Self::default() }
    }

    /// An empty store with the archive of this one.
    pub fn emptied(&self) -> Self {
        Self { changes: self.changes.emptied(), ..Self::default() }
    }

    /// The revision of the last request that changed anything; 1 if none did.
    pub fn revision(&self) -> i64 {
        self.revision
    }

    /// Up to which revision it is compacted, if it ever was.
    pub fn compacted(&self) -> Option<i64> {
        Some(self.changes.compacted).filter(|revision| *revision >= 0)
    }

    /// The members; none in a group whose members never change.
    pub fn members(&self) -> &Members {
        &self.members
    }

    /// The version of the group: every member can take part in it. It never falls.
    pub fn version(&self) -> u16 {
        self.version.max(1)
    }

    /// The number of keys that there are now.
    pub fn len(&self) -> usize {
        self.index.len() as usize
    }

    /// True if there is none.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The users.
    pub fn users(&self) -> &Users {
        &self.users
    }

    /// Reads keys.
    ///
    /// # Errors
    /// If no key is given, or that revision cannot be read.
    pub fn range(&self, range: &Range) -> Result<Ranged, Error> {
        range.check()?;
        self.read(range, self.revision, &mut AnswerSize::default())
    }

    /// Writes a key.
    ///
    /// # Errors
    /// If no key is given, or what is to be kept is not there.
    pub fn put(&mut self, put: &Put) -> Result<PutDone, Error> {
        put.check()?;
        self.check_lease(put)?;
        self.check_kept(put)?;
        let mut step = self.step();
        let done = step.put(put)?;
        step.end();
        Ok(done)
    }

    /// Removes keys.
    ///
    /// # Errors
    /// If no key is given, or the answer would be too large.
    pub fn delete(&mut self, delete: &Delete) -> Result<Deleted, Error> {
        delete.check()?;
        let mut step = self.step();
        let done = step.delete(delete)?;
        step.end();
        Ok(done)
    }

    pub(crate) fn step(&mut self) -> Step<'_> {
        Step { store: self, changed: 0, size: AnswerSize::default() }
    }

    /// The put by which a key exists after the last change.
    pub(crate) fn now(&self, key: &[u8]) -> Option<Version> {
        self.index.get(key, i64::MAX).map(|(_, version)| version)
    }

    pub(crate) fn value(&self, version: Version) -> Value {
        self.changes.read(version.at, |change| change.value.into())
    }

    /// A version of a key, with its value or an empty one.
    pub(crate) fn key_value(&self, key: &Bytes, version: Version, with_value: bool) -> KeyValue {
        let Version { at, number, created, lease, .. } = version;
        let value = if with_value { self.value(version) } else { Value::default() };
        KeyValue { key: key.clone(), created, modified: at.main, version: number, value, lease }
    }

    /// Adds the change that `make` makes of a key's present put, and returns that put.
    pub(crate) fn record<'c>(
        &mut self,
        key: &[u8],
        make: impl FnOnce(Option<Version>) -> Change<'c>,
    ) -> Option<(Bytes, Version)> {
        let (change, key, before) = self.index.add(key, make);
        self.changes.extend([(change, before.map_or(0, |before| before.counted(&key)))]);
        self.attach(&key, before.map_or(0, |before| before.lease), change.lease);
        Some(key).zip(before)
    }
}

impl Step<'_> {
    /// The revision that can be read: the one of this request, once it has changed anything.
    pub(crate) fn revision(&self) -> i64 {
        self.store.revision + i64::from(self.changed > 0)
    }

    pub(crate) fn end(self) {
        self.store.revision = self.revision();
    }

    /// The moment of the next change.
    fn next(&mut self) -> Revision {
        self.changed += 1;
        Revision { main: self.store.revision + 1, sub: self.changed - 1 }
    }

    /// Fails if what is to be kept is not there.
    pub(crate) fn put(&mut self, put: &Put) -> Result<PutDone, Error> {
        self.store.check_kept(put)?;
        let kept = put.ignore_value.then(|| self.store.now(&put.key)).flatten();
        let kept = kept.map(|version| self.store.value(version));
        let at = self.next();
        let before = self.store.record(&put.key, |before| Change {
            at,
            key: &put.key,
            version: before.map_or(1, |before| before.number + 1),
            created: before.map_or(at.main, |before| before.created),
            lease: before.filter(|_| put.ignore_lease).map_or(put.lease, |kept| kept.lease),
            value: kept.as_ref().unwrap_or(&put.value),
        });
        let previous = before.filter(|_| put.previous);
        let previous = previous.map(|(key, version)| self.store.key_value(&key, version, true));
        Ok(PutDone { revision: at.main, previous })
    }

    /// Removes keys that ascend, each with its present put.
    pub(crate) fn remove(&mut self, puts: Vec<(Bytes, Version)>) {
        let tombstone = |(key, put)| Tombstone { at: self.next(), key, put };
        let tombstones: Vec<_> = puts.into_iter().map(tombstone).collect();
        self.store.index.add_tombstones(&tombstones);
        self.store.changes.extend(
            tombstones
                .iter()
                .map(|Tombstone { at, key, put }| (Change::tombstone(*at, key), put.counted(key))),
        );
        tombstones.iter().for_each(|one| self.store.attach(&one.key, one.put.lease, 0));
    }

    /// Fails before it changes anything if the answer would be too large.
    pub(crate) fn delete(&mut self, delete: &Delete) -> Result<Deleted, Error> {
        let (store, mut previous) = (&*self.store, Vec::new());
        let there = || store.index.range(&delete.wanted, i64::MAX);
        if delete.previous {
            let all: Vec<_> = there().collect();
            self.size.add(&all, true)?;
            previous.extend(all.into_iter().map(|(key, put)| store.key_value(key, put, true)));
        }
        let (mut rest, before) = (Some(delete.wanted.clone()), self.changed);
        while let Some(wanted) = rest {
            let puts = self.store.index.range(&wanted, i64::MAX).take(REMOVED_AT_ONCE);
            let puts: Vec<_> = puts.map(|(key, put)| (key.clone(), put)).collect();
            let after = puts.get(REMOVED_AT_ONCE - 1).map(|(last, _)| [last, &[0][..]].concat());
            rest = after.map(|key| Wanted { key, ..wanted });
            self.remove(puts);
        }
        Ok(Deleted { revision: self.revision(), deleted: self.changed - before, previous })
    }
}
