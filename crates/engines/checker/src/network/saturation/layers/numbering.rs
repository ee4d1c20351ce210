//! The numbers that stand for ballots in a proof, which keep only the order of the real ones.
//!
//! Each number is the [key](quorate_kernel::engine::ballot_key) of a ballot without a proposer.

use std::rc::Rc;

/// A sorted list of different ballots.
pub(super) type Ballots = Rc<[u64]>;

/// The distance between two numbers that follow each other.
const UNIT: u64 = 1 << 16;
/// The distance between two old ballots of a state. The ballots of a message fit in between.
const GAP: u64 = 32 * UNIT;
/// The current ballot. All larger numbers are later ballots.
pub(super) const NOW: u64 = (1 << 20) * UNIT;
/// The most ballots that a state or a message may hold.
pub(super) const BALLOTS_MAX: usize = 12;

/// Returns the number of the old ballot that has this position among the old ones, from 0.
pub(super) fn old(position: usize) -> u64 {
    (position as u64 + 1) * GAP
}

/// Returns the position of the old ballot with this number.
pub(super) fn position(number: u64) -> usize {
    (number / GAP) as usize - 1
}

/// Returns the function that makes these sorted ballots the first old ones.
pub(super) fn by_rank(ballots: &[u64]) -> impl Fn(u64) -> u64 + '_ {
    |ballot| old(ballots.partition_point(|other| *other < ballot))
}

/// Returns the function that does the same, except that it keeps the current ballot.
pub(super) fn old_by_rank(ballots: &[u64]) -> impl Fn(u64) -> u64 + '_ {
    |ballot| if ballot == NOW { NOW } else { by_rank(ballots)(ballot) }
}

/// Returns the function that gives these sorted ballots the numbers 1, 2, ... that a reader knows.
pub(super) fn for_display(ballots: &[u64]) -> impl Fn(u64) -> u64 + '_ {
    |ballot| (ballots.partition_point(|other| *other < ballot) as u64 + 1) * UNIT
}

/// Returns the sorted union of some lists of ballots.
pub(super) fn union<'b>(lists: impl IntoIterator<Item = &'b [u64]>) -> Vec<u64> {
    let mut all = Vec::from_iter(lists.into_iter().flatten().copied());
    all.sort_unstable();
    all.dedup();
    all
}

/// Returns one rising list of `count` old ballots for each order in which they can stand among
/// those that are `held`: each is equal to one of them, or lies below, between or above them.
pub(super) fn placements(count: usize, held: &[u64]) -> Vec<Vec<u64>> {
    let held = &held[..held.partition_point(|ballot| *ballot < NOW)];
    (0..count).fold(vec![Vec::new()], |shorter, _| {
        let longer = |list: Vec<u64>| {
            let last = list.last().copied().unwrap_or(0);
            let above = held.iter().filter(|ballot| **ballot > last);
            let next = above.flat_map(|ballot| [*ballot, ballot + UNIT]).chain([last + UNIT]);
            Vec::from_iter(next.map(|ballot| [&list[..], &[ballot]].concat()))
        };
        shorter.into_iter().flat_map(longer).collect()
    })
}

/// Returns each rising list of `count` of these sorted ballots.
pub(super) fn selections(count: usize, ballots: &[u64]) -> Vec<Vec<u64>> {
    let masks = (0..1u32 << ballots.len()).filter(|mask| mask.count_ones() as usize == count);
    let chosen = |mask: u32| {
        (0..).zip(ballots).filter(|(at, _)| mask >> at & 1 == 1).map(|(_, one)| *one).collect()
    };
    let mut all: Vec<Vec<u64>> = masks.map(chosen).collect();
    all.sort_unstable();
    all
}

/// Returns every list that has one member of each of these lists.
pub(super) fn product<T: Clone>(lists: &[impl AsRef<[T]>]) -> Vec<Vec<T>> {
    lists.iter().fold(vec![Vec::new()], |shorter, options| {
        let longer = |list: Vec<T>| {
            options.as_ref().iter().map(move |one| [&list[..], std::slice::from_ref(one)].concat())
        };
        shorter.into_iter().flat_map(longer).collect()
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn placements_have_each_order_once() {
        for (count, held) in (0..4).flat_map(|count| (0..4).map(move |held| (count, held))) {
            let held = Vec::from_iter((0..held).map(old));
            let order = |list: &Vec<u64>| {
                Vec::from_iter(list.iter().map(|ballot| held.binary_search(ballot)))
            };
            let near = held.iter().chain([&0]).flat_map(|own| (0..4).map(move |k| own + k * UNIT));
            let mut all = product(&vec![Vec::from_iter(near.filter(|near| *near > 0)); count]);
            all.retain(|list| list.is_sorted_by(|a, b| a < b));
            let placed = placements(count, &held);
            let orders = BTreeSet::from_iter(placed.iter().map(order));
            assert_eq!(orders, all.iter().map(order).collect());
            assert_eq!(orders.len(), placed.len());
        }
    }
}
