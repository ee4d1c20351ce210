//! Looks up the states of a search with real ballots in the cuts of a certificate.
//!
//! A *cut* is a set of the states between two ballots, with a set of local states for each *agent*
//! (one independent *part* of one process). A run may stop anywhere, so if the proof is right,
//! every real state lies in a cut. This check can only refuse a certificate, and never stands in
//! for one of the others.
//!
//! A cut numbers its ballots by rank, so it stands for one set of states for each choice of as many
//! real ballots. Such a choice is an *instance* of the cut. A real state lies in an instance if
//! that has its *lasting* items (the messages and facts without a ballot), and for each part of
//! each process a state that simulates it.
//!
//! The real search has whole processes, whose local states it calls *nodes*. The proof has a copy
//! of the process for each part, whose states it calls `local`. The two are compared by their
//! [`View`]s.

use std::rc::Rc;

use quorate_kernel::any::{AnyProblem, AnyProtocol};
use quorate_kernel::engine::renumbering;
use quorate_kernel::monotone::History;
use quorate_kernel::substitute_names;
use rustc_hash::{FxHashMap, FxHashSet};

use super::reader::Claims;
use super::real_steps::RealSteps;
use super::{Result, refuse};
use crate::StopReason;
use crate::network::model::transition::InternedKind;
use crate::network::protocol::{InternTable, LocalState, ProcessState};
use crate::network::saturation::antichain::Search;
use crate::network::saturation::closure::NodeSetId;
use crate::network::saturation::items::{Item, ItemId, ItemSet};
use crate::network::saturation::layers::division::INPUTS;
use crate::network::saturation::layers::numbering::{by_rank, old, rank_of, selections, union};
use crate::network::saturation::layers::process::set_variables;
use crate::network::saturation::layers::report::fields_text;
use crate::network::saturation::layers::system::{Datum, LocalId, System, rename_history};
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_graph::{LocalGraph, Node};
use crate::network::saturation::local_steps::NodeId;

/// The most real ballots for which the cuts are instantiated. The number of instances is
/// exponential in it.
const REAL_BALLOTS_MAX: usize = 8;

/// A set of instances of cuts, by their numbers.
type Instances = ItemSet;

/// An index into [`Membership::views`].
type ViewId = u32;

/// What one part of a process has of its state. A whole process and the copy that a proof has of it
/// for that part have equal views, although the copy's other variables are out of date.
#[derive(Clone, PartialEq, Eq, Hash)]
struct View {
    agent: u16,
    /// The variables and timers that the agent keeps between two ballots, without its hints, of
    /// which it has only a lower bound. It is `None` for a replayed agent, which keeps none.
    kept: Option<ProcessState<AnyProtocol>>,
    /// The inputs, and what the monitors keep of the outputs, as far as they belong to this part.
    inputs: Vec<Item>,
    histories: Vec<History<AnyProblem>>,
}

pub(super) struct Membership<'m, 'q> {
    /// The system in which the certificate's states were made.
    proof: &'m mut System<'q>,
    /// The finished search with real ballots.
    search: &'m mut Search<RealSteps<'q>>,
    /// The sorted keys of the real ballots. In a view, they are numbered by their rank.
    ballots: Vec<u64>,
    /// The views of the proof's local states.
    views: InternTable<View>,
    view_of_local: FxHashMap<LocalId, ViewId>,
    /// For a view, the instances that have it.
    instances_with_view: FxHashMap<ViewId, Instances>,
    /// For an item of the proof, the instances that have it.
    instances_with_item: FxHashMap<ItemId, Instances>,
    all_instances: Instances,
    /// For a view, the views that have been shown to simulate it.
    simulated_by: FxHashMap<ViewId, Vec<ViewId>>,
    /// For a real node and the inputs of its process, the instances in which it can lie.
    instances_with_node: FxHashMap<(NodeId, Vec<ItemId>), Rc<Instances>>,
}

