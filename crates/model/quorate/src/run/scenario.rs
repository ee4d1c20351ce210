//! A run on a network as a scenario: a file to change and to run again.

use std::collections::BTreeMap;

use quorate_catalogue::Catalogue;
use quorate_kernel::{Faults, Links, Process, ProcessSet};
use quorate_semantics::{CutShort, FaultEvent};
use quorate_simulator::{Fate, Letter, NEVER, Plan};
use quorate_trace::{Event, What};

use super::replay::{plan_of, words_in_time};
use crate::engine::network::{self, NetworkRunner};
use crate::input::experiment::{Beside, Experiment};
use crate::input::letters::{fate_text, letter_text};
use crate::input::question::Question;
use crate::input::reading::ticks_text;
use crate::report::Report;

/// The run of a report in the words of a scenario, if these make a run with the same verdict.
///
/// There are none for what only a search can do: liars that are several copies of a process, common
/// coins, and infinite runs.
pub(crate) fn scenario(catalogue: &Catalogue, report: &Report) -> Option<Question> {
    let trace = report.trace.as_ref()?;
    let time = trace.header.time.as_ref()?;
    let words = words_in_time(catalogue, trace, time).ok()?;
    let experiment = Experiment::read_as(catalogue, words.clone(), true).ok()?;
    let runner = NetworkRunner::new(&experiment).ok()?;
    let plan = plan_of(&runner, trace, time).ok()?;
    let words = with_plan(words, &runner, &plan, &trace.events)?;
    says(catalogue, &words, report).then_some(words)
}

/// True if the words of a scenario make a run with the verdict of a report.
fn says(catalogue: &Catalogue, words: &Question, report: &Report) -> bool {
    let made = Experiment::read_as(catalogue, words.clone(), true).and_then(|mut again| {
        again.beside = Beside::Everything;
        network::run(&again)
    });
    let is_broken =
        |made: &Report, name| made.requirements.iter().any(|line| line.is_violated(name));
    made.is_ok_and(|made| match report.decisive() {
        Some(line) => is_broken(&made, line.name),
        None => made.verdict == report.verdict,
    })
}

/// The words with all that decides a run; `None` if there are no words for a part of it.
fn with_plan(
    words: Question,
    runner: &NetworkRunner<'_>,
    plan: &Plan,
    events: &[Event],
) -> Option<Question> {
    let beyond = !plan.twins.is_empty() || !plan.coins.is_empty() || plan.circle.is_some();
    if beyond || !plan.omitting.is_empty() {
        return None;
    }
    let crashes = |(_, event): &(u64, FaultEvent)| matches!(event, FaultEvent::Crash { .. });
    let faults = match words.faults {
        // A process that comes back is no fault of the model, but needs a crash.
        Some(Faults::None) if plan.fault_events.iter().any(crashes) => Some(Faults::Crash),
        faults => faults,
    };
    let mut words = Question {
        faults,
        inputs: None,
        ask: asks(runner, plan, events)?,
        traitor: plan.traitors.iter().map(|(who, how)| format!("{who}={}", how.word())).collect(),
        faulty: plan.faulty.iter().map(Process::to_string).collect(),
        calm: Some(ticks_text(plan.calm_from)),
        until: (plan.over_at < NEVER).then(|| ticks_text(plan.over_at)),
        require: None,
        ..words
    };
    put_messages(runner, plan, &mut words);
    put_lies(events, &mut words);
    put_faults(&plan.fault_events, plan.over_at, &mut words)?;
    put_choices(plan, &mut words)?;
    Some(words)
}

/// The requests with their values.
fn asks(runner: &NetworkRunner<'_>, plan: &Plan, events: &[Event]) -> Option<Vec<String>> {
    let mut asks = Vec::new();
    for one in &plan.requests {
        let given = plan.inputs.get(one.process.index()).copied().flatten();
        let name = match given {
            Some(value) => runner.experiment.names.of(value),
            None => requested(events, one.number)?.to_string(),
        };
        let text = format!("{}@{}={name}", one.process, ticks_text(one.at));
        if !asks.contains(&text) {
            asks.push(text);
        }
    }
    Some(asks)
}

fn put_messages(runner: &NetworkRunner<'_>, plan: &Plan, words: &mut Question) {
    let mut fates: BTreeMap<Letter, Fate> = runner.place.runner().fates(plan);
    fates.extend(&plan.fates);
    let lossy = runner.timed.conditions.links == Links::Lossy;
    for (letter, fate) in fates {
        let letter = letter_text(letter);
        // Over such links, what never arrives is lost.
        let never = matches!(fate, Fate::Arrives(ticks) if ticks >= NEVER);
        let fate = if lossy && never { Fate::Lost } else { fate };
        match (fate_text(fate), fate) {
            (Some(text), _) => words.message.push(format!("{letter}={text}")),
            (None, Fate::Missed(_)) => words.miss.push(letter),
            (None, _) => words.omit.push(letter),
        }
    }
}

