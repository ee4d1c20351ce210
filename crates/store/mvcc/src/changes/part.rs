//! A part of the change log: the bytes of some changes, in memory or in an archive.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

use crate::archive::{Archive, Extent};
use crate::change::{Change, Revision};
use crate::tree::{Summarised, Summary};
use crate::wire::Reader;

/// The most changes of a part.
const SLOTS: usize = 512;

/// What stays in memory of each change.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Slot {
    main: i64,
    sub: u32,
    /// The offset of its end in the bytes of the part.
    end: u32,
    /// The CRC-32C of its revision and its bytes.
    pub(crate) checksum: u32,
    pub(crate) is_tombstone: bool,
    /// The number of bytes that a compaction through this change frees, since the first change.
    pub(crate) garbage: u64,
}

impl Slot {
    pub(crate) fn at(&self) -> Revision {
        Revision { main: self.main, sub: self.sub.into() }
    }
}

#[derive(Clone, Debug)]
enum Data {
    Memory(Arc<Vec<u8>>),
    Archive(Arc<Extent>),
}

/// Changes in the order of their revisions. Copies share them until one is changed.
#[derive(Clone, Debug)]
pub(crate) struct Part {
    slots: Arc<Vec<Slot>>,
    data: Data,
    /// A bit for each slot whose change is removed, and the bytes of those.
    removed: [u64; SLOTS / 64],
    removed_bytes: usize,
    /// The revision of the first tombstone.
    tombstone: Option<i64>,
}

impl Default for Part {
    fn default() -> Self {
        let (slots, removed, removed_bytes, tombstone) = Default::default();
        Self { slots, data: Data::Memory(Arc::default()), removed, removed_bytes, tombstone }
    }
}

/// `bytes` are those in memory. `oldest` is the least compaction after which it is to be rewritten.
impl Summarised for Part {
    fn summary(&self) -> Summary {
        let bytes = if self.is_archived() { 0 } else { self.bytes() as u64 };
        let oldest = match self.tombstone {
            _ if 2 * self.removed_bytes > self.bytes() => i64::MIN,
            tombstone => tombstone.map_or(i64::MAX, |main| main + 1),
        };
        Summary { bytes, oldest, ..Summary::NONE }
    }
}

impl Part {
    pub(super) fn bytes(&self) -> usize {
        self.offset(self.slots.len())
    }

    pub(super) fn is_archived(&self) -> bool {
        matches!(self.data, Data::Archive(_))
    }

    /// True if it takes another change, where parts have so many bytes.
    pub(super) fn has_room(&self, part_bytes: usize) -> bool {
        !self.is_archived() && self.slots.len() < SLOTS && self.bytes() < part_bytes
    }

    /// The offset at which a change begins, by its position.
    fn offset(&self, position: usize) -> usize {
        position.checked_sub(1).map_or(0, |before| self.slots[before].end as usize)
    }

    /// The number of changes before a revision.
    pub(super) fn before(&self, at: Revision) -> usize {
        self.slots.partition_point(|slot| slot.at() < at)
    }

    pub(super) fn slot(&self, position: usize) -> &Slot {
        &self.slots[position]
    }

    fn is_removed(&self, position: usize) -> bool {
        self.removed[position / 64] >> (position % 64) & 1 == 1
    }

    /// The position of the change at a revision, unless that is removed.
    pub(super) fn position(&self, at: Revision) -> Option<usize> {
        let position = self.before(at);
        (self.slots.get(position)?.at() == at && !self.is_removed(position)).then_some(position)
    }

    /// The changes from a position on that are kept after a compaction: position, slot and number
    /// of bytes. A tombstone is kept until a later revision is compacted.
    pub(super) fn kept(
        &self,
        first: usize,
        compacted: i64,
    ) -> impl Iterator<Item = (usize, &Slot, usize)> {
        let all = (first..).zip(&self.slots[first..]).filter(move |(position, slot)| {
            !(self.is_removed(*position) || slot.is_tombstone && slot.main < compacted)
        });
        all.map(|(position, slot)| (position, slot, slot.end as usize - self.offset(position)))
    }

