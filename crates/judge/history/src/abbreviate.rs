//! Abbreviates long texts and values for display.

use std::borrow::Cow;

use crate::value::Value;

/// Shortens `text` to at most `max_chars` characters by replacing its middle with an ellipsis.
#[must_use]
pub fn abbreviate(text: &str, max_chars: usize) -> Cow<'_, str> {
    if text.len() <= max_chars || text.chars().nth(max_chars).is_none() {
        return text.into();
    }
    let head = max_chars / 2;
    let tail = max_chars.saturating_sub(head + 3);
    let end = text.char_indices().nth(head).map_or(text.len(), |(at, _)| at);
    let start = text.char_indices().rev().take(tail).last().map_or(text.len(), |(at, _)| at);
    format!("{}...{}", &text[..end], &text[start..]).into()
}

/// Formats a value for a message, abbreviated to 60 characters.
pub(crate) fn format_value(value: &Value) -> String {
    abbreviate(&value.to_string(), 60).into_owned()
}
