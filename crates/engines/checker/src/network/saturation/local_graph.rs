//! The steps of single processes, as a graph that is built on demand.

mod facts;

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Process, ProcessSet, Protocol};
use rustc_hash::{FxHashMap, FxHashSet};

use self::facts::{Facts, ObservedStep};
use super::items::{Item, ItemSet, Items, NOTHING};
use super::limits::{Budget, Cost, Work};
use super::local_steps::{Edge, LocalSteps};
use super::{Interner, Result};
use crate::StopReason;
use crate::network::model::id_map::IdMap;

use crate::network::model::step::{Step, StepKind};

use crate::network::model::transition::{CheckedHistories, ProcessFault, RunStatus};
use crate::network::model::transition_system::TransitionSystem;
use crate::network::model::transition_table::CachedTransition;
use crate::network::protocol::{
    DurableState, InternTable, LocalState, ObservableEvent, ProcessEvent, ProcessState,
};
use crate::network::question::scope::NetworkQuestion;

/// A local state, with what the requirements keep of its process's history.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Node {
    pub(super) state: u32,
    pub(super) summary: u32,
}

/// A range of indices into [`LocalGraph::edges`].
type Edges = (u32, u32);

#[derive(Default)]
struct Adjacency {
    /// The edges that need no message.
    own: Option<Edges>,
    /// The edges of each delivery and each signed lie, by its event.
    by_event: IdMap<Edges>,
}

/// What can be delivered to a process.
#[derive(Default)]
pub(super) struct Inbox {
    messages: Vec<u32>,
    /// The local states of the traitors that can pass on signatures.
    eavesdroppers: Vec<u32>,
}

/// The node after one or two steps, and the items that they add.
type Outcome = (Node, Vec<u32>);

/// A step that no crash interrupts.
struct CompletedStep {
    outcome: Outcome,
    /// The process to which the current ballot must belong, in a proof for all ballots.
    owner: Option<Process>,
}

pub(super) struct LocalGraph<'q> {
    pub(super) interner: Interner<'q>,
    pub(super) items: Items,
    pub(super) facts: Facts,
    pub(super) work: Work<'q>,
    pub(super) budget: Budget,
    pub(super) nodes: InternTable<Node>,
    adjacency: Vec<Adjacency>,
    /// For each node, the kinds of event that were left in some state that has it.
    pub(super) afforded: Vec<Cost>,
    /// For each node, the id of its stable storage, if the search is widened.
    pub(super) storage: Vec<u32>,
    storages: InternTable<Option<DurableState<AnyProtocol>>>,
    pub(super) edges: Vec<Edge>,
    /// For each edge, its step and its restart.
    pub(super) steps: Vec<(Step, Option<Step>)>,
    signed_lies: FxHashMap<Vec<u32>, Box<[u32]>>,
    pub(super) exceeds_rounds: bool,
    /// The rules that fired in steps without any effect.
    pub(super) idle_rules: u64,
    /// Those steps themselves, as (local state, event), if the handlers report points of their
    /// code.
    pub(super) idle_steps: Vec<(u32, u32)>,
}

impl<'q> LocalGraph<'q> {
    pub(super) fn new(
        question: &'q NetworkQuestion<'q, AnyProtocol>,
        served: u64,
        work: Work<'q>,
    ) -> Self {
        let interner = Interner::new(question);
        interner.annotations.set_hypothetical(true);

        Self {
            items: Items::new(question.requirements.len()),
            facts: Facts::new(&interner, served),
            interner,
            work,
            budget: Budget::of(&question.scope),
            nodes: InternTable::default(),
            adjacency: Vec::new(),
            afforded: Vec::new(),
            storage: Vec::new(),
            storages: InternTable::default(),
            edges: Vec::new(),
            steps: Vec::new(),
            signed_lies: FxHashMap::default(),
            exceeds_rounds: false,
            idle_rules: 0,
            idle_steps: Vec::new(),
        }
    }

