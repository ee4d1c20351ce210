//! Users beside those of etcd: the same random requests, by the same users.

use std::collections::BTreeMap;

use prost::Message;
use prost_reflect::{DynamicMessage, Value};
use quorate_mvcc::Wanted;
use serde_json::{Value as Json, json};
use tonic::transport::Channel;

use crate::beside::{Answer, Asked, Server, next};
use crate::draw::Draw;
use crate::etcd::Etcd;
use crate::local::{Running, Trouble};
use crate::raw::{call, send};

const USERS: [&str; 4] = ["root", "ann", "bob", "cyd"];
const ROLES: [&str; 4] = ["root", "r1", "r2", "r3"];
/// In base64: a; aa to b; b to c; from b1 on; c to d; d to zzz. Each key begins one range: where
/// two begin, etcd 3.4 may have a permission twice.
const RANGES: [(&str, &str); 6] = [
    ("YQ==", ""),
    ("YWE=", "Yg=="),
    ("Yg==", "Yw=="),
    ("YjE=", "AA=="),
    ("Yw==", "ZA=="),
    ("ZA==", "enp6"),
];
const KINDS: [&str; 3] = ["READ", "WRITE", "READWRITE"];

/// One of the two, with the tokens that it gave.
struct Side {
    server: Server,
    channel: Channel,
    tokens: BTreeMap<&'static str, String>,
}

impl Side {
    async fn connect(url: &str) -> Self {
        let channel = Channel::from_shared(url.to_owned()).expect("it is a URL");
        let channel = channel.connect().await.expect("it listens");
        let server = Server::connect(url).await.expect("it listens");
        Self { server, channel, tokens: BTreeMap::new() }
    }

    /// What is answered to a request about users, without who answers.
    async fn users(&mut self, name: &str, asked: &Json, by: Option<&'static str>) -> String {
        let call = call(name);
        let message = DynamicMessage::deserialize(call.input(), asked).expect("it is one");
        let token = by.and_then(|name| self.tokens.get(name));
        let said = send(&self.channel, &call, message.encode_to_vec(), token.map(|t| &**t)).await;
        let mut said = match said {
            Ok(said) => said.expect("there is an answer"),
            Err(status) => return format!("{:?}: {}", status.code(), status.message()),
        };
        if let (Some(token), Some(name)) = (said.get_field_by_name("token"), asked["name"].as_str())
        {
            let user = USERS.into_iter().find(|user| *user == name).expect("it is one of them");
            self.tokens.insert(user, token.as_str().expect("it is a word").into());
            said.clear_field_by_name("token");
        }
        if let Some(Value::Message(header)) = said.get_field_by_name_mut("header") {
            for who in ["cluster_id", "member_id", "raft_term"] {
                header.clear_field_by_name(who);
            }
        }
        serde_json::to_value(said).expect("it can be told").to_string()
    }

    async fn keys(&mut self, asked: &Asked, by: Option<&'static str>) -> Answer {
        self.server.token = by.and_then(|name| self.tokens.get(name).cloned());
        self.server.ask(asked).await
    }
}

