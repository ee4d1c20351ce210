//! The steps of one ballot, as a graph for the saturated search, and the conditions on them.
//!
//! An agent *enters* the ballot with its first step in it: it gets a message of the ballot, or
//! opens it. Before that it takes no step, since its other steps belong to earlier ballots.

use std::ops::Range;
use std::rc::Rc;

use indexmap::{IndexMap, IndexSet};
use quorate_kernel::monotone::Witnesses;
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};

use super::numbering::{BALLOTS_MAX, Ballots, NOW, old, old_by_rank};
use super::patterns::{Arrival, Instances, Patterns};
use super::report::{Interruption, Result};
use super::system::{Datum, System, Transition};
use crate::network::model::step::Step;
use crate::network::protocol::InternTable;
use crate::network::question::ballots::{Obstacle, Reason};
use crate::network::saturation::items::{Item, ItemSet, Items, Label};
use crate::network::saturation::limits::{Cost, Work};
use crate::network::saturation::local_steps::{Edge, LocalSteps};

/// Where an agent stands in the current ballot.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Stage {
    /// No ballot has begun, and the agent takes the steps that need none.
    Initial,
    Outside,
    Entered,
}

const STAGES: [Stage; 3] = [Stage::Initial, Stage::Outside, Stage::Entered];

/// Returns the node of the graph that is a local state in a stage.
pub(super) fn node(local: u32, stage: Stage) -> u32 {
    local * STAGES.len() as u32 + stage as u32
}

/// Returns the local state and the stage of a node.
pub(super) fn parts_of(node: u32) -> (u32, Stage) {
    (node / STAGES.len() as u32, STAGES[node as usize % STAGES.len()])
}

/// What makes an agent take a step. A message is given by its item.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Trigger {
    /// A timer, an action, a request, a crash or the first boot.
    Own,
    /// A message that was sent in the current ballot.
    Current(u32),
    /// A message without a ballot, which may have been sent in an earlier one.
    Untimed(u32),
    /// An answer to an old message, with the current ballot as its largest.
    Spontaneous(u32),
    /// A message of an earlier ballot.
    Late(u32),
}

impl Trigger {
    pub(super) fn message(self) -> Option<u32> {
        match self {
            Self::Own => None,
            Self::Current(item)
            | Self::Untimed(item)
            | Self::Spontaneous(item)
            | Self::Late(item) => Some(item),
        }
    }

    /// Returns true if every step on it is one of the current ballot.
    fn is_current(self) -> bool {
        matches!(self, Self::Current(_) | Self::Spontaneous(_))
    }

    /// Returns true if an agent in this stage has entered the ballot once it is triggered.
    pub(super) fn is_in_ballot(self, stage: Stage) -> bool {
        stage == Stage::Entered || self.is_current()
    }
}

/// Local states that have entered a ballot, and that differ in nothing that a handler can see.
#[derive(Default)]
struct Entered {
    /// One state for each summary that the monitors keep, with its old ballots numbered by rank.
    /// The same answer to a late message may be a different fact for each of them.
    locals: Vec<u32>,
    /// The number of the patterns that have been tried as late messages.
    tried_patterns: usize,
    /// The late messages that the handlers do not simply ignore.
    heeded: Vec<u32>,
    /// The numbers of the locals and of the heeded messages that have been checked together.
    checked: (usize, usize),
}

/// The part of a [`Layer`] that stays valid when the search begins again.
pub(super) struct Knowledge<'q> {
    pub(super) system: System<'q>,
    /// The patterns of each agent.
    pub(super) patterns: Vec<Patterns>,
    pub(super) instances: Instances,
    /// The states that have entered a ballot, by their agent and what their handlers see of them.
    entered: IndexMap<(u16, u32, Ballots), Entered, FxBuildHasher>,
    /// The steps in which those states answer an old message, each with the interner's state.
    pub(super) answers: Vec<(u32, (Step, Option<Step>))>,
    /// The facts that are judged in pairs, and how many of them were compared with the others.
    facts: IndexSet<u32, FxBuildHasher>,
    compared_facts: usize,
    /// For each item, the agents that send or receive it, as bits.
    agents: FxHashMap<u32, u64>,
    /// The requirements that some output could have violated, as bits.
    pub(super) tested: u64,
    /// Whether some steps of the search are missing, since it has learned of them too late.
    pub(super) is_outdated: bool,
    /// Whether representatives have yet to be compared on some entering message.
    pub(super) has_new_entering: bool,
}

