//! The processes as black boxes: their single steps, and the renumbering of their ballots.
//!
//! The search for a proof for all ballots, its random runs and the verifier all rest on this
//! module, and it knows none of their rules. Its terms are:
//!
//! - A process may be divided into *parts* that share no variable. An *agent* is one part of one
//!   process. It runs a copy of the whole process, and gets only that part's events.
//! - The *footprint* of a step says which variables it touches, and what it does with ballots.
//! - The *interner* runs the handlers, and has ids for their states and events. A *node* adds to
//!   such a state a *summary* of what the process has output. A [`Local`] adds the agent's inputs.
//! - An *item* is a message, an input, or a *fact* by which a requirement is judged. A *label* is a
//!   list of items.
//! - Handlers only copy and compare ballots, so a *renumbering* that keeps their order changes no
//!   step. In a proof the current ballot is [`NOW`], and 0 stands for no ballot. A step that asks
//!   for a new ballot *draws* one.
//! - An *obstacle* is a step that the proof cannot follow. It ends the proof without a verdict.

use std::rc::Rc;

use indexmap::IndexMap;
use quorate_kernel::any::{AnyProblem, AnyProtocol};
use quorate_kernel::engine::{ballots_in, has_other_ballots, renumbering};
use quorate_kernel::monotone::{History, LocalEvent};
use quorate_kernel::{Footprint, Process, Protocol, Renamed, Renaming, Snapshot};
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::draws::Draw;
use super::numbering::{Ballots, NOW, union};
use super::parts::Parts;
use super::report::{Interruption, Result};
use super::responses::Responses;
use crate::network::model::step::{Step, StepKind};
use crate::network::model::transition::InternedKind;
use crate::network::model::transition_table::CachedTransition;
use crate::network::protocol::{DurableState, InternTable, LocalState, ProcessEvent, ProcessState};
use crate::network::question::ballots::Reason;
use crate::network::saturation::Question;
use crate::network::saturation::items::{Item, ItemId, ItemSet, Label, NOTHING};
use crate::network::saturation::limits::{Cost, Work};
use crate::network::saturation::local_graph::{EdgeSteps, LocalGraph, Node, step_kind_of};
use crate::network::saturation::local_steps::NodeId;

/// The id of a [`Local`] in its [`System`].
pub(super) type LocalId = u32;

/// The local state of an agent.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Local {
    /// The number of the part times the number of processes, plus the process.
    pub(super) agent: u16,
    /// The node of the [`LocalGraph`].
    pub(super) node: NodeId,
    /// The inputs that the agent has got. Its queue of inputs is chosen when the first one comes,
    /// so that all vectors of inputs share the states before.
    pub(super) inputs: Label,
    /// Whether the process has yet to boot for the first time.
    pub(super) is_new: bool,
}

/// Something that can hold ballots: a local state or an item.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Datum {
    Local(LocalId),
    Item(ItemId),
}

impl Datum {
    /// Returns the datum of the same kind that has this id.
    pub(super) fn with_id(self, id: u32) -> Self {
        match self {
            Self::Local(_) => Self::Local(id),
            Self::Item(_) => Self::Item(id),
        }
    }
}

/// One step of an agent, or a step with a crash and the restart after it.
#[derive(Clone, Copy)]
pub(super) struct Transition {
    pub(super) next: LocalId,
    /// Its messages, facts and tosses. An input is not among them, but in the next state.
    pub(super) label: Label,
    pub(super) footprint: Footprint,
    /// The largest ballot in the next state and the label, or 0.
    pub(super) highest: u64,
    /// The step and the restart, or `None` for a first boot.
    pub(super) steps: Option<EdgeSteps>,
    /// The local state of the interner from which the steps are taken.
    pub(super) state: u32,
}

impl Transition {
    /// Returns the step without the restart that may follow it, or `None` for a first boot.
    pub(super) fn first_step(&self) -> Option<Step> {
        self.steps.map(|(step, _)| step)
    }

    pub(super) fn has_restart(&self) -> bool {
        matches!(self.steps, Some((_, Some(_))))
    }
}

/// What a [`System`] is made for.
#[derive(Clone)]
pub(super) struct Blueprint<'q> {
    pub(super) question: &'q Question<'q>,
    /// The requirements whose facts are recorded: bit k stands for requirement k.
    pub(super) served: u64,
    /// The parts of a process, or `None` if it is one agent whatever its steps touch.
    pub(super) parts: Option<Parts>,
    /// The most entries in a log.
    pub(super) entries: u16,
}