/// The next request about users.
fn about_users(draw: &mut Draw) -> (&'static str, Json) {
    let (user, role) = (USERS[draw.below(4)], ROLES[draw.below(4)]);
    let (key, end) = RANGES[draw.below(RANGES.len())];
    let kind = KINDS[draw.below(3)];
    match draw.below(100) {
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

/// True if no key can be meant by some part of a request. Whether a user may ask for that depends
/// on what else it may, in etcd.
fn means_nothing(asked: &Asked) -> bool {
    use quorate_etcd_api::proto::etcdserverpb::request_op::Request;
    let none = |key: &[u8], end: &[u8]| Wanted::from(key, end).is_empty();
    match asked {
        Asked::Range(range) => none(&range.key, &range.range_end),
        Asked::Delete(delete) => none(&delete.key, &delete.range_end),
        Asked::Txn(txn) => {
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

/// The user who asks for something about keys or leases; nothing if etcd 3.4.23 lets anybody do
/// more there than it should: it does not look at what hides in a transaction, at who compacts, nor
/// whether somebody who has a lease granted or ended is a user.
fn sender(asked: &Asked, by: Option<&'static str>, ours: &Side) -> Option<Option<&'static str>> {
    use quorate_etcd_api::proto::etcdserverpb::request_op::Request;
    let hides = |one: &quorate_etcd_api::proto::etcdserverpb::RequestOp| match &one.request {
        Some(Request::RequestPut(put)) => put.prev_kv || put.lease != 0,
        Some(Request::RequestTxn(_)) => true,
        _ => false,
    };
    let known = |by: &Option<&'static str>| by.is_some_and(|name| ours.tokens.contains_key(name));
    match asked {
        asked if means_nothing(asked) => Some(Some("root")),
        Asked::Txn(txn) if txn.success.iter().chain(&txn.failure).any(hides) => Some(Some("root")),
        Asked::Compact(_) => Some(Some("root")).filter(known),
        Asked::Txn(txn) if *txn == Default::default() => Some(by).filter(known),
        Asked::Grant(_) | Asked::Revoke(_) => Some(by).filter(known),
        Asked::Leases(_) | Asked::Lease(_) => None,
        _ => Some(by),
    }
}

/// How often each kind of answer came.
type Met = BTreeMap<String, u32>;

/// Begins with users that may do something.
fn first() -> Vec<(&'static str, Json)> {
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

/// The two, what is drawn for them, and what came of it.
struct Session<'s> {
    ours: &'s mut Side,
    theirs: &'s mut Side,
    draw: Draw,
    met: Met,
    enabled: bool,
}

impl Session<'_> {
    async fn users(&mut self, (name, asked): (&'static str, Json), by: Option<&'static str>) {
        // Whoever logs in needs no token; an old one is refused by etcd all the same.
        let by = by.filter(|_| name != "Authenticate");
        let (ours, theirs) = (&mut *self.ours, &mut *self.theirs);
        let said = tokio::join!(ours.users(name, &asked, by), theirs.users(name, &asked, by));
        assert_eq!(said.0, said.1, "by {by:?}: {name} {asked}");
        let refused = said.0.split_once(": etcdserver: ").map_or("answered", |(_, why)| why);
        self.count(refused, by);
        self.enabled = match (name, refused) {
            ("AuthEnable", "answered") => true,
            ("AuthDisable", "answered") => false,
            _ => self.enabled,
        };
    }

    async fn keys(&mut self, by: Option<&'static str>) {
        let asked = next(&mut self.draw);
        let sender = if self.enabled { sender(&asked, by, self.ours) } else { Some(None) };
        let Some(by) = sender.filter(|_| !self.theirs.server.is_cached(&asked)) else { return };
        let (ours, theirs) = (&mut *self.ours, &mut *self.theirs);
        let mut said = tokio::join!(ours.keys(&asked, by), theirs.keys(&asked, by));
        assert_eq!(said.0, said.1, "by {by:?}: {asked:#?}");
        match &said.0 {
            Answer::Refused(_, why) => self.count(why, by),
            _ if self.enabled => self.count("allowed", by),
            _ => {}
        }
        self.draw.revision = self.draw.revision.max(said.0.revision());
        if let (Asked::Compact(asked), Answer::Compact(_)) = (&asked, &said.0) {
            self.draw.compacted = asked.revision;
        }
    }

    /// Whoever hears that a token is nobody's logs in again.
    fn count(&mut self, said: &str, by: Option<&'static str>) {
        *self.met.entry(said.into()).or_default() += 1;
        if let Some(name) = by.filter(|_| said.ends_with("invalid auth token")) {
            self.ours.tokens.remove(name);
            self.theirs.tokens.remove(name);
        }
    }
}

async fn compare(ours: &mut Side, theirs: &mut Side, seed: u64, requests: u32) -> Met {
    let (mut draw, met) = (Draw::new(seed), Met::new());
    draw.leases = true;
    let mut all = Session { ours, theirs, draw, met, enabled: false };
    for asked in first() {
        all.users(asked, None).await;
    }
    for _ in 0..requests {
        // Whoever has no token is nobody; with users switched off, etcd 3.4 refuses any token.
        let by = [None, Some("root"), Some("ann"), Some("bob"), Some("cyd")][all.draw.below(5)];
        let by = by.filter(|_| all.enabled);
        let unknown = by.filter(|name| !all.ours.tokens.contains_key(name));
        if let Some(name) = unknown.filter(|_| all.draw.odds(15)) {
            all.users(("Authenticate", json!({ "name": name, "password": name })), None).await;
        }
        if all.draw.odds(20) {
            let asked = about_users(&mut all.draw);
            all.users(asked, by).await;
        } else {
            all.keys(by).await;
        }
    }
    all.met
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs etcd"]
async fn users_are_answered_as_by_etcd() {
    let etcd = Etcd::start().await.expect("etcd is installed");
    let running = Running::start(Trouble::default()).await;
    let requests = std::env::var("QUORATE_REQUESTS").ok().and_then(|many| many.parse().ok());
    let (mut ours, mut theirs) =
        (Side::connect(&running.url).await, Side::connect(&etcd.url).await);
    let met = compare(&mut ours, &mut theirs, 1, requests.unwrap_or(1500)).await;
    for kind in ["allowed", "etcdserver: permission denied", "permission denied", "answered"] {
        assert!(met.get(kind).is_some_and(|many| *many > 50), "{kind}: {met:#?}");
    }
    running.stop().await;
}
