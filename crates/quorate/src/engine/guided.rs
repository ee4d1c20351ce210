//! One guided search of the fuzzer, of the question or of a variation of it (decision 0047).
//!
//! A *variation* is the question with another group, model or parameter for which the protocol also
//! claims to be correct. A guided search proves nothing: its evidence is a counterexample, or the
//! list of requirements that it has sampled. So it may skip any run, but must not report a run
//! that is outside the model.
//!
//! A set of requirements is a `u64` in which bit k stands for requirement k. A *library* is outside
//! code that runs behind an adapter.
//!
//! Terms:
//!
//! - A requirement is *claimed* if the protocol says that it holds in some model, and *promised* if
//!   it says so for the model of the question.
//! - *Progress* is liveness or the absence of deadlock. Any other requirement is *safety*, which a
//!   finite prefix of a run can violate.
//! - A requirement is *vacuous*, or not *tested*, if no run had anything that could have violated
//!   it.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A run's *plan* (`RunPlan`) determines it for the simulator: its seed, requests, faults and
//!   delays.
//! - A search knows the *durations* of timers in one of three ways: `Ignored` lets any running
//!   timer fire, `Ordered` lets none overtake a shorter one, and `Exact` keeps a *zone* (a set of
//!   clock values) with each state.
//! - `no-panic` is the requirement that no handler of the protocol fails.
//! - A `Job` here is the fuzzer's: the protocol with its requirements and limits.
//!   `has_opaque_states` is true exactly for a library.

use std::cell::Cell;
use std::fmt;

use quorate_adapter::{Config, Facts};
use quorate_checker::StopReason;
use quorate_fuzzer::{Clients, FoundBy, Job, MINIMISE_WORK, Method, Random};
use quorate_kernel::any::is_no_panic;
use quorate_kernel::{Claim, Requirement, claim_applies};
use quorate_simulator::{EVENTS_MAX, SimulationRunner};

use crate::engine::NetworkRunner;
use crate::engine::short_runs::{ShortRuns, affordable_events};
use crate::engine::variation::{draw_variation, without_unclaimed_restarts};
use crate::error::Result;
use crate::evidence::{Evidence, Finding, Source, Stop};
use crate::experiment::{Experiment, Required};
use crate::note::Note;
use crate::work::Work;

/// The work of a step that is new to the adapter of a library.
pub(crate) const ADAPTER_STEP: Work = Work::STEP.times(400);

/// How often a variation is drawn again if the protocol refuses it.
const DRAWS_MAX: u32 = 8;

/// How often the fuzzer asks whether to stop, between two looks at the memory.
const POLLS_PER_LOOK: u64 = 1_024;

/// The options of a guided search.
#[derive(Clone, Debug)]
pub(crate) struct GuidedSearch {
    pub(crate) method: Method,
    /// The source of the variation and of the fuzzer's seed.
    pub(crate) random: Random,
    pub(crate) target: Target,
    /// The requirements that no run so far could have violated. The first run of this search is
    /// examined for them, which takes longer than many whole searches.
    pub(crate) vacuous: Vec<&'static str>,
}

/// Which question a guided search is about.
#[derive(Clone, Debug)]
pub(crate) enum Target {
    /// The search is about the question itself.
    Question,
    /// The search is about this variation of the question.
    Variation(Box<Experiment>),
    /// The search draws a variation, which may turn out to be the question itself.
    Drawn {
        /// The probabilities, in eighths, from which that of varying the group is drawn.
        group_eighths: &'static [u8],
        /// Whether the question itself is proved, so that a draw that gives it is repeated.
        must_differ: bool,
    },
}

impl fmt::Display for GuidedSearch {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self.method {
            Method::RandomRuns => "random runs",
            Method::Walks => "random walks",
            Method::SplitBrain => "walks with a partition",
            Method::Scenes => "scenes",
            Method::NarrowScenes => "scenes with one client",
            Method::LongRuns => "long runs",
            Method::Recovery { .. } => "long runs whose faults end",
            Method::MixedFaults => "views with mixed faults",
            Method::FewFaults => "views with few faults",
            Method::RepeatedPolicies => "views with one policy",
            Method::FairRuns => "views of fair runs",
            Method::CoinGame => "game against the coin",
        })
    }
}

