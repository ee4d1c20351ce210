//! The options of `check` for checkpoints, distributed search and proofs.

use std::path::PathBuf;

use clap::Args;

/// The options of `check` that name files: checkpoints, the hosts list and proofs.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Search")]
pub(crate) struct SearchFileArgs {
    /// Save an unfinished search to this file, also after Ctrl-C
    ///
    /// For message-passing protocols. Without explicit bounds, the search uses the widest default
    /// bounds.
    #[arg(long, value_name = "FILE")]
    pub(crate) checkpoint: Option<PathBuf>,
    /// Continue the search that --checkpoint saved to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) resume: Option<PathBuf>,
    /// Distribute the search over several machines: a file with one ADDRESS:PORT per line
    ///
    /// Start the same command once for each line. A process takes the first address on which it
    /// can listen. Each has its own checkpoint, FILE.1, FILE.2 and so on, and --memory is for one
    /// process. Hosts trust each other: use a private network.
    #[arg(long, value_name = "FILE")]
    pub(crate) hosts: Option<PathBuf>,
    /// With --all-sizes: write the certificate of the proof, for `quorate prove verify`
    #[arg(long, value_name = "FILE")]
    pub(crate) certificate: Option<PathBuf>,
    /// With --all-sizes: write the queries of the proof as SMT-LIB, for z3 or cvc5
    #[arg(long, value_name = "FILE")]
    pub(crate) smtlib: Option<PathBuf>,
    /// With --all-sizes: plot n against f as SVG, to show what is proved and what breaks
    #[arg(long, value_name = "FILE")]
    pub(crate) plot: Option<PathBuf>,
}
