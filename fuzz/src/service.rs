//! The target `service`: the client API. Each part is a connection. Its first byte selects the
//! format of the rest: a gRPC message for the method in the second byte, a path and body for the
//! JSON gateway, or raw HTTP/1 or HTTP/2.

use std::sync::LazyLock;

use prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

pub const GRPC: u8 = 0;
const JSON: u8 = 1;
const RAW_HTTP: u8 = 2;

static METHODS: LazyLock<Vec<MethodDescriptor>> = LazyLock::new(|| {
    let pool = DescriptorPool::decode(quorate_etcd_api::proto::DESCRIPTORS)
        .expect("the interface can be read");
    pool.services().flat_map(|service| service.methods().collect::<Vec<_>>()).collect()
});

/// Valid requests: the method of gRPC, the path of the gateway, and the message.
pub const REQUESTS: &[(&str, &str, &str)] = &[
    ("LeaseGrant", "lease/grant", r#"{"ID":1,"TTL":9}"#),
    ("Put", "kv/put", r#"{"key":"YQ==","value":"Yg==","lease":"1","prev_kv":true}"#),
    ("Range", "kv/range", r#"{"key":"AA==","range_end":"AA==","limit":2,"sort_order":"DESCEND"}"#),
    ("DeleteRange", "kv/deleterange", r#"{"key":"YQ==","range_end":"eg==","prev_kv":true}"#),
    (
        "Txn",
        "kv/txn",
        r#"{"compare":[{"key":"YQ==","target":"MOD","mod_revision":2}],
            "success":[{"request_txn":{"success":[{"request_put":{"key":"Yg=="}}]}}],
            "failure":[{"request_range":{"key":"YQ==","revision":1}}]}"#,
    ),
    ("Compact", "kv/compaction", r#"{"revision":2}"#),
    ("Watch", "watch", r#"{"create_request":{"key":"YQ==","start_revision":1,"filters":[1]}}"#),
    ("LeaseKeepAlive", "lease/keepalive", r#"{"ID":1}"#),
    ("LeaseTimeToLive", "lease/timetolive", r#"{"ID":1,"keys":true}"#),
    ("Lock", "lock/lock", r#"{"name":"YQ==","lease":1}"#),
    ("Campaign", "election/campaign", r#"{"name":"YQ==","lease":1,"value":"Yg=="}"#),
    ("HashKV", "maintenance/hashkv", r#"{"revision":2}"#),
    ("MemberAdd", "cluster/member/add", r#"{"peerURLs":["http://127.0.0.1:1"]}"#),
    ("RoleAdd", "auth/role/add", r#"{"name":"root"}"#),
    ("UserAdd", "auth/user/add", r#"{"name":"root","options":{"no_password":true}}"#),
];

fn frame(kind: u8, flags: u8, stream: u8, payload: &[u8]) -> Vec<u8> {
    [&(payload.len() as u32).to_be_bytes()[1..], &[kind, flags, 0, 0, 0, stream], payload].concat()
}

/// Builds an HTTP/2 connection with one gRPC call, whose `:authority` only the lenient parser
/// accepts.
fn grpc(method: u8, message: &[u8]) -> Vec<u8> {
    let method = &METHODS[usize::from(method) % METHODS.len()];
    let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
    // HPACK: POST, http, and then literals with the names :path, :authority and content-type.
    let mut headers = vec![0x83, 0x86];
    for (name, value) in
        [(&[4][..], &*path), (&[1], "http://127.0.0.1:2379"), (&[15, 16], "application/grpc")]
    {
        headers.extend([name, &[value.len() as u8], value.as_bytes()].concat());
    }
    let data = [&[0][..], &(message.len() as u32).to_be_bytes(), message].concat();
    let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    [preface, frame(4, 0, 0, &[]), frame(1, 4, 1, &headers), frame(0, 1, 1, &data)].concat()
}

/// Builds an HTTP/1 request from a path and a body separated by a space.
fn json(request: &[u8]) -> Vec<u8> {
    let (path, body) = request.split_at(request.iter().position(|byte| *byte == b' ').unwrap_or(0));
    let head = format!(" HTTP/1.1\r\nhost: a\r\ncontent-length: {}\r\n\r\n", body.len());
    [b"POST /v3/", path, head.as_bytes(), body].concat()
}

/// Encodes a request as an input part in each of the four formats.
pub fn forms(&(name, path, text): &(&str, &str, &str)) -> [Vec<u8>; 4] {
    let index = METHODS.iter().position(|method| method.name() == name).expect("it is a method");
    let mut from = serde_json::Deserializer::from_str(text);
    let message = DynamicMessage::deserialize(METHODS[index].input(), &mut from);
    let message = message.expect("the request is valid").encode_to_vec();
    let request = format!("{path} {text}").into_bytes();
    [
        [&[GRPC, index as u8], &message[..]].concat(),
        [&[JSON], &request[..]].concat(),
        [vec![RAW_HTTP], grpc(index as u8, &message)].concat(),
        [vec![RAW_HTTP], json(&request)].concat(),
    ]
}

/// Returns valid parts: each request in each form, an empty call of each method, and each page.
pub fn requests() -> impl Iterator<Item = Vec<u8>> {
    let requests = REQUESTS.iter().flat_map(forms);
    let empty = (0..METHODS.len()).map(|method| vec![GRPC, method as u8]);
    let pages = ["health", "metrics", "version", "readyz?verbose", "livez"];
    let pages = pages.map(|page| format!("\x02GET /{page} HTTP/1.1\r\nhost: a\r\n\r\n").into());
    requests.chain(empty).chain(pages)
}

/// Sends a part to the server at `url`, and returns the open connection.
pub async fn send(url: &str, part: &[u8]) -> TcpStream {
    let bytes = match part {
        [GRPC, method, message @ ..] => grpc(*method, message),
        [JSON, request @ ..] => json(request),
        [_, raw @ ..] => raw.to_vec(),
        [] => Vec::new(),
    };
    let address = url.trim_start_matches("http://");
    let mut stream = TcpStream::connect(address).await.expect("the server listens");
    // A reset leaves no port in TIME_WAIT.
    stream.set_zero_linger().expect("the socket is open");
    let _ = stream.write_all(&bytes).await;
    stream
}