impl<'q> Knowledge<'q> {
    pub(super) fn new(system: System<'q>) -> Self {
        let patterns = vec![Patterns::default(); system.agents().into()];
        let (instances, entered, answers, facts, agents) = Default::default();
        Self {
            system,
            patterns,
            instances,
            entered,
            answers,
            facts,
            compared_facts: 0,
            agents,
            tested: 0,
            is_outdated: false,
            has_new_entering: false,
        }
    }

    /// Returns the instances of a pattern beside the ballots that are `held`.
    pub(super) fn instances(
        &mut self,
        pattern: u32,
        arrival: Arrival,
        held: &Ballots,
    ) -> Rc<[u32]> {
        self.instances.of(&mut self.system, (pattern, arrival), held)
    }

    /// Adds the pattern of a message to the set that `kind` selects. Returns true if it is new.
    pub(super) fn add_pattern(
        &mut self,
        message: u32,
        kind: fn(&mut Patterns) -> &mut IndexSet<u32, FxBuildHasher>,
    ) -> Result<bool> {
        let pattern = self.system.pattern(message);
        let Some(agent) = self.system.receiver(pattern)? else { return Ok(false) };
        let patterns = &mut self.patterns[usize::from(agent)];
        let is_new = kind(patterns).insert(pattern);
        patterns.all.insert(pattern);
        Ok(is_new)
    }

    /// Adds a pattern to a set on which the steps of the search depend.
    fn require_pattern(
        &mut self,
        message: u32,
        kind: fn(&mut Patterns) -> &mut IndexSet<u32, FxBuildHasher>,
    ) -> Result<()> {
        self.is_outdated |= self.add_pattern(message, kind)?;
        Ok(())
    }

    /// Notes which requirements the latest steps have tested. That looks only at a sample of the
    /// outputs, in which the rare ones are lost once there are many.
    pub(super) fn note_tested(&mut self) {
        let checked = self.system.graph.checked_histories();
        self.tested = self.system.graph.interner.tested(&checked, self.tested);
    }

    /// Checks that every state which has entered a ballot ignores the messages of earlier ones, and
    /// that the facts of a ballot can be forgotten at its end.
    pub(super) fn audit(&mut self) -> Result<()> {
        // An answer to a late message may have a new pattern, which the states before it have
        // missed.
        loop {
            let patterns = self.pattern_count();
            for at in 0..self.entered.len() {
                self.audit_entered(at)?;
            }
            if self.pattern_count() == patterns {
                return self.audit_facts();
            }
        }
    }

    fn pattern_count(&self) -> usize {
        self.patterns.iter().map(|patterns| patterns.all.len()).sum()
    }

    fn audit_entered(&mut self, at: usize) -> Result<()> {
        let Entered { ref locals, tried_patterns, .. } = self.entered[at];
        let first = locals[0];
        let count = self.patterns[usize::from(self.system.local(first).agent)].all.len();
        if tried_patterns < count {
            let heeded = self.heeded_late_messages(first, tried_patterns)?;
            self.entered[at].heeded.extend(heeded);
            self.entered[at].tried_patterns = count;
        }

        let Entered { ref locals, ref heeded, checked, .. } = self.entered[at];
        let sizes = (locals.len(), heeded.len());
        for local in 0..sizes.0 {
            let first_message = if local < checked.0 { checked.1 } else { 0 };
            for message in first_message..sizes.1 {
                self.audit_late(self.entered[at].locals[local], self.entered[at].heeded[message])?;
            }
        }
        self.entered[at].checked = sizes;
        Ok(())
    }

    /// Delivers the patterns from an index on as late messages, in every order of their ballots.
    /// Returns those that the state does not simply ignore.
    fn heeded_late_messages(&mut self, local: u32, first_pattern: usize) -> Result<Vec<u32>> {
        let mut heeded = Vec::new();
        let Some(mut scratch) = self.system.scratch(local) else {
            // A process that is down gets no messages.
            return Ok(heeded);
        };

        let agent = usize::from(self.system.local(local).agent);
        let held = self.system.ballots(Datum::Local(local));
        for at in first_pattern..self.patterns[agent].all.len() {
            // A message without a ballot is never forgotten, so the search itself delivers it.
            let pattern = self.patterns[agent].all[at];
            if self.system.highest(Datum::Item(pattern)) == 0 {
                continue;
            }
            for &message in self.instances(pattern, Arrival::Late, &held).iter() {
                if !self.system.ignores(&mut scratch, message)? {
                    heeded.push(message);
                }
            }
        }
        self.system.graph.idle_rules |= scratch.fired_rules;
        Ok(heeded)
    }

