//! Folders and files that only their owner can use, as etcd has them: with the modes 700 and 600.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

use tempfile::TempDir;

const FOLDER_MODE: u32 = 0o700;
const FILE_MODE: u32 = 0o600;
/// The bits of a mode that give rights to the group and to all other users.
const RIGHTS_OF_OTHERS: u32 = 0o077;

/// Durably creates a private folder and its missing ancestors. A folder that exists keeps its mode.
///
/// # Errors
/// Any I/O error.
pub fn create_dir_all(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    let parent_dir = parent_dir(path);
    create_dir_all(parent_dir)?;
    match DirBuilder::new().mode(FOLDER_MODE).create(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    File::open(parent_dir)?.sync_all()
}

/// Creates a private folder in `parent`, whose name begins with `prefix`. It is removed on drop.
///
/// # Errors
/// Any I/O error.
pub fn temporary_dir(parent: &Path, prefix: &str) -> io::Result<TempDir> {
    let mode = Permissions::from_mode(FOLDER_MODE);
    tempfile::Builder::new().prefix(prefix).permissions(mode).tempdir_in(parent)
}

/// Returns options that open a file for writing, and create it as a private one if it is missing.
pub fn writing() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(false).mode(FILE_MODE);
    options
}

/// Takes all rights to a file or a folder from other users. It need not exist.
///
/// # Errors
/// If the mode cannot be changed, for example because another user owns the file. The error names
/// the file.
pub fn restrict(path: &Path) -> io::Result<()> {
    let restricted = fs::metadata(path).and_then(|metadata| {
        let mode = metadata.permissions().mode();
        if mode & RIGHTS_OF_OTHERS == 0 {
            return Ok(());
        }
        fs::set_permissions(path, Permissions::from_mode(mode & !RIGHTS_OF_OTHERS))
    });
    match restricted {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            let text = format!("{} cannot be made private: {error}", path.display());
            Err(io::Error::new(error.kind(), text))
        }
        _ => Ok(()),
    }
}

/// Like [`restrict`], and for a folder also for the files in it. A symbolic link in the folder is
/// left alone, because its target may belong to something else.
///
/// # Errors
/// The first error. The other files are restricted all the same.
pub fn restrict_with_files(path: &Path) -> io::Result<()> {
    let mut outcome = restrict(path);
    for entry in fs::read_dir(path).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_file()) {
            outcome = outcome.and(restrict(&entry.path()));
        }
    }
    outcome
}

fn parent_dir(path: &Path) -> &Path {
    match path.parent() {
        Some(parent_dir) if parent_dir != Path::new("") => parent_dir,
        Some(_) => Path::new("."),
        None => path,
    }
}
