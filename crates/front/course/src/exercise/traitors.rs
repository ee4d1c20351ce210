//! Finds the processes that could be the traitor, given what some observers received. For each
//! suspect it searches for a run in which only that process lies and the observers receive the same
//! messages.

use std::collections::{BTreeMap, BTreeSet};

use quorate::script::{Event, Lie, Message, Which};
use quorate::{Catalogue, Error, Result};
use quorate_trace::{EventKind, Trace};

use crate::scene::Recorded;

/// The maximum number of runs that are tried to decide whether one process could be the traitor.
const RUNS_MAX: usize = 4096;

/// A message that a process received.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Received {
    pub(super) receiver: u16,
    pub(super) round: u16,
    pub(super) from: u16,
    pub(super) message: String,
}

/// Returns the messages that the processes in `observers` received in a run.
pub(super) fn received_by(trace: &Trace, observers: &[u16]) -> BTreeSet<Received> {
    let sent = |index: u32| match trace.events.get(index as usize).map(|event| &event.kind) {
        Some(EventKind::Send { message, .. }) => message.clone(),
        _ => String::new(),
    };
    let events = trace.events.iter().filter(|event| observers.contains(&event.process));
    let all = events.filter_map(|event| match &event.kind {
        EventKind::Receive { from, sent: index } => Some(Received {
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
    truth: &Recorded,
    observers: &[u16],
) -> Result<BTreeMap<u16, Recorded>> {
    let (header, mut loyal) = (&truth.trace.header, truth.question.clone());
    if header.time.is_some() {
        return Err(Error::File(
            "only in a run in rounds can a traitor be found from messages".into(),
        ));
    }
    loyal.script.events.retain(|it| !matches!(it, Event::Lie { .. } | Event::Traitor { .. }));
    let (wanted, mut found) = (received_by(&truth.trace, observers), BTreeMap::new());
    for suspect in (0..header.n).filter(|process| !observers.contains(process)) {
        for order in &header.values {
            let honest = Recorded::new(catalogue, &loyal.clone().inputs([order]))?;
            if let Some(run) = indistinguishable(catalogue, &honest, suspect, observers, &wanted)? {
                found.insert(suspect, run);
                break;
            }
        }
    }
    Ok(found)
}

/// Returns a run in which only `suspect` lies and the observers receive exactly `wanted`.
fn indistinguishable(
    catalogue: &Catalogue,
    honest: &Recorded,
    suspect: u16,
    observers: &[u16],
    wanted: &BTreeSet<Received>,
) -> Result<Option<Recorded>> {
    let mut questions = vec![honest.question.clone()];
    for event in honest.trace.events.iter().filter(|event| event.process == suspect) {
        let (EventKind::Send { to, .. }, round) = (&event.kind, event.round) else { continue };
        let message = Message { from: suspect, to: *to, which: Which::Round(round) };
        let seen =
            wanted.iter().find(|it| (it.receiver, it.round, it.from) == (*to, round, suspect));
        // What nobody saw may have been any value, or silence.
        let labels = match observers.contains(to) {
            true => vec![seen.map(|it| &it.message)],
            false => honest.trace.header.values.iter().map(Some).chain([None]).collect(),
        };
        if questions.len() * labels.len() > RUNS_MAX {
            return Err(Error::File("there are too many messages that nobody saw".into()));
        }
        let before = std::mem::take(&mut questions);
        for content in labels.into_iter().map(|it| it.cloned().map_or(Lie::Silence, Lie::Label)) {
            for mut question in before.iter().cloned() {
                question.script.push(Event::Lie { message, content: content.clone() });
                questions.push(question);
            }
        }
    }
    for question in questions {
        let run = Recorded::new(catalogue, &question)?;
        if received_by(&run.trace, observers) == *wanted {
            return Ok(Some(run));
        }
    }
    Ok(None)
}
