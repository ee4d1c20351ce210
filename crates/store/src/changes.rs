//! The changes of a store, in the order of their revisions.
//!
//! They are in parts that copies have in common. So a copy of all of them costs little, and stays
//! as it is while changes are added to the store. All but the newest parts go to an archive, if
//! there is one.

mod part;

use std::borrow::Cow;
use std::sync::Arc;

pub(crate) use self::part::Part;
use crate::archive::Archive;
use crate::change::{Change, Revision};

/// The number of parts that stay in memory.
const RECENT: usize = 16;
/// The number of bytes that the newest changes of a server count as, which it keeps in memory.
/// Watches and comparisons with other replicas mostly read these.
pub const RECENT_BYTES: u64 = 1 << 20;

/// Changes, each with its revision.
#[derive(Clone, Debug)]
pub(crate) struct Changes {
    /// None is empty.
    parts: Vec<Part>,
    many: usize,
    /// The number of bytes from which on a part is full.
    part_bytes: u64,
    archive: Option<Arc<dyn Archive>>,
    /// The number of parts that were offered to the archive.
    offered: usize,
}

impl Default for Changes {
    fn default() -> Self {
        Self::new(None, RECENT_BYTES)
    }
}

impl PartialEq for Changes {
    /// The same changes may be in other parts.
    fn eq(&self, other: &Self) -> bool {
        self.many == other.many && self.iter().eq(other.iter())
    }
}

impl Eq for Changes {}

impl Changes {
    pub(crate) fn new(archive: Option<Arc<dyn Archive>>, recent_bytes: u64) -> Self {
        let part_bytes = recent_bytes / RECENT as u64;
        Self { parts: Vec::new(), many: 0, part_bytes, archive, offered: 0 }
    }

    /// No changes, with the same archive.
    pub(crate) fn emptied(&self) -> Self {
        Self::new(self.archive.clone(), self.part_bytes * RECENT as u64)
    }

    pub(crate) fn len(&self) -> usize {
        self.many
    }

    /// Adds a change after all others.
    pub(crate) fn push(&mut self, at: Revision, change: Change) {
        self.many += 1;
        match self.parts.last_mut() {
            Some(part) if part.bytes < self.part_bytes => part.push(at, change),
            _ => {
                let mut part = Part::new(at);
                part.push(at, change);
                self.parts.push(part);
                self.archive_old();
            }
        }
    }

    /// Offers all but the newest parts to the archive, each once.
    fn archive_old(&mut self) {
        let Some(archive) = &self.archive else { return };
        let old = self.parts.len().saturating_sub(RECENT);
        self.parts.iter_mut().take(old).skip(self.offered).for_each(|part| part.archive(archive));
        self.offered = old;
    }

    pub(crate) fn last(&self) -> Option<Revision> {
        self.parts.last()?.last()
    }

    /// The number of the part in which a change at a revision would be.
    fn part_of(&self, at: Revision) -> usize {
        self.parts.partition_point(|part| part.first <= at).saturating_sub(1)
    }

    pub(crate) fn get(&self, at: Revision) -> Option<Cow<'_, Change>> {
        self.parts.get(self.part_of(at))?.get(at)
    }

    /// True if the change at a revision removes its key.
    pub(crate) fn removes(&self, at: Revision) -> bool {
        self.parts.get(self.part_of(at)).is_some_and(|part| part.removes(at))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (Revision, Cow<'_, Change>)> {
        self.parts.iter().flat_map(|part| part.from(0))
    }

    /// The changes from a revision on.
    pub(crate) fn from(&self, from: Revision) -> impl Iterator<Item = (Revision, Cow<'_, Change>)> {
        self.parts[self.part_of(from)..].iter().flat_map(move |part| part.from(part.before(from)))
    }

    /// A part, by its number.
    pub(crate) fn part(&self, number: usize) -> Option<&Part> {
        self.parts.get(number)
    }

    /// Removes all changes from a revision on, and hands them out.
    pub(crate) fn cut(&mut self, from: Revision) -> Vec<Change> {
        let mut gone = Vec::new();
        while let Some(part) = self.parts.last_mut()
            && part.last().is_some_and(|last| last >= from)
        {
            gone.splice(..0, part.cut(from));
            self.parts.pop_if(|part| part.len() == 0);
        }
        self.many -= gone.len();
        self.offered = self.offered.min(self.parts.len().saturating_sub(1));
        gone
    }

    /// Removes the changes at these revisions, which are in order, and hands out how many bytes
    /// they counted as.
    pub(crate) fn remove(&mut self, mut gone: &[Revision]) -> u64 {
        let mut bytes = 0;
        self.offered = 0;
        for mut part in std::mem::take(&mut self.parts) {
            let own;
            (own, gone) = gone.split_at(gone.partition_point(|at| Some(*at) <= part.last()));
            if !own.is_empty() {
                let before = (part.len(), part.bytes);
                part.remove(own);
                self.many -= before.0 - part.len();
                bytes += before.1 - part.bytes;
            }
            match self.parts.last_mut() {
                _ if part.len() == 0 => {}
                // What is left of two fits into one.
                Some(before) if before.bytes + part.bytes <= self.part_bytes => {
                    part.from(0).for_each(|(at, change)| before.push(at, change.into_owned()));
                }
                _ => {
                    self.parts.push(part);
                    self.archive_old();
                }
            }
        }
        bytes
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn at(main: i64) -> Revision {
        Revision { main, sub: 0 }
    }

    fn change(main: i64) -> Change {
        Change { key: main.to_be_bytes().as_slice().into(), value: None }
    }

    fn borrowed<'m>((at, change): (&Revision, &'m Change)) -> (Revision, Cow<'m, Change>) {
        (*at, Cow::Borrowed(change))
    }

    /// Changes are added, cut off and removed; a map has the same at each time, and a copy that was
    /// taken before stays as it was.
    #[test]
    fn they_are_as_a_map_of_them() {
        let (mut changes, mut map) = (Changes::default(), BTreeMap::new());
        let mut next = 0;
        for round in 1..40_i64 {
            for _ in 0..97 * round % 1_300 {
                next += 1;
                changes.push(at(next), change(next));
                map.insert(at(next), change(next));
            }
            let (copy, then) = (changes.clone(), map.clone());
            let gone: Vec<Revision> =
                map.keys().filter(|one| one.main * 7 % round > round / 2).copied().collect();
            changes.remove(&gone);
            map.retain(|one, _| !gone.contains(one));
            let end = at(next - round * 11 % 700);
            let cut: Vec<Change> = map.split_off(&end).into_values().collect();
            assert_eq!(changes.cut(end), cut);
            assert!(changes.iter().eq(map.iter().map(borrowed)));
            assert_eq!(changes.len(), map.len());
            assert_eq!(changes.last(), map.keys().next_back().copied());
            assert!(copy.iter().eq(then.iter().map(borrowed)));
            for one in [0, next / 3, next / 2, next - 1, next, next + 1].map(at) {
                assert_eq!(changes.get(one).as_deref(), map.get(&one));
                let rest = map.range(one..).map(borrowed);
                assert!(changes.from(one).eq(rest), "from {one:?}");
            }
        }
    }
}
