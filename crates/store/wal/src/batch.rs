//! The form of a batch on the disk: a preface and the records, over sectors that follow each other.

use crate::sector::{Kind, PAYLOAD_BYTES};
use crate::segment::Chain;

/// The size of the head of a batch: the hash of the records before, the number of sectors, and the
/// number of bytes in records.
pub(crate) const PREFACE_BYTES: usize = 24;

/// The number of sectors that a batch takes with so many bytes of records.
pub(crate) fn sectors_of(bytes: usize) -> u64 {
    (PREFACE_BYTES + bytes).div_ceil(PAYLOAD_BYTES) as u64
}

/// The head of a batch after the batches with this hash, whose records have so many bytes with
/// their lengths.
pub(crate) fn preface(before: &Chain, bytes: usize) -> Vec<u8> {
    let lengths = [(sectors_of(bytes) as u32).to_le_bytes(), (bytes as u32).to_le_bytes()];
    [&before[..], lengths.as_flattened()].concat()
}

/// The destination of the sectors of a batch: its number, its kind, and its payload.
pub(crate) type Put<'a> = dyn FnMut(u64, Kind, &[u8]) + 'a;

/// A batch that is put into sectors part by part.
#[derive(Debug)]
pub(crate) struct Sectors {
    /// The number that it has, and the next.
    many: u64,
    at: u64,
    /// The bytes that are not a whole sector yet.
    payload: Vec<u8>,
}

impl Sectors {
    /// A batch that has so many.
    pub(crate) fn new(many: u64) -> Self {
        Self { many, at: 0, payload: Vec::with_capacity(PAYLOAD_BYTES) }
    }

    /// The next part; sectors that are full are handed out.
    pub(crate) fn push(&mut self, mut part: &[u8], put: &mut Put<'_>) {
        while !part.is_empty() {
            let (now, after) = part.split_at(part.len().min(PAYLOAD_BYTES - self.payload.len()));
            self.payload.extend_from_slice(now);
            part = after;
            if self.payload.len() == PAYLOAD_BYTES {
                self.hand_out(put);
            }
        }
    }

    /// There is no more: the last sector is handed out.
    pub(crate) fn end(&mut self, put: &mut Put<'_>) {
        if !self.payload.is_empty() {
            self.hand_out(put);
        }
    }

    fn hand_out(&mut self, put: &mut Put<'_>) {
        put(self.at, kind(self.at, self.many), &self.payload);
        self.payload.clear();
        self.at += 1;
    }
}

/// The kind of a sector, by its place in the batch.
pub(crate) fn kind(at: u64, many: u64) -> Kind {
    let first = if at == 0 { Kind::FIRST } else { Kind::INNER };
    if at + 1 == many { first.and(Kind::LAST) } else { first }
}

/// The hash of all batches, with one more.
pub(crate) fn chained(before: &Chain, records: &[&[u8]]) -> Chain {
    let mut hasher = blake3::Hasher::new();
    hasher.update(before);
    for part in records {
        hasher.update(part);
    }
    let mut chain = [0; 16];
    chain.copy_from_slice(&hasher.finalize().as_bytes()[..16]);
    chain
}
