//! A job gives one experiment to one engine, with a limit on its work.
//!
//! Terms:
//!
//! - An *experiment* is a user's question, resolved for one protocol, group and model.
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - *Work* is computation that is counted and not timed, so a job ends at the same point on any
//!   machine. The *budget* is the user's limit on real time.
//! - A *variation* is the question with another group, model or parameter for which the protocol
//!   also claims to be correct. Its counterexample counts, and its proof does not. `has_variations`
//!   is true for a check that names no particular system, and so tries them.
//! - The *saturated* search decides only the *monotone* requirements, which stay violated once they
//!   are. It keeps every sent message deliverable for ever, so it has the runs of links that lose,
//!   duplicate and reorder.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - A *guided* search makes runs that the fuzzer steers. It can find a counterexample, and proves
//!   nothing.
//! - *Coverage* records which code and which events the runs have exercised.

use std::cell::OnceCell;

use quorate_kernel::Timing;

use crate::all_sizes;
use crate::engine::guided::{self, GuidedSearch};
use crate::engine::network::NetworkRunner;
use crate::engine::network_run::run_once;
use crate::engine::rounds::RoundsRunner;
use crate::engine::saturation::Saturation;
use crate::engine::search_options::Search;
use crate::error::Result;
use crate::evidence::{Evidence, Source};
use crate::experiment::Experiment;
use crate::work::Work;

/// The work of one engine. The same job always gives the same evidence, unless it is stopped.
#[derive(Clone, Debug)]
pub(crate) struct Job {
    /// The experiment that the engine gets, which may be narrower than the question, or a variation
    /// of it.
    pub(crate) experiment: Experiment,
    pub(crate) engine: Engine,
    /// The work after which the engine gives up. Without it, only the budget limits the job.
    pub(crate) work: Option<Work>,
}

/// An engine, with its options.
#[derive(Clone, Debug, derive_more::Display)]
pub(crate) enum Engine {
    /// The simulator makes the one run of the script.
    #[display("one run")]
    Run,
    /// The simulator makes the random runs that a sweep asks for.
    #[display("random runs")]
    Sweep,
    /// The simulator makes a hundred random runs, and does not minimise a violation.
    #[display("random runs")]
    Probe,
    /// The simulator makes as many random runs as the work allows.
    #[display("random runs")]
    Sample,
    /// The simulator makes runs in which nothing fails, and every message is timely.
    #[display("runs without faults")]
    Calm,
    /// The simulator makes such a run after each process has restarted once.
    #[display("run with restarts")]
    Restarts,
    /// A prover tries a theorem for all sizes.
    #[display("proof for all sizes")]
    Theorem,
    /// The checker searches every run in synchronous rounds. With a limit on its work, the search
    /// is optional.
    #[display("search in rounds")]
    Rounds,
    /// The checker searches every run on a network, within the bounds of the experiment.
    #[display("breadth-first search")]
    Search(Search),
    /// The search with zones of instants searches every run of a model with clocks, for safety.
    #[display("search with clocks")]
    Clocks,
    /// The checker searches every run for the monotone requirements, on sets of local states.
    #[display("saturated search")]
    Saturate(Saturation),
    /// The checker searches every run for the monotone requirements, one ballot after another.
    #[display("search by ballots")]
    Ballots,
    /// The checker searches the turn of each process for a decision, from every state.
    #[display("search of turns")]
    Termination,
    /// The checker searches each round of a rotating leader, from every state.
    #[display("search of each round")]
    Rotation,
    /// The fuzzer searches by one of its methods.
    #[display("{_0}")]
    Guided(GuidedSearch),
    /// The checker looks for a run that stays bivalent for so many steps.
    #[display("search for bivalence")]
    Bivalence(u16),
}

impl Engine {
    /// Returns the name of the engine that has given some evidence. Under synchrony the fuzzer
    /// makes random runs, whatever method it is asked for.
    pub(crate) fn name(&self, evidence: &Evidence) -> String {
        let is_synchronous = evidence.experiment.timing() == Timing::Synchronous;
        match self {
            Self::Guided(_) if is_synchronous => Self::Sample.to_string(),
            _ => self.to_string(),
        }
    }
}

/// What one thread keeps from job to job, as long as they are all about the same experiment.
pub(crate) struct Worker<'e> {
    /// The jobs share one runner, and with it the steps that an interpreter has memoised.
    runner: OnceCell<NetworkRunner<'e>>,
    experiment: &'e Experiment,
}

impl<'e> Worker<'e> {
    pub(crate) fn new(experiment: &'e Experiment) -> Self {
        Self { runner: OnceCell::new(), experiment }
    }

    /// Runs a job. Its coverage is that of all jobs of this worker so far. A guided search ends
    /// early once `is_cancelled` returns true. The other engines report their progress themselves,
    /// and learn of an interruption that way.
    ///
    /// # Errors
    /// If the engine cannot honour the question, or if two engines disagree.
    pub(crate) fn run(&self, job: &Job, is_cancelled: &dyn Fn() -> bool) -> Result<Evidence> {
        let mut evidence = self.run_engine(job, is_cancelled)?;
        if let (None, Some(recorder)) = (&evidence.covered, &self.experiment.recorder) {
            evidence.covered = Some(recorder.covered(evidence.statistics.fired_rules));
        }
        Ok(evidence)
    }

    /// Returns the runner of this worker's experiment, which is made at the first call.
    fn shared_runner(&self) -> Result<&NetworkRunner<'e>> {
        if let Some(runner) = self.runner.get() {
            return Ok(runner);
        }
        let runner = NetworkRunner::new(self.experiment)?;
        Ok(self.runner.get_or_init(|| runner))
    }

    fn run_engine(&self, job: &Job, is_cancelled: &dyn Fn() -> bool) -> Result<Evidence> {
        let Job { experiment, engine, work } = job;
        let rounds = || RoundsRunner::new(experiment);
        let network = || NetworkRunner::new(experiment);
        match engine {
            Engine::Run => Ok(Evidence::of_run(run_once(experiment)?, &Source::Script)),
            Engine::Sweep => network()?.sweep(),
            Engine::Probe => Ok(network()?.probe(work.unwrap_or_default())),
            Engine::Sample if experiment.network.is_none() => rounds()?.sample(*work),
            Engine::Sample => network()?.sample(work.unwrap_or_default()),
            Engine::Calm => network()?.calm_runs(work.unwrap_or_default()),
            Engine::Restarts => network()?.run_with_restarts(work.unwrap_or_default()),
            Engine::Theorem => all_sizes::prove(experiment, *work),
            Engine::Rounds => rounds()?.search(*work),
            Engine::Search(search) => network()?.search(*search, *work),
            Engine::Clocks => network()?.search_with_clocks(*work),
            Engine::Saturate(saturation) => network()?.saturate(*saturation, *work),
            Engine::Ballots => network()?.search_ballots(*work),
            Engine::Termination => network()?.prove_termination(*work),
            Engine::Rotation => network()?.prove_rotation(*work),
            Engine::Guided(search) => guided::search(
                self.shared_runner()?,
                search,
                work.unwrap_or_default(),
                is_cancelled,
            ),
            Engine::Bivalence(steps) => network()?.bivalent_run((*steps).into()),
        }
    }
}
