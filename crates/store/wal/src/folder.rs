//! A folder of the file system.

use std::collections::HashMap;
use std::fs::{File, OpenOptions, TryLockError};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::thread::JoinHandle;

use crate::disk::Disk;
use crate::durable;
use crate::error::Error;

/// The file that says whose the folder is.
const LOCK: &str = "lock";
/// How much is written at a time when a file is filled with zeros.
const ZEROS: usize = 1 << 20;
/// The number of open files at which those that are synced are closed.
const OPEN_MAX: usize = 4;

/// A folder, which nobody else uses as long as it is open.
#[derive(Debug)]
pub struct Folder {
    path: PathBuf,
    /// The files that are open, each with true if it was written since its last sync.
    open: HashMap<String, (File, bool)>,
    /// The thread that removes the files that were discarded last.
    discarding: Option<JoinHandle<()>>,
    /// Held until it is dropped.
    _lock: File,
    /// The file that notes the number of batches that are safe here.
    notes: Option<File>,
}

impl Folder {
    /// Opens a folder, and makes it if it is not there.
    ///
    /// # Errors
    /// If another process has it, or the file system says no.
    pub fn open(path: &Path) -> Result<Self, Error> {
        let shown = path.display().to_string();
        durable::make_folder(path).map_err(Error::disk("make the folder", &shown))?;
        let mut options = OpenOptions::new();
        let lock = options.read(true).write(true).create(true).truncate(false);
        let mut lock =
            lock.open(path.join(LOCK)).map_err(Error::disk("open the lock of", &shown))?;
        match try_lock(&lock) {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(Error::Taken { folder: shown, by: holder(path) });
            }
            Err(TryLockError::Error(error)) => return Err(Error::disk("lock", &shown)(error)),
        }
        let own = format!("{}\n", std::process::id());
        let said = lock.set_len(0).and_then(|()| lock.write_all(own.as_bytes()));
        // On a disk without room nobody can say who has it; it is locked all the same.
        drop(said);
        Ok(Self {
            path: path.into(),
            open: HashMap::new(),
            discarding: None,
            _lock: lock,
            notes: None,
        })
    }

    /// The same, which notes in a file elsewhere how many batches are safe here: so an older copy
    /// of the folder is known from the newest one. Where there can be no such file there is none.
    #[must_use]
    pub fn noting(mut self, file: &Path) -> Self {
        let mut options = OpenOptions::new();
        self.notes = options.read(true).write(true).create(true).truncate(false).open(file).ok();
        self
    }

    /// A file that stays open until its next sync if it is to be written, so that the sync reports
    /// the errors of all writes.
    fn file(&mut self, name: &str, writes: bool) -> io::Result<&mut File> {
        if !self.open.contains_key(name) {
            if self.open.len() >= OPEN_MAX {
                self.open.retain(|_, (_, is_dirty)| *is_dirty);
            }
            let file = OpenOptions::new().read(true).write(true).open(self.path.join(name))?;
            self.open.insert(name.into(), (file, false));
        }
        let (file, is_dirty) = self.open.get_mut(name).ok_or(io::ErrorKind::NotFound)?;
        *is_dirty |= writes;
        Ok(file)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        // The next user must not find files that are about to go.
        self.discarding.take().map(JoinHandle::join);
    }
}

impl Disk for Folder {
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

    /// The zeros are written, so that no later write has to find room for itself, and a sync has
    /// nothing but bytes to bring to the disk.
    fn create(&mut self, name: &str, bytes: u64) -> io::Result<()> {
        self.open.remove(name);
        File::create(self.path.join(name))?;
        let file = self.file(name, true)?;
        let zeros = vec![0; ZEROS];
        let mut left = bytes;
        while left > 0 {
            let many = left.min(ZEROS as u64);
            file.write_all(&zeros[..many as usize])?;
            left -= many;
        }
        Ok(())
    }

    fn read(&mut self, name: &str, at: u64, into: &mut [u8]) -> io::Result<()> {
        let file = self.file(name, false)?;
        file.seek(SeekFrom::Start(at))?;
        file.read_exact(into)
    }

    fn write(&mut self, name: &str, at: u64, bytes: &[u8]) -> io::Result<()> {
        let file = self.file(name, true)?;
        file.seek(SeekFrom::Start(at))?;
        file.write_all(bytes)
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

    /// A file system takes long to free many or large files. So another thread removes them, and no
    /// commit waits for that. What it leaves is removed when the log is opened next.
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

    fn sync_names(&mut self) -> io::Result<()> {
        File::open(&self.path)?.sync_all()
    }

    /// It is not synced: whatever ends a process leaves it, and after a power cut it may be behind.
    fn note(&mut self, batches: u64) {
        if let Some(notes) = &mut self.notes {
            let text = format!("{batches:020}\n");
            let _ = notes.seek(SeekFrom::Start(0)).and_then(|_| notes.write_all(text.as_bytes()));
        }
    }

    fn noted(&mut self) -> Option<u64> {
        let notes = self.notes.as_mut()?;
        let mut text = String::new();
        notes.seek(SeekFrom::Start(0)).and_then(|_| notes.read_to_string(&mut text)).ok()?;
        text.strip_suffix('\n')?.parse().ok()
    }
}

/// Locks a folder for its only user. Whoever asks for its [`holder`] has a shared lock for a
/// moment: that does not count as a user, so this tries again.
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

/// The process that has a folder, if one does and has said so.
pub fn holder(path: &Path) -> Option<u32> {
    let lock = File::open(path.join(LOCK)).ok()?;
    match lock.try_lock_shared() {
        Err(TryLockError::WouldBlock) => {
            std::fs::read_to_string(path.join(LOCK)).ok()?.trim().parse().ok()
        }
        _ => None,
    }
}
