//! The key index: the retained versions of each key, without their values.
//!
//! One tree holds the latest version of each key and another the superseded versions. A read of the
//! current revision therefore touches no history, and a compaction touches no unaffected key.

use std::cmp::Ordering;

use crate::change::{CHANGE_OVERHEAD_BYTES, KeyChange, Revision};
use crate::persistent_btree::{HasSubtreeSummary, PersistentBTree, SubtreeSummary};
use crate::request::KeyRange;
use crate::value::Bytes;

/// One version of a key in the key index: a change without its value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct KeyVersion {
    pub(crate) at: Revision,
    /// The number of puts since the key was created; 0 for a tombstone.
    pub(crate) number: i64,
    pub(crate) created: i64,
    pub(crate) lease: i64,
    /// The length of the value that this version of the key holds, in bytes.
    pub(crate) bytes: u64,
}

impl KeyVersion {
    fn from_change(change: &KeyChange<'_>) -> Self {
        let KeyChange { at, version: number, created, lease, value, .. } = *change;
        Self { at, number, created, lease, bytes: value.len() as u64 }
    }

    pub(crate) fn is_put(&self) -> bool {
        self.number > 0
    }

    /// Returns the bytes that this put of `key` adds to the store's size.
    pub(crate) fn accounted_bytes(&self, key: &[u8]) -> u64 {
        CHANGE_OVERHEAD_BYTES + key.len() as u64 + self.bytes
    }
}

/// Summarises a key's latest version for the key index's tree: `count` and `bytes` cover the live
/// keys, and `newest` is the revision of the latest change.
impl HasSubtreeSummary for KeyVersion {
    fn summary(&self) -> SubtreeSummary {
        let count = self.is_put().into();
        SubtreeSummary { count, bytes: self.bytes, newest: self.at.main, ..SubtreeSummary::NONE }
    }
}

/// The deletion of a key, with the put that it supersedes.
pub(crate) struct Tombstone {
    pub(crate) at: Revision,
    pub(crate) key: Bytes,
    pub(crate) put: KeyVersion,
}

/// A version of a key that a later put or deletion has superseded, with the revision at which it
/// stops being visible.
#[derive(Clone, Copy, Debug)]
struct SupersededVersion {
    version: KeyVersion,
    /// The first revision at which the version is no longer visible; for a tombstone, its own
    /// revision. Compacting to that revision makes the version garbage.
    until: i64,
}

impl HasSubtreeSummary for SupersededVersion {
    fn summary(&self) -> SubtreeSummary {
        SubtreeSummary { oldest: self.until, ..SubtreeSummary::NONE }
    }
}

/// The versions that are not the latest of their keys.
#[derive(Clone, Default, Debug)]
pub(crate) struct SupersededVersions(PersistentBTree<(Bytes, Revision), SupersededVersion>);

fn probe(key: &[u8]) -> impl Fn(&Bytes) -> Ordering {
    move |other| (**other).cmp(key)
}

fn probe_superseded(key: &[u8], at: Revision) -> impl Fn(&(Bytes, Revision)) -> Ordering {
    move |other| (&*other.0, other.1).cmp(&(key, at))
}

impl SupersededVersions {
    /// Returns whether any superseded version is garbage after a compaction to `compacted` but has
    /// not yet been removed.
    pub(crate) fn has_garbage(&self, compacted: i64) -> bool {
        self.0.summary().oldest <= compacted
    }

    /// Removes and returns the first version that a compaction to `compacted` made garbage.
    pub(crate) fn pop_garbage(&mut self, compacted: i64) -> Option<(Bytes, KeyVersion)> {
        let ((key, at), old) = self.0.find(&|summary| summary.oldest <= compacted)?.clone();
        self.0.edit(probe_superseded(&key, at), Option::take);
        Some((key, old.version))
    }
}

/// Maps each key to its retained versions, like etcd's `treeIndex`.
#[derive(Clone, Default, Debug)]
pub(crate) struct KeyIndex {
    latest: PersistentBTree<Bytes, KeyVersion>,
    pub(crate) superseded: SupersededVersions,
}

impl KeyIndex {
    /// Returns the number of live keys.
    pub(crate) fn len(&self) -> u64 {
        self.latest.summary().count
    }

