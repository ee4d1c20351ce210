//! Follows every step of one ballot from each cut, and looks up where it ends.
//!
//! A state has a set of local states for each agent, since the steps that add no item are
//! independent of each other. Every other step leads to a state of its own. More items disable no
//! step, so if one successor has all that a state has, the others are not needed.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use rustc_hash::{FxHashMap, FxHashSet};

use super::reader::Claims;
use super::steps::{Agent, Outcome, Rules, Time};
use super::{Result, ensure};
use crate::network::global_state_encoding::members;
use crate::network::protocol::InternTable;
use crate::network::saturation::items::{Item, ItemSet};
use crate::network::saturation::layers::numbering::{NOW, by_rank, position, product, union};
use crate::network::saturation::layers::system::Datum;
use crate::network::saturation::limits::Work;

/// The most local states that an agent may reach without adding an item.
const CLOSURE_MAX: usize = 100_000;

/// The id of a set of local states for each agent, and the sorted items.
type State = (Vec<u32>, Vec<u32>);

/// What an agent can do in a state.
struct Reachable {
    /// The id of the set that it can reach without adding an item.
    set: u32,
    /// The id of the set after each list of new items.
    moves: Vec<(Vec<u32>, u32)>,
    /// Whether there is only one move, which adds some items and keeps all of the set.
    loses_nothing: bool,
}

pub(super) struct Explorer<'e, 'c, 'q> {
    rules: &'e mut Rules<'c, 'q>,
    claims: &'c Claims,
    sets: InternTable<BTreeSet<Agent>>,
    reachable: FxHashMap<(u32, Vec<u32>), Rc<Reachable>>,
    seen: FxHashSet<State>,
    judged: FxHashSet<(Vec<BTreeSet<u32>>, Vec<u32>)>,
    ends: FxHashMap<u32, u32>,
    /// Lists of sets of local states, in each of which all hold the same ballots.
    groups: InternTable<Vec<BTreeSet<u32>>>,
    ended: FxHashSet<State>,
    /// For each local state, the indices of the cuts that have it.
    cuts_with: FxHashMap<u32, Vec<usize>>,
}

impl<'e, 'c, 'q> Explorer<'e, 'c, 'q> {
    pub(super) fn new(rules: &'e mut Rules<'c, 'q>, claims: &'c Claims) -> Self {
        let mut cuts_with = FxHashMap::<u32, Vec<usize>>::default();
        for (at, (sets, _)) in claims.cuts.iter().enumerate() {
            sets.iter().flatten().for_each(|local| cuts_with.entry(*local).or_default().push(at));
        }
        let (sets, reachable, seen, judged, ends, groups, ended) = Default::default();
        Self { rules, claims, sets, reachable, seen, judged, ends, groups, ended, cuts_with }
    }

    /// Checks the beginning of a run and the ballot after each cut. Returns the number of states.
    pub(super) fn check_all(mut self) -> Result<u64> {
        let (system, mut starts) = (&mut self.rules.system, Vec::new());
        for agent in 0..system.agents() {
            let start = system.start(agent);
            let count = system.local_ballots(start).len();
            ensure(count <= 1, || "a process begins with several ballots".into())?;
            let time = if count == 0 { Time::Zero } else { Time::Now };
            starts.push([(system.renumber(Datum::Local(start), |_| NOW), time)].into());
        }
        let mut states = self.explore(starts, Vec::new())?;
        for (sets, items) in &self.claims.cuts {
            let sets =
                sets.iter().map(|set| set.iter().map(|local| (*local, Time::Earlier)).collect());
            states += self.explore(sets.collect(), items.iter().copied().collect())?;
        }
        Ok(states)
    }

