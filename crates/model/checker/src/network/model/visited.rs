//! The set of visited states, as fingerprints: about 8.7 bytes a state, or 18.4 with 128 bits.
//!
//! The first byte of a fingerprint selects a shard and is not stored. The other seven stand in a
//! block of one cache line, so that most lookups read one line of memory.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::network::model::print::Fingerprint;

/// The number of shards: enough that two workers seldom meet.
const SHARDS: usize = 256;
/// The number of fingerprints in a block.
const SLOTS: usize = 9;
/// A shard grows by a fifth when this share of its slots is used.
const FULL: (usize, usize) = (9, 10);
/// The lowest bit of each byte of a word.
const ONES: u64 = u64::MAX / 255;

/// Up to nine keys of 56 bits. Their lowest bytes stand together, and are compared at once.
#[derive(Clone, Copy, Default)]
#[repr(C, align(64))]
struct Block {
    high: [u32; SLOTS],
    middle: [u16; SLOTS],
    low: [u8; SLOTS],
    used: u8,
}

impl Block {
    #[inline]
    fn key(&self, slot: usize) -> u64 {
        u64::from(self.high[slot]) << 24
            | u64::from(self.middle[slot]) << 8
            | u64::from(self.low[slot])
    }

    /// True if a slot has this key, and `fits` accepts that slot.
    #[inline(always)]
    fn has(&self, key: u64, fits: impl Fn(usize) -> bool) -> bool {
        let is_at = |slot| self.key(slot) == key && slot < usize::from(self.used) && fits(slot);
        let [eight @ .., ninth] = self.low;
        let differences = u64::from_le_bytes(eight) ^ (ONES * (key & 0xff));
        let mut candidates = differences.wrapping_sub(ONES) & !differences & ONES << 7;
        while candidates != 0 {
            if is_at(candidates.trailing_zeros() as usize / 8) {
                return true;
            }
            candidates &= candidates - 1;
        }
        ninth == key as u8 && is_at(8)
    }
}

/// A hash table in which a key stands in its home block, or in the next one that had room.
#[derive(Clone)]
#[repr(align(64))]
struct Shard {
    blocks: Vec<Block>,
    /// The upper halves of the fingerprints of each block; empty if they have 64 bits.
    halves: Vec<[u64; SLOTS]>,
    used: usize,
}

fn shard_of(print: Fingerprint) -> usize {
    (print as u64 >> 56) as usize
}

/// The key of a fingerprint within its shard, and its upper half.
fn split(print: Fingerprint) -> (u64, u64) {
    (print as u64 & u64::MAX >> 8, (print >> 64) as u64)
}

impl Shard {
    fn new(blocks: usize, wide: bool) -> Self {
        let halves = vec![[0; SLOTS]; if wide { blocks } else { 0 }];
        Self { blocks: vec![Block::default(); blocks], halves, used: 0 }
    }

    fn bytes(&self) -> u64 {
        (size_of_val(&self.blocks[..]) + size_of_val(&self.halves[..])) as u64
    }

    /// The home block of a key. Blocks are in the order of keys, so that growing copies in order.
    #[inline]
    fn home(&self, key: u64) -> usize {
        (((key >> 24) * self.blocks.len() as u64) >> 32) as usize
    }

    #[inline]
    fn after(&self, block: usize) -> usize {
        if block + 1 == self.blocks.len() { 0 } else { block + 1 }
    }

    /// The block into which a fingerprint would go; `None` if it is there. A shard is never full.
    #[inline(always)]
    fn vacancy(&self, (key, half): (u64, u64)) -> Option<usize> {
        let mut at = self.home(key);
        loop {
            let block = &self.blocks[at];
            if block.has(key, |slot| self.halves.get(at).is_none_or(|all| all[slot] == half)) {
                return None;
            }
            if usize::from(block.used) < SLOTS {
                return Some(at);
            }
            at = self.after(at);
        }
    }

