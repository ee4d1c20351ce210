//! Which jobs a question needs, in which order, and with how much work (decision 0062).
//!
//! Each strategy is a function in a module of its own. It reads the [`Ledger`], and gives jobs to
//! the [`Scheduler`]. No strategy asks who wrote the protocol, and none looks at the clock to
//! choose a job. Running out of time can only cut the plan short, and the verdict then says so.

mod ballots;
mod bounded;
mod bounds;
mod breadth_first;
mod deepening;
mod doubts;
mod finite;
mod follow_up;
mod guided;
mod ledger;
mod rounds;
mod saturated;
mod scheduler;
mod unbounded;
mod unreachable_bounds;

use quorate_kernel::Faults;
use quorate_trace::Outcome;

pub(crate) use self::ledger::Ledger;
use self::scheduler::Scheduler;
use crate::all_sizes::{self, Violations};
use crate::engine::{Engine, RoundsRunner, Search, check_unscripted};
use crate::error::{Result, refuse};
use crate::evidence::{Evidence, Finding};
use crate::experiment::{Experiment, Unclaimed};
use crate::judge::{Verdict, exceeded_bound, judge, violations};
use crate::note::Note;
use crate::question::{self, Bounds, Max, Method, Question};

/// Carries out the plan of a question, and reports each interim verdict.
///
/// # Errors
/// If no engine can answer the question as it is asked, or two engines disagree.
pub(crate) fn gather(asked: &Experiment) -> Result<Ledger> {
    unreachable_bounds::check(asked)?;

    // A report can learn of an interruption before the search has begun. A search that is to be
    // saved must begin all the same, so its question gets no interim verdicts.
    let reports = asked.question.method == Method::Check && !asked.question.files.has_checkpoint();
    let mut scheduler = Scheduler::new(asked, reports);
    answer(&mut scheduler, asked).map(|()| scheduler.ledger)
}

impl Ledger {
    /// Returns the verdict on the evidence, with the record of the jobs.
    ///
    /// # Errors
    /// See [`judge`].
    pub(crate) fn verdict(self) -> Result<Verdict> {
        judge(&self.asked, &self.evidence).map(|verdict| verdict.with_jobs(self.records))
    }
}

fn answer(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let has_opaque_states = asked.capabilities.has_opaque_states();
    match asked.question.method {
        Method::Run => scheduler.run("run", asked, Engine::Run, None),
        Method::Sweep => scheduler.run("sweep", asked, Engine::Sweep, None),
        Method::Check if asked.question.search.guided.is_some() => only_guided(scheduler, asked),
        Method::Check if has_opaque_states && asked.is_bounded() => {
            breadth_first::whole(scheduler, &bounds::completed(asked)?)
        }
        // Opaque states seldom recur, so no search of all runs gets past an election.
        Method::Check if has_opaque_states => only_guided(scheduler, asked),
        Method::Check if asked.question.is_about_all_sizes() => {
            let evidence = all_sizes::prove(asked, violations_at_one_size)?;
            scheduler.accept(evidence);
            Ok(())
        }
        Method::Check => check(scheduler, asked),
    }
}

fn check(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    if asked.question.has_any_rounds() {
        any_rounds(scheduler, asked)?;
    } else {
        let searched = search(scheduler, asked)?;
        check_unclaimed(scheduler, asked, searched.as_ref())?;
    }
    follow_up::reachability(scheduler, asked, answer)?;
    if asked.network.is_some() {
        doubts::doubt(scheduler, asked)?;
    }
    if scheduler.ledger.is_clean() {
        let notes = Vec::from_iter(all_sizes::note(asked));
        scheduler.accept(Evidence { notes, ..Evidence::new(asked) });
    }
    Ok(())
}

