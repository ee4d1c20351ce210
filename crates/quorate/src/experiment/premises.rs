//! Says in words what an experiment assumes.
//!
//! A *premise* is a short phrase, such as "FIFO links" or "at most 1 lost message". A verdict lists
//! its premises so that nobody takes it for a statement about a wider model.
//!
//! Terms:
//! - The *descriptor* is what a protocol declares about itself, such as the faults, timing and
//!   links that it is made for.
//! - `Inputs` says what a process gets from outside: no request (`None`), a request whose value it
//!   does not read (`Unread`), or one with any value (`Values`).
//! - With *adversarial coins*, random choices may be unlucky for ever. With *optional requests*,
//!   some processes may never make their request.

use quorate_kernel::{Inputs, Links, Process};

use crate::experiment::{CALLS_FAIL, Experiment, REPEAT_REQUESTS, REPLAY_SETTINGS};
use crate::phrase::count;
use crate::question::{Fairness, Max, Question};

impl Experiment {
    /// Returns the model besides group, faults and timing. A verdict about a single run needs no
    /// inputs, and no parameters that were not set.
    pub(crate) fn premises(&self, is_of_one_run: bool) -> Vec<String> {
        let Question { subject, search, .. } = &self.question;
        let mut premises = self.fault_premises();

        if search.fairness == Some(Fairness::Strong) {
            premises.push("strong fairness".into());
        }
        // Without a network, the verdict names the number of rounds as its timing.
        if let Some(last_round) = subject.last_round()
            && self.descriptor.in_rounds
            && self.network.is_some()
        {
            premises.push(count(last_round, "round"));
        }
        if search.adversarial_coins {
            premises.push("adversarial coins".into());
        }
        if self.model().is_some_and(|model| model.queues_self_messages) {
            premises.push("queued messages to oneself".into());
        }
        if self.has_optional_requests() {
            premises.push("optional requests".into());
        }
        if self.repeats_requests() == Some(true) {
            premises.push("unfinished requests made again".into());
        }
        if self.fails_calls() == Some(true) {
            premises.push("calls that fail".into());
        }

        let mut parameters = subject.set.clone();
        if !is_of_one_run {
            premises.extend(self.input_premise());
            // The bounds of a replay are named if a run meets them.
            let declared = self.descriptor.parameters.iter();
            for parameter in declared.filter(|parameter| !REPLAY_SETTINGS.contains(&parameter.key))
            {
                // The first value of a parameter is its default.
                parameters.entry(parameter.key.into()).or_insert(parameter.values[0].into());
            }
        }
        // These parameters are rules of the model, which are said in words above.
        parameters.remove(REPEAT_REQUESTS);
        parameters.remove(CALLS_FAIL);
        premises.extend(parameters.iter().map(|(key, value)| format!("{key}={value}")));
        premises
    }

    /// Returns the premises about links and flipped bits. Reliable links go without saying.
    fn fault_premises(&self) -> Vec<String> {
        let Question { model, bounds, .. } = &self.question;
        let mut premises = Vec::new();

        if self.model().is_some_and(|model| model.fifo) {
            premises.push("FIFO links".into());
        }
        let links = self.model().map(|model| model.links).or(self.given_links());
        if let Some(links) = links
            && links != Links::Reliable
        {
            premises.push(format!("{} links", links.name()));
        }
        if links == Some(Links::Lossy) && self.model().is_some_and(|model| !model.duplicates) {
            premises.push("no duplicates".into());
        }
        if let Some(losses) = bounds.max_losses.and_then(Max::count) {
            premises.push(format!("at most {}", count(losses, "lost message")));
        }

        if let Some(flips) = model.max_flips
            && flips > Max::Count(0)
        {
            premises.push(match flips.count() {
                Some(flips) => format!("at most {}", count(flips, "flipped bit")),
                None => "any flipped bits".into(),
            });
        }
        if let Some(code) = model.protect
            && !code.is_none()
        {
            premises.push(format!("protected by {}", code.name()));
        }
        premises
    }

    /// Returns which processes have inputs, unless the question gives those.
    fn input_premise(&self) -> Option<String> {
        if self.inputs.is_some() || self.has_requests() {
            return None;
        }

        let kinds = self.input_kinds();
        let who = if kinds.contains(&Inputs::None) {
            let with_input = (0..).zip(&kinds).filter(|(_, kind)| **kind != Inputs::None);
            self.names.list(with_input.map(|(id, _)| Process(id)))
        } else {
            "every process".into()
        };

        if who.is_empty() {
            None
        } else if kinds.contains(&Inputs::Values) {
            Some(format!("{} values, input at {who}", self.domain.size))
        } else {
            Some(format!("input at {who}"))
        }
    }
}