/// A local state, with the message that it gets or with `None` for all events that need none.
type Stimulus = (LocalId, Option<ItemId>);

pub(super) struct System<'q> {
    pub(super) graph: LocalGraph<'q>,
    pub(super) blueprint: Blueprint<'q>,
    /// Whether handlers get the ballots that they would get in a real run.
    has_real_ballots: bool,
    locals: InternTable<Local>,
    /// Each renumbering is a list of pairs of a ballot and its new number.
    pub(super) renumberings: InternTable<Vec<(u64, u64)>>,
    /// Whether the bound on the entries of a log has cut off a step. The verdict then states it.
    pub(super) exceeds_entries: bool,
    /// The same for the bound on retrying a request whose write a crash has interrupted.
    pub(super) exceeds_retries: bool,
    /// The ballots of each local state. Invariant: this is as long as `locals`.
    local_ballots: Vec<Ballots>,
    /// The ballots of the first items. It is extended on demand.
    item_ballots: Vec<Ballots>,
    /// How many of those items have been searched for a hidden ballot.
    checked_items: usize,
    /// For a datum and the id of a renumbering, the id of the result. This map and the next keep
    /// their order, because a certificate tells from them how each state was made.
    pub(super) renumbered: IndexMap<(Datum, u32), u32, FxBuildHasher>,
    pub(super) transitions: IndexMap<Stimulus, Rc<[Transition]>, FxBuildHasher>,
    /// The draws of each key of `transitions` that has some.
    draws: FxHashMap<Stimulus, Vec<Draw>>,
    pub(super) responses: Responses,
    /// For each message, the agent that handles it. It is used only if processes are divided.
    receivers: FxHashMap<ItemId, u16>,
}

impl<'q> System<'q> {
    /// Creates the system in which handlers get real ballots.
    pub(super) fn real(blueprint: Blueprint<'q>, work: Work<'q>) -> Self {
        let mut graph = LocalGraph::new(blueprint.question, blueprint.served, work);
        graph.facts.record_inputs();
        graph.interner.records_footprints = true;

        Self {
            graph,
            blueprint,
            has_real_ballots: true,
            locals: InternTable::default(),
            renumberings: InternTable::default(),
            exceeds_entries: false,
            exceeds_retries: false,
            local_ballots: Vec::new(),
            item_ballots: Vec::new(),
            checked_items: 0,
            renumbered: IndexMap::default(),
            transitions: IndexMap::default(),
            draws: FxHashMap::default(),
            responses: Responses::default(),
            receivers: FxHashMap::default(),
        }
    }

    /// Creates the system of a proof. A handler that asks for a ballot above an old one gets
    /// [`NOW`], and one that asks for a ballot above that gets a later one.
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

    pub(super) fn process_of_agent(&self, agent: u16) -> Process {
        Process(agent % self.processes())
    }

    pub(super) fn part_of_agent(&self, agent: u16) -> u16 {
        agent / self.processes()
    }

    pub(super) fn local(&self, id: LocalId) -> Local {
        self.locals[id as usize]
    }

    pub(super) fn item(&self, id: ItemId) -> &Item {
        &self.graph.items.table[id as usize]
    }

    /// Returns the sender, the receiver and the content of an item, if that is a message.
    pub(super) fn message(&self, item: ItemId) -> Option<&ProcessEvent<AnyProtocol>> {
        let Item::Message { event, .. } = *self.item(item) else { return None };
        Some(&self.graph.interner.events[event as usize])
    }

    fn node(&self, id: LocalId) -> Node {
        self.graph.nodes[self.local(id).node as usize]
    }

    pub(super) fn local_state(&self, id: LocalId) -> &LocalState<AnyProtocol> {
        self.graph.local_state(self.node(id))
    }

    /// Returns the interner's id of a local state. The handlers see nothing else of it.
    pub(super) fn interned(&self, id: LocalId) -> u32 {
        self.node(id).state
    }

    /// Returns the id of what the monitors keep of a local state's history.
    pub(super) fn summary(&self, id: LocalId) -> u32 {
        self.node(id).summary
    }

