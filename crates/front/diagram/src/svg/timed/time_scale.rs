//! Maps time to x coordinates: linearly while events occur, with breaks for idle periods.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

/// The minimum horizontal distance between two consecutive event times on the time axis, in pixels.
const GAP_MIN: i32 = 5;
/// The longest idle period drawn to scale, in tenths of the message delay bound.
const BREAK_THRESHOLD: i32 = 12;
/// The width in pixels of a break in the time axis, which stands for a long idle period.
const BREAK_WIDTH: i32 = 90;
/// The maximum number of tick marks on the time axis between two consecutive event times.
const TICKS_BETWEEN: usize = 8;
/// The minimum distance between two axis ticks, in pixels.
const TICKS_APART: i32 = 64;

/// A piecewise linear map from time to x coordinates.
#[derive(Clone, Debug, Default)]
pub(super) struct TimeScale {
    positions: BTreeMap<u64, i32>,
    /// The idle periods `(from, to)` that are not drawn to scale.
    pub(super) breaks: Vec<(u64, u64)>,
}

impl TimeScale {
    /// Returns the width in pixels of an idle period of `ticks`, and whether it is so long that the
    /// time axis shows a break instead.
    pub(super) fn step(ticks: u64, delay_ticks: u64, delay_px: i32) -> (i32, bool) {
        let wide = u128::from(ticks) * u128::from(delay_px.unsigned_abs());
        let wide = wide / u128::from(delay_ticks.max(1));
        match i32::try_from(wide) {
            Ok(wide) if wide <= delay_px.saturating_mul(BREAK_THRESHOLD) / 10 => {
                (wide.max(GAP_MIN), false)
            }
            _ => (BREAK_WIDTH, true),
        }
    }

    pub(super) fn put(&mut self, moment: u64, x: i32) {
        self.positions.insert(moment, x);
    }

    /// Returns the x coordinate of a time, interpolating between instants and clamping outside
    /// them.
    pub(super) fn x(&self, time: u64) -> i32 {
        let before = self.positions.range(..=time).next_back();
        let after = self.positions.range(time..).next();
        match (before, after) {
            (Some((&from, &left)), Some((&to, &right))) if to > from => {
                let part = i128::from(right - left) * i128::from(time - from);
                left + i32::try_from(part / i128::from(to - from)).unwrap_or(0)
            }
            (Some((_, &x)), _) | (None, Some((_, &x))) => x,
            (None, None) => 0,
        }
    }

    /// Returns the labelled ticks of the axis as `(time, x)`.
    pub(super) fn ticks(&self, delay_ticks: u64, delay_px: i32) -> Vec<(u64, i32)> {
        let least = u128::from(delay_ticks.max(1)) * TICKS_APART.unsigned_abs() as u128;
        let length = round_step((least / u128::from(delay_px.max(1).unsigned_abs())).max(1));
        let mut ticks: Vec<(u64, i32)> = Vec::new();
        let positions: Vec<(u64, i32)> = self.positions.iter().map(|(&at, &x)| (at, x)).collect();
        for pair in positions.windows(2) {
            let ((from, _), (to, _)) = (pair[0], pair[1]);
            if self.breaks.contains(&(from, to)) {
                continue;
            }
            let mut tick = from.div_ceil(length).saturating_mul(length);
            for _ in 0..TICKS_BETWEEN {
                if tick > to {
                    break;
                }
                let x = self.x(tick);
                if ticks.last().is_none_or(|&(_, last)| x - last >= TICKS_APART) {
                    ticks.push((tick, x));
                }
                let Some(next) = tick.checked_add(length) else { break };
                tick = next;
            }
        }
        ticks
    }
}

/// Returns the smallest of 1, 2, 5, 10, 20, 50, ... that is at least `least`.
fn round_step(least: u128) -> u64 {
    let mut power: u64 = 1;
    loop {
        for digit in [1, 2, 5] {
            let Some(length) = power.checked_mul(digit) else { return u64::MAX };
            if u128::from(length) >= least {
                return length;
            }
        }
        let Some(next) = power.checked_mul(10) else { return u64::MAX };
        power = next;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_periods_are_compressed() {
        assert_eq!(TimeScale::step(10_000, 10_000, 150), (150, false));
        assert_eq!(TimeScale::step(1, 10_000, 150), (GAP_MIN, false));
        assert_eq!(TimeScale::step(u64::MAX, 1, 150), (BREAK_WIDTH, true));
        assert_eq!(TimeScale::step(0, 0, 0), (GAP_MIN, false));
    }

    #[test]
    fn times_between_instants_are_interpolated() {
        let mut scale = TimeScale::default();
        assert_eq!(scale.x(7), 0);
        scale.put(10, 100);
        scale.put(u64::MAX, 300);
        assert_eq!((scale.x(0), scale.x(10), scale.x(u64::MAX)), (100, 100, 300));
        assert!((100..=300).contains(&scale.x(u64::MAX / 2)));
        assert!(scale.ticks(10, 100).len() <= TICKS_BETWEEN);
    }
}
