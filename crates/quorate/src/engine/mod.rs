//! The engines. Each does a [`Job`], and turns what it finds into evidence. They know nothing of
//! the plan or the judge.
//!
//! Terms:
//!
//! - An *experiment* is a user's question, resolved for one protocol, group and model.
//! - *Evidence* is the result of one job of an engine, with a *finding* for each requirement that
//!   it speaks of. Only the *judge* draws a verdict from it.
//! - The *plan* of a check chooses the jobs of the engines. The *judge* checks their results
//!   against the question, so a poor choice cannot make a verdict wrong.
//! - A protocol has *custom* requirements (`has_own_problem`) if it solves none of the catalogue's
//!   *standard* problems, such as consensus.
//! - A *script* is the list of events that a question gives, such as a crash or a request.
//! - A task *needs the state graph* if its answer is read off all states, as bivalence and
//!   probabilities are.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.
//! - A protocol is `in_rounds` if it is written as synchronous rounds. On a network, timers
//!   simulate those rounds. An experiment without a `network` runs in the rounds themselves.
//! - A *flip* is a fault that changes one bit of a message or of a state.

mod ballots;
mod checkpoint;
mod clocks;
mod covered_scope;
mod cross_check;
mod guided;
#[cfg(feature = "hosts")]
mod hosts;
mod job;
mod late_faults;
mod library;
mod library_with_clocks;
mod network;
mod network_run;
mod network_search;
mod protocol_lines;
mod random_rounds;
mod replay;
mod rounds;
mod rounds_search;
mod saturation;
mod scenario;
mod scripted_adversary;
mod search_evidence;
mod search_options;
mod shards;
mod short_runs;
mod splitting_adversary;
mod stuck;
mod sweep;
mod termination;
mod timely_runs;
mod traitors;
mod variation;

use std::time::{Duration, Instant};

use quorate_checker::SearchBudget;
use quorate_checker::network::PROCESSES_MAX;
use quorate_kernel::{Faults, Links, Timing};

pub(crate) use self::clocks::check_clocks;
pub(crate) use self::guided::{ADAPTER_STEP, GuidedSearch, Target};
pub(crate) use self::job::{Engine, Job, Worker};
pub use self::network::NetworkRunner;
pub(crate) use self::replay::{difference, repeat, run_of_plan};
pub use self::rounds::{RoundsRunner, erase_inputs};
pub(crate) use self::saturation::Saturation;
pub(crate) use self::search_options::Search;
pub(crate) use self::termination::TERMINATION;
pub(crate) use self::variation::{claims_in_other_models, tight_groups};
use crate::error::{Result, refuse};
use crate::experiment::Experiment;
use crate::question::{Max, SEARCHED_MAX};
use crate::scope::Limit;
use crate::script::{Event, Strategy};
use crate::task::Task;

/// The budget of a search, if the question has none. No search runs without a limit.
const USUAL_TIME: Duration = Duration::from_secs(600);

/// Returns the limits of a search that starts now. After a violation, the search goes on for
/// `after_violation` of its own steps.
fn search_budget(experiment: &Experiment, after_violation: u64) -> SearchBudget {
    SearchBudget {
        deadline: experiment.deadline().or_else(|| Some(Instant::now() + USUAL_TIME)),
        steps_max: None,
        after_violation: Some(after_violation),
        liveness_transitions: None,
        memory_bytes: experiment.resources.memory_bytes,
    }
}

/// Returns true for a protocol with custom requirements in which only messages relate two
/// processes, because nothing fails and no clock runs. If it uses few links, as a ring does, even a
/// large group can be searched (decision 0066).
pub(crate) fn may_be_sparse(experiment: &Experiment) -> bool {
    let Some(model) = experiment.model() else { return false };
    let has_no_crash = model.faults == Faults::Crash
        && experiment.scope.limits.named(Limit::Crashes) == Some(Max::Count(0));
    let has_no_faults = (has_no_crash || model.faulty_max == 0 && !model.restarts)
        && model.links != Links::Lossy
        && experiment.flips == 0;

    has_no_faults
        && model.timing == Timing::Asynchronous
        && experiment.descriptor.has_own_problem
        && !experiment.descriptor.in_rounds
        && !experiment.question.search.no_reduction
        && !experiment.task.needs_state_graph()
        && experiment.task != Task::AllBallots
}

/// Refuses what no search of every run can honour: too many processes, or single events.
pub(crate) fn check_unscripted(experiment: &Experiment) -> Result<()> {
    let n = experiment.everyone().n;
    let most = if may_be_sparse(experiment) { PROCESSES_MAX } else { SEARCHED_MAX };
    if n > most {
        refuse!("n" => "a search of every run takes at most {most} processes, not {n}: \
            take `method = run` or `method = sweep`");
    }

    if experiment.scope.clocks.least_delay_ticks > 0 {
        if experiment.timing() != Timing::Synchronous || !experiment.scope.has_exact_durations() {
            refuse!("delay" =>
                "this search does not track time, so it cannot respect a minimum message delay. \
                Only a search of a synchronous network does. Give `delay` from 0ms on, or \
                sample runs with `method = sweep`");
        }
        // All copies of a message have one age, which each further sending would reset.
        if experiment.has_duplicates() {
            refuse!("delay" => "a search cannot respect a minimum message delay on links that \
                duplicate: give `delay` from 0ms on, or take `no-duplicates` or `method = sweep`");
        }
    }

    check_no_events(experiment)
}

/// Refuses the events of a single run, since a check tries all of them.
pub(crate) fn check_no_events(experiment: &Experiment) -> Result<()> {
    for event in experiment.question.script.iter() {
        match event {
            Event::Traitor { strategy: Strategy::Worst, .. }
            | Event::Request { .. }
            | Event::Delay { .. } => {}
            Event::Traitor { process, .. } => refuse!("traitor" =>
                "check tries every message that p{process} can send: write `traitor = \
                p{process}`, without a strategy"),
            _ => refuse!(event.kind() =>
                "check tries every crash, restart, loss, lie, flip and random choice within the \
                bounds: take `{}` with `method = run`, or limit their number with `max-crashes`, \
                `max-restarts`, `max-timeouts`, `max-losses`, `max-lies` and `max-flips`",
                event.kind()),
        }
    }
    Ok(())
}
