//! What happened to keys, for those who watch them.

use std::ops::ControlFlow;

use crate::change::{Change, Revision};
use crate::error::Error;
use crate::request::{KeyValue, Wanted};
use crate::store::Store;
use crate::value::Bytes;

/// A change of a key, as whoever watches it sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// The key.
    pub key: Bytes,
    /// The revision of the change.
    pub revision: i64,
    /// What is there from then on; `None` if the key was removed.
    pub value: Option<KeyValue>,
    /// What was there before, if it was asked for, there was anything, and it is not compacted.
    pub previous: Option<KeyValue>,
}

/// The events of some revisions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Events {
    /// The events, in the order in which they happened.
    pub events: Vec<Event>,
    /// The revision from which the next ones are to be read.
    pub next: i64,
}

/// What is watched.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Watched {
    /// Which keys.
    pub wanted: Wanted,
    /// True if puts are left out.
    pub no_puts: bool,
    /// True if removals are left out.
    pub no_deletes: bool,
    /// True if an event has what was there before.
    pub previous: bool,
}

/// The number of bytes of changes after which no further revision is read, wanted or not.
const BYTES: u64 = 1 << 20;
/// The number of changes that are read without a look at the index, and of keys whose histories are
/// merged.
const FEW: usize = 128;

/// The events of one call, while they are read.
struct Reading<'a> {
    store: &'a Store,
    watched: &'a Watched,
    events: Vec<(Revision, Event)>,
    bytes: u64,
    last: i64,
}

impl Reading<'_> {
    /// Takes a change, or breaks off before its revision.
    fn take(&mut self, change: Change<'_>) -> ControlFlow<i64> {
        let (store, watched, at) = (self.store, self.watched, change.at);
        if self.bytes > BYTES && at.main != self.last {
            return ControlFlow::Break(at.main);
        }
        (self.last, self.bytes) = (at.main, self.bytes + change.bytes());
        let is_left_out = if change.is_tombstone() { watched.no_deletes } else { watched.no_puts };
        if is_left_out || !watched.wanted.has(change.key) {
            return ControlFlow::Continue(());
        }
        let is_compacted = at.main == store.changes.compacted;
        let is_kept = || store.index.get(change.key, at.main).is_some_and(|(_, put)| put.at == at);
        if is_compacted && !change.is_tombstone() && !is_kept() {
            return ControlFlow::Continue(());
        }
        let before = (watched.previous && !is_compacted).then_some(at.main - 1);
        let before = before.and_then(|revision| store.index.get(change.key, revision));
        self.bytes += before.map_or(0, |(_, version)| version.bytes);
        let previous = before.map(|(key, version)| store.key_value(key, version, true));
        let value = change.key_value();
        let key = value.as_ref().map_or_else(|| change.key.into(), |value| value.key.clone());
        self.events.push((at, Event { key, revision: at.main, value, previous }));
        ControlFlow::Continue(())
    }
}

impl Store {
    /// What happened to keys from a revision on: whole revisions, as many as are read at once. All
    /// was read if `next` is above [`Store::revision`].
    ///
    /// # Errors
    /// If something that happened since is compacted.
    pub fn events(&self, watched: &Watched, from: i64) -> Result<Events, Error> {
        let compacted = self.changes.compacted;
        if from < compacted || from < 0 {
            return Err(Error::Compacted);
        }
        if from > self.revision {
            return Ok(Events { events: Vec::new(), next: from });
        }
        let mut reading = Reading { store: self, watched, events: Vec::new(), bytes: 0, last: 0 };
        let next = match self.few_changed_keys(&watched.wanted, from) {
            Some(keys) => {
                let histories = keys.into_iter().map(|key| self.index.history(key, from));
                let read = |at| self.changes.read(at, |change| reading.take(change));
                merged(histories).try_for_each(read).break_value()
            }
            None => self.changes.scan(Revision::first(from), |change| reading.take(change)),
        };
        for (sub, key) in self.removed.iter().filter(|_| from == compacted) {
            reading.last = from;
            let _ = reading.take(Change::tombstone(Revision { main: from, sub: *sub }, key));
        }
        reading.events.sort_by_key(|(at, _)| *at);
        let events = reading.events.into_iter().map(|(_, event)| event).collect();
        Ok(Events { events, next: next.unwrap_or(self.revision + 1) })
    }

    /// The wanted keys that have changed from a revision on, if their histories are quicker to read
    /// than all changes since.
    fn few_changed_keys<'a>(&'a self, wanted: &'a Wanted, from: i64) -> Option<Vec<&'a [u8]>> {
        // The index does not have the tombstones of the compacted revision.
        if from == self.changes.compacted {
            return None;
        }
        if wanted.is_one() {
            return Some(vec![&wanted.key]);
        }
        self.changes.slots(Revision::first(from)).nth(FEW)?;
        let keys: Vec<_> = self.index.changed(wanted, from).take(FEW + 1).collect();
        (keys.len() <= FEW).then_some(keys)
    }
}

/// Merges lists that are in order.
fn merged(
    lists: impl Iterator<Item = impl Iterator<Item = Revision>>,
) -> impl Iterator<Item = Revision> {
    let mut lists: Vec<_> = lists.map(Iterator::peekable).collect();
    std::iter::from_fn(move || {
        let heads = lists.iter_mut().filter_map(|list| Some((*list.peek()?, list)));
        heads.min_by_key(|(at, _)| *at)?.1.next()
    })
}
