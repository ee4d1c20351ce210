//! The stage that proves smaller cases of a design, before the long search of the design itself.
//!
//! A design may have a thousand states with two clients, and more than fit into memory with three.
//! Its author then learns more from a proof for two than from an unfinished search for three.
//!
//! Terms:
//!
//! - A *design* is a protocol with custom requirements (`has_own_problem`).
//! - A *smaller case* is the question with fewer processes, or without restarts. Its proof is only
//!   worth a note, and never makes the verdict "proved".
//! - A *variation* is the question with another group, model or parameter for which the protocol
//!   also claims to be correct. `has_variations` is true for a check that names no particular one.
//! - The *ledger* holds the results of a question's jobs so far. It is *clean* if nothing is
//!   violated and the user has not interrupted.

use quorate_kernel::Group;

use super::breadth_first::briefly;
use super::scheduler::Scheduler;
use crate::engine::NetworkRunner;
use crate::error::Result;
use crate::evidence::{Evidence, Finding};
use crate::experiment::Experiment;
use crate::judge::judge;
use crate::note::Note;
use crate::progress::{Progress, report};

/// Returns true if the question is about a design, and leaves room for a smaller case.
pub(super) fn exist(asked: &Experiment) -> bool {
    !cases(asked).is_empty()
}

/// Returns the smaller cases, the smallest first.
fn cases(asked: &Experiment) -> Vec<Experiment> {
    let descriptor = &asked.descriptor;
    if !(descriptor.has_own_problem && asked.has_variations && asked.capabilities.has_smaller_cases)
    {
        return Vec::new();
    }

    // A race needs two processes. One is enough only if it has those of a role to race with.
    let smallest = if asked.group.n > 2 || descriptor.roles.is_empty() { 2 } else { 1 };
    let mut questions = Vec::new();
    for n in smallest..asked.group.n {
        let group = Group { n, f: asked.group.f.min(n - 1) };
        if (descriptor.bound.admits)(group) {
            questions.push(asked.question.clone().group(group));
        }
    }

    if asked.has_restarts() {
        let smallest_group = questions.first().cloned();
        let without_restarts = smallest_group.unwrap_or(asked.question.clone()).max_restarts(0);
        questions.insert(0, without_restarts);
    }

    let experiments = questions.into_iter().filter_map(|question| asked.try_with(question));
    let is_searchable = |case: &Experiment| {
        NetworkRunner::new(case).is_ok_and(|runner| runner.check_searchable().is_ok())
    };
    experiments.filter(is_searchable).collect()
}

/// Searches the smaller cases briefly, until one is too large. Each proof is reported at once, and
/// the last one becomes a note.
pub(super) fn prove(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    report(&Progress::SmallerCases { are_over: false });

    let mut largest_proved = None;
    for case in cases(asked) {
        let ledger = scheduler.ask("smaller case", &case, briefly)?;
        let question = Box::new(case.question.bare());

        // A design that names its size need not work with any other. For example, its invariant may
        // speak of the third process.
        if let Some((required, found)) = ledger.first_violation() {
            if asked.descriptor.size.is_none() && case.group != asked.group {
                let findings = vec![(required, Finding::Violated(found))];
                let notes = vec![Note::Variation(ledger.violated_question())];
                let evidence = Evidence::new(&case);
                scheduler.accept(Evidence { findings, notes, is_variation: true, ..evidence });
            }
            break;
        }

        let Some(claim) = judge(&case, &ledger.evidence)?.proved_claim() else { break };
        scheduler.report_line(format!("for a smaller case, {claim}"));
        largest_proved = Some(Note::SmallerCaseProved { claim, question });
    }

    if let Some(note) = largest_proved {
        scheduler.accept(Evidence::of_note(asked, note));
    }
    report(&Progress::SmallerCases { are_over: true });
    Ok(())
}
