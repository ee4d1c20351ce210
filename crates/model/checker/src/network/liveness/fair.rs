//! Runs without end in which something that is owed never comes: fair circles of the graph.
//!
//! What is under way at a correct process is a *token* of a state: a message that must arrive, a
//! timer that runs, a request that waits. Weak fairness (justice): no token stays for ever; it is
//! taken, or taken back. A run without end comes to stay within one strongly connected component,
//! so there is a fair one there if, and only if, no token is in all states of the component and is
//! taken by none of its steps: with such a token every circle in the component is unfair, and
//! without one the run that takes every step again and again is fair (Lichtenstein, Pnueli 1985).
//! Strong fairness (compassion): what can happen again and again happens again and again, so that a
//! link which is used for ever lets something through. Where a component has an event that can
//! happen and never does, the states in which it can are taken out, and what is left is looked at
//! again (Emerson, Lei 1987).
//!
//! Where lots fall by chance, a scheduler can keep a run in a set of states only if every outcome
//! of each event that it lets happen stays in the set: an *end component* (de Alfaro 1997). If none
//! that is fair leaves something owed undone, it comes with probability 1 under every scheduler.
//!
//! A fair component violates a persistence property if the judge objects at any of its moments. For
//! a leads-to property the steps that serve a process are taken out, for one process at a time, and
//! what is left is searched for a fair component in which that process waits.
//!
//! With partial synchrony calm comes in every fair run, so only circles in the calm count; and as
//! whoever must come back comes back, only circles in which no more are down than may fail.

mod lasso;

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::components::components;
use super::graph::Graph;
use crate::network::limits::Limits;
use crate::network::model::step::{Kind, Step};
use crate::network::model::transition::{Case, Transition, WEAK, Waiting};
use crate::network::question::fairness::Fairness;
use crate::network::state::{Roll, members};
use crate::network::successors::Expander;
use crate::question::Stop;

/// A run that comes back to a state for ever: the steps to it, and those from it to itself, each
/// with the state to which it leads.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Lasso {
    pub(crate) root: u32,
    pub(crate) stem: Vec<(u32, Step)>,
    pub(crate) circle: Vec<(u32, Step)>,
}

/// A requirement, the ledger and the case before a step, and the process and the entry of the step.
type Moments = (usize, (u32, Case), (u16, u32));

/// Looks for circles.
pub(crate) struct Circles<'g, 's> {
    graph: &'g Graph,
    expander: &'g mut Expander<'s>,
    fairness: Fairness,
    /// The component of each state under consideration.
    component: Vec<u32>,
    fresh: u32,
    /// Events, by state, that can lead out of the state's component by chance.
    leaky: BTreeSet<(u32, u32)>,
    /// A requirement and a process: the steps that serve it are left out.
    starved: Option<(usize, usize)>,
    /// The results of [`Circles::waiting`] so far.
    waits: FxHashMap<Moments, Waiting>,
    /// See [`Findings::unclear`](crate::network::Findings::unclear).
    pub(crate) unclear: u64,
    /// See [`Findings::blocks_timers`](crate::network::Findings::blocks_timers).
    pub(crate) blocks_timers: bool,
}

/// The component of a state that is out of consideration.
pub(crate) const OUT: u32 = u32::MAX;

/// A step within a component.
#[derive(Clone, Copy)]
struct Edge {
    from: u32,
    to: u32,
    step: Step,
}

/// What a set of states and steps does: the tokens that all its states have, those that are taken,
/// those that begin anew, and those that can be taken.
#[derive(Default)]
struct Portrait {
    lasting: Option<BTreeSet<u32>>,
    taken: BTreeSet<u32>,
    renewed: BTreeSet<u32>,
    possible: BTreeSet<u32>,
}

impl Portrait {
    /// The tokens that make it unfair.
    fn neglected(&self, fairness: Fairness) -> Vec<u32> {
        let lasting = self.lasting.iter().flatten().filter(|one| !self.renewed.contains(one));
        let possible = self.possible.iter().filter(|_| fairness.strong);
        lasting.chain(possible).filter(|token| !self.taken.contains(token)).copied().collect()
    }
}

