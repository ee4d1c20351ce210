//! The help of each command: examples, exit codes, and the options that `-h` shows.

use std::ffi::OsString;

use clap::{Args, Command, CommandFactory, FromArgMatches};

use crate::command_line::Cli;
use crate::judge::args::JudgeArgs;

/// The options that `-h` shows of a command that has more than `-h` can show.
const COMMON: &[&str] = &[
    "subject", "n", "f", "inputs", "mutant", "set", "require", "faults", "crash", "traitor",
    "timing", "runs", "budget", "format", "svg", "html", "trace",
];

/// The options that `-h` shows besides, by command.
const OWN: [(&str, &[&str]); 2] = [
    ("harden", &["protocol", "upsets", "mission", "every", "target"]),
    ("drive", &["command", "workload", "nodes", "loss", "duplicates", "partitions", "crashes"]),
];

/// The number of options up to which `-h` shows all.
const FEW: usize = 16;
/// The number of possible values up to which `-h` lists them.
const FEW_VALUES: usize = 12;

/// The examples of each command: what each shows, and the line to type.
pub(crate) const EXAMPLES: &[(&str, [(&str, &str); 2])] = &[
    (
        "list",
        [
            ("All protocols", "quorate list"),
            ("Known mistakes, each with the command that shows it", "quorate list --museum"),
        ],
    ),
    (
        "advise",
        [
            ("Four processes, one of them may lie", "quorate advise -n 4 -f 1 --faults byzantine"),
            ("No bound on delays", "quorate advise -n 3 -f 1 --timing asynchronous"),
        ],
    ),
    (
        "explain",
        [("The rules of a protocol", "quorate explain raft"), ("A term", "quorate explain quorum")],
    ),
    (
        "run",
        [
            ("Four generals, of whom one lies", "quorate run om -n 4 --traitor p3"),
            (
                "Paxos with a crash, as a picture",
                "quorate run paxos --crash p0@3ms --svg paxos.svg",
            ),
        ],
    ),
    (
        "check",
        [
            ("Three generals are too few", "quorate check om -n 3 -f 1"),
            ("Raft with a known mistake", "quorate check raft --mutant votes-twice"),
        ],
    ),
    (
        "sweep",
        [
            ("How long Paxos takes to decide", "quorate sweep paxos --runs 1000"),
            ("Byzantine processes in five", "quorate sweep phase-king -n 5 -f 1 --runs 1000"),
        ],
    ),
    (
        "errata",
        [
            ("All errors", "quorate errata"),
            ("One of them: its story and its shortest run", "quorate errata raft-one-server"),
        ],
    ),
    (
        "prove",
        [
            ("One round is not enough if a process may crash", "quorate prove rounds -n 3 -f 1"),
            ("Three processes cannot tolerate a liar", "quorate prove traitors -n 3 -f 1"),
        ],
    ),
    (
        "replay",
        [
            ("Save a run", "quorate run om --traitor p3 --trace om.json"),
            ("Make the same run again, with all states", "quorate replay om.json -v"),
        ],
    ),
    (
        "judge",
        [
            ("Is a history linearizable?", "quorate judge history.edn --model register"),
            ("Did real processes follow their protocol?", "quorate judge run/p*.jsonl"),
        ],
    ),
    (
        "harden",
        [
            (
                "Three generals in low orbit for ten years",
                "quorate harden om -n 3 --upsets 4e-7/bit/day --for 10y --target 1e-9",
            ),
            ("As a picture", "quorate harden phase-king -n 5 --svg harden.svg"),
        ],
    ),
    (
        "trace",
        [
            ("Is this log a run of Raft?", "quorate trace raft.ndjson.gz"),
            ("While the program runs", "./my-raft | quorate trace"),
        ],
    ),
    (
        "drive",
        [
            ("Nodes that echo", "quorate drive --workload echo -- ./node"),
            (
                "A store on a network that loses messages",
                "quorate drive -w lin-kv --loss 5 --partitions 2 -- ./node",
            ),
        ],
    ),
    (
        "exercise",
        [
            ("The exercises of a first course", "quorate exercise"),
            ("Check an answer", "quorate exercise four-generals-who-lies --answer p3"),
        ],
    ),
    (
        "up",
        [
            ("A key-value store on three processes", "quorate up raft"),
            ("One decision with a liar", "quorate up phase-king -n 5 --traitor p4"),
        ],
    ),
    (
        "serve",
        [
            ("Start a process again after a restart", "quorate serve --config store/p0.toml"),
            ("Start it for the first time", "quorate serve --config p0.toml --new"),
        ],
    ),
    (
        "status",
        [
            ("The group that `up --keep store` started", "quorate status store"),
            ("By address", "quorate status --endpoints 127.0.0.1:2379"),
        ],
    ),
    (
        "join",
        [
            ("A fourth process, on this machine", "quorate join store/p0.toml"),
            (
                "On another, which has p0.toml",
                "quorate join p0.toml --peers 10.0.0.4:2380 --clients 10.0.0.4:2379",
            ),
        ],
    ),
    (
        "backup",
        [
            ("A copy of the store", "quorate backup --from 127.0.0.1:2379 store.db"),
            ("The same file, by etcdctl", "etcdctl snapshot save store.db"),
        ],
    ),
    (
        "restore",
        [
            ("A new group of three", "quorate restore store.db --data store"),
            ("Of five", "quorate restore store.db --data store --nodes 5"),
        ],
    ),
    (
        "certs",
        [
            ("For three processes", "quorate certs keys"),
            (
                "For clients: a server, and a user",
                "quorate certs keys --server localhost --user ann",
            ),
        ],
    ),
    #[cfg(feature = "lab")]
    (
        "lab",
        [
            ("Serve the page on this machine", "quorate lab"),
            ("Write it, for any web server", "quorate lab --out site"),
        ],
    ),
    (
        "completions",
        [
            ("For bash", "quorate completions bash > ~/.bash_completion"),
            ("For fish", "quorate completions fish > ~/.config/fish/completions/quorate.fish"),
        ],
    ),
    ("man", [("Write the pages", "quorate man pages"), ("Read one", "man pages/quorate-check.1")]),
];

