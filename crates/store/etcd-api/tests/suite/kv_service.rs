//! Tests the key-value service through a gRPC client.

use quorate_etcd_api::Unavailable;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_etcd_api::proto::etcdserverpb::{
    AlarmMember, AlarmRequest, AlarmType, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp,
    ResponseHeader, StatusRequest, TxnRequest, request_op, response_op,
};
use tonic::transport::Channel;
use tonic::{Code, Request};

use crate::local::{CLUSTER, InjectedReplicaFaults, MEMBER, TestServer};

async fn started(faults: InjectedReplicaFaults) -> (TestServer, KvClient<Channel>) {
    let running = TestServer::start(faults).await;
    let client = KvClient::connect(running.url.clone()).await.expect("it listens");
    (running, client)
}

fn put(key: &str, value: &str) -> PutRequest {
    PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() }
}

fn range(key: &str) -> RangeRequest {
    RangeRequest { key: key.into(), ..RangeRequest::default() }
}

fn range_op(range: RangeRequest) -> RequestOp {
    RequestOp { request: Some(request_op::Request::RequestRange(range)) }
}

fn header(revision: i64) -> Option<ResponseHeader> {
    Some(ResponseHeader { cluster_id: CLUSTER, member_id: MEMBER, revision, raft_term: 2 })
}

#[tokio::test]
async fn put_range_and_delete_round_trip() {
    let (running, mut client) = started(InjectedReplicaFaults::default()).await;
    let done = client.put(put("a", "1")).await.expect("it is put").into_inner();
    assert_eq!((done.header, done.prev_kv), (header(2), None));
    let read = client.range(range("a")).await.expect("it is read").into_inner();
    assert_eq!((read.header, read.count, read.kvs[0].value.as_slice()), (header(2), 1, &b"1"[..]));
    let all = DeleteRangeRequest { key: "a".into(), range_end: vec![0], prev_kv: true };
    let gone = client.delete_range(all).await.expect("it is removed").into_inner();
    assert_eq!((gone.header, gone.deleted, gone.prev_kvs), (header(3), 1, read.kvs));
    running.stop().await;
}

/// Returns the code and message of a call that must have failed.
fn error_of<T: std::fmt::Debug>(result: Result<T, tonic::Status>) -> (Code, String) {
    let status = result.expect_err("it is refused");
    (status.code(), status.message().into())
}

#[tokio::test]
async fn unavailability_maps_to_etcd_errors() {
    for (reason, code, text) in [
        (Unavailable::TimedOut, Code::Unavailable, "etcdserver: request timed out"),
        (Unavailable::NoLeader, Code::Unavailable, "etcdserver: no leader"),
        (Unavailable::Stopped, Code::Unavailable, "etcdserver: server stopped"),
        (Unavailable::TooManyRequests, Code::ResourceExhausted, "etcdserver: too many requests"),
        (
            Unavailable::NoSpace,
            Code::ResourceExhausted,
            "etcdserver: mvcc: database space exceeded",
        ),
        (Unavailable::Corrupt, Code::DataLoss, "etcdserver: corrupt cluster"),
    ] {
        let faults = InjectedReplicaFaults {
            propose_error: Some(reason),
            barrier_error: Some(reason),
            ..InjectedReplicaFaults::default()
        };
        let (running, mut client) = started(faults).await;
        assert_eq!(error_of(client.put(put("a", "1")).await), (code, text.into()));
        assert_eq!(error_of(client.range(range("a")).await), (code, text.into()));
        // Validation errors take precedence over unavailability.
        let (code, text) = (Code::InvalidArgument, "etcdserver: key is not provided".into());
        assert_eq!(error_of(client.put(put("", "1")).await), (code, text));
        running.stop().await;
    }
}

#[tokio::test]
async fn serializable_read_needs_no_barrier() {
    let faults = InjectedReplicaFaults {
        barrier_error: Some(Unavailable::TimedOut),
        ..InjectedReplicaFaults::default()
    };
    let (running, mut client) = started(faults).await;
    client.put(put("a", "1")).await.expect("it is put");
    let old = RangeRequest { serializable: true, ..range("a") };
    let read = client.range(old.clone()).await.expect("it is read").into_inner();
    assert_eq!(read.count, 1);
    let txn = |success: Vec<RequestOp>| TxnRequest { success, ..TxnRequest::default() };
    let read = client.txn(txn(vec![range_op(old.clone())])).await.expect("it is read").into_inner();
    let Some(response_op::Response::ResponseRange(inner)) = &read.responses[0].response else {
        panic!("a read is answered by a read: {read:?}");
    };
    assert_eq!(
        (inner.count, inner.header),
        (1, Some(ResponseHeader { revision: 2, ..Default::default() }))
    );
    let timed_out = (Code::Unavailable, "etcdserver: request timed out".to_owned());
    for success in [vec![], vec![range_op(range("a"))], vec![range_op(old), range_op(range("a"))]] {
        assert_eq!(error_of(client.txn(txn(success)).await), timed_out);
    }
    running.stop().await;
}

