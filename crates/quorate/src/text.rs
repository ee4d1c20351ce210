//! The text of an error, as words and names.
//!
//! An error often says which key of the question to change. A scenario or a Python call writes that
//! key as `faults = crash`, and the command line as `--faults crash`. So the text keeps each name
//! apart from the words around it, and a front end spells it when it shows the error.
//!
//! Such a text is written with the macro `text!`, or with `refuse!`, which returns it as an error.

use std::fmt::{self, Display};

pub(crate) use quorate_macros::text;

/// A message for people. It displays with its names in backticks, as a scenario has them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Text {
    parts: Vec<Part>,
}

/// A piece of a [`Text`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Part {
    /// Words that every front end shows as they are.
    Words(String),
    /// Something that a user can type. It is often a key of a question.
    Name {
        /// The name, such as `faults`.
        name: String,
        /// The value that the name is to get, such as `crash`.
        value: Option<String>,
    },
}

impl Text {
    /// Returns the pieces of the text in order.
    pub fn parts(&self) -> &[Part] {
        &self.parts
    }

    pub(crate) fn words(self, words: impl Display) -> Self {
        self.with(Part::Words(words.to_string()))
    }

    pub(crate) fn name(self, name: impl Display) -> Self {
        self.with(Part::Name { name: name.to_string(), value: None })
    }

    pub(crate) fn setting(self, name: impl Display, value: impl Display) -> Self {
        self.with(Part::Name { name: name.to_string(), value: Some(value.to_string()) })
    }

    pub(crate) fn append(mut self, end: Self) -> Self {
        self.parts.extend(end.parts);
        self
    }

    fn with(mut self, part: Part) -> Self {
        self.parts.push(part);
        self
    }
}

/// Makes a text that names nothing.
impl From<String> for Text {
    fn from(words: String) -> Self {
        Self { parts: vec![Part::Words(words)] }
    }
}

impl Display for Part {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Words(words) => out.write_str(words),
            Self::Name { name, value: None } => write!(out, "`{name}`"),
            Self::Name { name, value: Some(value) } => write!(out, "`{name} = {value}`"),
        }
    }
}

impl Display for Text {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for part in &self.parts {
            write!(out, "{part}")?;
        }
        Ok(())
    }
}
