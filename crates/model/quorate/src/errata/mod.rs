//! `errata`: published errors in agreement protocols, as runs.

pub(crate) mod args;
mod data;
mod shown;
mod table;

use std::fmt::Write;

use quorate_catalogue::Catalogue;
use serde_json::{Value as Json, json};

use self::args::ErrataArgs;
use self::data::{Case, Erratum, errata};
use self::shown::Shown;
use crate::report::files;
use quorate_cli::failure::{Failure, exit, hint};
use quorate_cli::output::Format;
use quorate_cli::output::{colour, print};
use quorate_cli::text::wrapped;

/// Lists the errors, shows one, or runs all.
pub(crate) fn command(catalogue: &Catalogue, args: &ErrataArgs) -> Result<u8, Failure> {
    let Some(name) = &args.name else {
        return if args.all { table::run_all(catalogue, args) } else { list(args.format) };
    };
    let erratum = find(name)?;
    let case = chosen(erratum, args.mutant.as_deref())?;
    let output = args.output();
    files::check_outputs(&output, &[])?;
    let shown = Shown::ask(catalogue, erratum, case, &args.budget)?;
    files::write_outputs(&shown.published, &output)?;
    print(&match args.format {
        Format::Json => format!("{}\n", shown.json()),
        Format::Text => shown.text(&output, colour()),
    })?;
    Ok(match shown.is_as_told() {
        true => exit::AS_EXPECTED,
        false if shown.is_unanswered() => exit::INCONCLUSIVE,
        false => exit::NOT_AS_EXPECTED,
    })
}

fn find(name: &str) -> Result<&'static Erratum, Failure> {
    let wanted = name.trim().to_lowercase();
    errata().find(|one| one.name == wanted).ok_or_else(|| {
        let near = hint(&wanted, errata().map(|one| &*one.name));
        Failure::usage(format!("no error is called {name}{near}; `quorate errata` lists them"))
    })
}

fn chosen(erratum: &'static Erratum, wanted: Option<&str>) -> Result<&'static Case, Failure> {
    let Some(wanted) = wanted else {
        let first = erratum.cases.first();
        return first.ok_or_else(|| Failure::internal(format!("{} has no run", erratum.name)));
    };
    erratum.cases.iter().find(|case| case.name == wanted).ok_or_else(|| {
        let near = hint(wanted, erratum.cases.iter().map(|case| &*case.name));
        let all: Vec<&str> = erratum.cases.iter().map(|case| &*case.name).collect();
        let all = all.join(", ");
        Failure::usage(format!("{} has no {wanted}{near}; it has {all}", erratum.name))
    })
}

/// The requirements that the cases of an error break, each once.
fn broken(erratum: &Erratum) -> Vec<String> {
    let mut all = Vec::new();
    for requirement in erratum.cases.iter().map(Case::requirement) {
        if !all.contains(&requirement) {
            all.push(requirement);
        }
    }
    all
}

/// The length of the shortest run of the first case, with its unit.
fn shortest(erratum: &Erratum) -> &str {
    erratum.cases.first().map_or("", |case| &case.length)
}

fn list(format: Format) -> Result<u8, Failure> {
    let text = match format {
        Format::Text => list_text(),
        Format::Json => format!("{:#}\n", list_json()),
    };
    print(&text)?;
    Ok(exit::AS_EXPECTED)
}

fn list_text() -> String {
    let width = errata().map(|one| one.name.len()).max().unwrap_or(0);
    let mut out = String::new();
    for one in errata() {
        let Erratum { name, title, year, found, .. } = one;
        let _ = writeln!(out, "{name:<width$}  {title} ({year})");
        let breaks = format!("breaks {} in {}", broken(one).join(", "), shortest(one));
        let _ = writeln!(out, "{}", wrapped(&breaks, "    "));
        let _ = writeln!(
            out,
            "{}",
            wrapped(&format!("found by {}", found.trim_end_matches('.')), "    ")
        );
    }
    out + "\n`quorate errata NAME` tells how it came, and shows the run.\n"
}

fn list_json() -> Json {
    let case = |case: &Case| {
        let [published, repaired] = case.trials().map(|trial| trial.command());
        json!({"name": case.name, "published": published, "repaired": repaired})
    };
    let entry = |one: &Erratum| {
        let Erratum { name, title, year, published, flaw, repair, found, note, .. } = one;
        json!({
            "name": name, "title": title, "year": year, "breaks": broken(one), "found": found,
            "story": {"published": published, "flaw": flaw, "repair": repair, "note": note},
            "length": shortest(one), "sources": one.sources,
            "cases": one.cases.iter().map(case).collect::<Vec<Json>>(),
        })
    };
    let entries: Vec<Json> = errata().map(entry).collect();
    json!({"schema": "quorate/errata", "version": 1, "errata": entries})
}
