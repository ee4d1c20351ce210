//! Makes room in the model of a run for an event that a student has added.

use quorate::script::{Event, Strategy};
use quorate::{Catalogue, Question, Result};

use crate::scene::Recorded;

/// Makes the run of a question whose last event is new. If the model has no room for that event, f
/// is raised by one. If that does not help either, the event replaces the other faults.
///
/// # Errors
/// If none of these questions has a run. The error is that of the question as it was given.
pub(super) fn run_with_room(catalogue: &Catalogue, given: &Question) -> Result<Recorded> {
    Recorded::new(catalogue, given).or_else(|error| {
        let (n, f) = (given.group.n.unwrap_or(u16::MAX), given.group.f.unwrap_or(0));
        // Without a kind of faults, a question has the kind that its script needs.
        let with_f = |f: u16| {
            let mut question = given.clone();
            (question.group.f, question.model.faults) = (Some(f), None);
            question
        };
        let mut alone = with_f(f.max(1));
        let added = alone.script.events.pop();
        alone.script.events.retain(|event| !is_fault_of_a_process(event));
        alone.script.events.extend(added);
        let raised = (f.saturating_add(1) < n).then(|| with_f(f + 1));
        let mut candidates = [with_f(f)].into_iter().chain(raised).chain([alone]);
        candidates.find_map(|question| Recorded::new(catalogue, &question).ok()).ok_or(error)
    })
}

/// Gives each traitor that would search for its worst lies a fixed strategy. The model allows the
/// same events then, and a menu need not wait for one search for each of its entries.
pub(super) fn without_search(mut question: Question) -> Question {
    for event in &mut question.script.events {
        if let Event::Traitor { strategy: strategy @ Strategy::Worst, .. } = event {
            *strategy = Strategy::Equivocate;
        }
    }
    question
}

/// Returns true for an event that counts against f, and for the restart that belongs to a crash.
fn is_fault_of_a_process(event: &Event) -> bool {
    matches!(
        event,
        Event::Traitor { .. }
            | Event::Faulty { .. }
            | Event::Twin { .. }
            | Event::Crash { .. }
            | Event::Restart { .. }
            | Event::Lie { .. }
            | Event::Omit { .. }
            | Event::OmitReceive { .. }
    )
}
