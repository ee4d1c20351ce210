//! Judges one requirement from all that the engines have found about it.
//!
//! The strongest ground wins: a counterexample, then a proof (see `proofs.rs`), then a search or
//! random runs without a violation. A requirement that no run could have violated is "not tested"
//! in place of either of the last two, and without any ground the outcome is inconclusive.
//!
//! Terms:
//!
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - A search *settles* a requirement if it proves it for all that the question asks. A proof
//!   *within bounds* has bounds that the plan has chosen.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - A *custom* requirement (`is_own`) was written for this protocol, and is not one of a standard
//!   problem such as consensus.
//! - A requirement is *vacuous*, or not *tested*, if no run had anything that could have violated
//!   it.
//! - *Coverage* records which code and which events the runs have exercised.
//! - A *library* is outside code behind an adapter. Its states are *opaque* (`has_opaque_states`):
//!   the engines know only their names, and each new step is slow.
//! - `no-panic` is the requirement that no handler of the protocol fails.
//! - A *witness* says where a run has violated a requirement, or what it still owes to it.

use quorate_catalogue::coverage::Covered;
use quorate_kernel::Group;
use quorate_kernel::any::is_no_panic;

use super::proofs::{needs_proof, proves_within_bounds, settles};
use crate::evidence::{Counterexample, Evidence, Explored, Finding, OpenReason};
use crate::experiment::{Experiment, Required};
use crate::phrase::count;
use crate::status::Status;
use crate::verdict::{Judgment, Proof, bounds_of_search};

/// A counterexample, with its requirement and the evidence that it is part of.
#[derive(Clone, Copy)]
pub(crate) struct Violation<'e> {
    pub(crate) evidence: &'e Evidence,
    pub(crate) required: &'e Required,
    pub(crate) counterexample: &'e Counterexample,
}

/// What one piece of evidence says of one requirement.
type Statement<'e> = (&'e Evidence, &'e Finding);

/// What the judgment of each requirement rests on.
pub(super) struct Grounds<'a, 'e> {
    pub(super) asked: &'a Experiment,
    /// The evidence about the protocol and the group that were asked, in the order of the jobs.
    pub(super) evidence: &'a [&'e Evidence],
    pub(super) violations: &'a [Violation<'e>],
}

