//! Which jobs a question needs, in which order, and with how much work (decision 0062).
//!
//! A plan is a list of stages, each of which is a function. A stage reads the [`Ledger`] of what is
//! known so far, and gives jobs to the [`Scheduler`]. A wrong plan can waste time or miss a proof,
//! but cannot give a wrong verdict, because the judge checks all evidence against the question.
//!
//! No stage asks who wrote the protocol, and none looks at the clock to choose a job. Running out
//! of time can only cut the plan short, and the verdict then says so.
//!
//! Terms:
//!
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - The *ledger* holds the evidence (the results) of a question's jobs so far. It is *clean* if
//!   nothing is violated and the user has not interrupted.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A question is *bounded* (`is_bounded`) if it gives a bound, or asks for something that only a
//!   search within bounds can do. Otherwise it is about every run.
//! - A *library* is outside code behind an adapter. Its states are *opaque* (`has_opaque_states`):
//!   the engines know only their names, and each new step is slow.
//! - A *theorem* is a proof for all sizes: for every n and f within the protocol's bound.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - An *obstacle* is a reason why the search by ballots gives neither a proof nor a real run, such
//!   as a handler that does more with ballots than copy and compare them.
//! - A requirement is *claimed* if the protocol says that it holds in some model, and *promised* if
//!   it says so for the model of the question.
//! - *Progress* is liveness or the absence of deadlock. Any other requirement is *safety*, which a
//!   finite prefix of a run can violate.
//! - A *probe* is a few random runs, whose counterexample is not minimised.
//! - A *guided* search makes runs that the fuzzer steers. It can find a counterexample, and proves
//!   nothing.
//! - An *optional* search is one that the verdict can do without: if it is unfinished and has no
//!   counterexample, it has no findings. `Search::FINITE` is optional and skips the infinite runs,
//!   and `Search::WHOLE` is not optional.
//! - A protocol is `in_rounds` if it is written as synchronous rounds. On a network, timers
//!   simulate those rounds. An experiment without a `network` runs in the rounds themselves.

mod assumptions;
mod ballots;
mod bounded;
mod bounds;
mod breadth_first;
mod certificate;
mod clocks;
mod deepening;
mod finite;
mod follow_up;
mod guided;
mod ledger;
mod rounds;
mod saturated;
mod scheduler;
mod sharing;
mod sizes;
mod smaller_cases;
mod so_far;
mod stalls;
mod theorem;
mod unbounded;
#[cfg(feature = "all-sizes")]
mod unproved_sizes;
mod unreachable_bounds;

use quorate_kernel::Faults;

pub(crate) use self::ledger::Ledger;
use self::scheduler::Scheduler;
pub(crate) use self::so_far::SoFar;
use crate::engine::{Engine, RoundsRunner, Search, check_clocks, check_unscripted};
use crate::error::{Result, refuse};
use crate::evidence::Finding;
use crate::experiment::{Experiment, Required, Unclaimed};
use crate::judge::{Verdict, exceeds_limits, is_settled, judge, needs_proof};
use crate::note::Note;
use crate::question::{self, Max, SEARCHED_MAX};
use crate::scope::{InfiniteRuns, Limit, Limits};
use crate::status::Status;
use crate::task::Task;

/// Some stages of a plan.
type Stages = fn(&mut Scheduler, &Experiment) -> Result<()>;

/// Carries out the plan of a question, and reports each interim verdict. Between its jobs, it keeps
/// `so_far` up to date.
///
/// # Errors
/// If no engine can answer the question as it is asked, or two engines disagree.
pub(crate) fn gather(asked: &Experiment, so_far: &SoFar) -> Result<Ledger> {
    check_clocks(asked)?;
    unreachable_bounds::check(asked)?;
    sharing::check(asked)?;

    so_far.update(&Ledger::new(asked));
    let mut scheduler = Scheduler::new(asked, asked.task.is_check().then_some(so_far));
    answer(&mut scheduler, asked)?;
    follow_up::settings(&mut scheduler, asked, answer)?;
    theorem::search_uncovered_variations(&mut scheduler, asked)?;
    certificate::write(&mut scheduler, asked)?;
    Ok(scheduler.ledger)
}

