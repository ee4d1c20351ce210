//! An index of all who wait for changes of keys: watches, waiters for locks, and observers.
//!
//! A single task reads each change once, and wakes only those whose keys have changed. Nothing is
//! done for the others, neither with a write nor as time passes.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::Duration;

use quorate_mvcc::{KeyRange, Range, Store, WatchFilter};
use tokio::sync::watch::Receiver;
use tokio::time::{MissedTickBehavior, interval};

use crate::interval_tree::IntervalTree;
use crate::replica::{Replica, Unavailable};

/// The interval at which the index looks at the leader, the alarms and the rights of users.
const TICK: Duration = Duration::from_secs(1);

/// The number of ticks without a leader after which those who require one give up.
const LEADERLESS_TICKS: u64 = 4;

/// Runs `read` on a store that has the changes of `revision`, or else on the present one.
pub(crate) fn read_from<T>(
    replica: &impl Replica,
    revision: i64,
    read: impl FnOnce(&Store) -> T,
) -> T {
    replica.read(|store| {
        let earlier =
            (store.compacted() >= Some(revision)).then(|| replica.before_compaction(revision));
        read(earlier.flatten().as_deref().unwrap_or(store))
    })
}

/// Maps changed keys to the subscriptions that must be woken.
#[derive(Default)]
pub(crate) struct WatchIndex(Mutex<State>);

#[derive(Default)]
struct State {
    /// The revision through which the changes are scanned; `None` while the task does not run.
    through: Option<i64>,
    /// Each range under the number of its subscription, and its ID there.
    ranges: IntervalTree<(u64, i64)>,
    subscribers: BTreeMap<u64, Subscriber>,
    opened: u64,
    conditions: Conditions,
}

/// What concerns all subscriptions. They are woken when it changes.
#[derive(Clone, Copy, PartialEq, Default)]
pub(crate) struct Conditions {
    /// The reason why this member serves no more, if it does not.
    pub(crate) failure: Option<Unavailable>,
    pub(crate) lacks_leader: bool,
    /// Whether users are switched on, and the revision of their rights.
    pub(crate) auth: (bool, u64),
}

#[derive(Default)]
struct Subscriber {
    ranges: BTreeMap<i64, KeyRange>,
    /// The first changed revision of each range since the last [`Subscription::take`].
    changed: BTreeMap<i64, i64>,
    waker: Option<Waker>,
}

impl Subscriber {
    fn wake(&mut self) {
        self.waker.take().into_iter().for_each(Waker::wake);
    }

    fn mark(&mut self, id: i64, revision: i64) {
        let first = self.changed.entry(id).or_insert(revision);
        *first = revision.min(*first);
        self.wake();
    }
}

/// What has happened to a subscription since it last looked.
pub(crate) struct Changes {
    through: i64,
    /// The first revision that may have changed each affected range, by ID.
    pub(crate) first: BTreeMap<i64, i64>,
    pub(crate) conditions: Conditions,
}

/// The position of one who reads all events of a range.
pub(crate) struct Cursor {
    /// The first revision whose events have not been read.
    pub(crate) next: i64,
    /// The revision after which the index tracks the range's changes.
    pub(crate) indexed: i64,
}

impl Cursor {
    /// Advances past the revisions in which the range did not change, so that their compaction does
    /// no harm. This applies only once it has caught up to where the index began to track it.
    pub(crate) fn skip_unchanged(&mut self, id: i64, changes: &Changes) {
        if self.next > self.indexed {
            self.next =
                self.next.max(changes.first.get(&id).copied().unwrap_or(changes.through + 1));
        }
        self.indexed = changes.through;
    }
}

/// Some ranges in the index, for which one task waits. They are removed on drop.
pub(crate) struct Subscription {
    index: Arc<WatchIndex>,
    number: u64,
    /// The conditions that [`Subscription::changed`] has reported last.
    seen: Conditions,
}

impl WatchIndex {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a subscription without ranges. The first one starts the task that scans the changes.
    pub(crate) fn subscribe<R: Replica>(
        self: &Arc<Self>,
        replica: &Arc<R>,
        stopped: &Receiver<bool>,
    ) -> Subscription {
        let state = &mut *self.state();
        state.opened += 1;
        state.subscribers.insert(state.opened, Subscriber::default());
        if state.through.is_none() {
            (state.through, state.conditions) =
                (Some(replica.read(Store::revision)), Conditions::default());
            tokio::spawn(Arc::clone(self).follow(Arc::clone(replica), stopped.clone()));
        }
        Subscription { index: Arc::clone(self), number: state.opened, seen: Conditions::default() }
    }

