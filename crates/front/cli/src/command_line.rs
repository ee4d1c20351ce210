//! The clap definition of the command line.

use clap::{Parser, Subcommand};

use crate::commands::{AskArgs, ReplayArgs};
use crate::course;

/// Model-check and simulate agreement protocols under a chosen fault model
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
    /// List the protocols: the problem, the faults that they tolerate, the cost
    List(course::ListArgs),
    /// Find the protocols for a group and its faults, or the theorem that rules them out
    Advise(course::AdviseArgs),
    /// Explain a protocol, a requirement or a term
    Explain(course::ExplainArgs),
    /// Simulate one run: show who decided what and when, and check the requirements
    Run(AskArgs),
    /// Model-check all runs within bounds: find a shortest violation, or prove that there is none
    Check(AskArgs),
    /// Simulate many random runs: print distributions, and a minimised failing run
    Sweep(AskArgs),
    /// Show published errors in agreement protocols: the run, and the repaired protocol
    Errata(course::errata::ErrataArgs),
    /// Repeat a saved run step by step
    Replay(ReplayArgs),
    /// Prove for all algorithms that agreement is possible or impossible, with a certificate
    Prove(crate::prove::ProveArgs),
    /// Find the cheapest protection against flipped bits that is enough for a mission
    Harden(crate::harden::args::HardenArgs),
    /// Solve an exercise: find a violating run, or answer that there is none
    Exercise(course::exercises::ExerciseArgs),
    /// Give points for links from the lab, or for solutions in Python
    ///
    /// An assignment for Python files goes to the Python package, which has other options.
    Grade(course::exercises::GradeArgs),
    /// Open the lab: a web page with the course, and with runs that you can change by hand
    #[cfg(feature = "lab")]
    Lab(course::lab::LabArgs),
    #[command(flatten)]
    Docs(quorate_terminal::help::DocsCommand),
}