    fn explore(&mut self, sets: Vec<BTreeSet<Agent>>, items: Vec<u32>) -> Result<u64> {
        self.seen.clear();
        let mut open = vec![(
            Vec::from_iter(sets.into_iter().map(|set| self.sets.insert_full(set).0 as u32)),
            items,
        )];
        while let Some((sets, items)) = open.pop() {
            self.rules.system.graph.work.spend(4 * Work::STATE)?;
            let all = (0..)
                .zip(&sets)
                .map(|(agent, set)| self.reach(agent, *set, &items))
                .collect::<Result<Vec<_>>>()?;
            let state = (Vec::from_iter(all.iter().map(|reachable| reachable.set)), items);
            if !self.seen.insert(state.clone()) {
                continue;
            }
            let larger = all.iter().position(|reachable| reachable.loses_nothing);
            if larger.is_none() {
                self.judge(&state)?;
                self.check_end(&state)?;
            }
            for (agent, reachable) in
                all.iter().enumerate().filter(|(at, _)| larger.is_none_or(|only| only == *at))
            {
                for (new, set) in &reachable.moves {
                    let (mut sets, mut items) = state.clone();
                    sets[agent] = *set;
                    items.extend(new);
                    items.sort_unstable();
                    open.push((sets, items));
                }
            }
        }
        Ok(self.seen.len() as u64)
    }

    /// Returns true for a step that is no input or first boot, and adds nothing of the ballot.
    fn is_timeless(&mut self, from: Agent, (next, added): &Outcome) -> bool {
        let system = &mut self.rules.system;
        let (before, after) = (system.local(from.0), system.local(next.0));
        let is_timeless = |item: &u32| {
            !matches!(system.item(*item), Item::Owner(_)) && system.highest(Datum::Item(*item)) == 0
        };
        before.inputs == after.inputs && !before.is_new && added.iter().all(is_timeless)
    }

    fn reach(&mut self, agent: u16, set: u32, items: &[u32]) -> Result<Rc<Reachable>> {
        let (system, mut own, mut inbox) = (&mut self.rules.system, Vec::new(), vec![None]);
        let process = agent % system.processes();
        for &item in items {
            let message =
                if let Item::SentNow(message) = *system.item(item) { message } else { item };
            let is_received = system.receiver(message)? == Some(agent);
            let is_of_another = match *system.item(message) {
                Item::Message { from: who, .. } | Item::Fact { who, .. } => who != process,
                _ => false,
            };
            inbox.extend(is_received.then_some(Some(item)));
            own.extend((is_received || !is_of_another).then_some(item));
        }
        if let Some(known) = self.reachable.get(&(set, own.clone())) {
            return Ok(Rc::clone(known));
        }
        let (mut reached, mut moves) =
            (self.sets[set as usize].clone(), BTreeMap::<Vec<u32>, BTreeSet<Agent>>::new());
        let (mut open, mut ahead) = (Vec::from_iter(reached.iter().copied()), BTreeSet::new());
        while let Some(from) = open.pop() {
            ensure(reached.len() <= CLOSURE_MAX, || {
                "a process has too many states between two messages".into()
            })?;
            for item in &inbox {
                for outcome @ (next, added) in self.rules.outcomes(from, *item)?.iter() {
                    let new = Vec::from_iter(BTreeSet::from_iter(
                        added.iter().copied().filter(|item| !own.contains(item)),
                    ));
                    let is_owner =
                        |item: &u32| matches!(self.rules.system.item(*item), Item::Owner(_));
                    if new.is_empty() {
                        open.extend(reached.insert(*next).then_some(*next));
                    } else if new.iter().any(is_owner) && own.iter().any(is_owner) {
                        // The ballot belongs to another process.
                    } else if self.claims.sends_ahead && self.is_timeless(from, outcome) {
                        ahead.extend(new);
                    } else {
                        moves.entry(new).or_default().insert(*next);
                    }
                }
            }
        }
        let has_owner = |new: &[u32]| {
            new.iter().any(|item| matches!(self.rules.system.item(*item), Item::Owner(_)))
        };
        let keeping =
            moves.iter().filter(|(new, after)| !has_owner(new) && after.is_superset(&reached));
        ahead.extend(keeping.flat_map(|(new, _)| new));
        let loses_nothing = !ahead.is_empty();
        if loses_nothing {
            moves = [(Vec::from_iter(ahead), reached.clone())].into();
        }
        let moves = moves
            .into_iter()
            .map(|(new, set)| (new, self.sets.insert_full(set).0 as u32))
            .collect();
        let reachable = Rc::new(Reachable {
            set: self.sets.insert_full(reached).0 as u32,
            moves,
            loses_nothing,
        });
        self.reachable.insert((set, own), Rc::clone(&reachable));
        Ok(reachable)
    }

