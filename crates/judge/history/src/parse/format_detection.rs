//! Detects the format of a history and dispatches to its parser.

use std::borrow::Cow;

use serde_json::value::RawValue;

use crate::abbreviate::abbreviate;
use crate::event::{HistoryError, ParsedEvents};
use crate::parse::edn::EdnReader;
use crate::parse::edn_events::{excerpt, truncation_note};
use crate::parse::event_order::{HistoryRecordSink, UnorderedEvents};
use crate::parse::record_fields::HistoryRecordFields;
use crate::parse::{dbcop_and_plume, edn_events, jepsen_log, json};

/// A file format for histories.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HistoryFormat {
    /// Lines of `process :type :f value`, alone or within a program's log, as written by Jepsen and
    /// Maelstrom and found in Porcupine's test data.
    JepsenLog,
    /// A history file with one EDN map per event.
    Edn,
    /// A history file with one JSON object per event or operation.
    Json,
    /// dbcop's JSON: a list of sessions, each a list of transactions.
    Dbcop,
    /// The text format of Plume and PolySI: one line `r(key,value,session,transaction)` or `w(...)`
    /// per step.
    Plume,
}

impl HistoryFormat {
    /// All supported file formats for histories.
    pub const ALL: [Self; 5] = [Self::JepsenLog, Self::Edn, Self::Json, Self::Dbcop, Self::Plume];

    /// Returns the name of the format on the command line.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::JepsenLog => "jepsen-log",
            Self::Edn => "edn",
            Self::Json => "json",
            Self::Dbcop => "dbcop",
            Self::Plume => "plume",
        }
    }
}

const HINT: &str = "a history has lines such as 0 :invoke :read nil, or a map for each event in \
                     EDN or JSON";

/// Parses the events of a history. If `format` is `None`, it is detected from the content.
///
/// The events are returned in real-time order: the order of the text, unless their indices or
/// timestamps differ from it.
///
/// # Errors
///
/// Fails with the first invalid line if the text is not a history in a known format.
pub fn parse_events(
    text: &str,
    format: Option<HistoryFormat>,
) -> Result<ParsedEvents, HistoryError> {
    let text = strip_escapes(text.strip_prefix('\u{feff}').unwrap_or(text));
    if text.trim().is_empty() {
        return Err(error_at(1, format!("the text is empty: {HINT}")));
    }
    let found = format.unwrap_or_else(|| detect_format(&text));
    // These look like Porcupine's operations, but mean something else.
    if found == HistoryFormat::Json && text.contains("\"OperationsOnSuccess\":") {
        let message = "records of etcd's robustness tests are not read: use the checker of these \
                       tests, or record the operations get, put and cas";
        return Err(error_at(1, message.to_string()));
    }
    let log = match found {
        HistoryFormat::JepsenLog => jepsen_log::read(&text),
        HistoryFormat::Edn => parse_all(&text, edn_events::read_into),
        HistoryFormat::Json => parse_all(&text, json::read_into),
        HistoryFormat::Dbcop => dbcop_and_plume::dbcop(&text),
        HistoryFormat::Plume => dbcop_and_plume::plume(&text),
    };
    let mut log = log.map_err(|mut bad| {
        shorten(&mut bad.message);
        diagnose_mixed_formats(&text, found, bad)
    })?;
    log.notes.iter_mut().for_each(shorten);
    if log.events.is_empty() && log.non_client_events == 0 {
        return Err(no_events_error(&text));
    }
    Ok(log)
}

/// Memory estimates in bytes: for a line with the usual number of tokens of an event, and for each
/// further token.
const LINE_BYTES: u64 = 400;
const TOKENS_PER_LINE: u64 = 16;
const TOKEN_BYTES: u64 = 72;

/// Estimates the memory in bytes needed to parse a history and prepare its search. Returns 0 for a
/// text of less than a megabyte.
#[must_use]
pub fn estimate_memory(text: &str) -> u64 {
    if text.len() < 1 << 20 {
        return 0;
    }
    let lines = memchr::memchr_iter(b'\n', text.as_bytes()).count() as u64;
    let ends_word = |byte: &u8| u8::from(matches!(byte, b' ' | b',' | b'[' | b'{'));
    let in_part = |part: &[u8]| u64::from(part.iter().map(ends_word).fold(0, u8::wrapping_add));
    let tokens: u64 = text.as_bytes().chunks(128).map(in_part).sum();
    let more = tokens.saturating_sub(TOKENS_PER_LINE * lines);
    2 * text.len() as u64 + LINE_BYTES * lines + TOKEN_BYTES * more
}

fn error_at(line: u32, message: String) -> HistoryError {
    HistoryError { line, column: None, message }
}

/// The maximum length of an error message or warning, in characters.
const MAX_MESSAGE_CHARS: usize = 200;

fn shorten(sentence: &mut String) {
    if sentence.len() > MAX_MESSAGE_CHARS {
        *sentence = abbreviate(sentence, MAX_MESSAGE_CHARS).into_owned();
    }
}

