//! The facts of which the safety of a replicated log is a monotone function.
//!
//! Linearizability has none, since it is about the order of events at different processes.

use alloc::vec;
use alloc::vec::Vec;

use quorate_kernel::monotone::LocalEvent::{Crashed, Output, Restarted};
use quorate_kernel::monotone::{LocalEvent, outputs_where};

use super::LogOutput::{
    Abandoned, Changed, Command, Committed, Installed, Leads, Members, Noop, Reset, Stored,
};
use super::log_tracker::ReportedLog;
use super::{LogOutput, LogPosition, Payload, ReplicatedLog};

type Event<C> = LocalEvent<ReplicatedLog<C>>;
type History<C> = Vec<Event<C>>;

fn is_applied<C: Payload>(output: &LogOutput<C>) -> bool {
    matches!(output, Command { .. } | Noop { .. } | Installed { .. } | Members { slot: 1.., .. })
}

fn is_abandoned<C: Payload>(event: &Event<C>) -> bool {
    matches!(event, Output(Abandoned { .. }))
}

/// Each entry or snapshot that is applied.
pub(super) fn applied<C: Payload>(_: &mut History<C>, step: &[Event<C>]) -> Vec<History<C>> {
    outputs_where(step, is_applied)
}

/// Each term that is led.
pub(super) fn elections<C: Payload>(_: &mut History<C>, step: &[Event<C>]) -> Vec<History<C>> {
    outputs_where(step, |it| matches!(it, Leads { .. }))
}

/// Each membership that is applied, and each change that is refused.
pub(super) fn changes<C: Payload>(_: &mut History<C>, step: &[Event<C>]) -> Vec<History<C>> {
    outputs_where(step, |it| {
        matches!(
            it,
            Members { .. } | Installed { members: Some(_), .. } | Changed { refused: Some(_), .. }
        )
    })
}

/// After each entry, all that the state machine has applied since its start or its last snapshot,
/// and the commands that the process has given up.
pub(super) fn incarnation<C: Payload>(
    summary: &mut History<C>,
    step: &[Event<C>],
) -> Vec<History<C>> {
    let mut facts = Vec::new();
    for event in step {
        let mut abandoned = Vec::from_iter(summary.extract_if(.., |event| is_abandoned(event)));
        keep_reset(summary, event);
        if is_abandoned(event) && !abandoned.contains(event) {
            abandoned.push(event.clone());
        }
        summary.append(&mut abandoned);
        let applied = event.output().is_some_and(is_applied).then_some(event);
        facts.extend(applied.map(|_| summary.iter().chain(applied).cloned().collect()));
        if matches!(event, Crashed | Output(Installed { .. })) {
            summary.retain(|kept| matches!(kept, Output(Reset { .. } | Abandoned { .. })));
        }
        summary.extend(applied.cloned());
    }
    facts
}

/// Each log that a process has.
pub(super) fn logs<C: Payload>(summary: &mut History<C>, step: &[Event<C>]) -> Vec<History<C>> {
    Vec::from_iter(step.iter().filter_map(|event| {
        keep_log(summary, event);
        matches!(event, Output(Stored { .. })).then(|| vec![stored(summary)])
    }))
}

/// Each report of stored entries, and each range of commands that is given up.
pub(super) fn logs_and_abandoned_commands<C: Payload>(
    _: &mut History<C>,
    step: &[Event<C>],
) -> Vec<History<C>> {
    outputs_where(step, |output| matches!(output, Stored { .. } | Abandoned { .. }))
}

/// Each commit index, and each log that a process has once it has led, with the last such term.
pub(super) fn commits_and_logs_of_leaders<C: Payload>(
    summary: &mut History<C>,
    step: &[Event<C>],
) -> Vec<History<C>> {
    // A commit comes with a log that has its entry, so that it is no violation by itself.
    let mut facts = Vec::from_iter(step.iter().filter_map(|event| match event {
        Output(Committed { through, .. }) => Some(vec![compacted(*through), event.clone()]),
        _ => None,
    }));
    let led = |it: &Event<C>| if let Output(Leads { term }) = it { Some(*term) } else { None };
    for (event, count) in step.iter().zip(1..) {
        keep_log(summary, event);
        let Some(term) = summary.iter().chain([event]).filter_map(led).max() else { continue };
        summary.retain(|it| led(it).is_none());
        summary.push(Output(Leads { term }));
        // Within the step of a restart, the log has not been reported yet.
        let is_at_rest = count == step.len() && *event != Crashed;
        if is_at_rest || matches!(event, Output(Leads { .. } | Committed { .. })) {
            facts.push(vec![stored(summary), Output(Leads { term })]);
        }
    }
    facts
}

/// Each step, after a history that gives the same log, commit index and highest commit index.
pub(super) fn commit_index<C: Payload>(
    summary: &mut History<C>,
    step: &[Event<C>],
) -> Vec<History<C>> {
    let all = [&core::mem::take(summary), step].concat();
    let (mut log, mut current, mut highest) = (Vec::new(), 0, 0);
    for event in &all {
        match event {
            _ if keep_reset(&mut log, event) => (current, highest) = (0, 0),
            Crashed => current = 0,
            Output(Committed { through, .. }) => {
                (current, highest) = (through.index, highest.max(through.index))
            }
            _ => {}
        }
        keep_log(&mut log, event);
    }
    // A compacted log contains every earlier position, and the next report replaces it.
    let at = |index| LogPosition { index, term: 0 };
    let commit =
        |index| [compacted(at(u64::MAX)), Output(Committed { term: 0, through: at(index) })];
    summary.extend(log.iter().filter(|it| matches!(it, Output(Reset { .. }))).cloned());
    if highest > 0 {
        summary
            .extend(commit(highest).into_iter().chain([Crashed, Restarted]).chain(commit(current)));
    }
    summary.extend(Some(stored(&log)).filter(|log| highest > 0 || *log != stored(&[])));
    vec![all]
}

/// Makes a new reset the whole summary. Returns true if the event is one.
fn keep_reset<C: Payload>(summary: &mut History<C>, event: &Event<C>) -> bool {
    let time = |it: &Event<C>| if let Output(Reset { time }) = it { *time } else { 0 };
    let is_new = time(event) > summary.first().map_or(0, time);
    if is_new {
        *summary = vec![event.clone()];
    }
    is_new
}

/// Keeps the last reset in the summary, and the whole log as one report unless it is empty.
fn keep_log<C: Payload>(summary: &mut History<C>, event: &Event<C>) {
    keep_reset(summary, event);
    if matches!(event, Crashed | Output(Stored { .. })) {
        let whole = stored(&[summary, core::slice::from_ref(event)].concat());
        summary.retain(|it| !matches!(it, Output(Stored { .. })));
        summary.extend((*event != Crashed && whole != stored(&[])).then_some(whole));
    }
}

/// Returns one report of the log that these reports make.
fn stored<C: Payload>(events: &[Event<C>]) -> Event<C> {
    let mut log = ReportedLog::default();
    for event in events {
        if let Output(Stored { after, entries }) = event {
            log.replace_suffix(*after, entries);
        }
    }
    Output(Stored { after: log.base, entries: log.entries.into_iter().collect() })
}

/// Returns the report of a log that is compacted up to its last entry.
fn compacted<C: Payload>(last: LogPosition) -> Event<C> {
    Output(Stored { after: last, entries: [].into_iter().collect() })
}
