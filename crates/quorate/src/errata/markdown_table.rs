//! `errata --all`: runs every case of every erratum and prints a Markdown table.

use quorate_catalogue::Catalogue;
use serde_json::{Value as Json, json};

use super::args::ErrataArgs;
use super::published_errors::errata;
use super::published_vs_repaired::{ErratumComparison, search_effort};
use crate::report::Verdict;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::OutputFormat;
use quorate_cli::output::print;

const HEAD: &str = "# The errata

Errors in published agreement protocols, each reproduced as a run. `quorate errata NAME` describes
the error, shows the shortest run, and repeats the check on the repaired protocol. This file is the
output of `quorate errata --all`.

A step is a request, a message delivery, a timeout, a crash or a restart; for a liveness violation,
steps are counted up to the last fault. `check` finds a shortest run. A run of `sweep` is a
minimised random run, and a shorter one may exist. Sources count steps differently, and few give a
length. Each check has one minute: *no violation* means that none was found in that many states or
runs, and is not a proof.

| error | wrong rule | question | breaks | searched | length | in the source | repaired | searched |
| - | - | - | - | -: | -: | - | - | -: |
";

/// Checks every incorrect rule of every published error, and prints each row of the table as soon
/// as it is ready.
pub(super) fn run_all(catalogue: &Catalogue, args: &ErrataArgs) -> Result<u8, CommandError> {
    let format = args.format;
    if format == OutputFormat::Text {
        print(HEAD)?;
    }
    let (mut entries, mut wrong): (Vec<Json>, Vec<String>) = (Vec::new(), Vec::new());
    for erratum in errata() {
        for case in &erratum.cases {
            let comparison = ErratumComparison::run(catalogue, erratum, case, &args.budget)?;
            if !comparison.is_as_expected() || comparison.length_text() != case.length {
                wrong.push(format!("{} {}", erratum.name, case.name));
            }
            match format {
                OutputFormat::Text => print(&row(&comparison))?,
                OutputFormat::Json => entries.push(comparison.json()),
            }
        }
    }
    if format == OutputFormat::Json {
        let all = json!({"schema": "quorate/errata-runs", "version": 1, "cases": entries});
        print(&format!("{all}\n"))?;
    }
    if wrong.is_empty() {
        return Ok(exit::AS_EXPECTED);
    }
    let wrong = wrong.join(", ");
    Err(CommandError {
        code: exit::NOT_AS_EXPECTED,
        text: format!("not as the entries say: {wrong}"),
    })
}

fn row(comparison: &ErratumComparison) -> String {
    let repaired = match comparison.repaired.verdict {
        Verdict::Proved => "proved",
        Verdict::Violated => "**breaks**",
        _ => "no violation",
    };
    format!(
        "| {} | {} | `{}` | {} | {} | {} | {} | {repaired} | {} |\n",
        comparison.erratum.name,
        comparison.case.name,
        comparison.command().replace('|', "\\|"),
        comparison.case.requirement(),
        search_effort(&comparison.published),
        comparison.length_text(),
        comparison.case.in_source,
        search_effort(&comparison.repaired),
    )
}
