//! Finds a topological order of an acyclic graph in which no two intervals of the same resource
//! overlap.
//!
//! The problem is NP-complete (Papadimitriou, JACM 1979). It is solved by conflict-driven clause
//! learning modulo acyclicity, as Cobra and PolySI do with MonoSAT. A variable decides which of two
//! intervals comes first, and each of its values adds one edge. Variables are created lazily: a
//! cursor sweeps over a topological order, and only intervals that overlap in it get one. A new
//! edge reorders only the nodes between its ends (Marchetti-Spaccamela, Nanni and Rohnert, IPL
//! 1996). On histories of real stores the work is therefore local and the time roughly linear.

use std::collections::VecDeque;

use rustc_hash::FxHashMap;

use super::NONE;
use super::precedence_graph::CsrGroups;
use crate::limits::{Limits, StopReason};

/// The period between two nodes in which a resource is held exclusively. The graph has a path from
/// `start` to `end`.
#[derive(Clone, Copy)]
pub(super) struct ExclusiveInterval {
    pub(super) resource: u32,
    pub(super) start: u32,
    pub(super) end: u32,
}

pub(super) enum VersionOrderOutcome {
    /// The precedence graph's nodes in a topological order in which no two exclusive intervals
    /// overlap.
    Order(Vec<u32>),
    /// No order of the graph's nodes satisfies the constraints. Holds the nodes of the last two
    /// cycles found.
    Conflict(Vec<u32>),
    Stopped(StopReason),
}

/// A SAT literal: twice the index of a variable, plus 1 if the variable's second interval comes
/// first.
type SatLiteral = u32;

/// A set of currently true literals that cannot all hold.
type ConflictingLiterals = Vec<SatLiteral>;

struct IntervalOrderVariable {
    intervals: [u32; 2],
    /// The variable's true literal, if it is assigned. `saved` is its last one, for phase saving.
    value: Option<SatLiteral>,
    saved: Option<SatLiteral>,
    level: u32,
    /// The true literals that imply the assignment. It is empty for a decision, and for an
    /// assignment that depends on no other literal.
    reason: Vec<SatLiteral>,
}

struct VersionOrderSolver<'a> {
    successors: &'a CsrGroups<u32>,
    intervals: &'a [ExclusiveInterval],
    /// For each graph node, the exclusive intervals that start at it. `ends` holds those that end
    /// there.
    starts: CsrGroups<u32>,
    ends: CsrGroups<u32>,
    /// The current topological order. `positions` is its inverse.
    nodes: Vec<u32>,
    positions: Vec<u32>,
    /// The position in the topological order up to which no two intervals of one resource overlap.
    /// `open` is the interval that holds each resource there.
    cursor: usize,
    open: Vec<u32>,
    variables: Vec<IntervalOrderVariable>,
    numbers: FxHashMap<[u32; 2], u32>,
    trail: Vec<SatLiteral>,
    /// The length of the SAT solver's assignment trail before each decision.
    decisions: Vec<usize>,
    /// For each literal on the trail whose edge is in the graph, the trail index of the previous
    /// such edge from the same node, or `NONE`. `latest` holds the head of this list for each node.
    linked: Vec<u32>,
    latest: Vec<u32>,
    /// Learned clauses. The first two literals of each are watched.
    clauses: Vec<Vec<SatLiteral>>,
    watches: Vec<Vec<u32>>,
    /// For each node reached by the last graph search, its predecessor and the literal of the edge
    /// between them.
    reached: Vec<(u32, SatLiteral)>,
    visited: Vec<u32>,
    /// The nodes of the last two cycles that the solver found in the precedence graph, reported if
    /// the constraints are unsatisfiable.
    cycles: [Vec<u32>; 2],
    literals_held: usize,
}

