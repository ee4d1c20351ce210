//! Histories in JSON: a record for each event or each operation, one after the other, in one list,
//! or in a list that is a field of an object.

use std::borrow::Cow;
use std::fmt;

use serde::Deserialize;
use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use crate::event::{BadHistory, Event};
use crate::read::edn::DEPTH_MAX;
use crate::read::fields::{Fields, Said};
use crate::read::lines;
use crate::read::maps::shortened;
use crate::read::order::Sink;
use crate::read::places::Places;
use crate::value::Value;

/// The names of fields that hold the events, in lower case.
const LISTS: [&str; 8] =
    ["history", "ops", "operations", "events", "entries", "records", "log", "data"];

/// The fields of an object in their order, each as it is written.
pub(super) struct Object<'t>(pub(super) Vec<(Cow<'t, str>, &'t RawValue)>);

impl<'de> Deserialize<'de> for Object<'de> {
    fn deserialize<D: Deserializer<'de>>(reader: D) -> Result<Self, D::Error> {
        struct Parts;
        impl<'de> Visitor<'de> for Parts {
            type Value = Object<'de>;

            fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                out.write_str("an object")
            }

            fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<Self::Value, M::Error> {
                let mut fields = Vec::new();
                while let Some((Name(name), value)) = map.next_entry()? {
                    fields.push((name, value));
                }
                Ok(Object(fields))
            }
        }
        reader.deserialize_map(Parts)
    }
}

/// A string that is copied only if it has escapes.
#[derive(Deserialize)]
struct Name<'t>(#[serde(borrow)] Cow<'t, str>);

/// Takes the elements of a list, each as it is written, up to where the list is wrong.
struct Elements<'a, 't>(&'a mut Vec<&'t RawValue>);

impl<'de> DeserializeSeed<'de> for Elements<'_, 'de> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, reader: D) -> Result<(), D::Error> {
        reader.deserialize_seq(self)
    }
}

impl<'de> Visitor<'de> for Elements<'_, 'de> {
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

fn elements<'t>(text: &'t str, found: &mut Vec<&'t RawValue>) -> serde_json::Result<()> {
    let mut reader = serde_json::Deserializer::from_str(text);
    Elements(found).deserialize(&mut reader)?;
    reader.end()
}

/// The value that a part of a text stands for.
pub(super) fn value(raw: &RawValue, depth: usize) -> Result<Value, String> {
    next_value(&mut raw.get(), depth)
}

