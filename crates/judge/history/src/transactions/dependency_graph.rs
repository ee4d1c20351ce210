//! Finds a shortest forbidden cycle among a few transactions, in their direct serialization graph
//! (Adya, MIT 1999, section 3.1.4).
//!
//! The graph begins with the dependencies that the reads reveal. While it has no forbidden cycle,
//! two writes are ordered if the other order would close one, as in the pruning of Cobra and
//! PolySI. An order is supposed only if none can be deduced.

use std::collections::VecDeque;

use self::DependencyKind::{Process, Realtime, Rw, Wr, Ww};
use super::versions::InferredKeyVersions;
use super::{InternedMicroOp, Isolation, IsolationLevel, NONE, Precedence, Transactions};

/// The kind of a dependency edge between two transactions (Adya).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DependencyKind {
    /// Write-write dependency: the first transaction wrote a version, and the second a later one.
    Ww,
    /// Write-read dependency: the second transaction read what the first wrote.
    Wr,
    /// Anti-dependency: the first transaction read a version, and the second wrote a later one.
    Rw,
    /// Session order: the first transaction completed before the same process invoked the second.
    Process,
    /// Real-time precedence: the first transaction completed before the second was invoked.
    Realtime,
}

impl DependencyKind {
    /// Returns the label of the dependency, such as `ww`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Ww => "ww",
            Self::Wr => "wr",
            Self::Rw => "rw",
            Self::Process => "process",
            Self::Realtime => "realtime",
        }
    }
}

/// A dependency between two transactions, with its interned key and values or [`NONE`].
#[derive(Clone, Copy)]
pub(super) struct Edge {
    pub(super) from: u32,
    pub(super) to: u32,
    pub(super) kind: DependencyKind,
    pub(super) key: u32,
    pub(super) values: [u32; 2],
    /// The index of the [`WriteOrder`] that the edge rests on, if any.
    pub(super) premise: Option<usize>,
}

/// An order of two writes that no read reveals.
pub(super) struct WriteOrder {
    pub(super) edge: Edge,
    /// The cycle that the other order would close with its first edge. Without one, the order is
    /// only supposed.
    pub(super) refutation: Option<Vec<Edge>>,
}

pub(super) struct DependencyGraph<'a> {
    all: &'a Transactions,
    versions: &'a InferredKeyVersions,
    isolation: Isolation,
    /// The outgoing edges of each transaction.
    edges: Vec<Vec<Edge>>,
    /// The pairs of writes whose order is still open.
    open: Vec<Edge>,
    /// The orders that were deduced or supposed. Each rests only on those before it.
    premises: Vec<WriteOrder>,
}

impl<'a> DependencyGraph<'a> {
    pub(super) fn new(
        all: &'a Transactions,
        versions: &'a InferredKeyVersions,
        IsolationLevel { isolation, precedence }: IsolationLevel,
    ) -> Self {
        let edges = vec![Vec::new(); all.len()];
        let mut graph = Self { all, versions, isolation, edges, open: vec![], premises: vec![] };
        (0..all.keys.len() as u32).for_each(|key| graph.add_key(key));
        for (from, to) in all.indices().flat_map(|from| all.indices().map(move |to| (from, to))) {
            let (one, other) = (&all.records[from as usize], &all.records[to as usize]);
            let (kind, least) = match one.process == other.process && one.process != NONE {
                true => (Process, Precedence::Session),
                false => (Realtime, Precedence::RealTime),
            };
            if precedence >= least
                && one.returned < other.invoked
                && versions.took_effect[to as usize]
            {
                graph.add(Edge { from, to, kind, key: NONE, values: [NONE; 2], premise: None });
            }
        }
        graph
    }

    fn add(&mut self, edge: Edge) {
        if edge.from != edge.to {
            self.edges[edge.from as usize].push(edge);
        }
    }

    /// Returns what stands for a transaction's version of a key: its first append or last write.
    fn written(&self, at: u32, key: u32) -> u32 {
        let mut values = self.all.accesses_of(at).iter().filter_map(|access| match *access {
            InternedMicroOp::Write { key: on, value } if on == key => Some(value),
            _ => None,
        });
        if self.all.has_lists() { values.next() } else { values.next_back() }.unwrap_or(NONE)
    }

    fn overwrite(&self, key: u32, from: u32, to: u32) -> Edge {
        let values = [from, to].map(|at| self.written(at, key));
        Edge { from, to, kind: Ww, key, values, premise: None }
    }

    fn add_key(&mut self, key: u32) {
        let (all, versions) = (self.all, self.versions);
        let writers = (1..).zip(versions.writers.of(key));
        let writers = writers.filter(|(_, at)| versions.took_effect[**at as usize]);
        for (version, &writer) in writers.clone() {
            for (_, &other) in writers.clone().filter(|other| other.0 > version) {
                let edge = self.overwrite(key, writer, other);
                match version <= versions.ordered[key as usize] {
                    true => self.add(edge),
                    false => self.open.push(edge),
                }
            }
            let value = self.written(writer, key);
            for (reader, seen) in versions.reads(all, key) {
                let edge =
                    |from, to, kind, values| Edge { from, to, kind, key, values, premise: None };
                if seen == version || all.has_lists() && seen > version {
                    self.add(edge(writer, reader, Wr, [value, NONE]));
                } else if seen == 0 || all.has_lists() {
                    self.add(edge(reader, writer, Rw, [NONE, value]));
                }
            }
        }
    }

