//! The log that is open: batches are put together, written and synced.

mod checkpoint;

use std::io::{self, ErrorKind};
use std::iter;

use crate::batch::{Sectors, chained, preface, sectors_of};
use crate::disk::Disk;
use crate::error::Error;
use crate::recover::{self, Recovered, Tail};
use crate::sector::{self, Kind, SECTOR_BYTES, SectorId};
use crate::segment::{self, Begins, Chain, Head, NEW, SECTORS_MAX};
use checkpoint::Checkpoint;

/// The number of bytes that the records of a batch have at most, with their lengths.
const BATCH_MAX: usize = 3 << 30;
/// In how many parts at least a segment that begins anew, and is full, is written: more than one is
/// never in memory besides what it is made of.
const PARTS: u64 = 4;

/// How the log uses the disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The number of bytes that a segment has, at most 32 GiB; one that has to hold a larger batch
    /// has more.
    pub segment_bytes: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Self { segment_bytes: 4 << 20 }
    }
}

/// A log that is open for writing.
#[derive(Debug)]
pub struct Wal<D> {
    disk: D,
    settings: Settings,
    /// The segments that are needed, in order. The last is written to.
    segments: Vec<Head>,
    head: Head,
    /// The next sector in it.
    sector: u64,
    batch: u64,
    chain: Chain,
    /// The records of the next batch, each after its length.
    records: Vec<u8>,
    sectors: Vec<u8>,
    checkpoint: Option<Checkpoint>,
    broken: bool,
}

/// A log as it was found.
#[derive(Debug)]
pub struct Opened<D> {
    /// The log, to go on with.
    pub wal: Wal<D>,
    /// Its records, from the last [`Wal::begin_anew`] on.
    pub records: Vec<Vec<u8>>,
    /// True if the end was torn, and cut off.
    pub torn: bool,
}

/// A log that was read, and not opened: nothing on the disk has changed.
#[derive(Debug)]
pub struct Closed<D> {
    disk: D,
    found: Option<Recovered>,
    records: Vec<Vec<u8>>,
}

impl<D: Disk> Closed<D> {
    /// Its records, from the last [`Wal::begin_anew`] on.
    pub fn records(&self) -> &[Vec<u8>] {
        &self.records
    }

    /// The number of batches that were ever committed to it.
    pub fn batches(&self) -> u64 {
        self.found.as_ref().map_or(0, |found| found.tail.batch)
    }

    /// Refuses an older copy: the log had more batches, by what was noted.
    ///
    /// # Errors
    /// [`Error::Older`].
    pub fn refuse_older(&mut self) -> Result<(), Error> {
        let has = self.batches();
        match self.disk.noted() {
            Some(had) if had > has => Err(Error::Older { has, had }),
            _ => Ok(()),
        }
    }

    /// Opens it, or begins one if there is none. What it returns is on the disk.
    ///
    /// # Errors
    /// If it is older than it was, or the disk fails.
    pub fn open(mut self, settings: Settings) -> Result<Opened<D>, Error> {
        self.refuse_older()?;
        let Self { mut disk, found, records } = self;
        recover::mend(&mut disk, found.as_ref())?;
        let Some(found) = found else {
            let wal = Wal::begin(disk, settings)?;
            return Ok(Opened { wal, records: Vec::new(), torn: false });
        };
        let Tail { head, sector, batch, chain, .. } = found.tail;
        let wal = Wal {
            disk,
            settings,
            segments: found.segments,
            head,
            sector,
            batch,
            chain,
            records: Vec::new(),
            sectors: Vec::new(),
            checkpoint: None,
            broken: false,
        };
        Ok(Opened { wal, records, torn: found.torn })
    }
}

impl<D: Disk> Wal<D> {
    /// Reads the log in a folder, and changes nothing there.
    ///
    /// # Errors
    /// If the log is damaged, or the disk fails.
    pub fn read(disk: D) -> Result<Closed<D>, Error> {
        let mut records = Vec::new();
        let closed = Self::read_each(disk, &mut |record| records.push(record))?;
        Ok(Closed { records, ..closed })
    }

    /// The same, which hands out each record as it is read, and keeps none. So the log need not fit
    /// into memory. After an error, what was handed out must not be used.
    ///
    /// # Errors
    /// As [`Wal::read`].
    pub fn read_each(mut disk: D, each: &mut dyn FnMut(Vec<u8>)) -> Result<Closed<D>, Error> {
        let found = recover::read(&mut disk, each)?;
        Ok(Closed { disk, found, records: Vec::new() })
    }

