//! The steps of single processes, as a graph that is built on demand.
//!
//! A *node* is a local state of one process. An *edge* is a step: a handler's run on an *event*,
//! with one result (*branch*) of its random choices. The *interner* runs the handlers, and gives
//! ids to local states and events. An event is *internal* if no honest process has to send a
//! message for it: a request, a timer, a crash, a restart, or a lie that needs no signature.
//!
//! An edge's *label* lists the *items* that it adds to the global state: messages, tosses of the
//! common coin, an input, and the facts by which requirements are judged. Its *cost* names the
//! bounded events that it uses up.
//!
//! A crash and the restart after it are one edge. That loses no run, because a process that is down
//! does nothing, and its messages can as well wait. A crash may also *interrupt* a handler, after
//! some of its records are stored.

mod facts;

use std::collections::BTreeSet;
use std::ops::Range;

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::{Process, ProcessSet, Protocol};
use rustc_hash::{FxHashMap, FxHashSet};

use self::facts::{Facts, ObservedStep};
use super::items::{Item, ItemId, ItemSet, Items, NOTHING};
use super::limits::{Budget, Cost, Work};
use super::local_steps::{Edge, EdgeId, LocalSteps, NodeId};
use super::{Interner, Question, Result};
use crate::StopReason;
use crate::network::model::id_map::IdMap;
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::{CheckedHistories, ProcessFault, RunStatus};
use crate::network::model::transition_system::TransitionSystem;
use crate::network::model::transition_table::CachedTransition;
use crate::network::protocol::{
    DurableState, InternTable, LocalState, ObservableEvent, ProcessEvent, ProcessState,
};

/// A local state, with what the requirements keep of its process's history.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Node {
    /// The interner's id of the local state.
    pub(super) state: u32,
    /// An index into [`Facts::summaries`]. It is 0 for an empty history.
    pub(super) summary: u32,
}

/// The step of an edge, and the restart that follows if that step ends in a crash.
pub(super) type EdgeSteps = (Step, Option<Step>);

/// The edges that leave one node, as far as they have been built. Each entry is the start and the
/// end of a range of [`LocalGraph::edges`].
#[derive(Default)]
struct Adjacency {
    /// The edges of all internal events.
    internal: Option<(EdgeId, EdgeId)>,
    /// The edges of single events, such as a delivery or a signed lie.
    by_event: IdMap<(EdgeId, EdgeId)>,
}

/// What can be delivered to a process.
#[derive(Default)]
pub(super) struct Inbox {
    /// The events in which the sent messages arrive.
    messages: Vec<u32>,
    /// The local states of the traitors that can pass on signatures.
    eavesdroppers: Vec<u32>,
}

/// The node after one or two steps, and the items that they add.
type Outcome = (Node, Vec<ItemId>);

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
    /// The bounded events that a whole run may have.
    pub(super) budget: Budget,
    pub(super) nodes: InternTable<Node>,
    /// Invariant: this has one entry for each node, and so has `afforded`.
    adjacency: Vec<Adjacency>,
    /// For each node, the kinds of event that were left in some state that has it.
    afforded: Vec<Cost>,
    /// For each node, the id of its stable storage. It is empty unless the search is widened.
    pub(super) storage: Vec<u32>,
    storages: InternTable<Option<DurableState<AnyProtocol>>>,
    pub(super) edges: Vec<Edge>,
    /// Invariant: this has one entry for each edge.
    pub(super) steps: Vec<EdgeSteps>,
    /// The signed lies, by the local states of their receiver and of the eavesdroppers.
    signed_lies: FxHashMap<Vec<u32>, Box<[u32]>>,
    /// Whether the bound on rounds has cut off a step. The verdict then states that bound.
    pub(super) exceeds_rounds: bool,
    /// The protocol's rules that have fired in steps without any effect, as bits.
    pub(super) idle_rules: u64,
    /// Those steps themselves, as (local state, event), if the handlers report points of their
    /// code.
    pub(super) idle_steps: Vec<(u32, u32)>,
}

