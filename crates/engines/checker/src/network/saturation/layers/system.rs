//! The processes as black boxes: their single steps, and the renumbering of their ballots.
//!
//! The search, the random runs and the verifier all rest on this module, and it knows none of
//! their rules. An *agent* is one part of one process.

use std::rc::Rc;

use indexmap::IndexMap;
use quorate_kernel::any::AnyProtocol;
use quorate_kernel::engine::{ballots_in, has_other_ballots, renumbering};
use quorate_kernel::monotone::{History, LocalEvent};
use quorate_kernel::{Footprint, Process, Protocol, Renamed, Renaming, Snapshot};
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::draws::Draw;
use super::numbering::{NOW, union};
use super::parts::Parts;
use super::report::{Interruption, Result};
use super::responses::Responses;
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::{InternedKind, ProcessFault};
use crate::network::protocol::{DurableState, InternTable, LocalState, ProcessEvent, ProcessState};
use crate::network::question::ballots::Reason;
use crate::network::question::scope::NetworkQuestion;
use crate::network::saturation::items::{Item, Label, NOTHING};
use crate::network::saturation::limits::{Cost, Work};
use crate::network::saturation::local_graph::{LocalGraph, Node};

/// The local state of an agent.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Local {
    /// The number of the part times the number of processes, plus the process.
    pub(super) agent: u16,
    /// The node of the [`LocalGraph`].
    pub(super) node: u32,
    /// The inputs that it has got. The first one is chosen when it comes.
    pub(super) inputs: Label,
    /// Whether the process has yet to boot for the first time.
    pub(super) is_new: bool,
}

/// A local state or an item, by its id.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Datum {
    Local(u32),
    Item(u32),
}

/// One step of an agent, or a step with a crash and the restart after it.
#[derive(Clone, Copy)]
pub(super) struct Transition {
    pub(super) next: u32,
    /// Its messages and facts.
    pub(super) label: Label,
    pub(super) footprint: Footprint,
    /// The largest ballot in the next state and the label, or 0.
    pub(super) highest: u64,
    /// The step and the restart, unless it is a first boot.
    pub(super) steps: Option<(Step, Option<Step>)>,
    /// The local state of the interner from which the steps are taken.
    pub(super) state: u32,
}

/// What a [`System`] is made for.
#[derive(Clone)]
pub(super) struct Blueprint<'q> {
    pub(super) question: &'q NetworkQuestion<'q, AnyProtocol>,
    /// The requirements whose facts are recorded: bit k stands for requirement k.
    pub(super) served: u64,
    /// The parts of a process, or `None` if it is one agent whatever its steps touch.
    pub(super) parts: Option<Parts>,
    /// The most entries in a log.
    pub(super) entries: u16,
}

pub(super) struct System<'q> {
    pub(super) graph: LocalGraph<'q>,
    pub(super) blueprint: Blueprint<'q>,
    has_real_ballots: bool,
    pub(super) locals: InternTable<Local>,
    pub(super) renumberings: InternTable<Vec<(u64, u64)>>,
    /// Whether the bound on entries, and that on repeats of a request, have cut off a step.
    pub(super) exceeds_entries: bool,
    pub(super) exceeds_retries: bool,
    local_ballots: Vec<Rc<[u64]>>,
    item_ballots: Vec<Rc<[u64]>>,
    /// The results of all renumberings and of all steps, in the order in which they were made.
    pub(super) renumbered: IndexMap<(Datum, u32), u32, FxBuildHasher>,
    pub(super) transitions: IndexMap<(u32, Option<u32>), Rc<[Transition]>, FxBuildHasher>,
    /// The draws of each key of `transitions` that has some.
    draws: FxHashMap<(u32, Option<u32>), Vec<Draw>>,
    pub(super) responses: Responses,
    receivers: FxHashMap<u32, u16>,
}

