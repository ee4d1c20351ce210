//! Simulates power failures with loop-mounted file system images.
//!
//! A copy of an image holds everything sent to the device so far, and nothing that was only in the
//! file system's cache.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::net::run;

/// The size in bytes of a node's file system image, which is a sparse file.
const IMAGE_BYTES: u64 = 96 << 20;

/// A file system image that stays mounted until it is dropped.
#[derive(Debug)]
pub(crate) struct DiskImage {
    file: PathBuf,
    at: PathBuf,
}

impl DiskImage {
    /// Creates and mounts an empty ext4 image.
    pub(crate) fn make(file: PathBuf, at: &Path) -> Result<Self, String> {
        let made = File::create(&file).and_then(|file| file.set_len(IMAGE_BYTES));
        made.map_err(|error| format!("{}: {error}", file.display()))?;
        run(Command::new("mkfs.ext4").args(["-q", "-F"]).arg(&file), "")?;
        Self::mount(file, at)
    }

    fn mount(file: PathBuf, at: &Path) -> Result<Self, String> {
        run(Command::new("mount").args(["-o", "loop"]).arg(&file).arg(at), "")?;
        Ok(Self { file, at: at.into() })
    }

    /// Copies the mounted disk image, which captures only the data that would survive a power
    /// failure now, and returns the copy's path.
    pub(crate) fn copy(&self) -> Result<PathBuf, String> {
        let to = self.file.with_extension("copy");
        run(Command::new("cp").arg("--sparse=always").arg(&self.file).arg(&to), "")?;
        Ok(to)
    }

    /// Replaces the image with `copy` and remounts it. The file system must not be in use.
    pub(crate) fn replace(&self, copy: &Path) -> Result<(), String> {
        run(Command::new("umount").arg(&self.at), "")?;
        fs::rename(copy, &self.file).map_err(|error| error.to_string())?;
        run(Command::new("mount").args(["-o", "loop"]).arg(&self.file).arg(&self.at), "")
    }
}

impl Drop for DiskImage {
    fn drop(&mut self) {
        let _ = run(Command::new("umount").arg(&self.at), "");
        let _ = fs::remove_file(&self.file);
    }
}

/// Returns the reason why file system images cannot be loop-mounted on this machine, if any.
pub(crate) fn unavailable_reason() -> Option<String> {
    let tried = || -> Result<(), String> {
        let folder = tempfile::tempdir().map_err(|error| error.to_string())?;
        let at = folder.path().join("at");
        fs::create_dir(&at).map_err(|error| error.to_string())?;
        DiskImage::make(folder.path().join("image"), &at).map(drop)
    };
    tried().err()
}
