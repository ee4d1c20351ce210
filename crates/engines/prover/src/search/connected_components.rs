//! Computes the connected components of the view graph, by union-find, and the decisions allowed in
//! each.

use super::adversary::BOTH_VALUES;
use super::view_graph::ViewGraph;

/// The connected components of the graph of the processes' final views, as a union-find structure.
/// All views in a component must have the same decision.
pub(crate) struct ViewGraphComponents {
    parents: Vec<u32>,
    /// For each root, the bit mask of the decisions allowed in its component.
    allowed: Vec<u8>,
}

impl ViewGraphComponents {
    pub(crate) fn new(graph: &ViewGraph) -> Self {
        let count = graph.vertex_count();
        let mut components =
            Self { parents: (0..count as u32).collect(), allowed: vec![BOTH_VALUES; count] };
        for at in 0..graph.len() {
            let set = graph.set(at);
            let Some(first) = set.first() else { continue };
            for other in &set[1..] {
                components.union_with(*first, *other);
            }
        }
        for at in 0..graph.len() {
            if let Some(first) = graph.set(at).first() {
                let root = components.root(*first);
                components.allowed[root as usize] &= graph.allowed[at];
            }
        }
        components
    }

    /// Returns the representative of a view's component, with path halving.
    fn root(&mut self, mut view: u32) -> u32 {
        while self.parents[view as usize] != view {
            let above = self.parents[self.parents[view as usize] as usize];
            self.parents[view as usize] = above;
            view = above;
        }
        view
    }

    fn union_with(&mut self, a: u32, b: u32) {
        let (a, b) = (self.root(a), self.root(b));
        // The smaller id becomes the root, so parents are always older views.
        let (old, new) = (a.min(b), a.max(b));
        self.parents[new as usize] = old;
    }

    /// Returns the number of components.
    pub(crate) fn count(&self) -> usize {
        self.parents.iter().enumerate().filter(|(at, parent)| *at as u32 == **parent).count()
    }

    /// Returns whether some connected component of the view graph allows no decision, which proves
    /// consensus impossible.
    pub(crate) fn is_impossible(&self) -> bool {
        self.allowed.contains(&0)
    }

    /// Returns, for each final view of a process, the least decision that its connected component
    /// allows.
    pub(crate) fn decisions(&mut self) -> Vec<u8> {
        let views = 0..self.parents.len() as u32;
        let roots: Vec<u32> = views.map(|view| self.root(view)).collect();
        roots.into_iter().map(|root| self.allowed[root as usize].trailing_zeros() as u8).collect()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.parents.capacity() * 4 + self.allowed.capacity()
    }
}
