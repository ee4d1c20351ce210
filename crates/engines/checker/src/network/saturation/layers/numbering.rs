//! The numbers that stand for ballots in a proof, which keep only the order of the real ones.
//!
//! Handlers only copy and compare ballots, so no step can tell two numberings with the same order
//! apart. The proof uses that to have finitely many states:
//!
//! - 0 stands for "no ballot", and is in no list of ballots.
//! - The *old* ballots of a state get the numbers `old(0)`, `old(1)` and so on, by their *rank*.
//!   There is room between them for the ballots of a message that the state does not hold.
//! - [`NOW`] is the current ballot, and all larger numbers are later ones.
//!
//! Each number is the [key](quorate_kernel::engine::ballot_key) of a ballot without a proposer.

use std::rc::Rc;

/// A sorted list of different ballots.
pub(super) type Ballots = Rc<[u64]>;

/// The distance between two numbers that follow each other. The lower bits of a key name the
/// proposer.
const UNIT: u64 = 1 << 16;
/// The distance between two ballots of a message. Guessed ballots fit in between.
const STEP: u64 = (1 << 17) * UNIT;
/// The distance between two old ballots of a state. The ballots of a message fit in between.
const GAP: u64 = 32 * STEP;
/// The current ballot. All larger numbers are later ballots.
pub(super) const NOW: u64 = (1 << 30) * UNIT;
/// No ballot has a larger number. A handler may still draw a few ballots above it.
const CEILING: u64 = 3 * NOW;
/// The most ballots that a state or a message may hold.
pub(super) const BALLOTS_MAX: usize = 12;

// All ballots of a message fit between two old ballots of a state.
const _: () = assert!((BALLOTS_MAX as u64) * STEP < GAP);

/// Returns the number of the old ballot that has this rank among the old ones, from 0.
pub(super) fn old(rank: usize) -> u64 {
    (rank as u64 + 1) * GAP
}

/// Returns the rank of the old ballot with this number. It is the inverse of [`old`].
pub(super) fn rank_of_old(number: u64) -> usize {
    (number / GAP) as usize - 1
}

/// Returns how many of these sorted ballots are smaller than `ballot`.
pub(super) fn rank_of(ballot: u64, ballots: &[u64]) -> usize {
    debug_assert!(ballots.is_sorted());
    ballots.partition_point(|smaller| *smaller < ballot)
}

/// Returns the renumbering that makes these sorted ballots the first old ones, in the same order.
pub(super) fn by_rank(ballots: &[u64]) -> impl Fn(u64) -> u64 + '_ {
    |ballot| old(rank_of(ballot, ballots))
}

/// Returns the renumbering that does the same as [`by_rank`], but keeps the current ballot.
pub(super) fn old_by_rank(ballots: &[u64]) -> impl Fn(u64) -> u64 + '_ {
    |ballot| if ballot == NOW { NOW } else { by_rank(ballots)(ballot) }
}

/// Returns the inverse of [`by_rank`]: it turns the first old ballots into these sorted ones.
pub(super) fn from_rank(ballots: &[u64]) -> impl Fn(u64) -> u64 + '_ {
    |number| ballots[rank_of_old(number)]
}

/// Returns the renumbering that gives these sorted ballots the numbers 1, 2, ... for a reader.
pub(super) fn for_display(ballots: &[u64]) -> impl Fn(u64) -> u64 + '_ {
    |ballot| (rank_of(ballot, ballots) as u64 + 1) * UNIT
}

/// Returns the sorted union of some lists of ballots.
pub(super) fn union<'b>(lists: impl IntoIterator<Item = &'b [u64]>) -> Vec<u64> {
    let mut ballots = Vec::from_iter(lists.into_iter().flatten().copied());
    ballots.sort_unstable();
    ballots.dedup();
    ballots
}

/// Returns one rising list of `count` old ballots for each order in which they can stand among
/// those that are `held`: each is equal to one of them, or lies below, between or above them.
///
/// For example, one ballot has three places beside one held ballot: equal, above and below.
pub(super) fn placements(count: usize, held: &[u64]) -> Vec<Vec<u64>> {
    // All placed ballots are below the current one, so only the old ones matter.
    let held = &held[..rank_of(NOW, held)];

    let mut lists = vec![Vec::new()];
    for _ in 0..count {
        let mut longer_lists = Vec::new();
        for list in &lists {
            let last = list.last().copied().unwrap_or(0);
            let mut continue_with = |next: u64| longer_lists.push([&list[..], &[next]].concat());

            // The next ballot equals a larger held one, or lies in the gap above such a one.
            for &ballot in held.iter().filter(|ballot| **ballot > last) {
                continue_with(ballot);
                continue_with(ballot + STEP);
            }

            // Or no held ballot lies between it and the last.
            continue_with(last + STEP);
        }
        lists = longer_lists;
    }
    lists
}

