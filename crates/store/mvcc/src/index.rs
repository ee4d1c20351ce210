//! The index: the versions of each key that are kept, without their values.
//!
//! One tree has the latest version of each key, and another those that were superseded. So the
//! present is read without a look at the past, and a compaction without a look at other keys.

use std::cmp::Ordering;

use crate::change::{CHANGE_BYTES, Change, Revision};
use crate::request::Wanted;
use crate::tree::{Summarised, Summary, Tree};
use crate::value::Bytes;

/// A change of a key without its value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Version {
    pub(crate) at: Revision,
    /// The number of puts since the key was created; 0 for a tombstone.
    pub(crate) number: i64,
    pub(crate) created: i64,
    pub(crate) lease: i64,
    /// The length of the value.
    pub(crate) bytes: u64,
}

impl Version {
    fn of(change: &Change<'_>) -> Self {
        let Change { at, version: number, created, lease, value, .. } = *change;
        Self { at, number, created, lease, bytes: value.len() as u64 }
    }

    pub(crate) fn is_put(&self) -> bool {
        self.number > 0
    }

    /// The number of bytes that it counts as, if it is a put of this key.
    pub(crate) fn counted(&self, key: &[u8]) -> u64 {
        CHANGE_BYTES + key.len() as u64 + self.bytes
    }
}

/// `count` and `bytes` are of the keys that exist. `newest` is the last change.
impl Summarised for Version {
    fn summary(&self) -> Summary {
        let count = self.is_put().into();
        Summary { count, bytes: self.bytes, newest: self.at.main, ..Summary::NONE }
    }
}

/// The deletion of a key, with the put that it supersedes.
pub(crate) struct Tombstone {
    pub(crate) at: Revision,
    pub(crate) key: Bytes,
    pub(crate) put: Version,
}

/// A version that is not the latest.
#[derive(Clone, Copy, Debug)]
struct Superseded {
    version: Version,
    /// The first revision at which it cannot be read. A compaction to there makes it garbage.
    until: i64,
}

impl Summarised for Superseded {
    fn summary(&self) -> Summary {
        Summary { oldest: self.until, ..Summary::NONE }
    }
}

/// The versions that are not the latest of their keys.
#[derive(Clone, Default, Debug)]
pub(crate) struct Past(Tree<(Bytes, Revision), Superseded>);

fn probe(key: &[u8]) -> impl Fn(&Bytes) -> Ordering {
    move |other| (**other).cmp(key)
}

fn probe_past(key: &[u8], at: Revision) -> impl Fn(&(Bytes, Revision)) -> Ordering {
    move |other| (&*other.0, other.1).cmp(&(key, at))
}

impl Past {
    /// True if a compaction has made a version garbage that is still here.
    pub(crate) fn has_garbage(&self, compacted: i64) -> bool {
        self.0.summary().oldest <= compacted
    }

    /// Takes out the first such version.
    pub(crate) fn pop_garbage(&mut self, compacted: i64) -> Option<(Bytes, Version)> {
        let ((key, at), old) = self.0.find(&|summary| summary.oldest <= compacted)?.clone();
        self.0.edit(probe_past(&key, at), Option::take);
        Some((key, old.version))
    }
}

/// The index.
#[derive(Clone, Default, Debug)]
pub(crate) struct Index {
    latest: Tree<Bytes, Version>,
    pub(crate) past: Past,
}

impl Index {
    /// The number of keys that exist now.
    pub(crate) fn len(&self) -> u64 {
        self.latest.summary().count
    }

