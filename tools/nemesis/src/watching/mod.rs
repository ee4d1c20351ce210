//! Watches under faults. Clients watch keys, go from node to node, and go on where they were; the
//! past is compacted meanwhile. What they were told is compared with what reads of the past say.

mod check;
mod past;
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

use crate::ask::{Node, Silent};
use crate::load::PATIENCE;
use crate::record::Done;
use crate::verdict::{self, acknowledged};
use check::{Orders, wrong};
use past::Past;
use watcher::{WATCHES, Watcher};

/// The number of clients that watch, each on a stream of its own.
const WATCHERS: u64 = 4;
/// The keys that are written together.
const TOGETHER: [&str; 3] = ["several-a", "several-b", "several-c"];

/// The state that the tasks share.
#[derive(Debug, Default)]
struct Signs {
    /// True if nothing is written or compacted any more.
    stop: AtomicBool,
    /// The greatest revision that anybody has asked to compact.
    compacted: AtomicI64,
    /// The revision through which each watch has to be told everything; 0 while it goes on.
    until: AtomicI64,
}

/// Clients that watch, until they are told to end.
pub(crate) struct Watching {
    signs: Arc<Signs>,
    watchers: JoinSet<Watcher>,
    writer: JoinSet<()>,
    past: JoinSet<Past>,
    endpoints: Vec<String>,
}

impl Watching {
    /// Starts them on a group whose store is empty.
    pub(crate) fn start(endpoints: &[String], seed: u64) -> Self {
        let signs = Arc::<Signs>::default();
        let chance = |number| Pcg32::seed_from_u64(seed.wrapping_mul(131).wrapping_add(number));
        let mut watchers = JoinSet::new();
        for number in 0..WATCHERS {
            let watcher = Watcher::new(endpoints.to_vec(), signs.clone(), chance(number));
            watchers.spawn(watcher.watch());
        }
        let at = (endpoints.to_vec(), signs.clone());
        let (mut writer, mut past) = (JoinSet::new(), JoinSet::new());
        writer.spawn(write(at.0.clone(), at.1.clone(), chance(WATCHERS)));
        past.spawn(compact(at.0, at.1, chance(WATCHERS + 1)));
        Self { signs, watchers, writer, past, endpoints: endpoints.to_vec() }
    }

    /// Ends them once there are no faults and no load. What is wrong with what they were told, and
    /// how much that was; `done` is what other clients wrote.
    ///
    /// # Errors
    /// If a node does not answer.
    pub(crate) async fn end(
        mut self,
        done: &[Done],
    ) -> Result<(Vec<String>, Option<String>), String> {
        self.signs.stop.store(true, Ordering::SeqCst);
        let stopped = |_| "a task stopped".to_string();
        while self.writer.join_next().await.is_some() {}
        let past = self.past.join_next().await.ok_or("a task stopped")?;
        let mut past = past.map_err(stopped)?;
        let silent = |why: Silent| format!("the past cannot be read: {why:?}");
        let node = Node::connect(&self.endpoints[0], verdict::PATIENCE).await?;
        let now = node.revision().await.map_err(silent)?;
        self.signs.until.store(now, Ordering::SeqCst);
        let mut watchers = Vec::new();
        while let Some(ended) = self.watchers.join_next().await {
            watchers.push(ended.map_err(stopped)?);
        }
        // Something that was given up may still have been written.
        let now = node.revision().await.map_err(silent)?;
        past.read_on(&node, now).await.map_err(silent)?;
        let mut found = past.lacks(acknowledged(done));
        let mut orders = Orders::new();
        for (number, watcher) in watchers.iter().enumerate() {
            let by = |what: String| format!("watcher {number}: {what}");
            found.extend(watcher.wrong.iter().cloned().map(by));
            let answers = watcher.told.iter();
            let bad =
                answers.filter_map(|(at, told)| wrong(&WATCHES[*at], told, &past, &mut orders));
            found.extend(bad.map(by));
        }
        let events: usize = watchers.iter().map(Watcher::events).sum();
        if events == 0 {
            found.push("no watch was told anything: nothing was tried".into());
        }
        let compactions: usize = watchers.iter().map(|watcher| watcher.late).sum();
        let note = format!("{events} events were told; {compactions} watches were too late");
        Ok((found, Some(note)))
    }
}

/// A node by lot, if it can be reached.
async fn any_node(endpoints: &[String], chance: &mut Pcg32) -> Option<Node> {
    let at = chance.next_u32() as usize % endpoints.len();
    Node::connect(&endpoints[at], PATIENCE).await.ok()
}

/// Some time up to a bound.
fn some_ms(chance: &mut Pcg32, most: u32) -> Duration {
    Duration::from_millis((chance.next_u32() % most).into())
}

/// Writes and removes several keys at one revision, again and again.
async fn write(endpoints: Vec<String>, signs: Arc<Signs>, mut chance: Pcg32) {
    let mut number = 0_u32;
    while !signs.stop.load(Ordering::SeqCst) {
        sleep(some_ms(&mut chance, 30)).await;
        let Some(node) = any_node(&endpoints, &mut chance).await else { continue };
        for _ in 0..100 {
            number += 1;
            let first = chance.next_u32() as usize;
            let key = |at: usize| TOGETHER[(first + at) % TOGETHER.len()].into();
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
            let asked = match chance.next_u32() % 4 {
                0 => vec![Request::RequestDeleteRange(all)],
                1 => vec![put(2), Request::RequestDeleteRange(gone), put(0)],
                _ => vec![put(1), put(0), put(2)],
            };
            let success = asked.into_iter().map(|one| RequestOp { request: Some(one) }).collect();
            let txn = TxnRequest { success, ..TxnRequest::default() };
            if signs.stop.load(Ordering::SeqCst) || node.wait(node.kv().txn(txn)).await.is_err() {
                break;
            }
            sleep(some_ms(&mut chance, 30)).await;
        }
    }
}

/// Reads what has happened, and has it compacted then, again and again.
async fn compact(endpoints: Vec<String>, signs: Arc<Signs>, mut chance: Pcg32) -> Past {
    let mut past = Past::default();
    while !signs.stop.load(Ordering::SeqCst) {
        sleep(some_ms(&mut chance, 1_500)).await;
        let Some(node) = any_node(&endpoints, &mut chance).await else { continue };
        let Ok(now) = node.revision().await else { continue };
        if past.read_on(&node, now).await.is_err() {
            continue;
        }
        // The last revision stays: in the end its hash is asked for, and a compacted one has none.
        let revision = now - 1 - i64::from(chance.next_u32() % 20);
        if revision > signs.compacted.load(Ordering::SeqCst) {
            signs.compacted.store(revision, Ordering::SeqCst);
            let asked = CompactionRequest { revision, physical: false };
            // It may be done or not: what was before is read.
            let _ = node.wait(node.kv().compact(asked)).await;
        }
    }
    past
}
