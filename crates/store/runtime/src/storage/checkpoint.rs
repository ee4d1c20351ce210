//! Incremental writing of a snapshot as a checkpoint of the write-ahead log.

use quorate_kernel::Protocol;
use quorate_kernel::engine::encode;
use quorate_wal::{Disk, Error};

use super::{LOGS, SNAPSHOT_CHUNK, Storage, base_header};
use crate::application::SnapshotStream;

/// A checkpoint that is being written.
#[derive(Debug)]
pub(super) struct PendingCheckpoint {
    /// The protocol's encoded stable state as of the start of the checkpoint.
    protocol: Vec<u8>,
    /// The peers' encoded log ids and lengths as of the start of the checkpoint.
    logs: Vec<u8>,
    /// The size in bytes at which the buffered snapshot chunk is written to the checkpoint.
    chunk_bytes: usize,
    chunk: Vec<u8>,
    is_measured: bool,
}

/// The progress of a checkpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum CheckpointProgress {
    /// More of the checkpoint remains to be written. Holds the number of bytes that this call
    /// serialised, or `usize::MAX` while the snapshot's size is still being measured.
    InProgress(usize),
    /// The checkpoint is complete, and has replaced the earlier records of the write-ahead log.
    Done,
    /// The checkpoint did not fit on the disk. The log is unaffected.
    Aborted,
}

impl<D: Disk> Storage<D> {
    /// Returns whether the log has grown by at least the last snapshot's size and the configured
    /// minimum.
    pub(crate) fn has_outgrown_snapshot(&self) -> bool {
        self.log_growth >= self.snapshot_bytes.max(self.log_growth_min)
    }

    /// Begins a checkpoint that will supersede all records so far.
    ///
    /// # Errors
    /// If the disk fails, or there is no room.
    pub(crate) fn begin_checkpoint<P: Protocol>(
        &mut self,
        stable: &P::Stable,
        chunk_bytes: usize,
    ) -> Result<(), Error> {
        let (wal, _) = self.log.as_mut().ok_or(Error::Poisoned)?;
        wal.begin_checkpoint()?;
        self.log_growth = 0;
        let (mut protocol, chunk) = (Vec::new(), Vec::new());
        encode(stable, &mut protocol, None);
        let logs = [&[LOGS], &self.logs.encode_all()[..]].concat();
        self.planned =
            Some(PendingCheckpoint { protocol, logs, chunk_bytes, chunk, is_measured: false });
        Ok(())
    }

    /// Writes the next piece of `snapshot` to the pending checkpoint.
    ///
    /// # Errors
    /// If the disk fails.
    pub(crate) fn write_checkpoint(
        &mut self,
        snapshot: &mut dyn SnapshotStream,
    ) -> Result<CheckpointProgress, Error> {
        match self.write_piece(snapshot) {
            Err(Error::Full { .. } | Error::TooLong { .. }) => {
                (self.planned, self.snapshot_bytes) = (None, 0);
                Ok(CheckpointProgress::Aborted)
            }
            progress => progress,
        }
    }

    fn write_piece(
        &mut self,
        snapshot: &mut dyn SnapshotStream,
    ) -> Result<CheckpointProgress, Error> {
        let (wal, owner) = self.log.as_mut().ok_or(Error::Poisoned)?;
        let Some(planned) = &mut self.planned else { return Ok(CheckpointProgress::Aborted) };
        if !planned.is_measured {
            let Some(bytes) = snapshot.measure() else {
                return Ok(CheckpointProgress::InProgress(usize::MAX));
            };
            (self.snapshot_bytes, planned.is_measured) = (bytes, true);
        }
        let PendingCheckpoint { protocol, logs, chunk_bytes, chunk, .. } = planned;
        let before = chunk.len();
        if snapshot.write(chunk) {
            let bytes = chunk.len() - before;
            if chunk.len() >= *chunk_bytes {
                wal.write_checkpoint(&[&[&[SNAPSHOT_CHUNK], chunk]])?;
                chunk.clear();
            }
            return Ok(CheckpointProgress::InProgress(bytes));
        }
        let head = base_header(owner, chunk.len());
        wal.write_checkpoint(&[&[&head, chunk, protocol], &[logs]])?;
        self.planned = None;
        sync(snapshot)?;
        Ok(if wal.end_checkpoint()? {
            snapshot.on_durable();
            CheckpointProgress::Done
        } else {
            CheckpointProgress::Aborted
        })
    }

    /// Durably replaces the log with the stable state and a snapshot, which is chunked above
    /// `chunk_bytes`.
    ///
    /// # Errors
    /// If the disk fails; or if it is full, in which case the call can be retried.
    pub(crate) fn replace_log<P: Protocol>(
        &mut self,
        stable: &P::Stable,
        (snapshot, chunk_bytes): (Option<&dyn SnapshotStream>, usize),
    ) -> Result<(), Error> {
        let Some(mut snapshot) = snapshot.map(SnapshotStream::checkpoint) else {
            return self.reset::<P>(stable, &[]);
        };
        if std::iter::repeat_with(|| snapshot.measure()).flatten().next() <= Some(chunk_bytes) {
            let mut whole = Vec::new();
            snapshot.write_all(&mut whole);
            sync(&*snapshot)?;
            return self.reset::<P>(stable, &whole).map(|()| snapshot.on_durable());
        }
        self.begin_checkpoint::<P>(stable, chunk_bytes)?;
        while let CheckpointProgress::InProgress(_) = self.write_piece(&mut *snapshot)? {}
        // A checkpoint does not count as a batch, so add one to show peers that this log is newer.
        self.append(&mut vec![super::STEPS])
    }
}

fn sync(snapshot: &dyn SnapshotStream) -> Result<(), Error> {
    snapshot.sync().map_err(|source| Error::Disk {
        operation: "sync",
        name: "the values".into(),
        source,
    })
}