impl<'q> System<'q> {
    /// Creates the system in which handlers get real ballots.
    pub(super) fn real(blueprint: Blueprint<'q>, work: Work<'q>) -> Self {
        let mut graph = LocalGraph::new(blueprint.question, blueprint.served, work);
        graph.facts.record_inputs();
        graph.interner.records_footprints = true;
        let (locals, renumberings, local_ballots, item_ballots) = Default::default();
        let (renumbered, transitions, draws, responses, receivers) = Default::default();
        Self {
            graph,
            blueprint,
            has_real_ballots: true,
            locals,
            renumberings,
            exceeds_entries: false,
            exceeds_retries: false,
            local_ballots,
            item_ballots,
            renumbered,
            transitions,
            draws,
            responses,
            receivers,
        }
    }

    /// Creates the system in which a handler that asks for a ballot gets [`NOW`].
    pub(super) fn in_current_ballot(blueprint: Blueprint<'q>, work: Work<'q>) -> Self {
        let mut system = Self { has_real_ballots: false, ..Self::real(blueprint, work) };
        let annotations = &mut system.graph.interner.annotations;
        *annotations = std::mem::take(annotations).in_ballot(NOW);
        system
    }

    pub(super) fn processes(&self) -> u16 {
        self.blueprint.question.group.n
    }

    pub(super) fn agents(&self) -> u16 {
        self.processes() * self.blueprint.parts.as_ref().map_or(1, Parts::count) as u16
    }

    pub(super) fn local(&self, id: u32) -> Local {
        self.locals[id as usize]
    }

    pub(super) fn item(&self, id: u32) -> &Item {
        &self.graph.items.all[id as usize]
    }

    pub(super) fn local_state(&self, id: u32) -> &LocalState<AnyProtocol> {
        self.graph.local_state(self.graph.nodes[self.local(id).node as usize])
    }

    /// Returns the interner's id of a local state. The handlers see nothing else of it.
    pub(super) fn interned(&self, id: u32) -> u32 {
        self.graph.nodes[self.local(id).node as usize].state
    }

    /// Returns the id of what the monitors keep of a local state's history.
    pub(super) fn summary(&self, id: u32) -> u32 {
        self.graph.nodes[self.local(id).node as usize].summary
    }

    /// Returns the state and the storage of an agent that is up.
    pub(super) fn snapshot(&self, id: u32) -> Option<Snapshot<AnyProtocol>> {
        let ProcessState::Up(up) = &self.local_state(id).state else { return None };
        Some((up.state.clone(), up.durable.stable.clone()))
    }

    /// Returns the state of an agent before its first boot.
    pub(super) fn start(&mut self, agent: u16) -> u32 {
        let (process, config) = (Process(agent % self.processes()), self.blueprint.question.config);
        let stable = AnyProtocol::initial_stable(config);
        let durable = DurableState { stable, disk: Vec::new(), requests_done: 0, damaged: false };
        let state = LocalState { process, initial_config: 0, state: ProcessState::Down(durable) };
        let state = self.graph.interner.intern_state(state);
        let node = self.graph.intern(Node { state, summary: 0 });
        self.intern(Local { agent, node, inputs: NOTHING, is_new: true })
    }

    /// Returns true for a state that no run has for long: one before a first boot which needs no
    /// new ballot, and therefore happens at the very beginning.
    pub(super) fn must_boot(&mut self, id: u32) -> Result<bool> {
        let needs_no_ballot = |boot: &Transition| boot.footprint.new_ballots == 0;
        Ok(self.local(id).is_new && self.transitions(id, None)?.iter().all(needs_no_ballot))
    }

    fn intern(&mut self, local: Local) -> u32 {
        let (at, is_new) = self.locals.insert_full(local);
        if is_new {
            let ballots = ballots_in(|by| _ = self.renamed_node(local.node, by));
            self.local_ballots.push(ballots.into());
        }
        at as u32
    }

    /// Returns the sorted ballots that a local state holds.
    pub(super) fn local_ballots(&self, id: u32) -> &[u64] {
        &self.local_ballots[id as usize]
    }

