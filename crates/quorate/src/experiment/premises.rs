//! Says in words what an experiment assumes.

use quorate_kernel::{Inputs, Links, Process};

use crate::experiment::{Experiment, REPEAT_REQUESTS};
use crate::phrase::count;
use crate::question::{Fairness, Max, Question};

impl Experiment {
    /// Returns the model besides group, faults and timing. A verdict about a single run needs no
    /// inputs, and no parameters that were not set.
    pub(crate) fn premises(&self, is_of_one_run: bool) -> Vec<String> {
        let Question { subject, model, bounds, search, .. } = &self.question;
        let links = self
            .model()
            .map(|model| model.links)
            .or(self.given_links())
            .filter(|links| *links != Links::Reliable);
        let has = |is_so: bool, phrase: &str| is_so.then(|| phrase.to_owned());
        let mut all = vec![
            has(self.model().is_some_and(|model| model.fifo), "FIFO links"),
            links.map(|links| format!("{} links", links.name())),
            has(
                links == Some(Links::Lossy) && self.model().is_some_and(|model| !model.duplicates),
                "no duplicates",
            ),
            bounds
                .max_losses
                .and_then(Max::count)
                .map(|max| format!("at most {}", count(max, "lost message"))),
            model.max_flips.filter(|max| *max > Max::Count(0)).map(|max| {
                max.count().map_or("any flipped bits".into(), |max| {
                    format!("at most {}", count(max, "flipped bit"))
                })
            }),
            model
                .protect
                .filter(|code| !code.is_none())
                .map(|code| format!("protected by {}", code.name())),
            has(search.fairness == Some(Fairness::Strong), "strong fairness"),
            subject
                .last_round()
                .filter(|_| self.descriptor.in_rounds && self.network.is_some())
                .map(|last| count(last, "round")),
            has(search.adversarial_coins, "adversarial coins"),
            has(
                self.model().is_some_and(|model| model.queues_self_messages),
                "queued messages to oneself",
            ),
            has(self.has_optional_requests(), "optional requests"),
            has(self.repeats_requests() == Some(true), "unfinished requests made again"),
        ];
        let mut parameters = subject.set.clone();
        if !is_of_one_run {
            all.push(self.input_premise());
            for parameter in self.descriptor.parameters {
                parameters.entry(parameter.key.into()).or_insert(parameter.values[0].into());
            }
        }
        // This parameter is a rule of the model, which is said in words above.
        parameters.remove(REPEAT_REQUESTS);
        all.into_iter()
            .flatten()
            .chain(parameters.iter().map(|(key, value)| format!("{key}={value}")))
            .collect()
    }

    /// Returns which processes have inputs, unless the question gives those.
    fn input_premise(&self) -> Option<String> {
        let kinds = self.input_kinds();
        let with_input = (0..).zip(&kinds).filter(|(_, kind)| **kind != Inputs::None);
        let who = match kinds.contains(&Inputs::None) {
            true => self.names.list(with_input.map(|(id, _)| Process(id))),
            false => "every process".into(),
        };
        let values =
            kinds.contains(&Inputs::Values).then(|| format!("{} values, ", self.domain.size));
        (self.inputs.is_none() && !self.has_requests() && !who.is_empty())
            .then(|| format!("{}input at {who}", values.unwrap_or_default()))
    }
}
