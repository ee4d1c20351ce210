//! Parses the durations and byte sizes given in options.

use std::time::Duration;

use quorate_trace::text;
pub use quorate_trace::text::duration;

use crate::command_error::CommandError;

/// Parses a duration as [`text::read_time`] does.
///
/// # Errors
/// If the text is not a duration.
pub fn read_time(text: &str) -> Result<Duration, CommandError> {
    text::read_time(text).map_err(CommandError::usage)
}

/// Parses a size in bytes as [`text::read_bytes`] does.
///
/// # Errors
/// If the text is not a size.
pub fn read_bytes(text: &str) -> Result<u64, CommandError> {
    text::read_bytes(text).map_err(CommandError::usage)
}
