//! Rules 1 and 2: what a process can do silently, and its moves from there.

use std::collections::BTreeMap;
use std::rc::Rc;

use rustc_hash::FxHashMap;
use smallvec::SmallVec;

use super::items::{ItemSet, Label, NOTHING};
use super::limits::{Cost, Work};
use super::local_steps::{Edge, LocalSteps};
use crate::StopReason;
use crate::network::protocol::InternTable;

/// The most local states in a closure, and the most silent steps to one of them. Beyond that a
/// process probably counts repeated messages or restarts, and the closure has no end.
const NODES_MAX: usize = 30_000;
const DEPTH_MAX: u32 = 100;

/// The local states that one process can reach by silent steps.
pub(super) struct Closure {
    pub(super) process: u16,
    /// The id of the set of those items of a state that concern the process.
    pub(super) items: u32,
    /// The id of the set of nodes.
    pub(super) nodes: u32,
    /// The id of a smallest set of nodes from which the others are reached.
    pub(super) roots: u32,
    /// All moves. Each leads to a set of nodes, and has only the new items in its label.
    pub(super) moves: Rc<[Edge]>,
    /// The moves that are worth making, for each set of affordable events.
    pub(super) kept: SmallVec<[(Cost, Moves); 1]>,
}

#[derive(Clone, Copy)]
pub(super) struct Move {
    pub(super) label: Label,
    pub(super) cost: Cost,
    /// The closure that it leads to.
    pub(super) closure: u32,
}

#[derive(Clone)]
pub(super) enum Moves {
    /// This one loses nothing.
    Eager(Move),
    /// None of these dominates another.
    Choice(Rc<[Move]>),
}

impl Moves {
    pub(super) fn as_slice(&self) -> &[Move] {
        match self {
            Self::Eager(one) => std::slice::from_ref(one),
            Self::Choice(all) => all,
        }
    }
}

/// The closures of one search. Each is computed once.
pub(super) struct Closures<G> {
    pub(super) graph: G,
    pub(super) all: Vec<Closure>,
    pub(super) item_sets: InternTable<ItemSet>,
    /// Sorted lists of nodes.
    pub(super) node_sets: InternTable<Box<[u32]>>,
    /// The closure of a set of nodes under a set of items.
    by_start: FxHashMap<(u32, u32), u32>,
    /// The closure that another becomes when other processes add items.
    extended: FxHashMap<(u32, Label), u32>,
    /// The kinds of event whose bound has ended a run.
    pub(super) exceeded: Cost,
    /// If set, no other item may be added, and nothing is widened.
    pub(super) within: Option<ItemSet>,
    silent: SilentSteps,
}

/// The graph of the closure that is being computed.
#[derive(Default)]
struct SilentSteps {
    /// Its nodes in breadth-first order, each with its depth.
    nodes: Vec<(u32, u32)>,
    /// The index of each node in `nodes`. Entries of earlier closures are not cleared.
    indices: Vec<u32>,
    /// For each index, the range of its successors in `successors`.
    ranges: Vec<std::ops::Range<usize>>,
    successors: Vec<u32>,
}

impl SilentSteps {
    #[inline]
    fn index(&self, node: u32) -> Option<u32> {
        self.indices
            .get(node as usize)
            .copied()
            .filter(|at| self.nodes.get(*at as usize).is_some_and(|entry| entry.0 == node))
    }

    #[inline]
    fn add(&mut self, node: u32, depth: u32) -> u32 {
        self.index(node).unwrap_or_else(|| {
            self.indices.resize(self.indices.len().max(node as usize + 1), 0);
            self.indices[node as usize] = self.nodes.len() as u32;
            self.nodes.push((node, depth));
            self.indices[node as usize]
        })
    }

    /// Returns the least node of each strongly connected component that no other one reaches.
    fn roots(&self, sorted: &[u32]) -> Vec<u32> {
        let (mut roots, mut stack) = (sorted.to_vec(), Vec::new());
        for _ in 0..2 {
            let mut is_reached = vec![false; self.nodes.len()];
            let mut reach = |at: &u32| !std::mem::replace(&mut is_reached[*at as usize], true);
            roots.retain(|root| {
                stack.extend(self.index(*root).filter(&mut reach));
                let is_root = !stack.is_empty();
                while let Some(at) = stack.pop() {
                    stack.extend(
                        self.successors[self.ranges[at as usize].clone()]
                            .iter()
                            .copied()
                            .filter(&mut reach),
                    );
                }
                is_root
            });
            roots.reverse();
        }
        roots
    }
}

impl<'q, G: LocalSteps<'q>> Closures<G> {
    pub(super) fn new(graph: G) -> Self {
        let (all, node_sets, by_start, extended, exceeded, silent) = Default::default();
        let item_sets = InternTable::from_iter([ItemSet::default()]);
        Self {
            graph,
            all,
            item_sets,
            node_sets,
            by_start,
            extended,
            exceeded,
            within: None,
            silent,
        }
    }

    fn node_set(&mut self, nodes: &[u32]) -> u32 {
        let known = self.node_sets.get_index_of(nodes);
        known.unwrap_or_else(|| self.node_sets.insert_full(nodes.into()).0) as u32
    }

    /// Returns the closure of a process that begins in one of these sorted nodes, beside the items
    /// of `label`.
    pub(super) fn initial(
        &mut self,
        process: u16,
        nodes: &[u32],
        label: Label,
    ) -> Result<u32, G::Error> {
        let start = self.node_set(nodes);
        self.close(process, start, 0, label)
    }