    pub(super) fn intern(&mut self, node: Node) -> u32 {
        let id = self.nodes.insert_full(node).0;
        if self.interner.question.scope.is_widened && id == self.storage.len() {
            let durable = match &self.local_state(node).state {
                ProcessState::Up(up) => Some(up.durable.clone()),
                _ => None,
            };
            self.storage.push(self.storages.insert_full(durable).0 as u32);
        }
        self.adjacency.resize_with(self.nodes.len(), Adjacency::default);
        self.afforded.resize(self.nodes.len(), Cost::FREE);
        id as u32
    }

    pub(super) fn local_state(&self, node: Node) -> &LocalState<AnyProtocol> {
        &self.interner.local_states[node.state as usize]
    }

    #[inline]
    pub(super) fn edges_of(&mut self, node: u32, kind: StepKind, event: u32) -> Result<Edges> {
        if let Some(known) = self.adjacency[node as usize].by_event.get(event) {
            return Ok(known);
        }
        let first = self.edges.len() as u32;
        self.add_edges(self.nodes[node as usize], kind, event)?;
        let edges = (first, self.edges.len() as u32);
        self.adjacency[node as usize].by_event.insert(event, edges);
        Ok(edges)
    }

    fn add_own_edges(&mut self, id: u32) -> Result<Edges> {
        let (node, first) = (self.nodes[id as usize], self.edges.len() as u32);
        let info = self.interner.info_of(node.state);
        let requests = info.request.into_iter().chain(info.actions.iter().map(|action| action.id));
        let faults = info.faults.iter().filter_map(|&(fault, event)| match fault {
            ProcessFault::Crash => Some((StepKind::Crash, event)),
            ProcessFault::Restart => Some((StepKind::Restart, event)),
            ProcessFault::PermanentCrash | ProcessFault::Flip => None,
        });
        (requests.map(|request| (StepKind::Request, request)))
            .chain(info.timers.iter().map(|timer| (StepKind::Timer, *timer)))
            .chain(info.lies.iter().map(|lie| (StepKind::Lie, *lie)))
            .chain(faults)
            .try_for_each(|(kind, event)| self.add_edges(node, kind, event))?;
        Ok(*self.adjacency[id as usize].own.insert((first, self.edges.len() as u32)))
    }

    /// Adds the edges of an event, also those in which a crash interrupts it.
    #[inline(never)]
    fn add_edges(&mut self, node: Node, kind: StepKind, event: u32) -> Result<()> {
        let cost = match kind {
            StepKind::Timer => Cost::TIMEOUT,
            StepKind::Lie => Cost::LIE,
            StepKind::Crash => Cost::RESTART,
            _ => Cost::FREE,
        };
        if !self.budget.affordable().contains(cost) {
            return Ok(());
        }
        let step = Step { kind, process: self.interner.receiver(event), event, branch: 0 };
        let (mut completed, mut may_differ) = (Vec::new(), false);
        let has_restarts = self.budget.affordable().contains(Cost::RESTART);
        for (step, transition) in self.transitions(node, step)? {
            let effects = self.interner.table.effects_of(&transition);
            may_differ |= effects.details.has_records || effects.entry != 0;
            // A step that changes nothing can be removed from every run. In a proof for all
            // ballots, it may change nothing only because of the ballot that it was given, so that
            // proof judges the draws of an event apart from its edges (`layers::draws`).
            if transition.is_no_op && effects.tosses.is_empty() {
                self.idle_rules |= effects.fired_rules;
                self.idle_steps.extend(
                    self.interner.question.scope.covers_code.then_some((node.state, event)),
                );
                continue;
            }
            let outcome = self.outcome(node, transition);
            if has_restarts {
                let owner = self.owner_of(&transition);
                completed.push(CompletedStep { outcome: outcome.clone(), owner });
            }
            match kind {
                StepKind::Crash => self.add_restarts(step, outcome, cost)?,
                // The edge of the crash has the restart already.
                StepKind::Restart => {}
                _ => self.add_edge((step, None), outcome, cost),
            }
        }
        // A step that only sends can be completed before the crash, since messages may be lost.
        if has_restarts && may_differ && kind != StepKind::Crash {
            for (step, outcome) in self.interruptions(node, step, completed)? {
                self.add_interruption(node, step, outcome, cost | Cost::RESTART)?;
            }
        }
        Ok(())
    }

