//! Rules 1 and 2 of the saturated search: what a process can do silently, and its moves from there.
//!
//! A *node* is a local state of one process, and an *edge* is one of its steps. The *items* of a
//! global state are what steps add to it and never take away, such as sent messages. An edge's
//! *label* lists the items that it adds, and its *cost* names the bounded events that it uses up.
//!
//! A step is *silent* if it is free and adds no new item. No other process and no requirement can
//! tell whether it has happened, so the search does not branch on it. It keeps the *closure*
//! instead: all nodes that the process can reach by silent steps. A *move* is all other steps from
//! a closure that add the same items at the same cost. Nobody else can tell those apart either, so
//! a move leads to the set of all their targets.
//!
//! A *widened* search lets a process take back certain steps, while their items stay. That only
//! adds runs, and it has fewer states, because the order of those steps no longer matters.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use rustc_hash::FxHashMap;
use smallvec::SmallVec;

use super::items::{ItemId, ItemSet, Label, NOTHING};
use super::limits::{Cost, Work};
use super::local_steps::{Edge, EdgeId, LocalSteps, NodeId};
use crate::StopReason;
use crate::network::protocol::InternTable;

/// The most nodes in a closure, and the most silent steps to one of them. Beyond that a process
/// probably counts duplicate messages or restarts, and the closure has no end. The search then
/// stops without a proof.
const NODES_MAX: usize = 30_000;
const DEPTH_MAX: u32 = 100;

/// An index into [`Closures::list`].
pub(super) type ClosureId = u32;

/// An index into [`Closures::node_sets`].
pub(super) type NodeSetId = u32;

/// An index into [`Closures::item_sets`].
type ItemSetId = u32;

/// The id of the empty set of items.
const NO_ITEMS: ItemSetId = 0;

/// The nodes that one process can reach by silent steps. `roots` and `items` determine the rest.
pub(super) struct Closure {
    pub(super) process: u16,
    /// Those items of the global state that the process reads or adds.
    pub(super) items: ItemSetId,
    pub(super) nodes: NodeSetId,
    /// A smallest subset of `nodes` from which the others are reached.
    pub(super) roots: NodeSetId,
    /// All moves. Each leads to a [`NodeSetId`], and has only new items in its label.
    pub(super) moves: Rc<[Edge]>,
    /// The moves that are worth making, for each set of affordable events that has occurred.
    pub(super) selected: SmallVec<[(Cost, Moves); 1]>,
}

/// A move whose target has been closed under silent steps.
#[derive(Clone, Copy)]
pub(super) struct Move {
    pub(super) label: Label,
    pub(super) cost: Cost,
    /// The closure that it leads to.
    pub(super) closure: ClosureId,
}

/// The moves of a closure that are worth making.
#[derive(Clone)]
pub(super) enum Moves {
    /// This move loses nothing, so it is made at once, and no other.
    Eager(Move),
    /// The search branches on these moves. None of them dominates another.
    Choice(Rc<[Move]>),
}

impl Moves {
    pub(super) fn as_slice(&self) -> &[Move] {
        match self {
            Self::Eager(eager) => std::slice::from_ref(eager),
            Self::Choice(choices) => choices,
        }
    }
}

/// The closures of one search. Each is computed once.
pub(super) struct Closures<G> {
    pub(super) graph: G,
    pub(super) list: Vec<Closure>,
    /// Invariant: the first set is empty.
    pub(super) item_sets: InternTable<ItemSet>,
    /// Invariant: each list is sorted and not empty, and its nodes are of one process.
    pub(super) node_sets: InternTable<Box<[NodeId]>>,
    /// The closure of a set of nodes under a set of items.
    by_start: FxHashMap<(NodeSetId, ItemSetId), ClosureId>,
    /// The results of [`Closures::extend`].
    extended: FxHashMap<(ClosureId, Label), ClosureId>,
    /// The kinds of event whose bound has prevented a step.
    pub(super) exceeded: Cost,
    /// If this is set, no other item may be added, and no step is taken back for leaving the
    /// storage as it is. Such a search looks for a counterexample, and proves nothing.
    pub(super) allowed_items: Option<ItemSet>,
    silent: SilentSteps,
}

