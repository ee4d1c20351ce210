//! Orders the nodes of an acyclic graph so that no two intervals of one resource overlap.
//!
//! That is NP-complete (Papadimitriou, JACM 1979). It is solved by conflict-driven clause learning
//! modulo acyclicity, as Cobra and PolySI do with MonoSAT. A variable says which of two intervals
//! comes first, and stands for one edge either way. Variables are made lazily: a cursor sweeps over
//! a topological order, and only two intervals that overlap there get one. A new edge moves only
//! the nodes between its ends (Marchetti-Spaccamela, Nanni and Rohnert, IPL 1996). So on histories
//! of real stores the work is local, and the time is about linear.

use std::collections::VecDeque;

use rustc_hash::FxHashMap;

use super::NONE;
use super::graph::Groups;
use crate::search::{Limits, Spent};

/// The time from one node to another in which a resource is held. A path leads from start to end.
#[derive(Clone, Copy)]
pub(super) struct Interval {
    pub(super) resource: u32,
    pub(super) start: u32,
    pub(super) end: u32,
}

pub(super) enum Solved {
    /// The nodes in an order that meets all constraints.
    Order(Vec<u32>),
    /// There is none. These nodes are in the last cycles that were met.
    Conflict(Vec<u32>),
    Stopped(Spent),
}

/// Twice the number of a variable, plus 1 if its second interval comes first.
type Literal = u32;

/// Literals that are true and cannot all be.
type Conflict = Vec<Literal>;

struct Variable {
    intervals: [u32; 2],
    /// The literal that is true now, and the one that was true last.
    value: Option<Literal>,
    saved: Option<Literal>,
    level: u32,
    /// The true literals that imply it. A decision has none, and is the first of its level.
    reason: Vec<Literal>,
}

struct Solver<'a> {
    successors: &'a Groups<u32>,
    intervals: &'a [Interval],
    /// For each node, the intervals that start there and those that end there.
    starts: Groups<u32>,
    ends: Groups<u32>,
    /// The topological order, and the place of each node in it.
    nodes: Vec<u32>,
    places: Vec<u32>,
    /// No intervals overlap before this place. `open` has the one that holds each resource there.
    cursor: usize,
    open: Vec<u32>,
    variables: Vec<Variable>,
    numbers: FxHashMap<[u32; 2], u32>,
    trail: Vec<Literal>,
    /// The length of the trail before each decision.
    decisions: Vec<usize>,
    /// The literals at the beginning of the trail have their edges in the graph: for each, the
    /// place of the previous one from the same node. `latest` has the last one of each node.
    linked: Vec<u32>,
    latest: Vec<u32>,
    /// Learned clauses. The first two literals of each are watched.
    clauses: Vec<Vec<Literal>>,
    watches: Vec<Vec<u32>>,
    /// For each node that the last search has reached, the node before it and the literal between.
    reached: Vec<(u32, Literal)>,
    visited: Vec<u32>,
    /// The nodes of the last two cycles.
    cycles: [Vec<u32>; 2],
    literals_held: usize,
}