    /// Delivers all late messages again. The proof rests on the code that ignores them, so that
    /// code counts as covered.
    pub(super) fn repeat_late_messages(&mut self) -> Result<()> {
        for at in 0..self.entered.len() {
            self.heeded_late_messages(self.entered[at].locals[0], 0)?;
        }
        Ok(())
    }

    fn audit_late(&mut self, local: u32, message: u32) -> Result<()> {
        let (from, trigger) = ((local, Stage::Entered), Trigger::Late(message));
        for transition in self.checked_transitions(from, trigger)?.iter() {
            self.answers.extend(transition.steps.map(|steps| (transition.state, steps)));
            if self.items_of(from, trigger, transition)?.is_some() {
                self.require_pattern(message, |patterns| &mut patterns.late)?;
            }
        }
        Ok(())
    }

    /// Notes a state that has entered the current ballot, for the next audit.
    fn note_entered(&mut self, local: u32) {
        let system = &mut self.system;
        let held = system.ballots(Datum::Local(local));
        let normal = system.renumber(Datum::Local(local), old_by_rank(&held));
        let agent = system.local(local).agent;
        let key = (agent, system.interned(normal), system.ballots(Datum::Local(normal)));

        // States that differ only in their inputs have the same steps on every message.
        let locals = &mut self.entered.entry(key).or_default().locals;
        if locals.iter().all(|known| system.summary(*known) != system.summary(normal)) {
            locals.push(normal);
        }
    }

    /// A fact of one ballot may be forgotten if it is compatible with every fact of a later one.
    fn audit_facts(&mut self) -> Result<()> {
        while let Some(&new) = self.facts.get_index(self.compared_facts) {
            for other in Vec::from_iter(self.facts.iter().copied().take(self.compared_facts + 1)) {
                for (earlier, later) in [(new, other), (other, new)] {
                    let Item::Fact { requirement, .. } = *self.system.item(earlier) else {
                        continue;
                    };
                    if self.system.highest(Datum::Item(earlier)) == 0 {
                        continue;
                    }
                    let mut pair = ItemSet::default();
                    pair.insert(self.system.renumber(Datum::Item(earlier), |_| old(0)));
                    pair.insert(later);
                    if self.system.graph.violated(&pair, 0, 1 << requirement)? != 0 {
                        return Err(Interruption::Unserved(requirement));
                    }
                }
            }
            self.compared_facts += 1;
        }
        Ok(())
    }

    /// Describes a step that breaks a condition. Where its state does not hold the current ballot,
    /// a message without a ballot may have brought it there, which its author would not suspect.
    fn obstacle(
        &mut self,
        reason: Reason,
        (local, trigger): (u32, Trigger),
        step: Option<Step>,
    ) -> Interruption {
        let system = &mut self.system;
        let entering = self.patterns[usize::from(system.local(local).agent)].entering.first();
        let entering = entering.filter(|_| !system.local_ballots(local).contains(&NOW));
        let entered_by = entering.and_then(|message| system.message_text(*message));
        Obstacle { entered_by, ..system.obstacle(reason, (local, trigger.message()), step) }.into()
    }

    /// Returns the transitions on a trigger. Fails if one of its events draws a ballot in a way
    /// that the proof cannot follow, even if that event has no transition.
    fn checked_transitions(
        &mut self,
        (local, stage): (u32, Stage),
        trigger: Trigger,
    ) -> Result<Rc<[Transition]>> {
        let transitions = self.system.transitions(local, trigger.message())?;
        for draw in self.system.draws(local, trigger.message()) {
            if let Some(reason) = draw.broken_condition(trigger.is_in_ballot(stage)) {
                let step = Some(draw.step);
                return Err(self.obstacle(reason, (local, trigger), step));
            }
        }
        Ok(transitions)
    }

