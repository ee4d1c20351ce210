//! Compares the JSON gateway with etcd's.

use std::time::Duration;

use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::etcd::EtcdProcess;
use crate::local::{InjectedReplicaFaults, TestServer};

/// The status and JSON body of an HTTP response.
#[derive(PartialEq, Debug)]
pub(crate) struct HttpResponse {
    pub(crate) status: u16,
    /// The JSON body of the HTTP response, without the fields that identify the server.
    pub(crate) json: Json,
}

/// Sends a POST request and returns the connection, from which to read the response.
async fn send(url: &str, path: &str, body: &str) -> BufReader<TcpStream> {
    let address = url.strip_prefix("http://").expect("it is a URL");
    let mut stream = TcpStream::connect(address).await.expect("it listens");
    let length = body.len();
    let head = format!("POST {path} HTTP/1.1\r\nHost: {address}\r\nContent-Length: {length}\r\n");
    let request = format!("{head}Connection: close\r\n\r\n{body}");
    stream.write_all(request.as_bytes()).await.expect("it reads");
    BufReader::new(stream)
}

/// Removes the cluster ID, member ID and Raft term from a JSON response, recursively, since they
/// differ from server to server.
fn strip_server_identity(json: &mut Json) {
    match json {
        Json::Object(fields) => {
            for field in ["cluster_id", "member_id", "raft_term"] {
                fields.remove(field);
            }
            fields.values_mut().for_each(strip_server_identity);
        }
        Json::Array(all) => all.iter_mut().for_each(strip_server_identity),
        _ => {}
    }
}

/// Decodes a body in chunked transfer encoding.
fn dechunk(mut chunks: &str) -> String {
    let mut whole = String::new();
    while let Some((length, rest)) = chunks.split_once("\r\n") {
        let length = usize::from_str_radix(length, 16).expect("a chunk has a length");
        whole += &rest[..length];
        if length == 0 {
            break;
        }
        chunks = &rest[length + 2..];
    }
    whole
}

pub(crate) async fn post(url: &str, path: &str, body: &str) -> HttpResponse {
    let mut response = String::new();
    let mut stream = send(url, path, body).await;
    stream.read_to_string(&mut response).await.expect("it answers");
    let (head, body) = response.split_once("\r\n\r\n").expect("a head and a body");
    let status = head.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status");
    let chunked = head.to_lowercase().contains("transfer-encoding: chunked");
    let body = if chunked { dechunk(body) } else { body.into() };
    let mut json = serde_json::from_str(&body).unwrap_or_else(|_| json!(body.trim_end()));
    strip_server_identity(&mut json);
    HttpResponse { status, json }
}

