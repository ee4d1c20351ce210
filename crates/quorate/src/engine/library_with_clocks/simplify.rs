//! Simplifies a run with clocks that violates safety.
//!
//! Each step whose time changes is new to the adapter, so this gets far fewer attempts than the
//! simulator's minimiser. It removes what that one could only remove in several steps.

use std::collections::BTreeMap;

use quorate_kernel::Process;
use quorate_simulator::semantics::FaultEvent;
use quorate_simulator::{MessageId, RunPlan};
use quorate_trace::EventKind;

use super::attack::heal;
use super::runs::{EVENTS_MAX, Message, Runs, keep_faults_going, messages};
use crate::engine::network::has_adjacent_pauses;

/// The simulated events after which no further attempt is made.
const ATTEMPT_EVENTS_MAX: u64 = 40_000;

/// Returns a simpler plan that violates the requirement with the same `index`.
pub(super) fn simplest(runs: &Runs<'_>, mut plan: RunPlan, index: usize) -> RunPlan {
    let simulator = runs.runner.simulator();
    let violates = |plan: &RunPlan| simulator.run(plan, 2 * EVENTS_MAX).violates(index);

    // What follows the violation would only make each attempt slower.
    let times = Vec::from_iter(runs.events_of(&plan).iter().filter_map(|event| event.at));
    let too_early = |end: &u64| !violates(&RunPlan { end_time: *end, ..plan.clone() });
    if let Some(&end) = times.get(times.partition_point(too_early)) {
        // A simpler run may need somewhat longer.
        plan.end_time = plan.end_time.min(end + end / 8);
        plan.requests.retain(|call| call.at <= plan.end_time);
    }

    let scripted = &runs.instance.plan_generator.scripted;
    let mut events = 0;
    let mut try_instead = |plan: &mut RunPlan, simpler: RunPlan| {
        let is_allowed = !has_adjacent_pauses(&simpler) && scripted.are_in(&simpler);
        if !is_allowed || events > ATTEMPT_EVENTS_MAX || runs.runner.experiment.is_overdue() {
            return false;
        }
        let checked = simulator.run(&simpler, EVENTS_MAX);
        events += checked.outcome.events;
        if checked.violates(index) {
            *plan = simpler;
        }
        checked.violates(index)
    };

    // A crash and its restart must go together, or more than f nodes would stay down.
    for who in runs.nodes() {
        let mut steady = plan.clone();
        steady.fault_events.retain(|(_, fault)| match fault {
            FaultEvent::Crash { process, .. } | FaultEvent::Restart { process } => *process != who,
            _ => true,
        });
        if steady != plan {
            try_instead(&mut plan, steady);
        }
    }
    for position in (0..plan.requests.len()).rev() {
        let shorter = without_call(runs, &plan, position);
        try_instead(&mut plan, shorter);
    }

    // A run that waits less has fewer timeouts and renewals to read.
    for position in 0..plan.requests.len() {
        for divisor in [1, 2, 2] {
            let sooner = with_earlier_call(&plan, position, divisor);
            if sooner != plan {
                try_instead(&mut plan, sooner);
            }
        }
    }
    for (id, outcome) in plan.message_outcomes.clone() {
        for number in [0, 1, 2, 4, 8, 16].into_iter().filter(|number| *number < id.number) {
            let mut sooner = plan.clone();
            sooner.message_outcomes.remove(&id);
            sooner.message_outcomes.entry(MessageId { number, ..id }).or_insert(outcome);
            if try_instead(&mut plan, sooner) {
                break;
            }
        }
    }

    // The minimiser ends the faults early, which would make liveness due in a mere prefix. No cut
    // needs to last beyond that prefix.
    let minimised = runs.runner.minimised(&plan, index);
    let mut prefix = minimised.clone();
    heal(&mut prefix, minimised.end_time + 1);
    keep_faults_going(&mut prefix);
    if scripted.gst.is_none() && violates(&prefix) { prefix } else { minimised }
}

/// Returns a plan without one of its calls, in which the other calls keep their kinds and the
/// same messages are late. A plan counts choices and messages, so the simulator's minimiser
/// would shift both.
fn without_call(runs: &Runs<'_>, plan: &RunPlan, position: usize) -> RunPlan {
    let events = runs.events_of(plan);
    let mut shorter = plan.clone();
    let dropped = shorter.requests.remove(position);

    shorter.choices.clear();
    let mut counts = BTreeMap::<Process, u32>::new();
    let mut is_in_dropped = false;
    for event in &events {
        match event.kind {
            EventKind::Request { number, .. } => is_in_dropped = number == dropped.number,
            EventKind::Restart { .. } => is_in_dropped = false,
            EventKind::Choose { chosen, .. } if !is_in_dropped => {
                let who = Process(event.process);
                let count = counts.entry(who).or_default();
                shorter.choices.insert((who, *count), chosen);
                *count += 1;
            }
            _ => {}
        }
    }

    // A late message is recognised by its link and the time at which it is sent.
    shorter.message_outcomes.clear();
    for Message { id, sent_at, .. } in messages(&events) {
        let Some(outcome) = plan.message_outcomes.get(&id) else { continue };
        let is_same = |other: &Message| {
            (other.id.from, other.id.to) == (id.from, id.to)
                && other.sent_at >= sent_at
                && !shorter.message_outcomes.contains_key(&other.id)
        };
        if let Some(same) = messages(&runs.events_of(&shorter)).into_iter().find(is_same) {
            shorter.message_outcomes.insert(same.id, *outcome);
        }
    }
    shorter
}

/// Returns a plan in which the wait before a call is shorter by the part `1 / divisor`. All later
/// calls and faults move with it.
fn with_earlier_call(plan: &RunPlan, position: usize, divisor: u64) -> RunPlan {
    let at = plan.requests[position].at;
    let calls = plan.requests[..position].iter().map(|call| call.at);
    let faults = plan.fault_events.iter().map(|(time, _)| *time).filter(|time| *time < at);
    let saved = (at - calls.chain(faults).max().unwrap_or(0)) / divisor;

    let mut sooner = plan.clone();
    for call in &mut sooner.requests[position..] {
        call.at -= saved;
    }
    for (time, _) in sooner.fault_events.iter_mut().filter(|(time, _)| *time >= at) {
        *time -= saved;
    }
    sooner
}
