//! The steps of one ballot, as a graph for the saturated search, and the conditions on them.
//!
//! The proof for all ballots sorts the steps of a run by their ballots, and explores one ballot (a
//! *layer*) at a time. That is sound if the protocol is *communication-closed*: once a process has
//! acted in a ballot, a message of an earlier one does not change it, and it neither sends in an
//! earlier ballot nor opens one. This file builds the steps of a layer, and fails with an
//! *obstacle* at a step that breaks such a condition. Its terms are:
//!
//! - An *agent* is a process, or a part of one. A `local` is the id of one of its states. A
//!   [*replayed*](super::replay) agent need not be closed, since each layer runs its whole life.
//! - Ballots are numbered by their order. The current one is [`NOW`], smaller ones are *old*, and 0
//!   stands for none. A message belongs to the largest ballot that it holds.
//! - An agent *enters* the current ballot with its first step in it: it gets a message of the
//!   ballot, or *opens* it by drawing a new ballot. Before that it takes no step, since its other
//!   steps belong to earlier ballots.
//! - The *items* of a state are what steps have added to it: messages, the *facts* by which
//!   requirements are judged, and the *owner* of the current ballot, of which there is only one.
//! - At the end of a layer its messages are forgotten, and only their *patterns* stay. A pattern is
//!   a message up to the numbers of its ballots. Its *instances* put those ballots in every order
//!   among the ones that the receiver holds, so they include each message that could really come.
//! - A message is *late* if it arrives after its ballot. An agent that has entered a later ballot
//!   may *answer* it, but must stay as it is. If the answer is old too, its pattern becomes
//!   *spontaneous*: from then on, each instance may arrive in any layer without being sent.
//! - The *audit* delivers the late instances of all patterns to all states that have entered a
//!   ballot. If it finds a pattern that the steps so far should have had, the search is *outdated*,
//!   and begins again. Only a search that is not outdated at its end is a proof.

use std::ops::Range;
use std::rc::Rc;

use indexmap::{IndexMap, IndexSet};
use quorate_kernel::any::AnyMessage;
use quorate_kernel::monotone::Witnesses;
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};

use super::numbering::{BALLOTS_MAX, Ballots, NOW, old_by_rank};
use super::patterns::{Arrival, Instances, PatternKind, Patterns};
use super::report::{Interruption, Result};
use super::system::{Datum, LocalId, System, Transition};
use crate::network::model::step::Step;
use crate::network::protocol::InternTable;
use crate::network::question::ballots::{Reason, Unserved};
use crate::network::saturation::items::{Item, ItemId, ItemSet, Items, Label};
use crate::network::saturation::limits::{Cost, Work};
use crate::network::saturation::local_graph::EdgeSteps;
use crate::network::saturation::local_steps::{Edge, EdgeId, LocalSteps, NodeId};

/// The most nodes of all replayed agents. Beyond that they have probably forgotten too little.
const REPLAYED_NODES_MAX: usize = 200_000;

/// Where an agent stands in the current ballot.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Stage {
    /// No ballot has begun, and the agent takes the steps that need none.
    Initial,
    /// The agent has not acted in the current ballot, and holds only old ones.
    Outside,
    /// The agent has acted in the current ballot.
    Entered,
}

/// Invariant: each stage stands at the index of its discriminant.
const STAGES: [Stage; 3] = [Stage::Initial, Stage::Outside, Stage::Entered];

/// Returns the node of the layer's graph that is a local state in a stage.
pub(super) fn node_of(local: LocalId, stage: Stage) -> NodeId {
    local * STAGES.len() as u32 + stage as u32
}

/// Returns the local state of a node.
pub(super) fn local_of(node: NodeId) -> LocalId {
    node / STAGES.len() as u32
}

fn stage_of(node: NodeId) -> Stage {
    STAGES[node as usize % STAGES.len()]
}

/// What makes an agent take a step.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Trigger {
    /// Any event that needs no message: a timer, an action, a request, a crash or the first boot.
    Internal,
    /// A message that was sent in the current ballot.
    Current(ItemId),
    /// A message without a ballot, which may have been sent in an earlier one.
    Untimed(ItemId),
    /// An instance of a spontaneous pattern, with the current ballot as its largest.
    Spontaneous(ItemId),
    /// An instance of a pattern that has only old ballots.
    Late(ItemId),
    /// All messages of a pattern that belong to other ballots, for a replayed agent.
    Invented(ItemId),
}

impl Trigger {
    pub(super) fn message(self) -> Option<ItemId> {
        match self {
            Self::Internal => None,
            Self::Current(message)
            | Self::Untimed(message)
            | Self::Spontaneous(message)
            | Self::Late(message)
            | Self::Invented(message) => Some(message),
        }
    }

