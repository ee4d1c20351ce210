//! Looks up the states of a search with real ballots in the cuts of a certificate.
//!
//! A cut numbers its ballots by rank, so it stands for one set of states for each choice of as many
//! real ballots. Such a choice is an *instance* of the cut. A real state lies in an instance if
//! that has its items without a ballot, and for each part of each process a state that simulates
//! it.

use std::collections::BTreeSet;
use std::rc::Rc;

use quorate_kernel::any::{AnyProblem, AnyProtocol};
use quorate_kernel::engine::renumbering;
use quorate_kernel::monotone::{History, LocalEvent};
use quorate_kernel::{Footprint, Protocol, Renamed, Snapshot};
use rustc_hash::{FxHashMap, FxHashSet};

use super::reader::Claims;
use super::real_steps::RealSteps;
use super::{Rejection, Result};
use crate::network::model::transition::InternedKind;
use crate::network::protocol::{InternTable, LocalState, ProcessState};
use crate::network::saturation::antichain::Search;
use crate::network::saturation::items::{Item, ItemSet};
use crate::network::saturation::layers::numbering::{by_rank, old, selections, union};
use crate::network::saturation::layers::report::fields_text;
use crate::network::saturation::layers::system::{Datum, System};
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_graph::Node;

/// The most real ballots for which the cuts are instantiated.
const BALLOTS_MAX: usize = 8;

/// A set of instances of cuts, by their numbers.
type Instances = ItemSet;

/// What one part of a process has of its state. A whole process and the copy that a proof has of it
/// for that part have equal views, although the copy's other variables are out of date.
#[derive(Clone, PartialEq, Eq, Hash)]
struct View {
    agent: u16,
    is_up: bool,
    /// A fixed state of the process, into which the variables of the part have been copied.
    variables: Snapshot<AnyProtocol>,
    /// The timers, if they belong to this part.
    timers: Option<BTreeSet<<AnyProtocol as Protocol>::Timer>>,
    /// The inputs and what the monitors keep of the outputs, if those belong to this part.
    observed: Option<(Vec<Item>, Vec<History<AnyProblem>>)>,
}

pub(super) struct Membership<'m, 'q> {
    proof: &'m mut System<'q>,
    search: &'m mut Search<RealSteps<'q>>,
    /// The sorted keys of the real ballots. In a view, they are numbered by their rank.
    ballots: Vec<u64>,
    /// For each process, the state into which variables are copied.
    templates: Vec<Snapshot<AnyProtocol>>,
    views: InternTable<View>,
    view_of_local: FxHashMap<u32, u32>,
    /// For a view, the instances that have it.
    instances_with_view: FxHashMap<u32, Instances>,
    /// For an item of the proof, the instances that have it.
    instances_with_item: FxHashMap<u32, Instances>,
    all_instances: Instances,
    /// For a view, the views that simulate it.
    simulated_by: FxHashMap<u32, Vec<u32>>,
    /// For a real node and the inputs of its process, the instances in which it can lie.
    options: FxHashMap<(u32, Vec<u32>), Rc<Instances>>,
}

impl<'m, 'q> Membership<'m, 'q> {
    /// Instantiates the cuts and the `replacements` for the ballots of a finished search.
    pub(super) fn new(
        proof: &'m mut System<'q>,
        search: &'m mut Search<RealSteps<'q>>,
        claims: &Claims,
        replacements: &[(u32, u32)],
    ) -> Result<Self> {
        let ballots = search.closures.graph.ballots();
        if ballots.len() > BALLOTS_MAX {
            return Err(crate::StopReason::Time.into());
        }

        let mut templates = Vec::new();
        for process in 0..proof.processes() {
            let start = proof.start(process);
            let boots = proof.transitions(start, None)?;
            let booted = boots.iter().find_map(|boot| proof.snapshot(boot.next));
            templates
                .push(booted.ok_or_else(|| Rejection::Invalid("a process never boots".into()))?);
        }

        let mut membership = Self {
            proof,
            search,
            ballots,
            templates,
            views: InternTable::default(),
            view_of_local: FxHashMap::default(),
            instances_with_view: FxHashMap::default(),
            instances_with_item: FxHashMap::default(),
            all_instances: Instances::default(),
            simulated_by: FxHashMap::default(),
            options: FxHashMap::default(),
        };
        membership.add_cuts(claims)?;
        for &(state, simulator) in replacements {
            for views in membership.instantiate(&[state, simulator])? {
                membership.simulated_by.entry(views[0]).or_default().push(views[1]);
            }
        }
        Ok(membership)
    }

