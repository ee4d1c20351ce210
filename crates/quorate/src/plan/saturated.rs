//! A series of saturated searches of one protocol, each as coarse as the earlier ones allow.
//!
//! A saturated search refines its abstraction when it meets a spurious counterexample. A later
//! search with wider bounds would meet the same one, so it begins with the refined abstraction.
//!
//! Terms:
//!
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - An *alarm* is a violation among the abstract states of a saturated search, which no real run
//!   may have. A *widened* search forgets volatile state, and so has fewer states and more alarms.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - The scheduler's `run` does a job and gives its evidence to the ledger. `attempt` leaves the
//!   evidence to the caller, and it counts only after `accept`.
//! - `replace_saturated` accepts evidence in place of the latest saturated search of its kind (by
//!   ballots, or not).
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A limit is *named* if it is given, as a number or as `any`. The runs are *endless*
//!   (`names_endless_runs`) if `any` is named for the timeouts, or for the restarts without a
//!   number of crashes.

use quorate_checker::network::Durations;

use super::breadth_first::scaled;
use super::scheduler::Scheduler;
use crate::engine::{Engine, Saturation};
use crate::error::Result;
use crate::evidence::{Abstraction, Evidence};
use crate::experiment::{Experiment, RAISED_MAX};
use crate::note::Note;
use crate::question::Max;
use crate::scope::Limit;
use crate::work::Work;

/// Remembers the abstraction to which the earlier searches were refined.
#[derive(Clone, Copy)]
pub(super) struct Saturator(Abstraction);

impl Saturator {
    pub(super) fn new(experiment: &Experiment) -> Self {
        // Widening forgets volatile state. A protocol that survives restarts has stored most of
        // what binds it, so it seldom gets a false alarm from that.
        let is_widened = experiment.descriptor.restarts;
        Self(Abstraction { is_widened, durations: Durations::Ignored })
    }

    /// Makes a search that the verdict can do without, and leaves its evidence to the caller.
    pub(super) fn attempt(
        &mut self,
        scheduler: &mut Scheduler,
        purpose: &'static str,
        experiment: &Experiment,
        work: Work,
    ) -> Result<Evidence> {
        let engine = Engine::Saturate(Saturation { abstraction: self.0, is_optional: true });
        let evidence = scheduler.attempt(purpose, experiment, engine, Some(work))?;
        if let Some(result) = evidence.saturation {
            self.0 = result.abstraction;
        }
        Ok(evidence)
    }
}

/// Decides the monotone requirements within the bounds of an experiment. Returns true if that has
/// failed only for lack of work.
///
/// With any number of restarts, a client could retry a request for ever, and a log would grow with
/// each retry. So the first search allows no retry, and later ones as many as little work allows.
pub(super) fn search(
    scheduler: &mut Scheduler,
    experiment: &Experiment,
    work: Option<Work>,
) -> Result<bool> {
    let Saturator(abstraction) = Saturator::new(experiment);
    let engine = Engine::Saturate(Saturation { abstraction, is_optional: false });
    let without_retries = experiment.with_limit(Limit::Retries, 0)?;
    let mut evidence = scheduler.attempt("proof", &without_retries, engine, work)?;
    let Some(first) = evidence.saturation else { return Ok(false) };

    let spent = evidence.work;
    if first.is_endless && experiment.scope.limits.names_endless_runs() {
        evidence.notes.push(Note::EndlessClosure);
    }
    scheduler.accept(evidence);

    // Any number of retries comes first, because it costs little if a request is stored only once.
    let more_retries = [
        (Max::Any, spent.times(2) + Work::seconds(0.25)),
        (Max::Count(1), scaled(experiment, Work::seconds(3.0))),
        (Max::Count(RAISED_MAX), Work::seconds(0.05)),
    ];
    let mut saturator = Saturator(first.abstraction);
    let mut best = first;
    for (retries, work) in more_retries {
        // More retries matter only if some requirement holds, and their bound has ended a run.
        if best.holding == 0 || !best.limits_retries || !scheduler.ledger.is_clean() {
            break;
        }

        let wider = experiment.with_limit(Limit::Retries, retries)?;
        let evidence = saturator.attempt(scheduler, "more retries", &wider, work)?;
        // A search that has run out of work says nothing, so the earlier one stays.
        if let Some(result) = evidence.saturation
            && (result.holding != 0 || result.has_alarm)
        {
            scheduler.replace_saturated(evidence);
            best = result;
        }
    }
    Ok(first.needs_more_work)
}
