//! Scenarios: questions as TOML files.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::str::FromStr;

use quorate_catalogue::{Catalogue, capabilities};
use serde_json::Value as Json;
use toml::Spanned;

use super::keys::precedence;
use super::{Arity, Key};
use crate::error::{Error, Result};
use crate::question::{Files, Question, Section};

/// The built-in scenarios, as pairs of a name and a TOML text.
pub const SCENARIOS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/scenarios.rs"));

/// The TOML file, called a scenario, that holds the options of a question. It lets an error point
/// to the line of the option that causes it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Origin {
    /// The path of the file, or the name of a built-in scenario.
    pub name: String,
    /// The line and the column of each key that has not been given again, both from 1.
    pub(super) places: BTreeMap<String, (usize, usize)>,
    /// Whether further keys were read that select other runs.
    pub(crate) is_changed: bool,
}

impl Origin {
    /// Turns an error of the question into one of the file, if only the file can be its cause.
    pub(crate) fn locate(&self, error: Error) -> Error {
        let (Error::Question { key, .. }, false) = (&error, self.is_changed) else {
            return error;
        };
        let place = key.and_then(|key| self.places.get(key));
        let place = place.map(|(line, column)| format!(":{line}:{column}")).unwrap_or_default();
        Error::Scenario { place: format!("{}{place}", self.name), source: Box::new(error) }
    }
}

/// Returns the line and the column of a byte of a text.
fn place(text: &str, offset: usize) -> (usize, usize) {
    let before = text.get(..offset).unwrap_or(text);
    let line = before.rsplit('\n').next().unwrap_or_default();
    (before.matches('\n').count() + 1, line.chars().count() + 1)
}

/// Returns what a key takes in a file, if that is not text. Only options write everything as text.
fn shape(key: &Key, question: &Question) -> Option<&'static str> {
    let is_number =
        key.name != "memory" && (key.write)(question).is_some_and(|value| value.is_number());
    is_number.then_some("a number").or((key.arity == Arity::Many).then_some("a list"))
}

impl Question {
    /// Returns the built-in scenario with this name.
    pub fn scenario(name: &str) -> Option<Self> {
        let (_, text) = SCENARIOS.iter().find(|(known, _)| *known == name)?;
        Some(Self::from_toml(name, text).expect("the tests read every built-in scenario"))
    }

    /// Returns the question that a name stands for: a protocol, a built-in scenario, or a file that
    /// ends in `.toml`.
    ///
    /// # Errors
    /// If the file cannot be read, or is no scenario.
    pub fn open(catalogue: &Catalogue, name: &str) -> Result<Self> {
        // A user's protocol can have the name of a built-in scenario.
        let is_users = catalogue
            .find(name)
            .is_some_and(|entry| entry.capabilities.origin != capabilities::Origin::Catalogue);
        let Some(stem) = name.strip_suffix(".toml") else {
            // The built-in scenarios are runs of the built-in protocols.
            let has_scenarios = catalogue.has_built_in() && !is_users;
            let scenario = if has_scenarios { Self::scenario(name) } else { None };
            return Ok(scenario.unwrap_or_else(|| Self::default().protocol(name)));
        };
        let text = std::fs::read_to_string(name).map_err(|error| {
            let stem = stem
                .rsplit('/')
                .next()
                .filter(|stem| catalogue.has_built_in() && Self::scenario(stem).is_some());
            let Some(stem) = stem else { return Error::reading(name)(error) };
            Error::File(format!(
                "{name} cannot be read: {error}; a scenario of this name is built in: take {stem} \
                 alone"
            ))
        })?;
        let question = Self::from_toml(name, &text)?;
        match question.subject.protocol {
            Some(_) => Ok(question),
            None => Err(Error::File(format!(
                "{name} names no protocol: it needs a line such as protocol = \"om\""
            ))),
        }
    }

    /// Reads the text of a scenario. Errors refer to the scenario as `name`.
    ///
    /// # Errors
    /// If it is no TOML, or has an unknown key or an invalid value. The error shows the place.
    pub fn from_toml(name: &str, text: &str) -> Result<Self> {
        let wrong = |offset: usize, what: &str| {
            let (line, column) = place(text, offset);
            let (source, indent) =
                (text.lines().nth(line - 1).unwrap_or_default(), " ".repeat(column - 1));
            Error::File(format!("{name}:{line}:{column}: {what}\n  {source}\n  {indent}^"))
        };
        let table: BTreeMap<Spanned<String>, Json> = toml::from_str(text)
            .map_err(|error| wrong(error.span().map_or(0, |span| span.start), error.message()))?;
        let mut entries: Vec<_> = table.into_iter().collect();
        entries.sort_by_key(|(key, _)| (precedence(key.get_ref()), key.span().start));
        let (mut question, mut places) = (Self::default(), BTreeMap::new());
        for (key, value) in entries {
            // An error points at the value, unless the key is unknown.
            let (span, known) = (key.span(), Key::find(key.get_ref()).ok());
            let rest = text[span.end..].trim_start_matches([' ', '=', '.']);
            let (offset, key) =
                (known.map_or(span.start, |_| text.len() - rest.len()), key.into_inner());
            question.read_entry(&key, &value).map_err(|error| wrong(offset, &error.to_string()))?;
            if let Some(shape) =
                known.filter(|_| value.is_string()).and_then(|key| shape(key, &question))
            {
                return Err(wrong(
                    offset,
                    &format!("{key} takes {shape}, and not the text {value}"),
                ));
            }
            if question.files != Files::default() || key == "method" {
                return Err(wrong(
                    offset,
                    "a scenario names no files and no method: its command does",
                ));
            }
            let inner = value
                .as_object()
                .filter(|_| key == "search")
                .map(|table| table.keys().cloned().collect());
            for key in inner.unwrap_or_else(|| vec![key]) {
                let name = Key::find(&key).map_or(&*key, |known| known.name);
                if places.insert(name.to_owned(), place(text, offset)).is_some() {
                    return Err(wrong(offset, &format!("{name} is given twice")));
                }
            }
        }
        Ok(Self {
            origin: Some(Origin { name: name.into(), places, is_changed: false }),
            ..question
        })
    }

    /// Writes the question as a scenario.
    pub fn to_toml(&self) -> String {
        let mut entries: Vec<_> =
            self.entries().filter(|(key, _)| key.section != Section::Files).collect();
        entries.sort_by_key(|(key, _)| (key.name != "title", key.name != "protocol"));
        let mut out = String::new();
        for (key, value) in entries {
            let value = toml::Value::try_from(&value).unwrap_or_else(|_| value.to_string().into());
            let _ = writeln!(out, "{} = {value}", key.name);
        }
        if !self.script.events.is_empty() {
            let _ = writeln!(out, "script = {}", toml::Value::from(self.script.to_string()));
        }
        out
    }
}

impl FromStr for Question {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        Ok(Self { origin: None, ..Self::from_toml("the scenario", text)? })
    }
}
