//! Turns evidence into a verdict. Nothing else can say "proved" or "violated".
//!
//! The judge does not trust the plan. It checks that each counterexample is a run of the scope that
//! was asked (`admission.rs`), and that each proof covers that scope (`proofs.rs`). From those it
//! judges each requirement (`grounds.rs`), and the verdict is the weakest of their outcomes.
//!
//! Terms:
//!
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - A *scope* is a set of runs. The question has the *asked* one, and a search reports the one
//!   that it has *covered*. A *gap* is a respect in which that lacks asked runs.
//! - A search *settles* a requirement if it proves it for all that the question asks. A proof
//!   *within bounds* has bounds that the plan has chosen.
//! - A *variation* is the question with another group, model or parameter for which the protocol
//!   also claims to be correct. Its counterexample counts, and its proof does not. `has_variations`
//!   is true for a check that names no particular system, and so tries them.
//! - A requirement is *claimed* if the protocol says that it holds in some model, and *promised* if
//!   it says so for the model of the question.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - A *custom* requirement (`is_own`) was written for this protocol, and is not one of a standard
//!   problem such as consensus.
//! - A *library* is outside code behind an adapter. Its states are *opaque* (`has_opaque_states`):
//!   the engines know only their names, and each new step is slow.
//! - *Progress* is liveness or the absence of deadlock. Any other requirement is *safety*, which a
//!   finite prefix of a run can violate.
//! - `no-panic` is the requirement that no handler of the protocol fails.
//! - A *probe* is a few random runs, whose counterexample is not minimised.
//! - A run is *given up* if it was still busy when the time to recover had passed, which a user's
//!   protocol may have declared too short.

mod admission;
mod grounds;
mod proofs;
mod verdict;

use std::sync::Arc;

use quorate_kernel::any::is_no_panic;
use quorate_trace::Outcome;

use self::admission::admit;
pub(crate) use self::admission::{exceeds_limits, is_in_scope, needs_asynchrony};
use self::grounds::Grounds;
pub(crate) use self::grounds::Violation;
pub(crate) use self::proofs::needs_proof;
use self::proofs::{is_same_subject, settles};
pub use self::verdict::Verdict;
use crate::error::Result;
use crate::evidence::{Evidence, Source, Stop};
use crate::experiment::{Experiment, Required, Selection, Unclaimed};
use crate::status::Status;
use crate::task::Task;
use crate::verdict::{Extent, Judgment, Proof, Report, Statistics};

/// The outcomes from the weakest to the strongest.
const WEAKEST_FIRST: [Outcome; 6] = [
    Outcome::Violated,
    Outcome::Inconclusive,
    Outcome::NotTested,
    Outcome::NoViolation,
    Outcome::Proved,
    Outcome::Holds,
];

