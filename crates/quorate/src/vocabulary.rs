//! Lets every command understand the names that any command knows, and the words of the course.
//!
//! A command line is translated before it is parsed. Names that the command knows are left alone.

use std::ffi::OsString;
use std::path::Path;

use quorate_catalogue::Catalogue;
use quorate_cli::command_error::{CommandError, closest_match};

use crate::course::Chapter;
use crate::exercise;
use crate::explain::glossary;
use crate::input::embedded_scenarios;
use crate::input::named_processes::{name_processes, values_of};

/// The subcommands of `prove`.
const THEOREMS: [&str; 6] = ["rounds", "traitors", "two-armies", "asynchrony", "verify", "help"];
/// The options that leave a chapter's question as it is. Any other replaces all of its options.
const NEUTRAL_OPTIONS: [&str; 11] = [
    "--seed",
    "-q",
    "--quiet",
    "-v",
    "--verbose",
    "--format",
    "--svg",
    "--html",
    "--trace",
    "--expect",
    "--names",
];
/// The values that protocols have without `--values`.
const DEFAULT_VALUES: [&str; 4] = ["retreat", "attack", "abort", "commit"];

/// A command line in the words that its command knows.
pub(crate) struct Translation {
    pub(crate) arguments: Vec<OsString>,
    /// The sentence that tells the user which question of the course is asked.
    pub(crate) note: Option<String>,
}

/// Translates the arguments that follow the program's name.
///
/// # Errors
/// If only another command can answer for the name. The error gives that command.
pub(crate) fn translate(
    catalogue: &Catalogue,
    given: &[OsString],
) -> Result<Translation, CommandError> {
    let words: Option<Vec<String>> = given.iter().map(|it| it.to_str().map(String::from)).collect();
    let Some((command, rest)) = words.as_deref().and_then(<[String]>::split_first) else {
        return Ok(Translation { arguments: given.to_vec(), note: None });
    };
    let is_question = matches!(&**command, "run" | "check" | "sweep" | "prove");
    let rest = if is_question { with_options(catalogue, rest) } else { rest.to_vec() };
    let (name, options) = rest.split_at(rest.iter().take_while(|it| !it.starts_with('-')).count());
    let (mut line, note) = match resolve(catalogue, command, name, options)? {
        Some((line, note)) => (line, note),
        None => ([std::slice::from_ref(command), name].concat(), None),
    };
    line.extend_from_slice(options);
    if matches!(&*line[0], "run" | "check") {
        // The input of a commander is an order.
        line.iter_mut().filter(|it| *it == "--order").for_each(|it| *it = "--inputs".into());
        name_values(catalogue, &mut line);
        name_processes(&mut line);
    }
    Ok(Translation { arguments: line.into_iter().map(OsString::from).collect(), note })
}

/// Turns the words after a name into options, where that is clear: `f=1`, or a requirement as in
/// `paxos termination`.
fn with_options(catalogue: &Catalogue, words: &[String]) -> Vec<String> {
    let count = words.iter().take_while(|it| !it.starts_with('-')).count();
    let requirements =
        words.first().and_then(|it| catalogue.find(it)).map(|it| &it.descriptor.requirements);
    let is_requirement =
        |word: &str| requirements.is_some_and(|all| all.iter().any(|it| it.name == word));
    let convert = |(at, word): (usize, &String)| match word.split_once('=') {
        _ if at == 0 || at >= count => vec![word.clone()],
        Some((size @ ("n" | "f"), number)) => vec![format!("-{size}"), number.into()],
        _ if is_requirement(word) => vec!["--require".into(), word.clone()],
        _ => vec![word.clone()],
    };
    words.iter().enumerate().flat_map(convert).collect()
}

