//! The open log: collects records into batches, then writes and syncs them (group commit).

mod checkpoint;

use std::io::{self, ErrorKind};
use std::iter;

use crate::batch::{SectorSplitter, batch_header, extend_chain, sectors_needed};
use crate::checked_disk::CheckedDisk;
use crate::disk::Disk;
use crate::error::Error;
use crate::recover::{self, LogScanResult, LogTail};
use crate::sector::{self, SECTOR_BYTES, SectorId, SectorKind};
use crate::segment::{
    self, BaseSegmentKind, ChainHash, NEW, NUMBER_MAX, SECTORS_MAX, SegmentHeader,
};
use checkpoint::CheckpointInProgress;

/// Maximum size of a batch's records in bytes, including their length prefixes.
const BATCH_MAX: usize = 3 << 30;
/// A reset writes its segment in chunks of `segment_bytes` divided by this number, so that only one
/// encoded chunk is in memory at a time.
const WRITE_CHUNKS: u64 = 4;

/// Settings of the write-ahead log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// Size of a segment in bytes, at most 32 GiB. A segment is larger if a single batch needs it.
    pub segment_bytes: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Self { segment_bytes: 4 << 20 }
    }
}

/// A write-ahead log that is open for writing.
#[derive(Debug)]
pub struct Wal<D> {
    disk: CheckedDisk<D>,
    settings: Settings,
    /// The headers of the log's live segments, oldest first. Writes go to the last.
    segments: Vec<SegmentHeader>,
    head: SegmentHeader,
    /// The next free sector of the last segment.
    sector: u64,
    batch: u64,
    chain: ChainHash,
    /// The length-prefixed records of the next batch.
    records: Vec<u8>,
    sectors: Vec<u8>,
    checkpoint: Option<CheckpointInProgress>,
    poisoned: bool,
}

/// The result of opening a write-ahead log: the writable log and the recovered records.
#[derive(Debug)]
pub struct OpenedLog<D> {
    /// The log, ready for writing.
    pub wal: Wal<D>,
    /// The recovered records, from the last [`Wal::reset`] or completed checkpoint on. Empty if the
    /// log was read with `Wal::read_each`.
    pub records: Vec<Vec<u8>>,
    /// True if recovery truncated a torn write from the end of the log.
    pub torn: bool,
}

/// A log that has been read but not opened for writing. The disk is unchanged.
#[derive(Debug)]
pub struct ScannedLog<D> {
    disk: D,
    found: Option<LogScanResult>,
    records: Vec<Vec<u8>>,
}

impl<D: Disk> ScannedLog<D> {
    /// Returns the recovered records, from the last [`Wal::reset`] or completed checkpoint on.
    /// Empty if the log was read with `Wal::read_each`.
    pub fn records(&self) -> &[Vec<u8>] {
        &self.records
    }

    /// Returns the number of batches ever committed to the log.
    pub fn batches(&self) -> u64 {
        self.found.as_ref().map_or(0, |found| found.tail.batch)
    }

    /// Checks that the log has at least as many batches as its recorded high-water mark.
    ///
    /// # Errors
    /// [`Error::RolledBack`].
    pub fn check_not_rolled_back(&mut self) -> Result<(), Error> {
        let has = self.batches();
        match self.disk.high_water_mark() {
            Some(had) if had > has => Err(Error::RolledBack { has, had }),
            _ => Ok(()),
        }
    }

    /// Repairs and opens the log, or creates one if there is none. The returned records are
    /// durable.
    ///
    /// # Errors
    /// If the log is an older copy, or the disk fails.
    pub fn open(mut self, settings: Settings) -> Result<OpenedLog<D>, Error> {
        self.check_not_rolled_back()?;
        let Self { mut disk, found, records } = self;
        recover::repair(&mut disk, found.as_ref())?;
        let Some(found) = found else {
            let wal = Wal::create(disk, settings, 0)?;
            return Ok(OpenedLog { wal, records: Vec::new(), torn: false });
        };
        let LogTail { head, sector, batch, chain, .. } = found.tail;
        let wal = Wal {
            disk: CheckedDisk::new(disk),
            settings,
            segments: found.segments,
            head,
            sector,
            batch,
            chain,
            records: Vec::new(),
            sectors: Vec::new(),
            checkpoint: None,
            poisoned: false,
        };
        Ok(OpenedLog { wal, records, torn: found.torn })
    }
}

