//! Forgetting what was at earlier revisions.

use crate::error::Error;
use crate::history::History;
use crate::store::{Revision, Store};
use crate::value::Bytes;

impl Store {
    /// Forgets what was before a revision, which can still be read.
    ///
    /// # Errors
    /// If it is compacted so far already, or the revision has not come.
    pub fn compact(&mut self, revision: i64) -> Result<(), Error> {
        if revision <= self.compacted {
            return Err(Error::Compacted);
        }
        if revision > self.revision {
            return Err(Error::Future);
        }
        self.compacted = revision;
        let removed_then = |(key, history): (&Bytes, &History)| {
            let at = history.changes[..history.through(revision)].last()?;
            (at.main == revision && self.changes.removes(*at)).then(|| (at.sub, key.clone()))
        };
        self.removed = self.keys.iter().filter_map(removed_then).collect();
        self.removed.sort_unstable();
        let many = |history: &History| {
            history.through(revision) - usize::from(self.kept(history, revision).is_some())
        };
        let many: Vec<usize> = self.keys.values().map(many).collect();
        let mut gone: Vec<Revision> = Vec::new();
        for (history, many) in self.keys.values_mut().zip(many) {
            gone.extend(history.changes.drain(..many));
            history.changes.shrink_to(2 * history.changes.len());
        }
        gone.sort_unstable();
        self.bytes -= self.changes.remove(&gone);
        self.keys.retain(|_, history| !history.changes.is_empty());
        Ok(())
    }

    /// The change by which a key is there at a revision; `None` if it is not there.
    pub(crate) fn kept(&self, history: &History, revision: i64) -> Option<Revision> {
        let (before, after) = history.changes.split_at(history.through(revision));
        let is_there = |last: &Revision| match after.is_empty() {
            true => history.now.is_some(),
            false => !self.changes.removes(*last),
        };
        before.last().copied().filter(is_there)
    }
}