impl<'e> Grounds<'_, 'e> {
    pub(super) fn judgment(&self, required: &Required) -> Judgment {
        let name = required.name;
        if let Some(violation) = self.violations.iter().find(|found| found.required.name == name) {
            let witness = violation.counterexample.run.witness(name).cloned();
            let remark = violation.counterexample.source.to_string();
            let judgment = Judgment::new(self.asked, *violation.required, Status::Violated, remark);
            return Judgment { witness, ..judgment };
        }

        let (mut status, mut remark) = self.without_violation(required);
        let evidence = self.evidence.iter().copied();
        if status == Status::Tested && needs_proof(self.asked, evidence, required) {
            status = Status::Open;
            remark = format!("no violation {remark}");
        }

        // If a single run has ended before the requirement was due, say what is still to happen.
        let is_pending = |evidence: &&&Evidence| {
            matches!(evidence.finding(name), Some(Finding::Open(OpenReason::Pending)))
        };
        let unfinished_run =
            self.evidence.iter().find(is_pending).and_then(|evidence| evidence.example.as_ref());
        let witness = unfinished_run.and_then(|run| run.witness(name).cloned());
        let proof = self.proof(required).filter(|_| status == Status::Proved);
        let sizes = proof.and_then(|proof| proof.covered.start.sizes);
        Judgment { witness, sizes, ..Judgment::new(self.asked, *required, status, remark) }
    }

    /// Returns the proof of each requirement that is judged to be proved.
    pub(super) fn proofs(&self, judgments: &[Judgment]) -> Vec<Proof<'e>> {
        let proved = judgments.iter().filter(|judgment| judgment.status == Status::Proved);
        proved.filter_map(|judgment| self.proof(&judgment.required)).collect()
    }

    /// Returns what each piece of evidence says of a requirement, the latest first.
    fn statements(&self, required: &Required) -> Vec<Statement<'e>> {
        let mut statements = Vec::new();
        for evidence in self.evidence.iter().rev() {
            if let Some(finding) = evidence.finding(required.name) {
                statements.push((*evidence, finding));
            }
        }
        statements
    }

    /// Returns the best proof of a requirement: one that settles it, or else one within bounds.
    fn proof(&self, required: &Required) -> Option<Proof<'e>> {
        let statements = self.statements(required);
        let as_proof = |&(evidence, finding): &Statement<'e>| {
            Some(Proof { required: *required, evidence, covered: finding.covered_scope()? })
        };

        // Of the proofs that settle it, a theorem for all sizes covers most.
        let settling =
            statements.iter().filter(|(evidence, finding)| settles(self.asked, evidence, finding));
        if let Some(statement) = settling.min_by_key(|(evidence, _)| evidence.theorem().is_none()) {
            // Beside a counterexample, the verdict has no room for the condition of a proof.
            return as_proof(statement)
                .filter(|proof| self.violations.is_empty() || !proof.is_conditional());
        }

        // A protocol with a known bug may well have another just beyond the bounds.
        if !self.violations.is_empty() {
            return None;
        }
        // If the runs within the bounds have not tested the requirement, wider runs may still do.
        let within_bounds = statements.iter().filter(|(evidence, finding)| {
            evidence.vacuity(required).is_none()
                && proves_within_bounds(self.asked, evidence, required, finding)
        });
        // A theorem is worth most, and then a proof for all ballots. Else the latest is widest.
        let rank = |found: &Evidence| (found.theorem().is_none(), found.ballots().is_none());
        within_bounds.min_by_key(|(evidence, _)| rank(evidence)).and_then(as_proof)
    }

    /// Returns the status of a requirement that has no counterexample, and what it rests on.
    fn without_violation(&self, required: &Required) -> (Status, String) {
        // No requirement is evaluated after a panic, so the runs that go on from one are unknown.
        if self.violations.iter().any(|violation| is_no_panic(violation.required.name)) {
            return (Status::Open, "not judged after a handler has failed".into());
        }

        if let Some(proof) = self.proof(required) {
            return match proof.evidence.vacuity(required) {
                Some(cause) => (Status::NotExercised, cause),
                None if self.asked.capabilities.lacks_source => {
                    (Status::NotExercised, "some source code is missing".into())
                }
                None if proof.evidence.theorem().is_some()
                    && proof.covered.start.sizes.is_none() =>
                {
                    (Status::Proved, format!("by a theorem {}", proof.evidence.extent(required)))
                }
                None => (Status::Proved, proof.evidence.extent(required)),
            };
        }

        let statements = self.statements(required);
        let (samples, searches): (Vec<Statement<'e>>, Vec<Statement<'e>>) = statements
            .iter()
            .partition(|(evidence, _)| matches!(evidence.explored, Explored::Samples));

        // The work that was planned is not done. An earlier search that was stopped does not count,
        // because the latest one has made up for it.
        for (_, finding) in searches.first().into_iter().chain(&samples) {
            if matches!(finding, Finding::Open(OpenReason::Stopped)) {
                return self.inconclusive(None);
            }
        }

        let search = searches.iter().find(|(_, finding)| finding.holds());
        let is_sampled = samples.iter().any(|(_, finding)| matches!(finding, Finding::Sampled));
        if search.is_none() && !is_sampled {
            return self.without_runs(required.name, &statements);
        }
        if let Some(cause) = self.vacuity(required) {
            return (Status::NotExercised, cause);
        }
        self.without_proof(required, search.map(|(evidence, _)| *evidence), is_sampled)
    }

    /// Returns the status of a requirement that holds in a `search` which is no proof, or in
    /// random runs, or in both.
    fn without_proof(
        &self,
        required: &Required,
        search: Option<&Evidence>,
        is_sampled: bool,
    ) -> (Status, String) {
        if is_sampled && self.asked.task.is_single_run() {
            return (Status::Tested, String::new());
        }
        // Random runs toss fair coins, so they say nothing of liveness against an adversary's.
        let needs_other_coins =
            self.asked.scope.infinite_runs.has_adversarial_coins && required.class.is_liveness();
        if is_sampled && needs_other_coins {
            return self.inconclusive(Some(OpenReason::FairCoins));
        }

        let mut parts = Vec::new();
        if let Some(search) = search {
            let extent = search.extent(required);
            let bounds = bounds_of_search(self.asked, search);
            if bounds.is_empty() {
                parts.push(format!("{extent} within the bounds"));
            } else {
                let phrases = Vec::from_iter(bounds.iter().map(ToString::to_string));
                parts.push(format!("{extent} up to {}", phrases.join(", ")));
            }
        }
        if is_sampled {
            parts.push(format!("in {}", count(self.random_runs(required), "random run")));
        }

        // Beside a theorem for all sizes, the first line may name no group.
        let mut remark = parts.join(", and ");
        if self.evidence.iter().any(|evidence| evidence.theorem().is_some()) {
            let Group { n, f } = self.tested_group(required);
            remark += &format!(" with n = {n}, f = {f}");
        }
        (Status::Tested, remark)
    }

    /// Returns the first group whose runs have exercised a requirement.
    fn tested_group(&self, required: &Required) -> Group {
        let mut evidence = self.evidence.iter();
        let first =
            evidence.find(|found| found.finding(required.name).is_some_and(Finding::is_exercised));
        first.map_or(self.asked.group, |found| found.experiment.group)
    }

    /// Returns the status of a requirement that no engine has seen to hold.
    fn without_runs(&self, name: &str, statements: &[Statement<'e>]) -> (Status, String) {
        // A saturated search leaves open whatever is not monotone. That is worth saying only if no
        // other engine has looked at the requirement.
        for (evidence, finding) in statements {
            let is_only_of_method = evidence.is_saturated()
                || matches!(finding, Finding::Open(OpenReason::BeyondMethod));
            // That a prover has failed says nothing if no run can violate the requirement.
            let is_moot = matches!(finding, Finding::Open(OpenReason::Unproved))
                && self.is_vacuous_in_every_run(name);
            if let Finding::Open(reason) = finding
                && !is_moot
                && (!is_only_of_method || statements.len() == 1)
            {
                return self.inconclusive(Some(*reason));
            }
        }

        if statements.iter().any(|(_, finding)| matches!(finding, Finding::Vacuous)) {
            let remark = if self.asked.task.is_single_run() {
                "not exercised by this run"
            } else {
                "no run contained anything it applies to"
            };
            return (Status::NotExercised, remark.into());
        }
        self.inconclusive(None)
    }

    /// Returns true if a theorem would be the whole verdict only because the runs beside it have
    /// exercised too little. Other runs may well violate what it leaves out.
    pub(super) fn has_theorem_with_unchecked_rest(&self, judgments: &[Judgment]) -> bool {
        let is_unchecked = |judgment: &Judgment| {
            judgment.status == Status::NotExercised
                && !self.is_vacuous_in_every_run(judgment.required.name)
        };
        self.evidence.iter().any(|evidence| evidence.theorem().is_some())
            && judgments.iter().any(is_unchecked)
    }

    /// Returns true if a job that has covered the whole question has found a requirement vacuous.
    fn is_vacuous_in_every_run(&self, name: &str) -> bool {
        self.evidence.iter().any(|evidence| {
            let mut findings = evidence.findings.iter();
            matches!(evidence.finding(name), Some(Finding::Vacuous | Finding::Holds(_)))
                && findings.any(|(_, finding)| settles(self.asked, evidence, finding))
        })
    }

    /// Returns the status of a requirement that stays open. Without a `reason`, the work has ended
    /// too early.
    fn inconclusive(&self, reason: Option<OpenReason>) -> (Status, String) {
        let unfinished =
            if self.violations.is_empty() { OpenReason::Stopped } else { OpenReason::Preempted };
        let reason = reason.unwrap_or(unfinished);
        let status = if reason.is_untested() { Status::NotExercised } else { Status::Open };
        (status, reason.to_string())
    }

    /// Returns why no run of any engine could have violated a custom requirement, if that is so.
    fn vacuity(&self, required: &Required) -> Option<String> {
        // A theorem may have its coverage from the runs of another group.
        let of_runs = self.evidence.iter().filter(|evidence| evidence.theorem().is_none());
        let coverage = Vec::from_iter(of_runs.filter_map(|evidence| evidence.covered.as_ref()));
        if !required.is_own || coverage.is_empty() {
            return None;
        }
        Covered::from_iter(coverage).vacuity(self.asked, required.name)
    }

    /// Returns the number of random runs that have tested a requirement.
    fn random_runs(&self, required: &Required) -> u64 {
        // The liveness of a library is tested only in the runs whose faults end.
        let needs_recovery =
            self.asked.capabilities.has_opaque_states() && required.class.is_liveness();

        let mut runs = 0;
        for evidence in self.evidence {
            let statistics = &evidence.statistics;
            runs +=
                if needs_recovery { statistics.recoveries.iter().sum() } else { statistics.runs };
        }
        runs
    }
}