    /// Returns the volatile state and the stable storage of an agent, if it is up.
    pub(super) fn snapshot(&self, id: LocalId) -> Option<Snapshot<AnyProtocol>> {
        let ProcessState::Up(up) = &self.local_state(id).state else { return None };
        Some((up.state.clone(), up.durable.stable.clone()))
    }

    /// Returns a copy of the items in the label of a transition.
    pub(super) fn items_added_by(&self, transition: &Transition) -> Vec<ItemId> {
        self.graph.items.of(transition.label).to_vec()
    }

    /// Returns those of the `asked` requirements that the facts among these items violate, as bits.
    pub(super) fn violated(&mut self, items: &ItemSet, asked: u64) -> Result<u64> {
        // The proof for all ballots is not used for questions with traitors.
        let traitors = 0;
        Ok(self.graph.violated(items, traitors, asked)?)
    }

    /// Returns the state of an agent before its first boot: down, and with nothing stored.
    pub(super) fn start(&mut self, agent: u16) -> LocalId {
        let process = self.process_of_agent(agent);
        let stable = AnyProtocol::initial_stable(self.blueprint.question.config);
        let durable = DurableState { stable, disk: Vec::new(), requests_done: 0, damaged: false };
        let state = LocalState { process, initial_config: 0, state: ProcessState::Down(durable) };

        let state = self.graph.interner.intern_state(state);
        let node = self.graph.intern(Node { state, summary: 0 });
        self.intern(Local { agent, node, inputs: NOTHING, is_new: true })
    }

    /// Returns true for a state before a first boot that draws no ballot.
    ///
    /// Such a boot depends on no other step, so it can be moved to the very beginning of any run. A
    /// proof may therefore leave this state out of the states between ballots.
    pub(super) fn must_boot(&mut self, id: LocalId) -> Result<bool> {
        if !self.local(id).is_new {
            return Ok(false);
        }
        let boots = self.transitions(id, None)?;
        Ok(boots.iter().all(|boot| boot.footprint.new_ballots == 0))
    }

    /// Returns the id of a local state, and finds the ballots of a new one.
    fn intern(&mut self, local: Local) -> LocalId {
        let (id, is_new) = self.locals.insert_full(local);
        if is_new {
            // `ballots_in` passes a renaming that changes nothing, and notes each ballot it meets.
            let ballots = ballots_in(|recorder| {
                self.renamed_node(local.node, recorder);
            });
            self.local_ballots.push(ballots.into());
        }
        debug_assert_eq!(self.locals.len(), self.local_ballots.len());
        id as LocalId
    }

    /// Returns the sorted ballots that a local state holds.
    pub(super) fn local_ballots(&self, id: LocalId) -> &[u64] {
        &self.local_ballots[id as usize]
    }

    /// Returns the sorted ballots that a local state or an item holds.
    pub(super) fn ballots(&mut self, datum: Datum) -> Ballots {
        let item = match datum {
            Datum::Local(id) => return Rc::clone(&self.local_ballots[id as usize]),
            Datum::Item(id) => id as usize,
        };

        // Items are interned elsewhere, so their ballots are found when they are first needed.
        while self.item_ballots.len() <= item {
            let next_item = self.item_ballots.len() as ItemId;
            let ballots = ballots_in(|recorder| {
                self.renamed_item(next_item, recorder);
            });
            self.item_ballots.push(ballots.into());
        }
        Rc::clone(&self.item_ballots[item])
    }

    /// Returns the sorted ballots of a message, or none if there is no message.
    pub(super) fn ballots_of_message(&mut self, message: Option<ItemId>) -> Ballots {
        match message {
            Some(message) => self.ballots(Datum::Item(message)),
            None => Ballots::default(),
        }
    }

    /// Returns the largest ballot that a local state or an item holds, or 0 if it has none.
    pub(super) fn highest(&mut self, datum: Datum) -> u64 {
        self.ballots(datum).last().copied().unwrap_or(0)
    }

    pub(super) fn has_ballot(&mut self, item: ItemId) -> bool {
        self.highest(Datum::Item(item)) > 0
    }

