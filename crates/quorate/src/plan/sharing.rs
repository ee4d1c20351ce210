//! How a check uses a checkpoint file and further hosts (decision 0075).
//!
//! Both are resources, so the check keeps its scope and all of its stages. They apply to one job,
//! the *shared search*, which is the breadth-first search that has no limit on its work. The other
//! jobs are short. Each host does them alone, and a resumed check does them again.
//!
//! Terms:
//!
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A question is *bounded* (`is_bounded`) if it gives a bound, or asks for something that only a
//!   search within bounds can do. Otherwise it is about every run.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - A check is *stopped* if a resource has run out, or the user has interrupted it.

use quorate_checker::StopReason;

use super::ledger::Ledger;
use super::scheduler::Scheduler;
use crate::engine::{Engine, NetworkRunner, Search};
use crate::error::{Result, refuse};
use crate::evidence::Saving;
use crate::experiment::Experiment;
use crate::judge::Verdict;
use crate::note::Note;
use crate::question::resources::Sharing;
use crate::question::{Bytes, Question};
use crate::task::Task;

/// Refuses a checkpoint or hosts that the check could not use, before any work is done.
pub(super) fn check(asked: &Experiment) -> Result<()> {
    let Some(sharing) = &asked.resources.sharing else { return Ok(()) };
    // The other tasks and the search in rounds refuse in their own words.
    if asked.task != Task::Check || asked.network.is_none() {
        return Ok(());
    }

    // Without bounds, the stages before the shared search grow with the budget, so the hosts would
    // not reach that search at the same time.
    if sharing.hosts.is_some() && !asked.is_bounded() {
        refuse!("hosts" => "several hosts can share only a bounded search, and this check has no \
            bound: give a bound, for example `max-timeouts = 2`, or leave out `hosts`");
    }
    NetworkRunner::new(asked)?.check_sharable(sharing)
}

/// Begins the shared search if the check was stopped before it came to that search. The search
/// stops at once for the same reason and saves itself, so the user can always resume.
pub(super) fn save_if_stopped(
    scheduler: &mut Scheduler,
    searched: Option<&Experiment>,
) -> Result<()> {
    let ledger = &scheduler.ledger;
    let has_checkpoint =
        ledger.asked.resources.sharing.as_ref().is_some_and(|sharing| sharing.checkpoint.is_some());
    let is_unsaved = ledger.is_stopped() && ledger.saving.is_none();
    if !has_checkpoint || !is_unsaved || ledger.violation().is_some() {
        return Ok(());
    }

    let Some(searched) = searched else { return Ok(()) };
    let search = Search { is_shared: true, ..Search::OPTIONAL };
    let evidence = scheduler.execute("last search", searched, Engine::Search(search), None)?;
    scheduler.accept(evidence);
    Ok(())
}

/// Says whether the check was resumed, and whether it was saved.
pub(super) fn notes(ledger: &Ledger, verdict: &Verdict) -> Vec<Note> {
    let mut notes = Vec::new();
    let Some(sharing) = &ledger.asked.resources.sharing else { return notes };

    if let Some(path) = &sharing.resume
        && ledger.saving.is_some()
    {
        let note = if ledger.is_redone { Note::Redone } else { Note::Resumed };
        notes.push(note(path.clone()));
    }

    let Some(path) = sharing.checkpoint.clone() else { return notes };
    notes.push(match ledger.saving {
        Some(Saving::Written(reason)) => {
            Note::Saved(path, Box::new(continuation(&ledger.asked, sharing, reason)))
        }
        Some(Saving::Failed(kind)) => Note::SaveFailed(path, kind),
        Some(Saving::BetweenCheckpoints) => {
            Note::Unsaved(path, "was stopped between two checkpoints")
        }
        Some(Saving::StoppedInCycles) => {
            Note::Unsaved(path, "was stopped while it looked for infinite runs")
        }
        _ if verdict.violation().is_some() => Note::Unsaved(path, "found a violation"),
        None if verdict.cut_short.is_some() => Note::Unsaved(path, "had only short jobs"),
        _ => Note::Unsaved(path, "came to its end"),
    });
    notes
}

/// Returns the question that continues a saved search. It has the same scope, no limit on time, and
/// twice the memory if that was the `reason` to stop.
fn continuation(asked: &Experiment, sharing: &Sharing, reason: Option<StopReason>) -> Question {
    let mut question = asked.explicit();
    question.files.checkpoint.clone_from(&sharing.checkpoint);
    question.files.hosts.clone_from(&sharing.hosts);

    question.budget.memory = asked.question.budget.memory;
    if reason == Some(StopReason::Memory) {
        question.budget.memory = Some(Bytes(asked.resources.memory_bytes.saturating_mul(2)));
    }
    question
}
