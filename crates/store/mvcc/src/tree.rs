//! An ordered map whose copies share their nodes, and whose subtrees carry a summary.
//!
//! It is a copy-on-write B+ tree (Rodeh, ACM TOS 2008), augmented as an order-statistic tree. A
//! copy takes constant time. A change copies only the nodes on its path that a copy still has.
//!
//! A key is looked for with a *probe*: a function that compares a key of the tree with it.

use std::cmp::Ordering;
use std::sync::Arc;
use std::{fmt, vec};

/// The most entries or children of a node. One with less than a quarter joins its neighbour.
const FANOUT: usize = if cfg!(test) { 8 } else { 32 };

/// What is known of the entries of a subtree. Each type of value says what the fields stand for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Summary {
    /// Two sums.
    pub(crate) count: u64,
    pub(crate) bytes: u64,
    /// A minimum and a maximum of revisions.
    pub(crate) oldest: i64,
    pub(crate) newest: i64,
}

impl Summary {
    /// The summary of no entry.
    pub(crate) const NONE: Self = Self { count: 0, bytes: 0, oldest: i64::MAX, newest: i64::MIN };

    fn and(self, other: Self) -> Self {
        Self {
            count: self.count + other.count,
            bytes: self.bytes + other.bytes,
            oldest: self.oldest.min(other.oldest),
            newest: self.newest.max(other.newest),
        }
    }

    /// The summary after one entry has changed; `None` if that entry may have been the extreme.
    fn replace(self, before: Self, after: Self) -> Option<Self> {
        let is_lost = before.oldest == self.oldest && after.oldest > self.oldest
            || before.newest == self.newest && after.newest < self.newest;
        let (count, bytes) = (self.count - before.count, self.bytes - before.bytes);
        (!is_lost).then(|| Self { count, bytes, ..self }.and(after))
    }
}

/// A value of a tree.
pub(crate) trait Summarised: Clone {
    fn summary(&self) -> Summary {
        Summary { count: 1, ..Summary::NONE }
    }
}

impl Summarised for () {}

#[derive(Clone)]
enum Node<K, V> {
    Leaf(Vec<(K, V)>),
    /// The key of each child but the first is above all keys before it, and at most its own.
    Branch(Vec<(K, Tree<K, V>)>),
}

/// An ordered map.
#[derive(Clone)]
pub(crate) struct Tree<K, V> {
    node: Arc<Node<K, V>>,
    summary: Summary,
}

impl<K, V> Default for Tree<K, V> {
    fn default() -> Self {
        Self { node: Arc::new(Node::Leaf(Vec::new())), summary: Summary::NONE }
    }
}

impl<K: Clone + fmt::Debug, V: Summarised + fmt::Debug> fmt::Debug for Tree<K, V> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_list().entries(self.iter()).finish()
    }
}

impl<K: Clone + PartialEq, V: Summarised + PartialEq> PartialEq for Tree<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<K: Clone + Eq, V: Summarised + Eq> Eq for Tree<K, V> {}

/// The place of the child in which a key would be.
fn child_of<K, T>(children: &[(K, T)], probe: &impl Fn(&K) -> Ordering) -> usize {
    children[1..].partition_point(|(key, _)| probe(key).is_le())
}

impl<K: Clone, V: Summarised> Tree<K, V> {
    /// The summary of all entries.
    pub(crate) fn summary(&self) -> Summary {
        self.summary
    }

    pub(crate) fn get(&self, probe: impl Fn(&K) -> Ordering) -> Option<&(K, V)> {
        match &*self.node {
            Node::Leaf(all) => all.binary_search_by(|(key, _)| probe(key)).ok().map(|at| &all[at]),
            Node::Branch(children) => children[child_of(children, &probe)].1.get(probe),
        }
    }

    /// The last entry that is not above a key.
    pub(crate) fn floor(&self, probe: &impl Fn(&K) -> Ordering) -> Option<&(K, V)> {
        match &*self.node {
            Node::Leaf(all) => all[..all.partition_point(|(key, _)| probe(key).is_le())].last(),
            Node::Branch(children) => {
                let candidates = &children[..=child_of(children, probe)];
                candidates.iter().rev().find_map(|(_, child)| child.floor(probe))
            }
        }
    }

