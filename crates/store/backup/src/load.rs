//! Reads a store from a file.

use std::fs::{File, TryLockError};
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;

use prost::Message;
use quorate_mvcc::{Builder, Store};

use crate::bolt::Reader;
use crate::rows::{COMPACTED, COMPACTS, KEY, LEASE, LeaseRow, META, read_change, read_revision};
use crate::users::UserRows;
use crate::{Error, HASH_BYTES, Hashed};

/// The number of bytes that are hashed at once.
const CHUNK: usize = 1 << 16;

/// The size of a database is a multiple of this. So etcd tells whether a hash follows it.
const SECTOR: u64 = 512;

/// The state of the SHA-256 at the end of a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Checksum {
    /// It is that of the rest.
    Right,
    /// There is none, as in etcd's own database. That may lack writes that only etcd's log has.
    Missing,
    /// It is not that of the rest: the file is damaged.
    Wrong,
}

/// Reads a backup, the file `member/snap/db` of an etcd that has ended, or that etcd's data folder.
///
/// # Errors
/// As [`load`], but a missing hash is none, nor is a wrong one with `skip_hash_check`. Also if etcd
/// still has the file open, or the folder has none.
pub fn load_from(path: &Path, skip_hash_check: bool) -> Result<(Store, Checksum), Error> {
    let mut within = ["member/snap/db", "snap/db", "db"].into_iter().map(|name| path.join(name));
    let mut file = match path.is_dir() {
        true => File::open(within.find(|file| file.is_file()).ok_or(Error::NoDatabase)?)?,
        false => File::open(path)?,
    };
    if let Err(TryLockError::WouldBlock) = file.try_lock_shared() {
        return Err(Error::InUse);
    }
    let size = file.metadata()?.len();
    let (bytes, checksum) = match size % SECTOR {
        0 => (size, Checksum::Missing),
        _ => match check_hash(&mut file) {
            Err(Error::Hash) if skip_hash_check => (size, Checksum::Wrong),
            checked => (checked?, Checksum::Right),
        },
    };
    Ok((read(file, bytes)?, checksum))
}

/// Reads a file that etcdctl or [`crate::save`] has written, with its hash.
///
/// # Errors
/// If it is damaged, none of these, or cannot be read.
pub fn load(mut from: impl Read + Seek) -> Result<Store, Error> {
    let bytes = check_hash(&mut from)?;
    read(from, bytes)
}

/// Reads a database of so many bytes.
fn read(from: impl Read + Seek, bytes: u64) -> Result<Store, Error> {
    let mut builder = Builder::default();
    let (mut compacted, mut compacts, mut users) = (None, None, UserRows::default());
    let revision = |row: &[u8]| read_revision(row).map(|(at, _)| at.main);
    Reader::open(from, bytes)?.each(|bucket, key, value| {
        let taken = match (bucket, key) {
            (KEY, _) => read_change(key, value).and_then(|kept| builder.change(kept)),
            (LEASE, _) => {
                let lease = LeaseRow::decode(value).ok();
                if let Some(lease) = lease.as_ref().filter(|lease| lease.id < 0) {
                    return Err(Error::NegativeLease(lease.id));
                }
                lease.and_then(|lease| builder.lease(lease.id, lease.ttl))
            }
            (META, COMPACTED) => revision(value).map(|main| compacted = Some(main)),
            (META, COMPACTS) => revision(value).map(|main| compacts = Some(main)),
            _ => users.take(bucket, key, value),
        };
        taken.ok_or(Error::Damaged("a row is none of etcd's"))
    })?;
    builder.users(users.end()).ok_or(Error::Damaged("its users have a revision that cannot be"))?;
    let store = builder.build(compacted, compacts);
    store.ok_or(Error::Damaged("it was compacted to a revision that cannot be"))
}

/// The number of bytes before the hash, if it is right.
fn check_hash(from: &mut (impl Read + Seek)) -> Result<u64, Error> {
    let bytes = from.seek(SeekFrom::End(0))?.saturating_sub(HASH_BYTES as u64);
    from.seek(SeekFrom::Start(0))?;
    let (mut hashed, mut chunk, mut left) = (Hashed::default(), vec![0; CHUNK], bytes);
    while left > 0 {
        let next = left.min(CHUNK as u64) as usize;
        from.read_exact(&mut chunk[..next])?;
        hashed.take(&chunk[..next]);
        left -= next as u64;
    }
    let mut hash = Vec::new();
    from.read_to_end(&mut hash)?;
    match hash == hashed.end() {
        true => Ok(bytes),
        // A database that etcd had open is recognised too.
        false if Reader::open(from, bytes + HASH_BYTES as u64).is_err() => Err(Error::Foreign),
        false => Err(Error::Hash),
    }
}
