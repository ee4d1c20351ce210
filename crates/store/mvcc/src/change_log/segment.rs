//! A segment of the change log: a run of encoded puts and tombstones, held in memory or spilled to
//! the file of values.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

use crate::change::{KeyChange, Revision};
use crate::codec::{ByteReader, CorruptData, put_varint};
use crate::persistent_btree::{HasSubtreeSummary, SubtreeSummary};
use crate::value_file::{Extent, ExtentAllocator};

/// The multiplier of the 64-bit hash of Fowler, Noll and Vo.
pub(crate) const FNV_PRIME: u64 = 0x0100_0000_01b3;

/// The maximum number of puts and tombstones in one segment of the change log.
const SLOTS: usize = 512;

/// The metadata of a put or tombstone, which stays in memory when its segment of the change log is
/// spilled to disk.
#[derive(Clone, Copy, Debug)]
pub(crate) struct KeyChangeMetadata {
    main: i64,
    sub: u32,
    /// The offset in the segment at which the encoded change ends.
    end: u32,
    /// The CRC-32C of the change's revision and encoding.
    pub(crate) checksum: u32,
    pub(crate) is_tombstone: bool,
    /// The cumulative bytes freed by compacting up to and including this change.
    pub(crate) garbage: u64,
}

impl KeyChangeMetadata {
    pub(crate) fn at(&self) -> Revision {
        Revision { main: self.main, sub: self.sub.into() }
    }
}

#[derive(Clone, Debug)]
enum SegmentStorage {
    Memory(Arc<Vec<u8>>),
    File(Arc<Extent>),
}

/// A run of consecutive changes in revision order. Clones share the data, copy-on-write.
#[derive(Clone, Debug)]
pub(crate) struct ChangeLogSegment {
    slots: Arc<Vec<KeyChangeMetadata>>,
    data: SegmentStorage,
    /// A bitmap of the changes in this segment that garbage collection has removed; `removed_bytes`
    /// is their total size.
    removed: [u64; SLOTS / 64],
    removed_bytes: usize,
    /// The revision of the first tombstone in this segment of the change log, if there is one.
    tombstone: Option<i64>,
}

impl Default for ChangeLogSegment {
    fn default() -> Self {
        let (slots, removed, removed_bytes, tombstone) = Default::default();
        Self {
            slots,
            data: SegmentStorage::Memory(Arc::default()),
            removed,
            removed_bytes,
            tombstone,
        }
    }
}

/// Summarises a segment for the change log's tree: `bytes` is its size in memory (0 once spilled),
/// and `oldest` is the lowest compaction revision at which it must be rewritten.
impl HasSubtreeSummary for ChangeLogSegment {
    fn summary(&self) -> SubtreeSummary {
        let bytes = if self.is_spilled() { 0 } else { self.bytes() as u64 };
        let oldest = match self.tombstone {
            _ if 2 * self.removed_bytes > self.bytes() => i64::MIN,
            tombstone => tombstone.map_or(i64::MAX, |main| main + 1),
        };
        SubtreeSummary { bytes, oldest, ..SubtreeSummary::NONE }
    }
}

impl ChangeLogSegment {
    pub(super) fn bytes(&self) -> usize {
        self.offset(self.slots.len())
    }

    pub(super) fn is_spilled(&self) -> bool {
        matches!(self.data, SegmentStorage::File(_))
    }

    /// Returns whether another change can be appended, given the segment size `segment_bytes`.
    pub(super) fn has_room(&self, segment_bytes: usize) -> bool {
        !self.is_spilled() && self.slots.len() < SLOTS && self.bytes() < segment_bytes
    }

    /// Returns the byte offset, within this segment, at which the encoded change with index
    /// `position` starts.
    fn offset(&self, position: usize) -> usize {
        position.checked_sub(1).map_or(0, |before| self.slots[before].end as usize)
    }

    /// Returns the number of changes in this segment that precede revision `at`.
    pub(super) fn count_before(&self, at: Revision) -> usize {
        self.slots.partition_point(|slot| slot.at() < at)
    }

    pub(super) fn slot(&self, position: usize) -> &KeyChangeMetadata {
        &self.slots[position]
    }

    fn is_removed(&self, position: usize) -> bool {
        self.removed[position / 64] >> (position % 64) & 1 == 1
    }

    fn is_retained(&self, position: usize, compacted: i64) -> bool {
        let slot = &self.slots[position];
        !(self.is_removed(position) || slot.is_tombstone && slot.main < compacted)
    }

