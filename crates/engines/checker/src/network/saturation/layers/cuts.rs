//! The search from one ballot to the next. A *cut* is a set of the states between two ballots.
//!
//! The steps of one ballot are a *layer*. From each cut, the saturated search explores one layer.
//! The ballot may end in any state of that layer, so each of those gives cuts in turn. Once no cut
//! is new, every run that is sorted by ballots passes only through states that have been seen, and
//! that proves the requirements for any number of ballots.
//!
//! - An *agent* is a process or an independent part of one. A `local` is one of its states, and a
//!   *node* is a local state together with whether it has entered the current ballot.
//! - A state of a layer has a set of nodes for each agent, and stands for all their combinations.
//!   It also has *items*: sent messages, and the *facts* by which requirements are judged.
//! - The *representative* of a local state takes the same steps in all later ballots.
//! - A forgotten message leaves its *pattern*, which is that message up to the numbers of its
//!   ballots. The *audit* tries all patterns on all states. If it finds that the search has missed
//!   steps, the search is *outdated*, and another must follow.
//!
//! A set of requirements is a `u64`, in which bit k stands for requirement k.

use std::rc::Rc;

use rustc_hash::{FxHashMap, FxHashSet};

use super::invariants::FalseInvariants;
use super::layer::{Knowledge, Layer, Stage, local_of, node_of};
use super::lemmas::Lemmas;
use super::numbering::{Ballots, NOW, by_rank, product, union};
use super::report::{Interruption, Result};
use super::representatives::Representatives;
use super::system::{Datum, LocalId, System};
use crate::network::global_state_encoding::members;
use crate::network::protocol::InternTable;
use crate::network::question::ballots::Reason;
use crate::network::saturation::antichain::{Search, StateId};
use crate::network::saturation::closure::NodeSetId;
use crate::network::saturation::items::{ItemSet, Label};
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_graph::TakenSteps;
use crate::network::saturation::local_steps::{LocalSteps, NodeId};

/// The most layers between two audits.
const AUDIT_INTERVAL: usize = 64;

/// An index into [`Cuts::list`].
type CutId = u32;

/// An index into [`Cuts::sets`].
type LocalSetId = u32;

/// All combinations of some local states of each agent, beside the items without a ballot.
pub(super) struct Cut {
    /// For each agent, a set of local states that all hold the same ballots. The ballots of the
    /// whole cut are numbered together by their rank.
    pub(super) sets: Vec<LocalSetId>,
    pub(super) items: ItemSet,
    /// The state of a layer at whose end the cut was found, and the ballots of that state that it
    /// has kept. It is `None` for the first cut.
    pub(super) parent: Option<(StateId, Ballots)>,
    /// Whether another cut contains it, so that no layer was searched from it.
    pub(super) is_dropped: bool,
}

/// The cuts that have been found.
#[derive(Default)]
pub(super) struct Cuts {
    /// The first cut is the beginning of a run. Its agents have yet to boot, and take other steps
    /// than they do between two ballots, so it is never compared with the others.
    pub(super) list: Vec<Cut>,
    /// Invariant: each list is sorted, and has no duplicates.
    sets: InternTable<Vec<LocalId>>,
    /// For each local state, the cuts after the first that have it.
    containing: FxHashMap<LocalId, Vec<CutId>>,
}

impl Cuts {
    pub(super) fn set(&self, id: LocalSetId) -> &[LocalId] {
        &self.sets[id as usize]
    }

    /// Returns the local states of each agent in a cut.
    fn sets_of(&self, cut: &Cut) -> Vec<&[LocalId]> {
        cut.sets.iter().map(|set| self.set(*set)).collect()
    }

    /// Returns the cuts that a proof consists of: those after the first that are not dropped.
    pub(super) fn between_ballots(&self) -> impl Iterator<Item = &Cut> {
        self.list.iter().skip(1).filter(|cut| !cut.is_dropped)
    }

