//! An index of all watchers of a server by key range, which finds those whose keys have changed.
//!
//! A single task reads each change once and wakes only the affected streams, so idle watchers add
//! almost no cost to a write.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Waker;
use std::time::Duration;

use quorate_mvcc::{KeyRange, Store, WatchFilter};
use tokio::sync::watch::Receiver;
use tokio::time::{MissedTickBehavior, interval};

use crate::replica::Replica;

/// The interval at which all watch streams are woken, to check for a leader and to report progress.
const TICK: Duration = Duration::from_secs(1);

/// Identifies a watcher by its stream's ID and its watch ID within that stream.
type WatchId = (u64, i64);

/// Maps changed keys to the watch streams that must be woken.
#[derive(Default)]
pub(crate) struct WatchIndex(Mutex<WatchIndexState>);

#[derive(Default)]
struct WatchIndexState {
    /// The revision up to which the store's changes have been scanned for affected watchers; `None`
    /// while the scanning task is not running.
    through: Option<i64>,
    keys: BTreeMap<Vec<u8>, BTreeSet<WatchId>>,
    ranges: BTreeMap<KeyRange, BTreeSet<WatchId>>,
    streams: BTreeMap<u64, WatchStreamWakeState>,
    opened: u64,
    ticks: u64,
    is_stopped: bool,
}

#[derive(Default)]
struct WatchStreamWakeState {
    /// The first changed revision of each watcher that has had changes since the last
    /// [`WatchSubscription::take`].
    changed: BTreeMap<i64, i64>,
    waker: Option<Waker>,
}

impl WatchStreamWakeState {
    fn wake(&mut self) {
        self.waker.take().into_iter().for_each(Waker::wake);
    }
}

/// The key changes found for the watchers of one stream since it last polled the watch index.
pub(crate) struct PendingWatchChanges {
    /// The revision up to which the watch index has scanned the store's changes.
    pub(crate) through: i64,
    /// The first revision that may have changed each affected watcher's keys, by watch ID.
    pub(crate) first: BTreeMap<i64, i64>,
    /// A counter that the watch index increments once a second, which triggers the periodic checks
    /// of the watch streams.
    pub(crate) ticks: u64,
    /// True if the server is shutting down.
    pub(crate) is_stopped: bool,
}

/// The registration of one watch stream in the index, removed on drop.
pub(crate) struct WatchSubscription {
    index: Arc<WatchIndex>,
    stream_id: u64,
    watches: BTreeMap<i64, KeyRange>,
}

impl WatchIndex {
    fn state(&self) -> MutexGuard<'_, WatchIndexState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Registers a watch stream, as yet without watchers, in the watch index. The first
    /// registration starts the task that scans the store's changes.
    pub(crate) fn subscribe<R: Replica>(
        self: &Arc<Self>,
        replica: &Arc<R>,
        stopped: &Receiver<bool>,
    ) -> WatchSubscription {
        let mut state = self.state();
        state.opened += 1;
        let stream_id = state.opened;
        state.streams.insert(stream_id, WatchStreamWakeState::default());
        if state.through.is_none() {
            state.through = Some(replica.read(Store::revision));
            tokio::spawn(Arc::clone(self).follow(Arc::clone(replica), stopped.clone()));
        }
        WatchSubscription { index: Arc::clone(self), stream_id, watches: BTreeMap::new() }
    }

    /// Scans the replica's key changes and wakes the affected watch streams, for as long as any
    /// stream is registered.
    async fn follow<R: Replica>(self: Arc<Self>, replica: Arc<R>, mut stopped: Receiver<bool>) {
        let (mut revisions, mut ticks) = (replica.revisions(), interval(TICK));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut is_stopped = false;
        while !is_stopped {
            revisions.mark_unchanged();
            let Some(is_behind) = self.state().scan_changes(&*replica) else { return };
            is_stopped = tokio::select! {
                () = tokio::task::yield_now(), if is_behind => continue,
                Ok(()) = revisions.changed() => continue,
                _ = ticks.tick() => false,
                _ = stopped.wait_for(|stopped| *stopped) => true,
            };
            let mut state = self.state();
            (state.ticks, state.is_stopped) = (state.ticks + 1, is_stopped);
            state.streams.values_mut().for_each(WatchStreamWakeState::wake);
        }
    }
}

