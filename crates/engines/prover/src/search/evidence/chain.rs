//! Finds a shortest chain from an execution that must decide 0 to one that must decide 1.

use super::reconstruct_execution::execution;
use crate::certificate::ChainLink;
use crate::search::limits::{ProofSearchLimits, SearchStopped};
use crate::search::state_space::StateSpace;
use crate::search::view_graph::ViewGraph;

const UNSEEN: u32 = u32::MAX;
const START: u32 = u32::MAX - 1;

/// How much of a set of process views (those of a family of executions) the breadth-first search
/// for an indistinguishability chain has expanded.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ViewSetExpansion {
    Unexpanded,
    /// The breadth-first search entered this set of views through a view of the given process, so
    /// it has reached the views of all other processes in the set.
    ExceptOwner(u8),
    Complete,
}

/// A breadth-first search from the executions that must decide 0. From a view of one process, the
/// views of the other processes in the same set are one execution away. Its own other views are two
/// away.
struct ShortestChainSearch<'g> {
    graph: &'g ViewGraph,
    owners: Vec<u8>,
    /// For each view, the view from which the breadth-first search first reached it. `parent_set`
    /// has the set of views that connects the two.
    parent: Vec<u32>,
    parent_set: Vec<u32>,
    queue: Vec<u32>,
    expansion: Vec<ViewSetExpansion>,
    /// For each view, the ids of the view sets (families of executions) that contain it, in
    /// compressed sparse row form with `starts`.
    sets: Vec<u32>,
    starts: Vec<u32>,
}

/// Returns a shortest indistinguishability chain from an execution that must decide 0 to one that
/// must decide 1, if there is one.
pub(crate) fn shortest_chain(
    states: &mut StateSpace<'_>,
    graph: &ViewGraph,
) -> Result<Option<Vec<ChainLink>>, SearchStopped> {
    let limits = states.limits();
    let mut search = ShortestChainSearch::new(graph, states.adversary.n(), limits, states.bytes())?;
    let Some((last, set)) = search.run(limits)? else { return Ok(None) };
    let mut views = vec![last];
    let mut sets = vec![set];
    while search.parent[views[views.len() - 1] as usize] != START {
        let view = views[views.len() - 1] as usize;
        sets.push(search.parent_set[view]);
        views.push(search.parent[view]);
    }
    sets.push(search.parent_set[views[views.len() - 1] as usize]);
    views.reverse();
    sets.reverse();
    // The execution chosen from set k must contain the views on both of its sides.
    let owner = |view: &u32| search.owners[*view as usize];
    let links = sets.iter().enumerate().map(|(at, set)| {
        let sides = [at.checked_sub(1).map(|at| views[at]), views.get(at).copied()];
        let pinned: Vec<(u8, u32)> =
            sides.iter().flatten().map(|view| (owner(view), *view)).collect();
        let execution = execution(states, graph, *set as usize, &pinned)?;
        Ok(ChainLink { execution, same: views.get(at).map(|view| owner(view).into()) })
    });
    links.collect::<Result<Vec<ChainLink>, SearchStopped>>().map(Some)
}

impl<'g> ShortestChainSearch<'g> {
    fn new(
        graph: &'g ViewGraph,
        n: usize,
        limits: ProofSearchLimits,
        bytes_in_use: usize,
    ) -> Result<Self, SearchStopped> {
        let count = graph.vertex_count();
        limits.check(
            bytes_in_use + graph.bytes() + 17 * count + 5 * graph.len() + 4 * graph.member_count(),
        )?;
        let mut starts = vec![0_u32; count + 1];
        let mut owners = vec![0; count];
        for at in 0..graph.len() {
            for p in 0..n {
                for view in graph.views_of(at, p) {
                    starts[*view as usize + 1] += 1;
                    owners[*view as usize] = p as u8;
                }
            }
        }
        for at in 0..count {
            starts[at + 1] += starts[at];
        }
        let mut sets = vec![0; graph.member_count()];
        let mut next = starts.clone();
        for at in 0..graph.len() {
            for view in graph.set(at) {
                sets[next[*view as usize] as usize] = at as u32;
                next[*view as usize] += 1;
            }
        }
        Ok(Self {
            graph,
            owners,
            parent: vec![UNSEEN; count],
            parent_set: vec![UNSEEN; count],
            queue: Vec::new(),
            expansion: vec![ViewSetExpansion::Unexpanded; graph.len()],
            sets,
            starts,
        })
    }

    fn reach(&mut self, view: u32, parent: u32, parent_set: usize) {
        if self.parent[view as usize] == UNSEEN {
            self.parent[view as usize] = parent;
            self.parent_set[view as usize] = parent_set as u32;
            self.queue.push(view);
        }
    }

    /// Runs the breadth-first search for an indistinguishability chain. Returns the chain's last
    /// view, and a set of views that contains it and must decide 1.
    fn run(&mut self, limits: ProofSearchLimits) -> Result<Option<(u32, u32)>, SearchStopped> {
        let graph = self.graph;
        for at in (0..graph.len()).filter(|at| graph.allowed[*at] == 0b01) {
            self.expansion[at] = ViewSetExpansion::Complete;
            graph.set(at).iter().for_each(|view| self.reach(*view, START, at));
        }
        let mut head = 0;
        while let Some(view) = self.queue.get(head).copied() {
            head += 1;
            if head.is_multiple_of(1 << 14) {
                limits.check(0)?;
            }
            let range = self.starts[view as usize]..self.starts[view as usize + 1];
            for position in range {
                let set = self.sets[position as usize];
                if graph.allowed[set as usize] == 0b10 {
                    return Ok(Some((view, set)));
                }
                self.expand(set as usize, view);
            }
        }
        Ok(None)
    }

    fn expand(&mut self, set: usize, view: u32) {
        let (graph, owner) = (self.graph, self.owners[view as usize]);
        let n = graph.processes();
        let reached: Vec<usize> = match self.expansion[set] {
            ViewSetExpansion::Unexpanded => (0..n).filter(|p| *p != usize::from(owner)).collect(),
            ViewSetExpansion::ExceptOwner(first) if first != owner => vec![first.into()],
            _ => return,
        };
        let fresh = self.expansion[set] == ViewSetExpansion::Unexpanded;
        self.expansion[set] =
            if fresh { ViewSetExpansion::ExceptOwner(owner) } else { ViewSetExpansion::Complete };
        for p in reached {
            graph.views_of(set, p).iter().for_each(|other| self.reach(*other, view, set));
        }
    }
}
