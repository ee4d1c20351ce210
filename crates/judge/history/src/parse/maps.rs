//! Reads a sequence of EDN maps or JSON objects, with only a part of the file in memory.

use super::edn::EdnReader;
use super::fields::Interpreter;
use super::input::{Input, line_feeds, locate};
use super::{HistoryFormat, json};
use crate::event::{HistoryError, ReadError};
use crate::limits::Limits;

/// The most bytes that one map may have.
const MAP_BYTES_MAX: usize = 64 << 20;

/// Reads maps that follow each other, alone or in one list.
pub(super) fn read(
    input: &mut Input<'_>,
    interpreter: &mut Interpreter<'_>,
) -> Result<(), ReadError> {
    let (first, is_json) =
        (skip(input.text(), 0), interpreter.source.format == HistoryFormat::Json);
    let close = match input.text().as_bytes().get(first) {
        Some(b'[') => "]",
        Some(b'(') => ")",
        _ => "",
    };
    let mut done = if close.is_empty() { 0 } else { first + 1 };
    loop {
        let (text, mut fields, mut line, mut start) = (input.text(), Vec::new(), input.line, 0);
        let error = loop {
            let next = skip(text, done);
            (line, start) = (line.saturating_add(line_feeds(&text[start..next])), next);
            let end = if is_json {
                json::fields(text, start, &mut fields, input.limits)
            } else {
                EdnReader::new(text, start, input.limits).fields(&mut fields)
            };
            match end {
                Ok(end) if end - start > MAP_BYTES_MAX => return Err(too_long(line)),
                Ok(end) => done = end,
                Err(error) => break error,
            }
            interpreter.add(&mut fields, line)?;
        };

        // The error may only mean that the window, the list or the file ends here.
        let rest = &text[start..];
        let is_whole = rest.starts_with(close) && skip(rest, close.len()) == rest.len();
        if input.is_at_end && is_whole {
            return Ok(());
        } else if error.is_stopped {
            return Err(ReadError::TooLarge);
        } else if error.is_unfinished && rest.len() > MAP_BYTES_MAX {
            return Err(too_long(line));
        } else if !input.is_at_end && (error.is_unfinished || is_whole) {
            // The map is parsed again from its start, so the window doubles.
            let wanted = start - done + MAP_BYTES_MAX.min(2 * rest.len());
            input.advance(done, wanted)?;
            done = 0;
            continue;
        }

        let is_cut = rest.is_empty() || rest.starts_with('{') && !rest.contains(['\n', '}']);
        if input.is_at_end && is_cut && interpreter.leave_out_last(line) {
            return Ok(());
        }
        return Err(locate(text, input.line, error).into());
    }
}

fn too_long(line: u32) -> ReadError {
    let message = format!(
        "this event is too long, or is never closed: the limit is {} MiB",
        MAP_BYTES_MAX >> 20
    );
    HistoryError::new(line, message).into()
}

/// Returns the offset after blanks, commas and comments.
fn skip(text: &str, at: usize) -> usize {
    EdnReader::new(text, at, Limits::NONE).skip().unwrap_or(at)
}