    /// Writes a fingerprint into the first block from this one on that has room.
    #[inline(always)]
    fn put(&mut self, mut at: usize, (key, half): (u64, u64)) {
        while usize::from(self.blocks[at].used) >= SLOTS {
            at = self.after(at);
        }
        let block = &mut self.blocks[at];
        let slot = usize::from(block.used);
        block.high[slot] = (key >> 24) as u32;
        block.middle[slot] = (key >> 8) as u16;
        block.low[slot] = key as u8;
        block.used += 1;
        if let Some(halves) = self.halves.get_mut(at) {
            halves[slot] = half;
        }
        self.used += 1;
    }

    /// Enters a fingerprint; true if it is new. Memory that this takes is added to `bytes`.
    #[inline(always)]
    fn insert(&mut self, print: Fingerprint, bytes: &AtomicU64) -> bool {
        let Some(at) = self.vacancy(split(print)) else { return false };
        self.put(at, split(print));
        if self.used * FULL.1 > self.blocks.len() * SLOTS * FULL.0 {
            self.grow(bytes);
        }
        true
    }

    /// Grows in its own allocation as long as that has room. With a new one each time, the old ones
    /// would be too small for any shard, and the process would hold several times the set.
    #[inline(never)]
    fn grow(&mut self, bytes: &AtomicU64) {
        let (old, size) = (self.clone(), self.blocks.len() + self.blocks.len().div_ceil(5));
        self.used = 0;
        self.blocks.clear();
        self.blocks.resize(size, Block::default());
        if self.halves.is_empty() {
            old.blocks.iter().for_each(|block| self.put_all(block));
        } else {
            self.halves.resize(size, [0; SLOTS]);
            old.for_each(|key, half| self.put(self.home(key), (key, half)));
        }
        bytes.fetch_add(self.bytes() - old.bytes(), Ordering::Relaxed);
    }

    /// Does what [`Shard::put`] does for each key of a block, without putting the keys together.
    #[inline(always)]
    fn put_all(&mut self, from: &Block) {
        let (blocks, count) = (&mut self.blocks[..], usize::from(from.used).min(SLOTS));
        for old in 0..count {
            let mut at = ((u64::from(from.high[old]) * blocks.len() as u64) >> 32) as usize;
            while usize::from(blocks[at].used) >= SLOTS {
                at = if at + 1 == blocks.len() { 0 } else { at + 1 };
            }
            let (new, block) = (usize::from(blocks[at].used), &mut blocks[at]);
            block.high[new] = from.high[old];
            block.middle[new] = from.middle[old];
            block.low[new] = from.low[old];
            block.used += 1;
        }
        self.used += count;
    }

    #[inline(always)]
    fn for_each(&self, mut take: impl FnMut(u64, u64)) {
        for (at, block) in self.blocks.iter().enumerate() {
            let halves = self.halves.get(at).unwrap_or(&[0; SLOTS]);
            for (slot, half) in halves.iter().enumerate().take(block.used.into()) {
                take(block.key(slot), *half);
            }
        }
    }
}

/// The set of visited states, which several workers fill.
pub(crate) struct Visited {
    shards: Vec<Mutex<Shard>>,
    bytes: AtomicU64,
    wide: bool,
}

impl Visited {
    pub(crate) fn new(wide: bool) -> Self {
        Self::with_capacity(wide, 0)
    }

    /// An empty set with room for about so many states.
    pub(crate) fn with_capacity(wide: bool, states: u64) -> Self {
        // Shards of different first sizes grow at different times, so that memory grows smoothly.
        let blocks = |at: usize| (5 + at % 16).max(states as usize / SHARDS * 2 / 15);
        let shards: Vec<Shard> = (0..SHARDS).map(|at| Shard::new(blocks(at), wide)).collect();
        let bytes = AtomicU64::new(shards.iter().map(Shard::bytes).sum());
        Self { shards: shards.into_iter().map(Mutex::new).collect(), bytes, wide }
    }

    fn shard(&self, at: usize) -> MutexGuard<'_, Shard> {
        self.shards[at].lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Enters a state; true if it is new.
    pub(crate) fn insert(&self, print: Fingerprint) -> bool {
        self.shard(shard_of(print)).insert(print, &self.bytes)
    }

