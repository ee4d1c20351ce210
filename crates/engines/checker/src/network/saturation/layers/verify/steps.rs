//! The verifier's rules for the steps of one agent in one ballot, and the conditions on them.
//!
//! The proof sorts the steps of a run by their ballots. That gives the same local states if the
//! protocol is *communication-closed*: once a process has acted in a ballot, a message of an
//! earlier one does not change it, and it neither sends in an earlier ballot nor opens one. This
//! file refuses a certificate at any step that breaks such a condition. It repeats the rules of the
//! search on purpose, so that one mistake is not in both.
//!
//! - An *agent* is a process or an independent part of one, and a `local` is one of its states.
//! - [`NOW`] is the current ballot, smaller ones are *old*, and 0 stands for none. A message
//!   belongs to the largest ballot that it holds. A step *opens* a ballot if it *draws* (asks for)
//!   a new one.
//! - *Items* are what steps add to a state: messages, the *facts* by which requirements are judged,
//!   and the *owner* of the current ballot. Those with a ballot are forgotten at its end.
//! - A *pattern* is a message up to the numbers of its ballots. Its *instances* have those in every
//!   order among the receiver's. The certificate must list the pattern of each message that is
//!   sent, so the instances include every forgotten message.
//! - A *late* message has only old ballots. An agent that has acted in the current ballot may
//!   *answer* it, but must stay as it is. If the answer is old too, the certificate must list it as
//!   *spontaneous*, and each of its instances may then arrive in any ballot without being sent.
//! - An *execution* is one plain run of a handler. A *transition* is a step that has some effect,
//!   perhaps with a crash and a restart.

use std::collections::BTreeSet;
use std::rc::Rc;

use quorate_kernel::monotone::Witnesses;
use rustc_hash::FxHashMap;

use super::executions::Execution;
use super::reader::Claims;
use super::{Result, executions, refuse};
use crate::network::saturation::items::{Item, ItemId};
use crate::network::saturation::layers::numbering::{
    BALLOTS_MAX, NOW, from_rank, old, old_by_rank, placements, rank_of,
};
use crate::network::saturation::layers::patterns::Arrival;
use crate::network::saturation::layers::system::{Datum, LocalId, System, Transition};

/// The time of an agent's last step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Time {
    /// No ballot has begun, and the steps before the first one are being explored.
    Zero,
    /// The agent has not yet acted in the current ballot.
    Earlier,
    /// The agent has acted in the current ballot.
    Now,
}

/// A local state, with the time of its agent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct TimedState {
    pub(super) local: LocalId,
    pub(super) time: Time,
}

/// What happens to an agent.
#[derive(Clone, Copy)]
pub(super) struct Event {
    /// The message, or `None` for all events that need none.
    pub(super) message: Option<ItemId>,
    /// Whether the message was sent in the current ballot.
    pub(super) is_current: bool,
}

impl Event {
    /// Any timer, action, request, crash or first boot.
    pub(super) const INTERNAL: Self = Self { message: None, is_current: false };

    /// Returns true if an agent with this time is in the current ballot once it has the event.
    pub(super) fn is_in_ballot(self, time: Time) -> bool {
        time == Time::Now || self.is_current
    }
}

/// A step of the current ballot.
pub(super) struct Outcome {
    pub(super) next: TimedState,
    /// The items that the step adds.
    pub(super) items: Vec<ItemId>,
}

pub(super) struct Rules<'c, 'q> {
    pub(super) system: System<'q>,
    claims: &'c Claims,
    /// The results of [`Rules::outcomes`].
    outcomes: FxHashMap<(TimedState, Option<ItemId>), Rc<[Outcome]>>,
    /// The results of [`Rules::answers`].
    answers: FxHashMap<LocalId, Vec<Vec<ItemId>>>,
    /// The facts that are judged in pairs. Each has the current ballot, or none.
    paired_facts: BTreeSet<ItemId>,
}

impl<'c, 'q> Rules<'c, 'q> {
    pub(super) fn new(system: System<'q>, claims: &'c Claims) -> Self {
        Self {
            system,
            claims,
            outcomes: FxHashMap::default(),
            answers: FxHashMap::default(),
            paired_facts: BTreeSet::new(),
        }
    }

