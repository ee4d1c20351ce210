//! The store: what was at every revision.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use crate::archive::Archive;
use crate::changes::Changes;
use crate::error::Error;
use crate::history::History;
use crate::members::Members;
use crate::request::{
    Delete, Deleted, KeyValue, Lease, Put, PutDone, Quota, Range, Ranged, Wanted,
};
use crate::users::Users;
use crate::value::Bytes;

pub(crate) use crate::change::Change;
pub use crate::change::Revision;

/// The revision of a store in which nothing was written.
const FIRST: i64 = 1;

/// The state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Store {
    pub(crate) revision: i64,
    /// Up to which revision it is compacted; -1 if it never was.
    pub(crate) compacted: i64,
    pub(crate) changes: Changes,
    pub(crate) keys: BTreeMap<Bytes, History>,
    /// The keys that were removed at the revision of the last compaction, with their numbers
    /// within it: whoever watches from there on is told.
    pub(crate) removed: Vec<(i64, Bytes)>,
    pub(crate) leases: BTreeMap<i64, Lease>,
    /// The term in which the time of leases is counted.
    pub(crate) lessor: u64,
    /// The number of bytes that the changes count as.
    pub(crate) bytes: u64,
    pub(crate) quota: Quota,
    /// The members in whose names there is an alarm.
    pub(crate) alarms: BTreeSet<u64>,
    pub(crate) members: Members,
    pub(crate) users: Users,
    /// The version of the group; 0 before anybody has said so.
    pub(crate) version: u16,
}

impl Default for Store {
    fn default() -> Self {
        Self {
            revision: FIRST,
            compacted: -1,
            changes: Changes::default(),
            keys: BTreeMap::new(),
            removed: Vec::new(),
            leases: BTreeMap::new(),
            lessor: 0,
            bytes: 0,
            quota: Quota::default(),
            alarms: BTreeSet::new(),
            members: Members::default(),
            users: Users::default(),
            version: 0,
        }
    }
}

/// A request that is being worked off: all that it changes has one revision.
pub(crate) struct Step<'a> {
    pub(crate) store: &'a mut Store,
    changed: i64,
    /// The keys whose leases change when the request ends: from which lease to which.
    moved: Vec<(Bytes, i64, i64)>,
}

impl Store {
    /// An empty store that keeps its past in an archive. In memory stay the value of each key,
    /// about 50 bytes for each change, and the newest changes, which count as `recent_bytes`.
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
        (self.compacted >= 0).then_some(self.compacted)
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
        self.keys.values().filter(|history| history.now.is_some()).count()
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
        self.read(range, self.revision)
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
    /// If no key is given.
    pub fn delete(&mut self, delete: &Delete) -> Result<Deleted, Error> {
        delete.check()?;
        let mut step = self.step();
        let done = step.delete(delete);
        step.end();
        Ok(done)
    }

    pub(crate) fn step(&mut self) -> Step<'_> {
        Step { store: self, changed: 0, moved: Vec::new() }
    }

    /// The value of a key after the last change.
    pub(crate) fn now(&self, key: &[u8]) -> Option<&KeyValue> {
        self.keys.get(key)?.now.as_ref()
    }

    /// The value of a key at a revision.
    pub(crate) fn at<'a>(&self, history: &'a History, revision: i64) -> Option<Cow<'a, KeyValue>> {
        let (before, after) = history.changes.split_at(history.through(revision));
        if after.is_empty() {
            return history.now.as_ref().map(Cow::Borrowed);
        }
        self.changes.get(*before.last()?)?.into_owned().value.map(Cow::Owned)
    }

    /// The keys that are wanted, with all their changes.
    pub(crate) fn wanted<'a>(
        &'a self,
        wanted: &'a Wanted,
    ) -> Box<dyn Iterator<Item = (&'a Bytes, &'a History)> + 'a> {
        if wanted.is_one() {
            return Box::new(self.keys.get_key_value(&*wanted.key).into_iter());
        }
        if !wanted.is_open() && wanted.key >= wanted.end {
            return Box::new(std::iter::empty());
        }
        let end = match wanted.is_open() {
            true => Bound::Unbounded,
            false => Bound::Excluded(&*wanted.end),
        };
        Box::new(self.keys.range::<[u8], _>((Bound::Included(&*wanted.key), end)))
    }
}

impl Step<'_> {
    /// The revision that can be read: the one of this request, once it has changed anything.
    pub(crate) fn revision(&self) -> i64 {
        self.store.revision + i64::from(self.changed > 0)
    }

    pub(crate) fn end(self) {
        self.store.revision = self.revision();
        for (key, before, now) in self.moved {
            self.store.attach(key, before, now);
        }
    }

    /// Changes a key to what `make` makes of it and its value, and returns the value before.
    fn change(
        &mut self,
        key: Bytes,
        make: impl FnOnce(&Bytes, Option<&KeyValue>) -> Option<KeyValue>,
    ) -> Option<KeyValue> {
        let at = Revision { main: self.store.revision + 1, sub: self.changed };
        self.changed += 1;
        let (key, history) = History::of(&mut self.store.keys, key);
        let (lease, before) = (history.lease(), history.now.take());
        let value = make(&key, before.as_ref());
        let change = history.add(at, key, value);
        if history.lease() != lease {
            self.moved.push((change.key.clone(), lease, history.lease()));
        }
        self.store.bytes += change.bytes();
        self.store.changes.push(at, change);
        before
    }

    /// Everything is as it was before the request.
    pub(crate) fn undo(self) {
        let begun = Revision { main: self.store.revision + 1, sub: 0 };
        for change in self.store.changes.cut(begun) {
            self.store.bytes -= change.bytes();
            let Some(history) = self.store.keys.get_mut(&change.key) else { continue };
            history.changes.truncate(history.through(self.store.revision));
            match history.changes.last().and_then(|last| self.store.changes.get(*last)) {
                Some(last) => history.now.clone_from(&last.value),
                None => drop(self.store.keys.remove(&change.key)),
            }
        }
    }

    /// Fails if what is to be kept is not there.
    pub(crate) fn put(&mut self, put: &Put) -> Result<PutDone, Error> {
        self.store.check_kept(put)?;
        let revision = self.store.revision + 1;
        let before = self.change(put.key.as_slice().into(), |key, before| {
            let kept = |ignore: bool| before.filter(|_| ignore);
            Some(KeyValue {
                key: key.clone(),
                created: before.map_or(revision, |before| before.created),
                modified: revision,
                version: before.map_or(1, |before| before.version + 1),
                value: kept(put.ignore_value).map_or(&put.value, |kept| &kept.value).clone(),
                lease: kept(put.ignore_lease).map_or(put.lease, |kept| kept.lease),
            })
        });
        Ok(PutDone { revision, previous: before.filter(|_| put.previous) })
    }

    pub(crate) fn delete(&mut self, delete: &Delete) -> Deleted {
        let there = self.store.wanted(&delete.wanted);
        let removed: Vec<KeyValue> = there.filter_map(|(_, history)| history.now.clone()).collect();
        for gone in &removed {
            self.change(gone.key.clone(), |_, _| None);
        }
        Deleted {
            revision: self.revision(),
            deleted: removed.len() as i64,
            previous: if delete.previous { removed } else { Vec::new() },
        }
    }
}
