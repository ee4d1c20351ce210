//! Stable storage on the write-ahead log: appending a protocol's records and replaying them after a
//! crash.

mod checkpoint;
mod replay;

use std::fmt;
use std::sync::Arc;

use quorate_kernel::engine::encode;
use quorate_kernel::{Coded, Process, Protocol, Stable};
use quorate_wal::{Disk, Error, ScannedLog, Settings, Wal};

use crate::application::SnapshotStream;
use crate::peer_log_registry::{LogOwner, PeerLogRegistry};
pub(crate) use checkpoint::CheckpointProgress;
use checkpoint::PendingCheckpoint;

/// Tag of a log record that holds the protocol records of some steps.
const STEPS: u8 = 1;
/// Tag of a write-ahead log record that stores the peers' log ids and lengths.
const LOGS: u8 = 4;
/// Tag of a write-ahead log record that holds a snapshot chunk. All chunks but the last precede the
/// base record, which has the stable state.
const SNAPSHOT_CHUNK: u8 = 7;
/// Tag of the base record, which holds the full stable state and starts every log, after any
/// snapshot chunks. Its header has the log's owner and the size of the snapshot or of its last
/// chunk. The tag changes with the format of the records, so that another format is refused.
const BASE: u8 = 8;

/// The reason why stable storage cannot be recovered.
#[derive(Debug)]
pub enum RecoveryError {
    /// Recovery failed because the write-ahead log cannot be read or opened.
    Log(Error),
    /// Recovery failed because a log record does not belong to this protocol, group and version.
    ForeignRecord {
        /// The index, from 0, of the log record that does not belong to this protocol, group and
        /// version.
        record: usize,
    },
    /// The application cannot load its stored snapshot or apply the records, for this reason.
    Application(String),
    /// The log belongs to another process or cluster.
    WrongOwner {
        /// The cluster and process that the log's base record names as its owner.
        found: LogOwner,
        /// The cluster and process that tried to open the log, and that should own it.
        expected: LogOwner,
    },
}

impl fmt::Display for RecoveryError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Log(error) => error.fmt(out),
            Self::Application(why) => write!(
                out,
                "{why}; nothing was changed: leave this process out, since an older copy or an \
                 empty folder would forget what it has promised to the others"
            ),
            Self::ForeignRecord { record } => write!(
                out,
                "record {record} of the log is none of this protocol in this cluster, or has \
                 another format; use the program, protocol, size and parameters that the folder \
                 was made for, or another folder"
            ),
            Self::WrongOwner { found, expected } if found.cluster != expected.cluster => write!(
                out,
                "the log is that of {} in cluster {:016x}, and this is {} in cluster {:016x}: put \
                 this process's own folder back, or name it",
                found.process, found.cluster, expected.process, expected.cluster
            ),
            Self::WrongOwner { found, expected } => write!(
                out,
                "the log is that of {0}, and this is {1}: the folders were exchanged or copied. \
                 Put the folder of each process back; without its own, {1} must not run",
                found.process, expected.process
            ),
        }
    }
}

impl std::error::Error for RecoveryError {}

/// The stable storage of a node: a write-ahead log, or none if the protocol stores nothing.
#[derive(Debug)]
pub struct Storage<D> {
    log: Option<(Wal<D>, LogOwner)>,
    logs: Arc<PeerLogRegistry>,
    /// The checkpoint being written, if any.
    planned: Option<PendingCheckpoint>,
    /// The size of the last snapshot. `log_growth` is the size of the records written since.
    snapshot_bytes: usize,
    log_growth: usize,
    /// The minimum log growth in bytes before a snapshot is written.
    log_growth_min: usize,
}

impl<D> Storage<D> {
    fn new(log: Option<(Wal<D>, LogOwner)>, logs: Arc<PeerLogRegistry>) -> Self {
        Self { log, logs, planned: None, snapshot_bytes: 0, log_growth: 0, log_growth_min: 0 }
    }

    /// Defers snapshots until the log has grown by at least `bytes` since the last one.
    pub fn set_min_log_growth(&mut self, bytes: usize) {
        self.log_growth_min = bytes;
    }
}

impl<D: Disk> Storage<D> {
    /// Reads and opens the log of a process in a group of `n`, or creates one. A stored snapshot is
    /// skipped.
    ///
    /// # Errors
    /// If the disk fails, or the log is corrupted, rolled back or not this process's, as in
    /// [`Storage::read`].
    pub fn open<P: Protocol>(
        disk: D,
        settings: Settings,
        owner: LogOwner,
        of: (&P::Config, u16),
    ) -> Result<RecoveredStorage<P, D>, RecoveryError> {
        Self::read(disk, Some(owner), of, &mut ())?.open(settings)
    }

    /// Writes the first record of an empty write-ahead log: its owner and the initial stable state.
    fn begin<S: Stable>(&mut self, blank: &S) -> Result<(), Error> {
        let (wal, owner) = self.log.as_mut().ok_or(Error::Poisoned)?;
        let mut base = base_header(owner, 0);
        encode(blank, &mut base, None);
        wal.append(&base)?;
        wal.commit()?;
        self.logs.set_own(wal.batches());
        Ok(())
    }

    /// Returns the registry of the id and length of each process's write-ahead log.
    pub(crate) fn logs(&self) -> &Arc<PeerLogRegistry> {
        &self.logs
    }

