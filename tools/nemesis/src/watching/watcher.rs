//! A client with several watches on one stream, which goes from node to node.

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

use crate::ask::Node;
use crate::load::PATIENCE;
use crate::watching::check::{Told, Wanted};
use crate::watching::past::revision;
use crate::watching::{Signs, any_node, some_ms};

/// The keys that are watched on each stream.
pub(super) const WATCHES: [Wanted; 4] = [
    Wanted { key: "\0", end: "\0", no_puts: false },
    Wanted { key: "plain-0", end: "", no_puts: false },
    Wanted { key: "several-", end: "several.", no_puts: false },
    Wanted { key: "m", end: "\0", no_puts: true },
];
/// The time between two questions for progress.
const PROGRESS: Duration = Duration::from_millis(150);
/// The longest time until a watch has told the rest, once there are no faults.
const REST: Duration = Duration::from_secs(30);
/// The longest time that a stream is read, and that none is, in milliseconds.
const STREAM_MS: u32 = 3_000;
const PAUSE_MS: u32 = 1_000;

/// A client that watches.
pub(super) struct Watcher {
    endpoints: Vec<String>,
    signs: Arc<Signs>,
    chance: Pcg32,
    /// The first revision that each watch was not told.
    next: [i64; WATCHES.len()],
    /// The watches on the stream: a progress notification is for these.
    made: [bool; WATCHES.len()],
    /// Each answer, with the number of its watch.
    pub(super) told: Vec<(usize, Told)>,
    /// The number of watches that ended since what they were to tell was compacted.
    pub(super) late: usize,
    /// Objections that were found at once.
    pub(super) wrong: Vec<String>,
}

impl Watcher {
    pub(super) fn new(endpoints: Vec<String>, signs: Arc<Signs>, chance: Pcg32) -> Self {
        let (next, made) = ([2; WATCHES.len()], [false; WATCHES.len()]);
        Self { endpoints, signs, chance, next, made, told: Vec::new(), late: 0, wrong: Vec::new() }
    }

    /// The number of events that it was told.
    pub(super) fn events(&self) -> usize {
        self.told.iter().map(|(_, told)| told.events.len()).sum()
    }

    /// The watches that have not told everything, once it is known what that is.
    fn rest(&self) -> Option<Vec<usize>> {
        let until = self.signs.until.load(Ordering::SeqCst);
        let late = (0..WATCHES.len()).filter(|at| self.next[*at] <= until);
        (until > 0).then(|| late.collect())
    }

    fn is_done(&self) -> bool {
        self.rest().is_some_and(|rest| rest.is_empty())
    }

    /// Watches until it is told to end, and everything is told.
    pub(super) async fn watch(mut self) -> Self {
        let mut ending: Option<Instant> = None;
        while !self.is_done() {
            if let Some(node) = any_node(&self.endpoints, &mut self.chance).await {
                let time = some_ms(&mut self.chance, STREAM_MS);
                // Whatever ends the stream: another node is asked for the rest.
                let _ = timeout(time, self.stream(&node)).await;
            }
            let Some(rest) = self.rest() else {
                sleep(some_ms(&mut self.chance, PAUSE_MS)).await;
                continue;
            };
            if ending.get_or_insert_with(Instant::now).elapsed() > REST {
                let late =
                    rest.iter().map(|at| format!("{:?} from {}", WATCHES[*at], self.next[*at]));
                let late = late.collect::<Vec<_>>().join(", ");
                self.wrong.push(format!("{} s on, there was no word of {late}", REST.as_secs()));
                break;
            }
        }
        self
    }

    /// The request for a watch that goes on where it was.
    fn create(&self, at: usize) -> WatchRequest {
        let wanted = WATCHES[at];
        asks(RequestUnion::CreateRequest(WatchCreateRequest {
            key: wanted.key.into(),
            range_end: wanted.end.into(),
            start_revision: self.next[at],
            filters: if wanted.no_puts { vec![FilterType::Noput.into()] } else { Vec::new() },
            prev_kv: true,
            watch_id: at as i64 + 1,
            ..WatchCreateRequest::default()
        }))
    }

    /// Reads a stream until it ends, or everything is told.
    async fn stream(&mut self, node: &Node) -> Option<()> {
        let (to, requests) = mpsc::channel(2 * WATCHES.len());
        self.made = [false; WATCHES.len()];
        for at in 0..WATCHES.len() {
            to.send(self.create(at)).await.ok()?;
        }
        let mut client = WatchClient::new(node.channel());
        let asked = timeout(PATIENCE, client.watch(ReceiverStream::new(requests)));
        let mut answers = asked.await.ok()?.ok()?.into_inner();
        let mut progress = interval(PROGRESS);
        while !self.is_done() {
            tokio::select! {
                answer = answers.message() => {
                    if let Some(again) = self.hear(answer.ok()??) {
                        to.send(self.create(again)).await.ok()?;
                    }
                }
                _ = progress.tick() => {
                    // One that does not read has more questions than it can take.
                    let asked = WatchProgressRequest::default();
                    let _ = to.try_send(asks(RequestUnion::ProgressRequest(asked)));
                }
            }
        }
        Some(())
    }

    /// Takes an answer. The number of a watch that has to be made again, if it was too late.
    fn hear(&mut self, answer: WatchResponse) -> Option<usize> {
        let header = answer.header.map_or(0, |header| header.revision);
        let Ok(at) = usize::try_from(answer.watch_id - 1) else {
            // Every watch of the stream was told everything through there.
            let made = (0..WATCHES.len()).filter(|at| self.made[*at]).collect::<Vec<_>>();
            made.into_iter().for_each(|at| self.add(at, header, header, Vec::new()));
            return None;
        };
        self.made[at] = !answer.canceled;
        if answer.created {
            return None;
        }
        if answer.canceled {
            self.late += 1;
            let (from, compacted) = (self.next[at], answer.compact_revision);
            if compacted <= from || compacted > self.signs.compacted.load(Ordering::SeqCst) {
                let why = &answer.cancel_reason;
                self.wrong.push(format!("a watch from {from} ended: compacted {compacted}, {why}"));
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
        // A node that has less than another says so.
        if events.is_empty() && through < from {
            return;
        }
        let compacted = self.signs.compacted.load(Ordering::SeqCst);
        self.told.push((at, Told { from, through, events, header, compacted }));
        self.next[at] = self.next[at].max(through + 1);
    }
}

fn asks(request: RequestUnion) -> WatchRequest {
    WatchRequest { request_union: Some(request) }
}
