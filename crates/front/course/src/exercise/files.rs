//! The files that `quorate grade` is given: which grader they are for, how their TOML is read, and
//! how their names and their text are shown.

use std::borrow::Cow;
use std::ffi::OsString;
use std::path::Path;

use quorate::{Error, Result};
use quorate_files::{excerpt, has_ending, read_text};
use serde::de::DeserializeOwned;

/// The largest file of an exercise or of an assignment, in bytes.
pub(super) const TOML_BYTES_MAX: u64 = 1 << 20;

/// Returns true if the arguments of `quorate grade` are for the grader of the Python package, and
/// false if they are for that of links. Both the native program and the package ask here.
///
/// A file that is empty or not TOML does not decide, so that its error can be shown without Python.
pub fn is_homework_in_python(arguments: &[OsString], is_exercise: fn(&str) -> bool) -> bool {
    let is_assignment = |file: &Path| {
        has_ending(file, ".toml")
            && read_table(file).is_ok_and(|table| !table.is_empty())
            && !file.to_str().is_some_and(is_exercise)
    };
    arguments.iter().map(Path::new).any(|file| has_ending(file, ".py") || is_assignment(file))
}

/// Reads the file of an exercise or of an assignment.
///
/// # Errors
/// If it cannot be read, is larger than 1 MiB, or is not TOML.
pub fn read_table(path: &Path) -> Result<toml::Table> {
    let text = read_text(path, TOML_BYTES_MAX).map_err(|error| Error::File(error.to_string()))?;
    parse_toml(&path.to_string_lossy(), &text)
}

/// Parses the text of the file `name`. An error is one line, however long the line at fault is.
pub(crate) fn parse_toml<T: DeserializeOwned>(name: &str, text: &str) -> Result<T> {
    quorate_files::parse_toml(text).map_err(|error| {
        let why = printable(&excerpt(&error.message));

        // A key that the whole file lacks has an empty place at its start.
        let place = error.span.filter(|span| span.end > 0);
        let Some(before) = place.and_then(|span| text.get(..span.start)) else {
            return Error::File(format!("{name}: {why}"));
        };
        let number = before.matches('\n').count() + 1;
        let line = text.lines().nth(number - 1).unwrap_or_default().trim();
        Error::File(format!("{name}:{number}: {why}, in `{}`", printable(&excerpt(line))))
    })
}

/// Returns the name of a file as a shell takes it. No name of a file has a zero byte, which is all
/// that cannot be quoted.
pub(super) fn quoted(name: &str) -> Cow<'_, str> {
    shlex::try_quote(name).unwrap_or(name.into())
}

/// Replaces control characters and those that change the direction of writing, so that a text can
/// neither add a line to the output nor change one.
pub(super) fn printable(text: &str) -> String {
    let is_layout = |symbol| matches!(symbol, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    text.replace(|symbol: char| symbol.is_control() || is_layout(symbol), " ")
}
