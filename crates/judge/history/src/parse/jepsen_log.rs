//! Parses Jepsen's line format, `process :type :f value error`, with or without a logger's prefix.
//!
//! Jepsen prints the type of each event as a keyword between blanks, after the process. A line is
//! therefore examined only where a colon follows a blank, and everything else is skipped.

use crate::event::{
    EventType, HistoryError, HistoryEvent, OperationName, ParsedEvents, intern_name,
};
use crate::parse::aliases::{is_nemesis, is_read};
use crate::parse::edn::{EdnReader, SyntaxError};
use crate::parse::edn_events::excerpt;
use crate::parse::line_counter::LineCounter;
use crate::parse::record_fields::missing_result_message;
use crate::value::Value;

/// A parser that extracts events from a Jepsen log, line by line.
struct JepsenLogParser<'t> {
    text: &'t str,
    /// The byte offset in the log at which the next line to parse starts.
    at: usize,
    /// The 1-based number of the current line.
    line: u32,
    events: ParsedEvents,
    /// Whether any event had a logger's prefix, as opposed to at most a line number.
    is_log: bool,
    /// Whether any event so far lacked a value.
    has_valueless_event: bool,
    /// The error for the first line that starts like an event but is not one.
    malformed_line: Option<SyntaxError>,
    /// The error for the first line that holds an event as an EDN or JSON map.
    first_map_event: Option<SyntaxError>,
    /// The number of the first line without an event, and the count of such lines.
    skipped_lines: (u32, u32),
    /// The byte offset of the line at which a second test run starts.
    second_run: Option<usize>,
    /// The number of the first line that consists of an ellipsis and follows an event. Such a line
    /// marks omitted events.
    gap: Option<u32>,
}

/// The error message for a log event without an operation; the next two are for an invalid type and
/// a missing value.
const NO_OPERATION: &str = "the operation is missing: an event is process :type :f value";
const NO_TYPE: &str = " is not an event type: use :invoke, :ok, :fail or :info";
const NO_VALUE: &str = "the value is missing: an event is process :type :f value";

/// The byte offsets of the process and the type of an event in the input.
struct EventByteOffsets {
    process: usize,
    /// The offset of the colon that starts the event type.
    kind: usize,
}

/// Parses a Jepsen log. An input without events yields an empty result, not an error.
pub(super) fn read(text: &str) -> Result<ParsedEvents, HistoryError> {
    let mut log = JepsenLogParser {
        text,
        at: 0,
        line: 0,
        events: ParsedEvents::default(),
        is_log: false,
        has_valueless_event: false,
        malformed_line: None,
        first_map_event: None,
        skipped_lines: (0, 0),
        second_run: None,
        gap: None,
    };
    let read = log.read();
    // Report malformed lines only in a plain history with events: in a log, many unrelated lines
    // start with a number.
    let has_events = !log.events.events.is_empty();
    let malformed_line = log.malformed_line.take().filter(|_| !log.is_log && has_events);
    let malformed_line = malformed_line.or(log.first_map_event.take().filter(|_| has_events));
    match read.and(malformed_line.map_or(Ok(()), Err)) {
        Ok(()) => {
            let (first, count) = log.skipped_lines;
            if count > 0 && !log.is_log && !log.events.events.is_empty() {
                log.events.notes.push(if count == 1 {
                    format!("line {first} has no event and was left out")
                } else {
                    format!("{count} lines have no event and were left out, from line {first} on")
                });
            }
            Ok(log.events)
        }
        Err(syntax_error) => Err(LineCounter::new(text, 1).locate_error(syntax_error)),
    }
}

/// Returns whether any line of `text` holds an event.
pub(super) fn has_event(text: &str) -> bool {
    text.lines().any(|line| find_event(line, 0, line.len()).is_some())
}

fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\r' | b'\n')
}

/// Returns the end of the blank-delimited token that starts at `from`.
fn word_end(bytes: &[u8], from: usize, end: usize) -> usize {
    bytes[from..end].iter().position(|byte| is_blank(*byte)).map_or(end, |length| from + length)
}

