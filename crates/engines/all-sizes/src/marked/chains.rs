//! What the operations on a log do to the class of its chain. Terms never fall along a chain.

use std::cmp::Ordering;
use std::sync::LazyLock;

use super::log_classes::{Chain, Length};

static ALL: LazyLock<Vec<Chain>> = LazyLock::new(|| {
    let mut all = vec![Chain::EMPTY];
    for length in Length::ALL {
        for term in [Ordering::Less, Ordering::Equal, Ordering::Greater] {
            // Within L no term is above c, and from its end on none is below.
            let fits_marked = if length == Length::Full { term.is_ge() } else { term.is_le() };
            let term = Some(term);
            all.extend(fits_marked.then_some(Chain { length, fork: None, term }));

            let forks = [Length::Short, Length::Covering].into_iter().filter(|at| *at <= length);
            all.extend(forks.map(|at| Chain { length, fork: Some(at), term }));
        }
    }
    all
});

/// Returns the length of the common prefix of a chain and L.
fn shared(chain: Chain) -> Length {
    chain.fork.unwrap_or(chain.length)
}

/// Returns false if no chain of the class `part` is a prefix of one of the class `whole`.
pub(super) fn may_be_prefix(part: Chain, whole: Chain) -> bool {
    let has_same_course = match part.fork {
        None => part.length <= shared(whole),
        Some(_) => part.fork == whole.fork,
    };
    has_same_course && part.length <= whole.length && part.term <= whole.term
}

/// Returns true if each chain of the class `part` is a prefix of each of the class `whole`.
pub(super) fn must_be_prefix(part: Chain, whole: Chain) -> bool {
    part == Chain::EMPTY || part.fork.is_none() && part.length < shared(whole)
}

/// Returns the classes of the entries of a chain up to an index, which may lie beyond its end.
pub(super) fn prefixes(whole: Chain, end: Length) -> impl Iterator<Item = Chain> {
    ALL.iter().copied().filter(move |part| {
        if end > whole.length {
            return *part == whole;
        }
        part.length == end && may_be_prefix(*part, whole)
    })
}

/// Returns the classes of a chain after an entry of some term is appended.
pub(super) fn extensions(before: Chain, term: Ordering) -> impl Iterator<Item = Chain> {
    ALL.iter().copied().filter(move |after| {
        // Only a proper prefix of L can leave it, or become L.
        let is_within_marked = before.fork.is_none() && before.length < Length::Full;
        let has_course = match after.fork {
            _ if !is_within_marked => after.fork == before.fork,
            None => after.length < Length::Full || *after == Chain::MARKED,
            Some(at) => at == before.length,
        };
        has_course && after.term == Some(term) && after.length >= before.length
    })
}
