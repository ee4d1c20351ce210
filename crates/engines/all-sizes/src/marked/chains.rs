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

/// Returns the chain that stands for the entry in a marked slot. L is then the marked entry alone,
/// and the term of an entry is the ballot in which its copies are counted.
pub(super) fn of_entry(is_marked: bool, counted_in: Option<Ordering>) -> Chain {
    Chain { length: Length::Full, fork: (!is_marked).then_some(Length::Short), term: counted_in }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::marked::verify::RELATIONS;

    /// An entry is a term, and a tag that tells it from others of that term.
    type Entries = Vec<(u8, bool)>;

    const C: u8 = 2;

    fn real_chains(length_max: usize) -> Vec<Entries> {
        let mut all = vec![Entries::new()];
        let mut next = 0;
        while all[next].len() < length_max {
            let lowest = all[next].last().map_or(1, |(term, _)| *term);
            for entry in (lowest..=C + 1).flat_map(|term| [(term, false), (term, true)]) {
                all.push([&all[next][..], &[entry]].concat());
            }
            next += 1;
        }
        all
    }

    fn length(number: usize, marked: &Entries, k: usize) -> Length {
        Length::ALL[usize::from(number >= k) + usize::from(number >= marked.len())]
    }

    fn class(chain: &[(u8, bool)], marked: &Entries, k: usize) -> Chain {
        let common = chain.iter().zip(marked).take_while(|(one, other)| one == other).count();
        let is_comparable = chain.starts_with(marked) || marked.starts_with(chain);
        Chain {
            length: length(chain.len(), marked, k),
            fork: (!is_comparable).then(|| length(common, marked, k)),
            term: chain.last().map(|(term, _)| term.cmp(&C)),
        }
    }

    #[test]
    fn the_prover_and_the_verifier_allow_all_that_real_chains_do() {
        let chains = real_chains(5);
        let (mut ends, mut appends, mut pairs) =
            (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        let may_be_marked = |chain: &&Entries| {
            chain.last() == Some(&(C, false)) && chain.iter().all(|(_, tag)| !tag)
        };
        for marked in chains.iter().filter(may_be_marked) {
            for k in 1..=marked.len() {
                let classes =
                    BTreeSet::from_iter(chains.iter().map(|chain| class(chain, marked, k)));
                assert!(classes.iter().all(|class| ALL.contains(class)));

                for chain in &chains {
                    let whole = class(chain, marked, k);
                    for end in 0..=6 {
                        let part = class(&chain[..end.min(chain.len())], marked, k);
                        ends.insert((whole, length(end, marked, k), part));
                        pairs.insert((whole, part, true));
                        appends.extend((end + 1 == chain.len()).then_some((whole, part)));
                    }
                }
            }
        }

        let marked = vec![(1, false), (1, false), (C, false), (C, false)];
        for (whole, k) in real_chains(4).iter().flat_map(|whole| [1, 2, 3, 4].map(|k| (whole, k))) {
            let others = chains.iter().filter(|part| part.len() < 5 && !whole.starts_with(part));
            pairs.extend(
                others.map(|part| (class(whole, &marked, k), class(part, &marked, k), false)),
            );
        }

        // The verifier must reach no state that the prover has not listed.
        assert!(ends.is_subset(&RELATIONS.prefixes));
        assert!(appends.is_subset(&RELATIONS.appends));
        assert!(pairs.is_subset(&RELATIONS.pairs));
        for &(whole, end, part) in &RELATIONS.prefixes {
            assert!(prefixes(whole, end).any(|known| known == part), "{whole:?} {end:?} {part:?}");
        }
        for &(after, before) in &RELATIONS.appends {
            let term = after.term.expect("it has an entry");
            assert!(extensions(before, term).any(|known| known == after), "{before:?} {after:?}");
        }
        for &(whole, part, is_prefix) in &RELATIONS.pairs {
            assert!(if is_prefix {
                may_be_prefix(part, whole)
            } else {
                !must_be_prefix(part, whole)
            });
        }
    }
}
