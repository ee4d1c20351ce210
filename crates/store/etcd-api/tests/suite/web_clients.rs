//! Tests what web pages may do, and the forms of requests that only some clients of etcd send.

use std::time::Duration;

use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::{PutRequest, RangeRequest};
use quorate_etcd_api::{AllowedOrigins, Options};
use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tonic::Code;
use tonic::codec::CompressionEncoding;

use crate::json::post;
use crate::local::TestServer;

/// The headers that ask for a WebSocket, with the key of the example in RFC 6455.
const UPGRADE: &str = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\
                       Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";

/// The first bytes of the frames of a WebSocket that are whole.
const TEXT: u8 = 0x81;
const CLOSE: u8 = 0x88;
const PING: u8 = 0x89;
const PONG: u8 = 0x8a;

const PUT: &str = r#"{"key":"YQ==","value":"MQ=="}"#;
const WATCH: &str = r#"{"create_request":{"key":"YQ=="}}"#;

async fn start(origins: &[&str]) -> TestServer {
    let origins = Vec::from_iter(origins.iter().map(|origin| origin.to_string()));
    let origins = AllowedOrigins::new(&origins).expect("they are origins");
    TestServer::start_with(Options { origins, ..Options::default() }, Vec::new()).await
}

/// A connection of HTTP/1.1 on which the head of the response has been read.
struct Exchange {
    stream: BufReader<TcpStream>,
    head: String,
}

impl Exchange {
    /// Sends a request such as `GET /health`. Unless `headers` has a `Host`, that is the server.
    async fn new(server: &TestServer, request: &str, headers: &str, body: &str) -> Self {
        let address = server.url.strip_prefix("http://").expect("it is a URL");
        let host =
            if headers.contains("Host:") { String::new() } else { format!("Host: {address}\r\n") };
        let length = body.len();
        let whole =
            format!("{request} HTTP/1.1\r\n{host}{headers}Content-Length: {length}\r\n\r\n{body}");
        let mut stream = BufReader::new(TcpStream::connect(address).await.expect("it listens"));
        stream.write_all(whole.as_bytes()).await.expect("it reads");

        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            assert!(stream.read_line(&mut head).await.expect("it answers") > 0, "{head}");
        }
        Self { stream, head }
    }

    fn status(&self) -> &str {
        self.head.split(' ').nth(1).expect("a response has a status")
    }

    /// Sends a short frame. Its mask is all zeros, and so changes nothing.
    async fn send(&mut self, kind: u8, payload: &str) {
        let frame = [&[kind, 0x80 | payload.len() as u8, 0, 0, 0, 0], payload.as_bytes()].concat();
        self.stream.write_all(&frame).await.expect("it reads");
    }

    async fn receive(&mut self) -> (u8, Vec<u8>) {
        let frame = async {
            let kind = self.stream.read_u8().await?;
            let length = match self.stream.read_u8().await? {
                126 => self.stream.read_u16().await?.into(),
                127 => self.stream.read_u64().await?,
                length => length.into(),
            };
            let mut payload = vec![0; length as usize];
            self.stream.read_exact(&mut payload).await.map(|_| (kind, payload))
        };
        timeout(Duration::from_secs(20), frame).await.expect("it is in time").expect("it answers")
    }

    async fn receive_json(&mut self) -> Json {
        let (kind, payload) = self.receive().await;
        assert_eq!(kind, TEXT);
        serde_json::from_slice(&payload).expect("a message is an object")
    }
}

