//! Nodes of Maelstrom's exercises as they are, on a network that fails.

pub(crate) mod args;
mod picture;
mod shown;

use std::path::Path;
use std::time::{Duration, Instant};

use quorate_cli::program;
use quorate_maelstrom::{Options, Outcome, Plan, Program, Verdict, run, shrink};
use serde::{Deserialize, Serialize};

use self::args::{DriveArgs, ReplayArgs};
use self::shown::{Origin, Repeats, Shown};
use quorate_cli::failure::{Failure, exit};
use quorate_cli::files;
use quorate_cli::output::{Format, OutputArgs};
use quorate_cli::output::{colour, print};
use quorate_cli::units::read_time;

/// A run that can be made again.
#[derive(Serialize, Deserialize)]
struct Saved {
    schema: String,
    command: Vec<String>,
    /// The result of [`seal`] for the command.
    seal: Option<String>,
    plan: Plan,
    /// True if its answers were wrong.
    failed: bool,
}

/// The longest time of a run without a violation that is repeated, to see whether it repeats.
const SHORT: Duration = Duration::from_secs(2);

/// Runs nodes, and returns the exit code.
pub(crate) fn drive(args: &DriveArgs) -> Result<u8, Failure> {
    let [svg, html, trace] = [&args.svg, &args.html, &args.trace].map(Clone::clone);
    let output =
        OutputArgs { format: args.format, svg, html, trace, quiet: args.quiet, verbose: false };
    files::check_outputs(&output, args.history.as_deref().as_slice())?;
    if let Some(path) = &args.history {
        files::check_output(path, &[])?;
    }
    if let Some(folder) = args.log.as_ref().filter(|folder| !folder.is_dir()) {
        return Err(Failure::file(format!("{} is no folder: make it first", folder.display())));
    }
    let budget = read_time(&args.budget)?;
    let program = Program { command: args.command.clone(), log: args.log.clone() };
    let mut options = options(args)?;
    let (began, mut runs) = (Instant::now(), 1);
    let mut outcome =
        run(&program, &Plan::new(&options)).map_err(|why| Failure::file(why.to_string()))?;
    let is_short = began.elapsed() < SHORT;
    while runs < args.runs && outcome.verdict == Verdict::Holds {
        (runs, options.seed) = (runs + 1, options.seed.wrapping_add(1));
        outcome = run(&program, &Plan::new(&options)).map_err(|why| {
            Failure::file(format!("{why}\nreproduce: {}", shown::reproduce(args, options.seed)))
        })?;
    }
    let mut origin = None;
    if outcome.wrong().is_some() {
        let (faults, found) = (outcome.plan.faults(), Instant::now());
        outcome = shrink(&program, outcome, budget);
        let is_cut_short = found.elapsed() >= budget;
        origin = Some(Origin { requests: options.requests, faults, is_cut_short });
    }
    let repeats = repeats(&Program { log: None, ..program }, &outcome, is_short);
    let reproduce = shown::reproduce(args, options.seed);
    present(
        &Shown { command: &args.command, outcome: &outcome, runs, repeats, origin, reproduce },
        &output,
    )?;
    if let Some(path) = &args.history {
        files::write(path, outcome.history.as_bytes())?;
    }
    Ok(match outcome.verdict {
        Verdict::Holds => exit::AS_EXPECTED,
        Verdict::Violated(_) => exit::SAFETY,
        Verdict::Inconclusive(_) => exit::INCONCLUSIVE,
    })
}

/// The options of the first run.
fn options(args: &DriveArgs) -> Result<Options, Failure> {
    Ok(Options {
        workload: args.workload,
        consistency: args.consistency,
        time: args.time.as_deref().map(read_time).transpose()?,
        nodes: args.nodes.into(),
        clients: args.clients.into(),
        requests: args.requests as usize,
        seed: args.seed,
        loss: f64::from(args.loss) / 100.0,
        twice: f64::from(args.duplicates) / 100.0,
        cuts: args.partitions.into(),
        crashes: args.crashes.into(),
        wipes: args.wipes.into(),
        pauses: args.pauses.into(),
    })
}

