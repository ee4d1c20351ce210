//! The clap definition of the command line.

use clap::{Parser, Subcommand};

use crate::commands::AskArgs;
use crate::course;
use crate::replay::ReplayArgs;

/// Quorate is a model checker for consensus protocols and distributed designs
///
/// Without a command, quorate shows a ten-second tour.
#[derive(Parser, Debug)]
#[command(name = "quorate", version, max_term_width = 100)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Read a first course on agreement, from two armies to Raft
    Course(course::chapters::CourseArgs),
    /// List the protocols, with the faults that they tolerate
    List(course::ListArgs),
    /// Find the protocols for a model, or the theorem against them
    Advise(course::AdviseArgs),
    /// Explain a protocol, a requirement or a term
    Explain(course::ExplainArgs),
    /// Write a small protocol, design or adapter to start from
    New(crate::new::NewArgs),
    /// Simulate one run, draw it, and check the requirements
    Run(AskArgs),
    /// Search all runs for a counterexample, or prove there is none
    Check(AskArgs),
    /// Simulate many random runs, and minimise one that fails
    Sweep(AskArgs),
    /// Show published bugs in protocols, and their repairs
    Errata(course::errata::ErrataArgs),
    /// Replay a saved run step by step
    Replay(ReplayArgs),
    /// Prove that some algorithm solves a problem, or that none does
    Prove(crate::prove::ProveArgs),
    /// Find the cheapest sufficient protection against flipped bits
    Harden(crate::harden::args::HardenArgs),
    /// Solve an exercise: find a counterexample, or say there is none
    Exercise(course::exercises::ExerciseArgs),
    /// Give points for links from the lab, or for solutions in Python
    ///
    /// An assignment for Python files goes to the Python package, which has other options.
    Grade(course::exercises::GradeArgs),
    /// Open the course in a browser, with runs that you can change
    #[cfg(feature = "lab")]
    Lab(course::lab::LabArgs),
    #[command(flatten)]
    Docs(quorate_terminal::help::DocsCommand),
}
