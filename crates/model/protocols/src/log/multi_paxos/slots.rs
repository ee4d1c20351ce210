//! A map from log slots to values, optimised for consecutive slots.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::fmt::{self, Debug};

use quorate_kernel::{Bits, Coded, DecodeError, Domain, Reader, Renamed, Renaming, Writer};

/// A map from slot numbers to values, with constant-time access to one run of consecutive slots.
/// Its representation does not depend on the order of insertion.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct SlotMap<T> {
    /// The log slot number of the first element of `dense`, the run of consecutive slots.
    first: u64,
    dense: VecDeque<T>,
    /// The log slots outside the consecutive run `dense`: before it, or after a gap. A distant slot
    /// takes no more memory than any other.
    sparse: BTreeMap<u64, T>,
}

impl<T> Default for SlotMap<T> {
    fn default() -> Self {
        Self { first: 1, dense: VecDeque::new(), sparse: BTreeMap::new() }
    }
}

impl<T: Debug> Debug for SlotMap<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_map().entries(self.range(0, u64::MAX)).finish()
    }
}

impl<T> SlotMap<T> {
    #[inline]
    fn dense_index(&self, number: u64) -> Option<usize> {
        usize::try_from(number.checked_sub(self.first)?).ok()
    }

    /// Returns the first slot number after `dense`, the run of consecutive log slots.
    fn dense_end(&self) -> u64 {
        self.first.saturating_add(self.dense.len() as u64)
    }

    /// Returns the value in slot `number`.
    #[inline]
    pub fn get(&self, number: u64) -> Option<&T> {
        let in_dense = self.dense_index(number).and_then(|dense_index| self.dense.get(dense_index));
        if in_dense.is_some() || self.sparse.is_empty() {
            return in_dense;
        }
        self.sparse.get(&number)
    }

    /// Returns the highest occupied slot.
    pub fn last(&self) -> Option<u64> {
        let dense =
            self.dense.len().checked_sub(1).map(|dense_index| self.first + dense_index as u64);
        dense.max(self.sparse.last_key_value().map(|(number, _)| *number))
    }

    /// Returns the occupied slots in `from..=through` with their values, in ascending order.
    pub fn range(&self, from: u64, through: u64) -> impl Iterator<Item = (u64, &T)> {
        let before = self.sparse.range(from.min(self.first)..self.first);
        let skip = usize::try_from(from.saturating_sub(self.first)).unwrap_or(usize::MAX);
        let dense = self.dense.iter().enumerate().skip(skip);
        let dense = dense.map(|(dense_index, value)| (self.first + dense_index as u64, value));
        let after = self.sparse.range(from.max(self.first)..);
        let before = before.map(|(number, value)| (*number, value));
        let after = after.map(|(number, value)| (*number, value));
        before.chain(dense).chain(after).take_while(move |(number, _)| *number <= through)
    }

    /// Stores a value in slot `number`, replacing any previous one.
    #[inline]
    pub(super) fn insert(&mut self, number: u64, value: T) {
        match self.dense_index(number) {
            Some(dense_index) if dense_index < self.dense.len() => self.dense[dense_index] = value,
            Some(dense_index) if dense_index == self.dense.len() => {
                self.dense.push_back(value);
                if !self.sparse.is_empty() {
                    self.extend_dense();
                }
            }
            _ => _ = self.sparse.insert(number, value),
        }
    }

    /// Removes all slots below `number`.
    pub(super) fn remove_before(&mut self, number: u64) {
        self.sparse = self.sparse.split_off(&number);
        match self.dense_index(number) {
            Some(dense_index) => _ = self.dense.drain(..dense_index.min(self.dense.len())),
            // `dense` starts after `number`. Move its elements to `sparse` before it is rebased.
            None => {
                let dense = core::mem::take(&mut self.dense);
                let dense = dense.into_iter().enumerate();
                self.sparse.extend(
                    dense.map(|(dense_index, value)| (self.first + dense_index as u64, value)),
                );
            }
        }
        self.first = number;
        self.extend_dense();
    }

