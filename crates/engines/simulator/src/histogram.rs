//! A compact, mergeable histogram whose contents do not depend on the order of the samples.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A histogram of integers, exact below 256 and accurate to 1% above.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Histogram {
    counts: BTreeMap<u64, u64>,
    runs: u64,
    sum: u128,
    max: u64,
}

/// Returns the lower bound of the bucket of `number`, keeping its 8 most significant bits.
fn rounded(number: u64) -> u64 {
    let spare = (u64::BITS - number.leading_zeros()).saturating_sub(8);
    number >> spare << spare
}

impl Histogram {
    /// Adds one sample.
    pub fn add(&mut self, number: u64) {
        *self.counts.entry(rounded(number)).or_default() += 1;
        self.runs += 1;
        self.sum += u128::from(number);
        self.max = self.max.max(number);
    }

    /// Adds all samples of `other`.
    pub fn merge(&mut self, other: &Self) {
        for (number, count) in &other.counts {
            *self.counts.entry(*number).or_default() += count;
        }
        self.runs += other.runs;
        self.sum += other.sum;
        self.max = self.max.max(other.max);
    }

    /// Returns the number of samples.
    pub fn runs(&self) -> u64 {
        self.runs
    }

    /// Returns the largest sample, or 0 if there is none.
    pub fn max(&self) -> u64 {
        self.max
    }

    /// Returns the mean of the samples, or 0 if there is none.
    pub fn mean(&self) -> f64 {
        if self.runs == 0 { 0.0 } else { self.sum as f64 / self.runs as f64 }
    }

    /// Returns the given percentile (0 to 100), rounded down to its bucket's lower bound.
    pub fn percentile(&self, percent: u64) -> u64 {
        let wanted = (u128::from(self.runs) * u128::from(percent)).div_ceil(100);
        let mut seen = 0u128;
        for (number, count) in &self.counts {
            seen += u128::from(*count);
            if seen >= wanted {
                return *number;
            }
        }
        self.max
    }

    /// Returns the (lower bound, count) of every non-empty bucket, in ascending order.
    pub fn counts(&self) -> impl Iterator<Item = (u64, u64)> + '_ {
        self.counts.iter().map(|(number, count)| (*number, *count))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merged_parts_equal_the_whole_and_percentiles_are_close() {
        let numbers: Vec<u64> = (0..5_000u64).map(|k| k * k % 7_919 + k).collect();
        let mut whole = Histogram::default();
        let (mut even, mut odd) = (Histogram::default(), Histogram::default());
        for (at, number) in numbers.iter().enumerate() {
            whole.add(*number);
            if at % 2 == 0 { even.add(*number) } else { odd.add(*number) }
        }
        odd.merge(&even);
        assert_eq!(odd, whole);
        let mut sorted = numbers.clone();
        sorted.sort_unstable();
        for percent in [1, 50, 95, 99, 100] {
            let exact = sorted[(5_000 * percent as usize).div_ceil(100) - 1];
            let reported = whole.percentile(percent);
            assert!(
                reported <= exact && exact - reported <= exact / 100 + 1,
                "{percent}: {reported} {exact}"
            );
        }
    }
}
