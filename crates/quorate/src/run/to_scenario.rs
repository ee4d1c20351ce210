//! Converts a message-passing run into a scenario file that can be edited and run again.

use std::collections::BTreeMap;

use quorate_catalogue::Catalogue;
use quorate_kernel::{Faults, Links, Process, ProcessSet};
use quorate_simulator::semantics::{FaultEvent, MidStepCrash};
use quorate_simulator::{MessageId, MessageOutcome, NEVER, RunPlan};
use quorate_trace::{Event, EventKind};

use super::replay::{plan_from_trace, timed_question};
use crate::engine::network_runner::{self, NetworkRunner};
use crate::input::experiment::{ExperimentConfig, UnclaimedRequirementPolicy};
use crate::input::message_script::{message_id_text, outcome_text};
use crate::input::option_parsers::ticks_text;
use crate::input::question::Question;
use crate::report::VerificationReport;

/// Returns the options of a scenario file that scripts the report's run, if running them reproduces
/// the verdict.
///
/// A scenario cannot express what only a search can do: twins, common coins and infinite runs.
pub(crate) fn to_scenario(catalogue: &Catalogue, report: &VerificationReport) -> Option<Question> {
    let trace = report.trace.as_ref()?;
    let time = trace.header.time.as_ref()?;
    let question = timed_question(catalogue, trace, time).ok()?;
    let experiment = ExperimentConfig::read_as(catalogue, question.clone(), true).ok()?;
    let runner = NetworkRunner::new(&experiment).ok()?;
    let plan = plan_from_trace(&runner, trace, time).ok()?;
    let question = with_plan(question, &runner, &plan, &trace.events)?;
    reproduces_verdict(catalogue, &question, report).then_some(question)
}

/// Returns true if the run that the options in `question` script gives the same verdict as
/// `report`.
fn reproduces_verdict(
    catalogue: &Catalogue,
    question: &Question,
    report: &VerificationReport,
) -> bool {
    let rerun =
        ExperimentConfig::read_as(catalogue, question.clone(), true).and_then(|mut experiment| {
            experiment.extra_requirements = UnclaimedRequirementPolicy::AllClaimed;
            network_runner::run(&experiment)
        });
    let is_violated = |rerun: &VerificationReport, name| {
        rerun.requirements.iter().any(|line| line.is_violated(name))
    };
    rerun.is_ok_and(|rerun| match report.decisive_violation() {
        Some(line) => is_violated(&rerun, line.name),
        None => rerun.verdict == report.verdict,
    })
}

/// Adds options that script every event of `plan`. Returns `None` if the options cannot express
/// some part of it.
fn with_plan(
    question: Question,
    runner: &NetworkRunner<'_>,
    plan: &RunPlan,
    events: &[Event],
) -> Option<Question> {
    let is_inexpressible =
        !plan.twins.is_empty() || !plan.coins.is_empty() || plan.cycle_start.is_some();
    if is_inexpressible || !plan.omitting.is_empty() {
        return None;
    }
    let crashes = |(_, event): &(u64, FaultEvent)| matches!(event, FaultEvent::Crash { .. });
    let faults = match question.faults {
        // A process that restarts does not count as faulty, but its crash needs the crash model.
        Some(Faults::None) if plan.fault_events.iter().any(crashes) => Some(Faults::Crash),
        faults => faults,
    };
    let mut question = Question {
        faults,
        inputs: None,
        request: request_options(runner, plan, events)?,
        traitor: plan.traitors.iter().map(|(who, how)| format!("{who}={}", how.name())).collect(),
        faulty: plan.faulty.iter().map(Process::to_string).collect(),
        gst: Some(ticks_text(plan.gst)),
        until: (plan.end_time < NEVER).then(|| ticks_text(plan.end_time)),
        require: None,
        ..question
    };
    add_message_outcomes(runner, plan, &mut question);
    add_lies(events, &mut question);
    add_faults(&plan.fault_events, plan.end_time, &mut question)?;
    add_choices(plan, &mut question)?;
    Some(question)
}

/// Formats the client requests of a simulated run as values of `--request`.
fn request_options(
    runner: &NetworkRunner<'_>,
    plan: &RunPlan,
    events: &[Event],
) -> Option<Vec<String>> {
    let mut request_options = Vec::new();
    for one in &plan.requests {
        let given = plan.inputs.get(one.process.index()).copied().flatten();
        let name = match given {
            Some(value) => runner.experiment.names.of(value),
            None => requested_value(events, one.number)?.to_string(),
        };
        let text = format!("{}@{}={name}", one.process, ticks_text(one.at));
        if !request_options.contains(&text) {
            request_options.push(text);
        }
    }
    Some(request_options)
}

