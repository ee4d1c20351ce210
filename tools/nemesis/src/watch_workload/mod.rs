//! The watch workload: clients watch keys and resume at other nodes while the history is compacted.
//! Their events are checked against reads of past revisions.

mod check;
mod revision_history;
mod watcher;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb::request_op::Request;
use quorate_etcd_api::proto::etcdserverpb::{
    CompactionRequest, DeleteRangeRequest, PutRequest, RequestOp, TxnRequest,
};
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg32;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::client::{EtcdNodeClient, RequestFailure};
use crate::history::RecordedOp;
use crate::register_workload::CLIENT_TIMEOUT;
use crate::verdict::{self, acknowledged};
use check::{KeyOrderByRevision, check_batch};
use revision_history::RevisionHistory;
use watcher::{WATCHES, Watcher};

/// The number of watching clients, each with its own stream.
const WATCHERS: u64 = 4;
/// The keys that the watch workload writes together in one transaction, to create revisions with
/// several events.
const TXN_KEYS: [&str; 3] = ["several-a", "several-b", "several-c"];

/// Flags and revisions shared by the tasks of the watch workload.
#[derive(Debug, Default)]
struct SharedWatchWorkloadState {
    /// The revision of the empty store.
    first: i64,
    /// Set to stop the writes and compactions.
    stop: AtomicBool,
    /// The highest revision for which a compaction was requested, or 0.
    compacted: AtomicI64,
    /// The final revision that every watch must reach; 0 while the workload runs.
    until: AtomicI64,
}

/// The running tasks of the watch workload.
pub(crate) struct WatchWorkload {
    flags: Arc<SharedWatchWorkloadState>,
    watchers: JoinSet<Watcher>,
    writer: JoinSet<()>,
    history: JoinSet<RevisionHistory>,
    endpoints: Vec<String>,
}

impl WatchWorkload {
    /// Starts the watching clients, the multi-key writer and the compactor on a cluster whose store
    /// is empty at revision `first`.
    pub(crate) fn start(endpoints: &[String], seed: u64, first: i64) -> Self {
        let flags = Arc::new(SharedWatchWorkloadState { first, ..Default::default() });
        let rng = |number| Pcg32::seed_from_u64(seed.wrapping_mul(131).wrapping_add(number));
        let mut watchers = JoinSet::new();
        for number in 0..WATCHERS {
            let watcher = Watcher::new(endpoints.to_vec(), flags.clone(), rng(number));
            watchers.spawn(watcher.watch());
        }
        let at = (endpoints.to_vec(), flags.clone());
        let (mut writer, mut history) = (JoinSet::new(), JoinSet::new());
        writer.spawn(write(at.0.clone(), at.1.clone(), rng(WATCHERS)));
        history.spawn(compact(at.0, at.1, rng(WATCHERS + 1)));
        Self { flags, watchers, writer, history, endpoints: endpoints.to_vec() }
    }

    /// Stops the workload after the faults and the load have ended, and returns the violations and
    /// a summary. `done` is the register clients' history.
    ///
    /// # Errors
    /// If a node does not respond.
    pub(crate) async fn end(
        mut self,
        done: &[RecordedOp],
    ) -> Result<(Vec<String>, Option<String>), String> {
        self.flags.stop.store(true, Ordering::SeqCst);
        let stopped = |_| "a task stopped".to_string();
        while self.writer.join_next().await.is_some() {}
        let history = self.history.join_next().await.ok_or("a task stopped")?;
        let mut history = history.map_err(stopped)?;
        let unreadable =
            |why: RequestFailure| format!("the revision history cannot be read: {why:?}");
        let node = EtcdNodeClient::connect(&self.endpoints[0], verdict::FINAL_TIMEOUT).await?;
        let now = node.revision().await.map_err(unreadable)?;
        self.flags.until.store(now, Ordering::SeqCst);
        let mut watchers = Vec::new();
        while let Some(ended) = self.watchers.join_next().await {
            watchers.push(ended.map_err(stopped)?);
        }
        // A request that timed out may have taken effect since.
        let now = node.revision().await.map_err(unreadable)?;
        history.read_through(&node, now).await.map_err(unreadable)?;
        let mut found = history.missing_writes(acknowledged(done));
        let mut orders = KeyOrderByRevision::new();
        for (number, watcher) in watchers.iter().enumerate() {
            let by = |what: String| format!("watcher {number}: {what}");
            found.extend(watcher.violations.iter().cloned().map(by));
            let answers = watcher.batches.iter();
            let bad = answers
                .filter_map(|(at, batch)| check_batch(&WATCHES[*at], batch, &history, &mut orders));
            found.extend(bad.map(by));
        }
        let events: usize = watchers.iter().map(Watcher::events).sum();
        if events == 0 {
            found.push("no watch received an event, so nothing was tested".into());
        }
        let compactions: usize = watchers.iter().map(|watcher| watcher.compacted_watches).sum();
        let note = format!("{events} events received; {compactions} watches behind a compaction");
        Ok((found, Some(note)))
    }
}

