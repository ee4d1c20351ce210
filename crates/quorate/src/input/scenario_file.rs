//! Scenario files: TOML files that each describe one run or check, with the command-line options as
//! keys.

use std::fmt::Write;
use std::path::Path;

use super::embedded_scenarios;
use super::question::Question;
use quorate_catalogue::Catalogue;
use quorate_cli::command_error::{CommandError, hint};

/// The TOML text of a scenario file (a saved set of options for a run or check), and its path or
/// built-in name.
pub(crate) struct ScenarioFile {
    /// The path of the file, or the name of a built-in scenario.
    origin: String,
    text: String,
}

/// Returns true if a command's argument names a built-in scenario or a `.toml` file.
pub(crate) fn is_scenario(subject: &str) -> bool {
    embedded_scenarios::text(subject).is_some() || subject.ends_with(".toml")
}

/// Loads the scenario that a command's argument names. Returns `None` if it does not name one, or
/// if a user's protocol has that name.
pub(crate) fn find(
    catalogue: &Catalogue,
    subject: &str,
) -> Result<Option<ScenarioFile>, CommandError> {
    // A user's protocol can have the name of a built-in scenario.
    if catalogue.find(subject).is_some_and(|entry| entry.is_user_defined) {
        return Ok(None);
    }
    if let Some(text) = embedded_scenarios::text(subject) {
        return Ok(Some(ScenarioFile { origin: subject.into(), text: text.into() }));
    }
    if !is_scenario(subject) {
        return Ok(None);
    }
    let text = std::fs::read_to_string(subject).map_err(|error| {
        let name = Path::new(subject).file_stem().unwrap_or_default().to_string_lossy();
        let known = embedded_scenarios::text(&name).is_some();
        let hint = format!("; a scenario of this name is built in: take {name} alone");
        let hint = if known { hint.as_str() } else { "" };
        CommandError::file(format!("{subject} cannot be read: {error}{hint}"))
    })?;
    Ok(Some(ScenarioFile { origin: subject.into(), text }))
}

/// Serialises the options of a run or check as a TOML scenario file, one key per line, omitting
/// unset keys.
pub(crate) fn to_toml(question: &Question) -> String {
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

impl ScenarioFile {
    /// Creates a scenario file from its TOML text. `origin` names it in error messages.
    pub(crate) fn of(origin: &str, text: &str) -> Self {
        Self { origin: origin.into(), text: text.into() }
    }

    /// Parses the scenario file into the options of a run or check, which need not name a protocol.
    pub(crate) fn parse(&self) -> Result<Question, CommandError> {
        toml::from_str(&self.text).map_err(|error| self.syntax_error(&error))
    }

    /// Parses the scenario file into the options of a run or check, which must name a protocol.
    pub(crate) fn read(&self) -> Result<Question, CommandError> {
        let (question, origin) = (self.parse()?, &self.origin);
        if question.protocol.is_none() {
            let text =
                format!("{origin} names no protocol: it needs a line such as protocol = \"om\"");
            return Err(CommandError::file(text));
        }
        Ok(question)
    }

    /// Formats a TOML error with its line and column, suggesting the closest key for an unknown
    /// one.
    fn syntax_error(&self, error: &toml::de::Error) -> CommandError {
        let Self { origin, text } = self;
        let Some(span) = error.span() else {
            return CommandError::file(format!("{origin}: {}", error.message()));
        };
        let start = span.start.min(text.len());
        let before = &text[..start];
        let line = before.matches('\n').count() + 1;
        let column = before.rsplit('\n').next().map_or(0, |rest| rest.chars().count()) + 1;
        let source = text.lines().nth(line - 1).unwrap_or_default();
        let token = text.get(span).unwrap_or_default();
        let message = error.message();
        let what = if message.starts_with("unknown field") {
            // The message lists the keys in backticks, after the unknown one.
            let keys = message.split('`').skip(3).step_by(2);
            format!("{token:?} is not a scenario key{}", hint(token, keys))
        } else {
            simplify_serde_message(message.lines().next().unwrap_or(message))
        };
        let mark = format!("{}^", " ".repeat(column - 1));
        CommandError::file(format!("{origin}:{line}:{column}: {what}\n  {source}\n  {mark}"))
    }

    /// Prefixes an error with the scenario's name and, if it can be found, the position at fault.
    pub(crate) fn locate_error(&self, failure: CommandError) -> CommandError {
        let Self { origin, text } = self;
        // The message either quotes the offending value or starts with the key. Find the line that
        // has it.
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
        let is_key = |line: &str| line.split('=').next().is_some_and(|token| token.trim() == key);
        let found = if culprit.is_empty() {
            found(&|line| is_key(line).then_some(0))
        } else {
            let quoted = format!("\"{culprit}\"");
            let exact = found(&|line| line.find(&quoted).map(|column| column + 1));
            exact.or_else(|| found(&|line| line.find(culprit)))
        };
        let position = found.map(|(line, column)| format!(":{line}:{column}")).unwrap_or_default();
        let code = quorate_cli::command_error::exit::FILE;
        CommandError { code, text: format!("{origin}{position}: {}", failure.text) }
    }
}

/// Replaces Rust type names in a serde error message with plain descriptions.
fn simplify_serde_message(message: &str) -> String {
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
