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
use quorate_checker::StopReason;
use quorate_kernel::any::AnyProtocol;
use quorate_simulator::SimulatedRun;
use quorate_simulator::watchdog::{self, GivenUp, Resource};
use quorate_trace::{Outcome, Trace};

use crate::engine::{NetworkRunner, repeat, run_of_plan};
use crate::error::{Error, Result, TIME_IS_UP};
use crate::evidence::{Evidence, Source, Stop};
use crate::experiment::Experiment;
use crate::judge::{Verdict, judge};
use crate::note::Note;
use crate::plan::{SoFar, gather};
use crate::question::resources::Resources;
use crate::question::{Budget, Labels, Method, Question};
use crate::task::Task;

/// Answers a question about a protocol of the catalogue. A violation is a verdict, and no error.
///
/// # Errors
/// If the question is invalid, a handler never returns, or a single run outlasts the budget.
pub fn ask(catalogue: &Catalogue, question: &Question) -> Result<Verdict> {
    // The work gets copies, because a thread that is given up outlives this call.
    let (catalogue, mut question) = (catalogue.clone(), question.clone());
    let resources = question.start();
    let so_far = SoFar::default();
    let shared = so_far.clone();

    let work = move || answer(&catalogue, &question, &shared);
    watchdog::watch(|| resources.allowance(), work).unwrap_or_else(|why| {
        let stop = match why {
            GivenUp::Stuck(..) => return Err(unfinished(why)),
            GivenUp::Overrun(resource) => stop_for(resource),
        };
        so_far.verdict(stop).ok_or_else(|| unfinished(why))
    })
}

/// Answers as [`ask`] does, but on this thread. This function is for an interpreter, which prepares
/// the thread within [`watched`].
///
/// # Errors
/// If the question is invalid.
pub fn ask_unwatched(catalogue: &Catalogue, question: &Question) -> Result<Verdict> {
    answer(catalogue, question, &SoFar::default())
}

fn answer(catalogue: &Catalogue, question: &Question, so_far: &SoFar) -> Result<Verdict> {
    let attempt = || {
        let (asked, example_note) = with_example(Experiment::new(catalogue, question)?)?;
        let mut ledger = gather(&asked, so_far)?;
        if let Some(first) = ledger.evidence.first_mut() {
            first.notes.extend(example_note);
        }
        ledger.verdict()
    };

    // If the question comes from a file, an error says where in that file the cause is.
    attempt().map_err(|error| match &question.origin {
        Some(origin) => origin.locate(error),
        None => error,
    })
}

/// Does work on another thread, and gives it up if it overruns its resources or a handler never
/// returns.
///
/// # Errors
/// In those cases, and if the work fails.
pub fn watched<T: Send + 'static>(
    resources: &Resources,
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    watchdog::watch(|| resources.allowance(), work).map_err(unfinished)?
}

fn unfinished(why: GivenUp) -> Error {
    match why {
        // The call may be only slow, and return within a larger budget.
        GivenUp::Stuck(call, Some(resource)) => overrun_error(&call.to_string(), resource),
        GivenUp::Stuck(call, None) => Error::Unfinished(call.to_string()),
        GivenUp::Overrun(resource) => overrun_error("the work has not ended", resource),
    }
}

/// Returns the error of work that was given up. `what` says how far it has come.
pub fn overrun_error(what: &str, resource: Resource) -> Error {
    Error::Unfinished(match resource {
        Resource::Time => format!("{what}: {TIME_IS_UP}"),
        Resource::Memory => format!("{what}: {}", stop_for(resource)),
    })
}

fn stop_for(resource: Resource) -> Stop {
    match resource {
        Resource::Time => Stop::TIME,
        Resource::Memory => Stop::Engine(StopReason::Memory),
    }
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
    replay_within(catalogue, trace, &Resources::start(&Budget::default()))
}

/// Does what [`replay`] does, as a stage of a question that has these resources.
///
/// # Errors
/// Also if it overruns them.
pub fn replay_within(
    catalogue: &Catalogue,
    trace: &Trace,
    resources: &Resources,
) -> Result<Verdict> {
    let catalogue = catalogue.clone();
    let trace = trace.clone();
    watched(resources, move || {
        let evidence = Evidence::of_run(repeat(&catalogue, &trace)?, &Source::Script);
        let mut asked = evidence.experiment.clone();

        // A trace lists all that its run has judged, but the user may have named none of it. Only
        // then does a run hold without exercising anything.
        if trace.footer.verdict == Outcome::Holds && names_only_the_usual(&asked)? {
            asked.question.subject.require.clear();
        }
        judge(&asked, &[evidence])
    })
}

/// Returns true if an experiment would have the same requirements without naming any.
fn names_only_the_usual(asked: &Experiment) -> Result<bool> {
    let mut unnamed = asked.clone();
    unnamed.question.subject.require.clear();

    let usual = unnamed.requirements()?.required;
    let named = asked.requirements()?.required;
    Ok(usual.iter().map(|usual| usual.name).eq(named.iter().map(|named| named.name)))
}

/// Returns the scenario that gives the faults and the schedule of a trace to the protocol as it is
/// now, whether or not that repeats the run.
///
/// # Errors
/// If the protocol is unknown, or cannot take them.
pub fn script_of(catalogue: &Catalogue, trace: &Trace) -> Result<Question> {
    let (catalogue, trace) = (catalogue.clone(), trace.clone());
    watched(&Resources::start(&Budget::default()), move || {
        let mut question = run_of_plan(&catalogue, &trace)?.question()?;
        question.labels.names = trace.header.names;
        Ok(question)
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
