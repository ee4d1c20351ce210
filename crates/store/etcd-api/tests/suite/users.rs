//! Users, and what they can ask for.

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

use crate::local::{Running, Trouble};
use crate::raw::{self, call, filled, send};

/// They are answered without a user: a client needs them before it logs in, and they tell nothing
/// of what is stored.
const OPEN: [&str; 4] = ["Authenticate", "MemberList", "Status", "Check"];

/// A call with a message in JSON.
async fn ask(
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

/// Who has which password is told by the name.
async fn log_in(channel: &Channel, name: &str) -> String {
    let asked = json!({ "name": name, "password": name });
    let said = ask(channel, "Authenticate", asked, None).await.expect("it is the password");
    said["token"].as_str().expect("there is a token").into()
}

/// A server with the users root and ann, who can read and write the keys from a on below b.
async fn with_users() -> (Running, Channel) {
    let running = Running::start(Trouble::default()).await;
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
        ask(&channel, name, message, None).await.expect("nobody has to be a user yet");
    }
    (running, channel)
}

/// What is answered to one message of every call, by the name of the call: the text of the error,
/// or the reason for which a watch is refused.
async fn all_calls(channel: &Channel, token: Option<&str>) -> Vec<(String, String)> {
    let mut all = Vec::new();
    for call in raw::calls() {
        let asked = send(channel, &call, filled(&call, "k"), token);
        let said = match timeout(Duration::from_secs(5), asked).await {
            Ok(Err(status)) => status.message().to_string(),
            Ok(Ok(answer)) => {
                let said = serde_json::to_value(answer).expect("it can be told");
                said["cancelReason"].as_str().unwrap_or("answered").into()
            }
            Err(_) => "nothing".into(),
        };
        all.push((call.name().into(), said));
    }
    all
}

/// The keys, leases and users, and who is logged in.
fn kept(store: &Store) -> Vec<u8> {
    store.save()
}

/// With a token that is nobody's it is the same.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_credentials_nothing_is_read_or_written() {
    let (running, channel) = with_users().await;
    let before = kept(&running.store());
    for (token, why) in [(None, "user name is empty"), (Some("x.1"), "invalid auth token")] {
        let answers = all_calls(&channel, token).await;
        assert!(answers.len() > 45, "{answers:?}");
        for (name, said) in answers {
            assert!(OPEN.contains(&&*name) || said.ends_with(why), "{name}: {said}");
        }
    }
    assert!(kept(&running.store()) == before, "something was written");
    running.stop().await;
}

/// A user without the role root can ask for little, and only for its own keys.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_user_gets_no_more_than_it_may() {
    let (running, channel) = with_users().await;
    let ann = log_in(&channel, "ann").await;
    let answers = all_calls(&channel, Some(&ann)).await;
    let denied = |said: &str| said.ends_with("permission denied");
    let mut allowed: Vec<&str> =
        answers.iter().filter(|(_, said)| !denied(said)).map(|(name, _)| &**name).collect();
    allowed.retain(|name| !OPEN.contains(name));
    let leases = ["LeaseGrant", "LeaseRevoke", "LeaseKeepAlive", "LeaseTimeToLive", "LeaseLeases"];
    assert_eq!(allowed, [&leases[..], &["Alarm"]].concat());
    // She may list alarms, and no more.
    for action in ["ACTIVATE", "DEACTIVATE"] {
        let asked = json!({ "action": action, "alarm": "NOSPACE" });
        let refused = ask(&channel, "Alarm", asked, Some(&ann)).await.expect_err(action);
        assert!(format!("{refused:?}").contains("permission denied"), "{refused:?}");
    }
    // Her own keys, herself and her own role.
    for (name, message) in [
        ("Put", json!({ "key": "YQ==" })),
        ("Range", json!({ "key": "YQ==", "rangeEnd": "Yg==" })),
        ("UserGet", json!({ "name": "ann" })),
        ("RoleGet", json!({ "role": "r" })),
        ("Lock", json!({ "name": "YQ==" })),
    ] {
        ask(&channel, name, message, Some(&ann)).await.expect(name);
    }
    // All keys from hers on: etcd 3.4 looks at the first alone.
    let from_a = json!({ "createRequest": { "key": "YQ==", "rangeEnd": "AA==" } });
    let said = ask(&channel, "Watch", from_a, Some(&ann)).await.expect("the stream is taken");
    assert!(said["cancelReason"].as_str().is_some_and(denied), "{said}");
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
    let answers = WatchClient::new(channel.clone()).watch(request).await.expect("it is taken");
    let mut answers = answers.into_inner();
    let created = answers.message().await.expect("it is told").expect("it goes on");
    assert!(created.created && !created.canceled, "{created:?}");
    answers
}

/// ann watches her keys. Her password is changed: she is told nothing more, not even what is
/// written at once, but why. With the new one she watches again, until root takes her role away.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_watch_ends_with_the_right_to_it() {
    let (running, channel) = with_users().await;
    let root = log_in(&channel, "root").await;
    let change = json!({ "name": "ann", "password": "ann" });
    let revoke = json!({ "name": "ann", "role": "r" });
    for (name, change, why) in [
        (
            "UserChangePassword",
            change,
            "code = Unauthenticated desc = etcdserver: invalid auth token",
        ),
        ("UserRevokeRole", revoke, "code = PermissionDenied desc = etcdserver: permission denied"),
    ] {
        let ann = log_in(&channel, "ann").await;
        let mut watch = watch(&channel, &ann).await;
        let put = || ask(&channel, "Put", json!({ "key": "YQ==" }), Some(&root));
        put().await.expect("root may do everything");
        let told = watch.message().await.expect("it is told").expect("it goes on");
        assert_eq!(told.events.len(), 1, "{told:?}");
        ask(&channel, name, change, Some(&root)).await.expect("root may do everything");
        put().await.expect("root may do everything");
        let ended = watch.message().await.expect("it is told").expect("it goes on");
        assert!(ended.canceled && ended.events.is_empty(), "{ended:?}");
        assert_eq!(ended.cancel_reason, format!("rpc error: {why}"));
    }
    running.stop().await;
}

/// A token lasts until the password changes; without users it is not looked at.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_is_good_as_long_as_the_password() {
    let (running, channel) = with_users().await;
    let (ann, root) = (log_in(&channel, "ann").await, log_in(&channel, "root").await);
    let read = |token| ask(&channel, "Range", json!({ "key": "YQ==" }), token);
    assert!(read(Some(&ann)).await.is_ok());
    for (name, password) in [("ann", "x"), ("nobody", "x"), ("ann", "")] {
        let asked = json!({ "name": name, "password": password });
        let refused = ask(&channel, "Authenticate", asked, None).await.expect_err("it is another");
        let text = "etcdserver: authentication failed, invalid user ID or password";
        assert_eq!((refused.code(), refused.message()), (Code::InvalidArgument, text));
    }
    let change = json!({ "name": "ann", "password": "new" });
    ask(&channel, "UserChangePassword", change, Some(&root)).await.expect("root may");
    let refused = read(Some(&ann)).await.expect_err("the password is another");
    assert_eq!(refused.code(), Code::Unauthenticated);
    ask(&channel, "AuthDisable", json!({}), Some(&root)).await.expect("root may");
    for token in [Some(&*ann), Some(&*root), None] {
        assert!(read(token).await.is_ok());
    }
    running.stop().await;
}