    /// Returns true if a transition is a step of the current ballot. Any other transition is
    /// explored in the layer that it belongs to, so skipping it here loses no run.
    fn is_of_this_layer(
        &mut self,
        stage: Stage,
        trigger: Trigger,
        transition: &Transition,
    ) -> Result<bool> {
        if transition.highest > NOW {
            // The step belongs to the ballot that it opens. In that ballot its message is late, and
            // arrives only if its pattern is listed. Other triggers are never forgotten.
            assert_eq!(transition.footprint.new_ballots, 1, "only a draw gives a later ballot");
            if let Some(message) = trigger.message()
                && self.system.highest(Datum::Item(message)) > 0
            {
                self.require_pattern(message, |patterns| &mut patterns.late)?;
            }
            return Ok(false);
        }
        if trigger.is_in_ballot(stage) {
            return Ok(true);
        }

        // An agent outside the ballot can enter it only by opening it. Its other steps belong to
        // the last ballot that it has entered, or to the time before all ballots.
        let opens_ballot = transition.highest == NOW;
        assert!(!opens_ballot || transition.footprint.new_ballots == 1, "a ballot has no source");
        Ok(if stage == Stage::Initial { !opens_ballot } else { opens_ballot })
    }

    /// Returns the items that a transition adds, or `None` if it is no step of the current ballot
    /// or has no effect in it. Fails if it is such a step, and breaks a condition.
    ///
    /// The transition must be one of [`Knowledge::checked_transitions`].
    fn items_of(
        &mut self,
        (local, stage): (u32, Stage),
        trigger: Trigger,
        transition: &Transition,
    ) -> Result<Option<Vec<u32>>> {
        if !self.is_of_this_layer(stage, trigger, transition)? {
            return Ok(None);
        }
        let step = transition.steps.map(|(step, _)| step);
        let label = self.system.graph.items.of(transition.label).to_vec();

        // Late and spontaneous messages are invented from their patterns. Their old ballots only
        // stand for a place among those of the agent, so the agent must not keep them.
        let held = self.system.ballots(Datum::Local(local));
        let is_foreign = |ballot: &u64| *ballot != NOW && !held.contains(ballot);
        let is_late = matches!(trigger, Trigger::Late(_));
        let is_invented = is_late || matches!(trigger, Trigger::Spontaneous(_));
        let keeps_foreign = self.system.local_ballots(transition.next).iter().any(is_foreign);
        let is_answer = is_late && stage == Stage::Entered;
        if is_answer && transition.next != local || is_invented && keeps_foreign {
            let reason = match self.system.has_panic(&label) {
                true => Reason::FailsOnOldMessage,
                false => Reason::HeedsOldMessage,
            };
            return Err(self.obstacle(reason, (local, trigger), step));
        }
        self.system.check_ballot_count(transition.next)?;

        // Owners exclude each other. Before the first ballot, a step can only draw a ballot that it
        // discards, and every process may do that, so such a step has no owner.
        let mut items = Vec::new();
        if let Some(owner) = transition.footprint.owner
            && stage != Stage::Initial
        {
            items.push(self.system.graph.items.intern(Item::Owner(owner.0)));
        }

        for item in label {
            let ballots = self.system.ballots(Datum::Item(item));
            let is_old = ballots.last().is_some_and(|highest| *highest < NOW);
            let broken_condition = match *self.system.item(item) {
                Item::Toss(..) => Some(Reason::TossesCommonCoin),
                Item::Fact { requirement, .. } => {
                    self.note_fact(item, requirement, &ballots)?;
                    items.push(item);
                    continue;
                }
                _ if ballots.len() > BALLOTS_MAX => Some(Reason::KeepsManyBallots),
                _ if is_old && !is_answer => Some(Reason::SendsOldMessage),
                _ => None,
            };
            if let Some(reason) = broken_condition {
                return Err(self.obstacle(reason, (local, trigger), step));
            }
            assert!(self.system.message(item).is_some(), "without traitors, all else is a message");

            // An answer to an invented message is not added. From now on, every instance of its
            // pattern may arrive in every ballot, which includes this one.
            if is_old || is_invented && ballots.iter().any(is_foreign) {
                self.require_pattern(item, |patterns| &mut patterns.spontaneous)?;
                continue;
            }
            self.add_pattern(item, |patterns| &mut patterns.all)?;
            items.push(item);

            // A message without a ballot cannot arrive before it is sent. So it takes its receiver
            // into the ballot in which it was sent.
            if ballots.is_empty() && stage != Stage::Initial {
                items.push(self.system.graph.items.intern(Item::SentNow(item)));
            }
        }

        // An answer leaves its agent as it is, so without items it changes nothing.
        if is_answer && items.is_empty() {
            return Ok(None);
        }
        Ok(Some(items))
    }