    /// Enters states; `fresh` says which were not there, nor among those before.
    ///
    /// The table is far larger than any cache. So it is gone through shard by shard, and all blocks
    /// in a shard are read before any is searched: the memory answers several reads at once.
    pub(crate) fn insert_all(&self, prints: &[Fingerprint], fresh: &mut Vec<bool>) {
        fresh.clear();
        fresh.resize(prints.len(), false);
        let mut ends = [0u32; SHARDS];
        prints.iter().for_each(|print| ends[shard_of(*print)] += 1);
        let mut sum = 0;
        for end in &mut ends {
            sum += std::mem::replace(end, sum);
        }
        let mut order = vec![0u32; prints.len()];
        for (k, print) in prints.iter().enumerate() {
            let end = &mut ends[shard_of(*print)];
            order[*end as usize] = k as u32;
            *end += 1;
        }
        // Each batch takes the shards in an order of its own, so that no worker follows another.
        let shuffle = prints.first().map_or(0, |print| shard_of(*print));
        for at in (0..SHARDS).map(|at| at ^ shuffle) {
            let begin = at.checked_sub(1).map_or(0, |before| ends[before]);
            let all = &order[begin as usize..ends[at] as usize];
            if all.is_empty() {
                continue;
            }
            let mut shard = self.shard(at);
            let touch = |sum, k: &u32| {
                let home = shard.home(split(prints[*k as usize]).0);
                sum ^ shard.blocks[home].used ^ shard.blocks[shard.after(home)].used
            };
            std::hint::black_box(all.iter().fold(0, touch));
            for k in all {
                fresh[*k as usize] = shard.insert(prints[*k as usize], &self.bytes);
            }
        }
    }

    /// True if a state was entered.
    #[cfg(test)]
    fn contains(&self, print: Fingerprint) -> bool {
        self.shard(shard_of(print)).vacancy(split(print)).is_none()
    }

    /// The number of bytes that the set takes.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// The number of states that were entered.
    pub(crate) fn len(&self) -> u64 {
        (0..SHARDS).map(|at| self.shard(at).used as u64).sum()
    }

    /// Hands out the fingerprint of each state that was entered.
    pub(crate) fn for_each(&self, mut take: impl FnMut(Fingerprint)) {
        for at in 0..SHARDS {
            self.shard(at).for_each(|key, half| {
                take(Fingerprint::from(half) << 64 | Fingerprint::from((at as u64) << 56 | key));
            });
        }
    }

    /// The bits of a fingerprint that are kept.
    pub(crate) fn mask(&self) -> Fingerprint {
        Fingerprint::MAX >> (128 - self.bits())
    }

    /// The number of these bits.
    pub(crate) fn bits(&self) -> u32 {
        if self.wide { 128 } else { 64 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::model::print::{Part, mix};

    #[test]
    fn every_bit_that_is_kept_tells_states_apart() {
        for visited in [Visited::new(false), Visited::new(true)] {
            let bits = (0..visited.bits()).map(|bit| 1 << bit);
            let prints: Vec<Fingerprint> = [0].into_iter().chain(bits).collect();
            let (mut fresh, mut kept) = (Vec::new(), Vec::new());
            visited.insert_all(&prints.repeat(2), &mut fresh);
            assert_eq!(fresh, [vec![true; prints.len()], vec![false; prints.len()]].concat());
            visited.for_each(|print| kept.push(print));
            kept.sort_unstable();
            assert_eq!(kept, prints);
        }
    }

    #[test]
    fn what_was_entered_is_found_and_nothing_else() {
        for visited in [Visited::new(false), Visited::new(true)] {
            let count = 200_000u64;
            assert!((0..count).all(|id| visited.insert(mix(Part::LocalState, id))), "all are new");
            assert!(
                (0..count).all(|id| visited.contains(mix(Part::LocalState, id))),
                "all are there"
            );
            assert!(!visited.contains(mix(Part::LocalState, count)), "and no others");
            assert!(!(0..count).any(|id| visited.insert(mix(Part::LocalState, id))), "none is new");
            assert!(visited.insert(mix(Part::Ledger, 1)), "another part is another print");
            let bytes = visited.bytes() as f64 / count as f64;
            let least = f64::from(visited.bits()) / 8.0;
            assert!((least..1.2 * least).contains(&bytes), "{bytes} bytes a state");
        }
    }
}
