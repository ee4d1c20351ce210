//! A window on the text of a file, so that only a part of it has to be in memory.

use std::io::Read;

use super::preamble::{begins_with_comment, remove_comments};
use super::syntax_error::SyntaxError;
use crate::event::{HistoryError, ReadError};
use crate::limits::Limits;

/// The most bytes that are read between two looks at the limits.
const CHUNK_BYTES: usize = 1 << 16;

const NO_TEXT: &str =
    "this is not text in UTF-8, or in UTF-16 with a byte order mark: save the file as UTF-8";

/// A window on a file.
pub(super) struct Input<'f> {
    file: &'f mut dyn Read,
    text: String,
    /// The bytes of a character that the end of the window has split.
    split: Vec<u8>,
    /// The line at which the window begins.
    pub(super) line: u32,
    pub(super) is_at_end: bool,
    pub(super) limits: Limits,
}

pub(super) fn line_feeds(text: &str) -> u32 {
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
    /// Reads the beginning of a file that has been decoded to UTF-8.
    pub(super) fn new(file: &'f mut dyn Read, limits: Limits) -> Result<Self, ReadError> {
        let (text, split) = (String::new(), Vec::new());
        let mut input = Self { file, text, split, line: 1, is_at_end: false, limits };
        input.read_chunk()?;

        // UTF-16 without its mark passes for UTF-8, with a zero byte beside each letter.
        if input.text.bytes().take(2).any(|byte| byte == 0) {
            return Err(HistoryError::new(1, NO_TEXT).into());
        }
        input.skip_comments()?;
        Ok(input)
    }

    /// Reads on until the window has enough of what follows the comments to show its format.
    fn skip_comments(&mut self) -> Result<(), ReadError> {
        let mut start = 0;
        loop {
            start = remove_comments(&mut self.text, start);
            let rest = &self.text[start..];
            if self.is_at_end || (rest.len() > CHUNK_BYTES / 2 && !begins_with_comment(rest)) {
                return Ok(());
            }
            // The rest is doubled, so a long comment is scanned only a few times.
            self.advance(0, self.text.len() + rest.len())?;
        }
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    pub(super) fn whole(&mut self) -> Result<&str, ReadError> {
        self.advance(0, usize::MAX)?;
        Ok(&self.text)
    }

    /// Drops the first `done` bytes of the window, and reads on until it has more than `wanted`.
    pub(super) fn advance(&mut self, done: usize, wanted: usize) -> Result<(), ReadError> {
        self.line = self.line.saturating_add(line_feeds(self.text.drain(..done).as_str()));
        while !self.is_at_end && self.text.len() <= wanted {
            if let Some(why) = self.limits.reached() {
                return Err(why.into());
            }
            self.read_chunk()?;
        }
        Ok(())
    }

    fn read_chunk(&mut self) -> Result<(), ReadError> {
        let mut bytes = std::mem::take(&mut self.split);
        let count = self.file.take(CHUNK_BYTES as u64).read_to_end(&mut bytes);
        let failed = |error| HistoryError::new(self.line, format!("it cannot be read: {error}"));
        self.is_at_end = count.map_err(failed)? < CHUNK_BYTES;

        let valid = str::from_utf8(&bytes)
            .unwrap_or_else(|_| bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid()));
        self.text.push_str(valid);
        self.split = bytes[valid.len()..].into();
        if self.split.len() > if self.is_at_end { 0 } else { 3 } {
            let error = SyntaxError::new(self.text.len(), NO_TEXT);
            return Err(locate(&self.text, self.line, error).into());
        }
        if 2 * self.text.len() > self.limits.bytes { Err(ReadError::TooLarge) } else { Ok(()) }
    }
}
