//! On-disk format of a batch: a header and the records, spread over consecutive sectors.

use crate::sector::{PAYLOAD_BYTES, SectorKind};
use crate::segment::ChainHash;

/// Size of a batch header: the hash of the earlier batches, the sector count and the length of the
/// records in bytes.
pub(crate) const BATCH_HEADER_BYTES: usize = 24;

/// Returns the number of sectors that a batch with `bytes` bytes of records occupies.
pub(crate) fn sectors_needed(bytes: usize) -> u64 {
    (BATCH_HEADER_BYTES + bytes).div_ceil(PAYLOAD_BYTES) as u64
}

/// Encodes a batch header. `before` is the hash of the earlier batches, and `bytes` the size of the
/// records with their length prefixes.
pub(crate) fn batch_header(before: &ChainHash, bytes: usize) -> Vec<u8> {
    let lengths = [(sectors_needed(bytes) as u32).to_le_bytes(), (bytes as u32).to_le_bytes()];
    [&before[..], lengths.as_flattened()].concat()
}

/// A callback that receives each sector of a batch: its index, its kind and its payload.
pub(crate) type SectorSink<'a> = dyn FnMut(u64, SectorKind, &[u8]) + 'a;

/// Splits the bytes of a batch into sector payloads incrementally.
#[derive(Debug)]
pub(crate) struct SectorSplitter {
    /// The number of disk sectors that the batch being split occupies; `at` is the index of the
    /// next one.
    count: u64,
    at: u64,
    /// Buffered bytes that do not fill a sector yet.
    payload: Vec<u8>,
}

impl SectorSplitter {
    /// Creates a splitter for a batch of `count` sectors.
    pub(crate) fn new(count: u64) -> Self {
        Self { count, at: 0, payload: Vec::with_capacity(PAYLOAD_BYTES) }
    }

    /// Appends the bytes `part` to the batch, and passes every completed sector to `put`.
    pub(crate) fn push(&mut self, mut part: &[u8], put: &mut SectorSink<'_>) {
        while !part.is_empty() {
            let (now, after) = part.split_at(part.len().min(PAYLOAD_BYTES - self.payload.len()));
            self.payload.extend_from_slice(now);
            part = after;
            if self.payload.len() == PAYLOAD_BYTES {
                self.emit(put);
            }
        }
    }

    /// Passes the final, partly filled sector to `put`, if there is one.
    pub(crate) fn end(&mut self, put: &mut SectorSink<'_>) {
        if !self.payload.is_empty() {
            self.emit(put);
        }
    }

    fn emit(&mut self, put: &mut SectorSink<'_>) {
        put(self.at, kind(self.at, self.count), &self.payload);
        self.payload.clear();
        self.at += 1;
    }
}

/// Returns the kind of the sector at index `at` in a batch of `count` sectors.
pub(crate) fn kind(at: u64, count: u64) -> SectorKind {
    let first = if at == 0 { SectorKind::FIRST } else { SectorKind::INNER };
    if at + 1 == count { first.and(SectorKind::LAST) } else { first }
}

/// Extends the hash chain `before` with the records of one more batch.
pub(crate) fn extend_chain(before: &ChainHash, records: &[&[u8]]) -> ChainHash {
    let mut hasher = blake3::Hasher::new();
    hasher.update(before);
    for part in records {
        hasher.update(part);
    }
    let mut chain = [0; 16];
    chain.copy_from_slice(&hasher.finalize().as_bytes()[..16]);
    chain
}
