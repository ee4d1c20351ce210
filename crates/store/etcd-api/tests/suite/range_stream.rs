//! Checks that the chunks of the streaming `RangeStream` RPC add up to the response of the plain
//! `Range` RPC.

use prost::Message;
use quorate_etcd_api::Options;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::{PutRequest, RangeRequest, RangeResponse};
use tonic::Code;

use crate::local::{InjectedReplicaFaults, TestServer};

fn all() -> RangeRequest {
    RangeRequest { key: vec![0], range_end: vec![0], ..RangeRequest::default() }
}

fn put(key: usize, bytes: usize) -> PutRequest {
    PutRequest { key: format!("{key:03}").into(), value: vec![1; bytes], ..PutRequest::default() }
}

#[tokio::test]
async fn chunks_are_bounded_and_concatenate_to_the_range() {
    let options = Options { max_request_bytes: 10_000, ..Options::default() };
    let running = TestServer::start_with(options, Vec::new()).await;
    let mut client = KvClient::connect(running.url.clone()).await.expect("it listens");
    for key in 0..200 {
        client.put(put(key, if key % 50 > 40 { 9_000 } else { key })).await.expect("it fits");
    }
    let limited = [1, 10, 11, 45, 199, 200, 201, -1].map(|limit| RangeRequest { limit, ..all() });
    let others = [
        RangeRequest { revision: 77, ..all() },
        RangeRequest { keys_only: true, sort_order: 1, ..all() },
        RangeRequest { count_only: true, ..all() },
        RangeRequest { key: "010".into(), range_end: "145".into(), ..all() },
        RangeRequest { key: "042".into(), ..RangeRequest::default() },
        RangeRequest { key: "none".into(), ..RangeRequest::default() },
    ];
    for request in limited.into_iter().chain(others) {
        let mut chunks =
            client.range_stream(request.clone()).await.expect("it is read").into_inner();
        let mut whole = RangeResponse::default();
        while let Some(chunk) = chunks.message().await.expect("it is read") {
            assert_eq!((whole.header, whole.more, whole.count), (None, false, 0), "{request:?}");
            assert!(chunk.encoded_len() <= 10_000, "{request:?}");
            let chunk = chunk.range_response.expect("it has one");
            whole = RangeResponse { kvs: [whole.kvs, chunk.kvs].concat(), ..chunk };
        }
        let expected = client.range(request.clone()).await.expect("it is read").into_inner();
        assert!(whole == expected, "{request:?}");
    }
    for request in
        [RangeRequest { sort_order: 2, ..all() }, RangeRequest { min_mod_revision: 2, ..all() }]
    {
        let refused = client.range_stream(request).await.expect_err("it is not offered");
        assert_eq!(refused.code(), Code::Unimplemented);
    }
    running.stop().await;
}

/// All chunks of a streamed range reflect one revision, despite concurrent writes. The range is
/// larger than all buffers, so its last key is read after it was changed.
#[tokio::test]
async fn all_chunks_are_read_at_one_revision() {
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let mut writer = KvClient::connect(running.url.clone()).await.expect("it listens");
    for key in 0..30 {
        writer.put(put(key, 1 << 20)).await.expect("it fits");
    }
    let mut reader = KvClient::connect(running.url.clone()).await.expect("it listens");
    let mut chunks = reader.range_stream(all()).await.expect("it is read").into_inner();
    for key in [29, 30] {
        writer.put(put(key, 0)).await.expect("it fits");
    }
    let mut revisions = Vec::new();
    while let Some(chunk) = chunks.message().await.expect("it is read") {
        let chunk = chunk.range_response.expect("it has one");
        revisions.extend(chunk.kvs.iter().map(|kv| kv.mod_revision));
    }
    assert_eq!(revisions, Vec::from_iter(2..32));
    running.stop().await;
}