    fn intern(&mut self, mut locals: Vec<LocalId>) -> LocalSetId {
        locals.sort_unstable();
        locals.dedup();
        self.sets.insert_full(locals).0 as LocalSetId
    }

    /// Returns true if some cut has these items, and for each agent these local states.
    pub(super) fn contain(&self, sets: &[&[LocalId]], items: &ItemSet) -> bool {
        self.candidates(sets).iter().rev().any(|cut| self.cut_contains(*cut, sets, items))
    }

    /// Returns a short list that has every cut with all of these local states. It is the list of
    /// the local state that is in the fewest cuts.
    fn candidates(&self, sets: &[&[LocalId]]) -> &[CutId] {
        let cuts_with = |local: &LocalId| self.containing.get(local).map_or(&[][..], Vec::as_slice);
        let lists = sets.iter().copied().flatten().map(cuts_with);
        lists.min_by_key(|cuts| cuts.len()).unwrap_or_default()
    }

    /// Returns true if a cut has these items and local states. A dropped cut never counts, because
    /// no layer is searched from it: two equal cuts must not be dropped for each other.
    fn cut_contains(&self, id: CutId, sets: &[&[LocalId]], items: &ItemSet) -> bool {
        let cut = &self.list[id as usize];
        if cut.is_dropped || !cut.items.contains(items) {
            return false;
        }
        cut.sets.iter().zip(sets).all(|(present, wanted)| {
            wanted.iter().all(|local| self.set(*present).binary_search(local).is_ok())
        })
    }

    /// Returns true if a cut other than `except` contains `cut`. More local states and more items
    /// disable no step, so the layer from that cut has all that a layer from this one would have.
    fn is_covered(&self, cut: &Cut, except: Option<CutId>, work: &mut Work<'_>) -> bool {
        let sets = self.sets_of(cut);
        let candidates = self.candidates(&sets);
        work.done += Work::STATE + candidates.len() as u64;

        let covers = |id: &CutId| Some(*id) != except && self.cut_contains(*id, &sets, &cut.items);
        candidates.iter().rev().any(covers)
    }

    /// Adds a cut, unless a known one contains it.
    fn add(&mut self, cut: Cut, work: &mut Work<'_>) {
        if self.is_covered(&cut, None, work) {
            return;
        }

        let id = self.list.len() as CutId;
        for set in &cut.sets {
            for local in &self.sets[*set as usize] {
                self.containing.entry(*local).or_default().push(id);
            }
        }
        self.list.push(cut);
    }

    /// Returns a set of local states after the sorted `ballots` have been numbered by their rank.
    fn ranked(&mut self, system: &mut System<'_>, set: LocalSetId, ballots: &[u64]) -> LocalSetId {
        let rank = |local: &LocalId| system.renumber(Datum::Local(*local), by_rank(ballots));
        let locals = self.set(set).iter().map(rank).collect();
        self.intern(locals)
    }
}

/// What has been computed about the ends of layers, so that it is not computed again.
#[derive(Default)]
struct Ends {
    /// The results of [`CutSearch::end_of`], which are indices into `groupings`.
    of_nodes: FxHashMap<NodeSetId, u32>,
    /// Lists of sets of local states. Within one set, all states hold the same ballots.
    groupings: InternTable<Vec<LocalSetId>>,
    /// The groupings of all agents and the lasting items, whose cuts have been added.
    done: FxHashSet<(Vec<u32>, ItemSet)>,
    /// The results of [`Cuts::ranked`].
    ranked: FxHashMap<(LocalSetId, Ballots), LocalSetId>,
}

/// What has been computed about the requirements that read inputs.
#[derive(Default)]
struct InputChoices {
    /// For a set of nodes, an index into `lists`.
    of_nodes: FxHashMap<NodeSetId, u32>,
    /// Each list has the different inputs that one agent may have got.
    lists: InternTable<Vec<Label>>,
    /// The lists of all agents and the facts, whose combinations have been judged.
    judged: FxHashSet<(Vec<u32>, ItemSet)>,
}

