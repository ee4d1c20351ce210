//! Reads the times of scripts and parameters. A tick is a microsecond.
//!
//! Protocols read times too, and run without `std`, which the crates that read durations need.

use alloc::format;
use alloc::string::String;

const NANOSECONDS_PER_TICK: u128 = 1_000;
const SECOND: u128 = 1_000_000_000;
const DAY: u128 = 24 * 60 * 60 * SECOND;

/// Reads a time such as `150ms`, `1.5s`, `200us` or `1m 30s`, and rounds it to ticks.
///
/// # Errors
/// A sentence that says how to write a time, if the text is none or is more than a day.
pub fn read_ticks(text: &str) -> Result<u64, String> {
    let time = nanoseconds(text.trim()).filter(|time| *time <= DAY).ok_or_else(|| {
        format!("{text:?} is not a valid time; write it as 200us, 150ms or 1.5s, at most a day")
    })?;
    match (time + NANOSECONDS_PER_TICK / 2) / NANOSECONDS_PER_TICK {
        0 if time > 0 => Err(format!("{text:?} is too short a time: write 0, or at least 1us")),
        ticks => Ok(ticks as u64),
    }
}

fn nanoseconds(mut text: &str) -> Option<u128> {
    // Zero is the same in every unit.
    if text == "0" {
        return Some(0);
    }
    let mut sum = 0_u128;
    loop {
        let (number, rest) = text.split_at(text.find(char::is_alphabetic)?);
        let end = rest.find(|letter: char| !letter.is_alphabetic()).unwrap_or(rest.len());
        let unit = match &rest[..end] {
            "ns" => 1,
            "us" | "µs" => SECOND / 1_000_000,
            "ms" => SECOND / 1_000,
            "s" | "sec" => SECOND,
            "m" | "min" => 60 * SECOND,
            "h" => DAY / 24,
            "d" => DAY,
            _ => return None,
        };
        let (whole, fraction) = number.trim().split_once('.').unwrap_or((number.trim(), "0"));
        let digits = |text: &str| {
            text.parse::<u64>().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit()))
        };
        let scale = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
        let time = u128::from(digits(whole)?) * unit + u128::from(digits(fraction)?) * unit / scale;
        (sum, text) = (sum.checked_add(time)?, &rest[end..]);
        if text.is_empty() {
            return Some(sum);
        }
    }
}