    /// Returns the sorted ballots that a local state or an item holds.
    pub(super) fn ballots(&mut self, datum: Datum) -> Rc<[u64]> {
        let id = match datum {
            Datum::Local(id) => return Rc::clone(&self.local_ballots[id as usize]),
            Datum::Item(id) => id as usize,
        };
        while self.item_ballots.len() <= id {
            let ballots =
                ballots_in(|by| _ = self.renamed_item(self.item_ballots.len() as u32, by));
            self.item_ballots.push(ballots.into());
        }
        Rc::clone(&self.item_ballots[id])
    }

    /// Returns the largest ballot that a local state or an item holds, or 0 if it has none.
    pub(super) fn highest(&mut self, datum: Datum) -> u64 {
        self.ballots(datum).last().copied().unwrap_or(0)
    }

    /// Returns the sorted ballots in the next state and the label of a transition.
    pub(super) fn ballots_after(&mut self, transition: &Transition) -> Vec<u64> {
        let items = self.graph.items.of(transition.label).to_vec();
        let data = items.into_iter().map(Datum::Item).chain([Datum::Local(transition.next)]);
        let lists = Vec::from_iter(data.map(|datum| self.ballots(datum)));
        union(lists.iter().map(|list| &list[..]))
    }

    fn renamed_node(&mut self, node: u32, by: &Renaming) -> u32 {
        let Node { state, summary } = self.graph.nodes[node as usize];
        let state = self.graph.interner.map_rounds(InternedKind::LocalState, state, by);
        let mut histories = self.graph.facts.summaries[summary as usize].clone();
        histories.iter_mut().for_each(|history| rename_history(history, by));
        let summary = self.graph.facts.summaries.insert_full(histories).0 as u32;
        self.graph.intern(Node { state, summary })
    }

    fn renamed_item(&mut self, id: u32, by: &Renaming) -> u32 {
        let mut item = self.item(id).clone();
        match &mut item {
            Item::Message { event, .. } => {
                *event = self.graph.interner.map_rounds(InternedKind::Event, *event, by);
            }
            Item::Fact { history, .. } => rename_history(history, by),
            _ => {}
        }
        self.graph.items.intern(item)
    }

    /// Returns the id of a local state or an item after its ballots have got other numbers.
    pub(super) fn renumber(&mut self, datum: Datum, number: impl Fn(u64) -> u64) -> u32 {
        let (Datum::Local(id) | Datum::Item(id)) = datum;
        let pairs = Vec::from_iter(self.ballots(datum).iter().map(|old| (*old, number(*old))));
        if pairs.iter().all(|(old, new)| old == new) {
            return id;
        }
        let pairs = self.renumberings.insert_full(pairs).0 as u32;
        self.graph.work.done += Work::STATE / 4;
        if let Some(known) = self.renumbered.get(&(datum, pairs)) {
            return *known;
        }
        self.graph.work.done += Work::CALL;
        let by = renumbering(self.renumberings[pairs as usize].clone());
        let renumbered = match datum {
            Datum::Local(_) => {
                let node = self.renamed_node(self.local(id).node, &by);
                self.intern(Local { node, ..self.local(id) })
            }
            Datum::Item(_) => self.renamed_item(id, &by),
        };
        self.renumbered.insert((datum, pairs), renumbered);
        renumbered
    }

    /// Returns the id that a local state of another system with the same blueprint has here.
    pub(super) fn adopt_local(&mut self, other: &Self, id: u32) -> u32 {
        let local = other.local(id);
        let summary = other.graph.nodes[local.node as usize].summary;
        let histories = other.graph.facts.summaries[summary as usize].clone();
        let summary = self.graph.facts.summaries.insert_full(histories).0 as u32;
        let state = self.graph.interner.intern_state(other.local_state(id).clone());
        let node = self.graph.intern(Node { state, summary });
        let inputs = other.graph.items.of(local.inputs).iter();
        let inputs = Vec::from_iter(inputs.map(|input| self.adopt_item(other, *input)));
        let inputs = self.graph.items.label(inputs);
        self.intern(Local { node, inputs, ..local })
    }

