//! The program `quorate-test`, which checks third-party systems: their histories and
//! Maelstrom nodes. It is a library so that the Python package can contain it.

mod budget;
#[cfg(unix)]
mod drive;
mod in_memory;
mod judge;
mod levels;

use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use quorate_terminal::executables::{TEST, arguments};
use quorate_terminal::help::{CommandExamples, DocsCommand, with_examples};

pub use self::in_memory::{Judgement, PendingHistory};
pub use self::judge::args::JudgeOptions;

/// Test your own distributed system: its histories or its Maelstrom nodes
#[derive(Parser, Debug)]
#[command(name = "quorate-test", version, max_term_width = 100)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Check the histories of a real system
    ///
    /// A history is checked against a consistency model, by default linearizability.
    Judge(judge::args::JudgeArgs),
    /// Run Maelstrom nodes on a faulty network and check their history
    ///
    /// A node is a program that reads and writes one JSON message per line. Messages are delivered
    /// one at a time, so a seed reproduces a run exactly if the nodes use no timers.
    #[cfg(unix)]
    Drive(drive::args::DriveArgs),
    /// Replay a run that `drive` has saved
    #[cfg(unix)]
    Replay(drive::args::ReplayArgs),
    #[command(flatten)]
    Docs(DocsCommand),
}

const EXAMPLES: &[CommandExamples] = &[
    (
        "judge",
        [
            ("Is a history linearizable?", "$0 judge history.edn --model register"),
            ("Which isolation level holds?", "$0 judge history.jsonl --witness small.jsonl"),
        ],
    ),
    (
        "drive",
        [
            ("Nodes that echo", "$0 drive --workload echo -- ./node"),
            (
                "A store on a network that loses messages",
                "$0 drive -w lin-kv --loss 5 --partitions 2 -- ./node",
            ),
        ],
    ),
    (
        "replay",
        [
            ("The same run again", "$0 replay run.json"),
            ("With a repaired node", "$0 replay run.json -- ./node"),
        ],
    ),
];

/// The options that `drive -h` shows.
const SHORT_HELP_OPTIONS: &[&str] = &[
    "command",
    "workload",
    "nodes",
    "loss",
    "duplicates",
    "partitions",
    "crashes",
    "runs",
    "budget",
    "format",
    "svg",
    "html",
    "trace",
];

fn program() -> clap::Command {
    with_examples(Cli::command(), EXAMPLES, |_, option| SHORT_HELP_OPTIONS.contains(&option))
}

/// Runs the command line of this process, and returns its exit code.
pub fn main() -> ExitCode {
    TEST.main(|| {
        let cli = Cli::from_arg_matches(&program().get_matches_from(arguments()));
        match &cli.unwrap_or_else(|error| error.exit()).command {
            Command::Judge(args) => judge::command(args),
            #[cfg(unix)]
            Command::Drive(args) => drive::drive(args),
            #[cfg(unix)]
            Command::Replay(args) => drive::replay::replay(args),
            Command::Docs(docs) => docs.run(program()),
        }
    })
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn quorate_lists_the_commands_of_this_program() {
        let program = program();
        for (name, about) in TEST.commands {
            let command = program.find_subcommand(name).expect(name);
            assert_eq!(command.get_about().map(ToString::to_string).as_deref(), Some(*about));
        }
        let others = program.get_subcommands().map(clap::Command::get_name);
        let others: Vec<&str> = others.filter(|name| !TEST.has_command(name)).collect();
        assert_eq!(others, ["replay", "completions", "man"]);
    }
}
