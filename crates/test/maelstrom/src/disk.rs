//! The disk of a node: a working directory of its own, which is new in each run.

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::Path;

use tempfile::TempDir;

/// A temporary folder with a link to each entry of the current directory. So a node finds its
/// program and libraries under their usual names, and the files that it creates there are its own.
pub(crate) struct Disk(TempDir);

impl Disk {
    /// Makes a disk on which no node has written.
    pub(crate) fn new() -> io::Result<Self> {
        let folder = TempDir::with_prefix("quorate-node-")?;
        for entry in fs::read_dir(std::env::current_dir()?)? {
            let entry = entry?;
            symlink(entry.path(), folder.path().join(entry.file_name()))?;
        }
        Ok(Self(folder))
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }
}
