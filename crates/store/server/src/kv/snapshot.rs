//! Snapshots of the key-value store: taking, serialising and installing them.

use std::collections::BTreeMap;
use std::io;

use quorate_kernel::engine::decode;
use quorate_kernel::{Process, encoded};
use quorate_mvcc::{CorruptData, SnapshotDecoder, SnapshotEncoder, Store};
use quorate_runtime::SnapshotStream;

use super::KvStateMachine;
use super::expiry_votes::ExpiryVotes;
use super::fault_model::FaultModel;
use super::member::Member;
use crate::replication::LogProtocol;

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
    store: Store,
    votes: ExpiryVotes,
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

/// The snapshots that a process is taking and receiving.
#[derive(Debug, Default)]
pub(super) struct Snapshots {
    /// The log index of the next snapshot, and the applied count at which to take it.
    pub(super) due: Option<(u64, u64)>,
    /// The latest snapshot, until the runtime takes it.
    pub(super) taken: Option<StoreSnapshot>,
    /// True if the state was replaced from outside the log since the runtime took a snapshot.
    pub(super) is_received: bool,
    /// Partly loaded snapshots, by sender. This process's own is the checkpoint.
    pub(super) incoming: BTreeMap<Process, PartialSnapshot>,
}

impl<L: LogProtocol> KvStateMachine<L> {
    /// Takes the snapshot for `stable` as soon as the store has applied exactly the compacted
    /// slots.
    pub(super) fn await_snapshot(&mut self, stable: &L::Stable) {
        let missed = self.snapshots.due.replace(L::compacted(stable));
        self.snapshots.taken = None;
        self.faults.on_snapshot_due(stable, missed.is_some());
        self.snapshot_if_due();
    }

    pub(super) fn snapshot_if_due(&mut self) {
        let Member { shared, applied, leases, .. } = &self.member;
        if let Some((index, _)) = self.snapshots.due.take_if(|(_, due)| due == applied) {
            let snapshot = StoreSnapshot::new(&shared.store(), index, *applied, &leases.votes);
            self.faults.on_snapshot(self.snapshots.taken.insert(snapshot));
        }
    }

    pub(super) fn replace_store(
        &mut self,
        LoadedSnapshot { applied, store, votes, .. }: LoadedSnapshot,
    ) {
        let member = &mut self.member;
        (member.applied, member.leases.votes) = (applied, votes);
        member.shared.replace(store);
        if member.leases.timers.is_some() {
            member.restart_timers();
        }
    }

    /// Empties the store, when the process rejoins as a new member with an empty log.
    pub(super) fn reset(&mut self) {
        self.snapshots.is_received = true;
        let (store, votes) = (self.member.shared.store().emptied(), ExpiryVotes::default());
        self.replace_store(LoadedSnapshot { index: 0, applied: 0, store, votes });
        self.snapshot_if_due();
    }

    /// Installs the received snapshot through slot `through`, unless that slot is already applied.
    pub(super) fn install_snapshot(&mut self, through: u64) {
        if self.member.applied < through {
            // The runtime never accepts or stores such a message without its snapshot.
            let state = self.member.staged.remove(&through).expect("a state comes with its store");
            assert_eq!(
                state.applied, through,
                "a snapshot has the slot that the protocol installs"
            );
            self.member.shared.keep_history();
            self.replace_store(state);
            self.snapshots.is_received = true;
            tracing::info!(slot = through, "installed a snapshot from a peer");
            // The snapshot may cover pending commands, which are then never answered. One with a
            // deadline waits for it, since it could still reach a leader until then.
            self.member.abandon_writes(|write| write.entry.deadline().is_none());
        }
        self.member.staged.retain(|slots, _| *slots > through);
        self.snapshot_if_due();
    }
}

/// Reads two little-endian `u64`s from the start of `bytes`.
pub(crate) fn read_u64_pair(bytes: &[u8]) -> Option<(u64, u64)> {
    let (one, rest) = bytes.split_first_chunk::<8>()?;
    let (other, _) = rest.split_first_chunk::<8>()?;
    Some((u64::from_le_bytes(*one), u64::from_le_bytes(*other)))
}
