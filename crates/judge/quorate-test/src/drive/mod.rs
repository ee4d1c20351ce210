//! The `drive` and `replay` commands: run unmodified Maelstrom nodes on a simulated faulty network.

pub(crate) mod args;
mod report;
mod to_trace;

use std::path::Path;
use std::time::{Duration, Instant};

use quorate_maelstrom::{
    NodeLaunchCommand, PlanGenerationOptions, RequestAndFaultPlan, RunOutcome, Verdict, run, shrink,
};
use quorate_terminal::executables;
use serde::{Deserialize, Serialize};

use self::args::{DriveArgs, ReplayArgs};
use self::report::{MaelstromRunReport, Reproducibility, RunSizeBeforeShrinking};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::file_io;
use quorate_terminal::output::{OutputArgs, OutputFormat};
use quorate_terminal::output::{colour, print};
use quorate_terminal::units::read_time;

/// A simulated run of Maelstrom nodes, as saved by `drive --trace`, which `replay` can repeat.
#[derive(Serialize, Deserialize)]
struct SavedMaelstromRun {
    schema: String,
    command: Vec<String>,
    /// The hash of the node command and this machine's boot id, from [`seal`]. It shows that the
    /// file was written on this machine since its last boot. It is `None` if the boot id could not
    /// be read.
    seal: Option<String>,
    plan: RequestAndFaultPlan,
    /// Whether the run violated its workload's guarantees.
    failed: bool,
}

/// The time within which the first run must finish for a run without a violation to be repeated as
/// a test of determinism.
const MAX_RERUN_TIME: Duration = Duration::from_secs(2);

/// Runs the `drive` command, which tests Maelstrom nodes on a simulated faulty network and shrinks
/// a failing run. Returns the exit code.
pub(crate) fn drive(args: &DriveArgs) -> Result<u8, CommandError> {
    let [svg, html, trace] = [&args.svg, &args.html, &args.trace].map(Clone::clone);
    let output =
        OutputArgs { format: args.format, svg, html, trace, quiet: args.quiet, verbose: false };
    file_io::check_outputs(&output, args.history.as_deref().as_slice())?;
    if let Some(path) = &args.history {
        file_io::check_output(path, &[])?;
    }
    if let Some(folder) = args.log.as_ref().filter(|folder| !folder.is_dir()) {
        return Err(CommandError::file(format!(
            "{} is not a folder: create it first",
            folder.display()
        )));
    }
    let budget = read_time(&args.budget)?;
    let program = NodeLaunchCommand { command: args.command.clone(), log: args.log.clone() };
    let mut options = options(args)?;
    let (started, mut runs) = (Instant::now(), 1);
    let mut outcome = run(&program, &RequestAndFaultPlan::new(&options))
        .map_err(|error| CommandError::file(error.to_string()))?;
    let is_short = started.elapsed() < MAX_RERUN_TIME;
    while runs < args.runs && outcome.verdict == Verdict::Holds {
        (runs, options.seed) = (runs + 1, options.seed.wrapping_add(1));
        outcome = run(&program, &RequestAndFaultPlan::new(&options)).map_err(|error| {
            CommandError::file(format!(
                "{error}\nreproduce: {}",
                report::reproduce(args, options.seed)
            ))
        })?;
    }
    let mut unshrunk = None;
    if outcome.violation().is_some() {
        let (faults, found) = (outcome.plan.faults(), Instant::now());
        outcome = shrink(&program, outcome, budget);
        let is_cut_short = found.elapsed() >= budget;
        unshrunk =
            Some(RunSizeBeforeShrinking { requests: options.requests, faults, is_cut_short });
    }
    let reproducibility =
        test_reproducibility(&NodeLaunchCommand { log: None, ..program }, &outcome, is_short);
    let reproduce = report::reproduce(args, options.seed);
    report_run(
        &MaelstromRunReport {
            command: &args.command,
            outcome: &outcome,
            runs,
            reproducibility,
            unshrunk,
            reproduce,
        },
        &output,
    )?;
    if let Some(path) = &args.history {
        file_io::write(path, outcome.history.as_bytes())?;
    }
    Ok(match outcome.verdict {
        Verdict::Holds => exit::AS_EXPECTED,
        Verdict::Violated(_) => exit::SAFETY,
        Verdict::Inconclusive(_) => exit::INCONCLUSIVE,
    })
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
) -> Reproducibility {
    if outcome.used_timers {
        return Reproducibility::UsesTimers;
    }
    if !is_short && outcome.violation().is_none() {
        return Reproducibility::NotTried;
    }
    let is_same = run(program, &outcome.plan).is_ok_and(|again| again.messages == outcome.messages);
    if is_same { Reproducibility::Deterministic } else { Reproducibility::Nondeterministic }
}

