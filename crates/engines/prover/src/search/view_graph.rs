//! The hypergraph of the processes' final views, whose edges are sets of views that must decide the
//! same value.
//!
//! The last round is not expanded into executions. Receptions are independent, so if two or more
//! processes must agree, all the views that any of them can have are connected. The views of a sole
//! deciding process are not.

use super::limits::SearchStopped;
use super::state_space::StateSpace;
use super::view_interning::RowInterner;

/// The common prefix of a set of executions that differ only in the last round.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HyperedgeOrigin {
    /// The index of the global state, before the last round, from which these executions continue.
    pub(crate) state: u32,
    /// The index of the adversary's choice for the last round.
    pub(crate) block: u16,
}

/// A hypergraph whose vertices are deciding views and whose edges are sets of views that must
/// agree.
pub(crate) struct ViewGraph {
    /// The final views of the correct processes.
    pub(crate) vertices: RowInterner,
    /// The view ids of all hyperedges (sets of views that must agree), concatenated.
    members: Vec<u32>,
    /// The offset in `members` at which each process's views end in each hyperedge: n offsets per
    /// hyperedge.
    ends: Vec<u32>,
    pub(crate) origins: Vec<HyperedgeOrigin>,
    /// For each hyperedge (a set of views that must agree), the bit mask of the decisions that
    /// validity allows.
    pub(crate) allowed: Vec<u8>,
    n: usize,
}

impl ViewGraph {
    /// Builds the hypergraph of deciding views by expanding the last round.
    pub(crate) fn new(states: &mut StateSpace<'_>) -> Result<Self, SearchStopped> {
        let n = states.adversary.n();
        let mut graph = Self {
            vertices: RowInterner::new(states.names.width(n)),
            members: Vec::new(),
            ends: Vec::new(),
            origins: Vec::new(),
            allowed: Vec::new(),
            n,
        };
        graph.add_last_round(states)?;
        Ok(graph)
    }

    fn add_last_round(&mut self, states: &mut StateSpace<'_>) -> Result<(), SearchStopped> {
        let round = states.layers.len() - 1;
        let mut options: Vec<Vec<u32>> = vec![Vec::new(); self.n];
        for state in 0..states.layers[round].len() as u32 {
            if state.is_multiple_of(16) {
                states.limits().check(states.bytes() + self.bytes())?;
            }
            let (before, situation) = states.state(round, state);
            let before = before.to_vec();
            let unanimous_input = states.situation(situation).unanimous_input;
            let blocks = states.blocks(situation, round as u16 + 1);
            for (number, block) in blocks.iter().enumerate() {
                let mut after = block.next;
                after.unanimous_input = unanimous_input;
                let block = states.with_lies(block, round, &before)?;
                states.intern_views(&block, &before, &mut self.vertices, &mut options)?;
                let origin = HyperedgeOrigin { state, block: number as u16 };
                self.join(&options, origin, states.adversary.allowed(after))?;
            }
        }
        Ok(())
    }

    /// Returns the number of vertices of the view graph: the final views.
    pub(crate) fn vertex_count(&self) -> usize {
        self.vertices.len()
    }

    fn join(
        &mut self,
        options: &[Vec<u32>],
        origin: HyperedgeOrigin,
        allowed: u8,
    ) -> Result<(), SearchStopped> {
        let mut deciding = options.iter().enumerate().filter(|(_, views)| !views.is_empty());
        let (first, second) = (deciding.next(), deciding.next());
        if second.is_some() {
            return self.add(options.iter().map(Vec::as_slice), origin, allowed);
        }
        for (p, views) in first.into_iter() {
            for view in views {
                let one = std::slice::from_ref(view);
                let sets = (0..self.n).map(|q| if q == p { one } else { &[] });
                self.add(sets, origin, allowed)?;
            }
        }
        Ok(())
    }

    fn add<'o>(
        &mut self,
        sets: impl Iterator<Item = &'o [u32]>,
        origin: HyperedgeOrigin,
        allowed: u8,
    ) -> Result<(), SearchStopped> {
        for views in sets {
            self.members.extend_from_slice(views);
            self.ends.push(u32::try_from(self.members.len()).map_err(|_| SearchStopped::Size)?);
        }
        self.origins.push(origin);
        self.allowed.push(allowed);
        Ok(())
    }

    pub(crate) fn processes(&self) -> usize {
        self.n
    }

    /// Returns the number of hyperedges (sets of views that must agree).
    pub(crate) fn len(&self) -> usize {
        self.origins.len()
    }

    /// Returns the total number of views in all hyperedges, counting a view once per hyperedge.
    pub(crate) fn member_count(&self) -> usize {
        self.members.len()
    }

    /// Returns the ids of all views in the hyperedge with index `at`.
    pub(crate) fn set(&self, at: usize) -> &[u32] {
        let start = if at == 0 { 0 } else { self.ends[at * self.n - 1] };
        &self.members[start as usize..self.ends[(at + 1) * self.n - 1] as usize]
    }

    /// Returns the ids of the views of process `p` in the hyperedge with index `at`.
    pub(crate) fn views_of(&self, at: usize, p: usize) -> &[u32] {
        let index = at * self.n + p;
        let start = if index == 0 { 0 } else { self.ends[index - 1] };
        &self.members[start as usize..self.ends[index] as usize]
    }

    pub(crate) fn bytes(&self) -> usize {
        self.vertices.bytes()
            + self.members.capacity() * 4
            + self.ends.capacity() * 4
            + self.origins.capacity() * size_of::<HyperedgeOrigin>()
            + self.allowed.capacity()
    }
}