impl<'q> LocalGraph<'q> {
    /// Creates an empty graph, whose edges will have the facts of the `served` requirements (bit k
    /// for requirement k).
    pub(super) fn new(question: &'q Question<'q>, served: u64, work: Work<'q>) -> Self {
        // Some edges will belong to no run, so no step counts for coverage until
        // `record_coverage` repeats it.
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

    /// Returns the id of a node. A new node gets an entry in each list that is indexed by nodes.
    pub(super) fn intern(&mut self, node: Node) -> NodeId {
        let (id, is_new) = self.nodes.insert_full(node);
        if !is_new {
            return id as NodeId;
        }

        self.adjacency.push(Adjacency::default());
        self.afforded.push(Cost::FREE);
        debug_assert_eq!(self.adjacency.len(), self.nodes.len());

        if self.interner.question.scope.is_widened {
            let durable = match &self.local_state(node).state {
                ProcessState::Up(up) => Some(up.durable.clone()),
                _ => None,
            };
            self.storage.push(self.storages.insert_full(durable).0 as u32);
        }
        id as NodeId
    }

    pub(super) fn local_state(&self, node: Node) -> &LocalState<AnyProtocol> {
        &self.interner.local_states[node.state as usize]
    }

    /// Returns the edges of one event in a node, and builds them if they are new.
    #[inline]
    pub(super) fn edges_of(
        &mut self,
        node: NodeId,
        kind: StepKind,
        event: u32,
    ) -> Result<Range<EdgeId>> {
        if let Some((first, end)) = self.adjacency[node as usize].by_event.get(event) {
            return Ok(first..end);
        }

        let first = self.edges.len() as EdgeId;
        self.add_edges(self.nodes[node as usize], kind, event)?;
        let end = self.edges.len() as EdgeId;
        self.adjacency[node as usize].by_event.insert(event, (first, end));
        Ok(first..end)
    }

    /// Returns the edges of all internal events in a node, and builds them if they are new.
    #[inline]
    fn internal_edges(&mut self, id: NodeId) -> Result<Range<EdgeId>> {
        if let Some((first, end)) = self.adjacency[id as usize].internal {
            return Ok(first..end);
        }

        let first = self.edges.len() as EdgeId;
        self.add_internal_edges(self.nodes[id as usize])?;
        let end = self.edges.len() as EdgeId;
        self.adjacency[id as usize].internal = Some((first, end));
        Ok(first..end)
    }

    fn add_internal_edges(&mut self, node: Node) -> Result<()> {
        let info = self.interner.info_of(node.state);
        if let Some(request) = info.request {
            self.add_edges(node, StepKind::Request, request)?;
        }
        for action in &info.actions {
            self.add_edges(node, StepKind::Request, action.id)?;
        }
        for &timer in &info.timers {
            self.add_edges(node, StepKind::Timer, timer)?;
        }
        for &lie in &info.lies {
            self.add_edges(node, StepKind::Lie, lie)?;
        }
        for &(fault, event) in &info.faults {
            if let Some(kind) = step_kind_of(fault) {
                self.add_edges(node, kind, event)?;
            }
        }
        Ok(())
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

        // No run within the bounds has an event whose bound is 0.
        let affordable = self.budget.affordable();
        if !affordable.contains(cost) {
            return Ok(());
        }

        // A process whose role never restarts only takes no more steps once it has crashed.
        let step = Step { kind, process: self.interner.receiver(event), event, branch: 0 };
        let may_restart = self.interner.question.scope.roles.may_restart(Process(step.process));
        if kind == StepKind::Crash && !may_restart {
            return Ok(());
        }

        let has_restarts = may_restart && affordable.contains(Cost::RESTART);
        let mut completed = Vec::new();
        let mut stores_or_outputs = false;
        for (branch, transition) in self.transitions(node, step)? {
            let effects = self.interner.table.effects_of(&transition);
            stores_or_outputs |= effects.details.has_records || effects.entry != 0;

            // A step that changes nothing can be removed from every run. In a proof for all
            // ballots, it may change nothing only because of the ballot that it was given, so that
            // proof judges the draws of an event apart from its edges (`layers::draws`).
            if transition.is_no_op && effects.tosses.is_empty() {
                self.idle_rules |= effects.fired_rules;
                if self.interner.question.scope.covers_code {
                    self.idle_steps.push((node.state, event));
                }
                continue;
            }

            let outcome = self.outcome(node, transition);
            if has_restarts {
                let owner = self.owner_of(&transition);
                completed.push(CompletedStep { outcome: outcome.clone(), owner });
            }
            match kind {
                StepKind::Crash => self.add_restarts(branch, outcome, cost)?,
                // The edge of the crash has the restart already. What is left to add for a process
                // that is down are the crashes within its restart.
                StepKind::Restart => {}
                _ => self.add_edge((branch, None), outcome, cost),
            }
        }

        // A crash within a step that only sends needs no edge. The step can as well be completed
        // before the crash, because its further messages need never be delivered.
        if has_restarts && stores_or_outputs && kind != StepKind::Crash {
            for (interrupted, outcome) in self.interruptions(node, step, completed)? {
                self.add_interruption(node, interrupted, outcome, cost | Cost::RESTART)?;
            }
        }
        Ok(())
    }

    /// Returns the crashes within a step that do more than one after its `completed` outcomes.
    ///
    /// A crash within the step is left out only if a completed outcome and a crash after it lead to
    /// the same state, send at least as much, and need the same owner of the current ballot. Those
    /// two edges then do all that the interrupted step does, at the same cost.
    fn interruptions(
        &mut self,
        node: Node,
        step: Step,
        completed: Vec<CompletedStep>,
    ) -> Result<Vec<(Step, Outcome)>> {
        let crash = ProcessEvent::Crash { who: Process(step.process), permanent: false };
        let crash = Step { event: self.interner.intern_event(crash), ..step };
        let mut later_crashes = Vec::new();
        for CompletedStep { outcome: (after, step_items), owner } in completed {
            for (_, transition) in self.transitions(after, crash)? {
                let (down, crash_items) = self.outcome(after, transition);
                let label = self.items.intern_label(step_items.iter().copied().chain(crash_items));
                later_crashes.push((down, owner, label));
            }
        }

        let interrupted = Step { event: self.interner.interrupted(step.event, false), ..step };
        let mut interruptions = Vec::new();
        for (branch, transition) in self.transitions(node, interrupted)? {
            let (down, items) = self.outcome(node, transition);
            let owner = self.owner_of(&transition);
            let label = self.items.intern_label(items.iter().copied());

            let is_covered = later_crashes.iter().any(|&(later_down, later_owner, later_label)| {
                later_down == down
                    && later_owner == owner
                    && self.items.cover([later_label, NOTHING], label)
            });
            if !is_covered {
                interruptions.push((branch, (down, items)));
            }
        }
        Ok(interruptions)
    }

    /// Returns the process to which the current ballot must belong for a transition to happen.
    fn owner_of(&self, transition: &CachedTransition) -> Option<Process> {
        self.interner.table.effects_of(transition).details.footprint.owner
    }

    /// Adds the edges of a step that a crash has interrupted, each with a restart.
    ///
    /// A request that was stored in part is made again after the restart, and may be stored again
    /// and again: in a log, each retry adds an entry. So if retries are bounded, such a step has
    /// two kinds of edge. One pays for a retry, and in the other the process gets no more requests.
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
        let is_request = self.interner.infos[node.state as usize].request == Some(event);
        let counts_retries = !self.budget.unbounded().contains(Cost::RETRY);

        if is_request
            && counts_retries
            && let Some(given_up) = self.without_further_requests(node, down)
        {
            self.add_restarts(step, (given_up, items.clone()), cost)?;
            return self.add_restarts(step, (down, items), cost | Cost::RETRY);
        }
        self.add_restarts(step, (down, items), cost)
    }

