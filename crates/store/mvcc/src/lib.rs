//! A multi-version (MVCC) key-value store with the semantics of etcd 3.4: the state machine that
//! the replicated log drives.
//!
//! Each request that modifies keys increments the revision by one; its changes get sub-revisions
//! from 0. An earlier revision can be read until it is compacted. The store is deterministic: it
//! reads no clock, uses no randomness and does not depend on free disk space. Replicas that apply
//! the same commands have the same state, which [`Store::hash`] verifies.
//!
//! Cloning a [`Store`] takes constant time and yields a snapshot that later changes do not affect.
//!
//! Source: etcd's `rpc.proto` and `kv.proto`, and the responses of etcd 3.4.23 where these leave
//! the behaviour open.
//!
//! ```
//! use quorate_mvcc::{Put, Store};
//!
//! let mut store = Store::default();
//! let put = Put { key: b"a".to_vec(), ..Put::default() };
//! assert!(store.put(&put).is_ok());
//! assert_eq!(store.revision(), 2);
//! ```

mod auth;
mod authorise;
mod change;
mod change_log;
mod codec;
mod command;
mod compact;
mod error;
mod hash;
mod history_export;
mod index;
mod lease;
mod lease_keys;
mod lessor;
mod members;
mod persistent_btree;
mod quota;
mod range;
mod request;
mod request_cost;
mod response_size;
mod snapshot;
mod snapshot_encoder;
mod store;
mod txn;
mod txn_compare;
mod validate;
mod value;
mod value_file;
mod watch_event_reader;

pub use auth::{
    AuthChange, AuthError, AuthStore, Caller, PermissionType, ROOT, Role, SESSION_TTL, SecretHash,
    User,
};
pub use change::REVISION_MAX;
pub use change_log::RECENT_BYTES;
pub use codec::CorruptData;
pub use command::{Command, DEPTH_MAX};
pub use error::Error;
pub use history_export::{RetainedChange, StoreBuilder};
pub use lease::{Expirable, TTL_MAX};
pub use lease_keys::{Lease, LeaseKeys};
pub use lessor::Lessor;
pub use members::{Member, MemberChange, Members};
pub use request::{
    CommandResult, Compare, CompareOp, Delete, DeleteResult, KeyRange, KeyValue, Put, PutResult,
    Quota, Range, RangeResult, SortDirection, SortField, Txn, TxnOperation, TxnResult,
};
pub use request_cost::LONG_WORK;
pub use snapshot::SnapshotDecoder;
pub use snapshot_encoder::SnapshotEncoder;
pub use store::{Revision, Store};
pub use validate::OPERATIONS_MAX;
pub use value::Bytes;
pub use value::Value;
pub use value_file::ValueFile;
pub use watch_event_reader::{Event, WatchEventBatch, WatchFilter};
