//! Tests the server's options, and the RPCs and fields that etcd added after 3.4.

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use quorate_etcd_api::proto::etcdserverpb as pb;
use quorate_etcd_api::proto::etcdserverpb::auth_client::AuthClient;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_etcd_api::proto::etcdserverpb::request_op::Request;
use quorate_etcd_api::{Listener, Options, Retention};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use tonic::Code;

use crate::differential::ComparedServerClient;
use crate::etcd::EtcdProcess;
use crate::http::get_at;
use crate::local::{InjectedReplicaFaults, TestServer};

/// The time after which a test gives up.
const TEST_TIMEOUT: Duration = Duration::from_secs(60);

async fn until(holds: impl AsyncFn() -> bool) {
    let waits = async {
        while !holds().await {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(TEST_TIMEOUT, waits).await.expect("it comes to hold");
}

async fn connect(url: &str) -> TcpStream {
    TcpStream::connect(url.trim_start_matches("http://")).await.expect("it listens")
}

async fn is_closed(mut stream: TcpStream) -> bool {
    timeout(TEST_TIMEOUT, stream.read_to_end(&mut Vec::new())).await.is_ok()
}

fn put(key: usize, bytes: usize) -> pb::PutRequest {
    pb::PutRequest { key: key.to_string().into(), value: vec![1; bytes], ..Default::default() }
}

/// Returns a transaction with `outer` puts and a nested transaction with `inner` puts.
fn txn(outer: usize, inner: usize) -> pb::TxnRequest {
    let of = |all: Vec<Request>| pb::TxnRequest {
        success: all.into_iter().map(|one| pb::RequestOp { request: Some(one) }).collect(),
        ..Default::default()
    };
    let puts = |keys: std::ops::Range<usize>| keys.map(|key| Request::RequestPut(put(key, 0)));
    let nested = Request::RequestTxn(of(puts(outer..outer + inner).collect()));
    of(puts(0..outer).chain([nested]).collect())
}

#[tokio::test]
async fn the_limits_of_requests_can_be_set() {
    let options = Options { max_request_bytes: 5 << 20, max_txn_ops: 300, ..Options::default() };
    let running = TestServer::start_with(options, Vec::new()).await;
    let mut client = KvClient::connect(running.url.clone()).await.expect("it listens");
    client.put(put(0, 9 << 19)).await.expect("it fits");
    let refused = client.put(put(0, 5 << 20)).await.expect_err("it does not fit");
    assert_eq!(refused.message(), "etcdserver: request is too large");
    client.txn(txn(149, 150)).await.expect("it fits");
    let refused = client.txn(txn(149, 151)).await.expect_err("it does not fit");
    assert_eq!(refused.message(), "etcdserver: too many operations in txn request");
    running.stop().await;
}

#[tokio::test]
async fn too_many_clients_are_refused_and_probes_are_not() {
    let port = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let monitoring = format!("http://{}", port.local_addr().expect("it is bound"));
    let options =
        Options { max_connections: 2, client_timeout: 10 * TEST_TIMEOUT, ..Options::default() };
    let running = TestServer::start_with(options, vec![Listener::monitoring(port)]).await;
    let mut first = ComparedServerClient::connect(&running.url).await.expect("it listens");
    let second = connect(&running.url).await;
    assert!(is_closed(connect(&running.url).await).await);
    assert_eq!(first.revision().await, 1);
    for (path, code) in [("/readyz", "200"), ("/metrics", "200"), ("/v3/kv/range", "404")] {
        assert!(get_at(&monitoring, path).await.0.contains(code), "{path}");
    }
    let mut client = KvClient::connect(monitoring).await.expect("it listens");
    assert_eq!(client.put(put(0, 0)).await.expect_err("it is refused").code(), Code::Unimplemented);
    drop(second);
    until(async || match ComparedServerClient::connect(&running.url).await {
        Ok(mut client) => client.revision().await == 1,
        Err(_) => false,
    })
    .await;
    running.stop().await;
}

/// The server closes the connection of a client that stalls: one that sends nothing, a partial
/// HTTP/2 preface, a partial header, or no reply to a ping.
#[tokio::test]
async fn silent_connections_are_closed() {
    let options = Options { client_timeout: Duration::from_millis(100), ..Options::default() };
    let running = TestServer::start_with(options, Vec::new()).await;
    let http2 = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
    for sent in [&b""[..], b"PRI * ", b"GET /health HTTP/1.1\r\nHo", http2] {
        let mut stream = connect(&running.url).await;
        stream.write_all(sent).await.expect("it reads");
        assert!(is_closed(stream).await, "{sent:?}");
    }
    running.stop().await;
}

/// Adds the root user, sets its password by hash, and enables auth.
async fn enable_auth(url: &str) -> AuthClient<tonic::transport::Channel> {
    let mut auth = AuthClient::connect(url.to_owned()).await.expect("it listens");
    let name = || String::from("root");
    let add = pb::AuthUserAddRequest { name: name(), password: "old".into(), ..Default::default() };
    auth.user_add(add).await.expect("it is added");
    let hashed_password = BASE64_STANDARD.encode(bcrypt::hash("new", 4).expect("it is hashed"));
    let change =
        pb::AuthUserChangePasswordRequest { name: name(), hashed_password, ..Default::default() };
    auth.user_change_password(change).await.expect("it is changed");
    let grant = pb::AuthUserGrantRoleRequest { user: name(), role: name() };
    auth.user_grant_role(grant).await.expect("it is granted");
    assert!(
        !auth.auth_status(pb::AuthStatusRequest {}).await.expect("it is told").get_ref().enabled
    );
    auth.auth_enable(pb::AuthEnableRequest {}).await.expect("there is root");
    auth
}

async fn log_in<T>(
    auth: &mut AuthClient<tonic::transport::Channel>,
    message: T,
) -> tonic::Request<T> {
    let login = pb::AuthenticateRequest { name: "root".into(), password: "new".into() };
    let token = auth.authenticate(login).await.expect("the password fits").into_inner().token;
    let mut request = tonic::Request::new(message);
    request.metadata_mut().insert("token", token.parse().expect("it is a word"));
    request
}

#[tokio::test]
async fn auto_compaction_works_with_auth_enabled() {
    let retention = Some(Retention::Period(Duration::from_millis(20)));
    let running =
        TestServer::start_with(Options { retention, ..Options::default() }, Vec::new()).await;
    let mut auth = enable_auth(&running.url).await;
    let mut client = KvClient::connect(running.url.clone()).await.expect("it listens");
    client.put(log_in(&mut auth, put(0, 0)).await).await.expect("root may");
    until(async || running.store().compacted() == Some(2)).await;
    running.stop().await;
}

/// Returns the server's errors for the RPCs that etcd 3.5 added or changed.
async fn newer_calls(url: &str) -> Vec<String> {
    let describe = |status: tonic::Status| format!("{:?}: {}", status.code(), status.message());
    let mut all = Vec::new();
    let mut member = MaintenanceClient::connect(url.to_owned()).await.expect("it listens");
    for (action, version) in [(0, "x"), (0, "3.2"), (1, "3.9.0"), (2, "")] {
        let message = pb::DowngradeRequest { action, version: version.into() };
        all.push(describe(member.downgrade(message).await.expect_err("it is refused")));
    }
    let mut keys = KvClient::connect(url.to_owned()).await.expect("it listens");
    keys.txn(txn(63, 64)).await.expect("it fits");
    all.push(describe(keys.txn(txn(64, 64)).await.expect_err("it does not fit")));
    let mut auth = enable_auth(url).await;
    all.push(describe(
        auth.auth_status(pb::AuthStatusRequest {}).await.expect_err("it needs root"),
    ));
    let message = log_in(&mut auth, pb::AuthStatusRequest {}).await;
    assert!(auth.auth_status(message).await.expect("root may").get_ref().enabled);
    all
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn newer_calls_are_answered_as_by_etcd() {
    let etcd = EtcdProcess::start().await.expect("etcd is installed");
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    assert_eq!(newer_calls(&running.url).await, newer_calls(&etcd.url).await);
    running.stop().await;
}

#[tokio::test]
async fn client_supplied_hash_must_be_bcrypt_of_bounded_cost() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut auth = AuthClient::connect(running.url.clone()).await.expect("it listens");
    let hash = bcrypt::hash("x", 4).expect("it is hashed");
    for (hash, is_accepted) in
        [("x".into(), false), (hash.replace("$04$", "$31$"), false), (hash, true)]
    {
        let hashed_password = BASE64_STANDARD.encode(hash);
        let add =
            pb::AuthUserAddRequest { name: "ann".into(), hashed_password, ..Default::default() };
        assert_eq!(auth.user_add(add).await.is_ok(), is_accepted);
    }
    running.stop().await;
}

#[tokio::test]
async fn the_fields_of_3_6_are_filled() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut member = MaintenanceClient::connect(running.url.clone()).await.expect("it listens");
    let status = member.status(pb::StatusRequest {}).await.expect("it is told").into_inner();
    assert_eq!((&*status.storage_version, status.db_size_quota), ("3.5.0", 2 << 30));
    assert_eq!(status.downgrade_info, Some(pb::DowngradeInfo::default()));
    let hash = member.hash_kv(pb::HashKvRequest { revision: 0 }).await.expect("it is told");
    assert_eq!(hash.get_ref().hash_revision, 1);
    let mut parts = member.snapshot(pb::SnapshotRequest {}).await.expect("it is sent").into_inner();
    while let Some(part) = parts.message().await.expect("it is sent") {
        assert_eq!(part.version, "3.5.0");
    }
    running.stop().await;
}