    /// Returns the id that an item of another system has here.
    pub(super) fn adopt_item(&mut self, other: &Self, id: u32) -> u32 {
        let mut item = other.item(id).clone();
        if let Item::Message { event, .. } = &mut item {
            let message = other.graph.interner.events[*event as usize].clone();
            *event = self.graph.interner.intern_event(message);
        }
        self.graph.items.intern(item)
    }

    /// Returns the agent that handles an item, if that is a message.
    pub(super) fn receiver(&mut self, item: u32) -> Result<Option<u16>> {
        let Item::Message { to, event, .. } = *self.item(item) else { return Ok(None) };
        if self.agents() == self.processes() {
            return Ok(Some(to));
        } else if let Some(known) = self.receivers.get(&item) {
            return Ok(Some(*known));
        }
        let start = self.start(to);
        let mut footprint = Footprint::default();
        for boot in self.transitions(start, None)?.iter() {
            footprint = footprint.union(self.footprint(self.interned(boot.next), event, false)?);
        }
        self.learn(footprint, false)?;
        let agent = self.part_of(footprint) * self.processes() + to;
        self.receivers.insert(item, agent);
        Ok(Some(agent))
    }

    pub(super) fn part_of(&self, footprint: Footprint) -> u16 {
        self.blueprint.parts.as_ref().map_or(0, |parts| parts.of(footprint) as u16)
    }

    pub(super) fn learn(&mut self, footprint: Footprint, is_boot: bool) -> Result<()> {
        match self.blueprint.parts.as_mut().is_none_or(|parts| parts.learn(footprint, is_boot)) {
            true => Ok(()),
            false => Err(Interruption::NewParts),
        }
    }

    /// Takes note that an agent handles a message. If the step belongs to another part, both parts
    /// are joined.
    pub(super) fn learn_delivery(&mut self, agent: u16, footprint: Footprint) -> Result<()> {
        self.learn(footprint, false)?;
        let part = agent / self.processes();
        match &self.blueprint.parts {
            Some(parts) if self.part_of(footprint) != part => {
                let own = 1 << parts.variables()[usize::from(part)].trailing_zeros();
                self.learn(Footprint { reads: footprint.reads | own, ..footprint }, false)
            }
            _ => Ok(()),
        }
    }

    /// Returns the joint footprint of all outcomes of an event, and divides the process by it.
    fn footprint(&mut self, state: u32, event: u32, is_boot: bool) -> Result<Footprint> {
        let (range, table) =
            (self.graph.interner.transition_range(state, event), &self.graph.interner.table);
        let all = table.get(range).iter().map(|one| table.effects_of(one).details.footprint);
        let footprint = all.fold(Footprint::default(), Footprint::union);
        self.learn(footprint, is_boot).map(|()| footprint)
    }

