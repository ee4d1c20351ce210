//! The validated settings of a member, and the errors that stop it.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use quorate_etcd_api::Options;
use quorate_files::{ReadError, excerpt};
use quorate_kernel::Group;
use quorate_runtime::RecoveryError;
use quorate_transport::PeerSecurity;
use quorate_transport::certs::client_api::ServerTlsFiles;
use quorate_transport::protocol::handshake::HandshakeRefusal;

use crate::replication::{ElectionTiming, SigningKeys};
use crate::traitor_strategy::TraitorStrategy;

/// The validated settings of one member of the store: its identity, addresses, data directory,
/// protocol and limits.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The member's slot, which is its process number.
    pub me: u16,
    /// The number of member slots and of tolerated faults.
    pub group: Group,
    /// The number of initial members, if membership can change; `group` then includes the spare
    /// slots.
    pub initial_members: Option<u16>,
    /// The id of the cluster to which this member belongs. Peers with another id are refused.
    pub cluster: u64,
    /// The peer address of each member, by slot; empty for an unused slot.
    pub peers: Vec<String>,
    /// The client address of each member, by slot.
    pub clients: Vec<String>,
    /// The member's data directory, which holds its write-ahead log.
    pub data: PathBuf,
    /// Fault injection: every sync of the log fails while this file exists.
    pub fail_sync: Option<PathBuf>,
    /// Fault injection: when this file appears, the member removes it and changes its store outside
    /// the log.
    pub corrupt_state: Option<PathBuf>,
    /// The store's quota in bytes; 0 selects the default.
    pub quota_bytes: u64,
    /// The number at which all counters start. Only tests raise it.
    pub age: u64,
    /// The name of the replication protocol that the member runs, such as `raft`.
    pub protocol: String,
    /// The replication protocol's own parameters as key-value pairs, as given with `--set`.
    pub parameters: Vec<(String, String)>,
    /// The heartbeat interval and the election timeout.
    pub timing: ElectionTiming,
    /// How connections between members are secured: mutual TLS, or plain TCP on loopback.
    pub security: PeerSecurity,
    /// The keys by which this process signs and checks, if members may lie.
    pub keys: Option<Arc<SigningKeys>>,
    /// How this member lies, for a lesson or a test.
    pub traitor: Option<TraitorStrategy>,
    /// The TLS files of the client API; `None` without TLS.
    pub client_files: Option<ServerTlsFiles>,
    /// The limits and intervals of the client API.
    pub options: Options,
    /// The extra address for health probes and metrics, if any.
    pub listen_metrics: Option<String>,
}

impl Settings {
    /// Returns true if this process is a gateway: a replica without a vote.
    pub fn is_gateway(&self) -> bool {
        self.keys.as_ref().is_some_and(|keys| !keys.public.is_member(keys.me))
    }
}

/// The reason why a member fails to start, or has stopped.
#[derive(Debug)]
pub enum ServerError {
    /// The member cannot start because its settings are invalid; the text says why.
    Settings(String),
    /// The log in this directory cannot be read, or belongs to another member.
    Recovery(PathBuf, RecoveryError),
    /// The data directory of this member contains no log.
    NoLog(PathBuf, u16),
    /// Peers refuse this member, for example because its log was replaced or rolled back.
    Refused(PathBuf, HandshakeRefusal),
    /// The peer links cannot be started, or a certificate is invalid.
    Links(quorate_transport::Error),
    /// The member stopped because an operation of its write-ahead log failed on the disk.
    Disk(quorate_wal::Error),
    /// The member failed because a system call returned this I/O error.
    System(std::io::Error),
    /// Shutdown timed out, usually because the log was waiting for disk space.
    DiskFull,
    /// The named component stopped because of a bug.
    Panicked(&'static str),
}

impl fmt::Display for ServerError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Settings(text) => out.write_str(text),
            Self::Recovery(folder, damage) => write!(out, "{}: {damage}", folder.display()),
            Self::NoLog(folder, me) => write!(
                out,
                "{}: p{me} has no log there. If its disk is not mounted, mount it. If the folder \
                 was emptied, p{me} has forgotten what it promised, and must not run: put the \
                 folder back as it was, or leave p{me} out. Only if the cluster is new: quorate \
                 serve --new",
                folder.display()
            ),
            Self::Refused(folder, why) => {
                write!(out, "{}: the others refuse this process: {why}", folder.display())
            }
            Self::Links(error) => error.fmt(out),
            Self::Disk(error) => error.fmt(out),
            Self::System(error) => error.fmt(out),
            Self::DiskFull => out.write_str(
                "ended while the log waited for room on the disk, or took in a large state. \
                 Nothing that was answered is lost. If the disk is full, make room first",
            ),
            Self::Panicked(part) => write!(out, "{part} stopped because of a bug"),
        }
    }
}

impl std::error::Error for ServerError {}

impl From<ReadError> for ServerError {
    fn from(error: ReadError) -> Self {
        Self::Settings(error.to_string())
    }
}

/// Returns the etcd member id of slot `at`, which is never 0.
pub fn member_id(cluster: u64, at: u16) -> u64 {
    let mixed = (cluster ^ (u64::from(at) + 1)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed ^ mixed >> 29) | 1
}

/// Parses a positive duration such as 100ms, 2s, 5m or 1h.
pub(crate) fn parse_duration(key: &str, text: &str) -> Result<Duration, ServerError> {
    let end = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let number = text[..end].parse::<u32>().ok().filter(|number| *number > 0);
    let time = number.and_then(|number| match &text[end..] {
        "us" => Some(Duration::from_micros(number.into())),
        "ms" => Some(Duration::from_millis(number.into())),
        "s" => Some(Duration::from_secs(number.into())),
        "m" => Some(Duration::from_secs(60 * u64::from(number))),
        "h" => Some(Duration::from_secs(3_600 * u64::from(number))),
        _ => None,
    });
    time.ok_or_else(|| {
        ServerError::Settings(format!("{key} is {:?}: it is a time as in 100ms, 2s", excerpt(text)))
    })
}