/// A state of a layer that violates some requirements.
pub(super) struct Violation {
    pub(super) state: StateId,
    /// Bit k stands for requirement k.
    pub(super) violated: u64,
    /// The local states that violate them, if they are invariants over states.
    pub(super) locals: Vec<LocalId>,
}

/// One attempt to find all cuts.
pub(super) struct CutSearch<'k, 'q> {
    /// The states within layers. All layers share this search, and each cut is one of its roots. So
    /// a state that an earlier layer contains is not explored again.
    pub(super) layers: Search<Layer<'k, 'q>>,
    pub(super) representatives: &'k mut Representatives,
    pub(super) cuts: Cuts,
    /// The stage of the agents in the first cut.
    first_stage: Stage,
    ends: Ends,
    inputs: InputChoices,
}

impl<'k, 'q> CutSearch<'k, 'q> {
    /// Begins a new attempt with all patterns that are known. If `takes_back` is set, the layers
    /// have more runs and fewer states (see [`Layer`]).
    pub(super) fn new(
        knowledge: &'k mut Knowledge<'q>,
        representatives: &'k mut Representatives,
        takes_back: bool,
    ) -> Self {
        // Nothing that was built with fewer patterns is kept, so this attempt is up to date.
        representatives.reset();
        knowledge.is_outdated = false;

        Self {
            layers: Search::new(Layer::new(knowledge, takes_back)),
            representatives,
            cuts: Cuts::default(),
            first_stage: Stage::Initial,
            ends: Ends::default(),
            inputs: InputChoices::default(),
        }
    }

