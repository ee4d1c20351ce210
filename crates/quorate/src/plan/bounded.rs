//! The strategy for a question that gives bounds. Saturated and breadth-first searches take turns,
//! since either can be far smaller than the other.

use quorate_kernel::Links;
use quorate_kernel::any::is_no_panic;

use super::breadth_first::{self, BRIEF, DEEPER_TIMEOUTS, SHORT_LIVENESS, USUAL, as_asked, scaled};
use super::ledger::Ledger;
use super::scheduler::Scheduler;
use super::{bounds, finite, follow_up, saturated};
use crate::engine::{Engine, NetworkRunner, Search};
use crate::error::Result;
use crate::evidence::{Evidence, Finding, Scope, Source};
use crate::experiment::{Experiment, Required};
use crate::question::Max;
use crate::work::Work;

/// The work of a breadth-first search that is over before a saturated one is worth its start.
const TINY: Work = Work::STATE.times(10_000);

/// Searches every run within the bounds. Returns the experiment of the breadth-first search.
pub(super) fn check(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Option<Experiment>> {
    let bounded = &bounds::completed(asked)?;
    if let Some(steps) = asked.question.search.undecided {
        return scheduler.run("search", bounded, Engine::Bivalence(steps), None).map(|()| None);
    }
    let runner = NetworkRunner::new(bounded)?;
    let monotone = runner.monotone();
    let is_other = |own: &&Required| !monotone.contains(&own.name) && !is_no_panic(own.name);
    let others = Vec::from_iter(runner.required.iter().filter(is_other));
    let (searched, safety) = split_by_restarts(bounded, &others)?;
    if scheduler.ledger.is_proved() {
        // Weaker links have given the proof.
    } else if monotone.is_empty()
        && searched.question.bounds.has_any()
        && asked.deadline().is_none()
    {
        finite::on_any_links(scheduler, &searched, as_asked(&searched), USUAL.times(3))?;
    } else if monotone.is_empty() {
        breadth_first::whole(scheduler, &searched)?;
        raise_timeouts(scheduler, asked, &searched)?;
    } else {
        take_turns(scheduler, bounded, &searched, !others.is_empty())?;
    }
    if let Some(safety) = safety.filter(|_| scheduler.ledger.is_clean()) {
        finite::on_any_links(scheduler, &safety, Search::FINITE, USUAL)?;
    }
    follow_up::deadlock(scheduler, asked)?;
    Ok(Some(searched))
}

/// Raises a bound on timeouts that the question does not give, while the search stays small.
fn raise_timeouts(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    searched: &Experiment,
) -> Result<()> {
    let is_chosen = asked.question.bounds.max_timeouts.is_none()
        && !asked.question.files.is_shared()
        && asked.question.search.probabilities.is_none();
    for timeouts in DEEPER_TIMEOUTS.into_iter().filter(|_| is_chosen) {
        let last = scheduler.ledger.evidence.last().filter(|_| scheduler.ledger.is_clean());
        let Some((Scope::Network(scope, _), Some(found))) =
            last.map(|last| (&last.scope, last.search_findings()))
        else {
            break;
        };
        if !found.cut_off.timers
            || found.stopped.is_some()
            || Work::STATE.times(found.explored.states) > TINY
        {
            break;
        }
        if scope.timeouts_max.is_some_and(|most| most < timeouts) {
            let deeper = searched.with(searched.question.clone().max_timeouts(timeouts))?;
            scheduler.run("more timeouts", &deeper, Engine::Search(Search::FINITE), Some(BRIEF))?;
        }
    }
    Ok(())
}

/// Decides the monotone requirements of `bounded`, and all requirements of `searched`. `has_others`
/// says whether some requirements are not monotone.
fn take_turns(
    scheduler: &mut Scheduler,
    bounded: &Experiment,
    searched: &Experiment,
    has_others: bool,
) -> Result<()> {
    let (bounds, has_any) = (&bounded.question.bounds, bounded.question.bounds.has_any());
    let search = |scheduler: &mut Scheduler, purpose, work| {
        let engine = Engine::Search(Search { is_optional: true, ..as_asked(bounded) });
        scheduler.run(purpose, searched, engine, Some(work))
    };
    // The saturated search has the runs of links that lose, repeat and reorder, and no others.
    let is_exact = bounded
        .model()
        .is_some_and(|model| model.links == Links::Lossy && model.duplicates && !model.fifo);
    // Where the breadth-first search may be the only one that can answer, it gets half the budget.
    let budget = bounded.question.budget.budget.filter(|_| !is_exact && !has_any);
    let most = budget.map_or(f64::INFINITY, |time| time.as_secs_f64() / 2.0);
    let saturate = |scheduler: &mut Scheduler, seconds: Option<f64>| {
        saturated::search(scheduler, bounded, seconds.map(|own| Work::seconds(most.min(own))))
    };
    if has_others {
        saturate(scheduler, (!has_any).then_some(2.0))?;
    } else {
        // Only the breadth-first search has no bound on the retries of a request.
        if !is_exact || bounds.has_any_restarts() {
            search(scheduler, "first search", TINY)?;
        }
        let seconds = if is_exact { 15.0 } else { 10.0 };
        let needs_more_work = is_open(&scheduler.ledger) && saturate(scheduler, Some(seconds))?;
        // On better links, the saturated search has many runs that were not asked for.
        let may_end = !scheduler.ledger.asked.question.has_any_rounds();
        if needs_more_work && may_end && (is_exact || has_any) {
            search(scheduler, "search", USUAL.times(2))?;
            if is_open(&scheduler.ledger) {
                saturate(scheduler, (!has_any).then_some(60.0))?;
            }
        }
    }
    if matches!(scheduler.ledger.violation(), Some(Source::Saturated(_))) {
        search(scheduler, "shorter run", USUAL)
    } else if !is_open(&scheduler.ledger) {
        Ok(())
    } else if has_any {
        // Without a count of faults, the breadth-first search seldom has an end.
        let liveness = Some(SHORT_LIVENESS);
        let engine = Engine::Search(Search { liveness, is_optional: has_others, ..Search::WHOLE });
        scheduler.run("search", searched, engine, Some(scaled(bounded, USUAL)))
    } else {
        breadth_first::whole(scheduler, searched)
    }
}

/// Returns true if nothing is violated or spent, and no search has settled every requirement.
fn is_open(ledger: &Ledger) -> bool {
    let has_gap = |evidence: &Evidence| {
        evidence.findings.iter().any(|(_, finding)| matches!(finding, Finding::Open(_)))
    };
    let settles = |evidence: &Evidence| {
        matches!(evidence.scope, Scope::Network(..))
            && !(evidence.is_saturated() && has_gap(evidence))
    };
    ledger.is_clean() && !ledger.evidence.iter().any(|one| settles(one) || one.stopped.is_some())
}

/// Returns an experiment for liveness, and one for the other requirements as they were asked. No
/// process is correct in a cycle of crashes, so liveness gets one restart in place of any.
fn split_by_restarts(
    asked: &Experiment,
    required: &[&Required],
) -> Result<(Experiment, Option<Experiment>)> {
    let (liveness, safety): (Vec<&Required>, Vec<_>) =
        required.iter().partition(|required| required.class.is_liveness());
    if !asked.question.bounds.has_any_restarts() || liveness.is_empty() {
        return Ok((asked.clone(), None));
    }
    let once = asked.with(asked.question.clone().max_crashes(Max::Any).max_restarts(1))?;
    let mut question = asked.question.clone();
    question.subject.require = safety.iter().map(|required| required.name.into()).collect();
    Ok((once, (!safety.is_empty()).then(|| asked.with(question)).transpose()?))
}
