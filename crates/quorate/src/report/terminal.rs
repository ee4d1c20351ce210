//! Prints a report to standard output.

use quorate_cli::output::{colour, print};

use super::process_names::ProcessNames;
use super::trace_files;
use crate::report::VerificationReport;
use quorate_cli::command_error::CommandError;
use quorate_cli::output::{OutputArgs, OutputFormat};

/// Writes the requested files, then prints the report as text or JSON.
pub(crate) fn present(
    report: &VerificationReport,
    output: &OutputArgs,
    names: &ProcessNames,
) -> Result<(), CommandError> {
    let wrote = trace_files::write_outputs(report, output, names)?;
    let wrote: Vec<String> = wrote.iter().map(|path| path.display().to_string()).collect();
    if output.format == OutputFormat::Json {
        let mut verdict = report.json();
        if !wrote.is_empty() {
            verdict["wrote"] = wrote.into();
        }
        return print(&format!("{verdict}\n"));
    }
    print(&names.in_text(&report.text(output, colour())))?;
    let wants_files = output.svg.is_some() || output.html.is_some() || output.trace.is_some();
    match wrote.is_empty() {
        _ if output.quiet || !wants_files => Ok(()),
        true => print("wrote no file: no run that breaks a requirement was found\n"),
        false => print(&format!("wrote {}\n", wrote.join(", "))),
    }
}
