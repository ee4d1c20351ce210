//! The visited set, as a sharded hash table of fingerprints (hash compaction): about 8.7 bytes per
//! state, or 18.4 with 128 bits.
//!
//! The first byte of a fingerprint selects a shard and is not stored. The other seven are stored in
//! a block of one cache line, so that most lookups read one line of memory.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::network::model::fingerprint::Fingerprint;

/// The number of shards of the visited set, chosen so that workers rarely contend for a lock.
const SHARDS: usize = 256;
/// The maximum number of fingerprints in one cache-line block of the visited set.
const SLOTS: usize = 9;
/// A shard grows by a fifth when more than this share of its slots is used.
const LOAD_FACTOR_MAX: (usize, usize) = (9, 10);
/// A 64-bit mask in which the lowest bit of each byte is set.
const ONES: u64 = u64::MAX / 255;

/// A cache line with up to nine 56-bit keys. Their low bytes are adjacent, so that they can be
/// compared in parallel.
#[derive(Clone, Copy, Default)]
#[repr(C, align(64))]
struct FingerprintBlock {
    high: [u32; SLOTS],
    middle: [u16; SLOTS],
    low: [u8; SLOTS],
    used: u8,
}

impl FingerprintBlock {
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

/// One shard of the visited set: a hash table of fingerprints with linear probing over cache-line
/// blocks.
#[derive(Clone)]
#[repr(align(64))]
struct VisitedSetShard {
    blocks: Vec<FingerprintBlock>,
    /// The upper 64 bits of the fingerprints in each block; empty for 64-bit fingerprints.
    high_words: Vec<[u64; SLOTS]>,
    used: usize,
}

fn shard_of(fingerprint: Fingerprint) -> usize {
    (fingerprint as u64 >> 56) as usize
}

/// Splits a fingerprint into its 56-bit key within the shard and its upper 64 bits.
fn split(fingerprint: Fingerprint) -> (u64, u64) {
    (fingerprint as u64 & u64::MAX >> 8, (fingerprint >> 64) as u64)
}

impl VisitedSetShard {
    fn new(blocks: usize, wide: bool) -> Self {
        let high_words = vec![[0; SLOTS]; if wide { blocks } else { 0 }];
        Self { blocks: vec![FingerprintBlock::default(); blocks], high_words, used: 0 }
    }

    fn bytes(&self) -> u64 {
        (size_of_val(&self.blocks[..]) + size_of_val(&self.high_words[..])) as u64
    }

    /// Returns the home block of a key. The mapping is monotonic, so that rehashing copies
    /// sequentially.
    #[inline]
    fn home(&self, key: u64) -> usize {
        (((key >> 24) * self.blocks.len() as u64) >> 32) as usize
    }

    #[inline]
    fn next_block(&self, block: usize) -> usize {
        if block + 1 == self.blocks.len() { 0 } else { block + 1 }
    }

    /// Returns the block into which a fingerprint would be inserted, or `None` if it is present. A
    /// shard is never full.
    #[inline(always)]
    fn vacancy(&self, (key, high_word): (u64, u64)) -> Option<usize> {
        let mut at = self.home(key);
        loop {
            let block = &self.blocks[at];
            if block
                .has(key, |slot| self.high_words.get(at).is_none_or(|all| all[slot] == high_word))
            {
                return None;
            }
            if usize::from(block.used) < SLOTS {
                return Some(at);
            }
            at = self.next_block(at);
        }
    }

    /// Writes a fingerprint into the first block from `at` on that has a free slot.
    #[inline(always)]
    fn put(&mut self, mut at: usize, (key, high_word): (u64, u64)) {
        while usize::from(self.blocks[at].used) >= SLOTS {
            at = self.next_block(at);
        }
        let block = &mut self.blocks[at];
        let slot = usize::from(block.used);
        block.high[slot] = (key >> 24) as u32;
        block.middle[slot] = (key >> 8) as u16;
        block.low[slot] = key as u8;
        block.used += 1;
        if let Some(high_words) = self.high_words.get_mut(at) {
            high_words[slot] = high_word;
        }
        self.used += 1;
    }

