//! Checks the steps that the search of a round leaves out: those on an announcement, those on a
//! message of an earlier round, and those of a process that has decided.
//!
//! An *announcement* is a message without a ballot. A *pattern* is a message whose ballots are
//! numbered by their rank. Each pattern is tried in each state, whether or not a run has the two.

use std::collections::BTreeMap;

use super::steps::{Event, Execution, Place, Step, Steps, outputs};
use crate::network::protocol::{InternTable, ProcessState};
use crate::network::question::termination::RoundFaultKind;
use crate::network::saturation::layers::numbering::{from_rank, old, placements};
use crate::network::saturation::layers::system::{Datum, LocalId};
use crate::network::saturation::layers::termination::Result;

/// Checks all three kinds of step, given the states of the processes that have not decided.
pub(super) fn check(steps: &mut Steps<'_>, listed: &[(LocalId, Place)]) -> Result<()> {
    check_announcements(steps, listed)?;
    check_decided(steps)?;
    check_late_messages(steps, listed)
}

/// Fails unless each announcement makes its receiver decide. Those steps send further ones.
fn check_announcements(steps: &mut Steps<'_>, listed: &[(LocalId, Place)]) -> Result<()> {
    let mut index = 0;
    while let Some(&pattern) = steps.patterns.get_index(index) {
        index += 1;
        if steps.system.has_ballot(pattern) {
            continue;
        }

        let event = Event::Message(pattern);
        for &(local, place) in listed {
            if steps.process(local) == steps.ends(pattern).1
                && !matches!(steps.step(local, event, place)?, Step::Decides)
            {
                return Err(steps.fault(RoundFaultKind::IgnoresDecision, local, Some(event)));
            }
        }
    }
    Ok(())
}

/// Fails if a process may send a message or open a round after the step in which it has decided.
fn check_decided(steps: &mut Steps<'_>) -> Result<()> {
    let mut index = 0;
    while let Some(&local) = steps.decided.get_index(index) {
        index += 1;

        let mut events = steps.internal_events(local);
        events.extend(deliveries(steps, local, None));
        for event in events {
            let given = steps.ballots_of(local, event);
            for execution in steps.run(local, event)? {
                if !is_silent(&execution) {
                    return Err(steps.fault(RoundFaultKind::GoesOn, local, Some(event)));
                }
                let next = steps.state_after((local, event), execution, &given)?;
                let next = steps.bare(next);
                steps.decided.insert(next);
            }
        }
    }
    Ok(())
}

/// Fails if a message of an earlier round has any effect on a process that has not decided.
fn check_late_messages(steps: &mut Steps<'_>, listed: &[(LocalId, Place)]) -> Result<()> {
    let mut late = BTreeMap::new();
    for local in InternTable::from_iter(listed.iter().map(|(local, _)| steps.bare(*local))) {
        let Some(rank) = steps.system.local_ballots(local).len().checked_sub(1) else { continue };
        let key = (steps.process(local), rank);
        let events = late.entry(key).or_insert_with(|| deliveries(steps, local, Some(old(rank))));
        for &event in events.iter() {
            let executions = steps.run(local, event)?;

            let ProcessState::Up(before) = &steps.system.local_state(local).state else {
                unreachable!("a listed process has booted")
            };
            let has_no_effect = |execution: &Execution| {
                is_silent(execution)
                    && outputs(execution).next().is_none()
                    && execution.footprint.timers == 0
                    && execution.after == *before
            };
            if !executions.iter().all(has_no_effect) {
                return Err(steps.fault(RoundFaultKind::HeedsLateMessage, local, Some(event)));
            }
        }
    }
    Ok(())
}

/// Returns each pattern for a process, in each order of its ballots among those of a local state.
/// If a round is given, it returns only the messages of earlier rounds.
fn deliveries(steps: &mut Steps<'_>, local: LocalId, before: Option<u64>) -> Vec<Event> {
    let held = steps.system.ballots(Datum::Local(local));
    let mut events = Vec::new();
    for pattern in steps.patterns.clone() {
        if steps.ends(pattern).1 != steps.process(local) {
            continue;
        }
        for ballots in placements(steps.system.ballots(Datum::Item(pattern)).len(), &held) {
            if before.is_none_or(|before| ballots.last().is_some_and(|round| *round < before)) {
                let message = steps.system.renumber(Datum::Item(pattern), from_rank(&ballots));
                events.push(Event::Message(message));
            }
        }
    }
    events
}

/// Returns true if an execution sends nothing, and asks for no ballot.
fn is_silent(execution: &Execution) -> bool {
    let sends_nothing = execution.handlers.iter().all(|handler| handler.sends.is_empty());
    sends_nothing && execution.footprint.new_ballots == 0
}
