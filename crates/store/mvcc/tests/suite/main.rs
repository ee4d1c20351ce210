//! The store beside what etcd 3.4.23 answered to the same requests, and beside a model that keeps
//! every state.

mod answers;
mod archived;
mod damage;
mod draw;
mod events;
mod garbage;
mod kept;
mod leases;
mod members;
mod model;
mod reading;
mod space;
mod users;

use quorate_mvcc::{Error, Operation, Put, Store, Txn};
use serde_json::Value as Json;

/// Requests and answers, recorded from etcd; a line each.
const RECORDED: &str = include_str!("../golden/etcd-3.4.23.jsonl");

/// Works off what was recorded, and compares every answer and every hash.
fn replay(recorded: &str) -> usize {
    let mut store = Store::default();
    for (at, line) in recorded.lines().enumerate() {
        let line: Json = serde_json::from_str(line).expect("a line is an object");
        let given = answers::answer(&mut store, &line);
        let said = answers::said(&line);
        assert_eq!(given, said, "line {}: {line:#}", at + 1);
    }
    recorded.lines().count()
}

#[test]
fn it_answers_as_etcd_does() {
    assert!(replay(RECORDED) > 500);
}

/// A longer recording, as `benches/etcd/record.py` makes it.
#[test]
#[ignore = "needs QUORATE_ETCD_RECORDED"]
fn it_answers_as_etcd_does_for_long() {
    let path =
        std::env::var_os("QUORATE_ETCD_RECORDED").expect("QUORATE_ETCD_RECORDED names a recording");
    let recorded = std::fs::read_to_string(&path).expect("the recording can be read");
    assert!(replay(&recorded) > 0, "the recording is empty");
}

/// To keep the value of a key that is not there: etcd refuses that too.
#[test]
fn a_transaction_that_is_refused_changes_nothing() {
    let mut store = Store::default();
    let put = Put { key: b"b".into(), value: b"1".into(), ..Put::default() };
    store.put(&put).expect("it has a key");
    let before = store.clone();
    let new = Operation::Put(Put { key: b"a".into(), value: b"2".into(), ..Put::default() });
    let kept = Operation::Put(Put { key: b"c".into(), ignore_value: true, ..Put::default() });
    let txn = Txn { success: vec![new, kept], ..Txn::default() };
    assert_eq!(store.txn(&txn), Err(Error::KeyNotFound));
    assert_eq!(store, before);
}
