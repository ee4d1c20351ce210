//! The keys of a question. Options, scenarios, Python's keywords and JSON are all read by them.
//!
//! A *key* is the name of one field of a question, such as `max-crashes`, or of one kind of
//! scripted event, such as `crash`. An *entry* is a key with its value as JSON. Every front end
//! turns its input into entries, so that all of them accept the same things and give the same
//! errors.
//!
//! A *scenario* is a question that is saved as a TOML file. A question that was read from one has
//! an `origin`, with the place of each key. A *library* is third-party code, and `node` is the
//! command of the adapter that runs it. `tcp` stands for lossy links with the flags `fifo` and
//! `no-duplicates`.

use std::fmt;
use std::fmt::Display;
use std::sync::LazyLock;

use quorate_kernel::Process;
use quorate_trace::text::{hint, quoted, split_outside};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value as Json, json};

use super::values::Arity;
use crate::error::{Error, Result, refuse};
use crate::keyword::Keyword;
use crate::question::{LIBRARY_PREFIX, Method, Question};
use crate::script::{Event, KINDS, Script, read_event, read_id};
use crate::text::{Part, Text};

/// The part of a question to which a key belongs. Each has the name of its type.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(missing_docs)]
pub enum Section {
    Size,
    Subject,
    Model,
    Script,
    Bounds,
    Search,
    Sweep,
    Budget,
    Files,
    Labels,
}

/// A key of a question.
#[derive(Debug)]
pub struct Key {
    /// The key's name in kebab case.
    pub name: &'static str,
    /// The word that stands for the key's value in the help.
    pub placeholder: &'static str,
    /// The key's description: a summary, and perhaps more paragraphs after empty lines.
    pub help: &'static str,
    /// The part of the question that the key sets.
    pub section: Section,
    /// How many values the key takes.
    pub arity: Arity,
    /// Returns the words that the key takes, or none if it takes other text.
    pub choices: fn() -> Vec<&'static str>,
    pub(super) read: fn(&mut Question, &str, &str) -> Result<(), String>,
    pub(super) write: fn(&Question) -> Option<Json>,
}

/// An option of the command line that takes the names of flags, as in `--assume crash-stop`.
///
/// The model has many rarely used flags. Each stays a key of its own, but they share two options.
#[derive(Debug)]
pub struct FlagGroup {
    /// The name of the option.
    pub name: &'static str,
    /// The summary of the option's help.
    pub help: &'static str,
    /// The keys of its flags.
    pub flags: &'static [&'static str],
}

/// The flags that remove runs from the model, and those that add runs.
pub static FLAG_GROUPS: [FlagGroup; 2] = [
    FlagGroup {
        name: "assume",
        help: "Add an assumption, so that fewer runs are checked",
        flags: &["no-duplicates", "requests-first", "crash-stop"],
    },
    FlagGroup {
        name: "allow",
        help: "Drop an assumption, so that more runs are checked",
        flags: &[
            "reorder",
            "optional-requests",
            "queue-self-messages",
            "lossy-disks",
            "adversarial-coins",
            "untimed",
        ],
    },
];

impl FlagGroup {
    /// Returns the keys that a list such as `crash-stop,no-duplicates` names.
    ///
    /// # Errors
    /// If a name is not of this group. The error lists those that are.
    pub fn read(&self, list: &str) -> Result<Vec<&'static str>> {
        let mut keys = Vec::new();
        for given in list.split(',').map(str::trim) {
            let Some(flag) = self.flags.iter().find(|flag| **flag == given) else {
                let known = self.flags.join(", ");
                let closest = hint(given, self.flags.iter().copied());
                refuse!("{} takes {known}, and not {given:?}{closest}", self.name);
            };
            keys.push(*flag);
        }
        Ok(keys)
    }
}