    /// Returns true if an agent in this stage has entered the ballot once it is triggered: it had
    /// entered before, or the trigger is a message of the current ballot.
    pub(super) fn is_in_ballot(self, stage: Stage) -> bool {
        stage == Stage::Entered || matches!(self, Self::Current(_) | Self::Spontaneous(_))
    }
}

/// An agent that is about to take a step.
#[derive(Clone, Copy)]
struct Situation {
    local: LocalId,
    stage: Stage,
    trigger: Trigger,
}

impl Situation {
    /// Returns true if the message was made from a pattern, and is not an item of the state.
    fn has_invented_message(self) -> bool {
        matches!(self.trigger, Trigger::Late(_) | Trigger::Spontaneous(_))
    }

    /// Returns true if the agent has entered the current ballot, and gets a message of an old one.
    fn is_answering(self) -> bool {
        self.stage == Stage::Entered && matches!(self.trigger, Trigger::Late(_))
    }
}

/// Local states that have entered a ballot, and that differ in nothing that a handler can see.
#[derive(Default)]
struct Entered {
    /// One state for each summary that the monitors keep of its history, with its old ballots
    /// numbered by rank. The same answer to a late message may be a different fact for each of
    /// them. Invariant: the list is not empty.
    locals: Vec<LocalId>,
    /// The number of the agent's patterns that have been tried as late messages.
    tried_patterns: usize,
    /// The late messages that the handlers do not simply ignore.
    heeded: Vec<ItemId>,
    /// Each of the first `audited_locals` locals has been audited on the first `audited_messages`
    /// heeded messages. Both lists only grow.
    audited_locals: usize,
    audited_messages: usize,
}

/// The part of a [`Layer`] that stays valid when an outdated search begins again.
pub(super) struct Knowledge<'q> {
    pub(super) system: System<'q>,
    /// For each agent, the patterns of the messages to it.
    pub(super) patterns: Vec<Patterns>,
    instances: Instances,
    /// The states that have entered a ballot, by their agent, the interner's id of what their
    /// handlers see, and their ballots.
    entered: IndexMap<(u16, u32, Ballots), Entered, FxBuildHasher>,
    /// The steps in which those states answer a late message, each after the interner's id of its
    /// state. They are kept only for their coverage.
    pub(super) answers: Vec<(u32, EdgeSteps)>,
    /// The facts that are judged in pairs. Each has the current ballot, or none.
    paired_facts: IndexSet<ItemId, FxBuildHasher>,
    /// So many of the first `paired_facts` have been compared with each other.
    compared_facts: usize,
    /// For each item, the agents that send or receive it, as bits.
    concerned_agents: FxHashMap<ItemId, u64>,
    /// For an agent and the pattern of a message that has taken it into a ballot: whether it has
    /// ever kept that ballot in such a step, or sent it on.
    entries: IndexMap<(u16, ItemId), bool, FxBuildHasher>,
    /// The requirements that some output could have violated, as bits.
    pub(super) tested: u64,
    /// Whether some steps of the search are missing, since it has learned of them too late.
    pub(super) is_outdated: bool,
    /// Whether a message without a ballot has newly been found to take an agent into a ballot.
    /// States that stand for each other must then be compared again.
    pub(super) has_new_entering: bool,
}

impl<'q> Knowledge<'q> {
    pub(super) fn new(system: System<'q>) -> Self {
        Self {
            patterns: vec![Patterns::default(); system.agent_count().into()],
            system,
            instances: Instances::default(),
            entered: IndexMap::default(),
            answers: Vec::new(),
            paired_facts: IndexSet::default(),
            compared_facts: 0,
            concerned_agents: FxHashMap::default(),
            entries: IndexMap::default(),
            tested: 0,
            is_outdated: false,
            has_new_entering: false,
        }
    }

    /// Returns the instances of a pattern for a receiver that holds the ballots `held`.
    pub(super) fn instances(
        &mut self,
        pattern: ItemId,
        arrival: Arrival,
        held: &Ballots,
    ) -> Rc<[ItemId]> {
        self.instances.of(&mut self.system, pattern, arrival, held)
    }

    /// Returns the patterns of the messages to the agent of a local state.
    pub(super) fn patterns_for(&self, local: LocalId) -> &Patterns {
        &self.patterns[usize::from(self.system.local(local).agent)]
    }

    /// Lists the pattern of a message for its receiver. Returns true if it is new in this `kind`.
    pub(super) fn add_pattern(&mut self, message: ItemId, kind: PatternKind) -> Result<bool> {
        let pattern = self.system.pattern(message);
        let Some(receiver) = self.system.receiver(pattern)? else { return Ok(false) };
        let is_new = self.patterns[usize::from(receiver)].insert(pattern, kind);

        // Every state of a replayed agent has edges for all its patterns.
        if is_new && self.system.is_replayed(receiver) {
            self.is_outdated = true;
        }
        Ok(is_new)
    }

