//! etcd's interface, as gRPC and as JSON, over a replicated store, so that its clients and
//! `etcdctl` can use it: reads and writes of keys, transactions and compactions, watches, leases,
//! locks and elections, and what is asked of a member.
//!
//! Whoever has a replica implements [`Replica`] and calls [`serve`]. Answers, errors and their
//! texts are those of etcd 3.5.30.

mod alarms;
mod answers;
mod authority;
mod batched;
mod blocking;
mod calls;
mod client;
mod cluster;
mod compactor;
mod connection;
mod counts;
mod election;
mod gate;
mod guard;
mod health;
mod http;
mod json;
mod kv;
mod lease;
mod lock;
mod login;
mod maintenance;
mod metrics;
mod options;
pub mod proto;
mod range_stream;
mod refused;
mod replica;
mod requests;
mod rivals;
mod serve;
mod snapshot;
mod users;
mod watch;
mod watch_index;

pub use client::connect;
pub use connection::{Certificates, Listener};
pub use metrics::{Histogram, Scrape};
pub use options::{Options, Retention};
pub use replica::{
    ChangeRefused, ClusterChange, LeaseTime, Member, Outcome, Replica, Status, Unavailable,
};
pub use serve::serve;

/// The version of etcd whose answers are given.
pub const VERSION: &str = "3.5.30";

/// The version of the cluster and of the format of snapshots, as etcd reports them.
const CLUSTER_VERSION: &str = "3.5.0";

/// The default of [`Options::max_request_bytes`], as in etcd.
pub const REQUEST_MAX: usize = 3 << 19;
