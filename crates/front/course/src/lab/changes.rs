//! Makes room in the model of a run for an event that a student has added.

use quorate::script::{Event, Strategy};
use quorate::{Catalogue, Experiment, Question, Result};

use crate::scene::Recorded;

/// Makes the run of a question whose last event is new. If the model has no room for that event, f
/// is raised by one, or the event takes the place of other faults.
///
/// # Errors
/// If none of these questions has a run. The error is that of the question as it was given.
pub(super) fn run_with_room(catalogue: &Catalogue, given: &Question) -> Result<Recorded> {
    let error = match Recorded::new(catalogue, given) {
        Ok(run) => return Ok(run),
        Err(error) => error,
    };

    // A further crash shows what too many crashes do. But the lessons on traitors are about a group
    // with just so many of them, so there the student's traitor replaces the page's.
    let (raised, replacing) = (with_larger_f(catalogue, given), in_place_of_others(given));
    let rest = if given.script.iter().any(is_treason) {
        [replacing, raised].concat()
    } else {
        [raised, replacing].concat()
    };

    let mut candidates = [given.clone()].into_iter().chain(rest);
    candidates.find_map(|question| run_with_needed_faults(catalogue, question)).ok_or(error)
}

/// Makes a run with the kind of faults that the question gives, or else with a worse kind that its
/// script needs. A milder kind would narrow the check of that run.
fn run_with_needed_faults(catalogue: &Catalogue, mut question: Question) -> Option<Recorded> {
    if let Ok(run) = Recorded::new(catalogue, &question) {
        return Some(run);
    }

    let given = question.model.faults.take()?;
    if Experiment::new(catalogue, &question).ok()?.faults <= given {
        return None;
    }
    Recorded::new(catalogue, &question).ok()
}

/// Returns the question with room for one more faulty process, unless all would then be faulty.
fn with_larger_f(catalogue: &Catalogue, given: &Question) -> Vec<Question> {
    let f = given.group.f.unwrap_or(0).saturating_add(1);
    if given.group.n.is_some_and(|n| f >= n) {
        return Vec::new();
    }
    let mut raised = given.clone();
    raised.group.f = Some(f);

    // The number of rounds depends on f, and with more of them OM(0) would turn into OM(1).
    let mut before = given.clone();
    before.script.events.pop();
    if let Ok(run) = Recorded::new(catalogue, &before)
        && run.trace.header.time.is_none()
    {
        raised = raised.rounds(run.trace.header.rounds);
    }
    vec![raised]
}

/// Returns the question without the faults of one other process, for each that has any. Last comes
/// the question in which the new event is the only fault.
fn in_place_of_others(given: &Question) -> Vec<Question> {
    let Some((added, earlier)) = given.script.events.split_last() else { return Vec::new() };
    let faulty = |event: &Event| event.processes().first().copied().filter(|_| is_fault(event));
    let without = |is_dropped: &dyn Fn(&Event) -> bool| {
        let kept = earlier.iter().filter(|event| !is_dropped(event));
        given.clone().script(kept.chain([added]).cloned().collect())
    };

    let mut others = Vec::new();
    for process in earlier.iter().filter_map(faulty) {
        if Some(process) != faulty(added) && !others.contains(&process) {
            others.push(process);
        }
    }

    let mut questions = Vec::new();
    for process in others {
        questions.push(without(&|event| faulty(event) == Some(process)));
    }
    questions.push(without(&is_fault));
    questions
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

fn is_treason(event: &Event) -> bool {
    matches!(event, Event::Traitor { .. } | Event::Twin { .. } | Event::Lie { .. })
}

/// Returns true for an event that counts against f, and for the restart that belongs to a crash.
fn is_fault(event: &Event) -> bool {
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
