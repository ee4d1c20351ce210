//! The stages that prove custom requirements for any number of restarts and retransmissions.
//!
//! Such a search ends only if it has finitely many states. On links that keep the order or do not
//! duplicate, retransmitted messages pile up, so it has not. On links that lose, duplicate and
//! reorder, the messages in flight are a set, which is finite. Those *weaker links* have all runs
//! of the better ones, so a proof carries over, but a counterexample does not.
//!
//! Terms:
//!
//! - A protocol has *custom* requirements (`has_own_problem`) if it solves none of the catalogue's
//!   *standard* problems, such as consensus.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - A ledger is *proved* if searches have covered every run of the question, without bounds of the
//!   plan's choice, and *unproved* if it is clean and not proved.
//! - The scheduler's `run` does a job and gives its evidence to the ledger. `attempt` leaves the
//!   evidence to the caller, and it counts only after `accept`.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - The *narrow* experiment (`narrowed`) is the question within the small bounds that its protocol
//!   declares for a first search.
//! - A question is *bounded* (`is_bounded`) if it gives a bound, or asks for something that only a
//!   search within bounds can do. Otherwise it is about every run.
//! - `may_weaken_links` is true if lossy links have every run of better ones as far as the
//!   requirements can tell: the timing is asynchronous, and nothing counts losses or reads the
//!   messages in flight.
//! - *Coverage* records which code and which events the runs have exercised.

use quorate_kernel::{Faults, Links};

use super::bounds::{first_timing, narrowed, with_defaults};
use super::breadth_first::{
    BRIEF, SHORT_LIVENESS, USUAL, brief_for_timeouts, is_cut_off, is_shallow, scaled, wants_proof,
};
use super::scheduler::Scheduler;
use crate::engine::{Engine, NetworkRunner, Search};
use crate::error::Result;
use crate::experiment::Experiment;
use crate::question::Max;
use crate::work::Work;

/// The work of a first attempt, which ends soon where messages pile up.
const SHORT: Work = Work::STATE.times(30_000);

/// Searches with any number of restarts and timeouts, for all requirements but liveness. No process
/// is correct in an endless cycle of crashes.
pub(super) fn any_restarts(scheduler: &mut Scheduler, narrow: &Experiment) -> Result<()> {
    // The standard problems get this from the saturated search.
    if !narrow.has_restarts() || !narrow.descriptor.has_own_problem || narrow.faults > Faults::Crash
    {
        return Ok(());
    }

    let mut question = narrow.question.clone().max_crashes(Max::Any).max_restarts(Max::Any);
    question.subject.require.clear();
    for required in narrow.requirements()?.required {
        if !required.class.is_liveness() {
            question.subject.require.push(required.name.into());
        }
    }
    if question.subject.require.is_empty() {
        return Ok(());
    }

    // The user has not asked for this search, so it is no error if the protocol refuses it.
    let Some(unlimited) = narrow.try_with(question) else { return Ok(()) };
    let is_searchable =
        NetworkRunner::new(&unlimited).is_ok_and(|runner| runner.check_searchable().is_ok());
    if is_searchable && scheduler.ledger.is_unproved() {
        on_any_links(
            scheduler,
            &unlimited,
            Search { any_timeouts: true, ..Search::FINITE },
            BRIEF,
        )?;
    }
    Ok(())
}

/// Drops the bound on timeouts, if the states are likely to be finite without it.
pub(super) fn any_timeouts(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    narrow: &Experiment,
) -> Result<()> {
    // The standard problems need ballots or rounds, which grow with the timeouts. So they are tried
    // only if they have stayed small so far.
    let may_be_finite = if asked.descriptor.has_own_problem {
        is_cut_off(&scheduler.ledger)
    } else {
        is_shallow(&scheduler.ledger)
    };
    if !may_be_finite {
        return Ok(());
    }

    let work = if wants_proof(asked) { USUAL } else { brief_for_timeouts(asked) };
    let work = scaled(asked, work);
    let search = Search { any_timeouts: true, ..Search::FINITE };
    scheduler.run("any timeouts", narrow, Engine::Search(search), Some(work))
}

