//! Reads a log after a crash: what is whole, what was torn, and what is damaged.

use crate::batch::{PREFACE_BYTES, chained, kind, sectors_of};
use crate::disk::Disk;
use crate::error::{Error, What};
use crate::sector::{self, Found, PAYLOAD_BYTES, SECTOR_BYTES, SectorId};
use crate::segment::{self, Begins, CHECKPOINT, Chain, Head, NEW};

/// The place at which writing goes on.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tail {
    pub(crate) head: Head,
    pub(crate) sector: u64,
    pub(crate) batch: u64,
    pub(crate) chain: Chain,
    /// The beginning of the last batch of this segment, if it has one.
    last: Option<u64>,
}

/// A log as it was read. Nothing on the disk has changed.
#[derive(Debug)]
pub(crate) struct Recovered {
    /// The segments that are needed, in order.
    pub(crate) segments: Vec<Head>,
    pub(crate) tail: Tail,
    pub(crate) torn: bool,
    /// Segments that are not needed.
    old: Vec<u64>,
    /// The sectors of the last segment that are left of a torn batch.
    leftover: Vec<u64>,
    /// The last batch of the last segment, as it is read.
    last: Vec<u8>,
}

/// The number of sectors that are read at once.
const WINDOW: u64 = 2 << 10;

/// Reads everything, and hands out the records; `None` if there is no log.
pub(crate) fn read<D: Disk>(
    disk: &mut D,
    each: &mut dyn FnMut(Vec<u8>),
) -> Result<Option<Recovered>, Error> {
    let names = disk.names().map_err(Error::disk("list the files of", "the folder"))?;
    let mut segments: Vec<u64> = names.iter().filter_map(|name| segment::number(name)).collect();
    segments.sort_unstable();
    let Some(&newest) = segments.last() else { return Ok(None) };
    let mut heads = Vec::new();
    for number in segments.iter().rev() {
        let head = read_head(disk, *number)?;
        heads.push(head);
        if head.begins.is_some() {
            break;
        }
    }
    heads.reverse();
    let oldest = heads[0].segment;
    let missing = |number: u64| {
        let name = segment::name(number);
        Err(Error::Damaged { name, sector: 0, what: What::File })
    };
    if heads[0].begins.is_none() {
        let there = |number: &u64| segments.contains(number);
        return missing((0..newest).rev().find(|number| !there(number)).unwrap_or(0));
    }
    // The log went on in another segment before this one had its name.
    if heads.len() == 1 && heads[0].begins == Some(Begins::Checkpoint) {
        return missing(newest + 1);
    }
    let head = heads[0];
    let mut tail = Tail { head, sector: 1, batch: head.batch, chain: head.chain, last: None };
    let (mut leftover, mut last) = (Vec::new(), Vec::new());
    for (at, head) in heads.iter().enumerate() {
        if (head.batch, head.chain) != (tail.batch, tail.chain) {
            // A number is left out where a checkpoint was given up. Then nothing is missing.
            if head.segment > tail.head.segment + 1 {
                return missing(head.segment - 1);
            }
            let name = segment::name(head.segment);
            return Err(Error::Damaged { name, sector: 0, what: What::Chain });
        }
        tail = Tail { head: *head, sector: 1, last: None, ..tail };
        let is_last = at + 1 == heads.len();
        (leftover, last) = read_segment(disk, &mut tail, each, is_last)?;
        if head.begins == Some(Begins::Checkpoint) {
            (tail.batch, tail.chain) = (head.batch, head.chain);
        }
    }
    let old = segments.into_iter().filter(|number| *number < oldest).collect();
    let torn = !leftover.is_empty();
    Ok(Some(Recovered { segments: heads, tail, torn, old, leftover, last }))
}

