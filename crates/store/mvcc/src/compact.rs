//! Compaction: forgetting what was at earlier revisions.
//!
//! A compaction takes effect at once, for every answer and for the size of the store. The memory
//! and the disk of its garbage are freed later, at any pace: no answer depends on that.

use crate::error::Error;
use crate::store::Store;

/// The work of removing one version, in bytes that take as long to rewrite.
const VERSION_WORK: usize = 256;
/// The work of one call of [`Store::collect_garbage`].
const STEP_WORK: usize = 64 << 10;

impl Store {
    /// Forgets what was before a revision, which can still be read, and collects the garbage.
    ///
    /// # Errors
    /// If it is compacted so far already, or the revision has not come.
    pub fn compact(&mut self, revision: i64) -> Result<(), Error> {
        self.begin_compaction(revision)?;
        while self.collect_garbage() {}
        Ok(())
    }

    /// The same in logarithmic time. The garbage is left to [`Store::collect_garbage`].
    pub(crate) fn begin_compaction(&mut self, revision: i64) -> Result<(), Error> {
        if revision <= self.changes.compacted {
            return Err(Error::Compacted);
        }
        if revision > self.revision {
            return Err(Error::Future);
        }
        self.changes.compact(revision);
        self.removed = Default::default();
        Ok(())
    }

    /// True if a compaction has left garbage that is not collected.
    pub fn has_garbage(&self) -> bool {
        self.index.past.has_garbage(self.changes.compacted) || self.changes.has_garbage()
    }

    /// Collects some garbage: a few hundred versions, or about one value if that is large. True if
    /// more is left.
    pub fn collect_garbage(&mut self) -> bool {
        let mut work = 0;
        while work < STEP_WORK
            && let Some(more) = self.collect_version().or_else(|| self.changes.rewrite())
        {
            work += more;
        }
        self.has_garbage()
    }

    /// Removes one version that is garbage, and returns the work; `None` if there is none.
    pub(crate) fn collect_version(&mut self) -> Option<usize> {
        let (key, version) = self.index.past.pop_garbage(self.changes.compacted)?;
        self.index.drop_tombstone(&key, self.changes.compacted);
        if version.is_put() {
            self.changes.remove(version.at);
        }
        Some(VERSION_WORK)
    }

    /// A copy whose change log has no garbage. That takes as long as collecting it.
    pub(crate) fn without_garbage(&self) -> Self {
        let mut copy = self.clone();
        while copy.collect_version().is_some() {}
        copy
    }
}
