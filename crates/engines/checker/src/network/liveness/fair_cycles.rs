//! Finds fair cycles in the state graph that violate a liveness property, by SCC decomposition.
//!
//! A *token* of a state is a pending event at a correct process: a message that must arrive, a
//! running timer, or a waiting request. Weak fairness (justice) demands that every token is
//! eventually taken or withdrawn. An infinite run eventually stays within one strongly connected
//! component (SCC). The SCC has a weakly fair cycle if and only if no token is present in all of
//! its states and taken by none of its steps (Lichtenstein, Pnueli 1985).
//!
//! Strong fairness (compassion) demands that an event enabled infinitely often occurs infinitely
//! often. If an SCC enables an event but never takes it, the enabling states are removed and the
//! rest is decomposed again (Emerson, Lei 1987). Fair loss has two such demands, on steps: a
//! message that is sent infinitely often arrives, and one that arrives infinitely often is sent
//! again (Cachin, Guerraoui, Rodrigues 2011, 2.4.2).
//!
//! With probabilistic choices, a scheduler can confine a run to a set of states only if every
//! outcome of each scheduled event stays in the set: an *end component* (de Alfaro 1997). If no
//! fair end component leaves an obligation pending, the property holds with probability 1 under
//! every scheduler. Of the outcomes among which the adversary picks, one suffices.
//!
//! A fair SCC violates a persistence property if the monitor reports a violation at any point in
//! it. For a leads-to property, the steps that serve a process are removed, one process at a time,
//! and the rest is searched for a fair SCC in which that process waits.
//!
//! Under partial synchrony every fair run reaches GST, so only cycles after GST count. Processes
//! that must restart eventually do, so only cycles with no more processes down than may fail count.

mod lasso;

use std::collections::BTreeSet;

use quorate_kernel::Fairness as ActionFairness;
use rustc_hash::FxHashMap;

use super::scc::components;
use super::state_graph::StateGraph;
use crate::inputs_and_results::StopReason;
use crate::network::global_state_encoding::{ProcessMasks, members};
use crate::network::graph_search_limits::GraphSearchLimits;
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::{Idleness, LOSABLE, LivenessStatus, RunStatus};
use crate::network::model::transition_table::TransitionEffects;
use crate::network::question::fairness::Fairness;
use crate::network::question::scope::Durations;
use crate::network::successors::SuccessorGenerator;

/// An infinite run as a stem from an initial state followed by a cycle. Each step is paired with
/// its target state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Lasso {
    pub(crate) root: u32,
    pub(crate) stem: Vec<(u32, Step)>,
    pub(crate) cycle: Vec<(u32, Step)>,
}

/// The cache key of a step's liveness status: the requirement, the observations id and run status
/// before the step, and the step's process and the id of its observable events.
type LivenessStatusKey = (usize, (u32, RunStatus), (u16, u32));

/// Searches a state graph for fair cycles that violate liveness properties.
pub(crate) struct FairCycleFinder<'g, 's> {
    graph: &'g StateGraph,
    expander: &'g mut SuccessorGenerator<'s>,
    fairness: Fairness,
    /// The SCC label of each state, or `EXCLUDED`.
    component: Vec<u32>,
    next_label: u32,
    /// The steps that a fair run which stays in their SCC cannot take infinitely often, as (state,
    /// event, branch).
    removed: BTreeSet<(u32, u32, u32)>,
    /// The (requirement, process) pair being tested for starvation. Steps that fulfil that
    /// process's obligation are ignored.
    starved: Option<(usize, usize)>,
    /// A cache of which processes have pending or fulfilled liveness obligations in a state or
    /// step; see [`FairCycleFinder::waiting`].
    waits: FxHashMap<LivenessStatusKey, LivenessStatus>,
    /// The bit set of the liveness requirements that the cycle search could neither prove nor
    /// refute; see [`SearchFindings::inconclusive`](crate::network::SearchFindings::inconclusive).
    pub(crate) inconclusive: u64,
    /// True if a timer can be blocked forever after GST; see
    /// [`SearchFindings::blocks_timers`](crate::network::SearchFindings::blocks_timers).
    pub(crate) blocks_timers: bool,
}

/// The SCC label of a state that has been removed from consideration.
pub(crate) const EXCLUDED: u32 = u32::MAX;

/// An edge of the state graph within a strongly connected component: source, target and step.
#[derive(Clone, Copy)]
struct SccEdge {
    from: u32,
    to: u32,
    step: Step,
}

/// Something that a fair cycle must have.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Duty {
    /// A step takes this event.
    Take(u32),
    /// A step sends this message.
    Send(u32),
}