/// Finds a topological order, close to `sorted`, in which no two intervals of the same resource
/// overlap. `limits.configurations` limits the total number of overlaps and conflicts that are
/// resolved.
pub(super) fn solve(
    successors: &CsrGroups<u32>,
    sorted: Vec<u32>,
    intervals: &[ExclusiveInterval],
    limits: Limits,
) -> VersionOrderOutcome {
    let Some(resources) = intervals.iter().map(|one| one.resource + 1).max() else {
        return VersionOrderOutcome::Order(sorted);
    };
    let count = sorted.len();
    let mut positions = vec![0; count];
    (0..).zip(&sorted).for_each(|(position, node)| positions[*node as usize] = position);
    let by = |node: fn(&ExclusiveInterval) -> u32| {
        CsrGroups::new(count, || intervals.iter().map(node).zip(0..))
    };
    let solver = VersionOrderSolver {
        successors,
        intervals,
        starts: by(|one| one.start),
        ends: by(|one| one.end),
        nodes: sorted,
        positions,
        cursor: 0,
        open: vec![NONE; resources as usize],
        variables: Vec::new(),
        numbers: FxHashMap::default(),
        trail: Vec::new(),
        decisions: Vec::new(),
        linked: Vec::new(),
        latest: vec![NONE; count],
        clauses: Vec::new(),
        watches: Vec::new(),
        reached: vec![(NONE, NONE); count],
        visited: Vec::new(),
        cycles: Default::default(),
        literals_held: 0,
    };
    solver.run(limits)
}