    /// Inserts a fingerprint and returns true if it is new. Adds any memory growth to `bytes`.
    #[inline(always)]
    fn insert(&mut self, fingerprint: Fingerprint, bytes: &AtomicU64) -> bool {
        let Some(at) = self.vacancy(split(fingerprint)) else { return false };
        self.put(at, split(fingerprint));
        if self.used * LOAD_FACTOR_MAX.1 > self.blocks.len() * SLOTS * LOAD_FACTOR_MAX.0 {
            self.grow(bytes);
        }
        true
    }

    /// Grows the shard, reusing its allocation while that has capacity. With a new allocation each
    /// time, the freed ones would be too small for any shard, and the process would hold several
    /// times the size of the set.
    #[inline(never)]
    fn grow(&mut self, bytes: &AtomicU64) {
        let (old, size) = (self.clone(), self.blocks.len() + self.blocks.len().div_ceil(5));
        self.used = 0;
        self.blocks.clear();
        self.blocks.resize(size, FingerprintBlock::default());
        if self.high_words.is_empty() {
            old.blocks.iter().for_each(|block| self.put_all(block));
        } else {
            self.high_words.resize(size, [0; SLOTS]);
            old.for_each(|key, high_word| self.put(self.home(key), (key, high_word)));
        }
        bytes.fetch_add(self.bytes() - old.bytes(), Ordering::Relaxed);
    }

    /// Inserts every key of the block `from` into this shard, like [`VisitedSetShard::put`] but
    /// without reassembling the keys.
    #[inline(always)]
    fn put_all(&mut self, from: &FingerprintBlock) {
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
            let high_words = self.high_words.get(at).unwrap_or(&[0; SLOTS]);
            for (slot, high_word) in high_words.iter().enumerate().take(block.used.into()) {
                take(block.key(slot), *high_word);
            }
        }
    }
}

/// A concurrent set of the fingerprints of visited states.
pub(crate) struct VisitedSet {
    shards: Vec<Mutex<VisitedSetShard>>,
    bytes: AtomicU64,
    wide: bool,
}

impl VisitedSet {
    pub(crate) fn new(wide: bool) -> Self {
        Self::with_capacity(wide, 0)
    }

    /// Creates an empty set with capacity for about `states` fingerprints.
    pub(crate) fn with_capacity(wide: bool, states: u64) -> Self {
        // Shards of different first sizes grow at different times, so that memory grows smoothly.
        let blocks = |at: usize| (5 + at % 16).max(states as usize / SHARDS * 2 / 15);
        let shards: Vec<VisitedSetShard> =
            (0..SHARDS).map(|at| VisitedSetShard::new(blocks(at), wide)).collect();
        let bytes = AtomicU64::new(shards.iter().map(VisitedSetShard::bytes).sum());
        Self { shards: shards.into_iter().map(Mutex::new).collect(), bytes, wide }
    }

    fn shard(&self, at: usize) -> MutexGuard<'_, VisitedSetShard> {
        self.shards[at].lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Inserts a fingerprint and returns true if it is new.
    pub(crate) fn insert(&self, fingerprint: Fingerprint) -> bool {
        self.shard(shard_of(fingerprint)).insert(fingerprint, &self.bytes)
    }