/// Returns the verdict that the evidence earns for a question.
///
/// # Errors
/// If a run is not one of the model that was asked. Then a script or an engine is wrong.
pub(crate) fn judge(asked: &Experiment, evidence: &[Evidence]) -> Result<Verdict> {
    let violations = violations(asked, evidence);
    for violation in &violations {
        admit(asked, violation.required, violation.counterexample)?;
    }
    let shown = violations.first();

    // If the counterexample is one of a variation, all that is said beside it is about that
    // variation too, because the verdict names only one group and one model.
    let variation = shown
        .map(|violation| violation.evidence)
        .filter(|found| found.is_variation || found.experiment.group != asked.group);
    let subject = variation.map_or(asked, |found| &found.experiment);
    let relevant = Vec::from_iter(evidence.iter().filter(|found| is_same_subject(subject, found)));

    let (required, left_out) = judged_requirements(subject, &relevant, &violations)?;
    let grounds = Grounds { asked: subject, evidence: &relevant, violations: &violations };
    let mut judgments = Vec::from_iter(required.iter().map(|required| grounds.judgment(required)));
    withdraw_ambiguous(asked, &mut judgments);

    // If something that the protocol says can happen does not, a proof may be vacuous.
    let may_be_vacuous = evidence.iter().any(|found| found.misses_reachable_state);
    let outcome = if may_be_vacuous && shown.is_none() {
        Outcome::Inconclusive
    } else {
        match weakest_outcome(asked, &judgments) {
            Outcome::NoViolation if relevant.iter().any(|found| found.lacks_test()) => {
                Outcome::NotTested
            }
            Outcome::Proved if grounds.has_theorem_with_unchecked_rest(&judgments) => {
                Outcome::NotTested
            }
            weakest => weakest,
        }
    };

    let proofs = grounds.proofs(&judgments);
    let bounded_proof = first_bounded_proof(subject, &proofs);
    let mut report = Report {
        asked: asked.clone(),
        outcome,
        requirements: judgments,
        shown: None,
        is_of_variation: variation.is_some_and(|found| found.is_variation),
        run: relevant.iter().find_map(|found| found.example.clone()),
        cut_short: None,
        bounds: asked.question.bounds.clone(),
        proof: None,
        extent: Extent::default(),
        statistics: Statistics::default(),
        notes: Vec::new(),
        jobs: Vec::new(),
    };
    if let Some(violation) = shown {
        report.shown = required.iter().position(|judged| judged.name == violation.required.name);
        report.run = Some(Arc::clone(&violation.counterexample.run));
    } else {
        // A search that has run out of work does not matter once another job has done that work.
        let is_finished = required.iter().all(|judged| is_settled(asked, evidence, judged.name));
        report.cut_short = cut_short(evidence).filter(|stop| *stop != Stop::States || !is_finished);
        report.proof = bounded_proof.map(|proof| proof.evidence.experiment.clone());
    }

    // Whether a run keeps to the assumptions of the protocol depends on its script too.
    for index in 0..report.requirements.len() {
        let Judgment { required, status, .. } = report.requirements[index];
        let is_excused = !report.is_promised(&required) && !required.asks_if_reachable;
        if status == Status::Violated && is_excused {
            report.requirements[index].set_status(asked, Status::OutsideAssumption);
        }
    }

    // Of all searches, the verdict describes the one that its first line rests on.
    let last_search = relevant.iter().copied().rfind(|found| found.statistics.search.is_some());
    let mut searches = bounded_proof.into_iter().chain(&proofs).map(|proof| proof.evidence);
    let search = searches.find(|found| found.theorem().is_none()).or(last_search);
    report.annotate(evidence, shown.map(|violation| violation.evidence).or(search), left_out);
    report.extent = Extent::new(&report, subject, &proofs, search, &relevant);
    report.note_theorem(&proofs, evidence);
    Ok(Verdict(report))
}

/// Returns the violations that answer the question. The one that is to be shown comes first.
pub(crate) fn violations<'e>(asked: &Experiment, evidence: &'e [Evidence]) -> Vec<Violation<'e>> {
    let mut violations = Vec::new();
    for found in evidence {
        for (required, counterexample) in found.counterexamples() {
            // A random run that was given up only suggests a violation of liveness, because it may
            // have needed more time. So a proof for the same question overrules it.
            let is_overruled = counterexample.run.is_given_up
                && required.class.is_liveness()
                && !found.is_variation
                && is_settled(asked, evidence, required.name);
            if !is_overruled && !needs_asynchrony(asked, counterexample) {
                violations.push(Violation { evidence: found, required, counterexample });
            }
        }
    }

    // A broken promise matters most. Among equals, a short run is easier to read than one of a
    // probe or of a saturated search, and a panic is the likely cause of any other violation.
    violations.sort_by_key(|violation| {
        (
            violation.required.rank(),
            matches!(violation.counterexample.source, Source::Probe),
            matches!(violation.counterexample.source, Source::Saturated(_)),
            !is_no_panic(violation.required.name),
        )
    });
    violations
}

