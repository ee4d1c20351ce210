//! The errors of loading a backup.

use std::{error, fmt, io};

/// The reason why a backup cannot be loaded.
#[derive(Debug)]
pub enum Error {
    /// The file is not a backup: it was written neither by etcd nor by this program.
    NotABackup,
    /// The trailing SHA-256 is missing or wrong: the file is corrupt or truncated, or is a copy of
    /// a live etcd database.
    HashMismatch,
    /// The file has no trailing SHA-256, and is not in the folder of an etcd with its log.
    HashMissing,
    /// etcd's log has requests that its database lacks.
    LogAhead,
    /// etcd's log cannot be read to its end, so it may have requests that the database lacks.
    LogDamaged,
    /// The file cannot be loaded as a backup because it is the database of a running etcd, which
    /// has locked it.
    InUse,
    /// The directory contains no etcd database.
    NoDatabase,
    /// The backup's bbolt database is malformed, as the text describes.
    Corrupt(&'static str),
    /// Reading the backup file failed with this I/O error.
    Io(io::Error),
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotABackup => out.write_str(
                "it is not a backup: name a file written by `quorate backup` or \
                 `etcdctl snapshot save`",
            ),
            Self::HashMismatch => out.write_str(
                "its trailing SHA-256 does not match, so it is corrupt or truncated: use another \
                 backup",
            ),
            Self::HashMissing => out.write_str(
                "it has no SHA-256 at its end, so it is truncated, or is a database of etcd \
                 without its log: use another backup",
            ),
            Self::LogAhead => out.write_str(
                "etcd's log has requests that its database lacks, so acknowledged writes may be \
                 lost: start etcd on this folder, and take a snapshot or stop it with SIGTERM",
            ),
            Self::LogDamaged => out.write_str(
                "etcd's log is damaged or cut short, so its database may lack acknowledged \
                 writes: start etcd on this folder, and take a snapshot or stop it with SIGTERM",
            ),
            Self::InUse => out.write_str(
                "a running etcd has it open: stop that etcd, or use `etcdctl snapshot save`",
            ),
            Self::NoDatabase => out.write_str(
                "it is a folder without a log or member/snap/db: name a backup, or the data folder \
                 of one process, such as cluster/p0",
            ),
            Self::Corrupt(what) => write!(out, "{what}: use another backup"),
            Self::Io(error) => error.fmt(out),
        }
    }
}

impl error::Error for Error {}
