//! Tests the lock and election services through gRPC clients.

use std::time::Duration;

use quorate_etcd_api::Unavailable;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::lease_client::LeaseClient;
use quorate_etcd_api::proto::etcdserverpb::{LeaseGrantRequest, LeaseRevokeRequest, RangeRequest};
use quorate_etcd_api::proto::v3electionpb::election_client::ElectionClient;
use quorate_etcd_api::proto::v3electionpb::{
    CampaignRequest, LeaderRequest, ProclaimRequest, ResignRequest,
};
use quorate_etcd_api::proto::v3lockpb::lock_client::LockClient;
use quorate_etcd_api::proto::v3lockpb::{LockRequest, UnlockRequest};
use tokio::time::{sleep, timeout};
use tonic::Code;
use tonic::transport::Channel;

use crate::local::{InjectedReplicaFaults, TestServer};

async fn connect(running: &TestServer) -> Channel {
    let channel = Channel::from_shared(running.url.clone()).expect("it is a URL");
    channel.connect().await.expect("it listens")
}

async fn grant(channel: &Channel, id: i64) -> i64 {
    let grant = LeaseGrantRequest { ttl: 100, id };
    LeaseClient::new(channel.clone()).lease_grant(grant).await.expect("the number is free");
    id
}

async fn revoke(channel: &Channel, id: i64) {
    let revoke = LeaseRevokeRequest { id };
    LeaseClient::new(channel.clone()).lease_revoke(revoke).await.expect("it is there");
}

/// Returns the number of keys in the queue of the lock or election `name`: the holder and its
/// waiters.
async fn queue_length(channel: &Channel, name: &str) -> i64 {
    let (key, range_end) = (format!("{name}/").into(), format!("{name}0").into());
    let range = RangeRequest { key, range_end, count_only: true, ..RangeRequest::default() };
    KvClient::new(channel.clone()).range(range).await.expect("it is read").into_inner().count
}

/// Waits until the queue of the lock or election `name` has `length` keys.
async fn wait_for_queue_length(channel: &Channel, name: &str, length: i64) {
    while queue_length(channel, name).await != length {
        sleep(Duration::from_millis(5)).await;
    }
}

/// Client 1 holds the lock, and 2, 3 and 4 queue in that order. 2 cancels, and 3 gets an error when
/// its lease is revoked. When 1 unlocks, 4 acquires the lock.
#[tokio::test]
async fn lock_passes_to_the_first_remaining_waiter() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let channel = connect(&running).await;
    let lock = |lease| {
        let mut locks = LockClient::new(channel.clone());
        async move { locks.lock(LockRequest { name: "l".into(), lease }).await }
    };
    let held = lock(grant(&channel, 1).await).await.expect("nobody has it").into_inner().key;
    assert_eq!(held, b"l/1");
    let mut waiting = Vec::new();
    for lease in [2, 3, 4] {
        waiting.push(tokio::spawn(lock(grant(&channel, lease).await)));
        wait_for_queue_length(&channel, "l", lease).await;
    }
    waiting.remove(0).abort();
    wait_for_queue_length(&channel, "l", 3).await;
    revoke(&channel, 3).await;
    let lost = waiting.remove(0).await.expect("it ends").expect_err("its lease has ended");
    assert_eq!((lost.code(), lost.message()), (Code::Unknown, "mutex: session is expired"));
    assert!(!waiting[0].is_finished());
    for _ in 0..2 {
        let unlock = UnlockRequest { key: held.clone() };
        LockClient::new(channel.clone()).unlock(unlock).await.expect("it is let go");
    }
    let next = waiting.remove(0).await.expect("it ends").expect("it has the lock");
    assert_eq!(next.into_inner().key, b"l/4");
    running.stop().await;
}