/// Replaces a parse error with a clearer one if it stems from events in two different formats.
fn diagnose_mixed_formats(text: &str, found: HistoryFormat, wrong: HistoryError) -> HistoryError {
    let Some(line) = text.lines().nth(wrong.line.saturating_sub(1) as usize) else { return wrong };
    let line = line.trim_start();
    let (here, is_other) = match line.as_bytes().first() {
        Some(b'{') if line.trim_end().len() == 1 => return wrong,
        Some(b'{') if is_json(line) => ("JSON", found == HistoryFormat::Edn),
        Some(b'{') => ("EDN", found == HistoryFormat::Json),
        _ => ("a line of a log", found != HistoryFormat::JepsenLog && jepsen_log::has_event(line)),
    };
    if !is_other || wrong.line == 1 {
        return wrong;
    }
    let message = format!(
        "this event is {here}, but those before it are {}: use one format",
        if found == HistoryFormat::Edn { "EDN" } else { "JSON" }
    );
    error_at(wrong.line, message)
}

/// Returns the error for a text without events, quoting what it contains instead.
fn no_events_error(text: &str) -> HistoryError {
    let mut first = None;
    for (number, line) in (1..).zip(text.lines()) {
        if line.starts_with('{') && is_event(line) {
            let message = "the events begin here: leave out the lines before this one";
            return error_at(number, message.into());
        }
        if first.is_none() && !line.trim().is_empty() {
            first = Some((number, line));
        }
    }
    let (number, line) = first.unwrap_or((1, ""));
    error_at(number, format!("no events found, only text like {}: {HINT}", excerpt(line.trim())))
}

/// Removes terminal escape sequences and replaces no-break spaces with ordinary ones.
fn strip_escapes(text: &str) -> Cow<'_, str> {
    const ESCAPE: char = '\u{1b}';
    const NO_BREAK_SPACE: char = '\u{a0}';
    let has = |character: char| {
        let mut bytes = [0; 4];
        memchr::memmem::find(text.as_bytes(), character.encode_utf8(&mut bytes).as_bytes())
            .is_some()
    };
    if !has(ESCAPE) && !has(NO_BREAK_SPACE) {
        return Cow::Borrowed(text);
    }
    let mut plain = String::with_capacity(text.len());
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            NO_BREAK_SPACE => plain.push(' '),
            ESCAPE if characters.next_if_eq(&'[').is_some() => {
                while characters.next_if(|c| c.is_ascii_digit() || matches!(c, ';' | '?')).is_some()
                {
                }
                characters.next_if(char::is_ascii_alphabetic);
            }
            ESCAPE => {}
            character => plain.push(character),
        }
    }
    Cow::Owned(plain)
}

/// Detects the format from the start of `text`. A text whose first map is not an event may be a
/// program's log.
pub(super) fn detect_format(text: &str) -> HistoryFormat {
    if dbcop_and_plume::is_plume(text) {
        return HistoryFormat::Plume;
    } else if dbcop_and_plume::is_dbcop(text) {
        return HistoryFormat::Dbcop;
    }
    let start = after_comments(text);
    let rest = text[start..].trim_start_matches(|c: char| c.is_whitespace() || "[(".contains(c));
    let format = match (text.as_bytes().get(start), rest.as_bytes().first()) {
        (Some(b'{' | b'['), Some(b'{')) if is_json(rest) => HistoryFormat::Json,
        (Some(b'{' | b'[' | b'(' | b'#'), Some(b'{' | b'#' | b']' | b')')) => HistoryFormat::Edn,
        _ => return HistoryFormat::JepsenLog,
    };
    if !is_event(rest) && jepsen_log::has_event(text) { HistoryFormat::JepsenLog } else { format }
}

/// Returns the offset of the first line that is neither blank nor a comment.
fn after_comments(text: &str) -> usize {
    let mut at = 0;
    for line in text.split_inclusive('\n') {
        let rest = line.trim_start();
        let is_tag = rest.strip_prefix('#').is_some_and(|tag| {
            let word = |c: char| c.is_alphanumeric() || "._-/".contains(c);
            tag.starts_with('_') || tag.trim_start_matches(word).trim_start().starts_with('{')
        });
        if !rest.is_empty() && !rest.starts_with(';') && (!rest.starts_with('#') || is_tag) {
            return at + line.len() - rest.len();
        }
        at += line.len();
    }
    at
}

/// Distinguishes JSON, `{"a": 1}`, from EDN, `{:a 1}` or `{"a" 1}`.
fn is_json(text: &str) -> bool {
    let inner = text[1..].trim_start();
    let Some(name) = inner.strip_prefix('"') else { return inner.starts_with('}') };
    let end = name.find('"').map_or(name.len(), |end| end + 1);
    name[end..].trim_start().starts_with(':')
}

fn first_object(text: &str) -> Option<&RawValue> {
    serde_json::Deserializer::from_str(text).into_iter().next()?.ok()
}

/// Returns whether `text` starts with an event in EDN or JSON.
fn is_event(text: &str) -> bool {
    let mut fields = HistoryRecordFields::default();
    if text.starts_with('{') && is_json(text) {
        return first_object(text).is_some_and(json::has_event);
    }
    let mut pairs = Vec::new();
    let start = text.find('{').unwrap_or(text.len());
    if EdnReader::new(text, start).fields(&mut pairs).is_err() {
        return false;
    }
    pairs.into_iter().all(|(name, value)| fields.add(name, value).is_ok()) && fields.is_event()
}

/// Parses all events of `text` with `read` and sorts them into real-time order.
fn parse_all(
    text: &str,
    read: impl Fn(&str, u32, &mut dyn HistoryRecordSink) -> Result<Option<u32>, HistoryError>,
) -> Result<ParsedEvents, HistoryError> {
    let mut found = UnorderedEvents::default();
    let cut = read(text, 1, &mut found)?;
    let mut log = found.into_ordered()?;
    log.notes.extend(cut.map(truncation_note));
    Ok(log)
}