/// All keys, in the order in which a question is written.
pub static KEYS: LazyLock<Vec<Key>> = LazyLock::new(|| {
    let events = KINDS.iter().map(|&(name, placeholder, help)| Key {
        name,
        placeholder,
        help,
        section: Section::Script,
        // An event that is about the whole run takes only a time or a percentage.
        arity: if placeholder.starts_with("TIME") || placeholder == "PERCENT" {
            Arity::One
        } else {
            Arity::Many
        },
        choices: Vec::new,
        read: |question, kind, text| {
            let event = read_event(kind, text, &mut |name| question.process(name))?;
            question.script.push(event);
            Ok(())
        },
        write: |_| None,
    });
    let mut keys: Vec<Key> = super::fields().into_iter().chain(events).collect();
    keys.sort_by_key(|key| key.section);
    keys
});

impl Key {
    /// Returns the key with this name or alias.
    ///
    /// # Errors
    /// If there is none. The error suggests the closest.
    pub fn find(name: &str) -> Result<&'static Self> {
        match KEYS.iter().find(|key| key.name == name || key.alias() == Some(name)) {
            Some(key) => Ok(key),
            None => refuse!("{name:?} is not a key{}", hint(name, KEYS.iter().map(|key| key.name))),
        }
    }

    /// Returns the key's other name, if it has one.
    pub fn alias(&self) -> Option<&'static str> {
        match self.name {
            "inputs" => Some("order"),
            "max-timeouts" => Some("timers"),
            name => name.strip_prefix("max-"),
        }
    }

    /// Returns true if a question of this method can have the key.
    pub fn applies_to(&self, method: Method) -> bool {
        match (self.section, self.name) {
            (_, "plot" | "shard") => method != Method::Run,
            (Section::Sweep, _) | (_, "results" | "merge") => method == Method::Sweep,
            (Section::Bounds | Section::Search | Section::Files, _) => method == Method::Check,
            _ => true,
        }
    }

    /// Returns false for the keys of resources, files and labels, which say nothing about runs.
    fn selects_runs(&self) -> bool {
        !matches!(self.section, Section::Budget | Section::Files | Section::Labels)
    }

    /// Returns the option that the key shares with other flags, if it has none of its own.
    pub fn group(&self) -> Option<&'static FlagGroup> {
        FLAG_GROUPS.iter().find(|group| group.flags.contains(&self.name))
    }

    /// Returns the words that give the key on a command line, before its value: `-n`, `--inputs`,
    /// or `--assume` and `crash-stop`.
    pub fn option(&self) -> Vec<String> {
        match self.group() {
            Some(group) => vec![format!("--{}", group.name), self.name.into()],
            None if self.name.len() == 1 => vec![format!("-{}", self.name)],
            None => vec![format!("--{}", self.name)],
        }
    }

    /// Returns the texts that a value stands for, or `None` if it has the wrong shape.
    fn texts(&self, value: &Json) -> Option<Vec<String>> {
        let scalar = |value: &Json| match value {
            Json::String(text) => Some(text.clone()),
            Json::Number(number) => Some(number.to_string()),
            _ => None,
        };
        let each = |items: &[Json]| items.iter().map(scalar).collect::<Option<Vec<_>>>();
        match (self.arity, value) {
            (Arity::Flag, _) => Some(vec![value.as_bool()?.to_string()]),
            (Arity::List, Json::Array(items)) => {
                // A comma within brackets or quotes, as in a condition, does not end an item.
                let is_one_item = |item: &String| split_outside(item, ",").len() == 1;
                let texts = each(items)?;
                texts.iter().all(is_one_item).then(|| vec![texts.join(",")])
            }
            (Arity::Many, Json::Array(items)) => each(items),
            (_, Json::Object(map)) if self.name == "set" => {
                map.iter().map(|(key, value)| Some(format!("{key}={}", scalar(value)?))).collect()
            }
            _ => Some(vec![scalar(value)?]),
        }
    }
}

impl Text {
    /// Spells the text for the command line, where the key `faults = crash` is `--faults crash`.
    pub fn for_command_line(&self) -> String {
        self.parts().iter().map(for_command_line).collect()
    }
}

