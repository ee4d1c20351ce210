//! A segment of the change log: a run of encoded puts and tombstones, held in memory or spilled to
//! external storage (the archive).

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

use crate::change::{KeyChange, Revision};
use crate::codec::ByteReader;
use crate::persistent_btree::{HasSubtreeSummary, SubtreeSummary};
use crate::value_spill_archive::{ArchiveExtent, ValueSpillArchive};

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
    Archive(Arc<ArchiveExtent>),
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
        let bytes = if self.is_archived() { 0 } else { self.bytes() as u64 };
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

    pub(super) fn is_archived(&self) -> bool {
        matches!(self.data, SegmentStorage::Archive(_))
    }

    /// Returns whether another change can be appended, given the segment size `segment_bytes`.
    pub(super) fn has_room(&self, segment_bytes: usize) -> bool {
        !self.is_archived() && self.slots.len() < SLOTS && self.bytes() < segment_bytes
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

    /// Returns the position of the change at revision `at`, or `None` if it is absent or removed.
    pub(super) fn position(&self, at: Revision) -> Option<usize> {
        let position = self.count_before(at);
        (self.slots.get(position)?.at() == at && !self.is_removed(position)).then_some(position)
    }

    /// Returns the position, metadata and encoded size of each change from `first` on that survives
    /// a compaction to `compacted`. A tombstone is retained until a later revision is compacted.
    pub(super) fn retained(
        &self,
        first: usize,
        compacted: i64,
    ) -> impl Iterator<Item = (usize, &KeyChangeMetadata, usize)> {
        let all = (first..).zip(&self.slots[first..]).filter(move |(position, slot)| {
            !(self.is_removed(*position) || slot.is_tombstone && slot.main < compacted)
        });
        all.map(|(position, slot)| (position, slot, slot.end as usize - self.offset(position)))
    }

    /// Loads the segment's encoded changes at `positions`, with at most one read of the spill
    /// storage.
    pub(super) fn read(&self, positions: Range<usize>) -> LoadedChanges<'_> {
        let (from, until) = (self.offset(positions.start), self.offset(positions.end));
        let bytes = match &self.data {
            SegmentStorage::Memory(bytes) => Cow::Borrowed(&bytes[from..until]),
            SegmentStorage::Archive(extent) => Cow::Owned(extent.read(from..until)),
        };
        LoadedChanges { segment: self, from, bytes }
    }

    /// Loads the segment's encoded changes from index `first` on, from memory or from the spill
    /// storage.
    pub(super) fn read_from(&self, first: usize) -> LoadedChanges<'_> {
        self.read(first..self.slots.len())
    }

    /// Appends an encoded put or tombstone to this segment of the change log, which must not be
    /// full.
    pub(super) fn push(&mut self, change: &KeyChange<'_>, garbage: u64) {
        let SegmentStorage::Memory(bytes) = &mut self.data else {
            unreachable!("an archived part is full")
        };
        let bytes = Arc::make_mut(bytes);
        let from = bytes.len();
        bytes.reserve(change.bytes() as usize);
        change.write(bytes);
        let fits = "a valid change has less than 4 GiB, and so has its number";
        Arc::make_mut(&mut self.slots).push(KeyChangeMetadata {
            main: change.at.main,
            sub: u32::try_from(change.at.sub).expect(fits),
            end: u32::try_from(bytes.len()).expect(fits),
            checksum: checksum(&bytes[from..], change.at),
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

    /// Moves the segment's data from memory to the archive (the spill storage). Returns false if
    /// that is full.
    pub(super) fn archive(&mut self, archive: &Arc<dyn ValueSpillArchive>) -> bool {
        if let SegmentStorage::Memory(bytes) = &self.data
            && let Some(extent) = ArchiveExtent::write(archive, bytes)
        {
            self.data = SegmentStorage::Archive(Arc::new(extent));
            Arc::get_mut(&mut self.slots).map(Vec::shrink_to_fit);
        }
        self.is_archived()
    }
}

/// A range of a segment's encoded changes, loaded into memory.
pub(super) struct LoadedChanges<'a> {
    segment: &'a ChangeLogSegment,
    /// The byte offset within the change log's segment at which the loaded bytes start.
    from: usize,
    bytes: Cow<'a, [u8]>,
}

impl LoadedChanges<'_> {
    /// Decodes the change at `position` in the segment. If the segment is spilled, the change's
    /// checksum is verified, and a mismatch terminates the process.
    pub(super) fn change(&self, position: usize) -> KeyChange<'_> {
        let Self { segment, from, bytes } = self;
        let bytes = &bytes[segment.offset(position) - from..segment.offset(position + 1) - from];
        let slot = &segment.slots[position];
        if let SegmentStorage::Archive(extent) = &segment.data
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
