//! Gives a job to its engine, and turns what the engine finds into evidence.

mod checkpoint;
mod follow_up;
#[cfg(feature = "hosts")]
mod hosts;
mod late_faults;
mod library;
mod network;
mod network_run;
mod network_search;
mod portfolio;
mod random_rounds;
mod rounds;
mod rounds_search;
mod saturation;
mod scripted_adversary;
mod shards;
mod splitting_adversary;
mod sweep;
mod traitors;
mod variations;

use std::time::{Duration, Instant};

use quorate_checker::SearchBudget;

pub use self::network::NetworkRunner;
pub use self::rounds::{RoundsRunner, erase_inputs};
pub(crate) use self::sweep::SWEEP_RUNS;
pub(crate) use self::variations::tight_groups;
use crate::all_sizes;
use crate::engine::portfolio::Portfolio;
use crate::error::{Result, refuse};
use crate::evidence::{Evidence, Source};
use crate::experiment::{Experiment, Required, Selection};
use crate::judge::are_proved;
use crate::plan::{Engine, Job};
use crate::run::Run;
use crate::script::{Event, Strategy};

/// Ends the `build` in the header of a trace of real processes.
pub const OBSERVED: &str = "+sockets";

/// The largest number of processes of which every run is searched.
pub(crate) const SEARCHED_MAX: u16 = 64;
/// The time for a search or a run, without a budget.
const USUAL_TIME: Duration = Duration::from_secs(600);

impl Job {
    /// Runs the engine. The `earlier` evidence tells it which requirements no run has tested yet.
    ///
    /// # Errors
    /// If the engine cannot honour the question, or if two engines disagree.
    pub fn run(&self, earlier: &[Evidence]) -> Result<Evidence> {
        let experiment = &self.experiment;
        let (rounds, network) =
            (|| RoundsRunner::new(experiment), || NetworkRunner::new(experiment));
        match self.engine {
            Engine::Run => Ok(Evidence::of_run(run_once(experiment)?, &Source::Script)),
            Engine::Sweep => network()?.sweep(),
            Engine::Probe => Ok(network()?.probe()),
            Engine::Sample if experiment.network.is_none() => rounds()?.sample(),
            Engine::Sample => network()?.sample(),
            Engine::Rounds => rounds()?.search(),
            Engine::Search(effort) => network()?.search(effort),
            Engine::Saturate(work) => network()?.saturate(work),
            Engine::Deepen(_) if are_proved(experiment, earlier, &network()?.monotone()) => {
                Ok(Evidence::new(experiment))
            }
            Engine::Deepen(work) => saturation::prove(experiment, work),
            Engine::Portfolio | Engine::Variations => {
                let is_proved = self.engine == Engine::Variations;
                Portfolio { experiment, is_proved, earlier }.run()
            }
            Engine::Library => Ok(network()?.search_library()),
            Engine::FollowUp(purpose) => follow_up::run(experiment, purpose),
            Engine::Bivalence(steps) => network()?.bivalent_run(steps.into()),
            Engine::AllSizes => all_sizes::prove(experiment),
            Engine::AllSizesNote => {
                let notes = all_sizes::note(experiment).into_iter().collect();
                Ok(Evidence { notes, ..Evidence::new(experiment) })
            }
        }
    }
}

/// Makes the one run that a question scripts.
pub(crate) fn run_once(experiment: &Experiment) -> Result<Run> {
    match experiment.network {
        Some(_) => network_run::run(experiment),
        None => RoundsRunner::new(experiment)?.run(),
    }
}

/// Returns the requirements that are judged, and the names of the claimed ones that are not.
pub(crate) fn requirements(experiment: &Experiment) -> Result<(Vec<Required>, Vec<&'static str>)> {
    let Selection { required, left_out, .. } = match experiment.network {
        Some(_) => network::configure(experiment)?.1,
        None => rounds::configure(experiment)?.1,
    };
    Ok((required, left_out))
}

/// Returns the limits of a search that starts now.
fn search_budget(experiment: &Experiment, after_violation: Duration) -> SearchBudget {
    SearchBudget {
        deadline: experiment.deadline().or_else(|| Some(Instant::now() + USUAL_TIME)),
        steps_max: None,
        after_violation: Some(after_violation),
        liveness_time: None,
        memory_bytes: experiment.question.budget.memory_bytes(),
    }
}

/// Refuses what no search of every run can honour: too many processes, or single events.
pub(crate) fn check_unscripted(experiment: &Experiment) -> Result<()> {
    let n = experiment.everyone().n;
    if n > SEARCHED_MAX {
        refuse!("n" => "a search of every run takes at most {SEARCHED_MAX} processes, not {n}: \
            take `quorate run` or `quorate sweep`");
    }
    experiment.question.script.iter().try_for_each(|event| match event {
        Event::Traitor { strategy: Strategy::Worst, .. }
        | Event::Request { .. }
        | Event::Delay { .. } => Ok(()),
        Event::Traitor { process, .. } => refuse!("traitor" =>
            "check tries every message that p{process} can send: write --traitor p{process}, \
                without a strategy"),
        _ => refuse!(event.kind() =>
            "check tries every crash, restart, loss, lie, flip and random choice within the \
                bounds: \
             take --{} with `quorate run`, or limit their number with --max-crashes, \
             --max-restarts, --max-timeouts, --max-losses, --max-lies and --max-flips",
                 event.kind()),
    })
}