    /// Inserts a batch of fingerprints, and sets `is_new` for each that was neither in the set nor
    /// earlier in the batch.
    ///
    /// The table is far larger than any cache. So the batch is processed shard by shard, and the
    /// needed blocks are prefetched first, which overlaps the memory reads.
    pub(crate) fn insert_all(&self, fingerprints: &[Fingerprint], is_new: &mut Vec<bool>) {
        is_new.clear();
        is_new.resize(fingerprints.len(), false);
        let mut ends = [0u32; SHARDS];
        fingerprints.iter().for_each(|fingerprint| ends[shard_of(*fingerprint)] += 1);
        let mut sum = 0;
        for end in &mut ends {
            sum += std::mem::replace(end, sum);
        }
        let mut order = vec![0u32; fingerprints.len()];
        for (k, fingerprint) in fingerprints.iter().enumerate() {
            let end = &mut ends[shard_of(*fingerprint)];
            order[*end as usize] = k as u32;
            *end += 1;
        }
        // Each batch visits the shards in a different order, to avoid lock convoys.
        let shuffle = fingerprints.first().map_or(0, |fingerprint| shard_of(*fingerprint));
        for at in (0..SHARDS).map(|at| at ^ shuffle) {
            let begin = at.checked_sub(1).map_or(0, |before| ends[before]);
            let all = &order[begin as usize..ends[at] as usize];
            if all.is_empty() {
                continue;
            }
            let mut shard = self.shard(at);
            let touch = |sum, k: &u32| {
                let home = shard.home(split(fingerprints[*k as usize]).0);
                sum ^ shard.blocks[home].used ^ shard.blocks[shard.next_block(home)].used
            };
            std::hint::black_box(all.iter().fold(0, touch));
            for k in all {
                is_new[*k as usize] = shard.insert(fingerprints[*k as usize], &self.bytes);
            }
        }
    }

    #[cfg(test)]
    fn contains(&self, fingerprint: Fingerprint) -> bool {
        self.shard(shard_of(fingerprint)).vacancy(split(fingerprint)).is_none()
    }

    /// Returns the memory use of the visited set in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Returns the number of stored fingerprints.
    pub(crate) fn len(&self) -> u64 {
        (0..SHARDS).map(|at| self.shard(at).used as u64).sum()
    }

    /// Calls `take` with each stored fingerprint.
    pub(crate) fn for_each(&self, mut take: impl FnMut(Fingerprint)) {
        for at in 0..SHARDS {
            self.shard(at).for_each(|key, high_word| {
                take(
                    Fingerprint::from(high_word) << 64 | Fingerprint::from((at as u64) << 56 | key),
                );
            });
        }
    }

    /// Returns the mask of the fingerprint bits that are stored.
    pub(crate) fn mask(&self) -> Fingerprint {
        Fingerprint::MAX >> (128 - self.bits())
    }

    /// Returns the fingerprint width in bits: 64 or 128.
    pub(crate) fn bits(&self) -> u32 {
        if self.wide { 128 } else { 64 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::model::fingerprint::{StateComponent, component_hash};

    #[test]
    fn every_stored_bit_distinguishes_states() {
        for visited in [VisitedSet::new(false), VisitedSet::new(true)] {
            let bits = (0..visited.bits()).map(|bit| 1 << bit);
            let fingerprints: Vec<Fingerprint> = [0].into_iter().chain(bits).collect();
            let (mut is_new, mut stored) = (Vec::new(), Vec::new());
            visited.insert_all(&fingerprints.repeat(2), &mut is_new);
            assert_eq!(
                is_new,
                [vec![true; fingerprints.len()], vec![false; fingerprints.len()]].concat()
            );
            visited.for_each(|fingerprint| stored.push(fingerprint));
            stored.sort_unstable();
            assert_eq!(stored, fingerprints);
        }
    }

    #[test]
    fn contains_exactly_the_inserted_fingerprints() {
        for visited in [VisitedSet::new(false), VisitedSet::new(true)] {
            let count = 200_000u64;
            assert!(
                (0..count).all(|id| visited.insert(component_hash(StateComponent::LocalState, id))),
                "all are new"
            );
            assert!(
                (0..count)
                    .all(|id| visited.contains(component_hash(StateComponent::LocalState, id))),
                "all are there"
            );
            assert!(
                !visited.contains(component_hash(StateComponent::LocalState, count)),
                "and no others"
            );
            assert!(
                !(0..count)
                    .any(|id| visited.insert(component_hash(StateComponent::LocalState, id))),
                "none is new"
            );
            assert!(
                visited.insert(component_hash(StateComponent::Observations, 1)),
                "components hash differently"
            );
            let bytes = visited.bytes() as f64 / count as f64;
            let least = f64::from(visited.bits()) / 8.0;
            assert!((least..1.2 * least).contains(&bytes), "{bytes} bytes a state");
        }
    }
}
