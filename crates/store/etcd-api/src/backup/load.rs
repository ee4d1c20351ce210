//! Loads a store from an etcd snapshot or database file.

use std::fs::{File, TryLockError};
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;

use prost::Message;
use quorate_mvcc::{Store, StoreBuilder};

use crate::backup::auth_buckets::AuthRowLoader;
use crate::backup::bolt::BoltReader;
use crate::backup::bucket_rows::{
    APPLIED_INDEX, CLIENT_PROTECTION, FINISHED_COMPACTION, KEY, LEASE, LeaseRow, META,
    SCHEDULED_COMPACTION, read_change, read_revision,
};
use crate::backup::{Error, HASH_BYTES, SnapshotHasher, etcd_log};
use crate::options::ClientProtection;

/// The number of bytes read at a time while a backup's SHA-256 is verified.
const CHUNK_BYTES: usize = 1 << 16;

/// The size of an etcd database file is a multiple of this many bytes, so any remainder shows that
/// a hash is appended.
const SECTOR: u64 = 512;

/// The checks whose failure [`load_from`] overlooks. By default there is none.
#[derive(Clone, Copy, Default, Debug)]
pub struct SkippedChecks {
    /// Accept a file whose trailing SHA-256 is wrong or missing.
    pub hash: bool,
    /// Accept the database of an etcd whose log is ahead of it, or is damaged.
    pub etcd_log: bool,
}

/// What shows that a loaded store is whole, or which check was skipped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Integrity {
    /// The backup's trailing SHA-256 matches its contents.
    HashValid,
    /// The file has no trailing SHA-256.
    HashMissing,
    /// The backup's trailing SHA-256 does not match its contents, so it is corrupt.
    HashWrong,
    /// It is etcd's own database, which has no hash. It has every write in etcd's log.
    LogApplied,
    /// It is etcd's own database, and may lack requests in etcd's log.
    LogIgnored,
}

/// What a backup, or the database of an etcd, holds.
#[derive(Debug)]
pub struct Database {
    /// The keys with their history, the leases and the users.
    pub store: Store,
    /// How the server that wrote it has protected its clients. etcd does not record that.
    pub protection: ClientProtection,
    /// The index of the last entry of etcd's log that it includes.
    applied: u64,
}

/// Loads a backup, or the data directory or `member/snap/db` file of a stopped etcd. The store
/// shares the file of values with `like`.
///
/// # Errors
/// As [`load`], unless the check is `skipped`. etcd's own database needs no hash, but must have all
/// that its log has. Also fails if etcd still has the file open, or the directory has no database.
pub fn load_from(
    path: &Path,
    skipped: SkippedChecks,
    like: &Store,
) -> Result<(Database, Integrity), Error> {
    let mut within = ["member/snap/db", "snap/db", "db"].into_iter().map(|name| path.join(name));
    let path = match path.is_dir() {
        true => within.find(|file| file.is_file()).ok_or(Error::NoDatabase)?,
        false => path.into(),
    };
    let mut file = File::open(&path)?;
    if let Err(TryLockError::WouldBlock) = file.try_lock_shared() {
        return Err(Error::InUse);
    }

    let size = file.metadata()?.len();
    if size % SECTOR != 0 {
        return match check_hash(&mut file) {
            Err(Error::HashMismatch) if skipped.hash => {
                Ok((read(file, size, like)?, Integrity::HashWrong))
            }
            checked => Ok((read(file, checked?, like)?, Integrity::HashValid)),
        };
    }

    // A backup without its hash looks like etcd's own database. Only the log tells them apart.
    BoltReader::open(&mut file, size)?;
    let log = etcd_log::files_beside(&path)?;
    if log.is_empty() && !skipped.hash {
        return Err(Error::HashMissing);
    }
    let database = read(file, size, like)?;
    if log.is_empty() {
        return Ok((database, Integrity::HashMissing));
    }
    match etcd_log::check_applied(&log, database.applied) {
        Ok(()) => Ok((database, Integrity::LogApplied)),
        Err(_) if skipped.etcd_log => Ok((database, Integrity::LogIgnored)),
        Err(error) => Err(error),
    }
}

/// Loads a backup and verifies its trailing hash. The backup comes from etcdctl, or from
/// [`crate::backup::save`] with the hash appended.
///
/// # Errors
/// Fails if the file is corrupt, is not a snapshot, or cannot be read.
pub fn load(from: impl Read + Seek) -> Result<Store, Error> {
    load_like(from, &Store::default())
}

/// Like [`load`], but the store shares the file of values with `like`.
///
/// # Errors
/// As [`load`].
pub fn load_like(mut from: impl Read + Seek, like: &Store) -> Result<Store, Error> {
    let bytes = check_hash(&mut from)?;
    Ok(read(from, bytes, like)?.store)
}

/// Loads a bbolt database of `bytes` bytes.
fn read(from: impl Read + Seek, bytes: u64, like: &Store) -> Result<Database, Error> {
    let mut builder = StoreBuilder::new(like);
    let (mut compacted, mut scheduled, mut users) = (None, None, AuthRowLoader::default());
    let (mut protection, mut applied) = (ClientProtection::None, 0);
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
            (META, APPLIED_INDEX) => {
                value.try_into().ok().map(|index| applied = u64::from_be_bytes(index))
            }
            (META, CLIENT_PROTECTION) => {
                protection = ClientProtection::from_name(value);
                Some(())
            }
            _ => users.add_row(bucket, key, value),
        };
        accepted.ok_or(Error::Corrupt("a row is not in etcd's format"))
    })?;
    builder.users(users.finish()).ok_or(Error::Corrupt("its auth revision is out of range"))?;
    let store = builder.build(compacted, scheduled);
    let store = store.ok_or(Error::Corrupt("its compaction revision is out of range"))?;
    Ok(Database { store, protection, applied })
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
