//! Closes a data folder to other users, also one that was made or copied with wider rights.

use std::fs;
use std::io;
use std::path::Path;

use quorate_wal::private_files::{restrict, restrict_with_files};

use crate::data_layout::{
    CLIENT_TLS_FILE, EVIDENCE_DIR, LOG_DIR, PEERS_FILE, PUBLIC_KEYS_FILE, high_water_file,
};

/// All that a process keeps in its data folder.
const ENTRIES: [&str; 5] = [LOG_DIR, EVIDENCE_DIR, PEERS_FILE, PUBLIC_KEYS_FILE, CLIENT_TLS_FILE];

/// Returns true for the name that a file has while [`quorate_files::NewFile`] writes it.
fn is_unfinished(name: &str) -> bool {
    name.starts_with(quorate_files::UNFINISHED_PREFIX)
}

/// Returns true if the store has written everything in `folder`, as `is_ours` says of each name.
/// Any other folder is the user's, such as a working folder, and keeps its mode.
pub fn holds_only(folder: &Path, is_ours: impl Fn(&str) -> bool) -> bool {
    let is_allowed = |entry: io::Result<fs::DirEntry>| {
        let name = entry.ok().and_then(|entry| entry.file_name().into_string().ok());
        name.is_some_and(|name| is_ours(&name) || is_unfinished(&name) || name == "lost+found")
    };
    fs::read_dir(folder).is_ok_and(|mut entries| entries.all(is_allowed))
}

/// Takes all rights to the data of a process from other users.
///
/// # Errors
/// The first mode that cannot be changed. The others are changed all the same.
pub fn make_data_private(data: &Path) -> io::Result<()> {
    let mut outcome = Ok(());
    if holds_only(data, |name| ENTRIES.contains(&name)) {
        outcome = restrict(data);
    }
    for path in ENTRIES.map(|name| data.join(name)).into_iter().chain(high_water_file(data)) {
        outcome = outcome.and(restrict_with_files(&path));
    }
    outcome
}

/// Removes the files that a killed process had begun to write. The caller must have locked the log,
/// so that no process of the store is writing them.
pub(crate) fn remove_unfinished_files(data: &Path) {
    // In a user's folder, such a file may be the output of another command that still runs.
    if !holds_only(data, |name| ENTRIES.contains(&name)) {
        return;
    }
    let folders = [data.into(), data.join(EVIDENCE_DIR)];
    for entry in folders.iter().flat_map(fs::read_dir).flatten().flatten() {
        if entry.file_name().to_str().is_some_and(is_unfinished) {
            let _ = fs::remove_file(entry.path());
        }
    }
}