#[tokio::test]
async fn hasleader_fails_fast_without_a_leader() {
    let (running, mut client) =
        started(InjectedReplicaFaults { leaderless: true, ..InjectedReplicaFaults::default() })
            .await;
    let old = || Request::new(RangeRequest { serializable: true, ..range("a") });
    client.range(old()).await.expect("nobody asked for a leader");
    let mut request = old();
    request.metadata_mut().insert("hasleader", "true".parse().expect("it is a word"));
    let no_leader = (Code::Unavailable, "etcdserver: no leader".into());
    assert_eq!(error_of(client.range(request).await), no_leader);
    running.stop().await;
}

#[tokio::test]
async fn learner_serves_only_serializable_reads() {
    let (running, mut client) =
        started(InjectedReplicaFaults { learner: true, ..InjectedReplicaFaults::default() }).await;
    let old = RangeRequest { serializable: true, ..range("a") };
    client.range(old).await.expect("it is read here");
    let text = "etcdserver: rpc not supported for learner".to_owned();
    let refused = (Code::Unavailable, text);
    assert_eq!(error_of(client.range(range("a")).await), refused);
    assert_eq!(error_of(client.put(put("a", "1")).await), refused);
    running.stop().await;
}

#[tokio::test]
async fn request_size_is_limited() {
    let (running, mut client) = started(InjectedReplicaFaults::default()).await;
    let most = quorate_etcd_api::REQUEST_MAX;
    let value = |bytes| PutRequest { value: vec![b'x'; bytes], ..put("a", "") };
    client.put(value(most - 64)).await.expect("it is not too large");
    let too_large = (Code::InvalidArgument, "etcdserver: request is too large".into());
    assert_eq!(error_of(client.put(value(most)).await), too_large);
    running.stop().await;
}

#[tokio::test]
async fn invalid_sort_order_is_rejected() {
    let (running, mut client) = started(InjectedReplicaFaults::default()).await;
    let refused = (Code::InvalidArgument, "etcdserver: invalid sort option".to_owned());
    for sort_order in [3, -1, i32::MAX] {
        let asked = RangeRequest { sort_order, ..range("a") };
        assert_eq!(error_of(client.range(asked.clone()).await), refused);
        let txn = TxnRequest { failure: vec![range_op(asked)], ..TxnRequest::default() };
        assert_eq!(error_of(client.txn(txn).await), refused);
    }
    running.stop().await;
}

/// A member whose state has diverged, or that has not yet heard from a leader, rejects even
/// serializable reads. `Alarm` and `Status` report the divergence.
#[tokio::test]
async fn corrupt_or_starting_member_serves_no_reads() {
    let old = RangeRequest { serializable: true, ..range("a") };
    let corrupt = InjectedReplicaFaults { corrupt: true, ..InjectedReplicaFaults::default() };
    let (running, mut client) = started(corrupt).await;
    let refused = (Code::DataLoss, "etcdserver: corrupt cluster".into());
    assert_eq!(error_of(client.range(old.clone()).await), refused);
    assert_eq!(error_of(client.range(range("a")).await), refused);
    let mut asked = MaintenanceClient::connect(running.url.clone()).await.expect("it listens");
    let alarms = asked.alarm(AlarmRequest::default()).await.expect("it knows").into_inner().alarms;
    assert_eq!(alarms, [AlarmMember { member_id: MEMBER, alarm: AlarmType::Corrupt.into() }]);
    let status = asked.status(StatusRequest::default()).await.expect("it knows").into_inner();
    assert_eq!(status.errors, [format!("memberID:{MEMBER} alarm:CORRUPT ")]);
    running.stop().await;
    let (running, mut client) =
        started(InjectedReplicaFaults { awaits_leader: true, ..InjectedReplicaFaults::default() })
            .await;
    let no_leader = (Code::Unavailable, "etcdserver: no leader".into());
    assert_eq!(error_of(client.range(old).await), no_leader);
    running.stop().await;
}