    pub(crate) fn last(&self) -> Option<&(K, V)> {
        match &*self.node {
            Node::Leaf(all) => all.last(),
            Node::Branch(children) => children.last()?.1.last(),
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &(K, V)> {
        self.from(|_| Ordering::Greater, |_| true)
    }

    /// The entries from a key on. Subtrees whose summaries are not `wanted` are left out.
    pub(crate) fn from<P: Fn(&K) -> Ordering, W: Fn(Summary) -> bool>(
        &self,
        probe: P,
        wanted: W,
    ) -> impl Iterator<Item = &(K, V)> + use<'_, K, V, P, W> {
        let (mut path, mut tree) = (Vec::new(), self);
        let mut entries = loop {
            match &*tree.node {
                Node::Leaf(all) => {
                    break all[all.partition_point(|(key, _)| probe(key).is_lt())..].iter();
                }
                Node::Branch(children) => {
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
                let next = path.last_mut()?.find(|(_, child)| wanted(child.summary));
                match next.map(|(_, child)| &*child.node) {
                    Some(Node::Leaf(all)) => entries = all.iter(),
                    Some(Node::Branch(children)) => path.push(children.iter()),
                    None => drop(path.pop()),
                }
            }
        })
    }

    /// The first entry whose summary is `wanted`. A subtree must be wanted if an entry of it is.
    pub(crate) fn find(&self, wanted: &impl Fn(Summary) -> bool) -> Option<&(K, V)> {
        match &*self.node {
            _ if !wanted(self.summary) => None,
            Node::Leaf(all) => all.iter().find(|(_, value)| wanted(value.summary())),
            Node::Branch(children) => children.iter().find_map(|(_, child)| child.find(wanted)),
        }
    }

    /// Adds up the entries from the first probe's key on, and before that of the second. `None` is
    /// no bound. A subtree within the bounds counts as its summary if that `is_valid`; the other
    /// entries count as `each` says.
    pub(crate) fn sum<P: Fn(&K) -> Ordering>(
        &self,
        [from, until]: [Option<&P>; 2],
        is_valid: &impl Fn(Summary) -> bool,
        each: &impl Fn(&K, &V) -> Summary,
    ) -> Summary {
        match &*self.node {
            _ if from.is_none() && until.is_none() && is_valid(self.summary) => self.summary,
            Node::Leaf(all) => {
                let place = |probe: &P| all.partition_point(|(key, _)| probe(key).is_lt());
                let within = all.get(from.map_or(0, place)..until.map_or(all.len(), place));
                let within = within.unwrap_or_default().iter();
                within.fold(Summary::NONE, |sum, (key, value)| sum.and(each(key, value)))
            }
            Node::Branch(children) => {
                let place = |probe| child_of(children, probe);
                let (first, last) =
                    (from.map_or(0, place), until.map_or(children.len() - 1, place));
                (first..=last).fold(Summary::NONE, |sum, at| {
                    let bounds = [from.filter(|_| at == first), until.filter(|_| at == last)];
                    sum.and(children[at].1.sum(bounds, is_valid, each))
                })
            }
        }
    }

    /// Changes the entry of a key, which is `None` if there is none. So it inserts and removes too.
    pub(crate) fn edit<R>(
        &mut self,
        probe: impl Fn(&K) -> Ordering,
        edit: impl FnOnce(&mut Option<(K, V)>) -> R,
    ) -> R {
        let (result, ..) = self.edit_below(&probe, edit);
        self.split_root();
        if let Node::Branch(children) = &*self.node
            && let [(_, only)] = &children[..]
        {
            *self = only.clone();
        }
        result
    }

    /// Inserts entries whose keys ascend, in place of those with equal keys. Each node is visited
    /// once, so neighbouring keys take constant time each.
    pub(crate) fn merge(&mut self, entries: Vec<(K, V)>)
    where
        K: Ord,
    {
        let many = entries.len();
        if many > 0 {
            self.merge_below(&mut entries.into_iter(), many);
            self.split_root();
        }
    }

    /// Takes the next `many` entries. The root may be too wide afterwards.
    fn merge_below(&mut self, entries: &mut vec::IntoIter<(K, V)>, mut many: usize)
    where
        K: Ord,
    {
        match Arc::make_mut(&mut self.node) {
            Node::Leaf(all) => {
                let mut old = std::mem::take(all).into_iter().peekable();
                all.reserve_exact(old.len().max(many));
                for entry in entries.take(many) {
                    all.extend(std::iter::from_fn(|| old.next_if(|(key, _)| *key < entry.0)));
                    old.next_if(|(key, _)| *key == entry.0);
                    all.push(entry);
                }
                all.extend(old);
                all.shrink_to_fit();
            }
            Node::Branch(children) => {
                while let Some((first, _)) = entries.as_slice()[..many].first() {
                    let at = child_of(children, &|key| key.cmp(first));
                    let within = children.get(at + 1).map_or(many, |(next, _)| {
                        entries.as_slice()[..many].partition_point(|(key, _)| key < next)
                    });
                    children[at].1.merge_below(entries, within);
                    split_child(children, at);
                    many -= within;
                }
            }
        }
        self.summary = self.node.summary();
    }

    /// Adds levels while the root is too wide.
    fn split_root(&mut self) {
        while self.width() > FANOUT {
            let right = self.split();
            let mut children = vec![(right.0.clone(), std::mem::take(self)), right];
            split_child(&mut children, 1);
            split_child(&mut children, 0);
            *self = Self::of(Node::Branch(children));
        }
    }

    /// Returns the result, and the summaries of the entry before and after.
    fn edit_below<R>(
        &mut self,
        probe: &impl Fn(&K) -> Ordering,
        edit: impl FnOnce(&mut Option<(K, V)>) -> R,
    ) -> (R, Summary, Summary) {
        let summary = |entry: &Option<(K, V)>| {
            entry.as_ref().map_or(Summary::NONE, |(_, value)| value.summary())
        };
        let (result, before, after) = match Arc::make_mut(&mut self.node) {
            Node::Leaf(all) => {
                let found = all.binary_search_by(|(key, _)| probe(key));
                // The last entry stands in for the one that is taken out, so that nothing shifts.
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
            Node::Branch(children) => {
                let at = child_of(children, probe);
                let edited = children[at].1.edit_below(probe, edit);
                rebalance(children, at);
                edited
            }
        };
        self.summary = self.summary.replace(before, after).unwrap_or_else(|| self.node.summary());
        (result, before, after)
    }

    fn of(node: Node<K, V>) -> Self {
        Self { summary: node.summary(), node: Arc::new(node) }
    }

    /// The number of entries or children of its root.
    fn width(&self) -> usize {
        match &*self.node {
            Node::Leaf(all) => all.len(),
            Node::Branch(children) => children.len(),
        }
    }

    /// Splits off the upper half, and returns it with its least key.
    fn split(&mut self) -> (K, Self) {
        fn upper_half<K: Clone, T>(all: &mut Vec<(K, T)>) -> (K, Vec<(K, T)>) {
            let upper = all.split_off(all.len() / 2);
            all.shrink_to_fit();
            (upper[0].0.clone(), upper)
        }
        let (key, upper) = match Arc::make_mut(&mut self.node) {
            Node::Leaf(all) => {
                let (key, upper) = upper_half(all);
                (key, Node::Leaf(upper))
            }
            Node::Branch(children) => {
                let (key, upper) = upper_half(children);
                (key, Node::Branch(upper))
            }
        };
        self.summary = self.node.summary();
        (key, Self::of(upper))
    }

    /// Appends the next child of the same parent, which has this key there.
    fn join(&mut self, (key, next): (K, Self)) {
        self.summary = self.summary.and(next.summary);
        match (Arc::make_mut(&mut self.node), Arc::unwrap_or_clone(next.node)) {
            (Node::Leaf(all), Node::Leaf(more)) => all.extend(more),
            (Node::Branch(children), Node::Branch(mut more)) => {
                more[0].0 = key;
                children.extend(more);
            }
            _ => unreachable!("all leaves of a tree have the same depth"),
        }
    }
}

impl<K, V: Summarised> Node<K, V> {
    fn summary(&self) -> Summary {
        match self {
            Self::Leaf(all) => all.iter().fold(Summary::NONE, |sum, one| sum.and(one.1.summary())),
            Self::Branch(all) => all.iter().fold(Summary::NONE, |sum, one| sum.and(one.1.summary)),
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

/// Joins or splits a child that was changed, so that it has a proper width again.
fn rebalance<K: Clone, V: Summarised>(children: &mut Vec<(K, Tree<K, V>)>, mut at: usize) {
    if children[at].1.width() < FANOUT / 4 && children.len() > 1 {
        at = at.saturating_sub(1);
        let next = children.remove(at + 1);
        children[at].1.join(next);
    }
    split_child(children, at);
}

/// Halves a child until none of its parts is too wide.
fn split_child<K: Clone, V: Summarised>(children: &mut Vec<(K, Tree<K, V>)>, at: usize) {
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

    impl Summarised for i64 {
        fn summary(&self) -> Summary {
            Summary { count: 1, bytes: *self as u64, oldest: *self, newest: *self }
        }
    }

    fn probe(wanted: u16) -> impl Fn(&u16) -> Ordering {
        move |key| key.cmp(&wanted)
    }

    /// Asks a tree and a map the same about the keys from one to another.
    fn assert_same(tree: &Tree<u16, i64>, map: &BTreeMap<u16, i64>, from: u16, until: u16) {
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
        let sum = within.fold(Summary::NONE, |sum, (_, value)| sum.and(value.summary()));
        let bounds = [Some(&probe(from)), Some(&probe(until))];
        assert_eq!(tree.sum(bounds, &|_| true, &|_, value| value.summary()), sum);
    }

    /// Runs of keys are inserted, merged and removed. Copies that were taken stay as they were.
    #[test]
    fn a_tree_and_its_copies_are_as_maps() {
        let config = ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() };
        let runs = prop::collection::vec((0..600_u16, 0..200_u16, 1..4_usize, -90..100_i64), 30);
        let ran = TestRunner::new(config).run(&runs, |runs| {
            let (mut tree, mut map) = (Tree::default(), BTreeMap::new());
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
