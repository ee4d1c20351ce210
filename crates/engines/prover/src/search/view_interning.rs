//! Interns views. A view after a round is a row of ids of views from the previous round.

use std::hash::{Hash, Hasher};

use hashbrown::HashTable;
use rustc_hash::FxHasher;

use super::adversary::{NONE, Reception};
use super::limits::SearchStopped;

/// An interner for fixed-width rows of integers.
pub(crate) struct RowInterner {
    width: usize,
    cells: Vec<u32>,
    table: HashTable<u32>,
}

fn hash(row: &[u32]) -> u64 {
    let mut hasher = FxHasher::default();
    row.hash(&mut hasher);
    hasher.finish()
}

impl RowInterner {
    pub(crate) fn new(width: usize) -> Self {
        Self { width, cells: Vec::new(), table: HashTable::new() }
    }

    pub(crate) fn len(&self) -> usize {
        self.cells.len() / self.width
    }

    pub(crate) fn get(&self, at: u32) -> &[u32] {
        &self.cells[at as usize * self.width..][..self.width]
    }

    /// Returns the id of a row, if it has been interned.
    pub(crate) fn find(&self, row: &[u32]) -> Option<u32> {
        self.table.find(hash(row), |known| self.get(*known) == row).copied()
    }

    /// Interns a row. Returns its id and whether it is new.
    pub(crate) fn intern(&mut self, row: &[u32]) -> Result<(u32, bool), SearchStopped> {
        let (cells, width) = (&self.cells, self.width);
        let at = |number: u32| &cells[number as usize * width..][..width];
        let hashed = hash(row);
        if let Some(known) = self.table.find(hashed, |known| at(*known) == row) {
            return Ok((*known, false));
        }
        let number = u32::try_from(self.len()).ok().filter(|number| *number < NONE);
        let number = number.ok_or(SearchStopped::Size)?;
        self.table.insert_unique(hashed, number, |known| hash(at(*known)));
        self.cells.extend_from_slice(row);
        Ok((number, true))
    }

    pub(crate) fn bytes(&self) -> usize {
        self.cells.capacity() * 4 + self.table.allocation_size()
    }
}

/// Whether views record the identities of processes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ViewAnonymity {
    /// Views record their owner and the sender of each message.
    Named,
    /// Views record only the owner's previous view and the multiset of views received from the
    /// others.
    Anonymous,
}

impl ViewAnonymity {
    /// Returns the number of integers in the encoding of one view, for `n` processes.
    pub(crate) fn width(self, n: usize) -> usize {
        if self == Self::Named { n + 1 } else { n }
    }

    /// Returns the id of the round-0 view of `p`.
    pub(crate) fn initial_view(self, p: usize, input: u8) -> u32 {
        let own = if self == Self::Named { 2 * p as u32 } else { 0 };
        own + u32::from(input)
    }

    /// Writes the next view of `p` to `view`, given the messages that it receives and all previous
    /// views. A named view is the owner followed by one entry per sender. An anonymous view is its
    /// own previous view followed by the sorted received views.
    pub(crate) fn view(self, p: usize, heard: Reception, before: &[u32], view: &mut Vec<u32>) {
        view.clear();
        // The Byzantine process has no view of its own, so its claim fills its slot.
        let from = |q: usize| match before[q] {
            _ if heard.from & (1 << q) == 0 => NONE,
            NONE => heard.claim,
            seen => seen,
        };
        match self {
            Self::Named => {
                view.push(p as u32);
                view.extend((0..before.len()).map(from));
            }
            Self::Anonymous => {
                view.push(before[p]);
                view.extend((0..before.len()).filter(|q| *q != p).map(from));
                view[1..].sort_unstable();
            }
        }
    }
}