    /// Returns the sorted ballots in the label and the next state of a step.
    fn ballots_after(&mut self, label: Label, next: LocalId) -> Vec<u64> {
        let mut lists = Vec::new();
        for item in self.graph.items.of(label).to_vec() {
            lists.push(self.ballots(Datum::Item(item)));
        }
        lists.push(self.ballots(Datum::Local(next)));
        union(lists.iter().map(|list| &list[..]))
    }

    /// Applies a renaming to the ballots in a node: those in its state, and those in its summaries.
    fn renamed_node(&mut self, node: NodeId, renaming: &Renaming) -> NodeId {
        let Node { state, summary } = self.graph.nodes[node as usize];
        let state = self.graph.interner.map_rounds(InternedKind::LocalState, state, renaming);

        let mut histories = self.graph.facts.summaries[summary as usize].clone();
        for history in &mut histories {
            rename_history(history, renaming);
        }
        let summary = self.graph.facts.summaries.insert_full(histories).0 as u32;

        self.graph.intern(Node { state, summary })
    }

    /// Applies a renaming to the ballots in an item. Only messages and facts can hold some.
    fn renamed_item(&mut self, id: ItemId, renaming: &Renaming) -> ItemId {
        let mut item = self.item(id).clone();
        match &mut item {
            Item::Message { event, .. } => {
                *event = self.graph.interner.map_rounds(InternedKind::Event, *event, renaming);
            }
            Item::Fact { history, .. } => rename_history(history, renaming),
            _ => {}
        }
        self.graph.items.intern(item)
    }

    /// Returns the id of a local state or an item after each of its ballots has been replaced by
    /// its `new_number`. The result behaves like the original only if that keeps their order.
    pub(super) fn renumber(&mut self, datum: Datum, new_number: impl Fn(u64) -> u64) -> u32 {
        let (Datum::Local(id) | Datum::Item(id)) = datum;
        let ballots = self.ballots(datum);
        let pairs = Vec::from_iter(ballots.iter().map(|ballot| (*ballot, new_number(*ballot))));
        if pairs.iter().all(|(before, after)| before == after) {
            return id;
        }

        let pairs_id = self.renumberings.insert_full(pairs).0 as u32;
        self.graph.work.done += Work::STATE / 4;
        if let Some(known) = self.renumbered.get(&(datum, pairs_id)) {
            return *known;
        }

        self.graph.work.done += Work::CALL;
        let renaming = renumbering(self.renumberings[pairs_id as usize].clone());
        let renumbered = match datum {
            Datum::Local(_) => {
                let node = self.renamed_node(self.local(id).node, &renaming);
                self.intern(Local { node, ..self.local(id) })
            }
            Datum::Item(_) => self.renamed_item(id, &renaming),
        };
        self.renumbered.insert((datum, pairs_id), renumbered);
        renumbered
    }

    /// Returns the id that a local state of the system `source` has here. Each system numbers its
    /// data by itself. Both must have the same blueprint.
    pub(super) fn adopt_local(&mut self, source: &Self, id: LocalId) -> LocalId {
        let histories = source.graph.facts.summaries[source.summary(id) as usize].clone();
        let summary = self.graph.facts.summaries.insert_full(histories).0 as u32;
        let state = self.graph.interner.intern_state(source.local_state(id).clone());
        let node = self.graph.intern(Node { state, summary });

        let local = source.local(id);
        let source_inputs = source.graph.items.of(local.inputs).iter();
        let inputs = Vec::from_iter(source_inputs.map(|input| self.adopt_item(source, *input)));
        let inputs = self.graph.items.intern_label(inputs);

        self.intern(Local { node, inputs, ..local })
    }

    /// Returns the id that an item of the system `source` has here.
    pub(super) fn adopt_item(&mut self, source: &Self, id: ItemId) -> ItemId {
        // A message refers to an event of the source's interner. Facts and inputs are plain values.
        let mut item = source.item(id).clone();
        if let Item::Message { event, .. } = &mut item {
            let delivery = source.graph.interner.events[*event as usize].clone();
            *event = self.graph.interner.intern_event(delivery);
        }
        self.graph.items.intern(item)
    }

