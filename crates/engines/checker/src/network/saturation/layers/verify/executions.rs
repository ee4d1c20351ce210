//! Runs handlers as every search does, without the transitions that [`System`] makes of them.
//!
//! An *execution* is one run of a handler, with one result of its random choices. Its *footprint*
//! says which variables it has touched, and what it has done with ballots. The transitions of the
//! system leave out the steps that change nothing. But a step that *draws* a new ballot may change
//! nothing only because of the ballot that the proof has given it. An execution is never left out,
//! so the verifier judges the draws here.
//!
//! A `local` is a state of an *agent*, which is a process or one *part* of a process. An execution
//! in that agent's copy of the process is *exact* if it touches no variable that others share.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::engine::HandlerEvent;
use quorate_kernel::{Footprint, Stable};

use super::Result;
use crate::network::protocol::handler_execution::StepExecution;
use crate::network::protocol::{ProcessEvent, ProcessState};
use crate::network::saturation::items::{ItemId, NOTHING};
use crate::network::saturation::layers::division::{Cause, INPUTS};
use crate::network::saturation::layers::system::{LocalId, System};
use crate::network::saturation::limits::Work;

pub(super) type Execution = StepExecution<AnyProtocol>;

/// Returns the executions of a local state on a message, or else on all events that need none.
pub(super) fn on_event(
    system: &mut System<'_>,
    local: LocalId,
    message: Option<ItemId>,
) -> Result<Vec<Execution>> {
    match message {
        Some(message) => on_message(system, local, message),
        None => Ok(on_internal_events(system, local)),
    }
}

/// Returns one execution of a message for each result of its choices. There is none if the process
/// is down.
fn on_message(system: &mut System<'_>, local: LocalId, message: ItemId) -> Result<Vec<Execution>> {
    let Some(ProcessEvent::Message { from, to, message }) = system.message(message) else {
        return Ok(Vec::new());
    };
    let ProcessState::Up(up) = &system.local_state(local).state else { return Ok(Vec::new()) };

    let event = HandlerEvent::Message(*from, message.clone());
    let executions = system.graph.interner.executions(*to, Some(up), &up.durable, event);
    system.graph.work.spend(Work::CALL)?;

    // This fails if the handler has touched a variable of another part, even if it changed nothing.
    let agent = system.local(local).agent;
    let cause =
        if system.agent(agent).part.is_some() { Cause::Message } else { Cause::UnorderedMessage };
    for execution in &executions {
        system.learn(agent, execution.footprint, cause)?;
    }
    Ok(executions)
}

/// Returns the executions of all events that need no message: a boot from what the agent has
/// stored, and the timers and requests of its part.
fn on_internal_events(system: &System<'_>, local: LocalId) -> Vec<Execution> {
    let interner = &system.graph.interner;
    let question = interner.question;
    let local_state = system.local_state(local);
    let process = local_state.process;
    let Some(durable) = local_state.state.durable() else { return Vec::new() };

    // If there are restarts, a process may crash in any state, and boot again.
    let mut executions = Vec::new();
    let may_restart = question.scope.restarts > 0 && question.scope.roles.may_restart(process);
    if system.local(local).is_new || may_restart {
        executions = interner.executions(process, None, durable, HandlerEvent::Boot);
    }
    let ProcessState::Up(up) = &local_state.state else { return executions };

    // The first request chooses the queue, so until then the process may have that of any initial
    // configuration.
    let mut events = Vec::from_iter(up.timers.iter().cloned().map(HandlerEvent::Timer));
    let has_chosen_queue = system.local(local).inputs != NOTHING;
    let has_inputs = system.may_own(system.local(local).agent, INPUTS);
    for (config, initial) in (0..).zip(&question.initial_configs) {
        if !has_inputs || has_chosen_queue && config != local_state.initial_config {
            continue;
        }
        let (_, queue) = &initial.requests[process.index()];
        if let Some((_, input)) = queue.get(usize::from(durable.requests_done)) {
            events.push(HandlerEvent::Input(input.clone()));
        }
    }

    // The timers and inputs of another part are executed by that part's agent.
    for event in events {
        executions.extend(interner.executions(process, Some(up), durable, event));
    }
    executions
}