    /// Returns true if some message is unordered.
    pub(super) fn has_unordered_patterns(&self) -> bool {
        let mut agents = self.system.agents.iter().zip(&self.patterns);
        !self.system.division().unordered.is_empty()
            || agents.any(|(agent, patterns)| agent.part.is_none() && !patterns.sent.is_empty())
    }

    /// Returns the messages that have taken an agent or its peers into a ballot, although they have
    /// never kept that ballot or sent it on. A rejection and a decision are such messages.
    pub(super) fn needless_entries(&mut self, agent: u16) -> Vec<AnyMessage> {
        let peers = self.system.peers_of(self.system.agent(agent).process);
        let mut needed = Vec::new();
        let mut needless = Vec::new();
        for (&(receiver, pattern), &is_needed) in &self.entries {
            let is_like = peers.contains(&self.system.agent(receiver).process)
                && self.system.owned_by(receiver) & self.system.owned_by(agent) != 0;
            let content = self.system.content_of_pattern(pattern);
            if is_needed {
                needed.push(content);
            } else if is_like && !needless.contains(&content) {
                needless.push(content);
            }
        }
        needless.retain(|content| !needed.contains(content));
        needless
    }

    /// Checks the conditions on the steps of a local state in a stage, on one trigger.
    pub(super) fn check_steps(
        &mut self,
        local: LocalId,
        stage: Stage,
        trigger: Trigger,
    ) -> Result<()> {
        let situation = Situation { local, stage, trigger };
        for transition in self.checked_transitions(situation)?.iter() {
            self.items_of(situation, transition)?;
        }
        Ok(())
    }

    /// Lists a pattern as late or as spontaneous. The graph has edges for the instances of such
    /// patterns, so if this one is new, the edges built so far are incomplete.
    fn require_pattern(&mut self, message: ItemId, kind: PatternKind) -> Result<()> {
        debug_assert!(matches!(kind, PatternKind::Late | PatternKind::Spontaneous));
        if self.add_pattern(message, kind)? {
            self.is_outdated = true;
        }
        Ok(())
    }

    /// Notes which requirements the latest steps have exercised. That looks only at a sample of the
    /// outputs, in which the rare ones are lost once there are many, so it is done repeatedly.
    pub(super) fn note_tested(&mut self) {
        let checked = self.system.graph.checked_histories();
        self.tested = self.system.graph.interner.tested(&checked, self.tested);
    }

    /// Checks that no state which has entered a ballot is changed by a message of an earlier one,
    /// and that the facts of a ballot can be forgotten at its end.
    pub(super) fn audit(&mut self) -> Result<()> {
        // An answer to a late message may have a new pattern, which the states that were audited
        // before it have missed. So the audit repeats until no pattern is new.
        loop {
            let patterns_before = self.pattern_count();
            for index in 0..self.entered.len() {
                self.audit_entered(index)?;
            }
            if self.pattern_count() == patterns_before {
                break;
            }
        }

        self.audit_facts()
    }

    fn pattern_count(&self) -> usize {
        self.patterns.iter().map(|patterns| patterns.sent.len()).sum()
    }

    /// Audits one group of entered states on all late messages that it has not yet been given.
    fn audit_entered(&mut self, index: usize) -> Result<()> {
        // The handlers cannot tell the states of a group apart, so all ignore what the first does.
        let first = self.entered[index].locals[0];
        let tried_patterns = self.entered[index].tried_patterns;
        let pattern_count = self.patterns_for(first).sent.len();
        if tried_patterns < pattern_count {
            let heeded = self.heeded_late_messages(first, tried_patterns)?;
            self.entered[index].heeded.extend(heeded);
            self.entered[index].tried_patterns = pattern_count;
        }

        // An old state needs only the new messages, and a new state needs all.
        let Entered { audited_locals, audited_messages, .. } = self.entered[index];
        let local_count = self.entered[index].locals.len();
        let message_count = self.entered[index].heeded.len();
        for local in 0..local_count {
            let first_message = if local < audited_locals { audited_messages } else { 0 };
            for message in first_message..message_count {
                let group = &self.entered[index];
                self.audit_late(group.locals[local], group.heeded[message])?;
            }
        }

        self.entered[index].audited_locals = local_count;
        self.entered[index].audited_messages = message_count;
        Ok(())
    }

