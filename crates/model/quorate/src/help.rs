//! The help of each command: examples, exit codes, and the options that `-h` shows.

use clap::{Arg, Command, CommandFactory};
use quorate_cli::help::{Examples, complete};
use quorate_cli::program::{STORE, TEST};

use crate::command_line::Cli;
use crate::input::question::SCRIPT;

/// The options that `-h` shows of a command that has more than `-h` can show.
const COMMON: &[&str] = &[
    "protocol", "n", "f", "inputs", "mutant", "set", "require", "faults", "crash", "traitor",
    "timing", "runs", "budget", "format", "svg", "html", "trace",
];

/// The options that `-h` shows of `harden` besides.
const HARDEN: &[&str] = &["protocol", "upsets", "mission", "every", "target"];

/// The examples of each command: what each shows, and the line to type.
const EXAMPLES: &[Examples] = &[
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
        "exercise",
        [
            ("The exercises of a first course", "quorate exercise"),
            ("Check an answer", "quorate exercise four-generals-who-lies --answer p3"),
        ],
    ),
    (
        "judge",
        [
            ("Is a history linearizable?", "quorate judge history.edn --model register"),
            (
                "Did real processes follow their protocol?",
                "quorate judge run/p0.jsonl run/p1.jsonl",
            ),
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
        "lab",
        [
            ("Serve the page on this machine", "quorate lab"),
            ("Write it, for any web server", "quorate lab --out site"),
        ],
    ),
];

/// The command line with the help of every command. Those of siblings are only listed.
pub(crate) fn command() -> Command {
    let is_common = |command: &str, option: &str| {
        COMMON.contains(&option) || command == "harden" && HARDEN.contains(&option)
    };
    let mut all = complete(Cli::command(), EXAMPLES, is_common);
    // What a command would refuse is not in its help. It is still read, for an error that helps.
    let is_event = |arg: &Arg| arg.get_help_heading() == Some(SCRIPT);
    all = all.mut_subcommand("check", |it| it.mut_args(|arg| hidden_if(is_event(&arg), arg)));
    all = all
        .mut_subcommand("run", |it| it.mut_args(|arg| hidden_if(arg.get_id() == "max_flips", arg)));
    let own = all.get_subcommands().count();
    for (place, (name, about)) in TEST.commands.iter().chain(STORE.commands).enumerate() {
        if all.find_subcommand(name).is_none() {
            all = all.subcommand(Command::new(name).about(about));
        }
        all = all.mut_subcommand(name, |command| command.display_order(own + place));
    }
    all
}

fn hidden_if(is_hidden: bool, arg: Arg) -> Arg {
    if is_hidden { arg.hide(true) } else { arg }
}