/// Reduces a name to what matters of it: `The King's algorithm` and `king` are equal.
fn key(name: &str) -> String {
    let name = name.to_lowercase().replace("'s", "");
    let words = name.split(|it: char| !it.is_alphanumeric() && !"+<>=/'".contains(it));
    let is_filler = |it: &&str| ["the", "algorithm", "problem", "protocol", "theorem"].contains(it);
    words.filter(|it| !is_filler(it)).map(|it| it.strip_suffix('s').unwrap_or(it)).collect()
}

/// What one name means to each command.
struct Meanings {
    protocol: Option<&'static str>,
    scenario: Option<&'static str>,
    /// A term, a problem or a requirement.
    term: Option<&'static str>,
    exercise: Option<&'static str>,
}

impl Meanings {
    fn of(catalogue: &Catalogue, name: &str) -> Self {
        let wanted = key(name);
        let is_it = |known: &str| !wanted.is_empty() && key(known) == wanted;
        let protocols = || catalogue.descriptors();
        let named = protocols().find(|it| is_it(it.name) || it.aliases.iter().any(|it| is_it(it)));
        let term = glossary::terms().find(|term| term.names().any(is_it)).map(|it| &*it.word);
        let mut clauses =
            protocols().flat_map(|it| it.requirements.iter().map(|it| it.name).chain([it.problem]));
        Self {
            protocol: named.map(|it| it.name),
            scenario: embedded_scenarios::names().find(|it| is_it(it)),
            term: term.or_else(|| clauses.find(|it| is_it(it))),
            exercise: exercise::names().find(|it| is_it(it)),
        }
    }
}

/// Returns true if the command needs no help with a name.
fn is_known(catalogue: &Catalogue, command: &str, name: &[String]) -> bool {
    let Some(first) = name.first().map(String::as_str) else { return true };
    let is_subject =
        || catalogue.find(first).is_some() || embedded_scenarios::text(first).is_some();
    match command {
        _ if Path::new(first).extension().is_some() => true,
        "prove" => THEOREMS.contains(&first),
        "run" | "check" | "sweep" => name.len() == 1 && is_subject(),
        "explain" => name.len() == 1 && (is_subject() || glossary::find(first).is_some()),
        "exercise" => exercise::names().any(|it| it == first),
        "course" | "lab" => false,
        _ => true,
    }
}

/// A command line up to its options, and a note about it.
type Resolved = (Vec<String>, Option<String>);

/// Returns what a command and a name stand for, or `None` if they are known or unknown to all.
fn resolve(
    catalogue: &Catalogue,
    command: &str,
    name: &[String],
    options: &[String],
) -> Result<Option<Resolved>, CommandError> {
    if is_known(catalogue, command, name) {
        return Ok(None);
    }
    let name = name.join(" ");
    let Meanings { protocol, scenario, term, exercise } = Meanings::of(catalogue, &name);
    let (chapters, keys) = (Chapter::all()?, [Some(&*name), protocol, term].map(|it| it.map(key)));
    let has = |it: &Chapter, wanted: &String| it.words().any(|word| key(word) == *wanted);
    let chapter = keys.iter().flatten().find_map(|key| chapters.iter().find(|it| has(it, key)));
    let chapter = chapter.or_else(|| chapters.iter().find(|it| name.parse() == Ok(it.number)));
    let own = match command {
        "run" | "check" | "sweep" => protocol.or(scenario),
        "explain" => protocol.or(term).or(scenario),
        "exercise" => exercise.or(chapter.and_then(|it| it.exercises.first()).map(|it| &**it)),
        // A sheet is made of an exercise, which may have the name of its chapter.
        "lab"
            if options
                .iter()
                .any(|it| it.starts_with("--exercise") || it.starts_with("--solution")) =>
        {
            exercise.or(chapter.and_then(|it| it.exercises.first()).map(|it| &**it))
        }
        "lab" => chapters.iter().map(|it| it.name).find(|it| *it == name).or(exercise),
        _ => None,
    };
    let plain = |command: &str, name: &str| Ok(Some((vec![command.into(), name.into()], None)));
    let stored = match (own, chapter, command) {
        (Some(own), ..) => return plain(command, own),
        (_, Some(chapter), "lab") => return plain("lab", chapter.name),
        (_, Some(chapter), "course" | "explain") => return plain("course", chapter.name),
        (_, Some(chapter), "run") => Some(&chapter.run),
        (_, Some(chapter), "check" | "sweep") => Some(&chapter.check),
        (_, Some(chapter), "prove") => chapter.prove.as_ref(),
        _ => None,
    };
    if let (Some(stored), Some(chapter)) = (stored, chapter) {
        return Ok(Some(question_of(chapter, command, stored, options)));
    }
    let evidence = chapter.and_then(|it| it.proof.evidence.first()).filter(|_| command == "prove");
    let others = [
        evidence.map(|it| it.command.clone()).or(protocol.map(|it| format!("check {it}"))),
        scenario.map(|it| format!("run {it}")),
        protocol.or(term).map(|it| format!("explain {it}")),
        chapter.map(|it| format!("course {}", it.name)),
    ];
    let others: String = others.iter().flatten().map(|it| format!("\n  quorate {it}")).collect();
    match others.is_empty() {
        true => Ok(None),
        false => {
            Err(CommandError::usage(format!("{command} has nothing for {name:?}. Try{others}")))
        }
    }
}