impl Ledger {
    /// Returns the verdict on the evidence, with the record of the jobs.
    ///
    /// # Errors
    /// See [`judge`].
    pub(crate) fn verdict(self) -> Result<Verdict> {
        let verdict = judge(&self.asked, &self.evidence)?;
        let notes = sharing::notes(&self, &verdict);
        Ok(verdict.with_jobs(self.records, notes))
    }
}

/// Chooses the plan for the task.
fn answer(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let is_library = asked.capabilities.has_opaque_states();
    match asked.task {
        Task::Run => scheduler.run("run", asked, Engine::Run, None),
        Task::Sweep => scheduler.run("sweep", asked, Engine::Sweep, None),
        Task::Guided(_) => {
            only_guided(scheduler, asked)?;
            follow_up::reachability(scheduler, asked, answer)
        }
        _ if is_library && asked.is_bounded() => {
            breadth_first::whole(scheduler, &bounds::with_defaults(asked)?)
        }
        // The states of a library seldom recur, so no search of all runs gets past an election.
        _ if is_library => only_guided(scheduler, asked),
        Task::AllSizes => sizes::check(scheduler, asked, answer, check_group),
        Task::Check | Task::AllBallots if theorem::comes_last(asked) => {
            check_group(scheduler, asked)?;
            theorem::prove_if_open(scheduler, asked)
        }
        Task::Check | Task::AllBallots | Task::Bivalence(_) | Task::Probabilities(_) => {
            theorem::prove(scheduler, asked)?;
            check_group(scheduler, asked)
        }
    }
}

/// The stages of a check of one group, for all that a theorem has left open.
fn check_group(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    // 1. The requirements come first, since a counterexample makes all later stages needless.
    let mut searched = None;
    if asked.task == Task::AllBallots {
        prove_for_all_ballots(scheduler, asked)?;
        scheduler.fall_back_on_reserve();
    } else {
        searched = search(scheduler, asked)?;
        scheduler.fall_back_on_reserve();

        // 2. What the protocol does not claim matters less, and needs more states.
        check_unclaimed(scheduler, asked, searched.as_ref())?;
    }

    // 3. A proof is vacuous unless the states that the protocol calls reachable are reached.
    follow_up::reachability(scheduler, asked, answer)?;

    // 4. Only now is it known which proofs stand, and so which assumptions are worth testing.
    assumptions::test(scheduler, asked)?;

    // 5. If any stage was stopped, a checkpoint must exist to continue from.
    sharing::save_if_stopped(scheduler, searched.as_ref())
}

/// Searches for the requirements of a question. Returns the experiment of its breadth-first search,
/// if it has one.
fn search(scheduler: &mut Scheduler, asked: &Experiment) -> Result<Option<Experiment>> {
    // No search takes a large group, so none can show that its theorem says something after all.
    let is_vacuous = asked.group.n > SEARCHED_MAX && scheduler.ledger.has_vacuous_theorem();
    if !scheduler.ledger.is_clean() || is_vacuous {
        return Ok(None);
    }
    if asked.network.is_none() {
        rounds::check(scheduler, asked)?;
        return Ok(None);
    }
    if scheduler.ledger.is_proved() {
        return Ok(None);
    }

    if asked.clocks().is_some() {
        clocks::check(scheduler, asked)?;
        return Ok(None);
    }

    // Where retransmissions pile up, no search of the asked links would end, so this comes first.
    finite::retransmissions(scheduler, asked)?;
    if asked.is_bounded() {
        bounded::check(scheduler, asked)
    } else {
        unbounded::check(scheduler, asked)
    }
}