/// Any page could once read and change the store of `up`.
#[tokio::test]
async fn a_foreign_origin_is_refused_on_every_route() {
    let server = start(&["https://listed.invalid"]).await;
    let rebound = "Origin: http://page.invalid:2379\r\nHost: page.invalid:2379\r\n";
    for origin in [
        "Origin: http://page.invalid\r\n",
        "Origin: null\r\n",
        "Origin: http://listed.invalid\r\n",
        "Origin: https://listed.invalid.page.invalid\r\n",
        "Origin: http://127.0.0.1:1\r\n",
        rebound,
    ] {
        for (request, headers, body) in [
            ("POST /v3/kv/put", "", PUT),
            ("POST /v3beta/kv/put", "", PUT),
            ("OPTIONS /v3/kv/put", "", ""),
            ("POST /etcdserverpb.KV/Put", "", "\0\0\0\0\x03\n\x01a"),
            ("GET /v3/watch", UPGRADE, ""),
            ("GET /metrics", "", ""),
            ("GET /version", "", ""),
        ] {
            let refusal = Exchange::new(&server, request, &[origin, headers].concat(), body).await;
            assert_eq!(refusal.status(), "403", "{request} {origin}");
            assert!(!refusal.head.contains("access-control"), "{}", refusal.head);
        }
    }
    assert_eq!(server.proposals(), 0);
    server.stop().await;
}

#[tokio::test]
async fn a_listed_origin_is_served() {
    for list in ["https://Listed.invalid:443/", "*"] {
        let server = start(&[list]).await;
        for request in ["OPTIONS /v3/kv/put", "POST /v3/kv/put", "GET /health"] {
            let origin = "Origin: https://listed.invalid\r\n";
            let Exchange { head, .. } = Exchange::new(&server, request, origin, PUT).await;
            assert!(head.starts_with("HTTP/1.1 200"), "{request}: {head}");
            assert!(head.contains("allow-origin: https://listed.invalid\r\n"), "{head}");
        }
        assert_eq!(server.store().revision(), 2);
        server.stop().await;
    }
}

