//! The options of the commands, as clap reads them.
//!
//! The first paragraph of a comment is what `-h` prints; `--help` and the manual print all of it.
//! An option with a default that depends on others says so at its end, in square brackets.

use std::path::PathBuf;

use clap::Args;
use quorate_cli::output::{HEADING as OUTPUT, OutputArgs};

pub(crate) use super::files::KeptArgs;
use super::question::{Bounds, NETWORK, Question, SEARCH};

/// The memory that a search may take where nothing is said.
const MEMORY: &str = "4G";

/// The options of `run`.
#[derive(Args, Debug, Default)]
pub(crate) struct RunArgs {
    #[command(flatten)]
    pub(crate) question: Question,
    /// Print what can come next at this time, with the option that lets each come first: 5ms
    #[arg(long, value_name = "TIME", help_heading = NETWORK)]
    pub(crate) next: Option<String>,
    /// Find the last moment from which the run could still end well
    ///
    /// From there on, nothing more fails in the run that is compared.
    #[arg(long, help_heading = OUTPUT, conflicts_with = "next")]
    pub(crate) point_of_no_return: bool,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// The options of `check`.
#[derive(Args, Clone, Debug)]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    pub(crate) question: Question,
    #[command(flatten)]
    pub(crate) bounds: Bounds,
    /// Number of threads [default: one for each core]
    #[arg(long, value_name = "N", help_heading = SEARCH)]
    pub(crate) threads: Option<usize>,
    /// Stop when the visited states take this much memory: 500M, 4G
    #[arg(long, value_name = "BYTES", default_value = MEMORY, help_heading = SEARCH)]
    pub(crate) memory: String,
    #[command(flatten)]
    pub(crate) kept: KeptArgs,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

impl CheckArgs {
    /// A search on all cores that writes no file.
    pub(crate) fn of(question: &Question) -> Self {
        let (question, memory) = (question.clone(), MEMORY.into());
        let (bounds, threads, kept, output) = Default::default();
        Self { question, bounds, threads, memory, kept, output }
    }
}

/// The options of `sweep`.
#[derive(Args, Debug, Default)]
#[command(next_help_heading = SEARCH)]
pub(crate) struct SweepArgs {
    #[command(flatten)]
    pub(crate) question: Question,
    /// Number of runs [default: 10000]
    #[arg(long, value_name = "N")]
    pub(crate) runs: Option<u64>,
    /// Number of threads [default: one for each core]
    #[arg(long, value_name = "N")]
    pub(crate) threads: Option<usize>,
    /// Count all violations [default: stop at the first]
    #[arg(long)]
    pub(crate) keep_going: bool,
    /// Make every run twice and compare the two step by step
    #[arg(long)]
    pub(crate) audit: bool,
    /// Make only one part of the runs: 3/16 is the third part of sixteen
    #[arg(long, value_name = "K/M")]
    pub(crate) shard: Option<String>,
    /// Save the counts to this file; if it exists, continue from there
    #[arg(long, value_name = "FILE")]
    pub(crate) results: Option<PathBuf>,
    /// Add up the saved counts of several parts; makes no runs
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with_all = ["shard", "results"])]
    pub(crate) merge: Vec<PathBuf>,
    /// Show the first failing run as it was [default: show a simplified one]
    #[arg(long, help_heading = OUTPUT)]
    pub(crate) as_drawn: bool,
    /// Write the distributions to this file, as SVG
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub(crate) plot: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// The options of `replay`.
#[derive(Args, Debug)]
pub(crate) struct ReplayArgs {
    /// A trace that `--trace` wrote
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// Reads the options of a command; the first word is its name.
pub(crate) fn read_options<'w, A: Args>(
    line: impl Iterator<Item = &'w str>,
) -> Result<A, clap::Error> {
    let command = A::augment_args(clap::Command::new("quorate"));
    A::from_arg_matches(&command.try_get_matches_from(line)?)
}