    /// Tries the late instances of an agent's patterns, from the index `first_pattern` on, in one
    /// of its states. Returns those that the state does not simply ignore.
    fn heeded_late_messages(
        &mut self,
        local: LocalId,
        first_pattern: usize,
    ) -> Result<Vec<ItemId>> {
        let mut heeded = Vec::new();
        let Some(mut scratch) = self.system.scratch(local) else {
            // A process that is down gets no messages.
            return Ok(heeded);
        };

        let held = self.system.ballots(Datum::Local(local));
        for index in first_pattern..self.patterns_for(local).sent.len() {
            // A message without a ballot is never forgotten, so the search itself delivers it.
            let pattern = self.patterns_for(local).sent[index];
            if !self.system.has_ballot(pattern) {
                continue;
            }

            // A delivery without any effect can be removed from every run.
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
        for index in 0..self.entered.len() {
            self.heeded_late_messages(self.entered[index].locals[0], 0)?;
        }
        Ok(())
    }

    /// Checks the conditions on all steps that an entered state takes on a late message.
    fn audit_late(&mut self, local: LocalId, message: ItemId) -> Result<()> {
        let situation = Situation { local, stage: Stage::Entered, trigger: Trigger::Late(message) };
        for transition in self.checked_transitions(situation)?.iter() {
            if let Some(steps) = transition.steps {
                self.answers.push((transition.state, steps));
            }

            // An answer that adds items to the current ballot must be an edge of the layer. The
            // layer delivers a late message only if its pattern is listed as such.
            if self.items_of(situation, transition)?.is_some() {
                self.require_pattern(message, PatternKind::Late)?;
            }
        }
        Ok(())
    }

    /// Notes a state that has entered the current ballot, for the next audit.
    fn note_entered(&mut self, local: LocalId) {
        // Handlers only compare ballots, so one state stands for all that have the same order.
        let system = &mut self.system;
        let held = system.ballots(Datum::Local(local));
        let ranked = system.renumber(Datum::Local(local), old_by_rank(&held));
        let agent = system.local(local).agent;
        let key = (agent, system.interned(ranked), system.ballots(Datum::Local(ranked)));

        // States that differ only in their inputs have the same steps on every message.
        let locals = &mut self.entered.entry(key).or_default().locals;
        if locals.iter().all(|known| system.summary(*known) != system.summary(ranked)) {
            locals.push(ranked);
        }
    }

    /// Compares each new fact with itself and with all known ones, in both orders of their ballots.
    ///
    /// A fact is forgotten at the end of its ballot, so the search never sees it beside a fact of a
    /// later one. That loses no violation if no such pair is one.
    fn audit_facts(&mut self) -> Result<()> {
        while let Some(&fact) = self.paired_facts.get_index(self.compared_facts) {
            for index in 0..=self.compared_facts {
                let partner = self.paired_facts[index];
                self.check_forgettable(fact, partner)?;
                self.check_forgettable(partner, fact)?;
            }
            self.compared_facts += 1;
        }
        Ok(())
    }

    /// Fails if the fact `earlier`, moved to an old ballot, violates its requirement together with
    /// the fact `later`. The proof must then leave that requirement to other searches.
    fn check_forgettable(&mut self, earlier: ItemId, later: ItemId) -> Result<()> {
        let Item::Fact { requirement, .. } = *self.system.item(earlier) else {
            unreachable!("only facts are judged in pairs")
        };

        // A fact without a ballot is never forgotten, so the search itself sees this pair.
        if self.system.has_ballot(earlier)
            && self.system.conflicts_across_ballots(earlier, later)?
        {
            return Err(Interruption::Unserved(requirement, Unserved::ComparesBallots));
        }
        Ok(())
    }

    /// Describes a step that breaks a condition.
    fn obstacle(
        &mut self,
        reason: Reason,
        situation: Situation,
        step: Option<Step>,
    ) -> Interruption {
        self.system.obstacle(reason, situation.local, situation.trigger.message(), step).into()
    }

    fn is_replayed(&self, local: LocalId) -> bool {
        self.system.is_replayed(self.system.local(local).agent)
    }

    /// Returns the transitions of an agent on a trigger. Fails if one of the events draws a ballot
    /// in a way that the proof cannot follow.
    ///
    /// That is checked even for an event without any transition: it may change nothing only because
    /// of the ballot that the proof has given it, and change much in a real run.
    fn checked_transitions(&mut self, situation: Situation) -> Result<Rc<[Transition]>> {
        let Situation { local, stage, trigger } = situation;
        let transitions = self.system.transitions(local, trigger.message())?;

        // A replayed agent may open any ballot, and the system tries all.
        let is_in_ballot = trigger.is_in_ballot(stage) && !self.is_replayed(local);
        for draw in self.system.draws(local, trigger.message()) {
            if let Some(reason) = draw.broken_condition(is_in_ballot) {
                let step = Some(draw.step);
                return Err(self.obstacle(reason, situation, step));
            }
        }
        Ok(transitions)
    }

    /// Returns true if a transition is a step of the current ballot. Any other transition is
    /// explored in the layer that it belongs to, so skipping it here loses no run.
    fn is_of_this_layer(&mut self, situation: Situation, transition: &Transition) -> Result<bool> {
        let Situation { stage, trigger, .. } = situation;

        // The step belongs to the later ballot that it opens. In that ballot its message is late,
        // and arrives only if its pattern is listed. Other triggers are never forgotten.
        if transition.highest > NOW {
            assert_eq!(transition.footprint.new_ballots, 1, "only a draw gives a later ballot");
            if let Some(message) = trigger.message()
                && self.system.has_ballot(message)
            {
                self.require_pattern(message, PatternKind::Late)?;
            }
            return Ok(false);
        }

        if trigger.is_in_ballot(stage) {
            return Ok(true);
        }

        let opens_ballot = transition.highest == NOW;
        let has_source = transition.footprint.new_ballots == 1 || self.is_replayed(situation.local);
        assert!(!opens_ballot || has_source, "a ballot has no source");
        if stage == Stage::Initial {
            // This layer is the time before all ballots. Opening one belongs to the next layer.
            Ok(!opens_ballot)
        } else {
            // An agent outside the ballot can enter it only by opening it. Its other steps belong
            // to the last ballot that it has entered, or to the time before all ballots.
            Ok(opens_ballot)
        }
    }

    /// Returns the items that a transition adds to the current layer. Fails if the transition
    /// breaks a condition of communication closure.
    ///
    /// Returns `None` if the layer needs no edge for the transition, because it belongs to another
    /// layer, or changes nothing in this one. The transition must be one of
    /// [`Knowledge::checked_transitions`], so that its draws have been judged.
    fn items_of(
        &mut self,
        situation: Situation,
        transition: &Transition,
    ) -> Result<Option<Vec<ItemId>>> {
        if !self.is_of_this_layer(situation, transition)? {
            return Ok(None);
        }
        self.check_next_state(situation, transition)?;

        // A ballot has only one owner, so steps with different owners exclude each other. Before
        // the first ballot, a step can only draw a ballot that it discards. Every process may do
        // that, so such a step must not get an owner: that would lose runs.
        let mut items = Vec::new();
        if let Some(owner) = transition.footprint.owner
            && situation.stage != Stage::Initial
        {
            items.push(self.system.graph.items.intern(Item::Owner(owner.0)));
        }

        let step = transition.first_step();
        for item in self.system.items_added_by(transition) {
            let ballots = self.system.ballots(Datum::Item(item));
            match *self.system.item(item) {
                Item::Message { .. } => self.add_message(situation, step, item, &mut items)?,
                Item::Fact { requirement, .. } => {
                    self.note_fact(item, requirement, &ballots)?;
                    items.push(item);
                }
                Item::Assigned { .. } => items.push(item),
                // Tosses are numbered without end, and no layer could forget their results.
                Item::Toss(..) => {
                    return Err(self.obstacle(Reason::TossesCommonCoin, situation, step));
                }
                _ => unreachable!("there are no traitors, and inputs are part of the local state"),
            }
        }

        // An answer leaves its agent as it is, so without items it changes nothing.
        if situation.is_answering() && items.is_empty() {
            debug_assert_eq!(transition.next, situation.local, "`check_next_state` demands that");
            return Ok(None);
        }
        Ok(Some(items))
    }

    /// Checks the conditions on the state in which a step of the current ballot leaves its agent.
    fn check_next_state(&mut self, situation: Situation, transition: &Transition) -> Result<()> {
        // Sorting a run by ballots would move this step before the agent's steps in the current
        // ballot. That gives the same run only if the step leaves the agent as it is.
        let is_changed_by_late_message =
            situation.is_answering() && transition.next != situation.local;

        // The old ballots of an invented message only stand for a place among those of the agent.
        // Their order relative to the ballots of other agents is unknown, so none may be kept.
        let ballots_after = self.system.local_ballots(transition.next);
        let keeps_invented_ballot = situation.has_invented_message()
            && self.has_foreign_ballot(situation.local, ballots_after);

        if is_changed_by_late_message || keeps_invented_ballot {
            let reason = if self.system.has_panic(self.system.graph.items.of(transition.label)) {
                Reason::FailsOnOldMessage
            } else {
                Reason::HeedsOldMessage
            };
            return Err(self.obstacle(reason, situation, transition.first_step()));
        }
        self.system.check_ballot_count(transition.next, BALLOTS_MAX)
    }

    /// Returns true if one of these ballots is neither the current one, nor held by a local state.
    fn has_foreign_ballot(&self, local: LocalId, ballots: &[u64]) -> bool {
        let held = self.system.local_ballots(local);
        ballots.iter().any(|ballot| *ballot != NOW && !held.contains(ballot))
    }

    /// Checks a message that a step of the current ballot sends, and lists its pattern. Appends to
    /// `items` what the message adds to the state.
    fn add_message(
        &mut self,
        situation: Situation,
        step: Option<Step>,
        message: ItemId,
        items: &mut Vec<ItemId>,
    ) -> Result<()> {
        let ballots = self.system.ballots(Datum::Item(message));
        if ballots.len() > BALLOTS_MAX {
            return Err(self.obstacle(Reason::KeepsManyBallots, situation, step));
        }

        // In a run that is sorted by ballots, an old message would be received before it is sent.
        // Only answers are exempt, and the next paragraph makes up for that.
        let is_old = ballots.last().is_some_and(|highest| *highest < NOW);
        if is_old && !situation.is_answering() {
            return Err(self.obstacle(Reason::SendsOldMessage, situation, step));
        }

        // An old answer belongs to a layer that is over, and an invented ballot has no place in
        // this one. Such a message is not added. No run is lost, because from now on each instance
        // of its pattern may arrive in every layer, whether it was sent or not.
        let has_invented_ballot =
            situation.has_invented_message() && self.has_foreign_ballot(situation.local, &ballots);
        if is_old || has_invented_ballot {
            self.require_pattern(message, PatternKind::Spontaneous)?;
            return Ok(());
        }

        // The message may be forgotten with its layer, so the audit must know its pattern.
        self.add_pattern(message, PatternKind::Sent)?;
        items.push(message);

        // A message without a ballot cannot arrive before it is sent. So it takes its receiver into
        // the ballot in which it was sent.
        if ballots.is_empty() && situation.stage != Stage::Initial {
            items.push(self.system.graph.items.intern(Item::SentNow(message)));
        }
        Ok(())
    }

    /// Notes a fact that holds these ballots. Fails if forgetting it at the end of the layer could
    /// hide a violation, in which case the proof leaves its requirement to other searches.
    fn note_fact(&mut self, fact: ItemId, requirement: usize, ballots: &[u64]) -> Result<()> {
        let declaration = self.system.blueprint.question.requirements[requirement].declaration();
        let witnesses = declaration.map(|declaration| declaration.witnesses);

        match (witnesses, ballots) {
            // The audit compares this fact with those of all other ballots.
            (Some(Witnesses::Two), [] | [NOW]) => {
                self.paired_facts.insert(fact);
            }
            // A fact that is judged alone is judged in this layer, before it is forgotten.
            (Some(Witnesses::One), _) => {}
            // A fact without a ballot is kept for ever.
            (_, []) => {}
            _ => return Err(Interruption::Unserved(requirement, Unserved::ReadsOldBallots)),
        }
        Ok(())
    }

    /// Notes a transition by which an agent enters the ballot, for [`Knowledge::needless_entries`].
    fn note_entry(&mut self, agent: u16, trigger: Trigger, transition: &Transition) {
        if let Trigger::Current(message) | Trigger::Spontaneous(message) = trigger {
            let pattern = self.system.pattern(message);
            *self.entries.entry((agent, pattern)).or_default() |= transition.highest == NOW;
        }
    }

    /// Notes that an agent adds an item.
    ///
    /// The saturated search shows an agent only the items that concern it. Its table assumes whole
    /// processes, so it is corrected here to the agents that send and receive the item.
    fn note_sender(&mut self, sender: u16, item: ItemId) -> Result<()> {
        let message = match *self.system.item(item) {
            // The owner concerns every agent.
            Item::Owner(_) => return Ok(()),
            Item::SentNow(message) => message,
            _ => item,
        };
        let mut agents = 1 << sender;
        if let Some(receiver) = self.system.receiver(message)? {
            agents |= 1 << receiver;
        }

        // If a second part of a process adds the same item, that part has not been shown it so far.
        let concerned = self.concerned_agents.entry(item).or_insert(agents);
        if agents & !*concerned != 0 {
            self.is_outdated = true;
        }
        *concerned |= agents;
        self.system.graph.items.concerned[item as usize] = *concerned;
        Ok(())
    }
}

/// The graph of the steps of one ballot. The current ballot always has the same number, so one
/// graph serves all layers of a search.
pub(super) struct Layer<'k, 'q> {
    pub(super) knowledge: &'k mut Knowledge<'q>,
    /// Whether an agent may take back a timeless step, while its items stay. That only adds runs,
    /// and spares the search the order in which processes learn a decision.
    takes_back: bool,
    /// The edges, each with whether it [is timeless](Layer::is_timeless).
    edges: Vec<(Edge, bool)>,
    /// The trigger and the transition of each edge. Invariant: this is as long as `edges`.
    pub(super) steps: Vec<(Trigger, Transition)>,
    adjacency: FxHashMap<(NodeId, Trigger), Range<EdgeId>>,
    /// For each node, an index into `storages`. It is empty unless steps that store nothing may be
    /// taken back.
    storage: FxHashMap<NodeId, u32>,
    /// What such a step must leave as it is: the id of the stable storage, the stage and the
    /// inputs.
    storages: InternTable<(u32, Stage, Label)>,
    /// The number of nodes of replayed agents whose edges have been built.
    replayed_nodes: usize,
}

impl<'k, 'q> Layer<'k, 'q> {
    pub(super) fn new(knowledge: &'k mut Knowledge<'q>, takes_back: bool) -> Self {
        Self {
            knowledge,
            takes_back,
            edges: Vec::new(),
            steps: Vec::new(),
            adjacency: FxHashMap::default(),
            storage: FxHashMap::default(),
            storages: InternTable::default(),
            replayed_nodes: 0,
        }
    }