/// Finds out whether the plan of a run decides all its messages.
fn repeats(program: &Program, outcome: &Outcome, is_short: bool) -> Repeats {
    if outcome.used_timers {
        return Repeats::Timers;
    }
    if !is_short && outcome.wrong().is_none() {
        return Repeats::NotTried;
    }
    let is_same = run(program, &outcome.plan).is_ok_and(|again| again.messages == outcome.messages);
    if is_same { Repeats::Exactly } else { Repeats::Differently }
}

/// Prints the result, and writes the files that are asked for.
fn present(shown: &Shown<'_>, output: &OutputArgs) -> Result<(), Failure> {
    print(&match output.format {
        Format::Json => format!("{}\n", shown.json()),
        Format::Text => shown.text(output.quiet, colour()),
    })?;
    if let Some(path) = &output.svg {
        files::write(path, quorate_diagram::svg(&picture::trace(shown)).as_bytes())?;
    }
    if let Some(path) = &output.html {
        files::write(path, quorate_diagram::html(&picture::trace(shown)).as_bytes())?;
    }
    let Some(path) = &output.trace else { return Ok(()) };
    let saved = Saved {
        schema: files::DRIVE_SCHEMA.into(),
        command: shown.command.into(),
        seal: seal(shown.command),
        plan: shown.outcome.plan.clone(),
        failed: shown.outcome.wrong().is_some(),
    };
    let text = serde_json::to_string(&saved).map_err(|error| {
        Failure::internal(format!("the run cannot be written as JSON: {error}"))
    })?;
    files::write(path, format!("{text}\n").as_bytes())
}

/// A hash of a command and of a random number that this machine has until it boots again. A file
/// from elsewhere cannot have it, and so cannot make `replay` start a program.
fn seal(command: &[String]) -> Option<String> {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    Some(blake3::hash(format!("{boot}{command:?}").as_bytes()).to_string())
}

/// Makes a saved run again. It is reproduced if its verdict is the same.
pub(crate) fn replay(args: &ReplayArgs) -> Result<u8, Failure> {
    let saved = read(&args.file)?;
    files::check_outputs(&args.output, &[&args.file])?;
    if args.command.is_empty() && (saved.seal.is_none() || saved.seal != seal(&saved.command)) {
        return Err(Failure::usage(format!(
            "this run was saved on another machine or before a reboot, so its command {:?} is \
             not started. Name the node: {} replay {} -- COMMAND",
            saved.command.join(" "),
            program::name(),
            args.file.display()
        )));
    }
    let command = if args.command.is_empty() { &saved.command } else { &args.command };
    let program = Program { command: command.clone(), log: None };
    let outcome = run(&program, &saved.plan).map_err(|why| Failure::file(why.to_string()))?;
    let repeats = if outcome.used_timers { Repeats::Timers } else { Repeats::NotTried };
    let (origin, reproduce) = (None, String::new());
    let shown = Shown { command, outcome: &outcome, runs: 1, repeats, origin, reproduce };
    present(&shown, &args.output)?;
    let is_same = outcome.wrong().is_some() == saved.failed;
    Ok(if is_same { exit::AS_EXPECTED } else { exit::NOT_AS_EXPECTED })
}

/// Reads a saved run.
fn read(path: &Path) -> Result<Saved, Failure> {
    let (text, shown) = (files::read_text(path)?, path.display());
    if files::Kind::of(path) != files::Kind::Drive {
        let what = "is no run of `drive`; `quorate replay` repeats the traces of protocols";
        return Err(Failure::file(format!("{shown} {what}")));
    }
    serde_json::from_str(&text)
        .map_err(|error| Failure::file(format!("{shown} is damaged: {error}")))
}
