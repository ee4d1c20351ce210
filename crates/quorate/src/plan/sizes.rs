//! The stages for a question about all sizes, which differs from a plain check only in its scope.
//!
//! A *size* is a number n of processes with a number f of faults. The theorem comes first. If it
//! fails, the sizes without a proof are checked one by one. Otherwise the usual group gets all that
//! a plain check would give it, beginning with that theorem.

use quorate_kernel::Group;

use super::Stages;
use super::scheduler::Scheduler;
use super::theorem::{self, work_of_prover};
use crate::engine::Engine;
use crate::error::{Result, refuse};
use crate::evidence::Evidence;
use crate::experiment::Experiment;
use crate::note::Note;
use crate::question::{Files, Question};

/// The keys that mean the same in every group.
const GENERAL_KEYS: [&str; 18] = [
    "n",
    "f",
    "values",
    "set",
    "mutant",
    "require",
    "seed",
    "faults",
    "timing",
    "links",
    "fifo",
    "reorder",
    "no-duplicates",
    "crash-stop",
    "queue-self-messages",
    "optional-requests",
    "all-sizes",
    "weakest-bound",
];

/// Answers a question about all sizes. `answer` is the plan of any question, and `check_group` has
/// the stages that follow the theorem in a plain check.
pub(super) fn check(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    answer: Stages,
    check_group: Stages,
) -> Result<()> {
    refuse_other_keys(asked)?;
    let (as_given, asked) = (asked, &theorem::with_settings_of_proof(asked)?);
    let mut theorem =
        scheduler.attempt("theorem", asked, Engine::Theorem, work_of_prover(asked))?;
    let Some(summary) = theorem.theorem().cloned() else { return Ok(()) };

    let has_failed = !theorem.unproved().is_empty();
    if has_failed && !summary.is_refused {
        let reasons =
            theorem.notes.iter().filter(|note| matches!(note, Note::NoProofOfSizes { .. }));
        scheduler.report_notes(reasons);
    }
    if !summary.is_refused && summary.threshold.is_none() {
        examine_sizes(scheduler, asked, &mut theorem, answer)?;
    }

    // A theorem about quorums alone says nothing that a run could contradict.
    let usual = usual_check(asked, &theorem)?;
    let Some(usual) = usual.filter(|_| !summary.is_of_quorums && !theorem.is_violated()) else {
        scheduler.accept(theorem);
        return Ok(());
    };

    // The user must not wait for a search to learn that there is no proof. So without one, only a
    // bug that shows at once is followed up.
    let first = theorem::first_runs(scheduler, &usual)?;
    if has_failed {
        scheduler.accept(theorem);
        if first.is_violated() {
            let ledger = scheduler.ask("usual size", &usual, check_group)?;
            scheduler.adopt(ledger.evidence);
        }
        return Ok(());
    }

    // What the theorem leaves open is checked with the settings of the question.
    let of_rest = usual_check(as_given, &theorem)?.unwrap_or_else(|| usual.clone());
    theorem::accept_with_runs(scheduler, &usual, theorem, first)?;
    let known = scheduler.ledger.evidence.clone();
    let known_count = known.len();
    let ledger = scheduler.ask("usual size", &of_rest, |scheduler, usual| {
        scheduler.adopt(known);
        check_group(scheduler, usual)
    })?;
    scheduler.adopt(ledger.evidence.into_iter().skip(known_count));
    Ok(())
}

/// Refuses an option that is about one group, or about a search.
fn refuse_other_keys(asked: &Experiment) -> Result<()> {
    if asked.resources.sharing.as_ref().is_some_and(|sharing| sharing.hosts.is_some()) {
        refuse!("hosts" => "a proof for all sizes is made on one host: leave out `hosts`");
    }

    let allowed = [&GENERAL_KEYS[..], &asked.keys_with_default_values()].concat();
    if let Some(key) = asked.question.key_other_than(&allowed) {
        refuse!(key => "a proof for all sizes covers every input and every fault of the \
            protocol's model: leave out `{key}`");
    }
    Ok(())
}

/// Looks for runs at the sizes that a theorem leaves out.
#[cfg(feature = "all-sizes")]
fn examine_sizes(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    theorem: &mut Evidence,
    answer: Stages,
) -> Result<()> {
    super::unproved_sizes::examine(scheduler, asked, theorem, answer)
}

#[cfg(not(feature = "all-sizes"))]
fn examine_sizes(_: &mut Scheduler, _: &Experiment, _: &mut Evidence, _: Stages) -> Result<()> {
    unreachable!("without the provers, there is no theorem")
}

/// Returns the plain check of a small group that a theorem is about, with a proved formula for an
/// open threshold. Returns `None` if no run of any group could judge what is asked.
fn usual_check(asked: &Experiment, theorem: &Evidence) -> Result<Option<Experiment>> {
    let summary = theorem.theorem().expect("the caller has an attempt at a theorem");
    let mut question = Question { files: Files::default(), ..asked.question.clone() };
    question.search.all_sizes = false;
    question.search.weakest_bound = false;

    let named = &mut question.subject.require;
    if !named.is_empty() {
        named.retain(|name| !asked.is_on_quorums(name));
        if named.is_empty() {
            return Ok(None);
        }
    }
    if let Some((key, formulas)) = &summary.threshold {
        let Some(formula) = formulas.first() else { return Ok(None) };
        question = question.set(key, formula);
    }

    // The weakest bound that can be proved may leave out the usual group, or its neighbours, which
    // a check tries unless it names a group.
    let Group { n, f } = asked.group;
    if asked.question.search.weakest_bound || !summary.sizes.contains(n, f) {
        let Some(n) = (n..n.saturating_mul(16)).find(|n| summary.sizes.contains(*n, f)) else {
            return Ok(None);
        };
        question = question.group(Group { n, f });
    }
    asked.with(question).map(Some)
}