/// Solves the constraints. `sorted` is a topological order, and the solution is near it.
/// `limits.configurations` bounds the number of overlaps that are resolved.
pub(super) fn solve(
    successors: &Groups<u32>,
    sorted: Vec<u32>,
    intervals: &[Interval],
    limits: Limits,
) -> Solved {
    let Some(resources) = intervals.iter().map(|one| one.resource + 1).max() else {
        return Solved::Order(sorted);
    };
    let count = sorted.len();
    let mut places = vec![0; count];
    (0..).zip(&sorted).for_each(|(place, node)| places[*node as usize] = place);
    let by =
        |node: fn(&Interval) -> u32| Groups::new(count, || intervals.iter().map(node).zip(0..));
    let solver = Solver {
        successors,
        intervals,
        starts: by(|one| one.start),
        ends: by(|one| one.end),
        nodes: sorted,
        places,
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

impl Solver<'_> {
    fn run(mut self, limits: Limits) -> Solved {
        for round in 0_u64.. {
            let bytes = self.variables.len() * 160 + self.literals_held * 8;
            if let Some(spent) = (round % 64 == 63).then(|| limits.spent(round, bytes)).flatten() {
                return Solved::Stopped(spent);
            }
            if let Err(conflict) = self.propagate() {
                if !self.learn(conflict) {
                    return Solved::Conflict(self.cycles.concat());
                }
                continue;
            }
            let Some(overlap) = self.sweep() else { break };
            self.decide(overlap);
        }
        Solved::Order(self.nodes)
    }

    /// Moves the cursor on to the next two intervals that overlap.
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

    /// Moves the cursor back to a place.
    fn rewind(&mut self, place: usize) {
        let resource = |interval: &u32| self.intervals[*interval as usize].resource as usize;
        while self.cursor > place {
            self.cursor -= 1;
            let node = self.nodes[self.cursor];
            self.ends.of(node).iter().for_each(|one| self.open[resource(one)] = *one);
            self.starts.of(node).iter().for_each(|one| self.open[resource(one)] = NONE);
        }
    }

    /// Puts one of two overlapping intervals before the other.
    fn decide(&mut self, mut intervals: [u32; 2]) {
        intervals.sort_unstable();
        let number = *self.numbers.entry(intervals).or_insert_with(|| {
            let (value, saved, level, reason) = Default::default();
            self.variables.push(Variable { intervals, value, saved, level, reason });
            self.watches.extend([Vec::new(), Vec::new()]);
            self.variables.len() as u32 - 1
        });
        let [first, second] = intervals.map(|interval| {
            let Interval { start, end, .. } = self.intervals[interval as usize];
            self.places[start as usize].midpoint(self.places[end as usize])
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

    fn assign(&mut self, literal: Literal, reason: Vec<Literal>) {
        let variable = &mut self.variables[literal as usize / 2];
        self.literals_held = self.literals_held + reason.len() - variable.reason.len();
        (variable.value, variable.saved) = (Some(literal), Some(literal));
        (variable.level, variable.reason) = (self.decisions.len() as u32, reason);
        self.trail.push(literal);
    }

    fn variable(&self, literal: Literal) -> &Variable {
        &self.variables[literal as usize / 2]
    }

    /// The edge of a literal: from the end of the earlier interval to the start of the later.
    fn edge(&self, literal: Literal) -> (u32, u32) {
        let (intervals, first) = (self.variable(literal).intervals, literal as usize % 2);
        let interval = |which: usize| self.intervals[intervals[which] as usize];
        (interval(first).end, interval(1 - first).start)
    }

    /// Marks the nodes that the edge of a literal has to move: those that its head reaches, and
    /// that are before its tail. If the edge closes a cycle, returns the literals on the rest of
    /// it.
    fn search(&mut self, literal: Literal) -> Result<(), Vec<Literal>> {
        self.visited.drain(..).for_each(|node| self.reached[node as usize].0 = NONE);
        let (tail, head) = self.edge(literal);
        let limit = self.places[tail as usize];
        // Fixed edges are followed first, so that a cycle has as few literals as it can.
        let mut queue = VecDeque::from([(head, (head, NONE))]);
        while let Some((node, how)) = queue.pop_front() {
            if self.places[node as usize] > limit || self.reached[node as usize].0 != NONE {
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

    /// Adds the edge of the next literal of the trail, and restores the topological order.
    fn link(&mut self, literal: Literal) -> Result<(), Conflict> {
        self.search(literal).map_err(|path| [&path[..], &[literal]].concat())?;
        let (tail, head) = self.edge(literal);
        let window = self.places[head as usize] as usize..self.places[tail as usize] as usize + 1;
        if !window.is_empty() {
            self.rewind(window.start);
            self.visited.sort_unstable_by_key(|node| self.places[*node as usize]);
            let mut free = window.start;
            for at in window.clone() {
                self.nodes[free] = self.nodes[at];
                free += usize::from(self.reached[self.nodes[at] as usize].0 == NONE);
            }
            self.nodes[free..window.end].copy_from_slice(&self.visited);
            window.for_each(|at| self.places[self.nodes[at] as usize] = at as u32);
        }
        let place = self.linked.len() as u32;
        self.linked.push(std::mem::replace(&mut self.latest[tail as usize], place));
        Ok(())
    }

    /// Links all new literals, and assigns what the learned clauses imply.
    fn propagate(&mut self) -> Result<(), Conflict> {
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

    /// Visits a clause whose watched literal has become false. True if it still watches that one.
    fn visit(&mut self, number: u32, falsified: Literal) -> Result<bool, Conflict> {
        let (clause, variables) = (&mut self.clauses[number as usize], &self.variables);
        let value =
            |literal: Literal| variables[literal as usize / 2].value.map(|is| is == literal);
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
        let mut negated: Vec<Literal> = clause.iter().map(|literal| literal ^ 1).collect();
        if value(other) == Some(false) {
            return Err(negated);
        }
        negated.swap_remove(0);
        self.assign(other, negated);
        Ok(true)
    }

    /// Learns the clause of the first unique implication point, and jumps back to where it implies
    /// something. False if the conflict depends on no decision.
    fn learn(&mut self, conflict: Conflict) -> bool {
        // The literals that are to blame, by their levels. That of a decision is resolved last.
        let mut blamed: FxHashMap<Literal, u32> = FxHashMap::default();
        let mut top = 0;
        let mut at_top = 0;
        let mut next = conflict;
        let mut place = self.trail.len();
        let point = loop {
            for literal in next {
                let level = self.variable(literal).level;
                at_top += usize::from(
                    level > 0 && blamed.insert(literal, level).is_none() && level == top,
                );
            }
            // A literal is found late, so that its reason may lie in lower levels alone.
            if at_top == 0 {
                let Some(highest) = blamed.values().copied().max() else { return false };
                (top, at_top) =
                    (highest, blamed.values().filter(|level| **level == highest).count());
            }
            let is_blamed = |literal: &Literal| blamed.contains_key(literal);
            place = self.trail[..place].iter().rposition(is_blamed).expect("they are on the trail");
            let literal = self.trail[place];
            blamed.remove(&literal);
            at_top -= 1;
            let is_decision = self.decisions[top as usize - 1] == place;
            if at_top == 0 && (is_decision || !self.variable(literal).reason.is_empty()) {
                break literal;
            }
            next = self.variable(literal).reason.clone();
        };
        let mut reason: Vec<Literal> = blamed.keys().copied().collect();
        reason.sort_unstable_by_key(|literal| std::cmp::Reverse((blamed[literal], *literal)));
        self.backjump(reason.first().map_or(0, |literal| blamed[literal]));
        if let Some(second) = reason.first() {
            for literal in [point, *second] {
                self.watches[literal as usize ^ 1].push(self.clauses.len() as u32);
            }
            self.clauses.push([point].iter().chain(&reason).map(|literal| literal ^ 1).collect());
            self.literals_held += reason.len() + 8;
        }
        self.assign(point ^ 1, reason);
        true
    }

    /// Takes back all literals above a level. The order of the nodes stays: it is still
    /// topological.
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
