//! The archive: room outside memory for the values of a store (decision 0039).

use std::fmt::Debug;
use std::io;
use std::ops::Range;
use std::sync::Arc;

/// Room for bytes, such as a file. It need not survive a crash: the store is
/// made again from its log.
pub trait Archive: Debug + Send + Sync {
    /// Writes bytes, and returns their offset; `None` if there is no room.
    fn write(&self, bytes: &[u8]) -> Option<u64>;

    /// Fills a buffer with the bytes from an offset on.
    ///
    /// # Errors
    /// If they cannot be read.
    fn read(&self, offset: u64, into: &mut [u8]) -> io::Result<()>;

    /// Frees the bytes of one call of [`Archive::write`].
    fn free(&self, offset: u64, length: u64);

    /// Ends the process, since bytes were lost or damaged. A store that went on without them would
    /// differ from the other replicas.
    fn fail(&self, error: &io::Error) -> !;
}

/// Bytes in an archive. They are freed when this is dropped.
#[derive(Debug)]
pub(crate) struct Extent {
    archive: Arc<dyn Archive>,
    offset: u64,
    length: u32,
}

impl Extent {
    /// Writes bytes; `None` if there is no room.
    pub(crate) fn write(archive: &Arc<dyn Archive>, bytes: &[u8]) -> Option<Self> {
        let length = u32::try_from(bytes.len()).ok()?;
        Some(Self { offset: archive.write(bytes)?, archive: Arc::clone(archive), length })
    }

    /// Reads a range of the bytes.
    pub(crate) fn read(&self, range: Range<usize>) -> Vec<u8> {
        let mut bytes = vec![0; range.len()];
        if let Err(error) = self.archive.read(self.offset + range.start as u64, &mut bytes) {
            self.archive.fail(&error);
        }
        bytes
    }

    /// Ends the process, since what was read is not what was written.
    pub(crate) fn damaged(&self) -> ! {
        self.archive.fail(&io::Error::new(io::ErrorKind::InvalidData, "a checksum does not fit"))
    }
}

impl Drop for Extent {
    fn drop(&mut self) {
        self.archive.free(self.offset, self.length.into());
    }
}
