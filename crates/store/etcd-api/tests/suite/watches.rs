//! Tests the watch service through a gRPC client.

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

use crate::local::{InjectedReplicaFaults, TestServer};

/// A test client that puts keys and holds one open watch stream.
struct WatchTestClient {
    keys: KvClient<Channel>,
    requests: mpsc::Sender<WatchRequest>,
    responses: Streaming<WatchResponse>,
}

impl WatchTestClient {
    async fn connect(url: &str) -> Self {
        let keys = KvClient::connect(url.to_owned()).await.expect("it listens");
        let mut watches = WatchClient::connect(url.to_owned()).await.expect("it listens");
        let (requests, receiver) = mpsc::channel(64);
        let responses = watches.watch(ReceiverStream::new(receiver)).await.expect("it watches");
        Self { keys, requests, responses: responses.into_inner() }
    }

    async fn send(&self, union: RequestUnion) {
        let request = WatchRequest { request_union: Some(union) };
        self.requests.send(request).await.expect("it listens");
    }

    async fn receive(&mut self) -> WatchResponse {
        let response = timeout(Duration::from_secs(20), self.responses.message()).await;
        response.expect("it does not take long").expect("it is answered").expect("it goes on")
    }

    /// Creates a watcher and returns the creation response.
    async fn watch(&mut self, create: WatchCreateRequest) -> WatchResponse {
        self.send(RequestUnion::CreateRequest(create)).await;
        let response = self.receive().await;
        assert!(response.created, "{response:?}");
        response
    }

    /// Puts a key and returns the new revision.
    async fn put(&mut self, key: &str, value: &str) -> i64 {
        let put = PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() };
        let done = self.keys.put(put).await.expect("it is put").into_inner();
        done.header.expect("it has one").revision
    }

    /// Receives a watcher's events up to `revision`, as keys with their revisions.
    async fn events_through(&mut self, watch_id: i64, revision: i64) -> Vec<(String, i64)> {
        let mut all = Vec::new();
        while all.last().is_none_or(|(_, last)| *last < revision) {
            let response = self.receive().await;
            assert_eq!(response.watch_id, watch_id);
            all.extend(response.events.into_iter().map(|event| {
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

/// One watcher starts in the past and one at the current revision. Each receives all later events
/// in order.
#[tokio::test]
async fn watch_delivers_all_events_from_its_start_revision() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut client = WatchTestClient::connect(&running.url).await;
    for at in 0..2_000 {
        client.put(&format!("k{}", at % 7), "x").await;
    }
    let past = client.watch(WatchCreateRequest { start_revision: 2, ..all() }).await;
    assert_eq!(past.watch_id, 0);
    let events = client.events_through(0, 2_001).await;
    let expected: Vec<_> = (0..2_000).map(|at| (format!("k{}", at % 7), at + 2)).collect();
    assert_eq!(events, expected);
    client.send(RequestUnion::CancelRequest(WatchCancelRequest { watch_id: 0 })).await;
    assert!(client.receive().await.canceled);
    assert_eq!(client.watch(one("k1")).await.watch_id, 1);
    client.put("k0", "y").await;
    client.put("k1", "y").await;
    assert_eq!(client.events_through(1, 2_003).await, [("k1".into(), 2_003)]);
    running.stop().await;
}

/// The response to a progress request follows all events up to its revision.
#[tokio::test]
async fn progress_does_not_overtake_events() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut client = WatchTestClient::connect(&running.url).await;
    for _ in 0..50 {
        client.put("a", &"x".repeat(100_000)).await;
    }
    client
        .send(RequestUnion::CreateRequest(WatchCreateRequest { start_revision: 2, ..all() }))
        .await;
    client.send(RequestUnion::ProgressRequest(WatchProgressRequest {})).await;
    assert!(client.receive().await.created);
    assert_eq!(client.events_through(0, 51).await.len(), 50);
    let progress = client.receive().await;
    let revision = progress.header.expect("it has one").revision;
    assert_eq!((progress.watch_id, revision, progress.events.len()), (-1, 51, 0));
    running.stop().await;
}

/// A watcher that starts at a future revision gets no progress notifications, and progress requests
/// on its stream go unanswered. The test waits until another watcher has received two, by which
/// time they would have arrived.
#[tokio::test]
async fn future_watch_gets_no_progress_notifications() {
    let options =
        Options { watch_progress_interval: Duration::from_millis(1), ..Options::default() };
    let running = TestServer::start_with(options, Vec::new()).await;
    let mut client = WatchTestClient::connect(&running.url).await;
    let from =
        |start_revision| WatchCreateRequest { start_revision, progress_notify: true, ..all() };
    client.watch(from(4)).await;
    client.send(RequestUnion::ProgressRequest(WatchProgressRequest {})).await;
    let present = client.watch(from(2)).await.watch_id;
    for _ in 0..2 {
        let progress = client.receive().await;
        assert_eq!((progress.watch_id, progress.events.len()), (present, 0));
    }
    for _ in 0..3 {
        client.put("a", "1").await;
    }
    client.send(RequestUnion::ProgressRequest(WatchProgressRequest {})).await;
    let mut response = client.receive().await;
    while response.watch_id != -1 {
        response = client.receive().await;
    }
    assert_eq!(response.header.map(|header| header.revision), Some(4));
    running.stop().await;
}

/// An invalid watch is cancelled without affecting the stream's other watchers.
#[tokio::test]
async fn invalid_watches_are_cancelled_individually() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut client = WatchTestClient::connect(&running.url).await;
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
    assert_eq!(client.events_through(5, 5).await.len(), 4);
    let compact = CompactionRequest { revision: 4, physical: true };
    client.keys.compact(compact).await.expect("it is compacted");
    for (start_revision, compact_revision) in [(3, 4), (1, 4)] {
        let late = client.watch(WatchCreateRequest { start_revision, ..one("a") }).await;
        let gone = client.receive().await;
        assert_eq!((gone.watch_id, gone.canceled), (late.watch_id, true));
        assert_eq!((gone.compact_revision, gone.cancel_reason), (compact_revision, "".into()));
    }
    let negative = client.watch(WatchCreateRequest { start_revision: -1, ..one("a") }).await;
    assert_eq!((negative.watch_id, negative.canceled), (-1, true));
    assert_eq!(negative.cancel_reason, "etcdserver: mvcc: required revision has been compacted");
    running.stop().await;
}

/// One range delete removes three values of 0.9 MB. A watcher with `prev_kv` and `fragment`
/// receives fragments that each fit into a message.
#[tokio::test]
async fn large_response_is_fragmented() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut client = WatchTestClient::connect(&running.url).await;
    for key in ["a", "b", "c"] {
        client.put(key, &"x".repeat(900_000)).await;
    }
    client.watch(WatchCreateRequest { fragment: true, prev_kv: true, ..all() }).await;
    let delete = DeleteRangeRequest { key: "a".into(), range_end: vec![0], prev_kv: false };
    client.keys.delete_range(delete).await.expect("they are removed");
    let mut parts = Vec::new();
    loop {
        let part = client.receive().await;
        parts.push(part.events.len());
        if !part.fragment {
            break;
        }
    }
    assert_eq!(parts, [1, 1, 1]);
    running.stop().await;
}

/// An open stream must not delay the server's shutdown.
#[tokio::test]
async fn a_watch_ends_with_the_server() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut client = WatchTestClient::connect(&running.url).await;
    client.watch(all()).await;
    running.stop().await;
    assert!(
        client.responses.message().await.is_err_and(|status| status.code() == Code::Unavailable)
    );
}