/// Searches an experiment briefly as it is, then on weaker links, and at last with all the `work`.
/// It stops as soon as one of those searches has an answer.
pub(super) fn on_any_links(
    scheduler: &mut Scheduler,
    experiment: &Experiment,
    search: Search,
    work: Work,
) -> Result<()> {
    if briefly_on_any_links(scheduler, experiment, search)? {
        return Ok(());
    }
    scheduler.run("any number", experiment, Engine::Search(search), Some(scaled(experiment, work)))
}

/// Searches an experiment briefly as it is, and then on weaker links. Returns true if one of the
/// two searches has an answer.
pub(super) fn briefly_on_any_links(
    scheduler: &mut Scheduler,
    experiment: &Experiment,
    search: Search,
) -> Result<bool> {
    let brief = Search { is_optional: true, ..search };
    scheduler.run("any number", experiment, Engine::Search(brief), Some(SHORT))?;
    // An optional search has findings only if it was finished.
    let is_finished =
        scheduler.ledger.evidence.last().is_some_and(|last| !last.findings.is_empty());
    if is_finished || !scheduler.ledger.is_clean() {
        return Ok(true);
    }
    on_weaker_links(scheduler, experiment, search)
}

/// Tries to prove liveness on lossy links that keep the order or do not duplicate. Retransmissions
/// pile up there, so no search of those links themselves comes to an end.
pub(super) fn retransmissions(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let piles_up = asked
        .model()
        .is_some_and(|model| model.links == Links::Lossy && (model.fifo || !model.duplicates));
    if !piles_up || !asked.descriptor.has_own_problem {
        return Ok(());
    }
    let runner = NetworkRunner::new(asked)?;
    if !runner.judges_liveness() || runner.check_searchable().is_err() {
        return Ok(());
    }

    let narrow = if asked.is_bounded() {
        with_defaults(asked)?
    } else {
        narrowed(asked, first_timing(asked), 0)?
    };
    let search = Search {
        liveness: Some(SHORT_LIVENESS.divided_by(3)),
        any_timeouts: !asked.is_bounded(),
        ..Search::OPTIONAL
    };
    on_weaker_links(scheduler, &narrow, search)?;
    Ok(())
}

/// Searches on weaker links. Returns true if every requirement holds there. Otherwise the evidence
/// is dropped, because its counterexample may need those links.
fn on_weaker_links(
    scheduler: &mut Scheduler,
    experiment: &Experiment,
    search: Search,
) -> Result<bool> {
    let Some(weaker) = with_weaker_links(experiment)? else { return Ok(false) };
    let engine = Engine::Search(Search { is_optional: true, ..search });
    let work = Some(scaled(experiment, BRIEF));
    let mut proof = scheduler.attempt("weaker links", &weaker, engine, work)?;
    if proof.findings.is_empty() || !proof.findings.iter().all(|(_, finding)| finding.holds()) {
        return Ok(false);
    }

    // Code that only weaker links exercise is not exercised by the runs that were asked for. So the
    // coverage comes from a short search of the real links.
    let engine = Engine::Search(Search { any_timeouts: search.any_timeouts, ..Search::FINITE });
    let real = scheduler.attempt("coverage", experiment, engine, Some(SHORT))?;
    proof.covered = real.covered;
    proof.statistics.fired_rules = real.statistics.fired_rules;
    scheduler.accept(proof);
    Ok(true)
}

/// Returns the experiment with weaker links, if those are other links and cover the real ones.
fn with_weaker_links(experiment: &Experiment) -> Result<Option<Experiment>> {
    let mut question = experiment.question.clone().links(Links::Lossy);
    question.model.fifo = false;
    question.model.reorder = true;
    question.model.no_duplicates = false;
    // The protocol may claim less on those links, so the same requirements are named.
    let required = experiment.requirements()?.required;
    question.subject.require = required.iter().map(|required| required.name.into()).collect();

    let Some(weaker) = experiment.try_with(question) else { return Ok(None) };
    // Without `may_weaken_links`, a proof on lossy links would say nothing of the real ones.
    let is_useful = weaker.model() != experiment.model()
        && weaker.has_duplicates()
        && weaker.may_weaken_links();
    Ok(is_useful.then_some(weaker))
}
