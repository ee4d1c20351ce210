//! Tests authentication and access control across all gRPC methods.

use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb as pb;
use quorate_etcd_api::proto::etcdserverpb::watch_client::WatchClient;
use quorate_etcd_api::proto::etcdserverpb::watch_request::RequestUnion;
use quorate_mvcc::Store;
use serde_json::{Value as Json, json};
use tokio::time::timeout;
use tokio_stream::StreamExt;
use tonic::transport::Channel;
use tonic::{Code, Request, Status, Streaming};

use crate::grpc_reflection_client::{self, call, filled, send};
use crate::local::{InjectedReplicaFaults, TestServer};

/// The methods that need no credentials: clients need them before logging in, and they reveal no
/// stored data.
const PUBLIC_METHODS: [&str; 4] = ["Authenticate", "MemberList", "Status", "Check"];

/// Calls the gRPC method `name` with a request given as JSON, and returns the response as JSON.
async fn call_json(
    channel: &Channel,
    name: &str,
    message: Json,
    token: Option<&str>,
) -> Result<Json, Status> {
    let call = call(name);
    let message = prost_reflect::DynamicMessage::deserialize(call.input(), message);
    let message = prost::Message::encode_to_vec(&message.expect("it is one of the call"));
    let answer = send(channel, &call, message, token).await?.expect("there is an answer");
    Ok(serde_json::to_value(answer).expect("it can be told"))
}

/// Logs in and returns the token. Each test user's password equals its name.
async fn log_in(channel: &Channel, name: &str) -> String {
    let request = json!({ "name": name, "password": name });
    let response =
        call_json(channel, "Authenticate", request, None).await.expect("it is the password");
    response["token"].as_str().expect("there is a token").into()
}

/// Starts a server with auth enabled and two users, root and ann. Ann may read and write `[a, b)`.
async fn with_users() -> (TestServer, Channel) {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let channel = Channel::from_shared(running.url.clone()).expect("it is a URL");
    let channel = channel.connect().await.expect("it listens");
    let permission = json!({ "permType": "READWRITE", "key": "YQ==", "rangeEnd": "Yg==" });
    for (name, message) in [
        ("Put", json!({ "key": "aw==", "value": "c2VjcmV0" })),
        ("LeaseGrant", json!({ "ID": 7, "TTL": 100 })),
        ("UserAdd", json!({ "name": "root", "password": "root" })),
        ("UserAdd", json!({ "name": "ann", "password": "ann" })),
        ("UserGrantRole", json!({ "user": "root", "role": "root" })),
        ("RoleAdd", json!({ "name": "r" })),
        ("RoleGrantPermission", json!({ "name": "r", "perm": permission })),
        ("UserGrantRole", json!({ "user": "ann", "role": "r" })),
        ("AuthEnable", json!({})),
    ] {
        call_json(&channel, name, message, None).await.expect("nobody has to be a user yet");
    }
    (running, channel)
}

/// Calls every method once. Returns each method's name with its outcome: the error text, a watch's
/// cancel reason, "answered" or "nothing".
async fn all_calls(channel: &Channel, token: Option<&str>) -> Vec<(String, String)> {
    let mut all = Vec::new();
    for call in grpc_reflection_client::calls() {
        let request = send(channel, &call, filled(&call, "k"), token);
        let response = match timeout(Duration::from_secs(5), request).await {
            Ok(Err(status)) => status.message().to_string(),
            Ok(Ok(answer)) => {
                let response = serde_json::to_value(answer).expect("it can be told");
                response["cancelReason"].as_str().unwrap_or("answered").into()
            }
            Err(_) => "nothing".into(),
        };
        all.push((call.name().into(), response));
    }
    all
}

/// Returns the store's whole state as bytes: keys, leases, users and sessions.
fn serialised(store: &Store) -> Vec<u8> {
    store.save()
}

/// With auth enabled, every non-public gRPC method rejects a missing or unknown token, and the
/// store stays unchanged.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_credentials_nothing_is_read_or_written() {
    let (running, channel) = with_users().await;
    let before = serialised(&running.store());
    for (token, reason) in [(None, "user name is empty"), (Some("x.1"), "invalid auth token")] {
        let responses = all_calls(&channel, token).await;
        assert!(responses.len() > 45, "{responses:?}");
        for (name, response) in responses {
            assert!(
                PUBLIC_METHODS.contains(&&*name) || response.ends_with(reason),
                "{name}: {response}"
            );
        }
    }
    assert!(serialised(&running.store()) == before, "something was written");
    running.stop().await;
}