/// Spells one part of a text for the command line. A name that is no key keeps its backticks.
fn for_command_line(part: &Part) -> String {
    let Part::Name { name, value } = part else { return part.to_string() };

    let mut words = match (KEYS.iter().find(|key| key.name == name), name.as_str(), value) {
        (Some(key), ..) => key.option(),
        // These two fields of a question are no keys.
        (None, "node", _) => vec!["--node".into()],
        (None, "method", Some(command)) => return format!("`quorate {command}`"),
        _ => return part.to_string(),
    };
    words.extend(value.clone());
    words.join(" ")
}

/// Returns the rank of a key in the order of reading. The names and the commander come first,
/// because other values name processes by them. The links come before the flags that `tcp` sets.
pub(super) fn precedence(key: &str) -> usize {
    ["names", "commander", "links"].iter().position(|first| *first == key).unwrap_or(usize::MAX)
}

impl Question {
    /// Returns the question with more keys read. A value replaces the old one, and an event is
    /// added.
    ///
    /// Besides the [`KEYS`] there are `method`; `script`, whose value is the text or the JSON of a
    /// [`Script`]; and `search`, a map of further keys.
    ///
    /// # Errors
    /// If a key is unknown, or its value is invalid.
    pub fn read(mut self, entries: impl IntoIterator<Item = (String, Json)>) -> Result<Self> {
        let mut entries: Vec<_> = entries.into_iter().collect();
        entries.sort_by_key(|(key, _)| precedence(key));
        for (key, value) in &entries {
            self.read_entry(key, value)?;
        }
        Ok(self)
    }

    /// Reads one entry, whose name is a key or one of the three that [`read`](Self::read) lists.
    pub(super) fn read_entry(&mut self, name: &str, value: &Json) -> Result<()> {
        match (name, value) {
            ("method", Json::String(word)) => {
                self.method = Method::from_word(word).map_err(Error::question)?
            }
            ("search", Json::Object(map)) => *self = std::mem::take(self).read(map.clone())?,
            ("script", _) => {
                let script = match value {
                    Json::String(text) => Script::read(text, &mut |name| self.process(name)),
                    _ => Script::deserialize(value).map_err(|error| error.to_string()),
                };
                self.script.extend(script.map_err(Error::question)?.events);
                if let Some(origin) = &mut self.origin {
                    origin.is_changed = true;
                }
            }
            _ => self.read_key(Key::find(name)?, value)?,
        }
        Ok(())
    }

    /// Sets the field of a key, or adds its events to the script.
    fn read_key(&mut self, key: &'static Key, value: &Json) -> Result<()> {
        let Some(texts) = key.texts(value) else {
            let shape = match key.arity {
                Arity::Flag => "true or false",
                Arity::One => "a word or a number",
                Arity::List | Arity::Many => "a list of words or numbers",
            };
            refuse!(key.name => "{} takes {shape}, and not {value}", key.name);
        };

        // Other links replace all that tcp stands for, such as the links of a scenario.
        if key.name == "links" && self.model == self.clone().tcp().model {
            self.model.fifo = false;
            self.model.no_duplicates = false;
        }

        for text in texts {
            match (key.name, &*text) {
                ("links", "tcp") => *self = std::mem::take(self).tcp(),
                ("commander", _) => {
                    if self.labels.names.is_empty() && text.trim().starts_with('L') {
                        refuse!("commander" => "{text} is a lieutenant, so it cannot also be the \
                            commander: choose the commander by its process id, such as p1. The \
                            output then calls that process C, and the others L1, L2 and so on");
                    }
                    let commander = self.process(&text).map_err(|why| Error::key(key.name, why))?;
                    self.subject.commander = Some(Process(commander));
                }
                _ => (key.read)(self, key.name, &text)
                    .map_err(|why| Error::key(key.name, format!("{}: {why}", key.name)))?,
            }
        }

        // The value no longer comes from the scenario, so no error may blame a line of that.
        if let Some(origin) = &mut self.origin {
            origin.places.remove(key.name);
            origin.is_changed |= key.selects_runs();
        }
        Ok(())
    }

