//! Reads the TOML files that users edit: configurations and public keys.

use std::path::Path;

use quorate_files::{excerpt, parse_toml, read_text};
use serde::de::DeserializeOwned;

use crate::settings::ServerError;

/// The largest configuration or file of keys, in bytes.
pub(crate) const TEXT_BYTES_MAX: u64 = 1 << 20;

/// Reads a file. An error gives the position, and the beginning of that line.
pub(crate) fn read_toml<T: DeserializeOwned>(path: &Path) -> Result<T, ServerError> {
    let text = read_text(path, TEXT_BYTES_MAX)?;
    parse_toml(&text).map_err(|error| {
        let (shown, why) = (path.display(), shortened(&error.message));
        let start = error.span.filter(|span| span.end > 0).map(|span| span.start);
        let Some(before) = start.and_then(|start| text.get(..start)) else {
            return ServerError::Settings(format!("{shown}: {why}"));
        };

        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
        let number = before.matches('\n').count() + 1;
        let column = before[line_start..].chars().count() + 1;
        let line = excerpt(text[line_start..].lines().next().unwrap_or_default());
        ServerError::Settings(format!("{shown}:{number}:{column}: {why}\n  {line}"))
    })
}

/// Shortens a message that quotes a long key or value. The list of what is expected stays whole.
fn shortened(message: &str) -> String {
    match message.rsplit_once(", expected ") {
        Some((found, expected)) => format!("{}, expected {expected}", excerpt(found)),
        None => excerpt(message).into(),
    }
}
