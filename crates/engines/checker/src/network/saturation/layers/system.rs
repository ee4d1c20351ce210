//! The processes as black boxes: their states, and the renumbering of their ballots. `steps.rs`
//! has their single steps.
//!
//! The search for a proof for all ballots, its random runs and the verifier all rest on this
//! module, and it knows none of their rules. Its terms are:
//!
//! - A process may be [divided](super::division) into *parts*. An *agent* is one part of one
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

use std::cell::RefCell;
use std::rc::Rc;

use indexmap::IndexMap;
use quorate_kernel::any::{AnyProblem, AnyProtocol};
use quorate_kernel::engine::{ballots_in, has_other_ballots, renumbering};
use quorate_kernel::monotone::{History, LocalEvent};
use quorate_kernel::{Footprint, Process, Protocol, Renamed, Renaming, Snapshot};
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};

use super::assignments::Overlay;
use super::caches::{KnownVariants, Views};
use super::division::{Agent, Division};
use super::draws::Draw;
use super::numbering::{Ballots, NOW, union};
use super::parts::Variables;
use super::process::{ProcessSnapshot, renumbered};
use super::report::Result;
use super::responses::Responses;
use crate::network::model::step::Step;
use crate::network::model::transition::InternedKind;
use crate::network::protocol::timer_names::TimerNames;
use crate::network::protocol::{DurableState, InternTable, LocalState, ProcessEvent, ProcessState};
use crate::network::saturation::Question;
use crate::network::saturation::items::{Item, ItemId, ItemSet, Label, NOTHING};
use crate::network::saturation::limits::Work;
use crate::network::saturation::local_graph::{EdgeSteps, LocalGraph, Node};
use crate::network::saturation::local_steps::NodeId;

/// The id of a [`Local`] in its [`System`].
pub(super) type LocalId = u32;

/// The local state of an agent.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Local {
    /// An index into [`System::agents`]. If the processes are whole, it is the process.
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
    /// The step and the restart, or `None` for a first boot and for a write of another part.
    pub(super) steps: Option<EdgeSteps>,
    /// The local state of the interner from which the steps are taken.
    pub(super) state: u32,
}

impl Transition {
    /// Returns the step without the restart that may follow it, if there is one.
    pub(super) fn first_step(&self) -> Option<Step> {
        self.steps.map(|(step, _)| step)
    }

    pub(super) fn has_restart(&self) -> bool {
        matches!(self.steps, Some((_, Some(_))))
    }

    /// Returns true if a proof treats two transitions of one state alike.
    pub(super) fn has_same_result(&self, other: &Self) -> bool {
        let use_of_ballots = |Self { footprint, .. }: &Self| {
            (
                footprint.new_ballots,
                footprint.is_above_older,
                footprint.owner,
                footprint.uses_numbers,
            )
        };
        (self.next, self.label) == (other.next, other.label)
            && use_of_ballots(self) == use_of_ballots(other)
    }
}

/// A step of a whole process.
#[derive(Clone, Copy)]
pub(super) struct RealStep {
    pub(super) from: LocalId,
    pub(super) message: Option<ItemId>,
    pub(super) transition: Transition,
}

/// What a [`System`] is made for.
#[derive(Clone)]
pub(super) struct Blueprint<'q> {
    pub(super) question: &'q Question<'q>,
    /// The requirements whose facts are recorded: bit k stands for requirement k.
    pub(super) served: u64,
    /// The invariants over states, which are judged without facts.
    pub(super) invariants: u64,
    /// Those of the served requirements whose facts outlast their ballot.
    pub(super) lasting: u64,
    /// The parts of the processes, or `None` if each is one agent whatever its steps touch.
    pub(super) division: Option<Division>,
    /// The most entries in a log.
    pub(super) entries: u16,
}

/// A local state, with the message that it gets or with `None` for all events that need none.
pub(super) type Stimulus = (LocalId, Option<ItemId>);

