//! The archive: storage outside memory to which the store spills old values (decision 0039).

use std::fmt::Debug;
use std::io;
use std::ops::Range;
use std::sync::Arc;

/// Spill storage for values, such as a file. It need not survive a crash, because the store is
/// rebuilt from the log.
pub trait ValueSpillArchive: Debug + Send + Sync {
    /// Writes `bytes` to the spill storage and returns their offset, or `None` if it is full.
    fn write(&self, bytes: &[u8]) -> Option<u64>;

    /// Fills the buffer with the bytes of the spill storage that start at `offset`.
    ///
    /// # Errors
    /// Returns the I/O error if the read fails.
    fn read(&self, offset: u64, into: &mut [u8]) -> io::Result<()>;

    /// Frees the range of the spill storage that one call of [`ValueSpillArchive::write`]
    /// allocated.
    fn free(&self, offset: u64, length: u64);

    /// Terminates the process after bytes in the spill storage were lost or corrupted. A store that
    /// continued without them would diverge from the other replicas.
    fn fail(&self, error: &io::Error) -> !;
}

/// An allocated byte range in the archive (the spill storage for old values), freed on drop.
#[derive(Debug)]
pub(crate) struct ArchiveExtent {
    archive: Arc<dyn ValueSpillArchive>,
    offset: u64,
    length: u32,
}

impl ArchiveExtent {
    /// Writes `bytes` to the archive (the spill storage for old values) and returns their extent.
    /// Returns `None` if the archive is full or there are 4 GiB or more.
    pub(crate) fn write(archive: &Arc<dyn ValueSpillArchive>, bytes: &[u8]) -> Option<Self> {
        let length = u32::try_from(bytes.len()).ok()?;
        Some(Self { offset: archive.write(bytes)?, archive: Arc::clone(archive), length })
    }

    /// Reads `range` from the spill storage, relative to the start of this extent. An I/O error
    /// terminates the process.
    pub(crate) fn read(&self, range: Range<usize>) -> Vec<u8> {
        let mut bytes = vec![0; range.len()];
        if let Err(error) = self.archive.read(self.offset + range.start as u64, &mut bytes) {
            self.archive.fail(&error);
        }
        bytes
    }

    /// Terminates the process because data read from the extent failed its checksum.
    pub(crate) fn fail_checksum(&self) -> ! {
        self.archive.fail(&io::Error::new(io::ErrorKind::InvalidData, "checksum mismatch"))
    }
}

impl Drop for ArchiveExtent {
    fn drop(&mut self) {
        self.archive.free(self.offset, self.length.into());
    }
}