    /// Asks the monitors about the facts of a state, beside all inputs that its agents may have.
    fn judge(&mut self, (sets, items): &State) -> Result<()> {
        let system = &mut self.rules.system;
        let facts = Vec::from_iter(
            items.iter().copied().filter(|item| matches!(system.item(*item), Item::Fact { .. })),
        );
        let inputs = |set: &u32| {
            self.sets[*set as usize].iter().map(|(local, _)| system.local(*local).inputs).collect()
        };
        let inputs: Vec<BTreeSet<u32>> =
            sets.iter().filter(|_| !facts.is_empty()).map(inputs).collect();
        if !self.judged.insert((inputs.clone(), facts.clone())) {
            return Ok(());
        }
        for labels in product::<u32>(&Vec::from_iter(inputs.into_iter().map(Vec::from_iter))) {
            let mut all = ItemSet::default();
            labels
                .iter()
                .flat_map(|label| system.graph.items.of(*label))
                .chain(&facts)
                .for_each(|item| all.insert(*item));
            let violated = members(system.graph.violated(&all, 0, system.blueprint.served)?).next();
            let name = violated.map(|at| system.blueprint.question.requirements[at].name);
            ensure(name.is_none(), || format!("a state violates {}", name.unwrap_or_default()))?;
        }
        Ok(())
    }

    /// Returns the id of the groups into which the representatives of a set fall by their ballots.
    fn end_of(&mut self, set: u32) -> Result<u32> {
        if let Some(known) = self.ends.get(&set) {
            return Ok(*known);
        }
        let (system, mut groups) = (&mut self.rules.system, BTreeMap::<_, BTreeSet<u32>>::new());
        for &(local, _) in &self.sets[set as usize] {
            let held = system.ballots(Datum::Local(local));
            let normal = system.renumber(Datum::Local(local), by_rank(&held));
            let replaced = *self.claims.representatives.get(&normal).unwrap_or(&normal);
            let replaced = system.renumber(Datum::Local(replaced), |number| held[position(number)]);
            if !system.must_boot(local)? {
                groups.entry(system.ballots(Datum::Local(replaced))).or_default().insert(replaced);
            }
        }
        let id = self.groups.insert_full(groups.into_values().collect()).0 as u32;
        Ok(*self.ends.entry(set).or_insert(id))
    }

    /// Checks that the cuts have all that a state leaves if the ballot ends in it.
    fn check_end(&mut self, (sets, items): &State) -> Result<()> {
        let ends = sets.iter().map(|set| self.end_of(*set)).collect::<Result<Vec<_>>>()?;
        let system = &mut self.rules.system;
        let lasts = |item: &u32| {
            matches!(system.item(*item), Item::Message { .. } | Item::Fact { .. })
                && system.highest(Datum::Item(*item)) == 0
        };
        let lasting = Vec::from_iter(items.iter().copied().filter(lasts));
        if !self.ended.insert((ends.clone(), lasting.clone())) {
            return Ok(());
        }
        let options =
            Vec::from_iter(ends.iter().map(|end| Vec::from_iter(&self.groups[*end as usize])));
        for groups in product::<&BTreeSet<u32>>(&options) {
            let kept =
                union(groups.iter().copied().flatten().map(|local| system.local_ballots(*local)));
            let mut ranked = |group: &&BTreeSet<u32>| {
                BTreeSet::from_iter(
                    group.iter().map(|local| system.renumber(Datum::Local(*local), by_rank(&kept))),
                )
            };
            let wanted = Vec::from_iter(groups.iter().map(&mut ranked));
            let lists = wanted
                .iter()
                .flatten()
                .map(|local| self.cuts_with.get(local).map_or(&[][..], Vec::as_slice));
            let is_listed =
                lists.min_by_key(|list| list.len()).unwrap_or_default().iter().any(|at| {
                    let (sets, items) = &self.claims.cuts[*at];
                    wanted.iter().zip(sets).all(|(own, its)| own.is_subset(its))
                        && lasting.iter().all(|item| items.contains(item))
                });
            ensure(is_listed, || {
                let locals = Vec::from_iter(wanted.iter().filter_map(BTreeSet::first).copied());
                format!("no cut has the state {}", system.texts_of(&locals).join("; "))
            })?;
        }
        Ok(())
    }
}
