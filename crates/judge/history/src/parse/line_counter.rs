//! Converts byte offsets to line and column numbers.

use crate::event::HistoryError;
use crate::parse::edn::SyntaxError;

/// An incremental line counter, which scans the text only once if offsets are queried in ascending
/// order.
pub(super) struct LineCounter<'t> {
    text: &'t str,
    at: usize,
    /// The offset at which the line containing `at` starts.
    start: usize,
    line: u32,
    /// The line number of the start of the text.
    first: u32,
}

impl<'t> LineCounter<'t> {
    pub(super) fn new(text: &'t str, first: u32) -> Self {
        Self { text, at: 0, start: 0, line: first, first }
    }

    /// Returns the 1-based line number of the offset `at`, and the offset at which that line
    /// starts.
    pub(super) fn locate(&mut self, at: usize) -> (u32, usize) {
        let at = at.min(self.text.len());
        if at < self.at {
            *self = Self::new(self.text, self.first);
        }
        let mut last = None;
        for offset in memchr::memchr_iter(b'\n', &self.text.as_bytes()[self.at..at]) {
            self.line = self.line.saturating_add(1);
            last = Some(offset);
        }
        self.start = last.map_or(self.start, |last| self.at + last + 1);
        self.at = at;
        (self.line, self.start)
    }

    /// Converts a syntax error at a byte offset to an error with a line and a column.
    pub(super) fn locate_error(&mut self, error: SyntaxError) -> HistoryError {
        let (line, start) = self.locate(error.at);
        let before = &self.text[start..error.at.min(self.text.len())];
        let column = Some(before.chars().count() as u32 + 1);
        HistoryError { line, column, message: error.message }
    }
}
