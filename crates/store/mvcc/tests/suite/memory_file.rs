//! A file of values in memory, which can be full and can lose what was not synced.

use std::io;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard};

use quorate_mvcc::ValueFile;

#[derive(Default, Debug)]
pub(crate) struct MemoryFile(Mutex<Contents>);

#[derive(Clone, Default, Debug)]
pub(crate) struct Contents {
    pub(crate) bytes: Vec<u8>,
    unsynced: Vec<Range<usize>>,
    pub(crate) reads: u64,
    pub(crate) writes: u64,
    /// If this is k > 0, every k-th write fails.
    pub(crate) full_every: u64,
}

impl MemoryFile {
    pub(crate) fn contents(&self) -> MutexGuard<'_, Contents> {
        self.0.lock().expect("no test has failed")
    }

    /// Returns what a power cut leaves at worst: each sector with an unsynced write is garbage.
    pub(crate) fn crashed(&self) -> Self {
        let mut left = self.contents().clone();
        for Range { start, end } in std::mem::take(&mut left.unsynced) {
            let (start, end) = (start / 512 * 512, end.next_multiple_of(512).min(left.bytes.len()));
            left.bytes[start.min(end)..end].fill(0xa5);
        }
        Self(left.into())
    }
}

impl ValueFile for MemoryFile {
    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let (file, range) = (&mut *self.contents(), offset as usize..offset as usize + bytes.len());
        file.writes += 1;
        if file.writes.checked_rem(file.full_every) == Some(0) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        file.bytes.resize(file.bytes.len().max(range.end), 0);
        file.bytes[range.clone()].copy_from_slice(bytes);
        file.unsynced.push(range);
        Ok(())
    }

    fn read(&self, offset: u64, into: &mut [u8]) -> io::Result<()> {
        let mut file = self.contents();
        file.reads += 1;
        io::Read::read_exact(&mut file.bytes.get(offset as usize..).unwrap_or_default(), into)
    }

    fn sync(&self) -> io::Result<()> {
        self.contents().unsynced.clear();
        Ok(())
    }

    fn truncate(&self, length: u64) {
        self.contents().bytes.truncate(length as usize);
    }

    fn fail(&self, error: &io::Error) -> ! {
        panic!("the file has failed: {error}")
    }
}