/// The silent steps of the closure that is being computed. Its memory is reused for the next one.
#[derive(Default)]
struct SilentSteps {
    /// The nodes in breadth-first order, each with its depth. A *position* is an index into this.
    nodes: Vec<(NodeId, u32)>,
    /// The position of each node. Entries of earlier closures are not cleared, because that would
    /// take time for every node of the graph. An entry is valid only if `nodes` confirms it.
    positions: Vec<u32>,
    /// For each position that has been expanded, the range of its entries in `successors`.
    ranges: Vec<Range<usize>>,
    /// The positions to which the silent steps lead.
    successors: Vec<u32>,
}

impl SilentSteps {
    /// Forgets the last closure, and begins the next one at these nodes.
    fn begin_at(&mut self, start: &[NodeId]) {
        self.nodes.clear();
        self.ranges.clear();
        self.successors.clear();
        for node in start {
            self.add(*node, 0);
        }
    }

    /// Returns the position of a node, if the current closure has it.
    #[inline]
    fn position(&self, node: NodeId) -> Option<u32> {
        let position = *self.positions.get(node as usize)?;
        let (node_there, _) = *self.nodes.get(position as usize)?;
        if node_there == node { Some(position) } else { None }
    }

    /// Adds a node unless the closure has it, and returns its position.
    #[inline]
    fn add(&mut self, node: NodeId, depth: u32) -> u32 {
        if let Some(position) = self.position(node) {
            return position;
        }

        let position = self.nodes.len() as u32;
        if self.positions.len() <= node as usize {
            self.positions.resize(node as usize + 1, 0);
        }
        self.positions[node as usize] = position;
        self.nodes.push((node, depth));
        position
    }

    /// Returns the least node of each strongly connected component that no other one reaches, in
    /// ascending order. The result depends only on the closure, and not on the nodes at which its
    /// exploration began, so it can serve as the closure's name.
    fn roots(&self, sorted_nodes: &[NodeId]) -> Vec<NodeId> {
        let mut roots = sorted_nodes.to_vec();
        let mut stack = Vec::new();

        // The first pass drops the nodes that a smaller one reaches. The second goes the other way,
        // and drops those that a larger one among the rest reaches.
        for _ in 0..2 {
            let mut is_reached = vec![false; self.nodes.len()];
            roots.retain(|node| self.mark_reached(*node, &mut is_reached, &mut stack));
            roots.reverse();
        }

        debug_assert!(!roots.is_empty() && roots.is_sorted());
        roots
    }

    /// Marks the positions of a node and of all that it reaches. Returns false if the node was
    /// marked already. `stack` is empty before and after.
    #[inline]
    fn mark_reached(&self, node: NodeId, is_reached: &mut [bool], stack: &mut Vec<u32>) -> bool {
        let start = self.position(node).expect("the node is in the closure");
        if is_reached[start as usize] {
            return false;
        }

        is_reached[start as usize] = true;
        stack.push(start);
        while let Some(position) = stack.pop() {
            for &successor in &self.successors[self.ranges[position as usize].clone()] {
                if !is_reached[successor as usize] {
                    is_reached[successor as usize] = true;
                    stack.push(successor);
                }
            }
        }
        true
    }
}

/// The steps that leave a closure.
#[derive(Default)]
struct Exits {
    /// The steps that are taken as they are. Their labels have only new items.
    edges: Vec<Edge>,
    /// The new items of the steps that are taken back, by the id of the storage with which they can
    /// be sent. The key `None` stands for any storage.
    taken_back: BTreeMap<Option<u32>, Vec<ItemId>>,
}

