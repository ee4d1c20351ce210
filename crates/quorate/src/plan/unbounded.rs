//! The stages for a question about every run on a network, which no single engine can answer.
//!
//! Cheap searches for bugs come first, since most protocols that are checked have one. The proof
//! within bounds follows, and the guided searches then look beyond its bounds. Each stage is
//! skipped once there is a counterexample, or a proof for every run.
//!
//! The *narrow* experiment is the question within the small bounds that its protocol declares. Its
//! breadth-first search finds shortest counterexamples, and is a proof if no bound cuts off a run.
//!
//! Terms:
//!
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - A ledger is *proved* if searches have covered every run of the question, without bounds of the
//!   plan's choice, and *unproved* if it is clean and not proved.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - A *variation* is the question with another group, model or parameter for which the protocol
//!   also claims to be correct. Its counterexample counts, and its proof does not. `has_variations`
//!   is true for a check that names no particular system, and so tries them.
//! - A protocol has *custom* requirements (`has_own_problem`) if it solves none of the catalogue's
//!   *standard* problems, such as consensus.
//! - A *guided* search makes runs that the fuzzer steers. It can find a counterexample, and proves
//!   nothing.
//! - A *probe* is a few random runs, whose counterexample is not minimised.
//! - A bound *cuts off* a run if it keeps the search from a step that is possible.
//! - *GST* is the time from which a partially synchronous network is timely.
//! - The *shared* search is the one breadth-first search of a check that is saved in a checkpoint
//!   file or divided among several machines (*hosts*).

use quorate_checker::StopReason;
use quorate_kernel::Timing;
use quorate_kernel::any::is_no_panic;

use super::bounds::{self, first_timing, narrowed};
use super::breadth_first::{
    self, BRIEF, SHORT_LIVENESS, USUAL, is_unanswered, may_deepen, wants_proof,
};
use super::deepening::{self, Deepening};
use super::guided::PROBE;
use super::ledger::Ledger;
use super::scheduler::Scheduler;
use super::{ballots, finite, follow_up, guided, smaller_cases};
use crate::engine::{Engine, NetworkRunner, Search, may_be_sparse};
use crate::error::Result;
use crate::evidence::{Evidence, Stop};
use crate::experiment::Experiment;
use crate::judge::{is_settled, needs_asynchrony};
use crate::question::SEARCHED_MAX;
use crate::scope::Limit;
use crate::task::Task;
use crate::work::Work;

/// The work of a probe for replayed code. Its states never merge, so random runs reach a deep bug
/// long before a breadth-first search does, and the usual work would pay for only one or two.
const REPLAY_PROBE: Work = PROBE.times(16);
/// The work of a search that ends before a smaller case would be worth its start.
const SMALL: Work = Work::STATE.times(150_000);
/// The work of the search for a cycle, once a random run has violated liveness.
const CYCLE_WORK: Work = Work::seconds(0.2);
/// The work of the last search for a question that has no other proof.
const LAST_SEARCH: Work = Work::STATE.times(10_000_000);

/// If each level of a search has so many times the states of the one before, the last search would
/// get only two levels further.
const HOPELESS_GROWTH: u64 = 3;

/// What the stages of one check share.
struct Stages<'a> {
    asked: &'a Experiment,
    /// Whether the protocol may be searched breadth first at all.
    is_searchable: bool,
    /// The narrow experiment, if a search can take the protocol and the group.
    narrow: Option<Experiment>,
    /// Whether the saturated search can prove some requirement. If so, a large breadth-first search
    /// would only delay that proof, and is put off.
    has_monotone: bool,
}

