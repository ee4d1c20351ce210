//! The `trace` command: checks the event log of a third-party Raft implementation against the rules
//! of Raft.

pub(crate) mod args;
mod report;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Instant;

use quorate_raft_trace::{Checker, TraceFile, TraceVerdict, check_traces};

use self::args::RaftTraceCheckArgs;
use self::report::RaftTraceCheckReport;
use quorate_cli::command_error::CommandError;
use quorate_cli::file_io;
use quorate_cli::output::OutputFormat;
use quorate_cli::output::{colour, print};

/// The file name that denotes standard input.
const STDIN_NAME: &str = "-";

/// Runs the `trace` command, which checks the event logs of one Raft run against the rules of Raft,
/// and returns the exit code.
pub(crate) fn trace(args: &RaftTraceCheckArgs) -> Result<u8, CommandError> {
    let named: Vec<&Path> = args.files.iter().map(PathBuf::as_path).collect();
    args.svg.as_ref().map_or(Ok(()), |path| file_io::check_output(path, &named))?;
    let started = Instant::now();
    let names: Vec<String> = match named[..] {
        [] => vec![STDIN_NAME.into()],
        _ => named.iter().map(|path| path.display().to_string()).collect(),
    };
    // Reject a file named twice: its second copy would look like nodes that lost all their state.
    if let Some(at) = (1..names.len()).find(|at| names[..*at].contains(&names[*at])) {
        return Err(CommandError::usage(format!("{} is named twice", names[at])));
    }
    let sources = (0..).zip(&names).map(|(at, name)| open(at, name));
    let mut sources = sources.collect::<Result<Vec<TraceFile>, CommandError>>()?;
    let mut checker = Checker::default();
    let outcome = check_traces(&mut checker, &mut sources).map_err(|error| {
        let file = names.get(usize::from(error.line.file)).map_or(STDIN_NAME, |name| name);
        CommandError::file(format!("{file}: {error}"))
    })?;
    let seconds = started.elapsed().as_secs_f64();
    let report =
        RaftTraceCheckReport { files: &names, checker: &checker, outcome: &outcome, seconds };
    print(&match args.format {
        OutputFormat::Json => format!("{}\n", report.json()),
        OutputFormat::Text => report.text(args.quiet, colour()),
    })?;
    match (&args.svg, &outcome) {
        (Some(path), TraceVerdict::Violates(violation)) => {
            file_io::write(path, report.svg(violation).as_bytes())?
        }
        (Some(path), TraceVerdict::Conforms(_)) if args.format == OutputFormat::Text => {
            print(&format!("there is no violation to draw: {} was not written\n", path.display()))?
        }
        _ => {}
    }
    Ok(report.exit_code())
}

fn open(at: u16, name: &str) -> Result<TraceFile, CommandError> {
    let source = match name {
        STDIN_NAME => TraceFile::new(std::io::stdin(), at),
        name => File::open(name).and_then(|file| TraceFile::new(file, at)),
    };
    source.map_err(|error| CommandError::file(format!("{name} cannot be read: {error}")))
}