/// Connects to a random node, if it is reachable.
async fn any_node(endpoints: &[String], rng: &mut Pcg32) -> Option<EtcdNodeClient> {
    let at = rng.next_u32() as usize % endpoints.len();
    EtcdNodeClient::connect(&endpoints[at], CLIENT_TIMEOUT).await.ok()
}

/// Returns a random duration below `max` milliseconds.
fn random_duration(rng: &mut Pcg32, max: u32) -> Duration {
    Duration::from_millis((rng.next_u32() % max).into())
}

/// Repeatedly writes and deletes several keys in one revision.
async fn write(endpoints: Vec<String>, flags: Arc<SharedWatchWorkloadState>, mut rng: Pcg32) {
    let mut number = 0_u32;
    while !flags.stop.load(Ordering::SeqCst) {
        sleep(random_duration(&mut rng, 30)).await;
        let Some(node) = any_node(&endpoints, &mut rng).await else { continue };
        for _ in 0..100 {
            number += 1;
            let first = rng.next_u32() as usize;
            let key = |at: usize| TXN_KEYS[(first + at) % TXN_KEYS.len()].into();
            let put = |at| {
                let value = format!("t{number}").into();
                Request::RequestPut(PutRequest { key: key(at), value, ..PutRequest::default() })
            };
            let gone = DeleteRangeRequest { key: key(1), ..DeleteRangeRequest::default() };
            let all = DeleteRangeRequest {
                key: "several-".into(),
                range_end: "several.".into(),
                ..DeleteRangeRequest::default()
            };
            let request = match rng.next_u32() % 4 {
                0 => vec![Request::RequestDeleteRange(all)],
                1 => vec![put(2), Request::RequestDeleteRange(gone), put(0)],
                _ => vec![put(1), put(0), put(2)],
            };
            let success = request.into_iter().map(|one| RequestOp { request: Some(one) }).collect();
            let txn = TxnRequest { success, ..TxnRequest::default() };
            if flags.stop.load(Ordering::SeqCst) || node.wait(node.kv().txn(txn)).await.is_err() {
                break;
            }
            sleep(random_duration(&mut rng, 30)).await;
        }
    }
}

/// Repeatedly reads the new revisions and then compacts them. Returns the history read.
async fn compact(
    endpoints: Vec<String>,
    flags: Arc<SharedWatchWorkloadState>,
    mut rng: Pcg32,
) -> RevisionHistory {
    let mut history = RevisionHistory::empty_at(flags.first);
    while !flags.stop.load(Ordering::SeqCst) {
        sleep(random_duration(&mut rng, 1_500)).await;
        let Some(node) = any_node(&endpoints, &mut rng).await else { continue };
        let Ok(now) = node.revision().await else { continue };
        if history.read_through(&node, now).await.is_err() {
            continue;
        }
        // Keep the last revision: its hash is checked at the end, and a compacted one has none.
        let revision = now - 1 - i64::from(rng.next_u32() % 20);
        if revision > flags.compacted.load(Ordering::SeqCst) {
            flags.compacted.store(revision, Ordering::SeqCst);
            let request = CompactionRequest { revision, physical: false };
            // The outcome does not matter, since the earlier revisions have been read.
            let _ = node.wait(node.kv().compact(request)).await;
        }
    }
    history
}
