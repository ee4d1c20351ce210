//! Answers a question: plans the jobs, runs them, and lets the judge give the verdict.
//!
//! A [`Question`] holds what the user has written. It is validated and resolved into an
//! [`Experiment`]. The plan then runs *jobs*, such as searches and random runs, and collects their
//! evidence in a *ledger*. Only the judge turns evidence into a [`Verdict`].
//!
//! A *scenario* is a question that is saved as a TOML file. A question that was read from one has
//! an `origin`. The *catalogue* holds the protocols that can be named, and a *trace* is the saved
//! record of a run.

use quorate_catalogue::Catalogue;
use quorate_kernel::any::AnyProtocol;
use quorate_simulator::{SimulatedRun, watchdog};
use quorate_trace::Trace;

use crate::engine::{NetworkRunner, repeat};
use crate::error::{Error, Result};
use crate::evidence::{Evidence, Source};
use crate::experiment::Experiment;
use crate::judge::{Verdict, judge};
use crate::note::Note;
use crate::plan::gather;
use crate::question::{Budget, Labels, Method, Question};
use crate::resources::Resources;
use crate::task::Task;

/// Answers a question about a protocol of the catalogue. A violation is a verdict, and no error.
///
/// # Errors
/// If the question is invalid, or a handler never returns.
pub fn ask(catalogue: &Catalogue, question: &Question) -> Result<Verdict> {
    // A protocol whose panics are caught is a user's code, whose handlers may also never return.
    let entry = question.subject.protocol.as_ref().and_then(|name| catalogue.find(name));
    let needs_watch = entry.is_some_and(|entry| entry.capabilities.contains_panics());
    if !needs_watch {
        return ask_unwatched(catalogue, question);
    }

    // The work gets copies, because a thread that hangs outlives this call.
    let catalogue = catalogue.clone();
    let copy = question.clone();
    watched(&question.budget, move || ask_unwatched(&catalogue, &copy))
}

/// Answers as [`ask`] does, but on this thread. This function is for an interpreter, which prepares
/// the thread and watches its handlers itself.
///
/// # Errors
/// If the question is invalid.
pub fn ask_unwatched(catalogue: &Catalogue, question: &Question) -> Result<Verdict> {
    // If the question comes from a file, an error says where in that file the cause is.
    answer(catalogue, question).map_err(|error| match &question.origin {
        Some(origin) => origin.locate(error),
        None => error,
    })
}

fn answer(catalogue: &Catalogue, question: &Question) -> Result<Verdict> {
    let (asked, example_note) = with_example(Experiment::new(catalogue, question)?)?;
    let mut ledger = gather(&asked)?;
    if let Some(first) = ledger.evidence.first_mut() {
        first.notes.extend(example_note);
    }
    ledger.verdict()
}

/// Does work that calls a user's protocol, and gives it up if a handler never returns.
pub(crate) fn watched(
    budget: &Budget,
    work: impl FnOnce() -> Result<Verdict> + Send + 'static,
) -> Result<Verdict> {
    let resources = Resources::start(budget);
    watchdog::watch(|time| resources.is_spent(time), work)
        .map_err(|stuck| Error::Unfinished(stuck.to_string()))?
}

/// Returns the experiment with the protocol's example, if it asks for a single run and says nothing
/// about that run. The note then tells the user which example was run.
pub(crate) fn with_example(asked: Experiment) -> Result<(Experiment, Option<Note>)> {
    let given = &asked.question;
    let leaves_run_open = asked.task == Task::Run
        && given.origin.is_none()
        && given.key_other_than(&["require"]).is_none();
    if !leaves_run_open {
        return Ok((asked, None));
    }
    let Some(text) = asked.descriptor.example else { return Ok((asked, None)) };

    let name = asked.descriptor.name;
    let scenario = Question::from_toml(&format!("the example of {name}"), text)?;
    let labels = Labels { title: scenario.labels.title.clone(), ..given.labels.clone() };
    let example = scenario.bare();

    // The user's budget and requirements still apply.
    let mut question = Question { budget: given.budget.clone(), labels, ..example.clone() }
        .method(Method::Run)
        .protocol(name);
    if !given.subject.require.is_empty() {
        question.subject.require.clone_from(&given.subject.require);
    }
    Ok((asked.with(question)?, Some(Note::Example(Box::new(example)))))
}

/// Makes the run of a trace again, and judges it.
///
/// # Errors
/// If any event differs from the trace.
pub fn replay(catalogue: &Catalogue, trace: &Trace) -> Result<Verdict> {
    let catalogue = catalogue.clone();
    let trace = trace.clone();
    watched(&Budget::default(), move || {
        let evidence = Evidence::of_run(repeat(&catalogue, &trace)?, &Source::Script);
        judge(&evidence.experiment.clone(), &[evidence])
    })
}

/// Judges a run of real processes, whose events are in `ran`.
///
/// # Errors
/// If more processes are scripted to fail than may.
pub fn judge_observed(
    runner: &NetworkRunner<'_>,
    ran: SimulatedRun<AnyProtocol>,
) -> Result<Verdict> {
    judge(runner.experiment, &[runner.observed(ran)?])
}

/// Searches the runs of a protocol of the catalogue, as `quorate check` does.
///
/// # Errors
/// See [`ask`].
pub fn check(catalogue: &Catalogue, question: &Question) -> Result<Verdict> {
    ask(catalogue, &Question { method: Method::Check, ..question.clone() })
}

/// Makes one run of a protocol of the catalogue, as `quorate run` does.
///
/// # Errors
/// See [`ask`].
pub fn run(catalogue: &Catalogue, question: &Question) -> Result<Verdict> {
    ask(catalogue, &Question { method: Method::Run, ..question.clone() })
}

/// Makes `runs` random runs of a protocol of the catalogue, as `quorate sweep` does.
///
/// # Errors
/// See [`ask`].
pub fn sweep(catalogue: &Catalogue, question: &Question, runs: u64) -> Result<Verdict> {
    ask(catalogue, &Question { method: Method::Sweep, ..question.clone().runs(runs) })
}