    /// Returns the position of the change at revision `at`, or `None` if it is absent or removed.
    pub(super) fn position(&self, at: Revision) -> Option<usize> {
        let position = self.count_before(at);
        (self.slots.get(position)?.at() == at && !self.is_removed(position)).then_some(position)
    }

    /// Returns the position, metadata and encoded size of each change from `first` on that survives
    /// a compaction to `compacted`. A tombstone is retained until a later revision is compacted.
    pub(crate) fn retained(
        &self,
        first: usize,
        compacted: i64,
    ) -> impl Iterator<Item = (usize, &KeyChangeMetadata, usize)> {
        let all = (first..)
            .zip(&self.slots[first..])
            .filter(move |(position, _)| self.is_retained(*position, compacted));
        all.map(|(position, slot)| (position, slot, slot.end as usize - self.offset(position)))
    }

    /// Loads the segment's encoded changes at `positions`, with at most one read of the spill
    /// storage.
    pub(super) fn read(&self, positions: Range<usize>) -> LoadedChanges<'_> {
        let (from, until) = (self.offset(positions.start), self.offset(positions.end));
        let bytes = match &self.data {
            SegmentStorage::Memory(bytes) => Cow::Borrowed(&bytes[from..until]),
            SegmentStorage::File(extent) => Cow::Owned(extent.read(from..until)),
        };
        LoadedChanges { segment: self, from, bytes }
    }

    /// Loads the segment's encoded changes from index `first` on, from memory or from the spill
    /// storage.
    pub(crate) fn read_from(&self, first: usize) -> LoadedChanges<'_> {
        self.read(first..self.slots.len())
    }

    /// Appends an encoded put or tombstone to this segment of the change log, which must not be
    /// full.
    pub(super) fn push(&mut self, change: &KeyChange<'_>, garbage: u64) {
        let SegmentStorage::Memory(bytes) = &mut self.data else {
            unreachable!("a spilled segment is full")
        };
        let bytes = Arc::make_mut(bytes);
        let from = bytes.len();
        bytes.reserve(change.bytes() as usize);
        change.write(bytes);
        let (end, checksum) = (bytes.len(), checksum(&bytes[from..], change.at));
        self.push_slot(change, end, checksum, garbage);
    }

    fn push_slot(&mut self, change: &KeyChange<'_>, end: usize, checksum: u32, garbage: u64) {
        let fits = "a valid change has less than 4 GiB, and so has its number";
        Arc::make_mut(&mut self.slots).push(KeyChangeMetadata {
            main: change.at.main,
            sub: u32::try_from(change.at.sub).expect(fits),
            end: u32::try_from(end).expect(fits),
            checksum,
            is_tombstone: change.is_tombstone(),
            garbage,
        });
        self.tombstone = self.tombstone.or(change.is_tombstone().then_some(change.at.main));
    }

    /// Marks a change as removed. Its bytes stay until the segment is rewritten.
    pub(super) fn remove(&mut self, position: usize) {
        self.removed[position / 64] |= 1 << (position % 64);
        self.removed_bytes += self.offset(position + 1) - self.offset(position);
    }

    /// Returns an in-memory segment with the changes that survive the compaction, or `None` if none
    /// does.
    pub(super) fn rewritten(&self, compacted: i64) -> Option<Self> {
        let loaded = self.read_from(self.retained(0, compacted).next()?.0);
        let mut segment = Self::default();
        for (position, slot, _) in self.retained(0, compacted) {
            segment.push(&loaded.change(position), slot.garbage);
        }
        Some(segment)
    }

    /// Moves the segment's data from memory to the file. Returns false if that is full.
    pub(super) fn spill(&mut self, file: &Arc<ExtentAllocator>) -> bool {
        if let SegmentStorage::Memory(bytes) = &self.data
            && let Some(extent) = file.write(bytes)
        {
            self.data = SegmentStorage::File(Arc::new(extent));
            Arc::get_mut(&mut self.slots).map(Vec::shrink_to_fit);
        }
        self.is_spilled()
    }

    pub(crate) fn last(&self) -> Revision {
        self.slots[self.slots.len() - 1].at()
    }

    pub(crate) fn extent(&self) -> Option<&Extent> {
        if let SegmentStorage::File(extent) = &self.data { Some(extent) } else { None }
    }

    /// Combines the checksums of all changes.
    fn digest(&self) -> u64 {
        self.slots
            .iter()
            .fold(0, |all, slot| (all ^ u64::from(slot.checksum)).wrapping_mul(FNV_PRIME))
    }

    /// Appends what [`SegmentReference::read`] reads. The segment is in the file at `extent`.
    pub(crate) fn write_reference(&self, extent: &Extent, compacted: i64, out: &mut Vec<u8>) {
        for number in [extent.offset, self.bytes() as u64, self.digest(), self.slots.len() as u64] {
            put_varint(out, number);
        }
        let mut main = 0;
        for (position, slot) in self.slots.iter().enumerate() {
            put_varint(out, (slot.main - std::mem::replace(&mut main, slot.main)) as u64);
            put_varint(
                out,
                u64::from(slot.sub) << 1 | u64::from(self.is_retained(position, compacted)),
            );
        }
    }
}