/// Combines the engines. Returns the experiment of the breadth-first search, if there is one.
pub(super) fn check(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Option<Experiment>> {
    let runner = NetworkRunner::new(asked)?;
    let mut is_searchable = allows_search(asked);
    if is_searchable {
        // Beside a theorem, random runs are enough for what no search can take.
        match runner.check_searchable() {
            Err(_) if scheduler.ledger.has_theorem() => is_searchable = false,
            result => result?,
        }
    }

    // 1. Liveness that the user names gets a search of its own, since the later stages give the
    //    infinite runs little work. If nothing else is asked, those stages have nothing to add.
    let names_liveness = !asked.question.subject.require.is_empty() && runner.judges_liveness();
    if names_liveness && !scheduler.ledger.is_proved() {
        let mut judged = runner.required.iter();
        let has_safety =
            judged.any(|required| !required.class.is_liveness() && !is_no_panic(required.name));
        let searched = search_named_liveness(scheduler, asked, !has_safety)?;
        if !has_safety {
            follow_up::variations(scheduler, asked)?;
            return Ok(Some(searched));
        }
    }

    let stages = Stages::new(asked, &runner, is_searchable)?;

    // 2. A few random runs and a small search find most bugs, each with its shortest run.
    // 3. Thousands of random runs find the bugs that need more faults than that search has had.
    stages.find_shallow_bugs(scheduler)?;

    // 4. Brief random runs of the variations find most bugs that need other parameters.
    // 5. The proof comes before the long guided searches, so that the user sees it early. Those run
    //    beside it if there are threads for them.
    guided::search_after(
        scheduler,
        asked,
        |scheduler| stages.prove(scheduler),
        |scheduler, proof| stages.widen(scheduler, proof),
    )?;

    // 6. The last search has no natural end, so it gets whatever the others have left.
    stages.last_search(scheduler)?;

    // A theorem takes groups that no search does. Random runs have tested what it leaves open.
    if scheduler.ledger.has_theorem() {
        scheduler.forget_searches(Stop::Engine(StopReason::TooManyInitialConfigs));
    }
    Ok(stages.narrow)
}

/// Makes only the first stages of [`check`], which cost less than a theorem.
pub(super) fn find_shallow_bugs(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let runner = NetworkRunner::new(asked)?;
    let is_searchable = allows_search(asked) && runner.check_searchable().is_ok();
    Stages::new(asked, &runner, is_searchable)?.find_shallow_bugs(scheduler)
}

/// A protocol may turn its default search off, or leave the bounds of that search to the plan.
fn allows_search(asked: &Experiment) -> bool {
    asked.descriptor.search.enabled || may_deepen(asked)
}

/// Returns false for a group that is too large for a search even to begin.
fn fits_a_search(asked: &Experiment, runner: &NetworkRunner<'_>) -> bool {
    asked.everyone().n <= SEARCHED_MAX && runner.has_few_inputs()
}

/// Returns the narrow experiment. Partial synchrony is searched as asynchrony, which has all of its
/// runs in fewer states.
fn first_experiment(asked: &Experiment) -> Result<Experiment> {
    narrowed(asked, first_timing(asked), asked.descriptor.search.timers.into())
}

impl<'a> Stages<'a> {
    fn new(asked: &'a Experiment, runner: &NetworkRunner<'_>, is_searchable: bool) -> Result<Self> {
        let mut narrow = None;
        if is_searchable && fits_a_search(asked, runner) {
            narrow = Some(first_experiment(asked)?);
        }
        Ok(Self { asked, is_searchable, narrow, has_monotone: !runner.monotone().is_empty() })
    }

    fn find_shallow_bugs(&self, scheduler: &mut Scheduler) -> Result<()> {
        self.first_search(scheduler)?;
        if is_unanswered(&scheduler.ledger) {
            guided::sample(scheduler, self.asked)?;
        }
        Ok(())
    }

    /// Makes a probe and a narrow search, and then looks for a deadlock. Without a narrow
    /// experiment, it only tries the search for networks with few links.
    fn first_search(&self, scheduler: &mut Scheduler) -> Result<()> {
        let asked = self.asked;
        if !scheduler.ledger.is_clean() {
            return Ok(());
        }

        let Some(narrow) = &self.narrow else {
            // A large group can still be searched if it uses few links, as a ring does.
            if self.is_searchable && may_be_sparse(asked) && scheduler.ledger.is_unproved() {
                let search = Search { is_sparse: true, ..first_options(asked, true) };
                let work = Some(first_work(asked));
                let large = first_experiment(asked)?;
                scheduler.run("sparse search", &large, Engine::Search(search), work)?;
            }
            return Ok(());
        };

        if !scheduler.ledger.is_proved() {
            let is_replayed = asked.own_bounds.is_some();
            let work = if is_replayed { REPLAY_PROBE } else { PROBE };
            scheduler.run("probe", asked, Engine::Probe, Some(work))?;
            // If the probe has a counterexample, the search only looks for a shorter one.
            let is_answered = !scheduler.ledger.is_clean();
            let work = if is_answered || self.has_monotone { BRIEF } else { first_work(asked) };
            search_narrow(scheduler, narrow, work, is_answered)?;
        }
        follow_up::deadlock(scheduler, asked)
    }

    /// Proves the monotone requirements: for all ballots if possible, and else within small bounds.
    fn prove(&self, scheduler: &mut Scheduler) -> Result<Option<Deepening<'a>>> {
        let runner = NetworkRunner::new(self.asked)?;
        let evidence = &scheduler.ledger.evidence;
        let is_open = |name: &&str| !is_settled(self.asked, evidence, name);
        let is_done =
            scheduler.ledger.has_theorem() && !runner.provable_by_ballots().iter().any(is_open);
        if is_done || !fits_a_search(self.asked, &runner) {
            return Ok(None);
        }

        // A question about all ballots comes here only after that proof has failed.
        if scheduler.ledger.is_unproved() && scheduler.ledger.asked.task != Task::AllBallots {
            ballots::prove(scheduler, self.asked)?;
        }
        if !scheduler.ledger.is_unproved() {
            return Ok(None);
        }
        deepening::prove(scheduler, self.asked)
    }

    /// Covers more runs: with higher bounds, with the search that was put off, and in variations.
    fn widen(&self, scheduler: &mut Scheduler, proof: Option<Deepening<'_>>) -> Result<()> {
        if let Some(proof) = proof {
            proof.widen(scheduler)?;
        }
        let Some(narrow) = &self.narrow else { return Ok(()) };

        // Beside a proof within bounds, that search is worth its work only if it may prove more.
        let has_proof = scheduler.ledger.has_other_proof();
        let is_worthwhile = !has_proof || may_cover_every_run(&scheduler.ledger);
        if self.has_monotone && is_worthwhile && has_too_many_states(&scheduler.ledger, narrow) {
            search_narrow(scheduler, narrow, first_work(self.asked), has_proof)?;
        }
        follow_up::variations(scheduler, self.asked)
    }

    /// Repeats the narrow search with much more work, if it has been too large so far.
    fn last_search(&self, scheduler: &mut Scheduler) -> Result<()> {
        let Some(narrow) = &self.narrow else { return Ok(()) };
        if !is_out_of_work(&scheduler.ledger, narrow) {
            return Ok(());
        }

        // For a standard problem the narrow search only looks for bugs, unless it may cover every
        // run. Its requirements are tested whether or not it ends.
        let ledger = &scheduler.ledger;
        let is_proof = self.asked.descriptor.has_own_problem;
        let is_promising = !is_hopeless(ledger) && (is_proof || may_cover_every_run(ledger));
        let is_shared = self.asked.resources.sharing.is_some();

        // Unless the user has provided for a long search, it is made only as a last resort.
        let has_proof = ledger.has_other_proof();
        let is_last_resort = !has_proof && has_too_many_states(ledger, narrow);
        let is_wanted = if expects_long_search(self.asked) {
            is_proof || is_promising || is_shared
        } else {
            is_last_resort && (is_promising || is_shared)
        };
        if is_wanted {
            run_last_search(scheduler, narrow, first_options(self.asked, has_proof))?;
        }

        if !is_proof {
            scheduler.forget_searches(Stop::States);
        }
        Ok(())
    }
}

