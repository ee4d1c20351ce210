//! The search from one ballot to the next. A *cut* is a set of the states between two ballots.

use std::rc::Rc;

use rustc_hash::{FxHashMap, FxHashSet};

use super::layer::{Knowledge, Layer, Stage, node, parts_of};
use super::numbering::{NOW, by_rank, product, union};
use super::report::{Interruption, Result};
use super::representatives::Representatives;
use super::system::{Datum, System};
use crate::network::global_state_encoding::members;
use crate::network::model::step::Step;
use crate::network::protocol::InternTable;
use crate::network::question::ballots::Reason;
use crate::network::saturation::antichain::Search;
use crate::network::saturation::items::{Item, ItemSet, Label};
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_steps::LocalSteps;

/// All combinations of some local states of each agent, beside the items without a ballot.
pub(super) struct Cut {
    /// For each agent, the id of a set of local states that all hold the same ballots.
    pub(super) sets: Vec<u32>,
    pub(super) items: ItemSet,
    /// The state of the search at whose end it was found, and the ballots that it has kept of it.
    pub(super) parent: Option<(u32, Rc<[u64]>)>,
    /// Whether another cut contains it, so that no ballot was searched from it.
    pub(super) is_dropped: bool,
}

/// The cuts that have been found. The first is the beginning of a run.
#[derive(Default)]
pub(super) struct Cuts {
    pub(super) all: Vec<Cut>,
    /// Sorted lists of local states.
    pub(super) sets: InternTable<Vec<u32>>,
    /// For each local state, the cuts after the first that have it.
    containing: FxHashMap<u32, Vec<u32>>,
}

impl Cuts {
    pub(super) fn set(&self, id: u32) -> &[u32] {
        &self.sets[id as usize]
    }

    fn intern(&mut self, mut locals: Vec<u32>) -> u32 {
        locals.sort_unstable();
        locals.dedup();
        self.sets.insert_full(locals).0 as u32
    }

    /// Returns true if a cut other than `except` has these local states and items. The second
    /// result is the number of cuts that were looked at.
    pub(super) fn contain(
        &self,
        sets: &[&[u32]],
        items: &ItemSet,
        except: Option<u32>,
    ) -> (bool, usize) {
        let lists = sets.iter().flat_map(|set| set.iter()).map(|local| self.containing.get(local));
        let candidates =
            lists.map(|list| list.map_or(&[][..], Vec::as_slice)).min_by_key(|list| list.len());
        let candidates = candidates.unwrap_or_default();
        let contains = |at: &u32| {
            let cut = &self.all[*at as usize];
            let has = |(own, wanted): (&u32, &&[u32])| {
                wanted.iter().all(|local| self.set(*own).binary_search(local).is_ok())
            };
            Some(*at) != except
                && !cut.is_dropped
                && cut.items.contains(items)
                && cut.sets.iter().zip(sets).all(has)
        };
        (candidates.iter().rev().any(contains), candidates.len())
    }

    fn is_covered(&self, cut: &Cut, except: Option<u32>, work: &mut Work<'_>) -> bool {
        let sets = Vec::from_iter(cut.sets.iter().map(|set| self.set(*set)));
        let (is_covered, compared) = self.contain(&sets, &cut.items, except);
        work.done += Work::STATE + compared as u64;
        is_covered
    }

    fn add(&mut self, cut: Cut, work: &mut Work<'_>) {
        if !self.is_covered(&cut, None, work) {
            for local in cut.sets.iter().flat_map(|set| &self.sets[*set as usize]) {
                self.containing.entry(*local).or_default().push(self.all.len() as u32);
            }
            self.all.push(cut);
        }
    }
}

