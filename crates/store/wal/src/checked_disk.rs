//! Asserts the order of writes and syncs on which the log's durability rests.
//!
//! A missing sync changes nothing until the power fails, so no test on a real disk would notice it.

use std::io;

use crate::disk::Disk;

/// A disk that keeps track of what is not durable yet.
#[derive(Debug)]
pub(crate) struct CheckedDisk<D> {
    pub(crate) inner: D,
    /// The files that were written after their last sync.
    unsynced: Vec<String>,
    /// True if a file was renamed after the last sync of the directory.
    has_unsynced_name: bool,
}

impl<D: Disk> CheckedDisk<D> {
    pub(crate) fn new(inner: D) -> Self {
        Self { inner, unsynced: Vec::new(), has_unsynced_name: false }
    }

    pub(crate) fn create(&mut self, name: &str, bytes: u64) -> io::Result<()> {
        self.inner.create(name, bytes)
    }

    pub(crate) fn write(&mut self, name: &str, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.mark_unsynced(name);
        self.inner.write(name, at, bytes)
    }

    pub(crate) fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.mark_unsynced(name);
        self.inner.append(name, bytes)
    }

    pub(crate) fn sync(&mut self, name: &str) -> io::Result<()> {
        self.inner.sync(name)?;
        self.unsynced.retain(|other| other != name);
        Ok(())
    }

    /// Gives a complete file the name under which recovery reads it.
    pub(crate) fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        assert!(self.is_synced(from), "a segment is synced before it gets its name");
        self.has_unsynced_name = true;
        self.inner.rename(from, to)
    }

    pub(crate) fn sync_directory(&mut self) -> io::Result<()> {
        self.inner.sync_directory()?;
        self.has_unsynced_name = false;
        Ok(())
    }

    pub(crate) fn remove(&mut self, name: &str) -> io::Result<()> {
        self.unsynced.retain(|other| other != name);
        self.inner.remove(name)
    }

    /// Removes the segments that a later one has superseded.
    pub(crate) fn discard(&mut self, names: &[String]) -> io::Result<()> {
        assert!(!self.has_unsynced_name, "segments are removed after their successor is durable");
        self.inner.discard(names)
    }

    /// Records that the log has `batches` durable batches, of which the last is in `segment`.
    pub(crate) fn acknowledge(&mut self, segment: &str, batches: u64) {
        assert!(self.is_synced(segment), "a batch is synced before it is acknowledged");
        assert!(
            !self.has_unsynced_name,
            "the name of a segment is synced before its batches count"
        );
        self.inner.set_high_water_mark(batches);
    }

    fn is_synced(&self, name: &str) -> bool {
        self.unsynced.iter().all(|other| other != name)
    }

    fn mark_unsynced(&mut self, name: &str) {
        if self.is_synced(name) {
            self.unsynced.push(name.into());
        }
    }
}