    /// Facts without a ballot are kept for ever. Of the others, only those can be judged that are a
    /// violation by themselves, or that are about the current ballot alone and judged in pairs.
    fn note_fact(&mut self, item: u32, requirement: usize, ballots: &[u64]) -> Result<()> {
        let declared = self.system.blueprint.question.requirements[requirement].declaration();
        match (declared.map(|declared| declared.witnesses), ballots) {
            (Some(Witnesses::Two), [] | [NOW]) => _ = self.facts.insert(item),
            (Some(Witnesses::One), _) | (_, []) => {}
            _ => return Err(Interruption::Unserved(requirement)),
        }
        Ok(())
    }

    /// Notes that an agent adds an item, so that its closures have it. So have the receiver's.
    fn note_sender(&mut self, agent: u16, item: u32) -> Result<()> {
        let message = match *self.system.item(item) {
            Item::Owner(_) => return Ok(()),
            Item::SentNow(message) => message,
            _ => item,
        };
        let agents =
            1 << agent | self.system.receiver(message)?.map_or(0, |receiver| 1 << receiver);
        let known = self.agents.entry(item).or_insert(agents);
        self.is_outdated |= agents & !*known != 0;
        *known |= agents;
        self.system.graph.items.concerned[item as usize] = *known;
        Ok(())
    }
}

/// The graph of the steps of one ballot.
pub(super) struct Layer<'k, 'q> {
    pub(super) known: &'k mut Knowledge<'q>,
    /// Whether an agent may take back a step that adds nothing of the ballot, while its items stay.
    /// That adds runs, and spares the search the order in which processes learn a decision.
    takes_back: bool,
    /// The edges, each with whether it adds no input and nothing of the ballot.
    edges: Vec<(Edge, bool)>,
    /// For each edge, its trigger and its transition.
    pub(super) steps: Vec<(Trigger, Transition)>,
    adjacency: FxHashMap<(u32, Trigger), Range<u32>>,
    /// For each node, the id of all that it cannot take back if the search is widened.
    storage: FxHashMap<u32, u32>,
    storages: InternTable<(u32, Stage, Label)>,
}

impl<'k, 'q> Layer<'k, 'q> {
    pub(super) fn new(known: &'k mut Knowledge<'q>, takes_back: bool) -> Self {
        let (edges, steps, adjacency, storage, storages) = Default::default();
        Self { known, takes_back, edges, steps, adjacency, storage, storages }
    }

    fn edges_of(&mut self, from: u32, trigger: Trigger) -> Result<Range<u32>> {
        if let Some(known) = self.adjacency.get(&(from, trigger)) {
            return Ok(known.clone());
        }
        let (first, (local, stage)) = (self.edges.len() as u32, parts_of(from));
        self.add_edges(from, trigger)?;
        if trigger == Trigger::Own && stage != Stage::Initial {
            let system = &mut self.known.system;
            let (held, agent) = (system.ballots(Datum::Local(local)), system.local(local).agent);
            if stage == Stage::Entered {
                self.known.note_entered(local);
            }
            let Patterns { spontaneous, late, .. } = &self.known.patterns[usize::from(agent)];
            let spontaneous = spontaneous.iter().map(|pattern| (*pattern, Arrival::Current));
            let late = late.iter().map(|pattern| (*pattern, Arrival::Late));
            for (pattern, arrival) in Vec::from_iter(spontaneous.chain(late)) {
                let trigger =
                    if arrival == Arrival::Late { Trigger::Late } else { Trigger::Spontaneous };
                for &message in self.known.instances(pattern, arrival, &held).iter() {
                    self.add_edges(from, trigger(message))?;
                }
            }
        }
        self.adjacency.insert((from, trigger), first..self.edges.len() as u32);
        Ok(first..self.edges.len() as u32)
    }

