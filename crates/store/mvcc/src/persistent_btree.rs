//! A persistent ordered map whose subtrees carry aggregate summaries.
//!
//! It is a copy-on-write B+ tree (Rodeh, ACM TOS 2008), augmented as an order-statistic tree. A
//! clone takes constant time. An update copies only the nodes on its path that are shared with a
//! clone.
//!
//! Lookups take a *probe*: a function that compares a key of the tree with the key sought.

use std::cmp::Ordering;
use std::sync::Arc;
use std::{fmt, vec};

/// The maximum number of entries or children of a node. A node with less than a quarter of that
/// merges with its neighbour.
const FANOUT: usize = if cfg!(test) { 8 } else { 32 };

/// An aggregate over the entries of a subtree. Each value type defines the meaning of the fields.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SubtreeSummary {
    /// The number of entries in the subtree that their value type counts, such as live keys. Like
    /// `bytes`, it is a sum over the entries.
    pub(crate) count: u64,
    pub(crate) bytes: u64,
    /// The minimum of the revisions that the subtree's entries report; `newest` is the maximum.
    pub(crate) oldest: i64,
    pub(crate) newest: i64,
}

impl SubtreeSummary {
    /// The summary of an empty subtree.
    pub(crate) const NONE: Self = Self { count: 0, bytes: 0, oldest: i64::MAX, newest: i64::MIN };

    fn combine(self, other: Self) -> Self {
        Self {
            count: self.count + other.count,
            bytes: self.bytes + other.bytes,
            oldest: self.oldest.min(other.oldest),
            newest: self.newest.max(other.newest),
        }
    }

    /// Updates a subtree's aggregate after one entry changed from `before` to `after`. Returns
    /// `None` if that entry may have held the minimum or maximum, so that the aggregate must be
    /// recomputed.
    fn replace(self, before: Self, after: Self) -> Option<Self> {
        let is_lost = before.oldest == self.oldest && after.oldest > self.oldest
            || before.newest == self.newest && after.newest < self.newest;
        let (count, bytes) = (self.count - before.count, self.bytes - before.bytes);
        (!is_lost).then(|| Self { count, bytes, ..self }.combine(after))
    }
}

/// A tree value that contributes to the summaries of the subtrees that contain it.
pub(crate) trait HasSubtreeSummary: Clone {
    fn summary(&self) -> SubtreeSummary {
        SubtreeSummary { count: 1, ..SubtreeSummary::NONE }
    }
}

impl HasSubtreeSummary for () {}

#[derive(Clone)]
enum BTreeNode<K, V> {
    Leaf(Vec<(K, V)>),
    /// An inner node of the B+ tree: children with separator keys. Except for the first, a
    /// separator is above all keys of earlier children and at most the least key of its own child.
    Branch(Vec<(K, PersistentBTree<K, V>)>),
}

/// A copy-on-write B+ tree with a summary of each subtree.
#[derive(Clone)]
pub(crate) struct PersistentBTree<K, V> {
    node: Arc<BTreeNode<K, V>>,
    summary: SubtreeSummary,
}

impl<K, V> Default for PersistentBTree<K, V> {
    fn default() -> Self {
        Self { node: Arc::new(BTreeNode::Leaf(Vec::new())), summary: SubtreeSummary::NONE }
    }
}

impl<K: Clone + fmt::Debug, V: HasSubtreeSummary + fmt::Debug> fmt::Debug
    for PersistentBTree<K, V>
{
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_list().entries(self.iter()).finish()
    }
}

impl<K: Clone + PartialEq, V: HasSubtreeSummary + PartialEq> PartialEq for PersistentBTree<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<K: Clone + Eq, V: HasSubtreeSummary + Eq> Eq for PersistentBTree<K, V> {}

/// Returns the index of the B+ tree child whose key range contains the key sought by the comparator
/// `probe`.
fn child_of<K, T>(children: &[(K, T)], probe: &impl Fn(&K) -> Ordering) -> usize {
    children[1..].partition_point(|(key, _)| probe(key).is_le())
}

