//! Parses the durations and byte sizes given in options.

use std::time::Duration;

use crate::command_error::CommandError;

/// The longest duration accepted. Adding an arbitrary duration to an `Instant` could overflow.
const YEAR: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// Parses a duration with a unit, such as `200us`, `1.5s` or `1h 30m`.
pub fn duration(text: &str) -> Option<Duration> {
    humantime::parse_duration(text).ok()
}

/// Parses a duration. A bare number means seconds. A duration of more than a year is clamped to one
/// year.
///
/// # Errors
/// If the text is not a duration.
pub fn read_time(text: &str) -> Result<Duration, CommandError> {
    let time = duration(text).or_else(|| Duration::try_from_secs_f64(text.parse().ok()?).ok());
    let bad =
        || CommandError::usage(format!("{text:?} is not a time; write it as 500ms, 60s or 5m"));
    time.map(|time| time.min(YEAR)).ok_or_else(bad)
}

/// Parses a size in bytes, such as `500M` or `1.5GiB`. Every unit is a power of 1,024.
///
/// # Errors
/// If the text is not a size, or the size does not fit into 64 bits.
pub fn read_bytes(text: &str) -> Result<u64, CommandError> {
    let split = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at(split);
    let unit = unit.trim_end_matches("iB").trim_end_matches('B').to_ascii_uppercase();
    let power = ["", "K", "M", "G", "T"].iter().position(|known| *known == unit);
    let bytes = number.parse::<f64>().ok().zip(power);
    let bytes = bytes.map(|(number, power)| number * 1024_f64.powi(power as i32));
    let bad = || CommandError::usage(format!("{text:?} is not a size; write it as 500M or 4G"));
    bytes.filter(|bytes| *bytes < u64::MAX as f64).map(|bytes| bytes as u64).ok_or_else(bad)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_durations_with_common_units() {
        let micros = |text| read_time(text).ok().map(|time| time.as_micros());
        for (text, expected) in [
            ("500us", 500),
            ("1.5s", 1_500_000),
            ("0.25ms", 250),
            ("2", 2_000_000),
            ("0s", 0),
            ("1m", 60_000_000),
            ("1h 30min", 5_400_000_000),
            ("9999999999h", YEAR.as_micros()),
        ] {
            assert_eq!(micros(text), Some(expected), "{text}");
        }
        for text in ["", "s", "-1s", "-1", "NaN", "inf", "1.2.3s", "soon", "5 parsecs"] {
            assert_eq!(micros(text), None, "{text}");
        }
    }

    #[test]
    fn parses_fractional_sizes() {
        for (text, bytes) in [("7", 7), ("2k", 2048), ("1.5G", 3 << 29), ("500MiB", 500 << 20)] {
            assert_eq!(read_bytes(text), Ok(bytes), "{text}");
        }
        for text in ["", "G", "-1G", "1X", "1.2.3M", "99999999999T"] {
            assert!(read_bytes(text).is_err(), "{text}");
        }
    }
}