    /// Returns the edges of a node on a trigger, and builds them if they are new.
    ///
    /// Invented messages can arrive whatever the state's items are, as internal events can. So
    /// their edges are listed under [`Trigger::Internal`], which is asked of every node.
    fn edges_of(&mut self, from: NodeId, trigger: Trigger) -> Result<Range<EdgeId>> {
        if let Some(known) = self.adjacency.get(&(from, trigger)) {
            return Ok(known.clone());
        }

        let first = self.edges.len() as EdgeId;
        self.add_edges(from, trigger)?;

        // Before the first ballot, no message with a ballot can exist.
        if trigger == Trigger::Internal && stage_of(from) != Stage::Initial {
            if self.knowledge.is_replayed(local_of(from)) {
                self.add_edges_of_other_ballots(from)?;
            } else {
                if stage_of(from) == Stage::Entered {
                    self.knowledge.note_entered(local_of(from));
                }
                self.add_invented_edges(from)?;
            }
        }

        let edges = first..self.edges.len() as EdgeId;
        self.adjacency.insert((from, trigger), edges.clone());
        Ok(edges)
    }

    /// Adds the edges of a replayed agent on the messages of all patterns in other ballots.
    fn add_edges_of_other_ballots(&mut self, from: NodeId) -> Result<()> {
        self.replayed_nodes += 1;
        if self.replayed_nodes > REPLAYED_NODES_MAX {
            return Err(Interruption::TooLoose);
        }

        let patterns = self.knowledge.patterns_for(local_of(from)).clone();
        for &pattern in &patterns.sent {
            let is_spontaneous = patterns.spontaneous.contains(&pattern);
            let invented = self.items_mut().intern(Item::Invented { pattern, is_spontaneous });
            self.add_edges(from, Trigger::Invented(invented))?;
        }
        Ok(())
    }