    /// Returns the node `down` with its queue of requests used up. Returns `None` if the step from
    /// `before` to `down` has stored nothing, because repeating such a request leaves no trace.
    fn without_further_requests(&mut self, before: Node, down: Node) -> Option<Node> {
        let mut given_up = self.local_state(down).clone();
        let (_, queue) = self.interner.requests(&given_up);

        let ProcessState::Up(up) = &self.local_state(before).state else { return None };
        let ProcessState::Down(durable) = &mut given_up.state else { return None };
        if up.durable == *durable {
            return None;
        }

        durable.requests_done = queue.len() as u16;
        Some(Node { state: self.interner.intern_state(given_up), ..down })
    }

    /// Adds an edge for each restart after the step `crash`, which has left its process `down`.
    fn add_restarts(&mut self, crash: Step, (down, items): Outcome, cost: Cost) -> Result<()> {
        let event =
            self.interner.intern_event(ProcessEvent::Restart { who: Process(crash.process) });
        let restart = Step { kind: StepKind::Restart, event, ..crash };

        let mut completed = Vec::new();
        for (branch, transition) in self.transitions(down, restart)? {
            let (up, restart_items) = self.outcome(down, transition);
            let both_items = [&items[..], &restart_items].concat();
            self.add_edge((crash, Some(branch)), (up, both_items), cost);

            let owner = self.owner_of(&transition);
            completed.push(CompletedStep { outcome: (up, restart_items), owner });
        }

        // A process needs a node in which it is down only to crash again within its restart, and
        // only if that does something that a crash after the restart does not.
        let may_crash_again = self.budget.pay(Cost::RESTART).affordable().contains(Cost::RESTART);
        if may_crash_again
            && !completed.is_empty()
            && !self.interruptions(down, restart, completed)?.is_empty()
        {
            self.add_edge((crash, None), (down, items), cost);
        }
        Ok(())
    }

