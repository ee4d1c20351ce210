//! A range in parts that are all of one revision: `KV.RangeStream` of etcd 3.7.

use quorate_mvcc::{Caller, KeyValue, Range, Ranged};
use tonic::Status;

use crate::gate::Gate;
use crate::proto::etcdserverpb as pb;
use crate::replica::Replica;
use crate::{answers, refused};

/// The number of keys that are read for the first part, as in etcd, and for any part at most.
const FIRST_KEYS: i64 = 10;
const KEYS_MAX: i64 = 2_048;
/// The bytes that the numbers and the framing of a key take in an answer at most.
const KEY_OVERHEAD: usize = 64;

/// The read for the first part of a range.
pub(crate) fn first(range: &Range) -> Range {
    let limit = if range.limit > 0 { range.limit.min(FIRST_KEYS) } else { FIRST_KEYS };
    Range { limit, ..range.clone() }
}

/// The parts of a range. Each is read when the client can take it, so a compaction beyond the
/// range's revision ends the stream with an error.
pub(crate) struct Parts<R> {
    gate: Gate<R>,
    caller: Caller,
    /// The read for the next part; `None` after the last.
    next: Option<Range>,
    /// The result of the first read, until it is sent.
    first: Option<Ranged>,
    /// The number of keys that the client still wants.
    left: i64,
    /// The store's revision at the first read, and the number of keys in the whole range.
    revision: i64,
    count: i64,
}

impl<R: Replica> Parts<R> {
    /// The parts of `range`, given what the read of [`first`] has found.
    pub(crate) fn new(gate: Gate<R>, caller: Caller, mut range: Range, first: Ranged) -> Self {
        let Ranged { revision, count, .. } = first;
        let left = if range.limit > 0 { range.limit } else { i64::MAX };
        if range.revision <= 0 {
            range.revision = revision;
        }
        Self { gate, caller, next: Some(range), first: Some(first), left, revision, count }
    }

    fn part(&mut self, mut range: Range) -> Result<pb::RangeResponse, Status> {
        let mut read = match self.first.take() {
            Some(first) => first,
            None => {
                let read = self.gate.replica.read(|store| {
                    store.permit_range(&self.caller, &range).and_then(|()| store.range(&range))
                });
                read.map_err(refused::error)?
            }
        };
        let fitting = fitting(&read.found, self.gate.options.max_request_bytes);
        read.more |= fitting < read.found.len();
        read.found.truncate(fitting);
        self.left -= fitting as i64;
        let Some(last) = read.found.last().filter(|_| read.more && self.left > 0) else {
            let header = self.gate.header(self.revision);
            return Ok(answers::range(header, Ranged { count: self.count, ..read }));
        };
        range.wanted.key = [&last.key[..], &[0]].concat();
        range.limit = (2 * fitting as i64).min(KEYS_MAX).min(self.left);
        self.next = Some(range);
        Ok(answers::range(None, Ranged { found: read.found, ..Ranged::default() }))
    }
}

impl<R: Replica> Iterator for Parts<R> {
    type Item = Result<pb::RangeStreamResponse, Status>;

    fn next(&mut self) -> Option<Self::Item> {
        let range = self.next.take()?;
        Some(self.part(range).map(|part| pb::RangeStreamResponse { range_response: Some(part) }))
    }
}

/// The number of keys that fit into so many bytes. The first always fits.
fn fitting(found: &[KeyValue], bytes_max: usize) -> usize {
    let mut bytes = 0;
    let beyond = found.iter().position(|one| {
        bytes += one.key.len() + one.value.len() + KEY_OVERHEAD;
        bytes > bytes_max
    });
    beyond.map_or(found.len(), |at| at.max(1))
}
