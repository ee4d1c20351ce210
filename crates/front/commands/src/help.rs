//! The help of each command: examples, exit codes, and the options that `-h` shows.

use clap::{Arg, Command, CommandFactory};
use quorate::question::{KEYS, Key, Keyword as _, Section};
use quorate::{Catalogue, Method};
use quorate_terminal::executables::{PYTHON, STORE, TEST};
use quorate_terminal::help::{CommandExamples, with_examples};

use crate::command_line::Cli;

/// The options that `-h` shows for commands with too many to list.
const SHORT_HELP_OPTIONS: &[&str] = &[
    "protocol",
    "node",
    "n",
    "f",
    "values",
    "set",
    "mutant",
    "rounds",
    "inputs",
    "require",
    "faults",
    "timing",
    "links",
    "traitor",
    "crash",
    "lie",
    "max-timeouts",
    "all-sizes",
    "runs",
    "budget",
    "svg",
    "trace",
    "verbose",
];
/// The additional options that `harden -h` shows.
const HARDEN_SHORT_HELP_OPTIONS: &[&str] = &["protocol", "upsets", "mission", "every", "target"];

/// The commands by what a user comes for. README and the book have the same groups. The commands
/// that are not named here come last.
const GROUPS: [(&str, &str); 5] = [
    ("Learn or teach", "lab course exercise grade list explain advise errata prove"),
    ("Check a protocol or a design", "new check run sweep replay harden"),
    ("Check a library", "drive"),
    ("Judge a history", "judge"),
    ("Run the store (experimental)", "up serve status join backup restore certs gateway evidence"),
];

/// The commands that a program without the built-in protocols refuses.
const ABOUT_BUILT_IN: [&str; 6] = ["advise", "course", "errata", "exercise", "grade", "lab"];

/// The line that the group for libraries begins with. It is an option, and no command.
const LIBRARY_LINE: (&str, &str) =
    ("check --node", "Model-check a library in any language, through a short adapter");

/// Two examples per command, each a description and a command line.
const EXAMPLES: &[CommandExamples] = &[
    (
        "list",
        [
            ("All protocols", "quorate list"),
            ("Known bugs, each with the command that exposes it", "quorate list --museum"),
        ],
    ),
    (
        "new",
        [
            ("A protocol in rounds", "quorate new flood.py"),
            ("A design with a shared store", "quorate new --design counter.py"),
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
            ("Raft with a known bug", "quorate check raft --mutant votes-twice"),
        ],
    ),
    (
        "sweep",
        [
            ("How long Paxos takes to decide", "quorate sweep paxos --runs 1000"),
            ("One Byzantine process among five", "quorate sweep phase-king -n 5 -f 1 --runs 1000"),
        ],
    ),
    (
        "errata",
        [
            ("All published bugs", "quorate errata"),
            ("One of them: its story and its shortest run", "quorate errata raft-one-server"),
        ],
    ),
    (
        "prove",
        [
            ("One round is not enough if a process may crash", "quorate prove rounds -n 3 -f 1"),
            ("Three processes cannot tolerate a traitor", "quorate prove traitors -n 3 -f 1"),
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
        "course",
        [("The chapters", "quorate course"), ("One of them", "quorate course dead-or-slow")],
    ),
    (
        "grade",
        [
            ("Links that students handed in", "quorate grade three-generals links.txt"),
            ("Protocols in Python", "quorate grade assignment.toml alice.py bob.py"),
        ],
    ),
    (
        "lab",
        [
            ("Serve the page on this machine", "quorate lab"),
            ("Export it as a static site", "quorate lab --out site"),
        ],
    ),
];

/// Builds the clap command with the help of every subcommand. The subcommands of the sibling
/// programs and of the Python package are only listed.
pub(crate) fn command(catalogue: &Catalogue) -> Command {
    let is_common = |command: &str, option: &str| {
        SHORT_HELP_OPTIONS.contains(&option)
            || command == "harden" && HARDEN_SHORT_HELP_OPTIONS.contains(&option)
    };
    let mut all = with_examples(Cli::command(), EXAMPLES, is_common);
    // Hide options that belong to other commands. They are still parsed, so that an error can be
    // specific.
    for method in [Method::Run, Method::Check, Method::Sweep] {
        let is_hidden = |key: &Key| {
            let is_event =
                key.section == Section::Script && !matches!(key.name, "traitor" | "request");
            let is_of_one_run =
                matches!(key.name, "lie" | "twin" | "coin" | "cycle" | "crash-loss");
            // Mainly `sweep` has the first two, and `prove asynchrony` the third. The help of
            // `--all-sizes` and of `--guided` names the cases in which a check takes them.
            let is_of_other_command = matches!(key.name, "plot" | "shard" | "undecided");
            !key.applies_to(method)
                || (is_event || is_of_other_command) && method == Method::Check
                || is_of_one_run && method == Method::Sweep
        };
        let hide = |arg: Arg| {
            // `Key::find` would look for a similar key for every other option, at each start.
            let key = KEYS.iter().find(|key| arg.get_id() == key.name);
            if key.is_some_and(is_hidden) { arg.hide(true) } else { arg }
        };
        all = all.mut_subcommand(method.word(), |command| command.mut_args(hide));
    }
    let own = all.get_subcommands().count();
    let siblings = TEST.commands.iter().chain(STORE.commands).chain(PYTHON.commands);
    for (index, (name, about)) in siblings.enumerate() {
        if all.find_subcommand(name).is_none() {
            all = all.subcommand(Command::new(name).about(about));
        }
        all = all.mut_subcommand(name, |command| command.display_order(own + index));
    }

    if !catalogue.has_built_in() {
        // The long text announces the tour.
        all = all.long_about(None);

        // These commands are still parsed, so that their refusal can say where to find them.
        for name in ABOUT_BUILT_IN {
            if all.find_subcommand(name).is_some() {
                all = all.mut_subcommand(name, |command| command.hide(true));
            }
        }
    }

    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n{}\nOptions:\n{{options}}{{after-help}}",
        grouped_commands(&all)
    );
    all.help_template(template)
}

/// Lists the commands under the headings of their groups, which clap cannot do.
fn grouped_commands(program: &Command) -> String {
    let line = |(name, about): (&str, &str)| format!("  {name:<12}  {about}\n");
    let of_command = |command: &Command| {
        line((
            command.get_name(),
            &command.get_about().map(ToString::to_string).unwrap_or_default(),
        ))
    };
    let mut text = String::new();
    for (heading, names) in GROUPS {
        text += &format!("\n{heading}:\n");
        text.extend((names == "drive").then(|| line(LIBRARY_LINE)));
        let commands = names.split(' ').filter_map(|name| program.find_subcommand(name));
        text.extend(commands.filter(|command| !command.is_hide_set()).map(of_command));
    }
    let is_grouped = |name| GROUPS.iter().any(|(_, names)| names.split(' ').any(|own| own == name));
    let others = program.get_subcommands().filter(|command| !is_grouped(command.get_name()));
    let help = line(("help", "Print this message, or the help of a command"));
    format!("{text}\nOther commands:\n{}{help}", String::from_iter(others.map(of_command)))
}
