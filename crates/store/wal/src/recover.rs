//! Crash recovery: reads a log and distinguishes complete batches, torn writes and corruption.

use crate::batch::{BATCH_HEADER_BYTES, extend_chain, kind, sectors_needed};
use crate::disk::Disk;
use crate::error::{CorruptionKind, Error};
use crate::sector::{self, DecodedSector, PAYLOAD_BYTES, SECTOR_BYTES, SectorId};
use crate::segment::{self, BaseSegmentKind, CHECKPOINT, ChainHash, NEW, SegmentHeader};

/// The end of the log, where the next batch is written.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogTail {
    pub(crate) head: SegmentHeader,
    pub(crate) sector: u64,
    pub(crate) batch: u64,
    pub(crate) chain: ChainHash,
    /// The first sector of this segment's last batch, if it has one.
    last: Option<u64>,
}

/// The result of scanning a log, before any repair.
#[derive(Debug)]
pub(crate) struct LogScanResult {
    /// The headers of the log's live segments, oldest first.
    pub(crate) segments: Vec<SegmentHeader>,
    pub(crate) tail: LogTail,
    pub(crate) torn: bool,
    /// The numbers of segments that a checkpoint or reset has superseded.
    obsolete: Vec<u64>,
    /// The sectors of a torn batch in the last segment.
    torn_tail: Vec<u64>,
    /// The raw sectors of the last complete batch in the last segment.
    last: Vec<u8>,
}

/// The number of sectors that recovery reads from a segment at once.
const WINDOW_SECTORS: u64 = 2 << 10;

/// Scans the log and passes each record to `each`. Returns `None` if there is no log.
pub(crate) fn read<D: Disk>(
    disk: &mut D,
    each: &mut dyn FnMut(Vec<u8>),
) -> Result<Option<LogScanResult>, Error> {
    let names = disk.names().map_err(Error::disk("list the files of", "the folder"))?;
    let mut segments: Vec<u64> = names.iter().filter_map(|name| segment::number(name)).collect();
    segments.sort_unstable();
    let Some(&newest) = segments.last() else { return Ok(None) };
    let mut heads = Vec::new();
    for number in segments.iter().rev() {
        let head = read_header(disk, *number)?;
        heads.push(head);
        if head.base.is_some() {
            break;
        }
    }
    heads.reverse();
    let oldest = heads[0].segment;
    let missing = |number: u64| {
        let name = segment::name(number);
        Err(Error::Damaged { name, sector: 0, corruption: CorruptionKind::File })
    };
    if heads[0].base.is_none() {
        let there = |number: &u64| segments.contains(number);
        return missing((0..newest).rev().find(|number| !there(number)).unwrap_or(0));
    }
    // A checkpoint gets its name only after its successor exists, so the successor is missing.
    if heads.len() == 1 && heads[0].base == Some(BaseSegmentKind::Checkpoint) {
        return missing(newest + 1);
    }
    let head = heads[0];
    let mut tail = LogTail { head, sector: 1, batch: head.batch, chain: head.chain, last: None };
    let (mut torn_tail, mut last) = (Vec::new(), Vec::new());
    for (at, head) in heads.iter().enumerate() {
        if (head.batch, head.chain) != (tail.batch, tail.chain) {
            // An abandoned checkpoint also leaves a gap in the numbers, but does not break the
            // chain.
            if head.segment > tail.head.segment + 1 {
                return missing(head.segment - 1);
            }
            let name = segment::name(head.segment);
            return Err(Error::Damaged { name, sector: 0, corruption: CorruptionKind::HashChain });
        }
        tail = LogTail { head: *head, sector: 1, last: None, ..tail };
        let is_last = at + 1 == heads.len();
        (torn_tail, last) = read_segment(disk, &mut tail, each, is_last)?;
        if head.base == Some(BaseSegmentKind::Checkpoint) {
            (tail.batch, tail.chain) = (head.batch, head.chain);
        }
    }
    let obsolete = segments.into_iter().filter(|number| *number < oldest).collect();
    let torn = !torn_tail.is_empty();
    Ok(Some(LogScanResult { segments: heads, tail, torn, obsolete, torn_tail, last }))
}

