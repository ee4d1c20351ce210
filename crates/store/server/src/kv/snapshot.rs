//! Snapshots of the key-value store: taking, serialising and installing them.

use quorate_kernel::Process;
use quorate_mvcc::{SnapshotDecoder, SnapshotEncoder, Store};
use quorate_replication::LogProtocol;
use quorate_runtime::{Application, SnapshotStream};

use super::KvStateMachine;

/// The cluster version that introduced background checkpoints.
pub(super) const CHECKPOINTS_VERSION: u16 = 2;
/// The cluster version that introduced chunked snapshots, whose chunks have about `CHUNK_BYTES`.
pub(super) const CHUNKS_VERSION: u16 = 3;
pub(crate) const CHUNK_BYTES: usize = 256 << 10;
/// Size of a snapshot's header: the last compacted log index and the number of applied slots.
const HEADER_BYTES: usize = 16;

/// A point-in-time snapshot of the store, with its header, serialised incrementally.
#[derive(Debug)]
pub(crate) struct StoreSnapshot {
    header: Vec<u8>,
    begun: bool,
    store: SnapshotEncoder,
}

impl StoreSnapshot {
    /// Takes a snapshot of `store` at log `index`, after `applied` slots.
    pub(crate) fn new(store: &Store, index: u64, applied: u64) -> Self {
        let header = [index, applied].map(u64::to_le_bytes).as_flattened().to_vec();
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
}

/// A snapshot of which only some chunks have been loaded.
#[derive(Debug)]
pub(super) struct PartialSnapshot {
    header: Vec<u8>,
    store: SnapshotDecoder,
}

impl PartialSnapshot {
    /// Starts loading a snapshot into a store that spills old values to the same storage as `like`.
    pub(super) fn new(like: &Store) -> Self {
        Self { header: Vec::new(), store: like.snapshot_decoder() }
    }

    /// Loads the next chunk of the store's snapshot. Returns false if it is invalid.
    pub(super) fn push(&mut self, chunk: &[u8]) -> bool {
        let (header, rest) = chunk.split_at(chunk.len().min(HEADER_BYTES - self.header.len()));
        self.header.extend(header);
        self.store.push(rest).is_ok()
    }
}

impl<L: LogProtocol> KvStateMachine<L> {
    /// Loads the last chunk of a snapshot from `from`. Returns its log index, its applied count and
    /// the store.
    pub(super) fn finish_snapshot(
        &mut self,
        from: Process,
        last: &[u8],
    ) -> Option<(u64, u64, Store)> {
        let is_taken = self.load_chunk(from, last);
        let PartialSnapshot { header, store } = self.incoming.remove(&from).filter(|_| is_taken)?;
        let (index, applied) = read_u64_pair(&header)?;
        Some((index, applied, store.finish().ok()?))
    }

    /// Takes the snapshot that a log compaction has requested, if the store has applied exactly the
    /// compacted slots.
    pub(super) fn snapshot_if_due(&mut self) {
        if self.snapshot_due.is_some_and(|(when, _)| when == self.applied) {
            self.capture_snapshot();
        }
    }

    pub(super) fn capture_snapshot(&mut self) {
        let Some((_, index)) = self.snapshot_due.take() else { return };
        self.snapshot = Some(StoreSnapshot::new(&self.shared.store(), index, self.applied));
    }

    pub(super) fn replace_store(&mut self, applied: u64, store: Store) {
        self.revision = store.revision();
        self.shared.replace(store);
        self.applied = applied;
        self.leases.stop();
    }

    /// Empties the store, when the process rejoins as a new member with an empty log.
    pub(super) fn reset(&mut self) {
        self.received_snapshot = true;
        let empty = self.shared.store().emptied();
        self.replace_store(0, empty);
        self.snapshot_if_due();
    }

    /// Installs the received snapshot through slot `through`, unless that slot is already applied.
    pub(super) fn install_snapshot(&mut self, through: u64) {
        if self.applied < through {
            let state = self.staged_snapshots.remove(&through);
            // The runtime never accepts or stores such a message without its snapshot.
            let state = state.expect("a state comes with its store");
            self.replace_store(through, state);
            self.received_snapshot = true;
            self.abandon_writes(|_| true);
        }
        self.staged_snapshots.retain(|slots, _| *slots > through);
        self.snapshot_if_due();
    }
}

/// Reads two little-endian `u64`s from the start of `bytes`.
pub(crate) fn read_u64_pair(bytes: &[u8]) -> Option<(u64, u64)> {
    let (one, rest) = bytes.split_first_chunk::<8>()?;
    let (other, _) = rest.split_first_chunk::<8>()?;
    Some((u64::from_le_bytes(*one), u64::from_le_bytes(*other)))
}
