//! Stable storage on the write-ahead log: appending a protocol's records and replaying them after a
//! crash.

mod checkpoint;

use std::fmt;
use std::sync::Arc;

use quorate_kernel::engine::{decode_for, encode};
use quorate_kernel::{Coded, Process, Protocol, RecordOf, Stable};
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
const SNAPSHOT_CHUNK: u8 = 5;
/// Tag of the base record, which holds the full stable state and starts every log, after any
/// snapshot chunks. Its header has the log's owner and the size of the snapshot or of its last
/// chunk. The tag changes with the format of the records, so that another format is refused.
const BASE: u8 = 6;
const BASE_HEADER_BYTES: usize = 1 + 8 + 2 + 8 + 8;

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
            Self::ForeignRecord { record } => write!(
                out,
                "record {record} of the log is none of this protocol in this group, or has \
                 another format; use the program, protocol, size and parameters that the folder \
                 was made for, or another folder"
            ),
            Self::WrongOwner { found, expected } if found.cluster != expected.cluster => write!(
                out,
                "the log is that of {} in group {:016x}, and this is {} in group {:016x}: put this \
                 process's own folder back, or name it",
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
    /// Reads the log of a process in a group of `n`, without modifying the disk. A new log gets the
    /// id in `owner`.
    ///
    /// # Errors
    /// If the log is corrupted or rolled back, or belongs to another process or protocol.
    pub fn read<P: Protocol>(
        disk: D,
        owner: LogOwner,
        (config, n): (&P::Config, u16),
    ) -> Result<ScannedStorage<P, D>, RecoveryError> {
        let mut snapshot = Vec::new();
        let mut read = Self::read_loading::<P>(disk, owner, (config, n), &mut |chunk| {
            snapshot.extend(chunk);
            true
        })?;
        if !snapshot.is_empty() {
            snapshot.append(&mut read.replayed.snapshot);
            read.replayed.snapshot = snapshot;
        }
        Ok(read)
    }

    /// Reads the log and passes every snapshot chunk but the last to `load`, so that a large
    /// snapshot is never in memory whole. `load` returns false for an invalid chunk.
    ///
    /// # Errors
    /// If the log is corrupted or rolled back, or belongs to another process or protocol, as in
    /// [`Storage::read`].
    pub fn read_loading<P: Protocol>(
        disk: D,
        expected: LogOwner,
        (config, n): (&P::Config, u16),
        load: &mut dyn FnMut(&[u8]) -> bool,
    ) -> Result<ScannedStorage<P, D>, RecoveryError> {
        let mut replayed = ReplayedState::<P>::blank(config);
        let logs_of =
            |owner: LogOwner| (owner, Arc::new(PeerLogRegistry::new(owner.process, n, owner.log)));
        let (mut found, mut failure): (Option<(LogOwner, Arc<PeerLogRegistry>)>, _) = (None, None);
        let (mut records, mut snapshot_bytes, mut log_growth) = (0, 0, 0);
        let mut take = |record: Vec<u8>| {
            let foreign = RecoveryError::ForeignRecord { record: records };
            records += 1;
            *(if found.is_none() { &mut snapshot_bytes } else { &mut log_growth }) += record.len();
            if let (None, [SNAPSHOT_CHUNK, chunk @ ..]) = (&found, &record[..]) {
                return if load(chunk) { Ok(()) } else { Err(foreign) };
            }
            let (owner, logs) = match (&found, owner_of(&record)) {
                (Some(found), _) => found,
                (None, Some(owner)) => &*found.insert(logs_of(owner)),
                (None, None) => return Err(foreign),
            };
            if (owner.cluster, owner.process) != (expected.cluster, expected.process) {
                return Err(RecoveryError::WrongOwner { found: *owner, expected });
            }
            replayed.replay(record, (config, n), logs).ok_or(foreign)
        };
        let read = Wal::read_each(disk, &mut |record| {
            failure = failure.take().or_else(|| take(record).err());
        });
        let mut log = read.map_err(RecoveryError::Log)?;
        if let Some(other @ RecoveryError::WrongOwner { .. }) = failure {
            return Err(other);
        }
        log.check_not_rolled_back().map_err(RecoveryError::Log)?;
        let is_new = found.is_none();
        failure
            .or((is_new && records > 0).then_some(RecoveryError::ForeignRecord { record: 0 }))
            .map_or(Ok(()), Err)?;
        let (owner, logs) = found.unwrap_or_else(|| logs_of(expected));
        logs.set_own(log.batches());
        Ok(ScannedStorage { log, owner, logs, replayed, is_new, snapshot_bytes, log_growth })
    }

    /// Reads and opens the log of a process in a group of `n`, or creates one.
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
        Self::read(disk, owner, of)?.open(settings)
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
    owner: LogOwner,
    logs: Arc<PeerLogRegistry>,
    replayed: ReplayedState<P>,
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
        let Self { log, owner, logs, replayed, is_new, snapshot_bytes, log_growth } = self;
        let opened = log.open(settings).map_err(RecoveryError::Log)?;
        let mut storage = Storage::new(Some((opened.wal, owner)), logs);
        storage.snapshot_bytes = snapshot_bytes;
        storage.log_growth = log_growth;
        if is_new {
            storage.begin(&replayed.stable).map_err(RecoveryError::Log)?;
        }
        let ReplayedState { stable, snapshot } = replayed;
        Ok(RecoveredStorage { storage, stable, snapshot, torn: opened.torn })
    }
}

