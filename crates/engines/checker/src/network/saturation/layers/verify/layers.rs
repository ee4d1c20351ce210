//! Follows every step of one ballot from each cut of a certificate, and looks up where it ends.
//!
//! A *cut* is a set of the states between two ballots. If the beginning of a run leads into the
//! cuts, and so does one ballot from each cut, then by induction every run that is sorted by
//! ballots has only states that were seen here. So if none of those violates a requirement, no run
//! does.
//!
//! - An *agent* is a process or an independent part of one. A `local` is one of its states, and a
//!   *timed state* also says whether the agent has acted in the current ballot.
//! - *Items* are what steps add and never take away: messages, the *facts* by which requirements
//!   are judged, and the *owner* of the current ballot, of which there is only one.
//! - A state has the items, and a set of timed states for each agent. It stands for all their
//!   combinations, because the steps that add no item are independent of each other. Every other
//!   step is a *move*, and leads to another state.
//! - At the end of a ballot, each local state is replaced by its *representative*, which
//!   `replacements.rs` has shown to do all that the state does.
//!
//! More items disable no step, except for an owner. So if one successor has all that a state has,
//! the other successors are not needed. Nor is a state that differs from an explored one only in
//! having fewer items.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use rustc_hash::{FxHashMap, FxHashSet};

use super::reader::Claims;
use super::steps::{Outcome, Rules, Time, TimedState};
use super::{Result, refuse};
use crate::network::global_state_encoding::members;
use crate::network::protocol::InternTable;
use crate::network::saturation::items::{Item, ItemId, ItemSet, Label};
use crate::network::saturation::layers::numbering::{NOW, by_rank, from_rank, product, union};
use crate::network::saturation::layers::system::{Datum, LocalId};
use crate::network::saturation::limits::Work;

/// The most timed states that an agent may reach without adding an item.
const CLOSURE_MAX: usize = 100_000;

/// An index into [`Explorer::sets`].
type SetId = u32;

#[derive(Clone)]
struct State {
    /// The set of timed states of each agent.
    sets: Vec<SetId>,
    /// Invariant: the list is sorted.
    items: Vec<ItemId>,
}

/// What an agent can do in a state.
struct Reachable {
    /// The timed states that it can reach without adding an item.
    set: SetId,
    /// Each list of new items that it can add, with its timed states afterwards.
    moves: Vec<(Vec<ItemId>, SetId)>,
    /// Whether there is only one move, which adds some items but no owner, and keeps all of `set`.
    loses_nothing: bool,
}

/// The steps of an agent from some timed states, while the items stay the same.
#[derive(Default)]
struct Closure {
    /// The timed states that the agent reaches without adding an item.
    reached: BTreeSet<TimedState>,
    /// The timed states after each sorted list of new items.
    moves: BTreeMap<Vec<ItemId>, BTreeSet<TimedState>>,
    /// The new items that the agent may add while it keeps all of `reached`.
    free_items: BTreeSet<ItemId>,
}

pub(super) struct Explorer<'e, 'c, 'q> {
    rules: &'e mut Rules<'c, 'q>,
    claims: &'c Claims,
    /// Invariant: the states of one set are of one agent.
    sets: InternTable<BTreeSet<TimedState>>,
    /// The results of [`Explorer::reach`], by the set and the items that concern its agent.
    reachable: FxHashMap<(SetId, Vec<ItemId>), Rc<Reachable>>,
    /// The inputs that each agent may have and the facts, for which the monitors have been asked.
    judged: FxHashSet<(Vec<BTreeSet<Label>>, Vec<ItemId>)>,
    /// The results of [`Explorer::end_of`], which are indices into `groupings`.
    ends: FxHashMap<SetId, u32>,
    /// Lists of sets of local states. Within one set, all states hold the same ballots.
    groupings: InternTable<Vec<BTreeSet<LocalId>>>,
    /// The groupings of all agents and the lasting items, which have been found in the cuts.
    ended: FxHashSet<(Vec<u32>, Vec<ItemId>)>,
    /// For each local state, the indices of the cuts that have it.
    cuts_with: FxHashMap<LocalId, Vec<usize>>,
}

