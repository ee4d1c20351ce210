//! The introductory tour that `quorate` shows without arguments. It fits a screen of 40 lines.

use quorate_catalogue::Catalogue;
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::{OutputArgs, colour, print};
use quorate_diagram::TextOptions;

use crate::commands;
use crate::input::args::{CheckArgs, RunArgs, read_options};

/// The steps of the tour, each a sentence and a command. The first is shown with its picture.
const STEPS: [(&str, &str); 5] = [
    ("Three generals, one a traitor. Every lie is tried:", "check om -n 3 -f 1"),
    ("Four generals are enough:", "check om -n 4 -f 1"),
    ("Two crashes defeat two rounds:", "check flood-set -n 4 -f 2 --rounds 2"),
    ("But not three:", "check flood-set -n 4 -f 2"),
    ("Paxos survives a crash:", "run paxos-crash-and-restart"),
];

const SUGGESTIONS: &str = "Now try
  quorate course    a first course on agreement, from two armies to Raft
  quorate lab       the same in a browser, with runs that move and that you can change
  quorate list      every protocol; quorate --help has every command
";

/// Runs and prints the tour.
pub(crate) fn tour() -> Result<u8, CommandError> {
    let (catalogue, invalid) =
        (Catalogue::known(), |it: clap::Error| CommandError::internal(it.to_string()));
    for (index, (sentence, line)) in STEPS.into_iter().enumerate() {
        let words = || line.split(' ');
        let report = match line.starts_with("run") {
            true => commands::run(catalogue, &read_options::<RunArgs>(words()).map_err(invalid)?),
            false => {
                commands::check(catalogue, &read_options::<CheckArgs>(words()).map_err(invalid)?)
            }
        }?
        .report;
        let text = report.text(&OutputArgs { quiet: true, ..OutputArgs::default() }, colour());
        let verdict = text.lines().find(|it| it.contains(" (")).unwrap_or_default();
        let verdict = verdict.split_once(" (").map_or(verdict, |(verdict, _)| verdict);
        let reset = if colour() { "\u{1b}[0m" } else { "" };
        print(&format!("{sentence}  $ quorate {line}\n  {verdict}{reset}\n"))?;
        if let Some(trace) = report.trace.as_ref().filter(|_| index == 0) {
            let options = TextOptions { colour: colour(), framed: false, ..TextOptions::default() };
            print(&format!("\n{}\n", quorate_diagram::text(trace, &options).trim_end()))?;
        }
        print("\n")?;
    }
    print(SUGGESTIONS)?;
    Ok(exit::AS_EXPECTED)
}