    fn add_cuts(&mut self, claims: &Claims) -> Result<()> {
        let mut instance = 0;
        for (sets, items) in &claims.cuts {
            let locals = Vec::from_iter(sets.iter().flatten().copied());
            for views in self.instantiate(&locals)? {
                for view in views {
                    self.instances_with_view.entry(view).or_default().insert(instance);
                }
                for item in items {
                    self.instances_with_item.entry(*item).or_default().insert(instance);
                }
                self.all_instances.insert(instance);
                instance += 1;
            }
        }
        Ok(())
    }

    /// Returns the views of some local states of the proof, for each choice of real ballots in the
    /// order of theirs.
    fn instantiate(&mut self, locals: &[u32]) -> Result<Vec<Vec<u32>>> {
        let held = union(locals.iter().map(|local| self.proof.local_ballots(*local)));
        let ranks = Vec::from_iter((0..self.ballots.len()).map(old));
        let mut all = Vec::new();
        for chosen in selections(held.len(), &ranks) {
            self.search.closures.graph.graph.work.spend(Work::STATE * locals.len() as u64)?;
            let number = |ballot: u64| chosen[held.partition_point(|other| *other < ballot)];
            let mut views = Vec::new();
            for local in locals {
                let local = self.proof.renumber(Datum::Local(*local), number);
                views.push(self.view_of_local(local));
            }
            all.push(views);
        }
        Ok(all)
    }

    fn view_of_local(&mut self, id: u32) -> u32 {
        if let Some(known) = self.view_of_local.get(&id) {
            return *known;
        }
        let (proof, local) = (&*self.proof, self.proof.local(id));
        let inputs =
            proof.graph.items.of(local.inputs).iter().map(|item| proof.item(*item).clone());
        let histories = &proof.graph.facts.summaries[proof.summary(id) as usize];
        let view = self.view(local.agent, proof.local_state(id), inputs.collect(), histories);

        let view = self.views.insert_full(view).0 as u32;
        self.search.closures.graph.graph.work.done += 2 * Work::CALL;
        self.view_of_local.insert(id, view);
        view
    }

    fn view(
        &self,
        agent: u16,
        local_state: &LocalState<AnyProtocol>,
        mut inputs: Vec<Item>,
        histories: &[History<AnyProblem>],
    ) -> View {
        let template = &self.templates[local_state.process.index()];
        let up = match &local_state.state {
            ProcessState::Up(up) => Some(up),
            _ => None,
        };
        let whole = (
            up.map_or(&template.0, |up| &up.state).clone(),
            local_state.state.durable().map_or(&template.1, |durable| &durable.stable).clone(),
        );

        // A process that is not divided has one part with all variables.
        let blueprint = &self.proof.blueprint;
        let parts = blueprint.parts.as_ref().filter(|parts| parts.count() > 1);
        let part = usize::from(agent / self.proof.processes());
        let mask = parts.map_or(u64::MAX, |parts| parts.variables()[part]);
        let variables = if parts.is_some() {
            let mut variables = template.clone();
            AnyProtocol::copy_variables(blueprint.question.config, mask, &whole, &mut variables);
            variables
        } else {
            whole
        };

        inputs.sort_by_key(|item| if let Item::Input { index, .. } = item { *index } else { 0 });
        View {
            agent,
            is_up: up.is_some(),
            variables,
            timers: up.filter(|_| mask & Footprint::TIMERS != 0).map(|up| (*up.timers).clone()),
            observed: (mask & Footprint::OBSERVATIONS != 0).then(|| (inputs, histories.to_vec())),
        }
    }

    /// Returns the instances in which a real node can lie, if its process has got these inputs.
    fn options_of(&mut self, node: u32, inputs: &[u32]) -> Result<Rc<Instances>> {
        if let Some(known) = self.options.get(&(node, inputs.to_vec())) {
            return Ok(Rc::clone(known));
        }

        let graph = &mut self.search.closures.graph.graph;
        graph.work.spend(4 * Work::CALL)?;
        let rank = by_rank(&self.ballots);
        let by = renumbering(self.ballots.iter().map(|ballot| (*ballot, rank(*ballot))).collect());
        let Node { state, summary } = graph.nodes[node as usize];
        let state = graph.interner.map_rounds(InternedKind::LocalState, state, &by);
        let local_state = graph.interner.local_states[state as usize].clone();
        let mut histories = graph.facts.summaries[summary as usize].clone();
        for event in histories.iter_mut().flatten() {
            if let LocalEvent::Output(output) = event {
                output.rename(&by);
            }
        }
        let items =
            Vec::from_iter(inputs.iter().map(|item| graph.items.all[*item as usize].clone()));

        let mut options = self.all_instances.clone();
        let agents = local_state.process.0..self.proof.agents();
        for agent in agents.step_by(self.proof.processes().into()) {
            let view = self.view(agent, &local_state, items.clone(), &histories);
            options = options.intersection(&self.instances_simulating(&view));
        }
        let options = Rc::new(options);
        self.options.insert((node, inputs.to_vec()), Rc::clone(&options));
        Ok(options)
    }

