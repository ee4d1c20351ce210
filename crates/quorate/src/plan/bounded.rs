//! The stages for a question that gives bounds.
//!
//! Two engines can search every run within bounds. The breadth-first search decides any
//! requirement, and finds shortest counterexamples. The saturated search decides only the
//! *monotone* ones, which stay violated once they are. It has the runs of links that lose,
//! duplicate and reorder, so on better links it may have violations that are not real. Either
//! engine can be far faster than the other, so they take turns.
//!
//! Terms:
//!
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - A ledger is *proved* if searches have covered every run of the question, without bounds of the
//!   plan's choice, and *unproved* if it is clean and not proved.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A limit is *named* if it is given, as a number or as `any`. The runs are *endless*
//!   (`names_endless_runs`) if `any` is named for the timeouts, or for the restarts without a
//!   number of crashes.
//! - The *shared* search is the one breadth-first search of a check that is saved in a checkpoint
//!   file or divided among several machines (*hosts*).
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - A bound *cuts off* a run if it keeps the search from a step that is possible.
//! - A task *needs the state graph* if its answer is read off all states, as bivalence and
//!   probabilities are.
//! - `no-panic` is the requirement that no handler of the protocol fails.

use quorate_kernel::Links;
use quorate_kernel::any::is_no_panic;

use super::breadth_first::{self, BRIEF, DEEPER_TIMEOUTS, SHORT_LIVENESS, USUAL, as_asked, scaled};
use super::ledger::Ledger;
use super::scheduler::Scheduler;
use super::{ballots, bounds, finite, follow_up, saturated};
use crate::engine::{Engine, NetworkRunner, Search, TERMINATION};
use crate::error::Result;
use crate::evidence::{Evidence, Source};
use crate::experiment::{Experiment, Required};
use crate::question::Max;
use crate::scope::Limit;
use crate::task::Task;
use crate::work::Work;

/// The work of a breadth-first search that is over before a saturated one is worth its start.
const TINY: Work = Work::STATE.times(10_000);

/// The experiments of a bounded check.
struct Searches {
    /// The question with the defaults of the bounds that it leaves out.
    bounded: Experiment,
    /// The experiment of the breadth-first search. No process is correct in an endless cycle of
    /// crashes, so if liveness is judged, this has one restart in place of any number.
    breadth_first: Experiment,
    /// Whether the two differ in that way.
    has_fewer_restarts: bool,
    has_monotone: bool,
    /// The requirements that only the breadth-first search can decide.
    non_monotone: Vec<Required>,
}

