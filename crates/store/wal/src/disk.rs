//! The file system interface that the write-ahead log needs.

use std::io;

/// A directory of named files. Nothing is durable until it is synced: a file's contents by
/// [`Disk::sync`], its directory entry by [`Disk::sync_directory`].
pub trait Disk {
    /// Returns the names of all files, in any order.
    ///
    /// # Errors
    /// Any I/O error.
    fn names(&mut self) -> io::Result<Vec<String>>;

    /// Returns the size of a file in bytes.
    ///
    /// # Errors
    /// Any I/O error.
    fn size(&mut self, name: &str) -> io::Result<u64>;

    /// Creates a file of `bytes` zero bytes, replacing any file of that name.
    ///
    /// # Errors
    /// If the disk is full, or on any other I/O error.
    fn create(&mut self, name: &str, bytes: u64) -> io::Result<()>;

    /// Fills `into` with the bytes at offset `at`.
    ///
    /// # Errors
    /// If the file is too short, or on any other I/O error.
    fn read(&mut self, name: &str, at: u64, into: &mut [u8]) -> io::Result<()>;

    /// Writes all of `bytes` at offset `at`.
    ///
    /// # Errors
    /// Any I/O error; the write may then be partial.
    fn write(&mut self, name: &str, at: u64, bytes: &[u8]) -> io::Result<()>;

    /// Appends `bytes` to a file, which grows accordingly.
    ///
    /// # Errors
    /// If the disk is full, or on any other I/O error; the write may then be partial.
    fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()>;

    /// Makes the contents of a file durable (fsync).
    ///
    /// # Errors
    /// Any I/O error; the state of all writes since the last sync is then unknown.
    fn sync(&mut self, name: &str) -> io::Result<()>;

    /// Renames a file, replacing any file named `to`.
    ///
    /// # Errors
    /// Any I/O error.
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()>;

    /// Removes a file.
    ///
    /// # Errors
    /// Any I/O error.
    fn remove(&mut self, name: &str) -> io::Result<()>;

    /// Removes obsolete files. Their space may be freed asynchronously.
    ///
    /// # Errors
    /// Any I/O error; some of the files may then remain.
    fn discard(&mut self, names: &[String]) -> io::Result<()> {
        names.iter().try_for_each(|name| self.remove(name))
    }

    /// Makes file creations, renames and removals durable (fsync of the directory).
    ///
    /// # Errors
    /// Any I/O error.
    fn sync_directory(&mut self) -> io::Result<()>;

    /// Records the number of durable batches outside the directory, if supported, so that a
    /// rollback to an older copy can be detected. The record need not survive a crash.
    fn set_high_water_mark(&mut self, batches: u64) {
        let _ = batches;
    }

    /// Returns the last recorded number of durable batches, if there is one.
    fn high_water_mark(&mut self) -> Option<u64> {
        None
    }
}