    /// Adds the change that `make` derives from the key's current put, if any. Returns the change,
    /// the shared copy of the key and the superseded put.
    pub(crate) fn add<'c>(
        &mut self,
        key: &[u8],
        make: impl FnOnce(Option<KeyVersion>) -> KeyChange<'c>,
    ) -> (KeyChange<'c>, Bytes, Option<KeyVersion>) {
        let (change, shared, before) = self.latest.edit(probe(key), |entry| {
            let before = entry.as_ref().map(|(_, version)| *version);
            let change = make(before.filter(KeyVersion::is_put));
            let shared = entry.as_ref().map_or_else(|| key.into(), |(key, _)| Bytes::clone(key));
            // A tombstone whose put was compacted need not be indexed.
            if before.is_some() || !change.is_tombstone() {
                *entry = Some((Bytes::clone(&shared), KeyVersion::from_change(&change)));
            }
            (change, shared, before)
        });
        if let Some(version) = before {
            let until = if version.is_put() { change.at.main } else { version.at.main };
            let old = ((Bytes::clone(&shared), version.at), SupersededVersion { version, until });
            self.superseded.0.edit(probe_superseded(key, version.at), |entry| *entry = Some(old));
        }
        (change, shared, before.filter(KeyVersion::is_put))
    }

    /// Adds tombstones that supersede the current puts of their keys. The keys must be in ascending
    /// order.
    pub(crate) fn add_tombstones(&mut self, tombstones: &[Tombstone]) {
        let latest = |Tombstone { at, key, .. }: &Tombstone| {
            (key.clone(), KeyVersion::from_change(&KeyChange::tombstone(*at, key)))
        };
        let superseded = |Tombstone { at, key, put }: &Tombstone| {
            ((key.clone(), put.at), SupersededVersion { version: *put, until: at.main })
        };
        self.latest.merge(tombstones.iter().map(latest).collect());
        self.superseded.0.merge(tombstones.iter().map(superseded).collect());
    }

    /// Returns the put of `key` that is visible at `revision`, given the key's latest version.
    fn resolve(&self, key: &[u8], latest: &KeyVersion, revision: i64) -> Option<KeyVersion> {
        if latest.at.main <= revision {
            return Some(*latest).filter(KeyVersion::is_put);
        }
        let ((found, _), old) =
            self.superseded.0.floor(&probe_superseded(key, Revision::last(revision)))?;
        (**found == *key && revision < old.until).then_some(old.version)
    }

    /// Returns the put of `key` that is visible at `revision`.
    pub(crate) fn get(&self, key: &[u8], revision: i64) -> Option<(&Bytes, KeyVersion)> {
        let (key, latest) = self.latest.get(probe(key))?;
        Some((key, self.resolve(key, latest, revision)?))
    }

    /// Returns the keys of `key_range` that exist at `revision`, in order, with their versions.
    /// Long runs of tombstones are skipped.
    pub(crate) fn range<'a>(
        &'a self,
        key_range: &'a KeyRange,
        revision: i64,
    ) -> impl Iterator<Item = (&'a Bytes, KeyVersion)> {
        let one = key_range.is_single_key().then(|| self.get(&key_range.key, revision)).flatten();
        let may_exist =
            move |summary: SubtreeSummary| summary.count > 0 || summary.newest > revision;
        let many = (!key_range.is_single_key())
            .then(|| self.latest.from(probe(&key_range.key), may_exist));
        let many = many.into_iter().flatten().take_while(|(key, _)| key_range.contains(key));
        one.into_iter().chain(
            many.filter_map(move |(key, latest)| Some((key, self.resolve(key, latest, revision)?))),
        )
    }

    /// Returns the current puts of `keys`, which must exist and be in ascending order. Adjacent
    /// keys take constant time each.
    pub(crate) fn puts<'a>(
        &self,
        keys: impl Iterator<Item = &'a Bytes>,
    ) -> Vec<(Bytes, KeyVersion)> {
        let from = |key: &'a Bytes| self.latest.from(probe(key), |_| true);
        let mut following = None;
        let put = |key: &'a Bytes| {
            let is_match = |(found, _): &&(Bytes, KeyVersion)| found == key;
            let next = following.as_mut().and_then(Iterator::next).filter(is_match);
            let found = next.or_else(|| following.insert(from(key)).next().filter(is_match));
            found.expect("each key of a lease is in the index").clone()
        };
        keys.map(put).collect()
    }

    /// Returns the number of keys in the range at `revision` and the total bytes of their values.
    /// Takes logarithmic time per key in the range that has changed since, and logarithmic time in
    /// total if none has.
    pub(crate) fn size(&self, key_range: &KeyRange, revision: i64) -> (u64, u64) {
        if key_range.is_single_key() {
            return self.get(&key_range.key, revision).map_or((0, 0), |(_, put)| (1, put.bytes));
        }
        let (from, until) = (probe(&key_range.key), probe(&key_range.end));
        let sum = self.latest.sum(
            [Some(&from), Some(&until).filter(|_| !key_range.is_unbounded())],
            &|summary| summary.newest <= revision,
            &|key, latest| {
                self.resolve(key, latest, revision)
                    .map_or(SubtreeSummary::NONE, |put| put.summary())
            },
        );
        (sum.count, sum.bytes)
    }

    /// Returns the keys in the range that changed at or after revision `from`, in order.
    pub(crate) fn changed<'a>(
        &'a self,
        key_range: &'a KeyRange,
        from: i64,
    ) -> impl Iterator<Item = &'a [u8]> {
        let all = self.latest.from(probe(&key_range.key), move |summary| summary.newest >= from);
        let within = all.take_while(|(key, _)| key_range.contains(key));
        within.filter(move |(_, latest)| latest.at.main >= from).map(|(key, _)| &**key)
    }

    /// Returns the revisions of the changes of `key` at or after revision `from`.
    pub(crate) fn history<'a>(
        &'a self,
        key: &'a [u8],
        from: i64,
    ) -> impl Iterator<Item = Revision> + 'a {
        let superseded =
            self.superseded.0.from(probe_superseded(key, Revision::first(from)), |_| true);
        let superseded =
            superseded.take_while(move |((found, _), _)| **found == *key).map(|((_, at), _)| *at);
        let latest = self.latest.get(probe(key)).map(|(_, latest)| latest.at);
        superseded.chain(latest.filter(|at| at.main >= from))
    }

    /// Removes `key` from the index if its latest version is a compacted tombstone.
    pub(crate) fn drop_tombstone(&mut self, key: &[u8], compacted: i64) {
        let is_garbage = |latest: &KeyVersion| !latest.is_put() && latest.at.main <= compacted;
        self.latest.edit(probe(key), |entry| entry.take_if(|(_, latest)| is_garbage(latest)));
    }
}
