//! Helpers that generate stores and compare them.

use quorate_mvcc::{Command, CommandResult, Error, KeyRange, Range, Store};

use crate::request_generator::{Request, RequestGenerator};

/// Returns a store to which `requests` random requests have been applied.
pub(crate) fn random_store(generator: &mut RequestGenerator, requests: usize) -> Store {
    let mut store = Store::default();
    for _ in 0..requests {
        // A rejected request changes nothing.
        let _ = execute(&mut store, &generator.random_request());
        generator.revision = store.revision();
        generator.compacted = store.compacted().unwrap_or(0);
    }
    store
}

/// Executes a request, and checks that a read-only transaction gives the same result on the read
/// path.
pub(crate) fn execute(store: &mut Store, request: &Request) -> Result<CommandResult, Error> {
    match request {
        Request::Read(range) => store.range(range).map(CommandResult::Range),
        Request::Change(Command::Txn(txn)) => {
            let read = store.read_txn(txn);
            assert_eq!(read.is_some(), txn.is_read_only());
            let done = store.txn(txn);
            assert!(read.is_none_or(|read| read == done), "{txn:?}");
            done.map(CommandResult::Txn)
        }
        Request::Change(command) => store.apply(command),
    }
}

/// Asserts that both stores have the same contents and hash at every revision.
pub(crate) fn assert_equivalent(one: &Store, other: &Store) {
    assert_eq!(one, other);
    for revision in 0..=one.revision() + 1 {
        let range = Range { key_range: KeyRange::all(), revision, ..Range::default() };
        assert_eq!(one.range(&range), other.range(&range), "at revision {revision}");
        assert_eq!(one.hash(revision), other.hash(revision), "at revision {revision}");
    }
}
