//! Snapshots of the key-value store: taking, serialising and installing them.

use quorate_kernel::engine::decode;
use quorate_kernel::{Process, encoded};
use quorate_mvcc::{SnapshotDecoder, SnapshotEncoder, Store};
use quorate_runtime::{Application, SnapshotStream};

use super::KvStateMachine;
use super::expiry_votes::ExpiryVotes;
use crate::replication::{LogCommand, LogProtocol};

/// The approximate size of a chunk of a snapshot, in bytes.
pub(crate) const CHUNK_BYTES: usize = 256 << 10;
/// Size of a snapshot's header: the last compacted log index and the number of applied slots. In a
/// group with traitors the votes on leases follow, after their length in 8 bytes.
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
    pub(crate) fn new(
        store: &Store,
        index: u64,
        applied: u64,
        votes: Option<&ExpiryVotes>,
    ) -> Self {
        let mut header = [index, applied].map(u64::to_le_bytes).as_flattened().to_vec();
        if let Some(votes) = votes.map(encoded) {
            header.extend((votes.len() as u64).to_le_bytes().into_iter().chain(votes));
        }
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

/// A snapshot that has been loaded.
#[derive(Debug)]
pub(super) struct LoadedSnapshot {
    pub(super) index: u64,
    pub(super) applied: u64,
    store: Store,
    votes: ExpiryVotes,
}

/// A snapshot of which only some chunks have been loaded.
#[derive(Debug)]
pub(super) struct PartialSnapshot {
    header: Vec<u8>,
    has_votes: bool,
    store: SnapshotDecoder,
}

impl PartialSnapshot {
    /// Starts loading a snapshot into a store that spills old values to the same storage as `like`.
    pub(super) fn new(like: &Store, has_votes: bool) -> Self {
        Self { header: Vec::new(), has_votes, store: like.snapshot_decoder() }
    }

    /// Returns the number of bytes that the header is known to lack.
    fn lacking(&self) -> usize {
        let length = self.header.get(HEADER_BYTES..).and_then(<[u8]>::first_chunk);
        let length = length.map_or(0, |length| u64::from_le_bytes(*length) as usize);
        (HEADER_BYTES + 8 * usize::from(self.has_votes)).saturating_add(length) - self.header.len()
    }

    /// Loads the next chunk of the store's snapshot. Returns false if it is invalid.
    pub(super) fn push(&mut self, mut chunk: &[u8]) -> bool {
        while let count @ 1.. = self.lacking().min(chunk.len()) {
            self.header.extend(&chunk[..count]);
            chunk = &chunk[count..];
        }
        self.store.push(chunk).is_ok()
    }

    /// Returns the snapshot after its last chunk, if it is valid.
    pub(super) fn finish(self) -> Option<LoadedSnapshot> {
        let (index, applied) = read_u64_pair(&self.header)?;
        let votes = match self.header.get(HEADER_BYTES + 8..) {
            Some(votes) => decode(votes, 0, None).ok()?,
            None => ExpiryVotes::default(),
        };
        Some(LoadedSnapshot { index, applied, store: self.store.finish().ok()?, votes })
    }
}

impl<L: LogProtocol> KvStateMachine<L> {
    /// Loads the last chunk of a snapshot from `from`.
    pub(super) fn finish_snapshot(&mut self, from: Process, last: &[u8]) -> Option<LoadedSnapshot> {
        let is_taken = self.load_chunk(from, last);
        self.incoming.remove(&from).filter(|_| is_taken)?.finish()
    }

    /// Notes that the snapshot for `stable` is due, as (applied count, log index).
    pub(super) fn await_snapshot(&mut self, stable: &L::Stable, due: (u64, u64)) {
        let missed = self.snapshot_due.replace(due);
        self.snapshot = None;
        if let (Some(state), Some(offer)) = (&mut self.byzantine, L::snapshot_offer(stable)) {
            (state.offer, state.is_behind) = (LogCommand(encoded(&offer).into()), missed.is_some());
        }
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
        let votes = L::IS_BYZANTINE.then_some(&self.expiry_votes);
        let snapshot = StoreSnapshot::new(&self.shared.store(), index, self.applied, votes);
        if let Some(state) = &mut self.byzantine {
            state.is_behind = false;
            state.transfer.latest = Some((state.offer.clone(), snapshot.rewound()));
        }
        self.snapshot = Some(snapshot);
    }

    pub(super) fn replace_store(
        &mut self,
        LoadedSnapshot { applied, store, votes, .. }: LoadedSnapshot,
    ) {
        match L::IS_BYZANTINE {
            true => self.leases.time_all(&store),
            false => self.leases.stop(),
        }
        (self.applied, self.revision, self.expiry_votes) = (applied, store.revision(), votes);
        self.shared.replace(store);
    }

    /// Empties the store, when the process rejoins as a new member with an empty log.
    pub(super) fn reset(&mut self) {
        self.received_snapshot = true;
        let (store, votes) = (self.shared.store().emptied(), ExpiryVotes::default());
        self.replace_store(LoadedSnapshot { index: 0, applied: 0, store, votes });
        self.snapshot_if_due();
    }

    /// Installs the received snapshot through slot `through`, unless that slot is already applied.
    pub(super) fn install_snapshot(&mut self, through: u64) {
        if self.applied < through {
            let state = self.staged_snapshots.remove(&through);
            // The runtime never accepts or stores such a message without its snapshot.
            let state = state.expect("a state comes with its store");
            self.replace_store(state);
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