/// Returns true if the states of the last search have grown so fast that more work would not finish
/// it.
fn is_hopeless(ledger: &Ledger) -> bool {
    let Some(found) = ledger.last_search().and_then(Evidence::search_findings) else {
        return false;
    };
    found.stopped.is_some()
        && HOPELESS_GROWTH.saturating_pow(found.explored.depth) <= found.explored.states
}

/// Returns true if the user has given time for a long search, or continues one.
fn expects_long_search(asked: &Experiment) -> bool {
    let resumes = asked.resources.sharing.as_ref().is_some_and(|sharing| sharing.resume.is_some());
    asked.deadline().is_some() || resumes
}

/// Runs the search that a checkpoint is for. If it can be saved, its work needs no limit.
fn run_last_search(scheduler: &mut Scheduler, narrow: &Experiment, search: Search) -> Result<()> {
    let is_shared = narrow.resources.sharing.is_some();
    let work = if is_shared || narrow.deadline().is_some() { None } else { Some(LAST_SEARCH) };
    scheduler.run("last search", narrow, Engine::Search(Search { is_shared, ..search }), work)
}

fn first_work(asked: &Experiment) -> Work {
    // For a design this search is the proof, and each of its steps may cost an interpreter much.
    let is_interpreted = asked.capabilities.handler_cost > 1;
    let factor = if asked.descriptor.has_own_problem && is_interpreted { 3 } else { 1 };
    USUAL.times(if wants_proof(asked) { 2 * factor } else { factor })
}