    fn add_edge(&mut self, steps: EdgeSteps, (next, items): Outcome, cost: Cost) {
        let label = self.items.intern_label(items);
        let next = self.intern(next);

        // An event of which a run may have any number is free, so that its step can be silent.
        let cost = cost.without(self.budget.unbounded());
        self.edges.push(Edge { label, cost, next });
        self.steps.push(steps);
        debug_assert_eq!(self.edges.len(), self.steps.len());
    }

    /// Runs the event of a step in a node. Returns each branch that keeps to the bound on rounds,
    /// as a step and its transition.
    fn transitions(&mut self, node: Node, step: Step) -> Result<Vec<(Step, CachedTransition)>> {
        let is_cached = self.interner.table.range(node.state, step.event).is_some();
        let (first, end) = self.interner.transition_range(node.state, step.event);

        let step_cost = self.interner.question.scope.step_cost;
        let work_per_branch =
            if is_cached { Work::STATE } else { Work::CALL + Work::STATE * step_cost };
        self.work.spend(work_per_branch * u64::from(end - first))?;

        let mut branches = Vec::new();
        for (branch, transition) in (0..).zip(self.interner.table.get((first, end))) {
            if self.is_within_rounds(transition.next) {
                branches.push((Step { branch, ..step }, *transition));
            } else {
                // The runs through this branch are lost, so the verdict must state the bound.
                self.exceeds_rounds = true;
            }
        }
        Ok(branches)
    }

    /// Returns true if a local state of the interner keeps to the bound on rounds.
    pub(super) fn is_within_rounds(&self, state: u32) -> bool {
        let round = self.interner.infos[state as usize].round;
        self.interner.question.scope.admits_round(round)
    }

    /// Returns the node after a transition, and its items: messages, tosses, input and facts.
    pub(super) fn outcome(&mut self, node: Node, transition: CachedTransition) -> Outcome {
        let question = self.interner.question;
        let effects = self.interner.table.effects_of(&transition);
        let before = &self.interner.local_states[node.state as usize];
        let who = before.process.0;
        let traitors = &question.initial_configs[usize::from(before.initial_config)].traitors;
        let mut items = Vec::new();

        // A traitor without twins runs no handler, and can make up anything but signatures. So a
        // message to such a traitor matters only if it is signed.
        for &event in &effects.sends {
            let to = self.interner.receiver(event);
            if question.scope.twin_copies > 0 || !traitors.contains(Process(to)) {
                items.push(self.items.intern(Item::Message { from: who, to, event }));
            } else if AnyProtocol::is_signed(question.config) {
                items.push(self.items.intern(Item::Overheard { event }));
            }
        }

        for &(toss, result) in &effects.tosses {
            items.push(self.items.intern(Item::Toss(toss, result)));
        }

        // States with different inputs are never merged, so inputs are items only if they are read.
        if self.facts.has_inputs()
            && let [ObservableEvent::Input(input), ..] = self.interner.entries_of(effects.entry)
            && let ProcessState::Up(up) = &before.state
        {
            let index = up.durable.requests_done;
            items.push(self.items.intern(Item::Input { who, index, input: input.clone() }));
        }

        // Entry 0 means that the step has no input, output or fault for a monitor to see.
        let entry = effects.entry;
        if entry == 0 {
            return (Node { state: transition.next, ..node }, items);
        }
        let observed = ObservedStep { who, traitors: bits(traitors), summary: node.summary, entry };
        let (summary, facts) = self.facts_of(observed);
        items.extend_from_slice(&facts);
        (Node { state: transition.next, summary }, items)
    }

