//! Finds fair cycles in the state graph that violate a liveness property, by SCC decomposition.
//!
//! A *token* of a state is a pending event at a correct process: a message that must arrive, a
//! running timer, or a waiting request. Weak fairness (justice) demands that every token is
//! eventually taken or withdrawn. An infinite run eventually stays within one strongly connected
//! component (SCC). The SCC has a weakly fair cycle if and only if no token is present in all of
//! its states and taken by none of its steps (Lichtenstein, Pnueli 1985).
//!
//! Strong fairness (compassion) demands that an event enabled infinitely often occurs infinitely
//! often, so a link used forever delivers something. If an SCC enables an event but never takes it,
//! the enabling states are removed and the rest is decomposed again (Emerson, Lei 1987).
//!
//! With probabilistic choices, a scheduler can confine a run to a set of states only if every
//! outcome of each scheduled event stays in the set: an *end component* (de Alfaro 1997). If no
//! fair end component leaves an obligation pending, the property holds with probability 1 under
//! every scheduler.
//!
//! A fair SCC violates a persistence property if the monitor reports a violation at any point in
//! it. For a leads-to property, the steps that serve a process are removed, one process at a time,
//! and the rest is searched for a fair SCC in which that process waits.
//!
//! Under partial synchrony every fair run reaches GST, so only cycles after GST count. Processes
//! that must restart eventually do, so only cycles with no more processes down than may fail count.

mod lasso;

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::scc::components;
use super::state_graph::StateGraph;
use crate::inputs_and_results::StopReason;
use crate::network::global_state_encoding::{ProcessMasks, members};
use crate::network::graph_search_limits::GraphSearchLimits;
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::{LOSABLE, LivenessStatus, RunStatus};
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
    /// The (state, event) pairs that have a random outcome outside the state's SCC.
    escaping: BTreeSet<(u32, u32)>,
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

/// The events that matter for fairness in a set of states and steps: those pending in every state,
/// and those taken, renewed or enabled somewhere.
#[derive(Default)]
struct FairnessSummary {
    always_pending: Option<BTreeSet<u32>>,
    taken: BTreeSet<u32>,
    renewed: BTreeSet<u32>,
    enabled: BTreeSet<u32>,
}

impl FairnessSummary {
    /// Returns the ids of the events that are never taken although fairness requires it.
    fn starved_tokens(&self, fairness: Fairness) -> Vec<u32> {
        let always_pending =
            self.always_pending.iter().flatten().filter(|one| !self.renewed.contains(one));
        let enabled = self.enabled.iter().filter(|_| fairness.strong);
        always_pending.chain(enabled).filter(|token| !self.taken.contains(token)).copied().collect()
    }
}