/// Truncates a torn write from the log and removes obsolete files. Must run before the recovered
/// records are acted on.
pub(crate) fn repair<D: Disk>(disk: &mut D, found: Option<&LogScanResult>) -> Result<(), Error> {
    let names = disk.names().map_err(Error::disk("list the files of", "the folder"))?;
    for name in names.iter().filter(|name| [NEW, CHECKPOINT].contains(&name.as_str())) {
        disk.remove(name).map_err(Error::disk("remove", name))?;
    }
    // The previous process may have crashed before syncing a directory entry. Sync it now: later
    // writes to that file would be lost with it, and the segments that it supersedes must not be
    // removed first.
    disk.sync_directory().map_err(Error::disk("sync", "the folder"))?;
    let Some(LogScanResult { tail, obsolete, torn_tail, last, .. }) = found else { return Ok(()) };
    let name = segment::name(tail.head.segment);
    for at in torn_tail {
        let written = disk.write(&name, at * SECTOR_BYTES as u64, &[0; SECTOR_BYTES]);
        written.map_err(Error::disk("clean the end of", &name))?;
    }
    if !torn_tail.is_empty() {
        disk.sync(&name).map_err(Error::disk("sync", &name))?;
    }
    if let Some(from) = tail.last {
        // After a failed sync the last batch may exist only in the page cache. Rewrite it unchanged
        // before the caller acts on it.
        let written = disk.write(&name, from * SECTOR_BYTES as u64, last);
        written.map_err(Error::disk("write", &name))?;
        disk.sync(&name).map_err(Error::disk("sync", &name))?;
    }
    for obsolete in obsolete {
        let name = segment::name(*obsolete);
        disk.remove(&name).map_err(Error::disk("remove", &name))?;
    }
    if !obsolete.is_empty() {
        disk.sync_directory().map_err(Error::disk("sync", "the folder"))?;
    }
    Ok(())
}

fn read_header<D: Disk>(disk: &mut D, number: u64) -> Result<SegmentHeader, Error> {
    let name = segment::name(number);
    let size = disk.size(&name).map_err(Error::disk("measure", &name))?;
    if size < SECTOR_BYTES as u64 {
        return Err(Error::Damaged { name, sector: 0, corruption: CorruptionKind::File });
    }
    let mut bytes = [0; SECTOR_BYTES];
    disk.read(&name, 0, &mut bytes).map_err(Error::disk("read", &name))?;
    SegmentHeader::read(&bytes, number, size)
}

/// A buffered reader of a segment's sectors.
struct SegmentReader<'a, D> {
    disk: &'a mut D,
    head: SegmentHeader,
    /// The raw bytes of the sectors read ahead from the segment; `first` is the index of the first.
    window: Vec<u8>,
    first: u64,
}

impl<D: Disk> SegmentReader<'_, D> {
    fn read(&mut self, from: u64, until: u64) -> Result<Vec<u8>, Error> {
        let name = segment::name(self.head.segment);
        let mut bytes = vec![0; (until - from) as usize * SECTOR_BYTES];
        let read = self.disk.read(&name, from * SECTOR_BYTES as u64, &mut bytes);
        read.map(|()| bytes).map_err(Error::disk("read", &name))
    }

    fn sector(&mut self, at: u64) -> Result<DecodedSector<'_>, Error> {
        if !(self.first..self.first + (self.window.len() / SECTOR_BYTES) as u64).contains(&at) {
            (self.first, self.window) =
                (at, self.read(at, self.head.sectors.min(at + WINDOW_SECTORS))?);
        }
        let from = (at - self.first) as usize * SECTOR_BYTES;
        let id = SectorId { segment: self.head.segment, sector: at };
        Ok(sector::decode(&self.window[from..from + SECTOR_BYTES], id))
    }
}

impl SegmentHeader {
    fn damaged(&self, sector: u64, what: CorruptionKind) -> Error {
        Error::Damaged { name: segment::name(self.segment), sector, corruption: what }
    }

    /// Returns the error for the first missing sector of a once complete batch that starts at
    /// `from`, given the sectors that are `left`.
    fn missing_sector(&self, from: u64, left: &[u64]) -> Error {
        let gone = (from..).zip(left).find(|(at, left)| at != *left);
        self.damaged(gone.map_or(from + left.len() as u64, |(at, _)| at), CorruptionKind::Missing)
    }
}

