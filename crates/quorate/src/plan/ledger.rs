//! The ledger: what the jobs of one question have found so far, and what each has cost.
//!
//! Terms:
//!
//! - An *experiment* is a user's question, resolved for one protocol, group and model.
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - The *plan* of a check chooses the jobs of the engines. The *judge* checks their results
//!   against the question, so a poor choice cannot make a verdict wrong.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - A requirement is *vacuous*, or not *tested*, if no run had anything that could have violated
//!   it.
//! - A *guided* search makes runs that the fuzzer steers. It can find a counterexample, and proves
//!   nothing.

use quorate_kernel::any::is_no_panic;
use quorate_trace::Outcome;

use crate::engine::{Engine, Job};
use crate::evidence::{Counterexample, Evidence, Finding, Saving, Source, Stop};
use crate::experiment::{Experiment, Required};
use crate::judge::{is_only_ambiguous, is_proved, judge, violations};
use crate::note::Note;
use crate::question::Question;
use crate::statistics::{JobOutcome, JobRecord};
use crate::work::Work;

/// The evidence for the judge, and a record of every job. The stages of the plan read it to choose
/// their jobs.
#[derive(Clone)]
pub(crate) struct Ledger {
    pub(crate) asked: Experiment,
    pub(crate) evidence: Vec<Evidence>,
    /// A job may have a record and no evidence, as has a search that a wider one has replaced.
    pub(crate) records: Vec<JobRecord>,
    /// What has become of the search that a checkpoint or hosts are for, once it has run.
    pub(crate) saving: Option<Saving>,
    /// Whether that search has begun again, because its checkpoint was of other code.
    pub(crate) is_redone: bool,
}

impl Ledger {
    pub(crate) fn new(asked: &Experiment) -> Self {
        Self {
            asked: asked.clone(),
            evidence: Vec::new(),
            records: Vec::new(),
            saving: None,
            is_redone: false,
        }
    }

    /// Returns the violated requirement that the verdict would show, with its counterexample.
    pub(super) fn first_violation(&self) -> Option<(Required, Counterexample)> {
        let violations = violations(&self.asked, &self.evidence);
        let first = violations.first()?;
        Some((*first.required, first.counterexample.clone()))
    }

    /// Returns the question of the violation that the verdict would show. A search may have varied
    /// the question of the ledger for it.
    pub(super) fn violated_question(&self) -> Box<Question> {
        let violations = violations(&self.asked, &self.evidence);
        for note in violations.first().iter().flat_map(|violation| &violation.evidence.notes) {
            if let Note::Variation(question) = note {
                return question.clone();
            }
        }
        Box::new(self.asked.question.bare())
    }

    /// Returns how the violation was found that the verdict would show, if there is one.
    pub(super) fn violation(&self) -> Option<&Source> {
        let violations = violations(&self.asked, &self.evidence);
        violations.first().map(|violation| &violation.counterexample.source)
    }