    /// Opens the log in a folder, or begins one. What it returns is on the disk.
    ///
    /// # Errors
    /// If the log is damaged or older than it was, or the disk fails.
    pub fn open(disk: D, settings: Settings) -> Result<Opened<D>, Error> {
        Self::read(disk)?.open(settings)
    }

    /// An empty log.
    fn begin(disk: D, settings: Settings) -> Result<Self, Error> {
        let head =
            Head { segment: 0, sectors: 0, batch: 0, chain: [0; 16], begins: Some(Begins::Empty) };
        let (records, sectors) = (Vec::new(), Vec::new());
        let mut wal = Self {
            disk,
            settings,
            segments: Vec::new(),
            head,
            sector: 1,
            batch: 0,
            chain: [0; 16],
            records,
            sectors,
            checkpoint: None,
            broken: false,
        };
        wal.begin_segment(head, 0, &[])?;
        Ok(wal)
    }

    /// Puts a record into the next batch.
    ///
    /// # Errors
    /// If it is too long, or the disk failed before.
    pub fn append(&mut self, record: &[u8]) -> Result<(), Error> {
        self.refuse_broken()?;
        if record.len() + 4 > BATCH_MAX - self.records.len() {
            return Err(Error::TooLong { bytes: record.len() });
        }
        self.records.extend((record.len() as u32).to_le_bytes());
        self.records.extend(record);
        Ok(())
    }

    /// The number of batches that were ever committed: those that were replaced count too.
    pub fn batches(&self) -> u64 {
        self.batch
    }

    /// The number of bytes that wait for the next [`Wal::commit`].
    pub fn waiting_bytes(&self) -> usize {
        self.records.len()
    }

    /// The number of bytes that the segments that are needed have on the disk.
    pub fn disk_bytes(&self) -> u64 {
        self.segments.iter().map(|head| head.sectors * SECTOR_BYTES as u64).sum()
    }

    /// Writes the batch, and returns once it will survive a crash: all of it, or after a crash in
    /// the middle, nothing.
    ///
    /// # Errors
    /// If there is no room, in which case it can be tried again; or if the disk fails.
    pub fn commit(&mut self) -> Result<(), Error> {
        self.refuse_broken()?;
        if self.records.is_empty() {
            return Ok(());
        }
        let needed = sectors_of(self.records.len());
        if self.head.sectors - self.sector < needed {
            let next = Head {
                segment: self.head.segment + 1,
                sectors: 0,
                batch: self.batch,
                chain: self.chain,
                begins: None,
            };
            self.begin_segment(next, needed, &[])?;
        }
        let name = segment::name(self.head.segment);
        let place = SectorId { segment: self.head.segment, sector: self.sector };
        self.sectors.clear();
        let batch = Batch { number: self.batch, chain: self.chain, records: &[&self.records] };
        let sectors = &mut self.sectors;
        batch.sectors(|at, kind, payload| sector::put(sectors, place.after(at), kind, payload));
        let at = self.sector * SECTOR_BYTES as u64;
        let written = self.disk.write(&name, at, &self.sectors);
        self.trusted(written.map_err(Error::disk("write", &name)))?;
        let synced = self.disk.sync(&name);
        self.trusted(synced.map_err(Error::disk("sync", &name)))?;
        let records = std::mem::take(&mut self.records);
        self.written(self.sector + needed, &[&records]);
        self.records = records;
        self.records.clear();
        assert!(self.sector <= self.head.sectors, "a batch ends within its segment");
        Ok(())
    }

    /// Puts these records, each in parts, in the place of all that there are, and of those that
    /// wait. It returns once they will survive a crash; after a crash in the middle, either they
    /// are there or all that was before.
    ///
    /// # Errors
    /// If there is no room, in which case nothing has changed; or if the disk fails.
    pub fn begin_anew(&mut self, records: &[&[&[u8]]]) -> Result<(), Error> {
        self.refuse_broken()?;
        self.give_up_checkpoint()?;
        framed(records, |parts| self.begin_with(parts))
    }

    /// Begins anew with records that have their lengths before them.
    fn begin_with(&mut self, records: &[&[u8]]) -> Result<(), Error> {
        let bytes = records.iter().map(|part| part.len()).sum();
        let next = Head {
            segment: self.head.segment + 1,
            sectors: 0,
            batch: self.batch,
            chain: self.chain,
            begins: Some(if records.is_empty() { Begins::Empty } else { Begins::Batch }),
        };
        let needed = if records.is_empty() { 0 } else { sectors_of(bytes) };
        self.begin_segment(next, needed, records)?;
        self.records.clear();
        if needed > 0 {
            self.written(1 + needed, records);
        }
        let last = self.segments.len() - 1;
        let unneeded: Vec<Head> = self.segments.drain(..last).collect();
        self.remove(&unneeded)
    }

