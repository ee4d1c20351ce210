//! Tests the lease service through a gRPC client.

use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::lease_client::LeaseClient;
use quorate_etcd_api::proto::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseTimeToLiveRequest, PutRequest, RangeRequest,
};
use tonic::Code;

use crate::local::{InjectedReplicaFaults, TestServer};

/// Of two one-second leases, one is renewed and keeps its key; the other expires and loses its key.
#[tokio::test]
async fn key_is_deleted_when_its_lease_expires() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut keys = KvClient::connect(running.url.clone()).await.expect("it listens");
    let mut leases = LeaseClient::connect(running.url.clone()).await.expect("it listens");
    for id in [7, 8] {
        let granted = leases.lease_grant(LeaseGrantRequest { ttl: 0, id }).await;
        let granted = granted.expect("the number is free").into_inner();
        assert_eq!((granted.id, granted.ttl), (id, 1));
        let put = PutRequest { key: vec![id as u8], lease: id, ..PutRequest::default() };
        keys.put(put).await.expect("the lease is there");
    }
    let mut exists = true;
    while exists {
        let renewed = leases.lease_keep_alive(tokio_stream::once(LeaseKeepAliveRequest { id: 8 }));
        let mut renewed = renewed.await.expect("it is renewed").into_inner();
        let response = renewed.message().await.expect("it is answered").expect("there is one");
        assert_eq!((response.id, response.ttl), (8, 1));
        let range = RangeRequest { key: vec![7], ..RangeRequest::default() };
        exists = keys.range(range).await.expect("it is read").into_inner().count == 1;
    }
    let time = |id| LeaseTimeToLiveRequest { id, keys: true };
    let lives = leases.lease_time_to_live(time(8)).await.expect("it is told").into_inner();
    assert_eq!((lives.granted_ttl, lives.keys), (1, vec![vec![8]]));
    let ended = leases.lease_time_to_live(time(7)).await.expect("it is told").into_inner();
    assert_eq!((ended.ttl, ended.granted_ttl, ended.keys.len()), (-1, 0, 0));
    running.stop().await;
}

/// Every renewal on a stream gets a response, in order, even for a lease that does not exist.
#[tokio::test]
async fn keep_alive_responses_are_in_request_order() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut leases = LeaseClient::connect(running.url.clone()).await.expect("it listens");
    for id in (1..=500).step_by(2) {
        let grant = LeaseGrantRequest { ttl: 100, id };
        leases.lease_grant(grant).await.expect("the number is free");
    }
    let all = (1..=500).map(|id| LeaseKeepAliveRequest { id });
    let renewed = leases.lease_keep_alive(tokio_stream::iter(all)).await;
    let mut renewed = renewed.expect("they are renewed").into_inner();
    for id in 1..=500 {
        let response = renewed.message().await.expect("it is answered").expect("there is one");
        assert_eq!((response.id, response.ttl), (id, if id % 2 == 1 { 100 } else { 0 }));
    }
    assert!(renewed.message().await.expect("it ends well").is_none());
    running.stop().await;
}

#[tokio::test]
async fn invalid_grants_get_etcd_errors() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut leases = LeaseClient::connect(running.url.clone()).await.expect("it listens");
    leases.lease_grant(LeaseGrantRequest { ttl: 9, id: 3 }).await.expect("the number is free");
    for (ttl, code, text) in [
        (9, Code::FailedPrecondition, "etcdserver: lease already exists"),
        (9_000_000_001, Code::OutOfRange, "etcdserver: too large lease TTL"),
    ] {
        let refused = leases.lease_grant(LeaseGrantRequest { ttl, id: 3 }).await;
        let refused = refused.expect_err("it is refused");
        assert_eq!((refused.code(), refused.message()), (code, text));
    }
    let negative = leases.lease_grant(LeaseGrantRequest { ttl: 9, id: -1 }).await;
    assert_eq!(negative.expect("etcd takes it too").into_inner().id, -1);
    let drawn = leases.lease_grant(LeaseGrantRequest { ttl: 9, id: 0 }).await;
    assert!(drawn.expect("it is granted").into_inner().id > 0);
    running.stop().await;
}
