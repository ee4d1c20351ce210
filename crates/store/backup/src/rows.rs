//! The rows of etcd's buckets.
//!
//! | bucket | key | value |
//! | - | - | - |
//! | `key` | a revision, and `t` if the key was removed | what is there then, in protobuf |
//! | `lease` | its number | number and time in protobuf |
//! | `meta` | `finishedCompactRev`, `scheduledCompactRev` | a revision |
//! | `auth`, `authRoles`, `authUsers` | see `users.rs` | |
//! | `alarm`, `cluster`, `members`, `members_removed` | what a new group does not take over | |
//!
//! Revisions are written as two numbers with `_` between them, and numbers from their highest byte
//! on, so that rows are in order.

use prost::Message;
use quorate_mvcc::{Kept, KeyValue, Revision, Store};

pub(crate) const KEY: &str = "key";
pub(crate) const LEASE: &str = "lease";
pub(crate) const META: &str = "meta";
pub(crate) const AUTH: &str = "auth";
/// The keys of `meta` with the last compaction, and the one that was begun last.
pub(crate) const COMPACTED: &[u8] = b"finishedCompactRev";
pub(crate) const COMPACTS: &[u8] = b"scheduledCompactRev";

/// The size of a revision.
const REVISION_BYTES: usize = 17;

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

/// `leasepb.Lease`.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct LeaseRow {
    #[prost(int64, tag = "1")]
    pub(crate) id: i64,
    #[prost(int64, tag = "2")]
    pub(crate) ttl: i64,
    #[prost(int64, tag = "3")]
    pub(crate) remaining: i64,
}

/// A row: key and value.
pub(crate) type Row = (Vec<u8>, Vec<u8>);

/// A bucket that is small: its name, and its rows in order.
pub(crate) type Table = (&'static str, Vec<Row>);

pub(crate) fn revision_row(at: Revision) -> Vec<u8> {
    [&at.main.to_be_bytes()[..], b"_", &at.sub.to_be_bytes()].concat()
}

/// The revision that is written so, and what follows it.
pub(crate) fn read_revision(row: &[u8]) -> Option<(Revision, &[u8])> {
    let (row, rest) = row.split_at_checked(REVISION_BYTES)?;
    let (main, sub) = (row.first_chunk()?, row.last_chunk()?);
    let at = Revision { main: i64::from_be_bytes(*main), sub: i64::from_be_bytes(*sub) };
    (row[8] == b'_').then_some((at, rest))
}

pub(crate) fn change_row(kept: &Kept) -> Row {
    let mut at = revision_row(kept.at);
    let row = match &kept.value {
        Some(there) => KeyValueRow {
            key: there.key.to_vec(),
            create_revision: there.created,
            mod_revision: there.modified,
            version: there.version,
            value: there.value.to_vec(),
            lease: there.lease,
        },
        None => {
            at.push(b't');
            KeyValueRow { key: kept.key.to_vec(), ..KeyValueRow::default() }
        }
    };
    (at, row.encode_to_vec())
}

pub(crate) fn read_change(key: &[u8], value: &[u8]) -> Option<Kept> {
    let (at, removed) = read_revision(key)?;
    let row = KeyValueRow::decode(value).ok()?;
    let key = row.key.into();
    let there = || KeyValue {
        key: std::sync::Arc::clone(&key),
        created: row.create_revision,
        modified: row.mod_revision,
        version: row.version,
        value: row.value.into(),
        lease: row.lease,
    };
    let value = match removed {
        [] => Some(there()),
        b"t" => None,
        _ => return None,
    };
    Some(Kept { at, key, value })
}

/// All buckets but `key` and those of users. Some are empty: etcd expects that they are there.
pub(crate) fn tables(store: &Store) -> Vec<Table> {
    let lease = |(id, ttl): (i64, i64)| {
        (id.to_be_bytes().to_vec(), LeaseRow { id, ttl, remaining: 0 }.encode_to_vec())
    };
    let leases = store.leases().map(|(id, lease)| (id, lease.ttl)).map(lease);
    let compacted = store.compacted().map(|main| revision_row(Revision { main, sub: 0 }));
    let compacted = compacted.map(|at| [COMPACTED, COMPACTS].map(|key| (key.to_vec(), at.clone())));
    vec![
        (LEASE, leases.collect()),
        (META, compacted.into_iter().flatten().collect()),
        ("alarm", Vec::new()),
        ("cluster", Vec::new()),
        ("members", Vec::new()),
        ("members_removed", Vec::new()),
    ]
}