/// Proves what it can for any number of ballots, and tests the other requirements.
fn prove_for_all_ballots(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let is_named = !asked.question.subject.require.is_empty();
    let unsettled = |ledger: &Ledger| -> Result<Vec<Required>> {
        let mut required = asked.requirements()?.required;
        let theorem = ledger.evidence.iter().find(|evidence| evidence.theorem().is_some());
        required.retain(|required| {
            // A search by ballots would be as vacuous as the theorem.
            let finding = theorem.and_then(|theorem| theorem.finding(required.name));
            let is_vacuous = ledger.has_theorem() && matches!(finding, Some(Finding::Vacuous));
            !is_settled(asked, &ledger.evidence, required.name) && !is_vacuous
        });
        Ok(required)
    };

    let may_be_proved = |required: &Required| is_named || !required.class.is_progress();
    if scheduler.ledger.is_clean() && unsettled(&scheduler.ledger)?.iter().any(may_be_proved) {
        let is_proved = search_by_ballots(scheduler, asked)?;
        if !is_proved {
            return Ok(());
        }
    }

    // The proof leaves out progress, and what reads more than outputs. No run has judged those yet.
    let mut untested = unsettled(&scheduler.ledger)?;
    untested.retain(|required| !scheduler.ledger.has_exercised(required.name));
    if is_named || untested.is_empty() || !scheduler.ledger.is_clean() {
        return Ok(());
    }
    let mut question = asked.question.clone().group(asked.group);
    question.subject.rounds = None;
    question.subject.require = untested.iter().map(|required| required.name.into()).collect();
    let usual = asked.with(question)?;

    // Random runs keep to no bounds.
    if usual.is_bounded() {
        breadth_first::briefly(scheduler, &usual)
    } else {
        guided::sample(scheduler, &usual)
    }
}

/// Returns true if the search by ballots proves all that it must. If not, the usual searches look
/// for a counterexample, since a failed proof is none.
fn search_by_ballots(scheduler: &mut Scheduler, asked: &Experiment) -> Result<bool> {
    let usual = usual_check_of_safety(asked)?;

    // Random runs tell whether the protocol asks for ballots at all. An interpreter can afford few
    // events, so it gets as many as Rust would before the answer is no.
    let unlimited = usual.with_limits(&Limits::default())?;
    let mut probe = scheduler.attempt("probe", &unlimited, Engine::Probe, Some(guided::PROBE))?;
    let handler_cost = asked.capabilities.handler_cost;
    if handler_cost > 1 && probe.findings.is_empty() && !ballots::has_new_ballot(&probe) {
        let work = guided::PROBE.times(handler_cost);
        probe = scheduler.attempt("longer probe", &unlimited, Engine::Probe, Some(work))?;
    }

    // Those runs keep to no limits, so a violation in one counts only if it happens to stay within
    // those of the question.
    let timeouts_max = asked.scope.limits.count(Limit::Timeouts).map_or(usize::MAX, usize::from);
    probe.findings.retain(|(_, finding)| {
        let Finding::Violated(found) = finding else { return false };
        // The judge counts no timeouts on a timely network, although a search with zones does.
        !exceeds_limits(asked, found) && found.run.timeouts() <= timeouts_max
    });
    scheduler.accept(probe);

    let ending = ballots::prove(scheduler, asked)?;
    let verdict = judge(asked, &scheduler.ledger.evidence)?;
    let is_proved = verdict.requirements.iter().all(|judgment| {
        judgment.status != Status::Open
            || !needs_proof(asked, &scheduler.ledger.evidence, &judgment.required)
    });

    // An obstacle that shows only with more inputs may well be a bug.
    let is_suspect = ending == ballots::Ending::ObstacleBeyondProof;
    if scheduler.ledger.is_clean() && (!is_proved || is_suspect) {
        // The user has asked for the proof, and must not wait for a search to learn why it fails.
        let is_reason = |note: &&Note| note.is_refusal();
        scheduler.report_notes(verdict.notes.iter().filter(is_reason));
        search(scheduler, &usual)?;
    }
    Ok(is_proved)
}