/// Returns the options of a narrow search. `may_deepen` is true if the protocol leaves the bounds
/// of its search to the plan.
fn first_options(asked: &Experiment, is_optional: bool) -> Search {
    // Within the bounds that a protocol declares, the infinite runs can hardly prove anything.
    let liveness = if may_deepen(asked) { SHORT_LIVENESS } else { Work::ZERO };
    Search { liveness: Some(liveness), is_optional, ..Search::WHOLE }
}

/// Returns true if nothing is violated, and the last search was of this experiment, and has
/// stopped at the plan's limit.
fn is_out_of_work(ledger: &Ledger, experiment: &Experiment) -> bool {
    let Some(last) = ledger.last_search() else { return false };
    last.experiment.question == experiment.question
        && last.stopped == Some(Stop::States)
        && ledger.is_clean()
}

/// Returns true if the last search was of this experiment, and had too little work even for the
/// finite runs.
fn has_too_many_states(ledger: &Ledger, experiment: &Experiment) -> bool {
    let found = ledger.last_search().and_then(Evidence::search_findings);
    is_out_of_work(ledger, experiment) && found.is_some_and(|found| found.stopped.is_some())
}

/// Returns true if a finished narrow search might leave no gap: no bound has cut off a run so far,
/// and there are no restarts, which it always bounds.
fn may_cover_every_run(ledger: &Ledger) -> bool {
    let found = ledger.last_search().and_then(Evidence::search_findings);
    found.is_some_and(|found| !found.cut_off.any()) && !ledger.asked.has_restarts()
}

