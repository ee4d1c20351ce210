//! A write-ahead log: committed records survive any crash, and corruption is never mistaken for the
//! end of the log.
//!
//! Records are read back in the order in which they were written. Records that are committed
//! together form a batch (group commit), which is atomic across a crash.
//!
//! ```
//! use quorate_wal::memory::MemoryDisk;
//! use quorate_wal::{Settings, Wal};
//!
//! let disk = MemoryDisk::new(0);
//! let mut wal = Wal::open(disk.clone(), Settings::default())?.wal;
//! wal.append(b"a vote")?;
//! wal.commit()?;
//! disk.crash();
//! assert_eq!(Wal::open(disk, Settings::default())?.records, [b"a vote"]);
//! # Ok::<(), quorate_wal::Error>(())
//! ```
//!
//! # Layout on disk
//!
//! The log is a sequence of segments: files of a fixed size, preallocated with zeros. A segment
//! consists of 512-byte sectors, and no sector is written twice. Each sector has a checksum
//! (CRC-32C) over its contents and its position, which also detects misdirected writes. A batch
//! starts in a new sector and holds a hash of all earlier batches.
//!
//! # Torn writes and corruption
//!
//! A batch is written only after the previous one is durable. So each sector of an incomplete last
//! batch is either intact or all zeros. That is a torn write: the batch was never acknowledged, and
//! it is truncated. Anything else is corruption: a sector that is neither intact nor zeros, or one
//! that is missing although a later batch exists. Corruption is an [error](Error::Damaged), and
//! nothing is truncated. The log cannot detect that a disk lost the whole last batch, or the
//! directory entry of the last segment, after reporting it durable.
//!
//! The log assumes that sector writes are atomic (Pillai et al. 2014, section 2) and that synced
//! data persists unless it is corrupted. After a failed write or sync the disk's contents are
//! unknown (Rebello et al. 2020), so the log refuses further use: the process must restart and
//! reopen it.

mod batch;
mod checked_disk;
mod disk;
mod error;
mod locked_directory;
pub mod memory;
pub mod private_files;
mod recover;
mod sector;
mod segment;
mod wal;

pub use disk::Disk;
pub use error::{CorruptionKind, Error};
pub use locked_directory::{LockedDirectory, lock_holder};
pub use sector::SECTOR_BYTES;
pub use wal::{OpenedLog, ScannedLog, Settings, Wal};
