//! The options of `errata`.

use std::path::PathBuf;

use clap::Args;

use super::data::errata;
use crate::input::known::Known;
use quorate_cli::output::{Format, OutputArgs};

/// The options of `errata`.
#[derive(Args, Debug)]
pub(crate) struct ErrataArgs {
    /// The error to show [default: list all]
    #[arg(value_parser = Known(|| errata().map(|one| &*one.name).collect()))]
    pub(crate) name: Option<String>,
    /// Show another wrong rule, if the error has several [default: the first]
    #[arg(long, value_name = "NAME", requires = "name")]
    pub(crate) mutant: Option<String>,
    /// Run all errors, and print the table of docs/errata.md
    #[arg(long, conflicts_with_all = ["name", "svg", "html", "trace", "quiet"])]
    pub(crate) all: bool,
    /// Time for each question: 20s, 5m
    #[arg(long, value_name = "TIME", default_value = "60s")]
    pub(crate) budget: String,
    /// Form of the result
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub(crate) format: Format,
    /// Draw the space-time diagram of the run, as SVG
    #[arg(long, value_name = "FILE", requires = "name")]
    pub(crate) svg: Option<PathBuf>,
    /// Write a web page that steps through the run
    #[arg(long, value_name = "FILE", requires = "name")]
    pub(crate) html: Option<PathBuf>,
    /// Write the run to this file, for `quorate replay`
    #[arg(long, value_name = "FILE", requires = "name")]
    pub(crate) trace: Option<PathBuf>,
    /// Print only the verdicts
    #[arg(short, long, requires = "name")]
    pub(crate) quiet: bool,
}

impl ErrataArgs {
    /// Where the run of the published form is to go.
    pub(crate) fn output(&self) -> OutputArgs {
        OutputArgs {
            format: self.format,
            svg: self.svg.clone(),
            html: self.html.clone(),
            trace: self.trace.clone(),
            quiet: self.quiet,
            verbose: false,
        }
    }
}
