//! Keys, values and revisions: the state machine that a replicated log drives, as etcd 3.4 has it.
//!
//! Every request that changes anything raises the revision by one, whatever it changes; within it,
//! changes are numbered from 0. What was at an earlier revision can be read until it is compacted.
//! Nothing here reads a clock, draws a lot or fails for want of room: whoever is given the same
//! requests has the same state, and [`Store::hash`] says so in a number.
//!
//! A clone of a [`Store`] takes constant time, and is a snapshot that later changes leave alone.
//!
//! Source: etcd's `rpc.proto` and `kv.proto`, and what 3.4.23 answers where these leave it open.

mod answer;
mod archive;
mod change;
mod changes;
mod check;
mod command;
mod compact;
mod compare;
mod error;
mod event;
mod hash;
mod index;
mod kept;
mod lease;
mod leased;
mod lessor;
mod members;
mod permit;
mod range;
mod request;
mod saving;
mod snapshot;
mod space;
mod store;
mod tree;
mod txn;
mod users;
mod value;
mod wire;
mod work;

pub use archive::Archive;
pub use changes::RECENT_BYTES;
pub use check::OPERATIONS_MAX;
pub use command::{Command, DEPTH_MAX};
pub use error::Error;
pub use event::{Event, Events, Watched};
pub use kept::{Builder, Kept};
pub use lease::TTL_MAX;
pub use leased::{Keys, Lease};
pub use lessor::Lessor;
pub use members::{Member, MemberChange, Members};
pub use request::{
    Compare, Delete, Deleted, Done, KeyValue, Operation, Order, Put, PutDone, Quota, Range, Ranged,
    Relation, Target, Txn, TxnDone, Wanted,
};
pub use saving::Saving;
pub use snapshot::Loading;
pub use store::{Revision, Store};
pub use users::{Access, Caller, Change, ROOT, Role, SESSION_TTL, Secret, User, UserError, Users};
pub use value::Bytes;
pub use value::Value;
pub use wire::Damaged;
pub use work::LONG_WORK;
