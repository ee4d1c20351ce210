//! A saved run, made again from the faults found in its trace, and compared event by event.

use quorate_catalogue::Catalogue;
use quorate_kernel::{Faults, Group, Links, Process, Timing};
use quorate_simulator::{Asked, Plan};
use quorate_trace::{Time, Trace, What};

use super::single;
use crate::engine::network::NetworkRunner;
use crate::engine::scripted::Reading;
use crate::input::args::ReplayArgs;
use crate::input::experiment::Experiment;
use crate::input::question::kind::Kind;
use crate::input::question::{Bounds, List, Question, Values};
use crate::input::reading::{find, read_process};
use crate::input::written::Written;
use crate::report::Report;
use crate::report::files::read_trace;
use quorate_cli::failure::Failure;

/// Replays a trace; the report is that of the run as it was made again.
pub(crate) fn replay(catalogue: &Catalogue, args: &ReplayArgs) -> Result<Report, Failure> {
    let shown = args.file.display().to_string();
    let trace = read_trace(&args.file)?;
    let misfit = |failure: Failure| Failure::file(format!("{shown}: {}", failure.text));
    if let Some(time) = &trace.header.time {
        let experiment = in_time(catalogue, &trace, time).map_err(misfit)?;
        let report = again(&experiment, &trace, time).map_err(misfit)?;
        return compared(&trace, report, &shown);
    }
    let experiment = described(catalogue, &trace).map_err(misfit)?;
    let readings = readings(&trace);
    let report = single::again(&experiment, readings).map_err(misfit)?;
    compared(&trace, report, &shown)
}

/// The report of a run made again, if it is the run that was saved.
fn compared(trace: &Trace, report: Report, shown: &str) -> Result<Report, Failure> {
    let Some(made) = &report.trace else {
        return Err(Failure::file(format!("{shown}: the run is too long to be replayed")));
    };
    compare(trace, made).map_err(|what| {
        let builds = format!("written by version {}", trace.header.build);
        Failure::file(format!("{shown} does not fit this program ({builds}): {what}"))
    })?;
    let mut notes = vec!["Replayed: every event is as it was.".to_string()];
    notes.extend(report.notes.iter().cloned());
    Ok(Report { notes, ..report })
}

/// Makes a run in time again, from the plan that its trace carries.
fn again(experiment: &Experiment, trace: &Trace, time: &Time) -> Result<Report, Failure> {
    let stage = NetworkRunner::new(experiment)?;
    let plan = plan_of(&stage, trace, time)?;
    Ok(stage.report(&plan, "run", &trace.header.reproduce))
}

/// The plan that a trace carries.
pub(super) fn plan_of(
    stage: &NetworkRunner<'_>,
    trace: &Trace,
    time: &Time,
) -> Result<Plan, Failure> {
    let mut plan = stage.plan()?;
    (plan.seed, plan.calm_from) = (trace.header.seed, time.calm_from);
    plan.conditions.restarts = time.restarts;
    plan.adopt(&time.plan, trace.header.n).map_err(Failure::usage)?;
    let all = stage.place.requests(&plan.inputs, &plan.twins);
    plan.requests.clear();
    for (number, at, process) in &time.plan.requests {
        let one = all.iter().find(|one| one.number == *number && one.process.0 == *process);
        let one = one.ok_or_else(|| {
            Failure::usage(format!("its plan has a request {number} that there is not"))
        })?;
        plan.requests.push(Asked { at: *at, ..*one });
    }
    Ok(plan)
}

/// The experiment in time that a trace is a run of.
pub(crate) fn in_time(
    catalogue: &Catalogue,
    trace: &Trace,
    time: &Time,
) -> Result<Experiment, Failure> {
    Experiment::read_as(catalogue, words_in_time(catalogue, trace, time)?, true)
}

/// The same in the words of a scenario.
pub(super) fn words_in_time(
    catalogue: &Catalogue,
    trace: &Trace,
    time: &Time,
) -> Result<Question, Failure> {
    let one_input = find(catalogue, &trace.header.protocol, false)?.card.one_input;
    let given = time.plan.inputs.iter().filter(|input| input.is_some() || !one_input);
    let inputs: List = given.map(|input| input.as_deref().unwrap_or("-")).collect();
    Ok(Question {
        inputs: (!inputs.0.is_empty()).then_some(inputs),
        timing: Some(Timing::read(&trace.header.model.timing).map_err(Failure::usage)?),
        links: Some(Links::read(&time.links).map_err(Failure::usage)?),
        delay: Some(format!("{}us", time.delay_ticks)),
        fifo: time.fifo,
        search: Bounds { once: time.once, ..Bounds::default() },
        forgetful: time.forgetful,
        ask: time.plan.asks.clone(),
        rounds: Some(trace.header.rounds).filter(|rounds| *rounds > 0),
        ..question(trace)?
    })
}