    /// Returns the transitions of a local state on a message, or else on all events that need none.
    ///
    /// Those that change nothing are left out, and so are those beyond the bounds on logs and
    /// retries. A proof must therefore also judge the [`System::draws`] of the same events.
    pub(super) fn transitions(
        &mut self,
        id: u32,
        message: Option<u32>,
    ) -> Result<Rc<[Transition]>> {
        if let Some(known) = self.transitions.get(&(id, message)) {
            return Ok(Rc::clone(known));
        }

        let (local, mut found) = (self.local(id), Outcomes::default());
        let received = message.map(|item| self.ballots(Datum::Item(item))).unwrap_or_default();
        match message.map(|item| self.item(item)) {
            Some(&Item::Message { event, .. }) => {
                self.add_outcomes(local.agent, local.node, (StepKind::Deliver, event), &mut found)?;
            }
            Some(_) => {}
            None if local.is_new => self.add_boots(local, &mut found)?,
            None => self.add_own_outcomes(local, &mut found)?,
        }

        let mut all = Vec::new();
        for Outcome { node, items, footprint, steps, state } in found.kept {
            let (mut inputs, added): (Vec<u32>, Vec<u32>) =
                items.into_iter().partition(|item| self.graph.items.inputs.has(*item));
            inputs.extend(self.graph.items.of(local.inputs));
            let [inputs, label] = [inputs, added].map(|items| self.graph.items.label(items));

            let known_data = (self.locals.len(), self.item_ballots.len());
            let next = self.intern(Local { node, inputs, is_new: false, ..local });
            let mut transition = Transition { next, label, footprint, highest: 0, steps, state };
            let ballots = self.ballots_after(&transition);
            transition.highest = ballots.last().copied().unwrap_or(0);

            let step = steps.map(|(step, _)| step);
            if self.hides_ballot(known_data) {
                return Err(self.obstacle(Reason::HidesBallot, (id, message), step).into());
            }
            if self.invents_ballot((id, &received), &ballots, footprint) {
                return Err(self.obstacle(Reason::UsesNumber, (id, message), step).into());
            }
            all.push(transition);
        }

        if !found.draws.is_empty() {
            self.draws.insert((id, message), found.draws);
        }
        Ok(Rc::clone(self.transitions.entry((id, message)).or_insert(all.into())))
    }

    /// Returns the events behind some [`System::transitions`] that have drawn a ballot, or read the
    /// number of one. Those transitions must have been computed.
    pub(super) fn draws(&self, id: u32, message: Option<u32>) -> &[Draw] {
        debug_assert!(self.transitions.contains_key(&(id, message)), "the events have not run");
        self.draws.get(&(id, message)).map_or(&[], Vec::as_slice)
    }

    /// Returns true if a step of a proof ends with a ballot that it has neither held, nor received,
    /// nor drawn. A constant in the configuration would be one.
    fn invents_ballot(
        &self,
        (local, received): (u32, &[u64]),
        ballots_after: &[u64],
        footprint: Footprint,
    ) -> bool {
        let is_drawn = |ballot: &u64| footprint.new_ballots > 0 && *ballot >= NOW;
        let has_source = |ballot: &u64| {
            self.local_ballots(local).contains(ballot)
                || received.contains(ballot)
                || is_drawn(ballot)
        };
        !self.has_real_ballots && !ballots_after.iter().all(has_source)
    }

    /// Returns true if one of the local states and items from these ids on holds a ballot that no
    /// renumbering would change. Such a ballot would pass for the current one in every later layer.
    fn hides_ballot(&self, (first_local, first_item): (usize, usize)) -> bool {
        for id in first_local as u32..self.locals.len() as u32 {
            let histories = &self.graph.facts.summaries[self.summary(id) as usize];
            if has_other_ballots(&(self.local_state(id), histories), self.local_ballots(id)) {
                return true;
            }
        }
        for (id, ballots) in (first_item as u32..).zip(&self.item_ballots[first_item..]) {
            if has_other_ballots(&(self.item(id), self.message(id)), ballots) {
                return true;
            }
        }
        false
    }

    fn add_boots(&mut self, local: Local, outcomes: &mut Outcomes) -> Result<()> {
        let before = self.graph.nodes[local.node as usize];
        let LocalState { process, state, .. } = self.graph.local_state(before).clone();
        let ProcessState::Down(durable) = state else { return Ok(()) };
        let boots = self.graph.interner.booted(process, 0, durable, Vec::new());
        let range = self.graph.interner.table.append(None, boots);
        let event = self.graph.interner.intern_event(ProcessEvent::Restart { who: process });
        let step = Step { kind: StepKind::Restart, process: process.0, event, branch: 0 };
        for boot in self.graph.interner.table.get(range).to_vec() {
            let footprint = self.graph.interner.table.effects_of(&boot).details.footprint;
            self.learn(footprint, true)?;
            let (after, items) = self.graph.outcome(before, boot);
            outcomes.note_draw(step, self.judged_footprint(footprint, &items));

            // A first boot and a restart lead to the same states.
            let node = self.changed(after, |local| {
                if let ProcessState::Up(up) = &mut local.state {
                    up.never_crashed = false;
                }
            });
            outcomes.kept.push(Outcome {
                node,
                items,
                footprint,
                steps: None,
                state: before.state,
            });
        }
        Ok(())
    }

