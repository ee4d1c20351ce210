//! The classes of data relative to the marked ballot c, and the numbers that stand for them while a
//! handler runs.

use std::cmp::Ordering;

use quorate_threshold::voting::machine::{Datum, Pattern};

use super::Few;
use super::log_classes::LogClass;

/// The number of c in a step. There is room for many halvings below and above it.
pub(super) const C: u64 = 1 << 62;

/// Where the ballots of one datum lie relative to c.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Places {
    pub(super) below: u8,
    pub(super) has_c: bool,
    pub(super) above: u8,
}

impl Places {
    pub(super) fn of(ballots: &[u64]) -> Self {
        let count = |order| ballots.iter().filter(|ballot| ballot.cmp(&&C) == order).count() as u8;
        Self {
            below: count(Ordering::Less),
            has_c: ballots.contains(&C),
            above: count(Ordering::Greater),
        }
    }

    pub(super) fn count(self) -> u8 {
        self.below + u8::from(self.has_c) + self.above
    }

    /// Compares the highest of the ballots with c. Without any, the result is `Less`.
    pub(super) fn highest(self) -> Ordering {
        if self.above > 0 {
            Ordering::Greater
        } else if self.has_c {
            Ordering::Equal
        } else {
            Ordering::Less
        }
    }

    /// Returns each way to give the ballots numbers, in every order relative to the `known` ones.
    pub(super) fn numberings(self, known: &[u64]) -> Vec<Few<u64>> {
        let highs = placements(known, self.above, C, u64::MAX);
        let mut all = Vec::new();
        for low in placements(known, self.below, 0, C) {
            for high in &highs {
                let mut ballots = low.clone();
                ballots.extend(self.has_c.then_some(C));
                ballots.extend_from_slice(high);
                all.push(ballots);
            }
        }
        all
    }
}

/// The class of a message, of an entry, or of the content of a variable without its voters.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Class {
    pub(super) pattern: Pattern,
    pub(super) places: Places,
    pub(super) names: Few<bool>,
    pub(super) logs: Few<LogClass>,
}

impl Class {
    /// Returns the class of a datum, given that of each handle.
    pub(super) fn of(datum: &Datum, handles: &[LogClass]) -> Self {
        Self {
            pattern: datum.pattern,
            places: Places::of(&datum.ballots),
            names: datum.names.clone(),
            logs: datum.logs.iter().map(|handle| handles[usize::from(*handle)]).collect(),
        }
    }

    /// Returns a datum of this class for each order of its ballots among the `known` ones. It
    /// has no voters and no handles yet.
    pub(super) fn data(&self, known: &[u64]) -> impl Iterator<Item = Datum> {
        self.places.numberings(known).into_iter().map(|ballots| Datum {
            pattern: self.pattern,
            ballots,
            names: self.names.clone(),
            ..Datum::default()
        })
    }
}

/// Returns each way to place so many distinct ballots strictly between `floor` and `ceiling`. A
/// ballot is equal to one of the `known`, which are sorted, or lies between two of those.
pub(super) fn placements(known: &[u64], count: u8, floor: u64, ceiling: u64) -> Vec<Few<u64>> {
    if count == 0 {
        return vec![Few::new()];
    }

    let mut places = smallvec::SmallVec::<[u64; 16]>::new();
    let mut previous = floor;
    for &next in known.iter().filter(|ballot| floor < **ballot && **ballot < ceiling) {
        assert!(next - previous > 1, "a step has too few ballots to use up the room");
        places.extend([previous.midpoint(next), next]);
        previous = next;
    }
    places.push(previous.midpoint(ceiling));

    let mut all = Vec::new();
    for lowest in places {
        for mut higher in placements(known, count - 1, lowest, ceiling) {
            higher.insert(0, lowest);
            all.push(higher);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The orders of two chains with ties are counted by the Delannoy numbers.
    #[test]
    fn every_order_of_new_and_known_ballots_is_tried_once() {
        let known = [1 << 32, 2 << 32, 3 << 32];
        let counts = [0, 1, 2, 3].map(|count| placements(&known, count, 0, C).len());
        assert_eq!(counts, [1, 7, 25, 63]);
        assert_eq!(placements(&known, 1, known[1], C).len(), 3);
    }

    #[test]
    fn each_numbering_has_the_places_that_it_was_made_of() {
        let places = Places { below: 2, has_c: true, above: 1 };
        let numberings = places.numberings(&[1 << 32, C, C + (1 << 32)]);
        assert_eq!(numberings.len(), 5 * 3);
        assert!(numberings.iter().all(|ballots| Places::of(ballots) == places));
    }
}
