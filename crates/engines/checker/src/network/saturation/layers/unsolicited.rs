//! Messages that a part of a process may get at any time, whether they were sent or not.
//!
//! A rejection names a later ballot, and a decision is told in one. Neither makes its receiver act
//! in that ballot, so sorting them by it would only break the order of the receiver's other steps.
//! Such a message is *unsolicited*: an *agent* (a part of a process) gets it like a timeout, from
//! any sender and with its ballots in any order among its own. That only adds runs.
//!
//! The agent may compare those ballots, and must neither keep nor send one. What it sends or
//! outputs without a ballot is [*deferred*](super::assignments) to the step that sends the message.
//! So no process announces a decision that nobody has made.

use quorate_kernel::Process;

use super::numbering::{NOW, union};
use super::process::Event;
use super::report::Result;
use super::steps::Outcomes;
use super::system::{LocalId, System};
use super::variants::Attempt;
use crate::network::protocol::ProcessEvent;
use crate::network::saturation::items::{Item, ItemId};

impl System<'_> {
    /// Returns the agent that gets a message unsolicited, or `None` if the message must be sent.
    pub(super) fn unsolicited_receiver(&mut self, message: ItemId) -> Option<u16> {
        let Item::Message { to, .. } = *self.item(message) else { return None };
        if !self.is_loose() || self.division().of(Process(to)).unsolicited.is_empty() {
            return None;
        }

        let content = self.content_of_pattern(message);
        let unsolicited = &self.division().of(Process(to)).unsolicited;
        let (_, touched) = unsolicited.iter().find(|(known, _)| *known == content)?;

        // A replayed agent needs no order anyway.
        let mut agents = self.agents_of(Process(to)).into_iter();
        agents.find(|agent| self.owned_by(*agent) & touched != 0 && !self.is_replayed(*agent))
    }

    /// Returns the patterns of the unsolicited messages of an agent, from every sender.
    fn unsolicited_patterns(&mut self, agent: u16) -> Vec<ItemId> {
        let to = self.agent(agent).process;
        let mut patterns = Vec::new();
        for (message, _) in self.division().of(to).unsolicited.clone() {
            for from in self.blueprint.question.group.processes() {
                let delivery = ProcessEvent::Message { from, to, message: message.clone() };
                let event = self.graph.interner.intern_event(delivery);
                let pattern =
                    self.graph.items.intern(Item::Message { from: from.0, to: to.0, event });
                if self.unsolicited_receiver(pattern) == Some(agent) {
                    patterns.push(pattern);
                }
            }
        }
        patterns
    }

    /// Adds the outcomes of all unsolicited messages in a local state.
    pub(super) fn add_unsolicited_outcomes(
        &mut self,
        id: LocalId,
        outcomes: &mut Outcomes,
    ) -> Result<()> {
        let local = self.local(id);
        if self.snapshot(id).is_none() {
            return Ok(());
        }

        let held = self.local_ballots(id).to_vec();
        for pattern in self.unsolicited_patterns(local.agent) {
            for (message, event, _) in self.deliveries_of(pattern, &union([&held[..], &[NOW]]))? {
                if let Event::Step(_, delivery) = event {
                    self.unsolicited_events.insert(delivery);
                }
                let stimulus = (id, Some(message));
                let attempt = Attempt { stimulus, agent: local.agent, node: local.node, event };

                let first = outcomes.kept.len();
                self.add_outcomes_with_guesses(attempt, &held, outcomes)?;
                for outcome in &mut outcomes.kept[first..] {
                    for item in std::mem::take(&mut outcome.items) {
                        if self.can_defer(item) && !self.has_panic(&[item]) {
                            self.defer_to_message(pattern, item);
                        } else {
                            outcome.items.push(item);
                        }
                    }
                }
            }
        }
        Ok(())
    }

    /// Replaces each unsolicited message among the items of a step by all that it may cause.
    pub(super) fn replace_unsolicited(&mut self, items: &mut Vec<ItemId>) {
        let mut replaced = Vec::new();
        let mut index = 0;
        while let Some(&item) = items.get(index) {
            index += 1;
            if self.unsolicited_receiver(item).is_none() {
                continue;
            }

            let pattern = self.pattern(item);
            for effect in self.deferred_to_message(pattern) {
                if !items.contains(&effect) {
                    items.push(effect);
                }
            }
            replaced.push(item);
        }
        items.retain(|item| !replaced.contains(item));
    }
}
