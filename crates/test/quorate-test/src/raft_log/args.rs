//! The options of `trace`.

use std::path::PathBuf;

use clap::Args;

use quorate_cli::output::Format;

/// The options of `trace`.
#[derive(Args, Debug)]
pub(crate) struct TraceArgs {
    /// The log of a run, plain or compressed with gzip; several if each node wrote its own
    /// [default: standard input]
    #[arg(value_name = "LOG")]
    pub(crate) files: Vec<PathBuf>,
    /// Draw the events that led to a violation, as SVG
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
    /// Form of the result
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Print only the verdict
    #[arg(short, long)]
    pub(crate) quiet: bool,
}