    pub(super) fn knowledge(&mut self) -> &mut Knowledge<'q> {
        self.layers.closures.graph.knowledge
    }

    pub(super) fn system(&mut self) -> &mut System<'q> {
        &mut self.knowledge().system
    }

    /// Searches a layer from each cut, until no cut is new. Returns the first state that
    /// violates requirements, or `None` if the cuts are a proof.
    pub(super) fn run(&mut self) -> Result<Option<Violation>> {
        self.add_first_cut()?;

        let mut handled = 0;
        let mut audited = 0;
        while let Some(cut) = self.cuts.list.get(handled) {
            let id = handled as CutId;
            let work = self.layers.closures.graph.work();

            // The cut that contains this one is not dropped, so it has been searched, or will be
            // unless a yet larger one is.
            if id > 0 && self.cuts.is_covered(cut, Some(id), work) {
                self.cuts.list[handled].is_dropped = true;
            } else if let Some(alarm) = self.search_layer(id)? {
                return Ok(Some(alarm));
            }
            handled += 1;

            if handled.is_power_of_two() {
                self.knowledge().note_tested();
            }

            // An audit visits all that is known, so it is not made after every layer. Only the last
            // one is needed for the proof. The others find out early that the search is outdated.
            let is_last = handled == self.cuts.list.len();
            if is_last || handled.is_power_of_two() || handled % AUDIT_INTERVAL == 0 {
                self.audit()?;
                audited = handled;
            }
        }

        assert_eq!(audited, self.cuts.list.len(), "the last audit comes after the last layer");
        Ok(None)
    }

    /// Tries all known patterns on all known states and representatives. Fails if a step breaks a
    /// condition of the proof, or if the layers so far have missed a step.
    fn audit(&mut self) -> Result<()> {
        let knowledge = &mut *self.layers.closures.graph.knowledge;
        knowledge.audit()?;
        let is_outdated = knowledge.is_outdated || !self.representatives.audit(knowledge)?;

        // The system has kept transitions that lack some values, so it cannot be used again.
        if knowledge.system.stale_since.is_some() {
            return Err(Interruption::NewParts);
        }
        if is_outdated { Err(Interruption::Outdated) } else { Ok(()) }
    }

    /// Adds the cut in which no agent has booted.
    fn add_first_cut(&mut self) -> Result<()> {
        let mut sets = Vec::new();
        for agent in 0..self.system().agent_count() {
            let system = self.system();
            let start = system.start(agent);

            // All processes begin with the same stable storage. If that holds a ballot, such as a
            // first epoch, they all begin in that ballot, and it is the current one.
            let stage = match system.local_ballots(start).len() {
                0 => Stage::Initial,
                1 => Stage::Entered,
                _ => {
                    let reason = Reason::BeginsWithSeveralBallots;
                    return Err(system.obstacle(reason, start, None, None).into());
                }
            };
            let start = system.renumber(Datum::Local(start), |_| NOW);

            self.first_stage = stage;
            sets.push(self.cuts.intern(vec![start]));
        }

        let first = Cut { sets, items: ItemSet::default(), parent: None, is_dropped: false };
        self.cuts.list.push(first);
        Ok(())
    }

    /// Returns the nodes with which each agent begins the layer after a cut.
    pub(super) fn initial_nodes(&self, cut: CutId) -> Vec<Vec<NodeId>> {
        let mut nodes = Vec::new();
        for (agent, set) in (0..).zip(&self.cuts.list[cut as usize].sets) {
            // A replayed agent takes all its steps in every layer, so it needs nothing to enter it.
            let stage = if cut == 0 {
                self.first_stage
            } else if self.layers.closures.graph.knowledge.system.is_replayed(agent) {
                Stage::Entered
            } else {
                Stage::Outside
            };
            nodes.push(self.cuts.set(*set).iter().map(|local| node_of(*local, stage)).collect());
        }
        nodes
    }

    /// Explores the layer after a cut, and adds the cuts in which it can end. Returns the first
    /// state that violates a requirement, if there is one.
    fn search_layer(&mut self, cut: CutId) -> Result<Option<Violation>> {
        let first_state = self.layers.states.len();
        let items = self.cuts.list[cut as usize].items.clone();
        let budget = self.system().graph.budget;
        self.layers.add_root(cut, &self.initial_nodes(cut), items, budget)?;

        while let Some(state) = self.layers.next_state()? {
            let violated = self.violated(state)?;
            if violated != 0 {
                return Ok(Some(Violation { state, violated, locals: Vec::new() }));
            }
            if let Some(FalseInvariants { violated, locals }) = self.false_invariants(state)? {
                return Ok(Some(Violation { state, violated, locals }));
            }
        }

        // The later states have the larger sets, and their cuts often contain those of the earlier
        // ones. So going backwards adds fewer cuts.
        for state in (first_state..self.layers.states.len()).rev() {
            // A dropped state is contained in another one of this layer, which is ended too.
            if !self.layers.states[state].is_dropped {
                self.end_layer(state as StateId)?;
            }
        }
        Ok(None)
    }

    /// Returns the set of nodes that each agent has in a state.
    fn node_sets(&self, state: StateId) -> Vec<NodeSetId> {
        let closures = self.layers.states[state as usize].closures.iter();
        closures.map(|closure| self.layers.closures.list[*closure as usize].nodes).collect()
    }

    /// Judges the invariants over states on all combinations of the nodes of a state.
    fn false_invariants(&mut self, state: StateId) -> Result<Option<FalseInvariants>> {
        if self.system().blueprint.invariants == 0 {
            return Ok(None);
        }

        let mut sets = Vec::new();
        for nodes in self.node_sets(state) {
            let nodes = self.layers.closures.node_sets[nodes as usize].iter();
            sets.push(nodes.map(|node| local_of(*node)).collect());
        }
        let items = self.layers.states[state as usize].items.iter();
        self.layers.closures.graph.knowledge.system.false_invariants(&sets, items)
    }

    /// Returns the requirements that the facts of a state violate.
    fn violated(&mut self, state: StateId) -> Result<u64> {
        let items = &self.layers.states[state as usize].items;
        let system = &mut self.layers.closures.graph.knowledge.system;

        // Inputs are in the local states, and not among the items. So the requirements that read
        // them are judged separately.
        let served = system.blueprint.served;
        let mut reading_inputs = 0;
        let mut their_facts = ItemSet::default();
        for requirement in members(served) {
            let declaration = system.blueprint.question.requirements[requirement].declaration();
            if declaration.is_some_and(|declaration| declaration.witnesses.has_inputs()) {
                reading_inputs |= 1 << requirement;
                their_facts.extend(&items.intersection(&system.graph.items.facts[requirement]));
            }
        }
        let violated = system.violated(items, served & !reading_inputs)?;

        // Each violation is shown by some fact.
        if their_facts.is_empty() {
            return Ok(violated);
        }
        Ok(violated | self.violated_with_inputs(state, their_facts, reading_inputs)?)
    }

    /// Returns those of the `asked` requirements that some facts violate, beside any combination of
    /// the inputs that the agents of a state may have got.
    fn violated_with_inputs(&mut self, state: StateId, facts: ItemSet, asked: u64) -> Result<u64> {
        let node_sets = self.node_sets(state);
        let list_ids = Vec::from_iter(node_sets.into_iter().map(|nodes| self.inputs_of(nodes)));

        // A violation would have ended the search when this combination was first judged.
        if !self.inputs.judged.insert((list_ids.clone(), facts.clone())) {
            return Ok(0);
        }

        let system = &mut self.layers.closures.graph.knowledge.system;
        let lists = Vec::from_iter(list_ids.iter().map(|id| &self.inputs.lists[*id as usize]));
        let mut violated = 0;
        for inputs_of_agents in product::<Label>(&lists) {
            let mut items = facts.clone();
            for inputs in inputs_of_agents {
                items.insert_all(system.graph.items.of(inputs));
            }
            violated |= system.violated(&items, asked)?;
        }
        Ok(violated)
    }

    /// Returns the id of the list of the different inputs that some nodes of one agent have got.
    fn inputs_of(&mut self, nodes: NodeSetId) -> u32 {
        if let Some(known) = self.inputs.of_nodes.get(&nodes) {
            return *known;
        }

        let system = &self.layers.closures.graph.knowledge.system;
        let members = self.layers.closures.node_sets[nodes as usize].iter();
        let mut inputs = Vec::from_iter(members.map(|node| system.local(local_of(*node)).inputs));
        inputs.sort_unstable();
        inputs.dedup();

        let id = self.inputs.lists.insert_full(inputs).0 as u32;
        self.inputs.of_nodes.insert(nodes, id);
        id
    }

    /// Adds the cuts that are left if the ballot ends in a state: forgets the items of the ballot,
    /// replaces each local state by its representative, and numbers the ballots by their rank.
    fn end_layer(&mut self, state: StateId) -> Result<()> {
        let mut grouping_ids = Vec::new();
        for nodes in self.node_sets(state) {
            grouping_ids.push(self.end_of(nodes)?);
        }
        let items = self.lasting_items(state);

        // The cuts depend only on these two, and many states end alike.
        let system = &mut self.layers.closures.graph.knowledge.system;
        system.graph.work.spend(Work::STATE)?;
        if !self.ends.done.insert((grouping_ids.clone(), items.clone())) {
            return Ok(());
        }

        // The rank of a ballot depends on which ballots the other agents hold. So there is one cut
        // for each choice of a group for every agent, and together they have all combinations.
        let Ends { groupings, ranked, .. } = &mut self.ends;
        let choices = Vec::from_iter(grouping_ids.iter().map(|id| &groupings[*id as usize]));
        for groups in product::<LocalSetId>(&choices) {
            let held = groups.iter().map(|group| system.local_ballots(self.cuts.set(*group)[0]));
            let ballots: Ballots = union(held).into();

            let mut sets = Vec::new();
            for group in groups {
                let entry = ranked.entry((group, Rc::clone(&ballots)));
                sets.push(*entry.or_insert_with(|| self.cuts.ranked(system, group, &ballots)));
            }

            let parent = Some((state, ballots));
            let cut = Cut { sets, items: items.clone(), parent, is_dropped: false };
            self.cuts.add(cut, &mut system.graph.work);
        }
        Ok(())
    }

    /// Returns the items of a state that outlast its ballot: the messages and facts that hold none.
    ///
    /// Forgetting the others loses no counterexample. A message of the ballot is late from now on,
    /// and the audit delivers its pattern. The audit also compares a fact of the ballot with those
    /// of later ones. The remaining items, such as the owner, speak of this ballot alone.
    fn lasting_items(&mut self, state: StateId) -> ItemSet {
        let system = &mut self.layers.closures.graph.knowledge.system;
        let mut lasting = ItemSet::default();
        for item in self.layers.states[state as usize].items.iter() {
            if system.item(item).may_last() && !system.has_ballot(item) {
                lasting.insert(item);
            }
        }
        lasting
    }

    /// Replaces some nodes of one agent by their representatives, and groups those by the ballots
    /// that they hold. Returns the id of that grouping.
    fn end_of(&mut self, nodes: NodeSetId) -> Result<u32> {
        if let Some(known) = self.ends.of_nodes.get(&nodes) {
            return Ok(*known);
        }

        // A state with fewer ballots is the better representative, so it should be known first.
        let knowledge = &mut *self.layers.closures.graph.knowledge;
        let members = self.layers.closures.node_sets[nodes as usize].iter();
        let mut locals = Vec::from_iter(members.map(|node| local_of(*node)));
        locals.sort_by_key(|local| knowledge.system.local_ballots(*local).len());

        let mut representatives = Vec::new();
        for local in locals {
            // Every run can be reordered so that it begins with the boots that draw no ballot.
            if knowledge.system.must_boot(local)? {
                continue;
            }
            let representative = self.representatives.find(knowledge, local)?;
            let ballots = knowledge.system.ballots(Datum::Local(representative));
            representatives.push((ballots, representative));
        }

        representatives.sort_unstable();
        let mut grouping = Vec::new();
        for group in representatives.chunk_by(|(left, _), (right, _)| left == right) {
            grouping.push(self.cuts.intern(group.iter().map(|(_, local)| *local).collect()));
        }

        let id = self.ends.groupings.insert_full(grouping).0 as u32;
        self.ends.of_nodes.insert(nodes, id);
        Ok(id)
    }

    /// Checks the protocol's lemmas on all cuts of a finished search. They only explain the proof.
    pub(super) fn check_lemmas(&mut self, lemmas: &mut Lemmas) -> Result<()> {
        let system = &mut self.layers.closures.graph.knowledge.system;
        for cut in self.cuts.between_ballots() {
            lemmas.check(system, &self.cuts.sets_of(cut))?;
        }
        Ok(())
    }

    /// Records which code the steps of a finished search cover. Returns the protocol's rules that
    /// they fire, as bits. This has no influence on what is proved.
    ///
    /// Many steps were made only to compare states, and belong to no run. So all steps were
    /// hypothetical until now, and those of the layers are made again here.
    pub(super) fn record_coverage(&mut self) -> Result<u64> {
        let idle_steps = self.layers.closures.graph.idle_steps();
        let Layer { knowledge, steps, .. } = &mut self.layers.closures.graph;
        let interner = &mut knowledge.system.graph.interner;
        interner.annotations.set_hypothetical(false);

        let mut taken = TakenSteps::default();
        for process in interner.question.group.processes() {
            for boot in interner.first_boot(process, 0) {
                taken.fired_rules |= boot.fired_rules;
            }
        }
        for (_, transition) in steps.iter() {
            if let Some(edge_steps) = transition.steps {
                taken.add(interner, transition.state, edge_steps);
            }
        }
        for &(state, edge_steps) in knowledge.answers.iter().chain(&knowledge.system.left_out) {
            taken.add(interner, state, edge_steps);
        }
        taken.distinct.extend(idle_steps);
        taken.run_again(interner);

        if interner.question.scope.covers_code {
            knowledge.repeat_late_messages()?;
        }
        knowledge.system.graph.interner.annotations.set_hypothetical(true);
        Ok(taken.fired_rules | knowledge.system.graph.idle_rules)
    }
}
