//! Random numbers that are functions of the seed and of what they are for. If one fault is left
//! out, all others stay.

use std::hash::{BuildHasher, BuildHasherDefault, Hash};

/// The seed that decides all draws of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Seed(pub(crate) u64);

/// A hasher that mixes as SplitMix64 does (Steele, Lea, Flood 2014): the same on every machine.
#[derive(Default)]
struct Mix(u64);

impl std::hash::Hasher for Mix {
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
    /// A number below `end`, for this purpose.
    pub(crate) fn below(self, end: u64, what: impl Hash) -> u64 {
        self.hash(what) % end.max(1)
    }

    /// True with this chance, for this purpose.
    pub(crate) fn chance(self, chance: f64, what: impl Hash) -> bool {
        (self.hash(what) >> 11) as f64 / (1_u64 << 53) as f64 <= chance && chance > 0.0
    }

    /// The time that a message takes, in microseconds: mostly about a millisecond, sometimes much
    /// longer. So messages arrive out of order.
    pub(crate) fn delay(self, what: impl Hash) -> u64 {
        let slow = self.chance(0.1, ("slow", &what));
        let most = if slow { 50_000 } else { 1_000 };
        100 + self.below(most, ("delay", what))
    }

    fn hash(self, what: impl Hash) -> u64 {
        BuildHasherDefault::<Mix>::default().hash_one((self.0, what))
    }
}
