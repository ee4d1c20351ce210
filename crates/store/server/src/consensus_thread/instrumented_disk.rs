//! A disk wrapper that times syncs and can inject sync failures.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use quorate_wal::Disk;

use crate::shared_state::MemberSharedState;

/// A disk that reports the duration of syncs. In debug builds, it fails them while a marker file
/// exists.
#[derive(Debug)]
pub(crate) struct InstrumentedDisk<D> {
    pub(crate) disk: D,
    /// The file whose existence makes every sync fail, in debug builds; `None` disables fault
    /// injection.
    pub(crate) marker: Option<PathBuf>,
    /// The member's shared state, in which the durations of disk syncs are recorded.
    pub(crate) shared: Arc<MemberSharedState>,
}

impl<D> InstrumentedDisk<D> {
    fn injected_failure(&self) -> io::Result<()> {
        match &self.marker {
            Some(marker) if cfg!(debug_assertions) && marker.exists() => {
                Err(io::Error::other(format!("{} is there", marker.display())))
            }
            _ => Ok(()),
        }
    }
}

impl<D: Disk> Disk for InstrumentedDisk<D> {
    fn names(&mut self) -> io::Result<Vec<String>> {
        self.disk.names()
    }

    fn size(&mut self, name: &str) -> io::Result<u64> {
        self.disk.size(name)
    }

    fn create(&mut self, name: &str, bytes: u64) -> io::Result<()> {
        self.disk.create(name, bytes)
    }

    fn read(&mut self, name: &str, at: u64, into: &mut [u8]) -> io::Result<()> {
        self.disk.read(name, at, into)
    }

    fn write(&mut self, name: &str, at: u64, bytes: &[u8]) -> io::Result<()> {
        self.disk.write(name, at, bytes)
    }

    fn append(&mut self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.disk.append(name, bytes)
    }

    fn sync(&mut self, name: &str) -> io::Result<()> {
        self.injected_failure()?;
        let began = Instant::now();
        self.shared.stalls.sync_started();
        self.disk.sync(name)?;
        self.shared.stalls.sync_finished(began.elapsed(), Instant::now());
        self.shared.syncs.observe(began.elapsed());
        Ok(())
    }

    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.disk.rename(from, to)
    }

    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.disk.remove(name)
    }

    fn discard(&mut self, names: &[String]) -> io::Result<()> {
        self.disk.discard(names)
    }

    fn sync_directory(&mut self) -> io::Result<()> {
        self.injected_failure()?;
        self.disk.sync_directory()
    }

    fn set_high_water_mark(&mut self, batches: u64) {
        self.disk.set_high_water_mark(batches);
    }

    fn high_water_mark(&mut self) -> Option<u64> {
        self.disk.high_water_mark()
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;
    use std::sync::Arc;

    use quorate_wal::memory::MemoryDisk;
    use quorate_wal::{Error, Settings, Wal};

    use crate::consensus_thread::instrumented_disk::InstrumentedDisk;

    /// Opens a write-ahead log on an in-memory disk whose syncs fail if the file `marker` exists,
    /// and commits one record.
    fn commit(marker: Option<PathBuf>) -> Result<(), Error> {
        let disk = InstrumentedDisk { disk: MemoryDisk::new(1), marker, shared: Arc::default() };
        let mut wal = Wal::open(disk, Settings::default())?.wal;
        wal.append(b"a record")?;
        wal.commit()
    }

    #[test]
    #[cfg_attr(not(debug_assertions), ignore = "needs a build with debug assertions")]
    fn a_sync_fails_only_if_the_file_is_there() {
        let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
        assert!(commit(None).is_ok());
        assert!(commit(Some(folder.join("no-such-file"))).is_ok());
        let failed = commit(Some(folder.join("Cargo.toml")));
        assert!(matches!(failed, Err(Error::Disk { .. })), "{failed:?}");
    }
}
