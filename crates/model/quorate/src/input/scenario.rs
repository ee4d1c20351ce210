//! Scenarios: TOML, one file one experiment, the same words as the options.

use std::fmt::Write;
use std::path::Path;

use super::included;
use super::question::Question;
use quorate_catalogue::Catalogue;
use quorate_cli::failure::{Failure, hint};

/// A scenario as text, and where it stands.
pub(crate) struct Scenario {
    /// Its file, or its name if it is built in.
    shown: String,
    text: String,
}

/// True if the subject of a command is a scenario: one that is built in, or a file.
pub(crate) fn is_file(subject: &str) -> bool {
    included::text(subject).is_some() || subject.ends_with(".toml")
}

/// The scenario that the subject of a command names; none if it is the name of something else.
pub(crate) fn find(catalogue: &Catalogue, subject: &str) -> Result<Option<Scenario>, Failure> {
    // A user's protocol can have the name of a built-in scenario.
    if catalogue.find(subject).is_some_and(|entry| entry.is_own) {
        return Ok(None);
    }
    if let Some(text) = included::text(subject) {
        return Ok(Some(Scenario { shown: subject.into(), text: text.into() }));
    }
    if !is_file(subject) {
        return Ok(None);
    }
    let text = std::fs::read_to_string(subject).map_err(|error| {
        let name = Path::new(subject).file_stem().unwrap_or_default().to_string_lossy();
        let known = included::text(&name).is_some();
        let hint = format!("; a scenario of this name is built in: take {name} alone");
        let hint = if known { hint.as_str() } else { "" };
        Failure::file(format!("{subject} cannot be read: {error}{hint}"))
    })?;
    Ok(Some(Scenario { shown: subject.into(), text }))
}

/// A question as the text of a scenario file: one key a line, without those that say nothing.
pub(crate) fn written(question: &Question) -> String {
    let mut out = String::new();
    for (key, value) in question.table() {
        match value {
            toml::Value::Array(all) if all.len() > 3 => {
                let _ = writeln!(out, "{key} = [");
                all.iter().for_each(|one| _ = writeln!(out, "    {one},"));
                out.push_str("]\n");
            }
            value => _ = writeln!(out, "{key} = {value}"),
        }
    }
    out
}

impl Scenario {
    /// A text, with the name by which errors call it.
    pub(crate) fn of(shown: &str, text: &str) -> Self {
        Self { shown: shown.into(), text: text.into() }
    }

    /// The question that it asks, which need not name a protocol.
    pub(crate) fn parse(&self) -> Result<Question, Failure> {
        toml::from_str(&self.text).map_err(|error| self.located(&error))
    }

    /// The question that it asks of a protocol.
    pub(crate) fn read(&self) -> Result<Question, Failure> {
        let (question, shown) = (self.parse()?, &self.shown);
        if question.protocol.is_none() {
            let text =
                format!("{shown} names no protocol: it needs a line such as protocol = \"om\"");
            return Err(Failure::file(text));
        }
        Ok(question)
    }

    /// A mistake with its line, its column, and the nearest valid word.
    fn located(&self, error: &toml::de::Error) -> Failure {
        let Self { shown, text } = self;
        let Some(span) = error.span() else {
            return Failure::file(format!("{shown}: {}", error.message()));
        };
        let start = span.start.min(text.len());
        let before = &text[..start];
        let line = before.matches('\n').count() + 1;
        let column = before.rsplit('\n').next().map_or(0, |rest| rest.chars().count()) + 1;
        let source = text.lines().nth(line - 1).unwrap_or_default();
        let word = text.get(span).unwrap_or_default();
        let message = error.message();
        let what = if message.starts_with("unknown field") {
            // The message lists the keys in backticks, after the unknown one.
            let keys = message.split('`').skip(3).step_by(2);
            format!("{word:?} is no key of a scenario{}", hint(word, keys))
        } else {
            in_words(message.lines().next().unwrap_or(message))
        };
        let mark = format!("{}^", " ".repeat(column - 1));
        Failure::file(format!("{shown}:{line}:{column}: {what}\n  {source}\n  {mark}"))
    }

    /// Says of a failure where in the scenario it is.
    pub(crate) fn blamed(&self, failure: Failure) -> Failure {
        let Self { shown, text } = self;
        // The word at fault stands in quotes in the sentence, or the key does at its beginning:
        // show the line that has it.
        let culprit = failure.text.split('"').nth(1).unwrap_or_default();
        let key = failure.text.split_whitespace().next().unwrap_or_default();
        let found = |column: &dyn Fn(&str) -> Option<usize>| {
            let lines = text.lines().enumerate();
            let lines =
                lines.filter(|(_, line)| !line.starts_with('#') && !line.starts_with("title"));
            let mut found = lines.filter_map(|(at, line)| {
                column(line).map(|column| (at + 1, line[..column].chars().count() + 1))
            });
            found.next()
        };
        let is_key = |line: &str| line.split('=').next().is_some_and(|word| word.trim() == key);
        let found = if culprit.is_empty() {
            found(&|line| is_key(line).then_some(0))
        } else {
            let quoted = format!("\"{culprit}\"");
            let exact = found(&|line| line.find(&quoted).map(|column| column + 1));
            exact.or_else(|| found(&|line| line.find(culprit)))
        };
        let place = found.map(|(line, column)| format!(":{line}:{column}")).unwrap_or_default();
        let code = quorate_cli::failure::exit::FILE;
        Failure { code, text: format!("{shown}{place}: {}", failure.text) }
    }
}

/// A message of the reader of the file, without the names of types.
fn in_words(message: &str) -> String {
    let types = [
        ("expected i64", "expected a whole number"),
        ("expected u64", "expected a whole number from 0 on"),
        ("expected u16", "expected a whole number from 0 to 65535"),
        ("expected u8", "expected a whole number from 0 to 255"),
        ("expected a sequence", "expected a list, as in [\"p1\"]"),
        ("expected a map", "expected KEY = VALUE, as in set.KEY = VALUE"),
    ];
    types.iter().fold(message.to_string(), |text, (from, to)| text.replace(from, to))
}
