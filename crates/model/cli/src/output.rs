//! Results: the options for them, verdicts, and standard output.

use std::io::{IsTerminal, Write};
use std::path::PathBuf;

use clap::{Args, ValueEnum};

use crate::failure::Failure;

/// The heading of the options for the result, in the help.
pub const HEADING: &str = "Output";

/// The form of a result.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub enum Format {
    /// Text for people
    #[default]
    Text,
    /// One JSON object for programs
    Json,
}

/// The options for the result.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = HEADING)]
pub struct OutputArgs {
    /// Form of the result
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub format: Format,
    /// Draw the space-time diagram of the run, as SVG
    #[arg(long, value_name = "FILE")]
    pub svg: Option<PathBuf>,
    /// Write a web page that steps through the run
    #[arg(long, value_name = "FILE")]
    pub html: Option<PathBuf>,
    /// Write the run to this file, for `quorate replay`
    ///
    /// For other programs, the end of the name selects the format: .itf.json, .shiviz or .mmd.
    #[arg(long, value_name = "FILE")]
    pub trace: Option<PathBuf>,
    /// Print only the verdict
    #[arg(short, long, conflicts_with = "verbose")]
    pub quiet: bool,
    /// Print also the state of every process after every round
    #[arg(short, long)]
    pub verbose: bool,
}

/// The verdicts that a run and a search can come to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Of this one run.
    Holds,
    /// Of every run within the bounds.
    Proved,
    /// Of many runs, not of all.
    NoViolation,
    /// A run breaks a requirement.
    Violated,
    /// The time or the memory was used up first.
    Inconclusive,
    /// Of a requirement that no run could have broken.
    NotTested,
}

impl Verdict {
    /// Its name in reports and in JSON.
    pub fn word(self) -> &'static str {
        match self {
            Self::Holds => "holds",
            Self::Proved => "proved",
            Self::NoViolation => "no-violation",
            Self::Violated => "violated",
            Self::Inconclusive => "inconclusive",
            Self::NotTested => "not-tested",
        }
    }
}

/// Text in the colour of a verdict, if `colour` is true.
pub fn painted(text: &str, verdict: Verdict, colour: bool) -> String {
    let paint = match verdict {
        Verdict::Holds | Verdict::Proved | Verdict::NoViolation => "32",
        Verdict::Violated => "31",
        Verdict::Inconclusive | Verdict::NotTested => "33",
    };
    if colour { format!("\u{1b}[1;{paint}m{text}\u{1b}[0m") } else { text.into() }
}

/// True if text is coloured: only on a terminal, and never against the user's wish.
pub fn colour() -> bool {
    std::io::stdout().is_terminal()
        && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
        && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
}

/// Prints to standard output; a closed pipe is no failure.
///
/// # Errors
/// If it cannot be written for another reason.
pub fn print(text: &str) -> Result<(), Failure> {
    match std::io::stdout().lock().write_all(text.as_bytes()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            Err(Failure::file(format!("standard output cannot be written: {error}")))
        }
        _ => Ok(()),
    }
}