pub(super) struct System<'q> {
    pub(super) graph: LocalGraph<'q>,
    pub(super) blueprint: Blueprint<'q>,
    /// The agents of the division as it was when this system was made.
    pub(super) agents: Vec<Agent>,
    /// For each process, the states of the interner after its first boot.
    pub(super) first_boots: Vec<Vec<u32>>,
    /// For each process, its variables in the first of those, with no ballot in place of each.
    pub(super) templates: Vec<ProcessSnapshot>,
    /// Whether handlers get the ballots that they would get in a real run.
    pub(super) has_real_ballots: bool,
    locals: InternTable<Local>,
    /// Each renumbering is a list of pairs of a ballot and its new number.
    pub(super) renumberings: InternTable<Vec<(u64, u64)>>,
    /// Whether the bound on the entries of a log has cut off a step. The verdict then states it.
    pub(super) exceeds_entries: bool,
    /// The same for the bound on retrying a request whose write a crash has interrupted.
    pub(super) exceeds_retries: bool,
    /// The work that had been done when an [assignment](super::assignments) was found that earlier
    /// steps have missed, if one was.
    pub(super) stale_since: Option<u64>,
    /// The ballots of each local state. Invariant: this is as long as `locals`.
    local_ballots: Vec<Ballots>,
    /// The ballots of the first items. It is extended on demand.
    item_ballots: Vec<Ballots>,
    node_ballots: FxHashMap<NodeId, Ballots>,
    /// How many of the local states and of those items have been searched for a hidden ballot.
    checked_locals: usize,
    checked_items: usize,
    /// For a datum and the id of a renumbering, the id of the result. This map and the next two
    /// keep their order, because a certificate tells from them how each state was made.
    pub(super) renumbered: IndexMap<(Datum, u32), u32, FxBuildHasher>,
    pub(super) transitions: IndexMap<Stimulus, Rc<[Transition]>, FxBuildHasher>,
    /// The results of [`System::between_ballots`].
    pub(super) forgotten: IndexMap<LocalId, LocalId, FxBuildHasher>,
    /// The draws of each key of `transitions` that has some.
    pub(super) draws: FxHashMap<Stimulus, Vec<Draw>>,
    /// The steps that have become no transition, each after its state. They are kept for coverage.
    pub(super) left_out: Vec<(u32, EdgeSteps)>,
    pub(super) responses: Responses,
    pub(super) views: Views,

    // The other fields are caches that are used only if processes are divided.
    /// For each message, the agent that handles it.
    pub(super) receivers: FxHashMap<ItemId, u16>,
    /// The events of the interner that deliver an [unsolicited](super::unsolicited) message.
    pub(super) unsolicited_events: FxHashSet<u32>,
    /// The states after a boot whose constants have been compared with those of the template.
    pub(super) checked_boots: FxHashSet<u32>,
    pub(super) overlays: FxHashMap<(Process, Variables), Rc<[Overlay]>>,
    pub(super) known_variants: KnownVariants,
    /// For a replayed agent, a node and a pattern: whether its invented messages have no effect.
    pub(super) ignored_patterns: FxHashMap<(u16, NodeId, ItemId), bool>,
}

impl<'q> System<'q> {
    /// Creates the system in which handlers get real ballots.
    pub(super) fn real(blueprint: Blueprint<'q>, work: Work<'q>) -> Self {
        Self::new(blueprint, work, true)
    }

    /// Creates the system of a proof. A handler that asks for a ballot above an old one gets
    /// [`NOW`], and one that asks for a ballot above that gets a later one.
    pub(super) fn in_current_ballot(blueprint: Blueprint<'q>, work: Work<'q>) -> Self {
        Self::new(blueprint, work, false)
    }

    fn new(blueprint: Blueprint<'q>, work: Work<'q>, has_real_ballots: bool) -> Self {
        let question = blueprint.question;
        let mut graph = LocalGraph::new(question, blueprint.served, work);
        graph.facts.record_inputs();

        let interner = &mut graph.interner;
        let timers = blueprint.division.as_ref().map_or(&[][..], |division| &division.timers);
        interner.timer_names = Some(RefCell::new(TimerNames::with(timers)));
        interner.annotations = std::mem::take(&mut interner.annotations).with_footprints();
        if !has_real_ballots {
            interner.annotations = std::mem::take(&mut interner.annotations).in_ballot(NOW);
        }

        let mut first_boots = Vec::new();
        let mut templates = Vec::new();
        for process in question.group.processes() {
            let boots = interner.booted(process, 0, blank_disk(question), Vec::new());
            let booted = Vec::from_iter(boots.iter().map(|boot| boot.local_state));
            let ProcessState::Up(up) = &interner.local_states[booted[0] as usize].state else {
                unreachable!("a process is up after its boot")
            };
            templates.push(renumbered(&(up.state.clone(), up.durable.stable.clone()), |_| 0));
            first_boots.push(booted);
        }

        let whole =
            || question.group.processes().map(|process| Agent { process, part: Some(0) }).collect();
        Self {
            graph,
            agents: blueprint.division.as_ref().map_or_else(whole, Division::agents),
            views: Views::new(question, blueprint.invariants),
            blueprint,
            first_boots,
            templates,
            has_real_ballots,
            locals: InternTable::default(),
            renumberings: InternTable::default(),
            exceeds_entries: false,
            exceeds_retries: false,
            stale_since: None,
            local_ballots: Vec::new(),
            item_ballots: Vec::new(),
            node_ballots: FxHashMap::default(),
            checked_locals: 0,
            checked_items: 0,
            renumbered: IndexMap::default(),
            transitions: IndexMap::default(),
            forgotten: IndexMap::default(),
            draws: FxHashMap::default(),
            left_out: Vec::new(),
            responses: Responses::default(),
            receivers: FxHashMap::default(),
            unsolicited_events: FxHashSet::default(),
            checked_boots: FxHashSet::default(),
            overlays: FxHashMap::default(),
            known_variants: KnownVariants::default(),
            ignored_patterns: FxHashMap::default(),
        }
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
        let process = self.agent(agent).process;
        let durable = blank_disk(self.blueprint.question);
        let state = LocalState { process, initial_config: 0, state: ProcessState::Down(durable) };

        let state = self.graph.interner.intern_state(state);
        let node = self.graph.intern(Node { state, summary: 0 });
        self.intern(Local { agent, node, inputs: NOTHING, is_new: true })
    }

