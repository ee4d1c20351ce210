//! Standard output.

use quorate_cli::output::{colour, print};

use super::files;
use crate::report::Report;
use quorate_cli::failure::Failure;
use quorate_cli::output::{Format, OutputArgs};

/// Writes the files that were asked for, and prints the rest.
pub(crate) fn present(report: &Report, output: &OutputArgs) -> Result<(), Failure> {
    let wrote = files::write_outputs(report, output)?;
    let wrote: Vec<String> = wrote.iter().map(|path| path.display().to_string()).collect();
    if output.format == Format::Json {
        let mut verdict = report.json();
        if !wrote.is_empty() {
            verdict["wrote"] = wrote.into();
        }
        return print(&format!("{verdict}\n"));
    }
    print(&report.text(output, colour()))?;
    let asked = output.svg.is_some() || output.html.is_some() || output.trace.is_some();
    match wrote.is_empty() {
        _ if output.quiet || !asked => Ok(()),
        true => print("wrote no file: no run that breaks a requirement was found\n"),
        false => print(&format!("wrote {}\n", wrote.join(", "))),
    }
}