impl Exits {
    /// Adds a step that is not silent. `edge` has only the new items in its label. `storage` is
    /// that of the node which it leaves, if steps that store nothing are taken back.
    #[inline]
    fn add<'q>(
        &mut self,
        graph: &impl LocalSteps<'q>,
        (id, edge): (EdgeId, Edge),
        storage: Option<u32>,
        allowed_items: Option<&ItemSet>,
    ) {
        let items = graph.items();
        if graph.can_take_back(id) {
            self.taken_back.entry(None).or_default().extend(items.of(edge.label));
            return;
        }

        // A step that is taken back is made without asking, so it must cost nothing, and must add
        // no exact item (an input, a toss or an owner), which could exclude other runs.
        let stores_nothing = storage.is_some() && storage == graph.storage(edge.next);
        if stores_nothing && edge.cost == Cost::FREE && !items.has_exact(edge.label) {
            self.taken_back.entry(storage).or_default().extend(items.of(edge.label));
            return;
        }

        // This loses runs, which is why a search with `allowed_items` proves nothing.
        if let Some(allowed) = allowed_items
            && !items.of(edge.label).iter().all(|item| allowed.has(*item))
        {
            return;
        }
        self.edges.push(edge);
    }
}

impl<'q, G: LocalSteps<'q>> Closures<G> {
    pub(super) fn new(graph: G) -> Self {
        Self {
            graph,
            list: Vec::new(),
            item_sets: InternTable::from_iter([ItemSet::default()]),
            node_sets: InternTable::default(),
            by_start: FxHashMap::default(),
            extended: FxHashMap::default(),
            exceeded: Cost::FREE,
            allowed_items: None,
            silent: SilentSteps::default(),
        }
    }

    fn intern_nodes(&mut self, nodes: &[NodeId]) -> NodeSetId {
        if let Some(known) = self.node_sets.get_index_of(nodes) {
            return known as NodeSetId;
        }
        debug_assert!(!nodes.is_empty() && nodes.is_sorted(), "sets are searched by bisection");
        self.node_sets.insert_full(nodes.into()).0 as NodeSetId
    }

    /// Returns the closure of a process that begins in one of these sorted nodes, in a state with
    /// the items of `label`.
    pub(super) fn initial(
        &mut self,
        process: u16,
        nodes: &[NodeId],
        label: Label,
    ) -> Result<ClosureId, G::Error> {
        let start = self.intern_nodes(nodes);
        self.close(process, start, NO_ITEMS, label)
    }

    /// Returns the closure after one of the [`Closure::moves`] of another.
    pub(super) fn after(&mut self, closure: ClosureId, taken: Edge) -> Result<ClosureId, G::Error> {
        let Closure { process, items, .. } = self.list[closure as usize];
        self.close(process, taken.next, items, taken.label)
    }

    /// Returns what a closure becomes when another process adds the items of `label`.
    #[inline]
    pub(super) fn extend(
        &mut self,
        closure: ClosureId,
        label: Label,
    ) -> Result<ClosureId, G::Error> {
        if let Some(known) = self.extended.get(&(closure, label)) {
            return Ok(*known);
        }

        // A silent step stays silent with more items, so the roots still reach all the old nodes.
        let Closure { process, items, roots, .. } = self.list[closure as usize];
        let extended = self.close(process, roots, items, label)?;
        debug_assert!(self.contains_nodes(extended, roots), "more items take no node away");

        self.extended.insert((closure, label), extended);
        Ok(extended)
    }

    /// Returns true if a closure has all nodes of a set.
    pub(super) fn contains_nodes(&self, closure: ClosureId, wanted: NodeSetId) -> bool {
        let Closure { nodes, roots, .. } = self.list[closure as usize];
        if roots == wanted {
            return true;
        }
        let nodes = &self.node_sets[nodes as usize];
        self.node_sets[wanted as usize].iter().all(|node| nodes.binary_search(node).is_ok())
    }

