//! The settings of a process, and the reasons for which it does not start or ends.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use quorate_etcd_api::Options;
use quorate_kernel::Group;
use quorate_replication::Pulse;
use quorate_runtime::Damage;
use quorate_transport::Security;
use quorate_transport::certs::clients::ClientFiles;
use quorate_transport::protocol::hello::Refusal;

/// The settings of one process of a group.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The number of the process.
    pub me: u16,
    /// The group.
    pub group: Group,
    /// The number of the first members, if members may come and go: then the group has room for
    /// more.
    pub founders: Option<u16>,
    /// The group's number.
    pub cluster: u64,
    /// The addresses at which processes listen to each other, by number; empty for one that is not
    /// there.
    pub peers: Vec<String>,
    /// The addresses at which processes listen to clients, by number.
    pub clients: Vec<String>,
    /// The folder of its log.
    pub data: PathBuf,
    /// The newest version of the group that it takes part in.
    pub version: u16,
    /// As long as this file is there, no sync of its log succeeds.
    pub fail_sync: Option<PathBuf>,
    /// Once this file is there, the process changes its state behind the log's back, and removes
    /// it.
    pub spoil: Option<PathBuf>,
    /// From the processes that this file names, nothing arrives.
    pub cut: Option<PathBuf>,
    /// The number of bytes that the store may have; 0 if none is set.
    pub quota_bytes: u64,
    /// The name of the protocol.
    pub protocol: String,
    /// The protocol's own parameters, as in the catalogue.
    pub parameters: Vec<(String, String)>,
    /// The time between heartbeats, and the election timeout.
    pub pulse: Pulse,
    /// The certificates of the group.
    pub security: Security,
    /// The files by which clients know the process, and it them; `None` without TLS.
    pub client_files: Option<ClientFiles>,
    /// The limits and intervals with which it serves clients.
    pub options: Options,
    /// The address of its port for probes and metrics, if it has one.
    pub listen_metrics: Option<String>,
}

/// The reason for which a process does not start, or has ended.
#[derive(Debug)]
pub enum Failure {
    /// The settings do not fit together.
    Settings(String),
    /// The log in this folder cannot be read, or is not the process's own.
    Damage(PathBuf, Damage),
    /// A process has no log in its folder.
    NoLog(PathBuf, u16),
    /// The others know that this process has forgotten something.
    Forgot(PathBuf, Refusal),
    /// The links between processes do not start.
    Links(quorate_transport::Error),
    /// The disk failed.
    Disk(quorate_wal::Error),
    /// The operating system refused something.
    System(std::io::Error),
    /// It was to end while its log waited for room on the disk.
    NoRoom,
    /// A part of it stopped by an error in it.
    Defect(&'static str),
}

impl fmt::Display for Failure {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Settings(text) => out.write_str(text),
            Self::Damage(folder, damage) => write!(out, "{}: {damage}", folder.display()),
            Self::NoLog(folder, me) => write!(
                out,
                "{}: p{me} has no log there. If its disk is not mounted, mount it. If the folder \
                 was emptied, p{me} has forgotten what it promised, and must not run: put the \
                 folder back as it was, or leave p{me} out. Only if the group is new: quorate \
                 serve --new",
                folder.display()
            ),
            Self::Forgot(folder, why) => {
                write!(out, "{}: the others refuse this process: {why}", folder.display())
            }
            Self::Links(error) => error.fmt(out),
            Self::Disk(error) => error.fmt(out),
            Self::System(error) => error.fmt(out),
            Self::NoRoom => out.write_str(
                "ended while the log waited for room on the disk, or took in a large state. \
                 Nothing that was answered is lost. If the disk is full, make room first",
            ),
            Self::Defect(part) => write!(out, "{part} stopped by an error in it"),
        }
    }
}

impl std::error::Error for Failure {}

/// The number by which clients know a process; never 0.
pub fn member_id(cluster: u64, at: u16) -> u64 {
    let mixed = (cluster ^ (u64::from(at) + 1)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed ^ mixed >> 29) | 1
}

/// A time as it is written: 100ms, 2s, 5m, 1h.
pub(crate) fn time(key: &str, text: &str) -> Result<Duration, Failure> {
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
        Failure::Settings(format!("{key} is {text:?}: it is a time as in 100ms, 2s"))
    })
}
