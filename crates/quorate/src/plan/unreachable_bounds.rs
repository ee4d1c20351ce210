//! Refuses a bound that names faults which no run of the model has.
//!
//! Such a bound is true of every run, so a search could ignore it. But a user who asks for up
//! to two crashes takes "proved" to cover two. Only the question that was asked is examined,
//! because the plan may derive others whose bounds are loose.
//!
//! Terms:
//!
//! - The *plan* of a check chooses the jobs of the engines. The *judge* checks their results
//!   against the question, so a poor choice cannot make a verdict wrong.
//! - A limit is *named* if it is given, as a number or as `any`. The runs are *endless*
//!   (`names_endless_runs`) if `any` is named for the timeouts, or for the restarts without a
//!   number of crashes.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - A *ballot* is a numbered attempt to lead, such as a term of Raft. The *search by ballots* is a
//!   saturated search that proves safety for any number of them. `Task::AllBallots` asks for that
//!   proof.

use quorate_checker::network::SearchScope;
use quorate_kernel::Faults;

use crate::error::{Result, refuse};
use crate::experiment::Experiment;
use crate::question::{Adversary, Max};
use crate::scope::{InfiniteRuns, Limit};
use crate::task::Task;
use crate::text::text;

/// # Errors
/// If a bound or an option asks for crashes, lies or timeouts that the model does not have.
pub(super) fn check(asked: &Experiment) -> Result<()> {
    let limits = &asked.scope.limits;
    check_crashes(asked)?;

    // The word `any` only lifts the search's own bound, and names no number of lies.
    if asked.faults != Faults::Byzantine {
        if limits.count(Limit::Lies).is_some_and(|lies| lies > 0) {
            refuse!("max-lies" => "no process lies in this model: leave out `max-lies`, or add \
                `faults = byzantine`");
        }
        if asked.question.search.adversary == Some(Adversary::Messages) {
            refuse!("adversary" => "no process lies in this model: leave out `adversary`, or add \
                `faults = byzantine`");
        }
    }

    let about_timers = [
        ("max-timeouts", limits.named(Limit::Timeouts) > Some(Max::Count(0))),
        ("timer-ratio", asked.scope.infinite_runs.timer_ratio != InfiniteRuns::USUAL.timer_ratio),
    ];
    for (key, is_given) in about_timers {
        if is_given && asked.network.is_none() {
            refuse!(key => "synchronous rounds have no timers: leave out `{key}`, or search a \
                network with `timing = asynchronous`");
        }
    }
    Ok(())
}

/// Refuses more crashes than f and the restarts allow, and says which of the two to raise.
fn check_crashes(asked: &Experiment) -> Result<()> {
    let limits = &asked.scope.limits;
    let Some(wanted) = limits.named(Limit::Crashes) else { return Ok(()) };

    // At most f processes stay down, so each further crash needs a restart.
    let (faulty, restarts) = match asked.model() {
        None => (asked.fault_model().faulty_max, Max::Count(0)),
        // A search refuses every crash beside a traitor, and says why.
        Some(model) if model.faults == Faults::Byzantine => return Ok(()),
        Some(model) if !model.restarts => (model.faulty_max, Max::Count(0)),
        Some(model) if asked.task == Task::AllBallots => {
            (model.faulty_max, limits.get(Limit::Restarts))
        }
        Some(model) => {
            let usual = Max::Count(SearchScope::for_model(model, false).restarts.into());
            (model.faulty_max, limits.named(Limit::Restarts).unwrap_or(usual))
        }
    };
    let Max::Count(restarts) = restarts else { return Ok(()) };
    let most = faulty + restarts;

    let crashes = match wanted {
        Max::Count(count) if count > most => count,
        // On a network, `any` lifts the search's own bound. Rounds have none that it could lift.
        Max::Any if asked.network.is_none() && most + 1 < asked.group.n => asked.group.n - 1,
        _ => return Ok(()),
    };

    let needed_f = crashes - most + asked.group.f;
    let remedy = if faulty == 0 && asked.group.f > 0 {
        text!("add `faults = crash`")
    } else if restarts > 0 {
        text!("take `max-restarts = {}` or `f = {needed_f}`", crashes - faulty)
    } else {
        text!("take `f = {needed_f}`")
    };
    let limit = match restarts {
        0 => format!("at most {faulty} can crash in this model"),
        _ => format!("at most {faulty} can stay down in this model, and {restarts} can restart"),
    };
    refuse!("max-crashes" => "`max-crashes` does not add crashes, and {limit}: for {crashes}, \
        {remedy:text}")
}
