//! Decides whether a search without a counterexample is a proof for the question that was asked.
//!
//! An engine says that a requirement holds in some *covered* scope. Its gaps are the respects in
//! which that scope lacks runs of the asked one. There are three cases:
//!
//! - The search *settles* the requirement if it leaves no gap, or if the question asks for a
//!   bounded search and the only gaps are the defaults of the bounds that it leaves out.
//! - It is a proof *within bounds* if each gap is a choice that the plan was free to make. The plan
//!   goes on to look for counterexamples beyond those bounds.
//! - With any other gap it proves nothing.
//!
//! In the first two cases the verdict lists every gap, so nothing is claimed beyond the covered
//! scope.
//!
//! Terms:
//!
//! - The *plan* of a check chooses the jobs of the engines. The *judge* checks their results
//!   against the question, so a poor choice cannot make a verdict wrong.
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - A question is *bounded* (`is_bounded`) if it gives a bound, or asks for something that only a
//!   search within bounds can do. Otherwise it is about every run.
//! - A limit is *named* if it is given, as a number or as `any`. The runs are *endless*
//!   (`names_endless_runs`) if `any` is named for the timeouts, or for the restarts without a
//!   number of crashes.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - A protocol has *custom* requirements (`has_own_problem`) if it solves none of the catalogue's
//!   *standard* problems, such as consensus.
//! - A requirement is *claimed* if the protocol says that it holds in some model, and *promised* if
//!   it says so for the model of the question.
//! - A *mutant* is a protocol with a planted bug.
//! - A bound *cuts off* a run if it keeps the search from a step that is possible.

use quorate_kernel::Faults;
use quorate_kernel::any::is_no_panic;

use crate::evidence::{Evidence, Finding, OpenReason};
use crate::experiment::{Experiment, Required};
use crate::question::Max;
use crate::scope::{Gap, Limit, Scope};
use crate::task::Task;

/// Returns true if evidence is about the code and the group that were asked.
pub(super) fn is_same_subject(asked: &Experiment, evidence: &Evidence) -> bool {
    let given = &evidence.experiment;
    // Each group belongs to a question about all sizes. The scope of a proof says which it covers.
    let is_same_size = asked.task == Task::AllSizes || given.group == asked.group;
    is_same_size
        && given.descriptor.name == asked.descriptor.name
        && given.mutation() == asked.mutation()
}

/// Returns true if a finding proves its requirement, and leaves nothing for the plan to search.
pub(super) fn settles(asked: &Experiment, evidence: &Evidence, finding: &Finding) -> bool {
    let Some(covered) = finding.covered_scope() else { return false };
    is_same_subject(asked, evidence)
        && has_asked_last_round(asked, evidence)
        && covered.covers(&sufficient_scope(asked, evidence))
}

/// Returns the smallest scope whose proof answers the question. For a bounded question,
/// `with_least_defaults` gives the limits that it leaves out the smallest bounds that a check may
/// choose.
fn sufficient_scope(asked: &Experiment, evidence: &Evidence) -> Scope {
    if let Some(sizes) = asked.sizes {
        // Who asks for the weakest bound leaves the sizes to the prover.
        let found = evidence.theorem().filter(|_| asked.question.search.weakest_bound);
        let mut sufficient = asked.scope.clone();
        sufficient.start.sizes = Some(found.map_or(sizes, |theorem| theorem.sizes));
        return sufficient;
    }
    if !asked.is_bounded() {
        return asked.scope.clone();
    }
    let mut sufficient = asked.scope.with_least_defaults();

    // A process may open a ballot at each timeout and at each boot. So a bound on either also
    // bounds the ballots, unless the proof itself is one for all ballots.
    if asked.task == Task::AllBallots {
        sufficient.limits.set(Limit::Timeouts, Max::Any);
        if !evidence.is_of_all_ballots() && asked.has_restarts() {
            sufficient.limits.set(Limit::Crashes, Max::Any);
            sufficient.limits.set(Limit::Restarts, Max::Any);
        }
    }
    sufficient
}

/// Returns false if the search has had a last round of the plan's choice.
///
/// A protocol is told its last round, and may stop by itself before it reaches that bound. So even
/// if no run was cut off, runs without a last round are still worth sampling. The exception is a
/// question with endless runs that names no last round, for which the plan must choose one.
fn has_asked_last_round(asked: &Experiment, evidence: &Evidence) -> bool {
    let limits = &asked.scope.limits;
    // Beside endless restarts or timeouts, a last round is the default of a bounded search.
    let has_default = limits.named(Limit::Rounds).is_none() && limits.names_endless_runs();
    has_default
        || evidence.is_of_all_ballots()
        || evidence.experiment.scope.limits.count(Limit::Rounds) == limits.count(Limit::Rounds)
}