impl<'e, 'c, 'q> Explorer<'e, 'c, 'q> {
    pub(super) fn new(rules: &'e mut Rules<'c, 'q>, claims: &'c Claims) -> Self {
        let mut cuts_with = FxHashMap::<LocalId, Vec<usize>>::default();
        for (index, cut) in claims.cuts.iter().enumerate() {
            for local in cut.sets.iter().flatten() {
                cuts_with.entry(*local).or_default().push(index);
            }
        }

        Self {
            rules,
            claims,
            sets: InternTable::default(),
            reachable: FxHashMap::default(),
            judged: FxHashSet::default(),
            ends: FxHashMap::default(),
            groupings: InternTable::default(),
            ended: FxHashSet::default(),
            cuts_with,
        }
    }

    /// Checks the beginning of a run and the ballot after each cut. Returns the number of states.
    pub(super) fn check_all(mut self) -> Result<u64> {
        let starts = self.starts()?;
        let mut states = self.explore(starts, Vec::new())?;

        for cut in &self.claims.cuts {
            // A replayed agent takes all its steps in every ballot.
            let system = &self.rules.system;
            let before_ballot = |&local: &LocalId| {
                let is_replayed = system.is_replayed(system.local(local).agent);
                TimedState { local, time: if is_replayed { Time::Now } else { Time::Earlier } }
            };
            let sets = cut.sets.iter().map(|set| set.iter().map(before_ballot).collect());
            let sets = Vec::from_iter(sets);
            states += self.explore(sets, cut.items.iter().copied().collect())?;
        }
        Ok(states)
    }

    /// Returns, for each agent, the set with only its state before the first boot. These come from
    /// the protocol, and not from the certificate.
    fn starts(&mut self) -> Result<Vec<BTreeSet<TimedState>>> {
        let system = &mut self.rules.system;
        let mut starts = Vec::new();
        for agent in 0..system.agent_count() {
            // A process that begins with a ballot on disk, such as a first epoch, is in that
            // ballot.
            let start = system.start(agent);
            let time = match system.local_ballots(start).len() {
                0 => Time::Zero,
                1 if !system.is_loose() => Time::Now,
                _ => return refuse("a process begins with several ballots"),
            };
            let local = system.renumber(Datum::Local(start), |_| NOW);
            starts.push(BTreeSet::from([TimedState { local, time }]));
        }
        Ok(starts)
    }

    fn intern(&mut self, set: BTreeSet<TimedState>) -> SetId {
        self.sets.insert_full(set).0 as SetId
    }

    /// Explores one ballot, depth first, from a set for each agent and some sorted items. Fails if
    /// a state violates a requirement, or ends outside the cuts. Returns the number of states.
    fn explore(&mut self, sets: Vec<BTreeSet<TimedState>>, items: Vec<ItemId>) -> Result<u64> {
        let sets = sets.into_iter().map(|set| self.intern(set)).collect();
        let mut unexplored = vec![State { sets, items }];
        let mut explored = FxHashMap::<_, Vec<Vec<ItemId>>>::default();
        let mut count = 0;

        while let Some(State { sets, items }) = unexplored.pop() {
            debug_assert!(items.is_sorted());
            self.rules.system.graph.work.spend(4 * Work::STATE)?;

            // The last move may have let any agent reach more.
            let mut reachables = Vec::new();
            for (agent, set) in (0..).zip(sets) {
                reachables.push(self.reach(agent, set, &items)?);
            }
            let sets = reachables.iter().map(|reachable| reachable.set).collect();
            let state = State { sets, items };

            // An explored state with more items is not on the way to this one, since moves only add
            // items. So the checks of the two do not rest on each other.
            let owner = state.items.iter().copied().find(|item| self.has_owner(&[*item]));
            let largest = explored.entry((state.sets.clone(), owner)).or_default();
            self.rules.system.graph.work.spend(largest.len() as u64)?;
            if largest.iter().any(|items| is_subset(&state.items, items)) {
                continue;
            }
            largest.retain(|items| !is_subset(items, &state.items));
            largest.push(state.items.clone());
            count += 1;

            // The state after a move that loses nothing contains this one. So it has each violation
            // of this state, each of its ends, and each of its other moves. Every such move adds an
            // item, so a state without one comes in the end, and is checked.
            if let Some(agent) = reachables.iter().position(|reachable| reachable.loses_nothing) {
                unexplored.extend(successors(&state, agent, &reachables[agent]));
                continue;
            }

            self.judge(&state)?;
            self.judge_invariants(&state)?;
            self.check_end(&state)?;
            for (agent, reachable) in reachables.iter().enumerate() {
                unexplored.extend(successors(&state, agent, reachable));
            }
        }
        Ok(count)
    }