    /// Adds the change that `make` makes of the key's present put. Returns the change, the one copy
    /// of the key that everything shares, and that put.
    pub(crate) fn add<'c>(
        &mut self,
        key: &[u8],
        make: impl FnOnce(Option<Version>) -> Change<'c>,
    ) -> (Change<'c>, Bytes, Option<Version>) {
        let (change, shared, before) = self.latest.edit(probe(key), |entry| {
            let before = entry.as_ref().map(|(_, version)| *version);
            let change = make(before.filter(Version::is_put));
            let shared = entry.as_ref().map_or_else(|| key.into(), |(key, _)| Bytes::clone(key));
            // A tombstone whose put was compacted hides nothing.
            if before.is_some() || !change.is_tombstone() {
                *entry = Some((Bytes::clone(&shared), Version::of(&change)));
            }
            (change, shared, before)
        });
        if let Some(version) = before {
            let until = if version.is_put() { change.at.main } else { version.at.main };
            let old = ((Bytes::clone(&shared), version.at), Superseded { version, until });
            self.past.0.edit(probe_past(key, version.at), |entry| *entry = Some(old));
        }
        (change, shared, before.filter(Version::is_put))
    }

    /// Adds tombstones over the present puts of keys that ascend.
    pub(crate) fn add_tombstones(&mut self, tombstones: &[Tombstone]) {
        let latest = |Tombstone { at, key, .. }: &Tombstone| {
            (key.clone(), Version::of(&Change::tombstone(*at, key)))
        };
        let superseded = |Tombstone { at, key, put }: &Tombstone| {
            ((key.clone(), put.at), Superseded { version: *put, until: at.main })
        };
        self.latest.merge(tombstones.iter().map(latest).collect());
        self.past.0.merge(tombstones.iter().map(superseded).collect());
    }

    /// The put by which a key exists at a revision, if its latest version is this one.
    fn resolve(&self, key: &[u8], latest: &Version, revision: i64) -> Option<Version> {
        if latest.at.main <= revision {
            return Some(*latest).filter(Version::is_put);
        }
        let ((found, _), old) = self.past.0.floor(&probe_past(key, Revision::last(revision)))?;
        (**found == *key && revision < old.until).then_some(old.version)
    }

    /// The put by which a key exists at a revision.
    pub(crate) fn get(&self, key: &[u8], revision: i64) -> Option<(&Bytes, Version)> {
        let (key, latest) = self.latest.get(probe(key))?;
        Some((key, self.resolve(key, latest, revision)?))
    }

    /// The keys that exist at a revision, in order. Long runs of tombstones are skipped.
    pub(crate) fn range<'a>(
        &'a self,
        wanted: &'a Wanted,
        revision: i64,
    ) -> impl Iterator<Item = (&'a Bytes, Version)> {
        let one = wanted.is_one().then(|| self.get(&wanted.key, revision)).flatten();
        let may_exist = move |summary: Summary| summary.count > 0 || summary.newest > revision;
        let many = (!wanted.is_one()).then(|| self.latest.from(probe(&wanted.key), may_exist));
        let many = many.into_iter().flatten().take_while(|(key, _)| wanted.has(key));
        one.into_iter().chain(
            many.filter_map(move |(key, latest)| Some((key, self.resolve(key, latest, revision)?))),
        )
    }

    /// The present puts of keys that ascend and exist. Neighbouring keys take constant time each.
    pub(crate) fn puts<'a>(&self, keys: impl Iterator<Item = &'a Bytes>) -> Vec<(Bytes, Version)> {
        let from = |key: &'a Bytes| self.latest.from(probe(key), |_| true);
        let mut following = None;
        let put = |key: &'a Bytes| {
            let is_it = |(found, _): &&(Bytes, Version)| found == key;
            let next = following.as_mut().and_then(Iterator::next).filter(is_it);
            let found = next.or_else(|| following.insert(from(key)).next().filter(is_it));
            found.expect("each key of a lease is in the index").clone()
        };
        keys.map(put).collect()
    }

    /// The number of keys that exist at a revision, and the bytes of their values. It takes
    /// logarithmic time for each of the wanted keys that has changed since, or once if none has.
    pub(crate) fn size(&self, wanted: &Wanted, revision: i64) -> (u64, u64) {
        if wanted.is_one() {
            return self.get(&wanted.key, revision).map_or((0, 0), |(_, put)| (1, put.bytes));
        }
        let (from, until) = (probe(&wanted.key), probe(&wanted.end));
        let sum = self.latest.sum(
            [Some(&from), Some(&until).filter(|_| !wanted.is_open())],
            &|summary| summary.newest <= revision,
            &|key, latest| {
                self.resolve(key, latest, revision).map_or(Summary::NONE, |put| put.summary())
            },
        );
        (sum.count, sum.bytes)
    }

    /// The keys of a range that have changed from a revision on, in order.
    pub(crate) fn changed<'a>(
        &'a self,
        wanted: &'a Wanted,
        from: i64,
    ) -> impl Iterator<Item = &'a [u8]> {
        let all = self.latest.from(probe(&wanted.key), move |summary| summary.newest >= from);
        let within = all.take_while(|(key, _)| wanted.has(key));
        within.filter(move |(_, latest)| latest.at.main >= from).map(|(key, _)| &**key)
    }

    /// The moments of the changes of a key from a revision on.
    pub(crate) fn history<'a>(
        &'a self,
        key: &'a [u8],
        from: i64,
    ) -> impl Iterator<Item = Revision> + 'a {
        let past = self.past.0.from(probe_past(key, Revision::first(from)), |_| true);
        let past = past.take_while(move |((found, _), _)| **found == *key).map(|((_, at), _)| *at);
        let latest = self.latest.get(probe(key)).map(|(_, latest)| latest.at);
        past.chain(latest.filter(|at| at.main >= from))
    }

    /// Forgets a key if its latest version is a tombstone that is compacted.
    pub(crate) fn drop_tombstone(&mut self, key: &[u8], compacted: i64) {
        let is_garbage = |latest: &Version| !latest.is_put() && latest.at.main <= compacted;
        self.latest.edit(probe(key), |entry| entry.take_if(|(_, latest)| is_garbage(latest)));
    }
}
