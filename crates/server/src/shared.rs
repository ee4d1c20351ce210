//! What the owner of a node tells everybody else.

pub(crate) mod leadership;

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use quorate_service::Histogram;
use quorate_store::{Put, Store};
use tokio::sync::watch;

use self::leadership::LeadershipCounts;

/// What is known of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Known {
    /// The term, or the round of the highest ballot.
    pub term: u64,
    /// The leader, as far as is known.
    pub leader: Option<u16>,
    /// Through which index everything is committed, and applied.
    pub commit: u64,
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
    store: RwLock<Store>,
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
        Self { store: RwLock::new(store), ..Self::default() }
    }

    /// The store, to be read. A writer that panicked has ended the process.
    pub fn store(&self) -> RwLockReadGuard<'_, Store> {
        self.store.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn store_mut(&self) -> RwLockWriteGuard<'_, Store> {
        self.store.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// Changes the state behind the log's back, to see that the others notice.
    #[doc(hidden)]
    pub fn spoil(&self) {
        let put = Put { key: b"spoiled".to_vec(), ..Put::default() };
        // A put of a key is never refused.
        let _ = self.store_mut().put(&put);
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
