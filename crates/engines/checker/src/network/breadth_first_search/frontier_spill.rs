//! Spills frontier chunks to disk when memory is low, with one file for the current BFS layer and
//! one for the next. The files are unlinked, so nothing remains however the process ends.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::frontier::{FrontierChunk, ParentPointerLog};

/// A frontier chunk, in memory or spilled to disk.
#[derive(Debug)]
pub(crate) enum QueuedFrontierChunk {
    InMemory(FrontierChunk),
    OnDisk(SpilledChunk),
}

/// The location of a frontier chunk in a spill file. Its parent pointers stay in memory.
#[derive(Debug)]
pub(crate) struct SpilledChunk {
    log: ParentPointerLog,
    states: usize,
    at: u64,
    bytes: usize,
}

impl QueuedFrontierChunk {
    pub(crate) fn len(&self) -> usize {
        match self {
            Self::InMemory(chunk) => chunk.len(),
            Self::OnDisk(spilled) => spilled.states,
        }
    }

    /// Returns the approximate memory use of this frontier chunk in bytes. For a spilled chunk,
    /// only its parent pointers count.
    pub(crate) fn bytes(&self) -> u64 {
        match self {
            Self::InMemory(chunk) => chunk.bytes(),
            Self::OnDisk(spilled) => spilled.log.bytes(),
        }
    }

    pub(crate) fn into_log(self) -> ParentPointerLog {
        match self {
            Self::InMemory(chunk) => chunk.into_log(),
            Self::OnDisk(spilled) => spilled.log,
        }
    }
}

/// The BFS layer that a spilled chunk belongs to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SpillLayer {
    /// The BFS layer whose states are being expanded.
    Current,
    /// The BFS layer that is being filled with newly found states.
    Next,
}

#[derive(Debug, Default)]
struct SpillFile {
    file: Option<File>,
    end: u64,
}

/// The spill files of the current and the next BFS layer, created on first use.
#[derive(Debug)]
pub(crate) struct SpillFiles {
    folder: PathBuf,
    files: [Mutex<SpillFile>; 2],
    current: usize,
    written: AtomicU64,
}

impl SpillFiles {
    pub(crate) fn new(folder: PathBuf) -> Self {
        Self { folder, files: Default::default(), current: 0, written: AtomicU64::new(0) }
    }

    fn slot(&self, layer: SpillLayer) -> MutexGuard<'_, SpillFile> {
        let at = if layer == SpillLayer::Current { self.current } else { 1 - self.current };
        self.files[at].lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes the states of a chunk to disk. On failure, the chunk is returned in memory with the
    /// error.
    pub(crate) fn put(
        &self,
        chunk: FrontierChunk,
        layer: SpillLayer,
    ) -> (QueuedFrontierChunk, io::Result<()>) {
        let bytes = chunk.encode();
        let mut slot = self.slot(layer);
        match slot.append(&self.folder, &bytes) {
            Err(error) => (QueuedFrontierChunk::InMemory(chunk), Err(error)),
            Ok(at) => {
                self.written.fetch_add(bytes.len() as u64, Ordering::Relaxed);
                let (states, bytes) = (chunk.len(), bytes.len());
                (
                    QueuedFrontierChunk::OnDisk(SpilledChunk {
                        log: chunk.into_log(),
                        states,
                        at,
                        bytes,
                    }),
                    Ok(()),
                )
            }
        }
    }

    /// Reads back a spilled chunk of the current layer.
    pub(crate) fn get(&self, spilled: &SpilledChunk) -> io::Result<FrontierChunk> {
        self.read(spilled, SpillLayer::Current)
    }

    /// Returns the serialised states and the parent pointers of a frontier chunk, whether it is in
    /// memory or on disk.
    pub(crate) fn copy(
        &self,
        queued: &QueuedFrontierChunk,
        layer: SpillLayer,
    ) -> io::Result<(Vec<u8>, ParentPointerLog)> {
        match queued {
            QueuedFrontierChunk::InMemory(chunk) => Ok((chunk.encode(), chunk.log())),
            QueuedFrontierChunk::OnDisk(spilled) => {
                Ok((self.read(spilled, layer)?.pack().encode(), spilled.log.clone()))
            }
        }
    }

