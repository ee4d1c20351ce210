//! Watches, as a client sees them.

use std::time::Duration;

use quorate_etcd_api::Options;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::watch_client::WatchClient;
use quorate_etcd_api::proto::etcdserverpb::watch_request::RequestUnion;
use quorate_etcd_api::proto::etcdserverpb::{
    CompactionRequest, DeleteRangeRequest, PutRequest, WatchCancelRequest, WatchCreateRequest,
    WatchProgressRequest, WatchRequest, WatchResponse,
};
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Code, Request, Streaming};

use crate::local::{Running, Trouble};

/// A client that writes and watches.
struct Client {
    keys: KvClient<Channel>,
    asks: mpsc::Sender<WatchRequest>,
    answers: Streaming<WatchResponse>,
}

impl Client {
    async fn connect(url: &str) -> Self {
        let keys = KvClient::connect(url.to_owned()).await.expect("it listens");
        let mut watches = WatchClient::connect(url.to_owned()).await.expect("it listens");
        let (asks, asked) = mpsc::channel(64);
        let answers = watches.watch(ReceiverStream::new(asked)).await.expect("it watches");
        Self { keys, asks, answers: answers.into_inner() }
    }

    async fn ask(&self, union: RequestUnion) {
        let request = WatchRequest { request_union: Some(union) };
        self.asks.send(request).await.expect("it listens");
    }

    async fn hear(&mut self) -> WatchResponse {
        let answer = timeout(Duration::from_secs(20), self.answers.message()).await;
        answer.expect("it does not take long").expect("it is answered").expect("it goes on")
    }

    /// Begins a watch: what is answered.
    async fn watch(&mut self, create: WatchCreateRequest) -> WatchResponse {
        self.ask(RequestUnion::CreateRequest(create)).await;
        let answer = self.hear().await;
        assert!(answer.created, "{answer:?}");
        answer
    }

    /// Writes, and gives the revision.
    async fn put(&mut self, key: &str, value: &str) -> i64 {
        let put = PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() };
        let done = self.keys.put(put).await.expect("it is put").into_inner();
        done.header.expect("it has one").revision
    }

    /// Everything that is told of a watch up to a revision.
    async fn told(&mut self, watch_id: i64, revision: i64) -> Vec<(String, i64)> {
        let mut all = Vec::new();
        while all.last().is_none_or(|(_, last)| *last < revision) {
            let answer = self.hear().await;
            assert_eq!(answer.watch_id, watch_id);
            all.extend(answer.events.into_iter().map(|event| {
                let kv = event.kv.expect("an event has a key");
                (String::from_utf8(kv.key).expect("it is text"), kv.mod_revision)
            }));
        }
        all
    }
}

fn all() -> WatchCreateRequest {
    WatchCreateRequest { key: vec![0], range_end: vec![0], ..WatchCreateRequest::default() }
}

fn one(key: &str) -> WatchCreateRequest {
    WatchCreateRequest { key: key.into(), ..WatchCreateRequest::default() }
}

/// One watch begins in the past and one now: both see everything from there on, in order.
#[tokio::test]
async fn a_watch_tells_everything_from_where_it_begins() {
    let running = Running::start(Trouble::default()).await;
    let mut client = Client::connect(&running.url).await;
    for at in 0..2_000 {
        client.put(&format!("k{}", at % 7), "x").await;
    }
    let past = client.watch(WatchCreateRequest { start_revision: 2, ..all() }).await;
    assert_eq!(past.watch_id, 0);
    let told = client.told(0, 2_001).await;
    let expected: Vec<_> = (0..2_000).map(|at| (format!("k{}", at % 7), at + 2)).collect();
    assert_eq!(told, expected);
    client.ask(RequestUnion::CancelRequest(WatchCancelRequest { watch_id: 0 })).await;
    assert!(client.hear().await.canceled);
    assert_eq!(client.watch(one("k1")).await.watch_id, 1);
    client.put("k0", "y").await;
    client.put("k1", "y").await;
    assert_eq!(client.told(1, 2_003).await, [("k1".into(), 2_003)]);
    running.stop().await;
}

/// Whoever asks how far everything is told hears it after the events up to there.
#[tokio::test]
async fn progress_does_not_overtake_events() {
    let running = Running::start(Trouble::default()).await;
    let mut client = Client::connect(&running.url).await;
    for _ in 0..50 {
        client.put("a", &"x".repeat(100_000)).await;
    }
    client
        .ask(RequestUnion::CreateRequest(WatchCreateRequest { start_revision: 2, ..all() }))
        .await;
    client.ask(RequestUnion::ProgressRequest(WatchProgressRequest {})).await;
    assert!(client.hear().await.created);
    assert_eq!(client.told(0, 51).await.len(), 50);
    let progress = client.hear().await;
    let revision = progress.header.expect("it has one").revision;
    assert_eq!((progress.watch_id, revision, progress.events.len()), (-1, 51, 0));
    running.stop().await;
}

