//! Tests that each decoder counts the depth of a request, and refuses it long before the stack
//! ends. The requests are built as bytes, since encoding or dropping a deep message recurses too.

use prost::encoding::bytes::encode;
use tonic::Code;
use tonic::transport::Endpoint;

use crate::grpc_reflection_client::{call, send};
use crate::json::post;
use crate::local::{InjectedReplicaFaults, TestServer};

/// Runs `test` against a server whose threads have half of the default stack.
fn with_small_stacks(test: impl AsyncFnOnce(&TestServer)) {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let runtime = builder.worker_threads(1).thread_stack_size(1 << 20).enable_all().build();
    runtime.expect("threads can be started").block_on(async {
        let running = TestServer::start(InjectedReplicaFaults::default()).await;
        test(&running).await;
        assert_eq!(running.store().revision(), 2, "only the request within the limit is applied");
    });
}

/// Encodes a protobuf field that holds bytes or a message.
fn field(number: u32, content: Vec<u8>) -> Vec<u8> {
    let mut out = Vec::new();
    encode(number, &content, &mut out);
    out
}

#[test]
fn txn_nesting_is_limited() {
    // These are the fields `success`, `request_put`, `key` and `request_txn`.
    let put = field(2, field(2, field(1, b"a".into())));
    let nested = |depth| (1..depth).fold(put.clone(), |txn, _| field(2, field(4, txn)));
    // Each of these bytes opens a group in the unknown field 15.
    let groups = vec![15 << 3 | 3; 100_000];
    with_small_stacks(async |running| {
        let channel = Endpoint::new(running.url.clone()).expect("it is a URL").connect_lazy();
        for request in [nested(51), nested(5_000), groups] {
            let status = send(&channel, &call("Txn"), request, None).await.expect_err("too deep");
            assert_eq!(status.code(), Code::Internal);
            assert!(status.message().contains("recursion limit"), "{status}");
        }
        send(&channel, &call("Txn"), nested(49), None).await.expect("it is done");
    });
}

#[test]
fn txn_nesting_is_limited_in_json() {
    let put = r#"{"success":[{"request_put":{"key":"YQ=="}}]}"#;
    let nested = |depth: usize| {
        r#"{"success":[{"request_txn":"#.repeat(depth - 1) + put + &"}]}".repeat(depth - 1)
    };
    let unknown = format!(r#"{{"unknown":{}{}}}"#, "[".repeat(100_000), "]".repeat(100_000));
    with_small_stacks(async |running| {
        for depth in [43, 5_000] {
            let refused = post(&running.url, "/v3/kv/txn", &nested(depth)).await;
            assert_eq!(refused.status, 400);
            assert!(refused.json.to_string().contains("recursion limit"), "{refused:?}");
        }
        for request in [unknown, nested(42)] {
            assert_eq!(post(&running.url, "/v3/kv/txn", &request).await.status, 200);
        }
    });
}
