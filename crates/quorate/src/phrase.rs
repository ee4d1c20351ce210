//! Helpers for the phrases of notes and verdicts.

use quorate_trace::text::plural;

/// Returns a number with its noun, in the singular or the plural.
pub(crate) fn count(count: impl Into<u128>, noun: &str) -> String {
    plural(count.into(), noun).replace("crashs", "crashes")
}

/// Joins the texts of some items.
pub(crate) fn each<T>(
    items: impl IntoIterator<Item = T>,
    separator: &str,
    text: impl Fn(T) -> String,
) -> String {
    items.into_iter().map(text).collect::<Vec<_>>().join(separator)
}
