//! The `[service]` table of the configuration file: limits and options of the client API.

use std::ops::RangeInclusive;
use std::time::Duration;

use bytesize::ByteSize;
use quorate_etcd_api::{AllowedOrigins, Listener, Options, Retention};
use quorate_files::excerpt;
use serde::{Deserialize, Serialize};

use crate::settings::{ServerError, parse_duration};

/// File descriptors reserved from clients, besides two per member: 16 for the log, 64 for
/// unauthenticated peer connections, 16 for probes, 8 for snapshots and 24 for everything else.
const RESERVED_FILES: u64 = 128;

/// Limits and options of the client API. They may differ between members.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ServiceConfig {
    /// An extra plain HTTP address that serves only `/health`, `/livez`, `/readyz` and `/metrics`,
    /// as in 127.0.0.1:2381. The client port always serves them too.
    pub listen_metrics: Option<String>,
    /// Interval of progress notifications to idle watches that request them: 10m by default, at
    /// least 1s. kubeadm configures etcd with 5s.
    pub watch_progress_interval: Option<String>,
    /// Enables periodic compaction that keeps this much history, as in 1h; at least 1s.
    pub compaction_retention: Option<String>,
    /// Enables automatic compaction that keeps this many revisions. Excludes
    /// `compaction_retention`.
    pub compaction_revisions: Option<u64>,
    /// Maximum size of a write request: 1.5MiB by default, from 1KiB to 16MiB. A large request
    /// delays all later ones.
    pub max_request_size: Option<ByteSize>,
    /// Maximum number of operations in each branch of a transaction: 128 by default, at most
    /// 16,384.
    pub max_txn_ops: Option<u64>,
    /// The largest number of client connections: 65,536 by default. The limit of open files, less
    /// a reserve, bounds it too.
    pub max_connections: Option<u64>,
    /// The origins of the web pages that may use the store, as in `https://example.org`, or `*` for
    /// all. By default no page may.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cors: Vec<String>,
}

impl ServiceConfig {
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// Validates the table, and returns the API's options with defaults filled in.
    ///
    /// # Errors
    /// If a value is out of its range, with a sentence that gives the range.
    pub fn options(&self) -> Result<Options, ServerError> {
        let period = seconds("compaction_retention", self.compaction_retention.as_deref())?;
        let kept = within("compaction_revisions", self.compaction_revisions, 1..=u32::MAX)?;
        if period.is_some() && kept.is_some() {
            let text = "compaction_retention and compaction_revisions are both set: choose one";
            return Err(ServerError::Settings(text.into()));
        }
        let progress = seconds("watch_progress_interval", self.watch_progress_interval.as_deref())?;
        let bytes = self.max_request_size.map(|size| size.as_u64());
        let bytes = within("max_request_size, in bytes,", bytes, 1 << 10..=16 << 20)?;
        let operations = within("max_txn_ops", self.max_txn_ops, 1..=1 << 14)?;
        let connections = within("max_connections", self.max_connections, 1..=u32::MAX)?;
        let origins = AllowedOrigins::new(&self.cors).map_err(|entry| {
            ServerError::Settings(format!(
                "cors has {:?}: name an origin without a path, as in https://example.org:8443, or *",
                excerpt(entry)
            ))
        })?;
        let default = Options::default();
        Ok(Options {
            origins,
            max_request_bytes: bytes.unwrap_or(default.max_request_bytes),
            max_txn_ops: operations.unwrap_or(default.max_txn_ops),
            max_connections: connections.unwrap_or(default.max_connections),
            watch_progress_interval: progress.unwrap_or(default.watch_progress_interval),
            retention: period
                .map(Retention::Period)
                .or(self.compaction_revisions.map(Retention::Revisions)),
            ..default
        })
    }
}

fn within(
    key: &str,
    value: Option<u64>,
    range: RangeInclusive<u32>,
) -> Result<Option<usize>, ServerError> {
    let Some(value) = value else { return Ok(None) };
    match u32::try_from(value) {
        Ok(value) if range.contains(&value) => Ok(Some(value as usize)),
        _ => Err(ServerError::Settings(format!(
            "{key} is {value}: it must be from {} to {}",
            range.start(),
            range.end()
        ))),
    }
}

