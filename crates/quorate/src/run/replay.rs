//! The `replay` command: re-executes a saved run from the faults in its trace and compares the two
//! event by event.

use quorate_catalogue::Catalogue;
use quorate_kernel::{Faults, Group, Links, Process, Timing};
use quorate_simulator::{RunPlan, ScheduledRequest};
use quorate_trace::{EventKind, TimingAssumptions, Trace};

use super::synchronous_run;
use crate::engine::network_runner::NetworkRunner;
use crate::engine::scripted_adversary::RecordedLie;
use crate::input::args::ReplayArgs;
use crate::input::experiment::ExperimentConfig;
use crate::input::option_parsers::{find_protocol, read_process};
use crate::input::question::keyword::KeywordEnum;
use crate::input::question::{CommaSeparatedList, Question, SearchBounds, ValueDomainSpec};
use crate::input::scripted_fault::ScriptedFault;
use crate::report::VerificationReport;
use crate::report::trace_files::read_trace;
use quorate_cli::command_error::CommandError;

/// Replays a trace file and returns the report of the re-executed run.
pub(crate) fn replay(
    catalogue: &Catalogue,
    args: &ReplayArgs,
) -> Result<VerificationReport, CommandError> {
    let path_text = args.file.display().to_string();
    let trace = read_trace(&args.file)?;
    let file_error =
        |failure: CommandError| CommandError::file(format!("{path_text}: {}", failure.text));
    if let Some(time) = &trace.header.time {
        // A run of real processes has no planned end, and no command that reproduces it.
        if time.plan.until == 0 && trace.header.reproduce.is_empty() {
            return Err(CommandError::file(format!(
                "{path_text} is a run of real processes, which cannot be repeated: save a \
                 simulated one with `quorate run --trace`"
            )));
        }
        let experiment = timed_experiment(catalogue, &trace, time).map_err(file_error)?;
        let report = replay_timed(&experiment, &trace, time).map_err(file_error)?;
        return verify_replay(&trace, report, &path_text);
    }
    let experiment = rounds_experiment(catalogue, &trace).map_err(file_error)?;
    let recorded_lies = recorded_lies(&trace);
    let report = synchronous_run::replay(&experiment, recorded_lies).map_err(file_error)?;
    verify_replay(&trace, report, &path_text)
}

/// Returns the report of a re-executed run, or an error if that run differs from the saved trace.
fn verify_replay(
    trace: &Trace,
    report: VerificationReport,
    path_text: &str,
) -> Result<VerificationReport, CommandError> {
    let Some(replayed) = &report.trace else {
        return Err(CommandError::file(format!("{path_text}: the run is too long to be replayed")));
    };
    compare(trace, replayed).map_err(|what| {
        let builds = format!("written by version {}", trace.header.build);
        CommandError::file(format!("{path_text} does not fit this program ({builds}): {what}"))
    })?;
    let mut notes = vec!["Replayed: every event is as it was.".to_string()];
    notes.extend(report.notes.iter().cloned());
    Ok(VerificationReport { notes, ..report })
}

/// Re-executes a timed run from the plan (inputs, faults and delays) stored in its trace.
fn replay_timed(
    experiment: &ExperimentConfig,
    trace: &Trace,
    time: &TimingAssumptions,
) -> Result<VerificationReport, CommandError> {
    let runner = NetworkRunner::new(experiment)?;
    let plan = plan_from_trace(&runner, trace, time)?;
    Ok(runner.report(&plan, "run", &trace.header.reproduce))
}

/// Reconstructs the simulator's plan of a run (inputs, requests, faults and delays) from the header
/// of its trace.
pub(super) fn plan_from_trace(
    runner: &NetworkRunner<'_>,
    trace: &Trace,
    time: &TimingAssumptions,
) -> Result<RunPlan, CommandError> {
    let mut plan = runner.plan()?;
    (plan.seed, plan.gst) = (trace.header.seed, time.gst);
    plan.model.restarts = time.restarts;
    plan.load_record(&time.plan, trace.header.n).map_err(CommandError::usage)?;
    let all = runner.protocol.requests(&plan.inputs, &plan.twins);
    plan.requests.clear();
    for (number, at, process) in &time.plan.requests {
        let one = all.iter().find(|one| one.number == *number && one.process.0 == *process);
        let one = one.ok_or_else(|| {
            CommandError::usage(format!("its plan has a request {number} that does not exist"))
        })?;
        plan.requests.push(ScheduledRequest { at: *at, ..*one });
    }
    Ok(plan)
}

/// Reconstructs the protocol configuration and network model that produced a timed trace.
pub(crate) fn timed_experiment(
    catalogue: &Catalogue,
    trace: &Trace,
    time: &TimingAssumptions,
) -> Result<ExperimentConfig, CommandError> {
    ExperimentConfig::read_as(catalogue, timed_question(catalogue, trace, time)?, true)
}

/// Reconstructs the command-line options of a timed trace, without its scripted faults.
pub(super) fn timed_question(
    catalogue: &Catalogue,
    trace: &Trace,
    time: &TimingAssumptions,
) -> Result<Question, CommandError> {
    let one_input = find_protocol(catalogue, &trace.header.protocol, false)?.descriptor.one_input;
    let given = time.plan.inputs.iter().filter(|input| input.is_some() || !one_input);
    let inputs: CommaSeparatedList = given.map(|input| input.as_deref().unwrap_or("-")).collect();
    Ok(Question {
        inputs: (!inputs.0.is_empty()).then_some(inputs),
        timing: Some(Timing::read(&trace.header.model.timing).map_err(CommandError::usage)?),
        links: Some(Links::read(&time.links).map_err(CommandError::usage)?),
        delay: Some(format!("{}us", time.delay_ticks)),
        fifo: time.fifo,
        search: SearchBounds { no_duplicates: time.no_duplicates, ..SearchBounds::default() },
        lossy_disks: time.lossy_disks,
        request: time.plan.extra_requests.clone(),
        rounds: Some(trace.header.rounds).filter(|rounds| *rounds > 0),
        ..question(trace)?
    })
}

