//! Parses JSON histories with one record per event or operation. The records may be concatenated,
//! in one array, or in an array that is a field of an object.

use std::borrow::Cow;
use std::fmt;

use serde::Deserialize;
use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use crate::event::{HistoryError, HistoryEvent};
use crate::parse::edn::DEPTH_MAX;
use crate::parse::edn_events::excerpt;
use crate::parse::event_order::HistoryRecordSink;
use crate::parse::jepsen_log;
use crate::parse::line_counter::LineCounter;
use crate::parse::record_fields::{HistoryRecordFields, ParsedHistoryRecord};
use crate::value::Value;

/// The lower-case names of the JSON object fields that may hold a history's list of events.
const EVENT_LIST_FIELDS: [&str; 8] =
    ["history", "ops", "operations", "events", "entries", "records", "log", "data"];

/// The fields of a JSON object in input order, with their values unparsed.
pub(super) struct RawJsonObject<'t>(pub(super) Vec<(Cow<'t, str>, &'t RawValue)>);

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

/// A visitor that collects the unparsed elements of a JSON array, keeping those before a syntax
/// error.
struct RawJsonArrayCollector<'a, 't>(&'a mut Vec<&'t RawValue>);

impl<'de> DeserializeSeed<'de> for RawJsonArrayCollector<'_, 'de> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, reader: D) -> Result<(), D::Error> {
        reader.deserialize_seq(self)
    }
}

impl<'de> Visitor<'de> for RawJsonArrayCollector<'_, 'de> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a list")
    }

    fn visit_seq<S: SeqAccess<'de>>(self, mut list: S) -> Result<(), S::Error> {
        while let Some(element) = list.next_element()? {
            self.0.push(element);
        }
        Ok(())
    }
}

fn elements<'t>(text: &'t str, out: &mut Vec<&'t RawValue>) -> serde_json::Result<()> {
    let mut reader = serde_json::Deserializer::from_str(text);
    RawJsonArrayCollector(out).deserialize(&mut reader)?;
    reader.end()
}

/// Converts raw JSON to a `Value`.
pub(super) fn value(raw: &RawValue, depth: usize) -> Result<Value, String> {
    next_value(&mut raw.get(), depth)
}