    /// Returns the agent that handles an item, or `None` if the item is no message.
    ///
    /// The part is found by delivering the message to a freshly booted process. If the message
    /// touches another part in some other state, [`System::learn_delivery`] joins the two parts.
    pub(super) fn receiver(&mut self, item: ItemId) -> Result<Option<u16>> {
        let Item::Message { to, event, .. } = *self.item(item) else { return Ok(None) };
        if self.agents() == self.processes() {
            return Ok(Some(to));
        }
        if let Some(known) = self.receivers.get(&item) {
            return Ok(Some(*known));
        }

        let start = self.start(to);
        let mut footprint = Footprint::default();
        for boot in self.transitions(start, None)?.iter() {
            footprint = footprint.union(self.learn_event(self.interned(boot.next), event)?);
        }
        self.learn(footprint, false)?;

        let agent = self.part_of(footprint) * self.processes() + to;
        self.receivers.insert(item, agent);
        Ok(Some(agent))
    }

    /// Returns the part of a process that takes a step with this footprint.
    pub(super) fn part_of(&self, footprint: Footprint) -> u16 {
        self.blueprint.parts.as_ref().map_or(0, |parts| parts.of(footprint) as u16)
    }

    /// Takes note of the variables that a step touches. Fails if that changes the parts, because
    /// the steps so far were then given to the wrong agents, and the search must begin again.
    fn learn(&mut self, footprint: Footprint, is_boot: bool) -> Result<()> {
        let Some(parts) = &mut self.blueprint.parts else { return Ok(()) };
        let are_parts_unchanged = parts.learn(footprint, is_boot);
        if are_parts_unchanged { Ok(()) } else { Err(Interruption::NewParts) }
    }

    /// Takes note that an agent has handled a message with this footprint.
    pub(super) fn learn_delivery(&mut self, agent: u16, footprint: Footprint) -> Result<()> {
        self.learn(footprint, false)?;

        let part = self.part_of_agent(agent);
        let Some(parts) = &self.blueprint.parts else { return Ok(()) };
        if self.part_of(footprint) == part {
            return Ok(());
        }

        // The step belongs to another part, whose variables are out of date in this agent's copy.
        // Pretending that it has also read a variable of this part joins the two.
        let variable_of_part = 1 << parts.variables()[usize::from(part)].trailing_zeros();
        self.learn(Footprint { reads: footprint.reads | variable_of_part, ..footprint }, false)
    }

    /// Runs an event other than a boot in a state of the interner. Returns the joint footprint of
    /// all its outcomes, after it has been [learned](System::learn).
    fn learn_event(&mut self, state: u32, event: u32) -> Result<Footprint> {
        let range = self.graph.interner.transition_range(state, event);
        let outcomes = self.graph.interner.table.get(range).iter();
        let footprints = outcomes.map(|outcome| self.footprint_of(outcome));
        let footprint = footprints.fold(Footprint::default(), Footprint::union);

        self.learn(footprint, false)?;
        Ok(footprint)
    }

    fn footprint_of(&self, transition: &CachedTransition) -> Footprint {
        self.graph.interner.table.effects_of(transition).details.footprint
    }

    /// Returns the transitions of a local state on a message, or else on all events that need none.
    ///
    /// Those that change nothing are left out, and so are those beyond the bounds on logs and
    /// retries. A proof must therefore also judge the [`System::draws`] of the same events.
    pub(super) fn transitions(
        &mut self,
        id: LocalId,
        message: Option<ItemId>,
    ) -> Result<Rc<[Transition]>> {
        if let Some(known) = self.transitions.get(&(id, message)) {
            return Ok(Rc::clone(known));
        }

        let local = self.local(id);
        let received = self.ballots_of_message(message);
        let mut outcomes = Outcomes::default();
        match message.map(|item| self.item(item)) {
            Some(&Item::Message { event, .. }) => {
                let delivery = (StepKind::Deliver, event);
                self.add_outcomes(local.agent, local.node, delivery, &mut outcomes)?;
            }
            // No other item can be delivered.
            Some(_) => {}
            None if local.is_new => self.add_boots(local, &mut outcomes)?,
            None => self.add_internal_outcomes(local, &mut outcomes)?,
        }

        let mut transitions = Vec::new();
        for outcome in outcomes.kept {
            transitions.push(self.transition_of((id, message), &received, outcome)?);
        }

        if !outcomes.draws.is_empty() {
            self.draws.insert((id, message), outcomes.draws);
        }
        let transitions: Rc<[Transition]> = transitions.into();
        self.transitions.insert((id, message), Rc::clone(&transitions));
        Ok(transitions)
    }

