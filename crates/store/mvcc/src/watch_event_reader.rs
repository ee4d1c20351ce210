//! Reads watch events from the revision history.

use std::ops::ControlFlow;

use crate::change::{KeyChange, Revision};
use crate::error::Error;
use crate::request::{KeyRange, KeyValue};
use crate::store::Store;
use crate::value::Bytes;

/// A watch event: a put or deletion of one key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// The key that the watch event's put or deletion changed.
    pub key: Bytes,
    /// The store revision at which the watch event's put or deletion happened.
    pub revision: i64,
    /// The key-value pair after the change; `None` for a deletion.
    pub value: Option<KeyValue>,
    /// The key-value pair before the change, if it was requested, existed and is not compacted.
    pub previous: Option<KeyValue>,
}

/// A batch of watch events that covers whole revisions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WatchEventBatch {
    /// The watch events of this batch, in revision order.
    pub events: Vec<Event>,
    /// The revision at which the watcher's next batch of events starts.
    pub next: i64,
}

/// The keys and event types that a watcher subscribes to.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WatchFilter {
    /// The watched keys.
    pub key_range: KeyRange,
    /// True to filter out put events.
    pub no_puts: bool,
    /// True to filter out delete events.
    pub no_deletes: bool,
    /// True to include the previous key-value pair in each event (etcd's `prev_kv`).
    pub previous: bool,
}

/// A batch of watch events ends at the next revision boundary once this many bytes of changes were
/// scanned, whether or not they matched.
const BATCH_BYTES: u64 = 1 << 20;
/// When watch events are read, the number of changes up to which the change log is scanned without
/// using the key index, and also the maximum number of keys whose histories are merged.
const INDEX_THRESHOLD: usize = 128;

/// Accumulates one batch of watch events.
struct WatchEventCollector<'a> {
    store: &'a Store,
    filter: &'a WatchFilter,
    events: Vec<Event>,
    bytes: u64,
    last: i64,
}

impl WatchEventCollector<'_> {
    /// Adds an event for the change if it matches the filter. If the batch is full, breaks with the
    /// revision at which to resume.
    fn collect(&mut self, change: KeyChange<'_>) -> ControlFlow<i64> {
        let (store, filter, at) = (self.store, self.filter, change.at);
        if self.bytes > BATCH_BYTES && at.main != self.last {
            return ControlFlow::Break(at.main);
        }
        (self.last, self.bytes) = (at.main, self.bytes + change.bytes());
        let is_left_out = if change.is_tombstone() { filter.no_deletes } else { filter.no_puts };
        if is_left_out || !filter.key_range.contains(change.key) {
            return ControlFlow::Continue(());
        }
        let is_compacted = at.main == store.changes.compacted;
        let is_retained =
            || store.index.get(change.key, at.main).is_some_and(|(_, put)| put.at == at);
        if is_compacted && !change.is_tombstone() && !is_retained() {
            return ControlFlow::Continue(());
        }
        let before = (filter.previous && !is_compacted).then_some(at.main - 1);
        let before = before.and_then(|revision| store.index.get(change.key, revision));
        self.bytes += before.map_or(0, |(_, version)| version.bytes);
        let previous = before.map(|(key, version)| store.key_value(key, version, true));
        let value = change.key_value();
        let key = value.as_ref().map_or_else(|| change.key.into(), |value| value.key.clone());
        self.events.push(Event { key, revision: at.main, value, previous });
        ControlFlow::Continue(())
    }
}

impl Store {
    /// Returns the next batch of events that match `filter`, starting at revision `from`. A batch
    /// holds whole revisions. The watcher is synced if `next` is above [`Store::revision`].
    ///
    /// # Errors
    /// Fails if `from` is compacted.
    pub fn events(&self, filter: &WatchFilter, from: i64) -> Result<WatchEventBatch, Error> {
        let compacted = self.changes.compacted;
        if from < compacted || from < 0 {
            return Err(Error::Compacted);
        }
        if from > self.revision {
            return Ok(WatchEventBatch { events: Vec::new(), next: from });
        }
        let mut collector =
            WatchEventCollector { store: self, filter, events: Vec::new(), bytes: 0, last: 0 };
        let next = match self.few_changed_keys(&filter.key_range, from) {
            Some(keys) => {
                let histories = keys.into_iter().map(|key| self.index.history(key, from));
                let read = |at| self.changes.read(at, |change| collector.collect(change));
                merged(histories).try_for_each(read).break_value()
            }
            None => self.changes.scan(Revision::first(from), |change| collector.collect(change)),
        };
        Ok(WatchEventBatch { events: collector.events, next: next.unwrap_or(self.revision + 1) })
    }

    /// Returns the keys in `key_range` that changed at or after `from`, if reading their histories
    /// is faster than scanning the change log.
    fn few_changed_keys<'a>(&'a self, key_range: &'a KeyRange, from: i64) -> Option<Vec<&'a [u8]>> {
        // The index does not have the tombstones of the compacted revision.
        if from == self.changes.compacted {
            return None;
        }
        if key_range.is_single_key() {
            return Some(vec![&key_range.key]);
        }
        self.changes.slots(Revision::first(from)).nth(INDEX_THRESHOLD)?;
        let keys: Vec<_> = self.index.changed(key_range, from).take(INDEX_THRESHOLD + 1).collect();
        (keys.len() <= INDEX_THRESHOLD).then_some(keys)
    }
}

/// Merges sorted lists of revisions.
fn merged(
    lists: impl Iterator<Item = impl Iterator<Item = Revision>>,
) -> impl Iterator<Item = Revision> {
    let mut lists: Vec<_> = lists.map(Iterator::peekable).collect();
    std::iter::from_fn(move || {
        let heads = lists.iter_mut().filter_map(|list| Some((*list.peek()?, list)));
        heads.min_by_key(|(at, _)| *at)?.1.next()
    })
}
