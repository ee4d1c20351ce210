//! Parses the timestamps of events, which are used only for ordering.

use time::{Date, Month};

use crate::value::Value;

/// A fixed-point timestamp, in units of 10⁻¹⁸ of the file's own time unit.
pub(super) type Timestamp = i128;

/// The number of decimal places kept in a timestamp.
const FRACTION_DIGITS: usize = 18;
/// One time unit of the file, as a fixed-point timestamp.
const UNIT: Timestamp = 1_000_000_000_000_000_000;

/// Parses a number, or a date with a time of day, as a timestamp.
pub(super) fn parse_timestamp(value: &Value) -> Option<Timestamp> {
    match value {
        Value::Int(number) => Some(Timestamp::from(*number) * UNIT),
        Value::Symbol(word) => parse_decimal(word),
        Value::Text(text) => parse_decimal(text).or_else(|| date(text)),
        Value::Tagged(tag, element) if tag == "inst" => parse_timestamp(element),
        _ => None,
    }
}

/// Parses a decimal such as `12.5`. Exponents are not supported, since clocks do not print them.
fn parse_decimal(word: &str) -> Option<Timestamp> {
    let (whole, fraction) = word.split_once('.').unwrap_or((word, ""));
    let digits = whole.strip_prefix('-').unwrap_or(whole);
    if !is_digits(digits) || !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let time = whole.parse::<Timestamp>().ok()?.checked_mul(UNIT)?;
    let rest = fraction_of(fraction)?;
    if whole.starts_with('-') { time.checked_sub(rest) } else { time.checked_add(rest) }
}

fn is_digits(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

fn fraction_of(digits: &str) -> Option<Timestamp> {
    let kept = &digits[..digits.len().min(FRACTION_DIGITS)];
    if kept.is_empty() {
        return Some(0);
    }
    let scale = Timestamp::from(10).pow((FRACTION_DIGITS - kept.len()) as u32);
    Some(kept.parse::<Timestamp>().ok()? * scale)
}

/// Parses a date such as `2025-06-23T13:09:52.409+02:00` into seconds since the Unix epoch.
fn date(text: &str) -> Option<Timestamp> {
    let (day, rest) = text.split_once(['T', 't', ' '])?;
    let [year, month, day] = numbers(day, '-')?;
    let month = Month::try_from(u8::try_from(month).ok()?).ok()?;
    let date = Date::from_calendar_date(year as i32, month, u8::try_from(day).ok()?).ok()?;
    let clock = rest.find(|c: char| !c.is_ascii_digit() && c != ':').unwrap_or(rest.len());
    let [hour, minute, second] = numbers(&rest[..clock], ':')?;
    let rest = &rest[clock..];
    let (fraction, zone) = match rest.strip_prefix(['.', ',']) {
        Some(rest) => rest.split_at(rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len())),
        None => ("", rest),
    };
    let minutes = 60 * hour + minute - utc_offset_minutes(zone.trim())?;
    let seconds = date.midnight().assume_utc().unix_timestamp() + 60 * minutes + second;
    Some(Timestamp::from(seconds) * UNIT + fraction_of(fraction)?)
}

/// Parses three numbers of at most four digits each, separated by `separator`.
fn numbers(text: &str, separator: char) -> Option<[i64; 3]> {
    let longest = 4;
    let mut parts = text.split(separator).map(|part| {
        if is_digits(part) && part.len() <= longest { part.parse().ok() } else { None }
    });
    let three = [parts.next()??, parts.next()??, parts.next()??];
    parts.next().is_none().then_some(three)
}

/// Returns the number of minutes by which a time zone is ahead of UTC.
fn utc_offset_minutes(zone: &str) -> Option<i64> {
    let sign = match zone.chars().next() {
        None | Some('Z' | 'z') => return Some(0),
        Some('+') => 1,
        Some('-') => -1,
        Some(_) => return None,
    };
    let digits: String = zone.chars().filter(char::is_ascii_digit).collect();
    let clock: i64 = digits.get(..4)?.parse().ok()?;
    let (hundred, minutes) = (100, 60);
    Some(sign * (clock / hundred * minutes + clock % hundred))
}
