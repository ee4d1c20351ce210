//! Times on the clock of a node, and the durations that a library has shown.

use std::collections::BTreeSet;
use std::fmt::{self, Display};

use quorate_kernel::Data;

/// The ticks in a millisecond.
pub(crate) const TICKS_PER_MS: u64 = 1_000;

/// The latest time, in milliseconds. It is after 30 years, and keeps all arithmetic in range.
const MS_MAX: u64 = 1_000_000_000_000;

/// What the clock of a node shows, in ticks. It is written in milliseconds, such as `90.5`.
#[derive(Clone, Copy, Default, Data)]
pub struct Time(pub(crate) u64);

impl Time {
    pub(crate) fn read(text: &str) -> Result<Self, &'static str> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        let number = |digits: &str| {
            digits.parse::<u64>().ok().filter(|_| digits.bytes().all(|byte| byte.is_ascii_digit()))
        };
        match (number(whole), number(fraction), fraction.len() as u32) {
            (Some(whole @ ..=MS_MAX), Some(fraction), places @ ..=3) => {
                Ok(Self(whole * TICKS_PER_MS + fraction * 10_u64.pow(3 - places)))
            }
            _ => Err("write a time on the node's clock in ms, with at most three decimals"),
        }
    }
}

impl Display for Time {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{}.{:03}", self.0 / TICKS_PER_MS, self.0 % TICKS_PER_MS);
        out.write_str(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

/// The lengths of time that matter to a library, in ticks. Random runs are scaled to them.
#[derive(Clone, Default, Debug)]
pub struct Durations {
    /// For how long its timers were set.
    pub timers: BTreeSet<u64>,
    /// For how long its nodes have said that they hold a key.
    pub holds: BTreeSet<u64>,
}

#[cfg(test)]
mod tests {
    use super::Time;

    #[test]
    fn a_time_is_read_as_it_is_written() {
        for (text, ticks) in [("0", 0), ("100", 100_000), ("90.5", 90_500), ("0.001", 1)] {
            assert_eq!(Time::read(text), Ok(Time(ticks)));
            assert_eq!(Time(ticks).to_string(), text);
        }
        for text in ["", "-1", "+1", "1.", "1.0001", "1e3", "NaN", "1000000000001"] {
            assert!(Time::read(text).is_err(), "{text}");
        }
    }
}