/// Parses an optional duration of at least one second.
fn seconds(key: &str, text: Option<&str>) -> Result<Option<Duration>, ServerError> {
    let Some(text) = text else { return Ok(None) };
    match parse_duration(key, text)? {
        time if time.as_secs() > 0 => Ok(Some(time)),
        _ => Err(ServerError::Settings(format!("{key} is {text:?}: it must be at least 1s"))),
    }
}

/// Raises the soft limit of open files to the hard limit, and caps client connections so that the
/// log and the links of a group of `n` never run out of descriptors.
pub(crate) fn within_file_limit(options: Options, n: u16) -> Result<Options, ServerError> {
    let limit = rlimit::increase_nofile_limit(u64::MAX)
        .or_else(|_| rlimit::Resource::NOFILE.get_soft())
        .map_err(ServerError::System)?;
    let max_connections = options.max_connections.min(files_for_clients(limit, n)?);
    tracing::info!(open_files = limit, max_connections, "limits");
    Ok(Options { max_connections, ..options })
}

fn files_for_clients(limit: u64, n: u16) -> Result<usize, ServerError> {
    let reserve = RESERVED_FILES + 2 * u64::from(n);
    match limit.saturating_sub(reserve) {
        0 => Err(ServerError::Settings(format!(
            "the limit of open files is {limit}, and {reserve} are needed besides those for \
             clients: raise it with `ulimit -n` or LimitNOFILE"
        ))),
        left => Ok(usize::try_from(left).unwrap_or(usize::MAX)),
    }
}

/// Creates the listener for health probes and metrics. Must be called within a tokio runtime.
pub(crate) fn monitoring(listener: std::net::TcpListener) -> Result<Listener, ServerError> {
    listener.set_nonblocking(true).map_err(ServerError::System)?;
    tokio::net::TcpListener::from_std(listener)
        .map(Listener::monitoring)
        .map_err(ServerError::System)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(text: &str) -> Result<Options, String> {
        let service: ServiceConfig = toml::from_str(text).map_err(|error| error.to_string())?;
        let written = toml::to_string(&service).expect("it can be written");
        assert_eq!(toml::from_str(&written).as_ref(), Ok(&service));
        service.options().map_err(|error| error.to_string())
    }

    #[test]
    fn settings_become_options() {
        assert_eq!(options(""), Ok(Options::default()));
        let text = "watch_progress_interval = '2m'\ncompaction_retention = '3h'\n\
                    max_request_size = '4MiB'\nmax_txn_ops = 5\nmax_connections = 6";
        let expected = Options {
            watch_progress_interval: Duration::from_secs(120),
            retention: Some(Retention::Period(Duration::from_secs(10_800))),
            max_request_bytes: 4 << 20,
            max_txn_ops: 5,
            max_connections: 6,
            ..Options::default()
        };
        assert_eq!(options(text), Ok(expected));
        let retention = options("compaction_revisions = 7").map(|options| options.retention);
        assert_eq!(retention, Ok(Some(Retention::Revisions(7))));
    }

    #[test]
    fn a_wrong_setting_is_named() {
        for text in [
            "watch_progress_interval = '5ms'",
            "compaction_retention = '1'",
            "compaction_retention = '1h'\ncompaction_revisions = 1",
            "compaction_revisions = 0",
            "max_request_size = '1GiB'",
            "max_txn_ops = 0",
            "max_connections = 0",
            "cors = ['example.org']",
            "cors = ['https://example.org/page']",
            "cors = ['https://*.example.org']",
            "cors = ['null']",
            "unknown = 1",
        ] {
            let (key, why) = (text.split(' ').next(), options(text).expect_err(text));
            assert!(key.is_some_and(|key| why.contains(key)), "{why}");
        }
    }

    #[test]
    fn clients_leave_files_for_the_log() {
        assert_eq!(files_for_clients(256, 32).ok(), Some(64));
        assert!(files_for_clients(128, 3).is_err());
    }
}