/// The value that a request is about: the last word of what is asked.
fn requested(events: &[Event], wanted: u32) -> Option<&str> {
    events.iter().find_map(|event| match &event.what {
        What::Request { request, number } if *number == wanted => request.split(' ').next_back(),
        _ => None,
    })
}

/// The lies of traitors, as the messages that they sent.
fn put_lies(events: &[Event], words: &mut Question) {
    let mut sent: BTreeMap<(u16, u16), u32> = BTreeMap::new();
    for event in events {
        let What::Send { to, message, should, .. } = &event.what else { continue };
        let number = sent.entry((event.process, *to)).or_default();
        if should.is_some() {
            let (from, to) = (Process(event.process), Process(*to));
            words.lie.push(format!("{from}>{to}#{number}={message}"));
        }
        *number += 1;
    }
}

/// Adds the faults; `None` if there are no words for one of them.
fn put_faults(events: &[(u64, FaultEvent)], over_at: u64, words: &mut Question) -> Option<()> {
    for (place, (at, event)) in events.iter().enumerate() {
        let when = ticks_text(*at);
        match event {
            FaultEvent::Crash { process, within, forgotten } => {
                let reached = match within {
                    None => String::new(),
                    // Messages leave only once all records are stored.
                    Some(CutShort { passed: 0, stored, reached })
                        if !reached.is_empty() || *stored == u32::MAX =>
                    {
                        format!(":{}", names(reached))
                    }
                    Some(_) => return None,
                };
                let lost = if *forgotten > 0 { format!("/{forgotten}") } else { String::new() };
                words.crash.push(format!("{process}@{when}{reached}{lost}"));
            }
            FaultEvent::Restart { process } => words.restart.push(format!("{process}@{when}")),
            FaultEvent::Pause { process, ticks } => {
                words.pause.push(format!("{process}@{when}..{}", ticks_text(at + ticks)));
            }
            FaultEvent::Cut { from, to } => {
                let heals = |(_, later): &&(u64, FaultEvent)| match later {
                    FaultEvent::Heal { from: a, to: b } => (a, b) == (from, to),
                    _ => false,
                };
                let end = events[place..].iter().find(heals).map_or(over_at, |(end, _)| *end);
                put_cut((from, to), &format!("{when}..{}", ticks_text(end.max(at + 1))), words);
            }
            FaultEvent::Heal { .. } => {}
            _ => return None,
        }
    }
    Some(())
}

/// Links that are cut for a while: `p0>p1`, or `p0|p1` if those the other way are too.
fn put_cut((from, to): (&ProcessSet, &ProcessSet), span: &str, words: &mut Question) {
    let mut cut = |from: String, to: String| {
        let back = format!("{to}>{from}@{span}");
        match words.partition.iter_mut().find(|known| **known == back) {
            Some(known) => *known = format!("{to}|{from}@{span}"),
            None => words.partition.push(format!("{from}>{to}@{span}")),
        }
    };
    if from.iter().all(|process| !to.contains(process)) {
        return cut(names(from), names(to));
    }
    for one in from.iter() {
        for other in to.iter().filter(|other| *other != one) {
            cut(one.to_string(), other.to_string());
        }
    }
}

fn names(set: &ProcessSet) -> String {
    let all: Vec<String> = set.iter().map(|process| process.to_string()).collect();
    all.join(",")
}

/// Adds the results of random choices and the lengths of timeouts; `None` if the first ones of a
/// process are not known.
fn put_choices(plan: &Plan, words: &mut Question) -> Option<()> {
    let mut lots: BTreeMap<Process, Vec<String>> = BTreeMap::new();
    for ((who, number), lot) in &plan.choices {
        let all = lots.entry(*who).or_default();
        if *number as usize != all.len() {
            return None;
        }
        all.push(lot.to_string());
    }
    if plan.plain_lots {
        lots.retain(|_, all| all.iter().any(|lot| lot != "0"));
        words.lots.push("plain".into());
    }
    words.lots.extend(lots.iter().map(|(who, all)| format!("{who}={}", all.join(","))));
    for ((who, number), ticks) in &plan.timers {
        let ticks = if *ticks >= NEVER { "never".into() } else { ticks_text(*ticks) };
        words.timeout.push(format!("{who}#{number}={ticks}"));
    }
    Some(())
}