impl<D: Disk> Wal<D> {
    /// Reads the log without modifying the disk.
    ///
    /// # Errors
    /// If the log is damaged, or the disk fails.
    pub fn read(disk: D) -> Result<ScannedLog<D>, Error> {
        let mut records = Vec::new();
        let closed = Self::read_each(disk, &mut |record| records.push(record))?;
        Ok(ScannedLog { records, ..closed })
    }

    /// Reads the log and passes each record to `each` instead of keeping it, so the log need not
    /// fit into memory. After an error the records already passed must not be used.
    ///
    /// # Errors
    /// As [`Wal::read`].
    pub fn read_each(mut disk: D, each: &mut dyn FnMut(Vec<u8>)) -> Result<ScannedLog<D>, Error> {
        let found = recover::read(&mut disk, each)?;
        Ok(ScannedLog { disk, found, records: Vec::new() })
    }

    /// Opens the log on `disk`, or creates one. The returned records are durable.
    ///
    /// # Errors
    /// If the log is corrupted or an older copy, or the disk fails.
    pub fn open(disk: D, settings: Settings) -> Result<OpenedLog<D>, Error> {
        Self::read(disk)?.open(settings)
    }

    /// Creates an empty log on a disk that has none. Segments and batches count from `first`.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn create(disk: D, settings: Settings, first: u64) -> Result<Self, Error> {
        let head = SegmentHeader {
            segment: first,
            sectors: 0,
            batch: first,
            chain: [0; 16],
            base: Some(BaseSegmentKind::Empty),
        };
        let (records, sectors) = (Vec::new(), Vec::new());
        let mut wal = Self {
            disk: CheckedDisk::new(disk),
            settings,
            segments: Vec::new(),
            head,
            sector: 1,
            batch: first,
            chain: [0; 16],
            records,
            sectors,
            checkpoint: None,
            poisoned: false,
        };
        wal.create_segment(head, 0, &[])?;
        Ok(wal)
    }

    /// Adds a record to the next batch. It is not durable before `commit`.
    ///
    /// # Errors
    /// If the record does not fit into the pending batch, or an earlier write or sync failed.
    pub fn append(&mut self, record: &[u8]) -> Result<(), Error> {
        self.check_not_poisoned()?;
        if record.len() + 4 > BATCH_MAX - self.records.len() {
            return Err(Error::TooLong { bytes: record.len() });
        }
        self.records.extend((record.len() as u32).to_le_bytes());
        self.records.extend(record);
        Ok(())
    }

    /// Returns the number of batches ever committed, including superseded ones.
    pub fn batches(&self) -> u64 {
        self.batch
    }

    /// Returns the number of bytes buffered for the next [`Wal::commit`].
    pub fn pending_bytes(&self) -> usize {
        self.records.len()
    }

    /// Returns the total size of the live segments in bytes.
    pub fn disk_bytes(&self) -> u64 {
        self.segments.iter().map(|head| head.sectors * SECTOR_BYTES as u64).sum()
    }

    /// Writes and syncs the pending batch. A crash during the call leaves all of the batch or none.
    ///
    /// # Errors
    /// If the disk is full, in which case the call can be retried; or if the disk fails.
    pub fn commit(&mut self) -> Result<(), Error> {
        self.check_not_poisoned()?;
        if self.records.is_empty() {
            return Ok(());
        }
        let needed = sectors_needed(self.records.len());
        if self.head.sectors - self.sector < needed {
            let next = SegmentHeader {
                segment: self.head.segment + 1,
                sectors: 0,
                batch: self.batch,
                chain: self.chain,
                base: None,
            };
            self.create_segment(next, needed, &[])?;
        }
        let name = segment::name(self.head.segment);
        let id = SectorId { segment: self.head.segment, sector: self.sector };
        self.sectors.clear();
        let batch =
            RecordBatch { number: self.batch, chain: self.chain, records: &[&self.records] };
        let sectors = &mut self.sectors;
        batch.sectors(|at, kind, payload| sector::encode(sectors, id.after(at), kind, payload));
        let at = self.sector * SECTOR_BYTES as u64;
        let written = self.disk.write(&name, at, &self.sectors);
        self.poison_on_error(written.map_err(Error::disk("write", &name)))?;
        let synced = self.disk.sync(&name);
        self.poison_on_error(synced.map_err(Error::disk("sync", &name)))?;
        let records = std::mem::take(&mut self.records);
        self.advance(self.sector + needed, &[&records]);
        self.records = records;
        self.records.clear();
        assert!(self.sector <= self.head.sectors, "a batch ends within its segment");
        Ok(())
    }

    /// Atomically and durably replaces all records, including pending ones, with `records`, each
    /// given as a list of parts. A crash during the call leaves either the new or the old log.
    ///
    /// # Errors
    /// If the records are too long or the disk is full, in which case the log's records are
    /// unchanged; or if the disk fails.
    pub fn reset(&mut self, records: &[&[&[u8]]]) -> Result<(), Error> {
        self.check_not_poisoned()?;
        self.abort_checkpoint()?;
        with_length_prefixes(records, |parts| self.reset_framed(parts))
    }

    /// Resets the log to `records`, which already have their length prefixes.
    fn reset_framed(&mut self, records: &[&[u8]]) -> Result<(), Error> {
        let bytes = records.iter().map(|part| part.len()).sum();
        let next = SegmentHeader {
            segment: self.head.segment + 1,
            sectors: 0,
            batch: self.batch,
            chain: self.chain,
            base: Some(if records.is_empty() {
                BaseSegmentKind::Empty
            } else {
                BaseSegmentKind::Batch
            }),
        };
        let needed = if records.is_empty() { 0 } else { sectors_needed(bytes) };
        self.create_segment(next, needed, records)?;
        self.records.clear();
        if needed > 0 {
            self.advance(1 + needed, records);
        }
        let last = self.segments.len() - 1;
        let unneeded: Vec<SegmentHeader> = self.segments.drain(..last).collect();
        self.remove(&unneeded)
    }

    fn remove(&mut self, segments: &[SegmentHeader]) -> Result<(), Error> {
        let base = self.segments.first().and_then(|first| first.base);
        assert!(base.is_some(), "the first segment of the log supersedes all earlier ones");
        let names: Vec<String> = segments.iter().map(|old| segment::name(old.segment)).collect();
        let removed = self.disk.discard(&names);
        self.poison_on_error(removed.map_err(Error::disk("remove", "an old segment")))
    }

    /// Closes the log, dropping uncommitted records, and returns its disk.
    pub fn into_disk(self) -> D {
        self.disk.inner
    }

    /// Creates the next segment with space for `needed` sectors, and with `records` in it on a
    /// reset. The rename comes last, so a segment with its final name is complete.
    fn create_segment(
        &mut self,
        head: SegmentHeader,
        needed: u64,
        records: &[&[u8]],
    ) -> Result<(), Error> {
        if head.segment.max(head.batch) > NUMBER_MAX {
            let source = io::Error::other("the log has used up its numbers");
            return self.poison_on_error(Err(Error::disk("create", NEW)(source)));
        }
        let usual = self.settings.segment_bytes.div_ceil(SECTOR_BYTES as u64);
        let head = SegmentHeader { sectors: usual.clamp(2, SECTORS_MAX).max(1 + needed), ..head };
        let bytes = head.sectors * SECTOR_BYTES as u64;
        let mut created = self.disk.create(NEW, bytes);
        // Commits take priority over a checkpoint when space runs out.
        if created.as_ref().is_err_and(is_full) && self.abort_checkpoint()? {
            created = self.disk.create(NEW, bytes);
        }
        if let Err(source) = created {
            if is_full(&source) {
                // The file may exist in part; the next attempt replaces it.
                let _ = self.disk.remove(NEW);
                return Err(Error::Full { bytes, source });
            }
            return self.poison_on_error(Err(Error::disk("create", NEW)(source)));
        }
        let name = segment::name(head.segment);
        let written = self.write_new(head, records).map_err(Error::disk("write", NEW));
        let disk = &mut self.disk;
        let made = written
            .and_then(|()| disk.sync(NEW).map_err(Error::disk("sync", NEW)))
            .and_then(|()| disk.rename(NEW, &name).map_err(Error::disk("rename", NEW)))
            .and_then(|()| disk.sync_directory().map_err(Error::disk("sync the folder of", &name)));
        self.poison_on_error(made)?;
        (self.head, self.sector) = (head, 1);
        self.segments.push(head);
        Ok(())
    }

    /// Writes the header of a new segment and its initial batch, if any, in chunks.
    fn write_new(&mut self, head: SegmentHeader, records: &[&[u8]]) -> io::Result<()> {
        let (mut bytes, mut from) = (head.sector(), 0);
        let mut done = Ok(());
        let part = self.settings.segment_bytes / WRITE_CHUNKS;
        let id = SectorId { segment: head.segment, sector: 1 };
        let batch = RecordBatch { number: head.batch, chain: head.chain, records };
        let disk = &mut self.disk;
        if !records.is_empty() {
            batch.sectors(|at, kind, payload| {
                sector::encode(&mut bytes, id.after(at), kind, payload);
                if bytes.len() as u64 >= part && done.is_ok() {
                    done = disk.write(NEW, from, &bytes);
                    from += bytes.len() as u64;
                    bytes.clear();
                }
            });
        }
        done.and_then(|()| disk.write(NEW, from, &bytes))
    }

    /// Advances the hash chain, the batch number and the write position past a durable batch.
    fn advance(&mut self, sector: u64, records: &[&[u8]]) {
        assert!(sector > self.sector, "a batch is never written over another");
        self.chain = extend_chain(&self.chain, records);
        self.batch += 1;
        self.sector = sector;
        self.disk.acknowledge(&segment::name(self.head.segment), self.batch);
    }

    fn check_not_poisoned(&self) -> Result<(), Error> {
        if self.poisoned { Err(Error::Poisoned) } else { Ok(()) }
    }

    /// Poisons the log if `result` is an error, because the disk's contents are then unknown.
    fn poison_on_error<T>(&mut self, result: Result<T, Error>) -> Result<T, Error> {
        self.poisoned |= result.is_err();
        result
    }
}