    /// Returns what an agent can do from a set of timed states, in a state with these items.
    fn reach(&mut self, agent: u16, set: SetId, items: &[ItemId]) -> Result<Rc<Reachable>> {
        let (inbox, present) = self.items_for(agent, items)?;
        let key = (set, present);
        if let Some(known) = self.reachable.get(&key) {
            return Ok(Rc::clone(known));
        }
        let Closure { reached, mut moves, mut free_items } = self.close(set, &inbox, &key.1)?;

        // A move that keeps all timed states and excludes no owner takes nothing away either.
        for (added, after) in &moves {
            if !self.has_owner(added) && after.is_superset(&reached) {
                free_items.extend(added);
            }
        }

        // All free items are added in one move. Their steps add nothing new after it, so the agent
        // then reaches their targets without a move. Its other moves can still be made.
        let loses_nothing = !free_items.is_empty();
        if loses_nothing {
            moves = BTreeMap::from([(Vec::from_iter(free_items), reached.clone())]);
        }

        let moves = moves.into_iter().map(|(added, after)| (added, self.intern(after))).collect();
        let reachable = Rc::new(Reachable { set: self.intern(reached), moves, loses_nothing });
        self.reachable.insert(key, Rc::clone(&reachable));
        Ok(reachable)
    }

    /// Returns the items of a state that an agent receives, and those that concern it at all.
    ///
    /// The messages and facts of another process concern it only if it receives them, because it
    /// can neither read nor add the rest, unless they are deferred to it. Leaving those out lets
    /// many states share a result.
    fn items_for(&mut self, agent: u16, items: &[ItemId]) -> Result<(Vec<ItemId>, Vec<ItemId>)> {
        let system = &mut self.rules.system;
        let process = system.agent(agent).process.0;

        let mut inbox = Vec::new();
        let mut concerning = Vec::new();
        for &item in items {
            let content = match *system.item(item) {
                Item::SentNow(message) => message,
                _ => item,
            };
            let is_received = system.receiver(content)? == Some(agent);
            let is_of_another_process = match *system.item(content) {
                Item::Message { from: who, .. } | Item::Fact { who, .. } => who != process,
                _ => false,
            };

            if is_received {
                inbox.push(item);
            }
            let may_be_deferred = system.is_loose() && !system.has_ballot(content);
            if is_received || !is_of_another_process || may_be_deferred {
                concerning.push(item);
            }
        }
        Ok((inbox, concerning))
    }

    /// Follows the steps of an agent from a set that add nothing to the `present` items, and sorts
    /// its other steps into moves. The agent receives the items of `inbox`.
    fn close(&mut self, set: SetId, inbox: &[ItemId], present: &[ItemId]) -> Result<Closure> {
        let mut closure =
            Closure { reached: self.sets[set as usize].clone(), ..Closure::default() };
        let mut unexplored = Vec::from_iter(closure.reached.iter().copied());

        // `None` stands for all steps that need no item.
        let stimuli = Vec::from_iter([None].into_iter().chain(inbox.iter().copied().map(Some)));
        while let Some(from) = unexplored.pop() {
            if closure.reached.len() > CLOSURE_MAX {
                return refuse("a process has too many states between two messages");
            }

            for &stimulus in &stimuli {
                for outcome in self.rules.outcomes(from, stimulus)?.iter() {
                    let absent = outcome.items.iter().filter(|item| !present.contains(item));
                    let added = Vec::from_iter(BTreeSet::from_iter(absent.copied()));

                    if added.is_empty() {
                        if closure.reached.insert(outcome.next) {
                            unexplored.push(outcome.next);
                        }
                    } else if self.has_owner(&added) && self.has_owner(present) {
                        // The ballot belongs to another process, so no run has this step.
                    } else if self.claims.sends_ahead && self.is_timeless(from, outcome) {
                        // The search has let the agent add these items without taking the step.
                        // That only adds runs, so it is sound whatever the certificate says.
                        closure.free_items.extend(added);
                    } else {
                        closure.moves.entry(added).or_default().insert(outcome.next);
                    }
                }
            }
        }
        Ok(closure)
    }

