//! The steps of one agent in one ballot, and the conditions of communication closure.

use std::collections::BTreeSet;
use std::rc::Rc;

use quorate_kernel::monotone::Witnesses;
use rustc_hash::FxHashMap;

use super::executions::Execution;
use super::reader::Claims;
use super::{Rejection, Result, executions};
use crate::network::saturation::items::{Item, ItemSet};
use crate::network::saturation::layers::numbering::{
    BALLOTS_MAX, NOW, old, old_by_rank, placements, position,
};
use crate::network::saturation::layers::system::{Datum, System, Transition};

/// The time of an agent's last step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Time {
    /// It is before every ballot, and so is the layer.
    Zero,
    Earlier,
    Now,
}

/// A local state and its time.
pub(super) type Agent = (u32, Time);

/// The agent after a step, and the items that the step adds.
pub(super) type Outcome = (Agent, Vec<u32>);

pub(super) struct Rules<'c, 'q> {
    pub(super) system: System<'q>,
    claims: &'c Claims,
    outcomes: FxHashMap<(Agent, Option<u32>), Rc<[Outcome]>>,
    /// The answers to late messages, by the local state whose old ballots are numbered by rank.
    answers: FxHashMap<u32, Vec<Vec<u32>>>,
    /// The facts that are judged in pairs.
    facts: BTreeSet<u32>,
}

impl<'c, 'q> Rules<'c, 'q> {
    pub(super) fn new(system: System<'q>, claims: &'c Claims) -> Self {
        let (outcomes, answers, facts) = Default::default();
        Self { system, claims, outcomes, answers, facts }
    }

    /// Returns the messages of a pattern in every order among some ballots. If they are not late,
    /// their largest ballot is the current one.
    pub(super) fn instances(&mut self, pattern: u32, is_late: bool, held: &[u64]) -> Vec<u32> {
        let own = self.system.ballots(Datum::Item(pattern));
        let instance = |mut placed: Vec<u64>| {
            placed.push(NOW);
            self.system.renumber(Datum::Item(pattern), |number| {
                placed[own.binary_search(&number).unwrap_or(0)]
            })
        };
        placements(own.len().saturating_sub((!is_late).into()), held)
            .into_iter()
            .map(instance)
            .collect()
    }

    /// Returns the patterns for the agent of a local state.
    pub(super) fn patterns_for(&self, local: u32) -> Vec<u32> {
        let agent = self.system.local(local).agent;
        self.claims
            .patterns
            .iter()
            .filter(|(_, receiver)| **receiver == agent)
            .map(|(pattern, _)| *pattern)
            .collect()
    }

    fn pattern_of(&mut self, message: u32) -> u32 {
        let own = self.system.ballots(Datum::Item(message));
        let number = |ballot| {
            own.binary_search(&ballot).ok().filter(|at| at + 1 < own.len()).map_or(NOW, old)
        };
        self.system.renumber(Datum::Item(message), number)
    }

    fn require(&mut self, holds: bool, local: u32, what: &str) -> Result<()> {
        if holds {
            return Ok(());
        }
        Err(Rejection::Invalid(format!("\"{}\" {what}", self.system.texts_of(&[local])[0])))
    }

    /// Checks the draws of some executions of a local state, whether or not they have an effect.
    fn check_draws(&mut self, local: u32, executions: &[Execution], is_now: bool) -> Result<()> {
        match executions::misuse_of_ballots(executions, is_now) {
            Some(what) => self.require(false, local, what),
            None => Ok(()),
        }
    }

    /// Returns the steps of an agent on an item of the state, or else all that need none.
    pub(super) fn outcomes(&mut self, agent: Agent, item: Option<u32>) -> Result<Rc<[Outcome]>> {
        if let Some(known) = self.outcomes.get(&(agent, item)) {
            return Ok(Rc::clone(known));
        }
        let ((local, time), mut all) = (agent, Vec::new());
        match item.map(|id| (id, self.system.item(id).clone())) {
            Some((_, Item::SentNow(message))) => {
                let is_listed = time == Time::Now || self.claims.entering.contains(&message);
                self.require(is_listed, local, "gets an unlisted message without a ballot")?;
                self.add(agent, (Some(message), true), &mut all)?;
            }
            Some((id, _)) => {
                let is_now = self.system.highest(Datum::Item(id)) == NOW;
                self.add(agent, (item, is_now), &mut all)?;
            }
            None => {
                self.add(agent, (None, false), &mut all)?;
                self.add_unsent(agent, &mut all)?;
            }
        }
        Ok(Rc::clone(self.outcomes.entry((agent, item)).or_insert(all.into())))
    }

