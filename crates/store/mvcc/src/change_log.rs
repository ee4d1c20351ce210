//! The change log of the MVCC store: all retained puts and tombstones, with their values, in
//! revision order.
//!
//! The log consists of copy-on-write segments that clones share. All but the newest segments are
//! spilled to the file of values, if there is one (decisions 0039 and 0043).

mod segment;

use std::cmp::Ordering;
use std::ops::ControlFlow;
use std::sync::Arc;

use self::segment::KeyChangeMetadata;
pub(crate) use self::segment::{ChangeLogSegment, FNV_PRIME, SegmentReference};
use crate::change::{KeyChange, Revision};
use crate::persistent_btree::PersistentBTree;
use crate::value_file::ExtentAllocator;

/// The number of bytes of the newest changes that a server keeps in memory. Watchers mostly read
/// these.
pub const RECENT_BYTES: u64 = 8 << 20;
/// The size at which a segment of the change log is full, in bytes. A small in-memory budget
/// (`recent_bytes`) lowers it.
const SEGMENT_BYTES: u64 = 64 << 10;

/// All retained changes in revision order, stored as a tree of segments.
#[derive(Clone, Debug)]
pub(crate) struct ChangeLog {
    /// The segments, each keyed by the revision of the first change ever appended to it.
    segments: PersistentBTree<Revision, ChangeLogSegment>,
    pub(crate) file: Option<Arc<ExtentAllocator>>,
    recent_bytes: u64,
    /// The revision of the last compaction; -1 if there was none.
    pub(crate) compacted: i64,
    /// The cumulative size of all changes written to the change log, in bytes.
    written: u64,
    /// The cumulative size of the superseded versions and tombstones, which a compaction can free,
    /// in bytes.
    garbage: u64,
    /// The cumulative size of the changes freed up to the last compaction, in bytes.
    freed: u64,
}

impl Default for ChangeLog {
    fn default() -> Self {
        Self::new(None, RECENT_BYTES)
    }
}

fn probe(at: Revision) -> impl Fn(&Revision) -> Ordering {
    move |first| first.cmp(&at)
}

impl ChangeLog {
    pub(crate) fn new(file: Option<Arc<ExtentAllocator>>, recent_bytes: u64) -> Self {
        let (segments, written, garbage, freed) = Default::default();
        Self { segments, file, recent_bytes, compacted: -1, written, garbage, freed }
    }

    /// Returns an empty change log that spills old values to the same storage as this one.
    pub(crate) fn emptied(&self) -> Self {
        Self::new(self.file.clone(), self.recent_bytes)
    }

    /// Returns the logical size of the log in bytes. It does not depend on how much garbage has
    /// been collected.
    pub(crate) fn bytes(&self) -> u64 {
        self.written - self.freed
    }

