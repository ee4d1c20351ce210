//! `Tally`: how many processes have voted for each of some keys.

use alloc::vec::Vec;

use crate::count::Count;

/// The number of votes for each key, such as a value. It does not say who has voted.
pub struct Tally<'a, K> {
    /// The keys in ascending order. A symbolic tally has every possible key, even without votes.
    counts: Vec<(K, Count<'a>)>,
}

impl<'a, K: Ord> Tally<'a, K> {
    #[inline]
    pub(crate) fn new(votes: impl Iterator<Item = (K, Count<'a>)>) -> Self {
        let mut counts: Vec<(K, Count<'a>)> = Vec::new();
        votes.for_each(|(key, count)| match counts.binary_search_by(|(it, _)| it.cmp(&key)) {
            Ok(at) => counts[at].1 = counts[at].1 + count,
            Err(at) => counts.insert(at, (key, count)),
        });
        Self { counts }
    }

    pub(crate) fn entries(&self) -> &[(K, Count<'a>)] {
        &self.counts
    }

    /// Returns the number of votes for `key`.
    pub fn count(&self, key: K) -> Count<'a> {
        let found = self.counts.iter().find(|(known, _)| *known == key);
        found.map_or(Count::from(0), |(_, count)| *count)
    }

    /// Returns the number of all votes.
    pub fn total(&self) -> Count<'a> {
        self.counts.iter().fold(Count::from(0), |sum, (_, count)| sum + *count)
    }

    /// Returns the keys that have a vote, in ascending order.
    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.counts.iter().filter(|(_, count)| *count > 0).map(|(key, _)| key)
    }

    /// Returns the key with the most votes, the smallest on a tie, and its count. Returns `None` if
    /// there is no vote.
    pub fn most_frequent(&self) -> Option<(K, Count<'a>)>
    where
        K: Clone,
    {
        let best =
            self.counts.iter().reduce(|best, next| if next.1 > best.1 { next } else { best });
        best.filter(|(_, count)| *count > 0).cloned()
    }
}