    /// Reads the bytes of the changes at some positions, with one read of the archive.
    pub(super) fn read(&self, positions: Range<usize>) -> Loaded<'_> {
        let (from, until) = (self.offset(positions.start), self.offset(positions.end));
        let bytes = match &self.data {
            Data::Memory(bytes) => Cow::Borrowed(&bytes[from..until]),
            Data::Archive(extent) => Cow::Owned(extent.read(from..until)),
        };
        Loaded { part: self, from, bytes }
    }

    /// The same for all from a position on.
    pub(super) fn read_from(&self, first: usize) -> Loaded<'_> {
        self.read(first..self.slots.len())
    }

    /// Adds a change after all others. The part must have room.
    pub(super) fn push(&mut self, change: &Change<'_>, garbage: u64) {
        let Data::Memory(bytes) = &mut self.data else { unreachable!("an archived part is full") };
        let bytes = Arc::make_mut(bytes);
        let from = bytes.len();
        bytes.reserve(change.bytes() as usize);
        change.write(bytes);
        let fits = "a valid change has less than 4 GiB, and so has its number";
        Arc::make_mut(&mut self.slots).push(Slot {
            main: change.at.main,
            sub: u32::try_from(change.at.sub).expect(fits),
            end: u32::try_from(bytes.len()).expect(fits),
            checksum: checksum(&bytes[from..], change.at),
            is_tombstone: change.is_tombstone(),
            garbage,
        });
        self.tombstone = self.tombstone.or(change.is_tombstone().then_some(change.at.main));
    }

    /// Marks a change as removed. Its bytes stay until the part is rewritten.
    pub(super) fn remove(&mut self, position: usize) {
        self.removed[position / 64] |= 1 << (position % 64);
        self.removed_bytes += self.offset(position + 1) - self.offset(position);
    }

    /// A part in memory with the changes that are kept after a compaction; `None` if none is.
    pub(super) fn rewritten(&self, compacted: i64) -> Option<Self> {
        let loaded = self.read_from(self.kept(0, compacted).next()?.0);
        let mut part = Self::default();
        for (position, slot, _) in self.kept(0, compacted) {
            part.push(&loaded.change(position), slot.garbage);
        }
        Some(part)
    }

    /// Moves the bytes to an archive. False if that has no room.
    pub(super) fn archive(&mut self, archive: &Arc<dyn Archive>) -> bool {
        if let Data::Memory(bytes) = &self.data
            && let Some(extent) = Extent::write(archive, bytes)
        {
            self.data = Data::Archive(Arc::new(extent));
            Arc::get_mut(&mut self.slots).map(Vec::shrink_to_fit);
        }
        self.is_archived()
    }
}

/// The bytes of some changes of a part.
pub(super) struct Loaded<'a> {
    part: &'a Part,
    /// Their offset in the part.
    from: usize,
    bytes: Cow<'a, [u8]>,
}

impl Loaded<'_> {
    /// One of the changes, by its position in the part. Damage ends the process.
    pub(super) fn change(&self, position: usize) -> Change<'_> {
        let Self { part, from, bytes } = self;
        let bytes = &bytes[part.offset(position) - from..part.offset(position + 1) - from];
        let slot = &part.slots[position];
        if let Data::Archive(extent) = &part.data
            && checksum(bytes, slot.at()) != slot.checksum
        {
            extent.damaged();
        }
        Change::read(&mut Reader::new(bytes), slot.at()).expect("a change reads as it was written")
    }
}

/// The checksum of a change. It depends on the revision, so that another change does not pass.
fn checksum(bytes: &[u8], at: Revision) -> u32 {
    crc32c::crc32c_append((at.main ^ at.sub << 20) as u32, bytes)
}
