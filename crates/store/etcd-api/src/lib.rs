//! Serves the etcd v3 API, over gRPC and JSON, on top of a replicated store, so that etcd clients
//! and `etcdctl` work unchanged. It covers key-value requests, transactions, compaction, watches,
//! leases, locks, elections, auth, membership and maintenance.
//!
//! Implement [`Replica`] and call [`serve`]. Responses, error codes and error texts match etcd
//! 3.5.30. `tests/suite/local.rs` has a complete replica of one member.
//!
//! ```
//! use std::sync::Arc;
//!
//! use quorate_etcd_api::{Listener, Replica, serve};
//!
//! async fn run(replica: Arc<impl Replica>) -> std::io::Result<()> {
//!     let port = tokio::net::TcpListener::bind("127.0.0.1:2379").await?;
//!     serve(replica, vec![Listener::plain(port)], std::future::pending()).await;
//!     Ok(())
//! }
//! ```

mod access;
mod alarms;
mod api_server;
mod auth;
mod authority;
pub mod backup;
mod blocking;
mod client;
mod cluster;
mod compactor;
mod connection;
mod election;
mod grpc_dispatch;
mod grpc_errors;
mod grpc_metrics;
mod health;
mod http;
mod interval_tree;
mod json;
mod kv;
mod lease;
mod lock;
mod lock_queue;
mod login;
mod maintenance;
mod message_limit;
mod metrics;
mod options;
mod origins;
pub mod proto;
mod range_stream;
mod refusals;
mod replica;
mod request_conversion;
mod response_conversion;
mod serve;
mod snapshot;
mod watch;
mod watch_index;
mod write_batching;

pub use client::connect;
pub use connection::{Listener, TlsConfigProvider};
pub use metrics::{Histogram, MetricsScrape};
pub use options::{ClientProtection, Options, Retention};
pub use origins::AllowedOrigins;
pub use replica::{
    ClusterChange, LeaseTtl, Member, MemberChangeError, ProposalOutcome, Replica, ReplicaStatus,
    Unavailable,
};
pub use serve::serve;

/// The etcd version whose behaviour this server reproduces and reports.
pub const VERSION: &str = "3.5.30";

/// The cluster version and storage version that are reported to clients.
const CLUSTER_VERSION: &str = "3.5.0";

/// The default size limit of a write request ([`Options::max_request_bytes`]): 1.5 MiB, as in etcd.
pub const REQUEST_MAX: usize = 3 << 19;
