//! Compaction: discards the history before a revision.
//!
//! A compaction takes effect immediately for all responses and for the store's size. The memory and
//! disk space of its garbage are freed later, incrementally; no response depends on how far that
//! has got.

use crate::error::Error;
use crate::store::Store;

/// The cost of garbage-collecting one version of a key, expressed as the number of bytes that take
/// as long to rewrite.
const VERSION_WORK: usize = 256;
/// The work budget of one call of [`Store::collect_garbage`], in bytes rewritten.
const STEP_WORK: usize = 64 << 10;

impl Store {
    /// Discards the history before `revision` and collects all garbage. `revision` itself stays
    /// readable.
    ///
    /// # Errors
    /// Fails if `revision` is already compacted or is in the future.
    pub fn compact(&mut self, revision: i64) -> Result<(), Error> {
        self.begin_compaction(revision)?;
        while self.collect_garbage() {}
        Ok(())
    }

    /// Compacts to `revision` in logarithmic time, leaving the garbage to
    /// [`Store::collect_garbage`].
    pub(crate) fn begin_compaction(&mut self, revision: i64) -> Result<(), Error> {
        if revision <= self.changes.compacted {
            return Err(Error::Compacted);
        }
        if revision > self.revision {
            return Err(Error::FutureRevision);
        }
        self.changes.compact(revision);
        Ok(())
    }

    /// Returns whether a compaction has left garbage that is not yet collected.
    pub fn has_garbage(&self) -> bool {
        self.index.superseded.has_garbage(self.changes.compacted) || self.changes.has_garbage()
    }

    /// Collects a bounded amount of garbage: a few hundred versions, or about one large value.
    /// Returns whether more remains.
    pub fn collect_garbage(&mut self) -> bool {
        let mut work = 0;
        while work < STEP_WORK
            && let Some(more) = self.collect_version().or_else(|| self.changes.rewrite())
        {
            work += more;
        }
        self.has_garbage()
    }

    /// Removes one compacted version and returns the cost of doing so, or `None` if there is none.
    pub(crate) fn collect_version(&mut self) -> Option<usize> {
        let (key, version) = self.index.superseded.pop_garbage(self.changes.compacted)?;
        self.index.drop_tombstone(&key, self.changes.compacted);
        if version.is_put() {
            self.changes.remove(version.at);
        }
        Some(VERSION_WORK)
    }

    /// Returns a copy whose change log has no compacted versions. This costs as much as collecting
    /// them.
    pub(crate) fn without_garbage(&self) -> Self {
        let mut copy = self.clone();
        while copy.collect_version().is_some() {}
        copy
    }
}