    /// Adds the steps on messages that the state need not have: spontaneous and late ones.
    fn add_unsent(&mut self, agent: Agent, all: &mut Vec<Outcome>) -> Result<()> {
        let ((local, time), claims, first) = (agent, self.claims, all.len());
        let held = self.system.ballots(Datum::Local(local));
        for pattern in self.patterns_for(local).into_iter().filter(|_| time != Time::Zero) {
            let kinds = [
                (false, claims.spontaneous.contains(&pattern)),
                (true, time == Time::Earlier && claims.late.contains(&pattern)),
            ];
            for (is_late, _) in kinds.into_iter().filter(|kind| kind.1) {
                for message in self.instances(pattern, is_late, &held) {
                    self.add(agent, (Some(message), !is_late), all)?;
                }
            }
        }
        for ((next, _), items) in &mut all[first..] {
            let is_own = self
                .system
                .local_ballots(*next)
                .iter()
                .all(|number| *number == NOW || held.contains(number));
            self.require(is_own, local, "keeps a ballot of an old message")?;
            *items = self.without_spontaneous(local, items)?;
        }
        if time == Time::Now {
            let normal = self.system.renumber(Datum::Local(local), old_by_rank(&held));
            let restored = |ballot| if ballot == NOW { NOW } else { held[position(ballot)] };
            for items in self.answers(normal)? {
                let items = Vec::from_iter(
                    items.iter().map(|item| self.system.renumber(Datum::Item(*item), restored)),
                );
                all.push((agent, self.checked(agent, &items)?));
            }
        }
        Ok(())
    }

    /// Checks that no late message changes a state of the current ballot. Returns its answers.
    fn answers(&mut self, local: u32) -> Result<Vec<Vec<u32>>> {
        if let Some(known) = self.answers.get(&local) {
            return Ok(known.clone());
        }
        let (held, mut all) = (self.system.ballots(Datum::Local(local)), Vec::new());
        for pattern in self.patterns_for(local) {
            let has_ballot = self.system.highest(Datum::Item(pattern)) > 0;
            for message in
                if has_ballot { self.instances(pattern, true, &held) } else { Vec::new() }
            {
                let executions = executions::on_message(&mut self.system, local, message)?;
                self.check_draws(local, &executions, true)?;
                if executions::are_idle(&self.system, local, &executions) {
                    continue;
                }
                for step in self.system.transitions(local, Some(message))?.iter() {
                    if self.is_of_this_ballot((local, Time::Now), (Some(message), false), step)? {
                        self.require(
                            step.next == local,
                            local,
                            "is changed by a message of an earlier ballot",
                        )?;
                        let items = self.system.graph.items.of(step.label).to_vec();
                        all.push(self.without_spontaneous(local, &items)?);
                    }
                }
            }
        }
        all.sort();
        all.dedup();
        Ok(self.answers.entry(local).or_insert(all).clone())
    }

    /// Removes the messages that belong to an earlier ballot, or that have a ballot which a local
    /// state does not hold. They must be spontaneous.
    fn without_spontaneous(&mut self, local: u32, items: &[u32]) -> Result<Vec<u32>> {
        let mut kept = Vec::new();
        for &item in items {
            let own = self.system.ballots(Datum::Item(item));
            let is_known = own
                .iter()
                .all(|number| *number == NOW || self.system.local_ballots(local).contains(number));
            if is_known && own.last().is_none_or(|highest| *highest == NOW) {
                kept.push(item);
            } else {
                let pattern = self.pattern_of(item);
                self.require(
                    self.claims.spontaneous.contains(&pattern),
                    local,
                    "gives an unlisted answer to an old message",
                )?;
            }
        }
        Ok(kept)
    }