/// The codes with which all commands exit.
const CODES: &str = "Exit codes:
   0  as expected
   2  the command line is wrong
   3  a file is bad or does not fit
  10  agreement or another safety requirement is violated
  11  validity is violated
  12  termination is violated
  20  no verdict: the time or the memory was used up
  70  an error in quorate
With --expect: 0 if the verdict is as expected, else 1.";

/// The command line with the help of every command.
pub(crate) fn command() -> Command {
    let mut all = Cli::command().after_long_help(CODES);
    for (name, examples) in EXAMPLES {
        // A program without a feature lacks its commands.
        if all.find_subcommand(name).is_some() {
            all = all.mut_subcommand(name, |command| with_help(command, examples));
        }
    }
    all
}

/// The options of `judge`, if that is what the command line asks for. Whatever else is there, and
/// any mistake, is left to [`command`].
pub(crate) fn judge_args() -> Option<JudgeArgs> {
    let mut words = std::env::args_os().skip(1);
    if words.next()? != "judge" {
        return None;
    }
    let words: Vec<_> = [OsString::from("judge")].into_iter().chain(words).collect();
    let command = JudgeArgs::augment_args(Command::new("judge"));
    JudgeArgs::from_arg_matches(&command.try_get_matches_from(words).ok()?).ok()
}

fn with_help(command: Command, examples: &[(&str, &str)]) -> Command {
    let lines: Vec<String> =
        examples.iter().map(|(what, line)| format!("  # {what}\n  {line}")).collect();
    let examples = format!("Examples:\n{}", lines.join("\n"));
    let long = format!("{examples}\n\n{CODES}");
    let many = command.get_arguments().count() > FEW;
    let own = OWN.iter().find(|(name, _)| *name == command.get_name()).map_or(&[][..], |own| own.1);
    let shown = command.mut_args(|arg| {
        let hidden = many && !COMMON.iter().chain(own).any(|id| arg.get_id() == id);
        with_values(arg.hide_short_help(hidden))
    });
    shown.after_help(examples).after_long_help(long)
}

/// Leaves a long list of possible values to `--help`, which lists those that have a description.
fn with_values(arg: clap::Arg) -> clap::Arg {
    let values = arg.get_possible_values();
    if values.len() <= FEW_VALUES {
        return arg;
    }
    let lines: String = values
        .iter()
        .filter_map(|value| Some(format!("\n- {}: {}", value.get_name(), value.get_help()?)))
        .collect();
    let help = arg.get_long_help().or(arg.get_help()).filter(|_| !lines.is_empty());
    match help.map(|help| format!("{help}\n\nPossible values:{lines}")) {
        Some(long) => arg.hide_possible_values(true).long_help(long),
        None => arg.hide_possible_values(true),
    }
}
