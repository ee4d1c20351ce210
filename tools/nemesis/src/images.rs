//! Disks that lose power: file systems in image files, which are copied as they are at a moment.
//!
//! A copy has all that was sent to the disk by then, and nothing that was only in memory.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::net::run;

/// The size of an image; most of it takes no room on the real disk.
const BYTES: u64 = 96 << 20;

/// A file system in an image file, mounted at a folder until this is dropped.
#[derive(Debug)]
pub(crate) struct Image {
    file: PathBuf,
    at: PathBuf,
}

impl Image {
    /// Makes an empty one, with ext4.
    pub(crate) fn make(file: PathBuf, at: &Path) -> Result<Self, String> {
        let made = File::create(&file).and_then(|file| file.set_len(BYTES));
        made.map_err(|error| format!("{}: {error}", file.display()))?;
        run(Command::new("mkfs.ext4").args(["-q", "-F"]).arg(&file), "")?;
        Self::mount(file, at)
    }

    fn mount(file: PathBuf, at: &Path) -> Result<Self, String> {
        run(Command::new("mount").args(["-o", "loop"]).arg(&file).arg(at), "")?;
        Ok(Self { file, at: at.into() })
    }

    /// Copies it as it is now.
    pub(crate) fn copy(&self) -> Result<PathBuf, String> {
        let to = self.file.with_extension("copy");
        run(Command::new("cp").arg("--sparse=always").arg(&self.file).arg(&to), "")?;
        Ok(to)
    }

    /// Puts a copy in its place. Nobody may use what is there.
    pub(crate) fn replace(&self, copy: &Path) -> Result<(), String> {
        run(Command::new("umount").arg(&self.at), "")?;
        fs::rename(copy, &self.file).map_err(|error| error.to_string())?;
        run(Command::new("mount").args(["-o", "loop"]).arg(&self.file).arg(&self.at), "")
    }
}

impl Drop for Image {
    fn drop(&mut self) {
        let _ = run(Command::new("umount").arg(&self.at), "");
        let _ = fs::remove_file(&self.file);
    }
}

/// The reason for which no image can be mounted here, if there is one.
pub(crate) fn missing() -> Option<String> {
    let tried = || -> Result<(), String> {
        let folder = tempfile::tempdir().map_err(|error| error.to_string())?;
        let at = folder.path().join("at");
        fs::create_dir(&at).map_err(|error| error.to_string())?;
        Image::make(folder.path().join("image"), &at).map(drop)
    };
    tried().err()
}
