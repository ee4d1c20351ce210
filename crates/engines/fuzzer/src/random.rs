//! Seeded random numbers, the same on every machine.

use quorate_kernel::Randomness;
use rand_core::{Rng, SeedableRng};
use rand_pcg::Pcg64Mcg;

/// A seeded source of random choices.
#[derive(Clone, Debug)]
pub struct Random(Pcg64Mcg);

impl Random {
    /// Creates the source for `seed`.
    pub fn new(seed: u64) -> Self {
        Self(Pcg64Mcg::seed_from_u64(seed))
    }

    /// Returns 64 random bits.
    pub fn bits(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a number in `0..bound`, or 0 if `bound` is 0.
    pub fn below(&mut self, bound: usize) -> usize {
        ((u128::from(self.bits()) * bound as u128) >> 64) as usize
    }

    /// Returns true with a probability of `eighths` / 8.
    pub fn chance(&mut self, eighths: u8) -> bool {
        eighths > 0 && self.bits() >> 61 < u64::from(eighths)
    }

    /// Returns true with a probability of `percent` / 100.
    pub fn percent(&mut self, percent: u8) -> bool {
        self.below(100) < percent.into()
    }

    /// Returns one of `options`, each as often as its weight says.
    ///
    /// # Panics
    /// If no weight is positive.
    pub fn weighted<T: Copy>(&mut self, options: &[(T, usize)]) -> T {
        let mut left = self.below(options.iter().map(|(_, weight)| weight).sum());
        let is_drawn =
            |(_, weight): &&(T, usize)| left.checked_sub(*weight).map(|rest| left = rest).is_none();
        options.iter().find(is_drawn).expect("some weight is positive").0
    }

    /// Returns one of `options`.
    ///
    /// # Panics
    /// If there is none.
    pub fn pick<T: Copy>(&mut self, options: &[T]) -> T {
        options[self.below(options.len())]
    }

    /// Puts `items` in a random order.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.below(last + 1));
        }
    }
}

impl Randomness for Random {
    fn choose(&mut self, options: u32) -> u32 {
        self.below(options as usize) as u32
    }

    fn common_coin(&mut self, _: u64) -> bool {
        self.chance(4)
    }
}
