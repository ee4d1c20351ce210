//! The state that the event loop shares with the client API and other tasks.

pub(crate) mod leadership;
pub(crate) mod stalls;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use quorate_etcd_api::Histogram;
use quorate_mvcc::Store;
use tokio::sync::watch;

use self::leadership::LeadershipCounts;
use self::stalls::StallDetector;
use crate::evidence::Evidence;

/// A replaced store of at least this size is freed on a background thread.
const BACKGROUND_FREE_BYTES: u64 = 256 << 10;

/// If that takes this long, so much was freed that it is returned to the system.
const TRIM_AFTER: Duration = Duration::from_millis(10);

/// The number of ticks for which watches can still read what a compaction has discarded: 3 s.
const HISTORY_TICKS: u32 = 12;

/// The status of a node as of its last commit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct NodeStatus {
    /// The term, or the round of the highest ballot.
    pub term: u64,
    /// The current leader, if it is known.
    pub leader: Option<u16>,
    /// The highest log index that this node knows to be committed.
    pub commit: u64,
    /// A log index through which this node has applied every entry to its store.
    pub applied: u64,
    /// The index of the last entry in this node's durable log.
    pub last: u64,
    /// The logical size of the store in bytes.
    pub bytes: u64,
    /// The size of the log on disk in bytes.
    pub disk_bytes: u64,
    /// The number of batches ever committed to the log, one fsync each.
    pub batches: u64,
    /// The number of applied log slots: commands, no-op entries and configuration changes.
    pub commands: u64,
    /// The number of group commits in this incarnation.
    pub commits: u64,
    /// The number of received messages that could not be decoded.
    pub undecodable: u64,
    /// The number of peers' answers in the corruption check that confirmed this member's store
    /// hash.
    pub hash_matches: u64,
    /// True if this member's state has diverged and no majority shares it; it then stops serving.
    pub corrupt: bool,
    /// Bit mask of the processes with a corruption alarm.
    pub alarmed: u64,
    /// Bit mask of the members against which this node has evidence.
    pub convicted: u64,
    /// Bit mask of the processes that vote in the current configuration.
    pub voters: u64,
    /// Bit mask of the processes that are non-voting learners in the current configuration.
    pub learners: u64,
    /// Bit mask of the processes heard from recently.
    pub alive: u64,
    /// True if this member was removed from the group.
    pub removed: bool,
    /// The numbers of new terms, new leaders and lost leaders that this node has observed since it
    /// started.
    pub leadership: LeadershipCounts,
}

/// The store, status and metrics that the event loop shares with the client API.
#[derive(Debug, Default)]
pub struct MemberSharedState {
    /// The current store. Readers lock it only to clone the `Arc`, and the event loop for one short
    /// change.
    store: Mutex<Arc<Store>>,
    /// The store as it was before each recent compaction, oldest first, with the ticks since then.
    history: Mutex<Vec<(Arc<Store>, u32)>>,
    /// True if much memory was freed since it was last given back to the system.
    pub(crate) freed_memory: AtomicBool,
    pub(crate) stalls: StallDetector,
    revision: watch::Sender<i64>,
    status: Mutex<NodeStatus>,
    evidence: Mutex<Vec<Evidence>>,
    /// The durations of the log's syncs.
    pub(crate) syncs: Histogram,
    /// The number of proposals in flight; `failed` counts those that failed.
    pub(crate) pending: AtomicU64,
    pub(crate) failed: AtomicU64,
}

/// A guard that counts one proposal as in flight until it is dropped.
#[derive(Debug)]
pub(crate) struct PendingProposalGuard<'a>(&'a MemberSharedState);

impl Drop for PendingProposalGuard<'_> {
    fn drop(&mut self) {
        self.0.pending.fetch_sub(1, Relaxed);
    }
}

impl MemberSharedState {
    /// Creates the shared state with `store` as the initial store.
    pub fn of(store: Store) -> Self {
        Self { store: Mutex::new(store.into()), ..Self::default() }
    }

    /// Returns a point-in-time view of the store. Holding it does not block writers.
    pub fn store(&self) -> Arc<Store> {
        self.locked_store().clone()
    }

    fn locked_store(&self) -> MutexGuard<'_, Arc<Store>> {
        self.store.lock().expect("no change of the store has stopped in the middle")
    }

    /// Runs `change` on the shared store under its lock. Readers wait for that, so it must be
    /// short.
    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut Store) -> T) -> T {
        change(Arc::make_mut(&mut self.locked_store()))
    }

    pub(crate) fn replace(&self, store: Store) {
        let old = std::mem::replace(&mut *self.locked_store(), store.into());
        free(vec![old]);
    }

    fn history(&self) -> MutexGuard<'_, Vec<(Arc<Store>, u32)>> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps the present store for a while. A member that catches up applies changes and their
    /// compaction faster than its watches read them.
    pub(crate) fn keep_history(&self) {
        self.history().push((self.store(), 0));
    }

    /// Returns a recent store that has the changes of `revision`.
    pub(crate) fn store_with(&self, revision: i64) -> Option<Arc<Store>> {
        let history = self.history();
        let (store, _) =
            history.get(history.partition_point(|(it, _)| it.revision() < revision))?;
        (store.compacted() <= Some(revision)).then(|| store.clone())
    }

    pub(crate) fn request_memory_trim(&self) {
        self.freed_memory.store(true, Relaxed);
    }

    /// Records that the event loop has handled a tick, and so is not stalled.
    pub(crate) fn record_tick(&self) {
        self.stalls.record_tick();
        let mut history = self.history();
        history.iter_mut().for_each(|(_, ticks)| *ticks += 1);
        let old = history.partition_point(|(_, ticks)| *ticks > HISTORY_TICKS);
        free(history.drain(..old).map(|(store, _)| store).collect());
    }

    /// Changes the store outside the log, to test corruption detection.
    pub(crate) fn inject_corruption(&self) {
        let put = quorate_mvcc::Put { key: b"spoiled".to_vec(), ..Default::default() };
        // A put of a key is never refused.
        let _ = self.change(|store| store.put(&put));
    }

    /// Subscribes to the store's current revision.
    pub(crate) fn revisions(&self) -> watch::Receiver<i64> {
        self.revision.subscribe()
    }

    pub(crate) fn publish_revision(&self, revision: i64) {
        self.revision.send_if_modified(|last| std::mem::replace(last, revision) != revision);
    }

    /// Counts a proposal as in flight until the guard is dropped.
    pub(crate) fn track_proposal(&self) -> PendingProposalGuard<'_> {
        self.pending.fetch_add(1, Relaxed);
        PendingProposalGuard(self)
    }

    /// Returns the evidence against each member that is convicted.
    pub fn evidence(&self) -> Vec<Evidence> {
        self.evidence.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn set_evidence(&self, all: Vec<Evidence>) {
        *self.evidence.lock().unwrap_or_else(PoisonError::into_inner) = all;
    }

    /// Returns the node's status as of its last commit.
    pub fn status(&self) -> NodeStatus {
        *self.lock()
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, NodeStatus> {
        self.status.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn free(stores: Vec<Arc<Store>>) {
    if stores.iter().any(|store| store.bytes() >= BACKGROUND_FREE_BYTES) {
        // If no thread can be started, the stores are freed here.
        let _ = std::thread::Builder::new().name("free".into()).spawn(|| {
            let began = Instant::now();
            drop(stores);
            if began.elapsed() > TRIM_AFTER {
                crate::heap_trim::release();
            }
        });
    }
}
