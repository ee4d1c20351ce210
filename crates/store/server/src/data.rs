//! The folder of a process: whose log is in it, and whether there is one.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use quorate_kernel::{Process, Stable};
use quorate_mvcc::Store;
use quorate_replication::{Log, StoreVisitor, visit_store};
use quorate_runtime::{Owner, Storage};
use quorate_wal::{Folder, Wal};

use crate::kv::sealed::{Kept, PART_BYTES};
use crate::settings::{Failure, Settings};

/// The configuration of a process's protocol.
pub(crate) fn config<L: Log>(settings: &Settings) -> Result<L::Config, Failure> {
    let Settings { protocol, group, founders, pulse, parameters, .. } = settings;
    let config = match founders {
        None => L::configure_store(protocol, *group, *pulse, parameters),
        Some(founders) => L::configure_open(protocol, (*group, *founders), *pulse, parameters),
    };
    config.map_err(Failure::Settings)
}

/// The folder of the log, in a process's own.
pub(crate) fn log_folder(settings: &Settings) -> PathBuf {
    settings.data.join("log")
}

/// The file that notes the number of batches: beside the process's folder, so that it stays where
/// that is emptied, replaced or not mounted.
fn notes(data: &Path) -> Option<PathBuf> {
    let name = data.file_name()?.to_string_lossy();
    Some(data.with_file_name(format!("{name}.batches")))
}

/// Whose log it has to be, with a number for one that is new.
pub(crate) fn owner(settings: &Settings) -> Result<Owner, Failure> {
    let log = getrandom::u64().map_err(|error| Failure::System(io::Error::other(error)))?;
    // 0 says that there is none.
    Ok(Owner { cluster: settings.cluster, process: Process(settings.me), log: log.max(1) })
}

/// Opens the folder of the log, which nobody else may have.
pub(crate) fn open(settings: &Settings) -> Result<Folder, Failure> {
    let opened = Folder::open(&log_folder(settings)).map_err(|error| damaged(settings, error))?;
    Ok(match notes(&settings.data) {
        Some(notes) => opened.noting(&notes),
        None => opened,
    })
}

fn damaged(settings: &Settings, error: quorate_wal::Error) -> Failure {
    Failure::Damage(log_folder(settings), quorate_runtime::Damage::Log(error))
}

/// True if a process has a log.
pub fn has_log(settings: &Settings) -> bool {
    let names = fs::read_dir(log_folder(settings)).into_iter().flatten().flatten();
    names.map(|entry| entry.file_name()).any(|name| name.to_string_lossy().ends_with(".log"))
}

/// Begins the log of a process of a new group. One that is there and its own stays as it is.
///
/// # Errors
/// If there is another process's, or an older one than there was; or if the disk fails.
pub fn begin_log(settings: &Settings) -> Result<(), Failure> {
    visit_store(&settings.protocol, Begin(settings, None)).unwrap_or(Ok(()))
}

/// Begins the log of a process of a new group, whose store is not empty. All processes of the group
/// begin with the same.
///
/// # Errors
/// If there is a log already, or the disk fails.
pub fn begin_log_with(settings: &Settings, store: &Store) -> Result<(), Failure> {
    visit_store(&settings.protocol, Begin(settings, Some(store))).unwrap_or(Ok(()))
}

struct Begin<'s>(&'s Settings, Option<&'s Store>);

impl StoreVisitor for Begin<'_> {
    type Out = Result<(), Failure>;

    fn visit<L: Log>(self) -> Self::Out {
        let Self(settings, store) = self;
        if store.is_some() && has_log(settings) {
            let there = log_folder(settings);
            let text = format!("{} has a log: name an empty folder", there.display());
            return Err(Failure::Settings(text));
        }
        let (disk, owner, config) = (open(settings)?, owner(settings)?, config::<L>(settings)?);
        let of = (&config, settings.group.n);
        let opened = Storage::open::<L>(disk, Default::default(), owner, of);
        let found = opened.map_err(|damage| Failure::Damage(log_folder(settings), damage))?;
        let Some(store) = store else { return Ok(()) };
        let record = L::founded();
        let mut founded = found.stable.clone();
        founded.apply(&record);
        let (index, applied) = L::dropped(&founded);
        found
            .begin_with(&record, &Kept::new(store, index, applied), PART_BYTES)
            .map_err(Failure::Disk)
    }
}

/// The process of the system that runs as this one, if one does.
pub fn runs_as(settings: &Settings) -> Option<u32> {
    quorate_wal::holder(&log_folder(settings))
}

/// Makes room for a new group: takes away a log in which nothing but its owner stands, since the
/// process never ran, and what was noted of one that is gone.
///
/// # Errors
/// If another process has the folder, or the disk fails.
pub fn clear_unused(settings: &Settings) -> Result<(), Failure> {
    let at = log_folder(settings);
    if at.exists() {
        let disk = Folder::open(&at).map_err(|error| damaged(settings, error))?;
        if Wal::read(disk).map_err(|error| damaged(settings, error))?.batches() > 1 {
            return Ok(());
        }
        fs::remove_dir_all(&at).map_err(Failure::System)?;
    }
    match notes(&settings.data).map(fs::remove_file) {
        Some(Err(error)) if error.kind() != io::ErrorKind::NotFound => Err(Failure::System(error)),
        _ => Ok(()),
    }
}
