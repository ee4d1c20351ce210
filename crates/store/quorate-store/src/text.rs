//! Prints what users have named so that it stays text: in the terminal, and in a pasted command.

use std::path::Path;

use quorate_terminal::command_error::CommandError;
use quorate_terminal::text::printable;
use quorate_terminal::text::quoted;

/// Prints to standard output, without raw control characters.
pub(super) fn print(text: &str) -> Result<(), CommandError> {
    quorate_terminal::output::print(&printable(text))
}

/// Returns a path as one argument of a shell command, which no program takes for an option.
pub(super) fn argument(path: impl AsRef<Path>) -> String {
    let text = path.as_ref().to_string_lossy();
    if text.starts_with('-') { quoted(&format!("./{text}")) } else { quoted(&text) }
}