    /// Records which code the runs of a finished search cover. Returns the protocol's rules that
    /// they fire, as bits. This has no influence on what is proved.
    ///
    /// The graph also has steps that are beyond the bounds, so all steps were hypothetical until
    /// now. Those that some run takes are made again here.
    pub(super) fn record_coverage(&mut self) -> u64 {
        let question = self.interner.question;
        self.interner.annotations.set_hypothetical(false);
        for initial_config in 0..question.initial_configs.len() as u16 {
            for process in question.group.processes() {
                self.interner.first_boot(process, initial_config);
            }
        }

        let mut taken = TakenSteps::default();
        taken.distinct.append(&mut self.idle_steps);
        for (id, node) in self.nodes.iter().enumerate() {
            // A node whose edges were never asked for is in no state of the search.
            let adjacency = &self.adjacency[id];
            let Some(internal) = adjacency.internal else { continue };

            let ranges = adjacency.by_event.iter().map(|(_, range)| range).chain([internal]);
            for edge in ranges.flat_map(|(first, end)| first as usize..end as usize) {
                if self.afforded[id].contains(self.edges[edge].cost) {
                    taken.add(&mut self.interner, node.state, self.steps[edge]);
                }
            }
        }

        taken.run_again(&mut self.interner);
        self.idle_rules | taken.fired_rules
    }

    /// Returns the histories that the monitors have seen since the last call. They show which
    /// requirements were exercised at all.
    pub(super) fn checked_histories(&mut self) -> CheckedHistories {
        let intern = |(observations, traitors)| {
            let id = self.interner.observation_table.insert_full((observations, 0)).0 as u32;
            (id, RunStatus { traitors, ..RunStatus::default() })
        };
        self.facts.samples.drain(..).map(intern).collect()
    }

    /// Returns the events in which the `eavesdroppers` lie to a node with the signatures that they
    /// have overheard.
    fn signed_lies_to(&mut self, node: NodeId, eavesdroppers: &[u32]) -> Box<[u32]> {
        let states = [&[self.nodes[node as usize].state], eavesdroppers].concat();
        let lies = self.signed_lies.entry(states).or_insert_with_key(|states| {
            let lies = self.interner.signed_lies(states);
            self.work.done += Work::CALL * lies.len() as u64;
            lies
        });
        lies.clone()
    }
}

/// The steps that the runs of a search take, as far as their coverage differs.
#[derive(Default)]
pub(super) struct TakenSteps {
    /// The protocol's rules that the steps fire, as bits.
    pub(super) fired_rules: u64,
    /// The steps to run again, as (local state of the interner, event).
    pub(super) distinct: Vec<(u32, u32)>,
    /// The event of each step that was added, with its local state or the id of its effects.
    seen: FxHashSet<(u32, u32)>,
}

impl TakenSteps {
    /// Adds the steps of an edge that leaves this local state of the interner.
    pub(super) fn add(&mut self, interner: &mut Interner<'_>, mut state: u32, steps: EdgeSteps) {
        let (step, restart) = steps;
        for Step { event, branch, .. } in [step].into_iter().chain(restart) {
            let range = interner.transition_range(state, event);
            let transition = interner.table.get(range)[branch as usize];
            self.fired_rules |= interner.table.effects_of(&transition).fired_rules;

            // Unless the handlers report points of their code, steps with the same effects have the
            // same coverage, and one of them is enough.
            let key = if interner.question.scope.covers_code { state } else { transition.effects };
            if self.seen.insert((event, key)) {
                self.distinct.push((state, event));
            }
            state = transition.next;
        }
    }