/// Reads the batches of a segment. For the last segment, the only one that may have a torn write,
/// returns the torn sectors and the bytes of the last complete batch.
fn read_segment<D: Disk>(
    disk: &mut D,
    tail: &mut LogTail,
    each: &mut dyn FnMut(Vec<u8>),
    is_last: bool,
) -> Result<(Vec<u64>, Vec<u8>), Error> {
    let head = tail.head;
    let segment = &mut SegmentReader { disk, head, window: Vec::new(), first: 0 };
    while let Some((batch, count)) = next_batch(segment, tail)? {
        tail.chain = extend_chain(&tail.chain, &[&batch]);
        read_records(batch, each)
            .ok_or_else(|| head.damaged(tail.sector, CorruptionKind::InvalidContents))?;
        tail.last = Some(tail.sector);
        tail.batch += 1;
        tail.sector += count;
    }
    let torn_tail = torn_sectors(segment, tail, is_last)?;
    let is_whole = match head.base {
        Some(BaseSegmentKind::Batch) => tail.last.is_some(),
        Some(BaseSegmentKind::Checkpoint) => tail.last.is_some() && tail.sector == head.sectors,
        Some(BaseSegmentKind::Empty) | None => true,
    };
    if !is_whole {
        return Err(head.missing_sector(tail.sector, &torn_tail));
    }
    let last = tail.last.filter(|_| is_last).map(|from| segment.read(from, tail.sector));
    Ok((torn_tail, last.transpose()?.unwrap_or_default()))
}

/// Returns the records and the sector count of the next batch, if it is complete.
fn next_batch(
    segment: &mut SegmentReader<'_, impl Disk>,
    tail: &LogTail,
) -> Result<Option<(Vec<u8>, u64)>, Error> {
    let (head, first) = (segment.head, tail.sector);
    let left = head.sectors.saturating_sub(first);
    let invalid = |at| head.damaged(at, CorruptionKind::InvalidContents);
    if left == 0 {
        return Ok(None);
    }
    let DecodedSector::Intact { batch, payload, .. } = segment.sector(first)? else {
        return Ok(None);
    };
    if batch != tail.batch || payload.len() < BATCH_HEADER_BYTES {
        return Ok(None);
    }
    let number = |at: usize| {
        u32::from_le_bytes([payload[at], payload[at + 1], payload[at + 2], payload[at + 3]])
    };
    let (count, length) = (u64::from(number(16)), number(20) as usize);
    if count > left || count != sectors_needed(length) {
        return Err(invalid(first));
    }
    if payload[..16] != tail.chain {
        return Err(head.damaged(first, CorruptionKind::HashChain));
    }
    let mut bytes = Vec::with_capacity(BATCH_HEADER_BYTES + length);
    for at in 0..count {
        let DecodedSector::Intact { kind: of, batch, payload } = segment.sector(first + at)? else {
            return Ok(None);
        };
        if batch != tail.batch {
            return Ok(None);
        }
        let wanted = (BATCH_HEADER_BYTES + length - bytes.len()).min(PAYLOAD_BYTES);
        if of != kind(at, count) || payload.len() != wanted {
            return Err(invalid(first + at));
        }
        bytes.extend(payload);
    }
    bytes.drain(..BATCH_HEADER_BYTES);
    Ok(Some((bytes, count)))
}

/// Returns the sectors of a torn batch. Any other data after the last complete batch is corruption.
fn torn_sectors(
    segment: &mut SegmentReader<'_, impl Disk>,
    tail: &LogTail,
    is_last: bool,
) -> Result<Vec<u64>, Error> {
    let (head, mut left) = (segment.head, Vec::new());
    let mut later = false;
    for at in tail.sector..segment.head.sectors {
        match segment.sector(at)? {
            DecodedSector::Empty => {}
            DecodedSector::Damaged => return Err(head.damaged(at, CorruptionKind::Checksum)),
            DecodedSector::Intact { kind, batch, .. } => match batch.cmp(&tail.batch) {
                _ if kind == sector::SectorKind::SEGMENT_HEADER => {
                    return Err(head.damaged(at, CorruptionKind::InvalidContents));
                }
                std::cmp::Ordering::Less => {
                    return Err(head.damaged(at, CorruptionKind::InvalidContents));
                }
                std::cmp::Ordering::Equal => left.push(at),
                std::cmp::Ordering::Greater => later = true,
            },
        }
    }
    if later || !(is_last || left.is_empty()) {
        return Err(head.missing_sector(tail.sector, &left));
    }
    Ok(left)
}

/// Splits a batch into its records. The first may be a whole snapshot, so it is not copied.
fn read_records(mut batch: Vec<u8>, each: &mut dyn FnMut(Vec<u8>)) -> Option<()> {
    if batch.is_empty() {
        return Some(());
    }
    let first = split_record(&batch)?.0.len();
    let others = batch.split_off(4 + first);
    batch.drain(..4);
    each(batch);
    let mut bytes = &others[..];
    while !bytes.is_empty() {
        let (record, rest) = split_record(bytes)?;
        each(record.to_vec());
        bytes = rest;
    }
    Some(())
}

/// Splits off one length-prefixed record, and returns it with the remaining bytes.
fn split_record(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    rest.split_at_checked(u32::from_le_bytes(*length) as usize)
}