#[tokio::test]
async fn watch_with_hasleader_fails_without_a_leader() {
    let running = TestServer::start(InjectedReplicaFaults {
        leaderless: true,
        ..InjectedReplicaFaults::default()
    })
    .await;
    let mut watches = WatchClient::connect(running.url.clone()).await.expect("it listens");
    let mut request = Request::new(tokio_stream::pending::<WatchRequest>());
    request.metadata_mut().insert("hasleader", "true".parse().expect("it is a word"));
    let refused = watches.watch(request).await.expect_err("there is no leader");
    assert_eq!((refused.code(), refused.message()), (Code::Unavailable, "etcdserver: no leader"));
    running.stop().await;
}

/// A watcher is not polled while only other keys change. It must neither miss events nor be
/// cancelled when those changes are compacted.
#[tokio::test]
async fn a_watch_outlives_the_compaction_of_other_keys() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut client = WatchTestClient::connect(&running.url).await;
    let range = WatchCreateRequest { range_end: "p".into(), ..one("n") };
    for create in [one("m"), range, one("busy")] {
        client.watch(create).await;
    }
    for (watch_id, key) in [(0, "m"), (1, "n"), (1, "oz"), (0, "m")] {
        for other in ["l", "ma", "p"] {
            client.put(other, "x").await;
        }
        let revision = client.put("busy", "x").await;
        assert_eq!(client.events_through(2, revision).await, [("busy".into(), revision)]);
        let compacted = client.keys.compact(CompactionRequest { revision, physical: false }).await;
        compacted.expect("it is there");
        let revision = client.put(key, "y").await;
        assert_eq!(client.events_through(watch_id, revision).await, [(key.into(), revision)]);
    }
    running.stop().await;
}
