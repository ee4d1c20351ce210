//! The `drive` and `replay` commands: run unmodified Maelstrom nodes on a simulated faulty network.

pub(crate) mod args;
mod outputs;
pub(crate) mod replay;
mod report;
mod saved_run;
mod to_trace;

use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_history::{Limits, StopReason};
use quorate_maelstrom::{
    NodeLaunchCommand, PlanGenerationOptions, RequestAndFaultPlan, RunOutcome, Verdict, run_within,
    shrink_within,
};
use quorate_terminal::command_error::CommandError;
use quorate_terminal::file_io;
use quorate_terminal::output::OutputArgs;
use quorate_terminal::units::read_time;

use self::args::DriveArgs;
use self::report::{MaelstromRunReport, Reproducibility, RunSizeBeforeShrinking};
use crate::budget;

/// The time within which the first run must finish for a run without a violation to be repeated as
/// a test of determinism.
const MAX_RERUN_TIME: Duration = Duration::from_secs(2);

/// The time for shrinking a failing run, in a command without `--budget`.
const DEFAULT_SHRINK_TIME: Duration = Duration::from_secs(6);

/// Runs the `drive` command, which tests Maelstrom nodes on a simulated faulty network and shrinks
/// a failing run. Returns the exit code.
pub(crate) fn drive(args: &DriveArgs) -> Result<u8, CommandError> {
    let time = args.budget.as_deref().map(read_time).transpose()?;
    let budget = args.budget.as_deref().filter(|_| time != Some(Duration::ZERO));
    let limits = budget::starting_now(budget, args.memory.as_deref())?;
    let program = NodeLaunchCommand { command: args.command.clone(), log: args.log.clone() };
    let [svg, html, trace] = [&args.svg, &args.html, &args.trace].map(Clone::clone);
    let output =
        OutputArgs { format: args.format, svg, html, trace, quiet: args.quiet, verbose: false };
    check_outputs(args, &program, &output)?;

    let mut options = options(args)?;
    let recovery = args.recovery.as_deref().map(read_time).transpose()?;
    let run = |options: &PlanGenerationOptions| {
        let mut plan = RequestAndFaultPlan::new(options);
        if let Some(recovery) = recovery {
            plan.recovery = recovery.as_micros().try_into().unwrap_or(u64::MAX);
        }
        run_within(&program, &plan, limits)
    };
    let (started, mut runs) = (Instant::now(), 1);
    let mut outcome = run(&options).map_err(|error| CommandError::file(error.to_string()))?;
    let is_short = started.elapsed() < MAX_RERUN_TIME;
    while runs < args.runs && outcome.verdict == Verdict::Holds {
        (runs, options.seed) = (runs + 1, options.seed.wrapping_add(1));
        drop(outcome);
        outcome = run(&options).map_err(|error| {
            CommandError::file(format!(
                "{error}\nreproduce: {}",
                report::reproduce(args, options.seed)
            ))
        })?;
    }

    // The verdict is known now. What follows only improves its report, so it leaves some of the
    // time to the pictures.
    let spare =
        |deadline: Instant| deadline - deadline.saturating_duration_since(Instant::now()) / 10;
    let optional = Limits { deadline: limits.deadline.map(spare), ..limits };
    let mut unshrunk = None;
    if outcome.violation().is_some() {
        let (faults, found) = (outcome.plan.faults(), Instant::now());
        let time = time.unwrap_or(DEFAULT_SHRINK_TIME);
        outcome = shrink_within(&program, outcome, time, optional);
        let is_cut_short = found.elapsed() >= time || optional.reached() == Some(StopReason::Time);
        unshrunk =
            Some(RunSizeBeforeShrinking { requests: options.requests, faults, is_cut_short });
    }
    let program = NodeLaunchCommand { log: None, ..program };
    let reproducibility = test_reproducibility(&program, &outcome, is_short, optional);

    let report = Arc::new(MaelstromRunReport {
        runs,
        reproducibility,
        unshrunk,
        reproduce: report::reproduce(args, options.seed),
        ..MaelstromRunReport::new(program.command, outcome)
    });
    outputs::print(&report, &output)?;
    if let Some(path) = &args.history {
        file_io::write(path, report.outcome.history.as_bytes())?;
    }
    outputs::write(&report, &output, limits)?;
    Ok(report.exit_code())
}

/// Checks that no output is a file of the nodes, a source file, or another output.
fn check_outputs(
    args: &DriveArgs,
    program: &NodeLaunchCommand,
    output: &OutputArgs,
) -> Result<(), CommandError> {
    if let Some(folder) = args.log.as_ref().filter(|folder| !folder.is_dir()) {
        return Err(CommandError::file(format!(
            "{} is not a folder: create it first",
            folder.display()
        )));
    }

    let logs: Vec<_> = (0..args.nodes.into()).filter_map(|node| program.log_file(node)).collect();
    let mut taken = program.files();
    for path in logs.iter().chain(&args.history) {
        file_io::check_output(path, &taken)?;
        taken.push(path);
    }
    file_io::check_outputs(output, &taken)
}

/// Converts the arguments of the `drive` command to the parameters from which the first run's
/// requests and faults are generated.
fn options(args: &DriveArgs) -> Result<PlanGenerationOptions, CommandError> {
    if let Some(model) = args.consistency {
        args.workload.admits(model).map_err(CommandError::usage)?;
    }
    Ok(PlanGenerationOptions {
        workload: args.workload,
        consistency: args.consistency.unwrap_or_default(),
        time: args.time.as_deref().map(read_time).transpose()?,
        nodes: args.nodes.into(),
        clients: args.clients.into(),
        requests: args.requests as usize,
        seed: args.seed,
        loss: f64::from(args.loss) / 100.0,
        duplication: f64::from(args.duplicates) / 100.0,
        partitions: args.partitions.into(),
        crashes: args.crashes.into(),
        wipes: args.wipes.into(),
        pauses: args.pauses.into(),
    })
}

/// Repeats a run with the same requests and faults to test whether the same messages are delivered.
/// Runs with timers, and long runs without a violation, are not repeated.
fn test_reproducibility(
    program: &NodeLaunchCommand,
    outcome: &RunOutcome,
    is_short: bool,
    limits: Limits,
) -> Reproducibility {
    if outcome.used_timers {
        return Reproducibility::UsesTimers;
    }
    if !is_short && outcome.violation().is_none()
        || outcome.is_stopped
        || limits.reached().is_some()
    {
        return Reproducibility::NotTried;
    }
    match run_within(program, &outcome.plan, limits) {
        Ok(again) if again.messages == outcome.messages => Reproducibility::Deterministic,
        Ok(again) if again.is_stopped => Reproducibility::NotTried,
        _ => Reproducibility::Nondeterministic,
    }
}
