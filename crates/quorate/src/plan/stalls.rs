//! The stages that test a proof of termination for any number of ballots.
//!
//! Such a proof has a condition, for example that in the end one process tries alone. With the real
//! timers that may never happen, and then the theorem is true and of no use. So every such proof is
//! followed by the same search for a stall, whichever prover has made it.

use super::guided;
use super::scheduler::Scheduler;
use crate::engine::Engine;
use crate::error::Result;
use crate::evidence::Evidence;
use crate::experiment::Experiment;
use crate::scope::Limits;
use crate::work::Work;

/// The work of a run without faults. Only a run that stalls, or a large group, needs much of it.
pub(super) const CALM_WORK: Work = Work::seconds(2.0);

/// Makes the random runs and the guided searches that a check without the proof would make. The
/// experiment requires only termination.
pub(super) fn search(scheduler: &mut Scheduler, terminates: &Experiment) -> Result<()> {
    if !is_worthwhile(terminates) {
        return Ok(());
    }

    if let Some(stall) = after_restarts(scheduler, terminates)?.filter(Evidence::is_violated) {
        scheduler.accept(stall);
        return Ok(());
    }
    let unlimited = terminates.with_limits(&Limits::default())?;
    guided::sample(scheduler, &unlimited)?;
    guided::search(scheduler, &unlimited)
}

/// Returns the run in which each process restarts once, if the question has such runs.
pub(super) fn after_restarts(
    scheduler: &mut Scheduler,
    terminates: &Experiment,
) -> Result<Option<Evidence>> {
    if !is_worthwhile(terminates) || !terminates.has_restarts() {
        return Ok(None);
    }
    let unlimited = terminates.with_limits(&Limits::default())?;
    scheduler.attempt("termination", &unlimited, Engine::Restarts, Some(CALM_WORK)).map(Some)
}

/// Random runs keep to no bounds. And a protocol declares its time for recovery for the usual
/// group, so a run of a larger one may only seem to stall.
fn is_worthwhile(terminates: &Experiment) -> bool {
    terminates.is_untried() && !terminates.is_bounded() && !terminates.is_larger_than_usual()
}
