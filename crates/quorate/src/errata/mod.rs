//! The `errata` command: reproduces errors in published agreement protocols as runs.

pub(crate) mod args;
mod markdown_table;
mod published_errors;
mod published_vs_repaired;

use std::fmt::Write;

use quorate_catalogue::Catalogue;
use serde_json::{Value as Json, json};

use self::args::ErrataArgs;
use self::published_errors::{IncorrectPublishedRule, PublishedProtocolError, errata};
use self::published_vs_repaired::ErratumComparison;
use crate::report::trace_files;
use quorate_cli::command_error::{CommandError, exit, hint};
use quorate_cli::output::OutputFormat;
use quorate_cli::output::{colour, print};
use quorate_cli::text::wrapped;

/// Lists the known errors in published protocols, shows one, or reproduces them all. Returns the
/// exit code.
pub(crate) fn command(catalogue: &Catalogue, args: &ErrataArgs) -> Result<u8, CommandError> {
    let Some(name) = &args.name else {
        return if args.all { markdown_table::run_all(catalogue, args) } else { list(args.format) };
    };
    let erratum = find(name)?;
    let case = select_case(erratum, args.mutant.as_deref())?;
    let output = args.output();
    trace_files::check_outputs(&output, &[])?;
    let comparison = ErratumComparison::run(catalogue, erratum, case, &args.budget)?;
    trace_files::write_outputs(&comparison.published, &output, &Default::default())?;
    print(&match args.format {
        OutputFormat::Json => format!("{}\n", comparison.json()),
        OutputFormat::Text => comparison.text(&output, colour()),
    })?;
    Ok(match comparison.is_as_expected() {
        true => exit::AS_EXPECTED,
        false if comparison.has_timed_out() => exit::INCONCLUSIVE,
        false => exit::NOT_AS_EXPECTED,
    })
}

fn find(name: &str) -> Result<&'static PublishedProtocolError, CommandError> {
    let wanted = name.trim().to_lowercase();
    errata().find(|one| one.name == wanted).ok_or_else(|| {
        let near = hint(&wanted, errata().map(|one| &*one.name));
        CommandError::usage(format!("no error is called {name}{near}; `quorate errata` lists them"))
    })
}

fn select_case(
    erratum: &'static PublishedProtocolError,
    wanted: Option<&str>,
) -> Result<&'static IncorrectPublishedRule, CommandError> {
    let Some(wanted) = wanted else {
        let first = erratum.cases.first();
        return first.ok_or_else(|| CommandError::internal(format!("{} has no run", erratum.name)));
    };
    erratum.cases.iter().find(|case| case.name == wanted).ok_or_else(|| {
        let near = hint(wanted, erratum.cases.iter().map(|case| &*case.name));
        let all: Vec<&str> = erratum.cases.iter().map(|case| &*case.name).collect();
        let all = all.join(", ");
        CommandError::usage(format!("{} has no {wanted}{near}; it has {all}", erratum.name))
    })
}

/// Returns the names of the distinct requirements that a published error violates, over all its
/// variants.
fn violated_requirements(erratum: &PublishedProtocolError) -> Vec<String> {
    let mut all = Vec::new();
    for requirement in erratum.cases.iter().map(IncorrectPublishedRule::requirement) {
        if !all.contains(&requirement) {
            all.push(requirement);
        }
    }
    all
}

/// Returns the length, with its unit, of the shortest counterexample for the first variant of a
/// published error.
fn shortest_length(erratum: &PublishedProtocolError) -> &str {
    erratum.cases.first().map_or("", |case| &case.length)
}

fn list(format: OutputFormat) -> Result<u8, CommandError> {
    let text = match format {
        OutputFormat::Text => list_text(),
        OutputFormat::Json => format!("{:#}\n", list_json()),
    };
    print(&text)?;
    Ok(exit::AS_EXPECTED)
}

fn list_text() -> String {
    let width = errata().map(|one| one.name.len()).max().unwrap_or(0);
    let mut out = String::new();
    for one in errata() {
        let PublishedProtocolError { name, title, year, found, .. } = one;
        let _ = writeln!(out, "{name:<width$}  {title} ({year})");
        let breaks =
            format!("breaks {} in {}", violated_requirements(one).join(", "), shortest_length(one));
        let _ = writeln!(out, "{}", wrapped(&breaks, "    "));
        let _ = writeln!(
            out,
            "{}",
            wrapped(&format!("found by {}", found.trim_end_matches('.')), "    ")
        );
    }
    out + "\n`quorate errata NAME` describes an error and shows its run.\n"
}

fn list_json() -> Json {
    let case = |case: &IncorrectPublishedRule| {
        let [published, repaired] = case.trials().map(|trial| trial.command());
        json!({"name": case.name, "published": published, "repaired": repaired})
    };
    let entry = |one: &PublishedProtocolError| {
        let PublishedProtocolError {
            name, title, year, published, flaw, repair, found, note, ..
        } = one;
        json!({
            "name": name, "title": title, "year": year,
            "breaks": violated_requirements(one), "found": found,
            "story": {"published": published, "flaw": flaw, "repair": repair, "note": note},
            "length": shortest_length(one), "sources": one.sources,
            "cases": one.cases.iter().map(case).collect::<Vec<Json>>(),
        })
    };
    let entries: Vec<Json> = errata().map(entry).collect();
    json!({"schema": "quorate/errata", "version": 1, "errata": entries})
}