    /// Returns the messages of a pattern in every order of their old ballots among those `held`.
    /// Unless they are late, their largest ballot is the current one.
    pub(super) fn instances(
        &mut self,
        pattern: ItemId,
        arrival: Arrival,
        held: &[u64],
    ) -> Vec<ItemId> {
        let ballots = self.system.ballots(Datum::Item(pattern));
        let old_count = match arrival {
            Arrival::Current => ballots.len().saturating_sub(1),
            Arrival::Late => ballots.len(),
        };

        let mut instances = Vec::new();
        for mut numbers in placements(old_count, held) {
            // A late message has no ballot left to get this last number.
            numbers.push(NOW);
            let new_number = |ballot| numbers[rank_of(ballot, &ballots)];
            instances.push(self.system.renumber(Datum::Item(pattern), new_number));
        }
        instances
    }

    /// Returns the listed patterns of the messages to the agent of a local state.
    pub(super) fn patterns_for(&self, local: LocalId) -> Vec<ItemId> {
        let agent = self.system.local(local).agent;
        let to_agent = self.claims.patterns.iter().filter(|(_, receiver)| **receiver == agent);
        to_agent.map(|(pattern, _)| *pattern).collect()
    }

    /// Returns the pattern of a message: its largest ballot becomes the current one, and the others
    /// are numbered by their rank. That keeps their order.
    fn pattern_of(&mut self, message: ItemId) -> ItemId {
        let ballots = self.system.ballots(Datum::Item(message));
        self.system.renumber(Datum::Item(message), |ballot| {
            let rank = rank_of(ballot, &ballots);
            if rank + 1 == ballots.len() { NOW } else { old(rank) }
        })
    }

    /// Refuses the certificate because of what a local state does. `clause` begins with a verb.
    fn refuse_state<T>(&mut self, local: LocalId, clause: &str) -> Result<T> {
        let text = self.system.texts_of(&[local]).remove(0);
        refuse(format!("a process in the state \"{text}\" {clause}"))
    }

    /// Runs the handlers of an event, and checks their draws of ballots. Returns the executions.
    ///
    /// An execution without any effect is checked too. It may have none only because of the ballot
    /// that the proof has given it.
    fn checked_executions(&mut self, from: TimedState, event: Event) -> Result<Vec<Execution>> {
        let executions = executions::on_event(&mut self.system, from.local, event.message)?;
        let stimulus = (from.local, event.message);
        let is_now = event.is_in_ballot(from.time);
        match executions::misuse_of_ballots(&mut self.system, stimulus, &executions, is_now)? {
            Some(clause) => self.refuse_state(from.local, clause),
            None => Ok(executions),
        }
    }

    /// Returns the steps that an agent takes in the current ballot on an item of the state. With
    /// `None`, it returns all steps that need no such item. Fails if a step breaks a condition.
    pub(super) fn outcomes(
        &mut self,
        from: TimedState,
        item: Option<ItemId>,
    ) -> Result<Rc<[Outcome]>> {
        if let Some(known) = self.outcomes.get(&(from, item)) {
            return Ok(Rc::clone(known));
        }

        let outcomes: Rc<[Outcome]> = match item {
            Some(item) => {
                let event = self.delivery_of(from, item)?;
                self.outcomes_on(from, event)?.into()
            }
            None if self.is_replayed(from.local) => {
                let mut outcomes = self.outcomes_on(from, Event::INTERNAL)?;
                outcomes.extend(self.outcomes_in_other_ballots(from)?);
                outcomes.into()
            }
            None => {
                let mut outcomes = self.outcomes_on(from, Event::INTERNAL)?;
                outcomes.extend(self.outcomes_on_unsent_messages(from)?);
                outcomes.extend(self.outcomes_of_answers(from)?);
                outcomes.into()
            }
        };
        self.outcomes.insert((from, item), Rc::clone(&outcomes));
        Ok(outcomes)
    }

    fn is_replayed(&self, local: LocalId) -> bool {
        self.system.is_replayed(self.system.local(local).agent)
    }

    /// Returns the steps of a replayed agent on the messages of other ballots. Those may be any
    /// that have a listed pattern.
    fn outcomes_in_other_ballots(&mut self, from: TimedState) -> Result<Vec<Outcome>> {
        // In a run without any ballot, there are none.
        let mut outcomes = Vec::new();
        if from.time == Time::Zero {
            return Ok(outcomes);
        }

        for pattern in self.patterns_for(from.local) {
            let is_spontaneous = self.claims.spontaneous.contains(&pattern);
            let invented =
                self.system.graph.items.intern(Item::Invented { pattern, is_spontaneous });
            let event = Event { message: Some(invented), is_current: false };
            outcomes.extend(self.outcomes_on(from, event)?);
        }
        Ok(outcomes)
    }

