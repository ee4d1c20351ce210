//! The bounds that the plan chooses where a question gives none.
//!
//! Each function returns an experiment whose scope lies within the asked one, and keeps whatever
//! the question names. What a search of it leaves out becomes a gap, which the verdict states.
//!
//! Terms:
//!
//! - An *experiment* is a user's question, resolved for one protocol, group and model.
//! - A *scope* is a set of runs. The question has the *asked* one, and a search reports the one
//!   that it has *covered*. A *gap* is a respect in which that lacks asked runs.
//! - A limit is *named* if it is given, as a number or as `any`. The runs are *endless*
//!   (`names_endless_runs`) if `any` is named for the timeouts, or for the restarts without a
//!   number of crashes.
//! - A protocol is `in_rounds` if it is written as synchronous rounds. On a network, timers
//!   simulate those rounds. An experiment without a `network` runs in the rounds themselves.
//! - A *library* is outside code behind an adapter. Its states are *opaque* (`has_opaque_states`):
//!   the engines know only their names, and each new step is slow.
//! - A *traitor* is a Byzantine process, and a *lie* is a message that it sends in place of the
//!   honest one.
//! - A *variation* is the question with another group, model or parameter for which the protocol
//!   also claims to be correct. Its counterexample counts, and its proof does not. `has_variations`
//!   is true for a check that names no particular system, and so tries them.
//! - A requirement is *claimed* if the protocol says that it holds in some model, and *promised* if
//!   it says so for the model of the question.
//! - A protocol declares the bounds of a first breadth-first search (`descriptor.search`) and those
//!   of a first proof (`descriptor.proof`).
//! - `restricted` keeps the requirements of the asked experiment, whereas `with` selects them anew
//!   for the new question.

use quorate_kernel::{Faults, Inputs, ProofBounds, Timing};

use crate::engine::NetworkRunner;
use crate::error::Result;
use crate::experiment::Experiment;
use crate::question::Max;
use crate::scope::{Limit, Limits};
use crate::script::{Event, Strategy};
use crate::task::Task;

/// The parameter that says how often each process is given its input.
pub(super) const EACH: &str = "each";

/// The highest bound on rounds beside any restarts or timeouts, unless one is given.
const USUAL_ROUNDS: u16 = 2;

/// Returns the experiment of a question that gives some bounds, with defaults for the others. A
/// limit that is still not named then gets the checker's default.
pub(super) fn with_defaults(asked: &Experiment) -> Result<Experiment> {
    let given = &asked.scope.limits;
    let counts_faults = [Limit::Timeouts, Limit::Crashes, Limit::Restarts]
        .into_iter()
        .any(|limit| given.named(limit).is_some());
    // Rounds that are simulated with timers end by themselves. Under synchrony a timeout is an
    // ordinary step, so a search with the few that a protocol declares would hardly begin.
    let needs_many_timeouts = asked.descriptor.in_rounds
        || asked.timing() == Timing::Synchronous && !asked.waits_for_messages();

    let mut limits = given.clone();
    if !counts_faults && !needs_many_timeouts {
        limits = declared_limits(asked);
        limits.name(Limit::Lies, given.named(Limit::Lies));
        // A run that stays undecided must be fair, so all of its timers fire.
        if matches!(asked.task, Task::Bivalence(_)) {
            limits.name(Limit::Timeouts, None);
        }
    }

    // The adapter of a library gets its last round as a parameter.
    let has_last_round = asked.descriptor.in_rounds
        || asked.capabilities.has_opaque_states()
            && asked.question.subject.set.contains_key("rounds");
    if limits.names_endless_runs() && !has_last_round {
        limits.set_default(Limit::Rounds, USUAL_ROUNDS.min(asked.descriptor.proof.rounds));
    }
    asked.with_limits(&limits)
}

/// Returns the limits within which the protocol says that a search ends in seconds.
pub(super) fn declared_limits(asked: &Experiment) -> Limits {
    let declared = &asked.descriptor.search;
    let mut limits = asked.scope.limits.clone();
    limits.set(Limit::Timeouts, u16::from(declared.timers));

    if asked.faults == Faults::Byzantine {
        limits.name(Limit::Lies, declared.lies.map(Max::Count));
    } else if asked.has_restarts() {
        // With the usual one restart, a run has at most one crash more than those that last.
        let lasting = asked.model().map_or(0, |model| model.faulty_max);
        let crashes = asked.group.f.clamp(lasting, lasting + 1).clamp(1, 100);
        limits.set_default(Limit::Crashes, crashes);
    }
    limits
}

/// Returns the timing of a first search. What holds under asynchrony holds under partial synchrony,
/// and needs fewer states.
pub(super) fn first_timing(asked: &Experiment) -> Timing {
    if asked.timing() == Timing::Partial { Timing::Asynchronous } else { asked.timing() }
}

/// Returns the experiment of a first search, which takes what the question leaves open from the
/// protocol's default search. Its links may be worse than the asked ones if the protocol declares
/// so, because surviving them is its purpose. The judge allows that unless the question gives the
/// links.
pub(super) fn narrowed(asked: &Experiment, timing: Timing, timeouts: u16) -> Result<Experiment> {
    let declared = &asked.descriptor.search;
    let mut limits = declared_limits(asked);
    limits.set(Limit::Timeouts, timeouts);
    limits.name(Limit::Rounds, declared.rounds.map(Max::Count));

    let mut question = asked.question.clone().timing(timing);
    question.model.links = question.model.links.or(declared.links);
    if asked.inputs.is_none() {
        for (key, value) in declared.settings {
            question.subject.set.entry((*key).into()).or_insert((*value).into());
        }
        if let Some(inputs) = declared_inputs(asked) {
            question = question.inputs(inputs);
            // One vector of inputs proves nothing, so late requests are left to the random runs.
            question.model.requests_first = true;
        }
    }
    if declared.only_last_is_byzantine && has_one_unnamed_traitor(asked) {
        let process = asked.group.n - 1;
        question.script.push(Event::Traitor { process, strategy: Strategy::Worst });
    }

    // On worse links than it assumes, the protocol claims other requirements.
    if declared.links.is_some() {
        limits.write_to(&mut question);
        return asked.with(question);
    }
    asked.restricted(question, &limits)
}

