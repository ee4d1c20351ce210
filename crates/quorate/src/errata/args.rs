//! The options of the `errata` command, which reproduces errors in published protocols.

use std::path::PathBuf;

use clap::Args;

use super::published_errors::errata;
use crate::input::shell_completion::ShellCompletionParser;
use quorate_cli::output::{OutputArgs, OutputFormat};

/// The options of the `errata` command, which reproduces errors in published protocols.
#[derive(Args, Debug)]
pub(crate) struct ErrataArgs {
    /// The published error to show [default: list all]
    #[arg(value_parser = ShellCompletionParser(|| errata().map(|one| &*one.name).collect()))]
    #[arg(hide_possible_values = true)]
    pub(crate) name: Option<String>,
    /// The case to show, if the error has several incorrect rules [default: the first]
    #[arg(long, value_name = "NAME", requires = "name")]
    pub(crate) mutant: Option<String>,
    /// Run all errors, and print the table of docs/errata.md
    #[arg(long, conflicts_with_all = ["name", "svg", "html", "trace", "quiet"])]
    pub(crate) all: bool,
    /// Time limit for each check, such as 20s or 5m
    #[arg(long, value_name = "TIME", default_value = "60s")]
    pub(crate) budget: String,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    pub(crate) format: OutputFormat,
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
    /// Returns the output options for the run of the protocol as published.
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
