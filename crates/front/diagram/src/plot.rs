//! Histograms of a measurement over many runs, for a terminal or as SVG.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

mod histogram;
mod log_scale_bar_chart;
mod text_histogram;

pub use histogram::histogram_svg;
pub use log_scale_bar_chart::{ProbabilityBar, probabilities_svg};
pub use text_histogram::histogram_text;

/// An integer measurement whose range is below this limit gets one bin per value.
const UNIT_BINS_MAX: f64 = 20.0;
/// The approximate number of histogram bins when the range of values is too wide for one bin per
/// value.
const TARGET_BINS: f64 = 14.0;
/// The maximum number of bins in a histogram.
const BARS_MAX: usize = 48;

/// A histogram bin: the runs whose value is in `from..to`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct HistogramBin {
    /// The inclusive lower bound of the histogram bin.
    pub from: f64,
    /// The exclusive upper bound of the histogram bin.
    pub to: f64,
    /// The number of runs whose measured value falls in the histogram bin.
    pub count: u64,
}

/// The empirical distribution of a measurement over many runs.
#[derive(Clone, PartialEq, Debug)]
pub struct EmpiricalDistribution {
    /// The name of the measured quantity, shown as the histogram's title.
    pub title: String,
    /// The unit of the measured values, such as `rounds`, `messages` or `ms`.
    pub unit: String,
    /// Whether all measured values are integers.
    pub is_integral: bool,
    /// The histogram bins in ascending order.
    pub bars: Vec<HistogramBin>,
    /// The total number of runs, including undecided ones.
    pub runs: u64,
    /// The number of runs that have no value because they ended before any decision.
    pub undecided: u64,
    /// The mean of the measured values, over the runs that have one.
    pub mean: f64,
    /// The median of the measured values.
    pub p50: f64,
    /// The 95th percentile of the measured values.
    pub p95: f64,
    /// The 99th percentile of the measured values.
    pub p99: f64,
    /// The largest value measured in any run.
    pub max: f64,
    /// The theoretical tail distribution: pairs `(x, P(X > x))` in ascending order of `x`.
    pub expected: Vec<(f64, f64)>,
    /// Whether the theoretical probabilities are exact rather than upper bounds.
    pub expected_exact: bool,
    /// The source of the theoretical probabilities, shown in the legend.
    pub expected_label: String,
}

impl EmpiricalDistribution {
    /// Builds a distribution from `(value, count)` pairs in any order. A narrow range of integers
    /// gets one bin per value. Otherwise the bins are wider, and the last one collects the tail
    /// above the 99th percentile.
    pub fn new(
        title: &str,
        unit: &str,
        counts: impl IntoIterator<Item = (f64, u64)>,
        undecided: u64,
    ) -> Self {
        let mut counts: Vec<(f64, u64)> =
            counts.into_iter().filter(|(number, count)| number.is_finite() && *count > 0).collect();
        counts.sort_by(|one, other| one.0.total_cmp(&other.0));
        let decided = counts.iter().fold(0_u64, |sum, (_, count)| sum.saturating_add(*count));
        let sum = counts.iter().fold(0.0, |sum, (number, count)| sum + number * *count as f64);
        let at = |percent| percentile(&counts, decided, percent);
        let is_integral = counts.iter().all(|(number, _)| *number == floor(*number));
        let (p50, p95, p99) = (at(50), at(95), at(99));
        Self {
            title: title.to_string(),
            unit: unit.to_string(),
            is_integral,
            bars: bars(&counts, is_integral, p99),
            runs: decided.saturating_add(undecided),
            undecided,
            mean: if decided == 0 { 0.0 } else { sum / decided as f64 },
            p50,
            p95,
            p99,
            max: counts.last().map_or(0.0, |(number, _)| *number),
            expected: Vec::new(),
            expected_exact: false,
            expected_label: String::new(),
        }
    }

    /// Attaches a theoretical tail distribution: pairs `(x, P(X > x))` in ascending order of `x`,
    /// either exact or upper bounds.
    #[must_use]
    pub fn with_theory(
        mut self,
        theoretical_tail: Vec<(f64, f64)>,
        exact: bool,
        label: &str,
    ) -> Self {
        (self.expected, self.expected_exact) = (theoretical_tail, exact);
        self.expected_label = label.to_string();
        self
    }

    /// Returns `count` as a fraction of all runs.
    fn share(&self, count: u64) -> f64 {
        if self.runs == 0 { 0.0 } else { count as f64 / self.runs as f64 }
    }

    /// Returns the fraction of runs that are undecided or fall in histogram bins after the one with
    /// index `bar`.
    fn share_above(&self, bar: usize) -> f64 {
        let later = self.bars.iter().skip(bar + 1);
        self.share(later.fold(self.undecided, |sum, bar| sum.saturating_add(bar.count)))
    }

    /// Returns the theoretical `P(X > number)`, or `None` beyond the last tabulated value.
    fn theoretical_tail(&self, number: f64) -> Option<f64> {
        let (first, last) = (self.expected.first()?, self.expected.last()?);
        if number < first.0 {
            return Some(1.0);
        }
        if number > last.0 {
            return None;
        }
        let after = self.expected.iter().position(|(x, _)| *x > number);
        let (x, below) = self.expected[after.map_or(self.expected.len(), |at| at) - 1];
        let share = match after.map(|at| self.expected[at]) {
            Some((next, just_above)) if !self.is_integral && next > x => {
                below + (just_above - below) * (number - x) / (next - x)
            }
            _ => below,
        };
        share.is_finite().then(|| share.clamp(0.0, 1.0))
    }