    fn changed(&mut self, node: Node, change: impl FnOnce(&mut LocalState<AnyProtocol>)) -> u32 {
        let mut local = self.graph.local_state(node).clone();
        change(&mut local);
        let state = self.graph.interner.intern_state(local);
        self.graph.intern(Node { state, ..node })
    }

    fn add_own_outcomes(&mut self, local: Local, outcomes: &mut Outcomes) -> Result<()> {
        let node = self.graph.nodes[local.node as usize];
        let info = self.graph.interner.info_of(node.state);
        let faults = info.faults.iter().filter_map(|&(fault, event)| match fault {
            ProcessFault::Crash => Some((StepKind::Crash, event)),
            ProcessFault::Restart => Some((StepKind::Restart, event)),
            ProcessFault::PermanentCrash | ProcessFault::Flip => None,
        });
        let actions = info.actions.iter().map(|action| (StepKind::Request, action.id));
        for event in
            info.timers.iter().map(|timer| (StepKind::Timer, *timer)).chain(actions).chain(faults)
        {
            self.add_outcomes(local.agent, local.node, event, outcomes)?;
        }
        // Until its first request comes, a process may have any of its queues of requests.
        let (process, interner) = (Process(local.agent % self.processes()), &self.graph.interner);
        let configs = 0..interner.question.initial_configs.len() as u16;
        let is_first =
            |config: &u16| interner.config_classes.representative(process, *config) == *config;
        let own = self.graph.local_state(node).initial_config;
        let queues = match local.inputs {
            NOTHING => Vec::from_iter(configs.filter(is_first)),
            _ => vec![own],
        };
        for config in queues {
            let node = self.changed(node, |local| local.initial_config = config);
            let state = self.graph.nodes[node as usize].state;
            if let Some(request) = self.graph.interner.infos[state as usize].request {
                self.add_outcomes(local.agent, node, (StepKind::Request, request), outcomes)?;
            }
        }
        Ok(())
    }

    /// Adds the outcomes of an event, unless it is a timer or a request of another part.
    fn add_outcomes(
        &mut self,
        agent: u16,
        node: u32,
        (kind, event): (StepKind, u32),
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let state = self.graph.nodes[node as usize].state;
        let (from, to) = self.graph.edges_of(node, kind, event)?;
        let plain_step = Step { kind, process: agent % self.processes(), event, branch: 0 };

        // A crash and a restart happen to every part, and always have an edge.
        if !matches!(kind, StepKind::Crash | StepKind::Restart) {
            let footprint = self.footprint(state, event, false)?;
            if kind == StepKind::Deliver {
                self.learn_delivery(agent, footprint)?;
            } else if self.part_of(footprint) != agent / self.processes() {
                // The agent of the other part takes this step, and has the variables that it reads.
                return Ok(());
            }
            if footprint.needs_judging() {
                self.note_draws(node, plain_step, outcomes);
            }
        }

        for at in from as usize..to as usize {
            let (edge, (step, restart)) = (self.graph.edges[at], self.graph.steps[at]);
            let (footprint, reached) = self.follow(state, (step, restart))?;
            let items = self.graph.items.of(edge.label).to_vec();
            outcomes.note_draw(plain_step, self.judged_footprint(footprint, &items));

            // The verdict states both bounds if they cut off a step. A log that begins with more
            // entries than its bound may keep them.
            let entries_max = self.entries_of(state).max(self.blueprint.entries.into());
            if edge.cost.contains(Cost::RETRY) {
                self.exceeds_retries = true;
            } else if self.entries_of(reached) > entries_max {
                self.exceeds_entries = true;
            } else {
                let steps = Some((step, restart));
                outcomes.kept.push(Outcome { node: edge.next, items, footprint, steps, state });
            }
        }
        Ok(())
    }

