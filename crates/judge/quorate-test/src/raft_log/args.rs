//! The command-line options of `trace`, which checks the event log of a Raft implementation.

use std::path::PathBuf;

use clap::Args;

use quorate_cli::output::OutputFormat;

/// The command-line options of `trace`, which checks the event log of a Raft implementation.
#[derive(Args, Debug)]
pub(crate) struct RaftTraceCheckArgs {
    /// The log of a run, plain or compressed with gzip; several if each node wrote its own
    /// [default: standard input]
    #[arg(value_name = "LOG")]
    pub(crate) files: Vec<PathBuf>,
    /// Draw the events that led to a violation, as SVG
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
    /// Output format of the report: text or JSON
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    pub(crate) format: OutputFormat,
    /// Print only the verdict
    #[arg(short, long)]
    pub(crate) quiet: bool,
}
