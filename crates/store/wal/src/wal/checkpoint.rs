//! A checkpoint: records that stand for all before them, written while the log goes on.
//!
//! It has a segment of its own, whose number comes before that of the segment that the log goes on
//! in. That segment gets its name once all of it is safe; until then nothing has changed, and the
//! log is whole without it.

use super::{Batch, Wal, framed, is_full};
use crate::batch::chained;
use crate::disk::Disk;
use crate::error::Error;
use crate::sector::{self, SECTOR_BYTES, SectorId};
use crate::segment::{self, Begins, CHECKPOINT, Chain, Head, SECTORS_MAX};

/// After how many bytes the file is synced: then no sync takes long.
const SYNC_BYTES: usize = 1 << 20;

/// A checkpoint that is being written.
#[derive(Debug)]
pub(super) struct Checkpoint {
    /// Its head, with the number of sectors so far. That is 0 before there is a file.
    head: Head,
    /// The number of its next batch, and the hash of those before.
    batch: u64,
    chain: Chain,
    /// The number of bytes that were written since the last sync.
    unsynced: usize,
}

impl<D: Disk> Wal<D> {
    /// Plans a checkpoint for all records so far, of which none may wait. What is committed from
    /// now on comes after it. A checkpoint that was not finished is given up.
    ///
    /// # Errors
    /// If there is no room, in which case nothing has changed; or if the disk fails.
    pub fn plan_checkpoint(&mut self) -> Result<(), Error> {
        self.refuse_broken()?;
        self.give_up_checkpoint()?;
        let (segment, batch, chain) = (self.head.segment, self.batch, self.chain);
        let next = Head { segment: segment + 2, sectors: 0, batch, chain, begins: None };
        self.begin_segment(next, 0, &[])?;
        let head = Head { segment: segment + 1, begins: Some(Begins::Checkpoint), ..next };
        self.checkpoint = Some(Checkpoint { head, batch, chain, unsynced: 0 });
        Ok(())
    }

    /// Adds records, each in parts, to the checkpoint that was planned, unless that was given up.
    /// Whoever reads the log holds the records of one call in memory at a time.
    ///
    /// # Errors
    /// If they are too long or there is no room, in which case the checkpoint is given up; or if
    /// the disk fails.
    pub fn write_checkpoint(&mut self, records: &[&[&[u8]]]) -> Result<(), Error> {
        self.refuse_broken()?;
        match framed(records, |records| self.extend_checkpoint(records)) {
            Err(error @ (Error::Full { .. } | Error::TooLong { .. })) => {
                self.give_up_checkpoint()?;
                Err(error)
            }
            written => self.trusted(written),
        }
    }

    /// Writes one batch behind what is there of the file.
    fn extend_checkpoint(&mut self, records: &[&[u8]]) -> Result<(), Error> {
        let Some(Checkpoint { head, batch, chain, unsynced }) = &mut self.checkpoint else {
            return Ok(());
        };
        // The head is written last, since it has the length.
        let is_new = head.sectors == 0;
        let mut bytes = vec![0; if is_new { SECTOR_BYTES } else { 0 }];
        let place = SectorId { segment: head.segment, sector: head.sectors.max(1) };
        Batch { number: *batch, chain: *chain, records }
            .sectors(|at, kind, payload| sector::put(&mut bytes, place.after(at), kind, payload));
        let sectors = head.sectors + (bytes.len() / SECTOR_BYTES) as u64;
        if sectors > SECTORS_MAX {
            return Err(Error::TooLong { bytes: bytes.len() });
        }
        let failed = |source| match is_full(&source) {
            true => Error::Full { bytes: bytes.len() as u64, source },
            false => Error::disk("write", CHECKPOINT)(source),
        };
        if is_new && let Err(source) = self.disk.create(CHECKPOINT, 0) {
            // If it is there all the same, the next one replaces it.
            return Err(failed(source));
        }
        (head.sectors, *batch, *chain) = (sectors, *batch + 1, chained(chain, records));
        self.disk.append(CHECKPOINT, &bytes).map_err(failed)?;
        *unsynced += bytes.len();
        if *unsynced >= SYNC_BYTES {
            *unsynced = 0;
            self.disk.sync(CHECKPOINT).map_err(Error::disk("sync", CHECKPOINT))?;
        }
        Ok(())
    }

    /// Puts the checkpoint in the place of what came before it. It returns once it will survive a
    /// crash; after a crash in the middle, either it is there or all that was before. False if
    /// there is none, it has no record, or it was given up.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn end_checkpoint(&mut self) -> Result<bool, Error> {
        self.refuse_broken()?;
        let written = self.checkpoint.take().filter(|one| one.head.sectors > 0);
        let Some(Checkpoint { head, .. }) = written else { return Ok(false) };
        let name = segment::name(head.segment);
        let disk = &mut self.disk;
        let made = disk
            .write(CHECKPOINT, 0, &head.sector())
            .map_err(Error::disk("write", CHECKPOINT))
            .and_then(|()| disk.sync(CHECKPOINT).map_err(Error::disk("sync", CHECKPOINT)))
            .and_then(|()| disk.rename(CHECKPOINT, &name).map_err(Error::disk("rename", &name)))
            .and_then(|()| disk.sync_names().map_err(Error::disk("sync the folder of", &name)));
        self.trusted(made)?;
        let many = self.segments.partition_point(|one| one.segment < head.segment);
        let unneeded: Vec<Head> = self.segments.splice(..many, [head]).collect();
        self.remove(&unneeded)?;
        Ok(true)
    }

    /// Gives up a checkpoint that is being written; whether that made room.
    pub(super) fn give_up_checkpoint(&mut self) -> Result<bool, Error> {
        let begun = self.checkpoint.take().is_some_and(|one| one.head.sectors > 0);
        if begun {
            let removed = self.disk.remove(CHECKPOINT);
            self.trusted(removed.map_err(Error::disk("remove", CHECKPOINT)))?;
        }
        Ok(begun)
    }
}
