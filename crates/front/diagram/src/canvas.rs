//! Styled lines of terminal text, rendered with optional ANSI colours and an ASCII fallback.

use alloc::string::String;
use alloc::vec::Vec;

use crate::{TextOptions, text_fit};

/// The ANSI colour and weight of a character in terminal output. A style only repeats what the
/// symbols drawn already show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TextStyle {
    Plain,
    Strong,
    Faint,
    Lie,
    Fault,
    Decision,
    Good,
    Bad,
}

impl TextStyle {
    fn ansi_code(self) -> &'static str {
        match self {
            Self::Plain => "0",
            Self::Strong => "0;1",
            Self::Faint => "0;2",
            Self::Lie => "0;1;35",
            Self::Fault => "0;33",
            Self::Decision => "0;1;36",
            Self::Good => "0;32",
            Self::Bad => "0;1;31",
        }
    }
}

/// A line of styled characters. Writing to a column overwrites its contents.
#[derive(Clone, Default)]
pub(crate) struct StyledLine {
    cells: Vec<(char, TextStyle)>,
}

impl StyledLine {
    /// Returns a line with `text` at column 0.
    pub(crate) fn from_text(text: &str, ink: TextStyle) -> Self {
        Self::at(0, text, ink)
    }

    /// Returns a line with `text` starting at `column`.
    pub(crate) fn at(column: usize, text: &str, ink: TextStyle) -> Self {
        let mut line = Self::default();
        line.put(column, text, ink);
        line
    }

    /// Writes `text` at `column`. Characters that are not one column wide become `?`.
    pub(crate) fn put(&mut self, column: usize, text: &str, ink: TextStyle) {
        for (offset, mark) in text.chars().enumerate() {
            self.mark(column.saturating_add(offset), mark, ink);
        }
    }

    /// Writes one character at `column`.
    pub(crate) fn mark(&mut self, column: usize, mark: char, ink: TextStyle) {
        if column >= self.cells.len() {
            self.cells.resize(column + 1, (' ', TextStyle::Plain));
        }
        self.cells[column] = (if is_narrow(mark) { mark } else { '?' }, ink);
    }

    /// Writes the character that `other` has in each column where this line has one of `covered`.
    pub(crate) fn overlay(&mut self, other: &Self, covered: &[char]) {
        for (cell, over) in self.cells.iter_mut().zip(&other.cells) {
            if over.0 != ' ' && covered.contains(&cell.0) {
                *cell = *over;
            }
        }
    }

    /// Writes `text` centred on `column`.
    pub(crate) fn centre(&mut self, column: usize, text: &str, ink: TextStyle) {
        self.put(column.saturating_sub(text.chars().count() / 2), text, ink);
    }

    /// Returns true if the line has only spaces to the left of `column`.
    pub(crate) fn is_blank_before(&self, column: usize) -> bool {
        self.cells.iter().take(column).all(|cell| cell.0 == ' ')
    }

    /// Appends the line to `out`, truncated to `width` columns.
    fn write(&self, width: usize, colour: bool, out: &mut String) {
        let used = self.cells.iter().rposition(|cell| cell.0 != ' ').map_or(0, |last| last + 1);
        let mut ink = TextStyle::Plain;
        for &(mark, wanted) in &self.cells[..used.min(width)] {
            if colour && wanted != ink {
                out.push_str("\x1b[");
                out.push_str(wanted.ansi_code());
                out.push('m');
                ink = wanted;
            }
            out.push(quorate_trace::text::printable_mark(mark));
        }
        if ink != TextStyle::Plain {
            out.push_str("\x1b[0m");
        }
        out.push('\n');
    }
}

/// Breaks a text into lines that begin at `column` and end at `width`.
pub(crate) fn paragraph(
    text: &str,
    column: usize,
    width: usize,
    ink: TextStyle,
) -> Vec<StyledLine> {
    let parts = text_fit::wrap(text, width.saturating_sub(column));
    parts.iter().map(|part| StyledLine::at(column, part, ink)).collect()
}

/// Calls `draw` with the line width of `options`, and joins the resulting lines into terminal text,
/// in colour or in ASCII as `options` asks.
pub(crate) fn render(options: &TextOptions, draw: impl FnOnce(usize) -> Vec<StyledLine>) -> String {
    let (width, mut out) = (options.width.max(40), String::new());
    for line in draw(width) {
        line.write(width, options.colour, &mut out);
    }
    if options.unicode { out } else { to_ascii(&out) }
}

/// Replaces each non-ASCII character by one ASCII character, which preserves alignment.
fn to_ascii(text: &str) -> String {
    text.chars()
        .map(|mark| match mark {
            '│' => '|',
            '╎' | '╌' | '┊' => ':',
            '╭' | '╮' => '.',
            '╰' | '╯' => '\'',
            '┄' => '.',
            '┼' | '╪' | '├' | '┤' | '╞' | '╡' => '+',
            '●' => 'o',
            '►' | '→' => '>',
            '◄' | '←' => '<',
            '✗' | '×' => 'x',
            '†' => 'X',
            '↯' => '#',
            '‼' => '!',
            '─' | '–' => '-',
            '═' => '=',
            '≈' => '~',
            '▲' => '^',
            '■' => '%',
            '±' => '*',
            '◆' => '@',
            '━' => '=',
            '█' => '#',
            '░' => '%',
            '║' => 'H',
            '▌' => '+',
            '┃' => '|',
            '‹' => '<',
            '›' => '>',
            '…' => '~',
            other if other.is_ascii() => other,
            _ => '?',
        })
        .collect()
}

/// Returns whether the character is printable and occupies exactly one terminal column.
fn is_narrow(mark: char) -> bool {
    matches!(u32::from(mark),
        0x20..=0x7e
        | 0xa1..=0xac
        | 0xae..=0x2ff
        | 0x370..=0x482
        | 0x48a..=0x52f
        | 0x2010..=0x2027
        | 0x2030..=0x205e
        | 0x2070..=0x20bf
        | 0x2100..=0x2319
        | 0x2500..=0x25fc
        | 0x2713..=0x2718)
}
