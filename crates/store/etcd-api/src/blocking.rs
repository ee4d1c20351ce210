//! Keeps long reads and large responses from blocking the other tasks of their worker thread.

use quorate_mvcc::{CommandResult, KeyValue};
use tokio::runtime::{Handle, RuntimeFlavor};
use tonic::Response;

/// The size in bytes from which a response is large: encoding it takes about a millisecond.
const LARGE_BYTES: usize = 1 << 20;

/// A response extension that marks the response as large.
#[derive(Clone, Copy)]
pub(crate) struct LargeResponse;

/// Runs `work`. If `is_long` is true, the Tokio worker's other tasks move to another thread
/// meanwhile.
pub(crate) fn run<T>(is_long: bool, work: impl FnOnce() -> T) -> T {
    match is_long && Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread {
        true => tokio::task::block_in_place(work),
        false => work(),
    }
}

/// Estimates the size of key-value pairs in a response, in bytes.
pub(crate) fn size(all: &[KeyValue]) -> usize {
    all.iter().map(|one| size_of::<KeyValue>() + one.key.len() + one.value.len()).sum()
}

/// Estimates the size of the results of a transaction's operations, in bytes.
pub(crate) fn size_of_results(all: &[CommandResult]) -> usize {
    let of = |result: &CommandResult| match result {
        CommandResult::Range(read) => size(&read.found),
        CommandResult::Delete(deleted) => size(&deleted.previous),
        CommandResult::Txn(txn) => size_of_results(&txn.results),
        _ => 0,
    };
    all.iter().map(of).sum()
}

/// Builds a gRPC response of about `bytes` bytes. From 1 MiB on, it is built without blocking the
/// worker's other tasks, and marked so that it is encoded likewise.
pub(crate) fn respond<T>(bytes: usize, build: impl FnOnce() -> T) -> Response<T> {
    let mut response = Response::new(run(bytes >= LARGE_BYTES, build));
    if bytes >= LARGE_BYTES {
        response.extensions_mut().insert(LargeResponse);
    }
    response
}