/// Takes a value from the beginning of valid JSON. serde's own values would lose long numbers.
fn next_value(text: &mut &str, depth: usize) -> Result<Value, String> {
    if depth > DEPTH_MAX {
        return Err(format!("values stand in each other over {DEPTH_MAX} deep"));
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
        let string = strings.next().transpose().map_err(|error| said_by(&error))?;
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

/// The map whose keys and values alternate in a list.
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

/// An integer, also if it is written as `1.0`, and else the digits.
fn number(text: &str) -> Value {
    if let Ok(number) = text.parse() {
        return Value::Int(number);
    }
    // Up to here a number of 64 bits with a point is exact.
    let exact = 1_i64 << f64::MANTISSA_DIGITS;
    match text.parse::<f64>() {
        Ok(real) if real.fract() == 0.0 && real.abs() < exact as f64 => Value::Int(real as i64),
        _ => Value::Word(text.into()),
    }
}

/// What is wrong, without the place that stands at the end.
fn said_by(error: &serde_json::Error) -> String {
    let what = error.to_string();
    let what = what.rsplit_once(" at line ").map_or(&*what, |(what, _)| what);
    format!("this is no JSON: {what}")
}

/// Reads the events of a text that begins in a line. Returns the line of one that the text ends in.
pub(super) fn read_into(
    text: &str,
    line: u32,
    found: &mut dyn Sink,
) -> Result<Option<u32>, BadHistory> {
    let mut history = History {
        text,
        places: Places::new(text, line),
        fields: Fields::default(),
        found,
        cut: None,
    };
    if text.trim_start().starts_with('[') {
        history.list(text)?;
    } else {
        history.objects()?;
    }
    Ok(history.cut)
}

struct History<'t> {
    text: &'t str,
    places: Places<'t>,
    fields: Fields,
    found: &'t mut dyn Sink,
    /// The line of an event that the text ends in.
    cut: Option<u32>,
}

impl<'t> History<'t> {
    /// Reads what stands one after the other, also with commas between.
    fn objects(&mut self) -> Result<(), BadHistory> {
        let blank = |c: char| c.is_whitespace() || c == ',';
        let mut at = 0;
        loop {
            let rest = self.text[at..].trim_start_matches(blank);
            at = self.text.len() - rest.len();
            let mut objects = serde_json::Deserializer::from_str(rest).into_iter::<&RawValue>();
            match objects.next() {
                None => return Ok(()),
                Some(Ok(raw)) => {
                    if self.found.len() == 0
                        && !is_event(raw)
                        && let Some(list) = list_of(raw)
                    {
                        return self.list(list.get());
                    }
                    self.record(raw)?;
                }
                Some(Err(error)) => return self.stopped(at, at, &error),
            }
            at += objects.byte_offset();
        }
    }

    fn list(&mut self, text: &'t str) -> Result<(), BadHistory> {
        let mut found = Vec::new();
        let read = elements(text, &mut found);
        let last = found.last().map_or(text, |raw| raw.get());
        for raw in found {
            self.record(raw)?;
        }
        let from = self.offset(last) + last.len();
        read.or_else(|error| self.stopped(self.offset(text), from, &error))
    }

    /// The offset of a part of the text.
    fn offset(&self, part: &str) -> usize {
        (part.as_ptr() as usize).saturating_sub(self.text.as_ptr() as usize)
    }

    /// Leaves out an event that the text ends in. Other mistakes are refused.
    fn stopped(
        &mut self,
        start: usize,
        from: usize,
        error: &serde_json::Error,
    ) -> Result<(), BadHistory> {
        if error.is_eof() && self.found.len() > 0 {
            let rest = &self.text[from.min(self.text.len())..];
            let blank = |c: char| c.is_whitespace() || c == ',';
            let from = self.text.len() - rest.trim_start_matches(blank).len();
            self.cut = Some(self.places.of(from).0);
            return Ok(());
        }
        let line = self.places.of(start).0 + (error.line() as u32).saturating_sub(1);
        Err(BadHistory { line, column: None, what: said_by(error) })
    }

    fn record(&mut self, raw: &'t RawValue) -> Result<(), BadHistory> {
        let at = self.offset(raw.get());
        let line = self.places.of(at).0;
        let bad = |what| BadHistory { line, column: None, what };
        let Ok(Object(fields)) = serde_json::from_str(raw.get()) else {
            return Err(bad(format!(
                "an event is an object, and this is {}",
                shortened(raw.get())
            )));
        };
        if let Some(message) = message(&fields) {
            return self.message(&message, line);
        }
        self.fields.clear();
        for (name, raw) in fields {
            let value = value(raw, 1).map_err(bad)?;
            self.fields.add(&name, value).map_err(bad)?;
        }
        self.found.add(self.fields.said(line).map_err(bad)?)
    }

    /// Reads what a program's log in JSON says: Jepsen can write such a one.
    fn message(&mut self, message: &str, line: u32) -> Result<(), BadHistory> {
        let found = lines::read(message).map_err(|bad| BadHistory { line, ..bad })?;
        for event in found.events {
            let event = Event { line, ..event };
            self.found.add(Said::Event { event, index: None, time: None })?;
        }
        (0..found.others).try_for_each(|_| self.found.add(Said::Other))
    }
}

/// Says whether an object is an event, or has a list of them.
pub(super) fn has_event(raw: &RawValue) -> bool {
    let Ok(Object(fields)) = serde_json::from_str(raw.get()) else { return false };
    message(&fields).is_some() || is_event(raw) || list_of(raw).is_some()
}

fn is_event(raw: &RawValue) -> bool {
    let Ok(Object(fields)) = serde_json::from_str(raw.get()) else { return false };
    let mut known = Fields::default();
    let mut values = fields.into_iter().filter_map(|(name, raw)| Some((name, value(raw, 1).ok()?)));
    values.all(|(name, value)| known.add(&name, value).is_ok()) && known.is_event()
}

/// The text of a record that a logger wrote.
fn message<'t>(fields: &[(Cow<'t, str>, &'t RawValue)]) -> Option<Cow<'t, str>> {
    let field = |wanted: &str| fields.iter().find(|(name, _)| name == wanted);
    field("level")?;
    let Name(message) = serde_json::from_str(field("message")?.1.get()).ok()?;
    Some(message)
}

fn begins_with_event(raw: &RawValue) -> bool {
    let Some(inner) = raw.get().strip_prefix('[') else { return false };
    let mut inner = serde_json::Deserializer::from_str(inner).into_iter::<&RawValue>();
    inner.next().is_some_and(|first| first.is_ok_and(is_event))
}

/// The list of events that is a field of an object.
fn list_of(raw: &RawValue) -> Option<&RawValue> {
    let Object(fields) = serde_json::from_str(raw.get()).ok()?;
    let lists = |name: &str| LISTS.iter().any(|known| known.eq_ignore_ascii_case(name));
    let is_list = |raw: &RawValue| raw.get().starts_with('[');
    let named = fields.iter().find(|(name, raw)| lists(name) && is_list(raw));
    named.or_else(|| fields.iter().find(|(_, raw)| begins_with_event(raw))).map(|(_, raw)| *raw)
}