    /// Returns the crashes within a step that do more than one after its `completed` outcomes.
    ///
    /// A crash within the step is left out only if a completed outcome and a crash after it lead to
    /// the same state, send at least as much, and need the same owner of the current ballot.
    fn interruptions(
        &mut self,
        node: Node,
        step: Step,
        completed: Vec<CompletedStep>,
    ) -> Result<Vec<(Step, Outcome)>> {
        let crash = self
            .interner
            .intern_event(ProcessEvent::Crash { who: Process(step.process), permanent: false });
        let mut later_crashes = Vec::new();
        for CompletedStep { outcome: (after, items), owner } in completed {
            for (_, transition) in self.transitions(after, Step { event: crash, ..step })? {
                let (down, more) = self.outcome(after, transition);
                let label = self.items.label(items.iter().copied().chain(more));
                later_crashes.push((down, owner, label));
            }
        }

        let event = self.interner.interrupted(step.event, false);
        let mut interruptions = Vec::new();
        for (step, transition) in self.transitions(node, Step { event, ..step })? {
            let (down, items) = self.outcome(node, transition);
            let (owner, label) = (self.owner_of(&transition), self.items.label(items.clone()));
            let is_covered = later_crashes.iter().any(|&(later_down, later_owner, later_label)| {
                (later_down, later_owner) == (down, owner)
                    && self.items.cover([later_label, NOTHING], label)
            });
            if !is_covered {
                interruptions.push((step, (down, items)));
            }
        }
        Ok(interruptions)
    }

    fn owner_of(&self, transition: &CachedTransition) -> Option<Process> {
        self.interner.table.effects_of(transition).details.footprint.owner
    }

    /// A request that was stored in part may be stored again and again, so its retries are counted.
    /// Beyond their bound, its process gets no more requests.
    fn add_interruption(
        &mut self,
        node: Node,
        step: Step,
        (down, items): Outcome,
        cost: Cost,
    ) -> Result<()> {
        let ProcessEvent::Interrupted { event, .. } = self.interner.events[step.event as usize]
        else {
            unreachable!("the step is interrupted")
        };
        let mut given_up = self.local_state(down).clone();
        let requests = self.interner.requests(&given_up).1.len() as u16;
        if self.interner.infos[node.state as usize].request == Some(event)
            && !self.budget.unbounded().contains(Cost::RETRY)
            && let (ProcessState::Up(before), ProcessState::Down(after)) =
                (&self.local_state(node).state, &mut given_up.state)
            && before.durable != *after
        {
            after.requests_done = requests;
            let state = self.interner.intern_state(given_up);
            self.add_restarts(step, (Node { state, ..down }, items.clone()), cost)?;
            return self.add_restarts(step, (down, items), cost | Cost::RETRY);
        }
        self.add_restarts(step, (down, items), cost)
    }

    /// Adds an edge for each restart after a step that ends in a crash.
    fn add_restarts(&mut self, crash: Step, (down, items): Outcome, cost: Cost) -> Result<()> {
        let event =
            self.interner.intern_event(ProcessEvent::Restart { who: Process(crash.process) });
        let (restart, mut completed) =
            (Step { kind: StepKind::Restart, event, ..crash }, Vec::new());
        for (restart, transition) in self.transitions(down, restart)? {
            let (up, more) = self.outcome(down, transition);
            self.add_edge((crash, Some(restart)), (up, [&items[..], &more].concat()), cost);
            completed
                .push(CompletedStep { outcome: (up, more), owner: self.owner_of(&transition) });
        }
        // The process stays down only to crash within its restart.
        let may_crash_again = self.budget.pay(Cost::RESTART).affordable().contains(Cost::RESTART);
        if may_crash_again
            && !completed.is_empty()
            && !self.interruptions(down, restart, completed)?.is_empty()
        {
            self.add_edge((crash, None), (down, items), cost);
        }
        Ok(())
    }

    fn add_edge(&mut self, steps: (Step, Option<Step>), (next, items): Outcome, cost: Cost) {
        let (label, next) = (self.items.label(items), self.intern(next));
        self.edges.push(Edge { label, cost: cost.without(self.budget.unbounded()), next });
        self.steps.push(steps);
    }