/// Calls `write` with the parts of all records, each record preceded by its length.
fn with_length_prefixes(
    records: &[&[&[u8]]],
    write: impl FnOnce(&[&[u8]]) -> Result<(), Error>,
) -> Result<(), Error> {
    let length = |record: &&[&[u8]]| record.iter().map(|part| part.len()).sum::<usize>();
    let bytes = records.iter().map(|record| 4 + length(record)).sum();
    if bytes > BATCH_MAX {
        return Err(Error::TooLong { bytes });
    }
    let heads: Vec<_> = records.iter().map(|one| (length(one) as u32).to_le_bytes()).collect();
    let all = heads.iter().zip(records);
    let parts = all.flat_map(|(head, record)| iter::once(&head[..]).chain(record.iter().copied()));
    write(&parts.collect::<Vec<_>>())
}

/// Returns whether the error means that the disk or the quota is full.
fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
}

/// A batch to encode: length-prefixed records, split into any number of slices.
struct RecordBatch<'a> {
    number: u64,
    /// The chained hash of all batches that precede this one in the log.
    chain: ChainHash,
    records: &'a [&'a [u8]],
}

impl RecordBatch<'_> {
    /// Calls `put` for each sector in order, with its index, its kind and batch number, and its
    /// payload.
    fn sectors(&self, mut put: impl FnMut(u64, (SectorKind, u64), &[u8])) {
        let bytes: usize = self.records.iter().map(|part| part.len()).sum();
        let preface = batch_header(&self.chain, bytes);
        let mut sectors = SectorSplitter::new(sectors_needed(bytes));
        let mut put = |at, kind, payload: &[u8]| put(at, (kind, self.number), payload);
        for part in iter::once(&preface[..]).chain(self.records.iter().copied()) {
            sectors.push(part, &mut put);
        }
        sectors.end(&mut put);
    }
}