/// What matters for fairness in a set of states and steps.
#[derive(Default)]
struct FairnessSummary {
    /// The tokens of every state.
    always_pending: Option<BTreeSet<u32>>,
    /// The timers that some step sets anew.
    renewed: BTreeSet<u32>,
    /// What strong fairness and fair loss demand, because of some state or step.
    due: BTreeSet<Duty>,
    done: BTreeSet<Duty>,
}

impl FairnessSummary {
    /// Returns the ids of the events that are never taken although weak fairness requires it.
    fn starved_tokens(&self) -> Vec<u32> {
        let is_starved =
            |token: &u32| !self.renewed.contains(token) && !self.done.contains(&Duty::Take(*token));
        self.always_pending.iter().flatten().copied().filter(is_starved).collect()
    }

    /// Returns the demands of strong fairness and fair loss that are not met.
    fn unmet(&self) -> BTreeSet<Duty> {
        &self.due - &self.done
    }
}

impl<'g, 's> FairCycleFinder<'g, 's> {
    pub(crate) fn new(
        graph: &'g StateGraph,
        expander: &'g mut SuccessorGenerator<'s>,
        fairness: Fairness,
    ) -> Self {
        let component = vec![EXCLUDED; graph.len()];
        let (removed, waits, next_label, starved, inconclusive, blocks_timers) = Default::default();
        Self {
            graph,
            expander,
            fairness,
            component,
            next_label,
            removed,
            starved,
            waits,
            inconclusive,
            blocks_timers,
        }
    }

