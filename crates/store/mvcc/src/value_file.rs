//! The file that holds all but the newest values, and the allocation of its space (decision 0039).
//!
//! A checkpoint refers to extents of this file in place of copying them. So an extent is reused
//! only when no store has it, and no checkpoint that a crash can leave refers to it.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Extents share no sector, so a torn write of one cannot damage another.
const SECTOR_BYTES: u64 = 512;

/// The file to which a store moves its values. Offsets and lengths are in bytes.
pub trait ValueFile: Debug + Send + Sync {
    /// Writes all of `bytes` at `offset`, which may be beyond the end.
    ///
    /// # Errors
    /// Any I/O error. The store then keeps these values in memory.
    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Fills `into` with the bytes at `offset`.
    ///
    /// # Errors
    /// If the file is too short, or on any other I/O error.
    fn read(&self, offset: u64, into: &mut [u8]) -> io::Result<()>;

    /// Makes all writes so far durable.
    ///
    /// # Errors
    /// If any of them may be lost.
    fn sync(&self) -> io::Result<()>;

    /// Gives up the bytes from `length` on. A failure only wastes space.
    fn truncate(&self, length: u64);

    /// Terminates the process after values were lost or corrupted. A store that continued without
    /// them would diverge from the other replicas.
    fn fail(&self, error: &io::Error) -> !;
}

/// A file of values with its free space, which all clones of a store share.
#[derive(Debug)]
pub(crate) struct ExtentAllocator {
    file: Arc<dyn ValueFile>,
    space: Mutex<Space>,
}

/// Everything before `end` is in use, except the gaps.
#[derive(Default, Debug)]
struct Space {
    end: u64,
    /// The length of each gap, by offset. Gaps touch neither each other nor `end`.
    gaps: BTreeMap<u64, u64>,
    /// The numbers of the last checkpoint that was synced, and of the last that is durable.
    synced: u64,
    durable: u64,
    /// The extents that no store has, each with the last checkpoint that refers to it.
    retired: Vec<(Range<u64>, u64)>,
}

impl Space {
    /// Marks `range` as used. Returns `None` if a part of it is used already.
    fn take(&mut self, range: Range<u64>) -> Option<()> {
        let gap = if range.start >= self.end {
            std::mem::replace(&mut self.end, range.end)..range.end
        } else {
            let (&start, &length) = self.gaps.range(..=range.start).next_back()?;
            (range.end <= start + length).then(|| self.gaps.remove(&start))?;
            start..start + length
        };
        let rest = [(gap.start, range.start - gap.start), (range.end, gap.end - range.end)];
        self.gaps.extend(rest.into_iter().filter(|(_, length)| *length > 0));
        Some(())
    }

    /// Frees `range` as soon as a checkpoint after the one with this number is durable.
    fn free(&mut self, mut range: Range<u64>, checkpoint: u64) {
        if checkpoint >= self.durable {
            return self.retired.push((range, checkpoint));
        }
        range.end += self.gaps.remove(&range.end).unwrap_or(0);
        if let Some((&start, &length)) = self.gaps.range(..range.start).next_back()
            && start + length == range.start
        {
            self.gaps.remove(&start);
            range.start = start;
        }
        match range.end == self.end {
            true => self.end = range.start,
            false => drop(self.gaps.insert(range.start, range.end - range.start)),
        }
    }
}

fn sectors(offset: u64, length: u32) -> Range<u64> {
    offset..offset + u64::from(length).next_multiple_of(SECTOR_BYTES)
}

impl ExtentAllocator {
    /// Takes all of `file` as free. The checkpoint that is loaded first has the number 1.
    pub(crate) fn new(file: Arc<dyn ValueFile>) -> Self {
        Self { file, space: Mutex::new(Space { synced: 1, durable: 1, ..Space::default() }) }
    }

    fn space(&self) -> MutexGuard<'_, Space> {
        self.space.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes `bytes` into the first gap that fits. Returns `None` if the file does not take them.
    pub(crate) fn write(self: &Arc<Self>, bytes: &[u8]) -> Option<Extent> {
        let (length, mut space) = (u32::try_from(bytes.len()).ok()?, self.space());
        let gap = space.gaps.iter().find(|(_, gap)| **gap >= length.into());
        let offset = gap.map_or(space.end, |(offset, _)| *offset);
        space.take(sectors(offset, length))?;
        drop(space);
        let extent = Extent { allocator: self.clone(), offset, length, checkpoint: 0.into() };
        self.file.write(offset, bytes).ok().map(|()| extent)
    }

    /// Takes over an extent to which the durable checkpoint refers, and reads it. Returns `None` if
    /// it is taken or unreadable.
    pub(crate) fn load(self: &Arc<Self>, offset: u64, length: u32) -> Option<(Extent, Vec<u8>)> {
        let mut space = self.space();
        // The last byte shows that the length is true, before memory is allocated for it.
        self.file.read(offset + u64::from(length.checked_sub(1)?), &mut [0]).ok()?;
        let mut bytes = vec![0; length as usize];
        self.file.read(offset, &mut bytes).ok()?;
        space.take(sectors(offset, length))?;
        let checkpoint = space.durable.into();
        Some((Extent { allocator: self.clone(), offset, length, checkpoint }, bytes))
    }

    /// Makes the extents of a new checkpoint durable, and keeps them until a later one is.
    pub(crate) fn sync<'a>(&self, extents: impl Iterator<Item = &'a Extent>) -> io::Result<()> {
        let mut space = self.space();
        space.synced += 1;
        extents.for_each(|extent| extent.checkpoint.store(space.synced, Relaxed));
        drop(space);
        self.file.sync()
    }

    /// Frees what only the checkpoints before the last synced one refer to.
    pub(crate) fn on_durable(&self) {
        let mut space = self.space();
        space.durable = space.synced;
        for (range, checkpoint) in std::mem::take(&mut space.retired) {
            space.free(range, checkpoint);
        }
        self.file.truncate(space.end);
    }
}

/// A range of the file of values, which is given back on drop.
#[derive(Debug)]
pub(crate) struct Extent {
    allocator: Arc<ExtentAllocator>,
    pub(crate) offset: u64,
    length: u32,
    /// The number of the last checkpoint that refers to it, or 0.
    checkpoint: AtomicU64,
}

impl Extent {
    /// Reads `range`, counted from the start of this extent. An I/O error terminates the process.
    pub(crate) fn read(&self, range: Range<usize>) -> Vec<u8> {
        let (file, mut bytes) = (&self.allocator.file, vec![0; range.len()]);
        if let Err(error) = file.read(self.offset + range.start as u64, &mut bytes) {
            file.fail(&error);
        }
        bytes
    }

    /// Terminates the process because data read from the extent failed its checksum.
    pub(crate) fn fail_checksum(&self) -> ! {
        self.allocator.file.fail(&io::Error::new(io::ErrorKind::InvalidData, "checksum mismatch"))
    }
}

impl Drop for Extent {
    fn drop(&mut self) {
        self.allocator.space().free(sectors(self.offset, self.length), *self.checkpoint.get_mut());
    }
}