/// What the header and the closing of any trace say of its question.
fn question(trace: &Trace) -> Result<Question, Failure> {
    let header = &trace.header;
    let faults = match header.model.faults.split('+').next().unwrap_or_default() {
        "crash-recovery" => Faults::Crash,
        "flip" => Faults::None,
        kind => Faults::read(kind).map_err(Failure::usage)?,
    };
    let names: List = trace.closing.requirements.iter().map(|judged| &judged.name).collect();
    Ok(Question {
        protocol: Some(header.protocol.clone()),
        values: Some(Values::Names(header.values.clone())),
        faults: Some(faults),
        protect: Some(header.model.protection.clone()).filter(|word| !word.is_empty()),
        seed: Some(header.seed),
        commander: header.special.as_ref().map(|special| format!("p{}", special.process)),
        mutant: header.mutant.clone(),
        set: header.settings.clone().into_iter().collect(),
        require: (!names.0.is_empty()).then_some(names),
        ..Question::new(header.n, header.f)
    })
}

/// The first difference between a trace and the run as it was made again.
fn compare(was: &Trace, is: &Trace) -> Result<(), String> {
    for (was, is) in was.events.iter().zip(&is.events) {
        if was != is {
            let i = was.i;
            return Err(format!("event {i} was {:?} and is now {:?}", was.what, is.what));
        }
    }
    if was.events.len() != is.events.len() {
        let (had, has) = (was.events.len(), is.events.len());
        return Err(format!("it has {had} events and the run now has {has}"));
    }
    if was.closing != is.closing {
        return Err("the verdict or the cost is not what it was".into());
    }
    Ok(())
}

/// The experiment that a trace is a run of.
fn described(catalogue: &Catalogue, trace: &Trace) -> Result<Experiment, Failure> {
    let header = &trace.header;
    let inputs = trace.events.iter().filter_map(|event| match &event.what {
        What::Input { value } => Some(value),
        _ => None,
    });
    let links = header.model.faults.ends_with("+loss").then_some(Links::Lossy);
    let (inputs, rounds) = (Some(inputs.collect()), Some(header.rounds));
    let words = Question { inputs, rounds, links, ..question(trace)? };
    let mut experiment = Experiment::read(catalogue, words)?;
    experiment.written = faults(trace, experiment.group)?;
    let flip = |(_, written): &&(u16, Written)| matches!(written, Written::Flip { .. });
    experiment.flips = experiment.written.iter().filter(flip).count() as u16;
    for faulty in
        header.faulty.iter().filter(|f| ["traitor", "omission"].contains(&f.kind.as_str()))
    {
        let process = read_process(&format!("p{}", faulty.process), experiment.group)?;
        experiment.named.push(process);
    }
    Ok(experiment)
}

/// The faults of a trace.
fn faults(trace: &Trace, group: Group) -> Result<Vec<(u16, Written)>, Failure> {
    let mut written = Vec::new();
    let known = |p: u16| read_process(&format!("p{p}"), group);
    for event in &trace.events {
        let me = known(event.process)?;
        let fault = match &event.what {
            What::Crash { reached, .. } => {
                let reached = reached.iter().map(|p| known(*p)).collect::<Result<_, _>>()?;
                Written::Crash { process: me, reached }
            }
            What::Send { to, message, should: Some(_), .. } => {
                Written::Lie { from: me, to: known(*to)?, word: message.clone() }
            }
            What::Send { to, flipped: Some(flipped), .. } => {
                let to = Some(known(*to)?);
                let flip = |bit: &u32| Written::Flip { process: me, to, bit: Some(*bit) };
                written.extend(flipped.also.iter().map(|bit| (event.round, flip(bit))));
                flip(&flipped.bit)
            }
            What::Unsent { to, cause, .. } if cause == "silence" => {
                Written::Lie { from: me, to: known(*to)?, word: String::new() }
            }
            What::Unsent { to, cause, .. } if cause == "omission" => {
                Written::Omit { from: me, to: known(*to)? }
            }
            What::Missed { from, .. } => Written::Miss { to: me, from: known(*from)? },
            What::Flip { bit, .. } => Written::Flip { process: me, to: None, bit: Some(*bit) },
            _ => continue,
        };
        written.push((event.round, fault));
    }
    Ok(written)
}

/// The words of the lies, as readings of the vocabulary.
fn readings(trace: &Trace) -> Vec<Reading> {
    let lies = trace.events.iter().filter_map(|event| match &event.what {
        What::Send { to, word: Some(word), .. } => {
            Some((event.round, Process(event.process), Process(*to), word.clone()))
        }
        _ => None,
    });
    lies.collect()
}
