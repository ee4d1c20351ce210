//! The program `quorate-test`: judges what other people's systems did.

#[cfg(unix)]
mod drive;
mod judge;
mod raft_log;

use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use quorate_cli::help::{Docs, Examples, complete};
use quorate_cli::program::TEST;

/// Test your own distributed system: its histories, its Raft log, or its Maelstrom nodes
#[derive(Parser, Debug)]
#[command(name = "quorate-test", version, max_term_width = 100)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Judge the histories or traces of a real system
    ///
    /// Histories: do they have the consistency that clients were promised? Traces of Quorate's
    /// protocols: does the code allow every step, and do the requirements hold? The program quorate
    /// answers that, and takes only --format and --quiet.
    Judge(judge::args::JudgeArgs),
    /// Check the log of an implementation of Raft against its rules
    ///
    /// The log is read once, also while it is written. It has the events that etcd-io/raft or CCF
    /// write, or those that docs/implementers.md describes for any implementation.
    Trace(raft_log::args::TraceArgs),
    /// Run the nodes of a Maelstrom exercise on a network that fails, and judge them
    ///
    /// A node is a program that reads and writes one JSON message a line. Messages are delivered
    /// one at a time, so that a seed gives the same run again if the nodes have no timers.
    #[cfg(unix)]
    Drive(drive::args::DriveArgs),
    /// Repeat a run that `drive` has saved
    #[cfg(unix)]
    Replay(drive::args::ReplayArgs),
    #[command(flatten)]
    Docs(Docs),
}

const EXAMPLES: &[Examples] = &[
    (
        "judge",
        [
            ("Is a history linearizable?", "$0 judge history.edn --model register"),
            ("Are transactions serializable?", "$0 judge history.edn --consistency serializable"),
        ],
    ),
    (
        "trace",
        [
            ("Is this log a run of Raft?", "$0 trace raft.ndjson.gz"),
            ("While the program runs", "./my-raft | $0 trace"),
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
const COMMON: &[&str] = &[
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
    complete(Cli::command(), EXAMPLES, |_, option| COMMON.contains(&option))
}

fn main() -> ExitCode {
    TEST.main(|| {
        let cli = Cli::from_arg_matches(&program().get_matches());
        match &cli.unwrap_or_else(|error| error.exit()).command {
            Command::Judge(args) => judge::command(args),
            Command::Trace(args) => raft_log::trace(args),
            #[cfg(unix)]
            Command::Drive(args) => drive::drive(args),
            #[cfg(unix)]
            Command::Replay(args) => drive::replay(args),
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
        let others: Vec<&str> = others.filter(|name| !TEST.has(name)).collect();
        assert_eq!(others, ["replay", "completions", "man"]);
    }
}
