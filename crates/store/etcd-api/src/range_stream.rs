//! Streams a range in chunks that are all read at one revision: `KV.RangeStream` of etcd 3.7.

use quorate_mvcc::{Caller, KeyValue, Range, RangeResult};
use tonic::Status;

use crate::api_server::ApiServer;
use crate::proto::etcdserverpb as pb;
use crate::replica::Replica;
use crate::{grpc_errors, response_conversion};

/// The number of keys read for the first chunk of a streamed range, as in etcd.
const FIRST_KEYS: i64 = 10;
/// The maximum number of keys in any chunk of a streamed range.
const KEYS_MAX: i64 = 2_048;
/// An upper bound on the bytes that a key's metadata and framing add to a response.
const KEY_OVERHEAD: usize = 64;

/// Returns the request that reads the first chunk of `range`.
pub(crate) fn first_chunk_range(range: &Range) -> Range {
    let limit = if range.limit > 0 { range.limit.min(FIRST_KEYS) } else { FIRST_KEYS };
    Range { limit, ..range.clone() }
}

/// Iterates over the chunks of a range. Each is read only when the client can take it, so a
/// compaction past the range's revision ends the stream with an error.
pub(crate) struct RangeChunks<R> {
    api: ApiServer<R>,
    caller: Caller,
    /// The range request that reads the next chunk of a streamed range; `None` after the last
    /// chunk.
    next: Option<Range>,
    /// The result of reading the first chunk of a streamed range; `None` once it has been sent.
    first: Option<RangeResult>,
    /// The number of keys that the range stream may still send before it reaches the client's
    /// limit.
    remaining: i64,
    /// The store's revision when the first chunk of the streamed range was read.
    revision: i64,
    /// The number of keys in the whole streamed range.
    count: i64,
}

impl<R: Replica> RangeChunks<R> {
    /// Creates the iterator over the chunks of `range`, given the result of reading the first chunk
    /// with [`first_chunk_range`].
    pub(crate) fn new(
        api: ApiServer<R>,
        caller: Caller,
        mut range: Range,
        first: RangeResult,
    ) -> Self {
        let RangeResult { revision, count, .. } = first;
        let remaining = if range.limit > 0 { range.limit } else { i64::MAX };
        if range.revision <= 0 {
            range.revision = revision;
        }
        Self { api, caller, next: Some(range), first: Some(first), remaining, revision, count }
    }

    fn next_chunk(&mut self, mut range: Range) -> Result<pb::RangeResponse, Status> {
        let mut read = match self.first.take() {
            Some(first) => first,
            None => {
                let read = self.api.replica.read(|store| {
                    store.authorise_range(&self.caller, &range).and_then(|()| store.range(&range))
                });
                read.map_err(grpc_errors::store_error)?
            }
        };
        let fitting_count = fitting_count(&read.found, self.api.options.max_request_bytes);
        read.more |= fitting_count < read.found.len();
        read.found.truncate(fitting_count);
        self.remaining -= fitting_count as i64;
        let Some(last) = read.found.last().filter(|_| read.more && self.remaining > 0) else {
            let header = self.api.header(self.revision);
            return Ok(response_conversion::range(
                header,
                RangeResult { count: self.count, ..read },
            ));
        };
        range.key_range.key = [&last.key[..], &[0]].concat();
        range.limit = (2 * fitting_count as i64).min(KEYS_MAX).min(self.remaining);
        self.next = Some(range);
        Ok(response_conversion::range(
            None,
            RangeResult { found: read.found, ..RangeResult::default() },
        ))
    }
}

impl<R: Replica> Iterator for RangeChunks<R> {
    type Item = Result<pb::RangeStreamResponse, Status>;

    fn next(&mut self) -> Option<Self::Item> {
        let range = self.next.take()?;
        Some(
            self.next_chunk(range)
                .map(|part| pb::RangeStreamResponse { range_response: Some(part) }),
        )
    }
}

/// Returns how many leading keys fit into `bytes_max` bytes. The first always counts as fitting.
fn fitting_count(found: &[KeyValue], bytes_max: usize) -> usize {
    let mut bytes = 0;
    let beyond = found.iter().position(|one| {
        bytes += one.key.len() + one.value.len() + KEY_OVERHEAD;
        bytes > bytes_max
    });
    beyond.map_or(found.len(), |at| at.max(1))
}