    /// Returns the closure of the nodes `start`, under `old_items` and the items of `label`.
    fn close(
        &mut self,
        process: u16,
        start: NodeSetId,
        old_items: ItemSetId,
        label: Label,
    ) -> Result<ClosureId, G::Error> {
        self.graph.work().spend(Work::STATE)?;

        // An item that the process neither reads nor adds changes none of its steps. Leaving it out
        // lets many global states share one closure.
        let mut item_set = self.item_sets[old_items as usize].clone();
        for &item in self.graph.items().of(label) {
            if self.graph.items().concerned[item as usize] >> process & 1 == 1 {
                item_set.insert(item);
            }
        }
        let items = self.item_sets.insert_full(item_set).0 as ItemSetId;
        if let Some(known) = self.by_start.get(&(start, items)) {
            return Ok(*known);
        }

        let exits = self.explore(start, items)?;
        let mut nodes = Vec::from_iter(self.silent.nodes.iter().map(|(node, _)| *node));
        nodes.sort_unstable();
        let roots = self.intern_nodes(&self.silent.roots(&nodes));

        // Different starts may have the same roots, and then they have the same closure.
        let unused_id = self.list.len() as ClosureId;
        let id = *self.by_start.entry((roots, items)).or_insert(unused_id);
        self.by_start.insert((start, items), id);
        if id == unused_id {
            let nodes = self.intern_nodes(&nodes);
            let moves = self.group_into_moves(exits);
            let selected = SmallVec::new();
            self.list.push(Closure { process, items, nodes, roots, moves, selected });
        }
        Ok(id)
    }

    /// Rule 1: follows the silent steps from a set of nodes, breadth first, and leaves them in
    /// `self.silent`. Returns the other steps, each with only the new items in its label.
    fn explore(&mut self, start: NodeSetId, items: ItemSetId) -> Result<Vec<Edge>, G::Error> {
        let Self { graph, silent, allowed_items, .. } = self;
        let start = &self.node_sets[start as usize];
        let present = &self.item_sets[items as usize];

        // All nodes are of one process, so they share an inbox.
        let inbox = graph.inbox(start[0], present);
        let mut exits = Exits::default();
        let mut edges = Vec::new();

        silent.begin_at(start);
        while let Some(&(node, depth)) = silent.nodes.get(silent.ranges.len()) {
            if depth > DEPTH_MAX || silent.nodes.len() > NODES_MAX {
                return Err(StopReason::TooManySilentSteps.into());
            }

            // A process has a node for each set of voters, so one closure may outlast the limits.
            graph.successors(node, &inbox, &mut edges)?;
            graph.work().check()?;

            let storage = if allowed_items.is_none() { graph.storage(node) } else { None };
            let first_successor = silent.successors.len();
            for &id in &edges {
                let edge = graph.edge(id);

                // No run has a step that contradicts a toss or an owner of its state.
                let Some(label) = graph.items_mut().added(edge.label, present) else { continue };

                if label == NOTHING && edge.cost == Cost::FREE {
                    let position = silent.add(edge.next, depth + 1);
                    silent.successors.push(position);
                } else {
                    let exit = Edge { label, ..edge };
                    exits.add(graph, (id, exit), storage, allowed_items.as_ref());
                }
            }
            silent.ranges.push(first_successor..silent.successors.len());
        }

        // One move sends all that can be sent with one content of the storage (or with any), and
        // keeps all nodes that have this content. No run is lost: once the items are present, each
        // step that was taken back is silent, so the closure after the move has its target.
        for (storage, sent) in exits.taken_back {
            let label = graph.items_mut().intern_label(sent);
            for &(node, _) in &silent.nodes {
                if storage.is_none() || graph.storage(node) == storage {
                    exits.edges.push(Edge { label, cost: Cost::FREE, next: node });
                }
            }
        }

        graph.work().spend(4 * (Work::STATE + exits.edges.len() as u64))?;
        Ok(exits.edges)
    }

    /// Rule 2: makes one move of the steps that have the same label and cost. The steps must be
    /// those that leave the closure in `self.silent`.
    fn group_into_moves(&mut self, mut steps: Vec<Edge>) -> Rc<[Edge]> {
        // A step that adds nothing and ends inside the closure only wastes a bounded event, because
        // the process reaches the same node for free.
        steps.retain(|step| step.label != NOTHING || self.silent.position(step.next).is_none());

        // Edges are ordered by label, cost and target, so each group is a run of sorted targets.
        steps.sort_unstable();
        steps.dedup();
        let groups =
            steps.chunk_by(|left, right| left.label == right.label && left.cost == right.cost);

        Rc::from_iter(groups.map(|group| {
            let targets = SmallVec::<[NodeId; 32]>::from_iter(group.iter().map(|step| step.next));
            Edge { next: self.intern_nodes(&targets), ..group[0] }
        }))
    }
}