    /// Moves the log slots that directly follow the consecutive run `dense` into it from the map
    /// `sparse`.
    fn extend_dense(&mut self) {
        while let Some(value) = self.sparse.remove(&self.dense_end()) {
            self.dense.push_back(value);
        }
    }

    fn values_mut(&mut self) -> impl Iterator<Item = &mut T> {
        let first = self.first;
        let (mut before, mut after) = (Vec::new(), Vec::new());
        for (number, value) in &mut self.sparse {
            if *number < first { before.push(value) } else { after.push(value) }
        }
        before.into_iter().chain(&mut self.dense).chain(after)
    }
}

impl<T: Coded> Coded for SlotMap<T> {
    fn encode(&self, to: &mut Writer<'_>) {
        self.first.encode(to);
        to.all(self.dense.iter());
        self.sparse.encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (first, dense, sparse): (u64, Vec<T>, _) = Coded::decode(from)?;
        let read = Self { first, dense: dense.into(), sparse };
        let next = read.first.checked_add(read.dense.len() as u64).ok_or(DecodeError)?;
        let between = read.sparse.range(read.first..=next).next().is_some();
        if between { Err(DecodeError) } else { Ok(read) }
    }
}

impl<T: Renamed> Renamed for SlotMap<T> {
    fn rename(&mut self, by: &Renaming) {
        self.dense.iter_mut().for_each(|value| value.rename(by));
        self.sparse.rename(by);
    }
}

impl<T: Bits> Bits for SlotMap<T> {
    fn bits(&self, domain: Domain) -> u32 {
        self.range(0, u64::MAX).map(|(_, value)| value.bits(domain)).sum()
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        let mut remaining = bit;
        for value in self.values_mut() {
            let width = value.bits(domain);
            if remaining < width {
                return value.flip(remaining, domain);
            }
            remaining -= width;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::format;
    use alloc::vec;

    /// Under a sequence of insertions and removals, `SlotMap` agrees with `BTreeMap`, and maps with
    /// equal contents are equal.
    #[test]
    fn slot_map_behaves_like_btree_map() {
        let numbers = [1, 2, 4, 3, 7, 5, 6, 9, 20, u64::MAX, 0, 8, u64::MAX - 1, 21];
        for keep in [0, 1, 3, 5, 10, 20, 22, u64::MAX] {
            let (mut slots, mut map) = (SlotMap::default(), BTreeMap::new());
            for (at, number) in numbers.into_iter().enumerate() {
                slots.insert(number, at);
                map.insert(number, at);
                if at == 9 {
                    slots.remove_before(keep);
                    map = map.split_off(&keep);
                }
                assert_eq!(format!("{slots:?}"), format!("{map:?}"));
                assert_eq!(slots.last(), map.last_key_value().map(|(last, _)| *last));
                for from in numbers {
                    assert_eq!(slots.get(from), map.get(&from));
                    let range = map.range(from..).map(|(number, value)| (*number, value));
                    assert!(slots.range(from, 20).eq(range.take_while(|(at, _)| *at <= 20)));
                }
            }
            let mut other = SlotMap::default();
            other.remove_before(keep);
            map.iter().rev().for_each(|(number, value)| other.insert(*number, *value));
            assert_eq!(slots, other);
        }
    }

    #[test]
    fn a_flip_hits_one_bit() {
        let mut slots = SlotMap::default();
        slots.remove_before(4);
        for number in [9u64, 4, 1, 5] {
            slots.insert(number, number as u16);
        }
        assert_eq!(slots.bits(Domain::BINARY), 64);
        for bit in [0, 16, 32, 48] {
            slots.flip(bit, Domain::BINARY);
        }
        let all: Vec<(u64, u16)> =
            slots.range(0, u64::MAX).map(|(at, value)| (at, *value)).collect();
        assert_eq!(all, vec![(1, 0), (4, 5), (5, 4), (9, 8)]);
    }
}