/// Returns true if these executions of a local state are all that its whole process could do.
pub(super) fn are_exact(system: &System<'_>, local: LocalId, executions: &[Execution]) -> bool {
    let agent = system.local(local).agent;
    executions.iter().all(|execution| system.is_exact(agent, execution.footprint))
}

/// Returns a clause if an event of a local state may have another result in a run than in a proof.
/// `is_now` tells whether it is a step of the current ballot, whatever its results.
///
/// If its `executions` are not exact, the system has tried the values of the other variables.
pub(super) fn misuse_of_ballots(
    system: &mut System<'_>,
    (local, message): (LocalId, Option<ItemId>),
    executions: &[Execution],
    is_now: bool,
) -> Result<Option<&'static str>> {
    let mut footprints = Vec::from_iter(executions.iter().map(|execution| execution.footprint));
    let is_replayed = system.is_replayed(system.local(local).agent);
    if is_replayed
        || system.is_loose() && (message.is_none() || !are_exact(system, local, executions))
    {
        system.transitions(local, message)?;
        footprints = system.draws(local, message).iter().map(|draw| draw.footprint).collect();
    }

    // A replayed agent may open any ballot.
    Ok(misuse_in(&footprints, is_now && !is_replayed))
}

fn misuse_in(footprints: &[Footprint], is_now: bool) -> Option<&'static str> {
    for footprint in footprints {
        // A proof renumbers the ballots, and keeps only their order.
        if footprint.uses_numbers {
            return Some("reads the number of a ballot");
        }

        // The order of two new ballots is not determined by the order of the known ones.
        if footprint.new_ballots > 1 {
            return Some("opens two ballots in one step");
        }

        // A real ballot above an old one may be below the current one, which the proof has given.
        if is_now && footprint.is_above_older {
            return Some("may open an earlier ballot");
        }
    }
    None
}

/// Returns true if none of these executions of a local state has any effect. Such a step can be
/// removed from every run, provided that it does not misuse ballots.
pub(super) fn are_idle(system: &System<'_>, local: LocalId, executions: &[Execution]) -> bool {
    // A process that is down gets no messages.
    let ProcessState::Up(before) = &system.local_state(local).state else { return true };

    if !are_exact(system, local, executions) {
        return false;
    }

    executions.iter().all(|execution| {
        // A second handler runs only if the first has sent a message to its own process.
        let [handler] = &execution.handlers[..] else { return false };
        execution.after == *before
            && execution.tosses().is_empty()
            && handler.records.is_empty()
            && handler.sends.is_empty()
            && handler.outputs.is_empty()
    })
}

/// Returns true if two local states certainly have the same transitions on a message, since each
/// has only one execution, and those end alike wherever a crash interrupts them. If it returns
/// false, they may still have the same.
pub(super) fn have_same_result(
    system: &System<'_>,
    [left_local, right_local]: [LocalId; 2],
    executions: [&[Execution]; 2],
) -> bool {
    if !are_exact(system, left_local, executions[0])
        || !are_exact(system, right_local, executions[1])
    {
        return false;
    }
    let [[left], [right]] = executions else { return false };
    let [left_handler] = &left.handlers[..] else { return false };
    let [right_handler] = &right.handlers[..] else { return false };

    let is_same_step = left.after == right.after
        && left.footprint.owner == right.footprint.owner
        && left.draws == right.draws
        && left_handler.records == right_handler.records
        && left_handler.sends == right_handler.sends
        && left_handler.outputs == right_handler.outputs
        && left_handler.outputs_before == right_handler.outputs_before;
    if !is_same_step {
        return false;
    }

    // The facts of the step also depend on the summary that the monitors keep of earlier outputs,
    // and later requests depend on the queue.
    let queue_of = |local: LocalId| system.local_state(local).initial_config;
    if system.summary(left_local) != system.summary(right_local)
        || queue_of(left_local) != queue_of(right_local)
    {
        return false;
    }

    // The earliest crash within the step comes after its first record. If the storage is equal
    // there, it is equal at each later crash, because the records are equal.
    let storage_at_first_crash = |local: LocalId| {
        let mut stable = system.local_state(local).state.durable()?.stable.clone();
        if let Some(record) = left_handler.records.first() {
            stable.apply(record);
        }
        Some(stable)
    };
    storage_at_first_crash(left_local) == storage_at_first_crash(right_local)
}
