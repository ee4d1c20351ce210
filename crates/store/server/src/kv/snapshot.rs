//! Serialises and loads snapshots of the key-value store.

use std::io;

use quorate_kernel::encoded;
use quorate_kernel::engine::decode;
use quorate_mvcc::{CorruptData, SnapshotDecoder, SnapshotEncoder, Store};
use quorate_runtime::SnapshotStream;

use super::expiry_votes::ExpiryVotes;

/// The approximate size of a chunk of a snapshot, in bytes.
pub(crate) const CHUNK_BYTES: usize = 256 << 10;
/// Size of a snapshot's header: the last compacted log index, the number of applied slots, and
/// the length of the votes on leases, which follow.
const HEADER_BYTES: usize = 24;

/// A point-in-time snapshot of the store, with its header, serialised incrementally.
#[derive(Debug)]
pub(crate) struct StoreSnapshot {
    header: Vec<u8>,
    begun: bool,
    store: SnapshotEncoder,
}

impl StoreSnapshot {
    /// Takes a snapshot of `store` at log `index`, after `applied` slots.
    pub(crate) fn new(store: &Store, index: u64, applied: u64, votes: &ExpiryVotes) -> Self {
        let votes = encoded(votes);
        let header =
            [[index, applied, votes.len() as u64].map(u64::to_le_bytes).as_flattened(), &votes]
                .concat();
        Self { header, begun: false, store: store.snapshot_encoder() }
    }
}

impl SnapshotStream for StoreSnapshot {
    fn measure(&mut self) -> Option<usize> {
        self.store.measure().map(|bytes| self.header.len() + bytes)
    }

    fn write(&mut self, out: &mut Vec<u8>) -> bool {
        if !std::mem::replace(&mut self.begun, true) {
            out.extend(&self.header);
        }
        self.store.write(out)
    }

    fn rewound(&self) -> Box<dyn SnapshotStream> {
        Box::new(Self { header: self.header.clone(), begun: false, store: self.store.rewound() })
    }

    fn checkpoint(&self) -> Box<dyn SnapshotStream> {
        Box::new(Self { header: self.header.clone(), begun: false, store: self.store.checkpoint() })
    }

    fn sync(&self) -> io::Result<()> {
        self.store.sync()
    }

    fn on_durable(&self) {
        self.store.on_durable();
    }
}

/// A snapshot that has been loaded.
#[derive(Debug)]
pub(super) struct LoadedSnapshot {
    pub(super) index: u64,
    pub(super) applied: u64,
    pub(super) store: Store,
    pub(super) votes: ExpiryVotes,
}

/// A snapshot of which only some chunks have been loaded.
#[derive(Debug)]
pub(super) struct PartialSnapshot {
    header: Vec<u8>,
    store: SnapshotDecoder,
}

impl PartialSnapshot {
    pub(super) fn new(store: SnapshotDecoder) -> Self {
        Self { header: Vec::new(), store }
    }

    /// Returns the number of bytes that the header is known to lack.
    fn lacking(&self) -> usize {
        let length = self.header.get(..HEADER_BYTES).and_then(<[u8]>::last_chunk);
        let length = length.map_or(0, |length| u64::from_le_bytes(*length) as usize);
        HEADER_BYTES.saturating_add(length) - self.header.len()
    }

    /// Loads the next chunk.
    pub(super) fn push(&mut self, mut chunk: &[u8]) -> Result<(), CorruptData> {
        while let count @ 1.. = self.lacking().min(chunk.len()) {
            self.header.extend(&chunk[..count]);
            chunk = &chunk[count..];
        }
        self.store.push(chunk)
    }

    /// Returns the snapshot after its last chunk.
    pub(super) fn finish(self) -> Result<LoadedSnapshot, CorruptData> {
        let votes = self.header.get(HEADER_BYTES..).and_then(|it| decode(it, 0, None).ok());
        let ((index, applied), votes) =
            read_u64_pair(&self.header).zip(votes).ok_or(CorruptData::Truncated)?;
        Ok(LoadedSnapshot { index, applied, store: self.store.finish()?, votes })
    }
}

/// Reads two little-endian `u64`s from the start of `bytes`.
pub(crate) fn read_u64_pair(bytes: &[u8]) -> Option<(u64, u64)> {
    let (one, rest) = bytes.split_first_chunk::<8>()?;
    let (other, _) = rest.split_first_chunk::<8>()?;
    Some((u64::from_le_bytes(*one), u64::from_le_bytes(*other)))
}
