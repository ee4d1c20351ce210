//! The options of `run`, `check` and `sweep`. Each is a key of a question, or a group of flags.

use std::io::Write;

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use quorate::internal::Resources;
use quorate::question::{Arity, FLAG_GROUPS, FlagGroup, HAS_HOSTS, KEYS, Key, Section};
use quorate::{Catalogue, Method, Question};
use quorate_course::chapter::Chapter;
use quorate_course::vocabulary;
use serde_json::Value as Json;

use crate::completion::ShellCompletionParser;
use crate::failure::Failure;
use crate::other_files::refuse_other_file;

/// Options that compare an engine with a slower form of itself or with another solver, which only
/// tests need.
const HIDDEN: [&str; 5] =
    ["wide-fingerprints", "no-reduction", "no-theorem", "no-symmetry", "smtlib"];

/// The name and the keys of a question, as they were given.
#[derive(Clone, Debug, Default)]
pub(crate) struct QuestionArgs {
    /// The words that name a protocol, a scenario or a file.
    pub(crate) words: Vec<String>,
    /// The other keys, in their order.
    pub(crate) entries: Vec<(String, Json)>,
}

impl QuestionArgs {
    /// Lets the budget that the options give begin to run.
    pub(crate) fn start_budget(&self) -> Result<Resources, Failure> {
        let limits = self.entries.iter().filter(|(key, _)| ["budget", "memory"].contains(&&**key));
        Ok(Question::default().read(limits.cloned())?.start())
    }

    pub(crate) fn question(
        &self,
        catalogue: &Catalogue,
        method: Method,
    ) -> Result<Question, Failure> {
        if self.words.is_empty() {
            return Ok(Question::default().method(method).read(self.entries.clone())?);
        }
        refuse_other_file(catalogue, &self.words[0])?;
        let (question, chapter) =
            vocabulary::question(catalogue, method, &self.words, self.entries.clone())?;
        // With another size, the chapter may teach the opposite of the answer: three generals fail,
        // but their name leads to "Four generals are enough".
        let is_resized = |chapter: &&Chapter| {
            question.group.n.is_some()
                && ![chapter.run.group.n, chapter.check.group.n].contains(&question.group.n)
        };
        if let Some(Chapter { number, title, .. }) = chapter.filter(|chapter| !is_resized(chapter))
        {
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

/// Returns the keys that have an option of their own.
fn keys() -> impl Iterator<Item = &'static Key> {
    KEYS.iter().filter(|key| key.name != "title" && key.group().is_none())
}

/// Returns the option of a group of flags, whose help has a line for each flag.
fn group_option(group: &'static FlagGroup) -> Arg {
    let flags = KEYS.iter().filter(|key| group.flags.contains(&key.name));
    let values = flags.map(|key| PossibleValue::new(key.name).help(key.help.trim()));
    Arg::new(group.name)
        .long(group.name)
        .help(group.help)
        .help_heading("Model")
        .value_name("NAME,...")
        .value_delimiter(',')
        .value_parser(PossibleValuesParser::new(values))
        .action(ArgAction::Append)
}

fn option(key: &'static Key) -> Arg {
    let unwrapped = |paragraph: &str| Vec::from_iter(paragraph.split_whitespace()).join(" ");
    let paragraphs = Vec::from_iter(key.help.split("\n\n").map(unwrapped));

    // A build without hosts still parses that option, so that its error can say how to get it.
    let is_hidden = HIDDEN.contains(&key.name) || (key.name == "hosts" && !HAS_HOSTS);

    let heading = match key.section {
        _ if key.name == "traitor" => "Model",
        Section::Size | Section::Subject => "What to check",
        Section::Model | Section::Bounds => "Model",
        Section::Script => "Events of a run",

        Section::Search | Section::Sweep | Section::Budget | Section::Files => "Search",
        Section::Labels => quorate_terminal::output::HEADING,
    };
    let arg = Arg::new(key.name)
        .help(&paragraphs[0])
        .long_help(paragraphs.join("\n\n"))
        .help_heading(heading)
        .hide(is_hidden);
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
        command.args(keys().map(option)).args(FLAG_GROUPS.iter().map(group_option))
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
        for group in &FLAG_GROUPS {
            let given = Vec::from_iter(values(group.name));
            let flags = group.flags.iter().filter(|flag| given.iter().any(|name| name == *flag));
            entries.extend(flags.map(|flag| (0, *flag, true.into())));
        }

        // Events keep the order in which they were typed.
        entries.sort_by_key(|(at, ..)| *at);
        let entries = entries.into_iter().map(|(_, key, value)| (key.into(), value)).collect();
        Ok(Self { words: values("protocol").collect(), entries })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}
