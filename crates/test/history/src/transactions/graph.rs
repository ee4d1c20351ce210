//! A directed graph of events that must happen in order: topological sorting and short cycles.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use super::NONE;

/// Items by group, in compressed sparse rows.
pub(super) struct Groups<T> {
    starts: Vec<u32>,
    items: Vec<T>,
}

impl<T> Default for Groups<T> {
    fn default() -> Self {
        Self { starts: vec![0], items: Vec::new() }
    }
}

impl<T: Copy + Default> Groups<T> {
    /// Sorts items into `count` groups by counting, and keeps their order. `all` is called twice.
    pub(super) fn new<I: Iterator<Item = (u32, T)>>(count: usize, all: impl Fn() -> I) -> Self {
        let mut starts = vec![0; count + 2];
        all().for_each(|(group, _)| starts[group as usize + 2] += 1);
        (2..starts.len()).for_each(|at| starts[at] += starts[at - 1]);
        let mut items = vec![T::default(); starts[count + 1] as usize];
        all().for_each(|(group, item)| {
            let next = &mut starts[group as usize + 1];
            items[*next as usize] = item;
            *next += 1;
        });
        Self { starts, items }
    }

    /// Adds the next group to those that were added in the same way.
    pub(super) fn push(&mut self, items: &[T]) {
        self.items.extend_from_slice(items);
        self.starts.push(self.items.len() as u32);
    }

    pub(super) fn of(&self, group: u32) -> &[T] {
        &self.items[self.starts[group as usize] as usize..self.starts[group as usize + 1] as usize]
    }
}

/// A graph while it is built.
#[derive(Default)]
pub(super) struct Graph {
    /// For each node, the transaction that it belongs to, or [`NONE`].
    pub(super) owners: Vec<u32>,
    /// For each node, about when it happened. Of the nodes that may come next, the earliest does.
    pub(super) times: Vec<u32>,
    edges: Vec<(u32, u32)>,
}

impl Graph {
    pub(super) fn add_node(&mut self, owner: u32, time: u32) -> u32 {
        self.owners.push(owner);
        self.times.push(time);
        self.owners.len() as u32 - 1
    }

    pub(super) fn add_edge(&mut self, from: u32, to: u32) {
        self.edges.push((from, to));
    }

    /// The successors of each node.
    pub(super) fn successors(&self) -> Groups<u32> {
        Groups::new(self.owners.len(), || self.edges.iter().copied())
    }

    /// The nodes in topological order (Kahn 1962), or else the transactions of a short cycle.
    pub(super) fn sort(&self, successors: &Groups<u32>) -> Result<Vec<u32>, Vec<u32>> {
        let mut waiting = vec![0_u32; self.owners.len()];
        successors.items.iter().for_each(|to| waiting[*to as usize] += 1);
        let entry =
            |node: u32| Reverse(u64::from(self.times[node as usize]) << 32 | u64::from(node));
        let sources = (0..self.owners.len() as u32).filter(|node| waiting[*node as usize] == 0);
        let mut ready: BinaryHeap<_> = sources.map(entry).collect();
        let mut order = Vec::with_capacity(waiting.len());
        while let Some(Reverse(next)) = ready.pop() {
            order.push(next as u32);
            for &to in successors.of(next as u32) {
                waiting[to as usize] -= 1;
                if waiting[to as usize] == 0 {
                    ready.push(entry(to));
                }
            }
        }
        let Some(mut node) = waiting.iter().position(|count| *count > 0) else { return Ok(order) };
        // Each node that is left has a predecessor that is left, so going back leads into a cycle.
        let mut before = vec![NONE; waiting.len()];
        for (from, to) in self.edges.iter().filter(|(from, _)| waiting[*from as usize] > 0) {
            before[*to as usize] = *from;
        }
        while std::mem::take(&mut waiting[node]) > 0 {
            node = before[node] as usize;
        }
        let first = self.cycle_through(node as u32, successors);
        let others = first.iter().take(8).map(|node| self.cycle_through(*node, successors));
        let shortest = others.min_by_key(Vec::len).unwrap_or_default();
        Err(shortest.into_iter().map(|node| self.owners[node as usize]).collect())
    }

    /// The nodes with an owner in a cycle through `start` that has the fewest of them.
    fn cycle_through(&self, start: u32, successors: &Groups<u32>) -> Vec<u32> {
        let is_owned = |node: &u32| self.owners[*node as usize] != NONE;
        let mut before = vec![NONE; self.owners.len()];
        let mut queue = VecDeque::from([start]);
        while let Some(from) = queue.pop_front().filter(|_| before[start as usize] == NONE) {
            for &to in successors.of(from) {
                if before[to as usize] == NONE {
                    before[to as usize] = from;
                    if is_owned(&to) { queue.push_back(to) } else { queue.push_front(to) }
                }
            }
        }
        let back = |node: &u32| Some(before[*node as usize]).filter(|node| *node != start);
        std::iter::successors(Some(start), back).filter(is_owned).collect()
    }
}
