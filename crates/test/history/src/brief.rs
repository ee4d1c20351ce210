//! Long texts, cut for people.

use std::borrow::Cow;

use crate::value::Value;

/// A text of at most `longest` characters: of a longer one, the beginning and the end.
#[must_use]
pub fn brief(text: &str, longest: usize) -> Cow<'_, str> {
    if text.len() <= longest || text.chars().nth(longest).is_none() {
        return text.into();
    }
    let head = longest / 2;
    let tail = longest.saturating_sub(head + 3);
    let end = text.char_indices().nth(head).map_or(text.len(), |(at, _)| at);
    let start = text.char_indices().rev().take(tail).last().map_or(text.len(), |(at, _)| at);
    format!("{}...{}", &text[..end], &text[start..]).into()
}

/// Values for a sentence.
pub(crate) fn listed(values: &[Value]) -> String {
    if values.is_empty() {
        return "nothing".into();
    }
    let words: Vec<String> = values.iter().map(ToString::to_string).collect();
    words.join(", ")
}

/// A value for a sentence.
pub(crate) fn shown(value: &Value) -> String {
    brief(&value.to_string(), 60).into_owned()
}