    /// Adds the edges on all instances of the spontaneous and the late patterns.
    ///
    /// Other patterns need no edge, because the audit shows that they add nothing when they are
    /// late. If one of the two lists grows later, the search is outdated.
    fn add_invented_edges(&mut self, from: NodeId) -> Result<()> {
        let local = local_of(from);
        let held = self.knowledge.system.ballots(Datum::Local(local));
        let patterns = self.knowledge.patterns_for(local);
        let spontaneous = Vec::from_iter(patterns.spontaneous.iter().copied());
        let late = Vec::from_iter(patterns.late.iter().copied());

        for pattern in spontaneous {
            for &message in self.knowledge.instances(pattern, Arrival::Current, &held).iter() {
                self.add_edges(from, Trigger::Spontaneous(message))?;
            }
        }
        for pattern in late {
            for &message in self.knowledge.instances(pattern, Arrival::Late, &held).iter() {
                self.add_edges(from, Trigger::Late(message))?;
            }
        }
        Ok(())
    }

    /// Adds an edge for each transition on a trigger that has an effect in the current ballot.
    fn add_edges(&mut self, from: NodeId, trigger: Trigger) -> Result<()> {
        let situation = Situation { local: local_of(from), stage: stage_of(from), trigger };
        let agent = self.knowledge.system.local(situation.local).agent;
        self.note_storage(from);

        // With any step of a ballot, an agent has entered it.
        let next_stage = match situation.stage {
            Stage::Initial => Stage::Initial,
            Stage::Outside | Stage::Entered => Stage::Entered,
        };

        for transition in self.knowledge.checked_transitions(situation)?.iter() {
            let Some(items) = self.knowledge.items_of(situation, transition)? else { continue };
            debug_assert!(transition.highest <= NOW, "no node of a layer holds a later ballot");
            for &item in &items {
                self.knowledge.note_sender(agent, item)?;
            }

            if situation.stage == Stage::Outside {
                self.knowledge.note_entry(agent, trigger, transition);
            }

            let is_timeless = self.is_timeless(situation.local, transition, &items);
            let label = self.items_mut().intern_label(items);
            let next = node_of(transition.next, next_stage);
            self.note_storage(next);

            // The proof covers any number of timeouts and restarts, so no step has a cost.
            self.edges.push((Edge { label, cost: Cost::FREE, next }, is_timeless));
            self.steps.push((trigger, *transition));
        }
        Ok(())
    }

