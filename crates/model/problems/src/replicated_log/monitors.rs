//! Monitors for the safety and liveness requirements of a replicated log.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Process, ProcessSet, RunEnd, Violation, marked_text};

use super::abandoned::LateWrite;
use super::log_tracker::CommitViolation;
use super::observations::{DistinctSlotOutputs, LogObservations};
use super::{LogOutput, Payload};
use crate::one_shot_problems::violation;

pub(super) fn log_agreement<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    let first_honest = |set: &ProcessSet| set.iter().find(|p| !end.byzantine.contains(*p));
    let honest = |appliers: &DistinctSlotOutputs<C>| -> Vec<(Process, LogOutput<C>)> {
        appliers
            .iter()
            .filter_map(|(output, set)| Some((first_honest(set)?, output.clone())))
            .collect()
    };
    for (slot, appliers) in &observations.slots {
        if let [(p, one), (q, other), ..] = &honest(appliers)[..] {
            let (one, other) = (describe(one), describe(other));
            let text = format!("in slot {slot} {p} applied {one} and {q} applied {other}");
            return violation(&[*p, *q], text);
        }
    }
    // An installed snapshot must equal the result of applying the slots that it covers.
    let mut made: BTreeMap<Process, u64> = BTreeMap::new();
    let mut through = 0;
    for (last, appliers) in &observations.installed {
        while through < *last {
            let Some(appliers) = observations.slots.get(&(through + 1)) else { return Ok(()) };
            through += 1;
            if let Some((_, LogOutput::Command { client, number, .. })) = honest(appliers).first() {
                let highest = made.entry(*client).or_default();
                *highest = (*highest).max(*number);
            }
        }
        for (p, output) in honest(appliers) {
            let LogOutput::Installed { applied, .. } = output else { continue };
            if applied.iter().filter(|(_, number)| *number > 0).copied().ne(made.clone()) {
                let text = format!("{p} installed a state that slots 1 to {last} do not make");
                return violation(&[p], text);
            }
        }
    }
    Ok(())
}

/// Describes an applied entry for a violation report, with its values marked.
fn describe<C: Payload>(output: &LogOutput<C>) -> String {
    match output {
        LogOutput::Command { client, number, payload, .. } => {
            format!("{} (command {number} of {client})", marked_text(payload))
        }
        LogOutput::Noop { .. } => "a no-op".into(),
        LogOutput::Members { members, .. } => format!("members {}", members.show()),
        _ => marked_text(output),
    }
}

pub(super) fn exactly_once<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    if let Some((p, slot)) =
        observations.duplicates.iter().find(|(p, _)| !end.byzantine.contains(*p))
    {
        return violation(
            &[*p],
            format!("{p} applied in slot {slot} a command that it had applied"),
        );
    }
    Ok(())
}

pub(super) fn in_order<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    match observations.out_of_order.iter().find(|(p, ..)| !end.byzantine.contains(*p)) {
        None => Ok(()),
        Some((p, slot, before)) => {
            violation(&[*p], format!("{p} applied slot {slot} after slot {before}"))
        }
    }
}

pub(super) fn integrity<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    let given: Vec<BTreeSet<&C>> =
        observations.inputs.iter().map(|all| all.iter().collect()).collect();
    for (slot, appliers) in &observations.slots {
        for (output, set) in appliers {
            let LogOutput::Command { client, payload, .. } = output else { continue };
            let Some(p) = set.iter().find(|p| !end.byzantine.contains(*p)) else { continue };
            let proposed = given.get(client.index()).is_some_and(|given| given.contains(payload));
            if !proposed && !end.byzantine.contains(*client) {
                let payload = marked_text(payload);
                let text = format!(
                    "{p} applied {payload} in slot {slot}, which {client} had not proposed"
                );
                return violation(&[p], text);
            }
        }
    }
    Ok(())
}

pub(super) fn termination<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    if !end.complete {
        return Ok(());
    }
    let required = |p: &Process| end.correct(*p) && observations.changes.is_member(*p);
    let correct = || end.group.processes().filter(required);
    for client in correct() {
        let (given, _) = observations.accepted[client.index()];
        for p in correct() {
            if let Some(number) = observations.first_missing(p, client, given) {
                let text =
                    format!("{p} is correct and has not applied command {number} of {client}");
                return violation(&[p, client], text);
            }
        }
    }
    Ok(())
}

pub(super) fn election_safety<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    for (term, leaders) in &observations.leaders {
        let honest: Vec<Process> = leaders.iter().filter(|p| !end.byzantine.contains(*p)).collect();
        if let [p, q, ..] = honest[..] {
            return violation(&[p, q], format!("{p} leads term {term}, and so does {q}"));
        }
    }
    Ok(())
}

pub(super) fn log_matching<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    match observations
        .logs
        .mismatch
        .filter(|(p, q, _)| ![p, q].iter().any(|p| end.byzantine.contains(**p)))
    {
        None => Ok(()),
        Some((p, q, index)) => {
            let text = format!(
                "the logs of {p} and {q} differ at index {index}, and agree at it or after it"
            );
            violation(&[p, q], text)
        }
    }
}

pub(super) fn leader_completeness<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    match observations.logs.missing_entry.filter(|(p, ..)| !end.byzantine.contains(*p)) {
        None => Ok(()),
        Some((p, term, position, when)) => {
            let (index, made) = (position.index, position.term);
            let text = format!(
                "{p} led in term {term} without the entry of term {made} at index {index}, which \
                 was committed in term {when}"
            );
            violation(&[p], text)
        }
    }
}

