//! Says in words what an experiment assumes.

use quorate_kernel::{Inputs, Links};

use crate::experiment::Experiment;
use crate::phrase::{count, each};
use crate::question::{Fairness, Max, Question};

impl Experiment {
    /// Returns what a verdict assumes besides group, faults and timing. One about a single run
    /// needs no inputs, and no parameters that were not set.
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
            all.extend(self.traitors.iter().map(|(who, _)| Some(format!("traitor {who}"))));
            all.push(has(
                script.iter().any(|event| !matches!(event.kind(), "traitor" | "request")),
                "the events given",
            ));
            all.push(has(self.has_requests(), "the requests given"));
            let kinds = self.input_kinds();
            let who = match kinds.contains(&Inputs::None) {
                true => each(
                    (0..).zip(&kinds).filter(|kind| *kind.1 != Inputs::None),
                    " and ",
                    |kind| format!("p{}", kind.0),
                ),
                false => "every process".into(),
            };
            let values =
                has(kinds.contains(&Inputs::Values), &format!("{} values, ", self.domain.size));
            all.push(match &self.inputs {
                Some(inputs) => Some(format!("inputs {}", self.input_names(inputs).join(","))),
                None => has(
                    !self.has_requests() && !who.is_empty(),
                    &format!("{}input at {who}", values.unwrap_or_default()),
                ),
            });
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
}