/// Returns one rising list of `count` ballots for each order in which they can stand among some
/// sorted `ballots`. Unlike [`placements`], it takes any numbers, also later ones than [`NOW`].
///
/// Returns `None` if there is no room left between two of them.
pub(super) fn places_among(count: usize, ballots: &[u64]) -> Option<Vec<Vec<u64>>> {
    let just_above = |number: u64| {
        let next = ballots.iter().copied().find(|ballot| *ballot > number).unwrap_or(CEILING);

        // The result is 2 more than a multiple of 4. So it differs from the ballots that a state or
        // a message has beside these, and from that which a handler draws above one.
        let round = (number + (next - number) / 4) / UNIT / 4 * 4 + 2;
        (number / UNIT + 2 <= round && round + 2 <= next / UNIT).then_some(round * UNIT)
    };

    let mut lists = vec![Vec::new()];
    for _ in 0..count {
        let mut longer_lists = Vec::new();
        for list in &lists {
            let last = list.last().copied().unwrap_or(0);
            longer_lists.push([&list[..], &[just_above(last)?]].concat());
            for &ballot in ballots.iter().filter(|ballot| **ballot > last) {
                longer_lists.push([&list[..], &[ballot]].concat());
                longer_lists.push([&list[..], &[just_above(ballot)?]].concat());
            }
        }
        lists = longer_lists;
    }
    Some(lists)
}

/// Returns the number of one of these sorted ballots, if the ballot `current` among them is to be
/// [`NOW`]. The smaller ones are numbered by their rank, and the larger ones are later ballots.
pub(super) fn around(current: u64, ballots: &[u64], ballot: u64) -> u64 {
    let rank = rank_of(ballot, ballots);
    match rank.checked_sub(rank_of(current, ballots)) {
        Some(distance) => NOW + distance as u64 * GAP,
        None => old(rank),
    }
}

/// Returns the number that a replayed agent gives to one of its sorted invented `ballots`, if the
/// current ballot has the number `current`. No ballot of another agent has such a number.
pub(super) fn invented(current: u64, ballots: &[u64], ballot: u64) -> u64 {
    let rank = rank_of(ballot, ballots);
    match rank.checked_sub(rank_of(current, ballots)) {
        Some(later) => NOW + (later as u64 + 1) * GAP,
        None => (rank as u64 + 1) * STEP,
    }
}

/// Returns true for a result of [`invented`].
pub(super) fn is_invented(number: u64) -> bool {
    !(GAP..=NOW).contains(&number)
}

/// Returns each rising list of `count` of these sorted ballots, in lexicographic order.
pub(super) fn selections(count: usize, ballots: &[u64]) -> Vec<Vec<u64>> {
    // Bit k of a mask says whether ballot k is selected.
    let mut lists = Vec::new();
    for mask in 0..1u32 << ballots.len() {
        if mask.count_ones() as usize == count {
            let indices = (0..ballots.len()).filter(|index| mask >> index & 1 == 1);
            lists.push(Vec::from_iter(indices.map(|index| ballots[index])));
        }
    }
    lists.sort_unstable();
    lists
}

/// Returns the Cartesian product: every list that has one member of each of these `factors`. It is
/// empty if some factor is.
pub(super) fn product<T: Clone>(factors: &[impl AsRef<[T]>]) -> Vec<Vec<T>> {
    let mut lists = vec![Vec::new()];
    for factor in factors {
        let mut longer_lists = Vec::new();
        for list in lists {
            for member in factor.as_ref() {
                longer_lists.push([&list[..], std::slice::from_ref(member)].concat());
            }
        }
        lists = longer_lists;
    }
    lists
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Returns every rising list of `count` numbers that are equal to or just above 0 or a held
    /// ballot. For up to three numbers, those have every order among the held ballots.
    fn all_rising_lists(count: usize, held: &[u64]) -> Vec<Vec<u64>> {
        let mut numbers = Vec::new();
        for base in held.iter().chain([&0]) {
            numbers.extend((0..4).map(|distance| base + distance * STEP));
        }
        numbers.retain(|number| *number > 0);

        let mut lists = product(&vec![numbers; count]);
        lists.retain(|list| list.is_sorted_by(|left, right| left < right));
        lists
    }

    #[test]
    fn placements_have_each_order_once() {
        for count in 0..4 {
            for held_count in 0..4 {
                let held = Vec::from_iter((0..held_count).map(old));
                let order_of = |list: &Vec<u64>| {
                    Vec::from_iter(list.iter().map(|ballot| held.binary_search(ballot)))
                };

                let placed = placements(count, &held);
                let orders = BTreeSet::from_iter(placed.iter().map(order_of));
                assert_eq!(orders, all_rising_lists(count, &held).iter().map(order_of).collect());
                assert_eq!(orders.len(), placed.len());

                let anywhere = places_among(count, &held).expect("there is room");
                assert_eq!(orders, anywhere.iter().map(order_of).collect());
                assert_eq!(orders.len(), anywhere.len());
            }
        }
    }
}
