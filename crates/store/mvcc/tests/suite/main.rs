//! Tests the store against recorded responses of etcd 3.4.23, and against a model that keeps every
//! revision in full.

mod auth;
mod encoding;
#[allow(dead_code, unreachable_pub)]
#[path = "../../../../../fuzz/src/corpus.rs"]
mod fuzz_corpus;
#[allow(dead_code, unreachable_pub)]
#[path = "../../../../../fuzz/src/store.rs"]
mod fuzz_store;
mod garbage_collection;
mod leases;
mod members;
mod memory_file;
mod quota;
mod random_stores;
mod recorded_requests;
mod recorded_responses;
mod reference_model;
mod request_generator;
mod stored_formats;
mod value_spilling;
mod watch_events;

use quorate_mvcc::{Error, Put, Store, Txn, TxnOperation};
use serde_json::Value as Json;

/// Requests and responses that `benches/etcd/record.py` recorded from etcd, one pair per line.
const RECORDED: &str = include_str!("../golden/etcd-3.4.23.jsonl");

/// Replays the recorded requests against a new store, and compares every response and hash with
/// etcd's. The tests of `quorate-etcd-api` compare longer sequences with a running etcd.
#[test]
fn responses_match_the_etcd_recording() {
    let mut store = Store::default();
    for (at, line) in RECORDED.lines().enumerate() {
        let line: Json = serde_json::from_str(line).expect("a line is an object");
        let actual = recorded_responses::answer(&mut store, &line);
        let expected = recorded_responses::recorded_response(&line);
        assert_eq!(actual, expected, "line {}: {line:#}", at + 1);
    }
    assert!(RECORDED.lines().count() > 500);
}

/// A rejected transaction leaves the store unchanged. Here its second put has `ignore_value` on a
/// missing key, which etcd also rejects.
#[test]
fn a_transaction_that_is_refused_changes_nothing() {
    let mut store = Store::default();
    let put = Put { key: b"b".into(), value: b"1".into(), ..Put::default() };
    store.put(&put).expect("it has a key");
    let before = store.clone();
    let new = TxnOperation::Put(Put { key: b"a".into(), value: b"2".into(), ..Put::default() });
    let kept = TxnOperation::Put(Put { key: b"c".into(), ignore_value: true, ..Put::default() });
    let txn = Txn { success: vec![new, kept], ..Txn::default() };
    assert_eq!(store.txn(&txn), Err(Error::KeyNotFound));
    assert_eq!(store, before);
}