    /// Scans the replica's changes for as long as there is a subscription.
    async fn follow<R: Replica>(self: Arc<Self>, replica: Arc<R>, mut stopped: Receiver<bool>) {
        let (mut revisions, mut ticks) = (replica.revisions(), interval(TICK));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut is_stopped, mut leaderless) = (false, 0);
        while !is_stopped {
            revisions.mark_unchanged();
            let Some(is_behind) = self.state().scan_changes(&*replica) else { return };
            is_stopped = tokio::select! {
                () = tokio::task::yield_now(), if is_behind => continue,
                Ok(()) = revisions.changed() => continue,
                _ = ticks.tick() => false,
                _ = stopped.wait_for(|stopped| *stopped) => true,
            };
            let status = replica.status();
            leaderless = if status.leader == 0 { leaderless + 1 } else { 0 };
            let conditions = Conditions {
                failure: is_stopped
                    .then_some(Unavailable::Stopped)
                    .or(status.corrupt.then_some(Unavailable::Corrupt)),
                lacks_leader: leaderless >= LEADERLESS_TICKS,
                auth: replica.read(|it| (it.users().is_enabled(), it.users().auth_revision())),
            };
            let mut state = self.state();
            if std::mem::replace(&mut state.conditions, conditions) != conditions {
                state.subscribers.values_mut().for_each(Subscriber::wake);
            }
        }
    }
}

impl State {
    /// Scans the next batch of changes and wakes those whom they affect. Returns whether more
    /// remain, or `None` if no subscription is left.
    fn scan_changes(&mut self, replica: &impl Replica) -> Option<bool> {
        let through = self.through.take().filter(|_| !self.subscribers.is_empty())?;
        let all = WatchFilter { key_range: KeyRange::all(), ..WatchFilter::default() };
        let read = |store: &Store| {
            store.events(&all, through + 1).ok().filter(|_| store.revision() >= through)
        };
        let Some(read) = read_from(replica, through + 1, read) else {
            replica.read(|store| self.skip_gap(through, store));
            return Some(false);
        };
        let mut changed: Vec<_> = read.events.iter().map(|it| (&*it.key, it.revision)).collect();
        changed.sort_unstable();
        changed.dedup_by_key(|(key, _)| *key);
        self.ranges.containing(&changed, &mut |(number, id), within| {
            let first = within.iter().map(|(_, revision)| *revision).min();
            if let Some((subscriber, first)) = self.subscribers.get_mut(&number).zip(first) {
                subscriber.mark(id, first);
            }
        });
        self.through = Some(read.next - 1);
        Some(read.next <= replica.read(Store::revision))
    }

    /// Goes on after a snapshot that lacks the changes after `through`. A key may have come and
    /// gone in them, so only one that exists can show that it is unchanged.
    fn skip_gap(&mut self, through: i64, store: &Store) {
        let is_unchanged = |key_range: &KeyRange| {
            let range = Range {
                key_range: key_range.clone(),
                keys_only: true,
                modified_max: through,
                ..Range::default()
            };
            key_range.is_single_key() && store.range(&range).is_ok_and(|it| !it.found.is_empty())
        };
        for subscriber in self.subscribers.values_mut() {
            let affected = subscriber.ranges.iter().filter(|(_, range)| !is_unchanged(range));
            for id in Vec::from_iter(affected.map(|(id, _)| *id)) {
                subscriber.mark(id, through.min(store.revision()) + 1);
            }
        }
        self.through = Some(store.revision());
    }
}

impl Subscription {
    /// Puts a range under `id`, and returns the revision after which its changes are tracked.
    pub(crate) fn add(&self, id: i64, key_range: &KeyRange) -> i64 {
        self.remove(id);
        let mut state = self.index.state();
        state.ranges.insert(key_range, (self.number, id));
        state.subscribers.entry(self.number).or_default().ranges.insert(id, key_range.clone());
        state.through.unwrap_or(i64::MAX - 1)
    }

    pub(crate) fn remove(&self, id: i64) {
        let mut state = self.index.state();
        if let Some(key_range) =
            state.subscribers.entry(self.number).or_default().ranges.remove(&id)
        {
            state.ranges.remove(&key_range, (self.number, id));
        }
    }

    /// Takes the changes so far, and registers `waker` for the next ones.
    pub(crate) fn take(&self, waker: &Waker) -> Changes {
        let state = &mut *self.index.state();
        let subscriber = state.subscribers.entry(self.number).or_default();
        subscriber.waker.get_or_insert_with(|| waker.clone()).clone_from(waker);
        let first = std::mem::take(&mut subscriber.changed);
        Changes { through: state.through.unwrap_or(0), first, conditions: state.conditions }
    }

    /// Waits until a range or a condition has changed.
    ///
    /// # Errors
    /// If this member serves no more.
    pub(crate) async fn changed(&mut self) -> Result<Changes, Unavailable> {
        poll_fn(|cx| {
            let changes = self.take(cx.waker());
            if std::mem::replace(&mut self.seen, changes.conditions) == self.seen
                && changes.first.is_empty()
            {
                return Poll::Pending;
            }
            Poll::Ready(self.seen.failure.map_or(Ok(changes), Err))
        })
        .await
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let subscriber = self.index.state().subscribers.remove(&self.number);
        for (id, key_range) in subscriber.into_iter().flat_map(|it| it.ranges) {
            self.index.state().ranges.remove(&key_range, (self.number, id));
        }
    }
}
