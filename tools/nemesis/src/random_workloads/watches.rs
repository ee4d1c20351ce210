//! The watch workload of a randomised test round. Each etcd watch must receive exactly the events
//! of the acknowledged writes.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use quorate_etcd_api::proto::etcdserverpb::watch_client::WatchClient;
use quorate_etcd_api::proto::etcdserverpb::watch_request::RequestUnion;
use quorate_etcd_api::proto::etcdserverpb::{WatchCreateRequest, WatchRequest, WatchResponse};
use tokio::time::sleep;
use tokio_stream::StreamExt;
use tonic::Status;

use super::WorkloadTaskSet;
use super::bulk_keys::{key, number};
use super::shared_round_state::{CheckResult, REQUEST_TIMEOUT, SharedWorkloadState, lock};
use super::workload_spec::{SeededRng, WATCH_WIDTH};
use crate::nemesis::POLL_INTERVAL;

/// The maximum number of etcd watches on small key ranges that share one gRPC stream.
const PER_STREAM: usize = 100;
/// The delay of a slow watcher after each response.
const SLOW: Duration = Duration::from_secs(1);

/// The count and hash sum of a set of events, which avoids storing millions of them.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
struct WatchEventDigest {
    events: u64,
    sum: u64,
}

impl WatchEventDigest {
    /// Adds a watch event to the digest's count and hash sum. A deletion has version 0.
    fn add(&mut self, key: u64, revision: i64, version: i64) {
        let mut hasher = DefaultHasher::new();
        (key, revision, version).hash(&mut hasher);
        self.events += 1;
        self.sum = self.sum.wrapping_add(hasher.finish());
    }
}

#[derive(Clone, Debug)]
struct WatchProgress {
    keys: Range<u64>,
    /// The next store revision that the watch expects: one past that of the last event received, or
    /// 1 at first.
    next: i64,
    seen: WatchEventDigest,
    /// True if the watch was cancelled because it fell behind a compaction.
    compacted: bool,
}

/// The progress of each etcd watch that shares one gRPC stream.
type WatchesOnOneStream = Arc<Mutex<Vec<WatchProgress>>>;

/// All etcd watches of a test round, grouped by gRPC stream.
pub(super) struct WorkloadWatchStreams(Vec<WatchesOnOneStream>);

impl WatchProgress {
    fn on_response(&mut self, round: &SharedWorkloadState, answer: &WatchResponse) -> CheckResult {
        let Self { keys, next: from, .. } = self.clone();
        for event in answer.events.iter().filter_map(|event| event.kv.as_ref()) {
            let (key, at) = (number(&event.key).unwrap_or(u64::MAX), event.mod_revision);
            if at < from.max(self.next - 1) {
                return Err(format!("a watch of {keys:?} got revision {at} late or twice"));
            }
            if event.version > 0 && event.value != round.spec.value(key, event.version) {
                return Err(format!("a watch got a wrong value of key {key} at revision {at}"));
            }
            self.seen.add(key, at, event.version);
            self.next = at + 1;
        }
        round.count("events", answer.events.len() as u64);
        if answer.canceled {
            if !(self.next..=round.compacted.load(SeqCst)).contains(&answer.compact_revision) {
                return Err(format!("a watch at {} was cancelled: {answer:?}", self.next));
            }
            self.compacted = true;
            round.count("watches behind a compaction", 1);
        }
        Ok(())
    }

    /// Returns the digest of the events that the watch must receive before revision `before`.
    fn expected(&self, round: &SharedWorkloadState, before: i64) -> WatchEventDigest {
        let (mut expected, deleted) = (WatchEventDigest::default(), round.deleted.load(SeqCst));
        let keys = self.keys.start..self.keys.end.min(round.keys());
        let written = lock(&round.written);
        for key in keys {
            let puts = written[(key / round.spec.batch_keys()) as usize].iter().copied().zip(1..);
            let events = puts.chain((deleted > 0).then_some((deleted, 0)));
            events.filter(|(at, _)| *at < before).for_each(|(at, n)| expected.add(key, at, n));
        }
        expected
    }
}

