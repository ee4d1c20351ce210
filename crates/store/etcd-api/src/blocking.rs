//! Long reads and large answers, which must not hold up the other requests of their thread.

use quorate_mvcc::{Done, KeyValue};
use tokio::runtime::{Handle, RuntimeFlavor};
use tonic::Response;

/// The bytes from which on an answer is large: it takes about a millisecond to encode.
const LARGE_BYTES: usize = 1 << 20;

/// The mark of a response that is large.
#[derive(Clone, Copy)]
pub(crate) struct Large;

/// Does some work. If it is long, another thread takes over the other tasks of this one meanwhile.
pub(crate) fn run<T>(is_long: bool, work: impl FnOnce() -> T) -> T {
    match is_long && Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread {
        true => tokio::task::block_in_place(work),
        false => work(),
    }
}

/// The size of some keys with their values in an answer, in bytes, about.
pub(crate) fn size(all: &[KeyValue]) -> usize {
    all.iter().map(|one| size_of::<KeyValue>() + one.key.len() + one.value.len()).sum()
}

/// The same for the results of the operations of a transaction.
pub(crate) fn size_of_all(all: &[Done]) -> usize {
    let of = |done: &Done| match done {
        Done::Range(read) => size(&read.found),
        Done::Delete(deleted) => size(&deleted.previous),
        Done::Txn(txn) => size_of_all(&txn.done),
        _ => 0,
    };
    all.iter().map(of).sum()
}

/// The response with an answer of so many bytes.
pub(crate) fn respond<T>(bytes: usize, answer: impl FnOnce() -> T) -> Response<T> {
    let mut response = Response::new(run(bytes >= LARGE_BYTES, answer));
    if bytes >= LARGE_BYTES {
        response.extensions_mut().insert(Large);
    }
    response
}
