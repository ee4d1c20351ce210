//! The clap argument structs of `run`, `check`, `sweep` and `replay`.
//!
//! `-h` prints the first paragraph of a comment; `--help` and the manual print all of it. A default
//! that depends on other options is stated at the end, in square brackets.

use std::path::PathBuf;

use clap::Args;
use quorate_cli::output::{HEADING as OUTPUT, OutputArgs};

use super::question::{NETWORK, Question, SEARCH, SearchBounds};
pub(crate) use super::search_file_args::SearchFileArgs;

/// The default memory limit of a model-checking search, in the syntax of `--memory`.
const DEFAULT_MEMORY: &str = "4G";

/// The options of the `run` command, which simulates a single run.
#[derive(Args, Debug, Default)]
pub(crate) struct RunArgs {
    #[command(flatten)]
    pub(crate) question: Question,
    /// List the events pending at this time, each with the option that schedules it first: 5ms
    #[arg(long, value_name = "TIME", help_heading = NETWORK)]
    pub(crate) next: Option<String>,
    /// Find the last point at which the run could still have avoided the violation
    ///
    /// The run is compared with runs that have no faults after that point.
    #[arg(long, help_heading = OUTPUT, conflicts_with = "next")]
    pub(crate) point_of_no_return: bool,
    /// Names for p0, p1, ... in the options and the report: C,L1,L2
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', help_heading = OUTPUT)]
    pub(crate) names: Vec<String>,

    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// The options of the `check` command, which model-checks a protocol.
#[derive(Args, Clone, Debug)]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    pub(crate) question: Question,
    #[command(flatten)]
    pub(crate) bounds: SearchBounds,
    /// Number of threads [default: one for each core]
    #[arg(long, value_name = "N", help_heading = SEARCH)]
    pub(crate) threads: Option<usize>,
    /// Stop when the visited states take this much memory: 500M, 4G
    #[arg(long, value_name = "BYTES", default_value = DEFAULT_MEMORY, help_heading = SEARCH)]
    pub(crate) memory: String,
    #[command(flatten)]
    pub(crate) files: SearchFileArgs,
    /// Names for p0, p1, ... in the options and the report: C,L1,L2
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', help_heading = OUTPUT)]
    pub(crate) names: Vec<String>,

    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

impl CheckArgs {
    /// Returns the arguments of a search that uses all cores and writes no file.
    pub(crate) fn of(question: &Question) -> Self {
        let (question, memory) = (question.clone(), DEFAULT_MEMORY.into());
        let (bounds, threads, files, names, output) = Default::default();
        Self { question, bounds, threads, memory, files, names, output }
    }
}

/// The options of the `sweep` command, which simulates many random runs.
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
    /// Execute every run twice and compare the two step by step, to detect nondeterminism
    #[arg(long)]
    pub(crate) check_determinism: bool,
    /// Execute only one shard of the runs: 3/16 is the third of sixteen
    #[arg(long, value_name = "K/M")]
    pub(crate) shard: Option<String>,
    /// Save the statistics to this file; if it exists, resume from it
    #[arg(long, value_name = "FILE")]
    pub(crate) results: Option<PathBuf>,
    /// Merge the saved statistics of several shards, without executing runs
    #[arg(long, value_name = "FILE", num_args = 1.., conflicts_with_all = ["shard", "results"])]
    pub(crate) merge: Vec<PathBuf>,
    /// Show the first failing run unminimised [default: minimise it]
    #[arg(long, help_heading = OUTPUT)]
    pub(crate) no_minimise: bool,
    /// Plot the distributions to this SVG file
    #[arg(long, value_name = "FILE", help_heading = OUTPUT)]
    pub(crate) plot: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// The options of the `replay` command, which repeats a saved run.
#[derive(Args, Debug)]
pub(crate) struct ReplayArgs {
    /// A trace that `--trace` wrote
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) output: OutputArgs,
}

/// Parses a command's arguments. The first element of `line` is the command's name.
pub(crate) fn read_options<'w, A: Args>(
    line: impl Iterator<Item = &'w str>,
) -> Result<A, clap::Error> {
    let command = A::augment_args(clap::Command::new("quorate"));
    A::from_arg_matches(&command.try_get_matches_from(line)?)
}