/// Searches every run within the bounds. Returns the experiment of the breadth-first search.
pub(super) fn check(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Option<Experiment>> {
    let bounded = bounds::with_defaults(asked)?;
    if let Task::Bivalence(steps) = asked.task {
        scheduler.run("search", &bounded, Engine::Bivalence(steps), None)?;
        return Ok(None);
    }
    let searches = Searches::new(bounded)?;

    // 1. The main search, unless weaker links or a proof for all ballots have answered already.
    searches.prove_non_monotone(scheduler, asked)?;
    if scheduler.ledger.is_unproved() {
        searches.decide(scheduler, asked)?;
    }

    // 2. The safety that the main search has had with fewer restarts than were asked for.
    if let Some(safety) = searches.safety_with_all_restarts()?
        && scheduler.ledger.is_clean()
    {
        finite::on_any_links(scheduler, &safety, Search::FINITE, USUAL)?;
    }

    // 3. Invariants hold trivially in a protocol that gets stuck, so a clean one is tested for
    //    that.
    follow_up::deadlock(scheduler, asked)?;
    Ok(Some(searches.breadth_first))
}

impl Searches {
    fn new(bounded: Experiment) -> Result<Self> {
        let runner = NetworkRunner::new(&bounded)?;
        let monotone = runner.monotone();
        let mut non_monotone = runner.required;
        non_monotone
            .retain(|required| !monotone.contains(&required.name) && !is_no_panic(required.name));

        let has_liveness = non_monotone.iter().any(|required| required.class.is_liveness());
        let has_fewer_restarts = has_liveness && bounded.scope.limits.names_any_restarts();
        let breadth_first = if has_fewer_restarts {
            bounded.with_limit(Limit::Crashes, Max::Any)?.with_limit(Limit::Restarts, 1)?
        } else {
            bounded.clone()
        };

        let has_monotone = !monotone.is_empty();
        Ok(Self { bounded, breadth_first, has_fewer_restarts, has_monotone, non_monotone })
    }

    /// Returns the experiment for the safety that is not monotone, if the breadth-first search has
    /// had too few restarts for it.
    fn safety_with_all_restarts(&self) -> Result<Option<Experiment>> {
        let safety = self.non_monotone.iter().filter(|required| !required.class.is_liveness());
        let names = Vec::from_iter(safety.map(|required| required.name.to_owned()));
        if !self.has_fewer_restarts || names.is_empty() {
            return Ok(None);
        }

        let mut question = self.bounded.question.clone();
        question.subject.require = names;
        self.bounded.with(question).map(Some)
    }

    /// An invariant and termination are not monotone, so their only other search may never end. For
    /// a protocol with ballots, this tries the proof for all once a short search has not sufficed.
    fn prove_non_monotone(&self, scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
        let is_wanted = asked.code.anonymous.is_some() && !asked.question.search.no_theorem;
        if !is_wanted || !scheduler.ledger.is_unproved() {
            return Ok(());
        }

        let mut provable = NetworkRunner::new(&self.bounded)?.provable_by_ballots();
        if !asked.question.subject.require.is_empty() {
            provable.push(TERMINATION);
        }
        if self.non_monotone.iter().any(|required| provable.contains(&required.name)) {
            let search = Search { liveness: Some(SHORT_LIVENESS), ..Search::OPTIONAL };
            scheduler.run(
                "first search",
                &self.breadth_first,
                Engine::Search(search),
                Some(USUAL),
            )?;
            ballots::prove_beyond_bounds(scheduler, asked)?;
        }
        Ok(())
    }

    /// Chooses the engines for the main search.
    fn decide(&self, scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
        let is_shared = asked.resources.sharing.is_some();

        if self.has_monotone && !is_shared {
            return self.take_turns(scheduler, asked);
        }
        if self.has_monotone && self.bounded.scope.limits.names_endless_runs() {
            // The saturated search cannot be shared, but may be the only one that comes to an end.
            self.saturate(scheduler, Some(15.0))?;
            if !needs_another_turn(&scheduler.ledger) {
                return Ok(());
            }
        }
        if self.has_monotone {
            // Only the breadth-first search can be shared, so it takes every turn that it can.
            return breadth_first::whole(scheduler, &self.breadth_first);
        }

        if !self.breadth_first.scope.limits.names_endless_runs() {
            breadth_first::whole(scheduler, &self.breadth_first)?;
            return raise_timeouts(scheduler, asked, &self.breadth_first);
        }

        // Without a count of faults the states may be endless. Weaker links may then give the
        // proof, whatever the resources are, and a long search is made only if the user has
        // provided for one.
        let search = as_asked(&self.breadth_first);
        if asked.deadline().is_none() && !is_shared {
            return finite::on_any_links(scheduler, &self.breadth_first, search, USUAL.times(3));
        }
        if finite::briefly_on_any_links(scheduler, &self.breadth_first, search)? {
            return Ok(());
        }
        breadth_first::whole(scheduler, &self.breadth_first)
    }

    /// Lets the saturated search begin, and the breadth-first search decide what is left.
    fn take_turns(&self, scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
        let may_be_endless = self.bounded.scope.limits.names_endless_runs();
        if self.non_monotone.is_empty() {
            self.alternate(scheduler, asked)?;
        } else {
            // The breadth-first search must run anyway, so the other gets only a short turn. With
            // endless runs it is the only one that can finish, and gets all the work it needs.
            if self.saturate(scheduler, if may_be_endless { None } else { Some(2.0) })? {
                ballots::prove_beyond_bounds(scheduler, asked)?;
            }
        }

        // The counterexample of a saturated search is real, but seldom the shortest.
        if matches!(scheduler.ledger.violation(), Some(Source::Saturated(_))) {
            return self.search_briefly(scheduler, "shorter run", USUAL);
        }
        if !needs_another_turn(&scheduler.ledger) {
            return Ok(());
        }
        if !may_be_endless {
            return breadth_first::whole(scheduler, &self.breadth_first);
        }

        let search = Search {
            liveness: Some(SHORT_LIVENESS),
            is_optional: !self.non_monotone.is_empty(),
            ..Search::WHOLE
        };
        let work = Some(scaled(&self.bounded, USUAL));
        scheduler.run("search", &self.breadth_first, Engine::Search(search), work)
    }

    /// If all requirements are monotone, either engine can answer alone. They get growing turns
    /// until one has.
    fn alternate(&self, scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
        let limits = &self.bounded.scope.limits;
        let may_be_endless = limits.names_endless_runs();
        let has_worst_links = self.has_worst_links();

        // On better links a breadth-first search may be tiny. With any restarts it is also the only
        // one that needs no bound on the retries of a request.
        if !has_worst_links || limits.names_any_restarts() {
            self.search_briefly(scheduler, "first search", TINY)?;
        }
        if !needs_another_turn(&scheduler.ledger) {
            return Ok(());
        }
        let needs_more_work =
            self.saturate(scheduler, Some(if has_worst_links { 15.0 } else { 10.0 }))?;
        if needs_more_work {
            ballots::prove_beyond_bounds(scheduler, asked)?;
        }
        if !needs_another_turn(&scheduler.ledger) {
            return Ok(());
        }

        // More work is wasted on better links, where most runs of the saturated search were not
        // asked for, and on a check that only follows a failed proof for all ballots.
        let is_fallback = scheduler.ledger.asked.task == Task::AllBallots;
        if !needs_more_work || is_fallback || !(has_worst_links || may_be_endless) {
            return Ok(());
        }
        self.search_briefly(scheduler, "search", USUAL.times(2))?;
        if needs_another_turn(&scheduler.ledger) {
            self.saturate(scheduler, if may_be_endless { None } else { Some(60.0) })?;
        }
        Ok(())
    }

    /// Returns true if the saturated search has exactly the runs that were asked for.
    fn has_worst_links(&self) -> bool {
        self.bounded
            .model()
            .is_some_and(|model| model.links == Links::Lossy && model.duplicates && !model.fifo)
    }

    /// Gives the saturated search a turn of so many `seconds` of work, or an unlimited one. Returns
    /// true if it has failed only for lack of work.
    fn saturate(&self, scheduler: &mut Scheduler, mut seconds: Option<f64>) -> Result<bool> {
        // If the breadth-first search may be the only one that can answer, it keeps half of a
        // budget.
        let may_fail = !self.has_worst_links() && !self.bounded.scope.limits.names_endless_runs();
        if may_fail && let Some(time) = self.bounded.resources.time {
            seconds = seconds.map(|seconds| seconds.min(time.as_secs_f64() / 2.0));
        }
        saturated::search(scheduler, &self.bounded, seconds.map(Work::seconds))
    }

    /// Gives the breadth-first search a turn. If that is too short, it says nothing.
    fn search_briefly(
        &self,
        scheduler: &mut Scheduler,
        purpose: &'static str,
        work: Work,
    ) -> Result<()> {
        let search = Search { is_optional: true, ..as_asked(&self.bounded) };
        scheduler.run(purpose, &self.breadth_first, Engine::Search(search), Some(work))
    }
}

/// Returns true if nothing is violated or stopped, and no search has decided every requirement.
fn needs_another_turn(ledger: &Ledger) -> bool {
    let ends_the_turns = |evidence: &Evidence| {
        // A breadth-first search that leaves a requirement open would do so again.
        // A search by ballots may not even have been asked for it.
        let is_open = evidence.findings.iter().any(|(_, finding)| finding.is_open());
        let leaves_work = evidence.is_saturated() && is_open || evidence.ballots().is_some();
        evidence.stopped.is_some() || evidence.network_search().is_some() && !leaves_work
    };
    ledger.is_unproved() && !ledger.evidence.iter().any(ends_the_turns)
}

/// If the question does not give the bound on timeouts, this raises it while the search stays tiny,
/// because the default is often one too few for a bug to show.
fn raise_timeouts(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    searched: &Experiment,
) -> Result<()> {
    // Probabilities are computed for one bound, which must stay the same.
    if asked.scope.limits.named(Limit::Timeouts).is_some() || asked.task.needs_state_graph() {
        return Ok(());
    }

    for timeouts in DEEPER_TIMEOUTS {
        let Some(last) = scheduler.ledger.evidence.last() else { break };
        let (Some(search), Some(found)) = (last.network_search(), last.search_findings()) else {
            break;
        };
        let is_tiny = found.stopped.is_none() && Work::STATE.times(found.explored.states) <= TINY;
        if !scheduler.ledger.is_clean() || !found.cut_off.timers || !is_tiny {
            break;
        }

        if search.timeouts_max.is_some_and(|most| u16::from(most) < timeouts) {
            let deeper = searched.with_limit(Limit::Timeouts, timeouts)?;
            scheduler.run("more timeouts", &deeper, Engine::Search(Search::FINITE), Some(BRIEF))?;
        }
    }
    Ok(())
}