    /// Returns the branches of a step that keep to the bound on rounds.
    fn transitions(&mut self, node: Node, step: Step) -> Result<Vec<(Step, CachedTransition)>> {
        let scope = &self.interner.question.scope;
        let is_known = self.interner.table.range(node.state, step.event).is_some();
        let range = self.interner.transition_range(node.state, step.event);
        let each = if is_known { Work::STATE } else { Work::CALL + Work::STATE * scope.step_cost };
        self.work.spend(each * u64::from(range.1 - range.0))?;
        let all = (0..)
            .zip(self.interner.table.get(range))
            .map(|(branch, effect)| (Step { branch, ..step }, *effect));
        let within = Vec::from_iter(all.filter(|(_, effect)| self.is_within_rounds(effect.next)));
        self.exceeds_rounds |= within.len() < (range.1 - range.0) as usize;
        Ok(within)
    }

    pub(super) fn is_within_rounds(&self, state: u32) -> bool {
        self.interner
            .question
            .scope
            .rounds
            .is_none_or(|max| self.interner.infos[state as usize].round <= max)
    }

    /// Returns the node after a transition, and its messages, tosses, input and facts.
    pub(super) fn outcome(&mut self, node: Node, transition: CachedTransition) -> Outcome {
        let (question, effects) =
            (self.interner.question, self.interner.table.effects_of(&transition));
        let before = &self.interner.local_states[node.state as usize];
        let (who, traitors) = (
            before.process.0,
            &question.initial_configs[usize::from(before.initial_config)].traitors,
        );
        let messages =
            effects.sends.iter().filter_map(|&event| match self.interner.receiver(event) {
                to if question.scope.twin_copies > 0 || !traitors.contains(Process(to)) => {
                    Some(Item::Message { from: who, to, event })
                }
                _ => AnyProtocol::is_signed(question.config).then_some(Item::Overheard { event }),
            });
        let tosses = effects.tosses.iter().map(|&(toss, result)| Item::Toss(toss, result));
        let input = match (self.interner.entries_of(effects.entry), &before.state) {
            ([ObservableEvent::Input(input), ..], ProcessState::Up(up))
                if self.facts.has_inputs() =>
            {
                Some(Item::Input { who, index: up.durable.requests_done, input: input.clone() })
            }
            _ => None,
        };
        let mut items =
            Vec::from_iter(messages.chain(tosses).chain(input).map(|item| self.items.intern(item)));
        let (mut summary, entry) = (node.summary, effects.entry);
        if entry != 0 {
            let facts;
            (summary, facts) =
                self.facts_of(ObservedStep { who, traitors: bits(traitors), summary, entry });
            items.extend_from_slice(&facts);
        }
        (Node { state: transition.next, summary }, items)
    }

    /// Returns the rules that some run fires.
    ///
    /// The graph also has steps that are beyond the bounds, so all steps were hypothetical until
    /// now. Those that some run takes are made again here, for their coverage.
    pub(super) fn cover(&mut self) -> u64 {
        let (question, mut rules, mut covered) =
            (self.interner.question, self.idle_rules, FxHashSet::default());
        self.interner.annotations.set_hypothetical(false);
        for initial_config in 0..question.initial_configs.len() as u16 {
            question
                .group
                .processes()
                .for_each(|who| drop(self.interner.first_boot(who, initial_config)));
        }
        let mut steps = std::mem::take(&mut self.idle_steps);
        for ((node, edges), afforded) in self.nodes.iter().zip(&self.adjacency).zip(&self.afforded)
        {
            let Some(own) = edges.own else { continue };
            let all = edges
                .by_event
                .iter()
                .map(|(_, range)| range)
                .chain([own])
                .flat_map(|(from, to)| from as usize..to as usize);
            for (step, restart) in
                all.filter(|at| afforded.contains(self.edges[*at].cost)).map(|at| self.steps[at])
            {
                let mut local_state = node.state;
                for Step { event, branch, .. } in [step].into_iter().chain(restart) {
                    let (range, table) =
                        (self.interner.transition_range(local_state, event), &self.interner.table);
                    let taken = table.get(range)[branch as usize];
                    rules |= table.effects_of(&taken).fired_rules;
                    // Without points in the code, steps with the same effects have the same
                    // coverage.
                    if covered.insert((
                        event,
                        if question.scope.covers_code { local_state } else { taken.effects },
                    )) {
                        steps.push((local_state, event));
                    }
                    local_state = taken.next;
                }
            }
        }
        steps
            .into_iter()
            .for_each(|(from, event)| drop(self.interner.distinct_transitions(from, event)));
        rules
    }

