//! Helpers for the phrases of notes and verdicts: counts, lists and assumptions.

use std::fmt::Display;

use quorate_kernel::Assumption;
use quorate_trace::text::grouped;

/// Returns a number with its noun, which is given in the singular: `1 crash`, `2,000 crashes`.
pub(crate) fn count(number: impl Into<u128>, noun: &str) -> String {
    let number = number.into();
    let noun = match noun {
        _ if number == 1 => noun.to_owned(),
        "crash" => "crashes".to_owned(),
        "entry" => "entries".to_owned(),
        _ => format!("{noun}s"),
    };
    format!("{} {noun}", grouped(number))
}

/// Joins as many `items` as fit into `room` characters, and counts the rest: `a, b and 3 more`.
///
/// The first item is always kept, so the text is longer than `room` if that item is.
pub fn abridged(items: &[impl Display], separator: &str, room: usize) -> String {
    let mut kept = items.len();
    loop {
        let mut text = each(&items[..kept], separator, ToString::to_string);
        if kept < items.len() {
            text += &format!(" and {} more", items.len() - kept);
        }
        if kept <= 1 || text.chars().count() <= room {
            return text;
        }
        kept -= 1;
    }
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
        Assumption::NoDuplicates => "no message is duplicated",
        Assumption::Fifo => "links keep the order",
        Assumption::NoRestarts => "no process restarts",
        Assumption::NoPauses => "no process pauses",
        Assumption::NoDrift => "no clock drifts",
        Assumption::NoRepeatedRequests => "an unfinished request is not made again",
        Assumption::DistinctReadings => "two readings of a clock never coincide",
        Assumption::NoClockJumps => "no clock is set back",
        Assumption::BootTogether => "all processes boot together",
        Assumption::NoFailedCalls => "no call fails",
    }
}
