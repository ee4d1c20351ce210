//! The index of all watches of a server: it finds those whose keys have changed.
//!
//! One task reads every change once, and wakes only the streams that have something to tell. So a
//! watch whose keys do not change costs a write next to nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Waker;
use std::time::Duration;

use quorate_mvcc::{Store, Wanted, Watched};
use tokio::sync::watch::Receiver;
use tokio::time::{MissedTickBehavior, interval};

use crate::replica::Replica;

/// The interval at which all streams are woken, to check for a leader and to report progress.
const TICK: Duration = Duration::from_secs(1);

/// A watch: the number of its stream, and its own number there.
type WatchId = (u64, i64);

/// The index.
#[derive(Default)]
pub(crate) struct Index(Mutex<State>);

#[derive(Default)]
struct State {
    /// The revision through which changes were looked at; `None` while no task does that.
    through: Option<i64>,
    keys: BTreeMap<Vec<u8>, BTreeSet<WatchId>>,
    ranges: BTreeMap<Wanted, BTreeSet<WatchId>>,
    streams: BTreeMap<u64, Stream>,
    opened: u64,
    ticks: u64,
    is_stopped: bool,
}

#[derive(Default)]
struct Stream {
    /// For each watch with changes since the last [`Subscription::take`], the first revision.
    changed: BTreeMap<i64, i64>,
    waker: Option<Waker>,
}

impl Stream {
    fn wake(&mut self) {
        self.waker.take().into_iter().for_each(Waker::wake);
    }
}

/// The changes for the watches of a stream since it last asked.
pub(crate) struct Changed {
    /// The revision through which this is known.
    pub(crate) through: i64,
    /// For each watch with a change, the revision before which it has none.
    pub(crate) first: BTreeMap<i64, i64>,
    /// A number that grows once a second.
    pub(crate) ticks: u64,
    /// True if the server ends.
    pub(crate) is_stopped: bool,
}

/// The entry of one stream in the index. It is removed when this is dropped.
pub(crate) struct Subscription {
    index: Arc<Index>,
    number: u64,
    watches: BTreeMap<i64, Wanted>,
}

impl Index {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Enters a stream without watches. The first one starts the task that reads the changes.
    pub(crate) fn subscribe<R: Replica>(
        self: &Arc<Self>,
        replica: &Arc<R>,
        stopped: &Receiver<bool>,
    ) -> Subscription {
        let mut state = self.state();
        state.opened += 1;
        let number = state.opened;
        state.streams.insert(number, Stream::default());
        if state.through.is_none() {
            state.through = Some(replica.read(Store::revision));
            tokio::spawn(Arc::clone(self).follow(Arc::clone(replica), stopped.clone()));
        }
        Subscription { index: Arc::clone(self), number, watches: BTreeMap::new() }
    }

    /// Reads the changes of a replica as long as there are streams.
    async fn follow<R: Replica>(self: Arc<Self>, replica: Arc<R>, mut stopped: Receiver<bool>) {
        let (mut revisions, mut ticks) = (replica.revisions(), interval(TICK));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut is_stopped = false;
        while !is_stopped {
            revisions.mark_unchanged();
            let Some(is_behind) = self.state().look(&*replica) else { return };
            is_stopped = tokio::select! {
                () = tokio::task::yield_now(), if is_behind => continue,
                Ok(()) = revisions.changed() => continue,
                _ = ticks.tick() => false,
                _ = stopped.wait_for(|stopped| *stopped) => true,
            };
            let mut state = self.state();
            (state.ticks, state.is_stopped) = (state.ticks + 1, is_stopped);
            state.streams.values_mut().for_each(Stream::wake);
        }
    }
}

impl State {
    /// Notes the next changes. True if there are more; `None` if no stream is left.
    fn look(&mut self, replica: &impl Replica) -> Option<bool> {
        let through = self.through.take().filter(|_| !self.streams.is_empty())?;
        let all = Watched { wanted: Wanted::all(), ..Watched::default() };
        let (read, now) = replica.read(|store| (store.events(&all, through + 1), store.revision()));
        let Self { keys, ranges, streams, .. } = self;
        let mut note = |watches: &BTreeSet<WatchId>, revision: i64| {
            for (stream, id) in watches {
                let Some(stream) = streams.get_mut(stream) else { continue };
                let first = stream.changed.entry(*id).or_insert(revision);
                *first = revision.min(*first);
                stream.wake();
            }
        };
        let Some(read) = read.ok().filter(|_| now >= through) else {
            // The changes are compacted, or the store is another: each watch has to look itself.
            keys.values().chain(ranges.values()).for_each(|all| note(all, through.min(now) + 1));
            self.through = Some(now);
            return Some(false);
        };
        let mut changed: Vec<(&[u8], i64)> =
            read.events.iter().map(|event| (&*event.key, event.revision)).collect();
        changed.sort_unstable();
        changed.dedup_by_key(|(key, _)| *key);
        for (key, revision) in &changed {
            keys.get(*key).into_iter().for_each(|watches| note(watches, *revision));
        }
        for (wanted, watches) in ranges.iter().filter(|_| !changed.is_empty()) {
            let from = &changed[changed.partition_point(|(one, _)| *one < &wanted.key[..])..];
            let within = from.iter().take_while(|(one, _)| wanted.has(one));
            if let Some(first) = within.map(|(_, revision)| *revision).min() {
                note(watches, first);
            }
        }
        self.through = Some(read.next - 1);
        Some(read.next <= now)
    }
}

impl Subscription {
    /// Enters a watch, and returns the revision after which its changes are noted.
    pub(crate) fn add(&mut self, id: i64, wanted: &Wanted) -> i64 {
        let mut state = self.index.state();
        let watches = match wanted.is_one() {
            true => state.keys.entry(wanted.key.clone()).or_default(),
            false => state.ranges.entry(wanted.clone()).or_default(),
        };
        watches.insert((self.number, id));
        self.watches.insert(id, wanted.clone());
        state.through.unwrap_or(i64::MAX - 1)
    }

    pub(crate) fn remove(&mut self, id: i64) {
        fn leave<K: Ord>(all: &mut BTreeMap<K, BTreeSet<WatchId>>, key: &K, id: WatchId) {
            if all.get_mut(key).is_some_and(|watches| watches.remove(&id) && watches.is_empty()) {
                all.remove(key);
            }
        }
        let Some(wanted) = self.watches.remove(&id) else { return };
        let mut state = self.index.state();
        match wanted.is_one() {
            true => leave(&mut state.keys, &wanted.key, (self.number, id)),
            false => leave(&mut state.ranges, &wanted, (self.number, id)),
        }
    }

    /// Takes what was noted for this stream. The waker is woken when there is more.
    pub(crate) fn take(&self, waker: &Waker) -> Changed {
        let state = &mut *self.index.state();
        let first = state.streams.get_mut(&self.number).map(|stream| {
            stream.waker.get_or_insert_with(|| waker.clone()).clone_from(waker);
            std::mem::take(&mut stream.changed)
        });
        let State { through, ticks, is_stopped, .. } = *state;
        Changed {
            through: through.unwrap_or(0),
            first: first.unwrap_or_default(),
            ticks,
            is_stopped,
        }
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        while let Some(id) = self.watches.keys().next().copied() {
            self.remove(id);
        }
        self.index.state().streams.remove(&self.number);
    }
}
