//! The strategies that prove a problem of one's own for any number of restarts and
//! retransmissions. Such a search ends only if it has finitely many states.

use quorate_kernel::{Faults, Links};

use super::bounds::valid;
use super::bounds::{completed, first_timing, narrowed};
use super::breadth_first::{BRIEF, SHORT_LIVENESS, scaled};
use super::scheduler::Scheduler;
use crate::engine::{Engine, NetworkRunner, Search};
use crate::error::Result;
use crate::evidence::Finding;
use crate::experiment::Experiment;
use crate::question::Max;
use crate::work::Work;

/// The work of a first attempt, which ends soon where messages pile up.
const SHORT: Work = Work::STATE.times(30_000);

/// Searches with any number of restarts and timeouts, for all requirements but liveness. No process
/// is correct in a cycle of crashes.
pub(super) fn any_restarts(scheduler: &mut Scheduler, narrow: &Experiment) -> Result<()> {
    let has_restarts = narrow.model().is_some_and(|model| model.restarts);
    let mut question = narrow.question.clone().max_crashes(Max::Any).max_restarts(Max::Any);
    let required =
        narrow.requirements()?.required.into_iter().filter(|own| !own.class.is_liveness());
    question.subject.require = required.map(|required| required.name.into()).collect();
    let is_wanted =
        has_restarts && narrow.descriptor.has_own_problem && !question.subject.require.is_empty();
    let is_searchable = |any: &Experiment| {
        NetworkRunner::new(any).is_ok_and(|runner| runner.check_searchable().is_ok())
    };
    let Some(any) = valid(narrow, question)
        .filter(|any| is_wanted && any.faults <= Faults::Crash && is_searchable(any))
    else {
        return Ok(());
    };
    if scheduler.ledger.is_unproved() {
        on_any_links(scheduler, &any, Search { any_timeouts: true, ..Search::FINITE }, BRIEF)?;
    }
    Ok(())
}

/// Searches an experiment briefly as it is, then on weaker links, and at last with all the `work`.
/// Returns true if one of those searches was finished.
pub(super) fn on_any_links(
    scheduler: &mut Scheduler,
    experiment: &Experiment,
    search: Search,
    work: Work,
) -> Result<bool> {
    let run = |scheduler: &mut Scheduler, search, work| {
        scheduler.run("any number", experiment, Engine::Search(search), Some(work))?;
        let last = scheduler.ledger.evidence.last();
        Ok(last.is_some_and(|last| !last.findings.is_empty()) || !scheduler.ledger.is_clean())
    };
    Ok(run(scheduler, Search { is_optional: true, ..search }, SHORT)?
        || on_weaker_links(scheduler, experiment, search)?
        || run(scheduler, search, scaled(experiment, work))?)
}

/// Tries to prove liveness on lossy links that keep the order or do not repeat. Retransmissions
/// pile up there, so no search of those links themselves comes to an end.
pub(super) fn retransmissions(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let piles_up = asked
        .model()
        .is_some_and(|model| model.links == Links::Lossy && (model.fifo || !model.duplicates));
    let has_liveness = asked.requirements()?.required.iter().any(|own| own.class.is_liveness());
    if !(piles_up && has_liveness && asked.descriptor.has_own_problem)
        || NetworkRunner::new(asked)?.check_searchable().is_err()
    {
        return Ok(());
    }
    let narrow = if asked.is_bounded() {
        completed(asked)?
    } else {
        narrowed(asked, first_timing(asked), 0)?
    };
    let search = Search {
        liveness: Some(SHORT_LIVENESS.divided_by(3)),
        any_timeouts: !asked.is_bounded(),
        ..Search::OPTIONAL
    };
    on_weaker_links(scheduler, &narrow, search).map(drop)
}

/// Searches on links that lose, repeat and reorder. The messages in flight are a set there, and
/// what holds on them holds on better links. Returns true if every requirement does.
fn on_weaker_links(
    scheduler: &mut Scheduler,
    experiment: &Experiment,
    search: Search,
) -> Result<bool> {
    let mut question = experiment.question.clone().links(Links::Lossy);
    (question.model.fifo, question.model.reorder, question.model.no_duplicates) =
        (false, true, false);
    question.subject.require =
        experiment.requirements()?.required.iter().map(|own| own.name.into()).collect();
    let is_weaker = |weaker: &Experiment| {
        weaker.model() != experiment.model()
            && weaker.model().is_some_and(|model| model.duplicates)
            && weaker.may_weaken_links()
    };
    let Some(weaker) = valid(experiment, question).filter(is_weaker) else { return Ok(false) };
    let engine = Engine::Search(Search { is_optional: true, ..search });
    let mut evidence =
        scheduler.attempt("weaker links", &weaker, engine, Some(scaled(experiment, BRIEF)))?;
    let holds =
        |(_, finding): &(_, Finding)| matches!(finding, Finding::Exhausted | Finding::CutOff(_));
    let all_hold = !evidence.findings.is_empty() && evidence.findings.iter().all(holds);
    if all_hold {
        // What only weaker links exercise is not exercised by the runs that were asked for.
        let engine = Engine::Search(Search {
            any_timeouts: search.any_timeouts,
            is_optional: true,
            ..Search::FINITE
        });
        let own = scheduler.attempt("coverage", experiment, engine, Some(SHORT))?;
        (evidence.covered, evidence.statistics.fired_rules) =
            (own.covered, own.statistics.fired_rules);
        scheduler.accept(evidence);
    }
    Ok(all_hold)
}