/// Returns the offset of the first non-blank byte in `from..end`, or else `end`.
fn next_word(bytes: &[u8], from: usize, end: usize) -> usize {
    bytes[from..end].iter().position(|byte| !is_blank(*byte)).map_or(end, |length| from + length)
}

fn kind(word: &[u8]) -> Option<EventType> {
    Some(match word {
        b":invoke" => EventType::Invoke,
        b":ok" => EventType::Ok,
        b":fail" => EventType::Fail,
        b":info" => EventType::Info,
        _ => return None,
    })
}

/// Locates the event in the line `start..end`, if there is one.
fn find_event(text: &str, start: usize, end: usize) -> Option<EventByteOffsets> {
    let bytes = text.as_bytes();
    for at in memchr::memchr_iter(b':', &bytes[start..end]).map(|at| start + at) {
        if at == start || !is_blank(bytes[at - 1]) {
            continue;
        }
        let after = word_end(bytes, at, end);
        if kind(&bytes[at..after]).is_some()
            && let Some(process) = process_before(bytes, start, at)
        {
            return Some(EventByteOffsets { process, kind: at });
        }
    }
    None
}

/// Returns the offset of the process, a number or a keyword, that precedes the event type at
/// `kind`.
fn process_before(bytes: &[u8], start: usize, kind: usize) -> Option<usize> {
    let blank = bytes[start..kind].iter().rev().take_while(|byte| is_blank(**byte)).count();
    let end = kind - blank;
    let digits = bytes[start..end].iter().rev().take_while(|byte| byte.is_ascii_digit()).count();
    let mut at = end - digits;
    if digits > 0 {
        let before = |at: usize| if at > start { bytes[at - 1] } else { b' ' };
        let is_number = at > start && bytes[at - 1] == b'-' && is_blank(before(at - 1));
        at -= usize::from(is_number);
        // Tools that print line numbers put a colon or similar punctuation directly before the
        // process.
        return matches!(before(at), b' ' | b'\t' | b':' | b'|' | b'>' | b'-' | b']').then_some(at);
    }
    let length = bytes[start..end].iter().rev().take_while(|byte| !is_blank(**byte)).count();
    let word = &bytes[end - length..end];
    let in_map = matches!(word, b":type" | b":f" | b":process" | b":value");
    let is_name = word.iter().skip(1).all(|byte| byte.is_ascii_alphanumeric() || *byte == b'-');
    (length > 1 && word[0] == b':' && is_name && !in_map).then_some(end - length)
}

/// The kind of text that precedes an event on its line.
enum LogLinePrefixKind {
    /// The event is preceded on its line by no text, or only by a line number or by marks such as
    /// the `>` of a quotation.
    Nothing,
    /// A logger's prefix: a time, a level, a thread or a class name.
    Logger,
    /// The event is preceded on its line by text that is neither a line number nor a logger's
    /// prefix.
    Other,
}

fn classify_prefix(text: &str) -> LogLinePrefixKind {
    let bytes = text.trim_ascii_end().as_bytes();
    let is_mark = |byte: &u8| byte.is_ascii_digit() || is_blank(*byte) || b">|:.,)-".contains(byte);
    // Scan backwards, since most prefixes end in a class name, which stops the scan at once.
    if !bytes.iter().rev().any(|byte| !is_mark(byte)) {
        return LogLinePrefixKind::Nothing;
    }
    let start = bytes.iter().rposition(|byte| is_blank(*byte)).map_or(0, |at| at + 1);
    let Some((end, rest)) = bytes[start..].split_last() else { return LogLinePrefixKind::Nothing };
    if matches!(end, b':' | b']' | b'|' | b'>' | b'-' | b')') {
        return LogLinePrefixKind::Logger;
    }
    let word = &bytes[start..];
    let is_level = !rest.is_empty() && word.iter().all(u8::is_ascii_uppercase);
    let is_class = word.contains(&b'.') && !word.iter().any(|byte| b"\"({[,;".contains(byte));
    let is_time = word[0].is_ascii_digit();
    if is_level || is_class || is_time {
        LogLinePrefixKind::Logger
    } else {
        LogLinePrefixKind::Other
    }
}