/// Returns true if some search has proved a requirement, and left nothing for the plan to search.
pub(crate) fn is_settled(asked: &Experiment, evidence: &[Evidence], name: &str) -> bool {
    evidence
        .iter()
        .any(|found| found.finding(name).is_some_and(|finding| settles(asked, found, finding)))
}

/// Returns true if every run of the question is covered, and not only those within chosen bounds.
/// Those runs may have left a requirement untested. A verdict that cannot be made counts as no
/// proof here. The final verdict reports the error.
pub(crate) fn is_proved(asked: &Experiment, evidence: &[Evidence]) -> bool {
    let Ok(verdict) = judge(asked, evidence) else { return false };
    let are_settled =
        |outcome| verdict.names(outcome).iter().all(|name| is_settled(asked, evidence, name));

    match verdict.outcome {
        Outcome::Proved => are_settled(Outcome::Proved),
        Outcome::NotTested => are_settled(Outcome::Proved) && are_settled(Outcome::NotTested),
        _ => false,
    }
}

/// Returns true if every run of the question is covered, but a condition stays open because it may
/// be misread. No further run could settle it.
pub(crate) fn is_only_ambiguous(asked: &Experiment, evidence: &[Evidence]) -> bool {
    if !asked.conditions.iter().any(|condition| is_ambiguous(asked, condition.name)) {
        return false;
    }
    let Ok(verdict) = judge(asked, evidence) else { return false };
    verdict.requirements.iter().all(|judgment| is_settled(asked, evidence, judgment.required.name))
}

/// Returns the proof of each requirement that a clean verdict calls proved.
pub(crate) fn proofs<'e>(verdict: &Verdict, evidence: &'e [Evidence]) -> Vec<Proof<'e>> {
    let asked = &verdict.asked;
    let relevant = Vec::from_iter(evidence.iter().filter(|found| is_same_subject(asked, found)));
    Grounds { asked, evidence: &relevant, violations: &[] }.proofs(&verdict.requirements)
}

/// Returns a proof that the first line leads with, even if other requirements are only sampled.
///
/// That is a saturated search or a theorem, which can prove only some of the requirements, or a
/// proof within bounds. That no handler fails is not enough to lead with, nor is what remains of a
/// theorem that has failed.
fn first_bounded_proof<'p, 'e>(
    asked: &Experiment,
    proofs: &'p [Proof<'e>],
) -> Option<&'p Proof<'e>> {
    let leading = proofs.iter().filter(|Proof { required, evidence, .. }| {
        !is_no_panic(required.name)
            && (evidence.is_saturated()
                || evidence.theorem().is_some_and(|theorem| theorem.proved.is_some())
                || !is_settled(asked, std::slice::from_ref(evidence), required.name))
    });
    // The verdict describes the proof with bounds, if there is one.
    leading.min_by_key(|proof| proof.evidence.theorem().is_some())
}

