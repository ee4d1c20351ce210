//! A member's data directory: creating, locking and inspecting its log.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use quorate_etcd_api::ClientProtection;
use quorate_kernel::Process;
use quorate_mvcc::Store;
use quorate_runtime::{LogOwner, RecoveryError, Storage};
use quorate_wal::{Disk, LockedDirectory, Wal};
use tempfile::{NamedTempFile, TempPath};

use crate::data_layout::{CLIENT_TLS_FILE, LOG_DIR, high_water_file};
use crate::data_privacy::{make_data_private, remove_unfinished_files};
use crate::kv::snapshot::{CHUNK_BYTES, StoreSnapshot};
use crate::replication::{LogProtocol, StoreProtocolVisitor, visit_store};
use crate::settings::{ServerError, Settings};
use crate::value_file::{VALUES_FILE, copy, store_on};

/// The store of a new group. Its values are in a temporary file, of which each process gets a copy.
#[derive(Debug)]
pub struct InitialStore {
    /// The store. One that replaces it must share its file of values.
    pub store: Store,
    pub(crate) values: TempPath,
}

impl InitialStore {
    /// Creates an empty store with a temporary file in `folder`.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn new(folder: &Path) -> io::Result<Self> {
        let values = NamedTempFile::new_in(folder)?.into_temp_path();
        Ok(Self { store: store_on(&values)?, values })
    }
}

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
    config.map(|config| L::with_age(config, settings.age)).map_err(ServerError::Settings)
}

/// Returns the log's directory within the data directory.
pub(crate) fn log_dir(settings: &Settings) -> PathBuf {
    settings.data.join(LOG_DIR)
}

/// Returns the expected owner of the log, with a random id in case the log is new.
pub(crate) fn owner(settings: &Settings) -> Result<LogOwner, ServerError> {
    let log = getrandom::u64().map_err(|error| ServerError::System(io::Error::other(error)))?;
    // The id 0 means that there is no log.
    Ok(LogOwner { cluster: settings.cluster, process: Process(settings.me), log: log.max(1) })
}

/// Opens and locks the log's directory, and closes the data to other users.
pub(crate) fn open(settings: &Settings) -> Result<LockedDirectory, ServerError> {
    let opened = LockedDirectory::open(&log_dir(settings))
        .map_err(|error| recovery_failure(settings, error))?;
    remove_unfinished_files(&settings.data);

    // On a volume that another user owns, the process cannot change the mode. It must still start.
    if let Err(error) = make_data_private(&settings.data) {
        tracing::warn!("{error}; other users of this machine may be able to read the store");
    }

    if let Some(keys) = &settings.keys {
        crate::keys::bind_to_log(&settings.data, &keys.public, !has_log(settings))?;
    }
    Ok(match high_water_file(&settings.data) {
        Some(high_water_file) => opened.with_high_water_file(&high_water_file),
        None => opened,
    })
}

/// Returns how the process with this data folder has last protected its clients.
pub(crate) fn recorded_protection(data: &Path) -> ClientProtection {
    match fs::read(data.join(CLIENT_TLS_FILE)) {
        Ok(name) => ClientProtection::from_name(&name),
        Err(error) if error.kind() == io::ErrorKind::NotFound => ClientProtection::None,
        // A record that cannot be read must not let a restore drop anything.
        Err(_) => ClientProtection::Certificates,
    }
}

/// Records how the process protects its clients, so that a restore of its folder can keep that.
pub(crate) fn record_protection(settings: &Settings) -> io::Result<()> {
    let (file, protection) = (settings.data.join(CLIENT_TLS_FILE), settings.options.protection);
    match protection {
        _ if protection == recorded_protection(&settings.data) => Ok(()),
        ClientProtection::None => fs::remove_file(file),
        _ => quorate_files::write_private(&file, protection.name().as_bytes()),
    }
}

fn recovery_failure(settings: &Settings, error: quorate_wal::Error) -> ServerError {
    ServerError::Recovery(log_dir(settings), RecoveryError::Log(error))
}

/// Returns whether the member's data directory contains a log.
pub fn has_log(settings: &Settings) -> bool {
    is_log_dir(&log_dir(settings))
}

pub(crate) fn is_log_dir(path: &Path) -> bool {
    let names = fs::read_dir(path).into_iter().flatten().flatten();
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
pub fn create_log_from(settings: &Settings, store: &InitialStore) -> Result<(), ServerError> {
    visit_store(&settings.protocol, CreateLogVisitor(settings, Some(store))).unwrap_or(Ok(()))?;

    // The folder has data now, and may be restored again before its member ever starts.
    record_protection(settings).map_err(ServerError::System)
}

struct CreateLogVisitor<'s>(&'s Settings, Option<&'s InitialStore>);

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
        let (of, values) = ((&config, settings.group.n), log_dir(settings).join(VALUES_FILE));
        let founders = settings.initial_members.unwrap_or(settings.group.n);
        let created = match store {
            Some(InitialStore { store, values: from }) => {
                copy(from, &values)
                    .and_then(|file| file.sync_all())
                    .map_err(ServerError::System)?;
                bootstrap_log::<L>(disk, owner, of, store, (founders, 0))
            }
            None if settings.age > 0 && settings.me < founders && !has_log(settings) => {
                let mut store = Store::default();
                store.begin_new_group(settings.age);
                bootstrap_log::<L>(disk, owner, of, &store, (founders, settings.age))
            }
            None => Storage::open::<L>(disk, Default::default(), owner, of).map(drop),
        };
        created.map_err(|damage| ServerError::Recovery(log_dir(settings), damage))
    }
}

/// Writes the log of one of the `founders` of a new group to an empty disk. It starts from `store`,
/// whose file of values it needs, and its counters start at `age`.
///
/// # Errors
/// If the disk fails.
pub fn bootstrap_log<L: LogProtocol>(
    disk: impl Disk,
    owner: LogOwner,
    of: (&L::Config, u16),
    store: &Store,
    (founders, age): (u16, u64),
) -> Result<(), RecoveryError> {
    // The first segments are replaced at once, or hold just the snapshot.
    let small = quorate_wal::Settings { segment_bytes: 4 << 10 };
    let disk = Wal::create(disk, small, age).map_err(RecoveryError::Log)?.into_disk();
    let stable = L::bootstrap(founders, age);
    let (index, applied) = L::compacted(&stable);
    let snapshot = StoreSnapshot::new(store, index, applied, &Default::default());
    Storage::open::<L>(disk, small, owner, of)?
        .initialise_with(&stable, &snapshot, CHUNK_BYTES)
        .map_err(RecoveryError::Log)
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
        if Wal::read_each(disk, &mut drop)
            .map_err(|error| recovery_failure(settings, error))?
            .batches()
            > 1
        {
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