fn add_message_outcomes(runner: &NetworkRunner<'_>, plan: &RunPlan, question: &mut Question) {
    let mut outcomes: BTreeMap<MessageId, MessageOutcome> =
        runner.protocol.runner().message_outcomes(plan);
    outcomes.extend(&plan.message_outcomes);
    let lossy = runner.timed.conditions.links == Links::Lossy;
    for (id, outcome) in outcomes {
        let id = message_id_text(id);
        // On lossy links, a message that never arrives is written as lost.
        let never = matches!(outcome, MessageOutcome::Arrives(ticks) if ticks >= NEVER);
        let outcome = if lossy && never { MessageOutcome::Lost } else { outcome };
        match (outcome_text(outcome), outcome) {
            (Some(text), _) => question.message.push(format!("{id}={text}")),
            (None, MessageOutcome::Missed(_)) => question.omit_receive.push(id),
            (None, _) => question.omit.push(id),
        }
    }
}

/// Returns the value of request number `wanted`: the last word of its text.
fn requested_value(events: &[Event], wanted: u32) -> Option<&str> {
    events.iter().find_map(|event| match &event.kind {
        EventKind::Request { request, number } if *number == wanted => {
            request.split(' ').next_back()
        }
        _ => None,
    })
}

/// Adds a `--lie` option for each message that a traitor altered.
fn add_lies(events: &[Event], question: &mut Question) {
    let mut sent: BTreeMap<(u16, u16), u32> = BTreeMap::new();
    for event in events {
        let EventKind::Send { to, message, honest: should, .. } = &event.kind else { continue };
        let number = sent.entry((event.process, *to)).or_default();
        if should.is_some() {
            let (from, to) = (Process(event.process), Process(*to));
            question.lie.push(format!("{from}>{to}#{number}={message}"));
        }
        *number += 1;
    }
}

/// Adds an option for each fault event. Returns `None` if one cannot be expressed.
fn add_faults(events: &[(u64, FaultEvent)], over_at: u64, question: &mut Question) -> Option<()> {
    for (index, (at, event)) in events.iter().enumerate() {
        let when = ticks_text(*at);
        match event {
            FaultEvent::Crash { process, within, lost_records: forgotten } => {
                let reached = match within {
                    None => String::new(),
                    // A step sends its messages only after all its records are stored.
                    Some(MidStepCrash { steps_before: 0, stored, reached })
                        if !reached.is_empty() || *stored == u32::MAX =>
                    {
                        format!(":{}", names(reached))
                    }
                    Some(_) => return None,
                };
                let lost = if *forgotten > 0 { format!("/{forgotten}") } else { String::new() };
                question.crash.push(format!("{process}@{when}{reached}{lost}"));
            }
            FaultEvent::Restart { process } => question.restart.push(format!("{process}@{when}")),
            FaultEvent::Pause { process, ticks } => {
                question.pause.push(format!("{process}@{when}..{}", ticks_text(at + ticks)));
            }
            FaultEvent::Cut { from, to } => {
                let heals = |(_, later): &&(u64, FaultEvent)| match later {
                    FaultEvent::Heal { from: a, to: b } => (a, b) == (from, to),
                    _ => false,
                };
                let end = events[index..].iter().find(heals).map_or(over_at, |(end, _)| *end);
                add_partition(
                    (from, to),
                    &format!("{when}..{}", ticks_text(end.max(at + 1))),
                    question,
                );
            }
            FaultEvent::Heal { .. } => {}
            _ => return None,
        }
    }
    Some(())
}

/// Adds a partition as `p0>p1`, merging it with the reverse direction into `p0|p1` if present.
fn add_partition((from, to): (&ProcessSet, &ProcessSet), span: &str, question: &mut Question) {
    let mut cut = |from: String, to: String| {
        let back = format!("{to}>{from}@{span}");
        match question.partition.iter_mut().find(|known| **known == back) {
            Some(known) => *known = format!("{to}|{from}@{span}"),
            None => question.partition.push(format!("{from}>{to}@{span}")),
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

/// Adds the results of random choices and the lengths of timeouts. Returns `None` if a process's
/// recorded choices are not a contiguous prefix.
fn add_choices(plan: &RunPlan, question: &mut Question) -> Option<()> {
    let mut choices: BTreeMap<Process, Vec<String>> = BTreeMap::new();
    for ((who, number), choice) in &plan.choices {
        let all = choices.entry(*who).or_default();
        if *number as usize != all.len() {
            return None;
        }
        all.push(choice.to_string());
    }
    if plan.default_choices {
        choices.retain(|_, all| all.iter().any(|choice| choice != "0"));
        question.choices.push("first".into());
    }
    question.choices.extend(choices.iter().map(|(who, all)| format!("{who}={}", all.join(","))));
    for ((who, number), ticks) in &plan.timers {
        let ticks = if *ticks >= NEVER { "never".into() } else { ticks_text(*ticks) };
        question.timeout.push(format!("{who}#{number}={ticks}"));
    }
    Some(())
}