/// What a checkpoint holds of a segment that is in the file of values.
pub(crate) struct SegmentReference {
    offset: u64,
    length: u32,
    digest: u64,
    /// The revision of each change, and whether it is retained. There is at least one.
    pub(crate) slots: Vec<(Revision, bool)>,
}

impl SegmentReference {
    /// Decodes a reference to changes after `last`, in a store at `revision`.
    pub(crate) fn read(
        from: &mut ByteReader<'_>,
        mut last: Revision,
        revision: i64,
    ) -> Result<Self, CorruptData> {
        let (offset, length) = (from.counter()?, from.at_most(u32::MAX.into())? as u32);
        let (digest, mut slots, mut main) = (from.number()?, Vec::new(), 0);
        for _ in 0..from.at_most(SLOTS as u64)? {
            main += from.at_most((revision - main) as u64)?;
            let sub_and_flag = from.at_most(1 << 33)?;
            let at = Revision { main, sub: sub_and_flag >> 1 };
            if std::mem::replace(&mut last, at) >= at {
                return from.invalid();
            }
            slots.push((at, sub_and_flag & 1 == 1));
        }
        if slots.is_empty() { from.invalid() } else { Ok(Self { offset, length, digest, slots }) }
    }

    /// Reads the segment, or returns `None` if the file is damaged. `count` gets each change that
    /// is retained, and returns the cumulative garbage, which is `garbage` before the first.
    pub(super) fn load(
        &self,
        file: &Arc<ExtentAllocator>,
        mut garbage: u64,
        mut count: impl FnMut(KeyChange<'_>) -> u64,
    ) -> Option<ChangeLogSegment> {
        let (extent, bytes) = file.load(self.offset, self.length)?;
        let (slots, data) =
            (Vec::with_capacity(self.slots.len()).into(), SegmentStorage::File(extent.into()));
        let mut segment = ChangeLogSegment { slots, data, ..ChangeLogSegment::default() };
        let from = &mut ByteReader::new(&bytes);
        for (position, &(at, is_retained)) in self.slots.iter().enumerate() {
            let (start, change) = (from.position(), KeyChange::read(from, at).ok()?);
            garbage = if is_retained { count(change) } else { garbage };
            segment.push_slot(
                &change,
                from.position(),
                checksum(&bytes[start..from.position()], at),
                garbage,
            );
            if !is_retained {
                segment.remove(position);
            }
        }
        (segment.digest() == self.digest).then_some(segment)
    }
}

/// A range of a segment's encoded changes, loaded into memory.
pub(crate) struct LoadedChanges<'a> {
    segment: &'a ChangeLogSegment,
    /// The byte offset within the change log's segment at which the loaded bytes start.
    from: usize,
    bytes: Cow<'a, [u8]>,
}

impl LoadedChanges<'_> {
    /// Decodes the change at `position` in the segment. If the segment is spilled, the change's
    /// checksum is verified, and a mismatch terminates the process.
    pub(crate) fn change(&self, position: usize) -> KeyChange<'_> {
        let Self { segment, from, bytes } = self;
        let bytes = &bytes[segment.offset(position) - from..segment.offset(position + 1) - from];
        let slot = &segment.slots[position];
        if let SegmentStorage::File(extent) = &segment.data
            && checksum(bytes, slot.at()) != slot.checksum
        {
            extent.fail_checksum();
        }
        KeyChange::read(&mut ByteReader::new(bytes), slot.at())
            .expect("a change reads as it was written")
    }
}

/// Returns the CRC-32C of a change, seeded with its revision so that a misplaced change is
/// detected.
fn checksum(bytes: &[u8], at: Revision) -> u32 {
    crc32c::crc32c_append((at.main ^ at.sub << 20) as u32, bytes)
}
