//! The saturated search of all runs within the bounds of a question.

use quorate_kernel::Process;

use super::Result;
use super::antichain::Search;
use super::counterexample::local_path;
use super::items::ItemSet;
use super::limits::Work;
use super::local_graph::{LocalGraph, Node, bits};
use crate::network::model::step::Step;
use crate::network::model::transition::InitialState;

struct Root {
    state: InitialState,
    nodes: Vec<Vec<u32>>,
    traitors: u64,
}

pub(super) struct BoundedSearch<'q> {
    pub(super) search: Search<LocalGraph<'q>>,
    roots: Vec<Root>,
}

impl<'q> BoundedSearch<'q> {
    pub(super) fn new(graph: LocalGraph<'q>) -> Self {
        Self { search: Search::new(graph), roots: Vec::new() }
    }

    pub(super) fn graph(&mut self) -> &mut LocalGraph<'q> {
        &mut self.search.closures.graph
    }

    /// Returns a search that is not widened, of the runs that add only the items of a state.
    pub(super) fn within(self, state: u32) -> Self {
        let mut exact = Self::new(self.search.closures.graph);
        exact.search.explored = self.search.explored;
        exact.search.closures.within = Some(self.search.states[state as usize].items.clone());
        exact
    }

    /// Adds the states after the first boots.
    pub(super) fn start(&mut self) -> Result<()> {
        for (config, initial) in (0..).zip(&self.graph().interner.question.initial_configs) {
            for (state, branches) in self.graph().interner.roots_of(config) {
                let graph = self.graph();
                let (mut nodes, mut items) = (Vec::new(), ItemSet::default());
                for (who, branch) in (0..).map(Process).zip(branches) {
                    let boots = graph.interner.first_boot(who, config);
                    let range = graph.interner.table.append(None, boots);
                    let boot = graph.interner.table.get(range)[branch];
                    let (node, added) = graph.outcome(Node { state: boot.next, summary: 0 }, boot);
                    nodes.push(vec![graph.intern(node)]);
                    added.into_iter().for_each(|item| items.insert(item));
                    graph.work.spend(2 * Work::CALL)?;
                }
                let left = graph.budget;
                self.search.add_root(self.roots.len() as u32, &nodes, items, left)?;
                self.roots.push(Root { state, nodes, traitors: bits(&initial.traitors) });
            }
        }
        Ok(())
    }

    /// Searches on until a state violates some of the `open` requirements, and returns both.
    pub(super) fn next_violation(&mut self, open: u64) -> Result<Option<(u32, u64)>> {
        while let Some(at) = self.search.next_state()? {
            let state = &self.search.states[at as usize];
            let traitors = self.roots[state.root as usize].traitors;
            let violated = self.search.closures.graph.violated(&state.items, traitors, open)?;
            if violated != 0 {
                return Ok(Some((at, violated)));
            }
        }
        Ok(None)
    }

    /// Returns single steps that add all items of a state.
    pub(super) fn steps_to(&mut self, state: u32) -> Result<(InitialState, Vec<Step>)> {
        let moves = self.search.moves_to(state)?;
        let Search { closures, states, .. } = &mut self.search;
        let (state, mut path) = (&states[state as usize], Vec::new());
        let root = &self.roots[state.root as usize];
        for (initial, last) in root.nodes.iter().zip(&state.closures) {
            path.extend(local_path(closures, (initial, *last), &moves, |_| true)?.1);
        }
        path.sort_by_key(|(position, _)| *position);
        let steps = path.into_iter().map(|(_, edge)| closures.graph.steps[edge as usize]);
        let steps = steps.flat_map(|(step, restart)| [step].into_iter().chain(restart));
        Ok((root.state.clone(), steps.collect()))
    }
}
