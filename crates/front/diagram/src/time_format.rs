//! Formats virtual time (ticks) as milliseconds and seconds.

use alloc::format;
use alloc::string::{String, ToString};

use quorate_trace::Header;

use crate::text_fit;

/// The maximum width of a label on the time axis, in columns.
const LABEL_WIDTH_MAX: usize = 12;

/// The decimal places of an exact time.
const EXACT_DECIMALS: u32 = 3;

/// Formats simulated times, given in ticks, as milliseconds or seconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TimeFormat {
    ticks_per_ms: u64,
    /// The number of decimal places in a label on the time axis.
    decimals: u32,
    /// Whether every time is given to a microsecond. With clocks, one tick can break a lease.
    is_exact: bool,
}

impl TimeFormat {
    pub(crate) fn from_header(header: &Header) -> Self {
        let ticks_per_ms = header.time.as_ref().map_or(1, |time| time.ticks_per_ms).max(1);
        let is_exact = header.time.as_ref().is_some_and(|time| time.clocks.is_some());
        Self { ticks_per_ms, decimals: if is_exact { EXACT_DECIMALS } else { 2 }, is_exact }
    }

    /// Returns the format with as many decimal places as suit a run that ends at `over_at`.
    pub(crate) fn for_run_length(self, over_at: u64) -> Self {
        if self.is_exact {
            return self;
        }
        let ms = over_at / self.ticks_per_ms;
        let decimals = if ms < 1000 { 2 } else { u32::from(ms < 100_000) };
        Self { decimals: if self.ticks_per_ms == 1 { 0 } else { decimals }, ..self }
    }

    /// Returns the format without decimal places if all these times are whole milliseconds.
    pub(crate) fn for_times(self, mut times: impl Iterator<Item = u64>) -> Self {
        let are_whole = times.all(|ticks| ticks.is_multiple_of(self.ticks_per_ms));
        if are_whole { Self { decimals: 0, ..self } } else { self }
    }

    /// Formats a time as a label on the time axis, in milliseconds and without a unit.
    pub(crate) fn axis_label(self, ticks: u64) -> String {
        text_fit::truncate(
            &fixed_point(u128::from(ticks), u128::from(self.ticks_per_ms), self.decimals),
            LABEL_WIDTH_MAX,
        )
    }

    /// Formats what a clock shows as [`Self::axis_label`] does. A clock may be below zero.
    pub(crate) fn reading_label(self, reading: i64) -> String {
        let sign = if reading < 0 { "-" } else { "" };
        format!("{sign}{}", self.axis_label(reading.unsigned_abs()))
    }

    /// Formats what a clock shows as [`Self::duration`] does.
    pub(crate) fn reading(self, reading: i64) -> String {
        let sign = if reading < 0 { "-" } else { "" };
        format!("{sign}{}", self.duration(reading.unsigned_abs()))
    }

    /// Formats a true time, and then the reading of a clock if there is one.
    pub(crate) fn moment(self, ticks: u64, reading: Option<i64>) -> String {
        match reading {
            Some(reading) => format!("{}, clock {}", self.duration(ticks), self.reading(reading)),
            None => self.duration(ticks),
        }
    }

    /// Formats a duration with its unit: `4.21 ms`, `12.4 ms`, `1.203 s`.
    pub(crate) fn duration(self, ticks: u64) -> String {
        let (ticks, ms) = (u128::from(ticks), u128::from(self.ticks_per_ms));
        let (unit, decimals, name) = match ticks {
            _ if self.is_exact => (ms, EXACT_DECIMALS, "ms"),
            ticks if ticks < ms => (ms, 3, "ms"),
            ticks if ticks < 10 * ms => (ms, 2, "ms"),
            ticks if ticks < 1000 * ms => (ms, 1, "ms"),
            ticks if ticks < 100_000 * ms => (1000 * ms, 3, "s"),
            _ => (1000 * ms, 1, "s"),
        };
        let number = fixed_point(ticks, unit, decimals);
        format!("{} {name}", number.trim_end_matches('0').trim_end_matches('.'))
    }
}

/// Formats `ticks / unit`, rounded to the given number of decimal places.
fn fixed_point(ticks: u128, unit: u128, decimals: u32) -> String {
    let scale = 10_u128.pow(decimals);
    let scaled = (ticks.saturating_mul(scale) + unit / 2) / unit;
    match decimals {
        0 => scaled.to_string(),
        _ => format!("{}.{:0width$}", scaled / scale, scaled % scale, width = decimals as usize),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn precision_depends_on_magnitude() {
        let clock = TimeFormat { ticks_per_ms: 1000, decimals: 2, is_exact: false };
        let spans = [0, 34, 4_213, 10_000, 12_437, 1_203_400, 123_456_789];
        let words = ["0 ms", "0.034 ms", "4.21 ms", "10 ms", "12.4 ms", "1.203 s", "123.5 s"];
        assert_eq!(spans.map(|ticks| clock.duration(ticks)), words);
        assert_eq!(clock.axis_label(4_213), "4.21");
        assert_eq!(clock.for_run_length(5_000_000).axis_label(4_213), "4.2");
        assert!(
            clock.for_run_length(u64::MAX).axis_label(u64::MAX).chars().count() <= LABEL_WIDTH_MAX
        );
    }

    #[test]
    fn an_exact_time_shows_one_tick() {
        let clock = TimeFormat { ticks_per_ms: 1000, decimals: EXACT_DECIMALS, is_exact: true };
        assert_eq!(clock.moment(15_000_001, Some(-500)), "15000.001 ms, clock -0.5 ms");
        assert_eq!(clock.for_run_length(15_000_001).axis_label(110_001), "110.001");
    }

    #[test]
    fn extreme_tick_lengths_do_not_overflow() {
        for ticks_per_ms in [1, u64::MAX] {
            let clock = TimeFormat { ticks_per_ms, decimals: 2, is_exact: false };
            assert!(!clock.duration(u64::MAX).is_empty());
        }
    }
}