/// Searches the narrow experiment, and then with more faults or with GST if its result calls for
/// it.
fn search_narrow(
    scheduler: &mut Scheduler,
    narrow: &Experiment,
    work: Work,
    is_optional: bool,
) -> Result<()> {
    let asked = &scheduler.ledger.asked.clone();
    // A search with exact durations often cannot end, so the verdict must not depend on it.
    let options = first_options(asked, is_optional || narrow.scope.has_exact_durations());

    // A design has no proof but this search, so its author should not wait long for a first answer.
    let begins_small = !is_optional && smaller_cases::exist(asked);
    if !(begins_small && search_if_small(scheduler, narrow, options)?) {
        if begins_small {
            smaller_cases::prove(scheduler, asked)?;
        }
        if is_optional || scheduler.ledger.is_clean() {
            scheduler.run("first search", narrow, Engine::Search(options), Some(work))?;
        }
    }

    if may_deepen(asked) {
        // The protocol leaves the bounds to the plan, so they are raised while the states stay few.
        breadth_first::deepen(scheduler, asked)?;
        finite::any_timeouts(scheduler, asked, narrow)?;
        finite::any_restarts(scheduler, narrow)?;
    }

    // An asynchronous counterexample to liveness says nothing of partial synchrony.
    let needs_gst = scheduler.ledger.evidence.iter().any(|evidence| {
        evidence.counterexamples().any(|(_, found)| needs_asynchrony(asked, found))
    });
    if needs_gst {
        let settled = narrowed(asked, Timing::Partial, asked.descriptor.search.timers.into())?;
        let options = first_options(asked, settled.scope.has_exact_durations());
        scheduler.run("after GST", &settled, Engine::Search(options), Some(USUAL))?;
    }
    Ok(())
}

/// Searches an experiment with so little work that nobody waits for it. Returns true if that was
/// enough to finish, or to find a counterexample.
fn search_if_small(scheduler: &mut Scheduler, narrow: &Experiment, search: Search) -> Result<bool> {
    let optional = Engine::Search(Search { is_optional: true, ..search });
    let evidence = scheduler.attempt("first search", narrow, optional, Some(SMALL))?;

    // An optional search has no findings if it has run out of work.
    let has_answer = !evidence.findings.is_empty();
    if has_answer {
        scheduler.accept(evidence);
    }
    Ok(has_answer)
}

/// Searches the infinite runs in which no timer fires before GST, and returns that experiment.
/// `is_main` says whether the check has no other breadth-first search.
fn search_named_liveness(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    is_main: bool,
) -> Result<Experiment> {
    let mut limits = bounds::declared_limits(asked);
    limits.set(Limit::Timeouts, 0);
    let mut narrow = asked.with_limits(&limits)?;
    if !is_main {
        narrow.resources.sharing = None;
    }

    // The first attempt soon gives way to the guided searches, or leaves them half of a budget. If
    // random runs stall already, it only looks for a cycle, which is the better counterexample.
    let stalls = scheduler.attempt("probe", asked, Engine::Probe, Some(PROBE))?.is_violated();
    let liveness = match asked.resources.time {
        Some(time) => Work::seconds(time.as_secs_f64() / 2.0),
        None if stalls => CYCLE_WORK,
        None => SHORT_LIVENESS,
    };
    let search = Search { liveness: Some(liveness), ..Search::WHOLE };
    scheduler.run("first search", &narrow, Engine::Search(search), Some(USUAL))?;

    // Beside safety, the proof for all ballots has its place among the later stages. And a question
    // about all ballots comes here only after that proof has failed.
    let is_tried = scheduler.ledger.asked.task == Task::AllBallots;
    if is_main && !is_tried && !stalls && scheduler.ledger.is_unproved() {
        ballots::prove_termination(scheduler, asked)?;
    }

    if scheduler.ledger.is_unproved() {
        guided::search(scheduler, asked)?;
    }
    if is_out_of_work(&scheduler.ledger, &narrow) && !scheduler.ledger.has_other_proof() {
        run_last_search(scheduler, &narrow, breadth_first::as_asked(asked))?;
    }

    // For a standard problem these searches only look for bugs, so naming its liveness must not
    // leave open what a plain check calls tested.
    if !asked.descriptor.has_own_problem && is_out_of_work(&scheduler.ledger, &narrow) {
        scheduler.forget_searches(Stop::States);
        if scheduler.ledger.is_unproved() {
            guided::sample(scheduler, asked)?;
        }
    }
    Ok(narrow)
}
