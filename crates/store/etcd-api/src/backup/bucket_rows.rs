//! Encodes and decodes the rows of etcd's bbolt buckets.
//!
//! | bucket | key | value |
//! | - | - | - |
//! | `key` | a revision, plus `t` for a tombstone | the key-value pair, in protobuf |
//! | `lease` | the lease ID | ID and TTL, in protobuf |
//! | `meta` | `finishedCompactRev`, `scheduledCompactRev` | a revision |
//! | `meta` | `consistent_index` | the last entry of etcd's log that is applied; only read |
//! | `meta` | `quorateClientProtection` | `tls` or `certificates`; absent without TLS |
//! | `auth`, `authRoles`, `authUsers` | see the module `auth_buckets` | |
//! | `alarm`, `cluster`, `members`, `members_removed` | not carried over to a new cluster | |
//!
//! A revision is its main and sub numbers separated by `_`. Integers are big-endian, so that rows
//! sort in numeric order.

use prost::Message;
use quorate_mvcc::{KeyValue, RetainedChange, Revision, Store};

use crate::options::ClientProtection;

pub(crate) const KEY: &str = "key";
pub(crate) const LEASE: &str = "lease";
pub(crate) const META: &str = "meta";
pub(crate) const AUTH: &str = "auth";
/// The keys, in etcd's bucket `meta`, of the revisions of the last finished and the last scheduled
/// compaction.
pub(crate) const FINISHED_COMPACTION: &[u8] = b"finishedCompactRev";
pub(crate) const SCHEDULED_COMPACTION: &[u8] = b"scheduledCompactRev";
/// The other keys in that bucket.
pub(crate) const APPLIED_INDEX: &[u8] = b"consistent_index";
pub(crate) const CLIENT_PROTECTION: &[u8] = b"quorateClientProtection";

/// The size of an encoded revision, in bytes.
const REVISION_BYTES: usize = 17;

/// One version of a key as etcd stores it in the bucket `key`: the protobuf message
/// `mvccpb.KeyValue`.
#[derive(Clone, PartialEq, Message)]
struct KeyValueRow {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(int64, tag = "2")]
    create_revision: i64,
    #[prost(int64, tag = "3")]
    mod_revision: i64,
    #[prost(int64, tag = "4")]
    version: i64,
    #[prost(bytes = "vec", tag = "5")]
    value: Vec<u8>,
    #[prost(int64, tag = "6")]
    lease: i64,
}

/// A lease as etcd stores it in the bucket `lease`: the protobuf message `leasepb.Lease`.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct LeaseRow {
    #[prost(int64, tag = "1")]
    pub(crate) id: i64,
    #[prost(int64, tag = "2")]
    pub(crate) ttl: i64,
    #[prost(int64, tag = "3")]
    pub(crate) remaining: i64,
}

/// The key and value of an entry in a bbolt bucket.
pub(crate) type BucketRow = (Vec<u8>, Vec<u8>);

/// The name and sorted rows of a bucket that fits in memory.
pub(crate) type InMemoryBucket = (&'static str, Vec<BucketRow>);

pub(crate) fn revision_row(at: Revision) -> Vec<u8> {
    [&at.main.to_be_bytes()[..], b"_", &at.sub.to_be_bytes()].concat()
}

/// Decodes the etcd revision (main and sub numbers) at the start of a row, and returns it with the
/// remaining bytes.
pub(crate) fn read_revision(row: &[u8]) -> Option<(Revision, &[u8])> {
    let (row, rest) = row.split_at_checked(REVISION_BYTES)?;
    let (main, sub) = (row.first_chunk()?, row.last_chunk()?);
    let at = Revision { main: i64::from_be_bytes(*main), sub: i64::from_be_bytes(*sub) };
    (row[8] == b'_').then_some((at, rest))
}

pub(crate) fn change_row(change: &RetainedChange) -> BucketRow {
    let mut at = revision_row(change.at);
    let row = match &change.value {
        Some(stored) => KeyValueRow {
            key: stored.key.to_vec(),
            create_revision: stored.created,
            mod_revision: stored.modified,
            version: stored.version,
            value: stored.value.to_vec(),
            lease: stored.lease,
        },
        None => {
            at.push(b't');
            KeyValueRow { key: change.key.to_vec(), ..KeyValueRow::default() }
        }
    };
    (at, row.encode_to_vec())
}

pub(crate) fn read_change(key: &[u8], value: &[u8]) -> Option<RetainedChange> {
    let (at, suffix) = read_revision(key)?;
    let row = KeyValueRow::decode(value).ok()?;
    let key = row.key.into();
    let stored = || KeyValue {
        key: std::sync::Arc::clone(&key),
        created: row.create_revision,
        modified: row.mod_revision,
        version: row.version,
        value: row.value.into(),
        lease: row.lease,
    };
    let value = match suffix {
        [] => Some(stored()),
        b"t" => None,
        _ => return None,
    };
    Some(RetainedChange { at, key, value })
}

/// Returns the rows of all etcd buckets in a backup except `key` and the auth buckets. Some are
/// empty, but etcd requires them to exist.
pub(crate) fn tables(store: &Store, protection: ClientProtection) -> Vec<InMemoryBucket> {
    let lease = |(id, ttl): (i64, i64)| {
        (id.to_be_bytes().to_vec(), LeaseRow { id, ttl, remaining: 0 }.encode_to_vec())
    };
    let mut leases: Vec<_> = store.leases().map(|(id, it)| lease((id, it.ttl))).collect();
    // As bytes, negative IDs come last.
    leases.sort();
    let compacted = store.compacted().map(|main| revision_row(Revision { main, sub: 0 }));
    let compacted = compacted.map(|at| {
        [FINISHED_COMPACTION, SCHEDULED_COMPACTION].map(|key| (key.to_vec(), at.clone()))
    });
    let mut meta: Vec<BucketRow> = compacted.into_iter().flatten().collect();
    if protection != ClientProtection::None {
        meta.push((CLIENT_PROTECTION.into(), protection.name().into()));
        meta.sort();
    }
    vec![
        (LEASE, leases),
        (META, meta),
        ("alarm", Vec::new()),
        ("cluster", Vec::new()),
        ("members", Vec::new()),
        ("members_removed", Vec::new()),
    ]
}
