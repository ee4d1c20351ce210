//! The options of `check` that name files of a search.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

/// The files of a search: checkpoints, hosts, and runs for tests.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Search")]
pub(crate) struct KeptArgs {
    /// Save an unfinished search to this file, also after Ctrl-C
    ///
    /// For protocols on a network. Without options that set bounds, the search starts with the
    /// widest of the usual bounds.
    #[arg(long, value_name = "FILE")]
    pub(crate) checkpoint: Option<PathBuf>,
    /// Continue the search that --checkpoint saved to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) resume: Option<PathBuf>,
    /// Search together with other machines: a file with one ADDRESS:PORT a line
    ///
    /// Start the same command once for each line. A process takes the first address on which it
    /// can listen. Each has its own checkpoint, FILE.1, FILE.2 and so on, and --memory is for one
    /// process. Hosts trust each other: use a private network.
    #[arg(long, value_name = "FILE")]
    pub(crate) hosts: Option<PathBuf>,
    /// Write runs into this new folder, as tests for another implementation
    #[arg(long, value_name = "DIR",
        conflicts_with_all = ["checkpoint", "resume", "hosts", "max_flips", "undecided", "liar"])]
    pub(crate) export_runs: Option<PathBuf>,
    /// The things that these runs cover
    #[arg(long, value_enum, default_value_t, requires = "export_runs")]
    pub(crate) cover: CoverWord,
}

/// The things that exported runs cover.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub(crate) enum CoverWord {
    /// Each event in each state of each process
    #[default]
    Transitions,
    /// Each event in each state of the whole group: far more runs
    Edges,
}