    /// Returns the event in which an agent gets an item of the state.
    fn delivery_of(&mut self, to: TimedState, item: ItemId) -> Result<Event> {
        let Item::SentNow(message) = *self.system.item(item) else {
            let is_current = self.system.highest(Datum::Item(item)) == NOW;
            return Ok(Event { message: Some(item), is_current });
        };

        // A message without a ballot takes its receiver into the ballot in which it was sent.
        // Representatives are compared on such a step only if the certificate lists the message.
        if to.time != Time::Now && !self.claims.entering.contains(&message) {
            let clause = "gets a message without a ballot that the list \"entering\" lacks";
            return self.refuse_state(to.local, clause);
        }
        Ok(Event { message: Some(message), is_current: true })
    }

    /// Returns the steps on messages that the state need not have: the instances of spontaneous
    /// patterns, and those of late patterns with which an agent may open the current ballot.
    fn outcomes_on_unsent_messages(&mut self, from: TimedState) -> Result<Vec<Outcome>> {
        // Before the first ballot, no message with a ballot can exist.
        let mut outcomes = Vec::new();
        if from.time == Time::Zero {
            return Ok(outcomes);
        }

        let held = self.system.ballots(Datum::Local(from.local));
        for pattern in self.patterns_for(from.local) {
            if self.claims.spontaneous.contains(&pattern) {
                for message in self.instances(pattern, Arrival::Current, &held) {
                    let event = Event { message: Some(message), is_current: true };
                    outcomes.extend(self.outcomes_on(from, event)?);
                }
            }

            // An agent that has acted in this ballot gets all late messages in `answers` instead.
            if from.time == Time::Earlier && self.claims.late.contains(&pattern) {
                for message in self.instances(pattern, Arrival::Late, &held) {
                    let event = Event { message: Some(message), is_current: false };
                    outcomes.extend(self.outcomes_on(from, event)?);
                }
            }
        }

        // The old ballots of an instance only stand for a place among those of the agent. Their
        // order relative to the ballots of other agents is unknown, so none may stay in the state.
        for outcome in &mut outcomes {
            if self.has_foreign_ballot(from.local, self.system.local_ballots(outcome.next.local)) {
                return self.refuse_state(from.local, "keeps a ballot of an old message");
            }
            outcome.items = self.without_spontaneous(from.local, &outcome.items)?;
        }
        Ok(outcomes)
    }

    /// Returns the steps in which an agent that has acted in the current ballot answers a late
    /// message. Each leaves the agent as it is.
    fn outcomes_of_answers(&mut self, from: TimedState) -> Result<Vec<Outcome>> {
        let mut outcomes = Vec::new();
        if from.time != Time::Now {
            return Ok(outcomes);
        }

        // Handlers only compare ballots, so all states with the same order share their answers.
        let held = self.system.ballots(Datum::Local(from.local));
        let ranked = self.system.renumber(Datum::Local(from.local), old_by_rank(&held));
        let restore = |ballot| if ballot == NOW { NOW } else { from_rank(&held)(ballot) };

        for answer in self.answers(ranked)? {
            let restored =
                answer.iter().map(|item| self.system.renumber(Datum::Item(*item), restore));
            let restored = Vec::from_iter(restored);
            outcomes.push(Outcome { next: from, items: self.checked_items(from, &restored)? });
        }
        Ok(outcomes)
    }

    /// Checks that no late message changes a state that has acted in the current ballot. Returns
    /// the different lists of items that its answers add to this ballot.
    ///
    /// The old ballots of the state must be numbered by their rank.
    fn answers(&mut self, local: LocalId) -> Result<Vec<Vec<ItemId>>> {
        if let Some(known) = self.answers.get(&local) {
            return Ok(known.clone());
        }

        let held = self.system.ballots(Datum::Local(local));
        let mut answers = Vec::new();
        for pattern in self.patterns_for(local) {
            // A message without a ballot is never forgotten, so it arrives as an item of the state.
            if !self.system.has_ballot(pattern) {
                continue;
            }
            for message in self.instances(pattern, Arrival::Late, &held) {
                self.add_answers(local, message, &mut answers)?;
            }
        }

        answers.sort();
        answers.dedup();
        self.answers.insert(local, answers.clone());
        Ok(answers)
    }

