//! A part of the changes: in memory, or in an archive.

use std::borrow::Cow;
use std::sync::Arc;

use crate::archive::{Archive, Extent};
use crate::change::{Change, Revision};
use crate::wire::Reader;

/// The bytes of the CRC-32C after each change in an archive.
const CHECKSUM: usize = 4;

/// The part of an archived change that stays in memory.
#[derive(Clone, Copy, Debug)]
struct Slot {
    at: Revision,
    /// The range of its bytes in the extent, with the checksum.
    from: u32,
    until: u32,
    /// The number of bytes that it counts as.
    bytes: u32,
    removes: bool,
}

#[derive(Clone, Debug)]
enum Place {
    Memory(Arc<Vec<(Revision, Change)>>),
    Archive(Arc<[Slot]>, Arc<Extent>),
}

/// Changes in the order of their revisions. Copies share them until one is changed.
#[derive(Clone, Debug)]
pub(crate) struct Part {
    /// No change here is earlier, and all of the part before are.
    pub(super) first: Revision,
    /// The number of bytes that the changes count as.
    pub(super) bytes: u64,
    place: Place,
}

impl Part {
    /// An empty part for the changes from a revision on.
    pub(super) fn new(first: Revision) -> Self {
        Self { first, bytes: 0, place: Place::Memory(Arc::default()) }
    }

    pub(super) fn len(&self) -> usize {
        match &self.place {
            Place::Memory(all) => all.len(),
            Place::Archive(slots, _) => slots.len(),
        }
    }

    fn is_archived(&self) -> bool {
        matches!(self.place, Place::Archive(..))
    }

    /// The revision of a change, by its position.
    fn revision(&self, position: usize) -> Option<Revision> {
        match &self.place {
            Place::Memory(all) => all.get(position).map(|(at, _)| *at),
            Place::Archive(slots, _) => slots.get(position).map(|slot| slot.at),
        }
    }

    pub(super) fn last(&self) -> Option<Revision> {
        self.revision(self.len().checked_sub(1)?)
    }

    /// The number of changes before a revision.
    pub(super) fn before(&self, revision: Revision) -> usize {
        match &self.place {
            Place::Memory(all) => all.partition_point(|(at, _)| *at < revision),
            Place::Archive(slots, _) => slots.partition_point(|slot| slot.at < revision),
        }
    }

    fn position(&self, at: Revision) -> Option<usize> {
        Some(self.before(at)).filter(|position| self.revision(*position) == Some(at))
    }

