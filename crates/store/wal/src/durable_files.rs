//! Crash-safe creation of files and directories: the result is durable when a function returns.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// Durably creates a directory and its missing ancestors.
///
/// # Errors
/// Any I/O error.
pub fn create_dir_all(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    let parent_dir = parent_dir(path);
    create_dir_all(parent_dir)?;
    match fs::create_dir(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    File::open(parent_dir)?.sync_all()
}

/// Creates or replaces a file atomically: after a crash it has either the new or the old contents.
///
/// # Errors
/// Any I/O error.
pub fn write_file(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?;
    let new = path.with_file_name(format!(".{}.new", name.to_string_lossy()));
    let mut file = File::create(&new)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    File::open(parent_dir(path))?.sync_all()
}

fn parent_dir(path: &Path) -> &Path {
    match path.parent() {
        Some(parent_dir) if parent_dir != Path::new("") => parent_dir,
        Some(_) => Path::new("."),
        None => path,
    }
}
