//! The `Disk` implementation for a locked directory of the real file system.

use std::collections::HashMap;
use std::fs::{File, OpenOptions, TryLockError};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;

use crate::disk::Disk;
use crate::error::Error;
use crate::private_files;

/// The lock file, which holds the id of the process that uses the directory.
const LOCK: &str = "lock";
/// Size of each write when a file is filled with zeros. Linux may cache a file in units of that
/// size, and then walks through a whole unit at each small write and at each sync.
const ZERO_FILL_BYTES: usize = 32 << 10;
/// The number of open files at which those without unsynced writes are closed.
const OPEN_MAX: usize = 4;

/// A directory of the file system, locked exclusively while this value exists.
#[derive(Debug)]
pub struct LockedDirectory {
    path: PathBuf,
    /// The open files, each with a flag that is true if it has unsynced writes.
    open: HashMap<String, (File, bool)>,
    /// The background thread that removes the most recently discarded files.
    discarding: Option<JoinHandle<()>>,
    /// The lock file; dropping it releases the lock.
    _lock: File,
    is_writable: bool,
    /// The file outside the log's directory that records the number of durable batches, to detect a
    /// rollback.
    high_water_file: Option<File>,
}

impl LockedDirectory {
    /// Opens and locks a directory, creating it if necessary. What it creates is private.
    ///
    /// # Errors
    /// If another process holds the lock, or on an I/O error.
    pub fn open(path: &Path) -> Result<Self, Error> {
        let shown = path.display().to_string();
        private_files::create_dir_all(path).map_err(Error::disk("make the folder", &shown))?;
        let lock = private_files::writing().read(true).open(path.join(LOCK));
        let mut lock = lock.map_err(Error::disk("open the lock of", &shown))?;
        take_lock(&lock, path)?;
        let own = format!("{}\n", std::process::id());
        let written = lock.set_len(0).and_then(|()| lock.write_all(own.as_bytes()));
        // On a full disk the process id cannot be recorded, but the lock still holds.
        drop(written);
        Ok(Self::new(path, lock, true))
    }

    /// Locks a directory only to read it, which also works on a file system that is read-only.
    ///
    /// # Errors
    /// If another process holds the lock, or on an I/O error.
    pub fn read_only(path: &Path) -> Result<Self, Error> {
        let lock = File::open(path.join(LOCK)).or_else(|_| File::open(path));
        let lock = lock.map_err(Error::disk("open", &path.display().to_string()))?;
        take_lock(&lock, path)?;
        Ok(Self::new(path, lock, false))
    }

    fn new(path: &Path, _lock: File, is_writable: bool) -> Self {
        let (open, discarding, high_water_file) = Default::default();
        Self { path: path.into(), open, discarding, _lock, is_writable, high_water_file }
    }

    /// Records the number of durable batches in `file`, outside the directory, so that an older
    /// copy of the directory can be detected. Does nothing if `file` cannot be opened.
    #[must_use]
    pub fn with_high_water_file(mut self, file: &Path) -> Self {
        self.high_water_file = private_files::writing().read(true).open(file).ok();
        self
    }

    /// Returns an open file. A written file stays open until its next sync, so that the sync
    /// reports the errors of all writes.
    fn file(&mut self, name: &str, writes: bool) -> io::Result<&mut File> {
        if !self.open.contains_key(name) {
            if self.open.len() >= OPEN_MAX {
                self.open.retain(|_, (_, is_dirty)| *is_dirty);
            }
            let file =
                OpenOptions::new().read(true).write(self.is_writable).open(self.path.join(name))?;
            self.open.insert(name.into(), (file, false));
        }
        let (file, is_dirty) = self.open.get_mut(name).ok_or(io::ErrorKind::NotFound)?;
        *is_dirty |= writes;
        Ok(file)
    }
}

impl Drop for LockedDirectory {
    fn drop(&mut self) {
        // The next user of the directory must not see files that are about to be removed.
        self.discarding.take().map(JoinHandle::join);
    }
}

impl Disk for LockedDirectory {
    fn names(&mut self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in std::fs::read_dir(&self.path)? {
            names.extend(entry?.file_name().into_string());
        }
        Ok(names)
    }

    fn size(&mut self, name: &str) -> io::Result<u64> {
        Ok(self.file(name, false)?.metadata()?.len())
    }

