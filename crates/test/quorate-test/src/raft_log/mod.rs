//! Logs of other people's implementations of Raft: whether they follow its rules.

pub(crate) mod args;
mod shown;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Instant;

use quorate_raft_trace::{Checker, Outcome, Source, judge};

use self::args::TraceArgs;
use self::shown::Shown;
use quorate_cli::failure::Failure;
use quorate_cli::files;
use quorate_cli::output::Format;
use quorate_cli::output::{colour, print};

/// The name that stands for standard input.
const INPUT: &str = "-";

/// Judges the logs of a run, and returns the exit code.
pub(crate) fn trace(args: &TraceArgs) -> Result<u8, Failure> {
    let named: Vec<&Path> = args.files.iter().map(PathBuf::as_path).collect();
    args.svg.as_ref().map_or(Ok(()), |path| files::check_output(path, &named))?;
    let started = Instant::now();
    let names: Vec<String> = match named[..] {
        [] => vec![INPUT.into()],
        _ => named.iter().map(|path| path.display().to_string()).collect(),
    };
    // Its second copy would look like nodes that have forgotten everything.
    if let Some(at) = (1..names.len()).find(|at| names[..*at].contains(&names[*at])) {
        return Err(Failure::usage(format!("{} is named twice", names[at])));
    }
    let sources = (0..).zip(&names).map(|(at, name)| open(at, name));
    let mut sources = sources.collect::<Result<Vec<Source>, Failure>>()?;
    let mut checker = Checker::default();
    let outcome = judge(&mut checker, &mut sources).map_err(|bad| {
        let file = names.get(usize::from(bad.line.file)).map_or(INPUT, |name| name);
        Failure::file(format!("{file}: {bad}"))
    })?;
    let seconds = started.elapsed().as_secs_f64();
    let shown = Shown { files: &names, checker: &checker, outcome: &outcome, seconds };
    print(&match args.format {
        Format::Json => format!("{}\n", shown.json()),
        Format::Text => shown.text(args.quiet, colour()),
    })?;
    match (&args.svg, &outcome) {
        (Some(path), Outcome::Departs(found)) => files::write(path, shown.svg(found).as_bytes())?,
        (Some(path), Outcome::Follows(_)) if args.format == Format::Text => {
            print(&format!("there is no violation to draw: {} was not written\n", path.display()))?
        }
        _ => {}
    }
    Ok(shown.exit_code())
}

fn open(at: u16, name: &str) -> Result<Source, Failure> {
    let source = match name {
        INPUT => Source::new(std::io::stdin(), at),
        name => File::open(name).and_then(|file| Source::new(file, at)),
    };
    source.map_err(|error| Failure::file(format!("{name} cannot be read: {error}")))
}
