//! The settings of a server. Members of one group may have different ones.

use std::time::Duration;

use quorate_mvcc::OPERATIONS_MAX;

use crate::REQUEST_MAX;

/// The settings of a server. The defaults are those of etcd, where etcd has the setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Options {
    /// The largest request that changes something, in bytes.
    pub max_request_bytes: usize,
    /// The largest number of operations or comparisons on each side of a transaction.
    pub max_txn_ops: usize,
    /// The largest number of open client connections. Further ones are closed at once.
    pub max_connections: usize,
    /// The time without an event after which a watch with `progress_notify` is told the revision.
    /// It is checked once a second.
    pub watch_progress_interval: Duration,
    /// The time in which a client must send a whole header, or answer a ping of HTTP/2. A silent
    /// connection is sent a ping after twice this time.
    pub client_timeout: Duration,
    /// The history that automatic compaction keeps; `None` if only clients compact.
    pub retention: Option<Retention>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            max_request_bytes: REQUEST_MAX,
            max_txn_ops: OPERATIONS_MAX,
            max_connections: 65_536,
            watch_progress_interval: Duration::from_secs(600),
            client_timeout: Duration::from_secs(30),
            retention: None,
        }
    }
}

/// The history that automatic compaction keeps at least.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Retention {
    /// The revisions of this time. Compaction runs once in this time, and at least once an hour.
    Period(Duration),
    /// This number of revisions. Compaction runs every five minutes.
    Revisions(u64),
}
