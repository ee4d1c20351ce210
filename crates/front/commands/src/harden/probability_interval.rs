//! Interval arithmetic and confidence intervals for probabilities.

use std::ops::Add;

/// The standard normal quantile for a two-sided 95% confidence interval.
const Z: f64 = 1.959_964;

/// A lower and an upper bound on a probability.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(crate) struct Interval {
    pub(crate) low: f64,
    pub(crate) high: f64,
}

impl Interval {
    /// Returns the interval of zero width for a probability that is known exactly.
    pub(crate) fn exact(value: f64) -> Self {
        Self { low: value, high: value }
    }

    /// Returns the interval from 0 to `high`.
    pub(crate) fn up_to(high: f64) -> Self {
        Self { low: 0.0, high }
    }

    /// Returns the 95% Wilson score interval (Wilson 1927) for `count` occurrences in `samples`
    /// trials. Its width is positive even if `count` is 0 or `samples`.
    pub(crate) fn sampled(count: u64, samples: u64) -> Self {
        if samples == 0 {
            return Self::up_to(1.0);
        }
        let (n, share) = (samples as f64, count as f64 / samples as f64);
        let middle = share + Z * Z / (2.0 * n);
        let width = Z * (share * (1.0 - share) / n + Z * Z / (4.0 * n * n)).sqrt();
        let scale = 1.0 + Z * Z / n;
        let low = if count == 0 { 0.0 } else { (middle - width) / scale };
        let high = if count == samples { 1.0 } else { (middle + width) / scale };
        Self { low, high }
    }

    /// Multiplies both bounds of the probability interval by `probability`.
    pub(crate) fn times(self, probability: f64) -> Self {
        Self { low: self.low * probability, high: self.high * probability }
    }

    /// Returns the probability of at least one occurrence in `trials` independent trials.
    pub(crate) fn in_trials(self, trials: f64) -> Self {
        let once = |p: f64| -(trials * (-p.min(1.0)).ln_1p()).exp_m1();
        Self { low: once(self.low), high: once(self.high) }
    }
}

#[cfg(test)]
impl Interval {
    /// Returns true if `value` lies in the interval, allowing for rounding error.
    pub(crate) fn contains(self, value: f64) -> bool {
        let slack = 1e-12 * value.abs();
        (self.low - slack..=self.high + slack).contains(&value)
    }
}

impl Add for Interval {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { low: self.low + other.low, high: (self.high + other.high).min(1.0) }
    }
}

impl std::iter::Sum for Interval {
    fn sum<I: Iterator<Item = Self>>(samples: I) -> Self {
        samples.fold(Self::default(), Add::add)
    }
}

#[cfg(test)]
mod tests {
    use super::Interval;

    #[test]
    fn zero_failures_give_a_positive_upper_bound() {
        let none = Interval::sampled(0, 1_000);
        assert!(none.low == 0.0 && none.high > 0.003 && none.high < 0.004, "{none:?}");
        assert_eq!(Interval::sampled(7, 7).high, 1.0);
        assert!(Interval::sampled(500, 1_000).contains(0.5));
    }

    #[test]
    fn rare_events_add_up_over_many_trials() {
        let mission = Interval::exact(1e-15).in_trials(1e6);
        assert!((mission.low - 1e-9).abs() < 1e-15, "{mission:?}");
        assert_eq!(Interval::exact(1.0).in_trials(3.0).high, 1.0);
    }
}