    fn add_edges(&mut self, from: u32, trigger: Trigger) -> Result<()> {
        let (local, stage) = parts_of(from);
        let before = self.known.system.local(local);
        self.note_storage(from);
        for transition in self.known.checked_transitions((local, stage), trigger)?.iter() {
            let Some(items) = self.known.items_of((local, stage), trigger, transition)? else {
                continue;
            };
            items.iter().try_for_each(|item| self.known.note_sender(before.agent, *item))?;
            let system = &mut self.known.system;
            let is_timeless = system.local(transition.next).inputs == before.inputs
                && !before.is_new
                && items.iter().all(|item| {
                    !system.graph.items.exact.has(*item) && system.highest(Datum::Item(*item)) == 0
                });
            let label = system.graph.items.label(items);
            let next =
                node(transition.next, if stage == Stage::Initial { stage } else { Stage::Entered });
            self.note_storage(next);
            self.edges.push((Edge { label, cost: Cost::FREE, next }, is_timeless));
            self.steps.push((trigger, *transition));
        }
        Ok(())
    }

    /// Returns the steps without effect that the search has tried, as (state of the interner,
    /// event). They are known only if the handlers report points of their code.
    pub(super) fn idle_steps(&self) -> Vec<(u32, u32)> {
        let system = &self.known.system;
        let mut idle_steps = system.graph.idle_steps.clone();
        if idle_steps.is_empty() {
            return idle_steps;
        }

        // The system has also tried steps that only compare states with their representatives.
        let mut tried = FxHashSet::default();
        for (node, trigger) in self.adjacency.keys() {
            let state = system.interned(parts_of(*node).0);
            if let Some(&Item::Message { event, .. }) = trigger.message().map(|id| system.item(id))
            {
                tried.insert((state, event));
            } else {
                let timers = system.graph.interner.infos[state as usize].timers.iter();
                tried.extend(timers.map(|timer| (state, *timer)));
            }
        }
        idle_steps.retain(|step| tried.contains(step));
        idle_steps
    }

    fn note_storage(&mut self, node: u32) {
        let (local, stage) = parts_of(node);
        let (system, local) = (&self.known.system, self.known.system.local(local));
        if let Some(stored) = system.graph.storage.get(local.node as usize) {
            let id = self.storages.insert_full((*stored, stage, local.inputs)).0;
            self.storage.insert(node, id as u32);
        }
    }
}

/// The messages that an agent can get.
#[derive(Default)]
pub(super) struct Inbox {
    triggers: Vec<Trigger>,
    /// The messages without a ballot that were sent in the current one.
    sent_now: Vec<u32>,
}

impl<'q> LocalSteps<'q> for Layer<'_, 'q> {
    type Inbox = Inbox;
    type Error = Interruption;

    fn items(&self) -> &Items {
        &self.known.system.graph.items
    }

    fn items_mut(&mut self) -> &mut Items {
        &mut self.known.system.graph.items
    }

    fn work(&mut self) -> &mut Work<'q> {
        &mut self.known.system.graph.work
    }

    fn inbox(&mut self, node: u32, items: &ItemSet) -> Inbox {
        let (system, mut inbox) = (&mut self.known.system, Inbox::default());
        let agent = system.local(parts_of(node).0).agent;
        for item in items.iter() {
            let message =
                if let Item::SentNow(message) = *system.item(item) { message } else { item };
            if system.receiver(message).expect("its sender has found the receiver") != Some(agent) {
                continue;
            }
            match system.highest(Datum::Item(item)) {
                _ if message != item => inbox.sent_now.push(message),
                0 => inbox.triggers.push(Trigger::Untimed(item)),
                _ => inbox.triggers.push(Trigger::Current(item)),
            }
        }
        inbox
    }

    fn successors(&mut self, node: u32, inbox: &Inbox, edges: &mut Vec<u32>) -> Result<()> {
        edges.clear();
        for trigger in [Trigger::Own].iter().chain(&inbox.triggers) {
            edges.extend(self.edges_of(node, *trigger)?);
        }
        for &message in inbox.sent_now.iter().filter(|_| parts_of(node).1 == Stage::Outside) {
            if !self.adjacency.contains_key(&(node, Trigger::Current(message))) {
                self.known.has_new_entering |=
                    self.known.add_pattern(message, |patterns| &mut patterns.entering)?;
            }
            edges.extend(self.edges_of(node, Trigger::Current(message))?);
        }
        self.work().done += (2 * inbox.triggers.len() + edges.len()) as u64;
        Ok(())
    }

    fn edge(&self, index: u32) -> Edge {
        self.edges[index as usize].0
    }

    fn can_take_back(&self, edge: u32) -> bool {
        self.takes_back && self.edges[edge as usize].1
    }

    fn storage(&self, node: u32) -> Option<u32> {
        self.storage.get(&node).copied()
    }
}
