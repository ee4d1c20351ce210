//! Answers a question: plans the jobs, runs them, and lets the judge give the verdict.

use quorate_catalogue::Catalogue;
use quorate_kernel::any::AnyProtocol;
use quorate_simulator::SimulatedRun;
use quorate_trace::Trace;

use crate::catch_panics;
use crate::engine::{NetworkRunner, repeat};
use crate::error::{Error, Result};
use crate::evidence::{Evidence, Source};
use crate::experiment::Experiment;
use crate::judge::{Verdict, judge};
use crate::note::Note;
use crate::plan::gather;
use crate::question::{Budget, Labels, Method, Question};
use crate::resources::Resources;

/// Answers a question about a protocol of the catalogue. A violation is a verdict, and no error.
///
/// # Errors
/// If the question is invalid, or a handler never returns.
pub fn ask(catalogue: &Catalogue, question: &Question) -> Result<Verdict> {
    let entry = question.subject.protocol.as_ref().and_then(|name| catalogue.find(name));
    if !entry.is_some_and(|entry| entry.capabilities.contains_panics()) {
        return ask_unwatched(catalogue, question);
    }
    let (catalogue, question) = (catalogue.clone(), question.clone());
    watched(&question.budget.clone(), move || ask_unwatched(&catalogue, &question))
}

/// Answers as [`ask`] does, but on this thread. This function is for an interpreter, which prepares
/// the thread and watches its handlers itself.
///
/// # Errors
/// If the question is invalid.
pub fn ask_unwatched(catalogue: &Catalogue, question: &Question) -> Result<Verdict> {
    let answer = || {
        let (asked, note) = with_example(Experiment::new(catalogue, question)?)?;
        let mut ledger = gather(&asked)?;
        if let Some(first) = ledger.evidence.first_mut() {
            first.notes.extend(note);
        }
        ledger.verdict()
    };
    answer()
        .map_err(|error| question.origin.iter().fold(error, |error, origin| origin.locate(error)))
}

/// Does work that calls a user's protocol, and gives it up if a handler never returns.
pub(crate) fn watched(
    budget: &Budget,
    work: impl FnOnce() -> Result<Verdict> + Send + 'static,
) -> Result<Verdict> {
    let resources = Resources::start(budget);
    catch_panics::watch(|time| resources.is_spent(time), work)
        .map_err(|stuck| Error::Unfinished(stuck.to_string()))?
}

/// Returns the experiment with the protocol's example, if it asks for a single run and says nothing
/// about that run.
pub(crate) fn with_example(asked: Experiment) -> Result<(Experiment, Option<Note>)> {
    let Question { method, subject, budget, labels, origin, .. } = asked.question.clone();
    let is_unsaid = method == Method::Run
        && origin.is_none()
        && asked.question.key_other_than(&["require"]).is_none();
    let Some(text) = asked.descriptor.example.filter(|_| is_unsaid) else {
        return Ok((asked, None));
    };
    let example = Question::from_toml(&format!("the example of {}", asked.descriptor.name), text)?;
    let (labels, example) =
        (Labels { title: example.labels.title.clone(), ..labels }, example.bare());
    let mut question = Question { budget, labels, ..example.clone() }
        .method(method)
        .protocol(asked.descriptor.name);
    if !subject.require.is_empty() {
        question.subject.require = subject.require;
    }
    Ok((asked.with(question)?, Some(Note::Example(Box::new(example)))))
}

/// Makes the run of a trace again, and judges it.
///
/// # Errors
/// If any event differs from the trace.
pub fn replay(catalogue: &Catalogue, trace: &Trace) -> Result<Verdict> {
    let (catalogue, trace) = (catalogue.clone(), trace.clone());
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