    /// Gives ids to the next state and the label of an outcome. `received` are the ballots of its
    /// message. Fails if the result has a ballot that renumbering would not treat correctly.
    fn transition_of(
        &mut self,
        (id, message): Stimulus,
        received: &[u64],
        outcome: Outcome,
    ) -> Result<Transition> {
        let Outcome { node, items, footprint, steps, state } = outcome;
        let local = self.local(id);

        // An input becomes part of the local state, and the other items form the label.
        let (mut inputs, added): (Vec<ItemId>, Vec<ItemId>) =
            items.into_iter().partition(|item| self.graph.items.inputs.has(*item));
        inputs.extend(self.graph.items.of(local.inputs));
        let inputs = self.graph.items.intern_label(inputs);
        let label = self.graph.items.intern_label(added);

        let first_new_local = self.locals.len();
        let next = self.intern(Local { node, inputs, is_new: false, ..local });
        let ballots = self.ballots_after(label, next);
        let highest = ballots.last().copied().unwrap_or(0);
        let transition = Transition { next, label, footprint, highest, steps, state };

        // An item may have got its ballots outside any transition, so each is checked by its id.
        let first_unchecked = std::mem::replace(&mut self.checked_items, self.item_ballots.len());
        let step = transition.first_step();
        if self.hides_ballot(first_new_local, first_unchecked) {
            return Err(self.obstacle(Reason::HidesBallot, id, message, step).into());
        }
        if self.invents_ballot(id, received, &ballots, footprint) {
            return Err(self.obstacle(Reason::UsesNumber, id, message, step).into());
        }
        Ok(transition)
    }

    /// Returns the events behind some [`System::transitions`] that have drawn a ballot, or read the
    /// number of one. Those transitions must have been computed.
    pub(super) fn draws(&self, id: LocalId, message: Option<ItemId>) -> &[Draw] {
        debug_assert!(self.transitions.contains_key(&(id, message)), "the events have not run");
        self.draws.get(&(id, message)).map_or(&[], Vec::as_slice)
    }

    /// Returns true if a step of a proof ends with a ballot that it has neither held, nor received,
    /// nor drawn. A constant in the configuration would be one. No renumbering changes a constant,
    /// so its order among the other ballots would be wrong.
    fn invents_ballot(
        &self,
        local: LocalId,
        received: &[u64],
        ballots_after: &[u64],
        footprint: Footprint,
    ) -> bool {
        // A real draw can give any number, so this cannot be told in a real run.
        if self.has_real_ballots {
            return false;
        }

        let held = self.local_ballots(local);
        let has_source = |ballot: &u64| {
            let is_drawn = footprint.new_ballots > 0 && *ballot >= NOW;
            held.contains(ballot) || received.contains(ballot) || is_drawn
        };
        !ballots_after.iter().all(has_source)
    }

    /// Returns true if one of the local states and items from these ids on holds a ballot that no
    /// renumbering would change. Such a ballot would pass for the current one in every later layer.
    ///
    /// That happens if a handwritten `Renamed` leaves out a field. Hashing finds such a ballot.
    fn hides_ballot(&self, first_local: usize, first_item: usize) -> bool {
        for id in first_local as LocalId..self.locals.len() as LocalId {
            let histories = &self.graph.facts.summaries[self.summary(id) as usize];
            if has_other_ballots(&(self.local_state(id), histories), self.local_ballots(id)) {
                return true;
            }
        }
        for (id, ballots) in (first_item as ItemId..).zip(&self.item_ballots[first_item..]) {
            if has_other_ballots(&(self.item(id), self.message(id)), ballots) {
                return true;
            }
        }
        false
    }