/// Returns a chapter's stored question. Options of the user's own replace all of its options.
fn question_of(chapter: &Chapter, command: &str, stored: &str, options: &[String]) -> Resolved {
    let mut flags = options.iter().filter(|it| it.starts_with('-') && !it.contains(','));
    let is_kept = flags.all(|it| NEUTRAL_OPTIONS.contains(&it.split('=').next().unwrap_or(it)));
    let stored = if is_kept { stored } else { stored.split(" -").next().unwrap_or(stored) };
    let mut line = vec![command.to_owned()];
    line.extend(shlex::split(stored).unwrap_or_default());
    let has_names = options.iter().any(|it| it.starts_with("--names"));
    if is_kept && command == "run" && !has_names && !chapter.names.is_empty() {
        line.extend(["--names".into(), chapter.names.join(",")]);
    }
    let Chapter { number, title, .. } = chapter;
    (
        line,
        Some(format!(
            "From chapter {number} of the course, \"{title}\": quorate {command} {stored}"
        )),
    )
}

/// Adds `--values` if the inputs are all new words, as in `--inputs 6h00`. A number, or a word that
/// resembles a default value, is more likely a mistake and is left to be refused.
fn name_values(catalogue: &Catalogue, line: &mut Vec<String>) {
    let Some(entry) = line.get(1).and_then(|name| catalogue.find(name)) else { return };
    let inputs = values_of(line, "--inputs").flat_map(|it| it.split(',')).filter(|it| *it != "-");
    let mut values: Vec<&str> = inputs.collect();
    let is_new = |it: &&str| {
        it.len() > 1
            && it.chars().all(char::is_alphanumeric)
            && it.chars().any(char::is_alphabetic)
            && !DEFAULT_VALUES.contains(it)
            && closest_match(it, DEFAULT_VALUES).is_none()
    };
    let has_values = line.iter().any(|it| it.starts_with("--values"));
    if has_values || values.is_empty() || !values.iter().all(is_new) {
        return;
    }
    values.extend(
        values_of(line, "--lie").filter_map(|it| Some(it.split_once('=')?.1)).filter(is_new),
    );
    // 9h00 comes before 10h00.
    let digits = |value: &str| value.chars().take_while(char::is_ascii_digit).count();
    values.sort_unstable_by_key(|value| (digits(value), *value));
    values.dedup();
    if values.len() == 1 || entry.descriptor.one_input {
        values.insert(0, DEFAULT_VALUES[0]);
    }
    let values = values.join(",");
    line.extend(["--values".into(), values]);
}
