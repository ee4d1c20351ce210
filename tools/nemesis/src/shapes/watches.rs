//! Watches of a round's keys. Each must get exactly the events of the acknowledged writes.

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

use super::Tasks;
use super::keys::{key, number};
use super::round::{Checked, REQUEST_TIMEOUT, Round, lock};
use super::shape::{Random, WATCH_WIDTH};
use crate::stage::LOOK;

/// The number of narrow watches on one stream.
const PER_STREAM: usize = 100;
/// How long a slow reader waits after each answer.
const SLOW: Duration = Duration::from_secs(1);

/// The number of some events and the sum of their hashes. Millions need not be kept that way.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
struct Digest {
    events: u64,
    sum: u64,
}

impl Digest {
    /// A deletion has the version 0.
    fn add(&mut self, key: u64, revision: i64, version: i64) {
        let mut hasher = DefaultHasher::new();
        (key, revision, version).hash(&mut hasher);
        self.events += 1;
        self.sum = self.sum.wrapping_add(hasher.finish());
    }
}

#[derive(Clone, Debug)]
struct Watch {
    keys: Range<u64>,
    /// The revision after that of the last event.
    next: i64,
    seen: Digest,
    /// True if it was cancelled since it fell behind a compaction.
    compacted: bool,
}

/// The watches of one stream.
type Stream = Arc<Mutex<Vec<Watch>>>;

/// All watches of a round.
pub(super) struct Watches(Vec<Stream>);

impl Watch {
    fn take(&mut self, round: &Round, answer: &WatchResponse) -> Checked {
        let Self { keys, next: from, .. } = self.clone();
        for event in answer.events.iter().filter_map(|event| event.kv.as_ref()) {
            let (key, at) = (number(&event.key).unwrap_or(u64::MAX), event.mod_revision);
            if at < from.max(self.next - 1) {
                return Err(format!("a watch of {keys:?} got revision {at} late or twice"));
            }
            if event.version > 0 && event.value != round.shape.value(key, event.version) {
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

    /// The events that it must get, before a revision.
    fn due(&self, round: &Round, before: i64) -> Digest {
        let (mut due, deleted) = (Digest::default(), round.deleted.load(SeqCst));
        let keys = self.keys.start..self.keys.end.min(round.keys());
        let written = lock(&round.written);
        for key in keys {
            let puts = written[(key / round.shape.batch_keys()) as usize].iter().copied().zip(1..);
            let events = puts.chain((deleted > 0).then_some((deleted, 0)));
            events.filter(|(at, _)| *at < before).for_each(|(at, n)| due.add(key, at, n));
        }
        due
    }
}

/// Reads a stream for ever. After a failure its watches go on at the next member.
async fn follow(round: Arc<Round>, stream: Stream, first: usize, slow: bool) -> Checked {
    for endpoint in round.endpoints.iter().cycle().skip(first) {
        let create = |(watch_id, watch): (i64, &Watch)| WatchRequest {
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
                    Some(watch) => watch.take(&round, &answer)?,
                    None => return Err(format!("an answer for no watch: {}", answer.watch_id)),
                }
                if slow && round.goes_on() {
                    sleep(SLOW).await;
                }
            },
            Err(status) => status,
        };
        round.failed("a watch", &status).await?;
    }
    Ok(())
}

impl Watches {
    /// Starts the watches, from the first revision on. Their tasks end only with an error.
    pub(super) fn start(round: &Arc<Round>, tasks: &mut Tasks) -> Self {
        let (shape, mut random) = (&round.shape, Random::new(round.shape.seed, 3));
        let watch = |keys| Watch { keys, next: 1, seen: Digest::default(), compacted: false };
        let narrow = (0..shape.watches).map(|_| {
            let first = random.below(shape.keys);
            watch(first..first + 1 + random.below(WATCH_WIDTH))
        });
        let narrow: Vec<Watch> = narrow.collect();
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

    /// Waits until each watch has all its events, for as long as it makes progress.
    pub(super) async fn check(&self, round: &Round) -> Checked {
        for stream in &self.0 {
            let watches = lock(stream).clone();
            for (index, mut watch) in watches.into_iter().enumerate() {
                let (all, mut progress) = (watch.due(round, i64::MAX), Instant::now());
                while !watch.compacted
                    && watch.seen.events < all.events
                    && progress.elapsed() < REQUEST_TIMEOUT
                {
                    let now = lock(stream)[index].clone();
                    if now.next == watch.next {
                        sleep(LOOK).await;
                    } else {
                        progress = Instant::now();
                    }
                    watch = now;
                }
                let due = if watch.compacted { watch.due(round, watch.next) } else { all };
                if watch.seen != due {
                    return Err(format!("a watch has other events than {due:?}: {watch:?}"));
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use quorate_etcd_api::proto::mvccpb::{Event, KeyValue};

    use super::super::shape::Shape;
    use super::{Digest, Round, Watch, WatchResponse, key, lock};

    #[test]
    fn lost_repeated_and_reordered_events_are_found() {
        let shape = Shape { keys: 1, value_bytes: 0, ..Shape::draw(1, true) };
        let round = Round::new(shape, Vec::new()).expect("there is no address");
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
            let mut watch =
                Watch { keys: 0..1, next: 1, seen: Digest::default(), compacted: false };
            versions.iter().all(|version| watch.take(&round, &answer(version)).is_ok())
                && watch.seen == watch.due(&round, i64::MAX)
        };
        assert!(holds(&[1, 2, 3]));
        assert!(!holds(&[1, 3]) && !holds(&[1, 2]) && !holds(&[1, 2, 2, 3]) && !holds(&[2, 1, 3]));
    }
}