    /// Returns true if a transition from `local` is no first boot, takes no input, and adds neither
    /// an owner nor an item with a ballot. Announcing a decision is such a step.
    fn is_timeless(&mut self, local: LocalId, transition: &Transition, items: &[ItemId]) -> bool {
        let system = &mut self.knowledge.system;
        let before = system.local(local);
        if before.is_new || system.local(transition.next).inputs != before.inputs {
            return false;
        }
        items.iter().all(|item| !system.graph.items.exact.has(*item) && !system.has_ballot(*item))
    }

    /// Returns the steps without effect that the search has tried, as (state of the interner,
    /// event), for their coverage. They are known only if the handlers report points of their code.
    pub(super) fn idle_steps(&self) -> Vec<(u32, u32)> {
        let system = &self.knowledge.system;
        let mut idle_steps = system.graph.idle_steps.clone();
        if idle_steps.is_empty() {
            return idle_steps;
        }

        // The system has also tried steps only to compare states with each other. No run need have
        // those, so only the steps that this graph has asked for are kept.
        let mut tried = FxHashSet::default();
        for (node, trigger) in self.adjacency.keys() {
            let state = system.interned(local_of(*node));
            if let Some(message) = trigger.message()
                && let Item::Message { event, .. } = *system.item(message)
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

    /// Notes what a node cannot take back, if steps that store nothing may be taken back. Beside
    /// its stable storage, those are its inputs and whether it has entered the ballot.
    fn note_storage(&mut self, node: NodeId) {
        let system = &self.knowledge.system;
        let local = system.local(local_of(node));
        if let Some(stored) = system.graph.storage.get(local.node as usize) {
            let (id, _) = self.storages.insert_full((*stored, stage_of(node), local.inputs));
            self.storage.insert(node, id as u32);
        }
    }
}

/// The messages of a state that an agent can get.
#[derive(Default)]
pub(super) struct Inbox {
    triggers: Vec<Trigger>,
    /// The messages without a ballot that were sent in the current one. Each is also an untimed
    /// message among the `triggers`.
    sent_now: Vec<ItemId>,
}

impl<'q> LocalSteps<'q> for Layer<'_, 'q> {
    type Inbox = Inbox;
    type Error = Interruption;

    fn items(&self) -> &Items {
        &self.knowledge.system.graph.items
    }

    fn items_mut(&mut self) -> &mut Items {
        &mut self.knowledge.system.graph.items
    }

    fn work(&mut self) -> &mut Work<'q> {
        &mut self.knowledge.system.graph.work
    }

    /// Collects the messages to a node's agent, and sorts them by whether they have a ballot.
    fn inbox(&mut self, node: NodeId, items: &ItemSet) -> Inbox {
        let system = &mut self.knowledge.system;
        let agent = system.local(local_of(node)).agent;

        let mut inbox = Inbox::default();
        for item in items.iter() {
            let (message, is_sent_now) = match *system.item(item) {
                Item::SentNow(message) => (message, true),
                _ => (item, false),
            };
            let receiver = system.receiver(message).expect("its sender has found the receiver");
            if receiver != Some(agent) {
                continue;
            }

            let highest = system.highest(Datum::Item(item));
            debug_assert!(
                highest == 0 || highest == NOW,
                "no state has a message of another layer"
            );
            if is_sent_now {
                inbox.sent_now.push(message);
            } else if highest == 0 {
                inbox.triggers.push(Trigger::Untimed(message));
            } else {
                inbox.triggers.push(Trigger::Current(message));
            }
        }
        inbox
    }

    /// Lists the edges of a node on internal events, on invented messages, and on its inbox.
    fn successors(&mut self, node: NodeId, inbox: &Inbox, edges: &mut Vec<EdgeId>) -> Result<()> {
        edges.clear();
        edges.extend(self.edges_of(node, Trigger::Internal)?);
        for &trigger in &inbox.triggers {
            edges.extend(self.edges_of(node, trigger)?);
        }

        // A message that was sent in this ballot takes its receiver into it. An agent that has
        // entered already has the same steps on the untimed trigger, so it needs no further edges.
        if stage_of(node) == Stage::Outside {
            for &message in &inbox.sent_now {
                let trigger = Trigger::Current(message);
                let is_new_edge = !self.adjacency.contains_key(&(node, trigger));
                if is_new_edge && self.knowledge.add_pattern(message, PatternKind::Entering)? {
                    self.knowledge.has_new_entering = true;
                }
                edges.extend(self.edges_of(node, trigger)?);
            }
        }

        self.work().done += (2 * inbox.triggers.len() + edges.len()) as u64;
        Ok(())
    }

    fn edge(&self, id: EdgeId) -> Edge {
        self.edges[id as usize].0
    }

    fn can_take_back(&self, id: EdgeId) -> bool {
        if !self.takes_back {
            return false;
        }
        let (_, is_timeless) = self.edges[id as usize];
        is_timeless
    }

    fn storage(&self, node: NodeId) -> Option<u32> {
        self.storage.get(&node).copied()
    }
}
