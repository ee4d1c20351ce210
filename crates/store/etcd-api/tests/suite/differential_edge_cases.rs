//! Differential tests against etcd, with random requests and with hand-picked edge cases.

use quorate_etcd_api::proto::etcdserverpb::compare::TargetUnion;
use quorate_etcd_api::proto::etcdserverpb::request_op::Request;
use quorate_etcd_api::proto::etcdserverpb::{
    CompactionRequest, Compare, DeleteRangeRequest, HashKvRequest, PutRequest, RangeRequest,
    RequestOp, TxnRequest,
};
use quorate_seeds::{seed, size};

use crate::differential::{self, ComparedRequest, ComparedServerClient};
use crate::etcd::EtcdProcess;
use crate::local::{InjectedReplicaFaults, TestServer};

/// Starts this server and etcd, both empty, and connects to each.
async fn start_both() -> (TestServer, ComparedServerClient, EtcdProcess, ComparedServerClient) {
    let etcd = EtcdProcess::start().await.expect("etcd is installed");
    let running = TestServer::start(InjectedReplicaFaults::default()).await;
    let ours = ComparedServerClient::connect(&running.url).await.expect("it listens");
    let theirs = ComparedServerClient::connect(&etcd.url).await.expect("it listens");
    (running, ours, etcd, theirs)
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn random_requests_are_answered_as_etcd_answers_them() {
    let (running, mut ours, _etcd, mut theirs) = start_both().await;
    let requests = size(3_000, 20_000);
    let count = differential::compare(&mut ours, &mut theirs, seed(1), requests).await;
    let count = count.unwrap_or_else(|difference| panic!("{difference}"));
    assert!(count.refused > 300 && count.hashes > 30 && count.events > 500, "{count:?}");
    drop(ours);
    running.stop().await;
}

fn put(key: &[u8], value: &[u8]) -> PutRequest {
    PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() }
}

fn txn(compare: Vec<Compare>, success: Vec<Request>) -> ComparedRequest {
    let operation = |request| RequestOp { request: Some(request) };
    let success = success.into_iter().map(operation).collect();
    ComparedRequest::Txn(TxnRequest { compare, success, failure: Vec::new() })
}

/// Returns transactions whose comparisons cover all operators and targets, including unknown enum
/// values and operands of the wrong type.
fn compares() -> Vec<ComparedRequest> {
    let unions = [
        None,
        Some(TargetUnion::Version(1)),
        Some(TargetUnion::CreateRevision(2)),
        Some(TargetUnion::ModRevision(2)),
        Some(TargetUnion::Value(b"1".into())),
        Some(TargetUnion::Lease(0)),
    ];
    let mut all = Vec::new();
    for key in [&b"a"[..], b"nothing"] {
        for result in [0, 1, 2, 3, 4, -1] {
            for target in [0, 1, 2, 3, 4, 5, -1] {
                for target_union in unions.clone() {
                    let (key, range_end) = (key.into(), Vec::new());
                    let compare = Compare { result, target, key, target_union, range_end };
                    all.push(txn(vec![compare], vec![]));
                }
            }
        }
    }
    all
}

fn ranges() -> Vec<ComparedRequest> {
    let extremes = [i64::MIN, -1, 0, 1, 2, 3, 4, i64::MAX];
    let all = || RangeRequest { key: vec![0], range_end: vec![0], ..RangeRequest::default() };
    let mut requests = Vec::new();
    for revision in extremes {
        let range = RangeRequest { revision, ..all() };
        requests.push(ComparedRequest::Range(range.clone()));
        requests.push(txn(vec![], vec![Request::RequestRange(range)]));
        requests.push(ComparedRequest::Hash(HashKvRequest { revision }));
    }
    for bound in extremes {
        requests.push(ComparedRequest::Range(RangeRequest { limit: bound, ..all() }));
        requests.push(ComparedRequest::Range(RangeRequest { min_mod_revision: bound, ..all() }));
        requests.push(ComparedRequest::Range(RangeRequest { max_create_revision: bound, ..all() }));
    }
    requests
}

