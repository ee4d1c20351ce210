//! Random choices computed by hashing the seed with the purpose of each choice, so that removing
//! one fault leaves all other choices unchanged.

use std::hash::{BuildHasher, BuildHasherDefault, Hash};

/// The seed that determines all random choices of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Seed(pub(crate) u64);

/// A hasher that uses the mixing function of SplitMix64 (Steele, Lea, Flood 2014), with the same
/// results on every machine.
#[derive(Default)]
struct SplitMixHasher(u64);

impl std::hash::Hasher for SplitMixHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.write_u64((*byte).into()));
    }

    fn write_u64(&mut self, part: u64) {
        let mut x = (self.0 ^ part).wrapping_add(0x9e37_79b9_7f4a_7c15);
        x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        self.0 = x ^ (x >> 31);
    }

    fn write_usize(&mut self, part: usize) {
        self.write_u64(part as u64);
    }
}

impl Seed {
    /// Returns a number in `0..end`, or 0 if `end` is 0, determined by the seed and `purpose`.
    pub(crate) fn below(self, end: u64, purpose: impl Hash) -> u64 {
        self.hash(purpose) % end.max(1)
    }

    /// Returns true with probability `chance`, determined by the seed and `purpose`.
    pub(crate) fn chance(self, chance: f64, purpose: impl Hash) -> bool {
        (self.hash(purpose) >> 11) as f64 / (1_u64 << 53) as f64 <= chance && chance > 0.0
    }

    /// Returns a message delay in microseconds: usually up to about 1 ms, sometimes up to 50 ms, so
    /// that messages are reordered.
    pub(crate) fn delay(self, purpose: impl Hash) -> u64 {
        let slow = self.chance(0.1, ("slow", &purpose));
        let max = if slow { 50_000 } else { 1_000 };
        100 + self.below(max, ("delay", purpose))
    }

    fn hash(self, purpose: impl Hash) -> u64 {
        BuildHasherDefault::<SplitMixHasher>::default().hash_one((self.0, purpose))
    }
}
