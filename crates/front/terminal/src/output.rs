//! Output options, verdict names and colours, and printing to standard output.

use std::io::{IsTerminal, Write};
use std::path::PathBuf;

use clap::{Args, ValueEnum};
pub use quorate_trace::Outcome as Verdict;

use crate::command_error::CommandError;
use crate::text::printable;

/// The help heading of the output options.
pub const HEADING: &str = "Output";

/// The output format: text or JSON.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub enum OutputFormat {
    /// Text for people
    #[default]
    Text,
    /// One JSON object for programs
    Json,
}

/// The options that select the output format and the diagram and trace files.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = HEADING)]
pub struct OutputArgs {
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    pub format: OutputFormat,
    /// Draw the space-time diagram of the run, as SVG
    #[arg(long, value_name = "FILE")]
    pub svg: Option<PathBuf>,
    /// Write a web page that steps through the run
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Write the run to this file, for `quorate replay`
    ///
    /// For other tools, the suffix selects the format: .itf.json, .shiviz or .mmd.
    /// With --node, .lines gives a file that the library's own tests can play.
    #[arg(long, value_name = "FILE")]
    pub trace: Option<PathBuf>,
    /// Print only the verdict
    #[arg(short, long, conflicts_with = "verbose")]
    pub quiet: bool,
    /// Also print the whole run, its states, and statistics
    #[arg(short, long)]
    pub verbose: bool,
}

/// Wraps text in the ANSI colour of a verdict, if `colour` is true.
pub fn coloured(text: &str, verdict: Verdict, colour: bool) -> String {
    let paint = match verdict {
        Verdict::Holds | Verdict::Proved | Verdict::NoViolation => "32",
        Verdict::Violated => "31",
        Verdict::Inconclusive | Verdict::NotTested => "33",
    };
    if colour { format!("\u{1b}[1;{paint}m{text}\u{1b}[0m") } else { text.into() }
}

/// Returns true if output should be coloured: on a terminal, unless `NO_COLOR` is set and not
/// empty, or `TERM` is `dumb`.
pub fn colour() -> bool {
    std::io::stdout().is_terminal()
        && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
        && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
}

/// Returns text in which nothing steers the terminal, except for colours if those are wanted.
fn with_only_colours(text: &str, colour: bool) -> String {
    if !colour {
        return printable(text).into_owned();
    }

    let mut parts = text.split("\u{1b}[");
    let mut shown = printable(parts.next().unwrap_or_default()).into_owned();
    for part in parts {
        // Other codes than these could hide text.
        let is_ours = |code: &str| matches!(code.parse::<u8>(), Ok(0..=2 | 31..=36));
        let is_colour =
            part.split_once('m').is_some_and(|(codes, _)| codes.split(';').all(is_ours));
        shown += if is_colour { "\u{1b}[" } else { "\\u001b[" };
        shown += &printable(part);
    }
    shown
}

/// Prints to standard output, without the control characters that a user's text may have. A closed
/// pipe is not an error.
///
/// # Errors
/// If it cannot be written for another reason.
pub fn print(text: &str) -> Result<(), CommandError> {
    match std::io::stdout().lock().write_all(with_only_colours(text, colour()).as_bytes()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            Err(CommandError::file(format!("standard output cannot be written: {error}")))
        }
        _ => Ok(()),
    }
}

#[test]
fn only_colours_reach_a_terminal() {
    let text = "\u{1b}[1;31mred\u{1b}[0m \u{1b}[8m\u{1b}[2J\u{1b}]0;title\u{7}\rover\r\n";
    let rest = " \\u001b[8m\\u001b[2J\\u001b]0;title\\u0007\\u000dover\r\n";
    assert_eq!(with_only_colours(text, true), format!("\u{1b}[1;31mred\u{1b}[0m{rest}"));
    assert_eq!(with_only_colours(text, false), format!("\\u001b[1;31mred\\u001b[0m{rest}"));
}