    /// Returns true for a state before a first boot that draws no ballot.
    ///
    /// Such a boot depends on no other step, so it can be moved to the very beginning of any run. A
    /// proof may therefore leave this state out of the states between ballots. A replayed agent
    /// boots in every ballot.
    pub(super) fn must_boot(&mut self, id: LocalId) -> Result<bool> {
        if !self.local(id).is_new || self.is_replayed(self.local(id).agent) {
            return Ok(false);
        }
        let boots = self.transitions(id, None)?;
        Ok(boots.iter().all(|boot| boot.footprint.new_ballots == 0))
    }

    /// Returns the id of a local state, and finds the ballots of a new one.
    pub(super) fn intern(&mut self, local: Local) -> LocalId {
        let (id, is_new) = self.locals.insert_full(local);
        if is_new {
            let ballots = self.ballots_of_node(local.node);
            self.local_ballots.push(ballots);
        }
        debug_assert_eq!(self.locals.len(), self.local_ballots.len());
        id as LocalId
    }

    /// Returns the sorted ballots in a node: those in its state, and those in its summaries.
    pub(super) fn ballots_of_node(&mut self, node: NodeId) -> Ballots {
        if let Some(known) = self.node_ballots.get(&node) {
            return Rc::clone(known);
        }

        // `ballots_in` passes a renaming that changes nothing, and notes each ballot it meets.
        let ballots: Ballots = ballots_in(|recorder| {
            self.renamed_node(node, recorder);
        })
        .into();
        self.node_ballots.insert(node, Rc::clone(&ballots));
        ballots
    }

    /// Returns the id of a node after each of its ballots has been replaced by its `new_number`.
    pub(super) fn renumbered_node(
        &mut self,
        node: NodeId,
        new_number: impl Fn(u64) -> u64,
    ) -> NodeId {
        let ballots = self.ballots_of_node(node);
        let pairs = Vec::from_iter(ballots.iter().map(|ballot| (*ballot, new_number(*ballot))));
        if pairs.iter().all(|(before, after)| before == after) {
            return node;
        }

        self.graph.work.done += Work::CALL;
        self.renamed_node(node, &renumbering(pairs))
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
    pub(super) fn ballots_after(&mut self, label: Label, next: LocalId) -> Vec<u64> {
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

    /// Returns true if a local state or an item that is new since the last call holds a ballot that
    /// no renumbering would change. Such a ballot would pass for the current one in every later
    /// layer.
    ///
    /// That happens if a handwritten `Renamed` leaves out a field. Hashing finds such a ballot.
    pub(super) fn hides_ballot(&mut self) -> bool {
        let first_local = std::mem::replace(&mut self.checked_locals, self.locals.len());
        for id in first_local as LocalId..self.locals.len() as LocalId {
            let histories = &self.graph.facts.summaries[self.summary(id) as usize];
            if has_other_ballots(&(self.local_state(id), histories), self.local_ballots(id)) {
                return true;
            }
        }

        let first_item = std::mem::replace(&mut self.checked_items, self.item_ballots.len());
        for (id, ballots) in (first_item as ItemId..).zip(&self.item_ballots[first_item..]) {
            if has_other_ballots(&(self.item(id), self.message(id)), ballots) {
                return true;
            }
        }
        false
    }
}

/// Returns what a process has stored before its first boot.
fn blank_disk(question: &Question<'_>) -> DurableState<AnyProtocol> {
    let stable = AnyProtocol::initial_stable(question.config);
    DurableState { stable, disk: Vec::new(), requests_done: 0, damaged: false }
}

/// Applies a renaming to the ballots in a history. Inputs come from outside, and hold none.
pub(super) fn rename_history(history: &mut History<AnyProblem>, renaming: &Renaming) {
    for event in history {
        if let LocalEvent::Output(output) = event {
            output.rename(renaming);
        }
    }
}