    /// Does the work of [`Rules::answers`] for one late message.
    fn add_answers(
        &mut self,
        local: LocalId,
        message: ItemId,
        answers: &mut Vec<Vec<ItemId>>,
    ) -> Result<()> {
        let from = TimedState { local, time: Time::Now };
        let event = Event { message: Some(message), is_current: false };

        // A delivery without any effect can be removed from every run.
        let executions = self.checked_executions(from, event)?;
        if executions::are_idle(&self.system, local, &executions) {
            return Ok(());
        }

        for step in self.system.transitions(local, Some(message))?.iter() {
            if !self.is_of_this_ballot(from, event, step)? {
                continue;
            }

            // Sorting a run by ballots would move this step before the agent's steps in the current
            // ballot. That gives the same run only if the step leaves the agent as it is.
            if step.next != local {
                return self.refuse_state(local, "is changed by a message of an earlier ballot");
            }
            let items = self.system.items_added_by(step);
            answers.push(self.without_spontaneous(local, &items)?);
        }
        Ok(())
    }

    /// Returns true if one of these ballots is neither the current one, nor held by a local state.
    fn has_foreign_ballot(&self, local: LocalId, ballots: &[u64]) -> bool {
        let held = self.system.local_ballots(local);
        ballots.iter().any(|ballot| *ballot != NOW && !held.contains(ballot))
    }

    /// Returns the items of a step of `local` without those that have no place in this ballot: the
    /// messages of an earlier one, and those with a ballot that the state does not hold.
    ///
    /// Fails unless the pattern of each removed item is listed as spontaneous. It then arrives
    /// without being sent, so no run is lost.
    fn without_spontaneous(&mut self, local: LocalId, items: &[ItemId]) -> Result<Vec<ItemId>> {
        let mut kept = Vec::new();
        for &item in items {
            let ballots = self.system.ballots(Datum::Item(item));
            let is_of_other_ballot = ballots.last().is_some_and(|highest| *highest != NOW);
            if !is_of_other_ballot && !self.has_foreign_ballot(local, &ballots) {
                kept.push(item);
                continue;
            }

            let pattern = self.pattern_of(item);
            if !self.claims.spontaneous.contains(&pattern) {
                let clause = "answers an old message with one that the list \"spontaneous\" lacks";
                return self.refuse_state(local, clause);
            }
        }
        Ok(kept)
    }

    /// Returns true if a transition on an event is a step of the current ballot. Any other is
    /// explored in the ballot that it belongs to. Fails if its draws break a condition.
    fn is_of_this_ballot(
        &mut self,
        from: TimedState,
        event: Event,
        step: &Transition,
    ) -> Result<bool> {
        // The single executions have been checked, but a step with a crash and a restart has the
        // draws of two.
        let is_now = event.is_in_ballot(from.time);
        if step.footprint.uses_numbers {
            return self.refuse_state(from.local, "reads the number of a ballot");
        }
        if step.footprint.new_ballots > 1 {
            return self.refuse_state(from.local, "opens two ballots in one step");
        }
        if is_now && step.footprint.is_above_older && !self.is_replayed(from.local) {
            return self.refuse_state(from.local, "may open an earlier ballot");
        }

        // The step belongs to the later ballot that it opens. There its message is late, and is
        // delivered only if it is listed. A message without a ballot is never forgotten.
        if step.highest > NOW {
            if let Some(message) = event.message
                && self.system.has_ballot(message)
            {
                let pattern = self.pattern_of(message);
                if !self.claims.late.contains(&pattern) {
                    let clause = "opens a ballot on a message that the list \"late\" lacks";
                    return self.refuse_state(from.local, clause);
                }
            }
            return Ok(false);
        }

        // Opening the first ballot belongs to that ballot, and not to the time before it.
        if from.time == Time::Zero {
            return Ok(step.highest == 0);
        }

        // An agent outside the ballot enters it by opening it. Its other steps belong to the last
        // ballot in which it has acted.
        Ok(is_now || step.highest == NOW)
    }