/// Reconstructs the options that the header and footer of any trace record: protocol, group size,
/// fault model, seed and requirements.
fn question(trace: &Trace) -> Result<Question, CommandError> {
    let header = &trace.header;
    let faults = match header.model.faults.split('+').next().unwrap_or_default() {
        "crash-recovery" => Faults::Crash,
        "flip" => Faults::None,
        kind => Faults::read(kind).map_err(CommandError::usage)?,
    };
    let names: CommaSeparatedList =
        trace.footer.requirements.iter().map(|requirement| &requirement.name).collect();
    Ok(Question {
        protocol: Some(header.protocol.clone()),
        values: Some(ValueDomainSpec::Names(header.values.clone())),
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

/// Returns the first difference between a saved trace and its re-execution as an error.
fn compare(recorded: &Trace, is: &Trace) -> Result<(), String> {
    for (recorded, is) in recorded.events.iter().zip(&is.events) {
        if recorded != is {
            let i = recorded.i;
            return Err(format!("event {i} was {:?} and is now {:?}", recorded.kind, is.kind));
        }
    }
    if recorded.events.len() != is.events.len() {
        let (had, has) = (recorded.events.len(), is.events.len());
        return Err(format!("it has {had} events and the run now has {has}"));
    }
    if recorded.footer != is.footer {
        return Err("the verdict or the cost is not what it was".into());
    }
    Ok(())
}

/// Reconstructs the configuration and scripted faults of the run in synchronous rounds that
/// produced a trace.
fn rounds_experiment(
    catalogue: &Catalogue,
    trace: &Trace,
) -> Result<ExperimentConfig, CommandError> {
    let header = &trace.header;
    let inputs = trace.events.iter().filter_map(|event| match &event.kind {
        EventKind::Input { value } => Some(value),
        _ => None,
    });
    let links = header.model.faults.ends_with("+loss").then_some(Links::Lossy);
    let (inputs, rounds) = (Some(inputs.collect()), Some(header.rounds));
    let asked = Question { inputs, rounds, links, ..question(trace)? };
    let mut experiment = ExperimentConfig::read(catalogue, asked)?;
    experiment.scripted_faults = scripted_faults(trace, experiment.group)?;
    let flip =
        |(_, scripted): &&(u16, ScriptedFault)| matches!(scripted, ScriptedFault::Flip { .. });
    experiment.flips = experiment.scripted_faults.iter().filter(flip).count() as u16;
    for faulty in
        header.faulty.iter().filter(|f| ["traitor", "omission"].contains(&f.kind.as_str()))
    {
        let process = read_process(&format!("p{}", faulty.process), experiment.group)?;
        experiment.designated_faulty.push(process);
    }
    Ok(experiment)
}

/// Extracts the faults of a round-based trace, with their rounds.
fn scripted_faults(trace: &Trace, group: Group) -> Result<Vec<(u16, ScriptedFault)>, CommandError> {
    let mut scripted = Vec::new();
    let known = |p: u16| read_process(&format!("p{p}"), group);
    for event in &trace.events {
        let me = known(event.process)?;
        let fault = match &event.kind {
            EventKind::Crash { reached, .. } => {
                let reached = reached.iter().map(|p| known(*p)).collect::<Result<_, _>>()?;
                ScriptedFault::Crash { process: me, reached }
            }
            EventKind::Send { to, message, honest: Some(_), .. } => {
                ScriptedFault::Lie { from: me, to: known(*to)?, message: message.clone() }
            }
            EventKind::Send { to, flipped: Some(flipped), .. } => {
                let to = Some(known(*to)?);
                let flip = |bit: &u32| ScriptedFault::Flip { process: me, to, bit: Some(*bit) };
                scripted.extend(flipped.also.iter().map(|bit| (event.round, flip(bit))));
                flip(&flipped.bit)
            }
            EventKind::Unsent { to, cause, .. } if cause == "silence" => {
                ScriptedFault::Lie { from: me, to: known(*to)?, message: String::new() }
            }
            EventKind::Unsent { to, cause, .. } if cause == "omission" => {
                ScriptedFault::OmitSend { from: me, to: known(*to)? }
            }
            EventKind::Missed { from, .. } => {
                ScriptedFault::OmitReceive { to: me, from: known(*from)? }
            }
            EventKind::Flip { bit, .. } => {
                ScriptedFault::Flip { process: me, to: None, bit: Some(*bit) }
            }
            _ => continue,
        };
        scripted.push((event.round, fault));
    }
    Ok(scripted)
}

/// Extracts, for each Byzantine message in a trace, its round, sender, receiver and index among the
/// messages that the sender may send.
fn recorded_lies(trace: &Trace) -> Vec<RecordedLie> {
    let lies = trace.events.iter().filter_map(|event| match &event.kind {
        EventKind::Send { to, lie_index: Some(index), .. } => {
            Some((event.round, Process(event.process), Process(*to), index.clone()))
        }
        _ => None,
    });
    lies.collect()
}