    /// Appends puts and tombstones to the change log. Each is paired with the size in bytes of the
    /// version that it supersedes.
    pub(crate) fn extend<'c>(&mut self, changes: impl IntoIterator<Item = (KeyChange<'c>, u64)>) {
        let segment_bytes = SEGMENT_BYTES.min(self.recent_bytes / 16) as usize;
        let mut changes = changes.into_iter();
        while let Some(next) = changes.next() {
            let open = self.segments.last().filter(|(_, segment)| segment.has_room(segment_bytes));
            let (first, is_new) = open.map_or((next.0.at, true), |(first, _)| (*first, false));
            self.segments.edit(probe(first), |entry| {
                let (_, segment) =
                    entry.get_or_insert_with(|| (first, ChangeLogSegment::default()));
                for (change, superseded) in std::iter::once(next).chain(&mut changes) {
                    let own = if change.is_tombstone() { change.bytes() } else { 0 };
                    self.written += change.bytes();
                    self.garbage += superseded + own;
                    segment.push(&change, self.garbage);
                    if !segment.has_room(segment_bytes) {
                        break;
                    }
                }
            });
            if is_new {
                self.spill_old();
            }
        }
    }

    /// Appends a segment that is in `file` already, or returns `None` if that is damaged. `index`
    /// gets each retained change, and returns the size in bytes of the version that it supersedes.
    pub(crate) fn load(
        &mut self,
        reference: &SegmentReference,
        file: &Arc<ExtentAllocator>,
        mut index: impl FnMut(KeyChange<'_>) -> u64,
    ) -> Option<()> {
        let segment = reference.load(file, self.garbage, |change| {
            self.written += change.bytes();
            self.garbage += index(change) + if change.is_tombstone() { change.bytes() } else { 0 };
            self.garbage
        })?;
        let first = segment.slot(0).at();
        self.segments.edit(probe(first), |entry| *entry = Some((first, segment)));
        Some(())
    }

    /// Moves the oldest in-memory segments of the change log to the spill storage, until at most
    /// `recent_bytes` remain in memory or that storage is full.
    fn spill_old(&mut self) {
        while let Some(file) = &self.file
            && self.segments.summary().bytes > self.recent_bytes
            && let Some(&(first, _)) = self.segments.find(&|summary| summary.bytes > 0)
            && self.segments.edit(probe(first), |entry| {
                entry.as_mut().is_some_and(|(_, segment)| segment.spill(file))
            })
        {}
    }

    /// Passes the change at revision `at` to `read`. Panics if that change is not retained.
    pub(crate) fn read<R>(&self, at: Revision, read: impl FnOnce(KeyChange<'_>) -> R) -> R {
        let segment = self.segments.floor(&probe(at));
        let found = segment.and_then(|(_, segment)| Some((segment, segment.position(at)?)));
        let (segment, position) = found.expect("each version in the index is in the change log");
        read(segment.read(position..position + 1).change(position))
    }

    /// Returns the segments that hold the changes from `at` on, each with the position of its first
    /// such change.
    pub(crate) fn segments_from(
        &self,
        at: Revision,
    ) -> impl Iterator<Item = (&ChangeLogSegment, usize)> {
        let first = self.segments.floor(&probe(at)).map_or(at, |(first, _)| *first);
        self.segments
            .from(probe(first), |_| true)
            .map(move |(_, segment)| (segment, segment.count_before(at)))
    }

    /// Returns the metadata and encoded size of each retained change from revision `from` on,
    /// without reading any spilled values.
    pub(crate) fn slots(
        &self,
        from: Revision,
    ) -> impl Iterator<Item = (&KeyChangeMetadata, usize)> {
        let all = self
            .segments_from(from)
            .flat_map(|(segment, first)| segment.retained(first, self.compacted));
        all.map(|(_, slot, bytes)| (slot, bytes))
    }

    /// Visits the changes from revision `from` on, until `visit` breaks.
    pub(crate) fn scan<B>(
        &self,
        from: Revision,
        mut visit: impl FnMut(KeyChange<'_>) -> ControlFlow<B>,
    ) -> Option<B> {
        let scanned = self.segments_from(from).try_for_each(|(segment, first)| {
            let mut loaded = None;
            segment.retained(first, self.compacted).try_for_each(|(position, ..)| {
                visit(loaded.get_or_insert_with(|| segment.read_from(position)).change(position))
            })
        });
        scanned.break_value()
    }

    /// Records a compaction, in logarithmic time. The garbage is collected later.
    pub(crate) fn compact(&mut self, revision: i64) {
        let end = Revision::last(revision);
        let last = self.segments.floor(&probe(end)).and_then(|(_, segment)| {
            segment.count_before(end).checked_sub(1).map(|position| segment.slot(position).garbage)
        });
        // If the last change through that revision is gone, an earlier compaction has counted it.
        (self.compacted, self.freed) = (revision, self.freed.max(last.unwrap_or(0)));
    }

    /// Removes from the change log the put at revision `at`, which a compaction has made garbage.
    pub(crate) fn remove(&mut self, at: Revision) {
        let first = self.segments.floor(&probe(at)).map_or(at, |(first, _)| *first);
        let removed = self.segments.edit(probe(first), |entry| {
            let (_, segment) = entry.as_mut()?;
            segment.position(at).map(|position| segment.remove(position))
        });
        removed.expect("each version in the index is in the change log");
    }

    /// Returns whether a segment of the change log is mostly garbage or has compacted tombstones,
    /// and so waits for [`ChangeLog::rewrite`].
    pub(crate) fn has_garbage(&self) -> bool {
        self.segments.summary().oldest <= self.compacted
    }

    /// Rewrites or drops the first segment that is mostly garbage or has compacted tombstones.
    /// Returns its former size in bytes, or `None` if there is no such segment.
    pub(crate) fn rewrite(&mut self) -> Option<usize> {
        let (first, segment) = self.segments.find(&|summary| summary.oldest <= self.compacted)?;
        let (first, bytes, rewritten) =
            (*first, segment.bytes(), segment.rewritten(self.compacted));
        self.segments
            .edit(probe(first), |entry| *entry = rewritten.map(|segment| (first, segment)));
        self.spill_old();
        Some(bytes)
    }
}
