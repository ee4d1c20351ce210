//! Parses and formats the radiation rates and durations that `harden` uses.

use quorate_terminal::command_error::CommandError;

/// The number of seconds of each unit of time.
const TIME_UNITS: [(&str, f64); 8] = [
    ("us", 1e-6),
    ("ms", 1e-3),
    ("s", 1.0),
    ("min", 60.0),
    ("h", 3_600.0),
    ("day", DAY),
    ("d", DAY),
    ("y", 365.25 * DAY),
];
const DAY: f64 = 86_400.0;

/// Parses a duration such as `10y`, `90d`, `8h` or `10ms` into seconds.
pub(crate) fn parse_seconds(text: &str) -> Result<f64, CommandError> {
    let text = text.trim();
    let split = text.find(|c: char| c.is_ascii_alphabetic() && c != 'e').unwrap_or(text.len());
    let (number, unit) = text.split_at(split);
    let scale = TIME_UNITS.iter().find(|(name, _)| *name == unit).map(|(_, scale)| scale);
    let seconds =
        number.trim().parse::<f64>().ok().zip(scale).map(|(number, scale)| number * scale);
    seconds.filter(|seconds| seconds.is_finite() && *seconds > 0.0).ok_or_else(|| {
        CommandError::usage(format!("{text:?} is not a time; write it as 10y, 90d, 8h, 1s or 10ms"))
    })
}

/// Parses a rate such as `1e-7/bit/day` into events per `part` and second.
///
/// FIT (failures in time) counts events per billion hours, as in `500FIT/Mbit`.
pub(crate) fn parse_rate(text: &str, part: &str) -> Result<f64, CommandError> {
    let bad = || {
        let fit = if part == "bit" { ", 2e-12/bit/h or 500FIT/Mbit" } else { " or 20FIT" };
        CommandError::usage(format!("{text:?} is not a rate; write it as 1e-7/{part}/day{fit}"))
    };
    let fields: Vec<&str> = text.split('/').map(str::trim).collect();
    let fit = fields[0].strip_suffix("FIT");
    let number: f64 = fit.unwrap_or(fields[0]).trim().parse().map_err(|_| bad())?;
    let (parts, time) = match (fit, &fields[1..]) {
        (Some(_), []) => (1.0, 1e9 * 3_600.0),
        (Some(_), [of]) => (si_multiplier(of, part).ok_or_else(bad)?, 1e9 * 3_600.0),
        (None, [of, time]) => {
            let time = TIME_UNITS.iter().find(|(name, _)| name == time).map(|(_, scale)| *scale);
            (si_multiplier(of, part).ok_or_else(bad)?, time.ok_or_else(bad)?)
        }
        _ => return Err(bad()),
    };
    let rate = number / parts / time;
    if rate.is_finite() && rate >= 0.0 { Ok(rate) } else { Err(bad()) }
}

/// Returns the multiplier of the SI prefix before `part`: 1e6 for `Mbit`.
fn si_multiplier(text: &str, part: &str) -> Option<f64> {
    let prefixes = [("", 1.0), ("k", 1e3), ("M", 1e6), ("G", 1e9)];
    let prefix = text.strip_suffix(part)?;
    prefixes.iter().find(|(known, _)| *known == prefix).map(|(_, scale)| *scale)
}

/// Formats a probability or a rate with two significant digits, or three for a value from 100 up to
/// 1,000.
pub(crate) fn two_significant_digits(value: f64) -> String {
    if value == 0.0 {
        return "0".into();
    }
    if (0.001..1_000.0).contains(&value) {
        let digits = (1 - value.log10().floor() as i32).clamp(0, 4) as usize;
        return format!("{value:.digits$}");
    }
    format!("{value:.1e}").replace(".0e", "e")
}

#[cfg(test)]
mod tests {
    use super::{parse_rate, parse_seconds, two_significant_digits};

    #[test]
    fn parses_rates_and_durations_with_units() {
        assert_eq!(parse_seconds("10y"), Ok(315_576_000.0));
        assert_eq!(parse_seconds("1e3 h"), Ok(3_600_000.0));
        assert_eq!(parse_rate("86400/bit/day", "bit"), Ok(1.0));
        let rate =
            parse_rate("3.6e12FIT/Mbit", "bit").expect("FIT are failures in a billion hours");
        assert!((rate - 1e-6).abs() < 1e-18);
        for bad in ["", "1", "1e-7/day", "-1/bit/day", "1e-7/bit/week", "nan/bit/day"] {
            assert!(parse_rate(bad, "bit").is_err(), "{bad:?}");
        }
        for bad in ["", "10", "0s", "-1s", "5parsecs"] {
            assert!(parse_seconds(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn formats_two_significant_digits() {
        assert_eq!(
            [0.0, 1.0, 0.0123, 3.1e-10].map(two_significant_digits),
            ["0", "1.0", "0.012", "3.1e-10"]
        );
    }
}
