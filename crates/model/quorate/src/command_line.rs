//! The commands, as clap reads them.

use clap::{Parser, Subcommand};

use crate::errata::args::ErrataArgs;
use crate::explain::catalog;
use crate::input::args::{CheckArgs, ReplayArgs, RunArgs, SweepArgs};
use crate::judge::JudgeArgs;
use quorate_cli::output::Format;

/// Test agreement protocols: name one and what may fail, and see whether it holds or breaks
///
/// Without a command, quorate shows a tour of ten seconds.
#[derive(Parser, Debug)]
#[command(name = "quorate", version, max_term_width = 100)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// List the protocols: the problem, the faults that they tolerate, the cost
    List {
        /// List known mistakes in protocols, each with the command that shows what it breaks
        #[arg(long)]
        museum: bool,
        /// List the built-in scenarios: runs that show one thing each
        #[arg(long, conflicts_with = "museum")]
        scenarios: bool,
        /// Form of the result
        #[arg(long, value_enum, default_value_t = Format::Text)]
        format: Format,
    },
    /// Find the protocols for a group and its faults, or the theorem that rules them out
    Advise(crate::explain::advise::AdviseArgs),
    /// Explain a protocol, a requirement or a term
    Explain {
        /// What to explain [default: list everything that can be explained]
        #[arg(value_parser = catalog::words())]
        word: Option<String>,
    },
    /// Make one run: who decided what, when, and whether that was right
    Run(RunArgs),
    /// Search all runs within bounds: find a shortest violation, or prove that there is none
    Check(CheckArgs),
    /// Make many random runs: print distributions, and the simplest run that fails
    Sweep(SweepArgs),
    /// Show published errors in agreement protocols: the run, and the repaired protocol
    Errata(ErrataArgs),
    /// Prove for all algorithms that agreement is possible or impossible, with a certificate
    Prove(crate::prove::ProveArgs),
    /// Repeat a saved run step by step
    Replay(ReplayArgs),
    /// Judge the histories or traces of a real system
    ///
    /// Traces: does the code of the protocol allow every step, and do the requirements hold?
    /// Histories go to quorate-test, which has more options: quorate judge --help.
    Judge(JudgeArgs),
    /// Find the cheapest protection against flipped bits that is enough for a mission
    Harden(crate::harden::args::HardenArgs),
    /// Solve an exercise: find a run that breaks, or say that there is none
    Exercise(crate::exercise::ExerciseArgs),
    /// Start a group of real processes on this machine
    ///
    /// They make one decision, and their traces are judged. A protocol that drives the store goes
    /// to quorate-store, which has other options: quorate up --help.
    Up(Box<crate::sockets::UpArgs>),
    /// Run one of the processes that `up` starts
    #[cfg(feature = "sockets")]
    #[command(hide = true)]
    Node {
        #[arg(long)]
        config: std::path::PathBuf,
    },
    /// Open the lab: a page where one breaks and repairs agreement by hand
    #[cfg(feature = "lab")]
    Lab(crate::lab::LabArgs),
    #[command(flatten)]
    Docs(quorate_cli::help::Docs),
}