/// Prints the result of a Maelstrom run, and writes its SVG diagram, web page and replay file if
/// they were requested.
fn report_run(report: &MaelstromRunReport<'_>, output: &OutputArgs) -> Result<(), CommandError> {
    print(&match output.format {
        OutputFormat::Json => format!("{}\n", report.json()),
        OutputFormat::Text => report.text(output.quiet, colour()),
    })?;
    if let Some(path) = &output.svg {
        file_io::write(path, quorate_diagram::svg(&to_trace::trace(report)).as_bytes())?;
    }
    if let Some(path) = &output.html {
        file_io::write(path, quorate_diagram::html(&to_trace::trace(report)).as_bytes())?;
    }
    let Some(path) = &output.trace else { return Ok(()) };
    let saved = SavedMaelstromRun {
        schema: file_io::DRIVE_SCHEMA.into(),
        command: report.command.into(),
        seal: seal(report.command),
        plan: report.outcome.plan.clone(),
        failed: report.outcome.violation().is_some(),
    };
    let text = serde_json::to_string(&saved).map_err(|error| {
        CommandError::internal(format!("the run cannot be written as JSON: {error}"))
    })?;
    file_io::write(path, format!("{text}\n").as_bytes())
}

/// Hashes a command with this machine's random boot id. A file from elsewhere cannot contain the
/// right hash, so it cannot make `replay` execute a program.
fn seal(command: &[String]) -> Option<String> {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    Some(blake3::hash(format!("{boot}{command:?}").as_bytes()).to_string())
}

/// Runs the `replay` command, which repeats a saved Maelstrom run, and returns the exit code. The
/// run counts as reproduced if both runs show a violation or neither does.
pub(crate) fn replay(args: &ReplayArgs) -> Result<u8, CommandError> {
    let saved = load_run(&args.file)?;
    file_io::check_outputs(&args.output, &[&args.file])?;
    if args.command.is_empty() && (saved.seal.is_none() || saved.seal != seal(&saved.command)) {
        return Err(CommandError::usage(format!(
            "this run was saved on another machine or before a reboot, so its command {:?} is \
             not started. Name the node: {} replay {} -- COMMAND",
            saved.command.join(" "),
            executables::name(),
            args.file.display()
        )));
    }
    let command = if args.command.is_empty() { &saved.command } else { &args.command };
    let program = NodeLaunchCommand { command: command.clone(), log: None };
    let outcome =
        run(&program, &saved.plan).map_err(|error| CommandError::file(error.to_string()))?;
    let reproducibility =
        if outcome.used_timers { Reproducibility::UsesTimers } else { Reproducibility::NotTried };
    let (unshrunk, reproduce) = (None, String::new());
    let report = MaelstromRunReport {
        command,
        outcome: &outcome,
        runs: 1,
        reproducibility,
        unshrunk,
        reproduce,
    };
    report_run(&report, &args.output)?;
    let is_same = outcome.violation().is_some() == saved.failed;
    Ok(if is_same { exit::AS_EXPECTED } else { exit::NOT_AS_EXPECTED })
}

fn load_run(path: &Path) -> Result<SavedMaelstromRun, CommandError> {
    let (text, file_name) = (file_io::read_text(path)?, path.display());
    if file_io::InputFileFormat::of(path) != file_io::InputFileFormat::Drive {
        let problem = "was not saved by `drive`; use `quorate replay` for protocol traces";
        return Err(CommandError::file(format!("{file_name} {problem}")));
    }
    serde_json::from_str(&text)
        .map_err(|error| CommandError::file(format!("{file_name} is damaged: {error}")))
}
