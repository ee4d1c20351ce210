//! Prints the report of a run, and writes its pictures and its trace.

use std::path::Path;
use std::sync::Arc;

use quorate_files::has_ending;
use quorate_history::Limits;
use quorate_terminal::command_error::CommandError;
use quorate_terminal::output::{OutputArgs, OutputFormat, colour};
use quorate_terminal::{file_io, output};

use super::report::MaelstromRunReport;
use super::saved_run;
use super::to_trace::trace;
use crate::budget::{guarded, not_written};

/// Makes the text of a file.
type Render = fn(&MaelstromRunReport) -> String;

pub(super) fn print(report: &MaelstromRunReport, args: &OutputArgs) -> Result<(), CommandError> {
    output::print(&match args.format {
        OutputFormat::Json => format!("{}\n", report.json()),
        OutputFormat::Text => report.text(args.quiet, colour()),
    })
}

/// Writes the files that were asked for. The trace comes first, since the pictures can be made from
/// it if a limit prevents them now.
pub(super) fn write(
    report: &Arc<MaelstromRunReport>,
    args: &OutputArgs,
    limits: Limits,
) -> Result<(), CommandError> {
    let write = |path: &Path, render: Render| {
        let shared = Arc::clone(report);
        let text = guarded(limits, move || render(&shared));
        file_io::write(
            path,
            text.map_err(|why| not_written(path, why, report.exit_code()))?.as_bytes(),
        )
    };

    if let Some(path) = &args.trace {
        write(path, format_of(path))?;
    }
    if let Some(path) = &args.svg {
        write(path, |report| quorate_diagram::svg(&trace(report)))?;
    }
    if let Some(path) = &args.html {
        write(path, |report| quorate_diagram::html(&trace(report)))?;
    }
    Ok(())
}

/// Returns the format that the ending of `--trace FILE` asks for.
fn format_of(path: &Path) -> Render {
    if has_ending(path, ".itf.json") {
        |report| quorate_diagram::itf(&trace(report))
    } else if has_ending(path, ".shiviz") {
        |report| quorate_diagram::shiviz(&trace(report))
    } else if has_ending(path, ".mmd") {
        |report| quorate_diagram::mermaid(&trace(report))
    } else {
        saved_run::to_json
    }
}
