//! Finds the processes that could be the traitor, given what some observers received. For each
//! suspect it searches for a run in which only that process lies and the observers receive the same
//! messages.

use std::collections::BTreeSet;

use quorate_catalogue::Catalogue;
use quorate_trace::{EventKind, Trace};

use super::run_diff::{TraceWithArguments, execute, split};
use quorate_cli::command_error::CommandError;

/// The maximum number of runs that are tried to decide whether one process could be the traitor.
const RUNS_MAX: usize = 4096;

/// A message that a process received.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct ReceivedMessage {
    pub(super) receiver: u16,
    pub(super) round: u16,
    pub(super) from: u16,
    pub(super) message: String,
}

/// Returns the messages that the processes in `observers` received in a run.
pub(super) fn received_by(trace: &Trace, observers: &[u16]) -> BTreeSet<ReceivedMessage> {
    let sent = |index: u32| match trace.events.get(index as usize).map(|event| &event.kind) {
        Some(EventKind::Send { message, .. }) => message.clone(),
        _ => String::new(),
    };
    let events = trace.events.iter().filter(|event| observers.contains(&event.process));
    let all = events.filter_map(|event| match &event.kind {
        EventKind::Receive { from, sent: index } => Some(ReceivedMessage {
            receiver: event.process,
            round: event.round,
            from: *from,
            message: sent(*index),
        }),
        _ => None,
    });
    all.collect()
}

/// Returns each process that could be the traitor, with a run in which it is.
pub(super) fn suspects(
    catalogue: &Catalogue,
    line: &str,
    observers: &[u16],
) -> Result<Vec<(u16, TraceWithArguments)>, CommandError> {
    let truth = execute(catalogue, &split(line)?)?;
    if truth.trace.header.time.is_some() {
        return Err(CommandError::file(
            "only in a run in rounds can a traitor be found from messages",
        ));
    }
    let wanted = received_by(&truth.trace, observers);
    let mut found = Vec::new();
    for suspect in (0..truth.trace.header.n).filter(|process| !observers.contains(process)) {
        for value in &truth.trace.header.values {
            let arguments = without_lies(&truth.arguments, value);
            if let Some(run) =
                indistinguishable_run(catalogue, &arguments, suspect, observers, &wanted)?
            {
                found.push((suspect, run));
                break;
            }
        }
    }
    Ok(found)
}

/// Returns a run's arguments with its lies removed and the commander's order set to `value`.
fn without_lies(arguments: &[String], value: &str) -> Vec<String> {
    let mut kept = Vec::new();
    let mut arguments = arguments.iter();
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--lie" | "--traitor" | "--inputs" => _ = arguments.next(),
            _ => kept.push(argument.clone()),
        }
    }
    kept.extend(["--inputs".into(), value.into()]);
    kept
}

/// Returns a run in which only `suspect` lies and the observers receive exactly `wanted`, if one
/// exists.
fn indistinguishable_run(
    catalogue: &Catalogue,
    arguments: &[String],
    suspect: u16,
    observers: &[u16],
    wanted: &BTreeSet<ReceivedMessage>,
) -> Result<Option<TraceWithArguments>, CommandError> {
    let honest = execute(catalogue, arguments)?;
    let values = &honest.trace.header.values;
    let mut fixed = arguments.to_vec();
    let mut unobserved = Vec::new();
    for event in honest.trace.events.iter().filter(|event| event.process == suspect) {
        let EventKind::Send { to, .. } = &event.kind else { continue };
        let lie_prefix = format!("p{suspect}@{}:p{to}=", event.round);
        if !observers.contains(to) {
            unobserved.push(lie_prefix);
            continue;
        }
        let message = wanted
            .iter()
            .find(|one| (one.receiver, one.round, one.from) == (*to, event.round, suspect))
            .map_or("", |one| one.message.as_str());
        fixed.extend(["--lie".into(), format!("{lie_prefix}{message}")]);
    }
    // The suspect's messages to the other processes are unknown, so try every value and silence.
    let choices = values.len() + 1;
    let runs = u32::try_from(unobserved.len()).ok().and_then(|count| choices.checked_pow(count));
    let Some(runs) = runs.filter(|runs| *runs <= RUNS_MAX) else {
        return Err(CommandError::file("there are too many messages that nobody saw"));
    };
    for number in 0..runs {
        let mut arguments = fixed.clone();
        let mut rest = number;
        for lie_prefix in &unobserved {
            let value = values.get(rest % choices).map_or("", String::as_str);
            arguments.extend(["--lie".into(), format!("{lie_prefix}{value}")]);
            rest /= choices;
        }
        let run = execute(catalogue, &arguments)?;
        if received_by(&run.trace, observers) == *wanted {
            return Ok(Some(run));
        }
    }
    Ok(None)
}
