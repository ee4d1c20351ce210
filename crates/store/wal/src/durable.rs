//! Files and folders that are there after any crash once these functions have returned.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

/// Makes a folder and those around it, as far as they are not there.
///
/// # Errors
/// Whatever the file system says.
pub fn make_folder(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    let around = around(path);
    make_folder(around)?;
    match fs::create_dir(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    File::open(around)?.sync_all()
}

/// Writes a file, or replaces one: after a crash all of it is there, or what was before.
///
/// # Errors
/// Whatever the file system says.
pub fn write_file(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let name = path.file_name().ok_or(io::ErrorKind::InvalidInput)?;
    let new = path.with_file_name(format!(".{}.new", name.to_string_lossy()));
    let mut file = File::create(&new)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    File::open(around(path))?.sync_all()
}

/// The folder that something is in.
fn around(path: &Path) -> &Path {
    match path.parent() {
        Some(around) if around != Path::new("") => around,
        Some(_) => Path::new("."),
        None => path,
    }
}
