//! Compares etcd's write-ahead log with its database.
//!
//! etcd acknowledges a write once it is in the log, and commits the database later. So the database
//! of an etcd that was killed may lack acknowledged writes.
//!
//! A file of the log is a sequence of frames, and then zeros. A frame is a length of 8 bytes, a
//! `walpb.Record`, and padding. Source: the files that etcd 3.5.30 writes.

use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use prost::Message;

use crate::backup::Error;

/// The kinds of records that matter here.
const ENTRY: i64 = 2;
const CHECKSUM: i64 = 4;
const SNAPSHOT: i64 = 5;

/// The kind of an entry that has a client's request. The others change the members.
const NORMAL_ENTRY: i32 = 0;

/// `walpb.Record`.
#[derive(Message)]
struct Record {
    #[prost(int64, tag = "1")]
    kind: i64,
    /// The CRC-32C of the data of all records so far.
    #[prost(uint32, tag = "2")]
    checksum: u32,
    #[prost(bytes = "vec", tag = "3")]
    data: Vec<u8>,
}

/// `raftpb.Entry`.
#[derive(Message)]
struct Entry {
    #[prost(int32, tag = "1")]
    kind: i32,
    #[prost(uint64, tag = "3")]
    index: u64,
    #[prost(bytes = "vec", tag = "4")]
    data: Vec<u8>,
}

/// The requests in `etcdserverpb.InternalRaftRequest` that change nothing which a restore keeps.
/// etcd logs them too, as for `etcdctl endpoint health`, and does not commit its database for them.
#[derive(Message)]
struct HarmlessRequest {
    #[prost(bytes = "vec", optional, tag = "10")]
    alarm: Option<Vec<u8>>,
    #[prost(bytes = "vec", optional, tag = "1012")]
    login: Option<Vec<u8>>,
    #[prost(bytes = "vec", optional, tag = "1013")]
    auth_status: Option<Vec<u8>>,
    #[prost(bytes = "vec", optional, tag = "1102")]
    user_get: Option<Vec<u8>>,
    #[prost(bytes = "vec", optional, tag = "1106")]
    user_list: Option<Vec<u8>>,
    #[prost(bytes = "vec", optional, tag = "1107")]
    role_list: Option<Vec<u8>>,
    #[prost(bytes = "vec", optional, tag = "1202")]
    role_get: Option<Vec<u8>>,
}

impl Entry {
    /// Returns false only if the entry is known to leave the keys, leases and users as they are.
    fn may_write(&self) -> bool {
        // The entry with which a leader begins is empty. Any other has exactly one request.
        let request = HarmlessRequest::decode(&self.data[..]);
        let is_harmless = request.is_ok_and(|request| request.encoded_len() > 0);
        self.kind == NORMAL_ENTRY && !self.data.is_empty() && !is_harmless
    }
}

/// `walpb.Snapshot`.
#[derive(Message)]
struct Snapshot {
    #[prost(uint64, tag = "1")]
    index: u64,
}

/// Returns the files of the log that belongs to the database `member/snap/db`, oldest first.
pub(super) fn files_beside(database: &Path) -> io::Result<Vec<PathBuf>> {
    let database = database.canonicalize()?;
    let member = database.ancestors().nth(2).filter(|_| database.ends_with("snap/db"));
    let Some(folder) = member.map(|member| member.join("wal")).filter(|wal| wal.is_dir()) else {
        return Ok(Vec::new());
    };

    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.extension().is_some_and(|ending| ending == "wal") {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

/// Checks that the log in `files` has no write after the entry `applied`, the last one that the
/// database has.
///
/// # Errors
/// [`Error::LogAhead`] if it has one, and [`Error::LogDamaged`] if that cannot be told.
pub(super) fn check_applied(files: &[PathBuf], applied: u64) -> Result<(), Error> {
    let (mut last, mut first_missing) = (0, None);
    for file in files {
        let mut reader = BufReader::new(File::open(file)?);
        let mut checksum = 0;
        while let Some(record) = next_record(&mut reader)? {
            // Each file begins with the checksum of those before it, which may have been deleted.
            checksum = match record.kind {
                CHECKSUM => record.checksum,
                _ => crc32c::crc32c_append(checksum, &record.data),
            };
            if checksum != record.checksum {
                return Err(Error::LogDamaged);
            }

            if record.kind == ENTRY {
                let entry = Entry::decode(&record.data[..]).map_err(|_| Error::LogDamaged)?;
                // An entry replaces those from its index on, which were never committed.
                first_missing.take_if(|index| *index >= entry.index);
                if entry.index > applied && entry.may_write() {
                    first_missing.get_or_insert(entry.index);
                }
                last = entry.index;
            } else if record.kind == SNAPSHOT {
                let snapshot = Snapshot::decode(&record.data[..]).map_err(|_| Error::LogDamaged)?;
                if snapshot.index > applied {
                    return Err(Error::LogAhead);
                }
                last = last.max(snapshot.index);
            }
        }
    }

    match first_missing {
        Some(_) => Err(Error::LogAhead),
        // A log that ends before the database has lost its end, with whatever that held.
        None if last < applied => Err(Error::LogDamaged),
        None => Ok(()),
    }
}

/// Reads the next frame of a file, or returns `None` after the last.
fn next_record(reader: &mut impl Read) -> Result<Option<Record>, Error> {
    let mut header = Vec::new();
    reader.take(8).read_to_end(&mut header)?;
    if header.iter().all(|byte| *byte == 0) {
        return Ok(None);
    }

    // The highest byte has the length of the padding, and the others that of the record.
    let header = u64::from_le_bytes(header.try_into().map_err(|_| Error::LogDamaged)?);
    let (length, padding) = (header & (u64::MAX >> 8), header >> 56 & 7);
    let mut frame = Vec::new();
    if reader.take(length + padding).read_to_end(&mut frame)? as u64 != length + padding {
        return Err(Error::LogDamaged);
    }
    Record::decode(&frame[..length as usize]).map(Some).map_err(|_| Error::LogDamaged)
}
