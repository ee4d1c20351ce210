//! A directed graph of ordering constraints, with topological sorting and a search for short
//! cycles.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use super::NONE;

/// Items grouped by an integer key, stored as compressed sparse rows.
pub(super) struct CsrGroups<T> {
    starts: Vec<u32>,
    items: Vec<T>,
}

impl<T> Default for CsrGroups<T> {
    fn default() -> Self {
        Self { starts: vec![0], items: Vec::new() }
    }
}

impl<T: Copy + Default> CsrGroups<T> {
    /// Distributes items into `count` groups by a stable counting sort. `all` is called twice.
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

    /// Appends a group of items as the next row. The earlier groups must also have been added by
    /// `push`.
    pub(super) fn push(&mut self, items: &[T]) {
        self.items.extend_from_slice(items);
        self.starts.push(self.items.len() as u32);
    }

    pub(super) fn of(&self, group: u32) -> &[T] {
        &self.items[self.starts[group as usize] as usize..self.starts[group as usize + 1] as usize]
    }
}

/// A directed graph whose edges say which commit or snapshot must precede which.
#[derive(Default)]
pub(super) struct PrecedenceGraph {
    /// For each node, the transaction that it belongs to, or [`NONE`].
    pub(super) owners: Vec<u32>,
    /// The approximate time of each node. The topological sort picks the earliest ready node.
    pub(super) times: Vec<u32>,
    edges: Vec<(u32, u32)>,
}

impl PrecedenceGraph {
    pub(super) fn add_node(&mut self, owner: u32, time: u32) -> u32 {
        self.owners.push(owner);
        self.times.push(time);
        self.owners.len() as u32 - 1
    }

    pub(super) fn add_edge(&mut self, from: u32, to: u32) {
        self.edges.push((from, to));
    }

    /// Returns the adjacency lists of the graph.
    pub(super) fn successors(&self) -> CsrGroups<u32> {
        CsrGroups::new(self.owners.len(), || self.edges.iter().copied())
    }

    /// Returns the nodes in topological order (Kahn 1962), or else the transactions on a short
    /// cycle.
    pub(super) fn sort(&self, successors: &CsrGroups<u32>) -> Result<Vec<u32>, Vec<u32>> {
        let mut in_degree = vec![0_u32; self.owners.len()];
        successors.items.iter().for_each(|to| in_degree[*to as usize] += 1);
        let entry =
            |node: u32| Reverse(u64::from(self.times[node as usize]) << 32 | u64::from(node));
        let sources = (0..self.owners.len() as u32).filter(|node| in_degree[*node as usize] == 0);
        let mut ready: BinaryHeap<_> = sources.map(entry).collect();
        let mut order = Vec::with_capacity(in_degree.len());
        while let Some(Reverse(next)) = ready.pop() {
            order.push(next as u32);
            for &to in successors.of(next as u32) {
                in_degree[to as usize] -= 1;
                if in_degree[to as usize] == 0 {
                    ready.push(entry(to));
                }
            }
        }
        let Some(mut node) = in_degree.iter().position(|count| *count > 0) else {
            return Ok(order);
        };
        // Every remaining node has a remaining predecessor, so walking backwards reaches a cycle.
        let mut predecessor = vec![NONE; in_degree.len()];
        for (from, to) in self.edges.iter().filter(|(from, _)| in_degree[*from as usize] > 0) {
            predecessor[*to as usize] = *from;
        }
        while std::mem::take(&mut in_degree[node]) > 0 {
            node = predecessor[node] as usize;
        }
        let first = self.cycle_through(node as u32, successors);
        let others = first.iter().take(8).map(|node| self.cycle_through(*node, successors));
        let shortest = others.min_by_key(Vec::len).unwrap_or_default();
        Err(shortest.into_iter().map(|node| self.owners[node as usize]).collect())
    }

    /// Finds the cycle through `start` with the fewest nodes that belong to transactions, and
    /// returns those nodes.
    fn cycle_through(&self, start: u32, successors: &CsrGroups<u32>) -> Vec<u32> {
        let is_owned = |node: &u32| self.owners[*node as usize] != NONE;
        let mut predecessor = vec![NONE; self.owners.len()];
        let mut queue = VecDeque::from([start]);
        while let Some(from) = queue.pop_front().filter(|_| predecessor[start as usize] == NONE) {
            for &to in successors.of(from) {
                if predecessor[to as usize] == NONE {
                    predecessor[to as usize] = from;
                    if is_owned(&to) { queue.push_back(to) } else { queue.push_front(to) }
                }
            }
        }
        let back = |node: &u32| Some(predecessor[*node as usize]).filter(|node| *node != start);
        std::iter::successors(Some(start), back).filter(is_owned).collect()
    }
}