    /// Returns the theoretical probability of a value above the bin.
    fn tail_above(&self, bar: &HistogramBin) -> Option<f64> {
        self.theoretical_tail(if self.is_integral { bar.to - 1.0 } else { bar.to })
    }

    /// Returns the theoretical probability of a value in the bin, or `None` if theory gives only a
    /// bound or no value there.
    fn expected_share(&self, bar: &HistogramBin) -> Option<f64> {
        if !self.expected_exact {
            return None;
        }
        let before =
            self.theoretical_tail(if self.is_integral { bar.from - 1.0 } else { bar.from })?;
        Some((before - self.tail_above(bar)?).max(0.0))
    }

    /// Formats the range of values in a bin.
    fn bin_label(&self, bar: &HistogramBin) -> String {
        let last = if self.is_integral { bar.to - 1.0 } else { bar.to };
        let mut name = format_number(bar.from);
        if last > bar.from {
            name.push('–');
            name.push_str(&format_number(last));
        }
        name
    }

    /// Returns the number of bins drawn and the number of runs in the omitted bins.
    fn drawn_bars(&self) -> (usize, u64) {
        let rest = self.bars.iter().skip(BARS_MAX);
        let rest = rest.fold(0_u64, |sum, bar| sum.saturating_add(bar.count));
        (self.bars.len().min(BARS_MAX), rest)
    }
}

/// Returns the nearest-rank percentile of sorted `(value, count)` pairs.
fn percentile(counts: &[(f64, u64)], all: u64, percent: u64) -> f64 {
    let wanted = (u128::from(all) * u128::from(percent)).div_ceil(100);
    let mut seen = 0_u128;
    for (number, count) in counts {
        seen += u128::from(*count);
        if seen >= wanted {
            return *number;
        }
    }
    0.0
}

fn bars(counts: &[(f64, u64)], is_integral: bool, p99: f64) -> Vec<HistogramBin> {
    let (Some(&(least, _)), Some(&(most, _))) = (counts.first(), counts.last()) else {
        return Vec::new();
    };
    let single = is_integral && most - least < UNIT_BINS_MAX;
    let width = match single {
        true => 1.0,
        false => round_step((p99 - least) / TARGET_BINS).max(if is_integral { 1.0 } else { 0.0 }),
    };
    let mut bars = Vec::new();
    let mut from = floor(least / width) * width;
    while bars.len() < BARS_MAX && from <= most {
        let long = !single && from > p99 || bars.len() + 1 == BARS_MAX;
        let to = if long { just_above(most, is_integral) } else { from + width };
        let mut count = 0_u64;
        for (number, times) in counts {
            if (from..to).contains(number) {
                count = count.saturating_add(*times);
            }
        }
        bars.push(HistogramBin { from, to, count });
        from = if to > from { to } else { f64::INFINITY };
    }
    bars
}

/// Returns an exclusive upper bound slightly above `number`.
fn just_above(number: f64, is_integral: bool) -> f64 {
    if is_integral { number + 1.0 } else { number + number * 1e-6 + 1e-9 }
}

/// Returns the smallest of 1, 2 or 5 times a power of ten that is at least `least` and at least
/// 0.001.
fn round_step(least: f64) -> f64 {
    let mut power = 1e-3;
    while power < 1e18 {
        for digit in [1.0, 2.0, 5.0] {
            if power * digit >= least {
                return power * digit;
            }
        }
        power *= 10.0;
    }
    least
}

/// Rounds towards negative infinity, without `std`.
fn floor(number: f64) -> f64 {
    if !(-9e15..9e15).contains(&number) {
        return number;
    }
    let truncated = number as i64 as f64;
    if truncated > number { truncated - 1.0 } else { truncated }
}

/// Formats a value with at most two decimal places, and fewer for large values.
fn format_number(value: f64) -> String {
    let places = match value {
        value if !value.is_finite() => return "?".to_string(),
        value if value == floor(value) || value >= 1000.0 => 0,
        value if value >= 10.0 => 1,
        _ => 2,
    };
    let mut text = alloc::format!("{value:.places$}");
    if places > 0 {
        text.truncate(text.trim_end_matches('0').trim_end_matches('.').len());
    }
    text
}

/// Formats a fraction as a percentage.
fn percent(share: f64) -> String {
    match share * 100.0 {
        percent if !percent.is_finite() => "?".to_string(),
        percent if percent > 0.0 && percent < 0.05 => "<0.1%".to_string(),
        percent => alloc::format!("{percent:.1}%"),
    }
}

/// Formats a count with thousands separators.
fn with_separators(count: u64) -> String {
    let digits = count.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats the number of runs and, if there are any, of undecided runs.
fn run_summary(distribution: &EmpiricalDistribution) -> String {
    let mut text = alloc::format!("{} runs", with_separators(distribution.runs));
    if distribution.undecided > 0 {
        text.push_str(&alloc::format!(", {} undecided", with_separators(distribution.undecided)));
    }
    text
}