    /// Adds an outcome for each result of the random choices in an agent's first boot.
    fn add_boots(&mut self, local: Local, outcomes: &mut Outcomes) -> Result<()> {
        let before = self.graph.nodes[local.node as usize];
        let LocalState { process, state, .. } = self.graph.local_state(before).clone();
        let ProcessState::Down(durable) = state else {
            unreachable!("a process is down before its first boot")
        };

        let boots = self.graph.interner.booted(process, 0, durable, Vec::new());
        let range = self.graph.interner.table.append(None, boots);

        // A first boot has no event. If its draw is an obstacle, it is shown as a restart.
        let event = self.graph.interner.intern_event(ProcessEvent::Restart { who: process });
        let step = Step { kind: StepKind::Restart, process: process.0, event, branch: 0 };

        for boot in self.graph.interner.table.get(range).to_vec() {
            let footprint = self.footprint_of(&boot);
            self.learn(footprint, true)?;
            let (after, items) = self.graph.outcome(before, boot);
            outcomes.note_draw(step, self.judged_footprint(footprint, &items));

            // This flag only makes initial requests precede other events, so clearing it loses no
            // run. Without it, a first boot and a restart lead to the same states.
            let node = self.changed(after, |local_state| {
                if let ProcessState::Up(up) = &mut local_state.state {
                    up.never_crashed = false;
                }
            });
            let state = before.state;
            outcomes.kept.push(Outcome { node, items, footprint, steps: None, state });
        }
        Ok(())
    }

    /// Returns the id of a node after a change to its local state.
    fn changed(&mut self, node: Node, change: impl FnOnce(&mut LocalState<AnyProtocol>)) -> NodeId {
        let mut local_state = self.graph.local_state(node).clone();
        change(&mut local_state);
        let state = self.graph.interner.intern_state(local_state);
        self.graph.intern(Node { state, ..node })
    }

    /// Adds the outcomes of all events that need no message: timers, actions, faults and requests.
    fn add_internal_outcomes(&mut self, local: Local, outcomes: &mut Outcomes) -> Result<()> {
        let node = self.graph.nodes[local.node as usize];
        let info = self.graph.interner.info_of(node.state);
        for &timer in &info.timers {
            self.add_outcomes(local.agent, local.node, (StepKind::Timer, timer), outcomes)?;
        }
        for action in &info.actions {
            self.add_outcomes(local.agent, local.node, (StepKind::Request, action.id), outcomes)?;
        }
        for &(fault, event) in &info.faults {
            if let Some(kind) = step_kind_of(fault) {
                self.add_outcomes(local.agent, local.node, (kind, event), outcomes)?;
            }
        }

        for config in self.possible_queues(local) {
            let with_queue = self.changed(node, |local_state| local_state.initial_config = config);
            let state = self.graph.nodes[with_queue as usize].state;
            if let Some(request) = self.graph.interner.infos[state as usize].request {
                self.add_outcomes(local.agent, with_queue, (StepKind::Request, request), outcomes)?;
            }
        }
        Ok(())
    }

    /// Returns the initial configurations from whose queue an agent may get its next request.
    ///
    /// Until its first request comes, a process may have any of its queues. Each process chooses by
    /// itself, which gives all vectors of inputs that were asked for, and perhaps more.
    fn possible_queues(&self, local: Local) -> Vec<u16> {
        if local.inputs != NOTHING {
            let node = self.graph.nodes[local.node as usize];
            return vec![self.graph.local_state(node).initial_config];
        }

        // Of the configurations that the process cannot tell apart, the first stands for all.
        let process = self.process_of_agent(local.agent);
        let interner = &self.graph.interner;
        let configs = 0..interner.question.initial_configs.len() as u16;
        configs
            .filter(|config| interner.config_classes.representative(process, *config) == *config)
            .collect()
    }

    /// Adds the outcomes and the draws of an event, unless it is a timer or a request of another
    /// part.
    fn add_outcomes(
        &mut self,
        agent: u16,
        node: NodeId,
        (kind, event): (StepKind, u32),
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let state = self.graph.nodes[node as usize].state;
        let edges = self.graph.edges_of(node, kind, event)?;
        let plain_step = Step { kind, process: self.process_of_agent(agent).0, event, branch: 0 };

        // A crash and a restart happen to every part, and always have an edge.
        if !matches!(kind, StepKind::Crash | StepKind::Restart) {
            let footprint = self.learn_event(state, event)?;
            if kind == StepKind::Deliver {
                self.learn_delivery(agent, footprint)?;
            } else if self.part_of(footprint) != self.part_of_agent(agent) {
                // The agent of the other part takes this step, and has the variables that it reads.
                return Ok(());
            }

            // An outcome that changes nothing has no edge, so the loop below would miss its draw.
            if footprint.needs_judging() {
                self.note_draws(node, plain_step, outcomes);
            }
        }

        for id in edges {
            let edge = self.graph.edges[id as usize];
            let steps = self.graph.steps[id as usize];
            let (footprint, reached) = self.follow(state, steps)?;
            let items = self.graph.items.of(edge.label).to_vec();
            outcomes.note_draw(plain_step, self.judged_footprint(footprint, &items));

            // The two bounds below do lose runs, so the verdict states each that has cut off a
            // step. A log that begins with more entries than its bound may keep them.
            let entries_max = self.entries_of(state).max(self.blueprint.entries.into());
            if edge.cost.contains(Cost::RETRY) {
                self.exceeds_retries = true;
            } else if self.entries_of(reached) > entries_max {
                self.exceeds_entries = true;
            } else {
                let steps = Some(steps);
                outcomes.kept.push(Outcome { node: edge.next, items, footprint, steps, state });
            }
        }
        Ok(())
    }

