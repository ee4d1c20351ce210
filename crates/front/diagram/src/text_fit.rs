//! Wraps, truncates and sanitises text for display.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use quorate_trace::text::printable_mark;

/// Wraps `text` into lines of at most `width` characters, breaking at spaces where possible. A
/// `width` below 8 is treated as 8.
pub(crate) fn wrap(text: &str, width: usize) -> Vec<String> {
    let width = width.max(8);
    let mut lines = Vec::new();
    let mut line = String::new();
    let mut used = 0;
    for word in text.split_whitespace() {
        let mut word: Vec<char> = word.chars().collect();
        if used > 0 && used + 1 + word.len() > width {
            lines.push(core::mem::take(&mut line));
            used = 0;
        }
        while word.len() > width {
            lines.push(word.drain(..width).collect());
        }
        if used > 0 {
            line.push(' ');
            used += 1;
        }
        used += word.len();
        line.extend(word);
    }
    if used > 0 || lines.is_empty() {
        lines.push(line);
    }
    lines
}

/// The number of characters in the longest line.
pub(crate) fn longest(lines: &[String]) -> usize {
    lines.iter().map(|line| line.chars().count()).max().unwrap_or(0)
}

/// Sanitises `text` and replaces all whitespace by spaces, for line-oriented formats.
pub(crate) fn one_line(text: &str) -> String {
    let mark = |mark: char| if mark.is_whitespace() { ' ' } else { printable_mark(mark) };
    text.chars().map(mark).collect()
}

/// Truncates `text` to `width` characters, ending it with an ellipsis if it was too long.
pub(crate) fn truncate(text: &str, width: usize) -> String {
    if text.chars().count() <= width {
        return text.to_string();
    }
    let mut short: String = text.chars().take(width.saturating_sub(1)).collect();
    short.push('…');
    short
}
