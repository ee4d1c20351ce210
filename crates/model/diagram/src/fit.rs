//! Text that fits: broken into lines, cut, and of characters that may be shown.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

/// Break a text into lines of at most `width` characters, at spaces where there are any.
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

/// A text on one line, of characters that may be shown, for formats in which lines mean something.
pub(crate) fn one_line(text: &str) -> String {
    let mark = |mark: char| if mark.is_whitespace() { ' ' } else { visible(mark) };
    text.chars().map(mark).collect()
}

/// At most `width` characters of a text, with an ellipsis where something is cut.
pub(crate) fn cut(text: &str, width: usize) -> String {
    if text.chars().count() <= width {
        return text.to_string();
    }
    let mut short: String = text.chars().take(width.saturating_sub(1)).collect();
    short.push('…');
    short
}

/// A character as it may be shown: no control but line ends, none that turns the direction of the
/// text around, and none that XML forbids.
pub(crate) fn visible(mark: char) -> char {
    match mark {
        '\n' | '\t' => mark,
        '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => '\u{fffd}',
        '\u{fffe}' | '\u{ffff}' => '\u{fffd}',
        mark if mark.is_control() => '\u{fffd}',
        mark => mark,
    }
}