    /// Runs the handlers of the steps, which record their coverage unless they are hypothetical.
    pub(super) fn run_again(&self, interner: &mut Interner<'_>) {
        for &(state, event) in &self.distinct {
            interner.distinct_transitions(state, event);
        }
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

    /// Collects the messages to a node's process, and what the traitors have overheard.
    fn inbox(&mut self, node: NodeId, items: &ItemSet) -> Inbox {
        let question = self.interner.question;
        let LocalState { process, initial_config, .. } =
            *self.local_state(self.nodes[node as usize]);

        let mut inbox = Inbox::default();
        let mut overheard = BTreeSet::new();
        for item in items.iter() {
            match self.items.table[item as usize] {
                Item::Message { to, event, .. } if to == process.0 => inbox.messages.push(event),
                Item::Overheard { event } => {
                    let delivery = &self.interner.events[event as usize];
                    if let ProcessEvent::Message { message, .. } = delivery {
                        overheard.insert(message.clone());
                    }
                }
                _ => {}
            }
        }

        // Traitors collude, so each of them knows all that any of them was sent.
        if AnyProtocol::is_signed(question.config) && question.scope.twin_copies == 0 {
            for traitor in question.initial_configs[usize::from(initial_config)].traitors.iter() {
                let state = ProcessState::Eavesdropper(overheard.clone());
                let eavesdropper = LocalState { process: traitor, initial_config, state };
                inbox.eavesdroppers.push(self.interner.intern_state(eavesdropper));
            }
        }
        inbox
    }

    /// Lists the edges of the internal events, of each message, and of each signed lie. A delivery
    /// does not use up its message, so a larger inbox only adds edges.
    fn successors(&mut self, node: NodeId, inbox: &Inbox, edges: &mut Vec<EdgeId>) -> Result<()> {
        edges.clear();
        edges.extend(self.internal_edges(node)?);
        for &event in &inbox.messages {
            edges.extend(self.edges_of(node, StepKind::Deliver, event)?);
        }
        if !inbox.eavesdroppers.is_empty() {
            for lie in self.signed_lies_to(node, &inbox.eavesdroppers) {
                edges.extend(self.edges_of(node, StepKind::Lie, lie)?);
            }
        }

        self.work.done += (inbox.messages.len() + edges.len()) as u64;
        Ok(())
    }

    #[inline]
    fn edge(&self, id: EdgeId) -> Edge {
        self.edges[id as usize]
    }

    #[inline]
    fn storage(&self, node: NodeId) -> Option<u32> {
        self.storage.get(node as usize).copied()
    }

    /// Notes the affordable events for `record_coverage`, and reports running timers. If the bound
    /// on timeouts is 0, those have no edge, but the verdict must still state that bound.
    ///
    /// Lies and restarts need no such report, because a verdict states their bounds in any case.
    /// The caller ignores the kinds that are affordable.
    fn note_affordable(&mut self, nodes: &[NodeId], affordable: Cost) -> Cost {
        let mut needed = Cost::FREE;
        for &node in nodes {
            self.afforded[node as usize] |= affordable;

            let state = self.nodes[node as usize].state;
            if needed == Cost::FREE && !self.interner.infos[state as usize].timers.is_empty() {
                needed = Cost::TIMEOUT;
            }
        }
        needed
    }
}

/// Returns the kind of step that a fault is, or `None` if it needs no edge.
pub(super) fn step_kind_of(fault: ProcessFault) -> Option<StepKind> {
    match fault {
        ProcessFault::Crash => Some(StepKind::Crash),
        ProcessFault::Restart => Some(StepKind::Restart),
        // A process that crashes for good only takes no more steps, which every state allows. The
        // monitors that care are asked about each set of crashed processes (`facts.rs`).
        ProcessFault::PermanentCrash => None,
        // The saturated search is not used for questions with flipped bits.
        ProcessFault::Flip => None,
    }
}

/// Returns a set of processes as a word, in which bit k stands for process k.
pub(super) fn bits(set: &ProcessSet) -> u64 {
    set.iter().map(|process| 1 << process.0).sum()
}
