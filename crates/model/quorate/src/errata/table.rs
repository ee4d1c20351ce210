//! `errata --all`: every case of every error, as a table.

use quorate_catalogue::Catalogue;
use serde_json::{Value as Json, json};

use super::args::ErrataArgs;
use super::data::errata;
use super::shown::{Shown, searched};
use crate::report::Verdict;
use quorate_cli::failure::{Failure, exit};
use quorate_cli::output::Format;
use quorate_cli::output::print;

const HEAD: &str = "# The errata

Errors in agreement protocols that were published, each as a run. `quorate errata NAME` tells the
story, shows the shortest run, and asks the same question of the repaired protocol. This file is the
output of `quorate errata --all`.

A step is a request, a message that is received, a timeout, a crash or a restart; where something
never comes, steps are counted until the last fault. `check` finds a shortest run. A run of `sweep`
is a simplified random one, and a shorter one may exist. Sources count steps in their own ways, and
few tell a length. Each question gets a minute: where the table says *no violation*, nothing was
found in as many states or runs, and nothing is proved.

| error | wrong rule | question | breaks | searched | length | in the source | repaired | searched |
| - | - | - | - | -: | -: | - | - | -: |
";

/// Runs all cases, and prints a row of each as soon as it is there.
pub(super) fn run_all(catalogue: &Catalogue, args: &ErrataArgs) -> Result<u8, Failure> {
    let format = args.format;
    if format == Format::Text {
        print(HEAD)?;
    }
    let (mut entries, mut wrong): (Vec<Json>, Vec<String>) = (Vec::new(), Vec::new());
    for erratum in errata() {
        for case in &erratum.cases {
            let shown = Shown::ask(catalogue, erratum, case, &args.budget)?;
            if !shown.is_as_told() || shown.length_text() != case.length {
                wrong.push(format!("{} {}", erratum.name, case.name));
            }
            match format {
                Format::Text => print(&row(&shown))?,
                Format::Json => entries.push(shown.json()),
            }
        }
    }
    if format == Format::Json {
        let all = json!({"schema": "quorate/errata-runs", "version": 1, "cases": entries});
        print(&format!("{all}\n"))?;
    }
    if wrong.is_empty() {
        return Ok(exit::AS_EXPECTED);
    }
    let wrong = wrong.join(", ");
    Err(Failure { code: exit::NOT_AS_EXPECTED, text: format!("not as the entries say: {wrong}") })
}

fn row(shown: &Shown) -> String {
    let repaired = match shown.repaired.verdict {
        Verdict::Proved => "proved",
        Verdict::Violated => "**breaks**",
        _ => "no violation",
    };
    format!(
        "| {} | {} | `{}` | {} | {} | {} | {} | {repaired} | {} |\n",
        shown.erratum.name,
        shown.case.name,
        shown.command().replace('|', "\\|"),
        shown.case.requirement(),
        searched(&shown.published),
        shown.length_text(),
        shown.case.in_source,
        searched(&shown.repaired),
    )
}