    /// Returns true if the user has interrupted the work.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.evidence.iter().any(|evidence| evidence.stopped == Some(Stop::HALT))
    }

    /// Returns true if a resource has run out, or the user has interrupted the work.
    pub(super) fn is_stopped(&self) -> bool {
        self.evidence.iter().any(|evidence| matches!(evidence.stopped, Some(Stop::Engine(_))))
    }

    /// Returns true if nothing is violated, and the user has not interrupted the work.
    pub(super) fn is_clean(&self) -> bool {
        self.violation().is_none() && !self.is_interrupted()
    }

    /// Returns true if every run of the question is covered, without bounds of the plan's choice.
    pub(super) fn is_proved(&self) -> bool {
        self.violation().is_none() && is_proved(&self.asked, &self.evidence)
    }

    /// Returns true if the verdict would be that no run has tested a requirement that counts.
    pub(super) fn is_vacuous(&self) -> bool {
        judge(&self.asked, &self.evidence)
            .is_ok_and(|verdict| verdict.outcome == Outcome::NotTested)
    }

    /// Returns true if the ledger is clean, and some requirement is not proved for every run. An
    /// ambiguous condition does not count once all runs are covered, since none is left to find.
    pub(super) fn is_unproved(&self) -> bool {
        self.is_clean() && !self.is_proved() && !is_only_ambiguous(&self.asked, &self.evidence)
    }

    /// Returns true if a proof says nothing until all that the protocol says can happen has been
    /// reached.
    pub(super) fn may_be_vacuous(&self) -> bool {
        self.asked.reachability().count() > 0 && self.asked.question.subject.require.is_empty()
    }

    /// Returns the work of all jobs so far.
    pub(super) fn work(&self) -> Work {
        self.records.iter().map(|record| record.work).sum()
    }

    /// Returns the evidence of the latest breadth-first search on a network that has any.
    pub(super) fn last_search(&self) -> Option<&Evidence> {
        let mut evidence = self.evidence.iter();
        evidence.rfind(|found| found.network_search().is_some() && !found.is_saturated())
    }

    /// Returns true if a theorem for all sizes has proved something.
    pub(super) fn has_theorem(&self) -> bool {
        self.evidence.iter().any(|evidence| {
            let mut findings = evidence.findings.iter();
            evidence.theorem().is_some()
                && findings
                    .any(|(required, finding)| finding.holds() && !is_no_panic(required.name))
        })
    }

    /// Returns true if a theorem for all sizes is true, and no real run has exercised it.
    pub(super) fn has_vacuous_theorem(&self) -> bool {
        self.evidence.iter().any(|evidence| {
            let mut findings = evidence.findings.iter();
            evidence.theorem().is_some()
                && findings.any(|(_, finding)| matches!(finding, Finding::Vacuous))
        })
    }

    /// Returns true if a theorem or a saturated search has given a proof, so that a breadth-first
    /// search is not the only hope for one.
    pub(super) fn has_other_proof(&self) -> bool {
        self.has_theorem() || self.evidence.iter().any(Evidence::is_saturated)
    }

    /// Returns true if some runs could have violated a requirement, and none has.
    pub(super) fn has_exercised(&self, name: &str) -> bool {
        let mut findings = self.evidence.iter().filter_map(|evidence| evidence.finding(name));
        findings.any(Finding::is_exercised)
    }

    /// Returns true if some search has shown that a requirement holds within its bounds.
    pub(super) fn has_bounded_proof(&self, name: &str) -> bool {
        self.evidence.iter().any(|evidence| evidence.finding(name).is_some_and(Finding::holds))
    }

    /// Returns the requirements that the last search or sample to judge them could not violate. A
    /// saturated search does not count, because it has runs that were not asked for.
    pub(super) fn vacuous(&self) -> Vec<&'static str> {
        let mut vacuous = Vec::new();
        for evidence in self.evidence.iter().filter(|evidence| !evidence.is_saturated()) {
            for (required, finding) in &evidence.findings {
                vacuous.retain(|name| *name != required.name);
                if matches!(finding, Finding::Vacuous) {
                    vacuous.push(required.name);
                }
            }
        }
        vacuous
    }

    /// Records a job that has ended. `purpose` says why its stage has chosen it.
    pub(super) fn record(&mut self, purpose: &'static str, job: &Job, evidence: &Evidence) {
        self.saving = evidence.saving.or(self.saving);
        self.is_redone |= evidence.is_redone;

        // A guided search whose method does not apply to the protocol has done nothing.
        let is_guided = matches!(job.engine, Engine::Guided(_));
        if is_guided && evidence.work == Work::ZERO && !evidence.is_violated() {
            return;
        }

        let question = evidence.experiment.question.bare();
        let is_derived = question != self.asked.question.bare();
        self.records.push(JobRecord {
            purpose,
            engine: job.engine.name(evidence),
            question: is_derived.then(|| Box::new(question)),
            work: evidence.work,
            outcome: outcome_of(job, evidence),
        });
    }
}

/// Returns how a job has ended, for its record. The verdict does not depend on it.
fn outcome_of(job: &Job, evidence: &Evidence) -> JobOutcome {
    if let Some((required, _)) = evidence.counterexamples().next() {
        return JobOutcome::Violated(required.name);
    }

    // An optional search that has run out of work has no findings, and does not count as stopped.
    let is_search = matches!(
        job.engine,
        Engine::Search(_)
            | Engine::Rounds
            | Engine::Clocks
            | Engine::Saturate(_)
            | Engine::Ballots
            | Engine::Termination
            | Engine::Rotation
    );
    match evidence.stopped {
        Some(Stop::Engine(_)) => JobOutcome::Stopped,
        Some(Stop::States) => JobOutcome::Unfinished,
        None if evidence.theorem().is_some_and(|theorem| theorem.proved.is_some()) => {
            JobOutcome::Proved
        }
        None if evidence.theorem().is_some() => JobOutcome::Unproved,
        None if evidence.findings.iter().any(|(_, finding)| finding.holds()) => {
            JobOutcome::Finished
        }
        None if is_search && evidence.findings.is_empty() => JobOutcome::Unfinished,
        None => JobOutcome::NoViolation,
    }
}
