//! The simulated disk of a node: a private working directory, created anew for each run.

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::Path;

use tempfile::TempDir;

/// A temporary directory with a symlink to each entry of the current directory. A node finds its
/// program and libraries under their usual names, while the files that it creates are private.
pub(crate) struct NodeDisk(TempDir);

impl NodeDisk {
    /// Creates a node's private working directory, which holds only a symlink to each entry of the
    /// current directory.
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