impl<'g, 's> Circles<'g, 's> {
    pub(crate) fn new(
        graph: &'g Graph,
        expander: &'g mut Expander<'s>,
        fairness: Fairness,
    ) -> Self {
        let component = vec![OUT; graph.len()];
        let (leaky, waits, fresh, starved, unclear, blocks_timers) = Default::default();
        Self {
            graph,
            expander,
            fairness,
            component,
            fresh,
            leaky,
            starved,
            waits,
            unclear,
            blocks_timers,
        }
    }

    /// For each requirement of a set, a fair run without end that breaks it, if there is one.
    pub(crate) fn find(
        &mut self,
        mut wanted: u64,
        limits: &Limits<'_>,
    ) -> (Vec<(usize, Lasso)>, Option<Stop>) {
        let all: Vec<u32> = (0..self.graph.len() as u32).filter(|at| self.counts(*at)).collect();
        let persistent = self.expander.tables.source().persistent();
        let mut found = Vec::new();
        let mut work = self.split(&all);
        // The first states were found first, so that their stems are short.
        work.sort_unstable_by_key(|component| std::cmp::Reverse(component.iter().min().copied()));
        self.blocks_timers =
            self.expander.scope.calm && work.iter().any(|states| self.blocks_a_timer(states));
        while let Some(states) = work.pop().filter(|_| wanted != 0) {
            if let Some(stop) = limits.stop(0) {
                return (found, Some(stop));
            }
            let suspect = states.iter().fold(persistent, |set, at| set | self.broken(*at)) & wanted;
            if suspect == 0 || !self.is_fair(&states, &mut work) {
                continue;
            }
            for requirement in members(suspect) {
                let lasso = match persistent >> requirement & 1 == 1 {
                    true => self.lasso(&states, requirement, u64::MAX),
                    false => self.starvation(&states, requirement),
                };
                wanted &= !(u64::from(lasso.is_some()) << requirement);
                found.extend(lasso.map(|lasso| (requirement, lasso)));
            }
        }
        (found, None)
    }

    /// True if messages can be exchanged for ever within a component after GST, while a timer waits
    /// for the last of them. Such a run is unfair only because the model never enables the timer.
    fn blocks_a_timer(&mut self, states: &[u32]) -> bool {
        let label = self.component[states[0] as usize];
        let mut is_busy = |at: &u32| {
            let timers = self.timers(*at);
            !timers.is_empty() && self.tokens(*at).len() > timers.len()
        };
        let busy: Vec<u32> = states.iter().copied().filter(|at| is_busy(at)).collect();
        let blocks = self.split(&busy).iter().any(|part| {
            let neglected = self.portrait(part).neglected(Fairness::default());
            let timers = self.timers(part[0]);
            !neglected.is_empty() && neglected.iter().all(|token| timers.contains(token))
        });
        states.iter().for_each(|at| self.component[*at as usize] = label);
        blocks
    }

    /// The running timers of the correct processes in a state.
    fn timers(&mut self, at: u32) -> Vec<u32> {
        let state = self.graph.state(at);
        let roll = Roll::of(state, &mut self.expander.tables);
        let correct = members(roll.up).filter(|who| roll.mark_of(*who as u16) == 0);
        correct
            .flat_map(|who| self.expander.tables.seat(state.seats()[who]).timers.to_vec())
            .collect()
    }

    /// True if a run that takes every step of a component is fair. If not, its parts in which a
    /// fair run may still stay are added to `work`.
    fn is_fair(&mut self, states: &[u32], work: &mut Vec<Vec<u32>>) -> bool {
        if self.fairness.chance && self.seal(states) {
            work.extend(self.split(states));
            return false;
        }
        let portrait = self.portrait(states);
        if !portrait.neglected(Fairness::default()).is_empty() {
            return false;
        }
        let never = portrait.neglected(self.fairness);
        if !never.is_empty() {
            let mut can = |at: u32| self.possible(at).iter().any(|token| never.contains(token));
            let rest: Vec<u32> = states.iter().copied().filter(|at| !can(*at)).collect();
            states.iter().for_each(|at| self.component[*at as usize] = OUT);
            work.extend(self.split(&rest));
        }
        never.is_empty()
    }

