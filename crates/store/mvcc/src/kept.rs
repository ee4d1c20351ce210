//! A store taken apart, and put together again: what is kept of the past, change by change.

use std::ops::ControlFlow;

use crate::change::{Change, Revision};
use crate::lease::TTL_MAX;
use crate::request::KeyValue;
use crate::snapshot::REVISION_MAX;
use crate::store::Store;
use crate::users::Users;
use crate::value::Bytes;

/// The largest counter that is taken from outside. It leaves room to go on counting, so that the
/// store can always be saved and loaded again.
const COUNTER_MAX: u64 = REVISION_MAX / 2;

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
    /// Visits the changes that are kept, in order, until `visit` fails.
    ///
    /// # Errors
    /// That of `visit`.
    pub fn each_kept<E>(&self, mut visit: impl FnMut(Kept) -> Result<(), E>) -> Result<(), E> {
        let failed = self.without_garbage().changes.scan(Revision::first(0), |change| {
            let kept = Kept { at: change.at, key: change.key.into(), value: change.key_value() };
            visit(kept).map_or_else(ControlFlow::Break, ControlFlow::Continue)
        });
        failed.map_or(Ok(()), Err)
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
    last: Option<Revision>,
}

impl Builder {
    /// Takes the next change; `None` if no store has it after those before.
    pub fn change(&mut self, kept: Kept) -> Option<()> {
        let Kept { at, key, value } = kept;
        let mut change = Change::tombstone(at, &key);
        if let Some(there) = &value {
            let KeyValue { created, version, lease, .. } = *there;
            change = Change { version, created, lease, value: &there.value, ..change };
        }
        let fits = |there: &KeyValue| there.key == key && there.modified == at.main;
        let right = at > self.last.unwrap_or(Revision::first(1))
            && at.main.unsigned_abs() <= COUNTER_MAX
            && change.is_valid()
            && value.as_ref().is_none_or(|there| fits(there) && !change.is_tombstone());
        right.then(|| {
            self.last = Some(at);
            self.store.record(&key, |_| change);
        })
    }

    /// Takes a lease; `None` if no store has it beside those before.
    pub fn lease(&mut self, id: i64, ttl: i64) -> Option<()> {
        (0..=TTL_MAX).contains(&ttl).then(|| self.store.grant(id, ttl).ok())?
    }

    /// Takes all users and roles; `None` if no store has had that many changes of them.
    pub fn users(&mut self, users: Users) -> Option<()> {
        (users.changes() <= COUNTER_MAX).then(|| self.store.users = users.into())
    }

    /// The store that was compacted to a revision, or never, and is to be compacted to another, if
    /// to any; `None` if none has these changes then.
    pub fn build(self, compacted: Option<i64>, compact: Option<i64>) -> Option<Store> {
        let mut store = self.store;
        let last = self.last.map_or(1, |last| last.main);
        let named = [compacted, compact].into_iter().flatten();
        if named.clone().any(|one| one < 0 || one.unsigned_abs() > COUNTER_MAX) {
            return None;
        }
        store.revision = named.clone().fold(last, i64::max);
        store.attach_all();
        if let Some(revision) = named.max() {
            store.compact(revision).ok()?;
        }
        Some(store)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::Put;

    /// A damaged backup once gave a store whose first snapshot could not be read again.
    #[test]
    fn a_store_is_built_only_if_it_can_go_on_and_be_loaded() {
        let build = |changes: u64, revision: u64| {
            let mut builder = Builder::default();
            builder.users(Users::restored(
                false,
                changes,
                Default::default(),
                Default::default(),
            ))?;
            builder.build(Some(revision as i64), None)
        };
        assert_eq!(build(REVISION_MAX + 1, 1), None);
        assert_eq!(build(1, REVISION_MAX), None);
        let mut store = build(COUNTER_MAX, COUNTER_MAX).expect("these are the largest counters");
        store.put(&Put { key: b"a".into(), ..Put::default() }).expect("there is room");
        assert_eq!(Store::load(&store.save()).as_ref(), Ok(&store));
    }
}
