//! Times of events, which are only compared.

use time::{Date, Month};

use crate::value::Value;

/// A time, in the smallest fraction that is kept of the file's own unit.
pub(super) type Moment = i128;

/// The digits that are kept after the point.
const FRACTION_DIGITS: usize = 18;
/// How many of the smallest fraction one unit has.
const UNIT: Moment = 1_000_000_000_000_000_000;

/// The time that a number, or a date with a time of day, stands for.
pub(super) fn moment(value: &Value) -> Option<Moment> {
    match value {
        Value::Int(number) => Some(Moment::from(*number) * UNIT),
        Value::Word(word) => decimal(word),
        Value::Text(text) => decimal(text).or_else(|| date(text)),
        Value::Tagged(tag, element) if tag == "inst" => moment(element),
        _ => None,
    }
}

/// Reads `12.5`. An exponent is not read: no clock prints one.
fn decimal(word: &str) -> Option<Moment> {
    let (whole, fraction) = word.split_once('.').unwrap_or((word, ""));
    let digits = whole.strip_prefix('-').unwrap_or(whole);
    if !is_digits(digits) || !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let time = whole.parse::<Moment>().ok()?.checked_mul(UNIT)?;
    let rest = fraction_of(fraction)?;
    if whole.starts_with('-') { time.checked_sub(rest) } else { time.checked_add(rest) }
}

fn is_digits(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

fn fraction_of(digits: &str) -> Option<Moment> {
    let kept = &digits[..digits.len().min(FRACTION_DIGITS)];
    if kept.is_empty() {
        return Some(0);
    }
    let scale = Moment::from(10).pow((FRACTION_DIGITS - kept.len()) as u32);
    Some(kept.parse::<Moment>().ok()? * scale)
}

/// Reads `2025-06-23T13:09:52.409+02:00`, in seconds since 1970.
fn date(text: &str) -> Option<Moment> {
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
    let minutes = 60 * hour + minute - offset(zone.trim())?;
    let seconds = date.midnight().assume_utc().unix_timestamp() + 60 * minutes + second;
    Some(Moment::from(seconds) * UNIT + fraction_of(fraction)?)
}

/// Reads three numbers of at most four digits.
fn numbers(text: &str, between: char) -> Option<[i64; 3]> {
    let longest = 4;
    let mut parts = text.split(between).map(|part| {
        if is_digits(part) && part.len() <= longest { part.parse().ok() } else { None }
    });
    let three = [parts.next()??, parts.next()??, parts.next()??];
    parts.next().is_none().then_some(three)
}

/// The minutes that a zone is ahead of UTC.
fn offset(zone: &str) -> Option<i64> {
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