    /// Returns the closure after one of the moves of another.
    pub(super) fn after(&mut self, closure: u32, taken: Edge) -> Result<u32, G::Error> {
        let Closure { process, items, .. } = self.all[closure as usize];
        self.close(process, taken.next, items, taken.label)
    }

    /// Returns what a closure becomes when another process adds `label`.
    #[inline]
    pub(super) fn extend(&mut self, closure: u32, label: Label) -> Result<u32, G::Error> {
        if let Some(known) = self.extended.get(&(closure, label)) {
            return Ok(*known);
        }
        let Closure { process, items, roots, .. } = self.all[closure as usize];
        let extended = self.close(process, roots, items, label)?;
        self.extended.insert((closure, label), extended);
        Ok(extended)
    }

    /// Returns true if a closure has all nodes of a set.
    pub(super) fn has(&self, closure: u32, set: u32) -> bool {
        let Closure { nodes, roots, .. } = self.all[closure as usize];
        roots == set
            || self.node_sets[set as usize]
                .iter()
                .all(|node| self.node_sets[nodes as usize].binary_search(node).is_ok())
    }

    fn close(
        &mut self,
        process: u16,
        start: u32,
        items: u32,
        label: Label,
    ) -> Result<u32, G::Error> {
        self.graph.work().spend(Work::STATE)?;
        let (mut known, all) = (self.item_sets[items as usize].clone(), self.graph.items());
        all.of(label)
            .iter()
            .filter(|item| all.concerned(&[**item]) >> process & 1 == 1)
            .for_each(|item| known.insert(*item));
        let items = self.item_sets.insert_full(known).0 as u32;
        if let Some(known) = self.by_start.get(&(start, items)) {
            return Ok(*known);
        }
        let visible = self.explore(start, items)?;
        let mut nodes = Vec::from_iter(self.silent.nodes.iter().map(|(node, _)| *node));
        nodes.sort_unstable();
        let roots = self.node_set(&self.silent.roots(&nodes));
        let id = *self.by_start.entry((roots, items)).or_insert(self.all.len() as u32);
        self.by_start.insert((start, items), id);
        if id as usize == self.all.len() {
            let (nodes, moves) = (self.node_set(&nodes), self.group(visible));
            self.all.push(Closure { process, items, nodes, roots, moves, kept: SmallVec::new() });
        }
        Ok(id)
    }

    /// Rule 1: follows the silent steps from a set of nodes, and returns the other steps.
    fn explore(&mut self, start: u32, items: u32) -> Result<Vec<Edge>, G::Error> {
        let Self { graph, silent, within, .. } = self;
        let (start, known) = (&self.node_sets[start as usize], &self.item_sets[items as usize]);
        let (inbox, mut visible, mut edges) =
            (graph.inbox(start[0], known), Vec::new(), Vec::new());
        let mut volatile = BTreeMap::<Option<u32>, Vec<u32>>::new();
        silent.nodes.clear();
        silent.ranges.clear();
        silent.successors.clear();
        start.iter().for_each(|node| _ = silent.add(*node, 0));
        while let Some(&(node, depth)) = silent.nodes.get(silent.ranges.len()) {
            if depth > DEPTH_MAX || silent.nodes.len() > NODES_MAX {
                return Err(StopReason::TooManySilentSteps.into());
            }
            graph.successors(node, &inbox, &mut edges)?;
            let (first, storage) =
                (silent.successors.len(), graph.storage(node).filter(|_| within.is_none()));
            for index in edges.iter().copied() {
                let edge = graph.edge(index);
                match graph.items_mut().added(edge.label, known) {
                    Some(NOTHING) if edge.cost == Cost::FREE => {
                        let next = silent.add(edge.next, depth + 1);
                        silent.successors.push(next);
                    }
                    Some(label) if graph.can_take_back(index) => {
                        volatile.entry(None).or_default().extend(graph.items().of(label));
                    }
                    Some(label)
                        if storage.is_some()
                            && storage == graph.storage(edge.next)
                            && edge.cost == Cost::FREE
                            && graph.items().cover([label, NOTHING], NOTHING) =>
                    {
                        volatile.entry(storage).or_default().extend(graph.items().of(label));
                    }
                    Some(label)
                        if within.as_ref().is_some_and(|all| {
                            !graph.items().of(label).iter().all(|item| all.has(*item))
                        }) => {}
                    label => visible.extend(label.map(|label| Edge { label, ..edge })),
                }
            }
            silent.ranges.push(first..silent.successors.len());
        }
        // One move sends all that can be sent with one content of the storage, or with any, and
        // keeps its nodes.
        for (storage, items) in volatile {
            let label = graph.items_mut().label(items);
            let same = silent
                .nodes
                .iter()
                .filter(|(node, _)| storage.is_none() || graph.storage(*node) == storage);
            visible.extend(same.map(|&(next, _)| Edge { label, cost: Cost::FREE, next }));
        }
        graph.work().spend(4 * (Work::STATE + visible.len() as u64))?;
        Ok(visible)
    }

    /// Rule 2: makes one move of the steps with the same label and cost.
    fn group(&mut self, mut steps: Vec<Edge>) -> Rc<[Edge]> {
        steps.retain(|step| step.label != NOTHING || self.silent.index(step.next).is_none());
        steps.sort_unstable();
        steps.dedup();
        let groups = steps.chunk_by(|a, b| (a.label, a.cost) == (b.label, b.cost));
        Rc::from_iter(groups.map(|steps| {
            let targets = SmallVec::<[u32; 32]>::from_iter(steps.iter().map(|step| step.next));
            Edge { next: self.node_set(&targets), ..steps[0] }
        }))
    }
}
