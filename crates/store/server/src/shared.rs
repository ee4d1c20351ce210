//! What the owner of a node tells everybody else.

pub(crate) mod leadership;
pub(crate) mod stalls;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use quorate_etcd_api::Histogram;
use quorate_mvcc::Store;
use tokio::sync::watch;

use self::leadership::LeadershipCounts;
use self::stalls::Stalls;

/// The number of keys from which on another thread frees a store that was replaced.
const MANY_KEYS: usize = 1 << 12;

/// What is known of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Known {
    /// The term, or the round of the highest ballot.
    pub term: u64,
    /// The leader, as far as is known.
    pub leader: Option<u16>,
    /// Through which index everything is committed.
    pub commit: u64,
    /// An index through which everything is applied.
    pub applied: u64,
    /// The last index of the log.
    pub last: u64,
    /// The number of bytes that the store counts as.
    pub bytes: u64,
    /// The number of bytes that the log takes on the disk.
    pub disk_bytes: u64,
    /// The number of batches that the log ever had: each was one sync.
    pub batches: u64,
    /// The number of commands that were applied in this life.
    pub commands: u64,
    /// The number of commits that this life had: each brings the records of some steps to the disk.
    pub commits: u64,
    /// The number of messages that were none of the protocol.
    pub garbled: u64,
    /// The number of times that another process had the same in a part of the state.
    pub compared: u64,
    /// True if no majority has the state of this process: then it does not serve.
    pub corrupt: bool,
    /// Of which processes it is known that their states differ, a bit for each.
    pub alarmed: u64,
    /// The processes that vote, and those that only learn, a bit for each.
    pub voters: u64,
    /// The processes that learn.
    pub learners: u64,
    /// The processes that are up, as far as is known.
    pub alive: u64,
    /// True if this process was a member, and is none any more.
    pub removed: bool,
    /// Counts of elections.
    pub leadership: LeadershipCounts,
}

/// What the owner of a node shares with those who answer clients.
#[derive(Debug, Default)]
pub struct Shared {
    /// Readers hold the lock only to take a snapshot, and the owner for one short change.
    store: Mutex<Arc<Store>>,
    /// True if much memory was freed since it was last given back to the system.
    pub(crate) freed_memory: AtomicBool,
    pub(crate) stalls: Stalls,
    revision: watch::Sender<i64>,
    known: Mutex<Known>,
    /// The durations of the log's syncs.
    pub(crate) syncs: Histogram,
    /// The commands that clients wait for, and those that were given up.
    pub(crate) pending: AtomicU64,
    pub(crate) failed: AtomicU64,
}

/// A command that a client waits for, until it is dropped.
#[derive(Debug)]
pub(crate) struct Pending<'a>(&'a Shared);

impl Drop for Pending<'_> {
    fn drop(&mut self) {
        self.0.pending.fetch_sub(1, Relaxed);
    }
}

impl Shared {
    /// The shared state of a node that begins with this store.
    pub fn of(store: Store) -> Self {
        Self { store: Mutex::new(store.into()), ..Self::default() }
    }

    /// A snapshot of the store. Nobody waits for whoever reads it.
    pub fn store(&self) -> Arc<Store> {
        self.locked_store().clone()
    }

    fn locked_store(&self) -> MutexGuard<'_, Arc<Store>> {
        self.store.lock().expect("no change of the store has stopped in the middle")
    }

    /// Changes the store. Readers wait for that, so it must be short.
    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut Store) -> T) -> T {
        change(Arc::make_mut(&mut self.locked_store()))
    }

    pub(crate) fn replace(&self, store: Store) {
        let old = std::mem::replace(&mut *self.locked_store(), store.into());
        if old.len() >= MANY_KEYS {
            // If no thread can be started, it is freed here.
            let _ = std::thread::Builder::new().name("free".into()).spawn(|| drop(old));
        }
    }

    pub(crate) fn has_freed_memory(&self) {
        self.freed_memory.store(true, Relaxed);
    }

    /// The owner has taken a tick of the clock, so it is not stalled.
    pub(crate) fn has_ticked(&self) {
        self.stalls.has_ticked();
    }

    /// Changes the state behind the log's back, to see that the others notice.
    pub(crate) fn spoil(&self) {
        let put = quorate_mvcc::Put { key: b"spoiled".to_vec(), ..Default::default() };
        // A put of a key is never refused.
        let _ = self.change(|store| store.put(&put));
    }

    /// The revision of the store, as it grows.
    pub(crate) fn revisions(&self) -> watch::Receiver<i64> {
        self.revision.subscribe()
    }

    pub(crate) fn tell_revision(&self, revision: i64) {
        self.revision.send_if_modified(|last| std::mem::replace(last, revision) != revision);
    }

    /// Counts a command that a client waits for.
    pub(crate) fn wait(&self) -> Pending<'_> {
        self.pending.fetch_add(1, Relaxed);
        Pending(self)
    }

    /// What is known of the node.
    pub fn known(&self) -> Known {
        *self.lock()
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