    fn has_owner(&self, items: &[ItemId]) -> bool {
        items.iter().any(|item| self.rules.system.graph.items.is_owner(*item))
    }

    /// Returns true for a step that is no first boot, takes no input, and adds neither an owner nor
    /// an item with a ballot. Announcing a decision is such a step.
    fn is_timeless(&mut self, from: TimedState, outcome: &Outcome) -> bool {
        let system = &mut self.rules.system;
        let before = system.local(from.local);
        if before.is_new || system.local(outcome.next.local).inputs != before.inputs {
            return false;
        }

        let mut items = outcome.items.iter();
        items.all(|item| !system.graph.items.is_owner(*item) && !system.has_ballot(*item))
    }

    /// Fails if the facts of a state violate a requirement, beside any combination of the inputs
    /// that its agents may have got.
    fn judge(&mut self, state: &State) -> Result<()> {
        let system = &mut self.rules.system;
        let is_fact = |item: &&ItemId| matches!(system.item(**item), Item::Fact { .. });
        let facts = Vec::from_iter(state.items.iter().filter(is_fact).copied());

        // Each violation is shown by some fact, so without facts the inputs do not matter.
        let mut inputs_of_agents = Vec::new();
        if !facts.is_empty() {
            for set in &state.sets {
                let states = self.sets[*set as usize].iter();
                let inputs = states.map(|timed| system.local(timed.local).inputs);
                inputs_of_agents.push(BTreeSet::from_iter(inputs));
            }
        }

        // A violation would have ended the verification when this combination was first judged.
        if !self.judged.insert((inputs_of_agents.clone(), facts.clone())) {
            return Ok(());
        }

        let choices = Vec::from_iter(inputs_of_agents.into_iter().map(Vec::from_iter));
        for combination in product::<Label>(&choices) {
            let mut items = ItemSet::default();
            items.insert_all(&facts);
            for inputs in combination {
                items.insert_all(system.graph.items.of(inputs));
            }

            let violated = system.violated(&items, system.blueprint.served)?;
            if let Some(requirement) = members(violated).next() {
                let name = system.blueprint.question.requirements[requirement].name;
                return refuse(format!("a state that the certificate allows violates {name}"));
            }
        }
        Ok(())
    }

    /// Fails if some combination of the local states of a state violates an invariant over states.
    fn judge_invariants(&mut self, state: &State) -> Result<()> {
        let system = &mut self.rules.system;
        if system.blueprint.invariants == 0 {
            return Ok(());
        }

        let locals_of =
            |set: &SetId| self.sets[*set as usize].iter().map(|timed| timed.local).collect();
        let sets = Vec::from_iter(state.sets.iter().map(locals_of));
        if let Some(found) = system.false_invariants(&sets, state.items.iter().copied())? {
            let name = system.blueprint.question.requirements
                [found.violated.trailing_zeros() as usize]
                .name;
            return refuse(format!("a state that the certificate allows violates {name}"));
        }
        Ok(())
    }

    /// Replaces the local states of a set by their representatives, and groups those by the ballots
    /// that they hold. Returns the id of that grouping.
    fn end_of(&mut self, set: SetId) -> Result<u32> {
        if let Some(known) = self.ends.get(&set) {
            return Ok(*known);
        }

        let system = &mut self.rules.system;
        let mut groups = BTreeMap::<_, BTreeSet<LocalId>>::new();
        for &TimedState { local, .. } in &self.sets[set as usize] {
            let local = system.between_ballots(local);

            // The certificate lists representatives for states whose ballots are numbered by rank.
            // A state that it does not list stands for itself.
            let held = system.ballots(Datum::Local(local));
            let ranked = system.renumber(Datum::Local(local), by_rank(&held));
            let listed = *self.claims.representatives.get(&ranked).unwrap_or(&ranked);
            let representative = system.renumber(Datum::Local(listed), from_rank(&held));

            // Every run can be reordered so that it begins with the boots that draw no ballot.
            if system.must_boot(local)? {
                continue;
            }
            let ballots = system.ballots(Datum::Local(representative));
            groups.entry(ballots).or_default().insert(representative);
        }

        let id = self.groupings.insert_full(groups.into_values().collect()).0 as u32;
        self.ends.insert(set, id);
        Ok(id)
    }