    /// Notes the draws of all outcomes of a step's event, whether or not they change anything.
    fn note_draws(&mut self, node: NodeId, step: Step, outcomes: &mut Outcomes) {
        let node = self.graph.nodes[node as usize];
        let range = self.graph.interner.transition_range(node.state, step.event);
        for transition in self.graph.interner.table.get(range).to_vec() {
            let footprint = self.footprint_of(&transition);
            let (_, items) = self.graph.outcome(node, transition);
            outcomes.note_draw(step, self.judged_footprint(footprint, &items));
        }
    }

    /// Returns the footprint by which the draws of a step with these items are judged.
    ///
    /// The message of a failed assertion may print ballots. Overlooking that loses no
    /// counterexample, because the panic itself ends the proof.
    fn judged_footprint(&self, footprint: Footprint, items: &[ItemId]) -> Footprint {
        Footprint { uses_numbers: footprint.uses_numbers && !self.has_panic(items), ..footprint }
    }

    /// Returns true if one of these items is a fact that violates the implicit requirement that no
    /// handler panics.
    pub(super) fn has_panic(&self, items: &[ItemId]) -> bool {
        let no_panic = self.blueprint.question.implicit_requirements();
        items.iter().any(|item| match self.item(*item) {
            Item::Fact { requirement, .. } => no_panic >> requirement & 1 == 1,
            _ => false,
        })
    }

    /// Follows a step and the restart after it from a state of the interner. Returns their joint
    /// footprint, and the state that they reach.
    fn follow(&mut self, state: u32, (step, restart): EdgeSteps) -> Result<(Footprint, u32)> {
        let mut joint = Footprint::default();
        let mut reached = state;
        for Step { kind, event, branch, .. } in [step].into_iter().chain(restart) {
            let range = self.graph.interner.transition_range(reached, event);
            let taken = self.graph.interner.table.get(range)[branch as usize];
            let footprint = self.footprint_of(&taken);
            self.learn(footprint, kind == StepKind::Restart)?;

            // Both steps happen, so their draws add up. If the two name different owners of the
            // current ballot, no run takes both, so keeping either owner only adds runs.
            let new_ballots = joint.new_ballots.saturating_add(footprint.new_ballots);
            joint = Footprint { new_ballots, ..joint.union(footprint) };
            reached = taken.next;
        }
        Ok((joint, reached))
    }

    /// Returns the number of entries in the log of a state of the interner.
    fn entries_of(&self, state: u32) -> usize {
        self.graph.interner.local_states[state as usize].state.log_length()
    }
}

/// What some events do with a local state.
#[derive(Default)]
struct Outcomes {
    /// The outcomes that become transitions.
    kept: Vec<Outcome>,
    /// The draws of all outcomes, also of those that are not kept. Invariant: no two have the same
    /// event.
    draws: Vec<Draw>,
}

impl Outcomes {
    /// Notes an outcome of a step's event, if it does more with ballots than to copy and compare
    /// them. The footprints of one event are joined, so a fault of any outcome counts for all.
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

/// A [`Transition`] whose next state and label have no ids yet.
struct Outcome {
    node: NodeId,
    items: Vec<ItemId>,
    footprint: Footprint,
    steps: Option<EdgeSteps>,
    state: u32,
}

/// Applies a renaming to the ballots in a history. Inputs come from outside, and hold none.
pub(super) fn rename_history(history: &mut History<AnyProblem>, renaming: &Renaming) {
    for event in history {
        if let LocalEvent::Output(output) = event {
            output.rename(renaming);
        }
    }
}