    /// Reads the name of a process. Without names of its own, a question knows those of the
    /// generals, and adopts them once one is used: C is the commander, and L1, L2, ... the others.
    ///
    /// # Errors
    /// If it is no such name.
    pub fn process(&mut self, name: &str) -> Result<u16, String> {
        let name = name.trim();
        if self.labels.names.is_empty() && name.starts_with(['C', 'L']) {
            let commander = self.subject.commander.map_or(0, Process::index);
            self.labels.names = (1..=commander.max(9)).map(|number| format!("L{number}")).collect();
            self.labels.names.insert(commander, "C".into());
        }

        match self.labels.names.iter().position(|known| known == name) {
            Some(id) => Ok(id as u16),
            None => read_id(name),
        }
    }

    /// Returns the keys that are set, with their values. The script is not among them.
    pub fn entries(&self) -> impl Iterator<Item = (&'static Key, Json)> {
        KEYS.iter().filter_map(|key| Some((key, (key.write)(self)?)))
    }

    /// Returns the first key or kind of event that selects runs and is not one of `allowed`.
    pub fn key_other_than(&self, allowed: &[&str]) -> Option<&'static str> {
        let keys = self.entries().filter(|(key, _)| key.selects_runs());
        let mut names = keys.map(|(key, _)| key.name).chain(self.script.iter().map(Event::kind));
        names.find(|name| *name != "protocol" && !allowed.contains(name))
    }

    /// Returns the question's protocol and options as a user types them, without quotes.
    pub fn words(&self) -> Vec<String> {
        self.arguments().concat()
    }

    /// Returns the [`words`](Self::words) in groups: the protocol, and each option with its value.
    pub fn arguments(&self) -> Vec<Vec<String>> {
        let mut arguments = Vec::new();

        // The name of a library comes from its adapter, so the user does not type it.
        if let Some(protocol) = &self.subject.protocol
            && !(self.node.is_some() && protocol.starts_with(LIBRARY_PREFIX))
        {
            arguments.push(vec![protocol.clone()]);
        }
        if let Some(command) = &self.node {
            arguments.push(vec!["--node".into(), command.clone()]);
        }

        for (key, value) in self.entries() {
            // These two keys have no option.
            if matches!(key.name, "protocol" | "title") {
                continue;
            }
            for text in key.texts(&value).unwrap_or_default() {
                let mut words = key.option();
                if key.arity != Arity::Flag {
                    words.push(text);
                }
                arguments.push(words);
            }
        }

        for event in self.script.iter() {
            arguments.push(vec![format!("--{}", event.kind()), event.to_string()]);
        }
        arguments
    }

    /// Returns the command with which a user can ask this question.
    pub fn command(&self) -> String {
        format!("quorate {} {self}", self.method.word())
    }
}

/// Writes the options of the program, quoted for a shell.
impl Display for Question {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&Vec::from_iter(self.words().iter().map(|word| quoted(word))).join(" "))
    }
}

impl Serialize for Question {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let mut entries = Vec::from_iter(self.entries().map(|(key, value)| (key.name, value)));
        if !self.script.events.is_empty() {
            entries.push(("script", json!(self.script)));
        }
        entries.push(("method", self.method.word().into()));
        to.collect_map(entries)
    }
}

/// The key `protocol` may name a built-in scenario, which the other keys then change.
impl<'d> Deserialize<'d> for Question {
    fn deserialize<D: Deserializer<'d>>(from: D) -> Result<Self, D::Error> {
        let mut entries = serde_json::Map::deserialize(from)?;
        let scenario = entries.get("protocol").and_then(Json::as_str).and_then(Self::scenario);
        if scenario.is_some() {
            entries.remove("protocol");
        }

        // The method is set first, so that it removes keys of the scenario and none that are given.
        let method = entries.get("method").and_then(|word| Method::from_word(word.as_str()?).ok());
        scenario
            .unwrap_or_default()
            .method(method.unwrap_or_default())
            .read(entries)
            .map_err(D::Error::custom)
    }
}