/// The paths and bodies of the requests, sent in order. In base64, `a` is YQ== and `b` is Yg==.
const REQUESTS: &[(&str, &str)] = &[
    ("/v3/kv/put", r#"{"key":"YQ==","value":"MQ=="}"#),
    ("/v3/kv/put", r#"{"key":"YQ==","value":"Mg==","prevKv":true}"#),
    ("/v3beta/kv/range", r#"{"key":"YQ=="}"#),
    ("/v3/kv/range", r#"{"key":"AA==","range_end":"AA==","limit":"1","sort_order":"DESCEND"}"#),
    ("/v3/kv/range", r#"{"key":"YQ==","revision":99}"#),
    ("/v3/kv/range", r#"{"key":"YQ==","revision":2.0,"limit":1e3}"#),
    ("/v3/lease/timetolive", r#"{"ID":9007199254740993}"#),
    ("/v3/kv/range", r#"{"key":"eg==","serializable":true}"#),
    ("/v3/kv/range", r#"{}"#),
    ("/v3/kv/range", ""),
    ("/v3/kv/range", r#"{"key":"YQ=="} and more"#),
    ("/v3/kv/range", r#"{"key":"YQ==","nobody_knows":[1]}"#),
    (
        "/v3/kv/txn",
        r#"{"compare":[{"key":"YQ==","target":"CREATE","create_revision":"2"}],
            "success":[{"requestPut":{"key":"Yg==","value":"Mw=="}},
                       {"request_range":{"key":"Yg=="}}]}"#,
    ),
    ("/v3/kv/txn", "{}"),
    ("/v3/kv/deleterange", r#"{"key":"Yg==","prev_kv":true}"#),
    ("/v3/kv/deleterange", r#"{"key":"Yg=="}"#),
    ("/v3/kv/compaction", r#"{"revision":"3"}"#),
    ("/v3/kv/compaction", r#"{"revision":3}"#),
    ("/v3/lease/grant", r#"{"TTL":"100","ID":7}"#),
    ("/v3/lease/grant", r#"{"TTL":100,"ID":"7"}"#),
    ("/v3/kv/put", r#"{"key":"YQ==","value":"MQ==","lease":"7"}"#),
    ("/v3/lease/keepalive", r#"{"ID":"7"}"#),
    ("/v3/lease/keepalive", r#"{"ID":"8"}"#),
    ("/v3/lease/leases", ""),
    ("/v3/kv/lease/revoke", r#"{"ID":"7"}"#),
    ("/v3/lease/revoke", r#"{"ID":"7"}"#),
    ("/v3/kv/lease/timetolive", r#"{"ID":"7"}"#),
    ("/v3/lock/unlock", r#"{"key":"YQ=="}"#),
    ("/v3/election/leader", r#"{"name":"YQ=="}"#),
    ("/v3/election/proclaim", r#"{}"#),
    ("/v3/auth/status", "{}"),
    ("/v3/nothing", "{}"),
];

#[tokio::test]
#[ignore = "needs etcd"]
async fn json_is_answered_as_etcd_answers_it() {
    let etcd = EtcdProcess::start().await.expect("etcd is installed");
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    for (path, body) in REQUESTS {
        let ours = post(&running.url, path, body).await;
        let mut theirs = post(&etcd.url, path, body).await;
        // Debian builds etcd with grpc-gateway 2, which no longer repeats the message as `error`.
        // etcd's own builds of 3.5 have version 1, and older clients read that field.
        if let Some(message) = theirs.json.get("message").cloned() {
            theirs.json["error"] = message;
        }
        assert_eq!(ours, theirs, "{path} {body}");
    }
    // For malformed requests only the codes are compared, because the texts differ.
    for body in [r#"{"key":1}"#, r#"{"limit":"x"}"#, "[", "{"] {
        let (ours, theirs) = (
            post(&running.url, "/v3/kv/range", body).await,
            post(&etcd.url, "/v3/kv/range", body).await,
        );
        assert_eq!((ours.status, &ours.json["code"]), (400, &json!(3)), "{body}");
        assert_eq!((theirs.status, &theirs.json["code"]), (400, &json!(3)), "{body}");
    }
    running.stop().await;
}

/// A client in Lua once watched from a rounded revision, and missed events without an error.
#[tokio::test]
async fn a_number_that_may_have_been_rounded_is_refused() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    for (path, body) in [
        ("/v3/watch", r#"{"create_request":{"key":"YQ==","start_revision":1.7986567357109e+15}}"#),
        ("/v3/kv/txn", r#"{"compare":[{"key":"YQ==","target":"MOD","mod_revision":1e+14}]}"#),
        ("/v3/lease/revoke", r#"{"ID":-9007199254740993.0}"#),
    ] {
        let refusal = post(&running.url, path, body).await.json;
        assert!(refusal["message"].to_string().contains("rounded"), "{body}: {refusal}");
    }
    running.stop().await;
}

/// Reads the next chunk of a streaming response as JSON.
async fn chunk(stream: &mut BufReader<TcpStream>) -> Json {
    let read = async {
        let mut line = String::new();
        while line.trim().is_empty() || line.contains(':') {
            line.clear();
            stream.read_line(&mut line).await.expect("it answers");
        }
        let length = usize::from_str_radix(line.trim(), 16).expect("a chunk has a length");
        let mut chunk = vec![0; length];
        stream.read_exact(&mut chunk).await.expect("it answers");
        serde_json::from_slice(&chunk).expect("a chunk is an object")
    };
    timeout(Duration::from_secs(20), read).await.expect("it does not take long")
}

/// The JSON gateway sends each watch response in its own HTTP chunk, because some clients parse
/// each chunk as a separate JSON document.
#[tokio::test]
async fn each_watch_response_is_its_own_chunk() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let watch = r#"{"create_request":{"key":"YQ==","start_revision":"2"}}"#;
    let mut stream = send(&running.url, "/v3/watch", watch).await;
    let mut line = String::new();
    stream.read_line(&mut line).await.expect("it answers");
    assert_eq!(line, "HTTP/1.1 200 OK\r\n");
    let created = chunk(&mut stream).await;
    assert_eq!(created["result"]["created"], true, "{created}");
    for revision in 2..5 {
        post(&running.url, "/v3/kv/put", r#"{"key":"YQ==","value":"MQ=="}"#).await;
        let message = chunk(&mut stream).await;
        let event = &message["result"]["events"][0];
        let kv = &event["kv"];
        assert_eq!((&kv["key"], &kv["value"]), (&json!("YQ=="), &json!("MQ==")));
        assert_eq!(kv["mod_revision"], revision.to_string());
        assert_eq!(event.get("type"), None);
    }
    running.stop().await;
}