    /// Notes the draws of all outcomes of an event. Those that change nothing have no edge.
    fn note_draws(&mut self, node: u32, step: Step, outcomes: &mut Outcomes) {
        let node = self.graph.nodes[node as usize];
        let range = self.graph.interner.transition_range(node.state, step.event);
        for transition in self.graph.interner.table.get(range).to_vec() {
            let footprint = self.graph.interner.table.effects_of(&transition).details.footprint;
            let (_, items) = self.graph.outcome(node, transition);
            outcomes.note_draw(step, self.judged_footprint(footprint, &items));
        }
    }

    /// Returns the footprint by which the draws of a step with these items are judged.
    ///
    /// The message of a failed assertion may print ballots. That loses no counterexample, because
    /// the panic itself ends the proof.
    fn judged_footprint(&self, footprint: Footprint, items: &[u32]) -> Footprint {
        Footprint { uses_numbers: footprint.uses_numbers && !self.has_panic(items), ..footprint }
    }

    /// Returns true if these items tell of a panic.
    pub(super) fn has_panic(&self, items: &[u32]) -> bool {
        let panics = self.blueprint.question.implicit_requirements();
        items.iter().any(|item| {
            matches!(self.item(*item), Item::Fact { requirement, .. }
                if panics >> requirement & 1 == 1)
        })
    }

    /// Follows a step and the restart after it. Returns their footprint, and the state of the
    /// interner that they reach.
    fn follow(&mut self, state: u32, steps: (Step, Option<Step>)) -> Result<(Footprint, u32)> {
        let (mut both, mut reached) = (Footprint::default(), state);
        for Step { kind, event, branch, .. } in [steps.0].into_iter().chain(steps.1) {
            let range = self.graph.interner.transition_range(reached, event);
            let taken = self.graph.interner.table.get(range)[branch as usize];
            let footprint = self.graph.interner.table.effects_of(&taken).details.footprint;
            self.learn(footprint, kind == StepKind::Restart)?;

            // If the two name different owners, no run takes both, so keeping either only adds
            // runs.
            let new_ballots = both.new_ballots.saturating_add(footprint.new_ballots);
            both = Footprint { new_ballots, ..both.union(footprint) };
            reached = taken.next;
        }
        Ok((both, reached))
    }

    /// Returns the number of entries in the log of a state of the interner.
    fn entries_of(&self, state: u32) -> usize {
        self.graph.interner.local_states[state as usize].state.log_length()
    }

    /// Returns the sender and the content of an item that is a message.
    pub(super) fn message(&self, item: u32) -> Option<&ProcessEvent<AnyProtocol>> {
        let Item::Message { event, .. } = *self.item(item) else { return None };
        Some(&self.graph.interner.events[event as usize])
    }
}

/// What some events do with a local state.
#[derive(Default)]
struct Outcomes {
    kept: Vec<Outcome>,
    /// At most one draw for each event.
    draws: Vec<Draw>,
}

impl Outcomes {
    fn note_draw(&mut self, step: Step, footprint: Footprint) {
        if !footprint.needs_judging() {
            return;
        }
        match self.draws.iter_mut().find(|draw| draw.step.event == step.event) {
            Some(draw) => draw.footprint = draw.footprint.union(footprint),
            None => self.draws.push(Draw { step, footprint }),
        }
    }
}

/// A transition whose state and items have no ids yet.
struct Outcome {
    node: u32,
    items: Vec<u32>,
    footprint: Footprint,
    steps: Option<(Step, Option<Step>)>,
    state: u32,
}

fn rename_history(history: &mut History<quorate_kernel::any::AnyProblem>, by: &Renaming) {
    for event in history {
        if let LocalEvent::Output(output) = event {
            output.rename(by);
        }
    }
}