    fn read(&self, spilled: &SpilledChunk, layer: SpillLayer) -> io::Result<FrontierChunk> {
        let mut bytes = vec![0; spilled.bytes];
        {
            let mut slot = self.slot(layer);
            let file = slot.file.as_mut().ok_or(ErrorKind::NotFound)?;
            file.seek(SeekFrom::Start(spilled.at))?;
            file.read_exact(&mut bytes)?;
        }
        let chunk = FrontierChunk::decode(&bytes).filter(|chunk| chunk.len() == spilled.states);
        chunk.ok_or_else(|| ErrorKind::InvalidData.into())
    }

    /// Truncates the spill file of the current BFS layer, and makes the next layer's file current.
    pub(crate) fn advance_layer(&mut self) -> io::Result<()> {
        {
            let mut slot = self.slot(SpillLayer::Current);
            slot.end = 0;
            if let Some(file) = &slot.file {
                file.set_len(0)?;
            }
        }
        self.current = 1 - self.current;
        Ok(())
    }

    /// Adds the bytes spilled before a checkpoint to the total.
    pub(crate) fn add_written(&self, bytes: u64) {
        self.written.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Returns the total number of bytes of frontier states spilled to disk so far.
    pub(crate) fn written(&self) -> u64 {
        self.written.load(Ordering::Relaxed)
    }
}

impl SpillFile {
    fn append(&mut self, folder: &Path, bytes: &[u8]) -> io::Result<u64> {
        let file = match &mut self.file {
            Some(file) => file,
            none => none.insert(tempfile::tempfile_in(folder)?),
        };
        file.seek(SeekFrom::Start(self.end))?;
        file.write_all(bytes)?;
        let at = self.end;
        self.end += bytes.len() as u64;
        Ok(at)
    }
}

/// Returns the directory for spill files: `TMPDIR` if set, otherwise `/var/tmp` if it exists, since
/// `/tmp` may be in memory.
pub(crate) fn spill_directory() -> PathBuf {
    let large = Path::new("/var/tmp");
    match std::env::var_os("TMPDIR") {
        None if large.is_dir() => large.into(),
        _ => std::env::temp_dir(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chunk(first: u32) -> FrontierChunk {
        let mut chunk = FrontierChunk::new(3, first.is_multiple_of(20));
        chunk.push(&[first, 2, 3], 1 << 100 | 7, 0, 5);
        chunk.push(&[], 8, 4, 0);
        chunk.push(&[first], 9, 4, 300);
        chunk
    }

    #[test]
    fn spilled_chunks_round_trip() {
        let mut spill = SpillFiles::new(spill_directory());
        let put = |spill: &SpillFiles, first, layer| match spill.put(chunk(first), layer) {
            (QueuedFrontierChunk::OnDisk(spilled), Ok(())) => spilled,
            other => panic!("it is not on disk: {other:?}"),
        };
        let (now, later) = (put(&spill, 10, SpillLayer::Current), [20, 30]);
        let later = later.map(|first| put(&spill, first, SpillLayer::Next));
        let same = |back: &FrontierChunk, first| {
            let all = (0..back.len()).map(|index| back.get(index));
            let expected = chunk(first);
            assert!(all.eq((0..3).map(|index| expected.get(index))), "{back:?}");
        };
        same(&spill.get(&now).expect("it can be read"), 10);
        spill.advance_layer().expect("the file can be truncated");
        for (spilled, first) in later.iter().zip([20, 30]) {
            same(&spill.get(spilled).expect("it can be read"), first);
        }
        assert!(spill.written() > 0);
    }

    #[test]
    fn missing_directory_fails_and_keeps_the_chunk() {
        let spill = SpillFiles::new("/no/such/folder".into());
        let (queued, done) = spill.put(chunk(1), SpillLayer::Next);
        assert_eq!(done.map_err(|error| error.kind()), Err(ErrorKind::NotFound));
        assert!(matches!(queued, QueuedFrontierChunk::InMemory(chunk) if chunk.len() == 3));
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn full_disk_fails_and_keeps_the_chunk() {
        let spill = SpillFiles::new(spill_directory());
        let full = File::options().write(true).open("/dev/full").expect("there is such a device");
        spill.slot(SpillLayer::Next).file = Some(full);
        let (queued, done) = spill.put(chunk(1), SpillLayer::Next);
        assert_eq!(done.map_err(|error| error.kind()), Err(ErrorKind::StorageFull));
        assert!(matches!(queued, QueuedFrontierChunk::InMemory(chunk) if chunk.len() == 3));
    }
}
