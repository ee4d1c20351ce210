//! A store taken apart, and put together again: what is kept of the past, change by change.

use std::borrow::Cow;
use std::collections::BTreeSet;

use crate::history::History;
use crate::lease::TTL_MAX;
use crate::request::{KeyValue, Lease};
use crate::snapshot::REVISION_MAX;
use crate::store::{Change, Revision, Store};
use crate::users::Users;
use crate::value::Bytes;

/// A change that is kept.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Kept {
    /// The moment of the change.
    pub at: Revision,
    /// The key.
    pub key: Bytes,
    /// What is there from then on; `None` if the key was removed.
    pub value: Option<KeyValue>,
}

impl Store {
    /// The changes that are kept, after one of them or from the first on, in order: `most` of them,
    /// or all if there are fewer.
    pub fn kept_after(&self, after: Option<Revision>, most: usize) -> Vec<Kept> {
        let first = Revision { main: 0, sub: 0 };
        let from = after.map_or(first, |at| Revision { sub: at.sub + 1, ..at });
        let all = self.changes.from(from).take(most);
        let kept = |(at, change): (Revision, Cow<'_, Change>)| {
            let Change { key, value } = change.into_owned();
            Kept { at, key, value }
        };
        all.map(kept).collect()
    }

    /// Puts the next change in its place.
    pub(crate) fn keep(&mut self, at: Revision, Change { key, value }: Change) {
        let (key, history) = History::of(&mut self.keys, key);
        let change = history.add(at, key, value);
        self.bytes += change.bytes();
        self.changes.push(at, change);
    }

    /// Notes which keys live by which lease now.
    pub(crate) fn attach_all(&mut self) {
        for (key, history) in &self.keys {
            if let Some(lease) = self.leases.get_mut(&history.lease()) {
                lease.keys.insert(key.clone());
            }
        }
    }

    /// Raises the revision by a number, and compacts to there. So whoever has seen one that this
    /// store has not, and watches or reads from there, is told that it is compacted; and no
    /// revision that anybody has seen comes again. Keys and their revisions stay.
    pub fn raise(&mut self, by: u32) {
        if by > 0 {
            self.revision += i64::from(by);
            // That revision was not compacted before.
            let _ = self.compact(self.revision);
        }
    }
}

/// A store that is put together.
#[derive(Clone, Default, Debug)]
pub struct Builder {
    store: Store,
}

impl Builder {
    /// Takes the next change; `None` if no store has it after those before.
    pub fn change(&mut self, kept: Kept) -> Option<()> {
        let Kept { at, key, value } = kept;
        let first = Revision { main: 1, sub: 0 };
        let last = self.store.changes.last().unwrap_or(first);
        let fits = |there: &KeyValue| {
            there.key == key
                && there.modified == at.main
                && (1..=at.main).contains(&there.created)
                && (1..=at.main).contains(&there.version)
        };
        let right = at > last
            && at.main.unsigned_abs() <= REVISION_MAX
            && !key.is_empty()
            && value.as_ref().is_none_or(fits);
        right.then(|| self.store.keep(at, Change { key, value }))
    }

    /// Takes a lease; `None` if no store has it beside those before.
    pub fn lease(&mut self, id: i64, ttl: i64) -> Option<()> {
        let right = id > 0 && (0..=TTL_MAX).contains(&ttl);
        let lease = Lease { ttl, keys: BTreeSet::new() };
        (right && self.store.leases.insert(id, lease).is_none()).then_some(())
    }

    /// Takes all users and roles.
    pub fn users(&mut self, users: Users) {
        self.store.users = users;
    }

    /// The store that was compacted to a revision, or never, and is to be compacted to another, if
    /// to any; `None` if none has these changes then.
    pub fn build(self, compacted: Option<i64>, compact: Option<i64>) -> Option<Store> {
        let mut store = self.store;
        let last = store.changes.last().map_or(1, |last| last.main);
        let named = [compacted, compact].into_iter().flatten();
        if named.clone().any(|one| one < 0 || one.unsigned_abs() > REVISION_MAX) {
            return None;
        }
        store.revision = named.fold(last, i64::max);
        store.compacted = compacted.unwrap_or(-1);
        store.attach_all();
        if let Some(compact) = compact.filter(|one| *one > store.compacted) {
            store.compact(compact).ok()?;
        }
        Some(store)
    }
}