    /// Returns the instances that have a view, or another that simulates it in any number of steps.
    fn instances_simulating(&self, view: &View) -> Instances {
        let mut open = Vec::from_iter(self.views.get_index_of(view).map(|id| id as u32));
        let mut seen = FxHashSet::from_iter(open.iter().copied());
        let mut instances = Instances::default();
        while let Some(view) = open.pop() {
            if let Some(more) = self.instances_with_view.get(&view) {
                instances.extend(more);
            }
            for &other in self.simulated_by.get(&view).into_iter().flatten() {
                if seen.insert(other) {
                    open.push(other);
                }
            }
        }
        instances
    }

    /// Checks that every combination of local states in every state of the search lies in a cut.
    pub(super) fn check_all(&mut self) -> Result<()> {
        let mut checked = FxHashSet::default();
        for at in 0..self.search.states.len() {
            // A dropped state is contained in another one, with at least its items.
            let state = &self.search.states[at];
            if state.is_dropped {
                continue;
            }

            let (closures, steps) = (&self.search.closures.all, &self.search.closures.graph);
            let sets = Vec::from_iter(state.closures.iter().map(|id| closures[*id as usize].nodes));
            let inputs = state.items.intersection(&steps.graph.items.inputs);
            let lasting = Vec::from_iter(state.items.iter().filter(|item| steps.is_lasting(*item)));
            if checked.insert((sets.clone(), inputs.clone(), lasting.clone())) {
                self.check_state(&sets, &inputs, &lasting)?;
            }
        }
        Ok(())
    }

    fn check_state(&mut self, sets: &[u32], inputs: &ItemSet, lasting: &[u32]) -> Result<()> {
        // Each entry has the instances in which some nodes of the first processes lie together, and
        // one example of such nodes.
        let mut prefixes = FxHashMap::from_iter([(self.instances_with(lasting), Vec::new())]);
        for (process, set) in (0..).zip(sets) {
            let items = &self.search.closures.graph.graph.items;
            let is_own = |item: &u32| match items.all[*item as usize] {
                Item::Input { who, .. } => who == process,
                _ => false,
            };
            let own_inputs = Vec::from_iter(inputs.iter().filter(is_own));

            let mut different = FxHashMap::default();
            for node in self.search.closures.node_sets[*set as usize].clone() {
                different.entry(self.options_of(node, &own_inputs)?).or_insert(node);
            }

            let words = self.all_instances.words() as u64;
            let cost = (Work::STATE / 4 + words / 4) * (prefixes.len() * different.len()) as u64;
            self.search.closures.graph.graph.work.spend(cost)?;
            let mut longer = FxHashMap::default();
            for (instances, nodes) in &prefixes {
                for (options, node) in &different {
                    let example = || [&nodes[..], &[*node]].concat();
                    longer.entry(instances.intersection(options)).or_insert_with(example);
                }
            }
            prefixes = longer;
        }

        match prefixes.get(&Instances::default()) {
            Some(nodes) => Err(self.missing(nodes)),
            None => Ok(()),
        }
    }

    /// Returns the instances that have all of these real items.
    fn instances_with(&mut self, lasting: &[u32]) -> Instances {
        let real = &self.search.closures.graph.graph;
        let mut instances = self.all_instances.clone();
        for id in lasting {
            let mut item = real.items.all[*id as usize].clone();
            if let Item::Message { event, .. } = &mut item {
                let message = real.interner.events[*event as usize].clone();
                *event = self.proof.graph.interner.intern_event(message);
            }
            let having = self.instances_with_item.get(&self.proof.graph.items.intern(item));
            instances = having.map(|having| instances.intersection(having)).unwrap_or_default();
        }
        instances
    }

    fn missing(&self, nodes: &[u32]) -> Rejection {
        let graph = &self.search.closures.graph.graph;
        let mut texts = Vec::new();
        for node in nodes {
            let LocalState { process, state, .. } = graph.local_state(graph.nodes[*node as usize]);
            let fields = match state {
                ProcessState::Up(up) => fields_text(&(up.state.clone(), up.durable.stable.clone())),
                _ => "down".into(),
            };
            texts.push(format!("{process} {fields}"));
        }
        let state = quorate_kernel::substitute_names(&texts.join("; "), &|value| value.to_string());
        Rejection::Invalid(format!(
            "a run with real ballots reaches a state that no cut has: {state}"
        ))
    }
}