impl<'g, 's> FairCycleFinder<'g, 's> {
    pub(crate) fn new(
        graph: &'g StateGraph,
        expander: &'g mut SuccessorGenerator<'s>,
        fairness: Fairness,
    ) -> Self {
        let component = vec![EXCLUDED; graph.len()];
        let (escaping, waits, next_label, starved, inconclusive, blocks_timers) =
            Default::default();
        Self {
            graph,
            expander,
            fairness,
            component,
            next_label,
            escaping,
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
            let starved_tokens = self.summarise(part).starved_tokens(Fairness::default());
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
        if self.fairness.probabilistic && self.mark_escaping(states) {
            work.extend(self.cyclic_components(states));
            return false;
        }
        let summary = self.summarise(states);
        if !summary.starved_tokens(Fairness::default()).is_empty() {
            return false;
        }
        let never_taken = summary.starved_tokens(self.fairness);
        if !never_taken.is_empty() {
            let mut can =
                |at: u32| self.enabled(at).iter().any(|token| never_taken.contains(token));
            let rest: Vec<u32> = states.iter().copied().filter(|at| !can(*at)).collect();
            states.iter().for_each(|at| self.component[*at as usize] = EXCLUDED);
            work.extend(self.cyclic_components(&rest));
        }
        never_taken.is_empty()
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
        let (label, escaping) =
            (self.component[states[0] as usize], std::mem::take(&mut self.escaping));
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
            self.escaping.clear();
        }
        (self.starved, self.escaping) = (None, escaping);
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

    /// Returns true if a step stays in its SCC and does not fulfil the obligation of the process
    /// being tested for starvation.
    fn stays(&mut self, SccEdge { from, to, step }: SccEdge) -> bool {
        self.component[to as usize] == self.component[from as usize]
            && self.starved.is_none_or(|(requirement, process)| {
                self.waiting(requirement, from, Some(step)).served >> process & 1 == 0
            })
    }

    /// Returns true if a state may recur in a fair run: GST has passed if required, and no more
    /// processes are down than may fail.
    fn may_recur(&mut self, at: u32) -> bool {
        let (state, scope) = (self.graph.state(at), self.expander.scope);
        let down = ProcessMasks::of(state, &mut self.expander.tables).down.count_ones();
        (state.usage().after_gst || !scope.has_gst) && down <= u32::from(scope.faulty_max)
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
        if self.starved.is_some() || self.escaping.range((at, 0)..=(at, u32::MAX)).next().is_some()
        {
            return self.edges(at).iter().map(|edge| edge.to).collect();
        }
        let same = |to: &&u32| self.component[**to as usize] == self.component[at as usize];
        self.graph.targets(at).iter().filter(same).copied().collect()
    }

    /// Returns the steps from a state that stay in its SCC, except those whose event is marked in
    /// `escaping` and those that serve the process being tested for starvation.
    fn edges(&mut self, at: u32) -> Vec<SccEdge> {
        let steps = self.graph.steps(self.expander, at);
        let all = self.graph.targets(at).iter().zip(steps);
        all.map(|(to, step)| SccEdge { from: at, to: *to, step })
            .filter(|edge| !self.escaping.contains(&(at, edge.step.event)) && self.stays(*edge))
            .collect()
    }

    /// Marks the events with random outcomes both inside and outside the SCC. Returns true if any
    /// is newly marked.
    fn mark_escaping(&mut self, states: &[u32]) -> bool {
        let mut new = false;
        for at in states {
            let steps = self.graph.steps(self.expander, *at);
            let mut stays: FxHashMap<u32, (bool, bool)> = FxHashMap::default();
            for (to, step) in self.graph.targets(*at).iter().zip(steps) {
                let here = self.stays(SccEdge { from: *at, to: *to, step });
                let (some, all) = stays.entry(step.event).or_insert((false, true));
                (*some, *all) = (*some || here, *all && here);
            }
            for (event, (some, all)) in stays {
                new |= some && !all && self.escaping.insert((*at, event));
            }
        }
        new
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
        if self.fairness.strong {
            summary.enabled.extend(self.enabled(at));
        }
    }

    /// Adds a step to a fairness summary: its event counts as taken, and the timers that it sets as
    /// renewed.
    fn add_step(&mut self, summary: &mut FairnessSummary, edge: SccEdge) {
        let SccEdge { from, step, .. } = edge;
        if matches!(step.kind, StepKind::Deliver | StepKind::Timer | StepKind::Request) {
            summary.taken.insert(step.event);
        }
        if step.kind.is_local() {
            summary.renewed.extend(&self.effects(from, step).details.timers_set);
        }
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
                    info.actions.iter().filter(|action| action.is_fair).map(|action| action.id),
                );
            }
        }
        tokens
    }

    /// Returns the events enabled at correct processes in a state, including messages in flight on
    /// lossy links.
    fn enabled(&mut self, at: u32) -> BTreeSet<u32> {
        let state = self.graph.state(at);
        let masks = ProcessMasks::of(state, &mut self.expander.tables);
        let correct = |who: u16| masks.is_up(who) && masks.loss_flag(who) == 0;
        let mut enabled: BTreeSet<u32> = self
            .graph
            .steps(self.expander, at)
            .iter()
            .filter(|step| matches!(step.kind, StepKind::Timer | StepKind::Request))
            .filter(|step| correct(step.process))
            .map(|step| step.event)
            .collect();
        let tokens = self.tokens(at);
        enabled.retain(|event| tokens.contains(event));
        for event in state.messages() {
            let info = self.expander.tables.event(*event);
            let waits = self.expander.is_postponed(state, info.to, event & !LOSABLE);
            if correct(info.to) && correct(info.from) && !waits {
                enabled.insert(event & !LOSABLE);
            }
        }
        enabled
    }
}
