//! Draws units by weight, and seeds for them.

use std::collections::BTreeMap;

use fastrand::Rng;

use super::units::Unit;

/// Seeds are below this number, so that a test can add to a seed, and stay within 31 bits.
pub(super) const SEED_LIMIT: u32 = 1_000_000_000;

pub(super) fn new_seed() -> u32 {
    fastrand::u32(..SEED_LIMIT)
}

/// Returns the probability with which each of these units is drawn.
///
/// The units that come from the same matrix share its weight. Otherwise, dividing a test into more
/// parts would take time away from all other tests.
pub(super) fn probabilities(units: &[&Unit]) -> Vec<f64> {
    let mut parts_by_entry: BTreeMap<usize, f64> = BTreeMap::new();
    for unit in units {
        *parts_by_entry.entry(unit.entry).or_default() += 1.0;
    }

    let weights = units.iter().map(|unit| unit.weight / parts_by_entry[&unit.entry]);
    let total: f64 = weights.clone().sum();
    weights.map(|weight| weight / total).collect()
}

/// An endless sequence of units with seeds, which depends only on the units and on its seed.
pub(super) struct Draw<'a> {
    /// Never empty.
    units: &'a [&'a Unit],
    probabilities: Vec<f64>,
    random: Rng,
}

impl<'a> Draw<'a> {
    pub(super) fn new(units: &'a [&'a Unit], seed: u32) -> Self {
        assert!(!units.is_empty(), "an empty selection is refused before the draw");
        Self { units, probabilities: probabilities(units), random: Rng::with_seed(seed.into()) }
    }

    /// Returns the next unit, and its seed.
    pub(super) fn next(&mut self) -> (&'a Unit, u32) {
        let seed = self.random.u32(..SEED_LIMIT);

        let mut remainder = self.random.f64();
        for (unit, probability) in self.units.iter().zip(&self.probabilities) {
            if remainder < *probability {
                return (unit, seed);
            }
            remainder -= probability;
        }

        // Rounding can leave the sum of the probabilities just below 1.
        (self.units[self.units.len() - 1], seed)
    }
}
