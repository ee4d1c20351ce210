//! Checkpoints: records that supersede all earlier ones, written concurrently with new commits.
//!
//! A checkpoint has its own segment, numbered just before the segment in which the log continues.
//! It is renamed into place only when it is complete and durable; until then the log is valid
//! without it.

use super::{RecordBatch, Wal, is_full, with_length_prefixes};
use crate::batch::extend_chain;
use crate::disk::Disk;
use crate::error::Error;
use crate::sector::{self, SECTOR_BYTES, SectorId};
use crate::segment::{self, BaseSegmentKind, CHECKPOINT, ChainHash, SECTORS_MAX, SegmentHeader};

/// The checkpoint file is synced after this many bytes, to keep each sync short.
const SYNC_BYTES: usize = 1 << 20;

/// The state of a log checkpoint that is being written alongside new commits.
#[derive(Debug)]
pub(super) struct CheckpointInProgress {
    /// The header of the checkpoint's segment. Its sector count is the number of sectors written so
    /// far, or 0 until the file exists.
    head: SegmentHeader,
    /// The number of the checkpoint's next batch; `chain` is the hash of the earlier ones.
    batch: u64,
    chain: ChainHash,
    /// The number of bytes written to the checkpoint file since its last sync.
    unsynced: usize,
}

impl<D: Disk> Wal<D> {
    /// Begins a checkpoint that will supersede all records so far; none may be uncommitted. Later
    /// commits follow the checkpoint. Aborts any unfinished checkpoint.
    ///
    /// # Errors
    /// If the disk is full, in which case nothing has changed; or if the disk fails.
    pub fn begin_checkpoint(&mut self) -> Result<(), Error> {
        self.check_not_poisoned()?;
        self.abort_checkpoint()?;
        let (segment, batch, chain) = (self.head.segment, self.batch, self.chain);
        let next = SegmentHeader { segment: segment + 2, sectors: 0, batch, chain, base: None };
        self.create_segment(next, 0, &[])?;
        let head =
            SegmentHeader { segment: segment + 1, base: Some(BaseSegmentKind::Checkpoint), ..next };
        self.checkpoint = Some(CheckpointInProgress { head, batch, chain, unsynced: 0 });
        Ok(())
    }

    /// Adds records, each given as a list of parts, to the current checkpoint unless it was
    /// aborted. Recovery holds the records of one call in memory at a time.
    ///
    /// # Errors
    /// If the records are too long or the disk is full, which aborts the checkpoint; or if the disk
    /// fails.
    pub fn write_checkpoint(&mut self, records: &[&[&[u8]]]) -> Result<(), Error> {
        self.check_not_poisoned()?;
        match with_length_prefixes(records, |records| self.extend_checkpoint(records)) {
            Err(error @ (Error::Full { .. } | Error::TooLong { .. })) => {
                self.abort_checkpoint()?;
                Err(error)
            }
            written => self.poison_on_error(written),
        }
    }

    /// Appends one batch to the checkpoint file.
    fn extend_checkpoint(&mut self, records: &[&[u8]]) -> Result<(), Error> {
        let Some(CheckpointInProgress { head, batch, chain, unsynced }) = &mut self.checkpoint
        else {
            return Ok(());
        };
        // The header is written last, since it holds the length.
        let is_new = head.sectors == 0;
        let mut bytes = vec![0; if is_new { SECTOR_BYTES } else { 0 }];
        let id = SectorId { segment: head.segment, sector: head.sectors.max(1) };
        RecordBatch { number: *batch, chain: *chain, records }
            .sectors(|at, kind, payload| sector::encode(&mut bytes, id.after(at), kind, payload));
        let sectors = head.sectors + (bytes.len() / SECTOR_BYTES) as u64;
        if sectors > SECTORS_MAX {
            return Err(Error::TooLong { bytes: bytes.len() });
        }
        let failed = |source| match is_full(&source) {
            true => Error::Full { bytes: bytes.len() as u64, source },
            false => Error::disk("write", CHECKPOINT)(source),
        };
        if is_new && let Err(source) = self.disk.create(CHECKPOINT, 0) {
            // If the file exists nevertheless, the next checkpoint replaces it.
            return Err(failed(source));
        }
        (head.sectors, *batch, *chain) = (sectors, *batch + 1, extend_chain(chain, records));
        self.disk.append(CHECKPOINT, &bytes).map_err(failed)?;
        *unsynced += bytes.len();
        if *unsynced >= SYNC_BYTES {
            *unsynced = 0;
            self.disk.sync(CHECKPOINT).map_err(Error::disk("sync", CHECKPOINT))?;
        }
        Ok(())
    }

    /// Atomically and durably replaces the earlier segments with the checkpoint. Returns false if
    /// there is no checkpoint, it is empty, or it was aborted.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn end_checkpoint(&mut self) -> Result<bool, Error> {
        self.check_not_poisoned()?;
        let written = self.checkpoint.take().filter(|one| one.head.sectors > 0);
        let Some(CheckpointInProgress { head, .. }) = written else { return Ok(false) };
        let name = segment::name(head.segment);
        let disk = &mut self.disk;
        let made = disk
            .write(CHECKPOINT, 0, &head.sector())
            .map_err(Error::disk("write", CHECKPOINT))
            .and_then(|()| disk.sync(CHECKPOINT).map_err(Error::disk("sync", CHECKPOINT)))
            .and_then(|()| disk.rename(CHECKPOINT, &name).map_err(Error::disk("rename", &name)))
            .and_then(|()| disk.sync_directory().map_err(Error::disk("sync the folder of", &name)));
        self.poison_on_error(made)?;
        let count = self.segments.partition_point(|one| one.segment < head.segment);
        let unneeded: Vec<SegmentHeader> = self.segments.splice(..count, [head]).collect();
        self.remove(&unneeded)?;
        Ok(true)
    }

    /// Aborts the current checkpoint, if any. Returns whether that freed disk space.
    pub(super) fn abort_checkpoint(&mut self) -> Result<bool, Error> {
        let begun = self.checkpoint.take().is_some_and(|one| one.head.sectors > 0);
        if begun {
            let removed = self.disk.remove(CHECKPOINT);
            self.poison_on_error(removed.map_err(Error::disk("remove", CHECKPOINT)))?;
        }
        Ok(begun)
    }
}