    fn remove(&mut self, segments: &[Head]) -> Result<(), Error> {
        let names: Vec<String> = segments.iter().map(|old| segment::name(old.segment)).collect();
        let removed = self.disk.discard(&names);
        self.trusted(removed.map_err(Error::disk("remove", "an old segment")))
    }

    /// The disk, and nothing of what waits.
    pub fn into_disk(self) -> D {
        self.disk
    }

    /// Makes the next segment, of which a batch will need so much, with these records in it if it
    /// begins anew. Its name comes last: a segment that has one is whole.
    fn begin_segment(&mut self, head: Head, needed: u64, records: &[&[u8]]) -> Result<(), Error> {
        let usual = self.settings.segment_bytes.div_ceil(SECTOR_BYTES as u64);
        let head = Head { sectors: usual.clamp(2, SECTORS_MAX).max(1 + needed), ..head };
        let bytes = head.sectors * SECTOR_BYTES as u64;
        let mut created = self.disk.create(NEW, bytes);
        // The log needs the room more than a checkpoint does.
        if created.as_ref().is_err_and(is_full) && self.give_up_checkpoint()? {
            created = self.disk.create(NEW, bytes);
        }
        if let Err(source) = created {
            if is_full(&source) {
                // It may be there in part; the next try replaces it.
                let _ = self.disk.remove(NEW);
                return Err(Error::Full { bytes, source });
            }
            return self.trusted(Err(Error::disk("create", NEW)(source)));
        }
        let name = segment::name(head.segment);
        let written = self.write_new(head, records).map_err(Error::disk("write", NEW));
        let disk = &mut self.disk;
        let made = written
            .and_then(|()| disk.sync(NEW).map_err(Error::disk("sync", NEW)))
            .and_then(|()| disk.rename(NEW, &name).map_err(Error::disk("rename", NEW)))
            .and_then(|()| disk.sync_names().map_err(Error::disk("sync the folder of", &name)));
        self.trusted(made)?;
        (self.head, self.sector) = (head, 1);
        self.segments.push(head);
        Ok(())
    }

    /// Writes the head of a segment and the batch that it begins with, if there is one, a part of
    /// it at a time.
    fn write_new(&mut self, head: Head, records: &[&[u8]]) -> io::Result<()> {
        let (mut bytes, mut from) = (head.sector(), 0);
        let mut done = Ok(());
        let part = self.settings.segment_bytes / PARTS;
        let place = SectorId { segment: head.segment, sector: 1 };
        let batch = Batch { number: head.batch, chain: head.chain, records };
        let disk = &mut self.disk;
        if !records.is_empty() {
            batch.sectors(|at, kind, payload| {
                sector::put(&mut bytes, place.after(at), kind, payload);
                if bytes.len() as u64 >= part && done.is_ok() {
                    done = disk.write(NEW, from, &bytes);
                    from += bytes.len() as u64;
                    bytes.clear();
                }
            });
        }
        done.and_then(|()| disk.write(NEW, from, &bytes))
    }

    /// The batch is on the disk.
    fn written(&mut self, sector: u64, records: &[&[u8]]) {
        self.chain = chained(&self.chain, records);
        self.batch += 1;
        self.sector = sector;
        self.disk.note(self.batch);
    }

    fn refuse_broken(&self) -> Result<(), Error> {
        if self.broken { Err(Error::Broken) } else { Ok(()) }
    }

    /// After an error nothing is known of what is on the disk.
    fn trusted<T>(&mut self, result: Result<T, Error>) -> Result<T, Error> {
        self.broken |= result.is_err();
        result
    }
}

/// Gives `write` the parts of some records, with the length of each record before it.
fn framed(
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

/// True if there is no room.
fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded)
}

/// A batch: the records with their lengths, in any number of parts.
struct Batch<'a> {
    number: u64,
    /// The hash of those before.
    chain: Chain,
    records: &'a [&'a [u8]],
}

impl Batch<'_> {
    /// Its sectors, one after the other: which it is, its kind with the number of the batch, and
    /// its payload.
    fn sectors(&self, mut put: impl FnMut(u64, (Kind, u64), &[u8])) {
        let bytes: usize = self.records.iter().map(|part| part.len()).sum();
        let preface = preface(&self.chain, bytes);
        let mut sectors = Sectors::new(sectors_of(bytes));
        let mut put = |at, kind, payload: &[u8]| put(at, (kind, self.number), payload);
        for part in iter::once(&preface[..]).chain(self.records.iter().copied()) {
            sectors.push(part, &mut put);
        }
        sectors.end(&mut put);
    }
}
