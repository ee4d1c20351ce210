//! Loads a store from an etcd snapshot or database file.

use std::fs::{File, TryLockError};
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;

use prost::Message;
use quorate_mvcc::{Store, StoreBuilder};

use crate::backup::auth_buckets::AuthRowLoader;
use crate::backup::bolt::BoltReader;
use crate::backup::bucket_rows::{
    FINISHED_COMPACTION, KEY, LEASE, LeaseRow, META, SCHEDULED_COMPACTION, read_change,
    read_revision,
};
use crate::backup::{Error, HASH_BYTES, SnapshotHasher};

/// The number of bytes read at a time while a backup's SHA-256 is verified.
const CHUNK_BYTES: usize = 1 << 16;

/// The size of an etcd database file is a multiple of this many bytes, so any remainder shows that
/// a hash is appended.
const SECTOR: u64 = 512;

/// The result of checking the trailing SHA-256 of a backup.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ChecksumStatus {
    /// The backup's trailing SHA-256 matches its contents.
    Valid,
    /// The file has no trailing SHA-256, as in etcd's own database file, which may lack writes that
    /// are only in etcd's log.
    Missing,
    /// The backup's trailing SHA-256 does not match its contents, so it is corrupt.
    Mismatch,
}

/// Loads a backup, or the data directory or `member/snap/db` file of a stopped etcd. The store
/// shares the file of values with `like`.
///
/// # Errors
/// As [`load`], except that a missing hash is accepted, and so is a wrong one with
/// `skip_hash_check`. Also fails if etcd still has the file open, or the directory has no database.
pub fn load_from(
    path: &Path,
    skip_hash_check: bool,
    like: &Store,
) -> Result<(Store, ChecksumStatus), Error> {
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
        0 => (size, ChecksumStatus::Missing),
        _ => match check_hash(&mut file) {
            Err(Error::HashMismatch) if skip_hash_check => (size, ChecksumStatus::Mismatch),
            checked => (checked?, ChecksumStatus::Valid),
        },
    };
    Ok((read(file, bytes, like)?, checksum))
}

/// Loads a backup and verifies its trailing hash. The backup comes from etcdctl, or from
/// [`crate::backup::save`] with the hash appended.
///
/// # Errors
/// Fails if the file is corrupt, is not a snapshot, or cannot be read.
pub fn load(mut from: impl Read + Seek) -> Result<Store, Error> {
    let bytes = check_hash(&mut from)?;
    read(from, bytes, &Store::default())
}

/// Loads a store from a bbolt database of `bytes` bytes.
fn read(from: impl Read + Seek, bytes: u64, like: &Store) -> Result<Store, Error> {
    let mut builder = StoreBuilder::new(like);
    let (mut compacted, mut scheduled, mut users) = (None, None, AuthRowLoader::default());
    let revision = |row: &[u8]| read_revision(row).map(|(at, _)| at.main);
    BoltReader::open(from, bytes)?.for_each_entry(|bucket, key, value| {
        let accepted = match (bucket, key) {
            // A restore has raised the revision to here, and has compacted up to it.
            (KEY, _) if value.is_empty() => Some(()),
            (KEY, _) => read_change(key, value).and_then(|change| builder.change(change)),
            (LEASE, _) => {
                let lease = LeaseRow::decode(value).ok();
                lease.and_then(|lease| builder.lease(lease.id, lease.ttl))
            }
            (META, FINISHED_COMPACTION) => revision(value).map(|main| compacted = Some(main)),
            (META, SCHEDULED_COMPACTION) => revision(value).map(|main| scheduled = Some(main)),
            _ => users.add_row(bucket, key, value),
        };
        accepted.ok_or(Error::Corrupt("a row is not in etcd's format"))
    })?;
    builder.users(users.finish()).ok_or(Error::Corrupt("its auth revision is out of range"))?;
    let store = builder.build(compacted, scheduled);
    store.ok_or(Error::Corrupt("its compaction revision is out of range"))
}

/// Verifies the SHA-256 at the end of a backup, and returns the number of bytes before it.
fn check_hash(from: &mut (impl Read + Seek)) -> Result<u64, Error> {
    let bytes = from.seek(SeekFrom::End(0))?.saturating_sub(HASH_BYTES as u64);
    from.seek(SeekFrom::Start(0))?;
    let (mut hasher, mut chunk, mut remaining) =
        (SnapshotHasher::default(), vec![0; CHUNK_BYTES], bytes);
    while remaining > 0 {
        let next = remaining.min(CHUNK_BYTES as u64) as usize;
        from.read_exact(&mut chunk[..next])?;
        hasher.update(&chunk[..next]);
        remaining -= next as u64;
    }
    let mut hash = Vec::new();
    from.read_to_end(&mut hash)?;
    match hash == hasher.finish() {
        true => Ok(bytes),
        // Distinguish a file that is no bbolt database at all from a copy of a live one.
        false if BoltReader::open(from, bytes + HASH_BYTES as u64).is_err() => {
            Err(Error::NotABackup)
        }
        false => Err(Error::HashMismatch),
    }
}