    /// Creates a file and explicitly fills it with zeros, so that later writes allocate no blocks
    /// and a sync flushes only data.
    fn create(&mut self, name: &str, bytes: u64) -> io::Result<()> {
        self.open.remove(name);
        private_files::writing().truncate(true).open(self.path.join(name))?;
        let file = self.file(name, true)?;
        let zeros = vec![0; ZERO_FILL_BYTES];
        let mut left = bytes;
        while left > 0 {
            let count = left.min(ZERO_FILL_BYTES as u64);
            file.write_all(&zeros[..count as usize])?;
            left -= count;
        }
        Ok(())
    }

    fn read(&mut self, name: &str, at: u64, into: &mut [u8]) -> io::Result<()> {
        let file = self.file(name, false)?;
        file.seek(SeekFrom::Start(at))?;
        file.read_exact(into)
    }

    fn write(&mut self, name: &str, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.file(name, true)?.write_all_at(bytes, at)
    }

    fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let file = self.file(name, true)?;
        file.seek(SeekFrom::End(0))?;
        file.write_all(bytes)
    }

    fn sync(&mut self, name: &str) -> io::Result<()> {
        self.file(name, false)?.sync_data()?;
        self.open.get_mut(name).into_iter().for_each(|(_, is_dirty)| *is_dirty = false);
        Ok(())
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        std::fs::rename(self.path.join(from), self.path.join(to))?;
        self.open.remove(to);
        if let Some(file) = self.open.remove(from) {
            self.open.insert(to.into(), file);
        }
        Ok(())
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.open.remove(name);
        std::fs::remove_file(self.path.join(name))
    }

    /// Removes the files on a background thread, because freeing many or large files is slow and
    /// must not delay a commit. Leftovers are removed when the log is next opened.
    fn discard(&mut self, names: &[String]) -> io::Result<()> {
        self.open.retain(|name, _| !names.contains(name));
        let paths: Vec<PathBuf> = names.iter().map(|name| self.path.join(name)).collect();
        let earlier = self.discarding.take();
        let remove = move || {
            earlier.map(JoinHandle::join);
            paths.iter().for_each(|path| drop(std::fs::remove_file(path)));
        };
        match std::thread::Builder::new().name("discard".into()).spawn(remove) {
            Ok(thread) => self.discarding = Some(thread),
            Err(_) => names.iter().try_for_each(|name| self.remove(name))?,
        }
        Ok(())
    }

    fn sync_directory(&mut self) -> io::Result<()> {
        if self.is_writable { File::open(&self.path)?.sync_all() } else { Ok(()) }
    }

    /// Writes the number of durable batches to the high-water file without a sync: it survives a
    /// process crash, but may lag after a power failure.
    fn set_high_water_mark(&mut self, batches: u64) {
        if let Some(high_water_file) = &mut self.high_water_file {
            let text = format!("{batches:020}\n");
            let _ = high_water_file.write_all_at(text.as_bytes(), 0);
        }
    }

    fn high_water_mark(&mut self) -> Option<u64> {
        let high_water_file = self.high_water_file.as_mut()?;
        let mut text = String::new();
        high_water_file
            .seek(SeekFrom::Start(0))
            .and_then(|_| high_water_file.read_to_string(&mut text))
            .ok()?;
        text.strip_suffix('\n')?.parse().ok()
    }
}

fn take_lock(lock: &File, path: &Path) -> Result<(), Error> {
    let folder = path.display().to_string();
    try_lock(lock).map_err(|error| match error {
        TryLockError::WouldBlock => Error::Locked { folder, by: lock_holder(path) },
        TryLockError::Error(error) => Error::disk("lock", &folder)(error),
    })
}

/// Takes the exclusive lock. Retries if only shared locks are in the way, since [`lock_holder`]
/// takes one briefly.
fn try_lock(lock: &File) -> Result<(), TryLockError> {
    loop {
        match lock.try_lock() {
            Err(TryLockError::WouldBlock) => lock.try_lock_shared()?,
            result => return result,
        }
        lock.unlock().map_err(TryLockError::Error)?;
        std::thread::yield_now();
    }
}

/// Returns the id of the process that has locked a directory, if it is locked and the id is
/// recorded.
pub fn lock_holder(path: &Path) -> Option<u32> {
    let lock = File::open(path.join(LOCK)).ok()?;
    match lock.try_lock_shared() {
        Err(TryLockError::WouldBlock) => {
            std::fs::read_to_string(path.join(LOCK)).ok()?.trim().parse().ok()
        }
        _ => None,
    }
}