    pub(super) fn get(&self, at: Revision) -> Option<Cow<'_, Change>> {
        let position = self.position(at)?;
        Some(match &self.place {
            Place::Memory(all) => Cow::Borrowed(&all[position].1),
            Place::Archive(slots, extent) => {
                let Slot { from, until, .. } = slots[position];
                Cow::Owned(decode(&extent.read(from, until), at, extent))
            }
        })
    }

    /// True if the change at a revision removes its key. The archive is not read.
    pub(super) fn removes(&self, at: Revision) -> bool {
        self.position(at).is_some_and(|position| match &self.place {
            Place::Memory(all) => all[position].1.value.is_none(),
            Place::Archive(slots, _) => slots[position].removes,
        })
    }

    /// The changes from a position on. An archive is read once for all of them.
    pub(crate) fn from(&self, first: usize) -> impl Iterator<Item = (Revision, Cow<'_, Change>)> {
        let read = match &self.place {
            Place::Archive(slots, extent) if first < slots.len() => {
                extent.read(slots[first].from, extent.length)
            }
            _ => Vec::new(),
        };
        (first..self.len()).map(move |position| match &self.place {
            Place::Memory(all) => (all[position].0, Cow::Borrowed(&all[position].1)),
            Place::Archive(slots, extent) => {
                let (Slot { at, from, until, .. }, begin) = (slots[position], slots[first].from);
                let bytes = &read[(from - begin) as usize..(until - begin) as usize];
                (at, Cow::Owned(decode(bytes, at, extent)))
            }
        })
    }

    /// The revision of each change, and the number of bytes that [`Change::write`] appends for it.
    /// The archive is not read.
    pub(crate) fn sizes(&self) -> impl Iterator<Item = (Revision, usize)> {
        (0..self.len()).map(|position| match &self.place {
            Place::Memory(all) => (all[position].0, all[position].1.written_bytes()),
            Place::Archive(slots, _) => {
                let Slot { at, from, until, .. } = slots[position];
                (at, (until - from) as usize - CHECKSUM)
            }
        })
    }

    /// The changes, to be changed. They are in memory from now on.
    fn edit(&mut self) -> &mut Vec<(Revision, Change)> {
        if self.is_archived() {
            let all = self.from(0).map(|(at, change)| (at, change.into_owned())).collect();
            self.place = Place::Memory(Arc::new(all));
        }
        match &mut self.place {
            Place::Memory(all) => Arc::make_mut(all),
            Place::Archive(..) => unreachable!("it was just read"),
        }
    }

    /// Adds a change after all others.
    pub(super) fn push(&mut self, at: Revision, change: Change) {
        self.bytes += change.bytes();
        self.edit().push((at, change));
    }

    /// Removes the changes from a revision on, and returns them.
    pub(super) fn cut(&mut self, from: Revision) -> Vec<Change> {
        let kept = self.before(from);
        let gone: Vec<Change> = self.edit().drain(kept..).map(|(_, change)| change).collect();
        self.bytes -= gone.iter().map(Change::bytes).sum::<u64>();
        gone
    }

    /// Removes the changes at some revisions, which are in order. If less than half of an extent is
    /// left, the rest is read back, so that the extent can be freed.
    pub(super) fn remove(&mut self, gone: &[Revision]) {
        let (mut gone, bytes) = (gone.iter().peekable(), &mut self.bytes);
        let mut stays = |at: Revision, counted: u64| {
            while gone.next_if(|next| **next < at).is_some() {}
            let goes = gone.next_if(|next| **next == at).is_some();
            *bytes -= if goes { counted } else { 0 };
            !goes
        };
        match &mut self.place {
            Place::Memory(all) => Arc::make_mut(all).retain(|(at, one)| stays(*at, one.bytes())),
            Place::Archive(slots, extent) => {
                let left = slots.iter().filter(|slot| stays(slot.at, slot.bytes.into()));
                *slots = left.copied().collect();
                let used: u32 = slots.iter().map(|slot| slot.until - slot.from).sum();
                if used < extent.length / 2 {
                    self.edit();
                }
            }
        }
    }

    /// Moves the changes to an archive, if it has room.
    pub(super) fn archive(&mut self, archive: &Arc<dyn Archive>) {
        let Place::Memory(all) = &self.place else { return };
        let mut out = Vec::with_capacity(self.bytes as usize);
        let slot = |(at, change): &(Revision, Change)| {
            let from = out.len();
            change.write(&mut out);
            out.extend(checksum(&out[from..], *at));
            // No extent is written whose numbers do not fit.
            let (from, until, bytes) = (from as u32, out.len() as u32, change.bytes() as u32);
            Slot { at: *at, from, until, bytes, removes: change.value.is_none() }
        };
        let slots = all.iter().map(slot).collect();
        if let Some(extent) = Extent::write(archive, &out) {
            self.place = Place::Archive(slots, Arc::new(extent));
        }
    }
}

/// The checksum of a change. It depends on the revision, so that another change does not pass.
fn checksum(bytes: &[u8], at: Revision) -> [u8; CHECKSUM] {
    crc32c::crc32c_append((at.main ^ at.sub << 20) as u32, bytes).to_le_bytes()
}

fn decode(bytes: &[u8], at: Revision, extent: &Extent) -> Change {
    let whole = bytes.split_last_chunk().filter(|(bytes, sum)| checksum(bytes, at) == **sum);
    let change = whole.and_then(|(bytes, _)| Change::read(&mut Reader::new(bytes), at.main).ok());
    change.unwrap_or_else(|| extent.damaged())
}
