//! A small file that names the last committed entry, and is never synced.
//!
//! The log gets the commit index only a heartbeat later, because a sync for each commit would be
//! slow. A member that is killed meanwhile, and restarts without its peers, would serve an older
//! revision than before. This file closes that gap for everything but a power cut.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use quorate_problems::LogPosition;
use quorate_wal::private_files;

/// The name of the file, in the folder of the log.
pub(crate) const COMMIT_HINT_FILE: &str = "commit";

/// The open file. It has the index and the term of the entry twice, so that damage shows.
#[derive(Debug)]
pub(crate) struct CommitHint {
    file: File,
    position: Option<LogPosition>,
}

impl CommitHint {
    /// Opens or creates the file. Any content that is not valid counts as no hint.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let file = private_files::writing().read(true).open(path)?;
        let mut words = [[0; 8]; 4];
        let is_whole = file.read_exact_at(words.as_flattened_mut(), 0).is_ok();
        let [index, term, index_copy, term_copy] = words.map(u64::from_le_bytes);
        let term = u32::try_from(term)
            .ok()
            .filter(|_| is_whole && (index, term) == (index_copy, term_copy));
        Ok(Self { file, position: term.map(|term| LogPosition { index, term }) })
    }

    pub(crate) fn position(&self) -> Option<LogPosition> {
        self.position
    }

    /// Replaces the hint. A failure is ignored, because an older hint is still true.
    pub(crate) fn write(&mut self, committed: LogPosition) {
        if self.position.replace(committed) != Some(committed) {
            let words = [[committed.index, committed.term.into()].map(u64::to_le_bytes); 2];
            let _ = self.file.write_all_at(words.as_flattened().as_flattened(), 0);
        }
    }
}