impl JepsenLogParser<'_> {
    fn read(&mut self) -> Result<(), SyntaxError> {
        while self.at < self.text.len() {
            let start = self.at;
            let end = self.line_end(start);
            self.advance(end);
            match find_event(self.text, start, end) {
                Some(mark) => self.event(start, end, &mark)?,
                None => self.skip_line(start, end)?,
            }
        }
        Ok(())
    }

    /// Handles a line without an event: notes gaps and further test runs, and detects malformed
    /// events.
    fn skip_line(&mut self, start: usize, end: usize) -> Result<(), SyntaxError> {
        let line = &self.text[start..end];
        if self.first_map_event.is_none() && line.starts_with('{') && is_event_map(line) {
            let message = "this event is a map, but others are log lines: use one format";
            self.first_map_event = Some(SyntaxError::new(start, message));
        }
        let first = line.trim_start();
        if first.is_empty() || first.starts_with([';', '#']) {
            return Ok(());
        }
        if !self.events.events.is_empty() {
            if line.contains("jepsen.core") && line.contains("Running test") {
                self.second_run.get_or_insert(start);
            } else if ["...", "[...]", "(...)", "\u{2026}"].contains(&first.trim_end()) {
                self.gap.get_or_insert(self.line);
            }
        }
        unknown_type(self.text, start, end)?;
        let malformed_line = malformed_event(line, start);
        let few = 2;
        if malformed_line.is_some()
            && end == self.text.len()
            && !self.events.events.is_empty()
            && line.split_whitespace().nth(few).is_none()
        {
            self.note_truncated(self.line);
        } else if self.malformed_line.is_none() && malformed_line.is_some() {
            self.malformed_line = malformed_line;
        } else {
            let first = if self.skipped_lines.1 == 0 { self.line } else { self.skipped_lines.0 };
            self.skipped_lines = (first, self.skipped_lines.1.saturating_add(1));
        }
        Ok(())
    }

    fn note_truncated(&mut self, line: u32) {
        let message = format!("line {line}, the last event, is incomplete and was left out");
        self.events.notes.push(message);
    }

    fn line_end(&self, from: usize) -> usize {
        let rest = &self.text.as_bytes()[from..];
        from + memchr::memchr(b'\n', rest).unwrap_or(rest.len())
    }

    fn advance(&mut self, end: usize) {
        self.at = end + 1;
        self.line = self.line.saturating_add(1);
    }

    fn event(
        &mut self,
        start: usize,
        end: usize,
        mark: &EventByteOffsets,
    ) -> Result<(), SyntaxError> {
        match classify_prefix(&self.text[start..mark.process]) {
            LogLinePrefixKind::Nothing => {}
            LogLinePrefixKind::Logger => self.is_log = true,
            LogLinePrefixKind::Other => {
                let prefix = excerpt(self.text[start..mark.process].trim());
                let message = format!(
                    "unexpected text {prefix} before the event: a line must begin with the \
                     process, or with a logger's prefix"
                );
                return Err(SyntaxError::new(mark.process, message));
            }
        }
        let bytes = self.text.as_bytes();
        let process = &self.text[mark.process..word_end(bytes, mark.process, end)];
        if let Some(name) = process.strip_prefix(':')
            && is_nemesis(name)
        {
            self.events.non_client_events += 1;
            return Ok(());
        }
        if let Some(at) = self.second_run {
            let message = "another test begins here: split the log and check each test separately";
            return Err(SyntaxError::new(at, message));
        }
        self.events.first_gap = self.gap;
        let line = self.line;
        let process = parse_process(process);
        let read = self.operation(mark.kind, end).and_then(|parts| {
            let LogLineEventFields { kind, name, value, error, lacks_value } = parts;
            let event = HistoryEvent { process, kind, name, key: None, value, error, line };
            if lacks_value { self.check_valueless(event, mark.process, end) } else { Ok(event) }
        });
        match read {
            // A truncated last line does not invalidate the events before it.
            Err(syntax_error)
                if self.at >= self.text.len()
                    && !self.events.events.is_empty()
                    && is_unfinished(&syntax_error) =>
            {
                self.note_truncated(line);
                Ok(())
            }
            Ok(event) => {
                if self.is_log && end == self.text.len() && event.error.is_none() {
                    self.events.notes.push(format!(
                        "line {line} has no line feed: if the text was cut off there, the value {} \
                         may not be whole",
                        excerpt(&event.value.to_string())
                    ));
                }
                self.events.events.push(event);
                Ok(())
            }
            Err(syntax_error) => Err(syntax_error),
        }
    }

    /// Rejects an event without a value if it is truncated or completes a read.
    fn check_valueless(
        &mut self,
        event: HistoryEvent,
        at: usize,
        end: usize,
    ) -> Result<HistoryEvent, SyntaxError> {
        let name = event.name.as_deref().unwrap_or_default();
        let is_cut =
            end == self.text.len() && !self.events.events.is_empty() && !self.has_valueless_event;
        if is_cut {
            return Err(SyntaxError::new(at, NO_VALUE));
        } else if event.kind == EventType::Ok && is_read(name) {
            return Err(SyntaxError::new(at, missing_result_message(&event)));
        }
        self.has_valueless_event = true;
        Ok(event)
    }

    /// Parses the type, operation name, value and error that follow the process.
    fn operation(&mut self, at: usize, end: usize) -> Result<LogLineEventFields, SyntaxError> {
        let bytes = self.text.as_bytes();
        let after = word_end(bytes, at, end);
        let kind = kind(&bytes[at..after]).unwrap_or(EventType::Info);
        let from = next_word(bytes, after, end);
        let after = word_end(bytes, from, end);
        let name = match &self.text[from..after] {
            "nil" => None,
            "" => return Err(SyntaxError::new(at, NO_OPERATION)),
            name if name.starts_with(':') && name.len() > 1 => Some(intern_name(&name[1..])),
            name => {
                let message = format!("an operation must be a keyword such as :read, not {name}");
                return Err(SyntaxError::new(from, message));
            }
        };
        let from = next_word(bytes, after, end);
        let (value, rest) = self.value(from, end)?;
        let stop = self.at.saturating_sub(1).max(rest).min(self.text.len());
        let rest = self.text[rest..stop].trim();
        if rest.is_empty() || rest.starts_with(';') {
            return Ok(LogLineEventFields {
                kind,
                name,
                value,
                error: None,
                lacks_value: from == end,
            });
        }
        let counts = rest.starts_with(|c: char| c.is_ascii_digit() || c == '-');
        if kind == EventType::Invoke || kind == EventType::Ok && counts {
            let message = format!(
                "{} follows the value {value}: several values go in brackets, as [1 2]",
                excerpt(rest)
            );
            return Err(SyntaxError::new(from, message));
        }
        Ok(LogLineEventFields {
            kind,
            name,
            value,
            error: Some(parse_error_text(rest)),
            lacks_value: false,
        })
    }

    /// Parses a value, which may continue on following lines without events. Returns it with its
    /// end offset.
    fn value(&mut self, from: usize, end: usize) -> Result<(Value, usize), SyntaxError> {
        let bytes = self.text.as_bytes();
        let after = word_end(bytes, from, end);
        let word = &self.text[from..after];
        if word.is_empty() || word == "nil" {
            return Ok((Value::Nil, after));
        }
        if let Some(number) = number(word) {
            return Ok((Value::Int(number), after));
        }
        let mut reader = EdnReader::new(&self.text[..end], from);
        match reader.next_value() {
            Ok(value) => return Ok((value.unwrap_or(Value::Nil), reader.offset())),
            Err(syntax_error) if !syntax_error.message.ends_with("never closed") => {
                return Err(syntax_error);
            }
            Err(_) => {}
        }
        let (mut last, mut lines) = (end, Vec::new());
        while last < self.text.len() {
            let next = self.line_end(last + 1);
            if find_event(self.text, last + 1, next).is_some() {
                break;
            }
            last = next;
            lines.push(next);
        }
        let mut reader = EdnReader::new(&self.text[..last], from);
        let value = reader.next_value();
        // An unterminated value extends to the next event.
        let stop = if value.is_ok() { reader.offset() } else { last };
        for end in lines {
            self.advance(end);
            if end >= stop {
                break;
            }
        }
        Ok((value?.unwrap_or(Value::Nil), stop))
    }
}