impl VersionOrderSolver<'_> {
    fn run(mut self, limits: Limits) -> VersionOrderOutcome {
        for round in 0_u64.. {
            let bytes = self.variables.len() * 160 + self.literals_held * 8;
            if let Some(stop_reason) =
                (round % 64 == 63).then(|| limits.exceeded(round, bytes)).flatten()
            {
                return VersionOrderOutcome::Stopped(stop_reason);
            }
            if let Err(conflict) = self.propagate() {
                if !self.learn(conflict) {
                    return VersionOrderOutcome::Conflict(self.cycles.concat());
                }
                continue;
            }
            let Some(overlap) = self.sweep() else { break };
            self.decide(overlap);
        }
        VersionOrderOutcome::Order(self.nodes)
    }

    /// Sweeps along the topological order to the next two overlapping intervals of one resource,
    /// and returns that pair.
    fn sweep(&mut self) -> Option<[u32; 2]> {
        let resource = |interval: &u32| self.intervals[*interval as usize].resource as usize;
        while let Some(&node) = self.nodes.get(self.cursor) {
            let starts = self.starts.of(node);
            if let Some(second) = starts.iter().find(|one| self.open[resource(one)] != NONE) {
                return Some([self.open[resource(second)], *second]);
            }
            starts.iter().for_each(|one| self.open[resource(one)] = *one);
            self.ends.of(node).iter().for_each(|one| self.open[resource(one)] = NONE);
            self.cursor += 1;
        }
        None
    }

    /// Moves the sweep over the topological order back to `position`, restoring which interval
    /// holds each resource there.
    fn rewind(&mut self, position: usize) {
        let resource = |interval: &u32| self.intervals[*interval as usize].resource as usize;
        while self.cursor > position {
            self.cursor -= 1;
            let node = self.nodes[self.cursor];
            self.ends.of(node).iter().for_each(|one| self.open[resource(one)] = *one);
            self.starts.of(node).iter().for_each(|one| self.open[resource(one)] = NONE);
        }
    }

    /// Decides which of two overlapping intervals comes first, unless one choice is forced by a
    /// cycle.
    fn decide(&mut self, mut intervals: [u32; 2]) {
        intervals.sort_unstable();
        let number = *self.numbers.entry(intervals).or_insert_with(|| {
            let (value, saved, level, reason) = Default::default();
            self.variables.push(IntervalOrderVariable { intervals, value, saved, level, reason });
            self.watches.extend([Vec::new(), Vec::new()]);
            self.variables.len() as u32 - 1
        });
        let [first, second] = intervals.map(|interval| {
            let ExclusiveInterval { start, end, .. } = self.intervals[interval as usize];
            self.positions[start as usize].midpoint(self.positions[end as usize])
        });
        let nearer = 2 * number + u32::from(second < first);
        let literal = self.variables[number as usize].saved.unwrap_or(nearer);
        match self.search(literal) {
            Err(path) => self.assign(literal ^ 1, path),
            Ok(()) => {
                self.decisions.push(self.trail.len());
                self.assign(literal, Vec::new());
            }
        }
    }

    fn assign(&mut self, literal: SatLiteral, reason: Vec<SatLiteral>) {
        let variable = &mut self.variables[literal as usize / 2];
        self.literals_held = self.literals_held + reason.len() - variable.reason.len();
        (variable.value, variable.saved) = (Some(literal), Some(literal));
        (variable.level, variable.reason) = (self.decisions.len() as u32, reason);
        self.trail.push(literal);
    }

    fn variable(&self, literal: SatLiteral) -> &IntervalOrderVariable {
        &self.variables[literal as usize / 2]
    }

    /// Returns the graph edge that a SAT literal asserts: from the end of the interval that it
    /// orders first to the start of the other.
    fn edge(&self, literal: SatLiteral) -> (u32, u32) {
        let (intervals, first) = (self.variable(literal).intervals, literal as usize % 2);
        let interval = |which: usize| self.intervals[intervals[which] as usize];
        (interval(first).end, interval(1 - first).start)
    }

    /// Marks the nodes that must move if the edge of `literal` is added: those reachable from its
    /// head and ordered before its tail. If the edge would close a cycle, returns the other
    /// literals on it.
    fn search(&mut self, literal: SatLiteral) -> Result<(), Vec<SatLiteral>> {
        self.visited.drain(..).for_each(|node| self.reached[node as usize].0 = NONE);
        let (tail, head) = self.edge(literal);
        let limit = self.positions[tail as usize];
        // Follow fixed edges first, so that a cycle contains as few literals as possible.
        let mut queue = VecDeque::from([(head, (head, NONE))]);
        while let Some((node, how)) = queue.pop_front() {
            if self.positions[node as usize] > limit || self.reached[node as usize].0 != NONE {
                continue;
            }
            self.reached[node as usize] = how;
            self.visited.push(node);
            if node == tail {
                let back = |node: &u32| (*node != head).then(|| self.reached[*node as usize].0);
                self.cycles.swap(0, 1);
                self.cycles[0] = std::iter::successors(Some(tail), back).collect();
                let literals = self.cycles[0].iter().map(|node| self.reached[*node as usize].1);
                return Err(literals.filter(|literal| *literal != NONE).collect());
            }
            self.successors.of(node).iter().for_each(|to| queue.push_front((*to, (node, NONE))));
            let mut at = self.latest[node as usize];
            while let Some(&literal) = self.trail.get(at as usize) {
                queue.push_back((self.edge(literal).1, (node, literal)));
                at = self.linked[at as usize];
            }
        }
        Ok(())
    }

    /// Adds the edge of the next literal on the trail, and restores the topological order.
    fn link(&mut self, literal: SatLiteral) -> Result<(), ConflictingLiterals> {
        self.search(literal).map_err(|path| [&path[..], &[literal]].concat())?;
        let (tail, head) = self.edge(literal);
        let window =
            self.positions[head as usize] as usize..self.positions[tail as usize] as usize + 1;
        if !window.is_empty() {
            self.rewind(window.start);
            self.visited.sort_unstable_by_key(|node| self.positions[*node as usize]);
            let mut free = window.start;
            for at in window.clone() {
                self.nodes[free] = self.nodes[at];
                free += usize::from(self.reached[self.nodes[at] as usize].0 == NONE);
            }
            self.nodes[free..window.end].copy_from_slice(&self.visited);
            window.for_each(|at| self.positions[self.nodes[at] as usize] = at as u32);
        }
        let position = self.linked.len() as u32;
        self.linked.push(std::mem::replace(&mut self.latest[tail as usize], position));
        Ok(())
    }

    /// Adds the edges of all newly assigned literals, and runs unit propagation on the learned
    /// clauses.
    fn propagate(&mut self) -> Result<(), ConflictingLiterals> {
        while let Some(&literal) = self.trail.get(self.linked.len()) {
            self.link(literal)?;
            let mut watching = std::mem::take(&mut self.watches[literal as usize ^ 1]);
            let mut result = Ok(());
            watching.retain(|clause| {
                result.is_err()
                    || self.visit(*clause, literal ^ 1).unwrap_or_else(|conflict| {
                        result = Err(conflict);
                        true
                    })
            });
            self.watches[literal as usize ^ 1] = watching;
            result?;
        }
        Ok(())
    }

    /// Updates a clause whose watched literal has become false. Returns whether it still watches
    /// that literal, or the conflict if all its literals are false.
    fn visit(&mut self, number: u32, falsified: SatLiteral) -> Result<bool, ConflictingLiterals> {
        let (clause, variables) = (&mut self.clauses[number as usize], &self.variables);
        let value =
            |literal: SatLiteral| variables[literal as usize / 2].value.map(|is| is == literal);
        if clause[0] == falsified {
            clause.swap(0, 1);
        }
        let other = clause[0];
        if value(other) == Some(true) {
            return Ok(true);
        }
        if let Some(at) = (2..clause.len()).find(|at| value(clause[*at]) != Some(false)) {
            clause.swap(1, at);
            self.watches[clause[1] as usize].push(number);
            return Ok(false);
        }
        let mut negated: Vec<SatLiteral> = clause.iter().map(|literal| literal ^ 1).collect();
        if value(other) == Some(false) {
            return Err(negated);
        }
        negated.swap_remove(0);
        self.assign(other, negated);
        Ok(true)
    }

    /// Learns the first-UIP clause of a conflict and backjumps to the level at which it is unit.
    /// Returns false if the conflict depends on no decision.
    fn learn(&mut self, conflict: ConflictingLiterals) -> bool {
        // The literals in the conflict, with their decision levels. The decision literal of a level
        // is resolved last.
        let mut conflict_levels: FxHashMap<SatLiteral, u32> = FxHashMap::default();
        let mut top = 0;
        let mut at_top = 0;
        let mut next = conflict;
        let mut position = self.trail.len();
        let uip = loop {
            for literal in next {
                let level = self.variable(literal).level;
                at_top += usize::from(
                    level > 0 && conflict_levels.insert(literal, level).is_none() && level == top,
                );
            }
            // Implied literals are discovered lazily, so a reason may lie entirely in lower levels.
            if at_top == 0 {
                let Some(highest) = conflict_levels.values().copied().max() else { return false };
                (top, at_top) =
                    (highest, conflict_levels.values().filter(|level| **level == highest).count());
            }
            let in_conflict = |literal: &SatLiteral| conflict_levels.contains_key(literal);
            position = self.trail[..position]
                .iter()
                .rposition(in_conflict)
                .expect("they are on the trail");
            let literal = self.trail[position];
            conflict_levels.remove(&literal);
            at_top -= 1;
            let is_decision = self.decisions[top as usize - 1] == position;
            if at_top == 0 && (is_decision || !self.variable(literal).reason.is_empty()) {
                break literal;
            }
            next = self.variable(literal).reason.clone();
        };
        let mut reason: Vec<SatLiteral> = conflict_levels.keys().copied().collect();
        reason.sort_unstable_by_key(|literal| {
            std::cmp::Reverse((conflict_levels[literal], *literal))
        });
        self.backjump(reason.first().map_or(0, |literal| conflict_levels[literal]));
        if let Some(second) = reason.first() {
            for literal in [uip, *second] {
                self.watches[literal as usize ^ 1].push(self.clauses.len() as u32);
            }
            self.clauses.push([uip].iter().chain(&reason).map(|literal| literal ^ 1).collect());
            self.literals_held += reason.len() + 8;
        }
        self.assign(uip ^ 1, reason);
        true
    }

    /// Undoes all assignments above decision level `level`. The node order is kept, since it
    /// remains topological.
    fn backjump(&mut self, level: u32) {
        let length = self.decisions[level as usize];
        self.decisions.truncate(level as usize);
        while let Some(literal) = self.trail[length..].last().copied() {
            self.trail.pop();
            self.variables[literal as usize / 2].value = None;
            if self.linked.len() > self.trail.len() {
                let tail = self.edge(literal).0;
                self.latest[tail as usize] = self.linked.pop().unwrap_or(NONE);
            }
        }
    }
}