#[tokio::test]
async fn a_watch_by_websocket_gets_its_events() {
    let server = start(&[]).await;
    // Some libraries name the server as the origin.
    let headers = format!("{UPGRADE}Origin: {}\r\n", server.url);
    let mut socket = Exchange::new(&server, "GET /v3/watch", &headers, "").await;
    assert_eq!(socket.status(), "101");
    assert!(socket.head.contains("accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"), "{}", socket.head);

    socket.send(TEXT, WATCH).await;
    assert_eq!(socket.receive_json().await["result"]["created"], true);
    socket.send(PING, "there?").await;
    assert_eq!(socket.receive().await, (PONG, b"there?".into()));

    // The second value is larger than a batch of writes to the connection.
    for value in ["MQ==".into(), "YWFh".repeat(50_000)] {
        post(&server.url, "/v3/kv/put", &json!({ "key": "YQ==", "value": value }).to_string())
            .await;
        assert_eq!(socket.receive_json().await["result"]["events"][0]["kv"]["value"], *value);
    }
    socket.send(TEXT, r#"{"cancel_request":{"watch_id":0}}"#).await;
    assert_eq!(socket.receive_json().await["result"]["canceled"], true);

    // An open socket must not keep the server from shutting down.
    server.stop().await;
    while socket.receive().await.0 != CLOSE {}
}

#[tokio::test]
async fn a_websocket_is_closed_when_its_call_ends() {
    let server = start(&[]).await;
    for (request, messages, field) in [
        ("GET /v3/kv/put", &[PUT][..], "header"),
        ("GET /v3/watch", &["{oops}"], "error"),
        ("GET /v3/watch", &[WATCH, "{oops}"], "result"),
    ] {
        let mut socket = Exchange::new(&server, request, UPGRADE, "").await;
        socket.send(TEXT, messages[0]).await;
        let answer = socket.receive_json().await;
        assert!(answer.get(field).is_some(), "{answer}");
        for message in &messages[1..] {
            socket.send(TEXT, message).await;
        }
        assert_eq!(socket.receive().await.0, CLOSE);
    }
    server.stop().await;
}

#[tokio::test]
async fn a_websocket_counts_as_a_connection_until_it_is_closed() {
    let options = Options { max_connections: 1, ..Options::default() };
    let server = TestServer::start_with(options, Vec::new()).await;
    let mut socket = Exchange::new(&server, "GET /v3/watch", UPGRADE, "").await;
    socket.send(TEXT, WATCH).await;
    socket.receive_json().await;

    let address = server.url.strip_prefix("http://").expect("it is a URL");
    let mut second = TcpStream::connect(address).await.expect("it listens");
    let ended = timeout(Duration::from_secs(20), second.read_u8()).await;
    assert!(ended.expect("it is closed at once").is_err());

    socket.send(CLOSE, "").await;
    assert_eq!(socket.receive().await.0, CLOSE);
    assert!(socket.stream.read_u8().await.is_err());
    server.stop().await;
}

#[tokio::test]
async fn a_token_may_follow_the_word_bearer() {
    let server = start(&[]).await;
    let root = r#"{"name":"root","password":"secret"}"#;
    post(&server.url, "/v3/auth/user/add", root).await;
    post(&server.url, "/v3/auth/user/grant", r#"{"user":"root","role":"root"}"#).await;
    post(&server.url, "/v3/auth/enable", "{}").await;
    let login = post(&server.url, "/v3/auth/authenticate", root).await.json;
    let token = login["token"].as_str().expect("the password is right");

    for (header, status) in [
        (token.to_string(), "200"),
        (format!("Bearer {token}"), "200"),
        (format!("bearer {token}"), "200"),
        (format!("Bearer 0{token}"), "401"),
    ] {
        let header = format!("Authorization: {header}\r\n");
        assert_eq!(Exchange::new(&server, "POST /v3/kv/put", &header, PUT).await.status(), status);
    }

    for (headers, is_allowed) in [
        (format!("Authorization: Bearer {token}\r\n"), true),
        (format!("Sec-WebSocket-Protocol: Bearer, {token}\r\n"), true),
        (String::new(), false),
    ] {
        let mut socket = Exchange::new(&server, "GET /v3/watch", &(headers + UPGRADE), "").await;
        socket.send(TEXT, WATCH).await;
        let answer = socket.receive_json().await;
        let is_watching =
            answer["result"]["created"] == true && answer["result"]["canceled"] != true;
        assert_eq!(is_watching, is_allowed, "{answer}");
    }
    server.stop().await;
}

/// The program `base64` breaks its output after 76 characters.
#[tokio::test]
async fn base64_may_have_line_breaks_and_other_text_keeps_them() {
    let server = start(&[]).await;
    let put = r#"{"key":"YQ==\n","value":"YWFh\r\nYWFh\n"}"#;
    assert_eq!(post(&server.url, "/v3/kv/put", put).await.status, 200);
    let txn = r#"{"success":[{"requestRange":{"key":"Y\nQ==","range_end":"Yg==\u000a"}}]}"#;
    let found = post(&server.url, "/v3/kv/txn", txn).await.json;
    assert_eq!(found["responses"][0]["response_range"]["kvs"][0]["value"], "YWFhYWFh", "{found}");

    post(&server.url, "/v3/auth/role/add", r#"{"name":"two\nlines"}"#).await;
    assert_eq!(Vec::from_iter(server.store().users().roles()), ["two\nlines"]);
    server.stop().await;
}

#[tokio::test]
async fn gzip_is_accepted_and_a_huge_message_exhausts_resources() {
    let server = start(&[]).await;
    let plain = KvClient::connect(server.url.clone()).await.expect("it listens");
    let compressing = plain.clone().send_compressed(CompressionEncoding::Gzip);
    let put = |bytes| PutRequest { key: b"a".into(), value: vec![7; bytes], ..Default::default() };

    for (mut client, bytes) in [(plain, 100), (compressing, 200)] {
        client.put(put(bytes)).await.expect("it fits");
        let refusal = client.put(put(3_000_000)).await.expect_err("it is too large");
        assert_eq!(refusal.code(), Code::ResourceExhausted, "{refusal}");
        let range = RangeRequest { key: b"a".into(), ..Default::default() };
        let found = client.range(range).await.expect("it is there").into_inner();
        assert_eq!(found.kvs[0].value, vec![7; bytes]);
    }
    server.stop().await;
}
