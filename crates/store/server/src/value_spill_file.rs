//! The scratch file to which the store spills values (decisions 0039 and 0043).
//!
//! The file is anonymous and never synced. After a restart it is rebuilt from the log.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use quorate_mvcc::ValueSpillArchive;

/// The exit code of a process whose disk has failed.
const DISK_FAILED: i32 = 1;

/// A temporary file for spilled values, created by the first write. Reads take no lock.
#[derive(Debug)]
pub(crate) struct ValueSpillFile {
    folder: PathBuf,
    file: OnceLock<File>,
    space: Mutex<ExtentAllocator>,
}

/// A first-fit allocator of file ranges: everything before `end` is in use, except the gaps.
#[derive(Default, Debug)]
struct ExtentAllocator {
    end: u64,
    /// The length of each free gap in the spill file, by offset. Gaps are coalesced, and none
    /// touches `end`.
    gaps: BTreeMap<u64, u64>,
}

impl ExtentAllocator {
    /// Allocates the first free range of `length` bytes, and returns its offset.
    fn allocate(&mut self, length: u64) -> u64 {
        let Some((&offset, &gap)) = self.gaps.iter().find(|(_, gap)| **gap >= length) else {
            self.end += length;
            return self.end - length;
        };
        self.gaps.remove(&offset);
        self.gaps.extend((gap > length).then_some((offset + length, gap - length)));
        offset
    }

    fn free(&mut self, mut offset: u64, mut length: u64) {
        length += self.gaps.remove(&(offset + length)).unwrap_or(0);
        if let Some((&before, &gap)) = self.gaps.range(..offset).next_back()
            && before + gap == offset
        {
            self.gaps.remove(&before);
            (offset, length) = (before, gap + length);
        }
        match offset + length == self.end {
            true => self.end = offset,
            false => drop(self.gaps.insert(offset, length)),
        }
    }
}

impl ValueSpillFile {
    pub(crate) fn new(folder: PathBuf) -> Self {
        Self { folder, file: OnceLock::new(), space: Mutex::default() }
    }

    fn space(&self) -> MutexGuard<'_, ExtentAllocator> {
        self.space.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ValueSpillArchive for ValueSpillFile {
    fn write(&self, bytes: &[u8]) -> Option<u64> {
        if self.file.get().is_none() {
            // If another thread won the race, its file is used.
            let _ = self.file.set(tempfile::tempfile_in(&self.folder).ok()?);
        }
        let offset = self.space().allocate(bytes.len() as u64);
        if let Err(error) = self.file.get()?.write_all_at(bytes, offset) {
            tracing::debug!(%error, "some values stay in memory");
            self.free(offset, bytes.len() as u64);
            return None;
        }
        Some(offset)
    }

    fn read(&self, offset: u64, into: &mut [u8]) -> io::Result<()> {
        self.file.get().ok_or(io::ErrorKind::NotFound)?.read_exact_at(into, offset)
    }

    fn free(&self, offset: u64, length: u64) {
        let space = &mut *self.space();
        space.free(offset, length);
        if let Some(file) = self.file.get().filter(|_| space.end <= offset) {
            // A failed truncation only wastes space.
            let _ = file.set_len(space.end);
        }
    }

    fn fail(&self, error: &io::Error) -> ! {
        tracing::error!(
            "the values of the store cannot be read from the disk of {}: {error}. Look at the \
             disk, and start this process again: it makes them again from its log",
            self.folder.display()
        );
        std::process::exit(DISK_FAILED)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Byte ranges of many lengths are written to the spill file and freed in a mixed order. Each
    /// keeps its bytes, and freed space is reused.
    #[test]
    fn extents_keep_their_bytes_and_are_reused_once_freed() {
        let folder = tempfile::tempdir().expect("there is room for a folder");
        let archive = ValueSpillFile::new(folder.path().into());
        let length = || archive.file.get().map(|file| file.metadata().expect("open").len());
        let mut held: Vec<(u64, Vec<u8>)> = Vec::new();
        for turn in 0..2_000_usize {
            let bytes = vec![turn as u8; 1 + turn * 37 % 100];
            held.push((archive.write(&bytes).expect("there is room"), bytes));
            while held.len() > if turn < 1_999 { 20 } else { 0 } {
                let (offset, bytes) = held.swap_remove(turn * 7 % held.len());
                let mut read = vec![0; bytes.len()];
                archive.read(offset, &mut read).expect("they are there");
                assert_eq!(read, bytes);
                archive.free(offset, bytes.len() as u64);
            }
            assert!(length() < Some(3_000), "{:?} bytes for at most 2,000", length());
        }
        assert_eq!(length(), Some(0));
    }

    #[test]
    fn write_fails_without_a_directory() {
        assert_eq!(ValueSpillFile::new("no/such/folder".into()).write(b"past"), None);
    }
}