    /// Returns the steps of the current ballot that an agent takes on an event. Fails if one of
    /// them breaks a condition.
    fn outcomes_on(&mut self, from: TimedState, event: Event) -> Result<Vec<Outcome>> {
        self.checked_executions(from, event)?;
        let time = if from.time == Time::Zero { Time::Zero } else { Time::Now };

        let mut outcomes = Vec::new();
        for step in self.system.transitions(from.local, event.message)?.iter() {
            if !self.is_of_this_ballot(from, event, step)? {
                continue;
            }
            if self.system.local_ballots(step.next).len() > BALLOTS_MAX {
                return self.refuse_state(step.next, "holds too many ballots");
            }
            let mut items = self.checked_items(from, &self.system.items_added_by(step))?;

            // Owners exclude each other. Before the first ballot there is none that could belong to
            // a process, so an owner there would lose runs.
            if let Some(owner) = step.footprint.owner
                && from.time != Time::Zero
            {
                items.push(self.system.graph.items.intern(Item::Owner(owner.0)));
            }
            outcomes.push(Outcome { next: TimedState { local: step.next, time }, items });
        }
        Ok(outcomes)
    }

    /// Checks the messages and facts of a step. Returns them, together with a note for each message
    /// without a ballot that it was sent in the current one.
    fn checked_items(&mut self, from: TimedState, items: &[ItemId]) -> Result<Vec<ItemId>> {
        let mut with_notes = items.to_vec();
        for &item in items {
            let ballots = self.system.ballots(Datum::Item(item));
            if let Item::Fact { requirement, .. } = *self.system.item(item) {
                self.check_fact(from.local, item, requirement, &ballots)?;
                continue;
            }
            if let Item::Assigned { .. } = self.system.item(item) {
                continue;
            }

            self.check_message(from.local, item, &ballots)?;
            if ballots.is_empty() && from.time != Time::Zero {
                with_notes.push(self.system.graph.items.intern(Item::SentNow(item)));
            }
        }
        Ok(with_notes)
    }

    /// Fails if forgetting a fact with these ballots could hide a violation of its requirement.
    fn check_fact(
        &mut self,
        local: LocalId,
        fact: ItemId,
        requirement: usize,
        ballots: &[u64],
    ) -> Result<()> {
        let declaration = self.system.blueprint.question.requirements[requirement].declaration();
        match (declaration.map(|declaration| declaration.witnesses), ballots) {
            // `check_facts` compares this fact with those of all other ballots.
            (Some(Witnesses::Two), [] | [NOW]) => {
                self.paired_facts.insert(fact);
                Ok(())
            }
            // A fact that is judged alone is judged before it is forgotten.
            (Some(Witnesses::One), _) => Ok(()),
            // A fact without a ballot is kept for ever.
            (_, []) => Ok(()),
            _ => self.refuse_state(local, "has an output that must be compared across ballots"),
        }
    }

    /// Checks a message with these ballots that a local state sends in the current ballot. Any
    /// other item that comes here, such as a toss of a coin, is refused for having no pattern.
    fn check_message(&mut self, local: LocalId, message: ItemId, ballots: &[u64]) -> Result<()> {
        if ballots.len() > BALLOTS_MAX {
            return self.refuse_state(local, "sends too many ballots in a message");
        }

        // In a run that is sorted by ballots, an old message would be received before it is sent.
        if ballots.last().is_some_and(|highest| *highest != NOW) {
            return self.refuse_state(local, "sends a message of an earlier ballot");
        }

        // Once the message is forgotten, only its pattern can deliver it.
        let pattern = self.pattern_of(message);
        if !self.claims.patterns.contains_key(&pattern) {
            return self.refuse_state(local, "sends a message that the list \"patterns\" lacks");
        }
        Ok(())
    }

    /// Checks that no fact of one ballot violates a requirement together with a fact of a later
    /// one. No state has such a pair, because the earlier fact is forgotten with its ballot.
    ///
    /// All steps must have been explored, so that all facts are known.
    pub(super) fn check_facts(&mut self) -> Result<()> {
        for &fact in &self.paired_facts {
            // A fact without a ballot is never forgotten, so some state has each of its pairs.
            if !self.system.has_ballot(fact) {
                continue;
            }

            for &later in &self.paired_facts {
                if self.system.conflicts_across_ballots(fact, later)? {
                    let text = self.system.text_among(Datum::Item(fact), &[NOW]);
                    return refuse(format!(
                        "the output \"{text}\" may conflict with one of a later ballot"
                    ));
                }
            }
        }
        Ok(())
    }
}
