//! The ledger: what the jobs of one question have found so far, and what each has cost.

use crate::engine::{Engine, Job};
use crate::evidence::{Counterexample, Evidence, Finding, Scope, Source, Stop};
use crate::experiment::{Experiment, Required};
use crate::judge::{is_proved, violations};
use crate::statistics::{JobOutcome, JobRecord};
use crate::work::Work;

/// The evidence for the judge, and a record of every job. Strategies read it to choose their jobs.
pub(crate) struct Ledger {
    pub(crate) asked: Experiment,
    pub(crate) evidence: Vec<Evidence>,
    /// A job may have a record and no evidence, as has a search that a wider one has replaced.
    pub(crate) records: Vec<JobRecord>,
}

/// Returns the first requirement that the ledger shows to be violated, with its counterexample.
pub(super) fn first_violation(ledger: &Ledger) -> Option<(Required, Counterexample)> {
    let found = violations(&ledger.asked, &ledger.evidence);
    found.first().map(|&(_, required, counterexample)| (*required, counterexample.clone()))
}

impl Ledger {
    pub(crate) fn new(asked: &Experiment) -> Self {
        Self { asked: asked.clone(), evidence: Vec::new(), records: Vec::new() }
    }

    /// Returns how the violation was found that the verdict would show, if there is one.
    pub(super) fn violation(&self) -> Option<&Source> {
        violations(&self.asked, &self.evidence).first().map(|&(.., found)| &found.source)
    }

    /// Returns true if the user has interrupted the work.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.evidence.iter().any(|evidence| evidence.stopped == Some(Stop::HALT))
    }

    /// Returns true if nothing is violated, and the user has not interrupted the work.
    pub(super) fn is_clean(&self) -> bool {
        self.violation().is_none() && !self.is_interrupted()
    }

    /// Returns true if every run of the question is covered, without bounds of the plan's choice.
    pub(super) fn is_proved(&self) -> bool {
        self.violation().is_none() && is_proved(&self.asked, &self.evidence)
    }

    /// Returns true if the ledger is clean, and some requirement is not proved for every run.
    pub(super) fn is_unproved(&self) -> bool {
        self.is_clean() && !self.is_proved()
    }

    /// Returns the evidence of the latest breadth-first search on a network that has any.
    pub(super) fn last_search(&self) -> Option<&Evidence> {
        let mut all = self.evidence.iter();
        all.rfind(|one| matches!(one.scope, Scope::Network(..)) && !one.is_saturated())
    }

    /// Returns true if some search has shown that a requirement holds within its bounds.
    pub(super) fn has_bounded_proof(&self, name: &str) -> bool {
        let mut findings = self.evidence.iter().filter_map(|evidence| evidence.finding(name));
        findings.any(|finding| matches!(finding, Finding::Exhausted | Finding::CutOff(_)))
    }

    /// Returns the requirements that the last search or sample to judge them could not violate.
    pub(super) fn vacuous(&self) -> Vec<&'static str> {
        let searches = self.evidence.iter().filter(|evidence| !evidence.is_saturated());
        let last = |name| searches.clone().rev().find_map(|evidence| evidence.finding(name));
        let judged = searches.clone().flat_map(|evidence| &evidence.findings);
        let names = judged.map(|(required, _)| required.name);
        names.filter(|name| matches!(last(name), Some(Finding::Vacuous))).collect()
    }

    /// Records a job that has ended. `purpose` says why its strategy has chosen it.
    pub(super) fn record(&mut self, purpose: &'static str, job: &Job, evidence: &Evidence) {
        // A guided search whose method does not apply to the protocol has done nothing.
        let is_guided = matches!(job.engine, Engine::Guided(_));
        if is_guided && evidence.work == Work::ZERO && !evidence.is_violated() {
            return;
        }
        let holds = |(_, finding): &(_, Finding)| {
            matches!(finding, Finding::Exhausted | Finding::CutOff(_))
        };
        let is_search =
            matches!(job.engine, Engine::Search(_) | Engine::Saturate(_) | Engine::Ballots);
        let outcome = match (evidence.counterexamples().next(), evidence.stopped) {
            (Some((required, _)), _) => JobOutcome::Violated(required.name),
            (_, Some(Stop::Engine(_))) => JobOutcome::Stopped,
            (_, Some(Stop::States)) => JobOutcome::Unfinished,
            _ if evidence.findings.iter().any(holds) => JobOutcome::Finished,
            _ if is_search && evidence.findings.is_empty() => JobOutcome::Unfinished,
            _ => JobOutcome::NoViolation,
        };
        let (own, asked) = (evidence.experiment.question.bare(), self.asked.question.bare());
        self.records.push(JobRecord {
            purpose,
            engine: job.engine.name(evidence),
            question: (own != asked).then(|| Box::new(own)),
            work: evidence.work,
            outcome,
        });
    }
}