/// The watch from the next revision is told progress twice. By then the one from revision 4 would
/// have been told too, and the request answered.
#[tokio::test]
async fn a_watch_in_the_future_is_told_no_progress() {
    let options =
        Options { watch_progress_interval: Duration::from_millis(1), ..Options::default() };
    let running = Running::start_with(options, Vec::new()).await;
    let mut client = Client::connect(&running.url).await;
    let from =
        |start_revision| WatchCreateRequest { start_revision, progress_notify: true, ..all() };
    client.watch(from(4)).await;
    client.ask(RequestUnion::ProgressRequest(WatchProgressRequest {})).await;
    let present = client.watch(from(2)).await.watch_id;
    for _ in 0..2 {
        let progress = client.hear().await;
        assert_eq!((progress.watch_id, progress.events.len()), (present, 0));
    }
    for _ in 0..3 {
        client.put("a", "1").await;
    }
    client.ask(RequestUnion::ProgressRequest(WatchProgressRequest {})).await;
    let mut answer = client.hear().await;
    while answer.watch_id != -1 {
        answer = client.hear().await;
    }
    assert_eq!(answer.header.map(|header| header.revision), Some(4));
    running.stop().await;
}

/// What cannot be watched is refused by itself; the other watches of the stream go on.
#[tokio::test]
async fn what_cannot_be_watched_is_said() {
    let running = Running::start(Trouble::default()).await;
    let mut client = Client::connect(&running.url).await;
    let empty = client.watch(WatchCreateRequest { range_end: b"a".into(), ..one("b") }).await;
    assert_eq!((empty.watch_id, empty.canceled), (-1, true));
    assert_eq!(empty.cancel_reason, "mvcc: watcher range is empty");
    let chosen = client.watch(WatchCreateRequest { watch_id: 5, ..one("a") }).await;
    assert_eq!((chosen.watch_id, chosen.canceled), (5, false));
    let twice = client.watch(WatchCreateRequest { watch_id: 5, ..one("b") }).await;
    assert_eq!((twice.watch_id, twice.canceled), (-1, true));
    assert_eq!(twice.cancel_reason, "mvcc: duplicate watch ID provided on the WatchStream");
    for _ in 0..4 {
        client.put("a", "1").await;
    }
    assert_eq!(client.told(5, 5).await.len(), 4);
    let compact = CompactionRequest { revision: 4, physical: true };
    client.keys.compact(compact).await.expect("it is compacted");
    for (start_revision, compact_revision) in [(3, 4), (1, 4)] {
        let late = client.watch(WatchCreateRequest { start_revision, ..one("a") }).await;
        let gone = client.hear().await;
        assert_eq!((gone.watch_id, gone.canceled), (late.watch_id, true));
        assert_eq!((gone.compact_revision, gone.cancel_reason), (compact_revision, "".into()));
    }
    let negative = client.watch(WatchCreateRequest { start_revision: -1, ..one("a") }).await;
    assert_eq!((negative.watch_id, negative.canceled), (-1, true));
    assert_eq!(negative.cancel_reason, "etcdserver: mvcc: required revision has been compacted");
    running.stop().await;
}

/// Three values of 0.9 MB in one range delete, with what was there: a client that can put parts
/// together gets parts that fit into a message.
#[tokio::test]
async fn a_long_answer_comes_in_parts() {
    let running = Running::start(Trouble::default()).await;
    let mut client = Client::connect(&running.url).await;
    for key in ["a", "b", "c"] {
        client.put(key, &"x".repeat(900_000)).await;
    }
    client.watch(WatchCreateRequest { fragment: true, prev_kv: true, ..all() }).await;
    let delete = DeleteRangeRequest { key: "a".into(), range_end: vec![0], prev_kv: false };
    client.keys.delete_range(delete).await.expect("they are removed");
    let mut parts = Vec::new();
    loop {
        let part = client.hear().await;
        parts.push(part.events.len());
        if !part.fragment {
            break;
        }
    }
    assert_eq!(parts, [1, 1, 1]);
    running.stop().await;
}

/// A stream ends with the server, and does not keep it from ending.
#[tokio::test]
async fn a_watch_ends_with_the_server() {
    let running = Running::start(Trouble::default()).await;
    let mut client = Client::connect(&running.url).await;
    client.watch(all()).await;
    running.stop().await;
    assert!(client.answers.message().await.is_err_and(|why| why.code() == Code::Unavailable));
}

#[tokio::test]
async fn whoever_wants_a_leader_hears_that_there_is_none() {
    let running = Running::start(Trouble { leaderless: true, ..Trouble::default() }).await;
    let mut watches = WatchClient::connect(running.url.clone()).await.expect("it listens");
    let mut request = Request::new(tokio_stream::pending::<WatchRequest>());
    request.metadata_mut().insert("hasleader", "true".parse().expect("it is a word"));
    let refused = watches.watch(request).await.expect_err("there is no leader");
    assert_eq!((refused.code(), refused.message()), (Code::Unavailable, "etcdserver: no leader"));
    running.stop().await;
}

/// A watch is not looked at while other keys change. It must not miss anything by that, nor be
/// ended because those changes are compacted.
#[tokio::test]
async fn a_watch_outlives_the_compaction_of_other_keys() {
    let running = Running::start(Trouble::default()).await;
    let mut client = Client::connect(&running.url).await;
    let range = WatchCreateRequest { range_end: "p".into(), ..one("n") };
    for create in [one("m"), range, one("busy")] {
        client.watch(create).await;
    }
    for (watch_id, key) in [(0, "m"), (1, "n"), (1, "oz"), (0, "m")] {
        for other in ["l", "ma", "p"] {
            client.put(other, "x").await;
        }
        let revision = client.put("busy", "x").await;
        assert_eq!(client.told(2, revision).await, [("busy".into(), revision)]);
        let compacted = client.keys.compact(CompactionRequest { revision, physical: false }).await;
        compacted.expect("it is there");
        let revision = client.put(key, "y").await;
        assert_eq!(client.told(watch_id, revision).await, [(key.into(), revision)]);
    }
    running.stop().await;
}
