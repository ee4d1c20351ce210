//! A set of key ranges that finds those which contain a key: a treap (Seidel, Aragon 1996) whose
//! nodes know the last end below them (Cormen et al., Introduction to Algorithms, "Interval
//! trees").

use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::Arc;

use quorate_mvcc::KeyRange;

/// The end of a range, which it does not contain.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    Before(Arc<[u8]>),
    Unbounded,
}

impl End {
    fn is_after(&self, key: &[u8]) -> bool {
        !matches!(self, Self::Before(end) if **end <= *key)
    }
}

type Link<T> = Option<Box<Node<T>>>;

struct Node<T> {
    start: Box<[u8]>,
    end: End,
    id: T,
    priority: u64,
    last_end: End,
    children: [Link<T>; 2],
}

impl<T> Node<T> {
    fn with_child(mut self: Box<Self>, side: usize, child: Link<T>) -> Link<T> {
        self.children[side] = child;
        let ends = self.children.iter().flatten().map(|child| &child.last_end);
        self.last_end = ends.fold(&self.end, Ord::max).clone();
        Some(self)
    }
}

/// Splits a tree into the nodes that are `is_before`, and the others.
fn split<T>(tree: Link<T>, is_before: &impl Fn(&Node<T>) -> bool) -> [Link<T>; 2] {
    let Some(mut node) = tree else { return [None, None] };
    let side = usize::from(is_before(&node));
    let mut parts = split(node.children[side].take(), is_before);
    parts[1 - side] = node.with_child(side, parts[1 - side].take());
    parts
}

fn join<T>(left: Link<T>, right: Link<T>) -> Link<T> {
    match (left, right) {
        (None, tree) | (tree, None) => tree,
        (Some(mut left), Some(right)) if left.priority > right.priority => {
            let child = join(left.children[1].take(), Some(right));
            left.with_child(1, child)
        }
        (left, Some(mut right)) => {
            let child = join(left, right.children[0].take());
            right.with_child(0, child)
        }
    }
}

/// Key ranges, each under an id of its own. An operation takes logarithmic time for each result.
#[derive(Default)]
pub(crate) struct IntervalTree<T> {
    root: Link<T>,
    priorities: RandomState,
}

impl<T: Copy + Ord + Hash> IntervalTree<T> {
    pub(crate) fn insert(&mut self, KeyRange { key, end }: &KeyRange, id: T) {
        let end = match end[..] {
            [] => End::Before([key, &[0][..]].concat().into()),
            [0] => End::Unbounded,
            _ => End::Before(end[..].into()),
        };
        let (start, priority) = (key[..].into(), self.priorities.hash_one(id));
        let node = Node { start, last_end: end.clone(), end, id, priority, children: [None, None] };
        let [left, right] = split(self.root.take(), &|it| (&*it.start, it.id) < (key, id));
        self.root = join(join(left, Some(node.into())), right);
    }

    pub(crate) fn remove(&mut self, KeyRange { key, .. }: &KeyRange, id: T) {
        let [left, rest] = split(self.root.take(), &|it| (&*it.start, it.id) < (key, id));
        let [_, right] = split(rest, &|it| (&*it.start, it.id) == (key, id));
        self.root = join(left, right);
    }

    /// Visits the id of each range that contains one of `keys`, which are sorted, with those of
    /// them that it contains.
    pub(crate) fn containing<V>(
        &self,
        keys: &[(&[u8], V)],
        visit: &mut impl FnMut(T, &[(&[u8], V)]),
    ) {
        let mut open = vec![(&self.root, keys)];
        while let Some((link, keys)) = open.pop() {
            let Some(node) = link.as_ref().filter(|_| !keys.is_empty()) else { continue };
            let keys = &keys[..keys.partition_point(|(key, _)| node.last_end.is_after(key))];
            let later = &keys[keys.partition_point(|(key, _)| **key < *node.start)..];
            if let count @ 1.. = later.partition_point(|(key, _)| node.end.is_after(key)) {
                visit(node.id, &later[..count]);
            }
            open.extend([(&node.children[0], keys), (&node.children[1], later)]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All ranges between a few keys are added, and removed again in another order.
    #[test]
    fn the_tree_finds_what_a_list_finds() {
        let ends: [&[u8]; 8] = [b"", b"\0", b"a", b"a\0", b"aa", b"b", b"c", b"\xff"];
        let keys: Vec<_> = ends[1..].iter().map(|key| (*key, ())).collect();
        let ranges = keys.iter().flat_map(|(key, ())| ends.map(|end| KeyRange::from(key, end)));
        let (mut list, mut tree) = (Vec::from_iter(ranges.enumerate()), IntervalTree::default());
        list.iter().for_each(|(id, range)| tree.insert(range, *id));
        while !list.is_empty() {
            for keys in keys.chunks(1).chain(keys.windows(3)) {
                let mut found = Vec::new();
                tree.containing(keys, &mut |id, within| found.push((id, within.len())));
                found.sort_unstable();
                let count =
                    |range: &KeyRange| keys.iter().filter(|(key, ())| range.contains(key)).count();
                let expected = list.iter().map(|(id, range)| (*id, count(range)));
                assert_eq!(found, Vec::from_iter(expected.filter(|(_, count)| *count > 0)));
            }
            let (id, range) = list.remove(1_009 % list.len());
            tree.remove(&range, id);
        }
    }
}