    /// Checks that the cuts have all that a state leaves if the ballot ends in it.
    fn check_end(&mut self, state: &State) -> Result<()> {
        let mut grouping_ids = Vec::new();
        for set in &state.sets {
            grouping_ids.push(self.end_of(*set)?);
        }

        // Only messages and facts without a ballot last. `steps.rs` checks that the others may be
        // forgotten: a message has a listed pattern, and a fact contradicts no later one.
        let system = &mut self.rules.system;
        let mut lasting = Vec::new();
        for &item in &state.items {
            if system.item(item).may_last() && !system.has_ballot(item) {
                lasting.push(item);
            }
        }

        // The rest depends only on these two, and many states end alike.
        if !self.ended.insert((grouping_ids.clone(), lasting.clone())) {
            return Ok(());
        }

        // The rank of a ballot depends on which ballots the other agents hold. So each choice of a
        // group for every agent is numbered and looked up by itself.
        let groups_of = |id: &u32| Vec::from_iter(&self.groupings[*id as usize]);
        let choices = Vec::from_iter(grouping_ids.iter().map(groups_of));
        for groups in product::<&BTreeSet<LocalId>>(&choices) {
            let system = &mut self.rules.system;
            let locals = groups.iter().copied().flatten();
            let kept = union(locals.map(|local| system.local_ballots(*local)));

            let mut wanted = Vec::new();
            for group in groups {
                let rank = |local: &LocalId| system.renumber(Datum::Local(*local), by_rank(&kept));
                wanted.push(BTreeSet::from_iter(group.iter().map(rank)));
            }

            if !self.is_in_a_cut(&wanted, &lasting) {
                let example = Vec::from_iter(wanted.iter().filter_map(BTreeSet::first).copied());
                let text = self.rules.system.texts_of(&example).join("; ");
                return refuse(format!(
                    "the certificate lacks a state in which a ballot can end: {text}"
                ));
            }
        }
        Ok(())
    }

    /// Returns true if one cut has the `wanted` local states of each agent, and the `lasting`
    /// items. A ballot from that cut then has every step that one from these states has.
    fn is_in_a_cut(&self, wanted: &[BTreeSet<LocalId>], lasting: &[ItemId]) -> bool {
        // Such a cut is in the list of each wanted state, so only the shortest list is read.
        let cuts_with = |local| self.cuts_with.get(local).map_or(&[][..], Vec::as_slice);
        let lists = wanted.iter().flatten().map(cuts_with);
        let candidates = lists.min_by_key(|cuts| cuts.len()).unwrap_or_default();

        candidates.iter().any(|index| {
            let cut = &self.claims.cuts[*index];
            wanted.iter().zip(&cut.sets).all(|(locals, listed)| locals.is_subset(listed))
                && lasting.iter().all(|item| cut.items.contains(item))
        })
    }
}

/// Returns true if each of some sorted items is among the sorted `others`.
fn is_subset(items: &[ItemId], others: &[ItemId]) -> bool {
    items.len() <= others.len() && items.iter().all(|item| others.binary_search(item).is_ok())
}

/// Returns the state after each move of one agent.
fn successors(state: &State, agent: usize, reachable: &Reachable) -> impl Iterator<Item = State> {
    reachable.moves.iter().map(move |(added, set)| {
        let mut successor = state.clone();
        successor.sets[agent] = *set;
        successor.items.extend(added);
        successor.items.sort_unstable();
        assert!(successor.items.is_sorted_by(|a, b| a < b), "a move adds only new items");
        successor
    })
}