    /// Returns a write-write dependency, followed by the anti-dependencies that it implies.
    fn implied(&self, edge: Edge) -> Vec<Edge> {
        let reads = self.edges[edge.from as usize].iter();
        let reads = reads.filter(|one| one.kind == Wr && one.key == edge.key && one.to != edge.to);
        [edge].into_iter().chain(reads.map(|one| Edge { from: one.to, kind: Rw, ..edge })).collect()
    }

    /// Returns the order of two writes that has the plainest proof, if either order has one.
    fn deduce(&self, pair: Edge) -> Option<WriteOrder> {
        let reverse = self.overwrite(pair.key, pair.to, pair.from);
        let proofs = [(pair, reverse), (reverse, pair)].into_iter().flat_map(|(edge, other)| {
            let implied = self.implied(other).into_iter();
            implied.filter_map(move |first| Some((edge, self.cycle_from(first)?)))
        });
        let (edge, cycle) = proofs.min_by_key(|(_, cycle)| (cycle[0].kind == Rw, cycle.len()))?;
        Some(WriteOrder { edge, refutation: Some(cycle) })
    }

    /// Returns a shortest cycle that the level forbids, starting at its earliest transaction.
    pub(super) fn find_cycle(&mut self) -> Option<Vec<Edge>> {
        loop {
            let cycles = self.edges.iter().flatten().filter_map(|first| self.cycle_from(*first));
            let premises = |cycle: &[Edge]| cycle.iter().filter_map(|edge| edge.premise).count();
            if let Some(mut cycle) = cycles.min_by_key(|cycle| (cycle.len(), premises(cycle))) {
                let first = (0..cycle.len()).min_by_key(|at| cycle[*at].from)?;
                cycle.rotate_left(first);
                return Some(cycle);
            }
            let mut orders = Vec::new();
            for pair in std::mem::take(&mut self.open) {
                match self.deduce(pair) {
                    Some(order) => orders.push(order),
                    None => self.open.push(pair),
                }
            }
            if orders.is_empty() {
                orders.push(WriteOrder { edge: self.open.pop()?, refutation: None });
            }
            for mut order in orders {
                order.edge.premise = Some(self.premises.len());
                self.implied(order.edge).into_iter().for_each(|edge| self.add(edge));
                self.premises.push(order);
            }
        }
    }

    /// Returns the orders of writes that a cycle rests on, each after its own premises.
    pub(super) fn premises_of(&self, cycle: &[Edge]) -> Vec<&WriteOrder> {
        let (mut used, mut needed) = (cycle.to_vec(), Vec::new());
        for order in self.premises.iter().rev() {
            if used.iter().any(|edge| edge.premise == order.edge.premise) {
                used.extend(order.refutation.iter().flatten());
                needed.insert(0, order);
            }
        }
        needed
    }

    /// Returns whether an edge of kind `next` may directly follow one of kind `before` in a cycle
    /// that the level forbids.
    fn may_follow(&self, before: DependencyKind, next: DependencyKind) -> bool {
        match (self.isolation, next) {
            (Isolation::ReadUncommitted, _) => next == Ww,
            (Isolation::Serializable, _) => true,
            (Isolation::Snapshot, Rw) => before != Rw,
            (Isolation::ReadCommitted, Rw) => false,
            (_, Rw) => !matches!(before, Rw | Ww),
            _ => true,
        }
    }

    fn cycle_from(&self, first: Edge) -> Option<Vec<Edge>> {
        // Below prefix consistency, a forbidden cycle has at most one anti-dependency, and its
        // target must be visible to the reader.
        let is_allowed = |path: &[Edge], next| match (self.isolation, first.kind, next) {
            _ if self.isolation >= Isolation::Prefix => true,
            (_, _, Rw) | (_, Rw, Ww) => false,
            (Isolation::ReadAtomic, Rw, _) => path.len() == 1,
            _ => true,
        };
        let mut seen = vec![[false; 5]; self.edges.len()];
        let mut queue = VecDeque::from([vec![first]]);
        while let Some(path) = queue.pop_front() {
            let last = path[path.len() - 1];
            if last.to == first.from && self.may_follow(last.kind, first.kind) {
                return Some(path);
            }
            for next in &self.edges[last.to as usize] {
                if self.may_follow(last.kind, next.kind)
                    && is_allowed(&path, next.kind)
                    && !std::mem::replace(&mut seen[next.to as usize][next.kind as usize], true)
                {
                    queue.push_back([&path[..], &[*next]].concat());
                }
            }
        }
        None
    }
}