impl<'m, 'q> Membership<'m, 'q> {
    /// Instantiates the cuts and the `replacements` for the ballots of a finished search. Each
    /// replacement is a local state, and another that simulates it.
    pub(super) fn new(
        proof: &'m mut System<'q>,
        search: &'m mut Search<RealSteps<'q>>,
        claims: &Claims,
        replacements: &[(LocalId, LocalId)],
    ) -> Result<Self> {
        // This counts as running out of work, so the search before this one is reported.
        let ballots = search.closures.graph.ballots();
        if ballots.len() > REAL_BALLOTS_MAX {
            return Err(StopReason::Time.into());
        }

        let mut membership = Self {
            proof,
            search,
            ballots,
            views: InternTable::default(),
            view_of_local: FxHashMap::default(),
            instances_with_view: FxHashMap::default(),
            instances_with_item: FxHashMap::default(),
            all_instances: Instances::default(),
            simulated_by: FxHashMap::default(),
            instances_with_node: FxHashMap::default(),
        };
        membership.add_cuts(claims)?;
        for &(replaced, simulator) in replacements {
            for views in membership.instantiate(&[replaced, simulator])? {
                membership.simulated_by.entry(views[0]).or_default().push(views[1]);
            }
        }
        Ok(membership)
    }

    /// Returns the graph of the real search, which has its nodes and items.
    fn real(&self) -> &LocalGraph<'q> {
        &self.search.closures.graph.unbounded
    }

    /// Returns the counter of the real search. The lookups share its limit.
    fn work(&mut self) -> &mut Work<'q> {
        &mut self.search.closures.graph.unbounded.work
    }

    /// Numbers the instances of all cuts, and lists each under its views and its items.
    fn add_cuts(&mut self, claims: &Claims) -> Result<()> {
        let mut instance = 0;
        for cut in &claims.cuts {
            // A view names its agent, so the sets of all agents can go into one list.
            let locals = Vec::from_iter(cut.sets.iter().flatten().copied());
            for views in self.instantiate(&locals)? {
                for view in views {
                    self.instances_with_view.entry(view).or_default().insert(instance);
                }
                for item in &cut.items {
                    self.instances_with_item.entry(*item).or_default().insert(instance);
                }
                self.all_instances.insert(instance);
                instance += 1;
            }
        }
        Ok(())
    }

    /// Returns the views of some local states of the proof, for each way to replace their ballots
    /// by real ones in the same order. There is none if they hold more ballots than the search has.
    fn instantiate(&mut self, locals: &[LocalId]) -> Result<Vec<Vec<ViewId>>> {
        let held = union(locals.iter().map(|local| self.proof.local_ballots(*local)));
        let real_ranks = Vec::from_iter((0..self.ballots.len()).map(old));

        let mut instances = Vec::new();
        for selected in selections(held.len(), &real_ranks) {
            self.work().spend(Work::STATE * locals.len() as u64)?;

            let new_number = |ballot: u64| selected[rank_of(ballot, &held)];
            let mut views = Vec::new();
            for local in locals {
                let renumbered = self.proof.renumber(Datum::Local(*local), new_number);
                views.push(self.view_of_local(renumbered));
            }
            instances.push(views);
        }
        Ok(instances)
    }

    /// Returns the view that a local state of the proof has for its agent.
    fn view_of_local(&mut self, id: LocalId) -> ViewId {
        if let Some(known) = self.view_of_local.get(&id) {
            return *known;
        }

        let proof = &*self.proof;
        let local = proof.local(id);
        let inputs = proof.graph.items.of(local.inputs).iter();
        let inputs = inputs.map(|input| proof.item(*input).clone()).collect();
        let histories = &proof.graph.facts.summaries[proof.summary(id) as usize];
        let view = self.view(local.agent, proof.local_state(id), inputs, histories);

        let view_id = self.views.insert_full(view).0 as ViewId;
        self.work().done += 2 * Work::CALL;
        self.view_of_local.insert(id, view_id);
        view_id
    }

    /// Returns what an agent has of a process with this state, these inputs, and these summaries of
    /// its outputs. Everything is a plain value, because the two sides have different ids.
    fn view(
        &self,
        agent: u16,
        local_state: &LocalState<AnyProtocol>,
        mut inputs: Vec<Item>,
        histories: &[History<AnyProblem>],
    ) -> View {
        let proof = &*self.proof;
        let process = local_state.process;
        let mut projected = proof.projected(agent, local_state, |_| false);
        if proof.is_loose() {
            let hints = proof.division().of(process).hints;
            let template = &proof.templates[process.index()];
            let variables = proof.with_variables(proof.variables_of(&projected), hints, template);
            set_variables(&mut projected, variables);
        }

        // The real search tells a first boot from a restart, and a proof does not.
        if let ProcessState::Up(up) = &mut projected.state {
            up.never_crashed = false;
        }
        let kept = (!proof.is_replayed(agent)).then_some(projected.state);

        inputs.sort_by_key(Item::input_index);
        if proof.owned_by(agent) & INPUTS == 0 {
            inputs.clear();
        }
        let division = proof.blueprint.division.as_ref();
        let has_summary = division.is_none_or(|division| division.has_summary(proof.agent(agent)));
        let histories = if has_summary { histories.to_vec() } else { Vec::new() };
        View { agent, kept, inputs, histories }
    }

    /// Returns the instances in which a real node can lie, if its process has got these inputs.
    /// Such an instance simulates every part of the process.
    fn instances_with_node(&mut self, node: NodeId, inputs: &[ItemId]) -> Result<Rc<Instances>> {
        let key = (node, inputs.to_vec());
        if let Some(known) = self.instances_with_node.get(&key) {
            return Ok(Rc::clone(known));
        }

        self.work().spend(4 * Work::CALL)?;
        let (local_state, histories) = self.ranked_node(node);
        let items = &self.real().items.table;
        let inputs = Vec::from_iter(inputs.iter().map(|input| items[*input as usize].clone()));

        let mut instances = self.all_instances.clone();
        for agent in self.proof.agents_of(local_state.process) {
            let view = self.view(agent, &local_state, inputs.clone(), &histories);
            instances = instances.intersection(&self.instances_simulating(&view));
        }

        let instances = Rc::new(instances);
        self.instances_with_node.insert(key, Rc::clone(&instances));
        Ok(instances)
    }

    /// Returns the state of a real node and the summaries of its outputs, with each ballot numbered
    /// by its rank among all real ballots, as in the views of the instances.
    fn ranked_node(&mut self, node: NodeId) -> (LocalState<AnyProtocol>, Vec<History<AnyProblem>>) {
        let rank = by_rank(&self.ballots);
        let pairs = self.ballots.iter().map(|ballot| (*ballot, rank(*ballot)));
        let renaming = renumbering(pairs.collect());

        let real = &mut self.search.closures.graph.unbounded;
        let Node { state, summary } = real.nodes[node as usize];
        let state = real.interner.map_rounds(InternedKind::LocalState, state, &renaming);

        let mut histories = real.facts.summaries[summary as usize].clone();
        for history in &mut histories {
            rename_history(history, &renaming);
        }
        (real.interner.local_states[state as usize].clone(), histories)
    }

    /// Returns the instances that have a view, or another view that simulates it. Simulation is
    /// transitive, so chains of replacements are followed.
    fn instances_simulating(&self, view: &View) -> Instances {
        let mut instances = Instances::default();

        // A view that the proof does not have at all is in no instance.
        let Some(first) = self.views.get_index_of(view) else { return instances };
        let mut unvisited = vec![first as ViewId];
        let mut seen = FxHashSet::from_iter([first as ViewId]);

        while let Some(view) = unvisited.pop() {
            if let Some(with_view) = self.instances_with_view.get(&view) {
                instances.extend(with_view);
            }
            let Some(simulators) = self.simulated_by.get(&view) else { continue };
            for &simulator in simulators {
                if seen.insert(simulator) {
                    unvisited.push(simulator);
                }
            }
        }
        instances
    }

    /// Checks that every combination of nodes in every state of the real search lies in a cut.
    pub(super) fn check_all(&mut self) -> Result<()> {
        let mut checked = FxHashSet::default();
        for index in 0..self.search.states.len() {
            // A dropped state is contained in another one, with at least its nodes and items.
            let state = &self.search.states[index];
            if state.is_dropped {
                continue;
            }

            let closures = &self.search.closures;
            let sets = state.closures.iter().map(|id| closures.list[*id as usize].nodes);
            let sets = Vec::from_iter(sets);
            let inputs = state.items.intersection(&self.real().items.inputs);
            let lasting = state.items.iter().filter(|item| closures.graph.is_lasting(*item));
            let lasting = Vec::from_iter(lasting);

            // A cut has no item with a ballot, so states that differ only in those are alike here.
            if checked.insert((sets.clone(), inputs.clone(), lasting.clone())) {
                self.check_state(&sets, &inputs, &lasting)?;
            }
        }
        Ok(())
    }

    /// Checks that each choice of one node from the set of every process lies in some instance that
    /// has the `lasting` items.
    ///
    /// The choices are too many to list. But all that matters about the nodes of the first
    /// processes is the set of instances in which they lie together, and there are few such sets.
    fn check_state(
        &mut self,
        sets: &[NodeSetId],
        inputs: &ItemSet,
        lasting: &[ItemId],
    ) -> Result<()> {
        // Each entry is such a set of instances, with one example of nodes that give it.
        let mut prefixes = FxHashMap::from_iter([(self.instances_with_items(lasting), Vec::new())]);
        for (process, set) in (0..).zip(sets) {
            let items = &self.real().items.table;
            let is_of_process = |input: &ItemId| match items[*input as usize] {
                Item::Input { who, .. } => who == process,
                _ => false,
            };
            let inputs_of_process = Vec::from_iter(inputs.iter().filter(is_of_process));

            // Of the nodes that lie in the same instances, one stands for all.
            let mut classes = FxHashMap::default();
            for node in self.search.closures.node_sets[*set as usize].clone() {
                classes.entry(self.instances_with_node(node, &inputs_of_process)?).or_insert(node);
            }

            let work_per_intersection = Work::STATE / 4 + self.all_instances.words() as u64 / 4;
            self.work().spend(work_per_intersection * (prefixes.len() * classes.len()) as u64)?;

            let mut longer_prefixes = FxHashMap::default();
            for (with_prefix, prefix) in &prefixes {
                for (with_node, node) in &classes {
                    let example = || [&prefix[..], &[*node]].concat();
                    longer_prefixes
                        .entry(with_prefix.intersection(with_node))
                        .or_insert_with(example);
                }
            }
            prefixes = longer_prefixes;
        }

        if let Some(outside_all_cuts) = prefixes.get(&Instances::default()) {
            let state = self.text_of(outside_all_cuts);
            return refuse(format!(
                "a run with real ballots reaches a state that the certificate lacks: {state}"
            ));
        }
        Ok(())
    }

    /// Returns the instances that have all of these items of the real search.
    fn instances_with_items(&mut self, lasting: &[ItemId]) -> Instances {
        let real = &self.search.closures.graph.unbounded;
        let mut instances = self.all_instances.clone();
        for id in lasting {
            // The proof has other ids for events and items.
            let mut item = real.items.table[*id as usize].clone();
            if let Item::Message { event, .. } = &mut item {
                let delivery = real.interner.events[*event as usize].clone();
                *event = self.proof.graph.interner.intern_event(delivery);
            }
            let item = self.proof.graph.items.intern(item);

            // Such a message can arrive in every state, so no cut lists it.
            if self.proof.unsolicited_receiver(item).is_some() {
                continue;
            }

            instances = match self.instances_with_item.get(&item) {
                Some(with_item) => instances.intersection(with_item),
                None => Instances::default(),
            };
        }
        instances
    }

    /// Returns the text of a real state that has one node for each process.
    fn text_of(&self, nodes: &[NodeId]) -> String {
        let real = self.real();
        let mut texts = Vec::new();
        for node in nodes {
            let LocalState { process, state, .. } = real.local_state(real.nodes[*node as usize]);
            let fields = match state {
                ProcessState::Up(up) => fields_text(&(up.state.clone(), up.durable.stable.clone())),
                _ => "down".into(),
            };
            texts.push(format!("{process} {fields}"));
        }
        substitute_names(&texts.join("; "), &|value| value.to_string())
    }
}
