//! Checkpoints: writing snapshots to disk so that compacted log entries can be deleted.
//!
//! The protocol compacts its log once the application has a snapshot that covers the entries. On
//! disk the entries stay until the snapshot is durable, and it is written in the background. So
//! compaction records are not written: after a crash the log is longer again, and the protocol
//! repeats the compaction.
//!
//! A snapshot is written only when the log has grown by the size of the previous one. So snapshots
//! add at most about twice the bytes of the records, however often the protocol compacts.
//!
//! A snapshot received from another process is written at once, with the stable state, because the
//! local log lacks its entries.

use std::ops::Range;

use quorate_kernel::Protocol;
use quorate_wal::{Disk, Error};

use super::Node;
use crate::application::{Application, SnapshotStream};
use crate::storage::CheckpointProgress;

/// The warning when a snapshot does not fit on the disk. The next one is tried when it is due.
const DISK_FULL_WARNING: &str = "no room for the state: the log stays as long as it is";

/// The latest snapshot, and the progress of writing it to disk.
#[derive(Debug, Default)]
pub(super) struct CheckpointState {
    /// The byte ranges, in the buffer of uncommitted records, of those that compact the protocol's
    /// log and so are left out of the write-ahead log.
    compaction_records: Vec<Range<usize>>,
    /// The snapshot that is being written to disk in the background, if any.
    saving: Option<Box<dyn SnapshotStream>>,
    /// The snapshot for the last compaction, once the application has taken it. `is_due` is true if
    /// it is to be written next.
    latest: Option<Box<dyn SnapshotStream>>,
    is_due: bool,
    /// True if the write-ahead log must be replaced at once by the stable state and the snapshot,
    /// instead of checkpointed in the background.
    replaces: bool,
}

impl CheckpointState {
    /// Creates the state of a process whose latest snapshot is already on disk.
    pub(super) fn restored(latest: Option<Box<dyn SnapshotStream>>) -> Self {
        Self { latest, ..Self::default() }
    }

    /// Notes that this byte range of the uncommitted records holds a record that compacts the
    /// protocol's log.
    pub(super) fn mark_compaction(&mut self, bytes: Range<usize>) {
        self.compaction_records.push(bytes);
    }

    /// Returns whether the log was compacted since the last commit.
    pub(super) fn has_compaction(&self) -> bool {
        !self.compaction_records.is_empty()
    }

    /// Returns whether a snapshot is being written or is due.
    pub(super) fn is_saving(&self) -> bool {
        self.saving.is_some() || self.is_due && self.latest.is_some()
    }

    pub(super) fn latest(&self) -> Option<&dyn SnapshotStream> {
        self.latest.as_deref()
    }

    /// Removes the compaction records from `records`.
    fn strip_compactions(&mut self, records: &mut Vec<u8>) {
        for bytes in self.compaction_records.drain(..).rev() {
            records.drain(bytes);
        }
        let mut rest = records.get(1..);
        while let Some((length, after)) = rest.and_then(<[u8]>::split_first_chunk) {
            rest = after.get(u32::from_le_bytes(*length) as usize..);
        }
        assert_eq!(rest, Some(&[][..]), "whole records remain when the compactions are taken out");
        // Only the tag byte is left.
        if records.len() == 1 {
            records.clear();
        }
    }
}

impl<P: Protocol, A: Application<P>, D: Disk> Node<P, A, D> {
    /// Makes the buffered records durable, and advances any checkpoint.
    pub(super) fn store(&mut self) -> Result<(), Error> {
        if let Some(recording) = &mut self.recording {
            recording.flush();
        }
        if self.checkpoints.has_compaction() {
            // A trace contains all records, so while tracing the log must contain them too.
            let is_due = self.storage.has_outgrown_snapshot();
            let replaces = self.recording.is_some() || self.application.replaces_log();
            self.checkpoints.replaces |= replaces;
            if self.checkpoints.replaces {
                return self.replace_log();
            }
            self.checkpoints.strip_compactions(&mut self.records);
            (self.checkpoints.latest, self.checkpoints.is_due) = (None, is_due);
        }
        if let Some(snapshot) = self.application.take_snapshot() {
            self.checkpoints.latest = Some(snapshot);
        }
        let bytes = self.records.len();
        if bytes > 0 {
            self.storage.append(&mut self.records)?;
        }
        self.advance_checkpoint(bytes)
    }

    /// Replaces the log with the stable state and the application's snapshot.
    fn replace_log(&mut self) -> Result<(), Error> {
        self.application.flush();
        let checkpoints = &mut self.checkpoints;
        if let Some(snapshot) = self.application.take_snapshot() {
            checkpoints.latest = Some(snapshot);
        }
        let snapshot = (checkpoints.latest(), self.application.chunk_bytes());
        self.storage.replace_log::<P>(&self.stable, snapshot)?;
        *checkpoints = CheckpointState::restored(checkpoints.latest.take());
        self.records.clear();
        Ok(())
    }

    /// Starts or continues a due checkpoint. Writes at least one piece, and as many bytes as the
    /// log just grew, so that the checkpoint finishes before the log outgrows it.
    fn advance_checkpoint(&mut self, mut bytes: usize) -> Result<(), Error> {
        let checkpoints = &mut self.checkpoints;
        while let Some(snapshot) = &mut checkpoints.saving {
            match self.storage.write_checkpoint(&mut **snapshot)? {
                CheckpointProgress::InProgress(written) if written < bytes => {
                    bytes -= written;
                    continue;
                }
                CheckpointProgress::InProgress(_) => {}
                CheckpointProgress::Done => checkpoints.saving = None,
                // Retry when the next snapshot is due; until then the log stays longer.
                CheckpointProgress::Aborted => {
                    tracing::warn!("{DISK_FULL_WARNING}");
                    checkpoints.saving = None;
                }
            }
            return Ok(());
        }
        if checkpoints.latest.is_none() || !std::mem::take(&mut checkpoints.is_due) {
            return Ok(());
        }
        assert!(self.records.is_empty(), "a checkpoint holds no step that the log will repeat");
        let stable = self.application.to_checkpoint(&self.stable);
        match self.storage.begin_checkpoint::<P>(&stable, self.application.chunk_bytes()) {
            Ok(()) => checkpoints.saving = checkpoints.latest().map(SnapshotStream::checkpoint),
            Err(Error::Full { .. }) => tracing::warn!("{DISK_FULL_WARNING}"),
            Err(error) => return Err(error),
        }
        Ok(())
    }
}
