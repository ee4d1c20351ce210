//! The lines and columns of a text.

use crate::event::BadHistory;
use crate::read::edn::Mistake;

/// Counts lines on the way through a text: each is passed once.
pub(super) struct Places<'t> {
    text: &'t str,
    at: usize,
    /// The beginning of the line of `at`.
    start: usize,
    line: u32,
    /// The line in which the text begins.
    first: u32,
}

impl<'t> Places<'t> {
    pub(super) fn new(text: &'t str, first: u32) -> Self {
        Self { text, at: 0, start: 0, line: first, first }
    }

    /// The line of an offset, from 1, and the offset at which it begins.
    pub(super) fn of(&mut self, at: usize) -> (u32, usize) {
        let at = at.min(self.text.len());
        if at < self.at {
            *self = Self::new(self.text, self.first);
        }
        let mut last = None;
        for place in memchr::memchr_iter(b'\n', &self.text.as_bytes()[self.at..at]) {
            self.line = self.line.saturating_add(1);
            last = Some(place);
        }
        self.start = last.map_or(self.start, |last| self.at + last + 1);
        self.at = at;
        (self.line, self.start)
    }

    /// Says where a mistake is.
    pub(super) fn bad(&mut self, mistake: Mistake) -> BadHistory {
        let (line, start) = self.of(mistake.at);
        let before = &self.text[start..mistake.at.min(self.text.len())];
        let column = Some(before.chars().count() as u32 + 1);
        BadHistory { line, column, what: mistake.what }
    }
}