/// Returns the requirements that a verdict judges, and the names of the claimed ones that it leaves
/// out.
fn judged_requirements(
    subject: &Experiment,
    relevant: &[&Evidence],
    violations: &[Violation<'_>],
) -> Result<(Vec<Required>, Vec<&'static str>)> {
    let Selection { required: mut judged, mut left_out, .. } = subject.requirements()?;

    // A job may look at requirements that nobody claims. Those count only if it has decided them,
    // or if they are about quorums, which no other job knows.
    let mut further = Vec::from_iter(violations.iter().map(|violation| *violation.required));
    for evidence in relevant {
        let has_unclaimed = evidence.experiment.unclaimed == Unclaimed::All;
        for (required, finding) in &evidence.findings {
            let is_theorem = evidence.theorem().is_some() && finding.holds();
            let is_decided = has_unclaimed && !finding.is_open();
            if is_theorem || is_decided || Required::is_on_quorums(required.name) {
                further.push(*required);
            }
        }
    }

    for required in further {
        if judged.iter().all(|known: &Required| known.name != required.name) {
            judged.push(required);
        }
        left_out.retain(|name| *name != required.name);
    }
    Ok((judged, left_out))
}

/// Returns true for a condition such as `never x = 1` if some run has shown that it can be read in
/// two ways, or if it has an operand that its field cannot have.
fn is_ambiguous(asked: &Experiment, name: &str) -> bool {
    asked.conditions.iter().any(|condition| {
        condition.name == name
            && (condition.ambiguous.get().is_some()
                || condition.impossible_operand(asked).is_some())
    })
}

/// Makes an ambiguous condition inconclusive, because it may hold only in the reading that the user
/// did not mean.
fn withdraw_ambiguous(asked: &Experiment, judgments: &mut [Judgment]) {
    for judgment in judgments {
        if is_ambiguous(asked, judgment.required.name) && judgment.outcome != Outcome::Violated {
            judgment.set_status(asked, Status::Open);
            judgment.remark = "it may not mean what you intend".into();
        }
    }
}

/// Returns why the plan was not carried out whole.
fn cut_short(evidence: &[Evidence]) -> Option<Stop> {
    for found in evidence {
        if let Some(spent @ Stop::Engine(_)) = found.stopped {
            return Some(spent);
        }
    }
    // That a search has used up its share of the work counts only if no later one has followed.
    evidence.iter().rfind(|found| found.network_search().is_some())?.stopped
}

/// Returns the weakest outcome of the requirements that count.
fn weakest_outcome(asked: &Experiment, judgments: &[Judgment]) -> Outcome {
    for outcome in WEAKEST_FIRST {
        let mut with_outcome = judgments.iter().filter(|judgment| judgment.outcome == outcome);
        if with_outcome.any(|judgment| counts_for_verdict(asked, judgment, judgments)) {
            return outcome;
        }
    }

    // A single run may exercise nothing. Unless something was named, it is the answer all the same.
    let is_unexercised = |judgment: &Judgment| judgment.status == Status::NotExercised;
    let is_named = !asked.question.subject.require.is_empty();
    if asked.task == Task::Run && !is_named && judgments.iter().any(is_unexercised) {
        return Outcome::Holds;
    }

    // Nothing counts, so nothing has been shown.
    if judgments.iter().any(|judgment| judgment.outcome == Outcome::NotTested) {
        Outcome::NotTested
    } else {
        Outcome::Inconclusive
    }
}

/// Returns false if the outcome of a requirement is no reason to give the whole verdict that
/// outcome.
fn counts_for_verdict(asked: &Experiment, judgment: &Judgment, all: &[Judgment]) -> bool {
    let required = &judgment.required;
    let is_library = asked.capabilities.has_opaque_states();
    // The absence of panics does not make up for requirements that were not tested.
    let says_something = !is_no_panic(required.name) || all.len() == 1;

    match judgment.outcome {
        // A standard problem has many requirements, and a protocol need not give each something to
        // judge. Nor need a single run. But a check must test what the user has named or written.
        Outcome::NotTested => {
            let is_named = !asked.question.subject.require.is_empty();
            asked.task != Task::Run && (is_named || required.is_own && !is_library)
        }
        // A single run has ended before liveness was due. That is fine if nobody has promised it,
        // or if the run was asked to stay undecided.
        Outcome::Inconclusive if judgment.witness.is_some() => {
            required.promised && !matches!(asked.task, Task::Bivalence(_))
        }
        Outcome::Proved | Outcome::Holds => says_something,
        // A library is usually only sampled, so this is its best outcome, with the same exception.
        Outcome::NoViolation if is_library => says_something,
        // Panics that are only tested weaken a proof of the rest, but are no test of it.
        Outcome::NoViolation => {
            let is_tested = |other: &Judgment| {
                !is_no_panic(other.required.name) && other.outcome != Outcome::NotTested
            };
            says_something || all.iter().any(is_tested)
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests;