/// Makes a guided search. `asked` is the runner of the question itself. The evidence says nothing
/// if the protocol refuses every variation that is drawn, or claims nothing for any.
pub(super) fn search(
    asked: &NetworkRunner<'_>,
    options: &GuidedSearch,
    work: Work,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Evidence> {
    let original = asked.experiment;
    let search_of = |experiment: &Experiment, random: &mut Random| {
        // In the question itself every requirement counts, and in a variation only the claimed.
        if experiment.question == original.question {
            return Some(asked.fuzz(options, u64::MAX, random, work, is_cancelled));
        }
        let runner = NetworkRunner::new(experiment).ok()?;
        let mut evidence = runner.fuzz(options, claimed(&runner)?, random, work, is_cancelled);
        evidence.is_variation = true;
        evidence.notes.push(Note::Variation(Box::new(experiment.question.bare())));
        Some(evidence)
    };

    let mut random = options.random.clone();
    let evidence = match options.target {
        Target::Question => search_of(original, &mut random),
        Target::Variation(ref experiment) => search_of(experiment, &mut random),
        // The first draw that can be searched is the only one that is.
        Target::Drawn { group_eighths, must_differ } => (0..DRAWS_MAX).find_map(|_| {
            let drawn = draw_variation(original, random.pick(group_eighths), &mut random);
            if drawn == original.question {
                return if must_differ { None } else { search_of(original, &mut random) };
            }
            let experiment = without_unclaimed_restarts(original.with(drawn).ok()?, &mut random)?;
            search_of(&experiment, &mut random)
        }),
    };
    Ok(evidence.unwrap_or_else(|| Evidence::new(original)))
}

impl NetworkRunner<'_> {
    /// Calls `run` with a job of the fuzzer that judges every requirement, and has no work yet.
    pub(super) fn with_job<T>(&self, run: impl FnOnce(Job<'_>) -> T) -> T {
        let capabilities = self.experiment.capabilities;
        let adapter =
            capabilities.has_opaque_states().then(|| self.instance.config.get::<Config>());
        let new_steps = || adapter.map_or(0, |config| config.session.take_new_steps());
        // These runs go beyond the bounds of a replay, where each new step repeats a long history.
        let replay_factor = if self.experiment.own_bounds.is_some() { 4 } else { 1 };

        run(Job {
            instance: &self.instance.as_dyn(),
            runner: &*self.simulator(),
            judged: u64::MAX,
            precondition: adapter.map(|_| Requirement::of(Facts::PRECONDITION)).as_ref(),
            clients: adapter.map(|config| config as &dyn Clients),
            seed: self.experiment.seed(),
            work: 0,
            handler_cost: capabilities.handler_cost * replay_factor,
            has_tasks: adapter.is_some(),
            keeps_durations: adapter.is_some_and(|config| config.session.has_exact_durations()),
            // Each shorter run of a library has many steps that are new to its adapter.
            minimise_work: MINIMISE_WORK * if adapter.is_some() { 4 } else { 1 },
            external_work: &|| ADAPTER_STEP.count_of(Work::STEP) * new_steps(),
            is_stopped: &|| false,
            is_overdue: &|| self.experiment.is_overdue(),
        })
    }

    /// Returns the events after which the random runs of a job are cut off. A job makes at least
    /// one run, so that must not take an interpreter many times the job's `work`.
    fn run_events_max(&self, method: Method, work: Work) -> u64 {
        let is_interpreted = self.experiment.capabilities.handler_cost > 1;
        // Replayed code may have a day to recover, and may poll once a second until then.
        let is_replayed = self.experiment.own_bounds.is_some();
        if !is_interpreted || (method != Method::RandomRuns && !is_replayed) {
            return u64::MAX;
        }
        affordable_events(work.times(4).count_of(self.event_work()))
    }

    /// Runs the fuzzer on the requirements whose bits are set in `judged`.
    fn fuzz(
        &self,
        options: &GuidedSearch,
        judged: u64,
        random: &mut Random,
        work: Work,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Evidence {
        let experiment = self.experiment;
        let mut evidence = Evidence::new(experiment);

        let polls = Cell::new(0u64);
        let stopped = Cell::new(None);
        let is_stopped = || {
            let looks_at_memory = polls.get().is_multiple_of(POLLS_PER_LOOK);
            polls.set(polls.get() + 1);
            if experiment.is_time_up() {
                stopped.set(Some(Stop::TIME));
            } else if looks_at_memory && experiment.is_memory_full() {
                stopped.set(Some(Stop::Engine(StopReason::Memory)));
            }
            stopped.get().is_some() || is_cancelled()
        };

        // The fuzzer knows no clocks.
        if experiment.capabilities.has_opaque_states() && experiment.clocks().is_some() {
            let steps = work.count_of(ADAPTER_STEP);
            let searched =
                self.search_library_with_clocks(options.method, random, steps, &is_stopped);
            evidence.work = ADAPTER_STEP.times(searched.steps);
            evidence.statistics = searched.statistics;
            match searched.violation {
                Some((plan, index)) => {
                    evidence.findings.push(self.violation(&plan, index, Source::Random));
                }
                // Without a stop, a check that fills its budget would go on with a dead adapter.
                None if searched.is_abandoned => evidence.stopped = Some(Stop::TIME),
                None => evidence.stopped = stopped.get(),
            }
            return evidence;
        }

        let seed = random.bits() >> 32;
        let events_max = self.run_events_max(options.method, work);
        let work = work.count_of(Work::STEP);
        let wanted = judged & self.mask(|required| options.vacuous.contains(&required.name));
        let (tested, result, cut_off) = self.with_job(|job| {
            let runner = &ShortRuns::new(job.runner, events_max);
            let tested =
                if wanted == 0 { 0 } else { runner.tested(&runner.plan(seed), wanted, None) };
            let job = Job { runner, judged, seed, work, is_stopped: &is_stopped, ..job };
            let result = job.run(options.method);
            (tested, result, runner.cut_off())
        });
        evidence.work = Work::STEP.times(result.work);
        evidence.statistics.recoveries = result.recoveries;
        evidence.statistics.unfinished_recoveries = result.unfinished_recoveries;
        evidence.statistics.cut_off_recoveries = result.cut_off_recoveries;

        // Minimising takes a second or two, which is wasted if an earlier job has a violation.
        if let Some(found) = result.finding
            && !is_cancelled()
            && self.is_real(&found)
        {
            let (plan, source) = match found.found_by {
                FoundBy::RandomRun => {
                    (self.minimised(&found.plan, found.requirement), Source::Random)
                }
                FoundBy::Walk => (found.plan, Source::Random),
                FoundBy::Scenes => (found.plan, Source::Scenes),
                FoundBy::LongRun => (found.plan, Source::LongRun),
                FoundBy::Views => (found.plan, Source::Views),
                FoundBy::CoinGame => (found.plan, Source::CoinGame),
            };
            if matches!(source, Source::CoinGame) {
                evidence.notes.push(Note::CoinGame);
            }
            evidence.findings.push(self.violation(&plan, found.requirement, source));
            return evidence;
        }

        for (index, required) in self.required.iter().enumerate() {
            if tested >> index & 1 == 1 {
                evidence.findings.push((*required, Finding::Sampled));
            }
        }
        evidence.stopped = stopped.get();

        // No search covers the endless runs of replayed code. So if the runs in which it polls for
        // ever are cut off, the verdict must not seem to have tested them.
        let judges_liveness = judged & self.mask(|required| required.class.is_liveness()) != 0;
        let is_replayed = experiment.own_bounds.is_some();
        if is_replayed && judges_liveness && options.method == Method::RandomRuns && cut_off > 0 {
            evidence.notes.push(Note::Unsettled(cut_off));
        }

        // A library has no other random runs.
        let is_library = experiment.capabilities.has_opaque_states();
        evidence.statistics.runs = result.runs + if is_library { result.long_runs } else { 0 };
        evidence.statistics.views = result.views;
        evidence.statistics.scenes = result.scenes;
        evidence.statistics.long_runs = result.long_runs;
        evidence.statistics.fired_rules = result.cited;
        evidence
    }

    /// Returns false for a run that ignores durations which count, or that starves a strongly fair
    /// action. Of the fuzzer's methods, only the random runs know of either.
    fn is_real(&self, found: &quorate_fuzzer::Finding) -> bool {
        if found.found_by == FoundBy::RandomRun {
            return true;
        }
        let is_live = self.required[found.requirement].class.is_liveness();
        if is_live && self.simulator().run(&found.plan, EVENTS_MAX).outcome.is_unfair {
            return false;
        }

        let scope = &self.experiment.scope;
        if !scope.keeps_timer_order() {
            return true;
        }
        let run = self.record(&found.plan);
        let misses_durations = scope.has_exact_durations() && run.is_untimely;
        !run.misorders_timers && !misses_durations
    }

    /// Returns a set of requirements as the engines take it: bit k stands for requirement k.
    pub(crate) fn mask(&self, is_in: impl Fn(&Required) -> bool) -> u64 {
        let members = (0..).zip(&self.required).filter(|(_, required)| is_in(required));
        members.map(|(index, _)| 1 << index).sum()
    }
}

/// Returns the requirements that count in a variation, or `None` if it can break no claim. Those
/// are the requirements that the protocol claims in the variation's model and settings, and
/// `no-panic`. Any other may fail there without a bug.
fn claimed(runner: &NetworkRunner<'_>) -> Option<u64> {
    let experiment = runner.experiment;
    let settings = experiment.settings();
    let applies = |claim: &&Claim| {
        claim_applies(claim, experiment.assumptions()) && claim.applies_with(&settings)
    };
    let claims = experiment.descriptor.claims.iter().filter(applies);
    let claimed =
        runner.mask(|required| claims.clone().any(|claim| claim.requirement == required.name));
    if claimed == 0 {
        return None;
    }

    let judged = claimed | runner.mask(|required| is_no_panic(required.name));
    if experiment.inputs.is_none() {
        return Some(judged);
    }

    // A variation with given inputs may leave a process without one. That stands for a request
    // that has not come yet, so the model must allow late requests, and no progress is due.
    if !runner.instance.plan_generator.late_requests {
        return None;
    }
    Some(judged & runner.mask(|required| !required.class.is_progress()))
}