    /// A fair run within a fair component in which some process waits and is never served.
    fn starvation(&mut self, states: &[u32], requirement: usize) -> Option<Lasso> {
        let ledger = self.graph.state(states[0]).ledger();
        let is_same = |at: &u32| self.graph.state(*at).ledger() == ledger;
        if states.iter().all(is_same) && !self.has_entries(states) {
            return self.lasso(states, requirement, u64::MAX);
        }
        let case = self.case(states[0]);
        let (label, leaky) = (self.component[states[0] as usize], std::mem::take(&mut self.leaky));
        let mut lasso = None;
        let n = self.expander.tables.source().group_size();
        for process in 0..n {
            self.starved = Some((requirement, process));
            let mut work = self.split(states);
            while let Some(part) = work.pop().filter(|_| lasso.is_none()) {
                if self.is_fair(&part, &mut work) {
                    lasso = self.lasso(&part, requirement, 1 << process);
                    let is_correct = (case.down | case.traitors) >> process & 1 == 0;
                    self.unclear |= u64::from(is_correct) << requirement;
                }
            }
            self.leaky.clear();
        }
        (self.starved, self.leaky) = (None, leaky);
        states.iter().for_each(|at| self.component[*at as usize] = label);
        lasso
    }

    /// True if some step within a component enters anything into the ledger.
    fn has_entries(&mut self, states: &[u32]) -> bool {
        states.iter().any(|at| self.edges(*at).iter().any(|edge| self.entry(*at, edge.step) != 0))
    }

    fn entry(&mut self, from: u32, step: Step) -> u32 {
        self.landing(from, step).entry
    }

    fn landing(&mut self, from: u32, step: Step) -> &Transition {
        let seat = self.graph.state(from).seats()[usize::from(step.process)];
        let (first, _) = self.expander.tables.land(seat, step.event);
        &self.expander.tables.known[(first + step.landing) as usize].landing
    }

    /// Who waits and who is served in a state, and at the moments of a step from it.
    fn waiting(&mut self, requirement: usize, at: u32, step: Option<Step>) -> Waiting {
        let entry = step.map_or((0, 0), |step| (step.process, self.entry(at, step)));
        let before = (self.graph.state(at).ledger(), self.case(at));
        let known = self.waits.entry((requirement, before, entry));
        *known.or_insert_with(|| self.expander.tables.source().waiting(requirement, before, entry))
    }

    /// True if a step stays in its component, and does not serve the process that is to starve.
    fn stays(&mut self, Edge { from, to, step }: Edge) -> bool {
        self.component[to as usize] == self.component[from as usize]
            && self.starved.is_none_or(|(requirement, process)| {
                self.waiting(requirement, from, Some(step)).served >> process & 1 == 0
            })
    }

    /// True if a state may come back for ever: calm has come if it must, and whoever must come
    /// back is there.
    fn counts(&mut self, at: u32) -> bool {
        let (state, scope) = (self.graph.state(at), self.expander.scope);
        let down = Roll::of(state, &mut self.expander.tables).down.count_ones();
        (state.spent().calm || !scope.calm) && down <= u32::from(scope.faulty_max)
    }

    /// The requirements that a run breaks if it comes back to a state for ever.
    fn broken(&mut self, at: u32) -> u64 {
        let case = self.case(at);
        self.expander.tables.judge(self.graph.state(at).ledger(), case)
    }

    fn case(&mut self, at: u32) -> Case {
        self.expander.case_of(self.graph.state(at), true)
    }

    /// The components of these states that have a circle in them.
    fn split(&mut self, states: &[u32]) -> Vec<Vec<u32>> {
        states.iter().for_each(|at| self.component[*at as usize] = self.fresh);
        let edges = states.iter().map(|at| (*at, self.inner_targets(*at))).collect();
        let split = components(states, &edges);
        states.iter().for_each(|at| self.component[*at as usize] = OUT);
        let mut kept = Vec::new();
        for part in split {
            let circle = part.len() > 1 || edges[&part[0]].contains(&part[0]);
            if circle {
                self.fresh += 1;
                part.iter().for_each(|at| self.component[*at as usize] = self.fresh);
                kept.push(part);
            }
        }
        self.fresh += 1;
        kept
    }

