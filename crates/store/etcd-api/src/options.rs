//! The settings of the etcd API server, such as request limits and automatic compaction. Members of
//! one cluster may have different ones.

use std::time::Duration;

use quorate_mvcc::OPERATIONS_MAX;

use crate::REQUEST_MAX;
use crate::origins::AllowedOrigins;

/// The settings of the etcd API server: request limits, timeouts and automatic compaction. The
/// defaults are those of etcd, where etcd has the setting, except that no web page is allowed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Options {
    /// The size limit of a write request, in bytes. Raise it to store larger values.
    pub max_request_bytes: usize,
    /// The maximum number of comparisons in a transaction, and of operations in each branch.
    pub max_txn_ops: usize,
    /// The largest number of open client connections. Further ones are closed at once.
    pub max_connections: usize,
    /// The idle time after which a watcher with `progress_notify` is sent the current revision. It
    /// is checked once a second.
    pub watch_progress_interval: Duration,
    /// The time within which a client must send a complete header or answer an HTTP/2 ping. An idle
    /// connection is pinged after twice this time.
    pub client_timeout: Duration,
    /// The history that automatic compaction keeps; `None` if only clients compact.
    pub retention: Option<Retention>,
    /// The web pages that may send requests.
    pub origins: AllowedOrigins,
    /// How the listeners protect clients. Each backup records it.
    pub protection: ClientProtection,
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
            origins: AllowedOrigins::default(),
            protection: ClientProtection::None,
        }
    }
}

impl Options {
    /// Returns the size of the largest gRPC message, in bytes. As in etcd, it leaves room above
    /// the largest write.
    pub(crate) fn max_message_bytes(&self) -> usize {
        self.max_request_bytes.saturating_add(512 << 10)
    }
}

/// How a server protects the connections of its clients, from the weakest to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ClientProtection {
    /// Clients connect in plain text.
    None,
    /// Clients connect with TLS.
    Tls,
    /// Clients connect with TLS, and must show a certificate.
    Certificates,
}

impl ClientProtection {
    /// Returns the word by which backups and data folders record it.
    pub fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Tls => "tls",
            Self::Certificates => "certificates",
        }
    }

    /// Reads such a word. An unknown one counts as the strongest, so that nothing is dropped.
    pub fn from_name(name: &[u8]) -> Self {
        match name {
            b"none" => Self::None,
            b"tls" => Self::Tls,
            _ => Self::Certificates,
        }
    }
}

/// The minimum amount of history that automatic compaction retains.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Retention {
    /// Automatic compaction retains the revisions written within this period. It runs once per
    /// period, and at least once an hour.
    Period(Duration),
    /// Automatic compaction retains this number of the latest revisions. It runs every five
    /// minutes.
    Revisions(u64),
}