/// Open stable storage, with the state recovered from it.
#[derive(Debug)]
pub struct RecoveredStorage<P: Protocol, D> {
    /// The node's recovered stable storage, open for appending records.
    pub storage: Storage<D>,
    /// The protocol's recovered stable state.
    pub stable: P::Stable,
    /// The application's stored snapshot, without any chunks already loaded. It does not reflect
    /// later records.
    pub snapshot: Vec<u8>,
    /// True if a torn write was truncated from the log.
    pub torn: bool,
}

impl<P: Protocol, D: Disk> RecoveredStorage<P, D> {
    /// Initialises an empty log with `record` and a snapshot, which is chunked above `chunk_bytes`.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn initialise_with(
        mut self,
        record: &RecordOf<P>,
        snapshot: &dyn SnapshotStream,
        chunk_bytes: usize,
    ) -> Result<(), Error> {
        self.stable.apply(record);
        self.storage.replace_log::<P>(&self.stable, (Some(snapshot), chunk_bytes))
    }
}

impl<P: Protocol, D> RecoveredStorage<P, D> {
    /// Returns empty storage without a log, for a protocol that stores nothing.
    pub fn volatile(config: &P::Config, me: Process, n: u16) -> Self {
        let logs = Arc::new(PeerLogRegistry::new(me, n, 0));
        let storage = Storage::new(None, logs);
        let ReplayedState { stable, snapshot } = ReplayedState::<P>::blank(config);
        Self { storage, stable, snapshot, torn: false }
    }
}

/// The stable state and snapshot obtained by replaying a log.
#[derive(Debug)]
struct ReplayedState<P: Protocol> {
    stable: P::Stable,
    snapshot: Vec<u8>,
}

impl<P: Protocol> ReplayedState<P> {
    /// Returns the state of an empty log.
    fn blank(config: &P::Config) -> Self {
        Self { stable: P::initial_stable(config), snapshot: Vec::new() }
    }

    /// Applies one log record. Returns `None` if it cannot be decoded.
    fn replay(
        &mut self,
        record: Vec<u8>,
        (config, n): (&P::Config, u16),
        logs: &PeerLogRegistry,
    ) -> Option<()> {
        match &record[..] {
            [BASE, ..] => {
                let stable = &record[BASE_HEADER_BYTES + base_snapshot(&record)?.len()..];
                self.stable = decode_for::<P, _>(config, stable, n, None).ok()?;
                self.snapshot = into_snapshot(record);
            }
            [STEPS, steps @ ..] => {
                let mut rest = steps;
                while !rest.is_empty() {
                    let (bytes, after) = rest.split_first_chunk::<4>()?;
                    let (one, after) =
                        after.split_at_checked(u32::from_le_bytes(*bytes) as usize)?;
                    let record: RecordOf<P> = decode_for::<P, _>(config, one, n, None).ok()?;
                    self.stable.apply(&record);
                    rest = after;
                }
            }
            [LOGS, known @ ..] => logs.restore(known)?,
            _ => return None,
        }
        Some(())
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

/// Returns the owner named in the base record that starts a write-ahead log, or `None` for any
/// other record.
fn owner_of(record: &[u8]) -> Option<LogOwner> {
    let (cluster, rest) = record.strip_prefix(&[BASE])?.split_first_chunk::<8>()?;
    let (process, rest) = rest.split_first_chunk::<2>()?;
    let (log, _) = rest.split_first_chunk::<8>()?;
    Some(LogOwner {
        cluster: u64::from_le_bytes(*cluster),
        process: Process(u16::from_le_bytes(*process)),
        log: u64::from_le_bytes(*log),
    })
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

/// Reduces the base record that starts a write-ahead log to its snapshot bytes ([`base_snapshot`]),
/// in place; empty if it has none.
fn into_snapshot(mut record: Vec<u8>) -> Vec<u8> {
    record.truncate(BASE_HEADER_BYTES + base_snapshot(&record).map_or(0, <[u8]>::len));
    record.drain(..BASE_HEADER_BYTES.min(record.len()));
    record
}

/// Returns the snapshot bytes in the base record that starts a write-ahead log, or `None` if the
/// record is too short.
fn base_snapshot(record: &[u8]) -> Option<&[u8]> {
    let (base_header, rest) = record.split_at_checked(BASE_HEADER_BYTES)?;
    let length = base_header.last_chunk::<8>()?;
    rest.get(..usize::try_from(u64::from_le_bytes(*length)).ok()?)
}
