//! Checks a protocol as it was published, and as it is repaired.

use std::time::Duration;

use quorate::{Catalogue, Method, Outcome, Result, Verdict};
use quorate_trace::text::plural;
use quorate_trace::{EventKind, Trace};
use serde_json::{Value as Json, json};

use super::{Case, Erratum};

/// The two verdicts of one case of an erratum.
#[derive(Debug)]
pub struct Comparison {
    /// The wrong rule.
    pub case: &'static Case,
    /// The verdict with that rule.
    pub published: Verdict,
    /// The verdict without it.
    pub repaired: Verdict,
}

impl Comparison {
    /// Asks both questions, each with this budget.
    ///
    /// # Errors
    /// If one has no verdict.
    pub fn new(catalogue: &Catalogue, case: &'static Case, budget: Duration) -> Result<Self> {
        let [published, repaired] =
            case.trials().map(|it| quorate::ask(catalogue, &it.budget(budget)));
        Ok(Self { case, published: published?, repaired: repaired? })
    }

    /// Returns true if the published protocol fails as its entry says, and the repaired one does
    /// not.
    pub fn is_as_expected(&self) -> bool {
        let breaks = self.published.violated().contains(&&*self.case.requirement());
        (breaks || self.is_livelock()) && self.repaired.violation().is_none()
    }

    /// Returns true if the error is shown by a scripted run that makes no progress until it ends.
    pub fn is_livelock(&self) -> bool {
        self.published.asked.question.method == Method::Run
            && self.published.outcome == Outcome::Inconclusive
    }

    /// Returns true if the budget was spent before the error was found.
    pub fn has_timed_out(&self) -> bool {
        self.published.violation().is_none() && self.published.cut_short.is_some()
    }

    /// Returns the length of the run, in the form of [`Case::length`].
    pub fn length(&self) -> String {
        let is_liveness =
            self.published.violation().is_some_and(|it| it.required.class.is_liveness());
        match self.published.trace() {
            Some(trace) if trace.header.time.is_none() => {
                plural(trace.header.rounds.into(), "round")
            }
            trace => plural(trace.map_or(0, |it| count_steps(it, is_liveness)).into(), "step"),
        }
    }

    /// Returns what `errata NAME --format json` prints.
    pub fn json(&self, erratum: &Erratum) -> Json {
        json!({
            "schema": "quorate/erratum", "version": 1,
            "name": erratum.name, "title": erratum.title, "year": erratum.year,
            "case": self.case.name, "story": erratum.json()["story"],
            "found": erratum.found, "sources": erratum.sources,
            "length": self.length(), "length_in_source": self.case.in_source,
            "as_told": self.is_as_expected(),
            "published": self.published.json(), "repaired": self.repaired.json(),
        })
    }
}

/// Counts the steps of a message-passing run. For a liveness violation with a GST later than 0,
/// only the steps up to GST count.
fn count_steps(trace: &Trace, is_liveness: bool) -> u64 {
    let gst = trace.header.time.as_ref().map(|time| time.gst);
    let last = gst.filter(|at| is_liveness && *at > 0).unwrap_or(u64::MAX);
    let is_step = |kind: &EventKind| {
        matches!(
            kind,
            EventKind::Input { .. }
                | EventKind::Request { .. }
                | EventKind::Receive { .. }
                | EventKind::Duplicate { .. }
                | EventKind::Timer { .. }
                | EventKind::Crash { within: None, .. }
                | EventKind::Restart { .. }
        )
    };
    let until = trace.events.iter().take_while(|event| event.at.is_none_or(|at| at <= last));
    until.filter(|event| is_step(&event.kind)).count() as u64
}
