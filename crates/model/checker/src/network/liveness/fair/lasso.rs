//! A shortest way into a fair component, and a fair loop in it that shows a violation.

use std::collections::{BTreeSet, VecDeque};

use rustc_hash::FxHashMap;

use super::{Circles, Edge, Lasso, Portrait};

impl Circles<'_, '_> {
    /// A loop through the first moment of a component at which one of some processes waits: in a
    /// state, or else between the outputs of a step. `None` if there is no such moment.
    fn first_loop(&mut self, states: &[u32], requirement: usize, who: u64) -> Option<Vec<Edge>> {
        let mut waits = |at: &u32| self.waiting(requirement, *at, None).witnesses & who != 0;
        if let Some(base) = states.iter().copied().filter(|at| waits(at)).min() {
            return Some(self.path(base, |edge| edge.to == base));
        }
        let first = states.iter().find_map(|at| {
            self.edges(*at)
                .into_iter()
                .find(|edge| self.waiting(requirement, *at, Some(edge.step)).witnesses & who != 0)
        })?;
        let back =
            (first.to != first.from).then(|| self.path(first.to, |edge| edge.to == first.from));
        Some([first].into_iter().chain(back.into_iter().flatten()).collect())
    }

    /// A fair run that stays in a fair component, and in which one of the processes `who` waits
    /// again and again; `None` if none of them waits in the component.
    pub(super) fn lasso(&mut self, states: &[u32], requirement: usize, who: u64) -> Option<Lasso> {
        let mut edges = self.first_loop(states, requirement, who)?;
        let base = edges.first()?.from;
        loop {
            let mut portrait = Portrait::default();
            for edge in &edges {
                self.add_state(&mut portrait, edge.from);
                self.add_step(&mut portrait, *edge);
            }
            let Some(token) = portrait.neglected(self.fairness).first().copied() else { break };
            let lasts = portrait.lasting.iter().flatten().any(|one| *one == token);
            let mut free = BTreeSet::new();
            for at in states.iter().filter(|_| lasts) {
                if !self.tokens(*at).contains(&token) {
                    free.insert(*at);
                }
            }
            let takes = |this: &mut Self, edge: &Edge| {
                let mut one = Portrait::default();
                this.add_step(&mut one, *edge);
                let renews = lasts && one.renewed.contains(&token);
                one.taken.contains(&token) || renews || free.contains(&edge.to)
            };
            let detour = self.path_by(base, takes);
            let Some(last) = detour.last().copied() else { break };
            edges.extend(detour);
            if last.to != base {
                edges.extend(self.path(last.to, |edge| edge.to == base));
            }
        }
        let (root, stem) = self.graph.steps_to(self.expander, base);
        let circle = edges.into_iter().map(|edge| (edge.to, edge.step)).collect();
        Some(Lasso { root, stem, circle })
    }

    fn path(&mut self, from: u32, goal: impl Fn(&Edge) -> bool) -> Vec<Edge> {
        self.path_by(from, |_, edge| goal(edge))
    }

    /// A shortest way within a component, of one step at least, whose last step is as wanted.
    fn path_by(&mut self, from: u32, goal: impl Fn(&mut Self, &Edge) -> bool) -> Vec<Edge> {
        let mut into: FxHashMap<u32, Edge> = FxHashMap::default();
        let mut queue = VecDeque::from([from]);
        while let Some(at) = queue.pop_front() {
            for edge in self.edges(at) {
                if goal(self, &edge) {
                    let mut way = vec![edge];
                    while way[way.len() - 1].from != from {
                        way.push(into[&way[way.len() - 1].from]);
                    }
                    way.reverse();
                    return way;
                }
                if edge.to != from && !into.contains_key(&edge.to) {
                    into.insert(edge.to, edge);
                    queue.push_back(edge.to);
                }
            }
        }
        Vec::new()
    }
}
