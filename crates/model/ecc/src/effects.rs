//! The effects of every pattern of flipped bits.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::{Code, Effect};

/// The patterns of as many flipped bits that have the same effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Class {
    /// The number of bits that flip.
    pub flips: u32,
    /// The effect on the data.
    pub effect: Effect,
    /// The number of patterns.
    pub patterns: u64,
    /// The first of them, as bits of the codeword.
    pub example: Vec<u32>,
}

/// The number of ways to choose `chosen` of `all`; saturates.
fn choose(all: u32, chosen: u32) -> u64 {
    let step = |ways: u64, at: u32| ways.saturating_mul(u64::from(all - at)) / u64::from(at + 1);
    if chosen > all { 0 } else { (0..chosen).fold(1, step) }
}

/// The number of patterns of 1 to `most` flipped bits of a codeword; saturates.
pub fn patterns(length: u32, most: u32) -> u64 {
    (1..=most).fold(0, |sum: u64, flips| sum.saturating_add(choose(length, flips)))
}

impl Code {
    /// The effects on `width` bits of data for every pattern of 1 to `most` flipped bits of their
    /// codeword, fewest flips first. [`patterns`] says how many there are.
    pub fn effects(self, width: u32, most: u32) -> Vec<Class> {
        let length = self.length(width);
        let mut classes: BTreeMap<(u32, Effect), (u64, Vec<u32>)> = BTreeMap::new();
        for flips in 1..=most.min(length) {
            let mut pattern: Vec<u32> = (0..flips).collect();
            loop {
                let effect = self.effect(width, &pattern);
                let known = classes.entry((flips, effect));
                known.or_insert_with(|| (0, pattern.clone())).0 += 1;
                if !advance(&mut pattern, length) {
                    break;
                }
            }
        }
        let class =
            |((flips, effect), (patterns, example))| Class { flips, effect, patterns, example };
        classes.into_iter().map(class).collect()
    }
}

/// Turns a pattern into the next with as many bits; false after the last.
fn advance(pattern: &mut [u32], length: u32) -> bool {
    let count = pattern.len();
    let highest = |at: usize| length - (count - at) as u32;
    let Some(at) = (0..count).rev().find(|&at| pattern[at] < highest(at)) else { return false };
    pattern[at] += 1;
    for next in at + 1..count {
        pattern[next] = pattern[next - 1] + 1;
    }
    true
}
