//! Keeps the control characters of a name, a path or a peer's message away from the terminal.

use std::io::{self, Write};

/// Returns `text` with each control character written as in `\u001b`, which is also valid within a
/// string of JSON. Line feeds and tabs stay.
pub fn escaped(text: &str) -> String {
    let mut result = String::with_capacity(text.len());
    for letter in text.chars() {
        if letter.is_control() && !matches!(letter, '\n' | '\t') {
            result += &format!("\\u{:04x}", u32::from(letter));
        } else {
            result.push(letter);
        }
    }
    result
}

/// A writer that escapes what it passes on. Each write must be whole text, as a line of the log is.
pub(crate) struct EscapingWriter<W>(pub(crate) W);

impl<W: Write> Write for EscapingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write_all(escaped(&String::from_utf8_lossy(bytes)).as_bytes())?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