    /// Returns histories that the monitors have seen.
    pub(super) fn checked_histories(&mut self) -> CheckedHistories {
        let intern = |(seen, traitors)| {
            let id = self.interner.observation_table.insert_full((seen, 0)).0 as u32;
            (id, RunStatus { traitors, ..RunStatus::default() })
        };
        self.facts.samples.drain(..).map(intern).collect()
    }
}

impl<'q> LocalSteps<'q> for LocalGraph<'q> {
    type Inbox = Inbox;
    type Error = StopReason;

    fn items(&self) -> &Items {
        &self.items
    }

    fn items_mut(&mut self) -> &mut Items {
        &mut self.items
    }

    fn work(&mut self) -> &mut Work<'q> {
        &mut self.work
    }

    fn inbox(&mut self, node: u32, items: &ItemSet) -> Inbox {
        let LocalState { process, initial_config, .. } =
            *self.local_state(self.nodes[node as usize]);
        let (question, mut inbox) = (self.interner.question, Inbox::default());
        let mut heard = std::collections::BTreeSet::new();
        for item in items.iter() {
            match self.items.all[item as usize] {
                Item::Message { to, event, .. } if to == process.0 => inbox.messages.push(event),
                Item::Overheard { event } => {
                    if let ProcessEvent::Message { message, .. } =
                        &self.interner.events[event as usize]
                    {
                        heard.insert(message.clone());
                    }
                }
                _ => {}
            }
        }
        if AnyProtocol::is_signed(question.config) && question.scope.twin_copies == 0 {
            for process in question.initial_configs[usize::from(initial_config)].traitors.iter() {
                let state = ProcessState::Eavesdropper(heard.clone());
                inbox.eavesdroppers.push(self.interner.intern_state(LocalState {
                    process,
                    initial_config,
                    state,
                }));
            }
        }
        inbox
    }

    fn successors(&mut self, node: u32, inbox: &Inbox, edges: &mut Vec<u32>) -> Result<()> {
        let (from, to) =
            self.adjacency[node as usize].own.map_or_else(|| self.add_own_edges(node), Ok)?;
        edges.clear();
        edges.extend(from..to);
        for &event in &inbox.messages {
            let (from, to) = self.edges_of(node, StepKind::Deliver, event)?;
            edges.extend(from..to);
        }
        if !inbox.eavesdroppers.is_empty() {
            let states = [&[self.nodes[node as usize].state], &inbox.eavesdroppers[..]].concat();
            let lies = self.signed_lies.entry(states).or_insert_with_key(|states| {
                let lies = self.interner.signed_lies(states);
                self.work.done += Work::CALL * lies.len() as u64;
                lies
            });
            for lie in lies.clone() {
                let (from, to) = self.edges_of(node, StepKind::Lie, lie)?;
                edges.extend(from..to);
            }
        }
        self.work.done += (inbox.messages.len() + edges.len()) as u64;
        Ok(())
    }

    #[inline]
    fn edge(&self, index: u32) -> Edge {
        self.edges[index as usize]
    }

    #[inline]
    fn storage(&self, node: u32) -> Option<u32> {
        self.storage.get(node as usize).copied()
    }

    fn note_affordable(&mut self, nodes: &[u32], affordable: Cost) -> Cost {
        let mut has_timers = false;
        for node in nodes.iter().map(|node| *node as usize) {
            self.afforded[node] = self.afforded[node] | affordable;
            has_timers = has_timers
                || !self.interner.infos[self.nodes[node].state as usize].timers.is_empty();
        }
        if has_timers { Cost::TIMEOUT } else { Cost::FREE }
    }
}

pub(super) fn bits(set: &ProcessSet) -> u64 {
    set.iter().map(|who| 1 << who.0).sum()
}
