//! The stage that tests a proof of termination for any number of ballots.
//!
//! Such a proof has a condition, for example that in the end one process tries alone. With the real
//! timers that may never happen, and then the theorem is true and of no use. So every such proof is
//! followed by the same search for a stall, whichever prover has made it.
//!
//! That search does not depend on the bounds or the size of the question. Otherwise a narrower
//! question would keep a proof that a wider one loses to a run within the narrower scope.

use super::bounds::for_random_runs;
use super::guided;
use super::scheduler::Scheduler;
use crate::engine::{Engine, TERMINATION};
use crate::error::Result;
use crate::evidence::{Evidence, Finding, OpenReason, Stop};
use crate::experiment::Experiment;
use crate::judge::is_in_scope;
use crate::note::Note;
use crate::question::SEARCHED_MAX;
use crate::work::Work;

/// The work of a run without faults. Only a run that stalls, or a large group, needs much of it.
pub(super) const CALM_WORK: Work = Work::seconds(2.0);
/// The work of the random runs if nobody has asked for termination.
const SAMPLE_WORK: Work = Work::seconds(0.1);

/// Returns `None` if a proof of termination stands. Otherwise the evidence has a counterexample to
/// the question, or a note that says why the proof does not count.
pub(super) fn refute(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Option<Evidence>> {
    // The tests confirm what the catalogue promises. For anonymous handlers they make the guided
    // searches in each listed setting too, which would otherwise multiply the time of `all-sizes`.
    let required = asked.requirements()?.required;
    let termination = required.iter().find(|required| required.name == TERMINATION);
    let is_required = termination.is_some();
    let is_confirmed_setting = termination.is_some_and(|required| required.promised)
        && asked.code.anonymous.is_some()
        && asked.is_listed_in_catalogue();
    if is_required && !asked.is_untried() || is_confirmed_setting {
        return Ok(None);
    }

    let Some(stall) = find(scheduler, asked, is_required)? else {
        // The runs that were left out might have stalled.
        let stopped = asked.is_time_up().then_some(Stop::TIME);
        let is_unfinished = stopped.is_some() || scheduler.ledger.is_stopped();
        return Ok(is_unfinished.then(|| Evidence { stopped, ..Evidence::new(asked) }));
    };

    if is_required && stall.counterexamples().any(|(_, found)| is_in_scope(asked, found)) {
        return Ok(Some(stall));
    }

    let ballots = asked.descriptor.ballots;
    let no_proof = |why| Note::NoProofOfRequirement { ballots, name: TERMINATION, why };
    let note = match stall.counterexamples().next() {
        None => no_proof("a run without faults has too many events to be judged".into()),
        Some((_, found)) if !is_required => Note::Stalls(found.source.to_string()),
        Some((_, found)) => {
            let (n, source) = (found.run.experiment.group.n, &found.source);
            no_proof(format!("with n = {n} and no bounds, it is violated {source}"))
        }
    };
    Ok(Some(Evidence::of_note(asked, note)))
}

/// Returns the evidence of a run that stalls, or that cannot be judged.
fn find(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    is_required: bool,
) -> Result<Option<Evidence>> {
    let mut question = asked.question.clone();
    question.subject.require = vec![TERMINATION.into()];
    let terminates = for_random_runs(&asked.with(question)?)?;

    // A protocol declares its time for recovery for the usual group, so a random run of a larger
    // one may only seem to stall. Such a group gets only the fixed runs, which are given more time.
    // They take long, so they come first only if the user waits for their counterexample.
    let usual = terminates.with_usual_group().filter(|usual| usual.group.n < asked.group.n);
    let large = (usual.is_some() && asked.group.n <= SEARCHED_MAX).then_some(&terminates);
    let in_large = |scheduler: &mut Scheduler| -> Result<Option<Evidence>> {
        let Some(large) = large else { return Ok(None) };
        Ok(fixed_runs(scheduler, large)?.filter(Evidence::is_violated))
    };
    if is_required && let Some(stall) = in_large(scheduler)? {
        return Ok(Some(stall));
    }

    let small = usual.as_ref().unwrap_or(&terminates);
    if let Some(stall) = fixed_runs(scheduler, small)? {
        return Ok(Some(stall));
    }
    if !is_required {
        let sample = scheduler.attempt("termination", small, Engine::Sample, Some(SAMPLE_WORK))?;
        return if sample.is_violated() { Ok(Some(sample)) } else { in_large(scheduler) };
    }

    let ledger = scheduler.ask("termination", small, |scheduler, small| {
        guided::sample(scheduler, small)?;
        guided::search(scheduler, small)
    })?;
    Ok(ledger.evidence.into_iter().find(Evidence::is_violated))
}

/// Makes the runs without faults, and the one in which each process restarts once. Returns the
/// first that stalls or is cut off.
fn fixed_runs(scheduler: &mut Scheduler, terminates: &Experiment) -> Result<Option<Evidence>> {
    let restarts = terminates.has_restarts().then_some(Engine::Restarts);
    for engine in [Engine::Calm].into_iter().chain(restarts) {
        let run = scheduler.attempt("termination", terminates, engine, Some(CALM_WORK))?;
        let is_cut_off =
            matches!(run.finding(TERMINATION), Some(Finding::Open(OpenReason::Truncated)));
        if run.is_violated() || is_cut_off {
            return Ok(Some(run));
        }
    }
    Ok(None)
}