/// One attempt to find all cuts.
pub(super) struct CutSearch<'k, 'q> {
    pub(super) search: Search<Layer<'k, 'q>>,
    pub(super) representatives: &'k mut Representatives,
    pub(super) cuts: Cuts,
    /// The stage of the agents in the first cut.
    first_stage: Stage,
    /// For a set of nodes, the id of the list of those sets into which their representatives fall.
    ends: FxHashMap<u32, u32>,
    groups: InternTable<Vec<u32>>,
    ended: FxHashSet<(Vec<u32>, ItemSet)>,
    renumbered: FxHashMap<(u32, Rc<[u64]>), u32>,
    /// For a set of nodes, the id of the list of their different inputs.
    inputs: FxHashMap<u32, u32>,
    input_lists: InternTable<Vec<Label>>,
    judged: FxHashSet<(Vec<u32>, ItemSet)>,
}

impl<'k, 'q> CutSearch<'k, 'q> {
    pub(super) fn new(
        known: &'k mut Knowledge<'q>,
        representatives: &'k mut Representatives,
        takes_back: bool,
    ) -> Self {
        representatives.reset();
        known.is_outdated = false;
        let (cuts, ends, groups, ended, renumbered, inputs, input_lists, judged) =
            Default::default();
        let (search, first_stage) = (Search::new(Layer::new(known, takes_back)), Stage::Initial);
        Self {
            search,
            representatives,
            cuts,
            first_stage,
            ends,
            groups,
            ended,
            renumbered,
            inputs,
            input_lists,
            judged,
        }
    }