impl<K: Clone, V: HasSubtreeSummary> PersistentBTree<K, V> {
    /// Returns the aggregate of all entries of the tree: count, bytes, and oldest and newest
    /// revision.
    pub(crate) fn summary(&self) -> SubtreeSummary {
        self.summary
    }

    pub(crate) fn get(&self, probe: impl Fn(&K) -> Ordering) -> Option<&(K, V)> {
        match &*self.node {
            BTreeNode::Leaf(all) => {
                all.binary_search_by(|(key, _)| probe(key)).ok().map(|at| &all[at])
            }
            BTreeNode::Branch(children) => children[child_of(children, &probe)].1.get(probe),
        }
    }

    /// Returns the last entry whose key is at most the key sought by the comparator `probe`.
    pub(crate) fn floor(&self, probe: &impl Fn(&K) -> Ordering) -> Option<&(K, V)> {
        match &*self.node {
            BTreeNode::Leaf(all) => {
                all[..all.partition_point(|(key, _)| probe(key).is_le())].last()
            }
            BTreeNode::Branch(children) => {
                let candidates = &children[..=child_of(children, probe)];
                candidates.iter().rev().find_map(|(_, child)| child.floor(probe))
            }
        }
    }

    pub(crate) fn last(&self) -> Option<&(K, V)> {
        match &*self.node {
            BTreeNode::Leaf(all) => all.last(),
            BTreeNode::Branch(children) => children.last()?.1.last(),
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &(K, V)> {
        self.from(|_| Ordering::Greater, |_| true)
    }

    /// Iterates in key order from the key sought by the comparator `probe`. It skips the subtrees
    /// whose aggregate `include` rejects, except those on the path to that key. It does not filter
    /// single entries.
    pub(crate) fn from<P: Fn(&K) -> Ordering, W: Fn(SubtreeSummary) -> bool>(
        &self,
        probe: P,
        include: W,
    ) -> impl Iterator<Item = &(K, V)> + use<'_, K, V, P, W> {
        let (mut path, mut tree) = (Vec::new(), self);
        let mut entries = loop {
            match &*tree.node {
                BTreeNode::Leaf(all) => {
                    break all[all.partition_point(|(key, _)| probe(key).is_lt())..].iter();
                }
                BTreeNode::Branch(children) => {
                    let at = child_of(children, &probe);
                    path.push(children[at + 1..].iter());
                    tree = &children[at].1;
                }
            }
        };
        std::iter::from_fn(move || {
            loop {
                if let Some(entry) = entries.next() {
                    return Some(entry);
                }
                let next = path.last_mut()?.find(|(_, child)| include(child.summary));
                match next.map(|(_, child)| &*child.node) {
                    Some(BTreeNode::Leaf(all)) => entries = all.iter(),
                    Some(BTreeNode::Branch(children)) => path.push(children.iter()),
                    None => drop(path.pop()),
                }
            }
        })
    }

    /// Returns the first entry whose summary `include` accepts. `include` must accept every subtree
    /// that contains such an entry.
    pub(crate) fn find(&self, include: &impl Fn(SubtreeSummary) -> bool) -> Option<&(K, V)> {
        match &*self.node {
            _ if !include(self.summary) => None,
            BTreeNode::Leaf(all) => all.iter().find(|(_, value)| include(value.summary())),
            BTreeNode::Branch(children) => {
                children.iter().find_map(|(_, child)| child.find(include))
            }
        }
    }

    /// Aggregates the entries with keys in `[from, until)`, where `None` is unbounded. A subtree
    /// within the bounds contributes its summary if `is_valid` accepts that; every other entry
    /// contributes the result of `each`.
    pub(crate) fn sum<P: Fn(&K) -> Ordering>(
        &self,
        [from, until]: [Option<&P>; 2],
        is_valid: &impl Fn(SubtreeSummary) -> bool,
        each: &impl Fn(&K, &V) -> SubtreeSummary,
    ) -> SubtreeSummary {
        match &*self.node {
            _ if from.is_none() && until.is_none() && is_valid(self.summary) => self.summary,
            BTreeNode::Leaf(all) => {
                let position = |probe: &P| all.partition_point(|(key, _)| probe(key).is_lt());
                let within = all.get(from.map_or(0, position)..until.map_or(all.len(), position));
                let within = within.unwrap_or_default().iter();
                within.fold(SubtreeSummary::NONE, |sum, (key, value)| sum.combine(each(key, value)))
            }
            BTreeNode::Branch(children) => {
                let position = |probe| child_of(children, probe);
                let (first, last) =
                    (from.map_or(0, position), until.map_or(children.len() - 1, position));
                (first..=last).fold(SubtreeSummary::NONE, |sum, at| {
                    let bounds = [from.filter(|_| at == first), until.filter(|_| at == last)];
                    sum.combine(children[at].1.sum(bounds, is_valid, each))
                })
            }
        }
    }

    /// Passes the tree's entry for the key sought by the comparator `probe`, or `None` if it is
    /// absent, to `edit`, which may update, insert or remove it.
    pub(crate) fn edit<R>(
        &mut self,
        probe: impl Fn(&K) -> Ordering,
        edit: impl FnOnce(&mut Option<(K, V)>) -> R,
    ) -> R {
        let (result, ..) = self.edit_below(&probe, edit);
        self.split_root();
        if let BTreeNode::Branch(children) = &*self.node
            && let [(_, only)] = &children[..]
        {
            *self = only.clone();
        }
        result
    }

    /// Inserts entries in ascending key order, replacing those with equal keys. Each node is
    /// visited once, so adjacent keys take constant time each.
    pub(crate) fn merge(&mut self, entries: Vec<(K, V)>)
    where
        K: Ord,
    {
        let count = entries.len();
        if count > 0 {
            self.merge_below(&mut entries.into_iter(), count);
            self.split_root();
        }
    }

    /// Merges the next `count` entries into this subtree. Its root may be left overfull.
    fn merge_below(&mut self, entries: &mut vec::IntoIter<(K, V)>, mut count: usize)
    where
        K: Ord,
    {
        match Arc::make_mut(&mut self.node) {
            BTreeNode::Leaf(all) => {
                let mut old = std::mem::take(all).into_iter().peekable();
                all.reserve_exact(old.len().max(count));
                for entry in entries.take(count) {
                    all.extend(std::iter::from_fn(|| old.next_if(|(key, _)| *key < entry.0)));
                    old.next_if(|(key, _)| *key == entry.0);
                    all.push(entry);
                }
                all.extend(old);
                all.shrink_to_fit();
            }
            BTreeNode::Branch(children) => {
                while let Some((first, _)) = entries.as_slice()[..count].first() {
                    let at = child_of(children, &|key| key.cmp(first));
                    let within = children.get(at + 1).map_or(count, |(next, _)| {
                        entries.as_slice()[..count].partition_point(|(key, _)| key < next)
                    });
                    children[at].1.merge_below(entries, within);
                    split_child(children, at);
                    count -= within;
                }
            }
        }
        self.summary = self.node.summary();
    }

    /// Adds levels until the root is no longer overfull.
    fn split_root(&mut self) {
        while self.width() > FANOUT {
            let right = self.split();
            let mut children = vec![(right.0.clone(), std::mem::take(self)), right];
            split_child(&mut children, 1);
            split_child(&mut children, 0);
            *self = Self::from_node(BTreeNode::Branch(children));
        }
    }

    /// Edits an entry in this subtree. Returns the result of `edit` and the entry's summaries
    /// before and after.
    fn edit_below<R>(
        &mut self,
        probe: &impl Fn(&K) -> Ordering,
        edit: impl FnOnce(&mut Option<(K, V)>) -> R,
    ) -> (R, SubtreeSummary, SubtreeSummary) {
        let summary = |entry: &Option<(K, V)>| {
            entry.as_ref().map_or(SubtreeSummary::NONE, |(_, value)| value.summary())
        };
        let (result, before, after) = match Arc::make_mut(&mut self.node) {
            BTreeNode::Leaf(all) => {
                let found = all.binary_search_by(|(key, _)| probe(key));
                // `swap_remove` avoids shifting the other entries while this one is taken out.
                let mut entry = found.ok().map(|at| all.swap_remove(at));
                let (before, result, after) = (summary(&entry), edit(&mut entry), summary(&entry));
                match (found, entry) {
                    (Ok(at), Some(entry)) => {
                        let last = all.len();
                        all.push(entry);
                        all.swap(at, last);
                    }
                    (Ok(at), None) if at < all.len() => all[at..].rotate_left(1),
                    (Err(at), Some(entry)) => insert(all, at, entry),
                    (_, None) => {}
                }
                (result, before, after)
            }
            BTreeNode::Branch(children) => {
                let at = child_of(children, probe);
                let edited = children[at].1.edit_below(probe, edit);
                rebalance(children, at);
                edited
            }
        };
        self.summary = self.summary.replace(before, after).unwrap_or_else(|| self.node.summary());
        (result, before, after)
    }

    fn from_node(node: BTreeNode<K, V>) -> Self {
        Self { summary: node.summary(), node: Arc::new(node) }
    }

    /// Returns the number of entries or children of the root node.
    fn width(&self) -> usize {
        match &*self.node {
            BTreeNode::Leaf(all) => all.len(),
            BTreeNode::Branch(children) => children.len(),
        }
    }

    /// Splits off the upper half of this B+ tree node, and returns it with its separator key.
    fn split(&mut self) -> (K, Self) {
        fn upper_half<K: Clone, T>(all: &mut Vec<(K, T)>) -> (K, Vec<(K, T)>) {
            let upper = all.split_off(all.len() / 2);
            all.shrink_to_fit();
            (upper[0].0.clone(), upper)
        }
        let (key, upper) = match Arc::make_mut(&mut self.node) {
            BTreeNode::Leaf(all) => {
                let (key, upper) = upper_half(all);
                (key, BTreeNode::Leaf(upper))
            }
            BTreeNode::Branch(children) => {
                let (key, upper) = upper_half(children);
                (key, BTreeNode::Branch(upper))
            }
        };
        self.summary = self.node.summary();
        (key, Self::from_node(upper))
    }

    /// Merges the next sibling into this B+ tree node. `key` is the sibling's separator key in the
    /// parent.
    fn join(&mut self, (key, next): (K, Self)) {
        self.summary = self.summary.combine(next.summary);
        match (Arc::make_mut(&mut self.node), Arc::unwrap_or_clone(next.node)) {
            (BTreeNode::Leaf(all), BTreeNode::Leaf(more)) => all.extend(more),
            (BTreeNode::Branch(children), BTreeNode::Branch(mut more)) => {
                more[0].0 = key;
                children.extend(more);
            }
            _ => unreachable!("all leaves of a tree have the same depth"),
        }
    }
}

impl<K, V: HasSubtreeSummary> BTreeNode<K, V> {
    fn summary(&self) -> SubtreeSummary {
        match self {
            Self::Leaf(all) => {
                all.iter().fold(SubtreeSummary::NONE, |sum, one| sum.combine(one.1.summary()))
            }
            Self::Branch(all) => {
                all.iter().fold(SubtreeSummary::NONE, |sum, one| sum.combine(one.1.summary))
            }
        }
    }
}

/// Inserts into a node. It grows in small steps, since nodes are most of a store's memory.
fn insert<T>(all: &mut Vec<T>, at: usize, entry: T) {
    if all.len() == all.capacity() {
        all.reserve_exact((all.len() / 4).max(1));
    }
    all.insert(at, entry);
}

/// Merges or splits a modified child so that its width is within bounds again.
fn rebalance<K: Clone, V: HasSubtreeSummary>(
    children: &mut Vec<(K, PersistentBTree<K, V>)>,
    mut at: usize,
) {
    if children[at].1.width() < FANOUT / 4 && children.len() > 1 {
        at = at.saturating_sub(1);
        let next = children.remove(at + 1);
        children[at].1.join(next);
    }
    split_child(children, at);
}

/// Splits a child repeatedly until no resulting node is overfull.
fn split_child<K: Clone, V: HasSubtreeSummary>(
    children: &mut Vec<(K, PersistentBTree<K, V>)>,
    at: usize,
) {
    while children[at].1.width() > FANOUT {
        let upper = children[at].1.split();
        insert(children, at + 1, upper);
        split_child(children, at + 1);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;
    use proptest::test_runner::{RngSeed, TestRunner};

    use super::*;

    impl HasSubtreeSummary for i64 {
        fn summary(&self) -> SubtreeSummary {
            SubtreeSummary { count: 1, bytes: *self as u64, oldest: *self, newest: *self }
        }
    }

    fn probe(wanted: u16) -> impl Fn(&u16) -> Ordering {
        move |key| key.cmp(&wanted)
    }

    /// Asserts that the tree and the map agree on lookups and sums for the keys `from..until`.
    fn assert_same(
        tree: &PersistentBTree<u16, i64>,
        map: &BTreeMap<u16, i64>,
        from: u16,
        until: u16,
    ) {
        let pair = |(key, value): (&u16, &i64)| (*key, *value);
        assert!(tree.iter().copied().eq(map.iter().map(pair)));
        assert_eq!(tree.get(probe(from)).copied(), map.get_key_value(&from).map(pair));
        assert_eq!(tree.floor(&probe(from)).copied(), map.range(..=from).next_back().map(pair));
        assert_eq!(tree.last().copied(), map.last_key_value().map(pair));
        let small = map.iter().map(pair).find(|(_, value)| *value < 3);
        assert_eq!(tree.find(&|summary| summary.oldest < 3).copied(), small);
        let is_large = |(_, value): &(u16, i64)| *value > 95;
        let large = tree.from(probe(from), |summary| summary.newest > 95).copied().filter(is_large);
        assert!(large.eq(map.range(from..).map(pair).filter(is_large)));
        let within = map.iter().filter(|(key, _)| (from..until).contains(key));
        let sum = within.fold(SubtreeSummary::NONE, |sum, (_, value)| sum.combine(value.summary()));
        let bounds = [Some(&probe(from)), Some(&probe(until))];
        assert_eq!(tree.sum(bounds, &|_| true, &|_, value| value.summary()), sum);
    }

    /// The B+ tree agrees with a `BTreeMap` under random inserts, merges and removals, and clones
    /// taken earlier are unaffected.
    #[test]
    fn tree_and_its_clones_match_btree_map() {
        let config = ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() };
        let runs = prop::collection::vec((0..600_u16, 0..200_u16, 1..4_usize, -90..100_i64), 30);
        let ran = TestRunner::new(config).run(&runs, |runs| {
            let (mut tree, mut map) = (PersistentBTree::default(), BTreeMap::new());
            for (from, length, step, value) in runs {
                let copies = (step > 1).then(|| (tree.clone(), map.clone()));
                let mut merged = Vec::new();
                for key in (from..from + length).step_by(step) {
                    let value = (value >= 0).then(|| (value + i64::from(key)) % 100);
                    match value {
                        Some(value) if from % 2 == 0 => merged.push((key, value)),
                        _ => tree.edit(probe(key), |entry| *entry = value.map(|to| (key, to))),
                    }
                    match value {
                        Some(value) => map.insert(key, value),
                        None => map.remove(&key),
                    };
                }
                tree.merge(merged);
                assert_same(&tree, &map, length, from);
                copies.iter().for_each(|(tree, map)| assert_same(tree, map, from, from + length));
            }
            Ok(())
        });
        ran.expect("they agree");
    }
}
