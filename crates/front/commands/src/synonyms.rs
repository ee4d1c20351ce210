//! Parses the command line, and meets a guessed command or option halfway.
//!
//! Only what would be refused is looked up here, so a synonym never hides a real name. A word with
//! one meaning is replaced. For any other, the error names the commands that may be meant.

use std::ffi::OsString;
use std::path::Path;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgMatches, Command};
use quorate::Catalogue;
use quorate_terminal::executables::name;
use quorate_terminal::text::quoted;
use quorate_trace::text::closest_match;

use self::Meaning::{Advice, Same};
use crate::failure::Failure;
use crate::other_files::{commands_for, is_history, refuse_other_file};

/// What a guessed word stands for.
enum Meaning {
    /// These words take its place.
    Same(&'static str),
    /// This text follows the error. `{}` stands for the words after a command.
    Advice(&'static str),
}

const PICTURES: &str = "A run is written with --svg FILE, --html FILE or --trace FILE.";

const ALL_COMMANDS: &str = "`quorate --help` lists the commands by what you have come for";

const FILTER: &str = "`quorate advise -n 4 -f 1 --faults byzantine` lists protocols for one model";

/// The guessed commands and options, separated by spaces, with their meaning.
const GUESSES: &[(&str, Meaning)] = &[
    ("simulate sim execute exec demo example", Same("run")),
    ("model-check modelcheck analyse analyze break attack explore counterexample", Same("check")),
    ("fuzz stress random sample bench benchmark", Same("sweep")),
    ("show describe info define what whatis why about glossary doc docs search", Same("explain")),
    ("ls protocols algorithms catalogue catalog", Same("list")),
    ("scenarios examples", Same("list --scenarios")),
    ("mutants bugs museum", Same("list --museum")),
    ("tutorial learn lesson lessons chapter chapters guide intro teach", Same("course")),
    ("exercises quiz homework", Same("exercise")),
    ("web gui ui browser playground play open", Same("lab")),
    ("recommend suggest choose", Same("advise")),
    ("version", Same("--version")),
    ("completion", Same("completions")),
    (
        "init create generate template scaffold",
        Advice(
            "To begin a protocol of your own, try\n  quorate new my_protocol.py\n  quorate new --design my_design.py",
        ),
    ),
    (
        "verify test validate",
        Advice(
            "Try\n  quorate check {}\n  quorate judge HISTORY\n  quorate drive --workload lin-kv -- ./node\n  quorate prove verify CERTIFICATE",
        ),
    ),
    (
        "draw diagram plot graph render view visualise visualize animate",
        Advice(
            "A run is drawn in the terminal, or into a file. Try\n  quorate run {} --svg run.svg\n  quorate lab",
        ),
    ),
    (
        "export convert translate",
        Advice(
            "A protocol cannot be written in another language, such as TLA+. A run or an answer can be saved. Try\n  quorate run PROTOCOL --svg run.svg --trace run.json\n  quorate check PROTOCOL --format json",
        ),
    ),
    (
        "compare diff",
        Advice(
            "This lists the faults that each protocol tolerates, and its cost:\n  quorate list -v",
        ),
    ),
    (
        "history lincheck linearizable jepsen",
        Advice("To check the history of a real system, try\n  quorate judge history.jsonl"),
    ),
    (
        "start cluster deploy launch etcd etcdctl",
        Advice(
            "To start a store for etcd's clients, or to check a history of another, try\n  quorate up raft\n  quorate judge HISTORY",
        ),
    ),
    ("--json", Same("--format json")),
    ("--async --asynchronous", Same("--timing asynchronous")),
    ("--sync --synchronous", Same("--timing synchronous")),
    ("--byzantine", Same("--faults byzantine")),
    ("--resume --continue", Same("--checkpoint")),
    (
        "--nodes --processes --procs --replicas --servers --generals --acceptors --size --n -N",
        Same("-n"),
    ),
    ("--failures --max-faults --max-failures --tolerate --f -F", Same("-f")),
    ("--traitors --liars --byzantine-nodes", Same("--faults byzantine -f")),
    ("--property --properties --invariant --requirement", Same("--require")),
    ("--iterations --trials --samples --seeds", Same("--runs")),
    ("--drop --drop-rate --loss-rate --packet-loss", Same("--loss")),
    ("--time-limit --max-time", Same("--budget")),
    ("--jobs --workers -j", Same("--threads")),
    ("--lossy --drop-messages --lose-messages --message-loss", Same("--links lossy")),
    ("--latency", Same("--delay")),
    ("--bug", Same("--mutant")),
    ("--protocol --algorithm", Same("")),
    (
        "--no-browser --no-open --headless",
        Advice("Leave it out: no command starts a browser, and `quorate lab` prints its address."),
    ),
    (
        "--workload --nemesis",
        Advice("To test a program of yours under faults, try\n  quorate drive --help"),
    ),
    (
        "--consistency --consistency-models --history",
        Advice("To check the history of a real system, try\n  quorate judge --help"),
    ),
    (
        "--lang --language --rust --lib",
        Advice("`quorate new` writes Python, and takes --design or --adapter."),
    ),
    (
        "--template --from",
        Advice(
            "`quorate new` writes a small protocol, or with --design or --adapter one of those. It cannot copy a built-in protocol, whose rules `quorate explain PROTOCOL` shows.",
        ),
    ),
    ("--model", Advice("What may fail is said with --faults, --timing and --links.")),
    ("--diagram --png --pdf --dot", Advice(PICTURES)),
    (
        "--output --out --save -o",
        Advice(
            "The answer is saved with `> FILE`, and a run with --svg FILE, --html FILE or --trace FILE.",
        ),
    ),
    ("--all", Advice("Name one protocol of `quorate list`. For every n and f, add --all-sizes.")),
    (
        "--depth --max-depth --steps --max-steps --bound --max-states",
        Advice(
            "A search is bounded with --rounds, --max-timeouts or --budget, and a run with --until.",
        ),
    ),
    (
        "--max-term --max-terms --terms --max-ballot --max-ballots --ballots --max-view \
         --max-views --views --max-epoch --max-epochs --epochs --max-round --max-rounds",
        Advice("Rounds, terms, ballots and views are all bounded with --rounds."),
    ),
    (
        "--safety --liveness",
        Advice("Name a requirement, as in --require agreement or --require termination."),
    ),
];

fn meaning(word: &str) -> Option<&'static Meaning> {
    let has_word = |(words, _): &&(&str, _)| words.split(' ').any(|known| known == word);
    GUESSES.iter().find(has_word).map(|(_, meaning)| meaning)
}

/// Returns the unknown command or option that an error is about, and its place among the arguments.
fn unknown_word(error: &clap::Error, args: &[OsString]) -> Option<(String, usize)> {
    let context = match error.kind() {
        ErrorKind::InvalidSubcommand => ContextKind::InvalidSubcommand,
        ErrorKind::UnknownArgument => ContextKind::InvalidArg,
        _ => return None,
    };
    let word = error.get(context)?.to_string();
    let has_word = |arg: &OsString| arg.to_string_lossy().split('=').next() == Some(&word);
    let at = args.iter().skip(1).position(has_word)? + 1;
    Some((word, at))
}

/// Returns the real form of an option that is known, but written with one hyphen, as in TLC's
/// `-workers`, or with the wrong kind of value, as in `--byzantine 1`.
fn respelled(command: &Command, word: &str, next: &str) -> Option<String> {
    let is_number = next.parse::<u16>().is_ok();
    let is_option = |long: &str| {
        let mut all = command.get_subcommands().flat_map(Command::get_arguments);
        long.len() > 2
            && (all.any(|arg| arg.get_long() == Some(long))
                || meaning(&format!("--{long}")).is_some())
    };
    match word {
        "--byzantine" if is_number => Some("--faults byzantine -f".into()),
        "--faults" if is_number => Some("-f".into()),
        "--traitors" if next.starts_with(char::is_alphabetic) => Some("--traitor".into()),
        _ => word.strip_prefix('-').filter(|long| is_option(long)).map(|long| format!("--{long}")),
    }
}

/// Returns the arguments in their real forms, and each word that was replaced with its real form.
fn respell_all(command: &Command, given: &[OsString]) -> (Vec<OsString>, Vec<(String, String)>) {
    let (mut args, mut replaced) = (Vec::new(), Vec::new());
    for (at, arg) in given.iter().enumerate() {
        let (word, next) = (arg.to_string_lossy(), given.get(at + 1).and_then(|it| it.to_str()));
        let is_value = given[..at].iter().any(|before| before == "--");
        match respelled(command, &word, next.unwrap_or_default()).filter(|_| !is_value) {
            Some(real) => {
                args.extend(real.split(' ').map(OsString::from));
                replaced.push((word.into(), real));
            }
            None => args.push(arg.clone()),
        }
    }
    (args, replaced)
}

/// Says what the value of an option means if other tools give it in another unit. A rate of loss is
/// often a probability there.
fn unit_of(option: &str, args: &[OsString]) -> String {
    let value = args.iter().skip_while(|arg| *arg != option).nth(1);
    match value.map(|value| value.to_string_lossy()) {
        Some(value) if option == "--loss" => {
            format!(", so {} % of the messages are lost", value.trim_end_matches('%'))
        }
        _ => String::new(),
    }
}

/// Explains a format that is a picture.
fn advice_on_format(error: &clap::Error) -> Option<String> {
    let option = error.get(ContextKind::InvalidArg)?.to_string();
    let value = error.get(ContextKind::InvalidValue)?.to_string();
    let is_picture = ["svg", "html", "png", "pdf", "dot", "mermaid"].contains(&&*value);
    (option.starts_with("--format ") && is_picture)
        .then(|| format!("--format is text or json. {PICTURES}"))
}

/// Explains an option that scripts a fault and has no value, which is meant as "let this happen".
fn advice_on_faults(error: &clap::Error) -> Option<String> {
    let has_no_value = error.get(ContextKind::InvalidValue)?.to_string().is_empty();
    let option = error.get(ContextKind::InvalidArg).filter(|_| has_no_value)?.to_string();
    let (name, _) = option.split_once(' ')?;
    let (example, model) = match name {
        "--partition" => ("'p0|p1,p2@5ms..50ms'", "--links lossy --timing asynchronous"),
        "--crash" => ("p0@5ms, or in rounds --crash p0@1", "--faults crash"),
        "--traitor" => ("p0", "--faults byzantine"),
        _ => return None,
    };
    Some(format!(
        "{name} scripts one fault of one run, as in {name} {example}. To try all such faults, \
         take `quorate check PROTOCOL {model}`"
    ))
}

/// Parses the arguments, of which the first is the name of the program. Returns them with the lines
/// that say which words were replaced. Help, and an error that clap explains, end the process.
///
/// # Errors
/// If an unknown word may stand for several commands or options.
pub(crate) fn parse(
    command: &mut Command,
    catalogue: &Catalogue,
    given: &[OsString],
) -> Result<(ArgMatches, String), Failure> {
    let (mut args, mut replaced) = respell_all(command, given);
    loop {
        let error = match command.try_get_matches_from_mut(&args) {
            Ok(matches) => {
                if replaced.iter().any(|(_, real)| real == "--checkpoint") {
                    check_resumable(&matches)?;
                }
                let said = replaced.iter().filter(|(_, real)| !real.is_empty());
                let line = |(word, real): &(String, String)| {
                    format!("{}: `{word}` is read as `{real}`{}.\n", name(), unit_of(real, &args))
                };
                return Ok((matches, said.map(line).collect()));
            }
            Err(error) => error,
        };
        let takes_protocol = ["run", "check", "sweep"]
            .iter()
            .any(|own| args.get(1).is_some_and(|first| first == own));
        // The options that come with another kind of file are those of another tool.
        if let Some(word) = args.get(2).filter(|_| takes_protocol && error.use_stderr()) {
            refuse_other_file(catalogue, &word.to_string_lossy())?;
        }
        let Some((word, at)) = unknown_word(&error, &args) else {
            let advice = advice_on_faults(&error).or_else(|| advice_on_format(&error));
            return Err(Failure::usage(advice.unwrap_or_else(|| error.exit())));
        };
        let rest =
            Vec::from_iter(args[at + 1..].iter().map(|arg| arg.to_string_lossy().into_owned()));
        let is_command = error.kind() == ErrorKind::InvalidSubcommand;
        let start = match is_command {
            true => format!("there is no command `{word}`."),
            false => format!("this command has no option {word}."),
        };
        match meaning(&word).filter(|_| is_command || word.starts_with('-')) {
            // Without a command, the program shows its tour.
            _ if is_command && rest.is_empty() && ["demo", "tour"].contains(&&*word) => {
                args.truncate(at);
            }
            _ if at == 1 && word == "-v" => args[at] = "--version".into(),
            Some(Same(real)) => {
                let whole = args[at].to_string_lossy().into_owned();
                let value = whole.split_once('=').map(|(_, value)| value);
                args.splice(at..=at, real.split_whitespace().chain(value).map(OsString::from));
                replaced.push((word, (*real).into()));
            }
            Some(Advice(text)) => {
                let rest = Vec::from_iter(rest.iter().map(|arg| quoted(arg))).join(" ");
                let text = text.replace("{}", if rest.is_empty() { "PROTOCOL" } else { &rest });
                return Err(Failure::usage(format!("{start} {text}")));
            }
            None if is_command => {
                let file = rest.first().filter(|arg| is_history(arg));
                let choices = commands_for(catalogue, file.unwrap_or(&word));
                let Some(choices) = choices else { exit_with_tip(error, &word, ALL_COMMANDS) };
                return Err(Failure::usage(format!("{start} Try{choices}")));
            }
            None => {
                // An unknown option may be what a synonym stands for, which the user never typed.
                let is_cause =
                    |(_, real): &&(String, String)| real.split(' ').any(|part| part == word);
                let guess = replaced.iter().find(is_cause).map(|(guess, _)| guess);
                let is_list = at > 1 && args[1] == "list";
                if let Some(guess) = guess {
                    let tip = if is_list { FILTER } else { "-h lists its options" };
                    return Err(Failure::usage(format!(
                        "this command has no option {guess}: {tip}"
                    )));
                }

                let tip = if at == 1 {
                    ALL_COMMANDS
                } else if is_list {
                    FILTER
                } else if takes_protocol && word.starts_with('-') {
                    "`quorate explain PROTOCOL` lists the parameters that --set takes"
                } else {
                    ""
                };
                exit_with_tip(error, &word, tip)
            }
        }
    }
}

/// Refuses to resume from a file that does not exist, for which `--checkpoint` would begin anew.
fn check_resumable(matches: &ArgMatches) -> Result<(), Failure> {
    let given = |option| matches.subcommand()?.1.try_get_one::<String>(option).ok()?;
    // Each host has a file of its own.
    match given("checkpoint") {
        Some(file) if given("hosts").is_none() && !Path::new(file).exists() => {
            Err(Failure::file(format!(
                "{file} does not exist: to begin a search that is saved there, take --checkpoint"
            )))
        }
        _ => Ok(()),
    }
}

/// Ends the process with clap's error about an unknown word, and with a tip unless that is empty.
fn exit_with_tip(mut error: clap::Error, word: &str, tip: &str) -> ! {
    // Clap's own tip is to pass the unknown option as the name of a protocol.
    error.remove(ContextKind::Suggested);
    if !tip.is_empty() {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.to_owned().into()]));
    }
    // Clap finds an option similar that shares a few letters, as --losses does with --proposers.
    let similar = error.get(ContextKind::SuggestedArg).map(ToString::to_string);
    let is_far =
        |own: String| closest_match(word.trim_matches('-'), [own.trim_matches('-')]).is_none();
    if similar.is_some_and(is_far) {
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::Usage);
    }
    error.exit()
}

#[test]
fn every_synonym_is_unknown_and_stands_for_a_real_name() {
    let mut program = crate::help::command(quorate_built_in::catalogue());
    program.build();
    let has_option = |command: &Command, word: &str| {
        command.get_arguments().any(|arg| {
            let longs = arg.get_long().into_iter().chain(arg.get_all_aliases().unwrap_or_default());
            let short = arg.get_short().map(|letter| format!("-{letter}"));
            longs.map(|long| format!("--{long}")).chain(short).any(|own| own == word)
        })
    };
    let check = program.find_subcommand("check").expect("it is a command");
    let is_real = |word: &str| {
        program.find_subcommand(word).is_some()
            || has_option(check, word)
            || has_option(&program, word)
    };
    for (words, meaning) in GUESSES {
        assert_eq!(words.split(' ').find(|word| is_real(word)), None);
        if let Same(real) = meaning {
            assert!(real.split_whitespace().take(1).all(is_real), "{real}");
        }
    }
}