    /// Returns false for a step that belongs to an earlier or a later ballot. `event` is its
    /// message, and whether that was sent in the current ballot.
    fn is_of_this_ballot(
        &mut self,
        (local, time): Agent,
        event: (Option<u32>, bool),
        step: &Transition,
    ) -> Result<bool> {
        let is_now = time == Time::Now || event.1;
        // A step with a crash and a restart has the draws of two executions.
        self.require(!step.footprint.uses_numbers, local, "reads the number of a ballot")?;
        self.require(step.footprint.new_ballots <= 1, local, "opens two ballots in one step")?;
        self.require(
            !(is_now && step.footprint.is_above_older),
            local,
            "may open an earlier ballot",
        )?;
        if step.highest > NOW
            && let Some(message) = event.0
            && self.system.highest(Datum::Item(message)) > 0
        {
            let pattern = self.pattern_of(message);
            self.require(
                self.claims.late.contains(&pattern),
                local,
                "opens a ballot on an unlisted message",
            )?;
        }
        Ok(match time {
            Time::Zero => step.highest == 0,
            _ => step.highest == NOW || is_now && step.highest < NOW,
        })
    }

    fn add(
        &mut self,
        agent: Agent,
        event: (Option<u32>, bool),
        all: &mut Vec<Outcome>,
    ) -> Result<()> {
        let (local, time) = agent;
        let executions = match event.0 {
            Some(message) => executions::on_message(&mut self.system, local, message)?,
            None => executions::on_own_events(&self.system, local),
        };
        self.check_draws(local, &executions, time == Time::Now || event.1)?;

        for step in self.system.transitions(local, event.0)?.iter() {
            if self.is_of_this_ballot(agent, event, step)? {
                self.require(
                    self.system.local_ballots(step.next).len() <= BALLOTS_MAX,
                    step.next,
                    "holds too many ballots",
                )?;
                let items = self.system.graph.items.of(step.label).to_vec();
                let mut items = self.checked(agent, &items)?;

                // Before the first ballot there is none that could belong to a process.
                if let Some(owner) = step.footprint.owner
                    && time != Time::Zero
                {
                    items.push(self.system.graph.items.intern(Item::Owner(owner.0)));
                }
                let next_time = if time == Time::Zero { Time::Zero } else { Time::Now };
                all.push(((step.next, next_time), items));
            }
        }
        Ok(())
    }

    /// Checks the messages and facts of a step. Returns them with the notes that they are new.
    fn checked(&mut self, (local, time): Agent, items: &[u32]) -> Result<Vec<u32>> {
        let mut all = items.to_vec();
        for &item in items {
            let own = self.system.ballots(Datum::Item(item));
            if let Item::Fact { requirement, .. } = *self.system.item(item) {
                let declared =
                    self.system.blueprint.question.requirements[requirement].declaration();
                let witnesses = declared.map(|declared| declared.witnesses);
                let is_paired =
                    witnesses == Some(Witnesses::Two) && own.iter().all(|number| *number == NOW);
                let can_be_judged =
                    is_paired || own.is_empty() || witnesses == Some(Witnesses::One);
                self.require(can_be_judged, local, "has a fact about an earlier ballot")?;
                self.facts.extend(is_paired.then_some(item));
                continue;
            }
            self.require(own.len() <= BALLOTS_MAX, local, "sends too many ballots in a message")?;
            let pattern = self.pattern_of(item);
            self.require(
                own.last().is_none_or(|highest| *highest == NOW),
                local,
                "sends a message of an earlier ballot",
            )?;
            self.require(
                self.claims.patterns.contains_key(&pattern),
                local,
                "sends a message without a pattern",
            )?;
            if own.is_empty() && time != Time::Zero {
                all.push(self.system.graph.items.intern(Item::SentNow(item)));
            }
        }
        Ok(all)
    }

    /// Checks that no fact of one ballot, which is forgotten, contradicts a fact of a later one.
    pub(super) fn check_facts(&mut self) -> Result<()> {
        for &fact in &self.facts {
            // A fact without a ballot is never forgotten.
            let earlier = self.system.renumber(Datum::Item(fact), |_| old(0));
            if earlier == fact {
                continue;
            }
            for &later in &self.facts {
                let mut pair = ItemSet::default();
                pair.insert(earlier);
                pair.insert(later);
                if self.system.graph.violated(&pair, 0, self.system.blueprint.served)? != 0 {
                    let text = self.system.text_among(Datum::Item(fact), &[NOW]);
                    return Err(Rejection::Invalid(format!("\"{text}\" matters after its ballot")));
                }
            }
        }
        Ok(())
    }
}
