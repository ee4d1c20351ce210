//! Errors of the write-ahead log.

use std::{error, fmt, io};

/// The reason why the log cannot be opened or written.
#[derive(Debug)]
pub enum Error {
    /// An I/O operation failed. An open log must not be used afterwards.
    Disk {
        /// The disk operation that failed, as a verb phrase for the error message.
        operation: &'static str,
        /// The name of the file or folder on which the I/O operation failed.
        name: String,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// The disk has no space for the next segment or for more of a checkpoint. No committed record
    /// has changed, and the log remains usable.
    Full {
        /// The number of bytes of log for which the disk had no space.
        bytes: u64,
        /// The I/O error with which the disk reported that it is full.
        source: io::Error,
    },
    /// The log is corrupted in a way that no crash can explain.
    Damaged {
        /// The name of the corrupted segment file.
        name: String,
        /// The index, from 0, of the corrupted sector in the segment file.
        sector: u64,
        /// The way in which the log's sector or segment file is corrupted.
        corruption: CorruptionKind,
    },
    /// Another process holds the lock on the log's directory.
    Locked {
        /// The path of the log directory that another process has locked.
        folder: String,
        /// The OS id of the process that holds the lock, if the lock file records it.
        by: Option<u32>,
    },
    /// The log is shorter than its recorded high-water mark: it is an older copy.
    RolledBack {
        /// The number of batches that the rolled-back log has now.
        has: u64,
        /// The number of batches that the log had earlier, according to its high-water mark.
        had: u64,
    },
    /// An earlier write or sync failed, so the disk's contents are unknown.
    Poisoned,
    /// The records would exceed the maximum size of a batch, or a checkpoint would exceed that of a
    /// segment.
    TooLong {
        /// The size, in bytes, of the record or records that were refused.
        bytes: usize,
    },
}

/// The kind of corruption found in a sector.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CorruptionKind {
    /// The sector's checksum does not match.
    Checksum,
    /// The sector is empty or belongs to another batch, although a later batch exists.
    Missing,
    /// The sector's checksum matches, but its contents are invalid.
    InvalidContents,
    /// The sector does not continue the hash chain of the earlier batches.
    HashChain,
    /// The segment file has the wrong size, or is missing although a later one exists.
    File,
}

impl fmt::Display for CorruptionKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Checksum => "its checksum does not match",
            Self::Missing => "it is missing, although later ones are there",
            Self::InvalidContents => "its contents are invalid",
            Self::HashChain => "it breaks the hash chain of the earlier batches",
            Self::File => "the file is not there or has the wrong size",
        })
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Disk { operation, name, source } => {
                write!(
                    f,
                    "the disk failed to {operation} {name}: {source}; end this process, and check \
                     the disk"
                )
            }
            Self::Full { bytes, source } => write!(
                f,
                "there is no room for {bytes} bytes more of log: {source}; free some space, \
                 nothing is lost"
            ),
            Self::Damaged { name, sector, corruption } => write!(
                f,
                "{name} is damaged at sector {sector}: {corruption}; nothing was changed: leave \
                 this process out, since an older copy or an empty folder would forget what it \
                 has promised to the others"
            ),
            Self::Locked { folder, by } => {
                let by = by.map_or("another process".into(), |by| format!("process {by}"));
                write!(f, "{by} uses {folder}: end it first, or take another folder")
            }
            Self::RolledBack { has: 0, had } => write!(
                f,
                "there is no log, and there was one of {had} batches: its disk may not be mounted. \
                 Put the log back as it was; without it this process has forgotten what it \
                 promised to the others, and must not run"
            ),
            Self::RolledBack { has, had } => write!(
                f,
                "the log has {has} batches and had {had}: it is an older copy, which has forgotten \
                 what this process promised to the others since. Put the newest one back, or leave \
                 this process out"
            ),
            Self::Poisoned => f.write_str(
                "an earlier write or sync failed, so the disk's contents are unknown: \
                 restart this process",
            ),
            Self::TooLong { bytes } => {
                write!(f, "a record of {bytes} bytes is too long: a batch takes at most 3 GiB")
            }
        }
    }
}

impl error::Error for Error {
    fn source(&self) -> Option<&(dyn error::Error + 'static)> {
        match self {
            Self::Disk { source, .. } | Self::Full { source, .. } => Some(source),
            _ => None,
        }
    }
}

impl Error {
    /// Returns a function that wraps an I/O error with the operation and the file name.
    pub(crate) fn disk(operation: &'static str, name: &str) -> impl FnOnce(io::Error) -> Self {
        let name = name.to_string();
        move |source| Self::Disk { operation, name, source }
    }
}