/// A user without the role root can call few methods, and only on its own keys.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ordinary_user_is_limited_to_its_permissions() {
    let (running, channel) = with_users().await;
    let ann = log_in(&channel, "ann").await;
    let responses = all_calls(&channel, Some(&ann)).await;
    let denied = |response: &str| response.ends_with("permission denied");
    let mut allowed: Vec<&str> = responses
        .iter()
        .filter(|(_, response)| !denied(response))
        .map(|(name, _)| &**name)
        .collect();
    allowed.retain(|name| !PUBLIC_METHODS.contains(name));
    let leases = ["LeaseGrant", "LeaseRevoke", "LeaseKeepAlive", "LeaseTimeToLive", "LeaseLeases"];
    assert_eq!(allowed, [&leases[..], &["Alarm"]].concat());
    // She may list alarms, but not change them.
    for action in ["ACTIVATE", "DEACTIVATE"] {
        let request = json!({ "action": action, "alarm": "NOSPACE" });
        let refused = call_json(&channel, "Alarm", request, Some(&ann)).await.expect_err(action);
        assert!(format!("{refused:?}").contains("permission denied"), "{refused:?}");
    }
    // She may access her own keys, account and role.
    for (name, message) in [
        ("Put", json!({ "key": "YQ==" })),
        ("Range", json!({ "key": "YQ==", "rangeEnd": "Yg==" })),
        ("UserGet", json!({ "name": "ann" })),
        ("RoleGet", json!({ "role": "r" })),
        ("Lock", json!({ "name": "YQ==" })),
    ] {
        call_json(&channel, name, message, Some(&ann)).await.expect(name);
    }
    // An unbounded range that starts in her keys is denied. etcd 3.4 checks only its first key.
    let from_a = json!({ "createRequest": { "key": "YQ==", "rangeEnd": "AA==" } });
    let response =
        call_json(&channel, "Watch", from_a, Some(&ann)).await.expect("the stream is taken");
    assert!(response["cancelReason"].as_str().is_some_and(denied), "{response}");
    running.stop().await;
}

async fn watch(channel: &Channel, token: &str) -> Streaming<pb::WatchResponse> {
    let create = pb::WatchCreateRequest {
        key: b"a".into(),
        range_end: b"b".into(),
        ..pb::WatchCreateRequest::default()
    };
    let request = pb::WatchRequest { request_union: Some(RequestUnion::CreateRequest(create)) };
    let requests = tokio_stream::once(request).chain(tokio_stream::pending());
    let mut request = Request::new(requests);
    request.metadata_mut().insert("token", token.parse().expect("it is a word"));
    let responses = WatchClient::new(channel.clone()).watch(request).await.expect("it is taken");
    let mut responses = responses.into_inner();
    let created = responses.message().await.expect("it is told").expect("it goes on");
    assert!(created.created && !created.canceled, "{created:?}");
    responses
}

/// When ann's password changes, her watch is cancelled with a reason and gets no further event, not
/// even an immediate one. The same happens when root revokes her role.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watch_is_cancelled_when_permission_is_lost() {
    let (running, channel) = with_users().await;
    let root = log_in(&channel, "root").await;
    let change = json!({ "name": "ann", "password": "ann" });
    let revoke = json!({ "name": "ann", "role": "r" });
    for (name, change, reason) in [
        (
            "UserChangePassword",
            change,
            "code = Unauthenticated desc = etcdserver: invalid auth token",
        ),
        ("UserRevokeRole", revoke, "code = PermissionDenied desc = etcdserver: permission denied"),
    ] {
        let ann = log_in(&channel, "ann").await;
        let mut watch = watch(&channel, &ann).await;
        let put = || call_json(&channel, "Put", json!({ "key": "YQ==" }), Some(&root));
        put().await.expect("root may do everything");
        let response = watch.message().await.expect("it is told").expect("it goes on");
        assert_eq!(response.events.len(), 1, "{response:?}");
        call_json(&channel, name, change, Some(&root)).await.expect("root may do everything");
        put().await.expect("root may do everything");
        let ended = watch.message().await.expect("it is told").expect("it goes on");
        assert!(ended.canceled && ended.events.is_empty(), "{ended:?}");
        assert_eq!(ended.cancel_reason, format!("rpc error: {reason}"));
    }
    running.stop().await;
}

/// An auth token works until its user's password changes. With auth disabled, tokens are ignored.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn token_is_valid_until_the_password_changes() {
    let (running, channel) = with_users().await;
    let (ann, root) = (log_in(&channel, "ann").await, log_in(&channel, "root").await);
    let read = |token| call_json(&channel, "Range", json!({ "key": "YQ==" }), token);
    assert!(read(Some(&ann)).await.is_ok());
    for (name, password) in [("ann", "x"), ("nobody", "x"), ("ann", "")] {
        let request = json!({ "name": name, "password": password });
        let refused =
            call_json(&channel, "Authenticate", request, None).await.expect_err("it is another");
        let text = "etcdserver: authentication failed, invalid user ID or password";
        assert_eq!((refused.code(), refused.message()), (Code::InvalidArgument, text));
    }
    let change = json!({ "name": "ann", "password": "new" });
    call_json(&channel, "UserChangePassword", change, Some(&root)).await.expect("root may");
    let refused = read(Some(&ann)).await.expect_err("the password is another");
    assert_eq!(refused.code(), Code::Unauthenticated);
    call_json(&channel, "AuthDisable", json!({}), Some(&root)).await.expect("root may");
    for token in [Some(&*ann), Some(&*root), None] {
        assert!(read(token).await.is_ok());
    }
    running.stop().await;
}
