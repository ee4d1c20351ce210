//! Who can be the traitor, given what some processes saw: for each suspect, a run in which it alone
//! lies and in which these see the same.

use std::collections::BTreeSet;

use quorate_catalogue::Catalogue;
use quorate_trace::{Trace, What};

use super::changes::{Made, make, split};
use quorate_cli::failure::Failure;

/// The most runs that are made for one suspect.
const RUNS_MAX: usize = 4096;

/// A message that a process received.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Seen {
    pub(super) at: u16,
    pub(super) round: u16,
    pub(super) from: u16,
    pub(super) message: String,
}

/// What some processes saw of a run.
pub(super) fn seen(trace: &Trace, by: &[u16]) -> BTreeSet<Seen> {
    let sent = |index: u32| match trace.events.get(index as usize).map(|event| &event.what) {
        Some(What::Send { message, .. }) => message.clone(),
        _ => String::new(),
    };
    let events = trace.events.iter().filter(|event| by.contains(&event.process));
    let all = events.filter_map(|event| match &event.what {
        What::Receive { from, sent: index } => {
            Some(Seen { at: event.process, round: event.round, from: *from, message: sent(*index) })
        }
        _ => None,
    });
    all.collect()
}

/// The processes that can be the traitor, each with a run in which it is.
pub(super) fn suspects(
    catalogue: &Catalogue,
    line: &str,
    by: &[u16],
) -> Result<Vec<(u16, Made)>, Failure> {
    let truth = make(catalogue, &split(line)?)?;
    if truth.trace.header.time.is_some() {
        return Err(Failure::file("only in a run in rounds can a traitor be found from messages"));
    }
    let wanted = seen(&truth.trace, by);
    let mut found = Vec::new();
    for suspect in (0..truth.trace.header.n).filter(|process| !by.contains(process)) {
        for value in &truth.trace.header.values {
            let words = without_lies(&truth.words, value);
            if let Some(run) = like(catalogue, &words, suspect, by, &wanted)? {
                found.push((suspect, run));
                break;
            }
        }
    }
    Ok(found)
}

/// The words of the run without its lies, and with another order of the commander.
fn without_lies(words: &[String], value: &str) -> Vec<String> {
    let mut kept = Vec::new();
    let mut words = words.iter();
    while let Some(word) = words.next() {
        match word.as_str() {
            "--lie" | "--traitor" | "--inputs" => _ = words.next(),
            _ => kept.push(word.clone()),
        }
    }
    kept.extend(["--inputs".into(), value.into()]);
    kept
}

/// A run in which `suspect` alone lies and `by` see what is wanted, if there is one.
fn like(
    catalogue: &Catalogue,
    words: &[String],
    suspect: u16,
    by: &[u16],
    wanted: &BTreeSet<Seen>,
) -> Result<Option<Made>, Failure> {
    let honest = make(catalogue, words)?;
    let values = &honest.trace.header.values;
    let mut told = words.to_vec();
    let mut free = Vec::new();
    for event in honest.trace.events.iter().filter(|event| event.process == suspect) {
        let What::Send { to, .. } = &event.what else { continue };
        let letter = format!("p{suspect}@{}:p{to}=", event.round);
        if !by.contains(to) {
            free.push(letter);
            continue;
        }
        let said = wanted
            .iter()
            .find(|one| (one.at, one.round, one.from) == (*to, event.round, suspect))
            .map_or("", |one| one.message.as_str());
        told.extend(["--lie".into(), format!("{letter}{said}")]);
    }
    // What it says to the others is not known: each of its words is tried.
    let ways = values.len() + 1;
    let runs = u32::try_from(free.len()).ok().and_then(|count| ways.checked_pow(count));
    let Some(runs) = runs.filter(|runs| *runs <= RUNS_MAX) else {
        return Err(Failure::file("there are too many messages that nobody saw"));
    };
    for number in 0..runs {
        let mut words = told.clone();
        let mut rest = number;
        for letter in &free {
            let value = values.get(rest % ways).map_or("", String::as_str);
            words.extend(["--lie".into(), format!("{letter}{value}")]);
            rest /= ways;
        }
        let made = make(catalogue, &words)?;
        if seen(&made.trace, by) == *wanted {
            return Ok(Some(made));
        }
    }
    Ok(None)
}