/// Cuts off what was torn, and removes what is not needed, before anybody acts on what was read.
pub(crate) fn mend<D: Disk>(disk: &mut D, found: Option<&Recovered>) -> Result<(), Error> {
    let names = disk.names().map_err(Error::disk("list the files of", "the folder"))?;
    for name in names.iter().filter(|name| [NEW, CHECKPOINT].contains(&name.as_str())) {
        disk.remove(name).map_err(Error::disk("remove", name))?;
    }
    // A name may be in memory only, if who gave it ended before it was synced: what is written to
    // that file next would be lost with it, and what it stands for must not be removed before.
    disk.sync_names().map_err(Error::disk("sync", "the folder"))?;
    let Some(Recovered { tail, old, leftover, last, .. }) = found else { return Ok(()) };
    let name = segment::name(tail.head.segment);
    for at in leftover {
        let written = disk.write(&name, at * SECTOR_BYTES as u64, &[0; SECTOR_BYTES]);
        written.map_err(Error::disk("clean the end of", &name))?;
    }
    if !leftover.is_empty() {
        disk.sync(&name).map_err(Error::disk("sync", &name))?;
    }
    if let Some(from) = tail.last {
        // What was read may be in memory only, after a sync that failed and was forgotten: it is
        // written once more, the same, before anybody acts on it.
        let written = disk.write(&name, from * SECTOR_BYTES as u64, last);
        written.map_err(Error::disk("write", &name))?;
        disk.sync(&name).map_err(Error::disk("sync", &name))?;
    }
    for old in old {
        let name = segment::name(*old);
        disk.remove(&name).map_err(Error::disk("remove", &name))?;
    }
    if !old.is_empty() {
        disk.sync_names().map_err(Error::disk("sync", "the folder"))?;
    }
    Ok(())
}

fn read_head<D: Disk>(disk: &mut D, number: u64) -> Result<Head, Error> {
    let name = segment::name(number);
    let size = disk.size(&name).map_err(Error::disk("measure", &name))?;
    if size < SECTOR_BYTES as u64 {
        return Err(Error::Damaged { name, sector: 0, what: What::File });
    }
    let mut bytes = [0; SECTOR_BYTES];
    disk.read(&name, 0, &mut bytes).map_err(Error::disk("read", &name))?;
    Head::read(&bytes, number, size)
}

/// A segment that is read.
struct Segment<'a, D> {
    disk: &'a mut D,
    head: Head,
    /// Some of its sectors, and the number of the first.
    window: Vec<u8>,
    first: u64,
}

impl<D: Disk> Segment<'_, D> {
    fn read(&mut self, from: u64, until: u64) -> Result<Vec<u8>, Error> {
        let name = segment::name(self.head.segment);
        let mut bytes = vec![0; (until - from) as usize * SECTOR_BYTES];
        let read = self.disk.read(&name, from * SECTOR_BYTES as u64, &mut bytes);
        read.map(|()| bytes).map_err(Error::disk("read", &name))
    }

    fn sector(&mut self, at: u64) -> Result<Found<'_>, Error> {
        if !(self.first..self.first + (self.window.len() / SECTOR_BYTES) as u64).contains(&at) {
            (self.first, self.window) = (at, self.read(at, self.head.sectors.min(at + WINDOW))?);
        }
        let from = (at - self.first) as usize * SECTOR_BYTES;
        let place = SectorId { segment: self.head.segment, sector: at };
        Ok(sector::get(&self.window[from..from + SECTOR_BYTES], place))
    }
}

impl Head {
    fn damaged(&self, sector: u64, what: What) -> Error {
        Error::Damaged { name: segment::name(self.segment), sector, what }
    }

    /// Of a batch that was whole and began at a sector only some are left: the first other one.
    fn lacks(&self, from: u64, left: &[u64]) -> Error {
        let gone = (from..).zip(left).find(|(at, left)| at != *left);
        self.damaged(gone.map_or(from + left.len() as u64, |(at, _)| at), What::Missing)
    }
}

