//! Says in words what an experiment assumes.

use quorate_kernel::{Inputs, Links, Process};

use crate::experiment::Experiment;
use crate::phrase::count;
use crate::question::{Fairness, Max, Question};

impl Experiment {
    /// Returns what a verdict assumes besides group, faults and timing. A verdict about a single
    /// run needs no inputs, and no parameters that were not set.
    pub(crate) fn premises(&self, is_of_one_run: bool) -> Vec<String> {
        let Question { subject, model, bounds, search, script, .. } = &self.question;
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
                .rounds
                .filter(|_| self.descriptor.in_rounds && self.network.is_some())
                .map(|last| count(last, "round")),
            has(search.adversarial_coins, "adversarial coins"),
        ];
        let mut parameters = subject.set.clone();
        if !is_of_one_run {
            all.extend(
                self.traitors
                    .iter()
                    .map(|(who, _)| Some(format!("traitor {}", self.names.process(*who)))),
            );
            all.push(has(
                script.iter().any(|event| !matches!(event.kind(), "traitor" | "request" | "delay")),
                "the events given",
            ));
            all.push(has(script.iter().any(|event| event.kind() == "delay"), "the delays given"));
            all.push(has(self.has_requests(), "the requests given"));
            all.push(self.input_premise());
            all.push(has(model.requests_first && self.network.is_some(), "requests first"));
            for parameter in self.descriptor.parameters {
                parameters.entry(parameter.key.into()).or_insert(parameter.values[0].into());
            }
        }
        all.into_iter()
            .flatten()
            .chain(parameters.iter().map(|(key, value)| format!("{key}={value}")))
            .collect()
    }

    /// Returns which inputs a verdict covers, unless the script gives the requests.
    fn input_premise(&self) -> Option<String> {
        if let Some(inputs) = &self.inputs {
            return Some(format!("inputs {}", self.input_names(inputs).join(",")));
        }
        let kinds = self.input_kinds();
        let with_input = (0..).zip(&kinds).filter(|(_, kind)| **kind != Inputs::None);
        let who = match kinds.contains(&Inputs::None) {
            true => self.names.list(with_input.map(|(id, _)| Process(id))),
            false => "every process".into(),
        };
        let values =
            kinds.contains(&Inputs::Values).then(|| format!("{} values, ", self.domain.size));
        (!self.has_requests() && !who.is_empty())
            .then(|| format!("{}input at {who}", values.unwrap_or_default()))
    }
}
