//! Keeps the control characters of a name, a path or a peer's message away from the terminal.

use std::io::{self, Write};

use quorate_terminal::text::printable;

/// A writer that escapes what it passes on. Each write must be whole text, as a line of the log is.
pub(crate) struct EscapingWriter<W>(pub(crate) W);

impl<W: Write> Write for EscapingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write_all(printable(&String::from_utf8_lossy(bytes)).as_bytes())?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