pub(super) fn monotone_commit<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    let Some((p, how)) =
        observations.logs.commit_violation().filter(|(p, _)| !end.byzantine.contains(*p))
    else {
        return Ok(());
    };
    let text = match how {
        CommitViolation::Decreased(now, before) => {
            format!("{p} took index {now} for the last that is committed, after {before}")
        }
        CommitViolation::NotInLog(commit, last) => format!(
            "{p} took index {commit} for committed, which is not in its log: that ends with {last}"
        ),
        CommitViolation::Truncated(last, commit) => format!(
            "{p}'s log ends with index {last}, although {p} had taken all through {commit} for \
             committed"
        ),
    };
    violation(&[p], text)
}

pub(super) fn durability<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    let honest = |p: &Process| !end.byzantine.contains(*p);
    let lacking =
        |p: Process| observations.missing_write(p).map(|(client, number)| (p, client, number));
    let lacking_now = end.group.processes().filter(honest).find_map(lacking);
    match lacking_now.or(observations.lost.filter(|(p, client, _)| honest(p) && honest(client))) {
        None => Ok(()),
        Some((p, client, number)) => {
            let text = format!(
                "command {number} of {client} was acknowledged, and {p}'s state, which reaches as \
                 far, is without it"
            );
            violation(&[p, client], text)
        }
    }
}

pub(super) fn uniform_agreement<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    if !end.complete {
        return Ok(());
    }
    for (at, (number, _)) in observations.acknowledged.iter().enumerate() {
        let client = Process(at as u16);
        let lacks = |p: &Process| {
            let missing = observations.first_missing_acknowledged(*p, client, *number);
            end.correct(*p) && observations.changes.is_member(*p) && missing.is_some()
        };
        let mut all = end.group.processes().filter(|_| !end.byzantine.contains(client));
        if let Some(p) = all.find(lacks) {
            let text = format!(
                "command {number} of {client} was acknowledged, and {p}, which is correct, has not \
                 applied it"
            );
            return violation(&[p, client], text);
        }
    }
    Ok(())
}

/// Returns the last command at or before `slot`. The outer `None` means unknown: an intervening
/// slot was only ever installed as part of a snapshot.
fn last_write<C: Payload>(observations: &LogObservations<C>, slot: u64) -> Option<Option<&C>> {
    for at in (1..=slot).rev() {
        if let (LogOutput::Command { payload, .. }, _) = observations.slots.get(&at)?.first()? {
            return Some(Some(payload));
        }
    }
    Some(None)
}

/// Checks linearizability. Every response names its slot, so the log order is the linearisation and
/// need only be compared with real-time order.
pub(super) fn linearizability<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    if let Some((p, slot, before)) =
        observations.stale_responses.iter().find(|(p, ..)| !end.byzantine.contains(*p))
    {
        let text = format!(
            "an operation of {p} saw a stale state: it took effect at slot {slot}, but one at slot \
             {before} had finished before it began"
        );
        return violation(&[*p], text);
    }
    for (slot, readers) in &observations.answers {
        let Some(last) = last_write(observations, *slot) else { continue };
        for (value, set) in readers.iter().filter(|(value, _)| value.as_ref() != last) {
            let Some(p) = set.iter().find(|p| !end.byzantine.contains(*p)) else { continue };
            let (value, last) = (marked_text(value), marked_text(&last));
            let text = format!("in slot {slot} {p} read {value}, and what was written is {last}");
            return violation(&[p], text);
        }
    }
    Ok(())
}

pub(super) fn answers<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    let required = |p: Process| end.complete && end.correct(p) && observations.changes.is_member(p);
    let mut open = observations.reads.keys().filter(|(p, _)| required(*p));
    match open.next() {
        None => Ok(()),
        Some((p, number)) => {
            violation(&[*p], format!("{p} is correct and has no answer to its read {number}"))
        }
    }
}

pub(super) fn true_refusals<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    let changes = &observations.changes;
    let mut both = changes.refused.intersection(&changes.applied_changes);
    match both.find(|(p, ..)| !end.byzantine.contains(*p)) {
        None => Ok(()),
        Some((p, ..)) => {
            violation(&[*p], format!("a change of {p} was made, and it heard it was not"))
        }
    }
}

pub(super) fn no_late_writes<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    match observations.abandoned.late.filter(|late| !end.byzantine.contains(late.client)) {
        None => Ok(()),
        Some(LateWrite { client, number, abandoned_term, entry_term }) => {
            let text = format!(
                "{client} gave up its command {number} in term {abandoned_term}, and the leader of \
                 term {entry_term} appended it"
            );
            violation(&[client], text)
        }
    }
}

pub(super) fn results<C: Payload>(
    observations: &LogObservations<C>,
    end: &RunEnd,
) -> Result<(), Violation> {
    let changes = &observations.changes;
    let required = |p: Process| end.complete && end.correct(p) && changes.is_member(p);
    match changes.pending.iter().find(|(p, _)| required(*p)) {
        None => Ok(()),
        Some((p, number)) => {
            let text =
                format!("{p} is correct, a member, and has no result of its change {number}");
            violation(&[*p], text)
        }
    }
}