/// Searches for the requirements of a question. Returns the experiment of its breadth-first search.
fn search(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Option<Experiment>> {
    if asked.network.is_none() {
        return rounds::check(scheduler, asked).map(|()| None);
    }
    finite::retransmissions(scheduler, asked)?;
    if asked.is_bounded() {
        bounded::check(scheduler, asked)
    } else {
        unbounded::check(scheduler, asked)
    }
}

/// Tries the proof for any number of rounds. Without one, the usual searches look for a run.
fn any_rounds(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let mut usual = asked.question.clone().group(asked.group);
    (usual.subject.rounds, usual.bounds.max_entries, usual.files.certificate) = (None, None, None);
    if usual.subject.require.is_empty() {
        let safety =
            asked.requirements()?.required.into_iter().filter(|own| !own.class.is_progress());
        usual.subject.require = safety.map(|required| required.name.into()).collect();
    }
    let usual = asked.with(usual)?;
    let unbounded = asked.with(Question { bounds: Bounds::default(), ..usual.question.clone() })?;
    // The random runs tell whether the protocol has ballots. They keep to no bounds.
    let mut probe =
        scheduler.attempt("probe", &unbounded, Engine::Probe, Some(unbounded::PROBE))?;
    probe.findings.retain(|(_, finding)| {
        matches!(finding, Finding::Violated(run) if exceeded_bound(asked, run).is_none())
    });
    scheduler.accept(probe);
    ballots::prove(scheduler, asked)?;
    let outcome = judge(asked, &scheduler.ledger.evidence)?.outcome;
    let mut notes = scheduler.ledger.evidence.iter().flat_map(|evidence| &evidence.notes);
    let is_narrow = notes.any(|note| matches!(note, Note::NoWiderProof(_)));
    if scheduler.ledger.is_clean()
        && (is_narrow || !matches!(outcome, Outcome::Proved | Outcome::NotTested))
    {
        search(scheduler, &usual)?;
    }
    Ok(())
}

/// Leaves out the exhaustive search, and refuses what only that can honour.
fn only_guided(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let Question { bounds, search, .. } = &asked.question;
    let is_bounded = if asked.network.is_some() {
        check_unscripted(asked)?;
        asked.is_bounded()
    } else {
        RoundsRunner::new(asked)?.check_searchable()?;
        asked.flips > 0 || asked.fault_model().is_lossy() || *bounds != Bounds::default()
    };
    let plain = question::Search { guided: search.guided, ..question::Search::default() };
    if is_bounded || *search != plain {
        refuse!("guided" => "only a search of every run can answer this question: leave out \
            `guided`, or the options that bound or steer that search");
    }
    if asked.capabilities.has_opaque_states() {
        return guided::in_passes(scheduler, asked);
    }
    guided::sample(scheduler, asked)?;
    if asked.network.is_some() && scheduler.ledger.is_clean() {
        guided::search(scheduler, asked)?;
    }
    Ok(())
}

/// Outside its bound, a protocol often breaks a requirement that it never claims. On a network
/// those need far more states, so they come last, and get few. `searched` is the experiment that
/// the claimed ones were searched in.
fn check_unclaimed(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    searched: Option<&Experiment>,
) -> Result<()> {
    let Question { subject, bounds, files, .. } = &asked.question;
    if asked.network.is_none()
        || asked.faults == Faults::Crash && bounds.max_crashes == Some(Max::Count(0))
        || !asked.is_outside_bound()
        || !subject.require.is_empty()
        || files.is_shared()
    {
        return Ok(());
    }
    let widened = |experiment: &Experiment| {
        let mut experiment = experiment.clone();
        experiment.unclaimed = Unclaimed::All;
        experiment
    };
    if let Some(searched) = searched.filter(|_| scheduler.ledger.is_clean()) {
        let liveness = Some(breadth_first::SHORT_LIVENESS);
        let engine = Engine::Search(Search { liveness, ..Search::OPTIONAL });
        scheduler.run("unclaimed", &widened(searched), engine, Some(breadth_first::BRIEF))?;
    }
    if !asked.is_bounded() && scheduler.ledger.is_clean() {
        guided::sample(scheduler, &widened(asked))?;
    }
    Ok(())
}

/// Returns the violations that the judge accepts for a question about one size.
fn violations_at_one_size(asked: &Experiment) -> Result<Violations> {
    let mut scheduler = Scheduler::new(asked, false);
    answer(&mut scheduler, asked)?;
    let evidence = &scheduler.ledger.evidence;
    drop(judge(asked, evidence)?);
    let found = violations(asked, evidence).into_iter();
    Ok(found.map(|(_, required, counterexample)| (*required, counterexample.clone())).collect())
}
