//! The sums of the subsets of some integers, within a limit of work.

use std::cell::Cell;

/// The most ranges of sums that are extended by a further term. This limits the memory.
const MAX_RANGES: usize = 1 << 18;

/// Whether a number is a sum.
pub(super) enum Membership {
    Sum,
    /// It is below the least sum or above the greatest, which are given.
    Outside(i128, i128),
    /// It lies between two consecutive sums, which are given.
    Between(i128, i128),
    Unknown,
}

/// The numbers that result from adding any subset of the terms to a base.
pub(super) struct SubsetSums {
    /// A positive divisor of all terms.
    stride: i128,
    /// The first and the last of each run of sums that are one stride apart, in ascending order.
    ranges: Vec<(i128, i128)>,
    /// Whether the ranges have all sums. They never have a number that is not a sum.
    is_complete: bool,
    least: i128,
    greatest: i128,
}

/// Returns the greatest common divisor of the terms, or 1 if all are zero.
pub(super) fn common_divisor(terms: impl Iterator<Item = i128>) -> i128 {
    fn gcd(a: i128, b: i128) -> i128 {
        if b == 0 { a.abs() } else { gcd(b, a % b) }
    }
    terms.fold(0, gcd).max(1)
}

/// Takes `cost` from the work that is left. Returns false if there is not enough.
pub(super) fn spend(work: &Cell<usize>, cost: usize) -> bool {
    work.get().checked_sub(cost).map(|left| work.set(left)).is_some()
}

impl SubsetSums {
    pub(super) fn new(base: i128, stride: i128) -> Self {
        Self { stride, ranges: vec![(base, base)], is_complete: true, least: base, greatest: base }
    }

    /// Adds a term. If that takes too much work, only the least and the greatest sum stay exact.
    pub(super) fn add(&mut self, term: i128, work: &Cell<usize>) {
        self.least += term.min(0);
        self.greatest += term.max(0);
        let count = self.ranges.len();
        if count > MAX_RANGES || !spend(work, count) {
            self.is_complete = false;
            return;
        }
        self.ranges.extend_from_within(..);
        for range in &mut self.ranges[count..] {
            *range = (range.0 + term, range.1 + term);
        }
        // The stable sort merges the two sorted halves in linear time.
        self.ranges.sort();
        self.ranges.dedup_by(|next, kept| {
            let touches = next.0 <= kept.1 + self.stride;
            if touches {
                kept.1 = kept.1.max(next.1);
            }
            touches
        });
    }

    pub(super) fn find(&self, number: i128) -> Membership {
        if !(self.least..=self.greatest).contains(&number) {
            return Membership::Outside(self.least, self.greatest);
        }
        let below = number - (number - self.least) % self.stride;
        let at = self.ranges.partition_point(|(_, last)| *last < number);
        let is_in_range = self.ranges.get(at).is_some_and(|(first, _)| *first <= number);
        if (is_in_range && below == number) || number == self.least || number == self.greatest {
            Membership::Sum
        } else if is_in_range {
            Membership::Between(below, below + self.stride)
        } else if self.is_complete {
            Membership::Between(self.ranges[at - 1].1, self.ranges[at].0)
        } else {
            Membership::Unknown
        }
    }
}
