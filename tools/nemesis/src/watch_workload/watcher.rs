//! A client with several watches on one stream, which resumes them at different nodes.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use quorate_etcd_api::proto::etcdserverpb::watch_client::WatchClient;
use quorate_etcd_api::proto::etcdserverpb::watch_create_request::FilterType;
use quorate_etcd_api::proto::etcdserverpb::watch_request::RequestUnion;
use quorate_etcd_api::proto::etcdserverpb::{
    WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
};
use quorate_etcd_api::proto::mvccpb::Event;
use rand_pcg::Pcg32;
use tokio::sync::mpsc;
use tokio::time::{interval, sleep, timeout};
use tokio_stream::wrappers::ReceiverStream;

use crate::client::EtcdNodeClient;
use crate::register_workload::CLIENT_TIMEOUT;
use crate::watch_workload::check::{RecordedWatchResponse, WatchFilter};
use crate::watch_workload::revision_history::revision;
use crate::watch_workload::{SharedWatchWorkloadState, any_node, random_duration};

/// The watches that each client opens.
pub(super) const WATCHES: [WatchFilter; 4] = [
    WatchFilter { key: "\0", end: "\0", no_puts: false },
    WatchFilter { key: "plain-0", end: "", no_puts: false },
    WatchFilter { key: "several-", end: "several.", no_puts: false },
    WatchFilter { key: "m", end: "\0", no_puts: true },
];
/// The interval between a client's requests for a progress notification on its etcd watch stream.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(150);
/// The time within which every watch must catch up once the faults have ended.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum lifetime of a client's watch stream in milliseconds, after which it moves to a
/// random node. `PAUSE_MS` bounds the gap between streams.
const STREAM_MS: u32 = 3_000;
const PAUSE_MS: u32 = 1_000;

/// A watching client, with all responses that it has received.
pub(super) struct Watcher {
    endpoints: Vec<String>,
    flags: Arc<SharedWatchWorkloadState>,
    rng: Pcg32,
    /// The next revision that each watch expects.
    next: [i64; WATCHES.len()],
    /// Whether each watch is active on the stream, and so covered by progress notifications.
    active: [bool; WATCHES.len()],
    /// Each watch response that this client received, with the index of its watch.
    pub(super) batches: Vec<(usize, RecordedWatchResponse)>,
    /// The number of times that one of this client's watches was cancelled, which should happen
    /// only if its next revision was compacted.
    pub(super) compacted_watches: usize,
    /// Descriptions of the violations of etcd's watch guarantees that this client detected while
    /// watching.
    pub(super) violations: Vec<String>,
}

impl Watcher {
    pub(super) fn new(
        endpoints: Vec<String>,
        flags: Arc<SharedWatchWorkloadState>,
        rng: Pcg32,
    ) -> Self {
        let (next, active) = ([flags.first + 1; WATCHES.len()], [false; WATCHES.len()]);
        Self {
            endpoints,
            flags,
            rng,
            next,
            active,
            batches: Vec::new(),
            compacted_watches: 0,
            violations: Vec::new(),
        }
    }

    /// Returns the total number of watch events that this client has received.
    pub(super) fn events(&self) -> usize {
        self.batches.iter().map(|(_, batches)| batches.events.len()).sum()
    }

    /// Returns the watches that have not reached the final revision, or `None` until that is set.
    fn lagging_watches(&self) -> Option<Vec<usize>> {
        let until = self.flags.until.load(Ordering::SeqCst);
        let late = (0..WATCHES.len()).filter(|at| self.next[*at] <= until);
        (until > 0).then(|| late.collect())
    }

    fn is_done(&self) -> bool {
        self.lagging_watches().is_some_and(|rest| rest.is_empty())
    }