impl WatchIndexState {
    /// Scans the next batch of changes and wakes the affected streams. Returns whether more remain,
    /// or `None` if no stream is left.
    fn scan_changes(&mut self, replica: &impl Replica) -> Option<bool> {
        let through = self.through.take().filter(|_| !self.streams.is_empty())?;
        let all = WatchFilter { key_range: KeyRange::all(), ..WatchFilter::default() };
        let (read, now) = replica.read(|store| (store.events(&all, through + 1), store.revision()));
        let Self { keys, ranges, streams, .. } = self;
        let mut mark_changed = |watches: &BTreeSet<WatchId>, revision: i64| {
            for (stream, id) in watches {
                let Some(stream) = streams.get_mut(stream) else { continue };
                let first = stream.changed.entry(*id).or_insert(revision);
                *first = revision.min(*first);
                stream.wake();
            }
        };
        let Some(read) = read.ok().filter(|_| now >= through) else {
            // The changes were compacted or the store was replaced, so every watcher must check for
            // itself.
            keys.values()
                .chain(ranges.values())
                .for_each(|all| mark_changed(all, through.min(now) + 1));
            self.through = Some(now);
            return Some(false);
        };
        let mut changed: Vec<(&[u8], i64)> =
            read.events.iter().map(|event| (&*event.key, event.revision)).collect();
        changed.sort_unstable();
        changed.dedup_by_key(|(key, _)| *key);
        for (key, revision) in &changed {
            keys.get(*key).into_iter().for_each(|watches| mark_changed(watches, *revision));
        }
        for (key_range, watches) in ranges.iter().filter(|_| !changed.is_empty()) {
            let from = &changed[changed.partition_point(|(one, _)| *one < &key_range.key[..])..];
            let within = from.iter().take_while(|(one, _)| key_range.contains(one));
            if let Some(first) = within.map(|(_, revision)| *revision).min() {
                mark_changed(watches, first);
            }
        }
        self.through = Some(read.next - 1);
        Some(read.next <= now)
    }
}

impl WatchSubscription {
    /// Registers a watcher, and returns the revision after which its changes are tracked.
    pub(crate) fn add(&mut self, id: i64, key_range: &KeyRange) -> i64 {
        let mut state = self.index.state();
        let watches = match key_range.is_single_key() {
            true => state.keys.entry(key_range.key.clone()).or_default(),
            false => state.ranges.entry(key_range.clone()).or_default(),
        };
        watches.insert((self.stream_id, id));
        self.watches.insert(id, key_range.clone());
        state.through.unwrap_or(i64::MAX - 1)
    }

    pub(crate) fn remove(&mut self, id: i64) {
        fn remove_from<K: Ord>(all: &mut BTreeMap<K, BTreeSet<WatchId>>, key: &K, id: WatchId) {
            if all.get_mut(key).is_some_and(|watches| watches.remove(&id) && watches.is_empty()) {
                all.remove(key);
            }
        }
        let Some(key_range) = self.watches.remove(&id) else { return };
        let mut state = self.index.state();
        match key_range.is_single_key() {
            true => remove_from(&mut state.keys, &key_range.key, (self.stream_id, id)),
            false => remove_from(&mut state.ranges, &key_range, (self.stream_id, id)),
        }
    }

    /// Takes the key changes that are pending for this watch stream, and registers `waker` for the
    /// next ones.
    pub(crate) fn take(&self, waker: &Waker) -> PendingWatchChanges {
        let state = &mut *self.index.state();
        let first = state.streams.get_mut(&self.stream_id).map(|stream| {
            stream.waker.get_or_insert_with(|| waker.clone()).clone_from(waker);
            std::mem::take(&mut stream.changed)
        });
        let WatchIndexState { through, ticks, is_stopped, .. } = *state;
        PendingWatchChanges {
            through: through.unwrap_or(0),
            first: first.unwrap_or_default(),
            ticks,
            is_stopped,
        }
    }
}

impl Drop for WatchSubscription {
    fn drop(&mut self) {
        while let Some(id) = self.watches.keys().next().copied() {
            self.remove(id);
        }
        self.index.state().streams.remove(&self.stream_id);
    }
}
