//! The change log: all changes that are kept, with their values, in the order of their revisions.
//!
//! They are in parts that copies have in common. All but the newest parts go to an archive, if
//! there is one (decisions 0039 and 0043).

mod part;

use std::cmp::Ordering;
use std::ops::ControlFlow;
use std::sync::Arc;

use self::part::{Part, Slot};
use crate::archive::Archive;
use crate::change::{Change, Revision};
use crate::tree::Tree;

/// The number of bytes of the newest changes that a server keeps in memory. Watches mostly read
/// these.
pub const RECENT_BYTES: u64 = 8 << 20;
/// The number of bytes from which on a part is full, unless few are to stay in memory.
const PART_BYTES: u64 = 64 << 10;

/// The change log.
#[derive(Clone, Debug)]
pub(crate) struct Changes {
    /// Each part under the revision of the first change that it ever had.
    parts: Tree<Revision, Part>,
    archive: Option<Arc<dyn Archive>>,
    recent_bytes: u64,
    /// The revision of the last compaction; -1 if there was none.
    pub(crate) compacted: i64,
    /// The bytes that all changes so far count as, those of them that some compaction would free,
    /// and those that the last one has freed.
    written: u64,
    garbage: u64,
    freed: u64,
}

impl Default for Changes {
    fn default() -> Self {
        Self::new(None, RECENT_BYTES)
    }
}

fn probe(at: Revision) -> impl Fn(&Revision) -> Ordering {
    move |first| first.cmp(&at)
}

impl Changes {
    pub(crate) fn new(archive: Option<Arc<dyn Archive>>, recent_bytes: u64) -> Self {
        let (parts, written, garbage, freed) = Default::default();
        Self { parts, archive, recent_bytes, compacted: -1, written, garbage, freed }
    }

    /// No changes, with the same archive.
    pub(crate) fn emptied(&self) -> Self {
        Self::new(self.archive.clone(), self.recent_bytes)
    }

    /// The number of bytes that the changes count as. It does not depend on how much of the garbage
    /// has been collected.
    pub(crate) fn bytes(&self) -> u64 {
        self.written - self.freed
    }

    /// Adds changes after all others. Each supersedes one that counts as so many bytes.
    pub(crate) fn extend<'c>(&mut self, changes: impl IntoIterator<Item = (Change<'c>, u64)>) {
        let part_bytes = PART_BYTES.min(self.recent_bytes / 16) as usize;
        let mut changes = changes.into_iter();
        while let Some(next) = changes.next() {
            let open = self.parts.last().filter(|(_, part)| part.has_room(part_bytes));
            let (first, is_new) = open.map_or((next.0.at, true), |(first, _)| (*first, false));
            self.parts.edit(probe(first), |entry| {
                let (_, part) = entry.get_or_insert_with(|| (first, Part::default()));
                for (change, superseded) in std::iter::once(next).chain(&mut changes) {
                    let own = if change.is_tombstone() { change.bytes() } else { 0 };
                    self.written += change.bytes();
                    self.garbage += superseded + own;
                    part.push(&change, self.garbage);
                    if !part.has_room(part_bytes) {
                        break;
                    }
                }
            });
            if is_new {
                self.archive_old();
            }
        }
    }

    /// Moves the oldest parts in memory to the archive, while there are too many and it has room.
    fn archive_old(&mut self) {
        while let Some(archive) = &self.archive
            && self.parts.summary().bytes > self.recent_bytes
            && let Some(&(first, _)) = self.parts.find(&|summary| summary.bytes > 0)
            && self.parts.edit(probe(first), |entry| {
                entry.as_mut().is_some_and(|(_, part)| part.archive(archive))
            })
        {}
    }

    /// Reads the change at a revision, which must be kept.
    pub(crate) fn read<R>(&self, at: Revision, read: impl FnOnce(Change<'_>) -> R) -> R {
        let part = self.parts.floor(&probe(at));
        let found = part.and_then(|(_, part)| Some((part, part.position(at)?)));
        let (part, position) = found.expect("each version in the index is in the change log");
        read(part.read(position..position + 1).change(position))
    }

    /// The parts with the changes from a revision on, each with the position of the first.
    fn parts_from(&self, at: Revision) -> impl Iterator<Item = (&Part, usize)> {
        let first = self.parts.floor(&probe(at)).map_or(at, |(first, _)| *first);
        self.parts.from(probe(first), |_| true).map(move |(_, part)| (part, part.before(at)))
    }

    /// The changes from a revision on, each with its size when written. The archive is not read.
    pub(crate) fn slots(&self, from: Revision) -> impl Iterator<Item = (&Slot, usize)> {
        let all = self.parts_from(from).flat_map(|(part, first)| part.kept(first, self.compacted));
        all.map(|(_, slot, bytes)| (slot, bytes))
    }

    /// Visits the changes from a revision on, until `visit` breaks off.
    pub(crate) fn scan<B>(
        &self,
        from: Revision,
        mut visit: impl FnMut(Change<'_>) -> ControlFlow<B>,
    ) -> Option<B> {
        let scanned = self.parts_from(from).try_for_each(|(part, first)| {
            let mut loaded = None;
            part.kept(first, self.compacted).try_for_each(|(position, ..)| {
                visit(loaded.get_or_insert_with(|| part.read_from(position)).change(position))
            })
        });
        scanned.break_value()
    }

    /// Notes a compaction. That takes logarithmic time: the garbage is collected later.
    pub(crate) fn compact(&mut self, revision: i64) {
        let end = Revision::last(revision);
        let last = self.parts.floor(&probe(end)).and_then(|(_, part)| {
            part.before(end).checked_sub(1).map(|position| part.slot(position).garbage)
        });
        // If the last change through that revision is gone, an earlier compaction has counted it.
        (self.compacted, self.freed) = (revision, self.freed.max(last.unwrap_or(0)));
    }

    /// Removes a put that was superseded before the compaction.
    pub(crate) fn remove(&mut self, at: Revision) {
        let first = self.parts.floor(&probe(at)).map_or(at, |(first, _)| *first);
        let removed = self.parts.edit(probe(first), |entry| {
            let (_, part) = entry.as_mut()?;
            part.position(at).map(|position| part.remove(position))
        });
        removed.expect("each version in the index is in the change log");
    }

    /// True if [`Changes::rewrite`] has something to do.
    pub(crate) fn has_garbage(&self) -> bool {
        self.parts.summary().oldest <= self.compacted
    }

    /// Rewrites or drops the first part that is mostly garbage, or has compacted tombstones.
    /// Returns the number of bytes that it had; `None` if there is no such part.
    pub(crate) fn rewrite(&mut self) -> Option<usize> {
        let (first, part) = self.parts.find(&|summary| summary.oldest <= self.compacted)?;
        let (first, bytes, rewritten) = (*first, part.bytes(), part.rewritten(self.compacted));
        self.parts.edit(probe(first), |entry| *entry = rewritten.map(|part| (first, part)));
        self.archive_old();
        Some(bytes)
    }
}