/// Returns the ordinary check of the same group and of those requirements that a proof for all
/// ballots is about.
fn usual_check_of_safety(asked: &Experiment) -> Result<Experiment> {
    let mut question = asked.question.clone().group(asked.group);
    question.subject.rounds = None;

    if question.subject.require.is_empty() {
        for required in asked.requirements()?.required {
            if !required.class.is_progress() {
                question.subject.require.push(required.name.into());
            }
        }
    }
    asked.with(question)
}

/// Leaves out the exhaustive search, and refuses what only that can honour.
fn only_guided(scheduler: &mut Scheduler, asked: &Experiment) -> Result<()> {
    let has_bounds = if asked.network.is_some() {
        check_unscripted(asked)?;
        asked.is_bounded()
    } else {
        RoundsRunner::new(asked)?.check_searchable()?;
        // The number of rounds is no bound here, and random runs in rounds only have crashes and
        // lies.
        let mut limits = asked.scope.limits.clone();
        limits.name(Limit::Rounds, None);
        limits != Limits::default() || asked.flips > 0 || asked.fault_model().is_lossy()
    };

    // These options may name their defaults, which the scope has resolved, or change nothing here.
    let switches = &asked.question.search;
    let harmless = question::Search {
        guided: switches.guided,
        no_theorem: switches.no_theorem,
        fairness: switches.fairness,
        adversary: switches.adversary,
        ..question::Search::default()
    };
    let steers_search = *switches != harmless || asked.scope.infinite_runs != InfiniteRuns::USUAL;
    if has_bounds || steers_search || asked.resources.sharing.is_some() {
        refuse!("guided" => "only a search of every run can do this check: leave out \
            `guided`, or the options that bound or steer that search");
    }

    if asked.capabilities.has_opaque_states() {
        return guided::in_passes(scheduler, asked);
    }
    guided::sample(scheduler, asked)?;
    // The fuzzer knows no clocks.
    if asked.network.is_some() && asked.clocks().is_none() && scheduler.ledger.is_clean() {
        guided::search(scheduler, asked)?;
    }
    Ok(())
}

/// With more faults than it tolerates, a protocol often breaks a requirement that it never claims.
/// This looks briefly for such a run. `searched` is the experiment in which the claimed
/// requirements were searched.
fn check_unclaimed(
    scheduler: &mut Scheduler,
    asked: &Experiment,
    searched: Option<&Experiment>,
) -> Result<()> {
    // In rounds the first search has judged these requirements too.
    let is_wanted = asked.network.is_some()
        && asked.is_outside_bound()
        && asked.question.subject.require.is_empty();
    // If the question rules out crashes, its runs do not have the faults that are too many.
    let has_no_crash = asked.faults == Faults::Crash
        && asked.scope.limits.named(Limit::Crashes) == Some(Max::Count(0));
    if !is_wanted || has_no_crash {
        return Ok(());
    }

    let with_all_requirements = |experiment: &Experiment| {
        let mut experiment = experiment.clone();
        experiment.unclaimed = Unclaimed::All;
        experiment
    };
    if let Some(searched) = searched
        && scheduler.ledger.is_clean()
    {
        let search = Search { liveness: Some(breadth_first::SHORT_LIVENESS), ..Search::OPTIONAL };
        let work = Some(breadth_first::BRIEF);
        scheduler.run(
            "unclaimed",
            &with_all_requirements(searched),
            Engine::Search(search),
            work,
        )?;
    }

    // Random runs keep to no bounds.
    if !asked.is_bounded() && scheduler.ledger.is_clean() {
        guided::sample(scheduler, &with_all_requirements(asked))?;
    }
    Ok(())
}