fn changes() -> Vec<ComparedRequest> {
    let compact =
        |revision| ComparedRequest::Compact(CompactionRequest { revision, physical: true });
    let delete = |key: &[u8], end: &[u8]| DeleteRangeRequest {
        key: key.into(),
        range_end: end.into(),
        prev_kv: true,
    };
    let puts = |text: usize| {
        (0..text).map(|at| Request::RequestPut(put(format!("{at}").as_bytes(), b"x"))).collect()
    };
    let nothing = RequestOp { request: None };
    let success = vec![nothing];
    vec![
        ComparedRequest::Txn(TxnRequest { success, ..TxnRequest::default() }),
        ComparedRequest::Txn(TxnRequest::default()),
        ComparedRequest::Put(PutRequest { lease: i64::MIN, ..put(b"a", b"1") }),
        ComparedRequest::Put(PutRequest { ignore_lease: true, lease: 1, ..put(b"a", b"1") }),
        ComparedRequest::Put(PutRequest { ignore_value: true, ..put(b"a", b"1") }),
        ComparedRequest::Put(PutRequest { ignore_value: true, ..put(b"new", b"") }),
        ComparedRequest::Put(put(b"\xff\x00", b"\x00\xfe")),
        ComparedRequest::Put(put(b"large", &vec![7; 1_500_000])),
        ComparedRequest::Put(put(b"large", &vec![7; 1_572_865])),
        txn(vec![], puts(128)),
        txn(vec![], puts(129)),
        ComparedRequest::Delete(delete(b"b", b"a")),
        ComparedRequest::Delete(delete(b"", b"a")),
        ComparedRequest::Delete(delete(b"0", b"2")),
        compact(i64::MIN),
        compact(-1),
        compact(0),
        compact(0),
        compact(i64::MAX),
        compact(3),
        compact(2),
        ComparedRequest::Delete(delete(b"\x00", b"\x00")),
    ]
}

#[tokio::test]
#[ignore = "needs etcd"]
async fn edge_case_requests_are_answered_as_by_etcd() {
    let (running, mut ours, _etcd, mut theirs) = start_both().await;
    let first = vec![ComparedRequest::Put(put(b"a", b"1")), ComparedRequest::Put(put(b"b", b""))];
    // The current revision is given explicitly, because after a compaction to 0 etcd answers for
    // revision 0 from its cache.
    let (changes, hash) = (changes(), ComparedRequest::Hash(HashKvRequest { revision: 8 }));
    for request in [first, compares(), ranges(), changes, ranges(), vec![hash]].concat() {
        if theirs.is_cached(&request) {
            continue;
        }
        let (actual, expected) = (ours.send(&request).await, theirs.send(&request).await);
        assert_eq!(actual, expected, "{request:?}");
    }
    drop(ours);
    running.stop().await;
}

/// A random comparison found that the hashes differed if all keys of a revision were recreated.
#[tokio::test]
#[ignore = "needs etcd"]
async fn the_hash_of_a_revision_that_recreates_every_key_is_that_of_etcd() {
    let (running, mut ours, _etcd, mut theirs) = start_both().await;
    let all = DeleteRangeRequest { key: vec![0], range_end: vec![0], prev_kv: false };
    let recreate = vec![Request::RequestDeleteRange(all), Request::RequestPut(put(b"a", b"2"))];
    for request in [
        ComparedRequest::Put(put(b"a", b"1")),
        ComparedRequest::Compact(CompactionRequest { revision: 2, physical: true }),
        txn(vec![], recreate),
        ComparedRequest::Hash(HashKvRequest { revision: 3 }),
    ] {
        assert_eq!(ours.send(&request).await, theirs.send(&request).await, "{request:?}");
    }
    drop(ours);
    running.stop().await;
}
