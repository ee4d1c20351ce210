//! Keeps the digits of integers beyond 64 bits, such as a UUID as a number.
//!
//! `serde_json` rounds them to floats, which would make different ids equal and change a message on
//! its way. Its feature against that would apply to all of Quorate. So between reading and writing
//! a message, such an integer is an object with its digits as text.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use serde_json::{Value as Json, json};

/// The only key of an object that stands for an integer.
const TAG: &str = "$quorate-integer";

/// Parses JSON without rounding an integer.
pub(crate) fn parse(text: &str) -> serde_json::Result<Json> {
    let mut value = serde_json::from_str(text)?;
    restore(&mut value, text)?;
    Ok(value)
}

/// Writes what [`parse`] has read.
pub(crate) fn write(value: &Json) -> String {
    // The quotation marks within a JSON string are escaped, so no string has this text.
    let (text, opening) = (value.to_string(), format!("{{\"{TAG}\":\""));
    let mut parts = text.split(&opening);
    let mut written = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        written += &part.replacen("\"}", "", 1);
    }
    written
}

/// Returns true if a value contains a number that is no integer of 64 bits.
pub(crate) fn has_float(value: &Json) -> bool {
    match value {
        Json::Array(elements) => elements.iter().any(has_float),
        Json::Object(map) => map.values().any(has_float),
        other => other.is_f64(),
    }
}

/// Replaces each float in `value` that is an integer in `text`, from which `value` was parsed.
fn restore(value: &mut Json, text: &str) -> serde_json::Result<()> {
    if !has_float(value) {
        return Ok(());
    }

    match value {
        Json::Array(elements) => {
            let texts: Vec<&RawValue> = serde_json::from_str(text)?;
            for (element, text) in elements.iter_mut().zip(texts) {
                restore(element, text.get())?;
            }
        }
        Json::Object(map) => {
            let texts: BTreeMap<String, &RawValue> = serde_json::from_str(text)?;
            for (key, text) in texts {
                restore(&mut map[&key], text.get())?;
            }
        }
        _ if text.contains(['.', 'e', 'E']) => {}
        _ => *value = json!({TAG: text}),
    }
    Ok(())
}
