//! The breadth-first searches that several stages use, and their amounts of work.
//!
//! Terms:
//!
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - A ledger is *proved* if searches have covered every run of the question, without bounds of the
//!   plan's choice, and *unproved* if it is clean and not proved.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - The *narrow* experiment (`narrowed`) is the question within the small bounds that its protocol
//!   declares for a first search.
//! - A bound *cuts off* a run if it keeps the search from a step that is possible.
//! - A *probe* is a few random runs, whose counterexample is not minimised.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - A protocol is `in_rounds` if it is written as synchronous rounds. On a network, timers
//!   simulate those rounds. An experiment without a `network` runs in the rounds themselves.

use quorate_kernel::DefaultSearch;

use super::bounds::{first_timing, narrowed, with_defaults};
use super::ledger::Ledger;
use super::scheduler::Scheduler;
use crate::engine::{Engine, Search};
use crate::error::Result;
use crate::evidence::{Evidence, Source};
use crate::experiment::Experiment;
use crate::scope::Limit;
use crate::task::Task;
use crate::work::Work;

/// The work of a search for a shorter run, a deeper bound or an unclaimed requirement.
pub(super) const BRIEF: Work = Work::STATE.times(200_000);
/// The work after which a search first gives way to the other engines.
pub(super) const USUAL: Work = Work::STATE.times(1_000_000);
/// The work for infinite runs, if the question names bounds or liveness and has no budget.
pub(super) const LIVENESS: Work = Work::seconds(60.0);
/// The work for infinite runs, if the question names neither.
pub(super) const SHORT_LIVENESS: Work = Work::seconds(3.0);
/// The bounds on timeouts to which a search is raised while it stays small.
pub(super) const DEEPER_TIMEOUTS: [u16; 5] = [1, 2, 4, 8, 16];

/// Returns `work` once for each twenty seconds of the budget, and at least once.
pub(super) fn scaled(asked: &Experiment, work: Work) -> Work {
    work.times(asked.resources.time.map_or(1, |time| time.as_secs().div_ceil(20).max(1)))
}

/// Returns the options of a search that the question itself asks for. If there is a budget, only
/// that limits the search for infinite runs.
pub(super) fn as_asked(asked: &Experiment) -> Search {
    let liveness = if asked.deadline().is_some() { None } else { Some(LIVENESS) };
    Search { liveness, ..Search::WHOLE }
}

/// Searches every run within the bounds of the experiment, until the budget is spent. This is the
/// search that a checkpoint or further hosts are for. If the user has asked for a proof for all
/// ballots, its work is limited too.
pub(super) fn whole(scheduler: &mut Scheduler, experiment: &Experiment) -> Result<()> {
    // After a failed proof for all ballots the search only looks for a bug, and may have no end.
    let is_fallback = scheduler.ledger.asked.task == Task::AllBallots;
    let work = if is_fallback { Some(scaled(experiment, USUAL)) } else { None };

    let is_shared = experiment.resources.sharing.is_some();
    let search = Search { is_shared, ..as_asked(experiment) };
    scheduler.run("search", experiment, Engine::Search(search), work)
}

/// Returns true if the protocol leaves the bounds of its search to the plan: it declares none, or
/// is searched only because the durations of its timers can be followed. The plan may then raise
/// the bound on timeouts. `DefaultSearch::WHOLE` declares no bounds besides having no timeout.
pub(super) fn may_deepen(asked: &Experiment) -> bool {
    let descriptor = &asked.descriptor;
    descriptor.search == DefaultSearch::WHOLE
        || descriptor.default_search.is_none() && asked.scope.keeps_timer_order()
}

/// Returns true if the question names the group of a protocol with custom requirements. Such a user
/// wants a proof for that group, and will wait longer for it.
pub(super) fn wants_proof(asked: &Experiment) -> bool {
    asked.descriptor.has_own_problem && !asked.has_variations
}

/// Returns true if a search may still improve the answer: something is not proved, or the best
/// counterexample is a probe's, which is not minimised.
pub(super) fn is_unanswered(ledger: &Ledger) -> bool {
    matches!(ledger.violation(), Some(Source::Probe)) || ledger.is_unproved()
}

/// Returns true if the last search was finished, and its bound on timeouts has cut off a run.
pub(super) fn is_cut_off(ledger: &Ledger) -> bool {
    let found = ledger.last_search().and_then(Evidence::search_findings);
    found.is_some_and(|found| found.stopped.is_none() && found.cut_off.timers)
        && is_unanswered(ledger)
}

/// Returns true if the last job was a search that timeouts have cut off, and so small that a deeper
/// one may end.
pub(super) fn is_shallow(ledger: &Ledger) -> bool {
    let states_max = scaled(&ledger.asked, BRIEF.divided_by(10)).count_of(Work::STATE);
    let last = ledger.evidence.last().and_then(|evidence| evidence.statistics.search.as_ref());
    last.is_some_and(|search| search.states < states_max) && is_cut_off(ledger)
}

/// Returns the work of a search with more timeouts. In replayed code each `sleep` is a timeout, so
/// a search with few of them would cover little.
pub(super) fn brief_for_timeouts(asked: &Experiment) -> Work {
    if asked.own_bounds.is_some() { BRIEF.times(4) } else { BRIEF }
}

/// Raises the bound on timeouts while the searches stay small. The first search has had the
/// infinite runs without that bound, so these have only the finite ones.
pub(super) fn deepen(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    for timeouts in DEEPER_TIMEOUTS {
        if !is_shallow(&scheduler.ledger) {
            break;
        }
        let narrow = narrowed(asked, first_timing(asked), timeouts)?;
        let work = Some(scaled(asked, brief_for_timeouts(asked)));
        scheduler.run("more timeouts", &narrow, Engine::Search(Search::FINITE), work)?;
    }
    Ok(())
}

/// Makes the few small searches that a follow-up question gets.
pub(super) fn briefly(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    with_work(scheduler, asked, BRIEF)
}

/// Makes the small searches of a follow-up question, with so much work for the first. They are all
/// optional, because a follow-up question may not make the verdict inconclusive.
pub(super) fn with_work(scheduler: &mut Scheduler, asked: &Experiment, work: Work) -> Result<()> {
    if asked.network.is_none() {
        return scheduler.run("search", asked, Engine::Rounds, None);
    }

    let liveness = Some(SHORT_LIVENESS.divided_by(3));
    let engine = Engine::Search(Search { liveness, ..Search::OPTIONAL });
    let work = Some(scaled(asked, work));

    // If the question bounds the length of its runs, one search is all that it asks for.
    let limits = &asked.scope.limits;
    if limits.named(Limit::Timeouts).is_some() || limits.named(Limit::Rounds).is_some() {
        return scheduler.run("search", &with_defaults(asked)?, engine, work);
    }
    scheduler.run("search", &narrowed(asked, first_timing(asked), 0)?, engine, work)?;
    deepen(scheduler, asked)
}
