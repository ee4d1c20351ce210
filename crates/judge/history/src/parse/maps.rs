//! Reads a sequence of EDN maps or JSON objects, with only a part of the file in memory.

use std::io::Read;

use super::edn::{EdnReader, SyntaxError};
use super::fields::Interpreter;
use super::{HistoryFormat, json};
use crate::event::{HistoryError, ReadError};

/// The fewest bytes that are read at once, and the most that one map may have.
const CHUNK_BYTES: usize = 1 << 16;
const MAP_BYTES_MAX: usize = 1 << 26;

/// A window on a file.
pub(super) struct Input<'f> {
    file: &'f mut dyn Read,
    text: String,
    /// The bytes of a character that the end of the window has split.
    split: Vec<u8>,
    /// The line at which the window begins.
    line: u32,
    is_at_end: bool,
    bytes_max: usize,
}

fn line_feeds(text: &str) -> u32 {
    memchr::memchr_iter(b'\n', text.as_bytes()).count() as u32
}

/// Returns an error at an offset of a text that begins at `line`.
pub(super) fn locate(text: &str, line: u32, error: SyntaxError) -> HistoryError {
    let before = text.get(..error.at).unwrap_or(text);
    let column = before.rsplit('\n').next().map(|start| start.chars().count() as u32 + 1);
    HistoryError {
        column,
        ..HistoryError::new(line.saturating_add(line_feeds(before)), error.message)
    }
}

impl<'f> Input<'f> {
    pub(super) fn new(file: &'f mut dyn Read, bytes_max: usize) -> Result<Self, ReadError> {
        let (text, split) = (String::new(), Vec::new());
        let mut new = Self { file, text, split, line: 1, is_at_end: false, bytes_max };
        new.advance(0)?;
        if new.text.starts_with('\u{feff}') {
            new.text.remove(0);
        }
        Ok(new)
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    pub(super) fn whole(&mut self) -> Result<&str, ReadError> {
        while !self.is_at_end {
            self.advance(0)?;
        }
        Ok(&self.text)
    }

    /// Drops the first `done` bytes of the window, and reads at least as many as are left.
    fn advance(&mut self, done: usize) -> Result<(), ReadError> {
        self.line = self.line.saturating_add(line_feeds(self.text.drain(..done).as_str()));
        let (wanted, mut bytes) =
            (CHUNK_BYTES.max(self.text.len()), std::mem::take(&mut self.split));
        let count = self.file.take(wanted as u64).read_to_end(&mut bytes);
        let failed = |error| HistoryError::new(self.line, format!("it cannot be read: {error}"));
        self.is_at_end = count.map_err(failed)? < wanted;
        let valid = str::from_utf8(&bytes)
            .unwrap_or_else(|_| bytes.utf8_chunks().next().map_or("", |it| it.valid()));
        self.text.push_str(valid);
        self.split = bytes[valid.len()..].into();
        if self.split.len() > if self.is_at_end { 0 } else { 3 } {
            let error = SyntaxError::new(self.text.len(), "this is not text in UTF-8");
            return Err(locate(&self.text, self.line, error).into());
        }
        if 2 * self.text.len() > self.bytes_max { Err(ReadError::TooLarge) } else { Ok(()) }
    }
}

/// Reads maps that follow each other, alone or in one list.
pub(super) fn read(
    input: &mut Input<'_>,
    interpreter: &mut Interpreter<'_>,
) -> Result<(), ReadError> {
    let (first, is_json) = (skip(&input.text, 0), interpreter.source.format == HistoryFormat::Json);
    let close = match input.text.as_bytes().get(first) {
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
                json::fields(text, start, &mut fields)
            } else {
                EdnReader::new(text, start).fields(&mut fields)
            };
            match end {
                Ok(end) => done = end,
                Err(error) => break error,
            }
            interpreter.add(&mut fields, line)?;
        };
        let rest = &text[start..];
        if !input.is_at_end && rest.len() < MAP_BYTES_MAX {
            input.advance(done)?;
            done = 0;
        } else {
            let is_whole = rest.starts_with(close) && skip(rest, close.len()) == rest.len();
            let is_cut = rest.is_empty() || rest.starts_with('{') && !rest.contains(['\n', '}']);
            if input.is_at_end && (is_whole || is_cut && interpreter.leave_out_last(line)) {
                return Ok(());
            }
            return Err(locate(text, input.line, error).into());
        }
    }
}

/// Returns the offset after blanks, commas and comments.
fn skip(text: &str, at: usize) -> usize {
    EdnReader::new(text, at).skip().unwrap_or(at)
}