/// The fields of an event line that follow the process.
struct LogLineEventFields {
    kind: EventType,
    name: Option<OperationName>,
    value: Value,
    error: Option<Value>,
    /// Whether the event's line has no value at all, as opposed to nil.
    lacks_value: bool,
}

/// Parses a non-negative integer of at most 18 digits, which cannot overflow `i64`.
fn number(word: &str) -> Option<i64> {
    let sure = 18;
    let is_number = word.len() <= sure && word.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| word.bytes().fold(0, |sum, byte| sum * 10 + i64::from(byte - b'0')))
}

fn parse_process(text: &str) -> Value {
    match (number(text), text.strip_prefix(':')) {
        (Some(number), _) => Value::Int(number),
        (None, Some(name)) => Value::Keyword(intern_name(name)),
        (None, None) => text.parse().map_or_else(|_| Value::Symbol(text.into()), Value::Int),
    }
}

/// Parses the error after an event's value as EDN, or else keeps it as plain text.
fn parse_error_text(rest: &str) -> Value {
    let mut reader = EdnReader::new(rest, 0);
    match reader.next_value() {
        Ok(Some(value)) if reader.offset() == rest.len() => value,
        _ => Value::Text(rest.into()),
    }
}

fn is_unfinished(syntax_error: &SyntaxError) -> bool {
    let message = &*syntax_error.message;
    message == NO_OPERATION || message == NO_VALUE || message.ends_with("never closed")
}

