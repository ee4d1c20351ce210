//! The errors of a file.

use std::{error, fmt, io};

/// The reason why a file cannot be read.
#[derive(Debug)]
pub enum Error {
    /// It was not saved by etcdctl, nor by this program.
    Foreign,
    /// It has no hash at its end, or another one than it should: the file is damaged or not whole,
    /// or it is a copy of a database that etcd had open.
    Hash,
    /// It is the database of an etcd that still runs.
    InUse,
    /// It is a folder without a database of etcd.
    NoDatabase,
    /// It has a lease with this ID. etcd grants negative IDs, and this store does not.
    NegativeLease(i64),
    /// Something in it is not as it should be.
    Damaged(&'static str),
    /// The system says no.
    System(io::Error),
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Self::System(error)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Foreign => out.write_str(
                "it is no backup: name a file that `quorate backup` or `etcdctl snapshot save` has \
                 written",
            ),
            Self::Hash => out.write_str(
                "its end is not the SHA-256 of the rest: it is damaged or cut off; use another \
                 backup",
            ),
            Self::InUse => out.write_str(
                "a running etcd has it open: stop that etcd, or use `etcdctl snapshot save`",
            ),
            Self::NoDatabase => out.write_str(
                "it is a folder without member/snap/db: name a backup, or the data folder of etcd",
            ),
            Self::NegativeLease(id) => write!(
                out,
                "it has the lease {id}, and lease IDs must be positive here: in etcd, revoke that \
                 lease and compact the history, then save another backup"
            ),
            Self::Damaged(what) => write!(out, "{what}: use another backup"),
            Self::System(error) => error.fmt(out),
        }
    }
}

impl error::Error for Error {}
