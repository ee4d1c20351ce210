//! Parses EDN histories: one map per event, either concatenated or in one list.

use crate::event::HistoryError;
use crate::parse::edn::{EdnReader, SyntaxError};
use crate::parse::event_order::HistoryRecordSink;
use crate::parse::line_counter::LineCounter;
use crate::parse::record_fields::HistoryRecordFields;
use crate::value::Value;

/// Parses the events in `text`, which starts at line number `line`, into `sink`. Returns the line
/// of the last event if the input is truncated within it.
pub(super) fn read_into(
    text: &str,
    line: u32,
    sink: &mut dyn HistoryRecordSink,
) -> Result<Option<u32>, HistoryError> {
    let mut lines = LineCounter::new(text, line);
    let truncated_line = match events(text, &mut lines, sink) {
        Ok(()) => None,
        // A truncated last event does not invalidate the events before it.
        Err(EdnParseFailure::Unclosed(error)) if sink.len() > 0 => Some(lines.locate(error.at).0),
        Err(EdnParseFailure::Unclosed(error) | EdnParseFailure::Syntax(error)) => {
            return Err(lines.locate_error(error));
        }
        Err(EdnParseFailure::Rejected(bad)) => return Err(bad),
    };
    Ok(truncated_line)
}

/// Returns the warning that the truncated last event was ignored.
pub(super) fn truncation_note(line: u32) -> String {
    format!("the last event, in line {line}, is truncated and was left out")
}

/// The reason why parsing stopped before the end of the input.
enum EdnParseFailure {
    Syntax(SyntaxError),
    /// The text ends within an event.
    Unclosed(SyntaxError),
    Rejected(HistoryError),
}

fn events(
    text: &str,
    lines: &mut LineCounter<'_>,
    sink: &mut dyn HistoryRecordSink,
) -> Result<(), EdnParseFailure> {
    let mut reader = EdnReader::new(text, 0);
    let open = reader.skip().map_err(EdnParseFailure::Syntax)?;
    let close = match reader.peek() {
        Some(b'[') => Some(b']'),
        Some(b'(') => Some(b')'),
        _ => None,
    };
    if close.is_some() {
        reader.consume(text.as_bytes()[open]);
    }
    let mut fields = HistoryRecordFields::default();
    let mut pairs = Vec::new();
    loop {
        let at = reader.skip().map_err(EdnParseFailure::Syntax)?;
        if close.is_some_and(|close| reader.consume(close)) {
            let at = reader.skip().map_err(EdnParseFailure::Syntax)?;
            return match reader.peek() {
                None => Ok(()),
                Some(_) => Err(EdnParseFailure::Syntax(SyntaxError::new(
                    at,
                    "unexpected text after the history",
                ))),
            };
        }
        match reader.peek() {
            None if close.is_some() => {
                let message = "the history that begins here is never closed";
                return Err(EdnParseFailure::Unclosed(SyntaxError::new(open, message)));
            }
            None => return Ok(()),
            Some(b'#') => skip_tag(text, &mut reader),
            Some(_) => {}
        }
        if reader.peek() != Some(b'{') {
            return Err(classify_error(
                text,
                reader.next_value().map(|form| not_a_map_error(at, form)),
                at,
            ));
        }
        pairs.clear();
        reader.fields(&mut pairs).map_err(|error| classify_error(text, Err(error), at))?;
        fields.clear();
        let line = lines.locate(at).0;
        let wrong = |message| EdnParseFailure::Syntax(SyntaxError::new(at, message));
        for (name, value) in pairs.drain(..) {
            fields.add(name, value).map_err(wrong)?;
        }
        sink.add(fields.finish(line).map_err(wrong)?).map_err(EdnParseFailure::Rejected)?;
    }
}

/// Skips the tag of a Clojure record, such as `#jepsen.history.Op`.
fn skip_tag<'t>(text: &'t str, reader: &mut EdnReader<'t>) {
    let Ok(at) = reader.skip() else { return };
    let rest = &text[at + 1..];
    let length = rest.find(|c: char| !c.is_alphanumeric() && !"._-/".contains(c));
    let length = length.unwrap_or(rest.len());
    if length > 0 {
        *reader = EdnReader::new(text, at + 1 + length);
        // Ignore an error here: the caller parses the same input next and reports it.
        let _ = reader.skip();
    }
}

fn not_a_map_error(at: usize, form: Option<Value>) -> SyntaxError {
    let form = form.map_or("nothing".into(), |form| excerpt(&form.to_string()));
    SyntaxError::new(at, format!("an event must be a map, not {form}"))
}

/// Returns the first line of `text`. A line of more than 40 characters is cut there and ends in an
/// ellipsis.
pub(super) fn excerpt(text: &str) -> String {
    let longest = 40;
    let line = text.lines().next().unwrap_or_default();
    match line.char_indices().nth(longest) {
        Some((end, _)) => format!("{}...", &line[..end]),
        None => line.into(),
    }
}

/// Distinguishes an event truncated by the end of the input from a malformed one.
fn classify_error(
    text: &str,
    read: Result<SyntaxError, SyntaxError>,
    at: usize,
) -> EdnParseFailure {
    match read {
        Ok(error) => EdnParseFailure::Syntax(error),
        Err(error) => {
            let open = error.message.ends_with("never closed") || error.at >= text.trim_end().len();
            let others = text[at..].match_indices(":process").nth(1);
            match (open, others) {
                (false, _) => EdnParseFailure::Syntax(error),
                (true, None) => EdnParseFailure::Unclosed(error),
                (true, Some(_)) => {
                    let message = "the event that begins here is never closed";
                    EdnParseFailure::Syntax(SyntaxError::new(at, message))
                }
            }
        }
    }
}