fn has_one_unnamed_traitor(asked: &Experiment) -> bool {
    asked.faults == Faults::Byzantine && asked.group.f == 1 && asked.traitors.is_empty()
}

/// Returns the input of each process in the protocol's default search, if that names any. The last
/// one that it names stands for all further processes.
fn declared_inputs(asked: &Experiment) -> Option<Vec<String>> {
    let inputs = asked.descriptor.search.inputs.split_terminator(',');
    let last = inputs.clone().next_back()?;
    let padded = inputs.chain(std::iter::repeat(last)).take(asked.everyone().size());
    Some(padded.map(String::from).collect())
}

/// Returns the experiment of a proof within these bounds, unless the protocol refuses it. The
/// question must give no bounds itself.
pub(super) fn within(asked: &Experiment, bounds: ProofBounds) -> Option<Experiment> {
    let ProofBounds { rounds, timeouts, restarts, retries, lies, .. } = bounds;
    let bound = |count: Option<u8>| count.map_or(Max::Any, |count| Max::Count(count.into()));
    asked.model()?;

    let mut limits = Limits::default();
    limits.set(Limit::Rounds, rounds);
    limits.set(Limit::Timeouts, bound(timeouts));
    limits.set(Limit::Retries, bound(retries));
    limits.set(Limit::Restarts, 0);
    if asked.faults == Faults::Byzantine {
        limits.name(Limit::Lies, lies.map(Max::Count));
    } else if asked.has_restarts() {
        // The restarts bound the crashes.
        limits.set(Limit::Crashes, Max::Any);
        limits.set(Limit::Restarts, bound(restarts));
    }

    let mut question = asked.question.clone();
    question.subject.inputs = inputs_of_proposers(asked, bounds.proposers).ok()?;
    for (key, value) in bounds.settings {
        question.subject.set.entry((*key).into()).or_insert((*value).into());
    }
    let is_last = asked.descriptor.search.only_last_is_byzantine;
    if (is_last || !bounds.any_traitor) && has_one_unnamed_traitor(asked) {
        let process = if is_last { asked.group.n - 1 } else { 0 };
        question.script.push(Event::Traitor { process, strategy: Strategy::Worst });
    }
    asked.restricted(question, &limits).ok()
}

/// Returns the inputs with which so many processes propose, in turn 0 and 1. For `None`, or if the
/// plan may not choose, it returns those of the question, which are empty for every vector.
pub(super) fn inputs_of_proposers(
    asked: &Experiment,
    proposers: Option<u16>,
) -> Result<Vec<String>> {
    let all_propose = asked.input_kinds().iter().all(|kind| *kind == Inputs::Values);
    let may_choose = all_propose && asked.inputs.is_none() && !asked.has_requests();
    let count = match proposers {
        Some(count) if may_choose => count,
        _ => return Ok(asked.question.subject.inputs.clone()),
    };

    // If all propose, the protocol knows best which vector is the hardest.
    if let Some(declared) = declared_inputs(asked)
        && count >= asked.group.n
        && declared.iter().all(|input| input != "-")
    {
        return Ok(declared);
    }

    // A process without an input is one whose request has not come yet. That is a run of the asked
    // scope only if requests may be late.
    let may_be_late = NetworkRunner::new(asked)?.instance.plan_generator.late_requests;
    let mut inputs = Vec::new();
    for process in 0..asked.everyone().n {
        if process < count || !may_be_late {
            inputs.push(asked.names.values[usize::from(process % 2)].clone());
        } else {
            inputs.push("-".into());
        }
    }
    Ok(inputs)
}

/// Returns the variations of the question in which one parameter has another of its declared
/// values, each within small bounds. They are made on demand, since only the first few are
/// searched.
pub(super) fn with_one_parameter_changed(asked: &Experiment) -> impl Iterator<Item = Experiment> {
    let mut questions = Vec::new();
    for (key, values) in asked.descriptor.ranges {
        if asked.has_variations && !asked.question.subject.set.contains_key(*key) {
            questions.extend(values.iter().map(|value| asked.question.clone().set(key, value)));
        }
    }

    let bounds = ProofBounds { proposers: Some(2), ..ProofBounds::USUAL };
    questions.into_iter().filter_map(move |question| within(&asked.with(question).ok()?, bounds))
}

/// Returns the question without its bounds, to which random runs would not keep. A bound that rules
/// out a kind of fault becomes the model without that kind.
pub(super) fn for_random_runs(asked: &Experiment) -> Result<Experiment> {
    let unlimited = asked.with_limits(&Limits::default())?;
    let is_ruled_out = |limit| asked.scope.limits.count(limit) == Some(0);

    let mut milder = unlimited.question.clone();
    if is_ruled_out(Limit::Crashes) && asked.faults == Faults::Crash {
        milder.model.faults = Some(Faults::None);
    } else if !(is_ruled_out(Limit::Restarts) && asked.has_restarts()) {
        return Ok(unlimited);
    }
    milder.model.crash_stop = true;
    Ok(unlimited.try_with(milder).unwrap_or(unlimited))
}
