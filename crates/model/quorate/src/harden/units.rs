//! Rates and long times, as radiation tests and missions have them.

use quorate_cli::failure::Failure;

/// The number of seconds of each unit of time.
const TIMES: [(&str, f64); 8] = [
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

/// Reads 10y, 90d, 8h, 10ms: seconds.
pub(crate) fn read_span(text: &str) -> Result<f64, Failure> {
    let text = text.trim();
    let split = text.find(|c: char| c.is_ascii_alphabetic() && c != 'e').unwrap_or(text.len());
    let (number, unit) = text.split_at(split);
    let scale = TIMES.iter().find(|(name, _)| *name == unit).map(|(_, scale)| scale);
    let seconds =
        number.trim().parse::<f64>().ok().zip(scale).map(|(number, scale)| number * scale);
    seconds.filter(|seconds| seconds.is_finite() && *seconds > 0.0).ok_or_else(|| {
        Failure::usage(format!("{text:?} is not a time; write it as 10y, 90d, 8h, 1s or 10ms"))
    })
}

/// Reads a rate per `part` and time, as 1e-7/bit/day: events per part and second.
///
/// Failures in time are events in a billion hours: 500FIT/Mbit.
pub(crate) fn read_rate(text: &str, part: &str) -> Result<f64, Failure> {
    let bad = || {
        let fit = if part == "bit" { ", 2e-12/bit/h or 500FIT/Mbit" } else { " or 20FIT" };
        Failure::usage(format!("{text:?} is not a rate; write it as 1e-7/{part}/day{fit}"))
    };
    let words: Vec<&str> = text.split('/').map(str::trim).collect();
    let fit = words[0].strip_suffix("FIT");
    let number: f64 = fit.unwrap_or(words[0]).trim().parse().map_err(|_| bad())?;
    let (parts, time) = match (fit, &words[1..]) {
        (Some(_), []) => (1.0, 1e9 * 3_600.0),
        (Some(_), [of]) => (parts(of, part).ok_or_else(bad)?, 1e9 * 3_600.0),
        (None, [of, time]) => {
            let time = TIMES.iter().find(|(name, _)| name == time).map(|(_, scale)| *scale);
            (parts(of, part).ok_or_else(bad)?, time.ok_or_else(bad)?)
        }
        _ => return Err(bad()),
    };
    let rate = number / parts / time;
    if rate.is_finite() && rate >= 0.0 { Ok(rate) } else { Err(bad()) }
}

/// The number of parts that a word stands for.
fn parts(word: &str, part: &str) -> Option<f64> {
    let prefixes = [("", 1.0), ("k", 1e3), ("M", 1e6), ("G", 1e9)];
    let prefix = word.strip_suffix(part)?;
    prefixes.iter().find(|(known, _)| *known == prefix).map(|(_, scale)| *scale)
}

/// A probability or a rate with two digits.
pub(crate) fn short(value: f64) -> String {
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
    use super::{read_rate, read_span, short};

    #[test]
    fn rates_and_times_have_their_usual_units() {
        assert_eq!(read_span("10y"), Ok(315_576_000.0));
        assert_eq!(read_span("1e3 h"), Ok(3_600_000.0));
        assert_eq!(read_rate("86400/bit/day", "bit"), Ok(1.0));
        let rate = read_rate("3.6e12FIT/Mbit", "bit").expect("FIT are failures in a billion hours");
        assert!((rate - 1e-6).abs() < 1e-18);
        for bad in ["", "1", "1e-7/day", "-1/bit/day", "1e-7/bit/week", "nan/bit/day"] {
            assert!(read_rate(bad, "bit").is_err(), "{bad:?}");
        }
        for bad in ["", "10", "0s", "-1s", "5parsecs"] {
            assert!(read_span(bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn numbers_have_two_digits() {
        assert_eq!([0.0, 1.0, 0.0123, 3.1e-10].map(short), ["0", "1.0", "0.012", "3.1e-10"]);
    }
}
