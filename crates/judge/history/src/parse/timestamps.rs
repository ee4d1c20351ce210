//! Reads a time: a number, or a date in one of the forms that programs print.

use time::format_description::well_known::{Iso8601, Rfc2822, Rfc3339};
use time::{OffsetDateTime, PrimitiveDateTime, UtcOffset};

use super::edn::number;
use crate::abbreviate::format_value;
use crate::value::Value;

/// A time in units of 10⁻¹⁸ of the file's own unit. A float would make close times equal.
pub(super) type Time = i128;

const DECIMALS: usize = 18;

/// The kinds of times. Two of different kinds cannot be compared.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TimeKind {
    Number,
    Date,
    DateWithoutZone,
}

/// Reads the time in the field `name`.
pub(super) fn time(value: &Value, name: &str) -> Result<(Time, TimeKind), String> {
    let time = match value {
        // JSON often has numbers of 64 bits as strings.
        Value::Text(text) => date(text).or_else(|| of_number(&number(text)?)),
        Value::Tagged(tag, date) if tag == "inst" => return time(date, name),
        _ => of_number(value),
    };
    time.ok_or_else(|| {
        format!(
            "the {name} {} is neither a number nor a date such as \"2025-06-23T13:09:52.4Z\" or \
            \"2025-06-23 15:09:52 +0200\"",
            format_value(value)
        )
    })
}

fn of_number(value: &Value) -> Option<(Time, TimeKind)> {
    let time = match value {
        Value::Int(number) => Time::from(*number) * Time::pow(10, DECIMALS as u32),
        Value::Symbol(decimal) => {
            let (whole, fraction) = decimal.split_once('.').unwrap_or((decimal, ""));
            format!("{whole}{fraction:0<DECIMALS$.DECIMALS$}").parse().ok()?
        }
        _ => return None,
    };
    Some((time, TimeKind::Number))
}

fn date(text: &str) -> Option<(Time, TimeKind)> {
    let (date, kind) = match OffsetDateTime::parse(text, &Rfc3339) {
        Ok(date) => (date, TimeKind::Date),
        Err(_) => iso_date(text.trim())
            .or_else(|| Some((OffsetDateTime::parse(text, &Rfc2822).ok()?, TimeKind::Date)))?,
    };
    Some((date.unix_timestamp_nanos() * 1_000_000_000, kind))
}

/// Reads a date of ISO 8601, with the liberties that programs take: a blank for the `T`, and an
/// offset in either form or none.
fn iso_date(text: &str) -> Option<(OffsetDateTime, TimeKind)> {
    let (day, rest) = text.split_once(['T', 't', ' '])?;
    let is_clock = |letter: char| letter.is_ascii_digit() || matches!(letter, ':' | '.' | ',');
    let (clock, zone) = rest.split_at(rest.find(|letter| !is_clock(letter)).unwrap_or(rest.len()));
    let local = PrimitiveDateTime::parse(&format!("{day}T{clock}"), &Iso8601::DEFAULT).ok()?;

    // Go and Java print the name of the zone after its offset, which alone tells the instant.
    let offset = match zone.trim_start().split([' ', '[']).next()? {
        "" if zone.is_empty() => return Some((local.assume_utc(), TimeKind::DateWithoutZone)),
        "Z" | "z" | "UTC" | "GMT" => UtcOffset::UTC,
        offset => UtcOffset::parse(offset, &Iso8601::DEFAULT).ok()?,
    };
    Some((local.assume_offset(offset), TimeKind::Date))
}
