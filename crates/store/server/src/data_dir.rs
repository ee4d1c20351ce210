//! A member's data directory: creating, locking and inspecting its log.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use quorate_kernel::{Process, Stable};
use quorate_mvcc::Store;
use quorate_runtime::{LogOwner, Storage};
use quorate_wal::{LockedDirectory, Wal};

use crate::kv::snapshot::{CHUNK_BYTES, StoreSnapshot};
use crate::replication::{LogProtocol, StoreProtocolVisitor, visit_store};
use crate::settings::{ServerError, Settings};

/// Builds the configuration of the member's replication protocol.
pub(crate) fn config<L: LogProtocol>(settings: &Settings) -> Result<L::Config, ServerError> {
    let Settings {
        protocol,
        group,
        initial_members: initial_count,
        timing: election_timing,
        parameters,
        ..
    } = settings;
    let config = match initial_count {
        None => L::configure_store(protocol, *group, *election_timing, parameters),
        Some(initial_count) => {
            L::configure_dynamic(protocol, (*group, *initial_count), *election_timing, parameters)
        }
    };
    let config = config.and_then(|config| L::with_keys(config, settings.keys.clone()));
    config.map_err(ServerError::Settings)
}

/// Returns the log's directory within the data directory.
pub(crate) fn log_dir(settings: &Settings) -> PathBuf {
    settings.data.join("log")
}

/// Returns the file that records the log's batch count. It lies next to the data directory, so that
/// it survives if that is emptied, replaced or not mounted.
fn high_water_file(data: &Path) -> Option<PathBuf> {
    let name = data.file_name()?.to_string_lossy();
    Some(data.with_file_name(format!("{name}.batches")))
}

/// Returns the expected owner of the log, with a random id in case the log is new.
pub(crate) fn owner(settings: &Settings) -> Result<LogOwner, ServerError> {
    let log = getrandom::u64().map_err(|error| ServerError::System(io::Error::other(error)))?;
    // The id 0 means that there is no log.
    Ok(LogOwner { cluster: settings.cluster, process: Process(settings.me), log: log.max(1) })
}

/// Opens and locks the log's directory.
pub(crate) fn open(settings: &Settings) -> Result<LockedDirectory, ServerError> {
    let opened = LockedDirectory::open(&log_dir(settings))
        .map_err(|error| recovery_failure(settings, error))?;
    if let Some(keys) = &settings.keys {
        crate::keys::bind_to_log(&settings.data, &keys.public, !has_log(settings))?;
    }
    Ok(match high_water_file(&settings.data) {
        Some(high_water_file) => opened.with_high_water_file(&high_water_file),
        None => opened,
    })
}

fn recovery_failure(settings: &Settings, error: quorate_wal::Error) -> ServerError {
    ServerError::Recovery(log_dir(settings), quorate_runtime::RecoveryError::Log(error))
}

/// Returns whether the member's data directory contains a log.
pub fn has_log(settings: &Settings) -> bool {
    let names = fs::read_dir(log_dir(settings)).into_iter().flatten().flatten();
    names.map(|entry| entry.file_name()).any(|name| name.to_string_lossy().ends_with(".log"))
}

/// Creates the log for a member of a new group. An existing log of this member is kept.
///
/// # Errors
/// If the directory has another process's log or a rolled-back one, or the disk fails.
pub fn create_log(settings: &Settings) -> Result<(), ServerError> {
    visit_store(&settings.protocol, CreateLogVisitor(settings, None)).unwrap_or(Ok(()))
}

/// Creates the log for a member of a new group, with `store` as its initial state. All members must
/// start from the same store.
///
/// # Errors
/// If there is a log already, or the disk fails.
pub fn create_log_from(settings: &Settings, store: &Store) -> Result<(), ServerError> {
    visit_store(&settings.protocol, CreateLogVisitor(settings, Some(store))).unwrap_or(Ok(()))
}

struct CreateLogVisitor<'s>(&'s Settings, Option<&'s Store>);

impl StoreProtocolVisitor for CreateLogVisitor<'_> {
    type Out = Result<(), ServerError>;

    fn visit<L: LogProtocol>(self) -> Self::Out {
        let Self(settings, store) = self;
        if store.is_some() && has_log(settings) {
            let there = log_dir(settings);
            let text = format!("{} has a log: name an empty folder", there.display());
            return Err(ServerError::Settings(text));
        }
        let (disk, owner, config) = (open(settings)?, owner(settings)?, config::<L>(settings)?);
        let of = (&config, settings.group.n);
        let opened = Storage::open::<L>(disk, Default::default(), owner, of);
        let found = opened.map_err(|damage| ServerError::Recovery(log_dir(settings), damage))?;
        let Some(store) = store else { return Ok(()) };
        let record = L::bootstrap_record();
        let mut bootstrapped = found.stable.clone();
        bootstrapped.apply(&record);
        let (index, applied) = L::compacted(&bootstrapped);
        let votes = L::IS_BYZANTINE.then(Default::default);
        let snapshot = StoreSnapshot::new(store, index, applied, votes.as_ref());
        found.initialise_with(&record, &snapshot, CHUNK_BYTES).map_err(ServerError::Disk)
    }
}

/// Returns the id of the OS process that is running this member, if any.
pub fn running_pid(settings: &Settings) -> Option<u32> {
    quorate_wal::lock_holder(&log_dir(settings))
}

/// Prepares the directory for a new group: removes a log that holds only its first record because
/// the member never ran, and the high-water mark of a missing log.
///
/// # Errors
/// If another process has locked the directory, or the disk fails.
pub fn clear_unused(settings: &Settings) -> Result<(), ServerError> {
    let at = log_dir(settings);
    if at.exists() {
        let disk = LockedDirectory::open(&at).map_err(|error| recovery_failure(settings, error))?;
        if Wal::read(disk).map_err(|error| recovery_failure(settings, error))?.batches() > 1 {
            return Ok(());
        }
        fs::remove_dir_all(&at).map_err(ServerError::System)?;
    }
    match high_water_file(&settings.data).map(fs::remove_file) {
        Some(Err(error)) if error.kind() != io::ErrorKind::NotFound => {
            Err(ServerError::System(error))
        }
        _ => Ok(()),
    }
}