/// Reads a watch stream forever. After a failure its watches resume at the next member.
async fn follow(
    round: Arc<SharedWorkloadState>,
    stream: WatchesOnOneStream,
    first: usize,
    slow: bool,
) -> CheckResult {
    for endpoint in round.endpoints.iter().cycle().skip(first) {
        let create = |(watch_id, watch): (i64, &WatchProgress)| WatchRequest {
            request_union: Some(RequestUnion::CreateRequest(WatchCreateRequest {
                key: key(watch.keys.start),
                range_end: key(watch.keys.end),
                start_revision: watch.next,
                watch_id,
                ..Default::default()
            })),
        };
        let creates: Vec<_> =
            (1..).zip(lock(&stream).iter()).filter(|(_, one)| !one.compacted).map(create).collect();
        let requests = tokio_stream::iter(creates).chain(tokio_stream::pending());
        let client = WatchClient::new(endpoint.connect_lazy());
        let status = match client.max_decoding_message_size(usize::MAX).watch(requests).await {
            Ok(mut answers) => loop {
                let answer = match answers.get_mut().message().await {
                    Ok(Some(answer)) => answer,
                    Ok(None) => break Status::unavailable("the stream has ended"),
                    Err(status) => break status,
                };
                match lock(&stream).get_mut((answer.watch_id - 1) as usize) {
                    Some(watch) => watch.on_response(&round, &answer)?,
                    None => return Err(format!("an answer for no watch: {}", answer.watch_id)),
                }
                if slow && round.is_running() {
                    sleep(SLOW).await;
                }
            },
            Err(status) => status,
        };
        round.failed("a watch", &status).await?;
    }
    Ok(())
}

impl WorkloadWatchStreams {
    /// Starts the test round's etcd watches from the first revision on, with one task per stream.
    /// The tasks end only with an error.
    pub(super) fn start(round: &Arc<SharedWorkloadState>, tasks: &mut WorkloadTaskSet) -> Self {
        let (shape, mut random) = (&round.spec, SeededRng::new(round.spec.seed, 3));
        let watch = |keys| WatchProgress {
            keys,
            next: 1,
            seen: WatchEventDigest::default(),
            compacted: false,
        };
        let narrow = (0..shape.watches).map(|_| {
            let first = random.below(shape.keys);
            watch(first..first + 1 + random.below(WATCH_WIDTH))
        });
        let narrow: Vec<WatchProgress> = narrow.collect();
        let wide = |slow| (vec![watch(0..shape.keys)], slow);
        let streams = (narrow.chunks(PER_STREAM).map(|some| (some.to_vec(), false)))
            .chain((0..shape.wide_watches).map(|_| wide(false)))
            .chain((0..shape.slow_readers.min(2)).map(|_| wide(true)));
        let started = streams.enumerate().map(|(number, (watches, slow))| {
            round.count("watches", watches.len() as u64);
            let stream = Arc::new(Mutex::new(watches));
            tasks.spawn(follow(round.clone(), stream.clone(), number, slow));
            stream
        });
        Self(started.collect())
    }

    /// Waits until each watch has all its events or stops making progress, and checks that it
    /// received exactly those of the acknowledged writes.
    pub(super) async fn check(&self, round: &SharedWorkloadState) -> CheckResult {
        for stream in &self.0 {
            let watches = lock(stream).clone();
            for (index, mut watch) in watches.into_iter().enumerate() {
                let (all, mut progress) = (watch.expected(round, i64::MAX), Instant::now());
                while !watch.compacted
                    && watch.seen.events < all.events
                    && progress.elapsed() < REQUEST_TIMEOUT
                {
                    let now = lock(stream)[index].clone();
                    if now.next == watch.next {
                        sleep(POLL_INTERVAL).await;
                    } else {
                        progress = Instant::now();
                    }
                    watch = now;
                }
                let expected =
                    if watch.compacted { watch.expected(round, watch.next) } else { all };
                if watch.seen != expected {
                    return Err(format!("a watch has other events than {expected:?}: {watch:?}"));
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use quorate_etcd_api::proto::mvccpb::{Event, KeyValue};

    use super::super::workload_spec::RandomWorkloadSpec;
    use super::{SharedWorkloadState, WatchEventDigest, WatchProgress, WatchResponse, key, lock};

    #[test]
    fn lost_repeated_and_reordered_events_are_found() {
        let shape =
            RandomWorkloadSpec { keys: 1, value_bytes: 0, ..RandomWorkloadSpec::draw(1, true) };
        let round = SharedWorkloadState::new(shape, Vec::new()).expect("there is no address");
        lock(&round.written).push(vec![11, 12, 13]);
        let answer = |&version: &i64| {
            let kv =
                KeyValue { key: key(0), version, mod_revision: 10 + version, ..Default::default() };
            WatchResponse {
                events: vec![Event { kv: Some(kv), ..Default::default() }],
                ..Default::default()
            }
        };
        let holds = |versions: &[i64]| {
            let mut watch = WatchProgress {
                keys: 0..1,
                next: 1,
                seen: WatchEventDigest::default(),
                compacted: false,
            };
            versions.iter().all(|version| watch.on_response(&round, &answer(version)).is_ok())
                && watch.seen == watch.expected(&round, i64::MAX)
        };
        assert!(holds(&[1, 2, 3]));
        assert!(!holds(&[1, 3]) && !holds(&[1, 2]) && !holds(&[1, 2, 2, 3]) && !holds(&[2, 1, 3]));
    }
}