/// A partitioned member sees no older key in the queue, but its state may be stale. It must not
/// grant the lock or leadership.
#[tokio::test]
async fn stale_member_grants_no_lock() {
    let stale = Some(Unavailable::TimedOut);
    let running = TestServer::start(InjectedReplicaFaults {
        barrier_error: stale,
        ..InjectedReplicaFaults::default()
    })
    .await;
    let channel = connect(&running).await;
    let lease = grant(&channel, 1).await;
    let mut locks = LockClient::new(channel.clone());
    let locked = locks.lock(LockRequest { name: "l".into(), lease }).await;
    let refused = locked.expect_err("it does not know");
    assert_eq!(refused.message(), "etcdserver: request timed out");
    let campaign = CampaignRequest { name: "l".into(), lease, value: Vec::new() };
    let led = ElectionClient::new(channel.clone()).campaign(campaign).await;
    assert_eq!(led.expect_err("it does not know").message(), "etcdserver: request timed out");
    while !running.store().is_empty() {
        // A rejected waiter's key must eventually be deleted.
        sleep(Duration::from_millis(5)).await;
    }
    running.stop().await;
}

#[tokio::test]
async fn lock_requires_an_existing_lease() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let channel = connect(&running).await;
    let mut locks = LockClient::new(channel.clone());
    let refused = locks.lock(LockRequest { name: "l".into(), lease: 9 }).await;
    let refused = refused.expect_err("there is no such lease");
    let text = "etcdserver: requested lease not found";
    assert_eq!((refused.code(), refused.message()), (Code::Unknown, text));
    // A client that supplies no lease is granted one.
    let held = locks.lock(LockRequest { name: "l".into(), lease: 0 }).await;
    assert!(held.expect("nobody has it").into_inner().key.starts_with(b"l/"));
    running.stop().await;
}

/// Candidate 1 leads and proclaims a new value; 2 takes over when 1 resigns. An observer sees every
/// leader and value.
#[tokio::test]
async fn observer_sees_each_leader_and_value() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let channel = connect(&running).await;
    let client = ElectionClient::new(channel.clone());
    let name = || b"e".to_vec();
    let campaign = |lease, value: &str| {
        let (mut client, value) = (client.clone(), value.into());
        async move { client.campaign(CampaignRequest { name: name(), lease, value }).await }
    };
    let nobody = client.clone().leader(LeaderRequest { name: name() }).await;
    assert_eq!(nobody.expect_err("nobody leads").message(), "election: no leader");
    let observed = client.clone().observe(LeaderRequest { name: name() }).await;
    let mut observed = observed.expect("it can be seen").into_inner();
    let first = campaign(grant(&channel, 1).await, "a").await.expect("nobody leads").into_inner();
    let first = first.leader.expect("it leads");
    assert_eq!((&first.key[..], first.rev, first.lease), (&b"e/1"[..], 2, 1));
    let second = tokio::spawn(campaign(grant(&channel, 2).await, "b"));
    let mut values = Vec::new();
    let mut observe = async || {
        let observed =
            timeout(Duration::from_secs(20), observed.message()).await.expect("it is seen");
        let kv = observed.expect("it is seen").expect("it goes on").kv.expect("somebody leads");
        values.push(String::from_utf8(kv.value).expect("it is text"));
    };
    observe().await;
    let proclaim = ProclaimRequest { leader: Some(first.clone()), value: b"c".into() };
    client.clone().proclaim(proclaim.clone()).await.expect("it leads");
    observe().await;
    wait_for_queue_length(&channel, "e", 2).await;
    let resign = ResignRequest { leader: Some(first) };
    client.clone().resign(resign).await.expect("it leads");
    let second = second.await.expect("it ends").expect("it leads now").into_inner();
    assert_eq!(second.leader.expect("it leads").key, b"e/2");
    observe().await;
    assert_eq!(values, ["a", "c", "b"]);
    let late = client.clone().proclaim(proclaim).await.expect_err("it leads no more");
    assert_eq!((late.code(), late.message()), (Code::Unknown, "election: not leader"));
    running.stop().await;
}
