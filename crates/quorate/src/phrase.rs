//! Helpers for the phrases of notes and verdicts.

use quorate_kernel::Assumption;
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

/// Says an assumption as a clause that can follow "only if".
pub(crate) fn assumed(assumption: Assumption) -> &'static str {
    match assumption {
        Assumption::ImmediateSelfMessages => "messages to oneself arrive at once",
        Assumption::AllRequests => "every process makes its request",
        Assumption::RandomChoices => "choices are random",
        Assumption::NoDuplicates => "no message is repeated",
        Assumption::Fifo => "links keep the order",
        Assumption::NoRestarts => "no process restarts",
    }
}
