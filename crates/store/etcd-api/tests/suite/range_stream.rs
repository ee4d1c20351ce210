//! `RangeStream`, held against `Range`.

use prost::Message;
use quorate_etcd_api::Options;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_etcd_api::proto::etcdserverpb::{PutRequest, RangeRequest, RangeResponse};
use tonic::Code;

use crate::local::{Running, Trouble};

fn all() -> RangeRequest {
    RangeRequest { key: vec![0], range_end: vec![0], ..RangeRequest::default() }
}

fn put(key: usize, bytes: usize) -> PutRequest {
    PutRequest { key: format!("{key:03}").into(), value: vec![1; bytes], ..PutRequest::default() }
}

#[tokio::test]
async fn the_parts_are_bounded_and_together_are_the_range() {
    let options = Options { max_request_bytes: 10_000, ..Options::default() };
    let running = Running::start_with(options, Vec::new()).await;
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
    for asked in limited.into_iter().chain(others) {
        let mut parts = client.range_stream(asked.clone()).await.expect("it is read").into_inner();
        let mut whole = RangeResponse::default();
        while let Some(part) = parts.message().await.expect("it is read") {
            assert_eq!((whole.header, whole.more, whole.count), (None, false, 0), "{asked:?}");
            assert!(part.encoded_len() <= 10_000, "{asked:?}");
            let part = part.range_response.expect("it has one");
            whole = RangeResponse { kvs: [whole.kvs, part.kvs].concat(), ..part };
        }
        let expected = client.range(asked.clone()).await.expect("it is read").into_inner();
        assert!(whole == expected, "{asked:?}");
    }
    for asked in
        [RangeRequest { sort_order: 2, ..all() }, RangeRequest { min_mod_revision: 2, ..all() }]
    {
        let refused = client.range_stream(asked).await.expect_err("it is not offered");
        assert_eq!(refused.code(), Code::Unimplemented);
    }
    running.stop().await;
}

/// The range is larger than all buffers, so its last key is read after it was changed.
#[tokio::test]
async fn all_parts_are_of_one_revision() {
    let running = Running::start(Trouble::default()).await;
    let mut writer = KvClient::connect(running.url.clone()).await.expect("it listens");
    for key in 0..30 {
        writer.put(put(key, 1 << 20)).await.expect("it fits");
    }
    let mut reader = KvClient::connect(running.url.clone()).await.expect("it listens");
    let mut parts = reader.range_stream(all()).await.expect("it is read").into_inner();
    for key in [29, 30] {
        writer.put(put(key, 0)).await.expect("it fits");
    }
    let mut revisions = Vec::new();
    while let Some(part) = parts.message().await.expect("it is read") {
        let part = part.range_response.expect("it has one");
        revisions.extend(part.kvs.iter().map(|kv| kv.mod_revision));
    }
    assert_eq!(revisions, Vec::from_iter(2..32));
    running.stop().await;
}
