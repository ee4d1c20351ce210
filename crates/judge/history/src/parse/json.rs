//! Parses JSON objects into values.

use std::borrow::Cow;
use std::fmt;

use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::Fields;
use super::edn::{DEPTH_MAX, number};
use super::syntax_error::SyntaxError;
use super::value_counter::ValueCounter;
use crate::limits::Limits;
use crate::value::Value;

/// The fields of a JSON object in input order, with their values unparsed.
struct RawJsonObject<'t>(Vec<(Cow<'t, str>, &'t RawValue)>);

impl<'de> Deserialize<'de> for RawJsonObject<'de> {
    fn deserialize<D: Deserializer<'de>>(reader: D) -> Result<Self, D::Error> {
        struct FieldVisitor;
        impl<'de> Visitor<'de> for FieldVisitor {
            type Value = RawJsonObject<'de>;

            fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                out.write_str("an object")
            }

            fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<Self::Value, M::Error> {
                let mut fields = Vec::new();
                while let Some((CowString(name), value)) = map.next_entry()? {
                    fields.push((name, value));
                }
                Ok(RawJsonObject(fields))
            }
        }
        reader.deserialize_map(FieldVisitor)
    }
}

/// A string that is copied only if it has escapes.
#[derive(Deserialize)]
struct CowString<'t>(#[serde(borrow)] Cow<'t, str>);

/// Parses the object at an offset, and appends its fields. Returns the offset of its end.
pub(super) fn fields<'t>(
    text: &'t str,
    at: usize,
    fields: &mut Fields<'t>,
    limits: Limits,
) -> Result<usize, SyntaxError> {
    let mut objects = serde_json::Deserializer::from_str(&text[at..]).into_iter();
    let invalid = |why: &str, is_unfinished: bool| SyntaxError {
        is_unfinished,
        ..SyntaxError::new(at, format!("this is no JSON object: {why}"))
    };
    let object = objects.next().ok_or_else(|| invalid("the text ends", true))?;
    let RawJsonObject(pairs) = object.map_err(|error| {
        // A number that is cut after its sign, its point or its `e` counts as invalid for serde.
        let is_cut_number = text.ends_with(['-', '+', '.', 'e', 'E']);
        invalid(&message(&error), error.is_eof() || is_cut_number)
    })?;

    let mut values = ValueCounter::new(limits);
    for (name, raw) in pairs {
        fields.push((name, value(raw, &mut values).map_err(|error| SyntaxError { at, ..error })?));
    }
    Ok(at + objects.byte_offset())
}

pub(super) fn value(raw: &RawValue, values: &mut ValueCounter) -> Result<Value, SyntaxError> {
    next_value(&mut raw.get(), 1, values)
}

/// Parses one value from the start of valid JSON and advances `text`. serde's own value type would
/// lose the precision of long numbers.
fn next_value(
    text: &mut &str,
    depth: usize,
    values: &mut ValueCounter,
) -> Result<Value, SyntaxError> {
    let invalid = |message| SyntaxError::new(0, message);
    values.add()?;
    if depth > DEPTH_MAX {
        return Err(invalid(format!(
            "values are nested more than {DEPTH_MAX} deep, which is the limit"
        )));
    }
    let (whole, bytes) = (*text, text.as_bytes());
    if let Some(open @ (b'{' | b'[')) = bytes.first() {
        let (mut parts, mut rest) = (Vec::new(), &whole[1..]);
        loop {
            let is_blank = |byte: &u8| byte.is_ascii_whitespace() || matches!(byte, b',' | b':');
            rest = &rest[rest.bytes().take_while(is_blank).count()..];
            if matches!(rest.as_bytes().first(), Some(b']' | b'}') | None) {
                *text = rest.get(1..).unwrap_or_default();
                return if *open == b'[' {
                    Ok(Value::List(parts))
                } else {
                    object(parts).map_err(invalid)
                };
            }
            parts.push(next_value(&mut rest, depth + 1, values)?);
        }
    }
    if bytes.first() == Some(&b'"') {
        let mut strings = serde_json::Deserializer::from_str(whole).into_iter::<String>();
        let string = strings.next().transpose().map_err(|error| invalid(message(&error)))?;
        *text = &whole[strings.byte_offset()..];
        return Ok(Value::Text(string.unwrap_or_default()));
    }
    let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'+' | b'.');
    let word;
    (word, *text) = whole.split_at(whole.bytes().take_while(is_part).count());
    Ok(match word {
        "null" => Value::Nil,
        "true" | "false" => Value::Bool(word == "true"),
        _ => number(word).unwrap_or_else(|| Value::Symbol(word.into())),
    })
}

/// Builds a map from a list of alternating keys and values.
fn object(parts: Vec<Value>) -> Result<Value, String> {
    let mut parts = parts.into_iter();
    let mut pairs: Vec<(Value, Value)> =
        std::iter::from_fn(|| parts.next().zip(parts.next())).collect();
    pairs.sort_unstable();
    match pairs.windows(2).find(|two| two[0].0 == two[1].0) {
        Some(two) => Err(format!("an object has its field {} twice", two[0].0)),
        None => Ok(Value::Map(pairs)),
    }
}

/// Formats a JSON syntax error without serde's trailing position.
pub(super) fn message(error: &serde_json::Error) -> String {
    let text = error.to_string();
    text.rsplit_once(" at line ").map_or(&*text, |(text, _)| text).into()
}