    /// The states to which the steps of a state lead within its component.
    fn inner_targets(&mut self, at: u32) -> Vec<u32> {
        if self.starved.is_some() || self.leaky.range((at, 0)..=(at, u32::MAX)).next().is_some() {
            return self.edges(at).iter().map(|edge| edge.to).collect();
        }
        let same = |to: &&u32| self.component[**to as usize] == self.component[at as usize];
        self.graph.targets(at).iter().filter(same).copied().collect()
    }

    /// The steps of a state that stay in its component, and do so by no chance.
    fn edges(&mut self, at: u32) -> Vec<Edge> {
        let steps = self.graph.steps(self.expander, at);
        let all = self.graph.targets(at).iter().zip(steps);
        all.map(|(to, step)| Edge { from: at, to: *to, step })
            .filter(|edge| !self.leaky.contains(&(at, edge.step.event)) && self.stays(*edge))
            .collect()
    }

    /// Notes the events that can lead out of a component by chance; true if there are new ones.
    fn seal(&mut self, states: &[u32]) -> bool {
        let mut new = false;
        for at in states {
            let steps = self.graph.steps(self.expander, *at);
            let mut stays: FxHashMap<u32, (bool, bool)> = FxHashMap::default();
            for (to, step) in self.graph.targets(*at).iter().zip(steps) {
                let here = self.stays(Edge { from: *at, to: *to, step });
                let (some, all) = stays.entry(step.event).or_insert((false, true));
                (*some, *all) = (*some || here, *all && here);
            }
            for (event, (some, all)) in stays {
                new |= some && !all && self.leaky.insert((*at, event));
            }
        }
        new
    }

    fn portrait(&mut self, states: &[u32]) -> Portrait {
        let mut portrait = Portrait::default();
        for at in states {
            self.add_state(&mut portrait, *at);
            for edge in self.edges(*at) {
                self.add_step(&mut portrait, edge);
            }
        }
        portrait
    }

    fn add_state(&mut self, portrait: &mut Portrait, at: u32) {
        let tokens = self.tokens(at);
        match &mut portrait.lasting {
            None => portrait.lasting = Some(tokens),
            Some(lasting) => lasting.retain(|token| tokens.contains(token)),
        }
        if self.fairness.strong {
            portrait.possible.extend(self.possible(at));
        }
    }

    /// What a step takes: its event, and the timers that it sets anew.
    fn add_step(&mut self, portrait: &mut Portrait, edge: Edge) {
        let Edge { from, step, .. } = edge;
        if matches!(step.kind, Kind::Deliver | Kind::Timer | Kind::Request) {
            portrait.taken.insert(step.event);
        }
        portrait.renewed.extend(&self.landing(from, step).how.sets);
    }

    /// What must be taken, or taken back, in a fair run that stays in a state.
    fn tokens(&mut self, at: u32) -> BTreeSet<u32> {
        let state = self.graph.state(at);
        let roll = Roll::of(state, &mut self.expander.tables);
        let mut tokens = BTreeSet::new();
        for event in state.messages().iter().filter(|event| **event & WEAK == 0) {
            let to = self.expander.tables.event(*event).to;
            if roll.is_up(to) && !self.expander.waits(state, to, *event) {
                tokens.insert(*event);
            }
        }
        for (who, seat) in state.seats().iter().enumerate() {
            if roll.is_up(who as u16) && roll.mark_of(who as u16) == 0 {
                let info = self.expander.tables.seat(*seat);
                tokens.extend(info.timers.iter().copied().chain(info.request));
            }
        }
        tokens
    }

    /// What can happen in a state at correct processes: what is on its way over links that lose
    /// messages counts too.
    fn possible(&mut self, at: u32) -> BTreeSet<u32> {
        let state = self.graph.state(at);
        let roll = Roll::of(state, &mut self.expander.tables);
        let correct = |who: u16| roll.is_up(who) && roll.mark_of(who) == 0;
        let mut possible: BTreeSet<u32> = self
            .graph
            .steps(self.expander, at)
            .iter()
            .filter(|step| matches!(step.kind, Kind::Timer | Kind::Request))
            .filter(|step| correct(step.process))
            .map(|step| step.event)
            .collect();
        for event in state.messages() {
            let info = self.expander.tables.event(*event);
            let waits = self.expander.waits(state, info.to, event & !WEAK);
            if correct(info.to) && correct(info.from) && !waits {
                possible.insert(event & !WEAK);
            }
        }
        possible
    }
}
