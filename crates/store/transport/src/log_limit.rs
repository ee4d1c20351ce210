//! Limits the lines that connections write to the log, so that a peer cannot fill the disk.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use tokio::time::Instant;

/// The number of lines that are allowed from the start.
const BURST: u64 = 1_024;

/// Allows `BURST` lines, and one more for each minute.
#[derive(Debug)]
pub(crate) struct LogLimit {
    began: Instant,
    written: AtomicU64,
}

impl LogLimit {
    pub(crate) fn new() -> Self {
        Self { began: Instant::now(), written: AtomicU64::new(0) }
    }

    /// Returns whether one more line may be written, and counts it if so.
    pub(crate) fn allows(&self) -> bool {
        let limit = BURST + self.began.elapsed().as_secs() / 60;
        self.written.fetch_update(Relaxed, Relaxed, |it| (it < limit).then_some(it + 1)).is_ok()
    }
}
