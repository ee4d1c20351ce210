//! Classifies all error patterns of a code by their effect on the decoded data.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::ecc::{CorruptionOutcome, ErrorControlCode};

/// The error patterns that have the same number of flipped bits and the same effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ErrorPatternClass {
    /// The number of codeword bits that each error pattern of this class flips.
    pub flips: u32,
    /// The effect that each error pattern of this class has on the decoded data: none, a detected
    /// error or silent corruption.
    pub effect: CorruptionOutcome,
    /// The number of error patterns (sets of flipped codeword bits) in this class.
    pub patterns: u64,
    /// The lexicographically first pattern of the class, as codeword bit indices.
    pub example: Vec<u32>,
}

/// Returns the binomial coefficient. If an intermediate product overflows, it saturates, and the
/// result is too small.
fn binomial(all: u32, chosen: u32) -> u64 {
    let step = |ways: u64, at: u32| ways.saturating_mul(u64::from(all - at)) / u64::from(at + 1);
    if chosen > all { 0 } else { (0..chosen).fold(1, step) }
}

/// Returns the number of patterns of 1 to `max_flips` flipped bits in a codeword of `length` bits.
/// On overflow the result is too small, but it does not wrap around.
pub fn patterns(length: u32, max_flips: u32) -> u64 {
    (1..=max_flips).fold(0, |sum: u64, flips| sum.saturating_add(binomial(length, flips)))
}

impl ErrorControlCode {
    /// Classifies every pattern of 1 to `max_flips` flipped codeword bits by its effect on `width`
    /// bits of data, fewest flips first. [`patterns`] gives the number of patterns examined.
    pub fn effects(self, width: u32, max_flips: u32) -> Vec<ErrorPatternClass> {
        let length = self.length(width);
        let mut classes: BTreeMap<(u32, CorruptionOutcome), (u64, Vec<u32>)> = BTreeMap::new();
        for flips in 1..=max_flips.min(length) {
            let mut pattern: Vec<u32> = (0..flips).collect();
            loop {
                let effect = self.effect(width, &pattern);
                let known = classes.entry((flips, effect));
                known.or_insert_with(|| (0, pattern.clone())).0 += 1;
                if !next_combination(&mut pattern, length) {
                    break;
                }
            }
        }
        let class = |((flips, effect), (patterns, example))| ErrorPatternClass {
            flips,
            effect,
            patterns,
            example,
        };
        classes.into_iter().map(class).collect()
    }
}

/// Advances `pattern` to the next combination of the same size. Returns false after the last.
fn next_combination(pattern: &mut [u32], length: u32) -> bool {
    let count = pattern.len();
    let highest = |at: usize| length - (count - at) as u32;
    let Some(at) = (0..count).rev().find(|&at| pattern[at] < highest(at)) else { return false };
    pattern[at] += 1;
    for next in at + 1..count {
        pattern[next] = pattern[next - 1] + 1;
    }
    true
}
