//! Builds a counterexample lasso: a shortest path into a fair SCC, and a fair cycle in it that
//! shows the violation.

use std::collections::{BTreeSet, VecDeque};

use rustc_hash::FxHashMap;

use super::{Duty, FairCycleFinder, FairnessSummary, Lasso, SccEdge};

impl FairCycleFinder<'_, '_> {
    /// Returns a cycle through the first point of an SCC at which a process in `who` has a pending
    /// liveness obligation, either in a state or between the outputs of a step. Returns `None` if
    /// there is no such point.
    fn witness_cycle(
        &mut self,
        states: &[u32],
        requirement: usize,
        who: u64,
    ) -> Option<Vec<SccEdge>> {
        let mut waits = |at: &u32| self.waiting(requirement, *at, None).waiting & who != 0;
        if let Some(base) = states.iter().copied().filter(|at| waits(at)).min() {
            return Some(self.path(base, |edge| edge.to == base));
        }
        let first = states.iter().find_map(|at| {
            self.edges(*at)
                .into_iter()
                .find(|edge| self.waiting(requirement, *at, Some(edge.step)).waiting & who != 0)
        })?;
        let back =
            (first.to != first.from).then(|| self.path(first.to, |edge| edge.to == first.from));
        Some([first].into_iter().chain(back.into_iter().flatten()).collect())
    }

    /// Returns a fair lasso within a fair SCC in which a process in `who` has a pending liveness
    /// obligation infinitely often, or `None` if none of them has one in the SCC.
    pub(super) fn lasso(&mut self, states: &[u32], requirement: usize, who: u64) -> Option<Lasso> {
        let mut edges = self.witness_cycle(states, requirement, who)?;
        let base = edges.first()?.from;
        loop {
            let mut summary = FairnessSummary::default();
            for edge in &edges {
                self.add_state(&mut summary, edge.from);
                self.add_step(&mut summary, *edge);
            }
            // A token that weak fairness starves may also be renewed or withdrawn.
            let token = summary.starved_tokens().first().copied();
            let Some(duty) = token.map(Duty::Take).or_else(|| summary.unmet().pop_first()) else {
                break;
            };
            let mut is_free =
                |at: &u32| token.is_some_and(|token| !self.tokens(*at).contains(&token));
            let free: BTreeSet<u32> = states.iter().copied().filter(|at| is_free(at)).collect();
            let takes = |this: &mut Self, edge: &SccEdge| {
                let mut one = FairnessSummary::default();
                this.add_step(&mut one, *edge);
                let renews = token.is_some_and(|token| one.renewed.contains(&token));
                one.done.contains(&duty) || renews || free.contains(&edge.to)
            };
            let detour = self.path_by(base, takes);
            let Some(last) = detour.last().copied() else { break };
            edges.extend(detour);
            if last.to != base {
                edges.extend(self.path(last.to, |edge| edge.to == base));
            }
        }
        let (root, stem) = self.graph.steps_to(self.expander, base);
        let cycle = edges.into_iter().map(|edge| (edge.to, edge.step)).collect();
        Some(Lasso { root, stem, cycle })
    }

    fn path(&mut self, from: u32, goal: impl Fn(&SccEdge) -> bool) -> Vec<SccEdge> {
        self.path_by(from, |_, edge| goal(edge))
    }

    /// Returns a shortest non-empty path within the SCC whose last edge satisfies `goal`.
    fn path_by(&mut self, from: u32, goal: impl Fn(&mut Self, &SccEdge) -> bool) -> Vec<SccEdge> {
        let mut incoming: FxHashMap<u32, SccEdge> = FxHashMap::default();
        let mut queue = VecDeque::from([from]);
        while let Some(at) = queue.pop_front() {
            for edge in self.edges(at) {
                if goal(self, &edge) {
                    let mut path = vec![edge];
                    while path[path.len() - 1].from != from {
                        path.push(incoming[&path[path.len() - 1].from]);
                    }
                    path.reverse();
                    return path;
                }
                if edge.to != from && !incoming.contains_key(&edge.to) {
                    incoming.insert(edge.to, edge);
                    queue.push_back(edge.to);
                }
            }
        }
        Vec::new()
    }
}