    pub(super) fn system(&mut self) -> &mut System<'q> {
        &mut self.search.closures.graph.known.system
    }

    /// Searches until no cut is new. Returns the first state whose facts violate requirements, with
    /// those requirements.
    pub(super) fn run(&mut self) -> Result<Option<(u32, u64)>> {
        self.add_first_cut()?;
        let mut at = 0;
        while let Some(cut) = self.cuts.all.get(at) {
            let work = self.search.closures.graph.work();
            // The cut that contains this one is not dropped, so it has been searched or will be.
            if at > 0 && self.cuts.is_covered(cut, Some(at as u32), work) {
                self.cuts.all[at].is_dropped = true;
            } else if let Some(alarm) = self.search_layer(at as u32)? {
                return Ok(Some(alarm));
            }
            at += 1;
            if at.is_power_of_two() {
                self.search.closures.graph.known.note_tested();
            }
            // An audit visits all that is known, so it is not made after every ballot.
            if at == self.cuts.all.len() || at.is_power_of_two() || at % 64 == 0 {
                let known = &mut *self.search.closures.graph.known;
                known.audit()?;
                if known.is_outdated || !self.representatives.audit(known)? {
                    return Err(Interruption::Outdated);
                }
            }
        }
        Ok(None)
    }

    fn add_first_cut(&mut self) -> Result<()> {
        let mut sets = Vec::new();
        for agent in 0..self.system().agents() {
            let system = self.system();
            let start = system.start(agent);
            let is_in_ballot = match system.local_ballots(start).len() {
                count @ (0 | 1) => count == 1,
                _ => {
                    let reason = Reason::BeginsWithSeveralBallots;
                    return Err(system.obstacle(reason, (start, None), None).into());
                }
            };
            let start = system.renumber(Datum::Local(start), |_| NOW);
            self.first_stage = if is_in_ballot { Stage::Entered } else { Stage::Initial };
            sets.push(self.cuts.intern(vec![start]));
        }
        self.cuts.all.push(Cut {
            sets,
            items: ItemSet::default(),
            parent: None,
            is_dropped: false,
        });
        Ok(())
    }

    /// Returns the nodes with which each agent begins the ballot after a cut.
    pub(super) fn initial_nodes(&self, cut: u32) -> Vec<Vec<u32>> {
        let stage = if cut == 0 { self.first_stage } else { Stage::Outside };
        let nodes =
            |set: &u32| self.cuts.set(*set).iter().map(|local| node(*local, stage)).collect();
        self.cuts.all[cut as usize].sets.iter().map(nodes).collect()
    }

    fn search_layer(&mut self, cut: u32) -> Result<Option<(u32, u64)>> {
        let (first, left) = (self.search.states.len(), self.system().graph.budget);
        let items = self.cuts.all[cut as usize].items.clone();
        self.search.add_root(cut, &self.initial_nodes(cut), items, left)?;
        while let Some(state) = self.search.next_state()? {
            let violated = self.violated(state)?;
            if violated != 0 {
                return Ok(Some((state, violated)));
            }
        }
        // The later states have the larger sets, and their cuts contain those of the earlier ones.
        for state in (first..self.search.states.len()).rev() {
            // A dropped state is contained in another one of this search, which is ended too.
            if !self.search.states[state].is_dropped {
                self.end_layer(state as u32)?;
            }
        }
        Ok(None)
    }

    /// Returns the id of the set of nodes that each agent has in a state.
    fn node_sets(&self, state: u32) -> Vec<u32> {
        let closures = self.search.states[state as usize].closures.iter();
        closures.map(|closure| self.search.closures.all[*closure as usize].nodes).collect()
    }

    /// Returns the requirements that the facts of a state violate, beside any inputs that its
    /// agents may have got.
    fn violated(&mut self, state: u32) -> Result<u64> {
        let (sets, mut facts) = (self.node_sets(state), ItemSet::default());
        let (closures, items) =
            (&mut self.search.closures, &self.search.states[state as usize].items);
        let system = &mut closures.graph.known.system;
        let served = system.blueprint.served;
        let requirements = &system.blueprint.question.requirements;
        let reads_inputs = |at: &usize| {
            requirements[*at].declaration().is_some_and(|declared| declared.witnesses.has_inputs())
        };
        let with_inputs = members(served).filter(reads_inputs).map(|at| 1 << at).sum::<u64>();
        let mut violated = system.graph.violated(items, 0, served & !with_inputs)?;
        for requirement in members(with_inputs) {
            items
                .intersection(&system.graph.items.facts[requirement])
                .iter()
                .for_each(|fact| facts.insert(fact));
        }
        if facts == ItemSet::default() {
            return Ok(violated);
        }
        let mut list = |set: &u32| {
            *self.inputs.entry(*set).or_insert_with(|| {
                let nodes = closures.node_sets[*set as usize].iter();
                let mut all =
                    Vec::from_iter(nodes.map(|node| system.local(parts_of(*node).0).inputs));
                all.sort_unstable();
                all.dedup();
                self.input_lists.insert_full(all).0 as u32
            })
        };
        let lists = Vec::from_iter(sets.iter().map(&mut list));
        if self.judged.insert((lists.clone(), facts.clone())) {
            let lists = Vec::from_iter(lists.iter().map(|list| &self.input_lists[*list as usize]));
            for inputs in product::<Label>(&lists) {
                let mut all = facts.clone();
                inputs
                    .iter()
                    .flat_map(|label| system.graph.items.of(*label))
                    .for_each(|input| all.insert(*input));
                violated |= system.graph.violated(&all, 0, with_inputs)?;
            }
        }
        Ok(violated)
    }

    /// Adds the cuts at the end of a state: forgets the items of the ballot, replaces each local
    /// state by its representative, and numbers the ballots by their rank.
    fn end_layer(&mut self, state: u32) -> Result<()> {
        let ends = self
            .node_sets(state)
            .into_iter()
            .map(|set| self.end_of(set))
            .collect::<Result<Vec<_>>>()?;
        let (system, mut items) =
            (&mut self.search.closures.graph.known.system, ItemSet::default());
        for item in self.search.states[state as usize].items.iter() {
            // Owners and `SentNow` speak of this ballot alone. A message of the ballot is late from
            // now on, and the audit delivers its pattern. A fact of the ballot has been audited
            // too.
            let is_lasting = matches!(system.item(item), Item::Message { .. } | Item::Fact { .. });
            if is_lasting && system.highest(Datum::Item(item)) == 0 {
                items.insert(item);
            }
        }
        system.graph.work.spend(Work::STATE)?;
        if !self.ended.insert((ends.clone(), items.clone())) {
            return Ok(());
        }
        for groups in
            product::<u32>(&Vec::from_iter(ends.iter().map(|end| &self.groups[*end as usize])))
        {
            let held = groups.iter().map(|set| system.local_ballots(self.cuts.set(*set)[0]));
            let ballots: Rc<[u64]> = union(held).into();
            let mut renumbered = |set: &u32| {
                *self.renumbered.entry((*set, Rc::clone(&ballots))).or_insert_with(|| {
                    let all = self.cuts.set(*set).iter();
                    let all =
                        all.map(|local| system.renumber(Datum::Local(*local), by_rank(&ballots)));
                    self.cuts.intern(all.collect())
                })
            };
            let sets = groups.iter().map(&mut renumbered).collect();
            let cut = Cut {
                sets,
                items: items.clone(),
                parent: Some((state, ballots)),
                is_dropped: false,
            };
            self.cuts.add(cut, &mut system.graph.work);
        }
        Ok(())
    }

    /// Returns the id of the groups into which the representatives of a set of nodes fall by their
    /// ballots.
    fn end_of(&mut self, nodes: u32) -> Result<u32> {
        if let Some(known) = self.ends.get(&nodes) {
            return Ok(*known);
        }
        let known = &mut *self.search.closures.graph.known;
        let nodes_in_set = self.search.closures.node_sets[nodes as usize].iter();
        let mut locals = Vec::from_iter(nodes_in_set.map(|node| parts_of(*node).0));
        // A state with fewer ballots is the better representative, so it should be known first.
        locals.sort_by_key(|local| known.system.local_ballots(*local).len());
        let mut all = Vec::new();
        for local in locals {
            // Every run can be reordered so that it begins with the boots that draw no ballot.
            if !known.system.must_boot(local)? {
                let found = self.representatives.find(known, local)?;
                all.push((known.system.ballots(Datum::Local(found)), found));
            }
        }
        all.sort_unstable();
        let groups = all.chunk_by(|a, b| a.0 == b.0);
        let groups =
            groups.map(|group| self.cuts.intern(group.iter().map(|(_, local)| *local).collect()));
        let id = self.groups.insert_full(groups.collect()).0 as u32;
        self.ends.insert(nodes, id);
        Ok(id)
    }
}

