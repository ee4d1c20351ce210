//! Differential test of auth against etcd: the same random requests from the same users.

use std::collections::BTreeMap;

use prost::Message;
use prost_reflect::{DynamicMessage, Value};
use quorate_mvcc::KeyRange;
use serde_json::{Value as Json, json};
use tonic::transport::Channel;

use crate::differential::{
    ComparedRequest, ComparedResponse, ComparedServerClient, random_request,
};
use crate::etcd::EtcdProcess;
use crate::grpc_reflection_client::{call, send};
use crate::local::{InjectedReplicaFaults, TestServer};
use crate::request_generator::RequestGenerator;

const USERS: [&str; 4] = ["root", "ann", "bob", "cyd"];
const ROLES: [&str; 4] = ["root", "r1", "r2", "r3"];
/// The permission ranges, in base64: a; aa to b; b to c; from b1 on; c to d; d to zzz. Their start
/// keys are distinct, because etcd 3.4 may otherwise list a permission twice.
const RANGES: [(&str, &str); 6] = [
    ("YQ==", ""),
    ("YWE=", "Yg=="),
    ("Yg==", "Yw=="),
    ("YjE=", "AA=="),
    ("Yw==", "ZA=="),
    ("ZA==", "enp6"),
];
const KINDS: [&str; 3] = ["READ", "WRITE", "READWRITE"];

/// The connection to one of the two compared servers (etcd or this implementation), with the auth
/// tokens that the server issued.
struct AuthTestClient {
    server: ComparedServerClient,
    channel: Channel,
    tokens: BTreeMap<&'static str, String>,
}

impl AuthTestClient {
    async fn connect(url: &str) -> Self {
        let channel = Channel::from_shared(url.to_owned()).expect("it is a URL");
        let channel = channel.connect().await.expect("it listens");
        let server = ComparedServerClient::connect(url).await.expect("it listens");
        Self { server, channel, tokens: BTreeMap::new() }
    }

    /// Sends an auth request and returns the response as text, without the server's identity or the
    /// token.
    async fn call_auth(&mut self, name: &str, request: &Json, by: Option<&'static str>) -> String {
        let call = call(name);
        let message = DynamicMessage::deserialize(call.input(), request).expect("it is one");
        let token = by.and_then(|name| self.tokens.get(name));
        let response =
            send(&self.channel, &call, message.encode_to_vec(), token.map(|t| &**t)).await;
        let mut response = match response {
            Ok(response) => response.expect("there is an answer"),
            Err(status) => return format!("{:?}: {}", status.code(), status.message()),
        };
        if let (Some(token), Some(name)) =
            (response.get_field_by_name("token"), request["name"].as_str())
        {
            let user = USERS.into_iter().find(|user| *user == name).expect("it is one of them");
            self.tokens.insert(user, token.as_str().expect("it is a word").into());
            response.clear_field_by_name("token");
        }
        if let Some(Value::Message(header)) = response.get_field_by_name_mut("header") {
            for field in ["cluster_id", "member_id", "raft_term"] {
                header.clear_field_by_name(field);
            }
        }
        serde_json::to_value(response).expect("it can be told").to_string()
    }

    async fn call_kv(
        &mut self,
        request: &ComparedRequest,
        by: Option<&'static str>,
    ) -> ComparedResponse {
        self.server.token = by.and_then(|name| self.tokens.get(name).cloned());
        self.server.send(request).await
    }
}

/// Generates a random auth request: the method name and its JSON message.
fn random_auth_request(generator: &mut RequestGenerator) -> (&'static str, Json) {
    let (user, role) = (USERS[generator.below(4)], ROLES[generator.below(4)]);
    let (key, end) = RANGES[generator.below(RANGES.len())];
    let kind = KINDS[generator.below(3)];
    match generator.below(100) {
        0..4 => ("UserAdd", json!({ "name": user, "password": user })),
        4..10 => ("UserGrantRole", json!({ "user": user, "role": role })),
        10 => ("Authenticate", json!({ "name": user, "password": "x" })),
        11..23 => ("UserGrantRole", json!({ "user": user, "role": role })),
        23..26 => ("UserAdd", json!({ "name": user, "password": user })),
        26 => ("UserAdd", json!({ "name": "", "password": user })),
        27 => ("UserAdd", json!({ "name": user, "options": { "noPassword": true } })),
        28 => ("UserDelete", json!({ "name": user })),
        29 => ("UserChangePassword", json!({ "name": user, "password": user })),
        30..42 => ("RoleAdd", json!({ "name": role })),
        42..46 => ("UserRevokeRole", json!({ "name": user, "role": role })),
        46..52 => ("RoleAdd", json!({ "name": role })),
        52..54 => ("RoleDelete", json!({ "role": role })),
        54..70 => {
            let permission = json!({ "permType": kind, "key": key, "rangeEnd": end });
            ("RoleGrantPermission", json!({ "name": role, "perm": permission }))
        }
        70..74 => ("RoleRevokePermission", json!({ "role": role, "key": key, "rangeEnd": end })),
        74..80 => ("UserGet", json!({ "name": user })),
        80..86 => ("RoleGet", json!({ "role": role })),
        86..90 => ("UserList", json!({})),
        90..94 => ("RoleList", json!({})),
        94 => ("AuthDisable", json!({})),
        _ => ("AuthEnable", json!({})),
    }
}

