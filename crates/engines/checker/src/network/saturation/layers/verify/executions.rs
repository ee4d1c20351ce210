//! Runs handlers as every search does, without the transitions that [`System`] makes of them.
//!
//! Those transitions leave out the steps that change nothing. An execution is never left out, so
//! the verifier judges the draws of ballots here.

use quorate_kernel::any::AnyProtocol;
use quorate_kernel::engine::HandlerEvent;
use quorate_kernel::{Footprint, Stable};

use super::Result;
use crate::network::protocol::handler_execution::StepExecution;
use crate::network::protocol::{ProcessEvent, ProcessState};
use crate::network::saturation::items::NOTHING;
use crate::network::saturation::layers::system::System;
use crate::network::saturation::limits::Work;

pub(super) type Execution = StepExecution<AnyProtocol>;

/// Returns one execution of a message for each result of its choices. There is none if the process
/// is down.
pub(super) fn on_message(
    system: &mut System<'_>,
    local: u32,
    message: u32,
) -> Result<Vec<Execution>> {
    let (Some(ProcessEvent::Message { from, to, message }), ProcessState::Up(up)) =
        (system.message(message), &system.local_state(local).state)
    else {
        return Ok(Vec::new());
    };
    let event = HandlerEvent::Message(*from, message.clone());
    let executions = system.graph.interner.executions(*to, Some(up), &up.durable, event);

    system.graph.work.spend(Work::CALL)?;
    system.learn_delivery(system.local(local).agent, joint_footprint(&executions))?;
    Ok(executions)
}

/// Returns the executions of all events that need no message: the timers and requests of the
/// agent's part, and a boot from what it has stored.
pub(super) fn on_own_events(system: &System<'_>, local: u32) -> Vec<Execution> {
    let (interner, local_state) = (&system.graph.interner, system.local_state(local));
    let (question, me) = (interner.question, local_state.process);
    let Some(durable) = local_state.state.durable() else { return Vec::new() };

    let mut executions = Vec::new();
    if system.local(local).is_new || question.scope.restarts > 0 {
        executions = interner.executions(me, None, durable, HandlerEvent::Boot);
    }
    let ProcessState::Up(up) = &local_state.state else { return executions };

    let mut events = Vec::from_iter(up.timers.iter().cloned().map(HandlerEvent::Timer));
    for (config, initial) in (0..).zip(&question.initial_configs) {
        // The first request chooses the queue.
        let is_possible =
            system.local(local).inputs == NOTHING || config == local_state.initial_config;
        let (_, queue) = &initial.requests[me.index()];
        if let Some((_, input)) = queue.get(usize::from(durable.requests_done))
            && is_possible
        {
            events.push(HandlerEvent::Input(input.clone()));
        }
    }

    let part = system.local(local).agent / system.processes();
    for event in events {
        let of_event = interner.executions(me, Some(up), durable, event);
        if system.part_of(joint_footprint(&of_event)) == part {
            executions.extend(of_event);
        }
    }
    executions
}

fn joint_footprint(executions: &[Execution]) -> Footprint {
    executions
        .iter()
        .map(|execution| execution.footprint)
        .fold(Footprint::default(), Footprint::union)
}

/// Returns a clause if one of these executions may have another result in a run than in a proof.
/// `is_now` tells whether they are steps of the current ballot, whatever their results.
pub(super) fn misuse_of_ballots(executions: &[Execution], is_now: bool) -> Option<&'static str> {
    for Execution { footprint, .. } in executions {
        if footprint.uses_numbers {
            return Some("reads the number of a ballot");
        }
        if footprint.new_ballots > 1 {
            return Some("opens two ballots in one step");
        }
        if is_now && footprint.is_above_older {
            return Some("may open an earlier ballot");
        }
    }
    None
}

/// Returns true if none of these executions of a local state has any effect.
pub(super) fn are_idle(system: &System<'_>, local: u32, executions: &[Execution]) -> bool {
    let ProcessState::Up(before) = &system.local_state(local).state else { return true };
    executions.iter().all(|execution| {
        let [handler] = &execution.handlers[..] else { return false };
        execution.after == *before
            && execution.tosses().is_empty()
            && handler.records.is_empty()
            && handler.sends.is_empty()
            && handler.outputs.is_empty()
    })
}

/// Returns true if two local states certainly have the same transitions on a message, since each
/// has only one execution, and those end alike wherever a crash interrupts them.
pub(super) fn have_same_result(
    system: &System<'_>,
    locals: [u32; 2],
    executions: [&[Execution]; 2],
) -> bool {
    let [[execution], [other]] = executions else { return false };
    let ([first], [second]) = (&execution.handlers[..], &other.handlers[..]) else { return false };
    let is_same_step = execution.after == other.after
        && execution.footprint.owner == other.footprint.owner
        && execution.draws == other.draws
        && first.records == second.records
        && first.sends == second.sends
        && first.outputs == second.outputs
        && first.outputs_before == second.outputs_before;

    // The earliest crash within the step comes after its first record.
    let start_of = |local: u32| {
        let local_state = system.local_state(local);
        let mut stable = local_state.state.durable().map(|durable| durable.stable.clone());
        if let (Some(stable), Some(record)) = (&mut stable, first.records.first()) {
            stable.apply(record);
        }
        (system.summary(local), local_state.initial_config, stable)
    };
    is_same_step && start_of(locals[0]) == start_of(locals[1])
}