impl CutSearch<'_, '_> {
    /// Returns the rules that the steps of the search have fired. Those steps were hypothetical
    /// until now, like all that were only compared, so they are made again for their coverage.
    pub(super) fn cover(&mut self) -> Result<u64> {
        let idle_steps = self.search.closures.graph.idle_steps();
        let Layer { known, steps, .. } = &mut self.search.closures.graph;
        let (interner, mut rules) = (&mut known.system.graph.interner, 0);
        let mut covered = FxHashSet::default();
        interner.annotations.set_hypothetical(false);
        for process in interner.question.group.processes() {
            rules = interner
                .first_boot(process, 0)
                .iter()
                .fold(rules, |all, boot| all | boot.fired_rules);
        }
        let taken =
            steps.iter().filter_map(|(_, transition)| Some((transition.state, transition.steps?)));
        for (mut state, (step, restart)) in taken.chain(known.answers.iter().copied()) {
            for Step { event, branch, .. } in [step].into_iter().chain(restart) {
                let range = interner.transition_range(state, event);
                let taken = interner.table.get(range)[branch as usize];
                rules |= interner.table.effects_of(&taken).fired_rules;
                let key = if interner.question.scope.covers_code { state } else { taken.effects };
                if covered.insert((event, key)) {
                    interner.distinct_transitions(state, event);
                }
                state = taken.next;
            }
        }
        for (state, event) in idle_steps {
            interner.distinct_transitions(state, event);
        }
        if interner.question.scope.covers_code {
            known.repeat_late_messages()?;
        }
        known.system.graph.interner.annotations.set_hypothetical(true);
        Ok(rules | known.system.graph.idle_rules)
    }
}