    /// Makes `records` durable and then clears them, so that the call can be retried if the disk is
    /// full.
    pub(crate) fn append(&mut self, records: &mut Vec<u8>) -> Result<(), Error> {
        let (wal, _) = self.log.as_mut().ok_or(Error::Poisoned)?;
        if wal.pending_bytes() == 0 {
            wal.append(records)?;
            let changes = self.logs.encode_changes(false);
            if !changes.is_empty() {
                wal.append(&[&[LOGS], &changes[..]].concat())?;
            }
        }
        wal.commit()?;
        assert_eq!(wal.batches(), self.logs.own().batches + 1, "the records are one synced batch");
        self.logs.set_own(wal.batches());
        self.log_growth += records.len();
        records.clear();
        Ok(())
    }

    /// Replaces the log with the stable state and an unchunked snapshot.
    fn reset<P: Protocol>(&mut self, stable: &P::Stable, snapshot: &[u8]) -> Result<(), Error> {
        let (wal, owner) = self.log.as_mut().ok_or(Error::Poisoned)?;
        self.planned = None;
        let mut protocol = Vec::new();
        encode(stable, &mut protocol, None);
        let base_header = base_header(owner, snapshot.len());
        let base: [&[u8]; 3] = [&base_header, snapshot, &protocol];
        let changes = self.logs.encode_changes(true);
        wal.reset(&[&base, &[&[LOGS], &changes]])?;
        (self.log_growth, self.snapshot_bytes) = (0, snapshot.len());
        self.logs.set_own(wal.batches());
        Ok(())
    }

    /// The number of bytes that the log takes on the disk.
    pub fn disk_bytes(&self) -> u64 {
        self.log.as_ref().map_or(0, |(wal, _)| wal.disk_bytes())
    }
}

/// Stable storage that has been read and replayed, but not yet opened for writing.
#[derive(Debug)]
pub struct ScannedStorage<P: Protocol, D> {
    log: ScannedLog<D>,
    /// The process that writes the log.
    pub owner: LogOwner,
    logs: Arc<PeerLogRegistry>,
    /// The protocol's stable state after the last record.
    pub stable: P::Stable,
    is_new: bool,
    /// The size in bytes of the snapshot found in the log. `log_growth` is the size of the records
    /// after it.
    snapshot_bytes: usize,
    log_growth: usize,
}

impl<P: Protocol, D: Disk> ScannedStorage<P, D> {
    /// True if there is no log yet.
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// Returns the registry of the id and length of each process's write-ahead log.
    pub fn logs(&self) -> &Arc<PeerLogRegistry> {
        &self.logs
    }

    /// Opens the log, or creates one with its owner in the first record.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn open(self, settings: Settings) -> Result<RecoveredStorage<P, D>, RecoveryError> {
        let Self { log, owner, logs, stable, is_new, snapshot_bytes, log_growth } = self;
        let opened = log.open(settings).map_err(RecoveryError::Log)?;
        let mut storage = Storage::new(Some((opened.wal, owner)), logs);
        storage.snapshot_bytes = snapshot_bytes;
        storage.log_growth = log_growth;
        if is_new {
            storage.begin(&stable).map_err(RecoveryError::Log)?;
        }

        Ok(RecoveredStorage { storage, stable, torn: opened.torn })
    }
}

/// Open stable storage, with the state recovered from it.
#[derive(Debug)]
pub struct RecoveredStorage<P: Protocol, D> {
    /// The node's recovered stable storage, open for appending records.
    pub storage: Storage<D>,
    /// The protocol's recovered stable state.
    pub stable: P::Stable,
    /// True if a torn write was truncated from the log.
    pub torn: bool,
}

impl<P: Protocol, D: Disk> RecoveredStorage<P, D> {
    /// Initialises an empty log with `stable` and a snapshot, which is chunked above `chunk_bytes`.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn initialise_with(
        mut self,
        stable: &P::Stable,
        snapshot: &dyn SnapshotStream,
        chunk_bytes: usize,
    ) -> Result<(), Error> {
        self.storage.replace_log::<P>(stable, (Some(snapshot), chunk_bytes))
    }
}

impl<P: Protocol, D> RecoveredStorage<P, D> {
    /// Returns empty storage without a log, for a protocol that stores nothing.
    pub fn volatile(config: &P::Config, me: Process, n: u16) -> Self {
        let logs = Arc::new(PeerLogRegistry::new(me, n, 0));
        let storage = Storage::new(None, logs);
        let stable = P::initial_stable(config);
        Self { storage, stable, torn: false }
    }
}

/// Encodes the header of the base record that starts a write-ahead log: the log's owner and the
/// size of the snapshot.
fn base_header(owner: &LogOwner, snapshot_bytes: usize) -> Vec<u8> {
    let LogOwner { cluster, process, log } = owner;
    let mut base_header = vec![BASE];
    base_header.extend(cluster.to_le_bytes());
    base_header.extend(process.0.to_le_bytes());
    base_header.extend(log.to_le_bytes());
    base_header.extend((snapshot_bytes as u64).to_le_bytes());
    base_header
}

/// Appends a length-prefixed protocol record to the buffer `records`, which becomes one write-ahead
/// log record tagged `STEPS`.
pub(crate) fn put<R: Coded>(record: &R, records: &mut Vec<u8>) {
    if records.is_empty() {
        records.push(STEPS);
    }
    let before = records.len();
    records.extend([0; 4]);
    encode(record, records, None);
    let bytes = (records.len() - before - 4) as u32;
    records[before..before + 4].copy_from_slice(&bytes.to_le_bytes());
}