/// Returns whether the request contains an empty key range, not counting nested transactions.
/// Whether etcd permits such a request depends on the user's other permissions.
fn has_empty_range(request: &ComparedRequest) -> bool {
    use quorate_etcd_api::proto::etcdserverpb::request_op::Request;
    let none = |key: &[u8], end: &[u8]| KeyRange::from(key, end).is_empty();
    match request {
        ComparedRequest::Range(range) => none(&range.key, &range.range_end),
        ComparedRequest::Delete(delete) => none(&delete.key, &delete.range_end),
        ComparedRequest::Txn(txn) => {
            let mut operations = txn.success.iter().chain(&txn.failure);
            let compared = txn.compare.iter().any(|one| none(&one.key, &one.range_end));
            compared
                || operations.any(|one| match &one.request {
                    Some(Request::RequestRange(one)) => none(&one.key, &one.range_end),
                    Some(Request::RequestDeleteRange(one)) => none(&one.key, &one.range_end),
                    _ => false,
                })
        }
        _ => false,
    }
}

/// Chooses the user who sends a key or lease request, or `None` to skip it. This avoids the cases
/// in which etcd 3.4.23 is too permissive: it does not fully check transactions, who compacts, or
/// that a lease is granted or revoked by a user.
fn sender(
    request: &ComparedRequest,
    by: Option<&'static str>,
    ours: &AuthTestClient,
) -> Option<Option<&'static str>> {
    use quorate_etcd_api::proto::etcdserverpb::request_op::Request;
    let is_unchecked = |one: &quorate_etcd_api::proto::etcdserverpb::RequestOp| match &one.request {
        Some(Request::RequestPut(put)) => put.prev_kv || put.lease != 0,
        Some(Request::RequestTxn(_)) => true,
        _ => false,
    };
    let known = |by: &Option<&'static str>| by.is_some_and(|name| ours.tokens.contains_key(name));
    match request {
        request if has_empty_range(request) => Some(Some("root")),
        ComparedRequest::Txn(txn) if txn.success.iter().chain(&txn.failure).any(is_unchecked) => {
            Some(Some("root"))
        }
        ComparedRequest::Compact(_) => Some(Some("root")).filter(known),
        ComparedRequest::Txn(txn) if *txn == Default::default() => Some(by).filter(known),
        ComparedRequest::Grant(_) | ComparedRequest::Revoke(_) => Some(by).filter(known),
        ComparedRequest::Leases(_) | ComparedRequest::Lease(_) => None,
        _ => Some(by),
    }
}

/// The number of responses in the differential test with each outcome: an error text, "answered" or
/// "allowed".
type OutcomeCounts = BTreeMap<String, u32>;

/// Returns the requests that create the initial users, roles and permissions, and enable auth.
fn setup_requests() -> Vec<(&'static str, Json)> {
    let mut all = Vec::new();
    for (name, role) in USERS.into_iter().zip(ROLES) {
        all.push(("UserAdd", json!({ "name": name, "password": name })));
        all.push(("RoleAdd", json!({ "name": role })));
        all.push(("UserGrantRole", json!({ "user": name, "role": role })));
    }
    for ((key, end), role) in RANGES.into_iter().zip(ROLES.into_iter().cycle().skip(1)) {
        let permission = json!({ "permType": "READWRITE", "key": key, "rangeEnd": end });
        all.push(("RoleGrantPermission", json!({ "name": role, "perm": permission })));
    }
    all.push(("AuthEnable", json!({})));
    all
}

