//! The saturated search of all runs within the bounds of a question.
//!
//! A state of this search has a set of *nodes* (local states) for each process, and the *items*
//! that steps have added: sent messages, and the facts by which requirements are judged. A *root*
//! is a state after the first boots. An *alarm* is a state whose facts violate a requirement. A set
//! of requirements is a `u64`, in which bit k stands for requirement k.

use quorate_kernel::Process;

use super::Result;
use super::antichain::{Alarm, Search, StateId};
use super::counterexample::local_path;
use super::items::ItemSet;
use super::limits::Work;
use super::local_graph::{LocalGraph, Node, bits};
use super::local_steps::NodeId;
use crate::network::model::step::Step;
use crate::network::model::transition::InitialState;

/// What a counterexample needs to know of the root at which it begins.
struct Root {
    state: InitialState,
    /// For each process, a list with its one node.
    nodes: Vec<Vec<NodeId>>,
    /// The Byzantine processes, as bits.
    traitors: u64,
}

pub(super) struct BoundedSearch<'q> {
    pub(super) search: Search<LocalGraph<'q>>,
    /// The field `root` of each state is an index into this list.
    roots: Vec<Root>,
}

impl<'q> BoundedSearch<'q> {
    pub(super) fn new(graph: LocalGraph<'q>) -> Self {
        Self { search: Search::new(graph), roots: Vec::new() }
    }

    pub(super) fn graph(&mut self) -> &mut LocalGraph<'q> {
        &mut self.search.closures.graph
    }

    /// Returns a new search of only those runs that add no other items than a state has. It adds
    /// no runs by widening, so its alarms can be followed step by step. Because it leaves out runs,
    /// it can find a counterexample, but proves nothing.
    pub(super) fn restricted_to_items_of(self, state: StateId) -> Self {
        let items = self.search.states[state as usize].items.clone();

        // The steps of single processes stay the same, so their graph is kept.
        let mut restricted = Self::new(self.search.closures.graph);
        restricted.search.explored = self.search.explored;
        restricted.search.closures.allowed_items = Some(items);
        restricted
    }

    /// Begins the search, and returns the first alarm about the `undecided` requirements.
    pub(super) fn first_alarm(&mut self, undecided: u64) -> Result<Option<Alarm>> {
        assert!(self.roots.is_empty(), "a search begins only once");
        self.add_roots()?;
        self.next_alarm(undecided)
    }

    /// Adds a root for each initial configuration (inputs and traitors), and for each result of the
    /// random choices that the processes make in their first boots.
    fn add_roots(&mut self) -> Result<()> {
        let question = self.graph().interner.question;
        for (config, initial) in (0..).zip(&question.initial_configs) {
            for (state, branches) in self.graph().interner.roots_of(config) {
                let (nodes, items) = self.boot_all(config, &branches)?;
                let budget = self.graph().budget;
                self.search.add_root(self.roots.len() as u32, &nodes, items, budget)?;
                self.roots.push(Root { state, nodes, traitors: bits(&initial.traitors) });
            }
        }
        Ok(())
    }

    /// Boots every process. `branches` has, for each, the index of the outcome that its boot takes.
    /// Returns the node of each process, and the items that all boots add.
    fn boot_all(&mut self, config: u16, branches: &[usize]) -> Result<(Vec<Vec<NodeId>>, ItemSet)> {
        let graph = self.graph();
        let mut nodes = Vec::new();
        let mut items = ItemSet::default();

        for (process, branch) in (0..).map(Process).zip(branches) {
            let boots = graph.interner.first_boot(process, config);
            let range = graph.interner.table.append(None, boots);
            let boot = graph.interner.table.get(range)[*branch];

            // A first boot has no node before it. `outcome` reads only the process, its initial
            // configuration and its empty history there, so the state after the boot will do.
            let (node, added) = graph.outcome(Node { state: boot.next, summary: 0 }, boot);
            nodes.push(vec![graph.intern(node)]);
            items.insert_all(&added);
            graph.work.spend(2 * Work::CALL)?;
        }
        Ok((nodes, items))
    }

    /// Searches on until a state violates some of the `undecided` requirements. Returns `None` if
    /// no state is left, which proves those requirements.
    pub(super) fn next_alarm(&mut self, undecided: u64) -> Result<Option<Alarm>> {
        while let Some(id) = self.search.next_state()? {
            let state = &self.search.states[id as usize];
            let traitors = self.roots[state.root as usize].traitors;
            let graph = &mut self.search.closures.graph;
            let violated = graph.violated(&state.items, traitors, undecided)?;
            if violated != 0 {
                return Ok(Some(Alarm { state: id, violated }));
            }
        }
        Ok(None)
    }

    /// Returns an initial state, and single steps from there that add all items of a state.
    pub(super) fn steps_to(&mut self, state: StateId) -> Result<(InitialState, Vec<Step>)> {
        let moves = self.search.moves_to(state)?;
        let Search { closures, states, .. } = &mut self.search;
        let state = &states[state as usize];
        let root = &self.roots[state.root as usize];

        // Processes affect each other only through items, so each one's path is found alone. Only
        // the items matter for a violation, so a process may end in any node.
        let mut path = Vec::new();
        for (initial_nodes, last_closure) in root.nodes.iter().zip(&state.closures) {
            let (_, edges) = local_path(closures, initial_nodes, *last_closure, &moves, |_| true)?;
            path.extend(edges);
        }

        // In the order of the moves, every message is sent before it is received. The sort is
        // stable, so the steps of one process keep their order.
        path.sort_by_key(|(moves_before, _)| *moves_before);

        let mut steps = Vec::new();
        for (_, edge) in path {
            let (step, restart) = closures.graph.steps[edge as usize];
            steps.push(step);
            steps.extend(restart);
        }
        Ok((root.state.clone(), steps))
    }
}