/// Parses one value from the start of valid JSON and advances `text`. serde's own value type would
/// lose the precision of long numbers.
fn next_value(text: &mut &str, depth: usize) -> Result<Value, String> {
    if depth > DEPTH_MAX {
        return Err(format!("values are nested more than {DEPTH_MAX} deep"));
    }
    let (whole, bytes) = (*text, text.as_bytes());
    if let Some(open @ (b'{' | b'[')) = bytes.first() {
        let (mut parts, mut rest) = (Vec::new(), &whole[1..]);
        loop {
            let is_blank = |byte: &u8| byte.is_ascii_whitespace() || matches!(byte, b',' | b':');
            rest = &rest[rest.bytes().take_while(is_blank).count()..];
            if matches!(rest.as_bytes().first(), Some(b']' | b'}') | None) {
                *text = rest.get(1..).unwrap_or_default();
                return if *open == b'[' { Ok(Value::List(parts)) } else { object(parts) };
            }
            parts.push(next_value(&mut rest, depth + 1)?);
        }
    }
    if bytes.first() == Some(&b'"') {
        let mut strings = serde_json::Deserializer::from_str(whole).into_iter::<String>();
        let string = strings.next().transpose().map_err(|error| json_error_message(&error))?;
        *text = &whole[strings.byte_offset()..];
        return Ok(Value::Text(string.unwrap_or_default()));
    }
    let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'+' | b'.');
    let word;
    (word, *text) = whole.split_at(whole.bytes().take_while(is_part).count());
    Ok(match word {
        "null" => Value::Nil,
        "true" | "false" => Value::Bool(word == "true"),
        _ => number(word),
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

/// Parses an integer, even if it is written as `1.0`. Any other number is kept as text.
fn number(text: &str) -> Value {
    if let Ok(number) = text.parse() {
        return Value::Int(number);
    }
    // An `f64` represents integers exactly below this bound.
    let exact = 1_i64 << f64::MANTISSA_DIGITS;
    match text.parse::<f64>() {
        Ok(real) if real.fract() == 0.0 && real.abs() < exact as f64 => Value::Int(real as i64),
        _ => Value::Symbol(text.into()),
    }
}

/// Formats a JSON syntax error without serde's trailing position.
fn json_error_message(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let text = text.rsplit_once(" at line ").map_or(&*text, |(text, _)| text);
    format!("invalid JSON: {text}")
}

/// Parses the events in `text`, which starts at line number `line`, into `sink`. Returns the line
/// of the last event if the input is truncated within it.
pub(super) fn read_into(
    text: &str,
    line: u32,
    sink: &mut dyn HistoryRecordSink,
) -> Result<Option<u32>, HistoryError> {
    let mut parser = JsonHistoryParser {
        text,
        lines: LineCounter::new(text, line),
        fields: HistoryRecordFields::default(),
        sink,
        truncated_line: None,
    };
    if text.trim_start().starts_with('[') {
        parser.list(text)?;
    } else {
        parser.objects()?;
    }
    Ok(parser.truncated_line)
}

struct JsonHistoryParser<'t> {
    text: &'t str,
    lines: LineCounter<'t>,
    fields: HistoryRecordFields,
    sink: &'t mut dyn HistoryRecordSink,
    /// The line of the last event, if the input ends within it.
    truncated_line: Option<u32>,
}

impl<'t> JsonHistoryParser<'t> {
    /// Parses concatenated JSON objects, optionally separated by commas.
    fn objects(&mut self) -> Result<(), HistoryError> {
        let blank = |c: char| c.is_whitespace() || c == ',';
        let mut at = 0;
        loop {
            let rest = self.text[at..].trim_start_matches(blank);
            at = self.text.len() - rest.len();
            let mut objects = serde_json::Deserializer::from_str(rest).into_iter::<&RawValue>();
            match objects.next() {
                None => return Ok(()),
                Some(Ok(raw)) => {
                    if self.sink.len() == 0
                        && !is_event(raw)
                        && let Some(list) = list_of(raw)
                    {
                        return self.list(list.get());
                    }
                    self.record(raw)?;
                }
                Some(Err(error)) => return self.handle_error(at, at, &error),
            }
            at += objects.byte_offset();
        }
    }

    fn list(&mut self, text: &'t str) -> Result<(), HistoryError> {
        let mut records = Vec::new();
        let read = elements(text, &mut records);
        let last = records.last().map_or(text, |raw| raw.get());
        for raw in records {
            self.record(raw)?;
        }
        let from = self.offset(last) + last.len();
        read.or_else(|error| self.handle_error(self.offset(text), from, &error))
    }

    /// Returns the byte offset of `part`, a substring of the input.
    fn offset(&self, part: &str) -> usize {
        (part.as_ptr() as usize).saturating_sub(self.text.as_ptr() as usize)
    }

    /// Drops a truncated last event, and reports any other JSON error.
    fn handle_error(
        &mut self,
        start: usize,
        from: usize,
        error: &serde_json::Error,
    ) -> Result<(), HistoryError> {
        if error.is_eof() && self.sink.len() > 0 {
            let rest = &self.text[from.min(self.text.len())..];
            let blank = |c: char| c.is_whitespace() || c == ',';
            let from = self.text.len() - rest.trim_start_matches(blank).len();
            self.truncated_line = Some(self.lines.locate(from).0);
            return Ok(());
        }
        let line = self.lines.locate(start).0 + (error.line() as u32).saturating_sub(1);
        Err(HistoryError { line, column: None, message: json_error_message(error) })
    }

    fn record(&mut self, raw: &'t RawValue) -> Result<(), HistoryError> {
        let at = self.offset(raw.get());
        let line = self.lines.locate(at).0;
        let bad = |what| HistoryError { line, column: None, message: what };
        let Ok(RawJsonObject(fields)) = serde_json::from_str(raw.get()) else {
            return Err(bad(format!("an event must be an object, not {}", excerpt(raw.get()))));
        };
        if let Some(message) = message(&fields) {
            return self.message(&message, line);
        }
        self.fields.clear();
        for (name, raw) in fields {
            let value = value(raw, 1).map_err(bad)?;
            self.fields.add(&name, value).map_err(bad)?;
        }
        self.sink.add(self.fields.finish(line).map_err(bad)?)
    }

    /// Parses the events in the message of a JSON log record, which Jepsen can write.
    fn message(&mut self, message: &str, line: u32) -> Result<(), HistoryError> {
        let log = jepsen_log::read(message).map_err(|bad| HistoryError { line, ..bad })?;
        for event in log.events {
            let event = HistoryEvent { line, ..event };
            self.sink.add(ParsedHistoryRecord::Event { event, index: None, time: None })?;
        }
        (0..log.non_client_events).try_for_each(|_| self.sink.add(ParsedHistoryRecord::NonClient))
    }
}

/// Returns whether a JSON object is an event, a log record, or contains a list of events.
pub(super) fn has_event(raw: &RawValue) -> bool {
    let Ok(RawJsonObject(fields)) = serde_json::from_str(raw.get()) else { return false };
    message(&fields).is_some() || is_event(raw) || list_of(raw).is_some()
}

fn is_event(raw: &RawValue) -> bool {
    let Ok(RawJsonObject(fields)) = serde_json::from_str(raw.get()) else { return false };
    let mut known = HistoryRecordFields::default();
    let mut values = fields.into_iter().filter_map(|(name, raw)| Some((name, value(raw, 1).ok()?)));
    values.all(|(name, value)| known.add(&name, value).is_ok()) && known.is_event()
}

/// Returns the message of a JSON log record, which has the fields `level` and `message`.
fn message<'t>(fields: &[(Cow<'t, str>, &'t RawValue)]) -> Option<Cow<'t, str>> {
    let field = |wanted: &str| fields.iter().find(|(name, _)| name == wanted);
    field("level")?;
    let CowString(message) = serde_json::from_str(field("message")?.1.get()).ok()?;
    Some(message)
}

fn begins_with_event(raw: &RawValue) -> bool {
    let Some(inner) = raw.get().strip_prefix('[') else { return false };
    let mut inner = serde_json::Deserializer::from_str(inner).into_iter::<&RawValue>();
    inner.next().is_some_and(|first| first.is_ok_and(is_event))
}

/// Returns the field of a JSON object that holds the list of events.
fn list_of(raw: &RawValue) -> Option<&RawValue> {
    let RawJsonObject(fields) = serde_json::from_str(raw.get()).ok()?;
    let lists = |name: &str| EVENT_LIST_FIELDS.iter().any(|known| known.eq_ignore_ascii_case(name));
    let is_list = |raw: &RawValue| raw.get().starts_with('[');
    let named = fields.iter().find(|(name, raw)| lists(name) && is_list(raw));
    named.or_else(|| fields.iter().find(|(_, raw)| begins_with_event(raw))).map(|(_, raw)| *raw)
}
