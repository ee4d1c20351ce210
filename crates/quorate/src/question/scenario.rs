//! Scenarios: questions as TOML files.
//!
//! A scenario has the same keys as the command line has options, as in `protocol = "om"` and
//! `n = 4`. It may come from a stranger, so it cannot name a file to read or write. Every error in
//! it is reported with its line and column.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;
use std::str::FromStr;

use quorate_catalogue::{Catalogue, capabilities};
use quorate_files::{excerpt, has_ending, parse_toml, read_text};
use serde_json::Value as Json;
use toml::Spanned;

use super::keys::precedence;
use super::{Arity, Key};
use crate::error::{Error, Result};
use crate::question::{Files, Question, Section};

/// The largest size of a scenario.
const BYTES_MAX: u64 = 64 << 20;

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
        let Error::Question { key, .. } = &error else { return error };
        if self.is_changed {
            return error;
        }

        let place = match key.and_then(|key| self.places.get(key)) {
            Some((line, column)) => format!(":{line}:{column}"),
            None => String::new(),
        };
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
    // An amount of memory is written as a number, but may be given as a text such as "4G".
    let is_number = (key.write)(question).is_some_and(|value| value.is_number());
    if is_number && key.name != "memory" {
        Some("a number")
    } else if key.arity == Arity::Many {
        Some("a list")
    } else {
        None
    }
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
        if !has_ending(name, ".toml") {
            // The built-in scenarios are runs of the built-in protocols.
            let has_scenarios = catalogue.has_built_in() && !is_users;
            let scenario = if has_scenarios { Self::scenario(name) } else { None };
            return Ok(scenario.unwrap_or_else(|| Self::default().protocol(name)));
        }

        let path = Path::new(name);
        let text = read_text(path, BYTES_MAX).map_err(|error| {
            let stem = path.file_stem().unwrap_or_default().to_string_lossy();
            if path.exists() || !catalogue.has_built_in() || Self::scenario(&stem).is_none() {
                return error.into();
            }
            Error::File(format!("{error}; a scenario of this name is built in: take {stem} alone"))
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
            let source = excerpt(text.lines().nth(line - 1).unwrap_or_default());
            let mut message = format!("{name}:{line}:{column}: {what}\n  {source}");
            // The place may be beyond the end of what is quoted of a long line.
            if column <= source.chars().count() + 1 {
                let _ = write!(message, "\n  {}^", " ".repeat(column - 1));
            }
            Error::File(message)
        };

        // Events keep the order of the file, but keys on which others depend are read first.
        let table: BTreeMap<Spanned<String>, Json> = parse_toml(text)
            .map_err(|error| wrong(error.span.map_or(0, |span| span.start), &error.message))?;
        let mut entries: Vec<_> = table.into_iter().collect();
        entries.sort_by_key(|(key, _)| (precedence(key.get_ref()), key.span().start));

        let mut question = Self::default();
        let mut places = BTreeMap::new();
        for (key, value) in entries {
            // An error points at the value, unless the key is unknown.
            let span = key.span();
            let key = key.into_inner();
            let known = Key::find(&key).ok();
            let offset = match known {
                Some(_) => text.len() - text[span.end..].trim_start_matches([' ', '=', '.']).len(),
                None => span.start,
            };

            question.read_entry(&key, &value).map_err(|error| wrong(offset, &error.to_string()))?;
            if value.is_string()
                && let Some(shape) = known.and_then(|known| shape(known, &question))
            {
                let what = format!("{key} takes {shape}, and not the text {value}");
                return Err(wrong(offset, &what));
            }
            if question.files != Files::default() || key == "method" {
                let what = "a scenario names no files and no method: its command does";
                return Err(wrong(offset, what));
            }

            // TOML itself refuses a key that is given twice, but not once by its alias, and not
            // once in the table `search`.
            let given_keys = match &value {
                Json::Object(table) if key == "search" => table.keys().cloned().collect(),
                _ => vec![key],
            };
            for given in given_keys {
                let name = Key::find(&given).map_or(&*given, |known| known.name);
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
        // The title and the protocol come first, since a reader looks for those.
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