/// Returns true if a finding proves its requirement within bounds that the plan has chosen, where
/// the question gives none. The first line of the verdict then says so.
pub(super) fn proves_within_bounds(
    asked: &Experiment,
    evidence: &Evidence,
    required: &Required,
    finding: &Finding,
) -> bool {
    let Some(covered) = finding.covered_scope() else { return false };

    // A counterexample is expected for a planted bug, and for a requirement that the protocol does
    // not promise. If none was found, the bounds were too small, and "proved" would mislead.
    if asked.mutant.is_some() || !required.promised {
        return false;
    }

    // A theorem has no bounds, but may need the settings that the protocol declares for a proof.
    if evidence.theorem().is_some() {
        let gaps = covered.gaps(&sufficient_scope(asked, evidence));
        let is_setting = |gap: &Gap| matches!(gap, Gap::Setting(..));
        return is_same_subject(asked, evidence)
            && gaps.iter().all(|gap| is_setting(gap) && is_left_to_the_plan(asked, gap));
    }

    let may_have_bounds = match asked.task {
        Task::AllSizes => false,
        Task::AllBallots => evidence.ballots().is_some(),
        _ => !asked.is_bounded() && is_meant_as_proof(asked, evidence, covered),
    };
    may_have_bounds
        && is_same_subject(asked, evidence)
        && covered.gaps(&asked.scope).iter().all(|gap| is_left_to_the_plan(asked, gap))
}

/// Returns true if the question asks for a proof of this requirement for all sizes or all ballots,
/// so that runs without a violation are no answer.
///
/// A protocol promises many requirements that no such proof covers, such as progress. Those are
/// tested, unless the user has named them, or has written them as safety of the protocol.
pub(crate) fn needs_proof<'e>(
    asked: &Experiment,
    evidence: impl IntoIterator<Item = &'e Evidence>,
    required: &Required,
) -> bool {
    if !matches!(asked.task, Task::AllSizes | Task::AllBallots) {
        return false;
    }
    if !asked.question.subject.require.is_empty() {
        return true;
    }

    let proves_something = |found: &Evidence| {
        let mut findings = found.findings.iter();
        findings.any(|(required, finding)| !is_no_panic(required.name) && finding.holds())
    };
    let mut proofs = Vec::from_iter(evidence);
    let is_of_ballots =
        |found: &Evidence| asked.task == Task::AllBallots && found.ballots().is_some();
    proofs.retain(|found| is_of_ballots(found) || found.theorem().is_some());
    let is_of_quorums =
        |found: &&Evidence| found.theorem().is_some_and(|theorem| theorem.is_of_quorums);
    if proofs.iter().any(is_of_quorums) {
        return true;
    }

    let is_covered = proofs.iter().any(|found| match found.finding(required.name) {
        None | Some(Finding::Vacuous | Finding::Open(OpenReason::BeyondMethod)) => false,
        Some(_) => true,
    });
    let is_own_safety = required.is_own && !required.class.is_progress();
    is_covered || is_own_safety || !proofs.into_iter().any(proves_something)
}

/// Returns false for a search whose bounds are so narrow that it can only find bugs. A saturated
/// search always qualifies, because the plan gives it the bounds of a proof, and not those of a
/// first search for bugs. This only decides whether to say "proved within bounds": the caller still
/// checks each gap.
fn is_meant_as_proof(asked: &Experiment, evidence: &Evidence, covered: &Scope) -> bool {
    // The plan gives a search with clocks at least one of each fault, or keeps it as no proof.
    if evidence.is_saturated() || asked.clocks().is_some() {
        return true;
    }

    // For the problems of the catalogue, a breadth-first search has only the few runs that the
    // protocol declares. With custom requirements it is the only proof there is, but a search in
    // which no timer may fire has not seen the protocol recover from anything.
    let forbids_timeouts = covered.limits.count(Limit::Timeouts) == Some(0);
    asked.descriptor.has_own_problem
        && evidence
            .search_findings()
            .is_some_and(|found| !(forbids_timeouts && found.cut_off.timers))
}

/// Returns true if the question leaves this dimension open, so that the plan may narrow it down.
fn is_left_to_the_plan(asked: &Experiment, gap: &Gap) -> bool {
    match gap {
        // Counting losses also rules out duplicates, which is another model.
        Gap::Limit(Limit::Losses, _) => false,
        Gap::Limit(limit, _) => asked.scope.limits.named(*limit).is_none(),
        Gap::Inputs(_) => asked.inputs.is_none(),
        Gap::Traitor(_) => asked.faults == Faults::Byzantine && asked.traitors.is_empty(),
        Gap::Setting(key, _) => !asked.question.subject.set.contains_key(key),
        Gap::Other(_) => false,
    }
}
