//! The options of `run`, `check` and `sweep`. Each is a key of a question.

use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use quorate::question::{Arity, KEYS, Key, Section};
use quorate::{Catalogue, Method, Question};
use quorate_course::chapter::Chapter;
use quorate_course::vocabulary;
use serde_json::Value as Json;
use std::io::Write;

use crate::completion::ShellCompletionParser;
use crate::failure::Failure;

/// Options that stand for a key with a value.
const SHORTHANDS: [(&str, &str, &str); 5] = [
    ("async", "timing", "asynchronous"),
    ("asynchronous", "timing", "asynchronous"),
    ("sync", "timing", "synchronous"),
    ("synchronous", "timing", "synchronous"),
    ("byzantine", "faults", "byzantine"),
];

/// Options that compare the search with a slower form of itself, which only tests need.
const HIDDEN: [&str; 3] = ["wide-fingerprints", "no-reduction", "no-symmetry"];

/// The option `--hosts` needs a C compiler and a library for networks, which few users want.
const HOW_TO_GET_HOSTS: &str = "The usual installation lacks this option. To get it, run in \
    Quorate's repository: cargo install --locked --path crates/front/cli --features hosts. \
    For a program of your own, add features = [\"hosts\"] to its dependency quorate.";

/// The name and the keys of a question, as they were given.
#[derive(Clone, Debug, Default)]
pub(crate) struct QuestionArgs {
    /// The words that name a protocol, a scenario or a file.
    pub(crate) words: Vec<String>,
    /// The other keys, in their order.
    pub(crate) entries: Vec<(String, Json)>,
}

impl QuestionArgs {
    pub(crate) fn question(
        &self,
        catalogue: &Catalogue,
        method: Method,
    ) -> Result<Question, Failure> {
        if self.words.is_empty() {
            return Ok(Question::default().method(method).read(self.entries.clone())?);
        }
        crate::synonyms::refuse_other_file(catalogue, &self.words[0])?;
        let (question, chapter) =
            vocabulary::question(catalogue, method, &self.words, self.entries.clone())?;
        if let Some(Chapter { number, title, .. }) = chapter {
            let command = question.bare().command();
            let _ = writeln!(
                std::io::stderr(),
                "From chapter {number} of the course, \"{title}\": {command}"
            );
        }
        Ok(question)
    }
}

/// Reads the keys of a command that has only some. A key that is null was not given.
pub(crate) fn with_keys(question: Question, keys: Json) -> Result<Question, Failure> {
    let Json::Object(keys) = keys else { return Ok(question) };
    Ok(question.read(keys.into_iter().filter(|(_, value)| !value.is_null()))?)
}

fn keys() -> impl Iterator<Item = &'static Key> {
    KEYS.iter().filter(|key| key.name != "title")
}

fn option(key: &'static Key) -> Arg {
    let help = Key::as_options(key.help);
    let paragraphs = help
        .split("\n\n")
        .map(|paragraph| paragraph.split_whitespace().collect::<Vec<_>>().join(" "));
    let mut paragraphs: Vec<String> = paragraphs.collect();
    if key.name == "hosts" {
        paragraphs.push(HOW_TO_GET_HOSTS.into());
    }

    let heading = match key.section {
        _ if key.name == "traitor" => "Model",
        Section::Size | Section::Subject => "Question",
        Section::Model | Section::Bounds => "Model",
        Section::Script => "Events of a run",

        Section::Search | Section::Sweep | Section::Budget | Section::Files => "Search",
        Section::Labels => quorate_terminal::output::HEADING,
    };
    let arg = Arg::new(key.name)
        .help(&paragraphs[0])
        .long_help(paragraphs.join("\n\n"))
        .help_heading(heading)
        .hide(HIDDEN.contains(&key.name));
    let arg = match key.name.parse::<char>() {
        Ok(letter) => arg.short(letter),
        Err(_) if key.name == "protocol" => arg.required_unless_present("node").num_args(1..),
        Err(_) => arg.long(key.name).aliases(key.alias()),
    };
    let arg = match key.arity {
        Arity::Flag => return arg.action(ArgAction::SetTrue),
        Arity::One | Arity::List => arg.action(ArgAction::Set).allow_negative_numbers(true),
        Arity::Many => arg.action(ArgAction::Append),
    };
    let arg = arg.value_name(key.placeholder);
    match key.name {
        "protocol" => arg.value_parser(ShellCompletionParser::subject()),
        "protect" => arg.value_parser(ShellCompletionParser::codes()),
        "inputs" => arg.allow_hyphen_values(true),
        "merge" => arg.num_args(1..),
        _ if key.section == Section::Files => arg.value_hint(clap::ValueHint::FilePath),
        _ if (key.choices)().is_empty() => arg,
        _ => arg.value_parser(ShellCompletionParser(key.choices)),
    }
}

impl Args for QuestionArgs {
    fn augment_args(command: Command) -> Command {
        let shorthands = SHORTHANDS.map(|(name, key, value)| {
            let rivals = SHORTHANDS
                .iter()
                .filter(|shorthand| shorthand.1 == key && shorthand.2 != value)
                .map(|shorthand| shorthand.0);
            let arg = Arg::new(name).long(name).action(ArgAction::SetTrue).help_heading("Model");
            arg.conflicts_with_all(rivals.chain([key])).help(format!("The same as --{key} {value}"))
        });
        command.args(keys().map(option)).args(shorthands)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for QuestionArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let is_given = |name| matches.value_source(name) == Some(ValueSource::CommandLine);
        let values = |name| matches.get_many::<String>(name).into_iter().flatten().cloned();
        let mut entries: Vec<(usize, &str, Json)> = Vec::new();
        for key in keys().filter(|key| key.name != "protocol" && is_given(key.name)) {
            let places = matches.indices_of(key.name).into_iter().flatten();
            match key.arity {
                Arity::Flag => entries.push((0, key.name, true.into())),
                _ => entries.extend(
                    places.zip(values(key.name)).map(|(at, text)| (at, key.name, text.into())),
                ),
            }
        }
        entries.extend(
            SHORTHANDS
                .iter()
                .filter(|shorthand| is_given(shorthand.0))
                .map(|&(_, key, value)| (0, key, value.into())),
        );
        entries.sort_by_key(|(at, ..)| *at);
        let entries = entries.into_iter().map(|(_, key, value)| (key.into(), value)).collect();
        Ok(Self { words: values("protocol").collect(), entries })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|new| *self = new)
    }
}
