//! The file of values on a real disk (decision 0039).

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};

use quorate_mvcc::{RECENT_BYTES, Store, ValueFile};
use quorate_wal::private_files;

/// The name of the file in the log's directory.
pub(crate) const VALUES_FILE: &str = "values";

/// The exit code of a process whose disk has failed.
const DISK_FAILED: i32 = 1;

/// After this many bytes another thread syncs the file, so that a checkpoint need not wait long.
const BACKGROUND_SYNC_BYTES: usize = 8 << 20;

#[derive(Clone, Debug)]
struct DiskFile {
    path: PathBuf,
    file: Arc<File>,
    unsynced: Arc<AtomicUsize>,
    /// The first error of a sync. The system reports it only once (Rebello et al. 2020).
    failure: Arc<Mutex<Option<String>>>,
}

/// Returns an empty store whose values go to the file at `path`, which is created if it is missing.
pub(crate) fn store_on(path: &Path) -> io::Result<Store> {
    let file = private_files::writing().read(true).open(path)?;
    let (unsynced, failure) = Default::default();
    let file = DiskFile { path: path.into(), file: file.into(), unsynced, failure };
    Ok(Store::with_file(Arc::new(file), RECENT_BYTES))
}

impl ValueFile for DiskFile {
    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, offset)?;
        if self.unsynced.fetch_add(bytes.len(), Relaxed) >= BACKGROUND_SYNC_BYTES
            && self.failure.try_lock().is_ok()
        {
            self.unsynced.store(0, Relaxed);
            let file = self.clone();
            let _ = std::thread::Builder::new().name("sync".into()).spawn(move || file.sync());
        }
        Ok(())
    }

    fn read(&self, offset: u64, into: &mut [u8]) -> io::Result<()> {
        self.file.read_exact_at(into, offset)
    }

    fn sync(&self) -> io::Result<()> {
        let mut failure = self.failure.lock().unwrap_or_else(PoisonError::into_inner);
        if let Err(error) = self.file.sync_data() {
            failure.get_or_insert_with(|| error.to_string());
        }
        failure.clone().map_or(Ok(()), |text| Err(io::Error::other(text)))
    }

    fn truncate(&self, length: u64) {
        if self.file.metadata().is_ok_and(|file| file.len() > length) {
            let _ = self.file.set_len(length);
        }
    }

    fn fail(&self, error: &io::Error) -> ! {
        tracing::error!(
            "{} cannot be read: {error}. Look at the disk, and start this process again. If that \
             is refused, replace it",
            self.path.display()
        );
        if let Some(flush_log) = crate::BEFORE_EXIT.get() {
            flush_log();
        }
        std::process::exit(DISK_FAILED)
    }
}

/// Copies the contents of a file into a private one, and returns the copy.
pub(crate) fn copy(from: &Path, to: &Path) -> io::Result<File> {
    let (mut from, mut to) = (File::open(from)?, private_files::writing().truncate(true).open(to)?);
    io::copy(&mut from, &mut to).map(|_| to)
}