/// Reads the batches of a segment: what is left of one that was torn, which only the last segment's
/// may be, and there the bytes of the last one that is whole.
fn read_segment<D: Disk>(
    disk: &mut D,
    tail: &mut Tail,
    each: &mut dyn FnMut(Vec<u8>),
    is_last: bool,
) -> Result<(Vec<u64>, Vec<u8>), Error> {
    let head = tail.head;
    let segment = &mut Segment { disk, head, window: Vec::new(), first: 0 };
    while let Some((batch, many)) = batch_at(segment, tail)? {
        tail.chain = chained(&tail.chain, &[&batch]);
        read_records(batch, each).ok_or_else(|| head.damaged(tail.sector, What::Nonsense))?;
        tail.last = Some(tail.sector);
        tail.batch += 1;
        tail.sector += many;
    }
    let leftover = leftovers(segment, tail, is_last)?;
    let is_whole = match head.begins {
        Some(Begins::Batch) => tail.last.is_some(),
        Some(Begins::Checkpoint) => tail.last.is_some() && tail.sector == head.sectors,
        Some(Begins::Empty) | None => true,
    };
    if !is_whole {
        return Err(head.lacks(tail.sector, &leftover));
    }
    let last = tail.last.filter(|_| is_last).map(|from| segment.read(from, tail.sector));
    Ok((leftover, last.transpose()?.unwrap_or_default()))
}

/// The records of the next batch and how many sectors it has, if it is whole.
fn batch_at(
    segment: &mut Segment<'_, impl Disk>,
    tail: &Tail,
) -> Result<Option<(Vec<u8>, u64)>, Error> {
    let (head, first) = (segment.head, tail.sector);
    let left = head.sectors.saturating_sub(first);
    let nonsense = |at| head.damaged(at, What::Nonsense);
    if left == 0 {
        return Ok(None);
    }
    let Found::Whole { batch, payload, .. } = segment.sector(first)? else { return Ok(None) };
    if batch != tail.batch || payload.len() < PREFACE_BYTES {
        return Ok(None);
    }
    let number = |at: usize| {
        u32::from_le_bytes([payload[at], payload[at + 1], payload[at + 2], payload[at + 3]])
    };
    let (many, length) = (u64::from(number(16)), number(20) as usize);
    if many > left || many != sectors_of(length) {
        return Err(nonsense(first));
    }
    if payload[..16] != tail.chain {
        return Err(head.damaged(first, What::Chain));
    }
    let mut bytes = Vec::with_capacity(PREFACE_BYTES + length);
    for at in 0..many {
        let Found::Whole { kind: of, batch, payload } = segment.sector(first + at)? else {
            return Ok(None);
        };
        if batch != tail.batch {
            return Ok(None);
        }
        let wanted = (PREFACE_BYTES + length - bytes.len()).min(PAYLOAD_BYTES);
        if of != kind(at, many) || payload.len() != wanted {
            return Err(nonsense(first + at));
        }
        bytes.extend(payload);
    }
    bytes.drain(..PREFACE_BYTES);
    Ok(Some((bytes, many)))
}

/// The sectors that are left of a batch that was torn. Everything else that is behind the last
/// batch is damage.
fn leftovers(
    segment: &mut Segment<'_, impl Disk>,
    tail: &Tail,
    is_last: bool,
) -> Result<Vec<u64>, Error> {
    let (head, mut left) = (segment.head, Vec::new());
    let mut later = false;
    for at in tail.sector..segment.head.sectors {
        match segment.sector(at)? {
            Found::Empty => {}
            Found::Damaged => return Err(head.damaged(at, What::Checksum)),
            Found::Whole { kind, batch, .. } => match batch.cmp(&tail.batch) {
                _ if kind == sector::Kind::HEAD => {
                    return Err(head.damaged(at, What::Nonsense));
                }
                std::cmp::Ordering::Less => return Err(head.damaged(at, What::Nonsense)),
                std::cmp::Ordering::Equal => left.push(at),
                std::cmp::Ordering::Greater => later = true,
            },
        }
    }
    if later || !(is_last || left.is_empty()) {
        return Err(head.lacks(tail.sector, &left));
    }
    Ok(left)
}

/// Splits a batch into its records. The first may be a whole state, and is not copied.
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

/// The record that follows its length, and the bytes after it.
fn split_record(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    rest.split_at_checked(u32::from_le_bytes(*length) as usize)
}