/// Returns whether a line is an event in EDN or JSON.
fn is_event_map(line: &str) -> bool {
    let has = |name: &str| line.contains(name);
    line.trim_end().ends_with('}')
        && (has(":process") && has(":type") || has("\"process\"") && has("\"type\""))
}

/// Rejects a line that has the shape of an event but an unknown event type.
fn unknown_type(text: &str, start: usize, end: usize) -> Result<(), SyntaxError> {
    let bytes = text.as_bytes();
    let mut colons = memchr::memchr_iter(b':', &bytes[start..end]).map(|at| start + at);
    let Some(at) = colons.find(|at| *at > start && is_blank(bytes[at - 1])) else {
        return Ok(());
    };
    let after = word_end(bytes, at, end);
    let name = next_word(bytes, after, end);
    let is_event = name < end
        && bytes[name] == b':'
        && process_before(bytes, start, at).is_some_and(|process| {
            bytes[process].is_ascii_digit()
                && !matches!(classify_prefix(&text[start..process]), LogLinePrefixKind::Other)
        });
    if is_event {
        Err(SyntaxError::new(at, format!("{}{NO_TYPE}", &text[at..after])))
    } else {
        Ok(())
    }
}

/// Returns an error for a line that starts with a number or a keyword but holds no event.
fn malformed_event(line: &str, start: usize) -> Option<SyntaxError> {
    let at = start + line.len() - line.trim_start().len();
    let first = line.split_whitespace().next()?;
    let numbered = first.bytes().all(|byte| byte.is_ascii_digit());
    if !numbered && !first.starts_with(':') {
        return None;
    }
    let message =
        format!("{} is not an event: expected process :type :f value", excerpt(line.trim()));
    Some(SyntaxError::new(at, message))
}
