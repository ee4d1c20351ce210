//! The steps of one ballot, as a graph for the saturated search, and the conditions on them.
//!
//! An agent *enters* the ballot with its first step in it: it gets a message of the ballot, or
//! opens it. Before that it takes no step, since its other steps belong to earlier ballots.

use std::ops::Range;
use std::rc::Rc;

use indexmap::{IndexMap, IndexSet};
use quorate_kernel::monotone::Witnesses;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::numbering::{Ballots, NOW, old, old_by_rank};
use super::patterns::{Arrival, Instances, Patterns};
use super::report::{Interruption, Result};
use super::system::{Datum, Response, System, Transition};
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
    pub(super) fn is_current(self) -> bool {
        matches!(self, Self::Current(_) | Self::Spontaneous(_))
    }
}

/// The part of a [`Layer`] that stays valid when the search begins again.
pub(super) struct Knowledge<'q> {
    pub(super) system: System<'q>,
    /// The patterns of each agent.
    pub(super) patterns: Vec<Patterns>,
    pub(super) instances: Instances,
    /// The states that have entered a ballot, by their agent and what their handlers see of them.
    /// Each has the number of patterns that it is known to ignore when they are late.
    entered: IndexMap<(u16, u32, Ballots), (u32, usize), FxBuildHasher>,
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
        for at in 0..self.entered.len() {
            let (local, known) = self.entered[at];
            let agent = usize::from(self.system.local(local).agent);
            let (held, count) =
                (self.system.ballots(Datum::Local(local)), self.patterns[agent].all.len());
            let Some(mut scratch) = self.system.scratch(local).filter(|_| known < count) else {
                continue;
            };
            for pattern in known..count {
                let pattern = self.patterns[agent].all[pattern];
                if self.system.highest(Datum::Item(pattern)) == 0 {
                    continue;
                }
                for &message in self.instances(pattern, Arrival::Late, &held).iter() {
                    if self.system.respond(&mut scratch, message)? != Response::Ignored {
                        self.audit_late(local, message)?;
                    }
                }
            }
            self.entered[at].1 = count;
        }
        self.audit_facts()
    }

    fn audit_late(&mut self, local: u32, message: u32) -> Result<()> {
        for transition in self.system.transitions(local, Some(message))?.iter() {
            self.answers.extend(transition.steps.map(|steps| (transition.state, steps)));
            if self.items_of((local, Stage::Entered), Trigger::Late(message), transition)?.is_some()
            {
                self.require_pattern(message, |patterns| &mut patterns.late)?;
            }
        }
        Ok(())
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
        transition: &Transition,
    ) -> Obstacle {
        let system = &mut self.system;
        let entering = self.patterns[usize::from(system.local(local).agent)].entering.first();
        let entering = entering.filter(|_| !system.local_ballots(local).contains(&NOW));
        let entered_by = entering.and_then(|message| system.message_text(*message));
        Obstacle {
            entered_by,
            ..system.obstacle(reason, (local, trigger.message()), Some(transition))
        }
    }

    /// Returns the items that a transition adds, or `None` if it is no step of the current ballot.
    /// Fails if it is one, and breaks a condition.
    fn items_of(
        &mut self,
        (local, stage): (u32, Stage),
        trigger: Trigger,
        transition: &Transition,
    ) -> Result<Option<Vec<u32>>> {
        let obstacle = |known: &mut Self, reason| {
            Err(known.obstacle(reason, (local, trigger), transition).into())
        };
        let (footprint, system) = (transition.footprint, &mut self.system);
        let is_within = stage == Stage::Entered || trigger.is_current();
        if footprint.new_ballots > 1 {
            return obstacle(self, Reason::OpensTwoBallots);
        } else if is_within && footprint.is_above_older {
            return obstacle(self, Reason::OpensOldBallot);
        } else if transition.highest > NOW {
            // The step belongs to the ballot that it opens, in which its message is late.
            let timed = trigger.message().filter(|item| system.highest(Datum::Item(*item)) > 0);
            return timed
                .map_or(Ok(()), |item| self.require_pattern(item, |all| &mut all.late))
                .map(|()| None);
        } else if !is_within && (stage == Stage::Initial) == (transition.highest == NOW) {
            return Ok(None);
        }
        let held = system.ballots(Datum::Local(local));
        let is_foreign = |ballot: &u64| *ballot != NOW && !held.contains(ballot);
        let is_late = matches!(trigger, Trigger::Late(_));
        let is_invented = is_late || matches!(trigger, Trigger::Spontaneous(_));
        let is_answer = is_late && stage == Stage::Entered;
        let after = system.ballots(Datum::Local(transition.next));
        if is_answer && transition.next != local || is_invented && after.iter().any(is_foreign) {
            return match system.panics(transition) {
                true => obstacle(self, Reason::FailsOnOldMessage),
                false => obstacle(self, Reason::HeedsOldMessage),
            };
        }
        system.check_ballot_count(transition.next)?;
        let mut items = Vec::from_iter(
            footprint.owner.map(|who| system.graph.items.intern(Item::Owner(who.0))),
        );
        for item in system.graph.items.of(transition.label).to_vec() {
            let ballots = self.system.ballots(Datum::Item(item));
            let is_old = ballots.last().is_some_and(|highest| *highest < NOW);
            match *self.system.item(item) {
                Item::Toss(..) => return obstacle(self, Reason::TossesCommonCoin),
                Item::Fact { requirement, .. } => self.note_fact(item, requirement, &ballots)?,
                _ if is_old && !is_answer => {
                    return obstacle(self, Reason::SendsOldMessage);
                }
                _ if is_old || is_invented && ballots.iter().any(is_foreign) => {
                    self.require_pattern(item, |patterns| &mut patterns.spontaneous)?;
                    continue;
                }
                _ => _ = self.add_pattern(item, |patterns| &mut patterns.all)?,
            }
            items.push(item);
            let is_untimed = ballots.is_empty() && self.system.message(item).is_some();
            let sent_now = (is_untimed && stage != Stage::Initial).then_some(Item::SentNow(item));
            items.extend(sent_now.map(|item| self.system.graph.items.intern(item)));
        }
        Ok(Some(items).filter(|items| !is_answer || !items.is_empty()))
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
                let normal = system.renumber(Datum::Local(local), old_by_rank(&held));
                let key = (agent, system.interned(normal), system.ballots(Datum::Local(normal)));
                self.known.entered.entry(key).or_insert((normal, 0));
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
        for transition in self.known.system.transitions(local, trigger.message())?.iter() {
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