/// The state of a differential run: both servers, the request generator and the outcome counts.
struct AuthDifferentialRun<'s> {
    ours: &'s mut AuthTestClient,
    theirs: &'s mut AuthTestClient,
    generator: RequestGenerator,
    outcomes: OutcomeCounts,
    enabled: bool,
}

impl AuthDifferentialRun<'_> {
    async fn compare_auth(
        &mut self,
        (name, request): (&'static str, Json),
        by: Option<&'static str>,
    ) {
        // A login needs no token, but etcd rejects one that carries a stale token.
        let by = by.filter(|_| name != "Authenticate");
        let (ours, theirs) = (&mut *self.ours, &mut *self.theirs);
        let response =
            tokio::join!(ours.call_auth(name, &request, by), theirs.call_auth(name, &request, by));
        assert_eq!(response.0, response.1, "by {by:?}: {name} {request}");
        let refused =
            response.0.split_once(": etcdserver: ").map_or("answered", |(_, reason)| reason);
        self.record(refused, by);
        self.enabled = match (name, refused) {
            ("AuthEnable", "answered") => true,
            ("AuthDisable", "answered") => false,
            _ => self.enabled,
        };
    }

    async fn compare_kv(&mut self, by: Option<&'static str>) {
        let request = random_request(&mut self.generator);
        let sender = if self.enabled { sender(&request, by, self.ours) } else { Some(None) };
        let Some(by) = sender.filter(|_| !self.theirs.server.is_cached(&request)) else { return };
        let (ours, theirs) = (&mut *self.ours, &mut *self.theirs);
        let mut response = tokio::join!(ours.call_kv(&request, by), theirs.call_kv(&request, by));
        assert_eq!(response.0, response.1, "by {by:?}: {request:#?}");
        match &response.0 {
            ComparedResponse::Refused(_, reason) => self.record(reason, by),
            _ if self.enabled => self.record("allowed", by),
            _ => {}
        }
        self.generator.revision = self.generator.revision.max(response.0.revision());
        if let (ComparedRequest::Compact(request), ComparedResponse::Compact(_)) =
            (&request, &response.0)
        {
            self.generator.compacted = request.revision;
        }
    }

    /// Counts an outcome. After "invalid auth token", drops the user's tokens so that it logs in
    /// again.
    fn record(&mut self, response: &str, by: Option<&'static str>) {
        *self.outcomes.entry(response.into()).or_default() += 1;
        if let Some(name) = by.filter(|_| response.ends_with("invalid auth token")) {
            self.ours.tokens.remove(name);
            self.theirs.tokens.remove(name);
        }
    }
}

async fn compare(
    ours: &mut AuthTestClient,
    theirs: &mut AuthTestClient,
    seed: u64,
    requests: u32,
) -> OutcomeCounts {
    let (mut generator, outcomes) = (RequestGenerator::new(seed), OutcomeCounts::new());
    generator.leases = true;
    let mut all = AuthDifferentialRun { ours, theirs, generator, outcomes, enabled: false };
    for request in setup_requests() {
        all.compare_auth(request, None).await;
    }
    for _ in 0..requests {
        // A user without a token is anonymous. With auth disabled, etcd 3.4 rejects any token.
        let by =
            [None, Some("root"), Some("ann"), Some("bob"), Some("cyd")][all.generator.below(5)];
        let by = by.filter(|_| all.enabled);
        let unknown = by.filter(|name| !all.ours.tokens.contains_key(name));
        if let Some(name) = unknown.filter(|_| all.generator.odds(15)) {
            all.compare_auth(("Authenticate", json!({ "name": name, "password": name })), None)
                .await;
        }
        if all.generator.odds(20) {
            let request = random_auth_request(&mut all.generator);
            all.compare_auth(request, by).await;
        } else {
            all.compare_kv(by).await;
        }
    }
    all.outcomes
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd"]
async fn users_are_answered_as_by_etcd() {
    let etcd = EtcdProcess::start().await.expect("etcd is installed");
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let (mut ours, mut theirs) =
        (AuthTestClient::connect(&running.url).await, AuthTestClient::connect(&etcd.url).await);
    let outcomes = compare(&mut ours, &mut theirs, 1, 1_500).await;
    for kind in ["allowed", "etcdserver: permission denied", "permission denied", "answered"] {
        assert!(outcomes.get(kind).is_some_and(|count| *count > 50), "{kind}: {outcomes:#?}");
    }
    running.stop().await;
}