    /// Watches until every watch has reached the final revision, or the time for that is up.
    pub(super) async fn watch(mut self) -> Self {
        let mut ending: Option<Instant> = None;
        while !self.is_done() {
            if let Some(node) = any_node(&self.endpoints, &mut self.rng).await {
                let time = random_duration(&mut self.rng, STREAM_MS);
                // However the stream ends, the watches resume on a random node.
                let _ = timeout(time, self.stream(&node)).await;
            }
            let Some(rest) = self.lagging_watches() else {
                sleep(random_duration(&mut self.rng, PAUSE_MS)).await;
                continue;
            };
            if ending.get_or_insert_with(Instant::now).elapsed() > CATCH_UP_TIMEOUT {
                let late =
                    rest.iter().map(|at| format!("{:?} from {}", WATCHES[*at], self.next[*at]));
                let late = late.collect::<Vec<_>>().join(", ");
                self.violations.push(format!(
                    "after {} s, these still lag: {late}",
                    CATCH_UP_TIMEOUT.as_secs()
                ));
                break;
            }
        }
        self
    }

    /// Builds the request that resumes watch `at` from its next revision.
    fn create(&self, at: usize) -> WatchRequest {
        let filter = WATCHES[at];
        watch_request(RequestUnion::CreateRequest(WatchCreateRequest {
            key: filter.key.into(),
            range_end: filter.end.into(),
            start_revision: self.next[at],
            filters: if filter.no_puts { vec![FilterType::Noput.into()] } else { Vec::new() },
            prev_kv: true,
            watch_id: at as i64 + 1,
            ..WatchCreateRequest::default()
        }))
    }

    /// Opens a watch stream to `node`, resumes all watches on it, and handles responses until it
    /// ends or all watches have reached the final revision.
    async fn stream(&mut self, node: &EtcdNodeClient) -> Option<()> {
        let (to, requests) = mpsc::channel(2 * WATCHES.len());
        self.active = [false; WATCHES.len()];
        for at in 0..WATCHES.len() {
            to.send(self.create(at)).await.ok()?;
        }
        let mut client = WatchClient::new(node.channel());
        let asked = timeout(CLIENT_TIMEOUT, client.watch(ReceiverStream::new(requests)));
        let mut answers = asked.await.ok()?.ok()?.into_inner();
        let mut progress = interval(PROGRESS_INTERVAL);
        while !self.is_done() {
            tokio::select! {
                answer = answers.message() => {
                    if let Some(again) = self.on_response(answer.ok()??) {
                        to.send(self.create(again)).await.ok()?;
                    }
                }
                _ = progress.tick() => {
                    // Drop the request if the server is not reading and the channel is full.
                    let asked = WatchProgressRequest::default();
                    let _ = to.try_send(watch_request(RequestUnion::ProgressRequest(asked)));
                }
            }
        }
        Some(())
    }

    /// Handles an etcd watch response. Returns the index of a watch to recreate, if a compaction
    /// cancelled it.
    fn on_response(&mut self, answer: WatchResponse) -> Option<usize> {
        let header = answer.header.map_or(0, |header| header.revision);
        let Ok(at) = usize::try_from(answer.watch_id - 1) else {
            // A progress notification: every active watch is complete up to the header's revision.
            let active = (0..WATCHES.len()).filter(|at| self.active[*at]).collect::<Vec<_>>();
            active.into_iter().for_each(|at| self.add(at, header, header, Vec::new()));
            return None;
        };
        self.active[at] = !answer.canceled;
        if answer.created {
            return None;
        }
        if answer.canceled {
            self.compacted_watches += 1;
            let (from, compacted) = (self.next[at], answer.compact_revision);
            if compacted <= from || compacted > self.flags.compacted.load(Ordering::SeqCst) {
                let why = &answer.cancel_reason;
                self.violations
                    .push(format!("a watch from {from} ended: compacted {compacted}, {why}"));
            }
            self.next[at] = from.max(compacted);
            return Some(at);
        }
        let through = answer.events.last().map_or(header, revision);
        self.add(at, through, header, answer.events);
        None
    }

    fn add(&mut self, at: usize, through: i64, header: i64, events: Vec<Event>) {
        let from = self.next[at];
        // A lagging node may report progress below what is already known.
        if events.is_empty() && through < from {
            return;
        }
        let compacted = self.flags.compacted.load(Ordering::SeqCst);
        self.batches.push((at, RecordedWatchResponse { from, through, events, header, compacted }));
        self.next[at] = self.next[at].max(through + 1);
    }
}

fn watch_request(request: RequestUnion) -> WatchRequest {
    WatchRequest { request_union: Some(request) }
}