    /// Returns a fair violating lasso for each requirement in `wanted` that has one.
    pub(crate) fn find(
        &mut self,
        mut wanted: u64,
        limits: &GraphSearchLimits<'_>,
    ) -> (Vec<(usize, Lasso)>, Option<StopReason>) {
        let all: Vec<u32> = (0..self.graph.len() as u32).filter(|at| self.may_recur(*at)).collect();
        let persistence = self.expander.tables.system().persistence_requirements();
        let mut found = Vec::new();
        let mut work = self.cyclic_components(&all);
        // Start with the SCCs whose states were found first, because their stems are short.
        work.sort_unstable_by_key(|component| std::cmp::Reverse(component.iter().min().copied()));
        self.blocks_timers = self.expander.scope.has_gst
            && self.expander.scope.durations != Durations::Exact
            && work.iter().any(|states| self.blocks_a_timer(states));
        while let Some(states) = work.pop().filter(|_| wanted != 0) {
            if let Some(stop) = limits.stop_reason(0) {
                return (found, Some(stop));
            }
            limits.spend(states.len() as u64);
            let suspect =
                states.iter().fold(persistence, |set, at| set | self.violated(*at)) & wanted;
            if suspect == 0 || !self.is_fair(&states, &mut work) {
                continue;
            }
            for requirement in members(suspect) {
                let lasso = match persistence >> requirement & 1 == 1 {
                    true => self.lasso(&states, requirement, u64::MAX),
                    false => self.starvation_lasso(&states, requirement),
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
        let blocks = self.cyclic_components(&busy).iter().any(|part| {
            let starved_tokens = self.summarise(part).starved_tokens();
            let timers = self.timers(part[0]);
            !starved_tokens.is_empty() && starved_tokens.iter().all(|token| timers.contains(token))
        });
        states.iter().for_each(|at| self.component[*at as usize] = label);
        blocks
    }

    /// Returns the running timers of the correct processes in a state.
    fn timers(&mut self, at: u32) -> Vec<u32> {
        let state = self.graph.state(at);
        let masks = ProcessMasks::of(state, &mut self.expander.tables);
        let correct = members(masks.up).filter(|who| masks.loss_flag(*who as u16) == 0);
        correct
            .flat_map(|who| {
                self.expander.tables.state_info(state.local_states()[who]).timers.to_vec()
            })
            .collect()
    }

    /// Returns true if the run that takes every step of an SCC infinitely often is fair. Otherwise
    /// adds to `work` the sub-components that may still contain a fair cycle.
    fn is_fair(&mut self, states: &[u32], work: &mut Vec<Vec<u32>>) -> bool {
        if self.fairness.probabilistic && self.remove_escaping(states) {
            work.extend(self.cyclic_components(states));
            return false;
        }
        let summary = self.summarise(states);
        if !summary.starved_tokens().is_empty() {
            return false;
        }
        let unmet = summary.unmet();
        if unmet.is_empty() {
            return true;
        }
        let mut rest = Vec::new();
        for &at in states {
            for edge in self.edges(at) {
                if self.duties_of(edge).iter().any(|duty| unmet.contains(duty)) {
                    self.removed.insert((at, edge.step.event, edge.step.branch));
                }
            }
            let is_kept =
                self.strongly_enabled(at).iter().all(|event| !unmet.contains(&Duty::Take(*event)));
            rest.extend(is_kept.then_some(at));
        }
        states.iter().for_each(|at| self.component[*at as usize] = EXCLUDED);
        work.extend(self.cyclic_components(&rest));
        false
    }

    /// Returns a fair lasso within a fair SCC in which some process has a liveness obligation that
    /// is never fulfilled.
    fn starvation_lasso(&mut self, states: &[u32], requirement: usize) -> Option<Lasso> {
        let observations = self.graph.state(states[0]).observations();
        let is_same = |at: &u32| self.graph.state(*at).observations() == observations;
        if states.iter().all(is_same) && !self.has_entries(states) {
            return self.lasso(states, requirement, u64::MAX);
        }
        let status = self.status(states[0]);
        let (label, removed) =
            (self.component[states[0] as usize], std::mem::take(&mut self.removed));
        let mut lasso = None;
        let n = self.expander.tables.system().group_size();
        for process in 0..n {
            self.starved = Some((requirement, process));
            let mut work = self.cyclic_components(states);
            while let Some(part) = work.pop().filter(|_| lasso.is_none()) {
                if self.is_fair(&part, &mut work) {
                    lasso = self.lasso(&part, requirement, 1 << process);
                    let is_correct = (status.down | status.traitors) >> process & 1 == 0;
                    self.inconclusive |= u64::from(is_correct) << requirement;
                }
            }
            self.removed.clear();
        }
        (self.starved, self.removed) = (None, removed);
        states.iter().for_each(|at| self.component[*at as usize] = label);
        lasso
    }

    /// Returns true if some step within an SCC has an observable event, such as an input or output.
    fn has_entries(&mut self, states: &[u32]) -> bool {
        states.iter().any(|at| self.edges(*at).iter().any(|edge| self.entry(*at, edge.step) != 0))
    }

    fn entry(&mut self, from: u32, step: Step) -> u32 {
        if step.kind.is_local() { self.effects(from, step).entry } else { 0 }
    }

    fn effects(&mut self, from: u32, step: Step) -> &TransitionEffects {
        let local_state = self.graph.state(from).local_states()[usize::from(step.process)];
        let (first, _) = self.expander.tables.transition_range(local_state, step.event);
        self.expander.tables.effects((first + step.branch) as usize)
    }

    /// Returns the processes whose obligation under a liveness requirement is pending, and those
    /// whose obligation is fulfilled, in a state and, if given, during a step from it.
    fn waiting(&mut self, requirement: usize, at: u32, step: Option<Step>) -> LivenessStatus {
        let entry = step.map_or((0, 0), |step| (step.process, self.entry(at, step)));
        let before = (self.graph.state(at).observations(), self.status(at));
        let known = self.waits.entry((requirement, before, entry));
        *known.or_insert_with(|| self.expander.tables.system().waiting(requirement, before, entry))
    }

    /// Returns true if a step stays in its SCC, is not removed, and does not fulfil the obligation
    /// of the process being tested for starvation.
    fn stays(&mut self, SccEdge { from, to, step }: SccEdge) -> bool {
        self.component[to as usize] == self.component[from as usize]
            && !self.removed.contains(&(from, step.event, step.branch))
            && self.starved.is_none_or(|(requirement, process)| {
                self.waiting(requirement, from, Some(step)).served >> process & 1 == 0
            })
    }

    /// Returns true if a state may recur in a fair run: GST has passed if required, and no more
    /// processes are down than may fail.
    fn may_recur(&mut self, at: u32) -> bool {
        let (state, scope) = (self.graph.state(at), self.expander.scope);
        let down = ProcessMasks::of(state, &mut self.expander.tables).down;
        (state.usage().after_gst || !scope.has_gst) && scope.tolerates(down, 0)
    }

    /// Returns the requirements violated by a run that visits this state infinitely often.
    fn violated(&mut self, at: u32) -> u64 {
        let status = self.status(at);
        self.expander.tables.violations(self.graph.state(at).observations(), status)
    }

    fn status(&mut self, at: u32) -> RunStatus {
        self.expander.status_of(self.graph.state(at), true)
    }

    /// Decomposes `states` into SCCs, labels those that contain a cycle, and returns them.
    fn cyclic_components(&mut self, states: &[u32]) -> Vec<Vec<u32>> {
        states.iter().for_each(|at| self.component[*at as usize] = self.next_label);
        let edges = states.iter().map(|at| (*at, self.inner_targets(*at))).collect();
        let sccs = components(states, &edges);
        states.iter().for_each(|at| self.component[*at as usize] = EXCLUDED);
        let mut cyclic = Vec::new();
        for part in sccs {
            let has_cycle = part.len() > 1 || edges[&part[0]].contains(&part[0]);
            if has_cycle {
                self.next_label += 1;
                part.iter().for_each(|at| self.component[*at as usize] = self.next_label);
                cyclic.push(part);
            }
        }
        self.next_label += 1;
        cyclic
    }

    /// Returns the successors of a state within its SCC.
    fn inner_targets(&mut self, at: u32) -> Vec<u32> {
        if self.starved.is_some() || self.removed.range((at, 0, 0)..(at + 1, 0, 0)).next().is_some()
        {
            return self.edges(at).iter().map(|edge| edge.to).collect();
        }
        let same = |to: &&u32| self.component[**to as usize] == self.component[at as usize];
        self.graph.targets(at).iter().filter(same).copied().collect()
    }

    /// Returns the steps from a state that [stay](Self::stays).
    fn edges(&mut self, at: u32) -> Vec<SccEdge> {
        let steps = self.graph.steps(self.expander, at);
        let all = self.graph.targets(at).iter().zip(steps);
        all.map(|(to, step)| SccEdge { from: at, to: *to, step })
            .filter(|edge| self.stays(*edge))
            .collect()
    }

    /// Removes the steps that stay in the SCC only by chance, since another result of a random
    /// choice leaves it. Returns true if there were any.
    fn remove_escaping(&mut self, states: &[u32]) -> bool {
        let before = self.removed.len();
        for &at in states {
            let steps = self.graph.steps(self.expander, at);
            let mut outcomes: FxHashMap<u32, Vec<Outcome>> = FxHashMap::default();
            for (&to, step) in self.graph.targets(at).iter().zip(steps) {
                let stays = self.stays(SccEdge { from: at, to, step });
                let draws = if step.kind.is_local() {
                    self.effects(at, step).details.draws.clone()
                } else {
                    Box::default()
                };
                outcomes.entry(step.event).or_default().push(Outcome {
                    draws,
                    branch: step.branch,
                    stays,
                });
            }
            for (event, mut all) in outcomes {
                all.sort_unstable();
                let safe = confining(&all, 0);
                let unsafe_ones = all.iter().filter(|one| one.stays && !safe.contains(&one.branch));
                self.removed.extend(unsafe_ones.map(|one| (at, event, one.branch)));
            }
        }
        self.removed.len() > before
    }

    fn summarise(&mut self, states: &[u32]) -> FairnessSummary {
        let mut summary = FairnessSummary::default();
        for at in states {
            self.add_state(&mut summary, *at);
            for edge in self.edges(*at) {
                self.add_step(&mut summary, edge);
            }
        }
        summary
    }

    fn add_state(&mut self, summary: &mut FairnessSummary, at: u32) {
        let tokens = self.tokens(at);
        match &mut summary.always_pending {
            None => summary.always_pending = Some(tokens),
            Some(always_pending) => always_pending.retain(|token| tokens.contains(token)),
        }
        summary.due.extend(self.strongly_enabled(at).into_iter().map(Duty::Take));
    }

    /// Adds a step to a fairness summary: its event counts as taken, and the timers that it sets as
    /// renewed.
    fn add_step(&mut self, summary: &mut FairnessSummary, edge: SccEdge) {
        let SccEdge { from, step, .. } = edge;
        let takes_token =
            matches!(step.kind, StepKind::Deliver | StepKind::Timer | StepKind::Request);
        if takes_token && !self.is_idle(from, step) {
            summary.done.insert(Duty::Take(step.event));
        }

        if step.kind.is_local() {
            let effects = self.effects(from, step);
            summary.done.extend(effects.sends.iter().copied().map(Duty::Send));
            let mut renewed = effects.details.timers_set.clone();

            // An action is enabled in states. That a step disables it for a moment, or sets its
            // timer again after doing nothing, does not end its wait.
            if takes_token {
                let local_state = self.graph.state(from).local_states()[usize::from(step.process)];
                let actions = &self.expander.tables.state_info(local_state).actions;
                renewed.retain(|timer| actions.iter().all(|action| action.id != *timer));
            }
            summary.renewed.extend(renewed);
        }
        summary.due.extend(self.duties_of(edge));
    }

    /// Returns true for a step of a fair action that does not count as taking it.
    fn is_idle(&mut self, from: u32, step: Step) -> bool {
        match self.effects(from, step).details.idleness {
            None => false,
            Some(Idleness::ByAdversary) => true,
            // A coin that may fall the same way for ever can make every attempt fail.
            Some(Idleness::ByChance) => self.fairness.probabilistic,
        }
    }

    /// Returns what fair loss demands of a run that takes this step infinitely often.
    fn duties_of(&mut self, SccEdge { from, to, step }: SccEdge) -> Vec<Duty> {
        if !self.expander.scope.has_fair_loss() || !step.kind.is_local() {
            return Vec::new();
        }
        let (after, sends) = (self.graph.state(to), self.effects(from, step).sends.clone());
        let masks = ProcessMasks::of(after, &mut self.expander.tables);
        let is_correct = |who: u16| masks.is_up(who) && masks.loss_flag(who) == 0;
        let mut duties =
            Vec::from_iter((step.kind == StepKind::Deliver).then_some(Duty::Send(step.event)));
        // A message that is not in flight after the step is obsolete, and could arrive without
        // effect.
        for event in sends.into_iter().filter(|event| after.messages().contains(&(event | LOSABLE)))
        {
            let link = self.expander.tables.event(event);
            if is_correct(link.from)
                && is_correct(link.to)
                && !self.expander.is_postponed(after, link.to, event)
            {
                duties.push(Duty::Take(event));
            }
        }
        duties
    }

    /// Returns the pending events of a state that weak fairness requires to be taken or withdrawn.
    fn tokens(&mut self, at: u32) -> BTreeSet<u32> {
        let state = self.graph.state(at);
        let masks = ProcessMasks::of(state, &mut self.expander.tables);
        let mut tokens = BTreeSet::new();
        for event in state.messages().iter().filter(|event| **event & LOSABLE == 0) {
            let to = self.expander.tables.event(*event).to;
            if masks.is_up(to) && !self.expander.is_postponed(state, to, *event) {
                tokens.insert(*event);
            }
        }
        for (who, local_state) in state.local_states().iter().enumerate() {
            if masks.is_up(who as u16) && masks.loss_flag(who as u16) == 0 {
                let info = self.expander.tables.state_info(*local_state);
                tokens.extend(info.timers.iter().copied().chain(info.request));
                tokens.extend(
                    info.actions.iter().filter(|action| action.is_fair()).map(|action| action.id),
                );
            }
        }
        tokens
    }

    /// Returns the enabled events of a state to which strong fairness applies: the strongly fair
    /// actions, and all tokens if the question asks for strong fairness.
    fn strongly_enabled(&mut self, at: u32) -> BTreeSet<u32> {
        let (state, mut enabled) = (self.graph.state(at), BTreeSet::new());
        let masks = ProcessMasks::of(state, &mut self.expander.tables);
        for who in members(masks.up & masks.has_request & !masks.crash_stop) {
            let actions = self.expander.tables.state_info(state.local_states()[who]).actions.iter();
            enabled.extend(
                actions.filter(|one| one.fairness == ActionFairness::Strong).map(|one| one.id),
            );
        }
        if self.fairness.strong {
            let (tokens, steps) = (self.tokens(at), self.graph.steps(self.expander, at));
            enabled
                .extend(steps.iter().map(|step| step.event).filter(|event| tokens.contains(event)));
        }
        enabled
    }
}

/// One outcome of an event in a state.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Outcome {
    /// The choices that lead to it, unless all are random.
    draws: Box<[(u32, bool)]>,
    branch: u32,
    /// Whether its step stays in the SCC.
    stays: bool,
}

/// Returns the branches that the adversary can allow without any risk of leaving the SCC. The
/// `outcomes` are sorted, and agree in their first `depth` choices.
fn confining(outcomes: &[Outcome], depth: usize) -> Vec<u32> {
    if outcomes.iter().all(|one| one.draws.len() <= depth) {
        let all_stay = outcomes.iter().all(|one| one.stays);
        return outcomes.iter().filter(|_| all_stay).map(|one| one.branch).collect();
    }
    let parts = outcomes.chunk_by(|one, other| one.draws.get(depth) == other.draws.get(depth));
    let parts = Vec::from_iter(parts.map(|part| confining(part, depth + 1)));
    let is_random = outcomes[0].draws.get(depth).is_none_or(|(_, is_random)| *is_random);
    if is_random && parts.iter().any(Vec::is_empty) { Vec::new() } else { parts.concat() }
}
